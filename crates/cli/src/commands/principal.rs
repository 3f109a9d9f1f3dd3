//! `strongroom principal`: people, stations and services, each with one certificate key.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::Subcommand;
use strongroom_client::{Client, Context, Failure, IdentityFiles};
use strongroom_i18n::json;
use strongroom_i18n::text_file;
use strongroom_import::Register;
use strongroom_proto::admin::{
    ListPrincipalsRequest, RegisterPrincipalRequest, RevokePrincipalRequest, RotatePrincipalRequest,
};
use strongroom_proto::identity::{DisownAssentRequest, ListAssentsRequest, ListPeopleRequest, WhoAmIRequest};
use strongroom_proto::organisation::{LeavePrincipalRequest, ListTasksRequest, StayPrincipalRequest};
use strongroom_terminal::output::Format;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{done, list, or_empty};
use strongroom_types::{PrincipalId, Role, UnitId, UnixMillis, msg};

use crate::import::Import;

#[derive(Debug, Subcommand)]
pub(crate) enum Principal {
    Register {
        principal: PrincipalId,
        #[arg(long, value_name = "FILE", required_unless_present = "passkey_only")]
        certificate: Option<PathBuf>,
        #[arg(long, conflicts_with = "certificate")]
        passkey_only: bool,
        #[arg(long = "role", required = true)]
        roles: Vec<Role>,
        #[arg(long)]
        unit: Option<UnitId>,
    },
    Import(Import),
    Rotate {
        principal: PrincipalId,
        #[arg(long, value_name = "FILE")]
        certificate: PathBuf,
    },
    Revoke {
        principal: PrincipalId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Leave {
        principal: PrincipalId,
        #[arg(long, value_name = "TIME")]
        on: Option<UnixMillis>,
        #[arg(long, value_name = "NAME")]
        to: PrincipalId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
        #[arg(long)]
        dry_run: bool,
    },
    Stay {
        principal: PrincipalId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Tasks {
        principal: Option<PrincipalId>,
    },
    List,
    People,
    Whoami,
    Signed {
        #[arg(long)]
        disowned: bool,
        #[arg(long, default_value_t = 100)]
        limit: usize,
    },
    Disown {
        record: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

impl Principal {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.client(Usual::Security)?;
        let principal = match self {
            Self::Import(import) => return import.run(globals, &client, Register::People).await,
            Self::Register { principal, certificate, passkey_only, roles, unit } => {
                let request = RegisterPrincipalRequest {
                    principal_id: principal.to_string(),
                    certificate: certificate.as_deref().map(read_certificate).transpose()?.unwrap_or_default(),
                    passkey_only,
                    roles: roles.iter().map(ToString::to_string).collect(),
                    unit_id: or_empty(unit),
                    ..Default::default()
                };
                let registered = client.decide(request).await?.principal;
                certificate.map(|certificate| can_act_here(globals, &principal, &certificate)).transpose()?;
                registered
            }
            Self::Rotate { principal, certificate } => {
                let (principal_id, certificate) = (principal.to_string(), read_certificate(&certificate)?);
                let request = RotatePrincipalRequest { principal_id, certificate, ..Default::default() };
                client.decide(request).await?.principal
            }
            Self::Revoke { principal, reason } => {
                let principal_id = principal.to_string();
                client.ask(RevokePrincipalRequest { principal_id, reason, ..Default::default() }).await?.principal
            }
            Self::Leave { principal, on, to, reason: _, dry_run: true } => {
                return tasks(globals, &client, Some(&principal), Some(to), on).await;
            }
            Self::Leave { principal, on, to, reason, dry_run: false } => {
                let request = LeavePrincipalRequest {
                    principal_id: principal.to_string(),
                    on_unix_ms: on.map(|on| on.0),
                    to_principal_id: to.to_string(),
                    reason,
                    ..Default::default()
                };
                return done(globals, "person", principal, client.ask(request).await?.record_seq);
            }
            Self::Stay { principal, reason } => {
                let request =
                    StayPrincipalRequest { principal_id: principal.to_string(), reason, ..Default::default() };
                return done(globals, "person", principal, client.ask(request).await?.record_seq);
            }
            Self::Tasks { principal } => return tasks(globals, &client, principal.as_ref(), None, None).await,
            Self::People => {
                let people: Vec<_> = client.ask(ListPeopleRequest {}).await?.people.iter().map(json::of).collect();
                return globals.output().things(&people, &["name=principal", "roles", "unit"]);
            }
            Self::Whoami => {
                let facts = ["name=person.principal", "roles=person.roles", "unit=person.unit", "agency", "when=now"];
                return globals.output().thing(&json::of(&client.ask(WhoAmIRequest {}).await?), &facts);
            }
            Self::Signed { disowned, limit } => {
                let columns = [
                    "record",
                    "when=at",
                    "person=principal",
                    "act",
                    "about=subject",
                    "console",
                    "disowned=disowned_record",
                ];
                let request = ListAssentsRequest { disowned, ..Default::default() };
                return list(globals, &client, request, limit, &columns).await;
            }
            Self::Disown { record, reason } => {
                let request = DisownAssentRequest { assent_record_seq: record, reason, ..Default::default() };
                return done(globals, "disowned", record, client.ask(request).await?.record_seq);
            }
            Self::List => {
                let principals = client.ask(ListPrincipalsRequest {}).await?.principals;
                return globals.output().things(&principals.iter().map(json::of).collect::<Vec<_>>(), &PRINCIPAL);
            }
        };
        globals.output().thing(&json::of(&principal.unwrap_or_default()), &PRINCIPAL)
    }
}

const PRINCIPAL: [&str; 5] = ["name=principal", "roles", "unit", "revoked", "key=key_hash"];

/// What waits for somebody, and what stands against their leaving to `to`.
async fn tasks(
    globals: &Globals,
    client: &Client,
    person: Option<&PrincipalId>,
    to: Option<PrincipalId>,
    on: Option<UnixMillis>,
) -> Result<(), Failure> {
    let request = ListTasksRequest {
        principal_id: or_empty(person),
        to_principal_id: or_empty(to),
        on_unix_ms: on.map(|on| on.0),
    };
    let told = json::of(&client.ask(request).await?);
    let output = globals.output();
    let columns = ["task", "about=subject", "facts=details", "to settle first=settle_first"];
    if let (Format::Csv, Some(tasks)) = (output.format, told["tasks"].as_array()) {
        return output.things(tasks, &columns);
    }
    output.show(&told, |page| {
        page.thing(&told, &["person", "leaves on", "posts go to=successor", "would be refused=refusal"]);
        page.things(&told["tasks"], &columns);
    })
}

/// Whoever was registered with a key that lies here can act here: they come into the context where they are not in it.
fn can_act_here(globals: &Globals, person: &PrincipalId, certificate: &Path) -> Result<(), Failure> {
    let (context, key) = (globals.context()?, certificate.with_extension("key"));
    let Some(path) = globals.context.as_deref().filter(|_| key.is_file()) else { return Ok(()) };
    if context.identity(Some(person.as_str())).is_err() {
        let whole = |path: &Path| std::path::absolute(path).map_err(Failure::file("find", path));
        let files = IdentityFiles { certificate: whole(certificate)?, key: whole(&key)? };
        Context::add(path, person.as_str(), files)?;
    }
    let output = globals.output();
    if output.format == Format::Text {
        output.warn(msg!("hint-act-as-new-principal", person));
    }
    Ok(())
}

fn read_certificate(path: &Path) -> Result<Bytes, Failure> {
    text_file::read_pem(path).map(Bytes::from).map_err(Failure::file("read the certificate", path))
}
