//! Which registered people a matter's officers are. The card decides; a name decides only while it is one person's.

use std::{collections::BTreeMap, ops::Bound};

use strongroom_types::{
    Cite, Message, PrincipalId, UnixMillis, limits, msg,
    rows::{RowError, Rows},
    text::fold_lookalikes,
    time::DAY_MS,
};

use crate::{
    base::{
        check::check_text_length,
        names,
        step::Stop,
        subtable::{Number, Subtable},
    },
    field::{
        activity::row::Officer,
        matter::{Matter, MatterRow, OfficerMatch},
    },
    organisation::cards::{self, CardHolders, OFFICER_NUMBERS},
    registers::access::{PRINCIPALS, PrincipalRow},
};

/// The cards that matters give a person who has none registered, each with the count of those matters and their latest start.
/// Two cards are all that shows of a namesake who is not registered.
const CARDS_SAID: Subtable<PrincipalId, BTreeMap<String, (u64, UnixMillis)>> =
    Subtable::new(Number::CardsSaid, "cards_said");

/// The latest are kept.
const CARDS_SAID_MAX: usize = 16;
/// A card that was last used longer before a matter counts as replaced.
const CARD_IN_USE_MS: i64 = 90 * DAY_MS;

pub(super) type People = Vec<(PrincipalId, OfficerMatch)>;

/// Each officer once, as registered, and what [`MatterRow::people`] holds.
pub(super) fn resolve_officers(
    rows: &dyn Rows,
    cards: &CardHolders,
    said: &Matter,
) -> Result<(Vec<Officer>, People), Stop> {
    let mut officers = Vec::new();
    let mut people = People::new();
    for one in &said.officers {
        check_text_length(msg!("the-officer-name"), &one.name)?;
        check_text_length(msg!("the-officer-certificate-number"), &one.certificate)?;
        let (officer, meant) = match_by_card(rows, cards, one, said.start)?;
        if !officers.contains(&officer) {
            officers.push(officer);
            people.extend(meant);
        }
    }
    Ok((officers, people))
}

/// The people whose recordings a matter may have.
pub(super) fn people_of_matter(
    rows: &dyn Rows,
    matter: &Matter,
    people: Option<&People>,
) -> Result<Vec<PrincipalId>, RowError> {
    if let Some(people) = people {
        return Ok(people.iter().map(|(id, _)| id.clone()).collect());
    }
    let mut registered = Vec::new();
    for id in matter.officers.iter().filter_map(|officer| officer.name.parse().ok()) {
        registered.extend(PRINCIPALS.read(rows, &id)?.map(|_| id));
    }
    Ok(registered)
}

/// The people for whom the matter may mean a namesake.
pub(super) fn officers_with_possible_namesakes(rows: &dyn Rows, row: &MatterRow) -> Result<Vec<PrincipalId>, RowError> {
    let mut doubts = BTreeMap::new();
    for (id, known_by) in row.people.iter().flatten() {
        *doubts.entry(id).or_insert(true) &= match known_by {
            OfficerMatch::Register => false,
            OfficerMatch::SharedName => true,
            OfficerMatch::Name(card) => {
                let said = CARDS_SAID.read(rows, id.clone())?.unwrap_or_default();
                said.iter().any(|(other, (_, last))| other != card && row.matter.start.ms_since(*last) < CARD_IN_USE_MS)
            }
        };
    }
    Ok(doubts.into_iter().filter(|(_, is_in_doubt)| *is_in_doubt).map(|(id, _)| id.clone()).collect())
}

/// Counts a matter's cards, or with -1 takes them back, so that a mistyped card casts no doubt once it is corrected.
pub(super) fn adjust_card_counts(rows: &mut dyn Rows, row: &MatterRow, change: i64) -> Result<(), RowError> {
    for (id, known_by) in row.people.iter().flatten() {
        let OfficerMatch::Name(card) = known_by else { continue };
        let mut said = CARDS_SAID.read(&*rows, id.clone())?.unwrap_or_default();
        let (count, last) = said.entry(card.clone()).or_insert((0, row.matter.start));
        (*count, *last) = (count.saturating_add_signed(change), row.matter.start.max(*last));
        let mut kept: Vec<_> = said.into_iter().filter(|(_, (count, _))| *count > 0).collect();
        kept.sort_by_key(|(_, (_, last))| *last);
        CARDS_SAID.write(rows, id.clone(), &kept.into_iter().rev().take(CARDS_SAID_MAX).collect());
    }
    Ok(())
}

fn match_by_card(
    rows: &dyn Rows,
    cards: &CardHolders,
    said: &Officer,
    at: UnixMillis,
) -> Result<(Officer, People), Stop> {
    let name = registered_officer_name(rows, said)?.map_or_else(|| said.name.clone(), |id| id.to_string());
    let given = said.certificate.trim();
    let called = people_named(rows, &name)?;
    let mut holders = Vec::new();
    if !given.is_empty() {
        for id in cards.get(&fold_lookalikes(given)).into_iter().flatten() {
            holders.extend(PRINCIPALS.read(rows, id)?);
        }
    }
    // A replaced card counts only beside its holder's name, because it may have been a slip.
    let mut former_holders = Vec::new();
    for person in called.iter().filter(|person| holders.iter().all(|holder| holder.id != person.id)) {
        former_holders.extend(cards::is_former_card_of(rows, &person.id, given)?.then(|| person.clone()));
    }
    let is_replaced = !former_holders.is_empty();
    holders.append(&mut former_holders);
    let is_registered = !holders.is_empty();
    // One person's name with another's card is a slip, and either may be the right one.
    holders.retain(|holder| called.is_empty() || called.iter().any(|one| one.id == holder.id));
    let is_stranger = called.is_empty() && !is_registered;
    let mut meant = serving_people_with_cards(rows, if is_registered { holders } else { called }, at)?;
    let is_shared = meant.len() > 1;
    if !is_registered && !given.is_empty() {
        meant.retain(|(_, card)| card.is_none());
    }
    let known: Vec<_> = meant.iter().filter_map(|(_, card)| card.as_deref()).collect();
    if given.is_empty() && known.is_empty() {
        refuse!(FieldMissing, Cite::NONE, msg!("matter-officer-card-unknown", name), msg!("hint-matter-officer-names"));
    }
    let (name, certificate, known_by) = match &meant[..] {
        [] if is_registered => {
            let holder = cards.get(&fold_lookalikes(given)).and_then(|all| all.last()).map_or("", PrincipalId::as_str);
            let message = msg!("matter-officer-card-of-other", name, card = Message::quoted(given), holder);
            refuse!(InvalidArgument, Cite::NONE, message, msg!("hint-check-officer-card"))
        }
        [] if !is_stranger => {
            let message = msg!("matter-officer-card-differs", name, card = Message::quoted(given));
            refuse!(InvalidArgument, Cite::NONE, message, msg!("hint-matter-officer-names"))
        }
        [(id, Some(_))] if is_replaced && !is_shared => (id.to_string(), given.to_owned(), OfficerMatch::Register),
        [(id, Some(card))] if !is_shared => (id.to_string(), card.clone(), OfficerMatch::Register),
        [(id, None)] if !is_shared && id.as_str() == name => {
            (name, given.to_owned(), OfficerMatch::Name(fold_lookalikes(given)))
        }
        // An activity must have a card for each officer, so it gets those in question.
        _ if given.is_empty() => (name, format!("{}?", known.join("/")), OfficerMatch::SharedName),
        _ => (name, given.to_owned(), OfficerMatch::SharedName),
    };
    Ok((Officer { name, certificate }, meant.into_iter().map(|(id, _)| (id, known_by.clone())).collect()))
}

/// Everybody of a name. The register tells namesakes apart by an ending, as in 王伟2, 王伟B and 王伟（二中队）.
fn people_named(rows: &dyn Rows, name: &str) -> Result<Vec<PrincipalRow>, RowError> {
    // Rosters pad a name of two characters with a space, and hardly one that has an ending.
    let unpadded = name.replace(char::is_whitespace, "");
    let mut found = if unpadded == name { Vec::new() } else { people_named(rows, &unpadded)? };
    let Some(last) = name.chars().next_back() else { return Ok(Vec::new()) };
    let is_ending = |ending: &str| {
        ending.is_empty()
            || ending.starts_with('(')
            || (!last.is_ascii() && ending.starts_with(|letter: char| letter.is_ascii()))
            || (!last.is_ascii_digit() && ending.bytes().all(|byte| byte.is_ascii_digit()))
    };
    let end = [name.as_bytes(), &[u8::MAX]].concat();
    for (_, value) in rows.scan(PRINCIPALS.id, name.as_bytes(), Bound::Excluded(&end), limits::PAGE_ROWS_MAX)? {
        let row = PRINCIPALS.decode(&value)?;
        if row.id.as_str().strip_prefix(name).is_some_and(|ending| is_ending(&fold_lookalikes(ending)))
            && found.iter().all(|known| known.id != row.id)
        {
            found.push(row);
        }
    }
    Ok(found)
}

/// With their cards. Whoever had left by then counts only where nobody else does.
fn serving_people_with_cards(
    rows: &dyn Rows,
    mut people: Vec<PrincipalRow>,
    at: UnixMillis,
) -> Result<Vec<(PrincipalId, Option<String>)>, RowError> {
    let serves = |person: &PrincipalRow| person.revoked_at.is_none_or(|left| at <= left);
    if people.iter().any(serves) {
        people.retain(serves);
    }
    people.into_iter().map(|person| Ok((person.id.clone(), OFFICER_NUMBERS.read(rows, &person.id)?))).collect()
}

fn registered_officer_name(rows: &dyn Rows, said: &Officer) -> Result<Option<PrincipalId>, RowError> {
    said.name.parse().ok().map(|id: PrincipalId| names::registered_spelling(rows, &PRINCIPALS, &id)).transpose()
}
