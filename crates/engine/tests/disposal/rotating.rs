//! The keys of voters are rotated through the replicated machine, with a voter that lies, and items that come and go meanwhile.

use strongroom_codec::{
    seal::ItemKey,
    wrap::{self, KeyEncryptionKey, WrappedKey},
};
use strongroom_custody::{
    Command as Custody,
    ingest::upload::OpenUpload,
    item::ITEM_KEYS,
    organisation::rotation::{
        self as rules, ApproveKeys, ClusterKeyRotationState, CurrentKeyFacts, ProposeKeys, Rewrap, RotationWork,
        SignedRotationStep, StepKeys, WithdrawKeys,
    },
};
use strongroom_engine::succession;
use strongroom_ledger::LogKey;
use strongroom_machine::{
    key_ring::{self, KeyRing},
    policies,
    rotation::{self, BATCH_ITEMS},
};
use strongroom_types::{ItemId, NodeId, Reason, RecordSeq, Role, rows::encode};

use super::{Command, World, item, open_upload_command, recorded_seq};

const KEY: [u8; 32] = [7; 32];

fn kek(number: u8) -> KeyEncryptionKey {
    KeyEncryptionKey::from_bytes([number; 32])
}

/// Of a voter of a cluster that began with key 1.
fn ring_with_two_keys() -> KeyRing {
    let ring = KeyRing::new(kek(1));
    ring.add(kek(2));
    ring
}

fn encoded_wrapped_key(by: u8, item: ItemId) -> Vec<u8> {
    encode(&wrap::wrap_deterministically(&kek(by), item, &ItemKey::from_bytes(KEY)))
}

impl World {
    fn propose_keys(&mut self, number: u8) -> RecordSeq {
        let propose = ProposeKeys { keys: key_ring::public_identifiers(&kek(number)), reason: "a test".to_owned() };
        recorded_seq(self.apply_as_role(Role::Ops, propose.into()).expect("proposes"))
    }

    fn approve_keys(&mut self, rotation: RecordSeq) {
        self.apply_as_role(Role::Security, ApproveKeys { rotation }.into()).expect("approves");
    }

    fn next_step(&self) -> Option<SignedRotationStep> {
        rotation::next_step(&self.rows, &ring_with_two_keys()).expect("has the keys")
    }

    fn take_step(&mut self, step: &SignedRotationStep, signers: &[usize]) -> Result<(), Reason> {
        let sign =
            |voter: &usize| self.voters[*voter].sign_statement(&rotation::statement_to_sign(step)).to_vec().into();
        // What the proposer fills in counts for nothing.
        let now = CurrentKeyFacts { wrapped: vec![(item(1), vec![0].into())], ..CurrentKeyFacts::default() };
        let command = StepKeys { step: step.clone(), signatures: signers.iter().map(sign).collect(), now };
        self.apply_as_node(1, Custody::StepKeys(Box::new(command))).map(|_| ()).map_err(|refusal| refusal.reason)
    }

    /// Key 2 is in force, and these items are still under key 1.
    fn in_mid_rotation(items: &[ItemId]) -> Self {
        let mut world = Self::new();
        items.iter().for_each(|item| ITEM_KEYS.write(&mut world.rows, item, &encoded_wrapped_key(1, *item).into()));
        let rotation = world.propose_keys(2);
        world.approve_keys(rotation);
        world.take_step(&world.next_step().expect("is due"), &[0, 1]).expect("changes");
        assert_eq!(world.next_step(), None, "the policy before has to take a checkpoint of it first");
        world.publish_checkpoint();
        world
    }

    fn wrapped_key_of(&self, item: ItemId) -> WrappedKey {
        minicbor::decode(&ITEM_KEYS.read(&self.rows, &item).expect("reads").expect("is there")).expect("decodes")
    }
}

#[test]
fn the_newest_key_alone_opens_every_item_after_each_batch() {
    let items: Vec<_> = (0..2 * BATCH_ITEMS as u128 + 7).map(|number| ItemId::new(number.to_be_bytes())).collect();
    let mut world = World::in_mid_rotation(&items);
    let (newest, mut batches) = (KeyRing::new(kek(2)), 0);
    while let Some(step) = world.next_step() {
        for item in &items {
            assert_eq!(
                newest.unwrap_item_key(&world.rows, *item, &world.wrapped_key_of(*item)).expect("opens").expose(),
                &KEY
            );
        }
        assert_eq!(
            rotation::statement_if_step_matches_own(&world.rows, &newest, &step),
            Ok(rotation::statement_to_sign(&step))
        );
        world.take_step(&step, &[1, 2]).expect("wraps anew");
        assert_eq!(world.take_step(&step, &[1, 2]), Err(Reason::WrongState), "a step is taken once");
        batches += 1;
    }
    for item in &items {
        assert_eq!(wrap::unwrap(&kek(2), *item, &world.wrapped_key_of(*item)).expect("opens").expose(), &KEY);
    }
    let done = rules::newest_rotation(&world.rows).expect("reads").expect("is there");
    // The two items that every world begins with have no real keys.
    assert_eq!(
        (batches, done.state, done.wrapped_count, done.damaged_count),
        (3, ClusterKeyRotationState::Finished, items.len() as u64, 2)
    );

    let back = world.propose_keys(1);
    world.approve_keys(back);
    assert_eq!(
        rotation::next_step(&world.rows, &ring_with_two_keys()).expect_err("it was in force before").reason,
        Reason::WrongState
    );
}

#[test]
fn one_voter_that_lies_changes_no_item_key() {
    let mut world = World::in_mid_rotation(&[item(1), item(2)]);
    let step = world.next_step().expect("is due");
    let RotationWork::Rewrap(batch) = &step.work else { panic!("{step:?}") };
    let other = encode(&wrap::wrap_deterministically(&kek(2), item(1), &ItemKey::from_bytes([8; 32])));
    let other = (item(1), wrap::xor_mask_row(&encoded_wrapped_key(1, item(1)), kek(2).id(), &other).into());
    for (what, masked) in
        [("another key", vec![other, batch.masked[1].clone()]), ("one left out", batch.masked[1..].to_vec())]
    {
        let lie = SignedRotationStep { work: RotationWork::Rewrap(Rewrap { masked, ..batch.clone() }), ..step.clone() };
        rotation::statement_if_step_matches_own(&world.rows, &ring_with_two_keys(), &lie).expect_err(what);
        assert_eq!(world.take_step(&lie, &[0, 0, 0]), Err(Reason::RoleNotAllowed), "{what}");
    }
    assert_eq!(encode(&world.wrapped_key_of(item(1))), encoded_wrapped_key(1, item(1)));
}

#[test]
fn keys_come_into_force_only_as_two_people_decided_and_most_voters_signed() {
    let mut world = World::new();
    let (rotation, keys) = (world.propose_keys(2), key_ring::public_identifiers(&kek(2)));
    let change = |before| SignedRotationStep {
        rotation,
        keys,
        work: RotationWork::Change(encode(&wrap::wrap_kek(&kek(2), &kek(before))).into()),
    };
    let given = |world: &World, node| rotation::keys_node_should_hold(&world.rows, NodeId(node)).expect("reads");
    assert_eq!((world.take_step(&change(1), &[0, 1, 2]), given(&world, 2)), (Err(Reason::WrongState), vec![]));
    world.approve_keys(rotation);
    assert_eq!(world.next_step(), Some(change(1)));
    assert_eq!(world.take_step(&change(1), &[0]), Err(Reason::RoleNotAllowed));
    rotation::statement_if_step_matches_own(&world.rows, &KeyRing::new(kek(1)), &change(1))
        .expect_err("it does not hold the key");
    rotation::statement_if_step_matches_own(&world.rows, &ring_with_two_keys(), &change(9))
        .expect_err("the key before would be lost");

    world.replace_first_voter();
    assert_eq!((given(&world, 1), given(&world, 4)), (vec![], vec![keys]), "who lost the vote gets nothing");
    assert_eq!(world.take_step(&change(1), &[1, 2]), Err(Reason::OutOfOrder), "one change of the policy at a time");
    world.apply_as_node(2, Command::PublishCheckpoint(world.checkpoint_cosigned_by(&[1, 2]).into())).expect("settles");
    world.apply_as_role(Role::Ops, WithdrawKeys { rotation, reason: "a test".to_owned() }.into()).expect("withdraws");
    assert_eq!(world.take_step(&change(1), &[1, 2]), Err(Reason::WrongState));
}

#[test]
fn the_old_keys_sign_and_wrap_nothing_more() {
    let mut world = World::in_mid_rotation(&[]);
    let upload = |by| {
        Custody::OpenUpload(OpenUpload {
            wrapped_key: encoded_wrapped_key(by, item(3)).into(),
            ..open_upload_command(3)
        })
    };
    assert_eq!(
        world.apply_as_role(Role::Station, upload(1)).expect_err("is asked to try again").reason,
        Reason::NoLeader
    );
    world.apply_as_role(Role::Station, upload(2)).expect("opens");
    world
        .apply_as_node(1, Command::PublishCheckpoint(world.checkpoint_cosigned_by(&[0, 1, 2]).into()))
        .expect_err("by the old key");
    let first = world.policy();
    world.log = LogKey::from_seed(first.origin().clone(), key_ring::log_seed(&kek(2))).expect("a key");
    world.publish_checkpoint();
    assert_eq!(policies::current_policy_text(&world.rows).expect("reads"), Some(world.policy().to_string()));
    assert_eq!(
        succession::verify_to_latest_policy(first, succession::policy_changes(&world.rows).expect("reads"))
            .expect("leads"),
        world.policy()
    );
}

#[test]
fn a_key_that_is_disposed_of_during_its_batch_is_neither_in_the_rows_nor_in_the_log() {
    let mut world = World::in_mid_rotation(&[item(1), item(2)]);
    let step = world.next_step().expect("is due");
    world.propose_and_execute_disposal();
    world.take_step(&step, &[0, 1]).expect("goes on");
    assert_eq!(ITEM_KEYS.read(&world.rows, &item(1)).expect("reads"), None);
    let new = encoded_wrapped_key(2, item(1));
    assert!(!encode(&step).windows(16).any(|bytes| new.ends_with(bytes)));
}
