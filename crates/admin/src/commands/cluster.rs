//! `strongroom cluster`: the machines, for operators. Never footage.

mod admission;
mod arguments;
pub(super) mod create;
mod deploy;
mod keys;
mod kinds;
mod line;
mod machines;
mod maintenance;
mod orphans;
mod outsiders;
mod plans;
mod quota;
mod restore;
mod risks;
mod rules;
mod size;
mod span;
mod status;
mod transfer;
mod views;

use std::path::PathBuf;

use clap::Subcommand;
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::units::{format_duration, parse_duration_ms};
use strongroom_i18n::{columns, fields, json, keys};
use strongroom_proto::cluster::{
    AdvanceClockRequest, ListSamplesRequest, ListScrubsRequest, ListScrubsResponse, ListVoterChangesRequest, Outage,
    PlanVoterRequest, PlanVoterResponse, ProposeVoterRequest, Sample, ShowClockRequest, ShowClockResponse,
    SteerScrubRequest, VoterChange, WithdrawVoterRequest,
};
use strongroom_proto::{request, typed};
use strongroom_terminal::output::Output;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{Message, NodeId, RecordSeq, limits, msg, time::DAY_MS};

use admission::Admission;
use arguments::{Pause, Why, Withdrawal};
use machines::Machine;

use crate::show;

#[derive(Debug, Subcommand)]
pub(crate) enum Cluster {
    Create(Box<create::Create>),
    Inventory(deploy::questions::Questions),
    Deploy(deploy::Deploy),
    Upgrade(deploy::upgrade::Upgrade),
    Rules,
    Admit {
        request: PathBuf,
        #[arg(long, value_name = "NODE")]
        keys_of: Option<NodeId>,
    },
    #[command(subcommand)]
    Admission(Admission),
    Size(size::Size),
    Status {
        #[arg(long)]
        check: bool,
    },
    Line {
        #[command(subcommand)]
        step: Option<line::Line>,
    },
    Span {
        #[command(subcommand)]
        step: Option<span::Span>,
    },
    Work,
    Clock,
    Samples {
        #[arg(long = "for", value_name = "LENGTH", value_parser = parse_duration_ms, default_value = "1h")]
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
    Orphans {
        #[command(subcommand)]
        step: Option<orphans::Orphans>,
    },
    SetKind(kinds::SetKind),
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
    Start(Why),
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
        #[arg(value_parser = parse::parse_record_number)]
        record: u64,
    },
    Withdraw(Withdrawal),
    List,
}

impl Cluster {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let ops = || globals.connect_client(UsualRole::Ops);
        match self {
            Self::Create(create) => create.run(globals),
            Self::Inventory(questions) => questions.run(globals),
            Self::Deploy(deploy) => Box::pin(deploy.run(globals)).await,
            Self::Upgrade(upgrade) => Box::pin(upgrade.run(globals)).await,
            Self::Rules => Box::pin(rules::show_rules(globals, &ops()?)).await,
            Self::Keys(keys) => keys.run(globals).await,
            Self::Witness(witness) => witness.run(globals).await,
            Self::TimeAuthority(authority) => authority.run(globals).await,
            Self::Restore(restore) => Box::pin(restore.run(globals)).await,
            Self::Orphans { step } => orphans::list_adopt_or_dispose_orphans(globals, step).await,
            Self::SetKind(order) => order.run(globals, &ops()?).await,
            Self::TransferDisk(transfer) => transfer.run(globals).await,
            Self::Admit { request, keys_of } => admission::propose(globals, &ops()?, &request, keys_of).await,
            Self::Admission(admission) => admission.run(globals).await,
            Self::Voter(voter) => voter.run(globals).await,
            Self::Machine(machine) => machine.run(globals, &ops()?).await,
            Self::Quota { step } => quota::run(globals, &ops()?, step).await,
            Self::Maintenance { step } => maintenance::list_announce_or_end_maintenance(globals, &ops()?, step).await,
            Self::Size(size) => size.run(globals),
            Self::Line { step } => line::show_or_limit_district_links(globals, &ops()?, step).await,
            Self::Span { step } => span::show_or_set_district_span(globals, &ops()?, step).await,
            Self::Work => line::print_background_work(globals, &ops()?).await,
            Self::Status { check } => {
                let status = status::show(globals.output(), &ops()?).await?;
                if check { status::fail_on_grave_concerns(&status) } else { Ok(()) }
            }
            Self::Clock => show_clock(globals.output(), &ops()?.ask(ShowClockRequest {}).await?),
            Self::Samples { span_ms } => {
                let samples = ops()?.ask(ListSamplesRequest { span_ms }).await?.samples;
                globals.output().print_rows(
                    &samples,
                    &columns![it: Sample;
                        at: cell::time(it.at_unix_ms), shards: cell::size(it.used_bytes),
                        room_left: cell::size(it.free_bytes), ingest: cell::size(it.ingested_bytes),
                        still_to_move: cell::size(it.moving_bytes), bad_shards,
                        clock_behind_wall: cell::duration(it.clock_lag_ms), receipts_wait: cell::duration(it.checkpoint_lag_ms),
                        silent_nodes,
                    ],
                )
            }
            Self::Scrub { step: None } => show_scrubs(globals.output(), &ops()?.ask(ListScrubsRequest {}).await?),
            Self::Scrub { step: Some(step) } => {
                let request = match step {
                    Scrub::Start(Why { reason }) => request!(SteerScrubRequest { reason }),
                    Scrub::Pause(Pause { rest_ms, reason }) => request!(SteerScrubRequest { rest_ms, reason }),
                };
                show::print_record_seq(globals, ops()?.ask(request).await?.record_seq)
            }
            Self::AdvanceClock { days, reason } => {
                let request = request!(AdvanceClockRequest { advance_ms: i64::from(days) * DAY_MS, reason });
                let record = RecordSeq(ops()?.ask(request).await?.record_seq);
                show::print_with_notes(globals.output(), &keys![days, record].to_json(), fields![record], [])
            }
        }
    }
}

impl Voter {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.connect_client(if matches!(self, Self::Approve { .. }) {
            UsualRole::Security
        } else {
            UsualRole::Ops
        })?;
        let output = globals.output();
        let plan = async |request: PlanVoterRequest| {
            let planned = client.ask(request).await?;
            if !planned.decisive_district.is_empty() {
                output.warn(msg!("voter-district-concentration-warning", district = planned.decisive_district));
            }
            Ok::<_, Failure>(planned)
        };
        let request = match self {
            Self::List => {
                return output.print_rows(
                    &client.ask(ListVoterChangesRequest {}).await?.changes,
                    &columns![it: VoterChange;
                        proposal: cell::record_from_wire(it.record_seq), old_voter: cell::node_from_wire(it.old_node_id),
                        new_voter: cell::node_from_wire(it.new_node_id), voters: nodes_cell(&it.voter_node_ids),
                        state: cell::code("state", &it.state), reason, proposed_by, ended_by,
                    ],
                );
            }
            Self::Approve { record } => {
                return shown::print_change_and_record(
                    globals,
                    "proposal",
                    record,
                    client.approve_voter(RecordSeq(record)).await?.record_seq,
                );
            }
            Self::Withdraw(Withdrawal { record, reason }) => {
                let request = request!(WithdrawVoterRequest { proposal_record_seq: record, reason });
                return shown::print_change_and_record(
                    globals,
                    "proposal",
                    record,
                    client.ask(request).await?.record_seq,
                );
            }
            Self::Replace { old, new, reason, dry_run } => {
                let planned = plan(request!(PlanVoterRequest { old_node_id: old, new_node_id: new })).await?;
                if dry_run {
                    return show_voter_replacement_plan(output, &planned);
                }
                request!(ProposeVoterRequest { old_node_id: old, new_node_id: new, reason })
            }
            Self::Resize { voters, reason, dry_run } => {
                let planned = plan(request!(PlanVoterRequest { voter_count: voters })).await?;
                if dry_run {
                    return show_voter_replacement_plan(output, &planned);
                }
                if !planned.reason.is_empty() {
                    show_voter_replacement_plan(output, &planned)?;
                    return Err(Failure::failed(msg!("cluster-change-not-proposed")));
                }
                request!(ProposeVoterRequest { voter_node_ids: planned.voters_after, reason })
            }
        };
        let record = client.ask(request).await?.record_seq;
        shown::print_change_and_record(globals, "proposal", record, record)
    }
}

fn show_voter_replacement_plan(output: Output, planned: &PlanVoterResponse) -> Result<(), Failure> {
    let mut json = json::message_to_json(planned);
    json["possible"] = planned.reason.is_empty().into();
    let rows = [
        (
            msg!("label-before-voter-replacement"),
            nodes_cell(&planned.voters_before),
            hex::encode(&planned.policy_before),
        ),
        (msg!("label-after-voter-replacement"), nodes_cell(&planned.voters_after), hex::encode(&planned.policy_after)),
    ];
    output.print_json_or_text(&json, |page| {
        page.write_table(&rows, &columns![it: (Message, Cell, String); voter: it.0, nodes: it.1, policy: it.2]);
        page.write_line("");
        if planned.reason.is_empty() {
            page.write_message(msg!("voter-replacement-possible"));
        } else {
            let message = typed::message_from_wire(&planned.message, planned.message_typed.as_ref());
            let remedy = typed::message_from_wire(&planned.remedy, planned.remedy_typed.as_ref());
            page.write_line(shown::render_refusal_line(output.lang, [&planned.reason, &planned.rule], message, remedy));
        }
    })
}

fn nodes_cell(ids: &[u64]) -> Cell {
    cell::list(ids.iter().copied(), cell::node_from_wire)
}

fn show_scrubs(output: Output, scrubs: &ListScrubsResponse) -> Result<(), Failure> {
    output.print_json_or_text(&json::message_to_json(scrubs), |page| {
        page.write_fields(fields![rests_until: cell::time(scrubs.rests_until_unix_ms)]);
        page.write_table_if_any(&scrubs.scrubs, &columns![it: strongroom_proto::cluster::Scrub;
            disk: it.disk_id, node, state: cell::code("state", &it.state), started: cell::time(it.began_unix_ms),
            shards_read, shards_on_disk, shards_missing: it.missing, shards_corrupt: it.corrupt, shards_extra: it.extra,
            shards_misplaced: it.misplaced, last_finished: cell::time(it.last_finished_unix_ms),
        ]);
    })
}

fn show_clock(output: Output, clock: &ShowClockResponse) -> Result<(), Failure> {
    let behind_ms = clock.wall_unix_ms.saturating_sub(clock.clock_unix_ms);
    let unexplained_ms = behind_ms.saturating_sub(clock.outages_ms).saturating_sub(clock.corrected_ms);
    let mut json = json::message_to_json(clock);
    json["behind_ms"] = behind_ms.into();
    json["unexplained_ms"] = unexplained_ms.into();
    output.print_json_or_text(&json, |page| {
        page.write_fields(fields![
            compliance_clock: cell::time(clock.clock_unix_ms), wall_clock: cell::time(clock.wall_unix_ms),
            clock_behind_wall: cell::duration(behind_ms), recorded_outages: cell::duration(clock.outages_ms),
            corrected_by: cell::duration(clock.corrected_ms), unexplained: cell::duration(unexplained_ms),
            set_ahead: cell::duration(clock.trial_ms), waiting_correction: clock.waiting_correction_id,
        ]);
        page.write_table_if_any(
            &clock.outages,
            &columns![it: Outage;
                outage: cell::record_from_wire(it.record_seq), recorded_length: cell::duration(it.length_ms),
                counted_length: cell::duration(it.right_ms), compliance_clock: cell::time(it.clock_unix_ms),
                wall_clock: cell::time(it.wall_unix_ms), correction: it.correction_id,
            ],
        );
        page.write_line("");
        if !clock.trusted {
            page.write_message(msg!("clock-untrusted-disposal-frozen"));
        }
        if unexplained_ms.unsigned_abs() >= strongroom_custody::keeping::jump::JUMP_MS_MIN {
            page.write_line(describe_clock_remedy(output, clock, behind_ms, unexplained_ms));
        }
        page.write_message(msg!("clock-never-ahead-of-majority"));
    })
}

/// The step that makes the clock trusted again, if the wall clocks are right as they are now.
fn describe_clock_remedy(output: Output, clock: &ShowClockResponse, behind_ms: i64, unexplained_ms: i64) -> String {
    let waits = &clock.waiting_correction_id;
    if !waits.is_empty() {
        return output.lang.render(&msg!("hint-show-pending-correction")) + waits;
    }
    if behind_ms < -limits::CLOCK_APART_MS_MAX {
        return output.lang.render(&msg!("hint-fix-lagging-wall-clocks"));
    }
    let told = output.lang.render(&msg!("hint-fix-clocks-correct-outage"));
    // Either an outage was recorded too long, or one was not recorded.
    let is_false = |outage: &&Outage| outage.right_ms >= -unexplained_ms;
    let which = match clock.outages.iter().find(is_false) {
        Some(outage) if unexplained_ms < 0 => {
            format!("{}={}", outage.record_seq, format_duration(outage.right_ms + unexplained_ms))
        }
        _ => format!("--unrecorded={}", format_duration(unexplained_ms)),
    };
    format!("{told}strongroom correction propose outages {which} --reason …")
}
