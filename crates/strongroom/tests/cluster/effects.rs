//! A command that opens or frees footage says beforehand what it will open or free.

use serde_json::{Value, json};

use crate::console::world::World;

const TIMES: &str = "--recorded-start 2026-02-03T09:30:00 --recorded-end 2026-02-03T09:31:00";
const ONCE_COMPLETE: &str = "once every office has taken its step";

#[test]
fn every_command_says_whether_it_opens_or_frees_footage() {
    macro_rules! names {
        ($($_n:tt $name:ident $_a:tt $_b:tt $_c:tt $_d:tt $_e:tt $_f:tt $_g:tt $_h:tt $_i:tt;)*) => {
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
    let [film, log, other, extended] = ["A.MP4", "A.GPS", "other.mp4", "extended.mp4"].map(|name| world.item(name));
    run(&world, "--as security unit add U2 --name 二中队 --profile dev");
    add_person(&world, "head-2", "--role unit-head --unit U2");

    a_lifted_restriction_opens_the_recording(&world, [&film, &log]);
    a_grant_that_would_work_again_is_named(&world, &other);
    only_the_end_of_a_class_opens(&world, &other);
    a_quarantine_and_a_refiling_are_shown_to_the_first_office(&world);
    a_case_opens_its_items_to_the_unit_that_takes_it(&world, &other);
    run(&world, "takeover open old --system 原采集平台 --custodian custodian");
    told(&world, "takeover backdate old --reason 按录制时间").has(&[ONCE_COMPLETE, "90 days"]);

    let extension = run(&world, &format!("item extend {extended} --until 2099-01-01 --reason 误设"))["record"].clone();
    run(&world, "hold place H --authority 法院 --reason 诉讼 --device D1");
    run(&world, &format!("hold place G --authority 检察院 --reason 监督 --item {log}"));
    world.let_pass(200);
    a_correction_is_shown_as_it_will_be_in_force(&world, &extended, &extension);
    told(&world, "case archive K-1 --date 2026-03-01 --term-months 360").has(&[&other, "K-1", "hold H of 法院"]);
    a_release_says_what_becomes_due(&world, [&film, &log]);
}

fn a_lifted_restriction_opens_the_recording(world: &World, [film, log]: [&str; 2]) {
    for kind in ["non-duty", "personal-information"] {
        run(world, &format!("item restrict {film} --kind {kind} --reason 申请"));
    }
    let records = || run(world, &format!("item history {film}")).as_array().expect("records").len();
    let before = records();
    let refusal = world.cluster.refused(3, &["item", "unrestrict", film, "--reason", "哪一项"]);
    assert!(!refusal.contains("takes effect"), "{refusal}");

    let first = told(world, &format!("item unrestrict {film} --kind non-duty --reason 有关"));
    first.has(&["at once", "opens further: 2", log, "non-duty", "still protected by", "personal-information"]);
    first.lacks("without a request");
    assert_eq!(records(), before + 2, "the refusal and the lifting, and nothing of their previews");

    let legal = world.visitor("legal");
    let form = legal.get(&format!("/items/{film}/unrestrict"));
    let asked = legal.submit(&form, "unrestrict", &[("reason", "办结")]);
    asked.ok().says("尚未提交").says("A.GPS").says("无须申请即可查看");
    assert_eq!(run(world, &format!("item show {log}"))["restriction"], "personal-information");
    legal.submit(&asked, "unrestrict", &[]).ok();
    assert_eq!(run(world, &format!("item show {log}"))["restriction"], Value::Null);
}

fn a_grant_that_would_work_again_is_named(world: &World, item: &str) {
    let request = world.cluster.submit(item);
    run(world, &format!("--as approver request approve {request}"));
    run(world, &format!("item restrict {item} --kind non-duty --reason 误录"));
    let state = || run(world, &format!("request show {request}"))["state"].take();
    assert_eq!(state(), "ended");
    let lifting = told(world, &format!("item unrestrict {item} --reason 有关"));
    let is_named = lifting.messages.contains(&format!("under request {request} again"));
    assert_eq!(is_named, state() == "approved", "{}", lifting.messages);
}

fn only_the_end_of_a_class_opens(world: &World, item: &str) {
    for class in ["state-secret", "personal-privacy", "trade-secret"] {
        told(world, &format!("item classify {item} {class} --basis 定密")).lacks("takes effect");
    }
    let classes = || ["class", "classes"].map(|key| run(world, &format!("item show {item}"))[key].take());
    assert_eq!(classes(), [json!("state-secret"), json!(["state-secret", "trade-secret", "personal-privacy"])]);
    let text = world.cluster.run(&["item", "show", item]).stdout;
    assert!(String::from_utf8_lossy(&text).contains("state-secret trade-secret personal-privacy"));

    let lift = ["item", "classify", item, "trade-secret", "--lift", "--basis", "已公开"];
    world.cluster.refused(3, &[&["--as", "custodian"][..], &lift].concat());
    told(world, &lift.join(" ")).has(&["trade-secret ends", "the class state-secret"]).lacks("without a request");
    world.cluster.refused(3, &lift);

    let legal = world.visitor("legal");
    legal.get(&format!("/items/{item}")).says("国家秘密").says("个人隐私");
    let form = legal.get(&format!("/items/{item}/classify"));
    let asked = legal.submit(&form, "classify", &[("class", "personal-privacy"), ("lift", "yes"), ("basis", "同意")]);
    legal.submit(asked.says("解除密级“个人隐私”"), "classify", &[]).ok();
    assert_eq!(classes(), [json!("state-secret"), json!(["state-secret"])]);
    told(world, &format!("item classify {item} open --basis 解密")).has(&["state-secret ends", "without a request"]);
}

fn a_quarantine_and_a_refiling_are_shown_to_the_first_office(world: &World) {
    let item = ingest(world, "borrowed.mp4", "--device D3 --unit U1");
    let release = |who: &str| told(world, &format!("--as {who} item release-quarantine {item} --reason 已核实"));
    release("custodian").has(&[ONCE_COMPLETE, &item, "the quarantine ends"]);
    assert_eq!(run(world, &format!("item show {item}"))["quarantined"], true);
    release("unit-head").has(&["at once", "the quarantine ends"]);

    run(world, "--as custodian device add D3 --unit U2 --type bwc");
    let refiling = told(world, &format!("item refile {item} --to U2 --reason 登记有误"));
    refiling.has(&[ONCE_COMPLETE, &item, "unit U2 reaches it"]);
    assert_eq!(refiling.answer["refiled"], false);
}

fn a_case_opens_its_items_to_the_unit_that_takes_it(world: &World, item: &str) {
    run(world, "case open K-1 --unit U1 --title 占道经营");
    run(world, &format!("case bind K-1 --item {item}"));
    let offer = told(world, "case transfer K-1 --to U2 --reason 属地管辖");
    offer.has(&[ONCE_COMPLETE, item, "unit U2 reaches it"]);
    let taking = told(world, &format!("--as head-2 case accept K-1 --record {}", offer.answer["record"]));
    taking.has(&["at once", "are not named: 1"]).lacks(item);
}

fn a_correction_is_shown_as_it_will_be_in_force(world: &World, item: &str, record: &Value) {
    let effect = [ONCE_COMPLETE, item, "no longer true: legal extended", "hold H of 法院"];
    told(world, &format!("correction propose extension {item} --record {record} --reason 误设")).has(&effect);
    told(world, "--as head correction approve COR-1").has(&effect).lacks("can be proposed");
}

fn a_release_says_what_becomes_due(world: &World, [film, log]: [&str; 2]) {
    let first = told(world, "hold release G --reason 办结");
    first.has(&[ONCE_COMPLETE, "kept as long for another: 2", film, log, "hold H of 法院"]).lacks("can be proposed");
    assert_eq!(first.answer["state"], "releasing");
    run(world, "--as head hold release G --reason 办结");

    let legal = world.visitor("legal");
    let signing = legal.submit(&legal.get("/hold/H/release"), "release", &[("reason", "办结")]);
    signing.ok().says("本项操作的影响").says("将可提请销毁的资料：2 件").says("A.GPS");
    told(world, "hold release H --reason 办结").has(&["due for disposal: 2", "kept less long: 4", film, log]);
    assert_eq!(run(world, &format!("item show {film}"))["holds"], json!(["H"]));
    told(world, "--as head hold release H --reason 办结").has(&["at once", "due for disposal: 2"]);
    let planned = run(world, &format!("disposal propose --dry-run --item {film} --item {log}"));
    assert_eq!([&planned[0]["eligible"], &planned[1]["eligible"]], [true, true]);
}

/// What a script gets from a command that succeeds.
struct Told {
    answer: Value,
    messages: String,
}

impl Told {
    #[track_caller]
    fn has(&self, parts: &[&str]) -> &Self {
        for part in parts {
            assert!(self.messages.contains(part), "no {part:?} in {}", self.messages);
        }
        self
    }

    #[track_caller]
    fn lacks(&self, part: &str) -> &Self {
        assert!(!self.messages.contains(part), "{part:?} in {}", self.messages);
        self
    }
}

#[track_caller]
fn told(world: &World, line: &str) -> Told {
    let output = world.cluster.run(&line.split_whitespace().chain(["--output", "json"]).collect::<Vec<_>>());
    let messages = String::from_utf8(output.stderr).expect("text");
    assert!(output.status.success(), "{line}: {messages}");
    Told { answer: serde_json::from_slice(&output.stdout).expect("nothing but JSON on stdout"), messages }
}

#[track_caller]
fn run(world: &World, line: &str) -> Value {
    told(world, line).answer
}

fn ingest(world: &World, name: &str, options: &str) -> String {
    let file = world.cluster.path(name).display().to_string();
    std::fs::write(&file, strongroom_testkit::bytes(20_000, 3)).expect("writes");
    let sent = run(world, &format!("ingest {file} {options} {TIMES} --state {file}.state"));
    sent[0]["item"].as_str().expect("an item").to_owned()
}

fn add_person(world: &World, name: &str, options: &str) {
    let dir = world.cluster.dir();
    let issue = format!("pki issue-client {name} --authorities {dir}/pki --to {dir}/identities");
    world.cluster.done(&issue.split(' ').collect::<Vec<_>>());
    run(world, &format!("principal register {name} --certificate {dir}/identities/{name}.pem {options}"));
}
