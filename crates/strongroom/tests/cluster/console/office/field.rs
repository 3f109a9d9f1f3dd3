//! Activities, inspections and devices.

use super::{date_in_days, ingest};
use strongroom_testkit::wait_for;

use crate::console::world::World;

#[test]
fn a_squad_accounts_for_its_recordings_and_its_devices() {
    let world = World::up();
    assert_activity_workflow(&world);
    assert_inspection_workflow(&world);
    assert_device_workflow(&world);
}

#[test]
fn forms_ask_for_what_the_agencys_own_text_demands() {
    let xiamen = concat!(env!("CARGO_MANIFEST_DIR"), "/../../profiles/xiamen-chengguan.toml");
    let world = World::up_with_profile_and_options(Some(xiamen.into()), &[]);
    let (officer, date) = (world.logged_in_visitor("recorder"), date_in_days(&world, -1));
    let tab = officer.open_tab("/activities/new").submit_only_form(&format!(
        "kind=patrol_inspection|party=某工地|place=湖滨路|started_at={date}T09:00|officers=recorder 3502"
    ));
    tab.click_link("登记中断").assert_contains("制度规定：上级领导").assert_lacks("语音说明").submit_expecting_refusal(
        &format!("from={date}T09:00|to={date}T09:05|cause=bad_weather|text=暴雨"),
        "请填写：书面说明",
    );
    tab.click_link("登记免录")
        .assert_lacks("同意人")
        .submit_only_form("cause=bad_weather|text=台风")
        .assert_contains("台风")
        .assert_contains("免录还缺少工作记录")
        .assert_lacks("按期导出")
        .assert_lacks("同意");
}

fn assert_activity_workflow(world: &World) {
    let (officer, leader, date) =
        (world.visitor_with_passkey("recorder"), world.logged_in_visitor("unit-head"), date_in_days(world, -1));
    let film = |name: &str, from: &str, to: &str| {
        ingest(world, name, &format!("--device D1 --recorded-start {date}T{from} --recorded-end {date}T{to}"))
    };
    // The gap between them neither begins nor ends at a whole second.
    let (first, second) =
        (film("检查-1.mp4", "09:00:00", "09:10:00.400"), film("检查-2.mp4", "09:15:00.600", "09:30:00"));
    let paper = ingest(world, "情况说明.pdf", "--device desk --as custodian");
    let opened = officer.open_tab("/activities").click_link("登记执法活动").submit_only_form(&format!(
        "kind=现场检查|party=鑫禾餐饮店|matter=占道经营|place=人民路|started_at={date}T09:00|officers=recorder 3201\r\n李 娜\u{3000}3202"
    ));
    officer.open_tab("/activities/new").assert_contains("recorder 3201");
    let tab = opened
        .assert_contains("李 娜 3202")
        .click_link("归入资料")
        .submit_with_button("下一步", &format!("item={first}|item={second}"))
        .submit_only_form("");
    let tab = tab.click_link("登记结束").submit_only_form(&format!("at={date}T09:30"));
    tab.assert_contains("5 分钟没有录像").assert_contains("还须标注：摄录内容");
    leader.open_tab("/activities").submit_only_form("only=gaps").assert_contains("鑫禾餐饮店");
    let unexplained =
        tab.click_link("说明原因").submit_expecting_refusal("cause=battery_low|text=更换电池", "R-000-13");
    let tab = unexplained.assert_lacks("--voice-note").submit_only_form(&format!("voice={second}|second=3"));
    tab.assert_contains("更换电池")
        .click_link("补齐标注")
        .submit_only_form("label.content=店外经营")
        .assert_lacks("还要办的事");
    leader.open_tab("/activities").assert_contains("有中断，已说明");
    tab.click_link("补交说明")
        .submit_only_form(&format!("paper={paper}|reported_to=unit-head"))
        .assert_contains("补交的说明");
    tab.click_link("登记环节").submit_only_form("name=责令改正").assert_contains("责令改正");

    // A form that was opened before a colleague's correction does not undo it.
    let stale = tab.click_link("更正");
    leader.open_tab(&tab.page.path).click_link("更正").submit_only_form("place=人民中路|reason=笔误");
    stale
        .submit_expecting_refusal("reason=笔误", "没有改动")
        .submit_only_form("matter=店外经营")
        .assert_contains("占道经营 → 店外经营")
        .assert_contains("地点人民中路");

    tab.click_link("登记时点")
        .submit_only_form("moment=returned_to_unit|delay=away")
        .assert_contains("异地执法")
        .assert_lacks("/delay");
    leader
        .open_tab("/notices")
        .click_link("查看执法活动")
        .click_link("答复")
        .submit_only_form("answer=confirmed")
        .assert_contains("已确认");
    let exemption =
        format!("cause=evidence_need|text=暗访|basis=第十六条|consented_by=顾晓岚|office=on_scene|at={date}T08:50");
    tab.click_link("登记免录").submit_only_form(&exemption).assert_contains("顾晓岚 同意");
    leader
        .open_tab("/notices")
        .click_link("阅知")
        .submit_only_form("opinion=今后及时登记")
        .click_link("包括已处理的")
        .assert_contains("今后及时登记");
    tab.click_link("移出资料")
        .submit_only_form(&format!("item={first}|reason=归错了"))
        .assert_contains("已移出：归错了");

    officer.open_tab(&format!("/labels?item={first}&item={second}")).submit_only_form("name=天气|value=雨");
    for item in [first, second] {
        let labels = &world.cluster.run_for_json(&["item", "show", &item])["labels"];
        assert_eq!([&labels["content"], &labels["天气"]], ["店外经营", "雨"]);
    }
}

fn assert_inspection_workflow(world: &World) {
    let inspector = world.logged_in_visitor("inspector");
    let form = inspector.open_tab("/inspections").click_link("发起抽查");
    let path = form
        .submit_only_form(&format!("from={}|ratio=100%", date_in_days(world, -3)))
        .assert_contains("将抽取")
        .submit_only_form("")
        .page
        .path;
    wait_for("the draw", || inspector.get(&format!("{path}/proof")).status == 200);
    let sheet = inspector.open_tab("/inspections").click_link("DRAW-1");
    world.cluster.run_expecting_success(&[
        "draw",
        "verify",
        &sheet.click_link("下载抽样证明").save_as_downloaded_file(world),
    ]);
    let sheet = sheet.click_link("登记结果").submit_only_form("head.use=met");
    let wrong = "head.use=not met|problem=镜头被遮挡|measure=重新培训佩戴方法|reason=复看后发现";
    let form =
        sheet.assert_contains("各项均符合").click_link("更正结果").submit_expecting_refusal(wrong, "责任人和期限");
    let sheet = form.submit_only_form(&format!("responsible=recorder|due={}", date_in_days(world, 7)));
    sheet.assert_contains("待整改").assert_lacks("/rectify");

    // The officer may not read the sheet, and comes from the inbox.
    let officer = world.logged_in_visitor("recorder");
    let asked = officer.get("/").links().into_iter().find(|link| link.contains("/rectify")).expect("a task");
    officer
        .open_tab(&asked)
        .assert_contains("镜头被遮挡")
        .assert_contains("重新培训佩戴方法")
        .submit_only_form("done=已参加培训");
    inspector.open_tab(&path).assert_contains("已整改").assert_contains("已参加培训");
    let item = sheet
        .click_link("责任追究")
        .submit_only_form("person=recorder|sanction=书面检查|decided_by=局党组|reason=遮挡镜头")
        .page
        .path;
    let item = item.trim_start_matches("/items/");
    assert!(world.acts_done_to_item(item).contains(&"consequence.enter inspector".to_owned()));

    inspector
        .open_tab("/inspections")
        .click_link("按投诉检查")
        .choose_item(item)
        .submit_only_form("complaint=12345-77|reason=态度问题");
    inspector
        .open_tab("/inspections/targeted")
        .click_link("12345-77")
        .click_link("登记结果")
        .submit_only_form("head.use=met")
        .assert_contains("已全部检查");
}

fn assert_device_workflow(world: &World) {
    let [custodian, officer, leader] = ["custodian", "recorder", "unit-head"].map(|who| world.logged_in_visitor(who));
    let store = custodian
        .open_tab("/devices")
        .click_link("登记设备")
        .submit_only_form("device=记录仪 07|model=DSJ-A7|accessories=肩夹、充电座");
    let path = &store.page.path;
    store
        .click_link("登记检查")
        .submit_only_form("offset=-90|left=0|battery=80|shows_time=true")
        .assert_contains("-90 秒");
    store.click_link("发放").submit_only_form("to=legal").click_link("取消交接").submit_only_form("reason=选错了人");
    store
        .click_link("发放")
        .submit_only_form("to=recorder|accessories=肩夹")
        .assert_contains("待 recorder 接收")
        .assert_lacks("/accept");
    officer
        .open_tab("/devices")
        .submit_with_button("确认收到", "")
        .click_link("报告故障")
        .submit_only_form("fault=无法开机|reported_to=unit-head");
    custodian.open_tab("/devices/out").assert_contains("记录仪 07").assert_lacks(">D1<");
    custodian
        .open_tab("/people")
        .click_link("recorder")
        .assert_lacks("/clear")
        .click_link("查看依据、请人协助")
        .assert_contains("记录仪 07");
    officer
        .open_tab("/devices")
        .assert_contains("我持有的设备")
        .click_link("移交他人")
        .submit_only_form("to=unit-head|left=0");
    let passed_on = world.cluster.run_for_json(&["device", "ledger", "记录仪 07"]).to_string();
    assert_eq!(passed_on.matches("充电座").count(), 1, "only the cancelled issue had it: {passed_on}");
    leader
        .open_tab(path)
        .submit_with_button("确认收到", "")
        .submit_with_button("确认故障", "")
        .click_link("交回")
        .submit_only_form("left=0|content=无");
    let away = custodian
        .open_tab(path)
        .submit_with_button("确认收到", "")
        .click_link("送修")
        .submit_only_form("repairer=厂家|left=0");
    away.click_link("恢复使用")
        .submit_only_form("note=换了主板")
        .click_link("更正")
        .submit_only_form("value=换了电池|reason=笔误")
        .assert_contains("换了主板")
        .assert_contains("换了电池");
    store
        .click_link("报告遗失")
        .submit_only_form("text=盘点时未找到")
        .assert_contains("设备遗失")
        .click_link("恢复使用")
        .submit_only_form("note=已找到");
    store.click_link("涉密封存").submit_only_form("envelope=MF-31|reason=疑似涉密").assert_lacks("/restore");
    world
        .logged_in_visitor("secrecy")
        .open_tab(path)
        .click_link("启封")
        .submit_only_form("note=不涉密")
        .assert_contains("在库");
    custodian.open_tab("/person/recorder").submit_only_form("").assert_contains("已清退");
    custodian
        .open_tab("/devices")
        .submit_only_form("q=dsj")
        .assert_contains("记录仪 07")
        .assert_lacks(">D1<")
        .click_link("配备情况");
}

#[test]
fn an_officer_watches_splits_and_disowns_what_a_camera_brought() {
    let world = World::up();
    let run = |words: &str| world.cluster.run_for_json(&words.split(' ').collect::<Vec<_>>());
    run("--as custodian device issue D1 --to recorder --accessories 无");
    run("--as recorder device accept D1");
    world.advance_clock_days(2);
    let (officer, date) = (world.logged_in_visitor("recorder"), date_in_days(&world, -1));
    let [first, ..] = [0, 2, 4].map(|minute| {
        let times = format!("--recorded-start {date}T09:0{minute}:00 --recorded-end {date}T09:0{minute}:59");
        ingest(&world, &format!("{minute}.mp4"), &format!("--device D1 {times}"))
    });
    let visit = officer.open_tab("/activities/proposed").click_link("确认并标注");
    let fields = "kind=巡查|party=某商行|matter=占道|place=人民路|officers=recorder 3201";
    visit
        .assert_contains("观看")
        .click_link("从这段起另算一次")
        .assert_lacks("2.mp4")
        .submit_only_form(fields)
        .assert_contains("2 段");
    officer.open_tab(&format!("/view/{first}?reason=回看")).assert_lacks("申请");
    let second_visit = officer.open_tab("/activities/proposed").click_link("是另一次执法");
    assert!(second_visit.main().contains("name=\"place\""), "a new visit is asked for its place");
    let rest = officer.open_tab("/activities/proposed").click_link("归入并标注");
    rest.assert_lacks("0.mp4").assert_lacks("name=\"place\"").click_link("从这段起另算一次").assert_contains("地点");
    rest.click_link("不是我录的").submit_only_form("reason=借给了李娜").assert_contains("1 段");

    let head = world.logged_in_visitor("unit-head");
    head.open_tab("/notices").assert_contains("非本人摄录");
    world
        .logged_in_visitor("head")
        .open_tab(&format!("/reports/overview?month={}", &date[..7]))
        .assert_contains("100.0%")
        .assert_contains("（1/1）");
}
