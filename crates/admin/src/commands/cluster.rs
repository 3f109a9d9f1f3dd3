//! `strongroom cluster`: the machines, for operators. Never footage.

mod admission;
pub(super) mod create;
mod deploy;
mod keys;
mod machines;
mod maintenance;
mod orphans;
mod outsiders;
mod plans;
mod quota;
mod restore;
mod risks;
mod transfer;
mod views;

use std::path::PathBuf;
use std::time::Duration;

use clap::Subcommand;
use serde_json::{Value, json};
use strongroom_client::{Client, Failure};
use strongroom_i18n::json;
use strongroom_i18n::units::{length, length_text, short_size};
use strongroom_proto::cluster::{
    AdvanceClockRequest, DiskStatus, ListSamplesRequest, ListScrubsRequest, ListScrubsResponse,
    ListVoterChangesRequest, NodeStatus, Outage, PlanVoterRequest, PlanVoterResponse, ProposeVoterRequest,
    ShowClockRequest, ShowClockResponse, ShowRepairRequest, SteerScrubRequest, WithdrawVoterRequest,
};
use strongroom_proto::typed;
use strongroom_terminal::output::Output;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown;
use strongroom_types::{DiskId, Joint, Message, NodeId, RecordSeq, limits, msg, time::DAY_MS};

use admission::Admission;
use machines::{Machine, Pause, health};
use risks::show_risks;

#[derive(Debug, Subcommand)]
pub(crate) enum Cluster {
    Create(Box<create::Create>),
    Deploy(deploy::Deploy),
    Upgrade(deploy::upgrade::Upgrade),
    Admit {
        request: PathBuf,
        #[arg(long, value_name = "NODE")]
        keys_of: Option<NodeId>,
    },
    #[command(subcommand)]
    Admission(Admission),
    Status,
    Clock,
    Samples {
        #[arg(long = "for", value_name = "LENGTH", value_parser = length, default_value = "1h")]
        span_ms: i64,
    },
    Quota {
        #[command(subcommand)]
        step: Option<quota::Quota>,
    },
    Maintenance {
        #[command(subcommand)]
        step: Option<maintenance::Maintenance>,
    },
    Scrub {
        #[command(subcommand)]
        step: Option<Scrub>,
    },
    #[command(subcommand)]
    Voter(Voter),
    #[command(subcommand)]
    Keys(keys::Keys),
    #[command(subcommand)]
    Witness(outsiders::Witness),
    #[command(subcommand)]
    TimeAuthority(outsiders::TimeAuthority),
    #[command(subcommand)]
    Restore(restore::Restore),
    #[command(alias = "strays")]
    Orphans {
        #[command(subcommand)]
        step: Option<orphans::Orphans>,
    },
    TransferDisk(transfer::TransferDisk),
    #[command(flatten)]
    Machine(Machine),
    AdvanceClock {
        #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(u32).range(1..=36_600))]
        days: u32,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum Scrub {
    Start {
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Pause(Pause),
}

#[derive(Debug, Subcommand)]
pub(crate) enum Voter {
    Replace {
        old: NodeId,
        new: NodeId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
        #[arg(long)]
        dry_run: bool,
    },
    Resize {
        #[arg(value_parser = clap::value_parser!(u32).range(3..=5))]
        voters: u32,
        #[arg(long, value_name = "TEXT")]
        reason: String,
        #[arg(long)]
        dry_run: bool,
    },
    Approve {
        record: u64,
    },
    Withdraw {
        record: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    List,
}

/// After this, the status is shown without the end of the repair.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(5);

impl Cluster {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let this = match self {
            Self::Create(create) => return create.run(globals),
            Self::Deploy(deploy) => return Box::pin(deploy.run(globals)).await,
            Self::Upgrade(upgrade) => return Box::pin(upgrade.run(globals)).await,
            Self::Keys(keys) => return keys.run(globals).await,
            Self::Witness(witness) => return witness.run(globals).await,
            Self::TimeAuthority(authority) => return authority.run(globals).await,
            Self::Restore(restore) => return restore.run(globals),
            Self::Orphans { step } => return orphans::run(globals, step).await,
            Self::TransferDisk(transfer) => return transfer.run(globals).await,
            Self::Admission(admission) => match admission.run_offline(globals)? {
                Some(admission) => Self::Admission(admission),
                None => return Ok(()),
            },
            other => other,
        };
        let approves = matches!(this, Self::Voter(Voter::Approve { .. }) | Self::Admission(Admission::Approve { .. }));
        let client = globals.client(if approves { Usual::Security } else { Usual::Ops })?;
        match this {
            Self::Create(_)
            | Self::Deploy(_)
            | Self::Upgrade(_)
            | Self::Keys(_)
            | Self::Witness(_)
            | Self::TimeAuthority(_)
            | Self::Restore(_)
            | Self::TransferDisk(_)
            | Self::Orphans { .. } => Ok(()),
            Self::Admit { request, keys_of } => admission::propose(globals, &client, &request, keys_of).await,
            Self::Admission(admission) => admission.run(globals, &client).await,
            Self::Voter(voter) => voter.run(globals, &client).await,
            Self::Machine(machine) => machine.run(globals, &client).await,
            Self::Quota { step } => quota::run(globals, &client, step).await,
            Self::Maintenance { step } => maintenance::run(globals, &client, step).await,
            Self::Status => show_status(globals, &client).await,
            Self::Clock => show_clock(globals, &client.ask(ShowClockRequest {}).await?),
            Self::Samples { span_ms } => {
                let samples = client.ask(ListSamplesRequest { span_ms }).await?.samples;
                let columns = [
                    "at",
                    "shards=used_bytes",
                    "room left=free_bytes",
                    "ingest=ingested_bytes",
                    "still to move=moving_bytes",
                    "bad shards",
                    "clock behind wall=clock_lag_ms",
                    "receipts wait=checkpoint_lag_ms",
                    "silent nodes",
                ];
                globals.output().things(&samples.iter().map(json::of).collect::<Vec<_>>(), &columns)
            }
            Self::Scrub { step: None } => show_scrubs(globals, &client.ask(ListScrubsRequest {}).await?),
            Self::Scrub { step: Some(step) } => {
                let (rest_ms, reason) = match step {
                    Scrub::Start { reason } => (0, reason),
                    Scrub::Pause(Pause { rest_ms, reason }) => (rest_ms, reason),
                };
                let request = SteerScrubRequest { rest_ms, reason, ..Default::default() };
                let record = client.ask(request).await?.record_seq;
                globals.output().thing(&json!({ "record": record }), &["record"])
            }
            Self::AdvanceClock { days, reason } => {
                let advance_ms = i64::from(days) * DAY_MS;
                let request = AdvanceClockRequest { advance_ms, reason, ..Default::default() };
                let record = client.ask(request).await?.record_seq;
                globals.output().thing(&json!({ "days": days, "record": record }), &["record"])
            }
        }
    }
}

impl Voter {
    async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let (number, record) = match self {
            Self::List => {
                let changes = client.ask(ListVoterChangesRequest {}).await?.changes;
                let columns = [
                    "proposal=record",
                    "old voter=old",
                    "new voter=new",
                    "voters=voter_nodes",
                    "state",
                    "reason",
                    "proposed by",
                    "ended by",
                ];
                return globals.output().things(&changes.iter().map(json::of).collect::<Vec<_>>(), &columns);
            }
            Self::Replace { old, new, reason, dry_run } => {
                let (old_node_id, new_node_id) = (old.0, new.0);
                let planned = client.ask(PlanVoterRequest { old_node_id, new_node_id, ..Default::default() }).await?;
                if !planned.decisive_district.is_empty() {
                    globals.output().warn(one_district_decides(globals.output(), &planned.decisive_district));
                }
                if dry_run {
                    return show_plan(globals, &planned);
                }
                let request = ProposeVoterRequest { old_node_id, new_node_id, reason, ..Default::default() };
                let record = client.ask(request).await?.record_seq;
                (record, record)
            }
            Self::Resize { voters, reason, dry_run } => {
                let planned = client.ask(PlanVoterRequest { voter_count: voters, ..Default::default() }).await?;
                if !planned.decisive_district.is_empty() {
                    globals.output().warn(one_district_decides(globals.output(), &planned.decisive_district));
                }
                if dry_run {
                    return show_plan(globals, &planned);
                }
                if !planned.reason.is_empty() {
                    show_plan(globals, &planned)?;
                    return Err(Failure::failed(msg!("cluster-change-not-proposed")));
                }
                let voter_node_ids = planned.voters_after;
                let request = ProposeVoterRequest { voter_node_ids, reason, ..Default::default() };
                let record = client.ask(request).await?.record_seq;
                (record, record)
            }
            Self::Approve { record } => (record, client.approve_voter(RecordSeq(record)).await?.record_seq),
            Self::Withdraw { record, reason } => {
                let request = WithdrawVoterRequest { proposal_record_seq: record, reason, ..Default::default() };
                (record, client.ask(request).await?.record_seq)
            }
        };
        shown::done(globals, "proposal", number, record)
    }
}

fn one_district_decides(output: Output, district: &str) -> String {
    output.lang.render(&msg!("voter-district-concentration-warning", district))
}

fn show_plan(globals: &Globals, planned: &PlanVoterResponse) -> Result<(), Failure> {
    let mut json = json::of(planned);
    json["possible"] = planned.reason.is_empty().into();
    let output = globals.output();
    output.show(&json, |page| {
        let row = |what: &str, voters: &[u64], policy: &[u8]| {
            vec![what.to_owned(), names(voters).join(" "), hex::encode(policy)]
        };
        page.table(
            &["voter", "nodes", "policy"],
            &[
                row(
                    &output.render(&msg!("label-before-voter-replacement")),
                    &planned.voters_before,
                    &planned.policy_before,
                ),
                row(
                    &output.render(&msg!("label-after-voter-replacement")),
                    &planned.voters_after,
                    &planned.policy_after,
                ),
            ],
        );
        page.line("");
        if planned.reason.is_empty() {
            page.line(output.render(&msg!("voter-replacement-possible")));
        } else {
            let message = typed::read(&planned.message, planned.message_typed.as_ref());
            let remedy = typed::read(&planned.remedy, planned.remedy_typed.as_ref());
            page.line(shown::refused(output.lang, [&planned.reason, &planned.rule], message, remedy));
        }
    })
}

fn names(nodes: &[u64]) -> Vec<String> {
    nodes.iter().map(|node| NodeId(*node).to_string()).collect()
}

async fn show_status(globals: &Globals, client: &Client) -> Result<(), Failure> {
    let status = views::status_or_views(globals.output(), client).await?;
    let mut json = json::of(&status);
    if !status.concerns.is_empty()
        && let Ok(Ok(repair)) = tokio::time::timeout(REPAIR_TIMEOUT, client.ask(ShowRepairRequest {})).await
        && repair.left_bytes > 0
    {
        (json["left_bytes"], json["left_ms"]) = (repair.left_bytes.into(), repair.left_ms.into());
    }
    json["healthy"] = status.concerns.is_empty().into();
    let output = globals.output();
    output.show(&json.clone(), |page| {
        page.line(health(output, &status));
        if status.checkpoint_lag_ms == 0 {
            json["checkpoint_lag_ms"] = Value::Null;
        }
        page.thing(
            &json,
            &[
                "cluster",
                "cluster fingerprint=fingerprint",
                "trial",
                "leader",
                "term",
                "rules version",
                "rules held back by",
                "items",
                "days until full",
                "ledger=ledger_size",
                "checkpoint=checkpoint_size",
                "receipts wait=checkpoint_lag_ms",
                "compliance clock=clock",
                "repair queue",
                "repairing since",
                "left to move=left_bytes",
                "lasts=left_ms",
                "left to re-encode=reencoding.narrow_bytes",
                "old shards kept of=reencoding.kept_bytes",
            ],
        );
        if status.reencoding.is_some_and(|reencoding| reencoding.waits) {
            page.print(msg!("reencoding-waits"));
        }
        for (node, status) in json["nodes"].as_array_mut().into_iter().flatten().zip(&status.nodes) {
            node["disks"] = output.render(&disks(output, status)).into();
            let unknown = || output.render(&msg!("label-view-unknown")).into();
            if !status.view_known {
                node["unreached_nodes"] = unknown();
            }
            node["clock_offset_ms"] = status
                .clock_offset_ms
                .map_or_else(unknown, |ms| (ms.saturating_add(ms.signum() * 500) / 1000 * 1000).into());
            // A build from a source archive.
            if status.commit == "unknown" {
                node["commit"] = Value::Null;
            }
        }
        let columns =
            ["node=name", "district", "state", "raft role", "applied=applied_index", "bad shards", "disks", "address"];
        page.things(&json["nodes"], &columns);
        page.things(&json["nodes"], &["node=name", "clock offset=clock_offset_ms", "does not reach=unreached_nodes"]);
        page.things(&json["nodes"], &["node=name", "version", "commit", "data version", "rules version"]);
        page.things(&json["maintenances"], &maintenance::COLUMNS);
        show_risks(page, &status.risks);
        let idle = status.nodes.iter().flat_map(idle_disks).collect();
        page.things(&idle, &["disk", "node", "state", "disk.reason=why"]);
        page.things(&json["volumes"], &["volume", "scheme", "volume.state", "size=user_bytes", "slots=nodes"]);
        let columns = [
            "bad shard=fault",
            "item",
            "chunk",
            "volume",
            "slot",
            "node",
            "disk",
            "first seen",
            "not repaired=hindrance",
        ];
        page.things(&json["bad_shards"], &columns);
    })
}

fn show_scrubs(globals: &Globals, scrubs: &ListScrubsResponse) -> Result<(), Failure> {
    let json = json::of(scrubs);
    globals.output().show(&json.clone(), |page| {
        page.thing(&json, &["rests until"]);
        let columns = [
            "disk",
            "node",
            "state",
            "started=began",
            "shards read",
            "shards on disk",
            "shards missing=missing",
            "shards corrupt=corrupt",
            "shards extra=extra",
            "shards misplaced=misplaced",
            "last finished",
        ];
        page.things(&json["scrubs"], &columns);
    })
}

fn show_clock(globals: &Globals, clock: &ShowClockResponse) -> Result<(), Failure> {
    let behind_ms = clock.wall_unix_ms.saturating_sub(clock.clock_unix_ms);
    let unexplained_ms = behind_ms.saturating_sub(clock.outages_ms).saturating_sub(clock.corrected_ms);
    let mut json = json::of(clock);
    json["behind_ms"] = behind_ms.into();
    json["unexplained_ms"] = unexplained_ms.into();
    let output = globals.output();
    output.show(&json, |page| {
        page.thing(
            &json,
            &[
                "compliance clock=clock",
                "wall clock=wall",
                "clock behind wall=behind_ms",
                "recorded outages=outages_ms",
                "corrected by=corrected_ms",
                "unexplained=unexplained_ms",
                "set ahead=trial_ms",
                "waiting correction",
            ],
        );
        let columns = [
            "outage=record",
            "recorded length=length_ms",
            "counted length=right_ms",
            "compliance clock=clock",
            "wall clock=wall",
            "correction",
        ];
        page.things(&json["outages"], &columns);
        page.line("");
        if !clock.trusted {
            page.line(output.render(&msg!("clock-untrusted-disposal-frozen")));
        }
        if unexplained_ms.unsigned_abs() >= strongroom_custody::keeping::jump::JUMP_MS_MIN {
            page.line(what_fixes(output, clock, behind_ms, unexplained_ms));
        }
        page.line(output.render(&msg!("clock-never-ahead-of-majority")));
    })
}

/// What thaws a clock that is not trusted, if the wall clocks are right as they are now.
fn what_fixes(output: Output, clock: &ShowClockResponse, behind_ms: i64, unexplained_ms: i64) -> String {
    let waits = &clock.waiting_correction_id;
    if !waits.is_empty() {
        return output.render(&msg!("hint-show-pending-correction")).to_owned() + waits;
    }
    if behind_ms < -limits::CLOCK_APART_MS_MAX {
        return output.render(&msg!("hint-fix-lagging-wall-clocks")).to_owned();
    }
    let told = output.render(&msg!("hint-fix-clocks-correct-outage"));
    // What an outage was recorded too long by, or what no record names.
    let is_false = |outage: &&Outage| outage.right_ms >= -unexplained_ms;
    let which = match clock.outages.iter().find(is_false).filter(|_| unexplained_ms < 0) {
        Some(outage) => format!("{}={}", outage.record_seq, length_text(outage.right_ms + unexplained_ms)),
        None => format!("--unrecorded={}", length_text(unexplained_ms)),
    };
    format!("{told}strongroom correction propose outages {which} --reason …")
}

/// The disks of a node in a few words.
fn disks(output: Output, node: &NodeStatus) -> Message {
    let size = |bytes| output.lang.value("size", &short_size(bytes));
    let disk = |disk: &DiskStatus| {
        let id = DiskId::try_from(&disk.disk_id[..]).map(|id| id.short()).unwrap_or_default();
        let (used, free) = (size(disk.used_bytes), size(disk.free_bytes));
        msg!("disk-state-and-usage", disk = id, state = Message::term(&disk.state), used, free)
    };
    Joint::Semicolon.of(node.disks.iter().map(disk))
}

/// Disks that take no shards, and that of the metadata where it is nearly full.
fn idle_disks(node: &NodeStatus) -> Vec<Value> {
    let idle = node.disks.iter().filter(|disk| !disk.why.is_empty()).map(|disk| {
        let mut disk = json::of(disk);
        disk["node"] = node.name.as_str().into();
        disk
    });
    let free = node.metadata_free_bytes;
    let is_short = free > 0 && free < limits::METADATA_ROOM_FOR_UPLOADS;
    let why = || format!("{} free for metadata; make room, or uploads are refused", short_size(free));
    let metadata =
        is_short.then(|| json!({ "disk": "metadata", "node": node.name, "state": "nearly full", "why": why() }));
    idle.chain(metadata).collect()
}
