//! A batch of disposal, and a hold that forbids one.

use strongroom_i18n::{Lang, chinese, staying};
use strongroom_profile::words::Of;
use strongroom_proto::typed;
use strongroom_proto::{
    catalog::{Item, ShowItemRequest},
    convert,
    disposal::{Disposal, DisposalPart, DisposalState, ShowDisposalRequest, Staying, Step},
    hold::{Hold, HoldState, Query, ShowHoldRequest},
};
use strongroom_types::DeviceId;

use super::{FormSubject, Reader, items, length};
use crate::{
    Facts, FieldValues, FormError,
    facts::{distinct, first, time, time_if, values},
};

const FREE: &str = "无暂缓销毁，无案件要求继续保存";
/// The notes share a page with the signatures, so they name only so many items that stay.
const STAYING_NAMED_MAX: usize = 8;

pub(super) async fn of_disposal(reader: &mut Reader<'_>, id: &str) -> Result<Facts, FormError> {
    let shown = reader.ask(ShowDisposalRequest { disposal_id: id.to_owned() }).await?;
    let batch = convert::required("disposal", shown.disposal)?;
    let mut facts = reader.begin(batch.units.first().map_or("", String::as_str), &batch.disposal_id).await?;
    facts.values = of_batch(&batch, &shown.parts);
    if shown.parts_are_of_series && batch.state() == DisposalState::Closed {
        facts.notes.push(format!("磁盘和副本的数量为销毁清册 {} 各批次的合计。", batch.series_id));
    }
    if let Some(staying) = &shown.staying {
        facts.notes.extend(staying_notes(reader, staying).await?);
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
            facts.values.extend(
                values! { erased: "见各批次的销毁证明", certificate: "每个批次一份，可用 strongroom verify 离线核验" },
            );
        }
    }
    for member in &shown.batches {
        let mut row = values! {
            item: format!("批次 {}，{} 件", member.disposal_id, member.item_count),
            department: member.units.iter().map(|unit| reader.unit_name(unit)).collect::<Vec<_>>().join("、"),
            basis: member.basis,
        };
        let told = of_batch(member, &[]);
        row.extend(told.get("result").or_else(|| told.get("state")).map(|fate| ("fate".to_owned(), fate.clone())));
        facts.rows.push(row);
    }
    for listed in shown.items {
        let length_ms =
            listed.recorded_start_unix_ms.zip(listed.recorded_end_unix_ms).map(|(start, end)| end.abs_diff(start));
        let mut row = values! {
            item: hex::encode(&listed.item_id),
            department: reader.unit_name(&listed.unit_id),
            basis: listed.basis,
            fate: chinese::of_code("fate", &listed.fate),
            device_no: device(&listed.device_id),
            content: if listed.fate == "disposed" { "已随资料销毁" } else { "" },
            recorded_at: time_if(listed.recorded_start_unix_ms),
            duration: length_ms.filter(|ms| *ms > 0).map(length).unwrap_or_default(),
            sha256: hex::encode(&listed.sha256),
            due: listed.floor_until_unix_ms.map(|end| format!("执行前已到期（最低保存至 {}）", time(end))).unwrap_or_default(),
            free: format!("执行时{FREE}"),
        };
        if listed.fate != "disposed" {
            let item =
                reader.ask_if_there(ShowItemRequest { item_id: listed.item_id }).await?.and_then(|shown| shown.item);
            row.extend(item.map_or_else(|| values! { free: "无法核查" }, |item| of_kept(&item, &batch)));
        }
        if let Some(verdict) = listed.dropped {
            row.insert(
                "free".to_owned(),
                format!(
                    "已移出批次：{}",
                    Lang::Zh.render(&typed::read(&verdict.message, verdict.message_typed.as_ref()))
                ),
            );
        }
        facts.rows.push(row);
    }
    Ok(facts)
}

pub(super) async fn of_hold(reader: &mut Reader<'_>, about: &FormSubject) -> Result<Facts, FormError> {
    let hold = convert::required(
        "hold",
        reader.ask(ShowHoldRequest { hold_id: about.subject.clone(), ..Default::default() }).await?.hold,
    )?;
    let mut facts = reader.begin(about.unit.as_deref().unwrap_or_default(), &hold.hold_id).await?;
    facts.values = values! {
        hold: hold.hold_id,
        authority: hold.authority,
        document: hold.document,
        reason: hold.reason,
        scope: scope(reader, &hold),
        placed_by: hold.placed_by,
        placed_at: time(hold.placed_at_unix_ms),
        record: hold.record_seq,
    };
    facts.values.extend(match hold.state() == HoldState::Released {
        true => values! {
            released_at: time_if(hold.release_steps.last().map(|step| step.taken_at_unix_ms)),
            released_by: distinct(hold.release_steps.iter().map(|step| step.principal_id.as_str())).join("、"),
            release_reason: hold.release_reason,
        },
        false => values! { release_document: "—" },
    });
    Ok(facts)
}

async fn staying_notes(reader: &Reader<'_>, all: &Staying) -> Result<Vec<String>, FormError> {
    let mut notes = Vec::from_iter(staying::summary(all).map(|told| format!("制表时，{}", Lang::Zh.render(&told))));
    for one in all.items.iter().take(STAYING_NAMED_MAX) {
        let why = Lang::Zh.render(&typed::read(&one.why, one.why_typed.as_ref()).shortened(40));
        let name = items::one(reader, &one.item_id).await?.map(|row| row["content"].clone()).unwrap_or_default();
        notes.push(format!(
            "{name} {}（{}）：{why}。",
            hex::encode(&one.item_id),
            chinese::of_code("shares", &one.tie)
        ));
    }
    notes.extend((all.items.len() > STAYING_NAMED_MAX).then(|| "其余见系统中本批次的页面。".to_owned()));
    Ok(notes)
}

fn of_batch(batch: &Disposal, parts: &[DisposalPart]) -> FieldValues {
    let step = |step: &Step| format!("{}，{}，存证条目 {}", step.principal, time(step.at_unix_ms), step.record_seq);
    let taken = |taken: Option<&Step>| taken.map(step).unwrap_or_default();
    let state = batch.state_word().to_owned();
    let mut values = values! {
        batch: batch.disposal_id,
        state: chinese::of_code("state", &state),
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
        let [disks, replicas, lost] =
            ["erased", "keys-gone", "lost"].map(|state| parts.iter().filter(|part| part.state == state).count());
        values.extend(values! {
            signed: done.signatures.iter().map(step).collect::<Vec<_>>().join("\n"),
            erased: format!("{disks} 块磁盘已清除数据，{replicas} 个副本已清除密钥，{lost} 项按灭失办结"),
            certificate: format!("{}.certificate，可用 strongroom verify 离线核验", batch.disposal_id),
        });
    }
    values
}

/// A hold or a case may have come since the proposal.
fn of_kept(item: &Item, batch: &Disposal) -> FieldValues {
    let free = match item.kept_until_unix_ms {
        _ if !item.hold_ids.is_empty() => {
            let names = item
                .hold_ids
                .iter()
                .map(|hold| if hold == strongroom_proto::UNNAMED_HOLD { "不予列明的事项" } else { hold });
            format!("不得销毁，暂缓销毁中：{}", names.collect::<Vec<_>>().join("、"))
        }
        _ if item.waits => "不得销毁，尚有待定事项".to_owned(),
        Some(end) if end <= batch.not_before_unix_ms => FREE.to_owned(),
        Some(_) | None => "提出后保存期限已延长，期满前不得销毁".to_owned(),
    };
    values! {
        content: distinct([first(&item.labels, &["party"]), &items::content(item)].into_iter()).join("\n"),
        device_no: device(&item.device_id),
        sha256: hex::encode(&item.sha256),
        due: time_if(item.kept_until_unix_ms),
        free: free,
    }
}

/// Empty for what came from no device.
fn device(id: &str) -> &str {
    if id == DeviceId::DESK { "" } else { id }
}

fn scope(reader: &Reader<'_>, hold: &Hold) -> String {
    let query = |query: &Query| {
        let mut parts = vec![
            ("部门", reader.unit_name(&query.unit_id)),
            ("设备", query.device_id.clone()),
            ("执法活动", query.activity_id.clone()),
            ("关键词", query.text.clone()),
            ("自", time_if(query.from_unix_ms)),
            ("至", time_if(query.to_unix_ms)),
        ];
        parts.extend(
            query.labels.iter().map(|(name, text)| ("标注", format!("{}：{text}", reader.word(Of::Label, name)))),
        );
        let parts = parts.iter().filter(|(_, text)| !text.is_empty()).map(|(name, text)| format!("{name} {text}"));
        format!("符合下列条件的资料：{}", parts.collect::<Vec<_>>().join("，"))
    };
    let mut lines: Vec<_> = hold.case_ids.iter().map(|case| format!("案件 {case} 的全部资料")).collect();
    lines.extend((hold.items > 0).then(|| format!("逐件指定的资料 {} 件", hold.items)));
    lines.extend((hold.activities > 0).then(|| format!("其所属 {} 项执法活动的全部资料", hold.activities)));
    lines.extend(hold.queries.iter().map(query));
    lines.join("\n")
}
