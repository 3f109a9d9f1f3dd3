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

/// What can be done with cases.
#[derive(Debug, Subcommand)]
pub(crate) enum Case {
    /// Opens a case; its items are kept indefinitely until the case file is archived
    ///
    /// Example: strongroom case open 城罚〔2026〕1号 --unit U1 --title 占道经营
    Open {
        /// Its number
        case: CaseId,
        /// Unit that handles it
        #[arg(long)]
        unit: UnitId,
        /// Title of the case
        #[arg(long, value_name = "TEXT")]
        title: String,
    },
    /// Opens the cases of a spreadsheet
    Import(Import),
    /// Binds items to a case; items already bound are skipped
    Bind {
        /// The case's number
        case: CaseId,
        #[command(flatten)]
        items: Items,
        /// Also bind every item of this activity
        #[arg(long)]
        activity: Option<ActivityId>,
    },
    /// Records the outcome of a case; its items are still kept until the case file is archived
    Close {
        /// The case's number
        case: CaseId,
        /// Outcome of the case
        #[arg(long, value_enum)]
        outcome: Outcome,
        /// Reason, or the decision that it is based on
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Archives a case file for a retention term, which also applies to its items
    ///
    /// Example: strongroom case archive 城罚〔2026〕1号 --date 2026-03-01T00:00:00 --term-months 360
    Archive {
        /// The case's number
        case: CaseId,
        /// Date of archiving
        #[arg(long, value_name = "TIME")]
        date: UnixMillis,
        /// Term in calendar months
        #[arg(long, value_name = "MONTHS", conflicts_with = "permanent")]
        term_months: Option<u32>,
        /// 永久
        #[arg(long)]
        permanent: bool,
    },
    /// Reopens a closed or archived case
    Reopen {
        /// The case's number
        case: CaseId,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Corrects a case number; the case keeps its items, terms and holds
    ///
    /// Example: strongroom case renumber 城罚〔2026〕15号 城罚〔2026〕51号 --reason 笔误
    Renumber {
        /// The wrong number
        case: CaseId,
        /// The correct number
        number: CaseId,
        /// Why it was wrong
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Offers a case to another unit; it stays with the current unit until the offer is accepted
    ///
    /// Example: strongroom case transfer 城罚〔2026〕1号 --to U2 --reason 管辖变更 --document 移字〔2026〕3号
    Transfer {
        /// The case's number
        case: CaseId,
        /// Receiving unit
        #[arg(long)]
        to: UnitId,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
        /// Number of the letter
        #[arg(long, value_name = "TEXT", default_value = "")]
        document: String,
    },
    /// Accepts a case transfer; the case then belongs to the receiving unit
    ///
    /// Example: strongroom --as unit-head case accept 城罚〔2026〕1号 --record 57
    Accept {
        /// The case's number
        case: CaseId,
        /// Record of the offer, as shown by `case transfers`
        #[arg(long, value_name = "SEQ")]
        record: u64,
    },
    /// Declines a case transfer, or withdraws the offer
    Decline {
        /// The case's number
        case: CaseId,
        /// Record of the offer
        #[arg(long, value_name = "SEQ")]
        record: u64,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Shows a case's transfer receipts for both sides; without a case number, lists all pending offers
    Transfers {
        /// The case's number
        case: Option<CaseId>,
    },
    /// One case
    Show {
        /// Its number
        case: CaseId,
    },
    /// Items of a case
    Items {
        /// The case's number
        case: CaseId,
    },
    /// Cases by number
    List,
}

/// How a case ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Outcome {
    /// 不予立案
    #[value(alias = "不予立案")]
    NotFiled,
    /// 撤案
    #[value(alias = "撤案")]
    Withdrawn,
    /// 不予处罚
    #[value(alias = "不予处罚")]
    NotPunished,
    /// 移送
    #[value(alias = "移送")]
    Transferred,
    /// 结案
    #[value(alias = "结案")]
    Concluded,
    /// 误立: opened by mistake, and nothing is bound to it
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
