//! Fences, marks and freed segments, also through power cuts.

use strongroom_ledger::TreeHead;
use strongroom_types::{EraseList, EraseTarget, RecordSeq, UnixMillis};

use super::{voters::Ledger, *};
use crate::{
    Chore, EraseError, LastEraseOrder, PutError,
    freeing::{FILE_NAME, TOMBSTONE_MS},
    index::{Change, Index, Opened},
};

fn erase_list_for_items(items: &[u8]) -> EraseList {
    EraseList::new(items.iter().map(|n| EraseTarget::Item(shard_address(*n, 0).item))).expect("a list")
}

fn sample_last_erase_order(order: u64) -> LastEraseOrder {
    LastEraseOrder { order: RecordSeq(order), root: erase_list_for_items(&[1]).merkle_root() }
}

async fn run_chore_and_report_work_left(disk: &Disk, chore: Chore) -> bool {
    disk.run_erase_chore(chore).await.expect("is done").has_work
}

async fn free_segments_in_one_pass(disk: &Disk, now_ms: i64) {
    assert!(!run_chore_and_report_work_left(disk, Chore::Free(UnixMillis(now_ms))).await);
}

async fn has_tombstone(disk: &Disk, n: u8) -> bool {
    matches!(disk.get(&shard_address(n, 0)).await, Err(GetError::Erased { .. }))
}

async fn is_put_refused_as_erased(disk: &Disk, n: u8) -> bool {
    matches!(disk.put(sample_shard(n, 8000)).await, Err(PutError::Erased { .. }))
}

/// One run of the disk, which writes one segment.
async fn open_disk_put_and_erase(lab: &Lab, put: &[u8], erased: &[u8]) {
    let disk = lab.open_disk();
    put_one_by_one(&disk, &put.iter().map(|n| sample_shard(*n, 8000)).collect::<Vec<_>>()).await;
    let scopes: Vec<_> = erased.iter().map(|n| EraseScope::Item(shard_address(*n, 0).item)).collect();
    disk.erase(&erase_permit_for(&scopes)).await.expect("erases");
    disk.shutdown().await;
}

fn existing_segment_numbers(lab: &Lab) -> Vec<u64> {
    (1..20).filter(|number| lab.segment_path(*number).exists()).collect()
}

/// Checks that a disk holds exactly these items, and reports nothing as damaged or missing.
async fn assert_holds_exactly_undamaged(disk: &Disk, items: &[u8]) {
    assert_holds(disk, &items.iter().map(|n| sample_shard(*n, 8000)).collect::<Vec<_>>()).await;
    assert_eq!(disk.list_shards(None, 99).await.expect("lists").len(), items.len());
    assert!(
        disk.recovery_report().damaged.is_empty() && disk.recovery_report().segments_missing.is_empty(),
        "{:?}",
        disk.recovery_report()
    );
}

#[tokio::test]
async fn an_item_that_was_never_here_gets_no_tombstone_and_is_refused_until_its_fence_is_lifted() {
    let lab = Lab::new();
    let mut ledger = Ledger::new();
    let list = erase_list_for_items(&[1, 2]);
    let disk = lab.open_disk();
    disk.pin_policy(&voters::default_ledger_policy()).expect("pins");
    put_one_by_one(&disk, &[sample_shard(1, 8000)]).await;
    let seq = ledger.append(ledger.executed_disposal_record(&list).to_bytes());
    assert!(run_chore_and_report_work_left(&disk, Chore::Screen(seq, list.clone())).await);
    assert_holds(&disk, &[sample_shard(1, 8000)]).await;
    let permit =
        disk.verify_permit_and_advance_trust(&ledger.permit_proof(seq, &list, TreeHead::EMPTY)).expect("verifies");
    assert_eq!(disk.erase(&permit).await.expect("erases").shards, 1);
    assert_eq!((has_tombstone(&disk, 1).await, has_tombstone(&disk, 2).await), (true, false));
    assert!(is_put_refused_as_erased(&disk, 2).await);

    let later = [
        Chore::Screen(RecordSeq(99), self::erase_list_for_items(&[3])),
        Chore::Pass(None, sample_last_erase_order(99)),
        Chore::Lift(seq),
    ];
    for chore in later {
        assert!(!run_chore_and_report_work_left(&disk, chore).await);
    }
    assert_eq!(
        [
            is_put_refused_as_erased(&disk, 1).await,
            is_put_refused_as_erased(&disk, 2).await,
            is_put_refused_as_erased(&disk, 3).await
        ],
        [true, false, true]
    );
    assert!(
        run_chore_and_report_work_left(&disk, Chore::Search(list)).await,
        "a write that came after the fence is found"
    );
}

#[tokio::test]
async fn a_put_that_is_being_synced_when_the_order_comes_is_found() {
    let lab = Lab::new();
    let files = Arc::new(FaultyFiles::default());
    let disk = lab.open_disk_with_faulty_files(&files);
    files.update_fault_plan(|plan| plan.hold_syncs = true);
    let mut put = Box::pin(disk.put(sample_shard(1, 8000)));
    assert!(poll_once(&mut put).is_pending());
    files.wait_for_held_sync();
    let mut screen =
        Box::pin(run_chore_and_report_work_left(&disk, Chore::Screen(RecordSeq(1), erase_list_for_items(&[1]))));
    let early = tokio::time::timeout(std::time::Duration::from_millis(100), &mut screen).await;
    files.update_fault_plan(|plan| plan.hold_syncs = false);
    assert!(early.is_err() && screen.await);
}

#[tokio::test]
async fn a_power_cut_loses_a_fence_only_with_its_mark_and_an_older_image_keeps_its_own_mark() {
    let lab = Lab::new();
    let disk = lab.open_disk();
    for chore in
        [Chore::Screen(RecordSeq(1), erase_list_for_items(&[1])), Chore::Pass(None, sample_last_erase_order(1))]
    {
        run_chore_and_report_work_left(&disk, chore).await;
    }
    let unsynced = lab.copy_as_if_crashed();
    run_chore_and_report_work_left(&disk, Chore::Sync).await;
    for (cut, expected) in [(unsynced, None), (lab.copy_as_if_crashed(), Some(sample_last_erase_order(2)))] {
        let found = cut.open_disk();
        assert_eq!(
            found
                .run_erase_chore(Chore::Pass(Some(sample_last_erase_order(1)), sample_last_erase_order(2)))
                .await
                .expect("answers")
                .mark,
            expected
        );
        assert_eq!(is_put_refused_as_erased(&found, 1).await, expected.is_some());
    }
    fs::remove_file(lab.disk_path().join(crate::marker::FILE_NAME)).expect("removes");
    let unmounted = disk.run_erase_chore(Chore::Search(erase_list_for_items(&[1]))).await;
    assert!(matches!(unmounted, Err(EraseError::DiskFailed { .. })), "{unmounted:?}");
}

#[tokio::test]
async fn a_tombstone_ends_when_it_is_older_than_any_backup_and_no_header_needs_it() {
    let lab = Lab::new();
    open_disk_put_and_erase(&lab, &[1], &[]).await;
    open_disk_put_and_erase(&lab, &[2, 3], &[]).await;
    open_disk_put_and_erase(&lab, &[4], &[1, 2]).await;
    open_disk_put_and_erase(&lab, &[5], &[5]).await;
    open_disk_put_and_erase(&lab, &[6], &[]).await;
    let disk = lab.open_disk();
    let used = disk.stat().used_bytes;
    free_segments_in_one_pass(&disk, 0).await;
    assert_eq!(existing_segment_numbers(&lab), [2, 3, 5, 6], "the young tombstone of item 5 went to a new segment");
    assert!(disk.stat().used_bytes < used);
    disk.erase(&erase_permit_for(&[EraseScope::Item(shard_address(4, 0).item)])).await.expect("erases");
    free_segments_in_one_pass(&disk, TOMBSTONE_MS).await;
    assert_eq!(existing_segment_numbers(&lab), [2, 5, 6]);
    assert!(!is_put_refused_as_erased(&disk, 1).await);
    let rebuilt = lab.copy_as_if_crashed();
    rebuilt.delete_index();
    for disk in [disk, rebuilt.open_disk()] {
        assert_holds_exactly_undamaged(&disk, &[1, 3, 6]).await;
        for n in [2, 4, 5] {
            assert!(has_tombstone(&disk, n).await, "item {n}");
        }
    }
}

/// Opens the disk for one search for emptied segments.
async fn open_disk_and_free_segments(lab: &Lab, now_ms: i64) {
    let disk = lab.open_disk();
    while run_chore_and_report_work_left(&disk, Chore::Free(UnixMillis(now_ms))).await {}
    disk.shutdown().await;
}

#[tokio::test]
async fn a_tombstone_keeps_its_age_when_it_moves_from_segment_to_segment() {
    let lab = Lab::new();
    open_disk_put_and_erase(&lab, &[1], &[1]).await;
    for (round, is_kept) in [(0, true), (1, true), (2, true), (3, false)] {
        // A later segment lets the one with the tombstone be freed, long before that segment is old.
        open_disk_put_and_erase(&lab, &[10 + round], &[]).await;
        open_disk_and_free_segments(&lab, (TOMBSTONE_MS / 3 + 1) * i64::from(round)).await;
        let disk = lab.open_disk();
        assert_eq!(has_tombstone(&disk, 1).await, is_kept, "round {round}");
        disk.shutdown().await;
    }
}

#[tokio::test]
async fn a_slot_that_is_erased_again_for_a_later_epoch_is_young_again() {
    let lab = Lab::new();
    let at = shard_address(1, 0);
    let slot = |later: u32| {
        let placement_epoch = strongroom_types::PlacementEpoch(at.placement_epoch.0 + later);
        EraseScope::Slot { volume: at.volume, slot: at.slot, placement_epoch }
    };
    lab.open_disk().shutdown().await;
    let Opened::Ready(index) = Index::open(&lab.disk_path().join("index"), DISK).expect("opens") else {
        panic!("the index was closed cleanly");
    };
    let age_after = |erased: EraseScope, carried: EraseScope| {
        let change = Change { erased: vec![erased], erasures_done: vec![erased], ..Change::default() };
        index
            .commit_change(&change)
            .and_then(|()| index.record_tombstone_age(&[carried], UnixMillis(7)))
            .expect("writes");
        index.read_trace_if_erasure_done(&erased).expect("reads").expect("a trace").since
    };
    assert_eq!(age_after(slot(0), slot(0)), Some(UnixMillis(7)));
    assert_eq!(age_after(slot(1), slot(0)), None);
}

#[tokio::test]
async fn a_tombstone_of_an_earlier_release_ends_without_a_rebuild_unless_a_header_needs_it() {
    let lab = Lab::new();
    for item in 10..20 {
        open_disk_put_and_erase(&lab, &[item], &[]).await;
    }
    open_disk_put_and_erase(&lab, &[2, 3], &[]).await;
    open_disk_put_and_erase(&lab, &[1], &[1, 2]).await;
    open_disk_put_and_erase(&lab, &[4], &[]).await;
    let Opened::Ready(index) = Index::open(&lab.disk_path().join("index"), DISK).expect("opens") else {
        panic!("the index was closed cleanly");
    };
    let scopes = [1, 2].map(|n| EraseScope::Item(shard_address(n, 0).item));
    index.drop_traces(&scopes).and_then(|()| index.flush()).expect("writes");
    drop(index);
    open_disk_and_free_segments(&lab, 0).await;
    open_disk_put_and_erase(&lab, &[5], &[]).await;
    open_disk_and_free_segments(&lab, 1).await;
    open_disk_put_and_erase(&lab, &[6], &[]).await;
    open_disk_and_free_segments(&lab, TOMBSTONE_MS).await;
    let disk = lab.open_disk();
    assert_eq!((has_tombstone(&disk, 1).await, has_tombstone(&disk, 2).await), (false, true));
}

#[tokio::test]
async fn a_power_cut_at_any_step_of_freeing_loses_no_shard_and_no_tombstone() {
    let lab = Lab::new();
    let files = Arc::new(FaultyFiles::default());
    open_disk_put_and_erase(&lab, &[1, 2], &[]).await;
    open_disk_put_and_erase(&lab, &[3], &[1, 3]).await;
    open_disk_put_and_erase(&lab, &[4], &[]).await;
    let disk = lab.open_disk_with_faulty_files(&files);
    files.update_fault_plan(|plan| plan.hold_syncs = true);
    let mut freeing = Box::pin(free_segments_in_one_pass(&disk, 0));
    assert!(poll_once(&mut freeing).is_pending());
    files.wait_for_held_sync();
    let torn = lab.copy_as_if_crashed();
    let carried = lab.copy_as_if_crashed();
    files.update_fault_plan(|plan| plan.hold_syncs = false);
    freeing.await;
    patch_file(&torn.segment_path(4), |bytes| bytes[6000..].fill(0));
    fs::write(carried.disk_path().join(format!("{FILE_NAME}.tmp")), [0x82]).expect("writes");
    let listed = lab.copy_as_if_crashed();
    let unlinked = lab.copy_as_if_crashed();
    fs::copy(carried.segment_path(2), listed.segment_path(2)).expect("copies");
    for (step, cut) in [("torn", torn), ("carried", carried), ("listed", listed), ("unlinked", unlinked)] {
        let without_index = cut.copy_as_if_crashed();
        without_index.delete_index();
        for cut in [cut, without_index] {
            // The second round finds what the first has freed.
            for _ in 0..2 {
                let found = cut.open_disk();
                assert_holds_exactly_undamaged(&found, &[2, 4]).await;
                free_segments_in_one_pass(&found, 0).await;
                assert!(has_tombstone(&found, 1).await && has_tombstone(&found, 3).await, "{step}");
                assert!(!cut.segment_path(2).exists(), "{step}");
                Arc::new(found).shutdown_and_close_files().await;
                cut.delete_index();
            }
        }
    }
}

#[tokio::test]
async fn a_segment_stays_if_it_is_damaged_or_the_index_has_lost_its_shard_or_its_tombstones_find_no_room() {
    let lab = Lab::new();
    let files = Arc::new(FaultyFiles::default());
    for (put, erased) in [(1, &[][..]), (2, &[2]), (3, &[3]), (4, &[])] {
        open_disk_put_and_erase(&lab, &[put], erased).await;
    }
    let Opened::Ready(index) = Index::open(&lab.disk_path().join("index"), DISK).expect("opens") else {
        panic!("the index was closed cleanly");
    };
    index.commit_change(&Change { dropped_shards: vec![shard_address(1, 0)], ..Change::default() }).expect("writes");
    drop(index);
    patch_file(&lab.segment_path(2), |bytes| bytes[4096] ^= 1);
    let disk = lab.open_disk_with_faulty_files(&files);
    files.update_fault_plan(|plan| plan.fail_create = Some(libc::ENOSPC));
    assert_eq!(disk.run_erase_chore(Chore::Free(UnixMillis(0))).await, Err(EraseError::DiskFull { disk: DISK }));
    assert_eq!(existing_segment_numbers(&lab), [1, 2, 3, 4]);
    files.update_fault_plan(|plan| plan.fail_create = None);
    free_segments_in_one_pass(&disk, 0).await;
    assert_eq!(existing_segment_numbers(&lab), [1, 2, 4, 5]);
    let robbed = lab.copy_as_if_crashed();
    fs::remove_file(robbed.segment_path(4)).expect("removes");
    assert_eq!(robbed.open_disk().recovery_report().segments_missing, [4]);
}
