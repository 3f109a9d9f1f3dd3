//! 查阅: the review screen. It shows footage under the name of who looks. The record of a view is committed before its first byte.
//!
//! The watermark, and that the address of the footage opens in no tab, only deter. Whoever films the screen or reads the
//! browser's traffic has a copy, and the ledger has who looked.
//!
//! Each module uses only those listed before it.

pub(super) mod judged;
mod lines;
mod seat;
mod tracks;

mod desk;
mod media;
mod playlist;
mod stage;
mod ways;

mod cameras;
mod words;

mod entries;
mod watch;

pub(super) mod verdict;

use std::sync::Arc;

use axum::body::Body;
use futures::future::join_all;
use http::StatusCode;
use maud::{Html, html};
use strongroom_client::Failure;
use strongroom_film::ffmpeg::viewing::ProbedFile;
use strongroom_proto::catalog::{Item, ShowItemRequest};
use strongroom_types::DeviceId;

use self::cameras::Tile;
use self::seat::{AFTER_LEAVING, HEARTBEAT, SILENCE_MAX, Seat, end_view_if_refused};
use self::ways::Ways;
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Facts, matter};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::viewings::sitting::Film;
pub(super) use crate::viewings::sitting::Scope;
use crate::viewings::{Purpose, Shown, Viewing};
use crate::words::t;
use crate::{streaming, time};
pub(super) use cameras::gaps_html;
pub(super) use media::{
    PICTURES, acquire_conversion_permit, requested_position_seconds, serve_range, serve_transcoded_stream,
    stream_while_view_is_open, take_place_for_film,
};
pub(super) use playlist::fetch_case_item_ids;
pub(super) use stage::Stage;
pub(super) use tracks::{
    chosen_tracks_query_string as choice_query, track_choice_fields as track_fields, track_notes_html as track_notes,
    track_switch_links_html as track_links, with_chosen_tracks,
};
pub(super) use watch::button as watch;
pub(super) use words::read_transcript_in_logged_view as read_transcript;

routes! {
    Form "/transcripts" [ViewBegin] (without_permission_check) words::search_transcripts;
    Form "/view/{item}" [ViewBegin] (with_grant_param "request") watch::begin_single_view;
    Form "/review/{of}/{id}" [ViewBegin] (with_subject_resolver watch::permission_subject_for_address) watch::begin_review;
    Page "/viewing/{session}" [SessionRead] show_player;
    Page "/viewing/{session}/footage" [SessionRead] media::serve_original;
    Page "/viewing/{session}/converted" [SessionRead] media::serve_transcoded;
    Page "/viewing/{session}/picture" [SessionRead] media::serve_picture;
    Post "/viewing/{session}/label" [ItemLabel] (without_permission_check) desk::save_labels;
    Put "/viewing/{session}/alive" [SessionRead] keep_sitting_alive;
    Post "/viewing/{session}/mark" [ItemLabel] (without_permission_check) desk::add_time_mark;
    Post "/viewing/{session}/verdict" [InspectionResult ItemLabel] (without_permission_check) verdict::record_verdict;
    Post "/viewing/{session}/end" [SessionEnd] (without_permission_check) end_sitting;
}

async fn show_player(v: &PageRequest) -> Answer {
    // The browser's Back leads here after a view has ended, and then nothing was filled in wrongly.
    let Ok(seat) = Seat::from_request(v) else {
        let page = Page { status: StatusCode::UNPROCESSABLE_ENTITY, ..Page::new(v.translate("player-ended")) };
        return page.into_answer(html! { .box.refusal role="alert" { p { (v.translate("streaming-ended")) } } });
    };
    seat.keep_views_open_for_duration(v, v.console.timing.scale_duration(SILENCE_MAX));
    let Seat { viewing, sitting } = &seat;
    let here = seat.address();
    let playlist = &sitting.playlist;
    let item_id = viewing.items[0].item_id.clone();
    let lead =
        playlist.find_film(&item_id).ok_or_else(|| v.invalid_input_error(v.translate("player-not-in-playlist")))?;
    // The film starts when this page has come, so the calls are made while the file is probed.
    let around = Box::pin(async {
        let (entry, ways) =
            tokio::try_join!(v.call_cluster(ShowItemRequest { item_id }), Ways::fetch_permissions(v, playlist))?;
        let item = entry.item.unwrap_or_default();
        let ways = ways.with_open_views(v, sitting);
        playlist::update_progress_from_item(playlist, &item);
        v.cache_hit(parts::described::build_search_hit(
            item.clone(),
            &Vec::from_iter(playlist.visits.get(&lead.visit).cloned()),
        ));
        let verdict = Box::pin(verdict::fetch_decision_panel_html(v, &seat, &ways, &item)).await?;
        Ok::<_, Stop>((item, ways, verdict))
    });
    let (shown, around) = tokio::join!(Box::pin(check_and_probe_item(v, viewing)), around);
    let shown = shown?;
    let (item, ways, verdict) = around?;
    let probed =
        if let Ok(Shown::Media(probed @ ProbedFile { is_still: false, .. })) = &shown { Some(probed) } else { None };

    let with = v
        .console
        .viewings
        .for_person(&v.me.name)
        .into_iter()
        .find(|one| one.purpose == Purpose::View && one.session.to_string() == v.param("with"));
    let chosen =
        v.param_values("camera").into_iter().chain(with.iter().map(|one| one.items[0].device_id.clone())).collect();
    let open: Vec<_> = seat::views_of_sitting(v, sitting).into_iter().chain(with).collect();
    let tiles = cameras::build_camera_tiles(v, playlist, lead, chosen)?;
    let pictures: Vec<_> = tiles
        .iter()
        .map(|tile| async {
            match &shown {
                Ok(shown) if tile.named.item.item_id == item.item_id => media::media_element(v, viewing, shown, None),
                Ok(_) | Err(_) => Box::pin(fetch_extra_camera_tile_html(v, &open, &ways, lead, tile)).await,
            }
        })
        .collect();
    let pictures = join_all(pictures).await;
    let transcript = Box::pin(words::fetch_transcript_panel_html(v, sitting, lead)).await?;

    let stage = Stage {
        record_seq: viewing.record_seq,
        tiles: tiles.iter().zip(pictures).map(|(tile, picture)| html! {
            @let is_lead = tile.named.item.item_id == item.item_id;
            figure.lead[is_lead] data-camera=(tile.named.item.device_id) data-from=(tile.lasts.start) data-to=(tile.lasts.end) {
                figcaption {
                    span { (parts::user_text_html(&cameras::describe_camera(v, playlist, tile.named))) @if is_lead { " · " (time::format_time(lead.from_ms, "%Y-%m-%d %H:%M")) } }
                    @if tiles.len() > 1 && tile.film.is_some() { button.sound type="button" { (v.translate("player-sound")) } }
                }
                (picture)
            }
        }).collect(),
        failure: shown.as_ref().err().map(|failure| v.describe_failure(failure)),
        is_film: probed.is_some(),
        is_converted: !matches!(shown, Ok(Shown::Media(ProbedFile { playable_as: Some(_), .. }) | Shown::Transcript(_))),
        from_ms: (item.device_id != DeviceId::DESK).then_some(lead.from_ms),
        above: html! { @if let Some(probed) = probed { (tracks::track_notes_html(v, &probed.tracks)) (tracks::partial_search_note_html(v, &probed.tracks)) (tracks::track_switch_links_html(v, &probed.tracks)) } },
        below: html! {
            (cameras::timeline_html(v, sitting, &ways, (lead, &item), &tiles))
            (transcript)
            @if let (Ok(shown), 1) = (&shown, tiles.len()) { (desk::thumbnail_strip(v, &here, shown)) }
        },
        beside: html! {
            (verdict)
            (entries::playlist_html(v, sitting, &ways, lead))
            #notes .stack { (desk::missing_labels_form(v, &here, &item)) @if probed.is_some() { (desk::time_marks_html(v, &here, &item)) } }
            (view_details_html(v, &seat, &item))
        },
        address: here,
    };
    stage.render_player_page(
        v,
        Page::new(&playlist.title).with_actions(parts::post_button(
            v,
            &format!("{}/end", seat.address()),
            v.translate("player-end-viewing"),
        )),
    )
}

/// How the item is shown with the tracks that are asked for, or why it cannot be. Stops if it may no longer be read.
async fn check_and_probe_item(v: &PageRequest, viewing: &Arc<Viewing>) -> Result<Result<Shown, Failure>, Stop> {
    end_view_if_refused(v, viewing).await?;
    match media::detect_item_format(v, viewing).await {
        Ok(Shown::Media(probed)) => {
            let probed = with_chosen_tracks(v, probed)?;
            let checked = Box::pin(probed.check_convertible()).await;
            Ok(checked.map(|()| Shown::Media(probed)))
        }
        other => Ok(other.cloned()),
    }
}

/// The picture of a further camera, or why it has none.
async fn fetch_extra_camera_tile_html(
    v: &PageRequest,
    open: &[Arc<Viewing>],
    ways: &Ways,
    lead: &Film,
    tile: &Tile<'_>,
) -> Html {
    let Some(film) = tile.film else {
        return html! { .blank {
            p { (v.translate("player-camera-has-nothing")) }
            @if tile.lasts.end < i64::MAX { p { (t!(v, "player-camera-resumes", time = cameras::format_time_of_day(tile.lasts.end))) } }
        } };
    };
    let Some(viewing) = open.iter().find(|one| one.items[0].item_id == film.item.item_id) else {
        return html! { .blank { p { (v.translate("player-camera-not-opened")) } (ways.why_not_openable_html(v, film)) } };
    };
    match media::detect_item_format(v, viewing).await {
        Ok(shown @ Shown::Media(ProbedFile { is_still: false, .. })) => {
            media::media_element(v, viewing, shown, Some(film.from_ms.saturating_sub(lead.from_ms)))
        }
        other => {
            html! { .blank { p { (v.translate("player-item-cannot-shown")) @if let Err(failure) = other { (v.describe_failure(&failure)) } } } }
        }
    }
}

fn view_details_html(v: &PageRequest, Seat { viewing, .. }: &Seat, item: &Item) -> Html {
    let basis = match viewing.request.as_str() {
        "" => html! { (v.translate("player-view-without-request")) },
        request => matter::link_by_id(v, "requests", request),
    };
    let facts = Facts::new()
        .with_fact(v.translate("player-item"), parts::item_link(v, item))
        .with_fact(v.translate("ui-basis"), basis)
        .with_fact(v.translate("ui-reason"), parts::user_text_html(&viewing.reason))
        .with_fact(
            v.translate("ui-began"),
            html! { (time::short_time_html(v, viewing.began.0)) " " (parts::ledger_record_link(v, viewing.record_seq)) },
        );
    parts::section_html(
        v.translate("player-this-view"),
        html! { (facts) p.small.dim { (v.translate("player-screen-only")) } },
    )
}

async fn keep_sitting_alive(v: &PageRequest) -> Answer {
    let seat = Seat::from_request(v)?;
    seat.keep_views_open_for_duration(
        v,
        if v.has_param("leaving") { AFTER_LEAVING } else { v.console.timing.scale_duration(SILENCE_MAX) },
    );
    // An outage ends no view: nothing can be read meanwhile.
    if !v.has_param("leaving") && tokio::time::timeout(HEARTBEAT, end_view_if_refused(v, &seat.viewing)).await.is_ok() {
        streaming::require_open_viewing(v, Purpose::View)?;
    }
    Ok(Reply::raw(StatusCode::NO_CONTENT, &[], Body::empty()))
}

async fn end_sitting(v: &PageRequest) -> Answer {
    let sitting = Seat::from_request(v)?.sitting;
    for viewing in seat::views_of_sitting(v, &sitting) {
        // The client draws the keys, because a second try has fewer views to end.
        v.client.stop_readers_and_end_session(viewing.session, true).await?;
        v.console.viewings.forget_session(viewing.session);
    }
    v.redirect_with_done_notice(&seat::scope_page_address(&sitting.scope))
}
