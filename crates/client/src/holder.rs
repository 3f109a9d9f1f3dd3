//! A station's or a console's side of the register of copies: it says what it has, and gets its orders.
//!
//! Nothing is remembered on disk but the folder's random name. Each round compares the copies with what the cluster has of them, so
//! a crash, a lost answer or a restore of the cluster costs one more round.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use bytes::Bytes;
use strongroom_proto::holder::{HeldCopy, ListOwnCopiesRequest, RegisteredCopy, ReportCopiesRequest};
use strongroom_proto::request;
use strongroom_types::limits;

use crate::{Client, ClientError};
use strongroom_files::file;

/// In the folder of the copies.
pub const STORE_FILE: &str = "store";

#[derive(Debug)]
pub struct HeldCopiesReporter {
    store: Bytes,
    /// The copies that the cluster has, by digest, each with whether it is suspect. None until the cluster has told them.
    told: Option<BTreeMap<Bytes, bool>>,
    /// Those to name again in the next report.
    again: Vec<Bytes>,
}

impl HeldCopiesReporter {
    /// Gives the folder its name, unless it has one. It blocks.
    pub fn open(folder: &Path) -> io::Result<Self> {
        let path = folder.join(STORE_FILE);
        let store = match file::read_and_sync(&path)? {
            Some(digits) => hex::decode(digits).map_err(io::Error::other)?,
            None => {
                let store = rand::random::<[u8; 16]>().to_vec();
                file::replace_atomically(&path, hex::encode(&store).as_bytes()).map(|()| store)?
            }
        };
        Ok(Self { store: store.into(), told: None, again: Vec::new() })
    }

    /// Has the next round ask what the cluster has, which may have been restored.
    pub fn force_full_resync(&mut self) {
        self.told = None;
    }

    /// Whether the cluster is known to list no copy.
    #[must_use]
    pub fn is_known_to_have_no_copies(&self) -> bool {
        self.told.as_ref().is_some_and(BTreeMap::is_empty)
    }

    /// Has the next round say that an order to send this copy again was followed.
    pub fn queue_resent_notice(&mut self, blake3: Bytes) {
        self.again.push(blake3);
    }

    /// Reports what has changed, and returns the copies that have orders. `held` must name every copy that is on the
    /// disk.
    pub async fn report_changes(
        &mut self,
        client: &Client,
        held: Vec<HeldCopy>,
    ) -> Result<Vec<RegisteredCopy>, ClientError> {
        let mut told = match self.told.take() {
            Some(told) => told,
            None => self.register_and_fetch_copies(client).await?,
        };
        let mut by_digest = BTreeMap::<Bytes, HeldCopy>::new();
        for copy in held.into_iter().filter(|copy| copy.size_bytes > 0) {
            let is_suspect = copy.suspect;
            by_digest.entry(copy.blake3.clone()).or_insert(copy).suspect |= is_suspect;
        }
        let erased: Vec<_> =
            told.extract_if(.., |blake3, _| !by_digest.contains_key(blake3)).map(|(blake3, _)| blake3).collect();
        let is_news = |copy: &HeldCopy| {
            told.get(&copy.blake3).is_none_or(|was_suspect| copy.suspect && !was_suspect)
                || self.again.contains(&copy.blake3)
        };
        let news: Vec<_> = by_digest.into_values().filter(is_news).collect();
        for erased in erased.chunks(limits::PAGE_ROWS_MAX) {
            client.ask(ReportCopiesRequest { erased: erased.to_vec(), ..self.empty_report_request() }).await?;
        }
        for held in news.chunks(limits::PAGE_ROWS_MAX) {
            client.ask(ReportCopiesRequest { held: held.to_vec(), ..self.empty_report_request() }).await?;
        }
        news.into_iter().for_each(|copy| *told.entry(copy.blake3).or_default() |= copy.suspect);
        self.again.clear();
        let ordered = self.fetch_registered_copies(client, true).await?;
        self.told = Some(told);
        Ok(ordered)
    }

    /// An empty report registers the folder, and opens it again if people have given it up.
    async fn register_and_fetch_copies(&self, client: &Client) -> Result<BTreeMap<Bytes, bool>, ClientError> {
        client.ask(self.empty_report_request()).await?;
        Ok(self
            .fetch_registered_copies(client, false)
            .await?
            .into_iter()
            .map(|copy| (copy.blake3, copy.suspect))
            .collect())
    }

    async fn fetch_registered_copies(
        &self,
        client: &Client,
        ordered_only: bool,
    ) -> Result<Vec<RegisteredCopy>, ClientError> {
        let request = request!(ListOwnCopiesRequest { store: &self.store, ordered_only });
        Ok(client.list(request, usize::MAX).await?.rows)
    }

    fn empty_report_request(&self) -> ReportCopiesRequest {
        request!(ReportCopiesRequest { store: &self.store })
    }
}
