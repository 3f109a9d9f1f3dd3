//! Certificates, restores and the status where a disk or a replica says nothing, or has left the cluster (rule C4).

use std::fs;

use serde_json::{Value, json};
use strongroom_testkit::{Cluster, Shape, damage, wait_for};

use super::disasters::{adopt_what_moved, wipe_and_restore_backup_on, wipe_metadata_and_restore_backup};
use super::{
    EXECUTE, Film, age_and_approve_disposal, declare_lost, listed_lost_items, pass_days, path_string, read_node_log,
};
use crate::BINARY;
use crate::coming_back::Machines;

fn up(nodes: usize) -> Cluster {
    Cluster::start_new(BINARY, Shape { nodes, scheme: "2+1", ..Shape::default() })
}

pub(super) fn run_expecting_success(cluster: &Cluster, line: &str) {
    cluster.run_expecting_success(&line.split(' ').collect::<Vec<_>>());
}

pub(crate) fn concern_codes(cluster: &Cluster) -> Vec<String> {
    let details = cluster.status()["concern_details"].as_array().cloned().unwrap_or_default();
    details.iter().map(|it| it["code"].as_str().expect("a code").to_owned()).collect()
}

pub(crate) fn wait_for_concern(cluster: &Cluster, code: &str) {
    wait_for(code, || concern_codes(cluster).iter().any(|it| it == code));
}

/// Waits until every disk has said after a restore what it erased, or is declared lost.
pub(crate) fn wait_for_disks_after_restore(cluster: &Cluster) {
    wait_for("the answers of the disks", || concern_codes(cluster).iter().all(|it| it != "RESTORE_AWAITS_DISKS"));
}

/// The nodes whose segment files have bytes of an item.
pub(super) fn nodes_holding_film(cluster: &Cluster, film: &Film) -> Vec<String> {
    let shards = damage::find_item_shards(cluster, &film.item).into_iter();
    let mut nodes: Vec<_> =
        shards.filter(|it| it.read_payload().iter().any(|byte| *byte != 0)).map(|it| it.node).collect();
    nodes.sort();
    nodes.dedup();
    nodes
}

/// Stores films on n4, which shares its district with n1.
fn store_films_on_n4<const N: usize>(cluster: &Cluster, names: [&str; N]) -> [Film; N] {
    run_expecting_success(cluster, "cluster drain n1 --reason r");
    let films = names.map(|name| Film::ingest(cluster, name, 60_000));
    run_expecting_success(cluster, "cluster undrain n1 --reason r");
    wait_for("shards on n4", || films.iter().all(|film| nodes_holding_film(cluster, film).contains(&"n4".to_owned())));
    films
}

/// The usual repair of a dead node, whose disk stays in the rack. Returns what `cluster remove` says.
pub(super) fn kill_and_remove(cluster: &Cluster, node: &str) -> String {
    cluster.run_dev_verb_on_nodes("kill", &[node]);
    declare_lost(cluster, node);
    let mut said = String::new();
    wait_for("its removal", || {
        let ran = cluster.run(&["cluster", "remove", node, "--reason", "its board died"]);
        said = String::from_utf8_lossy(&ran.stderr).into_owned();
        ran.status.success()
    });
    said
}

/// Takes the removal of a secret up to its execution, and returns its number.
pub(crate) fn execute_state_secret_removal(cluster: &Cluster, film: &Film) -> String {
    let (item, at) = (&film.item, path_string(&cluster.scratch_path("")));
    run_expecting_success(cluster, &format!("item restrict {item} --kind suspected-secret --reason 涉密"));
    run_expecting_success(cluster, &format!("secret key li --to {at}/keys"));
    let form = "--organ 保密局 --receiver 李四 --carrier JM-1 --executor archivist --basis 审查意见";
    let propose = format!("--as legal secret propose --item {item} --receiver-key {at}/keys/li.pub {form}");
    let proposed = cluster.run_for_json(&propose.split(' ').collect::<Vec<_>>());
    let number = proposed["removal"].as_str().expect("a number");
    for line in [
        format!("--as secrecy secret approve {number}"),
        format!("--as head secret approve {number}"),
        format!("secret hand-over {number} --to {at}/carrier"),
        format!("secret sign {at}/carrier --key {at}/keys/li.key --to {at}/signature"),
        format!("secret file-signature {number} --signature {at}/signature"),
        format!("--as archivist secret execute {number} --supervisor inspector --supervisor unit-head"),
    ] {
        run_expecting_success(cluster, &line);
    }
    number.to_owned()
}

/// Has both supervisors sign a batch or close a removal, and returns the path of its certificate.
pub(super) fn sign_and_write_certificate(cluster: &Cluster, number: &str) -> String {
    let [noun, verb] = if number.starts_with("RMV") { ["secret", "close"] } else { ["disposal", "sign"] };
    wait_for("the erasure", || cluster.run(&["--as", "inspector", noun, verb, number]).status.success());
    cluster.run_expecting_success(&["--as", "unit-head", noun, verb, number]);
    let to = path_string(&cluster.scratch_path(&format!("{number}.certificate")));
    let fetch = ["--as", "archivist", noun, "certificate", number, "--to", &to];
    wait_for("the certificate", || cluster.run(&fetch).status.success());
    to
}

/// The node and the fate of each medium that a certificate names, disks first.
pub(super) fn named_media(cluster: &Cluster, certificate: &str) -> Vec<[String; 2]> {
    let verdict = cluster.run_for_json(&["verify", certificate]);
    let verdict = if verdict.is_array() { &verdict[0] } else { &verdict };
    let word = |medium: &Value, key: &str| medium[key].as_str().expect("a word").to_owned();
    let mut media: Vec<_> = verdict["closed_media"].as_array().into_iter().flatten().collect();
    media.sort_by_key(|it| it["disk"].is_null());
    media.into_iter().map(|it| [word(it, "node"), word(it, "fate")]).collect()
}

fn verify_output(cluster: &Cluster, certificate: &str) -> String {
    String::from_utf8_lossy(&cluster.run(&["verify", certificate]).stdout).into_owned()
}

#[test]
fn c4_a_removed_node_is_awaited_and_certificates_say_what_two_people_know_of_it() {
    let cluster = up(4);
    let [secret, due] = store_films_on_n4(&cluster, ["secret", "due"]);
    age_and_approve_disposal(&cluster, &[&due]);
    let said = kill_and_remove(&cluster, "n4");
    assert!(said.contains("still holds encrypted shards") && said.contains("still holds the catalogue"), "{said}");
    assert_eq!(cluster.status()["unaccounted_media"].as_array().map(Vec::len), Some(2));

    execute_state_secret_removal(&cluster, &secret);
    run_expecting_success(&cluster, "--as custodian secret copies RMV-2 --destroyed 0 --note n");
    wait_for("the erasure elsewhere", || nodes_holding_film(&cluster, &secret) == ["n4"]);
    wait_for_concern(&cluster, "ERASURE_AWAITS_REMOVED");
    let waiting = cluster.run(&["--lang", "zh", "--as", "secrecy", "secret", "show", "RMV-2"]);
    assert!(waiting.status.success() && !String::from_utf8_lossy(&waiting.stdout).contains("待审批"), "{waiting:?}");
    cluster.run_expecting_failure(3, &["--as", "inspector", "secret", "close", "RMV-2"]);
    cluster.run_expecting_failure(3, &["--as", "ops", "disposal", "close-lost", "--node", "n4", "--reason", "r"]);
    cluster.run_expecting_failure(
        3,
        &["--as", "legal", "disposal", "close-lost", "--replica", "n3", "--wiped", "--reason", "r"],
    );
    for person in ["legal", "head"] {
        run_expecting_success(&cluster, &format!("--as {person} disposal close-lost --node n4 --reason 下落不明"));
    }
    let status = String::from_utf8_lossy(&cluster.run(&["cluster", "status"]).stdout).into_owned();
    assert!(status.contains("No erasure waits") && !status.contains("does not finish"), "{status}");
    let certificate = sign_and_write_certificate(&cluster, "RMV-2");
    assert_eq!(named_media(&cluster, &certificate), [["n4", "unknown"], ["n4", "unknown"]]);
    let shown = verify_output(&cluster, &certificate);
    assert!(shown.contains("Not known:") && !shown.contains("every disk where"), "{shown}");

    // One signature changes nothing, and two serve every later disposal.
    run_expecting_success(&cluster, "--as head disposal close-lost --node n4 --wiped --reason 已擦除");
    let other =
        cluster.run(&["--as", "legal", "disposal", "close-lost", "--node", "n4", "--destroyed", "--reason", "已粉碎"]);
    let said = String::from_utf8_lossy(&other.stderr);
    assert!(other.status.success() && said.contains("head had signed something else"), "{said}");
    assert!(
        cluster
            .run_for_json(&["--as", "archivist", "inbox"])
            .to_string()
            .contains("close-lost --replica n4 --destroyed")
    );
    assert_eq!(cluster.status()["unaccounted_media"].as_array().map(Vec::len), Some(2));
    run_expecting_success(&cluster, "--as archivist disposal close-lost --node n4 --destroyed --reason 已粉碎");
    assert_eq!(cluster.status()["unaccounted_media"], json!([]));
    cluster.run_expecting_success(&EXECUTE);
    // A correction counts until the supervisors sign.
    for person in ["legal", "archivist"] {
        run_expecting_success(
            &cluster,
            &format!("--as {person} disposal close-lost --replica n4 --wiped --reason 实为擦除"),
        );
    }
    let certificate = sign_and_write_certificate(&cluster, "DSP-1");
    assert_eq!(named_media(&cluster, &certificate), [["n4", "destroyed"], ["n4", "wiped"]]);
    let shown = verify_output(&cluster, &certificate);
    assert!(shown.contains("Destroyed, as") && shown.contains("archivist") && !shown.contains("Not known"), "{shown}");

    Machines::set_up(&cluster).run_expecting_success("n4", "systemctl start strongroom");
    wait_for("its word", || read_node_log(&cluster, "n4").contains("n4 is removed for good"));
}

#[test]
fn c4_a_disk_that_was_signed_as_destroyed_comes_back_only_after_a_correction_which_open_certificates_follow() {
    let cluster = up(4);
    let [due] = store_films_on_n4(&cluster, ["due"]);
    age_and_approve_disposal(&cluster, &[&due]);
    kill_and_remove(&cluster, "n4");
    let media = cluster.status()["unaccounted_media"].clone();
    let disk = media[0]["disk"].as_str().expect("the disk comes first");
    let sign = |what: &str| {
        for person in ["legal", "head"] {
            run_expecting_success(&cluster, &format!("--as {person} disposal close-lost {what} --reason r"));
        }
    };
    sign("--node n4 --destroyed");
    cluster.run_expecting_success(&EXECUTE);

    let transfer = |person| ["--as", person, "cluster", "transfer-disk", disk, "--to", "n1", "--reason", "found"];
    assert!(cluster.run_expecting_failure(3, &transfer("ops")).contains("was wiped or destroyed"));
    sign(&format!("--disk {disk}"));
    let shown = cluster.run_for_json(&["--as", "legal", "disposal", "show", "DSP-1"]);
    let part = shown["parts"].as_array().and_then(|parts| parts.iter().find(|part| part["disk"] == disk));
    assert_eq!(part.expect("it is listed")["fate"], "unknown", "the supervisors see what they will sign");
    ["ops", "security"].into_iter().for_each(|person| cluster.run_expecting_success(&transfer(person)));
    assert_eq!(
        named_media(&cluster, &sign_and_write_certificate(&cluster, "DSP-1")),
        [["n4", "unknown"], ["n4", "destroyed"]]
    );
}

#[test]
fn c4_a_replica_that_was_closed_as_lost_is_named_in_certificates_also_after_its_return() {
    let cluster = up(4);
    let [due, secret] = ["due", "secret"].map(|name| Film::ingest(&cluster, name, 3000));
    cluster.wait_until_repaired();
    age_and_approve_disposal(&cluster, &[&due]);
    cluster.run_dev_verb_on_nodes("stop", &["n4"]);
    cluster.run_expecting_success(&EXECUTE);
    for person in ["legal", "head"] {
        run_expecting_success(&cluster, &format!("--as {person} disposal close-lost --replica n4 --reason 下落不明"));
    }
    wait_for_concern(&cluster, "NODE_DOWN");
    assert!(concern_codes(&cluster).iter().all(|code| code != "LOST_REPLICA_RETURNED"), "it is still away");
    cluster.run_dev_verb_on_nodes("start", &["n4"]);
    wait_for_concern(&cluster, "LOST_REPLICA_RETURNED");
    assert_eq!(named_media(&cluster, &sign_and_write_certificate(&cluster, "DSP-1")), [["n4", "unknown"]]);

    let number = execute_state_secret_removal(&cluster, &secret);
    run_expecting_success(&cluster, &format!("--as custodian secret copies {number} --destroyed 0 --note n"));
    assert_eq!(named_media(&cluster, &sign_and_write_certificate(&cluster, &number)), [["n4", "unknown"]]);
}

#[test]
fn c4_a_disk_that_misses_a_segment_attests_nothing_until_that_is_back() {
    let cluster = up(3);
    let film = Film::ingest(&cluster, "due", 60_000);
    cluster.wait_until_repaired();
    age_and_approve_disposal(&cluster, &[&film]);
    let (segments, away) = (cluster.file_path("nodes/n2/disk0/segments"), cluster.scratch_path("away"));
    cluster.run_dev_verb_on_nodes("stop", &["n2"]);
    fs::rename(&segments, &away).expect("moves");
    fs::create_dir(&segments).expect("a folder");
    cluster.run_expecting_success(&EXECUTE);
    cluster.run_dev_verb_on_nodes("start", &["n2"]);

    wait_for_concern(&cluster, "DISK_MISSES_SEGMENTS");
    let pending = || cluster.run_for_json(&["disposal", "show", "DSP-1"])["execution"]["disks_pending"].clone();
    wait_for("the other disks", || pending() == 1);
    cluster.run_expecting_failure(3, &["--as", "inspector", "disposal", "sign", "DSP-1"]);
    cluster.run_dev_verb_on_nodes("stop", &["n2"]);
    for file in fs::read_dir(&away).expect("reads").flatten() {
        fs::rename(file.path(), segments.join(file.file_name())).expect("moves");
    }
    assert_eq!(nodes_holding_film(&cluster, &film), ["n2"]);
    cluster.run_dev_verb_on_nodes("start", &["n2"]);
    assert_eq!(named_media(&cluster, &sign_and_write_certificate(&cluster, "DSP-1")), [[""; 2]; 0]);
    assert!(!damage::has_unerased_payload(&cluster, &film.item));
}

#[test]
fn c4_what_was_erased_before_its_disks_were_drained_is_no_loss_after_a_restore() {
    let cluster = up(6);
    let machines = Machines::set_up(&cluster);
    let [secret, kept] = ["secret", "kept"].map(|name| Film::ingest(&cluster, name, 3000));
    cluster.wait_until_repaired();
    let old = nodes_holding_film(&cluster, &secret);
    machines.run_expecting_success("desk", "strongroom backup write \"$STICK/backup\"");
    execute_state_secret_removal(&cluster, &secret);
    wait_for("the erasure", || nodes_holding_film(&cluster, &secret).is_empty());
    old.iter().for_each(|node| run_expecting_success(&cluster, &format!("cluster drain {node} --reason r")));
    wait_for("the drain", || nodes_holding_film(&cluster, &kept).iter().all(|node| !old.contains(node)));

    wipe_metadata_and_restore_backup(&cluster, &machines);
    adopt_what_moved(&cluster);
    run_expecting_success(&cluster, "cluster scrub start --reason r");
    wait_for("the quarantine", || cluster.run_for_json(&["item", "show", &secret.item])["quarantined"] == true);
    wait_for("the other film", || kept.is_readable(&cluster));
    assert_eq!(listed_lost_items(&cluster, &[]), [""; 0]);
    assert!(!cluster.run(&["--as", "custodian", "loss", "recover", &path_string(&secret.file)]).status.success());
    assert_eq!(nodes_holding_film(&cluster, &secret), [""; 0]);

    let release = cluster.run(&["--as", "custodian", "item", "release-quarantine", &secret.item, "--reason", "r"]);
    assert!(String::from_utf8_lossy(&release.stderr).contains("it stays unreadable"), "{release:?}");
}

#[test]
fn b10_a_secret_that_a_restore_has_brought_back_without_shards_is_removed_again_from_its_carrier() {
    let cluster = up(3);
    let (machines, at) = (Machines::set_up(&cluster), path_string(&cluster.scratch_path("")));
    let secret = Film::ingest(&cluster, "secret", 3000);
    cluster.wait_until_repaired();
    machines.run_expecting_success("desk", "strongroom backup write \"$STICK/backup\"");
    execute_state_secret_removal(&cluster, &secret);
    wait_for("the erasure", || nodes_holding_film(&cluster, &secret).is_empty());
    wipe_metadata_and_restore_backup(&cluster, &machines);
    wait_for("the quarantine", || cluster.run_for_json(&["item", "show", &secret.item])["quarantined"] == true);
    for person in ["legal", "head"] {
        run_expecting_success(&cluster, &format!("--as {person} disposal resume --reason compared"));
    }

    let item = &secret.item;
    run_expecting_success(&cluster, &format!("item restrict {item} --kind suspected-secret --reason 涉密"));
    let form = "--organ 保密局 --receiver 李四 --carrier JM-1 --executor archivist --basis 审查意见";
    let propose = format!("--as legal secret propose --item {item} --receiver-key {at}/keys/li.pub {form}");
    let proposed = cluster.run_for_json(&propose.split(' ').collect::<Vec<_>>());
    let number = proposed["removal"].as_str().expect("a number");
    ["secrecy", "head"]
        .iter()
        .for_each(|person| run_expecting_success(&cluster, &format!("--as {person} secret approve {number}")));
    // A file of the same length is not the secret.
    strongroom_testkit::dock::write_file_with_parents(&cluster.scratch_path("other/secret"), &[0; 3000]);
    let hand_over = |from: &str| format!("secret hand-over {number} --to {at}/again --from {at}/{from}");
    let refused = cluster.run(&hand_over("other").split(' ').collect::<Vec<_>>());
    assert!(!refused.status.success() && String::from_utf8_lossy(&refused.stderr).contains("--from"), "{refused:?}");
    for line in [
        hand_over("carrier"),
        format!("secret sign {at}/again --key {at}/keys/li.key --to {at}/signature-2"),
        format!("secret file-signature {number} --signature {at}/signature-2"),
        format!("--as archivist secret execute {number} --supervisor inspector --supervisor unit-head"),
    ] {
        run_expecting_success(&cluster, &line);
    }
    assert_eq!(cluster.run_for_json(&["secret", "show", number])["state"], "executed");
}

#[test]
fn c4_after_a_restore_older_footage_waits_for_a_silent_disk_until_somebody_decides() {
    let cluster = up(4);
    let machines = Machines::set_up(&cluster);
    let film = Film::ingest(&cluster, "film", 60_000);
    cluster.wait_until_repaired();
    machines.run_expecting_success("desk", "strongroom backup write \"$STICK/backup\"");
    cluster.run_dev_verb_on_nodes("kill", &["n4"]);
    wipe_and_restore_backup_on(&cluster, &machines, &["n1", "n2", "n3"]);

    wait_for("the other disks", || {
        concern_codes(&cluster).iter().filter(|it| *it == "RESTORE_AWAITS_DISKS").count() == 1
    });
    let status = cluster.status();
    let silent = status["nodes"].as_array().expect("nodes").iter().find(|node| node["name"] == "n4").expect("n4");
    assert_eq!(silent["silent_disks"].as_array().map(Vec::len), Some(1), "{silent}");
    pass_days(&cluster, "1");
    assert!(!film.is_readable(&cluster));
    assert!(Film::ingest(&cluster, "later", 60_000).is_readable(&cluster));
    let first = cluster.run(&["--as", "legal", "disposal", "resume", "--reason", "r"]);
    assert!(String::from_utf8_lossy(&first.stderr).contains("Disks of n4 have not said"), "{first:?}");

    declare_lost(&cluster, "n4");
    wait_for_disks_after_restore(&cluster);
    assert!(film.is_readable(&cluster));
    let shown = String::from_utf8_lossy(&cluster.run(&["cluster", "status"]).stdout).into_owned();
    assert!(shown.contains("\n  DISPOSAL_FROZEN: ") && shown.contains("\n    → enter the later decisions"), "{shown}");
    assert!(!shown.contains("RESTORE_AWAITS_DISKS") && !shown.contains("OTHER"), "{shown}");
}

#[test]
fn c4_after_a_restore_older_footage_waits_for_a_node_that_joined_after_the_backup() {
    let cluster = up(3);
    let machines = Machines::set_up(&cluster);
    let film = Film::ingest(&cluster, "film", 60_000);
    machines.run_expecting_success("desk", "strongroom backup write \"$STICK/backup\"");
    super::add_node(&cluster, "d1");
    wipe_and_restore_backup_on(&cluster, &machines, &["n1", "n2", "n3", "n4"]);

    wait_for("the other disks", || {
        concern_codes(&cluster).iter().filter(|it| *it == "RESTORE_AWAITS_DISKS").count() == 1
    });
    assert!(super::concerns(&cluster).contains("n4, which joined after"), "{}", super::concerns(&cluster));
    assert!(!film.is_readable(&cluster));
    let proposed =
        cluster.run_for_json(&["cluster", "admit", &path_string(&cluster.file_path("nodes/n4/node.request"))]);
    run_expecting_success(&cluster, &format!("--as security cluster admission approve {}", proposed["proposal"]));
    wait_for_disks_after_restore(&cluster);
    assert!(film.is_readable(&cluster));
}

#[test]
fn c4_a_node_that_joined_after_the_backup_and_is_never_readmitted_is_named_in_certificates() {
    let cluster = up(3);
    let machines = Machines::set_up(&cluster);
    let film = Film::ingest(&cluster, "film", 60_000);
    machines.run_expecting_success("desk", "strongroom backup write \"$STICK/backup\"");
    super::add_node(&cluster, "d1");
    run_expecting_success(&cluster, "cluster drain n1 --reason r");
    wait_for("the move", || read_node_log(&cluster, "n4").contains("a slot of a volume has come to this node"));
    wipe_and_restore_backup_on(&cluster, &machines, &["n1", "n2", "n3", "n4"]);
    for person in ["legal", "head"] {
        run_expecting_success(&cluster, &format!("--as {person} disposal resume --reason r"));
    }
    assert_eq!(cluster.status()["unaccounted_media"].as_array().map(Vec::len), Some(2));
    let shown = String::from_utf8(cluster.run(&["cluster", "status"]).stdout).expect("text");
    assert!(shown.contains("do not wipe them") && !shown.contains("Wipe or destroy"), "{shown}");

    pass_days(&cluster, "200");
    let propose = ["--as", "archivist", "disposal", "propose", "--basis", "due", "--item", &film.item];
    wait_for("a trusted clock", || cluster.run(&propose).status.success());
    pass_days(&cluster, "8");
    for person in ["legal", "head"] {
        run_expecting_success(&cluster, &format!("--as {person} disposal approve DSP-1000001"));
    }
    cluster.run_expecting_success(&EXECUTE.map(|word| if word == "DSP-1" { "DSP-1000001" } else { word }));
    wait_for_concern(&cluster, "ERASURE_AWAITS_REMOVED");
    for person in ["legal", "head"] {
        run_expecting_success(&cluster, &format!("--as {person} disposal close-lost --node n4 --reason r"));
    }
    // The runbook's last step publishes the new policy.
    let history = cluster.run(&["ledger", "policy", "--history"]).stdout;
    std::fs::write(cluster.file_path("policy.tlog-policy"), history).expect("writes");
    assert_eq!(
        named_media(&cluster, &sign_and_write_certificate(&cluster, "DSP-1000001")),
        [["n4", "unknown"], ["n4", "unknown"]]
    );
}

#[test]
fn c4_no_node_takes_in_a_disk_that_was_signed_as_destroyed() {
    let cluster = up(3);
    let [n2, n3, folder] =
        ["nodes/n2/node.toml", "nodes/n3/node.toml", "disk1"].map(|name| path_string(&cluster.file_path(name)));
    let added = cluster.run_for_json(&["node", "add-disk", &folder, "--config", &n2]);
    let disk = added["disk"].as_str().expect("an id");
    for verb in ["drain", "remove"] {
        wait_for(verb, || cluster.run(&["cluster", verb, "n2", "--disk", disk, "--reason", "r"]).status.success());
    }
    cluster.run_expecting_success(&["node", "remove-disk", &folder, "--config", &n2]);
    for person in ["legal", "head"] {
        run_expecting_success(
            &cluster,
            &format!("--as {person} disposal close-lost --disk {disk} --destroyed --reason r"),
        );
    }
    let add = ["node", "add-disk", &folder, "--config", &n3, "--from", "n2"];
    wait_for("its release", || cluster.run(&add).status.success());
    wait_for("the refusal", || read_node_log(&cluster, "n3").contains("was wiped or destroyed"));
}
