//! Everyday life on a real cluster: units are renamed, merged and divided, a case goes from one agency to another, and
//! somebody leaves. Every step by whoever takes it, and what is refused.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use crate::BINARY;

/// Exit code of what the rules refuse.
const REFUSED: i32 = 3;
const BASIS: &str = "编办〔2026〕4号";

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

fn ingest(cluster: &Cluster, unit: &str, seed: u64) -> String {
    let file = cluster.scratch_path(&format!("original-{seed}"));
    fs::write(&file, seeded_random_bytes(5000, seed)).expect("writes");
    let file = file.display().to_string();
    let times = ["--recorded-start", "2026-03-01T09:30:00+08:00", "--recorded-end", "2026-03-01T09:31:00"];
    let words = [&["ingest", &file, "--device", "D1", "--unit", unit], &times[..]].concat();
    string_field(&cluster.run_for_json(&words)[0], "item")
}

fn string_field(value: &Value, name: &str) -> String {
    value[name].as_str().unwrap_or_else(|| panic!("{name} of {value:#}")).to_owned()
}

fn advance_clock_days(cluster: &Cluster, days: &str) {
    cluster.run_expecting_success(&["cluster", "advance-clock", "--days", days, "--reason", "a test"]);
}

fn show_unit(cluster: &Cluster, name: &str) -> Value {
    cluster.run_for_json(&["unit", "show", name])
}

fn label_arguments<'a>(who: &'a str, item: &'a str) -> Vec<&'a str> {
    vec!["--as", who, "item", "label", item, "place=gate"]
}

#[test]
fn b10_units_cases_and_people_change_and_what_was_made_stays() {
    let shape = Shape {
        nodes: 3,
        storage_nodes: 0,
        districts: 3,
        scheme: "1+2",
        further_profiles: vec![profile_path("qidong-chengguan.toml"), profile_path("renfang.toml")],
        profile: Some(profile_path("dev.toml")),
    };
    let cluster = Cluster::start_new(BINARY, shape);
    let item = ingest(&cluster, "U1", 1);
    cluster.run_expecting_success(&["unit", "add", "U9", "--name", "综合执法大队", "--profile", "dev"]);
    for (name, role, unit) in [
        ("head-1", "unit-head", "U1"),
        ("head-3", "unit-head", "U3"),
        ("head-9", "unit-head", "U9"),
        ("keeper-9", "custodian", "U9"),
    ] {
        register_principal(&cluster, name, role, unit);
    }
    cluster.run_expecting_success(&["--as", "head-1", "case", "open", "C-1", "--unit", "U1", "--title", "占道经营"]);
    cluster.run_expecting_success(&["--as", "head-1", "case", "bind", "C-1", "--item", &item]);

    a_name_changes_at_once(&cluster);
    a_merger_is_counted_proposed_approved_and_in_effect_at_its_time(&cluster, &item);
    a_case_goes_to_another_agency_by_a_receipt_of_two_sides(&cluster, &item);
    somebody_leaves(&cluster);
    lists_are_for_spreadsheets_too(&cluster);
}

fn a_name_changes_at_once(cluster: &Cluster) {
    let before = string_field(&show_unit(cluster, "U1"), "name");
    cluster.run_expecting_success(&["unit", "rename", "U1", "--name", "执法一中队", "--basis", BASIS]);
    wait_for("the new name", || show_unit(cluster, "U1")["name"] == "执法一中队");
    assert_eq!(show_unit(cluster, "U1")["former_names"][0]["name"], before.as_str());
}

fn a_merger_is_counted_proposed_approved_and_in_effect_at_its_time(cluster: &Cluster, item: &str) {
    let merge = ["unit", "merge", "U1", "--into", "U9", "--basis", BASIS];
    let planned = cluster.run_for_json(&[&merge[..], &["--dry-run"]].concat());
    // The station, the keeper and the head of U1, its one device and its one case.
    let counts = ["people", "devices", "cases", "requests", "notices"].map(|name| planned[0][name].as_u64());
    assert_eq!(counts, [Some(3), Some(1), Some(1), Some(0), Some(0)], "{planned:#}");
    assert_eq!(cluster.run_for_json(&["unit", "waiting"]), Value::Array(Vec::new()), "a count proposes nothing");
    let said = cluster.run_expecting_failure(REFUSED, &[&["--as", "legal"], &merge[..]].concat());
    assert!(said.contains("security"), "{said}");

    let proposal = cluster.run_for_json(&merge)["record"].to_string();
    let said = cluster.run_expecting_failure(REFUSED, &merge);
    assert!(said.contains(&format!("unit withdraw {proposal}")), "{said}");
    let waiting = cluster.run_for_json(&["unit", "waiting"]);
    assert_eq!((&waiting[0]["change"], &waiting[0]["effective_at"]), (&"merge".into(), &Value::Null), "{waiting:#}");
    cluster.run_expecting_failure(REFUSED, &label_arguments("head-9", item));
    cluster.run_expecting_success(&["--as", "head", "unit", "approve", &proposal]);
    cluster.run_expecting_failure(REFUSED, &label_arguments("head-9", item));
    advance_clock_days(cluster, "2");
    wait_for("the merger", || show_unit(cluster, "U1")["until"].is_string());

    assert_eq!(show_unit(cluster, "U1")["successors"], serde_json::json!(["U9"]));
    assert_eq!(show_unit(cluster, "U9")["former_units"], serde_json::json!(["U1"]));
    cluster.run_expecting_success(&label_arguments("head-9", item));
    cluster.run_expecting_success(&label_arguments("head-1", item));
    let shown = cluster.run_for_json(&["--as", "head-9", "item", "show", item]);
    assert_eq!(shown["unit"], "U1", "no item is rewritten: {shown:#}");
    let said = cluster
        .run_expecting_failure(REFUSED, &["--as", "head-9", "case", "open", "C-2", "--unit", "U1", "--title", "x"]);
    assert!(said.contains("U9"), "{said}");
    // The station goes on as it is set up, and its footage is taken.
    let later = ingest(cluster, "U1", 2);
    cluster.run_expecting_success(&label_arguments("head-9", &later));
}

fn a_case_goes_to_another_agency_by_a_receipt_of_two_sides(cluster: &Cluster, item: &str) {
    let until =
        |who: &str| cluster.run_for_json(&["--as", who, "item", "show", item])["retention"]["kept_until"].clone();
    let scan = cluster.scratch_path("scan.pdf").display().to_string();
    fs::write(&scan, seeded_random_bytes(5000, 3)).expect("writes");
    let sent = cluster.run_for_json(&["ingest", &scan, "--device", "desk", "--unit", "U1", "--media-type", "document"]);
    let paper = string_field(&sent[0], "item");
    cluster.run_expecting_success(&["--as", "head-9", "case", "bind", "C-1", "--item", &paper]);
    let offer = ["case", "transfer", "C-1", "--to", "U3", "--reason", "管辖变更", "--document", "移字〔2026〕3号"];
    let said = cluster.run_expecting_failure(REFUSED, &[&["--as", "head-3"], &offer[..]].concat());
    assert!(said.contains("U1"), "{said}");
    let record = cluster.run_for_json(&[&["--as", "head-9"], &offer[..]].concat())["record"].to_string();
    let accept = |who: &'static str| vec!["--as", who, "case", "accept", "C-1", "--record", &record];
    cluster.run_expecting_failure(REFUSED, &accept("head-9"));
    cluster.run_expecting_failure(REFUSED, &["--as", "head-3", "item", "show", item]);
    let offered = cluster.run_for_json(&["--as", "head-3", "case", "transfers"]);
    assert_eq!((&offered[0]["case"], &offered[0]["state"]), (&"C-1".into(), &"offered".into()), "{offered:#}");
    cluster.run_expecting_success(&accept("head-3"));

    // A device can have the name of another unit. Whoever follows that device reads nothing about the unit.
    cluster.run_expecting_success(&["--as", "custodian", "device", "add", "U9", "--unit", "U3", "--type", "bwc"]);
    let trail = cluster.run_for_json(&["--as", "head-3", "trail", "device", "U9"]);
    let units: Vec<_> = trail.as_array().expect("steps").iter().map(|step| &step["facts"]["unit"]).collect();
    assert!(!units.is_empty() && units.iter().all(|unit| **unit == "U3"), "{trail:#}");

    // The receipt is for those who see the item; a station has only those of originals that it could have sent.
    register_principal(cluster, "station-3", "station", "U3");
    let to = cluster.scratch_path("paper.receipt").display().to_string();
    cluster.run_expecting_failure(REFUSED, &["--as", "station-3", "receipt", "fetch", &paper, "--to", &to]);
    cluster.run_expecting_success(&["--as", "head-3", "receipt", "fetch", &paper, "--to", &to]);
    let to = cluster.scratch_path("station.receipt").display().to_string();
    cluster.run_expecting_success(&["--as", "station-3", "receipt", "fetch", item, "--to", &to]);
    let to = cluster.scratch_path("handed-over.receipt").display().to_string();
    cluster.run_expecting_success(&["--as", "head-3", "receipt", "fetch", item, "--to", &to]);

    let receipt = cluster.run_for_json(&["--as", "head-3", "case", "transfers", "C-1"]);
    let sides =
        ["offered", "answered"].map(|side| (string_field(&receipt[0][side], "by"), receipt[0][side]["items"].as_u64()));
    assert_eq!(sides, [("head-9".to_owned(), Some(2)), ("head-3".to_owned(), Some(2))], "{receipt:#}");
    assert_eq!(receipt[0]["profile"], "renfang@1");
    let close =
        |who: &'static str| vec!["--as", who, "case", "close", "C-1", "--outcome", "结案", "--reason", "决定 5"];
    cluster.run_expecting_failure(REFUSED, &close("head-9"));
    cluster.run_expecting_success(&close("head-3"));
    cluster.run_expecting_success(&label_arguments("head-3", item));
    // Archived for a month: six months by the profile of who made it, two years by that of who took it.
    let archive = ["case", "archive", "C-1", "--date", "2026-03-01T00:00:00", "--term-months", "1"];
    cluster.run_expecting_success(&archive);
    let why = cluster.run_for_json(&["--as", "head-3", "item", "explain", item]).to_string();
    assert!(why.contains("profile renfang with case C-1, which changed hands"), "{why}");
    let kept = until("head-3");
    let own = cluster.run_for_json(&["--as", "head-9", "item", "list", "--unit", "U1"]);
    let is_later = |other: &&Value| other["item"] != item && other["item"] != paper;
    let other = own.as_array().expect("items").iter().find(is_later).expect("the later one");
    assert!(kept.as_str() > other["retention"]["kept_until"].as_str(), "{kept} is the longer: {other:#}");
}

fn somebody_leaves(cluster: &Cluster) {
    cluster.run_expecting_success(&["--as", "head-9", "unit", "custodian", "U9", "keeper-9"]);
    let leave = ["principal", "leave", "keeper-9", "--to", "custodian", "--reason", "调离"];
    cluster.run_expecting_success(&["--as", "keeper-9", "device", "issue", "D1", "--to", "head-9"]);
    cluster.run_expecting_success(&["--as", "head-9", "device", "accept", "D1"]);
    let tasks = cluster.run_for_json(&["principal", "tasks", "head-9"]);
    let first = &tasks["tasks"][0];
    assert_eq!((&first["task"], &first["settle_first"]), (&"device".into(), &true.into()), "{tasks:#}");
    let said =
        cluster.run_expecting_failure(REFUSED, &["principal", "leave", "head-9", "--to", "head-1", "--reason", "调离"]);
    assert!(said.contains("D1 is not returned") && said.contains("R-001-9"), "{said}");

    let planned = cluster.run_for_json(&[&leave[..], &["--dry-run"]].concat());
    assert_eq!((&planned["refusal"], &planned["leaves_on"]), (&Value::Null, &Value::Null), "{planned:#}");
    assert!(planned["tasks"].to_string().contains("custodian"), "{planned:#}");
    cluster.run_expecting_success(&[&leave[..], &["--on", "2199-01-01T00:00:00"]].concat());
    cluster.run_expecting_success(&["principal", "stay", "keeper-9", "--reason", "日期有误"]);
    cluster.run_expecting_success(&leave);
    wait_for("the end of access", || cluster.run_for_json(&["principal", "tasks", "keeper-9"])["left"] == true);
    let said = cluster.run_expecting_failure(REFUSED, &["--as", "keeper-9", "device", "list"]);
    assert!(said.contains("ended"), "{said}");
    let keepers = cluster.run_for_json(&["unit", "keepers", "U9"]);
    let current = keepers.as_array().expect("terms").iter().find(|term| term["current"] == true).expect("one");
    assert_eq!(current["principal"], "custodian", "{keepers:#}");
    let ledger = cluster.run_for_json(&["device", "ledger", "D1"]).to_string();
    assert!(ledger.contains("keeper-9"), "names stay: {ledger}");
}

fn lists_are_for_spreadsheets_too(cluster: &Cluster) {
    for words in [
        ["unit", "list"].as_slice(),
        &["unit", "waiting"],
        &["case", "transfers"],
        &["unit", "merge", "U9", "--into", "U3", "--basis", BASIS, "--dry-run"],
    ] {
        let output = cluster.run(&[words, &["--output", "csv"]].concat());
        let text = String::from_utf8(output.stdout).expect("UTF-8");
        assert!(output.status.success() && text.starts_with('\u{feff}'), "{words:?}: {text}");
        cluster.run_expecting_success(words);
    }
    let said = cluster.run(&["--lang", "zh", "unit", "list"]);
    let said = String::from_utf8(said.stdout).expect("UTF-8");
    assert!(said.contains("承继单位") && said.contains("执法一中队"), "{said}");
}
