//! 采集站: how each station was when it last reported, and the cameras that stay away.

use maud::{Html, html};
use strongroom_proto::station::{ListStationsRequest, ListUndockedRequest, Station};

use crate::page_request::PageRequest;
use crate::parts::matter::{self, link_by_id, table_with_translated_heads, two_line_cell_html};
use crate::parts::{self, Tone, cells};
use crate::reply::{Answer, Page};
use crate::time;
use crate::words::t;

pub(super) async fn list(v: &PageRequest) -> Answer {
    let stations = v.call_cluster(ListStationsRequest::default()).await?.stations;
    let heads = table_with_translated_heads(v, "device-station-heads");
    let listed =
        heads.with_rows(stations.iter().map(|one| station_row(v, one))).into_html(v.translate("device-no-stations"));
    let undocked = if v.may_open("/devices") && !stations.is_empty() {
        let (cameras, next) = v.fetch_list_page(ListUndockedRequest::default()).await?;
        let rows = cameras.iter().map(|one| {
            cells![
                link_by_id(v, "device", &one.device_id),
                v.unit_name(&one.unit_id),
                parts::user_text_html(&one.holder),
                time::short_time_html(v, one.since_unix_ms)
            ]
        });
        let cameras = table_with_translated_heads(v, "device-undocked-heads").with_rows(rows).with_page_links(v, &next);
        parts::section_html(v.translate("device-undocked"), cameras.into_html(v.translate("device-none-undocked")))
    } else {
        html! {}
    };
    Page::new(v.translate("device-stations"))
        .into_answer(html! { (matter::tab_links_html(v, super::TABS)) .box { (listed) } (undocked) })
}

fn station_row(v: &PageRequest, one: &Station) -> Vec<Html> {
    let report = one.report.clone().unwrap_or_default();
    let backlog = match report.backlog_files {
        0 => html! { (v.translate("device-nothing")) },
        files => two_line_cell_html(
            t!(v, "device-files", files = parts::format_count(files)),
            parts::format_size(report.backlog_bytes),
        ),
    };
    let days = report.room_hours.map(|hours| hours / 24).filter(|days| *days <= 365);
    let concerns = html! {
        @for (index, (kind, text)) in one.concern_kinds.iter().zip(&one.concerns).enumerate() {
            div { (parts::tag_html(Tone::Amber, matter::code_in_words(v, "concern", kind))) (v.render_wire_message(text, one.concerns_typed.get(index))) }
        }
        @if one.concerns.is_empty() { (parts::tag_html(Tone::Green, v.translate("device-reports-no-trouble"))) }
    };
    cells![
        html! { .nowrap { (two_line_cell_html(
            parts::user_text_html(&one.station),
            html! { (v.unit_name(&report.unit_id)) " " (link_by_id(v, "device", &report.equipment)) }
        )) } },
        two_line_cell_html(time::short_time_html(v, one.heard_unix_ms), &report.version),
        backlog,
        two_line_cell_html(
            html! { span.nowrap { (parts::format_size(report.room_bytes)) } },
            days.map(|days| t!(v, "device-about-days", days)).unwrap_or_default()
        ),
        concerns,
    ]
}
