//! Protections that wait for an office: a suspected secret until it is removed or cleared, and a restriction or class that an
//! upgrade has restored.

use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{ItemId, Joint, Message, Role, UnixMillis, msg, suspicion, time::DAY_MS};

use crate::{
    base::step::Stop,
    disposal::{DISPOSAL_BY_ITEM, removal},
    inbox::{desk::Desk, entry::Entry},
    item::{self, recording::Recording},
    keeping::{
        self, Class, RestrictionKind, RestrictionsAndClass,
        restriction::{TO_DECIDE, roles_that_may_lift},
    },
};

/// Leaving a restored protection in force takes no step, so it is shown for so long.
const RESTORED_MS: i64 = 90 * DAY_MS;

pub(super) fn add_undecided_protection_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&TO_DECIDE.table, &TO_DECIDE.number, |desk, _, source| {
        add_restriction_entries(desk, source)?;
        add_restored_class_entries(desk, source)
    })
}

fn add_restriction_entries(desk: &mut Desk<'_>, source: ItemId) -> Result<(), Stop> {
    let set = keeping::read(desk.rows, source)?.own_restrictions();
    for one in set.own {
        let since = set.restored.iter().find(|(seq, _)| *seq == one.seq).map(|(_, at)| *at);
        let concern = match since {
            Some(at) if is_recently_restored(desk, at) => {
                msg!("restriction-restored", kind = Message::term(one.kind.name()))
            }
            Some(_) | None if one.kind == RestrictionKind::SuspectedSecret => describe_suspicion(&one.reason),
            Some(_) | None => continue,
        };
        let Some(role) = roles_that_may_lift(one.kind).iter().copied().find(|role| desk.has_role(*role)) else {
            continue;
        };
        if let Some(entry) =
            entry_for_first_protected_item(desk, source, |has| has.restrictions.iter().any(|(_, it)| *it == one))?
        {
            let from = Some(one.by);
            let seq = Some(one.seq);
            let roles = vec![role];
            desk.add_entry(Entry { concern, since, from, seq, roles, ..entry }, Act::ItemUnrestrict);
        }
    }
    Ok(())
}

/// Only a camera is named as the cause: an item may be another unit's.
fn describe_suspicion(reason: &str) -> Message {
    match suspicion::coded_reason_to_message(reason) {
        Some(cause) if cause.id() == Some("suspected-by-camera") => {
            Joint::Semicolon.join([msg!("secret-undecided"), cause])
        }
        Some(_) | None => msg!("secret-undecided"),
    }
}

fn add_restored_class_entries(desk: &mut Desk<'_>, source: ItemId) -> Result<(), Stop> {
    for (class, seq, at) in keeping::read(desk.rows, source)?.own_confidentiality_classes().restored {
        let offices: &[Role] = if class == Class::StateSecret { &[Role::Legal, Role::Secrecy] } else { &[Role::Legal] };
        let Some(role) = offices.iter().copied().find(|role| desk.has_role(*role) && is_recently_restored(desk, at))
        else {
            continue;
        };
        if let Some(entry) =
            entry_for_first_protected_item(desk, source, |has| has.classes.iter().any(|set| set.class == class))?
        {
            let concern = msg!("class-restored", class = Message::term(class.name()));
            desk.add_entry(
                Entry { concern, since: Some(at), seq: Some(seq), roles: vec![role], ..entry },
                Act::ItemClassify,
            );
        }
    }
    Ok(())
}

fn is_recently_restored(desk: &Desk<'_>, restored_at: UnixMillis) -> bool {
    desk.now.ms_since(restored_at) < RESTORED_MS
}

/// An entry about the source, or else about another member that the protection reaches: the source may be gone.
fn entry_for_first_protected_item(
    desk: &Desk<'_>,
    source: ItemId,
    is_reached: impl Fn(&RestrictionsAndClass) -> bool,
) -> Result<Option<Entry>, Stop> {
    let mut stored: Vec<_> = Recording::load(desk.rows, source)?.stored_members().collect();
    stored.sort_by_key(|member| *member != source);
    for id in stored {
        let unit = item::read_sealed(desk.rows, id)?.description.unit;
        let number = DISPOSAL_BY_ITEM.read(desk.rows, &id)?;
        let is_leaving = number.map(|it| removal::find_by_number(desk.rows, it)).transpose()?.flatten().is_some();
        if is_reached(&keeping::protection_in_effect(desk.rows, id)?) && !is_leaving && desk.who.covers_unit(&unit) {
            return Ok(Some(Entry { item: Some(id), unit: Some(unit), ..Entry::new(Kind::DecideRestriction, &id) }));
        }
    }
    Ok(None)
}
