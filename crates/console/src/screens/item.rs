//! The page of an item 资料页: its picture and the way to watch it, then why it is kept, and what happened to it.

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

use super::player::{self, Scope};
use crate::handler::routes;
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::{self, Actions, Facts, Table, Tone, card, cells, described};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::time;
use crate::url::{address, segment};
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
    Form "/items/{item}/camera" [ItemCorrectCamera] change::camera;
}

/// The newest records that are shown without being asked for.
const RECORDS_SHOWN: usize = 12;

async fn show(v: &PageRequest) -> Answer {
    let item = entry(v).await?;
    let why = v.ask(ExplainItemRequest { item_id: item.item_id.clone() }).await?;
    let mut records = Vec::new();
    if v.may(Act::ItemRecords) {
        records = v.ask(ListItemRecordsRequest { item_id: item.item_id.clone() }).await?.records;
    }
    let derived = v.items(&item.derived_item_ids).await;
    let others: Vec<_> =
        item.recording_item_ids.iter().filter(|id| !item.derived_item_ids.contains(id)).cloned().collect();
    let others = v.items(&others).await;
    let lead = if item.removed.is_none() {
        lead(v, &item).await?
    } else {
        html! {}
    };
    // The times among them stand with the facts.
    let known =
        item.known_labels.iter().filter(|(name, value)| !item.labels.contains_key(*name) && !value.contains("+08:00"));
    let labels = item
        .labels
        .iter()
        .chain(known)
        .fold(Facts::new(), |facts, (name, value)| facts.fact(&v.word(Of::Label, name), value));
    Page::new(card::title(v, &item))
        .crumb("/items", v.t("ui-items"))
        .crumb(address("/items", &[("unit", &item.unit_id)]), v.unit(&item.unit_id))
        .beside(tags(v, &item))
        .action(html! { @if item.removed.is_none() { (actions(v, &item)) } (parts::print_button(v)) })
        .show(html! {
            (lead)
            (notes(v, &item))
            .split {
                .stack {
                    @if !item.restrictions.is_empty() { (restrictions(v, &item)) }
                    (kept::show(v, &item, &why))
                    @if !derived.is_empty() { (parts::section(v.t("item-derived-items"), parts::items(v, &derived))) }
                    @if !others.is_empty() { (parts::section(v.t("item-same-recording"), parts::items(v, &others))) }
                    @if item.labels.len() + item.known_labels.len() > 0 { (parts::section(v.t("ui-labels"), labels)) }
                    @if !records.is_empty() { (history(v, &records)) }
                }
                .box { (facts(v, &item)) (codes(v, &item)) (proof(v, &item)) }
            }
        })
}

/// The picture, what it shows, and the one button: to watch, or to ask for that.
async fn lead(v: &PageRequest, item: &Item) -> Result<Markup, Stop> {
    let ids = std::slice::from_ref(&item.item_id);
    let view = if v.may(Act::ViewBegin) { may::views(v, ids, "").await?.pop() } else { None };
    let facts = Facts::new()
        .fact(v.t("ui-recorded"), time::full(item.recorded_start_unix_ms))
        .fact(v.t("ui-length"), card::length(v, item))
        .fact(v.t("item-recorded-by"), if described::is_nameless(item) { "" } else { &item.recorded_by });
    let facts = activity(v, item, facts).await.fact(v.t("ui-unit"), v.unit(&item.unit_id));
    let closed = |why: Markup| html! { .shot.closed.no-print { b { (v.t("item-no-picture-shown")) } (why) } };
    let (picture, button) = match &view {
        Some(View::Free) => (
            html! { .shot.no-print { (card::picture(v, item)) } },
            player::watch(v, &Scope::Item(item.item_id.clone()), &[], v.t("ui-view")),
        ),
        Some(View::Under(request)) => (
            closed(html! { (t!(v, "item-viewed-under-request", request)) }),
            player::watch(v, &Scope::Request(request.clone()), &item.item_id, v.t("ui-view")),
        ),
        Some(View::Refused(refusal)) => (closed(parts::why_not(v, refusal)), parts::ask_to_view(v, ids)),
        None => (closed(html! { (v.t("item-role-views-nothing")) }), html! {}),
    };
    Ok(html! { .box.lead { (picture) .stack { (facts) .buttons { (button) } } } })
}

async fn receipt(v: &PageRequest) -> Answer {
    let item = entry(v).await?;
    let receipt = v.ask(FetchReceiptRequest { item_id: item.item_id.clone(), check_stored: false }).await?.receipt;
    let facts = (v.console.verify_receipt)(&receipt).map_err(|detail| ClientError::Protocol { detail })?;
    if facts.item != v.parse("item")? {
        let detail = v.t("item-receipt-another-item");
        return Err(ClientError::Protocol { detail: Message::text(detail) }.into());
    }
    let name = if item.file_name.is_empty() { v.get("item") } else { &item.file_name };
    Ok(Reply::download(&format!("{name}.receipt"), "application/octet-stream", receipt))
}

async fn entry(v: &PageRequest) -> Result<Item, Stop> {
    let item = required("item", v.ask(ShowItemRequest { item_id: v.item_id("item")? }).await?.item)?;
    v.describe(std::slice::from_ref(&item)).await;
    Ok(item)
}

/// Adds the activity, its officers and its other recordings. Nothing where the item's words may be hidden from the reader.
async fn activity(v: &PageRequest, item: &Item, facts: Facts) -> Facts {
    let is_open = item.restriction.is_empty() && item.class != "state-secret";
    let is_reached = parts::filter::units(v).iter().any(|unit| unit.unit_id == item.unit_id);
    let Some(activity_id) = item.activity_ids.first().filter(|_| is_open && is_reached && v.may(Act::ActivityShow))
    else {
        return facts;
    };
    // A station may name an activity that nobody has opened yet.
    let shown = v.ask(ShowActivityRequest { activity_id: activity_id.clone() }).await;
    let Some(mut report) = shown.ok().and_then(|shown| shown.report) else { return facts };
    report.items.retain(|one| one.counts);
    report.items.sort_by_key(|one| one.corrected_start_unix_ms);
    let Some(index) = report.items.iter().position(|one| one.item_id == item.item_id) else { return facts };
    let (one, start) = (report.activity.unwrap_or_default(), report.items[index].corrected_start_unix_ms);
    let beside = |by: isize, words: &str| {
        let other = index.checked_add_signed(by).and_then(|index| report.items.get(index));
        html! { @if let Some(other) = other { span.no-print { " · " (parts::link(v, &parts::item_address(&other.item_id), words)) } } }
    };
    let among = html! {
        (t!(v, "item-number-of-count", number = index + 1, count = report.items.len()))
        (beside(-1, v.t("item-previous"))) (beside(1, v.t("item-next")))
    };
    facts
        .fact(v.t("ui-party"), one.party)
        .fact(v.t("ui-matter"), one.matter)
        .fact(v.t("ui-place"), one.place)
        .fact(v.t("ui-officers"), v.join(one.officers.into_iter().map(|officer| officer.name)))
        .fact(v.t("item-corrected-start"), html! { @if start != item.recorded_start_unix_ms { (time::full(start)) } })
        .fact(v.t("item-recording"), among)
}

fn tags(v: &PageRequest, item: &Item) -> Markup {
    html! {
        @if !item.hold_ids.is_empty() { (parts::tag(Tone::Blue, v.t("ui-on-hold"))) }
        @if !item.class.is_empty() { (parts::tag(Tone::Plain, v.value("class", &item.class))) }
        @for class in item.classes.iter().skip(1) { (parts::tag(Tone::Plain, v.value("class", class))) }
        @if !item.restriction.is_empty() {
            (parts::tag(Tone::Amber, t!(v, "item-restricted-restriction", restriction = v.value("restriction", &item.restriction))))
        }
        @for finding in &item.findings { (parts::tag(Tone::Amber, v.value("finding", finding))) }
    }
}

fn restrictions(v: &PageRequest, item: &Item) -> Markup {
    let rows = item.restrictions.iter().map(|one| {
        let set_on = match &one.set_on_item_id {
            id if *id == item.item_id => html! { (v.t("item-this-item")) },
            id if id.is_empty() => html! { (v.t("item-another-of-recording")) },
            id => parts::link(v, &parts::item_address(id), v.t("item-another-of-recording")),
        };
        cells![v.value("restriction", &one.kind), parts::typed(&one.reason), set_on, parts::record(v, one.record_seq)]
    });
    let table = Table::new(&[v.t("ui-kind"), v.t("ui-reason"), v.t("item-set-on"), v.t("ui-record")]);
    parts::section(v.t("item-restrictions"), table.numbers(&[3]).rows(rows).show(""))
}

/// Warnings that need somebody's attention.
fn notes(v: &PageRequest, item: &Item) -> Markup {
    let id = hex::encode(&item.item_id);
    let note = |words: &str, address: String, verb| {
        parts::note(Tone::Amber, html! { (words) " " (parts::button(v, &address, verb)) })
    };
    html! {
        @if let Some(loss) = &item.loss {
            (parts::note(Tone::Amber, html! {
                (parts::loss_tag(v, loss)) " "
                (t!(v, "item-of-cannot-be-read", size_bytes = parts::size(loss.size_bytes), lost_bytes = parts::size(loss.lost_bytes)))
                " " (parts::record(v, loss.record_seq)) " " (parts::button(v, "/losses", v.t("ui-losses")))
            }))
        } @else if item.recovered_record_seq > 0 {
            (parts::note(Tone::Plain, html! {
                (v.t("item-recovered"))
                " " (parts::record(v, item.recovered_record_seq))
            }))
        }
        @if let Some(gone) = &item.removed {
            @let words = t!(v, "item-moved-classified-carrier-which", carrier = gone.carrier, organ = gone.organ);
            (note(&words, format!("/removals/{}", segment(&gone.removal_id)), &gone.removal_id))
        }
        @if !item.derived_from_item_id.is_empty() {
            @let words = t!(v, "item-derived-item-not-original", derivation_method = v.value("method", &item.derivation_method));
            (note(&words, parts::item_address(&item.derived_from_item_id), v.t("item-open-original")))
        }
        @if item.derivation_tool == strongroom_film::transcript::BY_MACHINE { (parts::note(Tone::Amber, v.t("item-machine-draft"))) }
        @if item.withdrawn_record_seq > 0 {
            (parts::note(Tone::Amber, html! {
                (v.t("item-withdrawn-note"))
                " " (parts::record(v, item.withdrawn_record_seq))
            }))
        }
        @if item.quarantined {
            @let words = v.t("item-quarantined-note");
            (note(words, format!("/quarantine/{id}"), v.t("ui-release")))
        }
        @if !item.labels_missing.is_empty() {
            @let names = v.join(item.labels_missing.iter().map(|name| v.word(Of::Label, name)));
            (note(&t!(v, "ui-labels-are-missing-names", names), format!("/items/{id}/label"), v.t("item-add-them")))
        }
        @for prompt in &item.prompts {
            @let words = t!(v, "ui-may-kept-without-end", reason = prompt.words);
            (note(&words, address(&format!("/items/{id}/keep"), &[("code", &prompt.trigger)]), v.t("ui-keep-without-end")))
        }
    }
}

fn actions(v: &PageRequest, item: &Item) -> Markup {
    let id = hex::encode(&item.item_id);
    let own = |verb: &str| format!("/items/{id}/{verb}");
    let with = |path: &str| format!("{path}?item={id}");
    let may_be_withdrawn = !item.derived_from_item_id.is_empty() && item.withdrawn_record_seq == 0;
    Actions::new(v)
        .also(&with("/requests/new"), v.t("item-ask-for-it"))
        .also(&own("label"), v.t("ui-label"))
        .also(&with("/cases/bind"), v.t("ui-bind-to-case"))
        .when(may_be_withdrawn, |it| it.also(&own("withdraw"), v.t("item-withdraw")))
        .more(&own("extend"), v.t("ui-keep-longer"))
        .more(&with("/holds/new"), v.t("ui-place-hold"))
        .more(&own("keep"), v.t("ui-keep-without-end"))
        .more(&own("restrict"), v.t("item-restrict"))
        .when(!item.restriction.is_empty(), |it| it.more(&own("unrestrict"), v.t("item-end-restriction")))
        .more(&own("classify"), v.t("item-classify"))
        .more(&own("correct"), v.t("item-correct-times-or-type"))
        .more(&own("camera"), v.t("item-correct-camera"))
        .more(&with("/activities/attach"), v.t("item-add-to-activity"))
        .more(&with("/lists/new"), v.t("ui-give-for-review"))
        .more(&with("/inspections/target"), v.t("ui-inspect"))
        .more(&with("/corrections/new"), v.t("item-correct-term"))
        .more(&with("/disposals/new"), v.t("item-propose-disposal"))
        .more(&with("/removals/new"), v.t("item-remove-as-secret"))
        .more(&with("/reports/trail"), v.t("ui-whole-trail"))
        .more(&with("/requests"), v.t("item-its-requests"))
        .show()
}

fn facts(v: &PageRequest, item: &Item) -> Facts {
    let named = |path: &str, name: &str| parts::link(v, &format!("{path}/{}", segment(name)), name);
    let (start, end) = (item.recorded_start_unix_ms, item.recorded_end_unix_ms);
    let media = item.media.clone().unwrap_or_default();
    // That nobody said where a time comes from matters to an auditor, and only puzzles a clerk.
    let source = |name: &str| {
        let code = strongroom_types::takeover::source(name, &item.findings);
        let words = html! { " " (t!(v, "item-source", source = v.value("start source", code))) };
        if ["", "unknown"].contains(&code) { parts::detail(words) } else { words }
    };
    let length = time::recorded(v, start, end, &item.media_type);
    let picture = media.width.zip(media.height).map(|(width, height)| format!("{width}×{height}"));
    let format: Vec<_> = [media.container.clone()].into_iter().chain(media.codecs.clone()).chain(picture).collect();
    let others = html! { @for one in &item.other_statements { div {
        (if one.replaced { v.t("item-before-correction") } else { v.t("item-another-upload") })
        (time::full(one.recorded_start_unix_ms)) " – " (time::full(one.recorded_end_unix_ms)) " "
        (parts::detail(parts::typed(&one.file_name))) " " (parts::record(v, one.record_seq))
    } } };
    Facts::new()
        .fact(
            v.t("item-recorded"),
            html! { (time::full(start)) br; small.dim { (v.t("item-by-device-clock")) (source(&media.start_source)) } },
        )
        .fact(v.t("ui-length"), html! { (length) @if item.length_ms.is_some() { br; small.dim { (source(&media.length_source)) } } })
        .fact(v.t("item-pauses"), html! { @for pause in &media.pauses {
            div { (time::length(pause.from_ms.into())) " – " (time::length(pause.to_ms.into())) }
        } })
        .fact(parts::Blank::Dark.words(v), parts::Blank::Dark.fact(v, item))
        .fact(parts::Blank::Silent.words(v), parts::Blank::Silent.fact(v, item))
        .fact(v.t("item-also-stated"), others)
        .fact(v.t("item-format"), format.join(" ").trim())
        .fact(v.t("item-position"), &media.position)
        .fact(
            v.t("ui-size"),
            html! { (parts::size(item.size_bytes)) " " (v.value("media type", &item.media_type)) },
        )
        .fact(v.t("ui-name"), &item.display_name)
        .fact(v.t("item-made-with"), if is_by_command(item) { "ffmpeg" } else { &item.derivation_tool })
        .fact(
            v.t("ui-device"),
            if item.device_type.is_empty() { parts::typed(&v.device(&item.device_id)) } else { named("/device", &item.device_id) },
        )
        .fact(v.t("ui-activity"), html! { @for id in &item.activity_ids { div { (named("/activity", id)) } } })
.fact(v.t("item-ingest-due"), html! { @if let Some(due) = item.ingest_due_unix_ms { (time::full(due)) " " (v.value("ingest", &item.ingest)) } })
        .fact(v.t("ui-holds"), parts::matter::holds(v, &item.hold_ids))
        .fact(
            v.t("ui-sealed"),
            html! { (time::at(v, item.sealed_at_unix_ms)) " " (parts::record(v, item.record_seq)) },
        )
        .fact(v.t("item-sent-by"), &item.sent_by)
        .fact(v.t("item-off-site-copies"), html! { @for copy in &item.archives { div { (copy.archive) " · "
            @if copy.state == "archived" { (v.t("item-archived-locked-until")) (time::at(v, copy.locked_until_unix_ms)) }
            @else if copy.state == "missing" { (v.t("item-archive-has-no-good-copy")) }
            @else { (v.t("item-not-archived-yet")) }
        } } })
}

fn is_by_command(item: &Item) -> bool {
    item.derivation_tool.starts_with("ffmpeg ")
}

/// An original's digests are always on paper, since its page is printed for the file.
fn codes(v: &PageRequest, item: &Item) -> Markup {
    let codes = Facts::new()
        .fact(v.t("item-file-name"), &item.file_name)
        .fact(v.t("item-path-on-card"), item.media.as_ref().map_or("", |media| media.path.as_str()))
        .fact(v.t("item-command"), if is_by_command(item) { item.derivation_tool.as_str() } else { "" })
        .fact(v.t("item-id"), html! { span.mono { (hex::encode(&item.item_id)) } })
        .fact("SHA-256", html! { span.mono { (hex::encode(&item.sha256)) } })
        .fact("SM3", html! { @if !item.sm3.is_empty() { span.mono { (hex::encode(&item.sm3)) } } });
    html! {
        details.no-print { summary { (v.t("ui-details")) } (codes) }
        @if item.derived_from_item_id.is_empty() { .printed { (codes) } }
    }
}

fn proof(v: &PageRequest, item: &Item) -> Markup {
    html! {
        details.no-print {
            summary { (v.t("item-receipt-and-how-verify")) }
            .stack {
                p.small { (v.t("item-verify-help")) }
                code.mono { "strongroom verify " (v.t("item-file-policy")) }
                (parts::button(v, &format!("{}/receipt", parts::item_address(&item.item_id)), v.t("item-download-receipt")))
            }
        }
    }
}

fn history(v: &PageRequest, records: &[Record]) -> Markup {
    let shown = if v.has("all") { records.len() } else { RECORDS_SHOWN };
    let row = |record: &Record| {
        let who = if record.actor.is_empty() { v.t("item-cluster") } else { &record.actor };
        cells![
            time::at(v, record.wall_unix_ms),
            html! { span.nowrap { (who) } },
            deed(v, record),
            parts::record(v, record.seq)
        ]
    };
    let table = Table::new(&[v.t("ui-when"), v.t("ui-who"), v.t("ui-what"), v.t("ui-record")]);
    html! {
        section.box {
            h2 { (v.t("ui-history")) " " small { (v.t("item-history-help")) } }
            (table.numbers(&[3]).rows(records.iter().rev().take(shown).map(row)).show(""))
            @if records.len() > shown { p { a href=(v.here_with("all", "yes")) { (t!(v, "item-all-count-records", count = records.len())) } } }
        }
    }
}

/// A record in a few words; all its facts are on its own page.
fn deed(v: &PageRequest, record: &Record) -> Markup {
    let is_done = record.result == "done";
    html! {
        (v.value("act", &record.act))
        @if !is_done { " " span.late { (t!(v, "item-refused-result", result = v.value("result", &record.result))) } }
        @for (name, path) in [("request", "/requests"), ("case", "/case"), ("hold", "/hold"), ("batch", "/disposals")] {
            @if is_done { @if let Some(id) = record.facts.get(name) { " " (parts::link(v, &format!("{path}/{}", segment(id)), id)) } }
        }
        @for name in ["request_act", "label", "value", "trigger", "reason"] {
            @if let Some(value) = record.facts.get(name) { span.dim { " · " (parts::typed(&v.fact(name, value, &record.facts_typed).1)) } }
        }
    }
}
