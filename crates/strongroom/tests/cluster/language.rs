//! Everyday commands on a real cluster, in Chinese: whatever they print, done, refused or mistyped, no English sentence is in it.

use std::fs;

use strongroom_testkit::chinese::find_first_english_word;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes};

use crate::BINARY;

/// People who are called after their roles, and what else has a name of small letters.
const NAMES: &str = "recorder station custodian unit-head legal archivist approver head inspector ops security auditor \
    secrecy dev standard place gate evidence";

#[test]
fn nothing_english_is_said_to_who_reads_chinese() {
    let shape = Shape { nodes: 3, districts: 3, scheme: "1+1", ..Shape::default() };
    let cluster = Cluster::start_new(BINARY, shape);
    let (file, ingested) = cluster.ingest_bytes("a.mp4", &seeded_random_bytes(30_000, 1));
    let item = ingested["item"].as_str().expect("an item").to_owned();
    let (file, copy) = (file.display().to_string(), cluster.scratch_path("copy").display().to_string());
    let unknown = cluster.scratch_path("b.mp4");
    fs::write(&unknown, seeded_random_bytes(20_000, 2)).expect("writes");
    let unknown = unknown.display().to_string();
    let say = |code: i32, words: &[&str]| {
        let output = cluster.run(&[&["--lang", "zh"], words].concat());
        let told = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).expect("UTF-8")).concat();
        assert_eq!(output.status.code(), Some(code), "{words:?}: {told}");
        assert_eq!(find_first_english_word(&told, NAMES), None, "{words:?}: {told}");
        told
    };

    say(0, &["ingest", &file, "--device", "D1", "--unit", "U1"]);
    say(0, &["ingest", &unknown, "--device", "D9", "--unit", "U1"]);
    say(1, &["ingest", "/none.mp4", "--device", "D1", "--unit", "U1"]);
    for words in [["item", "list"], ["cluster", "status"], ["cluster", "clock"], ["case", "list"], ["unit", "list"]] {
        say(0, &words);
    }
    for verb in ["show", "explain", "history"] {
        say(0, &["item", verb, &item]);
    }
    say(1, &["item", "show", &"01".repeat(16)]);
    assert!(say(2, &["item", "show", "没有.mp4"]).contains("没有名为“没有.mp4”的"));
    let sha256 = cluster.run_for_json(&["item", "show", &item])["sha256"].as_str().expect("a digest").to_owned();
    assert!(say(0, &["item", "find", &sha256]).contains(&item));
    assert!(say(2, &["item", "label", &item, "party=甲", "当事人=乙"]).contains("重复填写"));
    say(0, &["item", "label", &item, "当事人=鑫禾商行", "content=占道经营"]);
    assert!(say(0, &["item", "list"]).contains("鑫禾商行 · 占道经营"));
    assert!(say(0, &["item", "explain", &item]).contains("合规时钟留出的余量"));
    say(3, &["item", "delete", &item]);
    say(2, &["item", "restrict", &item, "--kind", "x", "--reason", "核实"]);
    say(0, &["item", "extend", &item, "--until", "2090-01-01T00:00:00", "--reason", "诉讼"]);
    say(3, &["item", "extend", &item, "--until", "2080-01-01T00:00:00", "--reason", "诉讼"]);

    let told = say(0, &["request", "submit", "--act", "copy", "--item", &item, "--reason", "办案"]);
    assert!(told.contains("待审批") && told.contains("主管领导或局主要负责人审批"), "{told}");
    assert!(told.contains("鑫禾商行 · 占道经营"), "{told}");
    let again = say(0, &["request", "submit", "--act", "copy", "--item", &item, "--reason", "办案"]);
    assert!(again.contains("REQ-1 的内容与此相同"), "{again}");
    say(3, &["--as", "archivist", "copy-out", "REQ-1", "--to", &copy]);
    say(3, &["--as", "legal", "request", "approve", "REQ-1"]);
    say(0, &["--as", "head", "request", "approve", "REQ-1"]);
    say(0, &["request", "show", "REQ-1"]);
    say(0, &["--as", "archivist", "copy-out", "REQ-1", "--to", &copy]);
    say(0, &["verify", &copy]);
    say(1, &["verify", "/none"]);

    say(0, &["hold", "place", "H1", "--authority", "法院", "--reason", "诉讼", "--item", &item]);
    say(0, &["hold", "show", "H1"]);
    say(3, &["disposal", "propose", "--item", &item, "--basis", "到期"]);
    say(0, &["case", "open", "案1", "--unit", "U1", "--title", "占道"]);
    say(0, &["case", "show", "案1"]);

    let told = say(2, &["item", "show"]);
    assert!(told.starts_with("错误：缺少必填参数"), "{told}");
    for words in
        [&["itm", "list"][..], &["item", "list", "--limit", "x"], &["request", "submit", "--act", "sell"], &["item"]]
    {
        say(2, words);
    }
    say(0, &["request", "submit", "--help"]);

    let (_, others) = cluster.leader_and_others();
    cluster.run_dev_verb_on_nodes("kill", &others.iter().map(String::as_str).collect::<Vec<_>>());
    say(1, &["item", "list"]);
    cluster.run_dev_verb_on_nodes("kill", &cluster.node_names().iter().map(String::as_str).collect::<Vec<_>>());
    let told = say(1, &["item", "list"]);
    assert!(told.contains("对方拒绝连接"), "{told}");
}
