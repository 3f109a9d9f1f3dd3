//! A batch of disposal, and a hold that forbids one.

use strongroom_i18n::{Lang, chinese, naming, staying};
use strongroom_profile::words::Of;
use strongroom_proto::typed;
use strongroom_proto::{
    catalog::Item,
    convert,
    disposal::{Disposal, DisposalItem, DisposalPart, DisposalState, ShowDisposalRequest, Staying, Step},
    hold::{Hold, HoldState, Query, ShowHoldRequest},
    search::Hit,
};
use strongroom_types::states::{DisposalFate, ErasureState};
use strongroom_types::{DeviceId, MediumFate, NodeId};

use super::{FormSubject, Reader, items};
use crate::{
    Facts, FieldValues, FormError,
    facts::{
        PRINTED, distinct_nonempty, first_filled, format_optional_time, format_period_end, set_printed_text, time,
        values,
    },
    numbers::format_duration,
};

const FREE: &str = "无暂缓销毁，无案件要求继续保存";
const EXTENDED: &str = "提出后保存期限已延长，期满前不得销毁";
/// The notes share a page with the signatures, so they name only so many items that stay.
const STAYING_NAMED_MAX: usize = 8;

pub(crate) async fn fetch_disposal_facts(reader: &mut Reader<'_>, id: &str) -> Result<Facts, FormError> {
    let shown = reader.call(ShowDisposalRequest { disposal_id: id.to_owned() }).await?;
    let batch = convert::require_field("disposal", shown.disposal)?;
    let mut facts =
        reader.new_facts_for_unit(batch.units.first().map_or("", String::as_str), &batch.disposal_id).await?;
    facts.values = batch_values(&batch, &shown.parts);
    if shown.parts_are_of_series && batch.state() == DisposalState::Closed {
        facts.notes.push(format!("磁盘和副本的数量为销毁清册 {} 各批次的合计。", batch.series_id));
    }
    if let Some(staying) = &shown.staying {
        facts.notes.extend(notes_on_items_staying(reader, staying).await?);
    }
    if batch.batch_count > 0 {
        let amount = format!(
            "资料 {} 件，分列下列 {} 个批次；清单摘要 {}",
            batch.item_count,
            batch.batch_count,
            hex::encode(&batch.list_sha256)
        );
        facts.values.extend(values! { amount: amount });
        if batch.state() == DisposalState::Closed {
            let erased = format!("见各批次的销毁证明{}", lost_media_lines(&shown.parts));
            facts.values.remove(&format!("{PRINTED}erased"));
            facts
                .values
                .extend(values! { erased: erased, certificate: "每个批次一份，可用 strongroom verify 离线核验" });
        }
    }
    for member in &shown.batches {
        let mut row = values! {
            item: format!("批次 {}，{} 件", member.disposal_id, member.item_count),
            department: member.units.iter().map(|unit| reader.unit_name(unit)).collect::<Vec<_>>().join("、"),
            basis: member.basis,
        };
        let told = batch_values(member, &[]);
        row.extend(told.get("result").or_else(|| told.get("state")).map(|fate| ("fate".to_owned(), fate.clone())));
        facts.rows.push(row);
    }
    for listed in shown.items {
        let is_disposed = listed.fate() == Some(DisposalFate::Disposed);
        let length_ms =
            listed.recorded_start_unix_ms.zip(listed.recorded_end_unix_ms).map(|(start, end)| end.abs_diff(start));
        let mut row = values! {
            item: hex::encode(&listed.item_id),
            department: reader.unit_name(&listed.unit_id),
            basis: listed.basis,
            fate: chinese::word_for_code("fate", &listed.fate),
            device_no: device_id_unless_desk(&listed.device_id),
            content: if is_disposed { "已随资料销毁" } else { "" },
            recorded_at: format_optional_time(listed.recorded_start_unix_ms),
            duration: length_ms.filter(|ms| *ms > 0).map(format_duration).unwrap_or_default(),
            sha256: hex::encode(&listed.sha256),
            free: format!("执行时{FREE}"),
        };
        if let Some(until) = listed.floor_until_unix_ms {
            let [due, printed] =
                [time(until), format_period_end(until)].map(|until| format!("执行前已到期（最低保存至 {until}）"));
            row.insert("due".to_owned(), due);
            set_printed_text(&mut row, "due", printed);
        }
        if !is_disposed {
            let found = items::find_hit(reader, &listed.item_id).await?;
            let kept = found.as_ref().and_then(|hit| Some(stored_item_values(hit.item.as_ref()?, hit, &batch)));
            row.extend(kept.unwrap_or_else(|| values! { free: "无法核查" }));
            prefix_classes_and_restrictions(&mut row, &listed);
        }
        if let Some(verdict) = &listed.kept
            && names_no_cause(&row["free"])
        {
            let why = Lang::Zh.render(&typed::message_from_wire(&verdict.message, verdict.message_typed.as_ref()));
            row.insert("free".to_owned(), format!("不得销毁，执行时将移出批次：{why}"));
        }
        if let Some(by) = listed.rectify_by_unix_ms {
            row.entry("free".to_owned())
                .or_default()
                .push_str(&format!("\n抽查发现的问题尚未整改（期限 {}）", format_period_end(by)));
        }
        if let Some(verdict) = listed.dropped {
            row.insert(
                "free".to_owned(),
                format!(
                    "已移出批次：{}",
                    Lang::Zh.render(&typed::message_from_wire(&verdict.message, verdict.message_typed.as_ref()))
                ),
            );
        }
        facts.rows.push(row);
    }
    Ok(facts)
}

pub(crate) async fn fetch_hold_facts(reader: &mut Reader<'_>, about: &FormSubject) -> Result<Facts, FormError> {
    let hold = convert::require_field(
        "hold",
        reader.call(ShowHoldRequest { hold_id: about.subject.clone(), with_coverage: true }).await?.hold,
    )?;
    let mut facts = reader.new_facts_for_unit(about.unit.as_deref().unwrap_or_default(), &hold.hold_id).await?;
    facts.values = values! {
        hold: hold.hold_id,
        authority: hold.authority,
        document: hold.document,
        reason: hold.reason,
        scope: describe_hold_scope(reader, &hold),
        placed_by: hold.placed_by,
        placed_at: time(hold.placed_at_unix_ms),
        record: hold.record_seq,
    };
    facts.values.extend(match hold.state() == HoldState::Released {
        true => values! {
            released_at: format_optional_time(hold.release_steps.last().map(|step| step.taken_at_unix_ms)),
            released_by: distinct_nonempty(hold.release_steps.iter().map(|step| step.principal_id.as_str())).join("、"),
            release_reason: hold.release_reason,
        },
        false => values! { release_document: "—" },
    });
    add_later_letters(&mut facts.values, &hold);
    Ok(facts)
}

/// The scope is that of the whole hold, so the paper must name every letter and person that it rests on.
fn add_later_letters(values: &mut FieldValues, hold: &Hold) {
    let Some(coverage) = &hold.coverage else { return };
    let later = coverage.widenings.iter().map(|one| one.document.as_str());
    let letters = distinct_nonempty([hold.document.as_str()].into_iter().chain(later)).join("、");
    if hold.document.is_empty() {
        // An empty cell would say that there is no letter.
        values.insert("document".to_owned(), letters);
    } else {
        set_printed_text(values, "document", letters);
    }
    let mut reasons = vec![hold.reason.clone()];
    for one in &coverage.widenings {
        let who = distinct_nonempty([one.document.as_str(), one.placed_by.as_str()].into_iter()).join("，");
        let at = time(one.placed_at_unix_ms);
        reasons.push(format!("追加：{}（{who}，{at}，存证条目 {}）", one.reason, one.record_seq));
    }
    if coverage.widenings_cut {
        reasons.push("此后可能另有追加，未能查全。".to_owned());
    }
    set_printed_text(values, "reason", reasons.join("\n"));
}

async fn notes_on_items_staying(reader: &Reader<'_>, all: &Staying) -> Result<Vec<String>, FormError> {
    let mut notes = Vec::from_iter(staying::summary(all).map(|told| format!("制表时，{}", Lang::Zh.render(&told))));
    for one in all.items.iter().take(STAYING_NAMED_MAX) {
        let why = Lang::Zh.render(&typed::message_from_wire(&one.why, one.why_typed.as_ref()).shortened(40));
        let name =
            items::fetch_item_cells(reader, &one.item_id).await?.map(|row| row["content"].clone()).unwrap_or_default();
        notes.push(format!(
            "{name} {}（{}）：{why}。",
            hex::encode(&one.item_id),
            chinese::word_for_code("shares", &one.tie)
        ));
    }
    notes.extend((all.items.len() > STAYING_NAMED_MAX).then(|| "其余见系统中本批次的页面。".to_owned()));
    Ok(notes)
}

fn batch_values(batch: &Disposal, parts: &[DisposalPart]) -> FieldValues {
    let step = |step: &Step| format!("{}，{}，存证条目 {}", step.principal, time(step.at_unix_ms), step.record_seq);
    let taken = |taken: Option<&Step>| taken.map(step).unwrap_or_default();
    let state = batch.state_word().to_owned();
    let mut values = values! {
        batch: batch.disposal_id,
        state: chinese::word_for_code("state", &state),
        amount: format!("下列资料 {} 件", batch.item_count),
        basis: batch.basis,
        proposed: taken(batch.proposal.as_ref()),
        not_before: time(batch.not_before_unix_ms),
        legal_approved: taken(batch.approvals.first()),
        head_approved: taken(batch.approvals.get(1)),
    };
    let Some(done) = &batch.execution else { return values };
    values.extend(values! {
        executed: taken(done.step.as_ref()),
        supervisors: done.supervisors.join("、"),
        result: format!("销毁 {} 件，移出 {} 件", done.disposed_count, done.dropped_count),
    });
    if batch.state() == DisposalState::Closed {
        values.extend(erasure_values(parts));
        values.extend(values! {
            signed: done.signatures.iter().map(step).collect::<Vec<_>>().join("\n"),
            certificate: format!("{}.certificate，可用 strongroom verify 离线核验", batch.disposal_id),
        });
    }
    values
}

/// The field 清除情况. It names each disk or replica that did not erase, as the electronic certificate does.
fn erasure_values(parts: &[DisposalPart]) -> FieldValues {
    let [disks, replicas, lost] = [ErasureState::Erased, ErasureState::KeysGone, ErasureState::Lost]
        .map(|state| parts.iter().filter(|part| part.state() == Some(state)).count());
    let done = format!("{disks} 块磁盘已清除数据，{replicas} 个副本已清除密钥");
    let media = lost_media_lines(parts);
    let mut values = values! { erased: format!("{done}，{lost} 项按灭失办结{media}") };
    if lost > 0 {
        // Above a table of recordings, 项 would be taken for one of them.
        set_printed_text(&mut values, "erased", format!("{done}；另有 {lost} 处存储介质未回报清除：{media}"));
    }
    values
}

/// For each fate, a new line with the media that were closed with it.
fn lost_media_lines(parts: &[DisposalPart]) -> String {
    let name = |part: &DisposalPart| match hex::encode(&part.disk_id) {
        disk if disk.is_empty() => format!("{} 的副本", NodeId(part.node_id)),
        disk => format!("{} 的磁盘 {disk:.8}", NodeId(part.node_id)),
    };
    let mut lines = String::new();
    for fate in [MediumFate::Unknown, MediumFate::Wiped, MediumFate::Destroyed] {
        let has_fate = |part: &&DisposalPart| {
            part.state() == Some(ErasureState::Lost) && MediumFate::from_name(&part.fate).unwrap_or_default() == fate
        };
        let media = parts.iter().filter(has_fate).map(name).collect::<Vec<_>>().join("、");
        if !media.is_empty() {
            lines.push_str(&match fate {
                MediumFate::Unknown => format!("\n情况不明，可能仍有残留：{media}"),
                MediumFate::Wiped => format!("\n经两人签署，已整体清除：{media}"),
                MediumFate::Destroyed => format!("\n经两人签署，已物理销毁：{media}"),
            });
        }
    }
    lines
}

/// A hold or a case may have come since the proposal.
fn stored_item_values(item: &Item, about: &Hit, batch: &Disposal) -> FieldValues {
    let free = match item.kept_until_unix_ms {
        _ if !item.hold_ids.is_empty() => {
            let names = item
                .hold_ids
                .iter()
                .map(|hold| if hold == strongroom_proto::UNNAMED_HOLD { "不予列明的事项" } else { hold });
            format!("不得销毁，暂缓销毁中：{}", names.collect::<Vec<_>>().join("、"))
        }
        _ if item.waits => "不得销毁，尚有事项未办结".to_owned(),
        Some(until) if until <= batch.not_before_unix_ms => FREE.to_owned(),
        Some(_) | None => EXTENDED.to_owned(),
    };
    let mut cells = values! {
        content: distinct_nonempty([first_filled(&item.labels, &["party"]), &items::content_text(item)].into_iter()).join("\n"),
        device_no: device_id_unless_desk(&item.device_id),
        sha256: hex::encode(&item.sha256),
        due: format_optional_time(item.kept_until_unix_ms),
        free: free,
    };
    let officer = naming::describe_officer(Lang::Zh, item, about);
    set_printed_text(&mut cells, "content", format!("{}\n{officer}", items::printed_title(item, about)));
    set_printed_text(&mut cells, "due", item.kept_until_unix_ms.map(format_period_end).unwrap_or_default());
    cells
}

/// Whether the cluster's verdict says more. An item's dates do not tell an extension from a case or a trigger.
fn names_no_cause(free: &str) -> bool {
    [FREE, EXTENDED].contains(&free)
}

/// Classes and restrictions keep no item, so whoever signs the paper must see them. They stand before its content.
fn prefix_classes_and_restrictions(row: &mut FieldValues, listed: &DisposalItem) {
    let classes = listed.classes.iter().map(|class| chinese::word_for_code("class", class));
    let restrictions =
        listed.restrictions.iter().map(|kind| format!("限制处理：{}", chinese::word_for_code("restriction", kind)));
    let marks: Vec<_> = classes.chain(restrictions).collect();
    if !marks.is_empty() {
        let content = first_filled(row, &[&format!("{PRINTED}content"), "content"]);
        let printed = format!("【{}】\n{content}", marks.join("、"));
        set_printed_text(row, "content", printed);
    }
}

/// Empty for what came from no device.
fn device_id_unless_desk(id: &str) -> &str {
    if id == DeviceId::DESK { "" } else { id }
}

fn describe_hold_scope(reader: &Reader<'_>, hold: &Hold) -> String {
    let query = |query: &Query| {
        let mut parts = vec![
            ("部门", reader.unit_name(&query.unit_id)),
            ("设备", query.device_id.clone()),
            ("执法活动", query.activity_id.clone()),
            ("关键词", printable_search_words(&query.text).to_owned()),
            ("自", format_optional_time(query.from_unix_ms)),
            ("至", format_optional_time(query.to_unix_ms)),
        ];
        parts.extend(query.labels.iter().map(|(name, text)| {
            ("标注", format!("{}：{}", reader.word_for_code(Of::Label, name), printable_search_words(text)))
        }));
        let parts = parts.iter().filter(|(_, text)| !text.is_empty()).map(|(name, text)| format!("{name} {text}"));
        format!("符合下列条件的资料：{}", parts.collect::<Vec<_>>().join("，"))
    };
    let mut lines: Vec<_> = hold.case_ids.iter().map(|case| format!("案件 {case} 的全部资料")).collect();
    lines.extend((hold.items > 0).then(|| format!("逐件指定的资料 {} 件", hold.items)));
    let gone = hold.coverage.as_ref().map_or(0, |coverage| coverage.gone_item_count);
    lines.extend(
        (gone > 0).then(|| format!("指定时已销毁或移出的资料 {gone} 件（已销毁的在解除前再次出现的，一并保存）")),
    );
    lines.extend((hold.activities > 0).then(|| format!("其所属 {} 项执法活动的全部资料", hold.activities)));
    lines.extend(hold.queries.iter().map(query));
    lines.join("\n")
}

/// On paper, the mask would read as "all footage".
fn printable_search_words(words: &str) -> &str {
    if words == strongroom_proto::MASKED_WORDS { "不予列明" } else { words }
}

#[cfg(test)]
mod tests {
    use super::{DisposalPart, erasure_values, printable_search_words};

    #[test]
    fn the_masked_words_of_a_hold_are_not_printed_as_a_wildcard() {
        assert_eq!(["*", "鑫禾", ""].map(printable_search_words), ["不予列明", "鑫禾", ""]);
    }

    #[test]
    fn a_longer_term_gives_way_to_the_verdict_that_names_its_cause() {
        let cells = [super::FREE, super::EXTENDED, "不得销毁，暂缓销毁中：复议"];
        assert_eq!(cells.map(super::names_no_cause), [true, true, false]);
    }

    #[test]
    fn a_certificate_names_each_medium_that_may_still_hold_the_items() {
        let part = |node_id, state: &str, fate: &str| DisposalPart {
            node_id,
            state: state.to_owned(),
            fate: fate.to_owned(),
            ..DisposalPart::default()
        };
        let values = erasure_values(&[part(1, "keys-gone", ""), part(4, "lost", "wiped"), part(5, "lost", "unknown")]);
        let media = "\n情况不明，可能仍有残留：n5 的副本\n经两人签署，已整体清除：n4 的副本";
        for name in ["erased", "printed:erased"] {
            assert!(values[name].ends_with(media), "{values:?}");
        }
        assert!(!values["printed:erased"].contains("灭失"));
    }
}
