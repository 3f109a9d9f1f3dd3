//! Three nodes, real certificates, real disks: an original goes in at one node and comes out at another, approved.

mod common;

use std::{convert::Infallible, future::poll_fn, time::Duration};

use bytes::Bytes;
use common::{Cluster, TIMEOUT};
use futures::{StreamExt, stream};
use sha2::{Digest, Sha256};
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_package::Receipt;
use strongroom_proto::{
    access::{BeginCopyOutRequest, EndSessionRequest, ReadRequest, access_service_client::AccessServiceClient},
    catalog::{
        ListItemRecordsRequest, ListItemsRequest, ShowItemRequest, catalog_service_client::CatalogServiceClient,
    },
    cluster::{DiskStatus, ShowStatusRequest, ShowStatusResponse, cluster_service_client::ClusterServiceClient},
    hold::{PreviewHoldRequest, Scope, hold_service_client::HoldServiceClient},
    ingest::{
        DeviceProof, IngestOriginalRequest, IngestOriginalResponse, IngestOriginalsRequest, OpenUploadRequest,
        OriginalDescription, SealRequest, UploadData, UploadHeader, UploadRequest,
        ingest_service_client::IngestServiceClient, original_outcome::Outcome, upload_request, upload_response,
    },
    ledger::{ListRecordsRequest, ProveInclusionRequest, ledger_service_client::LedgerServiceClient},
    peer::{PingRequest, meta_service_client::MetaServiceClient},
    request::{
        Act, ApproveRequestRequest, RequestState, SubmitRequestRequest, request_service_client::RequestServiceClient,
    },
    status,
};
use strongroom_types::{DecisionText, Reason, limits};
use tonic::{Code, Status, client::GrpcService, transport::Channel};

#[tokio::test(flavor = "multi_thread")]
async fn an_original_goes_in_at_one_node_and_comes_out_approved_at_another() {
    let mut cluster = Cluster::start().await;
    for node in 0..3 {
        cluster.wait_until_serving(node).await;
    }
    wait_until_all_healthy(&mut cluster).await;

    let small = pseudorandom_bytes(300_000);
    let item = assert_small_ingest_is_idempotent(&mut cluster, &small).await;
    let large = pseudorandom_bytes(limits::CHUNK_BYTES * 2 + 123_457);
    let large_item = assert_large_streamed_ingest(&mut cluster, &large).await;
    assert_catalogue_access_by_role(&mut cluster, &item).await;
    assert_empty_hold_preview_refused(&mut cluster, &item).await;

    let request = submit_and_approve_request(&mut cluster, &[&item, &large_item]).await;
    let session = assert_copy_out_matches(&mut cluster, 1, &request, &[(&item, &small), (&large_item, &large)]).await;
    assert_read_needs_own_session(&mut cluster, &session, &item).await;
    assert_unknown_call_refused(&mut cluster).await;
    wait_for_refusals_on_ledger(&mut cluster).await;
    assert_unregistered_keys_refused(&mut cluster).await;

    // One node and its district gone: everything is still read; nothing new can be promised.
    cluster.stop_node(0).await;
    assert_range_reads_match(&mut cluster, 2, &session, &large_item, &large).await;
    cluster.restart_node(0).await;
    cluster.wait_until_serving(0).await;
    wait_until_all_healthy(&mut cluster).await;
    let again =
        ingest_small_original(&mut cluster, 0, "after the restart", &pseudorandom_bytes(1000)).await.expect("ingested");
    assert!(!again.receipt.is_empty());
    assert_batch_ingest_works(&mut cluster, &again).await;
    for node in 0..3 {
        cluster.stop_node(node).await;
    }
    assert_config_check_works(&cluster);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_disk_keeps_neither_its_node_nor_the_other_disk_from_serving() {
    let mut cluster = Cluster::start().await;
    for node in 0..3 {
        cluster.wait_until_serving(node).await;
    }
    wait_until_all_healthy(&mut cluster).await;
    // A smaller chunk is kept as two full copies, which can both be on the other nodes.
    let length = limits::WHOLE_CHUNK_BYTES_MAX + 1;
    ingest_small_original(&mut cluster, 0, "before", &pseudorandom_bytes(length)).await.expect("ingested");

    // As a disk looks that is not mounted any more.
    cluster.stop_node(0).await;
    let (disk, aside) = (cluster.node_folder(0).join("disk0"), cluster.node_folder(0).join("aside"));
    std::fs::rename(&disk, &aside).expect("moves");
    std::fs::create_dir(&disk).expect("creates");
    cluster.restart_node(0).await;
    cluster.wait_until_serving(0).await;
    let [dead, other] = wait_for_first_node_disk_states(&mut cluster, ["failed", "in-service"]).await;
    assert!(dead.why.contains("disk0") && other.why.is_empty(), "{dead:?}, {other:?}");
    ingest_small_original(&mut cluster, 0, "meanwhile", &pseudorandom_bytes(length + 1)).await.expect("ingested");
    let deadline = tokio::time::Instant::now() + TIMEOUT;
    while wait_for_first_node_disk_states(&mut cluster, ["failed", "in-service"]).await[1].shards == other.shards {
        assert!(tokio::time::Instant::now() < deadline, "the other disk of the node gets no shards");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }

    // Back, but without its index: it joins when that is built.
    cluster.stop_node(0).await;
    std::fs::remove_dir(&disk).expect("removes");
    std::fs::rename(&aside, &disk).expect("moves");
    std::fs::remove_dir_all(disk.join("index")).expect("removes");
    cluster.restart_node(0).await;
    cluster.wait_until_serving(0).await;
    assert!(wait_for_first_node_disk_states(&mut cluster, ["in-service"; 2]).await[0].shards > 0);
}

/// The disks of n1, once they are in these states.
async fn wait_for_first_node_disk_states(cluster: &mut Cluster, states: [&str; 2]) -> [DiskStatus; 2] {
    let deadline = tokio::time::Instant::now() + TIMEOUT;
    loop {
        let status = fetch_cluster_status(cluster.client_channel_as("ops", 2)).await;
        let disks = status.nodes.into_iter().find(|node| node.name == "n1").expect("n1").disks;
        match <[DiskStatus; 2]>::try_from(disks) {
            Ok(disks) if [disks[0].state.as_str(), disks[1].state.as_str()] == states => return disks,
            disks => assert!(tokio::time::Instant::now() < deadline, "{disks:?}"),
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

fn assert_config_check_works(cluster: &Cluster) {
    let file = cluster.node_folder(0).join("node.toml");
    let checked = strongroom_node::check_config(&file).expect("a good file");
    assert_eq!(checked.problems, []);
    // The clock key, the disk and the certificate of another node.
    let (own, other) = (cluster.node_folder(0), cluster.node_folder(1));
    for path in ["keys/clock.seed", "disk0/strongroom-disk.cbor", "tls/peer.pem"] {
        std::fs::copy(other.join(path), own.join(path)).expect("copies");
    }
    let problems = strongroom_node::check_config(&file).expect("a good file").problems;
    assert_eq!(problems.len(), 3, "{problems:?}");
    for named in ["tls/peer", "clock.seed", "disk0"] {
        assert!(problems.iter().any(|problem| problem.render_english().contains(named)), "{named}: {problems:?}");
    }
}

async fn assert_small_ingest_is_idempotent(cluster: &mut Cluster, data: &[u8]) -> Bytes {
    let first = ingest_small_original(cluster, 0, "small", data).await.expect("ingested");
    let again = ingest_small_original(cluster, 1, "small", data).await.expect("answered the same");
    assert_eq!((&again.item_id, again.record_seq), (&first.item_id, first.record_seq));
    let other = ingest_small_original(cluster, 1, "small", b"other bytes")
        .await
        .expect_err("another original under the same key");
    assert_eq!(refusal_reason(&other), Reason::IdempotencyKeyReused);
    assert_eq!(first.blake3, *blake3::hash(data).as_bytes().as_slice());
    assert_eq!(first.sha256, Sha256::digest(data).as_slice());
    let receipt = Receipt::parse_canonical(&first.receipt, &CustodyRecordParser).expect("a receipt");
    let checkpoint = receipt.verify(&CustodyRecordParser).expect("verifies");
    assert_eq!(checkpoint.policy_fingerprint(), cluster.policy().fingerprint());
    assert!(checkpoint.head().size > first.record_seq);
    first.item_id
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_upload_shows_progress_within_its_first_chunk() {
    let mut cluster = Cluster::start().await;
    cluster.wait_until_serving(0).await;
    wait_until_all_healthy(&mut cluster).await;
    let mut station = IngestServiceClient::new(cluster.client_channel_as("station", 0));
    let original = Some(sample_original_description("slow.mp4"));
    let open = OpenUploadRequest { idempotency_key: "slow".to_owned(), original, size_bytes: None };
    let item_id = station.open_upload(open).await.expect("opened").into_inner().item_id;
    let pieces = stream::iter(0..200).then(|number| async move {
        tokio::time::sleep(Duration::from_millis(100)).await;
        upload_request::Part::Data(UploadData { offset_bytes: number * 1000, data: vec![7; 1000].into() })
    });
    let parts = stream::iter([upload_request::Part::Header(UploadHeader { item_id })]).chain(pieces);
    let requests = parts.map(|part| UploadRequest { part: Some(part) });
    let mut answers = station.upload(requests).await.expect("accepted").into_inner();
    loop {
        if let Some(upload_response::Part::Progress(told)) =
            answers.message().await.expect("uploads").expect("open").part
        {
            assert!(told.committed_bytes == 0 && (1000..200_000).contains(&told.arrived_bytes), "{told:?}");
            break;
        }
    }
}

async fn assert_large_streamed_ingest(cluster: &mut Cluster, data: &[u8]) -> Bytes {
    let mut station = IngestServiceClient::new(cluster.client_channel_as("station", 1));
    let open = OpenUploadRequest {
        idempotency_key: "large".to_owned(),
        original: Some(sample_original_description("large.mp4")),
        size_bytes: Some(data.len() as u64),
    };
    let item = station.open_upload(open).await.expect("opened").into_inner().item_id;
    let header = upload_request::Part::Header(UploadHeader { item_id: item.clone() });
    let pieces = data.chunks(limits::MESSAGE_DATA_BYTES).scan(0, |offset, piece| {
        let data = UploadData { offset_bytes: *offset, data: Bytes::copy_from_slice(piece) };
        *offset += piece.len() as u64;
        Some(upload_request::Part::Data(data))
    });
    let parts: Vec<_> = std::iter::once(header).chain(pieces).map(|part| UploadRequest { part: Some(part) }).collect();
    let mut answers = station.upload(stream::iter(parts)).await.expect("accepted").into_inner();
    let mut received = None;
    while let Some(answer) = answers.message().await.expect("uploads") {
        if let Some(upload_response::Part::Received(end)) = answer.part {
            received = Some(end);
        }
    }
    assert_eq!(received.expect("all is received").blake3, *blake3::hash(data).as_bytes().as_slice());
    let mut seal = SealRequest {
        idempotency_key: "seal large".to_owned(),
        item_id: item.clone(),
        size_bytes: data.len() as u64,
        blake3: Bytes::from_static(&[7; 32]),
        sha256: Bytes::new(),
    };
    let wrong = station.seal(seal.clone()).await.expect_err("another digest");
    assert_eq!(refusal_reason(&wrong), Reason::DigestMismatch);
    seal.blake3 = Bytes::copy_from_slice(blake3::hash(data).as_bytes());
    seal.idempotency_key = "seal large again".to_owned();
    assert!(!station.seal(seal).await.expect("sealed").into_inner().receipt.is_empty());
    item
}

async fn assert_catalogue_access_by_role(cluster: &mut Cluster, item: &Bytes) {
    let mut legal = CatalogServiceClient::new(cluster.client_channel_as("legal", 2));
    let shown = legal.show_item(ShowItemRequest { item_id: item.clone() }).await.expect("shown").into_inner();
    assert_eq!(shown.item.expect("there").file_name, "small");
    let first = legal.list_items(ListItemsRequest { page_size: 1, ..ListItemsRequest::default() });
    let first = first.await.expect("listed").into_inner();
    assert_eq!(first.items.len(), 1);
    assert_eq!(first.items[0].file_name, "large.mp4", "newest first");
    let rest = ListItemsRequest { page_token: first.next_page_token, ..ListItemsRequest::default() };
    let rest = legal.list_items(rest).await.expect("listed").into_inner();
    assert_eq!(rest.items.iter().map(|item| item.file_name.as_str()).collect::<Vec<_>>(), ["small"]);
    assert!(rest.next_page_token.is_empty());
    let records = legal.list_item_records(ListItemRecordsRequest { item_id: item.clone() }).await.expect("listed");
    assert!(records.get_ref().records.iter().any(|record| record.act == "item.seal" && record.actor == "station"));

    let mut station = CatalogServiceClient::new(cluster.client_channel_as("station", 2));
    let refused = station.list_items(ListItemsRequest::default()).await.expect_err("a station only writes");
    assert_eq!((refused.code(), refusal_reason(&refused)), (Code::PermissionDenied, Reason::RoleNotAllowed));
}

async fn assert_empty_hold_preview_refused(cluster: &mut Cluster, item: &Bytes) {
    let mut legal = HoldServiceClient::new(cluster.client_channel_as("legal", 0));
    let of = |item_ids| PreviewHoldRequest { scope: Some(Scope { item_ids, only_items: true, ..Scope::default() }) };
    let counts = legal.preview_hold(of(vec![item.clone()])).await.expect("counted").into_inner().counts;
    assert_eq!(counts.expect("there").matched, 1);
    let refused = legal.preview_hold(of(Vec::new())).await.expect_err("placing it would be refused");
    assert_eq!(refusal_reason(&refused), Reason::InvalidArgument);
}

async fn submit_and_approve_request(cluster: &mut Cluster, items: &[&Bytes]) -> String {
    let mut legal = RequestServiceClient::new(cluster.client_channel_as("legal", 0));
    let submit = SubmitRequestRequest {
        idempotency_key: "ask".to_owned(),
        act: Act::Copy.into(),
        item_ids: items.iter().map(|item| (*item).clone()).collect(),
        fields: [("reason".to_owned(), "案件办理".to_owned())].into(),
    };
    let asked = legal.submit_request(submit).await.expect("submitted").into_inner().request.expect("there");
    assert_eq!(asked.state(), RequestState::Pending);
    assert!(asked.missing[0].contains("approver"), "{:?}", asked.missing);
    let mut early = AccessServiceClient::new(cluster.client_channel_as("archivist", 0));
    let begin = BeginCopyOutRequest {
        idempotency_key: "early".to_owned(),
        request_id: asked.request_id.clone(),
        ..Default::default()
    };
    let refused = early.begin_copy_out(begin).await.expect_err("nobody approved");
    assert_eq!(refusal_reason(&refused), Reason::ApprovalMissing);
    let mut approver = RequestServiceClient::new(cluster.client_channel_as("approver", 2));
    let approve = ApproveRequestRequest { idempotency_key: "approve".to_owned(), request_id: asked.request_id.clone() };
    // Whoever decides signs it: a node cannot approve in somebody's name.
    let unsigned = approver.approve_request(approve.clone()).await.expect_err("nobody signed");
    assert_eq!(refusal_reason(&unsigned), Reason::AssentMissing);
    let named = asked.item_ids.iter().map(|item| item.as_ref().try_into().expect("an id"));
    let assent = DecisionText::approve_request(
        asked.request_id.parse().expect("a number"),
        &asked.requester,
        "copy",
        named,
        &asked.fields,
    );
    let stolen = cluster.signed_request("legal", &assent, "approve", approve.clone());
    let refused = approver.approve_request(stolen).await.expect_err("another person signed");
    assert_eq!(refusal_reason(&refused), Reason::AssentMissing);
    let signed = cluster.signed_request("approver", &assent, "approve", approve);
    let approved = approver.approve_request(signed).await.expect("approved").into_inner().request.expect("there");
    assert_eq!(approved.state(), RequestState::Approved);
    assert!(approved.missing.is_empty());
    asked.request_id
}

async fn assert_copy_out_matches(
    cluster: &mut Cluster,
    node: usize,
    request: &str,
    expected: &[(&Bytes, &[u8])],
) -> Bytes {
    let mut archivist = AccessServiceClient::new(cluster.client_channel_as("archivist", node));
    let begin = BeginCopyOutRequest {
        idempotency_key: "copy".to_owned(),
        request_id: request.to_owned(),
        ..Default::default()
    };
    let begun = archivist.begin_copy_out(begin).await.expect("begun").into_inner();
    assert_eq!(begun.items.len(), expected.len());
    assert!(begun.items.iter().all(|item| !item.receipt.is_empty()));
    for (item, data) in expected {
        assert_range_reads_match(cluster, node, &begun.session_id, item, data).await;
    }
    begun.session_id
}

async fn assert_range_reads_match(cluster: &mut Cluster, node: usize, session: &Bytes, item: &Bytes, expected: &[u8]) {
    let mut archivist = AccessServiceClient::new(cluster.client_channel_as("archivist", node));
    for (offset, length) in [(0, 0), (1000, 0), (5, 10)] {
        let read = ReadRequest {
            session_id: session.clone(),
            item_id: item.clone(),
            offset_bytes: offset,
            length_bytes: length,
            with_progress: false,
        };
        let mut pieces = archivist.read(read).await.expect("granted").into_inner();
        let mut bytes = Vec::new();
        while let Some(piece) = pieces.message().await.expect("reads") {
            assert_eq!(piece.offset_bytes, offset + bytes.len() as u64);
            assert!(piece.data.len() <= limits::MESSAGE_DATA_BYTES);
            bytes.extend_from_slice(&piece.data);
        }
        let from = usize::try_from(offset).expect("small");
        let to = if length == 0 { expected.len() } else { from + usize::try_from(length).expect("small") };
        assert!(bytes == expected[from..to], "the bytes differ from {offset} on");
    }
}

async fn assert_read_needs_own_session(cluster: &mut Cluster, session: &Bytes, item: &Bytes) {
    let read = ReadRequest { session_id: session.clone(), item_id: item.clone(), ..ReadRequest::default() };
    for (person, expected) in [("auditor", Reason::RoleNotAllowed), ("legal", Reason::OutsideGrant)] {
        let mut other = AccessServiceClient::new(cluster.client_channel_as(person, 0));
        let refused = other.read(read.clone()).await.expect_err("not theirs");
        assert_eq!(refusal_reason(&refused), expected, "{person}");
    }
    let mut legal = AccessServiceClient::new(cluster.client_channel_as("legal", 0));
    let end = EndSessionRequest { idempotency_key: String::new(), session_id: session.clone(), complete: true };
    assert_eq!(refusal_reason(&legal.end_session(end).await.expect_err("no key")), Reason::FieldMissing);
}

async fn assert_unknown_call_refused(cluster: &mut Cluster) {
    let mut client = tonic::client::Grpc::new(cluster.client_channel_as("security", 1));
    client.ready().await.expect("connects");
    let path = "/strongroom.catalog.v1.CatalogService/DeleteItem".parse().expect("a path");
    let codec = tonic_prost::ProstCodec::<ShowItemRequest, ShowItemRequest>::default();
    let answer = client.unary(tonic::Request::new(ShowItemRequest::default()), path, codec).await;
    let refused = answer.expect_err("nobody deletes");
    assert_eq!((refused.code(), refusal_reason(&refused)), (Code::Unimplemented, Reason::NoSuchAct));
    assert_eq!(status::to_refusal(&refused).rule, "G2");
}

/// What was refused above, at the edge and in `apply`, is on the ledger before long.
async fn wait_for_refusals_on_ledger(cluster: &mut Cluster) {
    let mut auditor = LedgerServiceClient::new(cluster.client_channel_as("auditor", 0));
    let wanted = [
        ("item.list", "ROLE_NOT_ALLOWED", "station"),
        ("session.read", "ROLE_NOT_ALLOWED", "auditor"),
        ("session.read", "OUTSIDE_GRANT", "legal"),
        ("copy-out.begin", "APPROVAL_MISSING", "archivist"),
        ("no-such-call", "NO_SUCH_ACT", "security"),
    ];
    let deadline = tokio::time::Instant::now() + TIMEOUT;
    let records = loop {
        let ask = ListRecordsRequest { from_seq: 0, page_size: 1000 };
        let records = auditor.list_records(ask).await.expect("listed").into_inner().records;
        let missing = wanted.iter().find(|(act, result, actor)| {
            !records.iter().any(|record| {
                (record.act.as_str(), record.result.as_str(), record.actor.as_str()) == (act, result, actor)
            })
        });
        match missing {
            None => break records,
            Some(missing) => assert!(tokio::time::Instant::now() < deadline, "no record of {missing:?}"),
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    };
    let proof = auditor.prove_inclusion(ProveInclusionRequest { seq: 0 }).await.expect("proved").into_inner();
    let text = String::from_utf8(proof.tlog_proof.to_vec()).expect("text");
    let proof = strongroom_ledger::TlogProof::parse_canonical(&text).expect("a proof");
    let leaf = strongroom_ledger::Leaf::parse_canonical(&records[0].leaf).expect("a leaf");
    proof.verify(&leaf, &cluster.policy()).expect("verifies");
}

async fn assert_unregistered_keys_refused(cluster: &mut Cluster) {
    let mut stranger = MetaServiceClient::new(cluster.unregistered_peer_channel(0));
    let refused = stranger.ping(PingRequest::default()).await.expect_err("no row names its key");
    assert_eq!(refused.code(), Code::PermissionDenied);

    // A call that never ends is answered all the same: nothing of it is waited for, and nothing kept.
    let mut nobody = cluster.unregistered_client_channel(0);
    let piece = Ok::<_, Infallible>(Bytes::from_static(&[0; 1000]));
    let body = axum::body::Body::from_stream(stream::iter([piece]).chain(stream::pending()));
    let call = axum::http::Request::post("/strongroom.catalog.v1.CatalogService/ListItems")
        .header("content-type", "application/grpc")
        .body(tonic::body::Body::new(body))
        .expect("a request");
    poll_fn(|context| nobody.poll_ready(context)).await.expect("connects");
    let answer = tokio::time::timeout(TIMEOUT, GrpcService::call(&mut nobody, call)).await;
    let status = Status::from_header_map(answer.expect("is answered").expect("by the node").headers());
    assert_eq!(refusal_reason(&status.expect("a status")), Reason::UnknownPrincipal);
}

async fn wait_until_all_healthy(cluster: &mut Cluster) {
    let deadline = tokio::time::Instant::now() + TIMEOUT;
    loop {
        let status = fetch_cluster_status(cluster.client_channel_as("ops", 2)).await;
        let healthy = status.nodes.iter().filter(|node| node.state == "healthy" && !node.disks.is_empty()).count();
        if healthy == 3 && !status.leader.is_empty() {
            assert!(status.trial);
            assert_eq!(status.nodes.iter().filter(|node| node.raft_role == "leader").count(), 1);
            return;
        }
        assert!(tokio::time::Instant::now() < deadline, "{status:?}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

async fn fetch_cluster_status(channel: Channel) -> ShowStatusResponse {
    ClusterServiceClient::new(channel).show_status(ShowStatusRequest {}).await.expect("shown").into_inner()
}

async fn ingest_small_original(
    cluster: &mut Cluster,
    node: usize,
    key: &str,
    data: &[u8],
) -> Result<IngestOriginalResponse, Status> {
    let request = IngestOriginalRequest {
        idempotency_key: key.to_owned(),
        original: Some(sample_original_description("small")),
        data: Bytes::copy_from_slice(data),
        blake3: Bytes::new(),
        sha256: Bytes::new(),
    };
    let mut station = IngestServiceClient::new(cluster.client_channel_as("station", node));
    station.ingest_original(request).await.map(tonic::Response::into_inner)
}

/// The batch begins with a retry of the single call that gave `earlier`.
async fn assert_batch_ingest_works(cluster: &mut Cluster, earlier: &IngestOriginalResponse) {
    let original = |(key, size): (&str, usize)| IngestOriginalRequest {
        idempotency_key: key.to_owned(),
        original: Some(sample_original_description("small")),
        data: Bytes::copy_from_slice(&pseudorandom_bytes(size)),
        ..IngestOriginalRequest::default()
    };
    let mut station = IngestServiceClient::new(cluster.client_channel_as("station", 1));
    let sent =
        [("after the restart", 1000), ("", 1), ("a", 2), ("b", (1 << 20) + 1), ("after the restart", 3), ("c", 4)];
    let answer = station.ingest_originals(IngestOriginalsRequest { originals: sent.map(original).into() }).await;
    let told = answer.expect("answered").into_inner().outcomes.into_iter().map(|one| match one.outcome.expect("set") {
        Outcome::Sealed(sealed) => {
            assert!(
                !sealed.was_there && String::from_utf8_lossy(&sealed.receipt).contains(&hex::encode(&sealed.item_id))
            );
            if sealed.item_id == earlier.item_id { "same" } else { "new" }.to_owned()
        }
        Outcome::Refused(refusal) => refusal.reason,
    });
    let expected = ["same", "FIELD_MISSING", "new", "INVALID_ARGUMENT", "IDEMPOTENCY_KEY_REUSED", "new"];
    assert_eq!(told.collect::<Vec<_>>(), expected);
    for (count, size) in [(0, 1), (65, 1), (5, 1 << 20)] {
        let refused =
            station.ingest_originals(IngestOriginalsRequest { originals: vec![original(("d", size)); count] }).await;
        assert!(refused.expect_err("beyond the limits").message().contains("send 1 to 64 originals"), "{count}");
    }
}

fn sample_original_description(file_name: &str) -> OriginalDescription {
    OriginalDescription {
        device_id: "D1".to_owned(),
        unit_id: "U1".to_owned(),
        file_name: file_name.to_owned(),
        recorded_start_unix_ms: 1_780_000_000_000,
        recorded_end_unix_ms: 1_780_000_060_000,
        activity_id: "A1".to_owned(),
        labels: [("place".to_owned(), "东街".to_owned()), ("kind".to_owned(), "patrol".to_owned())].into(),
        media_type: "video".to_owned(),
        facts: None,
        device_proof: Some(DeviceProof { scheme: "sha256".to_owned(), value: vec![7; 32].into() }),
        ..OriginalDescription::default()
    }
}

fn refusal_reason(status: &Status) -> Reason {
    status::to_refusal(status).reason
}

/// Bytes without a short period.
fn pseudorandom_bytes(length: usize) -> Vec<u8> {
    let mut reader = blake3::Hasher::new().update(&(length as u64).to_be_bytes()).finalize_xof();
    let mut bytes = vec![0; length];
    reader.fill(&mut bytes);
    bytes
}
