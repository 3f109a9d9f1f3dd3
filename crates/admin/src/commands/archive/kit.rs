//! The restore kit: the folders that `strongroom archive restore` writes, by who may have them.
//!
//! ```text
//!  --to    public/     the client CAs' certificates, a context and the policy     for everybody
//!          machines/   the order, encrypted metadata, and sealed admissions       each admission opens on one machine
//!  --safe              the new CAs' keys and the genesis file                     never travels
//! ```
//! No key of a CA touches the medium that travels, even as a draft. Without `--safe`, everything is in one folder.

use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::{fs, io};

use strongroom_client::Failure;
use strongroom_files::file;
use strongroom_terminal::output::Output;
use strongroom_types::msg;
use tempfile::TempDir;

use crate::commands::cluster::create::create_draft_folder;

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
    pub(super) fn create_drafts(to: &Path, safe: Option<&Path>) -> Result<Self, Failure> {
        let whole = |path: &Path| std::path::absolute(path).map_err(Failure::file_error_mapper("find", path));
        let to = whole(to)?;
        let safe = safe.map(whole).transpose()?;
        if safe.as_ref().is_some_and(|safe| safe.starts_with(&to) || to.starts_with(safe)) {
            return Err(Failure::usage(msg!("kit-safe-not-apart")));
        }
        let kit = Self { travelling: Draft::create(to)?, safe: safe.map(Draft::create).transpose()? };
        let Parts { public, machines, .. } = kit.draft_paths();
        for folder in [public, machines] {
            fs::create_dir_all(&folder).map_err(Failure::file_error_mapper("write", &folder))?;
        }
        Ok(kit)
    }

    pub(super) fn draft_paths(&self) -> Parts {
        Parts::new(self.travelling.folder.path(), self.safe.as_ref().map(|safe| safe.folder.path()))
    }

    /// Gives the folders their names. The safe's comes first, so that no order exists whose CAs are lost.
    pub(super) fn move_into_place(self) -> Result<Parts, Failure> {
        // In a kit of one folder, the public files lie among the keys.
        if self.safe.is_some() {
            let public = self.draft_paths().public;
            make_files_world_readable(&public).map_err(Failure::file_error_mapper("write", &public))?;
            // Under a strict umask, nobody else could reach the files.
            for folder in [public.as_path(), self.travelling.folder.path()] {
                fs::set_permissions(folder, fs::Permissions::from_mode(0o755))
                    .map_err(Failure::file_error_mapper("write", folder))?;
            }
        }
        for Draft { folder, to } in self.safe.iter().chain([&self.travelling]) {
            file::sync_parent_folder(folder.path())
                .and_then(|()| fs::rename(folder.path(), to))
                .and_then(|()| file::sync_parent_folder(&to.with_file_name(".")))
                .map_err(Failure::file_error_mapper("write", to))?;
        }
        Ok(Parts::new(&self.travelling.to, self.safe.as_ref().map(|safe| safe.to.as_path())))
    }
}

fn make_files_world_readable(folder: &Path) -> io::Result<()> {
    fs::read_dir(folder)?.try_for_each(|entry| fs::set_permissions(entry?.path(), fs::Permissions::from_mode(0o644)))
}

/// Warns of each secret that lies on the same file system as `travelling`, which people will carry to other machines.
pub(in crate::commands) fn warn_of_secrets_on_same_medium<'a>(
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
    fn new(to: &Path, safe: Option<&Path>) -> Self {
        match safe {
            Some(safe) => Self { public: to.join("public"), machines: to.join("machines"), safe: safe.to_owned() },
            None => Self { public: to.to_owned(), machines: to.to_owned(), safe: to.to_owned() },
        }
    }
}

impl Draft {
    fn create(to: PathBuf) -> Result<Self, Failure> {
        if to.exists() {
            return Err(Failure::failed(msg!("path-already-exists", path = to)));
        }
        Ok(Self { folder: create_draft_folder(to.parent().unwrap_or(&to))?, to })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn everybody_can_read_the_public_files_and_no_others() {
        let top = tempfile::tempdir().expect("a folder");
        let kit = Kit::create_drafts(&top.path().join("kit"), Some(&top.path().join("safe"))).expect("begins");
        let files = |parts: Parts| [parts.public, parts.machines, parts.safe].map(|folder| folder.join("file"));
        for path in files(kit.draft_paths()) {
            fs::write(&path, "x").expect("writes");
            fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).expect("is ours");
        }
        let folders = ["kit", "kit/public", "kit/machines"].map(|name| top.path().join(name));
        for folder in [kit.travelling.folder.path(), &kit.draft_paths().public, &kit.draft_paths().machines] {
            fs::set_permissions(folder, fs::Permissions::from_mode(0o700)).expect("is ours");
        }
        let modes = files(kit.move_into_place().expect("finishes"))
            .map(|path| path.metadata().expect("is there").mode() & 0o777);
        assert_eq!(modes, [0o644, 0o600, 0o600]);
        assert_eq!(folders.map(|folder| folder.metadata().expect("is there").mode() & 0o777), [0o755, 0o755, 0o700]);
    }
}
