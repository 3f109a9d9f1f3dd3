//! Nodes and disks that are drained, lost or removed, slots that spread over new ones, and what goes elsewhere for it. Each change is a
//! plan first.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use strongroom_client::{Client, Failure};
use strongroom_i18n::units::short_size;
use strongroom_i18n::{cell, columns, fields, json};
use strongroom_proto::cluster::{
    AwayMachine, ChangeMachineRequest, MovingSlot, PlanMachineRequest, PlanStopRequest, PlanStopResponse,
    ShowRepairRequest,
};
use strongroom_proto::{request, typed};
use strongroom_terminal::output::Output;
use strongroom_terminal::parse::patience;
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown;
use strongroom_types::{DiskId, Joint, NodeId, msg};

use super::arguments::{Pause, Why};
use super::plans::{self, Plan};
use super::risks::{further_work, lasts_text, left_behind, show_plan, show_risks, time_left, without_place};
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
        #[arg(long = "in", value_name = "TIME", value_parser = patience)]
        within: Option<Duration>,
    },
    Plan(Box<Plan>),
    Apply {
        plan: PathBuf,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    #[command(alias = "spread")]
    Rebalance {
        #[command(subcommand)]
        step: Option<Rebalance>,
    },
    Repair,
    OkToStop {
        #[arg(required = true, value_name = "NODE|DISTRICT")]
        what: Vec<String>,
        #[arg(long, value_name = "TIME", value_parser = patience)]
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
            Self::Drain(which) => which.change(globals, client, "drain", 0).await,
            Self::Undrain(which) => which.change(globals, client, "undrain", 0).await,
            Self::Remove(which) => which.change(globals, client, "remove", 0).await,
            Self::Lost { which, within } => {
                let lost_in_ms = within.map_or(0, |within| u64::try_from(within.as_millis()).unwrap_or(u64::MAX));
                which.change(globals, client, "lost", lost_in_ms).await
            }
            Self::Plan(plan) => plan.run(globals, client).await,
            Self::Apply { plan, reason } => plans::apply(globals, client, &plan, reason).await,
            Self::Rebalance { step } => spread(globals, client, step).await,
            Self::Repair => repair(globals, client).await,
            Self::OkToStop { what, wait } => ok_to_stop(globals, client, &what, wait.unwrap_or_default()).await,
        }
    }
}

async fn spread(globals: &Globals, client: &Client, step: Option<Rebalance>) -> Result<(), Failure> {
    let plan = request!(PlanMachineRequest { change: "spread" });
    let (change, rest_ms, reason) = match step {
        None => return show_plan(globals, &client.ask(plan).await?),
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
    show::recorded(globals, client.ask(request).await?.record_seq)
}

impl Which {
    async fn change(self, globals: &Globals, client: &Client, change: &str, lost_in_ms: u64) -> Result<(), Failure> {
        let Self { node: node_id, disk: disk_id, reason, dry_run } = self;
        let planned = client.ask(request!(PlanMachineRequest { node_id, disk_id, change })).await?;
        if dry_run {
            return show_plan(globals, &planned);
        }
        let unreadable: u64 = planned.risks.iter().map(|risk| risk.unreadable_volumes).sum();
        if change == "lost" && lost_in_ms == 0 && unreadable > 0 {
            globals.output().warn(msg!("loss-leaves-volumes-unreadable", count = unreadable));
        } else if planned.reason.is_empty() && planned.moving_bytes > 0 && planned.moving_volumes > 0 {
            let (volumes, size) = (planned.moving_volumes, short_size(planned.moving_bytes));
            let lasts = lasts_text(planned.lasts_ms);
            globals.output().warn(msg!("volumes-move-elsewhere", size, volumes, lasts));
            further_work(&planned).into_iter().for_each(|line| globals.output().warn(line));
        }
        if planned.stuck_volumes > 0 {
            globals.output().warn(without_place(planned.stuck_volumes));
        }
        super::risks::bared_districts(&planned).for_each(|line| globals.output().warn(line));
        left_behind(&planned.leaving_media).into_iter().for_each(|line| globals.output().warn(line));
        let request = request!(ChangeMachineRequest { node_id, disk_id, change, lost_in_ms, reason });
        let record = client.ask(request).await?.record_seq;
        // The last slot can move between the plan and the change.
        if change == "remove" && !planned.reason.is_empty() {
            let mut left = client.show_status().await.map(|status| status.unaccounted_media).unwrap_or_default();
            left.retain(|medium| medium.node == node_id.to_string());
            left_behind(&left).into_iter().for_each(|line| globals.output().warn(line));
        }
        shown::done(globals, "node", node_id, record)
    }
}

async fn repair(globals: &Globals, client: &Client) -> Result<(), Failure> {
    let repair = client.ask(ShowRepairRequest {}).await?;
    globals.output().show(&json::of(&repair), |page| {
        page.fields(fields![
            volumes_that_move: repair.waiting_volumes, without_a_place: repair.stuck_volumes,
            left_to_move: cell::size(repair.left_bytes), bytes_a_second: cell::size(repair.rate_bytes),
            lasts: time_left(&repair), spreading: cell::code("spreading", &repair.spreading),
            rests_until: cell::time(repair.spreading_rests_until_unix_ms),
        ]);
        page.sublist(
            &repair.moves,
            &columns![it: MovingSlot;
                volume: it.volume_id, slot, old_node, new_node, move_cause: cell::code("move_cause", &it.cause),
                move_state: cell::code("move_state", &it.state), size: cell::size(it.size_bytes),
                move_moved: cell::size(it.done_bytes), not_made: it.unmade_shards,
            ],
        );
        page.sublist(
            &repair.away,
            &columns![it: AwayMachine;
                node, disk: it.disk_id, away_state: cell::code("away_state", &it.state),
                since: cell::time(it.since_unix_ms), lost_at: cell::time(it.lost_unix_ms),
            ],
        );
        if repair.stuck_volumes > 0 {
            page.print(without_place(repair.stuck_volumes));
        }
    })
}

/// Nodes, and at most one district.
pub(super) fn to_stop(what: &[String]) -> Result<PlanStopRequest, Failure> {
    let nodes: Vec<_> = what.iter().filter_map(|name| name.parse::<NodeId>().ok()).collect();
    let districts: Vec<_> = what.iter().filter(|name| name.parse::<NodeId>().is_err()).collect();
    let ([] | [_]) = districts.as_slice() else {
        return Err(Failure::usage(msg!("hint-name-nodes-or-district")));
    };
    Ok(request!(PlanStopRequest { node_ids: nodes, district: districts.first().map_or("", |name| name.as_str()) }))
}

/// Asks until nodes can be stopped or the time is over, and says what it waits for.
pub(super) async fn await_stop(
    output: Output,
    client: &Client,
    request: PlanStopRequest,
    wait: Duration,
) -> Result<PlanStopResponse, Failure> {
    let (began, mut told) = (Instant::now(), Vec::new());
    loop {
        let concerns = match client.ask(request.clone()).await {
            Ok(planned) if planned.possible || began.elapsed() >= wait => return Ok(planned),
            Ok(planned) => typed::read_all(&planned.concerns, &planned.concerns_typed),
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

async fn ok_to_stop(globals: &Globals, client: &Client, what: &[String], wait: Duration) -> Result<(), Failure> {
    let output = globals.output();
    let planned = await_stop(output, client, to_stop(what)?, wait).await?;
    output.show(&json::of(&planned), |page| {
        if planned.possible {
            page.print(msg!("nodes-safe-to-stop"));
        }
        typed::read_all(&planned.concerns, &planned.concerns_typed).into_iter().for_each(|concern| page.print(concern));
        if !planned.unknown_nodes.is_empty() {
            page.print(msg!("stop-views-unknown", nodes = Joint::Comma.of(&planned.unknown_nodes)));
        }
        show_risks(page, &planned.risks);
    })?;
    if planned.possible { Ok(()) } else { Err(Failure::failed(msg!("hint-keep-nodes-running"))) }
}
