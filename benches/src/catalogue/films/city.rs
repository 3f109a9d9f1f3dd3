//! Stands in for a hundred nodes of twelve disks: it sends their commands, with their signatures.

use anyhow::{Context, Result, anyhow, bail};
use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use strongroom_custody::{
    Actor, Command,
    base::{
        clock::{self, ClockReading},
        cluster::CLUSTER,
    },
    disposal::{
        erasure::{self, AttestKeys, ErasureSite, NoteErasure, SweepDisposed, joint},
        series::{BUSY_SERIES, CarryOutSeries},
    },
    item::tombstone::UNSWEPT,
};
use strongroom_ledger::{KeyKind, KeyName, VerifierKey};
use strongroom_machine::{Answer, CommandEnvelope, Machine, readings};
use strongroom_topology::{self as topology, NodeKind, Registration};
use strongroom_types::{BatchId, DiskId, KeyHash, NodeId, VolumeId, rows::TableId};

use super::Maker;
use crate::{catalogue::agency, custody::now};

/// It must be empty before [`City::register`].
pub(super) const NODES_TABLE: TableId = TableId(100);
const NODES: u64 = 100;
const CATALOGUE_NODES: u64 = 20;
const DISTRICTS: u64 = 10;
const DISKS_PER_NODE: usize = 12;
const VOTERS: usize = 3;
const LEADER: NodeId = NodeId(1);

pub(super) struct City(Vec<(Registration, Ed25519KeyPair)>);

impl City {
    pub(super) fn register(maker: &mut Maker) -> Result<Self> {
        let origin: KeyName = CLUSTER.read(&maker.rows, &())?.context("no cluster")?.origin.parse()?;
        let mut nodes = Vec::new();
        for id in (1..=NODES).map(NodeId) {
            let key = Ed25519KeyPair::generate().map_err(|error| anyhow!("could not make a key: {error}"))?;
            let vkey =
                VerifierKey::new(origin.for_voter(id)?, KeyKind::Cosigner, key.public_key().as_ref().try_into()?);
            let node = Registration {
                id,
                district: format!("d{}", id.0 % DISTRICTS).parse()?,
                client_address: format!("{id}.example:7400"),
                peer_address: format!("{id}.example:7401"),
                peer_key: KeyHash::new(agency::random_bytes(&mut maker.random)),
                labels: [].into(),
                disks: (0..DISKS_PER_NODE).map(|_| DiskId::new(agency::random_bytes(&mut maker.random))).collect(),
                cosigner_vkey: vkey.to_string(),
                clock_vkey: vkey.to_string(),
                kind: if id.0 <= CATALOGUE_NODES { NodeKind::Catalogue } else { NodeKind::Storage },
            };
            topology::apply(&mut maker.rows, &topology::Command::RegisterNode(node.clone()))??;
            nodes.push((node, key));
        }
        let voters = nodes[..VOTERS].iter().map(|(node, _)| node.id).collect();
        topology::apply(&mut maker.rows, &topology::Command::SetVoters { voters })??;
        Ok(Self(nodes))
    }

    pub(super) fn tick(&self, maker: &mut Maker) -> Result<()> {
        let tick = clock::read(&maker.rows)?.ticks;
        let wall = now()?;
        let reading = |node| ClockReading { node, boot_id: [1; 16], boottime_ms: wall.0, wall, tick };
        let signed = self.0[..VOTERS].iter().map(|(node, key)| readings::sign(key, &reading(node.id)).into());
        submit_as_node(maker, LEADER, strongroom_machine::Command::Tick(signed.collect())).map(drop)
    }

    /// Executes the batches of a series, and confirms for every disk and replica that the cluster waits for.
    pub(super) fn execute_disposal_series(&self, maker: &mut Maker, series: BatchId) -> Result<()> {
        while BUSY_SERIES.read(&maker.rows, &series)?.is_some() {
            apply_custody_command_as_node(
                maker,
                LEADER,
                Box::new(CarryOutSeries { series, disks: Vec::new(), replicas: Vec::new() }).into(),
            )?;
        }
        let cluster = CLUSTER.read(&maker.rows, &())?.context("no cluster")?.cluster;
        let order =
            joint::find_covering_erasure(&maker.rows, series)?.context("the series is not attested jointly")?.through;
        for (node, key) in &self.0 {
            for &disk in &node.disks {
                if !erasure::pending_orders_of_site(&maker.rows, ErasureSite::Disk(disk), 1)?.is_empty() {
                    let shards = maker.random.next_below(100_000);
                    let signature = Vec::new().into();
                    let vkey = String::new();
                    let mut note = NoteErasure { disk, order, shards, payload_bytes: shards << 20, signature, vkey };
                    note.signature = key
                        .sign(&erasure::disk_receipt_bytes_to_sign(cluster, node.id, &note))
                        .as_ref()
                        .to_vec()
                        .into();
                    apply_custody_command_as_node(maker, node.id, Box::new(note).into())?;
                }
            }
            if let Some((_, batch)) =
                erasure::pending_orders_of_site(&maker.rows, ErasureSite::Replica(node.id), 1)?.pop()
            {
                let mut word =
                    AttestKeys { batch, purged_to: order.0, signature: Vec::new().into(), vkey: String::new() };
                word.signature =
                    key.sign(&erasure::key_attestation_bytes_to_sign(cluster, node.id, &word)).as_ref().to_vec().into();
                apply_custody_command_as_node(maker, node.id, Box::new(word).into())?;
            }
        }
        while !UNSWEPT.scan(&maker.rows, &(), None, 1)?.is_empty() {
            apply_custody_command_as_node(maker, LEADER, SweepDisposed { limit: u32::MAX }.into())?;
        }
        Ok(())
    }
}

pub(super) fn open_volumes(maker: &mut Maker) -> Result<Vec<VolumeId>> {
    let class = CLUSTER.read(&maker.rows, &())?.context("no cluster")?.class.parse()?;
    let ensure = topology::Command::EnsureVolume { class, avoid: Vec::new(), avoid_disks: Vec::new(), whole: false };
    let answer = submit_as_node(maker, LEADER, ensure.into())?;
    let Answer::Topology(topology::Answer::Volumes(volumes)) = answer else { bail!("no volumes: {answer:?}") };
    Ok(volumes.iter().map(|volume| volume.id).collect())
}

pub(super) fn apply_custody_command_as_node(maker: &mut Maker, by: NodeId, command: Command) -> Result<()> {
    submit_as_node(maker, by, command.into()).map(drop)
}

fn submit_as_node(maker: &mut Maker, by: NodeId, command: strongroom_machine::Command) -> Result<Answer> {
    let seed = agency::random_bytes(&mut maker.random);
    let envelope = CommandEnvelope { command, actor: Actor::Node(by), wall: now()?, seed, idempotency: None };
    Machine.apply(&mut maker.rows, &envelope)?.into_result().context("a node's command was refused")
}
