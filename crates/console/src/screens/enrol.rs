//! A person who was invited makes a passkey: they enter the code, the browser makes the key, the key signs its own offer.

use bytes::Bytes;
use maud::{Html, html};
use sha2::{Digest as _, Sha256};
use strongroom_client::SignedCall as _;
use strongroom_proto::identity::{OfferPasskeyRequest, ShowInvitationRequest, ShowInvitationResponse};
use strongroom_proto::request;

use super::keys::format_check_code;
use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::reply::{Answer, Page, Stop};
use crate::sign::{self, Text};
use crate::words::t;

routes! {
    Public "/enrol" [] enrol_passkey;
}

async fn enrol_passkey(v: &PageRequest) -> Answer {
    let name = Field::text("name", v.translate("enrol-name-of-key"));
    Form::new(v.translate("enrol-get-key"), "/login")
        .with_introduction(v.translate("enrol-help"))
        .with_field(
            Field::text("code", v.translate("enrol-invitation")).with_hint(v.translate("enrol-invitation-help")),
        )
        .with_field(name.with_hint(v.translate("enrol-key-name-help")))
        .with_button_label(v.translate("ui-next"))
        .show_until_filled(v)?;
    let code = v.param("code").replace([' ', '-'], "");
    // The offer uses the invitation up, so a form that is sent again does not ask for it.
    if v.has_param("_signature") {
        let offer = passkey_offer_from_form(v, code, v.param_line("person"))?;
        let (key, assertion) = sign::parse_signature_from_form(v)?;
        let check = format_check_code(&Sha256::digest(&offer.public_key));
        Box::pin(v.client.send_passkey_signed(offer, &key, &assertion)).await?;
        return verification_code_page(v, &check);
    }
    let invitation = v.call_cluster(ShowInvitationRequest { code: code.clone() }).await?;
    if !v.has_param("_public_key") {
        return passkey_creation_page(v, &invitation);
    }
    passkey_proof_page(v, &invitation.rp_id, &passkey_offer_from_form(v, code, invitation.principal_id.clone())?)
}

fn passkey_creation_page(v: &PageRequest, invitation: &ShowInvitationResponse) -> Answer {
    let person = &invitation.principal_id;
    let known = invitation.credential_ids.iter().map(hex::encode).collect::<Vec<_>>();
    Page::new(t!(v, "enrol-make-key-for", person)).with_asset("keys.js").into_answer(html! {
        form.box.stack method="post" action="/enrol" data-make data-rp=(invitation.rp_id) data-person=(person)
            data-credentials=(known.join(" ")) {
            (v.form_key_input_html()) (carried_hidden_fields_html(v))
            p { (v.translate("enrol-key-choice-help")) }
            button.btn.go.tall { (v.translate("enrol-make-key")) }
            .note.amber role="alert" hidden {
                (v.translate("enrol-key-not-made"))
                a href="/check" { (v.translate("ui-check-computer-link")) }
            }
            #cannot-make .note.amber role="alert" hidden { (v.translate("enrol-browser-cannot-make-key")) }
            noscript { .note.amber { (v.translate("ui-key-needs-javascript")) } }
        }
    })
}

fn passkey_proof_page(v: &PageRequest, rp_id: &str, offer: &OfferPasskeyRequest) -> Answer {
    let text = Text::from_assent(v, &offer.assent()?);
    let inside = html! {
        (carried_hidden_fields_html(v))
        input type="hidden" name="person" value=(offer.principal_id);
        button.btn.sign.tall { (v.translate("enrol-sign-with-new-key")) }
    };
    Page::new(v.translate("enrol-try-new-key")).with_asset("sign.js").into_answer(html! { .box.stack {
        p { (v.translate("enrol-prove-key")) }
        (text.passkey_form_for_credentials(v, rp_id, std::slice::from_ref(&offer.credential_id), inside))
        details { summary.small.dim { (v.translate("ui-very-text-key-signs")) } (text) }
    } })
}

fn verification_code_page(v: &PageRequest, check: &str) -> Answer {
    Page::new(v.translate("enrol-tell-check-code")).into_answer(html! { .box.stack {
        p { span.code #check-code { (check) } }
        p { (v.translate("enrol-next-steps")) }
        .buttons { a.btn.go href="/login" { (v.translate("enrol-go-to-login")) } }
    } })
}

fn passkey_offer_from_form(v: &PageRequest, code: String, principal_id: String) -> Result<OfferPasskeyRequest, Stop> {
    let read =
        |name| hex::decode(v.param(name)).ok().filter(|bytes| (1..=1024).contains(&bytes.len())).map(Bytes::from);
    let (Some(public_key), Some(credential_id)) = (read("_public_key"), read("_new_credential")) else {
        return Err(v.invalid_input_error(v.translate("enrol-key-missing")));
    };
    Ok(request!(OfferPasskeyRequest { code, principal_id, public_key, credential_id, name: v.param_line("name") }))
}

/// The fields that go from step to step. A link cannot give the key, because its fields begin with `_`.
fn carried_hidden_fields_html(v: &PageRequest) -> Html {
    html! { @for name in ["code", "name", "_public_key", "_new_credential"] { input type="hidden" name=(name) value=(v.param(name)); } }
}
