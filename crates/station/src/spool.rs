//! The copies on the station's disk, the room for them, and whose turn it is to be sent. All of it blocks.
//!
//! ```text
//!  held ── checked, or its card has gone ──► waiting ◄──► sending ──► sealed ── read back, or ordered ──► known
//! ```

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::fs::{self, File};
use std::io;
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use strongroom_files::at_rest::{self, Key};
use strongroom_files::file;
use strongroom_types::station::Trouble;
use strongroom_types::{ItemDigest, ItemId, Message, UnixMillis};
use tokio::sync::Notify;

use crate::config::Config;
use crate::dropping::Droppable;
use crate::journal::{self, Entry, Id, Reads, Remembered};
use crate::reading;
use crate::roster::Claims;
use crate::threads::lock;

/// Release f714812 keeps its plain copies one folder above. It would take encrypted ones for lost, and drop their entries.
const FOLDER: &str = "spool/encrypted";
/// This much of the disk stays free, for the journal and the receipts.
const RESERVE_BYTES: u64 = 256 << 20;
/// After a start, a copy that was read once waits so long: its card may still be docked.
const SECOND_READING_WAIT: Duration = Duration::from_secs(30);
const DAY_MS: u64 = 24 * 3600 * 1000;

pub(crate) struct Spool {
    state: PathBuf,
    max_bytes: u64,
    slots: Mutex<Slots>,
    /// A writer holds the lock that the entry's id picks, so that no older version overtakes a newer one.
    writing: [Mutex<()>; 64],
    /// Rings when something may be sent.
    pub(crate) bell: Notify,
    /// The copies whose entries could not be read at the start, each with its digest and length if that can be read. They are
    /// registered, and else left alone.
    damaged: Mutex<BTreeMap<Id, Option<(ItemDigest, u64)>>>,
}

#[derive(Default)]
struct Slots {
    by_id: HashMap<Id, Slot>,
    /// For each bay, what waits. An id whose slot waits no more is passed over.
    queues: BTreeMap<String, VecDeque<Id>>,
    served_last: String,
    deferred: BTreeSet<(Instant, Id)>,
    /// Copies, whole or begun.
    stored_bytes: u64,
    /// Those that are begun, with their lengths.
    begun: HashMap<Id, u64>,
}

pub(crate) struct Slot {
    pub(crate) entry: Entry,
    /// The file on its card, where there was no room for a copy.
    pub(crate) source: Option<PathBuf>,
    turn: Turn,
    pub(crate) sent_bytes: u64,
    /// Why it was not sent.
    pub(crate) trouble: Option<(Trouble, Message)>,
    pub(crate) blank_check: BlankCheck,
    /// When the result of that check was first on the tile of a docked camera.
    pub(crate) advised_at: OnceCell<Instant>,
}

/// How far this process is with the check of a copy for dark and silent stretches.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum BlankCheck {
    /// Since then.
    NotBegun(Instant),
    Running,
    Ended,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Turn {
    Held,
    Waiting,
    Sending,
}

/// The backlog without receipts, and the spool's remaining room.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Load {
    pub(crate) backlog_files: u64,
    pub(crate) backlog_bytes: u64,
    pub(crate) backlog_age_ms: u64,
    pub(crate) room_bytes: u64,
    pub(crate) room_hours: Option<u64>,
}

/// The spool's free and used space, and how much of the latter has receipts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Room {
    pub(crate) free_bytes: u64,
    pub(crate) stored_bytes: u64,
    pub(crate) sealed_bytes: u64,
}

impl Spool {
    /// Takes up what an earlier process left. A copy without an entry was not finished, and its card still has it.
    pub(crate) fn open(config: &Config) -> io::Result<Self> {
        let spool = Self {
            state: config.state.clone(),
            max_bytes: config.spool_max.as_ref().map_or(u64::MAX, |size| size.bytes()),
            slots: Mutex::default(),
            writing: [const { Mutex::new(()) }; 64],
            bell: Notify::new(),
            damaged: Mutex::default(),
        };
        let earlier = spool.state.join("spool");
        let folder = spool.state.join(FOLDER);
        ["spool", FOLDER, "known", "left", "suspect"]
            .into_iter()
            .try_for_each(|name| file::create_folder_durably(&spool.state.join(name)))?;
        for path in ["entry", "data", "new"]
            .into_iter()
            .map(|ending| journal::list_files_with_extension(&earlier, ending))
            .collect::<io::Result<Vec<_>>>()?
            .concat()
        {
            fs::rename(&path, folder.join(path.file_name().unwrap_or_default()))?;
        }
        file::sync_parent_folder(&folder)?;
        // The earlier process may have ended between a rename and its sync.
        file::sync_parent_folder(&folder.join("any"))?;
        let unfinished = [
            journal::list_files_with_extension(&folder, "data")?,
            journal::list_files_with_extension(&folder, "enc")?,
            journal::list_files_with_extension(&folder, "key")?,
        ]
        .into_iter()
        .flatten()
        .filter(|copy| matches!(copy.with_extension("entry").try_exists(), Ok(false)));
        unfinished
            .chain(journal::list_files_with_extension(&folder, "new")?)
            .try_for_each(|path| file::remove_if_exists(&path))?;
        let mut entries: Vec<Entry> = Vec::new();
        for path in journal::list_files_with_extension(&folder, "entry")? {
            match journal::read_row(&path) {
                Ok(entry) => entries.extend(entry),
                Err(error) => {
                    tracing::error!(%error, path = %path.display(), "an entry of the spool cannot be read");
                    let id = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
                    let read = spool.locate_copy_encrypting_if_plain(&id).and_then(|(path, key)| {
                        Ok((reading::hash_spooled_copy(&path, key.as_ref())?, path.metadata()?.len()))
                    });
                    lock(&spool.damaged).insert(id, read.ok());
                }
            }
        }
        entries.sort_by_key(|entry| entry.taken_at);
        for entry in entries {
            let id = entry.id.clone();
            let Remembered { reads, item, .. } = entry.known;
            let has_copy = spool.has_copy(&id)?;
            lock(&spool.slots).insert(entry, None);
            match (has_copy, item, reads) {
                (false, ..) => spool.remove_unless_unsealed_copy(&id)?,
                (true, None, Reads::Once) => spool.defer_sending(&id, SECOND_READING_WAIT, None),
                (true, ..) => spool.release_for_sending(&id),
            }
        }
        Ok(spool)
    }

    /// The file of a copy, and its key. A plain one is encrypted first; where there is no room for that, it is read as it is.
    pub(crate) fn locate_copy_encrypting_if_plain(&self, id: &str) -> io::Result<(PathBuf, Option<Key>)> {
        let _writing = lock(self.write_mutex_for(id));
        let [plain, copy, key] = ["data", "enc", "key"].map(|ending| self.entry_file_path_with_extension(id, ending));
        if copy.try_exists()? {
            file::remove_if_exists(&plain)?;
        } else if let Err(error) =
            plain.metadata().and_then(|_| Key::create(&key)?.encrypt_and_remove_plain(&plain, &copy))
        {
            tracing::warn!(entry = id, %error, "a copy was not encrypted");
            return Ok((plain, None));
        }
        Ok((copy, Some(Key::load(&key)?)))
    }

    /// Encrypts what an earlier release has left. The next start tries again what fails.
    pub(crate) fn encrypt_plaintext_copies(&self) {
        for path in journal::list_files_with_extension(&self.state.join(FOLDER), "data").unwrap_or_default() {
            drop(self.locate_copy_encrypting_if_plain(&path.file_stem().unwrap_or_default().to_string_lossy()));
        }
    }

    /// Remembers a file that clearing leaves on its card.
    pub(crate) fn note_left_on_card(&self, blake3: ItemDigest) -> io::Result<()> {
        if self.was_left_on_card(blake3) {
            Ok(())
        } else {
            file::replace_atomically(&self.state.join(format!("left/{blake3}")), &[])
        }
    }

    pub(crate) fn was_left_on_card(&self, blake3: ItemDigest) -> bool {
        self.state.join(format!("left/{blake3}")).exists()
    }

    /// Remembers a file that a watched folder had while its camera was sealed.
    pub(crate) fn note_suspected_secret(&self, id: &str) -> io::Result<()> {
        if self.was_suspected_secret(id) {
            Ok(())
        } else {
            file::replace_atomically(&self.state.join(format!("suspect/{id}")), &[])
        }
    }

    pub(crate) fn was_suspected_secret(&self, id: &str) -> bool {
        self.state.join(format!("suspect/{id}")).exists()
    }

    /// The remembered state of a file. A copy that cannot be read counts as none, so that its card is copied again.
    pub(crate) fn find_remembered_file(&self, id: &str) -> Option<Remembered> {
        if let Some(slot) = lock(&self.slots).by_id.get(id) {
            return (!slot.is_damaged()).then_some(slot.entry.known);
        }
        journal::read_row(&self.remembered_state_path(id)).unwrap_or_default()
    }

    /// Claims an id for a new entry: the wanted one, or a random one if that is in use. Then [`Self::add_held_entry`] or
    /// [`Self::abandon_copy`] must follow.
    pub(crate) fn reserve_entry_id(&self, wanted: Option<&str>) -> Id {
        let mut slots = lock(&self.slots);
        let is_free = |id: &&str| {
            !slots.by_id.contains_key(*id) && !slots.begun.contains_key(*id) && !self.entry_path(id).exists()
        };
        let id = wanted.filter(is_free).map_or_else(journal::new_id, str::to_owned);
        slots.begun.insert(id.clone(), 0);
        id
    }

    /// The empty copy with its key; none where there is no room.
    pub(crate) fn create_empty_copy(&self, id: &str, size_bytes: u64) -> io::Result<Option<(File, Key)>> {
        let free_bytes = self.disk_free_bytes()?;
        let mut slots = lock(&self.slots);
        if size_bytes > self.unreserved_room_bytes(&slots, free_bytes) {
            return Ok(None);
        }
        slots.stored_bytes += size_bytes;
        slots.begun.insert(id.to_owned(), size_bytes);
        drop(slots);
        let key = Key::create(&self.entry_file_path_with_extension(id, "key"))?;
        let path = self.entry_file_path_with_extension(id, "enc");
        file::remove_if_exists(&path)?;
        Ok(Some((File::options().read(true).write(true).create_new(true).open(path)?, key)))
    }

    pub(crate) fn measure_space(&self) -> io::Result<Room> {
        let free_bytes = self.disk_free_bytes()?;
        let slots = lock(&self.slots);
        let sealed_bytes = slots.by_id.values().filter(|slot| slot.is_sealed()).map(|slot| slot.entry.size_bytes).sum();
        Ok(Room {
            free_bytes: self.unreserved_room_bytes(&slots, free_bytes),
            stored_bytes: slots.stored_bytes,
            sealed_bytes,
        })
    }

    pub(crate) fn oldest_sealed_entry_id(&self, except: &BTreeSet<Id>) -> Option<Id> {
        self.with_all_entries(|slots| {
            let sealed = slots.values().filter(|slot| slot.is_sealed() && !except.contains(&slot.entry.id));
            sealed.min_by_key(|slot| slot.entry.taken_at).map(|slot| slot.entry.id.clone())
        })
    }

    /// Gives up a copy that was begun.
    pub(crate) fn abandon_copy(&self, id: &str) {
        // A copy that remains has no entry, and is removed at the next start.
        let _ = file::remove_if_exists(&self.entry_path(id)).and_then(|()| self.remove_copy_and_key(id));
        let mut slots = lock(&self.slots);
        slots.stored_bytes -= slots.begun.remove(id).unwrap_or(0);
    }

    /// Holds an entry until it is released. One without a copy is in memory only, until it is sealed.
    pub(crate) fn add_held_entry(&self, entry: Entry, source: Option<PathBuf>) -> io::Result<()> {
        if source.is_none() {
            journal::write_row(&self.entry_path(&entry.id), &entry).inspect_err(|_| self.abandon_copy(&entry.id))?;
        }
        let mut slots = lock(&self.slots);
        slots.stored_bytes -= slots.begun.remove(&entry.id).unwrap_or(0);
        slots.insert(entry, source);
        Ok(())
    }

    /// Changes an entry, and returns whether there is one.
    pub(crate) fn update_entry(&self, id: &str, change: impl FnOnce(&mut Entry)) -> io::Result<bool> {
        let _writing = lock(self.write_mutex_for(id));
        let mut slots = lock(&self.slots);
        let Some(slot) = slots.by_id.get_mut(id) else { return Ok(false) };
        change(&mut slot.entry);
        let durable = slot.source.is_none().then(|| slot.entry.clone());
        drop(slots);
        durable.map_or(Ok(()), |entry| journal::write_row(&self.entry_path(id), &entry)).map(|()| true)
    }

    /// Lets an entry be sent, unless it is being sent or sealed.
    pub(crate) fn release_for_sending(&self, id: &str) {
        lock(&self.slots).enqueue(id);
        self.bell.notify_one();
    }

    /// Lets an entry be sent after a while.
    pub(crate) fn defer_sending(&self, id: &str, wait: Duration, trouble: Option<(Trouble, Message)>) {
        let mut slots = lock(&self.slots);
        if let Some(slot) = slots.by_id.get_mut(id) {
            (slot.turn, slot.trouble) = (Turn::Held, trouble);
            slots.deferred.insert((Instant::now() + wait, id.to_owned()));
        }
    }

    /// The next entry to send, from the next bay that has one, and the source of one without a copy.
    pub(crate) fn claim_next_to_send(&self) -> Option<(Entry, Option<PathBuf>)> {
        let slots = &mut *lock(&self.slots);
        while slots.deferred.first().is_some_and(|(due, _)| *due <= Instant::now()) {
            let (_, id) = slots.deferred.pop_first()?;
            slots.enqueue(&id);
        }
        loop {
            slots.queues.retain(|_, queue| !queue.is_empty());
            let bay = slots
                .queues
                .keys()
                .find(|bay| **bay > slots.served_last)
                .or_else(|| slots.queues.keys().next())?
                .clone();
            let id = slots.queues.get_mut(&bay)?.pop_front()?;
            if let Some(slot) = slots.by_id.get_mut(&id).filter(|slot| slot.turn == Turn::Waiting) {
                (slot.turn, slots.served_last) = (Turn::Sending, bay);
                return Some((slot.entry.clone(), slot.source.clone()));
            }
        }
    }

    /// The oldest entry whose check is due. [`Self::end_blank_check`] must follow.
    pub(crate) fn claim_oldest_for_blank_check(&self, is_due: impl Fn(&Slot) -> bool) -> Option<Entry> {
        let mut slots = lock(&self.slots);
        let slot = slots.by_id.values_mut().filter(|slot| is_due(slot)).min_by_key(|slot| slot.entry.taken_at)?;
        slot.blank_check = BlankCheck::Running;
        Some(slot.entry.clone())
    }

    pub(crate) fn end_blank_check(&self, id: &str) {
        if let Some(slot) = lock(&self.slots).by_id.get_mut(id) {
            slot.blank_check = BlankCheck::Ended;
        }
    }

    pub(crate) fn set_sent_bytes(&self, id: &str, sent_bytes: u64) {
        lock(&self.slots).by_id.get_mut(id).into_iter().for_each(|slot| slot.sent_bytes = sent_bytes);
    }

    /// Notes that the receipt of an entry was verified and stored.
    pub(crate) fn note_sealed_and_drop_useless_copies(&self, id: &str, item: ItemId) -> io::Result<()> {
        let mut has_copy = true;
        if let Some(slot) = lock(&self.slots).by_id.get_mut(id) {
            (slot.entry.known.item, slot.turn, slot.trouble) = (Some(item), Turn::Held, None);
            has_copy = slot.source.is_none();
        }
        // A damaged copy of the same file is of no use any more.
        let damaged = self.with_all_entries(|slots| {
            let sealed = &slots.get(id)?.entry;
            let is_same =
                |slot: &&Slot| (slot.entry.known.blake3, &slot.entry.claims) == (sealed.known.blake3, &sealed.claims);
            Some(slots.values().filter(|slot| slot.is_damaged()).find(is_same)?.entry.id.clone())
        });
        if has_copy { self.update_entry(id, |_| {}).map(drop) } else { self.remove_unless_unsealed_copy(id) }?;
        damaged.map_or(Ok(()), |id| self.discard_bad_copy(&id))
    }

    /// Sends a copy again whose item the cluster has lost, or does not know. Returns whether there is a copy.
    pub(crate) fn reset_and_queue_for_resend(&self, id: &str, recovers: Option<ItemId>) -> io::Result<bool> {
        let has_copy = self.update_entry(id, |entry| {
            (entry.known.item, entry.recovers, entry.seed) = (None, recovers, rand::random());
            entry.goes_unchecked = false;
        })?;
        self.release_for_sending(id);
        Ok(has_copy)
    }

    /// Drops a copy that two other readings have shown to be wrong, a damaged one whose file has a receipt, or an entry whose
    /// source has gone.
    pub(crate) fn discard_bad_copy(&self, id: &str) -> io::Result<()> {
        let _writing = lock(self.write_mutex_for(id));
        self.remove_copy_and_entry(id)
    }

    /// Whether a file has a receipt, or a copy that is not known to be damaged.
    pub(crate) fn has_receipt_or_intact_copy(&self, id: &str) -> bool {
        let is_safe = |slot: &Slot| slot.is_sealed() || (slot.source.is_none() && !slot.is_damaged());
        let held = lock(&self.slots).by_id.get(id).map(is_safe);
        held.unwrap_or_else(|| self.find_remembered_file(id).is_some())
    }

    /// Forgets an entry that has neither copy nor receipt, because its card has gone.
    pub(crate) fn forget_entry_without_copy(&self, id: &str) {
        let mut slots = lock(&self.slots);
        if slots.by_id.get(id).is_some_and(|slot| slot.source.is_some() && !slot.is_sealed()) {
            slots.by_id.remove(id);
        }
    }

    /// Drops the copy of a sealed file, and keeps what it was.
    pub(crate) fn drop_sealed_copy(&self, copy: &Droppable<'_>) -> io::Result<()> {
        self.remove_unless_unsealed_copy(copy.id())
    }

    /// Erases a copy on the cluster's order, unless it is being sent. Its file is known from then on as this item.
    pub(crate) fn erase(&self, id: &str, item: Option<ItemId>, is_removed: bool) -> io::Result<()> {
        let _writing = lock(self.write_mutex_for(id));
        if lock(&self.damaged).contains_key(id) {
            self.remove_copy_and_entry(id)?;
            lock(&self.damaged).remove(id);
            return Ok(());
        }
        let known = match lock(&self.slots).by_id.get_mut(id).filter(|slot| slot.turn != Turn::Sending) {
            Some(slot) => {
                slot.turn = Turn::Held;
                Remembered { item: slot.entry.known.item.or(item), is_removed, ..slot.entry.known }
            }
            None => return Ok(()),
        };
        // A full disk must not keep a secret.
        let noted =
            if known.item.is_some() { journal::write_row(&self.remembered_state_path(id), &known) } else { Ok(()) };
        self.remove_copy_and_entry(id).and(noted)
    }

    /// A copy without a receipt stays.
    fn remove_unless_unsealed_copy(&self, id: &str) -> io::Result<()> {
        let _writing = lock(self.write_mutex_for(id));
        let Some(known) = lock(&self.slots).by_id.get(id).map(|slot| slot.entry.known) else { return Ok(()) };
        match known.item {
            Some(_) => journal::write_row(&self.remembered_state_path(id), &known)?,
            None if self.has_copy(id)? => return Ok(()),
            None => {}
        }
        self.remove_copy_and_entry(id)
    }

    /// Looks at all entries at once.
    pub(crate) fn with_all_entries<T>(&self, look: impl FnOnce(&HashMap<Id, Slot>) -> T) -> T {
        look(&lock(&self.slots).by_id)
    }

    /// The cameras that have files without a receipt here.
    pub(crate) fn cameras_with_unsent_files(&self) -> BTreeSet<Claims> {
        self.with_all_entries(|slots| {
            slots.values().filter(|slot| !slot.is_sealed()).map(|slot| slot.entry.claims.clone()).collect()
        })
    }

    /// An entry that cannot be read.
    pub(crate) fn first_damaged_entry_path(&self) -> Option<PathBuf> {
        lock(&self.damaged).keys().next().map(|id| self.entry_path(id))
    }

    /// The copies of such entries, with their digests and lengths.
    pub(crate) fn copies_of_damaged_entries(&self) -> Vec<(Id, ItemDigest, u64)> {
        lock(&self.damaged)
            .iter()
            .filter_map(|(id, read)| read.map(|(blake3, size_bytes)| (id.clone(), blake3, size_bytes)))
            .collect()
    }

    pub(crate) fn measure_backlog_and_room(&self, now: UnixMillis) -> Load {
        let free_bytes = self.disk_free_bytes().unwrap_or(0);
        let slots = lock(&self.slots);
        let mut load = Load { room_bytes: self.room_within_limit_bytes(&slots, free_bytes), ..Load::default() };
        let mut taken_bytes = 0;
        let mut span_ms = DAY_MS;
        for slot in slots.by_id.values() {
            let size_bytes = slot.entry.size_bytes;
            let age_ms = now.ms_since(slot.entry.taken_at).max(0).unsigned_abs();
            (taken_bytes, span_ms) = (taken_bytes + size_bytes, span_ms.max(age_ms));
            if slot.is_sealed() {
                load.room_bytes += size_bytes;
            } else {
                load.backlog_files += 1;
                load.backlog_bytes += size_bytes;
                load.backlog_age_ms = load.backlog_age_ms.max(age_ms);
            }
        }
        let hours = (u128::from(load.room_bytes) * u128::from(span_ms / 3_600_000)).checked_div(taken_bytes.into());
        Load { room_hours: hours.map(|hours| u64::try_from(hours).unwrap_or(u64::MAX)), ..load }
    }

    /// The copy goes first: an entry without one is put right at the next start.
    fn remove_copy_and_entry(&self, id: &str) -> io::Result<()> {
        self.remove_copy_and_key(id)?;
        file::remove_if_exists(&self.entry_path(id))?;
        // The cluster is told next that it is gone.
        file::sync_parent_folder(&self.entry_path(id))?;
        let mut slots = lock(&self.slots);
        let freed = slots.by_id.remove(id).filter(|slot| slot.source.is_none()).map_or(0, |slot| slot.entry.size_bytes);
        slots.stored_bytes -= freed;
        Ok(())
    }

    fn remove_copy_and_key(&self, id: &str) -> io::Result<()> {
        ["data", "enc"]
            .into_iter()
            .try_for_each(|ending| file::remove_if_exists(&self.entry_file_path_with_extension(id, ending)))?;
        // A copy without its key would look like damage.
        file::sync_parent_folder(&self.entry_path(id))?;
        at_rest::destroy_key(&self.entry_file_path_with_extension(id, "key"))
    }

    fn has_copy(&self, id: &str) -> io::Result<bool> {
        Ok(self.entry_file_path_with_extension(id, "enc").try_exists()?
            || self.entry_file_path_with_extension(id, "data").try_exists()?)
    }

    fn entry_file_path_with_extension(&self, id: &str, ending: &str) -> PathBuf {
        self.state.join(format!("{FOLDER}/{id}.{ending}"))
    }

    /// The disk does not know yet of all that is begun.
    fn unreserved_room_bytes(&self, slots: &Slots, free_bytes: u64) -> u64 {
        self.room_within_limit_bytes(slots, free_bytes.saturating_sub(slots.begun.values().sum()))
    }

    fn room_within_limit_bytes(&self, slots: &Slots, free_bytes: u64) -> u64 {
        free_bytes.min(self.max_bytes.saturating_sub(slots.stored_bytes))
    }

    fn disk_free_bytes(&self) -> io::Result<u64> {
        let disk = rustix::fs::statvfs(&self.state)?;
        Ok(disk.f_bavail.saturating_mul(disk.f_frsize).saturating_sub(RESERVE_BYTES))
    }

    fn entry_path(&self, id: &str) -> PathBuf {
        self.entry_file_path_with_extension(id, "entry")
    }

    fn remembered_state_path(&self, id: &str) -> PathBuf {
        self.state.join(format!("known/{id}.known"))
    }

    fn write_mutex_for(&self, id: &str) -> &Mutex<()> {
        &self.writing[id.bytes().map(usize::from).sum::<usize>() % self.writing.len()]
    }
}

impl Slots {
    fn insert(&mut self, entry: Entry, source: Option<PathBuf>) {
        self.stored_bytes += if source.is_none() { entry.size_bytes } else { 0 };
        let id = entry.id.clone();
        let blank_check = BlankCheck::NotBegun(Instant::now());
        let advised_at = OnceCell::new();
        let slot = Slot { entry, source, turn: Turn::Held, sent_bytes: 0, trouble: None, blank_check, advised_at };
        self.by_id.insert(id, slot);
    }

    fn enqueue(&mut self, id: &str) {
        if let Some(slot) = self.by_id.get_mut(id).filter(|slot| slot.turn == Turn::Held && !slot.is_sealed()) {
            slot.turn = Turn::Waiting;
            self.queues.entry(slot.entry.bay.clone()).or_default().push_back(id.to_owned());
        }
    }
}

impl Slot {
    /// Whether its copy could not be read.
    pub(crate) const fn is_damaged(&self) -> bool {
        matches!(self.trouble, Some((Trouble::SpoolFailed, _)))
    }

    pub(crate) const fn is_sealed(&self) -> bool {
        self.entry.known.item.is_some()
    }
}
