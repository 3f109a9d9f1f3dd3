//! Storage and wire formats: CBOR with numbered fields, one mirror type for each openraft type.
//!
//! Each value has exactly one encoding, decoding is all or nothing, and field numbers are never reused; golden-byte
//! tests enforce this. Nothing here depends on how openraft lays out its types.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use minicbor::{
    Decode, Decoder, Encode, Encoder,
    bytes::{ByteArray, ByteVec},
    decode, encode,
};
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult, VoteRequest, VoteResponse};

use crate::{
    digest::SignedStateSummary,
    raft::{
        self, Batch, Entry, LeaderId, LogId, Opaque, Payload, PeerNode, RaftMembership, SnapshotMeta, StoredMembership,
        TypeConfig, Vote,
    },
};

/// Bytes that do not decode as the expected type.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("could not decode {what}: {detail}")]
pub struct EncodingError {
    /// The name of the expected value.
    pub what: &'static str,
    pub detail: String,
}

pub(crate) fn to_bytes<T: Encode<()>>(value: &T) -> Vec<u8> {
    minicbor::to_vec(value).expect("encoding into memory cannot fail")
}

/// Decodes a value, refusing trailing bytes.
pub(crate) fn from_bytes<T: for<'b> Decode<'b, ()>>(what: &'static str, bytes: &[u8]) -> Result<T, EncodingError> {
    let fail = |detail: String| EncodingError { what, detail };
    let mut decoder = Decoder::new(bytes);
    let value = decoder.decode::<T>().map_err(|error| fail(error.to_string()))?;
    if decoder.position() == bytes.len() {
        Ok(value)
    } else {
        Err(fail(format!("{} bytes too many", bytes.len() - decoder.position())))
    }
}

/// Encodes a value for a file of its own: magic, CBOR, BLAKE3 of both.
pub(crate) fn encode_with_checksum<T: Encode<()>>(magic: &[u8; 8], value: &T) -> Vec<u8> {
    let mut bytes = magic.to_vec();
    bytes.extend(to_bytes(value));
    let digest = blake3::hash(&bytes);
    bytes.extend_from_slice(digest.as_bytes());
    bytes
}

/// The value of a file made by [`encode_with_checksum`].
pub(crate) fn decode_with_checksum<T: for<'b> Decode<'b, ()>>(
    what: &'static str,
    magic: &[u8; 8],
    bytes: &[u8],
) -> Result<T, EncodingError> {
    let fail = |detail: &str| EncodingError { what, detail: detail.to_owned() };
    let (body, digest) = bytes.split_last_chunk::<32>().ok_or_else(|| fail("too short"))?;
    if blake3::hash(body) != blake3::Hash::from_bytes(*digest) {
        return Err(fail("its digest does not match"));
    }
    let form = body.strip_prefix(magic).ok_or_else(|| fail("it is of another kind or version"))?;
    from_bytes(what, form)
}

impl<C> Encode<C> for Opaque {
    fn encode<W: encode::Write>(&self, encoder: &mut Encoder<W>, _: &mut C) -> Result<(), encode::Error<W::Error>> {
        encoder.bytes(&self.0)?;
        Ok(())
    }
}

impl<'b, C> Decode<'b, C> for Opaque {
    fn decode(decoder: &mut Decoder<'b>, _: &mut C) -> Result<Self, decode::Error> {
        decoder.bytes().map(|bytes| Self(Bytes::copy_from_slice(bytes)))
    }
}

/// Position of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct LogIdRow {
    #[n(0)]
    term: u64,
    #[n(1)]
    node: u64,
    #[n(2)]
    index: u64,
}

impl From<LogId> for LogIdRow {
    fn from(id: LogId) -> Self {
        Self { term: id.leader_id.term, node: id.leader_id.node_id, index: id.index }
    }
}

impl From<LogIdRow> for LogId {
    fn from(row: LogIdRow) -> Self {
        raft::log_id(row.term, row.node, row.index)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct VoteRow {
    #[n(0)]
    term: u64,
    #[n(1)]
    node: u64,
    #[n(2)]
    committed: bool,
}

impl From<Vote> for VoteRow {
    fn from(vote: Vote) -> Self {
        Self { term: vote.leader_id.term, node: vote.leader_id.node_id, committed: vote.committed }
    }
}

impl From<VoteRow> for Vote {
    fn from(row: VoteRow) -> Self {
        Self { leader_id: LeaderId { term: row.term, node_id: row.node }, committed: row.committed }
    }
}

/// A member and its address.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
struct MemberRow {
    #[n(0)]
    node: u64,
    #[n(1)]
    address: String,
}

/// Voter sets (two during a change) and all members, each ascending.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MembershipRow {
    #[n(0)]
    voters: Vec<Vec<u64>>,
    #[n(1)]
    members: Vec<MemberRow>,
}

impl From<&RaftMembership> for MembershipRow {
    fn from(membership: &RaftMembership) -> Self {
        Self {
            voters: membership.get_joint_config().iter().map(|set| set.iter().copied().collect()).collect(),
            members: membership
                .nodes()
                .map(|(node, peer)| MemberRow { node: *node, address: peer.address.clone() })
                .collect(),
        }
    }
}

impl From<MembershipRow> for RaftMembership {
    fn from(row: MembershipRow) -> Self {
        let voters: Vec<BTreeSet<_>> = row.voters.into_iter().map(|set| set.into_iter().collect()).collect();
        let members = row.members.into_iter().map(|member| (member.node, PeerNode { address: member.address }));
        // A voter that is not listed as a member has no address, and so is never reached.
        let mut nodes: BTreeMap<_, _> = voters.iter().flatten().map(|voter| (*voter, PeerNode::default())).collect();
        nodes.extend(members);
        Self::new(voters, nodes).expect("every voter has a node")
    }
}

/// A membership and the entry that set it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct StoredMembershipRow {
    #[n(0)]
    log_id: Option<LogIdRow>,
    #[n(1)]
    membership: MembershipRow,
}

impl From<&StoredMembership> for StoredMembershipRow {
    fn from(stored: &StoredMembership) -> Self {
        Self { log_id: stored.log_id().map(Into::into), membership: stored.membership().into() }
    }
}

impl From<StoredMembershipRow> for StoredMembership {
    fn from(row: StoredMembershipRow) -> Self {
        Self::new(row.log_id.map(Into::into), row.membership.into())
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
enum PayloadRow {
    #[n(0)]
    Blank,
    #[n(1)]
    Normal(#[n(0)] Vec<Opaque>),
    #[n(2)]
    Membership(#[n(0)] MembershipRow),
}

/// A log entry.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct EntryRow {
    #[n(0)]
    log_id: LogIdRow,
    #[n(1)]
    payload: PayloadRow,
}

impl From<&Entry> for EntryRow {
    fn from(entry: &Entry) -> Self {
        let payload = match &entry.payload {
            Payload::Blank => PayloadRow::Blank,
            Payload::Normal(batch) => PayloadRow::Normal(batch.commands.clone()),
            Payload::Membership(membership) => PayloadRow::Membership(membership.into()),
        };
        Self { log_id: entry.log_id.into(), payload }
    }
}

impl From<EntryRow> for Entry {
    fn from(row: EntryRow) -> Self {
        let payload = match row.payload {
            PayloadRow::Blank => Payload::Blank,
            PayloadRow::Normal(commands) => Payload::Normal(Batch::new(commands)),
            PayloadRow::Membership(membership) => Payload::Membership(membership.into()),
        };
        Self { log_id: row.log_id.into(), payload }
    }
}

/// The state database's own metadata, written with the rows of each entry.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AppliedRow {
    #[n(0)]
    pub(crate) last: Option<LogIdRow>,
    #[n(1)]
    pub(crate) membership: StoredMembershipRow,
    // Field 2 was a weaker sum, in which crafted rows could collide.
    /// The sum of all rows; `None` if an older release wrote this.
    #[n(3)]
    pub(crate) sum: Option<ByteVec>,
}

/// Raft AppendEntries.
#[derive(Debug, Encode, Decode)]
pub(crate) struct AppendRow {
    #[n(0)]
    vote: VoteRow,
    #[n(1)]
    previous: Option<LogIdRow>,
    #[n(2)]
    entries: Vec<EntryRow>,
    #[n(3)]
    leader_commit: Option<LogIdRow>,
}

impl From<&AppendEntriesRequest<TypeConfig>> for AppendRow {
    fn from(request: &AppendEntriesRequest<TypeConfig>) -> Self {
        Self {
            vote: request.vote.into(),
            previous: request.prev_log_id.map(Into::into),
            entries: request.entries.iter().map(Into::into).collect(),
            leader_commit: request.leader_commit.map(Into::into),
        }
    }
}

impl From<AppendRow> for AppendEntriesRequest<TypeConfig> {
    fn from(row: AppendRow) -> Self {
        Self {
            vote: row.vote.into(),
            prev_log_id: row.previous.map(Into::into),
            entries: row.entries.into_iter().map(Into::into).collect(),
            leader_commit: row.leader_commit.map(Into::into),
        }
    }
}

/// Answer to AppendEntries.
#[derive(Debug, Encode, Decode)]
pub(crate) enum AppendAnswerRow {
    #[n(0)]
    Success,
    // Variant 1 was a partial success.
    #[n(2)]
    Conflict,
    #[n(3)]
    HigherVote(#[n(0)] VoteRow),
}

impl From<AppendResult<TypeConfig>> for AppendAnswerRow {
    fn from(answer: AppendResult<TypeConfig>) -> Self {
        match answer {
            Ok(_) => Self::Success,
            Err(AppendError::Conflict { .. }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(vote.into()),
        }
    }
}

/// Raft RequestVote.
#[derive(Debug, Encode, Decode)]
pub(crate) struct VoteAskRow {
    #[n(0)]
    vote: VoteRow,
    #[n(1)]
    last: Option<LogIdRow>,
}

impl From<&VoteRequest<TypeConfig>> for VoteAskRow {
    fn from(request: &VoteRequest<TypeConfig>) -> Self {
        Self { vote: request.vote.into(), last: request.last_log_id.map(Into::into) }
    }
}

impl From<VoteAskRow> for VoteRequest<TypeConfig> {
    fn from(row: VoteAskRow) -> Self {
        Self::new(row.vote.into(), row.last.map(Into::into))
    }
}

/// Answer to RequestVote.
#[derive(Debug, Encode, Decode)]
pub(crate) struct VoteAnswerRow {
    #[n(0)]
    vote: VoteRow,
    #[n(1)]
    granted: bool,
    #[n(2)]
    last: Option<LogIdRow>,
}

impl From<VoteResponse<TypeConfig>> for VoteAnswerRow {
    fn from(answer: VoteResponse<TypeConfig>) -> Self {
        Self { vote: answer.vote.into(), granted: answer.vote_granted, last: answer.last_log_id.map(Into::into) }
    }
}

impl From<VoteAnswerRow> for VoteResponse<TypeConfig> {
    fn from(row: VoteAnswerRow) -> Self {
        Self { vote: row.vote.into(), vote_granted: row.granted, last_log_id: row.last.map(Into::into) }
    }
}

/// First message of a snapshot.
#[derive(Debug, Encode, Decode)]
pub(crate) struct SnapshotHeaderRow {
    #[n(0)]
    pub(crate) vote: VoteRow,
    /// The sealed manifest.
    #[n(1)]
    pub(crate) manifest: Opaque,
    /// Proof that a majority of voters signed the manifest's state; `None` from an older release.
    #[n(2)]
    pub(crate) proof: Option<Opaque>,
}

#[derive(Debug, Encode, Decode)]
pub(crate) struct SnapshotAnswerRow {
    #[n(0)]
    pub(crate) vote: VoteRow,
}

/// Commands of one entry, or outcomes of one entry, between nodes.
#[derive(Debug, Encode, Decode)]
pub(crate) struct OpaquesRow {
    #[n(0)]
    pub(crate) items: Vec<Opaque>,
}

/// One file of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct FileRow {
    #[n(0)]
    pub(crate) name: String,
    #[n(1)]
    pub(crate) size_bytes: u64,
    #[cbor(n(2), with = "minicbor::bytes")]
    pub(crate) blake3: [u8; 32],
}

/// The manifest of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ManifestRow {
    #[n(0)]
    pub(crate) snapshot_id: String,
    #[n(1)]
    pub(crate) last: Option<LogIdRow>,
    #[n(2)]
    pub(crate) membership: StoredMembershipRow,
    // Field 3 was the digest of an older release.
    #[n(4)]
    pub(crate) files: Vec<FileRow>,
    /// The state digest; `None` if an older release wrote this.
    #[n(5)]
    pub(crate) digest: Option<ByteArray<32>>,
}

impl ManifestRow {
    pub(crate) fn last_log_id(&self) -> Option<LogId> {
        self.last.map(Into::into)
    }

    /// The size of all files together.
    pub(crate) fn size_bytes(&self) -> u64 {
        self.files.iter().fold(0, |sum, file| sum.saturating_add(file.size_bytes))
    }

    /// The snapshot's state, as voters sign it.
    pub(crate) fn state_to_sign(&self) -> Option<SignedStateSummary> {
        Some(SignedStateSummary { index: self.last?.index, digest: self.digest?.into() })
    }

    pub(crate) fn to_snapshot_meta(&self) -> SnapshotMeta {
        SnapshotMeta { last_log_id: self.last_log_id(), last_membership: self.membership.clone().into() }
    }
}

/// The contents of the rollback guard: the databases must never fall behind them.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct GuardRow {
    #[n(0)]
    pub(crate) node: u64,
    #[n(1)]
    pub(crate) vote: Option<VoteRow>,
    #[n(2)]
    pub(crate) log_id: Option<LogIdRow>,
    #[n(3)]
    pub(crate) cosigned: Option<CosignedRow>,
    /// Number of writes so far, which identifies the newest copy.
    #[n(4)]
    pub(crate) turn: u64,
}

/// A checkpoint that was cosigned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct CosignedRow {
    #[n(0)]
    pub(crate) size: u64,
    #[cbor(n(1), with = "minicbor::bytes")]
    pub(crate) root: [u8; 32],
}

#[cfg(test)]
mod tests;
