//! Limits on incoming request bodies. A unary call is buffered until it is complete, so it must arrive before a
//! deadline, and counts against the [budget](crate::budget).

pub(crate) mod weight;

use std::{sync::Arc, time::Duration};

use axum::{body::Body, extract::Request};
use bytes::Bytes;
use futures::{Stream, StreamExt, stream};
use prost_reflect::MessageDescriptor;
use strongroom_proto::status;
use strongroom_types::{limits, msg};
use tokio::time::Instant;
use tonic::Status;

use crate::{budget::Claim, descriptors::DESCRIPTORS};

/// Wraps the body of a gRPC call so that it fails when it times out, or when its bytes or its [weight] exceed the memory
/// budget.
pub(crate) fn with_time_and_memory_limits(claim: &Arc<Claim>, request: Request) -> Request {
    let uri = request.uri().clone();
    let held = Arc::clone(claim);
    let mut scale = weight::Scale::new(move || request_descriptor(uri.path()));
    let weighed = move |piece: Result<Bytes, Status>| {
        let piece = piece?;
        let taken = scale.weigh_piece(&piece).and_then(|weight| held.add_decoding_weight(weight));
        taken.map(|()| piece).map_err(|refusal| status::from_refusal(&refusal))
    };
    request.map(|body| Body::from_stream(limit_body_stream(Arc::clone(claim), body.into_data_stream()).map(weighed)))
}

/// The type of the request of the call at `/package.Service/Method`.
fn request_descriptor(path: &str) -> Option<MessageDescriptor> {
    let (service, name) = path.strip_prefix('/')?.split_once('/')?;
    DESCRIPTORS
        .get_service_by_name(service)?
        .methods()
        .find(|method| method.name() == name)
        .map(|method| method.input())
}

/// The pieces of a body, under the limits of time and bytes.
pub(crate) fn limit_body_stream<E: std::fmt::Display + Send>(
    claim: Arc<Claim>,
    pieces: impl Stream<Item = Result<Bytes, E>> + Send + Unpin,
) -> impl Stream<Item = Result<Bytes, Status>> + Send {
    let until = Instant::now() + Duration::from_millis(limits::CALL_RECEIVED_MS);
    let time_for = |bytes: usize| Duration::from_millis(bytes as u64 * 1000 / limits::CALL_BYTES_PER_SECOND_MIN);
    stream::unfold(Some((pieces, claim, until)), move |state| async move {
        let (mut pieces, claim, until) = state?;
        let piece = match tokio::time::timeout_at(until, pieces.next()).await {
            Ok(None) => return None,
            Ok(Some(Ok(piece))) => claim
                .reserve_for_received_bytes(piece.len())
                .map(|()| piece)
                .map_err(|refusal| status::from_refusal(&refusal)),
            Ok(Some(Err(error))) => {
                Err(status::non_refusal_status(tonic::Code::Cancelled, &msg!("call-body-interrupted", error)))
            }
            Err(_) => Err(status::non_refusal_status(tonic::Code::DeadlineExceeded, &msg!("call-body-timeout"))),
        };
        // Each piece that arrives extends the deadline: a slow link does not end a call, but a silent one does.
        let rest = piece.as_ref().ok().map(|piece| until + time_for(piece.len()));
        Some((piece, rest.map(|until| (pieces, claim, until))))
    })
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use strongroom_types::{KeyHash, Reason};
    use tonic::Code;

    use super::*;
    use crate::budget::Budget;
    use crate::config::MEMORY_BUDGET_BYTES_MIN;

    const KEY: KeyHash = KeyHash::new([1; 32]);
    /// The most that one caller can receive under the smallest budget.
    const SHARE_BYTES: usize = 16 << 20;

    fn single_piece_body(bytes: usize) -> impl Stream<Item = Result<Bytes, Infallible>> + Send + Unpin {
        stream::iter([Ok(Bytes::from(vec![0; bytes]))])
    }

    async fn refusal_of_one_byte_body(budget: &Arc<Budget>) -> Option<Reason> {
        let first = Box::pin(limit_body_stream(budget.empty_claim_for_call(KEY), single_piece_body(1)))
            .next()
            .await
            .expect("a piece or an error");
        first.err().map(|status| status::to_refusal(&status).reason)
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_does_not_end_is_ended_and_gives_back_what_it_held() {
        let budget = Budget::new(MEMORY_BUDGET_BYTES_MIN, 0);
        let mut call = Box::pin(limit_body_stream(
            budget.empty_claim_for_call(KEY),
            single_piece_body(SHARE_BYTES).chain(stream::pending()),
        ));
        assert_eq!(call.next().await.expect("a piece").expect("there is room").len(), SHARE_BYTES);
        assert_eq!(refusal_of_one_byte_body(&budget).await, Some(Reason::Overloaded));
        let ended = call.next().await.expect("an error").expect_err("it took too long");
        assert_eq!(ended.code(), Code::DeadlineExceeded);
        assert!(call.next().await.is_none());
        assert_eq!(refusal_of_one_byte_body(&budget).await, None);
    }

    #[tokio::test]
    async fn what_has_come_is_held_until_the_call_is_answered() {
        let budget = Budget::new(MEMORY_BUDGET_BYTES_MIN, 0);
        let call = budget.empty_claim_for_call(KEY);
        let pieces: Vec<_> = limit_body_stream(Arc::clone(&call), single_piece_body(SHARE_BYTES)).collect().await;
        assert!(pieces.iter().all(Result::is_ok));
        assert_eq!(refusal_of_one_byte_body(&budget).await, Some(Reason::Overloaded), "a handler works with it");
        drop(call);
        assert_eq!(refusal_of_one_byte_body(&budget).await, None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_over_a_slow_link_has_the_time_that_its_bytes_take() {
        const PIECE_BYTES: usize = 32 << 10;
        // 5 KiB/s: three and a half minutes for 1 MiB.
        let pieces = stream::iter(0..32).then(|_| async {
            tokio::time::sleep(Duration::from_millis(6400)).await;
            Ok::<_, Infallible>(Bytes::from(vec![0; PIECE_BYTES]))
        });
        let pieces: Vec<_> =
            limit_body_stream(Budget::new(MEMORY_BUDGET_BYTES_MIN, 0).empty_claim_for_call(KEY), pieces.boxed())
                .collect()
                .await;
        assert_eq!(pieces.iter().filter(|piece| piece.is_ok()).count(), 32);
        assert_eq!(pieces.len(), 32);
    }
}
