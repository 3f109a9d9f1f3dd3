//! `strongroom request`: asking for footage, and deciding on asking.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Subcommand;
use clap::builder::PossibleValuesParser;
use strongroom_client::Failure;
use strongroom_custody::request::RequestStatus;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{columns, facts, fields, json};
use strongroom_profile::words::Of;
use strongroom_proto::request;
use strongroom_proto::request::{
    Approval, AttestPaperRequest, ConfirmOralApprovalRequest, EnterOralApprovalRequest, FilePaperRequest,
    ListRequestsRequest, RejectRequestRequest, Request as WireRequest, RevokeRequestRequest, ShowRequestRequest, Step,
    SubmitRequestRequest, WithdrawRequestRequest,
};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{CaseId, ItemId, PrincipalId, RequestId, UnitId, UnixMillis, limits, msg};

use crate::act::Act;
use crate::protected;
use crate::scans::{self, unit_of};
use crate::station::StationFolder;

#[derive(Debug, Subcommand)]
pub(crate) enum Request {
    Submit {
        #[arg(long, value_enum)]
        act: Act,
        #[arg(long = "item", required_unless_present_any = ["case", "items_from"], value_name = "ITEM")]
        items: Vec<ItemId>,
        #[arg(long, value_name = "FILE")]
        items_from: Option<std::path::PathBuf>,
        #[arg(long, conflicts_with_all = ["items", "items_from"])]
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
        #[arg(long, value_name = "CODE",
            value_parser = PossibleValuesParser::new(RequestStatus::ALL.map(RequestStatus::name).into_iter().chain(["ended"])))]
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
        let client = globals.client(UsualRole::Legal)?;
        let request = match self {
            Self::Submit { act, case: Some(case), reason, fields, .. } => {
                let ((items, left_out), fields, mut all) =
                    (client.whole_case(case.as_str()).await?, form(reason, fields)?, Vec::new());
                left_out.into_iter().for_each(|why| globals.output().warn(why));
                for (index, part) in items.chunks(limits::REQUEST_ITEMS_MAX).enumerate() {
                    let request = request!(SubmitRequestRequest {
                        act: i32::from(act.wire()),
                        item_ids: part.to_vec(),
                        fields: fields.clone()
                    });
                    let partly = |error| Failure::from(error).after(index * limits::REQUEST_ITEMS_MAX, items.len());
                    all.extend(client.ask(request).await.map_err(partly)?.request);
                }
                all.iter().for_each(|request| protected::warn(globals, request));
                let columns = columns![it: WireRequest;
                    request: it.request_id, act: cell::code("act", it.act_word()),
                    state: cell::code("state", it.state_word()), items: it.item_ids.len(),
                    waits_for: cell::sentences(&it.missing, &it.missing_typed),
                ];
                return globals.output().rows(&all, &columns);
            }
            Self::Submit { act, items, items_from, reason, fields, case: None } => {
                let items = crate::items::Items::with_file(items, items_from).read()?;
                let (act, fields) = (i32::from(act.wire()), form(reason, fields)?);
                client.ask(request!(SubmitRequestRequest { act, item_ids: items, fields })).await?.request
            }
            Self::Approve { request } => {
                let asked = client.show_request(request).await?;
                shown::tell_of_lost(globals, asked.lost_item_ids.len());
                protected::warn(globals, &asked);
                client.approve_request(request).await?.request
            }
            Self::Reject { request, reason } => {
                client.ask(request!(RejectRequestRequest { request_id: request, reason })).await?.request
            }
            Self::Withdraw { request, reason } => {
                client.ask(request!(WithdrawRequestRequest { request_id: request, reason })).await?.request
            }
            Self::Revoke { request, reason } => {
                client.ask(request!(RevokeRequestRequest { request_id: request, reason })).await?.request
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
                let paper = request!(FilePaperRequest { request_id: request, form_item_id: form, approver });
                client.ask(paper).await?.request
            }
            Self::Attest { request, paper } => {
                protected::warn_before(globals, &client, request).await?;
                let attested = request!(AttestPaperRequest { request_id: request, paper_record_seq: paper });
                client.decide(attested).await?.request
            }
            Self::EnterOral { request, approver, witness, said_at, reason } => {
                protected::warn_before(globals, &client, request).await?;
                let said = request!(EnterOralApprovalRequest {
                    request_id: request,
                    approver,
                    witness,
                    said_at_unix_ms: said_at,
                    reason
                });
                client.decide(said).await?.request
            }
            Self::ConfirmOral { request } => {
                protected::warn_before(globals, &client, request).await?;
                client.decide(request!(ConfirmOralApprovalRequest { request_id: request })).await?.request
            }
            Self::Show { request } => client.ask(ShowRequestRequest { request_id: request.to_string() }).await?.request,
            Self::List { pending, mine, my_turn, state, unit, item, limit } => {
                let request = request!(ListRequestsRequest {
                    pending_only: pending,
                    mine,
                    my_turn,
                    state,
                    unit_id: unit,
                    item_id: item
                });
                let columns = columns![it: WireRequest;
                    request: it.request_id, act: cell::code("act", it.act_word()),
                    state: cell::code("state", it.state_word()), requester,
                    submitted: cell::time(it.submitted_at_unix_ms), items: it.item_ids.len(),
                    waits_for: cell::sentences(&it.missing, &it.missing_typed),
                ];
                return shown::pages(globals, &client, request, limit, &columns).await;
            }
        };
        show(globals, &request.unwrap_or_default())
    }
}

/// A request with its steps.
fn show(globals: &Globals, it: &WireRequest) -> Result<(), Failure> {
    let output = globals.output();
    let rejection = it.rejection.split_once(": ").map(|(person, reason)| output.lang.pair(person, reason));
    let fields = fields![it;
        request: it.request_id, state: cell::code("state", it.state_word()), act: cell::code("act", it.act_word()),
        items: it.item_ids, lost_items: it.lost_item_ids, facts: facts::given(Of::Field, &it.fields), requester,
        submitted: cell::time(it.submitted_at_unix_ms), approved_by: cell::list(&it.approvals, approval),
        waits_for: cell::sentences(&it.missing, &it.missing_typed),
        valid_until: cell::end(it.valid_until_unix_ms), uses, uses_at_most: it.uses_max,
        executor: cell::code("role", &it.executor_role), rejection: rejection.as_ref().unwrap_or(&it.rejection),
        cannot_be_used: cell::sentence(&it.ended, &it.ended_typed), next: cell::sentences(&it.next, &it.next_typed),
    ];
    let steps = columns![it: Step;
        act: cell::code("act", &it.act), actor: it.by, when: cell::time(it.at_unix_ms), item: it.item_id,
        record: cell::record(it.record_seq),
    ];
    output.show(&json::of(it), |page| {
        page.fields(fields);
        page.sublist(&it.protected_items, &protected::columns());
        it.withdrawn_twins.iter().for_each(|twin| page.print(twin.warning()));
        page.sublist(&it.steps, &steps);
    })
}

fn approval(it: &Approval) -> Cell {
    let how = fields![it;
        confirm_by: cell::time(it.confirm_by_unix_ms), confirmed_by, entered_by, form: it.form_item_id,
        mandate: it.mandate_record_seq, mandate_given_by,
        mandate_kind: cell::code("mandate_kind", &it.mandate_kind),
        said_at: cell::time(it.said_at_unix_ms), witness,
    ];
    cell::step(&it.approver, &it.role, it.approved_at_unix_ms, it.record_seq).with(how)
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
