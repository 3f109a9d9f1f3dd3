//! Signs, cosigns and publishes checkpoints.
//!
//! The leader signs a checkpoint. Each voter compares it with its own tree and records it in the rollback guard before
//! it sends its cosignature.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::{StreamExt, stream::FuturesUnordered};
use strongroom_codec::wrap::WrappedKey;
use strongroom_custody::{Actor, base::record::Record, item::ITEM_KEYS};
use strongroom_engine::Catalog;
use strongroom_ledger::{Cosignature, LogKey, Policy, SignedCheckpoint, TreeHead, tree};
use strongroom_machine::{Command, error::internal_refusal, key_ring, machine::CHECKPOINT, policies};
use strongroom_profile::act::Act;
use strongroom_proto::{
    peer::{CosignRequest, CosignResponse},
    status,
};
use strongroom_types::{
    ItemId, Message, NodeId, Reason, RecordSeq, Refusal, Rule, TreeHash, argument, msg, rows::Rows,
};
use tokio::{sync::watch, time::Instant};
use tracing::debug;

use super::{CALL_DEADLINE, RaftCatalog, VoterSecrets, no_leader_refusal, request_with_timeout};
use crate::{Metastore, RaftRole};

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

impl RaftCatalog {
    /// Cosigns a checkpoint that the log key signed and that matches this voter's own tree. `CORRUPT` if either check
    /// fails; `ROLLBACK_SUSPECTED` if the rollback guard refuses the checkpoint or cannot record it; `NO_LEADER` if
    /// this node holds no voter's keys, is too far behind or has no confirmed time.
    pub async fn handle_cosign(&self, request: &CosignRequest) -> Result<CosignResponse, Refusal> {
        let signed = SignedCheckpoint::parse_canonical(&request.checkpoint)
            .map_err(|error| Refusal::invalid(argument!(error)))?;
        let cosignature =
            if request.probe { self.cosign_as_probe(&signed).await? } else { self.cosign(&signed).await? };
        Ok(CosignResponse { signature_line: cosignature.to_string() })
    }

    /// Checks that a candidate for voter has all that a voter needs: this cluster's log key and key-encryption key, its
    /// own cosigner key, and the ledger up to the published checkpoint.
    pub async fn check_voter_candidate(&self, node: NodeId) -> Result<(), Refusal> {
        let cannot = |why: Message| {
            Refusal::new(
                Reason::WrongState,
                Rule::C3,
                msg!("node-cannot-vote-yet", node, reason = why),
                msg!("hint-share-voter-keys"),
            )
        };
        let (note, vkey) = {
            let view = self.metastore.local_view();
            let rows = view.rows();
            let note = CHECKPOINT.read(&*rows, &()).map_err(internal_refusal)?.map(|row| row.note.to_vec());
            (note, policies::cosigner_key(&*rows, node).map_err(internal_refusal)?)
        };
        let (Some(note), Some(vkey)) = (note, vkey) else {
            return Err(cannot(msg!("candidate-or-checkpoint-missing")));
        };
        let published = SignedCheckpoint::parse_canonical(&note).map_err(internal_refusal)?;
        let asked = published.without_cosignatures();
        let cosignature = if node == self.node {
            self.cosign_as_probe(&asked).await.map_err(|refusal| cannot(refusal.message))?
        } else {
            let members = self.metastore.members();
            let address = members.addresses.get(&node).ok_or_else(|| cannot(msg!("candidate-not-member")))?;
            let request = CosignRequest { checkpoint: asked.to_bytes().into(), probe: true };
            let answer = self.peer_client(node, address)?.cosign(request_with_timeout(request)).await;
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
    async fn cosign_as_probe(&self, signed: &SignedCheckpoint) -> Result<Cosignature, Refusal> {
        let secrets = self.secrets()?;
        self.verify_against_own_tree(signed).await?;
        let rows = self.read_here()?;
        secrets.ring.key_in_force(&*rows)?;
        let first = ITEM_KEYS.scan(&*rows, &(), None, 1).map_err(internal_refusal)?;
        if let Some((key, wrapped)) = first.first() {
            let item = key.as_slice().try_into().map(ItemId::new).map_err(|_| kek_mismatch_refusal())?;
            let wrapped: WrappedKey = minicbor::decode(wrapped).map_err(internal_refusal)?;
            secrets.ring.unwrap_item_key(&*rows, item, &wrapped).map_err(|_| kek_mismatch_refusal())?;
        }
        secrets.cosigner.cosign(signed.checkpoint(), self.system.clock.wall()).map_err(internal_refusal)
    }

    async fn cosign(&self, signed: &SignedCheckpoint) -> Result<Cosignature, Refusal> {
        let secrets = self.secrets()?;
        let root = self.verify_against_own_tree(signed).await?;
        let size = signed.checkpoint().head().size;
        self.metastore.record_cosigned(size, *root.as_bytes()).await.map_err(|error| {
            Refusal::new(Reason::RollbackSuspected, Rule::C3, argument!(error), msg!("hint-operator-inspect-voter"))
        })?;
        secrets.cosigner.cosign(signed.checkpoint(), self.wall_time_if_confirmed()?).map_err(internal_refusal)
    }

    /// Checks that the log key signed a checkpoint and that it matches this node's tree. Returns their common root.
    async fn verify_against_own_tree(&self, signed: &SignedCheckpoint) -> Result<TreeHash, Refusal> {
        let secrets = self.secrets()?;
        let head = signed.checkpoint().head();
        // Every voter has the log key and its signatures are deterministic, so sign again and compare the bytes.
        let is_by_log = match secrets.sign_checkpoint(&*self.read_here()?, head) {
            Ok(expected) => expected.to_bytes() == signed.to_bytes(),
            // After a rotation the log key follows from a key that this voter may lack, as while its device is away.
            Err(_) => {
                let policy =
                    policies::current_policy_text(&*self.read_here()?).map_err(internal_refusal)?.unwrap_or_default();
                let policy = Policy::parse_canonical(&policy).map_err(internal_refusal)?;
                signed.cosignatures().is_empty() && policy.check_log_signature(signed).is_ok()
            }
        };
        if !is_by_log {
            return Err(checkpoint_mismatch_refusal(head, "it is not signed by the log's key alone"));
        }
        self.wait_for_tree_size(head.size).await?;
        let view = self.metastore.local_view();
        let root = tree::root_at_size(&*view.rows(), head.size).map_err(internal_refusal)?;
        if root != head.root {
            return Err(checkpoint_mismatch_refusal(head, "this voter's tree has another root at that size"));
        }
        Ok(root)
    }

    async fn wait_for_tree_size(&self, size: u64) -> Result<(), Refusal> {
        let mut applied = self.metastore.watch_applied_index();
        let deadline = Instant::now() + CALL_DEADLINE;
        loop {
            applied.borrow_and_update();
            let here = tree::size(&*self.metastore.local_view().rows()).map_err(internal_refusal)?;
            if here >= size {
                return Ok(());
            }
            if tokio::time::timeout_at(deadline, applied.changed()).await.is_err() {
                return Err(no_leader_refusal(msg!("voter-behind-checkpoint", count = here, checkpoint_size = size)));
            }
        }
    }

    /// While this node leads, publishes a checkpoint as soon as there are records without one. Returns when `stop`
    /// becomes true.
    pub async fn run_checkpoint_publisher(self: Arc<Self>, mut stop: watch::Receiver<bool>) {
        let mut applied = self.metastore.watch_applied_index();
        let mut published_at = Instant::now();
        while !*stop.borrow() {
            let next = Instant::now() + CHECKPOINT_GAP;
            applied.borrow_and_update();
            if self.is_leader_with_keys() {
                match self.publish_checkpoint_if_due(published_at.elapsed() >= CHECKPOINT_UNASKED).await {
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
            if self.is_leader_with_keys() {
                tokio::time::sleep_until(next).await;
            }
        }
    }

    fn is_leader_with_keys(&self) -> bool {
        self.secrets.is_some() && self.metastore.metrics().role == RaftRole::Leader
    }

    /// Publishes a checkpoint if there are records without one, and returns whether it did. Unless `all` is set,
    /// records whose proof no client is waiting for are left to a later checkpoint.
    async fn publish_checkpoint_if_due(&self, all: bool) -> Result<bool, Refusal> {
        let secrets = self.secrets()?;
        let head = {
            let view = self.metastore.local_view();
            let rows = view.rows();
            let published = CHECKPOINT.read(&*rows, &()).map_err(internal_refusal)?.map_or(0, |row| row.size);
            let head = tree::head(&*rows).map_err(internal_refusal)?;
            if head.size <= published || !(all || is_proof_awaited(&*rows, published, head.size)?) {
                return Ok(false);
            }
            head
        };
        let mut signed = secrets.sign_checkpoint(&*self.read_here()?, head)?;
        for cosignature in self.collect_cosignatures(&signed).await? {
            signed = signed.with_cosignature(cosignature).map_err(internal_refusal)?;
        }
        let command = Command::PublishCheckpoint(signed.to_bytes().into());
        self.submit(Actor::Node(self.node), command, None).await.map(|_| true)
    }

    /// Collects cosignatures from a majority of the policy's voters, or from fewer if no more answer.
    async fn collect_cosignatures(&self, signed: &SignedCheckpoint) -> Result<Vec<Cosignature>, Refusal> {
        let members = self.metastore.members();
        let (voters, majority) = {
            let view = self.metastore.local_view();
            policies::cosigners_and_quorum_among_likely(&*view.rows(), members.voters.iter().copied())
                .map_err(internal_refusal)?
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
        let address =
            addresses.get(&voter).ok_or_else(|| no_leader_refusal(msg!("voter-address-missing", node = voter)))?;
        let request = CosignRequest { checkpoint: signed.to_bytes().into(), probe: false };
        let answer = self
            .peer_client(voter, address)?
            .cosign(request_with_timeout(request))
            .await
            .map_err(|status| status::to_refusal(&status))?;
        Cosignature::parse_canonical(&answer.into_inner().signature_line).map_err(internal_refusal)
    }
}

impl VoterSecrets {
    /// Signs with the log key that the policy names: the configured one, or one derived from a rotated key.
    fn sign_checkpoint(&self, rows: &dyn Rows, head: TreeHead) -> Result<SignedCheckpoint, Refusal> {
        let policy = policies::current_policy_text(rows).map_err(internal_refusal)?.unwrap_or_default();
        let is_named = |key: &LogKey| policy.contains(&format!("log {}\n", key.verifier()));
        let history = if is_named(&self.log) { Vec::new() } else { self.ring.current_and_earlier_keys(rows)? };
        let derive = |kek| LogKey::from_seed(self.log.verifier().name().clone(), key_ring::log_seed(kek)).ok();
        let derived = history.iter().filter_map(derive).find(is_named);
        derived.as_ref().unwrap_or(&self.log).sign(head).map_err(internal_refusal)
    }
}

/// Whether a client may be waiting for the proof of a record in `from..to`.
fn is_proof_awaited(rows: &dyn Rows, from: u64, to: u64) -> Result<bool, Refusal> {
    if to - from > CHECKPOINT_LOOK_MAX {
        return Ok(true);
    }
    for seq in from..to {
        let stored = tree::read_verified_record(rows, RecordSeq(seq)).map_err(internal_refusal)?;
        let record = stored.and_then(|stored| Record::from_bytes(&stored.record).ok());
        if !record.is_some_and(|record| matches!(record.act, Act::UploadOpen | Act::UploadResume)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Notifies waiters of each checkpoint that this node has applied.
pub(super) async fn announce_applied_checkpoints(metastore: Arc<Metastore>, sender: watch::Sender<u64>) {
    let mut applied = metastore.watch_applied_index();
    loop {
        applied.borrow_and_update();
        let size = {
            let view = metastore.local_view();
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

fn checkpoint_mismatch_refusal(head: TreeHead, why: &str) -> Refusal {
    Refusal::new(
        Reason::Corrupt,
        Rule::C3,
        msg!("checkpoint-cosigning-failed", size = head.size, reason = why),
        Message::none(),
    )
}

fn kek_mismatch_refusal() -> Refusal {
    Refusal::new(Reason::Corrupt, Rule::C3, msg!("key-encryption-key-mismatch"), Message::none())
}
