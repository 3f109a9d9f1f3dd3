//! The reasons to keep an item under rules versions 1 to 6. Frozen: the replayed logs depend on it.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_types::{
    ItemId,
    rows::{RowError, Rows},
};

use super::{ReasonsToKeep, held, remembered};
use crate::{
    item::{ItemRow, recording::MemberRelation, trace},
    keeping::{case, hold, paper, protection, shared},
    retention::{KeptUntil, OpenQuestion, ReasonToKeep, terms, waiting},
};

impl<R: Rows + ?Sized> ReasonsToKeep<'_, R> {
    pub(super) fn earlier_of(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        if self.rules.protects_recordings() {
            return self.earlier_of_recording(id, item);
        }
        let mut kept = [self.terms(id, item)?, waiting::first(self.rows, id, item)?].concat();
        for asked in [id].into_iter().chain(paper::footage(self.rows, id)?).filter(|_| self.rules.knows_standings()) {
            kept.extend(waiting::asked(self.rows, asked)?);
        }
        Ok(kept)
    }

    fn earlier_of_recording(&self, id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
        let recording = self.recording(id)?;
        let mut kept = remembered(&self.of_items, &id, || self.earlier_own(id, item, true))?.to_vec();
        let own = protection::within(self.rows, &recording)?;
        kept.extend(own.suspicions().map(|seq| OpenQuestion::Secret.of(id, seq)));
        for (seq, other) in protection::suspected_beside(self.rows, &recording, &own)? {
            let waits = OpenQuestion::Secret.of(other, seq);
            kept.push(KeptUntil { by: ReasonToKeep::Recording(other, Box::new(waits.by)), ..waits });
        }

        let mut others: BTreeSet<_> = recording.members().collect();
        // Skip parts, although they are filed as papers too: following a part to its footage could join two recordings.
        let papers = recording.iter().filter(|(_, member)| member.kin != MemberRelation::Part).map(|(paper, _)| paper);
        for footage in self.footage(papers)?.into_iter().filter(|footage| recording.member(*footage).is_none()) {
            others.extend(self.recording(footage)?.members());
        }
        others.remove(&id);
        // Each reason is listed once, with the item for which it lasts longest.
        let lasts = |one: &KeptUntil| (one.until.is_none(), one.until);
        let mut longest = BTreeMap::<ReasonToKeep, (ItemId, KeptUntil)>::new();
        for other in others {
            let read = || {
                trace::read(self.rows, other)?
                    .map_or(Ok(Vec::new()), |it| self.earlier_own(other, &it.item, it.gone.is_none()))
            };
            for one in remembered(&self.of_items, &other, read)?.iter() {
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

    /// The reasons that apply to the item itself. An erased item has no minimum retention and no open questions of its
    /// own, but its holds and cases still count, so that they keep the footage if it is uploaded again.
    pub(super) fn earlier_own(&self, id: ItemId, item: &ItemRow, is_stored: bool) -> Result<Vec<KeptUntil>, RowError> {
        let rows = self.rows;
        let mut activities = shared::activities_of(rows, id, item)?;
        activities.extend(paper::activities(rows, id)?);
        let mut cases = case::ever_of_item(rows, id)?;
        cases.extend(self.claimed_case(item)?.filter(|_| self.rules.protects_recordings()));
        let mut kept =
            terms::of(rows, (id, item), &self.selector.owners(rows, id, item)?, &activities, &cases, self.t)?;
        kept.retain(|one| is_stored || !matches!(one.by, ReasonToKeep::Floor | ReasonToKeep::Taken(..)));

        // A hold on a case covers what was ever bound to it: correcting a binding takes nothing out of a hold.
        let mut holds: Vec<_> =
            hold::naming(rows, id, &activities, cases.iter().map(|(case, _)| &case.id))?.iter().map(held).collect();
        let selecting = self.selector.selecting(rows, (id, item), &activities)?;
        holds.extend(selecting.into_iter().map(|index| self.by_query[index].clone()));
        for activity in activities.iter().filter(|_| self.rules.protects_recordings()) {
            let later = remembered(&self.of_activities, activity, || self.named_before(activity))?;
            holds.extend(
                later.iter().filter(|one| !matches!(one.by, ReasonToKeep::Recording(of, _) if of == id)).cloned(),
            );
        }
        holds.sort_by(|one, other| one.by.cmp(&other.by));
        holds.dedup();
        kept.extend(holds);

        if self.rules.protects_recordings() {
            kept.extend(waiting::around(rows, id, &activities, &cases)?);
            if is_stored {
                kept.extend(
                    [waiting::first(rows, id, item)?, waiting::asked(rows, id)?, waiting::of_item(rows, id, item)?]
                        .concat(),
                );
            }
        }
        Ok(kept)
    }
}
