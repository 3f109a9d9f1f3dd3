//! `strongroom holder`: the stations and consoles that keep copies, and what people decide about those.

use std::collections::BTreeSet;

use clap::{Args, Subcommand};
use serde_json::json;
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{columns, fields};
use strongroom_proto::holder::{
    CloseHolderRequest, EraseCopiesRequest, Holder as WireHolder, ListCopiesRequest, ListHoldersRequest,
    RegisteredCopy, ReleaseCopiesRequest, ResendCopiesRequest,
};
use strongroom_proto::request;
use strongroom_terminal::{
    session::{Globals, UsualRole},
    shown,
};
use strongroom_types::{ItemDigest, UnixMillis, msg};

use crate::effect;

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
        let client = globals.connect_client(if matches!(self, Self::Close { .. }) {
            UsualRole::Legal
        } else {
            UsualRole::Custodian
        })?;
        let (holder, record, next) = match self {
            Self::List => {
                let columns = columns![it: WireHolder;
                    holder_name: it.holder_id, kind: cell::code("holder_kind", &it.kind), unit: it.unit_id, copies,
                    to_erase, last_change: cell::time(it.reported_unix_ms), given_up: it.closed,
                    given_up_by: it.closed_by,
                ];
                return shown::fetch_and_print_rows(
                    globals,
                    &client,
                    ListHoldersRequest::default(),
                    usize::MAX,
                    &columns,
                )
                .await;
            }
            Self::Copies { holder, ordered } => {
                let request = request!(ListCopiesRequest { holder_id: holder, ordered_only: ordered });
                let columns = columns![it: RegisteredCopy;
                    blake3, device: it.device_id, recorded_start: UnixMillis(it.recorded_start_unix_ms),
                    size: cell::size(it.size_bytes), item: it.item_id,
                    copy_standing: cell::code("copy_standing", &it.standing),
                    copy_order: cell::code("copy_order", it.order_word()), erasure_signed_by,
                ];
                return shown::fetch_and_print_rows(globals, &client, request, usize::MAX, &columns).await;
            }
            Self::Release(Copies { holder, copies, reason }) => {
                let request =
                    request!(ReleaseCopiesRequest { holder_id: &holder, copies: sorted_unique(copies), reason });
                (
                    holder,
                    effect::preview_and_call_signed(globals, &client, request).await?.record_seq,
                    msg!("holder-follows-order"),
                )
            }
            Self::Resend(Copies { holder, copies, reason }) => {
                let request =
                    request!(ResendCopiesRequest { holder_id: &holder, copies: sorted_unique(copies), reason });
                (holder, client.ask(request).await?.record_seq, msg!("holder-follows-order"))
            }
            Self::Erase(Copies { holder, copies, reason }) => {
                let request =
                    request!(EraseCopiesRequest { holder_id: &holder, copies: sorted_unique(copies), reason });
                (holder, client.sign_and_ask(request).await?.record_seq, msg!("holder-erases-after-both"))
            }
            Self::Close { holder, reason } => {
                let answer =
                    client.sign_and_ask(request!(CloseHolderRequest { holder_id: holder.clone(), reason })).await?;
                let next = if answer.closed { msg!("holder-closed") } else { msg!("holder-closing-signed") };
                (holder, answer.record_seq, next)
            }
        };
        globals.output().print_json_or_text(&json!({ "holder": holder, "record": record }), |page| {
            page.write_fields(fields![holder_name: holder, record: Cell::Record(record)]);
            page.write_message(next);
        })
    }
}

/// In order, and each once.
fn sorted_unique(copies: Vec<ItemDigest>) -> Vec<ItemDigest> {
    BTreeSet::from_iter(copies).into_iter().collect()
}
