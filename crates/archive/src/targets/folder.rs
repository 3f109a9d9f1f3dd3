//! A folder as a target: a NAS, an LTFS tape, a removable disk.
//!
//! Each file is written from start to end, synced, and then renamed. Its modification time is the end of its lock. The
//! folder itself is never created, because a missing one is a share that is not mounted.

use std::{
    fs::{self, File},
    io::{self, ErrorKind, Write},
    os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt},
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use async_trait::async_trait;
use bytes::{Bytes, BytesMut};
use strongroom_types::{Clock, Message, Reason, Refusal, UnixMillis, msg};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::Instant,
};

use super::{
    interface::{AHEAD_MS_MAX, ArchiveReader, LISTED_MAX, Object, SILENCE_MAX, Target, Upload},
    refusals::{listing_too_long_refusal, probe_step_error_mapper, wrong_state_refusal},
    silence::{Progress, Watch, with_stall_timeout},
};

/// A hung share blocks its threads, and must not use up those that the node's own disks need.
const THREADS_MAX: usize = 8;
/// A sync shows no progress, so it covers what the share has lately taken in this time, far within the timeout.
const SYNC_TIME: Duration = Duration::from_secs(30);
const UNSYNCED_BYTES_FIRST: usize = 1 << 20;
const UNSYNCED_BYTES_MAX: usize = 64 << 20;
/// A read shows progress after this many bytes: every second at 1 Mbit/s.
const PIECE_BYTES: usize = 128 << 10;
/// How often a call that waits for a thread looks whether the others move.
const QUEUE_POLL: Duration = Duration::from_secs(1);
/// `EIO`, and what file systems answer for a failed checksum: `EBADMSG` and `EUCLEAN`.
const BAD_MEDIUM: [i32; 3] = [5, 74, 117];
/// FAT keeps times in steps of two seconds.
const TIME_STEP_MS: i64 = 2000;

#[derive(Clone)]
pub(super) struct Folder {
    root: PathBuf,
    clock: Arc<dyn Clock>,
    threads: Arc<Semaphore>,
    /// Follows the calls that have a thread.
    watch: Watch,
}

struct Writing {
    folder: Folder,
    name: String,
    until: UnixMillis,
    draft: Arc<Draft>,
    size_bytes: u64,
    unsynced: Unsynced,
}

/// What was written to a file since its last sync.
#[derive(Clone, Copy)]
struct Unsynced {
    bytes: usize,
    bytes_max: usize,
    since: Instant,
}

/// A file that is deleted unless it was renamed.
struct Draft {
    file: File,
    path: PathBuf,
}

impl Folder {
    pub(super) fn new(root: PathBuf, clock: Arc<dyn Clock>) -> Self {
        Self { root, clock, threads: Arc::new(Semaphore::new(THREADS_MAX)), watch: Watch::default() }
    }

    /// Does blocking work on the path of a name.
    async fn run_at_path<T: Send + 'static>(
        &self,
        name: &str,
        work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Result<T, Refusal> {
        self.run_with_progress(name, |path, _| work(path)).await
    }

    /// Waits for a thread. A queue behind reads that move is no standstill.
    async fn acquire_thread_permit(&self) -> io::Result<OwnedSemaphorePermit> {
        let mut turn = std::pin::pin!(Arc::clone(&self.threads).acquire_owned());
        loop {
            let before = self.watch.last_progress_at();
            match tokio::time::timeout(QUEUE_POLL, &mut turn).await {
                Ok(thread) => return thread.map_err(io::Error::other),
                Err(_) if self.watch.last_progress_at() != before => Progress::current().note(),
                Err(_) => {}
            }
        }
    }

    /// As [`Self::run_at_path`], for work that puts off the timeouts around it while it moves.
    async fn run_with_progress<T: Send + 'static>(
        &self,
        name: &str,
        work: impl FnOnce(&Path, &Progress) -> io::Result<T> + Send + 'static,
    ) -> Result<T, Refusal> {
        let path = self.root.join(name);
        let done = with_stall_timeout(SILENCE_MAX, async {
            let thread = self.acquire_thread_permit().await?;
            let progress = self.watch.track_progress_of(async { Progress::current() }).await;
            tokio::task::spawn_blocking(move || (work(&path, &progress), drop(thread)).0).await?
        });
        done.await.unwrap_or_else(|| Err(ErrorKind::TimedOut.into())).map_err(|error| match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
                wrong_state_refusal(msg!("archive-full"), msg!("hint-archive-make-room"))
            }
            _ => {
                let cause = msg!("archive-folder-failed", path = self.root, error = Message::from_error(&error));
                let refusal = wrong_state_refusal(cause, msg!("hint-archive-mount-folder"));
                if error.raw_os_error().is_some_and(|code| BAD_MEDIUM.contains(&code)) {
                    Refusal { reason: Reason::Corrupt, ..refusal }
                } else {
                    refusal
                }
            }
        })
    }
}

#[async_trait]
impl ArchiveReader for Folder {
    async fn list(&self, prefix: &str) -> Result<Vec<(Object, u64)>, Refusal> {
        let (folder, start) =
            prefix.rsplit_once('/').map(|(folder, start)| (folder.to_owned(), start.to_owned())).unwrap_or_default();
        self.check().await?;
        let inner = folder.clone();
        let listing = self.run_at_path(&inner, move |path| {
            let mut found = Vec::new();
            for entry in missing_as_none(fs::read_dir(path))?.into_iter().flatten() {
                if found.len() == LISTED_MAX {
                    break;
                }
                let entry = entry?;
                let Some(name) = entry.file_name().into_string().ok().filter(|name| name.starts_with(&start)) else {
                    continue;
                };
                let object = Object { name: format!("{folder}/{name}"), version: String::new() };
                found.extend(missing_as_none(entry.metadata())?.map(|facts| (object, facts.len())));
            }
            found.sort();
            Ok(found)
        });
        Some(listing.await?).filter(|found| found.len() < LISTED_MAX).ok_or_else(listing_too_long_refusal)
    }

    async fn read(&self, object: &Object, offset_bytes: u64, size_bytes: usize) -> Result<Option<BytesMut>, Refusal> {
        let reading = self.run_with_progress(&object.name, move |path, progress| {
            let mut bytes = BytesMut::zeroed(size_bytes);
            let read = File::open(path).and_then(|file| read_in_pieces(&file, &mut bytes, offset_bytes, progress));
            Ok(missing_as_none(read)?.map(|()| bytes))
        });
        let read = reading.await?;
        if read.is_none() {
            self.check().await?;
        }
        Ok(read)
    }
}

#[async_trait]
impl Target for Folder {
    async fn check(&self) -> Result<(), Refusal> {
        self.run_at_path("", |root| fs::read_dir(root).map(drop)).await
    }

    async fn probe(&self, random: &str) -> Result<(), Refusal> {
        // A file system may keep tomorrow's time and not that of a long retention.
        let name = format!("probes/{random}");
        let until = self.clock.wall().plus_ms(AHEAD_MS_MAX);
        let written = self
            .put(&name, Bytes::from_static(b"probe"), until)
            .await
            .map_err(probe_step_error_mapper(msg!("to-write-and-lock-object")));
        // The probe's own file goes despite its lock, and also after a write that was not confirmed.
        let deleted = self
            .run_at_path(&name, |path| fs::remove_file(path))
            .await
            .map_err(probe_step_error_mapper(msg!("to-delete-object")));
        written.and(deleted)
    }

    async fn has_any(&self, prefix: &str) -> Result<bool, Refusal> {
        let (folder, start) = prefix.rsplit_once('/').unwrap_or_default();
        let start = start.to_owned();
        let is_one = move |entry: fs::DirEntry| entry.file_name().as_encoded_bytes().starts_with(start.as_bytes());
        self.run_at_path(folder, |path| {
            Ok(missing_as_none(fs::read_dir(path))?.into_iter().flatten().flatten().any(is_one))
        })
        .await
    }

    async fn create(&self, name: &str, until: UnixMillis) -> Result<Box<dyn Upload>, Refusal> {
        let inner = PathBuf::from(format!("{name}.partial"));
        let draft = self.run_at_path("", move |root| {
            let mut path = root.to_owned();
            for folder in inner.parent().into_iter().flatten() {
                let parent = File::open(&path)?;
                path.push(folder);
                match fs::create_dir(&path) {
                    Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
                    // Another node may have made it and not synced it yet.
                    Ok(()) | Err(_) => parent.sync_all()?,
                }
            }
            let path = root.join(inner);
            Ok(Draft { file: File::options().write(true).create_new(true).mode(0o640).open(&path)?, path })
        });
        let draft = Arc::new(draft.await?);
        let unsynced = Unsynced::empty(UNSYNCED_BYTES_FIRST);
        Ok(Box::new(Writing { folder: self.clone(), name: name.to_owned(), until, draft, size_bytes: 0, unsynced }))
    }

    async fn locked_until(&self, object: &Object) -> Result<Option<UnixMillis>, Refusal> {
        self.run_at_path(&object.name, |path| {
            Ok(missing_as_none(fs::metadata(path))?.map(|facts| lock_end_from_mtime(&facts)))
        })
        .await
    }

    async fn lock(&self, object: &Object, until: UnixMillis) -> Result<bool, Refusal> {
        let locking = self.run_at_path(&object.name, move |path| match missing_as_none(File::open(path))? {
            Some(file) => extend_mtime_lock(&file, until).map(|()| true),
            None => Ok(false),
        });
        locking.await
    }

    async fn shorten(&self, object: &Object, until: UnixMillis) -> Result<(), Refusal> {
        let shortening = self.run_at_path(&object.name, move |path| match missing_as_none(File::open(path))? {
            Some(file) => file.set_modified(mtime_for_lock(until)).and_then(|()| file.sync_all()),
            None => Ok(()),
        });
        shortening.await
    }

    async fn delete(&self, object: &Object) -> Result<bool, Refusal> {
        let now = self.clock.wall();
        self.run_at_path(&object.name, move |path| delete_unless_locked(path, now)).await
    }
}

#[async_trait]
impl Upload for Writing {
    async fn write(&mut self, bytes: Bytes) -> Result<(), Refusal> {
        let draft = Arc::clone(&self.draft);
        let unsynced = self.unsynced;
        self.size_bytes += bytes.len() as u64;
        let writing = self.folder.run_with_progress("", move |_, progress| {
            unsynced.write_with_periodic_sync(
                &bytes,
                |piece| (&draft.file).write_all(piece),
                || draft.file.sync_data(),
                progress,
            )
        });
        self.unsynced = writing.await?;
        Ok(())
    }

    async fn finish(self: Box<Self>) -> Result<Object, Refusal> {
        let Self { folder, name, until, draft, size_bytes, .. } = *self;
        let finishing = folder.run_at_path(&name, move |path| {
            // A network share resets the modification time when it flushes, so fsync before setting the lock.
            draft.file.sync_data()?;
            extend_mtime_lock(&draft.file, until)?;
            // Named before it is locked, the file would count as one whose lock has ended.
            fs::rename(&draft.path, path)?;
            drop(draft);
            sync_parent_folder(path)?;
            let facts = fs::metadata(path)?;
            Ok(facts.len() == size_bytes && lock_end_from_mtime(&facts) >= until)
        });
        if !finishing.await? {
            return Err(wrong_state_refusal(msg!("archive-write-unconfirmed"), msg!("hint-archive-keep-times")));
        }
        Ok(Object { name, version: String::new() })
    }
}

impl Unsynced {
    fn empty(bytes_max: usize) -> Self {
        Self { bytes: 0, bytes_max, since: Instant::now() }
    }

    fn write_with_periodic_sync(
        mut self,
        mut bytes: &[u8],
        write: impl Fn(&[u8]) -> io::Result<()>,
        sync: impl Fn() -> io::Result<()>,
        progress: &Progress,
    ) -> io::Result<Self> {
        while !bytes.is_empty() {
            let (piece, rest) = bytes.split_at(bytes.len().min(self.bytes_max - self.bytes));
            write(piece)?;
            (bytes, self.bytes) = (rest, self.bytes + piece.len());
            if self.bytes == self.bytes_max {
                sync()?;
                progress.note();
                let in_time = self.bytes as u128 * SYNC_TIME.as_millis() / self.since.elapsed().as_millis().max(1);
                self =
                    Self::empty(usize::try_from(in_time).unwrap_or(usize::MAX).clamp(PIECE_BYTES, UNSYNCED_BYTES_MAX));
            }
        }
        Ok(self)
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        // This is the draft's own name, which the rename has freed. So a finished file is never removed here.
        let path = std::mem::take(&mut self.path);
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn_blocking(move || fs::remove_file(path));
        }
    }
}

fn read_in_pieces(file: &impl FileExt, bytes: &mut [u8], offset_bytes: u64, progress: &Progress) -> io::Result<()> {
    for (piece, offset_bytes) in bytes.chunks_mut(PIECE_BYTES).zip((offset_bytes..).step_by(PIECE_BYTES)) {
        file.read_exact_at(piece, offset_bytes)?;
        progress.note();
    }
    Ok(())
}

fn extend_mtime_lock(file: &File, until: UnixMillis) -> io::Result<()> {
    if lock_end_from_mtime(&file.metadata()?) < until {
        file.set_modified(mtime_for_lock(until))?;
    }
    file.sync_all()
}

/// Answers whether the file is gone. In a share that is not mounted every file is, so a caller confirms the archive
/// before it records a deletion.
fn delete_unless_locked(path: &Path, now: UnixMillis) -> io::Result<bool> {
    let Some(facts) = missing_as_none(fs::metadata(path))? else { return Ok(true) };
    // A folder enforces no lock, so this check is all that keeps the file.
    let is_locked = lock_end_from_mtime(&facts) >= now;
    if is_locked {
        return Ok(false);
    }
    missing_as_none(fs::remove_file(path))?;
    // Otherwise a power cut could bring back keys that the ledger calls erased.
    sync_parent_folder(path)?;
    Ok(true)
}

fn mtime_for_lock(until: UnixMillis) -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(until.plus_ms(TIME_STEP_MS).0.unsigned_abs())
}

fn lock_end_from_mtime(facts: &fs::Metadata) -> UnixMillis {
    UnixMillis(facts.mtime().saturating_mul(1000))
}

fn sync_parent_folder(path: &Path) -> io::Result<()> {
    File::open(path.with_file_name("."))?.sync_all()
}

fn missing_as_none<T>(outcome: io::Result<T>) -> io::Result<Option<T>> {
    match outcome {
        Err(error) if [ErrorKind::NotFound, ErrorKind::UnexpectedEof].contains(&error.kind()) => Ok(None),
        other => other.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    /// A share that takes this many microseconds of the paused clock for each byte.
    struct Slow(u64);

    impl FileExt for Slow {
        fn read_at(&self, bytes: &mut [u8], _: u64) -> io::Result<usize> {
            let taken = Duration::from_micros(self.0 * bytes.len() as u64);
            let runtime = tokio::runtime::Handle::current();
            // As a task, so that the timeouts run before the read returns.
            runtime.block_on(runtime.spawn(async move {
                tokio::time::advance(taken).await;
                tokio::task::yield_now().await;
            }))?;
            Ok(bytes.len())
        }

        fn write_at(&self, _: &[u8], _: u64) -> io::Result<usize> {
            Err(ErrorKind::ReadOnlyFilesystem.into())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_chunk_from_a_slow_share_times_out_only_when_it_stands_still() {
        // 0.5 Mbit/s takes 67 seconds for the chunk.
        for (byte_us, arrives) in [(16, true), (16_000, false)] {
            let reading = async {
                let progress = Progress::current();
                let read = move || read_in_pieces(&Slow(byte_us), &mut vec![0; 4 << 20], 0, &progress);
                tokio::task::spawn_blocking(read).await.unwrap().unwrap();
            };
            assert_eq!(with_stall_timeout(Duration::from_secs(30), reading).await.is_some(), arrives);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_pack_reaches_a_slow_share_and_a_quick_one_is_seldom_synced() {
        // 0.5 Mbit/s takes 18 minutes for 64 MiB.
        for (byte_us, syncs) in [(16, 40..50), (0, 2..3)] {
            let writing = async {
                let progress = Progress::current();
                let write = move || {
                    let cached = Cell::new(0);
                    let count = Cell::new(0);
                    let write = |piece: &[u8]| {
                        cached.set(cached.get() + piece.len());
                        Ok(())
                    };
                    let sync = || {
                        count.set(count.get() + 1);
                        Slow(byte_us).read_exact_at(&mut vec![0; cached.take()], 0)
                    };
                    Unsynced::empty(UNSYNCED_BYTES_FIRST)
                        .write_with_periodic_sync(&vec![0; 80 << 20], write, sync, &progress)
                        .unwrap();
                    count.get()
                };
                tokio::task::spawn_blocking(write).await.unwrap()
            };
            let count = with_stall_timeout(SILENCE_MAX, writing).await.expect("it moves");
            assert!(syncs.contains(&count), "{count}");
        }
    }
}
