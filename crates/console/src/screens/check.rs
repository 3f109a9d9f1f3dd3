//! Pages about this computer: whether its browser will do, its language and letters, and staying at it or leaving it.

use http::{StatusCode, header};
use maud::html;

use crate::guard;
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Facts, Table, Tone, cells};
use crate::reply::{Answer, Page, Reply};

routes! {
    Public "/check" [] browser_check_page;
    Public "/prefer" [] set_preference;
    Page "/idle" [] serve_idle_status;
    Public "/logout" [] log_out;
}

async fn browser_check_page(v: &PageRequest) -> Answer {
    let player = v.translate("check-needs-player");
    let checks = [
        ("script", "JavaScript", v.translate("check-without-scripts")),
        ("passkeys", v.translate("ui-passkeys"), v.translate("check-browser-too-old")),
        ("new-key", v.translate("enrol-make-key"), v.translate("check-make-key-elsewhere")),
        ("own-key", v.translate("check-key-in-this-computer"), v.translate("check-use-usb-key")),
        ("h264", v.translate("check-h-264-video"), player),
        ("h265", v.translate("check-h-265-video"), player),
        ("width", v.translate("check-screen-1280-wide"), v.translate("check-wide-tables-scroll-sideways")),
    ];
    let result = |name| {
        html! { span data-check=(name) {
            span hidden { (parts::tag_html(Tone::Green, v.translate("check-yes"))) }
            span { (parts::tag_html(Tone::Amber, v.translate("check-no"))) }
        } }
    };
    let table = Table::new(&[v.translate("check-what"), v.translate("ui-result"), v.translate("check-without-it")])
        .with_rows(checks.map(|(name, what, without)| cells![what, result(name), without]));
    let keys = Facts::new()
        .with_fact("/", v.translate("ui-find"))
        .with_fact("J, K", v.translate("check-row-keys"))
        .with_fact("X", v.translate("check-choose-row"))
        .with_fact("?", v.translate("check-this-page"));
    let home = html! { a.btn href="/" { (v.translate("check-home")) } };
    Page::new(v.translate("ui-check-computer")).with_actions(home).with_asset("check.js").into_answer(html! {
        .box { (table.into_html("")) }
        (parts::section_html(v.translate("check-shortcuts"), html! {
            (keys)
            label.tick { input #shortcuts type="checkbox" checked; (v.translate("check-use-shortcuts-on-computer")) }
        }))
    })
}

async fn set_preference(v: &PageRequest) -> Answer {
    for (name, other) in [(guard::LANG, "en"), (guard::SIZE, "large"), (guard::DETAILS, "shown")] {
        if v.has_param(name) {
            v.set_cookie(name, if v.param(name) == other { other } else { "" });
        }
    }
    Ok(Reply::redirect(v.param("next")))
}

/// Tells `idle.js` who is logged in and for how long yet. A page from an earlier login gets a new key for its forms.
async fn serve_idle_status(v: &PageRequest) -> Answer {
    let key = (!v.has_valid_form_key()).then(|| v.form_key());
    let seconds = v.idle_time_left().as_secs();
    let at_most = v.login_lifetime_left().map(|left| left.as_secs());
    let json = serde_json::json!({ "person": v.me.name, "seconds": seconds, "atMost": at_most, "key": key });
    Ok(Reply::raw(StatusCode::OK, &[(header::CONTENT_TYPE, "application/json")], json.to_string().into()))
}

/// It is public so that people can leave while the cluster does not answer.
async fn log_out(v: &PageRequest) -> Answer {
    if v.is_submitted() {
        v.end_login().await;
    }
    Ok(Reply::redirect("/"))
}
