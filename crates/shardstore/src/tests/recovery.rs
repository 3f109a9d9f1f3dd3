use std::os::unix::fs::FileExt;

use super::*;
use crate::{
    Corruption, DamagedRange, RecoveryReport,
    index::{Change, Index, Location, Opened, Row, SegmentRow},
    recovery,
    segment::Segments,
};

/// The rows of the index, read while the disk is closed.
fn read_index_rows(lab: &Lab) -> Vec<Row> {
    match Index::open(&lab.disk_path().join("index"), DISK).expect("opens") {
        Opened::Ready(index) => index.rows_for_comparison(),
        Opened::Unfinished(_) => panic!("it is not complete"),
        Opened::Unusable(why) => panic!("{why}"),
    }
}

async fn shut_down_disk(disk: Disk) {
    disk.shutdown().await;
}

fn unwrap_corruption(error: GetError) -> Corruption {
    match error {
        GetError::Corrupt { what, .. } => what,
        other => panic!("{other}"),
    }
}

#[tokio::test]
async fn a_lost_index_is_rebuilt_and_equals_the_old_one() {
    let lab = Lab::with_small_segments();
    let disk = lab.open_disk();
    let shards: Vec<_> = (1..=20).map(|n| sample_shard(n, 3000 + usize::from(n) * 700)).collect();
    put_one_by_one(&disk, &shards).await;
    disk.erase(&erase_permit_for(&[EraseScope::Item(shards[3].address.item)])).await.expect("erases");
    shut_down_disk(disk).await;
    // A second run, so that there are segments of both.
    let disk = lab.open_disk();
    let more: Vec<_> = (30..=35).map(|n| sample_shard(n, 9000)).collect();
    put_one_by_one(&disk, &more).await;
    disk.erase(&erase_permit_for(&[EraseScope::Item(more[2].address.item)])).await.expect("erases");
    shut_down_disk(disk).await;
    let before = read_index_rows(&lab);

    lab.delete_index();
    let disk = lab.open_disk();
    assert_eq!(disk.recovery_report().rebuilt.as_deref(), Some("there is none"));
    assert_eq!((disk.recovery_report().shards_indexed, disk.recovery_report().tombstones_indexed), (26, 2));
    assert_eq!(disk.recovery_report().damaged, []);
    assert_eq!(disk.recovery_report().torn_bytes, 0);
    shut_down_disk(disk).await;
    assert_eq!(read_index_rows(&lab), before);

    let disk = Disk::open_and_rebuild_index(&lab.disk_config(), &EXPECTED, &lab.settings).expect("opens");
    assert!(disk.recovery_report().rebuilt.is_some());
    shut_down_disk(disk).await;
    assert_eq!(read_index_rows(&lab), before);
    let kept: Vec<_> = shards.into_iter().chain(more).filter(|shard| ![4, 32].contains(&shard.tag[0])).collect();
    assert_holds(&lab.open_disk(), &kept).await;
}

#[tokio::test]
async fn an_index_that_cannot_be_read_or_is_of_another_disk_is_rebuilt() {
    let lab = Lab::new();
    let disk = lab.open_disk();
    put_one_by_one(&disk, &[sample_shard(1, 100), sample_shard(2, 100)]).await;
    shut_down_disk(disk).await;

    fs::write(lab.disk_path().join("index").join("CURRENT"), "nonsense\n").expect("writes");
    let disk = lab.open_disk();
    assert!(disk.recovery_report().rebuilt.is_some());
    assert_holds(&disk, &[sample_shard(1, 100), sample_shard(2, 100)]).await;
    shut_down_disk(disk).await;

    lab.delete_index();
    let other = DiskId::new([0xee; 16]);
    let index = Index::replace_with_empty(&lab.disk_path().join("index"), other).expect("creates");
    index.mark_complete(other).expect("writes");
    drop(index);
    let disk = lab.open_disk();
    assert_eq!(disk.recovery_report().rebuilt.as_deref(), Some("its marker does not fit"));
    assert_holds(&disk, &[sample_shard(1, 100), sample_shard(2, 100)]).await;
    shut_down_disk(disk).await;

    // Half built: the index is marked complete last.
    lab.delete_index();
    drop(Index::replace_with_empty(&lab.disk_path().join("index"), DISK).expect("creates"));
    let disk = lab.open_disk();
    assert!(disk.recovery_report().rebuilt.is_some());
    assert_holds(&disk, &[sample_shard(1, 100), sample_shard(2, 100)]).await;
}

#[tokio::test]
async fn what_a_killed_process_had_acknowledged_is_there() {
    let lab = Lab::with_small_segments();
    let disk = lab.open_disk();
    let shards: Vec<_> = (1..=9).map(|n| sample_shard(n, 9000)).collect();
    put_one_by_one(&disk, &shards).await;
    let killed = lab.copy_as_if_crashed();
    let found = killed.open_disk();
    assert_eq!(found.recovery_report().rebuilt, None);
    assert_holds(&found, &shards).await;
    // New puts go to a new segment, never to an old tail.
    let segments = fs::read_dir(killed.disk_path().join("segments")).expect("lists").count();
    let tail = fs::read(killed.segment_path(segments.try_into().expect("few"))).expect("reads");
    put_one_by_one(&found, &[sample_shard(10, 9000)]).await;
    assert_eq!(fs::read(killed.segment_path(segments.try_into().expect("few"))).expect("reads"), tail);
    assert_holds(&found, &shards).await;
}

#[tokio::test]
async fn an_index_that_is_behind_the_segments_catches_up() {
    let lab = Lab::with_small_segments();
    let disk = lab.open_disk();
    put_one_by_one(&disk, &[sample_shard(1, 20_000), sample_shard(2, 20_000)]).await;
    shut_down_disk(disk).await;
    let disk = lab.open_disk();
    put_one_by_one(&disk, &[sample_shard(3, 20_000)]).await;
    // The index as RocksDB recovers it after a power cut, without its last writes.
    let behind = lab.copy_as_if_crashed();
    put_one_by_one(&disk, &(4..=12).map(|n| sample_shard(n, 20_000)).collect::<Vec<_>>()).await;
    disk.erase(&erase_permit_for(&[EraseScope::Item(shard_address(2, 0).item)])).await.expect("erases");
    shut_down_disk(disk).await;
    let whole = read_index_rows(&lab);

    lab.delete_index();
    copy_folder(&behind.disk_path().join("index"), &lab.disk_path().join("index")).expect("copies");
    let disk = lab.open_disk();
    assert_eq!(disk.recovery_report().rebuilt, None);
    assert_eq!((disk.recovery_report().shards_indexed, disk.recovery_report().tombstones_indexed), (10, 1));
    assert_eq!(disk.recovery_report().damaged, []);
    shut_down_disk(disk).await;
    assert_eq!(read_index_rows(&lab), whole);
}

/// The offsets of the records in a RocksDB write-ahead log. Each begins with checksum, length and kind, in blocks of 32
/// KiB.
fn wal_record_offsets(log: &[u8]) -> Vec<usize> {
    let mut found = Vec::new();
    let mut at = 0;
    while let Some([_, _, _, _, low, high, kind]) = log.get(at..at + 7) {
        if at % 32_768 > 32_768 - 7 {
            at = at.next_multiple_of(32_768);
        } else if *kind == 0 {
            break;
        } else {
            found.push(at);
            at += 7 + usize::from(u16::from_le_bytes([*low, *high]));
        }
    }
    found
}

#[test]
fn a_power_cut_leaves_no_hole_in_the_index_whatever_pages_got_to_the_disk() {
    let lab = Lab::new();
    let index = Index::replace_with_empty(&lab.disk_path().join("index"), DISK).expect("creates");
    index.mark_complete(DISK).expect("writes");
    // Enough groups that some end exactly at a block boundary of a write-ahead log.
    for n in 0..8000 {
        let offset = n * 4096;
        let payload_bytes = 1;
        let payload_crc32c = 1;
        let shards = vec![(shard_address(1, n), Location { segment: 1, offset, payload_bytes, payload_crc32c })];
        let row = SegmentRow { indexed_to: offset + 4096, proven_to: offset + 4096, closed: false };
        index.commit_change(&Change { shards, segments: vec![(1, row)], ..Change::default() }).expect("writes");
        if n == 4000 {
            index.flush().expect("flushes");
        }
    }
    let cut = lab.copy_as_if_crashed();
    for entry in fs::read_dir(cut.disk_path().join("index")).expect("lists") {
        let path = entry.expect("lists").path();
        if path.extension().is_some_and(|end| end == "log") {
            patch_file(&path, |bytes| {
                // Zero the last records of a block whose next block begins with a new record.
                let records = wal_record_offsets(bytes);
                let next = (2..records.len())
                    .find(|n| records[*n].is_multiple_of(32_768) && matches!(bytes[records[*n] + 6], 1 | 2));
                next.into_iter().for_each(|next| bytes[records[next - 2]..records[next]].fill(0));
            });
        }
    }
    let Opened::Ready(left) = Index::open(&cut.disk_path().join("index"), DISK).expect("opens") else {
        panic!("unusable")
    };
    let indexed = left.read_segment_rows().expect("reads")[&1].indexed_to / 4096;
    assert!(indexed > 4000, "what was flushed is there");
    let missing: Vec<_> =
        (0..indexed).filter(|n| left.find_shard_location(&shard_address(1, *n)).expect("reads").is_none()).collect();
    assert_eq!(missing, [0_u64; 0], "of {indexed} that nobody will look for again");
}

#[tokio::test]
async fn an_index_that_was_being_built_is_built_further() {
    let lab = Lab::with_small_segments();
    let disk = lab.open_disk();
    let shards: Vec<_> = (1..=12).map(|n| sample_shard(n, 20_000)).collect();
    put_one_by_one(&disk, &shards).await;
    disk.erase(&erase_permit_for(&[EraseScope::Item(shards[3].address.item)])).await.expect("erases");
    shut_down_disk(disk).await;
    let whole = read_index_rows(&lab);

    // Simulate a rebuild that was interrupted after the second segment.
    lab.delete_index();
    let later: Vec<_> = (3..).map(|number| lab.segment_path(number)).take_while(|path| path.exists()).collect();
    let aside = |path: &Path| lab.folder.path().join(path.file_name().expect("a name"));
    later.iter().for_each(|path| fs::rename(path, aside(path)).expect("moves"));
    let index = Index::replace_with_empty(&lab.disk_path().join("index"), DISK).expect("creates");
    let segments = Segments::new(lab.disk_path().join("segments"), 2);
    recovery::bring_index_up_to_date(DISK, &segments, &index, &mut RecoveryReport::default()).expect("scans");
    drop(index);
    later.iter().for_each(|path| fs::rename(aside(path), path).expect("moves"));

    let disk = lab.open_disk();
    assert_eq!(disk.recovery_report().rebuilt.as_deref(), Some("it was being built"));
    assert!(disk.recovery_report().shards_indexed < 12, "not from the beginning");
    shut_down_disk(disk).await;
    assert_eq!(read_index_rows(&lab), whole);
}

/// Cuts the last record of three at every 1024 bytes, once by length and once by zeros.
#[tokio::test]
async fn a_torn_last_record_is_discarded_and_earlier_ones_survive() {
    let lab = Lab::new();
    let disk = lab.open_disk();
    let shards = [sample_shard(1, 8000), sample_shard(2, 8000), sample_shard(3, 8000)];
    put_one_by_one(&disk, &shards).await;
    shut_down_disk(disk).await;
    lab.delete_index();
    let start = record_offset(2, 8000);
    let end = record_offset(3, 8000);
    assert_eq!(fs::read(lab.segment_path(1)).expect("reads").len(), end);
    for cut in (start..end).step_by(1024) {
        for zeros in [false, true] {
            let torn = lab.copy_as_if_crashed();
            patch_file(&torn.segment_path(1), |bytes| {
                bytes.truncate(cut);
                if zeros {
                    bytes.resize(end, 0);
                }
            });
            let disk = torn.open_disk();
            let report = disk.recovery_report();
            assert_eq!(report.damaged, [], "cut at {cut}");
            let whole = if zeros || cut > start { u64::try_from(end - start).expect("small") } else { 0 };
            assert!(report.torn_bytes <= whole && (whole == 0 || report.torn_bytes > 0), "cut at {cut}: {report:?}");
            assert_holds(&disk, &shards[..2]).await;
            assert!(matches!(disk.get(&shards[2].address).await, Err(GetError::NotFound { .. })), "cut at {cut}");
            // The sender got no answer, and retries.
            disk.put(shards[2].clone()).await.expect("stored");
            assert_holds(&disk, &shards).await;
            shut_down_disk(disk).await;
            // Once the segment is closed, the torn record does not count as damage, even if the index is lost.
            torn.delete_index();
            let disk = torn.open_disk();
            assert_eq!(disk.recovery_report().damaged, [], "cut at {cut}");
            assert_holds(&disk, &shards).await;
        }
    }
}

#[tokio::test]
async fn a_torn_record_does_not_hide_good_ones_after_it() {
    let lab = Lab::new();
    let files = Arc::new(FaultyFiles::default());
    let disk = lab.open_disk_with_faulty_files(&files);
    disk.put(sample_shard(1, 8000)).await.expect("stored");
    files.update_fault_plan(|plan| plan.hold_syncs = true);
    let mut first = Box::pin(disk.put(sample_shard(2, 8000)));
    assert!(poll_once(&mut first).is_pending());
    files.wait_for_held_sync();
    let group = [sample_shard(3, 8000), sample_shard(4, 8000), sample_shard(5, 8000)];
    let mut puts: Vec<_> = group.iter().map(|shard| Box::pin(disk.put(shard.clone()))).collect();
    for put in &mut puts {
        assert!(poll_once(put).is_pending());
    }
    files.update_fault_plan(|plan| plan.hold_syncs = false);
    first.await.expect("stored");
    for put in puts {
        put.await.expect("stored");
    }
    shut_down_disk(disk).await;
    lab.delete_index();
    // Of the last group, the medium lost a block of the first's payload and the header of the second.
    patch_file(&lab.segment_path(1), |bytes| {
        bytes[record_offset(2, 8000) + 4096..][..4096].fill(0);
        bytes[record_offset(3, 8000)..][..4096].fill(0);
    });
    let disk = lab.open_disk();
    assert_eq!(disk.recovery_report().damaged, []);
    assert_eq!(disk.recovery_report().torn_bytes, 2 * padded_record_size_bytes(8000));
    assert_holds(&disk, &[sample_shard(1, 8000), sample_shard(2, 8000), sample_shard(5, 8000)]).await;
    for lost in [&group[0], &group[1]] {
        assert!(matches!(disk.get(&lost.address).await, Err(GetError::NotFound { .. })));
    }
}

#[tokio::test]
async fn a_flipped_byte_is_found_by_every_read_and_neighbours_are_not_affected() {
    let lab = Lab::new();
    let disk = lab.open_disk();
    let shards = [sample_shard(1, 8000), sample_shard(2, 8000), sample_shard(3, 8000)];
    put_one_by_one(&disk, &shards).await;
    shut_down_disk(disk).await;
    let start = record_offset(1, 8000);
    let payload_at = record_offset(2, 8000) - 8000;
    for at in [start, start + 9, start + 40, start + 60, start + 117, start + 191, payload_at, payload_at + 7999] {
        let flipped = lab.copy_as_if_crashed();
        patch_file(&flipped.segment_path(1), |bytes| bytes[at] ^= 0x10);
        let disk = flipped.open_disk();
        for through in ["get", "scrub"] {
            let error = match through {
                "get" => disk.get(&shards[1].address).await.map(|_| ()),
                _ => disk.scrub_shard(&shards[1].address).await.map(|_| ()),
            };
            unwrap_corruption(error.expect_err("never wrong bytes"));
        }
        assert_holds(&disk, &[shards[0].clone(), shards[2].clone()]).await;
        shut_down_disk(disk).await;

        flipped.delete_index();
        let disk = flipped.open_disk();
        assert_holds(&disk, &[shards[0].clone(), shards[2].clone()]).await;
        let error = disk.get(&shards[1].address).await.expect_err("never wrong bytes");
        if at >= payload_at {
            // The header is intact, so the shard is indexed and reads as corrupt.
            assert!(matches!(unwrap_corruption(error), Corruption::PayloadChecksum { .. }), "at {at}");
            assert_eq!(disk.recovery_report().damaged, []);
        } else {
            assert!(matches!(error, GetError::NotFound { .. }), "at {at}");
            let offset = u64::try_from(start).expect("small");
            assert_eq!(
                disk.recovery_report().damaged,
                [DamagedRange { segment: 1, offset, length: padded_record_size_bytes(8000) }]
            );
        }
    }
}

#[tokio::test]
async fn a_corrupt_shard_is_mended_by_putting_it_again() {
    let lab = Lab::new();
    let disk = lab.open_disk();
    let shards = [sample_shard(1, 8000), sample_shard(2, 8000)];
    put_one_by_one(&disk, &shards).await;
    let at = u64::try_from(record_offset(1, 8000) - 1).expect("small");
    let file = fs::OpenOptions::new().read(true).write(true).open(lab.segment_path(1)).expect("opens");
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).expect("reads");
    file.write_all_at(&[byte[0] ^ 1], at).expect("writes");
    file.sync_all().expect("syncs");
    unwrap_corruption(disk.scrub_shard(&shards[0].address).await.expect_err("corrupt"));

    let mut other = shards[0].clone();
    other.payload = sample_shard(9, 8000).payload;
    assert!(disk.put(other).await.is_err(), "other content stays refused, corrupt or not");
    disk.put(shards[0].clone()).await.expect("stored");
    assert_holds(&disk, &shards).await;
    assert_eq!(disk.stat().shards, 2);
    shut_down_disk(disk).await;
    let before = read_index_rows(&lab);
    lab.delete_index();
    let disk = lab.open_disk();
    assert_holds(&disk, &shards).await;
    shut_down_disk(disk).await;
    assert_eq!(read_index_rows(&lab), before, "the later copy wins in a rebuild, too");
}

#[tokio::test]
async fn swapped_records_are_found() {
    let lab = Lab::new();
    let disk = lab.open_disk();
    let shards = [sample_shard(1, 8000), sample_shard(2, 8000), sample_shard(3, 8000)];
    put_one_by_one(&disk, &shards).await;
    shut_down_disk(disk).await;
    let first = record_offset(0, 8000);
    let second = record_offset(1, 8000);
    let end = record_offset(2, 8000);
    patch_file(&lab.segment_path(1), |bytes| {
        let (head, tail) = bytes.split_at_mut(second);
        head[first..].swap_with_slice(&mut tail[..end - second]);
    });
    let disk = lab.open_disk();
    for shard in &shards[..2] {
        let what = unwrap_corruption(disk.get(&shard.address).await.expect_err("not this shard"));
        assert!(matches!(what, Corruption::Misplaced { segment: 1, .. }), "{what}");
    }
    assert_holds(&disk, &shards[2..]).await;
    shut_down_disk(disk).await;
    lab.delete_index();
    let disk = lab.open_disk();
    let length = 2 * padded_record_size_bytes(8000);
    assert_eq!(disk.recovery_report().damaged, [DamagedRange { segment: 1, offset: 4096, length }]);
    assert_holds(&disk, &shards[2..]).await;
}

#[tokio::test]
async fn a_payload_under_another_shards_header_is_found() {
    let lab = Lab::new();
    let disk = lab.open_disk();
    let shards = [sample_shard(1, 8000), sample_shard(2, 8000)];
    put_one_by_one(&disk, &shards).await;
    shut_down_disk(disk).await;
    let second = record_offset(1, 8000);
    let end = record_offset(2, 8000);
    patch_file(&lab.segment_path(1), |bytes| bytes.copy_within(second - 8000..second, end - 8000));
    let what = unwrap_corruption(lab.open_disk().get(&shards[1].address).await.expect_err("not its payload"));
    assert!(matches!(what, Corruption::PayloadChecksum { .. }), "{what}");
}

#[tokio::test]
async fn a_segment_that_was_cut_off_or_lost_is_reported_and_the_rest_is_read() {
    let lab = Lab::with_small_segments();
    let disk = lab.open_disk();
    let shards: Vec<_> = (1..=7).map(|n| sample_shard(n, 20_000)).collect();
    put_one_by_one(&disk, &shards).await;
    shut_down_disk(disk).await;

    let cut = lab.copy_as_if_crashed();
    patch_file(&cut.segment_path(1), |bytes| bytes.truncate(record_offset(1, 20_000) + 5000));
    let offset = u64::try_from(record_offset(1, 20_000) + 5000).expect("small");
    let length = 4096 + 3 * padded_record_size_bytes(20_000) - offset;
    let disk = cut.open_disk();
    assert_eq!(disk.recovery_report().damaged, [DamagedRange { segment: 1, offset, length }]);
    assert_eq!(unwrap_corruption(disk.get(&shards[1].address).await.expect_err("cut")), Corruption::Short);
    assert_eq!(unwrap_corruption(disk.scrub_shard(&shards[2].address).await.expect_err("cut")), Corruption::Short);
    assert_holds(&disk, &shards[..1]).await;
    assert_holds(&disk, &shards[3..]).await;
    shut_down_disk(disk).await;
    cut.delete_index();
    let disk = cut.open_disk();
    assert_eq!(disk.recovery_report().damaged, [DamagedRange { segment: 1, offset, length }]);
    assert_eq!(unwrap_corruption(disk.get(&shards[1].address).await.expect_err("cut")), Corruption::Short);
    assert_holds(&disk, &shards[3..]).await;
    shut_down_disk(disk).await;

    let lost = lab.copy_as_if_crashed();
    fs::remove_file(lost.segment_path(2)).expect("removes");
    let disk = lost.open_disk();
    assert_eq!(disk.recovery_report().segments_missing, [2]);
    let what = unwrap_corruption(disk.get(&shards[4].address).await.expect_err("lost"));
    assert_eq!(what, Corruption::SegmentMissing { segment: 2 });
    assert_holds(&disk, &shards[..3]).await;
    // The repaired shard goes to a new segment: a segment number is never reused.
    disk.put(shards[4].clone()).await.expect("stored");
    assert_holds(&disk, &shards[4..5]).await;
    assert!(!lost.segment_path(2).exists());
    shut_down_disk(disk).await;
    lost.delete_index();
    let disk = lost.open_disk();
    assert_eq!(disk.recovery_report().segments_missing, [2]);
    assert_holds(&disk, &[shards[0].clone(), shards[4].clone(), shards[6].clone()]).await;
}

#[tokio::test]
async fn a_segment_whose_name_is_damaged_is_still_read() {
    let lab = Lab::with_small_segments();
    let disk = lab.open_disk();
    let shards: Vec<_> = (1..=7).map(|n| sample_shard(n, 20_000)).collect();
    put_one_by_one(&disk, &shards).await;
    shut_down_disk(disk).await;
    lab.delete_index();
    for number in 1..=3 {
        patch_file(&lab.segment_path(number), |bytes| bytes[..4096].fill(0xff));
    }
    let disk = lab.open_disk();
    assert_holds(&disk, &shards).await;
}

#[tokio::test]
async fn an_empty_segment_of_a_crash_is_left_alone() {
    let lab = Lab::new();
    let disk = lab.open_disk();
    put_one_by_one(&disk, &[sample_shard(1, 100), sample_shard(2, 100)]).await;
    shut_down_disk(disk).await;
    // A segment that was created just before a crash, and never written.
    fs::write(lab.segment_path(2), "").expect("writes");
    let disk = lab.open_disk();
    put_one_by_one(&disk, &[sample_shard(3, 100)]).await;
    shut_down_disk(disk).await;
    assert_eq!(fs::metadata(lab.segment_path(2)).expect("is there").len(), 0);
    assert!(lab.segment_path(3).exists());
    // The third segment's name block covers the first, so damage there is detected without the index.
    lab.delete_index();
    patch_file(&lab.segment_path(1), |bytes| bytes[record_offset(1, 100) + 20] ^= 1);
    let disk = lab.open_disk();
    let offset = u64::try_from(record_offset(1, 100)).expect("small");
    assert_eq!(disk.recovery_report().damaged, [DamagedRange { segment: 1, offset, length: 4096 }]);
    assert_holds(&disk, &[sample_shard(1, 100), sample_shard(3, 100)]).await;
}
