//! Shards of another node, over real connections, against a store in memory.

#[allow(dead_code, reason = "these tests need a part of it")]
#[path = "../../net/tests/net/common.rs"]
mod common;

use std::future::pending;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::common::{
    ANYWHERE, Callers, Pki, RULES, Running, TIMEOUT, call_health_check, client_channels, fixed_tls_time, peer_channels,
    peer_port_tls, start_health_server, start_tls_listener, trusted_authority,
};
use bytes::Bytes;
use futures::StreamExt;
use strongroom_net::listen::AcceptLimits;
use strongroom_net::tls;
use strongroom_node::remote_shards::{RemoteShards, ShardDeadlines, ShardPort};
use strongroom_shardstore::{
    GetError, MemoryFault, MemoryShards, PAYLOAD_BYTES_MAX, PutError, PutShard, ShardAddress, ShardStore, crc32c,
};
use strongroom_types::{
    ChunkDigest, ChunkIndex, DiskId, ItemId, NodeId, PlacementEpoch, ShardIndex, UploadEpoch, VolumeId,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const DISK: DiskId = DiskId::new([9; 16]);

/// Answers connections that carry shards for as long as `admits` says so.
async fn serve_shards(
    store: Arc<MemoryShards>,
    tls: Arc<rustls::ServerConfig>,
    admits: impl Fn() -> bool + Clone + Send + 'static,
) -> Running {
    serve_shards_at(ANYWHERE, store, tls, admits).await
}

/// The same at an address.
async fn serve_shards_at(
    at: SocketAddr,
    store: Arc<MemoryShards>,
    tls: Arc<rustls::ServerConfig>,
    admits: impl Fn() -> bool + Clone + Send + 'static,
) -> Running {
    let (running, connections) = start_tls_listener(at, tls, AcceptLimits::for_peers()).await;
    let port = Arc::new(ShardPort::new(store));
    tokio::spawn(async move {
        let mut connections = pin!(connections);
        while let Some(connection) = connections.next().await {
            let (port, admits, connection) = (Arc::clone(&port), admits.clone(), connection.expect("accepted"));
            assert!(connection.carries_shards());
            tokio::spawn(async move { port.serve(connection, admits, pending()).await });
        }
    });
    running
}

fn sample_shard_address(slot: u8) -> ShardAddress {
    ShardAddress {
        item: ItemId::new([1; 16]),
        index: ChunkIndex(2),
        upload_epoch: UploadEpoch(3),
        volume: VolumeId(4),
        placement_epoch: PlacementEpoch(5),
        slot: ShardIndex(slot),
    }
}

fn sample_put_request(slot: u8, payload: Bytes) -> PutShard {
    PutShard {
        disk: DISK,
        address: sample_shard_address(slot),
        chunk: ChunkDigest::new([6; 32]),
        tag: [7; 16],
        sealed_bytes: payload.len() as u64,
        payload_crc32c: Some(crc32c(&payload)),
        payload,
    }
}

/// The disk of n1 as n2 reaches it.
async fn start_server_and_connect(admits: impl Fn() -> bool + Clone + Send + 'static) -> RemoteShards {
    let pki = Pki::new();
    let tls = peer_port_tls(&pki);
    let running = serve_shards(Arc::new(MemoryShards::new([DISK])), tls, admits).await;
    connect_remote_shards(&pki, running.address, TIMEOUT)
}

fn connect_remote_shards(pki: &Pki, address: SocketAddr, deadline: Duration) -> RemoteShards {
    let links = peer_channels(pki, RULES).shard_links(NodeId(1), &address.to_string());
    RemoteShards::new(links.expect("an address"), ShardDeadlines { put: deadline, get: deadline })
}

#[tokio::test]
async fn shards_of_every_size_come_back_as_they_were_put() {
    let remote = start_server_and_connect(|| true).await;
    for (slot, size) in [(0, 1), (1, 1 << 20), (2, PAYLOAD_BYTES_MAX)] {
        let payload: Bytes = (0..size).map(|index| u8::try_from(index % 251).expect("small")).collect();
        remote.put(sample_put_request(slot, payload.clone())).await.expect("put");
        remote.put(sample_put_request(slot, payload.clone())).await.expect("put again");
        let back = remote.get(DISK, &sample_shard_address(slot)).await.expect("got");
        assert_eq!(
            (back.payload(), back.header().tag, back.header().chunk),
            (&payload, [7; 16], ChunkDigest::new([6; 32]))
        );
    }
}

#[tokio::test]
async fn the_shards_of_a_batch_come_back_apart_and_a_bad_one_is_named() {
    let remote = start_server_and_connect(|| true).await;
    let transfer = strongroom_shardstore::TransferProgress::begin(strongroom_types::Priority::SmallOriginal);
    let mut shards: Vec<_> =
        (0..64).map(|slot| sample_put_request(slot, vec![slot; usize::from(slot) + 1].into())).collect();
    remote.send_all(shards.clone(), &transfer).await.expect("put");
    for shard in &shards {
        assert_eq!(remote.get(DISK, &shard.address).await.expect("got").payload(), &shard.payload);
    }
    shards[1] = sample_put_request(1, Bytes::from_static(b"other"));
    assert_eq!(
        remote.send_all(shards[..3].to_vec(), &transfer).await,
        Err(PutError::Conflict { address: sample_shard_address(1) })
    );
}

#[tokio::test]
async fn the_stores_errors_come_through_as_they_are() {
    let remote = start_server_and_connect(|| true).await;
    let (one, other) = (Bytes::from_static(b"one"), Bytes::from_static(b"other"));
    let elsewhere = DiskId::new([8; 16]);
    assert_eq!(
        remote.get(DISK, &sample_shard_address(0)).await,
        Err(GetError::NotFound { disk: DISK, address: sample_shard_address(0) })
    );
    assert_eq!(remote.get(elsewhere, &sample_shard_address(0)).await, Err(GetError::UnknownDisk { disk: elsewhere }));
    remote.put(sample_put_request(0, one.clone())).await.expect("put");
    assert_eq!(
        remote.put(sample_put_request(0, other)).await,
        Err(PutError::Conflict { address: sample_shard_address(0) })
    );
    let spoilt = PutShard { payload_crc32c: Some(0), ..sample_put_request(1, one.clone()) };
    let refused = remote.put(spoilt).await;
    let (announced, found) = (0, crc32c(&one));
    assert_eq!(refused, Err(PutError::ChecksumMismatch { address: sample_shard_address(1), announced, found }));
    let empty = remote.put(sample_put_request(1, Bytes::new())).await;
    assert_eq!(empty, Err(PutError::PayloadSize { found: 0, max: PAYLOAD_BYTES_MAX }));
}

#[tokio::test]
async fn a_node_that_does_not_answer_is_unavailable_by_the_deadline() {
    let pki = Pki::new();
    // Takes connections and never says a word.
    let silent = TcpListener::bind("127.0.0.1:0").await.expect("binds");
    let remote = connect_remote_shards(&pki, silent.local_addr().expect("bound"), Duration::from_millis(100));
    let put = tokio::time::timeout(TIMEOUT, remote.put(sample_put_request(0, Bytes::from_static(b"x"))));
    assert!(matches!(put.await.expect("in time"), Err(PutError::Unavailable { .. })));
    let asked = sample_shard_address(0);
    let get = tokio::time::timeout(TIMEOUT, remote.get(DISK, &asked));
    assert!(matches!(get.await.expect("in time"), Err(GetError::Unavailable { .. })));
}

#[tokio::test]
async fn many_calls_at_once_each_get_their_own_answer() {
    let remote = start_server_and_connect(|| true).await;
    let mut calls = tokio::task::JoinSet::new();
    for slot in 0..100 {
        let remote = remote.clone();
        calls.spawn(async move {
            let payload = Bytes::from(vec![slot; 1 + usize::from(slot) * 1000]);
            remote.put(sample_put_request(slot, payload.clone())).await.expect("put");
            // One that is given up half-way takes nobody's answer.
            let _ =
                tokio::time::timeout(Duration::from_micros(50), remote.get(DISK, &sample_shard_address(slot))).await;
            assert_eq!(remote.get(DISK, &sample_shard_address(slot)).await.expect("got").payload(), &payload);
        });
    }
    while let Some(done) = calls.join_next().await {
        done.expect("no call failed");
    }
}

#[tokio::test]
async fn a_node_that_was_removed_is_answered_no_more_on_a_connection_that_stands() {
    let member = Arc::new(AtomicBool::new(true));
    let asked = Arc::clone(&member);
    let remote = start_server_and_connect(move || asked.load(Ordering::Relaxed)).await;
    remote.put(sample_put_request(0, Bytes::from_static(b"x"))).await.expect("put");
    member.store(false, Ordering::Relaxed);
    assert!(matches!(remote.get(DISK, &sample_shard_address(0)).await, Err(GetError::Unavailable { .. })));
}

/// Found in review: a disk that hangs kept a connection and room for every caller that had given up.
#[tokio::test]
async fn callers_that_gave_up_take_nothing_from_those_that_come_later() {
    let pki = Pki::new();
    let (stuck, well) = (DISK, DiskId::new([8; 16]));
    let store = Arc::new(MemoryShards::new([stuck, well]));
    store.set_fault(stuck, MemoryFault::Stalled);
    let tls = peer_port_tls(&pki);
    let running = serve_shards(store, tls, || true).await;
    let (hasty, patient) = (
        connect_remote_shards(&pki, running.address, Duration::from_millis(300)),
        connect_remote_shards(&pki, running.address, TIMEOUT),
    );
    // Twice the room that there is for one node.
    let payload = Bytes::from(vec![7; 4 << 20]);
    for slot in 0..12 {
        let put = hasty.put(sample_put_request(slot, payload.clone())).await;
        assert!(matches!(put, Err(PutError::Unavailable { .. })), "{put:?}");
    }
    let put = patient.put(PutShard { disk: well, ..sample_put_request(20, payload) });
    tokio::time::timeout(Duration::from_secs(3), put).await.expect("there is room").expect("put");
}

/// The peer port of a node that came back has closed all connections, and the next call makes another.
#[tokio::test]
async fn a_call_over_a_connection_that_has_ended_is_made_over_another() {
    let pki = Pki::new();
    let there = TcpListener::bind("127.0.0.1:0").await.expect("binds");
    let address_of_node = there.local_addr().expect("bound");
    drop(there);
    let store = Arc::new(MemoryShards::new([DISK]));
    let remote = connect_remote_shards(&pki, address_of_node, TIMEOUT);
    let tls = peer_port_tls(&pki);
    for round in 0..3 {
        // A runtime of its own ends with everything that it serves.
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("one");
        let (store, tls) = (Arc::clone(&store), Arc::clone(&tls));
        let serving = runtime.spawn(serve_shards_at(address_of_node, store, tls, || true));
        serving.await.expect("serves");
        remote.put(sample_put_request(round, Bytes::from_static(b"x"))).await.expect("put, over a new connection");
        remote.get(DISK, &sample_shard_address(round)).await.expect("got, over the same one");
        runtime.shutdown_background();
        // Until it has really ended.
        while TcpStream::connect(address_of_node).await.is_ok() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
}

#[tokio::test]
async fn a_node_with_other_rules_stores_no_shard() {
    let pki = Pki::new();
    let running = serve_shards(Arc::new(MemoryShards::new([DISK])), peer_port_tls(&pki), || true).await;
    let links = peer_channels(&pki, RULES + 1).shard_links(NodeId(1), &running.address.to_string());
    let remote = RemoteShards::new(links.expect("an address"), ShardDeadlines::default());
    let put = remote.put(sample_put_request(0, Bytes::from_static(b"x"))).await;
    assert!(matches!(put, Err(PutError::Unavailable { .. })), "{put:?}");
}

/// The port of clients is such a server: whatever certificate somebody has, there is no way to a shard there.
#[tokio::test]
async fn a_server_of_calls_carries_no_shards() {
    let pki = Pki::new();
    let tls =
        tls::server_config(pki.issue_peer_certificate(NodeId(1)), &trusted_authority(&pki.peers), fixed_tls_time())
            .expect("a server");
    let running = start_health_server(Callers::default(), tls, AcceptLimits::default()).await;
    let calls = client_channels(pki.issue_peer_certificate(NodeId(2)), &pki.peers)
        .peer_channel(NodeId(1), &running.address.to_string());
    call_health_check(calls.expect("an address")).await.expect("calls are answered");
    let refused = connect_remote_shards(&pki, running.address, TIMEOUT)
        .get(DISK, &sample_shard_address(0))
        .await
        .expect_err("no shards");
    assert!(refused.to_string().contains("another kind of port"), "{refused}");
}

/// What an attacker does to a TLS record that carries a part of a shard.
type Attack = fn(&mut Vec<u8>);

/// Stands between two nodes. Answers its address, and all that the caller has sent.
async fn start_tampering_proxy(server: SocketAddr, attack: Attack) -> (SocketAddr, Arc<Mutex<Vec<u8>>>) {
    let (listener, heard) = (TcpListener::bind("127.0.0.1:0").await.expect("binds"), Arc::<Mutex<Vec<u8>>>::default());
    let answer = (listener.local_addr().expect("bound"), Arc::clone(&heard));
    tokio::spawn(async move {
        while let Ok((caller, _)) = listener.accept().await {
            let (mut from_caller, mut to_caller) = caller.into_split();
            let (mut from_server, mut to_server) = TcpStream::connect(server).await.expect("connects").into_split();
            tokio::spawn(async move { tokio::io::copy(&mut from_server, &mut to_caller).await });
            let (mut head, mut attack) = ([0; 5], Some(attack));
            while from_caller.read_exact(&mut head).await.is_ok() {
                let (mut record, length) = (head.to_vec(), u16::from_be_bytes([head[3], head[4]]));
                let _ = (&mut from_caller).take(length.into()).read_to_end(&mut record).await;
                heard.lock().expect("unpoisoned").extend(&record);
                // The handshake has no record as long as the first piece of a shard.
                if let Some(attack) = attack.take_if(|_| length > 4000) {
                    attack(&mut record);
                }
                let _ = to_server.write_all(&record).await;
            }
        }
    });
    answer
}

#[tokio::test]
async fn an_attacker_on_the_wire_reads_changes_injects_and_replays_nothing() {
    let (pki, payload) = (Pki::new(), Bytes::from("footage ".repeat(10_000)));
    let tls = peer_port_tls(&pki);
    let listened_to = serve_shards(Arc::new(MemoryShards::new([DISK])), Arc::clone(&tls), || true).await;
    let (between, heard) = start_tampering_proxy(listened_to.address, |_| ()).await;
    connect_remote_shards(&pki, between, TIMEOUT).put(sample_put_request(0, payload.clone())).await.expect("put");
    let heard = heard.lock().expect("unpoisoned").clone();
    assert!(heard.len() > payload.len() && !heard.windows(7).any(|bytes| bytes == b"footage"));

    let store = Arc::new(MemoryShards::new([DISK]));
    let mut attacked = serve_shards(Arc::clone(&store), tls, || true).await;
    let mut again = TcpStream::connect(attacked.address).await.expect("connects");
    let _ = again.write_all(&heard).await;
    attacked.next_refusal().await;
    let attacks: [(&str, Attack); 4] = [
        ("a bit is changed", |record| record[1000] ^= 1),
        ("a record comes twice", |record| record.extend_from_within(..)),
        ("a record is made up", |record| record.extend([23, 3, 3, 0, 32].into_iter().chain([7; 32]))),
        ("a record is left out", Vec::clear),
    ];
    for (what, attack) in attacks {
        let (between, _) = start_tampering_proxy(attacked.address, attack).await;
        // Not a checksum's complaint, which an attacker could avoid: the connection ends.
        let put = connect_remote_shards(&pki, between, TIMEOUT).put(sample_put_request(0, payload.clone())).await;
        assert!(matches!(put, Err(PutError::Unavailable { .. })), "{what}: {put:?}");
    }
    assert!(matches!(store.get(DISK, &sample_shard_address(0)).await, Err(GetError::NotFound { .. })));
}
