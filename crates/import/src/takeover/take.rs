//! Sends the rows of a plan that are not in the cluster yet.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::{StreamExt as _, future::BoxFuture, stream};
use strongroom_client::{
    Batches, Client, Failure, IngestError, IngestOptions, OriginalDetails, ReceiptDestination, ReceiptVerifier,
    UploadStateFolder,
};
use strongroom_proto::{ingest::FetchReceiptRequest, takeover::ListTakeoversRequest};
use strongroom_types::{ItemId, Message, Reason, limits, msg, takeover, text::fold_lookalikes};
use tokio::sync::{Mutex, Semaphore, oneshot};
use tokio::time::{Instant, sleep};

use super::companions::{self, Films};
use super::offer::{self, Depth, ENDS, Offer, Reader};
use super::{Journal, Plan, Row, State, Taken, Tree};

/// Small files on their way at once, if [`Batches`] has room for them.
const AT_ONCE: u32 = 128;
const CHECKS_AT_ONCE: usize = 16;
/// A film counts as so many small files: a takeover can slow down only between files.
const FILM_WEIGHT: u32 = AT_ONCE / 2;
const LOOK_PERIOD: Duration = Duration::from_secs(2);
/// Only an item that was sealed is refused so.
const THERE_OR_GONE: [Reason; 4] = [Reason::Restricted, Reason::OutsideUnit, Reason::Disposed, Reason::Removed];

/// Looks further into a file before it is sent, and adds to its facts.
pub type Inspection = dyn for<'a> Fn(&'a Path, &'a mut OriginalDetails) -> BoxFuture<'a, Result<(), Message>> + Sync;

struct Run<'a> {
    client: &'a Client,
    verify: &'a ReceiptVerifier,
    name: &'a str,
    room: Semaphore,
    batches: Arc<Batches>,
    /// The rows of one file take turns, since an upload locks its file.
    files: Vec<Mutex<()>>,
    others_upload: AtomicBool,
    tree: &'a Tree,
    reader: Reader,
    inspect: Option<&'a Inspection>,
}

/// Why a row was not taken, and whether the run must end for it.
struct NotTaken(Message, Option<Box<Failure>>);

impl Plan {
    /// Takes the new rows. A row that fails is tried again by the next run. `done` is told the bytes of each, and
    /// `waits` is called while the cluster is away.
    pub async fn upload_new_rows(
        &mut self,
        (client, verify): (&Client, &ReceiptVerifier),
        (journal, inspect): (&Journal, Option<&Inspection>),
        (mut done, mut waits): (impl FnMut(u64), impl FnMut()),
    ) -> Result<(), Failure> {
        let room = Semaphore::new(AT_ONCE as usize);
        let others_upload = AtomicBool::new(true);
        let files = (0..8 * AT_ONCE).map(|_| Mutex::default()).collect();
        let reader = Reader::new(&self.name, Depth::Run);
        let batches = Batches::new();
        let run = &Run {
            client,
            verify,
            name: &self.name,
            room,
            batches,
            files,
            others_upload,
            tree: &self.tree,
            reader,
            inspect,
        };
        run.check_takeover_open_and_note_load().await?;
        let all = async {
            // The row that opens a case keeps its turn, so that the case is as the plan has shown.
            let is_late = |row: &Row| companions::is_companion(run.tree, row) && !row.opens_case;
            let early = self.rows.iter_mut().filter(|row| !is_late(row)).collect();
            run.upload_rows(early, &Films::default(), journal, &mut done).await?;
            // Companions come last, because each names the item of its recording.
            let films = Films::from_tree(run.tree, &self.rows);
            run.upload_rows(self.rows.iter_mut().filter(|row| is_late(row)).collect(), &films, journal, &mut done).await
        };
        let watching = async {
            loop {
                sleep(LOOK_PERIOD).await;
                if !run.check_takeover_open_and_note_load().await? {
                    waits();
                }
            }
        };
        let outcome = tokio::select! { outcome = all => outcome, outcome = watching => outcome };
        journal.sync().and(outcome)
    }

    /// Asks the cluster for each item that was taken. One that a restore has lost is new again. Returns how many are.
    pub async fn recheck_taken_rows(
        &mut self,
        (client, verify): (&Client, &ReceiptVerifier),
        journal: &Journal,
        mut done: impl FnMut(),
    ) -> Result<u64, Failure> {
        let asked = self.rows.iter_mut().filter_map(|row| {
            let State::Taken(Taken { item, .. }) = row.state else { return None };
            Some(async move {
                (Box::pin(client.ask(FetchReceiptRequest { item_id: item.into(), check_stored: false })).await, row)
            })
        });
        let mut answers = stream::iter(asked).buffer_unordered(CHECKS_AT_ONCE);
        let mut unknown = 0;
        while let Some((answer, row)) = answers.next().await {
            match answer {
                Err(error) if error.is_refused_for(Reason::NotFound) => {
                    journal.append_row_outcome(row.key, None)?;
                    row.state = if row.file.is_some() && !row.is_absent { State::New } else { State::Missing };
                    unknown += 1;
                }
                Err(error) if !THERE_OR_GONE.into_iter().any(|reason| error.is_refused_for(reason)) => {
                    return Err(error.into());
                }
                Err(_) => done(),
                // The old system may still have been writing the file when it was taken.
                Ok(answer) => {
                    let sealed_bytes = verify(&answer.receipt).map_err(Failure::failed)?.size_bytes;
                    row.has_changed =
                        row.file.is_some() && !row.is_absent && self.tree.file_size_bytes(row.file) != sealed_bytes;
                    done();
                }
            }
        }
        journal.sync().map(|()| unknown)
    }
}

impl<'a> Run<'a> {
    /// Takes those of these rows that are new.
    async fn upload_rows(
        &self,
        rows: Vec<&mut Row>,
        films: &Films<'a>,
        journal: &Journal,
        done: &mut impl FnMut(u64),
    ) -> Result<(), Failure> {
        let mut cases = HashMap::new();
        let sent = rows.into_iter().filter(|row| matches!(row.state, State::New)).map(|row| {
            let case = fold_lookalikes(row.claims().label_value(takeover::CASE));
            let (tell, told) = oneshot::channel();
            let before = if case.is_empty() { None } else { cases.insert(case, told) };
            let film = films.film_of_companion(self.tree, row);
            async move { (Box::pin(self.upload_in_case_order((row, film), before, tell)).await, row) }
        });
        let mut ended = stream::iter(sent).buffer_unordered(AT_ONCE as usize);
        while let Some((outcome, row)) = ended.next().await {
            row.state = match outcome {
                Ok(taken) => journal.append_row_outcome(row.key, Some(taken)).map(|()| State::Taken(taken))?,
                Err(NotTaken(_, Some(failure))) => return Err(*failure),
                Err(NotTaken(problem, None)) => State::Bad(Box::new(problem)),
            };
            done(self.tree.file_size_bytes(row.file));
        }
        Ok(())
    }

    /// Learns whether others upload, and fails if the takeover is not open. False in an outage, which the uploads wait out.
    async fn check_takeover_open_and_note_load(&self) -> Result<bool, Failure> {
        let listed = match Box::pin(self.client.ask(ListTakeoversRequest {})).await {
            Err(error) if error.is_outage() => return Ok(false),
            listed => listed?,
        };
        self.others_upload.store(listed.others_uploading, Ordering::Relaxed);
        if listed.takeovers.iter().any(|one| one.name == self.name && one.report_sha256.is_empty()) {
            return Ok(true);
        }
        Err(Failure::failed(msg!("takeover-not-open", name = Message::quoted(self.name)))
            .or_hint(msg!("hint-open-takeover")))
    }

    /// The first row of a case gives the case its spelling, unit and title, as the plan has shown. So a row waits for the
    /// one `before` it in that case, which tells whether any has been taken.
    async fn upload_in_case_order(
        &self,
        (row, film): (&Row, Option<ItemId>),
        before: Option<oneshot::Receiver<bool>>,
        next: oneshot::Sender<bool>,
    ) -> Result<Taken, NotTaken> {
        if let Some(before) = before
            && before.await == Ok(true)
        {
            let _ = next.send(true);
            return self.upload_throttled(row, film).await;
        }
        let taken = self.upload_throttled(row, film).await;
        // Nobody waits for a row without a case.
        let _ = next.send(taken.is_ok());
        taken
    }

    /// While others upload, one file is sent at a time, and a pause as long follows it.
    async fn upload_throttled(&self, row: &Row, film: Option<ItemId>) -> Result<Taken, NotTaken> {
        let _alone = self.files[row.file.unwrap_or_default() % self.files.len()].lock().await;
        let size_bytes = self.tree.file_size_bytes(row.file);
        let _room = self.batches.wait_for_room(size_bytes).await;
        let yields = self.others_upload.load(Ordering::Relaxed);
        let weight = if size_bytes > limits::SMALL_ORIGINAL_BYTES_MAX as u64 { FILM_WEIGHT } else { 1 };
        let _turn = self.room.acquire_many(if yields { AT_ONCE } else { weight }).await.expect("it is never closed");
        let began = Instant::now();
        let taken = Box::pin(self.upload_row(row, film)).await;
        if yields || self.others_upload.load(Ordering::Relaxed) {
            sleep(began.elapsed()).await;
        }
        taken
    }

    async fn upload_row(&self, row: &Row, film: Option<ItemId>) -> Result<Taken, NotTaken> {
        let Offer { path, mut original, expected, is_different } =
            self.reader.prepare_offer(self.tree, row).await.map_err(|problem| NotTaken(problem, None))?;
        if let Some(facts) = original.facts.as_mut().filter(|facts| facts.is_companion) {
            facts.companion_of = film;
        }
        if let Some(inspect) = self.inspect {
            inspect(&path, &mut original).await.map_err(|problem| NotTaken(problem, None))?;
        }
        let station = Arc::new(UploadStateFolder::stateless_with_seed(blake3::hash(&row.key.0).into()));
        let batches = Some(Arc::clone(&self.batches));
        let options =
            IngestOptions { receipt: ReceiptDestination::Nowhere, expected, batches, ..IngestOptions::new(station) };
        match self.client.ingest_file(&path, &original, &options, self.verify, |_| {}).await {
            Ok(ingested) => Ok(Taken { item: ingested.item, is_different }),
            Err(error) => {
                let refusal = if let IngestError::Client(error) = &error { error.refusal() } else { None };
                let problem = refusal.map_or_else(|| strongroom_types::with_causes!(error), offer::refusal_as_problem);
                Err(NotTaken(problem, is_fatal_to_run(&error).then(|| Box::new(error.into()))))
            }
        }
    }
}

fn is_fatal_to_run(error: &IngestError) -> bool {
    match error {
        IngestError::Client(error) => {
            error.refusal().is_none_or(|refusal| ENDS.contains(&refusal.reason)) || error.is_outage()
        }
        IngestError::Stalled { .. } | IngestError::ReceiptRejected { .. } => true,
        IngestError::File { .. } | IngestError::FileChanged { .. } | IngestError::DigestMismatch { .. } => false,
    }
}
