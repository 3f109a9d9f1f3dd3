//! Asks for the evidence of a whole case.

use std::collections::BTreeSet;

use bytes::Bytes;
use strongroom_proto::case::ListCaseItemsRequest;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_proto::request;
use strongroom_types::{Joint, Message, Refusal, msg};

use crate::{Client, ClientError};

impl Client {
    /// The items that are evidence of a case now: not those bound by mistake, and not those that are gone. Fails if
    /// there is none.
    pub async fn evidence_of(&self, case: &str) -> Result<Vec<Bytes>, ClientError> {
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

    /// [`Self::evidence_of`], each item followed by what was derived from it: transcripts, clips, stills and copies. Second, a
    /// warning for each item that nobody should get unasked: secrets, and derived items that are withdrawn, lost or in quarantine,
    /// were taken out of the case, or have a restriction or class that their original lacks. Fails if nothing else is left.
    pub async fn whole_case(&self, case: &str) -> Result<(Vec<Bytes>, Vec<Message>), ClientError> {
        let (bound, asked) = (self.evidence_of(case).await?, request!(ListCaseItemsRequest { case_id: case }));
        let ever: BTreeSet<_> = self.list(asked, usize::MAX).await?.rows.into_iter().map(|one| one.item_id).collect();
        let show = async |item_id| {
            Box::pin(self.ask(ShowItemRequest { item_id })).await.map(|shown| shown.item.unwrap_or_default())
        };
        let (mut all, mut left_out) = (Vec::new(), Vec::new());
        let mut sort = |one: &Item, goes_along: bool| {
            let item = hex::encode(&one.item_id);
            if one.restriction == "suspected-secret" || one.class == "state-secret" {
                left_out.push(msg!("secret-item-left-out", item));
            } else if goes_along {
                all.push(one.item_id.clone());
            } else {
                left_out.push(msg!("derived-item-left-out", item));
            }
        };
        for id in &bound {
            let original = show(id.clone()).await?;
            sort(&original, original.withdrawn_record_seq == 0);
            for id in original.derived_item_ids.iter().filter(|id| !bound.contains(id)) {
                let made = show(id.clone()).await?;
                let is_as_open = [(&made.restriction, &original.restriction), (&made.class, &original.class)]
                    .iter()
                    .all(|(own, of_original)| own.is_empty() || own == of_original);
                let is_usable = !made.quarantined && made.loss.is_none() && made.withdrawn_record_seq == 0;
                sort(&made, is_as_open && is_usable && !ever.contains(id));
            }
        }
        if all.is_empty() {
            let refusal = Refusal::invalid(msg!("case-has-no-items", case));
            return Err(ClientError::Refused(Refusal { remedy: Joint::Line.of(left_out), ..refusal }));
        }
        Ok((all, left_out))
    }
}
