//! Fences, marks and freed segments, also through power cuts.

use strongroom_ledger::TreeHead;
use strongroom_types::{EraseList, EraseTarget, RecordSeq, UnixMillis};

use super::{voters::Ledger, *};
use crate::{
    Chore, EraseError, LastEraseOrder, PutError,
    freeing::{FILE_NAME, TOMBSTONE_MS},
    index::{Change, Index, Opened},
};

fn list(items: &[u8]) -> EraseList {
    EraseList::new(items.iter().map(|n| EraseTarget::Item(address(*n, 0).item))).expect("a list")
}

fn mark(order: u64) -> LastEraseOrder {
    LastEraseOrder { order: RecordSeq(order), root: list(&[1]).root() }
}

async fn has_work(disk: &Disk, chore: Chore) -> bool {
    disk.tend(chore).await.expect("is done").has_work
}

async fn free(disk: &Disk, now_ms: i64) {
    assert!(!has_work(disk, Chore::Free(UnixMillis(now_ms))).await);
}

async fn has_tombstone(disk: &Disk, n: u8) -> bool {
    matches!(disk.get(&address(n, 0)).await, Err(GetError::Erased { .. }))
}

async fn refuses(disk: &Disk, n: u8) -> bool {
    matches!(disk.put(shard(n, 8000)).await, Err(PutError::Erased { .. }))
}

/// One run of the disk, which writes one segment.
async fn run(lab: &Lab, put: &[u8], erased: &[u8]) {
    let disk = lab.open();
    put_all(&disk, &put.iter().map(|n| shard(*n, 8000)).collect::<Vec<_>>()).await;
    let scopes: Vec<_> = erased.iter().map(|n| EraseScope::Item(address(*n, 0).item)).collect();
    disk.erase(&permit(&scopes)).await.expect("erases");
    disk.shutdown().await;
}

fn segments(lab: &Lab) -> Vec<u64> {
    (1..20).filter(|number| lab.segment(*number).exists()).collect()
}

/// Checks that a disk holds exactly these items, and reports nothing as damaged or missing.
async fn assert_whole(disk: &Disk, items: &[u8]) {
    assert_holds(disk, &items.iter().map(|n| shard(*n, 8000)).collect::<Vec<_>>()).await;
    assert_eq!(disk.list(None, 99).await.expect("lists").len(), items.len());
    assert!(disk.recovery().damaged.is_empty() && disk.recovery().segments_missing.is_empty(), "{:?}", disk.recovery());
}

#[tokio::test]
async fn an_item_that_was_never_here_gets_no_tombstone_and_is_refused_until_its_fence_is_lifted() {
    let (lab, mut ledger, list) = (Lab::new(), Ledger::new(), list(&[1, 2]));
    let disk = lab.open();
    disk.pin(&voters::policy()).expect("pins");
    put_all(&disk, &[shard(1, 8000)]).await;
    let seq = ledger.append(ledger.executed(&list).to_bytes());
    assert!(has_work(&disk, Chore::Screen(seq, list.clone())).await);
    assert_holds(&disk, &[shard(1, 8000)]).await;
    let permit = disk.admit(&ledger.permit(seq, &list, TreeHead::EMPTY)).expect("verifies");
    assert_eq!(disk.erase(&permit).await.expect("erases").shards, 1);
    assert_eq!((has_tombstone(&disk, 1).await, has_tombstone(&disk, 2).await), (true, false));
    assert!(refuses(&disk, 2).await);

    let later = [Chore::Screen(RecordSeq(99), self::list(&[3])), Chore::Pass(None, mark(99)), Chore::Lift(seq)];
    for chore in later {
        assert!(!has_work(&disk, chore).await);
    }
    assert_eq!([refuses(&disk, 1).await, refuses(&disk, 2).await, refuses(&disk, 3).await], [true, false, true]);
    assert!(has_work(&disk, Chore::Search(list)).await, "a write that came after the fence is found");
}

#[tokio::test]
async fn a_put_that_is_being_synced_when_the_order_comes_is_found() {
    let (lab, files) = (Lab::new(), Arc::new(FaultyFiles::default()));
    let disk = lab.open_on(&files);
    files.set(|plan| plan.hold_syncs = true);
    let mut put = Box::pin(disk.put(shard(1, 8000)));
    assert!(poll_once(&mut put).is_pending());
    files.wait_for_held_sync();
    let mut screen = Box::pin(has_work(&disk, Chore::Screen(RecordSeq(1), list(&[1]))));
    let early = tokio::time::timeout(std::time::Duration::from_millis(100), &mut screen).await;
    files.set(|plan| plan.hold_syncs = false);
    assert!(early.is_err() && screen.await);
}

#[tokio::test]
async fn a_power_cut_loses_a_fence_only_with_its_mark_and_an_older_image_keeps_its_own_mark() {
    let lab = Lab::new();
    let disk = lab.open();
    for chore in [Chore::Screen(RecordSeq(1), list(&[1])), Chore::Pass(None, mark(1))] {
        has_work(&disk, chore).await;
    }
    let unsynced = lab.copy();
    has_work(&disk, Chore::Sync).await;
    for (cut, expected) in [(unsynced, None), (lab.copy(), Some(mark(2)))] {
        let found = cut.open();
        assert_eq!(found.tend(Chore::Pass(Some(mark(1)), mark(2))).await.expect("answers").mark, expected);
        assert_eq!(refuses(&found, 1).await, expected.is_some());
    }
    fs::remove_file(lab.path().join(crate::marker::FILE_NAME)).expect("removes");
    let unmounted = disk.tend(Chore::Search(list(&[1]))).await;
    assert!(matches!(unmounted, Err(EraseError::DiskFailed { .. })), "{unmounted:?}");
}

#[tokio::test]
async fn a_tombstone_ends_when_it_is_older_than_any_backup_and_no_header_needs_it() {
    let lab = Lab::new();
    run(&lab, &[1], &[]).await;
    run(&lab, &[2, 3], &[]).await;
    run(&lab, &[4], &[1, 2]).await;
    run(&lab, &[5], &[5]).await;
    run(&lab, &[6], &[]).await;
    let disk = lab.open();
    let used = disk.stat().used_bytes;
    free(&disk, 0).await;
    assert_eq!(segments(&lab), [2, 3, 5, 6], "the young tombstone of item 5 went to a new segment");
    assert!(disk.stat().used_bytes < used);
    disk.erase(&permit(&[EraseScope::Item(address(4, 0).item)])).await.expect("erases");
    free(&disk, TOMBSTONE_MS).await;
    assert_eq!(segments(&lab), [2, 5, 6]);
    assert!(!refuses(&disk, 1).await);
    let rebuilt = lab.copy();
    rebuilt.lose_index();
    for disk in [disk, rebuilt.open()] {
        assert_whole(&disk, &[1, 3, 6]).await;
        for n in [2, 4, 5] {
            assert!(has_tombstone(&disk, n).await, "item {n}");
        }
    }
}

/// Opens the disk for one search for emptied segments.
async fn free_at(lab: &Lab, now_ms: i64) {
    let disk = lab.open();
    while has_work(&disk, Chore::Free(UnixMillis(now_ms))).await {}
    disk.shutdown().await;
}

#[tokio::test]
async fn a_tombstone_keeps_its_age_when_it_moves_from_segment_to_segment() {
    let lab = Lab::new();
    run(&lab, &[1], &[1]).await;
    for (round, is_kept) in [(0, true), (1, true), (2, true), (3, false)] {
        // A later segment lets the one with the tombstone be freed, long before that segment is old.
        run(&lab, &[10 + round], &[]).await;
        free_at(&lab, (TOMBSTONE_MS / 3 + 1) * i64::from(round)).await;
        let disk = lab.open();
        assert_eq!(has_tombstone(&disk, 1).await, is_kept, "round {round}");
        disk.shutdown().await;
    }
}

#[tokio::test]
async fn a_slot_that_is_erased_again_for_a_later_epoch_is_young_again() {
    let (lab, at) = (Lab::new(), address(1, 0));
    let slot = |later: u32| {
        let placement_epoch = strongroom_types::PlacementEpoch(at.placement_epoch.0 + later);
        EraseScope::Slot { volume: at.volume, slot: at.slot, placement_epoch }
    };
    lab.open().shutdown().await;
    let Opened::Ready(index) = Index::open(&lab.path().join("index"), DISK).expect("opens") else {
        panic!("the index was closed cleanly");
    };
    let age_after = |erased: EraseScope, carried: EraseScope| {
        let change = Change { erased: vec![erased], erasures_done: vec![erased], ..Change::default() };
        index.commit(&change).and_then(|()| index.keep_age(&[carried], UnixMillis(7))).expect("writes");
        index.trace(&erased).expect("reads").expect("a trace").since
    };
    assert_eq!(age_after(slot(0), slot(0)), Some(UnixMillis(7)));
    assert_eq!(age_after(slot(1), slot(0)), None);
}

#[tokio::test]
async fn a_tombstone_of_an_earlier_release_ends_without_a_rebuild_unless_a_header_needs_it() {
    let lab = Lab::new();
    for item in 10..20 {
        run(&lab, &[item], &[]).await;
    }
    run(&lab, &[2, 3], &[]).await;
    run(&lab, &[1], &[1, 2]).await;
    run(&lab, &[4], &[]).await;
    let Opened::Ready(index) = Index::open(&lab.path().join("index"), DISK).expect("opens") else {
        panic!("the index was closed cleanly");
    };
    let scopes = [1, 2].map(|n| EraseScope::Item(address(n, 0).item));
    index.drop_traces(&scopes).and_then(|()| index.flush()).expect("writes");
    drop(index);
    free_at(&lab, 0).await;
    run(&lab, &[5], &[]).await;
    free_at(&lab, 1).await;
    run(&lab, &[6], &[]).await;
    free_at(&lab, TOMBSTONE_MS).await;
    let disk = lab.open();
    assert_eq!((has_tombstone(&disk, 1).await, has_tombstone(&disk, 2).await), (false, true));
}

#[tokio::test]
async fn a_power_cut_at_any_step_of_freeing_loses_no_shard_and_no_tombstone() {
    let (lab, files) = (Lab::new(), Arc::new(FaultyFiles::default()));
    run(&lab, &[1, 2], &[]).await;
    run(&lab, &[3], &[1, 3]).await;
    run(&lab, &[4], &[]).await;
    let disk = lab.open_on(&files);
    files.set(|plan| plan.hold_syncs = true);
    let mut freeing = Box::pin(free(&disk, 0));
    assert!(poll_once(&mut freeing).is_pending());
    files.wait_for_held_sync();
    let (torn, carried) = (lab.copy(), lab.copy());
    files.set(|plan| plan.hold_syncs = false);
    freeing.await;
    patch(&torn.segment(4), |bytes| bytes[6000..].fill(0));
    fs::write(carried.path().join(format!("{FILE_NAME}.tmp")), [0x82]).expect("writes");
    let (listed, unlinked) = (lab.copy(), lab.copy());
    fs::copy(carried.segment(2), listed.segment(2)).expect("copies");
    for (step, cut) in [("torn", torn), ("carried", carried), ("listed", listed), ("unlinked", unlinked)] {
        let without_index = cut.copy();
        without_index.lose_index();
        for cut in [cut, without_index] {
            // The second round finds what the first has freed.
            for _ in 0..2 {
                let found = cut.open();
                assert_whole(&found, &[2, 4]).await;
                free(&found, 0).await;
                assert!(has_tombstone(&found, 1).await && has_tombstone(&found, 3).await, "{step}");
                assert!(!cut.segment(2).exists(), "{step}");
                Arc::new(found).release().await;
                cut.lose_index();
            }
        }
    }
}

#[tokio::test]
async fn a_segment_stays_if_it_is_damaged_or_the_index_has_lost_its_shard_or_its_tombstones_find_no_room() {
    let (lab, files) = (Lab::new(), Arc::new(FaultyFiles::default()));
    for (put, erased) in [(1, &[][..]), (2, &[2]), (3, &[3]), (4, &[])] {
        run(&lab, &[put], erased).await;
    }
    let Opened::Ready(index) = Index::open(&lab.path().join("index"), DISK).expect("opens") else {
        panic!("the index was closed cleanly");
    };
    index.commit(&Change { dropped_shards: vec![address(1, 0)], ..Change::default() }).expect("writes");
    drop(index);
    patch(&lab.segment(2), |bytes| bytes[4096] ^= 1);
    let disk = lab.open_on(&files);
    files.set(|plan| plan.fail_create = Some(libc::ENOSPC));
    assert_eq!(disk.tend(Chore::Free(UnixMillis(0))).await, Err(EraseError::DiskFull { disk: DISK }));
    assert_eq!(segments(&lab), [1, 2, 3, 4]);
    files.set(|plan| plan.fail_create = None);
    free(&disk, 0).await;
    assert_eq!(segments(&lab), [1, 2, 4, 5]);
    let robbed = lab.copy();
    fs::remove_file(robbed.segment(4)).expect("removes");
    assert_eq!(robbed.open().recovery().segments_missing, [4]);
}
