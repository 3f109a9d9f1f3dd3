//! Sends every record of the ledger to the agency's audit centre: RFC 5424 messages over TLS (RFC 5425).
//!
//! Syslog acknowledges nothing. So each batch has a connection of its own, and the cursor moves only after the receiver has read
//! to its end and is still there. After a fault, records may come twice, with the same `id`.

use std::fmt::Write as _;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use serde_json::{Map, Value, json};
use strongroom_client::{Client, ClientError, Failure};
use strongroom_net::channel::split_host_and_port;
use strongroom_net::{outside::Fingerprint, tls::CertificateFiles};
use strongroom_proto::{catalog::Record, event::Event, typed};
use strongroom_terminal::output::Output;
use strongroom_types::{ClusterId, Joint, Message, UnixMillis, msg};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::{TlsConnector, client::TlsStream, rustls::pki_types::ServerName};

use super::{feed::Place, trust::Trusted};

const TIMEOUT: Duration = Duration::from_secs(60);
/// A receiver that does not accept our certificate hangs up only after the handshake.
const HANG_UP_WAIT: Duration = Duration::from_millis(300);
/// With its head, a message stays below the 8,096 bytes at which rsyslog cuts.
const FACTS_BYTES_MAX: usize = 6000;
/// The facility "log audit", with the severities "informational" and "warning".
const PRIORITY_DONE: u8 = 13 * 8 + 6;
const PRIORITY_REFUSED: u8 = 13 * 8 + 4;
/// The facts that leave the cluster. What describes footage or a case may name a party, and no later restriction, disposal or
/// removal reaches the centre.
const SENT: &str = "source console by_node call count message reason state principal role key provider account items \
    request request_act session hold batch removal correction proposal mandate draw device unit holder node disk archive \
    valid_until complete finding key_finding sha256";

#[derive(Debug, Args)]
pub(crate) struct Syslog {
    #[arg(long, value_name = "ADDRESS")]
    to: String,
    #[command(flatten)]
    trusted: Trusted,
    #[arg(long, value_name = "FILE", requires = "key")]
    certificate: Option<PathBuf>,
    #[arg(long, value_name = "FILE", requires = "certificate")]
    key: Option<PathBuf>,
    #[command(flatten)]
    place: Place,
}

struct Receiver<'a> {
    address: &'a str,
    name: ServerName<'static>,
    tls: TlsConnector,
}

impl Syslog {
    pub(super) async fn run(self, output: Output, client: &Client) -> Result<(), Failure> {
        let name = split_host_and_port(&self.to).ok().and_then(|(host, _)| ServerName::try_from(host.to_string()).ok());
        let name =
            name.ok_or_else(|| Failure::usage(msg!("syslog-address-invalid", text = Message::quoted(&self.to))))?;
        // The whole ledger goes this way, so the system's authorities are not enough.
        if !self.trusted.has_ca_or_fingerprint() {
            return Err(Failure::usage(msg!("syslog-trust-missing")));
        }
        let trust = self.trusted.load_trust()?;
        let own = self.certificate.as_ref().zip(self.key.as_ref());
        let own = own.map(|(certificate, key)| CertificateFiles::open(certificate, key));
        let own = own.transpose().map_err(ClientError::from)?;
        if let Some(own) = &own {
            let fingerprints =
                Joint::Comma.join(Fingerprint::all_from_own_certificate(own).iter().map(ToString::to_string));
            output.warn(msg!("syslog-own-fingerprints", fingerprints));
        }
        let tls = Arc::new(trust.client_config(own).map_err(ClientError::from)?).into();
        let receiver = Receiver { address: &self.to, name, tls };
        let mut feed = self.place.lock_cursor_and_open_feed(true)?;
        while let Some(page) = feed.await_next_events(output, client).await? {
            if let Some(first) = page.events.first() {
                let messages = page.events.iter().map(|event| render_syslog_message(client.cluster(), event));
                let frames: String = messages.map(|message| [message.len().to_string(), message].join(" ")).collect();
                let send = async || {
                    let sent = timeout(TIMEOUT, receiver.send_frames(frames.as_bytes())).await;
                    let sent = sent.unwrap_or_else(|late| Err(late.into()));
                    sent.map_err(|error| {
                        let other =
                            || msg!("syslog-not-delivered", address = &self.to, error = Message::english_prose(error));
                        trust.take_certificate_refusal().unwrap_or_else(other)
                    })
                };
                feed.send_until_accepted(output, first, send).await?;
            }
            feed.store_cursor(&page.cursor)?;
        }
        Ok(())
    }
}

impl Receiver<'_> {
    async fn send_frames(&self, frames: &[u8]) -> io::Result<()> {
        let mut stream = self.connect().await?;
        stream.write_all(frames).await?;
        stream.shutdown().await?;
        // A receiver that closes with bytes unread resets the connection. Many close without TLS's own last word.
        match stream.read(&mut [0]).await {
            Ok(0) => {}
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {}
            Ok(_) => return Err(io::ErrorKind::InvalidData.into()),
            Err(error) => return Err(error),
        }
        // It may also have closed because it stops, before our bytes arrived.
        self.connect().await?.shutdown().await?;
        stream.get_ref().0.take_error()?.map_or(Ok(()), Err)
    }

    async fn connect(&self) -> io::Result<TlsStream<TcpStream>> {
        let mut stream = self.tls.connect(self.name.clone(), TcpStream::connect(self.address).await?).await?;
        match timeout(HANG_UP_WAIT, stream.read(&mut [0])).await {
            Err(_silent) => Ok(stream),
            Ok(heard) => Err(heard.err().unwrap_or_else(|| io::ErrorKind::ConnectionAborted.into())),
        }
    }
}

/// The head holds nothing that a user typed. The text is one line of JSON, which names the facts that it leaves out.
fn render_syslog_message(cluster: ClusterId, event: &Event) -> String {
    let mut record = event.audited.clone().unwrap_or_default();
    if let Some(refusal) = redacted_refusal_message(&record) {
        record.facts.insert("message".to_owned(), refusal.render_english());
    }
    let priority = if record.was_carried_out() { PRIORITY_DONE } else { PRIORITY_REFUSED };
    let mut all: Vec<_> = record.facts.into_iter().collect();
    all.sort_by_key(|(_, text)| text.len());
    let mut facts = Map::new();
    let mut left_out = Vec::new();
    let mut bytes = 0;
    for (name, text) in all {
        let size = name.len() + escaped_json_line(&json!(text)).len() + 4;
        if !is_forwarded_fact(&name) || bytes + size > FACTS_BYTES_MAX {
            left_out.push(name);
        } else {
            bytes += size;
            facts.insert(name, text.into());
        }
    }
    let kind: String = record.act.chars().filter(char::is_ascii_graphic).take(32).collect();
    let text = escaped_json_line(&json!({
        "id": event.cursor, "record": record.seq, "actor": record.actor, "act": record.act, "result": record.result,
        "rule": record.rule, "facts": facts, "left_out": left_out,
    }));
    format!("<{priority}>1 {} {cluster} strongroom - {kind} - \u{feff}{text}", UnixMillis(event.at_unix_ms))
}

fn is_forwarded_fact(fact: &str) -> bool {
    SENT.split(' ').any(|sent| sent == fact)
}

/// The sentence of a refusal, with a mark for each name or text that the line does not carry anyway. A sentence whose
/// parts are unknown, as from a later release, is withheld whole.
fn redacted_refusal_message(record: &Record) -> Option<Message> {
    let sent = record.facts.iter().filter(|(name, _)| *name != "message" && is_forwarded_fact(name));
    let sent: Vec<_> = sent.map(|(_, text)| text.as_str()).chain([record.actor.as_str(), ""]).collect();
    Some(typed::message_from_wire(record.facts.get("message")?, record.facts_typed.get("message")).map_nested_parts(
        &|part| match &part {
            Message::Text(text) | Message::Quoted(text) | Message::Prose(text) if !sent.contains(&&**text) => {
                Message::text("…")
            }
            _ => part,
        },
    ))
}

/// JSON in which no character can end a line, steer a terminal or turn text round.
fn escaped_json_line(value: &Value) -> String {
    let mut line = String::new();
    for letter in value.to_string().chars() {
        if strongroom_i18n::is_hidden_character(letter) || matches!(letter, '\u{2028}' | '\u{2029}') {
            letter.encode_utf16(&mut [0; 2]).iter().for_each(|unit| write!(line, "\\u{unit:04x}").expect("in memory"));
        } else {
            line.push(letter);
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_only_what_is_sent_anyway() {
        let said = strongroom_types::Joint::Space.join([msg!("case-has-no-items", case = "K-7"), Message::text("U1")]);
        let facts = [("message", said.render_english()), ("case", "K-7".into()), ("unit", "U1".into())];
        let mut record = Record { facts: facts.map(|(name, text)| (name.into(), text)).into(), ..Record::default() };
        assert_eq!(redacted_refusal_message(&record), Some(Message::text("…")));
        record.facts_typed.insert("message".into(), (&said).into());
        let sent = render_syslog_message(ClusterId::new([1; 16]), &Event { audited: Some(record), ..Event::default() });
        assert!(sent.contains("case … has no items to ask for U1") && !sent.contains("K-7"), "{sent}");
    }

    #[test]
    fn what_does_not_fit_is_named_and_nothing_is_cut() {
        let typed = "一\n<110>1 二\u{85}\u{2028}\u{202e}\u{1b}[2J\u{e0041}";
        let facts = [("reason", typed), ("items", &"0".repeat(9000)), ("file_name", "张三.mp4"), ("source", "::1")];
        let facts = facts.map(|(name, text)| (name.to_owned(), text.to_owned())).into();
        let record = Record { act: "hold.place".into(), result: "done".into(), facts, ..Record::default() };
        let sent = render_syslog_message(ClusterId::new([1; 16]), &Event { audited: Some(record), ..Event::default() });
        let (head, text) = sent.split_once('\u{feff}').expect("UTF-8 is marked");
        assert_eq!(
            head,
            format!("<110>1 1970-01-01T08:00:00.000+08:00 {} strongroom - hold.place - ", "01".repeat(16))
        );
        assert!(text.chars().all(|letter| letter.is_ascii_graphic() || " 一二".contains(letter)), "{text}");
        let read: Value = serde_json::from_str(text).expect("JSON");
        assert_eq!(read["facts"], json!({ "reason": typed, "source": "::1" }));
        assert_eq!(read["left_out"], json!(["file_name", "items"]));
    }
}
