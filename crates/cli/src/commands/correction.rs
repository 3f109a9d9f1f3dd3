//! `strongroom correction`: how a mistake about the keeping of an item, or an outage that a wrong clock recorded, is made
//! good without editing anything.

use bytes::Bytes;
use clap::Subcommand;
use serde_json::{Value, json};
use strongroom_client::Failure;
use strongroom_i18n::units::{self, length_text};
use strongroom_i18n::{Lang, json};
use strongroom_proto::correction::mistake::Kind;
use strongroom_proto::correction::{
    ApproveCorrectionRequest, Archive, Binding, Correction as WireCorrection, ListCorrectionsRequest, Mark, Mistake,
    Outages, PlanOutagesRequest, PlanOutagesResponse, ProposeCorrectionRequest, RightOutage, ShowCorrectionRequest,
    WithdrawCorrectionRequest,
};
use strongroom_proto::typed;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::{parse, shown};
use strongroom_types::{CaseId, CorrectionId, ItemId, Joint, Message, UnixMillis, msg};

/// What can be done with corrections.
#[derive(Debug, Subcommand)]
pub(crate) enum Correction {
    /// Proposes a correction (role: legal or head)
    #[command(subcommand)]
    Propose(Propose),
    /// Approves a correction that the other office proposed; it takes effect seven days later
    Approve {
        /// Such as COR-1
        correction: CorrectionId,
    },
    /// Withdraws a correction that is not yet in force
    Withdraw {
        /// Such as COR-1
        correction: CorrectionId,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// One correction
    Show {
        /// Such as COR-1
        correction: CorrectionId,
    },
    /// Corrections, newest first
    List,
}

/// What is mistaken.
#[derive(Debug, Subcommand)]
pub(crate) enum Propose {
    /// Corrects an item's retention extension
    ///
    /// Example: strongroom correction propose extension ITEM --record 41 --reason 录入错误
    Extension {
        /// The item
        item: ItemId,
        /// Record that set it, as shown by `item explain`
        #[arg(long, value_name = "SEQ")]
        record: u64,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Corrects an item's long-term retention trigger
    Trigger {
        /// The item
        item: ItemId,
        /// Record that set it, as shown by `item explain`
        #[arg(long, value_name = "SEQ")]
        record: u64,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Corrects the binding of an item to a case
    Binding {
        /// The case's number
        case: CaseId,
        /// The item
        item: ItemId,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Corrects the archive date and retention term of a case file
    Archive {
        /// The case's number
        case: CaseId,
        /// Record that archived it, as shown by `case show`
        #[arg(long, value_name = "SEQ")]
        record: u64,
        /// The correct date
        #[arg(long, value_name = "TIME")]
        date: UnixMillis,
        /// The correct term in calendar months
        #[arg(long, value_name = "MONTHS", conflicts_with = "permanent", required_unless_present = "permanent")]
        term_months: Option<u32>,
        /// 永久
        #[arg(long)]
        permanent: bool,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Corrects compliance clock outages that were recorded wrongly, or missed, because wall clocks were wrong
    ///
    /// Accepted only if the corrected outages account for the current wall clocks. Compliance time does not change, so
    /// nothing expires.
    ///
    /// Example: strongroom correction propose outages 41=0s --reason 断电后墙上时钟快十年 --dry-run
    Outages {
        /// Record of an outage, as shown by `cluster clock`, and its correct duration, such as 41=0s or 41=3d4h
        #[arg(value_name = "RECORD=LENGTH", value_parser = parse::outage, required_unless_present = "unrecorded")]
        outages: Vec<(u64, i64)>,
        /// Adjustment for outage time that no record covers: more, such as 3d, or less, such as -3d
        #[arg(long, value_name = "LENGTH", value_parser = units::length, allow_hyphen_values = true)]
        unrecorded: Option<i64>,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
        /// Only show the effect; change nothing
        #[arg(long)]
        dry_run: bool,
    },
}

impl Propose {
    fn wire(self) -> (Kind, String) {
        match self {
            Self::Extension { item, record, reason } => {
                (Kind::Extension(Mark { item_id: item.into(), record_seq: record }), reason)
            }
            Self::Trigger { item, record, reason } => {
                (Kind::Trigger(Mark { item_id: item.into(), record_seq: record }), reason)
            }
            Self::Binding { case, item, reason } => {
                (Kind::Binding(Binding { case_id: case.to_string(), item_id: item.into() }), reason)
            }
            Self::Archive { case, record, date, term_months, permanent, reason } => {
                let archive = Archive {
                    case_id: case.to_string(),
                    record_seq: record,
                    date_unix_ms: date.0,
                    term_months: term_months.unwrap_or_default(),
                    permanent,
                };
                (Kind::Archive(archive), reason)
            }
            Self::Outages { outages, unrecorded, reason, dry_run: _ } => {
                (Kind::Outages(wire_outages(&outages, unrecorded)), reason)
            }
        }
    }
}

impl Correction {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.client(Usual::Legal)?;
        let correction = match self {
            Self::Propose(Propose::Outages { outages, unrecorded, dry_run: true, .. }) => {
                let request = PlanOutagesRequest { outages: Some(wire_outages(&outages, unrecorded)) };
                return show_plan(globals, &client.ask(request).await?);
            }
            Self::Propose(propose) => {
                let (mistake, reason) = propose.wire();
                let mistake = Some(Mistake { kind: Some(mistake) });
                client.decide(ProposeCorrectionRequest { mistake, reason, ..Default::default() }).await?.correction
            }
            Self::Approve { correction } => {
                let correction_id = correction.to_string();
                client.decide(ApproveCorrectionRequest { correction_id, ..Default::default() }).await?.correction
            }
            Self::Withdraw { correction, reason } => {
                let correction_id = correction.to_string();
                client.ask(WithdrawCorrectionRequest { correction_id, reason, ..Default::default() }).await?.correction
            }
            Self::Show { correction } => {
                client.ask(ShowCorrectionRequest { correction_id: correction.to_string() }).await?.correction
            }
            Self::List => {
                let columns = ["correction", "state", "mistake", "proposed by=proposed", "in force from=in_force"];
                let told = |correction: &WireCorrection| told(globals.output().data_lang(), correction);
                return shown::list_as(globals, &client, ListCorrectionsRequest::default(), usize::MAX, &columns, told)
                    .await;
            }
        };
        let facts = [
            "correction",
            "state",
            "mistake",
            "reason",
            "proposed by=proposed",
            "approved by=approved",
            "withdrawn by=withdrawn",
            "in force from=in_force",
        ];
        globals.output().thing(&told(globals.output().data_lang(), &correction.unwrap_or_default()), &facts)
    }
}

/// A correction, with its mistake in words.
fn told(lang: Lang, correction: &WireCorrection) -> Value {
    let mut told = json::of(correction);
    let kind = correction.mistake.as_ref().and_then(|mistake| mistake.kind.as_ref());
    told["mistake"] = kind.map(|kind| lang.render(&mistake_message(lang, kind))).into();
    told
}

fn mistake_message(lang: Lang, mistake: &Kind) -> Message {
    let item = |item: &Bytes| hex::encode(item);
    match mistake {
        Kind::Extension(mark) => msg!("mistaken-extension", record = mark.record_seq, item = item(&mark.item_id)),
        Kind::Trigger(mark) => msg!("mistaken-trigger", record = mark.record_seq, item = item(&mark.item_id)),
        Kind::Binding(binding) => msg!("mistaken-binding", case = binding.case_id, item = item(&binding.item_id)),
        Kind::Archive(archive) => {
            let (record, case) = (archive.record_seq, &archive.case_id);
            let date = lang.value("date", &shown::time(archive.date_unix_ms));
            if archive.permanent {
                msg!("mistaken-archive-permanent", record, case, date)
            } else {
                msg!("mistaken-archive-term", record, case, date, months = archive.term_months)
            }
        }
        Kind::Outages(wrong) => Joint::Comma.of(wrong.outages.iter().map(|right| {
            let length = lang.value("corrected by", &length_text(right.right_ms));
            match right.record_seq {
                Some(record) => msg!("mistaken-outage", record, length),
                None => msg!("mistaken-outage-unrecorded", length),
            }
        })),
    }
}

fn wire_outages(outages: &[(u64, i64)], unrecorded: Option<i64>) -> Outages {
    let recorded =
        outages.iter().map(|(record, right_ms)| RightOutage { record_seq: Some(*record), right_ms: *right_ms });
    let unrecorded = unrecorded.map(|right_ms| RightOutage { record_seq: None, right_ms });
    Outages { outages: recorded.chain(unrecorded).collect() }
}

fn show_plan(globals: &Globals, planned: &PlanOutagesResponse) -> Result<(), Failure> {
    let left_ms = |explained_ms: i64| planned.apart_ms.saturating_sub(explained_ms);
    let (before_ms, after_ms) = (planned.explained_before_ms, planned.explained_after_ms);
    let state = |explained_ms: i64| json!({ "explained_ms": explained_ms, "unexplained_ms": left_ms(explained_ms) });
    let json = json!({
        "behind_ms": planned.apart_ms,
        "before": state(before_ms),
        "after": state(after_ms),
        "fits": planned.reason.is_empty(),
        "reason": shown::some(&planned.reason),
        "rule": shown::some(&planned.rule),
        "message": shown::some(&planned.message),
        "remedy": shown::some(&planned.remedy),
    });
    let output = globals.output();
    output.show(&json, |page| {
        page.facts(&[("clock behind wall", length_text(planned.apart_ms))]);
        page.line("");
        let row = |what: &str, explained_ms: i64| {
            vec![what.to_owned(), length_text(explained_ms), length_text(left_ms(explained_ms))]
        };
        let rows = [
            row(&output.render(&msg!("label-before-correction")), before_ms),
            row(&output.render(&msg!("label-after-correction")), after_ms),
        ];
        page.table(&["correction", "explained by outages", "unexplained"], &rows);
        page.line("");
        if planned.reason.is_empty() {
            page.line(output.render(&msg!("outage-correction-possible")));
        } else {
            let message = typed::read(&planned.message, planned.message_typed.as_ref());
            let remedy = typed::read(&planned.remedy, planned.remedy_typed.as_ref());
            page.line(shown::refused(output.lang, [&planned.reason, &planned.rule], message, remedy));
        }
    })
}
