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
    request::session::check_read,
};
use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{BatchId, ChunkIndex, ItemDigest, NodeId, Reason, limits};

use crate::{
    disposals,
    fixture::{Cluster, DAY, id, item, key, session, small},
    holds,
    inboxes::{self, told},
    removals, stations,
};

fn digest(number: u8) -> ItemDigest {
    ItemDigest::new([number; 32])
}

/// The bytes of the fixture's item of this number.
pub(crate) fn copy(number: u8) -> HeldCopy {
    HeldCopy {
        blake3: digest(number),
        size_bytes: 1000,
        device: Some(id("D1")),
        is_companion: false,
        is_suspect: false,
        recorded_start: None,
    }
}

pub(crate) fn report(held: &[HeldCopy], erased: &[u8]) -> Command {
    ReportCopies { store: [1; 16], held: held.to_vec(), erased: erased.iter().copied().map(digest).collect() }.into()
}

pub(crate) fn order(verb: Verb, number: u8) -> Command {
    OrderCopies { holder: id("station/1"), verb, copies: vec![digest(number)], reason: "经审查".to_owned() }.into()
}

pub(crate) fn close() -> Command {
    CloseHolder { holder: id("station/1"), reason: "硬盘已消磁".to_owned() }.into()
}

pub(crate) fn replace(person: &str, successor: &str) -> Command {
    ReplacePerson { matter: BatchId(1), person: id(person), successor: id(successor), reason: "已调离".to_owned() }
        .into()
}

pub(crate) fn order_at(cluster: &Cluster, holder: &str, number: u8) -> Option<CopyOrder> {
    COPIES.read(&cluster.rows, &(id::<HolderId>(holder), digest(number))).expect("reads").expect("is registered").order
}

fn lose(cluster: &mut Cluster, number: u8) {
    let lost = vec![(item(number), [ChunkIndex(0)].into_iter().collect())];
    cluster.by_node(NoteLoss { lost, readable: Vec::new() }.into()).expect("a node may");
}

/// Item 1 is removed while the station has a copy. Disks, replicas and the copies that people answer for are done.
fn removed_with_a_copy() -> Cluster {
    let mut cluster = removals::signed(&[1]);
    cluster.done("station", report(&[copy(1)], &[]));
    cluster.done("archivist", removals::execute());
    let order = removals::order(&cluster);
    for number in 1..=2 {
        cluster.by_node(removals::erased(number, order)).expect("notes");
        cluster.apply(&Actor::Node(NodeId(number.into())), &removals::keys_gone()).expect("takes its word");
        cluster.done("custodian", removals::destroyed(u64::from(number) - 1));
    }
    cluster
}

fn finish_erasure(cluster: &mut Cluster) {
    let order = disposals::order(cluster);
    for number in 1..=2 {
        cluster.by_node(disposals::erased(number, order)).expect("notes");
        cluster.apply(&Actor::Node(NodeId(number.into())), &disposals::keys_gone()).expect("takes its word");
    }
}

#[test]
fn the_order_of_a_copy_follows_the_standing_of_its_bytes() {
    let mut cluster = Cluster::with_items();
    for holder in ["station", "console"] {
        cluster.done(holder, report(&[copy(1), copy(2), copy(9)], &[]));
    }
    let orders = |cluster: &Cluster, holder| [1, 2, 9].map(|number| order_at(cluster, holder, number));
    assert_eq!([orders(&cluster, "station/1"), orders(&cluster, "console/1")], [[None; 3]; 2]);

    lose(&mut cluster, 1);
    let Answer::Recorded(since) = cluster.done("legal", removals::restrict(2, RestrictionKind::SuspectedSecret)) else {
        panic!("no record")
    };
    assert_eq!(orders(&cluster, "station/1"), [Some(CopyOrder::Recover(item(1))), Some(CopyOrder::Withhold), None]);
    assert_eq!(orders(&cluster, "console/1"), [None, Some(CopyOrder::Discard(since)), None]);
    cluster.refused("custodian", order(Verb::Erase, 1), Reason::WrongState);
}

#[test]
fn b10_a_removal_closes_only_when_each_holder_has_erased() {
    let mut cluster = removed_with_a_copy();
    assert_eq!(order_at(&cluster, "station/1", 1), Some(CopyOrder::Erase(removals::order(&cluster))));
    let refusal = cluster.refused("inspector", removals::close(), Reason::DisposalIncomplete);
    assert!(refusal.message.english().contains("station/1"), "{refusal:?}");
    cluster.refused("secrecy", order(Verb::Release, 1), Reason::WrongState);

    cluster.done("station", report(&[], &[1]));
    assert_eq!((cluster.last_record().act, &cluster.last_record().items[..]), (Act::HolderErased, &[item(1)][..]));
    cluster.done("inspector", removals::close());
    cluster.done("unit-head", removals::close());
    assert_eq!(cluster.last_record().text(Fact::HoldersErased), Some("station/1"));

    // The card meets another station.
    cluster.done("station-u2", report(&[copy(1)], &[]));
    assert_eq!(order_at(&cluster, "station-u2/1", 1), Some(CopyOrder::Erase(removals::order(&cluster))));
    assert_eq!(told(&cluster, Kind::TraceSecret), "secrecy");
}

#[test]
fn two_people_give_up_a_holder_and_it_is_open_again_when_it_reports() {
    let mut cluster = removed_with_a_copy();
    cluster.done("legal", close());
    cluster.refused("legal", close(), Reason::SamePerson);
    cluster.refused("legal-u2", close(), Reason::OutsideUnit);
    assert_eq!(told(&cluster, Kind::CloseHolder), "archivist head");
    cluster.refused("inspector", removals::close(), Reason::DisposalIncomplete);
    cluster.done("head", close());
    cluster.refused("archivist", close(), Reason::WrongState);
    cluster.done("inspector", removals::close());
    assert_eq!(cluster.last_record().text(Fact::HoldersClosed), Some("station/1"));

    cluster.done("station", report(&[], &[]));
    cluster.refused("unit-head", removals::close(), Reason::DisposalIncomplete);
}

#[test]
fn a_disposal_names_who_has_not_erased_and_a_station_that_registers_nothing() {
    let mut cluster = disposals::approved(&[1]);
    cluster.done("console", report(&[copy(1), copy(2)], &[]));
    cluster.done("station", stations::report(|_| {}));
    cluster.done("custodian", disposals::execute());
    assert_eq!(order_at(&cluster, "console/1", 1), Some(CopyOrder::Erase(disposals::order(&cluster))));
    finish_erasure(&mut cluster);
    cluster.done("inspector", disposals::sign());
    let pending = cluster.last_record().text(Fact::HoldersPending).expect("they are named").to_owned();
    assert!(pending.starts_with("console/1 (") && pending.ends_with("); station"), "{pending}");

    // What comes after the disposal may be wanted, so people decide.
    cluster.done("station", report(&[copy(1)], &[]));
    assert_eq!(order_at(&cluster, "station/1", 1), None);
}

#[test]
fn b10_a_suspect_copy_waits_at_every_station_until_the_secrecy_office_releases_it() {
    let mut cluster = Cluster::with_items();
    cluster.done("station", report(&[HeldCopy { is_suspect: true, ..copy(9) }], &[]));
    cluster.done("station", report(&[copy(9)], &[]));
    cluster.done("station-u2", report(&[copy(9)], &[]));
    assert_eq!(["station/1", "station-u2/1"].map(|at| order_at(&cluster, at, 9)), [Some(CopyOrder::Withhold); 2]);
    assert_eq!(told(&cluster, Kind::DecideCopies), "secrecy");
    cluster.refused("custodian", order(Verb::Resend, 9), Reason::WrongState);
    cluster.refused("secrecy", order(Verb::Release, 8), Reason::NotFound);
    cluster.done("secrecy", order(Verb::Release, 9));
    assert_eq!(order_at(&cluster, "station/1", 9), None);

    cluster.done("custodian", order(Verb::Resend, 9));
    assert_eq!(order_at(&cluster, "station/1", 9), Some(CopyOrder::Resend));
    cluster.done("station", report(&[copy(9)], &[]));
    assert_eq!(order_at(&cluster, "station/1", 9), None);
}

#[test]
fn only_both_offices_within_days_have_a_copy_erased_and_a_loss_takes_that_back() {
    let mut cluster = crate::devices::staffed();
    cluster.done("station", report(&[copy(1)], &[]));
    cluster.done("custodian", order(Verb::Erase, 1));
    cluster.refused("custodian", order(Verb::Erase, 1), Reason::SamePerson);
    cluster.refused("custodian-2", order(Verb::Erase, 1), Reason::RoleNotAllowed);
    cluster.pass(limits::SECOND_STEP_MS);
    cluster.done("secrecy", order(Verb::Erase, 1));
    assert_eq!((order_at(&cluster, "station/1", 1), told(&cluster, Kind::DecideCopies).as_str()), (None, "custodian"));
    cluster.done("custodian", order(Verb::Erase, 1));
    assert!(matches!(order_at(&cluster, "station/1", 1), Some(CopyOrder::Discard(_))));
    lose(&mut cluster, 1);
    assert_eq!(order_at(&cluster, "station/1", 1), Some(CopyOrder::Recover(item(1))));
}

#[test]
fn a_revoked_station_is_listed_until_it_is_given_up() {
    let mut cluster = Cluster::with_items();
    cluster.done("station", stations::report(|_| {}));
    cluster.done("station", report(&[copy(1)], &[]));
    cluster.done("security", RevokePrincipal { principal: id("station"), reason: "失窃".to_owned() }.into());
    cluster.pass(100 * DAY);
    let listed = |cluster: &Cluster| holders::stations(&cluster.rows, cluster.wall).expect("reads");
    assert!(matches!(&listed(&cluster)[..], [row] if row.revoked_at.is_some()));
    cluster.done("legal", close());
    cluster.done("head", close());
    assert_eq!(listed(&cluster), []);
}

#[test]
fn legal_and_the_head_replace_a_supervisor_who_has_not_signed() {
    let mut cluster = disposals::executed(&[1]);
    finish_erasure(&mut cluster);
    cluster.done("unit-head", disposals::sign());
    cluster.done("security", RevokePrincipal { principal: id("inspector"), reason: "辞退".to_owned() }.into());
    cluster.refused("legal", replace("unit-head", "legal-2"), Reason::WrongState);
    for successor in ["legal", "unit-head", "inspector"] {
        cluster.by("legal", replace("inspector", successor)).expect_err(successor);
    }
    assert!(matches!(cluster.done("legal", replace("inspector", "legal-2")), Answer::Signed(_, false)));
    cluster.by("legal-2", disposals::sign()).expect_err("one office has signed");
    assert!(inboxes::of(&cluster, "head").entries.iter().any(|entry| entry.kind == Kind::ReplacePerson));
    assert!(matches!(cluster.done("head", replace("inspector", "legal-2")), Answer::Signed(_, true)));
    cluster.done("legal-2", disposals::sign());
    assert_eq!(disposals::batch(&cluster).state, strongroom_custody::disposal::BatchState::Closed);
}

#[test]
fn legal_and_the_head_replace_the_executor_of_a_removal() {
    let mut cluster = removals::approved(&[1]);
    cluster.refused("legal-2", replace("archivist", "archivist"), Reason::SamePerson);
    cluster.refused("legal-2", replace("archivist", "recorder"), Reason::RoleNotAllowed);
    cluster.done("archivist", removals::begin(2));
    for who in ["legal-2", "head"] {
        cluster.done(who, replace("archivist", "archivist-2"));
    }
    check_read(&cluster.rows, &key("archivist"), session(2), item(1)).expect_err("their hand-over has ended");
    cluster.done("archivist", removals::ended(2, true));
    assert_eq!(removals::row(&cluster).handed, None);
    cluster.done("archivist-2", removals::begin(3));
    cluster.done("archivist-2", removals::ended(3, true));
    let signature = removals::signed_by(&cluster, 7);
    cluster.done("archivist-2", signature);
    cluster.by("archivist", removals::execute()).expect_err("is no longer the executor");
    cluster.done("archivist-2", removals::execute());
}

#[test]
fn b10_bytes_stay_suspect_when_their_copy_is_erased_whoever_brings_them_again() {
    let mut cluster = Cluster::with_items();
    cluster.done("station", report(&[HeldCopy { is_suspect: true, ..copy(9) }], &[]));
    for who in ["custodian", "secrecy"] {
        cluster.done(who, order(Verb::Erase, 9));
    }
    cluster.done("station", report(&[], &[9]));
    cluster.done("station", report(&[copy(9)], &[]));
    assert_eq!(order_at(&cluster, "station/1", 9), Some(CopyOrder::Withhold));
    cluster.done("station", small(9, "U1").into());
    assert_eq!(cluster.last_record().text(Fact::After), Some("suspected-secret"));
    cluster.refused("secrecy", order(Verb::Release, 9), Reason::WrongState);
}

#[test]
fn b10_what_arrives_from_a_sealed_camera_is_restricted() {
    let mut cluster = Cluster::with_items();
    cluster.done("station", removals::seal("MF-1", None));
    cluster.done("station", small(9, "U1").into());
    assert_eq!(cluster.last_record().text(Fact::After), Some("suspected-secret"));
}

#[test]
fn g3_the_only_copy_is_not_erased_under_a_hold_on_its_camera() {
    let mut cluster = Cluster::with_items();
    cluster.done("station", report(&[copy(1), copy(9)], &[]));
    cluster.done("legal", holds::on_query("appeal", HoldQuery { device: Some(id("D1")), ..Default::default() }));
    cluster.refused("custodian", order(Verb::Erase, 9), Reason::HoldActive);
    cluster.done("custodian", order(Verb::Erase, 1));
}

#[test]
fn a_holder_that_is_away_is_named_by_each_erasure_of_its_bytes() {
    let mut cluster = disposals::approved(&[1]);
    cluster.done("station", report(&[copy(1)], &[]));
    cluster.done("custodian", disposals::execute());
    let mut again = small(1, "U1");
    again.open.item = item(9);
    cluster.done("station", again.into());
    cluster.done("archivist", disposals::propose(&[9]));
    cluster.pass(7 * DAY);
    for who in ["legal", "head"] {
        cluster.done(who, ApproveDisposal { batch: BatchId(2) }.into());
    }
    let Command::ExecuteDisposal(mut execute) = disposals::execute() else { panic!("no execution") };
    execute.batch = BatchId(2);
    let Answer::Disposal(second) = cluster.done("custodian", execute.into()) else { panic!("no batch") };
    let orders = [disposals::order(&cluster), second.execution.expect("is executed").step.seq];
    let states = |cluster: &Cluster| orders.map(|order| parts::of(&cluster.rows, order).expect("reads")[0].1);
    assert_eq!(states(&cluster), [PartState::Pending; 2]);
    cluster.done("station", report(&[], &[1]));
    assert_eq!(states(&cluster), [PartState::Erased; 2]);
}

#[test]
fn a_first_step_that_is_disowned_counts_no_more() {
    let mut cluster = disposals::executed(&[1]);
    cluster.done("station", report(&[copy(2)], &[]));
    for (first, second, step) in [
        ("custodian", "secrecy", order(Verb::Erase, 2)),
        ("legal", "head", close()),
        ("legal", "head", replace("inspector", "legal-2")),
    ] {
        let assent = cluster.records.len();
        cluster.done(first, step.clone());
        cluster.done(first, crate::passkeys::disown(assent));
        cluster.done(second, step);
    }
    assert_eq!(order_at(&cluster, "station/1", 2), None);
    assert!(!holders::read(&cluster.rows, &id("station/1")).expect("reads").is_closed());
    assert!(disposals::batch(&cluster).execution.is_some_and(|execution| execution.replaced.is_empty()));
}

#[test]
fn a_sender_who_checks_the_file_of_a_removed_secret_is_a_sighting_unless_its_copy_is_registered() {
    for (call, is_registered, is_sighted) in
        [(CHECK_OF_FILE, false, true), (CHECK_OF_FILE, true, false), (Act::ReceiptFetch.name(), false, false)]
    {
        let mut cluster = removals::signed(&[1]);
        if is_registered {
            cluster.done("station", report(&[copy(1)], &[]));
        }
        cluster.done("archivist", removals::execute());
        let Err(Stop::Refused(refusal)) = strongroom_custody::item::sealed(&cluster.rows, item(1)) else {
            panic!("it is removed")
        };
        let note = NoteRefusal {
            key: Some(key("station")),
            act: Act::ReceiptFetch,
            call: call.to_owned(),
            source: "127.0.0.1".to_owned(),
            count: 1,
            refusal,
            item: Some(item(1)),
        };
        cluster.by_node(Command::NoteRefusal(note)).expect("is recorded");
        let sightings = SIGHTINGS.scan(&cluster.rows, &(), None, 9).expect("reads");
        let seen: Vec<_> = sightings.into_iter().map(|(_, row)| (row.item, row.by)).collect();
        assert_eq!(seen, Vec::from_iter(is_sighted.then(|| (item(1), id("station")))), "{call} {is_registered}");
    }
}
