//! `strongroom backup`: encrypted copies of metadata and ledger in a folder, and their way back onto a node.

use std::collections::BTreeMap;
use std::io;
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use serde_json::{Value, json};
use strongroom_bootstrap::home::of_node;
use strongroom_client::Failure;
use strongroom_client::backup::{BackupError, Stored, size_bytes};
use strongroom_i18n::json;
use strongroom_i18n::units::length;
use strongroom_proto::backup::{ForgetFolderRequest, ListFoldersRequest};
use strongroom_proto::typed;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::signals;
use strongroom_types::{Message, NodeId, ToMessage, msg, with_causes};

use crate::backups::{around, chosen, shown, source};

#[derive(Debug, Subcommand)]
pub(crate) enum Backup {
    Write {
        #[arg(value_name = "DIR")]
        folder: PathBuf,
        #[arg(long = "keep", value_name = "LENGTH", value_parser = length, default_value = "30d")]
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
            Self::Write { folder, keep_ms } => write(globals, &folder, keep_ms).await,
            Self::Check { path, key_encryption_key, genesis } => {
                check(globals, &path, key_encryption_key.zip(genesis)).await
            }
            Self::List => {
                let folders = globals.client(Usual::Ops)?.ask(ListFoldersRequest {}).await?.folders;
                let folders: Vec<_> = folders.iter().map(json::of).collect();
                output.things(
                    &folders,
                    &[
                        "folder",
                        "stored at=place",
                        "taken at",
                        "kept for=keep_ms",
                        "older ones left=holds_older",
                        "entered by=by",
                    ],
                )
            }
            Self::Forget { folder, reason } => {
                let request = ForgetFolderRequest { folder_id: folder, reason, ..Default::default() };
                output.thing(&json::of(&globals.client(Usual::Ops)?.ask(request).await?), &["record"])
            }
        }
    }
}

async fn write(globals: &Globals, folder: &Path, keep_ms: i64) -> Result<(), Failure> {
    let (client, output) = (globals.client(Usual::Ops)?, globals.output());
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let place =
        format!("{}:{}", host.trim(), std::path::absolute(folder).map_err(Failure::file("read", folder))?.display());
    let bar = output.bar("", 0);
    let progress = |done, total| {
        bar.set_length(total);
        bar.set_position(done);
    };
    let written = client.write_backup(folder, place, keep_ms, &progress).await;
    bar.finish_and_clear();
    let written = written?;
    let mut json = shown(&written.head);
    (json["fetched_bytes"], json["backups_deleted"]) = (written.fetched_bytes.into(), written.deleted.into());
    output.thing(&json, &["taken at", "record", "key", "size=size_bytes", "fetched=fetched_bytes", "backups deleted"])
}

async fn check(globals: &Globals, path: &Path, keys: Option<(PathBuf, PathBuf)>) -> Result<(), Failure> {
    let (output, backups) = (globals.output(), around(path)?);
    let is_meant = |file: &Path| path.is_dir() || file.file_name() == path.file_name();
    let meant: Vec<_> = backups.all().iter().filter(|stored| is_meant(&stored.path)).collect();
    let parts: BTreeMap<_, _> =
        meant.iter().flat_map(|stored| &stored.head.parts).map(|part| (&part.name, part.size_bytes)).collect();
    let (bar, mut bad) = (output.bar("", parts.values().copied().fold(0, u64::saturating_add)), BTreeMap::new());
    for (name, size_bytes) in parts {
        bad.extend(backups.verify_part(name).err().map(|error| (name, with_causes!(error))));
        bar.inc(size_bytes);
    }
    bar.finish_and_clear();
    let told = |mut json: Value, file: &Path, trouble: Option<&Message>| {
        (json["file"], json["trouble"]) = (file.display().to_string().into(), json!(trouble.map(Message::english)));
        json["trouble_typed"] = trouble.and_then(typed::one).as_ref().map_or(Value::Null, strongroom_i18n::json::of);
        json
    };
    let of_backup = |stored: &&Stored| {
        told(shown(&stored.head), &stored.path, stored.head.parts.iter().find_map(|part| bad.get(&part.name)))
    };
    let of_damaged = |file: &PathBuf| told(json!({}), file, Some(&BackupError::Damaged(file.clone()).to_message()));
    let damaged = backups.damaged().iter().filter(|file| is_meant(file));
    let all: Vec<_> = meant.iter().map(of_backup).chain(damaged.map(of_damaged)).collect();
    output.things(&all, &["file", "taken at", "record", "key", "size=size_bytes", "trouble"])?;
    if let count @ 1.. = all.iter().filter(|backup| !backup["trouble"].is_null()).count() {
        return Err(Failure::failed(msg!("backups-not-restorable", count, total = all.len()))
            .hint(msg!("hint-replace-damaged-backups")));
    }
    let total = size_bytes(&chosen(&backups, path)?.head);
    let Some((key, genesis)) = keys else {
        output.warn_page(|page| page.print(msg!("backups-all-complete")));
        return Ok(());
    };
    let (bar, path) = (output.bar("", total), path.to_owned());
    let unpack = move |folder: &Path| {
        source(&backups, chosen(&backups, &path)?, &key, &bar)?.unpack(&genesis, NodeId(1), folder).map_err(of_node)
    };
    let records = signals::unless_ended(in_private_folder(unpack)).await?;
    output.warn_page(|page| page.print(msg!("backup-newest-verified", count = records)));
    Ok(())
}

/// The catalogue lies there unencrypted. The folder is deleted also when this is dropped while `work` still runs.
pub(super) async fn in_private_folder<T: Send + 'static>(
    work: impl FnOnce(&Path) -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
    let folder = tempfile::Builder::new().permissions(private).tempdir();
    let folder = Private(folder.map_err(Failure::file("write", &std::env::temp_dir()))?);
    let handle = std::fs::File::open(&folder.0).map_err(Failure::file("read", folder.0.path()))?;
    let (done, outcome) = tokio::sync::oneshot::channel();
    // Through the handle, a folder that was deleted cannot be made again.
    std::thread::spawn(move || drop(done.send(work(Path::new(&format!("/proc/self/fd/{}/meta", handle.as_raw_fd()))))));
    outcome.await.map_err(of_node)?
}

struct Private(tempfile::TempDir);

impl Drop for Private {
    fn drop(&mut self) {
        // Files may still be added while it is emptied.
        while std::fs::remove_dir_all(&self.0).is_err_and(|error| error.kind() == io::ErrorKind::DirectoryNotEmpty) {}
    }
}
