//! This voter's shares of draws, kept on disk from before they are committed to until the draw has ended.
//!
//! If a share is lost, the draw becomes void and names this voter, so a share is durable before its commitment leaves.
//! If a share becomes known early, it can be used to steer the sample, so only the node may read the folder.

use std::{
    fs::{self, DirBuilder, File, OpenOptions},
    io::{self, Write},
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use strongroom_types::{DrawId, DrawRecordDigest, DrawShare, Message, ToMessage};

/// A failed file operation on a share.
#[derive(Debug, thiserror::Error, ToMessage)]
#[message("file-operation-failed", action = Message::term(act), path, error = source)]
pub(crate) struct ShareError {
    act: &'static str,
    path: PathBuf,
    source: io::Error,
}

#[derive(Debug)]
pub(crate) struct DrawShares {
    folder: PathBuf,
}

impl DrawShares {
    /// Opens the folder, creating it if needed.
    pub(crate) fn open(folder: &Path) -> Result<Self, ShareError> {
        if !folder.is_dir() {
            DirBuilder::new()
                .mode(0o700)
                .recursive(true)
                .create(folder)
                .map_err(share_error_mapper("create", folder))?;
            let parent = folder.parent().unwrap_or(folder);
            sync_folder(parent).map_err(share_error_mapper("sync", parent))?;
        }
        Ok(Self { folder: folder.to_owned() })
    }

    /// The stored share of a draw, if any.
    pub(crate) fn read_share(&self, draw: DrawId, digest: DrawRecordDigest) -> Result<Option<DrawShare>, ShareError> {
        let path = self.share_path(draw, digest);
        match fs::read_to_string(&path) {
            Ok(text) => text.trim().parse().map(Some).map_err(|error| {
                share_error_mapper("read", &path)(io::Error::new(io::ErrorKind::InvalidData, format!("{error}")))
            }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(share_error_mapper("read", &path)(error)),
        }
    }

    /// Stores a new share and fsyncs it. If the draw already has a share, returns that one instead.
    pub(crate) fn store_share(
        &self,
        draw: DrawId,
        digest: DrawRecordDigest,
        fresh: DrawShare,
    ) -> Result<DrawShare, ShareError> {
        if let Some(kept) = self.read_share(draw, digest)? {
            return Ok(kept);
        }
        let path = self.share_path(draw, digest);
        let draft = path.with_extension("tmp");
        let write = || {
            let mut file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&draft)?;
            file.write_all(format!("{fresh}\n").as_bytes())?;
            file.sync_all()?;
            fs::rename(&draft, &path)?;
            sync_folder(&self.folder)
        };
        write().map_err(share_error_mapper("write", &path))?;
        Ok(fresh)
    }

    /// The draws that have a stored share.
    pub(crate) fn list_draws_with_shares(&self) -> Result<Vec<(DrawId, DrawRecordDigest)>, ShareError> {
        let mut kept = Vec::new();
        for entry in fs::read_dir(&self.folder).map_err(share_error_mapper("read", &self.folder))? {
            let name = entry.map_err(share_error_mapper("read", &self.folder))?.file_name();
            kept.extend(name.to_str().and_then(parse_file_name));
        }
        Ok(kept)
    }

    /// Deletes the share of a draw that has ended.
    pub(crate) fn delete_share(&self, draw: DrawId, digest: DrawRecordDigest) -> Result<(), ShareError> {
        let path = self.share_path(draw, digest);
        fs::remove_file(&path).map_err(share_error_mapper("remove", &path))
    }

    /// The name includes the digest because another history of the cluster may use the same id for a different draw.
    fn share_path(&self, draw: DrawId, digest: DrawRecordDigest) -> PathBuf {
        self.folder.join(format!("{draw}_{digest}"))
    }
}

fn parse_file_name(name: &str) -> Option<(DrawId, DrawRecordDigest)> {
    let (draw, digest) = name.split_once('_')?;
    Some((draw.parse().ok()?, digest.parse().ok()?))
}

fn sync_folder(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

fn share_error_mapper(act: &'static str, path: &Path) -> impl Fn(io::Error) -> ShareError {
    let path = path.to_owned();
    move |source| ShareError { act, path: path.clone(), source }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    const DRAW: DrawId = DrawId(7);
    const DIGEST: DrawRecordDigest = DrawRecordDigest::new([0xd7; 32]);
    const SHARE: DrawShare = DrawShare::new([5; 32]);

    #[test]
    fn a_share_outlives_a_restart_and_is_never_replaced() {
        let folder = tempfile::tempdir().expect("a folder");
        let at = folder.path().join("data/draws");
        let shares = DrawShares::open(&at).expect("opens");
        assert_eq!(shares.read_share(DRAW, DIGEST).expect("reads"), None);
        assert_eq!(shares.store_share(DRAW, DIGEST, SHARE).expect("keeps"), SHARE);
        drop(shares);
        let shares = DrawShares::open(&at).expect("opens again");
        assert_eq!(shares.store_share(DRAW, DIGEST, DrawShare::new([6; 32])).expect("keeps"), SHARE);
        assert_eq!(shares.list_draws_with_shares().expect("reads"), [(DRAW, DIGEST)]);
        let other = DrawRecordDigest::new([0xd8; 32]);
        assert_eq!(shares.read_share(DRAW, other).expect("reads"), None, "of another history");
        shares.delete_share(DRAW, DIGEST).expect("forgets");
        assert_eq!(
            (shares.list_draws_with_shares().expect("reads"), shares.read_share(DRAW, DIGEST).expect("reads")),
            (vec![], None)
        );
    }

    #[test]
    fn nobody_else_reads_a_share_and_a_torn_one_is_no_share() {
        let folder = tempfile::tempdir().expect("a folder");
        let at = folder.path().join("draws");
        let shares = DrawShares::open(&at).expect("opens");
        shares.store_share(DRAW, DIGEST, SHARE).expect("keeps");
        let path = shares.share_path(DRAW, DIGEST);
        let mode = |path: &Path| fs::metadata(path).expect("is there").permissions().mode() & 0o777;
        assert_eq!((mode(&at), mode(&path)), (0o700, 0o600));
        fs::write(&path, "0505").expect("writes");
        assert!(shares.read_share(DRAW, DIGEST).is_err(), "a share that does not read is not drawn anew");
        assert!(shares.store_share(DRAW, DIGEST, SHARE).is_err());
    }
}
