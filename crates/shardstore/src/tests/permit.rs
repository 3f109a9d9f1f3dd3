//! Permits: the proofs that let a disk erase, and everything that it refuses.

use strongroom_ledger::{ConsistencyProof, TreeHead, VerifyError};
use strongroom_record::{
    Fact,
    permit::{NoPermit, PermitKind},
};
use strongroom_types::{EraseList, EraseTarget, RecordSeq, TreeHash};

use super::{voters::Ledger, *};
use crate::{PermitError, PermitProof, PutError, TrustError};

fn erase_list_for_items(items: &[u8]) -> EraseList {
    EraseList::new(items.iter().map(|n| EraseTarget::Item(shard_address(*n, 0).item))).expect("a list")
}

/// A disk that trusts the ledger's voters and holds shards of items 1 to 3.
async fn open_pinned_disk_with_shards(lab: &Lab) -> Disk {
    let disk = lab.open_disk();
    disk.pin_policy(&voters::default_ledger_policy()).expect("pins");
    put_one_by_one(&disk, &[sample_shard(1, 8000), sample_shard(2, 8000), sample_shard(3, 8000)]).await;
    disk
}

fn append_executed_disposal(ledger: &mut Ledger, items: &[u8]) -> (RecordSeq, EraseList) {
    let list = erase_list_for_items(items);
    let record = ledger.executed_disposal_record(&list);
    (ledger.append(record.to_bytes()), list)
}

#[tokio::test]
async fn a_committed_disposal_is_erased_and_nothing_else() {
    let lab = Lab::new();
    let disk = open_pinned_disk_with_shards(&lab).await;
    let mut ledger = Ledger::new();
    let (seq, list) = append_executed_disposal(&mut ledger, &[1, 3]);
    let permit =
        disk.verify_permit_and_advance_trust(&ledger.permit_proof(seq, &list, TreeHead::EMPTY)).expect("verifies");
    assert_eq!(permit.disk(), Some(DISK));
    assert_eq!(disk.newest_checkpoint(), Ok(ledger.head()));
    assert_eq!(disk.erase(&permit).await.expect("erases").shards, 2);
    for gone in [1, 3] {
        assert!(matches!(disk.get(&shard_address(gone, 0)).await, Err(GetError::Erased { .. })));
        assert!(matches!(disk.put(sample_shard(gone, 8000)).await, Err(PutError::Erased { .. })));
    }
    assert_holds(&disk, &[sample_shard(2, 8000)]).await;

    // The same permit again does nothing, also after a restart and under a newer checkpoint.
    ledger.append(b"later".to_vec());
    let again = disk
        .verify_permit_and_advance_trust(&ledger.permit_proof(seq, &list, disk.newest_checkpoint().expect("is pinned")))
        .expect("verifies");
    assert_eq!(disk.erase(&again).await.expect("erases").shards, 0);
    disk.shutdown().await;
    drop(disk);
    let disk = lab.open_disk();
    assert_eq!(disk.newest_checkpoint(), Ok(ledger.head()), "what it has verified outlives a restart");
    let again =
        disk.verify_permit_and_advance_trust(&ledger.permit_proof(seq, &list, ledger.head())).expect("verifies");
    assert_eq!(disk.erase(&again).await.expect("erases").shards, 0);
    assert_holds(&disk, &[sample_shard(2, 8000)]).await;
}

/// Submits a tampered proof, and checks that the disk refuses it and is unchanged.
async fn assert_tampered_proof_refused(
    why: &str,
    spoil: impl FnOnce(&mut Ledger, PermitProof) -> PermitProof,
) -> PermitError {
    let lab = Lab::new();
    let disk = open_pinned_disk_with_shards(&lab).await;
    let mut ledger = Ledger::new();
    let (seq, list) = append_executed_disposal(&mut ledger, &[1]);
    let good = ledger.permit_proof(seq, &list, TreeHead::EMPTY);
    let bad = spoil(&mut ledger, good.clone());
    let error = disk.verify_permit_and_advance_trust(&bad).expect_err(why);
    assert_eq!(disk.newest_checkpoint(), Ok(TreeHead::EMPTY), "{why}: nothing was verified");
    assert_holds(&disk, &[sample_shard(1, 8000), sample_shard(2, 8000), sample_shard(3, 8000)]).await;
    disk.verify_permit_and_advance_trust(&good).expect("the good one verifies");
    error
}

#[tokio::test]
async fn a_permit_for_other_items_is_refused() {
    for items in [&[2][..], &[1, 2], &[2, 3]] {
        let other = erase_list_for_items(items);
        let error = assert_tampered_proof_refused("other items", |_, good| PermitProof { list: other, ..good }).await;
        assert!(matches!(error, PermitError::OtherList { .. }), "{error:?}");
    }
}

#[tokio::test]
async fn a_record_that_permits_nothing_is_refused() {
    let error = assert_tampered_proof_refused("a refusal", |ledger, _| {
        let list = erase_list_for_items(&[1]);
        let seq = ledger.append(ledger.refused_disposal_record(&list).to_bytes());
        ledger.permit_proof(seq, &list, TreeHead::EMPTY)
    })
    .await;
    assert!(matches!(error, PermitError::Record(NoPermit::Refused(_))), "{error:?}");
    let error = assert_tampered_proof_refused("an approval", |ledger, _| {
        let list = erase_list_for_items(&[1]);
        let record = strongroom_record::Record {
            act: strongroom_profile::act::Act::DisposalApprove,
            ..ledger.executed_disposal_record(&list)
        };
        let seq = ledger.append(record.to_bytes());
        ledger.permit_proof(seq, &list, TreeHead::EMPTY)
    })
    .await;
    assert!(matches!(error, PermitError::Record(NoPermit::OtherAct("disposal.approve"))), "{error:?}");
}

/// A disk accepts a permit only for the kind that was ordered, and a removal's permit only with its receiver's
/// signature.
#[tokio::test]
async fn b10_a_permit_of_another_kind_than_the_order_is_refused() {
    for ordered in [PermitKind::Removal, PermitKind::Debris] {
        let error = assert_tampered_proof_refused("a disposal as another kind", |_, good| PermitProof {
            kind: ordered,
            ..good
        })
        .await;
        assert_eq!(error, PermitError::OtherKind { ordered, found: PermitKind::Disposal });
    }
    for ordered in [PermitKind::Disposal, PermitKind::Debris] {
        let error = assert_tampered_proof_refused("a removal as another kind", |ledger, _| {
            let list = erase_list_for_items(&[1]);
            let seq = ledger.append(ledger.executed_removal_record(&list).to_bytes());
            PermitProof { kind: ordered, ..ledger.permit_proof(seq, &list, TreeHead::EMPTY) }
        })
        .await;
        assert_eq!(error, PermitError::OtherKind { ordered, found: PermitKind::Removal });
    }
}

#[tokio::test]
async fn b10_a_removal_is_erased_only_for_exactly_what_its_receiver_signed() {
    type Forge = fn(&Ledger) -> strongroom_record::Record;
    let forgeries: [(&str, Forge); 4] = [
        ("no signature", |ledger| {
            let mut record = ledger.executed_removal_record(&erase_list_for_items(&[1]));
            record.facts.remove(&Fact::Signature);
            record
        }),
        ("a signature for other items", |ledger| {
            let mut record = ledger.executed_removal_record(&erase_list_for_items(&[1]));
            for fact in [Fact::Statement, Fact::Signature] {
                let other = ledger.executed_removal_record(&erase_list_for_items(&[2])).facts[&fact].clone();
                record.facts.insert(fact, other);
            }
            record
        }),
        ("somebody else's key", |ledger| {
            let mut record = ledger.executed_removal_record(&erase_list_for_items(&[1]));
            record.facts.insert(Fact::ReceiverKey, [9; 32].as_slice().into());
            record
        }),
        ("a statement of another cluster", |ledger| {
            let mut record = ledger.executed_removal_record(&erase_list_for_items(&[1]));
            let other =
                Ledger::with_seeds(ClusterId::new([7; 16]), 1).executed_removal_record(&erase_list_for_items(&[1]));
            for fact in [Fact::Statement, Fact::Signature] {
                record.facts.insert(fact, other.facts[&fact].clone());
            }
            record
        }),
    ];
    for (why, forge) in forgeries {
        let error = assert_tampered_proof_refused(why, |ledger, _| {
            let list = erase_list_for_items(&[1]);
            let seq = ledger.append(forge(ledger).to_bytes());
            PermitProof { kind: PermitKind::Removal, ..ledger.permit_proof(seq, &list, TreeHead::EMPTY) }
        })
        .await;
        assert!(matches!(error, PermitError::Record(NoPermit::NotSigned)), "{why}: {error:?}");
    }

    // The valid permit erases its items, and does nothing when it is used again.
    let lab = Lab::new();
    let disk = open_pinned_disk_with_shards(&lab).await;
    let mut ledger = Ledger::new();
    let gone = erase_list_for_items(&[1, 2]);
    let seq = ledger.append(ledger.executed_removal_record(&gone).to_bytes());
    let permit =
        disk.verify_permit_and_advance_trust(&ledger.permit_proof(seq, &gone, TreeHead::EMPTY)).expect("verifies");
    assert_eq!(disk.erase(&permit).await.expect("erases").shards, 2);
    let again =
        disk.verify_permit_and_advance_trust(&ledger.permit_proof(seq, &gone, ledger.head())).expect("verifies");
    assert_eq!(disk.erase(&again).await.expect("erases").shards, 0);
    assert!(matches!(disk.put(sample_shard(1, 8000)).await, Err(PutError::Erased { .. })));
    assert_holds(&disk, &[sample_shard(3, 8000)]).await;
}

/// A record that releases the old places of moved slots.
fn slot_release_record(ledger: &Ledger, list: &EraseList) -> strongroom_record::Record {
    strongroom_record::Record {
        act: strongroom_profile::act::Act::SlotRelease,
        ..ledger.executed_disposal_record(list)
    }
}

#[tokio::test]
async fn a_place_that_a_slot_left_is_erased_on_its_disk_alone_and_by_no_other_permit() {
    let lab = Lab::new();
    let disk = open_pinned_disk_with_shards(&lab).await;
    let mut ledger = Ledger::new();
    let ShardAddress { volume, slot, placement_epoch, .. } = shard_address(1, 0);
    let place = |disk| EraseTarget::Slot(disk, volume, slot, placement_epoch);
    let order = |ledger: &mut Ledger, target| {
        let list = EraseList::new([target]).expect("a list");
        let seq = ledger.append(slot_release_record(ledger, &list).to_bytes());
        ledger.permit_proof(seq, &list, TreeHead::EMPTY)
    };
    // A release of the same slot on another disk erases nothing here.
    let elsewhere =
        disk.verify_permit_and_advance_trust(&order(&mut ledger, place(DiskId::new([0x77; 16])))).expect("verifies");
    assert_eq!((elsewhere.scopes(), disk.erase(&elsewhere).await.expect("nothing to do").shards), (&[][..], 0));
    assert_holds(&disk, &[sample_shard(1, 8000), sample_shard(2, 8000), sample_shard(3, 8000)]).await;

    let newest = disk.newest_checkpoint().expect("is pinned");
    let list = EraseList::new([place(DISK)]).expect("a list");
    let seq = ledger.append(slot_release_record(&ledger, &list).to_bytes());
    let here = disk.verify_permit_and_advance_trust(&ledger.permit_proof(seq, &list, newest)).expect("verifies");
    assert!(disk.erase(&here).await.expect("erases").shards > 0);
    assert!(matches!(disk.put(sample_shard(1, 8000)).await, Err(PutError::Erased { .. })));

    // A disposal cannot name a slot, and a release cannot name an item.
    let error = assert_tampered_proof_refused("an item as a release", |ledger, _| {
        order(ledger, EraseTarget::Item(shard_address(1, 0).item))
    })
    .await;
    assert!(matches!(error, PermitError::OtherList { .. }), "{error:?}");
    let error = assert_tampered_proof_refused("a place as a disposal", |ledger, _| {
        let list = EraseList::new([place(DISK)]).expect("a list");
        let seq = ledger.append(ledger.executed_disposal_record(&list).to_bytes());
        ledger.permit_proof(seq, &list, TreeHead::EMPTY)
    })
    .await;
    assert!(matches!(error, PermitError::OtherList { .. }), "{error:?}");
}

#[tokio::test]
async fn a_record_that_is_not_the_committed_one_is_refused() {
    // A node's root user forges a record and pairs it with the real proof of another.
    let error = assert_tampered_proof_refused("a record of one's own", |ledger, good| {
        let wished = erase_list_for_items(&[1, 2, 3]);
        PermitProof { record: ledger.executed_disposal_record(&wished).to_bytes(), list: wished, ..good }
    })
    .await;
    assert!(matches!(error, PermitError::OtherRecord { .. }), "{error:?}");
    let error = assert_tampered_proof_refused("another salt", |_, good| PermitProof {
        salt: strongroom_ledger::Salt::new([9; 32]),
        ..good
    })
    .await;
    assert!(matches!(error, PermitError::OtherRecord { .. }), "{error:?}");
}

#[tokio::test]
async fn a_checkpoint_without_a_majority_of_the_pinned_voters_is_refused() {
    for count in [0, 1] {
        let error = assert_tampered_proof_refused("too few voters", |ledger, good| {
            ledger.permit_proof_with_cosigners(good.leaf.seq, &good.list, TreeHead::EMPTY, count)
        })
        .await;
        let PermitError::NotProved(strongroom_ledger::ProofError::Policy(VerifyError::VotersMissing { found, needed })) =
            error
        else {
            panic!("{error:?}")
        };
        assert_eq!((found, needed), (count, 2));
    }
    // A forged ledger, cosigned by forged voters.
    let error = assert_tampered_proof_refused("voters of one's own", |ledger, good| {
        let mut forged = Ledger::with_seeds(ledger.cluster, 100);
        let seq = forged.append(good.record);
        forged.permit_proof_with_cosigners(seq, &good.list, TreeHead::EMPTY, 3)
    })
    .await;
    assert!(matches!(error, PermitError::NotProved(_)), "{error:?}");
}

#[tokio::test]
async fn a_permit_of_another_cluster_is_refused() {
    let error = assert_tampered_proof_refused("another cluster", |_, good| {
        let mut other = Ledger::with_seeds(ClusterId::new([7; 16]), 1);
        let seq = other.append(other.executed_disposal_record(&good.list).to_bytes());
        other.permit_proof(seq, &good.list, TreeHead::EMPTY)
    })
    .await;
    assert!(matches!(error, PermitError::OtherCluster { .. }), "{error:?}");
    let error = assert_tampered_proof_refused("another cluster's record in our ledger", |ledger, good| {
        let other = Ledger::with_seeds(ClusterId::new([7; 16]), 1);
        let seq = ledger.append(other.executed_disposal_record(&good.list).to_bytes());
        ledger.permit_proof(seq, &good.list, TreeHead::EMPTY)
    })
    .await;
    assert!(matches!(error, PermitError::OtherCluster { .. }), "{error:?}");
}

type Spoil = fn(PermitProof) -> PermitProof;

#[tokio::test]
async fn a_truncated_or_altered_proof_is_refused() {
    let spoils: [(&str, Spoil); 6] = [
        ("a hash less", |mut good| {
            good.proof.inclusion.hashes.pop();
            good
        }),
        ("a hash more", |mut good| {
            good.proof.inclusion.hashes.push(TreeHash::new([1; 32]));
            good
        }),
        ("another hash", |mut good| {
            good.proof.inclusion.hashes[0] = TreeHash::new([1; 32]);
            good
        }),
        ("another place", |mut good| {
            good.proof.inclusion.seq = RecordSeq(1);
            good
        }),
        ("another leaf", |mut good| {
            good.leaf.seq = RecordSeq(1);
            good
        }),
        ("a record cut short", |mut good| {
            good.record.pop();
            good
        }),
    ];
    for (why, spoil) in spoils {
        let error = assert_tampered_proof_refused(why, |_, good| spoil(good)).await;
        assert!(matches!(error, PermitError::NotProved(_) | PermitError::Record(_)), "{why}: {error:?}");
    }
}

#[tokio::test]
async fn a_checkpoint_that_does_not_continue_what_the_disk_verified_is_refused() {
    let lab = Lab::new();
    let disk = open_pinned_disk_with_shards(&lab).await;
    let mut ledger = Ledger::new();
    let (first, of_first) = append_executed_disposal(&mut ledger, &[1]);
    let old = ledger.permit_proof(first, &of_first, TreeHead::EMPTY);
    ledger.append(b"more".to_vec());
    disk.verify_permit_and_advance_trust(&ledger.permit_proof(first, &of_first, TreeHead::EMPTY)).expect("verifies");
    let newest = ledger.head();

    // An older checkpoint, as a restored directory would show it.
    let error = disk.verify_permit_and_advance_trust(&old).expect_err("is older");
    assert!(matches!(error, PermitError::NotContinued { newest, found, .. } if newest == found + 1), "{error:?}");
    // A longer fork with a different history, cosigned by a malicious majority.
    let mut fork = Ledger::new();
    for _ in 0..5 {
        fork.append(b"another past".to_vec());
    }
    let (seq, of_fork) = append_executed_disposal(&mut fork, &[2]);
    let forged = fork.permit_proof(seq, &of_fork, newest);
    let error = disk.verify_permit_and_advance_trust(&forged).expect_err("is a fork");
    assert!(matches!(error, PermitError::NotContinued { .. }), "{error:?}");
    // And no proof at all.
    let (next, of_next) = append_executed_disposal(&mut ledger, &[3]);
    let good = ledger.permit_proof(next, &of_next, newest);
    let none = ConsistencyProof { hashes: Vec::new(), ..good.consistency.clone() };
    assert!(disk.verify_permit_and_advance_trust(&PermitProof { consistency: none, ..good.clone() }).is_err());
    assert_eq!(disk.newest_checkpoint(), Ok(newest));
    disk.verify_permit_and_advance_trust(&good).expect("continues");
}

#[tokio::test]
async fn a_disk_follows_the_ledger_without_a_permit_and_then_refuses_what_was_put_back() {
    let lab = Lab::new();
    let disk = open_pinned_disk_with_shards(&lab).await;
    let mut ledger = Ledger::new();
    // An execution that a hold would have stopped, in a copy of the metadata from before the hold.
    let (seq, list) = append_executed_disposal(&mut ledger, &[1]);
    let put_back = ledger.permit_proof(seq, &list, TreeHead::EMPTY);
    ledger.append(b"a hold".to_vec());
    disk.accept_checkpoint(&ledger.checkpoint_proof(TreeHead::EMPTY, 2)).expect("continues");
    let newest = ledger.head();
    assert_eq!(disk.newest_checkpoint(), Ok(newest));
    assert!(matches!(disk.verify_permit_and_advance_trust(&put_back), Err(PermitError::NotContinued { .. })));
    assert_holds(&disk, &[sample_shard(1, 8000)]).await;

    // Neither an older ledger nor a fork nor one that too few voters cosigned is followed.
    let old = Ledger::new();
    assert!(matches!(
        disk.accept_checkpoint(&old.checkpoint_proof(TreeHead::EMPTY, 3)),
        Err(PermitError::NotContinued { .. })
    ));
    let mut fork = Ledger::new();
    for _ in 0..9 {
        fork.append(b"another past".to_vec());
    }
    assert!(matches!(disk.accept_checkpoint(&fork.checkpoint_proof(newest, 3)), Err(PermitError::NotContinued { .. })));
    ledger.append(b"later".to_vec());
    assert!(matches!(disk.accept_checkpoint(&ledger.checkpoint_proof(newest, 1)), Err(PermitError::NotProved(_))));
    assert_eq!(disk.newest_checkpoint(), Ok(newest));
    disk.shutdown().await;
    drop(disk);
    assert_eq!(lab.open_disk().newest_checkpoint(), Ok(newest), "what it was shown outlives a restart");
}

#[tokio::test]
async fn a_disk_without_pinned_voters_erases_nothing_and_keeps_those_that_it_has() {
    let lab = Lab::new();
    let disk = lab.open_disk();
    let mut ledger = Ledger::new();
    let (seq, list) = append_executed_disposal(&mut ledger, &[1]);
    let proof = ledger.permit_proof(seq, &list, TreeHead::EMPTY);
    assert_eq!(
        disk.verify_permit_and_advance_trust(&proof),
        Err(PermitError::Trust(TrustError::NotPinned { disk: DISK }))
    );
    disk.pin_policy(&ledger.policy()).expect("pins");
    disk.pin_policy(&ledger.policy()).expect("pinned already");
    let other = Ledger::with_seeds(ledger.cluster, 100).policy();
    assert_eq!(disk.pin_policy(&other), Err(TrustError::OtherPolicy { disk: DISK }));
    disk.verify_permit_and_advance_trust(&proof).expect("verifies");
    disk.shutdown().await;
    drop(disk);

    // A damaged trust file is neither trusted nor replaced.
    patch_file(&lab.disk_path().join("strongroom-trust.cbor"), |bytes| bytes[40] ^= 1);
    let disk = lab.open_disk();
    assert!(matches!(disk.pin_policy(&ledger.policy()), Err(TrustError::Damaged { .. })));
    assert!(matches!(
        disk.verify_permit_and_advance_trust(&proof),
        Err(PermitError::Trust(TrustError::Damaged { .. }))
    ));
    put_one_by_one(&disk, &[sample_shard(2, 8000)]).await;
    assert_holds(&disk, &[sample_shard(2, 8000)]).await;
}

#[tokio::test]
async fn the_debris_of_a_stream_is_erased_by_its_permit() {
    let lab = Lab::new();
    let disk = lab.open_disk();
    disk.pin_policy(&voters::default_ledger_policy()).expect("pins");
    let at = |index| PutShard { address: shard_address(1, index), ..sample_shard(1, 100) };
    put_one_by_one(&disk, &[at(1), at(3), at(5)]).await;
    let mut ledger = Ledger::new();
    let target = EraseTarget::Upload(shard_address(1, 0).item, UploadEpoch(1), ChunkIndex(3));
    let list = EraseList::new([target]).expect("a list");
    let record = strongroom_record::Record {
        act: strongroom_profile::act::Act::UploadResume,
        ..ledger.executed_disposal_record(&list)
    };
    let seq = ledger.append(record.to_bytes());
    let permit =
        disk.verify_permit_and_advance_trust(&ledger.permit_proof(seq, &list, TreeHead::EMPTY)).expect("verifies");
    assert_eq!(disk.erase(&permit).await.expect("erases").shards, 2);
    assert_holds(&disk, &[at(1)]).await;
}
