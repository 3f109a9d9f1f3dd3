//! Two things go wrong at once.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use strongroom_testkit::dock::{Dock, STATIONS, make_wav_bytes, wav_path_on_card, write_file_with_parents};
use strongroom_testkit::shim::{Call, Rule};
use strongroom_testkit::{Shim, wait_for};

use super::day::act_during_slowed_copy;
use super::{items_with_content, run_for_json, run_for_rows, start_cluster, start_of_next_second};

fn recording_path_on_card(counter: u32) -> String {
    wav_path_on_card("D1", start_of_next_second().plus_ms(-600_000), counter)
}

#[test]
fn an_outage_with_a_full_or_failing_spool_hides_no_recording() {
    let cluster = start_cluster();
    let mut dock = Dock::new(&cluster, "s", 2, "spool-max = '100KiB'");
    let ([large, small], [large_card, small_card]) =
        ([make_wav_bytes(30, 1), make_wav_bytes(1, 2)], ["a", "b"].map(|card| cluster.scratch_path(card)));
    write_file_with_parents(&large_card.join(recording_path_on_card(1)), &large);
    write_file_with_parents(&small_card.join(recording_path_on_card(2)), &small);
    dock.start();
    wait_for("the station", || dock.status()["connected"] == true);
    cluster.run_dev_verb_on_nodes("stop", &["n1", "n2", "n3"]);
    dock.plug_card(2, &small_card);
    dock.wait_for_bay_summary(2, "spooled 0/1 -0");
    dock.plug_card(1, &large_card);
    wait_for("both files", || dock.status()["backlog_files"] == 2);
    dock.kill();
    dock.pull_card(1);
    dock.pull_card(2);
    for copy in fs::read_dir(dock.path("state/spool/encrypted")).expect("a spool").flatten().map(|file| file.path()) {
        if copy.extension().is_some_and(|ending| ending == "enc") {
            write_file_with_parents(&copy, b"RIFF");
        }
    }
    cluster.start_nodes_until_healthy();
    dock.start();
    dock.wait_for_bay_summary(2, "spool-failed 0/0 -0");

    // The card is read again, and the damaged copy goes. The large recording is still only on its card.
    dock.plug_card(2, &small_card);
    dock.wait_for_bay_summary(2, "sealed 1/1 -1");
    assert_eq!((items_with_content(&cluster, &small).len(), run_for_rows(&cluster, "item list").len()), (1, 1));
    let finished = || {
        run_for_rows(&cluster, "device ledger D1")
            .into_iter()
            .filter(|entry| entry.to_string().contains("\"deleted\""))
            .collect::<Vec<_>>()
    };
    wait_for("the ends of two dockings", || finished().len() >= 2);
    assert!(finished().iter().any(|entry| entry["details"]["un_ingested"] == "1"), "{:#?}", finished());
}

#[test]
fn an_upload_that_began_after_a_failed_check_is_not_begun_again_when_the_check_would_succeed() {
    let cluster = start_cluster();
    let (mut dock, card, recording) =
        (Dock::new(&cluster, "s", 1, ""), cluster.scratch_path("card"), make_wav_bytes(200, 1));
    write_file_with_parents(&card.join(recording_path_on_card(1)), &recording);
    let broken = cluster.scratch_path("programs/ffprobe");
    write_file_with_parents(&broken, b"#!/bin/sh\nexit 1\n");
    fs::set_permissions(&broken, PermissionsExt::from_mode(0o755)).expect("permits");
    // The station is killed before it has stored the receipt.
    let shim = Shim::new(&cluster.scratch_path("shim"), &cluster.scratch_path(STATIONS));
    shim.set_rules(&[Rule::Delay { call: Call::Sync, microseconds: 60_000_000, path: "receipts" }]);
    dock.environment = shim.environment_variables(None);
    dock.environment.push(("STRONGROOM_PROGRAMS".into(), cluster.scratch_path("programs").into()));
    dock.start();
    dock.plug_card(1, &card);
    wait_for("the seal", || items_with_content(&cluster, &recording).len() == 1);
    assert_eq!(dock.status()["backlog_files"], 1);
    dock.kill();

    dock.environment.clear();
    dock.start();
    dock.wait_for_bay_summary(1, "sealed 1/1 -1");
    let records = run_for_rows(&cluster, "--as auditor ledger records --limit 9999");
    assert_eq!(records.iter().filter(|record| record["act"] == "upload.open").count(), 1);
}

#[test]
fn what_a_quota_held_back_follows_the_first_upload_that_is_accepted() {
    let cluster = start_cluster();
    wait_for("the quota", || {
        cluster.run(&["cluster", "quota", "set", "--unit", "U1", "--daily", "0", "--reason", "排查"]).status.success()
    });
    let mut dock = Dock::new(&cluster, "s", 2, "");
    let [first, second] = ["a", "b"].map(|card| cluster.scratch_path(card));
    write_file_with_parents(&first.join(recording_path_on_card(1)), &make_wav_bytes(1, 1));
    write_file_with_parents(&second.join(recording_path_on_card(2)), &make_wav_bytes(1, 2));
    dock.start();
    dock.plug_card(1, &first);
    wait_for("the refusal", || dock.status()["bays"][0]["troubles"][0]["trouble"] == "refused");
    run_for_json(&cluster, "cluster quota set --unit U1 --daily 1.5GB --reason 恢复");
    dock.plug_card(2, &second);
    dock.wait_for_bay_summary(1, "sealed 1/1 -1");
}

#[test]
fn a_share_that_goes_while_it_is_read_is_taken_when_it_returns() {
    let cluster = start_cluster();
    let mut dock = Dock::new(
        &cluster,
        "s",
        0,
        "[[folder]]\nname = 'f'\npath = 'share'\nmarker = 'mounted'\nscan = '200ms'\nsettle = '1s'",
    );
    let shim = Shim::new(&cluster.scratch_path("shim"), &cluster.scratch_path(STATIONS));
    let (share, away) = (dock.path("share"), dock.path("away"));
    write_file_with_parents(&share.join("mounted"), b"");
    dock.environment = shim.environment_variables(None);
    dock.start();
    wait_for("the station", || dock.status()["connected"] == true);
    let fill = || {
        (1..=3).for_each(|counter| {
            write_file_with_parents(&share.join(recording_path_on_card(counter)), &make_wav_bytes(1, counter.into()))
        })
    };
    act_during_slowed_copy(&dock, &shim, fill, || fs::rename(&share, &away).expect("moves"));
    wait_for("the loss", || dock.status()["bays"][0]["troubles"][0]["trouble"] == "share-lost");
    fs::rename(&away, &share).expect("moves");
    wait_for("all three", || run_for_rows(&cluster, "item list").len() == 3);
    assert!(run_for_json(&cluster, "device show D1")["un_ingested"].is_null(), "nobody has seen the camera");
}

#[test]
fn a_sealed_camera_of_another_unit_is_refused_and_an_unknown_one_is_not_cleared() {
    let cluster = start_cluster();
    run_for_json(&cluster, "unit add U2 --name 二中队 --profile dev");
    run_for_json(&cluster, "device add D2 --unit U2 --type bwc");
    run_for_json(
        &cluster,
        "--as custodian secret seal-device D2 --envelope M-1 --found-by custodian --reason 疑似涉密",
    );
    let mut dock = Dock::new(&cluster, "s", 2, "");
    for (bay, device) in [(1, "D2"), (2, "D9")] {
        write_file_with_parents(
            &cluster.scratch_path(device).join(recording_path_on_card(1).replace("D1", device)),
            &make_wav_bytes(1, bay.into()),
        );
        dock.plug_card(bay, &cluster.scratch_path(device));
    }
    dock.start();
    dock.wait_for_bay_summary(1, "secret 0/0 -0");
    dock.wait_for_bay_summary(2, "unregistered 1/1 -0");
    let items = run_for_rows(&cluster, "item list");
    assert_eq!((items.len(), &items[0]["device"], &items[0]["quarantined"]), (1, &"D9".into(), &true.into()));
}

#[test]
fn a_registered_camera_of_another_unit_is_taken_and_cleared_whatever_else_is_on_its_card() {
    let cluster = start_cluster();
    for line in
        ["unit add U2 --name 二中队 --profile dev", "device add D2 --unit U2 --type bwc", "device numbers D2 SN2"]
    {
        run_for_json(&cluster, line);
    }
    let (mut dock, card) = (Dock::new(&cluster, "s", 1, ""), cluster.scratch_path("card"));
    for (seed, path) in
        [(1, recording_path_on_card(1).replace("D1", "D2")), (2, "NOTE/1.WAV".to_owned()), (3, "NOTE/2.WAV".to_owned())]
    {
        write_file_with_parents(&card.join(path), &make_wav_bytes(1, seed));
    }
    write_file_with_parents(&dock.path("bays/1.json"), br#"{"serials": ["SN2"]}"#);
    dock.plug_card(1, &card);
    dock.start();
    wait_for("the clearing", || dock.status()["bays"][0]["deleted"] == 1);
    let items = run_for_rows(&cluster, "item list");
    assert!(items.len() == 3 && items.iter().all(|item| item["unit"] == "U2" && item["device"] == "D2"), "{items:?}");
}
