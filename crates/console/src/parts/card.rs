//! The card by which every page shows an item: its picture, the party, what was done, the time and the officer. A camera's
//! file name and the id are details.
//!
//! A card only has a place for its picture. `screens::previews` asks the cluster again before it sends one.

use std::collections::BTreeSet;

use bytes::Bytes;
use maud::{Html, html};
use strongroom_i18n::naming;
use strongroom_profile::act::Act;
use strongroom_proto::catalog::Item;
use strongroom_proto::search::Hit;
use strongroom_types::MediaType;

use super::described;
use super::twins::Twins;
use super::{
    Tone, detail, detail_only_html, format_size, item_address, link_if_allowed, lost_or_damaged_tag,
    restriction_and_class_tags, tag_html, user_text_html,
};
use crate::icon::Icon;
use crate::page_request::PageRequest;
use crate::previews::Sight;
use crate::time;
use crate::viewings::sitting::Scope;
use crate::words::t;

/// A row of a list shows so many items of its matter.
pub(crate) const SAMPLE_MAX: usize = 3;

/// An item's card. [`PageRequest::fetch_items_for_cards`] or [`PageRequest::prepare_cards`] has found out what it says.
pub(crate) fn item_card(v: &PageRequest, item: &Item) -> Html {
    html! { .film { (thumbnail_or_placeholder(v, item)) (card_text_html(v, item, &html! {})) } }
}

/// The cards of these items, from the earliest on.
pub(crate) fn item_cards(v: &PageRequest, items: &[Item]) -> Html {
    let mut by_time: Vec<_> = items.iter().collect();
    by_time.sort_by_cached_key(|one| (one.size_bytes == 0, cached_hit_or_fallback(v, one).started_unix_ms));
    html! {
        @if items.is_empty() { p.empty { (v.translate("ui-no-items")) } }
        @else { ul.cards { @for one in by_time { li { (item_card(v, one)) } } } }
    }
}

/// The card of an item that the page has looked up.
pub(crate) fn item_card_by_id(v: &PageRequest, id: &[u8]) -> Html {
    item_card(v, &cached_item_or_bare(v, id))
}

/// Looks up what [`first_few_cards_html`] shows of each of these lists. If they are many, the first ones get their cards.
pub(crate) async fn prefetch_first_cards(v: &PageRequest, lists: &[&[Bytes]]) {
    let mut seen = BTreeSet::new();
    let first = lists.iter().flat_map(|ids| ids.iter().take(SAMPLE_MAX));
    let ids: Vec<_> = first.filter(|id| seen.insert(*id)).cloned().collect();
    v.fetch_items_for_cards(&ids).await;
}

/// The cards of the first few of these items, for a row of a list.
pub(crate) fn first_few_cards_html(v: &PageRequest, ids: &[Bytes]) -> Html {
    let shown: Vec<_> = ids.iter().take(SAMPLE_MAX).map(|id| cached_item_or_bare(v, id)).collect();
    html! {
        @if !shown.is_empty() { (item_cards(v, &shown)) }
        @if ids.len() > shown.len() { .small.dim { (t!(v, "films-and-more", count = ids.len() - shown.len())) } }
    }
}

/// An item's name as a link to its page, where a line has no room for its card.
pub(crate) fn item_link(v: &PageRequest, item: &Item) -> Html {
    html! { (link_if_allowed(v, &item_address(&item.item_id), &item_name(v, item))) " " (warning_tags(v, item)) }
}

/// The words of an item's card on one line.
pub(crate) fn item_name(v: &PageRequest, item: &Item) -> String {
    let about = cached_hit_or_fallback(v, item);
    disambiguate_name(v, naming::item_display_name(v.lang, item, &about), item, &Twins::find_on_page(v, item, &about))
}

/// The name of an item that the page has looked up.
pub(super) fn item_name_by_id(v: &PageRequest, id: &[u8]) -> String {
    item_name(v, &cached_item_or_bare(v, id))
}

/// The first line of an item's card.
pub(crate) fn item_title(v: &PageRequest, item: &Item) -> String {
    naming::item_title(v.lang, item, &cached_hit_or_fallback(v, item))
}

/// The name that the profile makes, or else that of the file.
pub(crate) fn display_or_file_name(item: &Item) -> String {
    let name = [&item.display_name, &item.file_name].into_iter().find(|name| !name.is_empty());
    name.cloned().unwrap_or_else(|| hex::encode(&item.item_id))
}

/// A sentence of the cluster with names in place of the ids of the page's items, and any other id as a detail. It is for this
/// reader only, since another may not be allowed those names.
pub(crate) fn replace_ids_with_names(v: &PageRequest, text: &str) -> Html {
    let known = described::item_ids_in_text(text).into_iter().filter_map(|id| cached_item(v, id.as_bytes()));
    let named = known.fold(text.to_owned(), |text, item| {
        text.replace(&hex::encode(&item.item_id), &t!(v, "films-quoted", name = item_name(v, &item)))
    });
    // An id is a detail, so that of an item which is gone or hidden would leave a blank in the sentence.
    let named = described::item_ids_in_text(&named).into_iter().fold(named.clone(), |text, item| {
        let id = hex::encode(item.as_bytes());
        let by_id = t!(v, "item-named-by-id", id = id.as_str());
        text.replace(by_id.trim_end(), &t!(v, "item-name-not-shown", id = id.as_str()))
    });
    detail::mark_ids_as_details(&named)
}

/// Everything of a card but its picture. `more` is what a screen has to add.
pub(crate) fn card_text_html(v: &PageRequest, item: &Item, more: &Html) -> Html {
    let about = cached_hit_or_fallback(v, item);
    let address = item_address(&item.item_id);
    let marked = |text: &str| highlight_matches(text, &about.matches);
    let twins = Twins::find_on_page(v, item, &about);
    let kinds = item.restrictions.iter().map(|it| &it.kind).chain([&item.restriction]);
    html! { div {
        @if v.may_open(&address) { a.name href=(address) { (marked(&item_title(v, item))) } }
        @else { span.name { (marked(&item_title(v, item))) } }
        @if item.size_bytes > 0 { .said {
            @if twins.has_same_camera { (time::short_time_with_seconds_html(v, about.started_unix_ms)) } @else { (time::short_time_html(v, about.started_unix_ms)) }
            " " (marked(&disambiguate_name(v, naming::describe_officer(v.lang, item, &about), item, &twins)))
            " " span.dim { (item_duration_text(v, item)) }
        } }
        .said { (warning_tags(v, item)) (restriction_and_class_tags(v, kinds, item.classes.iter().chain([&item.class]))) (more) }
        (detail_only_html(html! { @for text in detail_texts(v, item) { (user_text_html(&text)) " " } }))
    } }
}

/// An item's picture, or what stands in its place. Under a request, a click on it begins the view.
pub(crate) fn thumbnail_or_placeholder(v: &PageRequest, item: &Item) -> Html {
    match cached_visibility(v, item) {
        Some(Sight::Free) => html! { .shot.no-print { (preview_canvas_html(v, item)) } },
        Some(Sight::Under { request, has_picture }) => {
            let inside = if has_picture {
                preview_canvas_html(v, item)
            } else {
                html! { span { (v.translate("films-click-to-view")) } }
            };
            play_button(v, item, &Scope::Request(request).review_address(&item.item_id), &inside)
        }
        Some(Sight::Closed) if !item.quarantined => {
            let why =
                if v.has_role_for_act(Act::RequestSubmit) { "films-needs-request" } else { "films-role-views-nothing" };
            html! { .shot.closed.no-print { span { (Icon::Lock) (v.translate(why)) } } }
        }
        Some(Sight::Closed) | None => html! { .shot.closed.no-print { (media_type_icon(item)) } },
    }
}

/// None where the page has not asked.
pub(crate) fn cached_visibility(v: &PageRequest, item: &Item) -> Option<Sight> {
    v.lock_notes().sights.get(&item.item_id).cloned()
}

/// A picture as the button that begins the view at this address.
pub(crate) fn play_button(v: &PageRequest, item: &Item, address: &str, inside: &Html) -> Html {
    v.lock_notes().has_pictures = true;
    html! {
        button.shot.no-print form="watch" formaction=(address) {
            // A label on the button itself would hide its visible words from people who work by voice.
            span role="img" aria-label=(t!(v, "ui-view-name", name = item_name(v, item))) {}
            (inside)
        }
    }
}

/// The place of the picture of an item that the person may view.
pub(crate) fn preview_canvas_html(v: &PageRequest, item: &Item) -> Html {
    v.lock_notes().has_pictures = true;
    let may_have_picture =
        item.media_type.is_empty() || matches!(item.media_type(), Some(MediaType::Video | MediaType::Photo));
    html! {
        @if may_have_picture {
            canvas data-preview=(hex::encode(&item.item_id)) width="0" height="0" {}
            span.none { (v.translate("films-no-picture")) }
        } @else {
            span { (media_type_icon(item)) " " (v.translate_code("media type", &item.media_type)) }
        }
    }
}

/// In words, because 12:30 beside a time of day would look like another.
pub(crate) fn item_duration_text(v: &PageRequest, item: &Item) -> String {
    match item.recorded_end_unix_ms.saturating_sub(item.recorded_start_unix_ms) {
        ms @ 1.. => time::format_rough_duration(v, ms),
        _ => String::new(),
    }
}

/// A text with what the search found in it.
pub(crate) fn highlight_matches(text: &str, matches: &[String]) -> Html {
    let first_in = |text: &str| {
        matches.iter().filter(|one| !one.is_empty()).filter_map(|one| Some((text.find(one)?, one.len()))).min()
    };
    let mut pieces = Vec::new();
    let mut rest = text;
    while let Some((at, length)) = first_in(rest) {
        pieces.push(rest[..at + length].split_at(at));
        rest = &rest[at + length..];
    }
    html! { bdi { @for (before, found) in pieces { (before) mark { (found) } } (rest) } }
}

/// Of an item that nobody has described, what its labels say.
pub(crate) fn cached_hit_or_fallback(v: &PageRequest, item: &Item) -> Hit {
    let known = v.lock_notes().described.get(&item.item_id).cloned();
    known.unwrap_or_else(|| described::build_search_hit(item.clone(), &[]))
}

fn cached_item_or_bare(v: &PageRequest, id: &[u8]) -> Item {
    cached_item(v, id).unwrap_or_else(|| Item { item_id: Bytes::copy_from_slice(id), ..Item::default() })
}

/// None where the page has not looked the item up, or may not see it.
pub(crate) fn cached_item(v: &PageRequest, id: &[u8]) -> Option<Item> {
    v.lock_notes().described.get(id)?.item.clone()
}

/// Words that end with an item's officer, and what else it takes to tell the item from its twins.
fn disambiguate_name(v: &PageRequest, words: String, item: &Item, twins: &Twins) -> String {
    // Where no officer is known, the words end with the camera already.
    let camera =
        Some(v.device_name(&item.device_id)).filter(|camera| twins.has_other_camera && !words.ends_with(camera));
    let number = twins.number.map(|number| t!(v, "films-number", number));
    Vec::from_iter([words].into_iter().chain(camera).chain(number)).join(" ")
}

fn warning_tags(v: &PageRequest, item: &Item) -> Html {
    html! {
        @if let Some(loss) = &item.loss { (lost_or_damaged_tag(v, loss)) }
        @if item.withdrawn_record_seq > 0 { (tag_html(Tone::Amber, v.translate("ui-item-withdrawn"))) }
        @if item.derivation_tool == strongroom_film::transcript::BY_MACHINE { (tag_html(Tone::Amber, v.translate("films-draft"))) }
    }
}

fn detail_texts(v: &PageRequest, item: &Item) -> Vec<String> {
    let mut all = vec![item.display_name.clone(), item.file_name.clone()];
    if item.size_bytes > 0 {
        all.extend([v.device_name(&item.device_id), format_size(item.size_bytes)]);
        all.push(v.lang.join_with_colon(v.translate("ui-kept-until"), time::describe_retention_end(v, item)));
    }
    all.push(hex::encode(&item.item_id));
    all.retain(|text| !text.is_empty());
    all
}

fn media_type_icon(item: &Item) -> Icon {
    match item.media_type() {
        Some(MediaType::Audio) => Icon::Mic,
        Some(MediaType::Photo) => Icon::Image,
        Some(MediaType::Document) => Icon::FileText,
        Some(MediaType::Video) | None => Icon::Video,
    }
}
