//! Papers and pages in a clerk's words, and a login that runs out under a half-filled form.

use std::fs;
use std::path::Path;

use serde_json::Value;

use super::ingest;
use crate::console::chromium::{Chromium, pick_by_language};
use crate::console::world::World;

/// R-003-6c.
#[test]
fn a_slip_keeps_what_was_signed_and_the_signer_reads_the_case() {
    let profile = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../profiles/xiamen-chengguan.toml");
    let world = World::up_with_profile_and_options(Some(profile), &[]);
    let run = |line: &str| world.cluster.run_for_json(&format!("--as legal {line}").split(' ').collect::<Vec<_>>());
    let item = ingest(&world, "现场.mp4", "--device D1");
    run("case open C-17 --unit U1 --title 占道经营案");
    run(&format!("case bind C-17 --item {item}"));
    let court = "--field recipient=区法院 --field recipient_kind=court --field letter_no=9号 --field agent_id=3号";
    run(&format!("request submit --act transfer --item {item} --reason 举证 {court}"));
    let slip = |stage: &str| {
        let files = run(&format!(
            "form fill retrieval-slip REQ-1 --no-pdf --to {}",
            world.cluster.scratch_path(stage).display()
        ));
        let json = fs::read(files[1]["file"].as_str().expect("a path")).expect("reads");
        let form: Value = serde_json::from_slice(&json).expect("JSON");
        ["申请人", "申请单位", "接收对象", "案号", "调用人", "调用单位"].map(|words| {
            let field = form["fields"].as_array().expect("fields").iter().find(|field| field["words"] == words);
            field.expect(words)["cell"]["text"].clone()
        })
    };
    let offered = world.logged_in_visitor("legal").open_tab("/requests/REQ-1").click_link("文书").page.links().concat();
    assert!(offered.contains("kind=retrieval-slip") && !offered.contains("kind=publish-approval"), "{offered}");
    let signed = slip("before");
    assert_eq!(signed, ["legal", "厦门市城市管理行政执法局", "区法院", "C-17", "—", "—"]);
    world
        .visitor_with_passkey("head")
        .open_tab("/requests/REQ-1/approve")
        .assert_contains("所属案件：C-17 占道经营案")
        .sign();

    let hand_out = world.logged_in_visitor("archivist").open_tab("/copy/REQ-1");
    for label in ["调用人", "调用单位"] {
        hand_out.assert_contains(label);
        assert!(include_str!("../../../../../../docs/guide/court.md").contains(&format!("“{label}”")));
    }
    hand_out.submit_only_form("field.applicant=书记员");
    let handed_out = slip("after");
    assert_eq!(handed_out[..4], signed[..4]);
    assert_eq!(handed_out[4..], ["书记员", "区法院"]);
}

#[test]
fn details_wait_behind_their_switch_and_a_form_outlives_its_login() {
    let (world, chromium) = (World::up(), Chromium::start());
    let request = world.cluster.submit_copy_request(&ingest(&world, "现场.mp4", "--device D1"));
    let legal = world.visitor_with_passkey("legal");
    chromium.adopt_visitor_login(&legal);
    chromium.open(&legal.origin, &format!("/requests/{request}"));
    let shows_records =
        "[...document.querySelectorAll('main .record')].some(it => it.offsetWidth && !it.closest('details'))";
    assert_eq!(chromium.evaluate_js(shows_records), false);
    chromium.click_and_wait_for_page(".who a[href*='details=shown']");
    assert_eq!(chromium.evaluate_js(shows_records), true);

    chromium.open(&legal.origin, &format!("/requests/{request}/withdraw"));
    chromium.fill("[name=reason]", "写了一半");
    let comes_back = || chromium.evaluate_js("dispatchEvent(new Event('focus'))");
    // No timeout is short enough to wait for, so the page hears of a login with a minute left unless it prolongs it.
    chromium.evaluate_js(
        "(real => fetch = async (address, options) => {
            const answer = await real(address, options);
            if (!answer.ok || !address.includes('unattended')) return answer;
            return new Response(JSON.stringify({ ...await answer.json(), ...window.told ?? { seconds: 60 } }));
        })(fetch) && null",
    );
    comes_back();
    chromium.wait_until_js_true("!idle.children[0].hidden");
    chromium.note_accessibility_and_js_faults("idle-warning");
    chromium.click("#idle button");
    chromium.wait_until_js_true("idle.children[0].hidden");
    let hours_left = chromium.evaluate_js("Math.round(idle.dataset.atMost / 3600)");
    assert_eq!(hours_left, 10);
    chromium.evaluate_js("(window.told = { atMost: 240 }) && null");
    comes_back();
    chromium.wait_until_js_true("!idle.children[2].hidden && idle.children[0].hidden");

    legal.submit(&legal.get("/"), "/logout", &[]);
    comes_back();
    chromium.wait_until_js_true("!idle.children[1].hidden");
    chromium.save_screenshot("idle-ended");
    chromium.adopt_visitor_login(&world.logged_in_visitor("head"));
    chromium.click("main button.go");
    chromium.wait_until_js_true("document.activeElement.matches('#idle a')");
    legal.sign_and_submit(&legal.get("/login")).assert_ok();
    chromium.adopt_visitor_login(&legal);
    chromium.wait_until_js_true("dispatchEvent(new Event('focus')) && idle.children[1].hidden");
    assert_eq!(chromium.evaluate_js("document.querySelector('[name=reason]').value"), "写了一半");
    chromium.click_and_wait_for_page("main button.go");
    chromium.wait_for_text_on_page(pick_by_language("已撤回", "ithdrawn"));
    chromium.close_asserting_no_faults();
}
