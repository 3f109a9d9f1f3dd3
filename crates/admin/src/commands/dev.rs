//! `strongroom dev`: a cluster of real node processes on this machine, with its own authorities and identities.

use std::path::{Path, PathBuf};
use std::slice;
use std::time::Duration;

use clap::{Args, Subcommand};
use strongroom_bootstrap::clock;
use strongroom_client::{Client, Failure};
use strongroom_devcluster::create::{self, Plan};
use strongroom_devcluster::folder::{DevFolder, NodeFolder};
use strongroom_devcluster::process::{self, Signal};
use strongroom_devcluster::start::{UP_TIMEOUT, start_and_wait};
use strongroom_devcluster::station::StationFolder;
use strongroom_devcluster::{console, health, node, samples, showroom};
use strongroom_i18n::cell::{self, Cell, Fields};
use strongroom_i18n::table::Page;
use strongroom_i18n::{columns, fields, keys};
use strongroom_profile::Profile;
use strongroom_proto::cluster::ShowStatusResponse;
use strongroom_terminal::output::Output;
use strongroom_terminal::profile_file;
use strongroom_terminal::session::Globals;
use strongroom_topology::NodeKind;
use strongroom_types::{ErasureScheme, msg};

use crate::passphrase::Passphrase;
use crate::show;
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
        #[arg(long, conflicts_with_all = ["samples", "profiles"])]
        showroom: bool,
    },
    Status(At),
    Stop(Which),
    Start(Which),
    Kill(Which),
    AddNode {
        #[command(flatten)]
        at: At,
        #[arg(long)]
        district: Option<String>,
        #[arg(long)]
        can_vote: bool,
        #[arg(long, conflicts_with = "can_vote")]
        storage: bool,
    },
    Down {
        #[command(flatten)]
        at: At,
        #[arg(long)]
        delete: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct At {
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
}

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
    #[arg(long, default_value_t = 0, value_name = "COUNT")]
    storage_nodes: usize,
    #[arg(long, default_value_t = 3, value_name = "COUNT")]
    districts: u64,
    #[arg(long, default_value = "4+2", value_name = "K+M")]
    scheme: ErasureScheme,
    #[arg(long = "profile", value_name = "FILE")]
    profiles: Vec<PathBuf>,
}

/// What is put into a cluster that has no items yet.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Contents {
    Nothing,
    Samples,
    Showroom,
}

impl Dev {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        match self {
            Self::Up { at, shape, no_console, samples, showroom } => {
                let contents = match (showroom, samples) {
                    (true, _) => Contents::Showroom,
                    (false, true) => Contents::Samples,
                    (false, false) => Contents::Nothing,
                };
                let cluster = start_cluster(&at.dir, &shape, contents, output).await?;
                Box::pin(add_sample_contents(&cluster, contents, output)).await?;
                let station = StationFolder::for_cluster(&cluster);
                if station.exists() {
                    station.create_and_start().await?;
                }
                if !no_console {
                    Box::pin(console::start_consoles(&cluster, &Passphrase::default().lazy_provider(output))).await?;
                }
                show_paths_and_addresses(&cluster, output)
            }
            Self::Status(at) => show_status(&DevFolder::open(&at.dir)?, output).await,
            Self::Stop(which) => stop_nodes(&which, Signal::Terminate, STOP_TIMEOUT, output).await,
            Self::Kill(which) => stop_nodes(&which, Signal::Kill, KILL_TIMEOUT, output).await,
            Self::Start(which) => start_nodes(&which, output).await,
            Self::AddNode { at, district, can_vote, storage } => {
                let kind = if storage { NodeKind::Storage } else { NodeKind::Catalogue };
                add_node(&at.dir, node::NewNode { district, can_vote, kind }, output).await
            }
            Self::Down { at, delete } => stop_cluster_and_maybe_delete(&at.dir, delete, output).await,
        }
    }
}

async fn start_cluster(dir: &Path, shape: &Shape, contents: Contents, output: Output) -> Result<DevFolder, Failure> {
    let cluster = if DevFolder::exists(dir) {
        let cluster = DevFolder::open(dir)?;
        migration::migrate_if_needed(cluster.nodes().map(|node| node.config_file()), output)?;
        cluster
    } else {
        let profiles =
            if contents == Contents::Showroom { showroom::profiles() } else { read_profiles(&shape.profiles)? };
        let plan = Plan::new(shape.nodes, shape.districts, shape.scheme, profiles)?;
        create::create(dir, &plan.with_storage_nodes(shape.storage_nodes), &clock::clock_and_random()?)?
    };
    start_and_wait(&cluster, &output).await?;
    Ok(cluster)
}

async fn add_sample_contents(cluster: &DevFolder, contents: Contents, output: Output) -> Result<(), Failure> {
    if contents == Contents::Showroom && !showroom::has_needed_profile(cluster).await? {
        return Err(Failure::usage(msg!("dev-showroom-other-profile", path = cluster.root().display()))
            .or_hint(msg!("hint-choose-empty-folder")));
    }
    if contents == Contents::Nothing
        || Client::connect(&cluster.load_context()?, Some("ops"))?.show_status().await?.items > 0
    {
        return Ok(());
    }
    output.warn(msg!("dev-adding-samples"));
    let has_films = if contents == Contents::Showroom {
        showroom::populate_cluster(cluster).await?
    } else {
        samples::add_to_cluster(cluster).await?
    };
    if !has_films {
        output.warn(msg!("demo-without-ffmpeg"));
    }
    Ok(())
}

fn read_profiles(files: &[PathBuf]) -> Result<Vec<(Profile, String)>, Failure> {
    if files.is_empty() {
        return Ok(create::default_profiles());
    }
    files.iter().map(|file| profile_file::read_checked(file).map(|(text, profile)| (profile, text))).collect()
}

async fn start_nodes(which: &Which, output: Output) -> Result<(), Failure> {
    let cluster = DevFolder::open(&which.dir)?;
    migration::migrate_if_needed(cluster.nodes().map(|node| node.config_file()), output)?;
    for name in &which.nodes {
        process::start(&cluster.node(name)?)?;
    }
    if is_quorum_running(&cluster) {
        health::wait_until_healthy(&cluster, &which.nodes, UP_TIMEOUT).await?;
        output.warn(
            output.lang.join_with_colon(output.lang.render(&msg!("label-nodes-in-service")), which.nodes.join(" ")),
        );
    } else {
        health::wait_until_node_data_opened(&cluster, &which.nodes, UP_TIMEOUT).await?;
        output.warn(msg!("dev-nodes-started-without-quorum"));
    }
    Ok(())
}

async fn add_node(dir: &Path, new: node::NewNode, output: Output) -> Result<(), Failure> {
    let mut cluster = DevFolder::open(dir)?;
    let machine = node::prepare_machine(&cluster, &new, &clock::clock_and_random()?)?;
    let admitted = node::admit_machine(&cluster.load_context()?, &machine).await?;
    // After a restore only the present voters have the ledger's key.
    let leader =
        health::fetch_cluster_status(&cluster).await?.map(|status| status.leader).filter(|leader| !leader.is_empty());
    let no_voter = || Failure::failed(msg!("dev-cluster-no-voter"));
    let keys_from = new.can_vote.then(|| leader.as_deref().ok_or_else(no_voter)).transpose()?;
    let name =
        node::join_cluster(&mut cluster, machine, admitted, keys_from, &Passphrase::default().lazy_provider(output))?;
    process::start(&cluster.node(&name)?)?;
    health::wait_until_healthy(&cluster, slice::from_ref(&name), UP_TIMEOUT).await?;
    let node = Seen::from_status(cluster.node(&name)?, health::fetch_cluster_status(&cluster).await?.as_ref());
    output.print_json_or_text(&node.json_fields().to_json(), |page| print_node_table(page, slice::from_ref(&node)))
}

fn is_quorum_running(cluster: &DevFolder) -> bool {
    let voters: Vec<NodeFolder<'_>> = cluster.nodes().filter(|node| node.node.voter).collect();
    let running = voters.iter().filter(|node| process::running_pid(*node).is_some()).count();
    running > voters.len() / 2
}

async fn stop_nodes(which: &Which, signal: Signal, patience: Duration, output: Output) -> Result<(), Failure> {
    let cluster = DevFolder::open(&which.dir)?;
    for name in &which.nodes {
        let ran = process::stop_and_wait(&cluster.node(name)?, signal, patience).await?;
        let note = if ran { msg!("label-node-stopped") } else { msg!("label-node-was-not-running") };
        show::warn_with_subject(output, name, &note);
    }
    Ok(())
}

async fn stop_cluster_and_maybe_delete(dir: &Path, delete: bool, output: Output) -> Result<(), Failure> {
    let cluster = DevFolder::open(dir)?;
    // A console keeps nothing, and a station may be ended at any moment.
    process::kill_all([StationFolder::for_cluster(&cluster)].into_iter());
    process::kill_all(console::all_consoles(&cluster));
    for node in cluster.nodes() {
        // One after the other would hold elections among those that are about to end.
        if let Some(pid) = process::running_pid(&node) {
            process::send_signal(&node, pid, Signal::Terminate)?;
        }
    }
    for node in cluster.nodes() {
        if process::stop_and_wait(&node, Signal::Terminate, STOP_TIMEOUT).await.is_err() {
            process::stop_and_wait(&node, Signal::Kill, KILL_TIMEOUT).await?;
        }
    }
    if delete {
        std::fs::remove_dir_all(cluster.root()).map_err(Failure::file_error_mapper("delete", cluster.root()))?;
    }
    output.warn(if delete { msg!("label-cluster-stopped-and-deleted") } else { msg!("label-cluster-stopped") });
    Ok(())
}

fn show_paths_and_addresses(cluster: &DevFolder, output: Output) -> Result<(), Failure> {
    let context = cluster.context_file().display().to_string();
    let nodes: Vec<_> = cluster.nodes().map(|node| Seen::from_status(node, None)).collect();
    let own = fields![policy: cluster.policy_file(), unit: create::UNIT, device: create::DEVICE];
    output.print_json_or_text(&cluster_json_fields(cluster, &nodes).followed_by(own.clone()).to_json(), |page| {
        page.write_fields(fields![cluster: cluster.file.cluster, data: cluster.root()].followed_by(own));
        page.write_line("");
        print_node_table(page, &nodes);
        page.write_line("");
        if let Some(wall) = StationFolder::for_cluster(cluster).wall_screen_url() {
            page.write_line(output.lang.join_with_colon(output.lang.render(&msg!("label-wall-screen")), wall));
        }
        if let Some(origin) = console::running_origins(cluster).first() {
            page.write_line(output.lang.join_with_colon(output.lang.render(&msg!("label-web-console")), origin));
            page.write_message(msg!("hint-open-trial-console"));
            page.write_line("");
        }
        page.write_line(pasted::export_context_line(&context));
    })
}

async fn show_status(cluster: &DevFolder, output: Output) -> Result<(), Failure> {
    let status = health::fetch_cluster_status(cluster).await?;
    let nodes: Vec<_> = cluster.nodes().map(|node| Seen::from_status(node, status.as_ref())).collect();
    let leader = status.as_ref().map(|status| &status.leader).filter(|leader| !leader.is_empty());
    output.print_json_or_text(&cluster_json_fields(cluster, &nodes).followed_by(fields![leader]).to_json(), |page| {
        print_node_table(page, &nodes);
        if status.is_none() {
            page.write_message(msg!("dev-no-node-reachable"));
        }
    })
}

/// The keys of JSON that `up` and `status` share.
fn cluster_json_fields(cluster: &DevFolder, nodes: &[Seen<'_>]) -> Fields {
    keys![
        dir: cluster.root(), cluster: cluster.file.cluster, context: cluster.context_file(),
        consoles: console::running_origins(cluster), wall: StationFolder::for_cluster(cluster).wall_screen_url(),
        nodes: nodes.iter().map(Seen::json_fields).collect::<Vec<_>>(),
    ]
}

/// A node with its process, and with its state if the cluster has answered.
struct Seen<'a> {
    folder: NodeFolder<'a>,
    pid: Option<u32>,
    state: Option<Cell>,
    raft_role: Option<Cell>,
}

impl<'a> Seen<'a> {
    fn from_status(folder: NodeFolder<'a>, status: Option<&ShowStatusResponse>) -> Self {
        let seen = status.and_then(|status| status.nodes.iter().find(|seen| seen.name == folder.node.name));
        let state = seen.map(|seen| cell::code("state", &seen.state));
        let raft_role = seen.map(|seen| cell::code("raft_role", seen.raft_role_or_kind()));
        Self { pid: process::running_pid(&folder), folder, state, raft_role }
    }

    fn json_fields(&self) -> Fields {
        let Self { folder, pid, state, raft_role } = self;
        let node = self.folder.node;
        keys![node; name, district, voter, client, peer, metrics]
            .followed_by(keys![running: pid.is_some(), pid, state, raft_role, log: folder.log_file()])
    }
}

fn print_node_table(page: &mut Page, nodes: &[Seen<'_>]) {
    page.write_table(
        nodes,
        &columns![it: Seen<'_>;
            node: it.folder.node.name, district: it.folder.node.district,
            process: cell::code("process", if it.pid.is_some() { "running" } else { "down" }), pid, state, raft_role,
            client_port: it.folder.node.client,
        ],
    );
}
