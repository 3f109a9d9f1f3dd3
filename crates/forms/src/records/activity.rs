//! The interruptions or the exemptions of an activity.

use bytes::Bytes;
use strongroom_i18n::chinese;
use strongroom_proto::{
    activity::{Exemption, Gap, Interruption, ShowActivityRequest, Statement},
    convert,
};
use strongroom_types::{Refusal, msg};

use super::{Reader, items};
use crate::{
    Facts, FieldValues, FormError, Kind,
    facts::{distinct_nonempty, format_optional_time, set_printed_text, text_or, time, values},
    numbers::format_duration,
};

pub(crate) async fn fetch_form_facts(reader: &mut Reader<'_>, kind: Kind, id: &str) -> Result<Facts, FormError> {
    let report = convert::require_field(
        "report",
        reader.call(ShowActivityRequest { activity_id: id.to_owned() }).await?.report,
    )?;
    let activity = convert::require_field("activity", report.activity)?;
    let mut facts = reader.new_facts_for_unit(&activity.unit_id, id).await?;
    facts.values = values! {
        activity: id,
        department: reader.unit_name(&activity.unit_id),
        officers: items::officer_names_with_certificates(&activity),
        place: activity.place,
        started_at: time(activity.started_unix_ms),
        matter: activity.matter,
    };
    if kind == Kind::InterruptionRecord {
        for entry in &report.interruptions {
            facts.rows.push(interruption_values(reader, entry, &report.gaps).await?);
        }
    } else {
        facts.rows = report.exemptions.iter().map(exemption_values).collect();
    }
    if facts.rows.is_empty() {
        return Err(Refusal::invalid(msg!("activity-form-entry-missing", activity = id)).into());
    }
    Ok(facts)
}

async fn interruption_values(
    reader: &Reader<'_>,
    entry: &Interruption,
    gaps: &[Gap],
) -> Result<FieldValues, FormError> {
    let never_resumed = gaps.iter().any(|gap| gap.closed_by == Some(entry.record_seq) && gap.before_item_id.is_empty());
    let mut voice_note = String::new();
    let mut printed_voice_note = String::new();
    if !entry.voice_note_item_id.is_empty() {
        let id = &entry.voice_note_item_id;
        let offset = format_duration(entry.voice_note_offset_ms);
        voice_note = format!("{} 的 {offset} 处", fetch_file_name_and_id_text(reader, id).await?);
        printed_voice_note = format!("《{}》的 {offset} 处", items::fetch_item_mention(reader, id).await?.printed);
    }
    let mut papers = vec![&entry.statement_item_id];
    papers.extend(entry.filed.iter().map(|filed| &filed.item_id));
    papers.retain(|id| !id.is_empty());
    let mut statement = vec![entry.text.clone()];
    for id in papers {
        statement.push(format!("另见{}", fetch_file_name_and_id_text(reader, id).await?));
    }
    let mut row = values! {
        interrupted_at: time(entry.from_unix_ms),
        resumed_at: if never_resumed { format!("至 {} 未见恢复记录", time(entry.to_unix_ms)) } else { time(entry.to_unix_ms) },
        interruption_reason: text_or(&chinese::reword_catch_all_cause(&entry.cause_zh), text_or(&entry.text, &entry.cause)),
        voice_note: voice_note,
        reported_to: join_report_recipients(&entry.reported_to, &entry.filed),
        kept_by: entry.kept_by,
        statement: statement.join("\n"),
        by: entry.by,
        record: entry.record_seq,
    };
    if !printed_voice_note.is_empty() {
        set_printed_text(&mut row, "voice_note", printed_voice_note);
    }
    Ok(row)
}

/// An item by its file's name, and then its id.
async fn fetch_file_name_and_id_text(reader: &Reader<'_>, id: &Bytes) -> Result<String, FormError> {
    let name = items::fetch_item_cells(reader, id).await?.map(|row| format!("《{}》", row["file_name"]));
    Ok(format!("资料{} {}", name.unwrap_or_default(), hex::encode(id)))
}

fn exemption_values(entry: &Exemption) -> FieldValues {
    values! {
        exemption_reason: distinct_nonempty([chinese::reword_catch_all_cause(&entry.cause_zh).as_str(), &entry.text].into_iter()).join("："),
        legal_basis: entry.legal_basis,
        consented_by: entry.consented_by,
        consent_office: chinese::word_for_code("consented by", &entry.consent_office),
        consented_at: format_optional_time((!entry.consented_by.is_empty()).then_some(entry.consented_unix_ms)),
        reported_to: join_report_recipients(&entry.reported_to, &entry.filed),
        by: entry.by,
        entered_at: time(entry.at_unix_ms),
        record: entry.record_seq,
    }
}

fn join_report_recipients(at_once: &str, filed: &[Statement]) -> String {
    distinct_nonempty([at_once].into_iter().chain(filed.iter().map(|filed| filed.reported_to.as_str()))).join("、")
}
