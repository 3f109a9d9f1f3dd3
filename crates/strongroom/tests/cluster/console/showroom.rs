//! The showroom of `dev up --showroom`: what a first visitor finds, and the three stories of its first page, in Chromium.

use std::path::PathBuf;
use std::process::Command;

use strongroom_testkit::{Cluster, Shape, wait_for};
use strongroom_types::Role;

use crate::BINARY;
use crate::console::chromium::{Chromium, pick_by_language};
use crate::console::stories::GO;
use crate::console::world::World;

/// Fills in what a form requires and a visitor makes up.
const FILL: &str = "[...document.querySelectorAll('main [required]')].filter(field => !field.value).map(field => \
    field.options ? field.selectedIndex = 1 : field.value = 'C-17').length";

#[test]
fn the_showroom_has_work_for_every_role_and_its_three_stories_can_be_played() {
    let profile = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../profiles/xiamen-chengguan.toml");
    let world = World::up_with_profile_and_options(Some(profile), &["--showroom"]);
    for role in Role::ALL.into_iter().filter(|role| role.is_person()) {
        let inbox = world.cluster.run_for_json(&["--as", role.name(), "inbox"]).to_string();
        assert!(inbox.contains("\"kind\""), "{role}: {inbox}");
    }
    let items = world.cluster.run_for_json(&["item", "list"]);
    assert!(items.to_string().contains("MARKED_IMPORTANT") && !items.to_string().contains("CLOCK"), "{items:#}");
    world.cluster.run_expecting_success(&["dev", "up", "--dir", &world.cluster.dir(), "--showroom"]);
    assert_eq!(world.cluster.run_for_json(&["item", "list"]), items, "a second start adds nothing");

    world.anonymous_visitor().get("/login").assert_says("以法制部门案审人员身份进入");
    let chromium = Chromium::start();
    chromium.open(&world.origins[0], "/");
    chromium.note_accessibility_and_js_faults("showroom");
    let step = |story: u32, step: u32| {
        chromium.open(&world.origins[0], "/login");
        chromium.click_and_wait_for_page(&format!(".story:nth-of-type({story}) form:nth-of-type({step}) button"));
    };
    step(1, 1);
    two_cameras_play_together(&chromium);
    a_case_goes_to_a_court(&world, &chromium, &|number| step(2, number));

    step(3, 1);
    autofill_and_submit_form(&chromium);
    chromium.click_and_wait_for_page(GO);
    step(3, 2);
    autofill_and_submit_form(&chromium);
    chromium.wait_for_text_on_page(pick_by_language("暂缓销毁 C-17 有效", "hold C-17"));
    assert_eq!(world.cluster.run_for_json(&["disposal", "list"]), serde_json::json!([]));
    chromium.close_asserting_no_faults();
}

#[test]
fn a_cluster_under_another_profile_becomes_no_showroom() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 3, scheme: "1+2", ..Shape::default() });
    assert!(
        cluster
            .run_expecting_failure(2, &["dev", "up", "--dir", &cluster.dir(), "--showroom"])
            .contains("another profile")
    );
    assert_eq!(cluster.run_for_json(&["item", "list"]), serde_json::json!([]));
    let places = cluster.run_for_json(&["dev", "up", "--dir", &cluster.dir()]);
    assert!(
        !World::from_cluster_and_dev_up_answer(cluster, &places)
            .anonymous_visitor()
            .get("/login")
            .assert_ok()
            .html()
            .contains("story")
    );
}

fn two_cameras_play_together(chromium: &Chromium) {
    chromium.click_and_wait_for_page("button[formaction^='/review/visit/']");
    chromium.fill("[name=reason]", pick_by_language("核对现场情况", "checking the visit"));
    chromium.click_and_wait_for_page(GO);
    chromium.click("#cameras [type=checkbox]:not(:disabled)");
    let films = "[...document.querySelectorAll('video')]";
    chromium.wait_until_js_true(&format!(
        "{films}.filter(it => it.currentTime > 2 && it.webkitAudioDecodedByteCount).length === 2"
    ));
    // On a slow machine the film may have ended by now, and the picture must have the same buttons either way.
    chromium.evaluate_js("footage.pause()");
    chromium.wait_until_js_true(&format!("{films}.every(it => it.paused)"));
    chromium.compare_with_manual_picture("review");
}

fn a_case_goes_to_a_court(world: &World, chromium: &Chromium, step: &dyn Fn(u32)) {
    step(1);
    autofill_and_submit_form(chromium);
    step(2);
    chromium.click_and_wait_for_page("a[href='/requests/REQ-4']");
    chromium.click_and_wait_for_page("a.sign");
    chromium.wait_until_js_true("document.querySelectorAll('button.shot canvas[data-state=shown]').length === 2");
    chromium.click_and_wait_for_page("button.sign");
    step(3);
    chromium.click_and_wait_for_page("a[href='/package/REQ-4']");
    autofill_and_submit_form(chromium);
    chromium.click("a[href$='.zip']");
    let (zip, unpacked) = (chromium.downloads_folder().join("REQ-4.zip"), world.cluster.scratch_path("unpacked"));
    wait_for("the download", || zip.metadata().is_ok_and(|file| file.len() > 0));
    let unzip = Command::new("python3").args(["-m", "zipfile", "-e"]).arg(zip).arg(&unpacked).status();
    assert!(unzip.expect("python3 runs").success());
    assert_eq!(world.cluster.run_for_json(&["verify", unpacked.to_str().expect("UTF-8")])[0]["trust"], "trusted");
}

fn autofill_and_submit_form(chromium: &Chromium) {
    chromium.evaluate_js(FILL);
    chromium.click_and_wait_for_page(GO);
}
