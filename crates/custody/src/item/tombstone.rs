//! Tombstones: the remains of items that are gone.

use strongroom_types::{
    ActivityId, BatchId, DeviceId, ItemId, Message, Reason, RecordSeq, Refusal, RemovalId, Rule, UnitId, UnixMillis,
    msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::step::DisposalStepRow,
    item::{ItemRow, ReceivedOriginal},
    rulebook::minimum_retention::Retention,
};

pub use strongroom_record::permit::PermitKind;

/// Tombstones of items and uploads that are gone.
pub const TOMBSTONES: Table<ItemId, Tombstone> = Table::new(62, "tombstones");

/// The activity that an item which is gone was sent with. Absent for what went before rules version 5. A hold that names the item covers it.
pub(crate) const SENT_WITH: Table<ItemId, ActivityId> = Table::new(218, "gone_sent_with");

/// Items and uploads that are gone and whose manifests are not swept yet.
pub const UNSWEPT: Table<ItemId, ()> = Table::new(69, "unswept");

/// The remains of an item or of an upload that is gone. Kept for good, and the id is never used again.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Tombstone {
    /// An item that was disposed of.
    #[n(0)]
    Disposed(#[n(0)] Box<DisposedItem>),
    /// An upload that expired before its seal, by this record.
    #[n(1)]
    Expired(#[n(0)] UnitId, #[n(1)] RecordSeq),
    /// An item that was transferred to a classified carrier.
    #[n(2)]
    Removed(#[n(0)] Box<RemovedItem>),
}

/// A removed item, and where it is now. The holds and cases that kept it are listed with its removal.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RemovedItem {
    #[n(0)]
    pub unit: UnitId,
    #[n(1)]
    pub device: DeviceId,
    /// Length and digests.
    #[n(2)]
    pub original: ReceivedOriginal,
    #[n(3)]
    pub sealed_at: UnixMillis,
    /// Record of the seal.
    #[n(4)]
    pub sealed_by: RecordSeq,
    /// How long it was to be kept, and by which profile.
    #[n(5)]
    pub retention: Retention,
    #[n(6)]
    pub removal: RemovalId,
    /// The carrier that it is on.
    #[n(7)]
    pub carrier: String,
    /// The organ that has the carrier.
    #[n(8)]
    pub organ: String,
    #[n(9)]
    pub receiver: String,
    #[n(10)]
    pub removed_at: UnixMillis,
    /// Record by which it went.
    #[n(11)]
    pub removed_by: RecordSeq,
}

/// A disposed item: enough to prove what was disposed of, and no text that people wrote about it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DisposedItem {
    #[n(0)]
    pub unit: UnitId,
    #[n(1)]
    pub device: DeviceId,
    /// Length and digests.
    #[n(2)]
    pub original: ReceivedOriginal,
    #[n(3)]
    pub sealed_at: UnixMillis,
    /// Record of the seal.
    #[n(4)]
    pub sealed_by: RecordSeq,
    /// How long it was kept, and by which profile.
    #[n(5)]
    pub retention: Retention,
    /// Batch in which it went.
    #[n(6)]
    pub batch: BatchId,
    #[n(7)]
    pub disposed_at: UnixMillis,
    /// Record by which it went.
    #[n(8)]
    pub disposed_by: RecordSeq,
}

impl Tombstone {
    pub(crate) fn for_disposed_item(item: &ItemRow, batch: BatchId, step: &DisposalStepRow) -> Self {
        Self::Disposed(Box::new(DisposedItem {
            unit: item.description.unit.clone(),
            device: item.description.device.clone(),
            original: item.original,
            sealed_at: item.sealed_at,
            sealed_by: item.seq,
            retention: item.retention.clone(),
            batch,
            disposed_at: step.at,
            disposed_by: step.seq,
        }))
    }

    /// The unit that it was of.
    #[must_use]
    pub const fn unit(&self) -> &UnitId {
        match self {
            Self::Disposed(was) => &was.unit,
            Self::Expired(unit, _) => unit,
            Self::Removed(was) => &was.unit,
        }
    }

    /// Its length and digests; none of an upload.
    #[must_use]
    pub const fn size_and_digests(&self) -> Option<ReceivedOriginal> {
        match self {
            Self::Disposed(was) => Some(was.original),
            Self::Expired(..) => None,
            Self::Removed(was) => Some(was.original),
        }
    }

    /// The record by which it went, which is also the order to erase its shards.
    #[must_use]
    pub const fn erasing_record_seq(&self) -> RecordSeq {
        match self {
            Self::Disposed(was) => was.disposed_by,
            Self::Expired(_, seq) => *seq,
            Self::Removed(was) => was.removed_by,
        }
    }

    /// Its fate, in a few words.
    #[must_use]
    pub fn describe_fate(&self) -> Message {
        match self {
            Self::Disposed(was) => msg!("tombstone-disposed", batch = was.batch),
            Self::Expired(..) => msg!("tombstone-upload-expired"),
            Self::Removed(was) => {
                msg!("tombstone-transferred", carrier = was.carrier, organ = was.organ, removal = was.removal)
            }
        }
    }

    /// The refusal for a caller who asks for this item: `DISPOSED`, or `REMOVED` with the place where it is now. An
    /// upload that expired before its seal never became an item, so it is `NOT_FOUND`.
    #[must_use]
    pub fn refusal(&self, id: ItemId) -> Refusal {
        match self {
            Self::Disposed(was) => Refusal::new(
                Reason::Disposed,
                Rule::C4,
                msg!(
                    "item-already-disposed",
                    item = id,
                    batch = was.batch,
                    time = was.disposed_at,
                    record = was.disposed_by
                ),
                msg!("hint-see-disposal-certificate", batch = was.batch),
            ),
            Self::Expired(..) => Refusal::not_found(msg!("the-sealed-item-upload-expired", item = id)),
            Self::Removed(was) => Refusal::new(
                Reason::Removed,
                Rule::B10,
                msg!(
                    "item-transferred-to-carrier",
                    item = id,
                    carrier = was.carrier,
                    organ = was.organ,
                    removal = was.removal,
                    time = was.removed_at,
                    record = was.removed_by
                ),
                msg!("hint-ask-receiving-organ", organ = was.organ, removal = was.removal),
            ),
        }
    }
}

/// The tombstone of an item or upload that is gone.
pub fn read_tombstone(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<Option<Tombstone>, RowError> {
    TOMBSTONES.read(rows, &id)
}

/// Leaves a tombstone, and the rows behind it to be swept.
pub(crate) fn write_tombstone(rows: &mut dyn Rows, id: ItemId, tombstone: &Tombstone) {
    TOMBSTONES.write(rows, &id, tombstone);
    UNSWEPT.write(rows, &id, &());
}
