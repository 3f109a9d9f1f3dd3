//! Finds a backup in a folder, opens it with its key, and loads it onto a node.

use std::io::{self, Read};
use std::path::Path;

use indicatif::ProgressBar;
use strongroom_bootstrap::home::{NodeHome, offline_node_failure, read_kek};
use strongroom_client::Failure;
use strongroom_client::backup::{BackupError, BackupFolder, StoredBackup, size_bytes};
use strongroom_codec::backup::BackupKey;
use strongroom_i18n::cell::Fields;
use strongroom_i18n::fields;
use strongroom_node::offline::backup::BackupWithKey;
use strongroom_proto::backup::BackupHead;
use strongroom_terminal::session::Globals;
use strongroom_types::{UnixMillis, msg};

use crate::show;

/// Backups copied from another cluster lie in folders of its own.
const DEPTH: usize = 2;

/// `strongroom node load-backup`.
pub(crate) fn load_onto_node(globals: &Globals, path: &Path, key: &Path, home: &NodeHome) -> Result<(), Failure> {
    let output = globals.output();
    let config = home.load_config()?;
    let backups = read_backups_in_or_beside(path)?;
    let hint = msg!("hint-name-complete-backup");
    // It may be the newest, and nobody is to go back further than they know.
    if let Some(file) = backups.damaged_heads().first()
        && path.is_dir()
    {
        return Err(Failure::from(BackupError::Damaged(file.clone())).or_hint(hint));
    }
    let stored = choose_backup(&backups, path)?;
    for part in &stored.head.parts {
        backups.verify_part(&part.name).map_err(|error| Failure::from(error).or_hint(hint.clone()))?;
    }
    let bar = output.new_bytes_progress_bar("", size_bytes(&stored.head));
    let records = open_with_key(&backups, stored, key, &bar)?.load_onto_node(&config).map_err(offline_node_failure)?;
    bar.finish_and_clear();
    let json = head_json_fields(&stored.head).followed_by(fields![config; node, records: records]).to_json();
    let fields = fields![config; node, taken_at: UnixMillis(stored.head.taken_at_unix_ms), records: records];
    show::print_with_notes(output, &json, fields, [msg!("hint-survey-after-backup-staged")])
}

/// The backups in a folder, or beside a file.
pub(crate) fn read_backups_in_or_beside(path: &Path) -> Result<BackupFolder, Failure> {
    Ok(BackupFolder::read(&if path.is_file() { path.with_file_name(".") } else { path.to_owned() }, DEPTH)?)
}

/// The newest backup of a folder, or the one that a file is.
pub(crate) fn choose_backup<'a>(backups: &'a BackupFolder, path: &Path) -> Result<&'a StoredBackup, Failure> {
    let found = backups.backups().iter().rfind(|stored| path.is_dir() || stored.path.file_name() == path.file_name());
    found.ok_or_else(|| Failure::failed(msg!("backup-none-complete", path = path.display())))
}

pub(crate) type Parts<'a> = Box<dyn Fn(&[u8; 32]) -> io::Result<Box<dyn Read>> + 'a>;

pub(crate) fn open_with_key<'a>(
    backups: &'a BackupFolder,
    stored: &StoredBackup,
    key: &Path,
    bar: &'a ProgressBar,
) -> Result<BackupWithKey<Parts<'a>>, Failure> {
    let key = BackupKey::derive(&read_kek(key)?);
    let wanted = hex::encode(&stored.head.key_id);
    if wanted != key.kek_id().to_string() {
        return Err(Failure::failed(msg!("backup-key-mismatch", expected_key = wanted, given_key = key.kek_id()))
            .or_hint(msg!("hint-use-shares-of-backup")));
    }
    let part: Parts<'a> =
        Box::new(|name| Ok(Box::new(bar.wrap_read(backups.open_part(name).map_err(io::Error::other)?))));
    Ok(BackupWithKey { key, contents: stored.head.contents.to_vec(), part })
}

/// A backup under its keys in JSON.
pub(crate) fn head_json_fields(head: &BackupHead) -> Fields {
    let taken_at = UnixMillis(head.taken_at_unix_ms);
    let record = head.record_seq;
    fields![taken_at, record, key: head.key_id, size_bytes: size_bytes(head)]
}
