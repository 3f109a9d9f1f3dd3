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
pub(crate) fn restore(decision: &mut Decision<'_>, id: ItemId) -> Result<(), Stop> {
    let kind = |record: &Record, fact| record.text(fact).and_then(RestrictionKind::from_name);
    let mut unlifted = BTreeMap::<RecordSeq, (RestrictionKind, Record)>::new();
    for (seq, record) in history::of(decision, id, &[Act::ItemRestrict, Act::ItemUnrestrict])? {
        // This names the restriction that is lifted, or restored.
        match record.number(Fact::Entry) {
            Some(entry) => drop(unlifted.remove(&RecordSeq(entry))),
            None if record.act == Act::ItemUnrestrict => {
                unlifted.retain(|_, (earlier, _)| Some(*earlier) != kind(&record, Fact::Before));
            }
            None => {}
        }
        if let (Act::ItemRestrict, Some(kind)) = (record.act, kind(&record, Fact::After)) {
            unlifted.retain(|_, (earlier, said)| *earlier != kind || !is_repeated(said, &record));
            unlifted.insert(seq, (kind, record));
        }
    }
    for own in keeping::read(&*decision.rows, id)?.restricted().own {
        // The upgrade to version 6 may have restored it in this very entry, whose records cannot be read yet.
        let is_own = |record: &Record| {
            history::author(record).as_ref() == Some(&own.by) && record.text(Fact::ReasonGiven) == Some(&own.reason)
        };
        unlifted.retain(|seq, (kind, record)| *seq != own.seq && !(*kind == own.kind && is_own(record)));
    }
    unlifted.into_iter().try_for_each(|(seq, (kind, record))| overwritten::put_back(decision, id, kind, (seq, &record)))
}

/// One person who said the same twice meant one restriction, and the earlier rules showed one.
fn is_repeated(earlier: &Record, later: &Record) -> bool {
    history::author(earlier) == history::author(later)
        && earlier.text(Fact::ReasonGiven) == later.text(Fact::ReasonGiven)
}
