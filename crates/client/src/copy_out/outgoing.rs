//! The steps of a copy-out one by one, for a caller that lays the folder out itself, as a package does.

use std::collections::BTreeMap;
use std::path::Path;

use strongroom_proto::access::GrantedItem;
use strongroom_proto::convert::fixed;
use strongroom_types::{RecordSeq, RequestId, SessionId};

use super::{CopyOutError, DigestsToCompare, Fetch, GrantedBy, State, wanted, wrong_answer};
use crate::call::Client;
use strongroom_files::file;

/// A folder that one request is handed out into. It is locked, and remembers its session until [`Self::finish`].
#[derive(Debug)]
pub struct OutgoingFolder<'a> {
    client: &'a Client,
    request: RequestId,
    state: State,
}

impl<'a> OutgoingFolder<'a> {
    /// Whether an earlier run into this folder broke off.
    #[must_use]
    pub fn is_under_way(folder: &Path) -> bool {
        folder.join(super::STATE_FILE).exists()
    }

    /// Takes the folder. No use is spent. Fails if the folder is another request's.
    pub fn open(client: &'a Client, request: RequestId, folder: &Path) -> Result<Self, CopyOutError> {
        file::create_folder(folder).map_err(CopyOutError::file("create", folder))?;
        Ok(Self { client, request, state: State::begin(client, &request.to_string(), folder)? })
    }

    /// Begins the folder's session, which spends a use, or goes on with it.
    pub async fn begin(&self, registered: &BTreeMap<String, String>) -> Result<SessionId, CopyOutError> {
        let begun = self
            .client
            .begin_in_folder(&self.state, GrantedBy::Request(self.request, registered, DigestsToCompare::Both))
            .await?;
        Ok(fixed("session_id", &begun.session_id).map_err(wrong_answer)?)
    }

    /// Lets the folder go before [`Self::begin`], unless it has an earlier run's session to resume.
    pub fn leave(self) -> Result<(), CopyOutError> {
        if self.state.is_new { self.state.finish() } else { Ok(()) }
    }

    /// Gives up a session that has run out. The next [`Self::begin`] spends another use.
    pub async fn give_up(&mut self, session: SessionId) -> Result<(), CopyOutError> {
        self.client.end_session(&self.state.end_key(), session, false).await?;
        self.state.renew()
    }

    /// Writes one item, durable and verified by both digests, going on from what is there. `progress` is told how many bytes are here.
    pub async fn fetch(
        &self,
        session: SessionId,
        granted: &GrantedItem,
        path: &Path,
        mut progress: &mut (dyn FnMut(u64) + Send),
    ) -> Result<(), CopyOutError> {
        create_parent(path)?;
        Fetch { client: self.client, session, wanted: wanted(granted, DigestsToCompare::Both)?, path }
            .run(&mut progress)
            .await
    }

    /// Writes a small file, whole and durable.
    pub fn put(path: &Path, bytes: &[u8]) -> Result<(), CopyOutError> {
        create_parent(path)?;
        file::replace(path, bytes).map_err(CopyOutError::file("write", path))
    }

    /// Ends the session as complete, and lets the folder go.
    pub async fn finish(self, session: SessionId) -> Result<RecordSeq, CopyOutError> {
        let ended = self.client.end_session(&self.state.end_key(), session, true).await?;
        self.state.finish()?;
        Ok(ended)
    }
}

fn create_parent(path: &Path) -> Result<(), CopyOutError> {
    let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty()) else { return Ok(()) };
    file::create_folder(folder).map_err(CopyOutError::file("create", folder))
}
