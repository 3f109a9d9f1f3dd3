//! The bytes behind the player: the original where every browser shows it, and else a conversion that lasts as long as it is watched.

use std::io;
use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use futures::{Stream, StreamExt as _};
use http::{StatusCode, header};
use maud::{Markup, html};
use strongroom_client::Failure;
use strongroom_film::ffmpeg::SearchDepth;
use strongroom_film::ffmpeg::viewing::{ProbedFile, SessionItem};
use strongroom_film::media;
use strongroom_proto::convert;
use strongroom_types::{SessionId, limits, msg};
use tokio::sync::{Semaphore, SemaphorePermit};

use super::tracks;
use crate::page_request::PageRequest;
use crate::reply::{Answer, Reply, Stop};
use crate::streaming;
use crate::viewings::{Purpose, Shown, Viewing};

/// Each is a process for as long as its page is open.
pub(crate) static FILMS: Semaphore = Semaphore::const_new(16);
/// Each is a process for a moment. Further ones wait.
pub(crate) static PICTURES: Semaphore = Semaphore::const_new(2);
const PICTURE_WIDTH: u32 = 2560;
const THUMBNAIL_WIDTH: u32 = 192;

/// The item's format. Without ffprobe, or where that does not know it, its name says what a browser may try.
pub(super) async fn shown<'a>(v: &PageRequest, viewing: &'a Viewing) -> Result<&'a Shown, Failure> {
    let granted = &viewing.items[0];
    // A page also shows other cameras and a transcript, which nobody has asked to search.
    let is_asked = v.has(tracks::SEARCH) && v.get("session") == viewing.session.to_string();
    if is_asked || viewing.searched.initialized() {
        let search = async || source(v, viewing).probe(SearchDepth::WholeFile).await.map(Shown::Media);
        return viewing.searched.get_or_try_init(|| Box::pin(search())).await;
    }
    let find_out = async || {
        let item = convert::fixed("item_id", &granted.item_id)?;
        let beginning = v.client.read(viewing.session, item, 0..granted.size_bytes.min(5)).next().await?;
        let begins = |with: &[u8]| beginning.as_ref().is_some_and(|bytes| bytes.starts_with(with));
        if (begins(b"WEBVT") || begins("\u{feff}WE".as_bytes()))
            && let Some(transcript) = source(v, viewing).transcript().await?
        {
            return Ok(Shown::Transcript(transcript));
        }
        if begins(b"%PDF-") {
            return Ok(Shown::Pages(source(v, viewing).page_count().await?));
        }
        let named = media::content_type(&granted.file_name);
        let is_still = named.starts_with("image/");
        source(v, viewing).probe(SearchDepth::Quick).await.map(Shown::Media).or_else(|failure| match named {
            "application/octet-stream" | "video/x-msvideo" | "video/mp2t" => Err(failure),
            _ => Ok(Shown::Media(ProbedFile { playable_as: Some(named), is_still, ..ProbedFile::default() })),
        })
    };
    viewing.shown.get_or_try_init(|| Box::pin(find_out())).await
}

/// The video or image element. `stage.js` gives it its address. A further camera began `later_ms` after the leading one.
pub(super) fn element(v: &PageRequest, viewing: &Viewing, shown: &Shown, later_ms: Option<i64>) -> Markup {
    let id = later_ms.is_none().then_some("footage");
    let here = format!("/viewing/{}", viewing.session);
    let alt = v.t("player-picture-that-is-viewed");
    html! { @match shown {
        Shown::Transcript(transcript) => .box.transcript { (super::words::lines(v, transcript, "")) },
        Shown::Pages(_) => { img id=[id] .page alt=(alt) data-source={ (here) "/picture?page=" (v.parse::<u32>("page").unwrap_or(1)) }; },
        Shown::Media(ProbedFile { is_still: true, playable_as, .. }) => {
            img id=[id] alt=(alt) data-source={ (here) (if playable_as.is_some() { "/footage" } else { "/picture" }) };
        },
        Shown::Media(probed) => {
            video id=[id] data-address=(here) data-converted[probed.playable_as.is_none()] data-picture[probed.tracks.picture().is_some()]
                data-choice=(tracks::query(&probed.tracks))
                data-length=[probed.length_s] data-joint=[probed.joint_s()] data-later-ms=[later_ms] data-view=(here) playsinline disablepictureinpicture disableremoteplayback {}
        },
    } }
}

pub(super) async fn original(v: &PageRequest) -> Answer {
    let viewing = streaming::viewing(v, Purpose::View)?;
    let probed = probed(v, &viewing).await?;
    range(v, viewing, 0, &probed).await
}

/// One range, to the end of its chunk at most: no stream stays open while a player is paused, and every range is checked anew.
pub(crate) async fn range(v: &PageRequest, viewing: Arc<Viewing>, index: usize, probed: &ProbedFile) -> Answer {
    let granted = &viewing.items[index];
    let mut range = streaming::asked_range(v, granted.size_bytes)?;
    let ProbedFile { playable_as: Some(content_type), is_still, .. } = probed else {
        return Err(forbidden());
    };
    match (is_still, v.header("sec-fetch-dest")) {
        (false, "video") if !v.header("range").is_empty() => {
            range.end = range.end.min((range.start + 1).next_multiple_of(limits::CHUNK_BYTES as u64));
        }
        (true, "image") => {}
        _ => return Err(forbidden()),
    }
    let body = streaming::read(v, viewing.clone(), index, range.clone()).await?;
    let reply = Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, content_type)], body);
    Ok(streaming::ranged(v, reply, (granted.size_bytes, &hex::encode(&granted.sha256)), &range))
}

pub(super) async fn converted(v: &PageRequest) -> Answer {
    let viewing = streaming::viewing(v, Purpose::View)?;
    stream(v, &source(v, &viewing), &probed(v, &viewing).await?).await
}

/// The film from `at` on. It has no ranges: the player seeks by asking again.
pub(crate) async fn stream(v: &PageRequest, source: &SessionItem<'_>, probed: &ProbedFile) -> Answer {
    if v.header("sec-fetch-dest") != "video" || !["", "bytes=0-"].contains(&v.header("range")) {
        return Err(forbidden());
    }
    let turn = turn(&FILMS).map_err(|failure| v.failed(&failure))?;
    let film = Box::pin(source.film(probed, position(v)?)).await.map_err(|failure| v.failed(&failure))?;
    Ok(Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, "video/mp4")], while_open(v, source.session, turn, film)))
}

pub(crate) fn turn(of: &'static Semaphore) -> Result<SemaphorePermit<'static>, Failure> {
    of.try_acquire().map_err(|_| Failure::failed(msg!("console-busy-converting")))
}

/// A program's output, which keeps its turn. ffmpeg may have read the whole item by the time the session ends.
pub(crate) fn while_open(
    v: &PageRequest,
    session: SessionId,
    turn: SemaphorePermit<'static>,
    pieces: impl Stream<Item = io::Result<Bytes>> + Send + 'static,
) -> Body {
    let (console, person) = (v.console.clone(), v.me.name.clone());
    Body::from_stream(pieces.map(move |piece| {
        let _turn = &turn;
        let is_open = console.viewings.of(&person).iter().any(|one| one.session == session);
        if is_open { piece } else { Err(io::Error::other("the view has ended")) }
    }))
}

/// A page of a PDF, a photo that browsers do not show, or with `at` a thumbnail.
pub(super) async fn picture(v: &PageRequest) -> Answer {
    let viewing = streaming::viewing(v, Purpose::View)?;
    if v.header("sec-fetch-dest") != "image" {
        return Err(forbidden());
    }
    let (source, _turn) = (source(v, &viewing), PICTURES.acquire().await);
    let made = match v.optional("page")? {
        Some(number) => source.page(number).await,
        None => {
            let width = if v.has("at") { THUMBNAIL_WIDTH } else { PICTURE_WIDTH };
            Box::pin(source.picture(&probed(v, &viewing).await?, position(v)?, width)).await
        }
    };
    Ok(Reply::raw(
        StatusCode::OK,
        &[(header::CONTENT_TYPE, "image/jpeg")],
        made.map_err(|failure| v.failed(&failure))?.into(),
    ))
}

async fn probed(v: &PageRequest, viewing: &Viewing) -> Result<ProbedFile, Stop> {
    match shown(v, viewing).await.map_err(|failure| v.failed(&failure))? {
        Shown::Media(probed) => tracks::chosen(v, probed),
        Shown::Pages(_) | Shown::Transcript(_) => Err(forbidden()),
    }
}

pub(crate) fn position(v: &PageRequest) -> Result<f64, Stop> {
    Ok(v.optional::<f64>("at")?.filter(|at| (0.0..1e7).contains(at)).unwrap_or(0.0))
}

fn source<'a>(v: &'a PageRequest, viewing: &'a Viewing) -> SessionItem<'a> {
    SessionItem { client: &v.client, session: viewing.session, granted: &viewing.items[0] }
}

fn forbidden() -> Stop {
    Stop::Shown(Reply::raw(StatusCode::FORBIDDEN, &[], Body::empty()))
}
