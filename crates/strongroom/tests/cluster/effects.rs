//! A command that opens or frees footage says beforehand what it will open or free.

use serde_json::{Value, json};

use crate::console::world::World;

const TIMES: &str = "--recorded-start 2026-02-03T09:30:00 --recorded-end 2026-02-03T09:31:00";
const ONCE_COMPLETE: &str = "once every office has taken its step";

#[test]
fn every_command_says_whether_it_opens_or_frees_footage() {
    macro_rules! names {
        ($($_n:tt $name:ident $_a:tt $_b:tt $_c:tt $_d:tt $_e:tt $_f:tt $_g:tt $_h:tt;)*) => {
            vec![$(stringify!($name)),*]
        };
    }
    let mut declared = {
        strongroom_declarations::commands! { names }
    };
    let lines = include_str!("../../../node/src/handlers/effect/commands.txt").lines();
    let mut listed: Vec<_> = lines.filter(|line| line.starts_with(' ')).flat_map(str::split_whitespace).collect();
    let missing: Vec<_> = declared.iter().filter(|name| !listed.contains(name)).collect();
    assert!(missing.is_empty(), "node/src/handlers/effect/commands.txt lacks {missing:?}");
    declared.sort_unstable();
    listed.sort_unstable();
    assert_eq!(listed, declared, "each command is listed once");
}

#[test]
fn what_a_command_opens_or_frees_is_shown_before_it_is_done() {
    let world = World::up();
    let [film, log, other, extended] =
        ["A.MP4", "A.GPS", "other.mp4", "extended.mp4"].map(|name| world.ingest_small_file(name));
    run_for_json(&world, "--as security unit add U2 --name 二中队 --profile dev");
    add_person(&world, "head-2", "--role unit-head --unit U2");

    a_lifted_restriction_opens_the_recording(&world, [&film, &log]);
    a_grant_that_would_work_again_is_named(&world, &other);
    only_the_end_of_a_class_opens(&world, &other);
    a_quarantine_and_a_refiling_are_shown_to_the_first_office(&world);
    a_case_opens_its_items_to_the_unit_that_takes_it(&world, &other);
    run_for_json(&world, "takeover open old --system 原采集平台 --custodian custodian");
    run_for_json_and_messages(&world, "takeover backdate old --reason 按录制时间")
        .assert_contains(&[ONCE_COMPLETE, "90 days"]);

    let extension =
        run_for_json(&world, &format!("item extend {extended} --until 2099-01-01 --reason 误设"))["record"].clone();
    run_for_json(&world, "hold place H --authority 法院 --reason 诉讼 --device D1");
    run_for_json(&world, &format!("hold place G --authority 检察院 --reason 监督 --item {log}"));
    world.advance_clock_days(200);
    a_correction_is_shown_as_it_will_be_in_force(&world, &extended, &extension);
    run_for_json_and_messages(&world, "case archive K-1 --date 2026-03-01 --term-months 360").assert_contains(&[
        &other,
        "K-1",
        "hold H of 法院",
    ]);
    a_release_says_what_becomes_due(&world, [&film, &log]);

    let late = a_film_that_is_filed_under_a_sealed_camera_is_said_to_become_secret(&world);
    an_opening_names_its_item_and_tells_keeping_from_closing(&world, &late);
    binding_again_names_the_correction_that_it_withdraws(&world, &late);
    an_unlikely_archiving_is_warned_of(&world);
}

fn an_unlikely_archiving_is_warned_of(world: &World) {
    for case in ["K-8", "K-9"] {
        run_for_json(world, &format!("case open {case} --unit U1 --title 违法建设"));
    }
    run_for_json_and_messages(world, "case archive K-8 --date 2017-01-05 --term-months 36")
        .assert_contains(&["K-8 has not been closed", "before the case was entered"])
        .assert_lacks("in the future");
    run_for_json(world, "case close K-9 --outcome 结案 --reason 办结");
    run_for_json_and_messages(world, "case archive K-9 --date 2090-01-05 --term-months 36")
        .assert_contains(&["in the future"])
        .assert_lacks("has not been closed");
}

fn a_lifted_restriction_opens_the_recording(world: &World, [film, log]: [&str; 2]) {
    for kind in ["non-duty", "personal-information"] {
        run_for_json(world, &format!("item restrict {film} --kind {kind} --reason 申请"));
    }
    let records = || run_for_json(world, &format!("item history {film}")).as_array().expect("records").len();
    let before = records();
    let refusal = world.cluster.run_expecting_failure(3, &["item", "unrestrict", film, "--reason", "哪一项"]);
    assert!(!refusal.contains("takes effect"), "{refusal}");

    let first = run_for_json_and_messages(world, &format!("item unrestrict {film} --kind non-duty --reason 有关"));
    first.assert_contains(&[
        "at once",
        "opens further: 2",
        log,
        "non-duty",
        "still protected by",
        "personal-information",
    ]);
    first.assert_lacks("without a request");
    assert_eq!(records(), before + 2, "the refusal and the lifting, and nothing of their previews");

    let legal = world.logged_in_visitor("legal");
    let form = legal.get(&format!("/items/{film}/unrestrict"));
    let asked = legal.submit(&form, "unrestrict", &[("reason", "办结")]);
    asked.assert_ok().assert_says("尚未提交").assert_says("A.GPS").assert_says("无须申请即可查看");
    assert_eq!(run_for_json(world, &format!("item show {log}"))["restriction"], "personal-information");
    legal.submit(&asked, "unrestrict", &[]).assert_ok();
    assert_eq!(run_for_json(world, &format!("item show {log}"))["restriction"], Value::Null);
}

fn a_grant_that_would_work_again_is_named(world: &World, item: &str) {
    let request = world.cluster.submit_copy_request(item);
    run_for_json(world, &format!("--as approver request approve {request}"));
    run_for_json(world, &format!("item restrict {item} --kind non-duty --reason 误录"));
    let state = || run_for_json(world, &format!("request show {request}"))["state"].take();
    assert_eq!(state(), "ended");
    run_for_text(world, &format!("request show {request}")).assert_contains(&["was ended by the restriction"]);
    let lifting = run_for_json_and_messages(world, &format!("item unrestrict {item} --reason 有关"));
    let is_named = lifting.messages.contains(&format!("under request {request} again"));
    assert_eq!(is_named, state() == "approved", "{}", lifting.messages);
    assert!(!(is_named && lifting.messages.contains("nobody can read with it")), "{}", lifting.messages);
}

fn only_the_end_of_a_class_opens(world: &World, item: &str) {
    for class in ["state-secret", "personal-privacy", "trade-secret"] {
        run_for_json_and_messages(world, &format!("item classify {item} {class} --basis 定密"))
            .assert_lacks("takes effect");
    }
    let classes = || ["class", "classes"].map(|key| run_for_json(world, &format!("item show {item}"))[key].take());
    assert_eq!(classes(), [json!("state-secret"), json!(["state-secret", "trade-secret", "personal-privacy"])]);
    let text = world.cluster.run(&["item", "show", item]).stdout;
    assert!(String::from_utf8_lossy(&text).contains("state-secret trade-secret personal-privacy"));

    let lift = ["item", "classify", item, "trade-secret", "--lift", "--basis", "已公开"];
    world.cluster.run_expecting_failure(3, &[&["--as", "custodian"][..], &lift].concat());
    run_for_json_and_messages(world, &lift.join(" "))
        .assert_contains(&["trade-secret ends", "the class state-secret"])
        .assert_lacks("without a request");
    world.cluster.run_expecting_failure(3, &lift);

    let legal = world.logged_in_visitor("legal");
    legal.get(&format!("/items/{item}")).assert_says("国家秘密").assert_says("个人隐私");
    let form = legal.get(&format!("/items/{item}/classify"));
    let asked = legal.submit(&form, "classify", &[("class", "personal-privacy"), ("lift", "yes"), ("basis", "同意")]);
    legal.submit(asked.assert_says("解除密级“个人隐私”"), "classify", &[]).assert_ok();
    assert_eq!(classes(), [json!("state-secret"), json!(["state-secret"])]);
    run_for_json_and_messages(world, &format!("item classify {item} open --basis 解密"))
        .assert_contains(&["state-secret ends", "without a request"]);
}

fn a_quarantine_and_a_refiling_are_shown_to_the_first_office(world: &World) {
    let item = ingest(world, "borrowed.mp4", "--device D3 --unit U1");
    let release = |who: &str| {
        run_for_json_and_messages(world, &format!("--as {who} item release-quarantine {item} --reason 已核实"))
    };
    release("custodian").assert_contains(&[ONCE_COMPLETE, &item, "the quarantine ends"]);
    assert_eq!(run_for_json(world, &format!("item show {item}"))["quarantined"], true);
    release("unit-head").assert_contains(&["at once", "the quarantine ends"]);

    run_for_json(world, "--as custodian device add D3 --unit U2 --type bwc");
    let refiling = run_for_json_and_messages(world, &format!("item refile {item} --to U2 --reason 登记有误"));
    refiling.assert_contains(&[ONCE_COMPLETE, &item, "unit U2 reaches it"]);
    assert_eq!(refiling.answer["refiled"], false);
}

fn a_case_opens_its_items_to_the_unit_that_takes_it(world: &World, item: &str) {
    run_for_json(world, "case open K-1 --unit U1 --title 占道经营");
    run_for_json(world, &format!("case bind K-1 --item {item}"));
    let offer = run_for_json_and_messages(world, "case transfer K-1 --to U2 --reason 属地管辖");
    offer.assert_contains(&[ONCE_COMPLETE, item, "unit U2 reaches it"]);
    let taking =
        run_for_json_and_messages(world, &format!("--as head-2 case accept K-1 --record {}", offer.answer["record"]));
    taking.assert_contains(&["at once", "are not named: 1"]).assert_lacks(item);
}

fn a_correction_is_shown_as_it_will_be_in_force(world: &World, item: &str, record: &Value) {
    let effect = [ONCE_COMPLETE, item, "no longer true: legal extended", "hold H of 法院"];
    run_for_json_and_messages(world, &format!("correction propose extension {item} --record {record} --reason 误设"))
        .assert_contains(&effect);
    run_for_json_and_messages(world, "--as head correction approve COR-1")
        .assert_contains(&effect)
        .assert_lacks("can be proposed");
}

fn a_release_says_what_becomes_due(world: &World, [film, log]: [&str; 2]) {
    let first = run_for_json_and_messages(world, "hold release G --reason 办结");
    first
        .assert_contains(&[ONCE_COMPLETE, "kept as long for another: 2", film, log, "hold H of 法院"])
        .assert_lacks("can be proposed");
    assert_eq!(first.answer["state"], "releasing");
    run_for_json(world, "--as head hold release G --reason 办结");

    let legal = world.logged_in_visitor("legal");
    let signing = legal.submit(&legal.get("/hold/H/release"), "release", &[("reason", "办结")]);
    signing.assert_ok().assert_says("本项操作的影响").assert_says("将可提请销毁的资料：2 件").assert_says("A.GPS");
    run_for_json_and_messages(world, "hold release H --reason 办结").assert_contains(&[
        "due for disposal: 2",
        "kept less long: 4",
        film,
        log,
    ]);
    assert_eq!(run_for_json(world, &format!("item show {film}"))["holds"], json!(["H"]));
    run_for_json_and_messages(world, "--as head hold release H --reason 办结")
        .assert_contains(&["at once", "due for disposal: 2"]);
    let planned = run_for_json(world, &format!("disposal propose --dry-run --item {film} --item {log}"));
    assert_eq!([&planned[0]["eligible"], &planned[1]["eligible"]], [true, true]);
}

fn a_film_that_is_filed_under_a_sealed_camera_is_said_to_become_secret(world: &World) -> String {
    run_for_json(world, "--as custodian device add D4 --unit U1 --type bwc");
    run_for_json(world, "--as custodian secret seal-device D4 --envelope MF-1 --found-by custodian --reason 疑似涉密");
    let links = world.logged_in_visitor("custodian").get("/device/D4").assert_ok().links().concat();
    assert!(links.contains("/device/D4/loss"), "a sealed camera can be reported lost: {links}");
    let item = world.ingest_small_file("late.mp4");
    run_for_json_and_messages(world, &format!("--as legal item correct-camera {item} --to d4 --reason 填错"))
        .assert_contains(&["is registered as D4", "become suspected state secrets, because camera D4 was sealed: 1"])
        .assert_lacks("opens no item");
    assert!(!run_for_json(world, &format!("item history {item}")).to_string().contains("NOT_FOUND"));
    run_for_json(world, &format!("--as head item correct-camera {item} --to D4 --reason 填错"));
    for line in [format!("--as legal item show {item}"), "--as secrecy inbox".to_owned()] {
        run_for_text(world, &line).assert_contains(&["camera D4 while that was sealed"]);
    }
    let [film, _log] = ["B.MP4", "B.GPS"].map(|name| world.ingest_small_file(name));
    run_for_json_and_messages(world, &format!("--as legal item correct-camera {film} --to D4 --reason 填错"))
        .assert_contains(&["because camera D4 was sealed: 2"]);
    item
}

fn an_opening_names_its_item_and_tells_keeping_from_closing(world: &World, item: &str) {
    run_for_text(world, &format!("--as legal item unrestrict {item} --reason 不涉密"))
        .assert_contains(&["item name", "against disposal only, not against viewing"]);
}

fn binding_again_names_the_correction_that_it_withdraws(world: &World, item: &str) {
    run_for_json(world, "case open K-2 --unit U1 --title 违法建设");
    let bind = format!("case bind K-2 --item {item}");
    run_for_json_and_messages(world, &bind).assert_lacks("withdrawn");
    run_for_json(world, &format!("correction propose binding K-2 {item} --reason 误关联"));
    run_for_json(world, "--as head correction approve COR-2");
    run_for_text(world, "correction show COR-2").assert_contains(&["in force from"]);
    run_for_json_and_messages(world, &bind).assert_contains(&["correction COR-2", "now withdrawn"]);
    run_for_text(world, "correction show COR-2").assert_contains(&["withdrawn"]).assert_lacks("in force from");
}

/// What a script gets from a command that succeeds.
struct Told {
    answer: Value,
    messages: String,
}

impl Told {
    #[track_caller]
    fn assert_contains(&self, parts: &[&str]) -> &Self {
        for part in parts {
            assert!(self.messages.contains(part), "no {part:?} in {}", self.messages);
        }
        self
    }

    #[track_caller]
    fn assert_lacks(&self, part: &str) -> &Self {
        assert!(!self.messages.contains(part), "{part:?} in {}", self.messages);
        self
    }
}

#[track_caller]
fn run_for_json_and_messages(world: &World, line: &str) -> Told {
    let output = world.cluster.run(&line.split_whitespace().chain(["--output", "json"]).collect::<Vec<_>>());
    let messages = String::from_utf8(output.stderr).expect("text");
    assert!(output.status.success(), "{line}: {messages}");
    Told { answer: serde_json::from_slice(&output.stdout).expect("nothing but JSON on stdout"), messages }
}

/// All that a person reads, data and messages alike.
#[track_caller]
fn run_for_text(world: &World, line: &str) -> Told {
    let output = world.cluster.run(&line.split_whitespace().collect::<Vec<_>>());
    let messages = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert!(output.status.success(), "{line}: {messages}");
    Told { answer: Value::Null, messages }
}

#[track_caller]
fn run_for_json(world: &World, line: &str) -> Value {
    run_for_json_and_messages(world, line).answer
}

fn ingest(world: &World, name: &str, options: &str) -> String {
    let file = world.cluster.scratch_path(name).display().to_string();
    std::fs::write(&file, strongroom_testkit::seeded_random_bytes(20_000, 3)).expect("writes");
    let sent = run_for_json(world, &format!("ingest {file} {options} {TIMES} --state {file}.state"));
    sent[0]["item"].as_str().expect("an item").to_owned()
}

fn add_person(world: &World, name: &str, options: &str) {
    let dir = world.cluster.dir();
    let issue = format!("pki issue-client {name} --authorities {dir}/pki --to {dir}/identities");
    world.cluster.run_expecting_success(&issue.split(' ').collect::<Vec<_>>());
    run_for_json(world, &format!("principal register {name} --certificate {dir}/identities/{name}.pem {options}"));
}
