//! An approved request into a folder: every file verified before it gets its name.
//!
//! ```text
//!  state file ─ BeginCopyOut ─ per item: NAME.part ─ stream, resumed ─ digests fit ─ fsync ─ read again ─ NAME
//!             ─ receipts, sums, request.json ─ EndSession ─ state gone
//! ```
//!
//! The state file holds the idempotency key of the session: running again goes on with the same session and the bytes
//! that are there, and spends no second use, unless the session has ended meanwhile: it lasts a day. A file under its final name has had its length and BLAKE3
//! compared with what the cluster granted, and its SHA-256 where [`DigestsToCompare`] says so; whatever else comes is thrown away.

mod earlier;
pub mod name;
pub mod outgoing;
mod paper;
mod part;
mod small;

use std::collections::BTreeMap;
use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures::{FutureExt, StreamExt};
use serde::{Deserialize, Serialize};
use strongroom_proto::access::{BeginCopyOutRequest, BeginCopyOutResponse, EndSessionRequest, GrantedItem};
use strongroom_proto::convert::parse_fixed_bytes;
use strongroom_proto::request;
use strongroom_proto::secret::ShowRemovalRequest;
use strongroom_types::{
    ErrorKind, IdempotencyKey, ItemDigest, ItemId, Message, Reason, RecordSeq, Refusal, RemovalId, RequestId,
    SessionId, Sha256Digest, ToMessage, msg,
};
use tokio::sync::mpsc;

use crate::call::Client;
use crate::error::{ClientError, ExitKind};
use crate::idempotency::new_idempotency_key;
use part::{Part, Wanted};
use strongroom_files::file;

pub const STATE_FILE: &str = ".strongroom-copy-out";
const PART_ENDING: &str = ".part";
const RECEIPT_ENDING: &str = ".receipt";
/// Pieces that came and are not yet written.
const PIECES_AHEAD: usize = 4;
/// Items up to this size are fetched so many at once.
const SMALL_BYTES_MAX: u64 = 1 << 20;
const SMALL_AT_ONCE: usize = 8;

/// The digests that a copy is compared with (`docs/dev/design/data-path.md`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DigestsToCompare {
    /// Proves that the copy has the sealed bytes.
    Blake3,
    /// Also proves that the sealing node computed the right SHA-256 of them.
    Both,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopyOutProgress {
    /// The item under way.
    pub item: ItemId,
    pub name: String,
    /// Its position among the granted items, from 0.
    pub index: usize,
    /// How many items there are.
    pub count: usize,
    /// Bytes of this item that are here.
    pub done_bytes: u64,
    pub total_bytes: u64,
}

/// One file that is here and verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopiedItem {
    pub item: ItemId,
    pub path: PathBuf,
    pub size_bytes: u64,
    pub blake3: ItemDigest,
    pub sha256: Sha256Digest,
    /// Its receipt's file; none where the cluster had not cosigned it yet.
    pub receipt: Option<PathBuf>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopyOutResult {
    /// The request that granted it.
    pub request: RequestId,
    /// The session on the ledger.
    pub session: SessionId,
    /// Ledger position of its beginning.
    pub begun: RecordSeq,
    /// Ledger position of its end.
    pub ended: RecordSeq,
    /// The files, in the order of the grant.
    pub items: Vec<CopiedItem>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemovalHandOverResult {
    pub removal: RemovalId,
    /// The session on the ledger.
    pub session: SessionId,
    /// Ledger position of its beginning.
    pub begun: RecordSeq,
    /// Ledger position of its end.
    pub ended: RecordSeq,
    /// The files, in the order of the removal.
    pub items: Vec<CopiedItem>,
    /// The statement that the receiver signs.
    pub statement: PathBuf,
}

#[derive(Debug, thiserror::Error, ToMessage)]
pub enum CopyOutError {
    /// The cluster refused or could not be reached.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// A file could not be read or written.
    #[message("path-operation-failed", action = Message::term(doing), path)]
    File {
        /// The operation that failed.
        doing: &'static str,
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    /// The folder holds another copy-out, or this one, complete.
    #[message("copy-out-folder-taken", path = folder, request = found)]
    FolderTaken {
        folder: PathBuf,
        /// Which request.
        found: Message,
    },
    /// Another copy-out is under way there.
    #[message("copy-out-folder-locked", path = folder)]
    FolderBusy { folder: PathBuf },
    /// A file with the final name is there, and it is not the granted item. It is left alone.
    #[message("copy-out-file-conflict", path, item, detail)]
    InTheWay {
        path: PathBuf,
        /// The item that should be there.
        item: ItemId,
        /// How it differs.
        detail: Message,
    },
    /// The bytes that came, twice, are not the granted original. Nothing was left under its name.
    #[message("copy-out-content-mismatch", item, detail)]
    WrongBytes {
        item: ItemId,
        /// How they differ.
        detail: Message,
    },
    /// Nothing moved for too long.
    #[message("copy-out-stalled", duration = waited, done_bytes, total_bytes, item, detail)]
    Stalled {
        item: ItemId,
        waited: Duration,
        /// Bytes that are here.
        done_bytes: u64,
        total_bytes: u64,
        /// The last failure.
        detail: Message,
    },
}

impl CopyOutError {
    #[must_use]
    pub const fn exit_kind(&self) -> ExitKind {
        match self {
            Self::Client(error) => error.exit_kind(),
            Self::FolderTaken { .. } | Self::FolderBusy { .. } => ExitKind::Usage,
            Self::File { .. } | Self::InTheWay { .. } | Self::WrongBytes { .. } | Self::Stalled { .. } => {
                ExitKind::Failed
            }
        }
    }

    fn file_error_mapper(doing: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::File { doing, path: path.to_owned(), source }
    }
}

impl Client {
    /// Copies everything that a request grants into a folder; see the module. `registered` has the register fields that
    /// the person who hands out fills in. `progress` is called on the way, on this task. After any error, another run
    /// with the same folder resumes.
    pub async fn copy_out(
        &self,
        request: RequestId,
        registered: &BTreeMap<String, String>,
        compared: DigestsToCompare,
        folder: &Path,
        mut progress: impl FnMut(CopyOutProgress) + Send,
    ) -> Result<CopyOutResult, CopyOutError> {
        file::create_folder_durably(folder).map_err(CopyOutError::file_error_mapper("create", folder))?;
        let mut state = State::claim_folder(self, &request.to_string(), folder)?;
        let by = GrantedBy::Request(request, registered, compared);
        let (begun, session, items) = self.download_all_renewing_session(&mut state, by, folder, &mut progress).await?;
        let shown = self.show_request(request).await?;
        paper::write_sums_and_request(folder, &shown, session, RecordSeq(begun.record_seq), &items)?;
        let ended = self.end_session(&state.idempotency_key_to_end_session(), session, true).await?;
        state.release_folder()?;
        Ok(CopyOutResult { request, session, begun: RecordSeq(begun.record_seq), ended, items })
    }

    /// Writes the originals of an approved removal into a folder, which is then put on the classified carrier, with the
    /// statement that its receiver compares and signs. As [`Self::copy_out`] otherwise. After any error, another run
    /// with the same folder resumes. An original that lies in the folder `earlier` is taken from there: after a restore,
    /// the cluster may list a secret whose shards it has erased.
    pub async fn hand_over_removal(
        &self,
        removal: RemovalId,
        earlier: Option<&Path>,
        folder: &Path,
        mut progress: impl FnMut(CopyOutProgress) + Send,
    ) -> Result<RemovalHandOverResult, CopyOutError> {
        file::create_folder_durably(folder).map_err(CopyOutError::file_error_mapper("create", folder))?;
        let mut state = State::claim_folder(self, &removal.to_string(), folder)?;
        let by = GrantedBy::Removal(removal, earlier);
        let (begun, session, items) = self.download_all_renewing_session(&mut state, by, folder, &mut progress).await?;
        let shown = self.ask(ShowRemovalRequest { removal_id: removal.to_string() }).await?;
        let statement = paper::write_statement_and_sums(folder, removal, &shown.statement, &items)?;
        let ended = self.end_session(&state.idempotency_key_to_end_session(), session, true).await?;
        state.release_folder()?;
        Ok(RemovalHandOverResult { removal, session, begun: RecordSeq(begun.record_seq), ended, items, statement })
    }

    /// Everything that is granted, in the folder's session or, where that has ended by itself, in another one. Where the
    /// grant has ended, no other one begins.
    async fn download_all_renewing_session(
        &self,
        state: &mut State,
        by: GrantedBy<'_>,
        folder: &Path,
        progress: &mut (impl FnMut(CopyOutProgress) + Send),
    ) -> Result<(BeginCopyOutResponse, SessionId, Vec<CopiedItem>), CopyOutError> {
        let mut begun = self.begin_session_for_folder(state, by).await?;
        let names = state.plan_and_store_names(&begun.items)?;
        if let GrantedBy::Removal(_, Some(earlier)) = by {
            for (granted, name) in begun.items.iter().zip(&names) {
                let wanted = wanted_from_wire(granted, by.digest_kinds_to_compare())?;
                let from = earlier.to_owned();
                let to = folder.join(name);
                run_blocking(move || earlier::copy_matching_original(&from, &wanted, &to)).await??;
            }
        }
        let fetched =
            match self.download_granted_items(&begun, &names, by.digest_kinds_to_compare(), folder, progress).await {
                Err(CopyOutError::Client(error)) if error.is_refused_for(Reason::GrantEnded) => {
                    let over = parse_fixed_bytes("session_id", &begun.session_id).map_err(protocol_error)?;
                    self.end_session(&state.idempotency_key_to_end_session(), over, false).await?;
                    state.renew_session_key()?;
                    begun = self.begin_session(&state.key, by).await?;
                    self.download_granted_items(&begun, &names, by.digest_kinds_to_compare(), folder, progress).await
                }
                fetched => fetched,
            };
        let (session, items) = fetched?;
        Ok((begun, session, items))
    }

    /// A folder that was taken just now is let go if the rules refuse, since it has no session to resume.
    async fn begin_session_for_folder(
        &self,
        state: &State,
        by: GrantedBy<'_>,
    ) -> Result<BeginCopyOutResponse, CopyOutError> {
        let begun = self.begin_session(&state.key, by).await;
        let refused = begun.as_ref().err().and_then(ClientError::refusal).map(|refusal| refusal.reason.kind());
        if state.is_new && matches!(refused, Some(ErrorKind::RefusedByPolicy | ErrorKind::FixYourRequest)) {
            state.remove_state_file()?;
        }
        Ok(begun?)
    }

    async fn begin_session(
        &self,
        key: &IdempotencyKey,
        by: GrantedBy<'_>,
    ) -> Result<BeginCopyOutResponse, ClientError> {
        let mut begin = request!(BeginCopyOutRequest { idempotency_key: key.to_string(), without_receipts: true });
        match by {
            GrantedBy::Request(request, registered, _) => {
                begin.request_id = request.to_string();
                begin.registered = registered.clone().into_iter().collect();
            }
            GrantedBy::Removal(removal, _) => begin.removal_id = removal.to_string(),
        }
        self.ask(begin).await
    }

    /// Ends a session, saying whether everything arrived and was verified.
    pub async fn end_session(
        &self,
        key: &IdempotencyKey,
        session: SessionId,
        complete: bool,
    ) -> Result<RecordSeq, ClientError> {
        let request = EndSessionRequest { idempotency_key: key.to_string(), session_id: session.into(), complete };
        Ok(RecordSeq(self.ask(request).await?.record_seq))
    }

    /// The receipts of the first of these items, as many as one call gives.
    async fn fetch_next_receipts(&self, session_id: &Bytes, items: &[GrantedItem]) -> Result<Vec<Bytes>, ClientError> {
        let items = items.iter().take(strongroom_types::limits::RECEIPTS_PER_CALL_MAX);
        let item_ids = items.map(|item| item.item_id.clone()).collect();
        let page = self
            .ask(strongroom_proto::access::ListReceiptsRequest { session_id: session_id.clone(), item_ids })
            .await?;
        let whole = |beginning: &Bytes| match beginning.is_empty() {
            true => Bytes::new(),
            false => [&beginning[..], &page.shared_end[..]].concat().into(),
        };
        Ok(page.beginnings.iter().map(whole).collect())
    }

    /// Everything that a session may read, verified, into a folder.
    async fn download_granted_items(
        &self,
        begun: &BeginCopyOutResponse,
        names: &[String],
        compared: DigestsToCompare,
        folder: &Path,
        progress: &mut (impl FnMut(CopyOutProgress) + Send),
    ) -> Result<(SessionId, Vec<CopiedItem>), CopyOutError> {
        let session = parse_fixed_bytes("session_id", &begun.session_id).map_err(protocol_error)?;
        let count = begun.items.len();
        let mut unreadable = None;
        let mut items = Vec::with_capacity(count);
        let mut receipts = Vec::new().into_iter();
        let mut writer = small::Writer::new(folder)?;
        let mut first = 0;
        while first < count {
            if begun.receipts_left_out && receipts.len() == 0 {
                receipts = self.fetch_next_receipts(&begun.session_id, &begun.items[first..]).await?.into_iter();
            }
            // Small items wait for round trips and syncs, so they go side by side. A large one keeps the medium busy alone.
            let most = if begun.receipts_left_out { receipts.len() } else { count };
            let small =
                begun.items[first..].iter().take(most).take_while(|one| one.size_bytes <= SMALL_BYTES_MAX).count();
            let run = first..first + small.max(1);
            let progress = Mutex::new(&mut *progress);
            let tell = |index: usize, wanted: Wanted, done_bytes| {
                let item = wanted.item;
                let name = names[index].clone();
                let total_bytes = wanted.size_bytes;
                (progress.lock().unwrap_or_else(PoisonError::into_inner))(CopyOutProgress {
                    item,
                    name,
                    index,
                    count,
                    done_bytes,
                    total_bytes,
                });
            };
            let mut fetches = Vec::new();
            let is_gathered = small > 1 && writer.is_usable();
            for index in run.clone() {
                let wanted = wanted_from_wire(&begun.items[index], compared)?;
                let path = folder.join(&names[index]);
                let tell = &tell;
                let receipt = receipts.next().unwrap_or_else(|| begun.items[index].receipt.clone());
                fetches.push(
                    async move {
                        let mut on_the_way = |done_bytes| {
                            if small <= 1 {
                                tell(index, wanted, done_bytes)
                            }
                        };
                        let fetch = Fetch { client: self, session, wanted, path: &path };
                        let copied = match is_gathered && fetch.has_no_earlier_files() {
                            true => fetch.fetch_into_memory(receipt).await,
                            false => fetch
                                .download_with_receipt(receipt, &mut on_the_way)
                                .await
                                .map(|copied| (copied, Vec::new())),
                        };
                        copied.map(|copied| (wanted, copied))
                    }
                    .boxed(),
                );
            }
            let mut fetched =
                futures::stream::iter(fetches).buffered(SMALL_AT_ONCE).zip(futures::stream::iter(run.clone()));
            while let Some((outcome, index)) = fetched.next().await {
                match outcome {
                    // A lost item does not keep the others back.
                    Err(CopyOutError::Client(ClientError::Refused(refusal)))
                        if refusal.reason == Reason::ShardsMissing =>
                    {
                        let message = msg!("copy-out-file-unreadable", file = names[index], cause = refusal.message);
                        unreadable = unreadable.or(Some(ClientError::Refused(Refusal { message, ..refusal })));
                    }
                    // What has arrived is written, so that the next run need not fetch it.
                    Err(error) => return writer.finish().await.and(Err(error)),
                    Ok((wanted, (copied, unwritten))) => {
                        writer.add(unwritten).await?;
                        if small > 1 {
                            tell(index, wanted, wanted.size_bytes);
                        }
                        items.push(copied);
                    }
                }
            }
            writer.start_group_write().await?;
            first = run.end;
        }
        writer.finish().await?;
        unreadable.map_or(Ok((session, items)), |error| Err(error.into()))
    }
}

/// The authorisation for the copy-out.
#[derive(Clone, Copy)]
enum GrantedBy<'a> {
    /// With what is written into its register.
    Request(RequestId, &'a BTreeMap<String, String>, DigestsToCompare),
    /// With a folder that may hold its originals.
    Removal(RemovalId, Option<&'a Path>),
}

impl GrantedBy<'_> {
    const fn digest_kinds_to_compare(self) -> DigestsToCompare {
        match self {
            Self::Request(.., compared) => compared,
            // The originals are erased afterwards, so nobody can compare later.
            Self::Removal(..) => DigestsToCompare::Both,
        }
    }
}

/// Which session this folder's copy-out is.
#[derive(Debug)]
struct State {
    /// Locked, so that no other copy-out writes into the folder meanwhile.
    _folder: File,
    path: PathBuf,
    cluster: String,
    request: String,
    key: IdempotencyKey,
    /// Names of the files; empty before they are planned.
    names: Vec<String>,
    /// Whether this run has taken the folder, and is at its first session.
    is_new: bool,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    cluster: String,
    request: String,
    key: String,
    #[serde(default)]
    names: Vec<String>,
}

impl State {
    fn claim_folder(client: &Client, granted_by: &str, folder: &Path) -> Result<Self, CopyOutError> {
        let path = folder.join(STATE_FILE);
        let locked = File::open(folder).map_err(CopyOutError::file_error_mapper("open", folder))?;
        // Some file systems know no locks; then the lock of each file and the digests have to do.
        if matches!(locked.try_lock(), Err(TryLockError::WouldBlock)) {
            return Err(CopyOutError::FolderBusy { folder: folder.to_owned() });
        }
        let taken = |found: Message| CopyOutError::FolderTaken { folder: folder.to_owned(), found };
        let cluster = client.cluster().to_string();
        let request = granted_by.to_owned();
        if let Some(bytes) = file::read_and_sync(&path).map_err(CopyOutError::file_error_mapper("read", &path))? {
            let malformed = |detail: Message| {
                CopyOutError::file_error_mapper("understand", &path)(io::Error::new(
                    io::ErrorKind::InvalidData,
                    detail.into_error(),
                ))
            };
            let stored: Stored =
                serde_json::from_slice(&bytes).map_err(|error| malformed(Message::english_prose(error)))?;
            if stored.cluster != cluster || stored.request != request {
                return Err(taken(Message::text(stored.request)));
            }
            let key = stored.key.parse().map_err(|_| malformed(msg!("copy-out-key-invalid")))?;
            return Ok(Self { _folder: locked, path, cluster, request, key, names: stored.names, is_new: false });
        }
        if folder.join(paper::REQUEST_FILE).exists() || folder.join(paper::SUMS_FILE).exists() {
            return Err(taken(msg!("the-unspecified-request")));
        }
        let state = Self {
            _folder: locked,
            path,
            cluster,
            request,
            key: new_idempotency_key(),
            names: Vec::new(),
            is_new: true,
        };
        state.save()?;
        Ok(state)
    }

    /// Goes on in another session.
    fn renew_session_key(&mut self) -> Result<(), CopyOutError> {
        (self.key, self.is_new) = (new_idempotency_key(), false);
        self.save()
    }

    /// Names of the files, planned once: a label that is set meanwhile would give a file another one.
    fn plan_and_store_names(&mut self, items: &[GrantedItem]) -> Result<Vec<String>, CopyOutError> {
        if self.names.len() != items.len() {
            self.names = name::plan_names(items);
            self.save()?;
        }
        Ok(self.names.clone())
    }

    fn save(&self) -> Result<(), CopyOutError> {
        let Self { path, cluster, request, key, names, .. } = self;
        let cluster = cluster.clone();
        let request = request.clone();
        let names = names.clone();
        let stored = Stored { cluster, request, key: key.to_string(), names };
        let bytes = serde_json::to_vec_pretty(&stored).expect("strings have a JSON form");
        file::replace_atomically(path, &bytes).map_err(CopyOutError::file_error_mapper("write", path))
    }

    fn idempotency_key_to_end_session(&self) -> IdempotencyKey {
        format!("{}-end", self.key).parse().expect("a name and a suffix are a name")
    }

    fn release_folder(self) -> Result<(), CopyOutError> {
        self.remove_state_file()
    }

    fn remove_state_file(&self) -> Result<(), CopyOutError> {
        file::remove_if_exists(&self.path).map_err(CopyOutError::file_error_mapper("remove", &self.path))
    }
}

/// One item on its way.
struct Fetch<'a> {
    client: &'a Client,
    session: SessionId,
    wanted: Wanted,
    path: &'a Path,
}

impl Fetch<'_> {
    /// Makes the item and its receipt durable.
    async fn download_with_receipt(
        &self,
        receipt: Bytes,
        progress: &mut (impl FnMut(u64) + Send),
    ) -> Result<CopiedItem, CopyOutError> {
        self.download_or_verify_existing(progress).await?;
        let path = self.path.to_owned();
        Ok(self.copied_item(run_blocking(move || write_receipt(&path, &receipt)).await??))
    }

    fn copied_item(&self, receipt: Option<PathBuf>) -> CopiedItem {
        let Wanted { item, size_bytes, blake3, sha256, .. } = self.wanted;
        CopiedItem { item, path: self.path.to_owned(), size_bytes, blake3, sha256, receipt }
    }

    async fn download_or_verify_existing(&self, progress: &mut (impl FnMut(u64) + Send)) -> Result<(), CopyOutError> {
        if self.path.exists() {
            return self.verify_existing_file(progress).await;
        }
        // A partial file of an earlier run was not synced and may be damaged: then everything is fetched again.
        match self.download_and_verify(progress).await {
            Err(CopyOutError::WrongBytes { .. }) => self.download_and_verify(progress).await,
            outcome => outcome,
        }
    }

    /// An earlier run finished this one.
    async fn verify_existing_file(&self, progress: &mut (impl FnMut(u64) + Send)) -> Result<(), CopyOutError> {
        let path = self.path.to_owned();
        let wanted = self.wanted;
        let differs = run_blocking(move || part::describe_file_mismatch(&path, &wanted))
            .await?
            .map_err(CopyOutError::file_error_mapper("read", self.path))?;
        match differs {
            None => {
                progress(self.wanted.size_bytes);
                Ok(())
            }
            Some(detail) => Err(CopyOutError::InTheWay { path: self.path.to_owned(), item: self.wanted.item, detail }),
        }
    }

    async fn download_and_verify(&self, progress: &mut (impl FnMut(u64) + Send)) -> Result<(), CopyOutError> {
        let part_path = file::with_suffix(self.path, PART_ENDING);
        let writing = || CopyOutError::file_error_mapper("write", &part_path);
        let open_path = part_path.clone();
        let wanted = self.wanted;
        let part = run_blocking(move || Part::open(&open_path, &wanted)).await?.map_err(writing())?;
        let here = part.written_bytes();
        let (pieces, to_write) = mpsc::channel(PIECES_AHEAD);
        let writer = tokio::task::spawn_blocking(move || part.append_from_channel(to_write));
        let received = self.stream_to_writer(here, pieces, progress).await;
        // Received bytes are written even if receiving failed, so that the next run resumes there.
        let part =
            writer.await.map_err(|_| ClientError::protocol(msg!("copy-out-writer-thread-died")))?.map_err(writing())?;
        received?;
        let path = self.path.to_owned();
        let differs = run_blocking(move || part.verify_and_rename(&wanted, &path)).await?.map_err(writing())?;
        match differs {
            None => Ok(()),
            Some(detail) => Err(CopyOutError::WrongBytes { item: self.wanted.item, detail }),
        }
    }

    /// Hands over everything from `offset` to the end.
    async fn stream_to_writer(
        &self,
        offset: u64,
        pieces: mpsc::Sender<Bytes>,
        progress: &mut (impl FnMut(u64) + Send),
    ) -> Result<(), CopyOutError> {
        let Wanted { item, size_bytes, .. } = self.wanted;
        let mut reading = self.client.range_reader(self.session, item, offset..size_bytes);
        let mut at = offset;
        progress(at);
        while let Some(piece) =
            reading.next().await.map_err(|error| unreachable_as_stalled_error(error, &self.wanted, at))?
        {
            at += piece.len() as u64;
            if pieces.send(piece).await.is_err() {
                // The writing thread has ended; its own error says why.
                return Ok(());
            }
            progress(at);
        }
        Ok(())
    }
}

fn unreachable_as_stalled_error(error: ClientError, wanted: &Wanted, done_bytes: u64) -> CopyOutError {
    match error {
        ClientError::Unreachable { waited, detail, .. } => {
            CopyOutError::Stalled { item: wanted.item, waited, done_bytes, total_bytes: wanted.size_bytes, detail }
        }
        other => other.into(),
    }
}

fn wanted_from_wire(granted: &GrantedItem, compared: DigestsToCompare) -> Result<Wanted, ClientError> {
    Ok(Wanted {
        item: parse_fixed_bytes("item_id", &granted.item_id).map_err(protocol_error)?,
        size_bytes: granted.size_bytes,
        blake3: parse_fixed_bytes("blake3", &granted.blake3).map_err(protocol_error)?,
        sha256: parse_fixed_bytes("sha256", &granted.sha256).map_err(protocol_error)?,
        compared,
    })
}

fn write_receipt(path: &Path, receipt: &Bytes) -> Result<Option<PathBuf>, CopyOutError> {
    if receipt.is_empty() {
        return Ok(None);
    }
    let path = file::with_suffix(path, RECEIPT_ENDING);
    file::replace_atomically(&path, receipt).map_err(CopyOutError::file_error_mapper("write", &path))?;
    Ok(Some(path))
}

async fn run_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, ClientError> {
    tokio::task::spawn_blocking(work).await.map_err(|_| ClientError::protocol(msg!("file-thread-died")))
}

fn protocol_error(refusal: Refusal) -> ClientError {
    ClientError::protocol(refusal.message)
}

#[cfg(test)]
mod tests;
