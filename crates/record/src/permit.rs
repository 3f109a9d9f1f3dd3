//! Reads from a record alone what it permits to erase. Disks decide by this, without any row.

use strongroom_profile::act::Act;
use strongroom_types::{ClusterId, EraseList, Reason, TreeHash, named};

use crate::{
    record::{Fact, Record, RecordError},
    statement::{self, Statement},
};

named! {
    /// The kind of a permit to erase. A disk checks that a permit is of the kind that it was ordered under.
    pub enum PermitKind {
        /// An executed disposal.
        0 Disposal = "disposal",
        /// An executed removal, with what the receiver signed.
        1 Removal = "removal",
        /// An upload that expired, or a stream that was superseded.
        2 Debris = "debris",
        /// A place that a slot left when it went elsewhere.
        3 Release = "release",
    }
}

/// The erasure that a record permits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PermittedErasure {
    pub cluster: ClusterId,
    /// The root of the list.
    pub root: TreeHash,
    /// How long the list is.
    pub count: u64,
    /// Of which kind it is.
    pub kind: PermitKind,
}

/// Why a record permits nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NoPermit {
    /// Its bytes are no record.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// It records a refusal.
    #[error("the record is of a refusal: {0}")]
    Refused(Reason),
    /// It records an act that permits no erasure.
    #[error("the record is of {0}, which lets nobody erase anything")]
    OtherAct(&'static str),
    /// It lacks the cluster, root or count.
    #[error("the record commits to no list of what is erased")]
    NoList,
    /// It is of a removal, and the receiver has not signed for exactly what it lets be erased.
    #[error("the record of a removal holds no signature of the receiver for exactly what is erased")]
    NotSigned,
}

/// Reads from a record's bytes what it permits to erase.
pub fn parse_permitted_erasure(record: &[u8]) -> Result<PermittedErasure, NoPermit> {
    // A record with an unknown part is no permit: that part might restrict it.
    let record = Record::from_bytes(record)?;
    if let Some(reason) = record.refused {
        return Err(NoPermit::Refused(reason));
    }
    // These are all the acts that can erase a shard. A removal keeps its root under a fact of its own, so that no
    // reader can take its record for a disposal's, and skip the receiver's signature.
    let (kind, root) = match record.act {
        Act::DisposalExecute => (PermitKind::Disposal, Fact::EraseRoot),
        Act::UploadExpire | Act::UploadResume | Act::OrphanDispose => (PermitKind::Debris, Fact::EraseRoot),
        Act::SecretExecute => (PermitKind::Removal, Fact::RemovalRoot),
        Act::SlotRelease => (PermitKind::Release, Fact::EraseRoot),
        other => return Err(NoPermit::OtherAct(other.name())),
    };
    let cluster = record.fact_as_bytes(Fact::Cluster).and_then(|id| ClusterId::try_from(id).ok());
    let root = record.fact_as_bytes(root).and_then(|root| TreeHash::try_from(root).ok());
    let (Some(cluster), Some(root), Some(count)) = (cluster, root, record.fact_as_number(Fact::EraseCount)) else {
        return Err(NoPermit::NoList);
    };
    let permitted = PermittedErasure { cluster, root, count, kind };
    if kind == PermitKind::Removal && !is_signed_by_removal_recipient(&record, &permitted) {
        return Err(NoPermit::NotSigned);
    }
    Ok(permitted)
}

/// Whether the receiver signed for exactly what a removal's record lets be erased. Asked again by every disk.
fn is_signed_by_removal_recipient(record: &Record, permitted: &PermittedErasure) -> bool {
    let key = record.fact_as_bytes(Fact::ReceiverKey).and_then(|key| <&[u8; 32]>::try_from(key).ok());
    let (Some(text), Some(key), Some(signature)) =
        (record.fact_as_bytes(Fact::Statement), key, record.fact_as_bytes(Fact::Signature))
    else {
        return false;
    };
    let Ok(statement) = Statement::parse_canonical(text) else { return false };
    let is_of = |list: EraseList| (list.merkle_root(), list.count()) == (permitted.root, permitted.count);
    statement.cluster == permitted.cluster
        && statement.originals_to_erase().is_some_and(is_of)
        && statement::is_valid_signature(key, text, signature)
}
