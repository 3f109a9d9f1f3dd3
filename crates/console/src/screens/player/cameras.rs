//! The cameras of one scene on the wall clock: which film each has at a moment, and the timeline with the gaps.
//!
//! One film leads, and the others follow its clock. When that leaves a tile's stretch, the page asks for the tiles again.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use maud::{Html, html};
use strongroom_proto::activity::ActivityReport;
use strongroom_proto::catalog::Item;
use strongroom_types::DeviceId;
use strongroom_types::MediaType;

use super::ways::Ways;
use super::{desk, media, seat};
use crate::page_request::PageRequest;
use crate::parts::Blank;
use crate::reply::Stop;
use crate::viewings::sitting::{Film, Playlist, Sitting};
use crate::words::t;
use crate::{parts, time};

/// A browser opens six connections to a console, and each conversion keeps one.
const CAMERAS_MAX: usize = 4;
/// Cameras state whole seconds, so the chapters of one recording can seem this far apart.
const SEAM_MS: i64 = 2000;

/// One camera at one moment.
pub(super) struct Tile<'a> {
    /// A film of the camera, to name it by.
    pub(super) named: &'a Film,
    pub(super) film: Option<&'a Film>,
    /// While the clock is in this stretch, the tile stays as it is.
    pub(super) lasts: Range<i64>,
}

/// The leading film and the chosen cameras, at the position that the page names.
pub(super) fn build_camera_tiles<'a>(
    v: &PageRequest,
    playlist: &'a Playlist,
    lead: &'a Film,
    chosen: Vec<String>,
) -> Result<Vec<Tile<'a>>, Stop> {
    let position_ms =
        i64::try_from(Duration::from_secs_f64(media::requested_position_seconds(v)?).as_millis()).unwrap_or(0);
    let chosen: BTreeSet<_> = chosen.into_iter().chain([lead.item.device_id.clone()]).collect();
    if chosen.len() > CAMERAS_MAX {
        return Err(v.invalid_input_error(t!(v, "player-too-many-cameras", max = CAMERAS_MAX)));
    }
    let lanes = visit_films_by_camera(playlist, lead);
    let of = |camera: &String| match *camera == lead.item.device_id {
        true => Some(Tile { named: lead, film: Some(lead), lasts: i64::MIN..i64::MAX }),
        false => lanes.get(camera.as_str()).map(|films| tile_at_time(films, lead.from_ms.saturating_add(position_ms))),
    };
    Ok(chosen.iter().filter_map(of).collect())
}

/// The cameras that a form has ticked, or those that it keeps from the film before, as far as they fit beside this one.
pub(super) fn chosen_camera_ids(v: &PageRequest, lead: &Film) -> Vec<String> {
    let kept = v.param_values("kept").into_iter().filter(|camera| *camera != lead.item.device_id);
    v.param_values("camera").into_iter().chain(kept.take(CAMERAS_MAX - 1)).collect()
}

/// Who held the camera, its angle and its number. What no camera recorded goes by its own name.
pub(super) fn describe_camera(v: &PageRequest, playlist: &Playlist, film: &Film) -> String {
    if film.item.device_id == DeviceId::DESK || film.item.size_bytes == 0 {
        return parts::item_name(v, &film.item);
    }
    let mut attached = playlist.visits.get(&film.visit).into_iter().flat_map(|report| &report.items);
    let angle = attached.find(|one| one.item_id == film.item.item_id).map(|one| one.angle.clone()).unwrap_or_default();
    let words = [film.item.recorded_by.clone(), angle, v.device_name(&film.item.device_id)];
    words.into_iter().filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// A lane for each camera, with a tick that puts it on the screen. `item` is the leading film's entry as it is now.
pub(super) fn timeline_html(
    v: &PageRequest,
    sitting: &Sitting,
    ways: &Ways,
    (lead, item): (&Film, &Item),
    tiles: &[Tile<'_>],
) -> Html {
    let playlist = &sitting.playlist;
    let lanes = visit_films_by_camera(playlist, lead);
    let report = playlist.visits.get(&lead.visit);
    let gaps = report.map(|report| report.gaps.as_slice()).unwrap_or_default();
    let spans = lanes.values().flatten().map(|film| (film.from_ms, film.to_ms));
    let spans: Vec<_> = spans.chain(gaps.iter().map(|gap| (gap.from_unix_ms, gap.to_unix_ms))).collect();
    let (first, last) = spans.iter().fold((lead.from_ms, lead.to_ms), |all, one| (all.0.min(one.0), all.1.max(one.1)));
    let part = |from: i64, to: i64| {
        format!("{:.3}%", 100.0 * to.saturating_sub(from) as f64 / last.saturating_sub(first).max(1) as f64)
    };
    let is_on = |camera: &str| tiles.iter().any(|tile| tile.named.item.device_id == camera);
    let goes_on = |film: &&&Film| {
        film.from_ms.saturating_sub(SEAM_MS) <= lead.to_ms && film.to_ms.saturating_sub(SEAM_MS) > lead.to_ms
    };
    let then = lanes
        .values()
        .flatten()
        .filter(goes_on)
        .find(|film| tiles.len() > 1 && is_on(&film.item.device_id) && ways.can_open(playlist, film));
    let blanks_of = |film: &Film| -> Vec<_> {
        let at = |ms: u32| film.from_ms.saturating_add(ms.into()).min(film.to_ms);
        Blank::all_stretches_in_item(&film.item).map(|(kind, one)| (kind, at(one.from_ms), at(one.to_ms))).collect()
    };
    let said =
        |kind: Blank, from, to| format!("{} {}–{}", kind.label(v), format_time_of_day(from), format_time_of_day(to));
    let is_drawn = |kind| lanes.values().flatten().flat_map(|film| blanks_of(film)).any(|(drawn, ..)| drawn == kind);
    let own_blanks = blanks_of(lead);
    html! {
        form #cameras .box method="post" action=(sitting.scope.review_address(&[])) hidden[(spans.len() < 2 && own_blanks.is_empty()) || lanes.is_empty()]
            data-in-place data-from=(first) data-to=(last) aria-label=(v.translate("player-when-each-camera-recorded")) {
            (seat::hidden_sitting_fields(v, sitting))
            input type="hidden" name="item" value=(hex::encode(&item.item_id));
            input type="hidden" name="words" value=(v.param("words"));
            @if tiles.len() > 1 { input type="hidden" name="camera" value=(item.device_id); }
            .lanes {
                span.small.dim { @if lanes.len() > 1 { (v.translate("player-play-it-in-step")) } }
                .ends.small.dim { span { (format_time_of_day(first)) } span { (format_time_of_day(last)) } }
                @for (index, (camera, films)) in lanes.iter().enumerate() {
                    @let is_closed = tiles.len() == CAMERAS_MAX || films.iter().all(|film| !ways.can_open(playlist, film));
                    label.tick {
                        input id={ "camera-" (index) } type="checkbox" name="camera" value=(camera) checked[is_on(camera)]
                            disabled[*camera == item.device_id || (is_closed && !is_on(camera))];
                        (parts::user_text_html(&describe_camera(v, playlist, films[0])))
                    }
                    svg.timeline aria-hidden="true" {
                        @for gap in gaps { rect.gap.unknown[gap.unknown] x=(part(first, gap.from_unix_ms)) width=(part(gap.from_unix_ms, gap.to_unix_ms)) height="100%" {} }
                        @for film in films {
                            rect.own[film.item.item_id == item.item_id] x=(part(first, film.from_ms)) width=(part(film.from_ms, film.to_ms)) y="20%" height="60%"
                                data-item=[ways.can_open(playlist, film).then(|| hex::encode(&film.item.item_id))] data-from=(film.from_ms)
                                data-then[then.is_some_and(|then| then.item.item_id == film.item.item_id)] {
                                title { (format_time_of_day(film.from_ms)) "–" (format_time_of_day(film.to_ms)) }
                            }
                        }
                        @for (kind, from, to) in films.iter().flat_map(|film| blanks_of(film)) {
                            rect.dark[kind == Blank::Dark].silent[kind == Blank::Silent] x=(part(first, from)) width=(part(from, to))
                                y=(if kind == Blank::Dark { "10%" } else { "62%" }) height="28%" {}
                        }
                        // The playlist's entries can be older than a restriction.
                        g id=[(*camera == item.device_id).then_some("flags")] { @for film in films.iter().filter(|film| ways.can_open(playlist, film)) {
                            @for (seconds, words) in desk::parse_time_marks(if film.item.item_id == item.item_id { item } else { &film.item }) {
                                circle cx=(part(first, film.from_ms.saturating_add(i64::from(seconds) * 1000))) cy="50%" r="4" { title { (words) } }
                            }
                        } }
                        rect.needle width="2" height="100%" {}
                    }
                }
            }
            @if let Some(report) = report { (gaps_html(v, report)) }
            @if Blank::ALL.into_iter().any(is_drawn) { p #blanks .small {
                @for (kind, from, to) in &own_blanks { span.key.dark[*kind == Blank::Dark] { (said(*kind, *from, *to)) } " " }
                // The bars of other films need their key too.
                @for kind in Blank::ALL.into_iter().filter(|kind| is_drawn(*kind) && own_blanks.iter().all(|(own, ..)| own != kind)) {
                    span.key.dark[kind == Blank::Dark] { (kind.label(v)) } " "
                }
                span.dim { (v.translate("player-blanks-help")) }
            } }
        }
    }
}

/// Each gap of a visit, with its explanation.
pub(crate) fn gaps_html(v: &PageRequest, report: &ActivityReport) -> Html {
    html! { @for gap in &report.gaps { p.late {
        @let from = format_time_of_day(gap.from_unix_ms);
        @let to = format_time_of_day(gap.to_unix_ms);
        @if gap.unknown { (t!(v, "ui-not-known-from", from, to)) } @else { (t!(v, "ui-nothing-recorded-from", from, to)) }
        @match report.interruptions.iter().find(|told| gap.closed_by == Some(told.record_seq)) {
            Some(told) => { (v.translate("case-explained")) (parts::user_text_html(&told.text)) }
            None if gap.unknown => {},
            None => (v.translate("case-not-explained")),
        }
    } } }
}

pub(super) fn format_time_of_day(unix_ms: i64) -> String {
    time::format_time(unix_ms, "%H:%M:%S")
}

/// The films of the leading one's visit, by camera. Without a visit, those of its unit that overlap it.
fn visit_films_by_camera<'a>(playlist: &'a Playlist, lead: &Film) -> BTreeMap<&'a str, Vec<&'a Film>> {
    let runs = |film: &Film| {
        let is_still = matches!(film.item.media_type(), Some(MediaType::Photo | MediaType::Document));
        film.to_ms > film.from_ms && film.item.device_id != DeviceId::DESK && !is_still
    };
    let overlaps =
        |film: &Film| film.item.unit_id == lead.item.unit_id && film.from_ms < lead.to_ms && lead.from_ms < film.to_ms;
    let mut lanes = BTreeMap::<_, Vec<_>>::new();
    for film in playlist.films.iter().filter(|film| runs(lead) && runs(film) && film.visit == lead.visit) {
        if !lead.visit.is_empty() || overlaps(film) {
            lanes.entry(film.item.device_id.as_str()).or_default().push(film);
        }
    }
    lanes
}

/// Of one camera's films, which are in time order.
fn tile_at_time<'a>(films: &[&'a Film], at_ms: i64) -> Tile<'a> {
    if let Some(film) = films.iter().copied().find(|film| (film.from_ms..film.to_ms).contains(&at_ms)) {
        return Tile { named: film, film: Some(film), lasts: film.from_ms..film.to_ms };
    }
    let since = films.iter().map(|film| film.to_ms).filter(|to| *to <= at_ms).max().unwrap_or(i64::MIN);
    let until = films.iter().map(|film| film.from_ms).find(|from| *from > at_ms).unwrap_or(i64::MAX);
    Tile { named: films[0], film: None, lasts: since..until }
}
