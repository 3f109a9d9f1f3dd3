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

#[derive(Debug, Subcommand)]
pub(crate) enum Request {
    Submit {
        #[arg(long, value_enum)]
        act: Act,
        #[arg(long = "item", required_unless_present = "case", value_name = "ITEM")]
        items: Vec<ItemId>,
        #[arg(long, conflicts_with = "items")]
        case: Option<CaseId>,
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
        #[arg(long = "field", value_parser = parse::pair, value_name = "NAME=VALUE")]
        fields: Vec<(String, String)>,
    },
    Approve {
        request: RequestId,
    },
    Reject {
        request: RequestId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Withdraw {
        request: RequestId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Revoke {
        request: RequestId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    FilePaper {
        request: RequestId,
        #[arg(value_name = "FILE", required_unless_present = "form")]
        scan: Option<PathBuf>,
        #[arg(long, value_name = "ITEM", conflicts_with = "scan")]
        form: Option<ItemId>,
        #[command(flatten)]
        state: StationFolder,
        #[arg(long, value_name = "NAME")]
        approver: PrincipalId,
    },
    Attest {
        request: RequestId,
        #[arg(long, value_name = "RECORD")]
        paper: u64,
    },
    EnterOral {
        request: RequestId,
        #[arg(long, value_name = "NAME")]
        approver: PrincipalId,
        #[arg(long, value_name = "NAME")]
        witness: PrincipalId,
        #[arg(long, value_name = "TIME")]
        said_at: UnixMillis,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    ConfirmOral {
        request: RequestId,
    },
    Show {
        request: RequestId,
    },
    List {
        #[arg(long)]
        pending: bool,
        #[arg(long)]
        mine: bool,
        #[arg(long)]
        my_turn: bool,
        #[arg(long, value_parser = PossibleValuesParser::new(Standing::ALL.map(Standing::name)), value_name = "CODE")]
        state: Option<String>,
        #[arg(long)]
        unit: Option<UnitId>,
        #[arg(long)]
        item: Option<ItemId>,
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
