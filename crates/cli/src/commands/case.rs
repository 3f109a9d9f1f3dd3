//! `strongroom case`: items as evidence of one matter, kept as long as its file.

use std::collections::BTreeSet;

use clap::{Subcommand, ValueEnum};
use serde_json::json;
use strongroom_client::{Client, Failure};
use strongroom_i18n::json;
use strongroom_import::Register;
use strongroom_proto::activity::ShowActivityRequest;
use strongroom_proto::case::{
    AnswerCaseRequest, ArchiveCaseRequest, BindCaseRequest, CloseCaseRequest, ListCaseItemsRequest, ListCasesRequest,
    ListTransfersRequest, OfferCaseRequest, OpenCaseRequest, Outcome as WireOutcome, RenumberCaseRequest,
    ReopenCaseRequest, ShowCaseRequest,
};
use strongroom_proto::catalog::ListItemsRequest;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{self, ids, or_empty};
use strongroom_types::{ActivityId, CaseId, ItemId, UnitId, UnixMillis, limits};

use crate::import::Import;
use crate::items::Items;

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
        #[arg(long, value_name = "SEQ")]
        record: u64,
    },
    Decline {
        case: CaseId,
        #[arg(long, value_name = "SEQ")]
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
    const fn wire(self) -> WireOutcome {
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
        let usual = if matches!(self, Self::Archive { .. }) { Usual::Archivist } else { Usual::Legal };
        let client = globals.client(usual)?;
        let (case, record_seq) = match self {
            Self::Import(import) => return import.run(globals, &client, Register::Cases).await,
            Self::Bind { case, items, activity } => {
                let mut items = if activity.is_some() { items.read_if_any()? } else { items.read()? };
                if let Some(activity) = activity {
                    let request = ShowActivityRequest { activity_id: activity.to_string() };
                    // The report ends at 1,000 items, and the list of an earlier release lacks those that were attached later.
                    let reported = client.ask(request).await?.report.unwrap_or_default().items;
                    let reported =
                        reported.iter().filter(|item| item.detached_because.is_empty()).map(|item| &item.item_id);
                    let request = ListItemsRequest { activity_id: activity.to_string(), ..Default::default() };
                    let listed = client.list(request, usize::MAX).await?.rows;
                    let of_it: BTreeSet<_> = reported.chain(listed.iter().map(|item| &item.item_id)).collect();
                    let of_it = of_it.into_iter().filter_map(|item| ItemId::try_from(&item[..]).ok());
                    items.extend(of_it.filter(|item| !items.contains(item)).collect::<Vec<_>>());
                }
                return bind(globals, &client, &case, items).await;
            }
            Self::Show { case } => {
                let shown = client.ask(ShowCaseRequest { case_id: case.to_string() }).await?.case;
                return globals.output().thing(&json::of(&shown.unwrap_or_default()), &CASE);
            }
            Self::Items { case } => {
                let request = ListCaseItemsRequest { case_id: case.to_string(), ..Default::default() };
                let columns = ["item", "bound by=by", "record", "correction", "not here=gone"];
                return shown::list(globals, &client, request, usize::MAX, &columns).await;
            }
            Self::List => {
                let columns = ["case", "case.state", "unit", "title", "items", "kept until"];
                return shown::list(globals, &client, ListCasesRequest::default(), usize::MAX, &columns).await;
            }
            Self::Transfers { case } => {
                let transfers = client.ask(ListTransfersRequest { case_id: or_empty(case) }).await?.transfers;
                let transfers: Vec<_> = transfers.iter().map(json::of).collect();
                return globals.output().things(&transfers, &TRANSFER);
            }
            Self::Open { case, unit, title } => {
                let (case_id, unit_id) = (case.to_string(), unit.to_string());
                let request = OpenCaseRequest { case_id, unit_id, title, ..Default::default() };
                (case, client.ask(request).await?.record_seq)
            }
            Self::Close { case, outcome, reason } => {
                let (case_id, outcome) = (case.to_string(), outcome.wire().into());
                let request = CloseCaseRequest { case_id, outcome, reason, ..Default::default() };
                (case, client.ask(request).await?.record_seq)
            }
            Self::Archive { case, date, term_months, permanent } => {
                let request = ArchiveCaseRequest {
                    case_id: case.to_string(),
                    date_unix_ms: date.0,
                    term_months: term_months.unwrap_or_default(),
                    permanent,
                    ..Default::default()
                };
                (case, client.decide(request).await?.record_seq)
            }
            Self::Reopen { case, reason } => {
                let request = ReopenCaseRequest { case_id: case.to_string(), reason, ..Default::default() };
                (case, client.ask(request).await?.record_seq)
            }
            Self::Renumber { case, number, reason } => {
                let (case_id, right) = (case.to_string(), number.to_string());
                let request = RenumberCaseRequest { case_id, number: right, reason, ..Default::default() };
                (number, client.ask(request).await?.record_seq)
            }
            Self::Transfer { case, to, reason, document } => {
                let (case_id, to_unit_id) = (case.to_string(), to.to_string());
                let request = OfferCaseRequest { case_id, to_unit_id, reason, document, ..Default::default() };
                (case, client.ask(request).await?.record_seq)
            }
            Self::Accept { case, record } => {
                let (case_id, offer_record_seq) = (case.to_string(), record);
                let request = AnswerCaseRequest { case_id, offer_record_seq, ..Default::default() };
                (case, client.ask(request).await?.record_seq)
            }
            Self::Decline { case, record, reason } => {
                let (case_id, offer_record_seq) = (case.to_string(), record);
                let request =
                    AnswerCaseRequest { case_id, offer_record_seq, declined: true, reason, ..Default::default() };
                (case, client.ask(request).await?.record_seq)
            }
        };
        shown::done(globals, "case", case, record_seq)
    }
}

const CASE: [&str; 11] = [
    "case",
    "former numbers",
    "case.state",
    "outcome",
    "unit",
    "title",
    "opened by",
    "record",
    "items",
    "archived=archives",
    "kept until",
];
const TRANSFER: [&str; 9] = [
    "case",
    "state",
    "giving unit=from",
    "receiving unit=to",
    "giver=offered",
    "answered by=answered",
    "reason",
    "letter=document",
    "profile",
];

async fn bind(globals: &Globals, client: &Client, case: &CaseId, items: Vec<ItemId>) -> Result<(), Failure> {
    let bar = globals.output().counter("case", items.len() as u64);
    let (mut records, mut gone, mut refused) = (Vec::new(), Vec::new(), None);
    for (index, part) in items.chunks(limits::BATCH_ITEMS_MAX).enumerate() {
        let request = BindCaseRequest { case_id: case.to_string(), item_ids: ids(part), ..Default::default() };
        match client.ask(request).await {
            Ok(answer) => {
                records.push(answer.record_seq);
                gone.extend(answer.gone_item_ids);
            }
            Err(error) if items.len() > part.len() && crate::items::is_gone(&error) => {
                gone.extend(ids(part));
                refused = Some(error);
            }
            Err(error) => return Err(Failure::from(error).after(index * limits::BATCH_ITEMS_MAX, items.len())),
        }
        bar.inc(part.len() as u64);
    }
    bar.finish_and_clear();
    if let Some(error) = refused.filter(|_| records.is_empty()) {
        return Err(error.into());
    }
    crate::items::tell_of_gone(globals, &gone);
    let (count, gone) = (items.len() - gone.len(), gone.iter().map(hex::encode).collect::<Vec<_>>());
    let json = json!({ "case": case.to_string(), "items": count, "gone_items": gone, "records": records });
    globals.output().thing(&json, &["case", "items", "record=records"])
}
