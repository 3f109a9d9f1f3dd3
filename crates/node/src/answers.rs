//! An answer counts against the [budget](crate::budget) until it is sent, so a client that reads none cannot fill the node.

use axum::{body::Body, http::HeaderMap, response::Response};
use bytes::Bytes;
use http_body::Frame;
use http_body_util::BodyExt as _;
use prost_reflect::{MessageDescriptor, MethodDescriptor};
use strongroom_types::Refusal;

use crate::{budget::Claim, edge::report_refusal_as_status};

/// A shorter answer is not counted: the share of calls bounds those.
const UNCOUNTED_BYTES_MAX: usize = 16 << 10;

/// What a call does. A change has been made by the time of its answer, so that is never refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    Reads,
    Changes,
}

impl Effect {
    /// A change has an idempotency key, or one for each entry of its batch.
    pub(crate) fn of_method(method: &MethodDescriptor) -> Self {
        let has_key = |message: &MessageDescriptor| message.get_field_by_name("idempotency_key").is_some();
        let input = method.input();
        let is_change = has_key(&input) || input.fields().any(|field| field.kind().as_message().is_some_and(has_key));
        if is_change { Self::Changes } else { Self::Reads }
    }
}

/// The transport drops this with the last byte that it sends, which may be long after the call has ended.
struct Counted {
    bytes: Bytes,
    _claim: Claim,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// The same bytes, which count against the holder of `call` for as long as they exist.
pub(crate) fn count_until_sent(call: &Claim, effect: Effect, bytes: Bytes) -> Result<Bytes, Refusal> {
    if bytes.len() <= UNCOUNTED_BYTES_MAX {
        return Ok(bytes);
    }
    let claim = call.empty_for_answer();
    match effect {
        Effect::Reads => claim.reserve_bytes(bytes.len() as u64)?,
        Effect::Changes => claim.add_bytes_unchecked(bytes.len() as u64),
    }
    Ok(Bytes::from_owner(Counted { bytes, _claim: claim }))
}

/// Counts the one message of a gRPC answer. If that does not fit, the refusal ends the answer in its place.
pub(crate) fn count_grpc_message(call: Claim, effect: Effect, response: Response) -> Response {
    let count = move |frame: Frame<Bytes>| match frame.into_data().map(|bytes| count_until_sent(&call, effect, bytes)) {
        Ok(Ok(bytes)) => Frame::data(bytes),
        Ok(Err(refusal)) => {
            let mut trailers = HeaderMap::new();
            report_refusal_as_status(&refusal).add_header(&mut trailers).expect("a refusal fits into headers");
            Frame::trailers(trailers)
        }
        Err(trailers) => trailers,
    };
    response.map(|body| Body::new(body.map_frame(count)))
}

#[cfg(test)]
mod tests {
    use strongroom_proto::status::to_refusal;
    use strongroom_types::{KeyHash, Reason};
    use tonic::Status;

    use super::*;
    use crate::{budget::Budget, config::MEMORY_BUDGET_BYTES_MIN, json_api::client_service_descriptors};

    #[tokio::test]
    async fn unsent_answers_use_up_the_share_of_their_key_and_of_no_other() {
        let budget = Budget::new(MEMORY_BUDGET_BYTES_MIN, 0);
        let message = Bytes::from(vec![0; 4 << 20]);
        let first_frame = async |key: u8, effect| {
            let call = budget.empty_claim_for_call(KeyHash::new([key; 32])).empty_for_same_holder();
            let mut body = count_grpc_message(call, effect, Response::new(message.clone().into())).into_body();
            body.frame().await.expect("a frame").expect("no error")
        };
        let mut unsent = Vec::new();
        for _ in 0..4 {
            unsent.push(first_frame(1, Effect::Reads).await.into_data().expect("within its 16 MiB"));
        }
        let trailers = first_frame(1, Effect::Reads).await.into_trailers().expect("one too many");
        assert_eq!(to_refusal(&Status::from_header_map(&trailers).expect("a status")).reason, Reason::Overloaded);
        assert!(first_frame(2, Effect::Reads).await.is_data());
        assert!(first_frame(1, Effect::Changes).await.is_data());
        unsent.clear();
        assert!(first_frame(1, Effect::Reads).await.is_data());
    }

    #[test]
    fn a_batch_of_originals_is_a_change() {
        let effect = |name: &str| {
            let mut methods = client_service_descriptors().flat_map(|service| service.methods().collect::<Vec<_>>());
            Effect::of_method(&methods.find(|method| method.name() == name).expect("a call"))
        };
        assert_eq!(
            ["IngestOriginals", "PlaceHold", "ListHolds"].map(effect),
            [Effect::Changes, Effect::Changes, Effect::Reads]
        );
    }
}
