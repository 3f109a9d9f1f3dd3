//! Tries every operation that an archive needs from a bucket, so that a missing permission shows now and not at the
//! first disposal.

use rusty_s3::Method;
use strongroom_types::{Refusal, msg};

use super::{
    object_lock::{MODE, VERSION, fetch_size_and_lock},
    request::{Answer, Endpoint, Request, SKEW_SECONDS_MAX, unexpected_answer_refusal},
};
use crate::targets::{
    interface::{Object, Target},
    refusals::{probe_step_error_mapper, wrong_state_refusal},
};

const CONTENT: &[u8] = b"probe";
/// A lock has to be in the future by the bucket's clock too.
const LOCK_MS: i64 = 2000 * SKEW_SECONDS_MAX.cast_signed();

/// Leaves one locked object of five bytes behind.
pub(super) async fn run(bucket: &impl Target, endpoint: &Endpoint, random: &str) -> Result<(), Refusal> {
    let name = format!("probes/{random}");
    let until = endpoint.clock.wall().plus_ms(LOCK_MS);
    let locked = bucket
        .put(&name, CONTENT.into(), until)
        .await
        .map_err(probe_step_error_mapper(msg!("to-write-and-lock-object")))?;
    let read = bucket.read(&locked, 1, 3).await;
    require_true(read.map(|read| read.is_some_and(|read| read == CONTENT[1..4])))
        .map_err(probe_step_error_mapper(msg!("to-read-object")))?;
    require_true(bucket.has_any(&name).await).map_err(probe_step_error_mapper(msg!("to-list-objects")))?;
    let delete = |object: &Object| endpoint.send_with_retries(Request::for_object(Method::Delete, object));
    // The lock is tried on the probe's own object, which is all that a bucket without locks loses by it.
    let is_refused = delete(&locked).await?.status >= 400;
    let has_survived = is_refused && fetch_size_and_lock(endpoint, &locked).await?.is_some();
    if !has_survived {
        return Err(wrong_state_refusal(msg!("archive-lock-not-enforced"), msg!("hint-archive-create-locked-bucket")));
    }
    // A fixed retention lets nothing be extended or deleted today.
    if endpoint.retention_ms().is_some() {
        return Ok(());
    }
    require_true(bucket.lock(&locked, until.plus_ms(LOCK_MS)).await)
        .map_err(probe_step_error_mapper(msg!("to-extend-lock")))?;
    // A bucket's policy may refuse an object without a lock, or lock it by default. Then no delete can be tried.
    let name = format!("{name}-free");
    let written = endpoint.send_with_retries(Request::new(Method::Put, &name).with_body(CONTENT.into()).await).await?;
    let Some(free) = written.header(VERSION).map(|version| Object { name, version }) else { return Ok(()) };
    let is_unlocked =
        endpoint.send_with_retries(Request::for_object(Method::Head, &free)).await?.header(MODE).is_none();
    if is_unlocked {
        delete(&free)
            .await
            .and_then(Answer::require_success)
            .map_err(probe_step_error_mapper(msg!("to-delete-object")))?;
        // Without `s3:ListBucket`, S3 answers for a missing object as for a forbidden one.
        require_true(fetch_size_and_lock(endpoint, &free).await.map(|left| left.is_none()))
            .map_err(probe_step_error_mapper(msg!("to-see-object-missing")))?;
    }
    Ok(())
}

fn require_true(outcome: Result<bool, Refusal>) -> Result<(), Refusal> {
    outcome?.then_some(()).ok_or_else(unexpected_answer_refusal)
}
