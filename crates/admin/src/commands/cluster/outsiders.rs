//! `strongroom cluster witness` and `cluster time-authority`: outsiders who sign the ledger's checkpoints.

use std::fs;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use serde_json::json;
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_i18n::text_file;
use strongroom_proto::ledger::{
    ListTimeStampsRequest, ListWitnessesRequest, SetTimeAuthorityRequest, SetWitnessRequest,
};
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown;
use strongroom_types::{Refusal, UnixMillis, msg};

/// What can be done about witnesses.
#[derive(Debug, Subcommand)]
pub(crate) enum Witness {
    /// Adds a witness to the policy, or changes its address (role: security)
    Add {
        /// The key that `strongroom witness init` printed; confirm it with the witness's operator
        #[arg(value_name = "TEXT")]
        key: String,
        /// Address at which the nodes reach it
        #[arg(value_name = "URL", value_parser = clap::builder::NonEmptyStringValueParser::new())]
        address: String,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Removes a witness from the policy (role: security)
    Remove {
        /// The witness's name in cosignatures, in ASCII
        #[arg(value_name = "NAME")]
        name: String,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Lists the witnesses, how far each has cosigned, and why any is not cosigning
    List,
}

/// What can be done about time-stamps.
#[derive(Debug, Subcommand)]
pub(crate) enum TimeAuthority {
    /// Sets the authority that time-stamps one checkpoint a day (role: security)
    Set {
        /// Address at which the nodes reach it
        #[arg(value_name = "URL", value_parser = clap::builder::NonEmptyStringValueParser::new())]
        address: String,
        /// The authority's certificate, or its root certificate
        #[arg(long, value_name = "FILE")]
        certificate: PathBuf,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Stops requesting time-stamps, and keeps the existing ones (role: security)
    Remove {
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// The authority and its time-stamps, newest first
    Show {
        /// Maximum number of rows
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
                page.print(msg!("hint-distribute-new-policy"));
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
                let certificate = text_file::read(&certificate).map_err(Failure::file("read", &certificate))?;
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
            page.print(msg!("time-authority-not-set"));
        }
        page.thing(&json, &["address"]);
        page.things(&json["stamps"], &["at", "stamped size", "record"]);
    })
}
