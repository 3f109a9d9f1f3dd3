//! What a storage node answers: shards and pings to catalogue nodes, the keeping of its disks to its steward, and to
//! clients only its health.

use std::sync::Arc;

use axum::{Router, extract::Request as HttpRequest, middleware, response::Response as HttpResponse};
use strongroom_proto::{
    handshake,
    peer::{IntroduceRequest, IntroduceResponse, KeepRequest, KeepResponse, PingRequest, PingResponse},
    rpc::{self, ServiceMethods},
    status,
};
use strongroom_shardstore::{CheckpointProof, DiskKeeper, ListedShard, PermitError};
use strongroom_types::{Cite, NodeId, Reason, Refusal, limits, msg, rows::encode};
use tonic::{Request, Response, Status, body::Body, service::Routes};

use super::{
    Storage,
    calls::{self, Call, Failed, Listed, Trusted},
};
use crate::{
    calls::{Calls, run_within_share},
    directory::Directory,
    introduction, node_headers, peer,
    remote_shards::ShardPort,
    site::{Disks, NotErased, Trust, attest},
};

/// A client that still has this address is sent on to the catalogue nodes.
pub(super) fn client_refusing_routes(node: NodeId, directory: Arc<Directory>, health: Routes) -> Routes {
    let refuse = move || async move {
        let what = msg!("storage-node-serves-no-clients", node);
        let refusal = Refusal::new(Reason::NoLeader, Cite::NONE, what, msg!("hint-call-catalogue-node"));
        status::from_refusal(&refusal).into_http::<axum::body::Body>()
    };
    let add_headers = middleware::map_response(move |mut answer: HttpResponse| {
        handshake::name_own_release(answer.headers_mut());
        node_headers::name_serving_nodes(answer.headers_mut(), &directory.nodes());
        std::future::ready(answer)
    });
    let within_share = middleware::from_fn_with_state(Calls::default(), run_within_share);
    Routes::from(health.into_axum_router().fallback(refuse).layer(within_share).layer(add_headers)).prepare()
}

pub(super) fn peer_routes(node: &Arc<Storage>) -> Router {
    let served = ServiceMethods::new([
        rpc::unary(node, |node, request: Request<PingRequest>| Box::pin(async move { node.answer_ping(&request) })),
        rpc::unary(node, |node, request: Request<IntroduceRequest>| {
            Box::pin(async move { node.answer_introduction(request) })
        }),
        rpc::unary(node, |node, request: Request<KeepRequest>| {
            Box::pin(async move { node.answer_steward_request(request).await })
        }),
    ]);
    Router::new().fallback(move |request: HttpRequest| served.dispatch_request(request.map(Body::new)))
}

pub(super) fn build_shard_port(node: &Arc<Storage>) -> ShardPort {
    let node = Arc::clone(node);
    ShardPort::new(Arc::clone(&node.member.local) as _).with_steward_access(Box::new(move |key| {
        let caller = node.member.directory.find_by_key(key)?;
        (node.lock_state().steward == Some(caller)).then(|| Arc::clone(&node.disks) as _)
    }))
}

impl Storage {
    fn answer_ping(&self, request: &Request<PingRequest>) -> Result<Response<PingResponse>, Status> {
        let follows_caller =
            self.member.directory.node(peer::require_calling_node(request)?).is_some_and(|row| row.voter);
        Ok(Response::new(PingResponse { follows_caller, ..self.ping_response() }))
    }

    /// This is how a storage node finds the cluster again when every catalogue node that it knew is gone.
    fn answer_introduction(&self, request: Request<IntroduceRequest>) -> Result<Response<IntroduceResponse>, Status> {
        let key = strongroom_net::listen::caller_identity(request.extensions())?.key;
        let roster = self.lock_state().roster.clone();
        let voter = introduction::verify(&self.member.genesis, &roster, &key, request.into_inner());
        self.member.directory.remember_introduced_voter(voter.map_err(|refusal| status::from_refusal(&refusal))?);
        self.member.directory.refresh_from_roster(self.lock_state().roster.clone());
        Ok(Response::new(IntroduceResponse {}))
    }

    async fn answer_steward_request(&self, request: Request<KeepRequest>) -> Result<Response<KeepResponse>, Status> {
        let caller = peer::require_calling_node(&request)?;
        if self.lock_state().steward != Some(caller) {
            return Err(status::from_refusal(&super::calls::not_steward_refusal(self.member.id, caller)));
        }
        let call = minicbor::decode(&request.get_ref().call_cbor);
        let answer = self.run_steward_call(call.map_err(|error| Status::invalid_argument(error.to_string()))?).await;
        let answer = answer.unwrap_or_else(|failed| encode(&Err::<(), _>(failed)));
        Ok(Response::new(KeepResponse { answer_cbor: answer.into() }))
    }

    async fn run_steward_call(&self, call: Call) -> Result<Vec<u8>, Failed> {
        let disks = &self.disks;
        match call {
            // A page that was cut short would pass for the end of the disk.
            Call::List(.., limit) if limit > limits::PAGE_ROWS_MAX => {
                Err(Failed::Unreached(format!("a page has at most {} shards", limits::PAGE_ROWS_MAX)))
            }
            Call::List(disk, after, limit) => {
                let page = disks.list(disk, after.map(calls::unpack_address), limit).await;
                let listed = |it: ListedShard| (calls::pack_address(it.address), it.payload_bytes, it.payload_crc32c);
                let page = page.map_err(|error| Failed::Disk(error.to_string()))?;
                Ok(encode_answer::<Vec<Listed>>(page.into_iter().map(listed).collect()))
            }
            Call::Trust(disk) => {
                let Trust { newest, policy } = disks.trust(disk).await?;
                Ok(encode_answer::<Trusted>((newest.size, newest.root, *policy.as_bytes())))
            }
            Call::Follow(disk, note, consistency) => {
                let proof = CheckpointProof { note: note.into(), consistency: calls::unpack_consistency(consistency) };
                Ok(disks.follow(disk, proof).await.map(encode_answer)?)
            }
            Call::Succeed(disk, proved, next) => Ok(disks
                .trust_new_voters(disk, proved.into_voter_change_proof(next).map_err(PermitError::NotProved)?)
                .await
                .map(encode_answer)?),
            Call::Erase(disk, proved, kind, list) => {
                let proof = proved.into_permit_proof(kind, list).map_err(PermitError::NotProved)?;
                let order = proof.leaf.seq;
                let erased = disks.erase_proved(disk, proof).await.map_err(|error| match error {
                    NotErased::Permit(PermitError::Unavailable { why }) => Failed::Unreached(why),
                    NotErased::Permit(error) => {
                        // A faulty steward would not tell.
                        crate::metrics::count_refused_permit();
                        tracing::error!(%disk, %order, %error, "a disk refused its steward's permit: nothing was erased");
                        Failed::from(error)
                    }
                    NotErased::Erase(error) => Failed::from(error),
                })?;
                self.lock_state().erased.note_followed_order(disk, order);
                Ok(encode_answer((erased.shards, erased.payload_bytes)))
            }
            Call::Attest(command) => {
                let state = self.lock_state();
                let checked = attest::check_statement_is_true(&command, &state.erased, &state.leftovers);
                Ok(encode_answer(checked.and_then(|()| attest::sign_erasure_statement(&self.member, *command))))
            }
            Call::Tend(disk, chore) => Ok(encode_answer(disks.tend(disk, chore).await?)),
            Call::TakeRefusals => Ok(encode_answer(self.refusals.drain_counts_as_notes())),
        }
    }
}

fn encode_answer<T: minicbor::Encode<()>>(answer: T) -> Vec<u8> {
    encode(&Ok::<T, Failed>(answer))
}

#[cfg(test)]
mod tests {
    use strongroom_proto::handshake::Release;
    use tonic::{codegen::Service as _, metadata::MetadataMap};

    use super::*;

    #[tokio::test]
    async fn a_storage_node_names_its_release_so_that_clients_do_not_take_it_for_an_earlier_one() {
        assert_eq!(Release::from_headers(&headers_of_answer("/grpc.health.v1.Health/Check").await), Some(Release::OWN));
    }

    #[tokio::test]
    async fn a_storage_node_names_the_catalogue_nodes_to_a_client_that_it_refuses() {
        let headers = headers_of_answer("/strongroom.cluster.v1.ClusterService/ShowStatus").await;
        assert_eq!(
            headers.get(strongroom_proto::NODES_HEADER).expect("names them"),
            "10.0.0.1:1,10.0.0.2:1,10.0.0.3:1"
        );
    }

    async fn headers_of_answer(path: &str) -> MetadataMap {
        let directory = Arc::new(Directory::new(&crate::jobs::testing::sample_genesis(3), Vec::new()));
        let health = Routes::new(tonic_health::server::health_reporter().1);
        let request = axum::http::Request::post(path).body(Body::empty()).expect("a request");
        let answer = client_refusing_routes(NodeId(4), directory, health).call(request).await.expect("is answered");
        MetadataMap::from_headers(answer.headers().clone())
    }
}
