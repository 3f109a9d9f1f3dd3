//! Adds to a table of items the names by which the console and the papers know them. Programs go by ids, so only text has them.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures::StreamExt as _;
use strongroom_client::Client;
use strongroom_i18n::cell::{self, Cell, Columns};
use strongroom_i18n::{fields, naming};
use strongroom_terminal::output::Format;
use strongroom_terminal::session::Globals;
use strongroom_types::msg;

/// Each name costs a call.
const NAMED_MAX: usize = 200;
const CALLS_AT_ONCE: usize = 8;

pub(crate) struct ItemNames(BTreeMap<Bytes, String>);

impl ItemNames {
    /// An item that is gone or out of reach gets none, and so does one whose call fails.
    pub(crate) async fn fetch(globals: &Globals, client: &Client, ids: impl IntoIterator<Item = &Bytes>) -> Self {
        let output = globals.output();
        if output.format != Format::Text {
            return Self(BTreeMap::new());
        }
        let mut ids: Vec<_> = ids.into_iter().cloned().collect();
        if ids.len() > NAMED_MAX {
            output.warn(msg!("item-names-cut", max = NAMED_MAX));
            ids.truncate(NAMED_MAX);
        }
        let name = |id: Bytes| async move {
            let hit = client.fetch_search_hit(&id).await.ok()??;
            Some((id, naming::hit_display_name(output.lang, &hit)))
        };
        let named: Vec<_> = futures::stream::iter(ids).map(name).buffered(CALLS_AT_ONCE).collect().await;
        Self(named.into_iter().flatten().collect())
    }

    pub(crate) fn cell_for_item(&self, id: &[u8]) -> Cell {
        self.0.get(id).map(cell::text).unwrap_or_default()
    }

    /// These columns, and last the name of each row's item.
    pub(crate) fn append_name_column<'a, Row: 'a>(
        &'a self,
        columns: Columns<'a, Row>,
        id: fn(&Row) -> &[u8],
    ) -> Columns<'a, Row> {
        if self.0.is_empty() {
            return columns;
        }
        columns.followed_by(Columns::new(&["item_name"], move |row| fields![item_name: self.cell_for_item(id(row))]))
    }
}
