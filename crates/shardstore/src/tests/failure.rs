use super::*;
use crate::{DiskState, EraseError, PutError};

fn is_failed(disk: &Disk) -> bool {
    matches!(disk.stat().state, DiskState::Failed { .. })
}

#[tokio::test]
async fn a_failed_sync_stops_the_disk_for_writes_and_reads_go_on() {
    let lab = Lab::new();
    let files = Arc::new(FaultyFiles::default());
    let disk = lab.open_disk_with_faulty_files(&files);
    disk.put(sample_shard(1, 8000)).await.expect("stored");
    files.update_fault_plan(|plan| plan.hold_syncs = true);
    let mut waiting: Vec<_> = (2..=4).map(|n| Box::pin(disk.put(sample_shard(n, 8000)))).collect();
    for put in &mut waiting {
        assert!(poll_once(put).is_pending());
    }
    files.wait_for_held_sync();
    // `ENOSPC` from a sync must fail the disk, not just mark it as full.
    files.update_fault_plan(|plan| {
        plan.fail_sync = Some(libc::ENOSPC);
        plan.hold_syncs = false;
    });
    for put in waiting {
        let error = put.await.expect_err("not acknowledged");
        assert!(matches!(error, PutError::DiskFailed { disk: DISK, .. }), "{error}");
    }
    assert!(is_failed(&disk));
    // The disk stays failed although syncs would succeed again, because the lost data is unknown.
    files.update_fault_plan(|plan| plan.fail_sync = None);
    assert!(matches!(disk.put(sample_shard(5, 8000)).await, Err(PutError::DiskFailed { .. })));
    assert!(matches!(
        disk.erase(&erase_permit_for(&[EraseScope::Item(shard_address(1, 0).item)])).await,
        Err(EraseError::DiskFailed { .. })
    ));
    assert_holds(&disk, &[sample_shard(1, 8000)]).await;
    for n in 2..=5 {
        assert!(matches!(disk.get(&shard_address(n, 0)).await, Err(GetError::NotFound { .. })));
    }
    disk.shutdown().await;
    drop(disk);
    let disk = lab.open_disk();
    assert_holds(&disk, &[sample_shard(1, 8000)]).await;
    put_one_by_one(&disk, &(2..=5).map(|n| sample_shard(n, 8000)).collect::<Vec<_>>()).await;
    assert_eq!(disk.stat().state, DiskState::InService);
}

#[tokio::test]
async fn a_disk_that_has_left_its_folder_fails_at_whatever_is_asked_first() {
    for first in ["stat", "put", "put again", "get", "erase", "pin"] {
        let lab = Lab::new();
        let disk = lab.open_disk();
        disk.put(sample_shard(1, 8000)).await.expect("stored");
        let away = lab.folder.path().join("away");
        fs::rename(lab.disk_path(), &away).expect("moves");
        fs::create_dir(lab.disk_path()).expect("an empty mount point");
        let erase = erase_permit_for(&[EraseScope::Item(shard_address(1, 0).item)]);
        let has_noticed = match first {
            "stat" => is_failed(&disk),
            "put" => matches!(disk.put(sample_shard(2, 8000)).await, Err(PutError::DiskFailed { .. })),
            "put again" => matches!(disk.put(sample_shard(1, 8000)).await, Err(PutError::DiskFailed { .. })),
            "get" => matches!(disk.get(&shard_address(1, 0)).await, Err(GetError::DiskUnavailable { .. })),
            "erase" => matches!(disk.erase(&erase).await, Err(EraseError::DiskFailed { .. })),
            _ => disk.pin_policy(&voters::default_ledger_policy()).is_err(),
        };
        assert!(has_noticed, "{first}");
        disk.shutdown().await;
        drop(disk);
        assert_eq!(list_files_recursively(&lab.disk_path()), BTreeSet::new(), "{first}");
        fs::rename(&away, lab.disk_path()).expect("moves back");
        assert_holds(&lab.open_disk(), &[sample_shard(1, 8000)]).await;
    }
}

#[tokio::test]
async fn a_shard_is_not_acknowledged_where_its_file_went_during_the_sync() {
    let losses: [fn(&Lab); 2] = [
        |lab| fs::remove_file(lab.segment_path(1)).expect("removes"),
        |lab| {
            let copy = lab.copy_as_if_crashed();
            fs::rename(lab.disk_path(), lab.folder.path().join("away")).expect("moves");
            fs::rename(copy.disk_path(), lab.disk_path()).expect("a copy takes its place");
        },
    ];
    for lose in losses {
        let lab = Lab::new();
        let files = Arc::new(FaultyFiles::default());
        let disk = lab.open_disk_with_faulty_files(&files);
        files.update_fault_plan(|plan| plan.hold_syncs = true);
        let mut put = Box::pin(disk.put(sample_shard(1, 8000)));
        assert!(poll_once(&mut put).is_pending());
        files.wait_for_held_sync();
        lose(&lab);
        files.update_fault_plan(|plan| plan.hold_syncs = false);
        assert!(matches!(put.await, Err(PutError::DiskFailed { .. })));
        assert!(is_failed(&disk));
    }
}

#[tokio::test]
async fn a_failed_write_stops_the_disk() {
    for (create, write, truncate) in [
        (Some(libc::EIO), None, None),
        (None, Some(libc::EIO), None),
        // No space, and the partial write cannot be truncated.
        (None, Some(libc::ENOSPC), Some(libc::EIO)),
    ] {
        let lab = Lab::new();
        let files = Arc::new(FaultyFiles::default());
        let disk = lab.open_disk_with_faulty_files(&files);
        files.update_fault_plan(|plan| {
            plan.fail_create = create;
            plan.fail_write = write;
            plan.fail_truncate = truncate;
        });
        let error = disk.put(sample_shard(1, 8000)).await.expect_err("not acknowledged");
        assert!(matches!(error, PutError::DiskFailed { .. }), "{error}");
        assert!(is_failed(&disk));
    }
}

#[tokio::test]
async fn a_write_that_finds_no_space_is_refused_and_the_disk_goes_on() {
    let lab = Lab::new();
    let files = Arc::new(FaultyFiles::default());
    let disk = lab.open_disk_with_faulty_files(&files);
    files.update_fault_plan(|plan| plan.fail_create = Some(libc::ENOSPC));
    assert!(matches!(disk.put(sample_shard(1, 100_000)).await, Err(PutError::DiskFull { .. })));
    files.update_fault_plan(|plan| {
        plan.fail_create = None;
        plan.fail_write = Some(libc::ENOSPC);
    });
    for n in 1..=2 {
        assert!(matches!(disk.put(sample_shard(n, 100_000)).await, Err(PutError::DiskFull { .. })));
        assert_eq!(fs::metadata(lab.segment_path(1)).expect("is there").len(), 0, "cut off again");
    }
    files.update_fault_plan(|plan| plan.fail_write = None);
    disk.put(sample_shard(3, 100_000)).await.expect("stored");
    let length = fs::metadata(lab.segment_path(1)).expect("is there").len();
    files.update_fault_plan(|plan| plan.fail_write = Some(libc::EDQUOT));
    assert!(matches!(disk.put(sample_shard(4, 100_000)).await, Err(PutError::DiskFull { .. })));
    assert_eq!(fs::metadata(lab.segment_path(1)).expect("is there").len(), length);
    files.update_fault_plan(|plan| plan.fail_write = None);
    disk.put(sample_shard(4, 100_000)).await.expect("stored");
    assert_eq!(disk.stat().state, DiskState::InService);
    disk.shutdown().await;
    drop(disk);
    lab.delete_index();
    let disk = lab.open_disk();
    assert_eq!(disk.recovery_report().damaged, []);
    assert_holds(&disk, &[sample_shard(3, 100_000), sample_shard(4, 100_000)]).await;
    assert!(matches!(disk.get(&shard_address(1, 0)).await, Err(GetError::NotFound { .. })));
}

#[tokio::test]
async fn a_disk_with_free_space_is_full_while_its_writes_are_refused() {
    let lab = Lab::new();
    let files = Arc::new(FaultyFiles::default());
    let disk = lab.open_disk_with_faulty_files(&files);
    files.update_fault_plan(|plan| plan.fail_write = Some(libc::EDQUOT));
    assert!(matches!(disk.put(sample_shard(1, 100_000)).await, Err(PutError::DiskFull { .. })));
    assert_eq!(disk.stat().state, DiskState::Full);
}

#[tokio::test]
async fn an_idle_disk_finds_out_by_itself_whether_it_can_write() {
    let mut lab = Lab::new();
    lab.settings.probe_after = std::time::Duration::from_millis(20);
    let files = Arc::new(FaultyFiles::default());
    let disk = lab.open_disk_with_faulty_files(&files);
    let becomes = async |is_it: fn(&DiskState) -> bool| {
        let look = async {
            while !is_it(&disk.stat().state) {
                tokio::time::sleep(lab.settings.probe_after).await;
            }
        };
        tokio::time::timeout(std::time::Duration::from_secs(60), look).await.is_ok()
    };
    files.update_fault_plan(|plan| plan.fail_create = Some(libc::ENOSPC));
    assert!(becomes(|state| *state == DiskState::Full).await);
    files.update_fault_plan(|plan| plan.fail_create = None);
    assert!(becomes(|state| *state == DiskState::InService).await);
    files.update_fault_plan(|plan| plan.fail_write = Some(libc::EROFS));
    assert!(becomes(|state| matches!(state, DiskState::Failed { .. })).await);
    assert_eq!(list_files_recursively(&lab.disk_path().join("segments")), BTreeSet::new());
}

#[tokio::test]
async fn a_full_disk_refuses_puts_keeps_its_reserve_and_recovers() {
    let mut lab = Lab::new();
    // 100 blocks, of which 5 are the reserve and one is the segment's name.
    lab.capacity_bytes = Some(100 * 4096);
    let disk = lab.open_disk();
    let total = disk.stat().total_bytes;
    assert_eq!(total, 100 * 4096);
    // Eleven blocks each: eight fit into 94, a ninth does not.
    let shards: Vec<_> = (1..=8).map(|n| sample_shard(n, 44_000)).collect();
    put_one_by_one(&disk, &shards).await;
    let error = disk.put(sample_shard(9, 44_000)).await.expect_err("full");
    assert!(
        matches!(error, PutError::DiskFull { needed_bytes, .. } if needed_bytes == padded_record_size_bytes(44_000))
    );
    let stat = disk.stat();
    assert_eq!(stat.state, DiskState::Full);
    assert_eq!(stat.used_bytes, (1 + 8 * 11) * 4096);
    assert_eq!(stat.free_bytes, total - total / 100 * 5 - stat.used_bytes);
    disk.put(shards[0].clone()).await.expect("what is stored already needs no space");
    disk.put(sample_shard(10, 100)).await.expect("a smaller one fits");
    assert_holds(&disk, &shards).await;
    disk.shutdown().await;
    drop(disk);

    let disk = lab.open_disk();
    // After a reopen the usage comes from the file system, which may add a block of its own for a fragmented file.
    assert!([4096, 8192].contains(&(disk.stat().used_bytes - stat.used_bytes)), "{:?}", disk.stat());
    assert!(matches!(disk.put(sample_shard(9, 44_000)).await, Err(PutError::DiskFull { .. })));
    // The reserve leaves room for the tombstone.
    disk.erase(&erase_permit_for(&[EraseScope::Item(shards[0].address.item)])).await.expect("erases");
    disk.put(sample_shard(9, 44_000)).await.expect("stored");
    assert_eq!(disk.stat().state, DiskState::InService);
    assert_holds(&disk, &shards[1..]).await;
}

#[tokio::test]
async fn an_erase_works_when_no_put_does() {
    let mut lab = Lab::new();
    lab.capacity_bytes = Some(20 * 4096);
    let disk = lab.open_disk();
    // 19 blocks are above the reserve (5 % of 81,920 is below a block), one of them names the segment.
    put_one_by_one(&disk, &(1..=18).map(|n| sample_shard(n, 100)).collect::<Vec<_>>()).await;
    assert!(matches!(disk.put(sample_shard(19, 100)).await, Err(PutError::DiskFull { .. })));
    for n in 1..=18 {
        let erasure =
            disk.erase(&erase_permit_for(&[EraseScope::Item(shard_address(n, 0).item)])).await.expect("erases");
        assert_eq!(erasure.shards, 1);
    }
    assert_eq!(disk.stat().shards, 0);
}

#[tokio::test]
async fn closing_writes_what_waits_and_refuses_the_rest() {
    let lab = Lab::new();
    let files = Arc::new(FaultyFiles::default());
    let disk = lab.open_disk_with_faulty_files(&files);
    files.update_fault_plan(|plan| plan.hold_syncs = true);
    let mut waiting: Vec<_> = (1..=5).map(|n| Box::pin(disk.put(sample_shard(n, 8000)))).collect();
    for put in &mut waiting {
        assert!(poll_once(put).is_pending());
    }
    disk.refuse_new_puts();
    assert!(matches!(disk.put(sample_shard(6, 8000)).await, Err(PutError::Unavailable { .. })));
    files.update_fault_plan(|plan| plan.hold_syncs = false);
    for put in waiting {
        put.await.expect("stored");
    }
    disk.shutdown().await;
    assert_holds(&disk, &(1..=5).map(|n| sample_shard(n, 8000)).collect::<Vec<_>>()).await;
}

/// A writer that outlived its disk would close the index while the process exits.
#[tokio::test]
async fn a_disk_that_is_dropped_has_closed_its_files() {
    let lab = Lab::new();
    for number in 1..=10 {
        let disk = lab.try_open_disk().expect("the disk before it has let go of the folder");
        disk.put(sample_shard(number, 100)).await.expect("stored");
    }
}

#[tokio::test]
async fn a_disk_whose_index_is_damaged_says_that_it_has_failed() {
    for first in ["list", "scrub"] {
        let lab = Lab::new();
        let disk = lab.open_disk();
        let shards: Vec<_> =
            (0..600).map(|index| PutShard { address: shard_address(1, index), ..sample_shard(1, 100) }).collect();
        put_one_by_one(&disk, &shards).await;
        Arc::new(disk).shutdown_and_close_files().await;
        let disk = lab.open_disk();
        for entry in fs::read_dir(lab.disk_path().join("index")).expect("lists") {
            let path = entry.expect("is listed").path();
            if path.extension().is_some_and(|extension| extension == "sst") {
                patch_file(&path, |bytes| bytes.fill(0x55));
            }
        }
        assert!(!is_failed(&disk));
        let is_refused = match first {
            "list" => disk.list_shards(None, shards.len()).await.is_err(),
            _ => disk.scrub_shard(&shard_address(1, 300)).await.is_err(),
        };
        assert!(is_refused && is_failed(&disk), "{first}");
    }
}

#[tokio::test]
async fn a_disk_is_closed_only_when_its_last_reader_has_let_go() {
    let lab = Lab::new();
    let disk = Arc::new(lab.open_disk());
    let reader = Arc::clone(&disk);
    let mut closing = Box::pin(disk.shutdown_and_close_files());
    assert!(tokio::time::timeout(std::time::Duration::from_millis(300), &mut closing).await.is_err());
    drop(reader);
    closing.await;
    assert_eq!(lab.open_disk().stat().state, DiskState::InService);
}
