//! Operators' decisions about nodes and disks: that they are drained, lost or gone, and that slots spread over all of
//! them.
//!
//! Nobody loses footage by any of it: a slot goes elsewhere first, and a place that it left is released by a record of its own.
//! A change that the topology refuses is refused here, with a record; `strongroom_machine` asks it and applies the others.

use strongroom_profile::act::Act;
use strongroom_types::{DiskId, NodeId, RecordSeq, Refusal, Rule, msg};

use crate::{
    base::{check::check_required_field, record::Fact, step::Stop},
    registers::decision::Decision,
};

/// The longest rest of what spreads.
const REBALANCE_BACKOFF_MS_MAX: u64 = 30 * 24 * 3600 * 1000;

/// A decision about a node or one disk of it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ChangeMachine {
    /// 0 where all are meant.
    #[n(0)]
    pub node: NodeId,
    /// None for the whole node.
    #[n(1)]
    pub disk: Option<DiskId>,
    #[n(2)]
    pub change: MachineChange,
    #[n(3)]
    pub reason: String,
    /// Why it cannot be: the node that took the call knows what answers, and `strongroom_machine` what the topology refuses.
    #[n(4)]
    pub impossible: Option<Refusal>,
}

/// The new state of a node or disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum MachineChange {
    /// Its slots go elsewhere, and it takes no new ones.
    #[n(0)]
    Drain,
    /// It takes slots again; those that have not gone yet stay.
    #[n(1)]
    Undrain,
    /// It is gone for good. It holds nothing.
    #[n(2)]
    Remove,
    /// It does not answer, and counts as lost after this many milliseconds if it is not back by then.
    #[n(3)]
    LostIn(#[n(0)] u64),
    /// Slots spread from fuller disks to emptier ones, until those are about even.
    #[n(4)]
    Rebalance,
    /// That rests for so many milliseconds, and goes on by itself.
    #[n(5)]
    PauseRebalance(#[n(0)] u64),
    /// That ends where it is.
    #[n(6)]
    EndRebalance,
}

impl MachineChange {
    /// The act that its record names.
    #[must_use]
    pub const fn act(self) -> Act {
        match self {
            Self::Drain | Self::Undrain => Act::NodeDrain,
            Self::Remove => Act::NodeRemove,
            Self::LostIn(_) => Act::NodeLost,
            Self::Rebalance | Self::PauseRebalance(_) | Self::EndRebalance => Act::NodeRebalance,
        }
    }

    /// The new state, as a record names it.
    pub(crate) const fn state_name(self) -> &'static str {
        match self {
            Self::Drain => "draining",
            Self::Undrain => "in-service",
            Self::Remove => "removed",
            Self::LostIn(0) => "lost",
            Self::LostIn(_) => "away",
            Self::Rebalance => "slots spread",
            Self::PauseRebalance(_) => "spreading rests",
            Self::EndRebalance => "spreading ends",
        }
    }
}

pub(crate) fn change_service_state(decision: &mut Decision<'_>, command: &ChangeMachine) -> Result<RecordSeq, Stop> {
    let act = command.change.act();
    decision.authorize_agency_wide(act)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C3)?;
    if let Some(refusal) = &command.impossible {
        return Err(refusal.clone().into());
    }
    if matches!(command.change, MachineChange::PauseRebalance(ms) if ms > REBALANCE_BACKOFF_MS_MAX) {
        return Err(Refusal::invalid(msg!("rebalance-pause-too-long")).into());
    }
    let mut facts = facts!(State = command.change.state_name(), ReasonGiven = &command.reason);
    if command.node != NodeId(0) {
        facts.insert(Fact::Node, command.node.to_string().into());
    }
    if let Some(disk) = &command.disk {
        facts.insert(Fact::Disk, disk.as_bytes().as_slice().into());
    }
    if let MachineChange::LostIn(ms @ 1..) | MachineChange::PauseRebalance(ms) = command.change {
        let until = decision.wall.plus_ms(i64::try_from(ms).unwrap_or(i64::MAX));
        facts.insert(Fact::Until, until.into());
    }
    Ok(decision.append_record(act, Rule::C3, Vec::new(), facts))
}
