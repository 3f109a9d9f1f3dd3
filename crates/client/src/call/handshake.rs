//! Keeps calls from nodes of earlier releases, which decide by other rules and may ignore a field without a word.
//!
//! A health check asks a node for its release before its first call, because it leaves no record. The node is asked again
//! after it has failed to answer. Every answer names the release too, so none from a node that went back is taken.

use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use strongroom_proto::{handshake::Release, rpc};
use tonic::{Request, Response, Status};

use super::{Client, Endpoint};
use crate::error::ClientError;

/// The cause of an attempt that failed because of the node's release.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the node runs an earlier release")]
pub(super) struct EarlierRelease(pub(super) Option<Release>);

impl Client {
    /// This client for the upgrade of a cluster: it calls nodes of earlier releases too. Those before 0.4.0 ignore a field
    /// that they do not know, and all record an unknown call as an attempt to delete.
    #[must_use]
    pub fn at_any_release(&self) -> Self {
        Self { takes_any_release: true, ..self.clone() }
    }

    /// Waits until a node answers, and gives its release. Nodes before 0.4.0 name none, nor do storage nodes of 0.4.0.
    pub async fn fetch_node_release(&self) -> Result<Option<Release>, ClientError> {
        let send = |to: Endpoint| {
            async move {
                let answer = self.check_health_and_release(&to).await?;
                let release = Release::from_headers(answer.metadata());
                Ok(answer.map(|_| release))
            }
            .boxed()
        };
        self.send_with_retries(Duration::ZERO, &send).await
    }

    /// Fails if this node must not get a call.
    pub(crate) async fn require_current_release(&self, endpoint: &Endpoint) -> Result<(), Status> {
        if self.takes_any_release || self.lock_current_nodes().contains(&endpoint.address) {
            return Ok(());
        }
        self.check_health_and_release(endpoint).await.map(drop)
    }

    /// Passes on an answer, unless a node of an earlier release gave it.
    pub(super) fn check_release_of_answer(
        &self,
        endpoint: &Endpoint,
        answer: Response<Bytes>,
    ) -> Result<Response<Bytes>, Status> {
        let release = Release::from_headers(answer.metadata());
        if release >= Some(Release::OWN) {
            self.lock_current_nodes().insert(endpoint.address.clone());
        } else if !self.takes_any_release {
            return Err(Status::from_error(Box::new(EarlierRelease(release))));
        }
        Ok(answer)
    }

    async fn check_health_and_release(&self, endpoint: &Endpoint) -> Result<Response<Bytes>, Status> {
        let request = Request::new(Bytes::new());
        let answer = rpc::call_unary_encoded(endpoint.channel.clone(), "/grpc.health.v1.Health/Check", request).await?;
        self.check_release_of_answer(endpoint, answer)
    }
}

#[cfg(test)]
mod tests;
