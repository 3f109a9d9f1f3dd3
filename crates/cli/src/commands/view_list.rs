//! `strongroom view-list`: items that are handed to a reviewer to look at.

use clap::Subcommand;
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_proto::request::{self, CloseViewListRequest, GiveViewListRequest, ListViewListsRequest};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{self, done, ids, or_empty};
use strongroom_types::{ItemId, PrincipalId, UnixMillis};

#[derive(Debug, Subcommand)]
pub(crate) enum ViewList {
    Give {
        viewer: PrincipalId,
        #[arg(long = "item", required = true, value_name = "ITEM")]
        items: Vec<ItemId>,
        #[arg(long, value_name = "TEXT")]
        document: String,
        #[arg(long, value_parser = parse::end, value_name = "TIME")]
        until: UnixMillis,
    },
    Close {
        viewer: PrincipalId,
        #[arg(long, value_name = "RECORD")]
        record: u64,
        #[arg(long, value_name = "TEXT")]
        result: String,
    },
    List {
        #[arg(long, value_name = "NAME")]
        viewer: Option<PrincipalId>,
        #[arg(long, default_value_t = 100, value_name = "COUNT")]
        limit: usize,
    },
}

impl ViewList {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let usual = match &self {
            Self::Give { .. } => Usual::UnitHead,
            Self::Close { .. } | Self::List { .. } => Usual::Legal,
        };
        let client = globals.client(usual)?;
        match self {
            Self::Give { viewer, items, document, until } => {
                let request = GiveViewListRequest {
                    viewer: viewer.to_string(),
                    item_ids: ids(&items),
                    document,
                    until_unix_ms: until.0,
                    ..Default::default()
                };
                done(globals, "viewer", viewer, client.ask(request).await?.record_seq)
            }
            Self::Close { viewer, record, result } => {
                let request = CloseViewListRequest {
                    viewer: viewer.to_string(),
                    list_record_seq: record,
                    result,
                    ..Default::default()
                };
                done(globals, "viewer", viewer, client.ask(request).await?.record_seq)
            }
            Self::List { viewer, limit } => {
                let request = ListViewListsRequest { viewer: or_empty(viewer), ..Default::default() };
                let columns = [
                    "number=record",
                    "viewer",
                    "document",
                    "items=items.count",
                    "given by",
                    "good until=until",
                    "list.state",
                    "closed by",
                    "list.result",
                ];
                let told = |list: &request::ViewList| {
                    let mut json = json::of(list);
                    json["state"] = if list.open { "open" } else { "closed" }.into();
                    json
                };
                shown::list_as(globals, &client, request, limit, &columns, told).await
            }
        }
    }
}
