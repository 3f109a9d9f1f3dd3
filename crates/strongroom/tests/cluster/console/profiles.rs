//! Under each regulation, in Chromium: from an upload to a package that its own page verifies. Then everybody walks
//! the same cluster over HTTP, and presses every button that is offered (`tests/buttons/`): under Xiamen's
//! regulation in `make test-slow`, and under the others in `make console`.

use std::path::{Path, PathBuf};
use std::process::Command;

use strongroom_testkit::{Cluster, Shape, wait_for};

use crate::BINARY;
use crate::console::chromium::{Chromium, console_screens_language};
use crate::console::stories::GO;
use crate::console::world::World;

/// Fills in what a form requires and a test does not care about.
const FILL: &str = "[...document.querySelectorAll('main [required]')].filter(field => !field.value).map(field => \
    field.options ? field.selectedIndex = 1 : field.value = field.list?.options[0]?.value ?? '市中级人民法院').length";
const JARGON: &str = r"document.querySelector('main').innerText.match(/\w@\d|[A-Z]{3,}_[A-Z]+\b|\bU1\b/)?.[0] ?? ''";

#[test]
fn xiamen() {
    run_scenario_for_profile("xiamen-chengguan", "legal transfer head archivist");
}

#[test]
fn qidong() {
    run_scenario_for_profile("qidong-chengguan", "legal transfer head u1-keeper");
}

#[test]
fn twelfth_division() {
    run_scenario_for_profile("shier-shi-zhujian", "unit-head transfer legal head custodian");
}

#[test]
fn neiqiu() {
    run_scenario_for_profile("neiqiu-weijian", "legal transfer head custodian");
}

#[test]
fn civil_air_defence() {
    run_scenario_for_profile("renfang", "legal transfer head custodian");
}

/// The cast is who asks, for what, who approves, and who hands out.
fn run_scenario_for_profile(profile: &str, cast: &str) {
    let file = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(format!("../../profiles/{profile}.toml"));
    let cluster =
        Cluster::start_new(BINARY, Shape { nodes: 3, scheme: "1+2", profile: Some(file), ..Shape::default() });
    run_python_script(&cluster, "matters.py", "staff");
    let places = cluster.run_for_json(&["dev", "up", "--dir", &cluster.dir(), "--samples"]);
    let world = World::from_cluster_and_dev_up_answer(cluster, &places);
    run_transfer_in_browser(&world, profile, cast);
    // A walk takes three times as long as the rest, and most buttons are the same under each profile.
    if profile == "xiamen-chengguan" || console_screens_language().is_some() {
        run_python_script(&world.cluster, "matters.py", "begin");
        run_python_script(&world.cluster, "walk.py", &world.origins[0]);
    }
}

fn run_python_script(cluster: &Cluster, name: &str, argument: &str) {
    let mut command = Command::new("python3");
    command.args(["-B", &format!("{}/../../tests/buttons/{name}", env!("CARGO_MANIFEST_DIR")), argument, BINARY]);
    command.envs(cluster.build_command(&[]).get_envs().filter_map(|(name, value)| Some((name, value?))));
    assert!(command.status().expect("python3 runs").success(), "{name} {argument}");
}

fn run_transfer_in_browser(world: &World, profile: &str, cast: &str) {
    let chromium = Chromium::start();
    let cast: Vec<_> = cast.split(' ').collect();
    let [requester, act, approvers @ .., executor] = &cast[..] else { panic!("a cast") };
    let sit = |who: &str, path: &str| {
        chromium.adopt_visitor_login(&world.logged_in_visitor(who));
        chromium.open(&world.origins[0], path);
    };
    let look = |step: &str| {
        assert_eq!(chromium.evaluate_js(JARGON), "", "{step}");
        // The screens are the same under each profile, but for their words. This one has all steps.
        if profile == "renfang" || console_screens_language().is_some() {
            chromium.note_accessibility_and_js_faults(&format!("profile-{profile}-{step}"));
        } else {
            assert_eq!(chromium.take_browser_errors(), [""; 0], "{step}");
        }
    };
    let path = || chromium.evaluate_js("location.pathname").as_str().expect("a path").to_owned();
    if profile == "renfang" {
        sit("security", "/profile/renfang/settle");
        chromium.click("[name=acts][value=transfer]");
        chromium.evaluate_js(FILL);
        look("0-settle");
        for button in [GO, GO, "button.sign"] {
            chromium.click_and_wait_for_page(button);
        }
        sit("head", "/profile/renfang/proposal");
        chromium.click_and_wait_for_page("a.sign");
        chromium.click_and_wait_for_page("button.sign");
        world.advance_clock_days(2);
    }

    let film = world.cluster.scratch_path("现场.mp4");
    assert!(
        Command::new("ffmpeg")
            .args("-f lavfi -i testsrc=d=1".split(' '))
            .arg(&film)
            .output()
            .expect("runs")
            .status
            .success()
    );
    sit("recorder", "/upload");
    chromium.fill("#files", film.to_str().expect("a path"));
    chromium.click("option[value=D1]");
    chromium.wait_until_js_true("!start.disabled");
    chromium.click("#start");
    chromium.wait_until_js_true("!finished.hidden");
    chromium.click_and_wait_for_page("a.name");
    look("1-item");

    let item = path()["/items/".len()..].to_owned();
    sit(requester, &format!("/requests/new?item={item}&act={act}"));
    chromium.evaluate_js(FILL);
    chromium.click_and_wait_for_page(GO);
    let request = path();
    for approver in approvers {
        sit(approver, &request);
        chromium.click_and_wait_for_page("a.sign");
        look("2-sign");
        chromium.click_and_wait_for_page("button.sign");
    }
    sit(executor, &request);
    look("3-request");
    chromium.click_and_wait_for_page("a[href^='/package/']");
    chromium.evaluate_js(FILL);
    chromium.fill("[name='field.document_no']", "城函〔2026〕7号");
    look("4-package");
    chromium.click_and_wait_for_page(GO);
    assert!(path().ends_with("/files"), "{}", chromium.element_text("main"));
    chromium.wait_until_js_true("!!document.querySelector(\"a[href$='.zip']\")");
    look("5-files");
    chromium.click("a[href$='.zip']");
    let zip = || find_file_by_ending(&chromium.downloads_folder(), ".zip");
    wait_for("the download", || zip().is_some());
    let unpacked = world.cluster.scratch_path("unpacked");
    let unzip =
        Command::new("python3").args(["-m", "zipfile", "-e"]).arg(zip().expect("it came")).arg(&unpacked).status();
    assert!(unzip.expect("python3 runs").success());

    let page = find_file_by_ending(&unpacked, "核验.html").expect("the page");
    chromium.open("file://", page.to_str().expect("a path"));
    chromium.fill("#folder", page.parent().and_then(Path::to_str).expect("a folder"));
    chromium.wait_until_js_true("fingerprint.innerText.length > 0");
    let fingerprint = chromium.element_text("#fingerprint").replace(char::is_whitespace, "");
    chromium.fill("#given", &fingerprint[..24]);
    chromium.wait_until_js_true("document.body.dataset.state === 'trusted'");
    chromium.close_asserting_no_faults();
    if profile == "neiqiu-weijian" {
        let line = ["--as", "legal", "request", "submit", "--act", "copy", "--item", &item, "--reason", "附卷"];
        let submitted = world.cluster.run_for_json(&line);
        let copy = submitted["request"].as_str().expect("an id");
        // This regulation asks for no approval of a copy.
        world.logged_in_visitor("legal").get(&format!("/requests/{copy}")).assert_says("无需审批");
        let folder = world.cluster.scratch_path("slip");
        let to = folder.to_str().expect("a path");
        world.cluster.run_expecting_success(&[
            "--as",
            "legal",
            "form",
            "fill",
            "retrieval-slip",
            copy,
            "--draft",
            "--no-pdf",
            "--to",
            to,
        ]);
        let slip = std::fs::read_to_string(find_file_by_ending(&folder, ".json").expect("the slip")).expect("reads");
        assert!(
            slip.contains("无需审批") && ["已批准", "尚未批准", "主管领导"].iter().all(|word| !slip.contains(word)),
            "{slip}"
        );
    }
}

fn find_file_by_ending(folder: &Path, ending: &str) -> Option<PathBuf> {
    let mut paths = folder.read_dir().ok()?.filter_map(|entry| Some(entry.ok()?.path()));
    paths.find_map(|path| {
        if path.to_string_lossy().ends_with(ending) { Some(path) } else { find_file_by_ending(&path, ending) }
    })
}
