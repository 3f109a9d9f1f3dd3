//! A backup is a snapshot that a majority of voters signed, encrypted file by file (`docs/dev/design/restore.md`).
//!
//! SST files are immutable, so a backup shares most of its parts with the previous one. Loading checks it like a
//! snapshot from another node: first the signatures, then every file, then the sum of all rows.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read, Write},
    sync::Arc,
    time::Duration,
};

use strongroom_codec::backup::{BackupKey, OVERHEAD_BYTES, PIECE_BYTES, encrypted_size_bytes};
use strongroom_types::{Cite, Message, Reason, Refusal, ToMessage, msg, rows::MemoryRows};

use crate::{
    Applier, ForgetError, Metastore, MetastoreConfig, OpenError, StateSigners, StoreError,
    durable::DATA_VERSION,
    encoding::{self, FileRow},
    metastore::Folders,
    raft::Opaque,
    snapshot::SnapshotFolder,
};

/// [`create_replica_from_backup`] refuses a backup with more parts.
pub const PARTS_MAX: usize = crate::snapshot::FILES_MAX;

/// The public name of an encrypted file.
pub type PartName = [u8; 32];

/// A backup that is being sent. Its snapshot stays on disk until this is dropped.
pub struct Backup {
    key: BackupKey,
    snapshot: Arc<SnapshotFolder>,
    files: BTreeMap<PartName, FileRow>,
}

/// The encrypted header of a backup.
#[derive(minicbor::Encode, minicbor::Decode)]
struct Contents {
    #[n(0)]
    data_version: u32,
    #[n(1)]
    manifest: Opaque,
    /// Proof that a majority of voters signed the state.
    #[n(2)]
    proof: Opaque,
}

/// Why a backup was not loaded.
#[derive(Debug, thiserror::Error, ToMessage)]
pub enum LoadError {
    #[message("backup-decryption-failed")]
    Changed,
    #[message("backup-data-version-unsupported", version = _0)]
    Version(u32),
    #[message("backup-not-signed-by-voters", error = _0)]
    Unsigned(Message),
    #[error(transparent)]
    File(#[from] io::Error),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Open(#[from] OpenError),
}

impl Metastore {
    /// A backup of everything that this node has applied. Its snapshot must be written and signed `within` that time.
    pub async fn make_backup(&self, key: BackupKey, within: Duration) -> Result<Backup, ForgetError> {
        self.write_signed_snapshot(within).await?;
        let snapshot = self.core().state.snapshots().newest_signed().expect("one was signed just now");
        let files =
            snapshot.manifest().files.iter().map(|file| (key.keyed_file_name(&file.blake3), file.clone())).collect();
        Ok(Backup { key, snapshot, files })
    }
}

impl Backup {
    #[must_use]
    pub const fn key(&self) -> &BackupKey {
        &self.key
    }

    /// The list of files and the voters' signatures, encrypted.
    #[must_use]
    pub fn encrypted_contents_list(&self) -> Vec<u8> {
        let manifest = Opaque(self.snapshot.encoded_manifest().into());
        let proof = self.snapshot.majority_proof().expect("it is signed").clone();
        self.key.encrypt(&encoding::to_bytes(&Contents { data_version: DATA_VERSION, manifest, proof }))
    }

    /// Every part, with its length in bytes.
    pub fn part_names_and_sizes(&self) -> impl Iterator<Item = (PartName, u64)> {
        self.files.iter().map(|(name, file)| (*name, encrypted_size_bytes(file.size_bytes)))
    }

    /// Passes the `wanted` parts to `send`, piece by piece, in the order of [`Self::part_names_and_sizes`]. Blocks. The last piece of
    /// a damaged file is withheld, so that the receiver cannot keep the file.
    pub fn send_encrypted_parts(
        &self,
        wanted: impl Fn(&PartName) -> bool,
        mut send: impl FnMut(Vec<u8>) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut piece = Vec::new();
        for (_, row) in self.files.iter().filter(|(name, _)| wanted(name)) {
            let path = self.snapshot.file_path(&row.name);
            let mut file = File::open(&path)?;
            let mut hasher = blake3::Hasher::new();
            while hasher.count() < row.size_bytes {
                read_piece(&mut file, PIECE_BYTES.min(row.size_bytes - hasher.count()), &mut piece)?;
                if hasher.update(&piece).count() == row.size_bytes && hasher.finalize() != row.blake3 {
                    return Err(io::Error::other(msg!("backup-file-damaged", path = path.display()).into_error()));
                }
                send(self.key.encrypt(&piece))?;
            }
        }
        Ok(())
    }
}

/// Creates a replica from a backup, in an empty folder; `part` opens the backup's parts. After an error the folder is
/// unusable.
pub fn create_replica_from_backup<R: Read>(
    config: &MetastoreConfig,
    (applier, signers): (Arc<dyn Applier>, &dyn StateSigners),
    key: &BackupKey,
    mut contents: Vec<u8>,
    part: impl Fn(&PartName) -> io::Result<R>,
) -> Result<(), LoadError> {
    let contents = key.decrypt_in_place(&mut contents).ok_or(LoadError::Changed)?;
    let contents: Contents = encoding::from_bytes("the contents of a backup", contents).map_err(StoreError::from)?;
    if contents.data_version != DATA_VERSION {
        return Err(LoadError::Version(contents.data_version));
    }
    let (_, state, log) = Folders::new(config).open_guard_and_stores(config.node, applier)?;
    let reception = state.snapshots().begin_reception(&contents.manifest.0)?;
    let manifest = reception.manifest();
    let (Some(signed), Some(last)) = (manifest.state_to_sign(), manifest.last_log_id()) else {
        return Err(LoadError::Changed);
    };
    signers
        .check(&MemoryRows::default(), &signed, &contents.proof.0)
        .map_err(|why| LoadError::Unsigned(Message::english_prose(why)))?;
    let mut piece = Vec::new();
    for row in &manifest.files {
        let mut from = part(&key.keyed_file_name(&row.blake3))?;
        let mut to = File::create_new(reception.file_path(&row.name))?;
        let mut hasher = blake3::Hasher::new();
        while hasher.count() < row.size_bytes {
            read_piece(&mut from, PIECE_BYTES.min(row.size_bytes - hasher.count()) + OVERHEAD_BYTES, &mut piece)?;
            let plain = key.decrypt_in_place(&mut piece).ok_or(LoadError::Changed)?;
            hasher.update(plain);
            to.write_all(plain)?;
        }
        if hasher.finalize() != row.blake3 {
            return Err(LoadError::Changed);
        }
    }
    // Stored without its signatures, so that it is never sent to a peer: it would reinstate the former voters.
    state.snapshots().store_received(&reception.load_and_verify_rows()?, None)?;
    state.catch_up_with_snapshot(None)?;
    Ok(log.continue_after_snapshot(last)?)
}

/// The refusal for a backup that this node cannot make now.
#[must_use]
pub fn backup_unavailable_refusal(error: Message) -> Refusal {
    Refusal::new(
        Reason::NoLeader,
        Cite::NONE,
        msg!("node-backup-unavailable", error),
        msg!("hint-retry-or-another-node"),
    )
}

fn read_piece(from: &mut impl Read, length: u64, piece: &mut Vec<u8>) -> io::Result<()> {
    piece.resize(usize::try_from(length).expect("about a mebibyte"), 0);
    from.read_exact(piece)
}
