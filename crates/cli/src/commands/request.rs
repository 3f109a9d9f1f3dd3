//! `strongroom request`: asking for footage, and deciding on asking.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Subcommand;
use clap::builder::PossibleValuesParser;
use strongroom_client::Failure;
use strongroom_custody::request::Standing;
use strongroom_i18n::json;
use strongroom_proto::request::{
    AttestPaperRequest, ConfirmOralApprovalRequest, EnterOralApprovalRequest, FilePaperRequest, ListRequestsRequest,
    RejectRequestRequest, RevokeRequestRequest, ShowRequestRequest, SubmitRequestRequest, WithdrawRequestRequest,
};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{self, ids};
use strongroom_types::{CaseId, limits};
use strongroom_types::{ItemId, PrincipalId, RequestId, UnitId, UnixMillis, msg};

use crate::act::Act;
use crate::scans::{self, unit_of};
use crate::station::StationFolder;

/// What can be done with requests.
#[derive(Debug, Subcommand)]
pub(crate) enum Request {
    /// Submits a request, and prints what is still missing and who can provide it
    Submit {
        /// The act requested
        #[arg(long, value_enum)]
        act: Act,
        /// Item (repeatable)
        #[arg(long = "item", required_unless_present = "case", value_name = "ITEM")]
        items: Vec<ItemId>,
        /// Every item of this case; more than 1,000 become several requests
        #[arg(long, conflicts_with = "items")]
        case: Option<CaseId>,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
        /// Additional field of the request form (repeatable)
        #[arg(long = "field", value_parser = parse::pair, value_name = "NAME=VALUE")]
        fields: Vec<(String, String)>,
    },
    /// Approves a request, in a role that its approval chain still needs
    Approve {
        /// Such as REQ-1
        request: RequestId,
    },
    /// Rejects, with a reason
    Reject {
        /// Such as REQ-1
        request: RequestId,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Withdraws your own pending request
    ///
    /// Example: strongroom --as legal request withdraw REQ-1 --reason 已由当事人提供
    Withdraw {
        /// Such as REQ-1
        request: RequestId,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Revokes an approval and its grant; allowed for the approver and, once granted, for legal
    ///
    /// Reads in progress under it fail at their next read.
    /// Example: strongroom --as head request revoke REQ-1 --reason 误批
    Revoke {
        /// Such as REQ-1
        request: RequestId,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Files a form that an approver signed on paper; another person then attests to having seen it
    ///
    /// The scan is stored as a separate item.
    /// Example: strongroom request file-paper REQ-1 审批表.pdf --approver head
    FilePaper {
        /// Such as REQ-1
        request: RequestId,
        /// The scan of the signed form
        #[arg(value_name = "FILE", required_unless_present = "form")]
        scan: Option<PathBuf>,
        /// The signed form, if it is already stored as an item
        #[arg(long, value_name = "ITEM", conflicts_with = "scan")]
        form: Option<ItemId>,
        #[command(flatten)]
        state: StationFolder,
        /// Who signed it
        #[arg(long, value_name = "NAME")]
        approver: PrincipalId,
    },
    /// Attests, as a second person, to having seen a signed form, which then counts as the signer's approval
    ///
    /// `request show` prints the number.
    /// Example: strongroom --as archivist request attest REQ-1 --paper 57
    Attest {
        /// Such as REQ-1
        request: RequestId,
        /// Record number of the filed form that you saw
        #[arg(long, value_name = "RECORD")]
        paper: u64,
    },
    /// Records an oral approval, if the profile allows urgent-oral (role: legal)
    ///
    /// Example: strongroom request enter-oral REQ-1 --approver head --witness li --said-at 2026-03-01T21:40:00 --reason 现场等候
    EnterOral {
        /// Such as REQ-1
        request: RequestId,
        /// Who approved it
        #[arg(long, value_name = "NAME")]
        approver: PrincipalId,
        /// Who witnessed the approval
        #[arg(long, value_name = "NAME")]
        witness: PrincipalId,
        /// When the oral approval was given
        #[arg(long, value_name = "TIME")]
        said_at: UnixMillis,
        /// Why it could not wait
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Confirms your oral approval, within a day of giving it; the head may also confirm
    ///
    /// Example: strongroom --as head request confirm-oral REQ-1
    ConfirmOral {
        /// Such as REQ-1
        request: RequestId,
    },
    /// Shows a request: its state, every step, and who can act next
    Show {
        /// Such as REQ-1
        request: RequestId,
    },
    /// Requests, newest first
    List {
        /// Only those still waiting for approval
        #[arg(long)]
        pending: bool,
        /// Only those that you submitted
        #[arg(long)]
        mine: bool,
        /// Only those where you can take the next step
        #[arg(long)]
        my_turn: bool,
        /// Only requests in this state
        #[arg(long, value_parser = PossibleValuesParser::new(Standing::ALL.map(Standing::name)), value_name = "CODE")]
        state: Option<String>,
        /// Only footage of this unit
        #[arg(long)]
        unit: Option<UnitId>,
        /// Only those that name this item
        #[arg(long)]
        item: Option<ItemId>,
        /// Maximum number of rows
        #[arg(long, default_value_t = 100, value_name = "COUNT")]
        limit: usize,
    },
}

impl Request {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.client(Usual::Legal)?;
        let request = match self {
            Self::Submit { act, case: Some(case), reason, fields, .. } => {
                let ((items, left_out), fields, mut all) =
                    (client.whole_case(case.as_str()).await?, form(reason, fields)?, Vec::new());
                for item in left_out.iter().map(hex::encode) {
                    globals.output().warn(msg!("derived-item-left-out", item));
                }
                for (index, part) in items.chunks(limits::REQUEST_ITEMS_MAX).enumerate() {
                    let (act, item_ids, fields) = (act.wire().into(), part.to_vec(), fields.clone());
                    let submitted =
                        client.ask(SubmitRequestRequest { act, item_ids, fields, ..Default::default() }).await;
                    let partly = |error| Failure::from(error).after(index * limits::REQUEST_ITEMS_MAX, items.len());
                    all.extend(submitted.map_err(partly)?.request.as_ref().map(json::of));
                }
                return globals
                    .output()
                    .things(&all, &["request", "act", "state", "items=items.count", "waits for=missing"]);
            }
            Self::Submit { act, items, reason, fields, case: None } => {
                let (act, item_ids, fields) = (act.wire().into(), ids(&items), form(reason, fields)?);
                client.ask(SubmitRequestRequest { act, item_ids, fields, ..Default::default() }).await?.request
            }
            Self::Approve { request } => {
                shown::tell_of_lost(globals, client.show_request(request).await?.lost_item_ids.len());
                client.approve_request(request).await?.request
            }
            Self::Reject { request, reason } => {
                let request_id = request.to_string();
                client.ask(RejectRequestRequest { request_id, reason, ..Default::default() }).await?.request
            }
            Self::Withdraw { request, reason } => {
                let request_id = request.to_string();
                client.ask(WithdrawRequestRequest { request_id, reason, ..Default::default() }).await?.request
            }
            Self::Revoke { request, reason } => {
                let request_id = request.to_string();
                client.ask(RevokeRequestRequest { request_id, reason, ..Default::default() }).await?.request
            }
            Self::FilePaper { request, scan, form, state, approver } => {
                let form = match (form, scan) {
                    (Some(form), _) => form,
                    (None, Some(scan)) => {
                        let unit = unit_of(&client, request).await?;
                        scans::paper(globals, &client, state.station()?, &scan, unit, [].into()).await?
                    }
                    (None, None) => return Err(Failure::usage(msg!("hint-name-signed-form-scan"))),
                };
                let paper = FilePaperRequest {
                    request_id: request.to_string(),
                    form_item_id: form.into(),
                    approver: approver.to_string(),
                    ..Default::default()
                };
                client.ask(paper).await?.request
            }
            Self::Attest { request, paper } => {
                let (request_id, paper_record_seq) = (request.to_string(), paper);
                client.decide(AttestPaperRequest { request_id, paper_record_seq, ..Default::default() }).await?.request
            }
            Self::EnterOral { request, approver, witness, said_at, reason } => {
                let said = EnterOralApprovalRequest {
                    request_id: request.to_string(),
                    approver: approver.to_string(),
                    witness: witness.to_string(),
                    said_at_unix_ms: said_at.0,
                    reason,
                    ..Default::default()
                };
                client.decide(said).await?.request
            }
            Self::ConfirmOral { request } => {
                let request_id = request.to_string();
                client.decide(ConfirmOralApprovalRequest { request_id, ..Default::default() }).await?.request
            }
            Self::Show { request } => client.ask(ShowRequestRequest { request_id: request.to_string() }).await?.request,
            Self::List { pending, mine, my_turn, state, unit, item, limit } => {
                let request = ListRequestsRequest {
                    pending_only: pending,
                    mine,
                    my_turn,
                    state: shown::or_empty(state),
                    unit_id: shown::or_empty(unit),
                    item_id: item.map(Into::into).unwrap_or_default(),
                    ..Default::default()
                };
                let columns = [
                    "request",
                    "act",
                    "state",
                    "requester",
                    "submitted=submitted_at",
                    "items=items.count",
                    "waits for=missing",
                ];
                return shown::list(globals, &client, request, limit, &columns).await;
            }
        };
        shown::request(globals, request)
    }
}

/// The form's fields; the reason has an option of its own because every form has it.
fn form(reason: Option<String>, fields: Vec<(String, String)>) -> Result<BTreeMap<String, String>, Failure> {
    parse::once(reason.map(|reason| ("reason".to_owned(), reason)).into_iter().chain(fields))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pair(name: &str, value: &str) -> (String, String) {
        (name.to_owned(), value.to_owned())
    }

    #[test]
    fn the_reason_is_a_field_like_any_other() {
        let made = form(Some("case 7".to_owned()), vec![pair("case", "7")]).expect("a form");
        assert_eq!(made, BTreeMap::from([pair("reason", "case 7"), pair("case", "7")]));
        assert_eq!(form(Some("a".to_owned()), vec![pair("reason", "b")]).expect_err("twice").exit_code(), 2);
    }
}
