//! `strongroom archive`: off-site archives are proposed, approved, watched and read back.

mod drill;
pub(super) mod kit;
pub(super) mod restore;
mod states;
pub(super) mod survivors;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};

use strongroom_client::{Client, Failure};
use strongroom_i18n::cell;
use strongroom_i18n::units::parse_duration_ms;
use strongroom_i18n::{columns, fields, json};
use strongroom_proto::archive::{
    ApproveArchiveRequest, ArchiveProposal, DiscardHistoryRequest, Fork, ListArchivesRequest, ProposeArchiveRequest,
    VerifyArchiveRequest, WithdrawArchiveRequest,
};
use strongroom_proto::{request, typed};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{ArchiveSettings, DecisionText, NodeId, RecordSeq, Refusal, msg};

use crate::show;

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
        #[arg(value_parser = parse::parse_record_number)]
        record: u64,
    },
    Withdraw {
        #[arg(value_parser = parse::parse_record_number)]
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
    Load(Box<survivors::Load>),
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
    #[arg(long = "key-lock", value_name = "LENGTH", value_parser = parse_duration_ms, default_value = "14d")]
    key_lock_ms: i64,
    #[arg(long = "every", value_name = "LENGTH", value_parser = parse_duration_ms, default_value = "5m")]
    every_ms: i64,
    #[arg(long = "bucket-retention", value_name = "LENGTH", value_parser = parse_duration_ms)]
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
                    ..place.into_settings()?
                };
                print_settings_warnings(globals, &settings);
                let settings: strongroom_proto::archive::ArchiveSettings = settings.into();
                propose(globals, request!(ProposeArchiveRequest { name, settings, reason })).await
            }
            Self::Remove { name, reason } => propose(globals, request!(ProposeArchiveRequest { name, reason })).await,
            Self::Approve { record } => approve(globals, RecordSeq(record)).await,
            Self::Withdraw { record } => {
                let request = request!(WithdrawArchiveRequest { proposal_record_seq: record });
                shown::print_change_and_record(
                    globals,
                    "proposal",
                    record,
                    globals.connect_client(UsualRole::Ops)?.ask(request).await?.record_seq,
                )
            }
            Self::Status { waiting } => show_status(globals, waiting.unwrap_or_default()).await,
            Self::Verify { name, no_wait } => {
                let client = globals.connect_client(UsualRole::Ops)?;
                let begun = client.ask(request!(VerifyArchiveRequest { name: &name })).await?;
                if no_wait {
                    show::print_record_seq(globals, begun.record_seq)
                } else {
                    await_read_back(globals, &client, &name).await
                }
            }
            Self::Drill(drill) => drill.run(globals).await,
            Self::RecordDrill { report } => drill::record_drill(globals, &report).await,
            Self::Discard { name, history, records, reason } => {
                let request = request!(DiscardHistoryRequest { name, history, records, reason });
                let fields = fields![record: cell::record_from_wire(globals.connect_client(UsualRole::Legal)?.sign_and_ask(request).await?.record_seq)];
                show::print_with_notes(globals.output(), &fields.to_json(), fields, [msg!("archive-discard-signed")])
            }
            Self::Restore(restore) => restore.run(globals).await,
            Self::Load(load) => load.load_archive_state_onto_node(globals).await,
        }
    }
}

impl Place {
    fn into_settings(self) -> Result<ArchiveSettings, Failure> {
        let whole = |path: PathBuf| {
            Ok::<_, Failure>(
                std::path::absolute(&path).map_err(Failure::file_error_mapper("find", &path))?.display().to_string(),
            )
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

fn print_settings_warnings(globals: &Globals, settings: &ArchiveSettings) {
    settings.warnings().iter().for_each(|caution| globals.output().warn(caution));
}

async fn propose(globals: &Globals, request: ProposeArchiveRequest) -> Result<(), Failure> {
    let has_place = request.settings.is_some();
    let proposed = globals.connect_client(UsualRole::Ops)?.ask(request).await?;
    let untried = (has_place && !proposed.tried).then(|| msg!("archive-not-tried"));
    let notes = untried.into_iter().chain([msg!("hint-approve-archive", record = proposed.record_seq)]);
    show::print_with_notes(
        globals.output(),
        &json::message_to_json(&proposed),
        fields![record: cell::record_from_wire(proposed.record_seq)],
        notes,
    )
}

async fn approve(globals: &Globals, record: RecordSeq) -> Result<(), Failure> {
    let client = globals.connect_client(UsualRole::Security)?;
    let proposals = client.ask(ListArchivesRequest::default()).await?.proposals;
    let found = proposals.into_iter().find(|proposal| proposal.record_seq == record.0);
    let found = found.ok_or_else(|| Refusal::not_found(msg!("the-archive-proposal", record)))?;
    let settings =
        found.settings.map(ArchiveSettings::from).inspect(|settings| print_settings_warnings(globals, settings));
    let text = DecisionText::approve_archive(record, &found.name, settings.as_ref());
    let approved =
        client.sign_text_and_ask(&text, request!(ApproveArchiveRequest { proposal_record_seq: record })).await?;
    shown::print_change_and_record(globals, "proposal", record.0, approved.record_seq)
}

async fn show_status(globals: &Globals, queue_of: String) -> Result<(), Failure> {
    let listed = globals.connect_client(UsualRole::Ops)?.ask(ListArchivesRequest { queue_of }).await?;
    globals.output().print_json_or_text(&json::message_to_json(&listed), |page| {
        for it in &listed.archives {
            let settings = ArchiveSettings::from(it.settings.clone().unwrap_or_default());
            page.write_fields(fields![it;
                off_site_archive: it.name, stored_at: settings.place, archived_items: it.archived,
                size: cell::size(it.copied_bytes), not_archived_yet: it.waiting, lag: cell::duration(it.lag_ms),
                decisions_waiting, lost_without_a_good_copy: it.lost, secrets_withheld: it.withheld,
                metadata_of: cell::time(it.metadata_at_unix_ms),
                keys_locked_until: cell::time(it.keys_locked_until_unix_ms),
                disposals_with_keys_there: it.erasures_pending,
                read_back_at: cell::time(it.verification.map(|last| last.finished_at_unix_ms)),
                drill_passed_at: cell::time(it.drill_passed_at_unix_ms),
            ]);
            page.write_table_if_any(
                &it.forks,
                &columns![fork: Fork;
                    other_history: fork.history, records: fork.records,
                    written_at: cell::time(fork.written_at_unix_ms), given_up_by,
                ],
            );
            let concerns = typed::messages_from_wire(&it.concerns, &it.concerns_typed);
            settings.warnings().into_iter().chain(concerns).for_each(|note| page.write_message(note));
            page.write_line("");
        }
        typed::messages_from_wire(&listed.concerns, &listed.concerns_typed)
            .into_iter()
            .for_each(|concern| page.write_message(concern));
        page.write_table_if_any(
            &listed.proposals,
            &columns![it: ArchiveProposal;
                proposal: cell::record_from_wire(it.record_seq), off_site_archive: it.name,
                stored_at: it.settings.as_ref().map(|settings| &settings.place), reason, proposed_by,
            ],
        );
        if listed.proposals.is_empty() && listed.archives.is_empty() {
            page.write_message(msg!("archive-none"));
        }
        listed.queued_item_ids.iter().for_each(|item| page.write_line(hex::encode(item)));
    })
}

/// Waits for the end of a read-back.
async fn await_read_back(globals: &Globals, client: &Client, name: &str) -> Result<(), Failure> {
    let output = globals.output();
    let mut told = Vec::new();
    let bar = output.new_bytes_progress_bar("", 0);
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
        let concerns = typed::messages_from_wire(&archive.concerns, &archive.concerns_typed);
        // That concern asks for the very read-back that is running.
        let new = concerns.iter().filter(|it| !told.contains(*it) && it.id() != Some("archive-damage-met"));
        new.for_each(|concern| bar.suspend(|| output.warn(concern)));
        told = concerns;
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    bar.finish_and_clear();
    output
        .print_answer(&found, fields![verified: cell::size(found.verified_bytes), missing_or_changed: found.damaged])?;
    match found.damaged {
        0 if found.unread > 0 => {
            Err(Failure::failed(msg!("archive-packs-unread", archive = name, count = found.unread)))
        }
        0 => Ok(()),
        count => Err(Failure::failed(msg!("archive-damage-found", archive = name, count))),
    }
}
