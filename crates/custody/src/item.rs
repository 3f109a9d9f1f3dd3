//! Sealed items 资料: what is stored of each. Its original cannot be touched, and its first words stay.

pub mod bytes;
pub(crate) mod companion;
pub mod derived;
pub(crate) mod ending;
pub(crate) mod history;
pub mod index;
pub mod loss;
pub mod manifest;
pub mod query;
pub mod quota;
pub mod recording;
pub mod sm3;
pub mod tombstone;
pub mod trace;
pub mod words;

use std::collections::BTreeMap;

use minicbor::bytes::ByteVec;
use strongroom_types::{
    ActivityId, DeviceId, ItemDigest, ItemId, MediaType, PrincipalId, ProfileName, Reason, RecordSeq, Refusal, Rule,
    Sha256Digest, UnitId, UnixMillis,
    media_facts::{FileDescription, Finding, MediaFacts, Pause},
    msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::step::Stop,
    item::recording::{MemberRelation, Recording},
    rulebook::minimum_retention::Retention,
};

pub const ITEMS: Table<ItemId, ItemRow> = Table::new(8, "items");

/// Wrapped item keys. The metastore keeps this table in a column family of its own.
pub const ITEM_KEYS: Table<ItemId, ByteVec> = Table::new(9, "item_keys");

/// Items of a unit, newest first: the second part of the key is [`newest_first_key`](crate::base::cluster::newest_first_key) of the seal's sequence.
pub const ITEMS_BY_UNIT: Table<(UnitId, u64), ItemId> = Table::new(10, "items_by_unit");

/// Records that speak of an item.
pub const RECORDS_BY_ITEM: Table<(ItemId, RecordSeq), ()> = Table::new(16, "records_by_item");

/// An earlier device time (before 2001 in Beijing) is that of a clock that was never set: they begin in 1970, 1980 or 2000.
pub const DEVICE_TIME_MIN: UnixMillis = UnixMillis(978_278_400_000);

/// The finding of footage that comes again after its disposal.
pub const RETURNED: &str = "DISPOSED_BEFORE";

/// The finding of an item that was disposed of or removed in a history which a restore lost.
pub const ERASED: &str = "ERASED_BEFORE_RESTORE";

/// Catalogue data of an original, sent before its bytes.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Description {
    #[n(0)]
    pub device: DeviceId,
    /// Unit that recorded it.
    #[n(1)]
    pub unit: UnitId,
    /// File name on the device, as people read it.
    #[n(2)]
    pub file_name: String,
    /// Start by the device's clock.
    #[n(3)]
    pub recorded_start: UnixMillis,
    /// End by the device's clock.
    #[n(4)]
    pub recorded_end: UnixMillis,
    #[n(5)]
    pub activity: Option<ActivityId>,
    /// Labels known at docking.
    #[n(6)]
    pub labels: BTreeMap<String, String>,
    /// Its media type, where the station says so (R-000-2).
    #[n(7)]
    pub media_type: Option<MediaType>,
    /// The device's signature or digest, where it did (R-001-7).
    #[n(8)]
    pub device_proof: Option<DeviceProof>,
    /// The file name byte for byte, where it is no UTF-8: cameras and old archives write GBK.
    #[n(9)]
    pub file_name_bytes: Option<ByteVec>,
    /// Present where it is no original, and was made of one.
    #[n(10)]
    pub derived: Option<Box<derived::Derivation>>,
    /// The facts that the sender read of the file, and where the times and the type came from.
    #[n(11)]
    pub facts: Option<Box<MediaFacts>>,
}

impl Description {
    /// Takes the times, the type and the facts that a node has read in the file.
    pub fn fill_from_file(&mut self, FileDescription { start, end, media_type, facts }: FileDescription) {
        (self.recorded_start, self.recorded_end) = (start, end);
        (self.media_type, self.facts) = (media_type, Some(Box::new(facts)));
    }

    /// Whether it is a paper, and no recording of a device: scanned at a desk, or sent by a station.
    #[must_use]
    pub fn is_paper_document(&self) -> bool {
        self.media_type == Some(MediaType::Document)
    }

    /// Whether it is a log, a track or a preview beside the recordings.
    #[must_use]
    pub fn is_companion(&self) -> bool {
        self.facts.as_ref().is_some_and(|facts| facts.is_companion)
    }

    /// Whether it came from an old store.
    #[must_use]
    pub fn is_from_old_store(&self) -> bool {
        self.sender_reported_findings().any(|finding| finding == Finding::TakenOver)
    }

    /// The findings that its sender reported.
    pub fn sender_reported_findings(&self) -> impl Iterator<Item = Finding> {
        self.facts.iter().flat_map(|facts| facts.findings.iter().copied())
    }

    #[must_use]
    pub fn pauses(&self) -> &[Pause] {
        self.facts.as_ref().map_or(&[], |facts| &facts.pauses)
    }

    /// The dark and the silent stretches that its sender reported.
    pub fn dark_and_silent_spans(&self) -> impl Iterator<Item = (&'static str, &[Pause])> {
        self.facts.iter().flat_map(|facts| facts.dark_and_silent_stretches())
    }

    /// Whether it is film or sound, and so counts as recorded time. Senders need not give a type.
    #[must_use]
    pub fn is_video_or_audio(&self) -> bool {
        let media_type = self.media_type.or_else(|| MediaType::from_file_name(&self.file_name));
        !self.is_companion() && media_type.is_some_and(MediaType::has_duration)
    }

    /// None where it is unknown: a recording does not end when it starts, or before.
    #[must_use]
    pub fn length_ms(&self) -> Option<i64> {
        Some(self.recorded_end.ms_since(self.recorded_start)).filter(|ms| *ms > 0)
    }
}

/// A device's proof of its own recording: a signature or a digest. It is kept as it came, and nothing here judges it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DeviceProof {
    /// In which form, such as `gb35114` or `sha256`.
    #[n(0)]
    pub scheme: String,
    #[n(1)]
    pub value: ByteVec,
}

/// The end of a completely received original.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReceivedOriginal {
    #[n(0)]
    pub size_bytes: u64,
    /// BLAKE3, merged from the manifest's subtree values.
    #[n(1)]
    pub blake3: ItemDigest,
    /// SHA-256.
    #[n(2)]
    pub sha256: Sha256Digest,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ItemRow {
    /// Catalogue data as the sender gave it, with corrections applied.
    #[n(0)]
    pub description: Description,
    /// Length and digests.
    #[n(1)]
    pub original: ReceivedOriginal,
    #[n(2)]
    pub sent_by: PrincipalId,
    /// Wall time of the seal.
    #[n(3)]
    pub sealed_at: UnixMillis,
    /// Record of the seal.
    #[n(4)]
    pub seq: RecordSeq,
    /// Why and how long it is kept.
    #[n(5)]
    pub retention: Retention,
    /// Labels with every value they had, oldest first.
    #[n(6)]
    pub labels: BTreeMap<String, Vec<LabelValue>>,
    /// True until it is released from quarantine (R-001-5).
    #[n(7)]
    pub quarantined: bool,
    /// Findings, such as `CLOCK_FAULT` (G4).
    #[n(8)]
    pub findings: Vec<String>,
    /// Later statements about it, oldest first.
    #[n(9)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub statements: Vec<EarlierDescription>,
    /// If it has been filed under a camera since its seal: the number that it was sealed with, and the cameras that had that before.
    #[n(10)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub filed_before: Vec<DeviceId>,
    /// Its moves to another unit, oldest first.
    #[n(11)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub refilings: Vec<Refiling>,
}

/// An item's move to another unit.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Refiling {
    #[n(0)]
    pub from: UnitId,
    /// That of the new unit: its floor is one more that the item has.
    #[n(1)]
    pub profile: ProfileName,
    #[n(2)]
    pub version: u64,
    #[n(3)]
    pub seq: RecordSeq,
}

impl ItemRow {
    /// Every unit that it has been filed under, oldest first.
    pub(crate) fn past_and_present_units(&self) -> impl Iterator<Item = &UnitId> {
        self.refilings.iter().map(|one| &one.from).chain([&self.description.unit])
    }

    /// Whether its bytes had been disposed of before it came.
    #[must_use]
    pub fn has_returned_after_disposal(&self) -> bool {
        self.findings.iter().any(|finding| finding == RETURNED || finding == ERASED)
    }

    /// Whether nobody here answers for it: it was taken over, or reports count the item that first had its bytes.
    #[must_use]
    pub fn is_left_out_of_reports(&self) -> bool {
        self.description.is_from_old_store() || self.is_resealed_after_disposal()
    }

    /// Whether `other` is the same recording, and one that reports count. Where two cameras are named for the same
    /// bytes, nobody knows yet whose recording it is, so it counts for both.
    pub(crate) fn is_repeat_of(&self, other: &Self) -> bool {
        self.original.blake3 == other.original.blake3
            && bytes::are_enough_to_identify(self.original.size_bytes, false)
            && self.description.device == other.description.device
            && !other.is_left_out_of_reports()
    }

    /// Whether another item had its bytes, and was disposed of.
    pub(crate) fn is_resealed_after_disposal(&self) -> bool {
        self.findings.iter().any(|finding| finding == RETURNED)
    }

    /// Whether it is here only because a restore has undone its erasure, and nobody has decided to keep it.
    #[must_use]
    pub fn was_erased_before_restore(&self) -> bool {
        self.quarantined && self.findings.iter().any(|finding| finding == ERASED)
    }

    /// The description with the device, the unit, the times and the type that its receipt has.
    #[must_use]
    pub fn description_as_sealed(&self) -> Description {
        let mut now = self.description.clone();
        now.device = self.filed_before.first().cloned().unwrap_or(now.device);
        now.unit = self.past_and_present_units().next().cloned().unwrap_or(now.unit);
        let Some(first) = self.statements.iter().find(|statement| statement.is_replaced) else { return now };
        Description { recorded_start: first.start, recorded_end: first.end, media_type: first.media_type, ..now }
    }
}

/// Values that a correction replaced, or those under which the same recording came again.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct EarlierDescription {
    #[n(0)]
    pub is_replaced: bool,
    #[n(1)]
    pub file_name: String,
    #[n(2)]
    pub start: UnixMillis,
    #[n(3)]
    pub end: UnixMillis,
    #[n(4)]
    pub media_type: Option<MediaType>,
    /// Who corrected or sent it.
    #[n(5)]
    pub by: PrincipalId,
    #[n(6)]
    pub seq: RecordSeq,
}

/// Value that a label had.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LabelValue {
    #[n(0)]
    pub value: String,
    #[n(1)]
    pub by: PrincipalId,
    /// Record that set it.
    #[n(2)]
    pub seq: RecordSeq,
}

/// The item, where it is sealed. Refuses with `NOT_FOUND`, or `DISPOSED` where it was.
pub fn read_sealed(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<ItemRow, Stop> {
    if let Some(row) = ITEMS.read(rows, &item)? {
        return Ok(row);
    }
    Err(match tombstone::read_tombstone(rows, item)? {
        Some(tombstone) => tombstone.refusal(item),
        None => Refusal::not_found(msg!("the-sealed-item", item)),
    }
    .into())
}

/// The unit of an item, also of one that is gone: whose rights reach it does not change.
pub fn unit_of(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Option<UnitId>, RowError> {
    if let Some(row) = ITEMS.read(rows, &item)? {
        return Ok(Some(row.description.unit));
    }
    Ok(tombstone::read_tombstone(rows, item)?.map(|tombstone| tombstone.unit().clone()))
}

/// Refuses acts on an item that is still in quarantine (`QUARANTINED`).
pub fn refuse_quarantined(id: ItemId, item: &ItemRow) -> Result<(), Refusal> {
    if item.quarantined { Err(quarantine_refusal(id, item)) } else { Ok(()) }
}

/// Whether nobody may read an item for its own quarantine, or for that of another member of its recording.
pub fn is_item_or_recording_quarantined(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
) -> Result<bool, RowError> {
    Ok(item.quarantined || recording_quarantine_refusal(rows, id)?.is_some())
}

/// The refusal for the quarantine of an item's film, or of a copy whose erasure a restore has undone. An unknown camera's
/// copy of admitted footage does not count: any sender could shut evidence away with it.
pub(crate) fn recording_quarantine_refusal(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
) -> Result<Option<Refusal>, RowError> {
    let part = trace::read_item_or_trace(rows, id)?;
    let named = part.as_ref().and_then(|part| derived::film_named_by_companion(&part.item.description));
    let own = part.map(|part| derived::films_or_original_of(rows, id, &part)).transpose()?.unwrap_or_default();
    let mut waiting = Vec::new();
    let mut admitted = Vec::new();
    for (other, member) in Recording::load(rows, id)?.iter() {
        let is_above = other != id && member.kin != MemberRelation::Part;
        let Some(row) = is_above.then(|| ITEMS.read(rows, &other)).transpose()?.flatten() else { continue };
        if row.was_erased_before_restore() {
            return Ok(Some(quarantine_refusal(other, &row)));
        }
        match (own.contains(&other), row.quarantined) {
            (true, true) => waiting.push((other, row)),
            (true, false) => admitted.push(row.original),
            (false, _) => {}
        }
    }
    // Earlier rules gave a companion that named its film no ties by name. Those must not open it at the upgrade.
    let shut = waiting.iter().find(|(film, row)| Some(*film) == named || !admitted.contains(&row.original));
    Ok(shut.map(|(film, row)| quarantine_refusal(*film, row)))
}

pub(crate) fn quarantine_refusal(id: ItemId, item: &ItemRow) -> Refusal {
    if item.has_returned_after_disposal() {
        let message = match item.was_erased_before_restore() {
            true => msg!("item-erased-before-restore", item = id),
            false => msg!("item-quarantined-disposed-before", item = id),
        };
        return Refusal::new(Reason::Quarantined, Rule::C4, message, msg!("hint-dispose-or-release"));
    }
    let message = match item.filed_before.first() {
        Some(number) => msg!("item-quarantined-device-was-unknown", item = id, number),
        None => msg!("item-quarantined-device-unregistered", item = id, device = item.description.device),
    };
    Refusal::new(Reason::Quarantined, Rule::C1, message, msg!("hint-release-quarantine"))
}
