//! A torn write after a power cut is dropped; corruption of synced data is refused.

use std::{
    fs,
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
};

use openraft::storage::{RaftLogStorage, RaftLogStorageExt};
use strongroom_types::NodeId;
use tempfile::TempDir;

use super::stores::{log_entry, log_id};
use crate::{
    StoreError, durable,
    guard::Guard,
    live::{Applied, Live},
    log_store::LogStore,
};

const PAGE: usize = 4096;

#[tokio::test]
async fn a_log_opens_whichever_page_of_an_unsynced_write_is_lost() {
    for page in 0..10 {
        let cut = Cut::new().await;
        let Range { start, end } = cut.unsynced;
        let first = (start / PAGE + page) * PAGE;
        cut.edit_wal_file(|wal| wal[first.max(start)..(first + PAGE).min(end)].fill(0));
        let mut log = open_log_store(cut.dir.path()).unwrap_or_else(|error| panic!("page {page}: {error}"));
        assert_eq!(log.last_log_id(), Some(log_id(3)), "page {page}");
        log.blocking_append([log_entry(4, &["add"])]).await.unwrap();
        drop(log);
        assert_eq!(open_log_store(cut.dir.path()).unwrap().entries_from(0).unwrap().len(), 4, "page {page}");
    }
}

#[tokio::test]
async fn a_log_that_lacks_a_synced_write_is_refused_and_left_as_it_is() {
    type Harm = fn(&mut Vec<u8>, Range<usize>);
    let harms: [(&str, Harm); 4] = [
        ("a bit in the middle", |wal, last| wal[last.start - 1] ^= 1),
        ("a bit in the last write", |wal, last| wal[last.end - 1] ^= 1),
        ("zeros, which look like padding", |wal, last| wal[last.start..].fill(0)),
        ("an early end", |wal, last| wal.truncate(last.end - 1)),
    ];
    for (what, harm) in harms {
        let cut = Cut::new().await;
        let harmed = cut.edit_wal_file(|wal| harm(wal, cut.last_synced.clone()));
        for _ in 0..2 {
            LogStore::check_not_in_use(cut.dir.path()).unwrap();
            assert!(matches!(open_log_store(cut.dir.path()), Err(StoreError::LogShort { synced: 4, .. })), "{what}");
        }
        assert!(fs::read(&cut.wal).unwrap() == harmed, "{what}");
    }
}

#[tokio::test]
async fn without_its_count_a_log_opens_only_where_it_has_no_hole() {
    let cut = Cut::new().await;
    fs::write(cut.dir.path().join("db/SYNCED"), "rot").unwrap();
    cut.edit_wal_file(|wal| wal[PAGE] ^= 1);
    assert!(matches!(open_log_store(cut.dir.path()), Err(StoreError::LogDamaged { .. })));
    cut.edit_wal_file(|wal| wal[PAGE] ^= 1);
    assert_eq!(open_log_store(cut.dir.path()).unwrap().last_log_id(), Some(log_id(4)));
}

#[test]
fn a_manifest_in_force_is_never_appended_to() {
    let dir = tempfile::tempdir().unwrap();
    let live = Live::open(dir.path()).unwrap();
    let in_force = || fs::read_to_string(dir.path().join("CURRENT")).unwrap();
    for _ in 0..5 {
        let before = in_force();
        live.write_entry_changes(&[], &Applied::default()).unwrap();
        live.flush().unwrap();
        assert_ne!(in_force(), before);
    }
}

/// A log with three synced entries, whose power was cut while a fourth of ten pages was being synced.
struct Cut {
    dir: TempDir,
    wal: PathBuf,
    last_synced: Range<usize>,
    unsynced: Range<usize>,
}

impl Cut {
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut log = open_log_store(dir.path()).unwrap();
        let db = dir.path().join("db");
        let mut files = durable::list_entry_names(&db).unwrap().into_iter().map(|name| db.join(name));
        let wal = files.rfind(|path| path.extension().is_some_and(|end| end == "log")).unwrap();
        let end = || fs::read(&wal).unwrap().len();
        let mut last_synced = 0..0;
        for index in 1..=3 {
            log.blocking_append([log_entry(index, &["add"])]).await.unwrap();
            last_synced = last_synced.end..end();
        }
        let count = fs::read(db.join("SYNCED")).unwrap();
        log.save_committed(Some(log_id(3))).await.unwrap();
        log.blocking_append([log_entry(4, &[&"x".repeat(9 * PAGE)])]).await.unwrap();
        drop(log);
        fs::write(db.join("SYNCED"), count).unwrap();
        let unsynced = last_synced.end..end();
        Self { dir, wal, last_synced, unsynced }
    }

    fn edit_wal_file(&self, change: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
        let mut bytes = fs::read(&self.wal).unwrap();
        change(&mut bytes);
        fs::write(&self.wal, &bytes).unwrap();
        bytes
    }
}

fn open_log_store(dir: &Path) -> Result<LogStore, StoreError> {
    let guard = Guard::open(&dir.join("guard"), NodeId(1), true).unwrap();
    LogStore::open(dir, NodeId(1), Arc::new(guard), None)
}
