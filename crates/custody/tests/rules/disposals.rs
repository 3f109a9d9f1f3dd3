//! Disposal: what may go, who takes which step, what is left afterwards, and what closes a batch.

use std::collections::BTreeSet;

use strongroom_custody::{
    Answer, Command, Fact,
    base::{
        clock::{CLOCK, ClockRow},
        cluster::{COUNTERS, newest_first_key},
    },
    disposal::{
        self, ApproveDisposal, BatchRow, BatchState, DISPOSAL_BY_ITEM, DiskOfNode, ExecuteDisposal, ItemFate,
        ProposeDisposal, ProposedItem, SignDisposal, WithdrawDisposal,
        erasure::{
            self, AttestKeys, CloseLost, ErasureSite, NoPermit, NoteErasure, PARTS_PENDING, ReleaseSlots,
            SiteErasureState, SweepDisposed, parse_permitted_erasure,
        },
    },
    ingest::{
        label::LabelItem,
        upload::{ExpireUploads, OpenUpload, Seal},
    },
    item::recording,
    item::{
        self, ITEM_KEYS, ITEMS, ITEMS_BY_UNIT,
        index::{ITEMS_BY_DEVICE, ITEMS_BY_TIME},
        manifest::{self, MANIFEST},
        query::HoldQuery,
        tombstone::{PermitKind, Tombstone, UNSWEPT},
    },
    request::session::{BeginSession, SessionRight},
};
use strongroom_profile::{act::Act, acts::RequestAct, inbox::Kind};
use strongroom_types::{
    BatchId, ChunkIndex, DiskId, EraseList, EraseTarget, ItemId, NodeId, PlacementEpoch, Reason, RecordSeq, ShardIndex,
    UnixMillis, UploadEpoch, VolumeId, limits,
};

use crate::{
    cases::{bind_case_command, open_case_command as open_case},
    fixture::{
        Cluster, DAY, HOUR, START, fields, item_id, open_upload_command, parse_id, progress_command, session_id,
        small_original_seal, submit_command,
    },
    holds::{hold_on_case, hold_on_items, hold_on_query},
};

const BATCH: BatchId = BatchId(1);
const SUPERVISORS: [&str; 2] = ["inspector", "unit-head"];
pub(crate) const DISKS: [DiskOfNode; 2] = [disk_on_node(1, 1), disk_on_node(2, 2)];
pub(crate) const REPLICAS: [NodeId; 2] = [NodeId(1), NodeId(2)];

const fn disk_on_node(disk: u8, node: u64) -> DiskOfNode {
    DiskOfNode { disk: DiskId::new([disk; 16]), node: NodeId(node) }
}

pub(crate) fn propose_disposal_command(items: &[u8]) -> Command {
    let items = items.iter().map(|number| ProposedItem { item: item_id(*number), basis: String::new() });
    Command::ProposeDisposal(ProposeDisposal { items: items.collect(), basis: "到期鉴定".to_owned() })
}

pub(crate) fn approve_disposal_command() -> Command {
    Command::ApproveDisposal(ApproveDisposal { batch: BATCH })
}

pub(crate) fn withdraw_disposal_command(reason: &str) -> Command {
    Command::WithdrawDisposal(WithdrawDisposal { batch: BATCH, reason: reason.to_owned() })
}

fn execute_with_supervisors_command(supervisors: &[&str]) -> Command {
    Command::ExecuteDisposal(Box::new(ExecuteDisposal {
        batch: BATCH,
        supervisors: supervisors.iter().map(|name| parse_id(name)).collect(),
        disks: DISKS.to_vec(),
        replicas: REPLICAS.to_vec(),
    }))
}

pub(crate) fn execute_disposal_command() -> Command {
    execute_with_supervisors_command(&SUPERVISORS)
}

pub(crate) fn sign_disposal_command() -> Command {
    Command::SignDisposal(SignDisposal { batch: BATCH })
}

pub(crate) fn note_erasure_command(disk: u8, order: RecordSeq) -> Command {
    Command::NoteErasure(Box::new(NoteErasure {
        disk: disk_on_node(disk, 1).disk,
        order,
        shards: 6,
        payload_bytes: 6 << 20,
        signature: vec![7; 64].into(),
        vkey: "n1+key".to_owned(),
    }))
}

pub(crate) fn attest_keys_gone_command() -> Command {
    let word = AttestKeys { batch: BATCH, purged_to: 500, signature: vec![8; 64].into(), vkey: "n1+key".to_owned() };
    Command::AttestKeys(Box::new(word))
}

fn close_lost_site_command(keeper: ErasureSite) -> Command {
    Command::CloseLost(CloseLost::with_unknown_fate(keeper, "burnt".to_owned()))
}

/// Items 1 and 2 (six months) have run out, 3 and 4 (twelve months) and 5 (no floor) have not.
pub(crate) fn cluster_with_expired_items() -> Cluster {
    let mut cluster = Cluster::with_items();
    cluster.pass_time_and_tick(200 * DAY);
    cluster
}

/// Everything is approved and the batch can be executed.
pub(crate) fn cluster_with_approved_batch(items: &[u8]) -> Cluster {
    let mut cluster = cluster_with_expired_items();
    cluster.apply_ok("archivist", propose_disposal_command(items));
    cluster.pass_time_and_tick(7 * DAY);
    cluster.apply_ok("legal", approve_disposal_command());
    cluster.apply_ok("head", approve_disposal_command());
    cluster
}

pub(crate) fn cluster_with_executed_batch(items: &[u8]) -> Cluster {
    let mut cluster = cluster_with_approved_batch(items);
    cluster.apply_ok("custodian", execute_disposal_command());
    cluster
}

pub(crate) fn batch(cluster: &Cluster) -> BatchRow {
    disposal::read_batch(&cluster.rows, BATCH).expect("is there")
}

pub(crate) fn erase_order_seq(cluster: &Cluster) -> RecordSeq {
    batch(cluster).execution.expect("is executed").step.seq
}

pub(crate) fn has_item_and_key(cluster: &Cluster, number: u8) -> bool {
    ITEMS.read(&cluster.rows, &item_id(number)).expect("reads").is_some()
        && ITEM_KEYS.read(&cluster.rows, &item_id(number)).expect("reads").is_some()
}

#[test]
fn an_item_is_kept_for_each_reason_in_turn_and_goes_at_last() {
    let mut cluster = Cluster::with_items();
    let mut stranger = small_original_seal(6, "U1");
    stranger.open.description.device = parse_id("stranger");
    cluster.apply_ok("station", Command::SealOriginal(stranger));

    let active = cluster.assert_refused("archivist", propose_disposal_command(&[1]), Reason::RetentionActive);
    assert_eq!(active.rule, "R-000-21a");
    let until = cluster.item_row(1).retention.floor_until.expect("a floor");
    assert!(active.message.render_english().contains(&until.to_string()), "{active:?}");
    assert!(active.message.render_english().contains(&format!("record {}", cluster.item_row(1).seq)), "{active:?}");

    // A millisecond before its end it is kept, at its end it goes.
    cluster.pass_time_and_tick(until.ms_since(cluster.wall) - 1);
    cluster.assert_refused("archivist", propose_disposal_command(&[1]), Reason::RetentionActive);
    cluster.pass_time_and_tick(1);
    let unspecified = cluster.assert_refused("archivist", propose_disposal_command(&[5]), Reason::FloorUnspecified);
    assert_eq!(unspecified.rule, "G2");
    cluster.assert_refused("archivist", propose_disposal_command(&[6]), Reason::Quarantined);
    let twelve_months = cluster.assert_refused("archivist", propose_disposal_command(&[1, 3]), Reason::RetentionActive);
    assert_eq!(twelve_months.rule, "R-002-14", "one that is kept keeps the others from being proposed");

    let row = match cluster.apply_ok("archivist", propose_disposal_command(&[1])) {
        Answer::Disposal(row) => *row,
        other => panic!("no batch but {other:?}"),
    };
    assert_eq!((row.id, row.state), (BATCH, BatchState::Proposed));
    assert_eq!(row.not_before, cluster.wall.plus_ms(7 * DAY));
    let record = cluster.last_record();
    assert_eq!(
        (record.act, record.fact_as_text(Fact::Unit)),
        (Act::DisposalPropose, Some("U1")),
        "its head is notified"
    );
    assert_eq!(record.items, [item_id(1)]);
    assert!(record.fact_as_bytes(Fact::BasisList).is_some());
}

#[test]
fn a_form_that_is_not_complete_is_refused() {
    let with = |items: Vec<ProposedItem>, basis: &str| {
        Command::ProposeDisposal(ProposeDisposal { items, basis: basis.to_owned() })
    };
    let of = |number: u8, basis: &str| ProposedItem { item: item_id(number), basis: basis.to_owned() };
    let long = "x".repeat(limits::BASIS_BYTES_MAX + 1);
    let many = (0..=limits::DISPOSAL_ITEMS_MAX).map(|n| ProposedItem {
        item: ItemId::new(u128::try_from(n).expect("small").to_be_bytes()),
        basis: String::new(),
    });
    let cases = [
        ("no item", with(Vec::new(), "due"), Reason::InvalidArgument),
        ("an item twice", with(vec![of(1, ""), of(1, "")], "due"), Reason::InvalidArgument),
        ("too many", with(many.collect(), "due"), Reason::InvalidArgument),
        ("no basis", with(vec![of(1, "")], " "), Reason::FieldMissing),
        ("a basis too long", with(vec![of(1, &long)], "due"), Reason::InvalidArgument),
        ("a batch's basis too long", with(vec![of(1, "")], &long), Reason::InvalidArgument),
        ("an unknown item", with(vec![of(9, "")], "due"), Reason::NotFound),
    ];
    for (name, command, reason) in cases {
        let mut cluster = cluster_with_expired_items();
        let refusal = cluster.apply_as("archivist", command).expect_err(name);
        assert_eq!(refusal.reason, reason, "{name}");
        assert!(cluster.last_record().items.len() <= limits::DISPOSAL_ITEMS_MAX, "{name}");
    }
    let mut cluster = cluster_with_expired_items();
    cluster.apply_ok("archivist", with(vec![of(1, ""), of(2, "鉴定意见二")], "到期"));
    let listed = disposal::batch_items(&cluster.rows, BATCH).expect("reads");
    assert_eq!(listed.iter().map(|(_, row)| row.basis.as_str()).collect::<Vec<_>>(), ["到期", "鉴定意见二"]);
    cluster.assert_refused("legal", propose_disposal_command(&[1]), Reason::InDisposal);
}

/// Oakland: one check-box deleted a quarter of an archive.
#[test]
fn each_step_is_taken_by_the_right_person_at_the_right_time() {
    let mut cluster = cluster_with_expired_items();
    for name in ["custodian", "unit-head", "head", "ops", "security", "auditor", "station", "recorder"] {
        cluster.assert_refused(name, propose_disposal_command(&[1]), Reason::RoleNotAllowed);
    }
    cluster.assert_refused("archivist-u2", propose_disposal_command(&[1]), Reason::OutsideUnit);
    cluster.apply_ok("legal", propose_disposal_command(&[1, 2]));

    cluster.assert_refused("legal-2", approve_disposal_command(), Reason::CoolingOff);
    cluster.assert_refused("custodian", execute_disposal_command(), Reason::ApprovalMissing);
    cluster.pass_time_and_tick(7 * DAY - 1);
    let cooling = cluster.assert_refused("legal-2", approve_disposal_command(), Reason::CoolingOff);
    assert!(cooling.message.render_english().contains("waits for objections until"), "{cooling:?}");
    cluster.pass_time_and_tick(1);
    cluster.assert_refused("legal", approve_disposal_command(), Reason::SamePerson);
    cluster.assert_refused("head", approve_disposal_command(), Reason::RoleNotAllowed);
    cluster.assert_refused("legal-u2", approve_disposal_command(), Reason::OutsideUnit);
    cluster.apply_ok("legal-2", approve_disposal_command());
    assert_eq!(batch(&cluster).state, BatchState::LegalApproved);
    cluster.assert_refused("custodian", execute_disposal_command(), Reason::ApprovalMissing);
    cluster.assert_refused("legal", approve_disposal_command(), Reason::RoleNotAllowed);
    cluster.apply_ok("head", approve_disposal_command());
    assert_eq!(batch(&cluster).state, BatchState::Approved);
    cluster.assert_refused("head", approve_disposal_command(), Reason::WrongState);

    for name in ["head", "legal", "ops", "security", "auditor", "inspector"] {
        cluster.assert_refused(name, execute_disposal_command(), Reason::RoleNotAllowed);
    }
    cluster.assert_refused("archivist-u2", execute_disposal_command(), Reason::OutsideUnit);
    let supervisors: &[(&[&str], Reason)] = &[
        (&[], Reason::FieldMissing),
        (&["inspector"], Reason::FieldMissing),
        (&["inspector", "unit-head", "head"], Reason::FieldMissing),
        (&["inspector", "inspector"], Reason::SamePerson),
        (&["inspector", "custodian"], Reason::SamePerson),
        (&["inspector", "legal"], Reason::SamePerson),
        (&["inspector", "nobody"], Reason::NotFound),
        (&["inspector", "ops"], Reason::RoleNotAllowed),
        (&["security", "inspector"], Reason::RoleNotAllowed),
        (&["inspector", "auditor"], Reason::RoleNotAllowed),
        (&["inspector", "legal-u2"], Reason::OutsideUnit),
    ];
    for (names, reason) in supervisors {
        cluster.assert_refused("custodian", execute_with_supervisors_command(names), *reason);
    }
    assert!(has_item_and_key(&cluster, 1) && has_item_and_key(&cluster, 2));
    cluster.apply_ok("custodian", execute_disposal_command());
    assert_eq!(batch(&cluster).state, BatchState::Executed);
    cluster.assert_refused("archivist", execute_disposal_command(), Reason::WrongState);
    cluster.assert_refused("legal", withdraw_disposal_command("too late"), Reason::WrongState);
}

#[test]
fn one_person_with_every_role_takes_one_step() {
    // Jack is unit head, legal and archivist.
    let mut cluster = cluster_with_expired_items();
    cluster.apply_ok("jack", propose_disposal_command(&[1]));
    cluster.pass_time_and_tick(7 * DAY);
    cluster.assert_refused("jack", approve_disposal_command(), Reason::SamePerson);
    cluster.apply_ok("legal", approve_disposal_command());
    cluster.apply_ok("head", approve_disposal_command());
    cluster.assert_refused("jack", execute_disposal_command(), Reason::SamePerson);
    cluster.assert_refused("custodian", execute_with_supervisors_command(&["jack", "inspector"]), Reason::SamePerson);
    cluster.apply_ok("custodian", execute_disposal_command());
}

#[test]
fn a_batch_is_withdrawn_at_any_time_before_its_execution() {
    for steps in 0..=2 {
        let mut cluster = cluster_with_expired_items();
        cluster.apply_ok("archivist", propose_disposal_command(&[1]));
        cluster.pass_time_and_tick(7 * DAY);
        for name in ["legal", "head"].into_iter().take(steps) {
            cluster.apply_ok(name, approve_disposal_command());
        }
        cluster.assert_refused("head", withdraw_disposal_command(" "), Reason::FieldMissing);
        cluster.assert_refused("custodian", withdraw_disposal_command("no"), Reason::RoleNotAllowed);
        cluster.assert_refused("legal-u2", withdraw_disposal_command("no"), Reason::OutsideUnit);
        cluster.apply_ok("head", withdraw_disposal_command("objection"));
        assert!(matches!(batch(&cluster).state, BatchState::Withdrawn(..)));
        cluster.assert_refused("legal", approve_disposal_command(), Reason::WrongState);
        cluster.assert_refused("custodian", execute_disposal_command(), Reason::WrongState);
        cluster.apply_ok("archivist", propose_disposal_command(&[1]));
    }
}

#[test]
fn a_clock_that_cannot_be_trusted_freezes_every_step() {
    let apart = |cluster: &mut Cluster, ms: i64, outages_ms: i64| {
        let clock = CLOCK.read(&cluster.rows, &()).expect("reads").expect("a clock");
        let t = UnixMillis(clock.wall.0 - ms);
        CLOCK.write(&mut cluster.rows, &(), &ClockRow { t, outages_ms, ..clock });
    };
    for (ms, outages_ms, trusted) in
        [(DAY, 0, true), (DAY + 1, 0, false), (DAY + 1, 1, true), (0, DAY + 1, false), (-DAY - 1, 0, false)]
    {
        let mut cluster = cluster_with_expired_items();
        apart(&mut cluster, ms, outages_ms);
        let asked = cluster.apply_as("archivist", propose_disposal_command(&[1]));
        assert_eq!(asked.is_ok(), trusted, "{ms} apart with {outages_ms} of outages: {asked:?}");
        if let Err(refusal) = asked {
            assert_eq!((refusal.reason, refusal.rule.as_str()), (Reason::ClockUntrusted, "C2"));
        }
    }
    let mut cluster = cluster_with_approved_batch(&[1]);
    apart(&mut cluster, 2 * DAY, 0);
    cluster.assert_refused("custodian", execute_disposal_command(), Reason::ClockUntrusted);
    assert!(has_item_and_key(&cluster, 1));
}

#[test]
fn the_earlier_of_t_and_the_wall_clocks_decides() {
    let mut cluster = Cluster::with_items();
    let until = cluster.item_row(1).retention.floor_until.expect("a floor");
    cluster.pass_time_and_tick(until.ms_since(cluster.wall) + HOUR);
    let clock = CLOCK.read(&cluster.rows, &()).expect("reads").expect("a clock");
    let early = UnixMillis(until.0 - 1);
    for (t, wall) in [(early, clock.wall), (clock.t, early)] {
        CLOCK.write(&mut cluster.rows, &(), &ClockRow { t, wall, ..clock.clone() });
        let refusal = disposal::refuse_if_item_kept(
            &cluster.rows,
            item_id(1),
            &cluster.item_row(1),
            disposal::require_trusted_now(&cluster.rows).expect("is trusted"),
        );
        assert!(refusal.is_err(), "T {t}, wall {wall}");
    }
}

/// NooBaa #9420: a hold was stored in a form that the check before the delete never read.
#[test]
fn a_hold_in_every_form_in_which_it_is_placed_stops_a_batch_that_was_approved_before() {
    let query = HoldQuery::default;
    let forms: [(&str, Command); 6] = [
        ("items", hold_on_items("H-1", &[1])),
        ("a case", hold_on_case("H-1", "C-1")),
        ("a unit", hold_on_query("H-1", HoldQuery { unit: Some(parse_id("U1")), ..query() })),
        ("a device", hold_on_query("H-1", HoldQuery { device: Some(parse_id("D1")), ..query() })),
        ("a label", hold_on_query("H-1", HoldQuery { labels: fields(&[("place", "north gate")]), ..query() })),
        (
            "a time",
            hold_on_query(
                "H-1",
                HoldQuery { from: Some(START.plus_ms(-DAY)), to: Some(START.plus_ms(DAY)), ..query() },
            ),
        ),
    ];
    for (form, place) in forms {
        let mut cluster = cluster_with_approved_batch(&[1]);
        if form == "a case" {
            cluster.apply_ok("recorder", open_case("C-1", "U1"));
            cluster.apply_ok("custodian", bind_case_command("C-1", &[1]));
        }
        cluster.apply_ok("legal", place);
        let refusal = cluster.apply_as("custodian", execute_disposal_command()).expect_err(form);
        assert_eq!(refusal.reason, Reason::HoldActive, "{form}: {refusal}");
        assert!(has_item_and_key(&cluster, 1), "{form}");
    }
    // Without any it goes.
    assert!(!has_item_and_key(&cluster_with_executed_batch(&[1]), 1));
}

/// RustFS #4293, #4297, #1509, #2473, NooBaa #9868, #9896: locks were checked at the API alone, and another path deleted.
#[test]
fn what_has_to_be_kept_by_the_execution_drops_out_and_the_batch_goes_on() {
    let mut cluster = cluster_with_approved_batch(&[1, 2]);
    let mut kept = cluster.item_row(2);
    kept.quarantined = true;
    cluster.replay = None;
    ITEMS.write(&mut cluster.rows, &item_id(2), &kept);
    cluster.apply_ok("custodian", execute_disposal_command());
    assert!(!has_item_and_key(&cluster, 1) && has_item_and_key(&cluster, 2));
    let execution = batch(&cluster).execution.expect("is executed");
    assert_eq!((execution.disposed, execution.dropped), (1, 1));
    let [permit, dropped] = &cluster.records[usize::try_from(execution.step.seq.0).expect("few")..] else {
        panic!("the execution, and one that dropped out")
    };
    assert_eq!((permit.act, &permit.items[..]), (Act::DisposalExecute, &[item_id(1)][..]));
    assert_eq!((dropped.refused, &dropped.items[..]), (Some(Reason::Quarantined), &[item_id(2)][..]));
    let listed = disposal::batch_items(&cluster.rows, BATCH).expect("reads");
    assert_eq!(listed[0].1.fate, ItemFate::Disposed);
    assert!(matches!(&listed[1].1.fate, ItemFate::Dropped(refusal) if refusal.reason == Reason::Quarantined));
    assert_eq!(DISPOSAL_BY_ITEM.scan(&cluster.rows, &(), None, 9).expect("reads").len(), 0);

    let mut cluster = cluster_with_approved_batch(&[1]);
    let mut kept = cluster.item_row(1);
    kept.quarantined = true;
    cluster.replay = None;
    ITEMS.write(&mut cluster.rows, &item_id(1), &kept);
    cluster.assert_refused("custodian", execute_disposal_command(), Reason::Quarantined);
    assert_eq!(batch(&cluster).state, BatchState::Approved, "nothing was left, and nothing was done");
}

#[test]
fn an_executed_item_is_gone_with_its_key_and_every_call_says_so() {
    let mut cluster = cluster_with_expired_items();
    let begin = |number, under| {
        Command::BeginSession(BeginSession { session: session_id(number), under, registered: Default::default() })
    };
    cluster.apply_ok("archivist", propose_disposal_command(&[1, 2]));
    cluster.pass_time_and_tick(7 * DAY);
    cluster.apply_ok("legal", approve_disposal_command());
    cluster.apply_ok("head", approve_disposal_command());
    let was = cluster.item_row(1);
    let before = COUNTERS.read(&cluster.rows, &()).expect("reads").expect("counters").items;
    // A grant would keep the item. A standing view does not.
    cluster.apply_ok("recorder", begin(2, SessionRight::StandingView(item_id(1), "x".to_owned())));
    cluster.apply_ok("custodian", execute_disposal_command());

    assert!(ITEMS.read(&cluster.rows, &item_id(1)).expect("reads").is_none());
    assert!(ITEM_KEYS.read(&cluster.rows, &item_id(1)).expect("reads").is_none());
    let left = ITEMS.scan(&cluster.rows, &(), None, 100).expect("reads").len();
    assert_eq!(ITEMS_BY_DEVICE.scan(&cluster.rows, &(), None, 100).expect("reads").len(), left);
    assert_eq!(ITEMS_BY_TIME.scan(&cluster.rows, &(), None, 100).expect("reads").len(), left);
    assert!(
        ITEMS_BY_UNIT.read(&cluster.rows, &(parse_id("U1"), newest_first_key(was.seq.0))).expect("reads").is_none()
    );
    let known_by = recording::content_and_description_digest(&was.description, &was.original);
    assert_eq!(
        recording::RECORDINGS.read(&cluster.rows, &known_by).expect("reads"),
        None,
        "brought again it is another item"
    );
    assert_eq!(COUNTERS.read(&cluster.rows, &()).expect("reads").expect("counters").items, before - 2);
    let Some(Tombstone::Disposed(tombstone)) =
        item::tombstone::read_tombstone(&cluster.rows, item_id(1)).expect("reads")
    else {
        panic!("no tombstone")
    };
    assert_eq!((tombstone.original, tombstone.sealed_by, tombstone.batch), (was.original, was.seq, BATCH));
    assert_eq!(tombstone.disposed_by, erase_order_seq(&cluster));

    let label = LabelItem { item: item_id(1), name: "place".to_owned(), value: "x".to_owned() };
    let seal = Seal { item: item_id(1), size_bytes: 1000, blake3: None, sha256: None };
    let gone = [
        ("recorder", Command::LabelItem(label)),
        ("legal", Command::SubmitRequest(submit_command(RequestAct::Copy, &[1], &[("reason", "case 6")]))),
        ("recorder", begin(3, SessionRight::StandingView(item_id(1), "x".to_owned()))),
        ("archivist", propose_disposal_command(&[1])),
        ("station", Command::Seal(seal)),
    ];
    for (name, command) in gone {
        let refusal = cluster.assert_refused(name, command, Reason::Disposed);
        assert!(refusal.message.render_english().contains("is already disposed of: in DSP-1 at"), "{refusal:?}");
    }
    let running =
        strongroom_custody::request::session::authorize_read_for_node(&cluster.rows, session_id(2), item_id(1));
    assert!(running.is_err(), "a session that runs gets no key any more");
    cluster.assert_refused(
        "station",
        Command::OpenUpload(OpenUpload { item: item_id(1), ..open_upload_command(1, "U1") }),
        Reason::OriginalImmutable,
    );
}

#[test]
fn the_record_of_an_execution_is_the_permit_and_no_other_record_is() {
    let cluster = cluster_with_executed_batch(&[1, 2]);
    let seq = erase_order_seq(&cluster);
    let record = &cluster.records[usize::try_from(seq.0).expect("few")];
    let list = EraseList::new([EraseTarget::Item(item_id(2)), EraseTarget::Item(item_id(1))]).expect("a list");
    let permit = parse_permitted_erasure(&record.to_bytes()).expect("permits");
    assert_eq!((permit.root, permit.count), (list.merkle_root(), 2));
    assert_eq!(permit.cluster.as_bytes(), &[0xc1; 16]);
    let orders = erasure::orders_after(&cluster.rows, None, 9).expect("reads");
    assert_eq!(orders.len(), 1);
    assert_eq!((orders[0].0, &orders[0].1.list, orders[0].1.batch), (seq, &list, Some(BATCH)));

    let permits: Vec<_> =
        cluster.records.iter().filter(|record| parse_permitted_erasure(&record.to_bytes()).is_ok()).collect();
    assert_eq!(permits, [record]);
    let mut refused = record.clone();
    refused.refused = Some(Reason::HoldActive);
    assert_eq!(parse_permitted_erasure(&refused.to_bytes()), Err(NoPermit::Refused(Reason::HoldActive)));
    let mut other = record.clone();
    other.act = Act::DisposalPropose;
    assert_eq!(parse_permitted_erasure(&other.to_bytes()), Err(NoPermit::OtherAct("disposal.propose")));
    for fact in [Fact::Cluster, Fact::EraseRoot, Fact::EraseCount] {
        let mut short = record.clone();
        short.facts.remove(&fact);
        assert_eq!(parse_permitted_erasure(&short.to_bytes()), Err(NoPermit::NoList));
    }
    assert!(matches!(parse_permitted_erasure(&record.to_bytes()[1..]), Err(NoPermit::Record(_))));
}

#[test]
fn debris_is_erased_by_permits_of_the_same_form() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("station", Command::OpenUpload(open_upload_command(1, "U1")));
    let resume = |cluster: &mut Cluster| {
        let resume =
            strongroom_custody::ingest::upload::ResumeUpload { item: item_id(1), gateway: crate::fixture::GATEWAY };
        cluster.apply_ok("station", Command::ResumeUpload(resume));
    };
    let permits = |cluster: &Cluster, target| {
        let list = EraseList::new([target]).expect("a list");
        assert_eq!(
            parse_permitted_erasure(&cluster.last_record().to_bytes()).expect("permits").root,
            list.merkle_root()
        );
        list
    };
    resume(&mut cluster);
    let first = permits(&cluster, EraseTarget::Upload(item_id(1), UploadEpoch(0), ChunkIndex(0)));
    cluster.apply_as_node(Command::CommitProgress(progress_command(1, 1, 0, 3))).expect("commits");
    resume(&mut cluster);
    let second = permits(&cluster, EraseTarget::Upload(item_id(1), UploadEpoch(1), ChunkIndex(3)));
    cluster.pass_time_and_tick(7 * DAY);
    cluster.apply_as_node(Command::ExpireUploads(ExpireUploads { limit: 9 })).expect("expires");
    let whole = permits(&cluster, EraseTarget::Item(item_id(1)));
    let orders: Vec<_> =
        erasure::orders_after(&cluster.rows, None, 9).expect("reads").into_iter().map(|(_, row)| row.list).collect();
    assert_eq!(orders, [first, second, whole]);

    assert!(ITEM_KEYS.read(&cluster.rows, &item_id(1)).expect("reads").is_none());
    assert!(matches!(item::tombstone::read_tombstone(&cluster.rows, item_id(1)), Ok(Some(Tombstone::Expired(..)))));
    cluster.assert_refused("station", Command::OpenUpload(open_upload_command(1, "U1")), Reason::OriginalImmutable);
    let label = LabelItem { item: item_id(1), name: "place".to_owned(), value: "x".to_owned() };
    cluster.assert_refused("recorder", Command::LabelItem(label), Reason::NotFound);
}

#[test]
fn places_that_slots_left_are_released_by_permits_of_their_own() {
    let mut cluster = Cluster::new();
    let left = EraseTarget::Slot(DiskId::new([1; 16]), VolumeId(7), ShardIndex(2), PlacementEpoch(1));
    let list = EraseList::new([left]).expect("a list");
    let release = |list: Option<EraseList>| Command::ReleaseSlots(ReleaseSlots { list });
    cluster.assert_node_refused(release(None), Reason::NotFound);
    let with_an_item = EraseList::new([left, EraseTarget::Item(item_id(1))]).expect("a list");
    cluster.assert_node_refused(release(Some(with_an_item)), Reason::NotFound);
    cluster.assert_refused("ops", release(Some(list.clone())), Reason::RoleNotAllowed);
    cluster.apply_as_node(release(Some(list.clone()))).expect("is released");
    let permit = parse_permitted_erasure(&cluster.last_record().to_bytes()).expect("permits");
    assert_eq!((permit.root, permit.kind), (list.merkle_root(), PermitKind::Release));
    let orders = erasure::orders_after(&cluster.rows, None, 9).expect("reads");
    assert_eq!((orders.len(), &orders[0].1.list, orders[0].1.permit_kind()), (1, &list, PermitKind::Release));
}

#[test]
fn a_batch_is_closed_by_two_supervisors_when_nothing_is_left() {
    let mut cluster = cluster_with_executed_batch(&[1]);
    let order = erase_order_seq(&cluster);
    cluster.assert_refused("legal", sign_disposal_command(), Reason::RoleNotAllowed);
    cluster.assert_refused("inspector", sign_disposal_command(), Reason::DisposalIncomplete);
    cluster.apply_as_node(note_erasure_command(1, order)).expect("notes");
    let receipt = cluster.last_record().clone();
    assert_eq!((receipt.act, receipt.fact_as_number(Fact::Shards)), (Act::DisposalErase, Some(6)));
    assert_eq!(receipt.fact_as_bytes(Fact::Disk), Some(&[1; 16][..]));
    cluster.assert_refused("inspector", sign_disposal_command(), Reason::DisposalIncomplete);
    cluster.apply_as_node(note_erasure_command(2, order)).expect("notes");
    let count = cluster.records.len();
    cluster.apply_as_node(note_erasure_command(2, order)).expect("said again");
    assert_eq!(cluster.records.len(), count, "said again, it is no second receipt");
    let incomplete = cluster.assert_refused("inspector", sign_disposal_command(), Reason::DisposalIncomplete);
    assert!(incomplete.message.render_english().contains("0 disks have not erased, 2 replicas"), "{incomplete:?}");
    for node in REPLICAS {
        cluster
            .apply_and_assert_invariants(&strongroom_custody::Actor::Node(node), &attest_keys_gone_command())
            .expect("takes its word");
        cluster
            .apply_and_assert_invariants(&strongroom_custody::Actor::Node(node), &attest_keys_gone_command())
            .expect("takes it again");
    }
    cluster.apply_ok("inspector", sign_disposal_command());
    assert_eq!(batch(&cluster).state, BatchState::Executed);
    cluster.assert_refused("inspector", sign_disposal_command(), Reason::SamePerson);
    cluster.apply_ok("unit-head", sign_disposal_command());
    assert_eq!(batch(&cluster).state, BatchState::Closed);
    let record = cluster.last_record();
    assert_eq!(
        (record.fact_as_text(Fact::State), record.fact_as_text(Fact::Supervisors)),
        (Some("closed"), Some("inspector / unit-head"))
    );
    cluster.assert_refused("unit-head", sign_disposal_command(), Reason::WrongState);
    assert!(PARTS_PENDING.scan(&cluster.rows, &(), None, 9).expect("reads").is_empty());
}

#[test]
fn machines_speak_only_for_what_is_asked_of_them() {
    let mut cluster = cluster_with_executed_batch(&[1]);
    let order = erase_order_seq(&cluster);
    cluster.assert_node_refused(note_erasure_command(1, RecordSeq(order.0 + 1)), Reason::NotFound);
    let stranger = strongroom_custody::Actor::Node(NodeId(9));
    assert_eq!(
        cluster.apply_and_assert_invariants(&stranger, &attest_keys_gone_command()).expect_err("no replica").reason,
        Reason::NotFound
    );
    for command in
        [note_erasure_command(1, order), attest_keys_gone_command(), Command::SweepDisposed(SweepDisposed { limit: 1 })]
    {
        cluster.assert_refused("security", command, Reason::RoleNotAllowed);
    }
    // A disk that came later owes nothing, and is no part of the certificate.
    let records = cluster.records.len();
    cluster.apply_as_node(note_erasure_command(9, order)).expect("notes");
    assert_eq!(cluster.records.len(), records);
    assert_eq!(batch(&cluster).execution.expect("is executed").disks_pending, 2);
}

#[test]
fn a_disk_follows_its_orders_as_they_come() {
    let mut cluster = cluster_with_executed_batch(&[1]);
    let first = erase_order_seq(&cluster);
    cluster.apply_ok("station", Command::OpenUpload(open_upload_command(7, "U1")));
    cluster.pass_time_and_tick(7 * DAY);
    cluster.apply_as_node(Command::ExpireUploads(ExpireUploads { limit: 9 })).expect("expires");
    let second = erasure::orders_after(&cluster.rows, Some(first), 9).expect("reads")[0].0;
    cluster.assert_node_refused(note_erasure_command(1, second), Reason::OutOfOrder);
    cluster.apply_as_node(note_erasure_command(1, first)).expect("notes");
    let records = cluster.records.len();
    assert_eq!(cluster.apply_as_node(note_erasure_command(1, second)), Ok(Answer::Followed(second)));
    assert_eq!(cluster.records.len(), records, "debris is no event of its own");
    assert_eq!(
        erasure::last_order_completed_by_disk(&cluster.rows, disk_on_node(1, 1).disk).expect("reads"),
        Some(second)
    );
}

#[test]
fn two_people_close_what_is_lost_and_it_still_erases_if_it_comes_back() {
    let mut cluster = cluster_with_executed_batch(&[1]);
    let order = erase_order_seq(&cluster);
    let [disk, replica] = [ErasureSite::Disk(disk_on_node(2, 2).disk), ErasureSite::Replica(NodeId(2))];
    for name in ["ops", "custodian", "security"] {
        cluster.assert_refused(name, close_lost_site_command(disk), Reason::RoleNotAllowed);
    }
    cluster.assert_refused(
        "legal",
        close_lost_site_command(ErasureSite::Disk(disk_on_node(9, 9).disk)),
        Reason::WrongState,
    );
    for keeper in [disk, replica] {
        cluster.apply_ok("legal", close_lost_site_command(keeper));
        let waits = batch(&cluster).execution.expect("is executed");
        assert!(waits.disks_pending + waits.replicas_pending >= 3, "one person closes nothing");
        cluster.assert_refused("legal", close_lost_site_command(keeper), Reason::SamePerson);
        let has_task =
            |name| crate::inboxes::inbox_of(&cluster, name).entries.iter().any(|it| it.kind == Kind::CloseLost);
        assert_eq!(["legal", "archivist", "head", "ops"].map(has_task), [false, true, true, false]);
        cluster.apply_ok("archivist", close_lost_site_command(keeper));
        assert_eq!(crate::inboxes::people_with_entry_kind(&cluster, Kind::CloseLost), "");
    }
    let waits = batch(&cluster).execution.expect("is executed");
    assert_eq!((waits.disks_pending, waits.replicas_pending), (1, 1));
    let parts = erasure::read_site_rows_page(&cluster.rows, BATCH, None, 9).expect("reads");
    assert!(
        matches!(parts[1].1.state, SiteErasureState::Lost { .. })
            && matches!(parts[3].1.state, SiteErasureState::Lost { .. })
    );

    cluster.apply_as_node(note_erasure_command(1, order)).expect("notes");
    cluster
        .apply_and_assert_invariants(&strongroom_custody::Actor::Node(NodeId(1)), &attest_keys_gone_command())
        .expect("takes its word");
    cluster.apply_ok("inspector", sign_disposal_command());
    cluster.apply_ok("unit-head", sign_disposal_command());
    // Found again years later, it erases before anything else, and the row says so.
    cluster.apply_as_node(note_erasure_command(2, order)).expect("notes");
    let parts = erasure::read_site_rows_page(&cluster.rows, BATCH, None, 9).expect("reads");
    assert!(matches!(parts[1].1.state, SiteErasureState::Erased { .. }), "{parts:?}");
    assert_eq!(batch(&cluster).execution.expect("is executed").disks_pending, 0);
}

#[test]
fn what_was_lost_before_is_not_waited_for_again() {
    let mut cluster = cluster_with_executed_batch(&[1]);
    let disk = ErasureSite::Disk(disk_on_node(2, 2).disk);
    cluster.apply_ok("legal", close_lost_site_command(disk));
    cluster.apply_ok("head", close_lost_site_command(disk));
    cluster.apply_ok("archivist", propose_disposal_command(&[2]));
    cluster.pass_time_and_tick(7 * DAY);
    let next = BatchId(2);
    cluster.apply_ok("legal", Command::ApproveDisposal(ApproveDisposal { batch: next }));
    cluster.apply_ok("head", Command::ApproveDisposal(ApproveDisposal { batch: next }));
    let Command::ExecuteDisposal(execute) = execute_disposal_command() else { unreachable!("made so") };
    cluster.apply_ok("custodian", Command::ExecuteDisposal(Box::new(ExecuteDisposal { batch: next, ..*execute })));
    let row = disposal::read_batch(&cluster.rows, next).expect("is there");
    assert_eq!(row.execution.expect("is executed").disks_pending, 1);
}

#[test]
fn manifests_are_swept_in_bounded_steps() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("station", Command::OpenUpload(open_upload_command(1, "U1")));
    for step in 0..5 {
        cluster.apply_as_node(Command::CommitProgress(progress_command(1, 0, step, 1))).expect("commits");
    }
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(2, "U1")));
    cluster.pass_time_and_tick(7 * DAY);
    cluster.apply_as_node(Command::ExpireUploads(ExpireUploads { limit: 9 })).expect("expires");
    let left = |cluster: &Cluster| MANIFEST.scan(&cluster.rows, &item_id(1), None, 99).expect("reads").len();
    let in_volume = |cluster: &Cluster| manifest::items_in_volume(&cluster.rows, VolumeId(1), None, 99).expect("reads");
    assert_eq!(in_volume(&cluster), [item_id(1), item_id(2)], "what is in a volume is known from the first chunk on");
    let sweep = |limit| Command::SweepDisposed(SweepDisposed { limit });
    let mut seen = BTreeSet::from([left(&cluster)]);
    for (limit, swept) in [(0, 0), (2, 2), (2, 2), (9, 1), (9, 0)] {
        assert_eq!(cluster.apply_as_node(sweep(limit)), Ok(Answer::Swept(swept)));
        seen.insert(left(&cluster));
    }
    assert_eq!(seen, BTreeSet::from([5, 3, 1, 0]));
    assert!(UNSWEPT.scan(&cluster.rows, &(), None, 9).expect("reads").is_empty());
    assert_eq!(
        MANIFEST.scan(&cluster.rows, &item_id(2), None, 9).expect("reads").len(),
        1,
        "that of a sealed item stays"
    );
    assert_eq!(in_volume(&cluster), [item_id(2)]);
}
