//! Storage nodes in a real cluster: their disks are repaired, erased, drained and filled, they outlive their stewards,
//! a node changes its kind both ways, and their files hold no name and no item key.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::{Value, json};
use strongroom_custody::item::ITEM_KEYS;
use strongroom_machine::Genesis;
use strongroom_metastore::{MetastoreConfig, catalog::MachineApplier, offline::Replica};
use strongroom_net::channel::Channels;
use strongroom_net::pki::{Authority, Validity, parse_facts, write_certificate};
use strongroom_net::tls::{self, CertificateFiles, TlsTime, TrustedAuthority};
use strongroom_net::tuning::NetTuning;
use strongroom_node::Config;
use strongroom_proto::peer::{
    CheckInRequest, CommitForRequest, KeepRequest, NewItemKeyRequest, ProposeRequest, UnwrapSessionKeyRequest,
};
use strongroom_proto::rpc::{self, Call};
use strongroom_shardstore::Disk;
use strongroom_testkit::damage::{StoredShard, find_current_item_shards, has_unerased_payload};
use strongroom_testkit::{Cluster, Shape, wait_for};

use crate::BINARY;
use crate::losses::media::{concern_codes, wait_for_concern};

/// People of the genesis file, who also sign the permit; a file's name; and what somebody typed.
const NAMES: [&str; 5] = ["archivist", "custodian", "inspector", "张伟", "李娜"];

#[test]
fn storage_nodes_keep_shards_and_nothing_else() {
    // Every node has a slot of every volume. n4 keeps the catalogue at first, and n5 shares its district with n2.
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 5, storage_nodes: 1, scheme: "3+2", ..Shape::default() });
    let [(_, gone), (file, kept)] =
        [1, 2].map(|seed| cluster.ingest_onto_all_nodes(&format!("张伟-{seed}"), 2 << 20, seed));
    let [gone, kept] = [&gone, &kept].map(|item| item["item"].as_str().expect("an item"));
    let is_read = |folder| {
        fs::read(cluster.request_approve_and_copy_out(kept, folder)).expect("reads") == fs::read(&file).expect("reads")
    };

    wait_for("the steward of its own district", || node_status(&cluster, "n5")["steward"] == "n2");
    only_its_steward_speaks_for_it_and_it_gets_no_keys(&cluster);
    a_scrub_finds_damage_and_it_is_repaired(&cluster, kept);

    age_and_approve_disposal(&cluster, gone);
    cluster.run_dev_verb_on_nodes("stop", &["n4"]);
    let secrets: Vec<_> = wrapped_key_tails_on_node(&cluster, "n4").into_iter().chain(NAMES.map(Vec::from)).collect();
    assert_eq!(secrets.len(), 2 + NAMES.len());
    for secret in &secrets {
        assert!(
            !files_containing(&cluster.file_path("nodes/n4"), secret).is_empty(),
            "a catalogue node has {secret:?}"
        );
    }
    an_absent_node_sheds_the_catalogue_and_the_disposal_closes(&cluster, gone);

    run_expecting_success(&cluster, &format!("dev add-node --storage --district d2 --dir {}", cluster.dir()));
    run_expecting_success(&cluster, "cluster drain n5 --reason worn");
    wait_for("n5 to be empty", || {
        let drained = node_status(&cluster, "n5");
        drained["state"] == "drained" && drained["disks"][0]["shards"] == 0
    });

    cluster.run_dev_verb_on_nodes("kill", &["n2", "n5", "n6"]);
    a_restart_without_its_steward_still_renews_the_certificate(&cluster, "n6");
    cluster.run_dev_verb_on_nodes("kill", &["n4"]);
    assert!(is_read("from-three"), "n6 has one of the last three shards");
    cluster.run_dev_verb_on_nodes("kill", &["n6"]);
    for name in ["n4", "n5", "n6"] {
        let found: Vec<_> =
            secrets.iter().flat_map(|it| files_containing(&cluster.file_path(&format!("nodes/{name}")), it)).collect();
        assert!(found.is_empty(), "{found:?}");
    }

    run_expecting_success(&cluster, "--yes cluster set-kind catalogue n4 --reason back");
    cluster.run_dev_verb_on_nodes("start", &["n2", "n4"]);
    let through = cluster.write_context_for_nodes(&["n4"]);
    wait_for("n4 to serve clients", || cluster.run_with_context(&through, &["item", "show", kept]).status.success());
    let [own, first] =
        ["nodes/n4/genesis.cbor", "genesis.cbor"].map(|name| fs::read(cluster.file_path(name)).expect("reads"));
    assert!(own == first, "its genesis file is whole again");
}

/// Three voters, and the storage node n4.
fn cluster_with_storage_node() -> Cluster {
    Cluster::start_new(BINARY, Shape { nodes: 4, storage_nodes: 1, scheme: "2+1", ..Shape::default() })
}

#[test]
fn draining_the_last_catalogue_node_of_a_district_is_warned_of() {
    // n4 shares d1 with n1, and the storage node n5 shares d2 with n2.
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 5, storage_nodes: 1, scheme: "2+1", ..Shape::default() });
    let bared = |node| {
        cluster.run_for_json(&["cluster", "drain", node, "--reason", "r", "--dry-run"])["districts_without_catalogue"]
            .clone()
    };
    assert_eq!(["n2", "n4", "n5"].map(bared), [json!(["d2"]), json!([]), json!([])]);
    run_expecting_success(&cluster, "cluster drain n1 --reason r");
    let drained = cluster.run(&["cluster", "drain", "n4", "--reason", "r"]);
    let said = String::from_utf8_lossy(&drained.stderr);
    assert!(drained.status.success() && said.contains("district d1 is left without a catalogue node"), "{said}");
}

#[test]
fn the_status_names_a_genesis_file_from_which_a_storage_node_cannot_take_the_names() {
    let cluster = cluster_with_storage_node();
    let (own, shared) = (cluster.file_path("nodes/n4/genesis.cbor"), cluster.file_path("genesis.cbor"));
    let whole = fs::read(&shared).expect("reads");
    cluster.run_dev_verb_on_nodes("stop", &["n4"]);
    fs::remove_file(&own).expect("removes");
    std::os::unix::fs::symlink(&shared, &own).expect("links");
    cluster.run_dev_verb_on_nodes("start", &["n4"]);
    wait_for_concern(&cluster, "NODE_KEEPS_NAMES");
    assert!(fs::read(&shared).expect("reads") == whole, "other nodes may need it");

    cluster.run_dev_verb_on_nodes("stop", &["n4"]);
    fs::remove_file(&own).expect("removes");
    fs::write(&own, &whole).expect("writes");
    cluster.run_dev_verb_on_nodes("start", &["n4"]);
    wait_for("a healthy cluster", || concern_codes(&cluster).iter().all(|it| !it.starts_with("NODE_")));
    assert!(files_containing(&own, b"archivist").is_empty());
}

#[test]
fn the_status_says_that_a_storage_nodes_disk_has_verified_another_ledger() {
    let cluster = cluster_with_storage_node();
    wait_for("a steward", || node_status(&cluster, "n4")["steward"].is_string());
    let say_more =
        |times| (0..times).for_each(|_| run_expecting_success(&cluster, "cluster scrub start --reason test"));
    let shell = |script: &str| {
        let ran =
            std::process::Command::new("sh").args(["-ec", script]).current_dir(cluster.file_path("nodes")).status();
        assert!(ran.expect("runs").success(), "{script}");
    };
    let voters = ["n1", "n2", "n3"];
    cluster.run_dev_verb_on_nodes("stop", &voters);
    shell("mkdir ../image; cp -a --sparse=always n1 n2 n3 ../image");
    cluster.start_nodes_until_healthy();
    say_more(3);
    let size = cluster.status()["ledger_size"].as_u64().expect("a size");
    let verified =
        || Disk::read_trust(&cluster.file_path("nodes/n4/disk0")).ok().flatten().map(|trust| trust.newest.size);
    wait_for("the disk to verify that", || verified() >= Some(size));

    cluster.run_dev_verb_on_nodes("stop", &voters);
    shell("rm -r n1 n2 n3; mv ../image/* .");
    cluster.start_nodes_until_healthy();
    wait_for_concern(&cluster, "ROLLBACK_SUSPECTED");
}

#[tokio::main(flavor = "current_thread")]
async fn only_its_steward_speaks_for_it_and_it_gets_no_keys(cluster: &Cluster) {
    for said in [
        call_between_nodes(cluster, [5, 1], NewItemKeyRequest::default()).await.err(),
        call_between_nodes(cluster, [5, 1], UnwrapSessionKeyRequest::default()).await.err(),
        call_between_nodes(cluster, [5, 1], ProposeRequest::default()).await.err(),
    ] {
        assert!(said.as_ref().is_some_and(|said| said.contains("n5 is a storage node")), "{said:?}");
    }
    for said in [
        call_between_nodes(cluster, [3, 5], KeepRequest::default()).await.err(),
        call_between_nodes(cluster, [3, 1], CommitForRequest { node_id: 5, ..CommitForRequest::default() }).await.err(),
        call_between_nodes(cluster, [3, 1], CommitForRequest { node_id: 4, ..CommitForRequest::default() }).await.err(),
    ] {
        assert!(said.as_ref().is_some_and(|said| said.contains("n3 is not the steward")), "{said:?}");
    }
    let told = call_between_nodes(cluster, [5, 1], CheckInRequest::default()).await.expect("it may check in");
    assert!(!told.roster_cbor.is_empty() && told.genesis.is_empty());
}

fn a_scrub_finds_damage_and_it_is_repaired(cluster: &Cluster, item: &str) {
    let shard = || -> StoredShard {
        find_current_item_shards(cluster, item).into_iter().find(|shard| shard.node == "n5").expect("a shard on n5")
    };
    let good = shard().read_payload();
    shard().flip_fixed_payload_bit();
    assert!(shard().read_payload() != good);
    run_expecting_success(cluster, "cluster scrub start --reason test");
    wait_for("the repair", || shard().read_payload() == good);
    cluster.wait_until_repaired();
}

fn age_and_approve_disposal(cluster: &Cluster, item: &str) {
    run_expecting_success(cluster, "cluster advance-clock --days 190 --reason test");
    run_expecting_success(cluster, &format!("--as archivist disposal propose --item {item} --basis 李娜核对"));
    run_expecting_success(cluster, "cluster advance-clock --days 8 --reason test");
    run_expecting_success(cluster, "--as legal disposal approve DSP-1");
    run_expecting_success(cluster, "--as head disposal approve DSP-1");
}

fn an_absent_node_sheds_the_catalogue_and_the_disposal_closes(cluster: &Cluster, item: &str) {
    run_expecting_success(cluster, "--yes cluster set-kind storage n4 --reason growth");
    run_expecting_success(
        cluster,
        "--as custodian disposal execute DSP-1 --supervisor inspector --supervisor unit-head",
    );
    let sign = ["--as", "inspector", "disposal", "sign", "DSP-1"];
    assert!(cluster.run_expecting_failure(3, &sign).contains("is not gone yet"));
    cluster.run_dev_verb_on_nodes("start", &["n4"]);
    wait_for("the erasure", || cluster.run(&sign).status.success());
    assert!(!has_unerased_payload(cluster, item));
    run_expecting_success(cluster, "--as unit-head disposal sign DSP-1");
    let path = cluster.scratch_path("certificate").display().to_string();
    wait_for("the certificate", || cluster.run(&["disposal", "certificate", "DSP-1", "--to", &path]).status.success());
    let verdict = &cluster.run_for_json(&["verify", &path])[0];
    assert!(verdict["trust"] == "trusted" && verdict["replicas_clean"] == 4, "{verdict:#}");
    wait_for("n4 to confirm", || node_status(cluster, "n4")["kind"] == "storage");
}

fn a_restart_without_its_steward_still_renews_the_certificate(cluster: &Cluster, name: &str) {
    let read = |name: &str| fs::read_to_string(cluster.file_path(name)).expect("reads");
    let clients = Authority::load(&read("pki/client-ca.pem"), &read("pki/client-ca.key")).expect("an authority");
    let shown = format!("nodes/{name}/tls/server.pem");
    let facts = || parse_facts(read(&shown).as_bytes()).expect("a certificate");
    let ending = Validity::for_days_from(facts().not_before, 3);
    write_certificate(&cluster.file_path(&shown), &clients.renew_certificate(&read(&shown), ending).expect("issued"))
        .expect("writes");
    cluster.run_dev_verb_on_nodes("start", &[name]);
    wait_for("the renewal", || facts().not_after > ending.not_after);
}

fn run_expecting_success(cluster: &Cluster, line: &str) {
    cluster.run_expecting_success(&line.split(' ').collect::<Vec<_>>());
}

fn node_status(cluster: &Cluster, name: &str) -> Value {
    cluster.status()["nodes"]
        .as_array()
        .expect("nodes")
        .iter()
        .find(|node| node["name"] == name)
        .expect("a node")
        .clone()
}

/// A call from one node of the genesis file to another, by their numbers.
async fn call_between_nodes<Q: Call>(
    cluster: &Cluster,
    [from, to]: [usize; 2],
    request: Q,
) -> Result<Q::Answer, String> {
    let file = |end| cluster.file_path(&format!("nodes/n{from}/tls/peer.{end}"));
    let own = CertificateFiles::open(&file("pem"), &file("key")).expect("a certificate and its key");
    let peers = TrustedAuthority::from_file(&cluster.file_path("pki/peer-ca.pem")).expect("an authority");
    let tls = tls::client_config(own, &peers, TlsTime::system()).expect("a client");
    let channels = Channels::between_nodes(tls, NetTuning::CLIENTS, strongroom_machine::rules::CURRENT);
    let genesis = Genesis::from_bytes(&fs::read(cluster.file_path("genesis.cbor")).expect("reads")).expect("a genesis");
    let to = &genesis.nodes[to - 1];
    let answer = rpc::call_unary(
        channels.peer_channel(to.id, &to.peer_address).expect("an address"),
        tonic::Request::new(request),
    )
    .await;
    answer.map(tonic::Response::into_inner).map_err(|status| status.message().to_owned())
}

/// The random end of each wrapped key in a stopped node's replica, which no compression changes.
fn wrapped_key_tails_on_node(cluster: &Cluster, name: &str) -> Vec<Vec<u8>> {
    // Opening a replica compresses its newest rows, so a copy is opened.
    let copy = cluster.scratch_path("copy");
    let copied =
        std::process::Command::new("cp").arg("-r").arg(cluster.file_path(&format!("nodes/{name}"))).arg(&copy).status();
    assert!(copied.expect("runs").success());
    let config = Config::load(&copy.join("node.toml")).expect("a configuration");
    let settings = MetastoreConfig::new(&config.meta_dir, config.node, &config.keys.guard);
    let replica = Replica::open(&settings, Arc::new(MachineApplier)).expect("opens").expect("a replica");
    let keys = replica.read_at_log_end(|rows| ITEM_KEYS.scan(&*rows, &(), None, 10)).expect("applies").expect("reads");
    keys.into_iter().map(|(_, key)| key[key.len() - 16..].to_vec()).collect()
}

fn files_containing(path: &Path, bytes: &[u8]) -> Vec<PathBuf> {
    if path.is_dir() {
        let entries = fs::read_dir(path).expect("lists").map(|entry| entry.expect("an entry").path());
        return entries.flat_map(|path| files_containing(&path, bytes)).collect();
    }
    // The metadata's reserve is all zeros, and slow to search.
    let has = !path.ends_with("meta/reserve") && memchr::memmem::find(&fs::read(path).expect("reads"), bytes).is_some();
    has.then(|| path.to_owned()).into_iter().collect()
}
