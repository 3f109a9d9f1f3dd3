//! What protects an item is shown to those who decide, at the command line and in the console.

use serde_json::{Value, json};
use strongroom_testkit::wait_for;

use crate::console::world::World;

#[test]
fn those_who_decide_see_what_protects_an_item() {
    let world = World::up();
    let [film, log] = film_with_log(&world, "A");
    let other = world.item("other.mp4");
    run(&world, "case open K-1 --unit U1 --title 占道经营");
    run(&world, &format!("case bind K-1 --item {film} --item {other}"));

    a_correction_changes_nothing_before_it_is_in_force(&world, &other);
    restrictions_add_up_and_requests_show_them(&world, [&film, &log], &other);
    a_dry_run_refuses_half_a_secret(&world, [&film, &log]);
    one_restriction_is_lifted_and_the_other_stays(&world, [&film, &log]);
    a_search_becomes_a_hold(&world, &other);
    a_hold_that_names_no_unit_reaches_the_system_of_one(&world);
    a_hold_lists_its_items_and_later_letters(&world, [&film, &log, &other]);

    let (due, marked) = (film_with_log(&world, "B"), world.item("C_IMP.mp4"));
    let first = same_film_on(&world, "2026-02-01");
    run(&world, "hold release H --reason 办结");
    run(&world, &format!("correction propose binding K-1 {other} --reason 误关联"));
    run(&world, "--as head correction approve COR-3");
    run(&world, "takeover open old --system 原采集平台 --custodian custodian");
    run(&world, "takeover backdate old --reason 按录制时间");
    run(&world, "--as security passkey set-consoles --rp-id a.example --console console=https://a.example");
    assert_eq!(first_signatures(&world), json!([["legal"], "security"]));
    world.let_pass(200);
    assert_eq!(first_signatures(&world), json!([[], null]), "they have lapsed");
    assert_eq!(corrections(&world, &other), json!(["COR-3", null]));
    assert_eq!(run(&world, "hold show H")["state"], "standing", "the signature has lapsed");

    an_open_question_is_no_term(&world, &marked);
    a_disposal_names_what_stays(&world, &due);
    a_preview_counts_what_has_returned(&world, &first);
    an_explanation_keeps_the_case_of_another_unit_to_itself(&world);
}

/// Who has signed for the backdating of the takeover, and for the list of consoles.
#[test]
fn who_hands_out_an_original_is_told_that_it_is_a_withdrawn_masked_copy() {
    let world = World::up();
    let film = world.item("A.MP4");
    run(&world, &format!("request submit --act copy --item {film} --reason 制作遮挡件"));
    run(&world, "--as approver request approve REQ-1");
    run(&world, &format!("copy-out REQ-1 --to {}", world.cluster.path("original").display()));
    let file = world.cluster.path("masked.mp4").display().to_string();
    std::fs::write(&file, strongroom_testkit::bytes(20_000, 7)).expect("writes");
    let made =
        run(&world, &format!("derive import {file} --from {film} --request REQ-1 --method masked --tool ffmpeg"));
    run(&world, &format!("item withdraw {} --reason 漏遮人脸", made[0]["item"].as_str().expect("an item")));

    let copy = world.cluster.path("B.MP4").display().to_string();
    std::fs::copy(&file, &copy).expect("copies");
    let sent = run(&world, &format!("ingest {copy} --device D1 --unit U1 --state {copy}.state"));
    let twin = sent[0]["item"].as_str().expect("an item");
    let warning = [twin, "Do not take it for masked"];
    says(&world, &format!("request submit --act copy --item {twin} --reason 诉讼"), &warning);
    world.visitor("approver").get("/requests/REQ-2/approve").says("请勿当作已遮挡的资料");
    says(&world, "--as approver request approve REQ-2", &warning);
    says(&world, "request show REQ-2", &warning);
    says(&world, &format!("copy-out REQ-2 --to {}", world.cluster.path("out").display()), &warning);
}

fn first_signatures(world: &World) -> Value {
    json!([run(world, "takeover list")[0]["backdated_by"], run(world, "passkey consoles")["proposed_by"]])
}

fn an_explanation_keeps_the_case_of_another_unit_to_itself(world: &World) {
    run(world, "--as security unit add U2 --name 二中队 --profile dev");
    run(world, "--as custodian device add D2 --unit U2 --type bwc");
    add_person(world, "legal-1", "--role legal --unit U1");
    add_person(world, "station-2", "--role station --unit U2");
    let times = "--recorded-start 2026-02-03T09:30:00 --recorded-end 2026-02-03T09:31:00";
    let [ours, theirs] = [("station", 1), ("station-2", 2)].map(|(who, n)| {
        let file = world.cluster.path(&format!("same-{n}.mp4")).display().to_string();
        std::fs::write(&file, strongroom_testkit::bytes(20_000, 3)).expect("writes");
        let sent =
            run(world, &format!("--as {who} ingest {file} --device D{n} --unit U{n} {times} --state {file}.state"));
        sent[0]["item"].as_str().expect("an item").to_owned()
    });
    run(world, "case open K-2 --unit U2 --title 内部调查");
    run(world, &format!("case bind K-2 --item {theirs}"));

    says(world, &format!("item explain {ours}"), &["K-2"]);
    says(world, &format!("--as legal-1 item explain {ours}"), &["an item of another unit"]);
    assert!(!run(world, &format!("--as legal-1 item explain {ours}")).to_string().contains("K-2"));

    let propose = format!("--as legal-1 disposal propose --item {ours} --basis 到期");
    world.let_pass(200);
    for secret in ["K-2", "纪检"] {
        refuses(world, &propose, "an item of another unit");
        let refusal = world.cluster.refused(3, &propose.split(' ').collect::<Vec<_>>());
        let told = [format!("{propose} --dry-run"), format!("--as legal-1 item show {ours}")];
        let told = told.iter().map(|line| run(world, line).to_string()).chain([refusal]).collect::<String>();
        assert!(!told.contains(secret), "{told}");
        run(world, &format!("hold place 纪检调查 --authority 纪检组 --reason 调查 --item {theirs}"));
    }
    let history = |who: &str| run(world, &format!("--as {who} item history {ours}")).to_string().contains("纪检");
    assert_eq!([history("legal"), history("legal-1")], [true, false]);
    assert!(list(&run(world, &format!("item show {ours}"))["holds"]).contains(&json!("纪检调查")));
    assert_eq!(list(&run(world, &format!("--as legal-1 item show {ours}"))["holds"]).last(), Some(&json!("*")));
}

fn a_correction_changes_nothing_before_it_is_in_force(world: &World, item: &str) {
    let propose = format!("correction propose binding K-1 {item} --reason 误关联");
    run(world, &propose);
    run(world, "correction withdraw COR-1 --reason 无误");
    run(world, &propose);
    run(world, "--as head correction approve COR-2");
    assert_eq!(corrections(world, item), json!([null, "COR-2"]));
    assert_eq!(list(&run(world, "request submit --act copy --case K-1 --reason 诉讼")[0]["items"]).len(), 2);
    world.visitor("legal").get("/case/K-1").says("更正 COR-2 尚未生效");

    run(world, "correction withdraw COR-2 --reason 无误");
    let feed = run(world, "--as system event list");
    let told = list(&feed["events"]).iter().filter(|it| !it["subject"].is_null());
    let told: Value = told.map(|it| json!([it["kind"], it["subject"]])).collect();
    assert_eq!(told, json!([["binding-corrected", "COR-2"], ["bound", "COR-2"]]));
}

fn restrictions_add_up_and_requests_show_them(world: &World, [film, log]: [&str; 2], other: &str) {
    run(world, "--as approver request approve REQ-1");
    let restricted = run(world, &format!("item restrict {film} --kind suspected-secret --reason 涉密场所"));
    assert_eq!(restricted["also_items"], json!([log]));
    let legal = world.visitor("legal");
    let form = legal.get(&format!("/items/{film}/restrict"));
    legal.submit(form.says("A.GPS"), "restrict", &[("kind", "non-duty"), ("reason", "误录")]).says("涉密场所");
    let shown = run(world, &format!("--as inspector item show {log}"));
    assert_eq!((&shown["restriction"], &shown["recording_items"]), (&json!("suspected-secret"), &json!([film])));
    let told: Value = list(&shown["restrictions"]).iter().map(|it| json!([it["set_on"], it["reason"]])).collect();
    assert_eq!(told, json!([[film, null], [film, null]]));

    assert_eq!(run(world, "request list --state ended")[0]["state"], "ended");
    assert_eq!(run(world, "request list --state approved"), json!([]));
    assert!(!run(world, &format!("item explain {film}")).to_string().contains("REQ-1"), "the suspicion keeps it");
    says(world, &format!("item explain {other}"), &["request REQ-1 has ended", "it still keeps item"]);

    run(world, &format!("item restrict {other} --kind personal-information --reason 申请"));
    says(
        world,
        "request submit --act copy --case K-1 --reason 诉讼",
        &[film, log, "state secret", "personal-information"],
    );
    assert_eq!(run(world, "request show REQ-2")["items"], json!([other]));
    world.visitor("approver").get("/requests/REQ-2/approve").says("REQ-2 中有限制处理").says("涉及个人信息");
    says(world, "--as approver request approve REQ-2", &["personal-information"]);
    says(world, &format!("copy-out REQ-2 --to {}", world.cluster.path("out").display()), &["personal-information"]);
}

fn a_dry_run_refuses_half_a_secret(world: &World, [film, log]: [&str; 2]) {
    let keys = world.cluster.path("keys").display().to_string();
    run(world, &format!("secret key li --to {keys}"));
    let form = "--organ 保密局 --receiver 李四 --carrier JM-1 --executor archivist --basis 审查意见";
    let propose = format!("secret propose --dry-run {form} --receiver-key {keys}/li.pub --item {film}");
    assert_eq!(run(world, &propose)[0]["eligible"], false);
    assert_eq!(run(world, &format!("{propose} --item {log}"))[0]["eligible"], true);
}

fn one_restriction_is_lifted_and_the_other_stays(world: &World, [film, log]: [&str; 2]) {
    assert!(!world.cluster.run(&["item", "unrestrict", film, "--reason", "哪一项"]).status.success());
    let lifted = run(world, &format!("item unrestrict {film} --kind non-duty --reason 有关"));
    let [secret] = list(&lifted["restrictions"]) else { panic!("{lifted:#}") };
    run(world, &format!("item restrict {film} --kind personal-information --reason 申请"));
    let secrecy = world.visitor("secrecy");
    let form = secrecy.get(&format!("/items/{film}/unrestrict"));
    let page = secrecy.submit(&form, "unrestrict", &[("record", &secret["record"].to_string()), ("reason", "不涉密")]);
    secrecy.submit(page.ok(), "unrestrict", &[]).ok().says("限制处理：涉及个人信息");
    assert_eq!(lifted["also_items"], json!([]));
    assert_eq!(run(world, &format!("item unrestrict {film} --reason 办结"))["also_items"], json!([log]));
}

fn a_search_becomes_a_hold(world: &World, item: &str) {
    run(world, &format!("item label {item} party=鑫禾药房"));
    for (words, matched) in [("--text xinhe", 1), ("--party 鑫禾", 1), ("--place 鑫禾", 0)] {
        let counts = run(world, &format!("hold place H --authority 法院 --reason 诉讼 --dry-run {words}"));
        assert_eq!(counts["matched"], matched, "{words}");
    }
    for words in ["--label party=甲 --label party=乙", "--party 甲 --label party=乙"] {
        refuses(world, &format!("hold place H --authority 法院 --reason 诉讼 {words}"), "one value");
    }
    let preview = "--as unit-head hold place H --authority 法院 --reason 诉讼 --dry-run --unit U1";
    for (words, matched) in [("--text xinhe", 0), ("--party 鑫禾", 0), ("", 3)] {
        assert_eq!(run(world, &format!("{preview} {words}"))["matched"], matched, "restricted: {words}");
    }
    refuses(world, &format!("{preview} --from 2026-03-05 --to 2026-03-01"), "ends after it starts");
    let (legal, address) = (world.visitor("legal"), "/holds/new?q=xinhe");
    assert!(legal.get("/items?q=xinhe").links().iter().any(|link| link == address));
    let counted =
        legal.submit(&legal.get(address), "/holds/new", &[("hold", "H"), ("authority", "法院"), ("reason", "诉讼")]);
    legal.submit(&counted, "/holds/new", &[]).ok().says("关键词：xinhe");
    assert_eq!(run(world, &format!("item show {item}"))["holds"], json!(["H"]));
    // The item is restricted, and the hold would tell which words it has.
    assert_eq!(run(world, &format!("--as unit-head item show {item}"))["holds"], json!(["*"]));
    says(world, &format!("--as unit-head item explain {item}"), &["a hold stands over it that is not named to you"]);
    world.visitor("unit-head").get(&format!("/items/{item}")).says("名称不在本人权限内");
}

fn a_hold_that_names_no_unit_reaches_the_system_of_one(world: &World) {
    add_person(world, "cases", "--role system --unit U1");
    let feed = run(world, "--as cases event list");
    assert!(list(&feed["events"]).iter().any(|it| it["kind"] == "held" && it["subject"] == "H"), "{feed:#}");
    assert!(!feed.to_string().contains("xinhe"));
}

fn a_hold_lists_its_items_and_later_letters(world: &World, [film, log, other]: [&str; 3]) {
    let coverage = |who: &str| run(world, &format!("--as {who} hold show H"))["coverage"].take();
    assert_eq!(coverage("legal")["items"], json!([other]));
    assert_eq!(coverage("unit-head")["items"], json!([]), "it would tell the words of a restricted item");
    for _ in 0..2 {
        run(world, "hold place H --authority 法院 --document 法函2号 --reason 追加 --case K-1");
    }
    says(world, "hold show H", &[film, log, other, "法函2号", "追加", "may see: 3"]);
    assert_eq!(list(&coverage("legal")["widenings"]).len(), 1);
    world.visitor("legal").get("/hold/H").says("法函2号").says("A.GPS");
}

fn an_open_question_is_no_term(world: &World, item: &str) {
    says(world, &format!("item explain {item}"), &["while a question is open", "until it is decided"]);
    assert_eq!(run(world, &format!("disposal propose --dry-run --item {item}"))[0]["reasons"][0]["waits"], true);
    assert!(!run(world, "disposal propose --dry-run").to_string().contains(item));
    assert!(run(world, "item list --due-before 2099-01-01").to_string().contains(item), "its retention has ended");
    world.visitor("legal").get(&format!("/items/{item}")).says("待定事项办结前不得销毁");
}

fn a_disposal_names_what_stays(world: &World, [film, log]: &[String; 2]) {
    let propose = format!("--as archivist disposal propose --item {film} --basis 到期");
    assert_eq!(run(world, &format!("{propose} --dry-run"))[0]["staying"][0]["item"], *log);
    assert_eq!(run(world, &format!("{propose} --item {log} --dry-run"))[0]["staying"], json!([]));
    run(world, &format!("item classify {film} trade-secret --basis 配方"));
    run(world, &format!("item restrict {film} --kind non-duty --reason 误录"));
    let protections = ["trade-secret", "non-duty"];
    says(world, &format!("{propose} --dry-run"), &protections);
    says(world, &propose, &[log, "not proposed"]);
    says(world, "disposal show DSP-1", &protections);
    world.visitor("legal").get("/disposals/DSP-1").says("商业秘密");
    world.let_pass(8);
    world
        .visitor("legal")
        .get("/disposals/DSP-1/approve")
        .says("有 1 件继续保存")
        .says("B.GPS")
        .says("DSP-1 中有限制处理");
    says(world, "disposal approve DSP-1", &[log, "DSP-1 has restricted or classified items", "trade-secret"]);
    run(world, "--as head disposal approve DSP-1");
    run(world, "--as custodian disposal execute DSP-1 --supervisor inspector --supervisor unit-head");
    let succeeds = |line: &str| world.cluster.run(&line.split(' ').collect::<Vec<_>>()).status.success();
    wait_for("the erasure", || succeeds("--as inspector disposal sign DSP-1"));
    run(world, "--as unit-head disposal sign DSP-1");
    let certificate = world.cluster.path("DSP-1.certificate").display().to_string();
    wait_for("the certificate", || succeeds(&format!("disposal certificate DSP-1 --to {certificate}")));
    says(world, &format!("verify {certificate}"), &["were not erased with them", log]);
    assert_eq!(
        run(world, &format!("verify {certificate}"))[0]["staying"],
        json!([{"item": log, "reason": "not-proposed"}])
    );
}

fn a_preview_counts_what_has_returned(world: &World, first: &str) {
    run(world, &format!("--as archivist disposal propose --item {first} --basis 到期"));
    world.let_pass(8);
    run(world, "disposal approve DSP-2");
    run(world, "--as head disposal approve DSP-2");
    run(world, "--as custodian disposal execute DSP-2 --supervisor inspector --supervisor unit-head");
    let [sent, renamed] = ["2026-02-01.mp4", "renamed.mp4"].map(|name| world.cluster.path(name).display().to_string());
    std::fs::rename(&sent, &renamed).expect("renames");
    let times = "--recorded-start 2026-02-01T09:30:00 --recorded-end 2026-02-01T09:31:00";
    refuses(
        world,
        &format!("ingest {renamed} --device D1 --unit U1 {times} --state {sent}.state"),
        "a new state folder",
    );
    assert_ne!(same_film_on(world, "2026-02-10"), first);
    assert_eq!(run(world, "hold place R --authority 法院 --reason 诉讼 --dry-run --to 2026-02-02")["matched"], 1);
}

/// Sends the same bytes each time, from a station that has never seen them.
fn same_film_on(world: &World, day: &str) -> String {
    let file = world.cluster.path(&format!("{day}.mp4")).display().to_string();
    std::fs::write(&file, strongroom_testkit::bytes(20_000, 2)).expect("writes");
    let times = format!("--recorded-start {day}T09:30:00 --recorded-end {day}T09:31:00");
    let sent = run(world, &format!("ingest {file} --device D1 --unit U1 {times} --state {file}.state"));
    sent[0]["item"].as_str().expect("an item").to_owned()
}

fn add_person(world: &World, name: &str, options: &str) {
    let dir = world.cluster.dir();
    says(world, &format!("pki issue-client {name} --authorities {dir}/pki --to {dir}/identities"), &[]);
    run(world, &format!("principal register {name} --certificate {dir}/identities/{name}.pem {options}"));
}

fn film_with_log(world: &World, stem: &str) -> [String; 2] {
    ["MP4", "GPS"].map(|ending| world.item(&format!("{stem}.{ending}")))
}

/// The correction of an item's binding that is in force, and the one that is proposed.
fn corrections(world: &World, item: &str) -> Value {
    let bindings = run(world, "case items K-1");
    let binding = list(&bindings).iter().find(|it| it["item"] == item).expect("bound");
    json!([binding["correction"], binding["proposed_correction"]])
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

fn run(world: &World, line: &str) -> Value {
    world.cluster.json(&line.split_whitespace().collect::<Vec<_>>())
}

#[track_caller]
fn refuses(world: &World, line: &str, part: &str) {
    let output = world.cluster.run(&line.split_whitespace().collect::<Vec<_>>());
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && said.contains(part), "{line}: {said}");
}

#[track_caller]
fn says(world: &World, line: &str, parts: &[&str]) {
    let output = world.cluster.run(&line.split_whitespace().collect::<Vec<_>>());
    let said = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert!(output.status.success() && parts.iter().all(|part| said.contains(part)), "{line}: {said}");
}
