//! Every page calls a film by its party, matter, time and officer, and keeps ids and cameras' file names for its details.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::path::Path;

use serde_json::Value;
use strongroom_testkit::wait_for;

use super::screens::screen_name_of_address;
use super::visitor::{self, Page, Visitor};
use super::world::World;

const CLERKS: [&str; 7] = ["recorder", "custodian", "unit-head", "legal", "archivist", "head", "inspector"];
/// Pages for auditors and operators, whose subject is records and rules, and the guide, which names files.
const TECHNICAL: [&str; 6] = ["/ledger", "/health", "/profile", "/guide", "/check", "/prefer"];
/// A clerk opens so many pages of each screen.
const PAGES_MAX: usize = 2;
/// The party and the films of each visit. The latest two have five films, so six would end within the first.
const VISITS: [(&str, u32); 3] = [("鑫禾餐饮店", 4), ("永康药房", 3), ("江北工地", 2)];

#[test]
fn no_page_of_a_clerk_shows_an_id_or_the_name_of_a_cameras_file() {
    let profile = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../profiles/qidong-chengguan.toml");
    let world = World::up_with_profile_and_options(Some(profile), &[]);
    let films = ingest_nine_films(&world, "site_inspection");
    create_sample_matters(&world, &films);
    let mut seen = BTreeSet::new();
    let mut faults: BTreeSet<_> = CLERKS
        .iter()
        .flat_map(|who| crawl_for_internal_terms(&world.logged_in_visitor(who), "/", "/", &mut seen))
        .collect();
    those_who_decide_read_the_same_words(&world);
    each_role_has_its_own_first_page(&world);
    no_page_puzzles_an_officer(&world, &films[0]);
    a_request_tells_how_its_copy_went(&world, &films[0]);
    let trail = world.logged_in_visitor("legal").get(&format!("/reports/trail?item={}", films[3]));
    assert!(!visible_text(trail.assert_says("涉及个人信息")).contains("personal-information"));

    record_failed_inspection(&world, &films[8]);
    world.advance_clock_days(400);
    // An item leaves the due list when its disposal is proposed.
    world.logged_in_visitor("head").get("/due").assert_says("整改未完成，期限 2098-01-01");
    run_cli_json(&world, &format!("--as archivist disposal propose --item {} --basis 期满", films[8]));
    world.advance_clock_days(8);
    run_cli_json(&world, "--as legal disposal approve DSP-1");
    let head = world.logged_in_visitor("head");
    for path in ["/", "/due", "/disposals/DSP-1"] {
        assert!(visible_text(head.get(path).assert_ok()).contains("江北工地 · 占道经营"), "{path}");
    }
    for path in ["/disposals/DSP-1", "/disposals/DSP-1/approve"] {
        head.get(path).assert_says("整改未完成，期限 2098-01-01");
    }
    faults.extend(
        ["archivist", "head"]
            .iter()
            .flat_map(|who| crawl_for_internal_terms(&world.logged_in_visitor(who), "/", "/d", &mut seen)),
    );

    propose_a_removal(&world, &films[7]);
    faults.extend(crawl_for_internal_terms(&world.logged_in_visitor("legal"), "/removals", "/removals", &mut seen));

    assert_eq!(faults, BTreeSet::new());
    for screen in [
        "/items/1",
        "/requests/1/approve",
        "/reports/uses",
        "/notices",
        "/disposals/1/approve",
        "/hold/1",
        "/reports/trail",
        "/removals/1",
    ] {
        assert!(seen.contains(&screen_name_of_address(screen)), "nobody came to {screen}");
    }
}

/// Xiamen's regulation names films itself, and its pages have that name beside the card's.
#[test]
fn no_page_of_a_clerk_shows_an_id_under_a_regulation_that_names_films() {
    let profile = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../profiles/xiamen-chengguan.toml");
    let world = World::up_with_profile_and_options(Some(profile), &[]);
    let films = ingest_nine_films(&world, "patrol_inspection");
    run_cli_json(&world, "--as legal case open C-1 --unit U1 --title 占道经营案");
    run_cli_json(&world, &format!("--as legal case bind C-1 --item {} --item {}", films[0], films[1]));
    run_cli_json(&world, "--as legal request submit --act copy --case C-1 --reason 附卷");
    let mut seen = BTreeSet::new();
    let faults: BTreeSet<_> = ["recorder", "legal", "approver"]
        .iter()
        .flat_map(|who| crawl_for_internal_terms(&world.logged_in_visitor(who), "/", "/", &mut seen))
        .collect();
    assert_eq!(faults, BTreeSet::new());
    for screen in ["/items/1", "/case/1", "/requests/1/approve"] {
        assert!(seen.contains(&screen_name_of_address(screen)), "nobody came to {screen}");
    }
    // The films lack the label that this regulation asks of each visit's officer.
    let inbox = world.logged_in_visitor("recorder").get("/");
    let html = inbox.assert_says("补全活动的标注").html();
    let task = html.split("<li data-row").find(|row| row.contains("补全活动的标注")).expect("its row");
    assert!(VISITS.iter().any(|(party, _)| task.contains(party)), "{task}");
}

fn run_cli_json(world: &World, line: &str) -> Value {
    world.cluster.run_for_json(&line.split_whitespace().collect::<Vec<_>>())
}

fn ingest_nine_films(world: &World, kind: &str) -> Vec<String> {
    run_cli_json(world, "--as custodian device add A1001 --unit U1 --type bwc");
    let now: strongroom_types::UnixMillis = run_cli_json(world, "--as legal principal whoami")["now"]
        .as_str()
        .and_then(|now| now.parse().ok())
        .expect("a time");
    let day = now.plus_ms(-86_400_000).to_string()[..10].to_owned();
    let mut films = Vec::new();
    for (hour, (party, count)) in (10..).zip(VISITS) {
        let about = format!("--kind {kind} --party {party} --matter 占道经营 --place 江北路 --officer recorder:3201");
        run_cli_json(
            world,
            &format!("--as recorder activity open A-{hour} --unit U1 {about} --started {day}T{hour}:00"),
        );
        for minute in 0..count {
            let path = world.cluster.scratch_path(&format!("A1001_{}{hour}0{minute}00.MP4", day.replace('-', "")));
            fs::write(&path, format!("{hour} {minute}")).expect("writes");
            let times = format!("--recorded-start {day}T{hour}:0{minute}:00 --recorded-end {day}T{hour}:0{minute}:59");
            let sealed = run_cli_json(
                world,
                &format!("ingest {} --device A1001 --unit U1 --activity A-{hour} {times}", path.display()),
            );
            films.push(sealed[0]["item"].as_str().expect("an item").to_owned());
        }
    }
    films
}

/// A case with a transfer that waits, a view, a hold, a prompt, a restriction, a correction, and a failed check.
fn create_sample_matters(world: &World, films: &[String]) {
    run_cli_json(world, "--as legal case open C-1 --unit U1 --title 占道经营案");
    run_cli_json(world, &format!("--as legal case bind C-1 --item {} --item {}", films[0], films[1]));
    let court = "--field recipient=区法院 --field recipient_kind=court --field letter_no=9号 --field agent_id=3号";
    run_cli_json(world, &format!("--as legal request submit --act transfer --case C-1 --reason 举证 {court}"));
    run_cli_json(world, &format!("--as legal hold place H-1 --authority 法院 --reason 诉讼 --item {}", films[2]));
    run_cli_json(world, &format!("--as recorder item label {} content=群众投诉", films[4]));
    run_cli_json(world, &format!("--as legal item restrict {} --kind personal-information --reason 申请", films[3]));
    let extended =
        run_cli_json(world, &format!("--as legal item extend {} --until 2099-01-01T00:00:00 --reason 信访", films[5]));
    run_cli_json(
        world,
        &format!("--as legal correction propose extension {} --record {} --reason 有误", films[5], extended["record"]),
    );
    record_failed_inspection(world, &films[6]);
}

fn record_failed_inspection(world: &World, film: &str) {
    let target = run_cli_json(
        world,
        &format!("--as inspector inspection target --item {film} --complaint 12345-7 --reason 核查"),
    );
    let (inspector, sheet) = (world.logged_in_visitor("inspector"), format!("/inspections/{}", target["record"]));
    inspector.submit(&inspector.get(&format!("/view/{film}")), "/view/", &[("reason", "核查")]).assert_ok();
    let failed = ["recorded", "conduct", "uninterrupted", "handling", "devices"].map(|code| format!("head.{code}"));
    let mut values: Vec<_> = failed.iter().map(|name| (name.as_str(), "not met")).collect();
    // The form proposes the visit's officer as the one who answers.
    values.extend([("problem", "未亮证"), ("measure", "重新培训"), ("due", "2098-01-01")]);
    inspector.submit(&inspector.get(&format!("{sheet}/result?item={film}")), "/result", &values).assert_ok();
    wait_for("the task", || world.logged_in_visitor("recorder").get("/").text().contains("重新培训"));
}

fn propose_a_removal(world: &World, film: &str) {
    let folder = world.cluster.dir();
    run_cli_json(world, &format!("secret key lisi --to {folder}"));
    run_cli_json(world, &format!("--as legal item restrict {film} --kind suspected-secret --reason 疑似涉密"));
    let form = "--organ 市保密局 --receiver 李四 --carrier JM-1 --executor archivist --basis 保密审查意见";
    run_cli_json(world, &format!("--as legal secret propose --item {film} --receiver-key {folder}/lisi.pub {form}"));
}

fn those_who_decide_read_the_same_words(world: &World) {
    for (who, path, words) in [
        ("head", "/", "鑫禾餐饮店 · 占道经营"),
        ("head", "/requests/REQ-1/approve", "鑫禾餐饮店 · 占道经营"),
        ("legal", "/items?q=xhcy", "鑫禾餐饮店 · 占道经营"),
        ("unit-head", "/", "永康药房 · 占道经营、群众投诉"),
        ("unit-head", "/notices", "永康药房 · 占道经营、群众投诉"),
        ("legal", "/reports/uses", "永康药房 · 占道经营"),
    ] {
        let text = visible_text(world.logged_in_visitor(who).get(path).assert_ok());
        assert!(text.contains(words), "{who} at {path}: {text}");
    }
    let (legal, has_picture) =
        (world.logged_in_visitor("legal"), |page: Page| page.assert_ok().html().contains("<canvas"));
    assert!(legal.get("/requests/REQ-1").text().contains("A1001_"), "the file's name is among the details");
    let file = legal.get("/reports/uses?format=csv").html();
    for words in ["资料编号（前 12 位）", "查阅人或接收人,资料名称", "永康药房 · 占道经营"]
    {
        assert!(file.contains(words), "{file}");
    }
    assert_eq!(
        ["inspector", "head"].map(|who| has_picture(world.logged_in_visitor(who).get("/reports/uses"))),
        [true, false]
    );
    let head = world.logged_in_visitor("head");
    assert!(["/", "/requests/REQ-1", "/requests/REQ-1/approve"].into_iter().all(|path| has_picture(head.get(path))));
    assert!(!has_picture(world.logged_in_visitor("custodian").get("/requests/REQ-1")));
    world.logged_in_visitor("custodian").get("/").assert_says("查阅须申请");
}

fn each_role_has_its_own_first_page(world: &World) {
    let first = |who| world.logged_in_visitor(who).get("/");
    for (who, own, foreign) in [
        ("head", "本月总览", "发起抽查"),
        ("inspector", "发起抽查", "到期资料"),
        ("custodian", "最近的录像", "本月总览"),
    ] {
        assert!(!first(who).assert_says(own).text().contains(foreign), "{who}");
    }
    assert!(first("custodian").html().contains("data-films=\"4\""), "a visit is never cut");
}

fn a_request_tells_how_its_copy_went(world: &World, film: &str) {
    run_cli_json(world, &format!("--as legal request submit --act copy --item {film} --reason 附卷"));
    run_cli_json(world, "--as unit-head request approve REQ-2");
    let (custodian, page) = (world.logged_in_visitor("u1-keeper"), "/requests/REQ-2");
    custodian.get(page).assert_says("《启东市城市综合管理局执法音像记录设备配备和使用管理办法》第 23 条");
    let form = custodian.get("/copy/REQ-2");
    let names =
        form.assert_says("不必在此誊写").form("/copy/").fields.into_iter().filter(|(_, value)| value.is_empty());
    let names: Vec<_> = names.map(|(name, _)| name).collect();
    let register: Vec<_> = names.iter().map(|name| (name.as_str(), "见案卷")).collect();
    let files = custodian.submit(&form, "/copy/", &register);
    files.assert_ok();
    custodian.get(page).assert_says("尚未结束").assert_says("下载还没有结束");
    custodian.get(&format!("{}/original/0", files.path)).assert_ok();
    let ended = custodian.submit(&files, "complete=yes", &[]);
    assert!(!ended.assert_says("复制结束").text().contains("尚未结束"));
    assert!(!custodian.get("/forms?of=requests&about=REQ-2").assert_says("制作").text().contains("错误"));
}

fn no_page_puzzles_an_officer(world: &World, film: &str) {
    for (of, about, back) in [("cases", "C-1", "/case/C-1"), ("holds", "H-1", "/hold/H-1"), ("units", "U1", "/unit/U1")]
    {
        let forms = world.logged_in_visitor("legal").get(&format!("/forms?of={of}&about={about}"));
        assert!(forms.assert_ok().links().iter().any(|link| link == back), "{of}");
        assert!(!visible_text(&forms).contains("U1 的文书"));
    }
    let officer = world.logged_in_visitor("recorder");
    for (path, puzzle) in [
        ("/activity/A-10".to_owned(), "期限还未开始计算"),
        ("/activity/A-10".to_owned(), "未标注的录像"),
        (format!("/items/{film}"), "来源：不明"),
        (format!("/items/{film}/label"), "摄录内容（选填）"),
        (format!("/labels?item={film}"), "摄录内容（选填）"),
        ("/upload".to_owned(), "摄录内容（选填）"),
    ] {
        assert!(!visible_text(officer.get(&path).assert_ok()).replace(' ', "").contains(puzzle), "{path}");
    }
}

/// From a first page it follows the links that begin so, and answers what the pages show that no clerk should have to read.
fn crawl_for_internal_terms(
    visitor: &Visitor,
    first: &str,
    beginning: &str,
    seen: &mut BTreeSet<String>,
) -> Vec<String> {
    let (mut links, mut opened) = (VecDeque::from([first.to_owned()]), BTreeMap::<_, BTreeSet<_>>::new());
    let mut faults = Vec::new();
    while let Some(link) = links.pop_front() {
        let of_screen = opened.entry(screen_name_of_address(&link)).or_default();
        if of_screen.len() == PAGES_MAX || !of_screen.insert(link.split('?').next().map(str::to_owned)) {
            continue;
        }
        let page = visitor.get(&link);
        if page.header("content-type").starts_with("text/html") {
            assert!(page.status != 404 && page.status < 500, "{} at {link}", page.status);
            if page.status == 200 {
                seen.insert(screen_name_of_address(&page.path));
            }
            faults.extend(
                find_internal_ids(&visible_text(&page))
                    .map(|word| format!("{}: {word}", screen_name_of_address(&page.path))),
            );
            let is_wanted =
                |link: &String| link.starts_with(beginning) && !TECHNICAL.iter().any(|it| link.starts_with(it));
            links.extend(page.links().into_iter().filter(is_wanted));
        }
    }
    faults
}

/// The ids of items and rules in a text, also shortened ones, and the names of cameras' files.
fn find_internal_ids(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !(letter.is_ascii_alphanumeric() || "._-…".contains(letter))).filter(|word| {
        let is_hex = |digits: &str| digits.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        let is_id = match word.strip_prefix('…') {
            Some(tail) => tail.len() >= 6 && is_hex(tail),
            None => word.len() >= 12 && is_hex(word),
        };
        is_id || word.starts_with("R-0") || strongroom_types::Rule::from_id(word).is_some() || word.contains("A1001_")
    })
}

/// The text of a page without its details, what is only printed, and what is folded away.
fn visible_text(page: &Page) -> String {
    let html = page.html();
    let (mut text, mut hidden) = (String::new(), None::<(&str, usize)>);
    for (tag, after) in html.split('<').filter_map(|piece| piece.split_once('>')) {
        let name = tag.split(' ').next().unwrap_or_default();
        let classes = tag.split_once(" class=\"").and_then(|(_, rest)| rest.split('"').next()).unwrap_or_default();
        let hides = classes.split(' ').any(|class| ["detail", "printed"].contains(&class))
            || (name == "details" && !tag.contains(" open"));
        hidden = match hidden {
            Some((outer, depth)) if name == outer => Some((outer, depth + 1)),
            Some((outer, depth)) if name.strip_prefix('/') == Some(outer) => (depth > 0).then(|| (outer, depth - 1)),
            None => hides.then_some((name, 0)),
            within @ Some(_) => within,
        };
        if hidden.is_none() {
            text.push_str(if name.ends_with("mark") { "" } else { " " });
            text.push_str(&visitor::html_to_text(after, ""));
        }
    }
    text
}

#[test]
fn the_walk_knows_an_id_when_it_sees_one() {
    let text = "资料 be8a2d039b05，…f6008f 见 R-003-5e 和 G7：A1001_0001.MP4，2027-01-05 REQ-1 A1001";
    assert_eq!(
        Vec::from_iter(find_internal_ids(text)),
        ["be8a2d039b05", "…f6008f", "R-003-5e", "G7", "A1001_0001.MP4"]
    );
}
