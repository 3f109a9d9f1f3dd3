//! Asks for the evidence of a whole case.

use bytes::Bytes;
use strongroom_proto::case::ListCaseItemsRequest;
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
}
