//! 月度通报: the cluster lists what counts, this adds it up. A figure leads to the things that it counts, each with its record.

use std::collections::BTreeMap;

use maud::html;
use strongroom_i18n::columns;
use strongroom_profile::figures::Figure;
use strongroom_proto::activity::{Interruption, ListInterruptionsRequest};
use strongroom_proto::report::{Counted, ListFiguresRequest};
use strongroom_proto::request;
use strongroom_types::{RecordSeq, UnixMillis};

use super::{Month, answer, units, walk};
use crate::parts::filter;
use crate::parts::sheet::{Cell, Sheet};
use crate::reply::{Answer, Stop};
use crate::time::DAY_MS;
use crate::url::address;
use crate::visit::Visit;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Column {
    Count(Figure),
    Interruptions,
    Coverage,
    Punctuality,
}

const COLUMNS: [(Column, &str); 21] = [
    (Column::Count(Figure::Activities), "ui-activities"),
    (Column::Count(Figure::Recorded), "report-recorded"),
    (Column::Count(Figure::Exempt), "report-exempt"),
    (Column::Count(Figure::DeviceSealed), "report-device-sealed"),
    (Column::Count(Figure::NotRecorded), "report-not-recorded"),
    (Column::Count(Figure::NotEnded), "report-not-ended"),
    (Column::Coverage, "report-coverage"),
    (Column::Count(Figure::OnTime), "report-on-time"),
    (Column::Count(Figure::Late), "report-late"),
    (Column::Punctuality, "report-share-on-time"),
    (Column::Count(Figure::NotBroughtIn), "report-overdue"),
    (Column::Count(Figure::Unassigned), "report-without-activity"),
    (Column::Count(Figure::Undated), "report-time-unknown"),
    (Column::Interruptions, "report-gaps-explained"),
    (Column::Count(Figure::Gaps), "report-gaps-open"),
    (Column::Count(Figure::LabelledLate), "report-labels-late"),
    (Column::Count(Figure::Unlabelled), "report-labels-overdue"),
    (Column::Count(Figure::Met), "report-spot-checks-met"),
    (Column::Count(Figure::NotMet), "report-spot-checks-not-met"),
    (Column::Count(Figure::Faults), "report-device-faults"),
    (Column::Count(Figure::Losses), "report-devices-lost"),
];

type Sums = BTreeMap<Column, u64>;
/// A unit and a person. The person is empty in a report by unit.
type Whose = (String, String);

pub(super) async fn month(v: &Visit) -> Answer {
    let month = Month::asked(v)?;
    let mut heads = vec![if v.has("by") { v.t("ui-person") } else { v.t("ui-unit") }];
    heads.extend(COLUMNS.map(|(_, id)| v.t(id)));
    let (mut sheet, mut total) = (Sheet::new(&month.title(v, v.t("report-monthly-report")), &heads), Sums::new());
    for (whose, sums) in sums(v, &month).await? {
        sheet
            .texts([format!("{} {}", v.unit(&whose.0), whose.1).trim().to_owned()])
            .extend(cells(&month, &whose, &sums));
        sums.into_iter().for_each(|(column, count)| *total.entry(column).or_default() += count);
    }
    if sheet.rows.len() > 1 {
        sheet.texts([v.t("report-total").to_owned()]).extend(cells(&month, &(v.text("unit"), String::new()), &total));
    }
    let by = [("", v.t("ui-unit")), ("person", v.t("ui-person"))];
    let note = v.t("report-figures-help");
    sheet.has_bars = true;
    answer(v, &sheet, &html! { (month.field(v)) (filter::choice(v, "by", v.t("report-line-for-each"), &by)) }, note)
}

pub(super) async fn counted(v: &Visit) -> Answer {
    let month = Month::asked(v)?;
    let of_column =
        |(column, id)| if let Column::Count(figure) = column { Some((figure.name(), v.t(id))) } else { None };
    let figures: Vec<_> = COLUMNS.into_iter().filter_map(of_column).collect();
    let (figure, words) = *figures.iter().find(|(name, _)| *name == v.get("figure")).unwrap_or(&figures[0]);
    let mut all =
        Sheet::all(v, ListFiguresRequest { figure: figure.to_owned(), person: v.text("person"), ..request(v, &month) })
            .await?;
    all.sort_by_key(|one| (one.at_unix_ms, one.record_seq));
    let columns = columns![one: Counted;
        time: UnixMillis(one.at_unix_ms), unit: v.unit(&one.unit_id), person, activity: one.activity_id,
        device: one.device_id, item_id, record: RecordSeq(one.record_seq),
    ];
    let sheet = Sheet::of(v, "report", &month.title(v, words), &columns, &all);
    let sheet = sheet.links(&[(3, "activity"), (4, "device"), (5, "items")]);
    let conditions = html! {
        (month.field(v))
        (filter::choice(v, "figure", v.t("report-figure"), &figures))
        (filter::input("text", "person", v.t("ui-person"), v.get("person")))
    };
    answer(v, &sheet, &conditions, "")
}

fn request(v: &Visit, month: &Month) -> ListFiguresRequest {
    request!(ListFiguresRequest {
        unit_id: v.text("unit"),
        from_unix_ms: month.from,
        to_unix_ms: month.to,
        field_only: ![Figure::Met, Figure::NotMet].map(Figure::name).contains(&v.get("figure"))
    })
}

pub(super) async fn sums(v: &Visit, month: &Month) -> Result<BTreeMap<Whose, Sums>, Stop> {
    // That a unit did nothing is worth a line, unless it had ended before.
    let had_ended = |id: &str| {
        v.known.units.iter().any(|unit| unit.unit_id == id && unit.ended_unix_ms.is_some_and(|end| end < month.from))
    };
    let standing = units(v).into_iter().filter(|unit| !v.has("by") && !had_ended(unit));
    let mut sums: BTreeMap<_, _> = standing.map(|unit| ((unit, String::new()), Sums::new())).collect();
    let mut add = |whose: Whose, column| *sums.entry(whose).or_default().entry(column).or_default() += 1;
    let mut activities = BTreeMap::<String, BTreeMap<String, Whose>>::new();
    let mut take = |one: Counted| {
        let whose = (one.unit_id.clone(), if v.has("by") { one.person } else { String::new() });
        let column = Figure::from_name(&one.figure).map(Column::Count);
        if column == Some(Column::Count(Figure::Activities)) {
            activities.entry(one.unit_id).or_default().insert(one.activity_id, whose.clone());
        }
        if let Some((column, _)) = COLUMNS.into_iter().find(|(known, _)| Some(*known) == column) {
            add(whose, column);
        }
        true
    };
    walk(v, ListFiguresRequest { field_only: false, ..request(v, month) }, &mut take).await?;
    for (unit_id, activities) in activities {
        let mut take = |one: Interruption| {
            if let Some(whose) = activities.get(&one.activity_id) {
                add(whose.clone(), Column::Interruptions);
            }
            one.at_unix_ms >= month.from - DAY_MS
        };
        walk(v, ListInterruptionsRequest { unit_id, ..Default::default() }, &mut take).await?;
    }
    Ok(sums)
}

fn cells(month: &Month, (unit, person): &Whose, sums: &Sums) -> [Cell; COLUMNS.len()] {
    let count = |figure| sums.get(&Column::Count(figure)).copied().unwrap_or(0);
    COLUMNS.map(|(column, _)| match column {
        Column::Count(figure) => {
            let query = [("figure", figure.name()), ("month", &month.name), ("unit", unit), ("person", person)];
            Cell::Number(count(figure), Some(address("/reports/counted", &query)))
        }
        Column::Interruptions => Cell::Number(sums.get(&column).copied().unwrap_or(0), None),
        Column::Coverage => Cell::Share(
            count(Figure::Recorded),
            [Figure::Recorded, Figure::NotRecorded, Figure::NotEnded].map(count).iter().sum(),
        ),
        Column::Punctuality => Cell::Share(count(Figure::OnTime), count(Figure::OnTime) + count(Figure::Late)),
    })
}
