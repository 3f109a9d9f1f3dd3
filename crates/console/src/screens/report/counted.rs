//! The list behind a figure: the things that it counts, each with its record.

use std::collections::BTreeMap;

use maud::{Markup, html};
use strongroom_i18n::{columns, figures, pages};
use strongroom_profile::{figures::Figure, words::Of};
use strongroom_proto::report::{Counted, ListFiguresRequest};
use strongroom_types::{RecordSeq, UnixMillis};

use super::columns::Column;
use super::{Month, conditions, page};
use crate::page_request::PageRequest;
use crate::parts::sheet::Sheet;
use crate::parts::{self, Table, filter, matter};
use crate::reply::Answer;
use crate::time;
use crate::words::t;

pub(super) async fn show(v: &PageRequest) -> Answer {
    let (month, figure) = (Month::asked(v)?, Figure::from_name(v.get("figure")).unwrap_or(Figure::Activities));
    let request = ListFiguresRequest {
        figure: figure.name().to_owned(),
        person: v.text("person"),
        field_only: figure.is_of_field(),
        summed: false,
        ..figures::request(month.calendar, v.get("unit"))
    };
    let mut all = Sheet::all(v, request).await?;
    all.retain(|one| (one.person.is_empty() || !v.has("no_person")) && (one.unit_id.is_empty() || !v.has("no_unit")));
    all.sort_by_key(|one| (one.at_unix_ms, one.record_seq));
    let title = month.title(v, Column::Count(figure).head(v));
    if v.has("format") {
        let columns = columns![one: Counted;
            time: UnixMillis(one.at_unix_ms), unit: v.unit(&one.unit_id), person, activity: one.activity_id,
            device: one.device_id, item_id, record: RecordSeq(one.record_seq), due: one.due_unix_ms.map(UnixMillis),
            explanation: detail(v, figure, one), request: one.request_id,
        ];
        return Sheet::of(v, "report", &title, &columns, &all).download(v);
    }
    let choice = |column| if let Column::Count(figure) = column { Some((figure.name(), column.head(v))) } else { None };
    let more = html! {
        (month.field(v))
        (filter::choice(v, "figure", v.t("report-figure"), &Vec::from_iter(Column::all().filter_map(choice))))
        (filter::input("text", "person", v.t("ui-person"), v.get("person")))
    };
    let table = table(v, figure, &all).await;
    page(v, &title).action(Sheet::buttons(v)).show(html! {
        (conditions(v, &more))
        p { (t!(v, "report-count-and-meaning", count = all.len(), meaning = Column::Count(figure).meaning(v))) }
        .box.sheet.counted { (table.show(v.t("report-empty"))) }
    })
}

/// Without the columns that this figure leaves empty.
async fn table(v: &PageRequest, figure: Figure, all: &[Counted]) -> Table {
    let ids: Vec<_> = all.iter().map(|one| one.item_id.clone()).filter(|id| !id.is_empty()).collect();
    let items: BTreeMap<_, _> = v.items(&ids).await.into_iter().map(|item| (item.item_id.clone(), item)).collect();
    let named = |kind, id: &str| html! { @if !id.is_empty() { (matter::named(v, kind, id)) } };
    let is_seal = [Figure::OnTime, Figure::Late, Figure::DockedInTime, Figure::Unlabelled].contains(&figure);
    let row = |one: &Counted| {
        [
            (if is_seal { v.t("report-came-at") } else { v.t("report-time") }, time::at(v, one.at_unix_ms)),
            (v.t("report-due"), html! { @if let Some(due) = one.due_unix_ms { (time::at(v, due - 1)) } }),
            (v.t("report-explanation"), html! { (detail(v, figure, one)) }),
            (
                v.t("ui-person"),
                parts::typed(if one.person.is_empty() { v.t("report-holder-unknown") } else { &one.person }),
            ),
            (v.t("ui-unit"), html! { (v.unit(&one.unit_id)) }),
            (v.t("ui-activity"), named("activity", &one.activity_id)),
            (v.t("ui-device"), named("device", &one.device_id)),
            (v.t("report-request"), named("requests", &one.request_id)),
            (v.t("ui-item"), html! { @if let Some(item) = items.get(&one.item_id) { (parts::item(v, item)) } }),
            (v.t("ui-record"), parts::record(v, one.record_seq)),
        ]
    };
    let rows: Vec<_> = all.iter().map(row).collect();
    let is_used = |column: &usize| rows.iter().any(|row| !row[*column].1.0.is_empty());
    let used: Vec<_> = (0..rows.first().map_or(0, |row| row.len())).filter(is_used).collect();
    let heads: Vec<_> = used.iter().map(|column| rows[0][*column].0).collect();
    Table::new(&heads).rows(rows.iter().map(|row| used.iter().map(|column| Markup::clone(&row[*column].1)).collect()))
}

fn detail(v: &PageRequest, figure: Figure, one: &Counted) -> String {
    let is = |figures: &[Figure]| figures.contains(&figure);
    if let Some(due) = one.due_unix_ms.filter(|_| is(&[Figure::Late, Figure::DockedInTime, Figure::LabelledLate])) {
        t!(v, "inbox-span-late", span = time::span(v, one.at_unix_ms.saturating_sub(due)))
    } else if is(&[Figure::NotMet]) {
        v.join(one.detail.split(',').map(|head| v.word(Of::Head, head)))
    } else if is(&[Figure::Requests, Figure::HandedOut]) {
        v.value("request act", &one.detail)
    } else if is(&[Figure::Refusals, Figure::Unapproved]) {
        v.value("result", &one.detail)
    } else {
        pages::short_times(&one.detail)
    }
}
