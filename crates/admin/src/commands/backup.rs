//! `strongroom backup`: encrypted copies of metadata and ledger in a folder, and their way back onto a node.

use std::collections::BTreeMap;
use std::io;
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use serde_json::Value;
use strongroom_bootstrap::home::offline_node_failure;
use strongroom_client::Failure;
use strongroom_client::backup::{BackupError, size_bytes};
use strongroom_i18n::units::parse_duration_ms;
use strongroom_i18n::{cell, columns, fields, json, keys};
use strongroom_proto::backup::{BackupFolder, BackupHead, ForgetFolderRequest, ListFoldersRequest};
use strongroom_proto::{request, typed};
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::signals;
use strongroom_types::{Message, NodeId, RecordSeq, ToMessage, UnixMillis, msg, with_causes};

use crate::backups::{choose_backup, head_json_fields, open_with_key, read_backups_in_or_beside};
use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Backup {
    Write {
        #[arg(value_name = "DIR")]
        folder: PathBuf,
        #[arg(long = "keep", value_name = "LENGTH", value_parser = parse_duration_ms, default_value = "30d")]
        keep_ms: i64,
    },
    Check {
        #[arg(value_name = "PATH")]
        path: PathBuf,
        #[arg(long, value_name = "FILE", requires = "genesis")]
        key_encryption_key: Option<PathBuf>,
        #[arg(long, value_name = "FILE", requires = "key_encryption_key")]
        genesis: Option<PathBuf>,
    },
    List,
    Forget {
        #[arg(value_name = "NAME")]
        folder: String,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

impl Backup {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        match self {
            Self::Write { folder, keep_ms } => write_backup(globals, &folder, keep_ms).await,
            Self::Check { path, key_encryption_key, genesis } => {
                verify_backups(globals, &path, key_encryption_key.zip(genesis)).await
            }
            Self::List => {
                let folders = globals.connect_client(UsualRole::Ops)?.ask(ListFoldersRequest {}).await?.folders;
                output.print_rows(
                    &folders,
                    &columns![it: BackupFolder;
                        folder: it.folder_id, stored_at: it.place, taken_at: cell::time(it.taken_at_unix_ms),
                        kept_for: cell::duration(it.keep_ms), older_ones_left: it.holds_older, entered_by: it.by,
                    ],
                )
            }
            Self::Forget { folder, reason } => {
                let request = request!(ForgetFolderRequest { folder_id: folder, reason });
                show::print_record_seq(globals, globals.connect_client(UsualRole::Ops)?.ask(request).await?.record_seq)
            }
        }
    }
}

async fn write_backup(globals: &Globals, folder: &Path, keep_ms: i64) -> Result<(), Failure> {
    // An upgrade begins with a backup, when this machine may have the new program already.
    let client = globals.connect_client(UsualRole::Ops)?.at_any_release();
    let output = globals.output();
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let place = format!(
        "{}:{}",
        host.trim(),
        std::path::absolute(folder).map_err(Failure::file_error_mapper("read", folder))?.display()
    );
    let bar = output.new_bytes_progress_bar("", 0);
    let progress = |done, total| {
        bar.set_length(total);
        bar.set_position(done);
    };
    let written = client.write_backup_and_prune_old(folder, place, keep_ms, &progress).await;
    bar.finish_and_clear();
    let written = written?;
    let head = &written.head;
    let backups_deleted = written.deleted;
    let json =
        head_json_fields(head).followed_by(keys![fetched_bytes: written.fetched_bytes, backups_deleted]).to_json();
    let fields = fields![
        taken_at: UnixMillis(head.taken_at_unix_ms), record: RecordSeq(head.record_seq), key: head.key_id,
        size: cell::size(size_bytes(head)), fetched: cell::size(written.fetched_bytes), backups_deleted,
    ];
    show::print_with_notes(output, &json, fields, [])
}

async fn verify_backups(globals: &Globals, path: &Path, files: Option<(PathBuf, PathBuf)>) -> Result<(), Failure> {
    let output = globals.output();
    let backups = read_backups_in_or_beside(path)?;
    let is_meant = |file: &Path| path.is_dir() || file.file_name() == path.file_name();
    let meant: Vec<_> = backups.backups().iter().filter(|stored| is_meant(&stored.path)).collect();
    let parts: BTreeMap<_, _> =
        meant.iter().flat_map(|stored| &stored.head.parts).map(|part| (&part.name, part.size_bytes)).collect();
    let bar = output.new_bytes_progress_bar("", parts.values().copied().fold(0, u64::saturating_add));
    let mut bad = BTreeMap::new();
    for (name, size_bytes) in parts {
        bad.extend(backups.verify_part(name).err().map(|error| (name, with_causes!(error))));
        bar.inc(size_bytes);
    }
    bar.finish_and_clear();
    let whole = meant.iter().map(|stored| {
        let trouble = stored.head.parts.iter().find_map(|part| bad.get(&part.name)).cloned();
        Checked { file: &stored.path, head: Some(&stored.head), trouble }
    });
    let damaged = backups.damaged_heads().iter().filter(|file| is_meant(file));
    let damaged = damaged.map(|file| Checked {
        file,
        head: None,
        trouble: Some(BackupError::Damaged(file.clone()).to_message()),
    });
    let all: Vec<_> = whole.chain(damaged).collect();
    let columns = columns![it: Checked<'_>;
        file, taken_at: it.head.map(|head| UnixMillis(head.taken_at_unix_ms)),
        record: it.head.map(|head| RecordSeq(head.record_seq)), key: it.head.map(|head| &head.key_id),
        size: cell::size(it.head.map(size_bytes)), trouble,
    ];
    output.print_rows_with_json(&all.iter().map(Checked::json).collect(), &all, &columns)?;
    drop(columns);
    if let count @ 1.. = all.iter().filter(|backup| backup.trouble.is_some()).count() {
        return Err(Failure::failed(msg!("backups-not-restorable", count, total = all.len()))
            .or_hint(msg!("hint-replace-damaged-backups")));
    }
    let total = size_bytes(&choose_backup(&backups, path)?.head);
    let Some((key, genesis)) = files else {
        output.print_page_to_stderr(|page| page.write_message(msg!("backups-all-complete")));
        return Ok(());
    };
    let bar = output.new_bytes_progress_bar("", total);
    let path = path.to_owned();
    let unpack = move |folder: &Path| {
        open_with_key(&backups, choose_backup(&backups, &path)?, &key, &bar)?
            .unpack(&genesis, NodeId(1), folder)
            .map_err(offline_node_failure)
    };
    let records = signals::run_until_interrupted(run_in_private_folder(unpack)).await?;
    output.print_page_to_stderr(|page| page.write_message(msg!("backup-newest-verified", count = records)));
    Ok(())
}

/// A backup's file, and its head if that can be read.
struct Checked<'a> {
    file: &'a Path,
    head: Option<&'a BackupHead>,
    trouble: Option<Message>,
}

impl Checked<'_> {
    fn json(&self) -> Value {
        let mut json = self
            .head
            .map(head_json_fields)
            .unwrap_or_default()
            .followed_by(fields![file: self.file, trouble: self.trouble])
            .to_json();
        json["trouble_typed"] =
            self.trouble.as_ref().and_then(typed::message_to_wire).as_ref().map_or(Value::Null, json::message_to_json);
        json
    }
}

/// The catalogue lies there unencrypted. The folder is deleted also when this is dropped while `work` still runs.
pub(super) async fn run_in_private_folder<T: Send + 'static>(
    work: impl FnOnce(&Path) -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
    let folder = tempfile::Builder::new().permissions(private).tempdir();
    let folder = Private(folder.map_err(Failure::file_error_mapper("write", &std::env::temp_dir()))?);
    let handle = std::fs::File::open(&folder.0).map_err(Failure::file_error_mapper("read", folder.0.path()))?;
    let (done, outcome) = tokio::sync::oneshot::channel();
    // Through the handle, a folder that was deleted cannot be made again.
    std::thread::spawn(move || drop(done.send(work(Path::new(&format!("/proc/self/fd/{}/meta", handle.as_raw_fd()))))));
    outcome.await.map_err(offline_node_failure)?
}

struct Private(tempfile::TempDir);

impl Drop for Private {
    fn drop(&mut self) {
        // Files may still be added while it is emptied.
        while std::fs::remove_dir_all(&self.0).is_err_and(|error| error.kind() == io::ErrorKind::DirectoryNotEmpty) {}
    }
}
