//! The inbox, the search and the reports: one day of a unit, at the console and at the command line.

use std::process::Command;

use serde_json::Value;
use strongroom_client::{Client, Context};
use strongroom_proto::search::ListDueRequest;

use crate::console::world::{World, block_on};

const HOSTILE: &str = "=1+1<script>\u{202e}";

#[test]
fn a_days_work_is_found_counted_and_put_before_the_right_people() {
    let world = World::up();
    let item = create_three_activities(&world);
    assert_searches_work(&world, &item);
    assert_inbox_contents(&world, &item);
    assert_report_contents(&world);
    a_refusal_reaches_who_can_help(&world, &item);
    a_copy_that_was_broken_off_is_registered_as_such(&world, &item);
    a_requester_is_told_of_a_twin_and_of_a_rejection(&world, &item);
    the_player_leads_to_ones_own_open_request(&world, &item);
    world.advance_clock_days(200);
    world.logged_in_visitor("archivist").get("/").assert_says("到期鉴定");
    assert_eq!(cli_output_column(&world, "item due --limit 1", "ended"), [true]);
    assert!(cli_output_column(&world, "item due --rule G7", "item").is_empty());
    what_is_due_stands_above_what_soon_will_be(&world);
}

fn what_is_due_stands_above_what_soon_will_be(world: &World) {
    let young = world.ingest_small_file("young.mp4");
    let page = world.logged_in_visitor("archivist").get("/due?days=365").html();
    assert!(page.find("other.mp4").expect("it is due") < page.find(&young).expect("it ends within the year"));

    let context = Context::load(&world.cluster.file_path("context.toml")).expect("a context");
    let ended = block_on(async {
        let (client, mut ended) = (Client::connect(&context, Some("archivist")).expect("a client"), Vec::new());
        let mut asked = ListDueRequest { within_days: 365, ended_first: true, page_size: 1, ..Default::default() };
        while ended.is_empty() || !asked.page_token.is_empty() {
            let page = Box::pin(client.ask(asked.clone())).await.expect("a page");
            ended.push(page.items.iter().map(|one| one.ended).collect::<Vec<_>>());
            asked.page_token = page.next_page_token;
        }
        ended.concat()
    });
    let due = cli_output_column(world, "item due", "item").len();
    assert_eq!(ended, [vec![true; due], vec![false]].concat(), "also across pages");
}

fn run_cli_json(world: &World, line: &str) -> Value {
    world.cluster.run_for_json(&line.split_whitespace().collect::<Vec<_>>())
}

fn cli_output_column(world: &World, line: &str, name: &str) -> Vec<Value> {
    run_cli_json(world, line).as_array().expect("a list").iter().map(|row| row[name].clone()).collect()
}

/// Three activities: one was recorded for half of its time, one not at all, one is exempt. Answers the recording.
fn create_three_activities(world: &World) -> String {
    for (activity, party) in [("A-1", "鑫禾餐饮店"), ("A-2", "某药房"), ("A-3", "某工地")] {
        let about = format!("--officer 单国强:ZF1 --party {party} --place {HOSTILE} --kind patrol");
        run_cli_json(world, &format!("activity open {activity} --unit U1 {about} --started 2026-03-03T09:00"));
        run_cli_json(world, &format!("activity end {activity} --at 2026-03-03T10:00"));
    }
    run_cli_json(world, "activity exempt A-3 --cause secrecy --text 商业秘密 --legal-basis 第九条 --consented-by head");
    let file = world.cluster.scratch_path("visit.mp4");
    std::fs::write(&file, "a visit").expect("writes");
    let about =
        "--device D1 --unit U1 --activity A-1 --recorded-start 2026-03-03T09:30 --recorded-end 2026-03-03T10:00";
    let words: Vec<_> = ["ingest", file.to_str().expect("UTF-8")].into_iter().chain(about.split(' ')).collect();
    let _ = world.cluster.ingest_bytes("other.mp4", b"two days before");
    world.cluster.run_for_json(&words)[0]["item"].as_str().expect("an id").to_owned()
}

fn assert_searches_work(world: &World, item: &str) {
    assert_eq!(cli_output_column(world, "item find", "file_name"), ["visit.mp4", "other.mp4"]);
    assert_eq!(
        cli_output_column(world, "item find xinhe --officer sgq --from 2026-03-03 --to 2026-03-03", "item"),
        [item]
    );
    assert_eq!(cli_output_column(world, "item count --last-day 2026-03-03 --days 3", "items"), [1, 0, 1]);

    let legal = world.logged_in_visitor("legal");
    let found = legal.submit(&legal.get("/items?bars=2026-03-09"), "查找", &[("q", "xhcy")]);
    found.assert_says("共 1 件").assert_says("单国强");
    assert!(found.html().contains("<mark>鑫禾餐饮</mark>") && found.html().contains("=1+1&lt;script&gt;\u{fffd}"));
    let day = legal.get("/items?bars=2026-03-09").links().into_iter().find(|link| link.contains("from=2026-03-01"));
    legal.get(&day.expect("a bar")).assert_says("共 1 件").assert_says("other.mp4");
    legal.get("/items?bars=2026-03-09").assert_says("2026-03-01：1 件");
    legal.get("/items?bars=2026-03-09&q=xhcy").assert_says("2026-03-01：0 件").assert_says("2026-03-03：1 件");
    legal.get("/items?from=2026-03-03&to=2026-03-01").assert_says("截止日期早于起始日期");
    assert_eq!(legal.get("/items?all=yes").form("全选本页").fields.len(), 2);
    let holds =
        |query: &str| legal.get(&format!("/items?{query}")).links().contains(&"/holds/new?device=D1".to_owned());
    assert_eq!(["device=D1", "device=D1&q=xhcy"].map(holds), [true, false]);
    for hostile in ["page=00", "page=zz", "from=x", "bars=9999-99-99", "q=a+b+c+d+e+f+g+h+i", "format=exe"] {
        assert_eq!(legal.get(&format!("/items?{hostile}")).status, 422, "{hostile}");
    }

    let csv = legal.get("/items?q=xhcy&format=csv");
    assert!(csv.html().starts_with("\u{feff}资料编号,") && csv.html().contains(",'=1+1<script>"), "{}", csv.html());
    let file = world.cluster.scratch_path("items.xlsx");
    std::fs::write(&file, &legal.get("/items?q=xhcy&format=xlsx").body).expect("writes");
    let unpack = "import sys, zipfile; z = zipfile.ZipFile(sys.argv[1]); sys.stdout.buffer.writelines(map(z.read, z.namelist()))";
    let xml = Command::new("python3").args(["-c", unpack]).arg(file).output().expect("python3 runs").stdout;
    let xml = String::from_utf8_lossy(&xml);
    assert!(xml.contains("<t>=1+1&lt;script&gt;") && !xml.contains("<f>"), "{xml}");

    let inspector = world.logged_in_visitor("inspector");
    inspector.get("/items?q=xhcy").assert_says("共 1 件");
    inspector.get(&format!("/items/{item}")).assert_says("当事人鑫禾餐饮店");
    run_cli_json(world, &format!("item restrict {item} --kind personal-information --reason 申请"));
    inspector.get("/items?q=xhcy").assert_says("共 0 件");
    for address in ["/items", "/items?format=csv", &format!("/items/{item}")] {
        let all = inspector.get(address);
        assert!(
            all.html().contains(item) && !["鑫", "单国强", "visit.mp4"].iter().any(|word| all.html().contains(word))
        );
    }
}

fn assert_inbox_contents(world: &World, item: &str) {
    let (recorder, approver) = (world.logged_in_visitor("recorder"), world.logged_in_visitor("approver"));
    recorder
        .get("/")
        .assert_says("已逾期")
        .assert_says("录像尚未入库 A-2")
        .assert_says("补全活动的标注 A-1")
        .assert_says("说明录像间断 A-1");
    let gap = "--from 2026-03-03T09:00 --to 2026-03-03T09:30 --cause battery_low --text 没电";
    run_cli_json(world, &format!("activity interruption A-1 {gap} --voice-note {item}@1"));
    assert!(!recorder.get("/").text().contains("说明录像间断"));

    approver.get("/").assert_says("没有待办");
    let request = world.cluster.submit_copy_request(item);
    assert!(
        approver
            .get("/")
            .assert_says("1 项须本人签署")
            .assert_says("到期未批即失效")
            .links()
            .contains(&format!("/requests/{request}"))
    );
    world.logged_in_visitor("legal").get("/").assert_says("在等别人").assert_says(&request);
    assert_eq!(cli_output_column(world, "--as approver inbox", "kind"), ["approve-request"]);
    assert_eq!(cli_output_column(world, "--as legal inbox --waiting", "subject"), [request.as_str()]);
    for (who, filter, count) in [
        ("approver", format!("--my-turn --state pending --unit U1 --item {item}").as_str(), 1),
        ("legal", "--mine", 1),
        ("legal", "--my-turn", 0),
        ("approver", "--mine", 0),
        ("legal", "--state approved", 0),
        ("legal", "--unit U2", 0),
        ("legal", "--item 00000000000000000000000000000001", 0),
    ] {
        assert_eq!(
            cli_output_column(world, &format!("--as {who} request list {filter}"), "request").len(),
            count,
            "{who} {filter}"
        );
    }
    run_cli_json(world, &format!("--as approver request approve {request}"));
    approver.get("/").assert_says("没有待办").assert_says(&request);
    world.logged_in_visitor("archivist").get("/").assert_says(&format!("按申请提供资料 {request}"));
    world.cluster.run_expecting_success(&[
        "--as",
        "archivist",
        "copy-out",
        &request,
        "--to",
        world.cluster.scratch_path("copy").to_str().expect("UTF-8"),
    ]);
}

fn the_player_leads_to_ones_own_open_request(world: &World, item: &str) {
    let is_led =
        |who| world.logged_in_visitor(who).get(&format!("/view/{item}")).assert_ok().text().contains("您已申请查阅");
    assert!(!is_led("legal"), "a request for a copy does not count");
    let asked = run_cli_json(world, &format!("--as legal request submit --act view --item {item} --reason 核查"));
    let request = asked["request"].as_str().expect("a number");
    assert_eq!(["legal", "inspector"].map(is_led), [true, false]);
    run_cli_json(world, &format!("--as approver request approve {request}"));
    assert!(is_led("legal"));
    run_cli_json(world, &format!("--as approver request revoke {request} --reason 不再需要"));
    assert!(!is_led("legal"));
}

fn a_refusal_reaches_who_can_help(world: &World, item: &str) {
    let [inspector, legal, auditor] = ["inspector", "legal", "auditor"].map(|who| world.logged_in_visitor(who));
    let shorten = || {
        let form = legal.get(&format!("/items/{item}/extend"));
        legal.submit(&form, "extend", &[("until", "2001-01-01"), ("reason", "试")])
    };
    assert!(!auditor.get("/").text().contains("多次被拒绝"));
    let [.., refused] = [(); 5].map(|()| shorten());
    let record = refused.links().into_iter().find(|link| link.starts_with("/ledger/")).expect("its record");
    auditor.get(&record).assert_says("延长保存").assert_says("不能缩短");
    auditor.get("/").assert_says("一天内多次被拒绝 legal");

    let refused = inspector.get(&format!("/holds/new?item={item}"));
    inspector.submit(&refused, "/help", &[("to", "legal"), ("words", HOSTILE)]).assert_says("已列入 legal 的待办");
    let note = legal.get("/").assert_says("同事请您协助").links().into_iter().find(|link| link.starts_with("/help/"));
    let note = legal.get(&note.expect("a row"));
    assert!(note.links().contains(&refused.path) && !note.html().contains("<script>"));
    assert_eq!(auditor.get(&note.path).status, 422, "it is for legal alone");
    assert!(!legal.submit(&note, "办结", &[("answer", "期限未满")]).assert_ok().text().contains("同事请您协助"));
    inspector.get("/").assert_says("同事的答复").assert_says("期限未满");

    let record = &run_cli_json(world, "--as ops inbox ask secrecy --text 请回电")["record"];
    assert_eq!(cli_output_column(world, "--as secrecy inbox", "text"), ["请回电"]);
    run_cli_json(world, &format!("--as secrecy inbox close ops {record}"));
    assert!(cli_output_column(world, "--as secrecy inbox", "text").is_empty());
}

fn a_requester_is_told_of_a_twin_and_of_a_rejection(world: &World, item: &str) {
    let requests = [(); 2].map(|()| world.cluster.submit_copy_request(item));
    let legal = world.logged_in_visitor("legal");
    legal.get(&format!("/requests/{}", requests[1])).assert_says("内容与此相同");
    for request in &requests {
        run_cli_json(world, &format!("--as approver request reject {request} --reason 事由不清"));
    }
    legal.get("/").assert_says("近 7 天未获准的申请").assert_says("事由不清");
    assert!(!world.logged_in_visitor("unit-head").get("/").text().contains("事由不清"));
}

fn a_copy_that_was_broken_off_is_registered_as_such(world: &World, item: &str) {
    let (request, archivist, head) = (
        world.cluster.submit_copy_request(item),
        world.logged_in_visitor("archivist"),
        world.logged_in_visitor("unit-head"),
    );
    run_cli_json(world, &format!("--as approver request approve {request}"));
    assert!(!head.get("/reports/uses").text().contains("已中止"));
    // An approval allows ten copies, and only a request that has none left must be made again.
    for _ in 0..10 {
        let files = archivist.submit(&archivist.get(&format!("/copy/{request}")), "/copy/", &[]);
        archivist.submit(&files, "中止", &[]).assert_ok();
        head.get("/reports/uses").assert_says("已中止");
    }
    let page = world.logged_in_visitor("legal").get(&format!("/requests/{request}"));
    assert!(!page.assert_says("复制中止").assert_says("请重新申请").text().contains("已登记提供"));
    world.logged_in_visitor("legal").get("/requests").assert_says("复制中止");
}

fn assert_report_contents(world: &World) {
    let head = world.logged_in_visitor("unit-head");
    // The first 22 columns, which spreadsheets rely on.
    let figures = |query: &str| {
        let file = head.get(&format!("/reports/month?format=csv&unit=U1&{query}")).html().replace('"', "");
        file.lines().map(|line| Vec::from_iter(line.split(',').take(22)).join(",") + "\r\n").collect::<String>()
    };
    // The recording without an activity counts for the unit, and for no officer.
    let expected = ",3,1,1,0,1,0,50.0%,0,2,0.0%,1,1,0,1,0,0,2,0,0,0,0\r\n";
    assert!(figures("month=2026-03").ends_with(expected), "{}", figures("month=2026-03"));
    let by_person = figures("month=2026-03&by=person");
    assert!(by_person.contains("单国强,3,1,1,0,1,0,50.0%,0,1,0.0%,1,0,0,1,0,0,1,0,0,0,0\r\n"), "{by_person}");
    assert!(figures("month=2026-02").ends_with(",0,0,0,0,0,0,,0,0,,0,0,0,0,0,0,0,0,0,0,0\r\n"));
    let missing =
        head.get("/reports/month?month=2026-03").links().into_iter().find(|link| link.contains("=not-recorded"));
    assert!(!head.get(&missing.expect("a link")).assert_says("A-2").text().contains("A-1"));

    for (register, words) in [("uses", "REQ-1"), ("interruptions", "电量不足"), ("exemptions", "第九条")] {
        let entered = cli_output_column(world, &format!("register {register}"), "at");
        let month = &entered[0].as_str().expect("a time")[.."2026-12".len()];
        head.get(&format!("/reports/{register}?month={month}")).assert_says(words);
        head.get(&format!("/reports/{register}?month=2026-02")).assert_says("没有记录");
    }
    for fault in ["无法开机", "镜头破裂"] {
        run_cli_json(world, &format!("--as custodian device report-fault D1 --fault {fault} --reported-to unit-head"));
    }
    let entered = cli_output_column(world, "device ledger D1", "at").pop().expect("an entry");
    let counted = figures(&format!("month={}", &entered.as_str().expect("a time")[.."2026-12".len()]));
    assert!(counted.ends_with(",2,0\r\n") && figures("month=2026-03").ends_with(expected), "{counted}");
    head.get("/reports/trail?activity=A-1&format=csv").assert_says("没电").assert_says("逾期");
    head.get("/reports/devices").assert_says("D1");
    assert_eq!(world.logged_in_visitor("recorder").get("/reports/month?format=csv").status, 403);
    super::reporting::the_lists_of_late_footage_agree_with_the_report(world);
    super::reporting::an_issued_report_stays_and_its_correction_says_what_changed(world);
}
