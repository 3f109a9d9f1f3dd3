//! A case that was opened under a wrong number 案号 gets its right one. Everything of the case goes along and keeps what it kept:
//! its items, its terms, and the holds that name it. The wrong number stays in the case's history and on the ledger, and is free
//! for the case that really has it.

use strongroom_profile::act::Act;
use strongroom_types::{
    CaseId, HoldId, ItemId, PrincipalId, RecordSeq, Refusal, Rule, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{check::check_required_field, names, record::Fact, step::Stop},
    keeping::{
        case::{self, BindingRow, CASE_ITEMS, CASES, CASES_BY_ITEM, CaseRow},
        hold::{HOLDS, HOLDS_BY_CASE},
        transfer,
    },
    registers::decision::Decision,
};

/// Numbers that were wrong, each with the right one.
pub const CASE_NUMBERS: Table<CaseId, CaseId> = Table::new(31, "case_numbers");

/// A number that a case had by mistake.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FormerNumber {
    #[n(0)]
    pub number: CaseId,
    /// Why it was wrong.
    #[n(1)]
    pub reason: String,
    #[n(2)]
    pub by: PrincipalId,
    #[n(3)]
    pub at: UnixMillis,
    #[n(4)]
    pub seq: RecordSeq,
}

/// Gives a case its right number.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RenumberCase {
    /// The wrong number.
    #[n(0)]
    pub case: CaseId,
    /// The right one.
    #[n(1)]
    pub number: CaseId,
    /// Why it was wrong.
    #[n(2)]
    pub reason: String,
}

/// The number that a case has now, where this one was wrong and no other case has it.
pub fn current_number(rows: &(impl Rows + ?Sized), id: &CaseId) -> Result<CaseId, RowError> {
    let mut id = id.clone();
    while CASES.read(rows, &id)?.is_none() {
        let Some(right) = CASE_NUMBERS.read(rows, &id)? else { break };
        id = right;
    }
    Ok(id)
}

pub(crate) fn renumber_case(decision: &mut Decision<'_>, command: &RenumberCase) -> Result<RecordSeq, Stop> {
    let (by, mut row) = case::authorize_and_read_case(decision, Act::CaseRenumber, &command.case)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G6)?;
    let wrong = &command.case;
    let right = &command.number;
    if CASES.read(decision.rows, right)?.is_some() {
        let remedy = msg!("hint-rebind-to-correct-case", right_case = right, wrong_case = wrong);
        refuse!(AlreadyExists, Rule::G6, msg!("case-already-exists", case = right), remedy);
    }
    names::release_name(decision.rows, wrong)?;
    names::claim_name(decision.rows, right)?;
    let bindings = read_bindings(decision.rows, &row)?;
    refuse_if_number_referenced(decision.rows, &row, &bindings)?;
    for (item, binding) in &bindings {
        CASE_ITEMS.remove(decision.rows, &(wrong.clone(), *item));
        CASE_ITEMS.write(decision.rows, &(right.clone(), *item), binding);
        CASES_BY_ITEM.remove(decision.rows, &(*item, wrong.clone()));
        CASES_BY_ITEM.write(decision.rows, &(*item, right.clone()), right);
    }
    let holds = move_holds(decision.rows, wrong, right)?;
    let seq = decision.next_seq();
    row.id = right.clone();
    row.formers.push(FormerNumber {
        number: wrong.clone(),
        reason: command.reason.clone(),
        by: by.id,
        at: decision.wall,
        seq,
    });
    CASES.remove(decision.rows, wrong);
    CASES.write(decision.rows, right, &row);
    CASE_NUMBERS.write(decision.rows, wrong, right);
    CASE_NUMBERS.remove(decision.rows, right);
    let mut facts = facts!(Case = wrong, After = right, ReasonGiven = &command.reason);
    if !holds.is_empty() {
        let holds: Vec<_> = holds.iter().map(HoldId::as_str).collect();
        facts.insert(Fact::Hold, holds.join("\n").into());
    }
    Ok(decision.append_record(Act::CaseRenumber, Rule::G6, bindings.into_iter().map(|(item, _)| item).collect(), facts))
}

/// Every item that is or was bound to the case.
fn read_bindings(rows: &dyn Rows, row: &CaseRow) -> Result<Vec<(ItemId, BindingRow)>, Stop> {
    let found = CASE_ITEMS.scan(rows, &row.id, None, limits::BATCH_ITEMS_MAX + 1)?;
    if found.len() > limits::BATCH_ITEMS_MAX {
        let max = limits::BATCH_ITEMS_MAX;
        return Err(Refusal::invalid(msg!("case-renumber-too-many-items", max)).into());
    }
    let item = |(key, binding): (Vec<u8>, BindingRow)| match key.last_chunk() {
        Some(item) => Ok((ItemId::new(*item), binding)),
        None => Err(RowError::Corrupt { table: CASE_ITEMS.name, detail: "a key is too short".to_owned() }),
    };
    Ok(found.into_iter().map(item).collect::<Result<_, _>>()?)
}

/// Refuses where a correction or another unit knows the case by its wrong number: they would speak of nothing afterwards.
fn refuse_if_number_referenced(rows: &dyn Rows, row: &CaseRow, bindings: &[(ItemId, BindingRow)]) -> Result<(), Stop> {
    let of_bindings = bindings.iter().find_map(|(_, binding)| binding.corrected);
    let correction = of_bindings.or_else(|| row.archives.iter().find_map(|archived| archived.corrected));
    let named_by = match correction {
        Some(correction) => msg!("the-correction", correction),
        None if !transfer::offers_of_case(rows, &row.id)?.is_empty() => msg!("the-case-transfer"),
        None => return Ok(()),
    };
    refuse!(
        WrongState,
        Rule::G6,
        msg!("case-number-still-referenced", reference = named_by, case = row.id),
        msg!("hint-open-correctly-numbered-case")
    )
}

/// Holds that name the case go on covering it. Returns them.
fn move_holds(rows: &mut dyn Rows, wrong: &CaseId, right: &CaseId) -> Result<Vec<HoldId>, Stop> {
    let mut holds = Vec::new();
    while let Some((_, id)) = HOLDS_BY_CASE.scan(rows, wrong, None, 1)?.into_iter().next() {
        if let Some(mut hold) = HOLDS.read(rows, &id)? {
            hold.cases.iter_mut().filter(|case| *case == wrong).for_each(|case| *case = right.clone());
            HOLDS.write(rows, &id, &hold);
        }
        HOLDS_BY_CASE.remove(rows, &(wrong.clone(), id.clone()));
        HOLDS_BY_CASE.write(rows, &(right.clone(), id.clone()), &id);
        holds.push(id);
    }
    Ok(holds)
}
