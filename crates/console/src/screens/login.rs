//! 登录: one button, and no names. A login is an assent like any other, so the cluster checks it and not this console.

use std::sync::LazyLock;

use maud::html;
use sha2::{Digest as _, Sha256};
use strongroom_client::{Decision as _, LoginToken};
use strongroom_proto::identity::ShowConsolesRequest;

use crate::guard;
use crate::handler::routes;
use crate::parts::{self, Tone};
use crate::reply::{Answer, Page, Reply};
use crate::sign::{self, Text};
use crate::visit::Visit;

routes! {
    Public "/login" [] log_in;
}

/// The cookie that ties a login page to the browser that opened it.
const BROWSER: &str = "login";
/// The field that makes each login page one of its own.
const PAGE: &str = "_page";

static SECRET: LazyLock<String> = LazyLock::new(guard::random);

async fn log_in(v: &Visit) -> Answer {
    if !v.is_sent() {
        return page(v).await;
    }
    v.notes().back = Some(v.here().to_owned());
    let (token, (key, assertion)) = (token(v.cookie(BROWSER), v.get(PAGE)), sign::signed(v)?);
    Box::pin(v.client.send_signed(token.opening(), &key, &assertion)).await?;
    v.begin_login(&token);
    Ok(Reply::redirect(v.get("next")))
}

async fn page(v: &Visit) -> Answer {
    let rp_id = v.ask(ShowConsolesRequest {}).await?.rp_id;
    let mut browser = v.cookie(BROWSER).to_owned();
    if browser.is_empty() {
        browser = guard::random();
        v.set_cookie(BROWSER, &browser);
    }
    let page = guard::random();
    let text = Text::of(v, &token(&browser, &page).opening().assent()?);
    let button = html! {
        input type="hidden" name=(PAGE) value=(page);
        button.btn.go.tall { (v.t("login-with-key")) }
    };
    Page::new(v.t("login-log-in")).asset("sign.js").show(html! {
        .box.stack {
            @if rp_id.is_empty() {
                (parts::note(Tone::Amber, v.t("login-console-not-listed")))
            } @else {
                p { (v.t("login-key-help")) }
                (text.form(v, &rp_id, button))
                details { summary.small.dim { (v.t("ui-very-text-key-signs")) } (text) }
            }
            .buttons {
                a.btn href="/enrol" { (v.t("login-i-have-invitation")) }
                a.btn href="/check" { (v.t("ui-check-computer")) }
            }
        }
        (super::trial::door(v))
    })
}

/// The token of the login that one page opens. Nothing is stored for it, and nobody can work it out who has read the page,
/// the cookie or the signed form. It is given out only for the very signature that opened the login.
fn token(browser: &str, page: &str) -> LoginToken {
    LoginToken::new(Sha256::new().chain_update(&*SECRET).chain_update(guard::digest([browser, page])).finalize().into())
}
