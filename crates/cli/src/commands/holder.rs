//! `strongroom holder`: the stations and consoles that keep copies, and what people decide about those.

use std::collections::BTreeSet;

use bytes::Bytes;
use clap::{Args, Subcommand};
use serde_json::json;
use strongroom_client::Failure;
use strongroom_proto::holder::{
    CloseHolderRequest, EraseCopiesRequest, ListCopiesRequest, ListHoldersRequest, ReleaseCopiesRequest,
    ResendCopiesRequest,
};
use strongroom_terminal::{
    session::{Globals, Usual},
    shown,
};
use strongroom_types::{ItemDigest, msg};

#[derive(Debug, Subcommand)]
pub(crate) enum Holder {
    List,
    Copies {
        #[arg(value_name = "PLACE")]
        holder: String,
        #[arg(long)]
        ordered: bool,
    },
    Release(Copies),
    Resend(Copies),
    Erase(Copies),
    Close {
        #[arg(value_name = "PLACE")]
        holder: String,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

/// Which copies, and why.
#[derive(Debug, Args)]
pub(crate) struct Copies {
    #[arg(value_name = "PLACE")]
    holder: String,
    #[arg(long = "copy", required = true, value_name = "DIGEST")]
    copies: Vec<ItemDigest>,
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

impl Holder {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client =
            globals.client(if matches!(self, Self::Close { .. }) { Usual::Legal } else { Usual::Custodian })?;
        let (holder, record, next) = match self {
            Self::List => {
                let columns = [
                    "holder.name=holder",
                    "holder.kind=kind",
                    "unit",
                    "copies",
                    "to erase",
                    "last change=reported",
                    "given up=closed",
                    "given up by=closed_by",
                ];
                return shown::list(globals, &client, ListHoldersRequest::default(), usize::MAX, &columns).await;
            }
            Self::Copies { holder, ordered } => {
                let request = ListCopiesRequest { holder_id: holder, ordered_only: ordered, ..Default::default() };
                let columns = [
                    "blake3",
                    "device",
                    "recorded start",
                    "size=size_bytes",
                    "item",
                    "copy.standing=standing",
                    "copy.order=order",
                    "erasure signed by",
                ];
                return shown::list(globals, &client, request, usize::MAX, &columns).await;
            }
            Self::Release(named) => {
                let (holder_id, copies, reason) = named.fields();
                let request = ReleaseCopiesRequest { holder_id, copies, reason, ..Default::default() };
                (named.holder, client.decide(request).await?.record_seq, msg!("holder-follows-order"))
            }
            Self::Resend(named) => {
                let (holder_id, copies, reason) = named.fields();
                let request = ResendCopiesRequest { holder_id, copies, reason, ..Default::default() };
                (named.holder, client.ask(request).await?.record_seq, msg!("holder-follows-order"))
            }
            Self::Erase(named) => {
                let (holder_id, copies, reason) = named.fields();
                let request = EraseCopiesRequest { holder_id, copies, reason, ..Default::default() };
                (named.holder, client.decide(request).await?.record_seq, msg!("holder-erases-after-both"))
            }
            Self::Close { holder, reason } => {
                let request = CloseHolderRequest { holder_id: holder.clone(), reason, ..Default::default() };
                let answer = client.decide(request).await?;
                let next = if answer.closed { msg!("holder-closed") } else { msg!("holder-closing-signed") };
                (holder, answer.record_seq, next)
            }
        };
        let json = json!({ "holder": holder, "record": record });
        globals.output().show(&json, |page| {
            page.thing(&json, &["holder.name=holder", "record"]);
            page.print(next);
        })
    }
}

impl Copies {
    fn fields(&self) -> (String, Vec<Bytes>, String) {
        let copies: Vec<_> = BTreeSet::from_iter(self.copies.iter().copied()).into_iter().collect();
        (self.holder.clone(), shown::ids(&copies), self.reason.clone())
    }
}
