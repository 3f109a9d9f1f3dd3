//! `strongroom ingest`: originals into the cluster, each with its verified receipt.

mod options;
mod summary;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use indicatif::ProgressBar;
use strongroom_card::{self as card, FoundFile, FoundFiles};
use strongroom_client::{
    Batches, Client, ClientSettings, Failure, IngestError, IngestOptions, IngestProgress, IngestedItem,
    OriginalDetails, ReceiptDestination, ReceiptVerifier,
};
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_files::file_name;
use strongroom_i18n::text_file;
use strongroom_i18n::units::format_short_size;
use strongroom_media::{FileDescription, TypedValues};
use strongroom_terminal::output::Output;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_types::{ItemId, Message, Reason, msg};
use strongroom_verify::receipts;
use tokio::time::{Instant, interval_at};

use crate::blanks;
use summary::Outcome;

pub(crate) use options::Ingest;

/// Where no bar can be drawn, it is said this often how far it is.
const TELL_PERIOD: Duration = Duration::from_secs(10);
/// While the cluster is waited for, that is said this often.
const TELL_WAITING_PERIOD: Duration = Duration::from_secs(60);

/// The state that all files of a run share.
struct Run<'a> {
    asked: &'a Ingest,
    client: Client,
    options: IngestOptions,
    batches: Arc<Batches>,
    verify: &'a ReceiptVerifier,
    bar: ProgressBar,
    output: Output,
    /// When it was last said that the cluster is waited for.
    waiting_told_at: Mutex<Option<Instant>>,
    /// Whether that came to its end.
    waited_in_vain: AtomicBool,
}

impl Ingest {
    /// Does it. A file that fails does not keep the others from being tried.
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        parse::collect_unique_pairs(self.labels.clone())?;
        let output = globals.output();
        let context = globals.load_context()?;
        let policy = receipts::read_context_policy(&context)?;
        if policy.is_none() {
            output.warn(msg!("ingest-context-without-policy"));
        }
        let proofs = self.device_proof.as_ref().map(|(_, ending)| ending.as_str());
        let found = card::find_footage(&self.paths, proofs);
        summary::report_skipped(output, &found.skipped);
        let usual = IngestOptions::new(Arc::new(self.state.upload_state_folder()?));
        let batches = Batches::new();
        let options = IngestOptions {
            batches: Some(Arc::clone(&batches)),
            receipt: self.receipts.clone().map_or(ReceiptDestination::Beside, ReceiptDestination::In),
            reread: self.reread,
            sha256: self.announce_sha256,
            patience: self.patience.unwrap_or(usual.patience),
            ..usual
        };
        let verify = receipts::build_receipt_verifier(CustodyRecordParser, policy);
        let client = Client::connect_with(
            &context,
            globals.choose_identity(&context, UsualRole::Station),
            ClientSettings::for_command(),
        )?;
        let bar = output.new_bytes_progress_bar(&summary::progress_bar_title(output, &found.files), found.size_bytes);
        let waiting_told_at = Mutex::default();
        let waited_in_vain = AtomicBool::new(false);
        let run = Run {
            asked: &self,
            client,
            options,
            batches,
            verify: &verify,
            bar,
            output,
            waiting_told_at,
            waited_in_vain,
        };
        let outcomes = run.ingest_all(found, output).await;
        summary::print_outcomes(output, &self, &outcomes)?;
        summary::require_all_ingested(outcomes)
    }

    /// Describes a file from the command line and from its own content.
    async fn describe_original(
        &self,
        found: &FoundFile,
        companion_of: Option<ItemId>,
        output: Output,
    ) -> Result<OriginalDetails, Failure> {
        let typed = TypedValues { start: self.recorded_start, end: self.recorded_end, media_type: self.media_type };
        let file = found.path.as_path();
        let FoundFile { path, within, .. } = found.clone();
        let read = tokio::task::spawn_blocking(move || {
            card::read_file_description(&path, &within, &typed).map_err(Failure::failed)
        })
        .await;
        let FileDescription { start, end, media_type, mut facts } =
            read.map_err(|_| Failure::failed(msg!("file-thread-died")))??;
        facts.companion_of = companion_of;
        let (file_name, file_name_bytes) = file_name::display_name(file);
        let mut original = OriginalDetails {
            device: self.device.clone(),
            unit: self.unit.clone(),
            file_name,
            file_name_bytes,
            recorded_start: start,
            recorded_end: end,
            activity: self.activity.clone(),
            labels: self.labels.iter().cloned().collect::<BTreeMap<_, _>>(),
            media_type,
            facts: Some(facts),
            device_proof: self.read_device_proof(file)?,
            derived: None,
        };
        if self.detect_blanks {
            Box::pin(blanks::detect_dark_and_silent_spans(file, &mut original, output))
                .await
                .map_err(Failure::failed)?;
        }
        Ok(original)
    }

    fn read_device_proof(&self, file: &Path) -> Result<Option<(String, Bytes)>, Failure> {
        let Some((scheme, ending)) = &self.device_proof else { return Ok(None) };
        let mut beside = file.as_os_str().to_owned();
        beside.push(ending);
        let beside = PathBuf::from(beside);
        let value = text_file::read_bytes(&beside).map_err(Failure::file_error_mapper("read", &beside))?;
        Ok(Some((scheme.clone(), value.into())))
    }
}

impl Run<'_> {
    /// Several at once; answers in the order in which they were found.
    async fn ingest_all(&self, found: FoundFiles, output: Output) -> Vec<Outcome> {
        let count = found.files.len() + found.unread.len();
        let size_bytes = found.size_bytes;
        let unread = found.unread.into_iter().map(|(file, why)| Outcome { file, ended: Err(Failure::failed(why)) });
        let mut outcomes: Vec<_> = (found.files.len()..).zip(unread).collect();
        let tell = |outcome: &Outcome| {
            if let (Err(failure), true) = (&outcome.ended, count > 1) {
                self.bar.suspend(|| {
                    output.warn(output.lang.join_with_colon(
                        file_name::display_path(&outcome.file),
                        failure.render(output.lang).trim_end(),
                    ));
                });
            }
        };
        outcomes.iter().for_each(|(_, outcome)| tell(outcome));
        let (companions, recordings): (Vec<_>, Vec<_>) =
            found.files.into_iter().enumerate().partition(|(_, file)| file.is_companion);
        let mut ticks = interval_at(Instant::now() + TELL_PERIOD, TELL_PERIOD);
        // Companions come last, because each names the item of its recording.
        for files in [recordings, companions] {
            let items = &group_by_file_stem(outcomes.iter().map(|(_, outcome)| outcome));
            let mut ended =
                futures::stream::iter(files)
                    .map(|(position, file)| async move {
                        (position, Box::pin(self.ingest_one(&file, items)).await, file.path)
                    })
                    .buffer_unordered(Batches::AT_ONCE_MAX);
            loop {
                tokio::select! {
                    next = ended.next() => {
                        let Some((position, ended, file)) = next else { break };
                        let outcome = Outcome { file, ended };
                        tell(&outcome);
                        outcomes.push((position, outcome));
                    }
                    _ = ticks.tick(), if !io::stderr().is_terminal() => {
                        let done = outcomes.len();
                        let sent = format_short_size(self.bar.position());
                        output.warn(msg!("ingest-progress", done, count, sent, size = format_short_size(size_bytes)));
                    }
                }
            }
        }
        self.bar.finish_and_clear();
        outcomes.sort_by_key(|(position, _)| *position);
        outcomes.into_iter().map(|(_, outcome)| outcome).collect()
    }

    async fn ingest_one(&self, found: &FoundFile, earlier: &Stems) -> Result<IngestedItem, Failure> {
        let total = std::fs::metadata(&found.path).map_err(Failure::file_error_mapper("read", &found.path))?.len();
        let _room = self.batches.wait_for_room(total).await;
        if self.waited_in_vain.load(Ordering::Relaxed) {
            return Err(Failure::failed(msg!("ingest-skipped-after-timeout")));
        }
        let companion_of = if found.is_companion { find_recording_of_companion(&found.path, earlier)? } else { None };
        let file = found.path.as_path();
        let original = self.asked.describe_original(found, companion_of, self.output).await?;
        let mut seen = 0;
        let mut see = |through: u64| {
            self.bar.inc(through.saturating_sub(seen));
            seen = seen.max(through);
        };
        let ingested = self
            .client
            .ingest_file(file, &original, &self.options, self.verify, |progress| match progress {
                IngestProgress::Hashing { done_bytes, .. } => see(done_bytes),
                IngestProgress::Committed { arrived_bytes, .. } => see(arrived_bytes),
                IngestProgress::Sealing => see(total),
                IngestProgress::Waiting { reason } => self.warn_of_cluster_wait(reason),
            })
            .await;
        see(total);
        if ingested.as_ref().is_err_and(IngestError::is_outage) {
            self.waited_in_vain.store(true, Ordering::Relaxed);
        }
        let ingested = ingested.map_err(Failure::from).map_err(|failure| match failure.reason() {
            // Only the state folder's memory of the file, or a receipt beside it, leads to this refusal.
            Some(Reason::Disposed) => failure.with_hint(msg!("hint-ingest-disposed-again")),
            Some(Reason::Removed) => failure.with_hint(msg!("hint-ingest-removed-secret")),
            _ => failure,
        })?;
        require_device_proof_stored(original.device_proof.as_ref(), &ingested)?;
        Ok(ingested)
    }

    /// Says now and then, for all files together, that the cluster is waited for.
    fn warn_of_cluster_wait(&self, reason: Option<Reason>) {
        let mut told_at = self.waiting_told_at.lock().unwrap_or_else(PoisonError::into_inner);
        if told_at.is_some_and(|at| at.elapsed() < TELL_WAITING_PERIOD) {
            return;
        }
        *told_at = Some(Instant::now());
        let why = self.output.lang.render(&reason.map_or_else(|| msg!("ingest-cluster-unreachable"), Message::term));
        self.bar.suspend(|| {
            self.output.warn(format!(
                "{} ({why}); {}",
                self.output.lang.render(&msg!("ingest-waiting-for-cluster")),
                self.output.lang.render(&msg!("ingest-resumes-automatically")),
            ));
        });
    }
}

/// Files by their names without endings, each with its path and, if it was sealed, its item.
type Stems = BTreeMap<OsString, Vec<(PathBuf, Option<ItemId>)>>;

fn group_by_file_stem<'a>(outcomes: impl Iterator<Item = &'a Outcome>) -> Stems {
    let mut stems = Stems::new();
    for Outcome { file, ended } in outcomes {
        let outcome = (file.clone(), ended.as_ref().ok().map(|item| item.item));
        stems.entry(file.file_stem().unwrap_or_default().to_ascii_lowercase()).or_default().push(outcome);
    }
    stems
}

/// The recording that a companion names. If that has failed, the companion waits for the next run.
fn find_recording_of_companion(companion: &Path, stems: &Stems) -> Result<Option<ItemId>, Failure> {
    let named =
        stems.get(&companion.file_stem().unwrap_or_default().to_ascii_lowercase()).map_or(&[][..], Vec::as_slice);
    let found = strongroom_media::find_companion_owner(companion, named, |(path, _)| path);
    found.map(|(_, item)| item.ok_or_else(|| Failure::failed(msg!("ingest-companion-waits")))).transpose()
}

/// A device's proof is sealed with its original or not at all. One that comes later must not be reported as stored.
fn require_device_proof_stored(given: Option<&(String, Bytes)>, ingested: &IngestedItem) -> Result<(), Failure> {
    if given.is_none() || ingested.sealed_as.device_proof.as_ref() == given {
        return Ok(());
    }
    let message = msg!("device-proof-not-stored", item = ingested.item);
    Err(Failure::failed(message).or_hint(msg!("hint-ingest-proof-separately")))
}
