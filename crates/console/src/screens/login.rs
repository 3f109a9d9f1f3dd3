//! 登录: one button, and no names. A login is an assent like any other, so the cluster checks it and not this console.

use maud::html;
use strongroom_client::SignedCall as _;
use strongroom_proto::identity::ShowConsolesRequest;

use crate::handler::routes;
use crate::login::{BROWSER, derive_login_token, ensure_browser_cookie};
use crate::page_request::PageRequest;
use crate::parts::{self, Tone};
use crate::reply::{Answer, Page, Reply};
use crate::sign::{self, Text};
use crate::words::t;
use crate::{guard, url};

routes! {
    Public "/login" [] log_in;
}

/// The field that makes each login page one of its own.
const PAGE: &str = "_page";

async fn log_in(v: &PageRequest) -> Answer {
    if !v.is_submitted() {
        return show_login_page(v).await;
    }
    v.lock_notes().back = Some(v.current_address().to_owned());
    let token = derive_login_token(v.cookie(BROWSER), v.param(PAGE));
    let (key, assertion) = sign::parse_signature_from_form(v)?;
    Box::pin(v.client.send_passkey_signed(token.open_login_request(), &key, &assertion)).await?;
    v.begin_login(&token);
    Ok(Reply::redirect(v.param("next")))
}

async fn show_login_page(v: &PageRequest) -> Answer {
    let shown = v.call_cluster(ShowConsolesRequest {}).await?;
    let rp_id = shown.rp_id;
    let provider = if v.console.sso_secret.is_some() { shown.provider } else { None };
    let browser = ensure_browser_cookie(v);
    let page = guard::random_token();
    let text = Text::from_assent(v, &derive_login_token(&browser, &page).open_login_request().assent()?);
    let button = html! {
        input type="hidden" name=(PAGE) value=(page);
        button.btn.go.tall { (v.translate("login-with-key")) }
    };
    Box::pin(super::trial::preload_agency_words(v)).await;
    let stories = super::trial::fetch_demo_stories_html(v).await;
    Page::new(v.translate("login-log-in")).with_asset("sign.js").into_answer(html! {
        (stories)
        (super::trial::identity_buttons(v))
        .box.stack {
            @if rp_id.is_empty() {
                (parts::callout(Tone::Amber, v.translate("login-console-not-listed")))
            } @else {
                @if let Some(provider) = provider {
                    a.btn.go.tall #sign-on href=(url::with_query("/login/sso", &[("next", v.param("next"))])) {
                        (t!(v, "login-with-provider", name = provider.name))
                    }
                    @if !v.cookie(crate::guard::LEAVE).is_empty() {
                        a.btn #sign-off href="/login/sso?leave=yes" { (t!(v, "login-leave-provider", name = provider.name)) }
                    }
                }
                p { (v.translate("login-key-help")) }
                (text.passkey_form_html(v, &rp_id, button))
                details { summary.small.dim { (v.translate("ui-very-text-key-signs")) } (text) }
            }
            .buttons {
                a.btn href="/enrol" { (v.translate("login-i-have-invitation")) }
                a.btn href="/check" { (v.translate("ui-check-computer")) }
            }
        }
    })
}
