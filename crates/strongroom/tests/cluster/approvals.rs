//! A request from its beginning to its end on a real cluster, by every hand that the texts let decide: a deputy by
//! appointment, a lent right, a signed form, and the ways in which a request ends before its uses are spent.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};
use strongroom_types::UnixMillis;

use crate::BINARY;

/// Exit code of what the rules refuse.
const REFUSED: i32 = 3;
const JUDICIAL: [(&str, &str); 6] = [
    ("purpose", "judicial"),
    ("recipient_kind", "court"),
    ("letter_no", "法函7号"),
    ("viewer_org", "人民法院"),
    ("viewer", "李四"),
    ("reason", "办理案件"),
];
const INTERNAL: [(&str, &str); 4] =
    [("purpose", "internal_department"), ("viewer_dept", "监察室"), ("viewer", "王五"), ("reason", "工作")];
const TRANSFER: [(&str, &str); 6] = [
    ("recipient_kind", "court"),
    ("agent_id", "110"),
    ("letter_no", "法函7号"),
    ("receiving_org", "人民法院"),
    ("receiver", "李四"),
    ("reason", "移送法院"),
];

/// A cluster whose one unit is under the regulation of Qidong, with people besides the one of each role.
struct Office {
    cluster: Cluster,
    items: [String; 2],
}

fn profile_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../profiles").join(name)
}

impl Office {
    fn start_cluster() -> Self {
        let shape = Shape {
            nodes: 3,
            storage_nodes: 0,
            districts: 3,
            scheme: "1+2",
            further_profiles: Vec::new(),
            profile: Some(profile_path("qidong-chengguan.toml")),
        };
        let cluster = Cluster::start_new(BINARY, shape);
        let items = [1, 2].map(|seed| {
            let file = cluster.scratch_path(&format!("original-{seed}"));
            fs::write(&file, seeded_random_bytes(5000, seed)).expect("writes");
            let file = file.display().to_string();
            let times = ["--recorded-start", "2026-03-01T09:30:00+08:00", "--recorded-end", "2026-03-01T09:31:00"];
            let words = [&["ingest", &file, "--device", "D1", "--unit", "U1"], &times[..]].concat();
            cluster.run_for_json(&words)[0]["item"].as_str().expect("an item").to_owned()
        });
        let office = Self { cluster, items };
        for (name, role, unit) in [("legal-2", "legal", None), ("keeper", "custodian", Some("U1"))] {
            office.register_person(name, role, unit);
        }
        office
    }

    /// A certificate for somebody more, registered and usable by `--as`.
    fn register_person(&self, name: &str, role: &str, unit: Option<&str>) {
        let cluster = &self.cluster;
        let (authorities, to) =
            (cluster.file_path("pki").display().to_string(), cluster.file_path("identities").display().to_string());
        cluster.run_expecting_success(&["pki", "issue-client", name, "--authorities", &authorities, "--to", &to]);
        let certificate = cluster.file_path(&format!("identities/{name}.pem")).display().to_string();
        let mut words = vec!["principal", "register", name, "--certificate", &certificate, "--role", role];
        words.extend(unit.into_iter().flat_map(|unit| ["--unit", unit]));
        cluster.run_expecting_success(&words);
        let context = cluster.file_path("context.toml");
        let text = fs::read_to_string(&context).expect("reads");
        let files = format!("certificate = \"identities/{name}.pem\"\nkey = \"identities/{name}.key\"\n");
        fs::write(&context, format!("{text}\n[identities.{name}]\n{files}")).expect("writes");
    }

    fn run_json_as(&self, who: &str, words: &[&str]) -> Value {
        self.cluster.run_for_json(&[&["--as", who], words].concat())
    }

    #[track_caller]
    fn expect_refusal_as(&self, who: &str, words: &[&str]) -> String {
        self.cluster.run_expecting_failure(REFUSED, &[&["--as", who], words].concat())
    }

    /// A time in a month, by the clock of this machine, which the cluster's follows.
    fn time_a_month_ahead(&self) -> String {
        let status = self.cluster.run_for_json(&["cluster", "clock"]);
        let wall: UnixMillis = string_field(&status, "wall").parse().expect("an instant");
        wall.plus_ms(30 * 24 * 3600 * 1000).to_string()
    }

    fn copy_out(&self, who: &str, request: &str, folder: &str) {
        let to = self.cluster.scratch_path(folder).display().to_string();
        self.run_json_as(who, &["copy-out", request, "--to", &to]);
    }

    fn submit_request(&self, who: &str, act: &str, form: &[(&str, &str)]) -> String {
        let fields: Vec<_> = form.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let mut words = vec!["request", "submit", "--act", act, "--item", &self.items[0]];
        fields.iter().for_each(|field| words.extend(["--field", field]));
        string_field(&self.run_json_as(who, &words), "request").to_owned()
    }
}

fn string_field<'a>(value: &'a Value, name: &str) -> &'a str {
    value[name].as_str().unwrap_or_else(|| panic!("{name} of {value}"))
}

fn step_acts(request: &Value) -> Vec<&str> {
    request["steps"].as_array().expect("steps").iter().map(|step| string_field(step, "act")).collect()
}

/// R-000-25a, R-000-26.
#[test]
fn requests_are_decided_by_every_hand_that_the_text_allows_and_end_in_every_way() {
    let office = Office::start_cluster();
    assert_appointed_deputy_acts_as_head(&office);
    assert_delegated_right_is_limited(&office);
    assert_attested_paper_form_approves(&office);
    assert_withdraw_and_revoke_are_final(&office);
    assert_undecided_request_lapses(&office);
}

fn assert_appointed_deputy_acts_as_head(office: &Office) {
    let term = office.time_a_month_ahead();
    let given =
        office.run_json_as("security", &["mandate", "appoint", "approver", "--until", &term, "--document", "任字7号"]);
    let record = given["record"].to_string();
    let request = office.submit_request("legal", "transfer", &TRANSFER);
    let said = office.expect_refusal_as("approver", &["request", "approve", &request]);
    assert!(said.contains("unconfirmed") && said.contains("R-000-25b"), "{said}");
    office.run_json_as("legal-2", &["mandate", "confirm", "approver", "--record", &record]);
    let approved = office.run_json_as("approver", &["request", "approve", &request]);
    let approval = &approved["approvals"][0];
    assert_eq!((string_field(approval, "role"), string_field(approval, "mandate_kind")), ("head", "appointment"));
    assert_eq!(approval["mandate"].to_string(), record);
    assert_eq!(string_field(&approved, "state"), "approved");
    office.copy_out("keeper", &request, "by-appointment");
    let listed = office.run_json_as("auditor", &["mandate", "list"]);
    assert_eq!((string_field(&listed[0], "holder"), string_field(&listed[0], "state")), ("approver", "in force"));
    assert_eq!(
        (string_field(&listed[0], "document"), string_field(&listed[0], "confirmed_by")),
        ("任字7号", "legal-2")
    );
    office.run_json_as("security", &["mandate", "revoke", "approver", "--record", &record, "--reason", "回任"]);
    let request = office.submit_request("legal", "transfer", &TRANSFER);
    office.expect_refusal_as("approver", &["request", "approve", &request]);
}

fn assert_delegated_right_is_limited(office: &Office) {
    let term = office.time_a_month_ahead();
    let words = ["mandate", "delegate", "unit-head", "--act", "view", "--unit", "U1", "--until"];
    let given = office.run_json_as("head", &[&words[..], &[&term]].concat());
    let record = given["record"].to_string();
    let transfer = ["mandate", "delegate", "unit-head", "--act", "transfer", "--unit", "U1", "--until", &term];
    let said = office.expect_refusal_as("head", &transfer);
    assert!(said.contains("R-000-25b") && said.contains("decide in person"), "{said}");
    let request = office.submit_request("recorder", "view", &INTERNAL);
    let approved = office.run_json_as("unit-head", &["request", "approve", &request]);
    assert_eq!(string_field(&approved["approvals"][0], "mandate_given_by"), "head");
    for (act, form, rule) in [("view", &JUDICIAL[..], "R-000-25a"), ("transfer", &TRANSFER[..], "R-000-25b")] {
        let request = office.submit_request("legal", act, form);
        let said = office.expect_refusal_as("unit-head", &["request", "approve", &request]);
        assert!(said.contains(rule) && said.contains("局主要领导批准"), "{said}");
    }
    let said =
        office.expect_refusal_as("approver", &["mandate", "revoke", "unit-head", "--record", &record, "--reason", "x"]);
    assert!(said.contains("NOT_YOUR_STEP") && said.contains("head can revoke it"), "{said}");
    office.run_json_as("head", &["mandate", "revoke", "unit-head", "--record", &record, "--reason", "回任"]);
    let request = office.submit_request("recorder", "view", &INTERNAL);
    office.expect_refusal_as("unit-head", &["request", "approve", &request]);
}

fn assert_attested_paper_form_approves(office: &Office) {
    let form = office.items[1].clone();
    let request = office.submit_request("legal", "transfer", &TRANSFER);
    let file = ["request", "file-paper", &request, "--form", &form, "--approver", "head"];
    let said =
        office.expect_refusal_as("head", &["request", "file-paper", &request, "--form", &form, "--approver", "head"]);
    assert!(said.contains("ROLE_NOT_ALLOWED"), "{said}");
    let filed = office.run_json_as("legal-2", &file);
    let paper = filed["paper"]["record"].to_string();
    assert_eq!((string_field(&filed["paper"], "form"), string_field(&filed, "state")), (form.as_str(), "pending"));
    let attest = ["request", "attest", &request, "--paper", &paper];
    office.expect_refusal_as("legal-2", &attest);
    let approved = office.run_json_as("archivist", &attest);
    let approval = &approved["approvals"][0];
    assert_eq!((string_field(approval, "approver"), string_field(approval, "witness")), ("head", "archivist"));
    assert_eq!((string_field(approval, "form"), string_field(&approved, "state")), (form.as_str(), "approved"));
    let notices = office.run_json_as("head", &["register", "notices", "--unit", "U1"]);
    assert_eq!(
        (string_field(&notices[0], "finding"), string_field(&notices[0], "request")),
        ("PAPER_APPROVAL", request.as_str())
    );
    office.copy_out("keeper", &request, "by-paper");
    // None of the five texts lets anybody approve by word of mouth.
    let request = office.submit_request("legal", "transfer", &TRANSFER);
    let entry = ["request", "enter-oral", &request, "--approver", "head", "--witness", "keeper"];
    let words = ["--said-at", "2026-03-01T21:40:00", "--reason", "现场等候"];
    let said = office.expect_refusal_as("legal-2", &[&entry[..], &words[..]].concat());
    assert!(said.contains("APPROVAL_MISSING") && said.contains("R-000-25b"), "{said}");
}

fn assert_withdraw_and_revoke_are_final(office: &Office) {
    let request = office.submit_request("legal", "transfer", &TRANSFER);
    let said = office.expect_refusal_as("legal-2", &["request", "withdraw", &request, "--reason", "x"]);
    assert!(said.contains("legal can withdraw it"), "{said}");
    let row = office.run_json_as("legal", &["request", "withdraw", &request, "--reason", "已由当事人提供"]);
    assert_eq!((string_field(&row, "state"), string_field(&row, "rejection")), ("withdrawn", "legal: 已由当事人提供"));
    let request = office.submit_request("legal", "transfer", &TRANSFER);
    office.run_json_as("head", &["request", "approve", &request]);
    let row = office.run_json_as("head", &["request", "revoke", &request, "--reason", "误批"]);
    assert_eq!(step_acts(&row), ["request.submit", "request.approve", "request.revoke"]);
    let to = office.cluster.scratch_path("revoked").display().to_string();
    let said = office.expect_refusal_as("keeper", &["copy-out", &request, "--to", &to]);
    assert!(said.contains("GRANT_ENDED") && said.contains("误批"), "{said}");
    let page = office.cluster.run(&["request", "show", &request]);
    let page = String::from_utf8_lossy(&page.stdout).into_owned();
    assert!(page.contains("request.revoke") && page.contains("submit another"), "{page}");
}

fn assert_undecided_request_lapses(office: &Office) {
    let request = office.submit_request("legal", "transfer", &TRANSFER);
    let row = office.run_json_as("legal", &["request", "show", &request]);
    assert!(row["next"].to_string().contains("lapses at"), "{row}");
    office.cluster.run_expecting_success(&["cluster", "advance-clock", "--days", "31", "--reason", "a test"]);
    // The record of it comes with the next tick of the clock.
    wait_for("the record of the end", || {
        let row = office.run_json_as("legal", &["request", "show", &request]);
        assert_eq!(string_field(&row, "state"), "lapsed");
        step_acts(&row) == ["request.submit", "request.lapse"]
    });
    office.expect_refusal_as("head", &["request", "approve", &request]);
}
