//! The masking desk, with a pointer in Chromium.

use std::cell::Cell;
use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::json;
use strongroom_testkit::wait_for;

use crate::console::chromium::{Chromium, pick_by_language};
use crate::console::playing::SCENE;
use crate::console::visitor::Visitor;
use crate::console::world::World;

const MAKE: &str = "form > .buttons .go";
/// A red face with eyes and a mouth walks through a grey street for a minute. It begins at 45 to 53 % and 40 to 58 %.
const STREET: &str = "color=gray:s=80x45:r=25:d=0.04,noise=alls=70,hue=s=0,scale=640:360,loop=1499:1,setpts=N/25/TB[street];\
    color=red:s=52x64:r=25:d=0.04,format=yuva444p,geq=\
    lum='if(lt(hypot(abs(X-26)-11,Y-24),5)+lt(hypot((X-26)/3,Y-46),3),30,150-Y)':cb=100:cr=200:a='255*lt(hypot((X-26)/26,(Y-32)/32),1)'[face];\
    [street][face]overlay='288+240*sin(t/2)':'144+110*sin(t/1.3)'[out0]";

struct Desk {
    world: World,
    chromium: Chromium,
    archivist: Visitor,
    item: String,
    actions: Cell<u32>,
}

impl Desk {
    fn start_with_generated_film(name: &str, options: &[&str]) -> Self {
        let (world, chromium) = (World::up(), Chromium::start());
        let path = world.cluster.scratch_path(name);
        let made = Command::new("ffmpeg").args(options).arg(&path).output().expect("runs");
        assert!(made.status.success(), "{made:?}");
        let item = world.cluster.ingest(&path)["item"].as_str().expect("an item").to_owned();
        let request = world.cluster.submit_copy_request(&item);
        world.cluster.run_expecting_success(&["--as", "head", "request", "approve", &request]);
        let archivist = world.visitor_with_passkey("archivist");
        chromium.adopt_visitor_login(&archivist);
        chromium.open(&world.origins[0], &format!("/copy/{request}"));
        chromium.click_and_wait_for_page(crate::console::stories::GO);
        chromium.click_and_wait_for_page("a[href$='/edit/0']");
        chromium.wait_until_js_true("film.readyState > 1 && loading.hidden");
        Self { world, chromium, archivist, item, actions: Cell::new(0) }
    }

    fn browser_counting_action(&self) -> &Chromium {
        self.actions.set(self.actions.get() + 1);
        &self.chromium
    }

    /// From one place of an element to another, as parts of its size.
    fn drag(&self, css: &str, from: [f64; 2], to: [f64; 2]) {
        let rectangle = format!("document.querySelector('{css}').getBoundingClientRect()");
        self.browser_counting_action()
            .evaluate_js(&format!("document.querySelector('{css}').scrollIntoView({{ block: 'nearest' }})"));
        let at = |[x, y]: [f64; 2]| {
            self.chromium.evaluate_js(&format!("(r => [r.left + {x} * r.width, r.top + {y} * r.height])({rectangle})"))
        };
        let (from, to) = (at(from), at(to));
        for (kind, at) in [("mousePressed", &from), ("mouseMoved", &to), ("mouseReleased", &to)] {
            let event = json!({ "type": kind, "x": at[0], "y": at[1], "button": "left", "clickCount": 1 });
            self.chromium.send_devtools_command("Input.dispatchMouseEvent", &event);
        }
        self.wait_for_next_frame();
    }

    /// The desk shows a change only in its next frame.
    fn wait_for_next_frame(&self) {
        self.chromium.evaluate_js("new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))");
    }

    fn seek(&self, second: u32) {
        self.chromium.evaluate_js(&format!("(place.value = {second}, place.oninput())"));
        self.wait_for_next_frame();
        self.chromium.wait_until_js_true(&format!(
            "film.currentSrc.includes('at={second}.000') && film.readyState > 1 && loading.hidden"
        ));
    }

    fn derived_items(&self) -> Vec<serde_json::Value> {
        self.world.cluster.run_for_json(&["item", "show", &self.item])["derived_items"]
            .as_array()
            .cloned()
            .unwrap_or_default()
    }

    /// Plays the copy through, seals it, and answers the new item, which both approvers of these tests have then opened.
    fn review_and_seal_copy(&self) -> String {
        self.browser_counting_action().click("[type=checkbox][name=watched]");
        self.chromium.wait_until_js_true("footage.readyState > 1");
        self.chromium
            .evaluate_js("(footage.currentTime = footage.duration - 0.5, footage.playbackRate = 16, footage.play())");
        self.chromium.wait_until_js_true("footage.ended");
        assert_eq!(self.chromium.evaluate_js("keep.disabled"), true, "a jump to the end is no review");
        self.browser_counting_action().click("#unplayed");
        self.chromium.wait_until_js_true("!keep.disabled");
        self.browser_counting_action().click_and_wait_for_page("#keep");
        let made = self.chromium.evaluate_js("location.pathname.split('/')[2]").as_str().expect("an item").to_owned();
        let request = self.world.cluster.submit_copy_request(&made);
        for approver in ["head", "approver"].map(|who| self.world.logged_in_visitor(who)) {
            let refused = approver.get(&format!("/requests/{request}/approve"));
            let screen = approver.submit(refused.assert_says("还没有看过"), "/review/", &[]);
            assert!(screen.links().contains(&refused.path));
        }
        made
    }
}

fn decode_with_ffmpeg(file: &Path, options: &str) -> Vec<u8> {
    Command::new("ffmpeg").arg("-i").arg(file).args(options.split(' ')).arg("-").output().expect("runs").stdout
}

#[test]
fn a_face_that_moves_for_a_minute_is_masked_in_ten_actions_and_no_frame_shows_it() {
    let film =
        ["-f", "lavfi", "-i", STREET, "-f", "lavfi", "-i", "sine,tremolo=0.4:1", "-t", "60", "-preset", "ultrafast"];
    let desk = Desk::start_with_generated_film("街头.mp4", &[&film[..], &["-pix_fmt", "yuv420p", "-g", "25"]].concat());
    let (chromium, cluster) = (&desk.chromium, &desk.world.cluster);
    desk.drag("#stage", [0.445, 0.39], [0.535, 0.59]);
    desk.browser_counting_action().click("#follow");
    // On a busy machine the whole minute takes longer than one wait, so each ten seconds of it get their own.
    for tens in 1..=6 {
        let has_come_so_far = format!("/0:[{tens}-6]\\d\\./.test(told.textContent)");
        chromium.wait_until_js_true(&format!("(halt.hidden && told.textContent.length > 9) || {has_come_so_far}"));
    }
    assert!(
        chromium.element_text("#told").contains(pick_by_language("到结尾", "to the end")),
        "{}",
        chromium.element_text("#told")
    );
    chromium.note_accessibility_and_js_faults("story-desk-followed");
    chromium.compare_with_manual_picture("desk");
    desk.browser_counting_action().click_and_wait_for_page(MAKE);
    desk.browser_counting_action().click("#play");
    chromium.wait_until_js_true("footage.currentTime > 0 && footage.duration > 59.9");
    desk.browser_counting_action().click("#play");
    chromium.note_accessibility_and_js_faults("story-desk-review");
    assert!(desk.derived_items().is_empty(), "nothing is sealed before the review");
    let made = desk.review_and_seal_copy();
    assert!(desk.actions.get() <= 10);

    // The original has the face in every frame, and the copy in none.
    let copy = cluster.request_approve_and_copy_out(&made, "masked");
    let with_red = |file: &Path| {
        let reds = decode_with_ffmpeg(file, "-an -fps_mode passthrough -vf extractplanes=v -f rawvideo");
        (reds.len() / (320 * 180), reds.chunks(320 * 180).filter(|frame| frame.iter().any(|red| *red > 160)).count())
    };
    assert_eq!([with_red(&cluster.scratch_path("街头.mp4")), with_red(&copy)], [(1500, 1500), (1500, 0)]);
    let greys = decode_with_ffmpeg(&copy, "-an -vf scale=64:36,format=gray -f rawvideo");
    assert!(greys.iter().filter(|grey| **grey < 20).count() < greys.len() / 5, "the street is still there");

    // Its maker withdraws it, and the request that was approved for it hands out nothing.
    let request = cluster.submit_copy_request(&made);
    cluster.run_expecting_success(&["--as", "head", "request", "approve", &request]);
    chromium.click_and_wait_for_page("a[href$='/withdraw']");
    chromium.fill("[name=reason]", "漏遮车牌");
    chromium.click_and_wait_for_page(MAKE);
    chromium.wait_for_text_on_page(pick_by_language("已作废", "is withdrawn"));
    let refused = cluster.run(&[
        "--as",
        "archivist",
        "copy-out",
        &request,
        "--to",
        cluster.scratch_path("late").to_str().expect("UTF-8"),
    ]);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("withdrawn"), "{refused:?}");
    let [rows, records] = ["rows", "records"].map(|name| cluster.scratch_path(name).display().to_string());
    cluster.run_expecting_success(&["ledger", "rows", "--to", &rows]);
    cluster.run_expecting_success(&["ledger", "export", "--to", &records]);
    cluster.run_expecting_success(&["ledger", "recompute", &records, "--rows", &rows]);
    desk.chromium.close_asserting_no_faults();
}

#[test]
fn boxes_stretches_and_the_kept_part_are_dragged_undone_and_taken_up_again() {
    let desk = Desk::start_with_generated_film("现场.avi", &SCENE.split(' ').chain(["-r", "10"]).collect::<Vec<_>>());
    let (chromium, archivist) = (&desk.chromium, &desk.archivist);
    let editor = archivist.get(chromium.evaluate_js("location.pathname").as_str().expect("a path"));
    let typed = |name: &str| chromium.evaluate_js(&format!("document.getElementById('field-{name}').value"));
    chromium.wait_until_js_true(
        "wave.getContext('2d').getImageData(wave.width - 9, wave.height / 2 - 3, 1, 1).data[3] > 0",
    );

    // An earlier position that arrives late does not take the place of the one that is sought.
    chromium.evaluate_js("(place.value = 3, place.oninput(), film.dispatchEvent(new Event('loadedmetadata')))");
    desk.wait_for_next_frame();
    assert_eq!(chromium.evaluate_js("at.value.slice(0, 4)"), "0:03");

    desk.seek(2);
    ["#forth", "#forth", "#forth", "#back"].iter().for_each(|button| chromium.click(button));
    chromium.wait_until_js_true("at.value.startsWith('0:02.20')");
    desk.seek(2);
    desk.drag("#stage", [0.1, 0.2], [0.3, 0.5]);
    desk.drag("#drawn [data-grip=se]", [0.5, 0.5], [0.5, 8.0]);
    desk.seek(6);
    desk.drag("#stage", [0.2, 0.3], [0.7, 0.3]);
    chromium.click("#to");
    let drawn = typed("boxes");
    chromium.click("#remove");
    assert_eq!(typed("boxes"), "");
    chromium.click("#undo");
    assert_eq!(typed("boxes"), drawn);
    desk.drag("#sound", [0.15, 0.5], [0.25, 0.5]);
    desk.drag("#lanes", [0.998, 0.08], [0.5, 0.08]);
    desk.seek(4);
    chromium.wait_until_js_true("drawn.children.length === 1 && film.muted");
    chromium.note_accessibility_and_js_faults("story-editor");

    // The line that is ticked in a transcript is muted.
    let words = archivist.get(&editor.path.replace("/edit/", "/transcript/"));
    archivist.submit(&words, "/transcript/", &[("lines", "1-1.5 甲：你好\n8-9 乙：我叫张三")]).assert_ok();
    chromium.click_and_wait_for_page(MAKE);
    chromium.wait_until_js_true("footage.duration > 9.8 && footage.duration < 10.2");
    // The browser's Back loses nothing, and neither does the page's.
    chromium.evaluate_js("history.back()");
    chromium.wait_until_js_true(
        "window.moving?.children.length === 1 && silent.children.length === 1 && at.value.startsWith('0:04')",
    );
    assert!(typed("boxes") == drawn && typed("end") != "");
    chromium.click_and_wait_for_page(MAKE);
    chromium.click_and_wait_for_page("form > .buttons a");
    assert_eq!(typed("boxes"), drawn);
    chromium.click_and_wait_for_page("button[data-words]");
    chromium.click("#spoken label:last-child input");
    chromium.wait_until_js_true("silent.children.length === 2");
    chromium.note_accessibility_and_js_faults("story-editor-words");
    chromium.click_and_wait_for_page(MAKE);
    let review = archivist.get(chromium.evaluate_js("location.pathname").as_str().expect("a path"));
    archivist.submit(&review, "/review", &[]).assert_says("请先看过");
    archivist.submit(&review, "/review", &[("watched", "yes")]).assert_says("请先看过");
    let copy = desk.world.cluster.request_approve_and_copy_out(&desk.review_and_seal_copy(), "masked");

    let is_black = |at: u32, x: usize| {
        decode_with_ffmpeg(&copy, &format!("-ss {at} -frames:v 1 -vf scale=10:3,format=gray -f rawvideo"))[10 + x] < 20
    };
    assert_eq!(
        [(1, 1), (2, 1), (2, 6), (6, 6), (8, 6)].map(|(at, x)| is_black(at, x)),
        [false, true, false, true, false]
    );
    let sound = decode_with_ffmpeg(&copy, "-vn -ar 8000 -f s8");
    let is_silent = |at: usize| sound[at * 800..][..800].iter().all(|sample| *sample == 0);
    assert_eq!([12, 40, 70, 85].map(is_silent), [false, true, false, true]);

    archivist
        .submit(&editor, "/edit/", &[("method", "still"), ("start", "1"), ("muted", "1-2")])
        .assert_says("不作遮挡");
    archivist.submit(&editor, "/edit/", &[("boxes", "1@1,1,1,1")]).assert_says("两个以上");
    archivist.submit(&editor, "/edit/", &[("method", "still"), ("start", "1")]).assert_ok();
    archivist.submit(&editor, "/edit/", &[("method", "clip"), ("start", "1"), ("end", "3")]).assert_ok();
    assert_eq!(desk.derived_items().len(), 4);

    // A draft that no player has fetched is not sealed, whatever its form says.
    let unseen = archivist.submit(&editor, "/edit/", &[("muted", "0-1"), ("end", "2")]);
    archivist.submit(&unseen, "/review", &[("watched", "yes"), ("played", "yes")]).assert_says("请先看过");
    let files = archivist.get(editor.path.trim_end_matches("/edit/0"));
    assert_eq!(archivist.submit(&files, "complete=yes", &[]).assert_ok().path, "/requests/REQ-1", "without a download");
    desk.chromium.close_asserting_no_faults();
}

#[test]
fn sound_that_lasts_longer_than_its_header_says_goes_back_to_the_desk() {
    // Without a table of contents, the length is guessed from the loud beginning.
    let sound = "-f lavfi -i anoisesrc=d=3,apad=whole_dur=20 -q:a 2 -write_xing 0";
    let desk = Desk::start_with_generated_film("询问.mp3", &sound.split(' ').collect::<Vec<_>>());
    desk.chromium.wait_until_js_true("place.max < 15");
    desk.drag("#sound", [0.5, 0.5], [1.0, 0.5]);
    desk.chromium.click_and_wait_for_page("#make");
    desk.chromium.wait_for_text_on_page(pick_by_language("比文件头所记的更长", "longer than its header says"));
    desk.chromium.wait_until_js_true("place.max > 19.9 && silent.children.length === 1");
    desk.chromium.click_and_wait_for_page("#make");
    desk.chromium.wait_until_js_true("footage.duration > 19.9");

    // The draft goes when its original becomes a secret, although nobody asks for it.
    desk.chromium.open(&desk.world.origins[0], "/");
    let has_draft = || {
        let consoles = fs::read_dir(desk.world.cluster.file_path("consoles")).expect("a folder").flatten();
        let pids = consoles.filter_map(|console| fs::read_to_string(console.path().join("pid")).ok());
        let open = pids.flat_map(|pid| fs::read_dir(format!("/proc/{}/fd", pid.trim())).expect("its files").flatten());
        open.filter_map(|file| fs::read_link(file.path()).ok()).any(|to| to.to_string_lossy().ends_with("(deleted)"))
    };
    assert!(has_draft());
    desk.world.cluster.run_expecting_success(&[
        "--as",
        "legal",
        "item",
        "restrict",
        &desk.item,
        "--kind",
        "suspected-secret",
        "--reason",
        "疑似",
    ]);
    wait_for("the draft to go", || !has_draft());
    desk.chromium.close_asserting_no_faults();
}
