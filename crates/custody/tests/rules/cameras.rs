//! Whose footage it is: cameras at other units' stations, cameras that move, and footage that is refiled.

mod across;
pub(crate) mod corrected;

use strongroom_custody::{
    Answer, Command, Fact,
    base::rules::{Rules, VERSION},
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
    organisation::unit_change::{MovedThing, SuccessorAssignment, UnitChange},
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
    fixture::{Cluster, DAY, GATEWAY, HOUR, MINUTE, START, fields, id, item, key, progress, small},
    holds::on_query,
    inboxes, stations, units,
};

fn agency() -> Cluster {
    let mut cluster = Cluster::with_cameras();
    for (name, role, unit) in [("custodian-u2", Role::Custodian, "U2"), ("recorder-u1", Role::Recorder, "U1")] {
        let person = RegisterPrincipal { principal: id(name), key: key(name), roles: vec![role], unit: Some(id(unit)) };
        cluster.done("security", person.into());
    }
    cluster.pass(DAY);
    cluster
}

/// A film of U1's camera D1, as the station of U2 describes it.
fn film(number: u8, start: UnixMillis) -> SealOriginal {
    let mut seal = small(number, "U2");
    let about = &mut seal.open.description;
    (about.activity, about.file_name) = (None, format!("F{number}.MP4"));
    (about.recorded_start, about.recorded_end) = (start, start.plus_ms(MINUTE));
    seal
}

fn log(number: u8, of: u8, start: UnixMillis) -> SealOriginal {
    let mut seal = film(number, start);
    seal.open.description.file_name = format!("F{of}.GPS");
    seal.open.description.facts = Some(MediaFacts { is_companion: true, ..MediaFacts::UNKNOWN }.into());
    seal
}

/// Sends item 1 once more, and requires that it makes no second item.
#[track_caller]
fn repeat(cluster: &mut Cluster, upload: u8, start: UnixMillis) {
    let mut again = film(1, start);
    (again.open.item, again.open.description.unit) = (item(upload), id("U1"));
    assert!(matches!(cluster.done("station", again.into()), Answer::Sealed(same, ..) if same == item(1)));
}

fn give(to: &str) -> Command {
    MoveDevice { device: id("D1"), to: id(to), reason: "调拨".to_owned(), since: None }.into()
}

fn gave(to: &str, since: UnixMillis) -> Command {
    MoveDevice { device: id("D1"), to: id(to), reason: "补录调拨".to_owned(), since: Some(since) }.into()
}

pub(crate) fn refile(items: &[u8], to: &str) -> Command {
    RefileItems { to: id(to), items: items.iter().copied().map(item).collect(), reason: "联合执法".to_owned() }.into()
}

fn unit_of(cluster: &Cluster, number: u8) -> String {
    cluster.item(number).description.unit.to_string()
}

fn misfiled(cluster: &Cluster) -> Vec<String> {
    let told = ITEMS.scan(&cluster.rows, &(), None, 99).expect("reads").into_iter().filter_map(|(key, row)| {
        Some(format!(
            "{} {}",
            key[0],
            OwningUnitFinder::default().misfiled(&cluster.rows, item(key[0]), &row).expect("reads")?
        ))
    });
    told.collect()
}

fn is_held(cluster: &Cluster, number: u8) -> bool {
    cluster.kept(number).iter().any(|kept| kept.by.hold().is_some())
}

fn holds(cluster: &Cluster, number: u8) -> [bool; 3] {
    ["U1", "U2", "U3"].map(|unit| {
        let mut cluster = cluster.clone();
        cluster.done("legal", on_query("H", HoldQuery { unit: Some(id(unit)), ..HoldQuery::default() }));
        is_held(&cluster, number)
    })
}

fn stored_bytes(cluster: &Cluster) -> [u64; 2] {
    let account = |unit| ACCOUNTS.read(&cluster.rows, &QuotaHolder::Unit(Some(id(unit)))).expect("reads");
    ["U1", "U2"].map(|unit| account(unit).map_or(0, |row| row.stored_bytes))
}

fn told_units(cluster: &Cluster) -> Vec<String> {
    NOTICES.scan(&cluster.rows, &(), None, 9).expect("reads").iter().map(|(_, row)| row.unit.to_string()).collect()
}

fn upgraded(before: impl FnOnce(&mut Cluster)) -> Cluster {
    let mut cluster = agency();
    VERSION.write(&mut cluster.rows, &(), &5);
    before(&mut cluster);
    VERSION.write(&mut cluster.rows, &(), &Rules::NEWEST.0);
    cluster
}

#[test]
fn a_camera_at_another_units_station_gives_one_item_of_its_own_unit() {
    let mut cluster = agency();
    for step in
        [devices::dock(0, 1), film(1, START).into(), stations::clear("D1", &[1]), stations::finish("D1", START, 0)]
    {
        cluster.done("station-u2", step);
        assert_eq!(cluster.last_record().text(Fact::Unit), Some("U1"));
    }
    repeat(&mut cluster, 2, START);
    assert_eq!((cluster.item(1).retention.profile, stored_bytes(&cluster)), (id("dev"), [1000, 0]));
    assert_eq!(holds(&cluster, 1), [true, false, false]);
    cluster.refused("custodian-u2", film(3, START).into(), Reason::OutsideUnit);
}

#[test]
fn an_upload_follows_a_number_that_is_registered_before_its_seal() {
    for device in ["D1", "A1"] {
        let (mut cluster, SealOriginal { mut open, end, .. }) = (agency(), film(1, START));
        open.description.device = id(device);
        cluster.done("station-u2", open.into());
        cluster.done("station-u2", ResumeUpload { item: item(1), gateway: GATEWAY }.into());
        cluster
            .by_node(CommitProgress { bytes: 1000, end: Some(end), ..progress(1, 1, 0, 1) }.into())
            .expect("commits");
        cluster.done("custodian", stations::number("D1", &["A1"]));
        cluster.done("station-u2", Seal { item: item(1), size_bytes: 1000, blake3: None, sha256: None }.into());
        assert_eq!(unit_of(&cluster, 1), "U1");
    }
}

#[test]
fn what_a_camera_recorded_before_its_move_stays_the_old_units_by_the_true_time() {
    for offset_ms in [0, 3 * HOUR, -3 * HOUR] {
        let mut cluster = agency();
        let moved = cluster.wall.plus_ms(offset_ms);
        cluster.done("custodian", give("U2"));
        assert_eq!(told_units(&cluster), ["U2"]);
        cluster.pass(HOUR);
        cluster.done("station", devices::dock(offset_ms, 2));
        for file in [film(1, moved.plus_ms(-1)), film(2, moved), log(3, 1, moved.plus_ms(MINUTE))] {
            cluster.done("custodian-u2", file.into());
        }
        assert_eq!([1, 2, 3].map(|it| unit_of(&cluster, it)), ["U1", "U2", "U1"]);
        assert_eq!([1, 2].map(|it| cluster.item(it).retention.profile.to_string()), ["dev", "strict"]);
        repeat(&mut cluster, 4, moved.plus_ms(MINUTE));
        assert_eq!(misfiled(&cluster), [""; 0]);
    }
}

#[test]
fn a_later_move_takes_nothing_that_is_sealed_even_if_its_clock_was_ahead() {
    let mut cluster = agency();
    cluster.done("station", film(1, cluster.wall.plus_ms(30 * MINUTE)).into());
    cluster.done("custodian", give("U2"));
    assert_eq!((misfiled(&cluster).len(), holds(&cluster, 1)), (0, [true, false, false]));
}

#[test]
fn a_backdated_move_misfiles_what_is_sealed_since_and_takes_no_units_holds_away() {
    let (mut cluster, moved) = (agency(), START.plus_ms(2 * HOUR));
    cluster.done("station", film(1, moved.plus_ms(-HOUR)).into());
    cluster.done("station", film(2, moved.plus_ms(2 * HOUR)).into());
    cluster.pass(DAY);
    for since in [START.plus_ms(-DAY), cluster.wall.plus_ms(HOUR)] {
        cluster.refused("custodian", gave("U2", since), Reason::InvalidArgument);
    }
    cluster.done("custodian", gave("U2", moved));
    assert_eq!(cluster.last_record().time(Fact::From), Some(moved));
    cluster.done("station", film(3, moved.plus_ms(3 * HOUR)).into());
    assert_eq!([1, 2, 3].map(|it| unit_of(&cluster, it)), ["U1", "U1", "U2"]);
    assert_eq!(misfiled(&cluster), ["2 U2"]);
    assert_eq!(
        [1, 2, 3].map(|it| holds(&cluster, it)),
        [[true, false, false], [true, true, false], [true, true, false]]
    );

    cluster.refused("custodian", gave("U3", moved.plus_ms(-1)), Reason::InvalidArgument);
    cluster.done("custodian", gave("U3", moved.plus_ms(HOUR)));
    assert_eq!(misfiled(&cluster), ["2 U3", "3 U3"]);
    assert_eq!([2, 3].map(|it| holds(&cluster, it)), [[true; 3]; 2]);
}

#[test]
fn a_film_without_a_time_is_kept_for_both_units_and_can_be_refiled_once_it_has_one() {
    let mut cluster = agency();
    cluster.done("custodian", give("U2"));
    cluster.done("station", film(1, UnixMillis(0)).into());
    assert!(cluster.item(1).findings.contains(&"UNIT_UNCERTAIN".to_owned()));
    assert_eq!((unit_of(&cluster, 1), holds(&cluster, 1)), ("U2".to_owned(), [true, true, false]));
    cluster.refused("legal", refile(&[1], "U1"), Reason::WrongState);
    let reason = "校时".to_owned();
    cluster.done(
        "legal",
        CorrectItem { item: item(1), start: Some(START), end: None, media_type: None, blanks: None, reason }.into(),
    );
    assert_eq!(misfiled(&cluster), ["1 U1"]);
}

#[test]
fn a_camera_moves_only_by_its_custodian_and_not_away_from_its_holder() {
    let mut cluster = agency();
    cluster.refused("custodian-u2", give("U2"), Reason::OutsideUnit);
    cluster.refused("custodian", give("U1"), Reason::WrongState);
    cluster.refused("custodian", give("U9"), Reason::NotFound);
    for (holder, may_move) in [("recorder-u1", false), ("recorder", true)] {
        let mut cluster = cluster.clone();
        cluster.done("custodian", devices::issue(holder));
        cluster.refused("custodian", give("U2"), Reason::WrongState);
        cluster.done(holder, devices::accept());
        assert_eq!(cluster.by("custodian", give("U2")).is_ok(), may_move);
    }
}

#[test]
fn a_merger_and_a_split_under_earlier_rules_count_as_moves() {
    let moved = vec![SuccessorAssignment { what: MovedThing::Device(id("D1")), to: id("U4") }];
    for change in [units::abolish("U1", "U4"), UnitChange::Split(id("U1"), vec![id("U3"), id("U4")], moved)] {
        let mut cluster = upgraded(|cluster| units::effect(cluster, change));
        cluster.done("station-u2", film(1, START).into());
        cluster.done("station-u2", film(2, cluster.wall).into());
        assert_eq!([1, 2].map(|it| unit_of(&cluster, it)), ["U1", "U4"]);
    }
}

#[test]
fn an_old_store_names_the_unit_only_for_the_time_before_the_register() {
    let mut cluster = agency();
    let open =
        strongroom_custody::command::OpenTakeover {
            name: id("old"), system: id("旧系统"), custodian: id("custodian")
        };
    cluster.done("legal", open.into());
    for mut seal in [film(1, START.plus_ms(-DAY)), film(2, START.plus_ms(HOUR))] {
        let about = &mut seal.open.description;
        about.labels = fields(&[(takeover::NAME, "old")]);
        about.facts = Some(MediaFacts { findings: [Finding::TakenOver].into(), ..MediaFacts::UNKNOWN }.into());
        cluster.done("custodian", seal.into());
    }
    assert_eq!([1, 2].map(|it| unit_of(&cluster, it)), ["U2", "U1"]);
    assert_eq!(misfiled(&cluster), [""; 0]);
}

#[test]
fn two_offices_refile_a_film_with_its_log_and_nothing_that_protects_it_ends() {
    let (mut marked, mut log) = (film(1, START), log(2, 1, START));
    marked.open.description.file_name = "F1_IMP.MP4".to_owned();
    log.open.description.facts.as_mut().expect("facts").companion_of = Some(item(1));
    let mut cluster =
        upgraded(|it| [marked, log].into_iter().for_each(|file| drop(it.done("station-u2", file.into()))));
    assert_eq!((misfiled(&cluster), holds(&cluster, 1)), (vec!["1 U1".to_owned()], [true, true, false]));
    repeat(&mut cluster, 3, START);
    let (kind, reason) = (Some(RestrictionKind::NonDuty), "非执法内容".to_owned());
    cluster.done("legal", RestrictItem { item: item(1), kind, reason }.into());

    cluster.refused("legal", refile(&[], "U1"), Reason::InvalidArgument);
    cluster.refused("legal", refile(&[1], "U3"), Reason::WrongState);
    assert!(matches!(cluster.done("legal", refile(&[1], "U1")), Answer::Signed(_, false)));
    cluster.refused("legal", refile(&[1], "U1"), Reason::SamePerson);
    cluster.refused("legal-2", refile(&[1], "U1"), Reason::RoleNotAllowed);
    assert_eq!([unit_of(&cluster, 1), inboxes::told(&cluster, Kind::RefileItems)], ["U2", "head"]);
    assert!(inboxes::of(&cluster, "legal").waiting.iter().any(|it| (it.kind, it.items) == (Kind::RefileItems, 1)));
    assert!(matches!(cluster.done("head", refile(&[1], "U1")), Answer::Signed(_, true)));
    assert_eq!(inboxes::told(&cluster, Kind::RefileItems), "");

    let listed = ITEMS_BY_UNIT.scan(&cluster.rows, &crate::fixture::unit("U1"), None, 9).expect("reads");
    assert_eq!((listed.len(), stored_bytes(&cluster), misfiled(&cluster).len()), (2, [2000, 0], 0));
    assert_eq!((told_units(&cluster), holds(&cluster, 1)), (vec!["U1".to_owned()], [true, true, false]));
    assert!(keeping::in_effect(&cluster.rows, item(2)).expect("reads").is_guarded());
    repeat(&mut cluster, 4, START);
    let labels = fields(&[("department", "U2 中队")]);
    cluster.done("legal", on_query("H", HoldQuery { labels, ..HoldQuery::default() }));
    assert!(is_held(&cluster, 1));
}

#[test]
fn refiled_footage_has_the_longer_of_both_minimums() {
    for (camera, said, to) in [("D1", "U2", "U1"), ("D2", "U1", "U2")] {
        let mut seal = small(1, said);
        seal.open.description.device = id(camera);
        let mut cluster = upgraded(|cluster| drop(cluster.done("station", seal.into())));
        ["head", "legal"].into_iter().for_each(|who| drop(cluster.done(who, refile(&[1], to))));
        let year = cluster.item(1).retention.start.plus_months_rounded_up(12);
        assert_eq!((unit_of(&cluster, 1), retention::effective_until(&cluster.kept(1))), (to.to_owned(), Some(year)));
    }
}

#[test]
fn a_disowned_signature_does_not_count_and_nothing_leaves_a_batch_by_refiling() {
    let mut cluster = upgraded(|cluster| drop(cluster.done("station", film(1, START).into())));
    cluster.pass_months(13);
    let assent = RecordSeq(cluster.records.len() as u64);
    cluster.done("legal", refile(&[1], "U1"));
    cluster.done("legal", DisownDecision { assent, reason: "非本人".to_owned() }.into());
    assert!(matches!(cluster.done("head", refile(&[1], "U1")), Answer::Signed(_, false)));
    cluster.done("archivist", disposals::propose(&[1]));
    cluster.refused("legal", refile(&[1], "U1"), Reason::InDisposal);
}

#[test]
fn the_custodian_is_told_of_three_dark_films_in_a_row_until_a_good_one_comes_or_a_week_has_passed() {
    let send = |cluster: &mut Cluster, number, dark: Option<Vec<Pause>>| {
        let mut seal = film(number, START);
        seal.open.description.facts = Some(MediaFacts { dark, ..MediaFacts::UNKNOWN }.into());
        cluster.done("station", seal.into());
        inboxes::told(cluster, Kind::TryCamera)
    };
    let (mut cluster, dark) = (agency(), || Some(vec![Pause { from_ms: 0, to_ms: 30_000 }]));
    let told = [(1, dark()), (2, None), (3, dark()), (4, dark())].map(|(it, dark)| send(&mut cluster, it, dark));
    assert_eq!(told, ["", "", "", "custodian"]);
    assert!(inboxes::of(&cluster, "custodian-u2").entries.iter().all(|entry| entry.kind != Kind::TryCamera));
    assert_eq!(send(&mut cluster.clone(), 5, Some(Vec::new())), "");
    cluster.pass(8 * DAY);
    assert_eq!(inboxes::told(&cluster, Kind::TryCamera), "");
}
