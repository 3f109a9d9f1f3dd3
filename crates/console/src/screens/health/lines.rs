//! The lines between districts, and the background work.

use maud::{Html, html};
use strongroom_i18n::{cell, columns, traffic};
use strongroom_proto::cluster::{LineStatus, ListWorkRequest, Work};

use crate::page_request::PageRequest;
use crate::parts::{self, Table};

pub(super) fn network_lines_section(v: &PageRequest, lines: &[LineStatus]) -> Html {
    let columns = columns![it: LineStatus;
        district, state: cell::code("line_state", &it.state), rate_out: traffic::line_rate_cell(it.out_bits_per_second),
        rate_in: traffic::line_rate_cell(it.in_bits_per_second), round_trip: traffic::duration_cell(it.round_trip_ms),
        background_limit: traffic::line_limit_cell(it),
    ];
    let table = Table::from_columns_and_rows(v, "health", &columns, lines).right_align_columns(&[2, 3, 4]);
    html! { @if !lines.is_empty() { (parts::section_html(v.translate("health-lines"), table.into_html(""))) } }
}

pub(super) async fn background_work_section(v: &PageRequest) -> Html {
    let (work, none) = match v.call_cluster(ListWorkRequest {}).await {
        Ok(listed) => (listed.work, v.translate("health-no-work")),
        Err(_) => (Vec::new(), v.translate("health-unknown")),
    };
    let columns = columns![it: Work;
        work: traffic::work_name_cell(it), state: cell::code("work_state", &it.state), left_to_do: traffic::work_left_cell(it),
        rate: traffic::work_rate_cell(it), time_left: traffic::duration_cell(it.left_ms),
    ];
    let table = Table::from_columns_and_rows(v, "health", &columns, &work).right_align_columns(&[2, 3, 4]);
    parts::section_html(v.translate("health-background-work"), table.into_html(none))
}
