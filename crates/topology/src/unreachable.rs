//! Nodes and disks that do not answer: away at first, lost when the time that they have is over.
//!
//! ```text
//!               silent                       silent, and its time is over · ops say so
//!  (answers) ──────────► away, until lost_at ─────────────────────────────────────────► lost: its slots are made anew elsewhere
//!      ▲                      │ back                                                        │ back
//!      └──────────────────────┴─────────────────────────────────────────────────────────────┘ moves that nobody needs end
//! ```
//! A reboot moves nothing. Time is the machine's committed one and comes with the command.

use std::collections::BTreeSet;

use strongroom_types::{
    Cite, DiskId, NodeId, Reason, Refusal, UnixMillis, msg,
    rows::{RowError, Rows},
};

use crate::{
    command::{Event, NodeReturn, Reachability, ReachabilityNote},
    moves,
    outcome::{Outcome, Stop, done_with_events},
    read,
    row::{NODES, NodeOrDisk, NodeState, Slot, UNREACHABLE, UnreachableRow},
    volumes,
};

pub use crate::read::unreachable_nodes_and_disks;

/// How long a node or disk may be away before it counts as lost, where ops say nothing else.
pub const LOST_AFTER_MS: i64 = 30 * 60 * 1000;
/// The longest time that ops may give it.
pub const LOST_AFTER_MS_MAX: i64 = 30 * 24 * 3600 * 1000;

/// The nodes and disks that count as lost.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Lost {
    pub(crate) nodes: BTreeSet<NodeId>,
    pub(crate) disks: BTreeSet<DiskId>,
}

impl Lost {
    pub(crate) fn read(rows: &dyn Rows) -> Result<Self, RowError> {
        let mut lost = Self::default();
        for row in read::all_rows(&UNREACHABLE, rows, &())?.into_iter().filter(|row: &UnreachableRow| row.lost) {
            match row.part.disk {
                Some(disk) => lost.disks.insert(disk),
                None => lost.nodes.insert(row.part.node),
            };
        }
        Ok(lost)
    }

    pub(crate) fn contains_slot(&self, slot: &Slot) -> bool {
        self.nodes.contains(&slot.node) || self.disks.contains(&slot.disk)
    }
}

impl UnreachableRow {
    /// Whether it is not lost yet, and no operator has set when it will be.
    #[must_use]
    pub fn is_on_default_countdown(&self) -> bool {
        !self.lost && self.lost_at == self.since.plus_ms(LOST_AFTER_MS)
    }
}

pub(crate) fn note_reachability(rows: &mut dyn Rows, note: &ReachabilityNote) -> Outcome {
    refuse_unknown_node_or_disk(rows, &note.part)?;
    let known = UNREACHABLE.read(rows, &note.part)?;
    let away = match (note.says, known) {
        (Reachability::Back, None) => return done_with_events(Vec::new()),
        (Reachability::Back, Some(_)) if note.part.disk.is_none() => {
            return note_node_return(rows, &NodeReturn { node: note.part.node, without: Vec::new() });
        }
        (Reachability::Back, Some(away)) => {
            UNREACHABLE.remove(rows, &note.part);
            if !away.lost {
                return done_with_events(Vec::new());
            }
            moves::end_needless_moves(rows)?;
            return done_with_events(vec![Event::PartBack { part: note.part }]);
        }
        (Reachability::Silent, None) => {
            UnreachableRow { part: note.part, since: note.at, lost_at: note.at.plus_ms(LOST_AFTER_MS), lost: false }
        }
        (Reachability::Silent, Some(away)) => UnreachableRow { lost: away.lost || note.at >= away.lost_at, ..away },
        (Reachability::LostIn(ms), known) => {
            let ms = i64::try_from(ms).unwrap_or(i64::MAX);
            if ms > LOST_AFTER_MS_MAX {
                return Err(Refusal::invalid(msg!("unreachable-grace-period-too-long")).into());
            }
            let since = known.map_or(note.at, |away| away.since);
            UnreachableRow { part: note.part, since, lost_at: note.at.plus_ms(ms), lost: ms == 0 }
        }
    };
    if known == Some(away) {
        return done_with_events(Vec::new());
    }
    UNREACHABLE.write(rows, &note.part, &away);
    let was_lost = known.is_some_and(|known| known.lost);
    if was_lost && !away.lost {
        moves::end_needless_moves(rows)?;
    }
    if was_lost || !away.lost {
        return done_with_events(Vec::new());
    }
    volumes::close_volumes_with_dead_slot(rows, |slot| note.part.contains_slot(slot))?;
    moves::end_needless_moves(rows)?;
    done_with_events(vec![Event::PartLost { part: note.part, since: away.since }])
}

/// A node answers again, without some of its disks. They have been away for as long as it was: what is made anew of a lost one goes on.
pub(crate) fn note_node_return(rows: &mut dyn Rows, note: &NodeReturn) -> Outcome {
    let part = NodeOrDisk { node: note.node, disk: None };
    refuse_unknown_node_or_disk(rows, &part)?;
    let Some(away) = UNREACHABLE.read(rows, &part)? else { return done_with_events(Vec::new()) };
    let disks = NODES.read(rows, &note.node)?.map_or_else(Vec::new, |row| row.disks);
    let mut events = Vec::new();
    for disk in disks.iter().map(|row| row.id).filter(|disk| note.without.contains(disk)) {
        let part = NodeOrDisk { node: note.node, disk: Some(disk) };
        if UNREACHABLE.read(rows, &part)?.is_some_and(|known| known.lost) {
            continue;
        }
        UNREACHABLE.write(rows, &part, &UnreachableRow { part, ..away });
        if away.lost {
            events.push(Event::PartLost { part, since: away.since });
        }
    }
    UNREACHABLE.remove(rows, &part);
    if away.lost {
        moves::end_needless_moves(rows)?;
        events.push(Event::PartBack { part });
    }
    done_with_events(events)
}

/// Whether a word of a node's silence would change anything at this instant.
#[must_use]
pub fn would_silence_change_state(known: Option<&UnreachableRow>, at: UnixMillis) -> bool {
    known.is_none_or(|away| !away.lost && at >= away.lost_at)
}

fn refuse_unknown_node_or_disk(rows: &dyn Rows, part: &NodeOrDisk) -> Result<(), Stop> {
    let node = NODES.read(rows, &part.node)?.filter(|node| node.state != NodeState::Removed);
    let node = node.ok_or_else(|| Refusal::not_found(msg!("the-node", node = part.node)))?;
    match part.disk {
        Some(disk) if node.disks.iter().all(|own| own.id != disk) => {
            let message = msg!("node-disk-unknown", node = node.id, disk = disk.short());
            Err(Refusal::new(Reason::NotFound, Cite::NONE, message, msg!("hint-see-cluster-status")).into())
        }
        Some(_) | None => Ok(()),
    }
}
