//! 登录: one button, and no names. A login is an assent like any other, so the cluster checks it and not this console.

use maud::html;
use strongroom_client::SignedCall as _;
use strongroom_proto::identity::ShowConsolesRequest;

use crate::handler::routes;
use crate::login::{BROWSER, browser, token};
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
    if !v.is_sent() {
        return page(v).await;
    }
    v.notes().back = Some(v.here().to_owned());
    let (token, (key, assertion)) = (token(v.cookie(BROWSER), v.get(PAGE)), sign::signed(v)?);
    Box::pin(v.client.send_signed(token.opening(), &key, &assertion)).await?;
    v.begin_login(&token);
    Ok(Reply::redirect(v.get("next")))
}

async fn page(v: &PageRequest) -> Answer {
    let shown = v.ask(ShowConsolesRequest {}).await?;
    let (rp_id, provider) = (shown.rp_id, shown.provider.filter(|_| v.console.sso_secret.is_some()));
    let (browser, page) = (browser(v), guard::random());
    let text = Text::of(v, &token(&browser, &page).opening().assent()?);
    let button = html! {
        input type="hidden" name=(PAGE) value=(page);
        button.btn.go.tall { (v.t("login-with-key")) }
    };
    let stories = super::trial::stories(v).await;
    Page::new(v.t("login-log-in")).asset("sign.js").show(html! {
        (stories)
        (super::trial::door(v))
        .box.stack {
            @if rp_id.is_empty() {
                (parts::note(Tone::Amber, v.t("login-console-not-listed")))
            } @else {
                @if let Some(provider) = provider {
                    a.btn.go.tall #sign-on href=(url::address("/login/sso", &[("next", v.get("next"))])) {
                        (t!(v, "login-with-provider", name = provider.name))
                    }
                    @if !v.cookie(crate::guard::LEAVE).is_empty() {
                        a.btn #sign-off href="/login/sso?leave=yes" { (t!(v, "login-leave-provider", name = provider.name)) }
                    }
                }
                p { (v.t("login-key-help")) }
                (text.form(v, &rp_id, button))
                details { summary.small.dim { (v.t("ui-very-text-key-signs")) } (text) }
            }
            .buttons {
                a.btn href="/enrol" { (v.t("login-i-have-invitation")) }
                a.btn href="/check" { (v.t("ui-check-computer")) }
            }
        }
    })
}
