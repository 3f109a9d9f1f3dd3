//! Small originals that are sent side by side.

use futures::future::join_all;

use super::*;

/// Ingests twenty files, of which the cluster refuses one and another has a foreign receipt beside it.
async fn ingest_twenty_files(running: &Running, batches: Arc<Batches>) {
    let client = running.client();
    let folder = running.folder.path();
    let options = IngestOptions { batches: Some(Arc::clone(&batches)), ..fresh_ingest_options(running) };
    fs::write(folder.join("13.receipt"), "foreign").expect("writes");
    let one = async |number: usize| {
        let path = folder.join(number.to_string());
        let text = if number == 12 { "refused".to_owned() } else { number.to_string() };
        fs::write(&path, &text).expect("writes");
        let _room = batches.wait_for_room(text.len() as u64).await;
        match Box::pin(ingest(&client, &path, &options)).await {
            Err(IngestError::Client(error)) if number == 12 => {
                assert!(error.is_refused_for(Reason::OutsideUnit), "{error}")
            }
            outcome => {
                let kept = outcome.expect("ingested").receipt_path.expect("kept");
                assert_eq!(kept == file::with_suffix(&path, ".receipt"), number != 13);
                let facts = verify_fake_receipt(&fs::read(kept).expect("reads")).expect("verifies");
                assert_eq!(facts.blake3.as_bytes(), blake3::hash(text.as_bytes()).as_bytes());
            }
        }
    };
    join_all((0..20).map(one)).await;
    assert_eq!(running.fake.lock_state().uploads.len(), 19, "one idempotency key for each");
    assert_eq!(fs::read(folder.join("13.receipt")).expect("reads"), b"foreign");
}

/// As after a quick call, however busy this machine is.
fn batches_on_fast_link() -> Arc<Batches> {
    let batches = Batches::new();
    batches.end_measurement(&batches.begin_measurement(), Some(1 << 30));
    batches
}

#[tokio::test]
async fn originals_share_calls_and_keep_their_keys_when_a_batch_fails() {
    for loses_answers in [false, true] {
        let running = Running::start().await;
        running.fake.lock_state().loses_batch_answers = loses_answers;
        ingest_twenty_files(&running, batches_on_fast_link()).await;
        let sizes = running.fake.lock_state().batches.clone();
        assert!(sizes.iter().any(|count| *count > usize::from(!loses_answers)), "{sizes:?}");
    }
}

#[tokio::test]
async fn only_small_originals_on_a_quick_line_get_more_than_eight_rooms() {
    for (batches, size_bytes, expected) in
        [(Batches::new(), 1, 8), (batches_on_fast_link(), 2 * MIB, 8), (batches_on_fast_link(), 1, 128)]
    {
        let mut rooms = Vec::new();
        while batches.has_room() {
            rooms.push(batches.wait_for_room(size_bytes).await);
        }
        assert_eq!(rooms.len(), expected, "{size_bytes}");
    }
}
