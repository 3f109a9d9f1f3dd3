//! Every screen that links lead to, with the samples.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use strongroom_console::route::{self, Route, RouteMethod};
use strongroom_testkit::wait_for;
use strongroom_types::Role;

use crate::console::chromium::{Chromium, console_screens_language};
use crate::console::visitor::{self, Page, Visitor};
use crate::console::world::World;

#[test]
fn no_link_leads_nowhere_and_every_screen_is_accessible() {
    let world = World::with_samples();
    create_data_for_rare_screens(&world);
    let roles = Role::ALL.into_iter().filter(|role| role.is_person());
    let visitors: Vec<_> =
        roles.map(|role| world.logged_in_visitor(role.name())).chain([world.anonymous_visitor()]).collect();
    let mut pages: Vec<_> =
        visitors.iter().flat_map(|visitor| crawl(visitor).into_iter().map(move |page| (visitor, page))).collect();
    let broken = pages.iter().filter(|(_, page)| page.status == 404 || page.status >= 500);
    assert_eq!(broken.map(|(_, page)| format!("{} {}", page.status, page.path)).collect::<Vec<_>>(), [""; 0]);
    assert_eq!(
        pages.iter().flat_map(|(_, page)| find_untranslated_words(page)).collect::<BTreeSet<_>>(),
        BTreeSet::new()
    );

    // Of each screen the fullest page that anybody got. Forms are all made by one function, and the stories look at some.
    pages.retain(|(_, page)| page.status == 200 && page.header("content-type").starts_with("text/html"));
    pages.retain(|(_, page)| {
        console_screens_language().is_some()
            || route_of(&page.path).is_some_and(|route| route.kind != RouteMethod::Form)
    });
    pages.sort_by_key(|(_, page)| page.body.len());
    let screens: BTreeMap<_, _> = pages.iter().map(|found| (screen_name_of_address(&found.1.path), found)).collect();
    assert!(screens.len() > 35, "{:?}", screens.keys());
    let chromium = Chromium::start();
    for (name, (visitor, page)) in screens {
        chromium.adopt_visitor_login(visitor);
        // The page of health would load itself again while it is looked at.
        chromium.open(&visitor.origin, if page.path == "/health" { "/health?still=yes" } else { &page.path });
        // Words stand in for a picture that cannot be made, and a slow console would show them too late to be looked at.
        chromium
            .evaluate_js("document.querySelectorAll('canvas[data-preview]').forEach(it => it.dataset.state = 'none')");
        chromium.note_accessibility_and_js_faults(&name);
    }
    chromium.close_asserting_no_faults();
}

#[test]
fn the_guide_shows_the_screens_as_they_are_and_each_links_to_its_task() {
    let (world, chromium) = (World::with_samples(), Chromium::start());
    create_data_for_rare_screens(&world);
    let run = |line: &str| world.cluster.run_for_json(&line.split(' ').collect::<Vec<_>>());
    run("--as inspector draw record --unit U1 --from 2020-01-01 --to 2099-01-01 --ratio 100");
    wait_for("the sample", || run("--as inspector draw show DRAW-1")["missing"] == serde_json::json!([]));
    for (picture, who, start, link, task) in [
        ("inbox", "head", "/", "", "业务办理指南"),
        ("item", "legal", "/items?q=占道经营现场检查-1.mp4", "/items/", "查找和查阅资料"),
        ("case", "legal", "/cases", "/case/", "向法院移送案件资料"),
        ("hold", "legal", "/holds", "/hold/", "暂缓销毁"),
        ("inspection", "inspector", "/inspections", "/inspections/DRAW", "抽查与整改"),
        ("report", "head", "/reports/month", "", "总览和月度通报"),
        ("device", "custodian", "/devices", "/device/", "发放和管理记录仪"),
        ("units", "security", "/units", "", "人员、单位和管理制度"),
        ("ledger", "auditor", "/ledger", "", "存证日志和运行状况"),
        ("removal", "secrecy", "/removals", "/removals/R", "发现国家秘密"),
    ] {
        let visitor = world.logged_in_visitor(who);
        chromium.adopt_visitor_login(&visitor);
        chromium.open(&visitor.origin, start);
        if !link.is_empty() {
            chromium.click_and_wait_for_page(&format!("main a[href^='{link}']"));
        }
        chromium.compare_with_manual_picture(picture);
        let guide = chromium.evaluate_js("document.querySelector('.who a[target]').pathname");
        chromium.open(&world.origins[1], guide.as_str().expect("a path"));
        assert_eq!(chromium.element_text("h1"), task);
        chromium
            .wait_until_js_true("[...document.querySelectorAll('article img')].every(it => it.naturalWidth > 1000)");
    }
    chromium.close_asserting_no_faults();
}

/// Screens for operators and auditors, the imports, which also take English headings, and the guide, which names files.
const TECHNICAL: [&str; 7] = ["/guide", "/health", "/ledger", "/check", "/login", "/keys", "/import"];
/// Names of programs, commands and formats, and those that the samples bring.
const NAMES: &str = "Excel JavaScript Strongroom Windows dev localhost loss recover strongroom zip";

/// The English words and internal names of an office's page in Chinese. The people of a trial are named after their roles.
fn find_untranslated_words(page: &Page) -> Vec<String> {
    let html = page.html();
    let is_office = html.contains("<html lang=\"zh") && !TECHNICAL.iter().any(|part| page.path.contains(part));
    let mut main = html.split_once("<main").filter(|_| is_office).map_or("", |(_, main)| main).to_owned();
    // What people have typed, and what they are to type.
    for element in ["bdi", "code", "pre", "textarea", "script"] {
        let (opening, closing) = (format!("<{element}"), format!("</{element}>"));
        main = main.split(&closing).filter_map(|part| part.split(&opening).next()).collect::<Vec<_>>().join(" ");
    }
    let text = visitor::html_to_text(&main, " ");
    let words = text.split(|letter: char| !(letter.is_ascii_alphanumeric() || "._-".contains(letter)));
    let is_english = |word: &&str| {
        let is_name = NAMES.split(' ').any(|name| name == *word) || word.parse::<Role>().is_ok();
        let has_letters = word.bytes().filter(u8::is_ascii_lowercase).count() > 1;
        has_letters && !is_name && !word.contains(|letter: char| letter == '.' || letter.is_ascii_digit())
    };
    // Eight digits of an id may all be letters.
    let is_id = |word: &&str| word.len() >= 6 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    words
        .filter(is_english)
        .filter(|word| !is_id(word))
        .map(|word| format!("{}: {word}", screen_name_of_address(&page.path)))
        .collect()
}

/// What has a screen of its own, and is not among the samples.
fn create_data_for_rare_screens(world: &World) {
    let run = |words: &str| {
        let mut command = world.cluster.build_command(&words.split(' ').collect::<Vec<_>>());
        let done =
            command.args(["--output", "json"]).current_dir(world.cluster.scratch_path("")).output().expect("runs");
        assert!(done.status.success(), "{words}: {}", String::from_utf8_lossy(&done.stderr));
        serde_json::from_slice::<serde_json::Value>(&done.stdout).expect("JSON")
    };
    let (item, secret) = (world.ingest_small_file("投诉.mp4"), world.ingest_small_file("涉密.mp4"));
    run(&format!("--as inspector inspection target --item {item} --complaint 12345-7 --reason 群众投诉"));
    let record = &run(&format!("--as legal item extend {item} --until 2099-01-01T00:00:00 --reason 信访"))["record"];
    run(&format!("--as legal correction propose extension {item} --record {record} --reason 年份有误"));
    run("secret key lisi --to .");
    run(&format!("--as legal item restrict {secret} --kind suspected-secret --reason 疑似涉密"));
    run(&format!(
        "--as legal secret propose --item {secret} --organ 市保密局 --receiver 李四 --receiver-key lisi.pub --carrier JM-1 \
         --executor archivist --basis 保密审查意见"
    ));
    let longer = include_str!("../../../../../profiles/dev.toml").replace("months = 6", "months = 12");
    std::fs::write(world.cluster.scratch_path("longer.toml"), longer).expect("writes");
    run("--as security profile propose longer.toml");
    std::fs::write(world.cluster.scratch_path("借用设备.mp4"), "footage").expect("writes");
    run(
        "ingest 借用设备.mp4 --device D9 --unit U1 --recorded-start 2026-03-01T09:00:00 --recorded-end 2026-03-01T09:01:00",
    );
}

/// One page of each screen that a visitor can reach.
fn crawl(visitor: &Visitor) -> Vec<Page> {
    let (mut pages, mut links) = (Vec::new(), VecDeque::from(["/".to_owned()]));
    let mut seen = BTreeSet::from([screen_name_of_address("/prefer")]);
    while let Some(link) = links.pop_front() {
        if link.starts_with('/') && seen.insert(screen_name_of_address(&link)) {
            let page = visitor.get(&link);
            links.extend(page.links());
            pages.push(page);
        }
    }
    pages
}

pub(super) fn screen_name_of_address(address: &str) -> String {
    format!("screen{}", route_of(address).map_or(address, |route| route.path).replace('/', "-").replace(['{', '}'], ""))
}

fn route_of(address: &str) -> Option<&'static Route> {
    route::find(&http::Method::GET, address.split(['?', '#']).next()?)
}
