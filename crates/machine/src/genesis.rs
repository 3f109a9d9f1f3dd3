//! The genesis file: everything a cluster begins with, written once when the cluster is created, and given to every
//! node.
//!
//! Its digest is in the marker of every disk, so that a disk of another cluster, or of another incarnation of this one,
//! is never mistaken for ours. The first voter proposes [`Genesis::creation_commands`] in order. Each is idempotent, so it can
//! be proposed again after a crash.

use minicbor::bytes::ByteVec;
use sha2::{Digest, Sha256};
use strongroom_codec::wrap::KekId;
use strongroom_custody::organisation::genesis::CreateCluster;
use strongroom_topology::{self as topology, ClassRow, Registration};
use strongroom_types::{ClusterId, CommandDigest, KeyHash, Message, NodeId, msg, rows::encode, spoken};

use crate::machine::{Command, Idempotency};

/// The initial state of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Genesis {
    /// Custody's part; its `genesis` digest is zero in the file and filled in from the file's own digest.
    #[n(0)]
    pub create: CreateCluster,
    /// The storage class of new originals.
    #[n(1)]
    pub class: ClassRow,
    /// The first nodes.
    #[n(2)]
    pub nodes: Vec<Registration>,
    /// The voters among them: 1, 3 or 5.
    #[n(3)]
    pub voters: Vec<NodeId>,
    /// CBOR of [`LaterGenesisFields`]; later additions to the format go here too.
    #[n(4)]
    pub extension: Option<ByteVec>,
}

/// Fields that were added to the format later.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LaterGenesisFields {
    /// Id of the cluster's first key-encryption key. Recovery shares are checked against it.
    #[n(0)]
    pub kek: KekId,
    /// The rules version of the program that wrote the file. It decides nothing.
    #[n(1)]
    pub rules: Option<u32>,
}

/// The trust anchors that a machine or person accepts on joining a cluster. People compare their fingerprint first,
/// because the carrier of the file could have swapped it for another cluster's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TrustAnchors {
    pub cluster: ClusterId,
    /// Digest of the genesis file.
    pub genesis: [u8; 32],
    /// Fingerprint of the policy that the cluster began with.
    pub policy: [u8; 32],
    /// Hash of the client CAs' keys.
    pub clients: KeyHash,
    /// Hash of the peer CAs' keys.
    pub peers: KeyHash,
}

impl TrustAnchors {
    /// The digits that people compare before joining.
    #[must_use]
    pub fn fingerprint(&self) -> String {
        let Self { cluster, genesis, policy, clients, peers } = self;
        let parts = [&cluster.as_bytes()[..], genesis, policy, clients.as_bytes(), peers.as_bytes()];
        spoken::fingerprint(spoken::CLUSTER, &parts.concat())
    }
}

impl Genesis {
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        encode(self)
    }

    /// Reads a whole file. One without names only claims its digest, so no fingerprint may rest on it.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Message> {
        Some(Self::from_bytes_maybe_nameless(bytes)?)
            .filter(Self::has_names)
            .ok_or_else(|| msg!("genesis-file-of-storage-node"))
    }

    /// What a storage node keeps of the file: no people, units, cameras or profiles, and the whole file's digest.
    #[must_use]
    pub fn without_names(self) -> Self {
        let (profiles, units, devices, principals) = Default::default();
        let genesis = self.digest();
        let cluster = self.create.cluster.clone();
        Self { create: CreateCluster { cluster, profiles, units, devices, principals, genesis }, ..self }
    }

    /// False for what [`Self::without_names`] leaves.
    #[must_use]
    pub fn has_names(&self) -> bool {
        !self.create.principals.is_empty() || self.create.genesis == [0; 32]
    }

    /// Reads the file in a node's own folder, with or without names.
    pub fn from_bytes_maybe_nameless(bytes: &[u8]) -> Result<Self, Message> {
        minicbor::decode(bytes).map_err(|error| msg!("genesis-file-malformed", error))
    }

    /// SHA-256 of the whole file.
    #[must_use]
    pub fn digest(&self) -> [u8; 32] {
        if self.has_names() { Sha256::digest(self.to_bytes()).into() } else { self.create.genesis }
    }

    /// The trust anchors for joining, given the key hashes of the client and peer CAs.
    #[must_use]
    pub fn trust_anchors(&self, clients: KeyHash, peers: KeyHash) -> TrustAnchors {
        let row = &self.create.cluster;
        TrustAnchors { cluster: row.cluster, genesis: self.digest(), policy: row.policy_digest, clients, peers }
    }

    /// The cluster's first key-encryption key, if the file names it.
    #[must_use]
    pub fn first_kek_id(&self) -> Option<KekId> {
        self.decode_extension().map(|extension| extension.kek)
    }

    /// The rules version that the cluster began with.
    #[must_use]
    pub fn first_rules_version(&self) -> u32 {
        self.decode_extension().and_then(|extension| extension.rules).unwrap_or(1)
    }

    fn decode_extension(&self) -> Option<LaterGenesisFields> {
        minicbor::decode(self.extension.as_ref()?).ok()
    }

    /// Dry-runs the creation of the cluster's people, units and devices in memory. Nodes could not start with a file
    /// that the rules refuse.
    pub fn check_by_dry_run(&self) -> Result<(), strongroom_types::Refusal> {
        let (command, _) = self.creation_commands().swap_remove(0);
        let actor = strongroom_custody::Actor::Node(NodeId(1));
        let envelope = crate::CommandEnvelope {
            command,
            actor,
            wall: self.create.cluster.created_at,
            seed: [0; 32],
            idempotency: None,
        };
        let outcome = crate::Machine.apply(&mut strongroom_types::rows::MemoryRows::default(), &envelope);
        outcome.map_err(crate::error::internal_refusal)?.into_result().map(drop)
    }

    /// The commands that create the cluster, in order, each with its own idempotency key.
    #[must_use]
    pub fn creation_commands(&self) -> Vec<(Command, Idempotency)> {
        let genesis = self.digest();
        let create = Box::new(CreateCluster { genesis, ..self.create.clone() });
        let mut commands: Vec<Command> = vec![strongroom_custody::Command::CreateCluster(create).into()];
        commands.push(topology::Command::DefineClass(self.class.clone()).into());
        commands.extend(self.nodes.iter().map(|node| topology::Command::RegisterNode(node.clone()).into()));
        commands.push(topology::Command::SetVoters { voters: self.voters.clone() }.into());
        commands.into_iter().enumerate().map(|(step, command)| (command, idempotency_for_step(genesis, step))).collect()
    }
}

fn idempotency_for_step(genesis: [u8; 32], step: usize) -> Idempotency {
    let key = format!("genesis-{step}").parse().expect("a short name without control characters");
    Idempotency { key, request: CommandDigest::new(genesis), assent: None, source: None }
}
