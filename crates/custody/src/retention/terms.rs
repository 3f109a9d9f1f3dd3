//! The terms of one item: its profile's minimum, extensions, long-term triggers and cases.

use std::collections::BTreeSet;

use strongroom_types::{
    ActivityId, CaseId, ItemId, ProfileName, RecordSeq, UnitId, UnixMillis,
    rows::{RowError, Rows},
};

use crate::{
    item::ItemRow,
    keeping::{
        self, TriggerRow,
        case::{self, BindingRow, CaseRow, CaseState},
        correction, shared, transfer,
    },
    registers::unit::{self, UNITS},
    retention::{KeptUntil, ProfileChangeCause, ReasonToKeep, strength_key},
    rulebook::minimum_retention::{self, Retention},
};

/// The terms at compliance time `t` of an item that was ever in these units, activities and cases. The minimum is first.
pub(super) fn item_terms(
    rows: &(impl Rows + ?Sized),
    (id, item): (ItemId, &ItemRow),
    owners: &BTreeSet<UnitId>,
    activities: &BTreeSet<ActivityId>,
    cases: &[(CaseRow, BindingRow)],
    t: UnixMillis,
) -> Result<Vec<KeptUntil>, RowError> {
    let mut kept = vec![minimum_retention_term(rows, item)?];
    for unit in item.past_and_present_units() {
        for end in unit::succession_chain(rows, unit)? {
            if let Some(by) = end.successors.into_iter().next().map(ProfileChangeCause::Unit) {
                kept.extend(inherited_minimum_term(rows, item, by, end.profile, end.version, end.seq)?);
            }
        }
    }
    for one in &item.refilings {
        kept.extend(inherited_minimum_term(
            rows,
            item,
            ProfileChangeCause::Refiling,
            one.profile.clone(),
            one.version,
            one.seq,
        )?);
    }
    for owner in owners.iter().filter(|owner| item.past_and_present_units().next() != Some(*owner)) {
        for floor in minimum_terms_of_owner(rows, item, owner)? {
            if kept.iter().all(|known| strength_key(known) < strength_key(&floor)) {
                kept.push(floor);
            }
        }
    }
    let said = keeping::read(rows, id)?;
    for one in keeping::extensions_in_force(rows, &said, t)? {
        let by = ReasonToKeep::Extension(one.by.clone(), one.reason.clone());
        kept.push(KeptUntil { by, until: Some(one.until), seq: one.seq });
    }
    let mut keep = |triggers: &[TriggerRow], activity: Option<&ActivityId>| -> Result<(), RowError> {
        for one in keeping::triggers_in_force(rows, triggers, t)? {
            let by = ReasonToKeep::Trigger(one.code.clone(), one.basis.clone(), activity.cloned());
            kept.push(KeptUntil { by, until: None, seq: one.seq });
        }
        Ok(())
    };
    keep(&said.triggers, None)?;
    for activity in activities {
        keep(&shared::read(rows, activity)?.triggers, Some(activity))?;
    }
    for (case, binding) in cases {
        if correction::is_in_force(rows, binding.corrected, t)? {
            continue;
        }
        kept.extend(minimum_terms_of_case(rows, item, &case.id)?);
        let (by, seq) = match (&case.state, case.archives.last()) {
            (CaseState::Archived, Some(archived)) => (ReasonToKeep::ArchivedCase(case.id.clone()), archived.seq),
            (CaseState::Archived | CaseState::Open(_) | CaseState::Closed(..), _) => {
                (ReasonToKeep::OpenCase(case.id.clone()), binding.seq)
            }
        };
        kept.push(KeptUntil { by, until: case::retention_end(rows, case, t)?, seq });
    }
    Ok(kept)
}

/// The floor of an item: of the version that sealed it, or of a later one that is higher.
fn minimum_retention_term(rows: &(impl Rows + ?Sized), item: &ItemRow) -> Result<KeptUntil, RowError> {
    let governing = minimum_retention::governing_version(rows, &item.retention)?;
    // The record that set this floor: the seal, or the activation of a later version.
    let sealing = governing.version.version == item.retention.version;
    let seq = if sealing { item.seq } else { governing.version.seq };
    Ok(KeptUntil { by: ReasonToKeep::Floor, until: governing.until, seq })
}

/// The floors that an item would have if it had been sealed in this unit.
fn minimum_terms_of_owner(
    rows: &(impl Rows + ?Sized),
    item: &ItemRow,
    owner: &UnitId,
) -> Result<Vec<KeptUntil>, RowError> {
    let Some(row) = UNITS.read(rows, owner)? else { return Ok(Vec::new()) };
    let versions = minimum_retention::read_versions(rows, &row.profile)?.versions;
    let at_seal = versions.iter().rfind(|one| one.seq <= item.seq).map_or(0, |one| one.version);
    let mut kept = Vec::from_iter(inherited_minimum_term(
        rows,
        item,
        ProfileChangeCause::Refiling,
        row.profile,
        at_seal,
        item.seq,
    )?);
    for end in unit::succession_chain(rows, owner)? {
        kept.extend(inherited_minimum_term(
            rows,
            item,
            ProfileChangeCause::Refiling,
            end.profile,
            end.version,
            end.seq,
        )?);
    }
    Ok(kept)
}

/// The floors of every profile that a case came under when it changed hands.
fn minimum_terms_of_case(
    rows: &(impl Rows + ?Sized),
    item: &ItemRow,
    case: &CaseId,
) -> Result<Vec<KeptUntil>, RowError> {
    let mut kept = Vec::new();
    for transfer in transfer::offers_of_case(rows, case)? {
        let Some(receipt) = transfer.state.receipt() else { continue };
        let with = || ProfileChangeCause::Case(case.clone());
        kept.extend(inherited_minimum_term(
            rows,
            item,
            with(),
            receipt.profile.clone(),
            receipt.version,
            receipt.taken.seq,
        )?);
        for end in unit::succession_chain(rows, &transfer.to)? {
            kept.extend(inherited_minimum_term(rows, item, with(), end.profile, end.version, end.seq)?);
        }
    }
    Ok(kept)
}

/// The floor of a profile that an item came under with something else: the longer one counts, so that nothing that
/// changes hands is kept for less (G3). Its own profile keeps it anyhow.
fn inherited_minimum_term(
    rows: &(impl Rows + ?Sized),
    item: &ItemRow,
    by: ProfileChangeCause,
    profile: ProfileName,
    version: u64,
    seq: RecordSeq,
) -> Result<Option<KeptUntil>, RowError> {
    if profile == item.retention.profile {
        return Ok(None);
    }
    let under = Retention { start: item.retention.start, profile, version, floor_until: None };
    let until = minimum_retention::end_for_item(rows, &under)?;
    Ok(Some(KeptUntil { by: ReasonToKeep::Taken(by, under.profile), until, seq }))
}
