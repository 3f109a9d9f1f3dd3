//! The stored row of an upload, and the commands that change it. Field numbers are stored and never reused.

use minicbor::bytes::ByteVec;
use strongroom_types::{
    ChunkIndex, ItemId, NodeId, PrincipalId, UnixMillis, UploadEpoch, media_facts::FileDescription,
};

use crate::item::{Description, ReceivedOriginal, manifest::CommittedChunks};

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct UploadRow {
    #[n(0)]
    pub description: Description,
    #[n(1)]
    pub opened_by: PrincipalId,
    /// Newest stream; older ones can commit nothing more.
    #[n(2)]
    pub epoch: UploadEpoch,
    /// Node that serves the newest stream.
    #[n(3)]
    pub gateway: NodeId,
    /// Chunks committed.
    #[n(4)]
    pub chunks: ChunkIndex,
    #[n(5)]
    pub committed_bytes: u64,
    /// SHA-256 midstate after the committed bytes, in `codec`'s stored form; empty at the start.
    #[n(6)]
    pub sha256_midstate: ByteVec,
    /// Compliance time of the last progress.
    #[n(7)]
    pub progress_at: UnixMillis,
    /// Present when every byte is received and durable.
    #[n(8)]
    pub end: Option<ReceivedOriginal>,
    /// The item that its recording was already when it was to be sealed. It never becomes another one.
    #[n(9)]
    pub repeats: Option<ItemId>,
    /// The lost item that it has to be a copy of. It never becomes an item of its own.
    #[n(10)]
    pub recovers: Option<ItemId>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OpenUpload {
    /// The new item.
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub description: Description,
    #[n(2)]
    pub wrapped_key: ByteVec,
    /// Node that took the call.
    #[n(3)]
    pub gateway: NodeId,
    /// The lost item that the original is a copy of, whatever its description says.
    #[n(4)]
    pub recovers: Option<ItemId>,
    /// The original's length, where its sender has announced it.
    #[n(5)]
    pub size_bytes: Option<u64>,
}

/// Gives an upload to a new stream.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ResumeUpload {
    #[n(0)]
    pub item: ItemId,
    /// Node that serves the stream.
    #[n(1)]
    pub gateway: NodeId,
}

/// Commits durable chunks.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CommitProgress {
    #[n(0)]
    pub item: ItemId,
    /// Stream that wrote them.
    #[n(1)]
    pub epoch: UploadEpoch,
    /// First chunk; must follow what is committed.
    #[n(2)]
    pub first: ChunkIndex,
    #[n(3)]
    pub step: CommittedChunks,
    /// Plain bytes in them.
    #[n(4)]
    pub bytes: u64,
    /// SHA-256 midstate after them; empty with `end`.
    #[n(5)]
    pub sha256_midstate: ByteVec,
    /// Present where these are the last.
    #[n(6)]
    pub end: Option<ReceivedOriginal>,
    /// With `end`: what the node has read in a file that its sender had not looked into.
    #[n(7)]
    pub completed: Option<Box<FileDescription>>,
}

/// Seals a received upload.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Seal {
    #[n(0)]
    pub item: ItemId,
    /// Length that the caller sent.
    #[n(1)]
    pub size_bytes: u64,
    /// BLAKE3 that the caller computed.
    #[n(2)]
    pub blake3: Option<strongroom_types::ItemDigest>,
    /// SHA-256 that the caller computed.
    #[n(3)]
    pub sha256: Option<strongroom_types::Sha256Digest>,
}

/// Opens, fills and seals a small original.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SealOriginal {
    #[n(0)]
    pub open: OpenUpload,
    /// Its only chunk; no runs for an empty original.
    #[n(1)]
    pub step: CommittedChunks,
    /// Length and digests, already compared with the caller's.
    #[n(2)]
    pub end: ReceivedOriginal,
}

/// Expires uploads without progress.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ExpireUploads {
    #[n(0)]
    pub limit: u32,
}
