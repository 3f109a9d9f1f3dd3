//! Two things go wrong at once.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use strongroom_testkit::dock::{Dock, STATIONS, put, sound, sound_name};
use strongroom_testkit::shim::{Call, Rule};
use strongroom_testkit::{Shim, wait_for};

use super::day::while_it_copies;
use super::{cluster, items_of, next_second, rows, say};

fn name(counter: u32) -> String {
    sound_name("D1", next_second().plus_ms(-600_000), counter)
}

#[test]
fn an_outage_with_a_full_or_failing_spool_hides_no_recording() {
    let cluster = cluster();
    let mut dock = Dock::new(&cluster, "s", 2, "spool-max = '100KiB'");
    let ([large, small], [large_card, small_card]) =
        ([sound(30, 1), sound(1, 2)], ["a", "b"].map(|card| cluster.path(card)));
    put(&large_card.join(name(1)), &large);
    put(&small_card.join(name(2)), &small);
    dock.start();
    wait_for("the station", || dock.status()["connected"] == true);
    cluster.on("stop", &["n1", "n2", "n3"]);
    dock.plug(2, &small_card);
    dock.wait(2, "spooled 0/1 -0");
    dock.plug(1, &large_card);
    wait_for("both files", || dock.status()["backlog_files"] == 2);
    dock.kill();
    dock.pull(1);
    dock.pull(2);
    for copy in fs::read_dir(dock.path("state/spool/encrypted")).expect("a spool").flatten().map(|file| file.path()) {
        if copy.extension().is_some_and(|ending| ending == "enc") {
            put(&copy, b"RIFF");
        }
    }
    cluster.bring_up();
    dock.start();
    dock.wait(2, "spool-failed 0/0 -0");

    // The card is read again, and the damaged copy goes. The large recording is still only on its card.
    dock.plug(2, &small_card);
    dock.wait(2, "sealed 1/1 -1");
    assert_eq!((items_of(&cluster, &small).len(), rows(&cluster, "item list").len()), (1, 1));
    let finished = || {
        rows(&cluster, "device ledger D1")
            .into_iter()
            .filter(|entry| entry.to_string().contains("\"deleted\""))
            .collect::<Vec<_>>()
    };
    wait_for("the ends of two dockings", || finished().len() >= 2);
    assert!(finished().iter().any(|entry| entry["details"]["un_ingested"] == "1"), "{:#?}", finished());
}

#[test]
fn an_upload_that_began_after_a_failed_check_is_not_begun_again_when_the_check_would_succeed() {
    let cluster = cluster();
    let (mut dock, card, recording) = (Dock::new(&cluster, "s", 1, ""), cluster.path("card"), sound(200, 1));
    put(&card.join(name(1)), &recording);
    let broken = cluster.path("programs/ffprobe");
    put(&broken, b"#!/bin/sh\nexit 1\n");
    fs::set_permissions(&broken, PermissionsExt::from_mode(0o755)).expect("permits");
    // The station is killed before it has stored the receipt.
    let shim = Shim::new(&cluster.path("shim"), &cluster.path(STATIONS));
    shim.set_rules(&[Rule::Delay { call: Call::Sync, microseconds: 60_000_000, path: "receipts" }]);
    dock.environment = shim.environment(None);
    dock.environment.push(("STRONGROOM_PROGRAMS".into(), cluster.path("programs").into()));
    dock.start();
    dock.plug(1, &card);
    wait_for("the seal", || items_of(&cluster, &recording).len() == 1);
    assert_eq!(dock.status()["backlog_files"], 1);
    dock.kill();

    dock.environment.clear();
    dock.start();
    dock.wait(1, "sealed 1/1 -1");
    let records = rows(&cluster, "--as auditor ledger records --limit 9999");
    assert_eq!(records.iter().filter(|record| record["act"] == "upload.open").count(), 1);
}

#[test]
fn what_a_quota_held_back_follows_the_first_upload_that_is_accepted() {
    let cluster = cluster();
    wait_for("the quota", || {
        cluster.run(&["cluster", "quota", "set", "--unit", "U1", "--daily", "0", "--reason", "排查"]).status.success()
    });
    let mut dock = Dock::new(&cluster, "s", 2, "");
    let [first, second] = ["a", "b"].map(|card| cluster.path(card));
    put(&first.join(name(1)), &sound(1, 1));
    put(&second.join(name(2)), &sound(1, 2));
    dock.start();
    dock.plug(1, &first);
    wait_for("the refusal", || dock.status()["bays"][0]["troubles"][0]["trouble"] == "refused");
    say(&cluster, "cluster quota set --unit U1 --daily 1.5GB --reason 恢复");
    dock.plug(2, &second);
    dock.wait(1, "sealed 1/1 -1");
}

#[test]
fn a_share_that_goes_while_it_is_read_is_taken_when_it_returns() {
    let cluster = cluster();
    let mut dock = Dock::new(
        &cluster,
        "s",
        0,
        "[[folder]]\nname = 'f'\npath = 'share'\nmarker = 'mounted'\nscan = '200ms'\nsettle = '1s'",
    );
    let shim = Shim::new(&cluster.path("shim"), &cluster.path(STATIONS));
    let (share, away) = (dock.path("share"), dock.path("away"));
    put(&share.join("mounted"), b"");
    dock.environment = shim.environment(None);
    dock.start();
    wait_for("the station", || dock.status()["connected"] == true);
    let fill = || (1..=3).for_each(|counter| put(&share.join(name(counter)), &sound(1, counter.into())));
    while_it_copies(&dock, &shim, fill, || fs::rename(&share, &away).expect("moves"));
    wait_for("the loss", || dock.status()["bays"][0]["troubles"][0]["trouble"] == "share-lost");
    fs::rename(&away, &share).expect("moves");
    wait_for("all three", || rows(&cluster, "item list").len() == 3);
    assert!(say(&cluster, "device show D1")["un_ingested"].is_null(), "nobody has seen the camera");
}

#[test]
fn a_sealed_camera_of_another_unit_is_refused_and_an_unknown_one_is_not_cleared() {
    let cluster = cluster();
    say(&cluster, "unit add U2 --name 二中队 --profile dev");
    say(&cluster, "device add D2 --unit U2 --type bwc");
    say(&cluster, "--as custodian secret seal-device D2 --envelope M-1 --found-by custodian --reason 疑似涉密");
    let mut dock = Dock::new(&cluster, "s", 2, "");
    for (bay, device) in [(1, "D2"), (2, "D9")] {
        put(&cluster.path(device).join(name(1).replace("D1", device)), &sound(1, bay.into()));
        dock.plug(bay, &cluster.path(device));
    }
    dock.start();
    dock.wait(1, "secret 0/0 -0");
    dock.wait(2, "unregistered 1/1 -0");
    let items = rows(&cluster, "item list");
    assert_eq!((items.len(), &items[0]["device"], &items[0]["quarantined"]), (1, &"D9".into(), &true.into()));
}

#[test]
fn a_registered_camera_of_another_unit_is_taken_and_cleared_whatever_else_is_on_its_card() {
    let cluster = cluster();
    for line in
        ["unit add U2 --name 二中队 --profile dev", "device add D2 --unit U2 --type bwc", "device numbers D2 SN2"]
    {
        say(&cluster, line);
    }
    let (mut dock, card) = (Dock::new(&cluster, "s", 1, ""), cluster.path("card"));
    for (seed, path) in [(1, name(1).replace("D1", "D2")), (2, "NOTE/1.WAV".to_owned()), (3, "NOTE/2.WAV".to_owned())] {
        put(&card.join(path), &sound(1, seed));
    }
    put(&dock.path("bays/1.json"), br#"{"serials": ["SN2"]}"#);
    dock.plug(1, &card);
    dock.start();
    wait_for("the clearing", || dock.status()["bays"][0]["deleted"] == 1);
    let items = rows(&cluster, "item list");
    assert!(items.len() == 3 && items.iter().all(|item| item["unit"] == "U2" && item["device"] == "D2"), "{items:?}");
}
