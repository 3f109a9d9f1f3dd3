//! Drills, two disks in turn and old backups: no history is chosen, pruned or revived unseen.

use std::fs;
use std::process::Command;

use serde_json::json;
use strongroom_testkit::{Cluster, Shape, wait_for};

use super::site::{Site, split_words};
use super::{Place, add_archive, archive_status, is_recovered_by_script, wait_until_archived};
use crate::BINARY;
use crate::coming_back::{Machines, delete_node_metadata, parse_runbook_steps, play_steps};
use crate::losses::{self, Film, concerns, path_string};

const OLD: [&str; 3] = ["n1", "n2", "n3"];

fn start_cluster() -> Cluster {
    Cluster::start_new(BINARY, Shape { scheme: "2+1", ..Shape::three_nodes() })
}

fn run_shell(line: &str) -> String {
    let ran = Command::new("sh").args(["-ec", line]).output().expect("a shell");
    assert!(ran.status.success(), "{line}: {ran:?}");
    String::from_utf8(ran.stdout).expect("text")
}

/// Disposes of a film as `DSP-1`, and puts the certificate into `proofs` on the stick.
fn dispose_and_save_certificate(cluster: &Cluster, film: &Film) {
    losses::age_and_approve_disposal(cluster, &[film]);
    losses::execute_disposal_and_wait(cluster);
    for person in ["inspector", "unit-head"] {
        cluster.run_expecting_success(&["--as", person, "disposal", "sign", "DSP-1"]);
    }
    fs::create_dir_all(cluster.scratch_path("stick/proofs")).expect("a folder");
    let to = path_string(&cluster.scratch_path("stick/proofs/DSP-1.certificate"));
    wait_for("the certificate", || cluster.run(&["disposal", "certificate", "DSP-1", "--to", &to]).status.success());
}

#[test]
fn g1_a_drill_only_reads_finds_damage_and_shows_in_the_status() {
    let cluster = start_cluster();
    let (machines, place) = (Machines::set_up(&cluster), Place::create_folder(&cluster));
    add_archive(&cluster, &place, &[]);
    let film = Film::ingest(&cluster, "recording", 5_000_000);
    wait_until_archived(&cluster, 1);
    let (stick, nas) = (path_string(&cluster.scratch_path("stick")), &place.address);
    run_shell(&format!("cp {} {}", place.shares.join(" "), path_string(&cluster.scratch_path("safe"))));
    let [drill, record] = &parse_runbook_steps("A drill")[..] else { panic!("the page has two steps") };
    let drill = format!("ARCHIVE={nas}\n{}", drill.commands);

    cluster.run_dev_verb_on_nodes("stop", &OLD);
    let files = || run_shell(&format!("find {nas} -printf '%p %s %C@\\n' | sort"));
    let before = files();
    machines.run_expecting_success("spare", &drill);
    assert_eq!(files(), before);
    cluster.run_dev_verb_on_nodes("start", &OLD);
    machines.run_as_person("ops", &record.commands);
    assert!(archive_status(&cluster)["drill_passed_at"].is_string());

    run_shell(&format!("rm {stick}/drill.json; find {nas}/packs -type f -exec truncate -s -1 {{}} +"));
    let failed = machines.try_run_as_person("ops", &drill);
    assert!(!failed.status.success() && String::from_utf8_lossy(&failed.stdout).contains(&film.item), "{failed:?}");
    machines.run_as_person("ops", &record.commands);
    assert!(concerns(&cluster).contains("see its report"));
}

#[test]
fn g1_a_restore_from_the_older_disk_keeps_the_newer_and_both_clusters_learn_of_each_other() {
    let cluster = start_cluster();
    let (machines, mut place, mut site) =
        (Machines::set_up(&cluster), Place::create_folder(&cluster), Site::new(&cluster, 4..=6));
    add_archive(&cluster, &place, &[]);
    let [kept, due] = ["kept", "due"].map(|name| Film::ingest(&cluster, name, 70_000));
    wait_until_archived(&cluster, 2);
    let ([older, moved, backup, stick], nas) = (
        ["older", "moved", "backup", "stick"].map(|name| path_string(&cluster.scratch_path(name))),
        place.address.clone(),
    );
    cluster.run_dev_verb_on_nodes("stop", &OLD);
    run_shell(&format!("cp -a {nas} {older}"));
    cluster.run_dev_verb_on_nodes("start", &OLD);
    dispose_and_save_certificate(&cluster, &due);
    let later = Film::ingest(&cluster, "later", 70_000);
    cluster.run_expecting_success(&["receipt", "fetch", &later.item, "--to", &format!("{stick}/proofs/later.receipt")]);
    wait_until_archived(&cluster, 2);
    fs::rename(&nas, &moved).expect("renames");
    place.address.clone_from(&moved);
    cluster.run_expecting_success(&["backup", "write", &backup]);
    cluster.run_dev_verb_on_nodes("kill", &OLD);

    let nested = format!(
        "{} --safe {}",
        site.restore_plan_command(&moved, "kit"),
        path_string(&cluster.scratch_path("site/kit/safe"))
    );
    assert!(cluster.run_expecting_failure(2, &split_words(&nested)).contains("separate folders"));
    // Of all that it is given, a restore takes what has the most.
    for (from, to, taken) in
        [(format!("{older} {moved}"), "both", &moved), (format!("{moved} --backup {backup}"), "all", &backup)]
    {
        let plan = cluster.run_for_json(&split_words(&site.restore_plan_command(&from, to)));
        assert_eq!((&plan["states"][0]["place"], &plan["states"][0]["head"]), (&json!(taken), &plan["head"]));
        let absent = if to == "both" { json!({ &older: 1, &moved: 0 }) } else { json!({ &moved: 0 }) };
        assert_eq!(plan["absent_items"], absent);
    }
    site.restore_and_start_new_nodes(&cluster.run_for_json(&split_words(&site.restore_plan_command(&older, "older"))));
    let [compare] = &parse_runbook_steps("Certificates and receipts from outside")[..] else {
        panic!("the page has one step")
    };
    let said = String::from_utf8(machines.try_run_as_person("legal", &compare.commands).stdout).expect("text");
    assert!(said.contains(&later.item) && said.contains("DSP-1"), "{said}");
    assert!(
        cluster
            .run_expecting_failure(
                3,
                &split_words(&format!("--as legal request submit --act copy --reason r --item {}", due.item))
            )
            .contains("only a restore")
    );

    // The archive is the only copy, at a place that the cluster does not know yet.
    wait_for("the mark", || losses::listed_lost_items(&cluster, &[]) == [kept.item.clone()]);
    assert!(cluster.run_expecting_failure(3, &split_words("archive remove offsite --reason r")).contains("only copy"));
    assert!(
        cluster
            .run_expecting_failure(1, &split_words("loss write-off --all --reason r"))
            .contains("an archive has them: 1")
    );
    assert!(
        cluster
            .run_expecting_failure(3, &split_words(&format!("archive add other {moved} --reason r")))
            .contains("archive add offsite")
    );
    assert!(
        cluster
            .run_expecting_failure(3, &split_words(&format!("archive add offsite {stick} --reason r")))
            .contains("copy all")
    );
    add_archive(&cluster, &place, &[]);
    for person in ["legal", "head"] {
        cluster.run_expecting_success(&["--as", person, "disposal", "resume", "--reason", "r"]);
    }
    // All locks of the old cluster end.
    run_shell(&format!(
        "find {moved}/heads {moved}/meta -type f ! -name '*-????????????' ! -name '*.partial' -exec touch -c {{}} + || true"
    ));
    wait_for("the recovery", || losses::listed_lost_items(&cluster, &[]).is_empty());
    wait_for("the fork", || concerns(&cluster).contains("records that this cluster lacks"));
    assert_eq!(cluster.submit_copy_request(&kept.item), "REQ-1000001");
    Film::ingest(&cluster, "after", 9);
    wait_until_archived(&cluster, 3);
    assert!(kept.is_readable(&cluster) && is_recovered_by_script(&cluster, &place, &later));
    assert!(
        cluster
            .run_expecting_failure(1, &split_words(&site.restore_plan_command(&moved, "fork")))
            .contains("more than one history")
    );
    assert_eq!(
        cluster.run_for_json(&split_words(&site.restore_plan_command(&format!("{moved} --head first"), "first")))["leaves_behind"],
        true
    );

    std::os::unix::fs::symlink(&moved, &nas).expect("links");
    for node in OLD {
        let config = path_string(&cluster.file_path(&format!("nodes/{node}/node.toml")));
        site.running.push(cluster.build_command(&["node", "run", "--config", &config]).spawn().expect("runs"));
    }
    wait_for("the old cluster's concern", || {
        String::from_utf8_lossy(
            &cluster.run_with_context(&cluster.file_path("old.toml"), &["archive", "status"]).stdout,
        )
        .contains("may have been replaced")
    });
    for mut node in site.running.drain(3..) {
        node.kill().and_then(|()| node.wait()).expect("ends");
    }
    // The signatures lapse until the cluster has seen the old one's last head.
    wait_for("the end of the fork", || {
        let records = archive_status(&cluster)["forks"][0]["records"].to_string();
        for person in ["legal", "head"] {
            let _ = cluster.run(&split_words(&format!(
                "--as {person} archive discard offsite --history first --records {records} --reason r"
            )));
        }
        records == "null"
    });
    assert!(!is_recovered_by_script(&cluster, &place, &later));
}

#[test]
fn c4_what_the_disks_erased_after_a_backup_is_neither_served_by_an_archive_nor_recovered() {
    let cluster = start_cluster();
    let (machines, place) = (Machines::set_up(&cluster), Place::create_folder(&cluster));
    add_archive(&cluster, &place, &[]);
    let film = Film::ingest(&cluster, "due", 70_000);
    wait_until_archived(&cluster, 1);
    cluster.run_expecting_success(&["backup", "write", &path_string(&cluster.scratch_path("stick/backup"))]);
    dispose_and_save_certificate(&cluster, &film);
    fs::copy(cluster.file_path("nodes/n1/keys/kek"), cluster.scratch_path("safe/kek")).expect("copies");
    cluster.run_dev_verb_on_nodes("kill", &OLD);
    run_shell(&format!("rm -r {}/nodes/n?/data", cluster.dir()));
    // No slot has moved.
    play_steps(&machines, parse_runbook_steps("All metadata is gone").into_iter().take(5), &OLD);
    assert!(!film.is_readable(&cluster));
    let again = cluster.run(&[
        "ingest",
        &path_string(&film.file),
        "--device",
        "D1",
        "--unit",
        "U1",
        "--recorded-start",
        "2026-03-01T09:30:00",
    ]);
    assert!(String::from_utf8_lossy(&again.stderr).contains("only a restore"), "{again:?}");
    for person in ["legal", "head"] {
        cluster.run_expecting_success(&["--as", person, "disposal", "resume", "--reason", "r"]);
    }
    losses::pass_days(&cluster, "200");
    let propose = ["--as", "archivist", "disposal", "propose", "--basis", "due", "--item", &film.item];
    wait_for("a trusted clock", || cluster.run(&propose).status.success());
    cluster.run_expecting_success(&["disposal", "show", "DSP-1000001"]);
}

#[test]
fn g1_a_plan_on_surviving_machines_names_a_newer_archive_whose_state_saves_later_footage() {
    let cluster = start_cluster();
    let (machines, place) = (Machines::set_up(&cluster), Place::create_folder(&cluster));
    add_archive(&cluster, &place, &[]);
    cluster.run_expecting_success(&["backup", "write", &path_string(&cluster.scratch_path("stick/backup"))]);
    let later = Film::ingest(&cluster, "later", 70_000);
    wait_until_archived(&cluster, 1);
    delete_node_metadata(&machines, &OLD);
    // The key goes to one machine only.
    let first = parse_runbook_steps("All metadata is gone").remove(0).commands;
    let without_key = first.lines().filter(|line| !line.contains("$SAFE")).collect::<Vec<_>>().join("\n");
    OLD.iter()
        .zip([&first, &without_key, &without_key])
        .for_each(|(node, commands)| machines.run_expecting_success(node, commands));

    let (nas, to) = (&place.address, path_string(&cluster.scratch_path("order")));
    let plan = format!("cluster restore plan --reason r --to {to} --home {}/nodes/n1", cluster.dir());
    let told = || String::from_utf8(cluster.run(&split_words(&plan)).stdout).expect("text");
    assert!(told().contains(&format!("archive load {nas}")), "{}", told());
    let json = cluster.run_for_json(&split_words(&plan));
    let [has, lacks, archived] = [&json["records"], &json["missing"], &json["archives"][0]["newer"][0]["records"]]
        .map(|count| count.as_u64().expect("a count"));
    assert!(has < archived && archived <= has + lacks, "{json:#}");
    fs::rename(nas, cluster.scratch_path("away")).expect("renames");
    assert!(told().contains("was not compared"), "{}", told());
    fs::rename(cluster.scratch_path("away"), nas).expect("renames");

    machines.run_expecting_success(
        "n1",
        &format!("ARCHIVE={nas}\n{}", parse_runbook_steps("An archive is newer")[0].commands),
    );
    assert!(told().contains("has no newer state"), "{}", told());
    play_steps(&machines, parse_runbook_steps("All metadata is gone").into_iter().take(5).skip(1), &OLD);
    wait_for("the later footage", || later.is_readable(&cluster));
}
