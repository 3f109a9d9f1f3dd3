//! The restore kit: the folders that `strongroom archive restore` writes, by who may have them.
//!
//! ```text
//!  --to    public/     the client CAs' certificates, a context and the policy     for everybody
//!          machines/   the order, encrypted metadata, and sealed admissions       each admission opens on one machine
//!  --safe              the new CAs' keys and the genesis file                     never travels
//! ```
//! No key of a CA touches the medium that travels, even as a draft. Without `--safe`, everything is in one folder, as
//! scripts for earlier releases expect.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use strongroom_client::Failure;
use strongroom_files::file;
use strongroom_terminal::output::Output;
use strongroom_types::msg;
use tempfile::TempDir;

use crate::commands::cluster::create::draft_in;

/// A kit that is being written. Dropping it deletes the drafts.
pub(super) struct Kit {
    travelling: Draft,
    safe: Option<Draft>,
}

/// The three parts of a kit.
pub(super) struct Parts {
    pub(super) public: PathBuf,
    pub(super) machines: PathBuf,
    pub(super) safe: PathBuf,
}

struct Draft {
    folder: TempDir,
    to: PathBuf,
}

impl Kit {
    pub(super) fn begin(to: &Path, safe: Option<&Path>) -> Result<Self, Failure> {
        let whole = |path: &Path| std::path::absolute(path).map_err(Failure::file("find", path));
        let (to, safe) = (whole(to)?, safe.map(whole).transpose()?);
        if safe.as_ref().is_some_and(|safe| safe.starts_with(&to) || to.starts_with(safe)) {
            return Err(Failure::usage(msg!("kit-safe-not-apart")));
        }
        let kit = Self { travelling: Draft::begin(to)?, safe: safe.map(Draft::begin).transpose()? };
        let Parts { public, machines, .. } = kit.drafts();
        for folder in [public, machines] {
            fs::create_dir_all(&folder).map_err(Failure::file("write", &folder))?;
        }
        Ok(kit)
    }

    pub(super) fn drafts(&self) -> Parts {
        Parts::of(self.travelling.folder.path(), self.safe.as_ref().map(|safe| safe.folder.path()))
    }

    /// Gives the folders their names. The safe's comes first, so that no order exists whose CAs are lost.
    pub(super) fn finish(self) -> Result<Parts, Failure> {
        for Draft { folder, to } in self.safe.iter().chain([&self.travelling]) {
            file::sync_folder(folder.path())
                .and_then(|()| fs::rename(folder.path(), to))
                .and_then(|()| file::sync_folder(&to.with_file_name(".")))
                .map_err(Failure::file("write", to))?;
        }
        Ok(Parts::of(&self.travelling.to, self.safe.as_ref().map(|safe| safe.to.as_path())))
    }
}

/// Warns of each secret that lies on the same file system as `travelling`, which people will carry to other machines.
pub(in crate::commands) fn warn_of_secrets<'a>(
    output: Output,
    secrets: impl IntoIterator<Item = &'a PathBuf>,
    travelling: &Path,
) {
    let device =
        |path: &Path| Some(std::path::absolute(path).ok()?.ancestors().find_map(|it| it.metadata().ok())?.dev());
    for path in secrets.into_iter().filter(|path| device(path) == device(travelling)) {
        output.warn(msg!("kit-secret-on-same-medium", path, travelling));
    }
}

impl Parts {
    fn of(to: &Path, safe: Option<&Path>) -> Self {
        match safe {
            Some(safe) => Self { public: to.join("public"), machines: to.join("machines"), safe: safe.to_owned() },
            None => Self { public: to.to_owned(), machines: to.to_owned(), safe: to.to_owned() },
        }
    }
}

impl Draft {
    fn begin(to: PathBuf) -> Result<Self, Failure> {
        if to.exists() {
            return Err(Failure::failed(msg!("path-already-exists", path = to)));
        }
        Ok(Self { folder: draft_in(to.parent().unwrap_or(&to))?, to })
    }
}
