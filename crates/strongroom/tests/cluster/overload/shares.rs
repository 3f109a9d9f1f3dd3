//! A program that never closes its connections, or never ends its calls.

use std::fs;
use std::process::Command;

use futures::future::select_all;
use strongroom_proto::cluster::ShowViewRequest;
use strongroom_proto::cluster::cluster_service_client::ClusterServiceClient;
use strongroom_proto::ingest::IngestOriginalRequest;
use strongroom_proto::status::to_refusal;
use strongroom_testkit::{Cluster, Shape};
use strongroom_types::{Reason, Refusal, limits};
use tonic::transport::Channel;

use crate::BINARY;
use crate::overload::calls::connect;
use crate::overload::strangers::send_unfinished_call;
use crate::overload::{TIMEOUT, pids_of};

/// A fifth of an eighth of 1,024 open files.
const CONNECTIONS_PER_KEY: usize = 26;

/// Makes a call, and answers its refusal if that is one for overload.
async fn overload_refusal(channel: &Channel) -> Option<Refusal> {
    let answer = ClusterServiceClient::new(channel.clone()).show_view(ShowViewRequest {}).await;
    answer.err().map(|status| to_refusal(&status)).filter(|refusal| refusal.reason == Reason::Overloaded)
}

async fn assert_operator_is_served(cluster: &Cluster) {
    ClusterServiceClient::new(connect(cluster, "ops", 0)).show_view(ShowViewRequest {}).await.expect("an answer");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_gets_its_share_of_the_connections_that_the_raised_limit_of_open_files_allows() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    cluster.run_dev_verb_on_nodes("stop", &["n1"]);
    let start = r#"ulimit -Sn 256; ulimit -Hn 1024; exec "$0" dev start n1 --dir "$1""#;
    assert!(Command::new("sh").args(["-ec", start, BINARY, &cluster.dir()]).status().expect("runs").success());
    cluster.start_nodes_until_healthy();
    let limits = fs::read_to_string(format!("/proc/{}/limits", pids_of(&cluster)[0])).expect("the node runs");
    let open_files = limits.lines().find_map(|line| line.strip_prefix("Max open files")).expect("a limit");
    assert_eq!(open_files.split_whitespace().next(), Some("1024"));

    let held: Vec<_> = (0..CONNECTIONS_PER_KEY).map(|_| connect(&cluster, "station", 0)).collect();
    for channel in &held {
        assert_eq!(overload_refusal(channel).await, None);
    }
    let refusal = overload_refusal(&connect(&cluster, "station", 0)).await.expect("one too many");
    assert!(refusal.message.render_english().contains("share of the connections"), "{refusal}");
    assert_operator_is_served(&cluster).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_gets_its_share_of_the_calls_under_way() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let station = connect(&cluster, "station", 0);
    let message = IngestOriginalRequest { data: vec![7; 1024].into(), ..IngestOriginalRequest::default() };
    let calls = (0..=limits::PROPOSER_QUEUE.div_ceil(5))
        .map(|_| Box::pin(send_unfinished_call(station.clone(), message.clone())));
    let (first_answer, _, _under_way) = tokio::time::timeout(TIMEOUT, select_all(calls)).await.expect("one is refused");
    let refusal = to_refusal(&first_answer.expect_err("one too many"));
    assert!(refusal.message.render_english().contains("share of the calls"), "{refusal}");
    assert_operator_is_served(&cluster).await;
}
