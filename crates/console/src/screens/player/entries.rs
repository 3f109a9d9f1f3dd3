//! The playlist beside the picture: a button for each film, with what the person has done with it.

use maud::{Html, html};

use super::playlist::{PART_ITEMS, visit_name};
use super::ways::Ways;
use super::{cameras, judged, seat};
use crate::may::View;
use crate::page_request::PageRequest;
use crate::parts::{self, Tone};
use crate::time;
use crate::viewings::sitting::{Film, Playlist, Sitting};
use crate::words::t;

pub(super) fn playlist_html(v: &PageRequest, sitting: &Sitting, ways: &Ways, lead: &Film) -> Html {
    let playlist = &sitting.playlist;
    let [before, after] = ways.openable_films_before_and_after(playlist, lead);
    let step = |id: &str, to: Option<&&Film>, words: &str| {
        html! { button.btn id=(id) name="item" value=[to.map(|film| hex::encode(&film.item.item_id))] disabled[to.is_none()] { (words) } }
    };
    let refused = playlist.films.iter().filter(|film| matches!(ways.permission_for_film(film), Some(View::Refused(_))));
    let refused: Vec<_> = refused.map(|film| film.item.item_id.clone()).collect();
    let opened =
        playlist.films.iter().filter(|film| playlist.lock_progress().opened.contains(&film.item.item_id)).count();
    html! { @if playlist.films.len() + playlist.left_out.len() > 1 || playlist.parts.len() > 1 {
        form #playlist .box method="post" action=(sitting.scope.review_address(&[])) data-in-place {
            (seat::hidden_sitting_fields(v, sitting))
            input type="hidden" name="play" value="yes";
            h2 { (v.translate("player-playlist")) small { (t!(v, "player-opened-of-count", opened, count = playlist.films.len())) } }
            .choices { (step("earlier", before.last(), v.translate("player-previous-film"))) (step("later", after.first(), v.translate("player-next-film"))) }
            @if playlist.spends_grant_uses() { p.small.late { (t!(v, "player-each-spends-use", uses_max = playlist.request.uses_max)) } }
            #films { @for films in playlist.films.chunk_by(|one, next| day_and_visit_heading(playlist, one) == day_and_visit_heading(playlist, next)) {
                h3 { (parts::user_text_html(&day_and_visit_heading(playlist, &films[0]))) }
                @for film in films {
                    @if ways.can_open(playlist, film) {
                        button.entry name="item" value=(hex::encode(&film.item.item_id))
                            aria-current=[(film.item.item_id == lead.item.item_id).then_some("true")] { (film_entry_html(v, playlist, film)) }
                    } @else {
                        details { summary.entry { (film_entry_html(v, playlist, film)) (parts::tag_html(Tone::Amber, v.translate("player-closed-to-you"))) } (ways.why_not_openable_html(v, film)) }
                    }
                }
            } }
            @if !refused.is_empty() { (parts::request_view_button(v, &refused)) }
            (parts::hidden_items_note(v, &playlist.left_out))
            @if playlist.parts.len() > 1 {
                p.small.late { (t!(v, "player-in-parts", count = PART_ITEMS)) }
                .buttons { @for (index, first) in playlist.parts.iter().enumerate() {
                    button.btn name="part" value=(hex::encode(first)) disabled[index == playlist.part_index] { (index + 1) }
                } }
            }
        }
    } }
}

fn film_entry_html(v: &PageRequest, playlist: &Playlist, film: &Film) -> Html {
    let progress = playlist.lock_progress();
    let id = &film.item.item_id;
    html! {
        span { (time::format_time(film.from_ms, "%H:%M")) }
        span.name { (parts::user_text_html(&cameras::describe_camera(v, playlist, film))) }
        span.dim { (time::format_recording_length(v, film.from_ms, film.to_ms, &film.item.media_type)) }
        @match progress.verdicts.get(id) {
            Some(passed) => (judged::verdict_tag(v, *passed)),
            None if progress.opened.contains(id) => (parts::tag_html(Tone::Plain, v.translate("player-opened"))),
            None => {},
        }
    }
}

fn day_and_visit_heading(playlist: &Playlist, film: &Film) -> String {
    format!(
        "{} {}",
        time::format_date(film.from_ms),
        playlist.visits.get(&film.visit).map(visit_name).unwrap_or_default()
    )
}
