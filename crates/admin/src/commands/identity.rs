//! `strongroom identity`: people draw their own keys where they sit. The key stays there; a request goes out, and a welcome
//! comes back.

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use strongroom_bootstrap::home::read_text;
use strongroom_bootstrap::welcome::{self, KeyStorage, Welcome};
use strongroom_client::Failure;
use strongroom_i18n::{fields, keys};
use strongroom_net::pki::PkiError;
use strongroom_net::pki::personal::{self, PersonalKey};
use strongroom_net::token::Uri;
use strongroom_terminal::output::{Format, Output};
use strongroom_terminal::passphrase;
use strongroom_terminal::session::{Globals, user_config_folder};
use strongroom_types::{Message, PrincipalId, msg};
use zeroize::Zeroizing;

use crate::compared::Compared;
use crate::pasted;
use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Identity {
    New {
        name: PrincipalId,
        #[command(flatten)]
        at: At,
        #[arg(long, value_name = "URI")]
        token: Option<String>,
        #[arg(long, conflicts_with = "token")]
        no_passphrase: bool,
    },
    Protect {
        file: Option<PathBuf>,
    },
    Unlock,
    Lock,
    Accept {
        file: PathBuf,
        #[command(flatten)]
        at: At,
        #[command(flatten)]
        compared: Compared,
    },
}

#[derive(Debug, Args)]
pub(crate) struct At {
    #[arg(long, value_name = "DIR")]
    to: Option<PathBuf>,
}

impl At {
    fn folder_or_default(self) -> Result<PathBuf, Failure> {
        self.to.or_else(user_config_folder).ok_or_else(|| {
            Failure::usage(msg!("identity-home-folder-missing")).or_hint(msg!("hint-pass-destination-folder"))
        })
    }
}

impl Identity {
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        match self {
            Self::Protect { file } => set_key_passphrase(output, &file.map_or_else(|| key_file_path(globals), Ok)?),
            Self::Unlock => {
                let path = key_file_path(globals)?;
                PersonalKey::open(&path, &Zeroizing::new(read_text(&path)?))?;
                show::print_with_notes(
                    output,
                    &keys![file: path].to_json(),
                    fields![file: path],
                    [msg!("key-unlocked")],
                )
            }
            Self::Lock => {
                let context = globals.load_context()?;
                let mut count = 0_u32;
                for name in context.identity_names() {
                    let text = read_text(&context.identity(Some(name))?.1.key).map(Zeroizing::new);
                    count += u32::from(text.is_ok_and(|text| personal::forget_unlocked_key(&text)));
                }
                output.print_json_or_text(&keys![locked: count].to_json(), |page| {
                    page.write_message(msg!("keys-locked", count))
                })
            }
            Self::New { name, at, token, no_passphrase } => {
                let passphrase = || if no_passphrase { Ok(None) } else { choose_new_passphrase(output) };
                let uri = token.map(|text| text.parse::<Uri>()).transpose().map_err(PkiError::from)?;
                let keeping = uri.as_ref().map_or(KeyStorage::File(&passphrase), KeyStorage::Token);
                let drawn = welcome::create_key_and_request(&at.folder_or_default()?, name.as_str(), &keeping)?;
                let request = drawn.request;
                let fingerprint = drawn.fingerprint;
                let json = keys![name, request, fingerprint].to_json();
                let fields = fields![person: name, key_request: request, fingerprint];
                show::print_with_steps(output, &json, fields, [msg!("hint-send-identity-request")])
            }
            Self::Accept { file, at, compared } => {
                let folder = at.folder_or_default()?;
                let is_own = user_config_folder().as_ref() == Some(&folder);
                let welcome = Welcome::read(&file)?;
                let compare = |fingerprint: &str| {
                    compared.confirm_fingerprint(
                        globals,
                        "cluster_fingerprint",
                        fingerprint,
                        &msg!("confirm-cluster-fingerprint"),
                    )
                };
                let context = welcome.install_identity(&folder, compare)?.display().to_string();
                let name = &welcome.name;
                let fingerprint = welcome.place.fingerprint()?;
                let next = if is_own {
                    msg!("hint-try-cluster-status")
                } else {
                    Message::text(pasted::export_context_line(&context))
                };
                let fields = fields![person: name, context, cluster_fingerprint: fingerprint];
                show::print_with_steps(output, &keys![name, context, fingerprint].to_json(), fields, [next])
            }
        }
    }
}

fn key_file_path(globals: &Globals) -> Result<PathBuf, Failure> {
    Ok(globals.load_context()?.identity(globals.identity.as_deref())?.1.key.clone())
}

/// None for an empty answer, and for a script that names none.
fn choose_new_passphrase(output: Output) -> Result<Option<Zeroizing<String>>, Failure> {
    let is_person = std::io::stdin().is_terminal() && std::io::stdout().is_terminal() && output.format == Format::Text;
    let chosen = match personal::read_passphrase_from_env_file()? {
        Some(named) => Some(passphrase::refuse_if_too_short(named)?),
        None if is_person => {
            let typed = Some(passphrase::ask_passphrase(output, &msg!("label-new-key-passphrase"))?)
                .filter(|it| !it.is_empty());
            typed.map(|typed| passphrase::check_and_ask_to_repeat(output, typed)).transpose()?
        }
        None => None,
    };
    if chosen.is_none() {
        output.warn(msg!("key-without-passphrase"));
    }
    Ok(chosen)
}

/// Gives a key file a passphrase, or another one.
fn set_key_passphrase(output: Output, path: &Path) -> Result<(), Failure> {
    let text = Zeroizing::new(read_text(path)?);
    let PersonalKey::InFile(plain) = PersonalKey::open(path, &text)? else {
        return Err(Failure::usage(msg!("key-is-in-token", path)));
    };
    let passphrase = choose_new_passphrase(output)?.ok_or_else(|| Failure::usage(msg!("key-passphrase-not-given")))?;
    // Replacing a link would leave the plain key where it points.
    let path = std::fs::canonicalize(path).map_err(Failure::file_error_mapper("read", path))?;
    welcome::write_key_with_passphrase(&path, &plain, &passphrase)?;
    personal::forget_unlocked_key(&text);
    show::print_with_notes(output, &keys![file: path].to_json(), fields![file: path], [msg!("key-protected")])
}
