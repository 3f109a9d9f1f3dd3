//! Small items are verified in memory, and written in groups that share their syncs. As with a large item, a file gets
//! its name only after its bytes are verified and synced.

use std::io;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use strongroom_files::file;
use strongroom_files::together::{self, AtomicFile};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::{CopiedItem, CopyOutError, Fetch, PART_ENDING, RECEIPT_ENDING, part, unreachable_as_stalled_error};

/// Items and receipts. Two groups are in memory at most.
const GROUP_FILES_MAX: usize = 64;
/// On a slow line a group is written sooner, so that a run that is killed loses little.
const GROUP_PERIOD: Duration = Duration::from_secs(1);

/// Writes one group while the next is fetched.
pub(super) struct Writer<'a> {
    folder: &'a Path,
    is_on_card: bool,
    group: Vec<AtomicFile>,
    group_began: Instant,
    writing: Option<JoinHandle<io::Result<()>>>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(folder: &'a Path) -> Result<Self, CopyOutError> {
        let is_on_card =
            file::is_on_card_or_disc(&folder.metadata().map_err(CopyOutError::file_error_mapper("read", folder))?);
        Ok(Self { folder, is_on_card, group: Vec::new(), group_began: Instant::now(), writing: None })
    }

    /// On a card or a stick, each file must be read back from the medium before it gets its name.
    pub(super) const fn is_usable(&self) -> bool {
        !self.is_on_card
    }

    pub(super) async fn add(&mut self, files: Vec<AtomicFile>) -> Result<(), CopyOutError> {
        self.group.extend(files);
        if self.group.len() < GROUP_FILES_MAX && self.group_began.elapsed() < GROUP_PERIOD {
            return Ok(());
        }
        self.start_group_write().await
    }

    /// Begins to write what was added.
    pub(super) async fn start_group_write(&mut self) -> Result<(), CopyOutError> {
        if !self.group.is_empty() {
            self.await_group_write().await?;
            let group = std::mem::take(&mut self.group);
            self.writing = Some(tokio::task::spawn_blocking(move || together::replace_all_atomically(&group)));
        }
        self.group_began = Instant::now();
        Ok(())
    }

    /// Returns when all that was added is durable.
    pub(super) async fn finish(mut self) -> Result<(), CopyOutError> {
        self.start_group_write().await?;
        self.await_group_write().await
    }

    async fn await_group_write(&mut self) -> Result<(), CopyOutError> {
        let Some(writing) = self.writing.take() else { return Ok(()) };
        writing
            .await
            .unwrap_or_else(|died| Err(died.into()))
            .map_err(CopyOutError::file_error_mapper("write", self.folder))
    }
}

impl Fetch<'_> {
    /// Whether no earlier run has left anything of this item.
    pub(super) fn has_no_earlier_files(&self) -> bool {
        !self.path.exists() && !file::with_suffix(self.path, PART_ENDING).exists()
    }

    /// Returns the verified item and its receipt as files that are yet to be written.
    pub(super) async fn fetch_into_memory(
        &self,
        receipt: Bytes,
    ) -> Result<(CopiedItem, Vec<AtomicFile>), CopyOutError> {
        let bytes = match self.read_verified().await {
            Err(CopyOutError::WrongBytes { .. }) => self.read_verified().await,
            outcome => outcome,
        }?;
        let copied = self.copied_item((!receipt.is_empty()).then(|| file::with_suffix(self.path, RECEIPT_ENDING)));
        let mut files = vec![AtomicFile { path: copied.path.clone(), draft_ending: PART_ENDING, bytes }];
        files.extend(copied.receipt.clone().map(|path| AtomicFile { path, draft_ending: file::DRAFT, bytes: receipt }));
        Ok((copied, files))
    }

    async fn read_verified(&self) -> Result<Bytes, CopyOutError> {
        let wanted = &self.wanted;
        let item = self.wanted.item;
        let mut reading = self.client.range_reader(self.session, item, 0..wanted.size_bytes);
        let mut bytes = Vec::with_capacity(usize::try_from(wanted.size_bytes).unwrap_or_default());
        while let Some(piece) = reading.next().await.map_err(|error| unreachable_as_stalled_error(error, wanted, 0))? {
            bytes.extend_from_slice(&piece);
        }
        match part::describe_bytes_mismatch(&bytes, wanted) {
            None => Ok(bytes.into()),
            Some(detail) => Err(CopyOutError::WrongBytes { item, detail }),
        }
    }
}
