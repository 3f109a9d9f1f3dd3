//! The leader shows the newest checkpoint to the witnesses, and publishes it again with their cosignatures
//! (`docs/dev/design/ledger.md`).
//!
//! A refusal is not signed, so anybody on the network path could forge one. It is recorded and shown, and it stops
//! nothing.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::future::join_all;
use strongroom_custody::{
    Actor,
    registers::witnesses::{self, NoteWitness, WitnessRow, WitnessStatus},
};
use strongroom_engine::Catalog;
use strongroom_ledger::{Cosignature, SignedCheckpoint, VerifierKey, tree, witness::AddCheckpoint};
use strongroom_machine::{
    Command,
    error::{internal_refusal, refusal_from_stop},
    machine::CHECKPOINT,
    witnesses::settled_policy,
};
use strongroom_net::web;
use strongroom_types::Refusal;

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(1);
/// The same checkpoint is sent again after this long, so that an unreachable witness is noticed.
const REFRESH: Duration = Duration::from_secs(600);
/// The least backoff for a witness that did not cosign.
const REST: Duration = Duration::from_secs(5);
/// The same problem with a witness is recorded at most once in this time, however often it flaps.
const RECORD_GAP: Duration = Duration::from_secs(600);

/// This leader's in-memory state for one witness. A new leader starts from scratch.
#[derive(Default)]
struct WitnessState {
    /// The ledger size that the witness says it has cosigned.
    seen: u64,
    /// The end of the backoff; set while the witness does not cosign.
    rests_until: Option<Instant>,
    recorded_at: BTreeMap<WitnessStatus, Instant>,
}

#[derive(Default)]
struct Asking {
    known: BTreeMap<String, WitnessState>,
    /// The size of the last checkpoint sent, and when it was sent.
    shown: Option<(u64, Instant)>,
}

pub(super) async fn keep_collecting_cosignatures(node: Arc<Node>) {
    let mut asking = Asking::default();
    loop {
        tokio::time::sleep(INTERVAL).await;
        if !node.is_leader() {
            asking = Asking::default();
        } else if let Err(refusal) = Box::pin(asking.collect_and_publish_if_due(&node)).await {
            tracing::debug!(error = %refusal, "the witnesses wait");
        }
    }
}

impl Asking {
    async fn collect_and_publish_if_due(&mut self, node: &Node) -> Result<(), Refusal> {
        let rows = node.catalog.read_here()?;
        let listed = witnesses::read_all(&*rows).map_err(internal_refusal)?;
        self.known.retain(|key, _| listed.contains_key(key));
        let newest = CHECKPOINT.read(&*rows, &()).map_err(internal_refusal)?;
        let Some(newest) = newest.filter(|newest| !listed.is_empty() && self.is_due(newest.size)) else {
            return Ok(());
        };
        let policy = settled_policy(&*rows).map_err(refusal_from_stop)?;
        drop(rows);
        let signed = SignedCheckpoint::parse_canonical(&newest.note).map_err(internal_refusal)?;

        for key in listed.keys() {
            self.known.entry(key.clone()).or_default();
        }
        let mut asked = Vec::new();
        for ((key, row), known) in listed.iter().zip(self.known.values_mut()) {
            match policy.outside_witnesses().iter().find(|named| named.to_string() == *key) {
                None => {
                    commit_witness_status(
                        node,
                        NoteWitness { key: key.clone(), standing: WitnessStatus::Gone, seen: 0 },
                    )
                    .await?
                }
                Some(_) if known.rests_until.is_some_and(|end| Instant::now() < end) => {}
                Some(key) => asked.push(Witness { node, key, row, known }.request_cosignature_record_status(&signed)),
            }
        }
        let mut witnessed = signed.clone();
        for answer in join_all(asked).await {
            if let Some(cosignature) = answer? {
                witnessed = witnessed.with_cosignature(cosignature).map_err(internal_refusal)?;
            }
        }
        // Right after a change of voters or keys, the newest checkpoint is still under the previous policy.
        if witnessed != signed && policy.verify_parsed(&witnessed).is_ok() {
            let publish = Command::PublishCheckpoint(witnessed.to_bytes().into());
            node.catalog.submit(Actor::Node(node.id), publish, None).await?;
        }
        self.shown = Some((newest.size, Instant::now()));
        Ok(())
    }

    fn is_due(&self, size: u64) -> bool {
        self.shown.is_none_or(|(shown, at)| shown != size || at.elapsed() >= REFRESH)
            || self.known.values().any(|known| known.rests_until.is_some_and(|end| Instant::now() >= end))
    }
}

/// A request to one witness.
struct Witness<'a> {
    node: &'a Node,
    key: &'a VerifierKey,
    row: &'a WitnessRow,
    known: &'a mut WitnessState,
}

impl Witness<'_> {
    /// Asks for a cosignature, and records a change of the witness's standing.
    async fn request_cosignature_record_status(
        mut self,
        signed: &SignedCheckpoint,
    ) -> Result<Option<Cosignature>, Refusal> {
        let start = Instant::now();
        let answer = self.ask_cosignature(signed).await?;
        // The round waits for every witness, so a slow one gets a longer backoff.
        self.known.rests_until = answer.is_err().then(|| Instant::now() + REST + start.elapsed() * 10);
        let standing = answer.as_ref().map_or_else(|(standing, _)| *standing, |_| WitnessStatus::Cosigns);
        if self.should_record_status(standing) {
            if let Err((_, error)) = &answer {
                tracing::warn!(witness = %self.key.name(), standing = standing.name(), %error, "a witness does not cosign");
            }
            commit_witness_status(
                self.node,
                NoteWitness { key: self.key.to_string(), standing, seen: self.known.seen },
            )
            .await?;
            self.known.recorded_at.insert(standing, Instant::now());
        }
        Ok(answer.ok())
    }

    fn should_record_status(&self, standing: WitnessStatus) -> bool {
        match (self.row.standing, standing) {
            (before, now) if before == now => false,
            (_, WitnessStatus::Cosigns) => true,
            // Switching a witness off must not hide a rollback or fork that it has reported.
            (WitnessStatus::RolledBack | WitnessStatus::Forked, WitnessStatus::Silent | WitnessStatus::Distrusts) => {
                false
            }
            _ => self.known.recorded_at.get(&standing).is_none_or(|at| at.elapsed() >= RECORD_GAP),
        }
    }

    /// The cosignature, or the standing of a witness that gives none, with a detail for the log.
    async fn ask_cosignature(
        &mut self,
        signed: &SignedCheckpoint,
    ) -> Result<Result<Cosignature, (WitnessStatus, String)>, Refusal> {
        let url = format!("{}/add-checkpoint", self.row.url.trim_end_matches('/'));
        let size = signed.checkpoint().head().size;
        // The first answer may only say from which size the proof has to start.
        for _ in 0..2 {
            let old_size = if self.known.seen <= size { self.known.seen } else { 0 };
            let proof = tree::consistency_proof(&*self.node.catalog.read_here()?, old_size, size);
            let request = AddCheckpoint { proof: proof.map_err(internal_refusal)?, checkpoint: signed.clone() };
            let reply = match web::post_following_redirects(&url, web::TEXT, request.to_string().into_bytes()).await {
                Ok(reply) => reply,
                Err(error) => return Ok(Err((WitnessStatus::Silent, error.to_string()))),
            };
            let text = String::from_utf8_lossy(&reply.body);
            let standing = match (reply.status, text.trim_end().parse::<u64>()) {
                (200, _) => {
                    self.known.seen = size;
                    let mut lines =
                        text.split_inclusive('\n').filter_map(|line| Cosignature::parse_canonical(line).ok());
                    let found = lines.find(|line| self.key.verifies_cosignature(signed.checkpoint(), line));
                    return Ok(found.ok_or_else(|| (WitnessStatus::Silent, "it signs with another key".to_owned())));
                }
                (409, Ok(seen)) if seen != old_size => {
                    self.known.seen = seen;
                    // Another leader may have sent the witness a newer checkpoint meanwhile, so reread the ledger.
                    if seen <= tree::size(&*self.node.catalog.read().await?).map_err(internal_refusal)? {
                        continue;
                    }
                    WitnessStatus::RolledBack
                }
                (409 | 422, _) => WitnessStatus::Forked,
                (403 | 404, _) => WitnessStatus::Distrusts,
                _ => WitnessStatus::Silent,
            };
            return Ok(Err((standing, format!("HTTP {}", reply.status))));
        }
        Ok(Err((WitnessStatus::Silent, "somebody else shows it newer checkpoints".to_owned())))
    }
}

async fn commit_witness_status(node: &Node, note: NoteWitness) -> Result<(), Refusal> {
    node.catalog.submit(Actor::Node(node.id), Command::Custody(note.into()), None).await.map(drop)
}
