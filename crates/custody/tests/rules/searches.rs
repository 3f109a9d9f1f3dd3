//! Searches: every way through the indexes finds the same, nothing that the caller may not see, and nothing that is gone.

use strongroom_custody::{
    Command,
    base::step::Stop,
    field::activity::row::{AttachItem, CorrectActivity, CorrectedField},
    ingest::label::LabelItem,
    item::{bytes::CAUGHT_UP, index::Period},
    keeping::{
        Class, ClassifyItem, RestrictItem, RestrictionKind,
        case::number::RenumberCase,
        transfer::{AnswerCase, OfferCase},
    },
    registers::access::{self, PrincipalRow},
    search::{
        self, PageRequest, Query,
        card::IndexPosition,
        due,
        filing::{self, CARDS, FILED, ITEMS_BY_AGE, TEXTS},
    },
};
use strongroom_types::{
    Reason, RecordSeq, Sha256Digest, UnixMillis,
    rows::{Rows, TableId},
};

use crate::{
    activities, cases, devices, disposals,
    fixture::{Cluster, DAY, HOUR, START, fields, item_id, key_hash_of, parse_id, small_original_seal},
    golden, holds,
};

const NONE: [u8; 0] = [];

fn principal_row(cluster: &Cluster, name: &str) -> PrincipalRow {
    access::identify_principal(&cluster.rows, &key_hash_of(name)).expect("is registered")
}

/// Item `number` was recorded so many hours ago.
fn seal(cluster: &mut Cluster, number: u8, unit: &str, labels: &[(&str, &str)]) {
    let mut seal = small_original_seal(number, unit);
    let about = &mut seal.open.description;
    about.recorded_start = START.plus_ms(-i64::from(number) * HOUR);
    (about.activity, about.labels, about.file_name) = (None, fields(labels), format!("MOV{number}.mp4"));
    cluster.apply_ok("station", seal.into());
}

fn cluster_with_street_clips() -> Cluster {
    let mut cluster = Cluster::new();
    seal(&mut cluster, 3, "U1", &[("party", "鑫禾餐饮店"), ("officer", "单国强"), ("content", "占道经营")]);
    seal(&mut cluster, 1, "U1", &[("party", "馨和药房"), ("officer", "曾丽"), ("place", "长江路12号")]);
    seal(&mut cluster, 2, "U2", &[("place", "新河早市"), ("officer", "吕亮"), ("note", "ＡＢＣ Shop")]);
    seal(&mut cluster, 30, "U2", &[("party", "鑫禾餐饮店")]);
    cluster
}

fn text_query(text: &str) -> Query {
    Query { text: text.to_owned(), ..Query::default() }
}

/// What all pages have: by cards, by texts, with the texts given up, and with pages that end after every step.
#[track_caller]
pub(crate) fn search_in_every_mode(cluster: &Cluster, name: &str, query: &Query) -> Vec<u8> {
    let by_cards = PageRequest::new(IndexPosition::default(), 1000);
    let by_texts = PageRequest { cards_max: 0, ..by_cards };
    let ways = [
        by_cards,
        by_texts,
        PageRequest { size: 1, ..by_cards },
        PageRequest { size: 2, ..by_texts },
        PageRequest { cost_max: 0, ..by_cards },
        PageRequest { cost_max: 0, ..by_texts },
        PageRequest { terms_max: 2, ..by_texts },
        PageRequest { texts_cost_max: 0, ..by_texts },
    ];
    let all = ways.map(|mut page| {
        let (mut numbers, mut counted) = (Vec::new(), None);
        loop {
            let found =
                search::find_items(&cluster.rows, &principal_row(cluster, name), query, page).expect("searches");
            counted = counted.or_else(|| found.count_is_exact.then_some(numbers.len() as u64 + found.count));
            numbers.extend(found.hits.iter().map(|hit| hit.card.item.as_bytes()[0]));
            let Some(next) = found.next else { break };
            assert!(next > page.from, "every page goes further");
            page.from = next;
        }
        assert_eq!(counted, Some(numbers.len() as u64), "{page:?}");
        numbers
    });
    assert!(all.iter().all(|numbers| *numbers == all[0]), "{query:?}: {all:?}");
    all[0].clone()
}

fn search_index_rows(cluster: &Cluster) -> Vec<(TableId, Vec<u8>, Vec<u8>)> {
    let rows = cluster.rows.iter().filter(|(table, ..)| (CARDS.id..=FILED.id).contains(table));
    rows.map(|(table, key, value)| (table, key.to_vec(), value.to_vec())).collect()
}

/// The tables are what a state from before them gets at its next tick: nothing is missing, and nothing was left behind.
#[track_caller]
pub(crate) fn assert_index_matches_rebuild(cluster: &Cluster) {
    let mut older = cluster.clone();
    search_index_rows(cluster).iter().for_each(|(table, key, _)| older.rows.remove(*table, key));
    assert!(!filing::is_index_complete(&older.rows).expect("reads"));
    older.pass_time_and_tick(1);
    assert_eq!(search_index_rows(&older), search_index_rows(cluster));
}

#[test]
fn a_word_is_found_as_written_by_its_pinyin_and_by_its_initials() {
    let cluster = cluster_with_street_clips();
    for (text, expected) in [
        ("", &[1, 2, 3, 30][..]),
        ("鑫禾", &[3, 30]),
        ("饮", &[3, 30]),
        ("xinhe", &[1, 2, 3, 30]),
        ("XHCYD", &[3, 30]),
        ("鑫hcanyin", &[3, 30]),
        ("xinhe\u{3000}占道", &[3]),
        ("xihe", &[]),
        ("sgq", &[3]),
        ("dgq", &[3]),
        ("shgq", &[3]),
        ("zengli", &[1]),
        ("cengli", &[1]),
        ("changjianglu12", &[1]),
        ("lvliang", &[2]),
        ("luliang", &[2]),
        ("abc shop", &[2]),
        ("abcshop", &[2]),
        ("鑫禾，占道", &[3]),
        ("店单", &[]),
        ("mov3.mp4", &[3]),
        ("mov3", &[]),
        ("1e1e1e1e1", &[30]),
        ("1e1e", &[]),
        ("\0 <script>", &[]),
    ] {
        assert_eq!(search_in_every_mode(&cluster, "legal", &text_query(text)), expected, "{text}");
    }
    let find = |text: &str| {
        search::find_items(
            &cluster.rows,
            &principal_row(&cluster, "legal"),
            &text_query(text),
            PageRequest::new(IndexPosition::default(), 1),
        )
    };
    assert_eq!(find("yaofang cjl").expect("searches").hits[0].matches, ["药房", "长江路"]);
    assert!(find(&"a".repeat(127)).is_ok() && find(&"a".repeat(128)).is_err() && find(&"a ".repeat(9)).is_err());
}

#[test]
fn every_condition_narrows() {
    let mut cluster = cluster_with_street_clips();
    let mut stranger = small_original_seal(40, "U1");
    (stranger.open.description.device, stranger.open.description.recorded_start) = (parse_id("D9"), UnixMillis(0));
    cluster.apply_ok("station", stranger.into());
    let hours =
        |from: i64, to: i64| Period { from: Some(START.plus_ms(-from * HOUR)), to: Some(START.plus_ms(-to * HOUR)) };
    for (query, expected) in [
        (Query { unit: Some(parse_id("U2")), ..text_query("xh") }, &[2, 30][..]),
        (Query { period: hours(3, 1), ..text_query("xh") }, &[2, 3]),
        (Query { period: hours(1, 30), ..text_query("xh") }, &[]),
        (Query { party: "xh".to_owned(), ..text_query("") }, &[1, 3, 30]),
        (Query { place: "xh".to_owned(), ..text_query("") }, &[2]),
        (Query { officer: "zl".to_owned(), ..text_query("xh") }, &[1]),
        (Query { device: Some(parse_id("D9")), ..text_query("") }, &[40]),
        (Query { device: Some(parse_id("d9")), ..text_query("") }, &[]),
        (Query { quarantined: true, ..text_query("") }, &[40]),
        (Query { unlabelled: true, unit: Some(parse_id("U1")), ..text_query("xh") }, &[1]),
        (Query { mine: true, ..text_query("") }, &[]),
    ] {
        assert_eq!(search_in_every_mode(&cluster, "legal", &query), expected, "{query:?}");
    }
    let days = search::items_per_day(&cluster.rows, &[parse_id("U1"), parse_id("U2")], START, 3).expect("reads");
    assert_eq!(days, [(parse_id("2026-02-27"), 0), (parse_id("2026-02-28"), 1), (parse_id("2026-03-01"), 3)]);
}

#[test]
fn a_whole_digest_finds_its_items_within_the_callers_unit() {
    let mut cluster = cluster_with_street_clips();
    for (number, unit) in [(40, "U1"), (41, "U2")] {
        let mut seal = small_original_seal(number, unit);
        seal.end.sha256 = Sha256Digest::new([0xab; 32]);
        cluster.apply_ok("station", seal.into());
    }
    assert_eq!(search_in_every_mode(&cluster, "legal", &text_query(&"AB".repeat(32))), [41, 40]);
    assert_eq!(search_in_every_mode(&cluster, "legal-u2", &text_query(&"ab".repeat(32))), [41]);
    assert_eq!(search_in_every_mode(&cluster, "legal", &text_query(&"03".repeat(32))), [3]);
    assert_eq!(search_in_every_mode(&cluster, "legal", &text_query(&"ab".repeat(31))), NONE);
    assert_eq!(search_in_every_mode(&cluster, "legal", &Query { party: "03".repeat(32), ..text_query("") }), NONE);
    cluster.pass_time_and_tick(1);
    let indexed = |cluster: &Cluster| {
        [&"03".repeat(32), "xh"]
            .map(|text| search::are_indexes_complete(&cluster.rows, &text_query(text)).expect("reads"))
    };
    assert_eq!(indexed(&cluster), [true, true]);
    CAUGHT_UP.remove(&mut cluster.rows, &());
    assert_eq!(indexed(&cluster), [false, true], "as after an upgrade");
}

#[test]
fn a_search_without_conditions_counts_earlier_days_without_reading_their_cards() {
    let mut cluster = Cluster::new();
    (1..=250).for_each(|number| seal(&mut cluster, number, "U1", &[]));
    let page = PageRequest { cost_max: 1600, ..PageRequest::new(IndexPosition::default(), 2) };
    let all = search::find_items(
        &cluster.rows,
        &principal_row(&cluster, "legal"),
        &Query { unit: Some(parse_id("U1")), ..text_query("") },
        page,
    );
    assert_eq!(all.map(|all| (all.count, all.count_is_exact)).expect("searches"), (250, true));
    // One of these periods begins at midnight.
    for hours in 60..84 {
        let period = Period { from: Some(START.plus_ms(-i64::from(hours) * HOUR)), to: Some(START.plus_ms(-5 * HOUR)) };
        assert_eq!(
            search_in_every_mode(&cluster, "legal", &Query { period, ..text_query("") }),
            Vec::from_iter(6..=hours)
        );
    }
}

#[test]
fn long_lists_of_several_words_are_gone_through_together() {
    let mut cluster = Cluster::new();
    for number in 1..=90 {
        let (party, place) = (format!("店{}号", number % 3), format!("路{}段{}", number % 5, number % 2));
        seal(&mut cluster, number, if number % 4 == 0 { "U2" } else { "U1" }, &[("party", &party), ("place", &place)]);
    }
    assert_eq!(search_in_every_mode(&cluster, "legal", &text_query("dian0 lu0")), [15, 30, 45, 60, 75, 90]);
    assert_eq!(search_in_every_mode(&cluster, "legal-u2", &text_query("dian0 lu0")), [60]);
    assert_eq!(search_in_every_mode(&cluster, "legal", &text_query("路")), Vec::from_iter(1..=90));
    let at_once = |cards_max| {
        let page = PageRequest { cards_max, cost_max: 150, ..PageRequest::new(IndexPosition::default(), 9) };
        search::find_items(&cluster.rows, &principal_row(&cluster, "legal"), &text_query("mov89.mp4"), page)
            .expect("searches")
            .count
    };
    assert_eq!((at_once(0), at_once(100)), (1, 0), "a rare word is found without reading the cards before it");
}

#[test]
fn a_recording_is_found_on_its_true_day_whatever_the_device_said() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("station", devices::dock_device_command(-2 * DAY, 0));
    seal(&mut cluster, 49, "U1", &[]);
    let period = Period { from: Some(START.plus_ms(-HOUR)), to: None };
    assert_eq!(search_in_every_mode(&cluster, "legal", &Query { period, ..text_query("") }), [49]);
}

#[test]
fn nobody_finds_another_units_items_but_by_a_case_that_they_took_over() {
    let mut cluster = cluster_with_street_clips();
    assert_eq!(search_in_every_mode(&cluster, "legal-u2", &text_query("鑫禾")), [30]);
    assert_eq!(search_in_every_mode(&cluster, "legal-u2", &text_query("03030303")), NONE);
    let other =
        search::resolve_units_to_search(&cluster.rows, &principal_row(&cluster, "legal-u2"), Some(&parse_id("U1")));
    assert!(matches!(other, Err(Stop::Refused(refusal)) if refusal.reason == Reason::OutsideUnit));

    cluster.apply_ok("legal", cases::open_case_command("C-1", "U1"));
    cluster.apply_ok("legal", cases::bind_case_command("C-1", &[3]));
    let (of_case, offer) =
        (Query { case: Some(parse_id("C-1")), ..text_query("") }, RecordSeq(cluster.records.len() as u64));
    cluster.apply_ok(
        "legal",
        OfferCase { case: parse_id("C-1"), to: parse_id("U2"), reason: "管辖".to_owned(), document: String::new() }
            .into(),
    );
    assert_eq!(search_in_every_mode(&cluster, "legal-u2", &of_case), NONE);
    cluster.apply_ok("legal-u2", AnswerCase { case: parse_id("C-1"), offer, declined: None }.into());
    assert_eq!(search_in_every_mode(&cluster, "legal-u2", &of_case), [3]);
}

#[test]
fn the_words_of_restricted_and_secret_items_find_them_only_for_the_lawful_chains() {
    let mut cluster = cluster_with_street_clips();
    let restrict = |kind| Command::from(RestrictItem { item: item_id(3), kind, reason: "申请".to_owned() });
    cluster.apply_ok("legal", restrict(Some(RestrictionKind::ALL[0])));
    cluster.apply_ok(
        "legal",
        ClassifyItem { item: item_id(30), class: Class::StateSecret, basis: "定密".to_owned(), lifts: false }.into(),
    );
    assert_eq!(search_in_every_mode(&cluster, "legal", &text_query("鑫禾")), [3, 30]);
    for text in ["鑫禾", "xhcy", "mov3.mp4"] {
        assert_eq!(search_in_every_mode(&cluster, "inspector", &text_query(text)), NONE, "{text}");
    }
    let all = search::find_items(
        &cluster.rows,
        &principal_row(&cluster, "inspector"),
        &text_query("d1"),
        PageRequest::new(IndexPosition::default(), 9),
    );
    let all = all.expect("searches");
    assert!(all.count == 4 && !format!("{all:?}").contains('鑫'), "{all:?}");
    cluster.apply_ok("legal", restrict(None));
    assert_eq!(search_in_every_mode(&cluster, "inspector", &text_query("鑫禾")), [3]);
}

#[test]
fn cards_follow_labels_activities_and_cases() {
    // Items 1 and 2 are of U1. Those of other units were sent under the same number of an activity.
    let mut cluster = Cluster::with_items();
    let (activity, reason) = (|| parse_id("A-7"), || "笔误".to_owned());
    let label =
        |value: &str| LabelItem { item: item_id(1), name: "content".to_owned(), value: value.to_owned() }.into();
    let correct =
        CorrectActivity { activity: activity(), to: CorrectedField::Place("西站".to_owned()), reason: reason() };
    let detach =
        AttachItem { activity: activity(), item: item_id(2), phase: None, angle: None, detach: Some(reason()) };
    let renumber = RenumberCase { case: parse_id("C-1"), number: parse_id("云城〔2026〕7号"), reason: reason() };
    cluster.apply_ok("legal", cases::open_case_command("C-1", "U1"));
    for (command, text, before, after) in [
        (activities::open_activity_command("A-7", "U1"), "南门 zhangsan zf002", &[][..], &[2, 1][..]),
        (small_original_seal(6, "U1").into(), "南门", &[2, 1], &[6, 2, 1]),
        (correct.into(), "南门", &[6, 2, 1], &[]),
        (detach.into(), "西站", &[6, 2, 1], &[6, 1]),
        (label("油烟"), "油烟", &[], &[1]),
        (label("噪声"), "油烟", &[1], &[]),
        (cases::bind_case_command("C-1", &[2]), "c-1", &[], &[2]),
        (renumber.into(), "[2026]7", &[], &[2]),
    ] {
        assert_eq!(search_in_every_mode(&cluster, "legal", &text_query(text)), before, "before {command:?}");
        cluster.apply_ok(if matches!(command, Command::SealOriginal(_)) { "station" } else { "legal" }, command);
        assert_eq!(search_in_every_mode(&cluster, "legal", &text_query(text)), after, "{text}");
        assert_index_matches_rebuild(&cluster);
    }
}

#[test]
fn what_is_due_is_listed_until_it_is_proposed_and_its_words_go_with_it() {
    let mut cluster = cluster_with_street_clips();
    seal(&mut cluster, 4, "U1", &[]);
    seal(&mut cluster, 5, "U3", &[]);
    cluster.apply_ok("legal", holds::hold_on_items("H-1", &[4]));
    let due = |cluster: &Cluster, name: &str, by: UnixMillis| {
        let units = search::resolve_units_to_search(&cluster.rows, &principal_row(cluster, name), None).expect("reads");
        let (mut numbers, mut next) = (Vec::new(), Some(IndexPosition::default()));
        while let Some(from) = next {
            let page = due::list_expiring_items(&cluster.rows, &units, by, PageRequest::new(from, 1)).expect("reads");
            numbers.extend(page.0.iter().map(|one| one.id.as_bytes()[0]));
            next = page.1;
        }
        numbers
    };
    let end = cluster.item_row(1).retention.floor_until.expect("six months");
    assert_eq!(due(&cluster, "legal", end.plus_ms(-1)), NONE);
    assert_eq!(due(&cluster, "legal", end), [1, 3]);
    assert_eq!(due(&cluster, "legal", end.plus_ms(999 * DAY)), [30, 2, 1, 3]);
    assert_eq!(due(&cluster, "legal-u2", end.plus_ms(999 * DAY)), [30, 2]);

    cluster.pass_time_and_tick(200 * DAY);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[3]));
    assert_eq!(due(&cluster, "legal", end), [1]);
    cluster.pass_time_and_tick(7 * DAY);
    cluster.apply_ok("legal", disposals::approve_disposal_command());
    cluster.apply_ok("head", disposals::approve_disposal_command());
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
    assert_eq!(search_in_every_mode(&cluster, "legal", &text_query("鑫禾")), [30]);
    assert_eq!(cluster.rows.read(TEXTS.id, "单国强".as_bytes()).expect("reads"), None);
    assert_index_matches_rebuild(&cluster);
}

#[test]
fn the_rows_of_a_filed_item_keep_their_bytes() {
    let mut cluster = Cluster::new();
    // Records so far are a part of the keys.
    (cluster.replay, cluster.records) = (None, cluster.records[..1].to_vec());
    seal(&mut cluster, 1, "U1", &[("party", "Ａ〔单〕")]);
    let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    golden::assert_matches_file(
        "searches",
        search_index_rows(&cluster)
            .iter()
            .map(|(table, key, value)| (format!("{} {}", table.0, hex(key)), hex(value)))
            .collect(),
    );
}

#[test]
fn what_people_do_not_see_or_type_hides_no_item() {
    for (labelled, searched) in [
        ("苏F·00001", "苏F00001"),
        ("苏F-00001", "苏f.00001"),
        ("浙A00002", "浙A·00002"),
        ("某某古丽•某某提", "某某古丽·某某提"),
        ("赵\u{3000}某\u{a0}某", "\u{feff}赵某某"),
        ("\u{2f45}某", "方某"),
        ("西安路", "xi'an"),
        ("clip.mp4", ".mp4"),
    ] {
        let mut cluster = cluster_with_street_clips();
        seal(&mut cluster, 9, "U1", &[("party", labelled)]);
        assert_eq!(search_in_every_mode(&cluster, "legal", &text_query(searched)), [9], "{searched}");
    }
}

#[test]
fn the_token_of_a_page_of_due_items_names_no_item_of_another_unit() {
    let (mut cluster, ours) = (Cluster::new(), [parse_id("U1")]);
    for number in 1..=12 {
        seal(&mut cluster, number, if number % 5 == 1 { "U1" } else { "U2" }, &[]);
        cluster.pass_time_and_tick(if number % 2 == 0 { DAY } else { 1000 });
    }
    let by = cluster.wall.plus_ms(999 * DAY);
    let all = ITEMS_BY_AGE.scan(&cluster.rows, &(), None, 99).expect("reads");
    let theirs: Vec<_> = all.iter().filter(|(_, (unit, _))| !ours.contains(unit)).map(|(key, _)| key).collect();
    let check = |token: IndexPosition| {
        let is_theirs =
            |key: &&Vec<u8>| IndexPosition::from_key_end(key).is_some_and(|it| it.timestamp() == token.timestamp());
        assert!(!theirs.iter().any(is_theirs), "{token:?}");
    };
    for (size, cost_max) in [(1, 9999), (99, 0)] {
        let (mut numbers, mut from) = (Vec::new(), Some(IndexPosition::default()));
        while let Some(at) = from {
            let page = PageRequest { cost_max, ..PageRequest::new(at, size) };
            let (found, next) = due::list_expiring_items(&cluster.rows, &ours, by, page).expect("reads");
            numbers.extend(found.iter().map(|one| one.id.as_bytes()[0]));
            from = next.inspect(|token| check(*token));
        }
        assert_eq!(numbers, [11, 6, 1]);
    }

    let (mut numbers, mut after, mut stretch_count) = (Vec::new(), Some(Vec::new()), 0);
    while let Some(key) = after {
        let old =
            due::page_of_items_past_minimum(&cluster.rows, |unit| ours.contains(unit), by, (&key, 1)).expect("reads");
        let found = ITEMS_BY_AGE.scan(&old.rows, &(), None, 99).expect("reads");
        numbers.extend(found.iter().map(|(_, (_, item))| item.as_bytes()[0]));
        after = old.rest.inspect(|token| check(IndexPosition::from_key_end(token).expect("a position")));
        stretch_count += 1;
    }
    assert_eq!(numbers, [11, 6, 1]);
    assert!(stretch_count > 4, "a stretch also ends among the items of others");
}
