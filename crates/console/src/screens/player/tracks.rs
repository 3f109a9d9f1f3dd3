//! A file can hold several cameras and microphones, and a player shows one of each. So every page with a player names them all.

use maud::{Markup, html};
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
pub(crate) fn chosen(v: &PageRequest, probed: &ProbedFile) -> Result<ProbedFile, Stop> {
    let choice = TrackChoice { picture: v.optional("picture")?, sound: v.optional("sound")? };
    probed.with(choice).map_err(|failure| v.failed(&failure))
}

/// The choice, to be appended to a query.
pub(crate) fn query(tracks: &Tracks) -> String {
    several(tracks).filter_map(|(name, _, chosen)| Some(format!("&{name}={}", chosen?))).collect()
}

pub(crate) fn notes(v: &PageRequest, tracks: &Tracks) -> Markup {
    let (pictures, sounds, others) = (tracks.pictures.len(), tracks.sounds.len(), tracks.others);
    html! {
        @if pictures > 1 || sounds > 1 { (parts::note(Tone::Amber, t!(v, "player-several-tracks", pictures, sounds))) }
        @for note in tracks.late().into_iter().chain(tracks.unplayable()) { (parts::note(Tone::Amber, v.render(&note))) }
        @if others > 0 { p.small.dim { (t!(v, "player-other-tracks", others)) } }
    }
}

/// Says that only a part of the file was searched, so that nobody takes a film for silent whose sound begins later.
pub(super) fn search(v: &PageRequest, tracks: &Tracks) -> Markup {
    let link = html! { " " a #search-tracks href=(v.here_with(SEARCH, "all")) { (v.t("player-search-tracks")) } };
    html! { @if tracks.may_have_more {
        @if tracks.sound().is_none() { (parts::note(Tone::Amber, html! { (v.t("player-no-sound-so-far")) (link) })) }
        @else { p.small.dim { (v.t("player-may-have-more-tracks")) (link) } }
    } }
}

/// Opens the same page with another track.
pub(crate) fn links(v: &PageRequest, tracks: &Tracks) -> Markup {
    let address = |name: &str, number: usize| v.here_with(name, &number.to_string());
    html! { @for (name, all, chosen) in several(tracks) { nav.tabs.tracks aria-label=(label(v, name)) {
        @for (number, words) in playable(v, name, all) {
            a href=(address(name, number)) aria-current=[(chosen == Some(number)).then_some("true")] { (words) }
        }
    } } }
}

/// The same as fields of a form, each with its name and the number that is chosen now.
pub(crate) fn fields(v: &PageRequest, tracks: &Tracks) -> Vec<(&'static str, Field, String)> {
    let field = |(name, all, chosen): (_, &[Track], Option<usize>)| {
        let choices = playable(v, name, all).into_iter().map(|(number, words)| (number.to_string(), words));
        Some((name, Field::choice(name, label(v, name), choices.collect()), chosen?.to_string()))
    };
    several(tracks).filter_map(field).collect()
}

/// The kinds of which a file has more than one track.
fn several(tracks: &Tracks) -> impl Iterator<Item = (&'static str, &[Track], Option<usize>)> {
    let TrackChoice { picture, sound } = tracks.chosen();
    [("picture", &tracks.pictures[..], picture), ("sound", &tracks.sounds[..], sound)]
        .into_iter()
        .filter(|(_, all, _)| all.len() > 1)
}

fn playable(v: &PageRequest, name: &str, all: &[Track]) -> Vec<(usize, String)> {
    let numbers = all.iter().zip(1..).filter(|(track, _)| track.is_playable).map(|(_, number)| number);
    numbers.map(|number| (number, format!("{} {number}", label(v, name)))).collect()
}

fn label<'a>(v: &PageRequest, name: &str) -> &'a str {
    if name == "picture" { v.t("player-picture") } else { v.t("player-sound") }
}
