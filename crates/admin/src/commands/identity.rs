//! `strongroom identity`: people draw their own keys where they sit. The key stays there; a request goes out, and a welcome
//! comes back.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use serde_json::json;
use strongroom_bootstrap::welcome::{self, Welcome};
use strongroom_client::Failure;
use strongroom_terminal::session::{Globals, own_folder};
use strongroom_types::{PrincipalId, msg};

use crate::compared::{Compared, same_cluster};
use crate::pasted;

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

/// Where identities are.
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
                let json = json!({
                    "name": name.as_str(),
                    "request": drawn.request.display().to_string(),
                    "fingerprint": drawn.fingerprint,
                });
                output.show(&json, |page| {
                    page.thing(&json, &["person=name", "key request=request", "fingerprint"]);
                    page.line("");
                    page.line(output.render(&msg!("hint-send-identity-request")));
                })
            }
            Self::Accept { file, at, compared } => {
                let folder = at.folder()?;
                let is_own = own_folder().as_ref() == Some(&folder);
                let welcome = Welcome::read(&file)?;
                let compare = |fingerprint: &str| {
                    compared.check(globals, "cluster fingerprint", fingerprint, &same_cluster(output))
                };
                let context = welcome.accept(&folder, compare)?.display().to_string();
                let json = json!({
                    "name": welcome.name,
                    "context": context,
                    "fingerprint": welcome.place.fingerprint()?,
                });
                output.show(&json, |page| {
                    page.thing(&json, &["person=name", "context", "cluster fingerprint=fingerprint"]);
                    page.line("");
                    if is_own {
                        page.line(output.render(&msg!("hint-try-cluster-status")));
                    } else {
                        page.line(pasted::export_context(&context));
                    }
                })
            }
        }
    }
}
