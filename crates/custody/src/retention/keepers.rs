//! Gathers all reasons to keep an item: its own, those of its recording, and those of the footage that a paper is
//! about.

mod earlier;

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
    base::{clock, names, rules::Rules, step::Stop},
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
    retention::{KeptUntil, OpenQuestion, ReasonToKeep, refuse_kept, strength, terms, waiting},
    selector::QueryMatcher,
};

/// The most items, or activities, whose reasons are cached at a time.
const REMEMBERED_MAX: usize = 4096;

/// Looks up the reasons to keep items, in one state of the rows. Holds by query are read once and reasons are cached,
/// so use one value for a whole list or batch.
pub struct ReasonsToKeep<'a, R: ?Sized> {
    rows: &'a R,
    rules: Rules,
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
        let (holds, clock) = (hold::by_query(rows)?, clock::read(rows)?);
        Ok(Self {
            rows,
            rules: Rules::read(rows)?,
            t: clock.t,
            // Take the earlier clock, so that one clock that runs ahead expires nothing.
            now: clock.t.min(clock.wall),
            by_query: holds.iter().flat_map(|hold| hold.queries.iter().map(|_| held(hold))).collect(),
            selector: QueryMatcher::new(rows, holds.into_iter().flat_map(|hold| hold.queries))?,
            of_items: RefCell::default(),
            of_activities: RefCell::default(),
            last_recording: RefCell::default(),
        })
    }

    /// Everything that keeps an item: first its own reasons, beginning with the floor. Terms that have ended are listed
    /// too.
    pub fn of(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let mut kept =
            if self.rules.keeps_beyond_removal() { self.of_recording(id, item)? } else { self.earlier_of(id, item)? };
        kept.retain(|one| !one.is_waiting() || one.until.is_none_or(|until| self.now < until));
        Ok(kept)
    }

    /// Refuses the disposal of an item if any reason keeps the item at `now`.
    pub fn refuse(&self, id: ItemId, item: &ItemRow, now: UnixMillis) -> Result<(), Stop> {
        refuse_kept(self.rows, id, item, &self.of(id, item)?, now)
    }

    /// The holds that stand over an item.
    pub fn holds(&self, id: ItemId, item: &ItemRow) -> Result<Vec<HoldId>, RowError> {
        Ok(self.of(id, item)?.iter().filter_map(|one| one.by.hold().cloned()).collect())
    }

    pub(crate) const fn rows(&self) -> &'a R {
        self.rows
    }

    /// The time by which expiry is judged, whether or not the clock can be trusted.
    pub(crate) const fn now(&self) -> UnixMillis {
        self.now
    }

    pub(crate) fn recording(&self, id: ItemId) -> Result<Rc<Recording>, RowError> {
        if !self.last_recording.borrow().is_of(id) {
            self.last_recording.replace(Rc::new(Recording::of(self.rows, id)?));
        }
        Ok(self.last_recording.borrow().clone())
    }

    /// An item's own terms and holds and, for a paper, the strongest reason that keeps its footage.
    pub(super) fn terms(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let own = |id, item: &ItemRow| {
            let all = match self.rules.keeps_beyond_removal() {
                true => self.of_stored(id, item)?,
                false => self.earlier_own(id, item, true)?,
            };
            Ok(all.into_iter().filter(|one| !one.is_waiting()))
        };
        let mut longest = None::<KeptUntil>;
        for footage in self.footage([id])? {
            let Some(row) = ITEMS.read(self.rows, &footage)? else { continue };
            let strongest = own(footage, &row)?.max_by_key(strength);
            if let Some(one) = strongest.filter(|one| longest.as_ref().is_none_or(|was| strength(was) < strength(one)))
            {
                longest = Some(KeptUntil { by: ReasonToKeep::Footage(footage, Box::new(one.by)), ..one });
            }
        }
        own(id, item).map(|own| own.chain(longest).collect())
    }

    fn of_recording(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let recording = self.recording(id)?;
        let mut kept = remembered(&self.of_items, &id, || self.of_stored(id, item))?.to_vec();
        kept.extend(self.suspicions(id, &recording)?);

        // Each reason is listed once, with the item for which it lasts longest.
        let lasts = |one: &KeptUntil| (one.until.is_none(), one.until);
        let mut longest = BTreeMap::<ReasonToKeep, (ItemId, KeptUntil)>::new();
        for other in self.others(id, &recording)? {
            for one in remembered(&self.of_items, &other, || self.of_member(other))?.iter() {
                let is_new = |known: &KeptUntil| known.by.root() != one.by.root() || lasts(known) < lasts(one);
                if kept.iter().chain(longest.get(one.by.root()).map(|(_, known)| known)).all(is_new) {
                    longest.insert(one.by.root().clone(), (other, one.clone()));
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
    fn suspicions(&self, id: ItemId, recording: &Recording) -> Result<Vec<KeptUntil>, RowError> {
        let own = protection::within(self.rows, recording)?;
        let mut kept: Vec<_> = own.suspicions().map(|seq| OpenQuestion::Secret.of(id, seq)).collect();
        for (seq, other) in protection::suspected_beside(self.rows, recording, &own)? {
            let waits = OpenQuestion::Secret.of(other, seq);
            kept.push(KeptUntil { by: ReasonToKeep::Recording(other, Box::new(waits.by)), ..waits });
        }
        Ok(kept)
    }

    /// The items whose reasons count for this one: the rest of its recording and, for a paper, the recordings that it is about.
    fn others(&self, id: ItemId, recording: &Recording) -> Result<BTreeSet<ItemId>, RowError> {
        let mut others: BTreeSet<_> = recording.members().collect();
        // Skip parts, although they are filed as papers too: following a part to its footage could join two recordings.
        let papers = recording.iter().filter(|(_, member)| member.kin != MemberRelation::Part).map(|(paper, _)| paper);
        for footage in self.footage(papers)?.into_iter().filter(|footage| recording.member(*footage).is_none()) {
            others.extend(self.recording(footage)?.members());
        }
        others.remove(&id);
        Ok(others)
    }

    /// The items that these papers are about. A paper may be about a paper.
    fn footage(&self, papers: impl IntoIterator<Item = ItemId>) -> Result<Vec<ItemId>, RowError> {
        let mut open = Vec::from_iter(papers);
        let (mut seen, mut found) = (BTreeSet::from_iter(open.clone()), Vec::new());
        while let Some(next) = open.pop() {
            for id in paper::footage(self.rows, next)?.into_iter().filter(|id| seen.insert(*id)) {
                open.push(id);
                found.push(id);
            }
        }
        Ok(found)
    }

    /// The reasons that apply to one item itself, whether it is stored or gone.
    fn of_member(&self, id: ItemId) -> Result<Vec<KeptUntil>, RowError> {
        let Some(ItemForReports { item, gone }) = trace::read(self.rows, id)? else { return Ok(Vec::new()) };
        if gone.is_none() {
            return self.of_stored(id, &item);
        }
        let mut kept = match gone::obligations(self.rows, id)? {
            Some(obligations) => self.of_removed(id, &item, &obligations)?,
            None => self.of_disposed(id, &item)?,
        };
        kept.extend(gone::holds(self.rows, id)?.iter().map(held));
        Ok(kept)
    }

    fn of_stored(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let mut kept = self.decided(id, item)?;
        kept.extend(waiting::first(self.rows, id, item)?);
        kept.extend(waiting::asked(self.rows, id)?);
        kept.extend(waiting::of_item(self.rows, id, item)?);
        Ok(kept)
    }

    /// Its minimum retention has run out. Its holds and cases still count, so that they keep the footage if that comes again.
    fn of_disposed(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let mut kept = self.decided(id, item)?;
        kept.retain(|one| !matches!(one.by, ReasonToKeep::Floor | ReasonToKeep::Taken(..)));
        Ok(kept)
    }

    /// A removal waits for nothing, so all that kept the item still stands. Its name and labels have gone with it, and
    /// only its obligations tell which holds had matched those.
    fn of_removed(
        &self,
        id: ItemId,
        item: &ItemRow,
        obligations: &[InheritedObligation],
    ) -> Result<Vec<KeptUntil>, RowError> {
        let mut kept = self.decided(id, item)?;
        let had_matched = |hold: &&KeptUntil| obligations.iter().any(|obligation| obligation.seq == hold.seq);
        kept.extend(self.by_query.iter().filter(had_matched).cloned());
        kept.extend(waiting::for_head(self.rows, id)?);
        Ok(kept)
    }

    /// The terms and holds of an item, and the open questions of its activities and cases.
    fn decided(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let rows = self.rows;
        let mut activities = shared::activities_of(rows, id, item)?;
        activities.extend(paper::activities(rows, id)?);
        let mut cases = case::ever_of_item(rows, id)?;
        cases.extend(self.claimed_case(item)?);
        let owners = self.selector.owners(rows, id, item)?;

        let mut kept = terms::of(rows, (id, item), &owners, &activities, &cases, self.t)?;
        kept.extend(self.held((id, item), &activities, &cases)?);
        kept.extend(waiting::around(rows, id, &activities, &cases)?);
        Ok(kept)
    }

    fn held(
        &self,
        (id, item): (ItemId, &ItemRow),
        activities: &BTreeSet<ActivityId>,
        cases: &[(CaseRow, BindingRow)],
    ) -> Result<Vec<KeptUntil>, RowError> {
        // A hold on a case covers what was ever bound to it: correcting a binding takes nothing out of a hold.
        let naming = hold::naming(self.rows, id, activities, cases.iter().map(|(case, _)| &case.id))?;
        let mut holds: Vec<_> = naming.iter().map(held).collect();
        let selecting = self.selector.selecting(self.rows, (id, item), activities)?;
        holds.extend(selecting.into_iter().map(|index| self.by_query[index].clone()));
        for activity in activities {
            let later = remembered(&self.of_activities, activity, || self.named_before(activity))?;
            let is_own = |one: &KeptUntil| matches!(one.by, ReasonToKeep::Recording(of, _) if of == id);
            holds.extend(later.iter().filter(|one| !is_own(one)).cloned());
        }
        holds.sort_by(|one, other| one.by.cmp(&other.by));
        holds.dedup();
        Ok(holds)
    }

    /// The holds and triggers that were put on items before those items were known to belong to this activity.
    fn named_before(&self, activity: &ActivityId) -> Result<Vec<KeptUntil>, RowError> {
        let (rows, mut kept) = (self.rows, Vec::new());
        for id in NAMED_BY_ACTIVITY.values(rows, activity)? {
            // A hold or trigger from after the item joined the activity has already chosen whether to cover the
            // activity.
            let known_since = ACTIVITY_ITEMS.read(rows, &(activity.clone(), id))?.map(|attached| attached.seq);
            let reaches = |seq: RecordSeq| -> Result<bool, RowError> {
                Ok(known_since.is_none_or(|since| seq < since) && ONLY_THIS.read(rows, (id, seq))?.is_none())
            };
            for hold in hold::naming(rows, id, &BTreeSet::new(), [])? {
                kept.extend(
                    (!hold.id.as_str().starts_with(hold::OF_REQUEST) && reaches(hold.seq)?).then(|| held(&hold)),
                );
            }
            for one in keeping::triggers(rows, &shared::triggers_through(rows, id)?, self.t)? {
                let by = ReasonToKeep::Recording(
                    id,
                    Box::new(ReasonToKeep::Trigger(one.code.clone(), one.basis.clone(), None)),
                );
                kept.extend(reaches(one.seq)?.then_some(KeptUntil { by, until: None, seq: one.seq }));
            }
        }
        kept.dedup();
        Ok(kept)
    }

    /// The case that an imported item had in the old system. The item is bound to the case only on leaving quarantine,
    /// but the case must keep the item meanwhile.
    fn claimed_case(&self, item: &ItemRow) -> Result<Option<(CaseRow, BindingRow)>, RowError> {
        let waits = item.quarantined && item.description.is_taken_over();
        let number = item.description.labels.get(takeover::CASE).filter(|_| waits);
        let Some(number) = number.and_then(|number| number.parse::<CaseId>().ok()) else { return Ok(None) };
        let number = case::number::current(self.rows, &names::registered(self.rows, &CASES, &number)?)?;
        let binding = BindingRow { by: item.sent_by.clone(), seq: item.seq, corrected: None };
        Ok(CASES.read(self.rows, &number)?.map(|case| (case, binding)))
    }
}

fn held(hold: &HoldRow) -> KeptUntil {
    KeptUntil { by: ReasonToKeep::Hold(hold.id.clone(), hold.authority.clone()), until: None, seq: hold.seq }
}

fn remembered<K: Ord + Clone>(
    known: &Remembered<K>,
    key: &K,
    read: impl FnOnce() -> Result<Vec<KeptUntil>, RowError>,
) -> Result<Rc<[KeptUntil]>, RowError> {
    if let Some(kept) = known.borrow().get(key) {
        return Ok(kept.clone());
    }
    let (kept, mut known) = (Rc::<[KeptUntil]>::from(read()?), known.borrow_mut());
    if known.len() == REMEMBERED_MAX {
        known.clear();
    }
    known.insert(key.clone(), kept.clone());
    Ok(kept)
}
