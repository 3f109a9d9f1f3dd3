//! Finds outside programs. Those that our packages carry come before the system's, because they are the tested ones.

use std::env;
use std::path::{self, PathBuf};

/// Names a folder whose programs come before all others.
const CHOSEN: &str = "STRONGROOM_PROGRAMS";

/// The folder of the programs and fonts that our packages carry, such as `/usr/lib/strongroom` for `/usr/bin/strongroom`.
/// A tarball may be unpacked anywhere.
#[must_use]
pub fn bundled_folder() -> PathBuf {
    let prefix = env::current_exe().ok().and_then(|own| Some(own.parent()?.parent()?.to_owned()));
    let beside = prefix.map(|prefix| prefix.join("lib/strongroom")).filter(|folder| folder.is_dir());
    beside.unwrap_or_else(|| "/usr/lib/strongroom".into())
}

/// The folder that the operator has chosen, whether or not it exists.
#[must_use]
pub fn override_folder() -> Option<PathBuf> {
    env::var_os(CHOSEN).filter(|folder| !folder.is_empty()).and_then(|folder| path::absolute(folder).ok())
}

/// The program's absolute path, if the machine has it.
#[must_use]
pub fn find(name: &str) -> Option<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    // A relative folder would run whatever lies where the command was typed.
    let system = env::split_paths(&path).filter(|folder| folder.is_absolute());
    override_folder()
        .into_iter()
        .chain([bundled_folder()])
        .chain(system)
        .map(|folder| folder.join(name))
        .find(|path| path.is_file())
}

/// As [`find`], but a missing program fails when it is started.
#[must_use]
pub fn find_or_bundled_path(name: &str) -> PathBuf {
    find(name).unwrap_or_else(|| bundled_folder().join(name))
}
