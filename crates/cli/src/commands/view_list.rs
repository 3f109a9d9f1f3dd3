//! `strongroom view-list`: items that are handed to a reviewer to look at.

use clap::Subcommand;
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_proto::request::{self, CloseViewListRequest, GiveViewListRequest, ListViewListsRequest};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{self, done, ids, or_empty};
use strongroom_types::{ItemId, PrincipalId, UnixMillis};

/// What can be done with such lists.
#[derive(Debug, Subcommand)]
pub(crate) enum ViewList {
    /// Gives a list of items to a person whose standing view covers such lists; no files are handed out
    ///
    /// Example: strongroom --as unit-head view-list give legal --item ITEM --document 厦城案〔2026〕7号
    /// --until 2026-04-01T00:00:00
    Give {
        /// Who may view the items
        viewer: PrincipalId,
        /// Item (repeatable)
        #[arg(long = "item", required = true, value_name = "ITEM")]
        items: Vec<ItemId>,
        /// Number of the dossier
        #[arg(long, value_name = "TEXT")]
        document: String,
        /// When the list expires
        #[arg(long, value_parser = parse::end, value_name = "TIME")]
        until: UnixMillis,
    },
    /// Closes a list; allowed for its issuer, its viewer and legal
    ///
    /// Example: strongroom --as legal view-list close legal --record 57 --result 完整、规范
    Close {
        /// The list's viewer
        viewer: PrincipalId,
        /// Its number
        #[arg(long, value_name = "RECORD")]
        record: u64,
        /// Result of the review
        #[arg(long, value_name = "TEXT")]
        result: String,
    },
    /// Shows the lists by viewer, newest first
    List {
        /// Only those of this viewer
        #[arg(long, value_name = "NAME")]
        viewer: Option<PrincipalId>,
        /// Maximum number of rows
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
