//! What the review screen does when things change during a sitting. The appraisal counts each refused view against its
//! person, so the screen must never ask for one by itself.

use serde_json::json;

use super::Office;
use crate::console::stories::GO;

pub(super) fn a_film_that_is_restricted_meanwhile_is_passed_over(office: &Office) {
    let (first, second) = (&office.items[4], &office.items[5]);
    office.run_for_json(&format!("--as legal item label {second} @00:05=当事人的病历"));
    office.run_for_json("--as legal case open C-2 --unit U1 --title 鑫禾商行店外经营案");
    office.run_for_json(&format!("--as legal case bind C-2 --item {first} --item {second}"));
    let legal = office.world.logged_in_visitor("legal");
    let screen = legal.submit(&legal.get("/review/case/C-2"), "/review/", &[]);
    assert!(screen.assert_ok().html().contains("当事人的病历"));

    office.run_for_json(&format!("--as legal item restrict {second} --kind personal-information --reason 申请"));
    let judged = legal.submit(&screen, "id=\"affirm\"", &[]);
    assert_eq!(judged.assert_ok().path.split('?').next(), screen.path.split('?').next());
    assert!(!judged.html().contains("当事人的病历"));
    let records = office.run_for_json(&format!("item history {second}"));
    assert!(records.as_array().expect("records").iter().all(|record| record["result"] == "done"), "{records}");

    // Two tabs show the same verdict, and one of them changes it.
    let failed = [("review.complete", "否"), ("review.standard", "否"), ("review.remark", "缺少亮证")];
    legal.submit(&judged, "id=\"judge\"", &failed).assert_ok();
    assert_eq!(legal.submit(&judged, "id=\"affirm\"", &[]).assert_says("案审意见已有改动").status, 422);
    let stored = legal.get(&judged.path).form("id=\"judge\"").fields;
    assert!(stored.contains(&("review.complete".to_owned(), "否".to_owned())), "{stored:?}");
}

pub(super) fn a_film_that_has_left_the_screen_cannot_be_passed(office: &Office) {
    let chromium = office.open_page_as("legal", "/review/case/C-2");
    chromium.click_and_wait_for_page(GO);
    office.wait_until_film_plays(4);
    assert!(chromium.element_text("#verdict h2").contains("D2 08:59"), "the verdict names its film");
    let forms = || chromium.evaluate_js("[...document.querySelectorAll('#verdict form')].map(it => it.id)");
    assert_eq!(forms(), json!(["affirm", "judge"]));
    office.run_for_json(&format!(
        "--as legal item restrict {} --kind personal-information --reason 申请",
        office.items[4]
    ));
    chromium.wait_until_js_true("!document.getElementById('player')");
    assert_eq!(forms(), json!(["judge"]));
    assert_eq!(chromium.evaluate_js("document.querySelector('#verdict button:enabled')"), json!(null));
}

pub(super) fn a_film_that_is_no_evidence_of_the_case_plays_by_itself(office: &Office) {
    let other = &office.items[2];
    let form = office.world.logged_in_visitor("legal").get(&format!("/review/case/C-2?item={other}"));
    assert_eq!(form.assert_ok().path, format!("/review/item/{other}"));
}
