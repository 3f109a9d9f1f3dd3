//! Results of inspections 抽查记录 (R-000-27, R-003-6d, R-004-20, R-004-22): a result for each item that was drawn or
//! named, under the heads of the profile's text, and what must be put right by when.
//!
//! Results are entered only for items of the draw or of the targeted inspection. The inspection is complete when each
//! of these items has one, so that no drawn item can be left out. An entry is never changed: a later entry corrects it,
//! says why, and counts instead. A rectification has a date and a responsible person. If the date passes without an
//! answer, that is a finding, and the head of the unit is told.

pub mod consequence;
pub mod draw;

use std::collections::BTreeMap;

use strongroom_profile::{Source, act::Act, parts::InspectionRule};
use strongroom_types::states::RectificationState;
use strongroom_types::{
    Cite, DrawId, ItemId, Joint, Message, PrincipalId, Reason, RecordSeq, Refusal, Role, Rule, UnitId, UnixMillis,
    limits, msg,
    rows::{Key, RowError, Rows, Table},
};

use crate::{
    base::{
        check::{check_required_field, check_text_length, render_form_fields},
        cluster::newest_first_key,
        record::{Fact, Facts},
        scan,
        step::Stop,
    },
    field::notice_list,
    inspection::draw::{DRAWS_BY_ITEM, TARGETS, TARGETS_BY_ITEM, row::DrawState},
    item,
    keeping::transfer::check_rights_over_item_of_unit,
    registers::{access, decision::Decision},
};

pub const INSPECTION_RESULTS: Table<(InspectionId, ItemId, RecordSeq), ItemResultRow> =
    Table::new(87, "inspection_results");

/// Rectifications that inspections ask for, right, by its date and the record that asks for it.
pub const RECTIFICATIONS_DUE: Table<(UnixMillis, RecordSeq), DueRectificationRow> =
    Table::new(88, "rectifications_due");

/// Most that one tick finds overdue; the next tick goes on.
const PER_TICK: usize = 64;

/// An inspection: a draw, or a targeted inspection by its record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, minicbor::Encode, minicbor::Decode)]
pub enum InspectionId {
    /// A draw, by its number.
    #[n(0)]
    Draw(#[n(0)] DrawId),
    /// A targeted inspection, by the record of it.
    #[n(1)]
    Target(#[n(0)] RecordSeq),
}

impl Key for InspectionId {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        let (kind, number) = match self {
            Self::Draw(draw) => (0_u64, draw.0),
            Self::Target(seq) => (1, seq.0),
        };
        kind.write_to(bytes);
        number.write_to(bytes);
    }
}

impl std::fmt::Display for InspectionId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Draw(draw) => draw.fmt(f),
            Self::Target(seq) => seq.fmt(f),
        }
    }
}

/// The result under one head.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CriterionResult {
    /// Whether it is as it should be.
    #[n(0)]
    pub met: bool,
    /// Observations; may be empty.
    #[n(1)]
    pub note: String,
}

/// A rectification 整改: what must be put right, by whom and by when.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Rectification {
    #[n(0)]
    pub measure: String,
    #[n(1)]
    pub responsible: PrincipalId,
    #[n(2)]
    pub due: UnixMillis,
}

/// Enters what was found of one item.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RecordResult {
    #[n(0)]
    pub of: InspectionId,
    #[n(1)]
    pub item: ItemId,
    /// By the codes of the profile's heads, each once.
    #[n(2)]
    pub heads: BTreeMap<String, CriterionResult>,
    /// The problem 问题; given where a head is not met.
    #[n(3)]
    pub problem: String,
    #[n(4)]
    pub rectification: Option<Rectification>,
    /// Period of the report 通报期 that it goes into; may be empty.
    #[n(5)]
    pub report_period: String,
    /// The entry that this one corrects, by its record; given where there is one.
    #[n(6)]
    pub corrects: Option<RecordSeq>,
    /// Why it is corrected.
    #[n(7)]
    pub reason: String,
}

/// Says that what was to be put right is put right.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AnswerRectification {
    #[n(0)]
    pub of: InspectionId,
    #[n(1)]
    pub item: ItemId,
    /// The entry that asked for it.
    #[n(2)]
    pub entry: RecordSeq,
    /// The measure that was taken.
    #[n(3)]
    pub done: String,
}

/// One entry.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ItemResultRow {
    /// The result under each head.
    #[n(0)]
    pub heads: BTreeMap<String, CriterionResult>,
    #[n(1)]
    pub problem: String,
    #[n(2)]
    pub rectification: Option<Rectification>,
    #[n(3)]
    pub report_period: String,
    #[n(4)]
    pub by: PrincipalId,
    #[n(5)]
    pub role: Role,
    #[n(6)]
    pub at: UnixMillis,
    #[n(7)]
    pub seq: RecordSeq,
    /// The entry that it corrects, and why.
    #[n(8)]
    pub corrects: Option<(RecordSeq, String)>,
    /// The answer to it: by whom, when, by which record.
    #[n(9)]
    pub answered: Option<RectificationAnswer>,
    /// When it was found overdue.
    #[n(10)]
    pub overdue_since: Option<UnixMillis>,
    /// The heads' article.
    #[n(11)]
    pub rule: String,
    /// Its sentence.
    #[n(12)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub article: String,
}

/// The answer to a problem.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RectificationAnswer {
    /// The measure that was taken.
    #[n(0)]
    pub done: String,
    #[n(1)]
    pub by: PrincipalId,
    #[n(2)]
    pub at: UnixMillis,
    #[n(3)]
    pub seq: RecordSeq,
}

/// Something that is to be put right by a date.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DueRectificationRow {
    #[n(0)]
    pub of: InspectionId,
    #[n(1)]
    pub item: ItemId,
}

impl ItemResultRow {
    fn rule_to_cite(&self) -> Cite<'_> {
        Cite { rule: &self.rule, article: &self.article }
    }

    /// Where its rectification stands at wall time `now`, as one word; none where nothing is to be put right.
    #[must_use]
    pub fn rectification_state(&self, now: UnixMillis) -> Option<&'static str> {
        let asked = self.rectification.as_ref()?;
        Some(match &self.answered {
            Some(answered) if answered.at > asked.due => RectificationState::AnsweredLate.name(),
            Some(_) => RectificationState::Answered.name(),
            None if now > asked.due => RectificationState::Overdue.name(),
            None => RectificationState::Open.name(),
        })
    }
}

/// The subject of an inspection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subject {
    /// Its items: all of them, in the order in which they were drawn or named.
    pub items: Vec<ItemId>,
    pub inspector: PrincipalId,
    /// Unit of it; none for the whole agency.
    pub unit: Option<UnitId>,
}

/// The sheet 抽查记录 of an inspection.
#[derive(Clone, Debug)]
pub struct InspectionSheet {
    pub subject: Subject,
    /// Each item with its entries, oldest first; the last one counts. An item without one has no result yet.
    pub lines: Vec<(ItemId, Vec<ItemResultRow>)>,
}

impl InspectionSheet {
    /// Items that have no result yet.
    #[must_use]
    pub fn missing_result_count(&self) -> usize {
        self.lines.iter().filter(|(_, entries)| entries.is_empty()).count()
    }

    /// Those of them that can still get one. A drawn item waits for its result only for a time, and may be erased then.
    pub fn inspectable_count(&self, rows: &(impl Rows + ?Sized)) -> Result<usize, RowError> {
        let mut count = 0;
        for (id, entries) in &self.lines {
            if entries.is_empty() && item::ITEMS.read(rows, id)?.is_some() {
                count += 1;
            }
        }
        Ok(count)
    }
}

/// The subject of an inspection. A draw has items once it is drawn.
/// Refuses with `NOT_FOUND`, or `WRONG_STATE` where it is not drawn.
pub fn read_subject(rows: &(impl Rows + ?Sized), of: InspectionId) -> Result<Subject, Stop> {
    match of {
        InspectionId::Draw(id) => {
            let row = draw::read(rows, id)?;
            let DrawState::Completed(..) = row.state else {
                let message = msg!("inspection-sample-not-drawn", draw = id, state = Message::term(row.state.name()));
                refuse!(WrongState, Rule::C7, message, msg!("hint-wait-for-sample"));
            };
            Ok(Subject { items: draw::drawn_items(rows, &row)?, inspector: row.inspector, unit: row.query.unit })
        }
        InspectionId::Target(seq) => {
            let row = TARGETS.read(rows, &newest_first_key(seq.0))?;
            let row = row.ok_or_else(|| Refusal::not_found(msg!("the-targeted-inspection", record = seq)))?;
            Ok(Subject { items: row.items, inspector: row.inspector, unit: row.unit })
        }
    }
}

/// The sheet of an inspection.
pub fn build_sheet(rows: &(impl Rows + ?Sized), of: InspectionId) -> Result<InspectionSheet, Stop> {
    let subject = read_subject(rows, of)?;
    let lines = subject.items.iter().map(|item| Ok((*item, read_item_results(rows, of, *item)?)));
    let lines = lines.collect::<Result<Vec<_>, RowError>>()?;
    Ok(InspectionSheet { subject, lines })
}

/// The entries of one item, oldest first.
pub fn read_item_results(
    rows: &(impl Rows + ?Sized),
    of: InspectionId,
    item: ItemId,
) -> Result<Vec<ItemResultRow>, RowError> {
    let found = INSPECTION_RESULTS.scan(rows, &(of, item), None, limits::INSPECTION_ENTRIES_MAX)?;
    Ok(found.into_iter().map(|(_, row)| row).collect())
}

/// The earliest date of the rectifications about an item that nobody has answered. They do not keep the item, so whoever
/// decides on its end must be told.
pub fn earliest_rectification_due(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Option<UnixMillis>, RowError> {
    let draws = scan::values_under_prefix(&DRAWS_BY_ITEM, rows, &item)?.into_iter().map(InspectionId::Draw);
    let targets = TARGETS_BY_ITEM.values_under_prefix(rows, &item)?.into_iter().map(InspectionId::Target);
    let mut dates = Vec::new();
    for of in draws.chain(targets) {
        let open = read_item_results(rows, of, item)?.into_iter().filter(|entry| entry.answered.is_none());
        dates.extend(open.filter_map(|entry| entry.rectification).map(|asked| asked.due));
    }
    Ok(dates.into_iter().min())
}

pub(crate) fn record_item_result(decision: &mut Decision<'_>, command: &RecordResult) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::InspectionResult)?;
    let subject = read_subject(&*decision.rows, command.of)?;
    draw::check_unit_or_agency_rights(&who, subject.unit.as_ref())?;
    if !subject.items.contains(&command.item) {
        let inspection = command.of.to_string();
        refuse!(
            NotFound,
            Rule::C7,
            msg!("inspection-item-not-included", item = command.item, inspection = inspection.as_str()),
            msg!("hint-see-inspection-sheet", inspection = inspection.as_str())
        );
    }
    let inspection = inspection_rule(&*decision.rows, command.item)?;
    let (role, rule) =
        draw::require_inspector_or_unit_head_role(&who, &inspection, msg!("to-enter-inspection-results"))?;
    check_criteria_results(&inspection, rule, command)?;
    check_rectification(decision, command, rule)?;
    let corrects = check_correction(decision, command)?;
    let mut told = inspection_facts(command.of);
    told.insert(Fact::Form, render_criteria_results(command).into());
    told.insert(Fact::Role, role.name().into());
    if !command.problem.trim().is_empty() {
        told.insert(Fact::Problem, command.problem.as_str().into());
    }
    if let Some(asked) = &command.rectification {
        told.insert(Fact::Basis, asked.measure.as_str().into());
        told.insert(Fact::Receiver, asked.responsible.as_str().into());
        told.insert(Fact::ConfirmBy, asked.due.into());
    }
    if let Some((seq, why)) = &corrects {
        told.insert(Fact::Corrects, seq.0.into());
        told.insert(Fact::ReasonGiven, why.as_str().into());
    }
    let seq = decision.append_record(Act::InspectionResult, rule, vec![command.item], told);
    let row = ItemResultRow {
        heads: command.heads.clone(),
        problem: command.problem.clone(),
        rectification: command.rectification.clone(),
        report_period: command.report_period.clone(),
        by: who.id,
        role,
        at: decision.wall,
        seq,
        corrects,
        answered: None,
        overdue_since: None,
        rule: rule.rule.clone(),
        article: rule.article.clone(),
    };
    INSPECTION_RESULTS.write(decision.rows, &(command.of, command.item, seq), &row);
    if let Some(asked) = &command.rectification {
        let due = DueRectificationRow { of: command.of, item: command.item };
        RECTIFICATIONS_DUE.write(decision.rows, &(asked.due, seq), &due);
    }
    Ok(seq)
}

/// The responsible person, or the head of a unit that the item belongs to, reports that the problem is put right.
pub(crate) fn report_rectified(decision: &mut Decision<'_>, command: &AnswerRectification) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::InspectionRectify)?;
    let key = (command.of, command.item, command.entry);
    let inspection = command.of.to_string();
    let unknown =
        || Refusal::not_found(msg!("the-inspection-entry", entry = command.entry, item = command.item, inspection));
    let mut row = INSPECTION_RESULTS.read(decision.rows, &key)?.ok_or_else(unknown)?;
    let rule = row.rule_to_cite();
    check_required_field(msg!("the-rectification-action"), &command.done, rule)?;
    let Some(asked) = &row.rectification else {
        let message = msg!("rectification-not-requested", entry = command.entry);
        refuse!(WrongState, rule, message, msg!("hint-no-action-needed"));
    };
    if let Some(answered) = &row.answered {
        let message =
            msg!("rectification-already-answered", person = answered.by, time = answered.at, record = answered.seq);
        refuse!(WrongState, rule, message, msg!("hint-inspector-enters-new-finding"));
    }
    if asked.responsible != who.id {
        if !who.roles.contains(&Role::UnitHead) {
            let message = msg!("rectification-wrong-person", person = who.id, responsible = asked.responsible);
            let remedy = msg!("hint-ask-responsible-to-rectify", responsible = asked.responsible);
            refuse!(NotYourStep, rule, message, remedy);
        }
        if let Some(unit) = item::unit_of(&*decision.rows, command.item)? {
            check_rights_over_item_of_unit(&*decision.rows, &who, command.item, &unit)?;
        }
    }
    let late = decision.wall > asked.due;
    RECTIFICATIONS_DUE.remove(decision.rows, &(asked.due, command.entry));
    let mut told = inspection_facts(command.of);
    told.insert(Fact::Order, command.entry.0.into());
    told.insert(Fact::ReasonGiven, command.done.as_str().into());
    if late {
        told.insert(Fact::Finding, "RECTIFIED_LATE".into());
    }
    let seq = decision.append_record(Act::InspectionRectify, rule, vec![command.item], told);
    row.answered = Some(RectificationAnswer { done: command.done.clone(), by: who.id, at: decision.wall, seq });
    INSPECTION_RESULTS.write(decision.rows, &key, &row);
    Ok(seq)
}

/// Records a finding for each rectification whose date has passed without an answer. Every tick of the clock does this.
pub(crate) fn record_overdue_rectifications(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let now = decision.wall;
    for (key, due) in RECTIFICATIONS_DUE.scan(decision.rows, &(), None, PER_TICK)? {
        let (at, entry) = parse_due_key(&key)?;
        if at >= now {
            break;
        }
        RECTIFICATIONS_DUE.remove(decision.rows, &(at, entry));
        let of = (due.of, due.item, entry);
        let Some(mut row) = INSPECTION_RESULTS.read(decision.rows, &of)? else { continue };
        row.overdue_since = Some(at);
        if let Some(unit) = item::unit_of(&*decision.rows, due.item)? {
            notice_list::add_notice(decision, &unit, "RECTIFICATION_OVERDUE", None, None)?;
        }
        let mut told = inspection_facts(due.of);
        told.insert(Fact::Order, entry.0.into());
        told.insert(Fact::Finding, "RECTIFICATION_OVERDUE".into());
        if let Some(asked) = &row.rectification {
            told.insert(Fact::Receiver, asked.responsible.as_str().into());
        }
        decision.append_record(Act::InspectionOverdue, &row.rule, vec![due.item], told);
        INSPECTION_RESULTS.write(decision.rows, &of, &row);
    }
    Ok(())
}

/// The section on inspection of the profile that an item is under, also of one that is gone.
fn inspection_rule(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<InspectionRule, Stop> {
    draw::require_inspection_rule(rows, &item::read_sealed(rows, item)?.retention.profile)
}

/// Each head of the text once, points that the inspector looked at besides, and nothing else.
fn check_criteria_results(inspection: &InspectionRule, rule: &Source, command: &RecordResult) -> Result<(), Refusal> {
    let told = || {
        let heads = inspection.heads.iter().map(|head| format!("{} {}", head.code, head.words));
        let points = inspection.points.iter().map(|point| format!("{} {}", point.code, point.words));
        Joint::Semicolon.join_terms(heads.chain(points))
    };
    let refuse = |reason, message: Message| {
        Err(Refusal::new(reason, rule, message, msg!("hint-inspection-criteria", criteria = told())))
    };
    let is_known = |code: &String| {
        inspection.heads.iter().any(|head| head.code == *code)
            || inspection.points.iter().any(|point| point.code == *code)
    };
    if let Some(unknown) = command.heads.keys().find(|code| !is_known(code)) {
        return refuse(
            Reason::InvalidArgument,
            msg!("inspection-criterion-unknown", criterion = Message::quoted(unknown)),
        );
    }
    if let Some(missing) = inspection.heads.iter().find(|head| !command.heads.contains_key(&head.code)) {
        return refuse(
            Reason::FieldMissing,
            msg!("inspection-criterion-unanswered", code = missing.code, description = missing.words),
        );
    }
    for head in command.heads.values() {
        check_text_length(msg!("the-inspection-note"), &head.note)?;
    }
    check_text_length(msg!("the-inspection-problem"), &command.problem)?;
    check_text_length(msg!("the-inspection-report-period"), &command.report_period)?;
    let unmet = command.heads.values().any(|head| !head.met);
    if unmet && command.problem.trim().is_empty() {
        refuse!(FieldMissing, rule, msg!("inspection-problem-missing"), msg!("hint-describe-inspection-problem"));
    }
    if !unmet && command.rectification.is_some() {
        return Err(Refusal::invalid(msg!("rectification-not-needed")));
    }
    Ok(())
}

fn check_rectification(decision: &Decision<'_>, command: &RecordResult, rule: &Source) -> Result<(), Stop> {
    let Some(asked) = &command.rectification else { return Ok(()) };
    check_required_field(msg!("the-rectification-measure"), &asked.measure, rule)?;
    if asked.due <= decision.wall {
        return Err(Refusal::invalid(msg!("rectification-deadline-in-past", deadline = asked.due)).into());
    }
    let known = access::read_principal(&*decision.rows, &asked.responsible)?.filter(|known| known.revoked_at.is_none());
    known
        .map(drop)
        .ok_or_else(|| Refusal::not_found(msg!("the-unrevoked-principal", principal = asked.responsible)).into())
}

/// A second entry names the newest one and says why: both stay.
fn check_correction(decision: &Decision<'_>, command: &RecordResult) -> Result<Option<(RecordSeq, String)>, Stop> {
    let before = read_item_results(&*decision.rows, command.of, command.item)?;
    if before.len() >= limits::INSPECTION_ENTRIES_MAX {
        let max = limits::INSPECTION_ENTRIES_MAX;
        return Err(Refusal::invalid(msg!("inspection-too-many-entries", max)).into());
    }
    match (before.last(), command.corrects) {
        (None, None) => Ok(None),
        (Some(newest), Some(corrects)) if newest.seq == corrects => {
            check_required_field(msg!("the-reason"), &command.reason, Rule::C7)?;
            Ok(Some((corrects, command.reason.clone())))
        }
        (Some(newest), _) => refuse!(
            AlreadyExists,
            Rule::C7,
            msg!("inspection-result-already-entered", item = command.item, record = newest.seq),
            msg!("hint-correct-inspection-result", record = newest.seq)
        ),
        (None, Some(_)) => {
            Err(Refusal::not_found(msg!("the-inspection-result-to-correct", item = command.item)).into())
        }
    }
}

pub(crate) fn inspection_facts(of: InspectionId) -> Facts {
    BTreeMap::from([match of {
        InspectionId::Draw(draw) => (Fact::Draw, draw.into()),
        InspectionId::Target(seq) => (Fact::Entry, seq.0.into()),
    }])
}

fn render_criteria_results(command: &RecordResult) -> String {
    let told = |(code, head): (&String, &CriterionResult)| {
        let met = if head.met { "met" } else { "not met" };
        let note = if head.note.is_empty() { met.to_owned() } else { format!("{met}: {}", head.note) };
        (code.clone(), note)
    };
    let mut fields: BTreeMap<_, _> = command.heads.iter().map(told).collect();
    if !command.report_period.is_empty() {
        fields.insert("report_period".to_owned(), command.report_period.clone());
    }
    render_form_fields(&fields).unwrap_or_default()
}

/// The date and the entry of a key of [`RECTIFICATIONS_DUE`].
fn parse_due_key(key: &[u8]) -> Result<(UnixMillis, RecordSeq), RowError> {
    let number = |at: usize| key.get(at..at + 8).and_then(|bytes| <[u8; 8]>::try_from(bytes).ok());
    let (Some(due), Some(seq)) = (number(0), number(8)) else {
        return Err(RowError::Corrupt { table: RECTIFICATIONS_DUE.name, detail: "a key is too short".to_owned() });
    };
    Ok((UnixMillis(i64::from_be_bytes(due) ^ i64::MIN), RecordSeq(u64::from_be_bytes(seq))))
}
