//! Posts events to a webhook, in order, signed as Standard Webhooks has it.
//!
//! The cursor is stored only after the receiver has accepted an event. So none is lost, and one comes twice only after a
//! crash or a lost answer, then with the same `webhook-id`.

use std::path::PathBuf;
use std::time::Duration;

use aws_lc_rs::hmac;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use clap::Args;
use reqwest::Url;
use strongroom_client::{Client, ClientError, Failure};
use strongroom_i18n::{json, text_file};
use strongroom_net::web;
use strongroom_proto::event::Event;
use strongroom_terminal::output::Output;
use strongroom_types::{Message, msg};

use super::{answer, feed::Place, trust::Trusted};

const TIMEOUT: Duration = Duration::from_secs(30);
const SECRET_BYTES_MIN: usize = 24;

#[derive(Debug, Args)]
pub(crate) struct Forward {
    #[arg(long, value_name = "URL")]
    to: Url,
    #[arg(long, value_name = "FILE")]
    secret: PathBuf,
    #[command(flatten)]
    trusted: Trusted,
    #[arg(long, value_name = "CODE", allow_negative_numbers = true)]
    success_code: Option<i64>,
    #[command(flatten)]
    place: Place,
}

impl Forward {
    pub(super) async fn run(self, output: Output, client: &Client) -> Result<(), Failure> {
        if !["http", "https"].contains(&self.to.scheme()) {
            return Err(Failure::usage(msg!("http-url-invalid", url = self.to.scheme())));
        }
        if self.trusted.has_ca_or_fingerprint() && self.to.scheme() == "http" {
            return Err(Failure::usage(msg!("webhook-trust-without-tls")));
        }
        let key = self.read_hmac_key()?;
        let trust = self.trusted.load_trust()?;
        let mut feed = self.place.lock_cursor_and_open_feed(false)?;
        let unbuilt = |error: &dyn std::fmt::Display| Failure::failed(Message::english_prose(error));
        let http = web::client_builder_for_url(&self.to).await.map_err(|error| unbuilt(&error))?;
        let http = http.use_preconfigured_tls(trust.client_config(None).map_err(ClientError::from)?);
        let http = http.timeout(TIMEOUT).build().map_err(|error| unbuilt(&error))?;
        while let Some(page) = feed.await_next_events(output, client).await? {
            for event in &page.events {
                let post = async || {
                    self.post_signed_event(output, &http, &key, event)
                        .await
                        .map_err(|why| trust.take_certificate_refusal().unwrap_or(why))
                };
                feed.send_until_accepted(output, event, post).await?;
                feed.store_cursor(&event.cursor)?;
            }
            feed.store_cursor(&page.cursor)?;
        }
        Ok(())
    }

    async fn post_signed_event(
        &self,
        output: Output,
        http: &reqwest::Client,
        key: &hmac::Key,
        event: &Event,
    ) -> Result<(), Message> {
        let body = json::message_to_json(event).to_string();
        let seconds = strongroom_terminal::clock::now().0 / 1000;
        let request = http
            .post(self.to.clone())
            .header("content-type", "application/json")
            .header("webhook-id", &event.cursor)
            .header("webhook-timestamp", seconds)
            .header("webhook-signature", webhook_signature(key, &event.cursor, seconds, &body));
        match request.body(body).send().await {
            Ok(answer) => answer::require_accepted(output, answer, self.success_code).await,
            Err(error) => Err(Message::from_error(&error.without_url())),
        }
    }

    fn read_hmac_key(&self) -> Result<hmac::Key, Failure> {
        let text = text_file::read(&self.secret).map_err(Failure::file_error_mapper("read", &self.secret))?;
        let secret = STANDARD
            .decode(text.trim().trim_start_matches("whsec_"))
            .ok()
            .filter(|bytes| bytes.len() >= SECRET_BYTES_MIN);
        let invalid =
            || Failure::usage(msg!("webhook-secret-invalid", path = self.secret.display(), min = SECRET_BYTES_MIN));
        Ok(hmac::Key::new(hmac::HMAC_SHA256, &secret.ok_or_else(invalid)?))
    }
}

fn webhook_signature(key: &hmac::Key, id: &str, seconds: i64, body: &str) -> String {
    format!("v1,{}", STANDARD.encode(hmac::sign(key, format!("{id}.{seconds}.{body}").as_bytes())))
}
