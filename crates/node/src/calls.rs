//! The calls under way on the client port, of which each key has a share.
//!
//! A call counts from its first header to the end of its answer, whatever it is or waits for. So this share also bounds a
//! client's watches, and what it has in the queues of commands and reads.

use axum::{
    body::Body,
    extract::{Request, State},
    http::Extensions,
    middleware::Next,
    response::Response,
};
use http_body_util::BodyExt as _;
use strongroom_net::{
    listen::caller_identity,
    shares::{Place, Shares},
};
use strongroom_types::{KeyHash, limits, msg};
use tonic::Status;

use crate::edge::report_refusal_as_status;

#[derive(Clone)]
pub(crate) struct Calls(Shares<KeyHash>);

impl Default for Calls {
    /// As many as the queue of commands holds, so that no key can fill that.
    fn default() -> Self {
        Self(Shares::new(limits::PROPOSER_QUEUE))
    }
}

impl Calls {
    pub(crate) fn take_place(&self, request: &Extensions) -> Result<Place<KeyHash>, Status> {
        let key = caller_identity(request)?.key;
        self.0.take(key).map_err(|used| report_refusal_as_status(&used.to_refusal(msg!("the-calls-under-way"))))
    }
}

/// Passes a gRPC call on, unless its key has its share.
pub(crate) async fn run_within_share(State(calls): State<Calls>, request: Request, next: Next) -> Response {
    match calls.take_place(request.extensions()) {
        Ok(place) => hold_until_sent(next.run(request).await, place),
        Err(refused) => refused.into_http(),
    }
}

/// Drops `held` when the answer's body has been sent, or is given up.
pub(crate) fn hold_until_sent(response: Response, held: impl Send + 'static) -> Response {
    response.map(|body| {
        Body::new(body.map_err(move |error| {
            let _held = &held;
            error
        }))
    })
}
