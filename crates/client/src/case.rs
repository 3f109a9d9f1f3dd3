//! Asks for the evidence of a whole case.

use std::collections::BTreeSet;

use bytes::Bytes;
use strongroom_proto::case::ListCaseItemsRequest;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_proto::request;
use strongroom_types::states::{Class, RestrictionKind};
use strongroom_types::{Joint, Message, Refusal, msg};

use crate::{Client, ClientError};

impl Client {
    /// The items that are evidence of a case now: not those bound by mistake, and not those that are gone. Fails if
    /// there is none.
    pub async fn fetch_case_evidence(&self, case: &str) -> Result<Vec<Bytes>, ClientError> {
        let bound = self.list(request!(ListCaseItemsRequest { case_id: case }), usize::MAX).await?.rows;
        let items: Vec<_> = bound
            .into_iter()
            .filter(|one| one.correction_id.is_empty() && one.gone.is_empty())
            .map(|one| one.item_id)
            .collect();
        if items.is_empty() {
            Err(ClientError::Refused(Refusal::invalid(msg!("case-has-no-items", case))))
        } else {
            Ok(items)
        }
    }

    /// [`Self::fetch_case_evidence`], each item followed by what was derived from it: transcripts, clips, stills and copies. Second, a
    /// warning for each item that nobody should get unasked: secrets, and derived items that are withdrawn, lost or in quarantine,
    /// were taken out of the case, or have a restriction or class that their original lacks. One more names the items that
    /// are gone, and one the companions that are not bound themselves. Fails if nothing else is left.
    pub async fn fetch_evidence_with_derived(&self, case: &str) -> Result<(Vec<Bytes>, Vec<Message>), ClientError> {
        let bindings = self.list(request!(ListCaseItemsRequest { case_id: case }), usize::MAX).await?.rows;
        let ever: BTreeSet<_> = bindings.iter().map(|one| one.item_id.clone()).collect();
        let (bound, gone): (Vec<_>, Vec<_>) =
            bindings.into_iter().filter(|one| one.correction_id.is_empty()).partition(|one| one.gone.is_empty());
        let bound: Vec<_> = bound.into_iter().map(|one| one.item_id).collect();
        let show = async |item_id| {
            Box::pin(self.ask(ShowItemRequest { item_id })).await.map(|shown| shown.item.unwrap_or_default())
        };
        let mut all = Vec::new();
        let mut left_out = Vec::new();
        let mut sort = |one: &Item, goes_along: bool| {
            let item = hex::encode(&one.item_id);
            if one.restriction() == Some(RestrictionKind::SuspectedSecret) || one.class() == Some(Class::StateSecret) {
                left_out.push(msg!("secret-item-left-out", item));
            } else if goes_along {
                all.push(one.item_id.clone());
            } else {
                left_out.push(msg!("derived-item-left-out", item));
            }
        };
        let mut others = BTreeSet::new();
        for id in &bound {
            let original = show(id.clone()).await?;
            sort(&original, original.withdrawn_record_seq == 0);
            let is_other = |id: &Bytes| !ever.contains(id) && !original.derived_item_ids.contains(id);
            others.extend(original.recording_item_ids.iter().filter(|id| is_other(id)).cloned());
            for id in original.derived_item_ids.iter().filter(|id| !bound.contains(id)) {
                let made = show(id.clone()).await?;
                let is_as_open = [(&made.restriction, &original.restriction), (&made.class, &original.class)]
                    .iter()
                    .all(|(own, of_original)| own.is_empty() || own == of_original)
                    && made.classes.iter().all(|class| original.classes.contains(class));
                let is_usable = !made.quarantined && made.loss.is_none() && made.withdrawn_record_seq == 0;
                sort(&made, is_as_open && is_usable && !ever.contains(id));
            }
        }
        let mut companions = Vec::new();
        for id in others {
            let other = show(id).await?;
            if other.media.is_some_and(|media| media.companion) {
                companions.push(hex::encode(other.item_id));
            }
        }
        if !companions.is_empty() {
            left_out.push(msg!("companions-left-out", items = Joint::Comma.join(companions)));
        }
        if !gone.is_empty() {
            let items = Joint::Comma.join(gone.iter().map(|one| hex::encode(&one.item_id)));
            left_out.push(msg!("gone-items-left-out", items));
        }
        if all.is_empty() {
            let refusal = Refusal::invalid(msg!("case-has-no-items", case));
            return Err(ClientError::Refused(Refusal { remedy: Joint::Line.join(left_out), ..refusal }));
        }
        Ok((all, left_out.into_iter().map(|why| msg!("left-out-warning", why)).collect()))
    }
}
