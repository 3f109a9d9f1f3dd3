//! Gathers all reasons to keep an item: its own, those of its recording, and those of the footage that a paper is
//! about.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use strongroom_types::{
    ActivityId, CaseId, HoldId, ItemId, RecordSeq, UnixMillis,
    rows::{RowError, Rows},
    takeover,
};

use crate::{
    base::{clock, names, step::Stop},
    item::{
        ITEMS, ItemRow,
        recording::{MemberRelation, Recording},
        trace::{self, ItemForReports},
    },
    keeping::{
        self,
        case::{self, BindingRow, CASES, CaseRow},
        gone::{self, InheritedObligation},
        hold::{self, HoldRow},
        paper, protection,
        shared::{self, ACTIVITY_ITEMS, NAMED_BY_ACTIVITY, ONLY_THIS},
    },
    retention::{KeptUntil, OpenQuestion, ReasonToKeep, refuse_disposal_if_kept, strength_key, terms, waiting},
    selector::QueryMatcher,
};

/// The most items, or activities, whose reasons are cached at a time.
const REMEMBERED_MAX: usize = 4096;

/// Looks up the reasons to keep items, in one state of the rows. Holds by query are read once and reasons are cached,
/// so use one value for a whole list or batch.
pub struct ReasonsToKeep<'a, R: ?Sized> {
    rows: &'a R,
    t: UnixMillis,
    now: UnixMillis,
    selector: QueryMatcher,
    /// The hold of each of the selector's queries.
    by_query: Vec<KeptUntil>,
    of_items: Remembered<ItemId>,
    of_activities: Remembered<ActivityId>,
    last_recording: RefCell<Rc<Recording>>,
}

type Remembered<K> = RefCell<BTreeMap<K, Rc<[KeptUntil]>>>;

impl<'a, R: Rows + ?Sized> ReasonsToKeep<'a, R> {
    pub fn load(rows: &'a R) -> Result<Self, RowError> {
        let holds = hold::holds_with_query(rows)?;
        let clock = clock::read(rows)?;
        Ok(Self {
            rows,
            t: clock.t,
            // Take the earlier clock, so that one clock that runs ahead expires nothing.
            now: clock.t.min(clock.wall),
            by_query: holds.iter().flat_map(|hold| hold.queries.iter().map(|_| reason_of_hold(hold))).collect(),
            selector: QueryMatcher::new(rows, holds.into_iter().flat_map(|hold| hold.queries))?,
            of_items: RefCell::default(),
            of_activities: RefCell::default(),
            last_recording: RefCell::default(),
        })
    }

    /// Everything that keeps an item: first its own reasons, beginning with the floor. Terms that have ended are listed
    /// too.
    pub fn for_item(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let mut kept = self.reasons_across_recording(id, item)?;
        // A question that has lapsed is dropped, while a term that has ended still explains the item's retention.
        let has_lapsed = |one: &KeptUntil| one.is_open_question() && one.until.is_some_and(|until| until <= self.now);
        kept.retain(|one| !has_lapsed(one));
        Ok(kept)
    }

    /// Refuses the disposal of an item if any reason keeps the item at `now`.
    pub fn refuse_if_kept(&self, id: ItemId, item: &ItemRow, now: UnixMillis) -> Result<(), Stop> {
        refuse_disposal_if_kept(self.rows, id, item, &self.for_item(id, item)?, now)
    }

    /// The holds that stand over an item.
    pub fn holds_over(&self, id: ItemId, item: &ItemRow) -> Result<Vec<HoldId>, RowError> {
        Ok(self.for_item(id, item)?.iter().filter_map(|one| one.by.hold_id().cloned()).collect())
    }

    pub(crate) const fn rows(&self) -> &'a R {
        self.rows
    }

    /// The time by which expiry is judged, whether or not the clock can be trusted.
    pub(crate) const fn now(&self) -> UnixMillis {
        self.now
    }

    pub(crate) fn load_recording_cached(&self, id: ItemId) -> Result<Rc<Recording>, RowError> {
        if !self.last_recording.borrow().is_item_or_its_copy(id) {
            self.last_recording.replace(Rc::new(Recording::load(self.rows, id)?));
        }
        Ok(self.last_recording.borrow().clone())
    }

    /// An item's own terms and holds and, for a paper, the strongest reason that keeps its footage.
    pub(super) fn terms_and_holds(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let own = |id, item: &ItemRow| {
            Ok(self.reasons_of_stored_item(id, item)?.into_iter().filter(|one| !one.is_open_question()))
        };
        let mut longest = None::<KeptUntil>;
        for footage in self.footage_of_papers([id])? {
            let Some(row) = ITEMS.read(self.rows, &footage)? else { continue };
            let Some(one) = own(footage, &row)?.max_by_key(strength_key) else { continue };
            if longest.as_ref().is_none_or(|was| strength_key(was) < strength_key(&one)) {
                longest = Some(KeptUntil { by: ReasonToKeep::Footage(footage, Box::new(one.by)), ..one });
            }
        }
        own(id, item).map(|own| own.chain(longest).collect())
    }

    /// Whatever keeps one member of a recording keeps them all.
    fn reasons_across_recording(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let recording = self.load_recording_cached(id)?;
        let mut kept = cached_or_read(&self.of_items, &id, || self.reasons_of_stored_item(id, item))?.to_vec();
        kept.extend(self.suspected_secret_reasons(id, &recording)?);

        // Each reason is listed once, with the item for which it lasts longest.
        let lasts = |one: &KeptUntil| (one.until.is_none(), one.until);
        let mut longest = BTreeMap::<ReasonToKeep, (ItemId, KeptUntil)>::new();
        for other in self.related_items(id, &recording)? {
            for one in cached_or_read(&self.of_items, &other, || self.own_reasons_stored_or_gone(other))?.iter() {
                let covers_it =
                    |known: &KeptUntil| known.by.root_reason() == one.by.root_reason() && lasts(known) >= lasts(one);
                let through_another = longest.get(one.by.root_reason()).map(|(_, known)| known);
                let is_covered = kept.iter().chain(through_another).any(covers_it);
                if !is_covered {
                    longest.insert(one.by.root_reason().clone(), (other, one.clone()));
                }
            }
        }
        for (other, one) in longest.into_values() {
            let through =
                if recording.member(other).is_some() { ReasonToKeep::Recording } else { ReasonToKeep::Footage };
            kept.push(KeptUntil { by: through(other, Box::new(one.by)), ..one });
        }
        Ok(kept)
    }

    /// The suspected secrets that keep an item. One that it was released from keeps it with the member that stays suspect.
    fn suspected_secret_reasons(&self, id: ItemId, recording: &Recording) -> Result<Vec<KeptUntil>, RowError> {
        let own = protection::protection_in_recording(self.rows, recording)?;
        let mut kept: Vec<_> =
            own.suspected_secret_seqs().map(|seq| OpenQuestion::Secret.into_reason(id, seq)).collect();
        for (seq, other) in protection::suspicions_left_on_members(self.rows, recording, &own)? {
            let waits = OpenQuestion::Secret.into_reason(other, seq);
            kept.push(KeptUntil { by: ReasonToKeep::Recording(other, Box::new(waits.by)), ..waits });
        }
        Ok(kept)
    }

    /// The items whose reasons count for this one: the rest of its recording and, for a paper, the recordings that it is about.
    fn related_items(&self, id: ItemId, recording: &Recording) -> Result<BTreeSet<ItemId>, RowError> {
        let mut others: BTreeSet<_> = recording.members().collect();
        // Skip parts, although they are filed as papers too: following a part to its footage could join two recordings.
        let papers = recording.iter().filter(|(_, member)| member.kin != MemberRelation::Part).map(|(paper, _)| paper);
        for footage in
            self.footage_of_papers(papers)?.into_iter().filter(|footage| recording.member(*footage).is_none())
        {
            others.extend(self.load_recording_cached(footage)?.members());
        }
        others.remove(&id);
        Ok(others)
    }

    /// The items that these papers are about. A paper may be about a paper.
    fn footage_of_papers(&self, papers: impl IntoIterator<Item = ItemId>) -> Result<Vec<ItemId>, RowError> {
        let mut open = Vec::from_iter(papers);
        let mut seen = BTreeSet::from_iter(open.clone());
        let mut found = Vec::new();
        while let Some(next) = open.pop() {
            for id in paper::footage_of_paper(self.rows, next)?.into_iter().filter(|id| seen.insert(*id)) {
                open.push(id);
                found.push(id);
            }
        }
        Ok(found)
    }

    /// The reasons that apply to one item itself, whether it is stored or gone.
    fn own_reasons_stored_or_gone(&self, id: ItemId) -> Result<Vec<KeptUntil>, RowError> {
        let Some(ItemForReports { item, gone }) = trace::read_item_or_trace(self.rows, id)? else {
            return Ok(Vec::new());
        };
        if gone.is_none() {
            return self.reasons_of_stored_item(id, &item);
        }
        let mut kept = match gone::obligations_of_removed_item(self.rows, id)? {
            Some(obligations) => self.reasons_of_removed_item(id, &item, &obligations)?,
            None => self.reasons_of_disposed_item(id, &item)?,
        };
        kept.extend(gone::holds_naming_gone_item(self.rows, id)?.iter().map(reason_of_hold));
        Ok(kept)
    }

    fn reasons_of_stored_item(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let mut kept = self.terms_holds_and_open_questions(id, item)?;
        kept.extend(waiting::quarantine_and_mark_reasons(self.rows, id, item)?);
        kept.extend(waiting::request_and_list_reasons(self.rows, id)?);
        kept.extend(waiting::questions_of_item(self.rows, id, item)?);
        Ok(kept)
    }

    /// Its minimum retention has run out. Its holds and cases still count, so that they keep the footage if that comes again.
    fn reasons_of_disposed_item(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let mut kept = self.terms_holds_and_open_questions(id, item)?;
        kept.retain(|one| !matches!(one.by, ReasonToKeep::Floor | ReasonToKeep::Taken(..)));
        Ok(kept)
    }

    /// A removal waits for nothing, so all that kept the item still stands. Its name and labels have gone with it, and
    /// only its obligations tell which holds had matched those.
    fn reasons_of_removed_item(
        &self,
        id: ItemId,
        item: &ItemRow,
        obligations: &[InheritedObligation],
    ) -> Result<Vec<KeptUntil>, RowError> {
        let mut kept = self.terms_holds_and_open_questions(id, item)?;
        let had_matched = |hold: &&KeptUntil| obligations.iter().any(|obligation| obligation.seq == hold.seq);
        kept.extend(self.by_query.iter().filter(had_matched).cloned());
        kept.extend(waiting::questions_outliving_item(self.rows, id)?);
        Ok(kept)
    }

    /// The terms and holds of an item, and the open questions of its activities and cases.
    fn terms_holds_and_open_questions(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let rows = self.rows;
        let mut activities = shared::all_activities_of_item(rows, id, item)?;
        activities.extend(paper::activities_of_paper(rows, id)?);
        let mut cases = case::all_bindings_of_item(rows, id)?;
        cases.extend(self.imported_case_awaiting_binding(item)?);
        let owners = self.selector.units_whose_minimum_applies(rows, id, item)?;

        let mut kept = terms::item_terms(rows, (id, item), &owners, &activities, &cases, self.t)?;
        kept.extend(self.holds_reaching(id, item, &activities, &cases)?);
        kept.extend(waiting::questions_of_activities_and_cases(rows, id, &activities, &cases)?);
        Ok(kept)
    }

    /// The holds that name an item, that select it by a query, or that reach it through another item of its activity.
    fn holds_reaching(
        &self,
        id: ItemId,
        item: &ItemRow,
        activities: &BTreeSet<ActivityId>,
        cases: &[(CaseRow, BindingRow)],
    ) -> Result<Vec<KeptUntil>, RowError> {
        // A hold on a case covers what was ever bound to it: correcting a binding takes nothing out of a hold.
        let naming =
            hold::holds_on_item_activity_or_case(self.rows, id, activities, cases.iter().map(|(case, _)| &case.id))?;
        let mut holds: Vec<_> = naming.iter().map(reason_of_hold).collect();
        let selecting = self.selector.matching_query_indexes(self.rows, (id, item), activities)?;
        holds.extend(selecting.into_iter().map(|index| self.by_query[index].clone()));
        for activity in activities {
            let later =
                cached_or_read(&self.of_activities, activity, || self.holds_and_triggers_via_joined_items(activity))?;
            let is_own = |one: &KeptUntil| matches!(one.by, ReasonToKeep::Recording(of, _) if of == id);
            holds.extend(later.iter().filter(|one| !is_own(one)).cloned());
        }
        holds.sort_by(|one, other| one.by.cmp(&other.by));
        holds.dedup();
        Ok(holds)
    }

    /// The holds and triggers that were put on items before those items were known to belong to this activity.
    fn holds_and_triggers_via_joined_items(&self, activity: &ActivityId) -> Result<Vec<KeptUntil>, RowError> {
        let rows = self.rows;
        let mut kept = Vec::new();
        for id in NAMED_BY_ACTIVITY.values_under_prefix(rows, activity)? {
            // A hold or trigger from after the item joined the activity has already chosen whether to cover the
            // activity.
            let known_since = ACTIVITY_ITEMS.read(rows, &(activity.clone(), id))?.map(|attached| attached.seq);
            let reaches = |seq: RecordSeq| -> Result<bool, RowError> {
                Ok(known_since.is_none_or(|since| seq < since) && ONLY_THIS.read(rows, (id, seq))?.is_none())
            };
            for hold in hold::holds_on_item_activity_or_case(rows, id, &BTreeSet::new(), [])? {
                let is_of_request = hold.id.as_str().starts_with(hold::OF_REQUEST);
                if !is_of_request && reaches(hold.seq)? {
                    kept.push(reason_of_hold(&hold));
                }
            }
            for one in keeping::triggers_in_force(rows, &shared::all_triggers_of_item(rows, id)?, self.t)? {
                if reaches(one.seq)? {
                    let trigger = ReasonToKeep::Trigger(one.code.clone(), one.basis.clone(), None);
                    let by = ReasonToKeep::Recording(id, Box::new(trigger));
                    kept.push(KeptUntil { by, until: None, seq: one.seq });
                }
            }
        }
        kept.dedup();
        Ok(kept)
    }

    /// The case that an imported item had in the old system. The item is bound to the case only on leaving quarantine,
    /// but the case must keep the item meanwhile.
    fn imported_case_awaiting_binding(&self, item: &ItemRow) -> Result<Option<(CaseRow, BindingRow)>, RowError> {
        let awaits_binding = item.quarantined && item.description.is_from_old_store();
        if !awaits_binding {
            return Ok(None);
        }
        let label = item.description.labels.get(takeover::CASE);
        let Some(number) = label.and_then(|number| number.parse::<CaseId>().ok()) else { return Ok(None) };
        let number = case::number::current_number(self.rows, &names::registered_spelling(self.rows, &CASES, &number)?)?;
        let binding = BindingRow { by: item.sent_by.clone(), seq: item.seq, corrected: None };
        Ok(CASES.read(self.rows, &number)?.map(|case| (case, binding)))
    }
}

fn reason_of_hold(hold: &HoldRow) -> KeptUntil {
    KeptUntil { by: ReasonToKeep::Hold(hold.id.clone(), hold.authority.clone()), until: None, seq: hold.seq }
}

fn cached_or_read<K: Ord + Clone>(
    known: &Remembered<K>,
    key: &K,
    read: impl FnOnce() -> Result<Vec<KeptUntil>, RowError>,
) -> Result<Rc<[KeptUntil]>, RowError> {
    if let Some(kept) = known.borrow().get(key) {
        return Ok(kept.clone());
    }
    // `read` may use this cache too, so the cache is borrowed only afterwards.
    let kept = Rc::<[KeptUntil]>::from(read()?);
    let mut known = known.borrow_mut();
    if known.len() == REMEMBERED_MAX {
        known.clear();
    }
    known.insert(key.clone(), kept.clone());
    Ok(kept)
}
