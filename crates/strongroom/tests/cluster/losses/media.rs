//! Certificates, restores and the status where a disk or a replica says nothing, or has left the cluster (rule C4).

use std::fs;

use serde_json::{Value, json};
use strongroom_testkit::{Cluster, Shape, damage, wait_for};

use super::disasters::{adopt_what_moved, restore_backup, restore_backup_on};
use super::{EXECUTE, Film, approve_disposal, declare_lost, listed, logs, pass_days, text};
use crate::BINARY;
use crate::coming_back::Machines;

fn up(nodes: usize) -> Cluster {
    Cluster::up(BINARY, Shape { nodes, scheme: "2+1", ..Shape::default() })
}

pub(super) fn say(cluster: &Cluster, line: &str) {
    cluster.done(&line.split(' ').collect::<Vec<_>>());
}

pub(crate) fn codes(cluster: &Cluster) -> Vec<String> {
    let details = cluster.status()["concern_details"].as_array().cloned().unwrap_or_default();
    details.iter().map(|it| it["code"].as_str().expect("a code").to_owned()).collect()
}

pub(crate) fn wait_for_concern(cluster: &Cluster, code: &str) {
    wait_for(code, || codes(cluster).iter().any(|it| it == code));
}

/// Waits until every disk has said after a restore what it erased, or is declared lost.
pub(crate) fn wait_for_answers(cluster: &Cluster) {
    wait_for("the answers of the disks", || codes(cluster).iter().all(|it| it != "RESTORE_AWAITS_DISKS"));
}

/// The nodes whose segment files have bytes of an item.
pub(super) fn holders(cluster: &Cluster, film: &Film) -> Vec<String> {
    let shards = damage::shards_of(cluster, &film.item).into_iter();
    let mut nodes: Vec<_> = shards.filter(|it| it.payload().iter().any(|byte| *byte != 0)).map(|it| it.node).collect();
    nodes.sort();
    nodes.dedup();
    nodes
}

/// Stores films on n4, which shares its district with n1.
fn on_n4<const N: usize>(cluster: &Cluster, names: [&str; N]) -> [Film; N] {
    say(cluster, "cluster drain n1 --reason r");
    let films = names.map(|name| Film::ingest(cluster, name, 60_000));
    say(cluster, "cluster undrain n1 --reason r");
    wait_for("shards on n4", || films.iter().all(|film| holders(cluster, film).contains(&"n4".to_owned())));
    films
}

/// The usual repair of a dead node, whose disk stays in the rack. Returns what `cluster remove` says.
pub(super) fn kill_and_remove(cluster: &Cluster, node: &str) -> String {
    cluster.on("kill", &[node]);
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
pub(crate) fn remove_secret(cluster: &Cluster, film: &Film) -> String {
    let (item, at) = (&film.item, text(&cluster.path("")));
    say(cluster, &format!("item restrict {item} --kind suspected-secret --reason 涉密"));
    say(cluster, &format!("secret key li --to {at}/keys"));
    let form = "--organ 保密局 --receiver 李四 --carrier JM-1 --executor archivist --basis 审查意见";
    let propose = format!("--as legal secret propose --item {item} --receiver-key {at}/keys/li.pub {form}");
    let proposed = cluster.json(&propose.split(' ').collect::<Vec<_>>());
    let number = proposed["removal"].as_str().expect("a number");
    for line in [
        format!("--as secrecy secret approve {number}"),
        format!("--as head secret approve {number}"),
        format!("secret hand-over {number} --to {at}/carrier"),
        format!("secret sign {at}/carrier --key {at}/keys/li.key --to {at}/signature"),
        format!("secret file-signature {number} --signature {at}/signature"),
        format!("--as archivist secret execute {number} --supervisor inspector --supervisor unit-head"),
    ] {
        say(cluster, &line);
    }
    number.to_owned()
}

/// Has both supervisors sign a batch or close a removal, and returns the path of its certificate.
pub(super) fn certify(cluster: &Cluster, number: &str) -> String {
    let [noun, verb] = if number.starts_with("RMV") { ["secret", "close"] } else { ["disposal", "sign"] };
    wait_for("the erasure", || cluster.run(&["--as", "inspector", noun, verb, number]).status.success());
    cluster.done(&["--as", "unit-head", noun, verb, number]);
    let to = text(&cluster.path(&format!("{number}.certificate")));
    let fetch = ["--as", "archivist", noun, "certificate", number, "--to", &to];
    wait_for("the certificate", || cluster.run(&fetch).status.success());
    to
}

/// The node and the fate of each medium that a certificate names, disks first.
pub(super) fn named_media(cluster: &Cluster, certificate: &str) -> Vec<[String; 2]> {
    let verdict = cluster.json(&["verify", certificate]);
    let verdict = if verdict.is_array() { &verdict[0] } else { &verdict };
    let word = |medium: &Value, key: &str| medium[key].as_str().expect("a word").to_owned();
    let mut media: Vec<_> = verdict["closed_media"].as_array().into_iter().flatten().collect();
    media.sort_by_key(|it| it["disk"].is_null());
    media.into_iter().map(|it| [word(it, "node"), word(it, "fate")]).collect()
}

fn verified(cluster: &Cluster, certificate: &str) -> String {
    String::from_utf8_lossy(&cluster.run(&["verify", certificate]).stdout).into_owned()
}

#[test]
fn c4_a_removed_node_is_awaited_and_certificates_say_what_two_people_know_of_it() {
    let cluster = up(4);
    let [secret, due] = on_n4(&cluster, ["secret", "due"]);
    approve_disposal(&cluster, &[&due]);
    let said = kill_and_remove(&cluster, "n4");
    assert!(said.contains("still holds encrypted shards") && said.contains("still holds the catalogue"), "{said}");
    assert_eq!(cluster.status()["unaccounted_media"].as_array().map(Vec::len), Some(2));

    remove_secret(&cluster, &secret);
    say(&cluster, "--as custodian secret copies RMV-2 --destroyed 0 --note n");
    wait_for("the erasure elsewhere", || holders(&cluster, &secret) == ["n4"]);
    wait_for_concern(&cluster, "ERASURE_AWAITS_REMOVED");
    cluster.refused(3, &["--as", "inspector", "secret", "close", "RMV-2"]);
    cluster.refused(3, &["--as", "ops", "disposal", "close-lost", "--node", "n4", "--reason", "r"]);
    cluster.refused(3, &["--as", "legal", "disposal", "close-lost", "--replica", "n3", "--wiped", "--reason", "r"]);
    for person in ["legal", "head"] {
        say(&cluster, &format!("--as {person} disposal close-lost --node n4 --reason 下落不明"));
    }
    let certificate = certify(&cluster, "RMV-2");
    assert_eq!(named_media(&cluster, &certificate), [["n4", "unknown"], ["n4", "unknown"]]);
    let shown = verified(&cluster, &certificate);
    assert!(shown.contains("Not known:") && !shown.contains("every disk where"), "{shown}");

    // One signature changes nothing, and two serve every later disposal.
    say(&cluster, "--as legal disposal close-lost --node n4 --destroyed --reason 已粉碎");
    assert_eq!(cluster.status()["unaccounted_media"].as_array().map(Vec::len), Some(2));
    say(&cluster, "--as archivist disposal close-lost --node n4 --destroyed --reason 已粉碎");
    assert_eq!(cluster.status()["unaccounted_media"], json!([]));
    cluster.done(&EXECUTE);
    // A correction counts until the supervisors sign.
    for person in ["legal", "archivist"] {
        say(&cluster, &format!("--as {person} disposal close-lost --replica n4 --wiped --reason 实为擦除"));
    }
    let certificate = certify(&cluster, "DSP-1");
    assert_eq!(named_media(&cluster, &certificate), [["n4", "destroyed"], ["n4", "wiped"]]);
    let shown = verified(&cluster, &certificate);
    assert!(shown.contains("Destroyed, as") && shown.contains("archivist") && !shown.contains("Not known"), "{shown}");

    Machines::of(&cluster).done("n4", "systemctl start strongroom");
    wait_for("its word", || logs(&cluster, "n4").contains("n4 is removed for good"));
}

#[test]
fn c4_a_disk_that_was_signed_as_destroyed_comes_back_only_after_a_correction_which_open_certificates_follow() {
    let cluster = up(4);
    let [due] = on_n4(&cluster, ["due"]);
    approve_disposal(&cluster, &[&due]);
    kill_and_remove(&cluster, "n4");
    let media = cluster.status()["unaccounted_media"].clone();
    let disk = media[0]["disk"].as_str().expect("the disk comes first");
    let sign = |what: &str| {
        for person in ["legal", "head"] {
            say(&cluster, &format!("--as {person} disposal close-lost {what} --reason r"));
        }
    };
    sign("--node n4 --destroyed");
    cluster.done(&EXECUTE);

    let transfer = |person| ["--as", person, "cluster", "transfer-disk", disk, "--to", "n1", "--reason", "found"];
    assert!(cluster.refused(3, &transfer("ops")).contains("was wiped or destroyed"));
    sign(&format!("--disk {disk}"));
    let shown = cluster.json(&["--as", "legal", "disposal", "show", "DSP-1"]);
    let part = shown["parts"].as_array().and_then(|parts| parts.iter().find(|part| part["disk"] == disk));
    assert_eq!(part.expect("it is listed")["fate"], "unknown", "the supervisors see what they will sign");
    ["ops", "security"].into_iter().for_each(|person| cluster.done(&transfer(person)));
    assert_eq!(named_media(&cluster, &certify(&cluster, "DSP-1")), [["n4", "unknown"], ["n4", "destroyed"]]);
}

#[test]
fn c4_a_replica_that_was_closed_as_lost_is_named_in_certificates_also_after_its_return() {
    let cluster = up(4);
    let [due, secret] = ["due", "secret"].map(|name| Film::ingest(&cluster, name, 3000));
    cluster.wait_until_repaired();
    approve_disposal(&cluster, &[&due]);
    cluster.on("stop", &["n4"]);
    cluster.done(&EXECUTE);
    for person in ["legal", "head"] {
        say(&cluster, &format!("--as {person} disposal close-lost --replica n4 --reason 下落不明"));
    }
    cluster.on("start", &["n4"]);
    assert_eq!(named_media(&cluster, &certify(&cluster, "DSP-1")), [["n4", "unknown"]]);

    let number = remove_secret(&cluster, &secret);
    say(&cluster, &format!("--as custodian secret copies {number} --destroyed 0 --note n"));
    assert_eq!(named_media(&cluster, &certify(&cluster, &number)), [["n4", "unknown"]]);
}

#[test]
fn c4_a_disk_that_misses_a_segment_attests_nothing_until_that_is_back() {
    let cluster = up(3);
    let film = Film::ingest(&cluster, "due", 60_000);
    cluster.wait_until_repaired();
    approve_disposal(&cluster, &[&film]);
    let (segments, away) = (cluster.file("nodes/n2/disk0/segments"), cluster.path("away"));
    cluster.on("stop", &["n2"]);
    fs::rename(&segments, &away).expect("moves");
    fs::create_dir(&segments).expect("a folder");
    cluster.done(&EXECUTE);
    cluster.on("start", &["n2"]);

    wait_for_concern(&cluster, "DISK_MISSES_SEGMENTS");
    let pending = || cluster.json(&["disposal", "show", "DSP-1"])["execution"]["disks_pending"].clone();
    wait_for("the other disks", || pending() == 1);
    cluster.refused(3, &["--as", "inspector", "disposal", "sign", "DSP-1"]);
    cluster.on("stop", &["n2"]);
    for file in fs::read_dir(&away).expect("reads").flatten() {
        fs::rename(file.path(), segments.join(file.file_name())).expect("moves");
    }
    assert_eq!(holders(&cluster, &film), ["n2"]);
    cluster.on("start", &["n2"]);
    assert_eq!(named_media(&cluster, &certify(&cluster, "DSP-1")), [[""; 2]; 0]);
    assert!(!damage::has_bytes_of(&cluster, &film.item));
}

#[test]
fn c4_what_was_erased_before_its_disks_were_drained_is_no_loss_after_a_restore() {
    let cluster = up(6);
    let machines = Machines::of(&cluster);
    let [secret, kept] = ["secret", "kept"].map(|name| Film::ingest(&cluster, name, 3000));
    cluster.wait_until_repaired();
    let old = holders(&cluster, &secret);
    machines.done("desk", "strongroom backup write \"$STICK/backup\"");
    remove_secret(&cluster, &secret);
    wait_for("the erasure", || holders(&cluster, &secret).is_empty());
    old.iter().for_each(|node| say(&cluster, &format!("cluster drain {node} --reason r")));
    wait_for("the drain", || holders(&cluster, &kept).iter().all(|node| !old.contains(node)));

    restore_backup(&cluster, &machines);
    adopt_what_moved(&cluster);
    say(&cluster, "cluster scrub start --reason r");
    wait_for("the quarantine", || cluster.json(&["item", "show", &secret.item])["quarantined"] == true);
    wait_for("the other film", || kept.is_readable(&cluster));
    assert_eq!(listed(&cluster, &[]), [""; 0]);
    assert!(!cluster.run(&["--as", "custodian", "loss", "recover", &text(&secret.file)]).status.success());
    assert_eq!(holders(&cluster, &secret), [""; 0]);
}

#[test]
fn b10_a_secret_that_a_restore_has_brought_back_without_shards_is_removed_again_from_its_carrier() {
    let cluster = up(3);
    let (machines, at) = (Machines::of(&cluster), text(&cluster.path("")));
    let secret = Film::ingest(&cluster, "secret", 3000);
    cluster.wait_until_repaired();
    machines.done("desk", "strongroom backup write \"$STICK/backup\"");
    remove_secret(&cluster, &secret);
    wait_for("the erasure", || holders(&cluster, &secret).is_empty());
    restore_backup(&cluster, &machines);
    wait_for("the quarantine", || cluster.json(&["item", "show", &secret.item])["quarantined"] == true);
    for person in ["legal", "head"] {
        say(&cluster, &format!("--as {person} disposal resume --reason compared"));
    }

    let item = &secret.item;
    say(&cluster, &format!("item restrict {item} --kind suspected-secret --reason 涉密"));
    let form = "--organ 保密局 --receiver 李四 --carrier JM-1 --executor archivist --basis 审查意见";
    let propose = format!("--as legal secret propose --item {item} --receiver-key {at}/keys/li.pub {form}");
    let proposed = cluster.json(&propose.split(' ').collect::<Vec<_>>());
    let number = proposed["removal"].as_str().expect("a number");
    ["secrecy", "head"].iter().for_each(|person| say(&cluster, &format!("--as {person} secret approve {number}")));
    // A file of the same length is not the secret.
    strongroom_testkit::dock::put(&cluster.path("other/secret"), &[0; 3000]);
    let hand_over = |from: &str| format!("secret hand-over {number} --to {at}/again --from {at}/{from}");
    let refused = cluster.run(&hand_over("other").split(' ').collect::<Vec<_>>());
    assert!(!refused.status.success() && String::from_utf8_lossy(&refused.stderr).contains("--from"), "{refused:?}");
    for line in [
        hand_over("carrier"),
        format!("secret sign {at}/again --key {at}/keys/li.key --to {at}/signature-2"),
        format!("secret file-signature {number} --signature {at}/signature-2"),
        format!("--as archivist secret execute {number} --supervisor inspector --supervisor unit-head"),
    ] {
        say(&cluster, &line);
    }
    assert_eq!(cluster.json(&["secret", "show", number])["state"], "executed");
}

#[test]
fn c4_after_a_restore_older_footage_waits_for_a_silent_disk_until_somebody_decides() {
    let cluster = up(4);
    let machines = Machines::of(&cluster);
    let film = Film::ingest(&cluster, "film", 60_000);
    cluster.wait_until_repaired();
    machines.done("desk", "strongroom backup write \"$STICK/backup\"");
    cluster.on("kill", &["n4"]);
    restore_backup_on(&cluster, &machines, &["n1", "n2", "n3"]);

    wait_for("the other disks", || codes(&cluster).iter().filter(|it| *it == "RESTORE_AWAITS_DISKS").count() == 1);
    let status = cluster.status();
    let silent = status["nodes"].as_array().expect("nodes").iter().find(|node| node["name"] == "n4").expect("n4");
    assert_eq!(silent["silent_disks"].as_array().map(Vec::len), Some(1), "{silent}");
    pass_days(&cluster, "1");
    assert!(!film.is_readable(&cluster));
    assert!(Film::ingest(&cluster, "later", 60_000).is_readable(&cluster));
    let first = cluster.run(&["--as", "legal", "disposal", "resume", "--reason", "r"]);
    assert!(String::from_utf8_lossy(&first.stderr).contains("Disks of n4 have not said"), "{first:?}");

    declare_lost(&cluster, "n4");
    wait_for_answers(&cluster);
    assert!(film.is_readable(&cluster));
    let shown = String::from_utf8_lossy(&cluster.run(&["cluster", "status"]).stdout).into_owned();
    assert!(shown.contains("\n  DISPOSAL_FROZEN: ") && shown.contains("\n    → enter the later decisions"), "{shown}");
    assert!(!shown.contains("RESTORE_AWAITS_DISKS") && !shown.contains("OTHER"), "{shown}");
}

#[test]
fn c4_after_a_restore_older_footage_waits_for_a_node_that_joined_after_the_backup() {
    let cluster = up(3);
    let machines = Machines::of(&cluster);
    let film = Film::ingest(&cluster, "film", 60_000);
    machines.done("desk", "strongroom backup write \"$STICK/backup\"");
    super::add_node(&cluster, "d1");
    restore_backup_on(&cluster, &machines, &["n1", "n2", "n3", "n4"]);

    wait_for("the other disks", || codes(&cluster).iter().filter(|it| *it == "RESTORE_AWAITS_DISKS").count() == 1);
    assert!(super::concerns(&cluster).contains("n4, which joined after"), "{}", super::concerns(&cluster));
    assert!(!film.is_readable(&cluster));
    let proposed = cluster.json(&["cluster", "admit", &text(&cluster.file("nodes/n4/node.request"))]);
    say(&cluster, &format!("--as security cluster admission approve {}", proposed["proposal"]));
    wait_for_answers(&cluster);
    assert!(film.is_readable(&cluster));
}

#[test]
fn c4_a_node_that_joined_after_the_backup_and_is_never_readmitted_is_named_in_certificates() {
    let cluster = up(3);
    let machines = Machines::of(&cluster);
    let film = Film::ingest(&cluster, "film", 60_000);
    machines.done("desk", "strongroom backup write \"$STICK/backup\"");
    super::add_node(&cluster, "d1");
    say(&cluster, "cluster drain n1 --reason r");
    wait_for("the move", || logs(&cluster, "n4").contains("a slot of a volume has come to this node"));
    restore_backup_on(&cluster, &machines, &["n1", "n2", "n3", "n4"]);
    for person in ["legal", "head"] {
        say(&cluster, &format!("--as {person} disposal resume --reason r"));
    }
    assert_eq!(cluster.status()["unaccounted_media"].as_array().map(Vec::len), Some(2));

    pass_days(&cluster, "200");
    let propose = ["--as", "archivist", "disposal", "propose", "--basis", "due", "--item", &film.item];
    wait_for("a trusted clock", || cluster.run(&propose).status.success());
    pass_days(&cluster, "8");
    for person in ["legal", "head"] {
        say(&cluster, &format!("--as {person} disposal approve DSP-1000001"));
    }
    cluster.done(&EXECUTE.map(|word| if word == "DSP-1" { "DSP-1000001" } else { word }));
    wait_for_concern(&cluster, "ERASURE_AWAITS_REMOVED");
    for person in ["legal", "head"] {
        say(&cluster, &format!("--as {person} disposal close-lost --node n4 --reason r"));
    }
    // The runbook's last step publishes the new policy.
    let history = cluster.run(&["ledger", "policy", "--history"]).stdout;
    std::fs::write(cluster.file("policy.tlog-policy"), history).expect("writes");
    assert_eq!(named_media(&cluster, &certify(&cluster, "DSP-1000001")), [["n4", "unknown"], ["n4", "unknown"]]);
}

#[test]
fn c4_no_node_takes_in_a_disk_that_was_signed_as_destroyed() {
    let cluster = up(3);
    let [n2, n3, folder] = ["nodes/n2/node.toml", "nodes/n3/node.toml", "disk1"].map(|name| text(&cluster.file(name)));
    let added = cluster.json(&["node", "add-disk", &folder, "--config", &n2]);
    let disk = added["disk"].as_str().expect("an id");
    for verb in ["drain", "remove"] {
        wait_for(verb, || cluster.run(&["cluster", verb, "n2", "--disk", disk, "--reason", "r"]).status.success());
    }
    cluster.done(&["node", "remove-disk", &folder, "--config", &n2]);
    for person in ["legal", "head"] {
        say(&cluster, &format!("--as {person} disposal close-lost --disk {disk} --destroyed --reason r"));
    }
    let add = ["node", "add-disk", &folder, "--config", &n3, "--from", "n2"];
    wait_for("its release", || cluster.run(&add).status.success());
    wait_for("the refusal", || logs(&cluster, "n3").contains("was wiped or destroyed"));
}
