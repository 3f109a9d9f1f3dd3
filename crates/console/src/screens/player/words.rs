//! Transcripts, shown and searched. They are footage: no index has their words, and a search is a recorded view of each.

use bytes::Bytes;
use maud::{Markup, html};
use strongroom_film::ffmpeg::viewing::SessionItem;
use strongroom_film::transcript::{Line, Transcript};
use strongroom_profile::derived::Method;
use strongroom_proto::access::{BeginViewRequest, EndSessionRequest};
use strongroom_proto::case::ListCaseItemsRequest;
use strongroom_proto::catalog::Item;
use strongroom_proto::convert;
use strongroom_proto::request;
use strongroom_proto::search::SearchItemsRequest;
use strongroom_types::{DeviceId, text::folded};

use super::{media, watch};
use crate::form::{Field, Form};
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::{self, Tone, cells, matter::table};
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

/// The lines that have these words.
pub(super) fn lines(v: &PageRequest, transcript: &Transcript, sought: &str) -> Markup {
    let rows = having(transcript, sought).map(|line| {
        cells![format!("{:.8}", line.from.to_string()), parts::typed(&line.speaker), parts::typed(&line.words)]
    });
    html! {
        @if transcript.is_draft { (parts::note(Tone::Amber, v.t("player-machine-made-not-confirmed"))) }
        (table(v, "player-word-heads").rows(rows).show(v.t("player-nothing-was-found")))
    }
}

/// The transcript that was opened beside a film, and buttons that open its others.
pub(super) async fn beside(v: &PageRequest, sitting: &Sitting, film: &Film) -> Result<Markup, Stop> {
    let mut others = v.entries(&film.item.derived_item_ids).await?;
    others.retain(|one| is_transcript(one) && one.withdrawn_record_seq == 0);
    if others.is_empty() {
        return Ok(html! {});
    }
    let mut opened = html! {};
    let open = watch::views(v, sitting).into_iter().find(|one| hex::encode(&one.items[0].item_id) == v.get("words"));
    if let Some(viewing) = open {
        Box::pin(super::check(v, &viewing)).await?;
        others.retain(|one| one.item_id != viewing.items[0].item_id);
        opened = match media::shown(v, &viewing).await {
            Ok(Shown::Transcript(transcript)) => html! {
                @if transcript.is_draft { (parts::note(Tone::Amber, v.t("player-machine-made-not-confirmed"))) }
                #said data-view={ "/viewing/" (viewing.session) } { @for line in &transcript.lines {
                    button.mark type="button" data-seek=(line.from.seconds()) data-until=(line.to.seconds()) {
                        span { (format!("{:.8}", line.from.to_string())) } b { (parts::typed(&line.speaker)) } (parts::typed(&line.words))
                    }
                } }
            },
            Ok(Shown::Media(_) | Shown::Pages(_)) | Err(_) => parts::note(Tone::Amber, v.t("player-item-cannot-shown")),
        };
    }
    let (ids, request): (Vec<_>, _) =
        (others.iter().map(|one| one.item_id.clone()).collect(), &sitting.playlist.request.request_id);
    let ways = may::views(v, &ids, request).await?;
    Ok(html! { section.box {
        .buttons {
            h2 { (v.t("ui-transcript")) }
            @for (one, way) in others.iter().zip(&ways) { @match way {
                View::Refused(refusal) => (parts::why_not(v, refusal)),
                View::Under(other) if other != request => p.small { (v.t("player-only-under-request")) (parts::matter::named(v, "requests", other)) },
                View::Free | View::Under(_) => button.btn form="cameras" name="words" value=(hex::encode(&one.item_id)) {
                    (t!(v, "player-show-transcript", person = one.sent_by, time = time::written(one.sealed_at_unix_ms, "%m-%d %H:%M")))
                },
            } }
        }
        (opened)
    } })
}

fn having<'a>(transcript: &'a Transcript, sought: &str) -> impl Iterator<Item = &'a Line> + use<'a> {
    let sought = folded(sought);
    transcript.lines.iter().filter(move |line| folded(&format!("{}{}", line.speaker, line.words)).contains(&sought))
}

/// One step of a search. A case, or a unit's days, can take any number of them.
pub(super) async fn search(v: &PageRequest) -> Answer {
    let (title, sought) = (v.t("ui-search-transcripts"), v.get("sought"));
    let (mut items, next) = if v.has("every") { of_days(v).await? } else { of_items(v, title).await? };
    let left_out = parts::left_out(v, &items);
    items.retain(is_transcript);
    v.describe(&items).await;
    let more = html! { @if !next.is_empty() { (parts::note(Tone::Amber, v.t("player-more-to-search"))) } };
    Form::new(title, "/items")
        .about(parts::items(v, &items))
        .about(html! { (left_out) (more) })
        .about(v.t("player-search-help"))
        .field(Field::text("sought", v.t("ui-words")))
        .field(Field::reason(v))
        .filled(v)?;
    let (mut found, mut without_count) = (Vec::new(), 0_usize);
    // A refused view counts against the person in the monthly report, so a search asks for none that would be refused.
    let ids: Vec<_> = items.iter().map(|item| item.item_id.clone()).collect();
    let ways = may::views(v, &ids, "").await?;
    for (item, way) in items.iter().zip(ways) {
        let transcript = match way {
            View::Free => read(v, item, v.text("reason")).await,
            View::Under(request) => Err(v.mistake(format!("{}{request}", v.t("player-only-under-request")))),
            View::Refused(refusal) => Err((*refusal).into()),
        };
        let shown = match transcript {
            Ok(Some(transcript)) if v.has("every") && having(&transcript, sought).next().is_none() => {
                without_count += 1;
                continue;
            }
            Ok(Some(transcript)) => lines(v, &transcript, sought),
            Ok(None) => parts::note(Tone::Amber, v.t("player-format-unknown")),
            Err(Stop::Failed(error)) if !error.is_outage() => parts::note(
                Tone::Amber,
                t!(
                    v,
                    "player-not-searched-reason",
                    reason = error.refusal().map(|refusal| v.render(&refusal.message)).unwrap_or_default()
                ),
            ),
            Err(stop) => return Err(stop),
        };
        found.push(html! { section.box { h2 { (parts::item_link(v, item)) } (shown) } });
    }
    Page::new(title).beside(parts::typed(sought)).show(html! {
        (left_out)
        @if items.is_empty() && left_out.0.is_empty() {
            .box { @if next.is_empty() && !v.has("page") { (v.t("player-items-no-transcript")) } @else { (v.t("player-step-no-transcript")) } }
        }
        @for one in found { (one) }
        @if without_count > 0 { .box { (t!(v, "player-searched-without-words", count = without_count)) } }
        @if !next.is_empty() {
            form.box method="post" action=(v.here_with("page", &hex::encode(&next))) {
                (v.key_field())
                @for name in ["sought", "reason"] { (Field::hidden(name, "").show(v)) }
                (more)
                .buttons { button.btn.go { (v.t("pick-go-on")) } }
            }
        }
    })
}

fn is_transcript(item: &Item) -> bool {
    item.derivation_method == Method::Transcript.name()
}

/// The next transcripts of a unit and days. Without days, the index of the device `desk` has all derived items. With them, a
/// transcript counts by its own time, since its original may be gone, and by its original's, which may be corrected.
async fn of_days(v: &PageRequest) -> Result<(Vec<Item>, Bytes), Stop> {
    let has_days = v.has("from") || v.has("to");
    let asked = SearchItemsRequest {
        unit_id: v.text("unit"),
        from_unix_ms: pick::instant(v, "from")?,
        to_unix_ms: v.has("to").then(|| v.day_end("to")).transpose()?,
        device_id: if has_days { "" } else { DeviceId::DESK }.to_owned(),
        page_size: STEP_ITEMS,
        ..Default::default()
    };
    if asked.from_unix_ms.zip(asked.to_unix_ms).is_some_and(|(from, to)| from >= to) {
        return Err(v.mistake(v.t("player-days-reversed")));
    }
    let (mut items, mut page_token) = (Vec::new(), v.page_token()?);
    for _ in 0..STEP_CALLS_MAX {
        let found = v.ask(SearchItemsRequest { page_token, ..asked.clone() }).await?;
        if found.indexing {
            return Err(v.mistake(v.t("search-indexing")));
        }
        let hits: Vec<_> = found.hits.into_iter().filter_map(|hit| hit.item).collect();
        let derived: Vec<_> = hits.iter().flat_map(|item| item.derived_item_ids.clone()).collect();
        for item in hits.into_iter().filter(is_transcript).chain(v.entries(&derived).await?) {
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
async fn of_items(v: &PageRequest, title: &str) -> Result<(Vec<Item>, Bytes), Stop> {
    let (ids, next): (Vec<_>, _) = if v.has("whole") {
        let (case_id, page_token) = (v.text("whole"), v.page_token()?);
        let part = v.ask(ListCaseItemsRequest { case_id, page_size: STEP_ITEMS, page_token }).await?;
        // Those that are gone stay in the list, so that the page names them as left out.
        let evidence = part.bindings.into_iter().filter(|one| one.correction_id.is_empty());
        (evidence.map(|one| one.item_id).collect(), part.next_page_token)
    } else {
        (pick::items(v, title).await?.into_iter().map(|item| item.item_id).collect(), Bytes::new())
    };
    if ids.len() > CHOSEN_MAX {
        return Err(v.mistake(t!(v, "player-too-many-items", items_max = CHOSEN_MAX)));
    }
    let mut items = v.entries(&ids).await?;
    let derived: Vec<_> = items.iter().flat_map(|item| item.derived_item_ids.clone()).collect();
    items.retain(|item| !derived.contains(&item.item_id));
    items.extend(v.entries(&derived).await?);
    Ok((items, next))
}

/// Reads a transcript in a recorded view.
pub(crate) async fn read(v: &PageRequest, item: &Item, reason: String) -> Result<Option<Transcript>, Stop> {
    // Each search is a view of its own, so the client draws the keys.
    let asked = BeginViewRequest { item_id: item.item_id.clone(), reason, ..Default::default() };
    let begun = Box::pin(v.client.ask(asked)).await?;
    let (session, granted) = (convert::fixed("session_id", &begun.session_id)?, convert::required("item", begun.item)?);
    let read = Box::pin(SessionItem { client: &v.client, session, granted: &granted }.transcript()).await;
    Box::pin(v.client.ask(request!(EndSessionRequest { session_id: begun.session_id, complete: read.is_ok() })))
        .await?;
    read.map_err(|failure| v.failed(&failure))
}
