//! The card by which every page shows an item: its picture, the party, what was done, the time and the officer. A camera's
//! file name and the id are details.
//!
//! A card only has a place for its picture. `screens::previews` asks the cluster again before it sends one.

use std::collections::BTreeSet;

use bytes::Bytes;
use maud::{Markup, html};
use strongroom_proto::catalog::Item;
use strongroom_proto::search::Hit;
use strongroom_types::DeviceId;

use super::described::{self, is_nameless};
use super::{Tone, detail, item_address, link, loss_tag, protections, size, tag, typed};
use crate::icon::Icon;
use crate::page_request::PageRequest;
use crate::time;
use crate::words::{capital, t};

/// A row of a list shows so many items of its matter.
pub(crate) const SAMPLE_MAX: usize = 3;

/// An item's card. [`PageRequest::items`] or [`PageRequest::describe`] has found out what it says.
pub(crate) fn item(v: &PageRequest, item: &Item) -> Markup {
    let is_viewable = v.notes().viewable.contains(&item.item_id);
    html! { .film {
        @if is_viewable { .shot.no-print { (picture(v, item)) } } @else { (no_picture(item)) }
        (words(v, item, &html! {}))
    } }
}

/// The cards of these items, from the earliest on.
pub(crate) fn items(v: &PageRequest, items: &[Item]) -> Markup {
    let mut by_time: Vec<_> = items.iter().collect();
    by_time.sort_by_cached_key(|one| (one.size_bytes == 0, about(v, one).started_unix_ms));
    html! {
        @if items.is_empty() { p.empty { (v.t("ui-no-items")) } }
        @else { ul.cards { @for one in by_time { li { (item(v, one)) } } } }
    }
}

/// The card of an item that the page has looked up.
pub(crate) fn item_with_id(v: &PageRequest, id: &[u8]) -> Markup {
    item(v, &entry_or_id(v, id))
}

/// Looks up what [`sample`] shows of each of these lists. If they are many, the first ones get their cards.
pub(crate) async fn describe_samples(v: &PageRequest, lists: &[&[Bytes]]) {
    let mut seen = BTreeSet::new();
    let first = lists.iter().flat_map(|ids| ids.iter().take(SAMPLE_MAX));
    let ids: Vec<_> = first.filter(|id| seen.insert(*id)).cloned().collect();
    v.items(&ids).await;
}

/// The cards of the first few of these items, for a row of a list.
pub(crate) fn sample(v: &PageRequest, ids: &[Bytes]) -> Markup {
    let shown: Vec<_> = ids.iter().take(SAMPLE_MAX).map(|id| entry_or_id(v, id)).collect();
    html! {
        @if !shown.is_empty() { (items(v, &shown)) }
        @if ids.len() > shown.len() { .small.dim { (t!(v, "films-and-more", count = ids.len() - shown.len())) } }
    }
}

/// An item's name as a link to its page, where a line has no room for its card.
pub(crate) fn item_link(v: &PageRequest, item: &Item) -> Markup {
    html! { (link(v, &item_address(&item.item_id), &item_name(v, item))) " " (warnings(v, item)) }
}

/// The words of an item's card on one line.
pub(crate) fn item_name(v: &PageRequest, item: &Item) -> String {
    if item.size_bytes == 0 {
        return title(v, item);
    }
    let about = about(v, item);
    // The time of a removed secret is not told.
    let started = if about.started_unix_ms == 0 { String::new() } else { time::full(about.started_unix_ms) };
    let parts = [title(v, item), started, officer(v, item, &about)];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

/// The name of an item that the page has looked up, and of any other the end of its id.
pub(super) fn name_or_tail(v: &PageRequest, id: &[u8]) -> String {
    let tail = || format!("…{}", hex::encode(&id[id.len().saturating_sub(3)..]));
    entry(v, id).map_or_else(tail, |item| item_name(v, &item))
}

/// The party and what was done. A scanned paper goes by the name that a person gave its file.
pub(crate) fn title(v: &PageRequest, item: &Item) -> String {
    if item.file_name.is_empty() {
        return v.t(if item.size_bytes == 0 { "films-not-shown" } else { "films-names-hidden" }).to_owned();
    }
    let (is_original, about) = (item.derivation_method.is_empty(), about(v, item));
    if is_original && item.device_id == DeviceId::DESK && !["video", "audio"].contains(&item.media_type.as_str()) {
        return item.file_name.clone();
    }
    let method = if is_original { String::new() } else { capital(&v.value("method", &item.derivation_method)) };
    let parts: Vec<_> = [about.party, about.matter, method].into_iter().filter(|part| !part.is_empty()).collect();
    match (parts.is_empty(), item.media_type.as_str()) {
        (false, _) => parts.join(" · "),
        (true, "") => v.t("films-unlabelled-item").to_owned(),
        (true, kind) => t!(v, "films-unlabelled", kind = v.value("media type", kind)),
    }
}

/// The name that the profile makes, or else that of the file.
pub(crate) fn filed_name(item: &Item) -> String {
    let name = [&item.display_name, &item.file_name].into_iter().find(|name| !name.is_empty());
    name.cloned().unwrap_or_else(|| hex::encode(&item.item_id))
}

/// A sentence of the cluster with names in place of the ids of the page's items. It is for this reader only, since another
/// may not be allowed those names.
pub(crate) fn with_names(v: &PageRequest, text: &str) -> String {
    let known = described::ids_in(text).into_iter().filter_map(|id| entry(v, id.as_bytes()));
    known.fold(text.to_owned(), |text, item| {
        text.replace(&hex::encode(&item.item_id), &t!(v, "films-quoted", name = item_name(v, &item)))
    })
}

/// Everything of a card but its picture. `more` is what a screen has to add.
pub(crate) fn words(v: &PageRequest, item: &Item, more: &Markup) -> Markup {
    let (about, address) = (about(v, item), item_address(&item.item_id));
    let marked = |text: &str| marked(text, &about.matches);
    let kinds = item.restrictions.iter().map(|it| &it.kind).chain([&item.restriction]);
    html! { div {
        @if v.may_open(&address) { a.name href=(address) { (marked(&title(v, item))) } }
        @else { span.name { (marked(&title(v, item))) } }
        @if item.size_bytes > 0 { .said {
            (time::at(v, about.started_unix_ms)) " " (marked(&officer(v, item, &about))) " " span.dim { (length(v, item)) }
        } }
        .said { (warnings(v, item)) (protections(v, kinds, item.classes.iter().chain([&item.class]))) (more) }
        (detail(html! { @for text in particulars(v, item) { (typed(&text)) " " } }))
    } }
}

/// The place of the picture of an item that the person may view.
pub(crate) fn picture(v: &PageRequest, item: &Item) -> Markup {
    v.notes().has_pictures = true;
    html! {
        @if ["", "video", "photo"].contains(&item.media_type.as_str()) {
            canvas data-preview=(hex::encode(&item.item_id)) width="0" height="0" {}
            span.none { (v.t("films-no-picture")) }
        } @else {
            span { (icon(item)) " " (v.value("media type", &item.media_type)) }
        }
    }
}

/// What stands in that place for everybody else.
pub(crate) fn no_picture(item: &Item) -> Markup {
    html! { .shot.closed.no-print { (icon(item)) } }
}

/// In words, because 12:30 beside a time of day would look like another.
pub(crate) fn length(v: &PageRequest, item: &Item) -> String {
    match item.recorded_end_unix_ms.saturating_sub(item.recorded_start_unix_ms) {
        ms @ 1.. => time::span(v, ms),
        _ => String::new(),
    }
}

/// A text with what the search found in it.
pub(crate) fn marked(text: &str, matches: &[String]) -> Markup {
    let first_in = |text: &str| {
        matches.iter().filter(|one| !one.is_empty()).filter_map(|one| Some((text.find(one)?, one.len()))).min()
    };
    let (mut pieces, mut rest) = (Vec::new(), text);
    while let Some((at, length)) = first_in(rest) {
        pieces.push(rest[..at + length].split_at(at));
        rest = &rest[at + length..];
    }
    html! { bdi { @for (before, found) in pieces { (before) mark { (found) } } (rest) } }
}

/// Of an item that nobody has described, what its labels say.
pub(crate) fn about(v: &PageRequest, item: &Item) -> Hit {
    let known = v.notes().described.get(&item.item_id).cloned();
    known.unwrap_or_else(|| described::about(item.clone(), &[]))
}

fn entry_or_id(v: &PageRequest, id: &[u8]) -> Item {
    entry(v, id).unwrap_or_else(|| Item { item_id: Bytes::copy_from_slice(id), ..Item::default() })
}

fn entry(v: &PageRequest, id: &[u8]) -> Option<Item> {
    v.notes().described.get(id)?.item.clone()
}

/// Who had the camera, or else who was there. Where neither is known, the camera's number is all there is.
fn officer(v: &PageRequest, item: &Item, about: &Hit) -> String {
    match (&item.recorded_by, &about.officers) {
        _ if is_nameless(item) => v.device(&item.device_id),
        (holder, _) if !holder.is_empty() => holder.clone(),
        (_, officers) if !officers.is_empty() => v.join(officers.clone()),
        _ if item.device_id == DeviceId::DESK => item.sent_by.clone(),
        _ => v.device(&item.device_id),
    }
}

fn warnings(v: &PageRequest, item: &Item) -> Markup {
    html! {
        @if let Some(loss) = &item.loss { (loss_tag(v, loss)) }
        @if item.withdrawn_record_seq > 0 { (tag(Tone::Amber, v.t("ui-item-withdrawn"))) }
        @if item.derivation_tool == strongroom_film::transcript::BY_MACHINE { (tag(Tone::Amber, v.t("films-draft"))) }
    }
}

fn particulars(v: &PageRequest, item: &Item) -> Vec<String> {
    let mut all = vec![item.display_name.clone(), item.file_name.clone()];
    if item.size_bytes > 0 {
        all.extend([v.device(&item.device_id), size(item.size_bytes)]);
        all.push(v.lang.pair(v.t("ui-kept-until"), time::kept_until(v, item)));
    }
    all.push(hex::encode(&item.item_id));
    all.retain(|text| !text.is_empty());
    all
}

fn icon(item: &Item) -> Icon {
    match item.media_type.as_str() {
        "audio" => Icon::Mic,
        "photo" => Icon::Image,
        "document" => Icon::FileText,
        _ => Icon::Video,
    }
}
