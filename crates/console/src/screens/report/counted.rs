//! The list behind a figure: the things that it counts, each with its record.

use std::collections::BTreeMap;

use maud::{Html, html};
use strongroom_i18n::{columns, figures, pages};
use strongroom_profile::{figures::Figure, words::Of};
use strongroom_proto::report::{Counted, ListFiguresRequest};
use strongroom_types::{RecordSeq, UnixMillis};

use super::columns::Column;
use super::{Month, new_report_page, tabs_and_filters_html};
use crate::markup;
use crate::page_request::PageRequest;
use crate::parts::sheet::Sheet;
use crate::parts::{self, Table, filter, matter};
use crate::reply::Answer;
use crate::time;
use crate::words::t;

pub(super) async fn show_entries_behind_figure(v: &PageRequest) -> Answer {
    let month = Month::from_request(v)?;
    let figure = Figure::from_name(v.param("figure")).unwrap_or(Figure::Activities);
    let request = ListFiguresRequest {
        figure: figure.name().to_owned(),
        person: v.param_line("person"),
        field_only: figure.is_known_without_ledger_scan(),
        summed: false,
        ..figures::monthly_sums_request(month.calendar, v.param("unit"))
    };
    let mut all = Sheet::fetch_all_rows(v, request).await?;
    all.retain(|one| {
        (one.person.is_empty() || !v.has_param("no_person")) && (one.unit_id.is_empty() || !v.has_param("no_unit"))
    });
    all.sort_by_key(|one| (one.at_unix_ms, one.record_seq));
    let title = month.report_title(v, Column::Count(figure).heading(v));
    if v.has_param("format") {
        let columns = columns![one: Counted;
            time: UnixMillis(one.at_unix_ms), unit: v.unit_name(&one.unit_id), person, activity: one.activity_id,
            device: one.device_id, item_id, record: RecordSeq(one.record_seq), due: one.due_unix_ms.map(UnixMillis),
            explanation: describe_row_detail(v, figure, one), request: one.request_id,
        ];
        return Sheet::from_columns_and_rows(v, "report", &title, &columns, &all).download_reply(v);
    }
    let choice =
        |column| if let Column::Count(figure) = column { Some((figure.name(), column.heading(v))) } else { None };
    let more = html! {
        (month.month_input_html(v))
        (filter::labelled_select(v, "figure", v.translate("report-figure"), &Vec::from_iter(Column::all().filter_map(choice))))
        (filter::labelled_input("text", "person", v.translate("ui-person"), v.param("person")))
    };
    let table = build_table(v, figure, &all).await;
    new_report_page(v, &title).with_actions(Sheet::download_buttons(v)).into_answer(html! {
        (tabs_and_filters_html(v, &more))
        p { (t!(v, "report-count-and-meaning", count = all.len(), meaning = Column::Count(figure).explanation_text(v))) }
        .box.sheet.counted { (table.into_html(v.translate("report-empty"))) }
    })
}

/// Without the columns that this figure leaves empty.
async fn build_table(v: &PageRequest, figure: Figure, all: &[Counted]) -> Table {
    let ids: Vec<_> = all.iter().map(|one| one.item_id.clone()).filter(|id| !id.is_empty()).collect();
    let items: BTreeMap<_, _> =
        v.fetch_items_for_cards(&ids).await.into_iter().map(|item| (item.item_id.clone(), item)).collect();
    let named = |kind, id: &str| html! { @if !id.is_empty() { (matter::link_by_id(v, kind, id)) } };
    let is_seal = [Figure::OnTime, Figure::Late, Figure::DockedInTime, Figure::Unlabelled].contains(&figure);
    let row = |one: &Counted| {
        [
            (
                if is_seal { v.translate("report-came-at") } else { v.translate("report-time") },
                time::short_time_html(v, one.at_unix_ms),
            ),
            (
                v.translate("report-due"),
                html! { @if let Some(due) = one.due_unix_ms { (time::short_time_html(v, due - 1)) } },
            ),
            (v.translate("report-explanation"), html! { (describe_row_detail(v, figure, one)) }),
            (
                v.translate("ui-person"),
                parts::user_text_html(if one.person.is_empty() {
                    v.translate("report-holder-unknown")
                } else {
                    &one.person
                }),
            ),
            (v.translate("ui-unit"), html! { (v.unit_name(&one.unit_id)) }),
            (v.translate("ui-activity"), named("activity", &one.activity_id)),
            (v.translate("ui-device"), named("device", &one.device_id)),
            (v.translate("report-request"), named("requests", &one.request_id)),
            (
                v.translate("ui-item"),
                html! { @if let Some(item) = items.get(&one.item_id) { (parts::item_card(v, item)) } },
            ),
            (v.translate("ui-record"), parts::ledger_record_link(v, one.record_seq)),
        ]
    };
    let rows: Vec<_> = all.iter().map(row).collect();
    let is_used = |column: &usize| rows.iter().any(|row| !markup::is_blank(&row[*column].1));
    let used: Vec<_> = (0..rows.first().map_or(0, |row| row.len())).filter(is_used).collect();
    let heads: Vec<_> = used.iter().map(|column| rows[0][*column].0).collect();
    Table::new(&heads)
        .with_rows(rows.iter().map(|row| used.iter().map(|column| Html::clone(&row[*column].1)).collect()))
}

fn describe_row_detail(v: &PageRequest, figure: Figure, one: &Counted) -> String {
    let is = |figures: &[Figure]| figures.contains(&figure);
    if let Some(due) = one.due_unix_ms
        && is(&[Figure::Late, Figure::DockedInTime, Figure::LabelledLate])
    {
        t!(v, "inbox-span-late", span = time::format_rough_duration(v, one.at_unix_ms.saturating_sub(due)))
    } else if is(&[Figure::NotMet]) {
        v.join_words(one.detail.split(',').map(|head| v.agency_word_for_code(Of::Head, head)))
    } else if is(&[Figure::Requests, Figure::HandedOut]) {
        v.translate_code("request act", &one.detail)
    } else if is(&[Figure::Refusals, Figure::Unapproved]) {
        v.translate_code("result", &one.detail)
    } else {
        pages::shorten_instants(&one.detail)
    }
}
