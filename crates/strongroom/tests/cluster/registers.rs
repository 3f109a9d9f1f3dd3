//! Devices and activities against a real cluster, as the people of a unit would keep them: every step by whoever takes
//! it, what is refused, and the lists that come out.

use std::fmt::Debug;
use std::fs;
use std::time::{Duration, Instant};

use bytes::Bytes;
use serde_json::Value;
use strongroom_client::{Client, Context};
use strongroom_proto::report::{ListFiguresRequest, ListTrailRequest, ListUsesRequest, list_trail_request::Subject};
use strongroom_proto::rpc::Paged;
use strongroom_testkit::{
    Cluster, Shape,
    damage::{StoredShard, find_item_shards},
    seeded_random_bytes, sleep_with_backoff,
};
use strongroom_types::UnixMillis;

use crate::BINARY;

const BEGUN: &str = "2026-03-01T09:00:00";
/// Exit code of a mistake in the request.
const FIX: i32 = 2;
/// Exit code of what could not be done.
const FAILED: i32 = 1;
/// Exit code of what the rules refuse.
const REFUSED: i32 = 3;
const TIMEOUT: Duration = Duration::from_secs(120);
const ENDED: &str = "2026-03-01T10:00:00";

/// R-003-6a: the ledgers of devices and of recordings, as a person keeps and exports them.
#[test]
fn a_unit_keeps_its_devices_and_its_activities() {
    let cluster = Cluster::start_new(BINARY, Shape { scheme: "2+1", ..Shape::three_nodes() });
    the_device_changes_hands_in_two_steps(&cluster);
    let items = the_activity_is_recorded_with_a_gap(&cluster);
    the_gap_is_explained(&cluster, &items);
    an_activity_without_footage_is_exempt(&cluster);
    nobody_leaves_who_owes(&cluster);
    what_was_done_is_read_back(&cluster, &items);
    a_report_is_the_same_whatever_its_pages_hold(&cluster);
    b10_a_state_secret_leaves_for_a_carrier_and_no_byte_of_it_stays(&cluster, &items);
    lists_are_for_spreadsheets_too(&cluster, &items);
    b10_a_sealed_device_is_a_finding(&cluster);
}

fn the_device_changes_hands_in_two_steps(cluster: &Cluster) {
    cluster.run_expecting_success(&["device", "issue", "D1", "--to", "recorder", "--accessories", "充电座"]);
    let said = cluster.run_expecting_failure(3, &["--as", "legal", "device", "accept", "D1"]);
    assert!(said.contains("recorder accepts it"), "{said}");
    cluster.run_expecting_success(&["--as", "recorder", "device", "accept", "D1"]);
    let shown = cluster.run_for_json(&["device", "show", "D1"]);
    assert_eq!((&shown["place"], &shown["holder"]), (&"person".into(), &"recorder".into()), "{shown:#}");
    let out = cluster.run_for_json(&["device", "not-collected"]);
    assert_eq!(out[0]["device"], "D1", "R-004-16: {out:#}");
    // The station sees that its clock is a minute and a half fast, and that two recordings are on it.
    cluster.run_expecting_success(&["device", "dock-check", "D1", "--offset-ms", "90000", "--un-ingested", "2"]);
    let said = cluster.run_expecting_failure(3, &["device", "clearance", "recorder"]);
    assert!(said.contains("D1 is not returned"), "{said}");
}

fn the_activity_is_recorded_with_a_gap(cluster: &Cluster) -> Vec<String> {
    let open = |party| {
        let words = ["activity", "open", "A-1", "--unit", "U1", "--kind", "现场检查", "--place", "南门市场"];
        let rest = ["--officer", "张三:ZF001", "--officer", "李四:ZF002", "--started", BEGUN, "--party", party];
        [words.as_slice(), &rest].concat()
    };
    let said = cluster.run_expecting_failure(FIX, &open(" "));
    assert!(said.contains("拒不提供"), "{said}");
    cluster.run_expecting_success(&open("无特定相对人"));
    cluster.run_expecting_success(&["activity", "phase", "A-1", "现场检查", "--place", "南门", "--started", BEGUN]);
    cluster.run_expecting_success(&["activity", "end", "A-1", "--at", ENDED]);

    // By the device's clock, which is a minute and a half fast.
    let first = ingest(cluster, "first.mp4", "2026-03-01T09:01:30", "2026-03-01T09:21:30");
    let second = ingest(cluster, "second.mp4", "2026-03-01T09:41:30", "2026-03-01T10:01:30");
    cluster.run_expecting_success(&["device", "dock-check", "D1", "--offset-ms", "90000", "--un-ingested", "0"]);
    let shown = cluster.run_for_json(&["activity", "show", "A-1"]);
    assert_eq!(shown["preservation"], "gaps_open", "{shown:#}");
    let item = &shown["items"].as_array().expect("items").iter().find(|item| item["item"] == first.as_str());
    let item = item.expect("the first");
    assert!(item["recorded_start"].as_str().expect("a time").starts_with("2026-03-01T09:01:30"), "{item:#}");
    assert!(item["corrected_start"].as_str().expect("a time").starts_with("2026-03-01T09:00:00"), "{item:#}");
    let listed = cluster.run_for_json(&["activity", "list"]);
    assert_eq!((&listed[0]["activity"], &listed[0]["item_count"]), (&"A-1".into(), &2.into()), "{listed:#}");
    let gaps = cluster.run_for_json(&["activity", "gaps"]);
    assert_eq!(gaps.as_array().map(Vec::len), Some(1), "{gaps:#}");
    assert!(gaps[0]["from"].as_str().expect("a time").starts_with("2026-03-01T09:20:00"), "{gaps:#}");
    vec![first, second]
}

fn ingest(cluster: &Cluster, name: &str, start: &str, end: &str) -> String {
    let file = cluster.scratch_path(name);
    fs::write(&file, seeded_random_bytes(100_000, u64::try_from(name.len()).expect("short"))).expect("writes");
    let file = file.display().to_string();
    let ingested = cluster.run_for_json(&[
        "ingest",
        &file,
        "--device",
        "D1",
        "--unit",
        "U1",
        "--activity",
        "A-1",
        "--recorded-start",
        start,
        "--recorded-end",
        end,
    ]);
    ingested_item_id(&ingested)
}

fn ingested_item_id(ingested: &Value) -> String {
    let one = if ingested.is_array() { &ingested[0] } else { ingested };
    one["item"].as_str().unwrap_or_else(|| panic!("no item: {ingested:#}")).to_owned()
}

fn the_gap_is_explained(cluster: &Cluster, items: &[String]) {
    let mut words = vec!["activity", "interruption", "A-1", "--from", "2026-03-01T09:20:00", "--to"];
    words.extend(["2026-03-01T09:40:00", "--cause", "battery_low"]);
    let said = cluster.run_expecting_failure(3, &words);
    assert!(said.contains("the gap stays open") && said.contains("R-000-13"), "{said}");
    let note = format!("{}@2.5", items[1]);
    words.extend(["--voice-note", &note]);
    cluster.run_expecting_success(&words);
    let shown = cluster.run_for_json(&["activity", "show", "A-1"]);
    assert_eq!((&shown["preservation"], &shown["bad_shards"]), (&"complete".into(), &0.into()), "{shown:#}");
    // A corrected end takes a reason, and both stay.
    let said = cluster.run_expecting_failure(FIX, &["activity", "end", "A-1", "--at", "2026-03-01T10:00:01"]);
    assert!(said.contains("R-001-14a"), "{said}");
    cluster.run_expecting_success(&["activity", "end", "A-1", "--at", "2026-03-01T10:00:01", "--reason", "记录有误"]);
    let shown = cluster.run_for_json(&["activity", "show", "A-1"]);
    assert_eq!(shown["moments"].as_array().map(Vec::len), Some(2), "{shown:#}");
    assert_ne!(shown["ingest_due"]["first"], shown["ingest_due"]["current"]);
    assert_eq!(shown["ingest"], "late", "it ended long ago: a finding, and no reason to refuse");
}

fn an_activity_without_footage_is_exempt(cluster: &Cluster) {
    cluster.run_expecting_success(&[
        "activity",
        "open",
        "A-2",
        "--unit",
        "U1",
        "--kind",
        "送达",
        "--place",
        "室内",
        "--officer",
        "张三:ZF001",
        "--started",
        BEGUN,
        "--party",
        "某某商行",
    ]);
    cluster.run_expecting_success(&["activity", "end", "A-2", "--at", ENDED]);
    let overdue = cluster.run_for_json(&["activity", "overdue", "--person", "张三"]);
    assert!(overdue.as_array().expect("a list").iter().any(|row| row["activity"] == "A-2"), "{overdue:#}");
    let late = cluster.run_for_json(&["activity", "late", "--month", "2026-03"]);
    let said = |row: &Value| (row["activity"].clone(), row["state"].clone(), row["came"].is_null());
    assert!(
        late.as_array().expect("a list").iter().map(said).any(|row| row == ("A-2".into(), "overdue".into(), true)),
        "{late:#}"
    );
    assert_eq!(cluster.run_for_json(&["activity", "late", "--month", "2026-07"]), Value::Array(Vec::new()));
    let exempt = |basis| {
        let words =
            ["activity", "exempt", "A-2", "--cause", "evidence_need", "--text", "取证需要", "--legal-basis", basis];
        [words.as_slice(), &["--consented-by", "张三", "--office", "on_scene"]].concat()
    };
    let said = cluster.run_expecting_failure(FIX, &exempt(" "));
    assert!(said.contains("R-000-16"), "{said}");
    cluster.run_expecting_success(&exempt("第十六条"));
    let shown = cluster.run_for_json(&["activity", "show", "A-2"]);
    assert_eq!(shown["preservation"], "exempt", "{shown:#}");
    let findings: Vec<_> = shown["findings"].as_array().expect("a list").iter().filter_map(Value::as_str).collect();
    for finding in ["SECOND_OFFICER_MISSING", "EXEMPTION_LATE", "EXEMPTION_SELF_CONSENTED", "WORK_RECORD_MISSING"] {
        assert!(findings.contains(&finding), "{finding}: {findings:?}");
    }
    let exemptions = cluster.run_for_json(&["register", "exemptions"]);
    assert!(exemptions[0]["findings"].to_string().contains("WORK_RECORD_MISSING"), "{exemptions:#}");
    let notices = cluster.run_for_json(&["register", "notices"]);
    let number = notices[0]["number"].to_string();
    cluster.run_expecting_success(&["register", "acknowledge", "U1", &number, "--opinion", "已阅"]);
    assert_eq!(cluster.run_for_json(&["register", "notices"]), Value::Array(Vec::new()));
}

fn nobody_leaves_who_owes(cluster: &Cluster) {
    let back = ["device", "return", "D1", "--un-ingested", "0", "--content", "一起检查", "--accessories", "充电座"];
    cluster.run_expecting_success(&back);
    cluster.run_expecting_failure(3, &["--as", "recorder", "device", "accept", "D1"]);
    cluster.run_expecting_success(&["device", "accept", "D1"]);
    cluster.run_expecting_success(&["device", "clearance", "recorder"]);
    let checked = cluster.run_for_json(&["device", "clearance", "recorder", "--check"]);
    assert_eq!(checked["devices"], Value::Array(Vec::new()), "{checked:#}");
    assert!(checked["cleared_at"].is_string(), "{checked:#}");
}

/// R-000-25a, R-000-27, R-000-28: what was shown and handed out, a month's figures, and who answers for what.
fn what_was_done_is_read_back(cluster: &Cluster, items: &[String]) {
    let item = items[1].as_str();
    let request = cluster.submit_copy_request(item);
    let said = cluster.run_expecting_failure(
        REFUSED,
        &["copy-out", &request, "--to", &cluster.scratch_path("early").display().to_string()],
    );
    assert!(said.contains("is not approved"), "{said}");
    cluster.run_expecting_success(&["--as", "head", "request", "approve", &request]);
    cluster.run_expecting_success(&[
        "copy-out",
        &request,
        "--to",
        &cluster.scratch_path("handed").display().to_string(),
    ]);

    let uses = cluster.run_for_json(&["register", "uses", "--act", "copy", "--unit", "U1"]);
    let [used] = uses.as_array().expect("a list").as_slice() else { panic!("one use: {uses:#}") };
    assert_eq!((&used["by"], &used["request"]), (&"archivist".into(), &request.as_str().into()), "{used:#}");
    assert_eq!((&used["items"][0], &used["complete"]), (&item.into(), &true.into()), "{used:#}");
    assert_eq!(used["approvers"][0], "head (head)", "{used:#}");
    let at = used["at"].as_str().expect("a time");
    for (option, expected) in [("--from", 1), ("--to", 0)] {
        let listed = cluster.run_for_json(&["register", "uses", option, at]);
        assert_eq!(listed.as_array().map(Vec::len), Some(expected), "{option} {at}: {listed:#}");
    }
    let shown = cluster.run_for_json(&["--as", "legal", "request", "show", &request]);
    let steps = shown["steps"].as_array().expect("steps");
    let handed = steps.iter().find(|step| step["act"] == "copy-out.begin").expect("who handed it out");
    assert_eq!((&handed["by"], &handed["record"]), (&"archivist".into(), &used["record"]), "{shown:#}");

    // Two activities of that month: one recorded, both items late, one exempt. Each figure opens to what it counts.
    let month = |more: &[&str]| cluster.run_for_json(&[&["report", "month", "2026-03", "--unit", "U1"], more].concat());
    let figures = month(&[]);
    let figure = |name: &str| {
        let all = figures.as_array().expect("figures").iter();
        all.filter(|row| row["figure"] == name).filter_map(|row| row["count"].as_u64()).sum::<u64>()
    };
    for (name, count) in
        [("activities", 2), ("recorded", 1), ("exempt", 1), ("not-recorded", 0), ("late", 2), ("gaps", 0)]
    {
        assert_eq!(figure(name), count, "{name}: {figures:#}");
        let listed = month(&["--list", name]);
        assert_eq!(listed.as_array().map(Vec::len), usize::try_from(count).ok(), "{name}: {listed:#}");
    }
    let now = cluster.run_for_json(&["report", "month", &at[..7], "--list", "refusals", "--person", "archivist"]);
    assert_eq!(now[0]["detail"], "APPROVAL_MISSING", "{now:#}");

    let trail = cluster.run_for_json(&["--as", "auditor", "trail", "item", item]);
    let steps = trail.as_array().expect("a trail");
    let is_done = |step: &&Value, act: &str| step["act"] == act && step["result"] == "done";
    let place = |act: &str| steps.iter().position(|step| is_done(&step, act));
    let story = ["device.accept", "activity.open", "item.seal", "request.submit", "request.approve", "copy-out.begin"];
    let places = story.map(place);
    assert!(places.iter().all(Option::is_some) && places.is_sorted(), "R-000-28: {places:?} {trail:#}");
    assert!(steps.iter().any(|step| step["result"] == "APPROVAL_MISSING"), "what was refused: {trail:#}");
    assert!(steps.iter().any(|step| step["finding"] == "late"), "what was late: {trail:#}");
    for (what, name) in [("activity", "A-1"), ("device", "D1"), ("person", "recorder")] {
        let trail = cluster.run_for_json(&["--as", "auditor", "trail", what, name]);
        let records: Vec<_> = trail.as_array().expect("a trail").iter().map(|step| step["record"].as_u64()).collect();
        assert!(records.len() > 5 && records.is_sorted(), "{what} {name}: {trail:#}");
    }
    cluster.run_expecting_failure(REFUSED, &["--as", "recorder", "trail", "person", "custodian"]);
}

/// The activities of several units, then the records of the period: each page goes on where the one before it ended.
fn a_report_is_the_same_whatever_its_pages_hold(cluster: &Cluster) {
    cluster.run_expecting_success(&["--as", "security", "unit", "add", "U0", "--name", "零中队", "--profile", "dev"]);
    for (activity, unit) in [("A-3", "U0"), ("A-4", "U0"), ("A-5", "U1")] {
        let words =
            ["activity", "open", activity, "--unit", unit, "--kind", "送达", "--place", "室内", "--party", "甲"];
        cluster.run_expecting_success(&[&words[..], &["--officer", "张三:ZF001", "--started", BEGUN]].concat());
    }
    let context = Context::load(&cluster.file_path("context.toml")).expect("a context");
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    runtime.block_on(async {
        let client = Client::connect(&context, Some("legal")).expect("a client");
        let at = |text: &str| text.parse::<UnixMillis>().expect("a time").0;
        let figures =
            ListFiguresRequest { from_unix_ms: at("2026-01-01"), to_unix_ms: at("2099-01-01"), ..Default::default() };
        let units: Vec<_> =
            list_and_compare_page_sizes(&client, figures).await.into_iter().map(|one| one.unit_id).collect();
        assert!(
            units.starts_with(&["U0".to_owned(), "U0".to_owned()]) && units.contains(&"U1".to_owned()),
            "{units:?}"
        );
        for subject in [Subject::DeviceId("D1".into()), Subject::ActivityId("A-1".into())] {
            let trail = ListTrailRequest { subject: Some(subject), ..Default::default() };
            assert!(list_and_compare_page_sizes(&client, trail).await.len() > 5);
        }
        assert!(!list_and_compare_page_sizes(&client, ListUsesRequest::default()).await.is_empty());
    });
}

/// Everything that is listed: the same in the smallest pages as in the largest.
async fn list_and_compare_page_sizes<Q: Paged<Row: PartialEq + Debug>>(client: &Client, request: Q) -> Vec<Q::Row> {
    let whole = list_in_pages(client, request.clone(), 1000).await;
    for size in [1, 3] {
        assert_eq!(list_in_pages(client, request.clone(), size).await, whole, "pages of {size}");
    }
    whole
}

async fn list_in_pages<Q: Paged>(client: &Client, mut request: Q, size: u32) -> Vec<Q::Row> {
    let (mut rows, mut token) = (Vec::new(), Bytes::new());
    loop {
        request.turn_to(size, token);
        let (page, next) = Q::rows(client.ask(request.clone()).await.expect("a page"));
        rows.extend(page);
        if next.is_empty() {
            return rows;
        }
        token = next;
    }
}

/// B10 (保密法): found to be a state secret after it was sealed, an original goes to a classified carrier and nowhere else.
fn b10_a_state_secret_leaves_for_a_carrier_and_no_byte_of_it_stays(cluster: &Cluster, items: &[String]) {
    let item = items[0].as_str();
    let path = |name: &str| cluster.scratch_path(name).display().to_string();
    let (keys, carrier, signature) = (path("keys"), path("carrier"), path("RMV-1.signature"));
    cluster.run_expecting_success(&["secret", "key", "lisi", "--to", &keys]);
    let public = format!("{keys}/lisi.pub");
    let propose = [
        &["--as", "legal", "secret", "propose", "--item", item, "--organ", "市国家保密局", "--receiver", "李四"][..],
        &["--receiver-key", &public, "--carrier", "JM-2026-014", "--executor", "archivist"],
        &["--basis", "保密审查意见", "--copy", "备份磁带 B12=信息中心"],
    ]
    .concat();
    let said = cluster.run_expecting_failure(REFUSED, &propose);
    assert!(said.contains("is not restricted"), "{said}");
    let restrict = ["item", "restrict", item, "--kind", "suspected-secret", "--reason", "疑似国家秘密"];
    cluster.run_expecting_success(&[&["--as", "secrecy"], &restrict[..]].concat());
    for (who, sees) in [("inspector", false), ("legal", true)] {
        for [noun, verb] in [["item", "history"], ["trail", "item"]] {
            let told = cluster.run_for_json(&["--as", who, noun, verb, item]).to_string();
            assert_eq!(told.contains("file_name"), sees, "{who}: {told}");
        }
    }
    let matter =
        ["--as", "legal", "hold", "place", "matter", "--authority", "监委", "--reason", "调查", "--item", item];
    cluster.run_expecting_success(&matter);
    let planned = cluster.run_for_json(&[&propose[..], &["--dry-run"]].concat());
    assert_eq!(planned[0]["eligible"], true, "{planned:#}");
    let follows = |planned: &Value| -> Vec<String> {
        let all = planned["obligations"].as_array().expect("a list");
        all.iter().map(|one| one["by"].as_str().expect("a text").to_owned()).collect()
    };
    assert_eq!(follows(&planned[0]), ["floor", "hold matter"], "{planned:#}");

    let removal = cluster.run_for_json(&propose);
    assert_eq!((&removal["removal"], &removal["state"]), (&"RMV-1".into(), &"proposed".into()));
    let approve = |who| vec!["--as", who, "secret", "approve", "RMV-1"];
    let execute = [
        &["--as", "archivist", "secret", "execute", "RMV-1"][..],
        &["--supervisor", "inspector", "--supervisor", "unit-head"],
    ]
    .concat();
    let hand_over = ["--as", "archivist", "secret", "hand-over", "RMV-1", "--to", &carrier];
    cluster.run_expecting_failure(REFUSED, &approve("head"));
    cluster.run_expecting_failure(REFUSED, &hand_over);
    let approved = cluster.run(&approve("secrecy"));
    assert!(String::from_utf8_lossy(&approved.stdout).contains("counted at the execution"), "{approved:?}");
    cluster.run_expecting_success(&approve("head"));
    cluster.run_expecting_failure(REFUSED, &execute);

    // The carrier is compared before anything is signed: a file that was exchanged is found.
    let handed = cluster.run_for_json(&hand_over);
    let file = handed["items"][0]["path"].as_str().expect("a path");
    let bytes = fs::read(file).expect("reads");
    let sign = ["secret", "sign", &carrier, "--key", &format!("{keys}/lisi.key"), "--to", &signature];
    fs::write(file, b"something else").expect("writes");
    let said = cluster.run_expecting_failure(FAILED, &sign);
    assert!(said.contains("nothing was signed"), "{said}");
    fs::write(file, &bytes).expect("writes");
    cluster.run_expecting_success(&sign);
    let filed = ["--as", "archivist", "secret", "file-signature", "RMV-1", "--signature", &signature];
    let good = fs::read(&signature).expect("reads");
    let mut bent = good.clone();
    bent[9] ^= 1;
    fs::write(&signature, &bent).expect("writes");
    let said = cluster.run_expecting_failure(REFUSED, &filed);
    assert!(said.contains("is not the signature of 李四"), "{said}");
    fs::write(&signature, &good).expect("writes");
    cluster.run_expecting_success(&filed);

    let before = find_item_shards(cluster, item);
    let is_gone = |shard: &StoredShard| shard.read_payload().iter().all(|byte| *byte == 0);
    assert!(!before.is_empty() && before.iter().all(|shard| !is_gone(shard)));
    let other: Vec<_> = find_item_shards(cluster, &items[1]).iter().map(StoredShard::read_payload).collect();
    let plan = cluster.run_for_json(&[&execute[..], &["--dry-run"]].concat());
    assert_eq!((&plan["state"], &plan["missing"][0]), (&"signed".into(), &"execution by archivist".into()), "{plan:#}");
    assert!(before.iter().all(|shard| !is_gone(shard)), "a plan changes nothing");
    cluster.run_expecting_success(&execute);
    cluster.run_expecting_failure(REFUSED, &execute);

    let show = || cluster.run_for_json(&["--as", "legal", "secret", "show", "RMV-1"]);
    let start = Instant::now();
    while show()["disks_pending"] != 0 || show()["replicas_pending"] != 0 {
        assert!(start.elapsed() < TIMEOUT, "it was not erased: {:#}", show());
        sleep_with_backoff(start);
    }
    // Of each record its header stays, and of what it held nothing.
    assert!(find_item_shards(cluster, item).iter().chain(&before).all(is_gone), "a shard stayed");
    let still: Vec<_> = find_item_shards(cluster, &items[1]).iter().map(StoredShard::read_payload).collect();
    assert_eq!(still, other, "the other item is whole");
    // Every disk was told by the same record, and whoever shows a disk the permit again does nothing.
    let shown = show();
    let erased: u64 = shown["parts"].as_array().expect("parts").iter().filter_map(|part| part["shards"].as_u64()).sum();
    assert_eq!(erased, before.len() as u64, "{shown:#}");

    // Where it is, is told wherever it is asked for.
    let where_it_is = cluster.run_for_json(&["--as", "legal", "item", "show", item]);
    assert_eq!(where_it_is["removed"]["carrier"], "JM-2026-014", "{where_it_is:#}");
    let explained = cluster.run_for_json(&["--as", "legal", "item", "explain", item]);
    assert_eq!(explained["removed"]["organ"], "市国家保密局", "{explained:#}");
    assert_eq!(explained["reasons"].as_array().expect("reasons").len(), 2);
    let hold = cluster.run_for_json(&["--as", "legal", "hold", "show", "matter"]);
    assert_eq!(hold["removed"][0]["removal"], "RMV-1", "{hold:#}");
    let later = [&["--as", "legal", "hold", "place", "later"], &matter[5..]].concat();
    let said = cluster.run_expecting_failure(REFUSED, &[&later[..], &["--only-this"]].concat());
    assert!(said.contains("transferred to carrier JM-2026-014"), "{said}");
    // A hold on an item covers its activity, of which the other item stays.
    cluster.run_for_json(&later);
    let other = cluster.run_for_json(&["--as", "legal", "item", "show", &items[1]]);
    assert!(other["holds"].as_array().expect("holds").contains(&"later".into()), "{other:#}");

    // It is complete when every copy is ticked off, and not before.
    let close = |who| vec!["--as", who, "secret", "close", "RMV-1"];
    let said = cluster.run_expecting_failure(REFUSED, &close("inspector"));
    assert!(said.contains("copies are open"), "{said}");
    let copies = shown["copy_list"].as_array().expect("copies");
    assert_eq!((&copies[0]["keeper"], copies.len()), (&"信息中心".into(), 2), "{copies:#?}");
    let place = copies[1]["place"].as_str().expect("a place");
    assert!(place.starts_with("spool of station") && place.ends_with("or the file that was uploaded"), "{place}");
    let listed = cluster.run(&["--lang", "zh", "secret", "copies", "RMV-1"]);
    assert!(String::from_utf8_lossy(&listed.stdout).contains("或上传时所用的文件"), "{listed:?}");
    for number in ["0", "1"] {
        let tick = ["secret", "copies", "RMV-1", "--destroyed", number, "--note", "已清除"];
        cluster.run_expecting_success(&[&["--as", "custodian"], &tick[..]].concat());
    }
    cluster.run_expecting_success(&close("inspector"));
    cluster.run_expecting_success(&close("unit-head"));
    let certificate = path("RMV-1.certificate");
    let fetch = ["--as", "legal", "secret", "certificate", "RMV-1", "--to", &certificate];
    let start = Instant::now();
    while !cluster.run(&fetch).status.success() {
        assert!(start.elapsed() < TIMEOUT, "there is no certificate");
        sleep_with_backoff(start);
    }
    let verified = cluster.run_for_json(&["verify", &certificate]);
    assert_eq!((&verified[0]["kind"], &verified[0]["trust"]), (&"removal-certificate".into(), &"trusted".into()));
    assert_eq!(follows(&verified[0]["items"][0]), ["floor", "hold matter"], "{verified:#}");
    for (from, to) in [("hold matter", "hold nothing"), ("removal-certificate/1", "certificate/1")] {
        let forged = fs::read_to_string(&certificate).expect("reads").replacen(from, to, 1);
        let other = path("forged.certificate");
        fs::write(&other, forged).expect("writes");
        assert!(!cluster.run(&["verify", &other]).status.success(), "{from} was forged and taken");
    }
    let table = cluster.run(&["--lang", "zh", "--as", "legal", "secret", "show", "RMV-1"]);
    let table = String::from_utf8(table.stdout).expect("text");
    assert!(table.contains("涉密载体") && table.contains("销毁责任人"), "{table}");
}

/// B10: at the station nothing is uploaded, and the device is sealed by hand.
fn b10_a_sealed_device_is_a_finding(cluster: &Cluster) {
    let seal = ["--as", "station", "secret", "seal-device", "D1", "--envelope", "MF-0031", "--found-by", "recorder"];
    cluster.run_expecting_success(&[&seal[..], &["--reason", "疑似国家秘密，未上传"]].concat());
    let device = cluster.run_for_json(&["--as", "custodian", "device", "show", "D1"]);
    assert_eq!(device["place"], "sealed", "{device:#}");
    let restore = ["device", "restore", "D1", "--note", "已排除"];
    cluster.run_expecting_failure(REFUSED, &[&["--as", "custodian"], &restore[..]].concat());
    cluster.run_expecting_success(&[&["--as", "secrecy"], &restore[..]].concat());
}

fn lists_are_for_spreadsheets_too(cluster: &Cluster, items: &[String]) {
    // Recorded from 9:40 to 10:00: what only touches a period belongs to it.
    for (from, to, count) in [("2026-03-01T09:50:00", "2026-04-01", 1), ("2026-02-01", "2026-03-01T09:30:00", 0)] {
        let listed =
            cluster.run_for_json(&["--as", "legal", "item", "list", "--activity", "A-1", "--from", from, "--to", to]);
        assert_eq!(listed.as_array().map(Vec::len), Some(count), "{from} to {to}: {listed:#}");
    }
    for words in [
        ["device", "ledger", "D1"].as_slice(),
        &["device", "not-collected"],
        &["device", "list"],
        &["activity", "list"],
        &["activity", "gaps"],
        &["activity", "overdue"],
        &["register", "interruptions"],
        &["register", "exemptions"],
        &["register", "notices", "--all"],
        &["register", "uses"],
        &["report", "month", "2026-03", "--unit", "U1"],
        &["report", "month", "2026-03", "--people"],
        &["report", "month", "2026-03", "--list", "late"],
        &["trail", "device", "D1"],
        &["trail", "person", "recorder"],
        &["--as", "legal", "request", "list"],
        &["--as", "legal", "item", "list"],
        &["--as", "legal", "item", "explain", &items[1]],
        &["--as", "security", "profile", "list"],
        &["--as", "security", "principal", "tasks", "recorder"],
    ] {
        let output = cluster.run(&[words, &["--output", "csv"]].concat());
        let text = String::from_utf8(output.stdout).expect("UTF-8");
        assert!(output.status.success() && text.starts_with('\u{feff}'), "{words:?}: {text}");
        let columns = |line: &str| line.split(',').count();
        assert!(columns(text.lines().next().expect("heads")) > 3, "{words:?}: {text}");
        cluster.run_expecting_success(words);
    }
    let ledger = cluster.run_for_json(&["device", "ledger", "D1"]);
    let what: Vec<_> = ledger.as_array().expect("entries").iter().filter_map(|entry| entry["what"].as_str()).collect();
    let expected = ["registered", "issue", "accepted", "docked", "docked", "return", "accepted"];
    assert_eq!(what, expected, "R-001-9: {ledger:#}");
    let said = cluster.run_expecting_failure(2, &["device", "show", "D1", "--output", "csv"]);
    assert!(said.contains("no list"), "{said}");
}
