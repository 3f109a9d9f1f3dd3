//! The register of copies: the orders that stations and consoles get, what people decide, and whom a certificate waits for.

use strongroom_custody::{
    Actor, Answer, Command, Fact,
    base::step::Stop,
    disposal::{ApproveDisposal, replacement::ReplacePerson},
    holders::{
        self, COPIES, CopyOrder, HolderId,
        decisions::{CloseHolder, OrderCopies, Verb},
        parts::{self, PartState},
        report::{CHECK_OF_FILE, HeldCopy, ReportCopies, SIGHTINGS},
    },
    item::query::HoldQuery,
    keeping::RestrictionKind,
    loss::NoteLoss,
    organisation::register::{NoteRefusal, RevokePrincipal},
    request::session::authorize_read,
};
use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{BatchId, ChunkIndex, ItemDigest, NodeId, Reason, limits};

use crate::{
    disposals,
    fixture::{Cluster, DAY, item_id, key_hash_of, parse_id, session_id, small_original_seal},
    holds,
    inboxes::{self, people_with_entry_kind},
    removals, stations,
};

fn digest(number: u8) -> ItemDigest {
    ItemDigest::new([number; 32])
}

/// The bytes of the fixture's item of this number.
pub(crate) fn held_copy(number: u8) -> HeldCopy {
    HeldCopy {
        blake3: digest(number),
        size_bytes: 1000,
        device: Some(parse_id("D1")),
        is_companion: false,
        is_suspect: false,
        recorded_start: None,
    }
}

pub(crate) fn report_copies_command(held: &[HeldCopy], erased: &[u8]) -> Command {
    ReportCopies { store: [1; 16], held: held.to_vec(), erased: erased.iter().copied().map(digest).collect() }.into()
}

pub(crate) fn order_copies_command(verb: Verb, number: u8) -> Command {
    OrderCopies { holder: parse_id("station/1"), verb, copies: vec![digest(number)], reason: "经审查".to_owned() }
        .into()
}

pub(crate) fn close_holder_command() -> Command {
    CloseHolder { holder: parse_id("station/1"), reason: "硬盘已消磁".to_owned() }.into()
}

pub(crate) fn replace_person_command(person: &str, successor: &str) -> Command {
    ReplacePerson {
        matter: BatchId(1),
        person: parse_id(person),
        successor: parse_id(successor),
        reason: "已调离".to_owned(),
    }
    .into()
}

pub(crate) fn copy_order_at_holder(cluster: &Cluster, holder: &str, number: u8) -> Option<CopyOrder> {
    COPIES
        .read(&cluster.rows, &(parse_id::<HolderId>(holder), digest(number)))
        .expect("reads")
        .expect("is registered")
        .order
}

fn note_item_lost(cluster: &mut Cluster, number: u8) {
    let lost = vec![(item_id(number), [ChunkIndex(0)].into_iter().collect())];
    cluster.apply_as_node(NoteLoss { lost, readable: Vec::new() }.into()).expect("a node may");
}

/// Item 1 is removed while the station has a copy. Disks, replicas and the copies that people answer for are done.
fn cluster_with_removed_item_copy() -> Cluster {
    let mut cluster = removals::cluster_after_signature(&[1]);
    cluster.apply_ok("station", report_copies_command(&[held_copy(1)], &[]));
    cluster.apply_ok("archivist", removals::execute());
    let order = removals::erase_order_seq(&cluster);
    for number in 1..=2 {
        cluster.apply_as_node(removals::note_erasure_command(number, order)).expect("notes");
        cluster
            .apply_and_assert_invariants(&Actor::Node(NodeId(number.into())), &removals::attest_keys_erased_command())
            .expect("takes its word");
        cluster.apply_ok("custodian", removals::destroy_copy_command(u64::from(number) - 1));
    }
    cluster
}

fn finish_erasure(cluster: &mut Cluster) {
    let order = disposals::erase_order_seq(cluster);
    for number in 1..=2 {
        cluster.apply_as_node(disposals::note_erasure_command(number, order)).expect("notes");
        cluster
            .apply_and_assert_invariants(&Actor::Node(NodeId(number.into())), &disposals::attest_keys_gone_command())
            .expect("takes its word");
    }
}

#[test]
fn the_order_of_a_copy_follows_the_standing_of_its_bytes() {
    let mut cluster = Cluster::with_items();
    for holder in ["station", "console"] {
        cluster.apply_ok(holder, report_copies_command(&[held_copy(1), held_copy(2), held_copy(9)], &[]));
    }
    let orders = |cluster: &Cluster, holder| [1, 2, 9].map(|number| copy_order_at_holder(cluster, holder, number));
    assert_eq!([orders(&cluster, "station/1"), orders(&cluster, "console/1")], [[None; 3]; 2]);

    note_item_lost(&mut cluster, 1);
    let Answer::Recorded(since) = cluster.apply_ok("legal", removals::restrict(2, RestrictionKind::SuspectedSecret))
    else {
        panic!("no record")
    };
    assert_eq!(orders(&cluster, "station/1"), [Some(CopyOrder::Recover(item_id(1))), Some(CopyOrder::Withhold), None]);
    assert_eq!(orders(&cluster, "console/1"), [None, Some(CopyOrder::Discard(since)), None]);
    cluster.assert_refused("custodian", order_copies_command(Verb::Erase, 1), Reason::WrongState);
}

#[test]
fn b10_a_removal_closes_only_when_each_holder_has_erased() {
    let mut cluster = cluster_with_removed_item_copy();
    assert_eq!(
        copy_order_at_holder(&cluster, "station/1", 1),
        Some(CopyOrder::Erase(removals::erase_order_seq(&cluster)))
    );
    let refusal = cluster.assert_refused("inspector", removals::close(), Reason::DisposalIncomplete);
    assert!(refusal.message.render_english().contains("station/1"), "{refusal:?}");
    cluster.assert_refused("secrecy", order_copies_command(Verb::Release, 1), Reason::WrongState);

    cluster.apply_ok("station", report_copies_command(&[], &[1]));
    assert_eq!((cluster.last_record().act, &cluster.last_record().items[..]), (Act::HolderErased, &[item_id(1)][..]));
    cluster.apply_ok("inspector", removals::close());
    cluster.apply_ok("unit-head", removals::close());
    assert_eq!(cluster.last_record().fact_as_text(Fact::HoldersErased), Some("station/1"));

    // The card meets another station.
    cluster.apply_ok("station-u2", report_copies_command(&[held_copy(1)], &[]));
    assert_eq!(
        copy_order_at_holder(&cluster, "station-u2/1", 1),
        Some(CopyOrder::Erase(removals::erase_order_seq(&cluster)))
    );
    assert_eq!(people_with_entry_kind(&cluster, Kind::TraceSecret), "secrecy");
}

#[test]
fn two_people_give_up_a_holder_and_it_is_open_again_when_it_reports() {
    let mut cluster = cluster_with_removed_item_copy();
    cluster.apply_ok("legal", close_holder_command());
    cluster.assert_refused("legal", close_holder_command(), Reason::SamePerson);
    cluster.assert_refused("legal-u2", close_holder_command(), Reason::OutsideUnit);
    assert_eq!(people_with_entry_kind(&cluster, Kind::CloseHolder), "archivist head");
    cluster.assert_refused("inspector", removals::close(), Reason::DisposalIncomplete);
    cluster.apply_ok("head", close_holder_command());
    cluster.assert_refused("archivist", close_holder_command(), Reason::WrongState);
    cluster.apply_ok("inspector", removals::close());
    assert_eq!(cluster.last_record().fact_as_text(Fact::HoldersClosed), Some("station/1"));

    cluster.apply_ok("station", report_copies_command(&[], &[]));
    cluster.assert_refused("unit-head", removals::close(), Reason::DisposalIncomplete);
}

#[test]
fn a_disposal_names_who_has_not_erased_and_a_station_that_registers_nothing() {
    let mut cluster = disposals::cluster_with_approved_batch(&[1]);
    cluster.apply_ok("console", report_copies_command(&[held_copy(1), held_copy(2)], &[]));
    cluster.apply_ok("station", stations::station_report_command(|_| {}));
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
    assert_eq!(
        copy_order_at_holder(&cluster, "console/1", 1),
        Some(CopyOrder::Erase(disposals::erase_order_seq(&cluster)))
    );
    finish_erasure(&mut cluster);
    cluster.apply_ok("inspector", disposals::sign_disposal_command());
    let pending = cluster.last_record().fact_as_text(Fact::HoldersPending).expect("they are named").to_owned();
    assert!(pending.starts_with("console/1 (") && pending.ends_with("); station"), "{pending}");

    // What comes after the disposal may be wanted, so people decide.
    cluster.apply_ok("station", report_copies_command(&[held_copy(1)], &[]));
    assert_eq!(copy_order_at_holder(&cluster, "station/1", 1), None);
}

#[test]
fn b10_a_suspect_copy_waits_at_every_station_until_the_secrecy_office_releases_it() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("station", report_copies_command(&[HeldCopy { is_suspect: true, ..held_copy(9) }], &[]));
    cluster.apply_ok("station", report_copies_command(&[held_copy(9)], &[]));
    cluster.apply_ok("station-u2", report_copies_command(&[held_copy(9)], &[]));
    assert_eq!(
        ["station/1", "station-u2/1"].map(|at| copy_order_at_holder(&cluster, at, 9)),
        [Some(CopyOrder::Withhold); 2]
    );
    assert_eq!(people_with_entry_kind(&cluster, Kind::DecideCopies), "secrecy");
    cluster.assert_refused("custodian", order_copies_command(Verb::Resend, 9), Reason::WrongState);
    cluster.assert_refused("secrecy", order_copies_command(Verb::Release, 8), Reason::NotFound);
    cluster.apply_ok("secrecy", order_copies_command(Verb::Release, 9));
    assert_eq!(copy_order_at_holder(&cluster, "station/1", 9), None);

    cluster.apply_ok("custodian", order_copies_command(Verb::Resend, 9));
    assert_eq!(copy_order_at_holder(&cluster, "station/1", 9), Some(CopyOrder::Resend));
    cluster.apply_ok("station", report_copies_command(&[held_copy(9)], &[]));
    assert_eq!(copy_order_at_holder(&cluster, "station/1", 9), None);
}

#[test]
fn only_both_offices_within_days_have_a_copy_erased_and_a_loss_takes_that_back() {
    let mut cluster = crate::devices::cluster_with_extra_staff();
    cluster.apply_ok("station", report_copies_command(&[held_copy(1)], &[]));
    cluster.apply_ok("custodian", order_copies_command(Verb::Erase, 1));
    cluster.assert_refused("custodian", order_copies_command(Verb::Erase, 1), Reason::SamePerson);
    cluster.assert_refused("custodian-2", order_copies_command(Verb::Erase, 1), Reason::RoleNotAllowed);
    cluster.pass_time_and_tick(limits::SECOND_STEP_MS);
    cluster.apply_ok("secrecy", order_copies_command(Verb::Erase, 1));
    assert_eq!(
        (copy_order_at_holder(&cluster, "station/1", 1), people_with_entry_kind(&cluster, Kind::DecideCopies).as_str()),
        (None, "custodian")
    );
    cluster.apply_ok("custodian", order_copies_command(Verb::Erase, 1));
    assert!(matches!(copy_order_at_holder(&cluster, "station/1", 1), Some(CopyOrder::Discard(_))));
    note_item_lost(&mut cluster, 1);
    assert_eq!(copy_order_at_holder(&cluster, "station/1", 1), Some(CopyOrder::Recover(item_id(1))));
}

#[test]
fn a_revoked_station_is_listed_until_it_is_given_up() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("station", stations::station_report_command(|_| {}));
    cluster.apply_ok("station", report_copies_command(&[held_copy(1)], &[]));
    cluster.apply_ok("security", RevokePrincipal { principal: parse_id("station"), reason: "失窃".to_owned() }.into());
    cluster.pass_time_and_tick(100 * DAY);
    let listed = |cluster: &Cluster| holders::list_unclosed_stations(&cluster.rows, cluster.wall).expect("reads");
    assert!(matches!(&listed(&cluster)[..], [row] if row.revoked_at.is_some()));
    cluster.apply_ok("legal", close_holder_command());
    cluster.apply_ok("head", close_holder_command());
    assert_eq!(listed(&cluster), []);
}

#[test]
fn legal_and_the_head_replace_a_supervisor_who_has_not_signed() {
    let mut cluster = disposals::cluster_with_executed_batch(&[1]);
    finish_erasure(&mut cluster);
    cluster.apply_ok("unit-head", disposals::sign_disposal_command());
    cluster
        .apply_ok("security", RevokePrincipal { principal: parse_id("inspector"), reason: "辞退".to_owned() }.into());
    cluster.assert_refused("legal", replace_person_command("unit-head", "legal-2"), Reason::WrongState);
    for successor in ["legal", "unit-head", "inspector"] {
        cluster.apply_as("legal", replace_person_command("inspector", successor)).expect_err(successor);
    }
    assert!(matches!(
        cluster.apply_ok("legal", replace_person_command("inspector", "legal-2")),
        Answer::Signed(_, false)
    ));
    cluster.apply_as("legal-2", disposals::sign_disposal_command()).expect_err("one office has signed");
    assert!(inboxes::inbox_of(&cluster, "head").entries.iter().any(|entry| entry.kind == Kind::ReplacePerson));
    assert!(matches!(
        cluster.apply_ok("head", replace_person_command("inspector", "legal-2")),
        Answer::Signed(_, true)
    ));
    cluster.apply_ok("legal-2", disposals::sign_disposal_command());
    assert_eq!(disposals::batch(&cluster).state, strongroom_custody::disposal::BatchState::Closed);
}

#[test]
fn legal_and_the_head_replace_the_executor_of_a_removal() {
    let mut cluster = removals::cluster_after_approval(&[1]);
    cluster.assert_refused("legal-2", replace_person_command("archivist", "archivist"), Reason::SamePerson);
    cluster.assert_refused("legal-2", replace_person_command("archivist", "recorder"), Reason::RoleNotAllowed);
    cluster.apply_ok("archivist", removals::begin_session_command(2));
    for who in ["legal-2", "head"] {
        cluster.apply_ok(who, replace_person_command("archivist", "archivist-2"));
    }
    authorize_read(&cluster.rows, &key_hash_of("archivist"), session_id(2), item_id(1))
        .expect_err("their hand-over has ended");
    cluster.apply_ok("archivist", removals::end_session_command(2, true));
    assert_eq!(removals::row(&cluster).handed, None);
    cluster.apply_ok("archivist-2", removals::begin_session_command(3));
    cluster.apply_ok("archivist-2", removals::end_session_command(3, true));
    let signature = removals::seed_signed_filing_command(&cluster, 7);
    cluster.apply_ok("archivist-2", signature);
    cluster.apply_as("archivist", removals::execute()).expect_err("is no longer the executor");
    cluster.apply_ok("archivist-2", removals::execute());
}

#[test]
fn b10_bytes_stay_suspect_when_their_copy_is_erased_whoever_brings_them_again() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("station", report_copies_command(&[HeldCopy { is_suspect: true, ..held_copy(9) }], &[]));
    for who in ["custodian", "secrecy"] {
        cluster.apply_ok(who, order_copies_command(Verb::Erase, 9));
    }
    cluster.apply_ok("station", report_copies_command(&[], &[9]));
    cluster.apply_ok("station", report_copies_command(&[held_copy(9)], &[]));
    assert_eq!(copy_order_at_holder(&cluster, "station/1", 9), Some(CopyOrder::Withhold));
    cluster.apply_ok("station", small_original_seal(9, "U1").into());
    assert_eq!(cluster.last_record().fact_as_text(Fact::After), Some("suspected-secret"));
    cluster.assert_refused("secrecy", order_copies_command(Verb::Release, 9), Reason::WrongState);
}

#[test]
fn b10_what_arrives_from_a_sealed_camera_is_restricted() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("station", removals::seal_device_in_envelope_command("MF-1", None));
    cluster.apply_ok("station", small_original_seal(9, "U1").into());
    assert_eq!(cluster.last_record().fact_as_text(Fact::After), Some("suspected-secret"));
}

#[test]
fn g3_the_only_copy_is_not_erased_under_a_hold_on_its_camera() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("station", report_copies_command(&[held_copy(1), held_copy(9)], &[]));
    cluster.apply_ok(
        "legal",
        holds::hold_on_query("appeal", HoldQuery { device: Some(parse_id("D1")), ..Default::default() }),
    );
    cluster.assert_refused("custodian", order_copies_command(Verb::Erase, 9), Reason::HoldActive);
    cluster.apply_ok("custodian", order_copies_command(Verb::Erase, 1));
}

#[test]
fn a_holder_that_is_away_is_named_by_each_erasure_of_its_bytes() {
    let mut cluster = disposals::cluster_with_approved_batch(&[1]);
    cluster.apply_ok("station", report_copies_command(&[held_copy(1)], &[]));
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
    let mut again = small_original_seal(1, "U1");
    again.open.item = item_id(9);
    cluster.apply_ok("station", again.into());
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[9]));
    cluster.pass_time_and_tick(7 * DAY);
    for who in ["legal", "head"] {
        cluster.apply_ok(who, ApproveDisposal { batch: BatchId(2) }.into());
    }
    let Command::ExecuteDisposal(mut execute) = disposals::execute_disposal_command() else { panic!("no execution") };
    execute.batch = BatchId(2);
    let Answer::Disposal(second) = cluster.apply_ok("custodian", execute.into()) else { panic!("no batch") };
    let orders = [disposals::erase_order_seq(&cluster), second.execution.expect("is executed").step.seq];
    let states = |cluster: &Cluster| {
        orders.map(|order| parts::holder_states_for_order(&cluster.rows, order).expect("reads")[0].1)
    };
    assert_eq!(states(&cluster), [PartState::Pending; 2]);
    cluster.apply_ok("station", report_copies_command(&[], &[1]));
    assert_eq!(states(&cluster), [PartState::Erased; 2]);
}

#[test]
fn a_first_step_that_is_disowned_counts_no_more() {
    let mut cluster = disposals::cluster_with_executed_batch(&[1]);
    cluster.apply_ok("station", report_copies_command(&[held_copy(2)], &[]));
    for (first, second, step) in [
        ("custodian", "secrecy", order_copies_command(Verb::Erase, 2)),
        ("legal", "head", close_holder_command()),
        ("legal", "head", replace_person_command("inspector", "legal-2")),
    ] {
        let assent = cluster.records.len();
        cluster.apply_ok(first, step.clone());
        cluster.apply_ok(first, crate::passkeys::disown_decision_command(assent));
        cluster.apply_ok(second, step);
    }
    assert_eq!(copy_order_at_holder(&cluster, "station/1", 2), None);
    assert!(!holders::read(&cluster.rows, &parse_id("station/1")).expect("reads").is_given_up());
    assert!(disposals::batch(&cluster).execution.is_some_and(|execution| execution.replaced.is_empty()));
}

#[test]
fn a_sender_who_checks_the_file_of_a_removed_secret_is_a_sighting_unless_its_copy_is_registered() {
    for (call, is_registered, is_sighted) in
        [(CHECK_OF_FILE, false, true), (CHECK_OF_FILE, true, false), (Act::ReceiptFetch.name(), false, false)]
    {
        let mut cluster = removals::cluster_after_signature(&[1]);
        if is_registered {
            cluster.apply_ok("station", report_copies_command(&[held_copy(1)], &[]));
        }
        cluster.apply_ok("archivist", removals::execute());
        let Err(Stop::Refused(refusal)) = strongroom_custody::item::read_sealed(&cluster.rows, item_id(1)) else {
            panic!("it is removed")
        };
        let note = NoteRefusal {
            key: Some(key_hash_of("station")),
            act: Act::ReceiptFetch,
            call: call.to_owned(),
            source: "127.0.0.1".to_owned(),
            count: 1,
            refusal,
            item: Some(item_id(1)),
        };
        cluster.apply_as_node(Command::NoteRefusal(note)).expect("is recorded");
        let sightings = SIGHTINGS.scan(&cluster.rows, &(), None, 9).expect("reads");
        let seen: Vec<_> = sightings.into_iter().map(|(_, row)| (row.item, row.by)).collect();
        assert_eq!(
            seen,
            Vec::from_iter(is_sighted.then(|| (item_id(1), parse_id("station")))),
            "{call} {is_registered}"
        );
    }
}
