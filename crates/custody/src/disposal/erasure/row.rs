//! Stored orders and receipts of erasures, and the commands that change them. Field numbers are stored and never reused.

use minicbor::bytes::ByteVec;
use strongroom_types::states::ErasureState;
use strongroom_types::{
    BatchId, DiskId, EraseList, EraseTarget, MediumFate, Message, NodeId, RecordSeq, RemovalId, ToMessage, msg,
    rows::Key,
};

use crate::{base::step::DisposalStepRow, item::tombstone::PermitKind};

/// The receipt of one disk by one order, or by the orders without a batch up to this one. Proposed by the disk's node.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NoteErasure {
    #[n(0)]
    pub disk: DiskId,
    #[n(1)]
    pub order: RecordSeq,
    /// Shards that went; none where an earlier try, whose answer was lost in a crash, had done it.
    #[n(2)]
    pub shards: u64,
    #[n(3)]
    pub payload_bytes: u64,
    /// Ed25519 of the node over [`super::disk_receipt_bytes_to_sign`].
    #[n(4)]
    pub signature: ByteVec,
    /// The node's registered key. `strongroom_machine` fills it in and verifies the signature.
    #[n(5)]
    pub vkey: String,
}

/// Shards that a disk erased a second time, because it came back from an older image. Proposed by the disk's node.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NoteErasedAgain {
    #[n(0)]
    pub disk: DiskId,
    #[n(1)]
    pub order: RecordSeq,
    #[n(2)]
    pub shards: u64,
}

/// A replica confirms that it holds no key of a batch any more. Proposed by its node.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AttestKeys {
    #[n(0)]
    pub batch: BatchId,
    /// Log index up to which its log is purged; the batch was executed before it.
    #[n(1)]
    pub purged_to: u64,
    /// Ed25519 of the node over [`super::key_attestation_bytes_to_sign`].
    #[n(2)]
    pub signature: ByteVec,
    /// The node's registered key. `strongroom_machine` fills it in and verifies the signature.
    #[n(3)]
    pub vkey: String,
}

/// Closes a disk or a replica as lost. It takes two people, each with this command.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CloseLost {
    /// The disk or replica that is lost.
    #[n(0)]
    pub keeper: ErasureSite,
    /// Why it cannot come back.
    #[n(1)]
    pub reason: String,
    /// What became of it.
    #[n(2)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub fate: MediumFate,
    /// With a replica as `keeper`: it stands for all media that were removed with its node.
    #[n(3)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub is_whole_node: bool,
}

impl CloseLost {
    /// Calls one disk or replica lost, and says nothing of its fate.
    #[must_use]
    pub const fn with_unknown_fate(keeper: ErasureSite, reason: String) -> Self {
        Self { keeper, reason, fate: MediumFate::Unknown, is_whole_node: false }
    }
}

/// Releases places that slots have left. Proposed by a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReleaseSlots {
    /// The places. `strongroom_machine` fills them in, whatever was proposed.
    #[n(0)]
    pub list: Option<EraseList>,
}

/// A disk or a replica: it keeps something of an item, and has a part in the item's disposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, minicbor::Encode, minicbor::Decode)]
pub enum ErasureSite {
    /// A disk: shards.
    #[n(0)]
    Disk(#[n(0)] DiskId),
    /// A node's replica of the metadata: wrapped keys.
    #[n(1)]
    Replica(#[n(0)] NodeId),
}

impl Key for ErasureSite {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        match self {
            Self::Disk(disk) => {
                bytes.push(0);
                disk.write_to(bytes);
            }
            Self::Replica(node) => {
                bytes.push(1);
                node.write_to(bytes);
            }
        }
    }
}

impl ErasureSite {
    /// Reads what [`Key::write_to`] wrote.
    pub(crate) fn from_key_bytes(key: &[u8]) -> Option<Self> {
        match key.split_first()? {
            (0, disk) => DiskId::try_from(disk).ok().map(Self::Disk),
            (1, node) => Some(Self::Replica(NodeId(u64::from_be_bytes(node.try_into().ok()?)))),
            _ => None,
        }
    }
}

impl ToMessage for ErasureSite {
    fn to_message(&self) -> Message {
        match self {
            Self::Disk(disk) => msg!("the-disk-to-erase", disk),
            Self::Replica(node) => msg!("the-replica-of-node", node),
        }
    }
}

/// Sweeps rows that disposed items left.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SweepDisposed {
    /// At most this many rows.
    #[n(0)]
    pub limit: u32,
}

/// An order to every disk, under the sequence of its record.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct EraseOrderRow {
    /// The number under which parts are kept: a batch's or a removal's; none for debris.
    #[n(0)]
    pub batch: Option<BatchId>,
    #[n(1)]
    pub list: EraseList,
    /// The removal, where it is one's.
    #[n(2)]
    pub removal: Option<RemovalId>,
}

impl EraseOrderRow {
    /// Which kind of permit this order takes.
    #[must_use]
    pub fn permit_kind(&self) -> PermitKind {
        match (self.removal, self.batch) {
            (Some(_), _) => PermitKind::Removal,
            (None, Some(_)) => PermitKind::Disposal,
            (None, None) if self.list.targets().iter().all(EraseTarget::is_vacated_slot) => PermitKind::Release,
            (None, None) => PermitKind::Debris,
        }
    }
}

/// One keeper's part in one batch, due or done.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SiteErasureRow {
    /// The node that has the disk or replica.
    #[n(0)]
    pub node: NodeId,
    /// How far it is.
    #[n(1)]
    pub state: SiteErasureState,
}

/// How far a keeper is with a batch.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum SiteErasureState {
    /// It has not answered.
    #[n(0)]
    Pending,
    /// The disk erased, by this record.
    #[n(1)]
    Erased {
        /// The receipt's record.
        #[n(0)]
        seq: RecordSeq,
        /// Shards that went.
        #[n(1)]
        shards: u64,
        #[n(2)]
        payload_bytes: u64,
    },
    /// The replica gave its word, by this record.
    #[n(2)]
    KeysGone {
        /// The word's record.
        #[n(0)]
        seq: RecordSeq,
        /// Log index up to which its log is purged.
        #[n(1)]
        purged_to: u64,
    },
    /// It was closed as lost, by this record.
    #[n(3)]
    Lost {
        /// The second person's record.
        #[n(0)]
        seq: RecordSeq,
    },
}

impl SiteErasureState {
    /// Its name on the wire and on the command line.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Pending => ErasureState::Pending.name(),
            Self::Erased { .. } => ErasureState::Erased.name(),
            Self::KeysGone { .. } => ErasureState::KeysGone.name(),
            Self::Lost { .. } => ErasureState::Lost.name(),
        }
    }
}

/// A disk or replica that somebody called lost.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LostSiteRow {
    #[n(0)]
    pub reason: String,
    /// Who said so first.
    #[n(1)]
    pub first: DisposalStepRow,
    /// Who agreed. Only then is it closed.
    #[n(2)]
    pub second: Option<DisposalStepRow>,
    #[n(3)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub fate: MediumFate,
    /// The first signature under another fate. This closure stands until the second.
    #[n(4)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub correction: Option<(DisposalStepRow, MediumFate)>,
}
