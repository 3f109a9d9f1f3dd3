use std::sync::{Arc, Mutex};

use strongroom_proto::request::ShowRequestRequest;
use strongroom_proto::rpc::Call as _;
use tonic::service::Routes;

use super::*;
use crate::testing::{Running, add_health_and_release};

/// The paths of the calls that have reached a node.
type Received = Arc<Mutex<Vec<String>>>;

async fn start_node_of_release(release: Option<Release>) -> (Running, Received) {
    let received = Received::default();
    let noted = Arc::clone(&received);
    let note = axum::middleware::map_request(move |request: axum::extract::Request| {
        noted.lock().expect("nobody panicked").push(request.uri().path().to_owned());
        async move { request }
    });
    let change = |routes| Routes::from(add_health_and_release(routes, release).into_axum_router().layer(note));
    (Running::with_routes(change).await, received)
}

fn count_calls(received: &Received) -> usize {
    received.lock().expect("nobody panicked").iter().filter(|path| *path == ShowRequestRequest::PATH).count()
}

#[tokio::test]
async fn a_node_of_an_earlier_release_gets_a_call_only_from_a_client_for_any_release() {
    for (release, named) in [(None, "or an earlier one"), (Some(Release::new(0, 4)), "release 0.4")] {
        let (node, received) = start_node_of_release(release).await;
        let client = node.with_a_dead_node_first().client();
        assert_eq!(client.at_any_release().fetch_node_release().await.expect("is answered"), release);
        client.at_any_release().ask(ShowRequestRequest::default()).await.expect("is answered");

        let error = client.ask(ShowRequestRequest::default()).await.expect_err("is not sent");
        assert!(matches!(error, ClientError::EarlierRelease { .. }), "{error}");
        assert!(error.to_string().contains(named), "{error}");
        assert_eq!(count_calls(&received), 1);
    }
}

#[tokio::test]
async fn a_node_of_this_release_or_a_later_one_is_checked_once() {
    for release in [Release::OWN, Release::new(99, 0)] {
        let (node, received) = start_node_of_release(Some(release)).await;
        let client = node.client();
        for _ in 0..3 {
            client.ask(ShowRequestRequest::default()).await.expect("is answered");
        }
        assert_eq!(received.lock().expect("nobody panicked").len(), 4);
    }
}

#[tokio::test]
async fn the_answer_of_a_node_that_went_back_to_an_earlier_release_is_not_taken() {
    let (node, received) = start_node_of_release(Some(Release::new(0, 4))).await;
    let client = node.client();
    client.lock_current_nodes().insert(client.next_node_address());
    let error = client.ask(ShowRequestRequest::default()).await.expect_err("is not taken");
    assert!(matches!(error, ClientError::EarlierRelease { .. }), "{error}");
    assert_eq!(count_calls(&received), 1);
}
