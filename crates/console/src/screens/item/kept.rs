//! Why an item is kept and until when: each reason in words, and as a bar on one scale of time.

use maud::{Html, html};
use strongroom_i18n::pages;
use strongroom_proto::catalog::{ExplainItemResponse, Item, RetentionReason};
use strongroom_types::UnixMillis;

use crate::page_request::PageRequest;
use crate::words::t;
use crate::{parts, time};

/// The latest date stands at this percentage of the width. Only a bar without an end goes further.
const DATED_PERCENT: f64 = 72.0;

pub(super) fn retention_reasons_html(v: &PageRequest, item: &Item, why: &ExplainItemResponse) -> Html {
    let start = item.retention_start_unix_ms;
    let now = v.now().0;
    let (questions, terms): (Vec<_>, Vec<_>) = why.reasons.iter().partition(|reason| reason.waits);
    let last = terms.iter().filter_map(|reason| reason.until_unix_ms).fold(now, i64::max);
    let span = last.saturating_sub(start).max(time::DAY_MS) as f64;
    let place = |ms: i64| format!("{:.1}%", (ms.saturating_sub(start) as f64 / span * DATED_PERCENT).max(0.3));
    let day = time::format_last_day(v, why.kept_until_unix_ms);
    let verdict = match why.kept_until_unix_ms {
        None => t!(v, "item-must-kept-without-end"),
        Some(until) if until > now => t!(v, "item-must-kept-until", day),
        Some(_) if why.waits => t!(v, "item-term-ended-question-open", day),
        Some(_) => t!(v, "item-term-ended", day),
    };
    html! {
        section.box.kept {
            h2 { (verdict) @if terms.len() > 1 { " " small { (v.translate("item-longest-reason-counts")) } } }
            @for reason in questions { .reason { (open_question_html(v, reason, item)) } }
            @for (index, reason) in terms.iter().enumerate() {
                .reason {
                    (reason_html(v, reason, item))
                    svg.counts[reason.until_unix_ms == why.kept_until_unix_ms] aria-hidden="true" {
                        rect y="20" height="14" width=(reason.until_unix_ms.map_or_else(|| "96%".to_owned(), place)) {}
                        @if let Some(until) = reason.until_unix_ms {
                            text x=(place(until)) dx="6" y="31" { (time::format_last_day(v, Some(until))) }
                        } @else { svg x="96%" y="17" { path d="M0 0l11 10-11 10z" {} } }
                        line x1=(place(now)) x2=(place(now)) y2="100%" {}
                        @if index == 0 { text x=(place(now)) dx="5" y="12" { (v.translate("ui-today")) } }
                    }
                }
            }
        }
    }
}

/// An open question has no bar, since nobody knows when it will be decided.
fn open_question_html(v: &PageRequest, reason: &RetentionReason, item: &Item) -> Html {
    let own = t!(v, "item-named-by-id", id = hex::encode(&item.item_id));
    let text = v
        .render_wire_message(&reason.text_en, reason.text_en_typed.as_ref())
        .replace(&own, v.translate("item-this-item"));
    html! { div {
        (parts::tag_html(parts::Tone::Amber, v.translate("ui-open-question"))) bdi { (parts::replace_ids_with_names(v, &text)) }
        p.small.dim { (parts::regulation_and_article_html(v, &reason.rule)) " " (parts::ledger_record_link(v, reason.record_seq)) }
    } }
}

fn reason_html(v: &PageRequest, reason: &RetentionReason, item: &Item) -> Html {
    let start = item.retention_start_unix_ms;
    let text = v
        .lang
        .pick_english_or_chinese(&reason.text_en, &reason.text_zh)
        .replace(&UnixMillis(start).to_string(), &time::format_date(start));
    let text = text.replace(&format!("配置 {} ", item.profile), "").replace(&format!(" {}", item.profile), "");
    let text = text.replace("管理制度 规定", "管理制度规定");
    let text = v.replace_trigger_codes(text);
    let mut text = pages::shorten_instants(&text);
    if !item.derived_from_item_id.is_empty() {
        let original = hex::encode(&item.derived_from_item_id);
        text = text.replace(&format!("所涉资料 {original} "), "原件").replace(&original, v.translate("item-original"));
    }
    // Where a reason rests on an article, the cluster puts its words last.
    let floor = text.split_once("起算。").map(|(said, article)| (&text[..said.len() + "起算".len()], article));
    let parted = if reason.rule.starts_with("R-") { text.rsplit_once("; ").or(floor) } else { None };
    let (said, article) = parted.unwrap_or((&text, ""));
    let until = time::format_last_day(v, reason.until_unix_ms);
    html! {
        div {
            b { bdi { (parts::replace_ids_with_names(v, said)) } }
            @if !article.is_empty() { p.quote lang="zh-CN" { "“" (article) "”" } }
            p.small.dim {
                @if reason.until_unix_ms.is_some() { (v.translate("item-until")) }
                (until) " · " (parts::regulation_and_article_html(v, &reason.rule)) " " (parts::ledger_record_link(v, reason.record_seq))
            }
        }
    }
}
