//! Drills, two disks in turn and old backups: no history is chosen, pruned or revived unseen.

use std::fs;
use std::process::Command;

use serde_json::json;
use strongroom_testkit::{Cluster, Shape, wait_for};

use super::site::{Site, words};
use super::{Place, add, is_recovered_by_script, status, wait_until_archived};
use crate::BINARY;
use crate::coming_back::{Machines, lose_metadata, play_steps, steps};
use crate::losses::{self, Film, concerns, text};

const OLD: [&str; 3] = ["n1", "n2", "n3"];

fn up() -> Cluster {
    Cluster::up(BINARY, Shape { scheme: "2+1", ..Shape::three() })
}

fn shell(line: &str) -> String {
    let ran = Command::new("sh").args(["-ec", line]).output().expect("a shell");
    assert!(ran.status.success(), "{line}: {ran:?}");
    String::from_utf8(ran.stdout).expect("text")
}

/// Disposes of a film as `DSP-1`, and puts the certificate into `proofs` on the stick.
fn certify(cluster: &Cluster, film: &Film) {
    losses::approve_disposal(cluster, &[film]);
    losses::execute(cluster);
    for person in ["inspector", "unit-head"] {
        cluster.done(&["--as", person, "disposal", "sign", "DSP-1"]);
    }
    fs::create_dir_all(cluster.path("stick/proofs")).expect("a folder");
    let to = text(&cluster.path("stick/proofs/DSP-1.certificate"));
    wait_for("the certificate", || cluster.run(&["disposal", "certificate", "DSP-1", "--to", &to]).status.success());
}

#[test]
fn g1_a_drill_only_reads_finds_damage_and_shows_in_the_status() {
    let cluster = up();
    let (machines, place) = (Machines::of(&cluster), Place::folder(&cluster));
    add(&cluster, &place, &[]);
    let film = Film::ingest(&cluster, "recording", 5_000_000);
    wait_until_archived(&cluster, 1);
    let (stick, nas) = (text(&cluster.path("stick")), &place.address);
    shell(&format!("cp {} {}", place.shares.join(" "), text(&cluster.path("safe"))));
    let [drill, record] = &steps("A drill")[..] else { panic!("the page has two steps") };
    let drill = format!("ARCHIVE={nas}\n{}", drill.commands);

    cluster.on("stop", &OLD);
    let files = || shell(&format!("find {nas} -printf '%p %s %C@\\n' | sort"));
    let before = files();
    machines.done("spare", &drill);
    assert_eq!(files(), before);
    cluster.on("start", &OLD);
    machines.at_desk("ops", &record.commands);
    assert!(status(&cluster)["drill_passed_at"].is_string());

    shell(&format!("rm {stick}/drill.json; find {nas}/packs -type f -exec truncate -s -1 {{}} +"));
    let failed = machines.try_at_desk("ops", &drill);
    assert!(!failed.status.success() && String::from_utf8_lossy(&failed.stdout).contains(&film.item), "{failed:?}");
    machines.at_desk("ops", &record.commands);
    assert!(concerns(&cluster).contains("see its report"));
}

#[test]
fn g1_a_restore_from_the_older_disk_keeps_the_newer_and_both_clusters_learn_of_each_other() {
    let cluster = up();
    let (machines, mut place, mut site) = (Machines::of(&cluster), Place::folder(&cluster), Site::new(&cluster, 4..=6));
    add(&cluster, &place, &[]);
    let [kept, due] = ["kept", "due"].map(|name| Film::ingest(&cluster, name, 70_000));
    wait_until_archived(&cluster, 2);
    let ([older, moved, backup, stick], nas) =
        (["older", "moved", "backup", "stick"].map(|name| text(&cluster.path(name))), place.address.clone());
    cluster.on("stop", &OLD);
    shell(&format!("cp -a {nas} {older}"));
    cluster.on("start", &OLD);
    certify(&cluster, &due);
    let later = Film::ingest(&cluster, "later", 70_000);
    cluster.done(&["receipt", "fetch", &later.item, "--to", &format!("{stick}/proofs/later.receipt")]);
    wait_until_archived(&cluster, 2);
    fs::rename(&nas, &moved).expect("renames");
    place.address.clone_from(&moved);
    cluster.done(&["backup", "write", &backup]);
    cluster.on("kill", &OLD);

    let nested = format!("{} --safe {}", site.planning(&moved, "kit"), text(&cluster.path("site/kit/safe")));
    assert!(cluster.refused(2, &words(&nested)).contains("separate folders"));
    // Of all that it is given, a restore takes what has the most.
    for (from, to, taken) in
        [(format!("{older} {moved}"), "both", &moved), (format!("{moved} --backup {backup}"), "all", &backup)]
    {
        let plan = cluster.json(&words(&site.planning(&from, to)));
        assert_eq!((&plan["states"][0]["place"], &plan["states"][0]["head"]), (&json!(taken), &plan["head"]));
        let absent = if to == "both" { json!({ &older: 1, &moved: 0 }) } else { json!({ &moved: 0 }) };
        assert_eq!(plan["absent_items"], absent);
    }
    site.start(&cluster.json(&words(&site.planning(&older, "older"))));
    let [compare] = &steps("Certificates and receipts from outside")[..] else { panic!("the page has one step") };
    let said = String::from_utf8(machines.try_at_desk("legal", &compare.commands).stdout).expect("text");
    assert!(said.contains(&later.item) && said.contains("DSP-1"), "{said}");
    assert!(
        cluster
            .refused(3, &words(&format!("--as legal request submit --act copy --reason r --item {}", due.item)))
            .contains("only a restore")
    );

    // The archive is the only copy, at a place that the cluster does not know yet.
    wait_for("the mark", || losses::listed(&cluster, &[]) == [kept.item.clone()]);
    assert!(cluster.refused(3, &words("archive remove offsite --reason r")).contains("only copy"));
    assert!(cluster.refused(1, &words("loss write-off --all --reason r")).contains("an archive has them: 1"));
    assert!(
        cluster.refused(3, &words(&format!("archive add other {moved} --reason r"))).contains("archive add offsite")
    );
    assert!(cluster.refused(3, &words(&format!("archive add offsite {stick} --reason r"))).contains("copy all"));
    add(&cluster, &place, &[]);
    for person in ["legal", "head"] {
        cluster.done(&["--as", person, "disposal", "resume", "--reason", "r"]);
    }
    // All locks of the old cluster end.
    shell(&format!(
        "find {moved}/heads {moved}/meta -type f ! -name '*-????????????' ! -name '*.partial' -exec touch -c {{}} + || true"
    ));
    wait_for("the recovery", || losses::listed(&cluster, &[]).is_empty());
    wait_for("the fork", || concerns(&cluster).contains("records that this cluster lacks"));
    assert_eq!(cluster.submit(&kept.item), "REQ-1000001");
    Film::ingest(&cluster, "after", 9);
    wait_until_archived(&cluster, 3);
    assert!(kept.is_readable(&cluster) && is_recovered_by_script(&cluster, &place, &later));
    assert!(cluster.refused(1, &words(&site.planning(&moved, "fork"))).contains("more than one history"));
    assert_eq!(cluster.json(&words(&site.planning(&format!("{moved} --head first"), "first")))["leaves_behind"], true);

    std::os::unix::fs::symlink(&moved, &nas).expect("links");
    for node in OLD {
        let config = text(&cluster.file(&format!("nodes/{node}/node.toml")));
        site.running.push(cluster.command(&["node", "run", "--config", &config]).spawn().expect("runs"));
    }
    wait_for("the old cluster's concern", || {
        String::from_utf8_lossy(&cluster.run_in(&cluster.file("old.toml"), &["archive", "status"]).stdout)
            .contains("may have been replaced")
    });
    for mut node in site.running.drain(3..) {
        node.kill().and_then(|()| node.wait()).expect("ends");
    }
    // The signatures lapse until the cluster has seen the old one's last head.
    wait_for("the end of the fork", || {
        let records = status(&cluster)["forks"][0]["records"].to_string();
        for person in ["legal", "head"] {
            let _ = cluster.run(&words(&format!(
                "--as {person} archive discard offsite --history first --records {records} --reason r"
            )));
        }
        records == "null"
    });
    assert!(!is_recovered_by_script(&cluster, &place, &later));
}

#[test]
fn c4_what_the_disks_erased_after_a_backup_is_neither_served_by_an_archive_nor_recovered() {
    let cluster = up();
    let (machines, place) = (Machines::of(&cluster), Place::folder(&cluster));
    add(&cluster, &place, &[]);
    let film = Film::ingest(&cluster, "due", 70_000);
    wait_until_archived(&cluster, 1);
    cluster.done(&["backup", "write", &text(&cluster.path("stick/backup"))]);
    certify(&cluster, &film);
    fs::copy(cluster.file("nodes/n1/keys/kek"), cluster.path("safe/kek")).expect("copies");
    cluster.on("kill", &OLD);
    shell(&format!("rm -r {}/nodes/n?/data", cluster.dir()));
    // No slot has moved.
    play_steps(&machines, steps("All metadata is gone").into_iter().take(5), &OLD);
    assert!(!film.is_readable(&cluster));
    let again = cluster.run(&[
        "ingest",
        &text(&film.file),
        "--device",
        "D1",
        "--unit",
        "U1",
        "--recorded-start",
        "2026-03-01T09:30:00",
    ]);
    assert!(String::from_utf8_lossy(&again.stderr).contains("only a restore"), "{again:?}");
    for person in ["legal", "head"] {
        cluster.done(&["--as", person, "disposal", "resume", "--reason", "r"]);
    }
    losses::pass_days(&cluster, "200");
    let propose = ["--as", "archivist", "disposal", "propose", "--basis", "due", "--item", &film.item];
    wait_for("a trusted clock", || cluster.run(&propose).status.success());
    cluster.done(&["disposal", "show", "DSP-1000001"]);
}

#[test]
fn g1_a_plan_on_surviving_machines_names_a_newer_archive_whose_state_saves_later_footage() {
    let cluster = up();
    let (machines, place) = (Machines::of(&cluster), Place::folder(&cluster));
    add(&cluster, &place, &[]);
    cluster.done(&["backup", "write", &text(&cluster.path("stick/backup"))]);
    let later = Film::ingest(&cluster, "later", 70_000);
    wait_until_archived(&cluster, 1);
    lose_metadata(&machines, &OLD);
    // The key goes to one machine only.
    let first = steps("All metadata is gone").remove(0).commands;
    let without_key = first.lines().filter(|line| !line.contains("$SAFE")).collect::<Vec<_>>().join("\n");
    OLD.iter().zip([&first, &without_key, &without_key]).for_each(|(node, commands)| machines.done(node, commands));

    let (nas, to) = (&place.address, text(&cluster.path("order")));
    let plan = format!("cluster restore plan --reason r --to {to} --home {}/nodes/n1", cluster.dir());
    let told = || String::from_utf8(cluster.run(&words(&plan)).stdout).expect("text");
    assert!(told().contains(&format!("archive load {nas}")), "{}", told());
    let json = cluster.json(&words(&plan));
    let [has, lacks, archived] = [&json["records"], &json["missing"], &json["archives"][0]["newer"][0]["records"]]
        .map(|count| count.as_u64().expect("a count"));
    assert!(has < archived && archived <= has + lacks, "{json:#}");
    fs::rename(nas, cluster.path("away")).expect("renames");
    assert!(told().contains("was not compared"), "{}", told());
    fs::rename(cluster.path("away"), nas).expect("renames");

    machines.done("n1", &format!("ARCHIVE={nas}\n{}", steps("An archive is newer")[0].commands));
    assert!(told().contains("has no newer state"), "{}", told());
    play_steps(&machines, steps("All metadata is gone").into_iter().take(5).skip(1), &OLD);
    wait_for("the later footage", || later.is_readable(&cluster));
}
