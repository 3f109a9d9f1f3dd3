//! What single regulations ask for: verdicts, discs, a document's times, and browsing by day.

use std::path::PathBuf;

use super::ingest;
use crate::console::world::World;

/// R-003-5d, R-000-21b, R-000-10, R-000-17, R-004-14.
#[test]
fn verdicts_discs_and_the_times_of_documents_are_kept() {
    let profile = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../profiles/qidong-chengguan.toml");
    let world = World::up_with_profile_and_options(Some(profile), &["--samples"]);
    let run = |words: &str| world.cluster.run_for_json(&words.split(' ').collect::<Vec<_>>());
    let item = ingest(&world, "现场.mp4", "--device D1");
    run("--as legal case open C-1 --unit U1 --title 占道经营");
    run(&format!("--as legal case bind C-1 --item {item}"));
    let [legal, recorder, custodian] = ["legal", "recorder", "custodian"].map(|who| world.logged_in_visitor(who));
    let verdict = format!("{item}.review.complete=否|{item}.review.remark=缺少亮证");
    let form = legal.open_tab("/case/C-1").click_link("逐项填写与案审");
    form.submit_only_form(&verdict);
    form.submit_expecting_refusal(&format!("{item}.review.complete=是"), "案审意见已有改动");
    recorder.open_tab("/case/C-1/review").assert_contains("记录事项").assert_lacks("是否完整");
    let forged = world.cluster.run(&["--as", "recorder", "item", "label", &item, "review.complete=是"]);
    assert_eq!(forged.status.code(), Some(3));
    let file = world.cluster.scratch_path("另一段.mp4").display().to_string();
    std::fs::write(&file, "other footage").expect("writes");
    let sent =
        world.cluster.run(&["ingest", &file, "--device", "DSJ-0417", "--unit", "U1", "--label", "review.complete=是"]);
    assert!(String::from_utf8_lossy(&sent.stderr).contains("verdict"), "{sent:?}");
    run("--as legal case open C-2 --unit U1 --title 违法搭建");
    run(&format!("--as legal case bind C-2 --item {item}"));
    let second = legal.open_tab("/case/C-2/review");
    assert!(!second.page.html().contains("缺少亮证"), "a verdict is of one case");
    second.submit_only_form(&format!("{item}.review.complete=是"));
    let files = run(&format!(
        "form fill review-sheet C-1 --draft --no-pdf --to {}",
        world.cluster.scratch_path("forms").display()
    ));
    assert!(
        std::fs::read_to_string(files[0]["file"].as_str().expect("a file")).expect("reads").contains("否,,缺少亮证")
    );

    legal.open_tab(&format!("/items/{item}/keep")).submit_only_form("code=hostile_or_prior_conflict|basis=曾有冲突");
    custodian.open_tab("/").assert_contains("刻录光盘");
    custodian
        .open_tab(&format!("/items/{item}/disc"))
        .submit_only_form("disc=2026-17，档案室")
        .assert_contains("长期留存光盘");
    custodian.open_tab("/").assert_lacks("刻录光盘");

    let times = "name=现场笔录|start=2026-01-05T08:00|end=2026-01-05T09:00";
    legal
        .open_tab("/activity/HD-0001")
        .click_link("登记文书时间")
        .submit_only_form(times)
        .assert_contains("2026-01-05 09:00");
    assert!(run("activity show HD-0001")["findings"].to_string().contains("DOCUMENT"));
    legal.open_tab("/items").click_link("按年月日浏览").assert_contains("年的资料");
    legal.open_tab("/reports/month").assert_contains("抽查不符合");
    custodian.open_tab("/reports/devices").assert_contains("使用人").assert_contains("recorder");

    // A past day, which no sample shares at whatever hour this runs.
    for time in ["00:10", "23:40"] {
        ingest(&world, &format!("{}.mp4", &time[..2]), &format!("--device D1 --recorded-start 2025-03-08T{time}:00"));
    }
    legal.open_tab("/calendar?year=2025").assert_contains("8 日 · 2 件");
}
