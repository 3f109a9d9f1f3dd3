//! A person who was invited makes a passkey: they enter the code, the browser makes the key, the key signs its own offer.

use bytes::Bytes;
use maud::{Markup, html};
use sha2::{Digest as _, Sha256};
use strongroom_client::Decision as _;
use strongroom_proto::identity::{OfferPasskeyRequest, ShowInvitationRequest, ShowInvitationResponse};

use super::keys::check_code;
use crate::form::{Field, Form};
use crate::handler::routes;
use crate::reply::{Answer, Page, Stop};
use crate::sign::{self, Text};
use crate::visit::Visit;
use crate::words::t;

routes! {
    Public "/enrol" [] enrol;
}

async fn enrol(v: &Visit) -> Answer {
    let name = Field::text("name", v.t("密钥名称", "Name of the key"));
    Form::new(v.t("申领密钥", "Get a key"), "/login")
        .about(
            v.t("请携带证件，当着安全管理员的面办理。", "Do this in front of the security officer, with your ID card."),
        )
        .field(
            Field::text("code", v.t("邀请码", "Invitation"))
                .hint(v.t("十二位数字，十分钟内有效", "Twelve digits, good for ten minutes")),
        )
        .field(name.hint(v.t("例如：随身 USB 密钥", "For example: USB key on my lanyard")))
        .button(v.t("下一步", "Next"))
        .filled(v)?;
    let code = v.get("code").replace([' ', '-'], "");
    // The offer uses the invitation up, so a form that is sent again does not ask for it.
    if v.has("_signature") {
        let (offer, (key, assertion)) = (offer(v, code, v.text("person"))?, sign::signed(v)?);
        let check = check_code(&Sha256::digest(&offer.public_key));
        Box::pin(v.client.send_signed(offer, &key, &assertion)).await?;
        return offered(v, &check);
    }
    let invitation = v.ask(ShowInvitationRequest { code: code.clone() }).await?;
    if !v.has("_public_key") {
        return make(v, &invitation);
    }
    prove(v, &invitation.rp_id, &offer(v, code, invitation.principal_id.clone())?)
}

fn make(v: &Visit, invitation: &ShowInvitationResponse) -> Answer {
    let (person, known) =
        (&invitation.principal_id, invitation.credential_ids.iter().map(hex::encode).collect::<Vec<_>>());
    Page::new(t!(v, "为 {person} 创建密钥", "Make a key for {person}")).asset("keys.js").show(html! {
        form.box.stack method="post" action="/enrol" data-make data-rp=(invitation.rp_id) data-person=(person)
            data-credentials=(known.join(" ")) {
            (v.key_field()) (carried(v))
            p { (v.t(
                "请选择 USB 密钥或者本机（Windows Hello）。不能使用手机，也不能使用会同步的密码管理器。",
                "Choose a USB key or this computer (Windows Hello). Phones and password managers that sync are not taken.",
            )) }
            button.btn.go.tall { (v.t("创建密钥", "Make the key")) }
            .note.amber role="alert" hidden {
                (v.t("没有创建密钥。已登记过的密钥不能再用；可以再试一次，或者", "No key was made. One that is registered cannot be used again. Try again, or "))
                a href="/check" { (v.t("检查这台电脑", "check this computer")) }
            }
            noscript { .note.amber { (v.t("使用密钥需要启用 JavaScript。", "A key needs JavaScript.")) } }
        }
    })
}

fn prove(v: &Visit, rp_id: &str, offer: &OfferPasskeyRequest) -> Answer {
    let text = Text::of(v, &offer.assent()?);
    let inside = html! {
        (carried(v))
        input type="hidden" name="person" value=(offer.principal_id);
        button.btn.sign.tall { (v.t("用新密钥签署", "Sign with the new key")) }
    };
    Page::new(v.t("试用新密钥", "Try the new key")).asset("sign.js").show(html! { .box.stack {
        p { (v.t("密钥已创建。请用它签署一次，证明它在您手中。", "The key is made. Sign once with it, to show that you have it.")) }
        (text.form_for(v, rp_id, std::slice::from_ref(&offer.credential_id), inside))
        details { summary.small.dim { (v.t("密钥实际签署的原文", "The very text that the key signs")) } (text) }
    } })
}

fn offered(v: &Visit, check: &str) -> Answer {
    Page::new(v.t("请把核对码告诉安全管理员", "Tell the security officer this check code")).show(html! { .box.stack {
        p { span.code #check-code { (check) } }
        p { (v.t(
            "安全管理员登记、第二人确认后即可登录；请抄下此码，亲自告知确认人。请当着安全管理员的面，在另一个控制台登录一次：这能证明登记的确实是您的密钥。",
            "You can log in once the officer has registered it and a second person has confirmed it: write this code down, and tell it to them yourself. Log in once at another console, in front of the officer: that shows that it is really your key.",
        )) }
        .buttons { a.btn.go href="/login" { (v.t("去登录", "Go to the login")) } }
    } })
}

fn offer(v: &Visit, code: String, principal_id: String) -> Result<OfferPasskeyRequest, Stop> {
    let read = |name| hex::decode(v.get(name)).ok().filter(|bytes| (1..=1024).contains(&bytes.len())).map(Bytes::from);
    let (Some(public_key), Some(credential_id)) = (read("_public_key"), read("_new_credential")) else {
        return Err(v.mistake(v.t("没有收到新密钥", "No new key came with it")));
    };
    Ok(OfferPasskeyRequest {
        code,
        principal_id,
        public_key,
        credential_id,
        name: v.text("name"),
        ..Default::default()
    })
}

/// What goes from one step to the next. A link cannot give the key, because its fields begin with `_`.
fn carried(v: &Visit) -> Markup {
    html! { @for name in ["code", "name", "_public_key", "_new_credential"] { input type="hidden" name=(name) value=(v.get(name)); } }
}
