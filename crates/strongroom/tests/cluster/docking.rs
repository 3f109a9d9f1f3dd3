//! Somebody docks a camera: a whole card goes in, however it is named and whatever its clock said, and once.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes};

use crate::BINARY;

fn ingest(cluster: &Cluster, more: &[&str]) -> (Vec<Value>, String) {
    let words = [&["ingest", "--unit", "U1", "--output", "json"], more].concat();
    let output = cluster.run(&words);
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{words:?}: {said}");
    (serde_json::from_slice(&output.stdout).expect("a list"), said)
}

fn path_as_str(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

#[test]
fn a_card_is_docked_whole_and_once() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let card = cluster.scratch_path("card");
    fs::create_dir_all(card.join("DCIM/100")).expect("a folder");
    let gbk = OsStr::from_bytes(b"\xd6\xb4\xb7\xa8.jpg");
    for (seed, name) in (1..).zip([OsStr::new("a.mp4"), OsStr::new("b.jpg"), gbk]) {
        fs::write(card.join("DCIM/100").join(name), seeded_random_bytes(300_000 * seed, 7 + seed as u64))
            .expect("writes");
    }
    fs::write(card.join("DCIM/100/Thumbs.db"), "Windows").expect("writes");
    let first = ["--device", "D1", path_as_str(&card)];

    let (items, said) = ingest(&cluster, &first);
    assert_eq!(items.len(), 3, "{items:#?}");
    assert!(said.contains("Thumbs.db") && said.contains("3 ingested, 0 were there before, 0 failed"), "{said}");
    let id = |item: &Value| item["item"].as_str().expect("an item").to_owned();
    let named = items
        .iter()
        .map(|item| cluster.run_for_json(&["item", "show", &id(item)]))
        .find(|item| item["file_name"] == "执法.jpg" && item["file_name_hex"] == "d6b4b7a82e6a7067");
    let named = named.expect("a name in GBK is readable and whole");
    assert!(named["recorded_end"].as_str().expect("a time") > "2026", "its own time: {named:#}");
    let found = cluster.run_for_json(&["item", "search", named["sha256"].as_str().expect("a digest")]);
    assert_eq!(found.as_array().map(Vec::len), Some(1), "{found:#}");

    // Again: nothing but the receipts beside the files is new, and they are known for what they are.
    let (again, said) = ingest(&cluster, &first);
    assert!(said.contains("our own receipts") && said.contains("0 ingested, 3 were there before"), "{said}");
    assert_eq!(again.iter().map(id).collect::<Vec<_>>(), items.iter().map(id).collect::<Vec<_>>());
    let verified = cluster.run(&["verify", path_as_str(&card.join("DCIM/100"))]);
    let told = String::from_utf8_lossy(&verified.stdout).into_owned();
    assert!(verified.status.success() && told.contains("3 verified, 0 not"), "{told}");
    assert!(!told.contains("NOT PROVED"), "the cluster's own context has its policy: {told}");
    let alone = cluster
        .build_command(&["verify", path_as_str(&card.join("DCIM/100"))])
        .env_remove("STRONGROOM_CONTEXT")
        .output();
    let told = String::from_utf8_lossy(&alone.expect("runs").stdout).into_owned();
    assert!(told.contains("3 verified, 0 not") && told.contains("NOT PROVED"), "{told}");

    // A station that lost its memory and every receipt sends all of it again, gets the items that are there, and says so.
    let long = card.join("DCIM/100/long.mp4");
    fs::write(&long, seeded_random_bytes(3_000_000, 5)).expect("writes");
    let (before, _) = ingest(&cluster, &first);
    fs::remove_dir_all(cluster.scratch_path("station-state")).expect("forgotten");
    for file in fs::read_dir(card.join("DCIM/100")).expect("lists").map(|file| file.expect("a file").path()) {
        if file.extension().is_some_and(|ending| ending == "receipt") {
            fs::remove_file(file).expect("removes");
        }
    }
    let (sent_again, said) = ingest(&cluster, &first);
    assert!(said.contains("0 ingested, 4 were there before"), "{said}");
    assert_eq!(sent_again.iter().map(id).collect::<Vec<_>>(), before.iter().map(id).collect::<Vec<_>>());
    assert_eq!(cluster.status()["items"], 4);

    // One receipt that was lost comes again alone, and is written over nothing.
    let lost = card.join("DCIM/100/a.mp4.receipt");
    let sealed = sent_again.iter().find(|item| item["receipt"] == path_as_str(&lost)).expect("it has a receipt");
    let fetch = ["--as", "legal", "receipt", "fetch", &id(sealed), "--to", path_as_str(&lost)];
    assert!(cluster.run_expecting_failure(1, &fetch).contains("is there already"));
    fs::remove_file(&lost).expect("removes");
    cluster.run_expecting_success(&fetch);
    let verified = cluster.run(&["verify", path_as_str(&card.join("DCIM/100/a.mp4"))]);
    assert!(verified.status.success(), "{verified:?}");

    fs::remove_file(long.with_extension("mp4.receipt")).expect("removes");
    fs::remove_file(long).expect("removes");

    // With another device: what is there, what differs, and how it is put right.
    let (other, said) = ingest(&cluster, &["--device", "D9", path_as_str(&card.join("DCIM/100/a.mp4"))]);
    assert_eq!(other[0]["sealed_otherwise"]["device"]["sealed"], "D1", "{other:#?}");
    assert!(said.contains("nothing was changed") && said.contains("--label device=D9"), "{said}");
    let wrong = cluster.scratch_path("wrong.mp4");
    fs::write(&wrong, seeded_random_bytes(5000, 9)).expect("writes");
    let (slip, _) = ingest(&cluster, &["--device", "D1", path_as_str(&wrong)]);
    let (right, _) = ingest(&cluster, &["--device", "D9", "--label", "device=D9", path_as_str(&wrong)]);
    let shown = cluster.run_for_json(&["--as", "legal", "item", "show", &id(&right[0])]).to_string();
    assert!(id(&slip[0]) != id(&right[0]) && shown.contains(&id(&slip[0])), "{shown}");

    // A device that nobody knows, and a clock that was set back.
    let odd = cluster.scratch_path("odd.mp4");
    fs::write(&odd, "").expect("writes");
    let times = ["--recorded-start", "2026/03/01 09:30", "--recorded-end", "1980-01-01 00:00"];
    let (odd, said) = ingest(&cluster, &[&["--device", "D1x", path_as_str(&odd)], &times[..]].concat());
    assert_eq!((&odd[0]["quarantined"], said.contains("in quarantine")), (&true.into(), true), "{said}");
    assert!(said.contains("empty: the device wrote nothing"), "{said}");
    assert!(said.contains("CLOCK_SET_BACK") && said.contains("CLOCK_FAULT"), "{said}");

    // One that cannot be read is told among the others.
    let absent = cluster.scratch_path("absent.mp4");
    let output = cluster.run(&[
        "ingest",
        "--device",
        "D1",
        "--unit",
        "U1",
        "--output",
        "json",
        path_as_str(&absent),
        path_as_str(&card),
    ]);
    let all: Vec<Value> = serde_json::from_slice(&output.stdout).expect("a list");
    assert_eq!((output.status.code(), all.len()), (Some(1), 4));
    assert!(all[0]["error"].as_str().expect("an error").contains("absent.mp4"), "{all:#?}");
    cluster.run_expecting_failure(
        2,
        &["ingest", "--device", "D1", "--unit", "U1", "--recorded-start", "2026-03-01", path_as_str(&card)],
    );

    // A folder for receipts, whose names tell them apart.
    let receipts = cluster.scratch_path("receipts");
    let (kept, _) = ingest(&cluster, &["--device", "D1", "--receipts", path_as_str(&receipts), path_as_str(&card)]);
    assert!(kept.iter().all(|item| Path::new(item["receipt"].as_str().expect("a path")).starts_with(&receipts)));
    fs::remove_file(card.join("DCIM/100/a.mp4.receipt")).expect("removes");
    cluster.run_expecting_success(&[
        "verify",
        "--receipts",
        path_as_str(&receipts),
        path_as_str(&card.join("DCIM/100/a.mp4")),
    ]);
    cluster.run_expecting_success(&["verify", path_as_str(&receipts)]);
}

#[test]
fn what_was_docked_is_listed_by_device_activity_and_time() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let at = |day_and_hour: &str| format!("2026-03-{day_and_hour}:00:00+08:00");
    for (name, device, activity, start, end) in [
        ("late", "D1", "A1", "20T09", "20T10"),
        ("noon", "D2", "A2", "10T12", "10T13"),
        ("night", "D1", "A2", "09T23", "10T01"),
        ("weeks", "D2", "A1", "01T09", "25T09"),
        ("early", "D1", "A1", "02T09", "02T10"),
    ] {
        let (file, start, end) = (cluster.scratch_path(name), at(start), at(end));
        fs::write(&file, name).expect("writes");
        let times = ["--recorded-start", &start, "--recorded-end", &end];
        ingest(&cluster, &[&[path_as_str(&file), "--device", device, "--activity", activity], &times[..]].concat());
    }
    let (from, to) = (at("10T00"), at("11T00"));
    for (asked, expected) in [
        (&["--device", "D1"][..], "early night late"),
        (&["--device", "D2", "--unit", "U1"], "weeks noon"),
        (&["--device", "D1", "--from", &from, "--to", &to], "night"),
        (&["--from", &from, "--to", &to], "weeks noon night"),
        (&["--unit", "U1", "--to", &from], "weeks night early"),
        (&["--activity", "A1"], "early weeks late"),
        (&["--activity", "A2", "--device", "D2"], "noon"),
    ] {
        let listed = cluster.run_for_json(&[&["item", "list"], asked].concat());
        let names = listed.as_array().expect("a list").iter().map(|item| item["file_name"].as_str().expect("a name"));
        assert_eq!(names.collect::<Vec<_>>().join(" "), expected, "{asked:?}");
    }
}
