//! Whose footage it is: cameras at other units' stations, cameras that move, and footage that is refiled.

mod across;
pub(crate) mod corrected;

use strongroom_custody::{
    Answer, Command, Fact,
    command::{
        CommitProgress, CorrectItem, DisownDecision, MoveDevice, RefileItems, RegisterPrincipal, RestrictItem,
        ResumeUpload, Seal, SealOriginal,
    },
    field::{notice::NOTICES, owner::OwningUnitFinder},
    item::{
        ITEMS, ITEMS_BY_UNIT,
        query::HoldQuery,
        quota::{ACCOUNTS, QuotaHolder},
    },
    keeping::{self, RestrictionKind},
    retention,
};
use strongroom_profile::inbox::Kind;
use strongroom_types::{
    Reason, RecordSeq, Role, UnixMillis,
    media_facts::{Finding, MediaFacts, Pause},
    takeover,
};

use crate::{
    devices, disposals,
    fixture::{
        Cluster, DAY, GATEWAY, HOUR, MINUTE, START, fields, item_id, key_hash_of, parse_id, progress_command,
        small_original_seal,
    },
    holds::hold_on_query,
    inboxes, stations,
};

fn cluster_with_unit_staff() -> Cluster {
    let mut cluster = Cluster::with_cameras();
    for (name, role, unit) in [("custodian-u2", Role::Custodian, "U2"), ("recorder-u1", Role::Recorder, "U1")] {
        let person = RegisterPrincipal {
            principal: parse_id(name),
            key: key_hash_of(name),
            roles: vec![role],
            unit: Some(parse_id(unit)),
        };
        cluster.apply_ok("security", person.into());
    }
    cluster.pass_time_and_tick(DAY);
    cluster
}

/// A film of U1's camera D1, as the station of U2 describes it.
fn film_seal(number: u8, start: UnixMillis) -> SealOriginal {
    let mut seal = small_original_seal(number, "U2");
    let about = &mut seal.open.description;
    (about.activity, about.file_name) = (None, format!("F{number}.MP4"));
    (about.recorded_start, about.recorded_end) = (start, start.plus_ms(MINUTE));
    seal
}

fn companion_log_seal(number: u8, of: u8, start: UnixMillis) -> SealOriginal {
    let mut seal = film_seal(number, start);
    seal.open.description.file_name = format!("F{of}.GPS");
    seal.open.description.facts = Some(MediaFacts { is_companion: true, ..MediaFacts::UNKNOWN }.into());
    seal
}

/// Sends item 1 once more, and requires that it makes no second item.
#[track_caller]
fn resend_and_assert_no_new_item(cluster: &mut Cluster, upload: u8, start: UnixMillis) {
    let mut again = film_seal(1, start);
    (again.open.item, again.open.description.unit) = (item_id(upload), parse_id("U1"));
    assert!(matches!(cluster.apply_ok("station", again.into()), Answer::Sealed(same, ..) if same == item_id(1)));
}

fn move_camera_command(to: &str) -> Command {
    MoveDevice { device: parse_id("D1"), to: parse_id(to), reason: "调拨".to_owned(), since: None }.into()
}

fn backdated_move_command(to: &str, since: UnixMillis) -> Command {
    MoveDevice { device: parse_id("D1"), to: parse_id(to), reason: "补录调拨".to_owned(), since: Some(since) }.into()
}

pub(crate) fn refile_items_command(items: &[u8], to: &str) -> Command {
    RefileItems {
        to: parse_id(to), items: items.iter().copied().map(item_id).collect(), reason: "联合执法".to_owned()
    }
    .into()
}

fn unit_of_item(cluster: &Cluster, number: u8) -> String {
    cluster.item_row(number).description.unit.to_string()
}

fn misfiled_items_with_right_unit(cluster: &Cluster) -> Vec<String> {
    let told = ITEMS.scan(&cluster.rows, &(), None, 99).expect("reads").into_iter().filter_map(|(key, row)| {
        Some(format!(
            "{} {}",
            key[0],
            OwningUnitFinder::default()
                .find_right_unit_if_misfiled(&cluster.rows, item_id(key[0]), &row)
                .expect("reads")?
        ))
    });
    told.collect()
}

fn is_held(cluster: &Cluster, number: u8) -> bool {
    cluster.reasons_to_keep(number).iter().any(|kept| kept.by.hold_id().is_some())
}

fn held_by_each_units_query(cluster: &Cluster, number: u8) -> [bool; 3] {
    ["U1", "U2", "U3"].map(|unit| {
        let mut cluster = cluster.clone();
        cluster.apply_ok("legal", hold_on_query("H", HoldQuery { unit: Some(parse_id(unit)), ..HoldQuery::default() }));
        is_held(&cluster, number)
    })
}

fn stored_bytes_of_both_units(cluster: &Cluster) -> [u64; 2] {
    let account = |unit| ACCOUNTS.read(&cluster.rows, &QuotaHolder::Unit(Some(parse_id(unit)))).expect("reads");
    ["U1", "U2"].map(|unit| account(unit).map_or(0, |row| row.stored_bytes))
}

fn notified_units(cluster: &Cluster) -> Vec<String> {
    NOTICES.scan(&cluster.rows, &(), None, 9).expect("reads").iter().map(|(_, row)| row.unit.to_string()).collect()
}

#[test]
fn a_camera_at_another_units_station_gives_one_item_of_its_own_unit() {
    let mut cluster = cluster_with_unit_staff();
    for step in [
        devices::dock_device_command(0, 1),
        film_seal(1, START).into(),
        stations::clear("D1", &[1]),
        stations::finish_docking_command("D1", START, 0),
    ] {
        cluster.apply_ok("station-u2", step);
        assert_eq!(cluster.last_record().fact_as_text(Fact::Unit), Some("U1"));
    }
    resend_and_assert_no_new_item(&mut cluster, 2, START);
    assert_eq!(
        (cluster.item_row(1).retention.profile, stored_bytes_of_both_units(&cluster)),
        (parse_id("dev"), [1000, 0])
    );
    assert_eq!(held_by_each_units_query(&cluster, 1), [true, false, false]);
    cluster.assert_refused("custodian-u2", film_seal(3, START).into(), Reason::OutsideUnit);
}

#[test]
fn an_upload_follows_a_number_that_is_registered_before_its_seal() {
    for device in ["D1", "A1"] {
        let (mut cluster, SealOriginal { mut open, end, .. }) = (cluster_with_unit_staff(), film_seal(1, START));
        open.description.device = parse_id(device);
        cluster.apply_ok("station-u2", open.into());
        cluster.apply_ok("station-u2", ResumeUpload { item: item_id(1), gateway: GATEWAY }.into());
        cluster
            .apply_as_node(CommitProgress { bytes: 1000, end: Some(end), ..progress_command(1, 1, 0, 1) }.into())
            .expect("commits");
        cluster.apply_ok("custodian", stations::number_device_command("D1", &["A1"]));
        cluster.apply_ok("station-u2", Seal { item: item_id(1), size_bytes: 1000, blake3: None, sha256: None }.into());
        assert_eq!(unit_of_item(&cluster, 1), "U1");
    }
}

#[test]
fn what_a_camera_recorded_before_its_move_stays_the_old_units_by_the_true_time() {
    for offset_ms in [0, 3 * HOUR, -3 * HOUR] {
        let mut cluster = cluster_with_unit_staff();
        let moved = cluster.wall.plus_ms(offset_ms);
        cluster.apply_ok("custodian", move_camera_command("U2"));
        assert_eq!(notified_units(&cluster), ["U2"]);
        cluster.pass_time_and_tick(HOUR);
        cluster.apply_ok("station", devices::dock_device_command(offset_ms, 2));
        for file in
            [film_seal(1, moved.plus_ms(-1)), film_seal(2, moved), companion_log_seal(3, 1, moved.plus_ms(MINUTE))]
        {
            cluster.apply_ok("custodian-u2", file.into());
        }
        assert_eq!([1, 2, 3].map(|it| unit_of_item(&cluster, it)), ["U1", "U2", "U1"]);
        assert_eq!([1, 2].map(|it| cluster.item_row(it).retention.profile.to_string()), ["dev", "strict"]);
        resend_and_assert_no_new_item(&mut cluster, 4, moved.plus_ms(MINUTE));
        assert_eq!(misfiled_items_with_right_unit(&cluster), [""; 0]);
    }
}

#[test]
fn a_later_move_takes_nothing_that_is_sealed_even_if_its_clock_was_ahead() {
    let mut cluster = cluster_with_unit_staff();
    cluster.apply_ok("station", film_seal(1, cluster.wall.plus_ms(30 * MINUTE)).into());
    cluster.apply_ok("custodian", move_camera_command("U2"));
    assert_eq!(
        (misfiled_items_with_right_unit(&cluster).len(), held_by_each_units_query(&cluster, 1)),
        (0, [true, false, false])
    );
}

#[test]
fn a_backdated_move_misfiles_what_is_sealed_since_and_takes_no_units_holds_away() {
    let (mut cluster, moved) = (cluster_with_unit_staff(), START.plus_ms(2 * HOUR));
    cluster.apply_ok("station", film_seal(1, moved.plus_ms(-HOUR)).into());
    cluster.apply_ok("station", film_seal(2, moved.plus_ms(2 * HOUR)).into());
    cluster.pass_time_and_tick(DAY);
    for since in [START.plus_ms(-DAY), cluster.wall.plus_ms(HOUR)] {
        cluster.assert_refused("custodian", backdated_move_command("U2", since), Reason::InvalidArgument);
    }
    cluster.apply_ok("custodian", backdated_move_command("U2", moved));
    assert_eq!(cluster.last_record().fact_as_time(Fact::From), Some(moved));
    cluster.apply_ok("station", film_seal(3, moved.plus_ms(3 * HOUR)).into());
    assert_eq!([1, 2, 3].map(|it| unit_of_item(&cluster, it)), ["U1", "U1", "U2"]);
    assert_eq!(misfiled_items_with_right_unit(&cluster), ["2 U2"]);
    assert_eq!(
        [1, 2, 3].map(|it| held_by_each_units_query(&cluster, it)),
        [[true, false, false], [true, true, false], [true, true, false]]
    );

    cluster.assert_refused("custodian", backdated_move_command("U3", moved.plus_ms(-1)), Reason::InvalidArgument);
    cluster.apply_ok("custodian", backdated_move_command("U3", moved.plus_ms(HOUR)));
    assert_eq!(misfiled_items_with_right_unit(&cluster), ["2 U3", "3 U3"]);
    assert_eq!([2, 3].map(|it| held_by_each_units_query(&cluster, it)), [[true; 3]; 2]);
}

#[test]
fn a_film_without_a_time_is_kept_for_both_units_and_can_be_refiled_once_it_has_one() {
    let mut cluster = cluster_with_unit_staff();
    cluster.apply_ok("custodian", move_camera_command("U2"));
    cluster.apply_ok("station", film_seal(1, UnixMillis(0)).into());
    assert!(cluster.item_row(1).findings.contains(&"UNIT_UNCERTAIN".to_owned()));
    assert_eq!(
        (unit_of_item(&cluster, 1), held_by_each_units_query(&cluster, 1)),
        ("U2".to_owned(), [true, true, false])
    );
    cluster.assert_refused("legal", refile_items_command(&[1], "U1"), Reason::WrongState);
    let reason = "校时".to_owned();
    cluster.apply_ok(
        "legal",
        CorrectItem { item: item_id(1), start: Some(START), end: None, media_type: None, blanks: None, reason }.into(),
    );
    assert_eq!(misfiled_items_with_right_unit(&cluster), ["1 U1"]);
}

#[test]
fn a_camera_moves_only_by_its_custodian_and_not_away_from_its_holder() {
    let mut cluster = cluster_with_unit_staff();
    cluster.assert_refused("custodian-u2", move_camera_command("U2"), Reason::OutsideUnit);
    cluster.assert_refused("custodian", move_camera_command("U1"), Reason::WrongState);
    cluster.assert_refused("custodian", move_camera_command("U9"), Reason::NotFound);
    for (holder, may_move) in [("recorder-u1", false), ("recorder", true)] {
        let mut cluster = cluster.clone();
        cluster.apply_ok("custodian", devices::issue_device_command(holder));
        cluster.assert_refused("custodian", move_camera_command("U2"), Reason::WrongState);
        cluster.apply_ok(holder, devices::accept_offer_command());
        assert_eq!(cluster.apply_as("custodian", move_camera_command("U2")).is_ok(), may_move);
    }
}

/// U1 was merged into U4, or split so that its camera went there.
#[test]
fn a_merger_and_a_split_under_earlier_rules_count_as_moves() {
    for name in ["rules-5/merger", "rules-5/split"] {
        let mut cluster = Cluster::stored(name);
        cluster.apply_ok("station-u2", film_seal(1, START).into());
        cluster.apply_ok("station-u2", film_seal(2, cluster.wall).into());
        assert_eq!([1, 2].map(|it| unit_of_item(&cluster, it)), ["U1", "U4"]);
    }
}

#[test]
fn an_old_store_names_the_unit_only_for_the_time_before_the_register() {
    let mut cluster = cluster_with_unit_staff();
    let open = strongroom_custody::command::OpenTakeover {
        name: parse_id("old"),
        system: parse_id("旧系统"),
        custodian: parse_id("custodian"),
    };
    cluster.apply_ok("legal", open.into());
    for mut seal in [film_seal(1, START.plus_ms(-DAY)), film_seal(2, START.plus_ms(HOUR))] {
        let about = &mut seal.open.description;
        about.labels = fields(&[(takeover::NAME, "old")]);
        about.facts = Some(MediaFacts { findings: [Finding::TakenOver].into(), ..MediaFacts::UNKNOWN }.into());
        cluster.apply_ok("custodian", seal.into());
    }
    assert_eq!([1, 2].map(|it| unit_of_item(&cluster, it)), ["U2", "U1"]);
    assert_eq!(misfiled_items_with_right_unit(&cluster), [""; 0]);
}

/// A film of U1's camera that is marked as important, and its log, are filed under their sender's U2.
#[test]
fn two_offices_refile_a_film_with_its_log_and_nothing_that_protects_it_ends() {
    let mut cluster = Cluster::stored("rules-5/misfiled-film-with-log");
    assert_eq!(
        (misfiled_items_with_right_unit(&cluster), held_by_each_units_query(&cluster, 1)),
        (vec!["1 U1".to_owned()], [true, true, false])
    );
    resend_and_assert_no_new_item(&mut cluster, 3, START);
    let (kind, reason) = (Some(RestrictionKind::NonDuty), "非执法内容".to_owned());
    cluster.apply_ok("legal", RestrictItem { item: item_id(1), kind, reason }.into());

    cluster.assert_refused("legal", refile_items_command(&[], "U1"), Reason::InvalidArgument);
    cluster.assert_refused("legal", refile_items_command(&[1], "U3"), Reason::WrongState);
    assert!(matches!(cluster.apply_ok("legal", refile_items_command(&[1], "U1")), Answer::Signed(_, false)));
    cluster.assert_refused("legal", refile_items_command(&[1], "U1"), Reason::SamePerson);
    cluster.assert_refused("legal-2", refile_items_command(&[1], "U1"), Reason::RoleNotAllowed);
    assert_eq!(
        [unit_of_item(&cluster, 1), inboxes::people_with_entry_kind(&cluster, Kind::RefileItems)],
        ["U2", "head"]
    );
    assert!(
        inboxes::inbox_of(&cluster, "legal").waiting.iter().any(|it| (it.kind, it.items) == (Kind::RefileItems, 1))
    );
    assert!(matches!(cluster.apply_ok("head", refile_items_command(&[1], "U1")), Answer::Signed(_, true)));
    assert_eq!(inboxes::people_with_entry_kind(&cluster, Kind::RefileItems), "");

    let listed = ITEMS_BY_UNIT.scan(&cluster.rows, &crate::fixture::unit_id("U1"), None, 9).expect("reads");
    assert_eq!(
        (listed.len(), stored_bytes_of_both_units(&cluster), misfiled_items_with_right_unit(&cluster).len()),
        (2, [2000, 0], 0)
    );
    assert_eq!(
        (notified_units(&cluster), held_by_each_units_query(&cluster, 1)),
        (vec!["U1".to_owned()], [true, true, false])
    );
    assert!(keeping::protection_in_effect(&cluster.rows, item_id(2)).expect("reads").is_text_hidden());
    resend_and_assert_no_new_item(&mut cluster, 4, START);
    let labels = fields(&[("department", "U2 中队")]);
    cluster.apply_ok("legal", hold_on_query("H", HoldQuery { labels, ..HoldQuery::default() }));
    assert!(is_held(&cluster, 1));
}

/// Item 1 is filed under the unit that its sender named, and not under its camera's.
#[test]
fn refiled_footage_has_the_longer_of_both_minimums() {
    for (name, to) in [("rules-5/misfiled-under-u2", "U1"), ("rules-5/misfiled-under-u1", "U2")] {
        let mut cluster = Cluster::stored(name);
        ["head", "legal"].into_iter().for_each(|who| drop(cluster.apply_ok(who, refile_items_command(&[1], to))));
        let year = cluster.item_row(1).retention.start.plus_months_rounded_up(12);
        assert_eq!(
            (unit_of_item(&cluster, 1), retention::effective_until(&cluster.reasons_to_keep(1))),
            (to.to_owned(), Some(year))
        );
    }
}

/// A film of U1's camera is filed under U2.
#[test]
fn a_disowned_signature_does_not_count_and_nothing_leaves_a_batch_by_refiling() {
    let mut cluster = Cluster::stored("rules-5/misfiled-film");
    cluster.pass_months(13);
    let assent = RecordSeq(cluster.records.len() as u64);
    cluster.apply_ok("legal", refile_items_command(&[1], "U1"));
    cluster.apply_ok("legal", DisownDecision { assent, reason: "非本人".to_owned() }.into());
    assert!(matches!(cluster.apply_ok("head", refile_items_command(&[1], "U1")), Answer::Signed(_, false)));
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1]));
    cluster.assert_refused("legal", refile_items_command(&[1], "U1"), Reason::InDisposal);
}

#[test]
fn the_custodian_is_told_of_three_dark_films_in_a_row_until_a_good_one_comes_or_a_week_has_passed() {
    let send = |cluster: &mut Cluster, number, dark: Option<Vec<Pause>>| {
        let mut seal = film_seal(number, START);
        seal.open.description.facts = Some(MediaFacts { dark, ..MediaFacts::UNKNOWN }.into());
        cluster.apply_ok("station", seal.into());
        inboxes::people_with_entry_kind(cluster, Kind::TryCamera)
    };
    let (mut cluster, dark) = (cluster_with_unit_staff(), || Some(vec![Pause { from_ms: 0, to_ms: 30_000 }]));
    let told = [(1, dark()), (2, None), (3, dark()), (4, dark())].map(|(it, dark)| send(&mut cluster, it, dark));
    assert_eq!(told, ["", "", "", "custodian"]);
    assert!(inboxes::inbox_of(&cluster, "custodian-u2").entries.iter().all(|entry| entry.kind != Kind::TryCamera));
    assert_eq!(send(&mut cluster.clone(), 5, Some(Vec::new())), "");
    cluster.pass_time_and_tick(8 * DAY);
    assert_eq!(inboxes::people_with_entry_kind(&cluster, Kind::TryCamera), "");
}

#[test]
fn a_log_without_a_time_follows_its_film_into_the_cameras_former_unit() {
    for facts in [true, false] {
        let mut cluster = cluster_with_unit_staff();
        let recorded = cluster.wall;
        cluster.pass_time_and_tick(5 * DAY);
        cluster.apply_ok("custodian", move_camera_command("U2"));
        cluster.pass_time_and_tick(MINUTE);
        let mut log = companion_log_seal(2, 1, UnixMillis(0));
        if !facts {
            log.open.description.facts = None;
        }
        cluster.apply_ok("station", film_seal(1, recorded).into());
        cluster.apply_ok("station", log.into());
        assert_eq!([1, 2].map(|number| unit_of_item(&cluster, number)), ["U1", "U1"], "{facts}");
    }
}
