//! The items that a hold covers now, and its later letters. Neither is stored with it, so both are searched for, for a
//! bounded time.

use std::{collections::BTreeSet, time::Duration};

use strongroom_custody::{
    Fact,
    item::ITEMS,
    keeping::{gone, hold::HoldRow},
    retention::ReasonsToKeep,
};
use strongroom_ledger::tree;
use strongroom_proto::hold::{Coverage, Widening};
use tokio::time::Instant;

use crate::handlers::{concerned::Concerned, item_rights, masking, prelude::*, record};

const LISTED_MAX: usize = 1000;
const WIDENINGS_MAX: usize = 100;
/// For checking the items that were found, and again for reading the ledger.
const STEP_MAX: Duration = Duration::from_secs(2);

pub(super) fn hold_coverage(look: &ReadContext<'_>, hold: &HoldRow) -> Result<Coverage, Stop> {
    let (widenings, widenings_cut) = find_widenings_in_ledger(look.rows, hold)?;
    let gone_item_count = gone::gone_items_named_by_hold(look.rows, &hold.id)?.len().try_into().unwrap_or(u64::MAX);
    let mut coverage = Coverage { widenings, widenings_cut, gone_item_count, ..Coverage::default() };
    if !hold.is_in_force() {
        return Ok(coverage);
    }
    let mut concerned = Concerned::new(look.rows);
    concerned.add_hold_items(hold)?;
    concerned.add_related_papers()?;
    coverage.items_cut = concerned.is_cut;
    let keepers = ReasonsToKeep::load(look.rows)?;
    let deadline = Instant::now() + STEP_MAX;
    for id in concerned.items {
        if Instant::now() >= deadline {
            coverage.items_cut = true;
            break;
        }
        let Some(row) = ITEMS.read(look.rows, &id)? else { continue };
        if item_rights::may_access_stored_or_gone_item(look, id)?
            && masking::masked_hold_ids(look, id, &keepers.for_item(id, &row)?)?
                .iter()
                .any(|name| name == hold.id.as_str())
        {
            coverage.item_count += 1;
            coverage.item_ids.extend((coverage.item_ids.len() < LISTED_MAX).then(|| id.into()));
        }
    }
    Ok(coverage)
}

/// Also says whether there may be more. A long list of items is placed in parts, which all have the same letter.
fn find_widenings_in_ledger(rows: &dyn Rows, hold: &HoldRow) -> Result<(Vec<Widening>, bool), Stop> {
    let mut found = Vec::new();
    let mut said = BTreeSet::from([(hold.document.clone(), hold.reason.clone())]);
    let deadline = Instant::now() + STEP_MAX;
    for seq in hold.seq.0 + 1..tree::size(rows)? {
        if found.len() == WIDENINGS_MAX || Instant::now() >= deadline {
            return Ok((found, true));
        }
        let Some((_, record)) = record::read(rows, RecordSeq(seq))? else { continue };
        if record.act != Act::HoldPlace
            || record.refused.is_some()
            || record.fact_as_text(Fact::Hold) != Some(hold.id.as_str())
        {
            continue;
        }
        let [document, reason] =
            [Fact::Document, Fact::ReasonGiven].map(|fact| text_or_empty(record.fact_as_text(fact)));
        if said.insert((document.clone(), reason.clone())) {
            let placed_by = text_or_empty(record.stamp.principal.as_ref());
            found.push(Widening { document, reason, placed_by, placed_at_unix_ms: record.wall.0, record_seq: seq });
        }
    }
    Ok((found, false))
}
