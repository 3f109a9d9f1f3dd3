//! Packages that are assembled for download, each in a folder of one person and one request.
//!
//! The folder says where a package stands, so a console that starts again goes on with it and spends no second use. It is
//! deleted when its person says so, when the cluster orders it, once its grant is seen to have ended, or three days after it last
//! changed. The cluster knows of each item in it before its first byte comes.

pub(crate) mod resting;

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use strongroom_client::copy_out::outgoing::OutgoingFolder;
use strongroom_client::holder::{self, HeldCopiesReporter};
use strongroom_client::report::{Progress, Reporter};
use strongroom_client::{Client, Failure};
use strongroom_export::{FinishedBag, PackageOrder};
use strongroom_forms::FieldValues;
use strongroom_i18n::Lang;
use strongroom_proto::holder::{HeldCopy, Order};
use strongroom_types::{ErrorKind, Reason, RequestId};

use crate::guard;

const KEPT: Duration = Duration::from_secs(3 * 24 * 3600);
const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);
const ORDERS_INTERVAL: Duration = Duration::from_secs(3);
/// A refusal is a record, so the next round after one waits so long.
const AFTER_REFUSAL: Duration = Duration::from_secs(600);
const PREFIX: &str = "package-";
const SCRATCH_PREFIX: &str = "scratch-";

/// Makes a package with these typed fields. It blocks. The caller of the console brings it, since it needs the reader of records.
pub type MakePackage =
    dyn Fn(&PackageOrder, &Client, &dyn Reporter, FieldValues) -> Result<Vec<FinishedBag>, Failure> + Send + Sync;

pub(crate) struct Workshop {
    top: PathBuf,
    make: Arc<MakePackage>,
    jobs: Mutex<BTreeMap<PathBuf, Job>>,
    /// None until the first round.
    register: tokio::sync::Mutex<Option<HeldCopiesReporter>>,
}

/// A folder for one piece of work. It is deleted with this.
pub(crate) struct Scratch {
    folder: tempfile::TempDir,
    /// Tells it from one that a crash has left, also to another console with the same folder.
    _lock: fs::File,
}

/// The progress that one run has reported.
#[derive(Clone, Default)]
pub(crate) struct Told {
    pub(crate) step: String,
    pub(crate) done: u64,
    pub(crate) total: u64,
    pub(crate) notes: Vec<String>,
    pub(crate) is_running: bool,
    pub(crate) failure: Option<Failure>,
}

/// Takes what a run tells.
#[derive(Clone)]
pub(crate) struct Job {
    lang: Lang,
    told: Arc<Mutex<Told>>,
}

/// Where a package stands.
pub(crate) enum Stage {
    NotBegun,
    Running,
    /// Its use is spent, and it can go on.
    BrokenOff,
    /// The names and sizes of its archives, images and letters.
    Ready(Vec<(String, u64)>),
}

impl Workshop {
    pub(crate) fn new(top: PathBuf, make: Arc<MakePackage>) -> Self {
        Self { top, make, jobs: Mutex::default(), register: tokio::sync::Mutex::default() }
    }

    pub(crate) fn package_folder_path(&self, person: &str, request: RequestId) -> PathBuf {
        self.top.join(format!("{PREFIX}{}", &guard::short_hex_digest([person, &request.to_string()])[..32]))
    }

    pub(crate) fn create_scratch_folder(&self) -> Result<Scratch, Failure> {
        let make = || {
            fs::DirBuilder::new().recursive(true).mode(0o700).create(&self.top)?;
            let folder = tempfile::TempDir::with_prefix_in(SCRATCH_PREFIX, &self.top)?;
            let lock = fs::File::open(folder.path())?;
            // Where the file system has no locks, nothing is erased for the lack of one.
            let _ = lock.try_lock();
            Ok(Scratch { folder, _lock: lock })
        };
        make().map_err(Failure::file_error_mapper("create", &self.top))
    }

    pub(crate) fn job_progress(&self, folder: &Path) -> Told {
        lock(&self.jobs).get(folder).map(Job::progress_snapshot).unwrap_or_default()
    }

    pub(crate) fn package_stage(&self, folder: &Path) -> Stage {
        if self.job_progress(folder).is_running {
            return Stage::Running;
        }
        let files = resting::list_finished_files(folder);
        match (OutgoingFolder::has_interrupted_run(folder), files.is_empty()) {
            (true, _) => Stage::BrokenOff,
            (false, true) => Stage::NotBegun,
            (false, false) => Stage::Ready(files),
        }
    }

    /// Tells the cluster, in the console's own name, which items a package is about to hold.
    pub(crate) async fn register_copies_with_cluster(
        &self,
        console: &Client,
        folder: &Path,
        copies: &[HeldCopy],
    ) -> Result<(), Failure> {
        let noted = fs::DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(folder)
            .and_then(|()| resting::write_copy_list(folder, copies));
        noted.map_err(Failure::file_error_mapper("create", folder))?;
        self.report_copies_and_obey_orders(console).await
    }

    /// Begins or goes on in the background, unless it runs already.
    pub(crate) fn start_package_job(
        &self,
        package: PackageOrder,
        client: Client,
        lang: Lang,
        said: FieldValues,
    ) -> io::Result<()> {
        // An order may have erased it since it was announced, and then the cluster does not know of it.
        package.to.metadata()?;
        let mut jobs = lock(&self.jobs);
        if jobs.get(&package.to).is_some_and(|job| lock(&job.told).is_running) {
            return Ok(());
        }
        let job = Job::new(lang);
        let make = Arc::clone(&self.make);
        jobs.insert(package.to.clone(), job.clone());
        // Not a blocking task of the runtime: a console that stops would wait for it.
        let runtime = tokio::runtime::Handle::current();
        std::thread::spawn(move || {
            let _runtime = runtime.enter();
            let made = make(&package, &client, &job, said);
            // The archive or the image has all that the bag has.
            let rested = resting::encrypt_and_delete_plaintext(&package.to)
                .map_err(Failure::file_error_mapper("write", &package.to));
            let is_plain = rested.is_err();
            let made = made.and(rested);
            if is_plain || made.as_ref().is_err_and(|failure| failure.reason() == Some(Reason::GrantEnded)) {
                erase_folder_or_log(&package.to);
            }
            let mut told = lock(&job.told);
            (told.is_running, told.failure) = (false, made.err());
        });
        Ok(())
    }

    /// Deletes a package, unless it is being made.
    pub(crate) fn delete_package(&self, folder: &Path) {
        if !self.job_progress(folder).is_running {
            lock(&self.jobs).remove(folder);
            erase_folder_or_log(folder);
        }
    }

    /// Follows the cluster's orders, and deletes what nobody has fetched and what a crash has left. It never returns.
    pub(crate) async fn run_maintenance_loop(&self, console: &Client) {
        for folder in self.list_package_folders().unwrap_or_default() {
            let rested = tokio::task::spawn_blocking(move || resting::encrypt_and_delete_plaintext(&folder)).await;
            if let Ok(Err(error)) = rested {
                tracing::error!(%error, "a package stays on the console's disk unencrypted");
            }
        }
        let mut swept_at = None::<tokio::time::Instant>;
        loop {
            if swept_at.is_none_or(|at| at.elapsed() >= SWEEP_INTERVAL) {
                self.delete_stale_folders();
                swept_at = Some(tokio::time::Instant::now());
                // The cluster may have been restored.
                self.register.lock().await.iter_mut().for_each(HeldCopiesReporter::force_full_resync);
            }
            let has_held = self.top.join(holder::STORE_FILE).exists();
            let failure = if has_held { self.report_copies_and_obey_orders(console).await.err() } else { None };
            let refusal =
                failure.filter(|failure| failure.reason().is_some_and(|reason| reason.kind() != ErrorKind::TryAgain));
            refusal.iter().for_each(|failure| {
                tracing::warn!(error = failure.message().render_english(), "the packages were not registered")
            });
            tokio::time::sleep(if refusal.is_some() { AFTER_REFUSAL } else { ORDERS_INTERVAL }).await;
        }
    }

    async fn report_copies_and_obey_orders(&self, console: &Client) -> Result<(), Failure> {
        let mut register = self.register.lock().await;
        let failed = || Failure::file_error_mapper("read", &self.top);
        let register = match &mut *register {
            Some(register) => register,
            none => none.insert(HeldCopiesReporter::open(&self.top).map_err(failed())?),
        };
        let with_copies = |folder: PathBuf| match resting::read_copy_list(&folder) {
            // No order could reach it.
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                tracing::error!(%error, "a package is erased, because the list of its items is damaged");
                resting::erase_folder(&folder).map(|()| (Vec::new(), folder))
            }
            copies => Ok((copies?, folder)),
        };
        let packages: Vec<_> =
            self.list_package_folders().and_then(|all| all.into_iter().map(with_copies).collect()).map_err(failed())?;
        let held: Vec<_> = packages.iter().flat_map(|(copies, _)| copies.clone()).collect();
        if held.is_empty() && register.is_known_to_have_no_copies() {
            return Ok(());
        }
        for copy in Box::pin(register.report_changes(console, held)).await? {
            match copy.order() {
                Order::Erase => {
                    let with_it =
                        packages.iter().filter(|(copies, _)| copies.iter().any(|own| own.blake3 == copy.blake3));
                    with_it.for_each(|(_, folder)| self.delete_package(folder));
                }
                // A console sends nothing of its own accord.
                Order::Unspecified | Order::Recover | Order::Withhold | Order::Resend => {}
            }
        }
        Ok(())
    }

    fn list_package_folders(&self) -> io::Result<Vec<PathBuf>> {
        let mut folders: Vec<_> = fs::read_dir(&self.top)?.map(|entry| Ok(entry?.path())).collect::<io::Result<_>>()?;
        folders.retain(|path| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(PREFIX)));
        Ok(folders)
    }

    fn delete_stale_folders(&self) {
        for entry in fs::read_dir(&self.top).into_iter().flatten().flatten() {
            let age = entry.metadata().and_then(|found| found.modified()).ok().and_then(|at| at.elapsed().ok());
            let is_a = |prefix| entry.file_name().to_string_lossy().starts_with(prefix);
            let is_left = is_a(SCRATCH_PREFIX) && fs::File::open(entry.path()).is_ok_and(|it| it.try_lock().is_ok());
            if is_left || ((is_a(PREFIX) || is_a(SCRATCH_PREFIX)) && age > Some(KEPT)) {
                self.delete_package(&entry.path());
            }
        }
    }
}

impl Scratch {
    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }
}

impl Job {
    pub(crate) fn new(lang: Lang) -> Self {
        Self { lang, told: Arc::new(Mutex::new(Told { is_running: true, ..Told::default() })) }
    }

    pub(crate) fn progress_snapshot(&self) -> Told {
        lock(&self.told).clone()
    }
}

impl Reporter for Job {
    fn lang(&self) -> Lang {
        self.lang
    }

    fn note(&self, text: &str) {
        lock(&self.told).notes.push(text.to_owned());
    }

    fn bytes(&self, name: &str, total: u64) -> Progress {
        let shared = Arc::clone(&self.told);
        let mut told = lock(&self.told);
        (told.step, told.done, told.total) = (name.to_owned(), 0, total);
        Progress::new(move |done| lock(&shared).done = done)
    }

    fn count(&self, name: &'static str, total: u64) -> Progress {
        self.bytes(&self.lang.column_head(name), total)
    }
}

fn erase_folder_or_log(folder: &Path) {
    match resting::erase_folder(folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            tracing::error!(%error, "a package stays on the console's disk")
        }
        Ok(()) | Err(_) => {}
    }
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sweep_erases_the_work_that_a_crash_left_and_no_other() {
        let top = tempfile::tempdir().expect("a folder");
        let workshop = Workshop::new(top.path().to_owned(), Arc::new(|_, _, _, _| Ok(Vec::new())));
        let at_work = workshop.create_scratch_folder().expect("a folder");
        let left = workshop.create_scratch_folder().expect("a folder").folder.keep();
        workshop.delete_stale_folders();
        assert!(at_work.path().exists() && !left.exists());
    }
}
