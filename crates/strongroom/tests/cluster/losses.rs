//! A real cluster loses more than its policy covers: old disk images, burnt nodes, a dead system disk, full disks.

use std::fs;
use std::io::Write as _;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};
use strongroom_testkit::{Cluster, Shape, damage, seeded_random_bytes, wait_for};

use crate::BINARY;
use crate::console::world::World;

pub(crate) mod disasters;
pub(crate) mod media;
mod rounds;

/// An original that the cluster has acknowledged.
pub(crate) struct Film {
    pub(crate) item: String,
    pub(crate) file: PathBuf,
    pub(crate) content: Vec<u8>,
}

impl Film {
    pub(crate) fn ingest(cluster: &Cluster, name: &str, size: usize) -> Self {
        let content = seeded_random_bytes(size, name.bytes().map(u64::from).sum());
        let (file, told) = cluster.ingest_bytes(name, &content);
        Self { item: told["item"].as_str().expect("an id").to_owned(), file, content }
    }

    /// After a restore, a disk's report can put the item in quarantine between any two steps.
    fn obtain_grant_unless_quarantined(&self, cluster: &Cluster) -> Option<String> {
        let is_quarantined = || cluster.run_for_json(&["item", "show", &self.item])["quarantined"] == true;
        let run = |words: &[&str]| {
            let output = cluster.run(&[words, &["--output", "json"]].concat());
            if output.status.code() == Some(3) && is_quarantined() {
                return None;
            }
            assert!(output.status.success(), "{words:?}: {output:?}");
            Some(serde_json::from_slice::<Value>(&output.stdout).expect("JSON"))
        };
        let was_quarantined = is_quarantined();
        let submitted =
            run(&["--as", "legal", "request", "submit", "--act", "copy", "--reason", "a test", "--item", &self.item])?;
        assert!(!was_quarantined && submitted["state"] == "pending", "{submitted}");
        let request = submitted["request"].as_str().expect("a number");
        run(&["--as", "approver", "request", "approve", request])?;
        Some(request.to_owned())
    }

    /// Whether three people can copy it out. What comes out is the original.
    pub(crate) fn is_readable(&self, cluster: &Cluster) -> bool {
        let Some(request) = self.obtain_grant_unless_quarantined(cluster) else { return false };
        let to = tempfile::tempdir().expect("a folder");
        let ran = cluster.run(&[
            "--as",
            "archivist",
            "--output",
            "json",
            "copy-out",
            &request,
            "--to",
            &path_string(to.path()),
        ]);
        let Some(copied) = serde_json::from_slice::<Value>(&ran.stdout).ok().filter(|_| ran.status.success()) else {
            return false;
        };
        assert!(fs::read(copied["items"][0]["path"].as_str().expect("a path")).expect("reads") == self.content);
        true
    }
}

pub(crate) fn path_string(path: &Path) -> String {
    path.display().to_string()
}

fn run_program(words: &[&str]) {
    assert!(Command::new(words[0]).args(&words[1..]).status().expect("runs").success(), "{words:?}");
}

/// The items of `loss list`, sorted.
pub(crate) fn listed_lost_items(cluster: &Cluster, filter: &[&str]) -> Vec<String> {
    let losses = cluster.run_for_json(&[&["loss", "list"], filter].concat());
    losses.as_array().expect("a list").iter().map(|loss| loss["item"].as_str().expect("an id").to_owned()).collect()
}

pub(crate) fn sorted_item_ids<'a>(films: impl IntoIterator<Item = &'a Film>) -> Vec<String> {
    let mut items: Vec<_> = films.into_iter().map(|film| film.item.clone()).collect();
    items.sort();
    items
}

pub(crate) fn concerns(cluster: &Cluster) -> String {
    cluster.status()["concerns"].to_string()
}

/// Stops the nodes, copies their disks aside or back, and starts them.
pub(crate) fn save_or_restore_disk_images(cluster: &Cluster, nodes: &[&str], back: bool) {
    cluster.run_dev_verb_on_nodes("stop", nodes);
    for node in nodes {
        let (disk, image) =
            (path_string(&cluster.file_path(&format!("nodes/{node}/disk0"))), path_string(&cluster.scratch_path(node)));
        let [from, to] = if back { [&image, &disk] } else { [&disk, &image] };
        run_program(&["rm", "-rf", to]);
        run_program(&["cp", "-a", from, to]);
    }
    cluster.run_dev_verb_on_nodes("start", nodes);
    wait_for("all nodes", || !concerns(cluster).contains("does not answer"));
    // Until then a chunk goes to a narrower volume, which these disks have no part in.
    // Each gateway judges that by itself.
    let status = cluster.status();
    for node in status["nodes"].as_array().expect("nodes").iter().filter(|node| !back && node["kind"] == "catalogue") {
        let context = cluster.write_context_for_nodes(&[node["name"].as_str().expect("a name")]);
        wait_for("the widest scheme", || {
            let status = cluster.run_with_context(&context, &["cluster", "status", "--output", "json"]).stdout;
            serde_json::from_slice::<Value>(&status)
                .is_ok_and(|status| status["risks"][0]["new_scheme"] == cluster.scheme())
        });
    }
}

pub(crate) fn kill_and_wipe_nodes(cluster: &Cluster, nodes: &[&str]) {
    cluster.run_dev_verb_on_nodes("kill", nodes);
    for node in nodes {
        run_program(&["rm", "-rf", &path_string(&cluster.file_path(&format!("nodes/{node}/disk0")))]);
        run_program(&["rm", "-rf", &path_string(&cluster.file_path(&format!("nodes/{node}/data")))]);
    }
}

pub(crate) fn declare_lost(cluster: &Cluster, node: &str) {
    wait_for("its silence", || cluster.run(&["cluster", "lost", node, "--reason", "burnt"]).status.success());
}

pub(crate) fn add_node(cluster: &Cluster, district: &str) {
    cluster.run_expecting_success(&["dev", "add-node", "--can-vote", "--district", district, "--dir", &cluster.dir()]);
}

pub(crate) fn pass_days(cluster: &Cluster, days: &str) {
    wait_for("a clock", || {
        cluster.run(&["cluster", "advance-clock", "--days", days, "--reason", "a test"]).status.success()
    });
}

/// Lets the retention of these items end, and has both offices approve their disposal as `DSP-1`.
pub(crate) fn age_and_approve_disposal(cluster: &Cluster, films: &[&Film]) {
    pass_days(cluster, "200");
    let mut propose = vec!["--as", "archivist", "disposal", "propose", "--basis", "due"];
    propose.extend(films.iter().flat_map(|film| ["--item", &film.item]));
    wait_for("a trusted clock", || cluster.run(&propose).status.success());
    pass_days(cluster, "8");
    for person in ["legal", "head"] {
        cluster.run_expecting_success(&["--as", person, "disposal", "approve", "DSP-1"]);
    }
}

const EXECUTE: [&str; 9] =
    ["--as", "custodian", "disposal", "execute", "DSP-1", "--supervisor", "inspector", "--supervisor", "unit-head"];

pub(crate) fn execute_disposal_and_wait(cluster: &Cluster) {
    cluster.run_expecting_success(&EXECUTE);
    wait_until_erased(cluster);
}

fn wait_until_erased(cluster: &Cluster) {
    wait_for("the erasure", || {
        let execution = &cluster.run_for_json(&["disposal", "show", "DSP-1"])["execution"];
        execution["disks_pending"] == 0 && execution["replicas_pending"] == 0
    });
}

pub(crate) fn place_hold(cluster: &Cluster, film: &Film) {
    cluster.run_expecting_success(&[
        "hold",
        "place",
        "appeal",
        "--authority",
        "court",
        "--reason",
        "appeal",
        "--item",
        &film.item,
    ]);
}

/// How many shards the running nodes have together.
pub(crate) fn total_shard_count(cluster: &Cluster) -> u64 {
    let status = cluster.status();
    let disks = status["nodes"].as_array().expect("nodes").iter().flat_map(|node| node["disks"].as_array()).flatten();
    disks.filter_map(|disk| disk["shards"].as_u64()).sum()
}

pub(crate) fn read_node_log(cluster: &Cluster, node: &str) -> String {
    fs::read_to_string(cluster.file_path(&format!("nodes/{node}/node.log"))).expect("a log")
}

#[test]
fn g1_footage_on_old_disk_images_is_listed_and_comes_back_under_its_own_item() {
    let cluster = Cluster::start_new(BINARY, Shape::default());
    let kept = Film::ingest(&cluster, "kept", 20_000);
    save_or_restore_disk_images(&cluster, &["n4", "n5", "n6"], false);
    let films = [("card", 6_000_000), ("second-station", 5_000_000), ("disc", 30_000)];
    let [card, second, disc] = films.map(|(name, size)| Film::ingest(&cluster, name, size));
    place_hold(&cluster, &disc);
    cluster.wait_until_repaired();
    save_or_restore_disk_images(&cluster, &["n4", "n5", "n6"], true);

    // The station that has the file finds the loss itself.
    let again = cluster.ingest(&card.file);
    assert_eq!(
        (&again["item"], &again["recovered"], &again["already_ingested"]),
        (&json!(card.item), &json!(true), &json!(false))
    );
    assert!(card.is_readable(&cluster));

    cluster.run_expecting_success(&["cluster", "scrub", "start", "--reason", "a test"]);
    wait_for("the list", || listed_lost_items(&cluster, &[]) == sorted_item_ids([&second, &disc]));
    assert_eq!(listed_lost_items(&cluster, &["--hold", "appeal"]), sorted_item_ids([&disc]));
    // A filter that cannot match is no empty list.
    for filter in [["--unit", "U9"], ["--case", "typo"], ["--hold", "typo"]] {
        let ran = cluster.run(&[&["loss", "list"], &filter[..]].concat());
        assert!(!ran.status.success() && String::from_utf8_lossy(&ran.stderr).contains("there is no"), "{ran:?}");
    }
    assert!(!cluster.run(&["--as", "ops", "loss", "list", "--hold", "appeal"]).status.success());
    assert!(
        cluster
            .run_expecting_failure(2, &["--as", "ops", "loss", "recover", &path_string(&disc.file)])
            .contains("digests")
    );
    assert!(String::from_utf8_lossy(&cluster.run(&["item", "list"]).stderr).contains("lost or damaged: 2"));
    a_lost_item_keeps_no_other_back(&cluster, &disc, &kept);
    let status = cluster.status();
    assert_eq!(
        (&status["lost_items"], &status["risks"][0]["unreadable_items"]),
        (&json!(sorted_item_ids([&second, &disc])), &json!(2))
    );
    assert_eq!(cluster.run_for_json(&["item", "show", &disc.item])["loss"]["state"], "lost");
    assert_eq!(
        cluster.run_for_json(&["request", "show", &cluster.submit_copy_request(&disc.item)])["lost_items"],
        json!([disc.item])
    );
    assert!(cluster.run_for_json(&["inbox"]).to_string().contains("write-off-loss"));
    let for_ops = cluster.run_for_json(&["--as", "ops", "loss", "list"]).to_string();
    assert!(
        for_ops.contains(&disc.item) && !for_ops.contains("appeal") && !for_ops.contains("second-station"),
        "{for_ops}"
    );

    // Another station has no receipt, and sends every byte.
    let other = cluster.scratch_path("other");
    fs::create_dir_all(&other).expect("a folder");
    fs::write(other.join("second-station"), &second.content).expect("writes");
    let file = path_string(&other.join("second-station"));
    let times = ["--recorded-start", "2026-03-01T09:30:00+08:00", "--recorded-end", "2026-03-01T09:31:00"];
    let words = [&["ingest", &file, "--device", "D1", "--unit", "U1", "--label", "place=gate"], &times[..]].concat();
    let sent = cluster.build_command(&words).env("STRONGROOM_STATE", other.join("state")).output().expect("runs");
    assert!(sent.status.success() && String::from_utf8_lossy(&sent.stdout).contains(&second.item), "{sent:?}");
    assert!(second.is_readable(&cluster));

    let said = cluster.run_expecting_failure(1, &["loss", "recover", "no-disc", "no-card"]);
    assert!(said.contains("no-disc") && said.contains("no-card"), "{said}");
    let mut almost = disc.content.clone();
    almost[9] ^= 1;
    fs::write(other.join("证据1.mp4"), almost).expect("writes");
    assert!(
        cluster.run_expecting_failure(1, &["loss", "recover", &path_string(&other)]).contains("none of these files")
    );
    fs::write(other.join("证据1.mp4"), &disc.content).expect("writes");
    assert_eq!(cluster.run_for_json(&["loss", "recover", &path_string(&other)])["recovered"][0]["item"], disc.item);
    assert!(disc.is_readable(&cluster) && kept.is_readable(&cluster));
    assert_eq!((listed_lost_items(&cluster, &["--written-off"]).len(), &cluster.status()["items"]), (0, &json!(4)));
    assert!(cluster.run_for_json(&["item", "history", &disc.item]).to_string().contains("item.recover"));
}

fn a_lost_item_keeps_no_other_back(cluster: &Cluster, lost: &Film, kept: &Film) {
    let submit =
        ["request", "submit", "--act", "copy", "--reason", "a test", "--item", &lost.item, "--item", &kept.item];
    let request = cluster.run_for_json(&submit)["request"].as_str().expect("a number").to_owned();
    let approved = cluster.run(&["--as", "approver", "request", "approve", &request]);
    assert!(String::from_utf8_lossy(&approved.stderr).contains("lost or damaged: 1"), "{approved:?}");
    let to = cluster.scratch_path("partly");
    assert!(!cluster.run(&["--as", "archivist", "copy-out", &request, "--to", &path_string(&to)]).status.success());
    let verified = cluster.run(&["verify", &path_string(&to)]);
    assert!(
        !verified.status.success() && String::from_utf8_lossy(&verified.stdout).contains("did not finish"),
        "{verified:?}"
    );
    let mut files = fs::read_dir(to).expect("a folder").flatten();
    assert!(files.any(|file| fs::read(file.path()).is_ok_and(|bytes| bytes == kept.content)));
}

#[test]
fn g1_the_console_shows_losses_and_two_offices_write_off_what_they_tick() {
    let world = World::up();
    let cluster = &world.cluster;
    let [held, free] = ["held", "free"].map(|name| Film::ingest(cluster, name, 30_000));
    place_hold(cluster, &held);
    cluster.wait_until_repaired();
    for film in [&held, &free] {
        damage::find_item_shards(cluster, &film.item).iter().for_each(damage::StoredShard::zero_payload);
    }
    cluster.run_expecting_success(&["cluster", "scrub", "start", "--reason", "a test"]);
    wait_for("the list", || listed_lost_items(cluster, &[]) == sorted_item_ids([&held, &free]));
    for office in ["legal", "head"] {
        let visitor = world.visitor_with_passkey(office);
        visitor.get("/items").assert_ok().assert_says("已灭失");
        visitor.get(&format!("/view/{}", free.item)).assert_says("恢复后方可查阅");
        let form = visitor.get("/losses/write-off");
        visitor
            .sign_and_submit(&visitor.submit(&form, "/losses/write-off", &[("reason", "无副本")]))
            .assert_ok()
            .assert_says("无副本");
    }
    assert_eq!(
        (listed_lost_items(cluster, &[]), listed_lost_items(cluster, &["--written-off"]).len()),
        (vec![held.item], 2)
    );
}

#[test]
fn c4_an_old_disk_image_erases_again() {
    let cluster = Cluster::start_new(BINARY, Shape::four_nodes());
    let [gone, kept] = ["gone", "kept"].map(|name| Film::ingest(&cluster, name, 30_000));
    cluster.wait_until_repaired();
    save_or_restore_disk_images(&cluster, &["n4"], false);
    age_and_approve_disposal(&cluster, &[&gone]);
    execute_disposal_and_wait(&cluster);
    wait_for("four shards", || total_shard_count(&cluster) == 4);
    save_or_restore_disk_images(&cluster, &["n4"], true);
    wait_for("the record", || {
        cluster.run_for_json(&["ledger", "records"]).to_string().contains("disposal.erase-again")
    });
    wait_for("four shards again", || total_shard_count(&cluster) == 4);
    assert!(!damage::has_unerased_payload(&cluster, &gone.item) && damage::has_unerased_payload(&cluster, &kept.item));
    assert!(kept.is_readable(&cluster));
}

#[test]
fn c4_a_new_disk_follows_only_the_last_of_the_old_orders_to_erase() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 3, scheme: "2+1", ..Shape::default() });
    let films = ["a", "b", "c"].map(|name| Film::ingest(&cluster, name, 2000));
    pass_days(&cluster, "200");
    for film in &films {
        let propose = ["--as", "archivist", "disposal", "propose", "--basis", "due", "--item", &film.item];
        wait_for("a trusted clock", || cluster.run(&propose).status.success());
    }
    pass_days(&cluster, "8");
    for batch in ["DSP-1", "DSP-2", "DSP-3"] {
        for person in ["legal", "head"] {
            cluster.run_expecting_success(&["--as", person, "disposal", "approve", batch]);
        }
        cluster.run_expecting_success(&EXECUTE.map(|word| if word == "DSP-1" { batch } else { word }));
    }
    wait_for("the erasure", || total_shard_count(&cluster) == 0);
    add_node(&cluster, "d1");
    let followed = || read_node_log(&cluster, "n4").matches("an order to erase was followed").count();
    wait_for("its first order", || followed() > 0);
    cluster.run_dev_verb_on_nodes("stop", &["n4"]);
    assert_eq!(followed(), 1);
}

#[test]
fn c3_the_disks_of_a_dead_voter_count_again() {
    let cluster = Cluster::start_new(BINARY, Shape::default());
    let film = Film::ingest(&cluster, "film", 6_000_000);
    cluster.wait_until_repaired();

    cluster.run_dev_verb_on_nodes("kill", &["n3"]);
    run_program(&["rm", "-rf", &path_string(&cluster.file_path("nodes/n3/data"))]);
    run_program(&["find", &path_string(&cluster.file_path("nodes/n3")), "-name", "guard.cbor*", "-delete"]);
    replace_voter_n3_with_new_node(&cluster, 7);
    cluster.run_dev_verb_on_nodes("start", &["n3"]);

    // Only the former voter's shards and those of a dead node's disk keep the film readable.
    cluster.run_dev_verb_on_nodes("kill", &["n6"]);
    kill_and_wipe_nodes(&cluster, &["n4", "n5"]);
    for node in ["n4", "n5", "n6"] {
        declare_lost(&cluster, node);
    }
    wait_for("the mark", || listed_lost_items(&cluster, &[]).contains(&film.item));
    let (folder, config) =
        (path_string(&cluster.file_path("nodes/n6/disk0")), path_string(&cluster.file_path("nodes/n7/node.toml")));
    let add = ["node", "add-disk", &folder, "--config", &config];
    let said = cluster.run_expecting_failure(1, &add);
    let disk = said.split("transfer-disk ").nth(1).and_then(|rest| rest.split(' ').next()).expect("it names the disk");
    // Mounted before it is transferred, the disk is a concern.
    cluster.run_dev_verb_on_nodes("stop", &["n7"]);
    cluster.run_expecting_success(&[&add[..], &["--from", "n6"]].concat());
    cluster.run_dev_verb_on_nodes("start", &["n7"]);
    wait_for("the concern", || concerns(&cluster).contains("belongs to n6"));
    for (person, is_decided) in [("ops", false), ("security", true)] {
        let transfer = ["--as", person, "cluster", "transfer-disk", disk, "--to", "n7", "--reason", "its board died"];
        assert_eq!(cluster.run_for_json(&transfer)["decided"], is_decided);
    }
    wait_for("the end of the mark", || !listed_lost_items(&cluster, &[]).contains(&film.item));
    assert!(film.is_readable(&cluster));
    for node in cluster.node_names() {
        assert!(!read_node_log(&cluster, &node).contains("refused a permit"), "{node}");
    }
}

#[test]
fn c3_a_large_request_is_copied_out_after_a_change_of_voters() {
    let cluster = Cluster::start_new(BINARY, Shape { scheme: "1+1", ..Shape::three_nodes() });
    let card = cluster.scratch_path("card");
    fs::create_dir_all(&card).expect("a folder");
    (0..1000).for_each(|number| fs::write(card.join(format!("{number}.mp4")), format!("{number}")).expect("writes"));
    let many =
        cluster.run_for_json(&["ingest", &path_string(&card), "--device", "D1", "--unit", "U1", "--activity", "A-1"]);
    crate::facts::a_case_takes_every_item_of_an_activity_of_1001(&cluster);
    replace_voter_n3_with_new_node(&cluster, 4);

    let mut submit = vec!["request", "submit", "--act", "copy", "--reason", "a test"];
    submit.extend(
        many.as_array().expect("items").iter().flat_map(|one| ["--item", one["item"].as_str().expect("an id")]),
    );
    cluster.run_expecting_success(&submit);
    cluster.run_expecting_success(&["--as", "approver", "request", "approve", "REQ-1"]);
    let copied = path_string(&cluster.scratch_path("copied"));
    cluster.run_expecting_success(&["--as", "archivist", "copy-out", "REQ-1", "--to", &copied]);
    let files: Vec<_> =
        fs::read_dir(&copied).expect("a folder").flatten().map(|file| path_string(&file.path())).collect();
    let originals: Vec<_> = files.iter().filter_map(|file| file.strip_suffix(".receipt")).collect();
    assert_eq!(originals.len(), 1000);
    cluster.run_expecting_success(&["verify", originals[0], originals[999]]);
    for node in cluster.node_names() {
        assert!(!read_node_log(&cluster, &node).contains("refused a permit"), "{node}");
    }
}

/// Adds the node that gets this number, and has two people give it the vote.
fn replace_voter_n3_with_new_node(cluster: &Cluster, number: usize) {
    add_node(cluster, "d3");
    let replace = ["cluster", "voter", "replace", "n3", &format!("n{number}"), "--reason", "its system disk died"];
    wait_for("a node that could vote", || {
        cluster.run_for_json(&[&replace[..], &["--dry-run"]].concat())["possible"] == true
    });
    let proposal = cluster.run_for_json(&replace)["proposal"].as_str().expect("a number").to_owned();
    cluster.approve_voter_change(&proposal);
    wait_for("the change", || cluster.run_for_json(&["cluster", "voter", "list"])[0]["state"] == "settled");
    wait_for("its vote", || cluster.status()["nodes"][number - 1]["raft_role"] != "learner");
}

#[test]
fn a_full_cluster_says_that_it_takes_no_footage() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 3, scheme: "2+1", ..Shape::default() });
    let nodes = ["n1", "n2", "n3"];
    cluster.run_dev_verb_on_nodes("stop", &nodes);
    for node in nodes {
        let file = cluster.file_path(&format!("nodes/{node}/node.toml"));
        let config = fs::read_to_string(&file).expect("reads").replace("disk0\"\n", "disk0\"\ncapacity = \"16MiB\"\n");
        fs::write(file, config).expect("writes");
    }
    cluster.run_dev_verb_on_nodes("start", &nodes);
    let is_taken = |number: &u64| {
        let file = cluster.scratch_path(&format!("{number}.mp4"));
        fs::write(&file, seeded_random_bytes(12_000_000, *number)).expect("writes");
        cluster
            .run(&["ingest", &path_string(&file), "--device", "D1", "--unit", "U1", "--timeout", "8s"])
            .status
            .success()
    };
    assert!((0..9).take_while(is_taken).count() < 9, "the disks fill up");
    wait_for("the concern", || concerns(&cluster).contains("takes no footage"));
    assert_eq!(cluster.status()["risks"][0]["new_scheme"], Value::Null);
}

#[test]
fn the_program_leaves_no_core_dump() {
    let folder = tempfile::tempdir().expect("a folder");
    let pipe = path_string(&folder.path().join("node.toml"));
    run_program(&["mkfifo", &pipe]);
    let script = format!("ulimit -c \"$(ulimit -H -c)\"; exec {BINARY} node run --config {pipe}");
    let mut node = Command::new("sh").args(["-c", &script]).current_dir(folder.path()).spawn().expect("runs");
    // The pipe opens when the program reads its configuration.
    let mut config = fs::File::create(&pipe).expect("opens");
    config.write_all(b"\n").expect("writes");
    run_program(&["sh", "-c", &format!("kill -ABRT {}", node.id())]);
    let ended = node.wait().expect("ends");
    assert_eq!((ended.signal(), ended.core_dumped()), (Some(6), false));
}
