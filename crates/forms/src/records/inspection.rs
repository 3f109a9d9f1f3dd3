//! The sheet of an inspection: for each item the entry that counts.

use strongroom_proto::inspection::{InspectionHead, InspectionRef, ResultEntry};

use super::{Reader, items};
use crate::{
    Facts, FieldValues, FormError,
    facts::{OR, PRINTED, distinct_nonempty, first_filled, format_period_end, set_printed_text, text_or, time, values},
};

pub(crate) async fn fetch_form_facts(reader: &mut Reader<'_>, id: &str) -> Result<Facts, FormError> {
    let inspection = match id.trim_start_matches('#').parse() {
        Ok(target_record_seq) => InspectionRef { target_record_seq, ..Default::default() },
        Err(_) => InspectionRef { draw_id: id.to_owned(), ..Default::default() },
    };
    let sheet = Box::pin(reader.client.fetch_sheet(inspection)).await?;
    let mut rows = Vec::new();
    let mut unit = None;
    for line in &sheet.lines {
        let mut row = items::fetch_item_cells(reader, &line.item_id).await?.unwrap_or_default();
        unit = unit.or_else(|| row.remove("unit"));
        let id = hex::encode(&line.item_id);
        let [object, printed] = ["content", &format!("{PRINTED}content")].map(|content| {
            ["department", content, "place"].map(|name| first_filled(&row, &[name])).join("\n") + "\n" + &id
        });
        if first_filled(&row, &["recorder"]).is_empty() && !first_filled(&row, &["officers"]).is_empty() {
            row.insert(format!("{OR}recorder"), format!("未登记（在场：{}）", row["officers"]));
        }
        let unseen = || match line.gone {
            true => values! { results: "未经检查即已销毁或移出", problem: "—", rectification: "—" },
            false => values! { problem: "尚未检查", rectification: "—" },
        };
        row.extend(line.entries.last().map_or_else(unseen, |entry| result_values(entry, &sheet.heads)));
        row.insert("object".to_owned(), object);
        set_printed_text(&mut row, "object", printed);
        rows.push(row);
    }
    let ratio = if sheet.ratio_percent == 0 { "指名检查".to_owned() } else { format!("{}%", sheet.ratio_percent) };
    // A later correction does not move the day of the check.
    let checks = sheet.lines.iter().filter_map(|line| Some(line.entries.first()?.at_unix_ms));
    let days: Vec<_> =
        [checks.clone().min(), checks.max()].into_iter().flatten().map(|at| format!("{:.10}", time(at))).collect();
    let days = distinct_nonempty(days.iter().map(String::as_str)).join(" 至 ");
    let values = values! { inspector: sheet.inspector, ratio: ratio, checked_on: days, seed: hex::encode(&sheet.seed) };
    Ok(Facts { values, rows, ..reader.new_facts_for_unit(&unit.unwrap_or_default(), id).await? })
}

fn result_values(entry: &ResultEntry, heads: &[InspectionHead]) -> FieldValues {
    let mut found: Vec<_> = entry.heads.iter().collect();
    let place = |code: &str| heads.iter().position(|head| head.code == code);
    found.sort_by_key(|(code, _)| place(code).unwrap_or(usize::MAX));
    let results = found.into_iter().map(|(code, result)| {
        let words = place(code).map_or(code, |index| &heads[index].words);
        format!("{words}：{} {}", if result.met { "符合" } else { "不符合" }, result.note)
    });
    let rectification = |show_due: fn(i64) -> String| {
        let Some(asked) = &entry.rectification else { return String::new() };
        let due = show_due(asked.due_unix_ms);
        let done = text_or(&entry.done, "尚未整改");
        format!("{}\n责任人：{}\n期限：{due}\n结果：{done}", asked.measure, asked.responsible)
    };
    let mut cells = values! {
        results: text_or(&results.collect::<Vec<_>>().join("\n"), "已检查"),
        problem: entry.problem,
        rectification: rectification(time),
        report_period: entry.report_period,
    };
    set_printed_text(&mut cells, "rectification", rectification(format_period_end));
    // Only a correction has a reason. The paper's date is that of the first result.
    if !entry.reason.is_empty() {
        let corrected = format!("{}\n（{:.10} 更正：{}）", cells["results"], time(entry.at_unix_ms), entry.reason);
        set_printed_text(&mut cells, "results", corrected);
    }
    cells
}
