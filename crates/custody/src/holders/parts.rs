//! The part that each holder has in a disposal or a removal, and what a certificate says of it.

use std::collections::BTreeMap;

use strongroom_types::{
    Joint, RecordSeq, Rule, UnitId, msg, named,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        record::{Fact, Facts},
        scan,
        step::Stop,
    },
    holders::{self, HolderId, HolderRow},
    registers::{decision::Decision, unit},
};

/// By the record that ordered the erasure: how many copies each holder still has. No row is removed.
const PARTS: Table<(RecordSeq, HolderId), (HolderId, u64)> = Table::new(211, "holder_parts");

named! {
    /// How far a holder is with an order.
    pub enum PartState {
        0 Pending = "pending",
        1 Erased = "erased",
        /// Two people have given it up.
        2 Closed = "closed",
    }
}

/// The holders that had to erase by this record.
pub fn holder_states_for_order(rows: &dyn Rows, order: RecordSeq) -> Result<Vec<(HolderRow, PartState)>, Stop> {
    let part = |(id, left): (HolderId, u64)| {
        let holder = holders::read(rows, &id)?;
        let state = match left {
            0 => PartState::Erased,
            _ if holder.is_given_up() => PartState::Closed,
            _ => PartState::Pending,
        };
        Ok((holder, state))
    };
    scan::values_under_prefix(&PARTS, rows, &order)?.into_iter().map(part).collect()
}

/// Facts about holders for the record that closes an execution. A station of these units that registers no copies may
/// have any.
pub(crate) fn holder_facts(decision: &Decision<'_>, order: RecordSeq, units: &[UnitId]) -> Result<Facts, Stop> {
    let rows = &*decision.rows;
    let mut told = BTreeMap::<Fact, Vec<String>>::new();
    for (holder, state) in holder_states_for_order(rows, order)? {
        let (fact, text) = match state {
            PartState::Erased => (Fact::HoldersErased, holder.id.to_string()),
            PartState::Pending => (Fact::HoldersPending, format!("{} ({})", holder.id, holder.reported_at)),
            PartState::Closed => (Fact::HoldersClosed, holder.id.to_string()),
        };
        told.entry(fact).or_default().push(text);
    }
    for row in holders::list_unclosed_stations(rows, decision.wall)? {
        if holders::holders_of_principal(rows, &row.station)?.is_empty() {
            let mut serves = false;
            for own in units {
                serves |= unit::is_same_unit(rows, own, &row.report.unit)?;
            }
            told.entry(Fact::HoldersPending).or_default().extend(serves.then(|| row.station.to_string()));
        }
    }
    Ok(told
        .into_iter()
        .filter(|(_, names)| !names.is_empty())
        .map(|(fact, names)| (fact, names.join("; ").into()))
        .collect())
}

/// Refuses to close a removal while a holder has its secret.
pub(crate) fn refuse_pending_holders(rows: &dyn Rows, order: RecordSeq) -> Result<(), Stop> {
    let pending = holder_states_for_order(rows, order)?.into_iter().filter(|(_, state)| *state == PartState::Pending);
    let names: Vec<_> = pending.map(|(holder, _)| holder.id.to_string()).collect();
    if names.is_empty() {
        return Ok(());
    }
    let message =
        msg!("holders-have-not-erased", holders = Joint::Comma.join(names.iter().take(20).map(String::as_str)));
    refuse!(DisposalIncomplete, Rule::B10, message, msg!("hint-wait-or-close-holder"))
}

pub(super) fn adjust_copies_left_to_erase(
    rows: &mut dyn Rows,
    order: RecordSeq,
    holder: &HolderId,
    more: i64,
) -> Result<(), RowError> {
    let key = (order, holder.clone());
    let left = PARTS.read(rows, &key)?.map_or(0, |(_, left)| left).saturating_add_signed(more);
    PARTS.write(rows, &key, &(holder.clone(), left));
    Ok(())
}
