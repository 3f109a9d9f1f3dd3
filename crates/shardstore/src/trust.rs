//! The trust of a disk: the voters of its cluster, and the newest checkpoint that it has verified.
//!
//! `strongroom-trust.cbor` lies beside the marker and, like it, is a CBOR sequence of two items: the trust as an array,
//! and the crc32c of the first item's bytes. The policy is pinned once, from the genesis file whose digest the marker
//! holds. It changes only by a record of a replaced voter that a majority of the previous voters cosigned. The
//! checkpoint advances only to a newer one that is proved to extend it, and is durable before anything is erased under
//! it. So a disk that has seen the ledger refuses a shorter or forked one. A restore that two people signed is the
//! exception to both rules ([`restore`]).

use std::{
    fs::{self, File},
    io::{self, Read as _, Write as _},
    path::{Path, PathBuf},
};

use strongroom_ledger::{ConsistencyProof, Policy, PolicyFingerprint, ProofError, TreeHead, commitment};
use strongroom_record::policy::require_next_policy_fingerprint;
use strongroom_types::{ClusterId, DiskId, TreeHash};

use crate::{
    crc32c,
    marker::sync_folder,
    proof::{CheckpointProof, PermitError, TrustError, VoterChangeProof},
    restore,
};

/// Name of the file in a disk's folder.
pub(crate) const FILE_NAME: &str = "strongroom-trust.cbor";
/// Read limit, larger than any trust file.
const TRUST_BYTES_MAX: u64 = 128 << 10;

/// The voters and the checkpoint that one disk trusts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskTrust {
    pub disk: DiskId,
    pub cluster: ClusterId,
    /// The voters of whom a majority must have cosigned.
    pub policy: Policy,
    /// The newest checkpoint that the disk has verified; before the first, the empty tree.
    pub newest: TreeHead,
    /// The policy that was pinned first.
    pub pinned: PolicyFingerprint,
}

/// The stored form.
#[derive(minicbor::Encode, minicbor::Decode)]
struct Stored {
    #[n(0)]
    disk: DiskId,
    #[n(1)]
    cluster: ClusterId,
    #[n(2)]
    policy: String,
    #[n(3)]
    size: u64,
    #[n(4)]
    root: TreeHash,
    #[cbor(n(5), with = "minicbor::bytes")]
    pinned: [u8; 32],
}

impl DiskTrust {
    /// The path of the trust file of the disk in `folder`.
    #[must_use]
    pub fn file_path(folder: &Path) -> PathBuf {
        folder.join(FILE_NAME)
    }

    /// The trust of a disk that has verified no checkpoint yet.
    #[must_use]
    pub fn newly_pinned(disk: DiskId, cluster: ClusterId, policy: Policy) -> Self {
        let pinned = policy.fingerprint();
        Self { disk, cluster, policy, newest: TreeHead::EMPTY, pinned }
    }

    /// The trust after a new checkpoint, which a majority of the voters must have cosigned and which must extend the
    /// newest one.
    pub(crate) fn after_checkpoint(&self, proof: &CheckpointProof) -> Result<Self, PermitError> {
        let verified = self.policy.verify(&proof.note).map_err(ProofError::Policy).map_err(PermitError::NotProved)?;
        self.check_extends_newest_tree(verified.head(), &proof.consistency)?;
        Ok(Self { newest: verified.head(), ..self.clone() })
    }

    /// The trust after a voter was replaced. A majority of the previous voters must have cosigned the record, unless it
    /// is a restore.
    pub(crate) fn after_voter_change(&self, change: &VoterChangeProof) -> Result<Self, PermitError> {
        let seq = change.leaf.seq;
        let wrong = |why: String| PermitError::NoVoterChange { seq, why };
        if commitment::compute(&change.salt, &change.record) != change.leaf.commitment {
            return Err(PermitError::OtherRecord { seq });
        }
        let says = require_next_policy_fingerprint(&change.record).map_err(|why| wrong(why.render_english()))?;
        let next = Policy::parse_canonical(&change.next).map_err(|error| wrong(error.to_string()))?;
        if *next.fingerprint().as_bytes() != says || next.origin() != self.policy.origin() {
            return Err(wrong("it names another policy".to_owned()));
        }
        // After a restore the new voters cosign the record, since the previous ones are gone.
        let restored =
            restore::verify_restore_record(&change.record, &self.policy).map_err(|why| wrong(why.render_english()))?;
        let cosigners = if restored.is_some() { &next } else { &self.policy };
        let verified = change.proof.verify(&change.leaf, cosigners).map_err(PermitError::NotProved)?;
        let newest = self.newest.size;
        match restored {
            Some(plan) if newest > plan.size => {
                // The restore dropped records that this disk has verified. Accept that only if the two signers knew of
                // at least as many.
                let known = plan.known;
                if newest > known {
                    return Err(wrong(format!(
                        "this disk has verified {newest} records, and who decided to begin anew knew of {known}"
                    )));
                }
            }
            Some(_) | None => self.check_extends_newest_tree(verified.head(), &change.consistency)?,
        }
        Ok(Self { policy: next, newest: verified.head(), ..self.clone() })
    }

    /// Refuses a tree that does not extend the newest verified one: an older tree, or a fork.
    pub(crate) fn check_extends_newest_tree(
        &self,
        head: TreeHead,
        consistency: &ConsistencyProof,
    ) -> Result<(), PermitError> {
        let newest = self.newest.size;
        let found = head.size;
        let continued = consistency.verify(self.newest, head);
        continued.map_err(|source| PermitError::NotContinued { newest, found, source })
    }

    fn encode(&self) -> Vec<u8> {
        let TreeHead { size, root } = self.newest;
        let disk = self.disk;
        let cluster = self.cluster;
        let policy = self.policy.to_string();
        let stored = Stored { disk, cluster, policy, size, root, pinned: *self.pinned.as_bytes() };
        let mut bytes = minicbor::to_vec(stored).expect("encoding into memory cannot fail");
        let checksum = crc32c(&bytes);
        bytes.extend(minicbor::to_vec(checksum).expect("encoding into memory cannot fail"));
        bytes
    }

    fn decode(bytes: &[u8]) -> Result<Self, String> {
        let mut decoder = minicbor::Decoder::new(bytes);
        let stored: Stored = decoder.decode().map_err(|error| error.to_string())?;
        let length = decoder.position();
        let checksum = decoder.u32().map_err(|error| error.to_string())?;
        if decoder.position() != bytes.len() {
            return Err("there are bytes after it".to_owned());
        }
        if crc32c(&bytes[..length]) != checksum {
            return Err("its checksum does not fit".to_owned());
        }
        let policy = Policy::parse_canonical(&stored.policy).map_err(|error| error.to_string())?;
        let newest = TreeHead { size: stored.size, root: stored.root };
        let pinned = PolicyFingerprint::new(stored.pinned);
        Ok(Self { disk: stored.disk, cluster: stored.cluster, policy, newest, pinned })
    }
}

/// Reads a disk's trust; `None` if nothing was pinned.
pub(crate) fn read(folder: &Path, disk: DiskId, cluster: ClusterId) -> Result<Option<DiskTrust>, TrustError> {
    let path = folder.join(FILE_NAME);
    let failed = |error: io::Error| TrustError::Io { path: path.clone(), what: "read", why: error.to_string() };
    let file = match File::open(&path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(failed(error)),
    };
    let mut bytes = Vec::new();
    file.take(TRUST_BYTES_MAX).read_to_end(&mut bytes).map_err(failed)?;
    let damaged = |why: String| TrustError::Damaged { path: path.clone(), why };
    let trust = DiskTrust::decode(&bytes).map_err(damaged)?;
    if (trust.disk, trust.cluster) == (disk, cluster) {
        Ok(Some(trust))
    } else {
        Err(damaged(format!("it is that of disk {} of cluster {}", trust.disk, trust.cluster)))
    }
}

/// Writes a disk's trust; durable when it returns.
pub(crate) fn write(folder: &Path, trust: &DiskTrust) -> Result<(), TrustError> {
    let path = folder.join(FILE_NAME);
    let written = replace_file(folder, FILE_NAME, &trust.encode());
    written.map_err(|error| TrustError::Io { path, what: "write", why: error.to_string() })
}

/// Replaces a file in a disk's folder atomically; durable when it returns.
pub(crate) fn replace_file(folder: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    let temporary = folder.join(format!("{name}.tmp"));
    let mut file = File::create(&temporary)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&temporary, folder.join(name))?;
    sync_folder(folder)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::voters;

    fn sample_disk_trust() -> DiskTrust {
        let newest = TreeHead { size: 9, root: TreeHash::new([7; 32]) };
        DiskTrust {
            newest,
            ..DiskTrust::newly_pinned(DiskId::new([1; 16]), ClusterId::new([2; 16]), voters::default_ledger_policy())
        }
    }

    #[test]
    fn what_is_kept_is_read_again_and_any_flipped_bit_is_found() {
        let folder = tempfile::tempdir().expect("a folder");
        let trust = sample_disk_trust();
        let read = || read(folder.path(), trust.disk, trust.cluster);
        assert_eq!(read(), Ok(None));
        write(folder.path(), &trust).expect("writes");
        assert_eq!(read(), Ok(Some(trust.clone())));
        let path = folder.path().join(FILE_NAME);
        let good = fs::read(&path).expect("reads");
        for position in 0..good.len() {
            let mut bad = good.clone();
            bad[position] ^= 4;
            fs::write(&path, &bad).expect("writes");
            assert!(matches!(read(), Err(TrustError::Damaged { .. })), "byte {position}");
        }
        for cut in [0, 1, good.len() - 1] {
            fs::write(&path, &good[..cut]).expect("writes");
            assert!(matches!(read(), Err(TrustError::Damaged { .. })), "{cut} bytes");
        }
    }

    #[test]
    fn the_trust_of_another_disk_or_cluster_is_not_taken() {
        let folder = tempfile::tempdir().expect("a folder");
        let trust = sample_disk_trust();
        write(folder.path(), &trust).expect("writes");
        assert!(read(folder.path(), DiskId::new([9; 16]), trust.cluster).is_err());
        assert!(read(folder.path(), trust.disk, ClusterId::new([9; 16])).is_err());
    }
}
