//! Who is there, by the cookie of a login. The cluster is asked at every request, so a person whose access ends is out at once.

use std::sync::LazyLock;
use std::time::Duration;

use hex::FromHex as _;
use http::{Method, StatusCode};
use sha2::{Digest as _, Sha256};
use strongroom_client::{Client, LoginToken};
use strongroom_profile::act::Act;
use strongroom_proto::identity::WhoAmIRequest;
use strongroom_types::UnixMillis;

use crate::page_request::PageRequest;
use crate::reply::{self, Reply, Stop};
use crate::session::{self, Me, Sender};
use crate::{guard, url};

/// The cookie that ties a login page to the browser that opened it.
pub(crate) const BROWSER: &str = "login";

static SECRET: LazyLock<String> = LazyLock::new(guard::random_token);

/// This browser's cookie [`BROWSER`], which is set if it has none.
pub(crate) fn ensure_browser_cookie(v: &PageRequest) -> String {
    let mut browser = v.cookie(BROWSER).to_owned();
    if browser.is_empty() {
        browser = guard::random_token();
        v.set_cookie(BROWSER, &browser);
    }
    browser
}

/// The token of the login that one page opens. Nothing is stored for it, and nobody can work it out who has read the page,
/// the cookie or the signed form. It is given out only for the very signature or ID token that opened the login.
pub(crate) fn derive_login_token(browser: &str, page: &str) -> LoginToken {
    LoginToken::new(derive_process_secret([browser, page]))
}

/// A secret that only this process can make again.
pub(crate) fn derive_process_secret<const N: usize>(texts: [&str; N]) -> [u8; 32] {
    Sha256::new().chain_update(&*SECRET).chain_update(guard::short_hex_digest(texts)).finalize().into()
}

/// Makes the visit that of the person whom its cookie names, or stops with the way to the login.
pub(crate) async fn authenticate_request(v: &mut PageRequest) -> Result<(), Stop> {
    let token = v.login_token_from_cookie();
    let client = token.as_ref().map(|token| v.client.for_login(token)).or_else(|| v.trial_client());
    let Some(client) = client else { return Err(login_required_error(v)) };
    let told = match client.ask(WhoAmIRequest {}).await {
        Err(error) if session::is_refused_by_policy(&error) => return Err(login_required_error(v)),
        told => told?,
    };
    let idle_timeout = v.console.sessions.update_idle_timeout(told.idle_minutes);
    let sender = if v.has_param("unattended") { Sender::Page } else { Sender::Person };
    if !token.map_or(told.trial, |token| v.console.sessions.refresh_login_if_open(&token, sender)) {
        return Err(login_required_error(v));
    }
    v.known = v.console.sessions.load_directory(&client).await?;
    v.client = client.with_incomplete_answer_log(Default::default());
    let person = told.person.unwrap_or_default();
    v.me = Me {
        name: person.principal_id,
        roles: person.roles.iter().filter_map(|role| role.parse().ok()).collect(),
        unit: person.unit_id,
        agency: told.agency,
        regulation: None,
        now: UnixMillis(told.now_unix_ms),
        is_trial: told.trial,
        idle_timeout,
        until: told.until_unix_ms.map(UnixMillis),
        node: told.node,
        rp_id: told.rp_id,
        credential_ids: told.credential_ids,
    };
    if v.has_role_for_act(Act::ProfileShow) && !told.profile.is_empty() {
        v.me.regulation = Box::pin(v.console.sessions.load_regulation(&client, &told.profile)).await;
    }
    Ok(())
}

impl PageRequest {
    /// From the next request on, the browser is the person's whose login the cluster has just opened.
    pub(crate) fn begin_login(&self, token: &LoginToken) {
        self.console.sessions.refresh_login_if_open(token, Sender::Person);
        self.set_cookie(guard::SESSION, &hex::encode(token.as_bytes()));
    }

    /// From the next request on, the browser has this identity of a trial. Anybody may take one, so the cookie proves nothing.
    pub(crate) fn begin_trial_login(&self, identity: &str) {
        self.set_cookie(guard::SESSION, &format!("trial.{}.{}", hex::encode(identity), guard::random_token()));
    }

    /// Ends the login here at once, and in the cluster as soon as that answers.
    pub(crate) async fn end_login(&self) {
        self.console.viewings.end_views_of_login(self.cookie(guard::SESSION)).await;
        self.clear_session_cookie();
        if let Some(token) = self.login_token_from_cookie() {
            self.console.sessions.end_login_here_and_in_cluster(&self.console.client, &token).await;
        }
    }

    /// How long the login lasts if the person does nothing more. That of a trial's identity never runs down.
    pub(crate) fn idle_time_left(&self) -> Duration {
        self.login_token_from_cookie().map_or(self.me.idle_timeout, |token| self.console.sessions.time_left(&token))
    }

    /// How long the login lasts at most.
    pub(crate) fn login_lifetime_left(&self) -> Option<Duration> {
        let left_ms = self.me.until?.0.saturating_sub(self.now().0);
        Some(Duration::from_millis(u64::try_from(left_ms).unwrap_or(0)))
    }

    fn clear_session_cookie(&self) {
        self.set_cookie(guard::SESSION, "");
        if self.console.sso_secret.is_some() {
            self.set_cookie(guard::AGAIN, "yes");
        }
    }

    /// The token of a login; none for an identity of a trial.
    pub(crate) fn login_token_from_cookie(&self) -> Option<LoginToken> {
        <[u8; 32]>::from_hex(self.cookie(guard::SESSION)).ok().map(LoginToken::new)
    }

    fn trial_client(&self) -> Option<Client> {
        let (identity, _) = self.cookie(guard::SESSION).strip_prefix("trial.")?.split_once('.')?;
        self.console.trial_clients.get(str::from_utf8(&hex::decode(identity).ok()?).ok()?).cloned()
    }
}

/// Nobody is logged in. What a form held is in it again after the login.
fn login_required_error(v: &PageRequest) -> Stop {
    if v.request.method == Method::PUT {
        let words = v.translate("login-ended");
        return Stop::Shown(reply::plain_text(StatusCode::UNAUTHORIZED, words.to_owned()).into());
    }
    // The cookie of an ended login would be refused, with a record, at every further request.
    if !v.cookie(guard::SESSION).is_empty() {
        v.clear_session_cookie();
    }
    let next = Some(v.address_with_form_values()).filter(|next| next != "/").unwrap_or_default();
    Stop::Shown(Reply::redirect(&url::with_query("/login", &[("next", &next)])))
}
