//! `strongroom view-list`: items that are handed to a reviewer to look at.

use clap::Subcommand;
use strongroom_client::Failure;
use strongroom_i18n::{cell, columns};
use strongroom_proto::request;
use strongroom_proto::request::{
    CloseViewListRequest, GiveViewListRequest, ListViewListsRequest, ViewList as WireList,
};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown::{self, print_change_and_record};
use strongroom_types::{ItemId, PrincipalId, UnixMillis};

use crate::cells;

#[derive(Debug, Subcommand)]
pub(crate) enum ViewList {
    Give {
        viewer: PrincipalId,
        #[arg(long = "item", required = true, value_name = "ITEM")]
        items: Vec<ItemId>,
        #[arg(long, value_name = "TEXT")]
        document: String,
        #[arg(long, value_parser = parse::parse_period_end, value_name = "TIME")]
        until: UnixMillis,
    },
    Close {
        viewer: PrincipalId,
        #[arg(long, value_name = "RECORD", value_parser = parse::parse_record_number)]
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
            Self::Give { .. } => UsualRole::UnitHead,
            Self::Close { .. } | Self::List { .. } => UsualRole::Legal,
        };
        let client = globals.connect_client(usual)?;
        match self {
            Self::Give { viewer, items, document, until } => {
                let request =
                    request!(GiveViewListRequest { viewer: &viewer, item_ids: items, document, until_unix_ms: until });
                print_change_and_record(globals, "viewer", viewer, client.ask(request).await?.record_seq)
            }
            Self::Close { viewer, record, result } => {
                let request = request!(CloseViewListRequest { viewer: &viewer, list_record_seq: record, result });
                print_change_and_record(globals, "viewer", viewer, client.ask(request).await?.record_seq)
            }
            Self::List { viewer, limit } => {
                let request = request!(ListViewListsRequest { viewer });
                let lists = shown::fetch_rows_warning_if_cut(globals, &client, request, limit).await?;
                let state = |it: &WireList| if it.open { "open" } else { "closed" };
                let columns = columns![it: WireList;
                    number: it.record_seq, viewer, document, items: it.item_ids.len(), given_by,
                    good_until: cell::period_end(it.until_unix_ms), state: cell::code("list_state", state(it)), closed_by,
                    result: cell::code("list_result", &it.result),
                ];
                shown::print_rows_with_custom_json(globals, &lists, &columns, |it| {
                    cells::json_with_extra_key(it, "state", state(it))
                })
            }
        }
    }
}
