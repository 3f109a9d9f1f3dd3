//! The files of a package that anybody may have made. Only plain files that the walk found are opened, so no path in a
//! manifest and no link leads out of the folder, and no pipe makes the reader wait. Nothing is written.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use strongroom_types::msg;

use super::Fault;
use crate::{FileDigests, bag};

/// Most files and folders; many times what the largest request gives.
const ENTRIES_MAX: usize = 100_000;

/// A folder that was walked.
#[derive(Debug, Default)]
pub struct Folder {
    /// By their paths in the package; none for what is no plain file.
    files: BTreeMap<String, Option<PathBuf>>,
    size_bytes: u64,
    /// Files that are not read again.
    known: BTreeMap<String, FileDigests>,
}

impl Folder {
    /// Whether a folder is meant to be a package, even one that has lost files.
    #[must_use]
    pub fn is_package(top: &Path) -> bool {
        [bag::DECLARATION, bag::TAG_MANIFEST, bag::PROOF, bag::CONTENTS].iter().any(|name| top.join(name).exists())
    }

    /// Finds every file under `top`. Fails if there are far too many files.
    pub fn scan_files(top: &Path) -> io::Result<Self> {
        let mut found = Self::default();
        let mut waiting = vec![(top.to_owned(), String::new())];
        let mut count = 0;
        while let Some((folder, start)) = waiting.pop() {
            for entry in fs::read_dir(folder)? {
                count += 1;
                if count > ENTRIES_MAX {
                    return Err(io::Error::other(msg!("package-too-many-files").into_error()));
                }
                let entry = entry?;
                // A name that is no UTF-8 must not pass for another: no real name has a NUL.
                let name = entry.file_name().into_string().unwrap_or_else(|name| format!("{}\0", name.display()));
                let path = format!("{start}{name}");
                let metadata = entry.metadata()?;
                if metadata.is_dir() {
                    waiting.push((entry.path(), path + "/"));
                } else {
                    found.size_bytes = found.size_bytes.saturating_add(metadata.len());
                    found.files.insert(path, metadata.is_file().then(|| entry.path()));
                }
            }
        }
        Ok(found)
    }

    /// For the maker of a package, who has hashed these files while writing them: a check takes their digests as given.
    #[must_use]
    pub fn with_known_digests(self, known: BTreeMap<String, FileDigests>) -> Self {
        Self { known, ..self }
    }

    /// Of all files together.
    #[must_use]
    pub const fn total_size_bytes(&self) -> u64 {
        self.size_bytes
    }

    /// From the top, with `/`, sorted.
    pub fn paths(&self) -> impl Iterator<Item = &str> {
        self.files.keys().map(String::as_str)
    }

    pub(super) fn open(&self, path: &str) -> Result<File, Fault> {
        Ok(File::open(self.files.get(path).ok_or(Fault::Missing)?.as_ref().ok_or(Fault::NotAFile)?)?)
    }

    pub(super) fn file_digests(&self, path: &str, advance: &dyn Fn(u64)) -> Result<FileDigests, Fault> {
        let file = self.open(path)?;
        match self.known.get(path) {
            Some(known) => Ok(*known),
            None => Ok(FileDigests::from_reader(&mut Counted(file, advance))?),
        }
    }
}

struct Counted<'a>(File, &'a dyn Fn(u64));

impl Read for Counted<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).inspect(|count| self.1(*count as u64))
    }
}
