//! 查阅: footage on the screen, under the name of who looks. The record of a view is committed before its first byte.
//!
//! The watermark, and that the address of the footage opens in no tab, only deter. Whoever films the screen or reads the
//! browser's traffic has a copy, and the ledger has who looked.

mod desk;
mod media;
mod tracks;
mod words;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use http::StatusCode;
use maud::{Markup, html};
use strongroom_film::ffmpeg::viewing::Probed;
use strongroom_profile::act::Act;
use strongroom_proto::access::{BeginViewRequest, EndSessionRequest};
use strongroom_proto::catalog::{LabelItemRequest, ShowItemRequest};
use strongroom_proto::convert;
use strongroom_proto::request::{self, ListRequestsRequest, Request, RequestState};
use strongroom_types::{ErrorKind, Reason, SessionId};

use super::copy;
use crate::form::{Field, Form};
use crate::handler::routes;
use crate::parts::{self, Facts, Tone, item_address};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::url::segment;
use crate::viewings::{Purpose, Shown, Viewing};
use crate::visit::Visit;
use crate::{guard, streaming, time};
pub(super) use media::{FILMS, PICTURES, position, range, stream, turn, while_open};
pub(super) use tracks::{
    chosen, fields as track_fields, links as track_links, notes as track_notes, query as choice_query,
};
pub(super) use words::read as read_transcript;

routes! {
    Form "/transcripts" [ViewBegin] words::search;
    Form "/view/{item}" [ViewBegin] begin;
    Page "/viewing/{session}" [SessionRead] player;
    Page "/viewing/{session}/footage" [SessionRead] media::original;
    Page "/viewing/{session}/converted" [SessionRead] media::converted;
    Page "/viewing/{session}/picture" [SessionRead] media::picture;
    Post "/viewing/{session}/label" [ItemLabel] desk::label;
    Put "/viewing/{session}/alive" [SessionRead] alive;
    Post "/viewing/{session}/mark" [ItemLabel] mark;
    Post "/viewing/{session}/end" [SessionEnd] end;
}

/// A page gives a sign of life this often.
const HEARTBEAT: Duration = Duration::from_secs(10);
/// In a hidden tab the browser lets it do so only once a minute.
const SILENCE_MAX: Duration = Duration::from_secs(90);
/// A page that has gone may only be loading again.
const AFTER_LEAVING: Duration = Duration::from_secs(20);
/// A time mark is a label with a name such as `@04:12`.
const MARK: char = '@';

async fn begin(v: &Visit) -> Answer {
    let item_id = v.item_id("item")?;
    let item = v.ask(ShowItemRequest { item_id: item_id.clone() }).await?.item.unwrap_or_default();
    let request = if v.has("request") { copy::request(v).await? } else { Request::default() };
    let granted = if v.has("request") {
        html! {}
    } else {
        granted(v, &item_id).await?
    };
    // An approver of a request fills in no register: nothing is handed out yet.
    let fields = match (v.has("request"), request.state()) {
        (false, _) => vec![Field::reason(v)],
        (true, RequestState::Pending) => Vec::new(),
        (true, _) => copy::register(v, &request),
    };
    if item.loss.as_ref().is_some_and(|loss| loss.lost_bytes == loss.size_bytes) {
        return Err(v.mistake(v.t("player-item-lost")));
    }
    Form::new(v.t("ui-view"), item_address(&item_id))
        .about(parts::items(v, &[item]))
        .about(granted)
        .about(html! {
            (v.t("player-view-help"))
        })
        .fields(fields)
        .button(v.t("player-begin-viewing"))
        .filled(v)?;
    v.if_refused(&format!("/requests/new?act=view&item={}", hex::encode(&item_id)), v.t("player-ask-to-view-it"));
    streaming::check_room(v)?;
    let reason = request.fields.get("reason").cloned().unwrap_or_else(|| v.text("reason"));
    let (request_id, registered) = (request.request_id.clone(), copy::registered(v, &request));
    let asked = BeginViewRequest { request_id, item_id, reason: v.text("reason"), registered, ..Default::default() };
    let begun = v.ask(asked).await?;
    let session = convert::fixed("session_id", &begun.session_id)?;
    let viewing = Viewing {
        session,
        purpose: Purpose::View,
        person: v.me.name.clone(),
        login: v.cookie(guard::SESSION).to_owned(),
        client: v.client.clone(),
        request: request.request_id,
        reason,
        began: v.now(),
        record_seq: begun.record_seq,
        items: vec![convert::required("item", begun.item)?],
        sent: Default::default(),
        shown: Default::default(),
        desk: Default::default(),
    };
    v.console.viewings.add(viewing, v.console.timing.of(SILENCE_MAX));
    Ok(Reply::redirect(&match v.optional::<SessionId>("beside")? {
        Some(first) => format!("/viewing/{first}?with={session}"),
        None => format!("/viewing/{session}"),
    }))
}

/// A person who asked to view this item already is led to that request, and not told to ask again.
async fn granted(v: &Visit, item_id: &[u8]) -> Result<Markup, Stop> {
    let mut open = Vec::new();
    for state in ["approved", "pending"] {
        let (item_id, state) = (item_id.to_vec().into(), state.to_owned());
        open.extend(v.ask(ListRequestsRequest { mine: true, item_id, state, ..Default::default() }).await?.requests);
    }
    let Some(one) = open.into_iter().find(|one| one.act() == request::Act::View) else { return Ok(html! {}) };
    Ok(parts::note(
        Tone::Blue,
        html! {
            (v.t("player-already-asked"))
            (parts::matter::named(v, "requests", &one.request_id))
        },
    ))
}

async fn player(v: &Visit) -> Answer {
    let viewing = streaming::viewing(v, Purpose::View)?;
    v.console.viewings.keep_for(viewing.session, v.console.timing.of(SILENCE_MAX));
    let (granted, here) = (&viewing.items[0], format!("/viewing/{}", viewing.session));
    let item = v.ask(ShowItemRequest { item_id: granted.item_id.clone() }).await?.item.unwrap_or_default();
    check(v, &viewing).await?;
    let mut shown = media::shown(v, &viewing).await;
    let with_choice;
    if let Ok(Shown::Media(probed)) = shown {
        let probed = chosen(v, probed)?;
        let checked = Box::pin(probed.check_conversion()).await;
        with_choice = Shown::Media(probed);
        shown = checked.map(|()| &with_choice);
    }
    let is_film = matches!(&shown, Ok(Shown::Media(probed)) if !probed.is_still);
    let visit = if is_film { desk::Visited::of(v, &viewing, &item).await } else { desk::Visited::default() };
    let second = visit.second(v, &viewing).await;
    let basis = match viewing.request.as_str() {
        "" => html! { (v.t("player-view-without-request")) },
        request => parts::link(v, &format!("/requests/{}", segment(request)), request),
    };
    let facts = Facts::new()
        .fact(v.t("ui-basis"), basis)
        .fact(v.t("ui-reason"), parts::typed(&viewing.reason))
        .fact(v.t("ui-began"), html! { (time::at(v, viewing.began.0)) " " (parts::record(v, viewing.record_seq)) });
    let page = Page::new(parts::item_name(&item)).crumb(item_address(&granted.item_id), v.t("player-item"));
    page.asset("media.css").asset("play.js").show(html! {
        .split #viewing data-address=(here) data-key=(v.form_key()) data-now=(v.now().0) data-at=(v.get("at"))
            data-idle-ms=(v.me.idle_timeout.as_millis()) data-beat-ms=(v.console.timing.of(HEARTBEAT).as_millis()) {
            .stack {
                noscript { (parts::note(Tone::Amber, v.t("player-player-needs-javascript"))) }
                #undecodable role="alert" hidden[shown.is_ok()] { (parts::note(Tone::Amber, html! {
                    (v.t("player-item-cannot-shown"))
                    span #no-h264 hidden { (v.t("player-browser-lacks-h-264")) }
                    @if let Err(failure) = &shown { (v.failure(failure)) " " }
                    (parts::link(v, "/check", v.t("player-check-this-pc")))
                })) }
                #unmarked role="alert" hidden { (parts::note(Tone::Amber, v.t("player-watermark-missing"))) }
                #broken role="alert" hidden { (parts::note(Tone::Amber, html! {
                    (v.t("player-stopped"))
                    a href=(here) { (v.t("ui-try-again")) }
                })) }
                @if let (Ok(Shown::Media(probed)), true) = (&shown, is_film) {
                    (tracks::notes(v, &probed.tracks)) (tracks::links(v, &probed.tracks))
                }
                @if let Ok(shown) = &shown { (screen(v, &viewing, shown, second)) (desk::strip(v, &here, shown)) }
                (visit.timeline(v, &viewing))
            }
            .stack {
                (parts::section(v.t("player-this-view"), html! {
                    (facts)
                    p.small.dim { (v.t("player-screen-only")) }
                    (parts::post_button(v, &format!("{here}/end"), v.t("player-end-viewing")))
                }))
                (desk::labels(v, &here, &item))
                @if is_film { (marks(v, &here, &item.labels)) }
            }
        }
    })
}

/// Picture, watermark and buttons in one box, which goes to the full screen as a whole.
fn screen(v: &Visit, viewing: &Viewing, shown: &Shown, second: Option<Markup>) -> Markup {
    let is_film = matches!(shown, Shown::Media(probed) if !probed.is_still);
    let is_converted = !matches!(shown, Shown::Media(Probed { playable_as: Some(_), .. }) | Shown::Transcript(_));
    let office = v.join(v.me.roles.iter().map(|role| v.role(role.name())));
    html! {
        #player {
            .picture.two[second.is_some()] {
                (media::element(v, viewing, shown, "footage", 0))
                @if let Some(second) = second { (second) }
                span #converted hidden[!is_converted] { (v.t("player-converted")) }
                .watermark aria-hidden="true" { @for _ in 0..5 {
                    span { (v.me.name) " " (office) " " span.now { (time::full(v.now().0)) } " #" (viewing.record_seq) }
                } }
            }
            .controls {
                @if is_film {
                    button #play type="button" data-play=(v.t("ui-play")) data-pause=(v.t("player-pause")) { (v.t("ui-play")) }
                    button type="button" data-skip="-10" { (v.t("player-back-10-s")) }
                    button type="button" data-skip="10" { (v.t("player-forward-10-s")) }
                    span #position { "00:00 / 00:00" }
                    input #seek type="range" min="0" max="0" step="any" value="0" aria-label=(v.t("ui-position"));
                    select #speed aria-label=(v.t("player-speed")) {
                        @for speed in ["0.5", "1", "2", "4"] { option value=(speed) selected[speed == "1"] { (speed) "×" } }
                    }
                    label { (v.t("player-volume")) input #volume type="range" min="0" max="1" step="0.1" value="1"; }
                }
                button #full type="button" { (v.t("player-full-screen")) }
            }
        }
        @if is_film {
            p.small.dim { (v.t("player-keys-help")) }
        }
    }
}

fn marks(v: &Visit, here: &str, labels: &BTreeMap<String, String>) -> Markup {
    let mut marks: Vec<_> = labels.iter().filter_map(|(name, words)| Some((seconds_of(name)?, words))).collect();
    marks.sort_unstable();
    parts::section(
        v.t("player-marks"),
        html! {
            @if marks.is_empty() { p.dim { (v.t("player-no-marks-yet")) } }
            @for (seconds, words) in marks {
                button.mark type="button" data-seek=(seconds) { span { (time::length(i64::from(seconds) * 1000)) } (parts::typed(words)) }
            }
            @if v.may(Act::ItemLabel) {
                form #mark .stack method="post" action={ (here) "/mark" } {
                    (v.key_field())
                    input type="hidden" name="at" value="0";
                    (Field::text("words", v.t("player-what-happens-at-moment")).show(v))
                    div { button.btn { (v.t("player-add-mark")) } }
                }
            }
        },
    )
}

async fn alive(v: &Visit) -> Answer {
    let viewing = streaming::viewing(v, Purpose::View)?;
    v.console
        .viewings
        .keep_for(viewing.session, if v.has("leaving") { AFTER_LEAVING } else { v.console.timing.of(SILENCE_MAX) });
    // An outage ends no view: nothing can be read meanwhile.
    if !v.has("leaving") && tokio::time::timeout(HEARTBEAT, check(v, &viewing)).await.is_ok() {
        streaming::viewing(v, Purpose::View)?;
    }
    Ok(Reply::raw(StatusCode::NO_CONTENT, &[], Body::empty()))
}

/// Reads a byte under the view, and ends the view if that is refused: a page shows what was read earlier, too.
async fn check(v: &Visit, viewing: &Arc<Viewing>) -> Result<(), Stop> {
    let granted = &viewing.items[0];
    let item = convert::fixed("item_id", &granted.item_id)?;
    let Err(error) = Box::pin(v.client.read(viewing.session, item, 0..granted.size_bytes.min(1)).next()).await else {
        return Ok(());
    };
    let ends = |reason: Reason| reason.kind() == ErrorKind::RefusedByPolicy || reason == Reason::NotFound;
    if error.refusal().is_some_and(|refusal| ends(refusal.reason)) {
        Box::pin(v.console.viewings.end(Arc::clone(viewing))).await;
    } else if error.refusal().is_some() && !error.is_outage() {
        // The session has passed. Of lost bytes the player tells.
        return Ok(());
    }
    Err(error.into())
}

async fn mark(v: &Visit) -> Answer {
    let viewing = streaming::viewing(v, Purpose::View)?;
    let seconds: u32 = v.parse("at")?;
    let (item_id, name) =
        (viewing.items[0].item_id.clone(), format!("{MARK}{}", time::length(i64::from(seconds) * 1000)));
    v.ask(LabelItemRequest { item_id, name, value: v.text("words"), ..Default::default() }).await?;
    Ok(Reply::redirect(&format!("/viewing/{}?at={seconds}", viewing.session)))
}

async fn end(v: &Visit) -> Answer {
    let viewing = streaming::viewing(v, Purpose::View)?;
    v.ask(EndSessionRequest { session_id: viewing.session.into(), complete: true, ..Default::default() }).await?;
    v.console.viewings.forget(viewing.session);
    v.done(&match viewing.request.as_str() {
        "" => item_address(&viewing.items[0].item_id),
        request => format!("/requests/{}", segment(request)),
    })
}

fn seconds_of(label: &str) -> Option<u32> {
    label
        .strip_prefix(MARK)?
        .split(':')
        .try_fold(0_u32, |sum, part| sum.checked_mul(60)?.checked_add(part.parse().ok()?))
}
