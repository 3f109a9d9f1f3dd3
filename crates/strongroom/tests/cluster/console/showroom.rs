//! The showroom of `dev up --showroom`: what a first visitor finds, and the three stories of its first page, in Chromium.

use std::path::PathBuf;
use std::process::Command;

use strongroom_testkit::{Cluster, Shape, wait_for};
use strongroom_types::Role;

use crate::BINARY;
use crate::console::chromium::{Chromium, either};
use crate::console::stories::GO;
use crate::console::world::World;

/// Fills in what a form requires and a visitor makes up.
const FILL: &str = "[...document.querySelectorAll('main [required]')].filter(field => !field.value).map(field => \
    field.options ? field.selectedIndex = 1 : field.value = 'C-17').length";

#[test]
fn the_showroom_has_work_for_every_role_and_its_three_stories_can_be_played() {
    let profile = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../profiles/xiamen-chengguan.toml");
    let world = World::up_with(Some(profile), &["--showroom"]);
    for role in Role::ALL.into_iter().filter(|role| role.is_person()) {
        let inbox = world.cluster.json(&["--as", role.name(), "inbox"]).to_string();
        assert!(inbox.contains("\"kind\""), "{role}: {inbox}");
    }
    let items = world.cluster.json(&["item", "list"]);
    assert!(items.to_string().contains("MARKED_IMPORTANT") && !items.to_string().contains("CLOCK"), "{items:#}");
    world.cluster.done(&["dev", "up", "--dir", &world.cluster.dir(), "--showroom"]);
    assert_eq!(world.cluster.json(&["item", "list"]), items, "a second start adds nothing");

    let chromium = Chromium::start();
    chromium.open(&world.origins[0], "/");
    chromium.look("showroom");
    let step = |story: u32, step: u32| {
        chromium.open(&world.origins[0], "/login");
        chromium.follow(&format!(".story:nth-of-type({story}) form:nth-of-type({step}) button"));
    };
    step(1, 1);
    two_cameras_play_together(&chromium);
    a_case_goes_to_a_court(&world, &chromium, &|number| step(2, number));

    step(3, 1);
    send(&chromium);
    chromium.follow(GO);
    step(3, 2);
    send(&chromium);
    chromium.says(either("暂缓销毁 C-17 有效", "hold C-17"));
    assert_eq!(world.cluster.json(&["disposal", "list"]), serde_json::json!([]));
    chromium.close();
}

#[test]
fn a_cluster_under_another_profile_becomes_no_showroom() {
    let cluster = Cluster::up(BINARY, Shape { nodes: 3, scheme: "1+2", ..Shape::default() });
    assert!(cluster.refused(2, &["dev", "up", "--dir", &cluster.dir(), "--showroom"]).contains("another profile"));
    assert_eq!(cluster.json(&["item", "list"]), serde_json::json!([]));
    let places = cluster.json(&["dev", "up", "--dir", &cluster.dir()]);
    assert!(!World::of(cluster, &places).stranger().get("/login").ok().html().contains("story"));
}

fn two_cameras_play_together(chromium: &Chromium) {
    chromium.follow("button[formaction^='/review/visit/']");
    chromium.fill("[name=reason]", either("核对现场情况", "checking the visit"));
    chromium.follow(GO);
    chromium.click("#cameras [type=checkbox]:not(:disabled)");
    let films = "[...document.querySelectorAll('video')]";
    chromium.until(&format!("{films}.filter(it => it.currentTime > 2 && it.webkitAudioDecodedByteCount).length === 2"));
    // On a slow machine the film may have ended by now, and the picture must have the same buttons either way.
    chromium.value("footage.pause()");
    chromium.until(&format!("{films}.every(it => it.paused)"));
    chromium.illustrate("review");
}

fn a_case_goes_to_a_court(world: &World, chromium: &Chromium, step: &dyn Fn(u32)) {
    step(1);
    send(chromium);
    step(2);
    for link in ["a[href='/requests/REQ-4']", "a.sign", "button.sign"] {
        chromium.follow(link);
    }
    step(3);
    chromium.follow("a[href='/package/REQ-4']");
    send(chromium);
    chromium.click("a[href$='.zip']");
    let (zip, unpacked) = (chromium.downloads().join("REQ-4.zip"), world.cluster.path("unpacked"));
    wait_for("the download", || zip.metadata().is_ok_and(|file| file.len() > 0));
    let unzip = Command::new("python3").args(["-m", "zipfile", "-e"]).arg(zip).arg(&unpacked).status();
    assert!(unzip.expect("python3 runs").success());
    assert_eq!(world.cluster.json(&["verify", unpacked.to_str().expect("UTF-8")])[0]["trust"], "trusted");
}

fn send(chromium: &Chromium) {
    chromium.value(FILL);
    chromium.follow(GO);
}
