//! The review screen in Chromium: what its tasks cost in clicks, and that the ledger has exactly what was opened.

mod meanwhile;

use std::io::Write as _;
use std::process::Command;

use serde_json::{Value, json};
use strongroom_testkit::wait_for;

use crate::console::chromium::{Chromium, Effort, pick_by_language};
use crate::console::stories::GO;
use crate::console::world::World;

/// Each lasts a minute. D2 has two chapters and a pause between them, and nobody records for the seven minutes before the last.
const FILMS: [(&str, &str); 7] = [
    ("D1", "09:00:00"),
    ("D3", "09:00:02"),
    ("D4", "09:00:04"),
    ("D5", "09:00:06"),
    ("D2", "08:59:20"),
    ("D2", "09:00:40"),
    ("D1", "09:09:00"),
];
/// Their indexes in time order.
const IN_ORDER: [usize; 7] = [4, 0, 1, 2, 3, 5, 6];
/// With these, a spot check has five headings, as in Qidong.
const FURTHER_HEADS: &str = r#"{ code = "recorded", words = "是否进行记录" }, { code = "conduct", words = "用语、行为是否规范" },
    { code = "whole", words = "是否不间断记录" }, { code = "handling", words = "资料的移交、管理和使用" }, "#;
const VIEWING_LISTS: &str =
    "\n[[standing-view]]\nroles = [\"legal\"]\nover = \"handed-over\"\nrule = \"C5\"\narticle = \"凭清单查阅\"\n";
const VIDEOS: &str = "[...document.querySelectorAll('video')]";

struct Office {
    world: World,
    chromium: Chromium,
    items: Vec<String>,
}

#[test]
fn a_visit_is_reviewed_in_few_clicks_and_only_what_was_opened_is_recorded() {
    let office = Office::with_a_visit();
    an_officer_watches_their_own_film(&office);
    a_spot_check_goes_from_film_to_film(&office);
    a_failed_check_takes_five_clicks_beside_the_picture(&office);
    four_cameras_play_on_one_clock(&office);
    a_case_gets_its_verdicts(&office);
    a_grant_is_not_spent_by_going_back(&office);
    meanwhile::a_film_that_is_restricted_meanwhile_is_passed_over(&office);
    meanwhile::a_film_that_has_left_the_screen_cannot_be_passed(&office);
    meanwhile::a_film_that_is_no_evidence_of_the_case_plays_by_itself(&office);
    a_film_on_a_viewing_list_plays_at_once_from_the_search(&office);
    office.chromium.close_asserting_no_faults();
}

fn an_officer_watches_their_own_film(office: &Office) {
    let chromium = office.open_page_as("recorder", "/");
    let effort = chromium.count_clicks_and_page_loads(|| {
        chromium.click_and_wait_for_page(".menu a[href='/items']");
        chromium.click_and_wait_for_page(&format!("main [formaction^='/review/'][formaction*='{}']", office.items[0]));
        office.wait_until_film_plays(0);
    });
    assert_eq!(effort.clicks, 2);
    assert_eq!(office.act_counts_per_film("view.begin recorder"), [1, 0, 0, 0, 0, 0, 0]);
    let history = office.run_for_json(&format!("item history {}", office.items[0])).to_string();
    assert!(history.contains("回看本人参加的执法活动的记录"), "the reason must fit a partner's film too: {history}");
    assert!(office.world.logged_in_visitor("recorder").get("/items").text().contains("打开过"));
    let page = "fetch(location.href).then(it => it.text()).then(it => it.includes('id=\"pending\"'))";
    assert_eq!(chromium.evaluate_js(page), true, "the page says that its film is loading");
    chromium.wait_until_js_true("!document.getElementById('pending')");
    chromium.save_screenshot("review-own");
}

fn a_spot_check_goes_from_film_to_film(office: &Office) {
    office.run_for_json("--as inspector draw record --unit U1 --from 2020-01-01 --to 2099-01-01 --ratio 100");
    let inspector = office.world.logged_in_visitor("inspector");
    wait_for("the sample", || inspector.get("/inspections/DRAW-1/proof").status == 200);
    let chromium = office.open_page_as("inspector", "/inspections/DRAW-1");
    chromium.click_and_wait_for_page(".title .watch");
    office.wait_until_film_plays(IN_ORDER[0]);
    for next in &IN_ORDER[1..3] {
        let effort = chromium.count_clicks_and_page_loads(|| {
            chromium.click("#affirm button");
            office.wait_until_film_plays(*next);
        });
        assert_eq!(effort, Effort { clicks: 1, page_loads: 0 });
    }
    chromium.note_accessibility_and_js_faults("review-draw");

    // A refusal keeps the film and what was entered.
    chromium.click("#verdict summary");
    chromium.click("#judge [value='not met']");
    chromium.click("#judge button");
    chromium.wait_until_js_true("!refused.hidden && affirm.hidden");
    chromium.save_screenshot("review-refused");
    chromium.fill("[name=problem]", "未出示证件");
    chromium.click("#judge button");
    office.wait_until_film_plays(IN_ORDER[3]);
    let by_key = chromium.count_clicks_and_page_loads(|| {
        chromium.fill("#play", "n");
        office.wait_until_film_plays(IN_ORDER[4]);
    });
    assert_eq!(by_key, Effort { clicks: 0, page_loads: 0 });
    assert_eq!(office.act_counts_per_film("view.begin inspector"), [1, 1, 1, 1, 1, 0, 0]);
    assert_eq!(office.act_counts_per_film("session.end inspector"), [1, 1, 1, 0, 1, 0, 0]);

    // The next sitting knows what was seen, and begins where a result is missing.
    chromium.click_and_wait_for_page("form[action$='/end'] button");
    chromium.wait_for_text_on_page("未出示证件");
    chromium.click_and_wait_for_page(".title .watch");
    office.wait_until_film_plays(IN_ORDER[3]);
    let tags = chromium
        .evaluate_js("[...films.querySelectorAll('.entry')].map(it => it.querySelector('.tag')?.classList[1] ?? '')");
    assert_eq!(tags, json!(["green", "green", "amber", "plain", "plain", "", ""]));
}

/// It goes on from the film at which the sitting stands.
fn a_failed_check_takes_five_clicks_beside_the_picture(office: &Office) {
    let chromium = &office.chromium;
    let effort = chromium.count_clicks_and_page_loads(|| {
        chromium.click("#verdict summary");
        chromium.click("#judge [name='head.conduct'][value='not met']");
        chromium.fill("[name=problem]", "用语不规范");
        chromium.fill("[name=measure]", "重新培训");
        chromium.evaluate_js("judge.querySelector('button').scrollIntoView({ block: 'end' })");
        let is_in_view =
            "(it => scrollY > 0 && it.top >= 0 && it.bottom <= innerHeight)(footage.getBoundingClientRect())";
        assert_eq!(chromium.evaluate_js(is_in_view), true);
        chromium.save_screenshot("review-failed");
        chromium.click("#judge button");
        office.wait_until_film_plays(IN_ORDER[4]);
    });
    assert_eq!(effort, Effort { clicks: 5, page_loads: 0 });
    let sheet = office.world.logged_in_visitor("inspector").get("/inspections/DRAW-1").text();
    assert_eq!(["不符合", "待整改"].map(|words| sheet.matches(words).count()), [2, 1], "{sheet}");
    office.world.logged_in_visitor("recorder").get("/").assert_says("重新培训");
}

fn four_cameras_play_on_one_clock(office: &Office) {
    let chromium = office.open_page_as("unit-head", &format!("/review/visit/A-1?item={}", office.items[0]));
    chromium.fill("[name=reason]", "核实投诉");
    chromium.click_and_wait_for_page(GO);
    office.wait_until_film_plays(0);
    chromium.click("#play");
    let seek = |second: u32| chromium.evaluate_js(&format!("(seek.value = {second}, seek.oninput())"));
    let stand_at = |seconds: &str| {
        chromium.wait_until_js_true(&format!(
            "{VIDEOS}.map(it => it.readyState > 1 && Math.round(it.currentTime)).join() === '{seconds}'"
        ));
    };
    seek(10);
    for (camera, seconds) in [("D2", "10,50"), ("D3", "10,50,8"), ("D4", "10,50,8,6")] {
        chromium.click(&format!("[type=checkbox][value={camera}]"));
        stand_at(seconds);
    }
    assert_eq!(chromium.evaluate_js("document.activeElement.id"), "play", "Space would untick the camera");
    assert_eq!(chromium.element_text("#wall"), "09:00:10");
    assert_eq!(chromium.evaluate_js("document.querySelector('[value=D5]').disabled"), true);
    chromium.click("[data-camera=D3] .sound");
    seek(30);
    stand_at("30,28,26");
    assert!(chromium.element_text("[data-camera=D2]").contains("09:00:40"));
    chromium.wait_for_text_on_page(pick_by_language("09:01:40 至 09:09:00 没有记录", "09:01:40"));
    chromium.note_accessibility_and_js_faults("review-cameras");
    assert_eq!(office.act_counts_per_film("view.begin unit-head"), [1, 1, 1, 0, 1, 0, 0]);
    seek(59);
    stand_at("59,19,57,55");
    assert_eq!(chromium.evaluate_js(&format!("{VIDEOS}.map(it => it.muted)")), json!([true, true, false, true]));
    // The clock goes on with another camera when the first has stopped.
    chromium.click("#play");
    office.wait_until_film_plays(5);
    chromium.wait_until_js_true("wall.textContent >= '09:01:00'");
    assert!(office.run_for_json(&format!("item history {}", office.items[5])).to_string().contains("核实投诉"));

    chromium.click("#play");
    chromium.click(&format!("#films [value='{}']", office.items[1]));
    office.wait_until_film_plays(1);
    assert_eq!(chromium.evaluate_js("document.querySelectorAll('#player figure').length"), 4, "the cameras stay");
}

fn a_case_gets_its_verdicts(office: &Office) {
    let Office { world, items, .. } = office;
    let (archivist, request) = (world.logged_in_visitor("archivist"), world.cluster.submit_copy_request(&items[0]));
    office.run_for_json(&format!("--as head request approve {request}"));
    let copy = archivist.submit(&archivist.get(&format!("/copy/{request}")), "/copy/", &[]);
    let lines = [("lines", "1-4 执法人员：请出示营业执照\n30-59 当事人：在店里")];
    archivist.submit(&archivist.get(&format!("{}/transcript/0", copy.path)), "/transcript/", &lines).assert_ok();
    office.run_for_json("--as legal case open C-1 --unit U1 --title 鑫禾商行占道经营案");
    office
        .run_for_json(&format!("--as legal case bind C-1 --item {} --item {} --item {}", items[6], items[1], items[0]));
    office.run_for_json(&format!("--as legal item restrict {} --kind personal-information --reason 申请", items[1]));

    let chromium = office.open_page_as("legal", "/review/case/C-1");
    chromium.click_and_wait_for_page(GO);
    office.wait_until_film_plays(0);
    chromium.click("button[name=words]");
    chromium.click("#said button:last-child");
    chromium.wait_until_js_true(
        "footage.currentTime >= 30 && document.querySelector('.said').innerText.includes('在店里')",
    );
    chromium.click("#films summary");
    chromium.note_accessibility_and_js_faults("review-case");
    chromium.click("#affirm button");
    office.wait_until_film_plays(6);
    assert_eq!(
        office.act_counts_per_film("view.begin legal"),
        [1, 0, 0, 0, 0, 0, 1],
        "the restricted film is passed over"
    );
    let sheet = world.logged_in_visitor("legal").get("/case/C-1/review").form("review.complete");
    assert!(sheet.fields.contains(&(format!("{}.review.standard", items[0]), "是".to_owned())));
}

fn a_grant_is_not_spent_by_going_back(office: &Office) {
    let (first, second) = (&office.items[2], &office.items[3]);
    office.run_for_json(&format!(
        "--as legal request submit --act view --item {first} --item {second} --reason 当事人申请"
    ));
    let chromium = office.open_page_as("head", "/review/request/REQ-2");
    chromium.click_and_wait_for_page(GO);
    office.wait_until_film_plays(2);
    chromium.save_screenshot("review-request");
    chromium.click_and_wait_for_page("#verdict a[href$='/approve']");
    office.run_for_json("--as head request approve REQ-2");

    let archivist = office.world.logged_in_visitor("archivist");
    let begun = archivist.submit(&archivist.get("/review/request/REQ-2"), "/review/", &[]);
    let next = archivist.submit(begun.assert_ok(), "id=\"playlist\"", &[("item", second)]);
    assert_eq!(archivist.submit(next.assert_ok(), "id=\"playlist\"", &[("item", first)]).path, begun.path);
    assert_eq!(archivist.submit(&next, "id=\"playlist\"", &[("item", &office.items[0])]).status, 422);
    assert_eq!(office.run_for_json("--as legal request show REQ-2")["uses"], 2);
}

fn a_film_on_a_viewing_list_plays_at_once_from_the_search(office: &Office) {
    let (recorder, legal, item) =
        (office.world.logged_in_visitor("recorder"), office.world.logged_in_visitor("legal"), &office.items[6]);
    let list = [("viewer", "legal"), ("document", "案卷7号")];
    recorder.submit(&recorder.get(&format!("/lists/new?item={item}")), "/lists/new", &list).assert_ok();
    let screen = legal.submit(&legal.get(&format!("/items/{item}")), "/review/item/", &[]);
    assert!(screen.assert_says("案卷7号").path.starts_with("/viewing/"), "{}", screen.path);
}

impl Office {
    fn with_a_visit() -> Self {
        let mut profile = tempfile::NamedTempFile::new().expect("a file");
        let text =
            include_str!("../../../../../profiles/dev.toml").replace("heads = [", &format!("heads = [{FURTHER_HEADS}"));
        profile.write_all((text + VIEWING_LISTS).as_bytes()).expect("writes");
        let mut office = Self {
            world: World::up_with_profile_and_options(Some(profile.path().to_owned()), &[]),
            chromium: Chromium::start(),
            items: Vec::new(),
        };
        (2..=5).for_each(|number| {
            drop(office.run_for_json(&format!("--as custodian device add D{number} --unit U1 --type bwc")))
        });
        office.run_for_json(
            "--as recorder activity open A-1 --unit U1 --kind 巡查 --officer recorder:3201 --party 鑫禾商行 \
             --place 人民中路88号 --matter 占道经营 --started 2026-03-01T08:59:20",
        );
        for (index, (device, start)) in FILMS.into_iter().enumerate() {
            let path = office.world.cluster.scratch_path(&format!("{index}.mp4"));
            let film = format!(
                "-f lavfi -i testsrc=s=320x180:r=2:d=60,hue=h={} -g 4 -pix_fmt yuv420p -preset ultrafast",
                index * 50
            );
            assert!(Command::new("ffmpeg").args(film.split(' ')).arg(&path).output().expect("runs").status.success());
            let facts = format!("--device {device} --unit U1 --activity A-1 --recorded-start 2026-03-01T{start}");
            let sealed = office.run_for_json(&format!("ingest {} {facts}", path.display()));
            office.items.push(sealed[0]["item"].as_str().expect("an item").to_owned());
        }
        office.run_for_json("--as recorder activity end A-1 --at 2026-03-01T09:10:00");
        office
    }

    fn run_for_json(&self, line: &str) -> Value {
        self.world.cluster.run_for_json(&line.split(' ').collect::<Vec<_>>())
    }

    fn open_page_as(&self, who: &str, path: &str) -> &Chromium {
        self.chromium.adopt_visitor_login(&self.world.logged_in_visitor(who));
        self.chromium.open(&self.world.origins[0], path);
        &self.chromium
    }

    #[track_caller]
    fn wait_until_film_plays(&self, index: usize) {
        let is_current = format!("document.querySelector('#films [aria-current]').value === '{}'", self.items[index]);
        self.chromium
            .wait_until_js_true(&format!("{is_current} && footage.played.length > 0 && footage.videoWidth === 320"));
    }

    /// How often the ledger has this act of each film.
    fn act_counts_per_film(&self, act: &str) -> Vec<usize> {
        self.items
            .iter()
            .map(|item| self.world.acts_done_to_item(item).iter().filter(|done| *done == act).count())
            .collect()
    }
}
