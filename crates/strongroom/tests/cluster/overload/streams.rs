//! Readers who are slow or stand still, messages of any size, and more streams than a node takes.

use std::time::Duration;

use bytes::Bytes;
use futures::channel::oneshot;
use futures::{StreamExt, stream};
use strongroom_client::{Client, Context};
use strongroom_proto::convert;
use strongroom_proto::ingest::{IngestOriginalRequest, UploadReceived, UploadRequest, upload_response};
use strongroom_testkit::{Cluster, seeded_random_bytes, wait_for};
use strongroom_types::{ItemId, Reason, limits};
use tonic::transport::Channel;
use tonic::{Code, Status};

use crate::overload::calls::{
    begin_copy_out, begin_read, begin_view, connect, description, expect_refusal_reason, ingest_client, open_upload,
    read_to_end, upload, upload_data_message, upload_header_message,
};
use crate::overload::{MIB, assert_copy_matches, assert_memory_bounded, pids_of, start_cluster_with_shim};

/// Twice as long as a node waits for a reader.
const STALL_TIMEOUT: Duration = Duration::from_millis(2 * limits::READ_STALL_MS);

/// What the default budget has for one caller.
const READS_MAX: usize = 16;
const UPLOADS_MAX: usize = 32;

/// An original with its item, as the command line names it and as the wire does.
fn ingest_original(cluster: &Cluster, length: usize) -> (Vec<u8>, String, Bytes) {
    let content = seeded_random_bytes(length, 40);
    let (_, item) = cluster.ingest_bytes("read-slowly", &content);
    let item = item["item"].as_str().expect("an item").to_owned();
    let id = hex::decode(&item).expect("hexadecimal").into();
    (content, item, id)
}

async fn await_or_time_out<T>(patience: Duration, what: &str, work: impl Future<Output = T>) -> T {
    tokio::time::timeout(patience, work).await.unwrap_or_else(|_| panic!("{what}: not within {patience:?}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn paused_reads_hold_up_no_other_read_of_the_same_client() {
    let (cluster, _shim) = start_cluster_with_shim();
    let (content, item, id) = ingest_original(&cluster, 12 * MIB);
    let session = begin_view(&connect(&cluster, "legal", 0), &id).await;
    let (session, item) =
        (convert::parse_fixed_bytes("session", &session).expect("an id"), item.parse().expect("an id"));
    let client = Client::connect(&Context::load(&cluster.file_path("context.toml")).expect("reads"), Some("legal"));
    let (client, mut paused) = (client.expect("a client"), Vec::new());
    for _ in 0..6 {
        let mut reading = client.range_reader(session, item, 0..content.len() as u64);
        assert!(content.starts_with(&reading.next().await.expect("reads").expect("a piece")));
        paused.push(reading);
    }
    let log = std::fs::read_to_string(cluster.file_path("nodes/n1/node.log")).expect("a log");
    assert!(!log.contains("its client took nothing"), "a read began only when the node had ended others");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_that_comes_after_its_own_client_ended_the_view_leaves_no_refusal_in_the_ledger() {
    let (cluster, _shim) = start_cluster_with_shim();
    let (_, item, id) = ingest_original(&cluster, 1000);
    let item = item.parse().expect("an id");
    let session = begin_view(&connect(&cluster, "legal", 0), &id).await;
    let session = convert::parse_fixed_bytes("session", &session).expect("an id");
    let context = Context::load(&cluster.file_path("context.toml")).expect("reads");
    let [ending, other] = [(); 2].map(|()| Client::connect(&context, Some("legal")).expect("a client"));
    let mut late = ending.range_reader(session, item, 0..1000);
    ending.stop_readers_and_end_session(session, true).await.expect("ends");
    assert!(late.next().await.is_err_and(|error| error.is_refused_for(Reason::GrantEnded)));

    // Refusals are recorded in order, so this one comes after any of the first client.
    let mut stranger = other.range_reader(session, ItemId::new([7; 16]), 0..1);
    assert!(stranger.next().await.is_err());
    let refused = || {
        let records = cluster.run_for_json(&["--as", "auditor", "ledger", "records"]);
        let records = records.as_array().expect("records").iter();
        records.filter(|record| record["act"] == "session.read" && record["result"] != "ok").count()
    };
    wait_for("the record of the other client's read", || refused() > 0);
    assert_eq!(refused(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_who_stand_still_hold_little_take_nothing_from_others_and_are_ended() {
    let (cluster, _shim) = start_cluster_with_shim();
    let pids = pids_of(&cluster);
    let (content, item, id) = ingest_original(&cluster, 24 * MIB + 7);
    let request = cluster.submit_copy_request(&item);
    cluster.run_expecting_success(&["--as", "approver", "request", "approve", &request]);
    let archivist = connect(&cluster, "archivist", 0);
    let session = begin_copy_out(&archivist, &request).await;

    // Each takes its first piece, over a connection of its own, and then nothing.
    let mut still = Vec::new();
    for _ in 0..READS_MAX {
        let channel = connect(&cluster, "archivist", 0);
        let mut messages = begin_read(&channel, &session, &id, 0).await.expect("a stream");
        let first = messages.message().await.expect("goes on").expect("a piece");
        still.push((channel, messages, first.data.to_vec()));
    }
    assert_eq!(
        expect_refusal_reason(begin_read(&archivist, &session, &id, 0).await),
        Reason::Overloaded,
        "one caller's share is used up"
    );

    // Others go on at the same node, however slowly, and so does the same caller at another one.
    let legal = connect(&cluster, "legal", 0);
    let view = begin_view(&legal, &id).await;
    let slow = async {
        let mut pace = tokio::time::interval(Duration::from_millis(100));
        let mut taken = Vec::new();
        let mut messages = begin_read(&legal, &view, &id, 0).await.expect("a stream");
        while let Some(message) = messages.message().await.expect("goes on") {
            taken.extend_from_slice(&message.data);
            pace.tick().await;
        }
        assert!(taken == content, "a slow reader");
    };
    let elsewhere = async {
        let mut taken = Vec::new();
        let messages = begin_read(&connect(&cluster, "archivist", 1), &session, &id, 0).await.expect("a stream");
        read_to_end(messages, &mut taken).await.expect("everything");
        assert!(taken == content, "at another node");
    };
    await_or_time_out(STALL_TIMEOUT, "others read", futures::future::join(slow, elsewhere)).await;
    assert_eq!(
        expect_refusal_reason(begin_read(&archivist, &session, &id, 0).await),
        Reason::Overloaded,
        "they read beside the stalled"
    );
    let (file, client) = crate::overload::start_ingest(&cluster, "meanwhile", &seeded_random_bytes(9 * MIB, 41));
    assert_copy_matches(&cluster, &crate::overload::wait_for_ingested_item(client), &file, "meanwhile-copy");

    // What they held is given back although they still stand there.
    let again = async {
        let mut look = tokio::time::interval(Duration::from_millis(200));
        loop {
            look.tick().await;
            match begin_read(&archivist, &session, &id, 0).await {
                Ok(messages) => return messages,
                Err(status) => assert_eq!(expect_refusal_reason::<()>(Err(status)), Reason::Overloaded),
            }
        }
    };
    drop(await_or_time_out(STALL_TIMEOUT, "a stream is ended", again).await);
    let (channel, messages, mut taken) = still.swap_remove(0);
    let ended: Status = await_or_time_out(STALL_TIMEOUT, "a reader wakes up", read_to_end(messages, &mut taken))
        .await
        .expect_err("ended");
    assert_eq!(ended.code(), Code::DeadlineExceeded, "{ended:?}");
    assert!(taken.len() < content.len());
    // It reads on from where it stopped.
    let rest = begin_read(&channel, &session, &id, taken.len() as u64).await.expect("a stream");
    await_or_time_out(STALL_TIMEOUT, "the rest", read_to_end(rest, &mut taken)).await.expect("everything");
    assert!(taken == content, "the pieces make the whole");
    assert_memory_bounded(&cluster, &pids);
}

/// How an upload of one stream of messages ended.
async fn upload_and_await_outcome(
    channel: &Channel,
    messages: impl futures::Stream<Item = UploadRequest> + Send + 'static,
) -> Result<UploadReceived, Status> {
    let mut answers = upload(channel, messages).await?;
    while let Some(answer) = answers.message().await? {
        if let Some(upload_response::Part::Received(received)) = answer.part {
            return Ok(received);
        }
    }
    Err(Status::internal("an upload ended without a word"))
}

#[tokio::test(flavor = "multi_thread")]
async fn giant_messages_are_refused_and_tiny_ones_cost_what_they_weigh() {
    let (cluster, _shim) = start_cluster_with_shim();
    let pids = pids_of(&cluster);
    let station = connect(&cluster, "station", 0);

    // Beyond what is taken at all: refused by its announced length, before it is held in memory, many at once.
    let giant = Bytes::from(vec![7; 64 * MIB]);
    let sent = (0..8).map(|number| {
        let (channel, giant) = (connect(&cluster, "station", 0), giant.clone());
        async move {
            let message = IngestOriginalRequest {
                idempotency_key: format!("giant-{number}"),
                original: Some(description()),
                data: giant,
                ..IngestOriginalRequest::default()
            };
            ingest_client(&channel).ingest_original(message).await.map(drop).expect_err("refused")
        }
    });
    for status in await_or_time_out(STALL_TIMEOUT, "giants", futures::future::join_all(sent)).await {
        assert_eq!(status.code(), Code::OutOfRange, "{status:?}");
        let limit = limits::MESSAGE_BYTES_MAX.to_string();
        assert!(status.message().contains("too large") && status.message().contains(&limit), "{status:?}");
    }
    let item = open_upload(&station, "giants").await;
    for (length, code) in [(7 * MIB, Code::OutOfRange), (5 * MIB, Code::InvalidArgument)] {
        let messages = stream::iter([upload_header_message(&item), upload_data_message(0, giant.slice(..length))]);
        let status = await_or_time_out(STALL_TIMEOUT, "a giant", upload_and_await_outcome(&station, messages))
            .await
            .expect_err("refused");
        assert_eq!(status.code(), code, "{length}: {status:?}");
    }

    // A byte in a message, and nothing at all in a message.
    let content = seeded_random_bytes(200_000, 42);
    let item = open_upload(&station, "tiny").await;
    let pieces = content.clone();
    let tiny = stream::iter(0..content.len()).flat_map(move |at| {
        let byte = Bytes::copy_from_slice(&pieces[at..=at]);
        stream::iter([upload_data_message(at, Bytes::new()), upload_data_message(at, byte)])
    });
    let messages = stream::once(std::future::ready(upload_header_message(&item))).chain(tiny);
    let received = await_or_time_out(STALL_TIMEOUT, "tiny messages", upload_and_await_outcome(&station, messages))
        .await
        .expect("received");
    assert_eq!(received.size_bytes, content.len() as u64);
    assert_eq!(received.blake3, blake3::hash(&content).as_bytes().as_slice());
    assert_memory_bounded(&cluster, &pids);
}

#[tokio::test(flavor = "multi_thread")]
async fn more_uploads_than_a_node_takes_are_sent_elsewhere_and_what_ends_makes_room() {
    let (cluster, _shim) = start_cluster_with_shim();
    let pids = pids_of(&cluster);
    let station = connect(&cluster, "station", 0);
    // Each sends almost a chunk and then nothing: this is what a node must hold in memory for it.
    let almost = Bytes::from(vec![1; limits::CHUNK_BYTES - 1]);
    let mut open = Vec::new();
    for number in 0..UPLOADS_MAX {
        let channel = connect(&cluster, "station", 0);
        let item = open_upload(&channel, &format!("open-{number}")).await;
        let (end, ended) = oneshot::channel::<UploadRequest>();
        let nothing = stream::once(ended).filter_map(|message| std::future::ready(message.ok()));
        let messages =
            stream::iter([upload_header_message(&item), upload_data_message(0, almost.clone())]).chain(nothing);
        let mut answers = upload(&channel, messages).await.expect("a stream");
        assert!(answers.message().await.expect("goes on").is_some(), "accepted");
        open.push((end, answers));
    }
    let item = open_upload(&station, "one-too-many").await;
    let once = || stream::iter([upload_header_message(&item), upload_data_message(0, Bytes::from_static(b"footage"))]);
    assert_eq!(expect_refusal_reason(upload_and_await_outcome(&station, once()).await), Reason::Overloaded);
    // The command line turns to another node by itself.
    let (file, client) = crate::overload::start_ingest(&cluster, "elsewhere", &seeded_random_bytes(9 * MIB, 43));
    assert_copy_matches(&cluster, &crate::overload::wait_for_ingested_item(client), &file, "elsewhere-copy");
    assert_memory_bounded(&cluster, &pids);

    // Each client says that this was all.
    drop(open);
    let makes_room = async {
        let mut look = tokio::time::interval(Duration::from_millis(200));
        loop {
            look.tick().await;
            match upload_and_await_outcome(&station, once()).await {
                Ok(received) => return received,
                Err(status) => assert_eq!(expect_refusal_reason::<()>(Err(status)), Reason::Overloaded),
            }
        }
    };
    assert_eq!(await_or_time_out(STALL_TIMEOUT, "room", makes_room).await.size_bytes, 7);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_smaller_memory_budget_takes_fewer_reads() {
    let (cluster, _shim) = start_cluster_with_shim();
    let config = cluster.file_path("nodes/n1/node.toml");
    cluster.run_dev_verb_on_nodes("stop", &["n1"]);
    let rest = std::fs::read_to_string(&config).expect("reads");
    std::fs::write(&config, format!("memory-budget = \"1152MiB\"\n{rest}")).expect("writes");
    cluster.run_dev_verb_on_nodes("start", &["n1"]);
    let (_, _, id) = ingest_original(&cluster, 24 * MIB);
    let session = begin_view(&connect(&cluster, "legal", 0), &id).await;
    let mut open = Vec::new();
    for _ in 0..READS_MAX / 4 {
        open.push(begin_read(&connect(&cluster, "legal", 0), &session, &id, 0).await.expect("a stream"));
    }
    assert_eq!(
        expect_refusal_reason(begin_read(&connect(&cluster, "legal", 0), &session, &id, 0).await),
        Reason::Overloaded
    );
}
