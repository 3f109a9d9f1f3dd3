//! One node of a local cluster. It is prepared, admitted and joins as on a machine of its own; only the hands that carry its
//! files are missing.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use strongroom_bootstrap::admission::NodeAdmitter;
use strongroom_bootstrap::authority::{AskPassphrase, load_authority};
use strongroom_bootstrap::home::{NodeDescription, NodeHome, write_private_atomically};
use strongroom_client::{Client, ClientSettings, Context, ContextFile, Failure};
use strongroom_engine::ClockAndRandom;
use strongroom_machine::{Genesis, NodeRequest};
use strongroom_net::pki::AuthorityKind;
use strongroom_node::config::RawListen;
use strongroom_proto::cluster::{Admission, ListAdmissionsRequest, ProposeNodeRequest};
use strongroom_topology::NodeKind;
use strongroom_types::states::ChangeState;
use strongroom_types::{DistrictName, Joint, Message, NodeId, RecordSeq, argument, msg};

use crate::folder::{DevFolder, DevNode};
use crate::ports;

/// Client, peer and metrics.
pub(crate) const PORTS: usize = 3;
/// Folder of a node that has no number yet.
const JOINING: &str = "joining";

/// A machine that was prepared as a node.
pub struct Machine {
    pub(crate) dev: DevNode,
    pub(crate) home: NodeHome,
    pub(crate) request: NodeRequest,
}

impl Machine {
    /// Draws keys and writes the node's folder; `ports` are three.
    pub(crate) fn prepare(
        folder: PathBuf,
        name: String,
        (district, kind): (&DistrictName, NodeKind),
        ports: &[u16],
        system: &ClockAndRandom,
    ) -> Result<Self, Failure> {
        let address = |port: u16| format!("127.0.0.1:{port}");
        let dev = DevNode {
            name,
            district: district.to_string(),
            voter: false,
            client: address(ports[0]),
            peer: address(ports[1]),
            metrics: address(ports[2]),
        };
        let place = NodeDescription {
            district: district.clone(),
            client_address: dev.client.clone(),
            peer_address: dev.peer.clone(),
            names: vec!["localhost".to_owned()],
            listen: RawListen {
                client: dev.client.clone(),
                peer: dev.peer.clone(),
                metrics: Some(dev.metrics.clone()),
                tiles: None,
            },
            disks: vec!["disk0".into()],
            storage: !kind.serves_catalogue(),
        };
        let home = NodeHome::at(folder);
        let request = home.init_keys_and_request(&place, &[], system)?;
        Ok(Self { dev, home, request })
    }
}

pub struct NewNode {
    /// District that it stands in; the one with the fewest nodes where none is named.
    pub district: Option<String>,
    /// Whether it holds a voter's keys ready, so that it can take a voter's place.
    pub can_vote: bool,
    pub kind: NodeKind,
}

/// Prepares one more machine. One that was prepared before and did not join keeps its keys.
pub fn prepare_machine(cluster: &DevFolder, new: &NewNode, system: &ClockAndRandom) -> Result<Machine, Failure> {
    let districts: Vec<_> = cluster.file.nodes.iter().map(|node| node.district.clone()).collect();
    let district = new.district.clone().unwrap_or_else(|| smallest_district(&districts));
    let district = district
        .parse::<DistrictName>()
        .map_err(|error| Failure::usage(msg!("dev-district-invalid", district = Message::quoted(district), error)))?;
    let folder = cluster.root().join("nodes").join(JOINING);
    if NodeHome::at(&folder).has_joined() {
        // It was broken off before it had its place, so it was never started.
        fs::remove_dir_all(&folder).map_err(Failure::file_error_mapper("delete", &folder))?;
    }
    Machine::prepare(folder, JOINING.to_owned(), (&district, new.kind), &ports::free_ports(PORTS, system)?, system)
}

/// Has the machine proposed by ops and approved by security, as far as that is not done, and answers its number.
pub async fn admit_machine(context: &Context, machine: &Machine) -> Result<NodeId, Failure> {
    let client = |who| Client::connect_with(context, Some(who), ClientSettings::default());
    let ops = client("ops")?;
    let security = client("security")?;
    let request = machine.request.to_bytes();
    let known = async || {
        let listed = ops.ask(ListAdmissionsRequest {}).await?.admissions;
        let is_ours =
            |admission: &Admission| admission.request == request && admission.state() != Some(ChangeState::Withdrawn);
        Ok::<_, Failure>(listed.into_iter().find(is_ours))
    };
    if known().await?.is_none() {
        ops.ask(ProposeNodeRequest { request: request.clone().into(), ..Default::default() }).await?;
    }
    let proposed = known().await?.ok_or_else(|| Failure::failed(msg!("dev-proposed-node-not-listed")))?;
    if proposed.state() == Some(ChangeState::Waits) {
        security.approve_node(RecordSeq(proposed.record_seq)).await?;
    }
    proposed
        .node
        .parse()
        .map_err(|error| Failure::failed(Joint::Colon.join([argument!(proposed.node), argument!(error)])))
}

/// Joins the machine as this node, and notes it in the cluster's files. It does not vote. With the keys from a voter, a
/// catalogue node could.
pub fn join_cluster(
    cluster: &mut DevFolder,
    machine: Machine,
    node: NodeId,
    keys_from: Option<&str>,
    passphrase: &AskPassphrase<'_>,
) -> Result<String, Failure> {
    let root = cluster.root().to_owned();
    let path = root.join("genesis.cbor");
    let bytes = fs::read(&path).map_err(Failure::file_error_mapper("read", &path))?;
    let genesis = Genesis::from_bytes(&bytes).map_err(Failure::failed)?;
    let authority = |kind| load_authority(&root.join("pki"), kind, passphrase);
    let clients = authority(AuthorityKind::Client)?;
    let peers = authority(AuthorityKind::Peer)?;
    let now = strongroom_bootstrap::clock::now()?;
    let keys = keys_from.map(|voter| NodeHome::at(cluster.node(voter)?.path).read_voter_keys()).transpose()?;
    let admission = NodeAdmitter { clients: &clients, peers: &peers, genesis: &genesis, now }.issue_admission(
        &machine.request,
        node,
        keys,
    )?;
    machine.home.join(&admission)?;

    let name = node.to_string();
    let folder = machine.home.path();
    let place = root.join("nodes").join(&name);
    fs::rename(folder, &place).map_err(Failure::file_error_mapper("write", &place))?;
    let path = cluster.context_file();
    let mut context = read_context(&path)?;
    context.endpoints.extend((!machine.request.storage).then(|| machine.dev.client.clone()));
    write_context(&path, &context)?;
    let mut file = cluster.file.clone();
    file.nodes.push(DevNode { name: name.clone(), ..machine.dev });
    *cluster = DevFolder::mark_complete(&root, file)?;
    Ok(name)
}

pub(crate) fn read_context(path: &Path) -> Result<ContextFile, Failure> {
    let text = fs::read_to_string(path).map_err(Failure::file_error_mapper("read", path))?;
    toml::from_str(&text)
        .map_err(|error| Failure::failed(msg!("dev-cluster-file-malformed", path = path.display(), error)))
}

pub(crate) fn write_context(path: &Path, context: &ContextFile) -> Result<(), Failure> {
    write_private_atomically(path, toml::to_string(context).expect("names and paths have a TOML form").as_bytes())
}

/// The district with the fewest nodes, the first of them where there are several.
fn smallest_district(districts: &[String]) -> String {
    let mut counts = BTreeMap::<&str, usize>::new();
    for district in districts {
        *counts.entry(district).or_default() += 1;
    }
    let least = counts.iter().min_by_key(|&(_, count)| count);
    least.map_or_else(|| "d1".to_owned(), |(district, _)| (*district).to_owned())
}

#[cfg(test)]
mod tests {
    use strongroom_node::Config;

    use super::*;
    use crate::create::{self, Plan};

    #[test]
    fn a_node_is_added_to_the_files_of_a_cluster() {
        let folder = tempfile::tempdir().expect("a folder");
        let root = folder.path().join("cluster");
        let system = strongroom_bootstrap::clock::clock_and_random().expect("a system");
        let passphrase = || Err(Failure::failed(Message::text("the keys of a trial cluster are not locked")));
        let scheme = "2+1".parse().expect("a scheme");
        let plan = Plan::new(3, 3, scheme, create::default_profiles()).expect("a plan");
        let mut cluster = create::create(&root, &plan, &system).expect("made");

        let new = |district: Option<&str>, can_vote| NewNode {
            district: district.map(str::to_owned),
            can_vote,
            kind: NodeKind::Catalogue,
        };
        let first = prepare_machine(&cluster, &new(None, false), &system).expect("prepared").request;
        let machine = prepare_machine(&cluster, &new(None, false), &system).expect("prepared again");
        assert_eq!(machine.request.peer_key, first.peer_key, "an attempt that was broken off goes on");
        assert_eq!(join_cluster(&mut cluster, machine, NodeId(4), None, &passphrase).expect("added"), "n4");
        let machine = prepare_machine(&cluster, &new(Some("d9"), true), &system).expect("prepared");
        assert_eq!(join_cluster(&mut cluster, machine, NodeId(7), Some("n1"), &passphrase).expect("added"), "n7");

        let cluster = DevFolder::open(&root).expect("complete");
        let districts: Vec<_> = cluster.file.nodes.iter().map(|node| node.district.as_str()).collect();
        assert_eq!(districts, ["d1", "d2", "d3", "d1", "d9"]);
        let config = Config::load(&cluster.node("n7").expect("there").config_file()).expect("a configuration");
        assert!(config.registration.expect("joins").exists());
        let ready = config.keys.voter.expect("a voter's keys").kek;
        let of_voter = root.join("nodes/n1/keys/kek");
        assert_eq!(fs::read(ready).expect("reads"), fs::read(of_voter).expect("reads"));
        let config = Config::load(&cluster.node("n4").expect("there").config_file()).expect("a configuration");
        assert!(config.keys.voter.is_none());
        assert_eq!(Context::load(&cluster.context_file()).expect("a context").endpoints.len(), 5);
        assert_eq!(prepare_machine(&cluster, &new(Some(""), false), &system).err().expect("no name").exit_code(), 2);
    }
}
