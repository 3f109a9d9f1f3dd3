//! Before rules version 7, a restriction could replace another person's of the same kind, and lifting it ended both. The
//! upgrade finds those that nobody lifted in the item's records, and puts them in force again.

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{ItemId, RecordSeq};

use super::overwritten;
use crate::{
    base::{
        record::{Fact, Record},
        step::Stop,
    },
    item::history,
    keeping::{self, RestrictionKind},
    registers::decision::Decision,
};

/// Doing it again changes nothing.
pub(crate) fn restore_restrictions(decision: &mut Decision<'_>, id: ItemId) -> Result<(), Stop> {
    let kind = |record: &Record, fact| record.fact_as_text(fact).and_then(RestrictionKind::from_name);
    let mut unlifted = BTreeMap::<RecordSeq, (RestrictionKind, Record)>::new();
    for (seq, record) in history::accepted_records_of_acts(decision, id, &[Act::ItemRestrict, Act::ItemUnrestrict])? {
        // This names the restriction that is lifted, or restored.
        match record.fact_as_number(Fact::Entry) {
            Some(entry) => drop(unlifted.remove(&RecordSeq(entry))),
            None if record.act == Act::ItemUnrestrict => {
                unlifted.retain(|_, (earlier, _)| Some(*earlier) != kind(&record, Fact::Before));
            }
            None => {}
        }
        if let (Act::ItemRestrict, Some(kind)) = (record.act, kind(&record, Fact::After)) {
            unlifted.retain(|_, (earlier, said)| *earlier != kind || !has_same_author_and_reason(said, &record));
            unlifted.insert(seq, (kind, record));
        }
    }
    for own in keeping::read(&*decision.rows, id)?.own_restrictions().own {
        // The upgrade to version 6 may have restored it in this very entry, whose records cannot be read yet.
        let is_own = |record: &Record| {
            history::author(record).as_ref() == Some(&own.by)
                && record.fact_as_text(Fact::ReasonGiven) == Some(&own.reason)
        };
        unlifted.retain(|seq, (kind, record)| *seq != own.seq && !(*kind == own.kind && is_own(record)));
    }
    unlifted
        .into_iter()
        .try_for_each(|(seq, (kind, record))| overwritten::reinstate_restriction(decision, id, kind, (seq, &record)))
}

/// One person who said the same twice meant one restriction, and the earlier rules showed one.
fn has_same_author_and_reason(earlier: &Record, later: &Record) -> bool {
    history::author(earlier) == history::author(later)
        && earlier.fact_as_text(Fact::ReasonGiven) == later.fact_as_text(Fact::ReasonGiven)
}
