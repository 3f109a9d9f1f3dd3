//! `strongroom cluster witness` and `cluster time-authority`: outsiders who sign the ledger's checkpoints.

use std::fs;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use serde_json::json;
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_proto::ledger::{
    ListTimeStampsRequest, ListWitnessesRequest, SetTimeAuthorityRequest, SetWitnessRequest,
};
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown;
use strongroom_types::{Refusal, UnixMillis, msg};

/// What can be done about witnesses.
#[derive(Debug, Subcommand)]
pub(crate) enum Witness {
    /// Adds a witness to the policy, or gives it another address, as security
    Add {
        /// The key that `strongroom witness init` printed; compare it with its keeper
        #[arg(value_name = "TEXT")]
        key: String,
        /// Where the nodes reach it
        #[arg(value_name = "URL", value_parser = clap::builder::NonEmptyStringValueParser::new())]
        address: String,
        /// Why
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Takes a witness out of the policy, as security
    Remove {
        /// The name under which it cosigns, in ASCII
        #[arg(value_name = "NAME")]
        name: String,
        /// Why
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// The witnesses, how far each has cosigned, and why one does not
    List,
}

/// What can be done about time-stamps.
#[derive(Debug, Subcommand)]
pub(crate) enum TimeAuthority {
    /// Names the authority that stamps one checkpoint a day, as security
    Set {
        /// Where the nodes reach it
        #[arg(value_name = "URL", value_parser = clap::builder::NonEmptyStringValueParser::new())]
        address: String,
        /// Its certificate, or the root above it
        #[arg(long, value_name = "FILE")]
        certificate: PathBuf,
        /// Why
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Asks for no more time-stamps, as security; those that were given stay
    Remove {
        /// Why
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// The authority and its time-stamps, newest first
    Show {
        /// At most so many
        #[arg(long, default_value_t = 10, value_name = "COUNT")]
        limit: usize,
        /// Also write each checkpoint and its time-stamp into this folder
        #[arg(long, value_name = "DIR")]
        to: Option<PathBuf>,
    },
}

impl Witness {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.client(if matches!(self, Self::List) { Usual::Ops } else { Usual::Security })?;
        let listed = client.ask(ListWitnessesRequest {}).await?.witnesses;
        let request = match self {
            Self::Add { key, address, reason } => SetWitnessRequest { key, address, reason, ..Default::default() },
            Self::Remove { name, reason } => {
                let named =
                    listed.iter().filter(|witness| witness.name == name).max_by_key(|witness| witness.record_seq);
                let key = named.ok_or_else(|| Refusal::not_found(msg!("the-named-witness")))?.key.clone();
                SetWitnessRequest { key, reason, ..Default::default() }
            }
            Self::List => {
                let columns = ["name", "address", "state", "cosigned size", "cosigned at", "trouble"];
                return globals.output().things(&listed.iter().map(json::of).collect::<Vec<_>>(), &columns);
            }
        };
        let is_step = request.address.is_empty() || listed.iter().all(|witness| witness.key != request.key);
        let json = json!({ "record": client.decide(request).await?.record_seq });
        globals.output().show(&json, |page| {
            page.thing(&json, &["record"]);
            if is_step {
                page.tell(msg!("hint-distribute-new-policy"));
            }
        })
    }
}

impl TimeAuthority {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let request = match self {
            Self::Show { limit, to } => return show_stamps(globals, limit, to.as_deref()).await,
            Self::Remove { reason } => SetTimeAuthorityRequest { reason, ..Default::default() },
            Self::Set { address, certificate, reason } => {
                let certificate = fs::read_to_string(&certificate).map_err(Failure::file("read", &certificate))?;
                SetTimeAuthorityRequest { address, certificate, reason, ..Default::default() }
            }
        };
        let record = globals.client(Usual::Security)?.decide(request).await?.record_seq;
        globals.output().thing(&json!({ "record": record }), &["record"])
    }
}

async fn show_stamps(globals: &Globals, limit: usize, to: Option<&Path>) -> Result<(), Failure> {
    let client = globals.client(Usual::Ops)?;
    let mut listed = client.ask(ListTimeStampsRequest::default()).await?;
    while let Some(last) = listed.stamps.last().filter(|_| listed.stamps.len() <= limit) {
        let older = client.ask(ListTimeStampsRequest { before_seq: last.record_seq }).await?.stamps;
        if older.is_empty() {
            break;
        }
        listed.stamps.extend(older);
    }
    shown::tell_of_more(globals, listed.stamps.len() > limit);
    let mut stamps = Vec::new();
    for stamp in listed.stamps.iter().take(limit) {
        if let Some(to) = to {
            fs::create_dir_all(to).map_err(Failure::file("write", to))?;
            for (ending, bytes) in [("checkpoint", &stamp.checkpoint), ("tsr", &stamp.reply)] {
                let file = to.join(format!("{}.{ending}", stamp.size));
                fs::write(&file, bytes).map_err(Failure::file("write", &file))?;
            }
        }
        let at = UnixMillis(stamp.at_unix_ms).to_string();
        stamps.push(json!({ "at": at, "stamped_size": stamp.size, "record": stamp.record_seq }));
    }
    let json = json!({ "address": listed.address, "stamps": stamps });
    globals.output().show(&json, |page| {
        if listed.address.is_empty() {
            page.tell(msg!("time-authority-not-set"));
        }
        page.thing(&json, &["address"]);
        page.things(&json["stamps"], &["at", "stamped size", "record"]);
    })
}
