//! Items by year, month and day (R-004-14).

use maud::html;
use strongroom_proto::search::{CountItemsRequest, DayCount};
use strongroom_types::UnixMillis;

use crate::page_request::PageRequest;
use crate::parts::{self, cells, filter, matter::table_with_translated_heads};
use crate::reply::{Answer, Page};
use crate::time;
use crate::url::with_query;
use crate::words::t;

pub(super) async fn show_year(v: &PageRequest) -> Answer {
    let year = if v.has_param("year") { v.param_line("year") } else { time::format_time(v.now().0, "%Y") };
    let last = format!("{year}-12-31T12:00:00").parse::<UnixMillis>();
    let last = last.map_err(|_| v.invalid_input_error(v.translate("search-year-missing")))?;
    let mut days = v
        .call_cluster(CountItemsRequest {
            unit_id: v.param_line("unit"),
            last_day_unix_ms: Some(last.0),
            days: 366,
            matching: None,
        })
        .await?
        .days;
    days.retain(|day| day.items > 0 && time::format_date(day.day_unix_ms).starts_with(&year));
    let link = |days: &[DayCount], format: &str| {
        let [from, to] = [&days[0], &days[days.len() - 1]].map(|day| time::format_date(day.day_unix_ms));
        let count = parts::format_count(days.iter().map(|day| day.items).sum());
        let address = with_query("/items", &[("unit", v.param("unit")), ("from", &from), ("to", &to)]);
        html! { a.btn href=(address) { (time::format_time(days[0].day_unix_ms, format)) " · " (t!(v, "search-count-items", count)) } }
    };
    let month = |day: &DayCount| time::format_time(day.day_unix_ms, "%m");
    let rows = days.chunk_by(|one, next| month(one) == month(next)).map(|days| {
        let each = html! { .buttons { @for day in days.chunks(1) { (link(day, v.translate("search-b-d"))) } } };
        cells![link(days, v.translate("search-b")), each]
    });
    let table = table_with_translated_heads(v, "search-calendar-heads")
        .with_rows(rows)
        .into_html(v.translate("search-year-no-items"));
    Page::new(t!(v, "search-items-of-year", year))
        .with_breadcrumb("/items", v.translate("ui-items"))
        .with_asset("lists.css")
        .into_answer(html! {
            form.box.conditions action="/calendar" { .line {
                (filter::unit_select_html(v))
                (filter::labelled_input("number", "year", v.translate("search-year"), &year))
                button.btn.go { (v.translate("ui-show")) }
            } }
            .box { (table) }
        })
}
