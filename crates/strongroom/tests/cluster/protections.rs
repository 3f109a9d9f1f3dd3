//! What protects an item is shown to those who decide, at the command line and in the console.

use serde_json::{Value, json};
use strongroom_testkit::{Cluster, Shape, wait_for};

use crate::console::visitor::Visitor;
use crate::console::world::World;

#[test]
fn those_who_decide_see_what_protects_an_item() {
    let world = World::up();
    let [film, log] = ingest_film_with_log(&world, "A");
    let other = world.ingest_small_file("other.mp4");
    run_for_json(&world, "case open K-1 --unit U1 --title 占道经营");
    run_for_json(&world, &format!("case bind K-1 --item {film} --item {other}"));

    a_correction_changes_nothing_before_it_is_in_force(&world, &other);
    restrictions_add_up_and_requests_show_them(&world, [&film, &log], &other);
    a_dry_run_refuses_half_a_secret(&world, [&film, &log]);
    one_restriction_is_lifted_and_the_other_stays(&world, [&film, &log]);
    a_search_becomes_a_hold(&world, &other);
    a_hold_that_names_no_unit_reaches_the_system_of_one(&world);
    a_hold_lists_its_items_and_later_letters(&world, [&film, &log, &other]);

    let (due, marked) = (ingest_film_with_log(&world, "B"), world.ingest_small_file("C_IMP.mp4"));
    let first = ingest_same_film_for_day(&world, "2026-02-01");
    run_for_json(&world, "hold release H --reason 办结");
    run_for_json(&world, &format!("correction propose binding K-1 {other} --reason 误关联"));
    run_for_json(&world, "--as head correction approve COR-3");
    run_for_json(&world, "takeover open old --system 原采集平台 --custodian custodian");
    run_for_json(&world, "takeover backdate old --reason 按录制时间");
    run_for_json(&world, "--as security passkey set-consoles --rp-id a.example --console console=https://a.example");
    assert_eq!(backdating_and_console_signers(&world), json!([["legal"], "security"]));
    world.advance_clock_days(200);
    assert_eq!(backdating_and_console_signers(&world), json!([[], null]), "they have lapsed");
    assert_eq!(in_force_and_proposed_corrections(&world, &other), json!(["COR-3", null]));
    assert_eq!(run_for_json(&world, "hold show H")["state"], "standing", "the signature has lapsed");

    an_open_question_is_no_term(&world, &marked);
    a_disposal_names_what_stays(&world, &due);
    a_preview_counts_what_has_returned(&world, &first);
    an_explanation_keeps_the_case_of_another_unit_to_itself(&world);
}

#[test]
fn a_case_offers_its_forms_only_to_those_who_reach_all_its_items() {
    let world = World::up();
    run_for_json(&world, "--as security unit add U2 --name 二中队 --profile dev");
    add_person(&world, "legal-2", "--role legal --unit U2");
    run_for_json(&world, "case open K-2 --unit U2 --title 联合执法");
    let of_unit = world.visitor_with_passkey("legal-2");
    let forms = "/forms?of=cases&about=K-2";
    let is_offered = |visitor: &Visitor| visitor.get(forms).assert_ok().links().concat().contains("kind=matters-list");
    assert!(is_offered(&of_unit));
    run_for_json(&world, &format!("case bind K-2 --item {}", world.ingest_small_file("of-U1.mp4")));
    assert_eq!([is_offered(&world.logged_in_visitor("legal")), is_offered(&of_unit)], [true, false]);
    of_unit.get(forms).assert_says("音像记录事项清单").assert_says("其他单位的资料");
    let records = run_for_json(&world, "--as auditor ledger records --limit 1000").to_string();
    assert!(records.contains("case.bind") && !records.contains("OUTSIDE_UNIT"), "{records}");
}

#[test]
fn who_hands_out_an_original_is_told_that_it_is_a_withdrawn_masked_copy() {
    let world = World::up();
    let film = world.ingest_small_file("A.MP4");
    run_for_json(&world, &format!("request submit --act copy --item {film} --reason 制作遮挡件"));
    run_for_json(&world, "--as approver request approve REQ-1");
    run_for_json(&world, &format!("copy-out REQ-1 --to {}", world.cluster.scratch_path("original").display()));
    let file = world.cluster.scratch_path("masked.mp4").display().to_string();
    std::fs::write(&file, strongroom_testkit::seeded_random_bytes(20_000, 7)).expect("writes");
    let made = run_for_json(
        &world,
        &format!("derive import {file} --from {film} --request REQ-1 --method masked --tool ffmpeg"),
    );
    run_for_json(&world, &format!("item withdraw {} --reason 漏遮人脸", made[0]["item"].as_str().expect("an item")));

    let copy = world.cluster.scratch_path("B.MP4").display().to_string();
    std::fs::copy(&file, &copy).expect("copies");
    let sent = run_for_json(&world, &format!("ingest {copy} --device D1 --unit U1 --state {copy}.state"));
    let twin = sent[0]["item"].as_str().expect("an item");
    let warning = [twin, "Do not take it for masked"];
    run_and_assert_says(&world, &format!("request submit --act copy --item {twin} --reason 诉讼"), &warning);
    world.logged_in_visitor("approver").get("/requests/REQ-2/approve").assert_says("请勿当作已遮挡的资料");
    run_and_assert_says(&world, "--as approver request approve REQ-2", &warning);
    run_and_assert_says(&world, "request show REQ-2", &warning);
    run_and_assert_says(
        &world,
        &format!("copy-out REQ-2 --to {}", world.cluster.scratch_path("out").display()),
        &warning,
    );
}

/// Who has signed for the backdating of the takeover, and for the list of consoles.
fn backdating_and_console_signers(world: &World) -> Value {
    json!([
        run_for_json(world, "takeover list")[0]["backdated_by"],
        run_for_json(world, "passkey consoles")["proposed_by"]
    ])
}

fn an_explanation_keeps_the_case_of_another_unit_to_itself(world: &World) {
    run_for_json(world, "--as security unit add U2 --name 二中队 --profile dev");
    run_for_json(world, "--as custodian device add D2 --unit U2 --type bwc");
    add_person(world, "legal-1", "--role legal --unit U1");
    add_person(world, "station-2", "--role station --unit U2");
    let times = "--recorded-start 2026-02-03T09:30:00 --recorded-end 2026-02-03T09:31:00";
    let [ours, theirs] = [("station", 1), ("station-2", 2)].map(|(who, n)| {
        let file = world.cluster.scratch_path(&format!("same-{n}.mp4")).display().to_string();
        std::fs::write(&file, strongroom_testkit::seeded_random_bytes(20_000, 3)).expect("writes");
        let sent = run_for_json(
            world,
            &format!("--as {who} ingest {file} --device D{n} --unit U{n} {times} --state {file}.state"),
        );
        sent[0]["item"].as_str().expect("an item").to_owned()
    });
    run_for_json(world, "case open K-2 --unit U2 --title 内部调查");
    run_for_json(world, &format!("case bind K-2 --item {theirs}"));

    run_and_assert_says(world, &format!("item explain {ours}"), &["K-2"]);
    run_and_assert_says(world, &format!("--as legal-1 item explain {ours}"), &["an item of another unit"]);
    assert!(!run_for_json(world, &format!("--as legal-1 item explain {ours}")).to_string().contains("K-2"));

    let propose = format!("--as legal-1 disposal propose --item {ours} --basis 到期");
    world.advance_clock_days(200);
    for secret in ["K-2", "纪检"] {
        assert_refused_with(world, &propose, "an item of another unit");
        let refusal = world.cluster.run_expecting_failure(3, &propose.split(' ').collect::<Vec<_>>());
        let told = [format!("{propose} --dry-run"), format!("--as legal-1 item show {ours}")];
        let told = told.iter().map(|line| run_for_json(world, line).to_string()).chain([refusal]).collect::<String>();
        assert!(!told.contains(secret), "{told}");
        run_for_json(world, &format!("hold place 纪检调查 --authority 纪检组 --reason 调查 --item {theirs}"));
    }
    let history =
        |who: &str| run_for_json(world, &format!("--as {who} item history {ours}")).to_string().contains("纪检");
    assert_eq!([history("legal"), history("legal-1")], [true, false]);
    assert!(
        expect_json_array(&run_for_json(world, &format!("item show {ours}"))["holds"]).contains(&json!("纪检调查"))
    );
    assert_eq!(
        expect_json_array(&run_for_json(world, &format!("--as legal-1 item show {ours}"))["holds"]).last(),
        Some(&json!("*"))
    );
}

fn a_correction_changes_nothing_before_it_is_in_force(world: &World, item: &str) {
    let propose = format!("correction propose binding K-1 {item} --reason 误关联");
    run_for_json(world, &propose);
    run_for_json(world, "correction withdraw COR-1 --reason 无误");
    run_for_json(world, &propose);
    run_for_json(world, "--as head correction approve COR-2");
    assert_eq!(in_force_and_proposed_corrections(world, item), json!([null, "COR-2"]));
    assert_eq!(
        expect_json_array(&run_for_json(world, "request submit --act copy --case K-1 --reason 诉讼")[0]["items"]).len(),
        2
    );
    world.logged_in_visitor("legal").get("/case/K-1").assert_says("更正 COR-2 尚未生效");

    run_for_json(world, "correction withdraw COR-2 --reason 无误");
    let feed = run_for_json(world, "--as system event list");
    let told = expect_json_array(&feed["events"]).iter().filter(|it| !it["subject"].is_null());
    let told: Value = told.map(|it| json!([it["kind"], it["subject"]])).collect();
    assert_eq!(told, json!([["binding-corrected", "COR-2"], ["bound", "COR-2"]]));
}

fn restrictions_add_up_and_requests_show_them(world: &World, [film, log]: [&str; 2], other: &str) {
    run_for_json(world, "--as approver request approve REQ-1");
    let restricted = run_for_json(world, &format!("item restrict {film} --kind suspected-secret --reason 涉密场所"));
    assert_eq!(restricted["also_items"], json!([log]));
    let legal = world.logged_in_visitor("legal");
    let form = legal.get(&format!("/items/{film}/restrict"));
    legal
        .submit(form.assert_says("A.GPS"), "restrict", &[("kind", "non-duty"), ("reason", "误录")])
        .assert_says("涉密场所");
    let shown = run_for_json(world, &format!("--as inspector item show {log}"));
    assert_eq!((&shown["restriction"], &shown["recording_items"]), (&json!("suspected-secret"), &json!([film])));
    let told: Value =
        expect_json_array(&shown["restrictions"]).iter().map(|it| json!([it["set_on"], it["reason"]])).collect();
    assert_eq!(told, json!([[film, null], [film, null]]));
    let names_legal =
        |shown: &Value| expect_json_array(&shown["restrictions"]).iter().any(|it| it["set_by"] == "legal");
    assert!(names_legal(&run_for_json(world, &format!("--as secrecy item show {film}"))));
    assert!(!names_legal(&shown), "whoever gets no reason gets no author");
    a_reason_reaches_only_those_who_read_restricted_items(world, film, "涉密场所");

    legal.get("/").assert_says("仍需使用的，请重新申请").assert_says("本提示自行消失");
    legal.get("/requests/REQ-1").assert_says("仍需使用的，请重新申请");
    assert_eq!(run_for_json(world, "request list --state ended")[0]["state"], "ended");
    assert_eq!(run_for_json(world, "request list --state approved"), json!([]));
    assert!(
        !run_for_json(world, &format!("item explain {film}")).to_string().contains("REQ-1"),
        "the suspicion keeps it"
    );
    run_and_assert_says(world, &format!("item explain {other}"), &["request REQ-1 has ended", "it still keeps item"]);

    run_for_json(world, &format!("item restrict {other} --kind personal-information --reason 申请"));
    run_and_assert_says(
        world,
        "request submit --act copy --case K-1 --reason 诉讼",
        &[film, log, "state secret", "personal-information"],
    );
    assert_eq!(run_for_json(world, "request show REQ-2")["items"], json!([other]));
    world
        .logged_in_visitor("approver")
        .get("/requests/REQ-2/approve")
        .assert_says("REQ-2 中有限制处理")
        .assert_says("涉及个人信息");
    run_and_assert_says(world, "--as approver request approve REQ-2", &["personal-information"]);
    run_and_assert_says(
        world,
        &format!("copy-out REQ-2 --to {}", world.cluster.scratch_path("out").display()),
        &["personal-information"],
    );
}

#[test]
fn the_basis_of_a_state_secret_reaches_only_those_who_read_restricted_items() {
    let cluster = Cluster::start_new(crate::BINARY, Shape::three_nodes());
    let (_, sealed) = cluster.ingest_bytes("film", b"footage");
    let film = sealed["item"].as_str().expect("an id");
    let classify = ["--as", "legal", "item", "classify", film, "state-secret", "--basis"];
    cluster.run_expecting_success(&[&classify[..], &["雷达站的位置"]].concat());
    cluster.run_expecting_success(&["item", "restrict", film, "--kind", "suspected-secret", "--reason", "涉密"]);
    let keys = cluster.scratch_path("keys").display().to_string();
    cluster.run_expecting_success(&["secret", "key", "li", "--to", &keys]);
    let form = "--organ 保密局 --receiver 李四 --carrier JM-1 --executor archivist --basis 雷达站涉密";
    let propose = format!("--as legal secret propose {form} --receiver-key {keys}/li.pub --item {film}");
    cluster.run_expecting_success(&propose.split(' ').collect::<Vec<_>>());
    cluster.run_expecting_success(&["--as", "legal", "secret", "withdraw", "RMV-1", "--reason", "雷达站有误"]);
    cluster.run_expecting_success(&[&classify[..], &["雷达站已拆除", "--lift"]].concat());
    for (reader, count) in [("legal", 4), ("unit-head", 0), ("inspector", 0)] {
        for [noun, verb] in [["item", "history"], ["trail", "item"]] {
            let told = cluster.run_for_json(&["--as", reader, noun, verb, film]).to_string();
            assert_eq!(told.matches("雷达站").count().min(4), count, "{reader}: {noun} {verb}");
            assert!(
                count > 0 || !told.contains(&hex::encode("雷达站")),
                "{reader}: {noun} {verb} has the record's bytes"
            );
        }
    }
}

#[test]
fn what_is_typed_at_the_hand_out_of_a_restricted_film_reaches_only_those_who_read_its_words() {
    let profile = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../profiles/qidong-chengguan.toml");
    let cluster = Cluster::start_new(crate::BINARY, Shape { profile: Some(profile), ..Shape::three_nodes() });
    let run = |line: &str| cluster.run_for_json(&line.split_whitespace().collect::<Vec<_>>()).to_string();
    let [film, other] = ["film", "other"].map(|name| cluster.ingest_bytes(name, name.as_bytes()).1);
    let [film, other] = [&film, &other].map(|sealed| sealed["item"].as_str().expect("an id"));
    run(&format!("--as legal request submit --act copy --item {film} --item {other} --reason 附卷"));
    run("--as unit-head request approve REQ-1");
    let hidden = ["officers=秘甲", "recorder=秘乙", "place=秘地", "purpose_of_proof=秘事", "transcript=秘话"];
    let fields = [&hidden[..], &["production_method=复制", "format=MP4"]].concat().join(" --field ");
    run(&format!("--as u1-keeper copy-out REQ-1 --to {} --field {fields}", cluster.scratch_path("out").display()));
    run(&format!("--as legal item restrict {film} --kind suspected-secret --reason 涉密"));

    let readings = [
        format!("item history {film}"),
        format!("item history {other}"),
        format!("trail item {film}"),
        "trail person u1-keeper".to_owned(),
        "register uses --unit U1".to_owned(),
    ];
    for reading in readings {
        assert!(run(&format!("--as legal {reading}")).contains("秘话"), "{reading}");
        let told = run(&format!("--as inspector {reading}"));
        assert!(!told.contains('秘') && !told.contains(&hex::encode("秘")), "{reading}: {told}");
    }
}

fn a_reason_reaches_only_those_who_read_restricted_items(world: &World, film: &str, reason: &str) {
    for (reader, may_read) in [("legal", true), ("unit-head", false), ("inspector", false)] {
        for command in ["item show", "item history", "trail item"] {
            let told = run_for_json(world, &format!("--as {reader} {command} {film}")).to_string();
            assert_eq!(told.contains(reason), may_read, "{reader}: {command}");
            assert!(may_read || !told.contains(&hex::encode(reason)), "{reader}: {command} has the record's bytes");
        }
        let page = world.logged_in_visitor(reader).get(&format!("/items/{film}"));
        assert_eq!(page.assert_ok().html().contains(reason), may_read, "{reader}");
    }
}

fn a_dry_run_refuses_half_a_secret(world: &World, [film, log]: [&str; 2]) {
    let keys = world.cluster.scratch_path("keys").display().to_string();
    run_for_json(world, &format!("secret key li --to {keys}"));
    let form = "--organ 保密局 --receiver 李四 --carrier JM-1 --executor archivist --basis 审查意见";
    let propose = format!("secret propose --dry-run {form} --receiver-key {keys}/li.pub --item {film}");
    assert_eq!(run_for_json(world, &propose)[0]["eligible"], false);
    assert_eq!(run_for_json(world, &format!("{propose} --item {log}"))[0]["eligible"], true);
}

fn one_restriction_is_lifted_and_the_other_stays(world: &World, [film, log]: [&str; 2]) {
    assert!(!world.cluster.run(&["item", "unrestrict", film, "--reason", "哪一项"]).status.success());
    let lifted = run_for_json(world, &format!("item unrestrict {film} --kind non-duty --reason 有关"));
    let [secret] = expect_json_array(&lifted["restrictions"]) else { panic!("{lifted:#}") };
    run_for_json(world, &format!("item restrict {film} --kind personal-information --reason 申请"));
    let secrecy = world.logged_in_visitor("secrecy");
    let form = secrecy.get(&format!("/items/{film}/unrestrict"));
    let page = secrecy.submit(&form, "unrestrict", &[("record", &secret["record"].to_string()), ("reason", "不涉密")]);
    secrecy.submit(page.assert_ok(), "unrestrict", &[]).assert_ok().assert_says("限制处理：涉及个人信息");
    assert_eq!(lifted["also_items"], json!([]));
    assert_eq!(run_for_json(world, &format!("item unrestrict {film} --reason 办结"))["also_items"], json!([log]));
}

fn a_search_becomes_a_hold(world: &World, item: &str) {
    run_for_json(world, &format!("item label {item} party=鑫禾药房"));
    for (words, matched) in [("--text xinhe", 1), ("--party 鑫禾", 1), ("--place 鑫禾", 0)] {
        let counts = run_for_json(world, &format!("hold place H --authority 法院 --reason 诉讼 --dry-run {words}"));
        assert_eq!(counts["matched"], matched, "{words}");
    }
    for words in ["--label party=甲 --label party=乙", "--party 甲 --label party=乙"] {
        assert_refused_with(world, &format!("hold place H --authority 法院 --reason 诉讼 {words}"), "one value");
    }
    let preview = "--as unit-head hold place H --authority 法院 --reason 诉讼 --dry-run --unit U1";
    for (words, matched) in [("--text xinhe", 0), ("--party 鑫禾", 0), ("", 3)] {
        assert_eq!(run_for_json(world, &format!("{preview} {words}"))["matched"], matched, "restricted: {words}");
    }
    assert_refused_with(world, &format!("{preview} --from 2026-03-05 --to 2026-03-01"), "must end after it starts");
    let (legal, address) = (world.logged_in_visitor("legal"), "/holds/new?q=xinhe");
    assert!(legal.get("/items?q=xinhe").links().iter().any(|link| link == address));
    let counted =
        legal.submit(&legal.get(address), "/holds/new", &[("hold", "H"), ("authority", "法院"), ("reason", "诉讼")]);
    legal.submit(&counted, "/holds/new", &[]).assert_ok().assert_says("关键词：xinhe");
    assert_eq!(run_for_json(world, &format!("item show {item}"))["holds"], json!(["H"]));
    // The item is restricted, and the hold would tell which words it has.
    assert_eq!(run_for_json(world, &format!("--as unit-head item show {item}"))["holds"], json!(["*"]));
    run_and_assert_says(
        world,
        &format!("--as unit-head item explain {item}"),
        &["a hold stands over it that is not named to you"],
    );
    world.logged_in_visitor("unit-head").get(&format!("/items/{item}")).assert_says("名称不在本人权限内");
    for line in ["hold show H", "hold list"] {
        assert!(run_for_json(world, line).to_string().contains("xinhe"), "{line}");
        for reader in ["unit-head", "inspector"] {
            let shown = run_for_json(world, &format!("--as {reader} {line}")).to_string();
            assert!(shown.contains("法院") && !shown.contains("xinhe"), "{reader}: {shown}");
        }
    }
    world.logged_in_visitor("unit-head").get("/hold/H").assert_says("关键词：不予列明");
    legal.get(address).assert_says("不要写入涉密内容");
}

fn a_hold_that_names_no_unit_reaches_the_system_of_one(world: &World) {
    add_person(world, "cases", "--role system --unit U1");
    let feed = run_for_json(world, "--as cases event list");
    assert!(
        expect_json_array(&feed["events"]).iter().any(|it| it["kind"] == "held" && it["subject"] == "H"),
        "{feed:#}"
    );
    assert!(!feed.to_string().contains("xinhe"));
}

fn a_hold_lists_its_items_and_later_letters(world: &World, [film, log, other]: [&str; 3]) {
    let coverage = |who: &str| run_for_json(world, &format!("--as {who} hold show H"))["coverage"].take();
    assert_eq!(coverage("legal")["items"], json!([other]));
    assert_eq!(coverage("unit-head")["items"], json!([]), "it would tell the words of a restricted item");
    for _ in 0..2 {
        run_for_json(world, "hold place H --authority 法院 --document 法函2号 --reason 追加 --case K-1");
    }
    run_and_assert_says(world, "hold show H", &[film, log, other, "法函2号", "追加", "may see: 3", "item name"]);
    assert_eq!(expect_json_array(&coverage("legal")["widenings"]).len(), 1);
    world.logged_in_visitor("legal").get("/hold/H").assert_says("法函2号").assert_says("A.GPS");
}

fn an_open_question_is_no_term(world: &World, item: &str) {
    run_and_assert_says(world, &format!("item explain {item}"), &["while a question is open", "until it is decided"]);
    assert_eq!(
        run_for_json(world, &format!("disposal propose --dry-run --item {item}"))[0]["reasons"][0]["waits"],
        true
    );
    assert!(!run_for_json(world, "disposal propose --dry-run").to_string().contains(item));
    assert!(
        run_for_json(world, "item list --due-before 2099-01-01").to_string().contains(item),
        "its retention has ended"
    );
    world.logged_in_visitor("legal").get(&format!("/items/{item}")).assert_says("下列事项办结前不得销毁");
}

fn a_disposal_names_what_stays(world: &World, [film, log]: &[String; 2]) {
    let propose = format!("--as archivist disposal propose --item {film} --basis 到期");
    assert_eq!(run_for_json(world, &format!("{propose} --dry-run"))[0]["staying"][0]["item"], *log);
    assert_eq!(run_for_json(world, &format!("{propose} --item {log} --dry-run"))[0]["staying"], json!([]));
    run_for_json(world, &format!("item classify {film} trade-secret --basis 配方"));
    run_for_json(world, &format!("item restrict {film} --kind non-duty --reason 误录"));
    let protections = ["trade-secret", "non-duty"];
    run_and_assert_says(world, &format!("{propose} --dry-run"), &protections);
    run_and_assert_says(world, &propose, &[log, "not proposed"]);
    run_and_assert_says(world, "disposal show DSP-1", &protections);
    world.logged_in_visitor("legal").get("/disposals/DSP-1").assert_says("商业秘密");
    world.advance_clock_days(8);
    world
        .logged_in_visitor("legal")
        .get("/disposals/DSP-1/approve")
        .assert_says("有 1 件继续保存")
        .assert_says("B.GPS")
        .assert_says("DSP-1 中有限制处理");
    run_and_assert_says(
        world,
        "disposal approve DSP-1",
        &[log, "DSP-1 has restricted or classified items", "trade-secret"],
    );
    run_for_json(world, "--as head disposal approve DSP-1");
    run_for_json(world, "--as custodian disposal execute DSP-1 --supervisor inspector --supervisor unit-head");
    let succeeds = |line: &str| world.cluster.run(&line.split(' ').collect::<Vec<_>>()).status.success();
    wait_for("the erasure", || succeeds("--as inspector disposal sign DSP-1"));
    run_for_json(world, "--as unit-head disposal sign DSP-1");
    let certificate = world.cluster.scratch_path("DSP-1.certificate").display().to_string();
    wait_for("the certificate", || succeeds(&format!("disposal certificate DSP-1 --to {certificate}")));
    run_and_assert_says(world, &format!("verify {certificate}"), &["were not erased with them", log]);
    assert_eq!(
        run_for_json(world, &format!("verify {certificate}"))[0]["staying"],
        json!([{"item": log, "reason": "not-proposed"}])
    );
}

fn a_preview_counts_what_has_returned(world: &World, first: &str) {
    run_for_json(world, &format!("--as archivist disposal propose --item {first} --basis 到期"));
    world.advance_clock_days(8);
    run_for_json(world, "disposal approve DSP-2");
    run_for_json(world, "--as head disposal approve DSP-2");
    run_for_json(world, "--as custodian disposal execute DSP-2 --supervisor inspector --supervisor unit-head");
    let [sent, renamed] =
        ["2026-02-01.mp4", "renamed.mp4"].map(|name| world.cluster.scratch_path(name).display().to_string());
    std::fs::rename(&sent, &renamed).expect("renames");
    let times = "--recorded-start 2026-02-01T09:30:00 --recorded-end 2026-02-01T09:31:00";
    assert_refused_with(
        world,
        &format!("ingest {renamed} --device D1 --unit U1 {times} --state {sent}.state"),
        "`.receipt` file beside it, and upload it from a new state folder",
    );
    run_and_assert_says(
        world,
        &format!("hold place G --authority 法院 --reason 诉讼 --item {first}"),
        &["if that comes back"],
    );
    let returned = ingest_same_film_for_day(world, "2026-02-10");
    assert_ne!(returned, first);
    assert!(expect_json_array(&run_for_json(world, &format!("item show {returned}"))["holds"]).contains(&json!("G")));
    assert_eq!(
        run_for_json(world, "hold place R --authority 法院 --reason 诉讼 --dry-run --to 2026-02-02")["matched"],
        1
    );
}

/// Sends the same bytes each time, from a station that has never seen them.
fn ingest_same_film_for_day(world: &World, day: &str) -> String {
    let file = world.cluster.scratch_path(&format!("{day}.mp4")).display().to_string();
    std::fs::write(&file, strongroom_testkit::seeded_random_bytes(20_000, 2)).expect("writes");
    let times = format!("--recorded-start {day}T09:30:00 --recorded-end {day}T09:31:00");
    let sent = run_for_json(world, &format!("ingest {file} --device D1 --unit U1 {times} --state {file}.state"));
    sent[0]["item"].as_str().expect("an item").to_owned()
}

fn add_person(world: &World, name: &str, options: &str) {
    let dir = world.cluster.dir();
    run_and_assert_says(world, &format!("pki issue-client {name} --authorities {dir}/pki --to {dir}/identities"), &[]);
    run_for_json(world, &format!("principal register {name} --certificate {dir}/identities/{name}.pem {options}"));
}

fn ingest_film_with_log(world: &World, stem: &str) -> [String; 2] {
    ["MP4", "GPS"].map(|ending| world.ingest_small_file(&format!("{stem}.{ending}")))
}

/// The correction of an item's binding that is in force, and the one that is proposed.
fn in_force_and_proposed_corrections(world: &World, item: &str) -> Value {
    let bindings = run_for_json(world, "case items K-1");
    let binding = expect_json_array(&bindings).iter().find(|it| it["item"] == item).expect("bound");
    json!([binding["correction"], binding["proposed_correction"]])
}

fn expect_json_array(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

fn run_for_json(world: &World, line: &str) -> Value {
    world.cluster.run_for_json(&line.split_whitespace().collect::<Vec<_>>())
}

#[track_caller]
fn assert_refused_with(world: &World, line: &str, part: &str) {
    let output = world.cluster.run(&line.split_whitespace().collect::<Vec<_>>());
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && said.contains(part), "{line}: {said}");
}

#[track_caller]
fn run_and_assert_says(world: &World, line: &str, parts: &[&str]) {
    let output = world.cluster.run(&line.split_whitespace().collect::<Vec<_>>());
    let said = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert!(output.status.success() && parts.iter().all(|part| said.contains(part)), "{line}: {said}");
}
