//! The life of a docked card, or of one camera's new files in a watched folder. It blocks.
//!
//! ```text
//!  identify ─► copy all ─► read all again ─► wait for receipts ─► cluster confirms ─► permit and record ─► delete
//! ```
//!
//! It can end at any point. Finished copies are sent all the same, and the next docking goes on.

mod take;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, MutexGuard};
use std::time::Instant;

use strongroom_files::file::FileState;
use strongroom_types::station::Trouble;
use strongroom_types::{ItemDigest, ItemId, Message, UnixMillis, msg};

use crate::board::{Phase, Progress, Shared};
use crate::card::Card;
use crate::clearing::{self, Conditions, Witnessed};
use crate::journal::{self, DockingRow, Id};
use crate::link::{Confirmed, Missed, log_journal_write_error};
use crate::plan::{self, PlannedFile};
use crate::reading;
use crate::roster::Claims;
use crate::service::Service;
use crate::threads::lock;

/// A file is taken again so often in one docking, where the spool or the cluster has lost it.
const RETAKES_MAX: u8 = 2;

/// Where files come from.
pub(crate) struct Source {
    pub(crate) bay: String,
    /// None for a watched folder.
    pub(crate) card: Option<Card>,
    /// Whether the operator has switched clearing on for it.
    pub(crate) clears: bool,
    /// The device that a watched folder is set to.
    pub(crate) device: Option<String>,
    /// Nothing is deleted before this: the writer of a folder may only have paused.
    pub(crate) clears_at: Instant,
}

pub(crate) struct Docking {
    service: Arc<Service>,
    source: Source,
    pub(crate) progress: Shared,
    /// When it began, and its name.
    key: (UnixMillis, Id),
    /// Whether that time was corrected by the cluster's.
    knows_the_time: bool,
    claims: Claims,
    /// How often its camera had been sealed as a suspected state secret when it began.
    sealings: u64,
    offset_ms: Option<i64>,
    files: Vec<Taking>,
    /// The files before this one need nothing more.
    settled_count: usize,
}

/// A file, and how far it is.
struct Taking {
    planned: PlannedFile,
    claims: Claims,
    /// The digest of the previous file under this path of a watched folder.
    earlier: Option<ItemDigest>,
    /// By what it is known again, and how it looked; none if it cannot be opened.
    look: Option<(Id, FileState)>,
    /// Its entry and digest; none until it is taken.
    taken: Option<(Id, ItemDigest)>,
    /// Whether it was read whole in this docking.
    is_read: bool,
    /// Whether its entry waits for the second reading.
    is_held: bool,
    /// Whether its receipt is older than this docking.
    was_sealed: bool,
    confirmed: Option<Confirmed>,
    /// Whether it is a state secret that the cluster has removed.
    is_removed: bool,
    retakes: u8,
}

impl Docking {
    pub(crate) fn new(
        service: &Arc<Service>,
        source: Source,
        files: Vec<(PlannedFile, Option<ItemDigest>)>,
        progress: Shared,
    ) -> Self {
        let note = source.card.as_ref().map(|card| card.note.clone()).unwrap_or_default();
        let roster = service.link.roster().unwrap_or_default();
        let claims = |named| {
            let said = Claims {
                unlocked: note.unlocked.clone().or_else(|| source.device.clone()),
                named,
                serials: note.serials.clone(),
                registered_as: None,
            };
            let camera = roster.identify_camera(&said);
            Claims {
                registered_as: (camera.is_registered && !camera.is_disputed).then(|| camera.device.to_string()),
                ..said
            }
        };
        let own_offset_ms = service.link.contact_state().clock_offset_ms;
        let taking = |(planned, earlier): (PlannedFile, _)| Taking {
            claims: claims(planned.number.clone()),
            planned,
            earlier,
            look: None,
            taken: None,
            is_read: false,
            is_held: false,
            was_sealed: false,
            confirmed: None,
            is_removed: false,
            retakes: 0,
        };
        let files: Vec<_> = files.into_iter().map(taking).collect();
        Self {
            sealings: files.iter().map(|file| roster.identify_camera(&file.claims).sealings).max().unwrap_or(0),
            claims: claims(plan::most_common(files.iter().filter_map(|file| file.claims.named.as_ref())).cloned()),
            offset_ms: match note.offset_ms {
                Some(offset_ms) if service.link.has_good_clock() => Some(offset_ms),
                _ => None,
            },
            key: (service.link.client().now().plus_ms(own_offset_ms.unwrap_or(0).saturating_neg()), journal::new_id()),
            knows_the_time: own_offset_ms.is_some(),
            service: Arc::clone(service),
            source,
            progress,
            files,
            settled_count: 0,
        }
    }

    /// Copies and checks what is new. Afterwards the camera may leave.
    pub(crate) fn spool_new_files(&mut self) {
        if self.claims != Claims::default() {
            self.service.board.forget_departed_camera(&self.claims);
            self.lock_progress().claims = Some(self.claims.clone());
        }
        self.update_camera_troubles();
        if self.lock_progress().troubles.contains_key(&Trouble::Secret) {
            // The secrecy office examines a camera before it gives it back, but not the copies in a folder.
            if self.source.card.is_none() {
                for file in &self.files {
                    log_journal_write_error(
                        reading::compute_file_id_and_state(&file.planned.found, &file.claims)
                            .and_then(|(id, _)| self.service.spool.note_suspected_secret(&id)),
                    );
                }
            }
            self.files.clear();
            return self.lock_progress().enter_phase(Phase::Waiting);
        }
        let mut files = std::mem::take(&mut self.files);
        files.iter_mut().for_each(|file| self.identify_file_in_spool(file));
        // A card that was pulled lists as empty, which must not become a docking without recordings.
        if self.is_source_present() {
            // A folder keeps its files for months, and shows them again after each start.
            if self.source.card.is_some() || files.iter().any(|file| !file.was_sealed) {
                self.write_docking_row(&files);
            }
            self.spool_and_verify_files(&mut files);
        }
        self.files = files;
        self.publish_taken_ids();
        if !self.is_source_present() {
            self.lock_progress().note_trouble(Trouble::Unplugged, Message::none());
        }
        self.store_unsaved_count();
        self.lock_progress().enter_phase(Phase::Waiting);
    }

    /// Goes on as far as it can without waiting for uploads. Returns whether nothing is left to do.
    pub(crate) fn confirm_and_clear_if_ready(&mut self) -> bool {
        if self.source.clears && Instant::now() < self.source.clears_at {
            return false;
        }
        let mut files = std::mem::take(&mut self.files);
        let is_sealed = self.are_all_uploads_done(&files[self.settled_count..]);
        while is_sealed
            && self.settled_count < files.len()
            && self.is_source_present()
            && self.confirm_or_retake_file(&mut files[self.settled_count])
        {
            self.settled_count += 1;
        }
        self.files = files;
        self.update_camera_troubles();
        let is_done = self.settled_count == self.files.len() && self.clear_source_if_allowed();
        // Also when it was cleared: a deleted file can still be read from its card.
        for file in self.files.iter().filter(|file| is_done && file.is_removed) {
            let mut progress = self.lock_progress();
            progress.note_trouble(Trouble::Removed, Message::text(&file.planned.found.within));
            progress.ids.retain(|id| file.taken.as_ref().is_none_or(|(own, _)| own != id));
        }
        self.lock_progress().enter_phase(Phase::Waiting);
        is_done
    }

    pub(crate) fn is_source_present(&self) -> bool {
        self.source.card.as_ref().is_none_or(Card::is_present)
    }

    /// The files that it has taken, with their digests.
    pub(crate) fn taken_files_with_digests(&self) -> impl Iterator<Item = (&Path, ItemDigest)> {
        self.files.iter().filter_map(|file| Some((file.planned.found.path.as_path(), file.taken.as_ref()?.1)))
    }

    fn write_docking_row(&self, files: &[Taking]) {
        let recordings = files.iter().filter(|file| !file.planned.found.is_companion);
        let to_send = (recordings.filter(|file| !file.was_sealed).count() as u64).max(self.unreadable_flag_as_count());
        let card = self.source.card.as_ref();
        let free =
            card.filter(|card| card.note.volumes.len() == 1).and_then(|card| rustix::fs::statvfs(&card.root).ok());
        let row = DockingRow {
            id: self.key.1.clone(),
            bay: self.source.bay.clone(),
            claims: self.claims.clone(),
            at: self.key.0,
            offset_ms: self.offset_ms,
            battery_percent: card.and_then(|card| card.note.battery_percent).filter(|percent| *percent <= 100),
            free_bytes: free.map(|disk| disk.f_bavail.saturating_mul(disk.f_frsize)),
            to_send,
            left: to_send,
            deleted: Some(0),
            entered_as: None,
            via_folder: card.is_none(),
        };
        if let Err(error) = self.service.link.store_new_docking(row) {
            self.lock_progress().note_trouble(Trouble::SpoolFailed, Message::english_prose(error));
        }
    }

    /// The roster can change while a card waits, so this is judged again before it is cleared.
    fn update_camera_troubles(&self) {
        let Some(roster) = self.service.link.roster() else { return };
        let claims: BTreeSet<_> = self.files.iter().map(|file| &file.claims).chain([&self.claims]).collect();
        let cameras: Vec<_> = claims.into_iter().map(|claims| roster.identify_camera(claims)).collect();
        let devices: BTreeSet<_> = cameras.iter().map(|camera| camera.device.as_str()).collect();
        let has_files = !self.files.is_empty();
        let mut progress = self.lock_progress();
        for (trouble, holds) in [
            (Trouble::Unregistered, has_files && cameras.iter().any(|camera| !camera.is_registered)),
            (Trouble::Disputed, devices.len() > 1 || cameras.iter().any(|camera| camera.is_disputed)),
            (Trouble::Secret, cameras.iter().any(|camera| camera.is_secret)),
        ] {
            if holds {
                progress.note_trouble(trouble, Message::text(devices.iter().copied().collect::<Vec<_>>().join(" ")));
            } else if trouble != Trouble::Secret {
                progress.troubles.remove(&trouble);
            }
        }
    }

    /// Whether none of these waits for its upload.
    fn are_all_uploads_done(&self, files: &[Taking]) -> bool {
        let mut ids = files.iter().rev().filter_map(|file| file.taken.as_ref()).map(|(id, _)| id);
        self.service.spool.with_all_entries(|slots| {
            ids.all(|id| slots.get(id).is_none_or(|slot| slot.is_sealed() || slot.is_damaged()))
        })
    }

    /// Has the cluster confirm a file, and takes it again if it has lost it. Returns whether the file needs nothing more.
    fn confirm_or_retake_file(&self, file: &mut Taking) -> bool {
        let Service { spool, link, runtime, .. } = &*self.service;
        let Some((id, blake3)) = file.taken.clone() else { return true };
        let Some(known) = spool.find_remembered_file(&id).filter(|known| known.blake3 == blake3) else {
            return self.retake_file_or_give_up(file, None);
        };
        let Some(item) = known.item else { return false };
        file.is_removed = known.is_removed;
        let reads_back = self.source.clears && self.lock_progress().troubles.is_empty();
        if !reads_back && !file.was_sealed {
            return true;
        }
        if !link.is_online() {
            return false;
        }
        if reads_back {
            self.lock_progress().enter_phase(Phase::Clearing);
        }
        let confirm = async {
            match link.confirm_item_stored(item, reads_back).await? {
                Confirmed::Gone { is_removed: is_removed @ true, .. } if reads_back => {
                    let gone = link.find_item_by_digest(blake3).await?.filter(|(_, is_gone)| *is_gone);
                    Ok(Confirmed::Gone { is_removed, of: gone.map(|(item, _)| (item, blake3)) })
                }
                confirmed => Ok(confirmed),
            }
        };
        match runtime.block_on(confirm) {
            Ok(Confirmed::Lost(recovers))
                if file.retakes < RETAKES_MAX && spool.reset_and_queue_for_resend(&id, recovers).unwrap_or(false) =>
            {
                file.retakes += 1;
                return false;
            }
            Ok(Confirmed::Lost(recovers)) => return self.retake_file_or_give_up(file, recovers),
            // This is the last copy of a disposed item, so people decide on it before it is cleared.
            Ok(Confirmed::Gone { is_removed: false, .. }) if reads_back => {
                return self.retake_file_or_give_up(file, None);
            }
            Ok(confirmed) => {
                file.is_removed |= matches!(confirmed, Confirmed::Gone { is_removed: true, .. });
                file.confirmed = reads_back.then_some(confirmed);
            }
            Err(Missed::Refused(why)) => self.lock_progress().note_trouble(Trouble::Refused, why),
            Err(Missed::Outage) => {
                link.mark_contact_check_due();
                return false;
            }
        }
        true
    }

    /// Returns whether it has given up.
    fn retake_file_or_give_up(&self, file: &mut Taking, recovers: Option<ItemId>) -> bool {
        let before = file.taken.take().map(|(id, _)| id);
        self.lock_progress().ids.retain(|id| Some(id) != before.as_ref());
        (file.is_read, file.was_sealed, file.retakes) = (false, false, file.retakes + 1);
        if file.retakes > RETAKES_MAX {
            self.lock_progress()
                .note_trouble(Trouble::Refused, msg!("station-file-not-kept", path = file.planned.found.within));
        } else {
            self.lock_progress().enter_phase(Phase::Reading);
            self.spool_file_again(file, recovers);
        }
        file.taken.is_none()
    }

    /// Clears the source, if it may. Returns false where it has to wait for the cluster.
    fn clear_source_if_allowed(&self) -> bool {
        let Service { link, runtime, .. } = &*self.service;
        let has_policy = link.cluster.has_policy;
        if self.source.clears && !has_policy && !self.files.is_empty() {
            self.lock_progress().note_trouble(Trouble::NotCleared, msg!("station-clears-without-policy"));
        }
        let conditions = Conditions {
            is_switched_on: self.source.clears,
            has_policy,
            has_trouble: !self.lock_progress().troubles.is_empty(),
        };
        let witnessed = self.files.iter().map(|file| Witnessed {
            path: &file.planned.found.path,
            state: file.look.as_ref().map(|(_, state)| *state),
            read: if file.is_read { file.taken.as_ref().map(|(_, blake3)| *blake3) } else { None },
            confirmed: file.confirmed.as_ref(),
            is_clearable: file.planned.is_clearable,
        });
        let Some(clearing) = clearing::plan_clearing(conditions, witnessed) else { return true };
        if !self.is_source_present() {
            return true;
        }
        if !link.is_online() {
            return false;
        }
        self.lock_progress().enter_phase(Phase::Clearing);
        let device = link.roster().unwrap_or_default().identify_camera(&self.claims).device;
        match runtime.block_on(link.request_clearing_permit(&self.key.1, &device, &clearing.item_ids())) {
            Ok(()) => {}
            Err(Missed::Refused(why)) => {
                self.lock_progress().note_trouble(Trouble::NotCleared, why);
                return true;
            }
            Err(Missed::Outage) => {
                link.mark_contact_check_due();
                return false;
            }
        }
        let mut deleted = 0;
        let mut delete = || clearing.delete_files(|| self.is_source_present(), &mut deleted);
        let done = link.update_docking(&self.key, |row| row.deleted = None).and_then(|()| match &self.source.card {
            Some(card) => card.run_while_writable(delete),
            None => delete(),
        });
        tracing::info!(bay = self.source.bay, %device, deleted, error = done.as_ref().err().map(tracing::field::display), "cleared");
        match done {
            Ok(()) => {
                log_journal_write_error(link.update_docking(&self.key, |row| row.deleted = Some(deleted)));
                self.lock_progress().deleted = deleted;
            }
            Err(error) => self.lock_progress().note_trouble(Trouble::NotCleared, Message::english_prose(error)),
        }
        true
    }

    fn store_unsaved_count(&self) {
        let left = self.unsaved_recording_count();
        log_journal_write_error(self.service.link.update_docking(&self.key, |row| row.left = left));
    }

    /// Recordings that are neither in the spool nor in the cluster.
    fn unsaved_recording_count(&self) -> u64 {
        let is_safe = |file: &Taking| {
            file.was_sealed
                || file.taken.as_ref().is_some_and(|(id, _)| self.service.spool.has_receipt_or_intact_copy(id))
        };
        let left = self.files.iter().filter(|file| !file.planned.found.is_companion && !is_safe(file));
        (left.count() as u64).max(self.unreadable_flag_as_count())
    }

    /// A listing that failed counts as one recording.
    fn unreadable_flag_as_count(&self) -> u64 {
        self.lock_progress().troubles.contains_key(&Trouble::Unreadable).into()
    }

    fn publish_taken_ids(&self) {
        self.lock_progress().ids = self.files.iter().filter_map(|file| Some(file.taken.as_ref()?.0.clone())).collect();
    }

    fn lock_progress(&self) -> MutexGuard<'_, Progress> {
        lock(&self.progress)
    }
}

impl Drop for Docking {
    fn drop(&mut self) {
        let spool = &self.service.spool;
        let mut is_short = false;
        for file in &mut self.files {
            if let Some((id, _)) = file.taken.take_if(|(id, _)| !spool.has_receipt_or_intact_copy(id)) {
                spool.forget_entry_without_copy(&id);
                is_short = true;
            }
        }
        if is_short {
            self.publish_taken_ids();
            self.lock_progress().note_trouble(Trouble::Unplugged, Message::none());
        }
        self.store_unsaved_count();
        self.service.link.close_docking(&self.key);
    }
}
