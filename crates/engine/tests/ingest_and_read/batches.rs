//! Many small originals in one call.

use std::collections::BTreeSet;

use strongroom_custody::{
    disposal::erasure,
    item::quota::{Quota, QuotaHolder, SetQuota},
};
use strongroom_engine::{
    Catalog,
    ingest::{AnnouncedDigests, HashedBytes, SmallOriginal},
};
use strongroom_types::{EraseTarget, ItemId, Reason, Role, Sha256Digest};

use crate::{
    cluster::{Cluster, actor_of_role, description, disk_id_of},
    footage,
};

async fn originals(cluster: &Cluster, sizes: &[usize]) -> Vec<SmallOriginal> {
    let hashed = HashedBytes::hash_all(sizes.iter().map(|size| footage(*size).into()).collect()).await;
    let original = |bytes| SmallOriginal {
        offered: description().into(),
        bytes,
        announced: AnnouncedDigests::default(),
        idempotency: cluster.fresh_idempotency(),
    };
    hashed.into_iter().map(|bytes| original(bytes.expect("small"))).collect()
}

fn items_on_disks(cluster: &Cluster) -> BTreeSet<ItemId> {
    cluster
        .disks
        .iter()
        .zip(1..)
        .flat_map(|(shards, node)| shards.shard_addresses(disk_id_of(node)))
        .map(|at| at.item)
        .collect()
}

#[tokio::test]
async fn each_original_of_a_batch_is_an_item_of_its_own_and_can_be_retried_in_another_batch() {
    let cluster = Cluster::new().await;
    let (engine, station, sizes) =
        (cluster.engine(), actor_of_role(Role::Station), [100_000, 0, 1, 16_384, 16_385, 4096]);
    let mut batch = originals(&cluster, &sizes).await;
    let outcomes = engine.ingest_originals(&station, &batch).await.expect("may ingest");
    let sealed: Vec<_> = outcomes.into_iter().map(|outcome| outcome.expect("sealed")).collect();
    for (sealed, size) in sealed.iter().zip(sizes) {
        assert_eq!(cluster.copy_out(&engine, sealed.item).await.expect("reads"), footage(size), "{size}");
    }
    let seals: Vec<_> = sealed.iter().map(|sealed| sealed.seq).collect();
    let receipts = engine.wait_for_receipts(&seals, usize::MAX).await.expect("cosigned");
    let rows = cluster.catalog.read_here().expect("reads");
    let alone: Vec<_> =
        sealed.iter().map(|one| engine.receipt_without_waiting(&rows, one.item).expect("cosigned")).collect();
    assert_eq!(receipts, alone);
    assert_eq!(engine.wait_for_receipts(&seals, alone[0].len()).await.expect("cosigned"), alone[..1]);

    // A retry, a new original, and that one again under another key.
    batch.truncate(1);
    batch.extend(originals(&cluster, &[7, 7]).await);
    let again: Vec<_> =
        engine.ingest_originals(&station, &batch).await.expect("may ingest").into_iter().flatten().collect();
    assert_eq!(again[0], sealed[0]);
    assert_eq!((again[1].item, again[1].was_there, again[2].was_there), (again[2].item, false, true));
}

#[tokio::test]
async fn a_bad_original_refuses_only_itself_and_leaves_no_shards() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine();
    let mut batch = originals(&cluster, &[10, 20, 30, 40, 50_000]).await;
    batch[1].announced.sha256 = Some(Sha256Digest::new([0; 32]));
    batch[2].offered.description.file_name = "x".repeat(100_000);
    batch[3].offered.recovers = Some(ItemId::new([9; 16]));
    let stranger = engine.ingest_originals(&actor_of_role(Role::Ops), &batch).await.expect_err("may not ingest");
    assert_eq!(stranger.reason, Reason::RoleNotAllowed);

    let outcomes = engine.ingest_originals(&actor_of_role(Role::Station), &batch).await.expect("may ingest");
    let refused: Vec<_> =
        outcomes.iter().map(|one| one.as_ref().err().map(|it| (it.reason, it.record_seq > 0))).collect();
    let [digest, name, loss] =
        [(Reason::DigestMismatch, false), (Reason::InvalidArgument, true), (Reason::WrongState, true)];
    assert_eq!(refused, [None, Some(digest), Some(name), Some(loss), None]);
    assert_eq!(items_on_disks(&cluster), outcomes.iter().flatten().map(|sealed| sealed.item).collect());
}

#[tokio::test]
async fn the_shards_of_originals_that_only_the_seal_refuses_are_ordered_erased_and_no_others() {
    let cluster = Cluster::new().await;
    let quota = Quota { stored_bytes: None, daily_bytes: Some(15_000) };
    let limit = SetQuota { holder: QuotaHolder::Principal(None), quota, reason: "r".to_owned() };
    cluster.submit(actor_of_role(Role::Ops), limit.into()).await.expect("is set");
    let (engine, batch) = (cluster.engine(), originals(&cluster, &[10_000, 10_001, 10_002, 10_003]).await);
    let outcomes = engine.ingest_originals(&actor_of_role(Role::Station), &batch).await.expect("may ingest");
    let sealed: BTreeSet<_> = outcomes.iter().flatten().map(|sealed| sealed.item).collect();
    let left: Vec<_> = (&items_on_disks(&cluster) - &sealed).into_iter().map(EraseTarget::Item).collect();
    assert!(!sealed.is_empty() && !left.is_empty(), "{outcomes:?}");
    let ordered = async || {
        engine.order_erasure_of_unsealed().await.expect("commits");
        let orders = erasure::orders_after(&cluster.catalog.clone_rows(), None, 9).expect("reads");
        Vec::from_iter(orders.iter().flat_map(|(_, order)| order.list.targets()).copied())
    };
    assert!(ordered().await.is_empty(), "a seal may still be under way");
    cluster.clock.advance(60_000);
    assert_eq!([ordered().await, ordered().await], [left.clone(), left]);
}
