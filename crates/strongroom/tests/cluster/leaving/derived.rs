//! `strongroom derive` with the real ffmpeg, on what a camera may write: H.265 with G.711 sound.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use crate::console::chromium::Chromium;
use crate::console::world::World;
use crate::leaving::page::drop_on_its_page;
use crate::leaving::verifying::{says, verify};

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

fn tool(program: &str, line: &str) -> String {
    let ran = Command::new(program).args(["-v", "error"]).args(words(line)).output().expect("it is installed");
    assert!(ran.status.success(), "{ran:?}");
    String::from_utf8_lossy(&ran.stdout).trim().to_owned()
}

fn text<'a>(thing: &'a Value, name: &str) -> &'a str {
    thing[name].as_str().expect("a text")
}

/// A digest of each picture.
fn frames(file: &str, filter: &str) -> Vec<String> {
    let lines = tool("ffmpeg", &format!("-i {file} -an -vf format=rgb24,{filter} -f framemd5 -"));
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
    let world = World::up_with(Some(profile.path().to_owned()), &[]);
    let cluster = &world.cluster;
    let [film, made, masked] = ["执法.mov", "made", "masked.mp4"].map(|name| cluster.path(name).display().to_string());
    let coded =
        "-pix_fmt yuv420p -c:v libx265 -preset ultrafast -x265-params keyint=5:bframes=0:open-gop=0 -c:a pcm_alaw";
    tool("ffmpeg", &format!("-f lavfi -i testsrc=s=480x270:r=5 -f lavfi -i sine=r=8000 -t 5 {coded} {film}"));
    let original = cluster.ingest(film.as_ref());
    let id = text(&original, "item");
    let json = |line: &str| cluster.json(&words(line));
    let refused = |code, line: &str, why: &str| {
        let said = cluster.refused(code, &words(line));
        assert!(said.contains(why), "{said}");
    };
    let waits = cluster.submit(id);
    refused(3, &format!("derive playable {film} --request {waits} --to {made}-early"), "did not get item");
    let copy = cluster.copy_out(id, "out").display().to_string();
    let source = format!("{copy} --request REQ-2 --to {made}");

    let (pictures, cut) = (frames(&film, "null"), format!("derive clip {source} --start 0:02 --end 4"));
    let clip = json(&cut)[0].clone();
    assert_eq!(frames(text(&clip, "file"), "null"), pictures[10..20]);
    assert_eq!(json(&cut)[0], clip, "done twice, it is done once");
    refused(2, &format!("derive clip {source} --start 2 --end 1:00"), "ends at 00:00:05");
    refused(
        1,
        &format!("derive playable {} --request REQ-2 --to {made}", text(&clip, "file")),
        "is no item of request",
    );
    assert!(
        json(&format!("verify {}", text(&clip, "file"))).to_string().contains(&format!(r#""derived_from":"{id}""#))
    );

    let playable = json(&format!("derive playable {source}"));
    assert_eq!(
        tool("ffprobe", &format!("-show_entries stream=codec_name -of csv=p=0 {}", text(&playable[0], "file"))),
        "h264\naac"
    );
    let stills = json(&format!("derive stills {source} --at 1.4 --at 3"));
    let [first, second] = [0, 1].map(|index| text(&stills[index], "file"));
    assert_eq!(frames(first, "crop=480:270:0:0"), pictures[7..8]);
    assert_ne!(frames(first, "crop=480:40:0:270"), frames(second, "crop=480:40:0:270"), "each has its time");

    let import = |file: &str| format!("derive import {file} --from {id} --request REQ-2 --method masked --tool blur");
    tool("ffmpeg", &format!("-i {copy} -an -vf boxblur=9 {masked}"));
    refused(2, &import(&copy), "itself, unchanged");
    refused(3, &format!("--as custodian {}", import(&masked)), "did not get item");
    let brought = json(&import(&masked));
    let shown = json(&format!("item show {}", text(&brought[0], "item")));
    assert_eq!(json!([shown["derived_from"], shown["method"], shown["tool"]]), json!([id, "masked", "blur"]));
    assert_eq!(json(&format!("item show {id}"))["derived_items"].as_array().map(Vec::len), Some(5));
    assert_eq!(fs::read_dir(&made).expect("a folder").count(), 8, "four files with their receipts, and no draft");

    let legal = world.visitor("legal");
    let leads = |from: &str, to: &str| legal.get(from).ok().links().iter().any(|link| link.contains(to));
    for (item, is_masked) in [(text(&clip, "item"), false), (text(&brought[0], "item"), true)] {
        assert!(leads(&format!("/items/{id}"), item) && leads(&format!("/items/{item}"), id));
        assert_eq!(leads(&format!("/requests/new?item={item}"), "act=publish"), is_masked);
    }
    let publish =
        |item: &Value| format!("--as legal request submit --act publish --reason 宣传 --item {}", text(item, "item"));
    refused(3, &publish(&clip), "only a masked copy");
    json(&publish(&brought[0]));
    refused(3, "--as head request approve REQ-3", "have not opened");
    let head = world.visitor("head");
    head.submit(&head.get("/review/request/REQ-3"), "/review/", &[]).ok();
    json("--as head request approve REQ-3");
    let public = json(&format!("copy-out REQ-3 --to {made}/public"));
    assert_eq!(fs::read(text(&public["items"][0], "path")).expect("reads"), fs::read(&masked).expect("reads"));

    // A file without an index, in which ffmpeg seeks too far.
    let stream = format!("{made}/stream.ts");
    tool("ffmpeg", &format!("-i {film} -an -c copy {stream}"));
    let copy = cluster.copy_out(text(&cluster.ingest(stream.as_ref()), "item"), "stream");
    let of_stream = |work: &str| {
        let items = json(&format!("derive {work} {} --request REQ-4 --to {made}", copy.display()));
        frames(text(&items[0], "file"), "crop=480:270:0:0")
    };
    assert_eq!(of_stream("stills --at 1.4"), pictures[7..8]);
    assert!(of_stream("clip --start 2.4 --end 4").ends_with(&pictures[12..20]));

    // A camera that saves room writes a key frame only twice a minute.
    let sparse = format!("{made}/sparse.ts");
    tool("ffmpeg", &format!("-f lavfi -i testsrc=s=64x48:r=5 -t 20 -c:v libx264 -preset ultrafast -g 150 {sparse}"));
    let copy = cluster.copy_out(text(&cluster.ingest(sparse.as_ref()), "item"), "sparse");
    let late = json(&format!("derive clip {} --start 15 --end 18 --request REQ-5 --to {made}", copy.display()));
    assert!(frames(text(&late[0], "file"), "null").ends_with(&frames(&sparse, "null")[75..90]));

    // The camera lost its power.
    let torn = cluster.path("torn.mkv").display().to_string();
    tool("ffmpeg", &format!("-i {sparse} -c copy {torn}"));
    let bytes = fs::read(&torn).expect("reads");
    fs::write(&torn, &bytes[..bytes.len() * 3 / 4]).expect("writes");
    let copy = cluster.copy_out(text(&cluster.ingest(torn.as_ref()), "item"), "torn").display().to_string();
    let half = json(&format!("derive playable {copy} --request REQ-6 --to {made}"));
    for (item, had_errors) in [(&half[0], true), (&playable[0], false)] {
        let shown = json(&format!("item show {}", text(item, "item")));
        assert_eq!(text(&shown, "tool").ends_with("(with errors)"), had_errors);
    }

    let srt = cluster.path("对话.srt").display().to_string();
    fs::write(&srt, encoding_rs::GBK.encode("1\n00:00:01,000 --> 00:00:02,000\n不是我的\n").0).expect("writes");
    let spoken = json(&format!("derive import {srt} --from {id} --request REQ-2 --method transcript --tool 记事本"));
    let items = [id, text(&clip, "item"), text(&spoken[0], "item")].join(" --item ");
    json(&format!("--as legal request submit --act copy --reason 诉讼 --item {items}"));
    json("--as approver request approve REQ-7");
    json(&format!("package make REQ-7 --no-forms --to {made}-package"));
    let (bag, chromium) = (cluster.path("made-package/REQ-7"), Chromium::start());
    for (folder, count) in [("data/originals", 1), ("data/derived", 2)] {
        assert_eq!(fs::read_dir(bag.join(folder)).expect("a folder").count(), count);
    }
    says(0, &mut verify(&bag), "derived, NOT an original");
    drop_on_its_page(&chromium, &bag, "self-consistent");
    chromium.says("派生资料，非原件");
    chromium.click("#items button");
    chromium.until("document.querySelector('video').currentTime > 0 && document.querySelector('video').videoWidth > 0");
    chromium.says("转换的副本，不是原件");
    chromium.look("verify-playing");
    chromium.value("[...document.querySelectorAll('#items tr')].find((row) => row.innerText.includes('.srt')).querySelector('button').click()");
    chromium.says("不是我的");
    let receipt = format!("proofs/{}.receipt", text(&clip, "item"));
    says(0, Command::new("python3").args(["verify/by-hand.py", &receipt]).current_dir(&bag), "derived ");
    the_executor_watches_what_the_approver_may_not(&world, text(&brought[0], "item"));
}

fn the_executor_watches_what_the_approver_may_not(world: &World, masked: &str) {
    let json = |line: &str| world.cluster.json(&words(line));
    json(&format!("--as legal item restrict {masked} --kind personal-information --reason 申请"));
    json(&format!("--as legal request submit --act copy --reason 诉讼 --item {masked}"));
    json("--as approver request approve REQ-8");
    let copy_out = format!("--as archivist copy-out REQ-8 --to {}", world.cluster.path("checked").display());
    assert!(world.cluster.refused(3, &words(&copy_out)).contains("strongroom view REQ-8"));

    let archivist = world.visitor("archivist");
    let page = archivist.get("/requests/REQ-8");
    archivist.submit(page.says("有批准人未看过的遮挡处理件"), "/review/", &[]).ok();
    assert!(archivist.get("/requests/REQ-8").links().iter().any(|link| link == "/copy/REQ-8"));
    assert_eq!(json("request show REQ-8")["uses"], 0);
    json(&copy_out);
}
