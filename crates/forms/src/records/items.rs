//! A row for each item, with what its activity, device and cases say of it.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use strongroom_i18n::{Lang, chinese, naming};
use strongroom_profile::words::{DISOWNED, DISOWNED_NOTE, NAME_SEPARATORS, NOT_SHOWN, Of, VERDICT};
use strongroom_proto::ingest::MediaFacts;
use strongroom_proto::{
    activity::{Activity, ActivityReport, ShowActivityRequest},
    case::{Case, ListCaseItemsRequest, ShowCaseRequest},
    catalog::{Item, ShowItemRequest},
    convert,
    request::Request,
    search::{Hit, SearchItemsRequest},
};
use strongroom_types::MediaType;
use strongroom_types::media_facts::{Finding, Source};
use strongroom_types::{DeviceId, Reason, limits};

use super::{FormSubject, Reader};
use crate::{
    Facts, FieldValues, FormError,
    facts::{OR, PRINTED, distinct_nonempty, first_filled, set_printed_text, text_or, time, values},
    nature,
    numbers::format_duration,
};

/// Columns that a label or a register may fill. No other label comes onto a form, so none can pose as a digest or a time.
pub(crate) const LABELS: [&str; 8] =
    ["category", "matter", "record_item", "place", "recorder", "officers", "brand_model", "format"];
/// Cells that come from labels and activities, which a restriction hides.
const WITHHELD: [&str; 11] = [
    "officer",
    "officers",
    "recorder",
    "place",
    "category",
    "matter",
    "record_item",
    "labelled",
    "review_complete",
    "review_standard",
    "remark",
];
/// So many contents are named in one field.
pub(super) const CONTENTS_MAX: usize = 5;
/// Longer words for a kind of activity are a clause of the regulation, and not a name.
const KIND_CHARS_MAX: usize = 12;

/// A request's items, numbered as their copies are: recordings first, and by corrected time.
pub(crate) async fn fetch_request_facts(reader: &mut Reader<'_>, request: &Request) -> Result<Facts, FormError> {
    let (mut hits, gone) = fetch_hits_and_gone_ids(reader, &request.item_ids).await?;
    add_cases_of_hidden_items(reader, &mut hits).await?;
    let unit = hits.first().and_then(|hit| hit.item.as_ref()).map_or(&request.unit_id, |item| &item.unit_id);
    let mut facts = reader.new_facts_for_unit(unit, &request.request_id).await?;
    let department = if unit.is_empty() { "不明".to_owned() } else { reader.unit_name(unit) };
    let mut reviewed = None;
    if let [case] = common_cases(&hits)[..] {
        let shown = reader.call_if_visible(ShowCaseRequest { case_id: case.to_owned() }).await?;
        reviewed = shown.and_then(|shown| shown.case);
        facts.values = values! { case_no: case, case_title: reviewed.clone().unwrap_or_default().title };
    }
    if is_case_withheld(&hits) {
        facts.values = values! { case_no: NOT_SHOWN, case_title: NOT_SHOWN };
    }
    facts.values.insert("department".to_owned(), department);
    facts.rows = build_item_rows(reader, hits, reviewed.as_ref()).await?;
    for id in gone {
        let seq = values! { seq: facts.rows.len() + 1 };
        facts.rows.push(row_for_gone_item(&id).into_iter().chain(seq).collect());
    }
    Ok(facts)
}

pub(crate) async fn fetch_case_facts(reader: &mut Reader<'_>, id: &str) -> Result<Facts, FormError> {
    let case = convert::require_field("case", reader.call(ShowCaseRequest { case_id: id.to_owned() }).await?.case)?;
    let mut facts = reader.new_facts_for_unit(&case.unit_id, &case.case_id).await?;
    let mut bound =
        reader.list_all(ListCaseItemsRequest { case_id: case.case_id.clone(), ..Default::default() }).await?;
    bound.retain(|binding| binding.correction_id.is_empty());
    let ids: Vec<_> =
        bound.iter().filter(|binding| binding.gone.is_empty()).map(|binding| binding.item_id.clone()).collect();
    if ids.len() < bound.len() {
        facts.notes.push(format!("本案另有 {} 件资料已依规销毁或移出，未列入。", bound.len() - ids.len()));
    }
    facts.values = values! { case_no: case.case_id, case_title: case.title };
    facts.rows =
        build_item_rows(reader, keep_only_recordings(fetch_hits_and_gone_ids(reader, &ids).await?.0), Some(&case))
            .await?;
    for binding in bound.iter().filter(|binding| !binding.proposed_correction_id.is_empty()) {
        let item = hex::encode(&binding.item_id);
        let correction = &binding.proposed_correction_id;
        if let Some(row) = facts.rows.iter().find(|row| row["item"] == item) {
            facts.notes.push(format!("序号 {} 的案件关联已提出更正（{correction}），尚未生效。", row["seq"]));
        }
    }
    Ok(facts)
}

pub(crate) async fn fetch_unit_facts(reader: &mut Reader<'_>, about: &FormSubject) -> Result<Facts, FormError> {
    let mut facts = reader.new_facts_for_unit(&about.subject, &about.form_number()).await?;
    let (from_unix_ms, to_unix_ms) = about.period_bounds_ms();
    let asked = SearchItemsRequest { unit_id: facts.unit.clone(), from_unix_ms, to_unix_ms, ..Default::default() };
    facts.values = values! { department: reader.unit_name(&facts.unit), period: about.describe_period() };
    let mut hits = keep_only_recordings(reader.list_all(asked).await?);
    hits.retain(|hit| !hit.item.iter().flat_map(|item| &item.media).any(|media| media.companion));
    // Its disposal stands until two people release it, and nobody can label it before that.
    let returned = hits.extract_if(.., |hit| hit.item.as_ref().is_some_and(is_quarantined_after_disposal)).count();
    if returned > 0 {
        facts.notes.push(format!("另有 {returned} 件资料销毁后再次出现，正在隔离，未列入。"));
    }
    facts.rows = build_item_rows(reader, hits, None).await?;
    // In the archive, a file name does not count as what a recording shows (R-000-20).
    for row in &mut facts.rows {
        row.insert("content".to_owned(), row["labelled"].clone());
        row.remove(&format!("{PRINTED}content"));
        // Nobody here recorded what was taken over, so nobody can be asked for what the old system left out.
        if !row["taken_over"].is_empty() {
            row.insert(format!("{OR}content"), format!("原系统未记载（文件 {}）", row["file_name"]));
            row.insert(format!("{OR}officer"), text_or(&row["recorder"], "原系统未记载").to_owned());
        }
    }
    Ok(facts)
}

fn is_quarantined_after_disposal(item: &Item) -> bool {
    item.quarantined
        && item.findings.iter().any(|it| ["DISPOSED_BEFORE", "ERASED_BEFORE_RESTORE"].contains(&it.as_str()))
}

/// The label that keeps a verdict such as `review.complete` for one case. It names the record of the case's opening, since a
/// case's number can be corrected, and can be too long for a label.
#[must_use]
pub fn verdict_label_name_for_case(name: &str, case: &Case) -> String {
    format!("{name}#{}", case.record_seq)
}

/// Not a scanned paper, and not derived.
pub(crate) fn is_recording(row: &FieldValues) -> bool {
    first_filled(row, &["device"]) != DeviceId::DESK
}

/// The contents of the items, in one field.
pub(crate) fn summarise_contents(contents: &[&str], item_count: usize) -> String {
    let more = if contents.len() > CONTENTS_MAX { "等" } else { "" };
    format!("{}{more}（共 {item_count} 件）", contents[..contents.len().min(CONTENTS_MAX)].join("；"))
}

/// An item's content for programs: its label, or else its file name, or else its id.
pub(super) fn content_text(item: &Item) -> String {
    let made = nature::derived_product_name(&item.derivation_method).map(|name| format!("（{name}）"));
    text_or(text_or(content_label(item), &item.file_name), &hex::encode(&item.item_id)).to_owned()
        + &made.unwrap_or_default()
}

/// An item's title on paper. One whose words are hidden has its id, by which those who may see them find it.
pub(super) fn printed_title(item: &Item, about: &Hit) -> String {
    if item.file_name.is_empty() {
        return hex::encode(&item.item_id);
    }
    // A search tells only the beginning of a long label.
    let is_cut = about.matter.ends_with('…');
    let matter = if is_cut { text_or(content_label(item), &about.matter) } else { &about.matter };
    naming::item_title(Lang::Zh, item, &Hit { party: about.party.clone(), matter: matter.to_owned(), ..Hit::default() })
}

/// None if the item is gone, or belongs to another unit.
pub(super) async fn find_hit(reader: &Reader<'_>, id: &Bytes) -> Result<Option<Hit>, FormError> {
    match fetch_hits_and_gone_ids(reader, std::slice::from_ref(id)).await {
        Err(FormError::Client(error))
            if error.is_refused_for(Reason::OutsideUnit) || error.is_refused_for(Reason::NotFound) =>
        {
            Ok(None)
        }
        found => Ok(found?.0.pop()),
    }
}

/// The cells of one item that is [`find_hit`], without those of its activity.
pub(super) async fn fetch_item_cells(reader: &Reader<'_>, id: &Bytes) -> Result<Option<FieldValues>, FormError> {
    Ok(find_hit(reader, id).await?.and_then(|hit| Some(build_item_row(reader, &hit, hit.item.as_ref()?))))
}

/// An item inside a sentence.
pub(super) struct Mention {
    /// Its content and start.
    pub(super) text: String,
    /// Its name.
    pub(super) printed: String,
}

/// An item that is not found goes by its id.
pub(super) async fn fetch_item_mention(reader: &Reader<'_>, id: &Bytes) -> Result<Mention, FormError> {
    let Some(row) = fetch_item_cells(reader, id).await? else {
        return Ok(Mention { text: hex::encode(id), printed: hex::encode(id) });
    };
    let text = format!("{}（{:.16}）", row["content"], row["rec_start"]);
    let printed = if row["file_name"].is_empty() { text.clone() } else { row["name"].clone() };
    Ok(Mention { text, printed })
}

fn content_label(item: &Item) -> &str {
    first_filled(&item.labels, &["content", "inspect_content"])
}

/// An activity does not say which of its officers held the camera. The custodian's register does, or a label.
fn describe_recorder(item: &Item, officers: &[&str]) -> String {
    let only = if let [only] = officers { *only } else { "" };
    let by = text_or(&item.recorded_by, only);
    let is_disowned = !by.is_empty() && !first_filled(&item.labels, &[DISOWNED]).is_empty();
    let by = if is_disowned { format!("{by}{DISOWNED_NOTE}") } else { by.to_owned() };
    let by = match first_filled(&item.labels, &[strongroom_types::takeover::OFFICER]) {
        claimed if by.is_empty() && !claimed.is_empty() => format!("{claimed}（据原系统记载）"),
        _ => by,
    };
    // Any recorder can set the label, so it must not hide what the register says.
    match first_filled(&item.labels, &["recorder"]) {
        "" => by,
        labelled if by.is_empty() || labelled == by => labelled.to_owned(),
        labelled => format!("{labelled}（据标注；登记为{by}）"),
    }
}

/// A receipt goes on naming the camera of the seal, so a paper must explain why it names another.
fn describe_device_number(item: &Item) -> String {
    match item.sealed_device_id.as_str() {
        "" => item.device_id.clone(),
        sealed => format!("{}（经更正，封存时记为 {sealed}）", item.device_id),
    }
}

/// Where a start came from, unless that is the device's own clock.
pub(super) fn start_time_source_note(item: &Item) -> &'static str {
    let has = |finding: Finding| item.findings.iter().any(|found| found == finding.name());
    match item.media.as_ref().and_then(MediaFacts::start_source) {
        Some(Source::Correction) => "（经更正）",
        Some(Source::FileSystem) => "（据文件时间）",
        Some(Source::Typed) if has(Finding::TakenOver) => "（据原系统记载，证明自接管时起）",
        _ if has(Finding::TakenOver) => "（接管自原系统，证明自接管时起）",
        Some(Source::Typed) => "（人工填写）",
        _ if has(Finding::ClockFault) => "（设备时钟有误）",
        _ if has(Finding::FirstChapterTime) => "（系首段的时间）",
        _ if has(Finding::ZoneAssumed) => "（时区系推定）",
        _ if has(Finding::TimesDisagree) => "（时间来源不一致）",
        _ => "",
    }
}

/// 记录保存情况. An interruption is told although it is explained.
fn preservation_text(report: &ActivityReport) -> String {
    let state = chinese::word_for_code("preserved", text_or(&report.preservation_detail, &report.preservation));
    let told = |words: &str, is_unknown: bool| {
        let gaps = report.gaps.iter().filter(|gap| gap.unknown == is_unknown);
        let gaps_ms: i64 = gaps.clone().map(|gap| gap.to_unix_ms.saturating_sub(gap.from_unix_ms)).sum();
        match gaps.count() {
            0 => String::new(),
            count => format!("（{words} {count} 处，共 {}）", format_duration(gaps_ms.unsigned_abs())),
        }
    };
    state + &told("间断", false) + &told("是否有录像不明", true)
}

/// The row of an item that was disposed of or removed since its request. Nothing that described it is left.
fn row_for_gone_item(id: &[u8]) -> FieldValues {
    let cells = "file_name format size device_no sha256 sealed_at rec_start rec_end start end duration officers recorder \
                 place brand_model category matter record_item department class review_complete review_standard";
    let mut row: FieldValues = cells.split_whitespace().map(|name| (name.to_owned(), "—".to_owned())).collect();
    let fate = chinese::word_for_code("preserved", "gone");
    row.extend(values! { item: hex::encode(id), gone: "yes", nature: fate, content: fate, preservation_status: fate });
    row
}

/// A search does not name the cases of an item whose words are hidden. The lists of the other items' cases have it.
async fn add_cases_of_hidden_items(reader: &Reader<'_>, hits: &mut [Hit]) -> Result<(), FormError> {
    let is_hidden = |hit: &Hit| hit.item.as_ref().is_some_and(has_hidden_words);
    if !hits.iter().any(is_hidden) {
        return Ok(());
    }
    let cases: BTreeSet<_> = hits.iter().flat_map(|hit| hit.case_ids.clone()).collect();
    for case_id in cases {
        if reader.call_if_visible(ShowCaseRequest { case_id: case_id.clone() }).await?.is_none() {
            continue;
        }
        let mut bound =
            reader.list_all(ListCaseItemsRequest { case_id: case_id.clone(), ..Default::default() }).await?;
        bound.retain(|binding| binding.correction_id.is_empty());
        for hit in hits.iter_mut().filter(|hit| is_hidden(hit)) {
            if hit.item.iter().any(|item| bound.iter().any(|binding| binding.item_id == item.item_id)) {
                hit.case_ids.push(case_id.clone());
            }
        }
    }
    Ok(())
}

/// Whether the items may have a case that the caller cannot learn, because none of them shows its cases.
fn is_case_withheld(hits: &[Hit]) -> bool {
    let items = || hits.iter().filter_map(|hit| hit.item.as_ref());
    items().any(has_hidden_words)
        && items().all(|item| has_hidden_words(item) || item.device_id == DeviceId::DESK)
        && hits.iter().all(|hit| hit.case_ids.is_empty())
}

/// A case that has only some of the recordings is none of the receiver's business. Scans and derived items need not be bound.
fn common_cases(hits: &[Hit]) -> Vec<&str> {
    let goes_along =
        |hit: &Hit| hit.case_ids.is_empty() && hit.item.as_ref().is_some_and(|item| item.device_id == DeviceId::DESK);
    let mut cases = distinct_nonempty(hits.iter().flat_map(|hit| &hit.case_ids).map(String::as_str));
    cases.retain(|case| hits.iter().all(|hit| goes_along(hit) || hit.case_ids.iter().any(|of| of == case)));
    cases
}

fn keep_only_recordings(mut hits: Vec<Hit>) -> Vec<Hit> {
    hits.retain(|hit| hit.item.as_ref().is_some_and(|item| item.device_id != DeviceId::DESK));
    hits
}

/// A search tells more of an item than the catalogue: its cases, officers and corrected time. Those that are gone come second.
async fn fetch_hits_and_gone_ids(reader: &Reader<'_>, ids: &[Bytes]) -> Result<(Vec<Hit>, Vec<Bytes>), FormError> {
    let mut hits = Vec::new();
    let mut gone = Vec::new();
    for id in ids {
        hits.push(match reader.client.fetch_search_hit(id).await? {
            Some(hit) => hit,
            None => {
                let item = match reader.call(ShowItemRequest { item_id: id.clone() }).await {
                    Err(error) if error.is_refused_for(Reason::Disposed) || error.is_refused_for(Reason::Removed) => {
                        None
                    }
                    shown => Some(convert::require_field("item", shown?.item)?),
                };
                let Some(item) = item.filter(|item| item.removed.is_none()) else {
                    gone.push(id.clone());
                    continue;
                };
                naming::build_search_hit(item, &[])
            }
        });
    }
    Ok((hits, gone))
}

async fn build_item_rows(
    reader: &Reader<'_>,
    mut hits: Vec<Hit>,
    case: Option<&Case>,
) -> Result<Vec<FieldValues>, FormError> {
    hits.sort_by_key(|hit| {
        (hit.item.as_ref().is_some_and(|item| item.device_id == DeviceId::DESK), hit.started_unix_ms)
    });
    let mut rows = Vec::new();
    let mut reports = BTreeMap::new();
    for mut hit in hits {
        let item = convert::require_field("item", hit.item.take())?;
        for activity_id in &item.activity_ids {
            if !reports.contains_key(activity_id) {
                let shown = reader.call_if_visible(ShowActivityRequest { activity_id: activity_id.clone() }).await?;
                reports.insert(activity_id.clone(), shown.and_then(|shown| shown.report));
            }
        }
        let mut row = build_item_row(reader, &hit, &item);
        let original = match item.derived_from_item_id.clone() {
            item_id if item_id.is_empty() => None,
            item_id => reader.call_if_visible(ShowItemRequest { item_id }).await?.and_then(|shown| shown.item),
        };
        row.extend(nature::nature_cells(&item, original.as_ref()));
        let of_activity = item.activity_ids.iter().find_map(|id| activity_cells(reader, &item, reports[id].as_ref()?));
        row.extend(of_activity.into_iter().flatten().filter(|(_, text)| !text.is_empty()));
        for name in LABELS {
            // The annex asks that the list says what the label says; elsewhere the registers know better.
            let Some(label) = item.labels.get(name).filter(|label| !label.trim().is_empty()) else { continue };
            if name == "record_item" || is_empty_or_cut_from(first_filled(&row, &[name]), label) {
                row.insert(name.to_owned(), label.clone());
            }
        }
        // Without its party, a film that has no content would be called unlabelled beside its own matter.
        if hit.matter.is_empty() {
            let matter = first_filled(&row, &["matter", "record_item"]).to_owned();
            row.insert("title_without_party".to_owned(), printed_title(&item, &Hit { matter, ..Hit::default() }));
        }
        for (name, column) in [("complete", "review_complete"), ("standard", "review_standard"), ("remark", "remark")] {
            let verdict =
                case.and_then(|case| item.labels.get(&verdict_label_name_for_case(&format!("{VERDICT}{name}"), case)));
            row.extend(verdict.map(|verdict| (column.to_owned(), verdict.clone())));
        }
        if item.loss.is_some() {
            row.insert("preservation_status".to_owned(), "已灭失或损毁，无法完整读取".to_owned());
        }
        row.insert("seq".to_owned(), (rows.len() + 1).to_string());
        rows.push(row);
    }
    Ok(rows)
}

/// A search gives only the beginning of a long text. A shorter value is whole, even if a label begins with it.
fn is_empty_or_cut_from(known: &str, label: &str) -> bool {
    let beginning = known.strip_suffix('…').unwrap_or(known);
    let was_cut = beginning.chars().count() == limits::CARD_LINE_CHARS_MAX;
    known.is_empty() || (was_cut && label.trim_ascii().starts_with(beginning))
}

fn build_item_row(reader: &Reader<'_>, hit: &Hit, item: &Item) -> FieldValues {
    let length_ms = item.recorded_end_unix_ms.saturating_sub(item.recorded_start_unix_ms);
    let mark = if time(hit.started_unix_ms) == time(item.recorded_start_unix_ms) { "" } else { "（推算）" };
    let [mut start, mut end] = [0, length_ms].map(|ms| time(hit.started_unix_ms.saturating_add(ms)) + mark);
    let duration = match u64::try_from(length_ms) {
        Ok(ms @ 1..) => format_duration(ms),
        _ if matches!(item.media_type(), Some(MediaType::Photo | MediaType::Document)) => "—".to_owned(),
        _ => {
            "不明".clone_into(&mut end);
            end.clone()
        }
    };
    let has = |finding: Finding| item.findings.iter().any(|found| found == finding.name());
    let media = item.media.clone().unwrap_or_default();
    start.push_str(start_time_source_note(item));
    end.push_str(if length_ms > 0 { start_time_source_note(item) } else { "" });
    let duration = duration
        + if media.length_source() == Some(Source::Correction) {
            "（经更正）"
        } else if has(Finding::Unfinished) {
            "（文件未写完）"
        } else {
            ""
        };
    let id = hex::encode(&item.item_id);
    let is_desk = item.device_id == DeviceId::DESK;
    let ending = item.file_name.rsplit_once('.').map_or("", |(_, ending)| ending);
    let ending = if has(Finding::TypesDisagree) { text_or(&media.container, ending) } else { ending };
    let recorder = describe_recorder(item, &possible_recorders(item, hit));
    // Without an activity, only the register says who was there.
    let is_by_register = item.activity_ids.is_empty() && hit.officers == [item.recorded_by.as_str()];
    let officers = if is_by_register { recorder.clone() } else { hit.officers.join("、") };
    let mut row = values! {
        item: id,
        file_name: text_or(&item.file_name, &id),
        format: text_or(&text_or(ending, &media.container).to_uppercase(), "未注明"),
        media_type: item.media_type,
        method: item.derivation_method,
        size: item.size_bytes,
        sha256: hex::encode(&item.sha256),
        sealed_at: time(item.sealed_at_unix_ms),
        class: describe_classes(item),
        is_classified: if ["", "open"].contains(&item.class.as_str()) { "" } else { "yes" },
        department: reader.unit_name(&item.unit_id),
        device: item.device_id,
        unit: item.unit_id,
        device_no: if is_desk { "—".to_owned() } else { describe_device_number(item) },
        brand_model: item.device_model,
        rec_start: start,
        rec_end: end,
        start: start,
        end: end,
        duration: duration,
        officer: officers,
        officers: officers,
        recorder: recorder,
        place: hit.place,
        content: content_text(item),
        title_without_party: printed_title(item, &Hit { matter: hit.matter.clone(), ..Hit::default() }),
        name: naming::item_display_name(Lang::Zh, item, hit),
        labelled: content_label(item),
        taken_over: if has(Finding::TakenOver) { "yes" } else { "" },
        preservation_status: "已入库，未核对连续性",
    };
    set_printed_text(&mut row, "content", printed_title(item, hit));
    row.extend(matter_cells(item, hit));
    if has_hidden_words(item) {
        mark_withheld_cells(&mut row);
    }
    row
}

/// The officers that a search names. Without an activity they come from labels, and do not contradict the label `recorder`.
fn possible_recorders<'a>(item: &Item, hit: &'a Hit) -> Vec<&'a str> {
    if item.activity_ids.is_empty() && !first_filled(&item.labels, &["recorder"]).is_empty() {
        return Vec::new();
    }
    distinct_nonempty(hit.officers.iter().flat_map(|names| names.split(NAME_SEPARATORS)).map(str::trim))
}

/// What is withheld counts as recorded. Otherwise it would be called unregistered, or take a value that is typed for the others.
fn mark_withheld_cells(row: &mut FieldValues) {
    for name in WITHHELD {
        if first_filled(row, &[name]).is_empty() {
            row.insert(name.to_owned(), NOT_SHOWN.to_owned());
        }
    }
}

/// Whether the caller may not read the item's name and labels.
fn has_hidden_words(item: &Item) -> bool {
    naming::is_name_hidden(item) && item.labels.is_empty()
}

/// 执法事项 where no activity says it. A search's `matter` is what the recording shows, which is something else. It is only
/// named in the default wording, so that a package can still be made and the matter can be typed.
fn matter_cells(item: &Item, hit: &Hit) -> FieldValues {
    let mut cells = values! { matter: first_filled(&item.labels, &["matter"]) };
    if !hit.matter.is_empty() {
        cells.insert(format!("{OR}matter"), format!("未登记（摄录内容：{}）", hit.matter));
    }
    cells
}

/// None if the item does not count as a recording of the activity, or its words are not the caller's to see.
fn activity_cells(reader: &Reader<'_>, item: &Item, report: &ActivityReport) -> Option<FieldValues> {
    let activity = report.activity.as_ref()?;
    if item.file_name.is_empty() {
        return None;
    }
    let placed = report.items.iter().find(|placed| placed.item_id == item.item_id && placed.counts)?;
    let phase = placed.phase.and_then(|phase| activity.phases.get(usize::try_from(phase).ok()?.checked_sub(1)?));
    let names: Vec<_> = activity.officers.iter().map(|officer| officer.name.as_str()).collect();
    let kind = reader.word_for_code(Of::Activity, &activity.kind);
    Some(values! {
        officer: officer_names_with_certificates(activity),
        officers: names.join("、"),
        recorder: describe_recorder(item, &names),
        place: text_or(phase.map_or("", |phase| phase.place.as_str()), &activity.place),
        matter: activity.matter,
        record_item: phase.map_or_else(|| recorded_matter_text(&kind, item).to_owned(), |phase| phase.name.clone()),
        preservation_status: preservation_text(report),
    })
}

/// 记录事项 of a recording that has no phase. A clause lists several things, and does not say which of them this one shows.
fn recorded_matter_text<'a>(kind: &'a str, item: &'a Item) -> &'a str {
    let is_clause = kind.chars().count() > KIND_CHARS_MAX || kind.contains(['，', ',', '、']);
    if is_clause { text_or(content_label(item), kind) } else { kind }
}

/// All of an item's classes. `open` is never in the list.
fn describe_classes(item: &Item) -> String {
    let all = if item.classes.is_empty() { item.class.clone() } else { item.classes.join(" ") };
    chinese::word_for_code("class", &all)
}

/// Names, each with the number of the certificate.
pub(super) fn officer_names_with_certificates(activity: &Activity) -> String {
    let each = activity.officers.iter().map(|officer| format!("{}（{}）", officer.name, officer.certificate));
    each.collect::<Vec<_>>().join("、")
}

#[cfg(test)]
mod tests {
    use super::{DeviceId, Hit, Item, common_cases, describe_recorder};

    fn hit(device: &str, case: Option<&str>) -> Hit {
        let item = Some(Item { device_id: device.to_owned(), ..Item::default() });
        Hit { item, case_ids: case.into_iter().map(str::to_owned).collect(), ..Hit::default() }
    }

    #[test]
    fn who_held_the_camera_is_not_guessed() {
        let labelled = Item { labels: [("recorder".to_owned(), "李娜".to_owned())].into(), ..Item::default() };
        let held = Item { recorded_by: "王强".to_owned(), ..Item::default() };
        assert_eq!(
            [labelled, held, Item::default()].map(|item| describe_recorder(&item, &["王强", "李娜"])),
            ["李娜", "王强", ""]
        );
        assert_eq!(describe_recorder(&Item::default(), &["王强"]), "王强");
        let labels = [("recorder".to_owned(), "李娜".to_owned())].into();
        let both = Item { labels, recorded_by: "王强".to_owned(), ..Item::default() };
        assert_eq!(describe_recorder(&both, &[]), "李娜（据标注；登记为王强）");
    }

    #[test]
    fn what_a_film_shows_does_not_pass_for_its_matter() {
        let about = Hit { matter: "测量面积".to_owned(), ..Hit::default() };
        let labelled = Item { labels: [("matter".to_owned(), "非法占地".to_owned())].into(), ..Item::default() };
        assert_eq!(super::matter_cells(&labelled, &about)["matter"], "非法占地");
        let unlabelled = super::matter_cells(&Item::default(), &about);
        assert_eq!(unlabelled["matter"], "");
        assert_eq!(unlabelled["or:matter"], "未登记（摄录内容：测量面积）");
        assert!(!super::matter_cells(&Item::default(), &Hit::default()).contains_key("or:matter"));
    }

    #[test]
    fn a_label_completes_a_cut_value_and_replaces_no_whole_one() {
        assert!(!super::is_empty_or_cut_from("X1", "X10"));
        assert!(!super::is_empty_or_cut_from("张三", "张三丰"));
        assert!(super::is_empty_or_cut_from("", "X10"));
        let beginning = "路".repeat(super::limits::CARD_LINE_CHARS_MAX);
        assert!(super::is_empty_or_cut_from(&format!("{beginning}…"), &format!("{beginning}口")));
        assert!(!super::is_empty_or_cut_from(&format!("{beginning}…"), "别处"));
    }

    #[test]
    fn a_label_of_officers_is_neither_one_recorder_nor_a_register() {
        let about = Hit { officers: vec!["王甲、李乙".to_owned()], ..Hit::default() };
        let labelled = Item { labels: [("recorder".to_owned(), "王甲".to_owned())].into(), ..Item::default() };
        let recorder = |item: Item| describe_recorder(&item, &super::possible_recorders(&item, &about));
        assert_eq!([labelled, Item::default()].map(recorder), ["王甲", ""]);
    }

    #[test]
    fn a_form_shows_every_class() {
        let class = "state-secret".to_owned();
        let both = Item { classes: vec![class.clone(), "personal-privacy".to_owned()], ..Item::default() };
        assert_eq!(
            [both, Item { class, ..Item::default() }].map(|item| super::describe_classes(&item)),
            ["国家秘密、个人隐私", "国家秘密"]
        );
    }

    #[test]
    fn a_form_names_only_a_case_that_has_all_its_recordings() {
        assert!(common_cases(&[hit("cam", Some("A")), hit("cam", None)]).is_empty());
        assert_eq!(common_cases(&[hit("cam", Some("A")), hit(DeviceId::DESK, None)]), ["A"]);
    }

    #[test]
    fn a_corrected_camera_is_printed_with_the_one_that_the_receipt_names() {
        let item = Item { device_id: "A1001".to_owned(), ..Item::default() };
        assert_eq!(super::describe_device_number(&item), "A1001");
        let corrected = Item { sealed_device_id: "A1002".to_owned(), ..item };
        assert_eq!(super::describe_device_number(&corrected), "A1001（经更正，封存时记为 A1002）");
    }
}
