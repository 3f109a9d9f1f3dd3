//! An operator's hold on the rules version, which keeps the way back to the earlier release open.
//!
//! The earlier release must be able to apply every entry meanwhile, so a hold can be no command of its own. Nodes that
//! hold report the version in force as their newest, and note the decision in a label of their registration. Each node
//! copies the newest decision that it finds, so a hold outlasts the node that took it (`docs/dev/design/upgrades.md`).
//! Where no node could hold yet, the first decision is a [`notice`].

use std::collections::BTreeMap;

use strongroom_topology::{NodeRow, NodeState, Registration, read};
use strongroom_types::{
    Cite, Message, Reason, Refusal, msg,
    rows::{RowError, Rows},
};

use super::{NEWEST, notice, reported_version, version_in_force};
use crate::error::internal_refusal;

/// Its value is such as `held 5 turn 1 supports 6`. After a commit it begins with `committed`.
const LABEL: &str = "rules-hold";

/// To hold or to commit. The greater of two decisions counts, so a hold wins over a commit of the same turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct HoldOrCommit {
    /// The version that was in force. The decision lapses with it.
    version: u32,
    turn: u32,
    is_held: bool,
}

impl HoldOrCommit {
    /// The decision that reverses the present one.
    pub fn reverse_of_current(rows: &dyn Rows) -> Result<Self, RowError> {
        let turn = newest_decision(rows)?.map_or(0, |last| last.turn).saturating_add(1);
        Ok(Self { version: version_in_force(rows)?, turn, is_held: !is_held(rows)? })
    }

    /// What the ledger says of it.
    #[must_use]
    pub const fn to_notice(self) -> notice::Notice {
        if self.is_held { notice::Notice::Held } else { notice::Notice::Committed }
    }

    /// Notes it in a registration, where [`registration_and_version_to_report`] finds it.
    pub fn write_to_labels(self, registration: &mut Registration) {
        let Self { version, turn, .. } = self;
        let word = if self.is_held { "held" } else { "committed" };
        registration.labels.insert(LABEL.to_owned(), format!("{word} {version} turn {turn} supports {NEWEST}"));
    }
}

pub fn is_held(rows: &dyn Rows) -> Result<bool, RowError> {
    Ok(newest_decision(rows)?.is_some_and(|decision| decision.is_held))
}

/// The registration and the rules version that a node reports.
pub fn registration_and_version_to_report(
    rows: &dyn Rows,
    registration: &Registration,
) -> Result<(Registration, u32), RowError> {
    let own = parse_decision_label(&registration.labels).map(|(decision, _)| decision);
    let mut registration = registration.clone();
    let Some(decision) = newest_decision(rows)?.max(own) else { return Ok((registration, NEWEST)) };
    decision.write_to_labels(&mut registration);
    Ok((registration, if decision.is_held { decision.version } else { NEWEST }))
}

/// Puts off a voter that would forget its own decision, or has not seen a hold ahead. After a power cut, every node may
/// report from rows that are older than the hold. A voter whose address is the same catches up without being registered,
/// and reports again.
pub fn refuse_stale_report(
    rows: &dyn Rows,
    node: &NodeRow,
    said: &Registration,
    says: Option<u32>,
) -> Result<(), Refusal> {
    let in_force = version_in_force(rows).map_err(internal_refusal)?;
    let is_unaware = parse_decision_label(&said.labels).is_none()
        && says >= Some(notice::HEEDED_SINCE)
        && notice::is_held_ahead(rows).map_err(internal_refusal)?;
    let forgets = parse_decision_label(&node.labels).is_some_and(|(decision, supported)| {
        // A node that has gone back to the earlier release supports less, and knows no label.
        let is_older =
            parse_decision_label(&said.labels).map_or_else(|| says >= Some(supported), |(now, _)| now < decision);
        decision.version == in_force && is_older
    });
    if (forgets || is_unaware) && node.voter && node.peer_address == said.peer_address {
        return Err(Refusal::new(Reason::NoLeader, Cite::NONE, msg!("startup-receiving-metadata"), Message::none()));
    }
    Ok(())
}

/// Whether a node has yet to report the newest decision.
pub fn lacks_newest_decision(rows: &dyn Rows, node: &NodeRow) -> Result<bool, RowError> {
    Ok(newest_decision(rows)? > parse_decision_label(&node.labels).map(|(decision, _)| decision))
}

/// The newest version that a node's program supports, whether or not it holds.
pub fn supported_version(rows: &dyn Rows, node: &NodeRow) -> Result<u32, RowError> {
    parse_decision_label(&node.labels).map_or_else(|| reported_version(rows, node.id), |(_, supported)| Ok(supported))
}

fn newest_decision(rows: &dyn Rows) -> Result<Option<HoldOrCommit>, RowError> {
    let in_force = version_in_force(rows)?;
    let nodes = read::nodes(rows)?;
    let noted = nodes
        .iter()
        .filter(|node| node.state != NodeState::Removed)
        .filter_map(|node| parse_decision_label(&node.labels));
    let noted = noted.map(|(decision, _)| decision).filter(|decision| decision.version == in_force).max();
    // The decisions that nodes take count from turn 1, so each of them overrules this one.
    let ahead = notice::is_held_ahead(rows)?.then_some(HoldOrCommit { version: in_force, turn: 0, is_held: true });
    Ok(noted.max(ahead))
}

/// A node's decision, and the version that its program supports.
fn parse_decision_label(labels: &BTreeMap<String, String>) -> Option<(HoldOrCommit, u32)> {
    let words: Vec<_> = labels.get(LABEL)?.split(' ').collect();
    let [word @ ("held" | "committed"), version, "turn", turn, "supports", supported] = words[..] else { return None };
    let decision = HoldOrCommit { version: version.parse().ok()?, turn: turn.parse().ok()?, is_held: word == "held" };
    Some((decision, supported.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_later_decision_counts_and_a_hold_wins_a_tie() {
        let read = |label: &str| parse_decision_label(&[("rules-hold".to_owned(), label.to_owned())].into());
        let in_order = ["held 5 turn 1", "committed 5 turn 2", "held 5 turn 2", "committed 5 turn 10", "held 6 turn 1"];
        let in_order = in_order.map(|label| read(&format!("{label} supports 6")).expect(label));
        assert!(in_order.is_sorted_by(|one, next| one.0 < next.0));
        assert_eq!(in_order[0], (HoldOrCommit { version: 5, turn: 1, is_held: true }, 6));
        assert_eq!(["", "held 5", "kept 5 turn 1 supports 6", "held x turn 1 supports 6"].map(read), [None; 4]);
    }
}
