//! The cluster's rules version. All replicas must compute the same rows, so a change of the rules takes effect at one
//! log entry: the tick at which every node that is not removed has reported support for it. Until then a newer release
//! decides as the older ones do, and any node can be downgraded. `RaiseRules` does not wait for lost nodes.
//! Operators can put the change off with a [`hold`].
//!
//! A new cluster starts on the version in its genesis file. `docs/dev/releases.md` says how to change the rules.

pub mod hold;
pub mod notice;

use strongroom_custody::base::rules::{Rules, VERSION};
use strongroom_topology::{NodeOrDisk, NodeRow, NodeState, read, unreachable};
use strongroom_types::{
    Cite, NodeId, Reason, Refusal, msg,
    rows::{RowError, Rows, Table},
};

/// The newest version that this program knows.
pub const NEWEST: u32 = Rules::NEWEST.0;
/// The first version whose programs can read `Command::RaiseRules`.
pub const RAISES_WITHOUT_LOST: u32 = 3;
/// The newest version that each node reports it supports. Absent: 1.
const KNOWN: Table<NodeId, u32> = Table::new(214, "known_rules");

/// The version in force.
pub fn version_in_force(rows: &(impl Rows + ?Sized)) -> Result<u32, RowError> {
    Ok(Rules::read(rows)?.0)
}

/// Refuses a release that does not support the version in force: it would compute different rows.
pub fn check_release_supports(version: u32, known: u32) -> Result<(), Refusal> {
    if known >= version {
        return Ok(());
    }
    let message = msg!("rules-version-unsupported", supported = known, version);
    Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-install-matching-release")))
}

/// Stops this release before it applies anything, if the version in force is too new. A newer release resumes there.
pub fn check_version_in_force_known(rows: &(impl Rows + ?Sized)) -> Result<(), RowError> {
    let refused = check_release_supports(version_in_force(rows)?, NEWEST);
    refused.map_err(|refusal| RowError::Store(format!("{refusal}: {}", refusal.remedy.render_english())))
}

/// The newest version that a node supports, by its last report.
pub fn reported_version(rows: &(impl Rows + ?Sized), node: NodeId) -> Result<u32, RowError> {
    Ok(KNOWN.read(rows, &node)?.unwrap_or(1))
}

/// Stores the newest version that a node supports.
pub(crate) fn store_reported_version(rows: &mut dyn Rows, node: NodeId, known: u32) -> Result<(), RowError> {
    if self::reported_version(rows, node)? != known {
        KNOWN.write(rows, &node, &known);
    }
    Ok(())
}

/// Which nodes must support a version before it takes effect. Removed nodes never have to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AwaitedNodes {
    All,
    /// Lost nodes may never report again, and closing their loss takes newer rules.
    NotLost,
}

pub fn nodes_awaited_for_upgrade(rows: &dyn Rows, awaited: AwaitedNodes) -> Result<Vec<NodeRow>, RowError> {
    let away =
        if awaited == AwaitedNodes::NotLost { unreachable::unreachable_nodes_and_disks(rows)? } else { Vec::new() };
    let is_lost = |node| away.iter().any(|row| row.lost && row.part == NodeOrDisk { node, disk: None });
    Ok(read::nodes(rows)?.into_iter().filter(|node| node.state != NodeState::Removed && !is_lost(node.id)).collect())
}

/// A newer version that all awaited nodes support, if there is one.
pub fn next_supported_version(rows: &dyn Rows, awaited: AwaitedNodes) -> Result<Option<u32>, RowError> {
    let mut all_know = u32::MAX;
    for node in nodes_awaited_for_upgrade(rows, awaited)? {
        all_know = all_know.min(reported_version(rows, node.id)?);
    }
    Ok((all_know > version_in_force(rows)? && all_know != u32::MAX).then_some(all_know))
}

pub fn set_version(rows: &mut dyn Rows, new: u32) -> Result<(), RowError> {
    if version_in_force(rows)? != new {
        VERSION.write(rows, &(), &new);
    }
    Ok(())
}

/// Refuses to propose a command that needs a newer version than the one in force.
pub fn require_version_in_force(version: u32, needed: u32) -> Result<(), Refusal> {
    if needed <= version {
        return Ok(());
    }
    let message = msg!("command-needs-newer-rules", needed, version);
    Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-upgrade-every-node")))
}
