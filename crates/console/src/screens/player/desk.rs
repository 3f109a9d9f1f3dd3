//! The parts around the player: thumbnails, the labels to fill in, and time marks.

use maud::{Html, html};
use strongroom_film::ffmpeg::viewing::ProbedFile;
use strongroom_profile::words::Of;
use strongroom_proto::catalog::{Item, LabelItemRequest};

use crate::form::Field;
use crate::page_request::PageRequest;
use crate::reply::{Answer, Reply};
use crate::viewings::{Purpose, Shown};
use crate::words::t;
use crate::{parts, streaming, time};

const THUMBNAILS: u32 = 8;
/// A time mark is a label with a name such as `@04:12`.
const MARK: char = '@';

/// Thumbnails of a film, or the pages of a PDF. Thumbnails are footage, and come under the same session.
pub(super) fn thumbnail_strip(v: &PageRequest, here: &str, shown: &Shown) -> Html {
    html! { @match shown {
        Shown::Media(ProbedFile { is_still: false, tracks, length_s: Some(length_s), .. }) if tracks.chosen_picture().is_some() => .strip {
            @for at in (0..THUMBNAILS).map(|index| format!("{:.1}", length_s * f64::from(index) / f64::from(THUMBNAILS))) {
                button type="button" data-seek=(at) { img data-source={ (here) "/picture?at=" (at) (super::tracks::chosen_tracks_query_string(tracks)) } alt=(t!(v, "player-at-s", at)); }
            }
        },
        Shown::Pages(count @ 2..) => .buttons {
            @let page = v.parse_param::<u32>("page").unwrap_or(1).clamp(1, *count);
            @if page > 1 { a.btn href={ (here) "?page=" (page - 1) } { (v.translate("player-previous")) } }
            span { (t!(v, "player-page-of-count", page, count)) }
            @if page < *count { a.btn href={ (here) "?page=" (page + 1) } { (v.translate("player-next")) } }
        },
        Shown::Media(_) | Shown::Pages(_) | Shown::Transcript(_) => {},
    } }
}

/// The labels that the item lacks.
pub(super) fn missing_labels_form(v: &PageRequest, here: &str, item: &Item) -> Html {
    html! { @if !item.labels_missing.is_empty() {
        (form_if_may_label(v, item, parts::section_html(v.translate("ui-labels"), html! { form #labels .stack method="post" action={ (here) "/label" } data-in-place {
            (v.form_key_input_html())
            input type="hidden" name="at" value="0";
            @for name in &item.labels_missing { (Field::text(&format!("label.{name}"), &v.agency_word_for_code(Of::Label, name)).conditionally_required("").to_html(v)) }
            div { button.btn.go { (v.translate("ui-save-labels")) } }
        } })))
    } }
}

pub(super) async fn save_labels(v: &PageRequest) -> Answer {
    let viewing = streaming::require_open_viewing(v, Purpose::View)?;
    for (field, _) in v.input.iter().filter(|(field, _)| v.has_param(field)) {
        let Some(name) = field.strip_prefix("label.") else { continue };
        let item_id = viewing.items[0].item_id.clone();
        let name = name.to_owned();
        v.call_cluster(LabelItemRequest { item_id, name, value: v.param_line(field), ..Default::default() }).await?;
    }
    v.redirect_with_done_notice(&format!("/viewing/{}?at={}", viewing.session, v.parse_param::<u32>("at")?))
}

pub(super) fn time_marks_html(v: &PageRequest, here: &str, item: &Item) -> Html {
    let marks = parse_time_marks(item);
    let form = html! { form #mark method="post" action={ (here) "/mark" } data-in-place {
        (v.form_key_input_html())
        input type="hidden" name="at" value="0";
        input type="text" name="words" required autocomplete="off" aria-label=(v.translate("player-what-happens-at-moment"))
            placeholder=(v.translate("player-what-happens-at-moment"));
        button.btn { (v.translate("player-add-mark")) }
    } };
    html! { section.box {
        h2 { (v.translate("player-marks")) @if marks.is_empty() { small { (v.translate("player-no-marks-yet")) } } }
        @for (seconds, words) in marks {
            button.mark type="button" data-seek=(seconds) { span { (time::format_length_hms(i64::from(seconds) * 1000)) } (parts::user_text_html(words)) }
        }
        (form_if_may_label(v, item, form))
    } }
}

/// Each with its second, in order.
pub(super) fn parse_time_marks(item: &Item) -> Vec<(u32, &String)> {
    let mut marks: Vec<_> =
        item.labels.iter().filter_map(|(name, words)| Some((parse_mark_seconds(name)?, words))).collect();
    marks.sort_unstable();
    marks
}

pub(super) async fn add_time_mark(v: &PageRequest) -> Answer {
    let viewing = streaming::require_open_viewing(v, Purpose::View)?;
    let seconds: u32 = v.parse_param("at")?;
    let item_id = viewing.items[0].item_id.clone();
    let name = format!("{MARK}{}", time::format_length_hms(i64::from(seconds) * 1000));
    v.call_cluster(LabelItemRequest { item_id, name, value: v.param_line("words"), ..Default::default() }).await?;
    Ok(Reply::redirect(&format!("/viewing/{}?at={seconds}", viewing.session)))
}

/// An inspector never labels, and is not told so at every film.
fn form_if_may_label(v: &PageRequest, item: &Item, form: Html) -> Html {
    let address = format!("{}/label", parts::item_address(&item.item_id));
    html! { @if v.may_open(&address) { (parts::html_if_allowed(v, &address, form)) } }
}

fn parse_mark_seconds(label: &str) -> Option<u32> {
    label
        .strip_prefix(MARK)?
        .split(':')
        .try_fold(0_u32, |sum, part| sum.checked_mul(60)?.checked_add(part.parse().ok()?))
}
