//! Backups of a cluster's metadata, into a folder. This side has no key: it stores what a voter has encrypted.
//!
//! ```text
//!  parts that are here, read again ─ TakeBackup ─ parts that are not ─ the head ─ old backups go ─ FinishBackup
//! ```
//! A backup exists once its head is written. A run that was broken off leaves complete parts, which the next one does not fetch again.

mod folder;

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use strongroom_proto::backup::{BackupHead, FinishBackupRequest, TakeBackupRequest};
use strongroom_proto::rpc;
use strongroom_types::{Message, ToMessage, msg};
use tonic::Status;

use crate::broken;
use crate::call::{Attempts, Client, Endpoint};
use crate::error::ClientError;
pub use folder::{BackupFolder, StoredBackup};
use folder::{Draft, Kind, sort_key};

/// Without a complete part for this long, from any node, it ends.
const TIMEOUT: Duration = Duration::from_secs(90);
/// A node that says nothing for this long is given up. It writes a snapshot before its first message.
const SILENCE_MAX: Duration = Duration::from_secs(150);

/// The result of a backup run.
#[derive(Debug)]
pub struct BackupResult {
    pub head: BackupHead,
    /// Bytes that the folder did not have yet.
    pub fetched_bytes: u64,
    /// Backups whose time was over.
    pub deleted: usize,
}

/// Why a backup was not written or read.
#[derive(Debug, thiserror::Error, ToMessage)]
pub enum BackupError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[message("path-operation-failed", action = Message::term(doing), path)]
    File { doing: &'static str, path: PathBuf, source: io::Error },
    #[message("backup-folder-has-foreign-files", path = _0)]
    Foreign(PathBuf),
    #[message("backup-folder-locked", path = _0)]
    Busy(PathBuf),
    #[message("backup-file-damaged", path = _0)]
    Damaged(PathBuf),
    #[message("backup-pruning-skipped", path = _0)]
    Undeleted(PathBuf),
    #[message("backup-part-missing", part = _0)]
    Missing(String),
}

#[derive(Debug, thiserror::Error)]
#[error(transparent)]
enum Broken {
    Node(#[from] Status),
    Here(#[from] BackupError),
}

/// One run.
struct Run<'a> {
    folder: &'a Path,
    request: TakeBackupRequest,
    attempts: Attempts,
    fetched_bytes: u64,
    progress: &'a (dyn Fn(u64, u64) + Sync),
}

impl Client {
    /// Writes a backup into `folder`, and deletes those there that are `keep_ms` older or more. `place` tells people
    /// where the folder is. `progress` gets the bytes that are there, and those of the whole. Files are read and
    /// written on this task. After an error, earlier backups are unchanged and another run resumes.
    pub async fn write_backup_and_prune_old(
        &self,
        folder: &Path,
        place: String,
        keep_ms: i64,
        progress: &(dyn Fn(u64, u64) + Sync),
    ) -> Result<BackupResult, BackupError> {
        let (_lock, folder_id) = folder::claim_folder(folder, self.cluster(), &place)?;
        let before = BackupFolder::read(folder, 0)?;
        // Each voter has other files: the one of last time has the fewest that are new.
        if let Some(newest) = before.backups().last() {
            self.prefer_node(&newest.head.endpoint);
        }
        let request = TakeBackupRequest {
            folder_id: folder_id.clone(),
            place,
            keep_ms,
            present_parts: before.reusable_part_names(),
        };
        let mut run = Run { folder, request, attempts: Attempts::new(TIMEOUT, 1), fetched_bytes: 0, progress };
        let head = loop {
            let endpoint = self.current_endpoint()?;
            match run.fetch_and_store_parts(self, &endpoint).await {
                Ok(head) => break head,
                Err(Broken::Node(status)) => self.prepare_retry_or_fail(&mut run.attempts, &endpoint, &status).await?,
                Err(Broken::Here(error)) => return Err(error),
            }
        };
        folder::write_head(folder, &head)?;
        // Nothing is deleted before the new backup is whole and durable. After a long pause the one before stays, too:
        // the new one is not to be all that there is.
        let previous = if keep_ms > 0 { before.backups().last().map(|stored| sort_key(&stored.head)) } else { None };
        let by_age = (head.taken_at_unix_ms.saturating_sub(keep_ms), head.record_seq);
        let first_kept = previous.map_or(by_age, |previous| previous.min(by_age));
        let deleted = BackupFolder::read(folder, 0).and_then(|all| all.delete_before(first_kept));
        let begun_record_seq = head.record_seq;
        let holds_older = deleted.is_err();
        self.ask(FinishBackupRequest { folder_id, begun_record_seq, holds_older, ..Default::default() }).await?;
        Ok(BackupResult { head, fetched_bytes: run.fetched_bytes, deleted: deleted? })
    }
}

impl Run<'_> {
    /// Has one node take a backup, and stores its parts.
    async fn fetch_and_store_parts(&mut self, client: &Client, endpoint: &Endpoint) -> Result<BackupHead, Broken> {
        let wrong = || BackupError::from(ClientError::protocol(msg!("backup-differs-from-manifest")));
        let early = broken::ended_early_status;
        with_timeout(client.require_current_release(endpoint)).await?;
        let call = rpc::call_server_streaming(endpoint.channel.clone(), client.wrap_with_login(self.request.clone()));
        let mut stream = with_timeout(call).await?.into_inner();
        let head = with_timeout(stream.message()).await?.ok_or_else(early)?.head;
        let head = head.filter(|head| head.cluster_id == client.cluster().as_bytes()[..]).ok_or_else(wrong)?;
        let present: BTreeSet<Bytes> = self.request.present_parts.iter().cloned().collect();
        let lacking: Vec<_> = head.parts.iter().filter(|part| !present.contains(&part.name)).collect();
        let total = size_bytes(&head);
        let mut done = lacking.iter().fold(total, |done, part| done.saturating_sub(part.size_bytes));
        for part in lacking {
            let name = part.name[..].try_into().map_err(|_| wrong())?;
            let mut draft = Draft::create(self.folder, Kind::Part, name)?;
            let mut left = part.size_bytes;
            while left > 0 {
                let data = with_timeout(stream.message()).await?.ok_or_else(early)?.data;
                let length = data.len() as u64;
                if length == 0 {
                    return Err(wrong().into());
                }
                left = left.checked_sub(length).ok_or_else(wrong)?;
                draft.write(&data)?;
                done = done.saturating_add(length);
                (self.progress)(done, total);
            }
            draft.verify_and_rename(&format!("{}.part", hex::encode(name)))?;
            self.request.present_parts.push(part.name.clone());
            self.fetched_bytes += part.size_bytes;
            // Small files are new in each snapshot, and would keep a run alive that never gets further.
            if part.size_bytes >= 1 << 20 {
                self.attempts.reset_patience();
            }
        }
        // The earlier of two clocks: a wrong one deletes nothing early, and makes no backup the newest for good.
        let taken_at_unix_ms = head.taken_at_unix_ms.min(client.now().0);
        Ok(BackupHead { endpoint: endpoint.address.clone(), taken_at_unix_ms, ..head })
    }
}

/// The length of all parts of a backup.
#[must_use]
pub fn size_bytes(head: &BackupHead) -> u64 {
    head.parts.iter().map(|part| part.size_bytes).fold(0, u64::saturating_add)
}

async fn with_timeout<T>(answer: impl Future<Output = Result<T, Status>>) -> Result<T, Status> {
    let answer = tokio::time::timeout(SILENCE_MAX, answer).await;
    answer.unwrap_or_else(|_| Err(broken::silence_timeout_status()))
}
