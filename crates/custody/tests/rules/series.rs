//! A series: many batches under one set of decisions, each item judged when its batch is executed.

use strongroom_custody::{
    Actor, Answer, Command, Fact,
    archive::notes::ArchiveEvent,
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
    disposals::{
        DISKS, REPLICAS, approve_disposal_command, cluster_with_expired_items, execute_disposal_command,
        has_item_and_key, note_erasure_command, propose_disposal_command, sign_disposal_command,
        withdraw_disposal_command,
    },
    fixture::{Cluster, DAY, parse_id, small_original_seal, submit_command},
    holds::hold_on_items,
    inboxes,
};

const SERIES: BatchId = BatchId(1);

pub(crate) fn propose_series_batch_command(series: Option<BatchId>, items: &[u8]) -> Command {
    let Command::ProposeDisposal(batch) = propose_disposal_command(items) else { unreachable!() };
    Command::ProposeSeries(ProposeSeries { series, batch })
}

fn row(cluster: &Cluster, number: u64) -> BatchRow {
    disposal::read_batch(&cluster.rows, BatchId(number)).expect("is there")
}

/// How many batches wait after the next one.
fn carry_out_next_batch(cluster: &mut Cluster) -> u32 {
    let next = CarryOutSeries { series: SERIES, disks: DISKS.to_vec(), replicas: REPLICAS.to_vec() };
    match cluster.apply_as_node(Command::CarryOutSeries(Box::new(next))) {
        Ok(Answer::Changed(waiting)) => waiting,
        other => panic!("{other:?}"),
    }
}

fn attest_keys_erased_command(number: u64) -> Command {
    let (batch, vkey) = (BatchId(number), "n1+key".to_owned());
    Command::AttestKeys(Box::new(AttestKeys { batch, purged_to: 500, signature: vec![8; 64].into(), vkey }))
}

/// Every disk has followed the order of one batch, and every replica has lost the keys of a batch or the series.
fn attest(cluster: &mut Cluster, followed: u64, purged: u64) {
    let order = row(cluster, followed).execution.expect("is executed").step.seq;
    for (disk, node) in (1..).zip(REPLICAS) {
        for command in [note_erasure_command(disk, order), attest_keys_erased_command(purged)] {
            cluster.apply_and_assert_invariants(&Actor::Node(node), &command).expect("is noted");
        }
    }
}

fn pending_disks_and_replicas(cluster: &Cluster, number: u64) -> (u32, u32) {
    let execution = row(cluster, number).execution.expect("is executed");
    (execution.disks_pending, execution.replicas_pending)
}

/// DSP-1, with item 1 in DSP-2 and item 2 in DSP-3.
fn cluster_with_proposed_series() -> Cluster {
    let mut cluster = cluster_with_expired_items();
    cluster.apply_ok("archivist", propose_series_batch_command(None, &[1]));
    cluster.apply_ok("archivist", propose_series_batch_command(Some(SERIES), &[2]));
    cluster
}

fn cluster_with_approved_series() -> Cluster {
    let mut cluster = cluster_with_proposed_series();
    cluster.pass_time_and_tick(7 * DAY);
    cluster.apply_ok("legal", approve_disposal_command());
    cluster.apply_ok("head", approve_disposal_command());
    cluster
}

#[test]
fn nothing_is_erased_or_handed_over_on_the_approval_of_somebody_who_was_revoked() {
    let revoke = |cluster: &mut Cluster, name: &str| {
        cluster
            .apply_ok("security", RevokePrincipal { principal: parse_id(name), reason: "密钥被盗".to_owned() }.into());
    };
    let mut batch = crate::disposals::cluster_with_approved_batch(&[1]);
    revoke(&mut batch, "head");
    batch.assert_refused("custodian", execute_disposal_command(), Reason::ApprovalMissing);

    let mut series = cluster_with_approved_series();
    series.apply_ok("custodian", execute_disposal_command());
    assert_eq!(carry_out_next_batch(&mut series), 1);
    revoke(&mut series, "legal");
    assert_eq!(
        (carry_out_next_batch(&mut series), has_item_and_key(&series, 1), has_item_and_key(&series, 2)),
        (0, false, true)
    );
    assert_eq!(row(&series, 3).spared, Some(Reason::ApprovalMissing));

    let mut removal = crate::removals::cluster_after_approval(&[1]);
    revoke(&mut removal, "secrecy");
    let executor = crate::removals::row(&removal).executor;
    removal.assert_refused(executor.as_str(), crate::removals::begin_session_command(1), Reason::ApprovalMissing);
    assert!(
        inboxes::inbox_of(&removal, executor.as_str()).entries.iter().any(|entry| entry.kind == Kind::HandOverRemoval)
    );
    let mut signed = crate::removals::cluster_after_signature(&[1]);
    revoke(&mut signed, "head");
    signed.assert_refused(executor.as_str(), crate::removals::execute(), Reason::ApprovalMissing);

    let mut grant = Cluster::with_items();
    let request = grant.submit_request(
        "recorder",
        submit_command(RequestAct::Copy, &[3], &[("reason", "诉讼"), ("produced-by", "王五")]),
    );
    ["legal", "approver"].into_iter().for_each(|who| _ = grant.approve(who, request));
    revoke(&mut grant, "approver");
    grant.assert_refused("archivist", crate::derived::copy_out_command(1, request), Reason::GrantEnded);
}

#[test]
fn six_acts_close_every_batch_and_nobody_signs_before_all_is_erased() {
    let mut cluster = cluster_with_approved_series();
    assert_eq!(carry_out_next_batch(&mut cluster), 0);
    assert!(has_item_and_key(&cluster, 1), "a node executes nothing that no person has");
    cluster.apply_ok("custodian", execute_disposal_command());
    assert_eq!(carry_out_next_batch(&mut cluster), 1);
    assert_eq!((has_item_and_key(&cluster, 1), has_item_and_key(&cluster, 2)), (false, true));
    let record = cluster.last_record();
    assert_eq!((record.act, &record.stamp.principal), (Act::DisposalExecute, &Some(parse_id("custodian"))));
    assert!(record.facts.contains_key(&Fact::Series));
    cluster.assert_refused("inspector", sign_disposal_command(), Reason::DisposalIncomplete);
    assert_eq!(carry_out_next_batch(&mut cluster), 0);
    let records = cluster.records.len();
    attest(&mut cluster, 2, 1);
    assert_eq!(
        pending_disks_and_replicas(&cluster, 1),
        (2, 0),
        "a disk that has followed only the first batch is still awaited"
    );
    cluster.assert_refused("inspector", sign_disposal_command(), Reason::DisposalIncomplete);
    attest(&mut cluster, 3, 1);
    assert_eq!(cluster.records.len(), records + 1, "only the refusal is a record");
    cluster.apply_ok("inspector", sign_disposal_command());
    cluster.apply_ok("unit-head", sign_disposal_command());
    assert!((1..=3).all(|number| row(&cluster, number).state == BatchState::Closed));
    assert_eq!(row(&cluster, 1).execution.expect("is executed").disposed, 2);
}

#[test]
fn a_hold_that_comes_after_the_execution_keeps_what_the_cluster_has_not_reached() {
    let mut cluster = cluster_with_approved_series();
    cluster.apply_ok("custodian", execute_disposal_command());
    cluster.apply_ok("legal", hold_on_items("H1", &[1]));
    assert_eq!((carry_out_next_batch(&mut cluster), carry_out_next_batch(&mut cluster)), (1, 0));
    assert_eq!((has_item_and_key(&cluster, 1), has_item_and_key(&cluster, 2)), (true, false));
    assert!(
        row(&cluster, 2).spared.is_some() && !row(&cluster, 2).is_open(),
        "a batch with nothing left holds up no other"
    );
    let sums = row(&cluster, 1).execution.expect("is executed");
    assert_eq!((sums.disposed, sums.dropped), (1, 1));
}

#[test]
fn a_withdrawal_in_the_middle_saves_the_rest_and_frees_it_for_another_proposal() {
    let mut cluster = cluster_with_approved_series();
    cluster.apply_ok("custodian", execute_disposal_command());
    carry_out_next_batch(&mut cluster);
    cluster.apply_ok("legal", withdraw_disposal_command("an appeal"));
    assert_eq!(carry_out_next_batch(&mut cluster), 0);
    assert_eq!(row(&cluster, 3).state, BatchState::Withdrawn(parse_id("legal"), "an appeal".to_owned()));
    cluster.assert_refused("legal", withdraw_disposal_command("again"), Reason::WrongState);
    cluster.apply_ok("archivist", propose_disposal_command(&[2]));
}

#[test]
fn a_batch_of_a_series_can_be_withdrawn_alone_and_takes_no_other_step_alone() {
    let mut cluster = cluster_with_proposed_series();
    cluster.pass_time_and_tick(7 * DAY);
    cluster.assert_refused(
        "legal",
        Command::ApproveDisposal(ApproveDisposal { batch: BatchId(2) }),
        Reason::WrongState,
    );
    cluster
        .apply_ok("legal", Command::WithdrawDisposal(WithdrawDisposal { batch: BatchId(2), reason: "no".to_owned() }));
    cluster.apply_ok("legal", approve_disposal_command());
    cluster.apply_ok("head", approve_disposal_command());
    cluster.apply_ok("custodian", execute_disposal_command());
    while carry_out_next_batch(&mut cluster) > 0 {}
    assert_eq!((has_item_and_key(&cluster, 1), has_item_and_key(&cluster, 2)), (true, false));
}

#[test]
fn a_later_batch_changes_what_is_signed_and_starts_the_wait_again_and_none_follows_an_approval() {
    let mut cluster = cluster_with_expired_items();
    cluster.apply_ok("archivist", propose_series_batch_command(None, &[1]));
    let signed = series::approval_text(&row(&cluster, 1));
    cluster.pass_time_and_tick(6 * DAY);
    cluster.apply_ok("archivist", propose_series_batch_command(Some(SERIES), &[2]));
    assert_ne!(series::approval_text(&row(&cluster, 1)), signed);
    assert_eq!(row(&cluster, 1).not_before, cluster.wall.plus_ms(7 * DAY));
    cluster.pass_time_and_tick(200 * DAY);
    cluster.apply_ok("legal", approve_disposal_command());
    cluster.assert_refused("archivist", propose_series_batch_command(Some(SERIES), &[3]), Reason::WrongState);
}

#[test]
fn an_executor_who_disowns_the_execution_stops_the_series() {
    let mut cluster = cluster_with_approved_series();
    cluster.apply_ok("custodian", execute_disposal_command());
    carry_out_next_batch(&mut cluster);
    let assent = row(&cluster, 1).execution.expect("is executed").step.seq;
    cluster.apply_ok("custodian", Command::DisownDecision(DisownDecision { assent, reason: "not I".to_owned() }));
    assert_eq!(carry_out_next_batch(&mut cluster), 0);
    assert!(has_item_and_key(&cluster, 2));
}

#[test]
fn nobody_attests_for_a_series_while_a_batch_may_follow_and_a_disk_that_was_ahead_attests_afterwards() {
    let mut cluster = cluster_with_approved_series();
    cluster.apply_ok("custodian", execute_disposal_command());
    carry_out_next_batch(&mut cluster);
    let order = row(&cluster, 2).execution.expect("is executed").step.seq;
    cluster.apply_as_node(note_erasure_command(1, order)).expect("its progress is noted");
    assert_eq!(
        cluster.apply_as_node(attest_keys_erased_command(1)).expect_err("is too early").reason,
        Reason::ReceiptPending
    );
    cluster.apply_ok("legal", withdraw_disposal_command("an appeal"));
    carry_out_next_batch(&mut cluster);
    assert_eq!(pending_disks_and_replicas(&cluster, 1), (2, 2));
    attest(&mut cluster, 2, 1);
    cluster.apply_ok("inspector", sign_disposal_command());
}

/// Two of the three batches were executed before the upgrade.
#[test]
fn a_series_that_an_upgrade_interrupts_waits_for_the_records_of_its_earlier_batches_too() {
    let mut cluster = Cluster::stored("rules-5/series");
    carry_out_next_batch(&mut cluster);
    assert_eq!([1, 2, 3].map(|number| pending_disks_and_replicas(&cluster, number)), [(2, 2), (2, 2), (0, 0)]);
    let last = row(&cluster, 3).execution.expect("is executed").step.seq;
    assert_eq!(
        cluster.apply_as_node(note_erasure_command(1, last)).expect_err("skips a receipt").reason,
        Reason::OutOfOrder
    );
    attest(&mut cluster, 2, 2);
    assert_eq!(cluster.last_record().act, Act::DisposalAttest);
    cluster.assert_refused("inspector", sign_disposal_command(), Reason::DisposalIncomplete);
    attest(&mut cluster, 3, 1);
    cluster.apply_ok("inspector", sign_disposal_command());
}

#[test]
fn an_archive_is_free_of_a_later_disposal_while_a_series_goes_on() {
    // More batches than an archive tells apart come before the disposal, and one comes after it.
    let (mut cluster, numbers) = (Cluster::with_archive(), 10..140);
    numbers.clone().for_each(|number| drop(cluster.apply_ok("station", small_original_seal(number, "U1").into())));
    cluster.pass_time_and_tick(200 * DAY);
    cluster.apply_ok("archivist", propose_series_batch_command(None, &[1]));
    numbers
        .clone()
        .for_each(|number| drop(cluster.apply_ok("archivist", propose_series_batch_command(Some(SERIES), &[number]))));
    let Answer::Disposal(later) = cluster.apply_ok("archivist", propose_disposal_command(&[2])) else {
        panic!("no batch")
    };
    cluster.pass_time_and_tick(7 * DAY);
    for (who, batch) in [("legal", SERIES), ("head", SERIES), ("legal", later.id), ("head", later.id)] {
        cluster.apply_ok(who, ApproveDisposal { batch }.into());
    }
    cluster.apply_ok("custodian", execute_disposal_command());
    while carry_out_next_batch(&mut cluster) > 2 {}
    let Command::ExecuteDisposal(usual) = execute_disposal_command() else { unreachable!() };
    cluster.apply_ok("custodian", Box::new(disposal::ExecuteDisposal { batch: later.id, ..*usual }).into());
    let order = row(&cluster, later.id.0).execution.expect("is executed").step.seq;
    let unpurged =
        |cluster: &Cluster| purged::first_record_with_unpurged_keys(&cluster.rows, REPLICAS[0]).expect("reads");
    assert!(unpurged(&cluster).is_some_and(|first| first < order));

    attest(&mut cluster, later.id.0, later.id.0);
    assert_eq!(carry_out_next_batch(&mut cluster), 1);
    let clean = unpurged(&cluster).expect("the series is not attested");
    assert_eq!(clean, RecordSeq(order.0 + 1));
    cluster
        .apply_as_node(archives::note_archive_command(cluster.first_archive().id, ArchiveEvent::Erased(clean)))
        .expect("is noted");
    cluster.apply_ok("inspector", disposal::SignDisposal { batch: later.id }.into());
    assert_eq!(cluster.last_record().fact_as_text(Fact::ArchivesErased), Some("offsite"));
    assert!(cluster.first_archive().erasures[0].last > order, "the batch after it is not erased yet");
}

#[test]
fn a_lost_disk_that_erases_before_a_supervisor_signs_is_attested_with_the_others() {
    for is_in_time in [true, false] {
        let (mut cluster, disk) = (cluster_with_approved_series(), DISKS[1].disk);
        cluster.apply_ok("custodian", execute_disposal_command());
        while carry_out_next_batch(&mut cluster) > 0 {}
        for who in ["legal", "head"] {
            cluster.apply_ok(who, CloseLost::with_unknown_fate(ErasureSite::Disk(disk), "stolen".to_owned()).into());
        }
        let order = row(&cluster, 3).execution.expect("is executed").step.seq;
        for (node, command) in [
            (0, note_erasure_command(1, order)),
            (0, attest_keys_erased_command(1)),
            (1, attest_keys_erased_command(1)),
        ] {
            cluster.apply_and_assert_invariants(&Actor::Node(REPLICAS[node]), &command).expect("is noted");
        }
        let open = |cluster: &Cluster| joint::batches_lost_disk_may_attest(&cluster.rows, disk).expect("reads");
        let come_back = |cluster: &mut Cluster| {
            cluster
                .apply_and_assert_invariants(&Actor::Node(REPLICAS[1]), &note_erasure_command(2, order))
                .expect("is noted")
        };
        assert_eq!((pending_disks_and_replicas(&cluster, 1), open(&cluster)), ((0, 0), vec![SERIES]));
        if is_in_time {
            come_back(&mut cluster);
        }
        cluster.apply_ok("inspector", sign_disposal_command());
        let signed = JointAttestationSummary::from_record(cluster.last_record()).expect("parses").expect("is joint");
        assert_eq!((signed.attested.disks, signed.lost), if is_in_time { (2, 0) } else { (1, 1) });

        let parts = disposal::erasure::read_all_site_rows(&cluster.rows, SERIES).expect("reads");
        come_back(&mut cluster);
        assert_eq!(
            disposal::erasure::read_all_site_rows(&cluster.rows, SERIES).expect("reads"),
            parts,
            "they stay as signed"
        );
        assert_eq!(open(&cluster), []);
    }
}

#[test]
fn a_closure_ends_when_its_disk_or_replica_attests_although_it_has_missed_no_order() {
    use disposal::erasure::closing;

    let mut cluster = cluster_with_approved_series();
    cluster.apply_ok("custodian", execute_disposal_command());
    while carry_out_next_batch(&mut cluster) > 0 {}
    let order = row(&cluster, 3).execution.expect("is executed").step.seq;
    // The disk had reported its progress before that order was known to be the last.
    disposal::erasure::DISK_PROGRESS.write(&mut cluster.rows, &DISKS[1].disk, &order);
    let sites = [ErasureSite::Disk(DISKS[1].disk), ErasureSite::Replica(REPLICAS[1])];
    for (who, site) in ["legal", "head"].into_iter().flat_map(|who| sites.map(|site| (who, site))) {
        cluster.apply_ok(who, CloseLost::with_unknown_fate(site, "stolen".to_owned()).into());
    }
    let closed =
        |cluster: &Cluster| sites.map(|site| closing::is_lost_but_in_cluster(&cluster.rows, site).expect("reads"));
    assert_eq!(closed(&cluster), [true; 2]);
    for command in [note_erasure_command(2, order), attest_keys_erased_command(1)] {
        cluster.apply_and_assert_invariants(&Actor::Node(REPLICAS[1]), &command).expect("is noted");
    }
    assert_eq!(closed(&cluster), [false; 2]);
}
