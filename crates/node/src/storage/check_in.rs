//! Chooses a steward, and checks in with it once a second. That is the only call of an idle storage node.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use strongroom_proto::peer::{CheckInRequest, CheckInResponse};
use strongroom_topology::{NodeKind, NodeRow};
use strongroom_types::{NodeId, msg, rows::encode};
use tokio::time::{Instant, sleep};
use tonic_health::server::HealthReporter;

use super::Storage;
use crate::{
    jobs::{certificates, serving},
    kind, metrics,
    roster::Roster,
    runs,
};

const INTERVAL: Duration = Duration::from_secs(1);
/// The pause between two candidates, while there is no steward.
const SEARCH_INTERVAL: Duration = Duration::from_millis(500);
const TIMEOUT: Duration = Duration::from_secs(3);
/// A steward is kept through failures for this long, because the next one begins every job anew.
const PATIENCE: Duration = Duration::from_secs(5);
/// How often one of the candidates is tried that come before the steward.
const RETURN_EVERY: Duration = Duration::from_secs(5);
/// After each loss of a steward the return waits twice as long, up to this, so that one that comes and goes does not
/// keep cancelling the jobs.
const BACKOFF_MAX: Duration = Duration::from_secs(600);

/// Returns when the node's files have become those of a catalogue node.
pub(super) async fn run(node: &Arc<Storage>, health: HealthReporter) {
    let mut calls = CheckIns { node, roster_digest: Bytes::new(), authorities: None, has_catalogue: false };
    let mut tried = 0;
    let mut heard_at = Instant::now();
    let mut return_at = Instant::now();
    let mut backoff = RETURN_EVERY / 2;
    let mut lost_at = Instant::now();
    set_steward_and_readiness(node, None, &health).await;
    while !calls.has_catalogue {
        let candidates = node.member.ranked_steward_candidates();
        let steward = node.lock_state().steward;
        let place = candidates.iter().position(|row| Some(row.id) == steward);
        if let Some(place) = place
            && calls.can_be_steward_after_check_in(&candidates[place]).await
        {
            heard_at = Instant::now();
        } else if steward.is_some() && (place.is_none() || heard_at.elapsed() >= PATIENCE) {
            set_steward_and_readiness(node, None, &health).await;
            backoff = if lost_at.elapsed() > 2 * BACKOFF_MAX { RETURN_EVERY } else { BACKOFF_MAX.min(2 * backoff) };
            (tried, lost_at, return_at) = (0, Instant::now(), Instant::now() + backoff);
            continue;
        }
        let better = &candidates[..place.unwrap_or(candidates.len())];
        // Peers would count each call of a node that is not admitted as an unknown caller's.
        let is_unknown = node.member.ready.is_join_refused() && node.lock_state().roster.node(node.member.id).is_none();
        let is_due = (place.is_none() || Instant::now() >= return_at) && !is_unknown;
        if is_due && !better.is_empty() && !calls.has_catalogue {
            let candidate = &better[tried % better.len()];
            if calls.can_be_steward_after_check_in(candidate).await {
                set_steward_and_readiness(node, Some(candidate.id), &health).await;
                (tried, heard_at) = (0, Instant::now());
                continue;
            }
            (tried, return_at) = (tried + 1, return_at.max(Instant::now() + RETURN_EVERY));
        }
        sleep(if place.is_some() { INTERVAL } else { SEARCH_INTERVAL }).await;
    }
}

async fn set_steward_and_readiness(node: &Storage, steward: Option<NodeId>, health: &HealthReporter) {
    let before = {
        let mut state = node.lock_state();
        (state.moves, state.moved_bytes_per_second) = (Vec::new(), 0);
        std::mem::replace(&mut state.steward, steward)
    };
    match (steward, before) {
        (Some(steward), _) => tracing::info!(peer_id = %steward, "this node has a new steward"),
        (None, Some(before)) => tracing::warn!(peer_id = %before, "the steward is gone; shards are still served"),
        (None, None) => {}
    }
    update_time_from_steward(node, steward);
    node.member
        .ready
        .set_unready_reason(steward.is_none().then(|| msg!("storage-node-awaits-steward").render_english()));
    metrics::set_ready(steward.is_some());
    health.set_service_status("", serving::to_serving_status(steward.is_some())).await;
}

/// The steward stands for the voters. Without one, a clock that was set far back must not lock the node out.
fn update_time_from_steward(node: &Storage, steward: Option<NodeId>) {
    let [_, peer] = &node.member.certificates;
    node.member.clock.update_agreed_time(steward.as_slice(), peer.certificate_facts().not_before);
}

struct CheckIns<'a> {
    node: &'a Arc<Storage>,
    roster_digest: Bytes,
    /// The peer certificate, and what is reported of its CAs.
    authorities: Option<(String, Bytes)>,
    has_catalogue: bool,
}

impl CheckIns<'_> {
    /// Checks in with `other` and follows its answer. Returns whether it can be the steward.
    async fn can_be_steward_after_check_in(&mut self, other: &NodeRow) -> bool {
        let node = self.node;
        let member = &self.node.member;
        let obeys = node.lock_state().steward == Some(other.id);
        let request = CheckInRequest {
            obeys,
            disks: member.disk_reports(&|disk| node.is_disk_removed(disk)),
            is_written: member.local.has_recent_puts(),
            roster_digest: self.roster_digest.clone(),
            authorities_cbor: self.cached_authorities_cbor(),
            run_id: Some(member.run.0),
        };
        let asked_at_ms = member.boottime_ms();
        let answer = match member.call_peer(other, request, TIMEOUT).await {
            Ok(answer) => answer,
            Err(status) => {
                tracing::debug!(peer_id = %other.id, error = status.message(), "a check-in failed");
                return false;
            }
        };
        if answer.caller_is_second_process {
            runs::abort_as_second_process(member.id, other.id);
        }
        member.clock.record_peer_reading(other.id, (Some(answer.wall_unix_ms), None), asked_at_ms);
        if let Err(error) = self.apply_briefing(&answer).await {
            tracing::error!(peer_id = %other.id, error = format!("{error:#}"), "a check-in's answer was not followed");
        }
        if obeys {
            update_time_from_steward(node, Some(other.id));
            let mut state = node.lock_state();
            (state.moves, state.moved_bytes_per_second) = (answer.moves, answer.moved_bytes_per_second);
        }
        answer.reaches_caller
    }

    /// After an error the same roster comes again with the next check-in.
    async fn apply_briefing(&mut self, answer: &CheckInResponse) -> anyhow::Result<()> {
        self.node.lock_state().briefing = Some(minicbor::decode(&answer.briefing_cbor)?);
        if answer.roster_cbor.is_empty() {
            return Ok(());
        }
        let node = Arc::clone(self.node);
        let genesis = answer.genesis.clone();
        let roster: Roster = minicbor::decode(&answer.roster_cbor)?;
        let gets_catalogue = roster.node(node.member.id).is_some_and(|own| own.kind.serves_catalogue());
        node.lock_state().roster = roster.clone();
        node.member.directory.refresh_from_roster(roster.clone());
        let keep = move || {
            if gets_catalogue {
                return kind::become_catalogue_node(&node.config, &genesis);
            }
            kind::write_kind_and_roster(&node.config, NodeKind::Storage, roster)?;
            // A restore order names its signers, and the roster now has its machines.
            kind::delete_path_durably(&node.config.restore_order)
        };
        tokio::task::spawn_blocking(keep).await??;
        self.roster_digest = Bytes::copy_from_slice(blake3::hash(&answer.roster_cbor).as_bytes());
        self.has_catalogue = gets_catalogue;
        Ok(())
    }

    /// Finding the issuer verifies signatures, so it is done once for a certificate.
    fn cached_authorities_cbor(&mut self) -> Bytes {
        let member = &self.node.member;
        let shown = member.certificates[1].certificate_pem();
        self.authorities.take_if(|(known, _)| *known != shown);
        let find =
            || certificates::build_trusted_cas_report(member).map(|note| encode(&note).into()).unwrap_or_default();
        self.authorities.get_or_insert_with(|| (shown, find())).1.clone()
    }
}
