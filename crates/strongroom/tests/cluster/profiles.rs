//! Three agencies under three regulations in one real cluster: each act goes the way of its own text, and a new version
//! of a profile goes the way of all of them.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes};

use crate::BINARY;

/// Exit code of what the rules refuse.
const REFUSED: i32 = 3;
const TRANSFER: [&str; 12] = [
    "--reason",
    "移送法院",
    "--field",
    "recipient_kind=court",
    "--field",
    "agent_id=110",
    "--field",
    "letter_no=法函7号",
    "--field",
    "receiving_org=人民法院",
    "--field",
    "receiver=李四",
];

fn profile_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../profiles").join(name)
}

/// A certificate for somebody of one unit, registered and usable by `--as`.
fn register_principal(cluster: &Cluster, name: &str, role: &str, unit: &str) {
    let (authorities, to) =
        (cluster.file_path("pki").display().to_string(), cluster.file_path("identities").display().to_string());
    cluster.run_expecting_success(&["pki", "issue-client", name, "--authorities", &authorities, "--to", &to]);
    let certificate = cluster.file_path(&format!("identities/{name}.pem")).display().to_string();
    cluster.run_expecting_success(&[
        "principal",
        "register",
        name,
        "--certificate",
        &certificate,
        "--role",
        role,
        "--unit",
        unit,
    ]);
    let context = cluster.file_path("context.toml");
    let text = fs::read_to_string(&context).expect("reads");
    let files = format!("certificate = \"identities/{name}.pem\"\nkey = \"identities/{name}.key\"\n");
    fs::write(&context, format!("{text}\n[identities.{name}]\n{files}")).expect("writes");
}

/// Ingests an original of a unit; answers its item.
fn ingest(cluster: &Cluster, station: &str, unit: &str, seed: u64) -> String {
    let file = cluster.scratch_path(&format!("original-{seed}"));
    fs::write(&file, seeded_random_bytes(5000, seed)).expect("writes");
    let file = file.display().to_string();
    let times = ["--recorded-start", "2026-03-01T09:30:00+08:00", "--recorded-end", "2026-03-01T09:31:00"];
    let camera = format!("camera-{seed}");
    cluster.run_expecting_success(&["--as", "custodian", "device", "add", &camera, "--unit", unit, "--type", "bwc"]);
    let words = [&["--as", station, "ingest", &file, "--device", &camera, "--unit", unit], &times[..]].concat();
    cluster.run_for_json(&words)[0]["item"].as_str().expect("an item").to_owned()
}

fn str_field<'a>(value: &'a Value, name: &str) -> &'a str {
    value[name].as_str().unwrap_or_else(|| panic!("{name} of {value}"))
}

#[test]
fn agencies_with_their_own_regulations_live_in_one_cluster() {
    let shape = Shape {
        nodes: 3,
        storage_nodes: 0,
        districts: 3,
        scheme: "1+2",
        further_profiles: vec![profile_path("qidong-chengguan.toml"), profile_path("renfang.toml")],
        profile: Some(profile_path("dev.toml")),
    };
    let cluster = Cluster::start_new(BINARY, shape);
    let units = cluster.run_for_json(&["unit", "list"]);
    let units: Vec<_> = units.as_array().expect("units").iter().map(|unit| str_field(unit, "profile")).collect();
    assert_eq!(units, ["dev", "qidong-chengguan", "renfang"]);
    for (name, role, unit) in
        [("station-q", "station", "U2"), ("keeper-q", "custodian", "U2"), ("station-r", "station", "U3")]
    {
        register_principal(&cluster, name, role, unit);
    }

    a_transfer_goes_the_way_of_its_article(&cluster);
    what_a_text_leaves_open_is_refused(&cluster);
    a_version_is_previewed_proposed_approved_and_withdrawn(&cluster);
    mistakes_are_told_by_line(&cluster);
}

fn a_transfer_goes_the_way_of_its_article(cluster: &Cluster) {
    let item = ingest(cluster, "station-q", "U2", 1);
    let submit = |pairs: &[&str]| -> Value {
        cluster.run_for_json(
            &[&["--as", "legal", "request", "submit", "--act", "transfer", "--item", &item], pairs].concat(),
        )
    };
    let request = submit(&TRANSFER);
    assert_eq!(request["missing"], serde_json::json!(["approval by head"]));
    let request = str_field(&request, "request");
    let to = cluster.scratch_path("transfer").display().to_string();
    let copy_out = |who: &'static str| vec!["--as", who, "copy-out", request, "--to", &to];
    let said = cluster.run_expecting_failure(REFUSED, &copy_out("keeper-q"));
    assert!(said.contains("R-000-25b"), "{said}");
    cluster.run_expecting_success(&["--as", "head", "request", "approve", request]);
    // The keeper of the whole agency is not of the unit that owns the footage.
    let said = cluster.run_expecting_failure(REFUSED, &copy_out("custodian"));
    assert!(said.contains("R-000-25b") && said.contains("U2"), "{said}");
    cluster.run_expecting_success(&copy_out("keeper-q"));
    // Without the receiver the register is not complete, and no byte leaves.
    let request = submit(&TRANSFER[..10]);
    assert_eq!(request["missing"], serde_json::json!(["approval by head"]));
    assert_eq!(request["to_register"], serde_json::json!(["receiver"]));
    let request = str_field(&request, "request");
    cluster.run_expecting_success(&["--as", "head", "request", "approve", request]);
    let other = cluster.scratch_path("unregistered");
    let said = cluster
        .run_expecting_failure(2, &["--as", "keeper-q", "copy-out", request, "--to", &other.display().to_string()]);
    assert!(said.contains("transfer_register") && said.contains("receiver"), "{said}");
    assert_eq!(fs::read_dir(&other).expect("reads").count(), 0, "the folder is free for another request");
}

fn what_a_text_leaves_open_is_refused(cluster: &Cluster) {
    let item = ingest(cluster, "station-r", "U3", 2);
    let words = ["--as", "legal", "request", "submit", "--act", "copy", "--item", &item, "--reason", "案件"];
    let said = cluster.run_expecting_failure(REFUSED, &words);
    assert!(said.contains("R-001-15") && said.contains("按相关程序审批"), "{said}");
    let explained = cluster.run_for_json(&["item", "explain", &item]);
    assert!(explained.to_string().contains("R-001-14b"), "{explained}");
    cluster.run_expecting_success(&["--as", "custodian", "item", "label", &item, "place=gate"]);
}

fn a_version_is_previewed_proposed_approved_and_withdrawn(cluster: &Cluster) {
    ingest(cluster, "station", "U1", 3);
    let changed = |name: &str, floor: &str| {
        let text = fs::read_to_string(profile_path("dev.toml")).expect("reads");
        let path = cluster.scratch_path(name);
        fs::write(&path, text.replace("months = 6", floor)).expect("writes");
        path.display().to_string()
    };
    let (longer, shorter) = (changed("longer.toml", "months = 24"), changed("shorter.toml", "months = 3"));
    let preview = cluster.run_for_json(&["profile", "preview", &longer]);
    assert_eq!((&preview["version"], str_field(&preview["units"][0], "unit")), (&2.into(), "U1"));
    assert_eq!((&preview["units"][0]["lengthened"], &preview["units"][0]["left"]), (&1.into(), &0.into()));
    let refused = cluster.run_for_json(&["profile", "preview", &shorter]);
    assert!(
        str_field(&refused, "refusal").contains("POLICY_LOOSEN_REFUSED") && refused["units"][0]["left"] == 1,
        "{refused}"
    );
    let said = cluster.run_expecting_failure(REFUSED, &["profile", "propose", &shorter]);
    assert!(said.contains("future-items-only"), "{said}");

    let proposal = cluster.run_for_json(&["profile", "propose", &longer]);
    let record = proposal["record"].to_string();
    assert_eq!((&proposal["version"], str_field(&proposal, "proposed_by")), (&2.into(), "security"));
    cluster.run_expecting_failure(REFUSED, &["--as", "security", "profile", "approve", "dev", "--record", &record]);
    cluster.run_expecting_failure(REFUSED, &["--as", "head", "profile", "approve", "dev", "--record", "0"]);
    let shown = cluster.run_for_json(&["profile", "show", "dev", "--proposed"]);
    assert!(str_field(&shown, "toml").contains("months = 24") && shown["record"] == proposal["record"]);
    let approved = cluster.run_for_json(&["--as", "head", "profile", "approve", "dev", "--record", &record]);
    assert!(str_field(&approved, "approved_by") == "head" && approved["effective_at"].is_string(), "{approved}");
    let listed = cluster.run_for_json(&["profile", "list"]);
    assert_eq!((&listed[0]["version"], &listed[0]["waiting"]["version"]), (&1.into(), &2.into()), "it waits for a day");
    cluster.run_expecting_success(&["profile", "withdraw", "dev", "--reason", "报批未完成"]);
    assert!(cluster.run_for_json(&["profile", "list"])[0]["waiting"].is_null());

    let new = profile_path("xiamen-chengguan.toml").display().to_string();
    cluster.run_expecting_success(&["profile", "propose", &new]);
    let listed = cluster.run_for_json(&["profile", "list"]);
    let names: Vec<_> = listed.as_array().expect("a list").iter().map(|profile| str_field(profile, "name")).collect();
    assert_eq!(names, ["dev", "qidong-chengguan", "renfang", "xiamen-chengguan"]);
    assert!(listed[3]["version"].is_null(), "no version of it is in force");
}

fn mistakes_are_told_by_line(cluster: &Cluster) {
    let path = cluster.scratch_path("broken.toml");
    fs::write(&path, "name = \"city\"\nagency = \"局\"\n[floor]\nmonths = 0\nrule = \"x\"\n[acts.sell]\n")
        .expect("writes");
    let said = cluster.run_expecting_failure(1, &["profile", "check", &path.display().to_string()]);
    assert!(said.contains("broken.toml:4:10: floor.months") && said.contains(":6:7: acts.sell: is no act"), "{said}");
    for name in ["qidong-chengguan", "renfang", "shier-shi-zhujian", "xiamen-chengguan", "neiqiu-weijian", "dev"] {
        let file = profile_path(&format!("{name}.toml")).display().to_string();
        for (lang, head) in [("zh", "未规定，不作推定"), ("en", "left open, so nothing is guessed")] {
            let output = cluster.run(&["profile", "check", &file, "--lang", lang]);
            let said = String::from_utf8_lossy(&output.stdout).into_owned();
            assert!(output.status.success() && said.contains(head), "{said}");
        }
        let checked = cluster.run_for_json(&["profile", "check", &file]);
        assert_eq!(str_field(&checked, "name"), name);
    }
}

#[test]
fn quotations_are_compared_with_a_text_however_it_was_saved() {
    let folder = tempfile::tempdir().expect("a folder");
    let (profile, file) =
        (Path::new(env!("CARGO_MANIFEST_DIR")).join("../../profiles/renfang.toml"), folder.path().join("a"));
    let check = |bytes: &[u8], options: &[&str]| {
        std::fs::write(&file, bytes).expect("writes");
        let mut command = std::process::Command::new(BINARY);
        let output = command.args(["profile", "check"]).arg(&profile).arg("--text").arg(&file).args(options).output();
        let output = output.expect("runs");
        (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).expect("UTF-8"))
    };
    let toml = std::fs::read_to_string(&profile).expect("reads");
    let quoted = toml.lines().filter_map(|line| line.strip_prefix("article = \"")?.strip_suffix('"'));
    let text = quoted.collect::<Vec<_>>().join("\r\n").replace("……", "其他文字").replace('，', "，\r\n\u{3000}");
    let utf16: Vec<_> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.as_bytes(), format!("\u{feff}{text}").as_bytes(), &utf16, &encoding_rs::GB18030.encode(&text).0]
    {
        let (code, said) = check(bytes, &["--output", "json"]);
        assert_eq!(code, Some(0), "{said}");
        let shown: serde_json::Value = serde_json::from_str(&said).expect("JSON");
        assert!(shown["quotations"].as_array().expect("quotations").len() > 10, "{said}");
    }
    let (code, said) = check(text.replace("保存", "删除").as_bytes(), &["--lang", "zh"]);
    assert!(code == Some(1) && said.contains("floor：原文中没有") && said.contains("原文中缺少"), "{said}");
    for document in [&b"PK\x03\x04\x14\0"[..], b"%PDF-1.7"] {
        let (code, said) = check(document, &["--lang", "en"]);
        assert!(code == Some(1) && said.contains("is not plain text"), "{said}");
    }
}
