//! `strongroom sso test`: signs on as a console would, and judges the answer as the cluster would. It changes nothing, and
//! prints no token.

use std::io::{BufRead as _, Read as _};
use std::path::PathBuf;
use std::time::Duration;

use reqwest::Url;
use serde_json::{Value, json};
use strongroom_client::{Client, Failure};
use strongroom_custody::organisation::sign_on;
use strongroom_i18n::{columns, fields, text_file};
use strongroom_net::openid::{self, Claims, Discovery, Prompt, ProviderClient, SignOnRequest, Tokens};
use strongroom_proto::identity::{ShowConsolesRequest, WhoAmIRequest};
use strongroom_terminal::clock;
use strongroom_terminal::session::Globals;
use strongroom_types::{Message, Refusal, msg};

const ADDRESS_BYTES_MAX: u64 = 16 << 10;

#[derive(Debug, clap::Args)]
pub(crate) struct Trial {
    #[command(flatten)]
    terms: super::Terms,
    #[arg(long, env = "STRONGROOM_SSO_SECRET_FILE", value_name = "FILE")]
    secret: PathBuf,
    #[arg(long, value_name = "URL")]
    redirect: Option<String>,
}

/// A test that is under way.
struct Run<'a> {
    globals: &'a Globals,
    terms: &'a super::Terms,
    flow: ProviderClient<'a>,
    keys: Vec<Value>,
    idle_minutes: u64,
}

struct SignOn {
    tokens: Tokens,
    claims: Claims,
    nonce: String,
}

#[derive(Default)]
struct Report {
    claims: Vec<Claim>,
    account: Option<String>,
    /// What would refuse a login.
    problems: Vec<Message>,
    /// What the two signers should know.
    notes: Vec<Message>,
}

#[derive(serde::Serialize)]
struct Claim {
    source: &'static str,
    name: String,
    value: Value,
}

impl Trial {
    pub(super) async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let secret = text_file::read(&self.secret).map_err(Failure::file_error_mapper("read", &self.secret))?;
        let secret = openid::parse_client_secret(&secret);
        let secret = secret.ok_or_else(|| Failure::usage(msg!("console-sso-secret-invalid", path = self.secret)))?;
        let is_trial = client.ask(WhoAmIRequest {}).await?.trial;
        sign_on::check_issuer_url(&self.terms.issuer, is_trial)?;
        let shown = client.ask(ShowConsolesRequest {}).await?;
        let redirect = self.redirect.or_else(|| super::redirect_uris(&shown).into_iter().next());
        let redirect = redirect.ok_or_else(|| Failure::usage(msg!("sso-test-needs-redirect")))?;
        let provider = Discovery::fetch_and_validate(&self.terms.issuer).await.map_err(failure_from_refusal)?;
        let keys = provider.fetch_signing_keys().await.map_err(failure_from_refusal)?;
        let client_id = &self.terms.client_id;
        let flow =
            ProviderClient { provider: &provider, client_id, secret, redirect: &redirect, verifier: rand::random() };
        let run = Run { globals, terms: &self.terms, flow, keys, idle_minutes: shown.idle_minutes };
        Box::pin(run.run_sign_on_tests()).await?.print(globals)
    }
}

impl Run<'_> {
    async fn run_sign_on_tests(&self) -> Result<Report, Failure> {
        self.globals.output().warn(msg!("sso-test-open-first", redirect = self.flow.redirect));
        let first = self.sign_on(Prompt::Always).await?;
        let mut report = Report { problems: self.find_claim_problems(&first), ..Report::default() };
        self.add_claims_to_report(&first, &mut report).await;
        if report.problems.is_empty() {
            self.globals.output().warn(msg!("sso-test-open-second"));
            let second = self.sign_on(Prompt::Always).await?;
            report.problems = self.find_claim_problems(&second);
            if self.terms.without_auth_time {
                report.notes.push(msg!("sso-test-asking-unproven"));
            } else if second.claims.claim_as_time("auth_time").ok() <= first.claims.claim_as_time("auth_time").ok() {
                report.problems.push(msg!("sso-test-did-not-ask"));
            } else if report.problems.is_empty() {
                self.test_silent_sign_on_auth_time(&second, &mut report).await;
            }
        }
        if self.flow.provider.logout_address(self.flow.client_id).is_none() {
            report.notes.push(msg!("sso-no-logout"));
        }
        Ok(report)
    }

    /// A provider that writes the present as `auth_time` passes the first two rounds without asking anybody. In a round
    /// in which it may not ask, only such a provider advances the time.
    async fn test_silent_sign_on_auth_time(&self, before: &SignOn, report: &mut Report) {
        // The claim has whole seconds.
        tokio::time::sleep(Duration::from_secs(1)).await;
        self.globals.output().warn(msg!("sso-test-open-third"));
        // An honest provider may refuse this round too, so a failure must not cost the report.
        match self.sign_on(Prompt::Never).await.ok().and_then(|unasked| unasked.claims.claim_as_time("auth_time").ok())
        {
            Some(time) if Some(time) == before.claims.claim_as_time("auth_time").ok() => {}
            Some(_) => report.problems.push(msg!("sso-test-auth-time-untrue")),
            None => report.notes.push(msg!("sso-test-auth-time-unproven")),
        }
    }

    /// The browser may be on another machine, so the person carries both addresses.
    async fn sign_on(&self, prompt: Prompt) -> Result<SignOn, Failure> {
        let random = || hex::encode(rand::random::<[u8; 32]>());
        let state = format!("{}{}", openid::TEST_STATE, random());
        let nonce = random();
        let flow = ProviderClient { verifier: rand::random(), ..self.flow };
        let claim = &self.terms.claim;
        let question = SignOnRequest { state: &state, nonce: &nonce, claim, idle_minutes: self.idle_minutes, prompt };
        let address = flow.authorization_url(question).map_err(failure_from_refusal)?;
        self.globals.output().print_page_to_stderr(|page| {
            page.write_line(address);
            page.write_message(msg!("sso-test-paste"));
        });
        let tokens = flow
            .redeem_code(&parse_authorization_code(&read_pasted_address()?, &state)?)
            .await
            .map_err(failure_from_refusal)?;
        let claims = Claims::verify_token(tokens.id_token(), &self.keys)
            .map_err(|why| failure_from_refusal(sign_on::token_refusal(why)))?;
        Ok(SignOn { tokens, claims, nonce })
    }

    fn find_claim_problems(&self, SignOn { claims, nonce, .. }: &SignOn) -> Vec<Message> {
        let is = |claim: &str, found: Option<&str>, wanted: &str| match found {
            Some(found) if found == wanted => Ok(()),
            Some(_) | None => Err(msg!("sso-test-claim-differs", claim, wanted = Message::quoted(wanted))),
        };
        let life = || sign_on::check_token_lifetime(claims.valid_from()?..claims.claim_as_time("exp")?, clock::now());
        let session = || {
            let asked_at = claims.claim_as_time("auth_time").map_err(|_| msg!("sso-auth-time-missing"))?;
            let session = asked_at..claims.valid_from()?;
            sign_on::check_session_age(&session, self.idle_minutes)?;
            sign_on::check_session_not_reused(&session, None)
        };
        let checks = [
            is("iss", claims.claim_as_text("iss").ok().as_deref(), &self.terms.issuer),
            is("aud", claims.authorized_client_id(), &self.terms.client_id),
            is("nonce", claims.claim_as_text("nonce").ok().as_deref(), nonce),
            life(),
            if self.terms.without_auth_time { Ok(()) } else { session() },
        ];
        checks.into_iter().filter_map(Result::err).collect()
    }

    async fn add_claims_to_report(&self, SignOn { claims, tokens, .. }: &SignOn, report: &mut Report) {
        let provider = self.flow.provider;
        let claim = self.terms.claim.as_str();
        report.add_claims("id_token", claims);
        match claims.fetch_user_info(provider, &self.keys, tokens.access_token()).await {
            Ok(told) => report.add_claims("userinfo", &told),
            Err(why) => report.notes.push(why),
        }
        match claims.resolve_account(claim, (provider, &self.keys), tokens.access_token()).await {
            Ok(account) => report.account = Some(account),
            Err(why) => report.problems.push(why),
        }
        if report.account.is_some() && claims.claim_as_text(claim).is_err() {
            report.notes.push(msg!("sso-test-claim-from-userinfo", claim));
        }
        if report.account.is_some() && claim != "sub" {
            report.notes.push(msg!("sso-test-claim-may-change", claim));
        }
    }
}

impl Report {
    fn add_claims(&mut self, source: &'static str, claims: &Claims) {
        self.claims.extend(claims.iter().map(|(name, value)| Claim {
            source,
            name: name.clone(),
            value: value.clone(),
        }));
    }

    fn print(&self, globals: &Globals) -> Result<(), Failure> {
        let english = |messages: &[Message]| messages.iter().map(Message::render_english).collect::<Vec<_>>();
        let problems = english(&self.problems);
        let notes = english(&self.notes);
        let json = json!({ "claims": self.claims, "account": self.account, "problems": problems, "notes": notes });
        globals.output().print_json_or_text(&json, |page| {
            let columns =
                columns![it: Claim; source: it.source.to_owned(), field: it.name, value: it.value.to_string()];
            page.write_table(&self.claims, &columns);
            page.write_line("");
            page.write_fields(fields![account: self.account.clone().unwrap_or_default()]);
            self.notes.iter().for_each(|note| page.write_message(msg!("sso-test-note", note)));
            self.problems.iter().for_each(|problem| page.write_message(msg!("sso-test-problem", problem)));
            if self.problems.is_empty() {
                page.write_message(msg!("sso-test-passed"));
            }
        })?;
        if self.problems.is_empty() {
            return Ok(());
        }
        Err(Failure::failed(msg!("sso-test-failed")).or_hint(msg!("hint-mend-provider")))
    }
}

fn read_pasted_address() -> Result<String, Failure> {
    let mut line = String::new();
    match std::io::stdin().lock().take(ADDRESS_BYTES_MAX).read_line(&mut line) {
        Ok(bytes) if (bytes as u64) < ADDRESS_BYTES_MAX => Ok(line),
        Ok(_) | Err(_) => Err(Failure::failed(msg!("sso-test-address-invalid"))),
    }
}

fn parse_authorization_code(address: &str, state: &str) -> Result<String, Failure> {
    let invalid = || Failure::failed(msg!("sso-test-address-invalid"));
    let address = Url::parse(address.trim()).map_err(|_| invalid())?;
    let value = |name: &str| address.query_pairs().find(|(own, _)| own == name).map(|(_, value)| value.into_owned());
    if let Some(error) = value("error") {
        let code =
            Message::quoted([error].into_iter().chain(value("error_description")).collect::<Vec<_>>().join(": "));
        return Err(failure_from_refusal(openid::provider_unusable_refusal(msg!("sso-provider-refused", code))));
    }
    match value("code") {
        Some(code) if value("state").as_deref() == Some(state) => Ok(code),
        _ => Err(invalid()),
    }
}

/// A refusal's own remedy is for somebody at the login page.
fn failure_from_refusal(refusal: Refusal) -> Failure {
    Failure::failed(refusal.message).or_hint(msg!("hint-mend-provider"))
}
