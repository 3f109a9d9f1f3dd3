//! Registers from spreadsheets, at the command line and in the console.

use std::fs;

use serde_json::Value;

use crate::console::chromium::{Chromium, pick_by_language};
use crate::console::stories::GO;
use crate::console::world::World;

const DEVICES: &str = "执法记录仪台账,,,,\r\n\r\n序号,设备编号（必填）,设备类型,所属部门,品牌 型号\r\n1,DSJ-1,执法记录仪,U1,警翼G7\r\n,,,,\r\n\
    2,DSJ-2,照相机,,佳能\r\n3,ＤＳＪ-1,照相机,U1,别的\r\n4,3.5E+11,照相机,U1,甲\r\n5,DSJ-5,对讲机,U1,甲\r\n6,DSJ-6,照相机,三中队,甲\r\n7,D1,照相机,U1,甲\r\n";

#[test]
fn an_import_shows_its_plan_names_each_bad_row_and_enters_nothing_twice() {
    let world = World::up();
    let file = world.cluster.scratch_path("台账.csv");
    fs::write(&file, encoding_rs::GBK.encode(DEVICES).0).expect("writes");
    let import = |more: &[&str]| {
        let words = ["device", "import", file.to_str().expect("a path"), "--unit", "U1", "--output", "json"];
        let done = world.cluster.run(&[&words, more].concat());
        assert_eq!(done.status.code(), Some(1), "{done:?}");
        let rows: Vec<Value> = serde_json::from_slice(&done.stdout).expect("JSON");
        rows.iter().map(|row| format!("{}:{}", row["row"], row["plan"]).replace('"', "")).collect::<Vec<_>>().join(" ")
    };
    let count = || world.cluster.run_for_json(&["device", "list"]).as_array().map(Vec::len);
    for (more, good, devices) in [(&[][..], "new", 1), (&["--apply"], "entered", 3), (&["--apply"], "present", 3)] {
        assert_eq!(import(more), format!("4:{good} 6:{good} 7:bad 8:bad 9:bad 10:bad 11:bad"));
        assert_eq!(count(), Some(devices));
    }

    let chromium = Chromium::start();
    fs::write(&file, "案号,案由,承办单位\n城罚〔2026〕1号,占道经营,U1\n城罚〔2026〕2号,,U1").expect("writes");
    chromium.adopt_visitor_login(&world.visitor_with_passkey("legal"));
    chromium.open(&world.origins[0], "/cases/import");
    chromium.fill("#chosen", file.to_str().expect("a path"));
    chromium.wait_until_js_true("document.querySelector('[name=file]').value !== ''");
    chromium.note_accessibility_and_js_faults("story-import");
    chromium.click_and_wait_for_page(GO);
    chromium.wait_for_text_on_page(pick_by_language("一栏为空", "is empty"));
    chromium.note_accessibility_and_js_faults("story-import-plan");
    chromium.click_and_wait_for_page(GO);
    chromium.wait_for_text_on_page(pick_by_language("还有 0 行", "Rows still to enter: 0"));
    chromium.close_asserting_no_faults();
    assert_eq!(world.cluster.run_for_json(&["case", "show", "城罚〔2026〕1号"])["title"], "占道经营");
    fs::write(&file, "案号,案由,承办单位\n城罚[2026]1号,占道经营,U1").expect("writes");
    let again = world.cluster.run(&["case", "import", file.to_str().expect("a path"), "--output", "json"]);
    assert!(String::from_utf8_lossy(&again.stdout).contains("present"));
}

#[test]
fn a_person_from_a_spreadsheet_needs_no_certificate_and_logs_in_with_an_admitted_passkey() {
    let world = World::up();
    let cells = "姓名\t岗位\t单位\n王磊\t执法人员、保管人\tU1\n李娜\t执法人员\t\n赵敏\t督察\t全机关";
    let security = world.visitor_with_passkey("security");
    let plan = security.open_tab("/people/import").submit_only_form(&format!("cells={cells}"));
    plan.assert_contains("还有 2 行")
        .assert_contains("一栏为空")
        .submit_with_button("单独签署", "confirmed=2")
        .sign()
        .assert_contains("还有 1 行");
    world.visitor_with_passkey("王磊").open_tab("/").assert_contains("王磊");

    let file = world.cluster.scratch_path("人员.txt");
    fs::write(&file, cells.replace("李娜\t执法人员\t\n", "")).expect("writes");
    let rows = world.cluster.run_for_json(&["principal", "import", file.to_str().expect("a path"), "--apply"]);
    assert_eq!([&rows[0]["plan"], &rows[1]["plan"]], ["present", "entered"]);
}

#[test]
fn unknown_words_are_explained_once_and_a_list_is_signed_once() {
    let world = World::up();
    let cells = "姓名\t岗位\t单位\t执法证号\n王磊\t协管\t一队\t3502001\n李娜\t协管\t一队\t\n赵敏\t城管执法人员\tU1\t\n孙悦\tlegal\tU1";
    let plan =
        world.visitor_with_passkey("security").open_tab("/people/import").submit_only_form(&format!("cells={cells}"));
    let plan =
        plan.assert_contains("还有 2 行").submit_with_button("按所选重新核对", "means.协管=recorder|means.一队=U1");
    plan.submit_with_button("签署登记 3 人", "confirmed=yes")
        .sign()
        .assert_contains("还有 1 行")
        .assert_lacks("签署登记");

    let file = world.cluster.scratch_path("设备.csv");
    fs::write(&file, "编号,种类,单位,使用人\nW-1,飞行器,U1,王磊\nW-2,执法仪,U1,没有的人").expect("writes");
    let rows = world.cluster.run_for_json(&[
        "device",
        "import",
        file.to_str().expect("a path"),
        "--map",
        "飞行器=drone",
        "--apply",
    ]);
    assert!(rows[0]["plan"] == "entered" && rows[1].to_string().contains("not issued"), "{rows:#}");
    world.visitor_with_passkey("王磊").open_tab("/").assert_contains("W-1");
}
