//! 我的签署: what was signed in one's name, and "not signed by me". It is the alarm against a console that lies, so it points
//! to the same list at the other consoles.

use maud::{Html, html};
use strongroom_proto::identity::{DisownAssentRequest, ListAssentsRequest, ShowConsolesRequest, SignedAssent};
use strongroom_types::{ItemId, Role};

use super::keys::format_check_code;
use crate::form::{Field, Form};
use crate::guard::Site;
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Table, Tone, cells, matter};
use crate::reply::{Answer, Page};
use crate::time;
use crate::url::encode_segment;

routes! {
    Page "/signed" [AssentList] list_signed_decisions;
    Form "/signed/{record}/disown" [AssentDisown] (with_number_param "record") disown_signature;
}

/// So many alarms are shown, the newest first.
const ALARMS_MAX: u32 = 50;

async fn list_signed_decisions(v: &PageRequest) -> Answer {
    let (own, next) = v.fetch_list_page(ListAssentsRequest::default()).await?;
    let mut alarms = Vec::new();
    if [Role::Head, Role::Security, Role::Auditor].iter().any(|role| v.me.roles.contains(role)) {
        alarms = v
            .call_cluster(ListAssentsRequest { disowned: true, page_size: ALARMS_MAX, ..Default::default() })
            .await?
            .assents;
    }
    let consoles = v.call_cluster(ShowConsolesRequest {}).await?.consoles;
    let sites = consoles.iter().filter_map(|console| Site::from_origin(&console.origin));
    let others: Vec<_> = sites.filter(|site| site.origin != v.console.site.origin).collect();
    Page::new(v.translate("signed-signed-in-my-name")).into_answer(html! {
        @if !alarms.is_empty() {
            (parts::section_html(v.translate("signed-disputes"), decisions_table(v, &alarms).into_html("")))
        }
        .box { (decisions_table(v, &own).with_page_links(v, &next).into_html(v.translate("signed-none"))) }
        @if !others.is_empty() {
            p.dim {
                (v.translate("signed-compare-help"))
                @for site in &others { " " a href={ (site.origin) "/signed" } { (site.host) } }
            }
        }
    })
}

fn decisions_table(v: &PageRequest, assents: &[SignedAssent]) -> Table {
    let row = |one: &SignedAssent| {
        let through = html! {
            @if one.console.is_empty() { (v.translate("signed-certificate")) } @else { (parts::user_text_html(&one.console)) }
            " " span.mono.dim.nowrap { (format_check_code(&one.key_hash)) }
        };
        let last = match one.disowned_record_seq {
            Some(seq) => {
                html! { (parts::tag_html(Tone::Amber, v.translate("signed-disowned"))) (parts::ledger_record_link(v, seq)) }
            }
            None => {
                parts::secondary_button(v, &format!("/signed/{}/disown", one.record_seq), v.translate("signed-dispute"))
            }
        };
        let when = time::short_time_html(v, one.at_unix_ms);
        let record = parts::ledger_record_link(v, one.record_seq);
        cells![
            when,
            parts::user_text_html(&one.principal_id),
            v.translate_code("act", &one.act),
            subject_html(v, one),
            through,
            record,
            last
        ]
    };
    matter::table_with_translated_heads(v, "signed-heads").with_rows(assents.iter().map(row))
}

fn subject_html(v: &PageRequest, one: &SignedAssent) -> Html {
    let pages = match one.act.split_once('.').unwrap_or_default() {
        ("passkey", "register" | "confirm") | ("profile", "propose") => {
            return html! { span.mono { (format_check_code(&hex::decode(&one.subject).unwrap_or_default())) } };
        }
        ("request", _) => "requests",
        ("disposal", _) if one.subject.starts_with("DSP-") => "disposals",
        ("secret", _) | ("disposal", "sign") => "removals",
        ("correction", "propose") => return parts::link_if_allowed(v, "/corrections", v.translate("ui-corrections")),
        ("correction", _) => "corrections",
        _ if one.subject.parse::<ItemId>().is_ok() => {
            return html! { (parts::link_if_allowed(v, &format!("/items/{}", one.subject), v.translate("ui-item"))) " " (parts::detail_only_html(&one.subject)) };
        }
        ("hold", _) => "hold",
        ("case", _) => "case",
        _ => return parts::user_text_html(&one.subject),
    };
    parts::link_if_allowed(v, &format!("/{pages}/{}", encode_segment(&one.subject)), &one.subject)
}

async fn disown_signature(v: &PageRequest) -> Answer {
    let assent_record_seq = v.parse_param("record")?;
    let latest = v.call_cluster(ListAssentsRequest::default()).await?.assents;
    let signed = latest.iter().find(|one| one.record_seq == assent_record_seq);
    Form::new(v.translate("signed-dispute-title"), "/signed")
        .with_introduction(html! { @if let Some(one) = signed {
            b { (time::short_time_html(v, one.at_unix_ms)) " " (v.translate_code("act", &one.act)) " " (subject_html(v, one)) }
        } })
        .with_introduction(parts::ledger_record_link(v, assent_record_seq))
        .with_introduction(v.translate("signed-dispute-help"))
        .with_introduction(v.translate("signed-dispute-limits"))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    v.call_and_redirect(
        DisownAssentRequest { assent_record_seq, reason: v.param_line("reason"), ..Default::default() },
        "/signed",
    )
    .await
}
