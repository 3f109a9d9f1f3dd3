//! The cluster service: status, voters, admissions, keys, scrubs and the clock, as this node sees them.

pub(super) mod kinds;

use std::sync::Arc;

use futures::future::join_all;
use strongroom_custody::{
    base::{
        clock,
        cluster::{CLUSTER, COUNTERS},
    },
    keeping::outage::{OUTAGE_CORRECTION, OUTAGES, OutageRow},
    organisation::{
        admission::{ADMISSIONS, AdmissionRow, Candidate},
        maintenance::MAINTENANCES,
        scrub,
        voters::{self, CurrentVoterFacts, VOTER_CHANGES, VoterChangeRow},
    },
    registers::access,
};
use strongroom_ledger::{Policy, tree};
use strongroom_machine::{
    NodeRequest,
    machine::{self, CHECKPOINT},
    policies, rules,
};
use strongroom_metastore::MetastoreMetrics;
use strongroom_proto::cluster::*;
use strongroom_topology::{
    DiskState, Hindrance, NodeRow, NodeState, RepairRow, ScrubCounts, ScrubPosition, ScrubRow, VolumeRow, VolumeState,
    faults, narrow, read, scrubs, voters as topology_voters,
};
use strongroom_types::states::{ChangeState, NodeHealth, VotingRole};
use strongroom_types::{Rule, VolumeId, argument};

use super::{keys, lines, machines, prelude::*, quota, samples, stopping, upgrade, work};
use crate::{jobs, node::Node, views::Views};

/// The most rows of each list in one answer, such as volumes or bad shards.
const SHOWN_MAX: usize = 100;
/// The most nodes that are asked whether they could vote.
const ASKED_MAX: usize = 100;

/// The most lost items that a status names.
const LOST_NAMED_MAX: usize = 100;

service! { cluster_service_server::ClusterService, caller, asked;
    plan_voter(PlanVoterRequest) => plan_voter_change(caller, asked).await?;
    propose_voter(ProposeVoterRequest) records Box::new(ProposeVoter {
        old: NodeId(asked.old_node_id),
        new: NodeId(asked.new_node_id),
        reason: asked.reason,
        now: CurrentVoterFacts::default(),
        wanted: asked.voter_node_ids.into_iter().map(NodeId).collect(),
    });
    approve_voter(ApproveVoterRequest) records {
        let change = RecordSeq(asked.proposal_record_seq);
        check_new_voters_ready(&caller, change).await?;
        Box::new(ApproveVoter { change, now: CurrentVoterFacts::default() })
    };
    propose_keys(ProposeKeysRequest) records keys::parse_proposal_command(asked)?;
    show_keys(ShowKeysRequest) => caller.read_authorized(Act::ClusterStatus, asked, |look, _| keys::show_keys(look)).await?;
    change_machine(ChangeMachineRequest) records machines::build_change_command(&caller, asked)?;
    apply_plan(ApplyPlanRequest) records machines::build_apply_plan_command(&caller, asked)?;
    plan_machine(PlanMachineRequest) => caller.read_authorized(Act::ClusterStatus, asked, machines::plan_changes).await?;
    plan_stop(PlanStopRequest) => {
        // Authorize first: the probe makes every node ping every other.
        caller.read_authorized(Act::ClusterStatus, (), |_, ()| Ok(())).await?;
        let views = Views::from_fresh_pings(&caller.edge.node).await;
        caller.read_authorized(Act::ClusterStatus, asked, |look, asked| stopping::plan_node_stop(look, asked, &views)).await?
    };
    announce_maintenance(AnnounceMaintenanceRequest) records AnnounceMaintenance {
        nodes: asked.node_ids.into_iter().map(NodeId).collect(),
        from: asked.from_unix_ms.map(UnixMillis),
        length_ms: asked.length_ms,
        reason: asked.reason,
        unknown: None,
    };
    show_repair(ShowRepairRequest) => {
        caller.read_authorized(Act::ClusterStatus, asked, |look, _| machines::show_repair_status(look.node, look.rows)).await?
    };
    list_work(ListWorkRequest) => caller.read_authorized(Act::ClusterStatus, asked, work::list).await?;
    limit_line(LimitLineRequest) records lines::parse_bandwidth_limit_command(asked)?;
    plan_span(PlanSpanRequest) => caller.read_authorized(Act::ClusterStatus, asked, lines::plan_volume_span).await?;
    set_span(SetSpanRequest) records Box::new(SetSpan {
        districts: asked.district_count,
        reason: asked.reason,
        impossible: None,
    });
    plan_kind(PlanKindRequest) => caller.read_authorized(Act::ClusterStatus, asked, kinds::plan_kind_change).await?;
    set_kind(SetKindRequest) records kinds::build_set_kind_command(&caller, asked).await?;
    list_samples(ListSamplesRequest) => caller.read_authorized(Act::ClusterStatus, asked, samples::list).await?;
    set_quota(SetQuotaRequest) records quota::parse_quota_command(asked)?;
    list_quotas(ListQuotasRequest) => caller.read_authorized(Act::ClusterStatus, asked, quota::list).await?;
    list_voter_changes(ListVoterChangesRequest) => caller.read_authorized(Act::ClusterStatus, asked, list_voter_changes).await?;
    list_scrubs(ListScrubsRequest) => caller.read_authorized(Act::ClusterStatus, asked, list_scrubs).await?;
    propose_node(ProposeNodeRequest) records Box::new(ProposeNode {
        request: asked.request.to_vec().into(),
        candidate: Candidate::default(),
        keys_of: (asked.keys_of_node_id != 0).then_some(NodeId(asked.keys_of_node_id)),
    });
    approve_node(ApproveNodeRequest) records Box::new(ApproveNode {
        admission: RecordSeq(asked.proposal_record_seq),
        candidate: Candidate::default(),
    });
    list_admissions(ListAdmissionsRequest) => caller.read_authorized(Act::ClusterStatus, asked, list_admissions).await?;
    show_status(ShowStatusRequest) => caller.read_authorized(Act::ClusterStatus, asked, show_status).await?;
    show_view(ShowViewRequest) => show_local_raft_view(&caller, asked).await?;
    show_clock(ShowClockRequest) => caller.read_authorized(Act::ClockShow, asked, show_clock).await?;
}

async fn plan_voter_change(caller: Caller, asked: PlanVoterRequest) -> Result<PlanVoterResponse, Stop> {
    let replaced = (NodeId(asked.old_node_id), NodeId(asked.new_node_id));
    let count = asked.voter_count as usize;
    let catalog = Arc::clone(&caller.edge.node.catalog);
    let wanted = match count {
        0 => Vec::new(),
        _ => {
            let nodes = caller
                .read_authorized(Act::ClusterStatus, (), |look, ()| Ok(topology_voters::voter_candidates(look.rows)?));
            let nodes = nodes.await?;
            let could_vote = |node: &NodeRow| {
                let catalog = Arc::clone(&catalog);
                let id = node.id;
                async move { catalog.check_voter_candidate(id).await.is_ok().then_some(id) }
            };
            let living = nodes.iter().filter(|node| node.state == NodeState::InService).take(ASKED_MAX);
            let ready = join_all(living.map(could_vote)).await.into_iter().flatten().collect();
            topology_voters::choose_voters(&nodes, count, &ready)
        }
    };
    let (mut planned, mut refusal, joining) =
        caller.read_authorized(Act::ClusterStatus, (replaced, wanted), voter_plan_from_rows).await?;
    for node in joining {
        if refusal.is_none() {
            refusal = catalog.check_voter_candidate(node).await.err();
        }
    }
    let after: Vec<_> = planned.voters_after.iter().copied().map(NodeId).collect();
    let refusal = refusal.or_else(|| check_majority_reachable(&caller.edge.node, &after).err());
    if let Some(refusal) = refusal {
        planned = refusing!(refusal, PlanVoterResponse { ..planned });
    }
    Ok(planned)
}

/// Refuses new voters that could not vote yet. A caller who may not approve the change is left to the rules, which
/// refuse with the right reason.
async fn check_new_voters_ready(caller: &Caller, change: RecordSeq) -> Result<(), Stop> {
    let (before, after) = {
        let rows = caller.rows_without_access_check().await?;
        let may = access::authorize(&*rows, &caller.key, Act::VoterApprove).is_ok();
        let waiting = voters::read_change(&*rows, change).ok().filter(|row| may && row.end.is_none());
        let before = read::voters(&*rows)?;
        let Some(row) = waiting else { return Ok(()) };
        let after = row.voters_after(&before);
        (before, after)
    };
    for node in new_voters(&before, &after) {
        caller.edge.node.catalog.check_voter_candidate(node).await?;
    }
    Ok(check_majority_reachable(&caller.edge.node, &after)?)
}

/// Refuses a voter set without a reachable majority: no further change could be cosigned, not even one that undoes it.
fn check_majority_reachable(node: &Node, after: &[NodeId]) -> Result<(), Refusal> {
    let answering = after.iter().filter(|id| node.beats.fresh_answer(**id, node.boottime_ms()).is_some()).count();
    if 2 * answering > after.len() || after.is_empty() {
        return Ok(());
    }
    let what = msg!("proposed-voters-unreachable", reachable = answering, voters = after.len());
    Err(Refusal::new(Reason::WrongState, Rule::C3, what, msg!("hint-start-or-replace-voters")))
}

/// The nodes that gain a vote.
fn new_voters(before: &[NodeId], after: &[NodeId]) -> Vec<NodeId> {
    after.iter().filter(|node| !before.contains(node)).copied().collect()
}

pub(super) fn show_status(look: &ReadContext<'_>, _: ShowStatusRequest) -> Result<ShowStatusResponse, Stop> {
    let ReadContext { rows, node, .. } = *look;
    let raft = node.metastore.metrics();
    let cluster = CLUSTER.read(rows, &())?.ok_or_else(|| Refusal::not_found(Message::term("cluster")))?;
    let clock = clock::read(rows)?;
    let counters = COUNTERS.read(rows, &())?.unwrap_or_default();
    let nodes = read::nodes(rows)?;
    let risks = machines::redundancy_risks(node, rows, &machines::unreadable_nodes_and_disks(node, &nodes))?;
    let repair_queue = faults::queued_repair_count(rows)?;
    let shown = nodes.iter().filter(|row| row.state != NodeState::Removed);
    let concerns = machines::status_concerns(node, rows, &nodes, &risks, repair_queue)?;
    let shown = shown.map(|row| node_status(node, rows, row, &raft)).collect::<Result<Vec<_>, _>>()?;
    Ok(ShowStatusResponse {
        cluster_id: cluster.cluster.into(),
        rules_version: Some(rules::CURRENT),
        upgrade: Some(upgrade::index_progress(node, rows)?),
        lost_item_ids: strongroom_custody::item::loss::list_not_written_off(rows, LOST_NAMED_MAX)?
            .into_iter()
            .map(Into::into)
            .collect(),
        nodes: shown,
        volumes: newest_unretired_volumes(rows)?
            .iter()
            .map(|row| volume_status(node, rows, row))
            .collect::<Result<_, _>>()?,
        leader: text_or_empty(raft.leader),
        term: raft.term,
        clock_unix_ms: clock.t.0,
        wall_unix_ms: clock.wall.0,
        ledger_size: tree::size(rows)?,
        checkpoint_size: CHECKPOINT.read(rows, &())?.map_or(0, |row| row.size),
        items: counters.items,
        uploads: counters.uploads,
        bad_shards: faults::shards_awaiting_repair(rows, SHOWN_MAX)?.iter().map(bad_shard_to_wire).collect(),
        trial: cluster.trial,
        repairing_since_unix_ms: faults::repairing_since(rows)?.map_or(0, |since| since.0),
        repair_queue,
        concerns: typed::messages_to_english(&concerns),
        concerns_typed: typed::messages_to_wire(&concerns),
        concern_details: concerns.iter().map(super::remedies::to_concern_with_remedy).collect(),
        unaccounted_media: super::media::removed_media_of_unknown_fate(rows)?,
        fingerprint: node.fingerprint.clone(),
        reencoding: reencoding_status(node, rows)?,
        checkpoint_lag_ms: super::checkpoint_lag_ms(node, rows)?,
        maintenances: announced_maintenances(look, &nodes)?,
        lines: crate::lines::line_statuses(node, rows)?,
        days_until_full: node.samples.days_until_full(),
        risks,
    })
}

/// The concerns that [`show_status`] would name.
pub(crate) fn current_concerns(node: &Node, rows: &dyn Rows) -> Result<Vec<Message>, Stop> {
    let nodes = read::nodes(rows)?;
    let risks = machines::redundancy_risks(node, rows, &machines::unreadable_nodes_and_disks(node, &nodes))?;
    machines::status_concerns(node, rows, &nodes, &risks, faults::queued_repair_count(rows)?)
}

async fn show_local_raft_view(caller: &Caller, _: ShowViewRequest) -> Result<ShowViewResponse, Stop> {
    if access::authorize(&*caller.local_rows()?, &caller.key, Act::ClusterStatus).is_err() {
        // The local rows may be stale, and a refusal must be recorded, so check again with a linearizable read.
        caller.read_authorized(Act::ClusterStatus, (), |_, ()| Ok(())).await?;
    }
    let node = &caller.edge.node;
    let raft = node.metastore.metrics();
    Ok(ShowViewResponse {
        node: node.id.to_string(),
        leader: text_or_empty(raft.leader),
        term: raft.term,
        applied_index: raft.last_applied,
        voters: to_strings(&raft.members.voters),
        unreached_nodes: to_strings(node.silent_peers()),
        wall_unix_ms: node.clock.machine_wall_time().0,
    })
}

fn announced_maintenances(look: &ReadContext<'_>, nodes: &[NodeRow]) -> Result<Vec<Maintenance>, RowError> {
    let now = look.now()?;
    let mut found = Vec::new();
    for node in nodes.iter().filter(|row| row.state != NodeState::Removed) {
        found.extend(MAINTENANCES.read(look.rows, &node.id)?.filter(|row| row.until > now).map(|row| Maintenance {
            node: node.id.to_string(),
            from_unix_ms: row.from.0,
            until_unix_ms: row.until.0,
            announced_by: row.by.to_string(),
            reason: row.reason,
        }));
    }
    Ok(found)
}

fn reencoding_status(node: &Node, rows: &dyn Rows) -> Result<Option<Reencoding>, RowError> {
    let kept = narrow::read_reencodings(rows)?.into_iter().filter(|row| row.stage != narrow::Stage::Released);
    let narrow_bytes = narrow::bytes_awaiting_reencoding(rows)?;
    let kept_bytes = kept.map(|row| row.moved_bytes).sum();
    let waits = narrow_bytes > 0 && !jobs::reencoding::can_proceed(node, rows)?;
    Ok((narrow_bytes > 0 || kept_bytes > 0).then_some(Reencoding { narrow_bytes, kept_bytes, waits }))
}

fn node_status(node: &Node, rows: &dyn Rows, row: &NodeRow, raft: &MetastoreMetrics) -> Result<NodeStatus, RowError> {
    let answer = node.beats.fresh_answer(row.id, node.boottime_ms());
    let is_drained =
        |id: &[u8]| row.disks.iter().any(|disk| disk.id.as_bytes() == id && disk.state == DiskState::Draining);
    let disks = answer.iter().flat_map(|answer| &answer.disks).map(|disk| DiskStatus {
        disk_id: disk.disk_id.clone(),
        state: if disk.why.is_empty() && is_drained(&disk.disk_id) { "draining" } else { &disk.state }.to_owned(),
        used_bytes: disk.used_bytes,
        total_bytes: disk.total_bytes,
        free_bytes: disk.free_bytes,
        shards: disk.shards,
        why: disk.why.clone(),
    });
    Ok(NodeStatus {
        name: row.id.to_string(),
        district: row.district.to_string(),
        state: match answer.as_ref().and_then(|answer| answer.snapshot) {
            Some(_) if row.state == NodeState::InService => "catching-up".to_owned(),
            Some(_) | None => node_state_name(row.state, answer.is_some()).to_owned(),
        },
        raft_role: raft_role_name(row.id, raft).to_owned(),
        kind: row.kind.name().to_owned(),
        steward: text_or_empty(answer.as_ref().map(|answer| answer.steward_node_id).filter(|id| *id != 0).map(NodeId)),
        address: row.client_address.clone(),
        disks: disks.collect(),
        silent_disks: super::media::disks_missing_from_node_report(
            rows,
            row,
            answer.as_ref().map_or(&[], |answer| &answer.disks),
        )?,
        applied_index: answer.as_ref().map_or(0, |answer| answer.applied_index),
        metadata_free_bytes: answer.as_ref().map_or(0, |answer| answer.metadata_free_bytes),
        certificates_end_unix_ms: answer.as_ref().map_or(0, |answer| answer.certificates_end_unix_ms),
        commit: text_or_empty(answer.as_ref().map(|answer| &answer.commit)),
        data_version: answer.as_ref().and_then(|answer| answer.data_version),
        rules_version: answer.as_ref().and_then(|answer| answer.rules_version),
        clock_offset_ms: answer.as_ref().and_then(|answer| answer.clock_offset_ms),
        view_known: answer.is_some(),
        unreached_nodes: to_strings(answer.iter().flat_map(|answer| &answer.unreached_node_ids).map(|id| NodeId(*id))),
        key_place: text_or_empty(answer.as_ref().map(|answer| &answer.key_place)),
        metadata_encrypted: answer.as_ref().and_then(|answer| answer.metadata_encrypted),
        version: text_or_empty(answer.map(|answer| answer.version)),
        bad_shards: faults::queued_count_on_node(rows, row.id)?,
    })
}

fn volume_status(node: &Node, rows: &dyn Rows, row: &VolumeRow) -> Result<VolumeStatus, RowError> {
    let state = match row.state {
        VolumeState::Closed { .. } => "closed",
        VolumeState::Open if node.engine.can_volume_take_chunks(rows, row)? => "open",
        VolumeState::Open => "not writable",
    };
    Ok(VolumeStatus {
        volume_id: row.id.to_string(),
        scheme: row.scheme.to_string(),
        state: state.to_owned(),
        nodes: row.slots.iter().map(|slot| slot.node.to_string()).collect(),
        user_bytes: row.user_bytes,
    })
}

/// The plan of a voter change, the refusal if the rules do not allow it, and the nodes that would gain a vote.
fn voter_plan_from_rows(
    look: &ReadContext<'_>,
    (replaced, wanted): ((NodeId, NodeId), Vec<NodeId>),
) -> Result<(PlanVoterResponse, Option<Refusal>, Vec<NodeId>), Stop> {
    let rows = look.rows;
    let now = machine::current_voter_facts(rows, replaced, &wanted)?;
    let after = voters::voters_after(replaced, &wanted, &now.voters);
    let numbers = |voters: &[NodeId]| voters.iter().map(|voter| voter.0).collect::<Vec<_>>();
    let voters_before = numbers(&now.voters);
    let voters_after = numbers(&after);
    let before = policies::current_policy_text(rows)?.ok_or_else(|| Refusal::not_found(Message::term("cluster")))?;
    let before = Policy::parse_canonical(&before).map_err(|error| Refusal::invalid(argument!(error)))?;
    let planned = PlanVoterResponse {
        policy_before: Bytes::copy_from_slice(before.fingerprint().as_bytes()),
        policy_after: if now.policy.is_empty() { Bytes::new() } else { Bytes::copy_from_slice(&now.policy_digest) },
        decisive_district: newly_quorum_critical_district(rows, &voters_before, &voters_after)?,
        voters_before,
        voters_after,
        ..PlanVoterResponse::default()
    };
    let refusal = voters::refuse_impossible_change(replaced, &wanted, &now).err();
    Ok((planned, refusal, new_voters(&now.voters, &after)))
}

/// The district whose loss would break the quorum after a change, if no district's loss breaks it before.
fn newly_quorum_critical_district(rows: &dyn Rows, before: &[u64], after: &[u64]) -> Result<String, RowError> {
    let nodes = read::nodes(rows)?;
    let decisive = |voters: &[u64]| {
        let here = |node: &&NodeRow| voters.contains(&node.id.0);
        let mut districts = nodes.iter().filter(here).map(|node| &node.district);
        districts.find(|district| {
            let lost = nodes.iter().filter(here).filter(|node| node.district == **district).count();
            2 * (voters.len() - lost) <= voters.len()
        })
    };
    let decided = if decisive(before).is_some() { None } else { decisive(after) };
    Ok(text_or_empty(decided))
}

fn list_voter_changes(look: &ReadContext<'_>, _: ListVoterChangesRequest) -> Result<ListVoterChangesResponse, Stop> {
    let rows = look.rows;
    let members = look.node.metastore.members();
    let unsettled = policies::unsettled_change(rows)?.is_some();
    let group_follows = !members.changing && members.voters == read::voters(rows)?.into_iter().collect();
    // Changes run one at a time, so the change in progress is the newest approved one.
    let under_way =
        if unsettled || !group_follows { voters::approved_changes(rows)?.first().map(|row| row.seq) } else { None };
    let page = VOTER_CHANGES.scan(rows, &(), None, SHOWN_MAX)?;
    Ok(ListVoterChangesResponse { changes: page.iter().map(|(_, row)| voter_change_to_wire(row, under_way)).collect() })
}

fn list_admissions(look: &ReadContext<'_>, _: ListAdmissionsRequest) -> Result<ListAdmissionsResponse, Stop> {
    let page = ADMISSIONS.scan(look.rows, &(), None, SHOWN_MAX)?;
    Ok(ListAdmissionsResponse { admissions: page.into_iter().map(|(_, row)| admission_to_wire(row)).collect() })
}

fn admission_to_wire(row: AdmissionRow) -> Admission {
    let state = match &row.end {
        None => ChangeState::Waits.name(),
        Some(end) if end.withdrawn.is_some() => ChangeState::Withdrawn.name(),
        Some(_) => ChangeState::Approved.name(),
    };
    // The request always decodes: custody accepted no other.
    let of = |it: NodeRequest| (it.kind(), it.district.to_string(), it.hosts().0, it.client_address);
    let (kind, district, hosts, address) = NodeRequest::from_bytes(&row.request).map(of).unwrap_or_default();
    Admission {
        record_seq: row.seq.0,
        node: row.node.to_string(),
        district,
        address,
        request: Vec::from(row.request).into(),
        proposed_by: row.proposed_by.to_string(),
        proposed_at_unix_ms: row.proposed_at.0,
        state: state.to_owned(),
        ended_by: text_or_empty(row.end.as_ref().map(|end| &end.by)),
        ended_record_seq: row.end.as_ref().map(|end| end.seq.0),
        hosts,
        kind: kind.name().to_owned(),
    }
}

/// The state `settled` guarantees that the replaced machine may be switched off: the previous voters have cosigned the
/// change, the new voters decide alone, and a majority of them has everything.
fn voter_change_to_wire(row: &VoterChangeRow, under_way: Option<RecordSeq>) -> VoterChange {
    let state = match &row.end {
        None => ChangeState::Waits.name(),
        Some(end) if end.withdrawn.is_some() => ChangeState::Withdrawn.name(),
        Some(_) if under_way == Some(row.seq) => ChangeState::Approved.name(),
        Some(_) => ChangeState::Settled.name(),
    };
    VoterChange {
        record_seq: row.seq.0,
        old_node_id: row.old.0,
        new_node_id: row.new.0,
        reason: row.reason.clone(),
        proposed_by: row.proposed_by.to_string(),
        proposed_at_unix_ms: row.proposed_at.0,
        state: state.to_owned(),
        ended_by: text_or_empty(row.end.as_ref().map(|end| &end.by)),
        ended_record_seq: row.end.as_ref().map(|end| end.seq.0),
        voter_node_ids: row.wanted.iter().map(|node| node.0).collect(),
    }
}

fn show_clock(look: &ReadContext<'_>, _: ShowClockRequest) -> Result<ShowClockResponse, Stop> {
    let rows = look.rows;
    let cluster = CLUSTER.read(rows, &())?.ok_or_else(|| Refusal::not_found(Message::term("cluster")))?;
    let clock = clock::read(rows)?;
    let outages = OUTAGES.scan(rows, &(), None, SHOWN_MAX)?;
    Ok(ShowClockResponse {
        clock_unix_ms: clock.t.0,
        wall_unix_ms: clock.wall.0,
        outages_ms: clock.outages_ms,
        corrected_ms: clock.corrected_ms,
        trial_ms: clock.trial_ms,
        outages: outages.iter().map(|(_, row)| outage_to_wire(row)).collect(),
        waiting_correction_id: text_or_empty(OUTAGE_CORRECTION.read(rows, &())?),
        trusted: clock::require_trusted(&clock).is_ok(),
        trial: cluster.trial,
    })
}

fn outage_to_wire(row: &OutageRow) -> Outage {
    Outage {
        record_seq: row.seq.0,
        length_ms: row.length_ms,
        clock_unix_ms: row.t.0,
        wall_unix_ms: row.wall.0,
        right_ms: row.right_ms,
        correction_id: text_or_empty(row.corrected),
    }
}

/// `unreachable` takes precedence over draining and drained, because an operator must look at such a node.
const fn node_state_name(state: NodeState, answers: bool) -> &'static str {
    match (state, answers) {
        (NodeState::Removed, _) => NodeHealth::Removed.name(),
        (NodeState::InService | NodeState::Draining | NodeState::Drained, false) => NodeHealth::Unreachable.name(),
        (NodeState::InService, true) => NodeHealth::Healthy.name(),
        (NodeState::Draining, true) => NodeHealth::Draining.name(),
        (NodeState::Drained, true) => NodeHealth::Drained.name(),
    }
}

fn raft_role_name(node: NodeId, raft: &MetastoreMetrics) -> &'static str {
    if raft.leader == Some(node) {
        VotingRole::Leader.name()
    } else if raft.members.voters.contains(&node) {
        VotingRole::Voter.name()
    } else {
        VotingRole::Learner.name()
    }
}

/// The newest volumes that are not retired, newest first.
fn newest_unretired_volumes(rows: &dyn Rows) -> Result<Vec<VolumeRow>, Stop> {
    let mut newest: Vec<VolumeRow> = Vec::new();
    let mut after: Option<VolumeId> = None;
    loop {
        let page = read::volumes_page(rows, after, limits::PAGE_ROWS_MAX)?;
        let last_page = page.len() < limits::PAGE_ROWS_MAX;
        after = page.last().map(|volume| volume.id);
        for volume in page {
            if !narrow::is_volume_retired(rows, volume.id)? {
                newest.push(volume);
            }
        }
        newest.drain(..newest.len().saturating_sub(SHOWN_MAX));
        if last_page {
            newest.reverse();
            return Ok(newest);
        }
    }
}

fn list_scrubs(look: &ReadContext<'_>, _: ListScrubsRequest) -> Result<ListScrubsResponse, Stop> {
    let now = look.now()?;
    let rests_until = scrub::read_orders(look.rows)?.rests_until.filter(|until| *until > now);
    let shown = |row: &ScrubRow| {
        let state = match row.place {
            ScrubPosition::Done => "finished",
            ScrubPosition::Named { .. } | ScrubPosition::Listed { .. } if rests_until.is_some() => "resting",
            ScrubPosition::Named { .. } | ScrubPosition::Listed { .. } => "under way",
        };
        let last = if row.place == ScrubPosition::Done { None } else { row.finished.map(|last| last.counts) };
        let found = |count: fn(&ScrubCounts) -> u64| count(&row.counts).saturating_add(last.as_ref().map_or(0, count));
        Scrub {
            disk_id: row.disk.into(),
            node: row.node.to_string(),
            state: state.to_owned(),
            began_unix_ms: row.began.0,
            shards_read: row.counts.shards,
            shards_on_disk: row.shards_on_disk,
            missing: found(|counts| counts.missing),
            corrupt: found(|counts| counts.corrupt),
            extra: found(|counts| counts.extra),
            misplaced: found(|counts| counts.misplaced),
            last_finished_unix_ms: row.finished.map_or(0, |last| last.at.0),
        }
    };
    let nodes = read::nodes(look.rows)?;
    let living = nodes.iter().filter(|node| node.state != NodeState::Removed);
    let disks: Vec<_> = living.flat_map(|node| &node.disks).map(|disk| disk.id).collect();
    Ok(ListScrubsResponse {
        scrubs: scrubs::progress_of_all_disks(look.rows)?
            .iter()
            .filter(|row| disks.contains(&row.disk))
            .map(shown)
            .collect(),
        rests_until_unix_ms: rests_until.map_or(0, |until| until.0),
    })
}

fn bad_shard_to_wire(bad: &RepairRow) -> BadShard {
    BadShard {
        item_id: bad.item.into(),
        chunk_index: bad.chunk.0,
        volume_id: bad.volume.to_string(),
        slot: u32::from(bad.slot.0),
        node: bad.node.to_string(),
        fault: bad.kind.name().to_owned(),
        disk_id: bad.disk.into(),
        found_by: bad.reporter.to_string(),
        first_seen_unix_ms: bad.first_seen.0,
        hindrance: text_or_empty(bad.hindrance.map(Hindrance::name)),
    }
}
