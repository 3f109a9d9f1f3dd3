//! `strongroom correction`: how a mistake about the keeping of an item, or an outage that a wrong clock recorded, is made
//! good without editing anything.

use bytes::Bytes;
use clap::Subcommand;
use serde_json::Value;
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell, Fields};
use strongroom_i18n::units;
use strongroom_i18n::{Lang, columns, fields, keys};
use strongroom_proto::correction::mistake::Kind;
use strongroom_proto::correction::{
    ApproveCorrectionRequest, Archive, Binding, Correction as WireCorrection, ListCorrectionsRequest, Mark, Mistake,
    Outages, PlanOutagesRequest, PlanOutagesResponse, ProposeCorrectionRequest, RightOutage, ShowCorrectionRequest,
    Step, WithdrawCorrectionRequest,
};
use strongroom_proto::request;
use strongroom_proto::typed;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::{parse, shown};
use strongroom_types::{CaseId, CorrectionId, ItemId, Joint, Message, UnixMillis, msg};

use crate::{cells, effect};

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
        #[arg(long, value_name = "SEQ", value_parser = parse::parse_record_number)]
        record: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Trigger {
        item: ItemId,
        #[arg(long, value_name = "SEQ", value_parser = parse::parse_record_number)]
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
        #[arg(long, value_name = "SEQ", value_parser = parse::parse_record_number)]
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
        #[arg(value_name = "RECORD=LENGTH", value_parser = parse::parse_outage_correction, required_unless_present = "unrecorded")]
        outages: Vec<(u64, i64)>,
        #[arg(long, value_name = "LENGTH", value_parser = units::parse_duration_ms, allow_hyphen_values = true)]
        unrecorded: Option<i64>,
        #[arg(long, value_name = "TEXT")]
        reason: String,
        #[arg(long)]
        dry_run: bool,
    },
}

impl Propose {
    fn into_wire(self) -> (Kind, String) {
        let mark = |item: ItemId, record_seq| Mark { item_id: item.into(), record_seq };
        match self {
            Self::Extension { item, record, reason } => (Kind::Extension(mark(item, record)), reason),
            Self::Trigger { item, record, reason } => (Kind::Trigger(mark(item, record)), reason),
            Self::Binding { case, item, reason } => {
                (Kind::Binding(request!(Binding { case_id: case, item_id: item })), reason)
            }
            Self::Archive { case: case_id, record: record_seq, date, term_months, permanent, reason } => {
                let term_months = term_months.unwrap_or_default();
                (
                    Kind::Archive(request!(Archive {
                        case_id,
                        record_seq,
                        date_unix_ms: date,
                        term_months,
                        permanent
                    })),
                    reason,
                )
            }
            Self::Outages { outages, unrecorded, reason, dry_run: _ } => {
                (Kind::Outages(outages_to_wire(&outages, unrecorded)), reason)
            }
        }
    }
}

impl Correction {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.connect_client(UsualRole::Legal)?;
        let lang = globals.output().lang;
        let correction = match self {
            Self::Propose(Propose::Outages { outages, unrecorded, dry_run: true, .. }) => {
                let request = PlanOutagesRequest { outages: Some(outages_to_wire(&outages, unrecorded)) };
                return show_outage_plan(globals, &client.ask(request).await?);
            }
            Self::Propose(propose) => {
                let (mistake, reason) = propose.into_wire();
                let mistake = Mistake { kind: Some(mistake) };
                let request = request!(ProposeCorrectionRequest { mistake, reason });
                effect::preview_and_call_signed(globals, &client, request).await?.correction
            }
            Self::Approve { correction } => {
                // A failure is left to the approval, so that the attempt is recorded.
                if let Ok(shown) = client.ask(ShowCorrectionRequest { correction_id: correction.to_string() }).await {
                    let fields = correction_fields(lang, &shown.correction.unwrap_or_default());
                    globals.output().print_page_to_stderr(|page| page.write_fields(fields));
                }
                let request = request!(ApproveCorrectionRequest { correction_id: correction });
                effect::preview_and_call_signed(globals, &client, request).await?.correction
            }
            Self::Withdraw { correction, reason } => {
                client.ask(request!(WithdrawCorrectionRequest { correction_id: correction, reason })).await?.correction
            }
            Self::Show { correction } => {
                client.ask(ShowCorrectionRequest { correction_id: correction.to_string() }).await?.correction
            }
            Self::List => {
                let all =
                    shown::fetch_rows_warning_if_cut(globals, &client, ListCorrectionsRequest::default(), usize::MAX)
                        .await?;
                let columns = columns![it: WireCorrection;
                    correction: it.correction_id, state: cell::code("state", it.state_word()), mistake: describe_mistake(lang, it),
                    proposed_by: it.proposed.as_ref().map(step_cell), in_force_from: in_force_time_cell(it),
                ];
                return shown::print_rows_with_custom_json(globals, &all, &columns, correction_json);
            }
        };
        let it = correction.unwrap_or_default();
        globals
            .output()
            .print_json_or_text(&correction_json(&it), |page| page.write_fields(correction_fields(lang, &it)))
    }
}

fn correction_fields(lang: Lang, it: &WireCorrection) -> Fields {
    fields![it;
        correction: it.correction_id, state: cell::code("state", it.state_word()), mistake: describe_mistake(lang, it),
        reason, proposed_by: it.proposed.as_ref().map(step_cell), approved_by: it.approved.as_ref().map(step_cell),
        withdrawn_by: it.withdrawn.as_ref().map(step_cell), in_force_from: in_force_time_cell(it),
    ]
}

/// A withdrawn correction keeps the time that its approval had set, but never comes into force.
fn in_force_time_cell(it: &WireCorrection) -> Cell {
    if it.withdrawn.is_some() { Cell::Empty } else { cell::time(it.in_force_unix_ms) }
}

fn step_cell(step: &Step) -> Cell {
    cell::signed_step(&step.principal_id, &step.role, step.taken_at_unix_ms, step.record_seq)
}

/// JSON has the mistake in words too.
fn correction_json(correction: &WireCorrection) -> Value {
    cells::json_with_extra_key(
        correction,
        "mistake",
        describe_mistake(Lang::En, correction).map(|mistake| mistake.render_english()),
    )
}

fn describe_mistake(lang: Lang, correction: &WireCorrection) -> Option<Message> {
    Some(mistake_message(lang, correction.mistake.as_ref()?.kind.as_ref()?))
}

/// A length of time, in whole seconds.
fn whole_seconds_cell(ms: i64) -> Cell {
    Cell::Span(ms - ms % 1000)
}

fn mistake_message(lang: Lang, mistake: &Kind) -> Message {
    let item = |item: &Bytes| hex::encode(item);
    match mistake {
        Kind::Extension(mark) => msg!("mistaken-extension", record = mark.record_seq, item = item(&mark.item_id)),
        Kind::Trigger(mark) => msg!("mistaken-trigger", record = mark.record_seq, item = item(&mark.item_id)),
        Kind::Binding(binding) => msg!("mistaken-binding", case = binding.case_id, item = item(&binding.item_id)),
        Kind::Archive(archive) => {
            let record = archive.record_seq;
            let case = &archive.case_id;
            let date = Cell::Time(UnixMillis(archive.date_unix_ms)).render(lang);
            if archive.permanent {
                msg!("mistaken-archive-permanent", record, case, date)
            } else {
                msg!("mistaken-archive-term", record, case, date, months = archive.term_months)
            }
        }
        Kind::Outages(wrong) => Joint::Comma.join(wrong.outages.iter().map(|right| {
            let length = whole_seconds_cell(right.right_ms).render(lang);
            match right.record_seq {
                Some(record) => msg!("mistaken-outage", record, length),
                None => msg!("mistaken-outage-unrecorded", length),
            }
        })),
    }
}

fn outages_to_wire(outages: &[(u64, i64)], unrecorded: Option<i64>) -> Outages {
    let recorded =
        outages.iter().map(|(record, right_ms)| RightOutage { record_seq: Some(*record), right_ms: *right_ms });
    let unrecorded = unrecorded.map(|right_ms| RightOutage { record_seq: None, right_ms });
    Outages { outages: recorded.chain(unrecorded).collect() }
}

fn show_outage_plan(globals: &Globals, planned: &PlanOutagesResponse) -> Result<(), Failure> {
    let left_ms = |explained_ms: i64| planned.apart_ms.saturating_sub(explained_ms);
    let before_ms = planned.explained_before_ms;
    let after_ms = planned.explained_after_ms;
    let state = |explained_ms: i64| keys![explained_ms, unexplained_ms: left_ms(explained_ms)];
    let json = keys![
        behind_ms: planned.apart_ms, before: state(before_ms), after: state(after_ms), fits: planned.reason.is_empty(),
        reason: shown::none_if_empty(&planned.reason), rule: shown::none_if_empty(&planned.rule), message: shown::none_if_empty(&planned.message),
        remedy: shown::none_if_empty(&planned.remedy),
    ]
    .to_json();
    let output = globals.output();
    output.print_json_or_text(&json, |page| {
        page.write_fields(fields![clock_behind_wall: whole_seconds_cell(planned.apart_ms)]);
        let rows = [(msg!("label-before-correction"), before_ms), (msg!("label-after-correction"), after_ms)];
        let columns = columns![it: (Message, i64);
            correction: it.0, explained_by_outages: whole_seconds_cell(it.1), unexplained: whole_seconds_cell(left_ms(it.1)),
        ];
        page.write_table_if_any(&rows, &columns);
        page.write_line("");
        if planned.reason.is_empty() {
            page.write_message(msg!("outage-correction-possible"));
        } else {
            let message = typed::message_from_wire(&planned.message, planned.message_typed.as_ref());
            let remedy = typed::message_from_wire(&planned.remedy, planned.remedy_typed.as_ref());
            page.write_line(shown::render_refusal_line(output.lang, [&planned.reason, &planned.rule], message, remedy));
        }
    })
}
