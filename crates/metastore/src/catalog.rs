//! [`Catalog`] over Raft: proposes the engine's commands, reads its rows, and does the work that needs a voter's keys.
//!
//! Item keys are wrapped by a key that only voters hold, in memory. A voter unwraps an item key for another node only
//! for the stream that owns an upload or for a committed session, and checks either with its own linearizable read. Raw
//! keys go to the requesting node over mTLS and never into the log. The leader signs checkpoints. Each voter compares a
//! checkpoint with its own tree and records it in the rollback guard before it sends its cosignature.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use async_trait::async_trait;
use bytes::Bytes;
use futures::{StreamExt, stream::FuturesUnordered};
use self_cell::self_cell;
use strongroom_codec::{
    backup::BackupKey,
    seal::ItemKey,
    wrap::{self, WrappedKey},
};
use strongroom_custody::{
    Actor,
    base::{clock, record::Record},
    ingest::upload,
    item::{ITEM_KEYS, sm3},
    request::session,
};
use strongroom_engine::{Asked, Catalog, Snapshot, System};
use strongroom_ledger::{Cosignature, CosignerKey, LogKey, SignedCheckpoint, TreeHead, tree};
use strongroom_machine::{
    Answer, Command, Envelope, Idempotency, Machine, Outcome,
    error::{broken, refusal_of},
    key_ring::{self, KeyRing},
    machine::CHECKPOINT,
    policies,
};
use strongroom_profile::act::Act;
use strongroom_proto::{
    convert,
    peer::{
        CosignRequest, CosignResponse, NewItemKeyRequest, NewItemKeyResponse, UnwrapSessionKeyRequest,
        UnwrapSessionKeyResponse, UnwrapUploadKeyRequest, UnwrapUploadKeyResponse,
        meta_service_client::MetaServiceClient,
    },
    status,
};
use strongroom_types::{
    CommandDigest, ItemId, Message, NodeId, Reason, RecordSeq, Refusal, SessionId, TreeHash, UnixMillis, UploadEpoch,
    argument, msg,
    rows::{RowError, Rows, StoredRow, TableId, encode},
};
use tokio::{sync::watch, time::Instant};
use tonic::Request;
use tracing::{debug, warn};

use crate::{
    Applier, EntryPosition, Metastore, PeerChannels, ProposeError, RaftRole, ReadRows, StateView,
    backup::{self, Backup},
    network,
};

/// How long an idempotent command with an unknown outcome is retried.
const SUBMIT_DEADLINE: Duration = Duration::from_secs(30);
/// Timeout for writing a backup's snapshot and having it signed.
const BACKUP_TIMEOUT: Duration = Duration::from_secs(60);
const BACKUP_CHECKPOINT_TIMEOUT_MS: u64 = 20_000;
/// How long a command waits for a confirmed time: enough for a round of pings and a tick.
const TIME_TIMEOUT: Duration = Duration::from_secs(2);
const TIME_INTERVAL: Duration = Duration::from_millis(50);
/// Timeout of one call to another node.
const CALL_DEADLINE: Duration = Duration::from_secs(3);
/// How often the leader polls for records without a checkpoint. Each applied entry also wakes it.
const CHECKPOINT_INTERVAL: Duration = Duration::from_millis(200);

/// Minimum interval between the starts of checkpoints: each costs a log entry and an fsync on every voter that cosigns,
/// and covers all earlier records. The first record after an idle period is not delayed.
const CHECKPOINT_GAP: Duration = Duration::from_millis(15);

/// How long after the last checkpoint the records that open or resume an upload may wait for the next. The checkpoint
/// that covers the seal usually comes sooner.
const CHECKPOINT_UNASKED: Duration = Duration::from_secs(1);
/// With more unpublished records than this, a checkpoint is published without inspecting them.
const CHECKPOINT_LOOK_MAX: u64 = 16;

/// The [`Applier`] that runs the engine's rules.
#[derive(Clone, Copy, Debug, Default)]
pub struct MachineApplier;

impl Applier for MachineApplier {
    fn apply(&self, rows: &mut dyn Rows, _: EntryPosition, commands: &[Bytes]) -> Result<Vec<Vec<u8>>, RowError> {
        commands.iter().map(|command| Machine.apply_bytes(rows, command)).collect()
    }

    fn check_readable(&self, command: &Bytes) -> Result<(), String> {
        read_envelope(command).map(|_| ())
    }

    fn admit(&self, from: NodeId, command: &Bytes) -> Result<(), String> {
        let envelope = read_envelope(command)?;
        // A restore only begins a new group, whose first node writes it to the log before it starts.
        if let Command::Custody(strongroom_custody::Command::RestoreCluster(_)) | Command::Restore(..) =
            envelope.command
        {
            return Err(msg!("restore-refused-cluster-running").english());
        }
        match envelope.actor {
            Actor::Node(node) if node != from => Err(format!("it is in the name of {node}")),
            Actor::Node(_) | Actor::Client(_) => Ok(()),
        }
    }
}

fn read_envelope(command: &[u8]) -> Result<Envelope, String> {
    minicbor::decode(command).map_err(|error| format!("it is no command: {error}"))
}

/// The keys that a voter holds in memory.
pub struct VoterSecrets {
    /// Wraps item keys.
    pub ring: KeyRing,
    /// Signs checkpoints until the keys are rotated; the same key on every voter.
    pub log: LogKey,
    /// Cosigns checkpoints; this voter's own.
    pub cosigner: CosignerKey,
}

impl VoterSecrets {
    /// Signs with the log key that the policy names: the configured one, or one derived from a rotated key.
    fn sign(&self, rows: &dyn Rows, head: TreeHead) -> Result<SignedCheckpoint, Refusal> {
        let policy = policies::current(rows).map_err(|error| broken(&error))?.unwrap_or_default();
        let is_named = |key: &LogKey| policy.contains(&format!("log {}\n", key.verifier()));
        let history = if is_named(&self.log) { Vec::new() } else { self.ring.history(rows)? };
        let derive = |kek| LogKey::from_seed(self.log.verifier().name().clone(), key_ring::log_seed(kek)).ok();
        let derived = history.iter().filter_map(derive).find(is_named);
        derived.as_ref().unwrap_or(&self.log).sign(head).map_err(|error| broken(&error))
    }
}

/// The catalog of one node.
pub struct RaftCatalog {
    node: NodeId,
    metastore: Arc<Metastore>,
    system: System,
    secrets: Option<Arc<VoterSecrets>>,
    channels: Arc<dyn PeerChannels>,
    /// Size of the newest published checkpoint that this node has applied.
    checkpoint: watch::Receiver<u64>,
}

impl RaftCatalog {
    /// The catalog over `metastore`; `secrets` on voters only.
    #[must_use]
    pub fn new(
        node: NodeId,
        metastore: Arc<Metastore>,
        system: System,
        secrets: Option<Arc<VoterSecrets>>,
        channels: Arc<dyn PeerChannels>,
    ) -> Arc<Self> {
        let (sender, checkpoint) = watch::channel(0);
        tokio::spawn(follow_checkpoints(Arc::clone(&metastore), sender));
        Arc::new(Self { node, metastore, system, secrets, channels, checkpoint })
    }

    /// Checks that a command from this node would be recorded with the correct time.
    ///
    /// # Errors
    /// `NO_LEADER`, saying what the node is waiting for.
    pub fn check_time(&self) -> Result<(), Refusal> {
        let clock = clock::read(&*self.read_here()?).map_err(|error| broken(&error))?;
        if clock.is_current(self.confirmed_time()?) {
            return Ok(());
        }
        Err(no_leader(msg!("clock-awaits-tick", time = clock.wall)))
    }

    fn confirmed_time(&self) -> Result<UnixMillis, Refusal> {
        let unknown = || no_leader(msg!("node-time-unknown", node = self.node));
        self.system.clock.is_confirmed().then(|| self.system.clock.wall()).ok_or_else(unknown)
    }

    async fn await_time(&self) -> Result<(), Refusal> {
        let deadline = Instant::now() + TIME_TIMEOUT;
        while let Err(refusal) = self.check_time() {
            if Instant::now() >= deadline {
                return Err(refusal);
            }
            tokio::time::sleep(TIME_INTERVAL).await;
        }
        Ok(())
    }

    // --- Handlers for other nodes' calls ---

    /// Generates and wraps an item key.
    ///
    /// # Errors
    /// `NO_LEADER` if this node is not a voter.
    pub fn handle_new_item_key(&self, request: &NewItemKeyRequest) -> Result<NewItemKeyResponse, Refusal> {
        let (key, wrapped) = self.new_key_here(convert::fixed("item_id", &request.item_id)?)?;
        Ok(NewItemKeyResponse { key: Bytes::copy_from_slice(key.expose()), wrapped_key: encode(&wrapped).into() })
    }

    /// Unwraps the key of an open upload for the node that serves its newest stream.
    ///
    /// # Errors
    /// `UPLOAD_SUPERSEDED` if that node is not `caller`; `NO_LEADER`.
    pub async fn handle_unwrap_upload_key(
        &self,
        caller: NodeId,
        request: &UnwrapUploadKeyRequest,
    ) -> Result<UnwrapUploadKeyResponse, Refusal> {
        let item = convert::fixed("item_id", &request.item_id)?;
        let key = self.upload_key_here(caller, item, UploadEpoch(request.upload_epoch)).await?;
        Ok(UnwrapUploadKeyResponse { key: Bytes::copy_from_slice(key.expose()) })
    }

    /// Unwraps a key for a committed session.
    ///
    /// # Errors
    /// The refusals of `custody::request::session::check_session`; `NO_LEADER`.
    pub async fn handle_unwrap_session_key(
        &self,
        request: &UnwrapSessionKeyRequest,
    ) -> Result<UnwrapSessionKeyResponse, Refusal> {
        let session = convert::fixed("session_id", &request.session_id)?;
        let item = convert::fixed("item_id", &request.item_id)?;
        let key = self.session_key_here(session, item).await?;
        Ok(UnwrapSessionKeyResponse { key: Bytes::copy_from_slice(key.expose()) })
    }

    /// Cosigns a checkpoint that the log key signed and that matches this voter's own tree.
    ///
    /// # Errors
    /// `CORRUPT` if either check fails; `ROLLBACK_SUSPECTED` if the rollback guard refuses the checkpoint or cannot
    /// record it; `NO_LEADER` if this node holds no voter's keys, is too far behind or has no confirmed time.
    pub async fn handle_cosign(&self, request: &CosignRequest) -> Result<CosignResponse, Refusal> {
        let signed = SignedCheckpoint::parse_canonical(&request.checkpoint)
            .map_err(|error| Refusal::invalid(argument!(error)))?;
        let cosignature = if request.probe { self.could_cosign(&signed).await? } else { self.cosign(&signed).await? };
        Ok(CosignResponse { signature_line: cosignature.to_string() })
    }

    /// The key that backups are encrypted with.
    ///
    /// # Errors
    /// `NO_LEADER` if this node is not a voter.
    pub fn backup_key(&self) -> Result<BackupKey, Refusal> {
        Ok(BackupKey::of(&self.keys()?.ring.in_force(&*self.metastore.view().rows())?))
    }

    /// Makes a backup that holds at least `records` ledger records and that a cluster can be restored from.
    ///
    /// # Errors
    /// `NO_LEADER` if this node is not a voter, or the voters or keys are changing.
    pub async fn backup(&self, records: u64) -> Result<Backup, Refusal> {
        let key = self.backup_key()?;
        let kek = key.kek();
        // The backup must hold a checkpoint of the current voters: a restore uses it to prove who may sign the order.
        self.checkpoint_covers(records, BACKUP_CHECKPOINT_TIMEOUT_MS).await;
        let count = |rows: &dyn Rows| policies::count(rows).map_err(|error| broken(&error));
        let changes = {
            let rows = self.read().await?;
            strongroom_machine::restore::people(&*rows).map_err(|refusal| backup::not_given(refusal.message))?;
            count(&*rows)?
        };
        let taken =
            self.metastore.backup(key, BACKUP_TIMEOUT).await.map_err(|error| backup::not_given(argument!(error)))?;
        if count(&*self.read().await?)? != changes || self.backup_key()?.kek() != kek {
            return Err(backup::not_given(msg!("current-voters-without-checkpoint")));
        }
        Ok(taken)
    }

    /// Signs a statement with this node's cosigner key; `None` if it has none. The statement must begin with its own
    /// domain separator.
    #[must_use]
    pub fn sign_as_cosigner(&self, statement: &[u8]) -> Option<[u8; 64]> {
        self.secrets.as_ref().map(|secrets| secrets.cosigner.sign_statement(statement))
    }

    /// Checks that a candidate for voter has all that a voter needs: this cluster's log key and key-encryption key, its
    /// own cosigner key, and the ledger up to the published checkpoint.
    ///
    /// # Errors
    /// `WRONG_STATE`, saying what is missing.
    pub async fn could_vote(&self, node: NodeId) -> Result<(), Refusal> {
        let cannot = |why: Message| {
            Refusal::new(
                Reason::WrongState,
                "C3",
                msg!("node-cannot-vote-yet", node, reason = why),
                msg!("hint-share-voter-keys"),
            )
        };
        let (note, vkey) = {
            let view = self.metastore.view();
            let rows = view.rows();
            let note = CHECKPOINT.read(&*rows, &()).map_err(|error| broken(&error))?.map(|row| row.note.to_vec());
            (note, policies::cosigner_of(&*rows, node).map_err(|error| broken(&error))?)
        };
        let (Some(note), Some(vkey)) = (note, vkey) else {
            return Err(cannot(msg!("candidate-or-checkpoint-missing")));
        };
        let published = SignedCheckpoint::parse_canonical(&note).map_err(|error| broken(&error))?;
        let asked = published.by_log_alone();
        let cosignature = if node == self.node {
            self.could_cosign(&asked).await.map_err(|refusal| cannot(refusal.message))?
        } else {
            let members = self.metastore.members();
            let address = members.addresses.get(&node).ok_or_else(|| cannot(msg!("candidate-not-member")))?;
            let request = CosignRequest { checkpoint: asked.to_bytes().into(), probe: true };
            let answer = self.client(node, address)?.cosign(timed(request)).await;
            let answer = answer.map_err(|status| cannot(status::to_refusal(&status).message))?.into_inner();
            Cosignature::parse_canonical(&answer.signature_line).map_err(|error| cannot(argument!(error)))?
        };
        if vkey.verifies_cosignature(published.checkpoint(), &cosignature) {
            Ok(())
        } else {
            Err(cannot(msg!("candidate-cosigner-key-mismatch")))
        }
    }

    /// Like [`Self::cosign`], for a candidate voter. This is only a probe, so the rollback guard does not record it.
    async fn could_cosign(&self, signed: &SignedCheckpoint) -> Result<Cosignature, Refusal> {
        let secrets = self.secrets()?;
        self.compare(signed).await?;
        let rows = self.read_here()?;
        secrets.ring.in_force(&*rows)?;
        let first = ITEM_KEYS.scan(&*rows, &(), None, 1).map_err(|error| broken(&error))?;
        if let Some((key, wrapped)) = first.first() {
            let item = key.as_slice().try_into().map(ItemId::new).map_err(|_| not_ours_key())?;
            let wrapped: WrappedKey = minicbor::decode(wrapped).map_err(|error| broken(&error))?;
            secrets.ring.open(&*rows, item, &wrapped).map_err(|_| not_ours_key())?;
        }
        secrets.cosigner.cosign(signed.checkpoint(), self.system.clock.wall()).map_err(|error| broken(&error))
    }

    async fn cosign(&self, signed: &SignedCheckpoint) -> Result<Cosignature, Refusal> {
        let secrets = self.secrets()?;
        let root = self.compare(signed).await?;
        let size = signed.checkpoint().head().size;
        self.metastore.record_cosigned(size, *root.as_bytes()).await.map_err(|error| {
            Refusal::new(Reason::RollbackSuspected, "C3", argument!(error), msg!("hint-operator-inspect-voter"))
        })?;
        secrets.cosigner.cosign(signed.checkpoint(), self.confirmed_time()?).map_err(|error| broken(&error))
    }

    /// Checks that the log key signed a checkpoint and that it matches this node's tree. Returns their common root.
    async fn compare(&self, signed: &SignedCheckpoint) -> Result<TreeHash, Refusal> {
        let secrets = self.secrets()?;
        let head = signed.checkpoint().head();
        // Every voter has the log key and its signatures are deterministic, so sign again and compare the bytes.
        let expected = secrets.sign(&*self.read_here()?, head)?;
        if expected.to_bytes() != signed.to_bytes() {
            return Err(not_ours(head, "it is not signed by the log's key alone"));
        }
        self.wait_for_tree(head.size).await?;
        let view = self.metastore.view();
        let root = tree::root(&*view.rows(), head.size).map_err(|error| broken(&error))?;
        if root != head.root {
            return Err(not_ours(head, "this voter's tree has another root at that size"));
        }
        Ok(root)
    }

    async fn wait_for_tree(&self, size: u64) -> Result<(), Refusal> {
        let mut applied = self.metastore.applied_watch();
        let deadline = Instant::now() + CALL_DEADLINE;
        loop {
            applied.borrow_and_update();
            let here = tree::size(&*self.metastore.view().rows()).map_err(|error| broken(&error))?;
            if here >= size {
                return Ok(());
            }
            if tokio::time::timeout_at(deadline, applied.changed()).await.is_err() {
                return Err(no_leader(msg!("voter-behind-checkpoint", count = here, checkpoint_size = size)));
            }
        }
    }

    // --- The leader's loop ---

    /// While this node leads, publishes a checkpoint as soon as there are records without one. Returns when `stop`
    /// becomes true.
    pub async fn publish_checkpoints(self: Arc<Self>, mut stop: watch::Receiver<bool>) {
        let mut applied = self.metastore.applied_watch();
        let mut published_at = Instant::now();
        while !*stop.borrow() {
            let next = Instant::now() + CHECKPOINT_GAP;
            applied.borrow_and_update();
            if self.leads() {
                match self.publish_one(published_at.elapsed() >= CHECKPOINT_UNASKED).await {
                    Ok(true) => published_at = Instant::now(),
                    Ok(false) => {}
                    Err(refusal) => {
                        debug!(error = %refusal, "no checkpoint was published");
                        tokio::time::sleep(CHECKPOINT_INTERVAL).await;
                    }
                }
            }
            tokio::select! {
                _ = applied.changed() => {}
                () = tokio::time::sleep(CHECKPOINT_INTERVAL) => {}
                _ = stop.changed() => {}
            }
            if self.leads() {
                tokio::time::sleep_until(next).await;
            }
        }
    }

    fn leads(&self) -> bool {
        self.secrets.is_some() && self.metastore.metrics().role == RaftRole::Leader
    }

    /// Publishes a checkpoint if there are records without one, and returns whether it did. Unless `all` is set,
    /// records whose proof no client is waiting for are left to a later checkpoint.
    async fn publish_one(&self, all: bool) -> Result<bool, Refusal> {
        let secrets = self.secrets()?;
        let head = {
            let view = self.metastore.view();
            let rows = view.rows();
            let published = CHECKPOINT.read(&*rows, &()).map_err(|error| broken(&error))?.map_or(0, |row| row.size);
            let head = tree::head(&*rows).map_err(|error| broken(&error))?;
            if head.size <= published || !(all || is_waited_for(&*rows, published, head.size)?) {
                return Ok(false);
            }
            head
        };
        let mut signed = secrets.sign(&*self.read_here()?, head)?;
        for cosignature in self.collect_cosignatures(&signed).await? {
            signed = signed.with_cosignature(cosignature).map_err(|error| broken(&error))?;
        }
        let command = Command::PublishCheckpoint(signed.to_bytes().into());
        self.submit(Actor::Node(self.node), command, None).await.map(|_| true)
    }

    /// Collects cosignatures from a majority of the policy's voters, or from fewer if no more answer.
    async fn collect_cosignatures(&self, signed: &SignedCheckpoint) -> Result<Vec<Cosignature>, Refusal> {
        let members = self.metastore.members();
        let (voters, majority) = {
            let view = self.metastore.view();
            policies::cosigners(&*view.rows()).map_err(|error| broken(&error))?
        };
        let mut asked: FuturesUnordered<_> =
            voters.iter().map(|voter| self.ask_cosignature(*voter, &members.addresses, signed)).collect();
        let mut given = Vec::new();
        while given.len() < majority
            && let Some(answer) = asked.next().await
        {
            match answer {
                Ok(cosignature) => given.push(cosignature),
                Err(refusal) => debug!(error = %refusal, "a voter did not cosign"),
            }
        }
        Ok(given)
    }

    async fn ask_cosignature(
        &self,
        voter: NodeId,
        addresses: &BTreeMap<NodeId, String>,
        signed: &SignedCheckpoint,
    ) -> Result<Cosignature, Refusal> {
        if voter == self.node {
            return self.cosign(signed).await;
        }
        let address = addresses.get(&voter).ok_or_else(|| no_leader(msg!("voter-address-missing", node = voter)))?;
        let request = CosignRequest { checkpoint: signed.to_bytes().into(), probe: false };
        let answer =
            self.client(voter, address)?.cosign(timed(request)).await.map_err(|status| status::to_refusal(&status))?;
        Cosignature::parse_canonical(&answer.into_inner().signature_line).map_err(|error| broken(&error))
    }

    // --- Keys ---

    /// The voter's keys that this node holds, whether or not it votes.
    ///
    /// # Errors
    /// `NO_LEADER` if it holds none.
    pub fn secrets(&self) -> Result<&VoterSecrets, Refusal> {
        self.secrets.as_deref().ok_or_else(|| no_leader(msg!("node-holds-no-voter-keys", node = self.node)))
    }

    /// The keys, if this node votes. A node that does not vote yet, or has lost its vote, must not wrap or unwrap with
    /// them.
    fn keys(&self) -> Result<&VoterSecrets, Refusal> {
        if self.metastore.members().voters.contains(&self.node) {
            return self.secrets();
        }
        Err(no_leader(msg!("node-not-voter", node = self.node)))
    }

    /// False on a voter that missed a key rotation. Until it has the new key it asks other voters, as a learner does.
    fn has_key_in_force(&self) -> bool {
        self.keys().and_then(|keys| keys.ring.in_force(&*self.read_here()?)).is_ok()
    }

    fn new_key_here(&self, item: ItemId) -> Result<(ItemKey, WrappedKey), Refusal> {
        let key = ItemKey::generate(self.system.draw());
        let wrapped = wrap::wrap(&self.keys()?.ring.in_force(&*self.read_here()?)?, item, &key, self.system.draw());
        Ok((key, wrapped))
    }

    async fn upload_key_here(&self, stream: NodeId, item: ItemId, epoch: UploadEpoch) -> Result<ItemKey, Refusal> {
        self.keys()?;
        let rows = self.read().await?;
        upload::check_owner(&*rows, item, epoch, stream).map_err(refusal_of)?;
        self.unwrap(&*rows, item)
    }

    async fn session_key_here(&self, session: SessionId, item: ItemId) -> Result<ItemKey, Refusal> {
        self.keys()?;
        let rows = self.read().await?;
        session::check_session(&*rows, session, item).map_err(refusal_of)?;
        self.unwrap(&*rows, item)
    }

    /// The key of an item that awaits its SM3 digest, for this voter's own use. No RPC returns it to another node.
    ///
    /// # Errors
    /// `NO_LEADER` if this node is not a voter.
    pub async fn sm3_key(&self, item: ItemId) -> Result<Option<ItemKey>, Refusal> {
        let rows = self.read().await?;
        let waits = sm3::is_awaited(&*rows, item).map_err(|error| broken(&error))?;
        waits.then(|| self.unwrap(&*rows, item)).transpose()
    }

    /// The keys of a lost item and of the upload that repeats it, for this voter's own use. No RPC returns them to
    /// another node.
    ///
    /// # Errors
    /// `NO_LEADER` if this node is not a voter.
    pub async fn recovery_keys(&self, item: ItemId, upload: ItemId) -> Result<Option<[ItemKey; 2]>, Refusal> {
        let rows = self.read().await?;
        if strongroom_engine::loss::copy_of(&*rows, item).map_err(|error| broken(&error))? != Some(upload) {
            return Ok(None);
        }
        Ok(Some([self.unwrap(&*rows, item)?, self.unwrap(&*rows, upload)?]))
    }

    fn unwrap(&self, rows: &dyn Rows, item: ItemId) -> Result<ItemKey, Refusal> {
        let bytes = ITEM_KEYS
            .read(rows, &item)
            .map_err(|error| broken(&error))?
            .ok_or_else(|| Refusal::not_found(msg!("the-item-key", item)))?;
        let wrapped: WrappedKey = minicbor::decode(&bytes).map_err(|error| broken(&error))?;
        self.keys()?.ring.open(rows, item, &wrapped)
    }

    // --- Calls to voters ---

    fn client(&self, node: NodeId, address: &str) -> Result<MetaServiceClient, Refusal> {
        network::client(&*self.channels, node, address).map_err(|error| no_leader(argument!(error)))
    }

    /// The voters that can be asked for keys, the leader first.
    fn voters(&self) -> Vec<(NodeId, String)> {
        let metrics = self.metastore.metrics();
        let mut voters: Vec<_> = metrics
            .members
            .voters
            .iter()
            .filter(|voter| **voter != self.node)
            .filter_map(|voter| Some((*voter, metrics.members.addresses.get(voter)?.clone())))
            .collect();
        voters.sort_by_key(|(voter, _)| Some(*voter) != metrics.leader);
        voters
    }

    async fn ask_voters<T, F>(&self, ask: impl FnMut(MetaServiceClient) -> F) -> Result<T, Refusal>
    where
        F: Future<Output = Result<tonic::Response<T>, tonic::Status>>,
    {
        let voters = self.voters().into_iter().map(|(voter, address)| self.client(voter, &address)).collect();
        ask_in_turn(voters, ask).await
    }

    /// Commits commands in one entry, in order, and returns the answer to each.
    async fn commit<const N: usize>(&self, asked: [Asked; N]) -> Result<[Result<Answer, Refusal>; N], Refusal> {
        if let Some(needed @ 2..) = asked.iter().map(|asked| asked.command.rules_version()).max() {
            let version = strongroom_machine::rules::version(&*self.read().await?).map_err(|error| broken(&error))?;
            strongroom_machine::rules::refuse_newer(version, needed)?;
        }
        // Only clients' commands are refused when the wait times out. A tick may depend on a node's own commands, which
        // create the cluster and bring voters back.
        if asked.iter().any(|asked| !matches!(asked.command, Command::Tick(_) | Command::PublishCheckpoint(_)))
            && let Err(refusal) = self.await_time().await
            && asked.iter().any(|asked| matches!(asked.actor, Actor::Client(_)))
        {
            return Err(refusal);
        }
        let envelopes = asked.map(|asked| self.envelope(asked));
        let may_repeat = envelopes.iter().all(|envelope| envelope.idempotency.is_some());
        let envelopes = envelopes.map(|envelope| Bytes::from(encode(&envelope)));
        let deadline = Instant::now() + SUBMIT_DEADLINE;
        loop {
            let error = match self.metastore.propose_together(envelopes.clone()).await {
                Ok(committed) => return Ok(committed.map(|committed| answer_in(&committed.outcome))),
                Err(error) => error,
            };
            match &error {
                ProposeError::Unknown { .. } if may_repeat && Instant::now() < deadline => {
                    warn!(%error, "a command is proposed again under its idempotency key");
                }
                // This node may have stopped while another can still take the command, so the client should retry.
                ProposeError::Unknown { .. } | ProposeError::NoLeader { .. } | ProposeError::Stopped { .. } => {
                    return Err(no_leader(argument!(error)));
                }
                ProposeError::Overloaded => {
                    return Err(Refusal::new(Reason::Overloaded, "", argument!(error), msg!("hint-retry-shortly")));
                }
                ProposeError::TooLarge { .. } => return Err(Refusal::invalid(argument!(error))),
            }
        }
    }
}

#[async_trait]
impl Catalog for RaftCatalog {
    async fn submit(
        &self,
        actor: Actor,
        command: Command,
        idempotency: Option<Idempotency>,
    ) -> Result<Answer, Refusal> {
        let [answer] = self.commit([Asked { actor, command, idempotency }]).await?;
        answer
    }

    async fn submit_both(&self, first: Asked, then: Asked) -> [Result<Answer, Refusal>; 2] {
        self.commit([first, then]).await.unwrap_or_else(|refusal| [Err(refusal.clone()), Err(refusal)])
    }

    async fn read(&self) -> Result<Snapshot, Refusal> {
        match self.metastore.view_linearizable().await {
            Ok(view) => Ok(snapshot(view)),
            Err(error) => Err(no_leader(argument!(error))),
        }
    }

    fn read_here(&self) -> Result<Snapshot, Refusal> {
        Ok(snapshot(self.metastore.view()))
    }

    async fn new_item_key(&self, item: ItemId) -> Result<(ItemKey, WrappedKey), Refusal> {
        if self.has_key_in_force() {
            return self.new_key_here(item);
        }
        let request = NewItemKeyRequest { item_id: Bytes::copy_from_slice(item.as_bytes()) };
        let answer = self
            .ask_voters(|mut client| {
                let request = timed(request.clone());
                async move { client.new_item_key(request).await }
            })
            .await?;
        Ok((raw_key(&answer.key)?, minicbor::decode(&answer.wrapped_key).map_err(|error| broken(&error))?))
    }

    async fn upload_key(&self, item: ItemId, epoch: UploadEpoch) -> Result<ItemKey, Refusal> {
        if self.has_key_in_force() {
            return self.upload_key_here(self.node, item, epoch).await;
        }
        let request =
            UnwrapUploadKeyRequest { item_id: Bytes::copy_from_slice(item.as_bytes()), upload_epoch: epoch.0 };
        let answer = self
            .ask_voters(|mut client| {
                let request = timed(request.clone());
                async move { client.unwrap_upload_key(request).await }
            })
            .await?;
        raw_key(&answer.key)
    }

    async fn session_key(&self, session: SessionId, item: ItemId) -> Result<ItemKey, Refusal> {
        if self.has_key_in_force() {
            return self.session_key_here(session, item).await;
        }
        let request = UnwrapSessionKeyRequest {
            session_id: Bytes::copy_from_slice(session.as_bytes()),
            item_id: Bytes::copy_from_slice(item.as_bytes()),
        };
        let answer = self
            .ask_voters(|mut client| {
                let request = timed(request.clone());
                async move { client.unwrap_session_key(request).await }
            })
            .await?;
        raw_key(&answer.key)
    }

    async fn checkpoint_covers(&self, size: u64, wait_ms: u64) -> bool {
        let mut checkpoint = self.checkpoint.clone();
        let covered = checkpoint.wait_for(|published| *published >= size);
        matches!(tokio::time::timeout(Duration::from_millis(wait_ms), covered).await, Ok(Ok(_)))
    }
}

impl RaftCatalog {
    fn envelope(&self, Asked { actor, command, idempotency }: Asked) -> Envelope {
        // A command without an idempotency key gets a random one, so that it can be retried. Ticks and checkpoints get
        // none: they are not retried and need not be.
        let once = matches!(command, Command::Tick(_) | Command::PublishCheckpoint(_));
        let idempotency = idempotency.or_else(|| (!once).then(|| self.own_key()));
        Envelope { command, actor, wall: self.system.clock.wall(), seed: self.system.draw(), idempotency }
    }

    fn own_key(&self) -> Idempotency {
        let drawn: [u8; 16] = self.system.draw();
        let text: String = drawn.iter().map(|byte| format!("{byte:02x}")).collect();
        let key = text.parse().expect("hexadecimal digits are a name");
        Idempotency { key, request: CommandDigest::new([0; 32]), assent: None }
    }
}

self_cell! {
    /// A consistent view of the rows, together with the database that it borrows from.
    struct HeldRows {
        owner: StateView,
        #[covariant]
        dependent: ReadRows,
    }
}

/// Only ever handed out as a [`Snapshot`], behind a shared reference: its writing methods cannot be reached.
struct SnapshotRows(HeldRows);

impl Rows for SnapshotRows {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        self.0.borrow_dependent().read(table, key)
    }

    fn scan(
        &self,
        table: TableId,
        from: &[u8],
        to: std::ops::Bound<&[u8]>,
        limit: usize,
    ) -> Result<Vec<StoredRow>, RowError> {
        self.0.borrow_dependent().scan(table, from, to, limit)
    }

    fn write(&mut self, _: TableId, _: &[u8], _: Vec<u8>) {
        unreachable!("a snapshot is never held mutably");
    }

    fn remove(&mut self, _: TableId, _: &[u8]) {
        unreachable!("a snapshot is never held mutably");
    }
}

fn snapshot(view: StateView) -> Snapshot {
    Snapshot::new(SnapshotRows(HeldRows::new(view, |view| view.rows())))
}

/// Whether a client may be waiting for the proof of a record in `from..to`.
fn is_waited_for(rows: &dyn Rows, from: u64, to: u64) -> Result<bool, Refusal> {
    if to - from > CHECKPOINT_LOOK_MAX {
        return Ok(true);
    }
    for seq in from..to {
        let stored = tree::record(rows, RecordSeq(seq)).map_err(|error| broken(&error))?;
        let record = stored.and_then(|stored| Record::from_bytes(&stored.record).ok());
        if !record.is_some_and(|record| matches!(record.act, Act::UploadOpen | Act::UploadResume)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Notifies waiters of each checkpoint that this node has applied.
async fn follow_checkpoints(metastore: Arc<Metastore>, sender: watch::Sender<u64>) {
    let mut applied = metastore.applied_watch();
    loop {
        applied.borrow_and_update();
        let size = {
            let view = metastore.view();
            CHECKPOINT.read(&*view.rows(), &()).ok().flatten().map_or(0, |row| row.size)
        };
        sender.send_if_modified(|published| std::mem::replace(published, size) != size);
        // End this task when no receiver is left: it may hold the last handle on the database.
        tokio::select! {
            changed = applied.changed() => if changed.is_err() { return },
            () = sender.closed() => return,
        }
    }
}

fn answer_in(outcome: &[u8]) -> Result<Answer, Refusal> {
    minicbor::decode::<Outcome>(outcome).map_err(|error| broken(&error))?.into_result()
}

fn raw_key(bytes: &[u8]) -> Result<ItemKey, Refusal> {
    <[u8; 32]>::try_from(bytes)
        .map(ItemKey::from_bytes)
        .map_err(|_| Refusal::new(Reason::Internal, "", msg!("voter-key-wrong-length"), Message::none()))
}

/// Tries each voter in turn until one answers. A refusal that is not retryable counts as an answer.
async fn ask_in_turn<T, F>(
    voters: Vec<Result<MetaServiceClient, Refusal>>,
    mut ask: impl FnMut(MetaServiceClient) -> F,
) -> Result<T, Refusal>
where
    F: Future<Output = Result<tonic::Response<T>, tonic::Status>>,
{
    let mut last = no_leader(msg!("voters-unknown"));
    for voter in voters {
        last = match voter {
            Ok(client) => match ask(client).await {
                Ok(answer) => return Ok(answer.into_inner()),
                Err(status) if status::may_retry(&status) => status::to_refusal(&status),
                Err(status) => return Err(status::to_refusal(&status)),
            },
            Err(refusal) => refusal,
        };
    }
    Err(last)
}

fn timed<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(CALL_DEADLINE);
    request
}

fn not_ours(head: TreeHead, why: &str) -> Refusal {
    Refusal::new(
        Reason::Corrupt,
        "C3",
        msg!("checkpoint-cosigning-failed", size = head.size, reason = why),
        Message::none(),
    )
}

fn not_ours_key() -> Refusal {
    Refusal::new(Reason::Corrupt, "C3", msg!("key-encryption-key-mismatch"), Message::none())
}

fn no_leader(why: Message) -> Refusal {
    Refusal::new(Reason::NoLeader, "", why, msg!("hint-retry-after-election"))
}

#[cfg(test)]
mod tests {
    use strongroom_types::KeyHash;
    use tokio::{io::AsyncReadExt, net::TcpListener};
    use tonic::transport::Endpoint;

    use super::*;

    fn admit(from: u64, actor: Actor) -> Result<(), String> {
        let command = Command::PublishCheckpoint(Vec::new().into());
        let wall = strongroom_types::UnixMillis(0);
        let envelope = Envelope { command, actor, wall, seed: [0; 32], idempotency: None };
        MachineApplier.admit(NodeId(from), &encode(&envelope).into())
    }

    const ITEM: &[u8] = b"the item's id...";

    /// A voter that reads a request and then closes the connection.
    async fn dying() -> MetaServiceClient {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoint = Endpoint::from_shared(format!("http://{}", listener.local_addr().unwrap())).unwrap();
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut read = Vec::new();
            while !read.ends_with(ITEM) {
                read.push(stream.read_u8().await.unwrap());
            }
        });
        MetaServiceClient::new(endpoint.connect_lazy())
    }

    #[tokio::test]
    async fn voters_that_die_in_the_middle_of_a_call_have_refused_nothing() {
        let voters = vec![Ok(dying().await), Err(no_leader(Message::text("no channel"))), Ok(dying().await)];
        let mut asked = 0;
        let answer = ask_in_turn(voters, |mut client| {
            asked += 1;
            async move { client.new_item_key(NewItemKeyRequest { item_id: Bytes::from_static(ITEM) }).await }
        })
        .await;
        assert_eq!((asked, answer.err().map(|refusal| refusal.reason)), (2, Some(Reason::NoLeader)));
    }

    #[test]
    fn a_node_brings_its_own_commands_and_those_of_its_clients() {
        assert_eq!(admit(2, Actor::Node(NodeId(2))), Ok(()));
        assert_eq!(admit(2, Actor::Client(KeyHash::new([7; 32]))), Ok(()));
        let refused = admit(2, Actor::Node(NodeId(1))).expect_err("in another's name");
        assert!(refused.contains("n1"), "{refused}");
        let nonsense = Bytes::from_static(b"nonsense");
        assert!(MachineApplier.admit(NodeId(2), &nonsense).is_err());
        assert!(MachineApplier.check_readable(&nonsense).is_err());
    }
}
