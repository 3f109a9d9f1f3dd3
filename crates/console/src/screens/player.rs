//! 查阅: the review screen. It shows footage under the name of who looks. The record of a view is committed before its first byte.
//!
//! The watermark, and that the address of the footage opens in no tab, only deter. Whoever films the screen or reads the
//! browser's traffic has a copy, and the ledger has who looked.

mod cameras;
mod desk;
mod media;
mod playlist;
mod stage;
mod tracks;
pub(super) mod verdict;
mod watch;
mod words;

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use futures::future::join_all;
use http::StatusCode;
use maud::{Markup, html};
use strongroom_client::Failure;
use strongroom_film::ffmpeg::viewing::ProbedFile;
use strongroom_proto::access::EndSessionRequest;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_proto::convert;
use strongroom_types::{DeviceId, ErrorKind, Reason};

use self::cameras::Tile;
use self::playlist::Ways;
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Facts, matter};
use crate::reply::{Answer, Page, Reply, Stop};
pub(super) use crate::viewings::sitting::Scope;
use crate::viewings::sitting::{Film, Sitting};
use crate::viewings::{Purpose, Shown, Viewing};
use crate::words::t;
use crate::{streaming, time};
pub(super) use cameras::gap_lines;
pub(super) use media::{FILMS, PICTURES, position, range, stream, turn, while_open};
pub(super) use playlist::of_case;
pub(super) use stage::Stage;
pub(super) use tracks::{
    chosen, fields as track_fields, links as track_links, notes as track_notes, query as choice_query,
};
pub(super) use watch::{address as watch_address, button as watch};
pub(super) use words::read as read_transcript;

routes! {
    Form "/transcripts" [ViewBegin] words::search;
    Form "/view/{item}" [ViewBegin] watch::view;
    Form "/review/{of}/{id}" [ViewBegin] watch::review;
    Page "/viewing/{session}" [SessionRead] player;
    Page "/viewing/{session}/footage" [SessionRead] media::original;
    Page "/viewing/{session}/converted" [SessionRead] media::converted;
    Page "/viewing/{session}/picture" [SessionRead] media::picture;
    Post "/viewing/{session}/label" [ItemLabel] desk::label;
    Put "/viewing/{session}/alive" [SessionRead] alive;
    Post "/viewing/{session}/mark" [ItemLabel] desk::mark;
    Post "/viewing/{session}/verdict" [InspectionResult ItemLabel] verdict::give;
    Post "/viewing/{session}/end" [SessionEnd] end;
}

/// A page gives a sign of life this often.
const HEARTBEAT: Duration = Duration::from_secs(10);
/// In a hidden tab the browser lets it do so only once a minute.
const SILENCE_MAX: Duration = Duration::from_secs(90);
/// A page that has gone may only be loading again.
const AFTER_LEAVING: Duration = Duration::from_secs(20);

/// The view that the path names, in its sitting.
struct Seat {
    viewing: Arc<Viewing>,
    sitting: Arc<Sitting>,
}

impl Seat {
    fn of(v: &PageRequest) -> Result<Self, Stop> {
        let viewing = streaming::viewing(v, Purpose::View)?;
        let sitting = viewing.sitting.clone().ok_or_else(|| v.mistake(v.t("streaming-ended")))?;
        Ok(Self { viewing, sitting })
    }

    fn address(&self) -> String {
        format!("/viewing/{}", self.viewing.session)
    }

    fn keep_for(&self, v: &PageRequest, lasts: Duration) {
        watch::views(v, &self.sitting).iter().for_each(|one| v.console.viewings.keep_for(one.session, lasts));
    }
}

async fn player(v: &PageRequest) -> Answer {
    // The browser's Back leads here after a view has ended, and then nothing was filled in wrongly.
    let Ok(seat) = Seat::of(v) else {
        let page = Page { status: StatusCode::UNPROCESSABLE_ENTITY, ..Page::new(v.t("player-ended")) };
        return page.show(html! { .box.refusal role="alert" { p { (v.t("streaming-ended")) } } });
    };
    seat.keep_for(v, v.console.timing.of(SILENCE_MAX));
    let (Seat { viewing, sitting }, here) = (&seat, seat.address());
    let (playlist, item_id) = (&sitting.playlist, viewing.items[0].item_id.clone());
    let lead = playlist.find(&item_id).ok_or_else(|| v.mistake(v.t("player-not-in-playlist")))?;
    // The film starts when this page has come, so the calls are made while the file is probed.
    let around = Box::pin(async {
        let (entry, ways) = tokio::try_join!(v.ask(ShowItemRequest { item_id }), Ways::ask(v, playlist))?;
        let (item, ways) = (entry.item.unwrap_or_default(), ways.with_open(v, sitting));
        playlist::note_progress(playlist, &item);
        v.note_found(parts::described::about(item.clone(), &Vec::from_iter(playlist.visits.get(&lead.visit).cloned())));
        let verdict = Box::pin(verdict::panel(v, &seat, &ways, &item)).await?;
        Ok::<_, Stop>((item, ways, verdict))
    });
    let (shown, around) = tokio::join!(Box::pin(with_tracks(v, viewing)), around);
    let (shown, (item, ways, verdict)) = (shown?, around?);
    let probed =
        if let Ok(Shown::Media(probed @ ProbedFile { is_still: false, .. })) = &shown { Some(probed) } else { None };

    let with = v
        .console
        .viewings
        .of(&v.me.name)
        .into_iter()
        .find(|one| one.purpose == Purpose::View && one.session.to_string() == v.get("with"));
    let chosen = v.all("camera").into_iter().chain(with.iter().map(|one| one.items[0].device_id.clone())).collect();
    let open: Vec<_> = watch::views(v, sitting).into_iter().chain(with).collect();
    let tiles = cameras::tiles(v, playlist, lead, chosen)?;
    let pictures: Vec<_> = tiles
        .iter()
        .map(|tile| async {
            match &shown {
                Ok(shown) if tile.named.item.item_id == item.item_id => media::element(v, viewing, shown, None),
                Ok(_) | Err(_) => Box::pin(follower(v, &open, &ways, lead, tile)).await,
            }
        })
        .collect();
    let pictures = join_all(pictures).await;
    let transcript = Box::pin(words::beside(v, sitting, lead)).await?;

    let stage = Stage {
        record_seq: viewing.record_seq,
        tiles: tiles.iter().zip(pictures).map(|(tile, picture)| html! {
            @let is_lead = tile.named.item.item_id == item.item_id;
            figure.lead[is_lead] data-camera=(tile.named.item.device_id) data-from=(tile.lasts.start) data-to=(tile.lasts.end) {
                figcaption {
                    span { (parts::typed(&cameras::name(v, playlist, tile.named))) @if is_lead { " · " (time::written(lead.from_ms, "%Y-%m-%d %H:%M")) } }
                    @if tiles.len() > 1 && tile.film.is_some() { button.sound type="button" { (v.t("player-sound")) } }
                }
                (picture)
            }
        }).collect(),
        failure: shown.as_ref().err().map(|failure| v.failure(failure)),
        is_film: probed.is_some(),
        is_converted: !matches!(shown, Ok(Shown::Media(ProbedFile { playable_as: Some(_), .. }) | Shown::Transcript(_))),
        from_ms: (item.device_id != DeviceId::DESK).then_some(lead.from_ms),
        above: html! { @if let Some(probed) = probed { (tracks::notes(v, &probed.tracks)) (tracks::search(v, &probed.tracks)) (tracks::links(v, &probed.tracks)) } },
        below: html! {
            (cameras::timeline(v, sitting, &ways, (lead, &item), &tiles))
            (transcript)
            @if let (Ok(shown), 1) = (&shown, tiles.len()) { (desk::strip(v, &here, shown)) }
        },
        beside: html! {
            (verdict)
            (playlist::show(v, sitting, &ways, lead))
            #notes .stack { (desk::labels(v, &here, &item)) @if probed.is_some() { (desk::marks(v, &here, &item)) } }
            (this_view(v, &seat, &item))
        },
        address: here,
    };
    stage.show(
        v,
        Page::new(&playlist.title).action(parts::post_button(
            v,
            &format!("{}/end", seat.address()),
            v.t("player-end-viewing"),
        )),
    )
}

/// How the item is shown with the tracks that are asked for, or why it cannot be. Stops if it may no longer be read.
async fn with_tracks(v: &PageRequest, viewing: &Arc<Viewing>) -> Result<Result<Shown, Failure>, Stop> {
    check(v, viewing).await?;
    match media::shown(v, viewing).await {
        Ok(Shown::Media(probed)) => {
            let probed = chosen(v, probed)?;
            let checked = Box::pin(probed.check_conversion()).await;
            Ok(checked.map(|()| Shown::Media(probed)))
        }
        other => Ok(other.cloned()),
    }
}

/// The picture of a further camera, or why it has none.
async fn follower(v: &PageRequest, open: &[Arc<Viewing>], ways: &Ways, lead: &Film, tile: &Tile<'_>) -> Markup {
    let Some(film) = tile.film else {
        return html! { .blank {
            p { (v.t("player-camera-has-nothing")) }
            @if tile.lasts.end < i64::MAX { p { (t!(v, "player-camera-resumes", time = cameras::clock(tile.lasts.end))) } }
        } };
    };
    let Some(viewing) = open.iter().find(|one| one.items[0].item_id == film.item.item_id) else {
        return html! { .blank { p { (v.t("player-camera-not-opened")) } (ways.why_not(v, film)) } };
    };
    match media::shown(v, viewing).await {
        Ok(shown @ Shown::Media(ProbedFile { is_still: false, .. })) => {
            media::element(v, viewing, shown, Some(film.from_ms.saturating_sub(lead.from_ms)))
        }
        other => {
            html! { .blank { p { (v.t("player-item-cannot-shown")) @if let Err(failure) = other { (v.failure(&failure)) } } } }
        }
    }
}

fn this_view(v: &PageRequest, Seat { viewing, .. }: &Seat, item: &Item) -> Markup {
    let basis = match viewing.request.as_str() {
        "" => html! { (v.t("player-view-without-request")) },
        request => matter::named(v, "requests", request),
    };
    let facts = Facts::new()
        .fact(v.t("player-item"), parts::item_link(v, item))
        .fact(v.t("ui-basis"), basis)
        .fact(v.t("ui-reason"), parts::typed(&viewing.reason))
        .fact(v.t("ui-began"), html! { (time::at(v, viewing.began.0)) " " (parts::record(v, viewing.record_seq)) });
    parts::section(v.t("player-this-view"), html! { (facts) p.small.dim { (v.t("player-screen-only")) } })
}

async fn alive(v: &PageRequest) -> Answer {
    let seat = Seat::of(v)?;
    seat.keep_for(v, if v.has("leaving") { AFTER_LEAVING } else { v.console.timing.of(SILENCE_MAX) });
    // An outage ends no view: nothing can be read meanwhile.
    if !v.has("leaving") && tokio::time::timeout(HEARTBEAT, check(v, &seat.viewing)).await.is_ok() {
        streaming::viewing(v, Purpose::View)?;
    }
    Ok(Reply::raw(StatusCode::NO_CONTENT, &[], Body::empty()))
}

/// Reads a byte under the view, and ends the view if that is refused: a page shows what was read earlier, too.
async fn check(v: &PageRequest, viewing: &Arc<Viewing>) -> Result<(), Stop> {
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

async fn end(v: &PageRequest) -> Answer {
    let sitting = Seat::of(v)?.sitting;
    for viewing in watch::views(v, &sitting) {
        // The client draws the keys, because a second try has fewer views to end.
        let ending = EndSessionRequest { session_id: viewing.session.into(), complete: true, ..Default::default() };
        Box::pin(v.client.ask(ending)).await?;
        v.console.viewings.forget(viewing.session);
    }
    v.done(&watch::back(&sitting.scope))
}
