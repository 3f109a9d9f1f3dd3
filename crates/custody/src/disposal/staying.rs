//! What stays when items go: the rest of their recordings, activities and cases. Those who sign a disposal or a removal see it.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_types::{
    ItemId, Refusal, named,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        check, clock,
        record::{Fact, Facts},
        scan,
        step::Stop,
        stored_key,
    },
    disposal::batches,
    item::{ITEMS, bytes, recording::Recording, trace},
    keeping::{
        case::{self, CASE_ITEMS},
        correction,
        shared::{self, ACTIVITY_ITEMS},
    },
    registers::decision::Decision,
    retention::ReasonsToKeep,
};

/// A longer list is cut, and says so.
const LISTED_MAX: usize = 500;

/// A stored item that is not among those that go.
#[derive(Clone, Debug)]
pub struct StayingItem {
    pub item: ItemId,
    /// The item that goes.
    pub beside: ItemId,
    pub tie: Tie,
    /// None if it may go too, and nobody has proposed it.
    pub why: Option<Refusal>,
}

named! {
    /// What an item that stays shares with one that goes.
    pub enum Tie {
        0 Recording = "recording",
        1 Activity = "activity",
        2 Case = "case",
    }
}

/// What stays beside these items, which may be gone already, the closest ties first. Also says whether the list is cut.
pub fn related_items_that_stay(rows: &dyn Rows, going: &[ItemId]) -> Result<(Vec<StayingItem>, bool), RowError> {
    let mut list = List::from_recordings(rows, going)?;
    let mut activities = BTreeMap::new();
    let mut cases = BTreeMap::new();
    let t = clock::read(rows)?.t;
    for id in going {
        let Some(counted) = trace::read_item_or_trace(rows, *id)? else { continue };
        activities.extend(shared::current_activities(rows, *id, &counted.item)?.into_iter().map(|it| (it, *id)));
        for (case, binding) in case::all_bindings_of_item(rows, *id)? {
            cases.extend((!correction::is_in_force(rows, binding.corrected, t)?).then_some((case.id, *id)));
        }
    }
    for (activity, beside) in &activities {
        for row in scan::rows_with_keys(&ACTIVITY_ITEMS, rows, activity) {
            let (key, attached) = row?;
            if attached.detached.is_none()
                && !list.add_unless_full(
                    stored_key::parse_trailing_item_id(ACTIVITY_ITEMS.name, &key)?,
                    *beside,
                    Tie::Activity,
                )?
            {
                return Ok((list.found, true));
            }
        }
    }
    for (case, beside) in &cases {
        for row in scan::rows_with_keys(&CASE_ITEMS, rows, case) {
            let (key, binding) = row?;
            let is_bound = !correction::is_in_force(rows, binding.corrected, t)?;
            if is_bound
                && !list.add_unless_full(
                    stored_key::parse_trailing_item_id(CASE_ITEMS.name, &key)?,
                    *beside,
                    Tie::Case,
                )?
            {
                return Ok((list.found, true));
            }
        }
    }
    Ok((list.found, list.is_cut))
}

/// What the record of an execution says of the recordings' members that stay, so that a certificate proves it too.
pub(super) fn staying_items_facts(decision: &Decision<'_>, gone: &[ItemId]) -> Result<Facts, RowError> {
    let list = List::from_recordings(&*decision.rows, gone)?;
    let line = |one: &StayingItem| {
        (format!("stays.{}", one.item), one.why.as_ref().map_or("not-proposed", |why| why.reason.name()).to_owned())
    };
    let cut = list.is_cut.then(|| ("stays.more".to_owned(), "yes".to_owned()));
    // Only a removal gets here while the indexes are being filled.
    let behind =
        bytes::is_any_backfill_pending(&*decision.rows)?.then(|| ("indexes".to_owned(), "incomplete".to_owned()));
    let lines = list.found.iter().map(line).chain(cut).chain(behind).collect();
    Ok(Fact::Form.pair_with_value_if_some(check::render_form_fields(&lines)).into_iter().collect())
}

struct List<'a> {
    rows: &'a dyn Rows,
    keepers: ReasonsToKeep<'a, dyn Rows + 'a>,
    seen: BTreeSet<ItemId>,
    found: Vec<StayingItem>,
    is_cut: bool,
}

impl<'a> List<'a> {
    fn from_recordings(rows: &'a dyn Rows, going: &[ItemId]) -> Result<Self, RowError> {
        let seen = going.iter().copied().collect();
        let mut list = Self { rows, keepers: ReasonsToKeep::load(rows)?, seen, found: Vec::new(), is_cut: false };
        for id in going {
            let recording: std::rc::Rc<Recording> = list.keepers.load_recording_cached(*id)?;
            recording
                .stored_members()
                .try_for_each(|member| list.add_unless_full(member, *id, Tie::Recording).map(drop))?;
        }
        Ok(list)
    }

    /// False once the list is full.
    fn add_unless_full(&mut self, item: ItemId, beside: ItemId, tie: Tie) -> Result<bool, RowError> {
        if self.seen.insert(item)
            && let Some(row) = ITEMS.read(self.rows, &item)?
        {
            self.is_cut = self.found.len() == LISTED_MAX;
            if !self.is_cut {
                let kept = self.keepers.refuse_if_kept(item, &row, self.keepers.now());
                let why = match kept.and_then(|()| batches::refuse_if_in_open_batch(self.rows, item)) {
                    Ok(()) => None,
                    Err(Stop::Refused(refusal)) => Some(refusal),
                    Err(Stop::Rows(error)) => return Err(error),
                };
                self.found.push(StayingItem { item, beside, tie, why });
            }
        }
        Ok(!self.is_cut)
    }
}
