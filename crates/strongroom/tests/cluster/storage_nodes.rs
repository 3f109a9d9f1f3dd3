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
use strongroom_net::pki::{Authority, Validity, inspect, write_public};
use strongroom_net::tls::{self, CertificateFiles, TlsTime, TrustedAuthority};
use strongroom_net::tuning::NetTuning;
use strongroom_node::Config;
use strongroom_proto::peer::{
    CheckInRequest, CommitForRequest, KeepRequest, NewItemKeyRequest, ProposeRequest, UnwrapSessionKeyRequest,
};
use strongroom_proto::rpc::{self, Call};
use strongroom_shardstore::Disk;
use strongroom_testkit::damage::{StoredShard, has_bytes_of, present_shards_of};
use strongroom_testkit::{Cluster, Shape, wait_for};

use crate::BINARY;
use crate::losses::media::{codes, wait_for_concern};

/// People of the genesis file, who also sign the permit; a file's name; and what somebody typed.
const NAMES: [&str; 5] = ["archivist", "custodian", "inspector", "张伟", "李娜"];

#[test]
fn storage_nodes_keep_shards_and_nothing_else() {
    // Every node has a slot of every volume. n4 keeps the catalogue at first, and n5 shares its district with n2.
    let cluster = Cluster::up(BINARY, Shape { nodes: 5, storage_nodes: 1, scheme: "3+2", ..Shape::default() });
    let [(_, gone), (file, kept)] = [1, 2].map(|seed| cluster.ingest_wide(&format!("张伟-{seed}"), 2 << 20, seed));
    let [gone, kept] = [&gone, &kept].map(|item| item["item"].as_str().expect("an item"));
    let is_read = |folder| fs::read(cluster.copy_out(kept, folder)).expect("reads") == fs::read(&file).expect("reads");

    wait_for("the steward of its own district", || node(&cluster, "n5")["steward"] == "n2");
    only_its_steward_speaks_for_it_and_it_gets_no_keys(&cluster);
    a_scrub_finds_damage_and_it_is_repaired(&cluster, kept);

    approve_disposal(&cluster, gone);
    cluster.on("stop", &["n4"]);
    let secrets: Vec<_> = item_keys(&cluster, "n4").into_iter().chain(NAMES.map(Vec::from)).collect();
    assert_eq!(secrets.len(), 2 + NAMES.len());
    for secret in &secrets {
        assert!(!files_with(&cluster.file("nodes/n4"), secret).is_empty(), "a catalogue node has {secret:?}");
    }
    an_absent_node_sheds_the_catalogue_and_the_disposal_closes(&cluster, gone);

    say(&cluster, &format!("dev add-node --storage --district d2 --dir {}", cluster.dir()));
    say(&cluster, "cluster drain n5 --reason worn");
    wait_for("n5 to be empty", || {
        let drained = node(&cluster, "n5");
        drained["state"] == "drained" && drained["disks"][0]["shards"] == 0
    });

    cluster.on("kill", &["n2", "n5", "n6"]);
    a_restart_without_its_steward_still_renews_the_certificate(&cluster, "n6");
    cluster.on("kill", &["n4"]);
    assert!(is_read("from-three"), "n6 has one of the last three shards");
    cluster.on("kill", &["n6"]);
    for name in ["n4", "n5", "n6"] {
        let found: Vec<_> =
            secrets.iter().flat_map(|it| files_with(&cluster.file(&format!("nodes/{name}")), it)).collect();
        assert!(found.is_empty(), "{found:?}");
    }

    say(&cluster, "--yes cluster set-kind catalogue n4 --reason back");
    cluster.on("start", &["n2", "n4"]);
    let through = cluster.context_of(&["n4"]);
    wait_for("n4 to serve clients", || cluster.run_in(&through, &["item", "show", kept]).status.success());
    let [own, first] =
        ["nodes/n4/genesis.cbor", "genesis.cbor"].map(|name| fs::read(cluster.file(name)).expect("reads"));
    assert!(own == first, "its genesis file is whole again");
}

/// Three voters, and the storage node n4.
fn with_one() -> Cluster {
    Cluster::up(BINARY, Shape { nodes: 4, storage_nodes: 1, scheme: "2+1", ..Shape::default() })
}

#[test]
fn draining_the_last_catalogue_node_of_a_district_is_warned_of() {
    // n4 shares d1 with n1, and the storage node n5 shares d2 with n2.
    let cluster = Cluster::up(BINARY, Shape { nodes: 5, storage_nodes: 1, scheme: "2+1", ..Shape::default() });
    let bared = |node| {
        cluster.json(&["cluster", "drain", node, "--reason", "r", "--dry-run"])["districts_without_catalogue"].clone()
    };
    assert_eq!(["n2", "n4", "n5"].map(bared), [json!(["d2"]), json!([]), json!([])]);
    say(&cluster, "cluster drain n1 --reason r");
    let drained = cluster.run(&["cluster", "drain", "n4", "--reason", "r"]);
    let said = String::from_utf8_lossy(&drained.stderr);
    assert!(drained.status.success() && said.contains("district d1 is left without a catalogue node"), "{said}");
}

#[test]
fn the_status_names_a_genesis_file_from_which_a_storage_node_cannot_take_the_names() {
    let cluster = with_one();
    let (own, shared) = (cluster.file("nodes/n4/genesis.cbor"), cluster.file("genesis.cbor"));
    let whole = fs::read(&shared).expect("reads");
    cluster.on("stop", &["n4"]);
    fs::remove_file(&own).expect("removes");
    std::os::unix::fs::symlink(&shared, &own).expect("links");
    cluster.on("start", &["n4"]);
    wait_for_concern(&cluster, "NODE_KEEPS_NAMES");
    assert!(fs::read(&shared).expect("reads") == whole, "other nodes may need it");

    cluster.on("stop", &["n4"]);
    fs::remove_file(&own).expect("removes");
    fs::write(&own, &whole).expect("writes");
    cluster.on("start", &["n4"]);
    wait_for("a healthy cluster", || codes(&cluster).iter().all(|it| !it.starts_with("NODE_")));
    assert!(files_with(&own, b"archivist").is_empty());
}

#[test]
fn the_status_says_that_a_storage_nodes_disk_has_verified_another_ledger() {
    let cluster = with_one();
    wait_for("a steward", || node(&cluster, "n4")["steward"].is_string());
    let say_more = |times| (0..times).for_each(|_| say(&cluster, "cluster scrub start --reason test"));
    let shell = |script: &str| {
        let ran = std::process::Command::new("sh").args(["-ec", script]).current_dir(cluster.file("nodes")).status();
        assert!(ran.expect("runs").success(), "{script}");
    };
    let voters = ["n1", "n2", "n3"];
    cluster.on("stop", &voters);
    shell("mkdir ../image; cp -a --sparse=always n1 n2 n3 ../image");
    cluster.bring_up();
    say_more(3);
    let size = cluster.status()["ledger_size"].as_u64().expect("a size");
    let verified = || Disk::read_trust(&cluster.file("nodes/n4/disk0")).ok().flatten().map(|trust| trust.newest.size);
    wait_for("the disk to verify that", || verified() >= Some(size));

    cluster.on("stop", &voters);
    shell("rm -r n1 n2 n3; mv ../image/* .");
    cluster.bring_up();
    wait_for_concern(&cluster, "ROLLBACK_SUSPECTED");
}

#[tokio::main(flavor = "current_thread")]
async fn only_its_steward_speaks_for_it_and_it_gets_no_keys(cluster: &Cluster) {
    for said in [
        call(cluster, [5, 1], NewItemKeyRequest::default()).await.err(),
        call(cluster, [5, 1], UnwrapSessionKeyRequest::default()).await.err(),
        call(cluster, [5, 1], ProposeRequest::default()).await.err(),
    ] {
        assert!(said.as_ref().is_some_and(|said| said.contains("n5 is a storage node")), "{said:?}");
    }
    for said in [
        call(cluster, [3, 5], KeepRequest::default()).await.err(),
        call(cluster, [3, 1], CommitForRequest { node_id: 5, ..CommitForRequest::default() }).await.err(),
        call(cluster, [3, 1], CommitForRequest { node_id: 4, ..CommitForRequest::default() }).await.err(),
    ] {
        assert!(said.as_ref().is_some_and(|said| said.contains("n3 is not the steward")), "{said:?}");
    }
    let told = call(cluster, [5, 1], CheckInRequest::default()).await.expect("it may check in");
    assert!(!told.roster_cbor.is_empty() && told.genesis.is_empty());
}

fn a_scrub_finds_damage_and_it_is_repaired(cluster: &Cluster, item: &str) {
    let shard = || -> StoredShard {
        present_shards_of(cluster, item).into_iter().find(|shard| shard.node == "n5").expect("a shard on n5")
    };
    let good = shard().payload();
    shard().flip();
    assert!(shard().payload() != good);
    say(cluster, "cluster scrub start --reason test");
    wait_for("the repair", || shard().payload() == good);
    cluster.wait_until_repaired();
}

fn approve_disposal(cluster: &Cluster, item: &str) {
    say(cluster, "cluster advance-clock --days 190 --reason test");
    say(cluster, &format!("--as archivist disposal propose --item {item} --basis 李娜核对"));
    say(cluster, "cluster advance-clock --days 8 --reason test");
    say(cluster, "--as legal disposal approve DSP-1");
    say(cluster, "--as head disposal approve DSP-1");
}

fn an_absent_node_sheds_the_catalogue_and_the_disposal_closes(cluster: &Cluster, item: &str) {
    say(cluster, "--yes cluster set-kind storage n4 --reason growth");
    say(cluster, "--as custodian disposal execute DSP-1 --supervisor inspector --supervisor unit-head");
    let sign = ["--as", "inspector", "disposal", "sign", "DSP-1"];
    assert!(cluster.refused(3, &sign).contains("is not gone yet"));
    cluster.on("start", &["n4"]);
    wait_for("the erasure", || cluster.run(&sign).status.success());
    assert!(!has_bytes_of(cluster, item));
    say(cluster, "--as unit-head disposal sign DSP-1");
    let path = cluster.path("certificate").display().to_string();
    wait_for("the certificate", || cluster.run(&["disposal", "certificate", "DSP-1", "--to", &path]).status.success());
    let verdict = &cluster.json(&["verify", &path])[0];
    assert!(verdict["trust"] == "trusted" && verdict["replicas_clean"] == 4, "{verdict:#}");
    wait_for("n4 to confirm", || node(cluster, "n4")["kind"] == "storage");
}

fn a_restart_without_its_steward_still_renews_the_certificate(cluster: &Cluster, name: &str) {
    let read = |name: &str| fs::read_to_string(cluster.file(name)).expect("reads");
    let clients = Authority::load(&read("pki/client-ca.pem"), &read("pki/client-ca.key")).expect("an authority");
    let shown = format!("nodes/{name}/tls/server.pem");
    let facts = || inspect(read(&shown).as_bytes()).expect("a certificate");
    let ending = Validity::days_from(facts().not_before, 3);
    write_public(&cluster.file(&shown), &clients.renew(&read(&shown), ending).expect("issued")).expect("writes");
    cluster.on("start", &[name]);
    wait_for("the renewal", || facts().not_after > ending.not_after);
}

fn say(cluster: &Cluster, line: &str) {
    cluster.done(&line.split(' ').collect::<Vec<_>>());
}

fn node(cluster: &Cluster, name: &str) -> Value {
    cluster.status()["nodes"]
        .as_array()
        .expect("nodes")
        .iter()
        .find(|node| node["name"] == name)
        .expect("a node")
        .clone()
}

/// A call from one node of the genesis file to another, by their numbers.
async fn call<Q: Call>(cluster: &Cluster, [from, to]: [usize; 2], request: Q) -> Result<Q::Answer, String> {
    let file = |end| cluster.file(&format!("nodes/n{from}/tls/peer.{end}"));
    let own = CertificateFiles::open(&file("pem"), &file("key")).expect("a certificate and its key");
    let peers = TrustedAuthority::from_file(&cluster.file("pki/peer-ca.pem")).expect("an authority");
    let channels = Channels::new(tls::client(own, &peers, TlsTime::system()).expect("a client"), NetTuning::CLIENTS);
    let genesis = Genesis::from_bytes(&fs::read(cluster.file("genesis.cbor")).expect("reads")).expect("a genesis");
    let to = &genesis.nodes[to - 1];
    let answer =
        rpc::ask(channels.peer(to.id, &to.peer_address).expect("an address"), tonic::Request::new(request)).await;
    answer.map(tonic::Response::into_inner).map_err(|status| status.message().to_owned())
}

/// The random end of each wrapped key in a stopped node's replica, which no compression changes.
fn item_keys(cluster: &Cluster, name: &str) -> Vec<Vec<u8>> {
    // Opening a replica compresses its newest rows, so a copy is opened.
    let copy = cluster.path("copy");
    let copied =
        std::process::Command::new("cp").arg("-r").arg(cluster.file(&format!("nodes/{name}"))).arg(&copy).status();
    assert!(copied.expect("runs").success());
    let config = Config::load(&copy.join("node.toml")).expect("a configuration");
    let settings = MetastoreConfig::new(&config.meta_dir, config.node, &config.keys.guard);
    let replica = Replica::open(&settings, Arc::new(MachineApplier)).expect("opens").expect("a replica");
    let keys = replica.at_end(|rows| ITEM_KEYS.scan(&*rows, &(), None, 10)).expect("applies").expect("reads");
    keys.into_iter().map(|(_, key)| key[key.len() - 16..].to_vec()).collect()
}

fn files_with(path: &Path, bytes: &[u8]) -> Vec<PathBuf> {
    if path.is_dir() {
        let entries = fs::read_dir(path).expect("lists").map(|entry| entry.expect("an entry").path());
        return entries.flat_map(|path| files_with(&path, bytes)).collect();
    }
    // The metadata's reserve is all zeros, and slow to search.
    let has = !path.ends_with("meta/reserve") && memchr::memmem::find(&fs::read(path).expect("reads"), bytes).is_some();
    has.then(|| path.to_owned()).into_iter().collect()
}
