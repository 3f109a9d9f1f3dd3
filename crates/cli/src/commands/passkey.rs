//! `strongroom passkey`: the keys with which people log in and sign in a browser, and the consoles where they may.

use bytes::Bytes;
use clap::Subcommand;
use serde_json::json;
use strongroom_client::{Client, Failure, invitation_code};
use strongroom_i18n::json;
use strongroom_proto::identity as wire;
use strongroom_proto::identity::{
    ConfirmPasskeyRequest, Console, InvitePasskeyRequest, ListPasskeysRequest, RegisterPasskeyRequest,
    RevokePasskeyRequest, SetConsolesRequest, ShowConsolesRequest,
};
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{done, or_empty};
use strongroom_types::{PrincipalId, msg};

#[derive(Debug, Subcommand)]
pub(crate) enum Passkey {
    Invite {
        principal: PrincipalId,
    },
    Register {
        principal: PrincipalId,
        #[arg(value_name = "CHECK")]
        check: String,
    },
    Confirm {
        principal: PrincipalId,
        #[arg(value_name = "CHECK")]
        check: String,
    },
    Revoke {
        principal: PrincipalId,
        #[arg(value_name = "CHECK")]
        check: String,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    List {
        principal: Option<PrincipalId>,
    },
    Consoles,
    SetConsoles {
        #[arg(long, value_name = "NAME")]
        rp_id: String,
        #[arg(long = "console", value_name = "NAME=ORIGIN")]
        consoles: Vec<String>,
    },
}

impl Passkey {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.client(Usual::Security)?;
        match self {
            Self::Invite { principal } => {
                let (principal_id, code) = (principal.to_string(), invitation_code());
                let request = InvitePasskeyRequest { principal_id, code: code.clone(), ..Default::default() };
                let record = client.decide(request).await?.record_seq;
                let told = json!({ "person": principal.as_str(), "invitation": code, "record": record });
                globals.output().thing(&told, &["person", "invitation", "record"])
            }
            Self::Register { principal, check } => {
                let (principal_id, key_hash) = (principal.to_string(), find(&client, &principal, &check).await?);
                let request = RegisterPasskeyRequest { principal_id, key_hash, ..Default::default() };
                done(globals, "person", principal, client.decide(request).await?.record_seq)
            }
            Self::Confirm { principal, check } => {
                let (principal_id, key_hash) = (principal.to_string(), find(&client, &principal, &check).await?);
                let request = ConfirmPasskeyRequest { principal_id, key_hash, ..Default::default() };
                done(globals, "person", principal, client.decide(request).await?.record_seq)
            }
            Self::Revoke { principal, check, reason } => {
                let key_hash = find(&client, &principal, &check).await?;
                let request = RevokePasskeyRequest { key_hash, reason, ..Default::default() };
                done(globals, "person", principal, client.ask(request).await?.record_seq)
            }
            Self::List { principal } => {
                let listed = client.ask(ListPasskeysRequest { principal_id: or_empty(principal) }).await?.passkeys;
                let told = |passkey: &wire::Passkey| {
                    let mut told = json::of(passkey);
                    told["check_code"] = hex::encode(passkey.key_hash.get(..10).unwrap_or_default()).into();
                    told
                };
                let columns =
                    ["person=principal", "check code", "name", "passkey.state", "when=at", "finding", "record"];
                globals.output().things(&listed.iter().map(told).collect::<Vec<_>>(), &columns)
            }
            Self::Consoles => show_consoles(globals, &client).await,
            Self::SetConsoles { rp_id, consoles } => {
                let consoles = consoles.iter().map(|said| console(said)).collect::<Result<_, _>>()?;
                client.decide(SetConsolesRequest { rp_id, consoles, ..Default::default() }).await?;
                show_consoles(globals, &client).await
            }
        }
    }
}

/// The one passkey of a person whose hash begins with the check code.
async fn find(client: &Client, person: &PrincipalId, check: &str) -> Result<Bytes, Failure> {
    let check = check.replace([' ', '-'], "").to_lowercase();
    let mut listed = client.ask(ListPasskeysRequest { principal_id: person.to_string() }).await?.passkeys;
    listed.retain(|passkey| check.len() >= 20 && hex::encode(&passkey.key_hash).starts_with(&check));
    match listed.as_slice() {
        [only] => Ok(only.key_hash.clone()),
        _ => {
            Err(Failure::failed(msg!("passkey-check-code-unmatched", person))
                .hint(msg!("hint-reread-passkey-check-code")))
        }
    }
}

fn console(said: &str) -> Result<Console, Failure> {
    let parts = said.split_once('=');
    let (principal, origin) = parts.ok_or_else(|| Failure::usage(msg!("passkey-console-syntax-invalid")))?;
    Ok(Console { principal_id: principal.to_owned(), origin: origin.to_owned() })
}

async fn show_consoles(globals: &Globals, client: &Client) -> Result<(), Failure> {
    let told = json::of(&client.ask(ShowConsolesRequest {}).await?);
    let columns = ["console=principal", "address=origin"];
    globals.output().show(&told, |page| {
        page.thing(&told, &["rp id=rp"]);
        page.things(&told["consoles"], &columns);
        if let Some(by) = told["proposed_by"].as_str() {
            page.line("");
            page.print(msg!("passkey-list-awaits-second-office", person = by));
            page.thing(&told, &["rp id=proposed_rp"]);
            page.things(&told["proposed_consoles"], &columns);
        }
    })
}
