//! Issued reports 通报 (R-003-6d). Figures change as people catch up, so the ones that an office has sent out are kept, and
//! their digest is in a record. An edition is never changed: a further one corrects it, and says why.
//!
//! The node that takes the call counts, because `apply` cannot read a whole month. No caller can name a figure.

use strongroom_profile::{
    act::Act,
    figures::{Figure, Month},
};
use strongroom_types::{
    PrincipalId, RecordSeq, Refusal, Rule, Sha256Digest, UnitId, UnixMillis, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        check::{check_reason, sha256},
        record::Fact,
        step::Stop,
        subtable::{Number, Subtable},
    },
    registers::{
        access::{require_agency_wide, require_within_unit},
        decision::Decision,
        unit,
    },
};

/// By the start of their month and their record.
const EDITIONS: Subtable<(UnixMillis, RecordSeq), ReportEdition> =
    Subtable::new(Number::ReportEditions, "report_editions");
const LINES: Subtable<RecordSeq, Vec<FigureLine>> = Subtable::new(Number::ReportLines, "report_lines");

/// Of one report.
const EDITIONS_MAX: u32 = 20;
/// Of the sealed text. It fits one log entry, and one answer together with the edition before.
const TEXT_BYTES_MAX: usize = 768 << 10;
const RULE: Rule = Rule::C7;

/// Issues the report on a month, or a correction of it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct IssueReport {
    /// Any instant of the month.
    #[n(0)]
    pub month: UnixMillis,
    /// None for the whole agency.
    #[n(1)]
    pub unit: Option<UnitId>,
    /// In the order of unit, person and figure.
    #[n(2)]
    pub lines: Vec<FigureLine>,
    /// The newest edition, if there is one.
    #[n(3)]
    pub corrects: Option<RecordSeq>,
    #[n(4)]
    pub reason: String,
}

/// One figure of one person. Unit and person are empty for what counts for none.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FigureLine {
    #[n(0)]
    pub unit: String,
    #[n(1)]
    pub person: String,
    #[n(2)]
    pub figure: Figure,
    #[n(3)]
    pub count: u64,
    #[n(4)]
    pub month_before: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReportEdition {
    #[n(0)]
    pub seq: RecordSeq,
    /// Counts from 1, for each unit and for the agency.
    #[n(1)]
    pub number: u32,
    #[n(2)]
    pub unit: Option<UnitId>,
    #[n(3)]
    pub by: PrincipalId,
    #[n(4)]
    pub at: UnixMillis,
    #[n(5)]
    pub corrects: Option<RecordSeq>,
    #[n(6)]
    pub reason: String,
    /// Of its [`render_report_tsv`].
    #[n(7)]
    pub digest: Sha256Digest,
}

/// The editions of all reports on a month, oldest first.
pub fn read_editions(rows: &dyn Rows, month: Month) -> Result<Vec<ReportEdition>, RowError> {
    EDITIONS.values_under_prefix(rows, &month.start())
}

pub fn read_figure_lines(rows: &dyn Rows, edition: RecordSeq) -> Result<Vec<FigureLine>, RowError> {
    let missing = || RowError::Corrupt { table: LINES.table.name, detail: format!("edition {edition} is missing") };
    LINES.read(rows, edition)?.ok_or_else(missing)
}

#[must_use]
pub fn is_month_over(month: Month, now: UnixMillis) -> bool {
    month.end() <= now
}

/// What is sealed: a table with tabs between its cells. Refuses one that is too long.
pub fn render_report_tsv(month: Month, lines: &[FigureLine]) -> Result<String, Refusal> {
    let escaped =
        |text: &str| text.replace('\\', "\\\\").replace('\t', "\\t").replace('\n', "\\n").replace('\r', "\\r");
    let month = month.name();
    let row = |FigureLine { unit, person, figure, count, month_before }: &FigureLine| {
        format!("{month}\t{}\t{}\t{}\t{count}\t{month_before}\n", escaped(unit), escaped(person), figure.name())
    };
    let mut text = "month\tunit\tperson\tfigure\tcount\tmonth_before\n".to_owned();
    text.extend(lines.iter().map(row));
    if text.len() > TEXT_BYTES_MAX {
        refuse!(
            InvalidArgument,
            RULE,
            msg!("report-too-long", max = TEXT_BYTES_MAX),
            msg!("hint-issue-report-by-unit")
        );
    }
    Ok(text)
}

pub(crate) fn issue_report(decision: &mut Decision<'_>, command: &IssueReport) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ReportIssue)?;
    match &command.unit {
        Some(id) => require_within_unit(&who, &unit::read_live_or_ended(&*decision.rows, id)?.id)?,
        None => require_agency_wide(&who)?,
    }
    let month = Month::containing(command.month)?;
    if !is_month_over(month, decision.wall) {
        refuse!(WrongState, RULE, msg!("report-month-not-over", month = month.name()), msg!("hint-issue-report-later"));
    }
    let number = check_and_number_edition(&*decision.rows, month, command)?;
    let digest = sha256(render_report_tsv(month, &command.lines)?.as_bytes());
    let mut facts = facts!(From = month.start(), To = month.end(), Digest = digest.as_slice());
    facts.extend(Fact::Unit.pair_with_value_if_some(command.unit.as_ref().map(UnitId::as_str)));
    facts.extend(Fact::Corrects.pair_with_value_if_some(command.corrects.map(|seq| seq.0)));
    facts.extend(Fact::ReasonGiven.pair_with_value_if_some(command.corrects.map(|_| command.reason.as_str())));
    let seq = decision.append_record(Act::ReportIssue, RULE, Vec::new(), facts);
    let edition = ReportEdition {
        seq,
        number,
        unit: command.unit.clone(),
        by: who.id,
        at: decision.wall,
        corrects: command.corrects,
        reason: command.reason.clone(),
        digest: Sha256Digest::new(digest),
    };
    EDITIONS.write(decision.rows, (month.start(), seq), &edition);
    LINES.write(decision.rows, seq, &command.lines);
    Ok(seq)
}

/// A further edition names the newest one, says why, and differs from it in the month's own figures.
fn check_and_number_edition(rows: &dyn Rows, month: Month, command: &IssueReport) -> Result<u32, Stop> {
    let Some(newest) = read_editions(rows, month)?.into_iter().rfind(|edition| edition.unit == command.unit) else {
        if command.corrects.is_some() || !command.reason.is_empty() {
            refuse!(NotFound, RULE, msg!("report-not-issued", month = month.name()), msg!("hint-issue-report-first"));
        }
        return Ok(1);
    };
    if command.corrects != Some(newest.seq) {
        let message = msg!("report-already-issued", month = month.name(), person = newest.by, time = newest.at);
        refuse!(AlreadyExists, RULE, message, msg!("hint-correct-report", record = newest.seq));
    }
    check_reason(&command.reason)?;
    let own = |line: &FigureLine| (line.count > 0).then(|| FigureLine { month_before: 0, ..line.clone() });
    if read_figure_lines(rows, newest.seq)?.iter().filter_map(own).eq(command.lines.iter().filter_map(own)) {
        refuse!(WrongState, RULE, msg!("report-unchanged", month = month.name()), msg!("hint-correct-entries-first"));
    }
    if newest.number >= EDITIONS_MAX {
        let message = msg!("report-too-many-editions", max = EDITIONS_MAX);
        refuse!(WrongState, RULE, message, msg!("hint-print-present-figures"));
    }
    Ok(newest.number + 1)
}
