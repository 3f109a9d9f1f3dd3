//! `strongroom request`: asking for footage, and deciding on asking.

use std::collections::BTreeMap;
use std::path::PathBuf;

use bytes::Bytes;
use clap::Subcommand;
use clap::builder::PossibleValuesParser;
use strongroom_client::{Client, Failure};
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
use crate::names::ItemNames;
use crate::protected;
use crate::scans::{self, fetch_unit_of_request};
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
        #[arg(long = "field", value_parser = parse::parse_name_and_value, value_name = "NAME=VALUE")]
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
        #[arg(long, value_name = "RECORD", value_parser = parse::parse_record_number)]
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
        let client = globals.connect_client(UsualRole::Legal)?;
        let request = match self {
            Self::Submit { act, case: Some(case), reason, fields, .. } => {
                let (items, left_out) = client.fetch_evidence_with_derived(case.as_str()).await?;
                let fields = collect_reason_and_form_fields(reason, fields)?;
                let mut all = Vec::new();
                left_out.into_iter().for_each(|why| globals.output().warn(why));
                for (index, part) in items.chunks(limits::REQUEST_ITEMS_MAX).enumerate() {
                    let request = request!(SubmitRequestRequest {
                        act: i32::from(act.to_wire()),
                        item_ids: part.to_vec(),
                        fields: fields.clone()
                    });
                    let partly = |error| {
                        Failure::from(error).with_partial_progress(index * limits::REQUEST_ITEMS_MAX, items.len())
                    };
                    all.extend(client.ask(request).await.map_err(partly)?.request);
                }
                for request in &all {
                    protected::warn_of_protected_items(globals, request);
                    warn_of_duplicate_request(globals, &client, request).await;
                }
                let columns = columns![it: WireRequest;
                    request: it.request_id, act: cell::code("act", it.act_word()),
                    state: cell::code("state", it.state_word()), items: it.item_ids.len(),
                    waits_for: cell::messages_from_wire(&it.missing, &it.missing_typed),
                ];
                return globals.output().print_rows(&all, &columns);
            }
            Self::Submit { act, items, items_from, reason, fields, case: None } => {
                let items = crate::items::Items::from_ids_and_file(items, items_from).read_at_least_one()?;
                let act = i32::from(act.to_wire());
                let fields = collect_reason_and_form_fields(reason, fields)?;
                let submitted = client.ask(request!(SubmitRequestRequest { act, item_ids: items, fields })).await?;
                if let Some(request) = &submitted.request {
                    warn_of_duplicate_request(globals, &client, request).await;
                }
                submitted.request
            }
            Self::Approve { request } => {
                let asked = client.show_request(request).await?;
                shown::warn_of_lost_items(globals, asked.lost_item_ids.len());
                protected::warn_of_protected_items(globals, &asked);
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
                        let unit = fetch_unit_of_request(&client, request).await?;
                        scans::ingest_paper(globals, &client, state.upload_state_folder()?, &scan, unit, [].into())
                            .await?
                    }
                    (None, None) => return Err(Failure::usage(msg!("hint-name-signed-form-scan"))),
                };
                let paper = request!(FilePaperRequest { request_id: request, form_item_id: form, approver });
                client.ask(paper).await?.request
            }
            Self::Attest { request, paper } => {
                protected::warn_if_request_has_protected_items(globals, &client, request).await?;
                let attested = request!(AttestPaperRequest { request_id: request, paper_record_seq: paper });
                client.sign_and_ask(attested).await?.request
            }
            Self::EnterOral { request, approver, witness, said_at, reason } => {
                protected::warn_if_request_has_protected_items(globals, &client, request).await?;
                let said = request!(EnterOralApprovalRequest {
                    request_id: request,
                    approver,
                    witness,
                    said_at_unix_ms: said_at,
                    reason
                });
                client.sign_and_ask(said).await?.request
            }
            Self::ConfirmOral { request } => {
                protected::warn_if_request_has_protected_items(globals, &client, request).await?;
                client.sign_and_ask(request!(ConfirmOralApprovalRequest { request_id: request })).await?.request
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
                    waits_for: cell::messages_from_wire(&it.missing, &it.missing_typed),
                ];
                return shown::fetch_and_print_rows(globals, &client, request, limit, &columns).await;
            }
        };
        show(globals, &client, &request.unwrap_or_default()).await
    }
}

async fn warn_of_duplicate_request(globals: &Globals, client: &Client, new: &WireRequest) {
    if let Some(earlier) = client.find_duplicate_request(new).await {
        globals.output().warn(msg!("request-has-twin", earlier, request = new.request_id));
    }
}

/// A request with its steps.
async fn show(globals: &Globals, client: &Client, it: &WireRequest) -> Result<(), Failure> {
    let output = globals.output();
    let rejection = it.rejection.split_once(": ").map(|(person, reason)| output.lang.join_with_colon(person, reason));
    let fields = fields![it;
        request: it.request_id, state: cell::code("state", it.state_word()), act: cell::code("act", it.act_word()),
        items: it.item_ids, lost_items: it.lost_item_ids, facts: facts::labels_or_fields_cell(Of::Field, &it.fields), requester,
        submitted: cell::time(it.submitted_at_unix_ms), approved_by: cell::list(&it.approvals, approval_cell),
        waits_for: cell::messages_from_wire(&it.missing, &it.missing_typed),
        valid_until: cell::period_end(it.valid_until_unix_ms), uses, uses_at_most: it.uses_max,
        executor: cell::code("role", &it.executor_role), rejection: rejection.as_ref().unwrap_or(&it.rejection),
        cannot_be_used: cell::message_from_wire(&it.ended, &it.ended_typed), next: cell::messages_from_wire(&it.next, &it.next_typed),
    ];
    let steps = columns![it: Step;
        act: cell::code("act", &it.act), actor: it.by, when: cell::time(it.at_unix_ms), item: it.item_id,
        record: cell::record_from_wire(it.record_seq),
        broken_off_at: cell::time(if it.copy_broken_off { it.copy_ended_unix_ms } else { None }),
    ];
    let mut history: Vec<_> = it.steps.iter().chain(&it.checks).collect();
    history.sort_by_key(|step| step.record_seq);
    let names = ItemNames::fetch(globals, client, &it.item_ids).await;
    let named = it.item_ids.iter().filter(|id| names.cell_for_item(id) != Cell::Empty);
    output.print_json_or_text(&json::message_to_json(it), |page| {
        page.write_fields(fields);
        page.write_table_if_any(named, &columns![id: Bytes; item: id, item_name: names.cell_for_item(id)]);
        page.write_table_if_any(&it.protected_items, &protected::columns());
        it.withdrawn_twins.iter().for_each(|twin| page.write_message(twin.warning()));
        page.write_table_if_any(history, &steps);
    })
}

fn approval_cell(it: &Approval) -> Cell {
    let how = fields![it;
        confirm_by: cell::time(it.confirm_by_unix_ms), confirmed_by, entered_by, form: it.form_item_id,
        mandate: it.mandate_record_seq, mandate_given_by,
        mandate_kind: cell::code("mandate_kind", &it.mandate_kind),
        said_at: cell::time(it.said_at_unix_ms), witness,
    ];
    cell::signed_step(&it.approver, &it.role, it.approved_at_unix_ms, it.record_seq).followed_by_named_parts(how)
}

/// The form's fields; the reason has an option of its own because every form has it.
fn collect_reason_and_form_fields(
    reason: Option<String>,
    fields: Vec<(String, String)>,
) -> Result<BTreeMap<String, String>, Failure> {
    parse::collect_unique_pairs(reason.map(|reason| ("reason".to_owned(), reason)).into_iter().chain(fields))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn string_pair(name: &str, value: &str) -> (String, String) {
        (name.to_owned(), value.to_owned())
    }

    #[test]
    fn the_reason_is_a_field_like_any_other() {
        let made =
            collect_reason_and_form_fields(Some("case 7".to_owned()), vec![string_pair("case", "7")]).expect("a form");
        assert_eq!(made, BTreeMap::from([string_pair("reason", "case 7"), string_pair("case", "7")]));
        assert_eq!(
            collect_reason_and_form_fields(Some("a".to_owned()), vec![string_pair("reason", "b")])
                .expect_err("twice")
                .exit_code(),
            2
        );
    }
}
