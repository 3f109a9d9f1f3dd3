//! The page of an item 资料页: its picture and the way to watch it, then why it is kept, and what happened to it.

mod change;
mod kept;

use maud::{Html, html};
use strongroom_client::ClientError;
use strongroom_profile::act::Act;
use strongroom_profile::words::{DISC, Of};
use strongroom_proto::activity::ShowActivityRequest;
use strongroom_proto::catalog::{ExplainItemRequest, Item, ListItemRecordsRequest, Record, ShowItemRequest};
use strongroom_proto::convert::require_field;
use strongroom_proto::ingest::FetchReceiptRequest;
use strongroom_types::states::{ArchivedState, Class};
use strongroom_types::{Message, suspicion};

use super::player::{self, Scope};
use crate::handler::routes;
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::{self, Actions, Facts, Table, Tone, card, cells, described};
use crate::previews::Sight;
use crate::reply::{Answer, Page, Reply, Stop};
use crate::time;
use crate::url::{encode_segment, with_query};
use crate::words::t;

routes! {
    Page "/items/{item}" [ItemShow] show;
    Page "/items/{item}/receipt" [ReceiptFetch] download_receipt;
    Form "/items/{item}/label" [ItemLabel] change::edit_labels;
    Form "/items/{item}/extend" [ItemExtend] change::extend_retention;
    Form "/items/{item}/keep" [ItemTrigger] change::keep_long_term;
    Form "/items/{item}/disc" [ItemLabel] (with_fixed_detail DISC) change::label_with_disc_number;
    Form "/items/{item}/restrict" [ItemRestrict] change::restrict;
    Form "/items/{item}/unrestrict" [ItemUnrestrict] (with_number_param "record") change::unrestrict;
    Form "/items/{item}/withdraw" [ItemWithdraw] change::withdraw_derived_item;
    Form "/items/{item}/classify" [ItemClassify] change::classify;
    Form "/items/{item}/correct" [ItemCorrect] change::correct_times_or_type;
    Form "/items/{item}/camera" [ItemCorrectCamera] change::correct_camera;
}

/// The newest records that are shown without being asked for.
const RECORDS_SHOWN: usize = 12;

async fn show(v: &PageRequest) -> Answer {
    let item = fetch_item(v).await?;
    let why = v.call_cluster(ExplainItemRequest { item_id: item.item_id.clone() }).await?;
    let mut records = Vec::new();
    if v.has_role_for_act(Act::ItemRecords) {
        records = v.call_cluster(ListItemRecordsRequest { item_id: item.item_id.clone() }).await?.records;
    }
    let derived = v.fetch_items_for_cards(&item.derived_item_ids).await;
    let others: Vec<_> =
        item.recording_item_ids.iter().filter(|id| !item.derived_item_ids.contains(id)).cloned().collect();
    let others = v.fetch_items_for_cards(&others).await;
    let lead = if item.removed.is_none() {
        fetch_picture_and_summary_html(v, &item).await?
    } else {
        html! {}
    };
    // The times among them stand with the facts.
    let known =
        item.known_labels.iter().filter(|(name, value)| !item.labels.contains_key(*name) && !value.contains("+08:00"));
    let labels =
        item.labels.iter().chain(known).fold(Facts::new(), |facts, (name, value)| {
            facts.with_fact(&v.agency_word_for_code(Of::Label, name), value)
        });
    Page::new(card::item_title(v, &item))
        .with_breadcrumb("/items", v.translate("ui-items"))
        .with_breadcrumb(with_query("/items", &[("unit", &item.unit_id)]), v.unit_name(&item.unit_id))
        .with_html_beside_title(status_tags_html(v, &item))
        .with_actions(html! { @if item.removed.is_none() { (action_buttons_html(v, &item)) } (parts::print_button(v)) })
        .into_answer(html! {
            (lead)
            (warnings_html(v, &item))
            .split {
                .stack {
                    @if !item.restrictions.is_empty() { (restrictions_html(v, &item)) }
                    (kept::retention_reasons_html(v, &item, &why))
                    @if !derived.is_empty() { (parts::section_html(v.translate("item-derived-items"), parts::item_cards(v, &derived))) }
                    @if !others.is_empty() { (parts::section_html(v.translate("item-same-recording"), parts::item_cards(v, &others))) }
                    @if item.labels.len() + item.known_labels.len() > 0 { (parts::section_html(v.translate("ui-labels"), labels)) }
                    @if !records.is_empty() { (history_html(v, &records)) }
                }
                .box { (detail_facts(v, &item)) (ids_and_digests_html(v, &item)) (receipt_help_html(v, &item)) }
            }
        })
}

/// The picture, what it shows, and the one button: to watch, or to ask for that.
async fn fetch_picture_and_summary_html(v: &PageRequest, item: &Item) -> Result<Html, Stop> {
    let ids = std::slice::from_ref(&item.item_id);
    let view =
        if v.has_role_for_act(Act::ViewBegin) { may::fetch_view_verdicts(v, ids, "").await?.pop() } else { None };
    let facts = Facts::new()
        .with_fact(v.translate("ui-recorded"), time::format_date_time(item.recorded_start_unix_ms))
        .with_fact(v.translate("ui-length"), card::item_duration_text(v, item))
        .with_fact(
            v.translate("item-recorded-by"),
            if described::is_name_hidden(item) { "" } else { &item.recorded_by },
        );
    let facts = add_activity_facts(v, item, facts).await.with_fact(v.translate("ui-unit"), v.unit_name(&item.unit_id));
    let closed = |why: Html| html! { .shot.closed.no-print { b { (v.translate("item-no-picture-shown")) } (why) } };
    let (picture, button) = match &view {
        Some(View::Free) => (
            html! { .shot.no-print { (card::preview_canvas_html(v, item)) } },
            player::watch(v, &Scope::Item(item.item_id.clone()), &[], v.translate("ui-view")),
        ),
        Some(View::Under(request)) => (
            match card::cached_visibility(v, item) {
                Some(Sight::Under { has_picture: true, .. }) => {
                    html! { .shot.no-print { (card::preview_canvas_html(v, item)) } }
                }
                Some(Sight::Under { has_picture: false, .. } | Sight::Free | Sight::Closed) | None => {
                    closed(html! { (t!(v, "item-viewed-under-request", request)) })
                }
            },
            player::watch(v, &Scope::Request(request.clone()), &item.item_id, v.translate("ui-view")),
        ),
        Some(View::Refused(refusal)) => {
            (closed(parts::refusal_small_print(v, refusal)), parts::request_view_button(v, ids))
        }
        None => (closed(html! { (v.translate("item-role-views-nothing")) }), html! {}),
    };
    Ok(html! { .box.lead { (picture) .stack { (facts) .buttons { (button) } } } })
}

async fn download_receipt(v: &PageRequest) -> Answer {
    let item = fetch_item(v).await?;
    let receipt =
        v.call_cluster(FetchReceiptRequest { item_id: item.item_id.clone(), check_stored: false }).await?.receipt;
    let facts = (v.console.verify_receipt)(&receipt).map_err(|detail| ClientError::Protocol { detail })?;
    if facts.item != v.parse_param("item")? {
        let detail = v.translate("item-receipt-another-item");
        return Err(ClientError::Protocol { detail: Message::text(detail) }.into());
    }
    let name = if item.file_name.is_empty() { v.param("item") } else { &item.file_name };
    Ok(Reply::download(&format!("{name}.receipt"), "application/octet-stream", receipt))
}

async fn fetch_item(v: &PageRequest) -> Result<Item, Stop> {
    let item =
        require_field("item", v.call_cluster(ShowItemRequest { item_id: v.parse_item_id("item")? }).await?.item)?;
    v.prepare_cards(std::slice::from_ref(&item)).await;
    Ok(item)
}

/// Adds the activity, its officers and its other recordings. Nothing where the item's words may be hidden from the reader.
async fn add_activity_facts(v: &PageRequest, item: &Item, facts: Facts) -> Facts {
    let is_open = item.restriction.is_empty() && item.class() != Some(Class::StateSecret);
    let is_reached = parts::filter::units_in_reach(v).iter().any(|unit| unit.unit_id == item.unit_id);
    let Some(activity_id) = item.activity_ids.first() else { return facts };
    let may_read_activity = is_open && is_reached && v.has_role_for_act(Act::ActivityShow);
    if !may_read_activity {
        return facts;
    }
    // A station may name an activity that nobody has opened yet.
    let shown = v.call_cluster(ShowActivityRequest { activity_id: activity_id.clone() }).await;
    let Some(mut report) = shown.ok().and_then(|shown| shown.report) else { return facts };
    report.items.retain(|one| one.counts);
    report.items.sort_by_key(|one| one.corrected_start_unix_ms);
    let Some(index) = report.items.iter().position(|one| one.item_id == item.item_id) else { return facts };
    let one = report.activity.unwrap_or_default();
    let start = report.items[index].corrected_start_unix_ms;
    let beside = |by: isize, words: &str| {
        let other = index.checked_add_signed(by).and_then(|index| report.items.get(index));
        html! { @if let Some(other) = other { span.no-print { " · " (parts::link_if_allowed(v, &parts::item_address(&other.item_id), words)) } } }
    };
    let among = html! {
        (t!(v, "item-number-of-count", number = index + 1, count = report.items.len()))
        (beside(-1, v.translate("item-previous"))) (beside(1, v.translate("item-next")))
    };
    facts
        .with_fact(v.translate("ui-party"), one.party)
        .with_fact(v.translate("ui-matter"), one.matter)
        .with_fact(v.translate("ui-place"), one.place)
        .with_fact(v.translate("ui-officers"), v.join_words(one.officers.into_iter().map(|officer| officer.name)))
        .with_fact(
            v.translate("item-corrected-start"),
            html! { @if start != item.recorded_start_unix_ms { (time::format_date_time(start)) } },
        )
        .with_fact(v.translate("item-recording"), among)
}

fn status_tags_html(v: &PageRequest, item: &Item) -> Html {
    html! {
        @if !item.hold_ids.is_empty() { (parts::tag_html(Tone::Blue, v.translate("ui-on-hold"))) }
        @if !item.class.is_empty() { (parts::tag_html(Tone::Plain, v.translate_code("class", &item.class))) }
        @for class in item.classes.iter().skip(1) { (parts::tag_html(Tone::Plain, v.translate_code("class", class))) }
        @if !item.restriction.is_empty() {
            (parts::tag_html(Tone::Amber, t!(v, "item-restricted-restriction", restriction = v.translate_code("restriction", &item.restriction))))
        }
        @for finding in &item.findings { (parts::tag_html(Tone::Amber, v.translate_code("finding", finding))) }
    }
}

fn restrictions_html(v: &PageRequest, item: &Item) -> Html {
    let rows = item.restrictions.iter().map(|one| {
        let set_on = match &one.set_on_item_id {
            id if *id == item.item_id => html! { (v.translate("item-this-item")) },
            id if id.is_empty() => html! { (v.translate("item-another-of-recording")) },
            id => parts::link_if_allowed(v, &parts::item_address(id), v.translate("item-another-of-recording")),
        };
        let cause = if one.kind == "suspected-secret" { suspicion::coded_reason_to_message(&one.reason) } else { None };
        let reason = cause.map_or_else(|| one.reason.clone(), |cause| v.render_message(&cause));
        cells![
            v.translate_code("restriction", &one.kind),
            parts::user_text_html(&reason),
            set_on,
            html! { (parts::user_text_html(&one.set_by)) @if let Some(at) = one.set_at_unix_ms { " " (time::short_time_html(v, at)) } },
            parts::ledger_record_link(v, one.record_seq)
        ]
    });
    let table = Table::new(&[
        v.translate("ui-kind"),
        v.translate("ui-reason"),
        v.translate("item-set-on"),
        v.translate("ui-who"),
        v.translate("ui-record"),
    ]);
    parts::section_html(v.translate("item-restrictions"), table.right_align_columns(&[4]).with_rows(rows).into_html(""))
}

fn quarantine_note(v: &PageRequest, item: &Item) -> &'static str {
    let has_finding = |code: &str| item.findings.iter().any(|finding| finding == code);
    if has_finding("ERASED_BEFORE_RESTORE") {
        v.translate("item-erased-before-restore-note")
    } else if has_finding("DISPOSED_BEFORE") {
        v.translate("item-disposed-before-note")
    } else {
        v.translate("item-quarantined-note")
    }
}

/// Warnings that need somebody's attention.
fn warnings_html(v: &PageRequest, item: &Item) -> Html {
    let id = hex::encode(&item.item_id);
    let note = |words: &str, address: String, verb| {
        parts::callout(Tone::Amber, html! { (words) " " (parts::secondary_button(v, &address, verb)) })
    };
    html! {
        @if let Some(loss) = &item.loss {
            (parts::callout(Tone::Amber, html! {
                (parts::lost_or_damaged_tag(v, loss)) " "
                (t!(v, "item-of-cannot-be-read", size_bytes = parts::format_size(loss.size_bytes), lost_bytes = parts::format_size(loss.lost_bytes)))
                " " (parts::ledger_record_link(v, loss.record_seq)) " " (parts::secondary_button(v, "/losses", v.translate("ui-losses")))
            }))
        } @else if item.recovered_record_seq > 0 {
            (parts::callout(Tone::Plain, html! {
                (v.translate("item-recovered"))
                " " (parts::ledger_record_link(v, item.recovered_record_seq))
            }))
        }
        @if let Some(gone) = &item.removed {
            @let words = t!(v, "item-moved-classified-carrier-which", carrier = gone.carrier, organ = gone.organ);
            (note(&words, format!("/removals/{}", encode_segment(&gone.removal_id)), &gone.removal_id))
        }
        @if !item.derived_from_item_id.is_empty() {
            @let words = t!(v, "item-derived-item-not-original", derivation_method = v.translate_code("method", &item.derivation_method));
            (note(&words, parts::item_address(&item.derived_from_item_id), v.translate("item-open-original")))
        }
        @if item.derivation_tool == strongroom_film::transcript::BY_MACHINE { (parts::callout(Tone::Amber, v.translate("item-machine-draft"))) }
        @if item.withdrawn_record_seq > 0 {
            (parts::callout(Tone::Amber, html! {
                (v.translate("item-withdrawn-note"))
                " " (parts::ledger_record_link(v, item.withdrawn_record_seq))
            }))
        }
        @if item.quarantined {
            @let words = quarantine_note(v, item);
            (note(words, format!("/quarantine/{id}"), v.translate("ui-release")))
        }
        @if !item.labels_missing.is_empty() {
            @let names = v.join_words(item.labels_missing.iter().map(|name| v.agency_word_for_code(Of::Label, name)));
            (note(&t!(v, "ui-labels-are-missing-names", names), format!("/items/{id}/label"), v.translate("item-add-them")))
        }
        @for prompt in &item.prompts {
            @let words = t!(v, "ui-may-kept-without-end", reason = prompt.words);
            (note(&words, with_query(&format!("/items/{id}/keep"), &[("code", &prompt.trigger)]), v.translate("ui-keep-without-end")))
        }
    }
}

fn action_buttons_html(v: &PageRequest, item: &Item) -> Html {
    let id = hex::encode(&item.item_id);
    let own = |verb: &str| format!("/items/{id}/{verb}");
    let with = |path: &str| format!("{path}?item={id}");
    let may_be_withdrawn = !item.derived_from_item_id.is_empty() && item.withdrawn_record_seq == 0;
    Actions::new(v)
        .with_secondary_button(&with("/requests/new"), v.translate("item-ask-for-it"))
        .with_secondary_button(&own("label"), v.translate("ui-label"))
        .with_secondary_button(&with("/cases/bind"), v.translate("ui-bind-to-case"))
        .add_if(may_be_withdrawn, |it| it.with_secondary_button(&own("withdraw"), v.translate("item-withdraw")))
        .with_rarely_used_button(&own("extend"), v.translate("ui-keep-longer"))
        .with_rarely_used_button(&with("/holds/new"), v.translate("ui-place-hold"))
        .with_rarely_used_button(&own("keep"), v.translate("ui-keep-without-end"))
        .with_rarely_used_button(&own("restrict"), v.translate("item-restrict"))
        .add_if(!item.restriction.is_empty(), |it| {
            it.with_rarely_used_button(&own("unrestrict"), v.translate("item-end-restriction"))
        })
        .with_rarely_used_button(&own("classify"), v.translate("item-classify"))
        .with_rarely_used_button(&own("correct"), v.translate("item-correct-times-or-type"))
        .with_rarely_used_button(&own("camera"), v.translate("item-correct-camera"))
        .with_rarely_used_button(&with("/activities/attach"), v.translate("item-add-to-activity"))
        .with_rarely_used_button(&with("/lists/new"), v.translate("ui-give-for-review"))
        .with_rarely_used_button(&with("/inspections/target"), v.translate("ui-inspect"))
        .with_rarely_used_button(&with("/corrections/new"), v.translate("item-correct-term"))
        .with_rarely_used_button(&with("/disposals/new"), v.translate("item-propose-disposal"))
        .with_rarely_used_button(&with("/removals/new"), v.translate("item-remove-as-secret"))
        .with_rarely_used_button(&with("/reports/trail"), v.translate("ui-whole-trail"))
        .with_rarely_used_button(&with("/requests"), v.translate("item-its-requests"))
        .into_html()
}

fn detail_facts(v: &PageRequest, item: &Item) -> Facts {
    let named = |path: &str, name: &str| parts::link_if_allowed(v, &format!("{path}/{}", encode_segment(name)), name);
    let start = item.recorded_start_unix_ms;
    let end = item.recorded_end_unix_ms;
    let media = item.media.clone().unwrap_or_default();
    // That nobody said where a time comes from matters to an auditor, and only puzzles a clerk.
    let source = |name: &str| {
        let code = strongroom_types::takeover::time_source_to_show(name, &item.findings);
        let words = html! { " " (t!(v, "item-source", source = v.translate_code("start source", code))) };
        if ["", "unknown"].contains(&code) { parts::detail_only_html(words) } else { words }
    };
    let length = time::format_recording_length(v, start, end, &item.media_type);
    let picture = media.width.zip(media.height).map(|(width, height)| format!("{width}×{height}"));
    let format: Vec<_> = [media.container.clone()].into_iter().chain(media.codecs.clone()).chain(picture).collect();
    let others = html! { @for one in &item.other_statements { div {
        (if one.replaced { v.translate("item-before-correction") } else { v.translate("item-another-upload") })
        (time::format_date_time(one.recorded_start_unix_ms)) " – " (time::format_date_time(one.recorded_end_unix_ms)) " "
        (parts::detail_only_html(parts::user_text_html(&one.file_name))) " " (parts::ledger_record_link(v, one.record_seq))
    } } };
    Facts::new()
        .with_fact(
            v.translate("item-recorded"),
            html! { (time::format_date_time(start)) br; small.dim { (v.translate("item-by-device-clock")) (source(&media.start_source)) } },
        )
        .with_fact(v.translate("ui-length"), html! { (length) @if item.length_ms.is_some() { br; small.dim { (source(&media.length_source)) } } })
        .with_fact(v.translate("item-pauses"), html! { @for pause in &media.pauses {
            div { (time::format_length_hms(pause.from_ms.into())) " – " (time::format_length_hms(pause.to_ms.into())) }
        } })
        .with_fact(parts::Blank::Dark.label(v), parts::Blank::Dark.stretches_html(v, item))
        .with_fact(parts::Blank::Silent.label(v), parts::Blank::Silent.stretches_html(v, item))
        .with_fact(v.translate("item-also-stated"), others)
        .with_fact(v.translate("item-format"), format.join(" ").trim())
        .with_fact(v.translate("item-position"), &media.position)
        .with_fact(
            v.translate("ui-size"),
            html! { (parts::format_size(item.size_bytes)) " " (v.translate_code("media type", &item.media_type)) },
        )
        .with_fact(v.translate("ui-name"), &item.display_name)
        .with_fact(v.translate("item-made-with"), if is_made_by_ffmpeg(item) { "ffmpeg" } else { &item.derivation_tool })
        .with_fact(
            v.translate("ui-device"),
            if item.device_type.is_empty() { parts::user_text_html(&v.device_name(&item.device_id)) } else { named("/device", &item.device_id) },
        )
        .with_fact(v.translate("ui-activity"), html! { @for id in &item.activity_ids { div { (named("/activity", id)) } } })
.with_fact(v.translate("item-ingest-due"), html! { @if let Some(due) = item.ingest_due_unix_ms { (time::format_date_time(due - 1)) " " (v.translate_code("ingest", &item.ingest)) } })
        .with_fact(v.translate("ui-holds"), parts::matter::hold_links(v, &item.hold_ids))
        .with_fact(
            v.translate("ui-sealed"),
            html! { (time::short_time_html(v, item.sealed_at_unix_ms)) " " (parts::ledger_record_link(v, item.record_seq)) },
        )
        .with_fact(v.translate("item-sent-by"), &item.sent_by)
        .with_fact(v.translate("item-off-site-copies"), html! { @for copy in &item.archives { div { (copy.archive) " · "
            @if copy.state() == Some(ArchivedState::Archived) { (v.translate("item-archived-locked-until")) (time::short_time_html(v, copy.locked_until_unix_ms)) }
            @else if copy.state() == Some(ArchivedState::Missing) { (v.translate("item-archive-has-no-good-copy")) }
            @else { (v.translate("item-not-archived-yet")) }
        } } })
}

fn is_made_by_ffmpeg(item: &Item) -> bool {
    item.derivation_tool.starts_with("ffmpeg ")
}

/// An original's digests are always on paper, since its page is printed for the file.
fn ids_and_digests_html(v: &PageRequest, item: &Item) -> Html {
    let codes = Facts::new()
        .with_fact(v.translate("item-file-name"), &item.file_name)
        .with_fact(v.translate("item-path-on-card"), item.media.as_ref().map_or("", |media| media.path.as_str()))
        .with_fact(
            v.translate("item-command"),
            if is_made_by_ffmpeg(item) { item.derivation_tool.as_str() } else { "" },
        )
        .with_fact(v.translate("item-id"), html! { span.mono { (hex::encode(&item.item_id)) } })
        .with_fact("SHA-256", html! { span.mono { (hex::encode(&item.sha256)) } })
        .with_fact("SM3", html! { @if !item.sm3.is_empty() { span.mono { (hex::encode(&item.sm3)) } } });
    html! {
        details.no-print { summary { (v.translate("ui-details")) } (codes) }
        @if item.derived_from_item_id.is_empty() { .printed { (codes) } }
    }
}

fn receipt_help_html(v: &PageRequest, item: &Item) -> Html {
    html! {
        details.no-print {
            summary { (v.translate("item-receipt-and-how-verify")) }
            .stack {
                p.small { (v.translate("item-verify-help")) }
                code.mono { "strongroom verify " (v.translate("item-file-policy")) }
                (parts::secondary_button(v, &format!("{}/receipt", parts::item_address(&item.item_id)), v.translate("item-download-receipt")))
            }
        }
    }
}

fn history_html(v: &PageRequest, records: &[Record]) -> Html {
    let shown = if v.has_param("all") { records.len() } else { RECORDS_SHOWN };
    let row = |record: &Record| {
        let who = if record.actor.is_empty() { v.translate("item-cluster") } else { &record.actor };
        cells![
            time::short_time_html(v, record.wall_unix_ms),
            html! { span.nowrap { (who) } },
            record_summary_html(v, record),
            parts::ledger_record_link(v, record.seq)
        ]
    };
    let table =
        Table::new(&[v.translate("ui-when"), v.translate("ui-who"), v.translate("ui-what"), v.translate("ui-record")]);
    html! {
        section.box {
            h2 { (v.translate("ui-history")) " " small { (v.translate("item-history-help")) } }
            (table.right_align_columns(&[3]).with_rows(records.iter().rev().take(shown).map(row)).into_html(""))
            @if records.len() > shown { p { a href=(v.address_with_param("all", "yes")) { (t!(v, "item-all-count-records", count = records.len())) } } }
        }
    }
}

/// A record in a few words; all its facts are on its own page.
fn record_summary_html(v: &PageRequest, record: &Record) -> Html {
    let is_done = record.was_carried_out();
    html! {
        (v.translate_code("act", &record.act))
        @if !is_done { " " span.late { (t!(v, "item-refused-result", result = v.translate_code("result", &record.result))) } }
        @for (name, path) in [("request", "/requests"), ("case", "/case"), ("hold", "/hold"), ("batch", "/disposals")] {
            @if is_done { @if let Some(id) = record.facts.get(name) { " " (parts::link_if_allowed(v, &format!("{path}/{}", encode_segment(id)), id)) } }
        }
        @for name in ["request_act", "label", "value", "trigger", "reason"] {
            @if let Some(value) = record.facts.get(name) { span.dim { " · " (parts::user_text_html(&v.translate_fact(name, value, &record.facts_typed).1)) } }
        }
    }
}
