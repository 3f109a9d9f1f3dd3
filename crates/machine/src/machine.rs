//! The replicated state machine: custody, topology and ledger, applied identically on every replica.
//!
//! A command is applied or refused atomically. Its records are appended to the ledger in the same step, so that nothing
//! is done without its record and nothing is recorded that was not done.

mod changes;
mod facts;
mod follow_up;
mod joining;
mod nodes;
mod plans;
mod rehearsal;
mod sequence;
mod sources;

use minicbor::bytes::ByteVec;
use strongroom_custody::{
    Actor, CommandContext, Record,
    base::{
        clock,
        cluster::CLUSTER,
        context::{CheckedSignature, Signature},
        rules::VERSION,
        step::Stop,
    },
    item,
    registers::{
        access::{self, PRINCIPALS},
        login::LOGINS,
        signature,
    },
    signed_decision,
};
use strongroom_ledger::{
    Policy, TreeHead,
    tree::{self, AppendError, TreeError},
};
use strongroom_profile::act::Act;
use strongroom_topology as topology;
use strongroom_types::{
    Cite, CommandDigest, IdempotencyKey, KeyHash, Message, Reason, RecordSeq, Refusal, Rule, UnixMillis, limits, msg,
    rows::{Overlay, RowError, Rows, Table},
};

use crate::{
    confined::{self, Panicked},
    migration,
    policies::{self, POLICY_CHANGES, PolicyChangeRow},
    readings, rules, witnesses,
};
use strongroom_custody::organisation::restore::RestoreCluster;

pub use crate::time::time_without_trial_offset;
pub use crate::{
    checkpoint::{CHECKPOINT, CheckpointRow},
    outcome::{Answer, Outcome},
};
pub use changes::apply_machine_change;
use facts::add_cluster_facts_to_command;
pub use facts::{current_voter_facts, refusal_if_host_name_taken};
use follow_up::apply_side_effects;
pub use follow_up::change_node_kinds;
use nodes::{apply_signed_node_update, decide_topology, is_refusal_recorded};
pub use plans::apply_plan;
pub use rehearsal::DecisionDryRun;
pub use sequence::DryRunSequence;

/// Outcomes by caller and idempotency key.
const OUTCOMES: Table<(KeyHash, IdempotencyKey), OutcomeRow> = Table::new(170, "outcomes");
/// An index of `OUTCOMES` by the compliance time at which they expire.
const OUTCOMES_BY_END: Table<(UnixMillis, (KeyHash, IdempotencyKey)), ()> = Table::new(171, "outcomes_by_end");
/// The most outcomes that one tick expires.
const FORGET_PER_TICK: usize = 500;

/// A command with the caller, time and randomness that its proposer supplies. Stored in log entries.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CommandEnvelope {
    #[n(0)]
    pub command: Command,
    #[n(1)]
    pub actor: Actor,
    /// Wall clock of the proposing node.
    #[n(2)]
    pub wall: UnixMillis,
    /// Seed of the records' salts; not kept.
    #[cbor(n(3), with = "minicbor::bytes")]
    pub seed: [u8; 32],
    /// Deduplicates a retried proposal.
    #[n(4)]
    pub idempotency: Option<Idempotency>,
}

/// An idempotency key, bound to the request that first used it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Idempotency {
    /// Chosen by the caller.
    #[n(0)]
    pub key: IdempotencyKey,
    /// Digest of the request as the caller made it.
    #[n(1)]
    pub request: CommandDigest,
    /// The caller's signature, if the command is a signed decision.
    #[n(2)]
    pub assent: Option<Signature>,
    /// The address that the call came from. A retry may come from another.
    #[n(3)]
    pub source: Option<String>,
}

/// Every command of the state machine. The numbers 5 and 7 are reserved.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Command {
    #[n(0)]
    Custody(#[n(0)] strongroom_custody::Command),
    /// Only the cluster's nodes may submit these.
    #[n(1)]
    Topology(#[n(0)] topology::Command),
    #[n(2)]
    PublishCheckpoint(#[n(0)] ByteVec),
    /// Keeps a checkpoint for the record of a package: [`crate::packages`].
    #[n(20)]
    KeepCheckpoint(#[n(0)] RecordSeq),
    /// Ticks the compliance clock with readings that voters signed.
    #[n(3)]
    Tick(#[n(0)] Vec<ByteVec>),
    /// A registered node's signed update about itself: [`crate::registrations`].
    #[n(4)]
    NodeSays(#[n(0)] ByteVec),
    /// Restores the cluster, also from the rows of an earlier release.
    #[n(6)]
    Restore(#[n(1)] Box<RestoreCluster>),
}

impl From<strongroom_custody::Command> for Command {
    fn from(command: strongroom_custody::Command) -> Self {
        Self::Custody(command)
    }
}

impl From<topology::Command> for Command {
    fn from(command: topology::Command) -> Self {
        Self::Topology(command)
    }
}

/// A remembered outcome.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
struct OutcomeRow {
    #[n(0)]
    request: CommandDigest,
    #[n(1)]
    answer: Answer,
}

/// Applies log entries. Holds no state of its own.
#[derive(Clone, Copy, Debug, Default)]
pub struct Machine;

impl Machine {
    /// Applies one command in its stored form and returns its outcome in stored form. An error stops the node.
    pub fn apply_bytes(self, rows: &mut dyn Rows, command: &[u8]) -> Result<Vec<u8>, RowError> {
        let envelope: CommandEnvelope =
            minicbor::decode(command).map_err(|error| RowError::Corrupt { table: "log", detail: error.to_string() })?;
        Ok(strongroom_types::rows::encode(&self.apply(rows, &envelope)?))
    }

    /// Applies one command. If the rules panic, every replica refuses it and records that. Unreadable rows or rows
    /// of another rules version are an error, which stops the node.
    pub fn apply(self, rows: &mut dyn Rows, envelope: &CommandEnvelope) -> Result<Outcome, RowError> {
        if matches!(envelope.command, Command::Restore(_)) {
            rules::check_rows_are_not_later(rows)?;
        } else {
            rules::check_rows_are_current(rows)?;
        }
        match confined::run_rules_atomically(rows, |rows| decide_idempotently(rows, envelope))? {
            Ok(outcome) => Ok(outcome),
            Err(Panicked(error)) => refuse_after_panic(rows, envelope, &error),
        }
    }
}

fn decide_idempotently(rows: &mut dyn Rows, envelope: &CommandEnvelope) -> Result<Outcome, RowError> {
    let Some(idempotency) = &envelope.idempotency else { return dispatch_command(rows, envelope) };
    let key = (idempotency_scope(rows, &envelope.actor)?, idempotency.key.clone());
    if let Some(row) = OUTCOMES.read(rows, &key)? {
        // Check access first, or a revoked caller could still get stored answers by repeating old calls.
        if let Some(refusal) = refusal_if_access_ended(rows, &envelope.actor)? {
            return refuse_and_record_before_custody(rows, envelope, refusal);
        }
        return if row.request == idempotency.request {
            Ok(Outcome::Done(row.answer))
        } else {
            refuse_and_record_before_custody(rows, envelope, reused_key_refusal(&key.1))
        };
    }
    let outcome = dispatch_command(rows, envelope)?;
    // The answer is stored with the command's changes, so no crash lets a retry apply the command twice. A refusal is
    // not stored, so that a retry can succeed once the cause is gone.
    if let Outcome::Done(answer) = &outcome {
        let end = clock::read(rows)?.t.plus_ms(limits::IDEMPOTENCY_MS);
        OUTCOMES.write(rows, &key, &OutcomeRow { request: idempotency.request, answer: answer.clone() });
        OUTCOMES_BY_END.write(rows, &(end, key), &());
    }
    Ok(outcome)
}

/// Refuses a command at which the rules panicked. The record says only who asked for which act. The message of the
/// panic differs between builds, so it is left out, and the rest of the command is not looked at, because that could
/// fail again.
fn refuse_after_panic(rows: &mut dyn Rows, envelope: &CommandEnvelope, error: &str) -> Result<Outcome, RowError> {
    let context = command_context(rows, envelope)?;
    let act = match &envelope.command {
        Command::Custody(command) => command.act(),
        Command::Topology(_) | Command::NodeSays(_) | Command::PublishCheckpoint(_) => Act::NodeChange,
        Command::Restore(_) => Act::ClusterRestore,
        Command::Tick(_) => Act::ClockTick,
        Command::KeepCheckpoint(_) => Act::PackageRecord,
    };
    tracing::error!(
        error,
        act = act.name(),
        record = context.next_seq.0,
        "the rules broke off at a command: it is refused"
    );
    let refusal = Refusal::new(
        Reason::Internal,
        Cite::NONE,
        msg!("rules-aborted", act = Message::term(act.name())),
        msg!("hint-report-software-fault"),
    );
    let record = strongroom_custody::apply::refusal_record_for_act(rows, &context, act, &refusal)?;
    append_records(rows, &envelope.seed, record.as_slice())?;
    Ok(refused_outcome(refusal, &context, record.as_slice()))
}

/// The stored outcome of a caller's earlier call under this key. None for a caller whose access has ended, so that the
/// retry is refused and recorded like a new call.
pub fn stored_outcome_for_retry(
    rows: &dyn Rows,
    actor: &Actor,
    idempotency: &Idempotency,
) -> Result<Option<Outcome>, RowError> {
    let row = OUTCOMES.read(rows, &(idempotency_scope(rows, actor)?, idempotency.key.clone()))?;
    if row.is_some() && refusal_if_access_ended(rows, actor)?.is_some() {
        return Ok(None);
    }
    Ok(row.map(|row| {
        if row.request == idempotency.request {
            Outcome::Done(row.answer)
        } else {
            Outcome::Refused(reused_key_refusal(&idempotency.key))
        }
    }))
}

/// The refusal for a caller whose access has ended, if it has.
fn refusal_if_access_ended(rows: &dyn Rows, actor: &Actor) -> Result<Option<Refusal>, RowError> {
    let Actor::Client(key) = actor else { return Ok(None) };
    match access::identify_principal(rows, key) {
        Ok(_) => Ok(None),
        Err(Stop::Refused(refusal)) => Ok(Some(refusal)),
        Err(Stop::Rows(error)) => Err(error),
    }
}

fn dispatch_command(rows: &mut dyn Rows, envelope: &CommandEnvelope) -> Result<Outcome, RowError> {
    match &envelope.command {
        // The readings in this form of tick are unsigned, and could be forged.
        Command::Custody(strongroom_custody::Command::Tick(_)) => {
            refuse_and_record_before_custody(rows, envelope, nodes_only_refusal(msg!("to-tick-clock-with-readings")))
        }
        Command::Custody(command @ strongroom_custody::Command::CreateCluster(_)) => {
            create_cluster(rows, envelope, command)
        }
        Command::Custody(command) => decide_custody(rows, envelope, command),
        Command::Tick(signed) => match &envelope.actor {
            Actor::Node(_) => {
                let tick = readings::build_tick(rows, signed)?;
                decide_custody(rows, envelope, &strongroom_custody::Command::Tick(tick))
            }
            Actor::Client(_) => {
                refuse_and_record_before_custody(rows, envelope, nodes_only_refusal(msg!("to-tick-clock")))
            }
        },
        Command::Topology(command) => decide_topology(rows, envelope, command),
        Command::NodeSays(signed) => match &envelope.actor {
            Actor::Node(by) => apply_signed_node_update(rows, envelope, *by, signed),
            Actor::Client(_) => {
                refuse_and_record_before_custody(rows, envelope, nodes_only_refusal(msg!("to-report-node-address")))
            }
        },
        Command::Restore(restore) => restore_cluster(rows, envelope, &restore.clone().into()),
        Command::KeepCheckpoint(seq) => match &envelope.actor {
            Actor::Node(_) => crate::packages::keep_checkpoint(rows, *seq),
            Actor::Client(_) => {
                refuse_and_record_before_custody(rows, envelope, nodes_only_refusal(msg!("to-publish-checkpoint")))
            }
        },
        Command::PublishCheckpoint(note) => match &envelope.actor {
            Actor::Node(_) => publish_checkpoint(rows, note),
            Actor::Client(_) => {
                refuse_and_record_before_custody(rows, envelope, nodes_only_refusal(msg!("to-publish-checkpoint")))
            }
        },
    }
}

/// A new cluster has this program's rules, whichever release wrote its genesis file.
fn create_cluster(
    rows: &mut dyn Rows,
    envelope: &CommandEnvelope,
    command: &strongroom_custody::Command,
) -> Result<Outcome, RowError> {
    let outcome = decide_custody(rows, envelope, command)?;
    if let Outcome::Done(_) = outcome {
        VERSION.write(rows, &(), &rules::CURRENT);
        nodes::record_initial_rules_version(rows, envelope)?;
    }
    Ok(outcome)
}

/// A restored cluster has this program's rules, whichever release wrote its rows.
fn restore_cluster(
    rows: &mut dyn Rows,
    envelope: &CommandEnvelope,
    command: &strongroom_custody::Command,
) -> Result<Outcome, RowError> {
    if rules::stored_version(rows)? != rules::CURRENT {
        // The rules decide only on their own rows. A refusal must leave the earlier ones as they are.
        let mut tried = Overlay::new(&*rows);
        migration::adopt_current_rules(&mut tried)?;
        if let Outcome::Refused(refusal) = decide_custody(&mut tried, envelope, command)? {
            return Ok(Outcome::Refused(Refusal { record_seq: 0, ..refusal }));
        }
        migration::adopt_current_rules(rows)?;
    }
    decide_custody(rows, envelope, command)
}

fn decide_custody(
    rows: &mut dyn Rows,
    envelope: &CommandEnvelope,
    command: &strongroom_custody::Command,
) -> Result<Outcome, RowError> {
    // Add the facts that custody cannot read, such as the disks that must confirm an erasure. They are read here
    // because they may have changed since the command was proposed.
    let filled = match add_cluster_facts_to_command(rows, &envelope.actor, command)? {
        Ok(filled) => filled,
        Err(refusal) => return refuse_and_record_before_custody(rows, envelope, refusal),
    };
    let command = filled.as_ref().unwrap_or(command);
    let context =
        CommandContext { signed: checked_signature(rows, envelope, command)?, ..command_context(rows, envelope)? };
    let mut applied =
        strongroom_custody::apply::apply_with_ledger(rows, &context, command, crate::removal::read_record)?;
    // Add the caller's address first: a record cannot change once it is hashed into the ledger.
    sources::add_caller_address(envelope, &mut applied.records);
    // Append before anything else can add a record: custody has numbered these records from `context.next_seq`.
    append_records(rows, &envelope.seed, &applied.records)?;
    if let Ok(answer) = &applied.outcome {
        // Effects outside custody, such as on topology, come last, so that a refused command has none.
        apply_side_effects(rows, envelope, command, answer)?;
    }
    Ok(match applied.outcome {
        Ok(answer) => Outcome::Done(Answer::Custody(answer)),
        Err(refusal) => refused_outcome(refusal, &context, &applied.records),
    })
}

/// Refuses a command before custody has seen it. Records the refusal, except for the topology commands that
/// `is_refusal_recorded` excludes.
fn refuse_and_record_before_custody(
    rows: &mut dyn Rows,
    envelope: &CommandEnvelope,
    refusal: Refusal,
) -> Result<Outcome, RowError> {
    let context = command_context(rows, envelope)?;
    let mut record = match &envelope.command {
        Command::Custody(command) => strongroom_custody::apply::refusal_record(rows, &context, command, &refusal)?,
        Command::NodeSays(_) | Command::Restore(_) => {
            strongroom_custody::apply::refusal_record_for_act(rows, &context, Act::NodeChange, &refusal)?
        }
        Command::Topology(command) if is_refusal_recorded(command) => {
            strongroom_custody::apply::refusal_record_for_act(rows, &context, Act::NodeChange, &refusal)?
        }
        // Only nodes publish checkpoints. For people, this call does not exist.
        Command::PublishCheckpoint(_) | Command::KeepCheckpoint(_) => {
            strongroom_custody::apply::refusal_record_for_act(rows, &context, Act::NoSuchCall, &refusal)?
        }
        Command::Tick(_) => {
            strongroom_custody::apply::refusal_record_for_act(rows, &context, Act::ClockTick, &refusal)?
        }
        Command::Topology(_) => None,
    };
    sources::add_caller_address(envelope, record.as_mut_slice());
    append_records(rows, &envelope.seed, record.as_slice())?;
    Ok(refused_outcome(refusal, &context, record.as_slice()))
}

/// A refusal that names its record, if it has one.
fn refused_outcome(refusal: Refusal, context: &CommandContext, records: &[Record]) -> Outcome {
    let record_seq = if records.is_empty() { 0 } else { context.next_seq.0 };
    Outcome::Refused(Refusal { record_seq, ..refusal })
}

fn command_context(rows: &dyn Rows, envelope: &CommandEnvelope) -> Result<CommandContext, RowError> {
    Ok(CommandContext {
        actor: envelope.actor.clone(),
        wall: envelope.wall,
        next_seq: RecordSeq(tree::size(rows)?),
        signed: None,
    })
}

/// The caller's signature, if it is theirs and covers exactly this decision. A passkey's signature is passed on
/// unchecked: custody checks it against its registers.
fn checked_signature(
    rows: &dyn Rows,
    envelope: &CommandEnvelope,
    command: &strongroom_custody::Command,
) -> Result<Option<CheckedSignature>, RowError> {
    let (Actor::Client(by), Some(idempotency)) = (&envelope.actor, &envelope.idempotency) else { return Ok(None) };
    let (Some(signature), Some(cluster)) = (&idempotency.assent, CLUSTER.read(rows, &())?) else { return Ok(None) };
    let Some(asked) = signed_decision::asked(rows, command)? else { return Ok(None) };
    let text = asked.render_for_signing(cluster.cluster, &idempotency.key, signature.at);
    let signed = || CheckedSignature { key: idempotency.key.clone(), signature: signature.clone() };
    Ok((signature.passkey.is_some() || signature::is_signed_by_key(by, &text, signature)).then(signed))
}

fn nodes_only_refusal(what: Message) -> Refusal {
    Refusal::new(Reason::RoleNotAllowed, Rule::C5, msg!("act-reserved-for-nodes", action = what), Message::none())
}

/// Appends records to the tree and to the index of each item that they name.
fn append_records(rows: &mut dyn Rows, seed: &[u8; 32], records: &[Record]) -> Result<(), RowError> {
    let t = clock::read(rows)?.t;
    for record in records {
        let leaf = tree::append_record(rows, t, seed, record.to_bytes()).map_err(append_error_to_row_error)?;
        for item in &record.items {
            item::RECORDS_BY_ITEM.write(rows, &(*item, leaf.seq), &());
        }
    }
    Ok(())
}

fn append_error_to_row_error(error: AppendError) -> RowError {
    match error {
        AppendError::Rows(error) => error,
        AppendError::OutOfOrder { .. } | AppendError::Full => {
            RowError::Corrupt { table: "ledger", detail: error.to_string() }
        }
    }
}

/// Stores a checkpoint if it satisfies the policy, matches this tree, and is newer than the last one.
fn publish_checkpoint(rows: &mut dyn Rows, note: &[u8]) -> Result<Outcome, RowError> {
    let known = CHECKPOINT.read(rows, &())?.map_or(0, |row| row.size);
    let Some(policy) = policies::current_policy_text(rows)? else {
        return Ok(Outcome::Refused(Refusal::not_found(Message::term("cluster"))));
    };
    let policy = Policy::parse_canonical(&policy)
        .map_err(|error| RowError::Corrupt { table: "cluster", detail: error.to_string() })?;
    let verified = match policy.verify(note) {
        Ok(verified) => verified,
        Err(error) => {
            return Ok(Outcome::Refused(Refusal::invalid(msg!("checkpoint-unverified", error))));
        }
    };
    let TreeHead { size, root } = verified.head();
    // Valid signatures do not show that the checkpoint is of this ledger. With another root, no receipt would verify.
    let ours = match tree::root_at_size(rows, size) {
        Ok(ours) => Some(ours),
        // A read error must stop this node: a refusal would make it diverge from the other replicas.
        Err(TreeError::Rows(error)) => return Err(error),
        Err(TreeError::BeyondSize { .. } | TreeError::NotInTree { .. } | TreeError::NotOlder { .. }) => None,
    };
    if ours != Some(root) {
        return Ok(Outcome::Refused(Refusal::new(
            Reason::Corrupt,
            Rule::C3,
            msg!("checkpoint-of-other-ledger", size),
            Message::none(),
        )));
    }
    // A checkpoint that arrives late must not replace a newer one, or covered records would become pending again.
    if size > known {
        let row = CheckpointRow { size, note: note.to_vec().into() };
        if let Some(change) = policies::unsettled_change(rows)?.filter(|change| change.seq.0 < size) {
            let settled = PolicyChangeRow { settled: Some(row.clone()), ..change };
            POLICY_CHANGES.write(rows, &settled.seq, &settled);
        }
        CHECKPOINT.write(rows, &(), &row);
    }
    witnesses::keep_checkpoint_if_witnessed(rows, &policy, &verified, note)?;
    Ok(Outcome::Done(Answer::Checkpoint(size.max(known))))
}

fn forget_expired_outcomes(rows: &mut dyn Rows) -> Result<(), RowError> {
    let now = clock::read(rows)?.t;
    let due = OUTCOMES_BY_END.scan(rows, &(), None, FORGET_PER_TICK)?;
    let end = strongroom_types::rows::Key::to_bytes(&now);
    for (key, ()) in due {
        if key[..8] >= end[..] {
            break;
        }
        rows.remove(OUTCOMES.id, &key[8..]);
        rows.remove(OUTCOMES_BY_END.id, &key);
    }
    Ok(())
}

/// The namespace of a caller's idempotency keys. Nodes share one, and draw their keys at random. All logins of a person
/// share one too, so that an upload can be resumed after a new login.
fn idempotency_scope(rows: &dyn Rows, actor: &Actor) -> Result<KeyHash, RowError> {
    let Actor::Client(key) = actor else { return Ok(KeyHash::new([0; 32])) };
    if LOGINS.read(rows, key)?.is_some()
        && let Some(id) = access::PRINCIPALS_BY_KEY.read(rows, key)?
        && let Some(person) = PRINCIPALS.read(rows, &id)?
    {
        return Ok(person.key);
    }
    Ok(*key)
}

fn reused_key_refusal(key: &IdempotencyKey) -> Refusal {
    Refusal::new(
        Reason::IdempotencyKeyReused,
        Cite::NONE,
        msg!("idempotency-key-reused", key),
        msg!("hint-new-idempotency-key"),
    )
}
