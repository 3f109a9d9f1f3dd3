//! Passes through the disks: a node reads every shard of its disks within a month, by itself. Operators ask for a pass
//! now, or have all of them rest for a while.
//!
//! A rest ends by itself, since one that nobody ends would leave evidence unlooked at. How far each disk is stands in the
//! topology.

use strongroom_profile::act::Act;
use strongroom_types::{
    RecordSeq, Refusal, Rule, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{check::check_required_field, record::Fact, step::Stop},
    registers::decision::Decision,
};

pub const SCRUB_ORDERS: Table<(), ScrubOrders> = Table::new(184, "scrub_orders");

/// Operators' current orders for scrub passes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ScrubOrders {
    /// The newest record that asked for one. A disk whose pass began before it begins anew.
    #[n(0)]
    pub asked: Option<RecordSeq>,
    /// Until when none goes on.
    #[n(1)]
    pub rests_until: Option<UnixMillis>,
}

/// Asks for a pass through every disk now, or has all of them rest.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SteerScrub {
    /// For how long they rest, in milliseconds; 0 begins a pass now, and ends a rest.
    #[n(0)]
    pub rest_ms: i64,
    #[n(1)]
    pub reason: String,
}

pub(crate) fn set_scrub_orders(decision: &mut Decision<'_>, command: &SteerScrub) -> Result<RecordSeq, Stop> {
    decision.authorize(Act::ScrubSteer)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C3)?;
    if !(0..=limits::SCRUB_REST_MS_MAX).contains(&command.rest_ms) {
        return Err(Refusal::invalid(msg!("scrub-pause-too-long")).into());
    }
    let mut orders = read_orders(&*decision.rows)?;
    let mut facts = facts!(ReasonGiven = &command.reason);
    if command.rest_ms == 0 {
        orders = ScrubOrders { asked: Some(decision.next_seq()), rests_until: None };
        facts.insert(Fact::State, "asked for".into());
    } else {
        let until = decision.wall.plus_ms(command.rest_ms);
        orders.rests_until = Some(until);
        facts.insert(Fact::State, "rests".into());
        facts.insert(Fact::To, until.into());
    }
    SCRUB_ORDERS.write(decision.rows, &(), &orders);
    Ok(decision.append_record(Act::ScrubSteer, Rule::C3, Vec::new(), facts))
}

/// The current orders.
pub fn read_orders(rows: &(impl Rows + ?Sized)) -> Result<ScrubOrders, RowError> {
    Ok(SCRUB_ORDERS.read(rows, &())?.unwrap_or_default())
}
