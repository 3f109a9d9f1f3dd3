//! `strongroom cluster witness` and `cluster time-authority`: outsiders who sign the ledger's checkpoints.

use std::fs;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{columns, fields, keys, text_file};
use strongroom_proto::ledger::{
    ListTimeStampsRequest, ListWitnessesRequest, SetTimeAuthorityRequest, SetWitnessRequest, TimeStamp,
};
use strongroom_proto::request;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{Refusal, UnixMillis, msg};

use super::arguments::Why;
use crate::show;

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
    Remove(Why),
    Show {
        #[arg(long, default_value_t = 10, value_name = "COUNT")]
        limit: usize,
        #[arg(long, value_name = "DIR")]
        to: Option<PathBuf>,
    },
}

impl Witness {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client =
            globals.connect_client(if matches!(self, Self::List) { UsualRole::Ops } else { UsualRole::Security })?;
        let listed = client.ask(ListWitnessesRequest {}).await?.witnesses;
        let request = match self {
            Self::Add { key, address, reason } => request!(SetWitnessRequest { key, address, reason }),
            Self::Remove { name, reason } => {
                let named =
                    listed.iter().filter(|witness| witness.name == name).max_by_key(|witness| witness.record_seq);
                let key = named.ok_or_else(|| Refusal::not_found(msg!("the-named-witness")))?.key.clone();
                request!(SetWitnessRequest { key, reason })
            }
            Self::List => {
                return globals.output().print_rows(
                    &listed,
                    &columns![it: strongroom_proto::ledger::Witness;
                        name, address, state: cell::code("state", &it.state), cosigned_size,
                        cosigned_at: cell::time(it.cosigned_at_unix_ms),
                        trouble: cell::message_from_wire(&it.trouble, &it.trouble_typed),
                    ],
                );
            }
        };
        let is_step = request.address.is_empty() || listed.iter().all(|witness| witness.key != request.key);
        let fields = fields![record: Cell::Record(client.sign_and_ask(request).await?.record_seq)];
        show::print_with_notes(
            globals.output(),
            &fields.to_json(),
            fields,
            is_step.then(|| msg!("hint-distribute-new-policy")),
        )
    }
}

impl TimeAuthority {
    pub(super) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let request = match self {
            Self::Show { limit, to } => return show_stamps(globals, limit, to.as_deref()).await,
            Self::Remove(Why { reason }) => request!(SetTimeAuthorityRequest { reason }),
            Self::Set { address, certificate, reason } => {
                let certificate =
                    text_file::read(&certificate).map_err(Failure::file_error_mapper("read", &certificate))?;
                request!(SetTimeAuthorityRequest { address, certificate, reason })
            }
        };
        show::print_record_seq(
            globals,
            globals.connect_client(UsualRole::Security)?.sign_and_ask(request).await?.record_seq,
        )
    }
}

async fn show_stamps(globals: &Globals, limit: usize, to: Option<&Path>) -> Result<(), Failure> {
    let client = globals.connect_client(UsualRole::Ops)?;
    let mut listed = client.ask(ListTimeStampsRequest::default()).await?;
    while let Some(last) = listed.stamps.last()
        && listed.stamps.len() <= limit
    {
        let older = client.ask(ListTimeStampsRequest { before_seq: last.record_seq }).await?.stamps;
        if older.is_empty() {
            break;
        }
        listed.stamps.extend(older);
    }
    shown::warn_if_list_cut(globals, listed.stamps.len() > limit);
    listed.stamps.truncate(limit);
    if let Some(to) = to {
        for stamp in &listed.stamps {
            fs::create_dir_all(to).map_err(Failure::file_error_mapper("write", to))?;
            for (ending, bytes) in [("checkpoint", &stamp.checkpoint), ("tsr", &stamp.reply)] {
                let file = to.join(format!("{}.{ending}", stamp.size));
                fs::write(&file, bytes).map_err(Failure::file_error_mapper("write", &file))?;
            }
        }
    }
    let columns = columns![it: TimeStamp;
        at: UnixMillis(it.at_unix_ms), stamped_size: it.size, record: Cell::Record(it.record_seq),
    ];
    let stamps: Vec<_> = listed.stamps.iter().map(|stamp| columns.fields_of_row(stamp)).collect();
    globals.output().print_json_or_text(&keys![address: listed.address, stamps].to_json(), |page| {
        if listed.address.is_empty() {
            page.write_message(msg!("time-authority-not-set"));
        }
        page.write_fields(fields![listed; address]);
        page.write_table_if_any(&listed.stamps, &columns);
    })
}
