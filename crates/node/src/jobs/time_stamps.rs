//! Once a day the leader gets a time-stamp for the newest checkpoint, if the cluster names a time-stamp authority.

use std::{sync::Arc, time::Duration};

use anyhow::ensure;
use strongroom_custody::{
    Actor,
    base::clock,
    registers::time_stamps::{self, StampCheckpoint, TimeAuthority},
};
use strongroom_engine::Catalog;
use strongroom_machine::{
    Command, error::refusal_from_stop, machine::CHECKPOINT, witnesses::verify_and_complete_stamp,
};
use strongroom_net::web;
use strongroom_package::stamp;
use strongroom_types::UnixMillis;
use tokio::time::Instant;

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(2);
/// The cap of the exponential backoff: an authority may charge for each request.
const PAUSE_MAX: Duration = Duration::from_secs(1800);
/// How far the authority's clock may be from this node's time.
const SKEW_MS_MAX: u64 = 3600 * 1000;

pub(super) async fn run(node: Arc<Node>) {
    let mut asked = None;
    let mut pause = INTERVAL;
    let mut not_before = Instant::now();
    loop {
        tokio::time::sleep(INTERVAL).await;
        let due = due_authority(&node);
        if due != asked {
            (asked, pause, not_before) = (due, INTERVAL, Instant::now());
        }
        if let Some(authority) = &asked
            && Instant::now() >= not_before
            && let Err(error) = Box::pin(stamp_newest_checkpoint(&node, authority)).await
        {
            tracing::warn!(%error, "the checkpoint of the day has no time-stamp");
            pause = PAUSE_MAX.min(pause * 2);
            not_before = Instant::now() + pause;
        }
    }
}

fn due_authority(node: &Node) -> Option<TimeAuthority> {
    let rows = node.catalog.read_here().ok()?;
    if !node.is_leader() {
        return None;
    }
    let now = clock::read(&*rows).ok()?.clamp_wall_time(node.system.clock.wall());
    time_stamps::read_authority(&*rows).ok()?.filter(|authority| authority.is_stamp_due(now))
}

async fn stamp_newest_checkpoint(node: &Node, authority: &TimeAuthority) -> anyhow::Result<()> {
    let Some(newest) = CHECKPOINT.read(&*node.catalog.read().await?, &())? else { return Ok(()) };
    let digest = stamp::Imprint::by_hashing_bytes(&newest.note);
    let nonce = u64::from_be_bytes(node.system.random_bytes());
    let mut requests = digest.build_requests(nonce).peekable();
    let reply = loop {
        let reply =
            web::post_following_redirects(&authority.url, stamp::QUERY_TYPE, requests.next().unwrap_or_default())
                .await?;
        ensure!(reply.status == 200, "the authority answers HTTP {}", reply.status);
        match stamp::verify(&reply.body, digest, Some(nonce), None) {
            Err(stamp::StampError::Refused(_)) if requests.peek().is_some() => {}
            verified => break verified.map(|_| reply)?,
        }
    };
    let told =
        StampCheckpoint { checkpoint: newest.note, reply: reply.body.to_vec().into(), size: 0, time: UnixMillis(0) };
    // Verified here too, so that a wrong reply leaves no record at each attempt.
    let stamp = verify_and_complete_stamp(&*node.catalog.read_here()?, &told).map_err(refusal_from_stop)?;
    // Compare with real time, because a trial cluster's clock can be days ahead.
    check_clock_skew(stamp.time, node.system.clock.wall())?;
    node.catalog.submit(Actor::Node(node.id), Command::Custody(stamp.into()), None).await?;
    Ok(())
}

fn check_clock_skew(stamped: UnixMillis, now: UnixMillis) -> anyhow::Result<()> {
    let skew_ms = stamped.0.abs_diff(now.0);
    ensure!(skew_ms <= SKEW_MS_MAX, "the clocks of the authority and of this node differ by {skew_ms} ms");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{UnixMillis, check_clock_skew};

    #[test]
    fn a_time_far_from_ours_is_refused() {
        let now = 1_800_000_000_000_i64;
        for (time, holds) in [(now - 60_000, true), (now + 60_000, true), (now + 3_600_001, false), (0, false)] {
            assert_eq!(check_clock_skew(UnixMillis(time), UnixMillis(now)).is_ok(), holds, "{time}");
        }
    }
}
