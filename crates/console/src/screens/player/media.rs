//! The bytes behind the player: the original where every browser shows it, and else a conversion that lasts as long as it is watched.

use std::io;
use std::sync::Arc;
use std::sync::LazyLock;

use axum::body::Body;
use bytes::Bytes;
use futures::{Stream, StreamExt as _};
use http::{StatusCode, header};
use maud::{Html, html};
use strongroom_client::Failure;
use strongroom_film::ffmpeg::SearchDepth;
use strongroom_film::ffmpeg::viewing::{ProbedFile, SessionItem};
use strongroom_film::media;
use strongroom_net::shares::{Place, Shares};
use strongroom_net::turns::Turns;
use strongroom_proto::convert;
use strongroom_types::{SessionId, limits, msg};
use tokio::sync::{Semaphore, SemaphorePermit};

use super::tracks;
use crate::page_request::PageRequest;
use crate::reply::{Answer, Reply, Stop};
use crate::streaming;
use crate::viewings::{Purpose, Shown, Viewing};

/// Each is a process for as long as its page is open.
static FILMS: LazyLock<Shares<String>> = LazyLock::new(|| Shares::new(16));
/// Each is a process for a moment. Further ones wait.
pub(crate) static PICTURES: LazyLock<Turns<String>> = LazyLock::new(|| Turns::new(2));
const PICTURE_WIDTH: u32 = 2560;
const THUMBNAIL_WIDTH: u32 = 192;

/// The item's format. Without ffprobe, or where that does not know it, its name says what a browser may try.
pub(super) async fn detect_item_format<'a>(v: &PageRequest, viewing: &'a Viewing) -> Result<&'a Shown, Failure> {
    let granted = &viewing.items[0];
    // A page also shows other cameras and a transcript, which nobody has asked to search.
    let is_asked = v.has_param(tracks::SEARCH) && v.param("session") == viewing.session.to_string();
    if is_asked || viewing.searched.initialized() {
        let search = async || session_item(v, viewing).probe(SearchDepth::WholeFile).await.map(Shown::Media);
        return viewing.searched.get_or_try_init(|| Box::pin(search())).await;
    }
    let find_out = async || {
        let item = convert::parse_fixed_bytes("item_id", &granted.item_id)?;
        let beginning = v.client.range_reader(viewing.session, item, 0..granted.size_bytes.min(5)).next().await?;
        let begins = |with: &[u8]| beginning.as_ref().is_some_and(|bytes| bytes.starts_with(with));
        if (begins(b"WEBVT") || begins("\u{feff}WE".as_bytes()))
            && let Some(transcript) = session_item(v, viewing).fetch_transcript().await?
        {
            return Ok(Shown::Transcript(transcript));
        }
        if begins(b"%PDF-") {
            return Ok(Shown::Pages(session_item(v, viewing).count_pdf_pages().await?));
        }
        let named = media::content_type(&granted.file_name);
        let is_still = named.starts_with("image/");
        session_item(v, viewing).probe(SearchDepth::Quick).await.map(Shown::Media).or_else(|failure| match named {
            "application/octet-stream" | "video/x-msvideo" | "video/mp2t" => Err(failure),
            _ => Ok(Shown::Media(ProbedFile { playable_as: Some(named), is_still, ..ProbedFile::default() })),
        })
    };
    viewing.shown.get_or_try_init(|| Box::pin(find_out())).await
}

/// The video or image element. `stage.js` gives it its address. A further camera began `later_ms` after the leading one.
pub(super) fn media_element(v: &PageRequest, viewing: &Viewing, shown: &Shown, later_ms: Option<i64>) -> Html {
    let id = later_ms.is_none().then_some("footage");
    let here = format!("/viewing/{}", viewing.session);
    let alt = v.translate("player-picture-that-is-viewed");
    html! { @match shown {
        Shown::Transcript(transcript) => .box.transcript { (super::lines::matching_lines_html(v, transcript, "")) },
        Shown::Pages(_) => { img id=[id] .page alt=(alt) data-source={ (here) "/picture?page=" (v.parse_param::<u32>("page").unwrap_or(1)) }; },
        Shown::Media(ProbedFile { is_still: true, playable_as, .. }) => {
            img id=[id] alt=(alt) data-source={ (here) (if playable_as.is_some() { "/footage" } else { "/picture" }) };
        },
        Shown::Media(probed) => {
            video id=[id] data-address=(here) data-converted[probed.playable_as.is_none()] data-picture[probed.tracks.chosen_picture().is_some()]
                data-choice=(tracks::chosen_tracks_query_string(&probed.tracks))
                data-length=[probed.length_s] data-joint=[probed.conversion_split_second()] data-later-ms=[later_ms] data-view=(here) playsinline disablepictureinpicture disableremoteplayback {}
        },
    } }
}

pub(super) async fn serve_original(v: &PageRequest) -> Answer {
    let viewing = streaming::require_open_viewing(v, Purpose::View)?;
    let probed = probe_item(v, &viewing).await?;
    serve_range(v, viewing, 0, &probed).await
}

/// One range, to the end of its chunk at most: no stream stays open while a player is paused, and every range is checked anew.
pub(crate) async fn serve_range(v: &PageRequest, viewing: Arc<Viewing>, index: usize, probed: &ProbedFile) -> Answer {
    let granted = &viewing.items[index];
    let mut range = streaming::parse_range_header(v, granted.size_bytes)?;
    let ProbedFile { playable_as: Some(content_type), is_still, .. } = probed else {
        return Err(forbidden_error());
    };
    match (is_still, v.header("sec-fetch-dest")) {
        (false, "video") if !v.header("range").is_empty() => {
            range.end = range.end.min((range.start + 1).next_multiple_of(limits::CHUNK_BYTES as u64));
        }
        (true, "image") => {}
        _ => return Err(forbidden_error()),
    }
    let body = streaming::read_range_as_body(v, viewing.clone(), index, range.clone()).await?;
    let reply = Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, content_type)], body);
    Ok(streaming::with_content_range(v, reply, (granted.size_bytes, &hex::encode(&granted.sha256)), &range))
}

pub(super) async fn serve_transcoded(v: &PageRequest) -> Answer {
    let viewing = streaming::require_open_viewing(v, Purpose::View)?;
    serve_transcoded_stream(v, &session_item(v, &viewing), &probe_item(v, &viewing).await?).await
}

/// The film from `at` on. It has no ranges: the player seeks by asking again.
pub(crate) async fn serve_transcoded_stream(v: &PageRequest, source: &SessionItem<'_>, probed: &ProbedFile) -> Answer {
    if v.header("sec-fetch-dest") != "video" || !["", "bytes=0-"].contains(&v.header("range")) {
        return Err(forbidden_error());
    }
    let turn = take_place_for_film(&v.me.name).map_err(|failure| v.stop_from_failure(&failure))?;
    let film = Box::pin(source.stream_as_mp4(probed, requested_position_seconds(v)?))
        .await
        .map_err(|failure| v.stop_from_failure(&failure))?;
    Ok(Reply::raw(
        StatusCode::OK,
        &[(header::CONTENT_TYPE, "video/mp4")],
        stream_while_view_is_open(v, source.session, turn, film),
    ))
}

pub(crate) fn take_place_for_film(person: &str) -> Result<Place<String>, Failure> {
    FILMS.take_up_to_half(person.to_owned()).map_err(|_| Failure::failed(msg!("console-busy-converting")))
}

pub(crate) fn acquire_conversion_permit(of: &'static Semaphore) -> Result<SemaphorePermit<'static>, Failure> {
    of.try_acquire().map_err(|_| Failure::failed(msg!("console-busy-converting")))
}

/// A program's output, which keeps its turn. ffmpeg may have read the whole item by the time the session ends.
pub(crate) fn stream_while_view_is_open(
    v: &PageRequest,
    session: SessionId,
    turn: impl Send + 'static,
    pieces: impl Stream<Item = io::Result<Bytes>> + Send + 'static,
) -> Body {
    let console = v.console.clone();
    let person = v.me.name.clone();
    Body::from_stream(pieces.map(move |piece| {
        let _turn = &turn;
        let is_open = console.viewings.for_person(&person).iter().any(|one| one.session == session);
        if is_open { piece } else { Err(io::Error::other("the view has ended")) }
    }))
}

/// A page of a PDF, a photo that browsers do not show, or with `at` a thumbnail.
pub(super) async fn serve_picture(v: &PageRequest) -> Answer {
    let viewing = streaming::require_open_viewing(v, Purpose::View)?;
    if v.header("sec-fetch-dest") != "image" {
        return Err(forbidden_error());
    }
    let source = session_item(v, &viewing);
    let _turn = PICTURES.wait_for_turn(v.me.name.clone()).await;
    let made = match v.parse_optional_param("page")? {
        Some(number) => source.render_pdf_page(number).await,
        None => {
            let width = if v.has_param("at") { THUMBNAIL_WIDTH } else { PICTURE_WIDTH };
            Box::pin(source.render_frame_jpeg(&probe_item(v, &viewing).await?, requested_position_seconds(v)?, width))
                .await
        }
    };
    Ok(Reply::raw(
        StatusCode::OK,
        &[(header::CONTENT_TYPE, "image/jpeg")],
        made.map_err(|failure| v.stop_from_failure(&failure))?.into(),
    ))
}

async fn probe_item(v: &PageRequest, viewing: &Viewing) -> Result<ProbedFile, Stop> {
    match detect_item_format(v, viewing).await.map_err(|failure| v.stop_from_failure(&failure))? {
        Shown::Media(probed) => tracks::with_chosen_tracks(v, probed),
        Shown::Pages(_) | Shown::Transcript(_) => Err(forbidden_error()),
    }
}

pub(crate) fn requested_position_seconds(v: &PageRequest) -> Result<f64, Stop> {
    Ok(v.parse_optional_param::<f64>("at")?.filter(|at| (0.0..1e7).contains(at)).unwrap_or(0.0))
}

fn session_item<'a>(v: &'a PageRequest, viewing: &'a Viewing) -> SessionItem<'a> {
    SessionItem { client: &v.client, session: viewing.session, granted: &viewing.items[0] }
}

fn forbidden_error() -> Stop {
    Stop::Shown(Reply::raw(StatusCode::FORBIDDEN, &[], Body::empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_person_with_many_open_players_leaves_room_for_the_others() {
        let take_all = |person| std::iter::from_fn(|| take_place_for_film(person).ok()).collect::<Vec<_>>();
        let held = ["legal", "head", "inspector"].map(take_all);
        assert_eq!(held.each_ref().map(Vec::len), [8, 4, 2], "the second still reviews four cameras at once");
    }
}
