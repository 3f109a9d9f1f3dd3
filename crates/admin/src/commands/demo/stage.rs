//! The folder of a demo with the processes that run from it. Both are cleaned up at the end however that comes, unless they
//! are to be kept.

use std::fs;
use std::path::{Path, PathBuf};

use strongroom_client::Failure;
use strongroom_devcluster::folder::DevFolder;
use strongroom_devcluster::station::StationFolder;
use strongroom_devcluster::{console, process};
use strongroom_types::{msg, with_causes};

pub(super) struct Stage {
    root: PathBuf,
    is_kept: bool,
}

impl Stage {
    pub(super) fn set_up(dir: Option<PathBuf>, is_kept: bool) -> Result<Self, Failure> {
        let root = match dir {
            Some(dir) => dir,
            None => tempfile::Builder::new()
                .prefix("strongroom-demo-")
                .tempdir()
                .map_err(|error| {
                    Failure::from_operation_and_cause(msg!("demo-temp-folder-failed"), with_causes!(error))
                })?
                .keep(),
        };
        if fs::read_dir(&root).is_ok_and(|mut entries| entries.next().is_some()) {
            return Err(Failure::usage(msg!("demo-folder-not-empty", path = root.display()))
                .or_hint(msg!("hint-choose-empty-folder")));
        }
        fs::create_dir_all(&root).map_err(Failure::file_error_mapper("create", &root))?;
        let root = root.canonicalize().map_err(Failure::file_error_mapper("open", &root))?;
        Ok(Self { root, is_kept })
    }

    pub(super) const fn is_kept(&self) -> bool {
        self.is_kept
    }

    pub(super) fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.root.join(name)
    }

    /// The folder of the story's cluster.
    pub(super) fn cluster_path(&self) -> PathBuf {
        self.path("cluster")
    }

    pub(super) fn showroom_path(&self) -> PathBuf {
        self.path("showroom")
    }

    /// Those that were made.
    pub(super) fn existing_clusters(&self) -> impl Iterator<Item = DevFolder> {
        [self.cluster_path(), self.showroom_path()].into_iter().filter_map(|root| DevFolder::open(&root).ok())
    }

    pub(super) fn write_file(&self, name: impl AsRef<Path>, bytes: &[u8]) -> Result<PathBuf, Failure> {
        let path = self.path(name);
        fs::write(&path, bytes).map_err(Failure::file_error_mapper("write", &path))?;
        Ok(path)
    }

    /// It ends none on a stage that is kept.
    pub(super) fn end_processes(&self) {
        if self.is_kept {
            return;
        }
        for cluster in self.existing_clusters() {
            process::kill_all([StationFolder::for_cluster(&cluster)].into_iter());
            process::kill_all(console::all_consoles(&cluster));
            process::kill_all(cluster.nodes());
        }
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        self.end_processes();
        if !self.is_kept {
            // Files that cannot be deleted stay: there is nobody left to tell.
            let _ = fs::remove_dir_all(&self.root);
        }
    }
}
