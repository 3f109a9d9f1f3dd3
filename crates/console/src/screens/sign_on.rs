//! 统一身份认证: the way to the agency's OpenID provider and back. The console only carries the tokens; a node verifies them.
//!
//! Browsers send none of our cookies on the way back from the provider. So that request gets a form, which the page sends at once.

use maud::html;
use strongroom_client::LoginToken;
use strongroom_net::openid::{self, Discovery, Prompt, ProviderClient, SignOnRequest};
use strongroom_proto::identity::{OpenSsoLoginRequest, Provider, ShowConsolesRequest};
use strongroom_types::msg;
use strongroom_types::signed_decision::login_nonce;

use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::reply::{Answer, Page, Reply, Stop};
use crate::{guard, login, url};

routes! {
    Public "/login/sso" [] handle_provider_callback;
}

/// The cookie with the address that the login leads to. The provider must not see it.
const NEXT: &str = "next";
const NEXT_BYTES_MAX: usize = 1500;

/// The admitted provider, as this console reaches it.
struct Reached<'a> {
    terms: Provider,
    found: Discovery,
    secret: &'a str,
    redirect: String,
    idle_minutes: u64,
}

async fn handle_provider_callback(v: &PageRequest) -> Answer {
    v.lock_notes().back = Some("/login".to_owned());
    if v.is_submitted() {
        return Box::pin(redeem_code_and_log_in(v)).await;
    }
    if v.param("state").starts_with(openid::TEST_STATE) {
        return Page::new(v.translate("login-sign-on-test"))
            .into_answer(html! { p.box { (v.translate("login-sign-on-test-help")) } });
    }
    if v.has_param("leave") {
        return Box::pin(redirect_to_provider_logout(v)).await;
    }
    if v.has_param("error") {
        // Anybody can write such a link, so only a code is shown.
        let code: String =
            v.param("error").chars().filter(|it| it.is_ascii_lowercase() || *it == '_').take(40).collect();
        return Err(openid::provider_unusable_refusal(msg!("sso-provider-refused", code)).into());
    }
    if !v.has_param("code") {
        return Box::pin(redirect_to_provider(v)).await;
    }
    Page::new(v.translate("login-log-in")).into_answer(html! {
        form.box method="post" action=(v.path()) data-send {
            (v.form_key_input_html())
            @for name in ["code", "state"] { input type="hidden" name=(name) value=(v.param(name)); }
            button.btn.go { (v.translate("login-go-on")) }
        }
    })
}

async fn redirect_to_provider(v: &PageRequest) -> Answer {
    let provider = Reached::discover_provider(v).await?;
    // The form key of the way back is made without this cookie.
    if !v.cookie(guard::SESSION).is_empty() {
        v.end_login().await;
    }
    let browser = login::ensure_browser_cookie(v);
    let page = guard::random_token();
    let digest = login::derive_login_token(&browser, &page).digest();
    // Otherwise the next person at this computer would come back as the last one.
    let was_used = [guard::AGAIN, guard::SESSION].iter().any(|name| !v.cookie(name).is_empty());
    let address = provider.build_oidc_client(&browser, &page).authorization_url(SignOnRequest {
        state: &page,
        nonce: &login_nonce(v.client.cluster(), &v.console.site.origin, &digest),
        claim: &provider.terms.claim,
        idle_minutes: provider.idle_minutes,
        prompt: if was_used || provider.terms.without_auth_time { Prompt::Always } else { Prompt::IfNeeded },
    })?;
    v.set_cookie(NEXT, &hex::encode(Some(v.param("next")).filter(|next| next.len() <= NEXT_BYTES_MAX).unwrap_or("/")));
    Ok(external_redirect(&address))
}

/// A code that another browser asked for fits neither this one's verifier nor its nonce.
async fn redeem_code_and_log_in(v: &PageRequest) -> Answer {
    let provider = Reached::discover_provider(v).await?;
    let browser = login::ensure_browser_cookie(v);
    let page = v.param("state");
    // The provider has a session in this browser now, whatever becomes of the login.
    v.set_cookie(guard::AGAIN, "yes");
    if provider.found.logout_address(&provider.terms.client_id).is_some() {
        v.set_cookie(guard::LEAVE, "yes");
    }
    let tokens = provider.build_oidc_client(&browser, page).redeem_code(v.param("code")).await?;
    let token: LoginToken = login::derive_login_token(&browser, page);
    let request = OpenSsoLoginRequest {
        token_sha256: token.digest().into(),
        origin: v.console.site.origin.clone(),
        id_token: tokens.id_token().to_owned(),
        // Every ID token has `sub`, so no node needs to see the access token for it.
        access_token: if provider.terms.claim == "sub" { String::new() } else { tokens.access_token().to_owned() },
        ..Default::default()
    };
    v.call_cluster(request).await?;
    v.begin_login(&token);
    let next = hex::decode(v.cookie(NEXT)).ok().and_then(|next| String::from_utf8(next).ok());
    v.set_cookie(NEXT, "");
    Ok(Reply::redirect(url::local_address_or_home(&next.unwrap_or_default())))
}

/// Leads to the provider's own logout. That ends the person's other applications too, so it is offered and not forced.
async fn redirect_to_provider_logout(v: &PageRequest) -> Answer {
    let provider = Reached::discover_provider(v).await?;
    v.set_cookie(guard::LEAVE, "");
    let address = provider.found.logout_address(&provider.terms.client_id);
    Ok(external_redirect(&address.ok_or_else(|| openid::provider_unusable_refusal(msg!("sso-no-logout")))?))
}

fn external_redirect(address: &str) -> Reply {
    Reply::raw(http::StatusCode::SEE_OTHER, &[(http::header::LOCATION, address)], axum::body::Body::empty())
}

impl<'a> Reached<'a> {
    async fn discover_provider(v: &'a PageRequest) -> Result<Self, Stop> {
        let shown = v.call_cluster(ShowConsolesRequest {}).await?;
        let Some((terms, secret)) = shown.provider.zip(v.console.sso_secret.as_deref()) else {
            return Err(v.invalid_input_error(v.translate("login-no-sign-on")));
        };
        let found = Discovery::fetch_and_validate(&terms.issuer).await?;
        let redirect = format!("{}{}", v.console.site.origin, v.path());
        Ok(Self { terms, found, secret, redirect, idle_minutes: shown.idle_minutes })
    }

    fn build_oidc_client(&self, browser: &str, page: &str) -> ProviderClient<'_> {
        ProviderClient {
            provider: &self.found,
            client_id: &self.terms.client_id,
            secret: self.secret,
            redirect: &self.redirect,
            verifier: login::derive_process_secret(["verifier", browser, page]),
        }
    }
}
