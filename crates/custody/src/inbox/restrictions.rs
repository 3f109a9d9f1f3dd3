//! Restrictions that wait for an office: a suspected secret until it is removed or cleared, and one that an upgrade has restored.

use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{Message, msg, time::DAY_MS};

use crate::{
    base::step::Stop,
    disposal::{DISPOSAL_BY_ITEM, removal},
    inbox::{Desk, Entry},
    item::{self, recording::Recording},
    keeping::{self, RestrictionKind, restriction::TO_DECIDE},
};

/// Leaving a restored restriction in force takes no step, so it is shown for so long.
const RESTORED_MS: i64 = 90 * DAY_MS;

pub(super) fn undecided(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.each(&TO_DECIDE.table, &TO_DECIDE.number, |desk, _, source| {
        let set = keeping::read(desk.rows, source)?.restricted();
        // The source comes first. If it is gone, the restriction matters as long as it reaches another member.
        let mut stored: Vec<_> = Recording::of(desk.rows, source)?.stored().collect();
        stored.sort_by_key(|member| *member != source);
        for one in set.own {
            let since = set.restored.iter().find(|(seq, _)| *seq == one.seq).map(|(_, at)| *at);
            let concern = match since {
                Some(at) if desk.now.since_ms(at) < RESTORED_MS => {
                    msg!("restriction-restored", kind = Message::term(one.kind.name()))
                }
                Some(_) | None if one.kind == RestrictionKind::SuspectedSecret => msg!("secret-undecided"),
                Some(_) | None => continue,
            };
            let Some(role) = one.kind.lifted_by().iter().copied().find(|role| desk.has(*role)) else { continue };
            for &id in &stored {
                let unit = item::sealed(desk.rows, id)?.description.unit;
                let number = DISPOSAL_BY_ITEM.read(desk.rows, &id)?;
                let is_leaving = number.map(|it| removal::numbered(desk.rows, it)).transpose()?.flatten().is_some();
                let is_reached = keeping::in_effect(desk.rows, id)?.restrictions.iter().any(|(_, it)| *it == one);
                if is_reached && !is_leaving && desk.who.covers(&unit) {
                    let entry = Entry { item: Some(id), unit: Some(unit), ..Entry::new(Kind::DecideRestriction, &id) };
                    let (from, seq, roles) = (Some(one.by), Some(one.seq), vec![role]);
                    desk.add(Entry { concern, since, from, seq, roles, ..entry }, Act::ItemUnrestrict);
                    break;
                }
            }
        }
        Ok(())
    })
}
