//! Values that cannot be wrong once built: ids, digests, sizes, times, roles, limits, and the row seam.
//!
//! Everything else stands on this crate. It promises that a value in hand is a valid value: text is checked
//! where it is parsed, numbers where they are built. It does no I/O, reads no clock and starts no thread; the
//! two seams it owns ([`clock::Clock`], [`rows::Rows`]) are traits whose real sides live higher up.

// The derived code names this crate.
extern crate self as strongroom_types;

mod archive;
pub mod buffer;
pub mod case_number;
pub mod clock;
pub mod cpu;
pub mod digest;
pub mod erase;
pub mod id;
mod id_error;
pub mod limits;
pub mod media_facts;
pub mod media_type;
mod medium;
pub mod message;
mod named;
mod orphan;
mod priority;
pub mod quantity;
pub mod reason;
pub mod role;
pub mod rows;
pub mod rule;
pub mod scheme;
pub mod set_hash;
pub mod signed_decision;
pub mod spoken;
pub mod states;
pub mod station;
pub mod suspicion;
pub mod takeover;
pub mod text;
mod thread_safe;
pub mod time;
mod timing;
mod unexplained;

mod cbor;

pub use archive::ArchiveSettings;
pub use clock::Clock;
pub use digest::{
    ChunkDigest, CommandDigest, DrawCommitment, DrawRecordDigest, DrawSeed, DrawShare, ItemDigest, KeyHash, NameDigest,
    PopulationDigest, RecordingDigest, Sha256Digest, SubtreeValue, TreeHash,
};
pub use erase::{EraseList, EraseListError, EraseTarget};
pub use id::{
    ActivityId, BatchId, CaseId, ChunkIndex, ClusterId, CorrectionId, DeviceId, DiskId, DistrictName, DrawId, HoldId,
    IdempotencyKey, ItemId, NodeId, PlacementEpoch, PrincipalId, ProfileName, RecordSeq, RemovalId, RequestId,
    SessionId, ShardIndex, UnitId, UploadEpoch, VolumeId,
};
pub use media_type::MediaType;
pub use medium::MediumFate;
pub use message::{Joint, Message, ToMessage};
pub use orphan::OrphanSlot;
pub use priority::Priority;
pub use reason::{Cite, ErrorKind, Reason, Refusal};
pub use role::Role;
pub use rule::Rule;
pub use scheme::ErasureScheme;
pub use signed_decision::{DecisionText, MandateTerms, MistakeTerms, RestoreTerms};
pub use strongroom_derive::ToMessage;
pub use thread_safe::ThreadSafe;
pub use time::{CHINA, TypedTime, UnixMillis};
pub use timing::Timing;
pub use unexplained::{Unexplained, Unknown};

/// Whether a value is the one that stands where nothing was said. A stored field that came later is left out then, so that what
/// was stored before it keeps its bytes.
#[must_use]
pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
