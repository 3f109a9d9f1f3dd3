//! 资料: from a million items to fifty, by words, unit and days.

mod calendar;

use maud::{Html, html};
use strongroom_i18n::columns;
use strongroom_proto::catalog::Item;
use strongroom_proto::search::{CountItemsRequest, CountItemsResponse, Hit, SearchItemsRequest, SearchItemsResponse};
use strongroom_types::UnixMillis;

use super::films::{Film, Films};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Table, Tone, filter, sheet::Sheet};
use crate::reply::{Answer, Page, Stop};
use crate::time::{self, DAY_MS};
use crate::url::with_query;
use crate::words::t;

routes! {
    Page "/items" [ItemList] show_search;
    Page "/calendar" [ItemList] calendar::show_year;
}

const PAGE_ROWS: u32 = 50;
/// A call can end before it has found anything. So many are made before the person is asked whether to go on.
const CALLS_MAX: usize = 10;
const BAR_DAYS: u32 = 31;
const BAR_HEIGHT: u64 = 40;
/// Conditions that are folded away until one of them is used.
const FURTHER: [&str; 6] = ["officer", "party", "place", "device", "case", "mine"];

async fn show_search(v: &PageRequest) -> Answer {
    let request = request_from_form(v)?;
    if request.from_unix_ms.zip(request.to_unix_ms).is_some_and(|(from, to)| from >= to) {
        return Page::new(v.translate("ui-items")).with_asset("lists.css").into_answer(html! {
            (filter_form_html(v))
            (parts::callout(Tone::Amber, v.translate("player-days-reversed")))
        });
    }
    if v.has_param("format") {
        return download_results(v, request).await;
    }
    let from = request.from_unix_ms;
    let to = request.to_unix_ms;
    let now = v.now().0;
    let around = to.filter(|to| *to > now || now - to >= i64::from(BAR_DAYS - 1) * DAY_MS).map(|to| to - 1);
    let last_day_unix_ms = if v.has_param("bars") { Some(v.parse_instant("bars")?) } else { around };
    let matching = ["q", "mark"].into_iter().chain(FURTHER).any(|name| v.has_param(name)).then(|| request.clone());
    let days = v.call_cluster(CountItemsRequest {
        unit_id: request.unit_id.clone(),
        last_day_unix_ms,
        days: BAR_DAYS,
        matching,
    });
    let (found, days) = futures::future::try_join(fetch_first_hits(v, request), days).await?;
    let count = parts::format_count(found.count);
    let count = if found.count_is_exact {
        t!(v, "search-count-found", count)
    } else {
        t!(v, "search-at-least-count-found", count)
    };
    let results = fetch_results_html(v, &found).await?;
    let page = Page::new(v.translate("ui-items")).with_asset("lists.css").with_asset("ticks.js");
    let page = page.with_html_beside_title(
        html! { span.dim { @if v.has_param("page") { (v.translate("search-from-this-page-on")) } (count) } },
    );
    page.with_actions(
        html! { @if !found.hits.is_empty() { (hold_and_transcript_buttons(v)) (Sheet::download_buttons(v)) } },
    )
    .into_answer(html! {
        (filter_form_html(v))
        (day_bars_html(v, &days, &|day| from.is_none_or(|from| from <= day) && to.is_none_or(|to| day < to)))
        @if found.indexing {
            (parts::callout(Tone::Amber, v.translate("search-indexing")))
        }
        (results)
    })
}

fn request_from_form(v: &PageRequest) -> Result<SearchItemsRequest, Stop> {
    Ok(SearchItemsRequest {
        text: v.param_line("q"),
        unit_id: v.param_line("unit"),
        from_unix_ms: v.has_param("from").then(|| v.parse_instant("from")).transpose()?,
        to_unix_ms: v.has_param("to").then(|| v.parse_day_end("to")).transpose()?,
        device_id: v.param_line("device"),
        case_id: v.param_line("case"),
        officer: v.param_line("officer"),
        party: v.param_line("party"),
        place: v.param_line("place"),
        unlabelled: v.param("mark") == "unlabelled",
        quarantined: v.param("mark") == "quarantined",
        mine: v.has_param("mine"),
        page_size: PAGE_ROWS,
        page_token: v.parse_page_token()?,
    })
}

async fn fetch_first_hits(v: &PageRequest, request: SearchItemsRequest) -> Result<SearchItemsResponse, Stop> {
    let mut found = v.call_cluster(request.clone()).await?;
    for _ in 1..CALLS_MAX {
        if !found.hits.is_empty() || found.next_page_token.is_empty() {
            break;
        }
        found = v.call_cluster(SearchItemsRequest { page_token: found.next_page_token, ..request.clone() }).await?;
    }
    Ok(found)
}

fn filter_form_html(v: &PageRequest) -> Html {
    let any = ("", v.translate("search-any"));
    let marks =
        [any, ("unlabelled", v.translate("search-lacks-labels")), ("quarantined", v.translate("search-in-quarantine"))];
    html! {
        form.box.conditions action="/items" {
            .line {
                label {
                    (v.translate("ui-words"))
                    input type="search" name="q" value=(v.param("q")) placeholder=(v.translate("search-also-pinyin-or-initials"));
                }
                (filter::unit_select_html(v))
                (filter::labelled_input("date", "from", v.translate("search-recorded-in"), v.param("from")))
                (filter::labelled_input("date", "to", v.translate("search-to"), v.param("to")))
                (filter::labelled_select(v, "mark", v.translate("search-mark"), &marks))
                button.btn.go { (v.translate("search-search")) }
                a href="/items" { (v.translate("search-clear")) }
            }
            details open[FURTHER.iter().any(|name| v.has_param(name))] {
                summary { (v.translate("search-more-conditions")) }
                .line {
                    (filter::labelled_input("text", "officer", v.translate("ui-officer"), v.param("officer")))
                    (filter::labelled_input("text", "party", v.translate("ui-party"), v.param("party")))
                    (filter::labelled_input("text", "place", v.translate("ui-place"), v.param("place")))
                    (filter::labelled_input("text", "device", v.translate("ui-device-id"), v.param("device")))
                    (filter::labelled_input("text", "case", v.translate("search-case-number"), v.param("case")))
                    (filter::labelled_select(v, "mine", v.translate("search-by"), &[any, ("yes", v.translate("search-me"))]))
                }
            }
        }
    }
}

/// A bar for each day, which narrows the search to it. Bars count what every condition but the days finds.
fn day_bars_html(v: &PageRequest, counted: &CountItemsResponse, is_chosen: &dyn Fn(i64) -> bool) -> Html {
    let days = &counted.days;
    let (Some(first), Some(last)) = (days.first(), days.last()) else { return html! {} };
    let most = days.iter().map(|day| day.items).max().unwrap_or(0).max(1);
    let kept: Vec<_> =
        ["q", "unit", "mark", "bars"].into_iter().chain(FURTHER).map(|name| (name, v.param(name))).collect();
    let later = last.day_unix_ms.saturating_add(i64::from(BAR_DAYS) * DAY_MS).min(v.now().0);
    html! {
        nav.box.days.no-print aria-label=(v.translate("search-items-by-day")) {
            .small {
                span.dim { (v.translate("search-items-by-day")) }
                a href=(with_query("/calendar", &[("unit", v.param("unit"))])) { (v.translate("search-calendar")) }
                a href=(v.address_with_param("bars", &time::format_date(first.day_unix_ms.saturating_sub(1)))) { (v.translate("search-earlier")) }
                @if later.saturating_sub(last.day_unix_ms) >= DAY_MS { a href=(v.address_with_param("bars", &time::format_date(later))) { (v.translate("search-later")) } }
            }
            ol { @for day in days {
                @let date = time::format_date(day.day_unix_ms);
                @let height = day.items.saturating_mul(BAR_HEIGHT).div_ceil(most);
                @let words = t!(v, "search-date-items", date, items = parts::format_count(day.items));
                @let only = with_query("/items", &[&kept[..], &[("from", date.as_str()), ("to", date.as_str())]].concat());
                li { a.chosen[is_chosen(day.day_unix_ms)] href=(only) title=(words) {
                    svg viewBox={ "0 0 1 " (BAR_HEIGHT) } preserveAspectRatio="none" aria-hidden="true" {
                        rect y=(BAR_HEIGHT - height) width="1" height=(height) {}
                    }
                    (time::format_time(day.day_unix_ms, if day == first || date.ends_with("-01") { "%-m-%-d" } else { "%-d" }))
                    span.weekday { (time::weekday_name(v, day.day_unix_ms)) }
                    span.spoken { " " (words) }
                } }
            } }
        }
        @if counted.incomplete { p.small.dim.no-print { (v.translate("search-bars-incomplete")) } }
    }
}

async fn fetch_results_html(v: &PageRequest, found: &SearchItemsResponse) -> Result<Html, Stop> {
    let actions = [
        ("/requests/new", v.translate("search-ask-for-them")),
        ("/labels", v.translate("ui-label")),
        ("/cases/new", v.translate("case-open-case")),
        ("/cases/bind", v.translate("ui-bind-to-case")),
        ("/activities/attach", v.translate("ui-attach-to-activity")),
        ("/holds/new", v.translate("search-place-hold")),
        ("/transcripts", v.translate("ui-search-transcripts")),
        ("/lists/new", v.translate("search-hand-over-for-viewing")),
        ("/inspections/target", v.translate("ui-inspect")),
    ];
    let actions: Vec<_> = actions.into_iter().filter(|(address, _)| v.may_open(address)).collect();
    let films = Films::from_films(v, found.hits.iter().cloned().map(Film::from_hit).collect()).await?;
    let films = films.latest_first().with_checkboxes(!actions.is_empty());
    let empty =
        v.translate(if found.next_page_token.is_empty() { "search-nothing-found" } else { "ui-list-unfinished" });
    Ok(html! {
        form.hits action=[actions.first().map(|(address, _)| address)] {
            .box { h2.spoken { (v.translate("search-list-of-items")) } div { (films.grouped_html(v, empty)) } (Table::page_links(v, &found.next_page_token)) }
            @if !found.hits.is_empty() && !actions.is_empty() {
                .actionbar {
                    b { (v.translate("search-chosen")) span.tally {} (v.translate("search-count-suffix")) }
                    @for (index, (address, words)) in actions.iter().enumerate() {
                        (parts::html_if_allowed(v, address, html! { button.btn.go[index == 0] formaction=(address) { (words) } }))
                    }
                    a.btn href=(select_all_address(v, "yes")) { (v.translate("search-choose-this-page")) }
                    a.btn href=(select_all_address(v, "")) { (v.translate("search-choose-none")) }
                }
            }
        }
    })
}

/// This very page, with all of its rows ticked or with none.
fn select_all_address(v: &PageRequest, all: &str) -> String {
    let kept = v.input.iter().map(|(name, value)| (name.as_str(), value.as_str())).filter(|(name, _)| *name != "all");
    with_query("/items", &kept.chain([("all", all)]).collect::<Vec<_>>())
}

/// A hold covers what a search finds, also later, but knows no marks and takes a case whole. Transcripts are found by unit and days.
fn hold_and_transcript_buttons(v: &PageRequest) -> Html {
    let scope = ["unit", "device", "from", "to"].map(|name| (name, v.param(name)));
    let is_by_more = ["q", "mark"].into_iter().chain(FURTHER).any(|name| name != "device" && v.has_param(name));
    let words = ["q", "officer", "party", "place"].map(|name| (name, v.param(name)));
    let held = if v.has_param("case") { vec![("case", v.param("case"))] } else { [scope, words].concat() };
    html! {
        @if !v.has_param("mark") && !v.has_param("mine") && held.iter().any(|(_, value)| !value.is_empty()) {
            (parts::secondary_button(v, &with_query("/holds/new", &held), v.translate("search-hold-all-of-these")))
        }
        @if !is_by_more && !v.has_param("device") {
            @let all = with_query("/transcripts", &[&scope[..], &[("every", "yes")]].concat());
            (parts::secondary_button(v, &all, v.translate("search-all-their-transcripts")))
        }
    }
}

async fn download_results(v: &PageRequest, request: SearchItemsRequest) -> Answer {
    let hits = Sheet::fetch_all_rows(v, request).await?;
    let columns = columns![row: (&Hit, &Item);
        item_id: row.1.item_id, recorded: UnixMillis(row.0.started_unix_ms), length: format_item_length(row.1),
        name: parts::card::display_or_file_name(row.1), unit: v.unit_name(&row.1.unit_id), officers: v.join_words(row.0.officers.clone()),
        party: row.0.party, place: row.0.place, device: row.1.device_id, case: v.join_words(row.0.case_ids.clone()),
        kept_until: time::describe_retention_end(v, row.1), sha256: row.1.sha256,
    ];
    let rows: Vec<_> = hits_with_items(&hits).collect();
    Sheet::from_columns_and_rows(v, "search", v.translate("search-list-of-items"), &columns, &rows).download_reply(v)
}

fn hits_with_items(hits: &[Hit]) -> impl Iterator<Item = (&Hit, &Item)> {
    hits.iter().filter_map(|hit| Some((hit, hit.item.as_ref()?)))
}

fn format_item_length(item: &Item) -> String {
    time::format_length_hms(item.recorded_end_unix_ms.saturating_sub(item.recorded_start_unix_ms))
}
