//! Backups, and the orphaned shards that a restore leaves (`stray` in the API).

use std::{collections::BTreeSet, io, sync::Arc, time::Duration};

use futures::{StreamExt, stream};
use strongroom_custody::{
    organisation::orphans,
    registers::backups::{self, BACKUP_FOLDERS, FolderRow},
};
use strongroom_engine::Catalog;
use strongroom_machine::policies;
use strongroom_metastore::backup::not_given;
use strongroom_proto::backup::*;
use strongroom_topology::{NodeState, read};
use strongroom_types::{DiskId, IdempotencyKey, argument};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::prelude::*;
use crate::{
    edge::status_of,
    node::{FAILED, REMOVED},
    streams::{Answers, until_stalled},
};

/// The most encrypted pieces that wait to be sent.
const PIECES_AHEAD: usize = 2;
/// A backup this old is a concern; weekly backups stay below it.
const OLD_DAYS: i64 = 8;

service! { backup_service_server::BackupService, caller, asked;
    finish_backup(FinishBackupRequest) records FinishBackup {
        folder: convert::parsed("folder_id", &asked.folder_id)?,
        begun: RecordSeq(asked.begun_record_seq),
        holds_older: asked.holds_older,
    };
    forget_folder(ForgetFolderRequest) records ForgetFolder {
        folder: convert::parsed("folder_id", &asked.folder_id)?,
        reason: asked.reason,
    };
    list_folders(ListFoldersRequest) => caller.look(Act::ClusterStatus, asked, |look, _| {
        Ok(Response { folders: backups::folders(look.rows)?.into_iter().map(folder).collect() })
    }).await?;
    list_strays(ListStraysRequest) => caller.look(Act::OrphanShow, asked, listed_strays).await?;
    adopt_strays(AdoptStraysRequest) records Box::new(AdoptOrphans {
        slots: convert::stray_slots(&asked.slots)?,
        reason: asked.reason,
        impossible: None,
    });
    dispose_strays(DisposeStraysRequest) records DisposeOrphans {
        items: asked.item_ids.iter().map(|item| convert::fixed("item_ids", item)).collect::<Result<_, _>>()?,
        reason: asked.reason,
    };
    {
        type TakeBackupStream = Answers<TakeBackupResponse>;

        async fn take_backup(
            &self,
            request: Request<TakeBackupRequest>,
        ) -> Result<Response<Self::TakeBackupStream>, Status> {
            self.answer(request, take).await
        }
    }
}

async fn take(caller: Caller, asked: TakeBackupRequest) -> Result<Answers<TakeBackupResponse>, Stop> {
    let node = Arc::clone(&caller.edge.node);
    caller.look(Act::BackupBegin, (), |_, ()| Ok(())).await?;
    let folder: IdempotencyKey = convert::parsed("folder_id", &asked.folder_id)?;
    // A node without the backup key refuses before anything is recorded.
    let (_, slot) = (node.catalog.backup_key()?, caller.edge.budget.read(caller.key)?);
    // Without an idempotency key: a repeated call takes another copy, and so is another record.
    let begin = BeginBackup { folder: folder.clone(), place: asked.place, keep_ms: asked.keep_ms };
    node.catalog.submit(caller.actor(), Command::from(begin).into(), None).await?;
    let begun = BACKUP_FOLDERS.read(&*caller.rows().await?, &folder)?.ok_or_else(|| unexpected(&folder))?.begun;
    let backup = node.catalog.backup(begun.seq.0 + 1).await?;
    let parts = backup.parts().map(|(name, size_bytes)| BackupPart { name: name.to_vec().into(), size_bytes });
    let head = BackupHead {
        cluster_id: node.genesis.create.cluster.cluster.into(),
        record_seq: begun.seq.0,
        taken_at_unix_ms: begun.at.0,
        key_id: Bytes::copy_from_slice(backup.key().kek().as_bytes()),
        contents: backup.contents().into(),
        parts: parts.collect(),
        endpoint: String::new(),
    };
    let (pieces, queue) = mpsc::channel(PIECES_AHEAD);
    tokio::task::spawn_blocking(move || {
        let (_slot, present) = (slot, BTreeSet::from_iter(asked.present_parts));
        let send = |piece: Vec<u8>| {
            pieces.blocking_send(Ok(TakeBackupResponse { head: None, data: piece.into() })).map_err(io::Error::other)
        };
        if let Err(error) = backup.send(|name| !present.contains(&name[..]), send)
            && pieces.blocking_send(Err(status_of(&not_given(argument!(error))))).is_ok()
        {
            tracing::error!(%error, "a snapshot could not be read for a backup");
        }
    });
    let first = stream::iter([Ok(TakeBackupResponse { head: Some(head), data: Bytes::new() })]);
    Ok(Box::pin(until_stalled(first.chain(ReceiverStream::new(queue)), Duration::from_millis(limits::READ_STALL_MS))))
}

fn folder(row: FolderRow) -> BackupFolder {
    BackupFolder {
        folder_id: row.said.folder.to_string(),
        place: row.said.place,
        by: row.by.to_string(),
        keep_ms: row.said.keep_ms,
        holds_older: row.holds_older,
        taken_at_unix_ms: row.complete.map_or(0, |taken| taken.at.0),
    }
}

fn listed_strays(look: &ReadContext<'_>, _: ListStraysRequest) -> Result<ListStraysResponse, Stop> {
    let (mut waiting, mut absent) = (BTreeSet::new(), Vec::new());
    let away = strongroom_topology::unreachable::away(look.rows)?;
    let is_lost = |node: NodeId| away.iter().any(|row| row.lost && (row.part.node, row.part.disk) == (node, None));
    for node in read::nodes(look.rows)?.iter().filter(|node| node.state != NodeState::Removed && !is_lost(node.id)) {
        // The restored rows still name disks that were removed since, and lack disks that were added.
        let working = look.node.beats.fresh(node.id, look.node.boottime_ms()).map(|answer| {
            let disks = answer.disks.iter().filter(|disk| ![FAILED, REMOVED].contains(&disk.state.as_str()));
            disks.filter_map(|disk| DiskId::try_from(&disk.disk_id[..]).ok()).collect::<Vec<_>>()
        });
        for disk in node.disks.iter().map(|disk| disk.id).chain(working.iter().flatten().copied()) {
            if !orphans::is_due(look.rows, node.id, disk)? {
                continue;
            }
            if working.as_ref().is_none_or(|working| working.contains(&disk)) {
                waiting.insert(node.id.0);
            } else {
                absent.push(Bytes::copy_from_slice(disk.as_bytes()));
            }
        }
    }
    Ok(ListStraysResponse {
        slots: orphans::slots(look.rows)?.into_iter().map(Into::into).collect(),
        item_ids: orphans::items(look.rows)?.into_iter().map(Into::into).collect(),
        waiting_node_ids: waiting.into_iter().collect(),
        absent_disk_ids: absent,
    })
}

/// The concerns about orphaned shards and backups for `cluster status`. A cluster that never had a backup gets no
/// reminder.
pub(super) fn concerns(look: &ReadContext<'_>) -> Result<Vec<Message>, RowError> {
    let mut concerns = Vec::new();
    if let count @ 1.. = orphans::slots(look.rows)?.len() {
        concerns.push(msg!("restored-slots-misplaced", count));
    }
    let Some(newest) = backups::newest(look.rows)? else {
        let message = msg!("cluster-lacks-complete-backup");
        concerns.extend(backups::folders(look.rows)?.first().map(|_| message));
        return Ok(concerns);
    };
    let days = look.now()?.since_ms(newest.at) / (24 * 3600 * 1000);
    if days >= OLD_DAYS {
        concerns.push(msg!("newest-backup-old", days));
    } else if policies::changes(look.rows)?.last().is_some_and(|change| change.seq > newest.seq) {
        concerns.push(msg!("backup-predates-voter-change"));
    }
    Ok(concerns)
}
