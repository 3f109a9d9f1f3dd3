//! Files that are added to a finished package: time-stamps and signatures of its tag manifest.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use strongroom_client::Failure;
use strongroom_files::file;
use strongroom_i18n::text_file;
use strongroom_package::bag;

pub(crate) fn read_tag_manifest(top: &Path) -> Result<Vec<u8>, Failure> {
    let path = top.join(bag::TAG_MANIFEST);
    text_file::read_bytes(&path).map_err(Failure::file_error_mapper("read", &path))
}

/// The bytes of each readable file in a folder of the package.
pub(crate) fn read_files_in_folder(top: &Path, folder: &str) -> impl Iterator<Item = Vec<u8>> {
    let entries = fs::read_dir(top.join(folder)).into_iter().flatten().flatten();
    entries.filter_map(|entry| text_file::read_bytes(entry.path()).ok())
}

/// The draft lies beside the package: one that a crash left inside would make the package fail its check.
pub(crate) fn write_new_file(top: &Path, path: &str, bytes: &[u8]) -> Result<(), Failure> {
    let write = || -> io::Result<()> {
        let path = top.join(path);
        let folder = path.parent().unwrap_or(top);
        fs::create_dir_all(folder)?;
        let mut draft =
            tempfile::Builder::new().permissions(fs::Permissions::from_mode(0o644)).tempfile_in(top.join(".."))?;
        draft.write_all(bytes)?;
        file::persist_without_overwrite(draft, &path)?;
        file::sync_parent_folder(folder)
    };
    write().map_err(Failure::file_error_mapper("write", top))
}
