//! A good certificate that nobody registered, and more calls with it than a node could hold.

use bytes::Bytes;
use futures::future::join_all;
use futures::{StreamExt, stream};
use http::uri::PathAndQuery;
use strongroom_net::pki::{Authority, Validity, write_certificate, write_private_key};
use strongroom_net::tls::TlsTime;
use strongroom_proto::ingest::{IngestOriginalRequest, IngestOriginalResponse};
use strongroom_testkit::{Cluster, Shape};
use strongroom_types::Reason;
use tonic::client::Grpc;
use tonic::transport::Channel;
use tonic::{Request, Status};
use tonic_prost::ProstCodec;

use crate::BINARY;
use crate::overload::calls::{connect, description, expect_refusal_reason};
use crate::overload::{MIB, TIMEOUT, pids_of, proc_status_kib};

const CALLS: usize = 150;
const CALLS_PER_CONNECTION: usize = 15;
/// Less than these calls send.
const MEMORY_KIB_MAX: u64 = 200 << 10;

/// Files of an identity that the client authority signed, and that is no principal.
fn issue_stranger(cluster: &Cluster) {
    let read = |end: &str| std::fs::read_to_string(cluster.file_path(&format!("pki/client-ca.{end}"))).expect("reads");
    let authority = Authority::load(&read("pem"), &read("key")).expect("an authority");
    let issued = authority
        .issue_client_certificate("stranger", Validity::for_days_from(TlsTime::system().now(), 1))
        .expect("issued");
    write_certificate(&cluster.file_path("identities/stranger.pem"), &issued.certificate_pem).expect("writes");
    write_private_key(&cluster.file_path("identities/stranger.key"), &issued.key_pem).expect("writes");
}

/// A call whose message is there and whose end never comes: whoever waits for it holds the message.
pub(super) async fn send_unfinished_call(channel: Channel, message: IngestOriginalRequest) -> Result<(), Status> {
    let mut client = Grpc::new(channel);
    client.ready().await.expect("connects");
    let path = PathAndQuery::from_static("/strongroom.ingest.v1.IngestService/IngestOriginal");
    let codec = ProstCodec::<IngestOriginalRequest, IngestOriginalResponse>::default();
    let messages = stream::iter([message]).chain(stream::pending());
    client.client_streaming(Request::new(messages), path, codec).await.map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn unfinished_calls_of_a_stranger_are_refused_and_not_held() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 3, districts: 1, scheme: "1+1", ..Shape::default() });
    issue_stranger(&cluster);
    let message = IngestOriginalRequest {
        idempotency_key: "unfinished".to_owned(),
        original: Some(description()),
        data: Bytes::from(vec![7; 2 * MIB]),
        ..IngestOriginalRequest::default()
    };
    let connections: Vec<_> = (0..CALLS / CALLS_PER_CONNECTION).map(|_| connect(&cluster, "stranger", 0)).collect();
    let calls =
        (0..CALLS).map(|number| send_unfinished_call(connections[number % connections.len()].clone(), message.clone()));
    let answers = tokio::time::timeout(TIMEOUT, join_all(calls)).await;
    for answer in answers.expect("a call is refused before its end") {
        assert_eq!(expect_refusal_reason(answer), Reason::UnknownPrincipal);
    }
    let kib = proc_status_kib(&pids_of(&cluster)[0], "VmRSS:");
    assert!(kib < MEMORY_KIB_MAX, "{CALLS} unfinished calls left the node with {kib} KiB");
}
