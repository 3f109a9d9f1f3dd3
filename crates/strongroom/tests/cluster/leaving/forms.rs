//! Every form, filled from a cluster by the command line and read back from its PDF. `STRONGROOM_FORMS=DIR` keeps them.

use std::cell::RefCell;
use std::io::Read as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::{env, fs};

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use crate::BINARY;

const CASE: &str = "启城罚〔2026〕17号";

#[test]
fn every_form_is_filled_from_the_records() {
    let profile = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../profiles/qidong-chengguan.toml");
    let shape = Shape { nodes: 3, scheme: "2+1", profile: Some(profile), ..Shape::default() };
    let office = Office { cluster: Cluster::start_new(BINARY, shape), printed: RefCell::default() };
    let items = check_field_work_forms(&office);
    check_case_forms(&office, &items);
    check_copy_forms(&office, &items);
    check_other_office_forms(&office, &items);
    check_device_forms(&office);
    check_inspection_forms(&office, &items[0].0);
    check_disposal_forms(&office);
    for form in office.run_for_json("form list").as_array().expect("a list") {
        assert!(office.printed.borrow().iter().any(|kind| form["kind"] == **kind), "{form} was not printed");
    }
    check_forms_of_restricted_film(&office);
    check_revoked_approver_forms(&office);
}

/// Id and SHA-256.
type Item = (String, String);

/// R-000-13, R-000-16, R-000-20.
fn check_field_work_forms(office: &Office) -> [Item; 2] {
    office.run_for_json("device add DSJ-017 --unit U1 --type bwc --model 警翼G7 --asset 0042");
    office.run_for_json("device issue DSJ-017 --to recorder --accessories 充电座");
    office.run_for_json("--as recorder device accept DSJ-017");
    office.run_for_json("device dock-check DSJ-017 --offset-ms 90000 --un-ingested 0");
    for activity in ["A-1", "A-2"] {
        office.run_for_json(&format!(
            "activity open {activity} --unit U1 --kind site_inspection --officer 陈志远:ZF001 --officer 林晓梅:ZF002 \
             --place 人民中路88号 --party 鑫禾商行 --matter 占道经营 --started 2026-03-01T09:00"
        ));
        office.run_for_json(&format!("activity end {activity} --at 2026-03-01T10:00"));
    }
    let second = office.ingest(2, "09:41:30", "10:01:30", "--activity A-1 --label record_item=询问笔录");
    let first =
        office.ingest(1, "09:01:30", "09:21:30", "--activity A-1 --label content=现场勘验 --label sha256=forged");
    // A blank label hides nothing that the activity says.
    office.run_for_json(&format!("item label {} record_item=", first.0));
    office.assert_form_refused("archive-entry U1 --month 2026-03", "摄录内容 content.2");
    office.run_for_json(&format!("item label {} content=询问当事人", second.0));
    office.fill_form_and_assert_text(
        "archive-entry U1 --month 2026-03",
        "陈志远（ZF001） 09:00:00（推算） 询问当事人 共2项",
    );
    office.fill_form_and_assert_text("archive-entry U1 --month 2026-04", "2026-04-30 共0项");
    office.assert_form_refused("interruption-record A-1", "record it first");
    office.run_for_json("activity exempt A-2 --cause evidence_need --text 暗访取证 --legal-basis 第十六条 --consented-by 周立 --office on_scene");
    office.fill_form_and_assert_text(
        "exemption-record A-2 --field 报告领导=王建国",
        "取证需要：暗访取证 周立 现场负责人 王建国※",
    );
    [first, second]
}

/// R-003-5c, R-003-5d.
fn check_case_forms(office: &Office, [first, second]: &[Item; 2]) {
    office.run_for_json(&format!("case open {CASE} --unit U1 --title 鑫禾商行占道经营案"));
    office.run_for_json(&format!("case bind {CASE} --item {} --item {}", second.0, first.0));
    office.fill_form_and_assert_text(&format!("matters-list {CASE} --draft"), "草稿 录像有间断");
    office.run_for_json(&format!(
        "activity interruption A-1 --from 2026-03-01T09:20 --to 2026-03-01T09:40 --cause battery_low --text 更换电池 \
         --voice-note {}@2.5 --reported-to 周立",
        second.0
    ));
    office.fill_form_and_assert_text(
        "interruption-record A-1 --field kept_by=赵敏",
        "中断记录书面说明 电量不足 更换电池 00:00:02 周立",
    );

    let scan = office.cluster.scratch_path("scan.pdf");
    fs::write(&scan, seeded_random_bytes(1000, 9)).expect("writes");
    let attached = office.run_for_json(&format!("form attach 事项清单 {CASE} {} --case {CASE}", scan.display()));
    assert_eq!(office.run_for_json("item search 签字件")[0]["item"], attached["item"]);
    assert!(
        office
            .run_for_json(&format!("item explain {}", expect_json_string(&attached["item"])))
            .to_string()
            .contains(CASE)
    );

    let list = format!("matters-list {CASE} --field 执法类别=行政处罚");
    let pdf = office.fill_form_and_assert_text(
        &list,
        "1行政处罚※占道经营开展现场检查 2行政处罚※占道经营询问笔录 有中断，已说明 共2项",
    );
    assert!(pdf == office.fill_form_and_assert_text(&list, ""), "the same records give the same bytes");
    let review = format!(
        "review-sheet {CASE} --field reviewer=孙悦 --field reviewed_at=2026-03-05 --field opinion=补正 \
         --field review_complete=是 --field review_standard.1=是"
    );
    office.assert_form_refused(&review, "是否规范 review_standard.2");
    office
        .fill_form_and_assert_text(&format!("{review} --field review_standard.2=否"), "是※是※ 是※否※ 案审人员（签名）");
}

/// R-000-22, R-000-23, R-003-6c.
fn check_copy_forms(office: &Office, [first, second]: &[Item; 2]) {
    let dir = office.cluster.dir();
    office.run_for_json(&format!("pki issue-client 赵敏 --authorities {dir}/pki --to {dir}/identities"));
    office.run_for_json(&format!(
        "principal register 赵敏 --certificate {dir}/identities/赵敏.pem --role custodian --unit U1"
    ));
    office.run_for_json(&format!("request submit --act copy --item {} --item {} --reason 刻盘附卷", second.0, first.0));
    office.fill_form_and_assert_text(
        "retrieval-slip REQ-1",
        "待审批 尚未批准 尚未提供 使用部门主要负责人（签名） 使用部门保管人（签名）",
    );
    office.assert_form_refused("retrieval-slip REQ-1 --field approvals=局长", "cannot be typed");
    office.assert_form_refused("production-note REQ-1", "制作时间 produced_at");
    office.run_for_json("--as unit-head request approve REQ-1");
    let unfilled =
        format!("--as 赵敏 --lang zh copy-out REQ-1 --to {}", office.cluster.scratch_path("unfilled").display());
    let asked = String::from_utf8(office.cluster.run(&words(&unfilled)).stderr).expect("text");
    assert!(asked.contains("制作方法、证明对象、声音内容的文字记录"), "{asked}");
    office.run_for_json(&format!(
        "--as 赵敏 copy-out REQ-1 --to {} --field 制作方法=自存储系统复制后刻录光盘 \
         --field purpose_of_proof=当事人占用人行道摆放货物的事实 --field 声音内容的文字记录=见询问笔录",
        office.cluster.scratch_path("copy").display()
    ));
    office.fill_form_and_assert_text("retrieval-slip REQ-1", "unit-head（ 赵敏 已批准并使用");
    office.fill_form_and_assert_text(
        "production-note REQ-1",
        &format!("{CASE} 摆放货物的事实 见询问笔录 赵敏 公章 {}", first.1),
    );
    office.assert_form_refused("extraction-list REQ-1", "witness");
    office.fill_form_and_assert_text(
        "extraction-list REQ-1 --field witness=吴海",
        &format!("VID_0001.mp4 50000 原始记录 {}", second.1),
    );
    office.fill_form_and_assert_text(
        "disc-record REQ-1",
        "警翼G7 00:20:00 陈志远（签名） 林晓梅（签名） 使用部门室主要负责人（签名）",
    );
    office.fill_form_and_assert_text(
        &format!("disc-label REQ-1 --field digest={}", first.1),
        &format!("{CASE} 1–2 1/1 {}", first.1),
    );
    let vtt = office.cluster.scratch_path("words.vtt").display().to_string();
    fs::write(&vtt, "WEBVTT\n\n00:01.000 --> 00:03.000\n<v 当事人>货是我放的\n").expect("writes");
    let made = office.run_for_json(&format!(
        "--as 赵敏 derive import {vtt} --from {} --request REQ-1 --method transcript --tool 记事本",
        first.0
    ));
    office.fill_form_and_assert_text(
        &format!("transcript {}={vtt}", expect_json_string(&made[0]["item"])),
        "当事人 货是我放的 00:00:03 记事本",
    );
    office.assert_form_refused(&format!("transcript {}={vtt}", first.0), "very file");
    office.assert_form_refused("publish-approval REQ-1", "is not a request for");
    office.assert_form_refused("transfer-letter REQ-1", "包校验值 digest");

    let mut without = office.cluster.build_command(&["form", "fill", "disc-record", "REQ-1"]);
    let told = without.env("STRONGROOM_TYPST", "/nowhere").output().expect("runs").stderr;
    assert!(String::from_utf8_lossy(&told).contains("bootstrap.sh --forms"));
    let own = office.cluster.scratch_path("templates");
    let export = format!("form templates --to {}", own.display());
    office.run_for_json(&export);
    fs::write(own.join("form.typ"), "#import \"parts.typ\": *\n#show: paper\n本局专用#value(\"case_no\")")
        .expect("writes");
    office.fill_form_and_assert_text(
        &format!("disc-record REQ-1 --templates {}", own.display()),
        &format!("本局专用{CASE}"),
    );
    assert!(office.cluster.run_expecting_failure(1, &words(&export)).contains("exists with other contents"));
}

/// R-000-25a, R-000-25b, R-004-17.
fn check_other_office_forms(office: &Office, [(item, sha256), _]: &[Item; 2]) {
    let court = format!(
        "--item {item} --reason 行政诉讼举证 --field recipient_kind=court --field letter_no=法函12号 --field agent_id=0312"
    );
    office.run_for_json(&format!(
        "request submit --act transfer {court} --field receiving_org=启东市人民法院 --field receiver=郑书记员"
    ));
    let early = format!("--as 赵敏 package make REQ-2 --to {}", office.cluster.scratch_path("early").display());
    assert!(office.cluster.run_expecting_failure(2, &words(&early)).contains("证明对象 purpose_of_proof"));
    office.run_for_json("--as head request approve REQ-2");
    let made = office.run_for_json(&format!(
        "--as 赵敏 package make REQ-2 --to {} --field purpose_of_proof=占道经营 --field witness=吴海",
        office.cluster.scratch_path("package").display()
    ));
    let digest = expect_json_string(&office.run_for_json("package list")[0]["digest"]);
    assert!(made.to_string().contains(&digest));
    let slip = office.fill_form_and_assert_text("retrieval-slip REQ-2 --draft", "占道经营");
    assert!(!pdf_text_without_spaces(&slip).contains("鑫禾商行"), "a package names no party");
    let awaits_receipt = || office.run_for_json("--as 赵敏 inbox").to_string().contains("file-receipt");
    assert!(awaits_receipt());
    let deep = office.cluster.scratch_path("discs/2026/court");
    fs::create_dir_all(&deep)
        .and_then(|()| fs::rename(office.cluster.scratch_path("package"), deep.join("1")))
        .expect("moves");
    assert_eq!(
        office.run_for_json(&format!("verify {}", office.cluster.scratch_path("discs").display()))[0]["digest"],
        *digest
    );
    office.fill_form_and_assert_text(
        "transfer-register U1",
        &format!("启东市人民法院郑书记员行政诉讼举证 {digest} 未登记 共1项"),
    );
    let (scan, now) = (
        office.cluster.scratch_path("receipt.pdf"),
        expect_json_string(&office.run_for_json("--as legal principal whoami")["now"]),
    );
    fs::write(&scan, seeded_random_bytes(1000, 7)).expect("writes");
    office.run_for_json(&format!(
        "package receive {} --digest {digest} --signer 门卫 --handed-over {now:.10}",
        scan.display()
    ));
    office.fill_form_and_assert_text("transfer-register U1", &format!("启东市人民法院郑书记员 {now:.10}head 门卫签收"));
    assert!(!awaits_receipt());
    assert!(office.run_for_json("--as legal register uses").to_string().contains(&format!("{now:.10}T00:00:00")));
    let typed = format!("--field package_no=REQ-2 --field digest={digest} --field policy_fingerprint={sha256}");
    office.fill_form_and_assert_text(
        &format!("transfer-letter REQ-2 {typed}"),
        &format!("启东市人民法院： 法函12号 {digest} 公章 回执"),
    );

    office.run_for_json(&format!(
        "request submit --act view {court} --field purpose=judicial --field viewer_org=市法院 --field viewer=钱法官"
    ));
    office.run_for_json("--as head request approve REQ-3");
    // It prints an address once the view is recorded, and serves it until it is ended.
    let mut view = office.cluster.build_command(&["--as", "赵敏", "view", "REQ-3", item]);
    let mut view = view.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("runs");
    let printed = view.stdout.as_mut().expect("a pipe").read_exact(&mut [0]);
    view.kill().expect("ends");
    view.wait().expect("has ended");
    printed.expect("the view began");
    office.fill_form_and_assert_text("view-register U1", "市法院钱法官行政诉讼举证 现场勘验head赵敏 共1项");
    // As in the command's help. This profile has two registers whose titles begin with 查阅登记.
    assert!(
        office
            .run_for_json("--as legal register uses --register view_register --unit U1")
            .to_string()
            .contains("钱法官")
    );

    let file = office.cluster.scratch_path("masked.mp4");
    fs::write(&file, seeded_random_bytes(1000, 8)).expect("writes");
    let import = format!("derive import {} --from {item} --request REQ-1 --method masked --tool blur", file.display());
    let masked = expect_json_string(&office.run_for_json(&format!("--as 赵敏 {import}"))[0]["item"]);
    office.run_for_json(&format!(
        "request submit --act publish --item {masked} --reason 普法宣传 --field recipient_kind=society \
         --field channel=政务公众号 --field clearance=不涉密"
    ));
    office.fill_form_and_assert_text(
        "publish-approval REQ-4",
        &format!("普法宣传 政务公众号 不涉密 尚未批准 派生资料（遮挡处理件），源自{item:.8}"),
    );
}

/// R-001-9, R-001-16.
fn check_device_forms(office: &Office) {
    office.run_for_json("--as recorder device report-fault DSJ-017 --fault 镜头破损 --reported-to 周立");
    office.run_for_json("--as unit-head device confirm-fault DSJ-017");
    office.fill_form_and_assert_text(
        "device-ledger DSJ-017 --field custodian=赵敏",
        "0042 90000毫秒 现存2件 配件：充电座 故障：镜头破损",
    );
    office.fill_form_and_assert_text("fault-register DSJ-017", "镜头破损 确认故障（unit-head） 未送修");

    office.run_for_json("--as security unit add U2 --name 二中队 --profile qidong-chengguan");
    office.run_for_json("device add DSJ-018 --unit U1 --type bwc --model 警翼G7");
    office.run_for_json("--as custodian device move DSJ-018 --to U2 --reason 支援夜市整治");
    for line in ["device ledger DSJ-018", "--as unit-head inbox"] {
        assert!(office.run_for_json(line).to_string().contains("支援夜市整治"), "{line}");
    }
}

/// R-000-27.
fn check_inspection_forms(office: &Office, item: &str) {
    let record =
        office.run_for_json(&format!("inspection target --item {item} --complaint 12345 --reason 投诉"))["record"]
            .clone();
    office.assert_form_refused(&format!("inspection-sheet #{record}"), "各项结果 results.1");
    let result = format!(
        "inspection result #{record} --item {item} --problem 未出示证件 --report-period 第3期 --head recorded=met \
         --head uninterrupted=met --head handling=met --head devices=met --head"
    );
    office.cluster.run_expecting_success(&[words(&result), vec!["conduct=not met"]].concat());
    let expected = "指名检查 鑫禾商行 行为是否规范：不符合 保管维护情况：符合 未出示证件 共1页";
    office.fill_form_and_assert_text(&format!("inspection-sheet #{record}"), expected);
}

fn check_disposal_forms(office: &Office) {
    let [gone, held] = [3, 4].map(|number| office.ingest(number, "11:00:00", "11:10:00", ""));
    let asked = office.run_for_json(&format!("request submit --act copy --item {} --reason 附卷", gone.0));
    let request = expect_json_string(&asked["request"]);
    office.run_for_json(&format!("request withdraw {request} --reason 不再需要"));
    let record =
        office.run_for_json(&format!("inspection target --item {} --complaint 12346 --reason 投诉", gone.0))["record"]
            .clone();
    let due = format!("{:.10}", expect_json_string(&office.run_for_json("--as legal principal whoami")["now"]));
    let result = format!(
        "inspection result #{record} --item {} --problem 未告知权利 --report-period 第3期 --measure 培训 --responsible recorder \
         --due {due} --head recorded=met --head uninterrupted=met --head handling=met --head devices=met --head",
        gone.0
    );
    office.cluster.run_expecting_success(&[words(&result), vec!["conduct=not met"]].concat());
    office.fill_form_and_assert_text(&format!("inspection-sheet #{record}"), &format!("期限：{due}结果 共1页"));
    office.run_for_json("cluster advance-clock --days 200 --reason test");
    let listed = office.run_for_json("item due");
    let unrectified = listed.as_array().expect("a list").iter().filter(|due| !due["rectify_by"].is_null());
    assert_eq!(unrectified.map(|due| expect_json_string(&due["item"])).collect::<Vec<_>>(), [gone.0.as_str()]);
    office.run_for_json(&format!(
        "--as archivist disposal propose --item {} --item {} --basis 保存期限已满",
        gone.0, held.0
    ));
    office.run_for_json("cluster advance-clock --days 8 --reason test");
    office.run_for_json("--as legal disposal approve DSP-1");
    office.run_for_json("--as head disposal approve DSP-1");
    office.run_for_json(&format!(
        "hold place 鑫禾复议 --authority 市司法局 --document 司函3号 --reason 申请复议 --item {}",
        held.0
    ));
    office.fill_form_and_assert_text("hold-order 鑫禾复议", "市司法局 司函3号 资料1件 至解除时止");
    office.run_for_json(&format!(
        "--as custodian hold place 鑫禾复议 --authority 市司法局 --document 司函4号 --reason 补充调查 --item {}",
        held.0
    ));
    office.fill_form_and_assert_text(
        "hold-order 鑫禾复议",
        "司函3号、司函4号 申请复议 追加：补充调查（司函4号，custodian",
    );
    office.fill_form_and_assert_text(
        "disposal-approval DSP-1",
        "保存期限已满 未标注的录像 尚未整改 无暂缓销毁 不得销毁，暂缓销毁中：鑫禾复议 监销人（二）",
    );
    office.run_for_json("--as custodian disposal execute DSP-1 --supervisor inspector --supervisor unit-head");
    office.assert_form_refused("disposal-certificate DSP-1", "监销人签署 signed");
    wait_for("the erasure", || office.cluster.run(&words("--as inspector disposal sign DSP-1")).status.success());
    office.run_for_json("--as unit-head disposal sign DSP-1");
    office.fill_form_and_assert_text(
        "disposal-certificate DSP-1",
        &format!("销毁1件，移出1件 {}已销毁 {}已移出批次", gone.1, held.1),
    );
    for who in ["legal", "head"] {
        office.run_for_json(&format!("--as {who} hold release 鑫禾复议 --reason 复议终结"));
    }
    office.assert_form_refused("hold-order 鑫禾复议", "解除来函");

    assert_eq!(office.run_for_json(&format!("request show {request}"))["unit"], "U1");
    office.fill_form_and_assert_text(&format!("retrieval-slip {request} --draft"), "已销毁或移出的资料列于末尾");
    office.run_for_json(&format!(
        "hold place 补正 --authority 市司法局 --document 司函5号 --reason 复查 --item {}",
        gone.0
    ));
    office.fill_form_and_assert_text("hold-order 补正", "已销毁或移出的资料1件");
    assert_eq!(office.run_for_json("hold show 补正")["coverage"]["gone_item_count"], 1);

    let again = format!("ingest {} --device D1 --unit U1", office.cluster.scratch_path("VID_0003.mp4").display());
    let output = office.cluster.run(&words(&again));
    let said = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert!(said.contains("not sent again") && !said.contains("in the cluster already"), "{said}");

    // What was disposed of comes back twice, and a log comes.
    let send = |name: &str, content: &[u8], more: &str| {
        let file = office.cluster.scratch_path(name);
        fs::write(&file, content).expect("writes");
        let times = "--recorded-start 2026-03-01T11:00:00 --recorded-end 2026-03-01T11:10:00";
        // Each is sent from a station that does not remember the bytes.
        let line = format!("ingest {0} --state {0}.state --device DSJ-017 --unit U1 {times} {more}", file.display());
        expect_json_string(&office.run_for_json(&line)[0]["item"])
    };
    for (name, more) in [("back.mp4", ""), ("again.mp4", "--label content=再次导入")] {
        let back = send(name, &seeded_random_bytes(50_000, 3), more);
        assert_eq!(office.run_for_json(&format!("item show {back}"))["quarantined"], true, "{name}");
    }
    let log = send("VID_0004.log", b"11:00:00 REC\n", "");
    office.run_for_json(&format!("item label {} content=巡查", held.0));
    office.fill_form_and_assert_text(
        "archive-entry U1 --month 2026-03 --field officer.3=陈志远",
        "巡查 共3项 另有2件资料销毁后再次出现",
    );
    assert!(office.run_for_json("item search VID_0004.log").to_string().contains(&log));
}

/// The head of the unit signs the disc record, and may not read the words of a restricted film.
fn check_forms_of_restricted_film(office: &Office) {
    let (item, _) = office.ingest(6, "13:00:00", "13:10:00", "--label recorder=王甲 --label place=中山路");
    office.run_for_json(&format!("item restrict {item} --kind personal-information --reason 申请"));
    let asked = office.run_for_json(&format!("request submit --act copy --item {item} --reason 附卷"));
    let line = format!("disc-record {}", expect_json_string(&asked["request"]));
    let pdf = office.fill_form_and_assert_text(&format!("{line} --as unit-head"), "不予显示");
    let shown = pdf_text_without_spaces(&pdf);
    assert!(["未登记", "王甲", "中山路"].iter().all(|word| !shown.contains(word)), "{shown}");
    assert!(shown.contains("案号不予显示"), "{shown}");

    // A film that lacks its place joins it in a case.
    let (other, _) = office.ingest(7, "14:00:00", "14:10:00", "--label recorder=李乙 --label officers=李乙");
    office.run_for_json("case open C-7 --unit U1 --title 占道经营案");
    office.run_for_json(&format!("case bind C-7 --item {item} --item {other}"));
    let asked = office.run_for_json(&format!("request submit --act copy --item {item} --item {other} --reason 附卷"));
    let line = format!("disc-record {} --as unit-head --field place=解放路", expect_json_string(&asked["request"]));
    let shown = pdf_text_without_spaces(&office.fill_form_and_assert_text(&line, "案号C-7"));
    assert_eq!(shown.matches("解放路").count(), 1, "the restricted film has a place of its own: {shown}");

    office.run_for_json(&format!("item label {other} record_item=现场检查"));
    let slip = format!("retrieval-slip {} --draft --as unit-head", expect_json_string(&asked["request"]));
    let shown = pdf_text_without_spaces(&office.fill_form_and_assert_text(&slip, "现场检查"));
    assert!(!shown.contains("未标注"), "{shown}");
}

fn check_revoked_approver_forms(office: &Office) {
    let (item, _) = office.ingest(5, "12:00:00", "12:10:00", "");
    office.run_for_json("cluster advance-clock --days 200 --reason test");
    office.run_for_json(&format!("--as archivist disposal propose --item {item} --basis 保存期限已满"));
    office.run_for_json("cluster advance-clock --days 8 --reason test");
    office.run_for_json("--as legal disposal approve DSP-2");
    office.run_for_json(&format!("--as legal item classify {item} state-secret --basis 涉密"));
    let shown = office.run_for_json("--as legal disposal show DSP-2").to_string();
    assert!(shown.contains("after its disposal was proposed"), "{shown}");
    office.fill_form_and_assert_text("disposal-approval DSP-2", "【国家秘密】 执行时将移出批次");
    office.run_for_json("--as security principal revoke legal --reason 密钥被盗");
    for line in ["disposal show DSP-2", "disposal list"] {
        let shown = office.run_for_json(&format!("--as archivist {line}")).to_string();
        assert!(shown.contains("the approval of legal no longer counts"), "{line}: {shown}");
    }
}

struct Office {
    cluster: Cluster,
    printed: RefCell<Vec<String>>,
}

impl Office {
    fn run_for_json(&self, line: &str) -> Value {
        self.cluster.run_for_json(&words(line))
    }

    fn ingest(&self, number: u64, start: &str, end: &str, more: &str) -> Item {
        let file = self.cluster.scratch_path(&format!("VID_{number:04}.mp4"));
        fs::write(&file, seeded_random_bytes(50_000, number)).expect("writes");
        let times = format!("--recorded-start 2026-03-01T{start} --recorded-end 2026-03-01T{end}");
        let done = self.run_for_json(&format!("ingest {} --device DSJ-017 --unit U1 {times} {more}", file.display()));
        (expect_json_string(&done[0]["item"]), expect_json_string(&done[0]["sha256"]))
    }

    /// Fills a form, whose PDF must have each of the words.
    #[track_caller]
    fn fill_form_and_assert_text(&self, line: &str, expected: &str) -> Vec<u8> {
        let mut printed = self.printed.borrow_mut();
        let folder = env::var_os("STRONGROOM_FORMS").map_or_else(|| self.cluster.scratch_path("forms"), PathBuf::from);
        let files = self.run_for_json(&format!("form fill {line} --to {}/{:02}", folder.display(), printed.len()));
        let [pdf, csv, json] = [0, 1, 2].map(|index| expect_json_string(&files[index]["file"]));
        let pdf = fs::read(pdf).expect("reads");
        let shown = pdf_text_without_spaces(&pdf);
        for word in words(expected).into_iter().chain(["试验集群"]) {
            assert!(shown.contains(word), "{line}: no {word} in {shown}");
        }
        let form: Value = serde_json::from_slice(&fs::read(json).expect("reads")).expect("JSON");
        assert!(
            fs::read_to_string(csv)
                .expect("reads")
                .starts_with(&format!("\u{feff}{},", expect_json_string(&form["title"])))
        );
        assert_eq!(shown.contains("草稿"), line.contains("--draft"));
        printed.push(expect_json_string(&form["kind"]));
        pdf
    }

    #[track_caller]
    fn assert_form_refused(&self, line: &str, expected: &str) {
        let folder = self.cluster.scratch_path("refused");
        let said =
            self.cluster.run_expecting_failure(2, &words(&format!("form fill {line} --to {}", folder.display())));
        assert!(said.contains(expected) && !folder.exists(), "{line}: {said}");
    }
}

/// Without white space.
fn pdf_text_without_spaces(pdf: &[u8]) -> String {
    let file = tempfile::NamedTempFile::new().expect("a file");
    fs::write(&file, pdf).expect("writes");
    let read = Command::new("pdftotext").arg("-raw").arg(file.path()).arg("-").output();
    words(&String::from_utf8_lossy(&read.expect("run scripts/bootstrap.sh --test").stdout)).concat()
}

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

fn expect_json_string(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("{value} is no text")).to_owned()
}
