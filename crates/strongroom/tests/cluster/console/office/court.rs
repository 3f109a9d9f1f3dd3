//! From a case to the court's package, and the views that approving and labelling bring with them.

use std::fs;
use std::process::Command;

use strongroom_testkit::wait_for;

use super::ingest;
use crate::console::world::World;

#[test]
fn a_whole_case_becomes_a_package_that_verifies_and_is_signed_for() {
    let world = World::up();
    let items = ["现场.mp4", "询问.mp4"].map(|name| ingest(&world, name, "--device D1"));
    let run = |words: &str| world.cluster.run_for_json(&words.split(' ').collect::<Vec<_>>());
    run("--as legal case open C-17 --unit U1 --title 占道经营");
    run(&format!("--as legal case bind C-17 --item {} --item {}", items[0], items[1]));
    let [legal, head, archivist] = ["legal", "head", "archivist"].map(|who| world.visitor_with_passkey(who));
    let asked = legal
        .open_tab("/case/C-17")
        .click_link("申请调取全案")
        .click_link("申请复制调取")
        .submit_only_form("reason=行政诉讼答辩");
    let request = &asked.assert_contains("现场.mp4").assert_contains("询问.mp4").page.path;
    archivist.open_tab(request).assert_lacks("制作证据材料包");
    head.open_tab(request).click_link("批准").sign();

    let files = archivist
        .open_tab(request)
        .click_link("制作证据材料包")
        .submit_only_form("field.purpose_of_proof=占道经营|field.witness=吴海")
        .page
        .path;
    wait_for("the package", || !archivist.get(&files).html().contains("id=\"progress\""));
    let ready = archivist.open_tab(&files);
    let zip =
        ready.assert_contains("尚未签收").page.links().into_iter().find(|link| link.ends_with(".zip")).expect("a zip");
    let whole = archivist.open_tab(&zip);
    let unpacked = world.cluster.scratch_path("unpacked").display().to_string();
    let unzip = Command::new("python3")
        .args(["-m", "zipfile", "-e", &whole.save_as_downloaded_file(&world), &unpacked])
        .status();
    assert!(unzip.expect("python3 runs").success());
    assert!(world.cluster.run_for_json(&["verify", &unpacked]).to_string().contains("REQ-1"));
    assert!(archivist.send("GET", &zip, &[("range", "bytes=1000-")], "").body == whole.page.body[1000..]);
    assert_ne!(world.logged_in_visitor("custodian").get(&zip).status, 200, "the files are their maker's");
    assert_eq!(archivist.get(&files.replace("files", "download?name=../pid")).status, 404);
    assert_eq!(archivist.open_tab(&files.replace("/files", "")).page.path, files, "no second use is spent");
    assert_eq!(run("--as legal request show REQ-1")["uses"], 1);

    fs::write(world.cluster.scratch_path("回执.pdf"), "%PDF-1.4 signed").expect("writes");
    let scan = world.cluster.scratch_path("回执.pdf");
    let scan = run(&format!("--as archivist form attach production-note REQ-1 {}", scan.display()));
    let scan = scan["item"].as_str().expect("an item");
    ready
        .click_link("登记签收")
        .submit_only_form(&format!("signer=书记员|scan={scan}"))
        .assert_contains("书记员")
        .assert_lacks("尚未签收");
    let dated = |days| format!("signer=书记员|scan={scan}|handed_over={}", super::date_in_days(&world, days));
    ready
        .click_link("登记签收")
        .submit_expecting_refusal(&dated(2), "移送时间不可能是")
        .submit_only_form(&dated(0))
        .assert_contains(" 移送");
    run(&format!("--as legal item classify {} trade-secret --basis 配方", items[0]));
    archivist.get(&zip).assert_says("密级");
    ready.submit_with_button("已全部下载，从控制台删除", "");
    assert_eq!(archivist.get(&zip).status, 404);

    let submitted = run("--as legal request submit --act copy --case C-17 --reason 二审");
    assert_eq!(submitted[0]["items"].as_array().map(Vec::len), Some(2));
}

#[test]
fn whoever_must_approve_sees_what_is_asked_for_while_it_waits_and_the_profile_allows_it() {
    let world = World::up();
    let [asked, other] = ["现场.mp4", "别处.mp4"].map(|name| ingest(&world, name, "--device D1"));
    let begin = |who: &str, item: &str, request: &str| {
        let visitor = world.logged_in_visitor(who);
        let form = visitor.get(&format!("/view/{item}?request={request}"));
        if form.status == 200 { visitor.submit(&form, "/view/", &[]) } else { form }
    };
    let request = world.cluster.submit_copy_request(&asked);
    let head = world.logged_in_visitor("head");
    let view = head.open_tab(&format!("/requests/{request}")).submit_with_button("连续查阅", "");
    view.assert_contains("本次查阅");
    assert!(world.acts_done_to_item(&asked).contains(&"view.begin head".to_owned()));
    assert_ne!(begin("head", &other, &request).status, 200, "only what is asked for");
    assert_ne!(begin("archivist", &asked, &request).status, 200, "only who must approve");
    world.cluster.run_expecting_success(&[
        "--as",
        "legal",
        "item",
        "classify",
        &other,
        "trade-secret",
        "--basis",
        "配方",
    ]);
    begin("head", &other, &world.cluster.submit_copy_request(&other)).assert_says("已定密级");
    world.cluster.run_expecting_success(&["--as", "head", "request", "approve", &request]);
    assert_ne!(head.get(&view.page.path).status, 200, "the view ends with the decision");
    assert_ne!(begin("head", &asked, &request).status, 200, "only while it waits");
    assert_eq!(world.cluster.run_for_json(&["--as", "legal", "request", "show", &request])["uses"], 0);
}

#[test]
fn an_officer_sees_their_upload_until_it_is_labelled_and_a_profile_forbids_other_duties() {
    let folder = tempfile::tempdir().expect("a folder");
    let dev = include_str!("../../../../../../profiles/dev.toml").replace(r#"roles = ["recorder", "#, "roles = [");
    let forbidding = "\n[duty-views]\nforbidden = [\"approving\"]\nrule = \"C5\"\narticle = \"审批人不得查阅\"\n";
    fs::write(folder.path().join("dev.toml"), dev + forbidding).expect("writes");
    let world = World::up_with_profile_and_options(Some(folder.path().join("dev.toml")), &[]);
    let own = ingest(&world, "本人.mp4", "--device D1 --as recorder");
    let other = ingest(&world, "他人.mp4", "--device D1");
    let recorder = world.logged_in_visitor("recorder");
    let view = |item: &str| recorder.open_tab(&format!("/view/{item}"));
    assert_eq!(view(&other).submit_checking_values_are_offered("</button>", "reason=标注").status, 403);
    view(&own)
        .submit_only_form("reason=标注")
        .submit_with_button("保存标注", "label.officer=甲|label.content=占道经营")
        .assert_lacks("保存标注");
    assert_eq!(view(&own).submit_checking_values_are_offered("</button>", "reason=再看").status, 403);

    let request = world.cluster.submit_copy_request(&own);
    world
        .logged_in_visitor("head")
        .open_tab(&format!("/view/{own}?request={request}"))
        .submit_expecting_refusal("", "不允许因");
    assert!(
        !world
            .logged_in_visitor("head")
            .get(&format!("/requests/{request}/approve"))
            .assert_ok()
            .html()
            .contains("<canvas")
    );
}
