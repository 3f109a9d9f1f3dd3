//! What an OpenID provider publishes about itself. Nothing is cached, so a key that it has withdrawn counts no more.

mod claims;
mod flow;

use reqwest::Url;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use strongroom_types::{Cite, Message, Reason, Refusal, msg};

use crate::web;

pub use claims::Claims;
pub use flow::{Prompt, ProviderClient, SignOnRequest, TEST_STATE, Tokens};

/// Its discovery document, as far as a login needs it.
#[derive(Debug, Deserialize)]
pub struct Discovery {
    issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    jwks_uri: String,
    userinfo_endpoint: Option<String>,
    end_session_endpoint: Option<String>,
    // These lists only advise, so one of another shape spoils nothing.
    #[serde(default)]
    token_endpoint_auth_methods_supported: Value,
    #[serde(default)]
    scopes_supported: Value,
    #[serde(default)]
    claims_supported: Value,
}

impl Discovery {
    /// Refuses a document of another issuer, and one that leads from https to plain http.
    pub async fn fetch_and_validate(issuer: &str) -> Result<Self, Refusal> {
        let found: Self =
            fetch_json(&format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'))).await?;
        if found.issuer != issuer {
            return Err(provider_unusable_refusal(msg!(
                "sso-issuer-differs",
                own = Message::quoted(&found.issuer),
                issuer
            )));
        }
        match [&found.authorization_endpoint, &found.token_endpoint, &found.jwks_uri]
            .iter()
            .find(|url| !found.has_allowed_url_scheme(url))
        {
            Some(url) => Err(provider_unusable_refusal(msg!("sso-issuer-invalid", issuer = Message::quoted(url)))),
            None => Ok(found),
        }
    }

    /// Its keys, each as JSON: one of an unknown kind must not spoil the others.
    pub async fn fetch_signing_keys(&self) -> Result<Vec<Value>, Refusal> {
        #[derive(Deserialize)]
        struct Published {
            keys: Vec<Value>,
        }
        fetch_json::<Published>(&self.jwks_uri).await.map(|published| published.keys)
    }

    /// Whether it says that it can give this claim. It may give others too.
    #[must_use]
    pub fn supports_claim(&self, claim: &str) -> bool {
        contains_word(&self.claims_supported, claim) == Some(true)
    }

    /// Where a browser ends its session at the provider.
    #[must_use]
    pub fn logout_address(&self, client_id: &str) -> Option<String> {
        let endpoint = self.end_session_endpoint.as_deref().filter(|url| self.has_allowed_url_scheme(url))?;
        Url::parse_with_params(endpoint, [("client_id", client_id)]).ok().map(String::from)
    }

    /// The claim's own scope (OpenID Connect Core, 5.4), and the usual ones unless the provider lacks them and may refuse them.
    fn scopes_for_claim(&self, claim: &str) -> Vec<&'static str> {
        let own = match claim {
            "sub" => return vec!["openid"],
            "email" => "email",
            "phone_number" => "phone",
            _ => "profile",
        };
        let is_wanted = |scope: &&str| *scope != own && contains_word(&self.scopes_supported, scope) != Some(false);
        ["openid", own].into_iter().chain(["profile", "email"].into_iter().filter(is_wanted)).collect()
    }

    fn has_allowed_url_scheme(&self, url: &str) -> bool {
        Url::parse(url)
            .is_ok_and(|url| url.scheme() == "https" || self.issuer.starts_with(&format!("{}:", url.scheme())))
    }
}

/// The client's secret in the text of its file, if that is one line.
#[must_use]
pub fn parse_client_secret(text: &str) -> Option<&str> {
    Some(text.trim()).filter(|secret| !secret.is_empty() && !secret.contains(char::is_control))
}

/// The refusal while the provider is down or answers nonsense. No client tries it again by itself.
#[must_use]
pub fn provider_unusable_refusal(why: Message) -> Refusal {
    Refusal::new(Reason::WrongState, Cite::NONE, msg!("sso-provider-unusable", why), msg!("hint-use-passkey-meanwhile"))
}

async fn fetch_json<T: DeserializeOwned>(url: &str) -> Result<T, Refusal> {
    let failed = |reason: Message| provider_unusable_refusal(msg!("http-no-response", url, reason));
    let body = web::fetch_body(url).await.map_err(failed)?;
    serde_json::from_slice(&body).map_err(|error| failed(Message::english_prose(error)))
}

/// Whether a list has this word. None if there is no list.
fn contains_word(list: &Value, word: &str) -> Option<bool> {
    list.as_array().map(|words| words.iter().any(|one| one == word))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::json;

    use super::*;
    use crate::web::{Reply, WebRequest};

    fn discovery_document(issuer: &str, mut more: Value) -> Discovery {
        for name in ["issuer", "authorization_endpoint", "token_endpoint", "jwks_uri"] {
            more[name] = issuer.into();
        }
        serde_json::from_value(more).unwrap()
    }

    #[test]
    fn a_claims_own_scope_is_asked_for_and_no_other_that_the_provider_lacks() {
        for (supported, claim, scopes) in [
            (json!(null), "sub", "openid"),
            (json!("no list"), "uid", "openid profile email"),
            (json!(["openid"]), "preferred_username", "openid profile"),
            (json!(["openid", "profile", "phone"]), "phone_number", "openid phone profile"),
        ] {
            let provider = discovery_document("https://sso.example", json!({ "scopes_supported": supported }));
            assert_eq!(provider.scopes_for_claim(claim).join(" "), scopes);
        }
    }

    #[test]
    fn a_logout_leads_only_to_https() {
        let at = |url| {
            discovery_document("https://sso.example", json!({ "end_session_endpoint": url })).logout_address("a&b")
        };
        assert_eq!(at("https://sso.example/end?p=1").unwrap(), "https://sso.example/end?p=1&client_id=a%26b");
        assert_eq!((at("http://sso.example/end"), at("javascript:1")), (None, None));
    }

    #[tokio::test]
    async fn the_secret_goes_in_the_form_if_the_header_is_refused_and_odd_answers_are_read() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let ways = json!({ "token_endpoint_auth_methods_supported": ["client_secret_basic", "client_secret_post"] });
        let provider = discovery_document(&format!("http://{}", listener.local_addr().unwrap()), ways);
        let answer = |asked: WebRequest<'_>| {
            let body = match asked {
                WebRequest::Post(_, form) if String::from_utf8_lossy(form).contains("client_secret=right") => {
                    r#"{"id_token": "i", "access_token": "a", "expires_in": "3600", "scope": ["openid"]}"#
                }
                WebRequest::Post(..) | WebRequest::Get(_) => r#"{"error": "invalid_client"}"#,
            };
            Reply { status: 200, content_type: "application/json".to_owned(), body: body.into() }
        };
        tokio::spawn(web::serve(listener, Arc::new(answer)));
        let redirect = "https://console.example/login/sso";
        let flow = ProviderClient { provider: &provider, client_id: "c", secret: "right", redirect, verifier: [0; 32] };
        assert_eq!(flow.redeem_code("code").await.unwrap().id_token(), "i");
        let refused = ProviderClient { secret: "wrong", ..flow }.redeem_code("code").await.unwrap_err();
        assert!(refused.message.render_english().contains("client id and secret"));
    }
}
