//! Free space for the metadata. A voter that cannot write its log stops, and all voters fill up at the same rate. So
//! any node refuses commands that need more space before that happens, based on the free space that the voters report.
//! These reports are not part of the cluster's state, and decide nothing in `apply`.
//!
//! ```text
//!  free on a majority of the voters    1 GiB              512 MiB            0
//!  ───────────────── everything ──────────┼─ no new uploads ──┼─ only what ───┤
//!                                         │                   │  frees space  │
//! ```
//!
//! A reserve file beside the databases only takes up space. A node that starts on a full disk deletes it, so that it
//! can open the databases, take part in Raft, and be fixed. The file is recreated when there is space.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use anyhow::{Context, bail};
use async_trait::async_trait;
use strongroom_codec::{seal::ItemKey, wrap::WrappedKey};
use strongroom_custody::{Actor, Command as Act};
use strongroom_engine::{CallerCommand, Catalog, Snapshot};
use strongroom_machine::{Answer, Command, Idempotency};
use strongroom_shardstore::{allocate_file_space, file_system_space};
use strongroom_types::{Cite, ItemId, NodeId, Reason, Refusal, SessionId, UploadEpoch, limits, msg};

const RESERVE_FILE: &str = "reserve";
/// With less free space than this the databases cannot work, so the node does not start.
const START_BYTES_MIN: u64 = 16 << 20;

/// The file system of this node's metadata.
pub(crate) struct MetadataSpace {
    folder: PathBuf,
}

impl MetadataSpace {
    pub(crate) fn at(folder: &Path) -> Self {
        Self { folder: folder.to_owned() }
    }

    /// Checks that there is space to start, and deletes the reserve if needed.
    pub(crate) fn ensure_space_for_start(folder: &Path) -> anyhow::Result<Self> {
        let room = Self::at(folder);
        let failed = || format!("could not look for room in {}", folder.display());
        if !folder.is_dir() {
            // A new node. The metastore creates its folder itself, durably, and the reserve is created later.
            return Ok(room);
        }
        if room.free_bytes().with_context(failed)? < limits::METADATA_RESERVE_BYTES
            && room.delete_reserve_file().with_context(failed)?
        {
            tracing::error!(path = %folder.display(), "the metadata disk is full: the node starts out of its reserve");
        }
        let free = room.free_bytes().with_context(failed)?;
        if free < START_BYTES_MIN {
            bail!(
                "the file system of {} is full: {free} bytes are free, and the metadata needs {START_BYTES_MIN} to open; \
                 take away what is not strongroom's, or enlarge it, and start again: nothing is lost",
                folder.display()
            );
        }
        room.ensure_reserve_file();
        Ok(room)
    }

    /// Free bytes for the metadata, not counting the reserve.
    pub(crate) fn free_bytes(&self) -> io::Result<u64> {
        Ok(file_system_space(&self.folder)?.available_bytes)
    }

    /// What the metadata takes, with its log and snapshots. Files that go meanwhile are left out.
    pub(crate) fn used_bytes(&self) -> u64 {
        let size = |entry: fs::DirEntry| match entry.metadata() {
            Ok(found) if found.is_dir() => Self::at(&entry.path()).used_bytes(),
            found => found.map_or(0, |found| found.len()),
        };
        fs::read_dir(&self.folder).into_iter().flatten().flatten().map(size).sum()
    }

    /// Old metadata folders that a restore or a migration left. They hold item keys, and no disposal reaches them.
    pub(crate) fn list_old_metadata_folders(&self) -> io::Result<Vec<String>> {
        let (Some(parent), Some(name)) = (self.folder.parent(), self.folder.file_name()) else { return Ok(Vec::new()) };
        let beginning = format!("{}-", name.to_string_lossy());
        let mut found = Vec::new();
        for entry in fs::read_dir(parent)? {
            let entry = entry?;
            if entry.file_name().to_string_lossy().starts_with(&beginning) && entry.path().is_dir() {
                found.push(entry.path().display().to_string());
            }
        }
        Ok(found)
    }

    /// Recreates the reserve once twice its size is free.
    pub(crate) fn ensure_reserve_file(&self) {
        let path = self.folder.join(RESERVE_FILE);
        let is_whole = fs::metadata(&path).is_ok_and(|file| file.len() == limits::METADATA_RESERVE_BYTES);
        if is_whole || !self.free_bytes().is_ok_and(|free| free >= 2 * limits::METADATA_RESERVE_BYTES) {
            return;
        }
        let kept = File::create(&path).and_then(|file| {
            allocate_file_space(&file, limits::METADATA_RESERVE_BYTES)?;
            file.sync_all()
        });
        if let Err(error) = kept {
            // The node is no worse off than without a reserve.
            tracing::warn!(path = %path.display(), %error, "no reserve is kept for the metadata");
            let _ = fs::remove_file(&path);
        }
    }

    /// Deletes the reserve, and returns whether there was one.
    fn delete_reserve_file(&self) -> io::Result<bool> {
        match fs::remove_file(self.folder.join(RESERVE_FILE)) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(error),
        }
    }
}

/// The voters' free metadata space, as far as this node knows. Clones share the state.
#[derive(Clone, Default)]
pub(crate) struct VotersSpace(Arc<Mutex<Shortage>>);

#[derive(Default)]
struct Shortage {
    /// Bytes that are free on a majority of the voters, if that is less than an upload needs.
    short_bytes: Option<u64>,
    /// The voters with less than an upload needs.
    short: Vec<NodeId>,
}

impl VotersSpace {
    /// Records each voter's free bytes; `None` for a voter that is unreachable or does not report them.
    pub(crate) fn note_free_bytes(&self, free_bytes: &[(NodeId, Option<u64>)]) {
        let majority = free_bytes.len() / 2 + 1;
        let is_short = |free: &u64| *free < limits::METADATA_ROOM_FOR_UPLOADS;
        let short = free_bytes.iter().filter(|(_, free)| free.as_ref().is_some_and(is_short)).map(|(node, _)| *node);
        let mut said: Vec<_> = free_bytes.iter().filter_map(|(_, free)| *free).collect();
        said.sort_unstable_by(|a, b| b.cmp(a));
        // If no majority answers, nothing commits anyway, and callers should get that error instead.
        let now = Shortage { short_bytes: said.get(majority - 1).copied().filter(is_short), short: short.collect() };
        let mut known = self.lock();
        if now.short_bytes.is_some() != known.short_bytes.is_some() {
            let free_bytes = now.short_bytes;
            let short = now.short_bytes.is_some();
            tracing::warn!(free_bytes, short, "room for metadata on a majority of the voters");
        }
        *known = now;
    }

    fn lock(&self) -> MutexGuard<'_, Shortage> {
        // Poisoning is harmless: every update leaves the state consistent.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn require_free_bytes(&self, needed: u64) -> Result<(), Refusal> {
        let known = self.lock();
        let Some(room) = known.short_bytes.filter(|room| *room < needed) else { return Ok(()) };
        let names: Vec<_> = known.short.iter().map(ToString::to_string).collect();
        Err(Refusal::new(
            Reason::DiskUnavailable,
            Cite::NONE,
            msg!(
                "metadata-disks-nearly-full",
                nodes = names.join(", "),
                free_mib = room >> 20,
                needed_mib = needed >> 20
            ),
            msg!("hint-free-metadata-space"),
        ))
    }
}

/// The bytes that must be free on a majority of the voters for a command to be accepted.
fn free_bytes_needed_for_command(actor: &Actor, command: &Command) -> u64 {
    let Command::Custody(act) = command else { return 0 };
    if matches!(act, Act::OpenUpload(_) | Act::SealOriginal(_)) {
        return limits::METADATA_ROOM_FOR_UPLOADS;
    }
    let is_upload = matches!(act, Act::ResumeUpload(_) | Act::CommitProgress(_) | Act::Seal(_));
    match actor {
        Actor::Client(_) if !act.runs_on_full_disk() => limits::METADATA_ROOM_FOR_ACTS,
        Actor::Node(_) if is_upload => limits::METADATA_ROOM_FOR_ACTS,
        Actor::Client(_) | Actor::Node(_) => 0,
    }
}

/// The catalog for client calls: it refuses commands when the voters are short of metadata space.
pub(crate) struct Door {
    pub(crate) catalog: Arc<dyn Catalog>,
    pub(crate) room: VotersSpace,
}

#[async_trait]
impl Catalog for Door {
    async fn submit(
        &self,
        actor: Actor,
        command: Command,
        idempotency: Option<Idempotency>,
    ) -> Result<Answer, Refusal> {
        self.room.require_free_bytes(free_bytes_needed_for_command(&actor, &command))?;
        self.catalog.submit(actor, command, idempotency).await
    }

    async fn submit_both(&self, first: CallerCommand, then: CallerCommand) -> [Result<Answer, Refusal>; 2] {
        let needed = free_bytes_needed_for_command(&first.actor, &first.command)
            .max(free_bytes_needed_for_command(&then.actor, &then.command));
        match self.room.require_free_bytes(needed) {
            Ok(()) => self.catalog.submit_both(first, then).await,
            Err(refusal) => [Err(refusal.clone()), Err(refusal)],
        }
    }

    async fn submit_all(&self, all: Vec<CallerCommand>) -> Vec<Result<Answer, Refusal>> {
        match self.room.require_free_bytes(
            all.iter().map(|one| free_bytes_needed_for_command(&one.actor, &one.command)).max().unwrap_or(0),
        ) {
            Ok(()) => self.catalog.submit_all(all).await,
            Err(refusal) => vec![Err(refusal); all.len()],
        }
    }

    async fn read(&self) -> Result<Snapshot, Refusal> {
        self.catalog.read().await
    }

    fn read_here(&self) -> Result<Snapshot, Refusal> {
        self.catalog.read_here()
    }

    async fn new_item_key(&self, item: ItemId) -> Result<(ItemKey, WrappedKey), Refusal> {
        self.catalog.new_item_key(item).await
    }

    async fn new_item_keys(&self, items: &[ItemId]) -> Result<Vec<(ItemKey, WrappedKey)>, Refusal> {
        // The seals would be refused later, and each retry would leave its shards behind.
        self.room.require_free_bytes(limits::METADATA_ROOM_FOR_UPLOADS)?;
        self.catalog.new_item_keys(items).await
    }

    async fn upload_key(&self, item: ItemId, epoch: UploadEpoch) -> Result<ItemKey, Refusal> {
        self.catalog.upload_key(item, epoch).await
    }

    async fn session_key(&self, session: SessionId, item: ItemId) -> Result<ItemKey, Refusal> {
        self.catalog.session_key(session, item).await
    }

    async fn checkpoint_covers(&self, size: u64, wait_ms: u64) -> bool {
        self.catalog.checkpoint_covers(size, wait_ms).await
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use strongroom_custody::{
        ingest::{
            label::LabelItem,
            upload::{OpenUpload, ResumeUpload},
        },
        item::Description,
        request::session::EndSession,
    };
    use strongroom_types::{KeyHash, UnixMillis};

    use super::*;

    const GIB: u64 = 1 << 30;

    #[test]
    fn a_majority_of_the_voters_has_the_room_that_counts() {
        let full = Some(0);
        let unknown = None;
        for (said, fits) in [
            (&[Some(GIB), Some(GIB), full][..], true),
            (&[Some(GIB), full, full], false),
            (&[Some(GIB), full, unknown], false),
            (&[full, unknown, unknown], true),
            (&[Some(GIB), Some(GIB), Some(GIB), full, full], true),
            (&[full], false),
            (&[], true),
        ] {
            let room = VotersSpace::default();
            room.note_free_bytes(&(1..).map(NodeId).zip(said.iter().copied()).collect::<Vec<_>>());
            let refused = room.require_free_bytes(GIB).err();
            assert_eq!(refused.is_none(), fits, "{said:?}");
            assert!(
                refused.is_none_or(|refused| !refused.message.render_english().contains("n1") || said[0] == full),
                "{said:?}"
            );
        }
    }

    #[test]
    fn uploads_are_refused_first_and_what_frees_space_never() {
        let item = ItemId::new([1; 16]);
        let gateway = NodeId(1);
        let description = Description {
            device: "D1".parse().expect("a name"),
            unit: "U1".parse().expect("a name"),
            file_name: "clip.mp4".to_owned(),
            recorded_start: UnixMillis(1),
            recorded_end: UnixMillis(2),
            activity: None,
            labels: BTreeMap::new(),
            media_type: None,
            device_proof: None,
            derived: None,
            facts: None,
            file_name_bytes: None,
        };
        let open = Act::OpenUpload(OpenUpload {
            item,
            recovers: None,
            size_bytes: None,
            description,
            wrapped_key: Vec::new().into(),
            gateway,
        });
        let resume = Act::ResumeUpload(ResumeUpload { item, gateway });
        let label = Act::LabelItem(LabelItem { item, name: "place".to_owned(), value: "东街".to_owned() });
        let end = Act::EndSession(EndSession { session: SessionId::new([1; 16]), complete: true });
        let client = Actor::Client(KeyHash::new([1; 32]));
        let node = Actor::Node(gateway);
        let uploads = limits::METADATA_ROOM_FOR_UPLOADS;
        let acts = limits::METADATA_ROOM_FOR_ACTS;
        for (actor, act, expected) in [
            (&client, open, uploads),
            (&client, resume.clone(), acts),
            (&node, resume, acts),
            (&client, label, acts),
            (&client, end.clone(), 0),
            (&node, end, 0),
        ] {
            assert_eq!(free_bytes_needed_for_command(actor, &act.clone().into()), expected, "{actor:?} {act:?}");
        }
        assert_eq!(free_bytes_needed_for_command(&node, &Command::Tick(Vec::new())), 0);
    }

    #[test]
    fn a_start_without_room_takes_the_reserve_and_lays_it_aside_later() {
        let folder = tempfile::tempdir().expect("a folder");
        let room = MetadataSpace::ensure_space_for_start(folder.path()).expect("there is room");
        let reserve = folder.path().join(RESERVE_FILE);
        assert_eq!(fs::metadata(&reserve).expect("is kept").len(), limits::METADATA_RESERVE_BYTES);
        assert!(room.delete_reserve_file().expect("goes") && !reserve.exists());
        room.ensure_reserve_file();
        assert!(reserve.exists());
    }
}
