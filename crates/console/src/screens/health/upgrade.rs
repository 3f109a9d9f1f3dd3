//! The rules in force, and what an upgrade still has to do.

use maud::{Html, html};
use strongroom_i18n::upgrade;
use strongroom_proto::cluster::ShowStatusResponse;

use crate::page_request::PageRequest;
use crate::parts::{self, Table};
use crate::words::t;

pub(super) fn upgrade_section(v: &PageRequest, status: &ShowStatusResponse) -> Html {
    let fillings = upgrade::incomplete_indexes(status);
    parts::section_html(
        &t!(v, "health-rules-in-force", version = status.rules_version.unwrap_or(1).to_string()),
        html! {
            @if let Some(remark) = upgrade::describe_filling(status) { p { (v.render_message(&remark)) } }
            @if !fillings.is_empty() {
                (Table::from_columns_and_rows(v, "health", &upgrade::index_progress_columns(), fillings).right_align_columns(&[1, 2, 3]).into_html(""))
            } @else {
                p.dim { (v.translate("health-no-upgrade")) }
            }
        },
    )
}
