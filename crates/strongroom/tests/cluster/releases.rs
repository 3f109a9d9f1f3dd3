//! What a release has stored, every later one opens. `tests/releases` has a stopped trial cluster that each release's own binary
//! made, and `make.py` there says what is in it. These archives are never made anew. `terms.py` compares what keeps and
//! restricts each item with what 0.4.0 said of it.
//!
//! Their authorities end in December 2046. Ports, certificates and boot ids are set anew for each run.

mod later;
mod migration;
mod newer;
mod switch;
mod town;
mod unfinished;
mod wording;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs;
use std::net::Ipv4Addr;
use std::ops::Bound;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use serde_json::{Value, json};
use strongroom_client::{Client, Context};
use strongroom_machine::rules;
use strongroom_metastore::MetastoreConfig;
use strongroom_metastore::catalog::MachineApplier;
use strongroom_metastore::offline::Replica;
use strongroom_node::Config;
use strongroom_profile::Profile;
use strongroom_testkit::dock::Dock;
use strongroom_testkit::passkey::{self, Algorithm, Passkey};
use strongroom_testkit::{Cluster, Shape, boots, reserve_three_consecutive_ports, seeded_random_bytes, wait_for};
use strongroom_types::rows::{Rows, TableId};
use tempfile::TempDir;

use crate::BINARY;
use crate::console::visitor::Visitor;
use crate::console::world::block_on;

const RELEASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/releases");
const NODES: [&str; 4] = ["n1", "n2", "n3", "n4"];
const KEPT: [&str; 6] = ["held", "evidence", "attached", "form", "statement", "late"];
/// The further items in later clusters: three since 0.3.0, and two more since 0.4.0.
const FURTHER: [&str; 5] = ["restricted", "worded", "refiled", "classified", "misnamed"];
/// The hold by text, since 0.3.0.
const TEXT_HOLD: &str = "T1";
/// The hold that names only a disposed item, since 0.4.0.
const GONE_HOLD: &str = "G1";

#[test]
fn a_cluster_of_ce1cbef_is_migrated_and_goes_on() {
    let stored = Stored::up_with_same_terms("ce1cbef");
    let records = stored.run_for_json("ledger records --limit 1000");
    let migrations =
        expect_json_array(&records).iter().filter(|record| record.to_string().contains("data version 1 to 3"));
    assert_eq!(migrations.count(), 1, "{records:#}");
    stored.assert_old_data_readable();
    stored.assert_new_work_succeeds();

    // That release had no consoles and no backups.
    let places = stored.run_for_json("dev up --dir cluster");
    let legal = Visitor::new(places["consoles"][0].as_str().expect("an address"), None);
    legal.submit(&legal.get("/login"), "/login/trial", &[("who", "legal")]).assert_ok();
    legal.get("/profile/dev").assert_ok().assert_says("演示执法局");
    stored.run_for_json("backup write backups");
    stored.assert_backup_loads();
    stored.stop_and_assert_intact();
}

#[test]
fn a_cluster_of_9df72f9_goes_on() {
    let stored = Stored::up_with_same_terms("9df72f9");
    stored.assert_old_data_readable();
    stored.run_for_json("verify out/package/REQ-4 --policy cluster/policy.tlog-policy");
    assert_eq!(expect_json_array(&stored.run_for_json("--as legal package list")).len(), 1);
    stored.assert_backup_loads();
    stored.assert_passkey_logs_in();
    stored.assert_new_work_succeeds();
    assert_eq!(stored.recompute_ledger()["passkey_signatures"], 3, "the offer, the login of then, and that of now");
    stored.stop_and_assert_intact();
}

#[test]
fn a_cluster_of_f714812_goes_on_with_its_archive_and_its_station() {
    goes_on_with_its_archive_and_its_station("f714812").stop_and_assert_intact();
}

#[test]
fn a_cluster_of_6ccf61a_goes_on_with_its_archive_and_its_station() {
    goes_on_with_its_archive_and_its_station("6ccf61a").stop_and_assert_intact();
}

#[test]
fn a_cluster_of_3cae7d9_goes_on_with_its_archive_its_station_and_the_rows_of_rules_6() {
    let stored = goes_on_with_its_archive_and_its_station("3cae7d9");
    stored.assert_rules_6_rows_apply();
    stored.stop_and_assert_intact();
}

#[test]
fn a_cluster_of_86bacf7_goes_on_with_its_archive_its_station_and_the_rows_of_rules_7() {
    let stored = goes_on_with_its_archive_and_its_station("86bacf7");
    stored.assert_rules_6_rows_apply();
    stored.assert_rules_7_rows_apply();
    stored.stop_and_assert_intact();
}

#[test]
fn the_lived_in_cluster_of_6ccf61a_opens_with_the_same_terms_and_its_proofs_verify() {
    run_script(&["open_lived_in.py", BINARY, "6ccf61a"]);
}

#[test]
fn the_lived_in_cluster_of_3cae7d9_opens_with_the_same_terms_and_its_proofs_verify() {
    run_script(&["open_lived_in.py", BINARY, "3cae7d9"]);
}

#[test]
fn the_lived_in_cluster_of_86bacf7_opens_with_the_same_terms_and_its_proofs_verify() {
    run_script(&["open_lived_in.py", BINARY, "86bacf7"]);
}

#[test]
fn an_archive_of_f714812_passes_a_drill_restores_onto_new_machines_and_goes_on() {
    its_archive_passes_a_drill_restores_and_goes_on("f714812");
}

#[test]
fn an_archive_of_6ccf61a_passes_a_drill_restores_onto_new_machines_and_goes_on() {
    its_archive_passes_a_drill_restores_and_goes_on("6ccf61a");
}

#[test]
fn an_archive_of_3cae7d9_passes_a_drill_restores_onto_new_machines_and_goes_on() {
    its_archive_passes_a_drill_restores_and_goes_on("3cae7d9");
}

#[test]
fn an_archive_of_86bacf7_passes_a_drill_restores_onto_new_machines_and_goes_on() {
    its_archive_passes_a_drill_restores_and_goes_on("86bacf7");
}

fn goes_on_with_its_archive_and_its_station(commit: &str) -> Stored {
    let stored = Stored::up_with_same_terms(commit);
    stored.assert_old_data_readable();
    stored.run_for_json("verify out/package/REQ-4 --policy cluster/policy.tlog-policy");
    stored.assert_backup_loads();
    stored.assert_passkey_logs_in();
    stored.assert_station_resumes();
    stored.assert_archive_resumes();
    stored.assert_new_work_succeeds();
    stored
}

fn its_archive_passes_a_drill_restores_and_goes_on(commit: &str) {
    use crate::archives::site::{Site, split_words};

    let (stored, untouched) = (Stored::up(extract_ready_to_run(commit)), extract(commit));
    let (cluster, nas) = (&stored.cluster, format!("{}/nas", untouched.path().display()));
    let archived = stored.expected_archived_count();
    cluster.run_dev_verb_on_nodes("kill", &NODES);
    let shares = "--share cluster/recovery-shares/share-1.txt --share cluster/recovery-shares/share-2.txt";
    assert_eq!(stored.run_for_json(&format!("archive drill {nas} {shares} --to drill.json"))["checked"], archived);
    let mut site = Site::new(cluster, 5..=8);
    let plan = cluster.run_for_json(&split_words(&site.restore_plan_command(&nas, "restore")));
    assert_eq!((&plan["items"], &plan["archives"][0]["items"]), (&json!(archived), &plan["items"]), "{plan:#}");
    site.restore_and_start_new_nodes(&plan);
    let moved = stored.run_for_json(&format!("archive add nas {nas} --every 2s --key-lock 1h --reason 火灾"));
    stored.run_for_json(&format!("archive approve {}", moved["record"]));
    for name in KEPT {
        let copy = cluster.request_approve_and_copy_out(stored.item_id(name), &format!("copy-{name}"));
        assert!(fs::read(copy).expect("reads") == stored.read_file(&format!("files/{name}")), "{name} differs");
    }
    let _ = cluster.ingest_bytes("after", &seeded_random_bytes(90_000, 9));
    wait_for("a new item in the archive", || {
        stored.run_for_json("archive status")["archives"][0]["archived"] == archived + 1
    });
    assert_eq!(stored.run_for_json("archive status")["archives"][0]["forks"], json!([]));
}

/// The cluster of an archive, run by today's binary.
struct Stored {
    cluster: Cluster,
    /// The item of each original, by its name.
    items: Value,
}

impl Stored {
    fn up_with_same_terms(name: &str) -> Self {
        let stored = Self::up(extract_ready_to_run(name));
        assert_same_terms(&stored.cluster, &archive_path(name));
        stored
    }

    fn up(folder: TempDir) -> Self {
        let items = serde_json::from_slice(&fs::read(folder.path().join("items.json")).expect("reads")).expect("JSON");
        let shape = Shape { nodes: NODES.len(), districts: 4, scheme: "2+2", ..Shape::default() };
        // Another boot explains the years since, whatever this machine's boot id is.
        for node in NODES {
            let file = folder.path().join(format!("cluster/nodes/{node}/boot-id"));
            fs::write(file, "00000001-0000-4000-8000-000000000000\n").expect("writes");
        }
        let mut preload = boots::compile_boot_id_shim(&folder.path().join("shim")).into_os_string();
        preload.extend([":".into(), std::env::var_os("LD_PRELOAD").unwrap_or_default()]);
        let stored = Self {
            cluster: Cluster::start_in_folder(folder, BINARY, shape, vec![("LD_PRELOAD".into(), preload)]),
            items,
        };
        // Until the first tick the cluster goes by the time at which it was stopped, and takes no decision that was signed today.
        stored.wait_for_tick();
        stored
    }

    fn assert_old_data_readable(&self) {
        let listed = self.run_for_json("item list --device D1");
        assert_eq!(expect_json_array(&listed).len(), KEPT.len(), "{listed:#}");
        let holds = self.run_for_json("--as legal hold list");
        let holds: Vec<_> =
            column(&holds, "hold").into_iter().filter(|hold| ![TEXT_HOLD, GONE_HOLD].contains(hold)).collect();
        assert_eq!(holds, ["H1", "H2"]);
        assert_eq!(column(&self.run_for_json("--as legal case items C1"), "item"), [self.item_id("evidence")]);
        for (request, item) in [("REQ-1", "held"), ("REQ-2", "evidence"), ("REQ-3", "attached")] {
            self.run_and_assert_says(&format!("--as legal request show {request}"), self.item_id(item));
        }
        // It lapses 30 days after it was stored.
        self.run_and_assert_says("--as legal request show REQ-2", "request.file-paper");
        self.run_and_assert_says("--as recorder activity show A1", "remote");
        self.run_and_assert_says("--as legal item find gate", self.item_id("late"));
        assert_eq!(self.run_for_json("disposal show DSP-1")["state"], "closed");
        let said = self.cluster.run_expecting_failure(3, &["item", "show", self.item_id("gone")]);
        assert!(said.contains("disposed of"), "{said}");
        for kept in ["held", "evidence"] {
            assert!(!self.is_eligible_for_disposal(kept), "a hold keeps {kept}");
        }

        for name in KEPT {
            let verdict = &self.run_for_json(&format!("verify files/{name}"))[0];
            assert_eq!((&verdict["verified"], &verdict["item"]), (&json!(true), &self.items[name]), "{verdict:#}");
            let copy = self.cluster.request_approve_and_copy_out(self.item_id(name), &format!("copy-{name}"));
            assert!(fs::read(copy).expect("reads") == self.read_file(&format!("files/{name}")), "{name} differs");
        }
        self.run_for_json("verify out/copy out/DSP-1.certificate");
        self.run_for_json("draw verify out/DRAW-1.draw");
        self.run_for_json("ledger checkpoint --since out/checkpoint");
        for file in fs::read_dir(self.cluster.scratch_path("profiles")).expect("reads") {
            let text = fs::read_to_string(file.expect("reads").path()).expect("reads");
            Profile::from_stored_toml(&text).expect("a profile of that release");
        }
        self.recompute_ledger();
    }

    fn assert_new_work_succeeds(&self) {
        // Without its receipt, only the cluster can know it again.
        let again = self.cluster.scratch_path("again/evidence");
        fs::create_dir(self.cluster.scratch_path("again")).expect("a folder");
        fs::write(&again, self.read_file("files/evidence")).expect("writes");
        assert_eq!(self.cluster.ingest(&again)["item"], self.item_id("evidence"));

        let (file, new) = self.cluster.ingest_bytes("after", &seeded_random_bytes(90_000, 9));
        let new = new["item"].as_str().expect("an item");
        assert!(
            fs::read(self.cluster.request_approve_and_copy_out(new, "copy-after")).expect("reads")
                == fs::read(file).expect("reads")
        );

        // The time since it was stored is an outage, which compliance time never makes up for.
        let behind_days =
            self.run_for_json("cluster clock")["behind_ms"].as_i64().expect("a number").max(0) / 86_400_000;
        self.run_for_json(&format!("cluster advance-clock --days {} --reason 演练", 400 + behind_days));
        let of_activity = || ["attached", "statement"].map(|name| self.is_eligible_for_disposal(name));
        assert_eq!(of_activity(), [true, true]);
        assert!(!self.is_eligible_for_disposal("form"), "a form stays as long as what it is about");
        self.run_for_json(&format!(
            "--as legal hold place H3 --authority 法院 --reason 诉讼 --activity A1 --item {new}"
        ));
        assert_eq!(of_activity(), [false, false], "a hold reaches what was attached then");
        // It records a digest, since days have passed.
        self.wait_for_tick();
        self.recompute_ledger();
    }

    /// It comes after [`Self::assert_new_work_succeeds`], when the minimum retention has passed.
    fn assert_rules_6_rows_apply(&self) {
        assert_eq!(self.run_for_json("cluster rules")["rules_version"], rules::CURRENT);

        let restricted = self.item_id("restricted");
        let kinds = || {
            let shown = self.run_for_json(&format!("--as legal item show {restricted}"));
            let mut kinds: Vec<String> =
                column(&shown["restrictions"], "kind").into_iter().map(str::to_owned).collect();
            kinds.sort();
            kinds
        };
        assert_eq!(kinds(), ["non-duty", "personal-information"]);
        self.run_for_json(&format!("--as legal item unrestrict {restricted} --kind non-duty --reason 已核实"));
        assert_eq!(kinds(), ["personal-information"]);

        assert_eq!(self.run_for_json(&format!("--as legal hold show {TEXT_HOLD}"))["queries"][0]["text"], "张三");
        assert_eq!(
            ["worded", "refiled"].map(|name| self.is_eligible_for_disposal(name)),
            [false, true],
            "the words keep one item"
        );

        assert_eq!(self.run_for_json(&format!("--as legal item show {}", self.item_id("refiled")))["unit"], "U2");
        assert_eq!(self.run_for_json("--as legal item misfiled"), json!([]));

        assert_eq!(expect_json_array(&self.run_for_json("--as auditor report show 2026-03")["editions"]).len(), 2);
        self.run_for_json("--as auditor report show 2026-03 --to 2026-03.tsv");
        assert!(
            self.read_file("2026-03.tsv") == self.read_file("out/2026-03.tsv"),
            "an issued report stays as it was sealed"
        );

        wait_for("the limit of a line", || {
            expect_json_array(&self.run_for_json("cluster line"))
                .iter()
                .any(|line| line["district"] == "d2" && line["limited"] == true)
        });
    }

    fn assert_rules_7_rows_apply(&self) {
        let show = |name| self.run_for_json(&format!("--as legal item show {}", self.item_id(name)));
        let classified = self.item_id("classified");
        self.run_for_json(&format!("--yes --as legal item classify {classified} trade-secret --lift --basis 已公开"));
        assert_eq!(show("classified")["classes"], json!(["personal-privacy"]));
        assert_eq!(show("misnamed")["device"], "D6");
        self.run_and_assert_says("--as security principal list", "ZF205");
        assert_eq!(self.run_for_json(&format!("--as legal hold show {GONE_HOLD}"))["coverage"]["gone_item_count"], 1);
    }

    /// The spool has the only copy of one recording.
    fn assert_station_resumes(&self) {
        let digests = || {
            BTreeSet::from_iter(
                column(&self.run_for_json("item list --device D2"), "blake3").into_iter().map(str::to_owned),
            )
        };
        let [cleared, spooled] =
            ["cleared", "spooled"].map(|name| blake3::hash(&self.read_file(&format!("files/{name}"))).to_string());
        assert_eq!(digests(), BTreeSet::from([cleared.clone()]));
        let mut dock = Dock::in_folder(&self.cluster, self.cluster.scratch_path("dock"));
        dock.start();
        wait_for("an empty backlog", || dock.status()["backlog_files"] == 0 && digests().len() > 1);
        assert_eq!(digests(), BTreeSet::from([cleared, spooled]));
        assert_eq!(expect_json_array(&self.run_for_json("item list --device D2")).len(), 2, "nothing is sent twice");
        self.run_for_json("verify files/cleared files/spooled --receipts dock/state/receipts");
    }

    fn assert_archive_resumes(&self) {
        wait_for("the spooled recording in the archive", || {
            self.run_for_json("archive status")["archives"][0]["archived"] == self.expected_archived_count() + 1
        });
        let verified = self.run_for_json("archive verify nas");
        let names = KEPT.into_iter().chain(["cleared", "spooled"]);
        let stored_bytes: usize = names.map(|name| self.read_file(&format!("files/{name}")).len()).sum();
        assert!(
            verified["damaged"] == 0 && verified["verified_bytes"].as_u64() >= Some(stored_bytes as u64),
            "{verified:#}"
        );
    }

    fn assert_backup_loads(&self) {
        let line = "backup check backups --key-encryption-key cluster/nodes/n1/keys/kek --genesis cluster/genesis.cbor";
        self.run_for_json(line);
    }

    fn assert_passkey_logs_in(&self) {
        let mut key = Passkey::new(Algorithm::EdDsa);
        (key.pkcs8, key.credential) = (self.read_file("passkey/key.der"), self.read_file("passkey/credential"));
        let origin = String::from_utf8(self.read_file("passkey/origin")).expect("UTF-8");
        let context = Context::load(&self.cluster.file_path("context.toml")).expect("a context");
        block_on(async {
            passkey::log_in(&Client::connect(&context, Some("console")).expect("a client"), &origin, &key).await
        });
    }

    fn recompute_ledger(&self) -> Value {
        self.run_for_json("ledger rows --to rows.jsonl");
        self.run_for_json("ledger export --to records.jsonl");
        self.run_for_json("ledger recompute records.jsonl --rows rows.jsonl")
    }

    /// The archive has a damaged shard, and lacks those of a node that was down.
    fn stop_and_assert_intact(&self) {
        self.cluster.wait_until_repaired();
        self.run_for_json("dev down --dir cluster");
        let report = self.run_for_json("fsck cluster/nodes/n1 cluster/nodes/n2 cluster/nodes/n3 cluster/nodes/n4");
        assert_eq!(
            (expect_json_array(&report["disks"]).len(), &report["damaged_items"]),
            (NODES.len(), &json!([])),
            "{report:#}"
        );
        assert_replicas_agree(&self.cluster);
    }

    /// The items that the release has archived. The station's cleared recording is one.
    fn expected_archived_count(&self) -> usize {
        KEPT.len() + 1 + FURTHER.into_iter().filter(|name| self.items[*name].is_string()).count()
    }

    fn is_eligible_for_disposal(&self, name: &str) -> bool {
        let line = format!("--as archivist disposal propose --item {} --basis 到期 --dry-run", self.item_id(name));
        self.run_for_json(&line)[0]["eligible"].as_bool().expect("a verdict")
    }

    fn wait_for_tick(&self) {
        let wall = || self.run_for_json("cluster clock")["wall"].clone();
        let before = wall();
        wait_for("a tick of the clock", || wall() != before);
    }

    #[track_caller]
    fn run_for_json(&self, line: &str) -> Value {
        run_for_json(BINARY.as_ref(), &self.cluster.scratch_path(""), line)
    }

    #[track_caller]
    fn run_and_assert_says(&self, line: &str, words: &str) {
        let said = self.run_for_json(line);
        assert!(said.to_string().contains(words), "{line} does not say {words}: {said:#}");
    }

    fn item_id(&self, name: &str) -> &str {
        self.items[name].as_str().expect("an item")
    }

    fn read_file(&self, name: &str) -> Vec<u8> {
        fs::read(self.cluster.scratch_path(name)).expect("reads")
    }
}

/// Each item of a stored cluster has the terms, holds, restrictions and classes that are recorded beside its archive.
pub(crate) fn assert_same_terms(cluster: &Cluster, archive: &Path) {
    let folder = cluster.scratch_path("").display().to_string();
    run_script(&["terms.py", "compare", BINARY, &archive.display().to_string(), &folder]);
}

/// Runs a script of `tests/releases`, which must succeed.
fn run_script(words: &[&str]) {
    let done = Command::new("python3").arg("-B").args(words).current_dir(RELEASES).output().expect("python3 runs");
    let said = [&done.stdout, &done.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert!(done.status.success(), "{}{}", said[0], said[1]);
}

/// The archive of a release, with ports of its own and certificates that are valid today.
fn extract_ready_to_run(name: &str) -> TempDir {
    let folder = extract(name);
    move_to_free_ports(&folder.path().join("cluster"));
    renew_certificates(folder.path());
    folder
}

/// The name is a commit, or `COMMIT/NAME` for a further cluster of that release.
fn archive_path(name: &str) -> PathBuf {
    let ending = if name.contains('/') { "xz" } else { "gz" };
    format!("{RELEASES}/{name}.tar.{ending}").into()
}

fn extract(name: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let mut tar = Command::new("tar");
    tar.arg("xf").arg(archive_path(name)).arg("-C").arg(folder.path());
    // A folder archive keeps the end of a lock as the time of the file.
    tar.arg("--warning=no-timestamp");
    assert!(tar.status().expect("tar runs").success());
    folder
}

fn move_to_free_ports(cluster: &Path) {
    let dev: toml::Table = fs::read_to_string(cluster.join("dev.toml")).expect("reads").parse().expect("TOML");
    let (mut moved, mut peers) = (Vec::new(), "\n[peer-addresses]\n".to_owned());
    for (name, node) in NODES.iter().zip(dev["node"].as_array().expect("nodes")) {
        let first = reserve_three_consecutive_ports(Ipv4Addr::LOCALHOST.into());
        for (port, kind) in (first..).zip(["client", "peer", "metrics"]) {
            moved.push((node[kind].as_str().expect("an address"), format!("127.0.0.1:{port}")));
        }
        peers += &format!("{name} = \"127.0.0.1:{}\"\n", first + 1);
    }
    let rewrite = |file: PathBuf, more: &str| {
        let text = fs::read_to_string(&file).expect("reads");
        fs::write(file, moved.iter().fold(text, |text, (old, new)| text.replace(old, new)) + more).expect("writes");
    };
    rewrite(cluster.join("dev.toml"), "");
    rewrite(cluster.join("context.toml"), "");
    NODES.iter().for_each(|name| rewrite(cluster.join(format!("nodes/{name}/node.toml")), &peers));
}

fn renew_certificates(root: &Path) {
    let of_nodes = NODES.iter().flat_map(|name| ["server", "peer"].map(|kind| format!("nodes/{name}/tls/{kind}.pem")));
    let identities = fs::read_dir(root.join("cluster/identities")).expect("reads");
    let identities = identities.map(|file| format!("identities/{}", file.expect("reads").file_name().display()));
    for file in of_nodes.chain(identities.filter(|file| Path::new(file).extension() == Some(OsStr::new("pem")))) {
        run_for_json(BINARY.as_ref(), root, &format!("pki renew cluster/{file} --authorities cluster/pki"));
    }
}

/// A binary with the words of `line`, in the folder that holds `cluster`.
fn command(binary: &Path, root: &Path, line: &str) -> Command {
    let mut command = Command::new(binary);
    command.args(line.split(' ')).args(["--output", "json"]).current_dir(root);
    command.env("STRONGROOM_CONTEXT", "cluster/context.toml").env("STRONGROOM_STATE", "station-state").env("LANG", "C");
    command
}

/// What a command that must succeed prints; null where it prints nothing.
#[track_caller]
fn run_for_json(binary: &Path, root: &Path, line: &str) -> Value {
    let done = command(binary, root, line).output().expect("runs");
    let said = [&done.stdout, &done.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert!(done.status.success(), "{} {line}: {}{}", binary.display(), said[0], said[1]);
    if done.stdout.is_empty() { Value::Null } else { serde_json::from_slice(&done.stdout).expect("JSON") }
}

fn expect_json_array(list: &Value) -> &[Value] {
    list.as_array().expect("a list")
}

fn column<'a>(list: &'a Value, name: &str) -> Vec<&'a str> {
    expect_json_array(list).iter().map(|row| row[name].as_str().expect("a text")).collect()
}

/// The replicas of a stopped cluster have the same rows after the same entry, and no node has ever found otherwise.
fn assert_replicas_agree(cluster: &Cluster) {
    let mut by_entry = BTreeMap::new();
    for name in cluster.node_names() {
        let home = cluster.file_path(&format!("nodes/{name}"));
        let log = fs::read_to_string(home.join("node.log")).expect("reads");
        assert!(!log.contains("replicas differ") && !log.contains("differ from those of most voters"), "{name}: {log}");
        let replica = open_replica(&home);
        let rows = digest_after_applying_log(&replica);
        assert!(*by_entry.entry(replica.log_end()).or_insert(rows) == rows, "the rows of {name} differ");
    }
    assert!(by_entry.len() < cluster.node_names().len(), "no two nodes stopped at one entry");
}

/// The metadata of a node that does not run, checked against its guard.
fn open_replica(home: &Path) -> Replica {
    let config = Config::load(&home.join("node.toml")).expect("a configuration");
    let settings = MetastoreConfig::new(&config.meta_dir, config.node, &config.keys.guard);
    let applier = Arc::new(MachineApplier);
    Replica::open(&settings, applier).expect("it opens").expect("there is metadata")
}

/// A digest of all rows, once the whole log is applied.
fn digest_after_applying_log(replica: &Replica) -> blake3::Hash {
    let digest = |rows: &mut dyn Rows| {
        let scan = |table| rows.scan(TableId(table), &[], Bound::Unbounded, usize::MAX);
        let tables: Vec<_> = (0..=u8::MAX).map(|table| scan(table).expect("reads")).collect();
        blake3::hash(&minicbor::to_vec(tables).expect("encodes"))
    };
    replica.read_at_log_end(digest).expect("its log applies")
}
