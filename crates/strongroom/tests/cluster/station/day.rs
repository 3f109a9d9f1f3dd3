//! A day of 25 cameras at two stations, with everything that goes wrong at a dock.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use strongroom_testkit::dock::{Dock, STATIONS, make_wav_bytes, wav_path_on_card, write_file_with_parents};
use strongroom_testkit::shim::{Call, Rule};
use strongroom_testkit::{Cluster, Loss, Random, Shim, wait_for};
use strongroom_types::UnixMillis;

use super::{run_for_json, run_for_rows, start_of_next_second, was_cleared};
use crate::console::chromium::Chromium;
use crate::console::world::World;

const HOUR_MS: i64 = 3_600_000;
const OFFICERS: [&str; 2] = ["王磊", "赵敏"];

/// What the cameras have recorded.
struct Script<'a> {
    cluster: &'a Cluster,
    recordings: Vec<Recording>,
}

struct Recording {
    path: PathBuf,
    bytes: Vec<u8>,
    camera: u32,
    officer: &'static str,
    /// By the camera's clock.
    start: UnixMillis,
}

impl Script<'_> {
    fn card_folder(&self, camera: u32) -> PathBuf {
        self.cluster.scratch_path(&format!("cards/{camera}"))
    }

    fn record(&mut self, camera: u32, officer: &'static str, start: UnixMillis, seconds: u32) -> PathBuf {
        let counter = u32::try_from(self.recordings.len()).expect("few");
        let (path, bytes) = (
            self.card_folder(camera).join(wav_path_on_card(&format!("A{camera}"), start, counter)),
            make_wav_bytes(seconds, counter.into()),
        );
        write_file_with_parents(&path, &bytes);
        self.recordings.push(Recording { path: path.clone(), bytes, camera, officer, start });
        path
    }
}

fn officer_of(camera: u32) -> &'static str {
    OFFICERS[usize::from(camera > 20)]
}

fn register_staff(cluster: &Cluster) {
    let dir = cluster.dir();
    for (name, role) in [(OFFICERS[0], "recorder"), (OFFICERS[1], "recorder"), ("station-2", "station")] {
        cluster.run_expecting_success(&[
            "pki",
            "issue-client",
            name,
            "--authorities",
            &format!("{dir}/pki"),
            "--to",
            &format!("{dir}/identities"),
        ]);
        run_for_json(
            cluster,
            &format!("principal register {name} --certificate {dir}/identities/{name}.pem --role {role} --unit U1"),
        );
    }
    for camera in 1..=25 {
        let officer = officer_of(camera);
        run_for_json(cluster, &format!("device add DSJ-{camera} --unit U1 --type bwc"));
        run_for_json(cluster, &format!("device numbers DSJ-{camera} A{camera}"));
        run_for_json(cluster, &format!("device issue DSJ-{camera} --to {officer}"));
        run_for_json(cluster, &format!("--as {officer} device accept DSJ-{camera}"));
    }
}

/// Waits until a station has copied a file and waits for its disk.
pub(super) fn act_during_slowed_copy(dock: &Dock<'_>, shim: &Shim, begin: impl FnOnce(), meanwhile: impl FnOnce()) {
    let copied_count = || {
        let files = fs::read_dir(dock.path("state/spool/encrypted")).expect("a spool").flatten();
        files
            .filter(|file| {
                file.path().extension().is_some_and(|it| it == "enc") && file.metadata().is_ok_and(|it| it.len() > 0)
            })
            .count()
    };
    let before = copied_count();
    shim.set_rules(&[Rule::Delay { call: Call::Sync, microseconds: 5_000_000, path: ".enc" }]);
    begin();
    wait_for("a copy", || copied_count() > before);
    meanwhile();
    shim.set_rules(&[]);
}

fn assert_wall_shows(chromium: &Chromium, dock: &Dock<'_>, name: &str, expected: &[(u32, &str, &str)]) {
    chromium.open(&dock.wall_url(), "/");
    for (bay, colour, words) in expected {
        chromium.wait_until_js_true(&format!(
            "document.querySelector('li.{colour}[data-bay=\"{bay}\"]')?.innerText.includes('{words}')"
        ));
    }
    chromium.note_accessibility_and_js_faults(name);
    if name == "wall-in-an-outage" {
        chromium.compare_with_manual_picture("wall");
    }
    // A page that stayed open would log an error when its station is killed.
    chromium.open("about:", "blank");
}

#[test]
fn every_recording_of_a_bad_day_is_sealed_once_under_its_officer_and_time() {
    let (world, chromium) = (World::up(), Chromium::start());
    let cluster = &world.cluster;
    register_staff(cluster);
    let (mut east, mut west) =
        (Dock::new(cluster, "east", 20, ""), Dock::new(cluster, "west", 5, "spool-max = '200KiB'"));
    let shim = Shim::new(&cluster.scratch_path("shim"), &cluster.scratch_path(STATIONS));
    (east.environment, west.identity) = (shim.environment_variables(None), "station-2");
    let (mut script, morning) = (Script { cluster, recordings: Vec::new() }, start_of_next_second());
    for camera in 1..=25 {
        let fast_ms = if camera == 7 { HOUR_MS } else { 0 };
        (0..2).for_each(|second| {
            drop(script.record(camera, officer_of(camera), morning.plus_ms(fast_ms + second * 1000), 1))
        });
        write_file_with_parents(&script.card_folder(camera).join("wifi.ini"), b"password=1");
    }
    east.start();
    west.start();
    wait_for("both stations", || [&east, &west].iter().all(|dock| dock.status()["connected"] == true));

    // Camera 1 is pulled while it is copied, and camera 2 first returns wrong bytes.
    act_during_slowed_copy(&east, &shim, || east.plug_card(1, &script.card_folder(1)), || east.pull_card(1));
    east.wait_for_bay_summary(1, "unplugged 0/2 -0");
    let lied = &script.recordings[2];
    write_file_with_parents(&lied.path, &make_wav_bytes(1, 999));
    let tell_the_truth = || {
        let modified = lied.path.metadata().and_then(|found| found.modified()).expect("a time");
        write_file_with_parents(&lied.path, &lied.bytes);
        fs::File::open(&lied.path).and_then(|file| file.set_modified(modified)).expect("sets it back");
    };
    let reading = || {
        tell_the_truth();
        assert_eq!(east.wait_for_bay_summary(2, "reading 0/2 -0")["must_stay"], true);
    };
    act_during_slowed_copy(&east, &shim, || east.plug_card(2, &script.card_folder(2)), reading);
    east.wait_for_bay_summary(2, "reads-differ 2/2 -0");

    // Somebody's own stick; a clock that is an hour fast; a recording that is larger than a spool; and ordinary cameras.
    let stick = cluster.scratch_path("stick");
    write_file_with_parents(&stick.join("家/生日.wav"), &make_wav_bytes(1, 998));
    east.plug_card(20, &stick);
    write_file_with_parents(
        &east.path("bays/7.json"),
        format!(r#"{{"unlocked": "A7", "offset_ms": {HOUR_MS}}}"#).as_bytes(),
    );
    (3..=12).for_each(|camera| east.plug_card(camera, &script.card_folder(camera)));
    script.record(21, OFFICERS[1], morning, 30);
    west.plug_card(1, &script.card_folder(21));
    (3..=12).for_each(|bay| drop(east.wait_for_bay_summary(bay, "sealed 2/2 -2")));
    east.wait_for_bay_summary(20, "foreign 0/0 -0");
    west.wait_for_bay_summary(1, "spool-full 3/3 -0");
    let red = || {
        run_for_rows(cluster, "station list")
            .iter()
            .map(|one| one["troubles"].as_array().map_or(0, Vec::len))
            .sum::<usize>()
    };
    wait_for("four red bays in the cluster", || red() == 4);
    chromium.adopt_visitor_login(&world.logged_in_visitor("custodian"));
    chromium.open(&world.origins[0], "/");
    chromium.click_and_wait_for_page("main a[href='/stations']");
    chromium.wait_for_text_on_page("暂存区已满");
    chromium.note_accessibility_and_js_faults("stations-of-a-bad-day");

    // The cluster is away. Cameras come and leave all the same; then the power fails, and they do not come back.
    let nodes = ["n1", "n2", "n3"];
    cluster.run_dev_verb_on_nodes("stop", &nodes);
    (13..=18).for_each(|camera| east.plug_card(camera, &script.card_folder(camera)));
    (22..=25).for_each(|camera| west.plug_card(camera - 20, &script.card_folder(camera)));
    (13..=18).for_each(|bay| drop(east.wait_for_bay_summary(bay, "spooled 0/2 -0")));
    (2..=5).for_each(|bay| drop(west.wait_for_bay_summary(bay, "spooled 0/2 -0")));
    wait_for("the word of the outage", || east.status()["connected"] == false);
    let seen = [
        (1, "trouble", "拔出"),
        (3, "sealed", "王磊"),
        (13, "spooled", "尚未入库"),
        (19, "idle", "空闲"),
        (20, "trouble", "请联系保管人"),
    ];
    assert_wall_shows(&chromium, &east, "wall-in-an-outage", &seen);
    (2..=17).for_each(|bay| east.pull_card(bay));
    fs::remove_file(east.path("bays/7.json")).expect("removes");
    east.kill();
    shim.cut_power("east", Loss::All, &mut Random::new(1));
    east.start();
    east.wait_for_bay_summary(18, "spooled 0/2 -0");
    cluster.start_nodes_until_healthy();
    east.wait_for_bay_summary(18, "sealed 2/2 -2");
    (2..=5).for_each(|bay| drop(west.wait_for_bay_summary(bay, "sealed 2/2 -2")));
    wait_for("the backlog", || east.status()["backlog_files"] == 0);
    assert!(script.recordings.iter().filter(|one| (13..=17).contains(&one.camera)).all(|one| one.path.exists()));

    // Camera 19 changes hands with its recordings on it. Camera 13 comes back at the other station, and camera 1 at its own.
    run_for_json(cluster, "--as 王磊 device hand-over DSJ-19 --to 赵敏 --un-ingested 2");
    run_for_json(cluster, "--as 赵敏 device accept DSJ-19");
    script.record(19, OFFICERS[1], start_of_next_second(), 1);
    west.pull_card(2);
    west.wait_for_bay_summary(2, "idle 0/0 -0");
    west.plug_card(2, &script.card_folder(13));
    [(1, 1), (19, 19), (3, 20)].into_iter().for_each(|(bay, camera)| east.plug_card(bay, &script.card_folder(camera)));
    assert_eq!(east.wait_for_bay_summary(19, "sealed 3/3 -3")["officer"], "赵敏");
    [(&east, 1), (&east, 3), (&west, 2)]
        .into_iter()
        .for_each(|(dock, bay)| drop(dock.wait_for_bay_summary(bay, "sealed 2/2 -2")));
    assert_wall_shows(&chromium, &east, "wall-in-the-evening", &[(1, "sealed", "已入库"), (19, "sealed", "赵敏")]);

    assert_day_outcome(&script, &[&east, &west], morning);
    assert!(
        stick.join("家/生日.wav").exists()
            && (1..=25).all(|camera| script.card_folder(camera).join("wifi.ini").exists())
    );
    chromium.open(&east.wall_url(), "/en");
    east.kill();
    chromium.wait_until_js_true("document.querySelector('#stale').checkVisibility()");
    drop(chromium.take_browser_errors());
    chromium.close_asserting_no_faults();
}

fn assert_day_outcome(script: &Script<'_>, docks: &[&Dock<'_>], morning: UnixMillis) {
    let cluster = script.cluster;
    let items = run_for_rows(cluster, "item list --limit 1000");
    assert_eq!(
        items.len(),
        script.recordings.len(),
        "nothing is doubled, and nothing of the stick or the wrong reading is kept"
    );
    let mut officers = BTreeMap::new();
    for officer in OFFICERS {
        let visits = run_for_rows(cluster, &format!("--as {officer} activity proposed"));
        assert_eq!(
            (visits.len(), &visits[0]["start"]),
            (1, &Value::from(morning.to_string())),
            "the fast clock is corrected: {visits:#?}"
        );
        officers.extend(visits[0]["items"].as_array().expect("items").iter().map(|item| (item.to_string(), officer)));
    }
    for one in &script.recordings {
        let digest = blake3::hash(&one.bytes).to_string();
        let item = items.iter().find(|item| item["blake3"] == digest.as_str()).expect("it is sealed bit for bit");
        let found = (item["device"].as_str(), item["recorded_start"].as_str(), officers.get(&item["item"].to_string()));
        assert_eq!(found, (Some(&*format!("DSJ-{}", one.camera)), Some(&*one.start.to_string()), Some(&one.officer)));
        let stays = [2, 14, 15, 16, 17, 21].contains(&one.camera);
        assert_eq!((one.path.exists(), was_cleared(cluster, item)), (stays, !stays), "{}", one.path.display());
        let copy = cluster.scratch_path("again.wav");
        write_file_with_parents(&copy, &one.bytes);
        let verifies = |receipts: &Path| {
            cluster
                .build_command(&["verify", "--receipts"])
                .args([receipts, &copy])
                .output()
                .expect("runs")
                .status
                .success()
        };
        assert!(docks.iter().any(|dock| verifies(&dock.path("state/receipts"))), "{}", one.path.display());
    }
}
