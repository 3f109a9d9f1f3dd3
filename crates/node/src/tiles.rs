//! The ledger for anybody who can reach `listen.tiles`, in the layout of C2SP tlog-tiles (`docs/operate/witnesses.md`).
//!
//! It serves hashes, leaves and signatures. A leaf holds a position, a time and a salted commitment. No record and no
//! salt is read here.

use std::sync::Arc;

use strongroom_ledger::{SignedCheckpoint, TlogProof, tiles, tree};
use strongroom_machine::{
    machine::CHECKPOINT,
    policies,
    witnesses::{self, WITNESSED},
};
use strongroom_net::web::{self, Reply, WebRequest};
use strongroom_types::{RecordSeq, rows::Rows};
use tokio::net::TcpListener;

use crate::node::Node;

pub(crate) async fn serve(listener: TcpListener, node: Arc<Node>) {
    let answer = move |asked: WebRequest<'_>| match asked {
        WebRequest::Post(..) => Reply::plain_text(405, ""),
        WebRequest::Get(_) if !node.settled.is_rollback_ruled_out() => Reply::plain_text(503, ""),
        WebRequest::Get(path) => match read_checkpoint_or_tile(&*node.metastore.local_view().rows(), path) {
            Ok(Some(tile)) if path.starts_with("/tile/") => {
                Reply { status: 200, content_type: "application/octet-stream".to_owned(), body: tile.into() }
            }
            Ok(Some(text)) => Reply::plain_text(200, text),
            Ok(None) => Reply::plain_text(404, ""),
            Err(error) => {
                tracing::error!(%error, "the ledger could not be read");
                Reply::plain_text(500, "")
            }
        },
    };
    web::serve(listener, Arc::new(answer)).await;
}

/// Serves only records that a cosigned checkpoint covers.
fn read_checkpoint_or_tile(rows: &dyn Rows, path: &str) -> anyhow::Result<Option<Vec<u8>>> {
    let Some(newest) = CHECKPOINT.read(rows, &())? else { return Ok(None) };
    let number = |text: &str| text.parse::<u64>().ok().filter(|number| *number <= newest.size);
    Ok(match *path.split('/').collect::<Vec<_>>() {
        ["", "checkpoint"] => Some(newest.note.into()),
        ["", "witnessed"] => WITNESSED.read(rows, &())?.map(|row| row.note.into()),
        ["", "policy"] => policies::current_policy_text(rows)?.map(String::into_bytes),
        ["", "proof", seq] => {
            let Some(seq) = number(seq).filter(|seq| *seq < newest.size).map(RecordSeq) else { return Ok(None) };
            let under = witnesses::best_covering_checkpoint(rows, seq.0 + 1)?.unwrap_or(newest);
            let inclusion = tree::inclusion_proof(rows, seq, under.size)?;
            let signed = SignedCheckpoint::parse_canonical(&under.note)?;
            tree::find_leaf(rows, seq)?
                .map(|leaf| TlogProof::from_leaf_and_inclusion(&leaf, inclusion, signed).to_string().into_bytes())
        }
        ["", "consistency", old, new] => match number(old).zip(number(new)).filter(|(old, new)| old <= new) {
            Some((old, new)) => Some(tree::consistency_proof(rows, old, new)?.to_string().into_bytes()),
            None => None,
        },
        _ => tiles::tile_at_path(rows, newest.size, path)?,
    })
}
