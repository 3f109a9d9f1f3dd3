mod batches;

use std::fs;

use tokio::{sync::mpsc, time::Instant};

use super::stream::ACCEPT_MAX;
use super::*;
use crate::testing::{CLUSTER, MIB, NOW, Running, Silent, TIMEOUT, pseudorandom_footage, verify_fake_receipt};
use strongroom_files::file;

fn sample_original_details() -> OriginalDetails {
    OriginalDetails {
        device: "DSJ-1".parse().expect("a name"),
        unit: "U1".parse().expect("a name"),
        file_name: "a.mp4".to_owned(),
        file_name_bytes: None,
        recorded_start: NOW,
        recorded_end: NOW,
        activity: None,
        labels: BTreeMap::new(),
        media_type: None,
        device_proof: None,
        derived: None,
        facts: None,
    }
}

/// As after a start of the station: it has its folder, and nothing in hand.
fn fresh_ingest_options(running: &Running) -> IngestOptions {
    IngestOptions::new(Arc::new(UploadStateFolder::new(running.folder.path().join("station"))))
}

fn write_original_file(running: &Running, bytes: &[u8]) -> PathBuf {
    let path = running.folder.path().join("a.mp4");
    fs::write(&path, bytes).expect("writes");
    path
}

async fn ingest(client: &Client, path: &Path, options: &IngestOptions) -> Result<IngestedItem, IngestError> {
    let original = sample_original_details();
    let ignore = |_| {};
    let job = client.ingest_file(path, &original, options, &verify_fake_receipt, ignore);
    tokio::time::timeout(TIMEOUT, job).await.expect("in time")
}

fn assert_ingested(running: &Running, path: &Path, bytes: &[u8], done: &IngestedItem) {
    assert_eq!(done.blake3.as_bytes(), blake3::hash(bytes).as_bytes());
    assert_eq!(done.size_bytes, bytes.len() as u64);
    let receipt = file::with_suffix(path, ".receipt");
    assert_eq!(done.receipt_path.as_ref(), Some(&receipt));
    assert_eq!(fs::read(&receipt).expect("a receipt"), done.receipt);
    let state = running.fake.lock_state();
    let upload = state.uploads.values().find(|upload| upload.sealed).expect("sealed");
    assert!(upload.bytes == bytes, "the cluster has other bytes");
}

#[tokio::test]
async fn files_of_every_size_arrive_with_their_receipts() {
    for size in [0, 1, MIB, MIB + 1, 9 * MIB + 17] {
        let running = Running::start().await;
        let bytes = pseudorandom_footage(size);
        let path = write_original_file(&running, &bytes);
        let options = IngestOptions { sha256: size % 2 == 1, ..fresh_ingest_options(&running) };
        let done = ingest(&running.client(), &path, &options).await.expect("ingested");
        assert_ingested(&running, &path, &bytes, &done);
        assert!(!done.already_ingested);
    }
}

#[tokio::test]
async fn a_cut_stream_goes_on_from_what_is_committed_and_never_before() {
    let running = Running::start().await;
    running.fake.lock_state().cut_uploads = [3 * MIB, MIB, 5 * MIB].into();
    let bytes = pseudorandom_footage(12 * MIB + 5);
    let path = write_original_file(&running, &bytes);
    let done = ingest(&running.client(), &path, &fresh_ingest_options(&running)).await.expect("ingested");
    assert_ingested(&running, &path, &bytes, &done);
    let state = running.fake.lock_state();
    assert_eq!(state.upload_starts, [0, 2 * MIB, 2 * MIB, 6 * MIB]);
    assert_eq!(state.uploads.len(), 1, "one key throughout");
}

#[tokio::test]
async fn an_upload_that_an_older_stream_seals_as_the_next_begins_gets_its_receipt() {
    let running = Running::start().await;
    let bytes = pseudorandom_footage(3 * MIB);
    running.fake.lock_state().sealed_meanwhile = Some(bytes.clone());
    let path = write_original_file(&running, &bytes);
    let done = ingest(&running.client(), &path, &fresh_ingest_options(&running)).await.expect("ingested");
    assert_ingested(&running, &path, &bytes, &done);
    assert_eq!(running.fake.lock_state().uploads.len(), 1);
}

#[tokio::test]
async fn a_killed_client_goes_on_with_the_same_upload() {
    let running = Running::start().await;
    let bytes = pseudorandom_footage(16 * MIB);
    let path = write_original_file(&running, &bytes);
    let (committed, mut seen) = mpsc::channel(64);
    let client = running.client();
    let killed = path.clone();
    let options_then = fresh_ingest_options(&running);
    let task = tokio::spawn(async move {
        let original = sample_original_details();
        let tell = move |progress| {
            if let IngestProgress::Committed { done_bytes, .. } = progress
                && done_bytes >= 2 * MIB
            {
                committed.try_send(done_bytes).expect("room");
            }
        };
        client.ingest_file(&killed, &original, &options_then, &verify_fake_receipt, tell).await
    });
    seen.recv().await.expect("progress");
    task.abort();
    let killed = task.await;
    assert!(killed.is_err_and(|error| error.is_cancelled()), "killed on its way");
    let released = async {
        while fs::File::open(&path).expect("opens").try_lock().is_err() {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(TIMEOUT, released).await.expect("its thread ends too");

    let mut hashed = 0;
    let original = sample_original_details();
    let options = fresh_ingest_options(&running);
    let client = running.client();
    let note = |progress| {
        if let IngestProgress::Hashing { done_bytes, .. } = progress {
            hashed = done_bytes;
        }
    };
    let done = client.ingest_file(&path, &original, &options, &verify_fake_receipt, note).await.expect("ingested");
    assert_ingested(&running, &path, &bytes, &done);
    let state = running.fake.lock_state();
    assert_eq!(state.uploads.len(), 1, "one key throughout");
    assert_eq!(state.upload_starts.len(), 2);
    assert!(state.upload_starts[1] >= 2 * MIB, "committed bytes are not sent again");
    assert_eq!(hashed, state.upload_starts[1], "but they are hashed");
}

#[tokio::test]
async fn a_dead_node_is_passed_over() {
    let running = Running::start().await.with_a_dead_node_first();
    for size in [MIB / 2, 5 * MIB] {
        let bytes = pseudorandom_footage(size);
        let path = write_original_file(&running, &bytes);
        let done = ingest(&running.client(), &path, &fresh_ingest_options(&running)).await.expect("ingested");
        assert_ingested(&running, &path, &bytes, &done);
        running.fake.lock_state().uploads.clear();
        fs::remove_file(file::with_suffix(&path, ".receipt")).expect("removes");
    }
}

#[tokio::test]
async fn a_receipt_that_is_pending_is_waited_for() {
    for size in [100, 3 * MIB] {
        let running = Running::start().await;
        running.fake.lock_state().pending = 2;
        let bytes = pseudorandom_footage(size);
        let path = write_original_file(&running, &bytes);
        let done = ingest(&running.client(), &path, &fresh_ingest_options(&running)).await.expect("ingested");
        assert_ingested(&running, &path, &bytes, &done);
    }
}

#[tokio::test]
async fn other_bytes_in_the_cluster_are_never_sealed() {
    let running = Running::start().await;
    running.fake.lock_state().wrong_digests = true;
    let path = write_original_file(&running, &pseudorandom_footage(3 * MIB));
    let error = ingest(&running.client(), &path, &fresh_ingest_options(&running)).await.expect_err("other bytes");
    assert!(matches!(&error, IngestError::DigestMismatch { what, .. } if what.render_english() == "BLAKE3"), "{error}");
    assert!(running.fake.lock_state().uploads.values().all(|upload| !upload.sealed));
    assert!(!file::with_suffix(&path, ".receipt").exists());
}

#[tokio::test]
async fn a_receipt_of_other_bytes_is_not_kept() {
    for size in [100, 3 * MIB] {
        let running = Running::start().await;
        running.fake.lock_state().wrong_receipts = true;
        let path = write_original_file(&running, &pseudorandom_footage(size));
        let error = ingest(&running.client(), &path, &fresh_ingest_options(&running)).await.expect_err("rejected");
        assert!(matches!(error, IngestError::ReceiptRejected { .. }), "{error}");
        assert!(!file::with_suffix(&path, ".receipt").exists());
        running.fake.lock_state().wrong_receipts = false;
        ingest(&running.client(), &path, &fresh_ingest_options(&running)).await.expect("a later run asks again");
        assert_eq!(running.fake.lock_state().uploads.len(), 1, "and sends nothing again");
    }
}

#[tokio::test]
async fn a_file_that_changes_while_it_is_read_is_not_sealed_and_its_stream_does_not_look_finished() {
    let running = Running::start().await;
    let bytes = pseudorandom_footage(24 * MIB);
    let path = write_original_file(&running, &bytes);
    let original = sample_original_details();
    let options = fresh_ingest_options(&running);
    let client = running.client();
    let spoil = |progress| {
        if progress
            == (IngestProgress::Committed { done_bytes: 2 * MIB, arrived_bytes: 2 * MIB, total_bytes: 24 * MIB })
        {
            fs::OpenOptions::new()
                .append(true)
                .open(&path)
                .and_then(|mut file| io::Write::write_all(&mut file, b"x"))
                .expect("appends");
        }
    };
    let error = client.ingest_file(&path, &original, &options, &verify_fake_receipt, spoil).await.expect_err("changed");
    assert!(matches!(error, IngestError::FileChanged { .. }), "{error}");
    let broken_off = async {
        while running.fake.lock_state().uploads_broken_off == 0 {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(TIMEOUT, broken_off).await.expect("the node sees a reset, not an end");
    assert!(running.fake.lock_state().uploads.values().all(|upload| !upload.sealed));
    assert!(!file::with_suffix(&path, ".receipt").exists());
}

#[tokio::test]
async fn an_ingested_file_is_not_sent_again() {
    let running = Running::start().await;
    let path = write_original_file(&running, &pseudorandom_footage(3 * MIB));
    let client = running.client();
    let first = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("ingested");
    let again = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("known");
    assert_eq!(again, IngestedItem { already_ingested: true, is_read_whole: false, ..first.clone() });
    assert_eq!(running.fake.lock_state().upload_starts.len(), 1);

    // The camera begins its numbers again: another recording under the old name. The old receipt stays.
    fs::write(&path, pseudorandom_footage(3 * MIB + 1)).expect("writes");
    let other = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("ingested");
    assert!(!other.already_ingested && other.item != first.item);
    let kept = other.receipt_path.expect("a receipt");
    assert!(kept.starts_with(running.folder.path().join("station")), "{kept:?}");
    assert_eq!(find_receipt_by_digest(kept.parent().expect("a folder"), &other.blake3).expect("reads"), Some(kept));
    assert_eq!(fs::read(file::with_suffix(&path, ".receipt")).expect("reads"), first.receipt);
}

/// Counts the bytes that a run reads for the file's digest.
async fn ingest_counting_hashed_bytes(client: &Client, path: &Path, options: &IngestOptions) -> (IngestedItem, u64) {
    let mut hashed = 0;
    let note = |progress| {
        if let IngestProgress::Hashing { done_bytes, .. } = progress {
            hashed = done_bytes;
        }
    };
    let done = client
        .ingest_file(path, &sample_original_details(), options, &verify_fake_receipt, note)
        .await
        .expect("ingested");
    (done, hashed)
}

#[tokio::test]
async fn a_known_original_is_looked_at_and_read_only_where_it_looks_otherwise() {
    let running = Running::start().await;
    let path = write_original_file(&running, &pseudorandom_footage(5 * MIB));
    let client = running.client();
    ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("ingested");
    assert_eq!(
        ingest_counting_hashed_bytes(&client, &path, &fresh_ingest_options(&running)).await.1,
        0,
        "nothing is read again"
    );
    let reread = IngestOptions { reread: true, ..fresh_ingest_options(&running) };
    assert_eq!(ingest_counting_hashed_bytes(&client, &path, &reread).await.1, 5 * MIB);

    // Moved, as a card that is mounted elsewhere.
    let moved = running.folder.path().join("b.mp4");
    fs::rename(&path, &moved).expect("moves");
    fs::remove_file(file::with_suffix(&path, ".receipt")).expect("removes");
    let (done, _) = ingest_counting_hashed_bytes(&client, &moved, &fresh_ingest_options(&running)).await;
    assert!(done.already_ingested && done.copy_of.is_none());
    assert_eq!(done.receipt_path, Some(file::with_suffix(&moved, ".receipt")), "its receipt is fetched");
    assert_eq!(running.fake.lock_state().uploads.len(), 1);
}

#[tokio::test]
async fn copies_that_are_sent_at_once_are_one_item_and_each_has_its_receipt() {
    let running = Running::start().await;
    let one = write_original_file(&running, &pseudorandom_footage(5 * MIB));
    let other = running.folder.path().join("copy.mp4");
    fs::copy(&one, &other).expect("copies");
    let client = running.client();
    let options = fresh_ingest_options(&running);
    let (first, second) = tokio::join!(ingest(&client, &one, &options), ingest(&client, &other, &options));
    let first = first.expect("ingested");
    let second = second.expect("ingested");
    assert_eq!((first.item, running.fake.lock_state().uploads.len()), (second.item, 1));
    let copy = if second.already_ingested { &second } else { &first };
    assert!(copy.already_ingested && copy.copy_of.is_some(), "{copy:?}");
    for path in [one, other] {
        assert_eq!(fs::read(file::with_suffix(&path, ".receipt")).expect("a receipt"), first.receipt);
    }
}

#[tokio::test]
async fn each_empty_recording_is_an_item_of_its_own() {
    let running = Running::start().await;
    for name in ["a.mp4", "b.mp4"] {
        let path = running.folder.path().join(name);
        fs::write(&path, b"").expect("writes");
        for again in [false, true] {
            let done = ingest(&running.client(), &path, &fresh_ingest_options(&running)).await.expect("ingested");
            assert_eq!((done.size_bytes, done.already_ingested, done.copy_of), (0, again, None), "{name}");
        }
    }
    assert_eq!(running.fake.lock_state().uploads.len(), 2);
}

/// Changes a byte that no sample has, and puts the time of writing back.
fn change_unsampled_byte(path: &Path) {
    let modified = fs::metadata(path).and_then(|metadata| metadata.modified()).expect("a time");
    let file = fs::OpenOptions::new().write(true).open(path).expect("opens");
    std::os::unix::fs::FileExt::write_all_at(&file, b"!", 100_000).expect("writes");
    file.set_modified(modified).expect("sets the time");
}

#[tokio::test]
async fn a_file_that_was_changed_and_given_its_old_time_again_is_ingested() {
    let running = Running::start().await;
    let path = write_original_file(&running, &pseudorandom_footage(5 * MIB));
    let client = running.client();
    // Begun with other bytes.
    running.fake.lock_state().wrong_digests = true;
    ingest(&client, &path, &fresh_ingest_options(&running)).await.expect_err("not sealed");
    running.fake.lock_state().wrong_digests = false;
    change_unsampled_byte(&path);
    let first = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("begun anew");
    assert_ingested(&running, &path, &fs::read(&path).expect("reads"), &first);

    // Sealed with other bytes.
    fs::write(&path, pseudorandom_footage(5 * MIB)).expect("writes");
    for _ in 0..2 {
        let done = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("ingested");
        assert_ne!(done.item, first.item);
        assert_eq!(done.blake3.as_bytes(), blake3::hash(&pseudorandom_footage(5 * MIB)).as_bytes());
    }
    assert_eq!(running.fake.lock_state().uploads.values().filter(|upload| upload.sealed).count(), 2);
}

#[tokio::test]
async fn an_original_whose_folder_takes_no_receipt_is_ingested() {
    let running = Running::start().await;
    let folder = running.folder.path().join("card");
    fs::create_dir(&folder).expect("a folder");
    let long = folder.join("录".repeat(82) + ".mp4");
    let taken = folder.join("taken.mp4");
    fs::create_dir(file::with_suffix(&taken, ".receipt")).expect("something is in the way");
    for (path, size) in [(&long, 100), (&taken, 3 * MIB)] {
        fs::write(path, pseudorandom_footage(size)).expect("writes");
        let done = ingest(&running.client(), path, &fresh_ingest_options(&running)).await.expect("ingested");
        let kept = done.receipt_path.clone().expect("a receipt");
        assert!(kept.starts_with(running.folder.path().join("station/receipts")), "{kept:?}");
        assert_eq!(fs::read(kept).expect("reads"), done.receipt);
        let again = ingest(&running.client(), path, &fresh_ingest_options(&running)).await.expect("known");
        assert_eq!(again, IngestedItem { already_ingested: true, is_read_whole: size < MIB, ..done });
    }
    assert_eq!(fs::read_dir(&folder).expect("lists").count(), 3, "nothing is written there");
}

#[tokio::test]
async fn a_sealed_upload_whose_receipt_was_lost_gets_it_without_sending() {
    let running = Running::start().await;
    let bytes = pseudorandom_footage(3 * MIB);
    let path = write_original_file(&running, &bytes);
    let client = running.client();
    let nowhere = IngestOptions { receipt: ReceiptDestination::Nowhere, ..fresh_ingest_options(&running) };
    let first = ingest(&client, &path, &nowhere).await.expect("ingested");
    assert_eq!(first.receipt_path, None);
    let second = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("found");
    assert_eq!(second.item, first.item);
    assert_ingested(&running, &path, &bytes, &second);
    assert_eq!(running.fake.lock_state().upload_starts.len(), 1, "sent once");
}

#[tokio::test]
async fn a_receipt_that_this_cluster_does_not_stand_by_keeps_nothing_from_being_sent() {
    let running = Running::start().await;
    let bytes = pseudorandom_footage(3 * MIB);
    let path = write_original_file(&running, &bytes);
    let client = running.client();
    let first = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("ingested");
    let receipt = String::from_utf8(first.receipt.to_vec()).expect("text");
    let elsewhere = receipt.replace(&CLUSTER.to_string(), &strongroom_types::ClusterId::new([2; 16]).to_string());
    assert_ne!(elsewhere, receipt);
    let forged = receipt.replace(&first.item.to_string(), &ItemId::new([77; 16]).to_string());
    assert_ne!(forged, receipt);
    for (number, (wrong, uploads)) in [(elsewhere, 2), (forged, 3)].into_iter().enumerate() {
        fs::write(file::with_suffix(&path, ".receipt"), wrong).expect("writes");
        // Another station, which remembers nothing.
        let station = UploadStateFolder::new(running.folder.path().join(format!("other{number}")));
        let done = ingest(&client, &path, &IngestOptions::new(Arc::new(station))).await.expect("ingested");
        assert!(!done.already_ingested);
        assert_eq!(running.fake.lock_state().uploads.len(), uploads);
    }

    // An original that the station remembers and the cluster does not know is sent again too.
    fs::remove_file(file::with_suffix(&path, ".receipt")).expect("removes");
    running.fake.lock_state().uploads.clear();
    let again = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("ingested");
    assert!(!again.already_ingested);
    assert_ingested(&running, &path, &bytes, &again);
}

#[tokio::test]
async fn what_the_cluster_lost_is_sent_again_and_its_old_receipt_is_set_aside() {
    for (is_beside, remembers) in [(true, true), (true, false), (false, true), (false, false)] {
        let running = Running::start().await;
        let path = write_original_file(&running, &pseudorandom_footage(2 * MIB));
        let client = running.client();
        let receipt = if is_beside {
            ReceiptDestination::Beside
        } else {
            ReceiptDestination::In(running.folder.path().join("receipts"))
        };
        let options = IngestOptions { receipt, ..fresh_ingest_options(&running) };
        let first = ingest(&client, &path, &options).await.expect("ingested");
        running.fake.lock_state().uploads.values_mut().for_each(|upload| upload.item = [99; 16]);
        if !remembers {
            fs::remove_dir_all(running.folder.path().join("station")).expect("removes");
        }
        let again = ingest(&client, &path, &options).await.expect("ingested");
        assert_eq!((again.already_ingested, again.lost_as), (false, Some(first.item)));
        let place = first.receipt_path.expect("a receipt");
        assert_eq!(fs::read(&place).expect("reads"), again.receipt);
        let files =
            fs::read_dir(place.with_file_name(".")).expect("lists").map(|entry| entry.expect("an entry").path());
        let lost = files.filter(|file| file.extension().is_some_and(|ending| ending == "lost"));
        assert_eq!(lost.map(|file| fs::read(file).expect("reads")).collect::<Vec<_>>(), [first.receipt.to_vec()]);
    }
}

#[tokio::test]
async fn what_was_disposed_of_or_removed_is_not_sent_again() {
    let running = Running::start().await;
    let path = write_original_file(&running, &pseudorandom_footage(2 * MIB));
    let client = running.client();
    let first = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("ingested");
    for (reason, is_gone) in [(Reason::Disposed, true), (Reason::Removed, true), (Reason::Restricted, false)] {
        running.fake.lock_state().receipts_refused = Some(reason);
        let again = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("known");
        assert_eq!(again, IngestedItem { already_ingested: true, is_read_whole: false, is_gone, ..first.clone() });
        let other = IngestOptions::new(Arc::new(UploadStateFolder::new(running.folder.path().join("other"))));
        ingest(&client, &path, &other).await.expect_err("another station is told why");
    }
    assert_eq!(running.fake.lock_state().uploads.len(), 1);
}

#[tokio::test]
async fn an_expired_upload_begins_anew() {
    let running = Running::start().await;
    let bytes = pseudorandom_footage(3 * MIB);
    let path = write_original_file(&running, &bytes);
    let client = running.client();
    running.fake.lock_state().wrong_digests = true;
    ingest(&client, &path, &fresh_ingest_options(&running)).await.expect_err("not sealed");
    {
        let mut state = running.fake.lock_state();
        state.wrong_digests = false;
        state.expired = state.uploads.keys().cloned().collect();
        state.uploads.clear();
    }
    let done = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("ingested");
    assert_ingested(&running, &path, &bytes, &done);
}

#[tokio::test]
async fn an_upload_whose_key_was_forgotten_goes_on_while_the_cluster_knows_it() {
    for is_known in [true, false] {
        let running = Running::start().await;
        let bytes = pseudorandom_footage(3 * MIB);
        let path = write_original_file(&running, &bytes);
        let client = running.client();
        running.fake.lock_state().wrong_digests = true;
        ingest(&client, &path, &fresh_ingest_options(&running)).await.expect_err("not sealed");
        {
            let mut state = running.fake.lock_state();
            state.wrong_digests = false;
            let (_, upload) = state.uploads.pop_first().expect("one upload");
            let item = if is_known { upload.item } else { [55; 16] };
            state.uploads.insert("forgotten".to_owned(), crate::testing::Upload { item, ..upload });
        }
        let done = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("ingested");
        assert_ingested(&running, &path, &bytes, &done);
        let started = running.fake.lock_state().upload_starts.clone();
        assert_eq!(started.len(), if is_known { 1 } else { 2 }, "sent again only where it is gone");
    }
}

#[tokio::test]
async fn an_original_that_was_sealed_before_its_station_died_is_one_item_also_when_its_key_was_forgotten() {
    let running = Running::start().await;
    let bytes = pseudorandom_footage(3 * MIB);
    let path = write_original_file(&running, &bytes);
    let client = running.client_with_patience(Duration::from_millis(20));
    running.fake.lock_state().pending = usize::MAX;
    let short = IngestOptions { patience: Duration::from_millis(100), ..fresh_ingest_options(&running) };
    ingest(&client, &path, &short).await.expect_err("no receipt comes");
    {
        let mut state = running.fake.lock_state();
        state.pending = 0;
        let (_, upload) = state.uploads.pop_first().expect("one upload");
        assert!(upload.sealed);
        state.uploads.insert("forgotten".to_owned(), upload);
    }
    let done = ingest(&client, &path, &fresh_ingest_options(&running)).await.expect("ingested");
    assert_ingested(&running, &path, &bytes, &done);
    let state = running.fake.lock_state();
    assert_eq!(state.uploads.values().filter(|upload| upload.sealed).count(), 1, "a second item");
    assert_eq!(state.upload_starts.len(), 1, "it was sent again");
}

#[tokio::test]
async fn another_description_is_another_upload() {
    let running = Running::start().await;
    let path = write_original_file(&running, &pseudorandom_footage(3 * MIB));
    let client = running.client();
    running.fake.lock_state().wrong_digests = true;
    ingest(&client, &path, &fresh_ingest_options(&running)).await.expect_err("not sealed");
    let other = OriginalDetails { device: "DSJ-2".parse().expect("a name"), ..sample_original_details() };
    client
        .ingest_file(&path, &other, &fresh_ingest_options(&running), &verify_fake_receipt, |_| {})
        .await
        .expect_err("not sealed");
    assert_eq!(running.fake.lock_state().uploads.len(), 2);
}

#[tokio::test]
async fn a_refusal_is_final_and_has_its_exit_code() {
    let running = Running::start().await;
    running.fake.lock_state().refuse = Some(Reason::RoleNotAllowed);
    let path = write_original_file(&running, &pseudorandom_footage(3 * MIB));
    let error = ingest(&running.client(), &path, &fresh_ingest_options(&running)).await.expect_err("refused");
    assert_eq!(error.exit_kind().code(), 3);
    let IngestError::Client(error) = error else { panic!("{error}") };
    assert!(error.is_refused_for(Reason::RoleNotAllowed));
}

#[tokio::test]
async fn a_cluster_that_asks_to_try_again_is_waited_for_until_patience_ends() {
    let running = Running::start().await;
    let client = running.client_with_patience(Duration::from_millis(20));
    for size in [100, 3 * MIB] {
        running.fake.lock_state().refuse = Some(Reason::NoLeader);
        let path = write_original_file(&running, &pseudorandom_footage(size));
        let short = IngestOptions { patience: Duration::from_millis(300), ..fresh_ingest_options(&running) };
        let error = ingest(&client, &path, &short).await.expect_err("no leader");
        assert_eq!(error.exit_kind().code(), 1);

        // The patience of one call ends several times before the cluster has a leader again: at the beginning, and at the seal.
        let mut told = 0;
        let tell = |progress| match progress {
            IngestProgress::Waiting { reason } => {
                assert_eq!(reason, Some(Reason::NoLeader));
                told += 1;
                if told % 3 == 0 {
                    running.fake.lock_state().refuse = None;
                }
            }
            IngestProgress::Sealing => running.fake.lock_state().refuse = Some(Reason::NoLeader),
            IngestProgress::Hashing { .. } | IngestProgress::Committed { .. } => {}
        };
        let original = sample_original_details();
        let options = fresh_ingest_options(&running);
        let job = client.ingest_file(&path, &original, &options, &verify_fake_receipt, tell);
        tokio::time::timeout(TIMEOUT, job).await.expect("in time").expect("ingested, with a leader");
        assert_eq!(told, if size == 100 { 3 } else { 6 });
    }
}

#[tokio::test]
async fn patience_ends_when_it_was_said_to_wherever_the_cluster_falls_silent() {
    let patience = Duration::from_secs(3);
    let waits = |silent: Silent, size: u64| async move {
        let running = Running::start().await;
        {
            let mut state = running.fake.lock_state();
            state.silent = Some(silent);
            state.pending = usize::from(silent == Silent::Receipt);
        }
        let path = write_original_file(&running, &pseudorandom_footage(size));
        let options = IngestOptions { patience, ..fresh_ingest_options(&running) };
        let begun = Instant::now();
        // Every other limit is longer than this test waits, so only the patience of the ingest can end it.
        let never = Duration::from_secs(3600);
        let client = running.client_with_settings(crate::ClientSettings {
            patience: never,
            call_deadline: never,
            ..Default::default()
        });
        let ended = tokio::time::timeout(ACCEPT_MAX * 2 / 3, ingest(&client, &path, &options)).await;
        let error = ended.unwrap_or_else(|_| panic!("{silent:?}, {size} bytes: no end")).expect_err("no answer");
        let waited = begun.elapsed();
        assert!(waited >= patience, "{silent:?}, {size} bytes: {waited:?}, {error}");
    };
    let large = [Silent::Open, Silent::Upload, Silent::Accepted, Silent::Seal, Silent::Receipt];
    let large = large.map(|silent| (silent, 3 * MIB));
    // One that a slow link takes minutes for, and one that it does not.
    let small = [(Silent::Open, MIB), (Silent::Original, 100)];
    futures::future::join_all(large.into_iter().chain(small).map(|(silent, size)| waits(silent, size))).await;
}

#[tokio::test]
async fn nothing_but_a_regular_file_is_ingested() {
    let running = Running::start().await;
    let folder = running.folder.path().to_owned();
    for path in [folder.join("absent.mp4"), folder] {
        let error = ingest(&running.client(), &path, &fresh_ingest_options(&running)).await.expect_err("no file");
        assert!(matches!(error, IngestError::File { doing: "read", .. }), "{error}");
    }
}

#[test]
fn a_station_remembers_where_state_belongs() {
    let folder = |set: &[(&str, &str)]| {
        UploadStateFolder::default_folder(|name| {
            set.iter().find(|(known, _)| *known == name).map(|(_, value)| value.into())
        })
    };
    assert_eq!(folder(&[("HOME", "/people/li")]), Some("/people/li/.local/state/strongroom".into()));
    assert_eq!(folder(&[("HOME", "/people/li"), ("XDG_STATE_HOME", "/state")]), Some("/state/strongroom".into()));
    assert_eq!(folder(&[("XDG_STATE_HOME", "relative")]), None);
}

#[tokio::test]
async fn a_known_original_is_sent_again_once_for_each_piece_of_news() {
    let running = Running::start().await;
    let path = write_original_file(&running, &pseudorandom_footage(2 * MIB));
    let marked = OriginalDetails { file_name: "a_IMP.mp4".to_owned(), ..sample_original_details() };
    let labelled = OriginalDetails { labels: [("content".to_owned(), "投诉".to_owned())].into(), ..marked.clone() };
    let attached = OriginalDetails { activity: "A-1".parse().ok(), ..labelled.clone() };
    let facts = Some(MediaFacts { is_companion: true, ..MediaFacts::UNKNOWN });
    let [log, renamed] = ["a.gps", "b.gps"].map(|name| OriginalDetails {
        file_name: name.to_owned(),
        facts: facts.clone(),
        ..sample_original_details()
    });
    let steps = [
        (sample_original_details(), 1),
        (marked, 2),
        (labelled, 3),
        (attached, 4),
        (sample_original_details(), 4),
        (log, 5),
        (renamed, 6),
    ];
    for (details, uploads) in steps {
        for _ in 0..2 {
            running
                .client()
                .ingest_file(&path, &details, &fresh_ingest_options(&running), &verify_fake_receipt, |_| {})
                .await
                .expect("ingested");
            assert_eq!(running.fake.lock_state().uploads.len(), uploads, "{details:?}");
        }
    }
}
