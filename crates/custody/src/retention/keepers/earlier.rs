//! The reasons to keep an item under rules versions 1 to 6. Frozen: the replayed logs depend on it.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_types::{
    ItemId,
    rows::{RowError, Rows},
};

use super::{ReasonsToKeep, cached_or_read, reason_of_hold};
use crate::{
    item::{ItemRow, recording::MemberRelation, trace},
    keeping::{case, hold, paper, protection, shared},
    retention::{KeptUntil, OpenQuestion, ReasonToKeep, terms, waiting},
};

impl<R: Rows + ?Sized> ReasonsToKeep<'_, R> {
    pub(super) fn legacy_reasons_for_item(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        if self.rules.protects_whole_recordings() {
            return self.legacy_recording_reasons(id, item);
        }
        let mut kept =
            [self.terms_and_holds(id, item)?, waiting::quarantine_and_mark_reasons(self.rows, id, item)?].concat();
        let footage = paper::footage_of_paper(self.rows, id)?;
        if self.rules.tracks_item_status_and_holder_copies() {
            for asked in [id].into_iter().chain(footage) {
                kept.extend(waiting::request_and_list_reasons(self.rows, asked)?);
            }
        }
        Ok(kept)
    }

    fn legacy_recording_reasons(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let recording = self.load_recording_cached(id)?;
        let mut kept = cached_or_read(&self.of_items, &id, || self.legacy_own_reasons(id, item, true))?.to_vec();
        let own = protection::protection_in_recording(self.rows, &recording)?;
        kept.extend(own.suspected_secret_seqs().map(|seq| OpenQuestion::Secret.into_reason(id, seq)));
        for (seq, other) in protection::suspicions_left_on_members(self.rows, &recording, &own)? {
            let waits = OpenQuestion::Secret.into_reason(other, seq);
            kept.push(KeptUntil { by: ReasonToKeep::Recording(other, Box::new(waits.by)), ..waits });
        }

        let mut others: BTreeSet<_> = recording.members().collect();
        // Skip parts, although they are filed as papers too: following a part to its footage could join two recordings.
        let papers = recording.iter().filter(|(_, member)| member.kin != MemberRelation::Part).map(|(paper, _)| paper);
        for footage in
            self.footage_of_papers(papers)?.into_iter().filter(|footage| recording.member(*footage).is_none())
        {
            others.extend(self.load_recording_cached(footage)?.members());
        }
        others.remove(&id);
        // Each reason is listed once, with the item for which it lasts longest.
        let lasts = |one: &KeptUntil| (one.until.is_none(), one.until);
        let mut longest = BTreeMap::<ReasonToKeep, (ItemId, KeptUntil)>::new();
        for other in others {
            let read = || {
                trace::read_item_or_trace(self.rows, other)?
                    .map_or(Ok(Vec::new()), |it| self.legacy_own_reasons(other, &it.item, it.gone.is_none()))
            };
            for one in cached_or_read(&self.of_items, &other, read)?.iter() {
                let is_new =
                    |known: &KeptUntil| known.by.root_reason() != one.by.root_reason() || lasts(known) < lasts(one);
                if kept.iter().chain(longest.get(one.by.root_reason()).map(|(_, known)| known)).all(is_new) {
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

    /// The reasons that apply to the item itself. An erased item has no minimum retention and no open questions of its
    /// own, but its holds and cases still count, so that they keep the footage if it is uploaded again.
    pub(super) fn legacy_own_reasons(
        &self,
        id: ItemId,
        item: &ItemRow,
        is_stored: bool,
    ) -> Result<Vec<KeptUntil>, RowError> {
        let rows = self.rows;
        let mut activities = shared::all_activities_of_item(rows, id, item)?;
        activities.extend(paper::activities_of_paper(rows, id)?);
        let mut cases = case::all_bindings_of_item(rows, id)?;
        let imported = self.imported_case_awaiting_binding(item)?;
        if self.rules.protects_whole_recordings() {
            cases.extend(imported);
        }
        let mut kept = terms::item_terms(
            rows,
            (id, item),
            &self.selector.units_whose_minimum_applies(rows, id, item)?,
            &activities,
            &cases,
            self.t,
        )?;
        kept.retain(|one| is_stored || !matches!(one.by, ReasonToKeep::Floor | ReasonToKeep::Taken(..)));

        // A hold on a case covers what was ever bound to it: correcting a binding takes nothing out of a hold.
        let mut holds: Vec<_> =
            hold::holds_on_item_activity_or_case(rows, id, &activities, cases.iter().map(|(case, _)| &case.id))?
                .iter()
                .map(reason_of_hold)
                .collect();
        let selecting = self.selector.matching_query_indexes(rows, (id, item), &activities)?;
        holds.extend(selecting.into_iter().map(|index| self.by_query[index].clone()));
        if self.rules.protects_whole_recordings() {
            for activity in &activities {
                let later = cached_or_read(&self.of_activities, activity, || {
                    self.holds_and_triggers_via_joined_items(activity)
                })?;
                holds.extend(
                    later.iter().filter(|one| !matches!(one.by, ReasonToKeep::Recording(of, _) if of == id)).cloned(),
                );
            }
        }
        holds.sort_by(|one, other| one.by.cmp(&other.by));
        holds.dedup();
        kept.extend(holds);

        if self.rules.protects_whole_recordings() {
            kept.extend(waiting::questions_of_activities_and_cases(rows, id, &activities, &cases)?);
            if is_stored {
                kept.extend(
                    [
                        waiting::quarantine_and_mark_reasons(rows, id, item)?,
                        waiting::request_and_list_reasons(rows, id)?,
                        waiting::questions_of_item(rows, id, item)?,
                    ]
                    .concat(),
                );
            }
        }
        Ok(kept)
    }
}
