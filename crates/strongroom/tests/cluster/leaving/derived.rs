//! `strongroom derive` with the real ffmpeg, on what a camera may write: H.265 with G.711 sound.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use crate::console::chromium::Chromium;
use crate::console::world::World;
use crate::leaving::page::drop_bag_and_assert_state;
use crate::leaving::verifying::{assert_exits_saying, verify_command};

const PUBLISH: &str = r#"
[acts.publish]
requesters = ["legal"]
approvers = "head"
executors = ["archivist"]
valid-days = 1
uses = 1
rule = "R-004-17"
"#;

/// No word of these command lines has a space.
fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn run_media_tool(program: &str, line: &str) -> String {
    let ran = Command::new(program).args(["-v", "error"]).args(words(line)).output().expect("it is installed");
    assert!(ran.status.success(), "{ran:?}");
    String::from_utf8_lossy(&ran.stdout).trim().to_owned()
}

fn str_field<'a>(thing: &'a Value, name: &str) -> &'a str {
    thing[name].as_str().expect("a text")
}

/// A digest of each picture.
fn frame_digests(file: &str, filter: &str) -> Vec<String> {
    let lines = run_media_tool("ffmpeg", &format!("-i {file} -an -vf format=rgb24,{filter} -f framemd5 -"));
    lines
        .lines()
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.rsplit(' ').next())
        .map(str::to_owned)
        .collect()
}

#[test]
fn g1_clips_stills_and_copies_come_back_as_items_that_name_their_original() {
    let profile = tempfile::NamedTempFile::new().expect("a file");
    fs::write(&profile, [include_str!("../../../../../profiles/dev.toml"), PUBLISH].concat()).expect("writes");
    let world = World::up_with_profile_and_options(Some(profile.path().to_owned()), &[]);
    let cluster = &world.cluster;
    let [film, made, masked] =
        ["执法.mov", "made", "masked.mp4"].map(|name| cluster.scratch_path(name).display().to_string());
    let coded =
        "-pix_fmt yuv420p -c:v libx265 -preset ultrafast -x265-params keyint=5:bframes=0:open-gop=0 -c:a pcm_alaw";
    run_media_tool("ffmpeg", &format!("-f lavfi -i testsrc=s=480x270:r=5 -f lavfi -i sine=r=8000 -t 5 {coded} {film}"));
    let original = cluster.ingest(film.as_ref());
    let id = str_field(&original, "item");
    let json = |line: &str| cluster.run_for_json(&words(line));
    let refused = |code, line: &str, why: &str| {
        let said = cluster.run_expecting_failure(code, &words(line));
        assert!(said.contains(why), "{said}");
    };
    let waits = cluster.submit_copy_request(id);
    refused(3, &format!("derive playable {film} --request {waits} --to {made}-early"), "did not get item");
    let copy = cluster.request_approve_and_copy_out(id, "out").display().to_string();
    let source = format!("{copy} --request REQ-2 --to {made}");

    let (pictures, cut) = (frame_digests(&film, "null"), format!("derive clip {source} --start 0:02 --end 4"));
    let clip = json(&cut)[0].clone();
    assert_eq!(frame_digests(str_field(&clip, "file"), "null"), pictures[10..20]);
    assert_eq!(json(&cut)[0], clip, "done twice, it is done once");
    refused(2, &format!("derive clip {source} --start 2 --end 1:00"), "ends at 00:00:05");
    refused(
        1,
        &format!("derive playable {} --request REQ-2 --to {made}", str_field(&clip, "file")),
        "is no item of request",
    );
    assert!(
        json(&format!("verify {}", str_field(&clip, "file")))
            .to_string()
            .contains(&format!(r#""derived_from":"{id}""#))
    );

    let playable = json(&format!("derive playable {source}"));
    assert_eq!(
        run_media_tool(
            "ffprobe",
            &format!("-show_entries stream=codec_name -of csv=p=0 {}", str_field(&playable[0], "file"))
        ),
        "h264\naac"
    );
    let stills = json(&format!("derive stills {source} --at 1.4 --at 3"));
    let [first, second] = [0, 1].map(|index| str_field(&stills[index], "file"));
    assert_eq!(frame_digests(first, "crop=480:270:0:0"), pictures[7..8]);
    assert_ne!(
        frame_digests(first, "crop=480:40:0:270"),
        frame_digests(second, "crop=480:40:0:270"),
        "each has its time"
    );

    let import = |file: &str| format!("derive import {file} --from {id} --request REQ-2 --method masked --tool blur");
    run_media_tool("ffmpeg", &format!("-i {copy} -an -vf boxblur=9 {masked}"));
    refused(2, &import(&copy), "itself, unchanged");
    refused(3, &format!("--as custodian {}", import(&masked)), "did not get item");
    let brought = json(&import(&masked));
    let shown = json(&format!("item show {}", str_field(&brought[0], "item")));
    assert_eq!(json!([shown["derived_from"], shown["method"], shown["tool"]]), json!([id, "masked", "blur"]));
    assert_eq!(json(&format!("item show {id}"))["derived_items"].as_array().map(Vec::len), Some(5));
    assert_eq!(fs::read_dir(&made).expect("a folder").count(), 8, "four files with their receipts, and no draft");

    let legal = world.logged_in_visitor("legal");
    let leads = |from: &str, to: &str| legal.get(from).assert_ok().links().iter().any(|link| link.contains(to));
    for (item, is_masked) in [(str_field(&clip, "item"), false), (str_field(&brought[0], "item"), true)] {
        assert!(leads(&format!("/items/{id}"), item) && leads(&format!("/items/{item}"), id));
        assert_eq!(leads(&format!("/requests/new?item={item}"), "act=publish"), is_masked);
    }
    let publish = |item: &Value| {
        format!("--as legal request submit --act publish --reason 宣传 --item {}", str_field(item, "item"))
    };
    refused(3, &publish(&clip), "only a masked copy");
    json(&publish(&brought[0]));
    refused(3, "--as head request approve REQ-3", "have not opened");
    let head = world.logged_in_visitor("head");
    head.submit(&head.get("/review/request/REQ-3"), "/review/", &[]).assert_ok();
    json("--as head request approve REQ-3");
    let public = json(&format!("copy-out REQ-3 --to {made}/public"));
    assert_eq!(fs::read(str_field(&public["items"][0], "path")).expect("reads"), fs::read(&masked).expect("reads"));

    // A file without an index, in which ffmpeg seeks too far.
    let stream = format!("{made}/stream.ts");
    run_media_tool("ffmpeg", &format!("-i {film} -an -c copy {stream}"));
    let copy = cluster.request_approve_and_copy_out(str_field(&cluster.ingest(stream.as_ref()), "item"), "stream");
    let of_stream = |work: &str| {
        let items = json(&format!("derive {work} {} --request REQ-4 --to {made}", copy.display()));
        frame_digests(str_field(&items[0], "file"), "crop=480:270:0:0")
    };
    assert_eq!(of_stream("stills --at 1.4"), pictures[7..8]);
    assert!(of_stream("clip --start 2.4 --end 4").ends_with(&pictures[12..20]));

    // A camera that saves room writes a key frame only twice a minute.
    let sparse = format!("{made}/sparse.ts");
    run_media_tool(
        "ffmpeg",
        &format!("-f lavfi -i testsrc=s=64x48:r=5 -t 20 -c:v libx264 -preset ultrafast -g 150 {sparse}"),
    );
    let copy = cluster.request_approve_and_copy_out(str_field(&cluster.ingest(sparse.as_ref()), "item"), "sparse");
    let late = json(&format!("derive clip {} --start 15 --end 18 --request REQ-5 --to {made}", copy.display()));
    assert!(frame_digests(str_field(&late[0], "file"), "null").ends_with(&frame_digests(&sparse, "null")[75..90]));

    // The camera lost its power.
    let torn = cluster.scratch_path("torn.mkv").display().to_string();
    run_media_tool("ffmpeg", &format!("-i {sparse} -c copy {torn}"));
    let bytes = fs::read(&torn).expect("reads");
    fs::write(&torn, &bytes[..bytes.len() * 3 / 4]).expect("writes");
    let copy = cluster
        .request_approve_and_copy_out(str_field(&cluster.ingest(torn.as_ref()), "item"), "torn")
        .display()
        .to_string();
    let half = json(&format!("derive playable {copy} --request REQ-6 --to {made}"));
    for (item, had_errors) in [(&half[0], true), (&playable[0], false)] {
        let shown = json(&format!("item show {}", str_field(item, "item")));
        assert_eq!(str_field(&shown, "tool").ends_with("(with errors)"), had_errors);
    }

    let srt = cluster.scratch_path("对话.srt").display().to_string();
    fs::write(&srt, encoding_rs::GBK.encode("1\n00:00:01,000 --> 00:00:02,000\n不是我的\n").0).expect("writes");
    let spoken = json(&format!("derive import {srt} --from {id} --request REQ-2 --method transcript --tool 记事本"));
    let items = [id, str_field(&clip, "item"), str_field(&spoken[0], "item")].join(" --item ");
    json(&format!("--as legal request submit --act copy --reason 诉讼 --item {items}"));
    json("--as approver request approve REQ-7");
    json(&format!("package make REQ-7 --no-forms --to {made}-package"));
    let (bag, chromium) = (cluster.scratch_path("made-package/REQ-7"), Chromium::start());
    for (folder, count) in [("data/originals", 1), ("data/derived", 2)] {
        assert_eq!(fs::read_dir(bag.join(folder)).expect("a folder").count(), count);
    }
    assert_exits_saying(0, &mut verify_command(&bag), "derived, NOT an original");
    drop_bag_and_assert_state(&chromium, &bag, "self-consistent");
    chromium.wait_for_text_on_page("派生资料，非原件");
    chromium.click("#items button");
    chromium.wait_until_js_true(
        "document.querySelector('video').currentTime > 0 && document.querySelector('video').videoWidth > 0",
    );
    chromium.wait_for_text_on_page("转换的副本，不是原件");
    chromium.note_accessibility_and_js_faults("verify-playing");
    chromium.evaluate_js("[...document.querySelectorAll('#items tr')].find((row) => row.innerText.includes('.srt')).querySelector('button').click()");
    chromium.wait_for_text_on_page("不是我的");
    let receipt = format!("proofs/{}.receipt", str_field(&clip, "item"));
    assert_exits_saying(0, Command::new("python3").args(["verify/by-hand.py", &receipt]).current_dir(&bag), "derived ");
    the_executor_watches_what_the_approver_may_not(&world, str_field(&brought[0], "item"));
}

fn the_executor_watches_what_the_approver_may_not(world: &World, masked: &str) {
    let json = |line: &str| world.cluster.run_for_json(&words(line));
    json(&format!("--as legal item restrict {masked} --kind personal-information --reason 申请"));
    json(&format!("--as legal request submit --act copy --reason 诉讼 --item {masked}"));
    json("--as approver request approve REQ-8");
    let copy_out = format!("--as archivist copy-out REQ-8 --to {}", world.cluster.scratch_path("checked").display());
    assert!(world.cluster.run_expecting_failure(3, &words(&copy_out)).contains("strongroom view REQ-8"));

    let archivist = world.logged_in_visitor("archivist");
    let page = archivist.get("/requests/REQ-8");
    archivist.submit(page.assert_says("有批准人未看过的遮挡处理件"), "/review/", &[]).assert_ok();
    assert!(archivist.get("/requests/REQ-8").links().iter().any(|link| link == "/copy/REQ-8"));
    assert_eq!(json("request show REQ-8")["uses"], 0);
    json(&copy_out);
}
