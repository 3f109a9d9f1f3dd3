//! Help from the machine: dark films at the dock, drafts and faces. Scripts stand in for the models, which `benches/models.py` runs.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use strongroom_testkit::dock::{Dock, wav_path_on_card, write_file_with_parents};
use strongroom_testkit::{Cluster, Shape, wait_for};
use strongroom_types::UnixMillis;

use crate::BINARY;
use crate::console::chromium::{Chromium, pick_by_language};
use crate::console::stories::GO;
use crate::console::world::World;

/// A red face on the left and a blue one on the right. From 15 s on, the lens is covered and the microphone dead.
const FILM: &str = "-f lavfi -i color=gray:s=320x180:r=5:d=30,drawbox=48:54:32:36:red:fill,drawbox=208:54:32:36:blue:fill,\
    drawbox=c=black:t=fill:enable=gte(t\\,15) -f lavfi -i sine=d=30,volume=0:enable=gte(t\\,15) -g 5 -preset ultrafast -pix_fmt yuv420p";
/// It says how much sound it got, and whether it can read the cluster's keys. Then it waits for the file `go`.
const RECOGNISER: &str = r#"#!/bin/sh
[ "$1" = --check ] && exit
pack=${0%/*}
cat "$pack/../cluster/context.toml" >/dev/null 2>&1 && reach=free || reach=confined
printf 'WEBVTT\n\n00:01.000 --> 00:05.000\n%s 秒 %s\n\n' $(($(wc -c < "$1") / 32000)) $reach
until [ -e "$pack/go" ] || [ ! -e "$0" ]; do sleep 0.2; done
"#;
/// It gives up after its first face while there is a file `fail`.
const FACE_FINDER: &str = r#"#!/bin/sh
[ "$1" = --check ] && exit
echo 'face 0.000@12,25,16,30 15.000@12,25,16,30'
[ -e "${0%/*}/fail" ] && exit 1
cat >/dev/null
printf 'at 30\nface 0.000@62,25,16,30 15.000@62,25,16,30\ndoubt 14.000-16.000\n'
"#;

#[test]
fn the_face_finder_joins_one_person_into_one_track_and_never_two() {
    let test = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/models/test_models.py");
    assert!(Command::new("python3").args(["-B", test]).status().expect("python3 runs").success());
}

#[test]
fn the_machine_notices_a_dark_film_and_proposes_words_and_faces_that_a_person_confirms() {
    let folder = tempfile::tempdir().expect("a folder");
    let pack = folder.path().join("pack");
    for (name, script) in [("recognise", RECOGNISER), ("find-faces", FACE_FINDER)] {
        write_file_with_parents(&pack.join(name), script.as_bytes());
        fs::set_permissions(pack.join(name), PermissionsExt::from_mode(0o755)).expect("permits");
    }
    let shape = Shape { nodes: 3, scheme: "1+2", ..Shape::default() };
    let cluster =
        Cluster::start_in_folder(folder, BINARY, shape, vec![("STRONGROOM_MODELS".into(), pack.clone().into())]);
    let places = cluster.run_for_json(&["dev", "up", "--dir", &cluster.dir()]);
    let (world, chromium) = (World::from_cluster_and_dev_up_answer(cluster, &places), Chromium::start());
    let doctor = |pack: &Path| {
        let said = world.cluster.build_command(&["doctor"]).env("STRONGROOM_MODELS", pack).output().expect("runs");
        String::from_utf8_lossy(&said.stdout).into_owned()
    };
    assert_eq!(doctor(&pack).matches("starts, and is confined").count(), 3);
    assert_eq!(doctor(&pack.join("absent")).matches("absent, which").count(), 2);

    let item = assert_docking_reports_stretches(&world, &chromium);
    let request = world.cluster.submit_copy_request(&item);
    world.cluster.run_expecting_success(&["--as", "head", "request", "approve", &request]);
    chromium.adopt_visitor_login(&world.logged_in_visitor("archivist"));
    chromium.open(&world.origins[0], &format!("/copy/{request}"));
    chromium.click_and_wait_for_page(GO);
    let copy = chromium.evaluate_js("location.pathname").as_str().expect("a path").to_owned();
    assert_face_masking_works(&world, &chromium, &copy, &pack);
    assert_transcript_drafting_works(&world, &chromium, (&copy, &item), &pack);
    chromium.close_asserting_no_faults();
}

/// The officer, the custodian and the reviewer each learn of the stretches. Answers the item.
fn assert_docking_reports_stretches(world: &World, chromium: &Chromium) -> String {
    let (cluster, start) = (&world.cluster, "2026-01-05T08:30:00".parse::<UnixMillis>().expect("a time"));
    let film = cluster.scratch_path("card").join(wav_path_on_card("D1", start, 1)).with_extension("MP4");
    write_file_with_parents(&film, b"");
    assert!(Command::new("ffmpeg").arg("-y").args(FILM.split(' ')).arg(&film).output().expect("runs").status.success());
    let mut dock = Dock::new(cluster, "east", 1, "");
    dock.start();
    dock.plug_card(1, &cluster.scratch_path("card"));
    let tile = dock.wait_for_bay_summary(1, "sealed 1/1 -1");
    assert_eq!([&tile["dark"], &tile["silent"]], [1, 1], "and the bay is green and cleared all the same");
    chromium.open(&dock.wall_url(), "/");
    chromium.wait_for_text_on_page("请检查镜头");
    chromium.open("about:", "blank");

    let item = cluster.run_for_json(&["item", "list"])[0]["item"].as_str().expect("an item").to_owned();
    let shown = cluster.run_for_json(&["item", "show", &item]);
    assert!(
        ["DARK_STRETCH", "SILENT_STRETCH"].iter().all(|it| shown["findings"].to_string().contains(it)),
        "{shown:#}"
    );
    assert_eq!(shown["media"]["dark"]["found"], serde_json::json!([{ "from_ms": 15_000, "to_ms": 30_000 }]));
    let cameras = world.logged_in_visitor("custodian").get("/devices/blanks");
    assert!(cameras.assert_says("有 1 件经过检查").links().contains(&format!("/items/{item}")));
    chromium.adopt_visitor_login(&world.logged_in_visitor("legal"));
    chromium.open(&world.origins[0], &format!("/view/{item}?reason=抽查"));
    chromium.click_and_wait_for_page(GO);
    chromium.wait_until_js_true(
        "!cameras.hidden && document.querySelectorAll('.timeline .dark, .timeline .silent').length === 2",
    );
    chromium.wait_for_text_on_page(pick_by_language("画面较暗 08:30:15", "Dark 08:30:15"));
    chromium.note_accessibility_and_js_faults("story-blanks");
    item
}

fn assert_face_masking_works(world: &World, chromium: &Chromium, copy: &str, pack: &Path) {
    chromium.open(&world.origins[0], &format!("{copy}/edit/0"));
    chromium.wait_until_js_true("film.readyState > 1 && loading.hidden");
    write_file_with_parents(&pack.join("fail"), b"");
    chromium.click("button#find-faces");
    chromium.wait_for_text_on_page(pick_by_language("没有添加遮挡框", "no box was added"));
    assert_eq!(
        chromium.evaluate_js("document.getElementById('field-boxes').value"),
        "",
        "half a search must not pass for one"
    );
    fs::remove_file(pack.join("fail")).expect("removes");
    // The browser logs the answer that broke off.
    drop(chromium.take_browser_errors());

    // All faces but one are masked in four actions.
    chromium.click("button#find-faces");
    chromium.wait_until_js_true("drawn.children.length === 2 && !doubtful.hidden");
    chromium.note_accessibility_and_js_faults("story-desk-faces");
    chromium.click("#drawn > [data-box='1']");
    chromium.wait_until_js_true("!document.getElementById('remove').disabled");
    chromium.click("#remove");
    chromium.click("button#find-faces");
    chromium.wait_until_js_true("!document.getElementById('find-faces').hidden");
    assert_eq!(chromium.evaluate_js("drawn.children.length"), 1, "a second search brings no deleted box back");
    chromium.click_and_wait_for_page("#make");
    let colour = |x: u32| {
        let pixel = format!("c.drawImage(footage, {x}, 70, 1, 1, 0, 0, 1, 1), c.getImageData(0, 0, 1, 1).data");
        format!("(c => ({pixel}))(document.createElement('canvas').getContext('2d'))")
    };
    chromium.wait_until_js_true(&format!(
        "footage.readyState > 1 && {}[2] > 200 && {}[0] < 30",
        colour(224),
        colour(64)
    ));
}

fn assert_transcript_drafting_works(world: &World, chromium: &Chromium, (copy, item): (&str, &str), pack: &Path) {
    let (cluster, page) = (&world.cluster, format!("{copy}/transcript/0"));
    let derived =
        || cluster.run_for_json(&["item", "show", item])["derived_items"].as_array().cloned().unwrap_or_default();
    chromium.open(&world.origins[0], &page);
    chromium.fill("#lines", "0:00-0:01 执法人员：你好");
    let (clerk, backwards) =
        (world.logged_in_visitor("archivist"), [("start", "0:10"), ("end", "0:05"), ("recognise", "yes")]);
    assert!(
        !clerk.submit(&clerk.get(&page), "/transcript/", &backwards).html().contains("id=\"drafting\""),
        "it is refused at once"
    );
    chromium.fill("#field-start", "0:02");
    chromium.fill("#field-end", "0:12");
    chromium.click_and_wait_for_page("#recognise");
    chromium.wait_until_js_true("document.getElementById('done').value === 50");
    chromium.note_accessibility_and_js_faults("story-drafting");
    chromium.open("about:", "blank");

    // The job outlasts its page, and a later login finds it.
    let later = world.logged_in_visitor("archivist");
    later.get("/").assert_says("已识别 50%");
    later.submit(&later.get(copy), "/end\"", &[]).assert_says("丢失文字记录草稿");
    write_file_with_parents(&pack.join("go"), b"");
    wait_for("the draft", || later.get("/").text().contains("请核对机器识别的草稿"));
    assert!(derived().is_empty(), "nothing is sealed on the machine's word");
    chromium.adopt_visitor_login(&later);
    chromium.open(&world.origins[0], "/");
    chromium.click_and_wait_for_page(&format!("a[href='{page}']"));
    chromium.wait_until_js_true("lines.value.includes('秒')");
    let has_landlock = !String::from_utf8_lossy(&cluster.run(&["doctor"]).stdout).contains("has no Landlock");
    let reach = if has_landlock { "confined" } else { "free" };
    assert_eq!(chromium.evaluate_js("lines.value"), format!("0:00-0:01 执法人员：你好\n0:03-0:07 ：10 秒 {reach}\n"));
    chromium.wait_for_text_on_page(pick_by_language("这是机器识别的草稿", "A machine made this draft"));
    chromium.evaluate_js("lines.value = lines.value.replace(/：10 秒.*/, '当事人：好的，请稍等')");
    chromium.compare_with_manual_picture("transcript");
    chromium.click("[type=checkbox][name=heard]");
    chromium.click_and_wait_for_page("#keep");
    let kept = cluster.run_for_json(&["item", "show", derived()[0].as_str().expect("an item")]);
    assert!(kept["tool"].to_string().contains("confirmed by its sender"), "{kept:#}");
    assert!(!later.get("/").text().contains("文字记录草稿"));

    // A draft is footage, and goes when its original becomes a secret.
    later.submit(&later.get(&page), "/transcript/", &[("recognise", "yes")]).assert_ok();
    wait_for("another draft", || later.get("/").text().contains("请核对机器识别的草稿"));
    cluster.run_expecting_success(&[
        "--as",
        "legal",
        "item",
        "restrict",
        item,
        "--kind",
        "suspected-secret",
        "--reason",
        "涉密",
    ]);
    wait_for("its end", || !later.get("/").text().contains("文字记录草稿"));
    assert!(!later.get(&format!("{page}/draft")).text().contains("30 秒"));
}
