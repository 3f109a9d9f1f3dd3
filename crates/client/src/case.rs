//! Asks for the evidence of a whole case.

use bytes::Bytes;
use strongroom_proto::case::ListCaseItemsRequest;
use strongroom_proto::catalog::ShowItemRequest;
use strongroom_types::{Refusal, msg};

use crate::{Client, ClientError};

impl Client {
    /// The items that are evidence of a case now: not those bound by mistake, and not those that are gone.
    ///
    /// # Errors
    /// [`ClientError`], also where there is none.
    pub async fn evidence_of(&self, case: &str) -> Result<Vec<Bytes>, ClientError> {
        let bound =
            self.list(ListCaseItemsRequest { case_id: case.to_owned(), ..Default::default() }, usize::MAX).await?.rows;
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

    /// [`Self::evidence_of`], each item followed by what was derived from it: transcripts, clips, stills and copies.
    ///
    /// # Errors
    /// As there.
    pub async fn whole_case(&self, case: &str) -> Result<Vec<Bytes>, ClientError> {
        let (mut all, mut seen) = (Vec::new(), std::collections::BTreeSet::new());
        for item_id in self.evidence_of(case).await? {
            let shown =
                Box::pin(self.ask(ShowItemRequest { item_id: item_id.clone() })).await?.item.unwrap_or_default();
            all.extend([item_id].into_iter().chain(shown.derived_item_ids).filter(|id| seen.insert(id.clone())));
        }
        Ok(all)
    }
}
