//! What people do in a day, in Chromium. They find their way by links and buttons, so the stories run in either language.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use strongroom_testkit::wait_for;

use crate::BINARY;
use crate::console::chromium::{Chromium, pick_by_language};
use crate::console::visitor::Visitor;
use crate::console::world::World;

pub(super) const GO: &str = "main form[method=post] button.go";
pub(super) const SIGN: &str = "form[data-sign] button";
const CLIP: &str = "20260301-093000.mp4";
const PAUSE: Duration = Duration::from_secs(120);

#[test]
fn a_recording_is_uploaded_handed_out_and_years_later_disposed_of() {
    let (world, chromium) = (World::up(), Chromium::start());
    let mut desk = Desk { world: &world, chromium: &chromium, keys: BTreeMap::new() };
    let item = an_officer_uploads_and_labels(&mut desk);
    a_copy_is_asked_for_signed_and_downloaded(&mut desk, &item);
    a_disposal_is_refused_and_later_done(&mut desk, &item);
    chromium.close_asserting_no_faults();
}

fn an_officer_uploads_and_labels(desk: &mut Desk<'_>) -> String {
    let (world, chromium) = (desk.world, desk.chromium);
    let hostile = world.cluster.scratch_path("<img src=x onerror=alert(1)>\u{202e}4pm.jpg");
    fs::write(&hostile, "").expect("writes");
    let files = format!("{}\n{}", make_five_minute_film(world).display(), hostile.display());
    let link = |is_down: bool, bytes_per_second: i32| {
        let link =
            json!({ "offline": is_down, "latency": 0, "downloadThroughput": -1, "uploadThroughput": bytes_per_second });
        chromium.send_devtools_command("Network.emulateNetworkConditions", &link);
    };
    desk.log_in_and_work("recorder", "/upload", &|| {
        chromium.fill("#files", &files);
        chromium.click("option[value=D1]");
        chromium.fill("[name='label.officer']", "韩立群");
        chromium.wait_until_js_true("!start.disabled");
        chromium.wait_for_text_on_page("<img src=x onerror=alert(1)>\u{fffd}4pm.jpg");
        chromium.send_devtools_command("Network.enable", &json!({}));
        link(false, 20_000);
        chromium.click("#start");
        chromium.wait_until_js_true("list.innerText.includes(list.dataset.sends) && finished.hidden");
        chromium.note_accessibility_and_js_faults("story-upload-under-way");
        link(true, -1);
        chromium.wait_until_js_true("list.innerText.includes(list.dataset.again)");
        link(false, -1);
        chromium.wait_until_js_true("!finished.hidden");
        chromium.note_accessibility_and_js_faults("story-upload-done");
        chromium.click_and_wait_for_page("#receipts");
        chromium.note_accessibility_and_js_faults("story-upload-receipts");
        chromium.click_and_wait_for_page("td a[href^='/items/']");
        chromium.click_and_wait_for_page("a[href$='/label']");
        chromium.fill("[name='label.content']", "占道经营现场检查");
        chromium.note_accessibility_and_js_faults("story-label");
        chromium.click_and_wait_for_page(GO);
    });
    let item = chromium.evaluate_js("location.pathname.split('/')[2]").as_str().expect("an item").to_owned();
    let shown = world.cluster.run_for_json(&["item", "show", &item]);
    assert_eq!(shown["labels"], json!({ "officer": "韩立群", "content": "占道经营现场检查" }));
    assert_eq!([&shown["sent_by"], &shown["recorded_end"]], ["recorder", "2026-03-01T09:35:00.000+08:00"]);
    item
}

fn a_copy_is_asked_for_signed_and_downloaded(desk: &mut Desk<'_>, item: &str) {
    let (world, chromium) = (desk.world, desk.chromium);
    desk.log_in_and_work("legal", "/items?q=zdjy", &|| {
        chromium.click_and_wait_for_page(&format!("a[href='/items/{item}']"));
        chromium.click_and_wait_for_page("a[href^='/requests/new']");
        chromium.click_and_wait_for_page("main a[href*='act=copy']");
        chromium.fill("[name=reason]", "行政复议答复");
        chromium.note_accessibility_and_js_faults("story-ask");
        chromium.compare_with_manual_picture("ask");
        chromium.click_and_wait_for_page(GO);
    });
    desk.log_in_and_work("head", "/", &|| {
        chromium.click_and_wait_for_page("main a[href='/requests/REQ-1']");
        chromium.click_and_wait_for_page("a[href$='/approve']");
        chromium.note_accessibility_and_js_faults("story-sign");
        chromium.compare_with_manual_picture("sign");
        chromium.click_and_wait_for_page(SIGN);
    });
    desk.log_in_and_work("archivist", "/requests/REQ-1", &|| {
        chromium.click_and_wait_for_page("a[href='/copy/REQ-1']");
        chromium.click_and_wait_for_page(GO);
        chromium.note_accessibility_and_js_faults("story-download");
        chromium.compare_with_manual_picture("download");
        let copy = format!("D1_20260301T093000_{CLIP}");
        for (link, name) in [("original/0", &*copy), ("receipt/0", &format!("{copy}.receipt")), ("sums", "SHA256SUMS")]
        {
            chromium.click(&format!("a[href$='/{link}']"));
            wait_for(name, || chromium.downloads_folder().join(name).metadata().is_ok_and(|file| file.len() > 0));
        }
        let checked =
            Command::new("sha256sum").args(["-c", "SHA256SUMS"]).current_dir(chromium.downloads_folder()).output();
        assert!(checked.expect("runs").status.success());
        let copy = chromium.downloads_folder().join(copy);
        assert!(fs::read(&copy).expect("reads") == fs::read(world.cluster.scratch_path(CLIP)).expect("reads"));
        world.cluster.run_expecting_success(&["verify", copy.to_str().expect("UTF-8")]);
        chromium.click_and_wait_for_page("form[action$='complete=yes'] button");
    });
    assert!(
        world
            .acts_done_to_item(item)
            .ends_with(&["copy-out.begin archivist".to_owned(), "session.end archivist".to_owned()])
    );
}

fn a_disposal_is_refused_and_later_done(desk: &mut Desk<'_>, item: &str) {
    let (world, chromium, batch) = (desk.world, desk.chromium, "/disposals/DSP-1");
    desk.log_in_and_work("archivist", &format!("/disposals/new?item={item}"), &|| {
        chromium.fill("[name=basis]", "保存期限届满");
        chromium.click_and_wait_for_page(GO);
        chromium.wait_for_text_on_page("视音频记录保存期限不少于6个月");
        chromium.note_accessibility_and_js_faults("story-disposal-refused");
        world.advance_clock_days(3 * 365);
        chromium.click_and_wait_for_page(GO);
        chromium.wait_for_text_on_page("DSP-1");
    });
    world.advance_clock_days(8);
    desk.log_in_and_work("legal", batch, &|| {
        chromium.note_accessibility_and_js_faults("story-disposal-waits");
        chromium.compare_with_manual_picture("disposal");
        chromium.click_and_wait_for_page("a[href$='/approve']");
        chromium.click_and_wait_for_page(SIGN);
    });
    desk.log_in_and_work("head", batch, &|| {
        chromium.click_and_wait_for_page("a[href$='/approve']");
        // The second signature is taken to the other console, where one touch logs in.
        chromium.wait_until_js_true(&format!("location.origin === '{}'", world.origins[1]));
        chromium.click_and_wait_for_page(SIGN);
        chromium.note_accessibility_and_js_faults("story-disposal-sign");
        chromium.click_and_wait_for_page(SIGN);
    });
    desk.log_in_and_work("custodian", batch, &|| {
        chromium.click_and_wait_for_page("a[href$='/execute']");
        chromium.click("[name=first] [value=inspector]");
        chromium.click("[name=second] [value=unit-head]");
        chromium.click_and_wait_for_page(GO);
        chromium.click_and_wait_for_page(SIGN);
        chromium.note_accessibility_and_js_faults("story-disposal-done");
    });
    assert!(world.cluster.run_expecting_failure(3, &["item", "show", item]).contains("is already disposed of"));
    world.logged_in_visitor("legal").get("/requests/REQ-1").assert_ok();
    // Refusals are recorded in their order, so this one comes after any of the page.
    world.cluster.run_expecting_failure(3, &["--as", "station", "item", "explain", item]);
    let history = || world.cluster.run_for_json(&["item", "history", item]).to_string();
    assert!((0..1000).any(|_| history().contains("item.explain")));
    assert!(!history().contains("item.show"), "reading an old page is no refusal");
}

#[test]
fn at_a_terminal_the_demo_ends_with_a_console_to_click_through_until_ctrl_c() {
    let around = tempfile::tempdir().expect("a folder");
    let stage = around.path().join("demo");
    let line = format!("exec {} --lang en demo --dir {}", BINARY, stage.display());
    let mut terminal = Command::new("script");
    terminal.args(["-qec", &line, "/dev/null"]).env("HOME", around.path()).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut terminal = terminal.spawn().expect("runs");
    let mut lines = BufReader::new(terminal.stdout.take().expect("a pipe")).lines().map_while(Result::ok);
    let told: Vec<_> = lines.by_ref().take_while(|line| !line.contains("Ctrl-C ends it")).collect();
    let origin = told.iter().map(|line| line.trim()).rfind(|line| line.starts_with("http://localhost:"));
    let head = Visitor::new(origin.unwrap_or_else(|| panic!("{told:#?}")), None);
    head.submit(head.get("/login").assert_says("向法院移送案件"), "选一个身份", &[("who", "head")])
        .assert_ok()
        .assert_says("REQ-");
    for words in
        ["hold C-17", "保存期限不少于一年", "✓ The court verifies", "✓ The certificate verifies", "docs/ideas.md"]
    {
        assert!(told.iter().any(|line| line.contains(words)), "{words}: {told:#?}");
    }
    terminal.stdin.as_mut().expect("a pipe").write_all(b"\x03").expect("types Ctrl-C");
    let last: Vec<_> = lines.collect();
    assert!(terminal.wait().expect("ends").success() && !stage.exists(), "{last:#?}");
}

#[test]
fn a_clip_goes_on_after_a_pause_in_which_ops_sees_a_node_die_and_its_repair() {
    let (world, chromium) = (World::up(), Chromium::start());
    let item = world.cluster.ingest(&make_five_minute_film(&world))["item"].as_str().expect("an item").to_owned();
    chromium.adopt_visitor_login(&world.visitor_with_passkey("legal"));
    chromium.open(&world.origins[0], &format!("/view/{item}"));
    chromium.fill("[name=reason]", "案审 147 号");
    chromium.click_and_wait_for_page(GO);
    chromium.click("#play");
    chromium.wait_until_js_true("footage.duration === 300 && footage.videoWidth === 320 && footage.currentTime > 0.5");
    let shown_icons = "[...play.querySelectorAll('.icon')].map(it => it.getBBox().width > 0).join()";
    chromium.wait_until_js_true(&format!("{shown_icons} === 'false,true'"));
    chromium.click("[data-skip='10']");
    chromium.fill("#play", "m");
    chromium.wait_until_js_true("footage.paused && footage.currentTime > 10");
    chromium.fill("#mark [name=words]", "出示执法证件");
    chromium.click("#mark button");
    chromium.wait_for_text_on_page("出示执法证件");
    chromium.wait_until_js_true("footage.currentTime >= 10 && footage.readyState > 2");
    chromium.note_accessibility_and_js_faults("story-player");
    chromium.compare_with_manual_picture("player");

    let (paused, watermark) = (Instant::now(), chromium.element_text(".watermark > span"));
    assert!(watermark.starts_with("legal "), "{watermark}");
    chromium.in_another_tab(&|| ops_sees_a_node_die_and_its_repair(&world, &chromium));
    // The pause itself is what is tested: it is longer than a console waits for a page that says nothing.
    thread::sleep(strongroom_testkit::trial_cluster_timing().scale_duration(PAUSE).saturating_sub(paused.elapsed()));
    chromium.wait_until_js_true(&format!("document.querySelector('.watermark > span').innerText > '{watermark}'"));
    // A click lands in the middle of the bar.
    chromium.click("#seek");
    chromium.wait_until_js_true("footage.currentTime > 140 && !footage.seeking");
    let middle = chromium.evaluate_js("footage.currentTime");
    chromium.click("#play");
    chromium.wait_until_js_true(&format!("footage.currentTime > {middle} + 1 && !footage.error"));
    // Not only from what the browser had read ahead.
    chromium.evaluate_js("footage.src += '?anew'");
    chromium.wait_until_js_true("footage.currentSrc.endsWith('anew') && footage.readyState > 2");

    let has_ended = || world.acts_done_to_item(&item).contains(&"session.end legal".to_owned());
    assert!(!has_ended());
    chromium.open(&world.origins[0], "/");
    wait_for("the end of the view with its page", has_ended);
    chromium.close_asserting_no_faults();
}

fn ops_sees_a_node_die_and_its_repair(world: &World, chromium: &Chromium) {
    let sees = |zh: &str, en: &str| {
        let words = pick_by_language(zh, en);
        wait_for(words, || {
            chromium.open(&world.origins[1], "/health?still=yes");
            chromium.element_text("main").contains(words)
        });
    };
    chromium.open(&world.origins[1], "/login");
    chromium.click_and_wait_for_page("button[value=ops]");
    sees("没有等待修复的内容", "Nothing waits for repair");
    assert!(!chromium.element_text("main").contains(CLIP));
    world.cluster.run_dev_verb_on_nodes("kill", &["n1"]);
    sees("无法连接", "unreachable");
    sees("不要停这些机房区域：d2、d3", "Do not switch off these districts now: d2, d3");
    wait_for("the loss", || world.cluster.run(&["cluster", "lost", "n1", "--reason", "a test"]).status.success());
    sees("个卷等待迁移", "Volumes that wait to be moved");
    chromium.note_accessibility_and_js_faults("story-node-lost");
    world.logged_in_visitor("ops").get("/").assert_says("机器需要处理").assert_says("节点 n1 已灭失");
    world.cluster.run_expecting_success(&["dev", "add-node", "--district", "d1", "--dir", &world.cluster.dir()]);
    sees("没有等待修复的内容", "Nothing waits for repair");
    chromium.note_accessibility_and_js_faults("story-node-repaired");
    // On a busy machine a node that runs may be silent for a moment, too.
    wait_for("one silent node", || {
        let samples = world.cluster.run_for_json(&["cluster", "samples"]);
        samples.as_array().and_then(|all| all.last()).expect("now")["silent_nodes"] == 1
    });
    wait_for("a sample that a node has kept", || !world.cluster.run_for_json(&["cluster", "samples"])[1].is_null());
}

/// One PC, at which people sit down in turn, each with their own USB key.
struct Desk<'a> {
    world: &'a World,
    chromium: &'a Chromium,
    keys: BTreeMap<&'static str, Vec<Value>>,
}

impl Desk<'_> {
    /// Logs in on the way to `path`, and works there. Who has no passkey yet gets one first.
    fn log_in_and_work(&mut self, who: &'static str, path: &str, work: &dyn Fn()) {
        let (world, chromium, is_new) = (self.world, self.chromium, !self.keys.contains_key(who));
        if !self.keys.is_empty() {
            chromium.open(&world.origins[0], "/keys");
            chromium.click_and_wait_for_page("form[action='/logout'] button");
        }
        chromium.run_with_virtual_usb_key(self.keys.entry(who).or_default(), &mut || {
            if is_new {
                enrol_passkey(world, chromium, who);
            }
            chromium.open(&world.origins[0], path);
            chromium.click_and_wait_for_page(SIGN);
            work();
        });
    }
}

fn enrol_passkey(world: &World, chromium: &Chromium, who: &str) {
    let invited = world.cluster.run_for_json(&["--as", "security", "passkey", "invite", who]);
    chromium.open(&world.origins[0], "/enrol");
    chromium.fill("[name=code]", invited["invitation"].as_str().expect("a code"));
    chromium.fill("[name=name]", "USB");
    for (step, button) in [GO, "form[data-make] button", SIGN].into_iter().enumerate() {
        chromium.click_and_wait_for_page(button);
        if who == "recorder" {
            chromium.note_accessibility_and_js_faults(&format!("story-enrol-{step}"));
        }
    }
    world.cluster.run_expecting_success(&[
        "--as",
        "security",
        "passkey",
        "register",
        who,
        &chromium.element_text("#check-code"),
    ]);
    world.cluster.run_expecting_success(&[
        "--as",
        "head",
        "passkey",
        "confirm",
        who,
        &chromium.element_text("#check-code"),
    ]);
}

/// Five minutes in four chunks, with `moov` at the end as recorders write it.
fn make_five_minute_film(world: &World) -> PathBuf {
    let path = world.cluster.scratch_path(CLIP);
    let words = "-nostdin -f lavfi -i testsrc=size=320x180:rate=5:duration=300 -c:v libx264 -preset ultrafast -g 10 \
        -pix_fmt yuv420p -b:v 400k -maxrate 400k -bufsize 400k -x264-params filler=1";
    let made = Command::new("ffmpeg").args(words.split(' ')).arg(&path).output();
    assert!(made.expect("ffmpeg: scripts/bootstrap.sh --test").status.success());
    assert!(path.metadata().expect("a film").len() > 12 << 20);
    path
}
