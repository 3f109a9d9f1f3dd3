//! 月度通报: the cluster lists what counts, this adds it up. A figure leads to the things that it counts, each with its record.

use std::collections::BTreeMap;

use maud::html;
use strongroom_profile::figures::Figure;
use strongroom_proto::activity::{Interruption, ListInterruptionsRequest};
use strongroom_proto::report::{Counted, ListFiguresRequest};

use super::{Month, answer, units, walk};
use crate::parts::filter;
use crate::parts::sheet::{Cell, Sheet};
use crate::reply::{Answer, Stop};
use crate::time::{self, DAY_MS};
use crate::url::address;
use crate::visit::Visit;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Column {
    Count(Figure),
    Interruptions,
    Coverage,
    Punctuality,
}

const COLUMNS: [(Column, &str, &str); 21] = [
    (Column::Count(Figure::Activities), "执法活动", "Activities"),
    (Column::Count(Figure::Recorded), "已记录", "Recorded"),
    (Column::Count(Figure::Exempt), "免录", "Exempt"),
    (Column::Count(Figure::DeviceSealed), "涉密封存", "Device sealed"),
    (Column::Count(Figure::NotRecorded), "应录未录", "Not recorded"),
    (Column::Count(Figure::NotEnded), "尚未结束", "Not ended"),
    (Column::Coverage, "记录率", "Coverage"),
    (Column::Count(Figure::OnTime), "按时入库", "On time"),
    (Column::Count(Figure::Late), "逾期入库", "Late"),
    (Column::Punctuality, "按时率", "Share on time"),
    (Column::Count(Figure::NotBroughtIn), "逾期未入库", "Overdue"),
    (Column::Count(Figure::Unassigned), "未归入活动", "Without activity"),
    (Column::Count(Figure::Undated), "录制时间不明", "Time unknown"),
    (Column::Interruptions, "中断已登记", "Gaps explained"),
    (Column::Count(Figure::Gaps), "间断未说明", "Gaps open"),
    (Column::Count(Figure::LabelledLate), "逾期标注", "Labels late"),
    (Column::Count(Figure::Unlabelled), "逾期未标注", "Labels overdue"),
    (Column::Count(Figure::Met), "抽查符合", "Spot checks met"),
    (Column::Count(Figure::NotMet), "抽查不符合", "Spot checks not met"),
    (Column::Count(Figure::Faults), "设备故障", "Device faults"),
    (Column::Count(Figure::Losses), "设备遗失", "Devices lost"),
];

type Sums = BTreeMap<Column, u64>;
/// A unit and a person. The person is empty in a report by unit.
type Whose = (String, String);

pub(super) async fn month(v: &Visit) -> Answer {
    let month = Month::asked(v)?;
    let mut heads = vec![if v.has("by") { v.t("人员", "Person") } else { v.t("单位", "Unit") }];
    heads.extend(COLUMNS.map(|(_, zh, en)| v.t(zh, en)));
    let (mut sheet, mut total) = (Sheet::new(&month.title(v, v.t("月度通报", "Monthly report")), &heads), Sums::new());
    for (whose, sums) in sums(v, &month).await? {
        sheet
            .texts([format!("{} {}", v.unit(&whose.0), whose.1).trim().to_owned()])
            .extend(cells(&month, &whose, &sums));
        sums.into_iter().for_each(|(column, count)| *total.entry(column).or_default() += count);
    }
    if sheet.rows.len() > 1 {
        sheet.texts([v.t("合计", "Total").to_owned()]).extend(cells(&month, &(v.text("unit"), String::new()), &total));
    }
    let by = [("", v.t("单位", "Unit")), ("person", v.t("人员", "Person"))];
    let note = v.t(
        "统计本月开始的执法活动及其资料，以及本月录制而未归入活动的资料，截至此刻。记录率＝已记录÷（执法活动－免录－涉密封存）。按时率＝按时入库÷（按时入库＋逾期入库），按件计。抽查结果按登记的月份计，计入被抽查录像的执法人员。已依法销毁的资料照常计入。按人员分列时，执法活动计入列名第一的执法人员，其余资料计入录制时的设备持有人。",
        "Activities that began in this month with their items, and recordings without an activity, as they stand now. \
         Coverage = recorded ÷ (activities − exempt − device sealed). Share on time = on time ÷ (on time + late), of items. \
         A spot check counts in the month in which its result was entered, for whoever recorded. Items that were disposed of still count. \
         By person, an activity counts for the officer who is named first, and other recordings for whoever had the device.",
    );
    sheet.has_bars = true;
    answer(v, &sheet, &html! { (month.field(v)) (filter::choice(v, "by", v.t("分列", "A line for each"), &by)) }, note)
}

pub(super) async fn counted(v: &Visit) -> Answer {
    let month = Month::asked(v)?;
    let of_column =
        |(column, zh, en)| if let Column::Count(figure) = column { Some((figure.name(), v.t(zh, en))) } else { None };
    let figures: Vec<_> = COLUMNS.into_iter().filter_map(of_column).collect();
    let (figure, words) = *figures.iter().find(|(name, _)| *name == v.get("figure")).unwrap_or(&figures[0]);
    let mut all =
        Sheet::all(v, ListFiguresRequest { figure: figure.to_owned(), person: v.text("person"), ..request(v, &month) })
            .await?;
    all.sort_by_key(|one| (one.at_unix_ms, one.record_seq));
    let heads = [
        v.t("时间", "Time"),
        v.t("单位", "Unit"),
        v.t("人员", "Person"),
        v.t("执法活动", "Activity"),
        v.t("设备", "Device"),
        v.t("资料编号", "Item"),
        v.t("存证", "Record"),
    ];
    let mut sheet = Sheet::new(&month.title(v, words), &heads);
    for one in all {
        sheet.texts([time::full(one.at_unix_ms), v.unit(&one.unit_id), one.person]).extend([
            Cell::named("activity", &one.activity_id),
            Cell::named("device", &one.device_id),
            Cell::named("items", &hex::encode(one.item_id)),
            Cell::record(one.record_seq),
        ]);
    }
    let conditions = html! {
        (month.field(v))
        (filter::choice(v, "figure", v.t("项目", "Figure"), &figures))
        (filter::input("text", "person", v.t("人员", "Person"), v.get("person")))
    };
    answer(v, &sheet, &conditions, "")
}

fn request(v: &Visit, month: &Month) -> ListFiguresRequest {
    ListFiguresRequest {
        unit_id: v.text("unit"),
        from_unix_ms: month.from,
        to_unix_ms: month.to,
        field_only: ![Figure::Met, Figure::NotMet].map(Figure::name).contains(&v.get("figure")),
        ..Default::default()
    }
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
        if let Some((column, ..)) = COLUMNS.into_iter().find(|(known, ..)| Some(*known) == column) {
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
    COLUMNS.map(|(column, ..)| match column {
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
