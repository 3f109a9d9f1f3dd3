//! The beginning of a cluster: its authorities, the keys that voters share, and the genesis file.

use strongroom_client::Failure;

use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_custody::base::cluster::ClusterRow;
use strongroom_custody::organisation::genesis::CreateCluster;
use strongroom_custody::organisation::register::{AddDevice, AddUnit, RegisterPrincipal};
use strongroom_engine::ClockAndRandom;
use strongroom_ledger::{KeyName, LogKey, Policy, VerifierKey, WitnessQuorum, key::KeyKind};
use strongroom_machine::{Genesis, NodeRequest, genesis, rules};
use strongroom_net::pki::{self, Authority, AuthorityKind, RenewalAuthority};
use strongroom_profile::Profile;
use strongroom_topology::{ClassRow, DurabilityPolicy, Registration};
use strongroom_types::rows::encode;
use strongroom_types::{ClusterId, ErasureScheme, NodeId, UnixMillis, msg, with_causes};
use zeroize::Zeroizing;

use crate::admission::{Admission, NodeAdmitter, VoterKeys, ledger_key_failure};
use crate::shares::split_key;

/// Everything that is drawn for a cluster.
pub struct NewClusterSecrets {
    pub cluster: ClusterId,
    pub clients: Authority,
    pub peers: Authority,
    pub now: UnixMillis,
    origin: KeyName,
    keys: VoterKeys,
}

/// The choices made for a new cluster.
pub struct ClusterChoices {
    /// Whether all its keys lie in one place: nothing in it is evidence then.
    pub trial: bool,
    pub scheme: ErasureScheme,
    pub promise: DurabilityPolicy,
    /// Each agency's, which gets the unit `U1` and so on.
    pub profiles: Vec<(Profile, String)>,
    pub devices: Vec<AddDevice>,
    pub people: Vec<RegisterPrincipal>,
    /// Positions among the requests.
    pub voters: Vec<usize>,
}

/// A cluster that its nodes can begin.
pub struct CreatedCluster {
    pub genesis: Genesis,
    pub policy: Policy,
    /// In the order of the requests.
    pub admissions: Vec<Admission>,
}

impl NewClusterSecrets {
    /// Draws keys and authorities. The name stands in receipts and policies.
    pub fn generate(name: &str, system: &ClockAndRandom) -> Result<Self, Failure> {
        let now = system.clock.wall();
        let cluster = ClusterId::new(system.random_bytes());
        let clients = Authority::create(AuthorityKind::Client, cluster, now)?;
        let renewal = Some(RenewalAuthority::create(&clients, now)?.expose_certificate_and_key().to_owned());
        Ok(Self {
            cluster,
            clients,
            peers: Authority::create(AuthorityKind::Peer, cluster, now)?,
            now,
            origin: KeyName::for_cluster(name, cluster)
                .map_err(|_| Failure::usage(msg!("cluster-name-unusable", name)).or_hint(msg!("hint-cluster-name")))?,
            keys: VoterKeys {
                key_encryption_key: system.random_bytes(),
                log_seed: system.random_bytes(),
                renewal,
                later: Vec::new(),
            },
        })
    }

    /// Makes the genesis file, and the admission of each machine that asks. Nodes are counted in this order.
    pub fn found_cluster(&self, terms: ClusterChoices, requests: &[NodeRequest]) -> Result<CreatedCluster, Failure> {
        let nodes = requests
            .iter()
            .enumerate()
            .map(|(position, request)| request.to_registration(node_id_at(position), &self.origin));
        let nodes = nodes.collect::<Result<Vec<_>, _>>().map_err(ledger_key_failure)?;
        let policy = self.build_trust_policy(terms.voters.iter().map(|voter| nodes[*voter].cosigner_vkey.as_str()))?;
        let voters = terms.voters.clone();
        let genesis = self.build_genesis(terms, nodes, &policy);
        let admitting = NodeAdmitter { clients: &self.clients, peers: &self.peers, genesis: &genesis, now: self.now };
        let admissions = requests.iter().enumerate().map(|(position, request)| {
            let keys = voters.contains(&position).then(|| self.keys.clone());
            admitting.issue_admission(request, node_id_at(position), keys)
        });
        let admissions = admissions.collect::<Result<_, Failure>>()?;
        Ok(CreatedCluster { genesis, policy, admissions })
    }

    /// Refuses the profiles, people and devices that a new cluster would refuse, before any node has keys.
    pub fn dry_run_founding(&self, terms: ClusterChoices) -> Result<(), Failure> {
        // A policy needs a voter. Ed25519's base point stands in for its key.
        let key = std::array::from_fn(|index| if index == 0 { 0x58 } else { 0x66 });
        let voter =
            VerifierKey::new(self.origin.for_voter(node_id_at(0)).map_err(ledger_key_failure)?, KeyKind::Cosigner, key);
        let policy = self.build_trust_policy([voter.to_string().as_str()].into_iter())?;
        Ok(self.build_genesis(terms, Vec::new(), &policy).check_by_dry_run()?)
    }

    fn build_genesis(&self, terms: ClusterChoices, nodes: Vec<Registration>, policy: &Policy) -> Genesis {
        let class =
            ClassRow { name: "evidence".parse().expect("a name"), promise: terms.promise, widest: terms.scheme };
        let create = CreateCluster {
            cluster: ClusterRow {
                cluster: self.cluster,
                trial: terms.trial,
                created_at: self.now,
                policy: policy.to_string(),
                policy_digest: *policy.fingerprint().as_bytes(),
                class: class.name.to_string(),
                origin: self.origin.to_string(),
            },
            units: (1..)
                .zip(&terms.profiles)
                .map(|(number, (profile, _))| first_unit_command(number, profile))
                .collect(),
            profiles: terms.profiles.into_iter().map(|(_, text)| text).collect(),
            devices: terms.devices,
            principals: terms.people,
            genesis: [0; 32],
        };
        let voters = terms.voters.iter().map(|voter| node_id_at(*voter)).collect();
        let extension =
            genesis::LaterGenesisFields { kek: self.key_encryption_key().id(), rules: Some(rules::CURRENT) };
        Genesis { create, class, nodes, voters, extension: Some(encode(&extension).into()) }
    }

    pub fn recovery_shares(&self, system: &ClockAndRandom) -> Result<Vec<(u8, Zeroizing<String>)>, Failure> {
        split_key(&self.key_encryption_key(), system)
    }

    /// People compare this before they join.
    pub fn cluster_fingerprint(&self, genesis: &Genesis) -> Result<String, Failure> {
        let keys = |authority: &Authority| pki::combined_authority_key_hash(authority.certificate_pem().as_bytes());
        Ok(genesis.trust_anchors(keys(&self.clients)?, keys(&self.peers)?).fingerprint())
    }

    fn key_encryption_key(&self) -> KeyEncryptionKey {
        KeyEncryptionKey::from_bytes(self.keys.key_encryption_key)
    }

    fn build_trust_policy<'a>(&self, voters: impl Iterator<Item = &'a str>) -> Result<Policy, Failure> {
        let log =
            LogKey::from_seed(self.origin.clone(), Zeroizing::new(self.keys.log_seed)).map_err(ledger_key_failure)?;
        let voters = voters.map(str::parse::<VerifierKey>).collect::<Result<_, _>>().map_err(ledger_key_failure)?;
        Policy::new(log.verifier().clone(), voters, Vec::new(), WitnessQuorum::Optional).map_err(|error| {
            Failure::from_operation_and_cause(msg!("trust-policy-creation-failed"), with_causes!(error))
        })
    }
}

fn node_id_at(position: usize) -> NodeId {
    NodeId(u64::try_from(position + 1).expect("a count of nodes"))
}

/// The unit that a profile's agency begins with.
fn first_unit_command(number: usize, profile: &Profile) -> AddUnit {
    AddUnit {
        unit: format!("U{number}").parse().expect("a name"),
        full_name: profile.agency.clone(),
        profile: profile.name.clone(),
    }
}
