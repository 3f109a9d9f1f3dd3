//! A holder's report of its copies. Only an ordered erasure and the return of a removed secret leave a record.

use minicbor::{Decode, Encode};
use strongroom_profile::act::Act;
use strongroom_types::{
    DeviceId, ItemDigest, ItemId, PrincipalId, RecordSeq, Refusal, Role, Rule, UnitId, UnixMillis, limits, msg,
    rows::Table,
};

use crate::{
    base::{record::Fact, step::Stop},
    holders::{self, COPIES, CopyOrder, CopyRow, HOLDERS, HolderId, HolderRow},
    item::{self, bytes, trace},
    keeping::standing::{self, ItemStatus},
    registers::{access::PrincipalRow, decision::Decision},
};

/// Where the bytes of each removed item were seen again, the last time for each sender and device.
pub const SIGHTINGS: Table<(ItemId, PrincipalId, DeviceId), SecretSighting> = Table::new(210, "sightings");

/// Names the call in the refusal of a sender who has a file, and asks whether the cluster still has its item.
pub const CHECK_OF_FILE: &str = "receipt.fetch check_stored";

/// Folders that one station or console can have had.
const FOLDERS_MAX: usize = 256;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ReportCopies {
    /// The random name of the holder's folder.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub store: [u8; 16],
    /// Naming a copy again says that it was sent again as ordered.
    #[n(1)]
    pub held: Vec<HeldCopy>,
    #[n(2)]
    pub erased: Vec<ItemDigest>,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct HeldCopy {
    #[n(0)]
    pub blake3: ItemDigest,
    #[n(1)]
    pub size_bytes: u64,
    /// The camera, as far as a station knows it.
    #[n(2)]
    pub device: Option<DeviceId>,
    #[n(3)]
    pub is_companion: bool,
    /// Whether its camera was sealed as a suspected state secret before it was sent.
    #[n(4)]
    pub is_suspect: bool,
    /// By the camera's clock, so that people can tell copies apart.
    #[n(5)]
    pub recorded_start: Option<UnixMillis>,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SecretSighting {
    /// The item that was removed.
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub unit: Option<UnitId>,
    #[n(2)]
    pub by: PrincipalId,
    #[n(3)]
    pub device: Option<DeviceId>,
    #[n(4)]
    pub at: UnixMillis,
    #[n(5)]
    pub seq: RecordSeq,
}

impl HeldCopy {
    pub(super) const fn is_digest_enough_to_identify(&self) -> bool {
        bytes::are_enough_to_identify(self.size_bytes, self.is_companion)
    }
}

pub(crate) fn apply_copies_report(decision: &mut Decision<'_>, command: &ReportCopies) -> Result<u32, Stop> {
    let by = decision.authorize(Act::HolderReport)?;
    let count = command.held.len() + command.erased.len();
    if count > limits::PAGE_ROWS_MAX {
        return Err(Refusal::invalid(msg!("copies-too-many", max = limits::PAGE_ROWS_MAX)).into());
    }
    let mut holder = open_or_reopen_holder(decision, &by, command.store)?;
    let mut erased_count = 0_u64;
    let mut items = Vec::new();
    for blake3 in &command.erased {
        let copy = COPIES.read(&*decision.rows, &(holder.id.clone(), *blake3))?;
        if let Some(CopyOrder::Erase(_) | CopyOrder::Discard(_)) = copy.and_then(|copy| copy.order) {
            erased_count += 1;
            items.extend(standing::status_of_bytes(&*decision.rows, *blake3)?.map(|(_, item)| item));
        }
        holders::write_or_remove_copy(decision.rows, &mut holder, *blake3, None)?;
    }
    if erased_count > 0 {
        let facts = facts!(Holder = holder.id.to_string(), Count = erased_count);
        decision.append_record(Act::HolderErased, Rule::C4, items, facts);
    }
    for said in &command.held {
        let copy = match COPIES.read(&*decision.rows, &(holder.id.clone(), said.blake3))? {
            Some(known) => {
                let said = HeldCopy { is_suspect: said.is_suspect || known.said.is_suspect, ..said.clone() };
                CopyRow { said, order: known.order.filter(|order| *order != CopyOrder::Resend), ..known }
            }
            None => new_copy_row_noting_sighting(decision, &by, said)?,
        };
        if said.is_suspect && said.is_digest_enough_to_identify() && !copy.is_released {
            bytes::SUSPECT.write(decision.rows, &said.blake3, &true);
        }
        holders::write_or_remove_copy(decision.rows, &mut holder, said.blake3, Some(copy))?;
    }
    Ok(u32::try_from(count).expect("at most a page"))
}

/// Tells the secrecy office that somebody has the bytes of a removed item.
pub(crate) fn record_secret_sighting(
    decision: &mut Decision<'_>,
    item: ItemId,
    by: &PrincipalId,
    device: Option<&DeviceId>,
) -> Result<(), Stop> {
    let mut facts = facts!(Principal = by);
    facts.extend(device.map(|device| (Fact::Device, device.into())));
    let seq = decision.append_record(Act::SecretSighted, Rule::B10, vec![item], facts);
    let unit = item::unit_of(&*decision.rows, item)?;
    let row = SecretSighting { item, unit, by: by.clone(), device: device.cloned(), at: decision.wall, seq };
    let device = device.cloned().unwrap_or_else(|| DeviceId::DESK.parse().expect("it is a name"));
    SIGHTINGS.write(decision.rows, &(item, by.clone(), device), &row);
    Ok(())
}

/// Takes the refused check of a file as a sighting. Such a sender knows the file's receipt, and so uploads nothing.
pub(crate) fn record_sighting_if_item_removed(
    decision: &mut Decision<'_>,
    item: ItemId,
    by: &PrincipalId,
) -> Result<(), Stop> {
    let rows = &*decision.rows;
    let is_removed = matches!(standing::item_status(rows, item)?, Some(ItemStatus::Removed(_)));
    let was = match trace::read_item_or_trace(rows, item)? {
        Some(gone) if is_removed => gone.item,
        _ => return Ok(()),
    };
    // A station also checks the copy in its spool, which the removal lists and has erased.
    let is_registered =
        holders::holders_of_bytes(rows, was.original.blake3)?.iter().any(|holder| holder.principal == *by);
    // An auditor checks receipts without their files.
    let roles = crate::registers::access::read_principal(rows, by)?.map(|who| who.roles).unwrap_or_default();
    let may_upload = Act::ItemSeal.roles().iter().any(|role| roles.contains(role));
    if is_registered
        || !may_upload
        || !bytes::are_enough_to_identify(was.original.size_bytes, was.description.is_companion())
    {
        return Ok(());
    }
    record_secret_sighting(decision, item, by, None)
}

fn new_copy_row_noting_sighting(
    decision: &mut Decision<'_>,
    by: &PrincipalRow,
    said: &HeldCopy,
) -> Result<CopyRow, Stop> {
    let mut is_suspect = said.is_suspect;
    let seq = decision.next_seq();
    if said.is_digest_enough_to_identify() {
        if let Some((ItemStatus::Removed(_), item)) = standing::status_of_bytes(&*decision.rows, said.blake3)? {
            record_secret_sighting(decision, item, &by.id, said.device.as_ref())?;
        }
        // No station sends a copy that one station has withheld.
        is_suspect |= bytes::SUSPECT.read(&*decision.rows, &said.blake3)? == Some(true);
    }
    let said = HeldCopy { is_suspect, ..said.clone() };
    Ok(CopyRow {
        said,
        since: decision.wall,
        seq,
        order: None,
        is_released: false,
        erasure_begun: None,
        executions: Vec::new(),
    })
}

/// The caller's folder of this name. One that was given up is open again.
fn open_or_reopen_holder(decision: &mut Decision<'_>, by: &PrincipalRow, store: [u8; 16]) -> Result<HolderRow, Stop> {
    let folders = holders::holders_of_principal(&*decision.rows, &by.id)?;
    let known = folders.iter().find(|row| row.store == store);
    if known.is_none() && folders.len() >= FOLDERS_MAX {
        let message = msg!("holder-too-many-folders", principal = by.id, max = FOLDERS_MAX);
        refuse!(WrongState, Rule::C4, message, msg!("hint-register-machine-under-new-name"));
    }
    let row = HolderRow {
        id: known.map_or_else(
            || HolderId { principal: by.id.clone(), number: folders.len() as u64 + 1 },
            |row| row.id.clone(),
        ),
        store,
        is_console: !by.roles.contains(&Role::Station),
        unit: by.unit.clone(),
        reported_at: decision.wall,
        copies: known.map_or(0, |row| row.copies),
        to_erase: known.map_or(0, |row| row.to_erase),
        closed_by: Vec::new(),
        reason: String::new(),
    };
    HOLDERS.write(decision.rows, &row.id, &row);
    Ok(row)
}
