//! Carries out a key rotation that two people approved. Every voter fetches the keys that it lacks, and the leader
//! takes the next step. The job is stateless: a rotation's progress is in the rows.

use std::{sync::Arc, time::Duration};

use anyhow::{Context, bail};
use futures::{StreamExt, stream::FuturesUnordered};
use strongroom_codec::wrap::{self, KeyEncryptionKey};
use strongroom_custody::{
    Actor, Command,
    organisation::rotation::{CurrentKeyFacts, NewKeys, SignedRotationStep, StepKeys},
};
use strongroom_engine::Catalog;
use strongroom_ledger::Policy;
use strongroom_machine::{
    key_ring::{self, KeyRing},
    policies, rotation,
};
use strongroom_proto::peer::{ConfirmKeyStepRequest, FetchKeyRequest};
use strongroom_topology::NodeRow;
use strongroom_types::rows::encode;

use crate::{Config, key_files, node::Node};

const INTERVAL: Duration = Duration::from_millis(500);
/// The pause between two batches, so that uploads keep most of the log's throughput.
const BATCH_GAP: Duration = Duration::from_millis(20);
/// The timeout of one call.
const DEADLINE: Duration = Duration::from_secs(5);
/// Voters learn of a step at different moments, so some failures are normal. This many in a row log a warning.
const TRIES_TOLD: u64 = 30;

pub(super) async fn run(node: Arc<Node>, config: Config) {
    let Ok(secrets) = node.catalog.secrets() else { return std::future::pending().await };
    let mut failed: u64 = 0;
    loop {
        let outcome = fetch_keys_and_advance_rotation(&node, &config, &secrets.ring).await;
        failed = if outcome.is_ok() { 0 } else { failed + 1 };
        if let Err(error) = &outcome
            && failed.is_multiple_of(TRIES_TOLD)
        {
            tracing::warn!(error = format!("{error:#}"), "the rotation of keys waits");
        }
        tokio::time::sleep(outcome.unwrap_or(INTERVAL)).await;
    }
}

/// Does the work that is due, and returns the delay until the next round.
async fn fetch_keys_and_advance_rotation(node: &Node, config: &Config, ring: &KeyRing) -> anyhow::Result<Duration> {
    let due = rotation::keys_node_should_hold(&*node.catalog.read_here()?, node.id)?;
    for keys in &due {
        if ring.find(keys).is_none() {
            obtain_key(node, config, ring, keys).await?;
        }
    }
    let step = if node.is_leader() { rotation::next_step(&*node.catalog.read_here()?, ring)? } else { None };
    let Some(step) = step else { return Ok(INTERVAL) };
    let command = Command::StepKeys(Box::new(collect_signatures(node, step).await?));
    node.catalog.submit(Actor::Node(node.id), command.into(), None).await?;
    Ok(BATCH_GAP)
}

/// Obtains a key from a file that an operator has brought, or from another voter.
async fn obtain_key(node: &Node, config: &Config, ring: &KeyRing, keys: &NewKeys) -> anyhow::Result<()> {
    let own = config.clone();
    let stored = tokio::task::spawn_blocking(move || key_files::read_rotated_keys(&own)).await??;
    let mut found = stored.into_iter().find(|kek| key_ring::public_identifiers(kek) == *keys);
    let others = node.directory.other_nodes_not_removed(node.id);
    let mut asked: FuturesUnordered<_> =
        others.iter().filter(|other| other.voter).map(|voter| fetch_key_from_voter(node, voter, ring, keys)).collect();
    while found.is_none()
        && let Some(answer) = asked.next().await
    {
        found = answer;
    }
    let kek = found.ok_or_else(|| key_ring::missing_key_refusal(keys))?;
    let guard = config.keys.guard.clone();
    // The key must be durable before this voter signs that it holds it.
    let kek = tokio::task::spawn_blocking(move || key_files::store_rotated_key(&guard, &kek).map(|()| kek)).await??;
    tracing::info!(name = %kek.id(), "this voter holds a new key-encryption key");
    ring.add(kek);
    Ok(())
}

/// Fetches the key from one voter, and checks that it is the approved one.
async fn fetch_key_from_voter(
    node: &Node,
    voter: &NodeRow,
    ring: &KeyRing,
    keys: &NewKeys,
) -> Option<KeyEncryptionKey> {
    let held = ring.held_keys();
    let held_key_ids = held.iter().map(|kek| kek.id().as_bytes().to_vec().into()).collect();
    let request = FetchKeyRequest { key_id: keys.kek.to_vec().into(), held_key_ids };
    let answer = tokio::time::timeout(DEADLINE, node.meta_client(voter)?.fetch_key(request)).await.ok()?.ok()?;
    let wrapped = minicbor::decode(&answer.get_ref().wrapped_key).ok()?;
    held.iter().find_map(|kek| wrap::unwrap_kek(kek, &wrapped)).filter(|kek| key_ring::public_identifiers(kek) == *keys)
}

/// Asks all voters at once, until a majority has signed.
async fn collect_signatures(node: &Node, step: SignedRotationStep) -> anyhow::Result<StepKeys> {
    let policy = policies::current_policy_text(&*node.catalog.read_here()?)?.context("there is no cluster")?;
    let policy = Policy::parse_canonical(&policy)?;
    let nodes = node.directory.nodes();
    let mut asked: FuturesUnordered<_> =
        nodes.iter().filter(|row| row.voter).map(|voter| ask_signature(node, voter, &step)).collect();
    let mut signatures = Vec::new();
    let mut missing = Vec::new();
    while let Some(answer) = asked.next().await {
        match answer {
            Ok(signature) => signatures.push(signature.to_vec().into()),
            Err(error) => missing.push(format!("{error:#}")),
        }
        if rotation::is_signed_by_majority(&policy, &step, &signatures) {
            return Ok(StepKeys { step: step.clone(), signatures, now: CurrentKeyFacts::default() });
        }
    }
    bail!("most voters have not signed its next step: {}", missing.join("; "))
}

async fn ask_signature(node: &Node, voter: &NodeRow, step: &SignedRotationStep) -> anyhow::Result<[u8; 64]> {
    if voter.id == node.id {
        return Ok(node.catalog.secrets()?.cosigner.sign_statement(&rotation::statement_to_sign(step)));
    }
    let mut client = node.meta_client(voter).context(voter.id)?;
    let asked = client.confirm_key_step(ConfirmKeyStepRequest { step_cbor: encode(step).into() });
    let answer = tokio::time::timeout(DEADLINE, asked).await.context(voter.id)?.context(voter.id)?;
    answer.get_ref().signature[..].try_into().context(voter.id)
}
