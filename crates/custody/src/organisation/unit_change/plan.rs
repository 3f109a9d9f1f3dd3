//! Counts the people, devices, cases, requests and notices that a change of units would move.

use std::collections::BTreeMap;

use strongroom_types::{UnitId, rows::Rows};

use crate::{
    base::{scan::for_each_row, step::Stop},
    field::notice::NOTICES,
    item::unit_of,
    keeping::case::{CASES, CaseState},
    organisation::unit_change::{MovedThing, UnitChange, check_change},
    registers::{access::PRINCIPALS, equipment::DEVICES, unit},
    request::{REQUESTS, RequestState},
};

/// Everything that goes from a unit that ends to one of its successors.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SuccessorShare {
    pub from: UnitId,
    pub to: UnitId,
    pub counts: Counts,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// People and stations with access.
    pub people: u64,
    pub devices: u64,
    /// Cases that are not archived.
    pub cases: u64,
    /// Requests that nobody has decided.
    pub requests: u64,
    /// Notices that nobody has seen.
    pub notices: u64,
}

/// Counts what a change would move. Nothing is written. Refuses if a proposal of this change would be refused.
pub fn count_what_moves(rows: &(impl Rows + ?Sized), change: &UnitChange) -> Result<Vec<SuccessorShare>, Stop> {
    check_change(rows, change)?;
    let Some(ending) = change.as_ending() else { return Ok(Vec::new()) };
    let main = ending.main()?;
    let named = ending.successor_assignments();
    let pairs = ending.units.iter().flat_map(|from| ending.successors.iter().map(move |to| (from.clone(), to.clone())));
    let mut shares: BTreeMap<_, Counts> = pairs.map(|pair| (pair, Counts::default())).collect();
    let mut count = |unit: &UnitId, what: Option<MovedThing>, field: fn(&mut Counts) -> &mut u64| -> Result<(), Stop> {
        let from = unit::current_successor(rows, unit)?.id;
        if ending.units.contains(&from) {
            let to = what.and_then(|what| named.get(&what).copied()).unwrap_or(main);
            *field(shares.entry((from, to.clone())).or_default()) += 1;
        }
        Ok(())
    };
    for_each_row(&PRINCIPALS, rows, |person| match (person.revoked_at, &person.unit) {
        (None, Some(unit)) => count(unit, Some(MovedThing::Person(person.id)), |counts| &mut counts.people),
        (Some(_), _) | (_, None) => Ok(()),
    })?;
    for_each_row(&DEVICES, rows, |device| {
        count(&device.unit, Some(MovedThing::Device(device.id)), |counts| &mut counts.devices)
    })?;
    for_each_row(&CASES, rows, |case| match case.state {
        CaseState::Open(_) | CaseState::Closed(..) => {
            count(&case.unit, Some(MovedThing::Case(case.id)), |counts| &mut counts.cases)
        }
        CaseState::Archived => Ok(()),
    })?;
    for_each_row(&REQUESTS, rows, |request| {
        let first = if request.state == RequestState::Pending { request.items.first() } else { None };
        match first.map(|item| unit_of(rows, *item)).transpose()?.flatten() {
            Some(unit) => count(&unit, None, |counts| &mut counts.requests),
            None => Ok(()),
        }
    })?;
    for_each_row(&NOTICES, rows, |notice| match notice.seen {
        None => count(&notice.unit, None, |counts| &mut counts.notices),
        Some(_) => Ok(()),
    })?;
    Ok(shares.into_iter().map(|((from, to), counts)| SuccessorShare { from, to, counts }).collect())
}
