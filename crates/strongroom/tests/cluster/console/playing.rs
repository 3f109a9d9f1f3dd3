//! What browsers do not play is converted for the viewing, in Chromium.

use std::fs;
use std::io::{Read as _, Write as _};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use strongroom_testkit::{Cluster, Shape};

use crate::BINARY;
use crate::console::chromium::{Chromium, pick_by_language};
use crate::console::stories::GO;
use crate::console::world::World;

/// Red for ten seconds and then blue, with a tone.
pub(super) const SCENE: &str = "-nostdin -f lavfi -i color=red:size=320x180:rate=25:duration=20,drawbox=c=blue:t=fill:enable=gte(t\\,10) \
    -f lavfi -i sine=duration=20 -pix_fmt yuv420p";
const IS_BLUE: &str = "(c => (c.drawImage(footage, 0, 0, 9, 9), c.getImageData(4, 4, 1, 1).data[2] > 200))\
    (document.createElement('canvas').getContext('2d'))";

#[test]
fn what_cameras_and_scanners_write_is_shown_with_its_sound_and_marked_as_converted() {
    let (world, chromium) = (World::up(), Chromium::start());
    chromium.adopt_visitor_login(&world.visitor_with_passkey("legal"));
    let view = |name: &str| {
        let item =
            world.cluster.ingest(&world.cluster.scratch_path(name))["item"].as_str().expect("an item").to_owned();
        chromium.open(&world.origins[0], &format!("/view/{item}"));
        chromium.fill("[name=reason]", "案审");
        chromium.click_and_wait_for_page(GO);
        chromium.wait_until_js_true("!converted.hidden && undecodable.hidden");
    };
    for (name, codecs) in [
        ("h265.mp4", "-c:v libx265 -preset ultrafast -c:a aac"),
        ("adpcm.avi", "-c:v mpeg4 -c:a adpcm_ima_wav"),
        ("program.mpg", "-c:v mpeg2video -c:a mp2"),
        ("ac3.mp4", "-c:v libx264 -preset ultrafast -c:a ac3"),
    ] {
        let mut ffmpeg = Command::new("ffmpeg");
        let made = ffmpeg.args(SCENE.split(' ')).args(codecs.split(' ')).arg(world.cluster.scratch_path(name)).output();
        assert!(made.expect("ffmpeg: scripts/bootstrap.sh --test").status.success(), "{name}");
        view(name);
        chromium.click("#play");
        chromium.wait_until_js_true("footage.currentTime > 0.2 && footage.webkitAudioDecodedByteCount > 0");
        chromium.click("#play");
        chromium.wait_until_js_true(
            "[...document.querySelectorAll('.strip img')].filter(one => one.naturalWidth).length === 8",
        );
        chromium.click(".strip button:nth-child(7)");
        chromium.wait_until_js_true(&format!(
            "footage.currentSrc.includes('at=15.') && footage.readyState > 1 && {IS_BLUE}"
        ));
        chromium.click(".strip button:nth-child(2)");
        chromium.wait_until_js_true(&format!(
            "footage.currentSrc.includes('at=2.') && footage.readyState > 1 && !{IS_BLUE}"
        ));
    }
    chromium.note_accessibility_and_js_faults("story-converted");

    let request = world.cluster.submit_copy_request(&world.ingest_small_file("a.mp4"));
    let forms = world.cluster.scratch_path("forms");
    let to = forms.to_str().expect("UTF-8");
    world.cluster.run_expecting_success(&[
        "--as",
        "legal",
        "form",
        "fill",
        "production-note",
        &request,
        "--draft",
        "--to",
        to,
    ]);
    let mut files = fs::read_dir(&forms).expect("forms").map(|entry| entry.expect("a file").path());
    let form = files.find(|path| path.extension().is_some_and(|ending| ending == "pdf")).expect("a PDF");
    fs::copy(form, world.cluster.scratch_path("scan.pdf")).expect("copies");
    view("scan.pdf");
    chromium.wait_until_js_true("footage.naturalHeight === 2000");
    chromium.note_accessibility_and_js_faults("story-scan");
    chromium.close_asserting_no_faults();
}

/// An ffmpeg that ends a conversion after as many bytes as the next line of the pipe `cuts` says. It can write no file.
const CUTTING_FFMPEG: &str = r#"#!/bin/sh
cd "${0%/*}" && PATH=${PATH#*:}
case "$*" in *frag_duration*) read -r bytes < cuts ;; esac
[ -n "$bytes" ] || exec ffmpeg "$@"
ffmpeg "$@" | head -c "$bytes"
exit 1
"#;

#[test]
fn a_conversion_that_breaks_off_goes_on_playing_and_one_that_always_does_is_given_up() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let (programs, film) = (cluster.scratch_path("programs"), cluster.scratch_path("a.avi"));
    fs::create_dir(&programs).expect("a folder");
    fs::write(programs.join("ffmpeg"), CUTTING_FFMPEG).expect("writes");
    fs::set_permissions(programs.join("ffmpeg"), PermissionsExt::from_mode(0o755)).expect("permits");
    assert!(Command::new("mkfifo").arg(programs.join("cuts")).status().expect("runs").success());
    let pipe = fs::File::options().read(true).write(true).open(programs.join("cuts")).expect("opens");
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").expect("a path"));
    let mut up = cluster.build_command(&["dev", "up", "--dir", &cluster.dir(), "--output", "json"]);
    let places = serde_json::from_slice(&up.env("PATH", path).output().expect("runs").stdout).expect("JSON");
    let (world, chromium) = (World::from_cluster_and_dev_up_answer(cluster, &places), Chromium::start());
    assert!(Command::new("ffmpeg").args(SCENE.split(' ')).arg(&film).output().expect("runs").status.success());
    let item = world.cluster.ingest(&film)["item"].as_str().expect("an item").to_owned();
    chromium.adopt_visitor_login(&world.logged_in_visitor("legal"));
    let play = |cuts: &str| {
        (&pipe).write_all((cuts.to_owned() + &"\n".repeat(50)).as_bytes()).expect("writes");
        chromium.open(&world.origins[0], &format!("/view/{item}?reason=案审"));
        chromium.click_and_wait_for_page(GO);
        chromium.click("#play");
    };

    // Before the browser has a picture, after its first, and seconds into the film.
    play("10000\n34000\n160000\n");
    chromium.wait_until_js_true("!broken.hidden || !undecodable.hidden || seek.value > 11");
    assert_eq!(chromium.evaluate_js("broken.hidden && undecodable.hidden"), true);
    let mut left = [0; 100];
    let count = (&pipe).read(&mut left).expect("reads");
    assert_eq!(left[..count].trim_ascii(), b"");

    play(&"34000\n".repeat(9));
    chromium.wait_until_js_true("!broken.hidden");
    chromium.close_asserting_no_faults();
}

#[test]
fn every_camera_of_a_file_can_be_viewed_and_what_cannot_be_played_is_named() {
    let (world, chromium) = (World::up(), Chromium::start());
    let (script, folder) =
        (concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/layouts/make.py"), world.cluster.scratch_path("all"));
    assert!(Command::new("python3").arg("-B").arg(script).arg(&folder).status().expect("runs").success());
    chromium.adopt_visitor_login(&world.logged_in_visitor("legal"));
    let view = |name: &str| {
        let item = world.cluster.ingest(&folder.join(name))["item"].as_str().expect("an item").to_owned();
        chromium.open(&world.origins[0], &format!("/view/{item}?reason=案审"));
        chromium.click_and_wait_for_page(GO);
        chromium.click("#play");
        chromium.wait_until_js_true("footage.currentTime > 0.2 && footage.webkitAudioDecodedByteCount > 0");
    };
    view("gb-alaw_20260105083000.ps");
    view("IMG_0005.MOV");
    chromium.wait_for_text_on_page(pick_by_language(
        "第 1 路声音（apac）在本机无法解码",
        "sound track 1 (apac) cannot be decoded here",
    ));
    view("2026_0105_083000_two.MP4");
    chromium.wait_for_text_on_page(pick_by_language("2 路画面", "has 2 picture"));
    chromium.click("#play");
    chromium.wait_until_js_true(&format!("!{IS_BLUE}"));
    chromium.click_and_wait_for_page(".tracks a:last-child");
    chromium.wait_until_js_true(&format!("footage.readyState > 1 && {IS_BLUE} && seek.value > 0.1"));
    chromium.note_accessibility_and_js_faults("story-tracks");
    let chapter = folder.join("GH030001.MP4").display().to_string();
    let sealed = world.cluster.run_for_json(&["--as", "station", "ingest", &chapter, "--device", "D1", "--unit", "U1"]);
    let third = world.cluster.run_for_json(&["item", "show", sealed[0]["item"].as_str().expect("an item")]);
    assert!(third["recorded_start"].to_string().contains("08:30:12"), "its earlier chapters lie beside it: {third:#}");
    chromium.close_asserting_no_faults();
}

#[test]
fn a_sound_that_begins_late_is_named_and_heard_by_whoever_plays_on() {
    let (world, chromium) = (World::up(), Chromium::start());
    let (script, folder) =
        (concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/layouts/late.py"), world.cluster.scratch_path(""));
    assert!(Command::new("python3").arg("-B").arg(script).arg(&folder).output().expect("runs").status.success());
    let item = world.cluster.ingest(&folder.join("in-the-middle.ps"))["item"].as_str().expect("an item").to_owned();
    chromium.adopt_visitor_login(&world.logged_in_visitor("legal"));
    chromium.open(&world.origins[0], &format!("/view/{item}?reason=案审"));
    chromium.click_and_wait_for_page(GO);

    chromium.click_and_wait_for_page("#search-tracks");
    chromium.wait_for_text_on_page(pick_by_language(
        "第 1 路声音从 00:00:12.000 才开始",
        "sound track 1 begins only at 00:00:12.000",
    ));
    chromium.wait_until_js_true("!document.getElementById('search-tracks') && footage.readyState > 1");
    chromium.evaluate_js("(speed.value = '4', speed.oninput(), footage.paused && play.click())");
    chromium.wait_until_js_true("seek.value > 13 && footage.webkitAudioDecodedByteCount > 0");
    chromium.close_asserting_no_faults();
}

/// The recogniser is a script that says how much sound it got. `make whisper` tries the real one.
#[test]
fn a_draft_stays_marked_until_a_person_confirms_it_and_only_viewers_search_it() {
    let (world, chromium) = (World::up(), Chromium::start());
    let (path, program) = (world.cluster.scratch_path("询问.avi"), world.cluster.scratch_path("recogniser"));
    assert!(Command::new("ffmpeg").args(SCENE.split(' ')).arg(&path).output().expect("runs").status.success());
    let script = "#!/bin/sh\nprintf 'WEBVTT\\n\\n00:01.000 --> 00:02.000\\n%s 秒\\n' $(($(wc -c < \"$1\") / 32000))\n";
    fs::write(&program, script).expect("writes");
    fs::set_permissions(&program, PermissionsExt::from_mode(0o755)).expect("permits");
    let item = world.cluster.ingest(&path)["item"].as_str().expect("an item").to_owned();
    let request = world.cluster.submit_copy_request(&item);
    world.cluster.run_expecting_success(&["--as", "head", "request", "approve", &request]);
    let archivist = world.visitor_with_passkey("archivist");
    chromium.adopt_visitor_login(&archivist);
    chromium.open(&world.origins[0], &format!("/copy/{request}"));
    chromium.click_and_wait_for_page(GO);
    chromium.click_and_wait_for_page("a[href$='/transcript/0']");
    let page = archivist.get(chromium.evaluate_js("location.pathname").as_str().expect("a path"));
    let button_top = "document.getElementById('stamp').getBoundingClientRect().top";
    chromium.wait_until_js_true("film.readyState > 1");
    let top_with_picture = chromium.evaluate_js(button_top);
    // A seek in a converted film empties the player for a moment. A button that moved then would be missed.
    let top_while_seeking = chromium.evaluate_js(&format!(
        "new Promise(done => {{ film.onloadstart = () => done({button_top}); place.value = 3; place.oninput(); }})"
    ));
    assert_eq!(top_while_seeking, top_with_picture);
    chromium.click("#stamp");
    chromium.fill("#lines", "当事人：车牌是苏F·00001");
    chromium.note_accessibility_and_js_faults("story-transcript");
    chromium.click_and_wait_for_page(GO);
    chromium.wait_for_text_on_page(pick_by_language("这是派生资料", "This is a derived item"));

    let to = world.cluster.scratch_path("made");
    let mut derive = world.cluster.build_command(&["derive", "transcript", "--request", &request, "--output", "json"]);
    let done = derive.arg(&path).arg("--to").arg(&to).env("STRONGROOM_RECOGNISER", &program).output().expect("runs");
    assert!(done.status.success(), "{done:?}");
    archivist.submit(&page, "/transcript/", &[("lines", "没有时间")]).assert_says("无法识别").assert_says("没有时间");
    assert_eq!(archivist.get(&page.path).text().matches("核对草稿").count(), 1, "only the machine's waits for that");
    let confirmed = [("lines", "1-2 甲：已核对"), ("machine", "yes"), ("heard", "yes"), ("print", "yes")];
    let mut form = page.form("/transcript/");
    form.fields.retain(|(name, _)| name == "_key");
    form.fields.extend(confirmed.map(|(name, value)| (name.to_owned(), value.to_owned())));
    assert!(archivist.post(&form.action, &form.fields).body.starts_with(b"%PDF"));

    let search = |who: &str, sought: &str| {
        let visitor = world.logged_in_visitor(who);
        let form = visitor.get(&format!("/transcripts?item={item}"));
        visitor.submit(&form, "/transcripts", &[("sought", sought), ("reason", "案审")]).text()
    };
    assert!(search("legal", "苏F00001").contains("车牌是") && search("legal", "秒").contains("20 秒"));
    assert_eq!(search("legal", "").matches("未经人工核对").count(), 0, "no words, no search");
    assert_eq!(search("legal", "核").matches("未经人工核对").count(), 1);
    let refused = search("archivist", "车牌");
    assert!(refused.contains("未检索") && !refused.contains("车牌是"));
    let records = world.cluster.run_for_json(&["--as", "auditor", "ledger", "records", "--limit", "1000"]);
    let mut views = records.as_array().expect("records").iter().filter(|record| record["act"] == "view.begin");
    assert!(views.all(|view| view["actor"] != "archivist" || view["result"] == "done"), "a search is no attempt");
    assert_wide_transcript_search(&world, &item);

    let masked = world.cluster.scratch_path("别处遮挡.mp4");
    assert!(Command::new("ffmpeg").arg("-i").arg(&path).arg(&masked).output().expect("runs").status.success());
    chromium.open(&world.origins[0], &format!("/upload?from={item}&request={request}"));
    chromium.fill("#files", masked.to_str().expect("a path"));
    chromium.click("option[value=masked]");
    chromium.fill("[name=tool]", "Kdenlive");
    chromium.wait_until_js_true("!start.disabled");
    chromium.click("#start");
    chromium.wait_until_js_true("!finished.hidden");
    let derived = world.cluster.run_for_json(&["item", "show", &item])["derived_items"].clone();
    assert_eq!(derived.as_array().map(Vec::len), Some(4));
    let is_text = |id: &&serde_json::Value| {
        world.cluster.run_for_json(&["item", "show", id.as_str().expect("an id")]).to_string().contains(".vtt")
    };
    let text =
        derived.as_array().expect("items").iter().find(is_text).and_then(|id| id.as_str()).expect("a transcript");
    chromium.adopt_visitor_login(&world.logged_in_visitor("legal"));
    chromium.open(&world.origins[0], &format!("/view/{text}?reason=案审"));
    chromium.click_and_wait_for_page(GO);
    chromium.wait_for_text_on_page(pick_by_language("说话人", "Speaker"));
    chromium.note_accessibility_and_js_faults("story-transcript-viewed");
    chromium.close_asserting_no_faults();
    a_case_is_searched_in_the_transcripts_of_an_original_that_is_gone(&world, &item);
}

fn a_case_is_searched_in_the_transcripts_of_an_original_that_is_gone(world: &World, item: &str) {
    let run = |line: &str| world.cluster.run_expecting_success(&line.split(' ').collect::<Vec<_>>());
    run("--as legal case open C-2 --unit U1 --title 小案");
    run(&format!("--as legal case bind C-2 --item {item}"));
    for case in ["C-1", "C-2"] {
        run(&format!("--as legal case close {case} --outcome 结案 --reason 决定"));
        run(&format!("case archive {case} --date 2026-05-01T00:00:00 --term-months 1"));
    }
    world.advance_clock_days(400);
    run(&format!("--as archivist disposal propose --item {item} --basis 期满"));
    world.advance_clock_days(8);
    run("--as legal disposal approve DSP-1");
    run("--as head disposal approve DSP-1");
    run("--as custodian disposal execute DSP-1 --supervisor inspector --supervisor unit-head");

    let bindings = world.cluster.run_for_json(&["--as", "legal", "case", "items", "C-2"]);
    assert_eq!(bindings[0]["remaining_derived_items"].as_array().map(Vec::len), Some(4), "{bindings:#}");
    let legal = world.logged_in_visitor("legal");
    let form = legal.get("/transcripts?whole=C-2");
    legal.submit(&form, "/transcripts", &[("sought", "苏F00001"), ("reason", "案审")]).assert_says("车牌是");
}

/// The item has three transcripts, and one of them speaks of a number plate.
fn assert_wide_transcript_search(world: &World, item: &str) {
    let (legal, others) = (world.logged_in_visitor("legal"), world.cluster.scratch_path("others"));
    let steps = |address: &str| {
        let mut pages =
            vec![legal.submit(&legal.get(address), "/transcripts", &[("sought", "苏F00001"), ("reason", "案审")])];
        while let Some(page) = pages.last().filter(|page| page.text().contains("尚未检索完")) {
            pages.push(legal.submit(page, "/transcripts", &[]));
        }
        (pages.len(), pages.iter().map(|page| page.text().matches("车牌是").count()).sum::<usize>())
    };
    assert!(legal.get("/items?unit=U1").html().contains("every=yes"));
    assert_eq!(steps("/transcripts?every=yes&unit=U1"), (1, 1));
    assert_eq!(steps("/transcripts?every=yes&to=2001-01-01"), (1, 0));
    let times = ["--recorded-start", "2026-04-02T09:30:00", "--recorded-end", "2026-04-02T09:31:00"];
    world.cluster.run_expecting_success(
        &[&["--as", "legal", "item", "correct", item, "--reason", "时钟有误"], &times[..]].concat(),
    );
    assert_eq!(steps("/transcripts?every=yes&from=2026-04-02&to=2026-04-02"), (1, 1), "by the original's day");
    assert_eq!(steps("/transcripts?every=yes&from=2026-03-01&to=2026-03-01"), (1, 1), "by its own day");
    assert_eq!(steps("/transcripts?every=yes&from=2026-01-01"), (1, 1), "once");
    assert!(legal.get("/transcripts?every=yes&from=2026-04-02&to=2026-04-01").text().contains("截止日期早于起始日期"));

    fs::create_dir(&others).expect("makes");
    let words = "--device D1 --unit U1 --recorded-start 2026-03-01T09:30:00 --recorded-end 2026-03-01T09:31:00";
    let files: Vec<_> = (0..200).map(|number| others.join(format!("{number}.mp4")).display().to_string()).collect();
    files.iter().for_each(|file| fs::write(file, file).expect("writes"));
    let ingest: Vec<_> =
        ["ingest"].into_iter().chain(files.iter().map(String::as_str)).chain(words.split(' ')).collect();
    let (sealed, mut bind) =
        (world.cluster.run_for_json(&ingest), vec!["--as", "legal", "case", "bind", "C-1", "--item", item]);
    bind.extend(
        sealed.as_array().expect("items").iter().flat_map(|one| ["--item", one["item"].as_str().expect("an id")]),
    );
    world.cluster.run_expecting_success(&["--as", "legal", "case", "open", "C-1", "--unit", "U1", "--title", "大案"]);
    world.cluster.run_expecting_success(&bind);
    assert_eq!(steps("/transcripts?whole=C-1"), (3, 1));
}
