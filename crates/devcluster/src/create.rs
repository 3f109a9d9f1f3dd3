//! Makes a local cluster: the way of a real one, from requests to admissions, within one folder.
//!
//! Everything that a real installation keeps apart (authorities' keys, recovery shares, people's keys) lies in one
//! folder here. So it is a trial cluster, by its genesis, and says so in every receipt.

use std::fs;
use std::path::Path;

use strongroom_bootstrap::authority::{file_stem, write_certificate_and_key};
use strongroom_bootstrap::cluster::{ClusterChoices, NewClusterSecrets};
use strongroom_bootstrap::home::{create_private_folder, write_private_atomically};
use strongroom_bootstrap::{plan, welcome};
use strongroom_client::{ContextFile, Failure};
use strongroom_custody::organisation::register::{AddDevice, RegisterPrincipal};
use strongroom_engine::ClockAndRandom;
use strongroom_net::pki;
use strongroom_profile::Profile;
use strongroom_profile::equipment::DeviceType;
use strongroom_topology::{DurabilityPolicy, NodeKind};
use strongroom_types::{DistrictName, ErasureScheme, Role, UnitId, msg};

use super::folder::{DevFile, DevFolder};
use super::node::{self, Machine, PORTS};
use super::ports;

const DEFAULT_PROFILE: &str = include_str!("../../../profiles/dev.toml");
const NODES_MAX: u64 = 128;
/// The unit that every local cluster begins with.
pub const UNIT: &str = "U1";
/// Its device.
pub const DEVICE: &str = "D1";

#[derive(Clone, Debug)]
pub struct Plan {
    /// District of each node.
    districts: Vec<DistrictName>,
    kinds: Vec<NodeKind>,
    scheme: ErasureScheme,
    promise: DurabilityPolicy,
    profiles: Vec<(Profile, String)>,
}

impl Plan {
    /// A plan that can keep its promise.
    ///
    /// Each profile gets a unit of its own, `U1` and on; the first is where the device and the station are.
    pub fn new(
        nodes: u64,
        districts: u64,
        scheme: ErasureScheme,
        profiles: Vec<(Profile, String)>,
    ) -> Result<Self, Failure> {
        for (position, (profile, _)) in profiles.iter().enumerate() {
            if profiles[..position].iter().any(|(other, _)| other.name == profile.name) {
                return Err(Failure::usage(msg!("profile-given-twice", profile = profile.name)));
            }
        }
        if nodes == 0 || nodes > NODES_MAX || districts == 0 || districts > nodes {
            return Err(Failure::usage(msg!("dev-cluster-size-invalid", nodes, districts)));
        }
        let district = |node| format!("d{}", node % districts + 1).parse().expect("a name");
        let districts: Vec<_> = (0..nodes).map(district).collect();
        let promise = plan::strongest_policy_or_refuse(&districts, scheme)?;
        Ok(Self { kinds: vec![NodeKind::Catalogue; districts.len()], districts, scheme, promise, profiles })
    }

    /// Makes the last nodes storage nodes.
    #[must_use]
    pub fn with_storage_nodes(mut self, count: usize) -> Self {
        self.kinds.iter_mut().rev().take(count).for_each(|kind| *kind = NodeKind::Storage);
        self
    }
}

/// Makes the cluster in `root`, which is absent or empty.
pub fn create(root: &Path, plan: &Plan, system: &ClockAndRandom) -> Result<DevFolder, Failure> {
    let voters = plan::choose_first_voters(&plan.districts, &plan.kinds, None)?;
    create_private_folder(root)?;
    if fs::read_dir(root).map_err(Failure::file_error_mapper("read", root))?.next().is_some() {
        return Err(Failure::failed(msg!("dev-folder-not-empty", path = root.display()))
            .or_hint(msg!("hint-choose-empty-folder")));
    }
    let root = root.canonicalize().map_err(Failure::file_error_mapper("open", root))?;
    let ports = ports::free_ports(plan.districts.len() * PORTS, system)?;
    let places = plan.districts.iter().zip(plan.kinds.iter().copied());
    let prepared = (1..).zip(places).zip(ports.as_chunks::<PORTS>().0).map(|((number, place), ports)| {
        let name = format!("n{number}");
        Machine::prepare(root.join("nodes").join(&name), name, place, ports, system)
    });
    let mut machines = prepared.collect::<Result<Vec<_>, Failure>>()?;
    let requests: Vec<_> = machines.iter().map(|machine| machine.request.clone()).collect();

    let founder = NewClusterSecrets::generate("strongroom.local", system)?;
    let people = identity_names_and_roles(&plan.profiles);
    let terms = ClusterChoices {
        trial: true,
        scheme: plan.scheme,
        promise: plan.promise,
        profiles: plan.profiles.clone(),
        devices: vec![add_device_command()],
        people: write_identities(&root, &founder, &people)?,
        voters: voters.clone(),
    };
    let founded = founder.found_cluster(terms, &requests)?;
    write_private_atomically(&root.join("genesis.cbor"), &founded.genesis.to_bytes())?;
    write_private_atomically(&root.join("policy.tlog-policy"), founded.policy.to_string().as_bytes())?;
    write_recovery_shares(&root, &founder, system)?;
    for (machine, admission) in machines.iter().zip(&founded.admissions) {
        machine.home.join(admission)?;
    }
    voters.into_iter().for_each(|voter| machines[voter].dev.voter = true);
    let nodes: Vec<_> = machines.into_iter().map(|machine| machine.dev).collect();
    let context = ContextFile {
        district: None,
        cluster: founder.cluster.to_string(),
        endpoints: plan::client_endpoints(&requests),
        ca: "pki/client-ca.pem".into(),
        policy: Some("policy.tlog-policy".into()),
        default_identity: None,
        only_endpoints: false,
        server_name: None,
        identities: people.iter().map(|(name, _)| welcome::context_identity_entry(name)).collect(),
    };
    node::write_context(&root.join("context.toml"), &context)?;
    let cluster = founder.cluster.to_string();
    let scheme = plan.scheme.to_string();
    DevFolder::mark_complete(&root, DevFile { cluster, scheme, nodes })
}

fn add_device_command() -> AddDevice {
    AddDevice {
        device: DEVICE.parse().expect("a name"),
        unit: UNIT.parse().expect("a name"),
        device_type: DeviceType::Bwc,
        brand_model: "Strongroom dev".to_owned(),
        asset: None,
    }
}

/// One identity for each role, named as the role; the unit's own custodian, where a profile lets no other hand out; and a second
/// legal officer, where one must approve what another asks for.
fn identity_names_and_roles(profiles: &[(Profile, String)]) -> Vec<(&'static str, Role)> {
    let rules = || profiles.iter().flat_map(|(profile, _)| profile.acts.values().flatten());
    let others: Vec<_> = Role::ALL.into_iter().filter(|role| *role != Role::Legal).collect();
    let second = rules().any(|rule| !rule.approvers.is_satisfied_by(&others)).then_some(("u1-legal", Role::Legal));
    let of_unit = rules().any(|rule| rule.owning_unit).then_some(("u1-keeper", Role::Custodian));
    Role::ALL.into_iter().map(|role| (role.name(), role)).chain(of_unit).chain(second).collect()
}

/// The authorities, and the people's certificates.
fn write_identities(
    root: &Path,
    founder: &NewClusterSecrets,
    people: &[(&str, Role)],
) -> Result<Vec<RegisterPrincipal>, Failure> {
    let folder = root.join("pki");
    create_private_folder(&folder)?;
    for authority in [&founder.clients, &founder.peers] {
        write_certificate_and_key(
            &folder,
            file_stem(authority.kind()),
            authority.certificate_pem(),
            authority.key_pem(),
        )?;
    }
    let folder = root.join("identities");
    create_private_folder(&folder)?;
    let unit: UnitId = UNIT.parse().expect("a name");
    let people = people.iter().map(|&(name, role)| {
        let issued = founder
            .clients
            .issue_client_certificate(name, founder.clients.validity_from_now_to_own_end(founder.now))?;
        write_certificate_and_key(&folder, name, &issued.certificate_pem, &issued.key_pem)?;
        Ok(RegisterPrincipal {
            principal: name.parse().expect("a role's name is a name"),
            key: pki::key_hash_of_certificate(issued.certificate_pem.as_bytes())?,
            roles: vec![role],
            // A station sends for its own unit; whoever is named as a role is there for the whole agency.
            unit: (role == Role::Station || name != role.name()).then(|| unit.clone()),
        })
    });
    people.collect()
}

fn write_recovery_shares(root: &Path, founder: &NewClusterSecrets, system: &ClockAndRandom) -> Result<(), Failure> {
    let folder = root.join("recovery-shares");
    create_private_folder(&folder)?;
    for (index, text) in founder.recovery_shares(system)? {
        write_private_atomically(&folder.join(format!("share-{index}.txt")), format!("{}\n", *text).as_bytes())?;
    }
    Ok(())
}

/// The profile of a cluster that is given none.
pub fn default_profiles() -> Vec<(Profile, String)> {
    let profile = Profile::from_toml(DEFAULT_PROFILE).expect("the built-in profile is checked by a test");
    vec![(profile, DEFAULT_PROFILE.to_owned())]
}

#[cfg(test)]
mod tests {
    use strongroom_client::Context;
    use strongroom_codec::shares;
    use strongroom_ledger::Policy;
    use strongroom_machine::Genesis;
    use strongroom_node::Config;
    use strongroom_shardstore::Disk;
    use strongroom_types::NodeId;

    use super::*;

    fn scheme(text: &str) -> ErasureScheme {
        text.parse().expect("a scheme")
    }

    #[test]
    fn a_plan_that_makes_no_sense_is_a_usage_error() {
        for (nodes, districts) in [(0, 1), (3, 4), (NODES_MAX + 1, 3), (1, 1)] {
            let plan = Plan::new(nodes, districts, scheme("4+2"), default_profiles());
            assert_eq!(plan.expect_err("no sense").exit_code(), 2);
        }
    }

    #[test]
    fn a_cluster_is_made_whole_and_reads_back() {
        let folder = tempfile::tempdir().expect("a folder");
        let root = folder.path().join("cluster");
        let plan = Plan::new(6, 3, scheme("4+2"), default_profiles()).expect("a plan");
        let system = strongroom_bootstrap::clock::clock_and_random().expect("a system");
        create(&root, &plan, &system).expect("made");

        let cluster = DevFolder::open(&root).expect("complete");
        let districts: Vec<_> = cluster.file.nodes.iter().map(|node| node.district.as_str()).collect();
        assert_eq!(districts, ["d1", "d2", "d3", "d1", "d2", "d3"]);
        let genesis = fs::read(root.join("genesis.cbor")).expect("there");
        let genesis = Genesis::from_bytes(&genesis).expect("a genesis");
        assert_eq!(genesis.voters, [NodeId(1), NodeId(2), NodeId(3)]);
        for node in cluster.nodes() {
            let config = Config::load(&node.config_file()).expect("a configuration");
            assert_eq!(config.keys.voter.is_some(), node.node.voter);
            assert_eq!(Disk::read_marker(&node.disk_folder()).expect("formatted").genesis, genesis.digest());
        }
        let policy = fs::read_to_string(cluster.policy_file()).expect("there");
        let policy = Policy::parse_canonical(&policy).expect("canonical");
        assert_eq!(*policy.fingerprint().as_bytes(), genesis.create.cluster.policy_digest);
        let context = Context::load(&cluster.context_file()).expect("a context");
        assert_eq!(context.identity_names().count(), Role::ALL.len());

        let shares: Vec<shares::Share> = ["share-3.txt", "share-1.txt"]
            .map(|name| fs::read_to_string(root.join("recovery-shares").join(name)).expect("there"))
            .iter()
            .map(|text| text.parse().expect("a share"))
            .collect();
        let kek = fs::read_to_string(root.join("nodes/n2/keys/kek")).expect("there");
        assert_eq!(hex::encode(shares::combine(&shares).expect("two suffice").expose()), kek.trim());

        assert!(create(&root, &plan, &system).is_err(), "a cluster is never made over another");
    }
}
