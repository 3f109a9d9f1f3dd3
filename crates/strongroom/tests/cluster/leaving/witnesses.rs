//! What outsiders sign and see of a real cluster: witnesses, tiles, time-stamps and SM3 (`docs/operate/witnesses.md`).
//! The cluster is then rolled back with all its disks, grows another history, and is restored from a backup.
#![allow(clippy::unwrap_used, reason = "these are steps of one test")]

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Output, Stdio};

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, tsa::Tsa, wait_for};

use crate::BINARY;
use crate::leaving::forks;

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const NAME: &str = "jcy.example/w1";

#[test]
fn outsiders_sign_a_ledger_that_grows_and_refuse_a_rollback_a_fork_and_a_restore_that_lost_records() {
    let mut profile = tempfile::NamedTempFile::new().unwrap();
    writeln!(profile, "{}\n[sm3]\nrule = \"C6\"", include_str!("../../../../../profiles/dev.toml")).unwrap();
    let shape = Shape { nodes: 3, scheme: "2+1", profile: Some(profile.path().to_owned()), ..Shape::default() };
    let cluster = &Cluster::start_new(BINARY, shape);
    let item = sm3_is_what_openssl_computes(cluster);
    let early = forks::make_package(cluster, &item, "early");
    let witness = Witness::init_and_start(cluster, "first");
    shell(cluster, "cp first/checkpoint older");
    a_package_carries_the_cosignature(cluster, &item);
    one_checkpoint_a_day_is_stamped(cluster);
    let witness = a_witness_cosigns_only_what_it_has_stored(cluster, witness);

    cluster.run_expecting_success(&["backup", "write", &scratch_path_string(cluster, "backup")]);
    cluster.run_dev_verb_on_nodes("stop", &NODES);
    shell(
        cluster,
        r#"sed -i '/^\[listen\]/a tiles = "127.0.0.1:0"' cluster/nodes/n1/node.toml; cp -a cluster/nodes earlier"#,
    );
    cluster.start_nodes_until_healthy();
    grow_ledger(cluster, "lost", 20);
    let seen = wait_for_cosignature(cluster);
    anybody_verifies_the_tiles(cluster, seen);
    forks::the_witness_has_the_ledger_of_the_packages(cluster, &early);

    // Every node goes back with its disks and its guard, so nothing inside the cluster can notice.
    cluster.run_dev_verb_on_nodes("stop", &NODES);
    shell(cluster, "rm -r cluster/nodes; mv earlier cluster/nodes");
    let cosigned = witness.show_json()["cosigned_size"].clone();
    cluster.start_nodes_until_healthy();
    let since = ["ledger", "checkpoint", "--since", &scratch_path_string(cluster, "first/checkpoint")];
    wait_for_state(cluster, "sees-rollback");
    assert_contains(
        &cluster.status()["concerns"],
        &format!("rolled back: witness {NAME} had cosigned {cosigned} records"),
    );
    assert_contains(&witness.show_json()["refused"], "it was rolled back");
    let (evidence, older) = (witness.show_json()["refused"][0].clone(), shell(cluster, "cat older"));
    assert_contains(&http(&witness.address, "POST /add-checkpoint", &format!("old 0\n\n{older}")), "409 Conflict");
    assert_eq!(witness.show_json()["refused"][0], evidence, "a stranger's request replaces no evidence");
    assert_contains(&cluster.run_expecting_failure(1, &since), "rolled back");
    forks::a_package_after_a_rollback_is_refused(cluster, &item);

    grow_ledger(cluster, "other", 30);
    wait_for_state(cluster, "sees-fork");
    assert_contains(&cluster.status()["concerns"], "the ledger has forked");
    assert_contains(&witness.show_json()["refused"], "it has forked");
    assert_contains(&cluster.run_expecting_failure(1, &since), "does not begin with");
    forks::a_package_after_a_fork_is_refused(cluster, &item);
    assert_contains(&shell(cluster, "$S --lang zh cluster witness list"), "存证日志已分叉");
    assert_contains(&shell(cluster, "$S --lang zh witness show first"), "否则日志已回退");
    wait_for("n1", || served_size(cluster) >= cosigned.as_u64());
    assert_contains(
        &String::from_utf8_lossy(&run_tile_monitor(cluster, "first/checkpoint").stderr),
        "invalid transparency proof",
    );

    wipe_and_restore_metadata(cluster);
    wait_for_state(cluster, "needs-policy");
    cluster.run_expecting_success(&["witness", "trust", &witness.folder, "--policy", &save_current_policy(cluster)]);
    wait_for_state(cluster, "sees-rollback");
    assert_eq!(witness.show_json()["cosigned_size"], cosigned);
    cluster.run_expecting_success(&["cluster", "witness", "remove", NAME, "--reason", "restored"]);
    wait_for("its removal", || first_listed_witness(cluster).is_null());
    let _second = Witness::init_and_start(cluster, "second");
    forks::the_page_follows_changes_of_the_policy(cluster, &item, NAME);
}

/// A witness process.
struct Witness<'a> {
    cluster: &'a Cluster,
    folder: String,
    process: Child,
    address: String,
}

impl<'a> Witness<'a> {
    fn init_and_start(cluster: &'a Cluster, folder: &str) -> Self {
        let folder = scratch_path_string(cluster, folder);
        let init = ["witness", "init", &folder, "--name", NAME, "--policy", &save_current_policy(cluster)];
        cluster.run_expecting_success(&init);
        assert_contains(&cluster.run_expecting_failure(1, &init), "is there already");
        Self::start(cluster, folder)
    }

    fn start(cluster: &'a Cluster, folder: String) -> Self {
        let run = ["witness", "run", &folder, "--listen", "127.0.0.1:0"];
        let process = cluster.build_command(&run).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let mut witness = Self { cluster, folder: folder.clone(), process, address: String::new() };
        let line = BufReader::new(witness.process.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
        witness.address = line.rsplit(' ').next().unwrap().to_owned();
        assert_contains(&cluster.run_expecting_failure(1, &run), "a witness runs in");
        let key = witness.show_json()["key"].as_str().unwrap().to_owned();
        cluster.run_expecting_success(&["cluster", "witness", "add", &key, &witness.address, "--reason", "agreed"]);
        wait_for_cosignature(cluster);
        witness
    }

    fn show_json(&self) -> Value {
        self.cluster.run_for_json(&["witness", "show", &self.folder])
    }
}

impl Drop for Witness<'_> {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn sm3_is_what_openssl_computes(cluster: &Cluster) -> String {
    let item =
        cluster.ingest_bytes("two-chunks", &seeded_random_bytes(4_300_000, 1)).1["item"].as_str().unwrap().to_owned();
    let shown = || cluster.run_for_json(&["item", "show", &item])["sm3"].clone();
    wait_for("its SM3", || shown().is_string());
    assert_eq!(shown(), shell(cluster, "openssl dgst -sm3 -r two-chunks")[..64]);
    item
}

fn a_package_carries_the_cosignature(cluster: &Cluster, item: &str) {
    let request = cluster.submit_copy_request(item);
    cluster.run_expecting_success(&["--as", "approver", "request", "approve", &request]);
    shell(cluster, &format!("$S --as archivist package make {request} --no-forms --to out"));
    // The policy from before the witness leads to it.
    let verified = shell(cluster, &format!("$S verify out/{request} --policy cluster/policy.tlog-policy"));
    assert_contains(&verified, &format!("outside witness {NAME} cosigned"));
    assert_contains(&verified, &format!("its key: {NAME}+"));
    shell(cluster, "grep -q $(openssl dgst -sm3 -r two-chunks | cut -c-64) $(find out -name SM3SUMS) </dev/null");
}

fn one_checkpoint_a_day_is_stamped(cluster: &Cluster) {
    let authority = Tsa::start();
    let (url, root) = (authority.url(), authority.root_certificate_path().display().to_string());
    let set = |file: &str| {
        cluster.run_expecting_success(&[
            "cluster",
            "time-authority",
            "set",
            &url,
            "--certificate",
            file,
            "--reason",
            "agreed",
        ])
    };
    let stamps = || {
        cluster.run_for_json(&["cluster", "time-authority", "show", "--to", &scratch_path_string(cluster, "stamps")])["stamps"].clone()
    };
    set(&scratch_path_string(cluster, "cluster/identities/ops.pem"));
    wait_for("a refused stamp", || shell(cluster, "cat cluster/nodes/*/node.log").contains("has no time-stamp"));
    assert_contains(&cluster.status()["concerns"], "no time-stamp today");
    assert!(stamps()[0].is_null());
    set(&root);
    wait_for("a stamp", || stamps()[0].is_object());
    cluster.run_expecting_success(&["cluster", "advance-clock", "--days", "1", "--reason", "a test"]);
    wait_for("the next day's", || stamps()[1].is_object());
    let size = &stamps()[0]["stamped_size"];
    shell(cluster, &format!("openssl ts -verify -data stamps/{size}.checkpoint -in stamps/{size}.tsr -CAfile {root}"));
    cluster.run_expecting_success(&["cluster", "time-authority", "remove", "--reason", "a test"]);
}

/// Its disk refuses, it is killed, and its file is damaged. Ingest does not notice.
fn a_witness_cosigns_only_what_it_has_stored<'a>(cluster: &'a Cluster, witness: Witness<'a>) -> Witness<'a> {
    let last = fs::read_to_string(cluster.scratch_path("first/checkpoint")).unwrap();
    let add = |body: &str| http(&witness.address, "POST /add-checkpoint", body);
    assert_contains(&add(&format!("old 0\n\n{last}")), "409 Conflict\r\ncontent-type: text/x.tlog.size");
    assert_contains(&add("old"), "400 Bad Request");
    wait_for("a blocked draft", || fs::create_dir(cluster.scratch_path("first/.checkpoint.new")).is_ok());
    grow_ledger(cluster, "many", 120);
    wait_for_state(cluster, "no-answer");
    assert_eq!(first_listed_witness(cluster)["cosigned_size"], witness.show_json()["cosigned_size"]);
    let folder = witness.folder.clone();
    drop(witness);
    shell(cluster, "rmdir first/.checkpoint.new; cp -a first rotten; sed -i '2s/.*/1/' rotten/checkpoint");
    assert_contains(
        &cluster.run_expecting_failure(
            1,
            &["witness", "run", &scratch_path_string(cluster, "rotten"), "--listen", "127.0.0.1:0"],
        ),
        "is damaged",
    );
    Witness::start(cluster, folder)
}

fn anybody_verifies_the_tiles(cluster: &Cluster, size: u64) {
    assert!(size > 256, "a full tile and a second level take more than {size} records");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cluster/leaving/monitor.go");
    shell(
        cluster,
        &format!("GO111MODULE=off GOFLAGS= GOPATH=/usr/share/gocode GOCACHE=$PWD/go go build -o monitor {source}"),
    );
    wait_for("n1", || served_size(cluster) >= Some(size));
    let ran = run_tile_monitor(cluster, "older");
    assert!(ran.status.success(), "{ran:?}");
    let said = String::from_utf8_lossy(&ran.stdout);
    assert!(said.lines().next().unwrap().parse::<u64>().unwrap() >= size && said.contains(NAME), "{said}");
    for wrong in ["/", "/tile/0/009", "/tile/entries/../../node.toml", "/proof/99999", "/consistency/9/3", "/metrics"] {
        assert_contains(&http(&tiles_url(cluster), &format!("GET {wrong}"), ""), "404 Not Found");
    }
    assert_contains(&http(&tiles_url(cluster), "POST /checkpoint", ""), "405 Method Not Allowed");
}

fn run_tile_monitor(cluster: &Cluster, older: &str) -> Output {
    let words = [tiles_url(cluster), save_current_policy(cluster), scratch_path_string(cluster, older)];
    Command::new(cluster.scratch_path("monitor")).args(words).output().unwrap()
}

fn served_size(cluster: &Cluster) -> Option<u64> {
    http(&tiles_url(cluster), "GET /checkpoint", "").split_once("\r\n\r\n")?.1.lines().nth(1)?.parse().ok()
}

fn tiles_url(cluster: &Cluster) -> String {
    let log = fs::read_to_string(cluster.file_path("nodes/n1/node.log")).unwrap();
    log.rsplit_once("tiles are served at ").unwrap().1.split_whitespace().next().unwrap().to_owned()
}

/// "All metadata is gone" of `docs/operate/restore.md`.
fn wipe_and_restore_metadata(cluster: &Cluster) {
    cluster.run_dev_verb_on_nodes("stop", &NODES);
    shell(
        cluster,
        r#"cp cluster/nodes/n1/keys/kek kek
        on() { export STRONGROOM_HOME="$PWD/cluster/nodes/$1"; }
        for n in n1 n2 n3; do
            on $n; rm -r cluster/nodes/$n/data
            $S node load-backup backup --key-encryption-key kek; $S node survey --to $n.survey
        done
        $S cluster restore plan *.survey --key-encryption-key kek --checkpoint first/checkpoint --reason lost --to order
        for person in ops security; do $S --as $person cluster restore sign order; done
        for n in n1 n2 n3; do on $n; $S node restore order; done"#,
    );
    cluster.start_nodes_until_healthy();
}

/// Adds two records for each of so many items: its seal and its SM3.
fn grow_ledger(cluster: &Cluster, folder: &str, items: usize) {
    let digests = || shell(cluster, "$S ledger records --limit 9999 --output json").matches("\"item.sm3\"").count();
    let before = digests();
    shell(cluster, &format!("mkdir {folder}; for n in $(seq {items}); do echo {folder} $n >{folder}/$n.mp4; done"));
    shell(cluster, &format!("$S ingest {folder}/* --device D1 --unit U1"));
    wait_for("their SM3", || digests() == before + items);
}

/// Gives the context the policy in force, as people do after a change; answers its file.
fn save_current_policy(cluster: &Cluster) -> String {
    let shown: Value = serde_json::from_slice(&cluster.run(&["ledger", "policy", "--output", "json"]).stdout).unwrap();
    let file = scratch_path_string(cluster, "cluster/policy.tlog-policy");
    fs::write(&file, shown["tlog_policy"].as_str().unwrap()).unwrap();
    file
}

fn first_listed_witness(cluster: &Cluster) -> Value {
    cluster.run_for_json(&["cluster", "witness", "list"])[0].clone()
}

fn wait_for_state(cluster: &Cluster, state: &str) {
    wait_for(state, || first_listed_witness(cluster)["state"] == state);
}

/// Waits until the witness has cosigned the newest checkpoint; answers its size.
fn wait_for_cosignature(cluster: &Cluster) -> u64 {
    wait_for_state(cluster, "cosigns");
    let size = cluster.run_for_json(&["ledger", "checkpoint"])["size"].as_u64().unwrap();
    wait_for("a cosignature", || first_listed_witness(cluster)["cosigned_size"].as_u64() >= Some(size));
    size
}

fn http(address: &str, line: &str, body: &str) -> String {
    let (mut stream, mut answer) = (TcpStream::connect(address.trim_start_matches("http://")).unwrap(), String::new());
    write!(stream, "{line} HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len())
        .unwrap();
    stream.read_to_string(&mut answer).unwrap();
    answer
}

/// Runs commands in the test's folder, where `$S` is the binary.
#[track_caller]
fn shell(cluster: &Cluster, commands: &str) -> String {
    let (like, mut shell) = (cluster.build_command(&[]), Command::new("sh"));
    shell.envs(like.get_envs().filter_map(|(name, value)| Some((name, value?)))).env("S", like.get_program());
    let ran = shell.args(["-ec", commands]).current_dir(cluster.scratch_path("")).output().unwrap();
    assert!(ran.status.success(), "{commands}: {}", String::from_utf8_lossy(&ran.stderr));
    String::from_utf8_lossy(&ran.stdout).into_owned()
}

fn scratch_path_string(cluster: &Cluster, name: &str) -> String {
    cluster.scratch_path(name).display().to_string()
}

#[track_caller]
fn assert_contains(said: &dyn std::fmt::Display, expected: &str) {
    assert!(said.to_string().contains(expected), "no {expected:?} in {said}");
}
