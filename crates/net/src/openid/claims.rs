//! What a provider says about a person. [`Claims`] are made only of a token that the provider has signed, or of its own answer
//! about that token's subject, so a console can add none.

use std::time::Duration;

use jsonwebtoken::{Algorithm, DecodingKey, Validation, jwk::Jwk};
use serde_json::Value;
use strongroom_types::{Message, UnixMillis, msg};

use super::Discovery;
use crate::web;

const TOKEN_BYTES_MAX: usize = 16 << 10;
/// Never HMAC: its key is the client's secret, which consoles have.
const ALGORITHMS: [Algorithm; 9] = {
    use Algorithm::{ES256, ES384, EdDSA, PS256, PS384, PS512, RS256, RS384, RS512};
    [RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, EdDSA]
};

#[derive(Debug)]
pub struct Claims(Value);

impl Claims {
    /// The claims of a token that one of these keys has signed.
    pub fn verify_token(token: &str, keys: &[Value]) -> Result<Self, Message> {
        if token.len() > TOKEN_BYTES_MAX {
            return Err(msg!("sso-token-too-long", max = TOKEN_BYTES_MAX));
        }
        // A signed token has three parts, and an encrypted one five.
        if token.split('.').count() == 5 {
            return Err(msg!("sso-token-encrypted"));
        }
        let header = jsonwebtoken::decode_header(token).ok().filter(|header| ALGORITHMS.contains(&header.alg));
        let header = header.ok_or_else(|| msg!("sso-token-unreadable"))?;
        let mut signature_only = Validation::new(header.alg);
        (signature_only.validate_exp, signature_only.validate_aud) = (false, false);
        signature_only.required_spec_claims.clear();
        let is_named = |key: &Value| header.kid.as_deref().zip(key["kid"].as_str()).is_none_or(|(one, own)| one == own);
        let verify = |key: &Value| {
            let key = DecodingKey::from_jwk(&serde_json::from_value::<Jwk>(key.clone()).ok()?).ok()?;
            Some(Self(jsonwebtoken::decode::<Value>(token, &key, &signature_only).ok()?.claims))
        };
        let mut fitting = keys.iter().filter(|key| key["use"] != "enc" && is_named(key));
        fitting.find_map(verify).ok_or_else(|| msg!("sso-token-not-signed"))
    }

    /// What the provider's UserInfo endpoint says about the subject of this ID token.
    pub async fn fetch_user_info(
        &self,
        provider: &Discovery,
        keys: &[Value],
        access_token: &str,
    ) -> Result<Self, Message> {
        let url = provider.userinfo_endpoint.as_deref().filter(|url| provider.has_allowed_url_scheme(url));
        let url = url.ok_or_else(|| msg!("sso-no-userinfo"))?;
        if !(1..=TOKEN_BYTES_MAX).contains(&access_token.len()) {
            return Err(msg!("sso-access-token-invalid", max = TOKEN_BYTES_MAX));
        }
        let failed = |reason: Message| msg!("http-no-response", url, reason);
        let request = http::Request::get(url).header(http::header::AUTHORIZATION, format!("Bearer {access_token}"));
        let answer = web::send_without_redirects(request.body(Vec::new()).map_err(Message::english_prose)?)
            .await
            .map_err(failed)?;
        if answer.status() != http::StatusCode::OK {
            return Err(failed(Message::text(format!("HTTP {}", answer.status().as_u16()))));
        }
        let told = serde_json::from_slice(answer.body())
            .map(Self)
            .or_else(|_| Self::verify_token(String::from_utf8_lossy(answer.body()).trim(), keys))
            .map_err(|_| msg!("sso-userinfo-unreadable"))?;
        // An access token may be anybody's (OpenID Connect Core, 5.3.2).
        if told.claim_as_text("sub").ok() != Some(self.claim_as_text("sub")?) {
            return Err(msg!("sso-userinfo-other-subject"));
        }
        Ok(told)
    }

    /// The account that this claim names: in this ID token, or else at UserInfo.
    pub async fn resolve_account(
        &self,
        claim: &str,
        (provider, keys): (&Discovery, &[Value]),
        access_token: &str,
    ) -> Result<String, Message> {
        if let Ok(account) = self.claim_as_text(claim) {
            return Ok(account);
        }
        let told = self.fetch_user_info(provider, keys, access_token).await;
        let told = told.map_err(|why| msg!("sso-claim-needs-userinfo", claim, why))?;
        told.claim_as_text(claim).map_err(|_| msg!("sso-claim-nowhere", claim))
    }

    pub fn iter(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.0.as_object().into_iter().flatten()
    }

    pub fn claim_as_text(&self, claim: &str) -> Result<String, Message> {
        match &self.0[claim] {
            Value::String(text) if !text.is_empty() => Ok(text.clone()),
            Value::Number(number) if number.is_u64() => Ok(number.to_string()),
            _ => Err(msg!("sso-token-lacks-claim", claim)),
        }
    }

    /// A claim in seconds, which may have a fraction.
    pub fn claim_as_time(&self, claim: &str) -> Result<UnixMillis, Message> {
        let seconds = self.0[claim].as_f64().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
        let unix_ms = seconds.and_then(|seconds| i64::try_from(seconds.as_millis()).ok());
        unix_ms.map(UnixMillis).ok_or_else(|| msg!("sso-token-lacks-claim", claim))
    }

    /// From when the token counts.
    pub fn valid_from(&self) -> Result<UnixMillis, Message> {
        Ok(self.claim_as_time("iat")?.max(self.claim_as_time("nbf").unwrap_or_default()))
    }

    /// The client that a token was issued to: its only audience, or the one that it names as its party.
    #[must_use]
    pub fn authorized_client_id(&self) -> Option<&str> {
        let audiences = self.0["aud"].as_array().map_or_else(|| std::slice::from_ref(&self.0["aud"]), Vec::as_slice);
        match (audiences, &self.0["azp"]) {
            ([only], Value::Null) => only.as_str(),
            (_, party @ Value::String(id)) if audiences.contains(party) => Some(id),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use jsonwebtoken::{EncodingKey, Header};
    use serde_json::json;

    use super::*;

    #[test]
    fn a_token_under_a_shared_secret_or_without_a_signature_is_refused_even_if_the_provider_publishes_that_secret() {
        let key = EncodingKey::from_secret(b"abc").expect("a key");
        let token = jsonwebtoken::encode(&Header::new(Algorithm::HS256), &json!({ "sub": "a" }), &key).expect("signs");
        for token in [&*token, "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhIn0.", ""] {
            let refused = Claims::verify_token(token, &[json!({ "kty": "oct", "k": "YWJj" })]).expect_err(token);
            assert_eq!(refused.id(), Some("sso-token-unreadable"));
        }
    }

    #[test]
    fn a_token_for_several_audiences_is_its_partys_alone() {
        for (claims, client) in [
            (json!({ "aud": "a" }), Some("a")),
            (json!({ "aud": ["a"], "azp": "a" }), Some("a")),
            (json!({ "aud": ["a", "b"], "azp": "b" }), Some("b")),
            (json!({ "aud": ["a", "b"] }), None),
            (json!({ "aud": "a", "azp": "b" }), None),
            (json!({}), None),
        ] {
            assert_eq!(Claims(claims.clone()).authorized_client_id(), client, "{claims}");
        }
    }
}
