//! Takes the files of a docking into the spool. Each is read twice, because failing cards and cables return wrong bytes
//! without an error. All are copied before any is checked, since a camera may leave early.

use std::fs::{self, File};
use std::io;
use std::time::{Duration, Instant};

use strongroom_client::Failure;
use strongroom_files::at_rest::Key;
use strongroom_files::file::FileState;
use strongroom_files::file_name;
use strongroom_types::media_facts::Finding;
use strongroom_types::station::Trouble;
use strongroom_types::{ItemDigest, ItemId, Message};

use super::{Docking, Taking};
use crate::dropping;
use crate::journal::{Entry, Id, Reads, Remembered};
use crate::link::log_journal_write_error;
use crate::reading::{self, Fault};

/// Reads of a pulled card fail a moment before its disk is gone, and the card is not to blame for that.
const UNPLUG_DELAY: Duration = Duration::from_secs(2);
/// A recording may seem to end so long after its docking, as unmeasured clocks go.
const CLOCK_TOLERANCE_MS: i64 = 2 * 60 * 1000;

impl Docking {
    /// Finds out whether a file is known. One that is, and will not be deleted, need not be read again.
    pub(super) fn identify_file_in_spool(&self, file: &mut Taking) {
        file.look =
            self.ok_or_note_unreadable(file, reading::compute_file_id_and_state(&file.planned.found, &file.claims));
        self.lock_progress().moved_at = Instant::now();
        let Some((id, known)) =
            file.look.as_ref().and_then(|(id, _)| Some((id, self.service.spool.find_remembered_file(id)?)))
        else {
            return;
        };
        file.was_sealed = known.item.is_some();
        if !self.source.clears && (known.reads == Reads::Twice || self.source.card.is_none()) {
            file.taken = Some((id.clone(), known.blake3));
        }
    }

    pub(super) fn spool_and_verify_files(&self, files: &mut [Taking]) {
        let to_read = files.iter().filter(|file| file.taken.is_none());
        let bytes = |file: &Taking| Some(file.look.as_ref()?.1.size_bytes * if file.was_sealed { 1 } else { 2 });
        let mut progress = self.lock_progress();
        (progress.file_count, progress.to_read_bytes) = (files.len() as u64, to_read.filter_map(bytes).sum());
        drop(progress);
        for file in files.iter_mut() {
            if file.taken.is_none() && self.is_source_present() {
                self.spool_file_unless_known(file);
            }
            self.lock_progress().ids.extend(file.taken.as_ref().map(|(id, _)| id.clone()));
        }
        files.iter_mut().filter(|file| file.is_held).for_each(|file| self.verify_by_second_reading(file));
        let left = files.iter().filter(|file| self.source.card.is_some() && file.planned.named.is_none());
        left.filter_map(|file| file.taken.as_ref())
            .for_each(|(_, blake3)| log_journal_write_error(self.service.spool.note_left_on_card(*blake3)));
    }

    /// Takes a file whatever is known of it.
    pub(super) fn spool_file_again(&self, file: &mut Taking, recovers: Option<ItemId>) {
        let wanted = file.look.as_ref().map(|(id, _)| id.as_str());
        file.taken = self.copy_into_spool(file, wanted, Reads::Once, recovers);
        if file.taken.is_some() {
            self.verify_by_second_reading(file);
        }
        self.lock_progress().ids.extend(file.taken.as_ref().map(|(id, _)| id.clone()));
    }

    fn spool_file_unless_known(&self, file: &mut Taking) {
        let Some((id, _)) = file.look.clone() else { return };
        let Some(known) = self.service.spool.find_remembered_file(&id) else {
            file.taken = self.copy_into_spool(file, Some(&id), Reads::Once, None);
            file.is_held = file.taken.is_some();
            return;
        };
        let Some(blake3) = self.hash_source_file(file) else { return };
        if blake3 == known.blake3 {
            // The earlier docking was the first reading, and this is the second.
            self.save_reads_and_allow_sending(&id, if known.reads == Reads::Twice { None } else { Some(Reads::Twice) });
            (file.taken, file.is_read) = (Some((id, blake3)), true);
        } else if known.reads == Reads::Twice {
            self.note_readings_differ(file);
            (file.taken, file.was_sealed) = (self.copy_into_spool(file, None, Reads::Differ, None), false);
            file.taken.iter().for_each(|(id, _)| self.save_reads_and_allow_sending(id, None));
        } else {
            // The earlier copy was never confirmed. It stays a version of its own.
            self.save_reads_and_allow_sending(&id, Some(Reads::Differ));
            (file.taken, file.was_sealed) = (self.copy_into_spool(file, None, Reads::Once, None), false);
            file.is_held = file.taken.is_some();
        }
    }

    /// The second reading. Where it differs, there is a third, and two that agree win. Otherwise both copies are sent.
    fn verify_by_second_reading(&self, file: &mut Taking) {
        file.is_held = false;
        let Some((first_id, first)) = file.taken.clone() else { return };
        let Some(second) = self.is_source_present().then(|| self.hash_source_file(file)).flatten() else {
            return self.save_reads_and_allow_sending(&first_id, None);
        };
        if second == first {
            file.is_read = true;
            return self.save_reads_and_allow_sending(&first_id, Some(Reads::Twice));
        }
        self.note_readings_differ(file);
        let Some((third_id, third)) = self.copy_into_spool(file, None, Reads::Differ, None) else {
            return self.save_reads_and_allow_sending(&first_id, Some(Reads::Differ));
        };
        if third == first {
            log_journal_write_error(self.service.spool.discard_bad_copy(&third_id));
            self.save_reads_and_allow_sending(&first_id, Some(Reads::Twice));
        } else if third == second {
            self.save_reads_and_allow_sending(&third_id, Some(Reads::Twice));
            log_journal_write_error(self.service.spool.discard_bad_copy(&first_id));
            file.taken = Some((third_id, third));
        } else {
            self.save_reads_and_allow_sending(&first_id, Some(Reads::Differ));
            self.save_reads_and_allow_sending(&third_id, None);
        }
    }

    /// Notes what the readings came to, and lets the entry be sent.
    fn save_reads_and_allow_sending(&self, id: &str, reads: Option<Reads>) {
        if let Some(reads) = reads {
            log_journal_write_error(self.service.spool.update_entry(id, |entry| entry.known.reads = reads).map(drop));
        }
        self.service.spool.release_for_sending(id);
    }

    fn hash_source_file(&self, file: &Taking) -> Option<ItemDigest> {
        match self.hash_and_optionally_copy(file, None) {
            Ok(blake3) => Some(blake3),
            Err(Fault::Source(error) | Fault::Spool(error)) => self.ok_or_note_unreadable(file, Err(error)),
        }
    }

    /// Copies a file, and holds its entry. Where the spool takes no copy, the file will be sent from where it is.
    fn copy_into_spool(
        &self,
        file: &Taking,
        wanted: Option<&str>,
        reads: Reads,
        recovers: Option<ItemId>,
    ) -> Option<(Id, ItemDigest)> {
        let spool = &self.service.spool;
        let size_bytes = file.look.as_ref()?.1.size_bytes;
        let store = |id: &Id, copy: Option<&(File, Key)>| {
            let known =
                Remembered { blake3: self.hash_and_optionally_copy(file, copy)?, reads, item: None, is_removed: false };
            let entry = Entry { recovers, ..self.build_spool_entry(file, id, copy, known).map_err(Fault::Source)? };
            spool
                .add_held_entry(entry, copy.is_none().then(|| file.planned.found.path.clone()))
                .map_err(Fault::Spool)?;
            Ok((id.clone(), known.blake3))
        };
        let id = spool.reserve_entry_id(wanted);
        let create = || loop {
            let created = spool.create_empty_copy(&id, size_bytes)?;
            // Another bay can take the room first.
            if created.is_some() || !self.service.runtime.block_on(dropping::make_room(&self.service, size_bytes)) {
                return Ok(created);
            }
        };
        let (trouble, why) = match create()
            .map_err(Fault::Spool)
            .and_then(|copy| copy.map(|copy| store(&id, Some(&copy))).transpose())
        {
            Ok(Some(taken)) => return Some(taken),
            Ok(None) => (Trouble::SpoolFull, Message::none()),
            Err(Fault::Spool(error)) if error.kind() == io::ErrorKind::StorageFull => {
                (Trouble::SpoolFull, Message::none())
            }
            Err(Fault::Spool(error)) => (Trouble::SpoolFailed, Message::english_prose(error)),
            Err(Fault::Source(error)) => {
                spool.abandon_copy(&id);
                return self.ok_or_note_unreadable(file, Err(error));
            }
        };
        spool.abandon_copy(&id);
        self.lock_progress().note_trouble(trouble, why);
        let id = spool.reserve_entry_id(wanted);
        store(&id, None).map_or_else(
            |(Fault::Source(error) | Fault::Spool(error))| {
                spool.abandon_copy(&id);
                self.ok_or_note_unreadable(file, Err(error))
            },
            Some,
        )
    }

    fn hash_and_optionally_copy(&self, file: &Taking, copy: Option<&(File, Key)>) -> Result<ItemDigest, Fault> {
        let moved = |bytes| {
            let mut progress = self.lock_progress();
            (progress.read_bytes, progress.moved_at) = (progress.read_bytes + bytes, Instant::now());
        };
        let size_bytes = file.look.as_ref().map_or(0, |(_, state)| state.size_bytes);
        let blake3 = reading::hash_and_optionally_copy(&file.planned.found.path, size_bytes, copy, moved)?;
        // Another card may have come under the same path, or a dock may be writing again.
        if self.is_source_present() && !self.has_source_file_changed(file) {
            Ok(blake3)
        } else {
            Err(Fault::Source(io::ErrorKind::NotFound.into()))
        }
    }

    fn build_spool_entry(
        &self,
        file: &Taking,
        id: &Id,
        copy: Option<&(File, Key)>,
        known: Remembered,
    ) -> io::Result<Entry> {
        let source = reading::open_regular_file(&file.planned.found.path)?;
        let metadata = source.metadata()?;
        let mut read = file
            .planned
            .read_file_description(copy.map_or((&source, None), |(copy, key)| (copy, Some(key))), &metadata)?;
        let ended = read.end.plus_ms(self.offset_ms.unwrap_or(0).saturating_neg());
        read.facts.findings.extend(
            (self.knows_the_time && ended.ms_since(self.key.0) > CLOCK_TOLERANCE_MS).then_some(Finding::ClockFault),
        );
        read.facts.findings.extend(self.source.card.is_none().then_some(Finding::ViaFolder));
        let (file_name, file_name_bytes) = file_name::display_name(&file.planned.found.path);
        let film =
            file.planned.film.as_ref().and_then(|film| reading::compute_file_id_and_state(film, &file.claims).ok());
        Ok(Entry {
            id: id.clone(),
            bay: self.source.bay.clone(),
            claims: file.claims.clone(),
            file_name,
            file_name_bytes: file_name_bytes.map(|bytes| bytes.to_vec().into()),
            start: read.start,
            end: read.end,
            media_type: read.media_type,
            facts: read.facts,
            size_bytes: file.look.as_ref().map_or(0, |(_, state)| state.size_bytes),
            known,
            film: film.map(|(id, _)| id),
            earlier: file.earlier.filter(|earlier| *earlier != known.blake3),
            taken_at: self.service.link.client().now(),
            seed: rand::random(),
            recovers: None,
            goes_unchecked: false,
            sealings: (!file.look.as_ref().is_some_and(|(id, _)| self.service.spool.was_suspected_secret(id)))
                .then_some(self.sealings),
        })
    }

    /// Whether the dock has changed or deleted a file of its folder meanwhile. That is no fault: the next scan sees it.
    fn has_source_file_changed(&self, file: &Taking) -> bool {
        self.source.card.is_none()
            && match fs::symlink_metadata(&file.planned.found.path) {
                Ok(now) => file.look.as_ref().is_some_and(|(_, state)| *state != FileState::from_metadata(&now)),
                Err(error) => error.kind() == io::ErrorKind::NotFound,
            }
    }

    fn ok_or_note_unreadable<T>(&self, file: &Taking, read: io::Result<T>) -> Option<T> {
        let error = match read {
            Ok(read) => return Some(read),
            Err(error) => error,
        };
        if self.source.card.is_some() && self.is_source_present() && self.unreadable_flag_as_count() == 0 {
            std::thread::sleep(UNPLUG_DELAY);
        }
        if self.is_source_present() && !self.has_source_file_changed(file) {
            tracing::warn!(bay = self.source.bay, %error, "a file cannot be read");
            let why = Failure::file_error_mapper("read", file.planned.found.within.as_ref())(error);
            self.lock_progress().note_trouble(Trouble::Unreadable, why.message().clone());
        }
        None
    }

    fn note_readings_differ(&self, file: &Taking) {
        tracing::warn!(bay = self.source.bay, "two readings of a file differ");
        self.lock_progress().note_trouble(Trouble::ReadsDiffer, Message::text(&file.planned.found.within));
    }
}
