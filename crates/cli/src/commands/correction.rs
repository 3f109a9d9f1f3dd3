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

#[derive(Debug, Subcommand)]
pub(crate) enum Correction {
    #[command(subcommand)]
    Propose(Propose),
    Approve {
        correction: CorrectionId,
    },
    Withdraw {
        correction: CorrectionId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Show {
        correction: CorrectionId,
    },
    List,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Propose {
    Extension {
        item: ItemId,
        #[arg(long, value_name = "SEQ")]
        record: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Trigger {
        item: ItemId,
        #[arg(long, value_name = "SEQ")]
        record: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Binding {
        case: CaseId,
        item: ItemId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Archive {
        case: CaseId,
        #[arg(long, value_name = "SEQ")]
        record: u64,
        #[arg(long, value_name = "TIME")]
        date: UnixMillis,
        #[arg(long, value_name = "MONTHS", conflicts_with = "permanent", required_unless_present = "permanent")]
        term_months: Option<u32>,
        #[arg(long)]
        permanent: bool,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Outages {
        #[arg(value_name = "RECORD=LENGTH", value_parser = parse::outage, required_unless_present = "unrecorded")]
        outages: Vec<(u64, i64)>,
        #[arg(long, value_name = "LENGTH", value_parser = units::length, allow_hyphen_values = true)]
        unrecorded: Option<i64>,
        #[arg(long, value_name = "TEXT")]
        reason: String,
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
