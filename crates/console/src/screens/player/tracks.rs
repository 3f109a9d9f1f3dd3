//! A file can hold several cameras and microphones, and a player shows one of each. So every page with a player names them all.

use maud::{Html, html};
use strongroom_film::ffmpeg::viewing::ProbedFile;
use strongroom_film::ffmpeg::{Track, TrackChoice, Tracks};

use crate::form::Field;
use crate::page_request::PageRequest;
use crate::parts::{self, Tone};
use crate::reply::Stop;
use crate::words::t;

/// The query of a player's page that has the whole file searched for tracks.
pub(super) const SEARCH: &str = "search";

/// With the tracks that the query or the form names.
pub(crate) fn with_chosen_tracks(v: &PageRequest, probed: &ProbedFile) -> Result<ProbedFile, Stop> {
    let choice = TrackChoice { picture: v.parse_optional_param("picture")?, sound: v.parse_optional_param("sound")? };
    probed.with_track_choice(choice).map_err(|failure| v.stop_from_failure(&failure))
}

/// The choice, to be appended to a query.
pub(crate) fn chosen_tracks_query_string(tracks: &Tracks) -> String {
    kinds_with_several_tracks(tracks).filter_map(|(name, _, chosen)| Some(format!("&{name}={}", chosen?))).collect()
}

pub(crate) fn track_notes_html(v: &PageRequest, tracks: &Tracks) -> Html {
    let pictures = tracks.pictures.len();
    let sounds = tracks.sounds.len();
    let others = tracks.others;
    html! {
        @if pictures > 1 || sounds > 1 { (parts::callout(Tone::Amber, t!(v, "player-several-tracks", pictures, sounds))) }
        @for note in tracks.describe_late().into_iter().chain(tracks.describe_unplayable()) { (parts::callout(Tone::Amber, v.render_message(&note))) }
        @if others > 0 { p.small.dim { (t!(v, "player-other-tracks", others)) } }
    }
}

/// Says that only a part of the file was searched, so that nobody takes a film for silent whose sound begins later.
pub(super) fn partial_search_note_html(v: &PageRequest, tracks: &Tracks) -> Html {
    let link = html! { " " a #search-tracks href=(v.address_with_param(SEARCH, "all")) { (v.translate("player-search-tracks")) } };
    html! { @if tracks.may_have_more {
        @if tracks.chosen_sound().is_none() { (parts::callout(Tone::Amber, html! { (v.translate("player-no-sound-so-far")) (link) })) }
        @else { p.small.dim { (v.translate("player-may-have-more-tracks")) (link) } }
    } }
}

/// Opens the same page with another track.
pub(crate) fn track_switch_links_html(v: &PageRequest, tracks: &Tracks) -> Html {
    let address = |name: &str, number: usize| v.address_with_param(name, &number.to_string());
    html! { @for (name, all, chosen) in kinds_with_several_tracks(tracks) { nav.tabs.tracks aria-label=(track_kind_name(v, name)) {
        @for (number, words) in playable_track_choices(v, name, all) {
            a href=(address(name, number)) aria-current=[(chosen == Some(number)).then_some("true")] { (words) }
        }
    } } }
}

/// The same as fields of a form, each with its name and the number that is chosen now.
pub(crate) fn track_choice_fields(v: &PageRequest, tracks: &Tracks) -> Vec<(&'static str, Field, String)> {
    let field = |(name, all, chosen): (_, &[Track], Option<usize>)| {
        let choices =
            playable_track_choices(v, name, all).into_iter().map(|(number, words)| (number.to_string(), words));
        Some((name, Field::dropdown(name, track_kind_name(v, name), choices.collect()), chosen?.to_string()))
    };
    kinds_with_several_tracks(tracks).filter_map(field).collect()
}

/// The kinds of which a file has more than one track.
fn kinds_with_several_tracks(tracks: &Tracks) -> impl Iterator<Item = (&'static str, &[Track], Option<usize>)> {
    let TrackChoice { picture, sound } = tracks.chosen_track_numbers();
    [("picture", &tracks.pictures[..], picture), ("sound", &tracks.sounds[..], sound)]
        .into_iter()
        .filter(|(_, all, _)| all.len() > 1)
}

fn playable_track_choices(v: &PageRequest, name: &str, all: &[Track]) -> Vec<(usize, String)> {
    let numbers = all.iter().zip(1..).filter(|(track, _)| track.is_playable).map(|(_, number)| number);
    numbers.map(|number| (number, format!("{} {number}", track_kind_name(v, name)))).collect()
}

fn track_kind_name<'a>(v: &PageRequest, name: &str) -> &'a str {
    if name == "picture" { v.translate("player-picture") } else { v.translate("player-sound") }
}
