//! Passes a JSON caller's call to the gRPC services in this process, behind the same guard as any other call.

use std::sync::Arc;

use axum::{Router, http::request::Parts};
use bytes::Bytes;
use futures::{Stream, stream};
use strongroom_net::listen::caller_identity;
use strongroom_proto::rpc;
use tonic::{Status, Streaming};
use tower::ServiceExt as _;

use crate::{budget::Claim, edge::Edge};

pub(super) type Pieces = stream::BoxStream<'static, Result<Bytes, Status>>;

#[derive(Clone)]
pub(crate) struct JsonApi {
    pub(crate) edge: Edge,
    /// The services behind their guard.
    pub(crate) grpc: Router,
}

impl JsonApi {
    /// Checks the caller as the guard does, before anything of the body is read.
    pub(super) async fn admit_caller(&self, head: &Parts) -> Result<Arc<Claim>, Status> {
        let caller = caller_identity(&head.extensions)?;
        self.edge.admit_caller(&caller).await?;
        Ok(self.edge.budget.empty_claim_for_call(caller.key))
    }

    /// Makes the gRPC call of this path with these encoded messages, as the caller of `head`.
    pub(super) async fn call_grpc(
        &self,
        head: &Parts,
        path: &str,
        messages: impl Stream<Item = Result<Bytes, Status>> + Send + 'static,
    ) -> Result<Streaming<Bytes>, Status> {
        let mut request = rpc::build_in_process_request(path, messages)?;
        *request.extensions_mut() = head.extensions.clone();
        let ours = head.headers.iter().filter(|(name, _)| name.as_str().starts_with("strongroom-"));
        request.headers_mut().extend(ours.map(|(name, value)| (name.clone(), value.clone())));
        let Ok(response) = self.grpc.clone().oneshot(request).await;
        rpc::in_process_answer_stream(response)
    }
}
