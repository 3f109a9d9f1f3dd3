//! A series: many batches under one set of decisions, each item judged when its batch is executed.

use strongroom_custody::{
    Actor, Answer, Command, Fact,
    archive::notes::ArchiveEvent,
    base::rules::VERSION,
    command::RevokePrincipal,
    disposal::{
        self, ApproveDisposal, BatchRow, BatchState, WithdrawDisposal,
        erasure::{AttestKeys, CloseLost, ErasureSite, attestation::JointAttestationSummary, joint, purged},
        series::{self, CarryOutSeries, ProposeSeries},
    },
    organisation::disown::DisownDecision,
};
use strongroom_profile::{act::Act, acts::RequestAct, inbox::Kind};
use strongroom_types::{BatchId, Reason, RecordSeq};

use crate::{
    archives,
    disposals::{DISKS, REPLICAS, approve, erased, execute, expired, keeps, propose, sign, withdraw},
    fixture::{Cluster, DAY, id, small, submit},
    holds::on_items,
    inboxes,
};

const SERIES: BatchId = BatchId(1);

pub(crate) fn add(series: Option<BatchId>, items: &[u8]) -> Command {
    let Command::ProposeDisposal(batch) = propose(items) else { unreachable!() };
    Command::ProposeSeries(ProposeSeries { series, batch })
}

fn row(cluster: &Cluster, number: u64) -> BatchRow {
    disposal::read(&cluster.rows, BatchId(number)).expect("is there")
}

/// How many batches wait after the next one.
fn carry_out(cluster: &mut Cluster) -> u32 {
    let next = CarryOutSeries { series: SERIES, disks: DISKS.to_vec(), replicas: REPLICAS.to_vec() };
    match cluster.by_node(Command::CarryOutSeries(Box::new(next))) {
        Ok(Answer::Changed(waiting)) => waiting,
        other => panic!("{other:?}"),
    }
}

fn keys_gone(number: u64) -> Command {
    let (batch, vkey) = (BatchId(number), "n1+key".to_owned());
    Command::AttestKeys(Box::new(AttestKeys { batch, purged_to: 500, signature: vec![8; 64].into(), vkey }))
}

/// Every disk has followed the order of one batch, and every replica has lost the keys of a batch or the series.
fn attest(cluster: &mut Cluster, followed: u64, purged: u64) {
    let order = row(cluster, followed).execution.expect("is executed").step.seq;
    for (disk, node) in (1..).zip(REPLICAS) {
        for command in [erased(disk, order), keys_gone(purged)] {
            cluster.apply(&Actor::Node(node), &command).expect("is noted");
        }
    }
}

fn pending(cluster: &Cluster, number: u64) -> (u32, u32) {
    let execution = row(cluster, number).execution.expect("is executed");
    (execution.disks_pending, execution.replicas_pending)
}

/// DSP-1, with item 1 in DSP-2 and item 2 in DSP-3.
fn proposed() -> Cluster {
    let mut cluster = expired();
    cluster.done("archivist", add(None, &[1]));
    cluster.done("archivist", add(Some(SERIES), &[2]));
    cluster
}

fn approved() -> Cluster {
    let mut cluster = proposed();
    cluster.pass(7 * DAY);
    cluster.done("legal", approve());
    cluster.done("head", approve());
    cluster
}

#[test]
fn nothing_is_erased_or_handed_over_on_the_approval_of_somebody_who_was_revoked() {
    let revoke = |cluster: &mut Cluster, name: &str| {
        cluster.done("security", RevokePrincipal { principal: id(name), reason: "密钥被盗".to_owned() }.into());
    };
    let mut batch = crate::disposals::approved(&[1]);
    revoke(&mut batch, "head");
    batch.refused("custodian", execute(), Reason::ApprovalMissing);

    let mut series = approved();
    series.done("custodian", execute());
    assert_eq!(carry_out(&mut series), 1);
    revoke(&mut series, "legal");
    assert_eq!((carry_out(&mut series), keeps(&series, 1), keeps(&series, 2)), (0, false, true));
    assert_eq!(row(&series, 3).spared, Some(Reason::ApprovalMissing));

    let mut removal = crate::removals::approved(&[1]);
    revoke(&mut removal, "secrecy");
    let executor = crate::removals::row(&removal).executor;
    removal.refused(executor.as_str(), crate::removals::begin(1), Reason::ApprovalMissing);
    assert!(inboxes::of(&removal, executor.as_str()).entries.iter().any(|entry| entry.kind == Kind::HandOverRemoval));
    let mut signed = crate::removals::signed(&[1]);
    revoke(&mut signed, "head");
    signed.refused(executor.as_str(), crate::removals::execute(), Reason::ApprovalMissing);

    let mut grant = Cluster::with_items();
    let request =
        grant.request("recorder", submit(RequestAct::Copy, &[3], &[("reason", "诉讼"), ("produced-by", "王五")]));
    ["legal", "approver"].into_iter().for_each(|who| _ = grant.approve(who, request));
    revoke(&mut grant, "approver");
    grant.refused("archivist", crate::derived::hand_out(1, request), Reason::GrantEnded);
}

#[test]
fn six_acts_close_every_batch_and_nobody_signs_before_all_is_erased() {
    let mut cluster = approved();
    assert_eq!(carry_out(&mut cluster), 0);
    assert!(keeps(&cluster, 1), "a node executes nothing that no person has");
    cluster.done("custodian", execute());
    assert_eq!(carry_out(&mut cluster), 1);
    assert_eq!((keeps(&cluster, 1), keeps(&cluster, 2)), (false, true));
    let record = cluster.last_record();
    assert_eq!((record.act, &record.stamp.principal), (Act::DisposalExecute, &Some(id("custodian"))));
    assert!(record.facts.contains_key(&Fact::Series));
    cluster.refused("inspector", sign(), Reason::DisposalIncomplete);
    assert_eq!(carry_out(&mut cluster), 0);
    let records = cluster.records.len();
    attest(&mut cluster, 2, 1);
    assert_eq!(pending(&cluster, 1), (2, 0), "a disk that has followed only the first batch is still awaited");
    cluster.refused("inspector", sign(), Reason::DisposalIncomplete);
    attest(&mut cluster, 3, 1);
    assert_eq!(cluster.records.len(), records + 1, "only the refusal is a record");
    cluster.done("inspector", sign());
    cluster.done("unit-head", sign());
    assert!((1..=3).all(|number| row(&cluster, number).state == BatchState::Closed));
    assert_eq!(row(&cluster, 1).execution.expect("is executed").disposed, 2);
}

#[test]
fn a_hold_that_comes_after_the_execution_keeps_what_the_cluster_has_not_reached() {
    let mut cluster = approved();
    cluster.done("custodian", execute());
    cluster.done("legal", on_items("H1", &[1]));
    assert_eq!((carry_out(&mut cluster), carry_out(&mut cluster)), (1, 0));
    assert_eq!((keeps(&cluster, 1), keeps(&cluster, 2)), (true, false));
    assert!(
        row(&cluster, 2).spared.is_some() && !row(&cluster, 2).is_open(),
        "a batch with nothing left holds up no other"
    );
    let sums = row(&cluster, 1).execution.expect("is executed");
    assert_eq!((sums.disposed, sums.dropped), (1, 1));
}

#[test]
fn a_withdrawal_in_the_middle_saves_the_rest_and_frees_it_for_another_proposal() {
    let mut cluster = approved();
    cluster.done("custodian", execute());
    carry_out(&mut cluster);
    cluster.done("legal", withdraw("an appeal"));
    assert_eq!(carry_out(&mut cluster), 0);
    assert_eq!(row(&cluster, 3).state, BatchState::Withdrawn(id("legal"), "an appeal".to_owned()));
    cluster.refused("legal", withdraw("again"), Reason::WrongState);
    cluster.done("archivist", propose(&[2]));
}

#[test]
fn a_batch_of_a_series_can_be_withdrawn_alone_and_takes_no_other_step_alone() {
    let mut cluster = proposed();
    cluster.pass(7 * DAY);
    cluster.refused("legal", Command::ApproveDisposal(ApproveDisposal { batch: BatchId(2) }), Reason::WrongState);
    cluster.done("legal", Command::WithdrawDisposal(WithdrawDisposal { batch: BatchId(2), reason: "no".to_owned() }));
    cluster.done("legal", approve());
    cluster.done("head", approve());
    cluster.done("custodian", execute());
    while carry_out(&mut cluster) > 0 {}
    assert_eq!((keeps(&cluster, 1), keeps(&cluster, 2)), (true, false));
}

#[test]
fn a_later_batch_changes_what_is_signed_and_starts_the_wait_again_and_none_follows_an_approval() {
    let mut cluster = expired();
    cluster.done("archivist", add(None, &[1]));
    let signed = series::assent(&row(&cluster, 1));
    cluster.pass(6 * DAY);
    cluster.done("archivist", add(Some(SERIES), &[2]));
    assert_ne!(series::assent(&row(&cluster, 1)), signed);
    assert_eq!(row(&cluster, 1).not_before, cluster.wall.plus_ms(7 * DAY));
    cluster.pass(200 * DAY);
    cluster.done("legal", approve());
    cluster.refused("archivist", add(Some(SERIES), &[3]), Reason::WrongState);
}

#[test]
fn an_executor_who_disowns_the_execution_stops_the_series() {
    let mut cluster = approved();
    cluster.done("custodian", execute());
    carry_out(&mut cluster);
    let assent = row(&cluster, 1).execution.expect("is executed").step.seq;
    cluster.done("custodian", Command::DisownDecision(DisownDecision { assent, reason: "not I".to_owned() }));
    assert_eq!(carry_out(&mut cluster), 0);
    assert!(keeps(&cluster, 2));
}

#[test]
fn nobody_attests_for_a_series_while_a_batch_may_follow_and_a_disk_that_was_ahead_attests_afterwards() {
    let mut cluster = approved();
    cluster.done("custodian", execute());
    carry_out(&mut cluster);
    let order = row(&cluster, 2).execution.expect("is executed").step.seq;
    cluster.by_node(erased(1, order)).expect("its progress is noted");
    assert_eq!(cluster.by_node(keys_gone(1)).expect_err("is too early").reason, Reason::ReceiptPending);
    cluster.done("legal", withdraw("an appeal"));
    carry_out(&mut cluster);
    assert_eq!(pending(&cluster, 1), (2, 2));
    attest(&mut cluster, 2, 1);
    cluster.done("inspector", sign());
}

#[test]
fn a_series_that_an_upgrade_interrupts_waits_for_the_records_of_its_earlier_batches_too() {
    let mut cluster = approved();
    cluster.done("custodian", execute());
    for version in [5, 6] {
        VERSION.write(&mut cluster.rows, &(), &version);
        carry_out(&mut cluster);
    }
    assert_eq!([1, 2, 3].map(|number| pending(&cluster, number)), [(2, 2), (2, 2), (0, 0)]);
    let last = row(&cluster, 3).execution.expect("is executed").step.seq;
    assert_eq!(cluster.by_node(erased(1, last)).expect_err("skips a receipt").reason, Reason::OutOfOrder);
    attest(&mut cluster, 2, 2);
    assert_eq!(cluster.last_record().act, Act::DisposalAttest);
    cluster.refused("inspector", sign(), Reason::DisposalIncomplete);
    attest(&mut cluster, 3, 1);
    cluster.done("inspector", sign());
}

#[test]
fn an_archive_is_free_of_a_later_disposal_while_a_series_goes_on() {
    // More batches than an archive tells apart come before the disposal, and one comes after it.
    let (mut cluster, numbers) = (Cluster::with_archive(), 10..140);
    numbers.clone().for_each(|number| drop(cluster.done("station", small(number, "U1").into())));
    cluster.pass(200 * DAY);
    cluster.done("archivist", add(None, &[1]));
    numbers.clone().for_each(|number| drop(cluster.done("archivist", add(Some(SERIES), &[number]))));
    let Answer::Disposal(later) = cluster.done("archivist", propose(&[2])) else { panic!("no batch") };
    cluster.pass(7 * DAY);
    for (who, batch) in [("legal", SERIES), ("head", SERIES), ("legal", later.id), ("head", later.id)] {
        cluster.done(who, ApproveDisposal { batch }.into());
    }
    cluster.done("custodian", execute());
    while carry_out(&mut cluster) > 2 {}
    let Command::ExecuteDisposal(usual) = execute() else { unreachable!() };
    cluster.done("custodian", Box::new(disposal::ExecuteDisposal { batch: later.id, ..*usual }).into());
    let order = row(&cluster, later.id.0).execution.expect("is executed").step.seq;
    let unpurged = |cluster: &Cluster| purged::first_unpurged(&cluster.rows, REPLICAS[0]).expect("reads");
    assert!(unpurged(&cluster).is_some_and(|first| first < order));

    attest(&mut cluster, later.id.0, later.id.0);
    assert_eq!(carry_out(&mut cluster), 1);
    let clean = unpurged(&cluster).expect("the series is not attested");
    assert_eq!(clean, RecordSeq(order.0 + 1));
    cluster.by_node(archives::note(cluster.archive().id, ArchiveEvent::Erased(clean))).expect("is noted");
    cluster.done("inspector", disposal::SignDisposal { batch: later.id }.into());
    assert_eq!(cluster.last_record().text(Fact::ArchivesErased), Some("offsite"));
    assert!(cluster.archive().erasures[0].last > order, "the batch after it is not erased yet");
}

#[test]
fn a_lost_disk_that_erases_before_a_supervisor_signs_is_attested_with_the_others() {
    for is_in_time in [true, false] {
        let (mut cluster, disk) = (approved(), DISKS[1].disk);
        cluster.done("custodian", execute());
        while carry_out(&mut cluster) > 0 {}
        for who in ["legal", "head"] {
            cluster.done(who, CloseLost::of(ErasureSite::Disk(disk), "stolen".to_owned()).into());
        }
        let order = row(&cluster, 3).execution.expect("is executed").step.seq;
        for (node, command) in [(0, erased(1, order)), (0, keys_gone(1)), (1, keys_gone(1))] {
            cluster.apply(&Actor::Node(REPLICAS[node]), &command).expect("is noted");
        }
        let open = |cluster: &Cluster| joint::open_to_lost(&cluster.rows, disk).expect("reads");
        let come_back =
            |cluster: &mut Cluster| cluster.apply(&Actor::Node(REPLICAS[1]), &erased(2, order)).expect("is noted");
        assert_eq!((pending(&cluster, 1), open(&cluster)), ((0, 0), vec![SERIES]));
        if is_in_time {
            come_back(&mut cluster);
        }
        cluster.done("inspector", sign());
        let signed = JointAttestationSummary::of(cluster.last_record()).expect("parses").expect("is joint");
        assert_eq!((signed.attested.disks, signed.lost), if is_in_time { (2, 0) } else { (1, 1) });

        let parts = disposal::erasure::all_parts(&cluster.rows, SERIES).expect("reads");
        come_back(&mut cluster);
        assert_eq!(disposal::erasure::all_parts(&cluster.rows, SERIES).expect("reads"), parts, "they stay as signed");
        assert_eq!(open(&cluster), []);
    }
}

#[test]
fn a_closure_ends_when_its_disk_or_replica_attests_although_it_has_missed_no_order() {
    use disposal::erasure::closing;

    let mut cluster = approved();
    cluster.done("custodian", execute());
    while carry_out(&mut cluster) > 0 {}
    let order = row(&cluster, 3).execution.expect("is executed").step.seq;
    // The disk had reported its progress before that order was known to be the last.
    disposal::erasure::DISK_PROGRESS.write(&mut cluster.rows, &DISKS[1].disk, &order);
    let sites = [ErasureSite::Disk(DISKS[1].disk), ErasureSite::Replica(REPLICAS[1])];
    for (who, site) in ["legal", "head"].into_iter().flat_map(|who| sites.map(|site| (who, site))) {
        cluster.done(who, CloseLost::of(site, "stolen".to_owned()).into());
    }
    let closed = |cluster: &Cluster| sites.map(|site| closing::is_closed_member(&cluster.rows, site).expect("reads"));
    assert_eq!(closed(&cluster), [true; 2]);
    for command in [erased(2, order), keys_gone(1)] {
        cluster.apply(&Actor::Node(REPLICAS[1]), &command).expect("is noted");
    }
    assert_eq!(closed(&cluster), [false; 2]);
}
