//! Footage that a profile wants on a disc for good (R-000-21b) is the custodian's task until a label names its disc.

use std::collections::BTreeSet;

use strongroom_profile::{act::Act, inbox::Kind, parts::Medium, words::DISC};
use strongroom_types::{ActivityId, ItemId, Role};

use crate::{
    base::{clock, step::Stop},
    inbox::{
        desk::{self, Desk},
        entry::Entry,
    },
    item::ITEMS,
    keeping::{
        self, KEEPING, TriggerRow,
        shared::{ACTIVITY_ITEMS, ACTIVITY_KEEPING},
        transfer::check_rights_over_item,
    },
    rulebook::in_force::newest_profile,
};

pub(super) fn add_disc_burning_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    if !desk.has_role(Role::Custodian) {
        return Ok(());
    }
    let rows = desk.rows;
    let t = clock::read(desk.rows)?.t;
    let standing =
        |all: Vec<TriggerRow>| keeping::triggers_in_force(rows, &all, t).map(|set| set.first().copied().cloned());
    let mut seen = BTreeSet::new();
    let mut look = |desk: &mut Desk<'_>, key: &[u8], set: &TriggerRow| {
        // The keys of both tables end with the item.
        let id = key.last_chunk().map(|bytes| ItemId::new(*bytes)).filter(|id| seen.insert(*id));
        id.map_or(Ok(()), |id| add_disc_entry_for_item(desk, id, set))
    };
    desk.for_each_row(&KEEPING, &(), |desk, key, row| {
        standing(row.triggers)?.map_or(Ok(()), |set| look(desk, key, &set))
    })?;
    desk.for_each_row(&ACTIVITY_KEEPING, &(), |desk, key, row| {
        let Some((activity, set)) = desk::parse_name_key::<ActivityId>(key).zip(standing(row.triggers)?) else {
            return Ok(());
        };
        desk.for_each_row(&ACTIVITY_ITEMS, &activity, |desk, key, attached| {
            if attached.detached.is_none() { look(desk, key, &set) } else { Ok(()) }
        })
    })
}

fn add_disc_entry_for_item(desk: &mut Desk<'_>, id: ItemId, set: &TriggerRow) -> Result<(), Stop> {
    let Some(item) = ITEMS.read(desk.rows, &id)?.filter(|item| !item.labels.contains_key(DISC)) else { return Ok(()) };
    let (_, row) = newest_profile(desk.rows, &item.retention.profile)?;
    let Some(long_term) = row.profile.long_term.as_ref().filter(|stated| stated.media.contains(&Medium::OpticalDisc))
    else {
        return Ok(());
    };
    match check_rights_over_item(desk.rows, desk.who, id, &item) {
        Err(Stop::Refused(_)) => return Ok(()),
        within => within?,
    }
    let entry = Entry { from: Some(set.by.clone()), seq: Some(set.seq), ..Entry::new(Kind::BurnDisc, &id) };
    let rule = long_term.source.rule.clone();
    let roles = vec![Role::Custodian];
    desk.add_entry(Entry { item: Some(id), items: 1, rule, roles, ..entry }, Act::ItemLabel);
    Ok(())
}
