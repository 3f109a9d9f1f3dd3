//! What the real binary states of a card's files, and of a month.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes};
use strongroom_types::UnixMillis;

use crate::BINARY;

const HOUR_MS: i64 = 3600 * 1000;

fn run_for_json(cluster: &Cluster, line: &str) -> Value {
    cluster.run_for_json(&line.split(' ').collect::<Vec<_>>())
}

fn expect_json_str(value: &Value) -> &str {
    value.as_str().expect("a text")
}

fn ffmpeg(line: &str, to: &Path) {
    assert!(
        Command::new("ffmpeg").args(["-v", "error"]).args(line.split(' ')).arg(to).status().expect("runs").success()
    );
}

#[test]
fn a_card_is_sealed_with_true_facts_and_forms_print_them() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let card = cluster.scratch_path("card");
    fs::create_dir_all(card.join("$RECYCLE.BIN")).expect("a folder");
    let ingest = format!("ingest {} --device D1 --unit U1", card.display());
    assert!(cluster.run_expecting_failure(1, &ingest.split(' ').collect::<Vec<_>>()).contains("unplugged"));

    let film = "-f lavfi -i testsrc=s=96x64:r=10 -pix_fmt yuv420p -g 20 -t";
    let named = "DSJ20011203_000001_20260105083000";
    ffmpeg(&format!("{film} 10 -movflags frag_keyframe+empty_moov"), &card.join(format!("{named}.mp4")));
    ffmpeg("-f lavfi -i sine -t 20", &card.join("REC_20260105_090000.wav"));
    ffmpeg(&format!("{film} 3"), &card.join("$RECYCLE.BIN/$R1.mp4"));
    let whole = fs::read(card.join("$RECYCLE.BIN/$R1.mp4")).expect("reads");
    fs::write(card.join("VID_20260105_100000.mp4"), &whole[..whole.len() / 2]).expect("writes");
    for (name, content) in [(&*format!("{named}.gps"), "$GPRMC"), ("wifi.ini", "key=secret"), ("Player.exe", "MZ")] {
        fs::write(card.join(name), content).expect("writes");
    }
    let place = "某某路口".repeat(100);
    let sealed = run_for_json(&cluster, &format!("{ingest} --label place={place}"));
    let show = |one: &Value| run_for_json(&cluster, &format!("item show {}", expect_json_str(&one["item"])));
    let shown: Vec<_> = sealed.as_array().expect("a list").iter().map(show).collect();
    let facts = |item: &Value| {
        json!([item["length_ms"], item["media"]["start_source"], item["media"]["companion"], item["findings"]])
    };
    assert_eq!(
        shown.iter().map(facts).collect::<Vec<_>>(),
        [
            json!([3000, "file-system", false, ["FOUND_DELETED"]]),
            json!([null, "name", true, []]),
            json!([10_000, "name", false, []]),
            json!([20_000, "name", false, []]),
            json!([null, "name", false, ["UNFINISHED"]]),
        ]
    );
    assert_eq!(shown[2]["recorded_start"], "2026-01-05T08:30:00.000+08:00");
    assert_eq!(shown[1]["media"]["companion_of"], shown[2]["item"]);

    let [sound, cut] = [3, 4].map(|index| expect_json_str(&shown[index]["item"]));
    let printed = |folder: &str| {
        let (request, to) = (
            run_for_json(&cluster, &format!("request submit --act copy --reason x --item {sound} --item {cut}")),
            cluster.scratch_path(folder),
        );
        run_for_json(
            &cluster,
            &format!(
                "--as archivist form fill disc-record {} --draft --no-pdf --to {}",
                expect_json_str(&request["request"]),
                to.display()
            ),
        );
        let mut files = fs::read_dir(to).expect("reads").map(|entry| entry.expect("reads").path());
        let form =
            fs::read(files.find(|file| file.extension().is_some_and(|ending| ending == "json")).expect("a form"));
        serde_json::from_slice::<Value>(&form.expect("reads")).expect("JSON")["rows"].take()
    };
    let rows = printed("before");
    assert_eq!(
        [&rows[0]["duration"]["text"], &rows[1]["duration"]["text"], &rows[0]["place"]["text"]],
        ["00:00:20", "不明（文件未写完）", &place]
    );

    // The receipt stays true, and forms go by the correction and by an activity that came later.
    run_for_json(&cluster, &format!("item correct {cut} --recorded-end 2026-01-05T10:00:01 --reason played"));
    run_for_json(
        &cluster,
        "--as recorder activity open A-1 --unit U1 --kind x --officer 陈:1 --party 甲 --place 南门 --started 2026-01-05T08:00",
    );
    run_for_json(&cluster, &format!("--as recorder activity attach A-1 {cut}"));
    let rows = printed("after");
    assert_eq!([&rows[1]["duration"]["text"], &rows[1]["place"]["text"]], ["00:00:01（经更正）", "南门"]);
    assert_eq!(run_for_json(&cluster, "item list --activity A-1")[0]["item"], cut);
    cluster.run_expecting_success(&["verify", &card.join("VID_20260105_100000.mp4").display().to_string()]);
    a_pause_in_a_film_is_a_gap(&cluster);
}

fn a_pause_in_a_film_is_a_gap(cluster: &Cluster) {
    let film = cluster.scratch_path("VID_20260106_080000.ts");
    ffmpeg("-f lavfi -i testsrc=s=96x64:r=10:d=10 -vf setpts=PTS+1800*gte(T\\,5)/TB -fps_mode vfr", &film);
    let about = "--unit U1 --kind x --officer 陈:1 --party 甲 --place 南门 --started 2026-01-06T08:00";
    run_for_json(cluster, &format!("--as recorder activity open A-2 {about}"));
    run_for_json(cluster, "--as recorder activity end A-2 --at 2026-01-06T08:30");
    let sealed = run_for_json(cluster, &format!("ingest {} --device D1 --unit U1 --activity A-2", film.display()));
    let shown = run_for_json(cluster, &format!("item show {}", expect_json_str(&sealed[0]["item"])));
    assert_eq!(shown["media"]["pauses"], json!([{ "from_ms": 4900, "to_ms": 1_805_000 }]));
    let report = run_for_json(cluster, "activity show A-2");
    assert_eq!(report["preservation"], "gaps_open", "{report}");
}

/// For a cluster that has 1,000 items of `A-1`, because so many take long to make.
pub(crate) fn a_case_takes_every_item_of_an_activity_of_1001(cluster: &Cluster) {
    let about = "--unit U1 --kind x --officer 陈:1 --party 甲 --place 南门 --started 2026-01-05T08:00";
    run_for_json(cluster, &format!("--as recorder activity open A-1 {about}"));
    let file = cluster.scratch_path("one-more.mp4");
    fs::write(&file, "one more").expect("writes");
    run_for_json(cluster, &format!("ingest {} --device D1 --unit U1 --activity A-1", file.display()));
    run_for_json(cluster, "case open C-1 --unit U1 --title x");
    assert_eq!(run_for_json(cluster, "case bind C-1 --activity A-1")["items"], 1001);
    assert_eq!(run_for_json(cluster, "case show C-1")["items"], 1001);
}

#[test]
fn a_month_counts_late_unlabelled_and_unassigned_footage_under_every_profile() {
    // With its first kind of activity, and whether it sets a deadline for labels.
    let profiles = [
        ("xiamen-chengguan", "patrol_inspection", true),
        ("qidong-chengguan", "complaint_or_order", false),
        ("renfang", "x", false),
        ("shier-shi-zhujian", "daily_inspection", false),
        ("neiqiu-weijian", "site_inspection", false),
    ];
    let mut files = profiles
        .iter()
        .map(|(name, ..)| Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../profiles/{name}.toml")));
    let shape = Shape { profile: files.next(), further_profiles: files.collect(), ..Shape::three_nodes() };
    let cluster = Cluster::start_new(BINARY, shape);
    let now: UnixMillis = expect_json_str(&cluster.status()["wall"]).parse().expect("a time");
    let old = now.plus_ms(-4 * 24 * HOUR_MS);
    for (number, (name, kind, labels_are_due)) in (1..).zip(profiles) {
        run_for_json(&cluster, &format!("--as custodian device add C{number} --unit U{number} --type bwc"));
        let mut seeds = 10 * number..;
        let mut ingest = |ending: &str, start: UnixMillis, more: &str| {
            let seed = seeds.next().expect("endless");
            let file = cluster.scratch_path(&format!("{seed}.{ending}"));
            fs::write(&file, seeded_random_bytes(500, seed)).expect("writes");
            // What ends in half an hour is on time, also just before midnight.
            let times = format!("--recorded-start {start} --recorded-end {}", start.plus_ms(HOUR_MS / 2));
            run_for_json(
                &cluster,
                &format!("--as custodian ingest {} --device C{number} --unit U{number} {times}{more}", file.display()),
            )[0]["item"]
                .take()
        };
        let people = "--officer 陈:1 --officer 林:2 --party 甲 --place 南门";
        run_for_json(
            &cluster,
            &format!("--as legal activity open A-{number} --unit U{number} --kind {kind} {people} --started {old}"),
        );
        let attached = ingest("mp4", old, "");
        run_for_json(&cluster, &format!("--as legal activity attach A-{number} {}", expect_json_str(&attached)));
        ingest("mp4", old, "");
        ingest("wav", old, " --activity never-opened");
        ingest("mp4", now, "");
        ingest("mp4", UnixMillis(0), "");
        ingest("log", old, "");

        let mut figures = BTreeMap::<String, u64>::new();
        for month in BTreeSet::from([old, now, now.plus_ms(HOUR_MS)].map(|at| at.to_string()[..7].to_owned())) {
            for row in run_for_json(&cluster, &format!("--as inspector report month {month} --unit U{number}"))
                .as_array()
                .expect("a list")
            {
                *figures.entry(expect_json_str(&row["figure"]).to_owned()).or_default() +=
                    row["count"].as_u64().expect("a count");
            }
        }
        figures.retain(|_, count| *count > 0);
        let mut expected =
            json!({ "activities": 1, "recorded": 1, "on-time": 1, "late": 3, "unassigned": 4, "undated": 1 });
        if labels_are_due {
            expected["unlabelled"] = 3.into();
        }
        assert_eq!(json!(figures), expected, "{name}");
    }
}
