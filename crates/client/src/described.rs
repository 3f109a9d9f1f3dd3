//! Asks what an item shows, so that it can be named to people.

use strongroom_proto::search::{Hit, SearchItemsRequest};

use crate::{Client, ClientError};

impl Client {
    /// The item with its party, matter, officers, cases and corrected start. None if it is gone or out of the caller's
    /// reach: unlike asking the catalogue for it, a search then leaves no refusal in the caller's name.
    pub async fn fetch_search_hit(&self, item_id: &[u8]) -> Result<Option<Hit>, ClientError> {
        let found = Box::pin(self.ask(SearchItemsRequest { text: hex::encode(item_id), ..Default::default() })).await?;
        Ok(found.hits.into_iter().find(|hit| hit.item.as_ref().is_some_and(|item| item.item_id == item_id)))
    }
}
