//! Wraps and unwraps item keys on a voter.
//!
//! Item keys are wrapped by a key that only voters hold, in memory. A voter unwraps an item key for another node only
//! for the stream that owns an upload or for a committed session, and checks either with its own linearizable read. Raw
//! keys go to the requesting node over mTLS and never into the log.

use bytes::Bytes;
use strongroom_codec::{
    backup::BackupKey,
    seal::ItemKey,
    wrap::{self, WrappedKey},
};
use strongroom_custody::{
    ingest::upload,
    item::{ITEM_KEYS, sm3},
    request::session,
};
use strongroom_engine::{Catalog, read_cache::ReadCache};
use strongroom_machine::error::{internal_refusal, refusal_from_stop};
use strongroom_proto::{
    convert,
    peer::{
        NewItemKeyRequest, NewItemKeyResponse, UnwrapSessionKeyRequest, UnwrapSessionKeyResponse,
        UnwrapUploadKeyRequest, UnwrapUploadKeyResponse,
    },
};
use strongroom_types::{
    ItemId, NodeId, Refusal, SessionId, UploadEpoch, limits, msg,
    rows::{Rows, encode},
};

use super::{RaftCatalog, VoterSecrets, no_leader_refusal};

impl RaftCatalog {
    /// Generates and wraps a key for each item.
    pub fn handle_new_item_key(&self, request: &NewItemKeyRequest) -> Result<NewItemKeyResponse, Refusal> {
        // The caller asks again for those beyond the limit.
        let ids = std::iter::once(&request.item_id).chain(&request.more_item_ids).take(limits::ORIGINALS_PER_CALL_MAX);
        let items = ids.map(|id| convert::parse_fixed_bytes("item_id", id)).collect::<Result<Vec<_>, _>>()?;
        let mut keys = self.generate_item_keys_locally(&items)?.into_iter().map(|(key, wrapped)| NewItemKeyResponse {
            key: Bytes::copy_from_slice(key.expose()),
            wrapped_key: encode(&wrapped).into(),
            more: Vec::new(),
        });
        let first = keys.next().expect("there is a first item");
        Ok(NewItemKeyResponse { more: keys.collect(), ..first })
    }

    /// Unwraps the key of an open upload for the node that serves its newest stream.
    pub async fn handle_unwrap_upload_key(
        &self,
        caller: NodeId,
        request: &UnwrapUploadKeyRequest,
    ) -> Result<UnwrapUploadKeyResponse, Refusal> {
        let item = convert::parse_fixed_bytes("item_id", &request.item_id)?;
        let key = self.unwrap_upload_key_locally(caller, item, UploadEpoch(request.upload_epoch)).await?;
        Ok(UnwrapUploadKeyResponse { key: Bytes::copy_from_slice(key.expose()) })
    }

    /// Unwraps a key for a committed session.
    pub async fn handle_unwrap_session_key(
        &self,
        request: &UnwrapSessionKeyRequest,
    ) -> Result<UnwrapSessionKeyResponse, Refusal> {
        let session = convert::parse_fixed_bytes("session_id", &request.session_id)?;
        let item = convert::parse_fixed_bytes("item_id", &request.item_id)?;
        let key = self.unwrap_session_key_locally(session, item).await?;
        Ok(UnwrapSessionKeyResponse { key: Bytes::copy_from_slice(key.expose()) })
    }

    /// The key that backups are encrypted with. Voters only.
    pub fn backup_key(&self) -> Result<BackupKey, Refusal> {
        Ok(BackupKey::derive(&self.secrets_if_voter()?.ring.key_in_force(&*self.metastore.local_view().rows())?))
    }

    /// The keys, if this node votes. A node that does not vote yet, or has lost its vote, must not wrap or unwrap with
    /// them.
    fn secrets_if_voter(&self) -> Result<&VoterSecrets, Refusal> {
        if self.metastore.members().voters.contains(&self.node) {
            return self.secrets();
        }
        Err(no_leader_refusal(msg!("node-not-voter", node = self.node)))
    }

    /// False on a voter that missed a key rotation. Until it has the new key it asks other voters, as a learner does.
    #[must_use]
    pub fn has_key_in_force(&self) -> bool {
        self.secrets_if_voter().and_then(|keys| keys.ring.key_in_force(&*self.read_here()?)).is_ok()
    }

    pub(super) fn generate_item_keys_locally(&self, items: &[ItemId]) -> Result<Vec<(ItemKey, WrappedKey)>, Refusal> {
        let kek = self.secrets_if_voter()?.ring.key_in_force(&*self.read_here()?)?;
        let new = |item: &ItemId| {
            let key = ItemKey::generate(self.system.random_bytes());
            let wrapped = wrap::wrap(&kek, *item, &key, self.system.random_bytes());
            (key, wrapped)
        };
        Ok(items.iter().map(new).collect())
    }

    pub(super) async fn unwrap_upload_key_locally(
        &self,
        stream: NodeId,
        item: ItemId,
        epoch: UploadEpoch,
    ) -> Result<ItemKey, Refusal> {
        self.secrets_if_voter()?;
        let rows = self.read().await?;
        upload::read_upload_if_stream_owns(&*rows, item, epoch, stream).map_err(refusal_from_stop)?;
        self.unwrap_item_key(&*rows, item)
    }

    pub(super) async fn unwrap_session_key_locally(
        &self,
        session: SessionId,
        item: ItemId,
    ) -> Result<ItemKey, Refusal> {
        self.secrets_if_voter()?;
        let rows = self.read().await?;
        session::authorize_read_for_node(&ReadCache::new(&*rows), session, item).map_err(refusal_from_stop)?;
        self.unwrap_item_key(&*rows, item)
    }

    /// The key of an item that awaits its SM3 digest, for this voter's own use. No RPC returns it to another node.
    pub async fn unwrap_key_for_sm3(&self, item: ItemId) -> Result<Option<ItemKey>, Refusal> {
        let rows = self.read().await?;
        let waits = sm3::is_digest_pending(&*rows, item).map_err(internal_refusal)?;
        waits.then(|| self.unwrap_item_key(&*rows, item)).transpose()
    }

    /// The keys of a lost item and of the upload that repeats it, for this voter's own use. No RPC returns them to
    /// another node.
    pub async fn unwrap_keys_for_recovery(
        &self,
        item: ItemId,
        upload: ItemId,
    ) -> Result<Option<[ItemKey; 2]>, Refusal> {
        let rows = self.read().await?;
        if strongroom_engine::loss::find_recovery_upload(&*rows, item).map_err(internal_refusal)? != Some(upload) {
            return Ok(None);
        }
        Ok(Some([self.unwrap_item_key(&*rows, item)?, self.unwrap_item_key(&*rows, upload)?]))
    }

    fn unwrap_item_key(&self, rows: &dyn Rows, item: ItemId) -> Result<ItemKey, Refusal> {
        let bytes = ITEM_KEYS
            .read(rows, &item)
            .map_err(internal_refusal)?
            .ok_or_else(|| Refusal::not_found(msg!("the-item-key", item)))?;
        let wrapped: WrappedKey = minicbor::decode(&bytes).map_err(internal_refusal)?;
        self.secrets_if_voter()?.ring.unwrap_item_key(rows, item, &wrapped)
    }
}
