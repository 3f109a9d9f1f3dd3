//! The units that a camera has belonged to, and who may bring its footage in.

use strongroom_types::{
    DeviceId, PrincipalId, RecordSeq, Role, UnitId, UnixMillis,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        scan,
        step::Stop,
        subtable::{Number, Subtable},
    },
    field::device::{self, DEVICE_ENTRIES, row::DeviceEvent},
    item::Description,
    registers::{
        access::{PrincipalRow, require_within_unit},
        decision::Decision,
        equipment::{DEVICES, DeviceRow},
        unit::{self, UNITS},
    },
};

/// The moves in a device's register, oldest first, so that no seal has to read years of dockings.
const MOVES: Subtable<DeviceId, Vec<Move>> = Subtable::new(Number::DeviceMoves, "device_moves");

#[derive(Clone, Debug, minicbor::Encode, minicbor::Decode)]
pub(crate) struct Move {
    #[n(0)]
    from: UnitId,
    #[n(1)]
    at: UnixMillis,
    #[n(2)]
    seq: RecordSeq,
    /// Present where it was entered later than `at`.
    #[n(3)]
    entered_at: Option<UnixMillis>,
}

/// A registered camera with all the units that it has had.
#[derive(Clone, Debug)]
pub(crate) struct Camera {
    unit: UnitId,
    moves: Vec<Move>,
}

impl Camera {
    /// None for anything but a registered camera.
    pub(crate) fn read(rows: &(impl Rows + ?Sized), id: &DeviceId) -> Result<Option<Self>, RowError> {
        read_registered_camera(rows, id)?
            .map(|row| Ok(Self { unit: row.unit, moves: read_unit_moves(rows, id)? }))
            .transpose()
    }

    /// As it was at a seal. No later move concerns what was sealed then, whatever the camera's clock said, unless the
    /// move is backdated to before the seal.
    pub(crate) fn rewind_to_seal(mut self, seq: RecordSeq, sealed_at: UnixMillis) -> Self {
        let is_later = |last: &mut Move| last.seq > seq && (last.entered_at.is_none() || last.at > sealed_at);
        while let Some(later) = self.moves.pop_if(is_later) {
            self.unit = later.from;
        }
        self
    }

    pub(crate) const fn has_moved(&self) -> bool {
        !self.moves.is_empty()
    }

    pub(crate) fn past_and_present_units(&self) -> impl Iterator<Item = &UnitId> {
        self.moves.iter().map(|one| &one.from).chain([&self.unit])
    }

    /// Its unit at a time. A merger rewrites no device, so a unit that had ended by then stands for its successor.
    pub(crate) fn unit_at(&self, rows: &(impl Rows + ?Sized), at: UnixMillis) -> Result<UnitId, RowError> {
        let named = self.moves.iter().find(|one| at < one.at).map_or(&self.unit, |one| &one.from);
        unit_or_successor_at(rows, named, at)
    }

    /// The units that the register showed for a time until a move was backdated over it.
    pub(crate) fn units_before_backdating(
        &self,
        rows: &(impl Rows + ?Sized),
        at: UnixMillis,
    ) -> Result<Vec<UnitId>, RowError> {
        let backdated =
            self.moves.iter().filter(|one| one.entered_at.is_some_and(|entered| (one.at..=entered).contains(&at)));
        backdated.map(|one| unit_or_successor_at(rows, &one.from, at)).collect()
    }
}

impl Move {
    pub(crate) const fn moved_at(&self) -> UnixMillis {
        self.at
    }
}

/// Refuses a sender who has nothing to do with this footage (`OUTSIDE_UNIT`). A station serves every registered camera.
/// People serve those of their unit, also for what a camera recorded before it came to them.
pub fn check_sender_may_ingest(
    rows: &(impl Rows + ?Sized),
    sender: &PrincipalRow,
    about: &Description,
) -> Result<(), Stop> {
    match require_within_unit(sender, &about.unit) {
        Err(refusal) if !may_ingest_from_camera(rows, sender, &about.device)? => Err(refusal.into()),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Whether this is a registered camera, and the sender a station or somebody of its unit.
pub fn may_ingest_from_camera(
    rows: &(impl Rows + ?Sized),
    sender: &PrincipalRow,
    id: &DeviceId,
) -> Result<bool, RowError> {
    Ok(read_registered_camera(rows, id)?
        .is_some_and(|row| sender.roles.contains(&Role::Station) || sender.covers_unit(&row.unit)))
}

/// Gives a device to another unit, under the record that is appended next. It counts from now, or `since` then.
pub(crate) fn change_unit(
    decision: &mut Decision<'_>,
    mut row: DeviceRow,
    to: &UnitId,
    by: Option<PrincipalId>,
    since: Option<UnixMillis>,
) -> Result<(), RowError> {
    let from = std::mem::replace(&mut row.unit, to.clone());
    let mut moves = read_unit_moves(&*decision.rows, &row.id)?;
    let at = since.unwrap_or(decision.wall);
    let entered_at = since.map(|_| decision.wall);
    moves.push(Move { from: from.clone(), at, seq: decision.next_seq(), entered_at });
    MOVES.write(decision.rows, row.id.clone(), &moves);
    DEVICES.write(decision.rows, &row.id, &row);
    let mut custody = device::read_custody_row(decision.rows, &row.id)?;
    device::append_plain_entry(decision, &row.id, &mut custody, by, DeviceEvent::UnitMoved(from, to.clone()));
    device::write_custody_row(decision.rows, &row.id, &custody);
    Ok(())
}

/// Stores the moves of a camera at its first seal, so that they are searched for only once.
pub(crate) fn store_unit_moves_if_absent(rows: &mut dyn Rows, id: &DeviceId) -> Result<(), RowError> {
    if MOVES.read(rows, id.clone())?.is_none()
        && let Some(camera) = Camera::read(rows, id)?
    {
        MOVES.write(rows, id.clone(), &camera.moves);
    }
    Ok(())
}

pub(crate) fn read_unit_moves(rows: &(impl Rows + ?Sized), id: &DeviceId) -> Result<Vec<Move>, RowError> {
    if let Some(moves) = MOVES.read(rows, id.clone())? {
        return Ok(moves);
    }
    // Moves that have no row are from before rules version 6, when only the split of a unit moved a device.
    if scan::values_under_prefix(&UNITS, rows, &())?
        .iter()
        .flat_map(|row| &row.ended)
        .all(|end| end.successors.len() < 2)
    {
        return Ok(Vec::new());
    }
    let moves = scan::values_under_prefix(&DEVICE_ENTRIES, rows, id)?.into_iter().filter_map(|entry| {
        let DeviceEvent::UnitMoved(from, _) = entry.what else { return None };
        Some(Move { from, at: entry.at, seq: entry.seq, entered_at: None })
    });
    Ok(moves.collect())
}

fn unit_or_successor_at(rows: &(impl Rows + ?Sized), named: &UnitId, at: UnixMillis) -> Result<UnitId, RowError> {
    let ended = unit::succession_chain(rows, named)?.into_iter().rfind(|end| end.at <= at);
    Ok(ended.and_then(|end| end.successors.into_iter().next()).unwrap_or_else(|| named.clone()))
}

fn read_registered_camera(rows: &(impl Rows + ?Sized), id: &DeviceId) -> Result<Option<DeviceRow>, RowError> {
    Ok(DEVICES.read(rows, id)?.filter(|row| row.device_type.is_recording_device()))
}
