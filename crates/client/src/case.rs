//! Asks for the evidence of a whole case.

use std::collections::BTreeSet;

use bytes::Bytes;
use strongroom_proto::case::ListCaseItemsRequest;
use strongroom_proto::catalog::ShowItemRequest;
use strongroom_proto::request;
use strongroom_types::{Refusal, msg};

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

    /// [`Self::evidence_of`], each item followed by what was derived from it: transcripts, clips, stills and copies. Second, the
    /// derived items that nobody should get unasked: those that are withdrawn, lost or in quarantine, were taken out of the case, or have a
    /// restriction or class that their original lacks.
    pub async fn whole_case(&self, case: &str) -> Result<(Vec<Bytes>, Vec<Bytes>), ClientError> {
        let (bound, asked) = (self.evidence_of(case).await?, request!(ListCaseItemsRequest { case_id: case }));
        let ever: BTreeSet<_> = self.list(asked, usize::MAX).await?.rows.into_iter().map(|one| one.item_id).collect();
        let show = async |item_id| {
            Box::pin(self.ask(ShowItemRequest { item_id })).await.map(|shown| shown.item.unwrap_or_default())
        };
        let (mut all, mut left_out) = (Vec::new(), Vec::new());
        for id in &bound {
            let original = show(id.clone()).await?;
            if original.withdrawn_record_seq == 0 { &mut all } else { &mut left_out }.push(id.clone());
            for id in original.derived_item_ids.iter().filter(|id| !bound.contains(id)) {
                let made = show(id.clone()).await?;
                let is_as_open = [(&made.restriction, &original.restriction), (&made.class, &original.class)]
                    .iter()
                    .all(|(own, of_original)| own.is_empty() || own == of_original);
                let is_usable = !made.quarantined && made.loss.is_none() && made.withdrawn_record_seq == 0;
                let goes_along = is_as_open && is_usable && !ever.contains(id);
                if goes_along { &mut all } else { &mut left_out }.push(id.clone());
            }
        }
        Ok((all, left_out))
    }
}
