//! Items as people remember them: by visit, in the order of recording, and with a picture where the person may view.

use maud::{Html, html};
use strongroom_profile::words::Of;
use strongroom_proto::activity::ActivityReport;
use strongroom_proto::catalog::Item;
use strongroom_proto::search::{Hit, SearchItemsRequest};
use strongroom_types::MediaType;
use strongroom_types::Role;

use super::player::Scope;
use crate::icon::Icon;
use crate::page_request::PageRequest;
use crate::parts::described::{self, is_name_hidden};
use crate::parts::{self, Tone, card, matter};
use crate::previews::Sight;
use crate::reply::Stop;
use crate::time::{self, DAY_MS};
use crate::words::t;

/// The first page shows whole visits of so many days, until it has so many recordings. It looks for them in one page.
const RECENT_MIN: usize = 6;
const RECENT_PAGE_ROWS: u32 = 50;
const RECENT_DAYS: i64 = 14;

/// An item in a list.
pub(super) struct Film {
    item: Item,
    /// Its time and its visit's names.
    about: Hit,
    /// What the screen has to add.
    more: Html,
    is_free: bool,
}

/// A list: the visits, each with its items from the earliest on.
pub(super) struct Films {
    visits: Vec<Vec<Film>>,
    has_ticks: bool,
    /// The playlist in which a picture opens its item, if that is not its visit.
    playlist: Option<Scope>,
}

impl Film {
    pub(super) fn from_hit(mut about: Hit) -> Self {
        Self { item: about.item.take().unwrap_or_default(), about, more: html! {}, is_free: false }
    }

    /// An item with what these reports say of its visit.
    pub(super) fn from_item(item: Item, reports: &[ActivityReport]) -> Self {
        Self::from_hit(described::build_search_hit(item, reports))
    }

    pub(super) fn with_extra_html(self, more: Html) -> Self {
        Self { more, ..self }
    }

    /// Items without a visit go by camera and day. One whose words are hidden must not stand under its visit's names.
    fn group_key(&self) -> (&str, &str, String) {
        match self.item.activity_ids.first() {
            _ if is_name_hidden(&self.item) => ("", "", time::format_date(self.about.started_unix_ms)),
            Some(activity) => (activity, "", String::new()),
            None => ("", &self.item.device_id, time::format_date(self.about.started_unix_ms)),
        }
    }
}

impl Films {
    /// The earliest visit comes first.
    pub(super) async fn from_films(v: &PageRequest, mut films: Vec<Film>) -> Result<Self, Stop> {
        films.sort_by_key(|film| (film.about.started_unix_ms, film.item.record_seq));
        let shown = films.iter().filter(|film| film.item.size_bytes > 0);
        let ids: Vec<_> = shown.map(|film| film.item.item_id.clone()).collect();
        v.load_card_visibility(&ids).await?;
        for film in &mut films {
            film.is_free = card::cached_visibility(v, &film.item) == Some(Sight::Free);
        }
        let mut visits: Vec<Vec<Film>> = Vec::new();
        for film in films {
            v.cache_hit(Hit { item: Some(film.item.clone()), ..film.about.clone() });
            let group = film.group_key();
            match visits.iter().rposition(|visit| visit[0].group_key() == group) {
                Some(index) => visits[index].push(film),
                None => visits.push(vec![film]),
            }
        }
        Ok(Self { visits, has_ticks: false, playlist: None })
    }

    pub(super) fn latest_first(mut self) -> Self {
        self.visits.reverse();
        self
    }

    /// Gives each item and each visit a box, for the form around the list.
    pub(super) fn with_checkboxes(self, has_ticks: bool) -> Self {
        Self { has_ticks, ..self }
    }

    pub(super) fn with_playlist(self, playlist: Scope) -> Self {
        Self { playlist: Some(playlist), ..self }
    }

    pub(super) fn may_view_any(&self) -> bool {
        self.visits.iter().flatten().any(|film| film.is_free)
    }

    /// Without items, the sentence `empty`.
    pub(super) fn grouped_html(&self, v: &PageRequest, empty: &str) -> Html {
        html! {
            @if self.visits.is_empty() { p.empty { (empty) } }
            .visits { @for visit in &self.visits {
                .visit data-films=(visit.len()) { (self.visit_heading_html(v, visit)) (self.card_list_html(v, visit.iter())) }
            } }
        }
    }

    /// Without headings, for the page of one visit.
    pub(super) fn ungrouped_html(&self, v: &PageRequest, empty: &str) -> Html {
        let mut films: Vec<_> = self.visits.iter().flatten().collect();
        films.sort_by_key(|film| film.about.started_unix_ms);
        html! { @if films.is_empty() { p.empty { (empty) } } @else { (self.card_list_html(v, films.into_iter())) } }
    }

    fn visit_heading_html(&self, v: &PageRequest, visit: &[Film]) -> Html {
        let first = &visit[0].about;
        let (activity, device, _) = visit[0].group_key();
        let names: Vec<_> =
            [&first.party, &first.matter].into_iter().filter(|name| !name.is_empty()).cloned().collect();
        let title = match (activity, device) {
            ("", "") => v.translate("films-names-hidden").to_owned(),
            ("", device) => t!(v, "films-in-no-visit", device = v.device_name(device)),
            (activity, _) if names.is_empty() => activity.to_owned(),
            _ => names.join(" · "),
        };
        let address = matter::address_by_kind_and_id("activity", activity);
        let marked = |text: &str| card::highlight_matches(text, &first.matches);
        // A station may name an activity that nobody has opened yet. An opened one has officers and a place.
        let is_opened = !activity.is_empty() && !first.place.is_empty();
        html! { .heading {
            @if self.has_ticks { input.no-print type="checkbox" aria-label=(t!(v, "films-choose-visit", title)) hidden; }
            h3 title=(title) {
                @if is_opened && v.may_open(&address) { a href=(address) { (marked(&title)) } } @else { (marked(&title)) }
            }
            span.small.dim {
                span { (t!(v, "search-count-items", count = visit.len())) }
                (time::short_time_html(v, first.started_unix_ms))
                @if !activity.is_empty() { (marked(&first.place)) (marked(&v.join_words(first.officers.clone()))) }
            }
            @if is_opened && self.playlist.is_none() && visit.iter().filter(|film| film.is_free).count() > 1 {
                button.btn form="watch" formaction=(Scope::Visit(activity.to_owned()).review_address(&[])) { (Icon::Play) (v.translate("player-watch-all")) }
            }
        } }
    }

    fn card_list_html<'a>(&self, v: &PageRequest, films: impl Iterator<Item = &'a Film>) -> Html {
        let is_closed = |film: &Film| card::cached_visibility(v, &film.item).is_none_or(|sight| sight == Sight::Closed);
        html! { ul.films.wordy[self.visits.iter().flatten().all(is_closed)] { @for film in films { (self.card_html(v, film)) } } }
    }

    /// Where the view of an item begins that needs no request.
    fn view_address(&self, item: &Item) -> String {
        match &self.playlist {
            Some(scope) => scope.review_address(&item.item_id),
            None => Scope::Item(item.item_id.clone()).review_address(&[]),
        }
    }

    fn card_html(&self, v: &PageRequest, film: &Film) -> Html {
        let Film { item, about, more, is_free } = film;
        let more = html! {
            @if item.activity_ids.is_empty() && !about.place.is_empty() { span.dim { (card::highlight_matches(&about.place, &about.matches)) } }
            @for case in &about.case_ids { (matter::link_by_id(v, "case", case)) }
            (status_tags(v, item)) (more)
        };
        html! { li.film data-row {
            @if self.has_ticks {
                input.no-print type="checkbox" name="item" value=(hex::encode(&item.item_id))
                    aria-label=(parts::item_name(v, item)) checked[v.has_param("all")];
            }
            @if *is_free { (card::play_button(v, item, &self.view_address(item), &card::preview_canvas_html(v, item))) }
            @else { (card::thumbnail_or_placeholder(v, item)) }
            (card::card_text_html(v, item, &more))
        } }
    }
}

/// For the first page: an officer's latest recordings, or those of the unit that the person looks after.
pub(super) async fn recent_recordings_section(v: &PageRequest) -> Result<Html, Stop> {
    let mine = v.me.roles.contains(&Role::Recorder);
    if !mine && ![Role::Custodian, Role::UnitHead].iter().any(|role| v.me.roles.contains(role)) {
        return Ok(html! {});
    }
    let from_unix_ms = Some(v.now().0 - RECENT_DAYS * DAY_MS);
    let found = v
        .call_cluster(SearchItemsRequest { mine, from_unix_ms, page_size: RECENT_PAGE_ROWS, ..Default::default() })
        .await?;
    let mut films = Films::from_films(v, found.hits.into_iter().map(Film::from_hit).collect()).await?.latest_first();
    let mut count = 0;
    films.visits.retain(|visit| {
        let has_room = count < RECENT_MIN;
        count += visit.len();
        has_room
    });
    let (title, all) = if mine { ("films-my-recent", "films-all-mine") } else { ("films-recent", "films-all") };
    Ok(html! { @if !films.visits.is_empty() { section.box {
        h2 { (v.translate(title)) " " small { a href=(if mine { "/items?mine=yes" } else { "/items" }) { (v.translate(all)) } } }
        (films.grouped_html(v, ""))
    } } })
}

fn status_tags(v: &PageRequest, item: &Item) -> Html {
    let missing = v.join_words(item.labels_missing.iter().map(|label| v.agency_word_for_code(Of::Label, label)));
    html! {
        @if item.quarantined { (parts::tag_html(Tone::Amber, v.translate("search-quarantine-tag"))) }
        @if !item.hold_ids.is_empty() { (parts::tag_html(Tone::Blue, v.translate("ui-on-hold"))) }
        @if !item.media_type.is_empty() && item.media_type() != Some(MediaType::Video) { (parts::tag_html(Tone::Plain, v.translate_code("media type", &item.media_type))) }
        @if !missing.is_empty() && item.media_type() != Some(MediaType::Document) { (parts::tag_html(Tone::Amber, t!(v, "search-lacks-missing", missing))) }
        (matter::finding_tags(v, &item.findings))
        @if item.viewed_unix_ms > 0 { (parts::tag_html(Tone::Green, v.translate("player-opened"))) }
    }
}
