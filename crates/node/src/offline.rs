//! What is done with a node that does not run: it says what it holds, and a cluster that lost most of its voters begins anew with it.
//!
//! ```text
//!  survey of each node ─▶ plan, on the node that has the newest metadata ─▶ two people sign ─▶ that node begins the new group
//! ```
//! Nothing here changes what a node holds but [`begin`], and that in one write.

pub mod archive;
pub mod backup;
pub mod fsck;
pub mod migration;

use std::{collections::BTreeMap, path::PathBuf, sync::Arc};

use anyhow::{Context, bail, ensure};
use minicbor::bytes::ByteVec;
use strongroom_codec::wrap::{KeyEncryptionKey, WrappedKey};
use strongroom_custody::{
    item::ITEM_KEYS,
    organisation::restore::{self as rules, RestoreOrder, RestorePlan},
};
use strongroom_engine::{Machine, Outcome, key_ring::KeyRing, machine::CHECKPOINT, policies, restore};
use strongroom_ledger::{Policy, SignedCheckpoint, TreeHead, VerifierKey, tree};
use strongroom_metastore::{
    MetastoreConfig, OpenError, StoreError,
    catalog::MachineApplier,
    offline::{self, LogEnd, NewGroup, Replica},
};
use strongroom_shardstore::{Disk, DiskTrust};
use strongroom_topology::{NodeRow, NodeState, read};
use strongroom_types::{
    ClusterId, IdempotencyKey, ItemId, Joint, Message, NodeId, Refusal, TreeHash, msg,
    rows::{Rows, encode},
};

use crate::{Config, run};

/// Begins the text that a clock key signs here, so that the signature fits nothing else.
const DOMAIN: &[u8] = b"strongroom survey v1\n";
/// A group that lost its majority begins again with so many voters, where there are as many nodes.
const VOTERS: usize = 3;

/// What a node that does not run holds.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Survey {
    #[n(0)]
    pub cluster: ClusterId,
    #[n(1)]
    pub node: NodeId,
    /// Its metadata; none where it is gone or does not open.
    #[n(2)]
    pub metadata: Option<Held>,
    /// Why there is none.
    #[n(3)]
    pub trouble: String,
    /// Ledgers that this node has answered for, or that its disks have verified.
    #[n(4)]
    pub known: Vec<KnownLedger>,
    /// What is sealed for this key, this node alone can read.
    #[cbor(n(5), with = "minicbor::bytes")]
    pub sealing_key: [u8; 32],
    /// The newest term that its guard knows, which may be of a group whose metadata is gone.
    #[n(6)]
    pub term: u64,
}

/// The metadata of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Held {
    /// Last entry of its log: where this is the latest, there is nothing newer.
    #[n(0)]
    pub end: LogEnd,
    /// The newest term that it has heard of.
    #[n(1)]
    pub term: u64,
    /// Up to which entry its log was purged.
    #[n(2)]
    pub purged: u64,
    /// Records of its ledger once the whole log is applied.
    #[n(3)]
    pub records: u64,
}

/// A ledger that somebody has verified.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KnownLedger {
    /// Who.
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

/// Looks at a node that does not run. The survey is signed with its clock key.
///
/// # Errors
/// Where the node runs, or its configuration is not that of a node.
pub fn survey(config: &Config, sealing_key: [u8; 32]) -> anyhow::Result<(Survey, Vec<u8>)> {
    let genesis = run::read_genesis(&config.genesis)?;
    let registration = config.registration.as_deref().map(run::read_registration).transpose()?;
    let own = run::own_row(config, &genesis, registration.as_ref())?;
    let mut known = Vec::new();
    for disk in &config.disks {
        match Disk::read_trust(&disk.path) {
            Ok(Some(trust)) => known.push(ledger(format!("disk {}", trust.disk), trust.newest)),
            Ok(None) => {}
            Err(error) => {
                tracing::warn!(path = %disk.path.display(), %error, "a disk does not say what it has verified")
            }
        }
    }
    let (metadata, trouble) = match open(config) {
        Ok(Some(replica)) => (held(&replica)?, String::new()),
        Ok(None) => (None, msg!("node-metadata-absent").frozen()),
        Err(OpenError::Store(StoreError::InUse)) => {
            bail!(msg!("node-must-be-stopped", node = config.node).into_error())
        }
        Err(error) => (None, error.to_string()),
    };
    let offline::Guarded { term, cosigned } = offline::guarded(&settings(config));
    if let Some((size, root)) = cosigned {
        known.push(ledger(config.node.to_string(), TreeHead { size, root: TreeHash::new(root) }));
    }
    let cluster = genesis.create.cluster.cluster;
    let survey = Survey { cluster, node: config.node, metadata, trouble, known, sealing_key, term };
    let form = encode(&survey);
    let signature = run::open_clock_key(config, &own)?.sign(&[DOMAIN, &form].concat());
    Ok((survey, encode(&Signed { survey: form.into(), signature: signature.into() })))
}

fn ledger(by: String, head: TreeHead) -> KnownLedger {
    KnownLedger { by, size: head.size, root: head.root }
}

/// The node's own metadata, or a backup that was loaded there, whichever is newer.
pub(crate) fn open(config: &Config) -> Result<Option<Replica>, OpenError> {
    if has_newer_backup(config)? {
        Replica::open(&backup::settings(config), Arc::new(MachineApplier))
    } else {
        open_own(config)
    }
}

/// Whether a backup was loaded on a node that holds more than its own metadata does.
///
/// # Errors
/// Where the node runs, or what was loaded does not open.
pub fn has_newer_backup(config: &Config) -> Result<bool, OpenError> {
    let own = match open_own(config) {
        Err(error @ OpenError::Store(StoreError::InUse)) => return Err(error),
        own => own.ok().flatten().and_then(|own| own.end()),
    };
    Ok(Replica::open(&backup::settings(config), Arc::new(MachineApplier))?.is_some_and(|loaded| loaded.end() > own))
}

fn open_own(config: &Config) -> Result<Option<Replica>, OpenError> {
    Replica::open(&settings(config), Arc::new(MachineApplier))
}

fn settings(config: &Config) -> MetastoreConfig {
    MetastoreConfig::new(&config.meta_dir, config.node, &config.keys.guard)
}

fn held(replica: &Replica) -> anyhow::Result<Option<Held>> {
    let Some(end) = replica.end() else { return Ok(None) };
    let records = replica.at_end(|rows| tree::size(&*rows))??;
    Ok(Some(Held { end, term: replica.term()?, purged: replica.purged_index(), records }))
}

/// What a plan is made of.
pub struct Wanted {
    /// Surveys of other nodes, as they came.
    pub surveys: Vec<Vec<u8>>,
    /// Who is to vote; none leaves it to this function.
    pub voters: Vec<NodeId>,
    /// Checkpoints that were kept elsewhere.
    pub checkpoints: Vec<(String, Vec<u8>)>,
    pub kek: KeyEncryptionKey,
    pub reason: String,
    /// Drawn for this plan.
    pub key: IdempotencyKey,
}

/// A plan, and what people want to know of it.
pub struct Planned {
    pub cluster: ClusterId,
    /// Nobody has signed it yet.
    pub order: RestoreOrder,
    /// Who votes from then on, with the key that each opens letters with.
    pub voters: Vec<(NodeId, [u8; 32])>,
    /// Every node that was looked at.
    pub surveys: Vec<Survey>,
    /// Who knows of the longest ledger, where this one does not have all of it.
    pub missed_by: Option<String>,
}

/// Where a plan has to be made.
pub enum Planning {
    /// Here, and this is it.
    Here(Box<Planned>),
    /// On this node, which holds more. What is sealed for this key, it alone can read.
    There(NodeId, [u8; 32]),
}

/// Plans that the cluster begins anew with what this node holds. Nothing is changed.
///
/// # Errors
/// Where another node holds more, somebody has verified another ledger, or keys do not fit.
pub fn plan(config: &Config, sealing_key: [u8; 32], wanted: Wanted) -> anyhow::Result<Planning> {
    let (own, signed) = survey(config, sealing_key)?;
    let Some(newest) = own.metadata else {
        bail!(
            msg!("restore-node-without-metadata", node = own.node, trouble = Message::prose(&own.trouble)).into_error()
        )
    };
    let replica = open(config)?.context(msg!("node-metadata-absent").into_error())?;
    replica.at_end(|rows| planned(&*rows, (&own, newest), signed, wanted))?
}

fn planned(
    rows: &dyn Rows,
    (own, newest): (&Survey, Held),
    signed: Vec<u8>,
    wanted: Wanted,
) -> anyhow::Result<Planning> {
    let mut surveys = BTreeMap::new();
    for form in wanted.surveys.iter().chain([&signed]) {
        let survey = verified(rows, own, form)?;
        surveys.insert(survey.node, survey);
    }
    let surveys: Vec<_> = surveys.into_values().collect();
    let held = surveys.iter().filter_map(|survey| Some((survey, survey.metadata?)));
    let newer = held.clone().filter(|(_, held)| held.end > newest.end).max_by_key(|(_, held)| held.end);
    if let Some((other, _)) = newer {
        opens_items(rows, &wanted.kek)?;
        return Ok(Planning::There(other.node, other.sealing_key));
    }
    let head = tree::head(rows)?;
    let (known, missed_by) = longest(rows, head, &surveys, &wanted.checkpoints)?;
    opens_items(rows, &wanted.kek)?;

    let voters = choose(rows, own.node, newest, &surveys, &wanted.voters)?;
    let before = policies::current(rows)?.context(msg!("metadata-without-cluster").into_error())?;
    let before = Policy::parse_canonical(&before)?;
    let log = restore::log_key(before.origin(), &wanted.kek, wanted.key.as_str()).map_err(refused)?;
    let policy = restore::policy_of(rows, log.verifier().clone(), &voters).map_err(refused)?;
    let latest = held
        .map(|(_, held)| held.term.max(held.end.term))
        .chain(surveys.iter().map(|survey| survey.term))
        .max()
        .unwrap_or(0);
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
    };
    let people = restore::people(rows).map_err(refused)?;
    let sealing = |voter: &NodeId| surveys.iter().find(|survey| survey.node == *voter).map(|survey| survey.sealing_key);
    let voters = voters.iter().filter_map(|voter| Some((*voter, sealing(voter)?))).collect();
    let order = RestoreOrder { plan, signatures: Vec::new(), people };
    Ok(Planning::Here(Box::new(Planned { cluster: own.cluster, order, voters, surveys, missed_by })))
}

/// A survey, where the node that it is of signed it.
fn verified(rows: &dyn Rows, own: &Survey, form: &[u8]) -> anyhow::Result<Survey> {
    let signed: Signed = minicbor::decode(form).context(msg!("restore-survey-unreadable").into_error())?;
    let survey: Survey = minicbor::decode(&signed.survey).context(msg!("restore-survey-unreadable").into_error())?;
    ensure!(survey.cluster == own.cluster, msg!("restore-survey-of-other-cluster", node = survey.node).into_error());
    let Some(row) = read::node(rows, survey.node)? else {
        // It may have joined after this state. Its word cannot be checked, so it gets no key and no vote.
        let end = |survey: &Survey| survey.metadata.map(|held| held.end);
        ensure!(survey.node != own.node, msg!("restore-planner-joined-after-backup", node = own.node).into_error());
        ensure!(end(&survey) <= end(own), msg!("restore-unknown-node-ahead", node = survey.node).into_error());
        return Ok(Survey {
            metadata: None,
            term: 0,
            trouble: msg!("restore-node-needs-readmission").frozen(),
            ..survey
        });
    };
    let key: VerifierKey = row.clock_vkey.parse().context(msg!("restore-registered-key-unreadable").into_error())?;
    let is_signed = key.verifies_statement(&[DOMAIN, &signed.survey].concat(), &signed.signature);
    ensure!(is_signed, msg!("restore-survey-not-signed", node = survey.node).into_error());
    Ok(survey)
}

/// The longest ledger that anybody knows of, and who does where this one is shorter. What is in both has to be the same.
fn longest(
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
        known.push(ledger(name, signed.checkpoint().head()));
    }
    let (mut longest, mut by) = (head.size, None);
    for ledger in known {
        if ledger.size > longest {
            (longest, by) = (ledger.size, Some(ledger.by));
        } else if ledger.size > 0 && ledger.size <= head.size {
            let root = tree::root(rows, ledger.size)?;
            ensure!(
                root == ledger.root,
                msg!("restore-ledgers-differ", node = ledger.by, count = ledger.size).into_error()
            );
        }
    }
    Ok((longest, by))
}

/// Whether this key opens what is stored: with another one, all footage would be lost.
fn opens_items(rows: &dyn Rows, kek: &KeyEncryptionKey) -> anyhow::Result<()> {
    let ring = KeyRing::new(kek.clone());
    if let Err(refusal) = ring.in_force(rows) {
        bail!(msg!("restore-needs-rotated-key", error = refusal.message).into_error());
    }
    for (key, wrapped) in ITEM_KEYS.scan(rows, &(), None, 1)? {
        let item = ItemId::try_from(key.as_slice()).ok().context(msg!("restore-item-key-unreadable").into_error())?;
        let wrapped: WrappedKey = minicbor::decode(&wrapped)?;
        ensure!(ring.open(rows, item, &wrapped).is_ok(), msg!("restore-key-of-other-cluster").into_error());
    }
    Ok(())
}

/// Who votes: the node that has the newest metadata, and others that can follow it, in other districts where there are any.
fn choose(
    rows: &dyn Rows,
    first: NodeId,
    newest: Held,
    surveys: &[Survey],
    wanted: &[NodeId],
) -> anyhow::Result<Vec<NodeId>> {
    let nodes = read::nodes(rows)?;
    let row = |node: NodeId| nodes.iter().find(|row| row.id == node && row.state == NodeState::InService);
    // What is missing to one that is further behind has gone from the log, and a snapshot takes signatures of others.
    let follows = |survey: &&Survey| survey.metadata.is_some_and(|held| held.end.index >= newest.purged);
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
        let next = able.iter().copied().filter(is_new).min_by_key(|row| (!is_elsewhere(row), !row.voter, row.id));
        chosen.extend(next);
    }
    let mut chosen: Vec<_> = chosen.iter().map(|row| row.id).collect();
    chosen.sort_unstable();
    Ok(chosen)
}

/// Begins the new group on this node, whose state it is. Said again, it changes nothing.
///
/// # Errors
/// Where the order is not good for what this node holds.
pub fn begin(config: &Config, order: &RestoreOrder) -> anyhow::Result<()> {
    let plan = &order.plan;
    let replica = open(config)?.context(msg!("node-metadata-absent").into_error())?;
    let end = replica.end().context(msg!("node-metadata-absent").into_error())?;
    if end.term >= plan.next_term {
        return Ok(());
    }
    let command = restore::command(order);
    let (tried, address) = replica.at_end(|rows| {
        let tried = Machine.apply(rows, &command);
        (tried, read::node(&*rows, config.node).map(|row| row.map(|row| row.peer_address)))
    })?;
    if let Outcome::Refused(refusal) = tried? {
        return Err(refused(refusal));
    }
    let address = config
        .peer_addresses
        .get(&config.node)
        .cloned()
        .or(address?)
        .context(msg!("restore-own-node-unregistered").into_error())?;
    let after = LogEnd { term: plan.term, index: plan.index };
    replica.begin_anew(NewGroup { address, term: plan.next_term, after, command: encode(&command).into() })?;
    Ok(())
}

/// How the metadata of a node stands to a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It has none.
    Empty,
    /// It knows that the cluster began anew.
    Knows,
    /// It has what the plan goes on from, or less.
    Behind {
        /// Whether it voted.
        voted: bool,
    },
    /// It has what the cluster will not have.
    Ahead,
}

/// How the metadata of a node stands to a plan.
///
/// # Errors
/// Where it does not open.
pub fn standing(config: &Config, plan: &RestorePlan) -> anyhow::Result<Standing> {
    let Some(replica) = open(config)? else { return Ok(Standing::Empty) };
    let Some(end) = replica.end() else { return Ok(Standing::Empty) };
    let (known, voters) = replica.at_end(|rows| (rules::last(&*rows), read::voters(&*rows)))?;
    // Of this order, or of a later one.
    if known?.is_some_and(|row| row.plan.key == plan.key || row.plan.next_term > plan.next_term) {
        return Ok(Standing::Knows);
    }
    let planned = LogEnd { term: plan.term, index: plan.index };
    let voted = voters?.contains(&config.node);
    Ok(if end > planned { Standing::Ahead } else { Standing::Behind { voted } })
}

/// The disks of a node that cannot follow a plan: they believe voters that came after its state, or have verified more than those knew
/// who signed it.
///
/// # Errors
/// Where metadata that knows of the plan cannot be read.
pub fn disks_ahead(config: &Config, plan: &RestorePlan, standing: Standing) -> anyhow::Result<Vec<PathBuf>> {
    let mut followed = vec![plan.policy.clone()];
    if standing == Standing::Knows {
        let steps = open(config)?
            .context(msg!("node-metadata-absent").into_error())?
            .at_end(|rows| policies::changes(&*rows))??;
        followed.extend(steps.into_iter().map(|step| step.after));
    }
    let is_ahead = |trust: DiskTrust| match *trust.policy.fingerprint().as_bytes() == plan.before {
        true => trust.newest.size > plan.known,
        false => trust.newest.size > plan.size && !followed.contains(&trust.policy.to_string()),
    };
    let paths = config.disks.iter().map(|disk| disk.path.clone());
    Ok(paths.filter(|path| Disk::read_trust(path).ok().flatten().is_some_and(is_ahead)).collect())
}

fn refused(refusal: Refusal) -> anyhow::Error {
    Joint::Colon.of([refusal.message, refusal.remedy]).into_error().into()
}
