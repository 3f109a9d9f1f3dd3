//! Lists by visit with their pictures, and the clicks from nine films to a court, under Xiamen's regulation.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use strongroom_testkit::wait_for;

use super::stories::GO;
use crate::console::chromium::Chromium;
use crate::console::visitor::{Page, Visitor};
use crate::console::world::World;

const TAB: &str = "\u{e004}";
const SHOWN: &str = "document.querySelectorAll('canvas[data-state=shown]').length";

#[test]
fn nine_films_are_listed_by_visit_become_a_case_and_go_to_a_court() {
    let profile = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../profiles/xiamen-chengguan.toml");
    let (world, chromium) = (World::up_with_profile_and_options(Some(profile), &[]), Chromium::start());
    let visits = create_three_visits(&world);
    a_case_takes_seven_clicks_at_most(&world, &chromium, &visits);
    pictures_are_for_who_may_view_and_are_no_viewing(&world, &chromium, &visits);
    a_transfer_takes_twelve_clicks_at_most(&world, &chromium);
    a_restriction_takes_the_picture_from_an_open_page(&world, &chromium, &visits[0][1]);
    chromium.close_asserting_no_faults();
}

fn run_cli_json(world: &World, line: &str) -> Value {
    world.cluster.run_for_json(&line.split(' ').collect::<Vec<_>>())
}

/// The items of each visit in the order of time, which is not that of their seals. `recorder` was at the first two.
fn create_three_visits(world: &World) -> [Vec<String>; 3] {
    let film = world.cluster.scratch_path("red.mp4");
    let options = "-nostdin -v error -f lavfi -i color=red:s=64x36:r=1:d=2 -pix_fmt yuv420p".split(' ');
    assert!(Command::new("ffmpeg").args(options).arg(&film).status().expect("ffmpeg runs").success());
    let now: strongroom_types::UnixMillis = run_cli_json(world, "--as legal principal whoami")["now"]
        .as_str()
        .and_then(|now| now.parse().ok())
        .expect("a time");
    [(3, "recorder"), (2, "recorder"), (1, "马骁")].map(|(ago, officer)| {
        let day = &now.plus_ms(-ago * 86_400_000).to_string()[..10];
        let about = format!("--kind patrol_inspection --party 鑫禾餐饮店 --place 江北路 --officer {officer}:3502");
        run_cli_json(world, &format!("--as unit-head activity open A-{ago} --unit U1 {about} --started {day}T09:00"));
        let paths = [2, 1, 0].map(|minute| {
            let path = world.cluster.scratch_path(&format!("{}-090{minute}00.mp4", day.replace('-', "")));
            let own = format!("\0\0\0\x0afree{ago}{minute}");
            fs::write(&path, [fs::read(&film).expect("reads"), own.into()].concat()).expect("writes");
            path.display().to_string()
        });
        let about = format!("--device D1 --unit U1 --activity A-{ago} --label inspect_content=占道经营");
        run_cli_json(world, &format!("ingest {} {about}", paths.join(" ")));
        let latest_first = run_cli_json(world, &format!("item find A-{ago}"));
        let found = latest_first.as_array().expect("a list").iter().rev();
        found.map(|hit| hit["item"].as_str().expect("an id").to_owned()).collect()
    })
}

fn a_case_takes_seven_clicks_at_most(world: &World, chromium: &Chromium, visits: &[Vec<String>; 3]) {
    let listed = || {
        chromium.evaluate_js("[...document.querySelectorAll('.films')].map(it => [...it.querySelectorAll('.name')].map(it => it.href.slice(-32)))")
    };
    open_home_page_as(world, chromium, "legal");
    assert_eq!(chromium.evaluate_js("document.querySelectorAll('.menu > div a').length"), 8);
    assert_eq!(chromium.evaluate_js("document.querySelector('.menu details:not([open]) a').pathname"), "/activities");
    let effort = chromium.count_clicks_and_page_loads(|| {
        chromium.click_and_wait_for_page(".menu a[href='/items']");
        assert_eq!(listed(), json!([visits[2], visits[1], visits[0]]));
        let tops = "[...document.querySelectorAll('.films > li')].map(it => it.getBoundingClientRect().top)";
        assert_eq!(
            chromium.evaluate_js(&format!("{tops}.filter((top, _, all) => top === all[0]).length")),
            6,
            "two visits fill a row"
        );
        (1..=3).for_each(|visit| chromium.click(&format!(".visit:nth-child({visit}) .heading input")));
        chromium.click_and_wait_for_page("[formaction='/cases/new']");
        tab_through_and_type(chromium, &[("case", "C-9"), ("title", "占道经营案")]);
        chromium.click_and_wait_for_page(GO);
    });
    assert!(effort.clicks <= 7, "{effort:?}");
    assert_eq!((chromium.element_text("h1"), listed()), ("C-9".to_owned(), json!(visits)));
}

fn a_transfer_takes_twelve_clicks_at_most(world: &World, chromium: &Chromium) {
    let effort = chromium.count_clicks_and_page_loads(|| {
        open_home_page_as(world, chromium, "legal");
        chromium.click_and_wait_for_page(".menu a[href='/cases']");
        chromium.click_and_wait_for_page("main a[href='/case/C-9']");
        chromium.click_and_wait_for_page("a[href*='act=transfer']");
        let asked = [("reason", "举证"), ("letter_no", "9号"), ("agent_id", "3号"), ("recipient", "区人民法院")];
        tab_through_and_type(chromium, &asked);
        chromium.click_and_wait_for_page(GO);

        open_home_page_as(world, chromium, "head");
        chromium.click_and_wait_for_page("main a[href='/requests/REQ-1']");
        chromium.click_and_wait_for_page("a[href$='/approve']");
        chromium.click_and_wait_for_page(".signing button.sign");

        open_home_page_as(world, chromium, "archivist");
        chromium.click_and_wait_for_page("main a[href='/package/REQ-1']");
        let empty = chromium.evaluate_js(
            "[...document.querySelectorAll('main [type=text]')].filter(it => !it.value).map(it => it.name)",
        );
        let empty = empty.as_array().expect("names").iter().filter_map(Value::as_str);
        tab_through_and_type(chromium, &empty.map(|name| (name, "某")).collect::<Vec<_>>());
        chromium.click_and_wait_for_page(GO);
        for ending in ["zip", "pdf"] {
            chromium.click(&format!("main a[href$='.{ending}']"));
            let saved = || fs::read_dir(chromium.downloads_folder()).into_iter().flatten().flatten();
            wait_for(ending, || saved().any(|file| file.path().extension().is_some_and(|its| its == ending)));
        }
    });
    assert!(effort.clicks <= 12, "{effort:?}");
    let request = run_cli_json(world, "--as legal request show REQ-1");
    assert_eq!((request["items"].as_array().map(Vec::len), &request["uses"]), (Some(9), &json!(1)));
    assert_eq!(request["fields"]["recipient_kind"], "court");
    assert!(!world.logged_in_visitor("legal").get("/requests").assert_says("已登记提供").text().contains("次数已用完"));
}

fn pictures_are_for_who_may_view_and_are_no_viewing(world: &World, chromium: &Chromium, visits: &[Vec<String>; 3]) {
    let (officer, legal) = (world.logged_in_visitor("recorder"), world.logged_in_visitor("legal"));
    chromium.adopt_visitor_login(&officer);
    // The home page has each film twice: with the task to label it, and among the latest films.
    for (path, count) in
        [("/items", 6), ("/", 12), ("/activity/A-3", 3), (&format!("/items/{}", visits[0][0]), 1), ("/case/C-9", 6)]
    {
        chromium.open(&officer.origin, path);
        chromium.wait_until_js_true(&format!(
            "{SHOWN} == {count} && document.querySelectorAll('canvas').length == {count}"
        ));
    }
    let colour =
        "[...document.querySelector('canvas').getContext('2d').getImageData(9, 9, 1, 1).data].map(it => it > 127)";
    assert_eq!(chromium.evaluate_js(colour), json!([true, false, false, true]));
    let greens = "[...(it => it.getContext('2d').getImageData(0, 0, it.width, it.height))(document.querySelector('canvas')).data]";
    let is_marked = format!("{greens}.some((value, index) => index % 4 == 1 && value > 100)");
    assert_eq!(chromium.evaluate_js(&is_marked), true, "a red film has white letters on it");
    assert_eq!(request_item_pictures(&officer, &visits[0][0]).header("cache-control"), "no-store");
    for (visitor, item) in [(&officer, &visits[2][0]), (&legal, &visits[0][0])] {
        assert_eq!(request_item_pictures(visitor, item).assert_ok().html(), "");
        assert!(!visitor.get(&format!("/items/{item}")).assert_says("申请查阅").html().contains("<canvas"));
    }
    assert_eq!(request_item_pictures(&officer, &[visits[0][0].as_str(); 201].join("&item=")).status, 422);

    let records = run_cli_json(world, "--as auditor ledger records --limit 1000");
    let count = |act: &str| records.as_array().expect("records").iter().filter(|one| one["act"] == act).count();
    assert_eq!(["session.read", "view.begin"].map(count), [1, 0]);
    assert_eq!(run_cli_json(world, "register uses"), json!([]));
    assert!(!officer.get("/items").text().contains("打开过"));
    legal.get(&format!("/reports/trail?item={}", visits[0][0])).assert_says("缩略图");
}

fn a_restriction_takes_the_picture_from_an_open_page(world: &World, chromium: &Chromium, item: &str) {
    let officer = open_home_page_as(world, chromium, "recorder");
    chromium.wait_until_js_true(&format!("{SHOWN} == 12"));
    assert!(request_item_pictures(&officer, item).html().starts_with(&format!("{item} /9j/")), "a JPEG");
    run_cli_json(world, &format!("item restrict {item} --kind personal-information --reason 申请"));
    assert_eq!(request_item_pictures(&officer, item).assert_ok().html(), "");
    let pictures = format!("[...document.querySelectorAll('[data-preview=\"{item}\"]')]");
    chromium.wait_until_js_true(&format!("{SHOWN} == 10 && {pictures}.every(it => it.width == 0)"));
    assert_eq!(
        chromium
            .evaluate_js("[...document.querySelectorAll('button.shot:disabled canvas')].map(it => it.dataset.preview)"),
        json!([item])
    );
}

/// Somebody at their first page.
fn open_home_page_as(world: &World, chromium: &Chromium, who: &str) -> Visitor {
    let visitor = world.logged_in_visitor(who);
    chromium.adopt_visitor_login(&visitor);
    chromium.open(&visitor.origin, "/");
    visitor
}

/// Goes from each field to the next with the Tab key.
fn tab_through_and_type(chromium: &Chromium, fields: &[(&str, &str)]) {
    chromium.wait_until_js_true("document.querySelector('[autofocus]')?.isSameNode(document.activeElement) ?? true");
    for (name, text) in fields {
        let fields = "[...document.querySelectorAll('main .field > [name]')]";
        let steps = chromium.evaluate_js(&format!(
            "{fields}.findIndex(it => it.name == '{name}') - {fields}.indexOf(document.activeElement)"
        ));
        if let Some(from) = chromium.evaluate_js("document.activeElement.name").as_str().filter(|from| from != name) {
            let steps = steps.as_u64().and_then(|steps| usize::try_from(steps).ok()).expect("a later field");
            chromium.fill(&format!("main [name='{from}']"), &TAB.repeat(steps));
        }
        chromium.fill(&format!("main [name='{name}']"), text);
    }
}

fn request_item_pictures(visitor: &Visitor, item: &str) -> Page {
    let key = visitor.get("/cases").form("_key").fields.into_iter().find(|(name, _)| name == "_key").expect("a key").1;
    visitor.send("PUT", &format!("/previews?item={item}"), &[("x-form-key", &key), ("origin", &visitor.origin)], "")
}
