//! `strongroom case`: items as evidence of one matter, kept as long as its file.

use std::collections::BTreeSet;

use clap::{Subcommand, ValueEnum};
use serde_json::json;
use strongroom_client::{Client, Failure};
use strongroom_i18n::cell::{self, Cell, Columns};
use strongroom_i18n::{columns, fields};
use strongroom_import::Register;
use strongroom_proto::activity::ShowActivityRequest;
use strongroom_proto::case::{
    self as wire, AnswerCaseRequest, ArchiveCaseRequest, BindCaseRequest, Binding, CloseCaseRequest,
    ListCaseItemsRequest, ListCasesRequest, ListTransfersRequest, OfferCaseRequest, OpenCaseRequest,
    Outcome as WireOutcome, RenumberCaseRequest, ReopenCaseRequest, ShowCaseRequest, Transfer, TransferStep,
};
use strongroom_proto::catalog::ListItemsRequest;
use strongroom_proto::request;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown::{self, ids_to_wire};
use strongroom_types::{ActivityId, CaseId, ItemId, UnitId, UnixMillis, limits, msg};

use crate::effect;
use crate::import::Import;
use crate::items::Items;
use crate::names::ItemNames;

#[derive(Debug, Subcommand)]
pub(crate) enum Case {
    Open {
        case: CaseId,
        #[arg(long)]
        unit: UnitId,
        #[arg(long, value_name = "TEXT")]
        title: String,
    },
    Import(Import),
    Bind {
        case: CaseId,
        #[command(flatten)]
        items: Items,
        #[arg(long)]
        activity: Option<ActivityId>,
    },
    Close {
        case: CaseId,
        #[arg(long, value_enum)]
        outcome: Outcome,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Archive {
        case: CaseId,
        #[arg(long, value_name = "TIME")]
        date: UnixMillis,
        #[arg(long, value_name = "MONTHS", conflicts_with = "permanent")]
        term_months: Option<u32>,
        #[arg(long)]
        permanent: bool,
    },
    Reopen {
        case: CaseId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Renumber {
        case: CaseId,
        number: CaseId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Transfer {
        case: CaseId,
        #[arg(long)]
        to: UnitId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
        #[arg(long, value_name = "TEXT", default_value = "")]
        document: String,
    },
    Accept {
        case: CaseId,
        #[arg(long, value_name = "SEQ", value_parser = parse::parse_record_number)]
        record: u64,
    },
    Decline {
        case: CaseId,
        #[arg(long, value_name = "SEQ", value_parser = parse::parse_record_number)]
        record: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Transfers {
        case: Option<CaseId>,
    },
    Show {
        case: CaseId,
    },
    Items {
        case: CaseId,
    },
    List,
}

/// How a case ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Outcome {
    #[value(alias = "不予立案")]
    NotFiled,
    #[value(alias = "撤案")]
    Withdrawn,
    #[value(alias = "不予处罚")]
    NotPunished,
    #[value(alias = "移送")]
    Transferred,
    #[value(alias = "结案")]
    Concluded,
    #[value(alias = "误立")]
    Mistaken,
}

impl Outcome {
    const fn to_wire(self) -> WireOutcome {
        match self {
            Self::NotFiled => WireOutcome::NotFiled,
            Self::Withdrawn => WireOutcome::Withdrawn,
            Self::NotPunished => WireOutcome::NotPunished,
            Self::Transferred => WireOutcome::Transferred,
            Self::Concluded => WireOutcome::Concluded,
            Self::Mistaken => WireOutcome::Mistaken,
        }
    }
}

impl Case {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let usual = if matches!(self, Self::Archive { .. }) { UsualRole::Archivist } else { UsualRole::Legal };
        let client = globals.connect_client(usual)?;
        let (case, record_seq) = match self {
            Self::Import(import) => {
                return import.import_spreadsheet_into_register(globals, &client, Register::Cases).await;
            }
            Self::Bind { case, items, activity } => {
                let mut items =
                    if activity.is_some() { items.read_allowing_none()? } else { items.read_at_least_one()? };
                if let Some(activity) = activity {
                    let request = ShowActivityRequest { activity_id: activity.to_string() };
                    // The report ends at 1,000 items, and the list has only those of the caller's units.
                    let reported = client.ask(request).await?.report.unwrap_or_default().items;
                    let reported =
                        reported.iter().filter(|item| item.detached_because.is_empty()).map(|item| &item.item_id);
                    let request = request!(ListItemsRequest { activity_id: &activity });
                    let listed = client.list(request, usize::MAX).await?.rows;
                    let of_it: BTreeSet<_> = reported.chain(listed.iter().map(|item| &item.item_id)).collect();
                    let of_it = of_it.into_iter().filter_map(|item| ItemId::try_from(&item[..]).ok());
                    items.extend(of_it.filter(|item| !items.contains(item)).collect::<Vec<_>>());
                }
                return bind_items(globals, &client, &case, items).await;
            }
            Self::Show { case } => {
                let shown = client.ask(ShowCaseRequest { case_id: case.to_string() }).await?.case;
                return show(globals, &shown.unwrap_or_default());
            }
            Self::Items { case } => {
                let request = request!(ListCaseItemsRequest { case_id: &case });
                let columns = columns![it: Binding;
                    item: it.item_id, bound_by: it.by, record: cell::record_from_wire(it.record_seq),
                    correction: it.correction_id, not_here: cell::message_from_wire(&it.gone, &it.gone_typed),
                    proposed_correction: it.proposed_correction_id,
                ];
                let bound = shown::fetch_rows_warning_if_cut(globals, &client, request, usize::MAX).await?;
                let names = ItemNames::fetch(globals, &client, bound.iter().map(|it| &it.item_id)).await;
                return globals.output().print_rows(&bound, &names.append_name_column(columns, |it| &it.item_id));
            }
            Self::List => {
                let columns = columns![it: wire::Case;
                    case: it.case_id, state: cell::code("case_state", it.state_word()), unit: it.unit_id, title, items,
                    kept_until: cell::kept_until(it.kept_until_unix_ms),
                ];
                return shown::fetch_and_print_rows(
                    globals,
                    &client,
                    ListCasesRequest::default(),
                    usize::MAX,
                    &columns,
                )
                .await;
            }
            Self::Transfers { case } => {
                let transfers = client.ask(request!(ListTransfersRequest { case_id: case })).await?.transfers;
                return globals.output().print_rows(&transfers, &transfer_columns());
            }
            Self::Open { case, unit, title } => {
                let request = request!(OpenCaseRequest { case_id: &case, unit_id: &unit, title });
                (case, client.ask(request).await?.record_seq)
            }
            Self::Close { case, outcome, reason } => {
                let request =
                    request!(CloseCaseRequest { case_id: &case, outcome: i32::from(outcome.to_wire()), reason });
                (case, client.ask(request).await?.record_seq)
            }
            Self::Archive { case, date, term_months, permanent } => {
                let request = request!(ArchiveCaseRequest {
                    case_id: &case,
                    date_unix_ms: date,
                    term_months: term_months.unwrap_or_default(),
                    permanent
                });
                (case, effect::preview_and_call_signed(globals, &client, request).await?.record_seq)
            }
            Self::Reopen { case, reason } => {
                let request = request!(ReopenCaseRequest { case_id: &case, reason });
                (case, client.ask(request).await?.record_seq)
            }
            Self::Renumber { case, number, reason } => {
                let request = request!(RenumberCaseRequest { case_id: case, number: &number, reason });
                (number, client.ask(request).await?.record_seq)
            }
            Self::Transfer { case, to, reason, document } => {
                let request = request!(OfferCaseRequest { case_id: &case, to_unit_id: to, reason, document });
                (case, effect::preview_and_call_unsigned(globals, &client, request).await?.record_seq)
            }
            Self::Accept { case, record } => {
                let request = request!(AnswerCaseRequest { case_id: &case, offer_record_seq: record });
                (case, effect::preview_and_call_unsigned(globals, &client, request).await?.record_seq)
            }
            Self::Decline { case, record, reason } => {
                let request =
                    request!(AnswerCaseRequest { case_id: &case, offer_record_seq: record, declined: true, reason });
                (case, client.ask(request).await?.record_seq)
            }
        };
        shown::print_change_and_record(globals, "case", case, record_seq)
    }
}

fn show(globals: &Globals, case: &wire::Case) -> Result<(), Failure> {
    let former = |it: &wire::FormerNumber| {
        cell::signed_step(&it.by, "", it.at_unix_ms, it.record_seq)
            .followed_by_named_parts(fields![case: it.case_id, reason: it.reason])
    };
    let archive = |it: &wire::Archive| {
        let filing = fields![it;
            correction: it.correction_id, date: cell::time(it.date_unix_ms), entered: cell::time(it.entered_unix_ms),
            permanent, proposed_correction: it.proposed_correction_id,
            term_months: Some(it.term_months).filter(|months| *months > 0),
        ];
        cell::signed_step(&it.by, "", 0, it.record_seq).followed_by_named_parts(filing)
    };
    let fields = fields![case;
        case: case.case_id, former_numbers: cell::list(&case.former_numbers, former),
        state: cell::code("case_state", case.state_word()), outcome: cell::code("outcome", case.outcome_word()),
        unit: case.unit_id, title, opened_by, record: cell::record_from_wire(case.record_seq), items,
        archived: cell::list(&case.archives, archive), kept_until: cell::kept_until(case.kept_until_unix_ms),
    ];
    globals.output().print_answer(case, fields)
}

fn transfer_columns() -> Columns<'static, Transfer> {
    fn transfer_step_cell(it: &TransferStep) -> Cell {
        cell::signed_step(&it.by, &it.role, it.at_unix_ms, it.record_seq)
            .followed_by_named_parts(fields![items: it.item_count])
    }
    columns![it: Transfer;
        case: it.case_id, state: cell::code("state", &it.state), giving_unit: it.from_unit_id,
        receiving_unit: it.to_unit_id, giver: it.offered.as_ref().map(transfer_step_cell),
        answered_by: it.answered.as_ref().map(transfer_step_cell), reason, letter: it.document, profile,
    ]
}

async fn bind_items(globals: &Globals, client: &Client, case: &CaseId, items: Vec<ItemId>) -> Result<(), Failure> {
    let bar = globals.output().new_count_progress_bar("case", items.len() as u64);
    let mut records = Vec::new();
    let mut gone = Vec::new();
    let mut refused = None;
    for (index, part) in items.chunks(limits::BATCH_ITEMS_MAX).enumerate() {
        match client.ask(request!(BindCaseRequest { case_id: case, item_ids: part })).await {
            Ok(answer) => {
                records.push(answer.record_seq);
                gone.extend(answer.gone_item_ids);
                for correction in answer.withdrawn_correction_ids {
                    bar.suspend(|| globals.output().warn(msg!("binding-withdrew-correction", correction)));
                }
            }
            Err(error) if items.len() > part.len() && crate::items::is_gone_refusal(&error) => {
                gone.extend(ids_to_wire(part));
                refused = Some(error);
            }
            Err(error) => {
                return Err(Failure::from(error).with_partial_progress(index * limits::BATCH_ITEMS_MAX, items.len()));
            }
        }
        bar.inc(part.len() as u64);
    }
    bar.finish_and_clear();
    if let Some(error) = refused
        && records.is_empty()
    {
        return Err(error.into());
    }
    crate::items::warn_of_gone_items(globals, &gone);
    let count = items.len() - gone.len();
    let gone = gone.iter().map(hex::encode).collect::<Vec<_>>();
    let json = json!({ "case": case.to_string(), "items": count, "gone_items": gone, "records": records });
    globals.output().print_json_or_text(&json, |page| {
        page.write_fields(fields![case, items: count, record: cell::list(records, Cell::Record)])
    })
}
