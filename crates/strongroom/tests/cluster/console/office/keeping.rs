//! Holds, disposal, quarantine, removal, and their records.

use std::fs;

use strongroom_ledger::Policy;
use strongroom_testkit::wait_for;

use super::{Tab, ingest};
use crate::console::visitor::Visitor;
use crate::console::world::World;

#[test]
fn what_ends_the_keeping_of_an_item_is_done_by_forms_and_passkeys() {
    let world = World::up();
    let [legal, head, custodian] = ["legal", "head", "custodian"].map(|who| world.visitor_with_passkey(who));
    let [gone, held] = ["日常巡查.mp4", "占道经营.mp4"].map(|name| ingest(&world, name, "--device D1"));
    let archivist = world.logged_in_visitor("archivist");
    archivist.open_tab("/due").assert_contains("这里没有到期的资料");
    archivist
        .open_tab("/disposals/new")
        .choose_item(&gone)
        .assert_contains("不少于6个月")
        .submit_expecting_refusal("basis=太早", "太早");

    world.advance_clock_days(200);
    let sealed = world.cluster.run_for_json(&["item", "show", &gone])["sealed_at"].as_str().expect("a time").to_owned();
    let month = |month: &str| format!("unit=U1|month={month}|basis=期满");
    archivist.open_tab("/disposals/month").submit_expecting_refusal(&month("三月"), "月份应写作");
    let of_month = archivist.open_tab("/disposals/month").submit_only_form(&month(&sealed[..7]));
    of_month
        .assert_contains("资料 2 件")
        .click_link("撤回")
        .submit_only_form("reason=再核对一次")
        .assert_contains("已撤回");
    let all = archivist.open_tab("/due").click_link("全选本页");
    let batch =
        all.submit_with_button("提请销毁所选资料", "").submit_only_form("basis=保存期限已满，未作为证据使用").page.path;
    legal.open_tab(&batch).assert_contains("异议期内").assert_lacks("/approve");
    world.advance_clock_days(8);
    head.open_tab(&batch).assert_lacks("/approve");
    legal.open_tab("/disposals").click_link("DSP-2").click_link("批准销毁").assert_contains("日常巡查.mp4").sign();
    head.open_tab(&batch).click_link("批准销毁").continue_at_other_console(&world).sign().assert_contains("已批准");
    archivist.open_tab(&batch).assert_lacks("/execute");
    let forms = archivist.open_tab(&batch).click_link("文书");
    assert!(forms.click_link("音像资料销毁审批表").submit_only_form("").page.body.starts_with(b"%PDF"));
    forms.click_link("音像资料销毁证明").submit_expecting_refusal("", "监销人签署");

    let counted = legal
        .open_tab(&format!("/holds/new?item={held}"))
        .submit_only_form("hold=鑫禾 复议#1|authority=市司法局|reason=申请复议");
    legal.open_tab("/holds").assert_contains("没有暂缓销毁");
    let hold = counted.assert_contains("范围内的资料1").submit_only_form("");
    hold.assert_contains("指定的资料 1 件");

    assert_quarantine_workflow(&world, &custodian);
    let removal = run_removal_until_attestation(&world, &legal, &head);
    attest_and_verify_certificate(&world, &removal, "下载移交证明");
    world.logged_in_visitor("unit-head").open_tab(&removal).assert_lacks("JM-14").assert_lacks("/certificate");

    // A node that is away cannot erase: two people close its disk and its keys as lost.
    let away = world.cluster.leader_and_others().1.pop().expect("a follower");
    world.cluster.run_dev_verb_on_nodes("kill", &[&away]);
    let execute = custodian.open_tab(&batch).click_link("执行销毁");
    execute
        .assert_lacks("value=\"archivist\"")
        .submit_only_form("first=inspector|second=unit-head")
        .sign()
        .assert_contains("已销毁")
        .assert_contains("已移出批次");
    wait_for("the erasure on the nodes that run", || legal.get(&batch).text().matches("节点 n").count() == 2);
    for who in [&legal, &archivist, &legal, &archivist] {
        let form = who.open_tab(&batch).click_link("按灭失办结");
        let main = form.main();
        let part = main.rsplit("<option value=\"").next().and_then(|rest| rest.split('"').next()).expect("a part");
        form.submit_only_form(&format!("part={part}|reason=机房进水")).sign();
    }
    legal.open_tab(&batch).assert_contains("2 处未清除");
    attest_and_verify_certificate(&world, &batch, "下载销毁证明");

    hold.click_link("扩大范围")
        .submit_only_form("device=D1|from=2020-01-01|reason=同一设备")
        .submit_only_form("")
        .assert_contains("D1、2020-01-01 起");
    legal
        .open_tab("/holds")
        .click_link("鑫禾 复议#1")
        .click_link("同意解除")
        .submit_only_form("reason=复议终结")
        .sign()
        .assert_lacks("/release");
    world.advance_clock_days(31);
    legal.open_tab(&hold.page.path).click_link("同意解除").submit_only_form("reason=上次已过期").sign();
    head.open_tab(&hold.page.path)
        .click_link("同意解除")
        .submit_only_form("")
        .continue_at_other_console(&world)
        .submit_only_form("")
        .sign()
        .assert_contains("已解除");
    assert_ledger_pages(&world, &legal.open_tab(&batch));
}

fn assert_quarantine_workflow(world: &World, custodian: &Visitor) {
    ingest(world, "借用设备.mp4", "--device X9");
    let release = |who: &Visitor| {
        who.open_tab("/quarantine").click_link("解除隔离").submit_only_form("reason=系借用的设备").sign()
    };
    release(custodian).assert_contains("等待另一岗位");
    release(&world.logged_in_visitor("unit-head")).assert_contains("没有隔离中的资料");
}

/// Takes a removal up to the signatures of its supervisors; answers its address.
fn run_removal_until_attestation(world: &World, legal: &Visitor, head: &Visitor) -> String {
    let (cluster, item) = (&world.cluster, ingest(world, "军事设施.mp4", "--device D1"));
    let [keys, carrier, signature] =
        ["keys", "carrier", "signature"].map(|name| cluster.scratch_path(name).display().to_string());
    cluster.run_expecting_success(&["item", "restrict", &item, "--kind", "suspected-secret", "--reason", "疑似涉密"]);
    cluster.run_expecting_success(&["secret", "key", "li", "--to", &keys]);
    let key = fs::read_to_string(format!("{keys}/li.pub")).expect("reads");
    let propose = || {
        let form = legal.open_tab("/removals").click_link("提出移交").choose_item(&item);
        let values = "organ=市保密局|receiver=李四|key=x|carrier=JM-14|executor=archivist|basis=保密审查意见|copies=光盘 B12=信息中心";
        form.submit_expecting_refusal(values, "Ed25519").submit_only_form(&format!("key={key}"))
    };
    propose().click_link("撤回").submit_only_form("reason=载体有误").assert_contains("已撤回");
    let path = propose().page.path;
    world.logged_in_visitor("secrecy").open_tab(&path).click_link("批准移交").assert_contains("JM-14").sign();
    head.open_tab(&path).click_link("批准移交").sign().assert_contains("secret hand-over");
    let id = path.trim_start_matches("/removals/");
    cluster.run_expecting_success(&["secret", "hand-over", id, "--to", &carrier]);
    cluster.run_expecting_success(&[
        "secret",
        "sign",
        &carrier,
        "--key",
        &format!("{keys}/li.key"),
        "--to",
        &signature,
    ]);
    cluster.run_expecting_success(&["secret", "file-signature", id, "--signature", &signature]);
    let mut tab = world
        .logged_in_visitor("archivist")
        .open_tab(&path)
        .click_link("执行移交")
        .submit_only_form("first=inspector|second=unit-head")
        .sign();
    while tab.assert_contains("光盘 B12").assert_contains("设备 D1 的存储").find_link("登记销毁").is_some() {
        tab = tab.click_link("登记销毁").submit_only_form("note=已粉碎");
    }
    path
}

/// Both supervisors sign, and the certificate verifies.
fn attest_and_verify_certificate(world: &World, path: &str, download: &str) {
    for who in ["inspector", "unit-head"] {
        let supervisor = world.logged_in_visitor(who);
        wait_for("the erasure", || supervisor.get(path).links().contains(&format!("{path}/sign")));
        supervisor.open_tab(path).click_link("监销签字").sign();
    }
    let closed = world.logged_in_visitor("legal").open_tab(path);
    wait_for("the certificate", || closed.visitor.get(&format!("{path}/certificate")).status == 200);
    assert_eq!(
        world.cluster.run_for_json(&["verify", &closed.click_link(download).save_as_downloaded_file(world)])[0]["trust"],
        "trusted"
    );
}

fn assert_ledger_pages(world: &World, batch: &Tab) {
    let proposal = batch.page.links().into_iter().find(|link| link.starts_with("/ledger/")).expect("a record");
    let seq = proposal.trim_start_matches("/ledger/");
    batch
        .visitor
        .open_tab(&proposal)
        .assert_lacks("archivist")
        .click_link("下载证明")
        .assert_contains(&format!("\nindex {seq}\n"));

    let newest = world.logged_in_visitor("auditor").open_tab("/ledger");
    newest.submit_only_form(&format!("seq={seq}")).assert_contains("提出销毁").assert_contains("archivist");
    let refusals = newest.submit_only_form("actor=archivist|act=disposal.propose|refused=yes");
    assert_eq!(refusals.main().matches("<td>archivist</td>").count(), 1);
    let numbers =
        |tab: Tab| tab.page.links().into_iter().filter_map(|link| link.strip_prefix("/ledger/")?.parse().ok());
    let seal = numbers(newest.submit_only_form("act=item.seal")).next().expect("a seal");
    // Where a recording's times come from is no signed paper.
    newest.visitor.open_tab(&format!("/ledger/{seal}")).assert_contains("start_source").assert_lacks("签字件");
    let policy = Policy::parse_canonical(&newest.click_link("下载信任策略").page.html()).expect("a policy");
    policy.verify(&newest.click_link("下载校验点").page.body).expect("a cosigned checkpoint");
    let older = newest.click_link("下一页 →");
    let listed: Vec<u64> = numbers(newest).chain(numbers(older)).collect();
    assert!(listed.len() > 50 && listed.windows(2).all(|pair| pair[0] == pair[1] + 1), "{listed:?}");
}
