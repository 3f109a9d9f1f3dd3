//! `strongroom passkey`: the keys with which people log in and sign in a browser, and the consoles where they may.

use bytes::Bytes;
use clap::Subcommand;
use strongroom_client::{Client, Failure, generate_invitation_code};
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{columns, fields, json};
use strongroom_proto::identity as wire;
use strongroom_proto::identity::{
    ConfirmPasskeyRequest, Console, InvitePasskeyRequest, ListPasskeysRequest, RegisterPasskeyRequest,
    RevokePasskeyRequest, SetConsolesRequest, ShowConsolesRequest,
};
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown::{print_change_and_record, print_rows_with_custom_json};
use strongroom_types::{PrincipalId, msg};

use crate::cells;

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
    SetIdleTimeout {
        #[arg(value_name = "MINUTES")]
        minutes: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

impl Passkey {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.connect_client(UsualRole::Security)?;
        match self {
            Self::Invite { principal } => {
                let code = generate_invitation_code();
                let request = request!(InvitePasskeyRequest { principal_id: &principal, code: &code });
                let record = Cell::Record(client.sign_and_ask(request).await?.record_seq);
                globals.output().print_fields(fields![person: principal, invitation: code, record])
            }
            Self::Register { principal, check } => {
                let key_hash = find_by_check_code(&client, &principal, &check).await?;
                let request = request!(RegisterPasskeyRequest { principal_id: &principal, key_hash });
                print_change_and_record(globals, "person", principal, client.sign_and_ask(request).await?.record_seq)
            }
            Self::Confirm { principal, check } => {
                let key_hash = find_by_check_code(&client, &principal, &check).await?;
                let request = request!(ConfirmPasskeyRequest { principal_id: &principal, key_hash });
                print_change_and_record(globals, "person", principal, client.sign_and_ask(request).await?.record_seq)
            }
            Self::Revoke { principal, check, reason } => {
                let key_hash = find_by_check_code(&client, &principal, &check).await?;
                let request = request!(RevokePasskeyRequest { key_hash, reason });
                print_change_and_record(globals, "person", principal, client.ask(request).await?.record_seq)
            }
            Self::List { principal } => {
                let listed = client.ask(request!(ListPasskeysRequest { principal_id: principal })).await?.passkeys;
                let check_code = |it: &wire::Passkey| hex::encode(it.key_hash.get(..10).unwrap_or_default());
                let columns = columns![it: wire::Passkey;
                    person: it.principal_id, check_code: check_code(it), name,
                    state: cell::code("passkey_state", &it.state), when: cell::time(it.at_unix_ms),
                    finding: cell::code("key_finding", &it.finding), record: cell::record_from_wire(it.record_seq),
                ];
                print_rows_with_custom_json(globals, &listed, &columns, |it| {
                    cells::json_with_extra_key(it, "check_code", check_code(it))
                })
            }
            Self::SetIdleTimeout { minutes, reason } => {
                let set = client.sign_and_ask(request!(wire::SetIdleTimeoutRequest { minutes, reason })).await?;
                globals.output().print_fields(fields![idle_minutes: minutes, record: Cell::Record(set.record_seq)])
            }
            Self::Consoles => show_consoles(globals, &client).await,
            Self::SetConsoles { rp_id, consoles } => {
                let consoles = consoles.iter().map(|said| parse_console(said)).collect::<Result<Vec<_>, _>>()?;
                client.sign_and_ask(request!(SetConsolesRequest { rp_id, consoles })).await?;
                show_consoles(globals, &client).await
            }
        }
    }
}

/// The one passkey of a person whose hash begins with the check code.
async fn find_by_check_code(client: &Client, person: &PrincipalId, check: &str) -> Result<Bytes, Failure> {
    let check = check.replace([' ', '-'], "").to_lowercase();
    let mut listed = client.ask(ListPasskeysRequest { principal_id: person.to_string() }).await?.passkeys;
    listed.retain(|passkey| check.len() >= 20 && hex::encode(&passkey.key_hash).starts_with(&check));
    match listed.as_slice() {
        [only] => Ok(only.key_hash.clone()),
        _ => Err(Failure::failed(msg!("passkey-check-code-unmatched", person))
            .or_hint(msg!("hint-reread-passkey-check-code"))),
    }
}

fn parse_console(said: &str) -> Result<Console, Failure> {
    let parts = said.split_once('=');
    let (principal, origin) = parts.ok_or_else(|| Failure::usage(msg!("passkey-console-syntax-invalid")))?;
    Ok(Console { principal_id: principal.to_owned(), origin: origin.to_owned() })
}

async fn show_consoles(globals: &Globals, client: &Client) -> Result<(), Failure> {
    let shown = client.ask(ShowConsolesRequest {}).await?;
    let columns = columns![it: Console; console: it.principal_id, address: it.origin];
    globals.output().print_json_or_text(&json::message_to_json(&shown), |page| {
        page.write_fields(fields![shown; rp_id, idle_minutes: Some(shown.idle_minutes).filter(|minutes| *minutes > 0)]);
        page.write_table_if_any(&shown.consoles, &columns);
        if !shown.proposed_by.is_empty() {
            page.write_line("");
            page.write_message(msg!("passkey-list-awaits-second-office", person = shown.proposed_by));
            page.write_fields(fields![rp_id: shown.proposed_rp_id]);
            page.write_table_if_any(&shown.proposed_consoles, &columns);
        }
    })
}
