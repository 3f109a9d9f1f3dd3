//! Tells those who ask for footage, approve it or hand it out which of it is restricted or classified.

use strongroom_client::{Client, Failure};
use strongroom_i18n::cell::{self, Columns};
use strongroom_i18n::columns;
use strongroom_proto::request::{ProtectedItem, Request};
use strongroom_terminal::session::Globals;
use strongroom_types::{RequestId, msg};

pub(crate) fn columns() -> Columns<'static, ProtectedItem> {
    columns![it: ProtectedItem;
        item: it.item_id, restriction: cell::codes("restriction", &it.restrictions),
        class: crate::cells::item_classes(&it.classes, &it.class),
    ]
}

pub(crate) fn warn_of_protected_items(globals: &Globals, request: &Request) {
    if !request.protected_items.is_empty() {
        globals.output().print_page_to_stderr(|page| {
            page.write_message(msg!("request-has-protected-items", request = &request.request_id));
            page.write_table(&request.protected_items, &columns());
        });
    }
    request.withdrawn_twins.iter().for_each(|twin| globals.output().warn(twin.warning()));
}

/// Warns before a step. A refusal is left to that step, so that the ledger records what was attempted.
pub(crate) async fn warn_if_request_has_protected_items(
    globals: &Globals,
    client: &Client,
    request: RequestId,
) -> Result<(), Failure> {
    match client.show_request(request).await {
        Ok(shown) => warn_of_protected_items(globals, &shown),
        Err(error) if error.is_outage() => return Err(error.into()),
        Err(_) => {}
    }
    Ok(())
}
