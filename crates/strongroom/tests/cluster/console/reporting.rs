//! A month's report is issued, overtaken by a later entry, and corrected. It goes on from the March of `finding`.

use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::world::World;

fn run_cli_json(world: &World, line: &str) -> Value {
    world.cluster.run_for_json(&line.split(' ').collect::<Vec<_>>())
}

pub(super) fn the_lists_of_late_footage_agree_with_the_report(world: &World) {
    let items = |line: &str, key: &str| {
        let rows = run_cli_json(world, &format!("--as unit-head {line} --unit U1"));
        let each = |row: &Value| row[key].as_array().cloned().unwrap_or_else(|| vec![row[key].clone()]);
        let all = rows.as_array().expect("a list").iter().flat_map(each);
        let mut items: Vec<_> = all.filter_map(|item| item.as_str().map(str::to_owned)).collect();
        items.sort();
        items
    };
    for (figure, line, key) in
        [("late", "activity late --month 2026-03", "items"), ("unlabelled", "activity overdue", "item")]
    {
        let counted = items(&format!("report month 2026-03 --list {figure}"), "item");
        assert_eq!(counted.len(), 2, "one of a visit, and one of none");
        assert_eq!(items(line, key), counted, "{line}");
    }
}

pub(super) fn an_issued_report_stays_and_its_correction_says_what_changed(world: &World) {
    let inspector = world.logged_in_visitor("inspector");
    let page = |name: &str| inspector.get(&format!("/reports/{name}?month=2026-03"));
    let is_offered = || page("month").links().iter().any(|link| link.starts_with("/reports/issue?"));
    assert!(is_offered());
    let is_foretold =
        |month| inspector.get(&format!("/reports/issue?month={month}")).html().contains("will-be-refused");
    assert_eq!(["2026-03", "2099-01"].map(is_foretold), [false, true]);
    inspector.submit(&page("issue"), "发布通报", &[]).assert_says("首次发布").assert_says("数字已封存");
    assert!(!is_offered(), "there is nothing to correct");
    let first = run_cli_json(world, "--as auditor report show 2026-03");

    run_cli_json(
        world,
        "--as recorder activity correct A-2 --field started_at --value 2026-02-27T09:00:00+08:00 --reason 日期有误",
    );
    let overtaken = run_cli_json(world, "--as auditor report show 2026-03");
    assert_eq!(overtaken["figures"], first["figures"]);
    let change = json!({ "unit": "U1", "person": "单国强", "figure": "activities", "before": 3, "after": 2 });
    assert_eq!(overtaken["changed_since"][0], change);
    page("month").assert_says("与已发通报有 3 处不同");
    inspector
        .submit(&page("issue"), "发布更正", &[("reason", "一次活动属于二月")])
        .assert_says("第 1 次更正")
        .assert_says("一次活动属于二月");

    let second = run_cli_json(world, "--as unit-head report show 2026-03 --unit U1");
    assert_eq!((&second["corrected"], &second["changed_since"]), (&overtaken["changed_since"], &json!([])));
    assert_eq!((&second["figures"][0]["count"], &second["figures"][0]["month_before"]), (&json!(2), &json!(1)));
    // Whoever is named after a role in a trial belongs to no unit.
    let dir = world.cluster.dir();
    world.cluster.run_expecting_success(&[
        "pki",
        "issue-client",
        "wu",
        "--authorities",
        &format!("{dir}/pki"),
        "--to",
        &format!("{dir}/identities"),
    ]);
    run_cli_json(
        world,
        &format!("principal register wu --certificate {dir}/identities/wu.pem --role unit-head --unit U1"),
    );
    let reasons = ["auditor", "wu"].map(|who| {
        run_cli_json(world, &format!("--as {who} report show 2026-03 --unit U1"))["edition"]["reason"].clone()
    });
    assert_eq!(reasons, [json!("一次活动属于二月"), Value::Null], "the agency's reason may name people of any unit");
    let earlier = format!("/reports/issued?month=2026-03&record={}", first["edition"]["record"]);
    inspector.get(&earlier).assert_says("本版已被更正");
    let sealed = inspector.get(&format!("{earlier}&format=tsv"));
    assert_eq!(first["edition"]["sha256"], hex::encode(Sha256::digest(sealed.html().as_bytes())));
}
