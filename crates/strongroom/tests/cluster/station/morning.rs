//! The next morning in the console, with the camera that the samples have docked.

use super::{run_for_json, run_for_rows};
use crate::console::chromium::Chromium;
use crate::console::world::World;

#[test]
fn what_an_officer_corrects_after_a_slip_is_saved_or_refused_and_never_dropped() {
    let (world, chromium) = (World::with_samples(), Chromium::start());
    chromium.adopt_visitor_login(&world.logged_in_visitor("recorder"));
    let fill_in = |party: &str| {
        for (field, text) in [("party", party), ("matter", "复查"), ("place", "江北路 88 号")] {
            chromium.fill(&format!("#field-{field}"), text);
        }
    };
    chromium.open(&world.origins[0], "/activities/proposed");
    chromium.click_and_wait_for_page("main a[href^='/activities/confirm']");
    let activity = chromium.evaluate_js("new URLSearchParams(location.search).get('activity')");
    let activity = activity.as_str().expect("a number");
    let end = chromium.evaluate_js("document.getElementById('field-ended_at').value");
    fill_in("写错的商店");
    chromium.evaluate_js("document.getElementById('field-ended_at').value = '2020-01-01T08:00:00'");
    chromium.click_and_wait_for_page("form.form button");
    chromium.wait_for_text_on_page("尚未保存任何内容");

    // Meanwhile the activity comes about in another way, as it does when a later step of the form fails.
    let facts =
        "--unit U1 --kind 现场检查 --party 先登记的商店 --place 江北路 --officer 张三:ZF001 --officer 李四:ZF002";
    run_for_json(&world.cluster, &format!("--as recorder activity open {activity} {facts}"));
    fill_in("鑫禾餐饮店");
    chromium.evaluate_js(&format!("document.getElementById('field-ended_at').value = {end}"));
    chromium.click_and_wait_for_page("form.form button");
    chromium.wait_for_text_on_page("您的更改没有保存");
    chromium.wait_for_text_on_page("先登记的商店");
    chromium.close_asserting_no_faults();
}

#[test]
fn an_officer_confirms_and_labels_a_visit_in_three_clicks_and_the_head_hears_of_its_mark() {
    let (world, chromium) = (World::with_samples(), Chromium::start());
    let visits = run_for_rows(&world.cluster, "activity proposed");
    assert_eq!((visits.len(), &visits[0]["marked"]), (1, &true.into()), "{visits:#?}");
    let item = visits[0]["items"][0].as_str().expect("an item");

    chromium.adopt_visitor_login(&world.logged_in_visitor("recorder"));
    chromium.open(&world.origins[0], "/");
    chromium.click_and_wait_for_page("main a[href='/activities/proposed']");
    chromium.note_accessibility_and_js_faults("proposed-visits");
    chromium.click_and_wait_for_page("main a[href^='/activities/confirm']");
    for (field, text) in [("party", "鑫禾餐饮店"), ("matter", "复查"), ("place", "江北路 88 号")] {
        chromium.fill(&format!("#field-{field}"), text);
    }
    chromium.note_accessibility_and_js_faults("confirm-a-visit");
    chromium.compare_with_manual_picture("confirm");
    chromium.click_and_wait_for_page("form.form button");
    chromium.wait_for_text_on_page("没有待确认的录像");

    let shown = run_for_json(&world.cluster, &format!("item show {item}"));
    assert!(
        shown["labels"]["content"] == "复查" && shown["labels_missing"].as_array().is_none_or(Vec::is_empty),
        "{shown:#}"
    );
    let activity = run_for_json(
        &world.cluster,
        &format!("activity show {}", shown["activities"][0].as_str().expect("an activity")),
    );
    assert!(activity["party"] == "鑫禾餐饮店" && activity["gaps"].as_array().is_none_or(Vec::is_empty), "{activity:#}");

    chromium.adopt_visitor_login(&world.logged_in_visitor("unit-head"));
    chromium.open(&world.origins[0], "/");
    chromium.wait_for_text_on_page("重点");
    chromium.click_and_wait_for_page("main a[href='/notices']");
    chromium.note_accessibility_and_js_faults("notice-of-a-mark");
    chromium.close_asserting_no_faults();
}
