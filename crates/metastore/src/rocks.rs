//! RocksDB options and helpers that the log and the state share.

use rocksdb::{InfoLogger, LogLevel, Options};

/// Options that create a missing database and log through `tracing`.
pub(crate) fn base_options() -> Options {
    // RocksDB does not open a manifest whose last record has a hole, and a power cut can leave one. With this size
    // limit, each change writes a new manifest, which takes effect once it is synced.
    let mut options = Options::default()
        .get_options_from_string("max_manifest_file_size=1;max_manifest_space_amp_pct=0;manifest_preallocation_size=0")
        .expect("the RocksDB that is built in knows these options");
    options.create_if_missing(true);
    options.create_missing_column_families(true);
    options.set_info_logger(InfoLogger::new_callback_logger(LogLevel::Warn, |level, message| {
        tracing::debug!(?level, message, "rocksdb");
    }));
    options
}

/// Compacts a column family to its bottom level, and returns the files that it had before. RocksDB's binding drops
/// compaction errors, so only the absence of those files shows that it worked.
pub(crate) fn compact_fully(
    db: &rocksdb::DB,
    name: &str,
    column: &rocksdb::ColumnFamily,
) -> Result<Vec<std::path::PathBuf>, crate::StoreError> {
    use crate::store_error::Tried as _;
    let files = db.live_files().tried("list the tables of a database")?;
    let files = files.iter().filter(|file| file.column_family_name == name);
    let files = files.map(|file| db.path().join(file.name.trim_start_matches('/'))).collect();
    let mut options = rocksdb::CompactOptions::default();
    options.set_bottommost_level_compaction(rocksdb::BottommostLevelCompaction::Force);
    db.compact_range_cf_opt(column, None::<&[u8]>, None::<&[u8]>, &options);
    Ok(files)
}
