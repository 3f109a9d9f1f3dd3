//! 月度通报 as it stands now, and how that compares with what was issued.

use futures::future::try_join3;
use maud::html;

use super::columns::Tally;
use super::tables::{self, Compared};
use super::{Month, issued, new_report_page, tabs_and_filters_html};
use crate::page_request::PageRequest;
use crate::parts::sheet::Sheet;
use crate::parts::{self, Tone};
use crate::reply::Answer;
use crate::words::t;

pub(super) async fn show_monthly_report(v: &PageRequest) -> Answer {
    let month = Month::from_request(v)?;
    let unit = v.param("unit");
    let before = month.previous()?;
    let (counted, earlier, report) =
        try_join3(month.fetch_figures(v, unit), before.fetch_figures(v, unit), issued::fetch_report(v, &month, None))
            .await?;
    let now = Tally::for_month(month, &counted);
    let before = Tally::for_month(before, &earlier);
    let month = &now.month;
    let compared = Compared { now: &now, before: &before };
    let title = month.report_title(v, v.translate("report-monthly-report"));
    if v.has_param("format") {
        return compared.to_sheet(v, &title).download_reply(v);
    }
    let changes = issued::figure_changes_since_issue(&report, &counted);
    let see = parts::link_if_allowed(v, &month.address(v, "/reports/issued"), v.translate("report-see-issued"));
    let state = match &report.edition {
        None if report.month_over => parts::callout(Tone::Plain, v.translate("report-not-yet-issued")),
        None => parts::callout(Tone::Plain, v.translate("report-month-runs")),
        Some(_) if changes.is_empty() => {
            parts::callout(Tone::Green, html! { (v.translate("report-same-as-issued")) " " (see) })
        }
        Some(_) => parts::callout(
            Tone::Amber,
            html! { (t!(v, "report-differs-from-issued", count = changes.len())) " " (see) },
        ),
    };
    new_report_page(v, &title)
        .with_actions(Sheet::download_buttons(v))
        .with_actions(issued::issue_or_correct_button(v, month, &report, &changes))
        .into_answer(html! {
            (tabs_and_filters_html(v, &html! { (month.month_input_html(v)) (tables::group_by_select_html(v)) }))
            (state)
            (compared.all_tables_html(v))
        })
}
