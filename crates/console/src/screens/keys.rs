//! 密钥: one's own passkeys, and for security officers those of everybody: inviting, registering, confirming, revoking.

use maud::{Html, html};
use strongroom_proto::identity::{
    ConfirmPasskeyRequest, InvitePasskeyRequest, ListPasskeysRequest, Passkey, RegisterPasskeyRequest,
    RevokePasskeyRequest,
};
use strongroom_types::KeyHash;
use strongroom_types::states::PasskeyState;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::{self, Facts, Tone, cells, matter};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::sign::Signing;
use crate::url::with_query;
use crate::words::t;
use crate::{guard, time};

routes! {
    Page "/keys" [PasskeyList] list;
    Form "/keys/invite" [PasskeyInvite] (with_object_param "person") invite;
    Form "/keys/register" [PasskeyRegister] register_passkey;
    Form "/keys/confirm" [PasskeyConfirm] (with_object_param "person") confirm_passkey;
    Form "/keys/{key}/revoke" [PasskeyRevoke] (with_object_param "key") revoke;
}

/// The first twenty hexadecimal digits of a key's hash, as people read them out. With few, a node could make a key that fits.
pub(super) fn format_check_code(key_hash: &[u8]) -> String {
    key_hash.chunks(2).take(5).map(hex::encode_upper).collect::<Vec<_>>().join(" ")
}

async fn list(v: &PageRequest) -> Answer {
    let person = v.param("person");
    let mut keys = v.call_cluster(ListPasskeysRequest { principal_id: person.to_owned() }).await?.passkeys;
    // Keys that wait for somebody come first.
    keys.sort_by_key(|key| {
        (
            key.state() == Some(PasskeyState::Revoked),
            key.state() == Some(PasskeyState::Registered),
            key.finding.is_empty(),
        )
    });
    let whose = if person.is_empty() { v.me.name.as_str() } else { person };
    let (own, others): (Vec<_>, Vec<_>) = keys.iter().partition(|key| key.principal_id == whose);
    let title =
        if person.is_empty() { v.translate("keys-my-keys").to_owned() } else { t!(v, "keys-keys-of-person", person) };
    let invite =
        parts::main_button(v, &with_query("/keys/invite", &[("person", person)]), v.translate("keys-invite-somebody"));
    Page::new(title).with_actions(invite).into_answer(html! {
        @if own.iter().filter(|key| key.state() == Some(PasskeyState::Registered)).count() == 1 {
            (parts::callout(Tone::Blue, v.translate("keys-help")))
        }
        .box { (passkey_table_html(v, &own)) }
        @if !others.is_empty() { (parts::section_html(v.translate("keys-keys-of-other-people"), passkey_table_html(v, &others))) }
    })
}

fn passkey_table_html(v: &PageRequest, keys: &[&Passkey]) -> Html {
    matter::table_with_translated_heads(v, "keys-heads")
        .with_rows(keys.iter().map(|key| passkey_cells(v, key)))
        .into_html(v.translate("keys-none"))
}

fn passkey_cells(v: &PageRequest, key: &Passkey) -> Vec<Html> {
    let is_offered = key.state() == Some(PasskeyState::Offered);
    let is_revoked = key.state() == Some(PasskeyState::Revoked);
    let is_unconfirmed = key.state() == Some(PasskeyState::Unconfirmed);
    let tone = if is_offered || is_unconfirmed {
        Tone::Amber
    } else if is_revoked {
        Tone::Plain
    } else {
        Tone::Green
    };
    let state = html! {
        (parts::tag_html(tone, v.translate_code("passkey.state", &key.state)))
        @if !key.finding.is_empty() { (parts::tag_html(Tone::Amber, v.translate("keys-may-have-been-copied"))) }
    };
    // The officer who registers or confirms gets the code from the person, and not from this list.
    let check =
        html! { @if !is_offered && !is_unconfirmed { span.mono.nowrap { (format_check_code(&key.key_hash)) } } };
    let since = html! { (time::short_time_html(v, key.at_unix_ms)) " " (parts::ledger_record_link(v, key.record_seq)) };
    let buttons = html! { .buttons {
        @if is_offered { (parts::sign_button(v, &with_query("/keys/register", &[("person", &key.principal_id)]), v.translate("keys-register"))) }
        @if is_unconfirmed { (parts::sign_button(v, &with_query("/keys/confirm", &[("person", &key.principal_id)]), v.translate("keys-confirm"))) }
        @if !is_revoked {
            (parts::secondary_button(v, &format!("/keys/{}/revoke", hex::encode(&key.key_hash)), v.translate("ui-revoke")))
        }
    } };
    let used = time::short_time_html(v, key.used_unix_ms.unwrap_or_default());
    cells![
        parts::user_text_html(&key.principal_id),
        parts::user_text_html(&key.name),
        check,
        state,
        since,
        used,
        buttons
    ]
}

async fn invite(v: &PageRequest) -> Answer {
    let title = v.translate("keys-invite-somebody-get-key");
    let people = v.people_choices(&[]).await;
    Form::new(title, "/keys")
        .with_introduction(v.translate("keys-invite-help"))
        .with_field(Field::dropdown("person", v.translate("ui-person"), people))
        .with_field(Field::hidden("draw", guard::random_token()))
        .with_button_label(v.translate("ui-next"))
        .show_until_filled(v)?;
    let person = v.param("person");
    let code = derive_invitation_code(v);
    let request = InvitePasskeyRequest { principal_id: person.to_owned(), code: code.clone(), ..Default::default() };
    let record = Signing::new(title, "/keys").require_signature_and_call(v, request).await?.record_seq;
    let enrol = format!("{}/enrol", v.console.site.origin);
    Page::new(t!(v, "keys-invitation-for-person", person)).with_breadcrumb("/keys", v.translate("ui-keys")).into_answer(html! { .box.form {
        p { span.code #invitation { (code[..4]) " " (code[4..8]) " " (code[8..]) } " " (parts::ledger_record_link(v, record)) }
        p { (t!(v, "keys-invitation-help", enrol)) }
        .buttons { (parts::main_button(v, &with_query("/keys/register", &[("person", person)]), v.translate("keys-then-register-key"))) }
    } })
}

/// The same before and after signing. It is made with the login's secret, so that no link can choose it.
fn derive_invitation_code(v: &PageRequest) -> String {
    let digest = guard::short_hex_digest([
        "strongroom invitation",
        v.cookie(guard::SESSION),
        v.param("person"),
        v.param("draw"),
    ]);
    format!(
        "{:012}",
        u128::from_str_radix(&digest, 16).expect("a digest has 32 hexadecimal digits") % 1_000_000_000_000
    )
}

async fn register_passkey(v: &PageRequest) -> Answer {
    let about = v.translate("keys-register-help");
    let (Passkey { principal_id, key_hash, .. }, signing) =
        ask_for_key_by_check_code(v, v.translate("keys-register-key"), about).await?;
    signing
        .require_signature_and_call(v, RegisterPasskeyRequest { principal_id, key_hash, ..Default::default() })
        .await?;
    v.redirect_with_done_notice("/keys")
}

async fn confirm_passkey(v: &PageRequest) -> Answer {
    // A link with the code in it would be the word of whoever sent the link.
    if !v.is_submitted() && v.has_param("check") {
        return Ok(Reply::redirect(&v.address_with_param("check", "")));
    }
    let about = v.translate("keys-confirm-help");
    let (Passkey { principal_id, key_hash, .. }, signing) =
        ask_for_key_by_check_code(v, v.translate("keys-confirm-key"), about).await?;
    signing
        .require_signature_and_call(v, ConfirmPasskeyRequest { principal_id, key_hash, ..Default::default() })
        .await?;
    v.redirect_with_done_notice("/keys")
}

/// The key whose check code was typed, and the page on which it is signed for.
async fn ask_for_key_by_check_code(v: &PageRequest, title: &str, about: &str) -> Result<(Passkey, Signing), Stop> {
    let people = v.people_choices(&[]).await;
    let hint = v.translate("keys-check-code-help");
    Form::new(title, "/keys")
        .with_introduction(about)
        .with_field(Field::dropdown("person", v.translate("ui-person"), people))
        .with_field(Field::text("check", v.translate("keys-check-code-of-key")).with_hint(hint))
        .with_button_label(v.translate("ui-next"))
        .show_until_filled(v)?;
    let principal_id = v.param_line("person");
    let check = v.param("check").replace([' ', '-'], "").to_lowercase();
    let mut keys = v.call_cluster(ListPasskeysRequest { principal_id }).await?.passkeys;
    keys.retain(|key| check.len() >= 20 && hex::encode(&key.key_hash).starts_with(&check));
    let [key] = keys.as_slice() else {
        return Err(v.invalid_input_error(v.translate("keys-check-code-wrong")));
    };
    // A link may have filled in the form, so the signer compares once more on this page.
    let compare = html! {
        (v.translate("keys-screen-must-show")) span.code { (format_check_code(&key.key_hash)) }
        p.small.dim { (v.translate("keys-other-code")) }
    };
    Ok((key.clone(), Signing::new(title, "/keys").with_context(compare).with_context(passkey_facts(v, key))))
}

async fn revoke(v: &PageRequest) -> Answer {
    let hash: KeyHash = v.parse_param("key")?;
    let keys = v.call_cluster(ListPasskeysRequest::default()).await?.passkeys;
    let key = keys.iter().find(|key| key.key_hash.as_ref() == hash.as_bytes());
    Form::new(v.translate("keys-revoke-key"), "/keys")
        .with_introduction(key.map(|key| passkey_facts(v, key)).unwrap_or_default())
        .with_introduction(v.translate("keys-revoke-help"))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request = RevokePasskeyRequest { key_hash: hash.into(), reason: v.param_line("reason"), ..Default::default() };
    v.call_and_redirect(request, "/keys").await
}

fn passkey_facts(v: &PageRequest, key: &Passkey) -> Facts {
    Facts::new()
        .with_fact(v.translate("ui-person"), parts::user_text_html(&key.principal_id))
        .with_fact(v.translate("ui-name"), parts::user_text_html(&key.name))
        .with_fact(v.translate("keys-since"), time::short_time_html(v, key.at_unix_ms))
}
