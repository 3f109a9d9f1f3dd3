//! The record of who held or committed the rules.
//!
//! It is written while nodes of the earlier release apply the log, so it can be no command of its own. It is the
//! operator's announcement of a maintenance of one millisecond, whose reason says what was decided. Every release from
//! 0.2.0 on applies that, and its auditors' programs read it (`docs/dev/design/upgrades.md`).

use std::ops::Range;

use strongroom_custody::organisation::maintenance::{AnnounceMaintenance, MAINTENANCES};
use strongroom_topology::{NodeState, read};
use strongroom_types::{
    NodeId, UnixMillis, limits,
    rows::{RowError, Rows},
    time::DAY_MS,
};

/// The first rules version that knows maintenance.
pub const SINCE: u32 = 5;
/// The first rules version whose programs heed [`Notice::HeldAhead`].
pub const HEEDED_SINCE: u32 = 7;

const LENGTH_MS: i64 = 1;
/// The status lists a maintenance until it ends, and the rules take one that begins within 90 days.
const AHEAD_MS: i64 = 89 * DAY_MS;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Notice {
    /// No node can hold the rules yet. The announcement itself is the hold, and upgraded nodes find it in their rows.
    HeldAhead,
    Held,
    /// It also replaces the rows of [`Self::HeldAhead`].
    Committed,
}

/// A node that is not removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeMaintenance {
    pub node: NodeId,
    /// Its announced maintenance, unless that has ended.
    pub announced: Option<Range<UnixMillis>>,
}

impl Notice {
    /// The reason in the record. Later releases look for these words, so they never change.
    #[must_use]
    pub fn reason_text(self, in_force: u32) -> String {
        match self {
            Self::HeldAhead => format!("rules held ahead at version {in_force} 预先暂缓启用新规则"),
            Self::Held => format!("rules held at version {in_force} 暂缓启用新规则"),
            Self::Committed => format!("rules committed at version {in_force} 确认升级"),
        }
    }

    /// The announcement, which shortens no real maintenance. None under rules that know no maintenance, and for a hold
    /// ahead if every node has a real one.
    #[must_use]
    pub fn to_maintenance_command(
        self,
        in_force: u32,
        now: UnixMillis,
        nodes: &[NodeMaintenance],
    ) -> Option<AnnounceMaintenance> {
        if in_force < SINCE {
            return None;
        }
        let spare = nodes.iter().filter(|one| one.real_maintenance_period().is_none()).map(|one| one.node);
        let mut command = AnnounceMaintenance {
            nodes: spare.take(limits::PAGE_ROWS_MAX).collect(),
            from: (self == Self::HeldAhead).then(|| now.plus_ms(AHEAD_MS)),
            length_ms: Some(LENGTH_MS),
            reason: self.reason_text(in_force),
            unknown: None,
        };
        if command.nodes.is_empty() {
            if self == Self::HeldAhead {
                return None;
            }
            // A node has one announcement at most, so one of them is repeated with this reason.
            let real = nodes.iter().filter_map(|one| Some((one.node, one.real_maintenance_period()?)));
            let (node, times) = real.max_by_key(|(_, times)| times.end)?;
            command.nodes.push(node);
            command.from = Some(times.start);
            command.length_ms = Some(times.end.ms_since(times.start));
        }
        Some(command)
    }
}

impl NodeMaintenance {
    /// Of every node that is not removed.
    pub fn read_all(rows: &dyn Rows, now: UnixMillis) -> Result<Vec<Self>, RowError> {
        let mut all = Vec::new();
        for node in read::nodes(rows)?.into_iter().filter(|node| node.state != NodeState::Removed) {
            let row = MAINTENANCES.read(rows, &node.id)?.filter(|row| row.until > now);
            all.push(Self { node: node.id, announced: row.map(|row| row.from..row.until) });
        }
        Ok(all)
    }

    fn real_maintenance_period(&self) -> Option<&Range<UnixMillis>> {
        self.announced.as_ref().filter(|times| times.end.ms_since(times.start) > LENGTH_MS)
    }
}

/// Whether the rules were held ahead. That hold outlasts the time of its maintenance.
pub(super) fn is_held_ahead(rows: &dyn Rows) -> Result<bool, RowError> {
    let words = Notice::HeldAhead.reason_text(super::version_in_force(rows)?);
    for node in read::nodes(rows)?.into_iter().filter(|node| node.state != NodeState::Removed) {
        if MAINTENANCES.read(rows, &node.id)?.is_some_and(|row| row.reason == words) {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: UnixMillis = UnixMillis(1000);

    fn nodes_with_maintenance(announced: [Option<Range<i64>>; 3]) -> Vec<NodeMaintenance> {
        let node = |(number, times): (u64, Option<Range<i64>>)| NodeMaintenance {
            node: NodeId(number),
            announced: times.map(|times| UnixMillis(times.start)..UnixMillis(times.end)),
        };
        (1..).zip(announced).map(node).collect()
    }

    #[test]
    fn a_notice_replaces_earlier_notices_and_no_real_maintenance() {
        let nodes = nodes_with_maintenance([Some(500..5000), Some(9000..9001), None]);
        let command = Notice::Committed.to_maintenance_command(6, NOW, &nodes).expect("a command");
        assert_eq!((command.nodes, command.from, command.length_ms), (vec![NodeId(2), NodeId(3)], None, Some(1)));
        assert_eq!(Notice::Committed.to_maintenance_command(4, NOW, &nodes), None);
    }

    #[test]
    fn if_every_node_has_a_maintenance_one_is_repeated_and_nothing_is_held_ahead() {
        let nodes = nodes_with_maintenance([Some(500..5000), Some(2000..7000), Some(500..5000)]);
        let command = Notice::Held.to_maintenance_command(5, NOW, &nodes).expect("a command");
        assert_eq!(command.nodes, [NodeId(2)]);
        assert_eq!((command.from, command.length_ms), (Some(UnixMillis(2000)), Some(5000)));
        assert_eq!(Notice::HeldAhead.to_maintenance_command(5, NOW, &nodes), None);
    }
}
