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

#[derive(Debug, Subcommand)]
pub(crate) enum Witness {
    Add {
        #[arg(value_name = "TEXT")]
        key: String,
        #[arg(value_name = "URL", value_parser = clap::builder::NonEmptyStringValueParser::new())]
        address: String,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Remove {
        #[arg(value_name = "NAME")]
        name: String,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    List,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TimeAuthority {
    Set {
        #[arg(value_name = "URL", value_parser = clap::builder::NonEmptyStringValueParser::new())]
        address: String,
        #[arg(long, value_name = "FILE")]
        certificate: PathBuf,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Remove {
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Show {
        #[arg(long, default_value_t = 10, value_name = "COUNT")]
        limit: usize,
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
