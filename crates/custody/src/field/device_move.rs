//! A device moves to another unit 调拨. What it has recorded so far stays the old unit's, also if it is still on the card.
//!
//! A backdated move leaves what is sealed where it is. Two people refile that, see [`crate::ingest::refiling`].

use strongroom_profile::{act::Act, topic::Topic};
use strongroom_types::{DeviceId, PrincipalId, RecordSeq, Refusal, UnitId, UnixMillis, msg};

use crate::{
    base::{check::check_reason, record::Fact, step::Stop},
    field::{
        device::{self, row::DeviceLocation, units},
        keeper, notice_list, owner,
    },
    registers::{access, decision::Decision, unit},
    rulebook::in_force,
};

/// Every seal reads the moves of its camera.
const MOVES_MAX: usize = 1000;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct MoveDevice {
    #[n(0)]
    pub device: DeviceId,
    #[n(1)]
    pub to: UnitId,
    #[n(2)]
    pub reason: String,
    /// When it changed hands, if that was before now.
    #[n(3)]
    pub since: Option<UnixMillis>,
}

/// The custodian gives the device away, and the head of its new unit is told.
pub(crate) fn give_device_to_unit(decision: &mut Decision<'_>, command: &MoveDevice) -> Result<RecordSeq, Stop> {
    let custodian = decision.authorize(Act::DeviceMove)?;
    let MoveDevice { device: id, to, reason, since } = command;
    check_reason(reason)?;
    let (device, mut row) = device::read_if_in_callers_unit(decision, &custodian, id)?;
    let rows = &*decision.rows;
    let rule = in_force::unit_citation_for_topic(rows, &device.unit, Topic::DeviceCustody)?;
    keeper::refuse_if_other_custodian_named(rows, &custodian, &device.unit, &row, decision.wall)?;
    unit::read_live(rows, to)?;
    if unit::is_same_unit(rows, &device.unit, to)? {
        refuse!(
            WrongState,
            &rule,
            msg!("device-in-unit-already", device = id, unit = to),
            msg!("hint-no-action-needed")
        );
    }
    let moves = units::read_unit_moves(rows, id)?;
    if moves.len() >= MOVES_MAX {
        return Err(Refusal::invalid(msg!("device-too-many-moves", max = MOVES_MAX)).into());
    }
    if let Some(since) = since {
        let earliest = moves.last().map_or(owner::device_registration_time(rows, id)?, units::Move::moved_at);
        if !(earliest..=decision.wall).contains(since) {
            let message = msg!("device-move-time-invalid", device = id, time = *since, earliest);
            refuse!(InvalidArgument, &rule, message, msg!("hint-give-time-of-move"));
        }
    }
    let works_there = |person: &PrincipalId| {
        access::read_principal(rows, person).map(|row| row.is_some_and(|row| row.covers_unit(to)))
    };
    let may_go = match &row.place {
        DeviceLocation::Store => true,
        // Anybody else could no longer return it.
        DeviceLocation::Person(holder) => works_there(holder)?,
        DeviceLocation::Repair(_) | DeviceLocation::Lost(_) | DeviceLocation::Sealed(..) => false,
    };
    if !may_go || row.offer.is_some() {
        return Err(device::wrong_state_refusal(id, &row, msg!("device-move-not-in-store"), &rule).into());
    }
    if row.custodian.as_ref().map(works_there).transpose()? == Some(false) {
        row.custodian = None;
        device::write_custody_row(decision.rows, id, &row);
    }
    let mut facts = facts!(..device::device_facts(id, &device), ToUnit = to, ReasonGiven = reason);
    facts.extend(Fact::From.pair_with_value_if_some(*since));
    units::change_unit(decision, device, to, Some(custodian.id), *since)?;
    notice_list::add_notice(decision, to, "DEVICE_RECEIVED", None, Some(id))?;
    Ok(decision.append_record(Act::DeviceMove, &rule, Vec::new(), facts))
}
