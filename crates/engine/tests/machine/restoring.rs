//! Most voters are lost, and the cluster begins anew with what one node holds (rule C3).

use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_custody::{
    ingest::upload::{ExpireUploads, ResumeUpload, UPLOADS},
    organisation::{
        restore::{self as rules, RestoreOrder, RestorePlan},
        rotation::{self, ClusterKeyRotationState, NewKeys, ProposeKeys},
    },
    registers::{
        console::ConsoleAddress,
        login::{LOGINS, LoginRow},
    },
};
use strongroom_engine::succession;
use strongroom_machine::{policies, restore};
use strongroom_package::{Receipt, TrustSource, verify_receipt};

use super::*;

/// The number of a key that nobody has from the beginning.
const NEW: u8 = 99;
/// The node that the others are lost to.
const LEFT: NodeId = NodeId(3);

fn kek() -> KeyEncryptionKey {
    KeyEncryptionKey::from_bytes([7; 32])
}

/// A plan for what this cluster holds, which nobody has signed.
fn unsigned_restore_order(cluster: &Cluster) -> RestoreOrder {
    let (rows, before) = (&cluster.rows, cluster.keys.policy());
    let log = restore::derive_log_key(before.origin(), &kek(), "plan-1").expect("a key");
    let policy = restore::policy_for_voters(rows, log.verifier().clone(), &[LEFT]).expect("a policy");
    let TreeHead { size, root } = cluster.tree_head();
    let plan = RestorePlan {
        machines: Vec::new(),
        later_nodes: Vec::new(),
        key: parse_id("plan-1"),
        node: LEFT,
        term: 4,
        index: 99,
        size,
        root,
        known: size + 2,
        voters: vec![LEFT],
        before: *before.fingerprint().as_bytes(),
        policy: policy.to_string(),
        reason: "机房火灾".to_owned(),
        next_term: 9,
    };
    RestoreOrder { plan, signatures: Vec::new(), people: restore::prove_signer_registrations(rows).expect("proved") }
}

fn sign_restore_order(mut order: RestoreOrder, by: &[Role]) -> RestoreOrder {
    let text = order.plan.text_to_sign().render_for_signing(ClusterId::new([9; 16]), &order.plan.key, START);
    order.signatures = by.iter().map(|role| people::sign_text_as_role(*role, &text, START)).collect();
    order
}

/// With an upload that is under way, and everything cosigned.
fn cluster_ready_to_restore() -> Cluster {
    let mut cluster = Cluster::with_items();
    let Command::Custody(strongroom_custody::Command::SealOriginal(SealOriginal { open, .. })) = seal_command(3) else {
        panic!("a seal")
    };
    cluster.expect_success(&actor_of_role(Role::Station), strongroom_custody::Command::OpenUpload(open).into(), None);
    let note = cluster.keys.sign_checkpoint(cluster.tree_head(), 2);
    cluster.apply_signed_checkpoint(note).into_result().expect("published");
    cluster
}

fn dry_run_restore(cluster: &Cluster, order: &RestoreOrder) -> Result<Answer, Refusal> {
    let outcome = Machine.apply(&mut Overlay::new(&cluster.rows), &restore::restore_command(order));
    outcome.expect("reads").into_result()
}

#[test]
fn c3_two_people_begin_a_cluster_anew_and_nobody_else() {
    let cluster = cluster_ready_to_restore();
    let order = unsigned_restore_order(&cluster);
    let both = [Role::Security, Role::Ops];
    let with = |change: fn(&mut RestorePlan)| {
        let mut order = order.clone();
        change(&mut order.plan);
        sign_restore_order(order, &both)
    };
    let mut changed_since = sign_restore_order(order.clone(), &both);
    changed_since.plan.known = 0;
    let mut without_proof = sign_restore_order(order.clone(), &both);
    without_proof.people.clear();
    for (what, order) in [
        ("nobody signed", order.clone()),
        ("one person", sign_restore_order(order.clone(), &[Role::Security])),
        ("one person twice", sign_restore_order(order.clone(), &[Role::Security, Role::Security])),
        ("nobody of security", sign_restore_order(order.clone(), &[Role::Ops])),
        ("somebody who decides about footage", sign_restore_order(order.clone(), &[Role::Security, Role::Head])),
        ("another plan was signed", changed_since),
        ("people whom the voters before did not know", without_proof),
        ("another ledger", with(|plan| plan.root = TreeHash::new([1; 32]))),
        ("another length", with(|plan| plan.size -= 1)),
        ("another policy before", with(|plan| plan.before = [1; 32])),
        ("voters that the policy does not name", with(|plan| plan.voters = vec![LEFT, NodeId(1), NodeId(2)])),
        ("no reason", with(|plan| plan.reason.clear())),
    ] {
        assert!(dry_run_restore(&cluster, &order).is_err(), "{what}");
    }
    let mut by_another = restore::restore_command(&sign_restore_order(order.clone(), &both));
    by_another.actor = Actor::Node(NodeId(1));
    let refused = Machine.apply(&mut Overlay::new(&cluster.rows), &by_another).expect("reads");
    assert!(refused.into_result().is_err(), "a node begins with what it holds itself");
    assert!(dry_run_restore(&cluster, &sign_restore_order(order, &both)).is_ok());
}

#[test]
fn a_restore_gives_earlier_rows_todays_rules_and_stops_at_later_ones() {
    use strongroom_machine::rules::{CURRENT, stored_version};
    let mut cluster = cluster_ready_to_restore();
    let unsigned = unsigned_restore_order(&cluster);
    let order = restore::restore_command(&sign_restore_order(unsigned.clone(), &[Role::Ops, Role::Security]));
    VERSION.write(&mut cluster.rows, &(), &(CURRENT + 1));
    Machine.apply(&mut cluster.rows, &order).expect_err("it stops");

    VERSION.write(&mut cluster.rows, &(), &(CURRENT - 1));
    for (command, is_done, version) in
        [(restore::restore_command(&unsigned), false, CURRENT - 1), (order, true, CURRENT)]
    {
        let mut rows = Overlay::new(&cluster.rows);
        let outcome = Machine.apply(&mut rows, &command).expect("reads").into_result();
        assert_eq!((outcome.is_ok(), stored_version(&rows).expect("reads")), (is_done, version));
    }
}

#[test]
fn a_login_does_not_come_back_with_restored_rows() {
    let (mut cluster, key) = (cluster_ready_to_restore(), people::numbered_key_hash(NEW));
    let console = ConsoleAddress { principal: parse_id("console"), origin: "https://jlzx.example".to_owned() };
    LOGINS.write(
        &mut cluster.rows,
        &key,
        &LoginRow { console, console_key: key, passkey: key, at: START, is_closed: false, signed_on: None },
    );
    let order = sign_restore_order(unsigned_restore_order(&cluster), &[Role::Ops, Role::Security]);
    recording::record_command(&cluster.rows, recording::Rules::Machine, || encode(&restore::restore_command(&order)));
    Machine.apply(&mut cluster.rows, &restore::restore_command(&order)).expect("reads").into_result().expect("granted");
    assert_eq!(LOGINS.read(&cluster.rows, &key).expect("reads"), None);
}

#[test]
fn c4_a_certificate_quarantines_only_what_a_restore_has_brought_back() {
    use strongroom_custody::{
        keeping::standing::{self, AllowedReaders, ItemStatus},
        organisation::erased::{ErasureEvidence, QuarantineErased},
    };
    let mut cluster = cluster_ready_to_restore();
    let shown = |cluster: &mut Cluster| {
        let shown_by = ErasureEvidence::Removal(strongroom_types::RemovalId(1));
        let command = strongroom_custody::Command::from(QuarantineErased { items: vec![item(1), item(9)], shown_by });
        cluster.expect_success(&actor_of_role(Role::Legal), command.into(), None);
        let is_secret = matches!(
            standing::item_status(&cluster.rows, item(1)),
            Ok(Some(ItemStatus::Stored(AllowedReaders::Secret(_))))
        );
        [ITEMS.read(&cluster.rows, &item(1)).expect("reads").expect("sealed").was_erased_before_restore(), is_secret]
    };
    assert_eq!(shown(&mut self::cluster_ready_to_restore()), [false; 2]);
    let order = sign_restore_order(unsigned_restore_order(&cluster), &[Role::Ops, Role::Security]);
    Machine.apply(&mut cluster.rows, &restore::restore_command(&order)).expect("reads").into_result().expect("granted");
    assert_eq!(shown(&mut cluster), [true; 2]);

    let Command::Custody(strongroom_custody::Command::SealOriginal(mut again)) = seal_command(1) else {
        panic!("a seal")
    };
    again.open.item = item(9);
    again.open.description.labels.insert("place".to_owned(), "南门".to_owned());
    cluster.expect_success(
        &actor_of_role(Role::Station),
        strongroom_custody::Command::SealOriginal(again).into(),
        None,
    );
    let copy = ITEMS.read(&cluster.rows, &item(9)).expect("reads").expect("sealed");
    assert!(copy.quarantined && copy.has_returned_after_disposal(), "another copy waits in quarantine too");

    for number in [1, 9] {
        for role in [Role::Custodian, Role::UnitHead] {
            let release =
                strongroom_custody::command::ReleaseQuarantine { item: item(number), reason: "keep".to_owned() };
            cluster.expect_success(&actor_of_role(role), strongroom_custody::Command::from(release).into(), None);
        }
        let fields = BTreeMap::from([("reason".to_owned(), "review".to_owned())]);
        let submit = SubmitRequest { act: RequestAct::Copy, items: vec![item(number)], fields };
        let submit = strongroom_custody::Command::SubmitRequest(submit);
        let refusal = cluster.expect_refusal(&actor_of_role(Role::Legal), submit.into(), None, Reason::Restricted);
        assert!(refusal.message.render_english().contains("under RMV-1"), "{refusal:?}");
    }
}

/// Whoever registers people could draw up the second one.
#[test]
fn c3_whom_a_security_officer_has_just_given_a_key_begins_nothing_anew() {
    let mut cluster = cluster_ready_to_restore();
    let new = strongroom_custody::organisation::register::RotatePrincipal {
        principal: parse_id(Role::Ops.name()),
        key: people::numbered_key_hash(NEW),
    };
    let new = strongroom_custody::Command::RotatePrincipal(new);
    cluster.expect_success(&actor_of_role(Role::Security), new.into(), None);
    let note = cluster.keys.sign_checkpoint(cluster.tree_head(), 2);
    cluster.apply_signed_checkpoint(note).into_result().expect("published");
    let mut order = unsigned_restore_order(&cluster);
    let both = |order: &RestoreOrder, days: i64| {
        let at = START.plus_ms(days * 24 * 3600 * 1000);
        let text = order.plan.text_to_sign().render_for_signing(ClusterId::new([9; 16]), &order.plan.key, at);
        vec![people::sign_text_as_role(Role::Security, &text, at), people::sign_with_numbered_key(NEW, &text, at)]
    };
    order.signatures = both(&order, 29);
    let refusal = dry_run_restore(&cluster, &order).expect_err("the key is new");
    assert!(refusal.message.render_english().contains("less than 30 days"), "{refusal:?}");
    order.signatures = both(&order, 31);
    assert!(dry_run_restore(&cluster, &order).is_ok());
}

#[test]
fn c3_disks_receipts_and_nodes_follow_and_nothing_unknown_is_debris() {
    let mut cluster = cluster_ready_to_restore();
    let first = cluster.keys.policy();
    let order = sign_restore_order(unsigned_restore_order(&cluster), &[Role::Ops, Role::Security]);
    let epoch = UPLOADS.read(&cluster.rows, &item(3)).expect("reads").expect("under way").epoch;
    Machine.apply(&mut cluster.rows, &restore::restore_command(&order)).expect("reads").into_result().expect("granted");

    // The discontinuity says who decided, and what is missing.
    let record = cluster.record(RecordSeq(order.plan.size));
    assert_eq!((record.act, record.fact_as_number(Fact::RecordsMissing)), (Act::ClusterRestore, Some(2)));
    assert_eq!(record.fact_as_text(Fact::DecidedBy), Some("ops security"));
    assert_eq!(topology::read::voters(&cluster.rows).expect("reads"), [LEFT]);
    assert_eq!(rules::list_set_aside_nodes(&cluster.rows).expect("reads"), [NodeId(1), NodeId(2)].into());

    // Whoever knows the genesis alone is led to the voters of now, before these have cosigned anything.
    let next = Policy::parse_canonical(&order.plan.policy).expect("a policy");
    let shown = succession::policy_changes(&cluster.rows).expect("proved");
    assert_eq!(succession::verify_to_latest_policy(first.clone(), shown.clone()).expect("follows"), next);
    let mut forged = shown;
    forged[0].next = first.to_string();
    assert!(succession::verify_to_latest_policy(first.clone(), forged).is_err());

    // The voters of before cosign nothing any more. Those of now do, and a receipt leads from the old policy to them.
    let old = cluster.keys.sign_checkpoint(cluster.tree_head(), 3);
    assert!(cluster.apply_signed_checkpoint(old).into_result().is_err());
    let log = restore::derive_log_key(first.origin(), &kek(), "plan-1").expect("a key");
    let note = log.sign(cluster.tree_head()).expect("signs");
    let cosignature = cluster.keys.voters[2].cosign(note.checkpoint(), START).expect("cosigns");
    let note = note.with_cosignature(cosignature).expect("joins").to_bytes();
    cluster.apply_signed_checkpoint(note).into_result().expect("published");
    let checkpoint = CHECKPOINT.read(&cluster.rows, &()).expect("reads").expect("published");
    let seq = ITEMS.read(&cluster.rows, &item(1)).expect("reads").expect("sealed").seq;
    let proved = proved_record(&cluster.rows, seq, checkpoint.size, &checkpoint.note).expect("proved");
    let chain = policies::change_proofs(&cluster.rows, checkpoint.size).expect("proved");
    let receipt = Receipt::issue(proved, chain, &CustodyRecordParser).expect("a receipt").to_bytes();
    let verdict = verify_receipt(&receipt, None, Some(&first.to_string()), &CustodyRecordParser).expect("verifies");
    assert_eq!(verdict.trust, TrustSource::Trusted { policy: first.fingerprint(), voter_changes: 1 });

    // What lost streams left of an upload may be all there is of it: it never expires, and goes on under an epoch that none of them had.
    let Answer::Custody(strongroom_custody::Answer::UploadResumed(resumed)) = cluster.expect_success(
        &actor_of_role(Role::Station),
        strongroom_custody::Command::ResumeUpload(ResumeUpload { item: item(3), gateway: LEFT }).into(),
        None,
    ) else {
        panic!("resumed")
    };
    assert!(resumed.0 > epoch.0 + 60_000, "{resumed:?} after {epoch:?}");
    cluster.pass_time(8 * DAY);
    let expire = strongroom_custody::Command::ExpireUploads(ExpireUploads { limit: 9 });
    let answer = cluster.expect_success(&Actor::Node(LEFT), expire.into(), None);
    assert_eq!(answer, Answer::Custody(strongroom_custody::Answer::Expired(0)));
    assert!(UPLOADS.read(&cluster.rows, &item(3)).expect("reads").is_some());

    // A former voter comes back once it has begun without its old metadata.
    let back = |node| strongroom_custody::Command::ReturnNode(rules::ReturnNode { node }).into();
    cluster.expect_refusal(&actor_of_role(Role::Ops), back(NodeId(1)), None, Reason::RoleNotAllowed);
    cluster.expect_success(&Actor::Node(LEFT), back(NodeId(1)), None);
    assert_eq!(rules::list_set_aside_nodes(&cluster.rows).expect("reads"), [NodeId(2)].into());
    cluster.expect_refusal(&Actor::Node(LEFT), back(NodeId(1)), None, Reason::NotFound);
}

/// It may have been withdrawn since, and its recovery shares destroyed.
#[test]
fn c3_a_restore_ends_a_rotation_that_waited() {
    let mut cluster = cluster_ready_to_restore();
    let keys = NewKeys { kek: [1; 8], log: *cluster.keys.voters[0].verifier().public_key_bytes() };
    let propose = ProposeKeys { keys, reason: "a share was seen".to_owned() };
    cluster.expect_success(&actor_of_role(Role::Ops), strongroom_custody::Command::from(propose).into(), None);
    let order = sign_restore_order(unsigned_restore_order(&cluster), &[Role::Security, Role::Ops]);
    Machine
        .apply(&mut cluster.rows, &restore::restore_command(&order))
        .expect("reads")
        .into_result()
        .expect("begins anew");
    assert_eq!(
        rotation::newest_rotation(&cluster.rows).expect("reads").map(|row| row.state),
        Some(ClusterKeyRotationState::Withdrawn)
    );
}
