//! A stored cluster runs today's binary on all nodes under its old rules, until an operator commits.

use std::path::Path;

use serde_json::json;
use strongroom_machine::rules;
use strongroom_testkit::wait_for;

use super::{Stored, all, command, say, unpack};
use crate::BINARY;
use crate::console::visitor::Visitor;

/// Clients have written these words into ledgers of 0.2.0.
const HELD_AHEAD: &str = "rules held ahead at version 5 预先暂缓启用新规则";

#[test]
fn held_rules_outlast_a_power_cut_and_are_warned_of_until_the_commit() {
    let folder = unpack("f714812");
    hold_before_the_last_node(folder.path());
    let stored = Stored::up(folder);
    let knows_newest = |node: &serde_json::Value| node["rules_version"] == rules::NEWEST;
    wait_for("a report of each node", || all(&stored.say("cluster status")["nodes"]).iter().all(knows_newest));
    stored.wait_for_tick();
    let shown = stored.say("cluster rules");
    assert_eq!(json!([shown["rules_version"], shown["held"], shown["rules_held_back_by"]]), json!([4, true, []]));

    let root = stored.cluster.path("");
    let restrict = |name| {
        let line = format!("--as legal item restrict {} --kind suspected-secret --reason 疑似", stored.item(name));
        messages(&root, &line, 0)
    };
    let said = restrict("held");
    assert!(said.contains("ends no earlier grant") && said.contains("request revoke"), "{said}");
    let about = format!("--as legal item restrict {} --reason 误录", stored.item("held"));
    assert!(messages(&root, &format!("{about} --kind non-duty"), 3).contains("would replace"));
    let classify = |class| format!("--as legal item classify {} {class} --basis 审查", stored.item("held"));
    messages(&root, &classify("state-secret"), 0);
    assert!(messages(&root, &classify("personal-privacy"), 3).contains("would replace"));
    let by_words = "--as legal hold place W --authority 法院 --reason 诉讼 --text 张三 --dry-run";
    assert!(messages(&root, by_words, 3).contains("needs rules version 6"));
    let digest = stored.say(&format!("--as legal item show {}", stored.item("late")))["sha256"].clone();
    let by_digest = format!("--as legal item find {}", digest.as_str().expect("a digest"));
    assert!(messages(&root, &by_digest, 0).contains("can miss a stored item"));
    let places = stored.say("dev up --dir cluster");
    for (who, page, words) in [
        ("legal", format!("/items/{}", stored.item("held")), "不会终止此前的使用许可"),
        ("ops", "/health".into(), "保持为第 4 版"),
    ] {
        let visitor = Visitor::new(places["consoles"][0].as_str().expect("an address"), None);
        visitor.submit(&visitor.get("/login"), "/login/trial", &[("who", who)]).ok();
        visitor.get(&page).ok().says(words);
    }

    let shown = stored.say("cluster rules commit");
    assert_eq!(json!([shown["rules_version"], shown["held"]]), json!([rules::NEWEST, false]));
    wait_for("whole indexes", || stored.say("cluster rules")["fillings"] == json!([]));
    messages(&root, &classify("personal-privacy"), 0);
    let classes = &stored.say(&format!("--as legal item show {}", stored.item("held")))["classes"];
    assert_eq!(*classes, json!(["state-secret", "personal-privacy"]));
    assert!(!messages(&root, &by_digest, 0).contains("can miss"));
    assert!(stored.say(&by_digest).to_string().contains(stored.item("late")));
    let said = restrict("late");
    assert!(!said.contains("upgrade"), "{said}");
}

#[test]
fn rules_that_were_held_ahead_stay_when_all_nodes_are_upgraded_and_the_ledger_names_who_decided() {
    let folder = unpack("6ccf61a");
    announce_hold_before_the_last_node(folder.path());
    let stored = Stored::up(folder);
    let knows_newest = |node: &serde_json::Value| node["rules_version"] == rules::NEWEST;
    wait_for("a report of each node", || all(&stored.say("cluster status")["nodes"]).iter().all(knows_newest));
    stored.wait_for_tick();
    let shown = stored.say("cluster rules");
    assert_eq!(json!([shown["rules_version"], shown["held"], shown["rules_held_back_by"]]), json!([5, true, []]));

    stored.say("cluster maintenance announce n4 --for 1h --reason 搬迁");
    assert_eq!(stored.say("cluster rules commit")["rules_version"], rules::NEWEST);
    for line in ["cluster rules hold", "cluster rules hold", "cluster rules commit", "cluster rules commit"] {
        stored.say(line);
    }
    let announced = stored.say("cluster maintenance");
    assert!(all(&announced).iter().any(|one| one["node"] == "n4" && one["reason"] == "搬迁"), "{announced:#}");

    let records = stored.say("ledger records --limit 1000");
    let is_notice = |it: &&serde_json::Value| it["act"] == "node.maintenance" && it["facts"]["reason"] != "搬迁";
    let mut notices: Vec<_> = all(&records).iter().filter(is_notice).collect();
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
    let _cut = start_three_nodes(root);
    let mut announce = command(BINARY.as_ref(), root, "cluster maintenance announce n1 --for 1s");
    let done = announce.args(["--reason", HELD_AHEAD]).output().expect("runs");
    assert!(done.status.success(), "{done:?}");
    wait_for("the end of the maintenance", || say(BINARY.as_ref(), root, "cluster maintenance") == json!([]));
}

fn hold_before_the_last_node(root: &Path) {
    let _cut = start_three_nodes(root);
    assert_eq!(say(BINARY.as_ref(), root, "cluster rules hold")["held"], true);
    let said = messages(root, "cluster rules commit", 3);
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
fn start_three_nodes(root: &Path) -> PowerCut<'_> {
    let (cut, say) = (PowerCut(root), |line| say(BINARY.as_ref(), root, line));
    say("dev start n1 n2 n3 --dir cluster");
    wait_for("three upgraded nodes", || say("cluster rules")["rules_held_back_by"] == json!(["n4"]));
    cut
}

/// What a command with this exit code prints on stderr.
fn messages(root: &Path, line: &str, code: i32) -> String {
    let done = command(BINARY.as_ref(), root, line).output().expect("runs");
    let said = String::from_utf8_lossy(&done.stderr).into_owned();
    assert_eq!(done.status.code(), Some(code), "{line}: {said}");
    said
}
