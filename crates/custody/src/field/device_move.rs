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
pub(crate) fn give(decision: &mut Decision<'_>, command: &MoveDevice) -> Result<RecordSeq, Stop> {
    let (custodian, MoveDevice { device: id, to, reason, since }) = (decision.authorize(Act::DeviceMove)?, command);
    check_reason(reason)?;
    let (device, mut row) = device::own(decision, &custodian, id)?;
    let rows = &*decision.rows;
    let rule = in_force::rule_of(rows, &device.unit, Topic::DeviceCustody)?;
    keeper::require(rows, &custodian, &device.unit, &row, decision.wall)?;
    unit::live(rows, to)?;
    if unit::same(rows, &device.unit, to)? {
        refuse!(
            WrongState,
            &rule,
            msg!("device-in-unit-already", device = id, unit = to),
            msg!("hint-no-action-needed")
        );
    }
    let moves = units::moves(rows, id)?;
    if moves.len() >= MOVES_MAX {
        return Err(Refusal::invalid(msg!("device-too-many-moves", max = MOVES_MAX)).into());
    }
    if let Some(since) = since {
        let earliest = moves.last().map_or(owner::registered_at(rows, id)?, units::Move::at);
        if !(earliest..=decision.wall).contains(since) {
            let message = msg!("device-move-time-invalid", device = id, time = *since, earliest);
            refuse!(InvalidArgument, &rule, message, msg!("hint-give-time-of-move"));
        }
    }
    let works_there =
        |person: &PrincipalId| access::principal(rows, person).map(|row| row.is_some_and(|row| row.covers(to)));
    let may_go = match &row.place {
        DeviceLocation::Store => true,
        // Anybody else could no longer return it.
        DeviceLocation::Person(holder) => works_there(holder)?,
        DeviceLocation::Repair(_) | DeviceLocation::Lost(_) | DeviceLocation::Sealed(..) => false,
    };
    if !may_go || row.offer.is_some() {
        return Err(device::wrong_place(id, &row, msg!("device-move-not-in-store"), &rule).into());
    }
    if row.custodian.as_ref().map(works_there).transpose()? == Some(false) {
        row.custodian = None;
        device::write(decision.rows, id, &row);
    }
    let mut facts = facts!(..device::facts(id, &device), ToUnit = to, ReasonGiven = reason);
    facts.extend(Fact::From.optional(*since));
    units::change(decision, device, to, Some(custodian.id), *since)?;
    notice_list::give(decision, to, "DEVICE_RECEIVED", None, Some(id))?;
    Ok(decision.record(Act::DeviceMove, &rule, Vec::new(), facts))
}
