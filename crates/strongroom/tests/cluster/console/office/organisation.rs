//! Profiles, units, people, mandates, and a case with its corrections.

use std::fs;

use super::{day, ingest};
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
    let [security, legal, head] = ["security", "legal", "head"].map(|who| world.with_passkey(who));
    profile(&world, &security, &legal);
    security.open("/units").click("登记单位").fill("name=城西中队|unit=城西").says("城西中队");
    case(&world, &legal, &head);
    people(&world, &security, &head);
    mandates(&world, &security, &head);

    let unit = security.open("/units").click("城西中队");
    // Without a date the new name would hold from the next tick of the clock.
    unit.click("更名")
        .fill(&format!("name=城西大队|basis=编办 3 号|from={}", day(&world, 10)))
        .says("更名为 城西大队")
        .click("撤回")
        .fill("reason=暂缓")
        .lacks("城西大队");
    unit.click("合并或撤销").fill("way=merge|basis=编办 4 号").says("城西中队 并入").fill("");
    legal.open("/units").click("批准").says("编办 4 号").sign();
    legal.open("/units").says("城西中队 并入").lacks("/approve");
}

fn profile(world: &World, security: &Visitor, legal: &Visitor) {
    ingest(world, "旧资料.mp4", "--device D1");
    let text = include_str!("../../../../../../profiles/dev.toml").replace("months = 6", "months = 12");
    let text = text.replace("[acts.view]", "[acts.view]\ndelegation = true") + LONG_TERM;
    let propose = || {
        let form = security.open("/profiles").click("dev").click("提出新版本");
        form.says("months = 6")
            .fill(&format!("toml={}", text.replace('\n', "\r\n")))
            .says("期限延长")
            .says("delegation = true")
            .fill("")
            .sign()
    };
    propose();
    let read = legal.open("/profiles").click("dev 第 2 版");
    read.says("异议、投诉、上访").click("撤回").fill("reason=再议");
    propose();
    // What was read has been replaced meanwhile.
    let there = read.click("批准").elsewhere(world);
    assert_ne!(there.visitor.sign(&there.page).status, 200);
    there.visitor.open(&read.page.path).click("批准").says("delegation = true").sign();
    world.let_pass(2);
    wait_for("the new version", || legal.get("/profiles").text().contains("12 个月"));
}

fn case(world: &World, legal: &Visitor, head: &Visitor) {
    let leader = world.visitor("unit-head");
    let values = "unit=U1|activity=A1|kind=现场检查|party=鑫禾餐饮店|matter=油烟投诉|place=人民路|officers=王磊 3201";
    leader.open("/activities/new").fill(values);
    leader.open("/notices").click("长期保存").fill("basis=当事人投诉").lacks("可能须长期保存");
    let item = ingest(world, "油烟检查.mp4", "--device D1 --activity A1");
    let form = leader.open(&format!("/cases/bind?item={item}")).click("还没有案件？先建立。");
    let case = form.fill("case=new|title=油烟扰民|unit=U1");
    let case =
        case.says("油烟检查.mp4").says("鑫禾餐饮店").click("更正案号").fill("number=云城执罚〔2026〕7号|reason=笔误");
    let offer = || case.click("移交其他单位").fill("unit=城西|reason=属地管辖").says("可接触该资料").fill("");
    offer().lacks("/take");
    legal.open("/cases").click("拒收").fill("reason=材料不全");
    offer();
    let case = legal.open("/cases").press("接收", "").says("油烟检查.mp4").fill("");
    let closed = case.says("办案单位城西中队").says("材料不全").click("结案").fill("outcome=5|reason=处罚决定已履行");
    let archived = closed.click("案卷归档").refused("years=30|permanent=yes", "二者选一").fill("permanent=").sign();
    archived.says("30 年");
    legal.open("/cases").fill("q=油烟|state=CASE_STATE_ARCHIVED").says("7号").fill("q=噪声").lacks("7号");

    let term = archived.page.links().into_iter().find(|link| link.starts_with("/corrections/term")).expect("a link");
    legal.open(&term).fill("years=10|reason=期限填错").sign().lacks("/approve");
    head.open("/corrections").click("COR-1").click("批准更正").elsewhere(world).says("10 年").sign().says("已批准");
    archived
        .click("更正")
        .fill("reason=关联错了")
        .sign()
        .says("移出案件")
        .click("撤回")
        .fill("reason=没有错")
        .says("已撤回");
    let correct = |item: &str| legal.open("/corrections").click("提出更正").choose(item);
    correct(&item).fill("reason=并无投诉").sign().says("撤销长期保存");
    let other = ingest(world, "巡查.mp4", "--device D1");
    correct(&other).says("没有可更正的");
    world.cluster.done(&["item", "extend", &other, "--until", &day(world, 5000), "--reason", "手误"]);
    correct(&other).fill("reason=年份填错").sign().says("撤销延长保存");
    archived.click("重新办理").fill("reason=复议撤销").says("归档前一律保存");
}

fn people(world: &World, security: &Visitor, head: &Visitor) {
    let [authorities, to] = ["pki", "identities"].map(|name| world.cluster.file(name).display().to_string());
    world.cluster.done(&["pki", "issue-client", "han", "--authorities", &authorities, "--to", &to]);
    let certificate = fs::read_to_string(format!("{to}/han.pem")).expect("reads");
    let form = security.open("/people").click("登记人员");
    let person =
        form.fill(&format!("name=韩立群|roles=custodian|roles=recorder|unit=U1|certificate={certificate}")).sign();
    head.open("/unit/U1").click("指定保管人").fill("person=韩立群").says("现任");
    // Somebody of one unit is offered nothing of another.
    let han = world.with_passkey("韩立群");
    for path in ["/due", "/cases", "/devices", "/devices/new", "/activities", "/activities/new", "/activity/A1"] {
        han.open(path).lacks("城西");
    }
    han.open("/people").lacks("/person/head").click("韩立群");
    han.open("/holds/new").fill("hold=信访|authority=信访局|reason=核查|device=D1").fill("").says("演示执法局、D1");
    let date = day(world, 10);
    let leaving = person.click("办理离岗").fill(&format!("from={date}|to=custodian|reason=调离"));
    leaving.says(&date).click("取消离岗").fill("reason=暂不调动").lacks(&date);
    person.click("终止权限").fill("reason=停职").says("权限已终止");
}

fn mandates(world: &World, security: &Visitor, head: &Visitor) {
    let until = day(world, 5);
    let lent =
        head.open("/mandates").click("授权他人审批").fill(&format!("holder=unit-head|until={until}|acts=view")).sign();
    lent.says(&until).click("撤销").fill("reason=提前返回").says("已撤销");
    let form = security.open("/mandates").click("登记主持工作的副职");
    form.fill(&format!("holder=approver|until={until}|document=云组 9 号")).sign().says("待确认");
    head.open("/mandates").click("核对确认").says("云组 9 号").sign().says("有效");
}
