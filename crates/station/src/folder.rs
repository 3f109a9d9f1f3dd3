//! Watched folders, which a vendor's dock fills. A file is taken once it has stood still, together with those of its name.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fs, io};

use strongroom_card as card;
use strongroom_files::file::FileState;
use strongroom_types::media_facts::Finding;
use strongroom_types::station::Trouble;
use strongroom_types::{ItemDigest, Message, msg};

use crate::board::{Phase, Progress, Shared};
use crate::config::Folder;
use crate::docking::{Docking, Source};
use crate::plan::{self, PlannedFile};
use crate::service::Service;
use crate::threads::{lock, spawn_detached_thread};
use crate::{bay, reading};

/// Endings under which programs write a file before they rename it.
const TEMPORARY: [&str; 11] =
    ["!sync", "crdownload", "downloading", "ffs_tmp", "filepart", "part", "partial", "rsls", "temp", "tmp", "xltd"];
/// A writer may only have paused. So a file stands still so many times as long before it is deleted, and a film without an
/// index before it is taken. A failed file is retried after the same time. With the usual settings that is an hour.
const PATIENCE: u32 = 30;
const SCAN_MIN: Duration = Duration::from_millis(100);
const SETTLE_MAX: Duration = Duration::from_secs(24 * 3600);
const FILES_MAX: usize = 1_000_000;

struct Watch<'a> {
    service: &'a Arc<Service>,
    folder: &'a Folder,
    scan: Shared,
    seen: HashMap<PathBuf, Seen>,
    /// Each camera's new files, until they need nothing more.
    dockings: Vec<(Docking, Vec<PathBuf>)>,
    /// Those that are over and red, until they are tried again.
    failed: Vec<(Instant, Shared)>,
}

struct Seen {
    state: FileState,
    since: Instant,
    step: Step,
    /// The digest of the last file taken under this path.
    taken: Option<ItemDigest>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    /// It is looked at when it has stood still for so many times `settle`.
    Settling(u32),
    /// It is taken, or is no footage.
    Done,
    Foreign,
}

pub(crate) fn spawn_folder_watchers(service: &Arc<Service>) {
    for index in 0..service.config.folders.len() {
        let service = Arc::clone(service);
        spawn_detached_thread(move || {
            let folder = &service.config.folders[index];
            let scan = Progress::new(Phase::Scanning);
            let mut watch = Watch {
                service: &service,
                folder,
                scan,
                seen: HashMap::new(),
                dockings: Vec::new(),
                failed: Vec::new(),
            };
            loop {
                watch.publish_progress_to_board(None);
                watch.scan_and_take_files();
                watch.advance_dockings();
                watch.publish_progress_to_board(None);
                std::thread::sleep(folder.scan.duration().max(SCAN_MIN));
            }
        });
    }
}

impl Watch<'_> {
    fn scan_and_take_files(&mut self) {
        lock(&self.scan).enter_phase(Phase::Scanning);
        let mut troubles = BTreeMap::new();
        let listed = self.list_file_states(&mut troubles);
        // After the listing, because a share can go while it is listed.
        let ready = match self.check_share_mounted() {
            Ok(()) => self.update_seen_and_find_settled(listed),
            Err(error) => {
                troubles =
                    [(Trouble::ShareLost, msg!("with-remark", subject = self.folder.path.display(), remark = error))]
                        .into();
                HashSet::new()
            }
        };
        let is_revoked = self.service.link.contact_state().is_revoked;
        troubles.extend(is_revoked.then(|| (Trouble::Revoked, Message::none())));
        let cameras = if is_revoked { BTreeMap::new() } else { self.plan_and_mark_files_by_camera(&ready) };
        let foreign = self.seen.iter().filter(|(_, seen)| seen.step == Step::Foreign).map(|(path, _)| path);
        let count = foreign.clone().count();
        let first = foreign.min();
        troubles
            .extend(first.map(|path| (Trouble::Foreign, msg!("station-folder-foreign", count, path = path.display()))));
        let mut scan = lock(&self.scan);
        scan.troubles = troubles;
        scan.enter_phase(Phase::Waiting);
        drop(scan);
        if !cameras.is_empty() {
            bay::refresh_roster(self.service);
        }
        cameras.into_values().for_each(|files| self.start_docking_for_files(files));
    }

    /// Every file with how it looks. None is opened.
    fn list_file_states(&self, troubles: &mut BTreeMap<Trouble, Message>) -> HashMap<PathBuf, FileState> {
        let mut listed = HashMap::new();
        let found =
            card::find_footage_filtered(std::slice::from_ref(&self.folder.path), None, &mut |path, metadata| {
                lock(&self.scan).moved_at = Instant::now();
                if listed.len() == FILES_MAX {
                    troubles.insert(Trouble::Unreadable, msg!("station-folder-too-large", max = FILES_MAX));
                } else if !self.is_ignored(path) {
                    listed.insert(path.to_owned(), FileState::from_metadata(metadata));
                }
                false
            });
        let unread = found.unread.iter().find(|(path, _)| !self.is_ignored(path));
        troubles.extend(unread.map(|(_, why)| (Trouble::Unreadable, why.clone())));
        listed
    }

    fn is_ignored(&self, path: &Path) -> bool {
        let within = path.strip_prefix(&self.folder.path).unwrap_or(path);
        let is_temporary = |ending: &std::ffi::OsStr| TEMPORARY.iter().any(|known| ending.eq_ignore_ascii_case(known));
        // rsync writes under a name that begins with a point, and keeps old versions under one that ends with a tilde.
        path.file_name().is_some_and(|name| matches!(name.as_encoded_bytes(), [b'.', ..] | [.., b'~']))
            || path.extension().is_some_and(is_temporary)
            || self.folder.marker.as_deref() == Some(within)
            || self.folder.ignore.iter().any(|pattern| pattern.regex().is_match(&within.to_string_lossy()))
    }

    /// A share that is not mounted is an empty folder. Only our own drop folder is empty as a rule.
    fn check_share_mounted(&self) -> io::Result<()> {
        let is_empty = fs::read_dir(&self.folder.path)?.next().is_none();
        match &self.folder.marker {
            Some(marker) => {
                let found = self.folder.path.join(marker).metadata();
                found.map(drop).map_err(|error| io::Error::other(format!("{}: {error}", marker.display())))
            }
            None if is_empty && !self.folder.clear => Err(io::ErrorKind::NotFound.into()),
            None => Ok(()),
        }
    }

    /// Compares a listing with the one before. Returns the files of each name of which one is new and all stand still.
    fn update_seen_and_find_settled(&mut self, listed: HashMap<PathBuf, FileState>) -> HashSet<PathBuf> {
        self.seen.retain(|path, _| listed.contains_key(path));
        for (path, state) in listed {
            let fresh = |taken| Seen { state, since: Instant::now(), step: Step::Settling(1), taken };
            let seen = self.seen.entry(path).or_insert_with(|| fresh(None));
            if seen.state != state {
                *seen = fresh(seen.taken);
            }
        }
        let mut names = HashMap::<PathBuf, bool>::new();
        for (path, seen) in &self.seen {
            if let Step::Settling(times) = seen.step {
                let stands_still = seen.since.elapsed() >= self.folder.settle.duration().saturating_mul(times);
                *names.entry(path.with_extension("")).or_insert(true) &= stands_still;
            }
        }
        names.retain(|_, is_ready| *is_ready);
        self.seen
            .keys()
            .filter(|path| !names.is_empty() && names.contains_key(&path.with_extension("")))
            .cloned()
            .collect()
    }

    /// Plans which of these files to take, by camera.
    fn plan_and_mark_files_by_camera(
        &mut self,
        ready: &HashSet<PathBuf>,
    ) -> BTreeMap<Option<String>, Vec<PlannedFile>> {
        let mut cameras = BTreeMap::<_, Vec<_>>::new();
        if ready.is_empty() {
            return cameras;
        }
        let mut found = card::find_footage_filtered(std::slice::from_ref(&self.folder.path), None, &mut |path, _| {
            ready.contains(path)
        });
        found.files.retain(|file| ready.contains(&file.path));
        plan::include_files_named_by_model(&mut found, &self.folder.path, &self.service.config.models);
        let mut waiting = HashSet::new();
        for path in found.skipped.values().flatten() {
            self.set_file_step(path, Step::Done);
        }
        for mut file in plan::plan_files(found.files, &self.service.config.models) {
            lock(&self.scan).moved_at = Instant::now();
            let path = file.found.path.clone();
            let Some(Step::Settling(times)) = self.seen.get(&path).map(|seen| seen.step) else { continue };
            file.is_clearable |= self.folder.device.is_some();
            if file.number.is_none() && self.folder.device.is_none() {
                // A dock has logs of its own.
                self.set_file_step(&path, if file.found.is_companion { Step::Done } else { Step::Foreign });
            } else if times < PATIENCE && !file.found.is_companion && is_unfinished_recording(&file) {
                self.set_file_step(&path, Step::Settling(PATIENCE));
                waiting.insert(path);
            } else if file.film.as_ref().is_none_or(|film| !waiting.contains(&film.path)) {
                self.set_file_step(&path, Step::Done);
                cameras.entry(file.number.clone()).or_default().push(file);
            }
        }
        cameras
    }

    fn start_docking_for_files(&mut self, files: Vec<PlannedFile>) {
        let paths: Vec<_> = files.iter().map(|file| file.found.path.clone()).collect();
        let earlier = |file: &PlannedFile| self.seen.get(&file.found.path).and_then(|seen| seen.taken);
        let files =
            files.into_iter().map(|file| (earlier(&file), file)).map(|(earlier, file)| (file, earlier)).collect();
        let source = Source {
            bay: self.folder.name.clone(),
            card: None,
            clears: self.folder.clear,
            device: self.folder.device.as_ref().map(|device| device.to_string()),
            clears_at: Instant::now() + self.folder.settle.duration().min(SETTLE_MAX) * PATIENCE,
        };
        let mut docking = Docking::new(self.service, source, files, Progress::new(Phase::Reading));
        self.publish_progress_to_board(Some(&docking.progress));
        docking.spool_new_files();
        for (path, blake3) in docking.taken_files_with_digests() {
            self.seen.get_mut(path).into_iter().for_each(|seen| seen.taken = Some(blake3));
        }
        // The share may have gone while they were read. What met trouble waits for the end of its docking.
        if lock(&docking.progress).troubles.is_empty() {
            let taken: HashSet<_> = docking.taken_files_with_digests().map(|(path, _)| path).collect();
            paths
                .iter()
                .filter(|path| !taken.contains(path.as_path()))
                .for_each(|path| self.set_file_step(path, Step::Settling(1)));
        }
        self.dockings.push((docking, paths));
    }

    /// Files that a docking leaves undone are tried again later.
    fn advance_dockings(&mut self) {
        let retry = self.folder.settle.duration().saturating_mul(PATIENCE);
        self.failed.retain(|(at, _)| at.elapsed() < retry);
        for (docking, paths) in self.dockings.extract_if(.., |(docking, _)| docking.confirm_and_clear_if_ready()) {
            let progress = lock(&docking.progress);
            let is_red = !progress.troubles.is_empty();
            self.failed.extend(is_red.then(|| (Instant::now(), Arc::clone(&docking.progress))));
            if is_red || (self.folder.clear && progress.deleted == 0) {
                for path in &paths {
                    if let Some(seen) = self.seen.get_mut(path).filter(|seen| seen.step == Step::Done) {
                        (seen.step, seen.since) = (Step::Settling(PATIENCE), Instant::now());
                    }
                }
            }
        }
    }

    fn set_file_step(&mut self, path: &Path, step: Step) {
        self.seen.get_mut(path).into_iter().for_each(|seen| seen.step = step);
    }

    fn publish_progress_to_board(&self, newest: Option<&Shared>) {
        let failed = self.failed.iter().map(|(_, progress)| progress);
        let shown = failed.chain(self.dockings.iter().map(|(docking, _)| &docking.progress)).chain(newest);
        self.service.board.set_bay_progress(&self.folder.name, shown.chain([&self.scan]).cloned().collect());
    }
}

fn is_unfinished_recording(file: &PlannedFile) -> bool {
    let read = reading::open_regular_file(&file.found.path)
        .and_then(|source| file.read_file_description((&source, None), &source.metadata()?));
    read.is_ok_and(|read| read.facts.findings.contains(&Finding::Unfinished))
}
