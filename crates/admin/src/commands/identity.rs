//! `strongroom identity`: people draw their own keys where they sit. The key stays there; a request goes out, and a welcome
//! comes back.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use strongroom_bootstrap::welcome::{self, Welcome};
use strongroom_client::Failure;
use strongroom_i18n::{fields, keys};
use strongroom_terminal::session::{Globals, own_folder};
use strongroom_types::{Message, PrincipalId, msg};

use crate::compared::Compared;
use crate::pasted;
use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Identity {
    New {
        name: PrincipalId,
        #[command(flatten)]
        at: At,
    },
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
    fn folder(self) -> Result<PathBuf, Failure> {
        self.to.or_else(own_folder).ok_or_else(|| {
            Failure::usage(msg!("identity-home-folder-missing")).hint(msg!("hint-pass-destination-folder"))
        })
    }
}

impl Identity {
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        match self {
            Self::New { name, at } => {
                let drawn = welcome::begin(&at.folder()?, name.as_str())?;
                let (request, fingerprint) = (drawn.request, drawn.fingerprint);
                let (json, fields) = (
                    keys![name, request, fingerprint].json(),
                    fields![person: name, key_request: request, fingerprint],
                );
                show::with_steps(output, &json, fields, [msg!("hint-send-identity-request")])
            }
            Self::Accept { file, at, compared } => {
                let folder = at.folder()?;
                let is_own = own_folder().as_ref() == Some(&folder);
                let welcome = Welcome::read(&file)?;
                let compare = |fingerprint: &str| {
                    compared.check(globals, "cluster_fingerprint", fingerprint, &msg!("confirm-cluster-fingerprint"))
                };
                let context = welcome.accept(&folder, compare)?.display().to_string();
                let (name, fingerprint) = (&welcome.name, welcome.place.fingerprint()?);
                let next = if is_own {
                    msg!("hint-try-cluster-status")
                } else {
                    Message::text(pasted::export_context(&context))
                };
                let fields = fields![person: name, context, cluster_fingerprint: fingerprint];
                show::with_steps(output, &keys![name, context, fingerprint].json(), fields, [next])
            }
        }
    }
}
