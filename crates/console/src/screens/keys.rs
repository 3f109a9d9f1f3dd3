//! 密钥: one's own passkeys, and for security officers those of everybody: inviting, registering, confirming, revoking.

use maud::{Markup, html};
use strongroom_profile::act::Act;
use strongroom_proto::identity::{
    ConfirmPasskeyRequest, InvitePasskeyRequest, ListPasskeysRequest, Passkey, RegisterPasskeyRequest,
    RevokePasskeyRequest,
};
use strongroom_types::KeyHash;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::parts::{self, Facts, Table, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::sign::Signing;
use crate::url::address;
use crate::visit::Visit;
use crate::words::t;
use crate::{guard, time};

routes! {
    Page "/keys" [PasskeyList] list;
    Form "/keys/invite" [PasskeyInvite] invite;
    Form "/keys/register" [PasskeyRegister] register;
    Form "/keys/confirm" [PasskeyConfirm] confirm;
    Form "/keys/{key}/revoke" [PasskeyRevoke] revoke;
}

/// The first twenty hexadecimal digits of a key's hash, as people read them out. With few, a node could make a key that fits.
pub(super) fn check_code(key_hash: &[u8]) -> String {
    key_hash.chunks(2).take(5).map(hex::encode_upper).collect::<Vec<_>>().join(" ")
}

async fn list(v: &Visit) -> Answer {
    let person = v.get("person");
    let mut keys = v.ask(ListPasskeysRequest { principal_id: person.to_owned() }).await?.passkeys;
    // What needs somebody comes first.
    keys.sort_by_key(|key| (key.state == "revoked", key.state == "registered", key.finding.is_empty()));
    let whose = if person.is_empty() { v.me.name.as_str() } else { person };
    let (own, others): (Vec<_>, Vec<_>) = keys.iter().partition(|key| key.principal_id == whose);
    let title = if person.is_empty() {
        v.t("我的密钥", "My keys").to_owned()
    } else {
        t!(v, "{person} 的密钥", "Keys of {person}")
    };
    let invite =
        parts::main_button(v, &address("/keys/invite", &[("person", person)]), v.t("邀请申领密钥", "Invite somebody"));
    Page::new(title).action(invite).show(html! {
        @if own.iter().filter(|key| key.state == "registered").count() == 1 {
            (parts::note(Tone::Blue, v.t(
                "每人应有两把密钥：丢失一把时，可以用另一把立即撤销它。邀请码由安全管理员发给。",
                "Everybody should have two keys, to revoke a lost one at once with the other. The security officer gives invitations.",
            )))
        }
        .box { (table(v, &own)) }
        @if !others.is_empty() { (parts::section(v.t("其他人员的密钥", "Keys of other people"), table(v, &others))) }
    })
}

fn table(v: &Visit, keys: &[&Passkey]) -> Markup {
    let heads = [
        v.t("人员", "Person"),
        v.t("名称", "Name"),
        v.t("核对码", "Check code"),
        v.t("状态", "State"),
        v.t("时间", "Since"),
        v.t("最近使用", "Last used"),
        "",
    ];
    let empty = v.t("还没有密钥。邀请码由安全管理员发给。", "No key yet. The security officer gives invitations.");
    Table::new(&heads).rows(keys.iter().map(|key| row(v, key))).show(empty)
}

fn row(v: &Visit, key: &Passkey) -> Vec<Markup> {
    let (is_offered, is_revoked) = (key.state == "offered", key.state == "revoked");
    let is_unconfirmed = key.state == "unconfirmed";
    let tone = if is_offered || is_unconfirmed {
        Tone::Amber
    } else if is_revoked {
        Tone::Plain
    } else {
        Tone::Green
    };
    let state = html! {
        (parts::tag(tone, v.value("passkey.state", &key.state)))
        @if !key.finding.is_empty() { (parts::tag(Tone::Amber, v.t("疑似被复制", "may have been copied"))) }
    };
    // Whoever registers or confirms gets the code from the person, and not from this list.
    let check = html! { @if !is_offered && !is_unconfirmed { span.mono.nowrap { (check_code(&key.key_hash)) } } };
    let since = html! { (time::at(v, key.at_unix_ms)) " " (parts::record(v, key.record_seq)) };
    let buttons = html! { .buttons {
        @if is_offered { (parts::sign_button(v, &address("/keys/register", &[("person", &key.principal_id)]), v.t("登记", "Register"))) }
        @if is_unconfirmed { (parts::sign_button(v, &address("/keys/confirm", &[("person", &key.principal_id)]), v.t("确认", "Confirm"))) }
        @if !is_revoked && (key.principal_id == v.me.name || v.may(Act::PasskeyRegister)) {
            (parts::button(v, &format!("/keys/{}/revoke", hex::encode(&key.key_hash)), v.t("撤销", "Revoke")))
        }
    } };
    let used = time::at(v, key.used_unix_ms.unwrap_or_default());
    cells![parts::typed(&key.principal_id), parts::typed(&key.name), check, state, since, used, buttons]
}

async fn invite(v: &Visit) -> Answer {
    let (title, people) = (v.t("邀请申领密钥", "Invite somebody to get a key"), v.people(&[]).await);
    Form::new(title, "/keys")
        .about(v.t("本人须在场，请先查验证件。", "The person has to be with you. Check their ID card first."))
        .field(Field::choice("person", v.t("人员", "Person"), people))
        .field(Field::hidden("draw", guard::random()))
        .button(v.t("下一步", "Next"))
        .filled(v)?;
    let (person, code) = (v.get("person"), invitation_code(v));
    let request = InvitePasskeyRequest { principal_id: person.to_owned(), code: code.clone(), ..Default::default() };
    let record = Signing::new(title, "/keys").decide(v, request).await?.record_seq;
    let enrol = format!("{}/enrol", v.console.site.origin);
    Page::new(t!(v, "{person} 的邀请码", "Invitation for {person}")).crumb("/keys", v.t("密钥", "Keys")).show(html! { .box.form {
        p { span.code #invitation { (code[..4]) " " (code[4..8]) " " (code[8..]) } " " (parts::record(v, record)) }
        p { (t!(v, "请本人在十分钟内打开 {enrol} 并输入此码。此码只能使用一次。", "The person opens {enrol} and enters it within ten minutes. It can be used once.")) }
        .buttons { (parts::main_button(v, &address("/keys/register", &[("person", person)]), v.t("然后登记密钥", "Then register the key"))) }
    } })
}

/// The same before and after signing. It is made with the login's secret, so that no link can choose it.
fn invitation_code(v: &Visit) -> String {
    let digest = guard::digest(["strongroom invitation", v.cookie(guard::SESSION), v.get("person"), v.get("draw")]);
    format!(
        "{:012}",
        u128::from_str_radix(&digest, 16).expect("a digest has 32 hexadecimal digits") % 1_000_000_000_000
    )
}

async fn register(v: &Visit) -> Answer {
    let about = v.t(
        "登记后还须第二人确认：本人（用另一把密钥）、局主要负责人或者另一名安全管理员；一般人员也可由所在单位负责人确认。",
        "A second person then confirms it: its owner with another key, the head or another security officer; for most people also the head of their unit.",
    );
    let (Passkey { principal_id, key_hash, .. }, signing) =
        compared(v, v.t("登记密钥", "Register a key"), about).await?;
    signing.decide(v, RegisterPasskeyRequest { principal_id, key_hash, ..Default::default() }).await?;
    v.done("/keys")
}

async fn confirm(v: &Visit) -> Answer {
    // A link with the code in it would be the word of whoever sent the link.
    if !v.is_sent() && v.has("check") {
        return Ok(Reply::redirect(&v.here_with("check", "")));
    }
    let about = v.t(
        "核对码须当面或者电话向本人取得，不得由安全管理员转告。本人没有申领的，不得确认，并请报告局主要负责人。",
        "Get the check code from the person, face to face or by phone, and never from the security officer. If they made no key, do not confirm it, and tell the head.",
    );
    let (Passkey { principal_id, key_hash, .. }, signing) =
        compared(v, v.t("确认密钥", "Confirm a key"), about).await?;
    signing.decide(v, ConfirmPasskeyRequest { principal_id, key_hash, ..Default::default() }).await?;
    v.done("/keys")
}

/// The key whose check code was typed, and the page on which it is signed for.
async fn compared(v: &Visit, title: &str, about: &str) -> Result<(Passkey, Signing), Stop> {
    let people = v.people(&[]).await;
    let hint = v.t("请照本人屏幕上显示的输入", "As it stands on the person's own screen");
    Form::new(title, "/keys")
        .about(about)
        .field(Field::choice("person", v.t("人员", "Person"), people))
        .field(Field::text("check", v.t("密钥的核对码", "Check code of the key")).hint(hint))
        .button(v.t("下一步", "Next"))
        .filled(v)?;
    let (principal_id, check) = (v.text("person"), v.get("check").replace([' ', '-'], "").to_lowercase());
    let mut keys = v.ask(ListPasskeysRequest { principal_id }).await?.passkeys;
    keys.retain(|key| check.len() >= 20 && hex::encode(&key.key_hash).starts_with(&check));
    let [key] = keys.as_slice() else {
        return Err(v.mistake(v.t(
            "核对码与本人提交的密钥不符。请重新核对；仍不一致的，不得登记。",
            "The check code does not fit a key of this person. Read it again; if it still differs, do not register the key.",
        )));
    };
    // A link may have filled in the form, so the signer compares once more on this page.
    let compare = html! {
        (v.t("本人屏幕上须显示：", "The person's own screen must show: ")) span.code { (check_code(&key.key_hash)) }
        p.small.dim { (v.t("签署按钮上方的是本事项的核对码，与此不同。", "The code above the button is another one: that of this decision.")) }
    };
    Ok((key.clone(), Signing::new(title, "/keys").about(compare).about(facts(v, key))))
}

async fn revoke(v: &Visit) -> Answer {
    let hash: KeyHash = v.parse("key")?;
    let keys = v.ask(ListPasskeysRequest::default()).await?.passkeys;
    let key = keys.iter().find(|key| key.key_hash.as_ref() == hash.as_bytes());
    Form::new(v.t("撤销密钥", "Revoke the key"), "/keys")
        .about(key.map(|key| facts(v, key)).unwrap_or_default())
        .about(v.t(
            "立即生效，不能恢复；用它进行的登录同时结束。此前的签署仍然有效。",
            "It ends at once and for good, and so do its logins. What it has signed stays valid.",
        ))
        .field(Field::reason(v))
        .filled(v)?;
    v.ask(RevokePasskeyRequest { key_hash: hash.into(), reason: v.text("reason"), ..Default::default() }).await?;
    v.done("/keys")
}

fn facts(v: &Visit, key: &Passkey) -> Facts {
    Facts::new()
        .fact(v.t("人员", "Person"), parts::typed(&key.principal_id))
        .fact(v.t("名称", "Name"), parts::typed(&key.name))
        .fact(v.t("时间", "Since"), time::at(v, key.at_unix_ms))
}
