//! Reads a file of a card from the card itself, and not from what the kernel remembers of it.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::path::Path;

use rustix::fs::{Advice, Mode, OFlags, fadvise};
use strongroom_card::{self as card, FoundFile};
use strongroom_files::at_rest::Key;
use strongroom_files::file::FileState;
use strongroom_types::{ItemDigest, rows};

use crate::journal::Id;
use crate::roster::Claims;

const PIECE_BYTES: usize = 1 << 20;

/// Which side has failed.
#[derive(Debug)]
pub(crate) enum Fault {
    Source(io::Error),
    Spool(io::Error),
}

/// A writer to a drop folder could put a link or a pipe in the place of a file that was listed.
pub(crate) fn open_regular_file(path: &Path) -> io::Result<File> {
    let flags = OFlags::RDONLY | OFlags::CLOEXEC | OFlags::NOFOLLOW | OFlags::NONBLOCK;
    let file = File::from(rustix::fs::open(path, flags, Mode::empty())?);
    if file.metadata()?.is_file() { Ok(file) } else { Err(io::ErrorKind::InvalidInput.into()) }
}

/// By what a file is known again: its camera, its path, its time and samples of its content.
pub(crate) fn compute_file_id_and_state(found: &FoundFile, claims: &Claims) -> io::Result<(Id, FileState)> {
    let file = open_regular_file(&found.path)?;
    let state = FileState::from_metadata(&file.metadata()?);
    let known_by = rows::encode(&(
        (&claims.unlocked, &claims.named, &claims.serials),
        &found.within,
        state.modified_time_bytes(),
        card::sample_digest(&file, state.size_bytes)?,
    ));
    Ok((blake3::hash(&known_by).to_hex()[..32].to_owned(), state))
}

/// The digest of what a copy in the spool holds.
pub(crate) fn hash_spooled_copy(path: &Path, key: Option<&Key>) -> io::Result<ItemDigest> {
    let file = open_regular_file(path)?;
    let mut hash = blake3::Hasher::new();
    let mut piece = Vec::new();
    while (&file).take(PIECE_BYTES as u64).read_to_end(&mut piece)? > 0 {
        key.iter().for_each(|key| key.apply_keystream(hash.count(), &mut piece));
        hash.update(&piece);
        piece.clear();
    }
    Ok(ItemDigest::new(hash.finalize().into()))
}

/// Reads a whole file of this length, and writes and syncs its copy if there is one. `moved` is told of each piece.
pub(crate) fn hash_and_optionally_copy(
    path: &Path,
    size_bytes: u64,
    copy: Option<&(File, Key)>,
    moved: impl Fn(u64),
) -> Result<ItemDigest, Fault> {
    let file = open_regular_file(path).map_err(Fault::Source)?;
    fadvise(&file, 0, None, Advice::DontNeed).map_err(|error| Fault::Source(error.into()))?;
    let mut hash = blake3::Hasher::new();
    let mut piece = Vec::with_capacity(PIECE_BYTES);
    while hash.count() <= size_bytes {
        piece.clear();
        if (&file).take(PIECE_BYTES as u64).read_to_end(&mut piece).map_err(Fault::Source)? == 0 {
            break;
        }
        let offset_bytes = hash.count();
        hash.update(&piece);
        if let Some((copy, key)) = copy {
            key.apply_keystream(offset_bytes, &mut piece);
            (&*copy).write_all(&piece).map_err(Fault::Spool)?;
        }
        moved(piece.len() as u64);
    }
    if hash.count() != size_bytes {
        return Err(Fault::Source(io::ErrorKind::UnexpectedEof.into()));
    }
    copy.map_or(Ok(()), |(copy, _)| copy.sync_all()).map_err(Fault::Spool)?;
    Ok(ItemDigest::new(hash.finalize().into()))
}
