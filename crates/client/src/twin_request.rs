//! Finds a request that was submitted twice.

use strongroom_proto::WireEnum as _;
use strongroom_proto::request::{ListRequestsRequest, Request, RequestState};

use crate::Client;

impl Client {
    /// The number of another pending request of the caller that asks for the same. Asking twice may be meant, so this
    /// only serves a warning, and a failure to look gives none.
    pub async fn find_duplicate_request(&self, request: &Request) -> Option<String> {
        let item_id = request.item_ids.first().cloned().unwrap_or_default();
        let state = RequestState::Pending.word().to_owned();
        let listed = self.ask(ListRequestsRequest { mine: true, item_id, state, ..Default::default() }).await.ok()?;
        let is_twin = |other: &Request| {
            other.request_id != request.request_id
                && (other.act, &other.item_ids, &other.fields) == (request.act, &request.item_ids, &request.fields)
        };
        listed.requests.into_iter().find(is_twin).map(|twin| twin.request_id)
    }
}
