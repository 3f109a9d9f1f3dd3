//! `strongroom node add-disk` and `remove-disk` change `node.toml`, and a node that runs follows the file. Both can be said again.
//! Both also move each id and capacity in the file to the folder where that disk is mounted now.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use strongroom_bootstrap::{clock, home};
use strongroom_client::Failure;
use strongroom_i18n::{fields, keys, text_file};
use strongroom_machine::Genesis;
use strongroom_node::config::RawDisk;
use strongroom_node::disk_entries::HeldDisk;
use strongroom_node::{Config, RawConfig};

use strongroom_shardstore::{Disk, DiskMarker, ExpectedMarker, MarkerError};
use strongroom_terminal::session::Globals;

use strongroom_types::{DiskId, NodeId, msg, with_causes};
use toml_edit::{DocumentMut, Item, Table};

/// A node closes a disk within this time after the cluster has removed it.
const NOTICED: Duration = Duration::from_secs(5);
/// One that is still open after this time hangs.
const CLOSED: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(super) fn add(globals: &Globals, folder: &Path, file: &Path, from: Option<NodeId>) -> Result<(), Failure> {
    let (mut raw, config) = load_config(file)?;
    let genesis =
        text_file::read_bytes(&config.genesis).map_err(Failure::file_error_mapper("read", &config.genesis))?;
    let genesis = Genesis::from_bytes_maybe_nameless(&genesis)
        .map_err(|error| Failure::failed(msg!("file-unusable-with-error", path = config.genesis.display(), error)))?;
    let marker = |disk| home::build_disk_marker(&genesis, config.node, disk);
    let unusable = |error: MarkerError| {
        if let MarkerError::NotEmpty { entry, .. } = &error {
            let message = msg!("disk-folder-not-empty", path = folder.display(), entry);
            return Failure::failed(message).or_hint(msg!("hint-empty-disk-and-rerun"));
        }
        Failure::from_operation_and_cause(msg!("disk-setup-failed", path = folder.display()), with_causes!(error))
    };
    refuse_nested_disk(&config, folder)?;
    let is_named = find_disk_index(&config, folder).is_some();
    let disk = match Disk::read_marker(folder) {
        // Formatted before an interruption, or taken out earlier.
        Ok(found) if found == marker(found.disk) => found.disk,
        Ok(found) if found == DiskMarker { node: found.node, ..marker(found.disk) } => {
            let disk = found.disk;
            let owner = found.node;
            let node = config.node;
            if from != Some(owner) {
                let message = msg!("disk-of-other-node", path = folder.display(), node = owner);
                return Err(Failure::failed(message).or_hint(msg!("hint-transfer-disk", disk, node, owner)));
            }
            let expected = ExpectedMarker { cluster: found.cluster, node: owner, genesis: found.genesis };
            Disk::reassign_to_node(folder, &expected, node).map_err(unusable)?;
            disk
        }
        _ if from.is_some() => {
            return Err(Failure::failed(msg!("folder-not-disk-of-cluster", path = folder.display())));
        }
        // Perhaps it is only not mounted: then this would format the file system below it.
        _ if is_named => return Err(already_configured_failure(folder)),
        _ => {
            let disk = DiskId::new(clock::clock_and_random()?.random_bytes());
            Disk::format(folder, &marker(disk)).map_err(unusable)?;
            disk
        }
    };
    let held = config.identify_disks(None);
    put_entries_at_their_disks(&mut raw, &held);
    if !is_named {
        let path = canonical_folder(folder);
        match held.iter().position(|other| other.id == Some(disk)) {
            // A node does not start with one disk in two folders.
            Some(index) if Disk::read_marker(&config.disks[index].path).is_ok_and(|found| found.disk == disk) => {
                return Err(already_configured_failure(&config.disks[index].path));
            }
            Some(index) => raw.disks[index].path = path,
            None => raw.disks.push(RawDisk { path, capacity: None, id: Some(disk.to_string()) }),
        }
    }
    rewrite_config(file, &raw, str::to_owned).map_err(Failure::file_error_mapper("write", file))?;
    globals.output().print_fields(fields![disk, file])
}

pub(super) fn remove(globals: &Globals, folder: &Path, file: &Path, has_failed: bool) -> Result<(), Failure> {
    let in_use = || Failure::failed(msg!("disk-still-in-use", path = folder.display()));
    // A node closes a disk that the cluster has removed. So one that it keeps open may still hold footage.
    if !has_failed && !await_disk_closed(folder, NOTICED) {
        return Err(in_use().or_hint(msg!("hint-drain-and-remove-disk")));
    }
    let (mut raw, config) = load_config(file)?;
    if let Some(index) = find_disk_index(&config, folder) {
        put_entries_at_their_disks(&mut raw, &config.identify_disks(Some(index)));
        raw.disks.remove(index);
        rewrite_config(file, &raw, |text| config_text_without_disk(text, index))
            .map_err(Failure::file_error_mapper("write", file))?;
    } else if !Disk::read_marker(folder).is_ok_and(|marker| marker.node == config.node) {
        return Err(Failure::failed(msg!("disk-not-configured", config_path = file, disk_path = folder)));
    }
    if !await_disk_closed(folder, CLOSED) {
        return Err(in_use().or_hint(msg!("hint-check-hung-disk")));
    }
    let json = keys![folder, file].to_json();
    globals
        .output()
        .print_json_or_text(&json, |page| page.write_message(msg!("disk-safe-to-unmount", path = folder.display())))
}

fn load_config(file: &Path) -> Result<(RawConfig, Config), Failure> {
    let loaded = RawConfig::read_unvalidated(file).and_then(|raw| Ok((raw.clone(), raw.into_validated_config(file)?)));
    loaded.map_err(|error| Failure::from_operation_and_cause(msg!("node-config-unreadable"), with_causes!(error)))
}

fn put_entries_at_their_disks(raw: &mut RawConfig, held: &[HeldDisk]) {
    let written = raw.disks.clone();
    for (entry, held) in raw.disks.iter_mut().zip(held) {
        entry.capacity.clone_from(&written[held.entry_index].capacity);
        entry.id = held.id.map(|id| id.to_string());
    }
}

/// Two such disks would count the same room twice, and go together when one is unmounted or emptied.
fn refuse_nested_disk(config: &Config, folder: &Path) -> Result<(), Failure> {
    let is_disk = |above: &&Path| find_disk_index(config, above).is_some() || Disk::read_marker(above).is_ok();
    let path = canonical_folder(folder);
    let Some(disk) = path.ancestors().skip(1).find(is_disk) else { return Ok(()) };
    Err(Failure::failed(msg!("disk-inside-another-disk", path = folder.display(), disk = disk.display()))
        .or_hint(msg!("hint-mount-disk-separately")))
}

fn already_configured_failure(folder: &Path) -> Failure {
    Failure::failed(msg!("disk-already-configured", path = folder.display()))
        .or_hint(msg!("hint-remove-old-disk-first"))
}

fn find_disk_index(config: &Config, folder: &Path) -> Option<usize> {
    config.disks.iter().position(|disk| canonical_folder(&disk.path) == canonical_folder(folder))
}

/// One spelling of a folder, also of one that is gone.
fn canonical_folder(folder: &Path) -> PathBuf {
    let path = std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
    let below = || Some(canonical_folder(path.parent()?).join(path.file_name()?));
    path.canonicalize().ok().or_else(below).unwrap_or(path)
}

fn await_disk_closed(folder: &Path, patience: Duration) -> bool {
    let start = Instant::now();
    while Disk::is_in_use(folder) {
        if start.elapsed() > patience {
            return false;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    true
}

/// The text without one of its `[[disk]]` tables. Comments stay.
fn config_text_without_disk(text: &str, index: usize) -> String {
    let mut count = 0;
    let mut is_inside = false;
    let stays = |line: &&str| {
        let line = line.trim_start();
        if line.starts_with('[') {
            let is_disk = line.starts_with("[[disk]]");
            is_inside = is_disk && count == index;
            count += usize::from(is_disk);
        }
        !is_inside || line.starts_with('#')
    };
    text.split_inclusive('\n').filter(stays).collect()
}

/// The text with these values in its `[[disk]]` tables, and further tables where it has too few. Comments stay.
fn config_text_with_disks(text: &str, disks: &[RawDisk]) -> Option<String> {
    let mut document: DocumentMut = text.parse().ok()?;
    let tables = document.entry("disk").or_insert_with(toml_edit::array).as_array_of_tables_mut()?;
    for _ in tables.len()..disks.len() {
        tables.push(Table::new());
    }
    for (table, disk) in tables.iter_mut().zip(disks) {
        for (key, wanted) in
            [("path", disk.path.to_str()), ("capacity", disk.capacity.as_deref()), ("id", disk.id.as_deref())]
        {
            match wanted {
                _ if table.get(key).and_then(Item::as_str) == wanted => {}
                Some(wanted) => table[key] = toml_edit::value(wanted),
                None => drop(table.remove(key)),
            }
        }
    }
    Some(document.to_string())
}

/// Makes the file say `wanted`, whole or not at all, with its owner and mode. It keeps its comments where `edit` comes to the same.
fn rewrite_config(file: &Path, wanted: &RawConfig, edit: impl FnOnce(&str) -> String) -> io::Result<()> {
    let file = file.canonicalize()?;
    let text = text_file::read_normalised_toml_text(&file)?;
    let says_wanted = |text: &str| toml::from_str::<RawConfig>(text).is_ok_and(|found| found == *wanted);
    if says_wanted(&text) {
        return Ok(());
    }
    let edited = config_text_with_disks(&edit(&text), &wanted.disks).filter(|edited| says_wanted(edited));
    let before = fs::metadata(&file)?;
    let folder = file.parent().unwrap_or_else(|| Path::new("/"));
    let mut draft = tempfile::NamedTempFile::new_in(folder)?;
    draft.write_all(edited.unwrap_or_else(|| wanted.to_toml()).as_bytes())?;
    fchown(draft.as_file(), Some(before.uid()), Some(before.gid()))?;
    draft.as_file().set_permissions(before.permissions())?;
    draft.as_file().sync_all()?;
    draft.persist(&file)?;
    strongroom_files::file::sync_parent_folder(&file)
}
