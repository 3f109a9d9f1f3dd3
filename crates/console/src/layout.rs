//! The frame around every page: the bar with the search, the menu of the person's roles, and the cluster's time.

use axum::response::Response;
use http::{Method, header};
use maud::{DOCTYPE, Html, html};

use crate::page_request::PageRequest;
use crate::previews::CHECK_INTERVAL;
use crate::reply::{self, Page};
use crate::words::t;
use crate::{assets, guard, guide, menu, parts, time, url};

/// Screens whose subject is records, rules or nodes. They always show their details.
const DETAILED: [&str; 3] = ["ledger", "health", "profile"];

pub(crate) fn render_page_response(v: &PageRequest, page: &Page, inbox_count: usize) -> Response {
    let is_done = !v.cookie(guard::DONE).is_empty();
    if is_done {
        v.set_cookie(guard::DONE, "");
    }
    let is_inside = !v.me.name.is_empty();
    let has_pictures = v.lock_notes().has_pictures;
    let whole = html! {
        (DOCTYPE)
        html.large[is_large_text(v)] lang=(v.translate("layout-en")) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                // Browsers with two engines take this as the choice of Chromium.
                meta name="renderer" content="webkit";
                title { (page.title) " · " (v.translate("layout-strongroom")) }
                link rel="icon" href=(assets::asset_address("icon.svg"));
                script defer src=(assets::asset_address("too-old.js")) {}
                @for name in ["console.css", "films.css", "console.js"].iter().chain(&page.assets) {
                    @if name.ends_with(".css") { link rel="stylesheet" href=(assets::asset_address(name)); }
                    @else { script type="module" src=(assets::asset_address(name)) {} }
                }
            }
            body.outside[!is_inside].brief[!should_show_details(v)] data-refused-form[is_refused_form(v, page)] {
                (top_bar(v))
                @if is_inside { (menu::menu_html(v, inbox_count)) }
                main #main {
                    p.printed { (v.me.agency) }
                    .title {
                        @if !page.crumbs.is_empty() {
                            .crumbs { @for (address, words) in &page.crumbs { (parts::link_if_allowed(v, address, words)) " › " } }
                        }
                        h1 { (parts::user_text_html(&page.title)) }
                        div { (page.beside) }
                        .buttons { (page.actions) }
                    }
                    @if is_done && !v.is_submitted() && page.status.is_success() {
                        .note.green.no-print role="status" { (v.translate("layout-done")) }
                    }
                    @if is_inside {
                        @for warning in &v.client.incomplete_answer_log().warnings() {
                            (parts::callout(parts::Tone::Amber, v.render_message(warning)))
                        }
                    }
                    (page.body)
                    .printed.signatures {
                        span { (v.translate("layout-prepared-by")) }
                        span { (v.translate("layout-approved-by")) }
                        span { (v.translate("layout-seal")) }
                    }
                }
                (footer_html(v))
                @if has_pictures { (hidden_watch_form_html(v)) }
                @if is_inside { (idle_warnings_html(v)) }
            }
        }
    };
    reply::response(
        page.status,
        &[(header::CONTENT_TYPE, "text/html; charset=utf-8")],
        parts::replace_unseen_characters(&whole).into(),
    )
}

fn top_bar(v: &PageRequest) -> Html {
    let prefer = |name, value| url::with_query("/prefer", &[(name, value), ("next", v.current_address())]);
    html! {
        header.top {
            a.skip href="#main" { (v.translate("layout-skip-to-content")) }
            a.brand href="/" {
                img src=(assets::asset_address("icon.svg")) alt="" width="24" height="24";
                @if !v.me.agency.is_empty() { (v.me.agency) " · " }
                (v.translate("layout-strongroom"))
            }
            @if v.may_open("/items") {
                form.find role="search" action="/items" {
                    input #find type="search" name="q" aria-label=(v.translate("layout-find-items")) autocomplete="off"
                        placeholder=(v.translate("layout-search-prompt"));
                }
            }
            .who {
                // Leaving the page would end a view, or lose what was typed.
                @if !v.path().starts_with("/guide") {
                    a href=(guide::address_for_screen(v.path())) target="_blank" { (v.translate("layout-guide")) }
                }
                @if is_large_text(v) { a href=(prefer(guard::SIZE, "usual")) { (v.translate("layout-usual-text")) } }
                @else { a href=(prefer(guard::SIZE, "large")) { (v.translate("layout-large-text")) } }
                @if !v.me.name.is_empty() && !is_always_detailed(v) {
                    @if should_show_details(v) { a href=(prefer(guard::DETAILS, "hidden")) { (v.translate("layout-hide-details")) } }
                    @else { a href=(prefer(guard::DETAILS, "shown")) { (v.translate("layout-show-details")) } }
                }
                a href=(prefer(guard::LANG, v.translate("layout-zh"))) lang=(v.translate("layout-zh-cn")) { (v.translate("layout-other-language")) }
                @if !v.me.name.is_empty() {
                    span { (parts::user_text_html(&v.me.name)) " · " (v.join_words(v.me.roles.iter().map(|role| v.role_display_name(role.name())))) }
                    form method="post" action="/logout" { (v.form_key_input_html()) button { (v.translate("layout-log-out")) } }
                }
            }
            p #too-old .note.amber role="alert" hidden { (v.translate("layout-browser-too-old")) }
        }
    }
}

fn footer_html(v: &PageRequest) -> Html {
    html! {
        footer.foot {
            span { (v.translate("layout-beijing-time")) (time::format_time(v.now().0, "%Y-%m-%d %H:%M")) }
            span.printed { (t!(v, "layout-printed-by-person", person = v.me.name)) }
            @if v.me.is_trial { span.late { (v.translate("layout-trial-warning")) } }
            a.no-print href="/check" { (v.translate("layout-shortcuts-and-computer-check")) }
            @if !v.me.node.is_empty() { span.no-print.detail { (t!(v, "layout-through-node", node = v.me.node)) } }
        }
    }
}

/// The form that a picture sends when it is a button. It stands apart, because a list may be a form itself.
fn hidden_watch_form_html(v: &PageRequest) -> Html {
    let watermark = format!("{} {}", v.me.name, time::format_time(v.now().0, "%Y-%m-%d %H:%M"));
    html! {
        form #watch method="post" hidden data-watermark=(watermark) data-check-ms=(v.console.timing.scale_duration(CHECK_INTERVAL).as_millis()) { (v.form_key_input_html()) }
        script type="module" src=(assets::asset_address("previews.js")) {}
    }
}

fn idle_warnings_html(v: &PageRequest) -> Html {
    html! {
        #idle .no-print aria-live="assertive" data-person=(v.me.name) data-seconds=(v.idle_time_left().as_secs())
            data-at-most=[v.login_lifetime_left().map(|left| left.as_secs())] {
            p.note.amber hidden {
                (v.translate("layout-idle-warning")) " " button.btn.go type="button" { (v.translate("layout-stay-logged-in")) }
            }
            p.note.amber hidden {
                (v.translate("layout-idle-ended")) " " a.btn.go href="/" target="_blank" { (v.translate("layout-log-in-again")) }
            }
            p.note.amber hidden { (v.translate("layout-login-runs-out")) }
        }
        script type="module" src=(assets::asset_address("idle.js")) {}
    }
}

/// Whether the page refuses what was sent to an address that can also be opened.
fn is_refused_form(v: &PageRequest, page: &Page) -> bool {
    v.is_submitted()
        && page.status.is_client_error()
        && v.console.find_route_for_address(v.path()).is_some_and(|route| route.takes_method(&Method::GET))
}

fn should_show_details(v: &PageRequest) -> bool {
    v.cookie(guard::DETAILS) == "shown" || is_always_detailed(v)
}

fn is_always_detailed(v: &PageRequest) -> bool {
    v.path().split('/').nth(1).is_some_and(|screen| DETAILED.contains(&screen))
}

fn is_large_text(v: &PageRequest) -> bool {
    v.cookie(guard::SIZE) == "large"
}
