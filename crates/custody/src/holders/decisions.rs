//! People's decisions about holders and their copies.

use minicbor::{Decode, Encode};
use strongroom_profile::act::Act;
use strongroom_types::{
    DeviceId, ItemDigest, Message, Reason, RecordSeq, Refusal, Role, Rule, UnitId, msg, named, rows::Rows, text,
};

use crate::{
    base::{
        check::{check_reason, join_names},
        scan,
        step::Stop,
    },
    field::{device::units::Camera, strays},
    holders::{self, COPIES, CopyOrder, CopyRow, HOLDERS, HolderId, HolderRow, ORDERED},
    item::{bytes, query::HoldQuery},
    keeping::{
        hold,
        standing::{self, AllowedReaders, ItemStatus},
    },
    registers::{
        access::{self, PrincipalRow},
        decision::Decision,
        freeze, two_person, unit,
        validity::{self, Stage},
    },
};

/// So many digests fit the page that is signed, and a record.
pub const ORDERED_MAX: usize = 100;

named! {
    /// An order that people can give about a copy.
    pub enum Verb {
        /// The secrecy office lets a withheld copy be sent.
        0 Release = "release",
        1 Resend = "resend",
        /// It may be the only copy, so it takes the custodian and the secrecy office.
        2 Erase = "erase",
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct OrderCopies {
    #[n(0)]
    pub holder: HolderId,
    #[n(1)]
    pub verb: Verb,
    #[n(2)]
    pub copies: Vec<ItemDigest>,
    #[n(3)]
    pub reason: String,
}

/// Says that a holder will not report again. It takes two people, each with this command.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CloseHolder {
    #[n(0)]
    pub holder: HolderId,
    /// The fate of its disk.
    #[n(1)]
    pub reason: String,
}

impl Verb {
    #[must_use]
    pub const fn act(self) -> Act {
        match self {
            Self::Release => Act::HolderRelease,
            Self::Resend => Act::HolderResend,
            Self::Erase => Act::HolderErase,
        }
    }
}

pub(crate) fn order_action_on_copies(decision: &mut Decision<'_>, command: &OrderCopies) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(command.verb.act())?;
    check_reason(&command.reason)?;
    if !(1..=ORDERED_MAX).contains(&command.copies.len()) {
        return Err(Refusal::invalid(msg!("copies-count-invalid", max = ORDERED_MAX)).into());
    }
    let mut holder = holders::read(&*decision.rows, &command.holder)?;
    let mut items = Vec::new();
    holder.check_within_unit(&by)?;
    for blake3 in &command.copies {
        let found = COPIES.read(&*decision.rows, &(holder.id.clone(), *blake3))?;
        let named = msg!("the-held-copy", copy = blake3.to_string(), holder = holder.id.to_string());
        let mut copy = found.ok_or_else(|| Refusal::not_found(named.clone()))?;
        let standing = standing::status_of_bytes(&*decision.rows, *blake3)?;
        let refuse =
            |message| Err(Refusal::new(Reason::WrongState, Rule::C4, message, msg!("hint-list-held-copies")).into());
        match (command.verb, copy.order) {
            (_, Some(CopyOrder::Erase(record) | CopyOrder::Discard(record))) => {
                return refuse(msg!("held-copy-to-be-erased", copy = named, record));
            }
            (Verb::Release, Some(CopyOrder::Withhold)) => {
                if let Some((ItemStatus::Stored(AllowedReaders::Secret(record)), item)) = standing {
                    let message = msg!("item-is-secret", item, record);
                    let remedy = msg!("hint-end-secrecy-of-item");
                    refuse!(WrongState, Rule::B10, message, remedy);
                }
                check_rights_over_camera_units(&*decision.rows, &by, &copy)?;
                bytes::SUSPECT.write(decision.rows, blake3, &false);
                copy.is_released = true;
            }
            (Verb::Release, _) => return refuse(msg!("held-copy-not-withheld", copy = named)),
            (Verb::Resend, Some(CopyOrder::Withhold)) => return refuse(msg!("held-copy-withheld", copy = named)),
            (Verb::Resend, _) if holder.is_console => return refuse(msg!("held-copy-at-console", copy = named)),
            (Verb::Resend, _) => copy.order = Some(CopyOrder::Resend),
            (Verb::Erase, _) => {
                match standing {
                    Some((ItemStatus::Lost(_), item)) => {
                        return refuse(msg!("held-copy-of-lost-item", copy = named, item));
                    }
                    Some((ItemStatus::Stored(_) | ItemStatus::Removed(_), _)) => {}
                    Some((ItemStatus::Disposed(_), _)) | None => {
                        check_rights_over_camera_units(&*decision.rows, &by, &copy)?;
                        refuse_erasing_held_copy(&*decision.rows, &holder, &copy, &named)?;
                    }
                }
                sign_erasure(decision, &by, &mut copy)?;
            }
        }
        items.extend(standing.map(|(_, item)| item));
        holders::write_or_remove_copy(decision.rows, &mut holder, *blake3, Some(copy))?;
    }
    let digests: Vec<_> = command.copies.iter().map(ItemDigest::to_string).collect();
    let facts = facts!(Holder = holder.id.to_string(), FieldValue = digests.join(" "), ReasonGiven = &command.reason);
    Ok(decision.append_record(command.verb.act(), Rule::C4, items, facts))
}

pub(crate) fn sign_holder_closure(decision: &mut Decision<'_>, command: &CloseHolder) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::HolderClose)?;
    check_reason(&command.reason)?;
    let mut row = holders::read(&*decision.rows, &command.holder)?;
    row.check_within_unit(&by)?;
    if row.is_given_up() {
        let message = msg!("holder-closed-already", holder = row.id.to_string());
        refuse!(WrongState, Rule::C4, message, msg!("hint-no-action-needed"));
    }
    if let [first] = &row.closed_by[..]
        && !validity::is_step_still_valid(&*decision.rows, Stage::Incomplete, first)?
    {
        row.closed_by.clear();
    }
    match row.closed_by.first() {
        Some(first) => access::require_different_person(&by.id, &first.by, msg!("lost-closure-same-person"))?,
        None => row.reason.clone_from(&command.reason),
    }
    row.closed_by.push(decision.new_disposal_step(&by.id));
    HOLDERS.write(decision.rows, &row.id, &row);
    let people: Vec<_> = row.closed_by.iter().map(|step| step.by.clone()).collect();
    let facts = facts!(
        Holder = row.id.to_string(),
        ReasonGiven = &command.reason,
        DecidedBy = join_names(&people),
        State = if row.is_given_up() { "closed" } else { "called lost" }
    );
    Ok(decision.append_record(Act::HolderClose, Rule::C4, Vec::new(), facts))
}

/// Every unit that a copy's camera has had. Its time is by a clock that nobody has checked, and cannot tell which.
fn past_and_present_camera_units(rows: &dyn Rows, copy: &CopyRow) -> Result<Vec<UnitId>, Stop> {
    let Some(said) = &copy.said.device else { return Ok(Vec::new()) };
    let camera = Camera::read(rows, &strays::resolve_device(rows, said)?)?;
    Ok(camera.iter().flat_map(Camera::past_and_present_units).cloned().collect())
}

/// A station has footage of any unit, which is not for the station's unit to decide on.
fn check_rights_over_camera_units(rows: &dyn Rows, by: &PrincipalRow, copy: &CopyRow) -> Result<(), Stop> {
    Ok(past_and_present_camera_units(rows, copy)?.iter().try_for_each(|unit| access::require_within_unit(by, unit))?)
}

/// Refuses to erase the only copy while a hold would cover its item, or while a restore may have lost that hold.
fn refuse_erasing_held_copy(rows: &dyn Rows, holder: &HolderRow, copy: &CopyRow, named: &Message) -> Result<(), Stop> {
    freeze::refuse_frozen(rows)?;
    let camera = copy.said.device.as_ref().map(|said| strays::resolve_device(rows, said)).transpose()?;
    let mut units = past_and_present_camera_units(rows, copy)?;
    units.extend(holder.unit.clone());
    let mut owners = Vec::new();
    for owner in &units {
        owners.push(owner.clone());
        owners.extend(unit::former_units(rows, &unit::current_successor(rows, owner)?.id)?);
        owners.extend(unit::succession_chain(rows, owner)?.into_iter().flat_map(|end| end.successors));
    }
    let would_cover = |query: &HoldQuery| {
        let is_camera = |held: &DeviceId| {
            camera.iter().chain(&copy.said.device).any(|own| text::are_lookalikes(own.as_str(), held.as_str()))
        };
        query.activity.is_none()
            && query.labels.is_empty()
            && query.text.is_empty()
            && query.device.as_ref().is_none_or(is_camera)
            && query
                .unit
                .as_ref()
                .zip(holder.unit.as_ref())
                .is_none_or(|(held, own)| held == own || owners.contains(held))
    };
    let Some(hold) = hold::holds_with_query(rows)?.into_iter().find(|hold| hold.queries.iter().any(would_cover)) else {
        return Ok(());
    };
    let message = msg!("held-copy-under-hold", copy = named.clone(), hold = hold.id);
    refuse!(HoldActive, Rule::G3, message, msg!("hint-release-copy-and-remove"))
}

/// Takes back a person's step that they have not signed.
pub(crate) fn drop_disowned_signature(rows: &mut dyn Rows, holder: &HolderId, step: RecordSeq) -> Result<(), Stop> {
    let mut row = holders::read(&*rows, holder)?;
    row.closed_by.retain(|signed| signed.seq != step);
    HOLDERS.write(rows, holder, &row);
    for blake3 in scan::values_under_prefix(&ORDERED, &*rows, holder)? {
        let copy = COPIES.read(&*rows, &(holder.clone(), blake3))?;
        if let Some(copy) = copy.filter(|copy| copy.erasure_begun.as_ref().is_some_and(|first| first.seq == step)) {
            holders::write_or_remove_copy(rows, &mut row, blake3, Some(CopyRow { erasure_begun: None, ..copy }))?;
        }
    }
    Ok(())
}

/// Takes one of the two steps. An office that signed long ago has to sign again.
fn sign_erasure(decision: &Decision<'_>, by: &PrincipalRow, copy: &mut CopyRow) -> Result<(), Stop> {
    let act = Act::HolderErase;
    let Some(first) = two_person::valid_first_signature(&*decision.rows, copy.erasure_begun.take(), decision.wall)?
    else {
        copy.erasure_begun = Some(decision.new_role_step(&by.id, by.role_for(act)));
        return Ok(());
    };
    let same_person = msg!("copy-erasure-needs-two-offices");
    let no_office = |open: &[Role]| access::role_refusal(by, Message::term(act.name()), open, Rule::C4);
    let second = two_person::check_and_build_next_office_step(
        decision,
        by,
        (act.roles(), Some(&first)),
        same_person,
        no_office,
    )?;
    copy.order = Some(CopyOrder::Discard(second.seq));
    Ok(())
}
