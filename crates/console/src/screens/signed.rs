//! 我的签署: what was signed in one's name, and "not signed by me". It is the alarm against a console that lies, so it points
//! to the same list at the other consoles.

use maud::{Markup, html};
use strongroom_proto::identity::{DisownAssentRequest, ListAssentsRequest, ShowConsolesRequest, SignedAssent};
use strongroom_types::{ItemId, Role};

use super::keys::check_code;
use crate::form::{Field, Form};
use crate::guard::Site;
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Table, Tone, cells, matter};
use crate::reply::{Answer, Page};
use crate::time;
use crate::url::segment;

routes! {
    Page "/signed" [AssentList] list;
    Form "/signed/{record}/disown" [AssentDisown] disown;
}

/// So many alarms are shown, the newest first.
const ALARMS_MAX: u32 = 50;

async fn list(v: &PageRequest) -> Answer {
    let (own, next) = v.page(ListAssentsRequest::default()).await?;
    let mut alarms = Vec::new();
    if [Role::Head, Role::Security, Role::Auditor].iter().any(|role| v.me.roles.contains(role)) {
        alarms =
            v.ask(ListAssentsRequest { disowned: true, page_size: ALARMS_MAX, ..Default::default() }).await?.assents;
    }
    let consoles = v.ask(ShowConsolesRequest {}).await?.consoles;
    let sites = consoles.iter().filter_map(|console| Site::of(&console.origin));
    let others: Vec<_> = sites.filter(|site| site.origin != v.console.site.origin).collect();
    Page::new(v.t("signed-signed-in-my-name")).show(html! {
        @if !alarms.is_empty() {
            (parts::section(v.t("signed-disputes"), table(v, &alarms).show("")))
        }
        .box { (table(v, &own).next(v, &next).show(v.t("signed-none"))) }
        @if !others.is_empty() {
            p.dim {
                (v.t("signed-compare-help"))
                @for site in &others { " " a href={ (site.origin) "/signed" } { (site.host) } }
            }
        }
    })
}

fn table(v: &PageRequest, assents: &[SignedAssent]) -> Table {
    let row = |one: &SignedAssent| {
        let through = html! {
            @if one.console.is_empty() { (v.t("signed-certificate")) } @else { (parts::typed(&one.console)) }
            " " span.mono.dim.nowrap { (check_code(&one.key_hash)) }
        };
        let last = match one.disowned_record_seq {
            Some(seq) => {
                html! { (parts::tag(Tone::Amber, v.t("signed-disowned"))) (parts::record(v, seq)) }
            }
            None => parts::button(v, &format!("/signed/{}/disown", one.record_seq), v.t("signed-dispute")),
        };
        let (when, record) = (time::at(v, one.at_unix_ms), parts::record(v, one.record_seq));
        cells![when, parts::typed(&one.principal_id), v.value("act", &one.act), subject(v, one), through, record, last]
    };
    matter::table(v, "signed-heads").rows(assents.iter().map(row))
}

fn subject(v: &PageRequest, one: &SignedAssent) -> Markup {
    let pages = match one.act.split_once('.').unwrap_or_default() {
        ("passkey", "register" | "confirm") | ("profile", "propose") => {
            return html! { span.mono { (check_code(&hex::decode(&one.subject).unwrap_or_default())) } };
        }
        ("request", _) => "requests",
        ("disposal", _) if one.subject.starts_with("DSP-") => "disposals",
        ("secret", _) | ("disposal", "sign") => "removals",
        ("correction", "propose") => return parts::link(v, "/corrections", v.t("ui-corrections")),
        ("correction", _) => "corrections",
        _ if one.subject.parse::<ItemId>().is_ok() => {
            return html! { (parts::link(v, &format!("/items/{}", one.subject), v.t("ui-item"))) " " (parts::detail(&one.subject)) };
        }
        ("hold", _) => "hold",
        ("case", _) => "case",
        _ => return parts::typed(&one.subject),
    };
    parts::link(v, &format!("/{pages}/{}", segment(&one.subject)), &one.subject)
}

async fn disown(v: &PageRequest) -> Answer {
    let assent_record_seq = v.parse("record")?;
    Form::new(v.t("signed-dispute-title"), "/signed")
        .about(parts::record(v, assent_record_seq))
        .about(v.t("signed-dispute-help"))
        .about(v.t("signed-dispute-limits"))
        .field(Field::reason(v))
        .filled(v)?;
    v.submit(DisownAssentRequest { assent_record_seq, reason: v.text("reason"), ..Default::default() }, "/signed").await
}
