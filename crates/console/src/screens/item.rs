//! The page of an item 资料页: why it is kept and until when, what happened to it, and what the reader can do with it.

mod change;
mod kept;

use maud::{Markup, html};
use strongroom_client::ClientError;
use strongroom_profile::{act::Act, words::Of};
use strongroom_proto::activity::ShowActivityRequest;
use strongroom_proto::catalog::{ExplainItemRequest, Item, ListItemRecordsRequest, Record, ShowItemRequest};
use strongroom_proto::convert::required;
use strongroom_proto::ingest::FetchReceiptRequest;
use strongroom_types::Message;

use crate::handler::routes;
use crate::parts::{self, Facts, Table, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::time;
use crate::url::{address, segment};
use crate::visit::Visit;
use crate::words::t;

routes! {
    Page "/items/{item}" [ItemShow] show;
    Page "/items/{item}/receipt" [ReceiptFetch] receipt;
    Form "/items/{item}/label" [ItemLabel] change::label;
    Form "/items/{item}/extend" [ItemExtend] change::extend;
    Form "/items/{item}/keep" [ItemTrigger] change::keep;
    Form "/items/{item}/disc" [ItemLabel] change::disc;
    Form "/items/{item}/restrict" [ItemRestrict] change::restrict;
    Form "/items/{item}/unrestrict" [ItemUnrestrict] change::unrestrict;
    Form "/items/{item}/withdraw" [ItemWithdraw] change::withdraw;
    Form "/items/{item}/classify" [ItemClassify] change::classify;
    Form "/items/{item}/correct" [ItemCorrect] change::correct;
}

/// The newest records that are shown without being asked for.
const RECORDS_SHOWN: usize = 12;

async fn show(v: &Visit) -> Answer {
    let item = entry(v).await?;
    let why = v.ask(ExplainItemRequest { item_id: item.item_id.clone() }).await?;
    let mut records = Vec::new();
    if v.may(Act::ItemRecords) {
        records = v.ask(ListItemRecordsRequest { item_id: item.item_id.clone() }).await?.records;
    }
    let derived = v.items(&item.derived_item_ids).await;
    let activity = activity(v, &item).await;
    // The times among them stand with the facts.
    let known =
        item.known_labels.iter().filter(|(name, value)| !item.labels.contains_key(*name) && !value.contains("+08:00"));
    let labels = item
        .labels
        .iter()
        .chain(known)
        .fold(Facts::new(), |facts, (name, value)| facts.fact(&v.word(Of::Label, name), value));
    Page::new(parts::item_name(&item))
        .crumb("/items", v.t("资料", "Items"))
        .crumb(address("/items", &[("unit", &item.unit_id)]), v.unit(&item.unit_id))
        .beside(tags(v, &item))
        .action(parts::print_button(v))
        .show(html! {
            (notes(v, &item))
            .split {
                .stack {
                    (kept::show(v, &item, &why))
                    @if !derived.is_empty() { (parts::section(v.t("派生资料", "Derived items"), parts::items(v, &derived))) }
                    (activity)
                    @if item.labels.len() + item.known_labels.len() > 0 { (parts::section(v.t("标注", "Labels"), labels)) }
                    @if !records.is_empty() { (history(v, &records)) }
                }
                .stack {
                    @if item.removed.is_none() { (actions(v, &item)) }
                    .box { (facts(v, &item)) (codes(v, &item)) (proof(v, &item)) }
                }
            }
        })
}

async fn receipt(v: &Visit) -> Answer {
    let item = entry(v).await?;
    let receipt = v.ask(FetchReceiptRequest { item_id: item.item_id.clone(), check_stored: false }).await?.receipt;
    let facts = (v.console.verify_receipt)(&receipt).map_err(|detail| ClientError::Protocol { detail })?;
    if facts.item != v.parse("item")? {
        let detail = v.t("回执属于另一件资料", "the receipt is of another item");
        return Err(ClientError::Protocol { detail: Message::text(detail) }.into());
    }
    let name = if item.file_name.is_empty() { v.get("item") } else { &item.file_name };
    Ok(Reply::download(&format!("{name}.receipt"), "application/octet-stream", receipt))
}

async fn entry(v: &Visit) -> Result<Item, Stop> {
    Ok(required("item", v.ask(ShowItemRequest { item_id: v.item_id("item")? }).await?.item)?)
}

/// What was recorded, by whom, and the other recordings of it. Nothing where the item's words may be hidden from the reader.
async fn activity(v: &Visit, item: &Item) -> Markup {
    let is_open = item.restriction.is_empty() && item.class != "state-secret";
    let is_reached = parts::filter::units(v).iter().any(|unit| unit.unit_id == item.unit_id);
    let Some(activity_id) = item.activity_ids.first().filter(|_| is_open && is_reached && v.may(Act::ActivityShow))
    else {
        return html! {};
    };
    // A station may name an activity that nobody has opened yet.
    let shown = v.ask(ShowActivityRequest { activity_id: activity_id.clone() }).await;
    let Some(mut report) = shown.ok().and_then(|shown| shown.report) else { return html! {} };
    report.items.retain(|one| one.counts);
    report.items.sort_by_key(|one| one.corrected_start_unix_ms);
    let Some(index) = report.items.iter().position(|one| one.item_id == item.item_id) else { return html! {} };
    let (one, start) = (report.activity.unwrap_or_default(), report.items[index].corrected_start_unix_ms);
    let beside = |by: isize, words: &str| {
        let other = index.checked_add_signed(by).and_then(|index| report.items.get(index));
        html! { @if let Some(other) = other { span.no-print { " · " (parts::link(v, &parts::item_address(&other.item_id), words)) } } }
    };
    let among = html! {
        (t!(v, "第 {} 段，共 {} 段", "{} of {}", index + 1, report.items.len()))
        (beside(-1, v.t("上一段", "previous"))) (beside(1, v.t("下一段", "next")))
    };
    let facts = Facts::new()
        .fact(v.t("当事人", "Party"), one.party)
        .fact(v.t("执法事项", "Matter"), one.matter)
        .fact(v.t("地点", "Place"), one.place)
        .fact(
            v.t("校正后的开始时间", "Corrected start"),
            html! { @if start != item.recorded_start_unix_ms { (time::full(start)) } },
        )
        .fact(v.t("录像", "Recording"), among);
    parts::section(v.t("执法活动", "Activity"), facts)
}

fn tags(v: &Visit, item: &Item) -> Markup {
    html! {
        @if !item.hold_ids.is_empty() { (parts::tag(Tone::Blue, v.t("暂缓销毁", "on hold"))) }
        @if !item.class.is_empty() { (parts::tag(Tone::Plain, v.value("class", &item.class))) }
        @if !item.restriction.is_empty() {
            (parts::tag(Tone::Amber, t!(v, "限制处理：{}", "restricted: {}", v.value("restriction", &item.restriction))))
        }
        @for finding in &item.findings { (parts::tag(Tone::Amber, v.value("finding", finding))) }
    }
}

/// What somebody has to see to.
fn notes(v: &Visit, item: &Item) -> Markup {
    let id = hex::encode(&item.item_id);
    let note = |words: &str, address: String, verb| {
        parts::note(Tone::Amber, html! { (words) " " (parts::button(v, &address, verb)) })
    };
    html! {
        @if let Some(loss) = &item.loss {
            (parts::note(Tone::Amber, html! {
                (parts::loss_tag(v, loss)) " "
                (t!(v, "{} 中有 {} 无法读出。", "Of {}, {} cannot be read.", parts::size(loss.size_bytes), parts::size(loss.lost_bytes)))
                " " (parts::record(v, loss.record_seq)) " " (parts::button(v, "/losses", v.t("灭失资料", "Losses")))
            }))
        } @else if item.recovered_record_seq > 0 {
            (parts::note(Tone::Plain, html! {
                (v.t("此资料曾无法读出，现已恢复，与入库时一致。", "This item was lost, and is recovered as it was sealed."))
                " " (parts::record(v, item.recovered_record_seq))
            }))
        }
        @if let Some(gone) = &item.removed {
            @let words = t!(v, "已移至涉密载体 {}，由{}保管。", "It was moved to the classified carrier {}, which {} has.", gone.carrier, gone.organ);
            (note(&words, format!("/removals/{}", segment(&gone.removal_id)), &gone.removal_id))
        }
        @if !item.derived_from_item_id.is_empty() {
            @let words = t!(v, "这是派生资料（{}），不是原件。", "This is a derived item ({}), not an original.", v.value("method", &item.derivation_method));
            (note(&words, parts::item_address(&item.derived_from_item_id), v.t("打开原件", "Open the original")))
        }
        @if item.withdrawn_record_seq > 0 {
            (parts::note(Tone::Amber, html! {
                (v.t("此资料已作废，不再对外提供。", "This item is withdrawn, and is handed out no more."))
                " " (parts::record(v, item.withdrawn_record_seq))
            }))
        }
        @if item.quarantined {
            @let words = v.t("来自未登记的设备，放行前不能使用。", "It is from an unregistered device, and cannot be used until it is released.");
            (note(words, format!("/quarantine/{id}"), v.t("解除隔离", "Release")))
        }
        @if !item.labels_missing.is_empty() {
            @let names = v.join(item.labels_missing.iter().map(|name| v.word(Of::Label, name)));
            (note(&t!(v, "还须标注：{names}。", "Labels are missing: {names}."), format!("/items/{id}/label"), v.t("补全标注", "Add them")))
        }
        @for prompt in &item.prompts {
            @let words = t!(v, "可能须长期保存：{}。", "It may have to be kept without end: {}.", prompt.words);
            (note(&words, address(&format!("/items/{id}/keep"), &[("code", &prompt.trigger)]), v.t("长期保存", "Keep without end")))
        }
    }
}

fn actions(v: &Visit, item: &Item) -> Markup {
    let id = hex::encode(&item.item_id);
    let own = |verb: &str, words| parts::button(v, &format!("/items/{id}/{verb}"), words);
    let with = |path: &str, words| parts::button(v, &format!("{path}?item={id}"), words);
    html! {
        .choices.no-print {
            (parts::main_button(v, &format!("/view/{id}"), v.t("查阅", "View")))
            (parts::main_button(v, &format!("/requests/new?item={id}"), v.t("申请调取使用", "Ask for it")))
            (own("label", v.t("标注", "Label")))
            (with("/cases/bind", v.t("关联入案", "Bind to a case")))
            (own("extend", v.t("延长保存", "Keep longer")))
            (with("/holds/new", v.t("暂缓销毁", "Place a hold")))
            @if !item.derived_from_item_id.is_empty() && item.withdrawn_record_seq == 0 {
                (own("withdraw", v.t("作废", "Withdraw")))
            }
        }
        details.no-print {
            summary { (v.t("更多操作", "More")) }
            .choices {
                (own("keep", v.t("长期保存", "Keep without end")))
                @if item.restriction.is_empty() { (own("restrict", v.t("限制处理", "Restrict"))) }
                @else { (own("unrestrict", v.t("解除限制", "End the restriction"))) }
                (own("classify", v.t("定密", "Classify")))
                (own("correct", v.t("更正时间或种类", "Correct times or type")))
                (with("/activities/attach", v.t("归入执法活动", "Add to an activity")))
                (with("/lists/new", v.t("交付查阅", "Give for review")))
                (with("/inspections/target", v.t("定向检查", "Inspect")))
                (with("/corrections/new", v.t("提出更正", "Correct a term")))
                (with("/disposals/new", v.t("提出销毁", "Propose disposal")))
                (with("/removals/new", v.t("涉密移交", "Remove as secret")))
                (with("/reports/trail", v.t("责任倒查", "Whole trail")))
                (with("/requests", v.t("有关的申请", "Its requests")))
            }
        }
    }
}

fn facts(v: &Visit, item: &Item) -> Facts {
    let named = |path: &str, name: &str| parts::link(v, &format!("{path}/{}", segment(name)), name);
    let (start, end) = (item.recorded_start_unix_ms, item.recorded_end_unix_ms);
    let media = item.media.clone().unwrap_or_default();
    let source = |name: &str| t!(v, "来源：{}", "source: {}", v.value("start source", name));
    let length = time::recorded(v, start, end, &item.media_type);
    let picture = media.width.zip(media.height).map(|(width, height)| format!("{width}×{height}"));
    let format: Vec<_> = [media.container.clone()].into_iter().chain(media.codecs.clone()).chain(picture).collect();
    let others = html! { @for one in &item.other_statements { div {
        (if one.replaced { v.t("更正前：", "before a correction: ") } else { v.t("另一次上传：", "another upload: ") })
        (time::full(one.recorded_start_unix_ms)) " – " (time::full(one.recorded_end_unix_ms)) " "
        (parts::typed(&one.file_name)) " " (parts::record(v, one.record_seq))
    } } };
    Facts::new()
        .fact(
            v.t("录制", "Recorded"),
            html! { (time::full(start)) br; small.dim { (v.t("设备时间", "by the device's clock")) " · " (source(&media.start_source)) } },
        )
        .fact(v.t("时长", "Length"), html! { (length) @if item.length_ms.is_some() { br; small.dim { (source(&media.length_source)) } } })
        .fact(v.t("无声无画", "Pauses"), html! { @for pause in &media.pauses {
            div { (time::length(pause.from_ms.into())) " – " (time::length(pause.to_ms.into())) }
        } })
        .fact(v.t("曾有记载", "Also stated"), others)
        .fact(v.t("格式", "Format"), format.join(" ").trim())
        .fact(v.t("位置", "Position"), &media.position)
        .fact(v.t("卡上路径", "Path on the card"), &media.path)
        .fact(
            v.t("大小", "Size"),
            html! { (parts::size(item.size_bytes)) " " (v.value("media type", &item.media_type)) },
        )
        .fact(v.t("文件名", "File name"), &item.file_name)
        .fact(v.t("制作工具", "Made with"), if is_by_command(item) { "ffmpeg" } else { &item.derivation_tool })
        .fact(v.t("单位", "Unit"), v.unit(&item.unit_id))
        .fact(
            v.t("设备", "Device"),
            if item.device_type.is_empty() { parts::typed(&item.device_id) } else { named("/device", &item.device_id) },
        )
        .fact(v.t("执法活动", "Activity"), html! { @for id in &item.activity_ids { div { (named("/activity", id)) } } })
.fact(v.t("入库期限", "Ingest due"), html! { @if let Some(due) = item.ingest_due_unix_ms { (time::full(due)) " " (v.value("ingest", &item.ingest)) } })
        .fact(v.t("暂缓销毁", "Holds"), html! { @for hold in &item.hold_ids { div { (named("/hold", hold)) } } })
        .fact(
            v.t("入库", "Sealed"),
            html! { (time::at(v, item.sealed_at_unix_ms)) " " (parts::record(v, item.record_seq)) },
        )
        .fact(v.t("上传者", "Sent by"), &item.sent_by)
        .fact(v.t("异地副本", "Off-site copies"), html! { @for copy in &item.archives { div { (copy.archive) " · "
            @if copy.state == "archived" { (v.t("已归档，锁定至 ", "archived, locked until ")) (time::at(v, copy.locked_until_unix_ms)) }
            @else { (v.t("尚未归档", "not archived yet")) }
        } } })
}

fn is_by_command(item: &Item) -> bool {
    item.derivation_tool.starts_with("ffmpeg ")
}

/// An original's digests stay in sight, since its page is printed for the file.
fn codes(v: &Visit, item: &Item) -> Markup {
    let codes = Facts::new()
        .fact(v.t("制作命令", "Command"), if is_by_command(item) { item.derivation_tool.as_str() } else { "" })
        .fact(v.t("资料编号", "Id"), html! { span.mono { (hex::encode(&item.item_id)) } })
        .fact("SHA-256", html! { span.mono { (hex::encode(&item.sha256)) } })
        .fact("SM3", html! { @if !item.sm3.is_empty() { span.mono { (hex::encode(&item.sm3)) } } });
    html! { @if item.derived_from_item_id.is_empty() { (codes) } @else { details { summary { (v.t("详细信息", "Details")) } (codes) } } }
}

fn proof(v: &Visit, item: &Item) -> Markup {
    html! {
        details.no-print {
            summary { (v.t("回执与核验", "Receipt, and how to verify")) }
            .stack {
                p.small { (v.t(
                    "副本的 SHA-256 与上面的一致，就是原件。把回执放在副本旁边，下面的命令不联网也能核验它何时入库。",
                    "A copy with the SHA-256 above is the original. With the receipt beside it, this command shows offline when it was sealed.",
                )) }
                code.mono { "strongroom verify " (v.t("文件 --policy 验证策略", "FILE --policy POLICY")) }
                (parts::button(v, &format!("{}/receipt", parts::item_address(&item.item_id)), v.t("下载回执", "Download the receipt")))
            }
        }
    }
}

fn history(v: &Visit, records: &[Record]) -> Markup {
    let shown = if v.has("all") { records.len() } else { RECORDS_SHOWN };
    let row = |record: &Record| {
        let who = if record.actor.is_empty() { v.t("系统", "the cluster") } else { &record.actor };
        cells![
            time::at(v, record.wall_unix_ms),
            html! { span.nowrap { (who) } },
            deed(v, record),
            parts::record(v, record.seq)
        ]
    };
    let table = Table::new(&[v.t("时间", "When"), v.t("行为人", "Who"), v.t("事项", "What"), v.t("存证", "Record")]);
    html! {
        section.box {
            h2 { (v.t("经过", "History")) " " small { (v.t("每一行都是存证日志条目，不能改也不能删", "Each line is a record that nobody can change or delete")) } }
            (table.numbers(&[3]).rows(records.iter().rev().take(shown).map(row)).show(""))
            @if records.len() > shown { p { a href=(v.here_with("all", "yes")) { (t!(v, "全部 {} 条", "All {} records", records.len())) } } }
        }
    }
}

/// A record in a few words; all its facts are on its own page.
fn deed(v: &Visit, record: &Record) -> Markup {
    let is_done = record.result == "done";
    html! {
        (v.value("act", &record.act))
        @if !is_done { " " span.late { (t!(v, "被拒绝：{}", "refused: {}", v.value("result", &record.result))) } }
        @for (name, path) in [("request", "/requests"), ("case", "/case"), ("hold", "/hold"), ("batch", "/disposals")] {
            @if is_done { @if let Some(id) = record.facts.get(name) { " " (parts::link(v, &format!("{path}/{}", segment(id)), id)) } }
        }
        @for name in ["request_act", "label", "value", "trigger", "reason"] {
            @if let Some(value) = record.facts.get(name) { span.dim { " · " (parts::typed(&v.fact(name, value, &record.facts_typed).1)) } }
        }
    }
}
