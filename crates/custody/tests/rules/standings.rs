//! One standing for an item: what keeps it, who may read it, and what its bytes come to when they arrive again.

use strongroom_custody::{
    Answer, Command, Fact,
    base::step::Stop,
    field::{
        activity,
        device::row::{DockDevice, Docking, StationDockingReport},
    },
    ingest::{
        quarantine::ReleaseQuarantine,
        upload::{CommitProgress, SealOriginal},
    },
    item::{Description, ITEMS, query::HoldQuery},
    keeping::{
        self, Class, ClassifyItem, RestrictionKind,
        hold::HoldScope,
        standing::{self, AllowedReaders, ItemStatus},
    },
    organisation::register::AddDevice,
    request::{
        WithdrawRequest,
        session::{BeginSession, SessionRight, authorize_read},
    },
};
use strongroom_profile::{act::Act, acts::RequestAct, inbox::Kind};
use strongroom_types::{Reason, RequestId, media_facts::MediaFacts};

use crate::{
    cases, derived, devices, disposals,
    fixture::{
        Cluster, DAY, HOUR, create_cluster_command, item_id, key_hash_of, open_upload_command, parse_id,
        progress_command, session_id, small_original_seal, submit_command,
    },
    holds,
    inboxes::people_with_entry_kind,
    removals, samples, stations,
};

/// The bytes of one item, sent as another.
fn seal_same_bytes_command(bytes: u8, upload: u8, change: impl FnOnce(&mut Description)) -> Command {
    let mut seal: SealOriginal = small_original_seal(bytes, "U1");
    (seal.open.item, seal.open.description.activity) = (item_id(upload), None);
    seal.open.description.file_name = format!("COPY{upload}.mp4");
    change(&mut seal.open.description);
    seal.into()
}

fn request_copy(cluster: &mut Cluster, number: u8) -> RequestId {
    cluster.submit_request("legal", submit_command(RequestAct::Copy, &[number], &[("reason", "法院调取")]))
}

fn restrict_as_suspected_secret(cluster: &mut Cluster, number: u8) {
    cluster.apply_ok("legal", removals::restrict(number, RestrictionKind::SuspectedSecret));
}

fn check_read_access(cluster: &Cluster, name: &str, number: u8, of: u8) -> Result<(), Reason> {
    authorize_read(&cluster.rows, &key_hash_of(name), session_id(number), item_id(of)).map(drop).map_err(|stop| {
        match stop {
            Stop::Refused(refusal) => refusal.reason,
            Stop::Rows(error) => panic!("{error}"),
        }
    })
}

fn is_secret(cluster: &Cluster, number: u8) -> bool {
    matches!(
        standing::item_status(&cluster.rows, item_id(number)),
        Ok(Some(ItemStatus::Stored(AllowedReaders::Secret(_))))
    )
}

#[test]
fn g8_an_item_stays_while_a_request_for_it_is_open() {
    let mut cluster = disposals::cluster_with_approved_batch(&[1, 2]);
    let granted = request_copy(&mut cluster, 1);
    cluster.approve("approver", granted);
    let withdrawn = request_copy(&mut cluster, 2);
    cluster.apply_ok("legal", WithdrawRequest { request: withdrawn, reason: "不再需要".to_owned() }.into());
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
    assert_eq!([1, 2].map(|number| disposals::has_item_and_key(&cluster, number)), [true, false]);

    let refusal =
        cluster.assert_refused("archivist", disposals::propose_disposal_command(&[1]), Reason::RetentionActive);
    assert!(refusal.message.render_english().contains(&granted.to_string()), "{refusal:?}");
    cluster.pass_time_and_tick(31 * DAY);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1]));
}

#[test]
fn a_hold_and_a_case_keep_what_is_left_of_a_list() {
    let mut cluster = disposals::cluster_with_executed_batch(&[1]);
    cluster.apply_ok("legal", holds::hold_on_items("appeal", &[1, 2]));
    assert!(holds::is_held(&cluster, 2));
    assert_eq!(
        (cluster.last_record().refused, &cluster.last_record().items[..]),
        (Some(Reason::Disposed), &[item_id(1)][..])
    );
    cluster.assert_refused("legal-u2", holds::hold_on_items("of-another-unit", &[1]), Reason::Disposed);
    cluster.apply_ok("legal", cases::open_case_command("C-1", "U1"));
    cluster.apply_ok("legal", cases::bind_case_command("C-1", &[1, 2]));
    assert_eq!(cluster.last_record().refused, Some(Reason::Disposed));
}

#[test]
fn the_important_mark_keeps_a_film_whoever_brings_it() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("station", seal_same_bytes_command(1, 1, |about| about.file_name = "D1_0001_imp.MP4".to_owned()));
    cluster
        .apply_ok("station", seal_same_bytes_command(2, 2, |about| about.file_name = "D1_0002_IMPORT.MP4".to_owned()));
    cluster.pass_time_and_tick(200 * DAY);
    cluster.apply_as("archivist", disposals::propose_disposal_command(&[1])).expect_err("it is marked");
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[2]));
}

#[test]
fn b10_a_secret_ends_what_was_begun_or_granted_before_it() {
    let classify = Command::from(ClassifyItem {
        item: item_id(1),
        class: Class::StateSecret,
        basis: "定密".to_owned(),
        lifts: false,
    });
    for secret in [removals::restrict(1, RestrictionKind::SuspectedSecret), classify] {
        let mut cluster = Cluster::with_items();
        let granted = request_copy(&mut cluster, 1);
        cluster.approve("approver", granted);
        cluster.apply_ok("archivist", derived::copy_out_command(1, granted));
        let under = SessionRight::StandingView(item_id(1), "核查".to_owned());
        cluster.apply_ok(
            "unit-head",
            BeginSession { session: session_id(2), under, registered: Default::default() }.into(),
        );
        assert_eq!(
            [check_read_access(&cluster, "archivist", 1, 1), check_read_access(&cluster, "unit-head", 2, 1)],
            [Ok(()); 2]
        );

        cluster.apply_ok("legal", secret);
        assert_eq!(check_read_access(&cluster, "archivist", 1, 1), Err(Reason::GrantEnded));
        assert_eq!(check_read_access(&cluster, "unit-head", 2, 1), Err(Reason::Restricted));
        cluster
            .apply_as("archivist", derived::copy_out_command(3, granted))
            .expect_err("the grant is older than the secret");
    }
}

#[test]
fn b10_the_same_bytes_under_another_name_are_as_secret_and_leave_together() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("station", seal_same_bytes_command(1, 8, |about| about.device = parse_id("D8")));
    restrict_as_suspected_secret(&mut cluster, 1);
    cluster.apply_ok("station", seal_same_bytes_command(1, 9, |about| about.device = parse_id("D9")));
    assert_eq!([1, 8, 9, 2].map(|number| is_secret(&cluster, number)), [true, true, true, false]);
    let refusal = cluster.assert_refused("legal", removals::propose(&[1, 8]), Reason::WrongState);
    assert!(refusal.message.render_english().contains(&item_id(9).to_string()), "{refusal:?}");
    cluster.apply_ok("legal", removals::propose(&[1, 8, 9]));
}

#[test]
fn b10_a_secret_waits_outside_the_archive_until_it_is_none() {
    let mut cluster = Cluster::with_archive();
    let counted =
        |cluster: &Cluster| (cluster.first_archive().waiting_count(), cluster.first_archive().counts.withheld);
    restrict_as_suspected_secret(&mut cluster, 1);
    assert_eq!(counted(&cluster), (4, 1));
    let ended =
        strongroom_custody::keeping::RestrictItem {
            item: item_id(1), kind: None, reason: "经审查不涉密".to_owned()
        };
    cluster.apply_ok("legal", ended.into());
    assert_eq!(counted(&cluster), (5, 0));
}

#[test]
fn b10_a_removed_secret_is_turned_away_under_any_name() {
    let mut cluster = removals::cluster_after_execution(&[1]);
    let answer = cluster.apply_ok("station", seal_same_bytes_command(1, 9, |_| {}));
    assert!(matches!(&answer, Answer::TurnedAway(refusal) if refusal.reason == Reason::Removed), "{answer:?}");
    assert!(!disposals::has_item_and_key(&cluster, 9) && cluster.upload_row(9).is_none());
    assert_eq!(people_with_entry_kind(&cluster, Kind::TraceSecret), "secrecy");
    cluster.apply_ok("station", stations::clear("D1", &[1]));
}

#[test]
fn disposed_footage_comes_back_in_quarantine_and_is_due() {
    let mut cluster = disposals::cluster_with_executed_batch(&[1]);
    cluster.apply_ok("station", seal_same_bytes_command(1, 9, |_| {}));
    assert!(cluster.item_row(9).quarantined && cluster.item_row(9).has_returned_after_disposal());
    let request = submit_command(RequestAct::Copy, &[9], &[("reason", "法院调取")]);
    cluster.assert_refused("legal", request.into(), Reason::Quarantined);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[9]));
}

#[test]
fn disposed_footage_does_not_leave_quarantine_by_coming_back_twice() {
    let firsts: [fn(&mut Description); 3] = [
        |_| {},
        |about| about.facts = Some(Box::new(MediaFacts { is_companion: true, ..MediaFacts::UNKNOWN })),
        |about| about.device = parse_id("D8"),
    ];
    for first in firsts {
        let mut cluster = disposals::cluster_with_executed_batch(&[1]);
        cluster.apply_ok("station", seal_same_bytes_command(1, 9, first));
        cluster.apply_ok(
            "station",
            seal_same_bytes_command(1, 10, |about| drop(about.labels.insert("x".to_owned(), "y".to_owned()))),
        );
        assert!(cluster.item_row(10).quarantined && cluster.item_row(10).has_returned_after_disposal());
        cluster.apply_ok("archivist", disposals::propose_disposal_command(&[10]));
    }
}

/// The released one may be held, and turn out to be lost.
#[test]
fn a_further_copy_of_what_two_people_chose_to_keep_is_not_due_at_once() {
    let mut cluster = disposals::cluster_with_executed_batch(&[1]);
    cluster.apply_ok("station", seal_same_bytes_command(1, 9, |_| {}));
    for who in ["custodian", "unit-head"] {
        cluster.apply_ok(who, ReleaseQuarantine { item: item_id(9), reason: "仍需要".to_owned() }.into());
    }
    cluster.apply_ok("station", seal_same_bytes_command(1, 10, |about| about.device = parse_id("D8")));
    assert!(cluster.item_row(10).quarantined && cluster.item_row(10).has_returned_after_disposal());
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[10]), Reason::RetentionActive);
}

#[test]
fn bytes_that_another_first_item_still_keeps_have_not_come_back() {
    let mut cluster = disposals::cluster_with_approved_batch(&[1]);
    cluster.apply_ok("station", seal_same_bytes_command(1, 8, |about| about.activity = Some(parse_id("A-8"))));
    cluster.assert_refused("custodian", disposals::execute_disposal_command(), Reason::RetentionActive);
    cluster.pass_time_and_tick(200 * DAY);
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
    cluster.apply_ok("station", seal_same_bytes_command(1, 9, |_| {}));
    assert_eq!(
        (disposals::has_item_and_key(&cluster, 1), cluster.item_row(9).has_returned_after_disposal()),
        (false, false)
    );
}

#[test]
fn an_open_upload_ends_with_the_item_whose_bytes_it_has_and_not_with_a_namesake() {
    let mut cluster = disposals::cluster_with_approved_batch(&[1]);
    for (upload, bytes) in [(8, 8), (9, 1)] {
        cluster.apply_ok("station", open_upload_command(upload, "U1").into());
        let end = Some(small_original_seal(bytes, "U1").end);
        cluster
            .apply_as_node(CommitProgress { bytes: 1000, end, ..progress_command(upload, 0, 0, 1) }.into())
            .expect("its gateway may");
    }
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
    assert_eq!([8, 9].map(|number| cluster.upload_row(number).is_some()), [true, false]);
}

fn seal_preview_command(number: u8, of: u8) -> Command {
    seal_same_bytes_command(number, number, |about| {
        about.facts =
            Some(Box::new(MediaFacts { is_companion: true, companion_of: Some(item_id(of)), ..MediaFacts::UNKNOWN }));
    })
}

#[test]
fn b10_a_preview_is_as_secret_as_its_film_and_leaves_with_it() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("station", seal_preview_command(8, 1));
    restrict_as_suspected_secret(&mut cluster, 1);
    assert!(is_secret(&cluster, 8));
    cluster.assert_refused("legal", removals::propose(&[1]), Reason::WrongState);
    cluster.apply_ok("legal", removals::propose(&[1, 8]));

    let mut cluster = removals::cluster_after_execution(&[1]);
    cluster.apply_ok("station", seal_preview_command(8, 1));
    assert!(is_secret(&cluster, 8));
}

/// It may be new, or stand for the identical logs of later films.
#[test]
fn a_companion_of_a_film_that_came_back_has_a_retention_of_its_own() {
    let mut cluster = disposals::cluster_with_executed_batch(&[1]);
    cluster.apply_ok("station", seal_same_bytes_command(1, 9, |_| {}));
    cluster.apply_ok("station", seal_preview_command(8, 9));
    assert!(!cluster.item_row(8).quarantined);
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[8]), Reason::RetentionActive);
}

#[test]
fn g8_a_request_keeps_the_companions_of_its_film() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("station", seal_preview_command(8, 1));
    cluster.pass_time_and_tick(200 * DAY);
    request_copy(&mut cluster, 1);
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[8]), Reason::RetentionActive);
}

#[test]
fn g11_a_class_reaches_twins_and_bytes_that_come_back_after_their_disposal() {
    let class = |cluster: &Cluster, number| {
        keeping::protection_in_effect(&cluster.rows, item_id(number)).expect("reads").class.map(|set| set.class)
    };
    let mut cluster = disposals::cluster_with_expired_items();
    cluster.apply_ok(
        "legal",
        ClassifyItem { item: item_id(1), class: Class::StateSecret, basis: "定密".to_owned(), lifts: false }.into(),
    );
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1]));
    cluster.pass_time_and_tick(8 * DAY);
    cluster.apply_ok("legal", disposals::approve_disposal_command());
    cluster.apply_ok("head", disposals::approve_disposal_command());
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
    cluster.apply_ok("station", seal_same_bytes_command(1, 9, |_| {}));
    cluster.apply_ok("station", seal_same_bytes_command(1, 8, |about| about.device = parse_id("D8")));
    assert_eq!([8, 9].map(|number| class(&cluster, number)), [Some(Class::StateSecret); 2]);
}

#[test]
fn a_hold_that_names_an_erased_item_covers_the_rest_of_its_activity() {
    let mut cluster = disposals::cluster_with_executed_batch(&[1]);
    cluster.apply_ok("station", seal_same_bytes_command(9, 9, |_| {}));
    let scope = HoldScope { items: vec![item_id(1), item_id(9)], whole_activities: true, ..HoldScope::default() };
    cluster.apply_ok("legal", holds::place_hold_command("appeal", scope));
    assert!(holds::is_held(&cluster, 2));
}

#[test]
fn footage_follows_a_number_that_was_first_given_to_the_wrong_camera() {
    let mut cluster = Cluster::new();
    let other = AddDevice { device: parse_id("D2"), ..create_cluster_command().devices.remove(0) };
    cluster.apply_ok("custodian", other.into());
    cluster.apply_ok("station", seal_same_bytes_command(1, 1, |about| about.device = parse_id("A123456")));
    for (device, numbers) in [("D2", &["A123456"][..]), ("D2", &[]), ("D1", &["A123456"])] {
        cluster.apply_ok("custodian", stations::number_device_command(device, numbers));
    }
    assert_eq!(
        [cluster.item_row(1).description.device, cluster.item_row(1).description_as_sealed().device],
        [parse_id("D1"), parse_id("A123456")]
    );
    cluster.apply_ok(
        "legal",
        holds::hold_on_query("appeal", HoldQuery { device: Some(parse_id("D2")), ..Default::default() }),
    );
    assert!(holds::is_held(&cluster, 1), "the number may have been that camera's");
}

#[test]
fn footage_follows_its_camera_when_the_number_is_registered() {
    let mut cluster = Cluster::new();
    let under = |upload, device: &str| {
        seal_same_bytes_command(1, upload, |about| {
            (about.device, about.file_name) = (parse_id(device), "A123456_0001.MP4".to_owned())
        })
    };
    cluster.apply_ok("station", under(1, "A123456"));
    cluster.apply_ok(
        "legal",
        holds::hold_on_query("appeal", HoldQuery { device: Some(parse_id("D1")), ..Default::default() }),
    );
    assert!(!holds::is_held(&cluster, 1));
    cluster.apply_ok("custodian", stations::number_device_command("D1", &["a123456"]));
    assert_eq!(
        (cluster.last_record().act, cluster.last_record().fact_as_text(Fact::Device)),
        (Act::ItemRefile, Some("D1"))
    );
    assert_eq!(
        [cluster.item_row(1).description.device, cluster.item_row(1).description_as_sealed().device],
        [parse_id("D1"), parse_id("A123456")]
    );
    assert!(holds::is_held(&cluster, 1));
    for (upload, device) in [(2, "D1"), (3, "A123456")] {
        let answer = cluster.apply_ok("station", under(upload, device));
        assert!(matches!(answer, Answer::Sealed(sealed, ..) if sealed == item_id(1)), "{answer:?}");
    }
}

#[test]
fn a_film_that_is_older_than_the_last_whole_docking_has_no_date_and_is_its_holders() {
    let mut cluster = devices::cluster_with_device_accepted();
    let dock = |name: &str| {
        let at_station =
            Some(StationDockingReport { id: name.to_owned(), bay: "1".to_owned(), at: None, via_folder: None });
        Command::from(DockDevice { device: parse_id("D1"), docking: Docking { at_station, ..samples::docking(0, 1) } })
    };
    cluster.apply_ok("station", dock("0a"));
    cluster.apply_ok("station", stations::finish_docking_command("D1", cluster.wall, 0));
    cluster.pass_time_and_tick(HOUR);
    cluster.apply_ok("station", dock("0b"));
    for (number, age_ms) in [(8, HOUR), (9, 2000 * DAY)] {
        let at = cluster.wall.plus_ms(-age_ms);
        cluster.apply_ok(
            "station",
            seal_same_bytes_command(number, number, |about| (about.recorded_start, about.recorded_end) = (at, at)),
        );
    }
    let times = [8, 9].map(|number| activity::item_times(&cluster.rows, item_id(number)).expect("reads"));
    assert_eq!((times[0].undated_at, times[1].undated_at), (None, Some(cluster.wall)));
    assert_eq!(times[1].user, Some(parse_id("recorder")));
    assert!(cluster.item_row(9).findings.contains(&"CLOCK_FAULT".to_owned()));
}

/// Item 1 has expired, but an open request names it. Item 2 came under a number that D1 got later. Item 3 is a suspected
/// secret, and item 4 has its bytes from another camera.
#[test]
fn what_earlier_rules_stored_is_taken_in_before_anything_is_erased() {
    let mut cluster = Cluster::stored("rules-4/standings");
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[1]), Reason::Overloaded);
    cluster.pass_time_and_tick(0);
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[1]), Reason::RetentionActive);
    assert_eq!(
        ITEMS.read(&cluster.rows, &item_id(2)).expect("reads").map(|row| row.description.device),
        Some(parse_id("D1"))
    );
    assert!(is_secret(&cluster, 4));
}
