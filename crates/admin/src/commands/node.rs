//! `strongroom node`: a machine becomes a node, and the node itself. Everything that it does then is in the `node` crate.

mod disks;
pub(super) mod service;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use strongroom_bootstrap::admission::EncryptedLetter as _;
use strongroom_bootstrap::clock;
use strongroom_bootstrap::home::{
    HOME, NodeDescription, NodeHome, create_private_folder, offline_node_failure, read_node_request, read_own_genesis,
    rename_aside, write_private_atomically,
};
use strongroom_bootstrap::letter::LetterKind;
use strongroom_bootstrap::restore::RestoreFile;
use strongroom_client::Failure;
use strongroom_custody::organisation::restore::{RestoreOrder, RestorePlan};
use strongroom_i18n::{cell, fields, keys};
use strongroom_machine::Genesis;
use strongroom_machine::restore::derive_log_seed;
use strongroom_net::pki;
use strongroom_node::Config;
use strongroom_node::check::CheckResult;
use strongroom_node::config::RawListen;
use strongroom_node::logging::{self, LogFormat};
use strongroom_node::offline::{self, PlanComparison};
use strongroom_shardstore::DiskTrust;
use strongroom_terminal::runtime::block_on_single_thread;
use strongroom_terminal::session::Globals;
use strongroom_terminal::signals;
use strongroom_types::rows::encode;
use strongroom_types::{DistrictName, Message, argument, msg, with_causes};

use crate::backups;
use crate::compared::Compared;
use crate::show;
use crate::survey;

/// A signed order begins a cluster anew within this time.
const ORDER_MS: i64 = 7 * 24 * 3600 * 1000;

/// Threads that a node has at least: one that waits for a disk must not stop the others.
const THREADS_LEAST: usize = 2;

/// Ports after that of clients: nodes call the next, Prometheus the one after it.
const PORTS: u16 = 3;

#[derive(Debug, Subcommand)]
pub(crate) enum Node {
    Init(Init),
    Join {
        admission: PathBuf,
        #[arg(long, value_name = "DIR", default_value = HOME)]
        to: PathBuf,
        #[arg(long)]
        no_start: bool,
        #[command(flatten)]
        compared: Compared,
    },
    NewKeys {
        #[arg(long, value_name = "DIR", default_value = HOME)]
        home: PathBuf,
    },
    ShareKeys {
        request: PathBuf,
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
        #[arg(long, value_name = "DIR", default_value = HOME)]
        home: PathBuf,
    },
    TakeKeys {
        file: PathBuf,
        #[arg(long, value_name = "DIR", default_value = HOME)]
        home: PathBuf,
    },
    UseDevice {
        #[arg(value_name = "URI", required_unless_present = "none")]
        device: Option<String>,
        #[arg(long, conflicts_with = "device")]
        none: bool,
        #[arg(long, value_name = "DIR", default_value = HOME)]
        home: PathBuf,
    },
    PeerAuthority(crate::peer_authority::Take),
    LoadBackup {
        #[arg(value_name = "PATH")]
        path: PathBuf,
        #[arg(long, value_name = "FILE")]
        key_encryption_key: PathBuf,
        #[arg(long, value_name = "DIR", env = "STRONGROOM_HOME", default_value = HOME)]
        home: PathBuf,
    },
    Survey {
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
        #[arg(long, value_name = "DIR", env = "STRONGROOM_HOME", default_value = HOME)]
        home: PathBuf,
    },
    Restore {
        order: PathBuf,
        #[arg(long)]
        set_aside: bool,
        #[arg(long, value_name = "FILE")]
        genesis: Option<PathBuf>,
        #[arg(long, value_name = "DIR", env = "STRONGROOM_HOME", default_value = HOME)]
        home: PathBuf,
    },
    Migrate(crate::migration::Migrate),
    Run {
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        #[arg(long)]
        log_json: bool,
    },
    CheckConfig {
        file: PathBuf,
    },
    AddDisk {
        #[arg(value_name = "DIR")]
        folder: PathBuf,
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        #[arg(long, value_name = "NODE")]
        from: Option<strongroom_types::NodeId>,
    },
    RemoveDisk {
        #[arg(value_name = "DIR")]
        folder: PathBuf,
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        #[arg(long)]
        failed: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Init {
    #[arg(long)]
    district: DistrictName,
    #[arg(long, value_name = "HOST")]
    address: String,
    #[arg(long, default_value_t = 7443)]
    port: u16,
    #[arg(long = "name", value_name = "HOST")]
    names: Vec<String>,
    #[arg(long = "disk", value_name = "DIR")]
    disks: Vec<PathBuf>,
    #[arg(long)]
    storage: bool,
    #[arg(long, value_name = "IP")]
    listen: Option<IpAddr>,
    #[arg(long, value_name = "DIR", default_value = HOME)]
    to: PathBuf,
}

impl Node {
    pub(crate) fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Init(init) => init.run(globals),
            Self::PeerAuthority(take) => take.install_authority_on_node(globals),
            Self::NewKeys { home } => generate_new_keys(globals, &NodeHome::at(home)),
            Self::ShareKeys { request, to, home } => export_voter_keys(globals, &request, &to, &NodeHome::at(home)),
            Self::TakeKeys { file, home } if LetterKind::NextKeys.matches_file(&file) => {
                NodeHome::at(home).import_rotation_key(&file)?;
                globals.output().print_page_to_stderr(|page| page.write_message(msg!("node-new-keys-installed")));
                Ok(())
            }
            Self::TakeKeys { file, home } => {
                NodeHome::at(home).import_keys(&file)?;
                globals.output().warn(msg!("hint-restart-with-voter-keys"));
                Ok(())
            }
            Self::UseDevice { device, home, .. } => set_key_device(globals, device.as_deref(), &NodeHome::at(home)),
            Self::Join { admission, to, no_start, compared } => {
                block_on_single_thread(join_cluster(globals, &admission, &NodeHome::at(to), no_start, &compared))
            }
            Self::LoadBackup { path, key_encryption_key, home } => {
                backups::load_onto_node(globals, &path, &key_encryption_key, &NodeHome::at(home))
            }
            Self::Survey { to, home } => write_survey(globals, &to, &NodeHome::at(home)),
            Self::Restore { order, set_aside, genesis, home } => {
                apply_restore_order(globals, &order, &NodeHome::at(home), set_aside, genesis.as_deref())
            }
            Self::Migrate(migrate) => migrate.run(globals.output()),
            Self::Run { config, log_json } => {
                run_node(&config, if log_json { LogFormat::Json } else { LogFormat::Text })
            }
            Self::CheckConfig { file } => check_config(globals, &file),
            Self::AddDisk { folder, config, from } => disks::add(globals, &folder, &config, from),
            Self::RemoveDisk { folder, config, failed } => disks::remove(globals, &folder, &config, failed),
        }
    }
}

impl Init {
    fn run(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let place = self.node_description()?;
        for (first, second) in disks_on_one_device(&place.disks) {
            output.warn(msg!("disks-share-file-system", first, second));
        }
        let home = NodeHome::at(&self.to);
        let system = clock::clock_and_random()?;
        let told = format!("{}, {}: {} disks", place.client_address, place.district, place.disks.len());
        let request = home
            .init_keys_and_request(&place, &[told], &system)
            .map_err(|failure| failure.or_hint(msg!("hint-init-as-service-user")))?;
        let file = home.request_path();
        let fingerprint = request.fingerprint();
        let place = fields![request; address: request.client_address, district, disks: request.disks.len()];
        let place = place.followed_by(show::kind_field_if_storage_node(&request));
        let json = fields![request: file, fingerprint].followed_by(place.clone()).to_json();
        show::print_with_steps(
            output,
            &json,
            place.followed_by(fields![node_request: file, fingerprint]),
            [msg!("hint-send-node-request")],
        )
    }

    fn node_description(&self) -> Result<NodeDescription, Failure> {
        for host in std::iter::once(&self.address).chain(&self.names) {
            if !pki::is_valid_host(host) {
                return Err(Failure::usage(msg!("host-name-invalid", host = Message::quoted(host)))
                    .or_hint(msg!("hint-host-without-port")));
            }
        }
        let last = if self.port > 0 { self.port.checked_add(PORTS - 1) } else { None };
        let last = last.ok_or_else(|| Failure::usage(msg!("node-port-too-high", port = self.port)))?;
        let advertised = |port: u16| match self.address.parse::<Ipv6Addr>() {
            Ok(address) => SocketAddr::new(address.into(), port).to_string(),
            Err(_) => format!("{}:{port}", self.address),
        };
        let here = self.listen.unwrap_or_else(|| wildcard_listen_address(&self.address));
        // Prometheus is answered without asking who it is.
        let inside: IpAddr = if here.is_loopback() { here } else { Ipv4Addr::LOCALHOST.into() };
        let listen = |address: IpAddr, port| SocketAddr::new(address, port).to_string();
        let whole = |path: &PathBuf| std::path::absolute(path).map_err(Failure::file_error_mapper("find", path));
        Ok(NodeDescription {
            district: self.district.clone(),
            client_address: advertised(self.port),
            peer_address: advertised(self.port + 1),
            names: self.names.clone(),
            storage: self.storage,
            listen: RawListen {
                client: listen(here, self.port),
                peer: listen(here, self.port + 1),
                metrics: Some(listen(inside, last)),
                tiles: None,
            },
            disks: self.disks.iter().map(whole).collect::<Result<_, _>>()?,
        })
    }
}

/// All addresses of this machine that a host may stand for. A name may have those of IPv4, of IPv6 or both, and others tomorrow.
fn wildcard_listen_address(host: &str) -> IpAddr {
    // The file is missing on a machine without IPv6.
    let takes_both = || std::fs::read("/proc/sys/net/ipv6/bindv6only").is_ok_and(|only| only.starts_with(b"0"));
    let is_six = host.parse::<IpAddr>().map_or_else(|_| takes_both(), |address| address.is_ipv6());
    if is_six { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() }
}

/// Pairs of disks that one broken drive takes both.
pub(super) fn disks_on_one_device(disks: &[PathBuf]) -> Vec<(&Path, &Path)> {
    let mut known = BTreeMap::new();
    let device = |path: &Path| path.ancestors().find_map(|path| std::fs::metadata(path).ok()).map(|found| found.dev());
    disks
        .iter()
        .filter_map(|disk| known.insert(device(disk)?, disk.as_path()).map(|first| (first, disk.as_path())))
        .collect()
}

fn generate_new_keys(globals: &Globals, home: &NodeHome) -> Result<(), Failure> {
    let (file, request) = home.generate_new_keys(&clock::clock_and_random()?)?;
    let fingerprint = request.fingerprint();
    let json = keys![request: file, fingerprint].to_json();
    let fields = fields![node_request: file, fingerprint];
    show::print_with_steps(globals.output(), &json, fields, [msg!("hint-readmit-with-new-keys")])
}

fn set_key_device(globals: &Globals, device: Option<&str>, home: &NodeHome) -> Result<(), Failure> {
    let uri = device.map(str::parse).transpose().map_err(pki::PkiError::Token)?;
    let count = home.set_key_device(uri.as_ref())?;
    let done = match (device, count) {
        (None, _) => msg!("keys-back-in-files", count),
        (Some(_), 0) => msg!("key-device-ready"),
        (Some(_), _) => msg!("keys-now-under-device", count),
    };
    globals.output().print_json_or_text(&keys![device, keys: count].to_json(), |page| page.write_message(done))
}

fn export_voter_keys(globals: &Globals, request: &Path, to: &Path, home: &NodeHome) -> Result<(), Failure> {
    let request = read_node_request(request)?;
    let keys = home.read_voter_keys()?;
    let output = globals.output();
    output.warn(output.lang.join_with_colon(&request.client_address, request.fingerprint()));
    globals.ask_to_confirm(&output.lang.render(&msg!("confirm-sharing-voter-keys")))?;
    keys.write(to, &request, std::slice::from_ref(&request.client_address))?;
    output.print_fields(fields![address: request.client_address, file: to])
}

fn write_survey(globals: &Globals, to: &Path, home: &NodeHome) -> Result<(), Failure> {
    let config = home.load_config()?;
    let (survey, signed) = offline::build_signed_survey(&config, *home.ensure_receiver_key()?.public_key())
        .map_err(offline_node_failure)?;
    LetterKind::Survey.write(to, &[survey.node.to_string()], &signed)?;
    let json = survey::json_fields(&survey).followed_by(fields![file: to]).to_json();
    show::print_with_notes(
        globals.output(),
        &json,
        survey::columns().fields_of_row(&survey).followed_by(fields![file: to]),
        [],
    )
}

/// An order that was signed and not needed must not end a cluster that was brought back since.
fn refuse_expired_order(order: &RestoreOrder) -> Result<(), Failure> {
    let signed = order.signatures.iter().map(|signature| signature.at.0).max().unwrap_or_default();
    if clock::now()?.0.saturating_sub(signed) <= ORDER_MS {
        return Ok(());
    }
    Err(Failure::failed(msg!("restore-order-expired")).or_hint(msg!("hint-replan-expired-restore")))
}

/// A disk that cannot follow the plan would stop its node. Where somebody says so, it forgets what it has verified, and follows
/// the voters from the genesis file on again.
fn refuse_or_reset_disks_ahead_of_plan(
    config: &Config,
    plan: &RestorePlan,
    standing: PlanComparison,
    set_aside: bool,
) -> Result<(), Failure> {
    for disk in offline::find_disks_ahead_of_plan(config, plan, standing).map_err(offline_node_failure)? {
        if !set_aside {
            return Err(Failure::failed(msg!("restore-disk-ahead-of-order", disk = disk.display()))
                .or_hint(msg!("hint-find-newer-restore-order")));
        }
        rename_aside(&DiskTrust::file_path(&disk), plan.key.as_str())?;
    }
    Ok(())
}

fn apply_restore_order(
    globals: &Globals,
    path: &Path,
    home: &NodeHome,
    set_aside: bool,
    whole_genesis: Option<&Path>,
) -> Result<(), Failure> {
    let config = home.load_config()?;
    let genesis = read_own_genesis(&config.genesis)?;
    let file = RestoreFile::read(path)?;
    let plan = &file.order.plan;
    let node = config.node;
    if file.cluster != genesis.create.cluster.cluster {
        return Err(Failure::usage(msg!("cluster-differs-from-node", subject = path.display(), node)));
    }
    offline::require_node_stopped(&config).map_err(offline_node_failure)?;
    file.verify_signers().map_err(|missing| {
        Failure::failed(msg!("restore-order-not-effective", missing)).or_hint(msg!("hint-two-people-sign-restore"))
    })?;
    if let Some(keys) = &config.keys.voter
        && plan.machines.iter().any(|(new, _)| *new == node)
        && offline::compare_with_plan(&config, plan).map_err(offline_node_failure)? == PlanComparison::Empty
    {
        let kek = strongroom_node::key_files::read_key_in_force(&config, &keys.kek).map_err(offline_node_failure)?;
        let metadata = path.with_file_name(super::archive::restore::METADATA);
        offline::archive::open_backup_folder(&metadata, &kek)
            .and_then(|source| source.load_onto_node(&config))
            .map_err(offline_node_failure)?;
    }
    let standing = match offline::compare_with_plan(&config, plan) {
        // Metadata that does not open is set aside only on request.
        Err(_) if set_aside => PlanComparison::Ahead,
        // A former voter's metadata is set aside in any case.
        Ok(PlanComparison::MissedRestore { voted, is_checked }) if !set_aside && (voted || is_checked) => {
            PlanComparison::Behind { voted }
        }
        standing => standing.map_err(offline_node_failure)?,
    };
    let votes = plan.voters.contains(&node);
    let is_storage = strongroom_node::is_storage_node(&config).map_err(offline_node_failure)?;
    let mut from_backup = offline::has_newer_backup(&config).map_err(offline_node_failure)?;
    let keep_order = || {
        config.restore_order.parent().map_or(Ok(()), create_private_folder)?;
        write_private_atomically(&config.restore_order, &encode(&file.order))
    };
    let done =
        match standing {
            PlanComparison::Knows => {
                // One of them may have been out of the machine when this was first said.
                refuse_or_reset_disks_ahead_of_plan(&config, plan, standing, set_aside)?;
                keep_order()?;
                msg!("restore-already-applied")
            }
            PlanComparison::Ahead if !set_aside => {
                return Err(
                    Failure::failed(msg!("restore-node-holds-more", node)).or_hint(msg!("hint-replan-or-set-aside"))
                );
            }
            PlanComparison::MissedRestore { .. } if !set_aside => {
                return Err(Failure::failed(msg!("restore-node-missed-one", node))
                    .or_hint(msg!("hint-earlier-order-or-set-aside")));
            }
            PlanComparison::Empty
            | PlanComparison::Ahead
            | PlanComparison::MissedRestore { .. }
            | PlanComparison::Behind { .. }
                if is_storage && !votes =>
            {
                refuse_or_reset_disks_ahead_of_plan(&config, plan, standing, set_aside)?;
                offline::forget_peers(&config).map_err(offline_node_failure)?;
                keep_order()?;
                from_backup = false;
                msg!("restore-node-follows-voters")
            }
            PlanComparison::Empty
            | PlanComparison::Ahead
            | PlanComparison::MissedRestore { .. }
            | PlanComparison::Behind { voted: true }
                if !votes =>
            {
                refuse_or_reset_disks_ahead_of_plan(&config, plan, standing, set_aside)?;
                // The order comes first: a former voter of the genesis file that has neither would found a cluster of its own.
                keep_order()?;
                home.set_metadata_aside(&config, plan.key.as_str())?;
                from_backup = false;
                msg!("restore-metadata-set-aside")
            }
            PlanComparison::Ahead | PlanComparison::MissedRestore { .. } => {
                return Err(Failure::failed(msg!("restore-voter-metadata-changed", node))
                    .or_hint(msg!("hint-survey-and-replan")));
            }
            PlanComparison::Empty | PlanComparison::Behind { .. } => {
                if node == plan.node {
                    refuse_expired_order(&file.order)?;
                }
                refuse_or_reset_disks_ahead_of_plan(&config, plan, standing, set_aside)?;
                if is_storage {
                    offline::become_catalogue_node(&config, whole_genesis.unwrap_or(&config.genesis))
                        .map_err(offline_node_failure)?;
                }
                if let Some(kek) = file.unseal_key_for(node, &home.ensure_receiver_key()?)? {
                    home.install_voter_secrets(kek.expose(), &derive_log_seed(&kek, plan.key.as_str()))?;
                }
                if node == plan.node {
                    offline::begin_restored_raft_group(&config, &file.order).map_err(offline_node_failure)?;
                }
                keep_order()?;
                if node == plan.node {
                    msg!("restore-node-is-source")
                } else if votes {
                    msg!("restore-node-becomes-voter")
                } else {
                    msg!("restore-node-follows-voters")
                }
            }
        };
    if from_backup {
        home.set_metadata_aside(&config, plan.key.as_str())?;
        offline::backup::adopt_loaded(&config).map_err(offline_node_failure)?;
    }
    offline::backup::discard_loaded(&config).map_err(offline_node_failure)?;
    show::print_with_notes(
        globals.output(),
        &keys![node, done].to_json(),
        fields![node],
        [done, msg!("hint-start-node-now")],
    )
}

async fn join_cluster(
    globals: &Globals,
    file: &Path,
    home: &NodeHome,
    no_start: bool,
    compared: &Compared,
) -> Result<(), Failure> {
    let output = globals.output();
    let (admission, renews) = home.read_admission(file)?;
    let genesis = Genesis::from_bytes(&admission.genesis).map_err(Failure::failed)?;
    let fingerprint = admission.cluster_fingerprint(&genesis)?;
    // One that has joined keeps nothing of what the file brings.
    if !home.has_joined() {
        compared.confirm_fingerprint(
            globals,
            "cluster_fingerprint",
            &fingerprint,
            &msg!("confirm-cluster-fingerprint"),
        )?;
    }
    if renews {
        home.activate_new_keys(&admission)?;
        output.warn(msg!("hint-restart-with-new-keys"));
    } else {
        home.join(&admission)?;
    }
    // A process that runs has the old keys in memory.
    let no_start = no_start || renews;
    let config = home.config_path();
    let CheckResult { problems, warnings } =
        strongroom_node::check_config(&config).map_err(|error| Failure::failed(argument!(error)))?;
    warnings.iter().for_each(|warning| output.warn(format!("! {}", output.lang.render(warning))));
    if let Some(problem) = problems.first() {
        return Err(Failure::failed(problem.clone()).or_hint(msg!("hint-fix-config-and-rerun")));
    }
    let name = admission.node.to_string();
    show::warn_with_subject(output, &name, &msg!("node-files-installed"));
    let by_systemd = service::has_systemd_unit();
    if by_systemd && !no_start {
        output.warn(msg!("hint-start-node-with-systemd"));
    } else if !no_start {
        service::start(home)?;
        output.warn(msg!("node-started-awaiting-service"));
    }
    if !no_start {
        service::await_in_service(home, output).await?;
    }
    let state = cell::code("state", if no_start { "not started" } else { "in service" });
    let node = fields![node: name, state, cluster: genesis.create.cluster.cluster];
    let json = node.clone().followed_by(keys![fingerprint, config]).to_json();
    show::print_with_notes(
        output,
        &json,
        node.followed_by(fields![cluster_fingerprint: fingerprint, configuration: config]),
        [],
    )
}

fn run_node(file: &Path, log: LogFormat) -> Result<(), Failure> {
    let config = service::load_config(file)?;
    logging::start(log);
    super::doctor::machine::log_platform_faults();
    let threads = std::thread::available_parallelism().map_or(THREADS_LEAST, usize::from);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(threads.max(THREADS_LEAST))
        .enable_all()
        .build()
        .map_err(|error| Failure::from_operation_and_cause(msg!("start-failed"), with_causes!(error)))?;
    let ended = runtime.block_on(strongroom_node::run(config, signals::wait_for_termination()));
    ended.map_err(|error| {
        Failure::failed(msg!("node-exited-with-error", error = strongroom_node::error_to_message(&error)))
    })
}

fn check_config(globals: &Globals, file: &Path) -> Result<(), Failure> {
    let CheckResult { problems, warnings } =
        strongroom_node::check_config(file).map_err(|error| Failure::failed(argument!(error)))?;
    let json = keys![file, good: problems.is_empty(), problems, warnings].to_json();
    let output = globals.output();
    output.print_json_or_text(&json, |page| {
        for problem in &problems {
            page.write_message(msg!("node-check-problem", problem));
        }
        for warning in &warnings {
            page.write_message(msg!("node-check-warning", warning));
        }
        if problems.is_empty() {
            let told = output.lang.render(&msg!("node-config-usable"));
            page.write_line(output.lang.join_with_colon(format!("✓ {}", file.display()), told));
        }
    })?;
    match problems.len() {
        0 => Ok(()),
        count => Err(Failure::failed(msg!("node-config-problem-count", path = file.display(), count))),
    }
}
