//! Cases 案件: items as evidence of one matter. The dossier decides their retention (G6).
//!
//! ```text
//!  open ──close(outcome)──▶ closed ──archive(date, term)──▶ archived
//!    └───────────────archive(date, term)───────────────────▶   │
//!    ◀───────────────────────reopen────────────────────────────┘
//! ```
//! A case that is open or closed holds its items without end; an archived one until its term ends. Archived again, the
//! longest of its terms counts. A case that was opened by mistake and holds nothing ends when it is closed: it has no file.

pub(crate) mod named;
pub mod number;

use strongroom_profile::act::Act;
use strongroom_types::{
    CaseId, CorrectionId, ItemId, Message, PrincipalId, Reason, RecordSeq, Refusal, Rule, ToMessage, UnitId,
    UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::check_required_field,
        clock, names,
        record::{Fact, Facts, Value},
        scan,
        step::Stop,
    },
    item::{read_sealed, refuse_quarantined},
    keeping::{
        case::number::FormerNumber,
        correction::{self, CorrectionEffect},
        transfer::check_rights_over_item,
    },
    registers::{
        access::{self, PrincipalRow, require_within_unit},
        decision::Decision,
        unit,
    },
};

pub const CASES: Table<CaseId, CaseRow> = Table::new(21, "cases");

/// Items that are or were evidence of a case.
pub const CASE_ITEMS: Table<(CaseId, ItemId), BindingRow> = Table::new(22, "case_items");

/// Cases that an item is or was evidence of.
pub const CASES_BY_ITEM: Table<(ItemId, CaseId), CaseId> = Table::new(23, "cases_by_item");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CaseRow {
    /// Its number 案号.
    #[n(0)]
    pub id: CaseId,
    /// Unit that handles it.
    #[n(1)]
    pub unit: UnitId,
    /// 案由.
    #[n(2)]
    pub title: String,
    #[n(3)]
    pub opened_by: PrincipalId,
    /// Record of its opening.
    #[n(4)]
    pub seq: RecordSeq,
    /// Items that were ever bound to it.
    #[n(5)]
    pub items: u64,
    #[n(6)]
    pub state: CaseState,
    /// Every time that its file was archived, oldest first.
    #[n(7)]
    pub archives: Vec<CaseArchivingRow>,
    /// Numbers that it had by mistake, oldest first.
    #[n(8)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub formers: Vec<FormerNumber>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum CaseState {
    /// Under way; since this record.
    #[n(0)]
    Open(#[n(0)] RecordSeq),
    /// Ended so; its file is not yet archived.
    #[n(1)]
    Closed(#[n(0)] Outcome, #[n(1)] RecordSeq),
    /// Its file is archived: the newest of [`CaseRow::archives`].
    #[n(2)]
    Archived,
}

impl CaseState {
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Open(_) => "open",
            Self::Closed(..) => "closed",
            Self::Archived => "archived",
        }
    }
}

/// How a case ended (requirements B10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, minicbor::Encode, minicbor::Decode)]
#[cbor(index_only)]
pub enum Outcome {
    /// 不予立案.
    #[n(0)]
    NotFiled,
    /// 撤案.
    #[n(1)]
    Withdrawn,
    /// 不予处罚.
    #[n(2)]
    NotPunished,
    /// 移送.
    #[n(3)]
    Transferred,
    /// 结案.
    #[n(4)]
    Concluded,
    /// 误立: it was opened by mistake and holds nothing.
    #[n(5)]
    Mistaken,
}

impl Outcome {
    pub const ALL: [Self; 6] =
        [Self::NotFiled, Self::Withdrawn, Self::NotPunished, Self::Transferred, Self::Concluded, Self::Mistaken];

    /// The name on the wire and on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::NotFiled => "not-filed",
            Self::Withdrawn => "withdrawn",
            Self::NotPunished => "not-punished",
            Self::Transferred => "transferred",
            Self::Concluded => "concluded",
            Self::Mistaken => "mistaken",
        }
    }

    /// The Chinese term.
    #[must_use]
    pub const fn name_zh(self) -> &'static str {
        match self {
            Self::NotFiled => "不予立案",
            Self::Withdrawn => "撤案",
            Self::NotPunished => "不予处罚",
            Self::Transferred => "移送",
            Self::Concluded => "结案",
            Self::Mistaken => "误立",
        }
    }

    /// The outcome of this name, in either language.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|outcome| outcome.name() == name || outcome.name_zh() == name)
    }
}

/// One archiving of a case's file.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CaseArchivingRow {
    /// Date and term.
    #[n(0)]
    pub archive: CaseArchiving,
    /// When it was entered, by the later of the compliance clock and the voters' wall clocks: no term starts before.
    #[n(1)]
    pub entered: UnixMillis,
    #[n(2)]
    pub by: PrincipalId,
    #[n(3)]
    pub seq: RecordSeq,
    /// The correction that replaces date and term, in force or not yet.
    #[n(4)]
    pub corrected: Option<CorrectionId>,
}

impl CaseArchivingRow {
    /// End of `archive`, entered when this was; none where it has none.
    #[must_use]
    pub fn term_end_if_archived_as(&self, archive: CaseArchiving) -> Option<UnixMillis> {
        archive.term.end(archive.date.max(self.entered))
    }

    /// Whether it would end later with this date and term.
    pub(crate) fn ends_earlier_than(&self, other: CaseArchiving) -> bool {
        self.term_end_if_archived_as(self.archive)
            .is_some_and(|own| self.term_end_if_archived_as(other).is_none_or(|end| own < end))
    }
}

/// When a case's file was archived 归档日期, and for how long it is kept 案卷保存期限.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CaseArchiving {
    #[n(0)]
    pub date: UnixMillis,
    #[n(1)]
    pub term: CaseFileTerm,
}

/// How long a dossier is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum CaseFileTerm {
    /// Calendar months.
    #[n(0)]
    Months(#[n(0)] u32),
    /// 永久.
    #[n(1)]
    Permanent,
}

impl CaseFileTerm {
    /// End of a term that starts at `start`; none where it has none.
    #[must_use]
    pub fn end(self, start: UnixMillis) -> Option<UnixMillis> {
        match self {
            Self::Months(months) => Some(start.plus_months_rounded_up(months)),
            Self::Permanent => None,
        }
    }
}

impl std::fmt::Display for CaseFileTerm {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Months(months) => write!(f, "{months} months"),
            Self::Permanent => f.write_str("permanent"),
        }
    }
}

impl ToMessage for CaseFileTerm {
    fn to_message(&self) -> Message {
        match self {
            Self::Months(months) => msg!("the-months", months),
            Self::Permanent => Message::term("permanent"),
        }
    }
}

/// That an item is evidence of a case.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct BindingRow {
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub seq: RecordSeq,
    /// The correction that takes it back, in force or not yet.
    #[n(2)]
    pub corrected: Option<CorrectionId>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OpenCase {
    /// Its number.
    #[n(0)]
    pub case: CaseId,
    /// Unit that handles it.
    #[n(1)]
    pub unit: UnitId,
    #[n(2)]
    pub title: String,
}

/// Binds items to a case.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct BindCase {
    #[n(0)]
    pub case: CaseId,
    #[n(1)]
    pub items: Vec<ItemId>,
}

/// Says how a case ended. It holds its items until its file is archived.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CloseCase {
    #[n(0)]
    pub case: CaseId,
    #[n(1)]
    pub outcome: Outcome,
    /// Why, or on what decision.
    #[n(2)]
    pub reason: String,
}

/// Archives a case's file. The term is asked for by `apply`, so that its absence is a refusal on the record.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ArchiveCase {
    #[n(0)]
    pub case: CaseId,
    /// The date of archiving.
    #[n(1)]
    pub date: UnixMillis,
    #[n(2)]
    pub term: Option<CaseFileTerm>,
}

/// Takes an archived or closed case up again.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReopenCase {
    #[n(0)]
    pub case: CaseId,
    #[n(1)]
    pub reason: String,
}

/// The case of this number.
pub fn read(rows: &(impl Rows + ?Sized), id: &CaseId) -> Result<CaseRow, Stop> {
    if let Some(row) = CASES.read(rows, id)? {
        return Ok(row);
    }
    let current = number::current_number(rows, id)?;
    if current == *id {
        return Err(Refusal::not_found(msg!("the-case", case = id)).into());
    }
    let message = msg!("case-renumbered", case = id, current_number = current);
    refuse!(NotFound, Rule::G6, message, msg!("hint-see-renumbered-case", current_number = current))
}

/// Until when a case keeps its items at time `t`; none where it has no end.
pub fn retention_end(
    rows: &(impl Rows + ?Sized),
    case: &CaseRow,
    t: UnixMillis,
) -> Result<Option<UnixMillis>, RowError> {
    if !matches!(case.state, CaseState::Archived) {
        return Ok(None);
    }
    let mut longest = UnixMillis(i64::MIN);
    for archived in &case.archives {
        match archive_term_end(rows, archived, t)? {
            Some(until) => longest = longest.max(until),
            None => return Ok(None),
        }
    }
    Ok(Some(longest))
}

fn archive_term_end(
    rows: &(impl Rows + ?Sized),
    archived: &CaseArchivingRow,
    t: UnixMillis,
) -> Result<Option<UnixMillis>, RowError> {
    let corrected = correction::corrected_archiving_in_force(rows, archived.corrected, t)?;
    Ok(archived.term_end_if_archived_as(corrected.unwrap_or(archived.archive)))
}

/// Every case that an item was ever bound to, and its binding.
pub fn all_bindings_of_item(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Vec<(CaseRow, BindingRow)>, RowError> {
    let mut cases = Vec::new();
    for listed in scan::rows_with_keys(&CASES_BY_ITEM, rows, &item) {
        let (_, case) = listed?;
        let missing =
            || RowError::Corrupt { table: CASES_BY_ITEM.name, detail: format!("case {case} is listed but not there") };
        let binding = CASE_ITEMS.read(rows, &(case.clone(), item))?.ok_or_else(missing)?;
        cases.push((CASES.read(rows, &case)?.ok_or_else(missing)?, binding));
    }
    Ok(cases)
}

/// A case that this person opened, that is not archived, and to which another person bound the item. A binding by this
/// person does not count: people cannot open footage to themselves.
pub fn find_own_unarchived_case_of_item(
    rows: &(impl Rows + ?Sized),
    who: &PrincipalId,
    item: ItemId,
) -> Result<Option<CaseId>, RowError> {
    for (_, id) in CASES_BY_ITEM.scan(rows, &item, None, limits::PAGE_ROWS_MAX)? {
        let binding = CASE_ITEMS.read(rows, &(id.clone(), item))?;
        let case = CASES.read(rows, &id)?;
        let corrected = binding.as_ref().and_then(|binding| binding.corrected);
        let is_taken_back = corrected.is_some() && correction::is_in_force(rows, corrected, clock::read(rows)?.t)?;
        let bound = match binding.filter(|binding| binding.by != *who && !is_taken_back) {
            Some(binding) => !access::is_external_system(rows, &binding.by)?,
            None => false,
        };
        if bound && case.is_some_and(|case| case.opened_by == *who && case.state != CaseState::Archived) {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

pub(crate) fn open(decision: &mut Decision<'_>, command: &OpenCase) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::CaseOpen)?;
    require_within_unit(&by, &command.unit)?;
    check_required_field(msg!("the-case-title"), &command.title, Rule::G6)?;
    unit::read_live(decision.rows, &command.unit)?;
    if CASES.read(decision.rows, &command.case)?.is_some() {
        refuse!(
            AlreadyExists,
            Rule::G6,
            msg!("case-already-exists", case = command.case),
            msg!("hint-bind-to-existing-case")
        );
    }
    names::claim_name(decision.rows, &command.case)?;
    let seq = decision.next_seq();
    let row = CaseRow {
        id: command.case.clone(),
        unit: command.unit.clone(),
        title: command.title.clone(),
        opened_by: by.id,
        seq,
        items: 0,
        state: CaseState::Open(seq),
        archives: Vec::new(),
        formers: Vec::new(),
    };
    CASES.write(decision.rows, &command.case, &row);
    let facts = case_facts(&row, &[(Fact::Unit, row.unit.as_str().into()), (Fact::Title, row.title.as_str().into())]);
    Ok(decision.append_record(Act::CaseOpen, Rule::G6, Vec::new(), facts))
}

/// Binds items. One that is bound already stays as it is, so that a list can be given again. A correction that
/// waits to take such a binding back is withdrawn, because it would undo this one too.
pub(crate) fn bind_items(decision: &mut Decision<'_>, command: &BindCase) -> Result<RecordSeq, Stop> {
    let (by, mut row) = authorize_and_read_case(decision, Act::CaseBind, &command.case)?;
    check_item_list(&command.items)?;
    let t = clock::read(decision.rows)?.t;
    let seq = decision.next_seq();
    let mut bound = Vec::new();
    let (items, gone) = super::gone::split_off_gone_items(decision, &command.items, false)?;
    for id in &items {
        let item = read_sealed(decision.rows, *id)?;
        check_rights_over_item(decision.rows, &by, *id, &item)?;
        refuse_quarantined(*id, &item)?;
        let key = (command.case.clone(), *id);
        let before = CASE_ITEMS.read(decision.rows, &key)?;
        if let Some(binding) = &before
            && !correction::is_in_force(decision.rows, binding.corrected, t)?
        {
            continue;
        }
        CASE_ITEMS.write(decision.rows, &key, &BindingRow { by: by.id.clone(), seq, corrected: None });
        CASES_BY_ITEM.write(decision.rows, &(*id, command.case.clone()), &command.case);
        row.items += u64::from(before.is_none());
        bound.push(*id);
    }
    CASES.write(decision.rows, &command.case, &row);
    let count = Value::from(bound.len() as u64);
    let facts = case_facts(&row, &[(Fact::Count, count)]);
    decision.append_record(Act::CaseBind, Rule::G6, items.clone(), facts);
    items.iter().try_for_each(|item| withdraw_unbinding_correction(decision, &by, (&row.id, *item), seq))?;
    super::gone::record_left_out_items(decision, Act::CaseBind, gone);
    Ok(seq)
}

fn withdraw_unbinding_correction(
    decision: &mut Decision<'_>,
    by: &PrincipalRow,
    (case, item): (&CaseId, ItemId),
    bound_again: RecordSeq,
) -> Result<(), Stop> {
    let named = CASE_ITEMS.read(&*decision.rows, &(case.clone(), item))?.and_then(|binding| binding.corrected);
    let CorrectionEffect::Proposed(waiting) = correction::read_pending_or_effective_state(&*decision.rows, named)?
    else {
        return Ok(());
    };
    // Two offices have overruled what a system says.
    if !by.is_person() {
        return Ok(());
    }
    let step = decision.new_role_step(&by.id, by.role_for(Act::CaseBind));
    correction::withdraw_and_record(decision, *waiting, step, &format!("{} {bound_again}", Act::CaseBind.name()))
}

pub(crate) fn close(decision: &mut Decision<'_>, command: &CloseCase) -> Result<RecordSeq, Stop> {
    let (_, mut row) = authorize_and_read_case(decision, Act::CaseClose, &command.case)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G6)?;
    if !matches!(row.state, CaseState::Open(_)) {
        return Err(wrong_state_refusal(&row, msg!("hint-close-only-open-case")).into());
    }
    if command.outcome == Outcome::Mistaken && has_bound_items(decision.rows, &row.id)? {
        refuse!(
            WrongState,
            Rule::G6,
            msg!("mistaken-case-has-items", case = row.id),
            msg!("hint-correct-binding-or-renumber")
        );
    }
    let more =
        [(Fact::Outcome, Value::from(command.outcome.name())), (Fact::ReasonGiven, command.reason.as_str().into())];
    let seq = decision.append_record(Act::CaseClose, Rule::G6, Vec::new(), case_facts(&row, &more));
    row.state = CaseState::Closed(command.outcome, seq);
    CASES.write(decision.rows, &command.case, &row);
    Ok(seq)
}

pub(crate) fn archive(decision: &mut Decision<'_>, command: &ArchiveCase) -> Result<RecordSeq, Stop> {
    let (by, mut row) = authorize_and_read_case(decision, Act::CaseArchive, &command.case)?;
    if matches!(row.state, CaseState::Closed(Outcome::Mistaken, _)) {
        return Err(wrong_state_refusal(&row, msg!("hint-reopen-mistaken-case")).into());
    }
    let archive = CaseArchiving { date: command.date, term: checked_term(command.term)? };
    if matches!(row.state, CaseState::Archived) {
        return Err(wrong_state_refusal(&row, msg!("hint-correct-case-archiving")).into());
    }
    if row.archives.len() >= limits::CASE_ARCHIVES_MAX {
        let max = limits::CASE_ARCHIVES_MAX;
        return Err(Refusal::invalid(msg!("case-archive-limit", max)).into());
    }
    let entered = clock::read(decision.rows)?.term_start_with_tick_margin(decision.wall);
    let seq = decision.next_seq();
    let archived = CaseArchivingRow { archive, entered, by: by.id, seq, corrected: None };
    let mut more = archive_facts(&archive);
    if let Some(until) = archived.term_end_if_archived_as(archive) {
        more.push((Fact::Until, until.into()));
    }
    row.archives.push(archived);
    row.state = CaseState::Archived;
    CASES.write(decision.rows, &command.case, &row);
    let facts = case_facts(&row, &more);
    Ok(decision.append_record(Act::CaseArchive, Rule::G6, Vec::new(), facts))
}

pub(crate) fn reopen(decision: &mut Decision<'_>, command: &ReopenCase) -> Result<RecordSeq, Stop> {
    let (_, mut row) = authorize_and_read_case(decision, Act::CaseReopen, &command.case)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G6)?;
    if matches!(row.state, CaseState::Open(_)) {
        return Err(wrong_state_refusal(&row, msg!("hint-case-needs-no-reopening")).into());
    }
    let facts = case_facts(&row, &[(Fact::ReasonGiven, command.reason.as_str().into())]);
    let seq = decision.append_record(Act::CaseReopen, Rule::G6, Vec::new(), facts);
    row.state = CaseState::Open(seq);
    CASES.write(decision.rows, &command.case, &row);
    Ok(seq)
}

/// The term, where there is one that can be.
/// Refuses with `TERM_MISSING`, or `INVALID_ARGUMENT` where it is out of bounds.
pub fn checked_term(term: Option<CaseFileTerm>) -> Result<CaseFileTerm, Refusal> {
    match term {
        Some(term @ (CaseFileTerm::Months(1..=1200) | CaseFileTerm::Permanent)) => Ok(term),
        Some(CaseFileTerm::Months(months)) => Err(Refusal::invalid(msg!("case-term-out-of-range", months))),
        None => refuse!(TermMissing, Rule::G6, msg!("case-term-missing"), msg!("hint-give-case-term")),
    }
}

/// Date and term as facts.
pub(crate) fn archive_facts(archive: &CaseArchiving) -> Vec<(Fact, Value)> {
    vec![(Fact::ArchiveDate, archive.date.into()), (Fact::Term, archive.term.to_string().into())]
}

/// A list of items that one command takes: some, not too many, each once.
pub(crate) fn check_item_list(items: &[ItemId]) -> Result<(), Refusal> {
    let max = limits::BATCH_ITEMS_MAX;
    if items.is_empty() || items.len() > max {
        return Err(Refusal::invalid(msg!("command-item-count", max, count = items.len())));
    }
    let mut sorted = items.to_vec();
    sorted.sort_unstable();
    match sorted.windows(2).find(|pair| pair[0] == pair[1]) {
        Some(pair) => Err(Refusal::invalid(msg!("command-item-duplicate", item = pair[0]))),
        None => Ok(()),
    }
}

/// Whether anything is bound to a case, and no correction in force takes it back.
fn has_bound_items(rows: &(impl Rows + ?Sized), case: &CaseId) -> Result<bool, RowError> {
    let t = clock::read(rows)?.t;
    for binding in scan::rows_with_keys(&CASE_ITEMS, rows, case) {
        if !correction::is_in_force(rows, binding?.1.corrected, t)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn authorize_and_read_case(
    decision: &mut Decision<'_>,
    act: Act,
    id: &CaseId,
) -> Result<(PrincipalRow, CaseRow), Stop> {
    let by = decision.authorize(act)?;
    let row = read(decision.rows, id)?;
    require_within_unit(&by, &row.unit)?;
    Ok((by, row))
}

fn case_facts(row: &CaseRow, more: &[(Fact, Value)]) -> Facts {
    [(Fact::Case, row.id.as_str().into())].into_iter().chain(more.iter().cloned()).collect()
}

fn wrong_state_refusal(row: &CaseRow, remedy: Message) -> Refusal {
    Refusal::new(
        Reason::WrongState,
        Rule::G6,
        msg!("case-wrong-state", case = row.id, state = Message::term(row.state.name())),
        remedy,
    )
}
