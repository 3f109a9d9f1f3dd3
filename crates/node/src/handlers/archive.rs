//! Off-site archives. The rules are in `custody::archive`, and the crate `archive` does the work.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use strongroom_archive::{layout, targets};
use strongroom_custody::{
    archive::{
        self, ArchiveRegister, ArchiveRow, Proposal,
        copies::{COPIES, PACKS, QUEUE},
    },
    item::loss,
    registers::{access, freeze},
};
use strongroom_i18n::lists;
use strongroom_ledger::tree;
use strongroom_machine::policies;
use strongroom_proto::{archive::*, catalog::ArchivedCopy};
use strongroom_types::states::ArchivedState;
use strongroom_types::{ArchiveSettings, Cite};

use super::prelude::*;
use crate::node::Node;

/// The caller waits this long for the check of a proposed archive.
const CHECK_TIMEOUT: Duration = Duration::from_secs(7);
/// An item or the metadata is a concern when it is this much overdue for the archive.
const LATE_MS: i64 = 3600 * 1000;
/// A hold, a removal or a disposal is a concern when it is not off-site after this long.
const DECISION_LATE_MS: i64 = 5 * 60 * 1000;

service! { archive_service_server::ArchiveService, caller, asked;
    propose_archive(ProposeArchiveRequest) => {
        let command = probe_archive_and_build_proposal(&caller, asked).await?;
        let tried = command.settings.as_ref().is_some_and(|settings| settings.is_reachable_by_node(caller.edge.node.id));
        Response { record_seq: caller.commit_for_record_seq(Box::new(command)).await?, tried }
    };
    record_drill(RecordDrillRequest) records checked_drill_command(&caller, asked).await?;
    list_archives(ListArchivesRequest) => caller.read_authorized(Act::ClusterStatus, asked, list).await?;
}

/// Tests access to the archive first, if the caller may propose it. The rules refuse other callers and invalid
/// settings.
async fn probe_archive_and_build_proposal(
    caller: &Caller,
    asked: ProposeArchiveRequest,
) -> Result<ProposeArchive, Stop> {
    let node = &caller.edge.node;
    let settings = asked.settings.map(ArchiveSettings::from);
    let may = access::authorize(&*caller.rows_without_access_check().await?, &caller.key, Act::ArchivePropose)
        .is_ok_and(|by| by.unit.is_none());
    if let Some(settings) =
        settings.as_ref().filter(|settings| may && settings.validate(node.genesis.create.cluster.trial).is_ok())
    {
        if let Some(unknown) = settings.nodes.iter().find(|id| node.directory.node(**id).is_none()) {
            return Err(Refusal::not_found(msg!("the-node", node = unknown)).into());
        }
        if !node.directory.nodes().iter().any(|row| row.voter && settings.is_reachable_by_node(row.id)) {
            return Err(Refusal::invalid(msg!("archive-needs-voter")).into());
        }
        if settings.is_reachable_by_node(node.id) {
            let target = targets::open(settings, Arc::clone(&node.system.clock)).await?;
            let late = |_| {
                Refusal::new(Reason::WrongState, Cite::NONE, msg!("archive-silent"), msg!("hint-archive-check-address"))
            };
            let register = ArchiveRegister::read(&*caller.rows_without_access_check().await?)?;
            let trying = async {
                target.check().await?;
                layout::refuse_wrong_move_or_duplicate(
                    &*target,
                    node.genesis.create.cluster.cluster,
                    &register,
                    (&asked.name, settings),
                )
                .await?;
                target.probe(&hex::encode(node.system.random_bytes::<8>())).await
            };
            let checked = tokio::time::timeout(CHECK_TIMEOUT, trying).await.map_err(late).flatten();
            checked.map_err(|refusal| Refusal {
                message: Joint::Colon.join([Message::text(node.id), refusal.message]),
                ..refusal
            })?;
        }
    }
    Ok(ProposeArchive { name: asked.name, settings, reason: asked.reason })
}

/// Refuses a drill of another cluster or history, which proves nothing about this one.
async fn checked_drill_command(caller: &Caller, asked: RecordDrillRequest) -> Result<RecordDrill, Stop> {
    let rows = caller.rows_without_access_check().await?;
    let is_ours = asked.records > 0
        && tree::root_at_size(&*rows, asked.records).is_ok_and(|root| root.as_bytes()[..] == asked.root);
    if !is_ours && access::authorize(&*rows, &caller.key, Act::ArchiveDrill).is_ok() {
        return Err(Refusal::invalid(msg!("drill-of-other-history")).into());
    }
    // Refuse a drill of a stale copy: one whose next record has long been in the archive.
    let lacks = super::record::read(&*rows, RecordSeq(asked.records))?.map(|(_, next)| next.wall);
    let archive = ArchiveRegister::read(&*rows)?.archives.into_iter().find(|row| row.id.0 == asked.archive_record_seq);
    let is_behind = |time: &UnixMillis| {
        archive.as_ref().is_some_and(|row| {
            row.head.is_some_and(|head| head.records > asked.records)
                && UnixMillis(asked.began_at_unix_ms).ms_since(*time) > LATE_MS + 2 * row.settings.every_ms
        })
    };
    if let Some(time) = lacks.filter(is_behind)
        && is_ours
        && asked.passed
    {
        return Err(Refusal::invalid(msg!("drill-of-older-copy", time)).into());
    }
    Ok(RecordDrill {
        archive: RecordSeq(asked.archive_record_seq),
        at: UnixMillis(asked.began_at_unix_ms),
        has_passed: asked.passed,
        checked: asked.checked,
        report: convert::parse_fixed_bytes("report_sha256", &asked.report_sha256)?,
    })
}

fn list(look: &ReadContext<'_>, asked: ListArchivesRequest) -> Result<ListArchivesResponse, Stop> {
    let mut register = ArchiveRegister::read(look.rows)?;
    let now = look.now()?;
    let mut queued_item_ids = Vec::new();
    if !asked.queue_of.is_empty() {
        let queue = QUEUE.scan(look.rows, &register.find_by_name(&asked.queue_of)?.id, None, limits::PAGE_ROWS_MAX)?;
        queued_item_ids.extend(queue.into_iter().map(|(_, item)| item.into()));
    }
    let proposal = |Proposal { seq, by, said }| ArchiveProposal {
        record_seq: seq.0,
        name: said.name,
        settings: said.settings.map(Into::into),
        reason: said.reason,
        proposed_by: by.to_string(),
    };
    let concerns = abandoned_archive_concerns(look.rows, &register)?;
    let rotated = policies::last_key_rotation_seq(look.rows)?;
    let times = [now, look.node.best_known_wall_time(look.rows)?];
    Ok(ListArchivesResponse {
        concerns: typed::messages_to_english(&concerns),
        concerns_typed: typed::messages_to_wire(&concerns),
        archives: register.archives.into_iter().map(|row| archive_to_wire(look.node, row, times, rotated)).collect(),
        proposals: register.proposals.into_iter().map(proposal).collect(),
        queued_item_ids,
    })
}

fn archive_to_wire(node: &Node, row: ArchiveRow, [now, wall]: [UnixMillis; 2], rotated: Option<RecordSeq>) -> Archive {
    let concerns = archive_concerns(node, &row, [now, wall], rotated);
    Archive {
        archived: row.archived_count(),
        waiting: row.waiting_count(),
        waiting_bytes: row.counts.queued_bytes,
        lost: row.counts.lost,
        withheld: row.counts.withheld,
        copied_bytes: row.counts.copied_bytes,
        lag_ms: row.oldest_wait_ms(now) / 1000 * 1000,
        metadata_at_unix_ms: row.head.map_or(0, |head| head.at.0),
        keys_locked_until_unix_ms: row.head.map_or(0, |head| head.locked_until.0),
        decisions_waiting: row.unsent.iter().map(|unsent| unsent.count).sum(),
        drill_passed_at_unix_ms: row.drills.passed_at.map_or(0, |at| at.0),
        forks: row
            .forks
            .into_iter()
            .map(|(history, fork)| Fork {
                history,
                records: fork.tip.records,
                written_at_unix_ms: fork.tip.at.0,
                given_up_by: fork.signatures.iter().map(|step| step.by.to_string()).collect(),
            })
            .collect(),
        erasures_pending: row.erasures.len() as u64,
        verification: row.verification.map(|known| Verification {
            record_seq: known.seq.0,
            verified_bytes: known.bytes,
            damaged: known.damaged,
            unread: known.unread,
            finished_at_unix_ms: known.finished_at.map_or(0, |at| at.0),
        }),
        concerns: typed::messages_to_english(&concerns),
        concerns_typed: typed::messages_to_wire(&concerns),
        name: row.name,
        settings: Some(row.settings.into()),
    }
}

/// The concerns about archives for `cluster status`.
pub(super) fn status_concerns(node: &Node, rows: &dyn Rows) -> Result<Vec<Message>, RowError> {
    let register = ArchiveRegister::read(rows)?;
    let now = node.time_for_deadlines(rows)?;
    let rotated = policies::last_key_rotation_seq(rows)?;
    let wall = node.best_known_wall_time(rows)?;
    Ok(register
        .archives
        .iter()
        .flat_map(|row| archive_concerns(node, row, [now, wall], rotated))
        .chain(abandoned_archive_concerns(rows, &register)?)
        .collect())
}

/// Concerns about abandoned archives. They never advise destroying one while it may hold the only copy of anything.
fn abandoned_archive_concerns(rows: &dyn Rows, register: &ArchiveRegister) -> Result<Vec<Message>, RowError> {
    let is_read_back =
        |known: archive::ReadBack| known.unread == 0 && (known.is_routine || known.finished_at.is_some());
    let is_needed = !loss::list_not_written_off(rows, 1)?.is_empty()
        || freeze::current_freeze(rows)?.is_some()
        || archive::forks::find_archive_with_open_fork(rows)?.is_some()
        || register.archives.iter().any(|row| row.damaged_at.is_some() || !row.verification.is_none_or(is_read_back));
    let told = register.abandoned.iter().map(|(archive, place)| match is_needed {
        _ if register.archives.iter().any(|row| row.settings.place == *place) => {
            msg!("archive-abandoned-in-use", archive, place)
        }
        true => msg!("archive-abandoned-keep", archive, place),
        false => msg!("archive-abandoned", archive, place),
    });
    Ok(told.collect())
}

/// `now` is the time that rows use, and `wall` the real time that the archive's locks use.
fn archive_concerns(
    node: &Node,
    row: &ArchiveRow,
    [now, wall]: [UnixMillis; 2],
    rotated: Option<RecordSeq>,
) -> Vec<Message> {
    let archive = &row.name;
    let members = crate::jobs::archive_members(node);
    let mut troubles = BTreeMap::<String, (&Message, Vec<_>)>::new();
    for ((id, _), why) in row.troubles.iter().filter(|((id, _), _)| members.iter().any(|member| member.node == *id)) {
        troubles.entry(why.render_english()).or_insert_with(|| (why, Vec::new())).1.push(*id);
    }
    let told = troubles.into_values().map(|(why, mut nodes)| {
        nodes.dedup();
        msg!(
            "archive-trouble",
            archive,
            nodes = lists::first_few_and_rest_count(nodes.into_iter().map(Message::text)),
            trouble = why
        )
    });
    let forks = row.forks.iter().filter(|(_, fork)| !fork.is_discarded()).map(|(history, fork)| {
        let records = fork.tip.records;
        let time = fork.tip.at;
        match fork.tip.is_later {
            true => msg!("archive-cluster-replaced", archive, history, records, time),
            false => msg!("archive-history-left-behind", archive, history, records, time),
        }
    });
    let mut concerns: Vec<_> = forks.chain(told).collect();
    if let Some(oldest) = row.unsent.first().filter(|oldest| now.ms_since(oldest.since) > DECISION_LATE_MS) {
        let count: u64 = row.unsent.iter().map(|unsent| unsent.count).sum();
        concerns.push(msg!("archive-decisions-wait", archive, count, time = oldest.since));
    }
    if let Some(time) = row.drills.failed_at.filter(|at| Some(*at) > row.drills.passed_at) {
        concerns.push(msg!("archive-drill-failed", archive, time));
    }
    if let Some(found) = row.verification.filter(|known| known.unread > 0) {
        concerns.push(msg!("archive-packs-unread", archive, count = found.unread));
    }
    if !members.iter().any(|member| member.votes && row.settings.is_reachable_by_node(member.node)) {
        concerns.push(msg!("archive-without-voter", archive));
    }
    if !row.is_backfill_complete() {
        concerns.push(msg!("archive-still-listing", archive));
    }
    if row.head.zip(rotated).is_some_and(|(head, rotated)| head.records <= rotated.0) {
        concerns.push(msg!("archive-needs-old-shares", archive));
    }
    let late_ms = LATE_MS + 2 * row.settings.every_ms;
    if row.oldest_wait_ms(now) > late_ms {
        concerns.push(msg!(
            "archive-lags",
            archive,
            count = row.waiting_count(),
            hours = row.oldest_wait_ms(now) / LATE_MS
        ));
    }
    let is_stale = |until: &UnixMillis| wall.ms_since(until.plus_ms(-row.settings.key_lock_ms)) > LATE_MS + late_ms;
    if let Some(until) = row.head.map(|head| head.locked_until).filter(is_stale) {
        concerns.push(msg!("archive-metadata-old", archive, time = until));
    }
    let is_overdue = |until: UnixMillis| wall.ms_since(until) > row.settings.key_lock_ms + late_ms;
    if let Some(erasure) = row.erasures.first().filter(|erasure| is_overdue(erasure.until)) {
        concerns.push(msg!("archive-erasure-overdue", archive, record = erasure.first.0));
    }
    if let Some(found) = row.verification.filter(|known| known.damaged > 0) {
        concerns.push(msg!("archive-damage-found", archive, count = found.damaged));
    } else if let Some(time) = row.damaged_at {
        concerns.push(msg!("archive-damage-met", archive, time));
    }
    concerns
}

/// An item's state in each archive.
pub(super) fn item_archive_states(rows: &dyn Rows, item: ItemId) -> Result<Vec<ArchivedCopy>, RowError> {
    let mut copies = Vec::new();
    for archive in ArchiveRegister::read(rows)?.archives {
        let copy = COPIES.read(rows, &(archive.id, item))?;
        let state = match &copy {
            Some(copy) if copy.is_archived(&archive) => ArchivedState::Archived.name(),
            Some(copy) if copy.state == strongroom_custody::archive::copies::CopyState::Withheld => {
                ArchivedState::Withheld.name()
            }
            Some(copy) if copy.is_lost_or_damaged() => ArchivedState::Missing.name(),
            Some(_) | None => ArchivedState::NotArchived.name(),
        };
        let copy = copy.filter(|copy| copy.is_archived(&archive));
        let mut locks = Vec::new();
        for extent in copy.iter().flat_map(|copy| &copy.extents) {
            locks.extend(PACKS.read(rows, &(archive.id, extent.pack))?.map(|pack| pack.locked_until.0));
        }
        copies.push(ArchivedCopy {
            archive: archive.name,
            state: state.to_owned(),
            locked_until_unix_ms: locks.into_iter().min().unwrap_or(0),
        });
    }
    Ok(copies)
}
