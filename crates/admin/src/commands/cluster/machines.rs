//! Nodes and disks that are drained, lost or removed, slots that spread over new ones, and what goes elsewhere for it. Each change is a
//! plan first.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use strongroom_client::{Client, Failure};
use strongroom_i18n::units::format_short_size;
use strongroom_i18n::{cell, columns, fields, json};
use strongroom_proto::cluster::{
    AwayMachine, ChangeMachineRequest, MovingSlot, PlanMachineRequest, PlanStopRequest, PlanStopResponse,
    ShowRepairRequest,
};
use strongroom_proto::{request, typed};
use strongroom_terminal::output::Output;
use strongroom_terminal::parse::parse_timeout;
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown;
use strongroom_types::{DiskId, Joint, NodeId, msg};

use super::arguments::{Pause, Why};
use super::plans::{self, Plan};
use super::risks::{
    describe_removed_media, describe_rewrites_and_traffic, describe_slots_without_target, duration_text,
    show_losses_survived_by_class, show_machine_change_plan, time_left_cell,
};
use crate::show;

/// Between two looks whether nodes can be stopped.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Subcommand)]
pub(crate) enum Machine {
    Drain(Which),
    Undrain(Which),
    Remove(Which),
    Lost {
        #[command(flatten)]
        which: Which,
        #[arg(long = "in", value_name = "TIME", value_parser = parse_timeout)]
        within: Option<Duration>,
    },
    Plan(Box<Plan>),
    Apply {
        plan: PathBuf,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Rebalance {
        #[command(subcommand)]
        step: Option<Rebalance>,
    },
    Repair,
    OkToStop {
        #[arg(required = true, value_name = "NODE|DISTRICT")]
        what: Vec<String>,
        #[arg(long, value_name = "TIME", value_parser = parse_timeout)]
        wait: Option<Duration>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum Rebalance {
    Start(Why),
    Pause(Pause),
    End(Why),
}

/// A node or one disk of it.
#[derive(Debug, Args)]
pub(crate) struct Which {
    node: NodeId,
    #[arg(long)]
    disk: Option<DiskId>,
    #[arg(long, value_name = "TEXT")]
    reason: String,
    #[arg(long)]
    dry_run: bool,
}

impl Machine {
    pub(crate) async fn run(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        match self {
            Self::Drain(which) => which.plan_and_apply_change(globals, client, "drain", 0).await,
            Self::Undrain(which) => which.plan_and_apply_change(globals, client, "undrain", 0).await,
            Self::Remove(which) => which.plan_and_apply_change(globals, client, "remove", 0).await,
            Self::Lost { which, within } => {
                let lost_in_ms = within.map_or(0, |within| u64::try_from(within.as_millis()).unwrap_or(u64::MAX));
                which.plan_and_apply_change(globals, client, "lost", lost_in_ms).await
            }
            Self::Plan(plan) => plan.plan_cluster_changes(globals, client).await,
            Self::Apply { plan, reason } => plans::apply_plan_file(globals, client, &plan, reason).await,
            Self::Rebalance { step } => show_or_control_rebalance(globals, client, step).await,
            Self::Repair => show_repair_status(globals, client).await,
            Self::OkToStop { what, wait } => check_safe_to_stop(globals, client, &what, wait.unwrap_or_default()).await,
        }
    }
}

async fn show_or_control_rebalance(globals: &Globals, client: &Client, step: Option<Rebalance>) -> Result<(), Failure> {
    let plan = request!(PlanMachineRequest { change: "spread" });
    let (change, rest_ms, reason) = match step {
        None => return show_machine_change_plan(globals, &client.ask(plan).await?),
        Some(Rebalance::Start(Why { reason })) => {
            if client.ask(plan).await?.moving_volumes == 0 {
                globals.output().warn(msg!("rebalance-nothing-to-move"));
            }
            ("spread", 0, reason)
        }
        Some(Rebalance::Pause(Pause { rest_ms, reason })) => ("rest-spread", rest_ms, reason),
        Some(Rebalance::End(Why { reason })) => ("end-spread", 0, reason),
    };
    let request = request!(ChangeMachineRequest { change, lost_in_ms: u64::try_from(rest_ms).unwrap_or(0), reason });
    show::print_record_seq(globals, client.ask(request).await?.record_seq)
}

impl Which {
    async fn plan_and_apply_change(
        self,
        globals: &Globals,
        client: &Client,
        change: &str,
        lost_in_ms: u64,
    ) -> Result<(), Failure> {
        let Self { node: node_id, disk: disk_id, reason, dry_run } = self;
        let planned = client.ask(request!(PlanMachineRequest { node_id, disk_id, change })).await?;
        if dry_run {
            return show_machine_change_plan(globals, &planned);
        }
        let unreadable: u64 = planned.risks.iter().map(|risk| risk.unreadable_volumes).sum();
        if change == "lost" && lost_in_ms == 0 && unreadable > 0 {
            globals.output().warn(msg!("loss-leaves-volumes-unreadable", count = unreadable));
        } else if planned.reason.is_empty() && planned.moving_bytes > 0 && planned.moving_volumes > 0 {
            let volumes = planned.moving_volumes;
            let size = format_short_size(planned.moving_bytes);
            let lasts = duration_text(planned.lasts_ms);
            globals.output().warn(msg!("volumes-move-elsewhere", size, volumes, lasts));
            describe_rewrites_and_traffic(&planned).into_iter().for_each(|line| globals.output().warn(line));
        }
        if planned.stuck_volumes > 0 {
            globals.output().warn(describe_slots_without_target(planned.stuck_volumes));
        }
        super::risks::catalogue_loss_warnings(&planned).for_each(|line| globals.output().warn(line));
        describe_removed_media(&planned.leaving_media).into_iter().for_each(|line| globals.output().warn(line));
        let request = request!(ChangeMachineRequest { node_id, disk_id, change, lost_in_ms, reason });
        let record = client.ask(request).await?.record_seq;
        // The last slot can move between the plan and the change.
        if change == "remove" && !planned.reason.is_empty() {
            let mut left = client.show_status().await.map(|status| status.unaccounted_media).unwrap_or_default();
            left.retain(|medium| medium.node == node_id.to_string());
            describe_removed_media(&left).into_iter().for_each(|line| globals.output().warn(line));
        }
        shown::print_change_and_record(globals, "node", node_id, record)
    }
}

async fn show_repair_status(globals: &Globals, client: &Client) -> Result<(), Failure> {
    let repair = client.ask(ShowRepairRequest {}).await?;
    globals.output().print_json_or_text(&json::message_to_json(&repair), |page| {
        page.write_fields(fields![
            volumes_that_move: repair.waiting_volumes, without_a_place: repair.stuck_volumes,
            left_to_move: cell::size(repair.left_bytes), bytes_a_second: cell::size(repair.rate_bytes),
            lasts: time_left_cell(&repair), spreading: cell::code("spreading", &repair.spreading),
            rests_until: cell::time(repair.spreading_rests_until_unix_ms),
        ]);
        page.write_table_if_any(
            &repair.moves,
            &columns![it: MovingSlot;
                volume: it.volume_id, slot, old_node, new_node, move_cause: cell::code("move_cause", &it.cause),
                move_state: cell::code("move_state", &it.state), size: cell::size(it.size_bytes),
                move_moved: cell::size(it.done_bytes), not_made: it.unmade_shards,
            ],
        );
        page.write_table_if_any(
            &repair.away,
            &columns![it: AwayMachine;
                node, disk: it.disk_id, away_state: cell::code("away_state", &it.state),
                since: cell::time(it.since_unix_ms), lost_at: cell::time(it.lost_unix_ms),
            ],
        );
        if repair.stuck_volumes > 0 {
            page.write_message(describe_slots_without_target(repair.stuck_volumes));
        }
    })
}

/// Nodes, and at most one district.
pub(super) fn parse_stop_request(what: &[String]) -> Result<PlanStopRequest, Failure> {
    let nodes: Vec<_> = what.iter().filter_map(|name| name.parse::<NodeId>().ok()).collect();
    let districts: Vec<_> = what.iter().filter(|name| name.parse::<NodeId>().is_err()).collect();
    let ([] | [_]) = districts.as_slice() else {
        return Err(Failure::usage(msg!("hint-name-nodes-or-district")));
    };
    Ok(request!(PlanStopRequest { node_ids: nodes, district: districts.first().map_or("", |name| name.as_str()) }))
}

/// Asks until nodes can be stopped or the time is over, and says what it waits for.
pub(super) async fn await_safe_to_stop(
    output: Output,
    client: &Client,
    request: PlanStopRequest,
    wait: Duration,
) -> Result<PlanStopResponse, Failure> {
    let began = Instant::now();
    let mut told = Vec::new();
    loop {
        let concerns = match client.ask(request.clone()).await {
            Ok(planned) if planned.possible || began.elapsed() >= wait => return Ok(planned),
            Ok(planned) => typed::messages_from_wire(&planned.concerns, &planned.concerns_typed),
            Err(error) if error.is_outage() && began.elapsed() < wait => vec![msg!("stop-verdict-unknown")],
            Err(error) => {
                if error.is_outage() {
                    output.warn(msg!("stop-verdict-unknown"));
                }
                return Err(error.into());
            }
        };
        concerns.iter().filter(|concern| !told.contains(*concern)).for_each(|concern| output.warn(concern));
        told = concerns;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn check_safe_to_stop(
    globals: &Globals,
    client: &Client,
    what: &[String],
    wait: Duration,
) -> Result<(), Failure> {
    let output = globals.output();
    let planned = await_safe_to_stop(output, client, parse_stop_request(what)?, wait).await?;
    output.print_json_or_text(&json::message_to_json(&planned), |page| {
        if planned.possible {
            page.write_message(msg!("nodes-safe-to-stop"));
        }
        typed::messages_from_wire(&planned.concerns, &planned.concerns_typed)
            .into_iter()
            .for_each(|concern| page.write_message(concern));
        if !planned.unknown_nodes.is_empty() {
            page.write_message(msg!("stop-views-unknown", nodes = Joint::Comma.join(&planned.unknown_nodes)));
        }
        show_losses_survived_by_class(page, &planned.risks);
    })?;
    if planned.possible { Ok(()) } else { Err(Failure::failed(msg!("hint-keep-nodes-running"))) }
}
