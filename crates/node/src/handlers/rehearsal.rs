//! Runs a call as a rehearsal, whose command is looked at and not committed.

use strongroom_proto::rpc::Call;
use tonic::Request;

use crate::edge::Intercepted;

/// A request of the same caller, whose command goes into `slot` and not into the log.
pub(super) fn build_intercepted_request<Q: Call>(head: &Request<()>, slot: &Intercepted, mut asked: Q) -> Request<Q> {
    asked.idempotency_key().into_iter().for_each(|key| "rehearsal".clone_into(key));
    let mut request = Request::from_parts(head.metadata().clone(), head.extensions().clone(), asked);
    request.extensions_mut().insert(slot.clone());
    request
}
