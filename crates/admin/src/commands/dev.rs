//! `strongroom dev`: a cluster of real node processes on this machine, with its own authorities and identities.

use std::path::{Path, PathBuf};
use std::slice;
use std::time::Duration;

use clap::{Args, Subcommand};
use serde_json::{Value, json};
use strongroom_bootstrap::clock;
use strongroom_client::{Client, Failure};
use strongroom_devcluster::create::{self, Plan};
use strongroom_devcluster::folder::{DevFolder, NodeFolder};
use strongroom_devcluster::process::{self, Signal};
use strongroom_devcluster::start::{UP_TIMEOUT, bring_up};
use strongroom_devcluster::station::StationFolder;
use strongroom_devcluster::{console, health, node, samples};
use strongroom_profile::Profile;
use strongroom_proto::cluster::ShowStatusResponse;
use strongroom_terminal::output::Output;
use strongroom_terminal::profile_file;
use strongroom_terminal::session::Globals;
use strongroom_types::{ErasureScheme, msg};

use crate::passphrase::Passphrase;
use crate::{migration, pasted};

/// A node that was told to end gets this long.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
/// A killed process is gone after this long, or the machine is in trouble.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, Subcommand)]
pub(crate) enum Dev {
    Up {
        #[command(flatten)]
        at: At,
        #[command(flatten)]
        shape: Shape,
        #[arg(long)]
        no_console: bool,
        #[arg(long)]
        samples: bool,
    },
    Status {
        #[command(flatten)]
        at: At,
    },
    Stop {
        #[command(flatten)]
        which: Which,
    },
    Start {
        #[command(flatten)]
        which: Which,
    },
    Kill {
        #[command(flatten)]
        which: Which,
    },
    AddNode {
        #[command(flatten)]
        at: At,
        #[arg(long)]
        district: Option<String>,
        #[arg(long)]
        can_vote: bool,
    },
    Down {
        #[command(flatten)]
        at: At,
        #[arg(long)]
        delete: bool,
    },
}

/// Where the cluster is.
#[derive(Debug, Args)]
pub(crate) struct At {
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
}

/// Which nodes of it.
#[derive(Debug, Args)]
pub(crate) struct Which {
    #[arg(required = true, value_name = "NODE")]
    nodes: Vec<String>,
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct Shape {
    #[arg(long, default_value_t = 6, value_name = "COUNT")]
    nodes: u64,
    #[arg(long, default_value_t = 3, value_name = "COUNT")]
    districts: u64,
    #[arg(long, default_value = "4+2", value_name = "K+M")]
    scheme: ErasureScheme,
    #[arg(long = "profile", value_name = "FILE")]
    profiles: Vec<PathBuf>,
}

impl Dev {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        match self {
            Self::Up { at, shape, no_console, samples } => {
                let cluster = up(&at.dir, &shape, output).await?;
                if samples && Client::connect(&cluster.context()?, Some("ops"))?.show_status().await?.items == 0 {
                    Box::pin(samples::add(&cluster)).await?;
                }
                let station = StationFolder::of(&cluster);
                if station.exists() {
                    station.bring_up().await?;
                }
                if !no_console {
                    Box::pin(console::bring_up(&cluster, &Passphrase::default().on_demand(output))).await?;
                }
                show_places(&cluster, output)
            }
            Self::Status { at } => show_status(&DevFolder::open(&at.dir)?, output).await,
            Self::Stop { which } => end(&which, Signal::Terminate, STOP_TIMEOUT, output).await,
            Self::Kill { which } => end(&which, Signal::Kill, KILL_TIMEOUT, output).await,
            Self::Start { which } => start_again(&which, output).await,
            Self::AddNode { at, district, can_vote } => {
                add_node(&at.dir, node::NewNode { district, can_vote }, output).await
            }
            Self::Down { at, delete } => down(&at.dir, delete, output).await,
        }
    }
}

async fn up(dir: &Path, shape: &Shape, output: Output) -> Result<DevFolder, Failure> {
    let cluster = if DevFolder::exists(dir) {
        let cluster = DevFolder::open(dir)?;
        migration::where_due(cluster.nodes().map(|node| node.config()), output)?;
        cluster
    } else {
        let plan = Plan::new(shape.nodes, shape.districts, shape.scheme, profiles(&shape.profiles)?)?;
        create::create(dir, &plan, &clock::system()?)?
    };
    bring_up(&cluster, &output).await?;
    Ok(cluster)
}

fn profiles(files: &[PathBuf]) -> Result<Vec<(Profile, String)>, Failure> {
    if files.is_empty() {
        return Ok(create::default_profiles());
    }
    files.iter().map(|file| profile_file::checked(file).map(|(text, profile)| (profile, text))).collect()
}

async fn start_again(which: &Which, output: Output) -> Result<(), Failure> {
    let cluster = DevFolder::open(&which.dir)?;
    for name in &which.nodes {
        process::start(&cluster.node(name)?)?;
    }
    if quorum_runs(&cluster) {
        health::wait(&cluster, &which.nodes, UP_TIMEOUT).await?;
        output.warn(output.lang.pair(output.render(&msg!("label-nodes-in-service")), which.nodes.join(" ")));
    } else {
        health::wait_opened(&cluster, &which.nodes, UP_TIMEOUT).await?;
        output.warn(msg!("dev-nodes-started-without-quorum"));
    }
    Ok(())
}

async fn add_node(dir: &Path, new: node::NewNode, output: Output) -> Result<(), Failure> {
    let mut cluster = DevFolder::open(dir)?;
    let machine = node::prepare(&cluster, &new, &clock::system()?)?;
    let admitted = node::admit(&cluster.context()?, &machine).await?;
    // After a restore only the present voters have the ledger's key.
    let leader = health::status(&cluster).await?.map(|status| status.leader).filter(|leader| !leader.is_empty());
    let no_voter = || Failure::failed(msg!("dev-cluster-no-voter"));
    let keys_from = new.can_vote.then(|| leader.as_deref().ok_or_else(no_voter)).transpose()?;
    let name = node::join(&mut cluster, machine, admitted, keys_from, &Passphrase::default().on_demand(output))?;
    process::start(&cluster.node(&name)?)?;
    health::wait(&cluster, slice::from_ref(&name), UP_TIMEOUT).await?;
    let node = cluster.node(&name)?;
    let status = health::status(&cluster).await?;
    output.show(&node_json(&node, status.as_ref()), |page| {
        page.table(NODE_HEADS, &[node_row(&node, status.as_ref())]);
    })
}

fn quorum_runs(cluster: &DevFolder) -> bool {
    let voters: Vec<NodeFolder<'_>> = cluster.nodes().filter(|node| node.node.voter).collect();
    let running = voters.iter().filter(|node| process::running(*node).is_some()).count();
    running > voters.len() / 2
}

async fn end(which: &Which, signal: Signal, patience: Duration, output: Output) -> Result<(), Failure> {
    let cluster = DevFolder::open(&which.dir)?;
    for name in &which.nodes {
        let ran = process::end(&cluster.node(name)?, signal, patience).await?;
        let says = if ran {
            output.render(&msg!("label-node-stopped"))
        } else {
            output.render(&msg!("label-node-was-not-running"))
        };
        output.warn(output.lang.pair(name, says));
    }
    Ok(())
}

async fn down(dir: &Path, delete: bool, output: Output) -> Result<(), Failure> {
    let cluster = DevFolder::open(dir)?;
    // A console keeps nothing, and a station may be ended at any moment.
    process::kill_now([StationFolder::of(&cluster)].into_iter());
    process::kill_now(console::all(&cluster));
    for node in cluster.nodes() {
        // One after the other would hold elections among those that are about to end.
        if let Some(pid) = process::running(&node) {
            process::signal(&node, pid, Signal::Terminate)?;
        }
    }
    for node in cluster.nodes() {
        if process::end(&node, Signal::Terminate, STOP_TIMEOUT).await.is_err() {
            process::end(&node, Signal::Kill, KILL_TIMEOUT).await?;
        }
    }
    if delete {
        std::fs::remove_dir_all(cluster.root()).map_err(Failure::file("delete", cluster.root()))?;
    }
    output.warn(if delete {
        output.render(&msg!("label-cluster-stopped-and-deleted"))
    } else {
        output.render(&msg!("label-cluster-stopped"))
    });
    Ok(())
}

fn show_places(cluster: &DevFolder, output: Output) -> Result<(), Failure> {
    let context = cluster.context_file().display().to_string();
    let json = json!({
        "dir": cluster.root().display().to_string(),
        "cluster": cluster.file.cluster,
        "context": context,
        "policy": cluster.policy_file().display().to_string(),
        "unit": create::UNIT,
        "device": create::DEVICE,
        "consoles": console::origins(cluster),
        "wall": StationFolder::of(cluster).wall(),
        "nodes": cluster.nodes().map(|node| node_json(&node, None)).collect::<Vec<_>>(),
    });
    output.show(&json, |page| {
        page.facts(&[
            ("cluster", cluster.file.cluster.clone()),
            ("data", cluster.root().display().to_string()),
            ("policy", cluster.policy_file().display().to_string()),
            ("unit", create::UNIT.to_owned()),
            ("device", create::DEVICE.to_owned()),
        ]);
        page.line("");
        let rows: Vec<_> = cluster.nodes().map(|node| node_row(&node, None)).collect();
        page.table(NODE_HEADS, &rows);
        page.line("");
        if let Some(wall) = StationFolder::of(cluster).wall() {
            page.line(output.lang.pair(output.render(&msg!("label-wall-screen")), wall));
        }
        if let Some(origin) = console::origins(cluster).first() {
            page.line(output.lang.pair(output.render(&msg!("label-web-console")), origin));
            page.line(console::way_in(output.lang));
            page.line("");
        }
        page.line(pasted::export_context(&context));
    })
}

async fn show_status(cluster: &DevFolder, output: Output) -> Result<(), Failure> {
    let status = health::status(cluster).await?;
    let json = json!({
        "dir": cluster.root().display().to_string(),
        "cluster": cluster.file.cluster,
        "context": cluster.context_file().display().to_string(),
        "consoles": console::origins(cluster),
        "wall": StationFolder::of(cluster).wall(),
        "leader": status.as_ref().map(|status| status.leader.as_str()).filter(|leader| !leader.is_empty()),
        "nodes": cluster.nodes().map(|node| node_json(&node, status.as_ref())).collect::<Vec<_>>(),
    });
    output.show(&json, |page| {
        let rows: Vec<_> = cluster.nodes().map(|node| node_row(&node, status.as_ref())).collect();
        page.table(NODE_HEADS, &rows);
        if status.is_none() {
            page.line(output.render(&msg!("dev-no-node-reachable")));
        }
    })
}

const NODE_HEADS: &[&str] = &["node", "district", "process", "pid", "state", "raft role", "client port"];

fn seen<'a>(node: &NodeFolder<'_>, status: Option<&'a ShowStatusResponse>) -> Option<(&'a str, &'a str)> {
    let seen = status?.nodes.iter().find(|seen| seen.name == node.node.name)?;
    Some((&seen.state, &seen.raft_role))
}

fn node_json(node: &NodeFolder<'_>, status: Option<&ShowStatusResponse>) -> Value {
    let pid = process::running(node);
    let seen = seen(node, status);
    json!({
        "name": node.node.name,
        "district": node.node.district,
        "voter": node.node.voter,
        "running": pid.is_some(),
        "pid": pid,
        "state": seen.map(|(state, _)| state),
        "raft_role": seen.map(|(_, role)| role),
        "client": node.node.client,
        "peer": node.node.peer,
        "metrics": node.node.metrics,
        "log": node.log().display().to_string(),
    })
}

fn node_row(node: &NodeFolder<'_>, status: Option<&ShowStatusResponse>) -> Vec<String> {
    let pid = process::running(node);
    let (state, role) = seen(node, status).unwrap_or_default();
    vec![
        node.node.name.clone(),
        node.node.district.clone(),
        if pid.is_some() { "running".to_owned() } else { "down".to_owned() },
        pid.map(|pid| pid.to_string()).unwrap_or_default(),
        state.to_owned(),
        role.to_owned(),
        node.node.client.clone(),
    ]
}
