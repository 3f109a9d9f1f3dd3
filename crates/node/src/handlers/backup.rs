//! Backups, and the orphaned shards that a restore leaves (`stray` in the API).

use std::{collections::BTreeSet, io, sync::Arc, time::Duration};

use futures::{StreamExt, stream};
use strongroom_custody::{
    organisation::orphans,
    registers::backups::{self, BACKUP_FOLDERS, FolderRow},
};
use strongroom_engine::Catalog;
use strongroom_machine::policies;
use strongroom_metastore::backup::backup_unavailable_refusal;
use strongroom_proto::backup::*;
use strongroom_topology::{NodeState, read};
use strongroom_types::{DiskId, IdempotencyKey, argument};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::prelude::*;
use crate::{
    disk_states::{FAILED, REMOVED},
    edge::report_refusal_as_status,
    node::Node,
    streams::{Answers, with_stall_timeout},
};

/// The most encrypted pieces that wait to be sent.
const PIECES_AHEAD: usize = 2;
/// A backup this old is a concern; weekly backups stay below it.
const OLD_DAYS: i64 = 8;

service! { backup_service_server::BackupService, caller, asked;
    finish_backup(FinishBackupRequest) records FinishBackup {
        folder: convert::parse_text("folder_id", &asked.folder_id)?,
        begun: RecordSeq(asked.begun_record_seq),
        holds_older: asked.holds_older,
    };
    forget_folder(ForgetFolderRequest) records ForgetFolder {
        folder: convert::parse_text("folder_id", &asked.folder_id)?,
        reason: asked.reason,
    };
    list_folders(ListFoldersRequest) => caller.read_authorized(Act::ClusterStatus, asked, |look, _| {
        Ok(Response { folders: backups::list_folders(look.rows)?.into_iter().map(folder_to_wire).collect() })
    }).await?;
    list_strays(ListStraysRequest) => caller.read_authorized(Act::OrphanShow, asked, list_orphaned_shards).await?;
    adopt_strays(AdoptStraysRequest) records Box::new(AdoptOrphans {
        slots: convert::orphan_slots_from_wire(&asked.slots)?,
        reason: asked.reason,
        impossible: None,
    });
    dispose_strays(DisposeStraysRequest) records DisposeOrphans {
        items: asked.item_ids.iter().map(|item| convert::parse_fixed_bytes("item_ids", item)).collect::<Result<_, _>>()?,
        reason: asked.reason,
    };
    {
        type TakeBackupStream = Answers<TakeBackupResponse>;

        async fn take_backup(
            &self,
            request: Request<TakeBackupRequest>,
        ) -> Result<Response<Self::TakeBackupStream>, Status> {
            self.handle_call(request, stream_new_backup).await
        }
    }
}

async fn stream_new_backup(caller: Caller, asked: TakeBackupRequest) -> Result<Answers<TakeBackupResponse>, Stop> {
    let node = Arc::clone(&caller.edge.node);
    caller.read_authorized(Act::BackupBegin, (), |_, ()| Ok(())).await?;
    let folder: IdempotencyKey = convert::parse_text("folder_id", &asked.folder_id)?;
    // A node without the backup key refuses before anything is recorded.
    node.catalog.backup_key()?;
    let slot = caller.edge.budget.claim_for_read(caller.key)?;
    // Without an idempotency key: a repeated call takes another copy, and so is another record.
    let begin = BeginBackup { folder: folder.clone(), place: asked.place, keep_ms: asked.keep_ms };
    node.catalog.submit(caller.actor(), Command::from(begin).into(), None).await?;
    let begun = BACKUP_FOLDERS
        .read(&*caller.rows_without_access_check().await?, &folder)?
        .ok_or_else(|| unexpected_answer_error(&folder))?
        .begun;
    let backup = node.catalog.make_backup(begun.seq.0 + 1).await?;
    let parts =
        backup.part_names_and_sizes().map(|(name, size_bytes)| BackupPart { name: name.to_vec().into(), size_bytes });
    let head = BackupHead {
        cluster_id: node.genesis.create.cluster.cluster.into(),
        record_seq: begun.seq.0,
        taken_at_unix_ms: begun.at.0,
        key_id: Bytes::copy_from_slice(backup.key().kek_id().as_bytes()),
        contents: backup.encrypted_contents_list().into(),
        parts: parts.collect(),
        endpoint: String::new(),
    };
    let (pieces, queue) = mpsc::channel(PIECES_AHEAD);
    tokio::task::spawn_blocking(move || {
        let _slot = slot;
        let present = BTreeSet::from_iter(asked.present_parts);
        let send = |piece: Vec<u8>| {
            pieces.blocking_send(Ok(TakeBackupResponse { head: None, data: piece.into() })).map_err(io::Error::other)
        };
        if let Err(error) = backup.send_encrypted_parts(|name| !present.contains(&name[..]), send)
            && pieces
                .blocking_send(Err(report_refusal_as_status(&backup_unavailable_refusal(argument!(error)))))
                .is_ok()
        {
            tracing::error!(%error, "a snapshot could not be read for a backup");
        }
    });
    let first = stream::iter([Ok(TakeBackupResponse { head: Some(head), data: Bytes::new() })]);
    Ok(Box::pin(with_stall_timeout(
        first.chain(ReceiverStream::new(queue)),
        Duration::from_millis(limits::READ_STALL_MS),
    )))
}

fn folder_to_wire(row: FolderRow) -> BackupFolder {
    BackupFolder {
        folder_id: row.said.folder.to_string(),
        place: row.said.place,
        by: row.by.to_string(),
        keep_ms: row.said.keep_ms,
        holds_older: row.holds_older,
        taken_at_unix_ms: row.complete.map_or(0, |taken| taken.at.0),
    }
}

fn list_orphaned_shards(look: &ReadContext<'_>, _: ListStraysRequest) -> Result<ListStraysResponse, Stop> {
    let mut waiting = BTreeSet::new();
    let mut absent = Vec::new();
    let away = strongroom_topology::unreachable::unreachable_nodes_and_disks(look.rows)?;
    let is_lost = |node: NodeId| away.iter().any(|row| row.lost && (row.part.node, row.part.disk) == (node, None));
    for node in read::nodes(look.rows)?.iter().filter(|node| node.state != NodeState::Removed && !is_lost(node.id)) {
        // The restored rows still name disks that were removed since, and lack disks that were added.
        let working = look.node.beats.fresh_answer(node.id, look.node.boottime_ms()).map(|answer| {
            let disks = answer.disks.iter().filter(|disk| ![FAILED, REMOVED].contains(&disk.state.as_str()));
            disks.filter_map(|disk| DiskId::try_from(&disk.disk_id[..]).ok()).collect::<Vec<_>>()
        });
        for disk in node.disks.iter().map(|disk| disk.id).chain(working.iter().flatten().copied()) {
            if !orphans::is_disk_search_due(look.rows, node.id, disk)? {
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
        slots: orphans::slots_for_next_decision(look.rows)?.into_iter().map(Into::into).collect(),
        item_ids: orphans::items_for_next_decision(look.rows)?.into_iter().map(Into::into).collect(),
        waiting_node_ids: waiting.into_iter().collect(),
        absent_disk_ids: absent,
    })
}

/// The concerns about orphaned shards and backups for `cluster status`. A cluster that never had a backup gets no
/// reminder.
pub(super) fn status_concerns(node: &Node, rows: &dyn Rows) -> Result<Vec<Message>, RowError> {
    let mut concerns = Vec::new();
    if let count @ 1.. = orphans::slots_for_next_decision(rows)?.len() {
        concerns.push(msg!("restored-slots-misplaced", count));
    }
    let Some(newest) = backups::newest_backup(rows)? else {
        let message = msg!("cluster-lacks-complete-backup");
        concerns.extend(backups::list_folders(rows)?.first().map(|_| message));
        return Ok(concerns);
    };
    let days = node.time_for_deadlines(rows)?.ms_since(newest.at) / (24 * 3600 * 1000);
    if days >= OLD_DAYS {
        concerns.push(msg!("newest-backup-old", days));
    } else if policies::read_changes(rows)?.last().is_some_and(|change| change.seq > newest.seq) {
        concerns.push(msg!("backup-predates-voter-change"));
    }
    Ok(concerns)
}
