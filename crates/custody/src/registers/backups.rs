//! The register of backups 备份: which folders hold copies of the metadata, and for how long.
//!
//! A backup holds the wrapped keys of all items, also of those that are disposed of later. So a folder is registered before the
//! first byte goes there, and every disposal and removal names the folders that there are (rule C4).

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{
    IdempotencyKey, PrincipalId, RecordSeq, Refusal, Rule, UnixMillis, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::check_required_field,
        record::{Fact, Value},
        step::Stop,
    },
    registers::decision::Decision,
};

/// Folders by the name that was drawn for each.
pub const BACKUP_FOLDERS: Table<IdempotencyKey, FolderRow> = Table::new(240, "backup_folders");

const FOLDERS_MAX: usize = 32;
const KEEP_MS_MAX: i64 = 366 * 24 * 3600 * 1000;

/// A folder that holds backups.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FolderRow {
    /// Its newest report.
    #[n(0)]
    pub said: BeginBackup,
    #[n(1)]
    pub by: PrincipalId,
    /// The backup that began last.
    #[n(2)]
    pub begun: BackupStart,
    /// The newest one that is complete.
    #[n(3)]
    pub complete: Option<BackupStart>,
    /// Whether backups may lie there that are older than was said: their deletion failed, or is still to come.
    #[n(4)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub holds_older: bool,
}

/// When a backup began. It holds every record up to this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, minicbor::Encode, minicbor::Decode)]
pub struct BackupStart {
    #[n(0)]
    pub seq: RecordSeq,
    #[n(1)]
    pub at: UnixMillis,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct BeginBackup {
    #[n(0)]
    pub folder: IdempotencyKey,
    /// Where the folder is, for people.
    #[n(1)]
    pub place: String,
    /// A backup is deleted there by the first one that is this much newer.
    #[n(2)]
    pub keep_ms: i64,
}

/// Says that the backup which began last in a folder is complete.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FinishBackup {
    #[n(0)]
    pub folder: IdempotencyKey,
    #[n(1)]
    pub begun: RecordSeq,
    /// Whether backups whose time is over could not be deleted.
    #[n(2)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub holds_older: bool,
}

/// Says that a folder was destroyed.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ForgetFolder {
    #[n(0)]
    pub folder: IdempotencyKey,
    #[n(1)]
    pub reason: String,
}

pub fn list_folders(rows: &(impl Rows + ?Sized)) -> Result<Vec<FolderRow>, RowError> {
    Ok(BACKUP_FOLDERS.scan(rows, &(), None, FOLDERS_MAX)?.into_iter().map(|(_, row)| row).collect())
}

/// The newest complete backup in any folder.
pub fn newest_backup(rows: &(impl Rows + ?Sized)) -> Result<Option<BackupStart>, RowError> {
    Ok(list_folders(rows)?.iter().filter_map(|row| row.complete).max())
}

/// The folders that hold the keys of what is disposed of now, each with the time until which it does; none without folders.
pub(crate) fn key_holding_folders_fact(decision: &Decision<'_>) -> Result<Option<(Fact, Value)>, RowError> {
    let told = |row: &FolderRow| match row.holds_older {
        // Nobody can say until when.
        true => row.said.place.clone(),
        false => format!("{} ({})", row.said.place, row.begun.at.plus_ms(row.said.keep_ms)),
    };
    let told: Vec<_> = list_folders(&*decision.rows)?.iter().map(told).collect();
    Ok((!told.is_empty()).then(|| (Fact::Backups, told.join("; ").into())))
}

pub(crate) fn begin(decision: &mut Decision<'_>, command: &BeginBackup) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(Act::BackupBegin)?;
    check_required_field(msg!("the-place"), &command.place, Rule::C3)?;
    if !(0..=KEEP_MS_MAX).contains(&command.keep_ms) {
        return Err(Refusal::invalid(msg!("backup-retention-too-long")).into());
    }
    let known = BACKUP_FOLDERS.read(&*decision.rows, &command.folder)?;
    if known.is_none() && list_folders(&*decision.rows)?.len() == FOLDERS_MAX {
        let message = msg!("backup-too-many-folders", max = FOLDERS_MAX);
        let remedy = msg!("hint-reuse-or-forget-backup");
        refuse!(WrongState, Rule::C3, message, remedy);
    }
    let begun = BackupStart { seq: decision.next_seq(), at: decision.wall };
    let holds_older = known.as_ref().is_some_and(|row| row.holds_older || command.keep_ms < row.said.keep_ms);
    let row = FolderRow {
        said: command.clone(),
        by: by.id,
        begun,
        holds_older,
        complete: known.and_then(|row| row.complete),
    };
    BACKUP_FOLDERS.write(decision.rows, &command.folder, &row);
    Ok(record_folder_act(decision, Act::BackupBegin, &row, (Fact::Until, begun.at.plus_ms(command.keep_ms).into())))
}

pub(crate) fn finish(decision: &mut Decision<'_>, command: &FinishBackup) -> Result<RecordSeq, Stop> {
    let mut row = authorize_and_read_folder(decision, Act::BackupFinish, &command.folder)?;
    if row.begun.seq != command.begun {
        let message = msg!("backup-superseded-in-folder");
        refuse!(WrongState, Rule::C3, message, msg!("hint-write-backup-again"));
    }
    row.complete = Some(row.begun);
    row.holds_older = command.holds_older;
    BACKUP_FOLDERS.write(decision.rows, &command.folder, &row);
    Ok(record_folder_act(decision, Act::BackupFinish, &row, (Fact::At, row.begun.at.into())))
}

pub(crate) fn forget_folder(decision: &mut Decision<'_>, command: &ForgetFolder) -> Result<RecordSeq, Stop> {
    let row = authorize_and_read_folder(decision, Act::BackupForget, &command.folder)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C3)?;
    BACKUP_FOLDERS.remove(decision.rows, &command.folder);
    Ok(record_folder_act(decision, Act::BackupForget, &row, (Fact::ReasonGiven, command.reason.as_str().into())))
}

/// The row of a folder, for somebody who may do `act`.
fn authorize_and_read_folder(decision: &Decision<'_>, act: Act, id: &IdempotencyKey) -> Result<FolderRow, Stop> {
    decision.authorize_agency_wide(act)?;
    Ok(BACKUP_FOLDERS
        .read(&*decision.rows, id)?
        .ok_or_else(|| Refusal::not_found(msg!("the-backup-folder", folder = id)))?)
}

fn record_folder_act(decision: &mut Decision<'_>, act: Act, row: &FolderRow, fact: (Fact, Value)) -> RecordSeq {
    let folder = (Fact::Backups, format!("{} {}", row.said.folder, row.said.place).into());
    decision.append_record(act, Rule::C3, Vec::new(), BTreeMap::from([folder, fact]))
}
