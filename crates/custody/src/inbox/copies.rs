//! Copies at stations and consoles that wait for people, and secrets that were seen again.

use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{Role, limits, msg};

use crate::{
    base::step::Stop,
    disposal::{
        removal,
        replacement::{PROPOSED, ReplacePerson},
    },
    holders::{COPIES, CopyOrder, HOLDERS, ORDERED, decisions::CloseHolder, report::SIGHTINGS},
    inbox::{
        desk::{Desk, TYPED},
        entry::Entry,
    },
    item::trace,
    keeping::standing,
    registers::two_person,
};

/// No step ends a sighting, so it is shown for so long.
const SIGHTING_MS: i64 = 30 * 24 * 3600 * 1000;

pub(super) fn add_secret_sighting_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&SIGHTINGS, &(), |desk, _, row| {
        if desk.now.ms_since(row.at) < SIGHTING_MS && row.unit.as_ref().is_none_or(|unit| desk.who.covers_unit(unit)) {
            // The check of a known file names no device, so the camera that filmed the secret is the best lead.
            let concern = match (row.device, trace::read_item_or_trace(desk.rows, row.item)?) {
                (Some(device), _) => msg!("secret-seen-again", sender = row.by, device),
                (None, Some(was)) => {
                    msg!("secret-file-seen-again", sender = row.by, camera = was.item.description.device)
                }
                (None, None) => msg!("secret-seen-again-without-device", sender = row.by),
            };
            let entry = Entry {
                concern,
                item: Some(row.item),
                unit: row.unit,
                since: Some(row.at),
                due: Some(row.at),
                seq: Some(row.seq),
                ..Entry::new(Kind::TraceSecret, &row.item)
            };
            desk.add_entry(entry, Act::HolderRelease);
        }
        Ok(())
    })
}

/// One entry for each holder: what it withholds is the secrecy office's, an erasure that one office has signed is the other's,
/// and a removed secret that it still has is for both.
pub(super) fn add_held_copy_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&HOLDERS, &(), |desk, _, holder| {
        if holder.is_given_up() || holder.check_within_unit(desk.who).is_err() {
            return Ok(());
        }
        let mut entry = Entry { unit: holder.unit, ..Entry::new(Kind::DecideCopies, &holder.id) };
        desk.for_each_row(&ORDERED, &holder.id, |desk, _, blake3| {
            let Some(copy) = COPIES.read(desk.rows, &(holder.id.clone(), blake3))? else { return Ok(()) };
            let is_mine = match two_person::valid_first_signature(desk.rows, copy.erasure_begun, desk.now)? {
                Some(first) => {
                    first.by != desk.who.id
                        && Act::HolderErase.roles().iter().any(|role| *role != first.role && desk.has_role(*role))
                }
                None => match copy.order {
                    Some(CopyOrder::Withhold) => copy.said.is_suspect && desk.has_role(Role::Secrecy),
                    // A removal waits for it.
                    Some(CopyOrder::Erase(_)) => standing::find_removed_item_with_bytes(desk.rows, blake3)?.is_some(),
                    Some(CopyOrder::Discard(_) | CopyOrder::Recover(_) | CopyOrder::Resend) | None => false,
                },
            };
            if is_mine {
                entry.items += 1;
                entry.since = Some(entry.since.map_or(copy.since, |since| since.min(copy.since)));
            }
            Ok(())
        })?;
        if entry.items > 0 {
            desk.add_entry(entry, Act::HolderErase);
        }
        Ok(())
    })
}

pub(super) fn add_holder_closing_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&HOLDERS, &(), |desk, _, holder| {
        let [first] = &holder.closed_by[..] else { return Ok(()) };
        let entry = Entry::new(Kind::CloseHolder, &holder.id).with_initiator(&first.by, first.at, first.seq);
        desk.add_entry_by_dry_run(
            Entry { text: holder.reason, ..entry },
            CloseHolder { holder: holder.id, reason: TYPED.to_owned() }.into(),
        )
    })
}

pub(super) fn add_person_replacement_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&PROPOSED, &(), |desk, _, (said, first)| {
        let due = first.at.plus_ms(limits::SECOND_STEP_MS);
        if !two_person::is_first_signature_valid(desk.rows, &first, desk.now)? {
            return Ok(());
        }
        let matter = removal::find_by_number(desk.rows, said.matter)?
            .map_or_else(|| said.matter.to_string(), |row| row.id.to_string());
        let entry = Entry::new(Kind::ReplacePerson, &matter).with_initiator(&first.by, first.at, first.seq);
        let entry = Entry { text: format!("{} → {}", said.person, said.successor), due: Some(due), ..entry };
        desk.add_entry_by_dry_run(entry, ReplacePerson { reason: TYPED.to_owned(), ..said }.into())
    })
}
