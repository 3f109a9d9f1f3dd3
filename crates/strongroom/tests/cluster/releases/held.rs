//! A stored cluster runs today's binary on all nodes under its old rules, until an operator commits.

use std::path::Path;

use serde_json::json;
use strongroom_machine::rules;
use strongroom_testkit::wait_for;

use super::{Stored, command, expect_json_array, extract_ready_to_run, run_for_json};
use crate::BINARY;
use crate::console::visitor::Visitor;

/// Clients have written these words into ledgers of 0.2.0.
const HELD_AHEAD: &str = "rules held ahead at version 5 预先暂缓启用新规则";

#[test]
fn held_rules_outlast_a_power_cut_and_are_warned_of_until_the_commit() {
    let folder = extract_ready_to_run("f714812");
    hold_before_the_last_node(folder.path());
    let stored = Stored::up(folder);
    let knows_newest = |node: &serde_json::Value| node["rules_version"] == rules::NEWEST;
    wait_for("a report of each node", || {
        expect_json_array(&stored.run_for_json("cluster status")["nodes"]).iter().all(knows_newest)
    });
    stored.wait_for_tick();
    let shown = stored.run_for_json("cluster rules");
    assert_eq!(json!([shown["rules_version"], shown["held"], shown["rules_held_back_by"]]), json!([4, true, []]));

    let root = stored.cluster.scratch_path("");
    let restrict = |name| {
        let line = format!("--as legal item restrict {} --kind suspected-secret --reason 疑似", stored.item_id(name));
        run_for_stderr(&root, &line, 0)
    };
    let said = restrict("held");
    assert!(said.contains("ends no earlier grant") && said.contains("request revoke"), "{said}");
    let about = format!("--as legal item restrict {} --reason 误录", stored.item_id("held"));
    assert!(run_for_stderr(&root, &format!("{about} --kind non-duty"), 3).contains("would replace"));
    let classify = |class| format!("--as legal item classify {} {class} --basis 审查", stored.item_id("held"));
    run_for_stderr(&root, &classify("state-secret"), 0);
    assert!(run_for_stderr(&root, &classify("personal-privacy"), 3).contains("would replace"));
    let by_words = "--as legal hold place W --authority 法院 --reason 诉讼 --text 张三 --dry-run";
    assert!(run_for_stderr(&root, by_words, 3).contains("needs rules version 6"));
    let digest = stored.run_for_json(&format!("--as legal item show {}", stored.item_id("late")))["sha256"].clone();
    let by_digest = format!("--as legal item find {}", digest.as_str().expect("a digest"));
    assert!(run_for_stderr(&root, &by_digest, 0).contains("can miss a stored item"));
    let places = stored.run_for_json("dev up --dir cluster");
    for (who, page, words) in [
        ("legal", format!("/items/{}", stored.item_id("held")), "不会终止此前的使用许可"),
        ("ops", "/health".into(), "保持为第 4 版"),
    ] {
        let visitor = Visitor::new(places["consoles"][0].as_str().expect("an address"), None);
        visitor.submit(&visitor.get("/login"), "/login/trial", &[("who", who)]).assert_ok();
        visitor.get(&page).assert_ok().assert_says(words);
    }

    let shown = stored.run_for_json("cluster rules commit");
    assert_eq!(json!([shown["rules_version"], shown["held"]]), json!([rules::NEWEST, false]));
    wait_for("whole indexes", || stored.run_for_json("cluster rules")["fillings"] == json!([]));
    run_for_stderr(&root, &classify("personal-privacy"), 0);
    let classes = &stored.run_for_json(&format!("--as legal item show {}", stored.item_id("held")))["classes"];
    assert_eq!(*classes, json!(["state-secret", "personal-privacy"]));
    assert!(!run_for_stderr(&root, &by_digest, 0).contains("can miss"));
    assert!(stored.run_for_json(&by_digest).to_string().contains(stored.item_id("late")));
    let said = restrict("late");
    assert!(!said.contains("upgrade"), "{said}");
}

#[test]
fn rules_that_were_held_ahead_stay_when_all_nodes_are_upgraded_and_the_ledger_names_who_decided() {
    let folder = extract_ready_to_run("6ccf61a");
    announce_hold_before_the_last_node(folder.path());
    let stored = Stored::up(folder);
    let knows_newest = |node: &serde_json::Value| node["rules_version"] == rules::NEWEST;
    wait_for("a report of each node", || {
        expect_json_array(&stored.run_for_json("cluster status")["nodes"]).iter().all(knows_newest)
    });
    stored.wait_for_tick();
    let shown = stored.run_for_json("cluster rules");
    assert_eq!(json!([shown["rules_version"], shown["held"], shown["rules_held_back_by"]]), json!([5, true, []]));

    stored.run_for_json("cluster maintenance announce n4 --for 1h --reason 搬迁");
    assert_eq!(stored.run_for_json("cluster rules commit")["rules_version"], rules::NEWEST);
    for line in ["cluster rules hold", "cluster rules hold", "cluster rules commit", "cluster rules commit"] {
        stored.run_for_json(line);
    }
    let announced = stored.run_for_json("cluster maintenance");
    assert!(
        expect_json_array(&announced).iter().any(|one| one["node"] == "n4" && one["reason"] == "搬迁"),
        "{announced:#}"
    );

    let records = stored.run_for_json("ledger records --limit 1000");
    let is_notice = |it: &&serde_json::Value| it["act"] == "node.maintenance" && it["facts"]["reason"] != "搬迁";
    let mut notices: Vec<_> = expect_json_array(&records).iter().filter(is_notice).collect();
    notices.sort_by_key(|it| it["seq"].as_u64());
    let told: Vec<_> = notices.iter().map(|it| json!([it["actor"], it["facts"]["reason"]])).collect();
    let expected = [
        HELD_AHEAD.to_owned(),
        "rules committed at version 5 确认升级".to_owned(),
        format!("rules held at version {} 暂缓启用新规则", rules::NEWEST),
        format!("rules committed at version {} 确认升级", rules::NEWEST),
    ];
    assert_eq!(told, expected.map(|words| json!(["ops", words])), "{notices:#?}");
}

/// Enters the hold as a client does at nodes of 0.2.0. Its maintenance is over before the last node starts.
fn announce_hold_before_the_last_node(root: &Path) {
    let _cut = start_all_but_fourth_node(root);
    let mut announce = command(BINARY.as_ref(), root, "cluster maintenance announce n1 --for 1s");
    let done = announce.args(["--reason", HELD_AHEAD]).output().expect("runs");
    assert!(done.status.success(), "{done:?}");
    wait_for("the end of the maintenance", || run_for_json(BINARY.as_ref(), root, "cluster maintenance") == json!([]));
}

fn hold_before_the_last_node(root: &Path) {
    let _cut = start_all_but_fourth_node(root);
    assert_eq!(run_for_json(BINARY.as_ref(), root, "cluster rules hold")["held"], true);
    let said = run_for_stderr(root, "cluster rules commit", 3);
    assert!(said.contains(&format!("do not support rules version {}: n4", rules::NEWEST)), "{said}");
}

/// Ends three nodes, without letting them save anything.
struct PowerCut<'a>(&'a Path);

impl Drop for PowerCut<'_> {
    fn drop(&mut self) {
        let _ = command(BINARY.as_ref(), self.0, "dev kill n1 n2 n3 --dir cluster").output();
    }
}

/// The fourth node stays off, so it still counts as one of the old release.
fn start_all_but_fourth_node(root: &Path) -> PowerCut<'_> {
    let (cut, say) = (PowerCut(root), |line| run_for_json(BINARY.as_ref(), root, line));
    say("dev start n1 n2 n3 --dir cluster");
    wait_for("three upgraded nodes", || say("cluster rules")["rules_held_back_by"] == json!(["n4"]));
    cut
}

/// What a command with this exit code prints on stderr.
fn run_for_stderr(root: &Path, line: &str, code: i32) -> String {
    let done = command(BINARY.as_ref(), root, line).output().expect("runs");
    let said = String::from_utf8_lossy(&done.stderr).into_owned();
    assert_eq!(done.status.code(), Some(code), "{line}: {said}");
    said
}
