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
use crate::console::chromium::{Chromium, either};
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
    chromium.close();
}

fn an_officer_uploads_and_labels(desk: &mut Desk<'_>) -> String {
    let (world, chromium) = (desk.world, desk.chromium);
    let hostile = world.cluster.path("<img src=x onerror=alert(1)>\u{202e}4pm.jpg");
    fs::write(&hostile, "").expect("writes");
    let files = format!("{}\n{}", film(world).display(), hostile.display());
    let link = |is_down: bool, bytes_per_second: i32| {
        let link =
            json!({ "offline": is_down, "latency": 0, "downloadThroughput": -1, "uploadThroughput": bytes_per_second });
        chromium.devtools("Network.emulateNetworkConditions", &link);
    };
    desk.sit("recorder", "/upload", &|| {
        chromium.fill("#files", &files);
        chromium.click("option[value=D1]");
        chromium.fill("[name='label.officer']", "韩立群");
        chromium.until("!start.disabled");
        chromium.says("<img src=x onerror=alert(1)>\u{fffd}4pm.jpg");
        chromium.devtools("Network.enable", &json!({}));
        link(false, 20_000);
        chromium.click("#start");
        chromium.until("list.innerText.includes(list.dataset.sends) && finished.hidden");
        chromium.look("story-upload-under-way");
        link(true, -1);
        chromium.until("list.innerText.includes(list.dataset.again)");
        link(false, -1);
        chromium.until("!finished.hidden");
        chromium.look("story-upload-done");
        chromium.follow("#receipts");
        chromium.look("story-upload-receipts");
        chromium.follow("td a[href^='/items/']");
        chromium.follow("a[href$='/label']");
        chromium.fill("[name='label.content']", "占道经营现场检查");
        chromium.look("story-label");
        chromium.follow(GO);
    });
    let item = chromium.value("location.pathname.split('/')[2]").as_str().expect("an item").to_owned();
    let shown = world.cluster.json(&["item", "show", &item]);
    assert_eq!(shown["labels"], json!({ "officer": "韩立群", "content": "占道经营现场检查" }));
    assert_eq!([&shown["sent_by"], &shown["recorded_end"]], ["recorder", "2026-03-01T09:35:00.000+08:00"]);
    item
}

fn a_copy_is_asked_for_signed_and_downloaded(desk: &mut Desk<'_>, item: &str) {
    let (world, chromium) = (desk.world, desk.chromium);
    desk.sit("legal", "/items?q=zdjy", &|| {
        chromium.follow(&format!("a[href='/items/{item}']"));
        chromium.follow("a[href^='/requests/new']");
        chromium.follow("main a[href*='act=copy']");
        chromium.fill("[name=reason]", "行政复议答复");
        chromium.look("story-ask");
        chromium.illustrate("ask");
        chromium.follow(GO);
    });
    desk.sit("head", "/", &|| {
        chromium.follow("main a[href='/requests/REQ-1']");
        chromium.follow("a[href$='/approve']");
        chromium.look("story-sign");
        chromium.illustrate("sign");
        chromium.follow(SIGN);
    });
    desk.sit("archivist", "/requests/REQ-1", &|| {
        chromium.follow("a[href='/copy/REQ-1']");
        chromium.follow(GO);
        chromium.look("story-download");
        chromium.illustrate("download");
        let copy = format!("D1_20260301T093000_{CLIP}");
        for (link, name) in [("original/0", &*copy), ("receipt/0", &format!("{copy}.receipt")), ("sums", "SHA256SUMS")]
        {
            chromium.click(&format!("a[href$='/{link}']"));
            wait_for(name, || chromium.downloads().join(name).metadata().is_ok_and(|file| file.len() > 0));
        }
        let checked = Command::new("sha256sum").args(["-c", "SHA256SUMS"]).current_dir(chromium.downloads()).output();
        assert!(checked.expect("runs").status.success());
        let copy = chromium.downloads().join(copy);
        assert!(fs::read(&copy).expect("reads") == fs::read(world.cluster.path(CLIP)).expect("reads"));
        world.cluster.done(&["verify", copy.to_str().expect("UTF-8")]);
        chromium.follow("form[action$='complete=yes'] button");
    });
    assert!(
        world.history(item).ends_with(&["copy-out.begin archivist".to_owned(), "session.end archivist".to_owned()])
    );
}

fn a_disposal_is_refused_and_later_done(desk: &mut Desk<'_>, item: &str) {
    let (world, chromium, batch) = (desk.world, desk.chromium, "/disposals/DSP-1");
    desk.sit("archivist", &format!("/disposals/new?item={item}"), &|| {
        chromium.fill("[name=basis]", "保存期限届满");
        chromium.follow(GO);
        chromium.says("视音频记录保存期限不少于6个月");
        chromium.look("story-disposal-refused");
        world.let_pass(3 * 365);
        chromium.follow(GO);
        chromium.says("DSP-1");
    });
    world.let_pass(8);
    desk.sit("legal", batch, &|| {
        chromium.look("story-disposal-waits");
        chromium.illustrate("disposal");
        chromium.follow("a[href$='/approve']");
        chromium.follow(SIGN);
    });
    desk.sit("head", batch, &|| {
        chromium.follow("a[href$='/approve']");
        // The second signature is taken to the other console, where one touch logs in.
        chromium.until(&format!("location.origin === '{}'", world.origins[1]));
        chromium.follow(SIGN);
        chromium.look("story-disposal-sign");
        chromium.follow(SIGN);
    });
    desk.sit("custodian", batch, &|| {
        chromium.follow("a[href$='/execute']");
        chromium.click("[name=first] [value=inspector]");
        chromium.click("[name=second] [value=unit-head]");
        chromium.follow(GO);
        chromium.follow(SIGN);
        chromium.look("story-disposal-done");
    });
    assert!(world.cluster.refused(3, &["item", "show", item]).contains("is already disposed of"));
    world.visitor("legal").get("/requests/REQ-1").ok();
    // Refusals are recorded in their order, so this one comes after any of the page.
    world.cluster.refused(3, &["--as", "station", "item", "explain", item]);
    let history = || world.cluster.json(&["item", "history", item]).to_string();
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
    head.submit(head.get("/login").says("向法院移送案件"), "选一个身份", &[("who", "head")]).ok().says("REQ-");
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
    let item = world.cluster.ingest(&film(&world))["item"].as_str().expect("an item").to_owned();
    chromium.take_over(&world.with_passkey("legal"));
    chromium.open(&world.origins[0], &format!("/view/{item}"));
    chromium.fill("[name=reason]", "案审 147 号");
    chromium.follow(GO);
    chromium.click("#play");
    chromium.until("footage.duration === 300 && footage.videoWidth === 320 && footage.currentTime > 0.5");
    let shown_icons = "[...play.querySelectorAll('.icon')].map(it => it.getBBox().width > 0).join()";
    chromium.until(&format!("{shown_icons} === 'false,true'"));
    chromium.click("[data-skip='10']");
    chromium.fill("#play", "m");
    chromium.until("footage.paused && footage.currentTime > 10");
    chromium.fill("#mark [name=words]", "出示执法证件");
    chromium.click("#mark button");
    chromium.says("出示执法证件");
    chromium.until("footage.currentTime >= 10 && footage.readyState > 2");
    chromium.look("story-player");
    chromium.illustrate("player");

    let (paused, watermark) = (Instant::now(), chromium.text(".watermark > span"));
    assert!(watermark.starts_with("legal "), "{watermark}");
    chromium.in_another_tab(&|| ops_sees_a_node_die_and_its_repair(&world, &chromium));
    // The pause itself is what is tested: it is longer than a console waits for a page that says nothing.
    thread::sleep(strongroom_testkit::timing().of(PAUSE).saturating_sub(paused.elapsed()));
    chromium.until(&format!("document.querySelector('.watermark > span').innerText > '{watermark}'"));
    // A click lands in the middle of the bar.
    chromium.click("#seek");
    chromium.until("footage.currentTime > 140 && !footage.seeking");
    let middle = chromium.value("footage.currentTime");
    chromium.click("#play");
    chromium.until(&format!("footage.currentTime > {middle} + 1 && !footage.error"));
    // Not only from what the browser had read ahead.
    chromium.value("footage.src += '?anew'");
    chromium.until("footage.currentSrc.endsWith('anew') && footage.readyState > 2");

    let has_ended = || world.history(&item).contains(&"session.end legal".to_owned());
    assert!(!has_ended());
    chromium.open(&world.origins[0], "/");
    wait_for("the end of the view with its page", has_ended);
    chromium.close();
}

fn ops_sees_a_node_die_and_its_repair(world: &World, chromium: &Chromium) {
    let sees = |zh: &str, en: &str| {
        let words = either(zh, en);
        wait_for(words, || {
            chromium.open(&world.origins[1], "/health?still=yes");
            chromium.text("main").contains(words)
        });
    };
    chromium.open(&world.origins[1], "/login");
    chromium.follow("button[value=ops]");
    sees("没有等待修复的内容", "Nothing waits for repair");
    assert!(!chromium.text("main").contains(CLIP));
    world.cluster.on("kill", &["n1"]);
    sees("无法连接", "unreachable");
    sees("不要停这些机房区域：d2、d3", "Do not switch off these districts now: d2, d3");
    wait_for("the loss", || world.cluster.run(&["cluster", "lost", "n1", "--reason", "a test"]).status.success());
    sees("个卷等待迁移", "Volumes that wait to be moved");
    chromium.look("story-node-lost");
    world.visitor("ops").get("/").says("机器需要处理").says("节点 n1 已灭失");
    world.cluster.done(&["dev", "add-node", "--district", "d1", "--dir", &world.cluster.dir()]);
    sees("没有等待修复的内容", "Nothing waits for repair");
    chromium.look("story-node-repaired");
    // On a busy machine a node that runs may be silent for a moment, too.
    wait_for("one silent node", || {
        let samples = world.cluster.json(&["cluster", "samples"]);
        samples.as_array().and_then(|all| all.last()).expect("now")["silent_nodes"] == 1
    });
    wait_for("a sample that a node has kept", || !world.cluster.json(&["cluster", "samples"])[1].is_null());
}

/// One PC, at which people sit down in turn, each with their own USB key.
struct Desk<'a> {
    world: &'a World,
    chromium: &'a Chromium,
    keys: BTreeMap<&'static str, Vec<Value>>,
}

impl Desk<'_> {
    /// Logs in on the way to `path`, and works there. Who has no passkey yet gets one first.
    fn sit(&mut self, who: &'static str, path: &str, work: &dyn Fn()) {
        let (world, chromium, is_new) = (self.world, self.chromium, !self.keys.contains_key(who));
        if !self.keys.is_empty() {
            chromium.open(&world.origins[0], "/keys");
            chromium.follow("form[action='/logout'] button");
        }
        chromium.with_key(self.keys.entry(who).or_default(), &mut || {
            if is_new {
                enrol(world, chromium, who);
            }
            chromium.open(&world.origins[0], path);
            chromium.follow(SIGN);
            work();
        });
    }
}

fn enrol(world: &World, chromium: &Chromium, who: &str) {
    let invited = world.cluster.json(&["--as", "security", "passkey", "invite", who]);
    chromium.open(&world.origins[0], "/enrol");
    chromium.fill("[name=code]", invited["invitation"].as_str().expect("a code"));
    chromium.fill("[name=name]", "USB");
    for (step, button) in [GO, "form[data-make] button", SIGN].into_iter().enumerate() {
        chromium.follow(button);
        if who == "recorder" {
            chromium.look(&format!("story-enrol-{step}"));
        }
    }
    world.cluster.done(&["--as", "security", "passkey", "register", who, &chromium.text("#check-code")]);
    world.cluster.done(&["--as", "head", "passkey", "confirm", who, &chromium.text("#check-code")]);
}

/// Five minutes in four chunks, with `moov` at the end as recorders write it.
fn film(world: &World) -> PathBuf {
    let path = world.cluster.path(CLIP);
    let words = "-nostdin -f lavfi -i testsrc=size=320x180:rate=5:duration=300 -c:v libx264 -preset ultrafast -g 10 \
        -pix_fmt yuv420p -b:v 400k -maxrate 400k -bufsize 400k -x264-params filler=1";
    let made = Command::new("ffmpeg").args(words.split(' ')).arg(&path).output();
    assert!(made.expect("ffmpeg: scripts/bootstrap.sh --test").status.success());
    assert!(path.metadata().expect("a film").len() > 12 << 20);
    path
}
