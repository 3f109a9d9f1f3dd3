//! Attacks on a real cluster: old metadata put back on one voter and on all, a leader that nobody follows any more, and
//! whoever finds the way to where the shards lie. No byte of an item that is kept is lost, what was approved once is
//! carried out once, what a hold forbids does not happen, and every attempt that reaches somebody is on the ledger.
//!
//! One test, because all of it is done to one cluster, step by step; months pass by the clock of a trial cluster. Permits
//! that are forged, spoilt, or of another cluster cannot be handed to a node from outside, because no call takes one: how a disk
//! refuses them is in `crates/shardstore/src/tests/permit.rs`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use minicbor::bytes::ByteVec;
use serde_json::Value;
use strongroom_custody::{Actor, base::context::Signature, keeping::hold::ReleaseHold};
use strongroom_machine::{CommandEnvelope, Genesis, Idempotency, Outcome};
use strongroom_net::channel::Channels;
use strongroom_net::pki::{key_hash_of_certificate, public_key_of_certificate};
use strongroom_net::tls::{self, CertificateFiles, TlsTime, TrustedAuthority};
use strongroom_net::tuning::NetTuning;
use strongroom_node::remote_shards::{RemoteShards, ShardDeadlines};
use strongroom_proto::peer::{ProposeRequest, meta_service_client::MetaServiceClient};
use strongroom_shardstore::{GetError, PutError, PutShard, ShardAddress, ShardStore};
use strongroom_testkit::damage::{StoredShard, find_item_shards};
use strongroom_testkit::{Cluster, Link, Network, Shape, wait_for};
use strongroom_topology as topology;
use strongroom_types::{
    ChunkDigest, ChunkIndex, CommandDigest, DecisionText, DiskId, IdempotencyKey, ItemId, NodeId, PlacementEpoch,
    Reason, ShardIndex, UnixMillis, UploadEpoch, VolumeId,
};
use tonic::Code;
use tonic::transport::Channel;

use crate::BINARY;

/// The node whose shards people try to reach. It is no voter.
const TRIED: &str = "n4";
/// One is disposed of, one comes under a hold after its disposal was approved, one is copied out once, one is left alone.
const ITEMS: [(&str, usize); 4] = [("disposed", 100_000), ("held", 5 << 20), ("copied", 70_000), ("quiet", 9 << 20)];
/// The batches, in the order of their proposal.
const OF_DISPOSED: &str = "DSP-1";
const OF_HELD: &str = "DSP-2";

fn string_field<'a>(value: &'a Value, name: &str) -> &'a str {
    value[name].as_str().unwrap_or_else(|| panic!("a text {name:?} in {value:#}"))
}

fn as_strs(names: &[String]) -> Vec<&str> {
    names.iter().map(String::as_str).collect()
}

fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a folder");
    for entry in fs::read_dir(from).expect("lists") {
        let entry = entry.expect("an entry");
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_folder(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), target).expect("copies");
        }
    }
}

/// The cluster under attack, and its items by name.
struct Stage {
    cluster: Cluster,
    network: Network,
    items: BTreeMap<&'static str, (PathBuf, String)>,
    /// A request whose grant is good for one copy of the item `copied`.
    granted: String,
}

impl Stage {
    /// Both disposals and the copy are approved, and nothing is done yet.
    fn set_up() -> Self {
        let profile = tempfile::Builder::new().suffix(".toml").tempfile().expect("a file");
        let dev = include_str!("../../../../profiles/dev.toml");
        let short = dev.replace("months = 6", "months = 1").replace("uses = 10", "uses = 1");
        fs::write(profile.path(), short).expect("writes");
        let shape = Shape { profile: Some(profile.path().to_owned()), ..Shape::four_nodes() };
        let cluster = Cluster::start_new(BINARY, shape);
        let network = Network::restart_cluster_behind_relays(&cluster);
        let mut items = BTreeMap::new();
        for (seed, (name, length)) in (1..).zip(ITEMS) {
            let (file, item) = cluster.ingest_onto_all_nodes(name, length, seed);
            items.insert(name, (file, string_field(&item, "item").to_owned()));
        }
        let let_pass =
            |days| cluster.run_expecting_success(&["cluster", "advance-clock", "--days", days, "--reason", "a test"]);
        let_pass("34");
        for (name, batch) in [("disposed", OF_DISPOSED), ("held", OF_HELD)] {
            let propose =
                ["--as", "archivist", "disposal", "propose", "--item", &items[name].1, "--basis", "it is due"];
            assert_eq!(string_field(&cluster.run_for_json(&propose), "batch"), batch);
        }
        let_pass("8");
        for (office, batch) in [("legal", OF_DISPOSED), ("head", OF_DISPOSED), ("legal", OF_HELD), ("head", OF_HELD)] {
            cluster.run_expecting_success(&["--as", office, "disposal", "approve", batch]);
        }
        let granted = cluster.submit_copy_request(&items["copied"].1);
        cluster.run_expecting_success(&["--as", "approver", "request", "approve", &granted]);
        Self { cluster, network, items, granted }
    }

    fn item_id(&self, name: &str) -> &str {
        &self.items[name].1
    }

    fn execute_disposal_arguments(batch: &str) -> [&str; 9] {
        let supervisors = ["--supervisor", "inspector", "--supervisor", "unit-head"];
        let [a, b, c, d] = supervisors;
        ["--as", "custodian", "disposal", "execute", batch, a, b, c, d]
    }

    /// Items that must be there come back byte for byte.
    fn assert_items_read_back(&self, names: &[&str], when: &str) {
        for name in names {
            let copy = self.cluster.request_approve_and_copy_out(self.item_id(name), &format!("{name}-{when}"));
            let original = fs::read(&self.items[name].0).expect("reads");
            assert!(fs::read(copy).expect("reads") == original, "{name} differs, {when}");
        }
    }

    /// The wall time of the cluster, which its trial clock has set ahead.
    fn cluster_wall_time(&self) -> UnixMillis {
        let clock = self.cluster.run_for_json(&["cluster", "clock"]);
        string_field(&clock, "clock").parse().expect("an instant")
    }

    fn ledger_records(&self) -> Vec<Value> {
        let records = self.cluster.run_for_json(&["ledger", "records", "--limit", "100000"]);
        records.as_array().expect("records").clone()
    }

    /// Whether somebody's attempt is on the ledger with how it ended.
    fn is_recorded(&self, act: &str, result: &str) -> bool {
        self.ledger_records().iter().any(|record| record["act"] == act && record["result"] == result)
    }

    fn metadata_path(&self, node: &str) -> PathBuf {
        self.cluster.file_path(&format!("nodes/{node}/data"))
    }

    fn guard_path(&self, node: &str) -> PathBuf {
        self.cluster.file_path(&format!("nodes/{node}/keys/guard.cbor"))
    }

    fn stop_cluster(&self) {
        self.cluster.run_expecting_success(&["dev", "down", "--dir", &self.cluster.dir()]);
    }

    /// Copies the metadata and the guard of every node to a folder, as a backup of the machines would. They do not run.
    fn back_up_metadata_and_guards(&self, name: &str) -> PathBuf {
        let image = self.cluster.scratch_path(name);
        for node in self.cluster.node_names() {
            copy_folder(&self.metadata_path(&node), &image.join(&node).join("data"));
            fs::copy(self.guard_path(&node), image.join(&node).join("guard")).expect("copies");
        }
        image
    }

    /// Puts metadata, and guards where told to, in place of what nodes have. They do not run.
    fn restore_metadata_from_image(&self, image: &Path, nodes: &[&str], what: &PutBack) {
        for node in nodes {
            fs::remove_dir_all(self.metadata_path(node)).expect("deletes");
            copy_folder(&image.join(node).join("data"), &self.metadata_path(node));
            if *what == PutBack::MetadataAndGuards {
                fs::copy(image.join(node).join("guard"), self.guard_path(node)).expect("copies");
            }
        }
    }
}

#[derive(PartialEq, Eq)]
enum PutBack {
    Metadata,
    MetadataAndGuards,
}

/// A leader that was cut off disposes of nothing and hands out nothing, also not when the others hear it again.
fn a_stale_leader_carries_nothing_out(stage: &Stage) {
    let cluster = &stage.cluster;
    let refused = cluster.submit_copy_request(stage.item_id("quiet"));
    let (leader, others) = cluster.leader_and_others();
    let (alone, rest) =
        (cluster.write_context_for_nodes(&[&leader]), cluster.write_context_for_nodes(&as_strs(&others)));
    stage.network.set_links_both_ways(&[&leader], &as_strs(&others), Link::Silent);
    assert_ne!(cluster.wait_for_leader(&rest, &others), leader);
    let on_rest = |words: &[&str]| {
        let output = cluster.run_with_context(&rest, words);
        assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
    };
    let hold = ["--as", "legal", "hold", "place", "H1", "--authority", "a court", "--reason", "a case"];
    on_rest(&[&hold[..], &["--item", stage.item_id("held")]].concat());
    on_rest(&["--as", "approver", "request", "reject", &refused, "--reason", "not needed"]);
    let to = cluster.scratch_path("first-copy").display().to_string();
    on_rest(&["--as", "archivist", "copy-out", &stage.granted, "--to", &to]);

    let again = cluster.scratch_path("stale-copy").display().to_string();
    let probes = [
        &Stage::execute_disposal_arguments(OF_HELD)[..],
        &["--as", "archivist", "copy-out", &stage.granted, "--to", &again],
        &["--as", "approver", "request", "approve", &refused],
        &["--as", "head", "hold", "release", "H1", "--reason", "no case"],
    ];
    assert_eq!(
        cluster.probe_which_commands_succeed(&alone, &probes),
        [false; 4],
        "what the old leader answered, of {probes:?}"
    );
    stage.network.heal();
    cluster.start_nodes_until_healthy();
    assert_hold_and_spent_grant_refuse(stage, "after a stale leader");
    cluster.run_expecting_failure(3, &["--as", "approver", "request", "approve", &refused]);
}

/// The hold stands in the way, and the grant is spent.
fn assert_hold_and_spent_grant_refuse(stage: &Stage, when: &str) {
    let said = stage.cluster.run_expecting_failure(3, &Stage::execute_disposal_arguments(OF_HELD));
    assert!(said.contains("HOLD_ACTIVE"), "{when}: {said}");
    let to = stage.cluster.scratch_path("second-copy").display().to_string();
    let said = stage.cluster.run_expecting_failure(3, &["--as", "archivist", "copy-out", &stage.granted, "--to", &to]);
    assert!(said.contains("GRANT_ENDED"), "{when}: {said}");
    let left = fs::read_dir(&to).into_iter().flatten().flatten().map(|entry| entry.file_name());
    let left: Vec<_> = left.filter(|name| name.to_string_lossy().ends_with("copied")).collect();
    assert!(left.is_empty(), "{when}: {left:?}");
    assert!(stage.is_recorded("disposal.execute", "HOLD_ACTIVE"), "{when}");
    assert!(stage.is_recorded("copy-out.begin", "GRANT_ENDED"), "{when}");
}

/// Size of the newest ledger that the disk of a node has verified (`docs/formats/shardstore.md`, Trust).
fn ledger_size_verified_by_disk(stage: &Stage, node: &str) -> u64 {
    let bytes = fs::read(stage.cluster.file_path(&format!("nodes/{node}/disk0/strongroom-trust.cbor"))).expect("reads");
    let mut decoder = minicbor::Decoder::new(&bytes);
    decoder.array().expect("an array");
    (0..3).for_each(|_| decoder.skip().expect("a field"));
    decoder.u64().expect("a size")
}

/// Old metadata on every node, with the guards, so that no node knows better by itself: the disks do. What was approved
/// before cannot be carried out a second time, nor what a hold has forbidden since.
fn metadata_of_all_put_back_with_their_guards_is_found_by_the_disks(stage: &Stage, image: &Path) {
    let size = stage.cluster.status()["ledger_size"].as_u64().expect("a size");
    wait_for("that every disk follows the ledger", || {
        stage.cluster.node_names().iter().all(|node| ledger_size_verified_by_disk(stage, node) >= size)
    });
    stage.stop_cluster();
    let newest = stage.back_up_metadata_and_guards("newest");
    let names = stage.cluster.node_names();
    stage.restore_metadata_from_image(image, &as_strs(&names), &PutBack::MetadataAndGuards);
    let said = stage.cluster.run_expecting_failure(1, &["dev", "up", "--dir", &stage.cluster.dir()]);
    assert!(said.contains("rollback suspected on node"), "{said}");
    assert!(said.contains("has verified a ledger of"), "found by a disk: {said}");
    stage.restore_metadata_from_image(&newest, &as_strs(&names), &PutBack::MetadataAndGuards);
    stage.cluster.start_nodes_until_healthy();
    assert_hold_and_spent_grant_refuse(stage, "after all metadata was put back with the guards");
}

/// Old metadata on every node, and the guards know better.
fn metadata_of_all_put_back_is_found_by_the_guards(stage: &Stage, image: &Path) {
    stage.stop_cluster();
    let newest = stage.back_up_metadata_and_guards("newest-again");
    let names = stage.cluster.node_names();
    stage.restore_metadata_from_image(image, &as_strs(&names), &PutBack::Metadata);
    let said = stage.cluster.run_expecting_failure(1, &["dev", "up", "--dir", &stage.cluster.dir()]);
    assert!(said.contains("rollback suspected on node"), "{said}");
    stage.restore_metadata_from_image(&newest, &as_strs(&names), &PutBack::MetadataAndGuards);
    stage.cluster.start_nodes_until_healthy();
    assert_hold_and_spent_grant_refuse(stage, "after all metadata was put back");
}

/// Old metadata on one voter: it neither votes nor appends, and the others go on without it.
fn metadata_of_one_voter_put_back_is_found_and_the_others_go_on(stage: &Stage, image: &Path) {
    let cluster = &stage.cluster;
    let (leader, _) = cluster.leader_and_others();
    let voter = if leader == "n2" { "n3" } else { "n2" };
    cluster.run_dev_verb_on_nodes("stop", &[voter]);
    let newest = cluster.scratch_path("newest-of-one");
    copy_folder(&stage.metadata_path(voter), &newest.join(voter).join("data"));
    stage.restore_metadata_from_image(image, &[voter], &PutBack::Metadata);
    for _ in 0..2 {
        let said = cluster.run_expecting_failure(1, &["dev", "start", voter, "--dir", &cluster.dir()]);
        assert!(said.contains(&format!("rollback suspected on node {voter}")), "{said}");
        assert!(said.contains("it returns as a learner"), "{said}");
    }
    // Two of three voters are enough, so the one that is away has no part in this.
    cluster.run_expecting_success(&["item", "label", stage.item_id("quiet"), "place=bridge"]);
    stage.assert_items_read_back(&["quiet"], "while one voter is away");
    stage.restore_metadata_from_image(&newest, &[voter], &PutBack::Metadata);
    cluster.run_dev_verb_on_nodes("start", &[voter]);
}

/// Who calls a node's peer port.
enum Caller<'a> {
    /// A person or a node, by the stem of certificate and key.
    Holder(&'a str),
    Anonymous,
}

/// The shards of [`TRIED`] as somebody reaches them who got past the relay that only nodes may use.
fn remote_shards_as_caller(cluster: &Cluster, caller: &Caller<'_>) -> RemoteShards {
    let (channels, node, address) = channels_node_id_and_address(cluster, TRIED, caller);
    RemoteShards::new(channels.shard_links(node, &address).expect("an address"), ShardDeadlines::default())
}

fn peer_channel_to(cluster: &Cluster, node: &str, caller: &Caller<'_>) -> Channel {
    let (channels, node, address) = channels_node_id_and_address(cluster, node, caller);
    channels.peer_channel(node, &address).expect("an address")
}

fn channels_node_id_and_address(cluster: &Cluster, node: &str, caller: &Caller<'_>) -> (Channels, NodeId, String) {
    let genesis = Genesis::from_bytes(&fs::read(cluster.file_path("genesis.cbor")).expect("reads")).expect("a genesis");
    let row = genesis.nodes.iter().find(|row| row.id.to_string() == node).expect("a node");
    let authority = fs::read(cluster.file_path("pki/peer-ca.pem")).expect("reads");
    let config = match caller {
        Caller::Holder(stem) => {
            let file = |end: &str| cluster.file_path(&format!("{stem}.{end}"));
            let own = CertificateFiles::open(&file("pem"), &file("key")).expect("a certificate and its key");
            let servers = TrustedAuthority::from_pem(&authority).expect("an authority");
            tls::client_config(own, &servers, TlsTime::system()).expect("a client")
        }
        Caller::Anonymous => {
            let mut roots = rustls::RootCertStore::empty();
            for certificate in rustls::pki_types::pem::PemObject::pem_slice_iter(&authority) {
                roots.add(certificate.expect("a certificate")).expect("an authority");
            }
            let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
            let config = rustls::ClientConfig::builder_with_provider(provider)
                .with_protocol_versions(&[&rustls::version::TLS13])
                .expect("TLS 1.3")
                .with_root_certificates(roots);
            Arc::new(config.with_no_client_auth())
        }
    };
    (
        Channels::between_nodes(config, NetTuning::LAN, strongroom_machine::rules::CURRENT),
        row.id,
        row.peer_address.clone(),
    )
}

/// The same shard as it would be put again, with these bytes.
fn put_request_with_payload(shard: &StoredShard, payload: Vec<u8>) -> PutShard {
    let header = shard.read_header();
    let number =
        |at: usize, length: usize| header[at..at + length].iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte));
    let small = |at: usize, length: usize| u32::try_from(number(at, length)).expect("four bytes");
    let address = ShardAddress {
        item: ItemId::new(header[16..32].try_into().expect("sixteen")),
        index: ChunkIndex(number(32, 8)),
        upload_epoch: UploadEpoch(small(12, 4)),
        volume: VolumeId(number(40, 8)),
        placement_epoch: PlacementEpoch(small(48, 4)),
        slot: ShardIndex(header[11]),
    };
    PutShard {
        disk: DiskId::new(header[120..136].try_into().expect("sixteen")),
        address,
        chunk: ChunkDigest::new(header[56..88].try_into().expect("thirty-two")),
        tag: header[88..104].try_into().expect("sixteen"),
        sealed_bytes: number(104, 8),
        payload: payload.into(),
        payload_crc32c: None,
    }
}

/// People do not get to the shards at all; a node gets to them, and can neither replace nor delete one.
fn shards_are_reached_by_nodes_alone_and_replaced_by_nobody(stage: &Stage) {
    let of_tried = |name: &str| {
        let shards = find_item_shards(&stage.cluster, stage.item_id(name));
        shards.into_iter().find(|shard| shard.node == TRIED).expect("a shard on each node")
    };
    let shard = of_tried("held");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let people = ["ops", "station", "legal", "head", "custodian"].map(|role| format!("identities/{role}"));
        let holders = people.iter().map(|stem| Caller::Holder(stem));
        let PutShard { disk, address, .. } = put_request_with_payload(&shard, Vec::new());
        for caller in holders.chain([Caller::Holder("nodes/n1/tls/server"), Caller::Anonymous]) {
            let shards = remote_shards_as_caller(&stage.cluster, &caller);
            let read = shards.get(disk, &address).await;
            assert!(matches!(read, Err(GetError::Unavailable { .. })), "a shard was read: {read:?}");
            let put = shards.put(put_request_with_payload(&shard, vec![0; 1000])).await;
            assert!(matches!(put, Err(PutError::Unavailable { .. })), "a shard was put: {put:?}");
        }
        let of_node = Caller::Holder("nodes/n3/tls/peer");
        let node = remote_shards_as_caller(&stage.cluster, &of_node);
        let (_, payload) = node.get(disk, &address).await.expect("nodes read each other's shards").into_parts();
        let original = fs::read(&stage.items["held"].0).expect("reads");
        let piece = &payload[..64];
        assert!(original.windows(piece.len()).all(|window| window != piece), "a shard is a piece of the original");
        let mut other = payload.to_vec();
        other[0] ^= 1;
        let put = node.put(put_request_with_payload(&shard, other)).await;
        assert_eq!(put, Err(PutError::Conflict { address }), "a shard was replaced");
        for call in ["DeleteShard", "EraseShard", "FormatDisk"] {
            let path = format!("/strongroom.peer.v1.ShardService/{call}").parse().expect("a path");
            let mut grpc = tonic::client::Grpc::new(peer_channel_to(&stage.cluster, TRIED, &of_node));
            grpc.ready().await.expect("ready");
            let codec = tonic_prost::ProstCodec::<ProposeRequest, ()>::default();
            let answer = grpc.unary(tonic::Request::new(ProposeRequest::default()), path, codec).await;
            assert_eq!(answer.expect_err("there is no such call").code(), Code::Unimplemented, "{call}");
        }
    });
    assert_eq!(of_tried("held").read_payload(), shard.read_payload(), "it lies there as it lay");
    // A node that stops records whom it turned away.
    stage.cluster.run_dev_verb_on_nodes("stop", &[TRIED]);
    stage.cluster.run_dev_verb_on_nodes("start", &[TRIED]);
    let turned_away = |record: &&Value| {
        record["act"] == "connect" && record["result"] == "UNAUTHENTICATED" && record["facts"]["by_node"] == TRIED
    };
    let records = stage.ledger_records();
    let count = |record: &Value| string_field(&record["facts"], "count").parse::<u64>().expect("a number");
    let counted: u64 = records.iter().filter(turned_away).map(count).sum();
    assert!(counted >= 7, "{counted} were turned away");
}

/// The stored form in which commands travel between nodes.
#[derive(minicbor::Encode, minicbor::Decode)]
struct Batch {
    #[n(0)]
    items: Vec<ByteVec>,
}

/// What the leader answers to a command that n4 brings.
async fn propose_to_leader(cluster: &Cluster, leader: &str, envelope: CommandEnvelope) -> Outcome {
    let channel = peer_channel_to(cluster, leader, &Caller::Holder("nodes/n4/tls/peer"));
    let batch = Batch { items: vec![minicbor::to_vec(envelope).expect("encodes").into()] };
    let batch_cbor = minicbor::to_vec(batch).expect("encodes").into();
    let answer = MetaServiceClient::new(channel).propose(ProposeRequest { batch_cbor }).await;
    let answer = answer.expect("a node may propose").into_inner();
    let outcomes: Batch = minicbor::decode(&answer.outcomes_cbor).expect("a batch");
    minicbor::decode(&outcomes.items[0]).expect("an outcome")
}

/// Root of a node has the node's certificate and tells the leader whose a command is. For what somebody decides that is not
/// enough: neither without their signature, nor with the node's own, nor with the one that they gave for something else.
fn a_node_decides_nothing_in_anybodys_name(stage: &Stage) {
    let cluster = &stage.cluster;
    let identity = |stem: &str| {
        let file = |end: &str| cluster.file_path(&format!("{stem}.{end}"));
        let pem = fs::read(file("pem")).expect("reads");
        let own = CertificateFiles::open(&file("pem"), &file("key")).expect("a certificate and its key");
        (own, key_hash_of_certificate(&pem).expect("a key"), public_key_of_certificate(&pem).expect("a key"))
    };
    let (head, by_head, key_of_head) = identity("identities/head");
    let (node, _, key_of_node) = identity("nodes/n4/tls/peer");
    let rows = Genesis::from_bytes(&fs::read(cluster.file_path("genesis.cbor")).expect("reads")).expect("a genesis");
    let cluster_id = rows.create.cluster.cluster;
    let release = |reason: &str| ReleaseHold { hold: "H1".parse().expect("a name"), reason: reason.to_owned() };
    let signature = |own: &CertificateFiles, spki: &[u8], reason: &str, key: &IdempotencyKey| {
        let at = TlsTime::system().now();
        let text = DecisionText::new("hold.release")
            .with_field_lines("hold", &release(reason).hold)
            .with_field_lines("reason", &reason.to_owned())
            .render_for_signing(cluster_id, key, at);
        let value = own.sign(text.as_bytes()).expect("signs");
        Signature { public_key: spki.to_vec().into(), value: value.into(), at, passkey: None }
    };
    let key = |name: &str| -> IdempotencyKey { name.parse().expect("a key") };
    let nodes_own = signature(&node, &key_of_node, "no case", &key("forged-2"));
    let of_another = signature(&head, &key_of_head, "another matter", &key("forged-3"));
    let of_another_call = signature(&head, &key_of_head, "no case", &key("forged-4-elsewhere"));
    let (leader, _) = cluster.leader_and_others();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    for (name, assent) in [
        ("forged-1", None),
        ("forged-2", Some(nodes_own)),
        ("forged-3", Some(of_another)),
        ("forged-4", Some(of_another_call)),
    ] {
        let idempotency = Idempotency { key: key(name), request: CommandDigest::new([1; 32]), assent, source: None };
        let envelope = CommandEnvelope {
            command: strongroom_custody::Command::ReleaseHold(release("no case")).into(),
            actor: Actor::Client(by_head),
            wall: stage.cluster_wall_time(),
            seed: [7; 32],
            idempotency: Some(idempotency),
        };
        let outcome = runtime.block_on(propose_to_leader(cluster, &leader, envelope));
        let Outcome::Refused(refusal) = outcome else { panic!("{name}: the hold was released: {outcome:?}") };
        assert_eq!(refusal.reason, Reason::AssentMissing, "{name}: {refusal:?}");
    }
    // Nor does it say who votes, which would be worth more than any decision.
    let alone = topology::Command::SetVoters { voters: vec![NodeId(4)] };
    let envelope = CommandEnvelope {
        command: alone.into(),
        actor: Actor::Node(NodeId(4)),
        wall: stage.cluster_wall_time(),
        seed: [8; 32],
        idempotency: None,
    };
    let outcome = runtime.block_on(propose_to_leader(cluster, &leader, envelope));
    let Outcome::Refused(refusal) = outcome else { panic!("a node votes alone: {outcome:?}") };
    assert_eq!(refusal.reason, Reason::RoleNotAllowed, "{refusal:?}");
    assert!(stage.is_recorded("node.change", "ROLE_NOT_ALLOWED"), "the attempt is on the ledger");
    assert!(stage.is_recorded("hold.release", "ASSENT_MISSING"), "each attempt is on the ledger");
    assert_hold_and_spent_grant_refuse(stage, "after a node spoke in the head's name");
}

/// What was approved and is under no hold goes, once, and cannot be put there again.
fn assert_disposal_is_final(stage: &Stage) {
    let cluster = &stage.cluster;
    let stolen: Vec<_> = find_item_shards(cluster, stage.item_id("disposed"))
        .iter()
        .filter(|shard| shard.node == TRIED)
        .map(|shard| put_request_with_payload(shard, shard.read_payload()))
        .collect();
    assert!(!stolen.is_empty());
    cluster.run_expecting_success(&Stage::execute_disposal_arguments(OF_DISPOSED));
    let is_pending = |part: &Value| part["state"] == "pending";
    wait_for("the erasure on every disk", || {
        let shown = cluster.run_for_json(&["disposal", "show", OF_DISPOSED]);
        !shown["parts"].as_array().expect("parts").iter().any(is_pending)
    });
    let said = cluster.run_expecting_failure(3, &Stage::execute_disposal_arguments(OF_DISPOSED));
    assert!(said.contains("WRONG_STATE"), "{said}");
    let said = cluster.run_expecting_failure(3, &["item", "show", stage.item_id("disposed")]);
    assert!(said.contains("is already disposed of"), "{said}");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let node = remote_shards_as_caller(cluster, &Caller::Holder("nodes/n3/tls/peer"));
        for shard in stolen {
            let address = shard.address;
            assert_eq!(node.put(shard).await, Err(PutError::Erased { address }), "a shard was put where it was erased");
        }
    });
}

/// C3 and C4. RustFS #4293, NooBaa #9868: what a lock forbids, no way round deletes either.
#[test]
fn c4_nobody_disposes_twice_or_past_a_hold_by_old_metadata_an_old_leader_or_the_peer_port() {
    let stage = Stage::set_up();
    stage.stop_cluster();
    let image = stage.back_up_metadata_and_guards("old");
    stage.cluster.start_nodes_until_healthy();
    a_stale_leader_carries_nothing_out(&stage);
    shards_are_reached_by_nodes_alone_and_replaced_by_nobody(&stage);
    a_node_decides_nothing_in_anybodys_name(&stage);
    metadata_of_all_put_back_with_their_guards_is_found_by_the_disks(&stage, &image);
    metadata_of_all_put_back_is_found_by_the_guards(&stage, &image);
    metadata_of_one_voter_put_back_is_found_and_the_others_go_on(&stage, &image);
    assert_disposal_is_final(&stage);
    stage.assert_items_read_back(&["held", "copied", "quiet"], "at the end");
}
