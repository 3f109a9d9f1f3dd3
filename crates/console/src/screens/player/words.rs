//! Transcripts, shown and searched. They are footage: no index has their words, and a search is a recorded view of each.

use bytes::Bytes;
use maud::{Html, html};
use strongroom_film::ffmpeg::viewing::SessionItem;
use strongroom_film::transcript::Transcript;
use strongroom_profile::derived::Method;
use strongroom_proto::access::{BeginViewRequest, EndSessionRequest};
use strongroom_proto::case::ListCaseItemsRequest;
use strongroom_proto::catalog::Item;
use strongroom_proto::convert;
use strongroom_proto::request;
use strongroom_proto::search::SearchItemsRequest;
use strongroom_types::DeviceId;

use super::lines::{lines_with_words, matching_lines_html};
use super::{media, seat};
use crate::form::{Field, Form};
use crate::markup;
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::{self, Tone};
use crate::pick;
use crate::reply::{Answer, Page, Stop};
use crate::time;
use crate::viewings::Shown;
use crate::viewings::sitting::{Film, Sitting};
use crate::words::t;

const CHOSEN_MAX: usize = 200;
/// How many items one step asks the catalogue for at a time.
const STEP_ITEMS: u32 = 100;
/// Most items have no transcript, so a step asks again until it has found half as many.
const STEP_CALLS_MAX: usize = 10;

/// The transcript that was opened beside a film, and buttons that open its others.
pub(super) async fn fetch_transcript_panel_html(v: &PageRequest, sitting: &Sitting, film: &Film) -> Result<Html, Stop> {
    let mut others = v.fetch_items(&film.item.derived_item_ids).await?;
    others.retain(|one| is_transcript(one) && one.withdrawn_record_seq == 0);
    if others.is_empty() {
        return Ok(html! {});
    }
    let mut opened = html! {};
    let open = seat::views_of_sitting(v, sitting)
        .into_iter()
        .find(|one| hex::encode(&one.items[0].item_id) == v.param("words"));
    if let Some(viewing) = open {
        Box::pin(seat::end_view_if_refused(v, &viewing)).await?;
        others.retain(|one| one.item_id != viewing.items[0].item_id);
        opened = match media::detect_item_format(v, &viewing).await {
            Ok(Shown::Transcript(transcript)) => html! {
                @if transcript.is_draft { (parts::callout(Tone::Amber, v.translate("player-machine-made-not-confirmed"))) }
                #said data-view={ "/viewing/" (viewing.session) } { @for line in &transcript.lines {
                    button.mark type="button" data-seek=(line.from.seconds()) data-until=(line.to.seconds()) {
                        span { (format!("{:.8}", line.from.to_string())) } b { (parts::user_text_html(&line.speaker)) } (parts::user_text_html(&line.words))
                    }
                } }
            },
            Ok(Shown::Media(_) | Shown::Pages(_)) | Err(_) => {
                parts::callout(Tone::Amber, v.translate("player-item-cannot-shown"))
            }
        };
    }
    let (ids, request): (Vec<_>, _) =
        (others.iter().map(|one| one.item_id.clone()).collect(), &sitting.playlist.request.request_id);
    let ways = may::fetch_view_verdicts(v, &ids, request).await?;
    Ok(html! { section.box {
        .buttons {
            h2 { (v.translate("ui-transcript")) }
            @for (one, way) in others.iter().zip(&ways) { @match way {
                View::Refused(refusal) => (parts::refusal_small_print(v, refusal)),
                View::Under(other) if other != request => p.small { (v.translate("player-only-under-request")) (parts::matter::link_by_id(v, "requests", other)) },
                View::Free | View::Under(_) => button.btn form="cameras" name="words" value=(hex::encode(&one.item_id)) {
                    (t!(v, "player-show-transcript", person = one.sent_by, time = time::format_time(one.sealed_at_unix_ms, "%m-%d %H:%M")))
                },
            } }
        }
        (opened)
    } })
}

/// One step of a search. A case, or a unit's days, can take any number of them.
pub(super) async fn search_transcripts(v: &PageRequest) -> Answer {
    let title = v.translate("ui-search-transcripts");
    let sought = v.param("sought");
    let (mut items, next) = if v.has_param("every") {
        fetch_transcripts_in_date_range(v).await?
    } else {
        fetch_items_with_derived(v, title).await?
    };
    let left_out = parts::hidden_items_note(v, &items);
    items.retain(is_transcript);
    v.prepare_cards(&items).await;
    let more = html! { @if !next.is_empty() { (parts::callout(Tone::Amber, v.translate("player-more-to-search"))) } };
    Form::new(title, "/items")
        .with_introduction(parts::item_cards(v, &items))
        .with_introduction(html! { (left_out) (more) })
        .with_introduction(v.translate("player-search-help"))
        .with_field(Field::text("sought", v.translate("ui-words")))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let mut found = Vec::new();
    let mut without_count = 0_usize;
    // A refused view counts against the person in the monthly report, so a search asks for none that would be refused.
    let ids: Vec<_> = items.iter().map(|item| item.item_id.clone()).collect();
    let ways = may::fetch_view_verdicts(v, &ids, "").await?;
    for (item, way) in items.iter().zip(ways) {
        let transcript = match way {
            View::Free => read_transcript_in_logged_view(v, item, v.param_line("reason")).await,
            View::Under(request) => {
                Err(v.invalid_input_error(format!("{}{request}", v.translate("player-only-under-request"))))
            }
            View::Refused(refusal) => Err((*refusal).into()),
        };
        let shown = match transcript {
            Ok(Some(transcript)) if v.has_param("every") && lines_with_words(&transcript, sought).next().is_none() => {
                without_count += 1;
                continue;
            }
            Ok(Some(transcript)) => matching_lines_html(v, &transcript, sought),
            Ok(None) => parts::callout(Tone::Amber, v.translate("player-format-unknown")),
            Err(Stop::Failed(error)) if !error.is_outage() => parts::callout(
                Tone::Amber,
                t!(
                    v,
                    "player-not-searched-reason",
                    reason = error.refusal().map(|refusal| v.render_message(&refusal.message)).unwrap_or_default()
                ),
            ),
            Err(stop) => return Err(stop),
        };
        found.push(html! { section.box { h2 { (parts::item_link(v, item)) } (shown) } });
    }
    Page::new(title).with_html_beside_title(parts::user_text_html(sought)).into_answer(html! {
        (left_out)
        @if items.is_empty() && markup::is_blank(&left_out) {
            .box { @if next.is_empty() && !v.has_param("page") { (v.translate("player-items-no-transcript")) } @else { (v.translate("player-step-no-transcript")) } }
        }
        @for one in found { (one) }
        @if without_count > 0 { .box { (t!(v, "player-searched-without-words", count = without_count)) } }
        @if !next.is_empty() {
            form.box method="post" action=(v.address_with_param("page", &hex::encode(&next))) {
                (v.form_key_input_html())
                @for name in ["sought", "reason"] { (Field::hidden(name, "").to_html(v)) }
                (more)
                .buttons { button.btn.go { (v.translate("pick-go-on")) } }
            }
        }
    })
}

fn is_transcript(item: &Item) -> bool {
    item.derivation_method == Method::Transcript.name()
}

/// The next transcripts of a unit and days. Without days, the index of the device `desk` has all derived items. With them, a
/// transcript counts by its own time, since its original may be gone, and by its original's, which may be corrected.
async fn fetch_transcripts_in_date_range(v: &PageRequest) -> Result<(Vec<Item>, Bytes), Stop> {
    let has_days = v.has_param("from") || v.has_param("to");
    let asked = SearchItemsRequest {
        unit_id: v.param_line("unit"),
        from_unix_ms: pick::parse_optional_instant(v, "from")?,
        to_unix_ms: v.has_param("to").then(|| v.parse_day_end("to")).transpose()?,
        device_id: if has_days { "" } else { DeviceId::DESK }.to_owned(),
        page_size: STEP_ITEMS,
        ..Default::default()
    };
    if asked.from_unix_ms.zip(asked.to_unix_ms).is_some_and(|(from, to)| from >= to) {
        return Err(v.invalid_input_error(v.translate("player-days-reversed")));
    }
    let mut items = Vec::new();
    let mut page_token = v.parse_page_token()?;
    for _ in 0..STEP_CALLS_MAX {
        let found = v.call_cluster(SearchItemsRequest { page_token, ..asked.clone() }).await?;
        if found.indexing {
            return Err(v.invalid_input_error(v.translate("search-indexing")));
        }
        let hits: Vec<_> = found.hits.into_iter().filter_map(|hit| hit.item).collect();
        let derived: Vec<_> = hits.iter().flat_map(|item| item.derived_item_ids.clone()).collect();
        for item in hits.into_iter().filter(is_transcript).chain(v.fetch_items(&derived).await?) {
            if items.iter().all(|known: &Item| known.item_id != item.item_id) {
                items.push(item);
            }
        }
        page_token = found.next_page_token;
        if page_token.is_empty() || items.len() >= STEP_ITEMS as usize / 2 {
            break;
        }
    }
    Ok((items, page_token))
}

/// The chosen items, or the next of a case's evidence, with all that was derived from them.
async fn fetch_items_with_derived(v: &PageRequest, title: &str) -> Result<(Vec<Item>, Bytes), Stop> {
    let mut derived = Vec::<Bytes>::new();
    let (ids, next): (Vec<_>, _) = if v.has_param("whole") {
        let case_id = v.param_line("whole");
        let page_token = v.parse_page_token()?;
        let part = v.call_cluster(ListCaseItemsRequest { case_id, page_size: STEP_ITEMS, page_token }).await?;
        // Those that are gone stay in the list, so that the page names them as left out. Their transcripts may remain.
        let evidence: Vec<_> = part.bindings.into_iter().filter(|one| one.correction_id.is_empty()).collect();
        derived.extend(evidence.iter().flat_map(|one| one.remaining_derived_item_ids.clone()));
        (evidence.into_iter().map(|one| one.item_id).collect(), part.next_page_token)
    } else {
        (pick::require_picked_items(v, title).await?.into_iter().map(|item| item.item_id).collect(), Bytes::new())
    };
    if ids.len() > CHOSEN_MAX {
        return Err(v.invalid_input_error(t!(v, "player-too-many-items", items_max = CHOSEN_MAX)));
    }
    let mut items = v.fetch_items(&ids).await?;
    derived.extend(items.iter().flat_map(|item| item.derived_item_ids.clone()));
    items.retain(|item| !derived.contains(&item.item_id));
    items.extend(v.fetch_items(&derived).await?);
    Ok((items, next))
}

/// Reads a transcript in a recorded view.
pub(crate) async fn read_transcript_in_logged_view(
    v: &PageRequest,
    item: &Item,
    reason: String,
) -> Result<Option<Transcript>, Stop> {
    // Each search is a view of its own, so the client draws the keys.
    let asked = BeginViewRequest { item_id: item.item_id.clone(), reason, ..Default::default() };
    let begun = Box::pin(v.client.ask(asked)).await?;
    let session = convert::parse_fixed_bytes("session_id", &begun.session_id)?;
    let granted = convert::require_field("item", begun.item)?;
    let read = Box::pin(SessionItem { client: &v.client, session, granted: &granted }.fetch_transcript()).await;
    Box::pin(v.client.ask(request!(EndSessionRequest { session_id: begun.session_id, complete: read.is_ok() })))
        .await?;
    read.map_err(|failure| v.stop_from_failure(&failure))
}
