//! `strongroom sso`: the agency's OpenID provider, and which of its accounts is which person.

mod trial;

use std::path::{Path, PathBuf};

use clap::Subcommand;
use serde_json::json;
use strongroom_client::{Client, Failure};
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{columns, fields, json, text_file};
use strongroom_net::openid::Discovery;
use strongroom_proto::identity::{self as wire, Account, ListAccountsRequest, Provider, ShowConsolesRequest};
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::{parse, shown};
use strongroom_types::states::AccountState;
use strongroom_types::{Message, PrincipalId, limits, msg};

#[derive(Debug, Subcommand)]
pub(crate) enum Sso {
    Test(trial::Trial),
    Admit {
        #[command(flatten)]
        terms: Terms,
        #[arg(long, value_name = "TEXT")]
        name: String,
    },
    Show,
    Remove {
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Link {
        #[arg(value_parser = parse::parse_name_and_value, value_name = "NAME=VALUE", required_unless_present = "from")]
        links: Vec<(String, String)>,
        #[arg(long, value_name = "FILE")]
        from: Option<PathBuf>,
    },
    Confirm {
        #[arg(value_name = "NAME")]
        people: Vec<PrincipalId>,
    },
    Unlink {
        principal: PrincipalId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    List,
}

// What is tested is what is admitted.
#[derive(Debug, clap::Args)]
pub(crate) struct Terms {
    #[arg(value_name = "URL")]
    issuer: String,
    #[arg(long, value_name = "NAME")]
    client_id: String,
    #[arg(long, value_name = "NAME", default_value = "sub")]
    claim: String,
    #[arg(long)]
    without_auth_time: bool,
}

impl Sso {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.connect_client(UsualRole::Security)?;
        let output = globals.output();
        match self {
            Self::Test(trial) => Box::pin(trial.run(globals, &client)).await,
            Self::Admit { terms: Terms { issuer, client_id, claim, without_auth_time }, name } => {
                let request =
                    request!(wire::AdmitProviderRequest { issuer: &issuer, client_id, claim, name, without_auth_time });
                client.sign_and_ask(request).await?;
                match Discovery::fetch_and_validate(&issuer).await {
                    Ok(found) if without_auth_time || found.supports_claim("auth_time") => {}
                    Ok(_) => output.warn(msg!("sso-auth-time-not-announced")),
                    // No failure: only nodes and consoles have to reach it.
                    Err(refusal) => output.warn(msg!("sso-not-reached-from-here", why = refusal.message)),
                }
                show(globals, &client).await
            }
            Self::Show => show(globals, &client).await,
            Self::Remove { reason } => {
                let record =
                    Cell::Record(client.ask(request!(wire::RemoveProviderRequest { reason })).await?.record_seq);
                output.print_fields(fields![record])
            }
            Self::Link { mut links, from } => {
                links.extend(from.as_deref().map(read_account_links).transpose()?.into_iter().flatten());
                let issuer = fetch_issuer(&client).await?;
                let (principal_ids, accounts) = links.into_iter().unzip();
                let request = wire::LinkAccountsRequest { issuer, principal_ids, accounts, ..Default::default() };
                let count = request.accounts.len();
                output.print_fields(
                    fields![count, record: Cell::Record(client.sign_and_ask(request).await?.record_seq)],
                )?;
                output.warn(msg!("hint-confirm-links"));
                Ok(())
            }
            Self::Confirm { people } => confirm_account_links(globals, &client, &people).await,
            Self::Unlink { principal, reason } => {
                let request = request!(wire::UnlinkAccountRequest { principal_id: &principal, reason });
                shown::print_change_and_record(globals, "person", principal, client.ask(request).await?.record_seq)
            }
            Self::List => {
                let columns = columns![it: Account;
                    person: it.principal_id, account, state: cell::code("link_state", &it.state), linked_by, confirmed_by,
                ];
                output.print_rows(&client.list(ListAccountsRequest::default(), usize::MAX).await?.rows, &columns)
            }
        }
    }
}

/// Confirms the links of these people, or all that wait.
async fn confirm_account_links(globals: &Globals, client: &Client, people: &[PrincipalId]) -> Result<(), Failure> {
    let mut waiting = client.list(ListAccountsRequest::default(), usize::MAX).await?.rows;
    let is_named = |link: &Account| people.is_empty() || people.iter().any(|one| one.as_str() == link.principal_id);
    waiting.retain(|link| link.state() == Some(AccountState::Unconfirmed) && is_named(link));
    if let Some(person) = people.iter().find(|one| waiting.iter().all(|link| link.principal_id != one.as_str())) {
        return Err(Failure::failed(msg!("sso-link-not-waiting", person)).or_hint(msg!("hint-link-again")));
    }
    for part in waiting.chunks(limits::PAGE_ROWS_MAX) {
        let (principal_ids, accounts) =
            part.iter().map(|link| (link.principal_id.clone(), link.account.clone())).unzip();
        let issuer = fetch_issuer(client).await?;
        client
            .sign_and_ask(wire::ConfirmAccountsRequest { issuer, principal_ids, accounts, ..Default::default() })
            .await?;
    }
    globals.output().print_fields(fields![count: waiting.len()])
}

/// One `PERSON=ACCOUNT` a line.
fn read_account_links(path: &Path) -> Result<Vec<(String, String)>, Failure> {
    let text = text_file::read(path).map_err(Failure::file_error_mapper("read", path))?;
    let link = |(index, line): (usize, &str)| {
        let invalid =
            || Failure::usage(msg!("sso-link-line-invalid", path, line = index + 1, text = Message::quoted(line)));
        let (person, account) = line.split_once('=').ok_or_else(invalid)?;
        Ok((person.trim().to_owned(), account.trim().to_owned()))
    };
    text.lines().enumerate().filter(|(_, line)| !line.trim().is_empty()).map(link).collect()
}

async fn fetch_issuer(client: &Client) -> Result<String, Failure> {
    let provider = client.ask(ShowConsolesRequest {}).await?.provider;
    Ok(provider.ok_or_else(|| Failure::failed(msg!("sso-no-provider")).or_hint(msg!("hint-admit-provider")))?.issuer)
}

fn redirect_uris(shown: &wire::ShowConsolesResponse) -> Vec<String> {
    shown.consoles.iter().map(|console| format!("{}/login/sso", console.origin)).collect()
}

async fn show(globals: &Globals, client: &Client) -> Result<(), Failure> {
    let shown = client.ask(ShowConsolesRequest {}).await?;
    let redirects = redirect_uris(&shown);
    let admitted = shown.provider.as_ref();
    let proposed = shown.proposed_provider.as_ref();
    let json = json!({ "provider": admitted.map(json::message_to_json), "proposed": proposed.map(json::message_to_json), "redirect_uris": redirects });
    let fields = |it: &Provider| fields![it; name, provider: it.issuer, client_id, claim, without_auth_time, signed_by];
    globals.output().print_json_or_text(&json, |page| {
        match admitted {
            Some(provider) => page.write_fields(fields(provider).followed_by(fields![redirect_uris: redirects])),
            None => page.write_message(msg!("sso-no-provider")),
        }
        if let Some(provider) = proposed {
            page.write_line("");
            page.write_message(msg!("sso-awaits-second-office"));
            page.write_fields(fields(provider));
        }
    })
}
