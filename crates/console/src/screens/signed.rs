//! 我的签署: what was signed in one's name, and "not signed by me". It is the alarm against a console that lies, so it points
//! to the same list at the other consoles.

use maud::{Markup, html};
use strongroom_proto::identity::{DisownAssentRequest, ListAssentsRequest, ShowConsolesRequest, SignedAssent};
use strongroom_types::Role;

use super::keys::check_code;
use crate::form::{Field, Form};
use crate::guard::Site;
use crate::handler::routes;
use crate::parts::{self, Table, Tone, cells};
use crate::reply::{Answer, Page};
use crate::time;
use crate::url::segment;
use crate::visit::Visit;

routes! {
    Page "/signed" [AssentList] list;
    Form "/signed/{record}/disown" [AssentDisown] disown;
}

/// So many alarms are shown, the newest first.
const ALARMS_MAX: u32 = 50;

async fn list(v: &Visit) -> Answer {
    let (own, next) = v.page(ListAssentsRequest::default()).await?;
    let mut alarms = Vec::new();
    if [Role::Head, Role::Security, Role::Auditor].iter().any(|role| v.me.roles.contains(role)) {
        alarms =
            v.ask(ListAssentsRequest { disowned: true, page_size: ALARMS_MAX, ..Default::default() }).await?.assents;
    }
    let consoles = v.ask(ShowConsolesRequest {}).await?.consoles;
    let sites = consoles.iter().filter_map(|console| Site::of(&console.origin));
    let others: Vec<_> = sites.filter(|site| site.origin != v.console.site.origin).collect();
    Page::new(v.t("我的签署", "Signed in my name")).show(html! {
        @if !alarms.is_empty() {
            (parts::section(v.t("有人声明“不是我签的”", "What people say that they did not sign"), table(v, &alarms).show("")))
        }
        .box { (table(v, &own).next(v, &next).show(v.t("还没有以您的名义签署的决定。", "Nothing was signed in your name yet."))) }
        @if !others.is_empty() {
            p.dim {
                (v.t("其他控制台应显示同一份清单，请不时核对：", "Other consoles must show the same list. Compare now and then:"))
                @for site in &others { " " a href={ (site.origin) "/signed" } { (site.host) } }
            }
        }
    })
}

fn table(v: &Visit, assents: &[SignedAssent]) -> Table {
    let heads = [
        v.t("时间", "When"),
        v.t("签署人", "Signer"),
        v.t("决定", "Decision"),
        v.t("对象", "About"),
        v.t("经由", "Through"),
        v.t("存证", "Record"),
        "",
    ];
    let row = |one: &SignedAssent| {
        let through = html! {
            @if one.console.is_empty() { (v.t("证书", "certificate")) } @else { (parts::typed(&one.console)) }
            " " span.mono.dim.nowrap { (check_code(&one.key_hash)) }
        };
        let last = match one.disowned_record_seq {
            Some(seq) => {
                html! { (parts::tag(Tone::Amber, v.t("已声明非本人签署", "disowned"))) (parts::record(v, seq)) }
            }
            None => {
                parts::button(v, &format!("/signed/{}/disown", one.record_seq), v.t("不是我签的", "Not signed by me"))
            }
        };
        let (when, record) = (time::at(v, one.at_unix_ms), parts::record(v, one.record_seq));
        cells![when, parts::typed(&one.principal_id), v.value("act", &one.act), subject(v, one), through, record, last]
    };
    Table::new(&heads).rows(assents.iter().map(row))
}

fn subject(v: &Visit, one: &SignedAssent) -> Markup {
    let pages = match one.act.split_once('.').unwrap_or_default() {
        ("passkey", "register" | "confirm") | ("profile", "propose") => {
            return html! { span.mono { (check_code(&hex::decode(&one.subject).unwrap_or_default())) } };
        }
        ("request", _) => "requests",
        ("disposal", _) if one.subject.starts_with("DSP-") => "disposals",
        ("secret", _) | ("disposal", "sign") => "removals",
        ("correction", "propose") => return parts::link(v, "/corrections", v.t("更正", "Corrections")),
        ("correction", _) => "corrections",
        ("quarantine", _) => "items",
        ("hold", _) => "hold",
        ("case", _) => "case",
        _ => return parts::typed(&one.subject),
    };
    parts::link(v, &format!("/{pages}/{}", segment(&one.subject)), &one.subject)
}

async fn disown(v: &Visit) -> Answer {
    let assent_record_seq = v.parse("record")?;
    Form::new(v.t("声明：不是我签的", "Not signed by me"), "/signed")
        .about(parts::record(v, assent_record_seq))
        .about(v.t(
            "签署所用的通行密钥立即撤销，您可能因此退出登录。该申请、销毁、涉密移交、更正、制度配置、单位变更、授权、密钥或者解除的第一步，能撤回的一并撤回。局主要负责人、安全管理员和审计员会看到此声明。",
            "The passkey that signed is revoked at once, which may log you out. A request, disposal, removal, correction, profile, change of units, mandate, key or first step of a release is withdrawn if it still can be. The head, security officers and auditors will see this.",
        ))
        .about(v.t(
            "其他决定不会自动撤回，证书也不会自动更换：请立即电话告知安全管理员。",
            "Other decisions stay, and a certificate is not replaced by this: call the security officer now.",
        ))
        .field(Field::reason(v))
        .filled(v)?;
    v.ask(DisownAssentRequest { assent_record_seq, reason: v.text("reason"), ..Default::default() }).await?;
    v.done("/signed")
}
