//! `strongroom principal`: people, stations and services, each with one certificate key.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::Subcommand;
use strongroom_client::{Client, Context, Failure, IdentityFiles};
use strongroom_i18n::cell::{self, Columns};
use strongroom_i18n::{columns, fields, json, text_file};
use strongroom_import::Register;
use strongroom_proto::admin::{
    ListPrincipalsRequest, RegisterPrincipalRequest, RevokePrincipalRequest, RotatePrincipalRequest, SetCardRequest,
};
use strongroom_proto::identity::{DisownAssentRequest, ListAssentsRequest, ListPeopleRequest, WhoAmIRequest};
use strongroom_proto::organisation::{LeavePrincipalRequest, ListTasksRequest, StayPrincipalRequest};
use strongroom_proto::{admin, identity, organisation, request};
use strongroom_terminal::output::Format;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown::{fetch_and_print_rows, print_change_and_record};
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
    SetCard {
        principal: PrincipalId,
        #[arg(value_name = "NUMBER")]
        card: String,
        #[arg(long, value_name = "TEXT")]
        reason: String,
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
        #[arg(value_parser = parse::parse_record_number)]
        record: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

impl Principal {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.connect_client(UsualRole::Security)?;
        let principal = match self {
            Self::Import(import) => {
                return import.import_spreadsheet_into_register(globals, &client, Register::People).await;
            }
            Self::Register { principal, certificate, passkey_only, roles, unit } => {
                let request = request!(RegisterPrincipalRequest {
                    principal_id: &principal,
                    certificate: certificate.as_deref().map(read_certificate).transpose()?.unwrap_or_default(),
                    passkey_only,
                    roles,
                    unit_id: unit
                });
                let registered = client.sign_and_ask(request).await?.principal;
                certificate
                    .map(|certificate| add_identity_to_context(globals, &principal, &certificate))
                    .transpose()?;
                registered
            }
            Self::Rotate { principal, certificate } => {
                let principal_id = principal.to_string();
                let certificate = read_certificate(&certificate)?;
                client.sign_and_ask(request!(RotatePrincipalRequest { principal_id, certificate })).await?.principal
            }
            Self::SetCard { principal, card, reason } => {
                let request = request!(SetCardRequest { principal_id: &principal, card, reason });
                return print_change_and_record(
                    globals,
                    "person",
                    principal,
                    client.sign_and_ask(request).await?.record_seq,
                );
            }
            Self::Revoke { principal, reason } => {
                client.ask(request!(RevokePrincipalRequest { principal_id: &principal, reason })).await?.principal
            }
            Self::Leave { principal, on, to, reason: _, dry_run: true } => {
                return print_open_tasks(globals, &client, Some(principal), Some(to), on).await;
            }
            Self::Leave { principal, on, to, reason, dry_run: false } => {
                let request = request!(LeavePrincipalRequest {
                    principal_id: &principal,
                    on_unix_ms: on,
                    to_principal_id: to,
                    reason
                });
                return print_change_and_record(globals, "person", principal, client.ask(request).await?.record_seq);
            }
            Self::Stay { principal, reason } => {
                let request = request!(StayPrincipalRequest { principal_id: &principal, reason });
                return print_change_and_record(globals, "person", principal, client.ask(request).await?.record_seq);
            }
            Self::Tasks { principal } => return print_open_tasks(globals, &client, principal, None, None).await,
            Self::People => {
                return globals.output().print_rows(&client.ask(ListPeopleRequest {}).await?.people, &person_columns());
            }
            Self::Whoami => {
                let me = client.ask(WhoAmIRequest {}).await?;
                let person = person_columns().fields_of_row(&me.person.clone().unwrap_or_default());
                return globals
                    .output()
                    .print_answer(&me, person.followed_by(fields![me; agency, when: cell::time(me.now_unix_ms)]));
            }
            Self::Signed { disowned, limit } => {
                let columns = columns![it: identity::SignedAssent;
                    record: cell::record_from_wire(it.record_seq), when: cell::time(it.at_unix_ms), person: it.principal_id,
                    act: cell::code("act", &it.act), about: it.subject, console,
                    disowned: cell::record_from_wire(it.disowned_record_seq),
                ];
                let request = request!(ListAssentsRequest { disowned });
                return fetch_and_print_rows(globals, &client, request, limit, &columns).await;
            }
            Self::Disown { record, reason } => {
                let request = request!(DisownAssentRequest { assent_record_seq: record, reason });
                return print_change_and_record(globals, "disowned", record, client.ask(request).await?.record_seq);
            }
            Self::List => {
                let principals = client.ask(ListPrincipalsRequest {}).await?.principals;
                return globals.output().print_rows(&principals, &principal_columns());
            }
        };
        let principal = principal.unwrap_or_default();
        globals.output().print_answer(&principal, principal_columns().fields_of_row(&principal))
    }
}

fn principal_columns() -> Columns<'static, admin::Principal> {
    columns![it: admin::Principal;
        name: it.principal_id, roles: cell::codes("role", &it.roles), unit: it.unit_id, revoked, key: it.key_hash,
    ]
}

fn person_columns() -> Columns<'static, identity::Person> {
    columns![it: identity::Person;
        name: it.principal_id, roles: cell::codes("role", &it.roles), unit: it.unit_id,
    ]
}

/// Shows a person's open tasks, and anything that prevents handing them to `to`.
async fn print_open_tasks(
    globals: &Globals,
    client: &Client,
    person: Option<PrincipalId>,
    to: Option<PrincipalId>,
    on: Option<UnixMillis>,
) -> Result<(), Failure> {
    let request = request!(ListTasksRequest { principal_id: person, to_principal_id: to, on_unix_ms: on });
    let it = client.ask(request).await?;
    let output = globals.output();
    let columns = columns![it: organisation::Task;
        task: cell::code("task", &it.kind), about: it.subject, facts: output.lang.translate_fact("facts", &it.details),
        to_settle_first: it.settle_first,
    ];
    if output.format == Format::Csv {
        return output.print_rows(&it.tasks, &columns);
    }
    output.print_json_or_text(&json::message_to_json(&it), |page| {
        page.write_fields(fields![it;
            person, leaves_on: cell::time(it.leaves_unix_ms), posts_go_to: it.successor_id,
            would_be_refused: cell::message_from_wire(&it.refusal, &it.refusal_typed),
        ]);
        page.write_table_if_any(&it.tasks, &columns);
    })
}

/// Adds a new principal to the context if their key is on this machine, so that they can act here.
fn add_identity_to_context(globals: &Globals, person: &PrincipalId, certificate: &Path) -> Result<(), Failure> {
    let context = globals.load_context()?;
    let key = certificate.with_extension("key");
    let Some(path) = globals.context.as_deref() else { return Ok(()) };
    if !key.is_file() {
        return Ok(());
    }
    if context.identity(Some(person.as_str())).is_err() {
        let whole = |path: &Path| std::path::absolute(path).map_err(Failure::file_error_mapper("find", path));
        let files = IdentityFiles { certificate: whole(certificate)?, key: whole(&key)? };
        Context::add_identity(path, person.as_str(), files)?;
    }
    let output = globals.output();
    if output.format == Format::Text {
        output.warn(msg!("hint-act-as-new-principal", person));
    }
    Ok(())
}

fn read_certificate(path: &Path) -> Result<Bytes, Failure> {
    text_file::read_pem_or_der(path).map(Bytes::from).map_err(Failure::file_error_mapper("read the certificate", path))
}
