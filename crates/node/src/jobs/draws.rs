//! This voter's part in draws 抽样: it commits to a share, and reveals it once the commitments are closed.
//!
//! The share is on disk before its commitment is sent, and is deleted only when this replica knows that the draw has
//! ended, so it survives a restart. It is revealed only when a checkpoint that a majority cosigned covers the record
//! that closed the commitments. Otherwise an attacker could show this node a false history and get its share early.

use std::{sync::Arc, time::Duration};

use strongroom_custody::{
    self as custody, Actor,
    base::step::Stop,
    inspection::draw::{
        self, CommitDraw, RevealDraw,
        row::{DrawRow, DrawState},
        sample,
    },
};
use strongroom_engine::Catalog;
use strongroom_machine::{error::internal_refusal, machine::CHECKPOINT};
use strongroom_types::{DrawShare, ErrorKind, Refusal, rows::RowError};

use crate::{draw_shares::ShareError, node::Node};

const INTERVAL: Duration = Duration::from_millis(500);
/// The backoff after a failure that is not transient.
const BACKOFF: Duration = Duration::from_secs(20);

#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("the share is not kept: {0}")]
    Share(#[from] ShareError),
    #[error("{0}")]
    Refused(#[from] Refusal),
    #[error("what this voter committed to in {0} is not its share: the share was lost, or another spoke in its name")]
    NotOurs(strongroom_types::DrawId),
}

pub(super) async fn keep_committing_and_revealing_shares(node: Arc<Node>) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        match commit_or_reveal_shares(&node).await {
            Ok(()) => {}
            Err(Failure::Refused(refusal)) if refusal.reason.kind() == ErrorKind::TryAgain => {
                tracing::debug!(error = %refusal, "a step of a draw waits");
            }
            // For example a commitment that arrived after they were closed: the draw goes on without it.
            Err(Failure::Refused(refusal)) if refusal.reason.kind() == ErrorKind::RefusedByPolicy => {
                tracing::warn!(error = %refusal, "a step of a draw was refused");
                tokio::time::sleep(BACKOFF).await;
            }
            Err(failure) => {
                tracing::error!(error = %failure, "this voter does not take its part in a draw");
                tokio::time::sleep(BACKOFF).await;
            }
        }
    }
}

async fn commit_or_reveal_shares(node: &Arc<Node>) -> Result<(), Failure> {
    let (open, cosigned) = open_draws_and_cosigned_size(node).map_err(internal_refusal)?;
    for row in &open {
        let Some(own) = row.voters().iter().find(|voter| voter.node == node.id) else { continue };
        match (&row.state, own.committed) {
            (DrawState::Committing(_), None) => create_and_commit_to_share(node, row).await?,
            (DrawState::Revealing(closed, _) | DrawState::Overdue(closed, _), Some((committed, _)))
                if own.revealed.is_none() && cosigned > closed.0 =>
            {
                let share = node.draw_shares.read_share(row.id, row.digest)?;
                let ours = share.filter(|share| sample::commitment(row.digest, node.id, *share) == committed);
                reveal_share(node, row, ours.ok_or(Failure::NotOurs(row.id))?).await?;
            }
            _ => {}
        }
    }
    delete_shares_of_ended_draws(node)
}

/// The open draws and the number of cosigned records, according to this replica.
fn open_draws_and_cosigned_size(node: &Node) -> Result<(Vec<DrawRow>, u64), RowError> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    let cosigned = CHECKPOINT.read(&*rows, &())?.map_or(0, |checkpoint| checkpoint.size);
    Ok((draw::list_open(&*rows)?, cosigned))
}

async fn create_and_commit_to_share(node: &Arc<Node>, row: &DrawRow) -> Result<(), Failure> {
    let keeper = Arc::clone(node);
    let id = row.id;
    let digest = row.digest;
    // `keep` fsyncs, which must not block the runtime's thread.
    let kept = tokio::task::spawn_blocking(move || {
        keeper.draw_shares.store_share(id, digest, DrawShare::new(keeper.system.random_bytes()))
    });
    let share = kept.await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))?;
    let mut commit = CommitDraw {
        draw: row.id,
        commitment: sample::commitment(row.digest, node.id, share),
        signature: Vec::new().into(),
        vkey: String::new(),
    };
    let cluster = node.genesis.create.cluster.cluster;
    commit.signature = node.clock_key.sign(&draw::commitment_bytes_to_sign(cluster, node.id, &commit)).into();
    submit_custody_command(node, custody::Command::CommitDraw(Box::new(commit))).await?;
    tracing::info!(draw = %row.id, "this voter has committed to its share of a draw");
    Ok(())
}

async fn reveal_share(node: &Node, row: &DrawRow, share: DrawShare) -> Result<(), Failure> {
    submit_custody_command(node, custody::Command::RevealDraw(RevealDraw { draw: row.id, share })).await?;
    tracing::info!(draw = %row.id, "this voter has revealed its share of a draw");
    Ok(())
}

async fn submit_custody_command(node: &Node, command: custody::Command) -> Result<(), Refusal> {
    node.catalog.submit(Actor::Node(node.id), command.into(), None).await.map(|_| ())
}

/// Deletes the shares of draws that have ended. The share of an unknown draw stays: this replica may be behind.
fn delete_shares_of_ended_draws(node: &Node) -> Result<(), Failure> {
    for (id, digest) in node.draw_shares.list_draws_with_shares()? {
        let known = draw::read(&*node.metastore.local_view().rows(), id);
        match known {
            Ok(row) if row.digest == digest && !row.state.is_open() => node.draw_shares.delete_share(id, digest)?,
            Ok(_) | Err(Stop::Refused(_)) => {}
            Err(Stop::Rows(error)) => return Err(internal_refusal(error).into()),
        }
    }
    Ok(())
}
