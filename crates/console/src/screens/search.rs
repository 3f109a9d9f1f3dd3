//! 资料: from a million items to fifty, by words, unit and days.

mod calendar;

use maud::{Markup, html};
use strongroom_i18n::columns;
use strongroom_proto::catalog::Item;
use strongroom_proto::search::{CountItemsRequest, CountItemsResponse, Hit, SearchItemsRequest, SearchItemsResponse};
use strongroom_types::{Reason, UnixMillis};

use super::films::{Film, Films};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Table, Tone, filter, sheet::Sheet};
use crate::reply::{Answer, Page, Stop};
use crate::time::{self, DAY_MS};
use crate::url::address;
use crate::words::t;

routes! {
    Page "/items" [ItemList] search;
    Page "/calendar" [ItemList] calendar::year;
}

const PAGE_ROWS: u32 = 50;
/// A call can end before it has found anything. So many are made before the person is asked whether to go on.
const CALLS_MAX: usize = 10;
const BAR_DAYS: u32 = 31;
const BAR_HEIGHT: u64 = 40;
/// Conditions that are folded away until one of them is used.
const FURTHER: [&str; 6] = ["officer", "party", "place", "device", "case", "mine"];

async fn search(v: &PageRequest) -> Answer {
    let request = asked(v)?;
    if v.has("format") {
        return export(v, request).await;
    }
    let (from, to, now) = (request.from_unix_ms, request.to_unix_ms, v.now().0);
    let around = to.filter(|to| *to > now || now - to >= i64::from(BAR_DAYS - 1) * DAY_MS).map(|to| to - 1);
    let last_day_unix_ms = if v.has("bars") { Some(v.instant("bars")?) } else { around };
    let matching = ["q", "mark"].into_iter().chain(FURTHER).any(|name| v.has(name)).then(|| request.clone());
    let days =
        days(v, CountItemsRequest { unit_id: request.unit_id.clone(), last_day_unix_ms, days: BAR_DAYS, matching });
    let (found, days) = futures::future::try_join(find(v, request), days).await?;
    let count = parts::count(found.count);
    let count = if found.count_is_exact {
        t!(v, "search-count-found", count)
    } else {
        t!(v, "search-at-least-count-found", count)
    };
    let results = results(v, &found).await?;
    let page = Page::new(v.t("ui-items")).asset("lists.css").asset("ticks.js");
    let page = page.beside(html! { span.dim { @if v.has("page") { (v.t("search-from-this-page-on")) } (count) } });
    page.action(html! { @if !found.hits.is_empty() { (scope_buttons(v)) (Sheet::buttons(v)) } }).show(html! {
        (conditions(v))
        (bars(v, &days, &|day| from.is_none_or(|from| from <= day) && to.is_none_or(|to| day < to)))
        @if found.indexing {
            (parts::note(Tone::Amber, v.t("search-indexing")))
        }
        (results)
    })
}

/// A node of an earlier release cannot count what a search finds, and the page then has no bars.
async fn days(v: &PageRequest, request: CountItemsRequest) -> Result<CountItemsResponse, Stop> {
    match v.ask(request).await {
        Err(Stop::Failed(error)) if error.is(Reason::NoSuchAct) => Ok(CountItemsResponse::default()),
        counted => counted,
    }
}

fn asked(v: &PageRequest) -> Result<SearchItemsRequest, Stop> {
    Ok(SearchItemsRequest {
        text: v.text("q"),
        unit_id: v.text("unit"),
        from_unix_ms: v.has("from").then(|| v.instant("from")).transpose()?,
        to_unix_ms: v.has("to").then(|| v.day_end("to")).transpose()?,
        device_id: v.text("device"),
        case_id: v.text("case"),
        officer: v.text("officer"),
        party: v.text("party"),
        place: v.text("place"),
        unlabelled: v.get("mark") == "unlabelled",
        quarantined: v.get("mark") == "quarantined",
        mine: v.has("mine"),
        page_size: PAGE_ROWS,
        page_token: v.page_token()?,
    })
}

async fn find(v: &PageRequest, request: SearchItemsRequest) -> Result<SearchItemsResponse, Stop> {
    let mut found = v.ask(request.clone()).await?;
    for _ in 1..CALLS_MAX {
        if !found.hits.is_empty() || found.next_page_token.is_empty() {
            break;
        }
        found = v.ask(SearchItemsRequest { page_token: found.next_page_token, ..request.clone() }).await?;
    }
    Ok(found)
}

fn conditions(v: &PageRequest) -> Markup {
    let any = ("", v.t("search-any"));
    let marks = [any, ("unlabelled", v.t("search-lacks-labels")), ("quarantined", v.t("search-in-quarantine"))];
    html! {
        form.box.conditions action="/items" {
            .line {
                label {
                    (v.t("ui-words"))
                    input type="search" name="q" value=(v.get("q")) placeholder=(v.t("search-also-pinyin-or-initials"));
                }
                (filter::unit(v))
                (filter::input("date", "from", v.t("search-recorded-in"), v.get("from")))
                (filter::input("date", "to", v.t("search-to"), v.get("to")))
                (filter::choice(v, "mark", v.t("search-mark"), &marks))
                button.btn.go { (v.t("search-search")) }
                a href="/items" { (v.t("search-clear")) }
            }
            details open[FURTHER.iter().any(|name| v.has(name))] {
                summary { (v.t("search-more-conditions")) }
                .line {
                    (filter::input("text", "officer", v.t("ui-officer"), v.get("officer")))
                    (filter::input("text", "party", v.t("ui-party"), v.get("party")))
                    (filter::input("text", "place", v.t("ui-place"), v.get("place")))
                    (filter::input("text", "device", v.t("ui-device-id"), v.get("device")))
                    (filter::input("text", "case", v.t("search-case-number"), v.get("case")))
                    (filter::choice(v, "mine", v.t("search-by"), &[any, ("yes", v.t("search-me"))]))
                }
            }
        }
    }
}

/// A bar for each day, which narrows the search to it. Bars count what every condition but the days finds.
fn bars(v: &PageRequest, counted: &CountItemsResponse, is_chosen: &dyn Fn(i64) -> bool) -> Markup {
    let days = &counted.days;
    let (Some(first), Some(last)) = (days.first(), days.last()) else { return html! {} };
    let most = days.iter().map(|day| day.items).max().unwrap_or(0).max(1);
    let kept: Vec<_> =
        ["q", "unit", "mark", "bars"].into_iter().chain(FURTHER).map(|name| (name, v.get(name))).collect();
    let later = last.day_unix_ms.saturating_add(i64::from(BAR_DAYS) * DAY_MS).min(v.now().0);
    html! {
        nav.box.days.no-print aria-label=(v.t("search-items-by-day")) {
            .small {
                span.dim { (v.t("search-items-by-day")) }
                a href=(address("/calendar", &[("unit", v.get("unit"))])) { (v.t("search-calendar")) }
                a href=(v.here_with("bars", &time::date(first.day_unix_ms.saturating_sub(1)))) { (v.t("search-earlier")) }
                @if later.saturating_sub(last.day_unix_ms) >= DAY_MS { a href=(v.here_with("bars", &time::date(later))) { (v.t("search-later")) } }
            }
            ol { @for day in days {
                @let (date, height) = (time::date(day.day_unix_ms), day.items.saturating_mul(BAR_HEIGHT).div_ceil(most));
                @let words = t!(v, "search-date-items", date, items = parts::count(day.items));
                @let only = address("/items", &[&kept[..], &[("from", date.as_str()), ("to", date.as_str())]].concat());
                li { a.chosen[is_chosen(day.day_unix_ms)] href=(only) title=(words) {
                    svg viewBox={ "0 0 1 " (BAR_HEIGHT) } preserveAspectRatio="none" aria-hidden="true" {
                        rect y=(BAR_HEIGHT - height) width="1" height=(height) {}
                    }
                    (time::written(day.day_unix_ms, if day == first || date.ends_with("-01") { "%-m-%-d" } else { "%-d" }))
                    span.weekday { (time::weekday(v, day.day_unix_ms)) }
                    span.spoken { " " (words) }
                } }
            } }
        }
        @if counted.incomplete { p.small.dim.no-print { (v.t("search-bars-incomplete")) } }
    }
}

async fn results(v: &PageRequest, found: &SearchItemsResponse) -> Result<Markup, Stop> {
    let actions = [
        ("/requests/new", v.t("search-ask-for-them")),
        ("/labels", v.t("ui-label")),
        ("/cases/new", v.t("case-open-case")),
        ("/cases/bind", v.t("ui-bind-to-case")),
        ("/activities/attach", v.t("ui-attach-to-activity")),
        ("/holds/new", v.t("search-place-hold")),
        ("/transcripts", v.t("ui-search-transcripts")),
        ("/lists/new", v.t("search-hand-over-for-viewing")),
        ("/inspections/target", v.t("ui-inspect")),
    ];
    let actions: Vec<_> = actions.into_iter().filter(|(address, _)| v.may_open(address)).collect();
    let films = Films::of(v, found.hits.iter().cloned().map(Film::found).collect()).await?;
    let films = films.latest_first().with_ticks(!actions.is_empty());
    let empty = v.t(if found.next_page_token.is_empty() { "search-nothing-found" } else { "ui-list-unfinished" });
    Ok(html! {
        form.hits action=[actions.first().map(|(address, _)| address)] {
            .box { h2.spoken { (v.t("search-list-of-items")) } div { (films.show(v, empty)) } (Table::pages(v, &found.next_page_token)) }
            @if !found.hits.is_empty() && !actions.is_empty() {
                .actionbar {
                    b { (v.t("search-chosen")) span.tally {} (v.t("search-count-suffix")) }
                    @for (index, (address, words)) in actions.iter().enumerate() {
                        (parts::if_allowed(v, address, html! { button.btn.go[index == 0] formaction=(address) { (words) } }))
                    }
                    a.btn href=(ticking(v, "yes")) { (v.t("search-choose-this-page")) }
                    a.btn href=(ticking(v, "")) { (v.t("search-choose-none")) }
                }
            }
        }
    })
}

/// This very page, with all of its rows ticked or with none.
fn ticking(v: &PageRequest, all: &str) -> String {
    let kept = v.input.iter().map(|(name, value)| (name.as_str(), value.as_str())).filter(|(name, _)| *name != "all");
    address("/items", &kept.chain([("all", all)]).collect::<Vec<_>>())
}

/// A hold covers what a search finds, also later, but knows no marks and takes a case whole. Transcripts are found by unit and days.
fn scope_buttons(v: &PageRequest) -> Markup {
    let scope = ["unit", "device", "from", "to"].map(|name| (name, v.get(name)));
    let is_by_more = ["q", "mark"].into_iter().chain(FURTHER).any(|name| name != "device" && v.has(name));
    let words = ["q", "officer", "party", "place"].map(|name| (name, v.get(name)));
    let held = if v.has("case") { vec![("case", v.get("case"))] } else { [scope, words].concat() };
    html! {
        @if !v.has("mark") && !v.has("mine") && held.iter().any(|(_, value)| !value.is_empty()) {
            (parts::button(v, &address("/holds/new", &held), v.t("search-hold-all-of-these")))
        }
        @if !is_by_more && !v.has("device") {
            @let all = address("/transcripts", &[&scope[..], &[("every", "yes")]].concat());
            (parts::button(v, &all, v.t("search-all-their-transcripts")))
        }
    }
}

async fn export(v: &PageRequest, request: SearchItemsRequest) -> Answer {
    let hits = Sheet::all(v, request).await?;
    let columns = columns![row: (&Hit, &Item);
        item_id: row.1.item_id, recorded: UnixMillis(row.0.started_unix_ms), length: length(row.1),
        name: parts::card::filed_name(row.1), unit: v.unit(&row.1.unit_id), officers: v.join(row.0.officers.clone()),
        party: row.0.party, place: row.0.place, device: row.1.device_id, case: v.join(row.0.case_ids.clone()),
        kept_until: time::kept_until(v, row.1), sha256: row.1.sha256,
    ];
    let rows: Vec<_> = with_items(&hits).collect();
    Sheet::of(v, "search", v.t("search-list-of-items"), &columns, &rows).download(v)
}

fn with_items(hits: &[Hit]) -> impl Iterator<Item = (&Hit, &Item)> {
    hits.iter().filter_map(|hit| Some((hit, hit.item.as_ref()?)))
}

fn length(item: &Item) -> String {
    time::length(item.recorded_end_unix_ms.saturating_sub(item.recorded_start_unix_ms))
}
