//! 总览: for the head, the month's totals with the months before, each unit beside the others, and what waits now. Every
//! figure leads to the list behind it.

use futures::future::try_join_all;
use maud::{Html, html};
use strongroom_profile::figures::Figure;
use strongroom_proto::activity::ListNoticesRequest;
use strongroom_proto::report::ListStoredRequest;
use strongroom_proto::request::ListRequestsRequest;

use super::columns::{Column, Tally, Whose};
use super::tables::{self, Compared};
use super::{Month, for_each_row_while, new_report_page, requested_units, tabs_and_filters_html};
use crate::page_request::PageRequest;
use crate::parts::sheet::Cell;
use crate::parts::{self, cells, matter};
use crate::reply::{Answer, Stop};
use crate::time;
use crate::url::with_query;
use crate::words::t;

const COLUMNS: [Column; 8] = [
    Column::Count(Figure::Activities),
    Column::Coverage,
    Column::Punctuality,
    Column::Count(Figure::NotMet),
    Column::Count(Figure::Late),
    Column::Count(Figure::NotBroughtIn),
    Column::Count(Figure::Unlabelled),
    Column::Count(Figure::Gaps),
];
const MONTHS: usize = 6;
/// Each month is counted anew. If the last two have more recordings, the others are counted only when somebody asks.
const RECORDINGS_MAX: u64 = 20_000;

pub(super) async fn show(v: &PageRequest) -> Answer {
    let mut months = fetch_monthly_tallies(v, Month::from_request(v)?, 2).await?;
    let recordings: u64 = months.iter().map(|it| it.sum(&Whose::ALL, &[Figure::OnTime, Figure::Late])).sum();
    if recordings <= RECORDINGS_MAX || v.has_param("trend") {
        let earlier = fetch_monthly_tallies(v, months[1].month.previous()?, MONTHS - 2).await?;
        months.extend(earlier);
    }
    let month = &months[0].month;
    let waiting = fetch_pending_and_storage_html(v).await?;
    new_report_page(v, &month.report_title(v, v.translate("report-overview"))).into_answer(html! {
        (tabs_and_filters_html(v, &month.month_input_html(v)))
        .trends { @for column in COLUMNS { (trend_chart_html(v, &months, column)) } }
        @if months.len() < MONTHS { p.no-print { a href=(v.address_with_param("trend", "yes")) { (v.translate("report-count-six-months")) } } }
        (Compared { now: &months[0], before: &months[1] }.table_html(v, v.translate("report-by-unit"), &COLUMNS))
        (waiting)
    })
}

/// Of so many months, from `last` back.
async fn fetch_monthly_tallies(v: &PageRequest, last: Month, count: usize) -> Result<Vec<Tally>, Stop> {
    let mut months = vec![last];
    while months.len() < count {
        months.push(months[months.len() - 1].previous()?);
    }
    let calls: Vec<_> = months.iter().map(|month| month.fetch_figures(v, v.param("unit"))).collect();
    let counted = try_join_all(calls).await?;
    Ok(months.into_iter().zip(counted).map(|(month, counted)| Tally::for_month(month, &counted)).collect())
}

/// The month's total, and a bar for each month. Bars begin at zero.
fn trend_chart_html(v: &PageRequest, months: &[Tally], column: Column) -> Html {
    let all = &Whose::ALL;
    let now = &months[0];
    let value = |tally: &Tally| match column {
        Column::Count(figure) => Some(tally.sum(all, &[figure])),
        Column::Coverage | Column::Punctuality => tally.cell(all, column).share_as_permille().map(|share| share / 10),
    };
    let is_share = !matches!(column, Column::Count(_));
    let top = if is_share { 100 } else { months.iter().filter_map(value).fold(1, u64::max) };
    html! { section.box.trend.shortcoming[column.is_shortcoming()] {
        h2 { (column.heading(v)) }
        p {
            b { (tables::figure_link_html(v, now, all, column)) }
            @if let Cell::Share(part, whole @ 1..) = now.cell(all, column) { small.dim { (t!(v, "report-part-of-whole", part, whole)) } }
            @if column == Column::Count(Figure::NotMet) {
                small.dim { (t!(v, "report-of-checked", count = now.sum(all, &[Figure::Met, Figure::NotMet]))) }
            }
        }
        ol { @for tally in months.iter().rev() {
            @let height = (100 * value(tally).unwrap_or(0)).div_ceil(top);
            li { a href=[tally.cell_drill_down_address(v, all, column)] {
                @match value(tally) { Some(value) => { (value) @if is_share { "%" } } None => "—" }
                svg aria-hidden="true" viewBox="0 0 1 100" preserveAspectRatio="none" { rect y=(100 - height) width="1" height=(height) {} }
                " " (time::format_time(tally.month.from, v.translate("report-month-pattern")))
            } }
        } }
    } }
}

/// What each unit has to decide and has stored now, whichever month is shown.
async fn fetch_pending_and_storage_html(v: &PageRequest) -> Result<Html, Stop> {
    let stored = v.call_cluster(ListStoredRequest {}).await?;
    let mut rows = Vec::new();
    let mut total = [0_u64; 3];
    let row = |name: String, unit: &str, [requests, notices, bytes]: [u64; 3], quota: Option<u64>| {
        let pending = with_query("/requests", &[("which", "pending"), ("unit", unit)]);
        let link = |path, words: String| parts::link_if_allowed(v, &with_query(path, &[("unit", unit)]), &words);
        let quota = quota.map_or_else(|| "—".to_owned(), parts::format_size);
        let requests = parts::link_if_allowed(v, &pending, &requests.to_string());
        cells![name, requests, link("/notices", notices.to_string()), link("/items", parts::format_size(bytes)), quota]
    };
    for unit in requested_units(v) {
        let mut requests = 0;
        let mut notices = 0;
        let asked = ListRequestsRequest { pending_only: true, unit_id: unit.clone(), ..Default::default() };
        for_each_row_while(v, asked, &mut |_| (requests += 1, true).1).await?;
        let asked = ListNoticesRequest { unseen_only: true, unit_id: unit.clone(), ..Default::default() };
        for_each_row_while(v, asked, &mut |_| (notices += 1, true).1).await?;
        let room = stored.units.iter().find(|one| one.unit_id == unit).cloned().unwrap_or_default();
        let counts = [requests, notices, room.stored_bytes];
        total.iter_mut().zip(counts).for_each(|(total, count)| *total += count);
        rows.push(row(v.unit_name(&unit), &unit, counts, room.stored_max_bytes));
    }
    if rows.len() > 1 {
        // A request for the footage of two units is in the lines of both.
        total[0] = 0;
        for_each_row_while(v, ListRequestsRequest { pending_only: true, ..Default::default() }, &mut |_| {
            (total[0] += 1, true).1
        })
        .await?;
        rows.push(row(v.translate("report-total").to_owned(), "", total, None));
    }
    Ok(html! { section.box.report {
        h2 { (v.translate("report-now")) }
        (matter::table_with_translated_heads(v, "report-now-heads").right_align_columns(&[1, 2, 3, 4]).with_rows(rows).into_html(""))
        @if let Some(free) = stored.free_bytes.map(parts::format_size) { p.small.dim { (t!(v, "report-free-space", free)) } }
    } })
}
