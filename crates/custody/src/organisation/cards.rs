//! A person's law-enforcement card 执法证号 after the registration: a recruit's first one, or a renewed one.
//!
//! A replaced card is remembered, because case systems send the matters of its time again.

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{
    Cite, Message, PrincipalId, RecordSeq, Refusal, Rule, msg,
    rows::{RowError, Rows, Table},
    text::fold_lookalikes,
};

use crate::{
    base::{
        check::{check_reason, check_text_length},
        scan,
        step::Stop,
        subtable::{Number, Subtable},
    },
    registers::{
        access::{PRINCIPALS, check_rights_over_unit_or_agency, read_active_principal},
        decision::Decision,
    },
};

/// A person's earlier cards by their folded numbers, the latest last.
const FORMER_CARDS: Subtable<PrincipalId, Vec<String>> = Subtable::new(Number::FormerCards, "former_cards");

/// A card is valid for years, so this is more than a working life has.
const FORMER_CARDS_MAX: usize = 16;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SetCard {
    #[n(0)]
    pub principal: PrincipalId,
    #[n(1)]
    pub card: String,
    #[n(2)]
    pub reason: String,
}

pub(crate) fn set_officer_card_number(decision: &mut Decision<'_>, command: &SetCard) -> Result<RecordSeq, Stop> {
    let security = decision.authorize(Act::PrincipalCard)?;
    check_text_length(msg!("the-officer-certificate-number"), &command.card)?;
    check_reason(&command.reason)?;
    let person = read_active_principal(decision, &command.principal)?;
    check_rights_over_unit_or_agency(&security, person.unit.as_ref())?;
    if !person.roles.iter().any(|role| role.is_person()) {
        return Err(Refusal::invalid(msg!("officer-card-of-no-person", name = person.id)).into());
    }
    let card = command.card.trim();
    // A word such as 办理中 would give its holder the matters of all who wait for a card.
    if !fold_lookalikes(card).contains(|letter: char| letter.is_ascii_digit()) {
        let message = msg!("officer-card-no-number", card = Message::quoted(card));
        refuse!(InvalidArgument, Cite::NONE, message, msg!("hint-check-officer-card"));
    }
    let holders = holders_by_card_number(&*decision.rows)?.remove(&fold_lookalikes(card)).unwrap_or_default();
    refuse_card_in_use(&*decision.rows, card, &holders)?;

    let before = OFFICER_NUMBERS.read(&*decision.rows, &person.id)?;
    if let Some(before) = &before {
        let mut former = FORMER_CARDS.read(&*decision.rows, person.id.clone())?.unwrap_or_default();
        former.push(fold_lookalikes(before));
        former.drain(..former.len().saturating_sub(FORMER_CARDS_MAX));
        FORMER_CARDS.write(decision.rows, person.id.clone(), &former);
    }
    OFFICER_NUMBERS.write(decision.rows, &person.id, &card.to_owned());
    let facts = facts!(
        Principal = person.id.as_str(),
        Before = before.as_deref().unwrap_or_default(),
        After = card,
        ReasonGiven = command.reason.as_str()
    );
    Ok(decision.append_record(Act::PrincipalCard, Rule::C5, Vec::new(), facts))
}

/// Refuses a card that one of its holders still has.
pub(super) fn refuse_card_in_use(rows: &dyn Rows, card: &str, holders: &[PrincipalId]) -> Result<(), Stop> {
    for name in holders {
        if PRINCIPALS.read(rows, name)?.is_some_and(|holder| holder.revoked_at.is_none()) {
            let message = msg!("officer-card-taken", card = Message::quoted(card), name);
            refuse!(AlreadyExists, Cite::NONE, message, msg!("hint-check-officer-card"));
        }
    }
    Ok(())
}

/// Whether the person had this card before the present one.
pub(crate) fn is_former_card_of(rows: &dyn Rows, person: &PrincipalId, card: &str) -> Result<bool, RowError> {
    Ok(FORMER_CARDS.read(rows, person.clone())?.is_some_and(|former| former.contains(&fold_lookalikes(card))))
}

/// The numbers of law-enforcement cards, which the form of a visit offers.
pub const OFFICER_NUMBERS: Table<PrincipalId, String> = Table::new(227, "officer_numbers");

pub(crate) fn holders_by_card_number(rows: &dyn Rows) -> Result<CardHolders, RowError> {
    let mut holders = CardHolders::new();
    for row in scan::rows_with_keys(&OFFICER_NUMBERS, rows, &()) {
        let (key, card) = row?;
        let corrupt = |_| RowError::Corrupt { table: OFFICER_NUMBERS.name, detail: "a key is no name".to_owned() };
        let holder = String::from_utf8_lossy(&key).trim_end_matches('\0').parse().map_err(corrupt)?;
        holders.entry(fold_lookalikes(&card)).or_default().push(holder);
    }
    Ok(holders)
}

/// Who has or had each card, by its folded number.
pub(crate) type CardHolders = BTreeMap<String, Vec<PrincipalId>>;
