//! Witnesses enter and leave the policy, and what nodes say of them, of time-stamps and of SM3 is checked
//! (`docs/dev/design/ledger.md`).

use strongroom_custody::{
    item::sm3::{self, NoteSm3},
    registers::{
        time_stamps::{StampCheckpoint, TimeAuthority},
        witnesses::{self, NoteWitness, SetWitness, WitnessStatus},
    },
};
use strongroom_engine::succession;
use strongroom_ledger::SignedCheckpoint;
use strongroom_machine::{policies, witnesses::best_covering_checkpoint};

use super::*;

const N1: Actor = Actor::Node(NodeId(1));

fn witness_key(name: &str, seed: u8) -> CosignerKey {
    CosignerKey::from_seed(parse_id(name), [seed; 32].into()).expect("a key")
}

/// With a policy that a lying node has put in.
fn set_witness_command(witness: &CosignerKey, url: &str) -> Command {
    let (key, policy) = (witness.verifier().to_string(), Some(Keys::new(70).policy().to_string()));
    let set = SetWitness { key, url: url.to_owned(), reason: "agreed".to_owned(), policy, impossible: None };
    Command::Custody(Box::new(set).into())
}

fn checkpoint_cosigned_by_witness(cluster: &Cluster, witness: &CosignerKey, voters: usize) -> Vec<u8> {
    let signed =
        SignedCheckpoint::parse_canonical(&cluster.keys.sign_checkpoint(cluster.tree_head(), voters)).expect("reads");
    let line = witness.cosign(signed.checkpoint(), START).expect("cosigns");
    signed.with_cosignature(line).expect("joins").to_bytes()
}

#[test]
fn a_witness_counts_after_the_voters_have_cosigned_its_step_and_never_in_place_of_a_voter() {
    let (mut cluster, security, w1) = (Cluster::new(), actor_of_role(Role::Security), witness_key("w1", 50));
    let note = |standing| Command::Custody(NoteWitness { key: w1.verifier().to_string(), standing, seen: 0 }.into());
    let takes = |cluster: &mut Cluster, witness: &CosignerKey, voters| {
        cluster.apply_signed_checkpoint(checkpoint_cosigned_by_witness(cluster, witness, voters)).into_result().is_ok()
    };
    let settle =
        |cluster: &mut Cluster| cluster.apply_signed_checkpoint(cluster.keys.sign_checkpoint(cluster.tree_head(), 2));
    let best = |cluster: &Cluster| {
        best_covering_checkpoint(&cluster.rows, cluster.ledger_size()).expect("reads").expect("one").note.to_vec()
    };
    let followed = |cluster: &Cluster| {
        succession::verify_to_latest_policy(
            cluster.keys.policy(),
            succession::policy_changes(&cluster.rows).expect("reads"),
        )
        .expect("leads")
    };
    let like_a_node = witness_key(&format!("{}/n7", cluster.keys.policy().origin()), 50);
    let key_of_a_voter = witness_key("w2", 2);
    for wrong in [
        set_witness_command(&like_a_node, "http://w"),
        set_witness_command(&key_of_a_voter, "http://w"),
        set_witness_command(&w1, "http://a:b@w"),
    ] {
        cluster.expect_refusal(&security, wrong, None, Reason::InvalidArgument);
    }
    cluster.expect_success(&security, set_witness_command(&w1, "http://w"), None);
    cluster.expect_refusal(
        &security,
        set_witness_command(&witness_key("w2", 51), "http://w"),
        None,
        Reason::ReceiptPending,
    );
    assert!(!takes(&mut cluster, &w1, 2));
    settle(&mut cluster);
    assert_eq!(Ok(followed(&cluster)), cluster.keys.policy().with_witnesses(vec![w1.verifier().clone()]));
    assert!(takes(&mut cluster, &w1, 2));
    assert_eq!(
        best(&cluster),
        cluster.keys.sign_checkpoint(cluster.tree_head(), 2),
        "this size is proved under the policy before"
    );

    cluster.expect_refusal(&N1, note(WitnessStatus::Gone), None, Reason::WrongState);
    cluster.expect_refusal(&Actor::Node(NodeId(9)), note(WitnessStatus::Forked), None, Reason::RoleNotAllowed);
    cluster.expect_success(&security, set_witness_command(&w1, "http://moved"), None);
    settle(&mut cluster);
    assert_eq!(policies::effective_change_count(&cluster.rows).expect("reads"), 1);
    assert!(!takes(&mut cluster, &w1, 1) && !takes(&mut cluster, &witness_key("w1", 51), 2));
    assert!(takes(&mut cluster, &w1, 2));
    assert_eq!(best(&cluster), checkpoint_cosigned_by_witness(&cluster, &w1, 2));

    cluster.expect_success(&security, set_witness_command(&w1, ""), None);
    settle(&mut cluster);
    cluster.expect_success(&N1, note(WitnessStatus::Gone), None);
    assert!(!takes(&mut cluster, &w1, 2) && witnesses::read_all(&cluster.rows).expect("reads").is_empty());
    assert_eq!(followed(&cluster), cluster.keys.policy());
}

#[test]
fn an_sm3_digest_is_recorded_once_by_a_voter_and_only_where_the_profile_asks() {
    let mut cluster = Cluster::with_items();
    let mut profile = PROFILES.read(&cluster.rows, &(parse_id("dev"), 1)).expect("reads").expect("a profile");
    profile.profile.sm3 = Some(Default::default());
    PROFILES.write(&mut cluster.rows, &(parse_id("dev"), 1), &profile);
    cluster.expect_success(&actor_of_role(Role::Station), seal_command(3), None);
    let note = |number, byte| Command::Custody(NoteSm3 { item: item(number), digest: [byte; 32] }.into());
    cluster.expect_refusal(&N1, note(1, 7), None, Reason::WrongState);
    cluster.expect_refusal(&Actor::Node(NodeId(9)), note(3, 7), None, Reason::RoleNotAllowed);
    cluster.expect_success(&N1, note(3, 7), None);
    cluster.expect_refusal(&N1, note(3, 8), None, Reason::WrongState);
    let row = sm3::recorded_digest(&cluster.rows, item(3)).expect("reads").expect("a digest");
    assert_eq!((row.digest, cluster.record(row.seq).fact_as_bytes(Fact::Sm3)), ([7; 32], Some(&[7; 32][..])));
    assert_eq!(sm3::next_queued_item(&cluster.rows, None).expect("reads"), None);
}

#[test]
fn a_time_stamp_is_due_from_midnight_in_beijing_and_none_is_taken_without_an_authority() {
    // START is at 09:30.
    let midnight = START.plus_ms(DAY - 570 * 60_000);
    let authority = TimeAuthority { url: String::new(), certificate: String::new(), stamped_at: Some(START) };
    assert!(!authority.is_stamp_due(midnight.plus_ms(-1)) && authority.is_stamp_due(midnight));
    let stamp = StampCheckpoint { checkpoint: vec![1].into(), reply: vec![2].into(), size: 1, time: START };
    Cluster::new().expect_refusal(&N1, Command::Custody(stamp.into()), None, Reason::NotFound);
}
