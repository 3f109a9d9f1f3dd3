//! Profiles, units, people, mandates, and a case with its corrections.

use std::fs;

use super::{date_in_days, ingest};
use crate::console::visitor::Visitor;
use strongroom_testkit::wait_for;

use crate::console::world::World;

const LONG_TERM: &str = r#"
[long-term]
media = ["cluster"]
rule = "R-000-22"
article = "第二十二条 有下列情形，应当长期保存"

[[long-term.triggers]]
code = "complaint"
words = "异议、投诉、上访"
prompts = ["投诉"]
rule = "R-000-22"
article = "第二十二条 有下列情形，应当长期保存"
"#;

#[test]
fn an_agency_changes_its_rules_its_units_and_its_people_and_keeps_a_case() {
    let world = World::up();
    let [security, legal, head] = ["security", "legal", "head"].map(|who| world.visitor_with_passkey(who));
    assert_profile_workflow(&world, &security, &legal);
    security
        .open_tab("/units")
        .click_link("登记单位")
        .submit_only_form("name=城西中队|unit=城西")
        .assert_contains("城西中队");
    assert_case_workflow(&world, &legal, &head);
    assert_people_workflow(&world, &security, &head);
    assert_mandate_workflow(&world, &security, &head);

    let unit = security.open_tab("/units").click_link("城西中队");
    // Without a date the new name would hold from the next tick of the clock.
    unit.click_link("更名")
        .submit_only_form(&format!("name=城西大队|basis=编办 3 号|from={}", date_in_days(&world, 10)))
        .assert_contains("更名为 城西大队")
        .click_link("撤回")
        .submit_only_form("reason=暂缓")
        .assert_lacks("城西大队");
    unit.click_link("合并或撤销")
        .submit_only_form("way=merge|basis=编办 4 号")
        .assert_contains("城西中队 并入")
        .submit_only_form("");
    legal.open_tab("/units").click_link("批准").assert_contains("编办 4 号").sign();
    legal.open_tab("/units").assert_contains("城西中队 并入").assert_lacks("/approve");
}

fn assert_profile_workflow(world: &World, security: &Visitor, legal: &Visitor) {
    ingest(world, "旧资料.mp4", "--device D1");
    let text = include_str!("../../../../../../profiles/dev.toml").replace("months = 6", "months = 12");
    let text = text.replace("[acts.view]", "[acts.view]\ndelegation = true") + LONG_TERM;
    let propose = || {
        let form = security.open_tab("/profiles").click_link("dev").click_link("提出新版本");
        form.assert_contains("months = 6")
            .submit_only_form(&format!("toml={}", text.replace('\n', "\r\n")))
            .assert_contains("期限延长")
            .assert_contains("delegation = true")
            .submit_only_form("")
            .sign()
    };
    propose();
    let read = legal.open_tab("/profiles").click_link("dev 第 2 版");
    read.assert_contains("异议、投诉、上访").click_link("撤回").submit_only_form("reason=再议");
    propose();
    // What was read has been replaced meanwhile.
    let there = read.click_link("批准").continue_at_other_console(world);
    assert_ne!(there.visitor.sign_and_submit(&there.page).status, 200);
    there.visitor.open_tab(&read.page.path).click_link("批准").assert_contains("delegation = true").sign();
    world.advance_clock_days(2);
    wait_for("the new version", || legal.get("/profiles").text().contains("12 个月"));
}

fn assert_case_workflow(world: &World, legal: &Visitor, head: &Visitor) {
    let leader = world.logged_in_visitor("unit-head");
    let values = "unit=U1|activity=A1|kind=现场检查|party=鑫禾餐饮店|matter=油烟投诉|place=人民路|officers=王磊 3201";
    leader.open_tab("/activities/new").submit_only_form(values);
    leader
        .open_tab("/notices")
        .click_link("长期保存")
        .submit_only_form("basis=当事人投诉")
        .assert_lacks("可能须长期保存");
    let item = ingest(world, "油烟检查.mp4", "--device D1 --activity A1");
    let form = leader.open_tab(&format!("/cases/bind?item={item}")).click_link("还没有案件？先建立。");
    let case = form.submit_only_form("case=new|title=油烟扰民|unit=U1");
    let case = case
        .assert_contains("油烟检查.mp4")
        .assert_contains("鑫禾餐饮店")
        .click_link("更正案号")
        .submit_only_form("number=云城执罚〔2026〕7号|reason=笔误");
    let offer = || {
        case.click_link("移交其他单位")
            .submit_only_form("unit=城西|reason=属地管辖")
            .assert_contains("可接触该资料")
            .submit_only_form("")
    };
    offer().assert_lacks("/take");
    legal.open_tab("/cases").click_link("拒收").submit_only_form("reason=材料不全");
    offer();
    let case =
        legal.open_tab("/cases").submit_with_button("接收", "").assert_contains("油烟检查.mp4").submit_only_form("");
    let closed = case
        .assert_contains("办案单位城西中队")
        .assert_contains("材料不全")
        .click_link("结案")
        .submit_only_form("outcome=5|reason=处罚决定已履行");
    let archived = closed
        .click_link("案卷归档")
        .submit_expecting_refusal("years=30|permanent=yes", "二者选一")
        .submit_only_form("permanent=")
        .sign();
    archived.assert_contains("30 年");
    legal
        .open_tab("/cases")
        .submit_only_form("q=油烟|state=CASE_STATE_ARCHIVED")
        .assert_contains("7号")
        .submit_only_form("q=噪声")
        .assert_lacks("7号");

    let term = archived.page.links().into_iter().find(|link| link.starts_with("/corrections/term")).expect("a link");
    legal.open_tab(&term).submit_only_form("years=10|reason=期限填错").sign().assert_lacks("/approve");
    head.open_tab("/corrections")
        .click_link("COR-1")
        .click_link("批准更正")
        .continue_at_other_console(world)
        .assert_contains("10 年")
        .sign()
        .assert_contains("已批准");
    archived
        .click_link("更正")
        .submit_only_form("reason=关联错了")
        .sign()
        .assert_contains("移出案件")
        .click_link("撤回")
        .submit_only_form("reason=没有错")
        .assert_contains("已撤回");
    let correct = |item: &str| legal.open_tab("/corrections").click_link("提出更正").choose_item(item);
    correct(&item).submit_only_form("reason=并无投诉").sign().assert_contains("撤销长期保存");
    let other = ingest(world, "巡查.mp4", "--device D1");
    correct(&other).assert_contains("没有可更正的");
    world.cluster.run_expecting_success(&[
        "item",
        "extend",
        &other,
        "--until",
        &date_in_days(world, 5000),
        "--reason",
        "手误",
    ]);
    correct(&other).submit_only_form("reason=年份填错").sign().assert_contains("撤销延长保存");
    archived.click_link("重新办理").submit_only_form("reason=复议撤销").assert_contains("归档前一律保存");
}

fn assert_people_workflow(world: &World, security: &Visitor, head: &Visitor) {
    let [authorities, to] = ["pki", "identities"].map(|name| world.cluster.file_path(name).display().to_string());
    world.cluster.run_expecting_success(&["pki", "issue-client", "han", "--authorities", &authorities, "--to", &to]);
    let certificate = fs::read_to_string(format!("{to}/han.pem")).expect("reads");
    let form = security.open_tab("/people").click_link("登记人员");
    let person = form
        .submit_only_form(&format!("name=韩立群|roles=custodian|roles=recorder|unit=U1|certificate={certificate}"))
        .sign();
    head.open_tab("/unit/U1").click_link("指定保管人").submit_only_form("person=韩立群").assert_contains("现任");
    // Somebody of one unit is offered nothing of another.
    let han = world.visitor_with_passkey("韩立群");
    for path in ["/due", "/cases", "/devices", "/devices/new", "/activities", "/activities/new", "/activity/A1"] {
        han.open_tab(path).assert_lacks("城西");
    }
    han.open_tab("/people").assert_lacks("/person/head").click_link("韩立群");
    han.open_tab("/holds/new")
        .submit_only_form("hold=信访|authority=信访局|reason=核查|device=D1")
        .submit_only_form("")
        .assert_contains("演示执法局、D1");
    let date = date_in_days(world, 10);
    let leaving = person.click_link("办理离岗").submit_only_form(&format!("from={date}|to=custodian|reason=调离"));
    leaving.assert_contains(&date).click_link("取消离岗").submit_only_form("reason=暂不调动").assert_lacks(&date);
    person.click_link("终止权限").submit_only_form("reason=停职").assert_contains("权限已终止");
}

fn assert_mandate_workflow(world: &World, security: &Visitor, head: &Visitor) {
    let until = date_in_days(world, 5);
    let lent = head
        .open_tab("/mandates")
        .click_link("授权他人审批")
        .submit_only_form(&format!("holder=unit-head|until={until}|acts=view"))
        .sign();
    lent.assert_contains(&until).click_link("撤销").submit_only_form("reason=提前返回").assert_contains("已撤销");
    let form = security.open_tab("/mandates").click_link("登记主持工作的副职");
    form.submit_only_form(&format!("holder=approver|until={until}|document=云组 9 号"))
        .sign()
        .assert_contains("待确认");
    head.open_tab("/mandates").click_link("核对确认").assert_contains("云组 9 号").sign().assert_contains("有效");
}
