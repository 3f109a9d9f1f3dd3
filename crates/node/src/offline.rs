//! Operations on a stopped node: a survey of its state, and the restore of a cluster that lost most of its voters.
//!
//! ```text
//!  survey of each node ─▶ plan, on the node with the newest metadata ─▶ two people sign ─▶ it starts the new group
//! ```
//!
//! Of the functions in this file, only [`begin_restored_raft_group`], [`become_catalogue_node`] and [`forget_peers`] change a node's state.

pub mod archive;
pub mod backup;
pub mod fsck;
pub mod migration;

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
};

use anyhow::{Context, bail, ensure};
use minicbor::bytes::ByteVec;
use strongroom_archive::history::Lineage;
use strongroom_codec::wrap::{KeyEncryptionKey, WrappedKey};
use strongroom_custody::{
    archive::{ArchiveRegister, ArchiveRow},
    item::ITEM_KEYS,
    organisation::restore::{self as rules, RestoreOrder, RestorePlan},
};
use strongroom_ledger::{Policy, SignedCheckpoint, TreeHead, VerifierKey, tree};
use strongroom_machine::{Machine, Outcome, key_ring::KeyRing, machine::CHECKPOINT, policies, restore};
use strongroom_metastore::{
    MetastoreConfig, OpenError, StoreError,
    catalog::MachineApplier,
    offline::{self, LogEnd, NewGroup, Replica},
};
use strongroom_shardstore::{Disk, DiskTrust};
use strongroom_topology::{NodeRow, NodeState, read};
use strongroom_types::{
    ClusterId, DiskId, IdempotencyKey, ItemId, Joint, Message, NodeId, Refusal, TreeHash, msg,
    rows::{Rows, encode},
};

use crate::{Config, home, kind};

/// Domain separator for the clock key's signature, so that it is valid for nothing else.
const DOMAIN: &[u8] = b"strongroom survey v1\n";
/// A restored group starts with this many voters if enough nodes qualify, and otherwise with one.
const VOTERS: usize = 3;

/// An inventory of a stopped node.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Survey {
    #[n(0)]
    pub cluster: ClusterId,
    #[n(1)]
    pub node: NodeId,
    /// `None` if the metadata is missing or does not open.
    #[n(2)]
    pub metadata: Option<MetadataExtent>,
    /// Why `metadata` is `None`.
    #[n(3)]
    pub trouble: String,
    /// The ledger heads that this node has cosigned, or that its disks have verified.
    #[n(4)]
    pub known: Vec<KnownLedger>,
    /// A public key: only this node can read data encrypted to it.
    #[cbor(n(5), with = "minicbor::bytes")]
    pub sealing_key: [u8; 32],
    /// The newest term in the node's guard, which may belong to a group whose metadata is gone.
    #[n(6)]
    pub term: u64,
    /// The disks that could be read.
    #[n(7)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub disks: Vec<DiskId>,
    /// The end of a log that an earlier release wrote, and that this program cannot apply.
    #[n(8)]
    pub earlier_end: Option<LogEnd>,
}

/// The extent of a node's metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct MetadataExtent {
    /// The last log entry. The node with the latest one has the newest metadata.
    #[n(0)]
    pub end: LogEnd,
    /// The newest term that the node has seen.
    #[n(1)]
    pub term: u64,
    /// The index up to which the log was purged.
    #[n(2)]
    pub purged: u64,
    /// The number of ledger records once the whole log is applied.
    #[n(3)]
    pub records: u64,
}

/// A ledger head that a node or a disk has verified, or that a checkpoint holds.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KnownLedger {
    /// The node, disk or checkpoint.
    #[n(0)]
    pub by: String,
    #[n(1)]
    pub size: u64,
    #[n(2)]
    pub root: TreeHash,
}

#[derive(minicbor::Encode, minicbor::Decode)]
struct Signed {
    #[n(0)]
    survey: ByteVec,
    #[n(1)]
    signature: ByteVec,
}

/// Surveys a stopped node, and signs the survey with its clock key.
pub fn build_signed_survey(config: &Config, sealing_key: [u8; 32]) -> anyhow::Result<(Survey, Vec<u8>)> {
    require_node_stopped(config)?;
    let genesis = home::read_genesis(&config.genesis)?;
    let registration = config.registration.as_deref().map(home::read_registration).transpose()?;
    let own = home::own_node_row(config, &genesis, registration.as_ref())?;
    let mut known = Vec::new();
    let mut disks = Vec::new();
    for disk in &config.disks {
        match Disk::read_trust(&disk.path) {
            Ok(Some(trust)) => {
                disks.push(trust.disk);
                known.push(known_ledger_from_head(format!("disk {}", trust.disk), trust.newest));
            }
            Ok(None) => {}
            Err(error) => {
                tracing::warn!(path = %disk.path.display(), %error, "a disk does not say what it has verified")
            }
        }
    }
    let (metadata, trouble) = match open_newest_replica(config) {
        Ok(Some(replica)) => (metadata_extent(&replica)?, String::new()),
        Ok(None) => (None, msg!("node-metadata-absent").render_frozen_wording()),
        Err(OpenError::Store(StoreError::InUse)) => {
            bail!(msg!("node-must-be-stopped", node = config.node).into_error())
        }
        Err(error) => (None, error.to_string()),
    };
    let offline::RollbackGuard { term, cosigned } = offline::read_guard(&metastore_config(config));
    if let Some((size, root)) = cosigned {
        known.push(known_ledger_from_head(config.node.to_string(), TreeHead { size, root: TreeHash::new(root) }));
    }
    let cluster = genesis.create.cluster.cluster;
    // Metadata that does not open is named as the trouble above.
    let earlier_end = migration::read_earlier_log_end(config).ok().flatten();
    let survey = Survey { cluster, node: config.node, metadata, trouble, known, sealing_key, term, disks, earlier_end };
    let form = encode(&survey);
    let signature = home::open_clock_key(config, &own)?.sign(&survey_bytes_to_sign(&form));
    Ok((survey, encode(&Signed { survey: form.into(), signature: signature.into() })))
}

/// Refuses a node that runs. A storage node has no metadata whose lock would show that, so its disks are asked.
pub fn require_node_stopped(config: &Config) -> anyhow::Result<()> {
    let is_running = config.disks.iter().any(|disk| Disk::is_in_use(&disk.path));
    ensure!(!is_running, msg!("node-must-be-stopped", node = config.node).into_error());
    Ok(())
}

fn survey_bytes_to_sign(survey: &[u8]) -> Vec<u8> {
    [DOMAIN, survey].concat()
}

fn known_ledger_from_head(by: String, head: TreeHead) -> KnownLedger {
    KnownLedger { by, size: head.size, root: head.root }
}

/// The node's own metadata, or a backup that was loaded there, whichever is newer.
pub(crate) fn open_newest_replica(config: &Config) -> Result<Option<Replica>, OpenError> {
    if has_newer_backup(config)? {
        Replica::open(&backup::loaded_metastore_config(config), Arc::new(MachineApplier))
    } else {
        open_own_replica(config)
    }
}

/// Whether the node has a loaded backup that is newer than its own metadata.
pub fn has_newer_backup(config: &Config) -> Result<bool, OpenError> {
    let own = match open_own_replica(config) {
        Err(error @ OpenError::Store(StoreError::InUse)) => return Err(error),
        own => own.ok().flatten().and_then(|own| own.log_end()),
    };
    Ok(Replica::open(&backup::loaded_metastore_config(config), Arc::new(MachineApplier))?
        .is_some_and(|loaded| loaded.log_end() > own))
}

fn open_own_replica(config: &Config) -> Result<Option<Replica>, OpenError> {
    Replica::open(&metastore_config(config), Arc::new(MachineApplier))
}

fn metastore_config(config: &Config) -> MetastoreConfig {
    MetastoreConfig::new(&config.meta_dir, config.node, &config.keys.guard)
}

fn metadata_extent(replica: &Replica) -> anyhow::Result<Option<MetadataExtent>> {
    let Some(end) = replica.log_end() else { return Ok(None) };
    let records = replica.read_at_log_end(|rows| tree::size(&*rows))??;
    Ok(Some(MetadataExtent { end, term: replica.term()?, purged: replica.purged_index(), records }))
}

/// The inputs of a restore plan.
pub struct RestoreInputs {
    /// Signed surveys of other nodes, not yet verified.
    pub surveys: Vec<Vec<u8>>,
    /// The new voters; if empty, [`plan_restore`] chooses them.
    pub voters: Vec<NodeId>,
    /// Checkpoints that were kept elsewhere.
    pub checkpoints: Vec<(String, Vec<u8>)>,
    pub kek: KeyEncryptionKey,
    pub reason: String,
    /// A random key for this plan.
    pub key: IdempotencyKey,
}

/// A restore plan, with the details to show to people.
pub struct PlannedRestore {
    pub cluster: ClusterId,
    /// Not signed yet.
    pub order: RestoreOrder,
    /// The new voters, each with its sealing key.
    pub voters: Vec<(NodeId, [u8; 32])>,
    /// The surveys of all nodes, this one included.
    pub surveys: Vec<Survey>,
    /// The node, disk or checkpoint that knows the longest ledger, if that is longer than the restored one.
    pub missed_by: Option<String>,
    /// The archives that the restored state knows, which may hold a newer one.
    pub archives: Vec<ArchiveRow>,
    pub lineage: Lineage,
}

/// A plan, or the node on which it must be made.
pub enum PlanOrReferral {
    Here(Box<PlannedRestore>),
    /// The node that has newer metadata, and its sealing key.
    There(NodeId, [u8; 32]),
}

/// Plans a restore from this node's metadata, or names the node that has newer metadata. Changes nothing. Fails if a
/// node, disk or checkpoint has a forked ledger, or the keys do not fit.
pub fn plan_restore(config: &Config, sealing_key: [u8; 32], wanted: RestoreInputs) -> anyhow::Result<PlanOrReferral> {
    let (own, signed) = build_signed_survey(config, sealing_key)?;
    let Some(newest) = own.metadata else {
        bail!(
            msg!("restore-node-without-metadata", node = own.node, trouble = Message::english_prose(&own.trouble))
                .into_error()
        )
    };
    let replica = open_newest_replica(config)?.context(msg!("node-metadata-absent").into_error())?;
    replica.read_at_log_end(|rows| plan_from_surveys(&*rows, (&own, newest), signed, wanted))?
}

fn plan_from_surveys(
    rows: &dyn Rows,
    (own, newest): (&Survey, MetadataExtent),
    signed: Vec<u8>,
    wanted: RestoreInputs,
) -> anyhow::Result<PlanOrReferral> {
    let mut surveys = BTreeMap::new();
    for form in wanted.surveys.iter().chain([&signed]) {
        let survey = verify_survey(rows, own, form)?;
        surveys.insert(survey.node, survey);
    }
    let surveys: Vec<_> = surveys.into_values().collect();
    let held = surveys.iter().filter_map(|survey| Some((survey, survey.metadata?)));
    let newer = held.clone().filter(|(_, held)| held.end > newest.end).max_by_key(|(_, held)| held.end);
    if let Some((other, _)) = newer {
        check_key_unwraps_items(rows, &wanted.kek)?;
        return Ok(PlanOrReferral::There(other.node, other.sealing_key));
    }
    if let Some(other) = surveys.iter().find(|survey| survey.earlier_end > Some(newest.end)) {
        bail!(msg!("restore-needs-earlier-release", node = other.node).into_error());
    }
    let head = tree::head(rows)?;
    let (known, missed_by) = longest_known_ledger(rows, head, &surveys, &wanted.checkpoints)?;
    check_key_unwraps_items(rows, &wanted.kek)?;

    let voters = choose_voters(rows, own.node, newest, &surveys, &wanted.voters)?;
    let before = policies::current_policy_text(rows)?.context(msg!("metadata-without-cluster").into_error())?;
    let before = Policy::parse_canonical(&before)?;
    let log = restore::derive_log_key(before.origin(), &wanted.kek, wanted.key.as_str()).map_err(refusal_to_error)?;
    let policy = restore::policy_for_voters(rows, log.verifier().clone(), &voters).map_err(refusal_to_error)?;
    let latest = held
        .map(|(_, held)| held.term.max(held.end.term))
        .chain(surveys.iter().map(|survey| survey.term))
        .max()
        .unwrap_or(0);
    let known_nodes: Vec<_> = read::nodes(rows)?.iter().map(|row| row.id).collect();
    let later = surveys.iter().filter(|survey| !known_nodes.contains(&survey.node));
    let plan = RestorePlan {
        key: wanted.key,
        node: own.node,
        term: newest.end.term,
        index: newest.end.index,
        size: head.size,
        root: head.root,
        known,
        voters: voters.clone(),
        before: *before.fingerprint().as_bytes(),
        policy: policy.to_string(),
        reason: wanted.reason,
        next_term: latest.saturating_add(rules::TERMS_LEFT_OUT),
        machines: Vec::new(),
        later_nodes: later.map(|survey| (survey.node, survey.disks.clone())).collect(),
    };
    let people = restore::prove_signer_registrations(rows).map_err(refusal_to_error)?;
    let sealing = |voter: &NodeId| surveys.iter().find(|survey| survey.node == *voter).map(|survey| survey.sealing_key);
    let voters = voters.iter().filter_map(|voter| Some((*voter, sealing(voter)?))).collect();
    let order = RestoreOrder { plan, signatures: Vec::new(), people };
    let archives = ArchiveRegister::read(rows)?.archives;
    let lineage = Lineage::read(rows)?;
    Ok(PlanOrReferral::Here(Box::new(PlannedRestore {
        cluster: own.cluster,
        order,
        voters,
        surveys,
        missed_by,
        archives,
        lineage,
    })))
}

/// Decodes a survey, and verifies that the surveyed node signed it.
fn verify_survey(rows: &dyn Rows, own: &Survey, form: &[u8]) -> anyhow::Result<Survey> {
    let signed: Signed = minicbor::decode(form).context(msg!("restore-survey-unreadable").into_error())?;
    let survey: Survey = minicbor::decode(&signed.survey).context(msg!("restore-survey-unreadable").into_error())?;
    ensure!(survey.cluster == own.cluster, msg!("restore-survey-of-other-cluster", node = survey.node).into_error());
    let Some(row) = read::node(rows, survey.node)? else {
        // The node may have joined after this state. Its signature cannot be checked, so it gets no key and no vote.
        let end = |survey: &Survey| survey.metadata.map(|held| held.end);
        ensure!(survey.node != own.node, msg!("restore-planner-joined-after-backup", node = own.node).into_error());
        ensure!(end(&survey) <= end(own), msg!("restore-unknown-node-ahead", node = survey.node).into_error());
        return Ok(Survey {
            metadata: None,
            term: 0,
            trouble: msg!("restore-node-needs-readmission").render_frozen_wording(),
            ..survey
        });
    };
    let key: VerifierKey = row.clock_vkey.parse().context(msg!("restore-registered-key-unreadable").into_error())?;
    let is_signed = key.verifies_statement(&survey_bytes_to_sign(&signed.survey), &signed.signature);
    ensure!(is_signed, msg!("restore-survey-not-signed", node = survey.node).into_error());
    Ok(survey)
}

/// The size of the longest known ledger, and its source if it is longer than the local one. Fails if a known ledger
/// that is no longer than the local one is not a prefix of it.
fn longest_known_ledger(
    rows: &dyn Rows,
    head: TreeHead,
    surveys: &[Survey],
    checkpoints: &[(String, Vec<u8>)],
) -> anyhow::Result<(u64, Option<String>)> {
    let mut known: Vec<KnownLedger> = surveys.iter().flat_map(|survey| survey.known.clone()).collect();
    let published = CHECKPOINT.read(rows, &())?.map(|row| ("the newest checkpoint here".to_owned(), row.note.to_vec()));
    for (name, note) in checkpoints.iter().cloned().chain(published) {
        let signed = SignedCheckpoint::parse_canonical(&note)
            .with_context(|| msg!("path-unreadable", path = name).into_error())?;
        known.push(known_ledger_from_head(name, signed.checkpoint().head()));
    }
    let mut longest = head.size;
    let mut by = None;
    for ledger in known {
        if ledger.size > longest {
            (longest, by) = (ledger.size, Some(ledger.by));
        } else if ledger.size > 0 && ledger.size <= head.size {
            let root = tree::root_at_size(rows, ledger.size)?;
            ensure!(
                root == ledger.root,
                msg!("restore-ledgers-differ", node = ledger.by, count = ledger.size).into_error()
            );
        }
    }
    Ok((longest, by))
}

/// Checks that this key unwraps the stored item keys: a restore with another key would lose all footage.
fn check_key_unwraps_items(rows: &dyn Rows, kek: &KeyEncryptionKey) -> anyhow::Result<()> {
    let ring = KeyRing::new(kek.clone());
    if let Err(refusal) = ring.key_in_force(rows) {
        bail!(msg!("restore-needs-rotated-key", error = refusal.message).into_error());
    }
    for (key, wrapped) in ITEM_KEYS.scan(rows, &(), None, 1)? {
        let item = ItemId::try_from(key.as_slice()).ok().context(msg!("restore-item-key-unreadable").into_error())?;
        let wrapped: WrappedKey = minicbor::decode(&wrapped)?;
        ensure!(ring.unwrap_item_key(rows, item, &wrapped).is_ok(), msg!("restore-key-of-other-cluster").into_error());
    }
    Ok(())
}

/// Chooses the voters: the node with the newest metadata, and nodes that can catch up from its log, in other districts
/// if possible.
fn choose_voters(
    rows: &dyn Rows,
    first: NodeId,
    newest: MetadataExtent,
    surveys: &[Survey],
    wanted: &[NodeId],
) -> anyhow::Result<Vec<NodeId>> {
    let nodes = read::nodes(rows)?;
    let row = |node: NodeId| nodes.iter().find(|row| row.id == node && row.state == NodeState::InService);
    // A node that is further behind needs purged entries, and a snapshot would need other voters' signatures.
    let follows = |survey: &&Survey| {
        let end = survey.metadata.map(|held| held.end);
        // One that has missed a restore may hold entries of the history that was lost.
        end.is_some_and(|end| end.index >= newest.purged && !rules::is_term_gap_from_restore(end.term, newest.end.term))
    };
    let mut able: Vec<&NodeRow> = surveys.iter().filter(follows).filter_map(|survey| row(survey.node)).collect();
    if !wanted.is_empty() {
        ensure!(wanted.contains(&first), msg!("restore-first-node-must-vote", node = first).into_error());
        for node in wanted {
            ensure!(able.iter().any(|row| row.id == *node), msg!("restore-voter-not-surveyed", node).into_error());
        }
        able.retain(|row| wanted.contains(&row.id));
        return Ok(able.iter().map(|row| row.id).collect());
    }
    let mut chosen: Vec<&NodeRow> = able.iter().copied().filter(|row| row.id == first).collect();
    ensure!(!chosen.is_empty(), msg!("restore-first-node-out-of-service", node = first).into_error());
    let count = if able.len() >= VOTERS { VOTERS } else { 1 };
    while chosen.len() < count {
        let is_new = |row: &&NodeRow| !chosen.iter().any(|known| known.id == row.id);
        let is_elsewhere = |row: &&NodeRow| !chosen.iter().any(|known| known.district == row.district);
        let next =
            able.iter().copied().filter(is_new).min_by_key(|row| (!is_elsewhere(row), !row.voter, row.kind, row.id));
        chosen.extend(next);
    }
    let mut chosen: Vec<_> = chosen.iter().map(|row| row.id).collect();
    chosen.sort_unstable();
    Ok(chosen)
}

/// Starts the new Raft group from this node's state. Idempotent. The order must be valid for this node's metadata.
pub fn begin_restored_raft_group(config: &Config, order: &RestoreOrder) -> anyhow::Result<()> {
    let plan = &order.plan;
    let replica = open_newest_replica(config)?.context(msg!("node-metadata-absent").into_error())?;
    let end = replica.log_end().context(msg!("node-metadata-absent").into_error())?;
    if end.term >= plan.next_term {
        return Ok(());
    }
    let command = restore::restore_command(order);
    let (tried, address) = replica.read_at_log_end(|rows| {
        let tried = Machine.apply(rows, &command);
        (tried, read::node(&*rows, config.node).map(|row| row.map(|row| row.peer_address)))
    })?;
    if let Outcome::Refused(refusal) = tried? {
        return Err(refusal_to_error(refusal));
    }
    let address = config
        .peer_addresses
        .get(&config.node)
        .cloned()
        .or(address?)
        .context(msg!("restore-own-node-unregistered").into_error())?;
    let after = LogEnd { term: plan.term, index: plan.index };
    replica.start_new_group(NewGroup { address, term: plan.next_term, after, command: encode(&command).into() })?;
    Ok(())
}

/// Makes a storage node that is to vote a catalogue node. `genesis` is the cluster's whole genesis file, because the
/// node's own lacks the people.
pub fn become_catalogue_node(config: &Config, genesis: &Path) -> anyhow::Result<()> {
    let own = home::read_genesis(&config.genesis)?;
    let given = home::read_genesis(genesis)?;
    ensure!(
        given.has_names() && given.digest() == own.digest(),
        msg!("restore-needs-whole-genesis", node = config.node, path = genesis).into_error()
    );
    kind::become_catalogue_node(config, &given.to_bytes())
}

/// Has a storage node forget its roster, which may be newer than the restored metadata. With it the node would take the
/// new voters' introductions for old ones.
pub fn forget_peers(config: &Config) -> anyhow::Result<()> {
    kind::forget_roster(config)
}

/// How a node's metadata compares with a restore plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlanComparison {
    /// The node has no metadata.
    Empty,
    /// The node has applied this restore or a later one.
    Knows,
    /// The node's log ends at or before the plan's last entry.
    Behind {
        /// Whether the node was a voter.
        voted: bool,
    },
    /// Its log ends before an earlier restore, which the plan's state includes. The plan does not say how much of that
    /// log the earlier restore has kept.
    MissedRestore {
        voted: bool,
        /// Whether an order that the node has taken shows that it holds no more.
        is_checked: bool,
    },
    /// The node has entries that the restored cluster will not have.
    Ahead,
}

/// Compares a node's metadata with a restore plan.
pub fn compare_with_plan(config: &Config, plan: &RestorePlan) -> anyhow::Result<PlanComparison> {
    let Some(replica) = open_newest_replica(config)? else { return Ok(PlanComparison::Empty) };
    let Some(end) = replica.log_end() else { return Ok(PlanComparison::Empty) };
    let (known, voters) = replica.read_at_log_end(|rows| (rules::last_restore(&*rows), read::voters(&*rows)))?;
    // The last restore is this one or a later one.
    if known?.is_some_and(|row| row.plan.key == plan.key || row.plan.next_term > plan.next_term) {
        return Ok(PlanComparison::Knows);
    }
    let planned = LogEnd { term: plan.term, index: plan.index };
    let voted = voters?.contains(&config.node);
    if rules::is_term_gap_from_restore(end.term, plan.term) {
        let covers = |taken: &RestorePlan| {
            let kept = end <= LogEnd { term: taken.term, index: taken.index };
            taken.key == plan.key || kept && !rules::is_term_gap_from_restore(taken.next_term, plan.term)
        };
        let is_checked = home::read_restore_order(config)?.is_some_and(|taken| covers(&taken.plan));
        return Ok(PlanComparison::MissedRestore { voted, is_checked });
    }
    Ok(if end > planned { PlanComparison::Ahead } else { PlanComparison::Behind { voted } })
}

/// The disks of a node that cannot follow a plan: they trust voters that were appointed after the plan's state, or have
/// verified a longer ledger than the plan's signers knew of. That may be so of any disk whose node has missed a restore.
pub fn find_disks_ahead_of_plan(
    config: &Config,
    plan: &RestorePlan,
    standing: PlanComparison,
) -> anyhow::Result<Vec<PathBuf>> {
    let mut followed = vec![plan.policy.clone()];
    if standing == PlanComparison::Knows {
        let steps = open_newest_replica(config)?
            .context(msg!("node-metadata-absent").into_error())?
            .read_at_log_end(|rows| policies::read_changes(&*rows))??;
        followed.extend(steps.into_iter().map(|step| step.after));
    }
    let has_missed = matches!(standing, PlanComparison::MissedRestore { .. });
    let is_ahead = |trust: DiskTrust| match *trust.policy.fingerprint().as_bytes() == plan.before {
        true => trust.newest.size > plan.known,
        false => (has_missed || trust.newest.size > plan.size) && !followed.contains(&trust.policy.to_string()),
    };
    let paths = config.disks.iter().map(|disk| disk.path.clone());
    Ok(paths.filter(|path| Disk::read_trust(path).ok().flatten().is_some_and(is_ahead)).collect())
}

fn refusal_to_error(refusal: Refusal) -> anyhow::Error {
    Joint::Colon.join([refusal.message, refusal.remedy]).into_error().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_signed_bytes_of_a_survey_are_fixed() {
        let survey = Survey {
            cluster: ClusterId::new([0xc1; 16]),
            node: NodeId(2),
            metadata: Some(MetadataExtent { end: LogEnd { term: 3, index: 4 }, term: 5, purged: 6, records: 7 }),
            trouble: String::new(),
            known: vec![KnownLedger { by: "n2".to_owned(), size: 8, root: TreeHash::new([0xaa; 32]) }],
            sealing_key: [0x22; 32],
            term: 9,
            disks: Vec::new(),
            earlier_end: None,
        };
        let cluster = "c1".repeat(16);
        let root = "aa".repeat(32);
        let key = "22".repeat(32);
        let cbor = hex::decode(format!("8750{cluster}0284820304050607608183626e32085820{root}5820{key}09"));
        assert_eq!(
            survey_bytes_to_sign(&encode(&survey)),
            [b"strongroom survey v1\n".to_vec(), cbor.expect("hex")].concat()
        );
    }
}
