//! The authorization-code flow of OpenID Connect, with PKCE. A console and `sso test` both ask this way, so that the test
//! meets what a login will meet.

use std::time::Duration;

use oauth2::basic::{
    BasicErrorResponse, BasicRevocationErrorResponse, BasicTokenIntrospectionResponse, BasicTokenType,
};
use oauth2::{
    AccessToken, AuthType, AuthUrl, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointNotSet, EndpointSet,
    PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RefreshToken, RequestTokenError, Scope, StandardRevocableToken,
    TokenResponse, TokenUrl,
};
use strongroom_types::{Message, Refusal, msg};

use super::{Discovery, provider_unusable_refusal};
use crate::web;

/// The `state` of `sso test` begins so. A console leaves the code that comes with it unspent.
pub const TEST_STATE: &str = "test.";

/// The consoles as a client of the provider.
#[derive(Clone, Copy)]
pub struct ProviderClient<'a> {
    pub provider: &'a Discovery,
    pub client_id: &'a str,
    pub secret: &'a str,
    /// Where the provider sends the browser back to.
    pub redirect: &'a str,
    /// The secret of PKCE, which ties a code to whoever asked for it.
    pub verifier: [u8; 32],
}

/// What one sign-on asks of the provider.
#[derive(Clone, Copy, Debug)]
pub struct SignOnRequest<'a> {
    pub state: &'a str,
    pub nonce: &'a str,
    /// The claim that names an account.
    pub claim: &'a str,
    /// A session at the provider counts so long after its password.
    pub idle_minutes: u64,
    pub prompt: Prompt,
}

/// Whether the provider asks who is there.
#[derive(Clone, Copy, Debug)]
pub enum Prompt {
    /// Only if the browser has no session that counts.
    IfNeeded,
    Always,
    /// Without a session that counts, it answers with an error.
    Never,
}

/// Only what a login needs is read, so that an oddly written `expires_in` or `scope` locks nobody out.
#[derive(Debug, serde::Deserialize, serde::Serialize)]
pub struct Tokens {
    id_token: AccessToken,
    access_token: AccessToken,
}

type Client<Endpoint> = oauth2::Client<
    BasicErrorResponse,
    Tokens,
    BasicTokenIntrospectionResponse,
    StandardRevocableToken,
    BasicRevocationErrorResponse,
    Endpoint,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    Endpoint,
>;

impl ProviderClient<'_> {
    /// Where the browser goes to sign on.
    pub fn authorization_url(&self, question: SignOnRequest<'_>) -> Result<String, Refusal> {
        let client = self.build_oauth_client()?;
        let asked = client
            .authorize_url(|| CsrfToken::new(question.state.to_owned()))
            .set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&self.pkce_verifier()))
            .add_scopes(
                self.provider.scopes_for_claim(question.claim).into_iter().map(|scope| Scope::new(scope.to_owned())),
            )
            .add_extra_param("max_age", question.idle_minutes.saturating_mul(60).to_string())
            .add_extra_param("nonce", question.nonce);
        let asked = match question.prompt {
            Prompt::IfNeeded => asked,
            Prompt::Always => asked.add_extra_param("prompt", "login"),
            Prompt::Never => asked.add_extra_param("prompt", "none"),
        };
        Ok(asked.url().0.into())
    }

    /// Exchanges a code. A provider does not publish in which of its ways this client must show its secret, so each is tried.
    pub async fn redeem_code(&self, code: &str) -> Result<Tokens, Refusal> {
        let send = |request| async { web::send_without_redirects(request).await.map_err(Message::into_error) };
        for way in self.auth_methods_to_try() {
            let client = self.build_oauth_client()?.set_auth_type(way);
            let exchange = client.exchange_code(AuthorizationCode::new(code.to_owned()));
            let error = match Box::pin(exchange.set_pkce_verifier(self.pkce_verifier()).request_async(&send)).await {
                Ok(tokens) => return Ok(tokens),
                Err(RequestTokenError::ServerResponse(said)) => said,
                // Some providers answer an error with the status 200.
                Err(RequestTokenError::Parse(error, body)) => serde_json::from_slice::<BasicErrorResponse>(&body)
                    .map_err(|_| {
                        provider_unusable_refusal(msg!("sso-tokens-unreadable", error = Message::english_prose(error)))
                    })?,
                Err(other) => return Err(provider_unusable_refusal(Message::from_error(&other))),
            };
            if !["invalid_client", "unauthorized_client"].contains(&error.error().as_ref()) {
                return Err(provider_unusable_refusal(msg!("sso-provider-refused", code = error.error().to_string())));
            }
        }
        Err(provider_unusable_refusal(msg!("sso-secret-refused")))
    }

    fn auth_methods_to_try(&self) -> Vec<AuthType> {
        let offers =
            |way| super::contains_word(&self.provider.token_endpoint_auth_methods_supported, way) == Some(true);
        match (offers("client_secret_basic"), offers("client_secret_post")) {
            (_, false) => vec![AuthType::BasicAuth],
            (true, true) => vec![AuthType::BasicAuth, AuthType::RequestBody],
            (false, true) => vec![AuthType::RequestBody, AuthType::BasicAuth],
        }
    }

    fn build_oauth_client(&self) -> Result<Client<EndpointSet>, Refusal> {
        let invalid = |error| provider_unusable_refusal(Message::english_prose(error));
        Ok(Client::<EndpointNotSet>::new(ClientId::new(self.client_id.to_owned()))
            .set_client_secret(ClientSecret::new(self.secret.to_owned()))
            .set_auth_uri(AuthUrl::new(self.provider.authorization_endpoint.clone()).map_err(invalid)?)
            .set_token_uri(TokenUrl::new(self.provider.token_endpoint.clone()).map_err(invalid)?)
            .set_redirect_uri(RedirectUrl::new(self.redirect.to_owned()).map_err(invalid)?))
    }

    fn pkce_verifier(&self) -> PkceCodeVerifier {
        PkceCodeVerifier::new(hex::encode(self.verifier))
    }
}

impl Tokens {
    #[must_use]
    pub fn id_token(&self) -> &str {
        self.id_token.secret()
    }

    #[must_use]
    pub fn access_token(&self) -> &str {
        self.access_token.secret()
    }
}

impl TokenResponse for Tokens {
    type TokenType = BasicTokenType;

    fn access_token(&self) -> &AccessToken {
        &self.access_token
    }

    fn token_type(&self) -> &BasicTokenType {
        &BasicTokenType::Bearer
    }

    fn expires_in(&self) -> Option<Duration> {
        None
    }

    fn refresh_token(&self) -> Option<&RefreshToken> {
        None
    }

    fn scopes(&self) -> Option<&Vec<Scope>> {
        None
    }
}
