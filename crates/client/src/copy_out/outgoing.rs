//! The steps of a copy-out one by one, for a caller that lays the folder out itself, as a package does.

use std::collections::BTreeMap;
use std::path::Path;

use strongroom_proto::access::GrantedItem;
use strongroom_proto::convert::parse_fixed_bytes;
use strongroom_types::{RecordSeq, RequestId, SessionId};

use super::{CopyOutError, DigestsToCompare, Fetch, GrantedBy, State, protocol_error, wanted_from_wire};
use crate::call::Client;
use strongroom_files::file;

/// A folder that one request is handed out into. It is locked, and remembers its session until [`Self::complete_session`].
#[derive(Debug)]
pub struct OutgoingFolder<'a> {
    client: &'a Client,
    request: RequestId,
    state: State,
}

impl<'a> OutgoingFolder<'a> {
    /// Whether an earlier run into this folder broke off.
    #[must_use]
    pub fn has_interrupted_run(folder: &Path) -> bool {
        folder.join(super::STATE_FILE).exists()
    }

    /// Takes the folder. No use is spent. Fails if the folder is another request's.
    pub fn open(client: &'a Client, request: RequestId, folder: &Path) -> Result<Self, CopyOutError> {
        file::create_folder_durably(folder).map_err(CopyOutError::file_error_mapper("create", folder))?;
        Ok(Self { client, request, state: State::claim_folder(client, &request.to_string(), folder)? })
    }

    /// Begins the folder's session, which spends a use, or goes on with it.
    pub async fn begin_session(&self, registered: &BTreeMap<String, String>) -> Result<SessionId, CopyOutError> {
        let begun = self
            .client
            .begin_session_for_folder(&self.state, GrantedBy::Request(self.request, registered, DigestsToCompare::Both))
            .await?;
        Ok(parse_fixed_bytes("session_id", &begun.session_id).map_err(protocol_error)?)
    }

    /// Lets the folder go before [`Self::begin_session`], unless it has an earlier run's session to resume.
    pub fn release_if_unused(self) -> Result<(), CopyOutError> {
        if self.state.is_new { self.state.release_folder() } else { Ok(()) }
    }

    /// Gives up a session that has run out. The next [`Self::begin_session`] spends another use.
    pub async fn abandon_session(&mut self, session: SessionId) -> Result<(), CopyOutError> {
        self.client.end_session(&self.state.idempotency_key_to_end_session(), session, false).await?;
        self.state.renew_session_key()
    }

    /// Writes one item, durable and verified by both digests, going on from what is there. `progress` is told how many bytes are here.
    pub async fn download_item(
        &self,
        session: SessionId,
        granted: &GrantedItem,
        path: &Path,
        mut progress: &mut (dyn FnMut(u64) + Send),
    ) -> Result<(), CopyOutError> {
        create_parent(path)?;
        Fetch { client: self.client, session, wanted: wanted_from_wire(granted, DigestsToCompare::Both)?, path }
            .download_or_verify_existing(&mut progress)
            .await
    }

    /// Writes a small file, whole and durable.
    pub fn put_file(path: &Path, bytes: &[u8]) -> Result<(), CopyOutError> {
        create_parent(path)?;
        file::replace_atomically(path, bytes).map_err(CopyOutError::file_error_mapper("write", path))
    }

    /// Ends the session as complete, and lets the folder go.
    pub async fn complete_session(self, session: SessionId) -> Result<RecordSeq, CopyOutError> {
        let ended = self.client.end_session(&self.state.idempotency_key_to_end_session(), session, true).await?;
        self.state.release_folder()?;
        Ok(ended)
    }
}

fn create_parent(path: &Path) -> Result<(), CopyOutError> {
    let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty()) else { return Ok(()) };
    file::create_folder_durably(folder).map_err(CopyOutError::file_error_mapper("create", folder))
}
