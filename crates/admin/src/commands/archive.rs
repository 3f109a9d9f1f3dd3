//! `strongroom archive`: off-site archives are proposed, approved, watched and read back.

mod drill;
pub(super) mod restore;
mod states;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use serde_json::Value;
use strongroom_client::{Client, Failure};
use strongroom_i18n::json;
use strongroom_i18n::units::length;
use strongroom_proto::archive::{
    ApproveArchiveRequest, DiscardHistoryRequest, ListArchivesRequest, ProposeArchiveRequest, VerifyArchiveRequest,
    WithdrawArchiveRequest,
};
use strongroom_proto::typed;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown;
use strongroom_types::{ArchiveSettings, DecisionText, NodeId, RecordSeq, Refusal, msg};

/// Between two looks at a read-back.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Subcommand)]
pub(crate) enum Archive {
    Add(Box<Add>),
    Remove {
        name: String,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Approve {
        record: u64,
    },
    Withdraw {
        record: u64,
    },
    Status {
        #[arg(long, value_name = "NAME")]
        waiting: Option<String>,
    },
    Verify {
        name: String,
        #[arg(long)]
        no_wait: bool,
    },
    Drill(Box<drill::Drill>),
    RecordDrill {
        #[arg(value_name = "FILE")]
        report: PathBuf,
    },
    Discard {
        name: String,
        #[arg(long, value_name = "NAME")]
        history: String,
        #[arg(long, value_name = "COUNT")]
        records: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Restore(Box<restore::Restore>),
}

/// Where an archive is.
#[derive(Debug, Args)]
struct Place {
    #[arg(value_name = "PLACE")]
    place: String,
    #[arg(long, value_name = "FILE")]
    credentials: Option<PathBuf>,
    #[arg(long, value_name = "NAME", default_value = "us-east-1")]
    region: String,
}

#[derive(Debug, Args)]
pub(crate) struct Add {
    name: String,
    #[command(flatten)]
    place: Place,
    #[arg(long = "node", value_name = "NODE")]
    nodes: Vec<NodeId>,
    #[arg(long = "key-lock", value_name = "LENGTH", value_parser = length, default_value = "14d")]
    key_lock_ms: i64,
    #[arg(long = "every", value_name = "LENGTH", value_parser = length, default_value = "5m")]
    every_ms: i64,
    #[arg(long = "bucket-retention", value_name = "LENGTH", value_parser = length)]
    bucket_retention_ms: Option<i64>,
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u32).range(1..))]
    rate: Option<u32>,
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

impl Archive {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Add(add) => {
                let Add { name, place, nodes, key_lock_ms, every_ms, bucket_retention_ms, rate, reason } = *add;
                let bytes_per_second = u64::from(rate.unwrap_or(0)) << 20;
                let settings = ArchiveSettings {
                    nodes,
                    key_lock_ms,
                    every_ms,
                    bytes_per_second,
                    bucket_retention_ms,
                    ..place.settings()?
                };
                caution(globals, &settings);
                propose(
                    globals,
                    ProposeArchiveRequest { name, settings: Some(settings.into()), reason, ..Default::default() },
                )
                .await
            }
            Self::Remove { name, reason } => {
                propose(globals, ProposeArchiveRequest { name, reason, ..Default::default() }).await
            }
            Self::Approve { record } => approve(globals, RecordSeq(record)).await,
            Self::Withdraw { record } => {
                let request = WithdrawArchiveRequest { proposal_record_seq: record, ..Default::default() };
                shown::done(globals, "proposal", record, globals.client(Usual::Ops)?.ask(request).await?.record_seq)
            }
            Self::Status { waiting } => status(globals, waiting.unwrap_or_default()).await,
            Self::Verify { name, no_wait } => {
                let client = globals.client(Usual::Ops)?;
                let begun = client.ask(VerifyArchiveRequest { name: name.clone(), ..Default::default() }).await?;
                if no_wait {
                    globals.output().thing(&json::of(&begun), &["record"])
                } else {
                    follow(globals, &client, &name).await
                }
            }
            Self::Drill(drill) => drill.run(globals).await,
            Self::RecordDrill { report } => drill::record(globals, &report).await,
            Self::Discard { name, history, records, reason } => {
                let request = DiscardHistoryRequest { name, history, records, reason, ..Default::default() };
                let json = json::of(&globals.client(Usual::Legal)?.decide(request).await?);
                globals.output().show(&json, |page| {
                    page.thing(&json, &["record"]);
                    page.print(msg!("archive-discard-signed"));
                })
            }
            Self::Restore(restore) => restore.run(globals).await,
        }
    }
}

impl Place {
    fn settings(self) -> Result<ArchiveSettings, Failure> {
        let whole = |path: PathBuf| {
            Ok::<_, Failure>(std::path::absolute(&path).map_err(Failure::file("find", &path))?.display().to_string())
        };
        let credentials = self.credentials.map(whole).transpose()?.unwrap_or_default();
        let settings = ArchiveSettings { place: self.place, credentials, ..ArchiveSettings::default() };
        match settings.is_bucket() {
            true if settings.credentials.is_empty() => Err(Failure::usage(msg!("archive-credentials-needed"))),
            true => Ok(ArchiveSettings { region: self.region, ..settings }),
            false if settings.place.contains("://") || !settings.credentials.is_empty() => {
                Err(Failure::usage(msg!("archive-place-invalid")))
            }
            false => Ok(ArchiveSettings { place: whole(settings.place.clone().into())?, ..settings }),
        }
    }
}

fn caution(globals: &Globals, settings: &ArchiveSettings) {
    settings.cautions().iter().for_each(|caution| globals.output().warn(caution));
}

async fn propose(globals: &Globals, request: ProposeArchiveRequest) -> Result<(), Failure> {
    let has_place = request.settings.is_some();
    let proposed = globals.client(Usual::Ops)?.ask(request).await?;
    let json = json::of(&proposed);
    globals.output().show(&json, |page| {
        page.thing(&json, &["record"]);
        if has_place && !proposed.tried {
            page.print(msg!("archive-not-tried"));
        }
        page.print(msg!("hint-approve-archive", record = proposed.record_seq));
    })
}

async fn approve(globals: &Globals, record: RecordSeq) -> Result<(), Failure> {
    let client = globals.client(Usual::Security)?;
    let proposals = client.ask(ListArchivesRequest::default()).await?.proposals;
    let found = proposals.into_iter().find(|proposal| proposal.record_seq == record.0);
    let found = found.ok_or_else(|| Refusal::not_found(msg!("the-archive-proposal", record)))?;
    let settings = found.settings.map(ArchiveSettings::from).inspect(|settings| caution(globals, settings));
    let text = DecisionText::approve_archive(record, &found.name, settings.as_ref());
    let approved =
        client.agree(&text, ApproveArchiveRequest { proposal_record_seq: record.0, ..Default::default() }).await?;
    shown::done(globals, "proposal", record.0, approved.record_seq)
}

async fn status(globals: &Globals, queue_of: String) -> Result<(), Failure> {
    let listed = globals.client(Usual::Ops)?.ask(ListArchivesRequest { queue_of }).await?;
    let json = json::of(&listed);
    globals.output().show(&json, |page| {
        for (archive, shown) in listed.archives.iter().zip(json["archives"].as_array().into_iter().flatten()) {
            page.thing(
                shown,
                &[
                    "off-site archive=name",
                    "stored at=settings.place",
                    "archived items=archived",
                    "size=copied_bytes",
                    "not archived yet=waiting",
                    "lag=lag_ms",
                    "decisions waiting",
                    "lost without a good copy=lost",
                    "secrets withheld=withheld",
                    "metadata of=metadata_at",
                    "keys locked until",
                    "disposals with keys there=erasures_pending",
                    "read back at=verification.finished_at",
                    "drill passed at",
                ],
            );
            page.things(&shown["forks"], &["other history=history", "records", "written at", "given up by"]);
            ArchiveSettings::from(archive.settings.clone().unwrap_or_default())
                .cautions()
                .into_iter()
                .for_each(|caution| page.print(caution));
            typed::read_all(&archive.concerns, &archive.concerns_typed)
                .into_iter()
                .for_each(|concern| page.print(concern));
            page.line("");
        }
        typed::read_all(&listed.concerns, &listed.concerns_typed).into_iter().for_each(|concern| page.print(concern));
        if !listed.proposals.is_empty() {
            page.things(
                &json["proposals"],
                &["proposal=record", "off-site archive=name", "stored at=settings.place", "reason", "proposed by"],
            );
        } else if listed.archives.is_empty() {
            page.print(msg!("archive-none"));
        }
        listed.queued_item_ids.iter().for_each(|item| page.line(hex::encode(item)));
    })
}

/// Waits for the end of a read-back.
async fn follow(globals: &Globals, client: &Client, name: &str) -> Result<(), Failure> {
    let (output, mut told) = (globals.output(), Vec::new());
    let bar = output.bar("", 0);
    let found = loop {
        let archives = client.ask(ListArchivesRequest::default()).await?.archives;
        let archive = archives.into_iter().find(|archive| archive.name == name);
        let archive = archive.ok_or_else(|| Refusal::not_found(msg!("the-archive", archive = name)))?;
        let progress = archive.verification.unwrap_or_default();
        if progress.finished_at_unix_ms != 0 {
            if archive.lost > 0 {
                bar.suspend(|| output.warn(msg!("archive-lacks-lost-items", count = archive.lost)));
            }
            break progress;
        }
        bar.set_length(archive.copied_bytes);
        bar.set_position(progress.verified_bytes);
        let concerns = typed::read_all(&archive.concerns, &archive.concerns_typed);
        concerns
            .iter()
            .filter(|concern| !told.contains(*concern))
            .for_each(|concern| bar.suspend(|| output.warn(concern)));
        told = concerns;
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    bar.finish_and_clear();
    let json: Value = json::of(&found);
    output.thing(&json, &["verified=verified_bytes", "missing or changed=damaged"])?;
    match found.damaged {
        0 if found.unread > 0 => {
            Err(Failure::failed(msg!("archive-packs-unread", archive = name, count = found.unread)))
        }
        0 => Ok(()),
        count => Err(Failure::failed(msg!("archive-damage-found", archive = name, count))),
    }
}
