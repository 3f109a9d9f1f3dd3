//! A case that another system names by its number. Numbers repeat among units and are given anew after a correction, so
//! the number alone is not trusted.

use strongroom_types::{
    CaseId, Cite, Message, RecordSeq, Rule, UnitId, msg,
    rows::{RowError, Rows},
    text,
};

use crate::{
    base::step::Stop,
    keeping::case::{self, CASES, CaseRow, CaseState, OpenCase, Outcome, number},
    registers::{decision::Decision, unit},
};

/// A case is followed through this many corrections of its number.
const RENUMBERINGS_MAX: usize = 16;

/// None if no case ever had the number. Refuses what is no number, one that was a case's by mistake, and
/// what [`check_unit_and_not_mistaken`] refuses.
pub(crate) fn find_usable_by_number(rows: &dyn Rows, number: &CaseId, unit: &UnitId) -> Result<Option<CaseRow>, Stop> {
    // Also where earlier rules have opened such a case: each further binding would be as false.
    let is_negative = number.as_str().starts_with('-') && number.as_str().parse::<f64>().is_ok();
    if is_negative || text::is_scientific_notation(number.as_str()) {
        let message = msg!("matter-case-no-number", case = Message::quoted(number.as_str()));
        refuse!(InvalidArgument, Cite::NONE, message, msg!("hint-case-number-as-text"));
    }
    if CASES.read(rows, &number::current_number(rows, number)?)?.is_none() {
        // Exports write 未立案, NULL or 0 where there is no case, and sometimes several numbers.
        let text = number.as_str();
        if !text.contains(|it: char| it.is_numeric() && it != '0')
            || text.contains(['、', '，', ',', '；', ';', '"', '\''])
        {
            let message = msg!("matter-case-no-number", case = Message::quoted(text));
            refuse!(InvalidArgument, Cite::NONE, message, msg!("hint-matter-one-case"));
        }
        return Ok(None);
    }
    let row = case::read(rows, number)?;
    check_unit_and_not_mistaken(rows, &row, unit)?;
    Ok(Some(row))
}

/// Answers the record of its opening.
pub(crate) fn find_or_open(
    decision: &mut Decision<'_>,
    number: &CaseId,
    unit: &UnitId,
    title: &str,
) -> Result<RecordSeq, Stop> {
    if let Some(row) = find_usable_by_number(&*decision.rows, number, unit)? {
        return Ok(row.seq);
    }
    let title = if title.trim().is_empty() { number.as_str() } else { title }.to_owned();
    let unit = unit::current_successor(&*decision.rows, unit)?.id;
    case::open(decision, &OpenCase { case: number.clone(), unit, title })
}

/// Refuses a case of another unit, whose people would reach the footage by the binding, and one that is no case.
pub(crate) fn check_unit_and_not_mistaken(rows: &dyn Rows, row: &CaseRow, unit: &UnitId) -> Result<(), Stop> {
    if !unit::is_same_unit(rows, &row.unit, unit)? {
        let message = msg!("matter-case-of-other-unit", case = row.id, unit = row.unit);
        refuse!(OutsideUnit, Rule::C5, message, msg!("hint-matter-without-case"));
    }
    if matches!(row.state, CaseState::Closed(Outcome::Mistaken, _)) {
        refuse!(WrongState, Rule::G6, msg!("matter-case-mistaken", case = row.id), msg!("hint-matter-without-case"));
    }
    Ok(())
}

/// The case that was opened by this record and once had this number. None if later corrections have lost its trail.
pub(crate) fn follow_renumbering(
    rows: &dyn Rows,
    number: &CaseId,
    opened: RecordSeq,
) -> Result<Option<CaseRow>, RowError> {
    let mut number = number.clone();
    for _ in 0..RENUMBERINGS_MAX {
        if let Some(row) = CASES.read(rows, &number)?.filter(|row| row.seq == opened) {
            return Ok(Some(row));
        }
        let Some(right) = number::CASE_NUMBERS.read(rows, &number)? else { break };
        number = right;
    }
    Ok(None)
}
