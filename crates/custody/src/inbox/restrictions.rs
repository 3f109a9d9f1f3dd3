//! Protections that wait for an office: a suspected secret until it is removed or cleared, and a restriction or class that an
//! upgrade has restored.

use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{ItemId, Message, Role, UnixMillis, msg, time::DAY_MS};

use crate::{
    base::step::Stop,
    disposal::{DISPOSAL_BY_ITEM, removal},
    inbox::{Desk, Entry},
    item::{self, recording::Recording},
    keeping::{self, Class, RestrictionKind, RestrictionsAndClass, restriction::TO_DECIDE},
};

/// Leaving a restored protection in force takes no step, so it is shown for so long.
const RESTORED_MS: i64 = 90 * DAY_MS;

pub(super) fn undecided(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.each(&TO_DECIDE.table, &TO_DECIDE.number, |desk, _, source| {
        restrictions(desk, source)?;
        classes(desk, source)
    })
}

fn restrictions(desk: &mut Desk<'_>, source: ItemId) -> Result<(), Stop> {
    let set = keeping::read(desk.rows, source)?.restricted();
    for one in set.own {
        let since = set.restored.iter().find(|(seq, _)| *seq == one.seq).map(|(_, at)| *at);
        let concern = match since {
            Some(at) if is_recent(desk, at) => msg!("restriction-restored", kind = Message::term(one.kind.name())),
            Some(_) | None if one.kind == RestrictionKind::SuspectedSecret => msg!("secret-undecided"),
            Some(_) | None => continue,
        };
        let Some(role) = one.kind.lifted_by().iter().copied().find(|role| desk.has(*role)) else { continue };
        if let Some(entry) = first_reached(desk, source, |has| has.restrictions.iter().any(|(_, it)| *it == one))? {
            let (from, seq, roles) = (Some(one.by), Some(one.seq), vec![role]);
            desk.add(Entry { concern, since, from, seq, roles, ..entry }, Act::ItemUnrestrict);
        }
    }
    Ok(())
}

fn classes(desk: &mut Desk<'_>, source: ItemId) -> Result<(), Stop> {
    for (class, seq, at) in keeping::read(desk.rows, source)?.classed().restored {
        let offices: &[Role] = if class == Class::StateSecret { &[Role::Legal, Role::Secrecy] } else { &[Role::Legal] };
        let Some(role) = offices.iter().copied().find(|role| desk.has(*role) && is_recent(desk, at)) else { continue };
        if let Some(entry) = first_reached(desk, source, |has| has.classes.iter().any(|set| set.class == class))? {
            let concern = msg!("class-restored", class = Message::term(class.name()));
            desk.add(Entry { concern, since: Some(at), seq: Some(seq), roles: vec![role], ..entry }, Act::ItemClassify);
        }
    }
    Ok(())
}

fn is_recent(desk: &Desk<'_>, restored_at: UnixMillis) -> bool {
    desk.now.since_ms(restored_at) < RESTORED_MS
}

/// An entry about the source, or else about another member that the protection reaches: the source may be gone.
fn first_reached(
    desk: &Desk<'_>,
    source: ItemId,
    is_reached: impl Fn(&RestrictionsAndClass) -> bool,
) -> Result<Option<Entry>, Stop> {
    let mut stored: Vec<_> = Recording::of(desk.rows, source)?.stored().collect();
    stored.sort_by_key(|member| *member != source);
    for id in stored {
        let unit = item::sealed(desk.rows, id)?.description.unit;
        let number = DISPOSAL_BY_ITEM.read(desk.rows, &id)?;
        let is_leaving = number.map(|it| removal::numbered(desk.rows, it)).transpose()?.flatten().is_some();
        if is_reached(&keeping::in_effect(desk.rows, id)?) && !is_leaving && desk.who.covers(&unit) {
            return Ok(Some(Entry { item: Some(id), unit: Some(unit), ..Entry::new(Kind::DecideRestriction, &id) }));
        }
    }
    Ok(None)
}
