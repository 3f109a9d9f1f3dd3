//! Starts a node that has joined, and waits until it is in service. Where systemd runs the machine, systemd starts it.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::time::Duration;

use strongroom_bootstrap::home::NodeHome;
use strongroom_client::Failure;
use strongroom_devcluster::folder::{DevNode, NodeFolder};
use strongroom_devcluster::process;
use strongroom_node::Config;
use strongroom_terminal::output::Output;
use strongroom_types::{Message, msg, with_causes};
use tokio::time::{Instant, sleep};

use crate::show;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
const PAGE_BYTES_MAX: u64 = 64 << 20;
const LOOK_DEADLINE: Duration = Duration::from_secs(2);
/// A process that was just started may take this long to listen.
const START_TIMEOUT: Duration = Duration::from_secs(30);
/// The unit of `deploy/strongroom.service`, where an administrator or a package puts it.
const UNITS: [&str; 3] = [
    "/etc/systemd/system/strongroom.service",
    "/usr/lib/systemd/system/strongroom.service",
    "/lib/systemd/system/strongroom.service",
];

/// Whether systemd has a unit for the node.
pub(crate) fn has_systemd_unit() -> bool {
    Path::new("/run/systemd/system").exists() && UNITS.iter().any(|unit| Path::new(unit).exists())
}

/// The configuration of a node that is to start.
pub(super) fn load_config(file: &Path) -> Result<Config, Failure> {
    Config::load(file).map_err(|error| Failure::from_operation_and_cause(msg!("start-failed"), with_causes!(error)))
}

/// Starts the node's process, unless it runs.
pub(crate) fn start(home: &NodeHome) -> Result<(), Failure> {
    let path = home.path().canonicalize().map_err(Failure::file_error_mapper("open", home.path()))?;
    process::start(&NodeFolder { path, node: &load_as_dev_node(home)? }).map(|_| ())
}

/// Waits until the node is in service, and says what it waits for whenever that changes.
pub(crate) async fn await_in_service(home: &NodeHome, output: Output) -> Result<(), Failure> {
    let config = load_config(&home.config_path())?;
    let Some(address) = config.listen.metrics else {
        output.warn(msg!("node-readiness-needs-metrics"));
        return Ok(());
    };
    let node = load_as_dev_node(home)?;
    let path = home.path().canonicalize().map_err(Failure::file_error_mapper("open", home.path()))?;
    let folder = NodeFolder { path, node: &node };
    let mut told = String::new();
    let started = Instant::now();
    loop {
        match fetch_metrics_page(address, "/health/ready") {
            Some((true, _)) => return Ok(()),
            Some((false, waits_for)) if waits_for != told => {
                show::warn_with_subject(
                    output,
                    output.lang.render(&msg!("label-node-waiting")),
                    &Message::english_prose(&waits_for),
                );
                told = waits_for;
            }
            Some(_) => {}
            None if !has_systemd_unit() && process::running_pid(&folder).is_none() => return Err(folder.exit_failure()),
            None if started.elapsed() > START_TIMEOUT => {
                return Err(Failure::failed(msg!("node-service-not-answering", node = node.name, address))
                    .or_hint(msg!("hint-check-systemd-status")));
            }
            None => {}
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Whether a page of the metrics port says 200, and its text; nothing where the node does not answer.
pub(crate) fn fetch_metrics_page(address: SocketAddr, path: &str) -> Option<(bool, String)> {
    let mut stream = TcpStream::connect_timeout(&address, LOOK_DEADLINE).ok()?;
    stream.set_read_timeout(Some(LOOK_DEADLINE)).ok()?;
    stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).ok()?;
    let mut answer = String::new();
    stream.take(PAGE_BYTES_MAX).read_to_string(&mut answer).ok()?;
    let (head, body) = answer.split_once("\r\n\r\n")?;
    Some((head.split(' ').nth(1) == Some("200"), body.trim().to_owned()))
}

/// The node as the commands that run processes know it.
fn load_as_dev_node(home: &NodeHome) -> Result<DevNode, Failure> {
    let config = load_config(&home.config_path())?;
    let request = home.read_own_request()?;
    Ok(DevNode {
        name: config.node.to_string(),
        district: request.district.to_string(),
        voter: config.keys.voter.is_some(),
        client: request.client_address,
        peer: request.peer_address,
        metrics: config.listen.metrics.map(|address| address.to_string()).unwrap_or_default(),
    })
}
