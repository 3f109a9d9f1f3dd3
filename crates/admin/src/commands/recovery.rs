//! `strongroom recovery`: the key-encryption key from its recovery shares. Needs no cluster and no network.

use std::io::Write as _;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use strongroom_bootstrap::home::read_genesis;
use strongroom_bootstrap::shares::recover_key_from_files;
use strongroom_client::Failure;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_i18n::{cell, fields, keys};
use strongroom_terminal::session::Globals;
use strongroom_types::msg;

use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Recovery {
    Check(Shares),
    Restore {
        #[command(flatten)]
        shares: Shares,
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
    },
}

/// Shares as people bring them back.
#[derive(Debug, Args)]
pub(crate) struct Shares {
    #[arg(required = true, value_name = "SHARE")]
    files: Vec<PathBuf>,
    #[arg(long, value_name = "FILE")]
    genesis: Option<PathBuf>,
    #[arg(long, value_name = "NAME", conflicts_with = "genesis")]
    key: Option<String>,
}

impl Recovery {
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (shares, to) = match self {
            Self::Check(shares) => (shares, None),
            Self::Restore { shares, to } => (shares, Some(to)),
        };
        let key = recover_key_from_files(&shares.files)?;
        let belongs = shares.genesis.as_deref().map(|path| require_key_of_cluster(&key, path)).transpose()?;
        if let Some(name) = shares.key.as_ref().filter(|name| !name.eq_ignore_ascii_case(&key.id().to_string())) {
            return Err(Failure::failed(msg!("shares-named-key-mismatch", key = key.id(), expected_key = name))
                .or_hint(msg!("hint-find-shares-by-name")));
        }
        if let Some(to) = &to {
            write_key_file(&key, to)?;
        }
        let fields = fields![key: cell::text(key.id()), file: to];
        let json = fields.clone().followed_by(keys![belongs: belongs.is_some() || shares.key.is_some()]).to_json();
        let verdict = match belongs {
            Some(()) => msg!("shares-match-genesis-key"),
            None if shares.key.is_some() => msg!("shares-match-cluster"),
            None => msg!("hint-check-shares-against-genesis"),
        };
        show::print_with_notes(globals.output(), &json, fields, [msg!("shares-consistent"), verdict])
    }
}

/// Refuses the key of another cluster.
fn require_key_of_cluster(key: &KeyEncryptionKey, path: &Path) -> Result<(), Failure> {
    let expected = read_genesis(path)?
        .first_kek_id()
        .ok_or_else(|| Failure::failed(msg!("genesis-names-no-key", path = path.display())))?;
    if key.id() == expected {
        return Ok(());
    }
    Err(Failure::failed(msg!("shares-genesis-key-mismatch", key = key.id(), expected_key = expected))
        .or_hint(msg!("hint-name-later-key")))
}

fn write_key_file(key: &KeyEncryptionKey, to: &Path) -> Result<(), Failure> {
    let folder = to.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."));
    let mut draft = tempfile::NamedTempFile::new_in(folder).map_err(Failure::file_error_mapper("write", to))?;
    let text = strongroom_node::key_files::render_key_file(to, key)
        .map_err(strongroom_bootstrap::home::offline_node_failure)?;
    draft.write_all(text.as_bytes()).map_err(Failure::file_error_mapper("write", to))?;
    let written =
        strongroom_files::file::persist_without_overwrite(draft, to).map_err(Failure::file_error_mapper("write", to));
    written.map_err(|failure| failure.or_hint(msg!("hint-name-another-key-file")))
}
