//! Where an upgrade stands, and the operators' decision to hold the rules or to commit.

use strongroom_custody::indexes::{self, Progress};
use strongroom_engine::Catalog;
use strongroom_i18n::units::format_short_size;
use strongroom_machine::rules::{self, AwaitedNodes, hold, notice::NodeMaintenance};
use strongroom_proto::{cluster::*, peer::ArrivingSnapshot};
use strongroom_types::{Cite, time::HOUR_MS};

use super::prelude::*;
use crate::{jobs, meter, node::Node, progress::Total};

pub(crate) fn rules_hold_and_index_progress(node: &Node, rows: &dyn Rows) -> Result<Upgrade, RowError> {
    let fillings = indexes::list_unfilled(rows)?.into_iter().map(|(index, Progress { step, steps, millionths })| {
        let left_ms =
            millionths.zip(node.progress.rate_per_hour(Total::Filled(index.name, step))).and_then(|(done, rate)| {
                meter::checked_mul_div((Progress::WHOLE - done).into(), HOUR_MS.unsigned_abs(), rate)?.try_into().ok()
            });
        Filling { index: index.name.to_owned(), step, steps, done_millionths: millionths, left_ms }
    });
    let fillings: Vec<_> = fillings.collect();
    let since = indexes::filling_since(rows)?;
    let since = if fillings.is_empty() { None } else { since };
    Ok(Upgrade { held: hold::is_held(rows)?, fillings, filling_since_unix_ms: since.map(|since| since.0) })
}

/// What the status and the readiness check say of a node that receives a snapshot.
pub(crate) fn catching_up_message(node: NodeId, snapshot: ArrivingSnapshot) -> Message {
    let [received, size] = [snapshot.received_bytes, snapshot.size_bytes].map(format_short_size);
    msg!("health-node-catching-up", node, received, size)
}

pub(super) async fn hold_rules_version(caller: &Caller, asked: HoldRulesRequest) -> Result<HoldRulesResponse, Stop> {
    let plan = |look: &ReadContext<'_>, _| -> Result<_, Stop> {
        let decision = (!hold::is_held(look.rows)?).then_some(hold::HoldOrCommit::reverse_of_current(look.rows)?);
        Ok((decision, rules::version_in_force(look.rows)?))
    };
    let (decision, rules_version) = caller.read_authorized(Act::NodeMaintenance, asked, plan).await?;
    Ok(HoldRulesResponse { rules_version, recorded: record_and_report_decision(caller, decision).await? })
}

pub(super) async fn commit_rules_version(
    caller: &Caller,
    asked: CommitRulesRequest,
) -> Result<CommitRulesResponse, Stop> {
    let (decision, rules_version) =
        caller.read_authorized(Act::NodeMaintenance, asked, plan_rules_version_commit).await?;
    Ok(CommitRulesResponse { rules_version, recorded: record_and_report_decision(caller, decision).await? })
}

/// The decision, if one is needed, and the version that it puts in force.
fn plan_rules_version_commit(
    look: &ReadContext<'_>,
    _: CommitRulesRequest,
) -> Result<(Option<hold::HoldOrCommit>, u32), Stop> {
    let rows = look.rows;
    let mut supported = Vec::new();
    let in_force = rules::version_in_force(rows)?;
    for node in rules::nodes_awaited_for_upgrade(rows, AwaitedNodes::NotLost)? {
        supported.push((node.id, hold::supported_version(rows, &node)?.max(in_force)));
    }
    // Just after its start, this node may not have reported what it supports.
    let version = supported.iter().map(|(_, version)| *version).fold(rules::NEWEST, u32::max);
    supported.retain(|(_, known)| *known < version);
    if !supported.is_empty() {
        let nodes = Joint::Comma.join(supported.iter().map(|(node, _)| node.to_string()));
        let message = msg!("rules-commit-too-early", nodes, version);
        return Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-upgrade-or-declare-lost")).into());
    }
    Ok((hold::is_held(rows)?.then_some(hold::HoldOrCommit::reverse_of_current(rows)?), version))
}

/// Returns whether it has written a record. That comes first, so that no decision is in force without one. If the rules
/// rise meanwhile, the cluster refuses the report of a hold.
async fn record_and_report_decision(caller: &Caller, decision: Option<hold::HoldOrCommit>) -> Result<bool, Stop> {
    let Some(decision) = decision else { return Ok(false) };
    let plan = |look: &ReadContext<'_>, ()| -> Result<_, Stop> {
        let now = look.now()?;
        let in_force = rules::version_in_force(look.rows)?;
        Ok(decision.to_notice().to_maintenance_command(in_force, now, &NodeMaintenance::read_all(look.rows, now)?))
    };
    let node = &caller.edge.node;
    let notice = caller.read_authorized(Act::NodeMaintenance, (), plan).await?;
    let is_recorded = notice.is_some();
    if let Some(notice) = notice {
        node.catalog.submit(caller.actor(), strongroom_custody::Command::from(notice).into(), None).await?;
    }
    jobs::join::submit_own_registration(node, Some(decision)).await?;
    tracing::info!(key = %caller.key, ?decision, "an operator has decided about the rules version");
    Ok(is_recorded)
}
