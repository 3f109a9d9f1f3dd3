//! The frame around every page: the bar with the search, the menu of the person's roles, and the cluster's time.

use axum::response::Response;
use http::header;
use maud::{DOCTYPE, Markup, html};

use crate::page_request::PageRequest;
use crate::previews::CHECK_INTERVAL;
use crate::reply::{self, Page};
use crate::words::t;
use crate::{assets, guard, guide, menu, parts, time, url};

/// Screens whose subject is records, rules or nodes. They always show their details.
const DETAILED: [&str; 3] = ["ledger", "health", "profile"];

pub(crate) fn response(v: &PageRequest, page: &Page, inbox_count: usize) -> Response {
    let is_done = !v.cookie(guard::DONE).is_empty();
    if is_done {
        v.set_cookie(guard::DONE, "");
    }
    let (is_inside, has_pictures) = (!v.me.name.is_empty(), v.notes().has_pictures);
    let whole = html! {
        (DOCTYPE)
        html.large[is_large(v)] lang=(v.t("layout-en")) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                // Browsers with two engines take this as the choice of Chromium.
                meta name="renderer" content="webkit";
                title { (page.title) " · " (v.t("layout-strongroom")) }
                link rel="icon" href=(assets::address("icon.svg"));
                script defer src=(assets::address("too-old.js")) {}
                @for name in ["console.css", "films.css", "console.js"].iter().chain(&page.assets) {
                    @if name.ends_with(".css") { link rel="stylesheet" href=(assets::address(name)); }
                    @else { script type="module" src=(assets::address(name)) {} }
                }
            }
            body.outside[!is_inside].brief[!shows_details(v)] {
                (bar(v))
                @if is_inside { (menu::show(v, inbox_count)) }
                main #main {
                    p.printed { (v.me.agency) }
                    .title {
                        @if !page.crumbs.is_empty() {
                            .crumbs { @for (address, words) in &page.crumbs { (parts::link(v, address, words)) " › " } }
                        }
                        h1 { (parts::typed(&page.title)) }
                        div { (page.beside) }
                        .buttons { (page.actions) }
                    }
                    @if is_done && !v.is_sent() && page.status.is_success() {
                        .note.green.no-print role="status" { (v.t("layout-done")) }
                    }
                    @for warning in v.client.gaps().warnings().iter().filter(|_| is_inside) {
                        (parts::note(parts::Tone::Amber, v.render(warning)))
                    }
                    (page.body)
                    .printed.signatures {
                        span { (v.t("layout-prepared-by")) }
                        span { (v.t("layout-approved-by")) }
                        span { (v.t("layout-seal")) }
                    }
                }
                (foot(v))
                @if has_pictures { (pictures(v)) }
                @if is_inside { (idle_notes(v)) }
            }
        }
    };
    reply::response(page.status, &[(header::CONTENT_TYPE, "text/html; charset=utf-8")], parts::disarmed(&whole).into())
}

fn bar(v: &PageRequest) -> Markup {
    let prefer = |name, value| url::address("/prefer", &[(name, value), ("next", v.here())]);
    html! {
        header.top {
            a.skip href="#main" { (v.t("layout-skip-to-content")) }
            a.brand href="/" {
                img src=(assets::address("icon.svg")) alt="" width="24" height="24";
                @if !v.me.agency.is_empty() { (v.me.agency) " · " }
                (v.t("layout-strongroom"))
            }
            @if v.may_open("/items") {
                form.find role="search" action="/items" {
                    input #find type="search" name="q" aria-label=(v.t("layout-find-items")) autocomplete="off"
                        placeholder=(v.t("layout-search-prompt"));
                }
            }
            .who {
                // Leaving the page would end a view, or lose what was typed.
                @if !v.path().starts_with("/guide") {
                    a href=(guide::address_for(v.path())) target="_blank" { (v.t("layout-guide")) }
                }
                @if is_large(v) { a href=(prefer(guard::SIZE, "usual")) { (v.t("layout-usual-text")) } }
                @else { a href=(prefer(guard::SIZE, "large")) { (v.t("layout-large-text")) } }
                @if !v.me.name.is_empty() && !is_always_detailed(v) {
                    @if shows_details(v) { a href=(prefer(guard::DETAILS, "hidden")) { (v.t("layout-hide-details")) } }
                    @else { a href=(prefer(guard::DETAILS, "shown")) { (v.t("layout-show-details")) } }
                }
                a href=(prefer(guard::LANG, v.t("layout-zh"))) lang=(v.t("layout-zh-cn")) { (v.t("layout-other-language")) }
                @if !v.me.name.is_empty() {
                    span { (parts::typed(&v.me.name)) " · " (v.join(v.me.roles.iter().map(|role| v.role(role.name())))) }
                    form method="post" action="/logout" { (v.key_field()) button { (v.t("layout-log-out")) } }
                }
            }
            p #too-old .note.amber role="alert" hidden { (v.t("layout-browser-too-old")) }
        }
    }
}

fn foot(v: &PageRequest) -> Markup {
    html! {
        footer.foot {
            span { (v.t("layout-beijing-time")) (time::written(v.now().0, "%Y-%m-%d %H:%M")) }
            span.printed { (t!(v, "layout-printed-by-person", person = v.me.name)) }
            @if v.me.is_trial { span.late { (v.t("layout-trial-warning")) } }
            a.no-print href="/check" { (v.t("layout-shortcuts-and-computer-check")) }
            @if !v.me.node.is_empty() { span.no-print.detail { (t!(v, "layout-through-node", node = v.me.node)) } }
        }
    }
}

/// The form that a picture sends when it is a button. It stands apart, because a list may be a form itself.
fn pictures(v: &PageRequest) -> Markup {
    html! {
        form #watch method="post" hidden data-check-ms=(v.console.timing.of(CHECK_INTERVAL).as_millis()) { (v.key_field()) }
        script type="module" src=(assets::address("previews.js")) {}
    }
}

fn idle_notes(v: &PageRequest) -> Markup {
    html! {
        #idle .no-print aria-live="assertive" data-person=(v.me.name) data-seconds=(v.time_left().as_secs()) {
            p.note.amber hidden {
                (v.t("layout-idle-warning")) " " button.btn.go type="button" { (v.t("layout-stay-logged-in")) }
            }
            p.note.amber hidden {
                (v.t("layout-idle-ended")) " " a.btn.go href="/" target="_blank" { (v.t("layout-log-in-again")) }
            }
        }
        script type="module" src=(assets::address("idle.js")) {}
    }
}

fn shows_details(v: &PageRequest) -> bool {
    v.cookie(guard::DETAILS) == "shown" || is_always_detailed(v)
}

fn is_always_detailed(v: &PageRequest) -> bool {
    v.path().split('/').nth(1).is_some_and(|screen| DETAILED.contains(&screen))
}

fn is_large(v: &PageRequest) -> bool {
    v.cookie(guard::SIZE) == "large"
}
