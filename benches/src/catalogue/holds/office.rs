//! Custody without a cluster around it: one person of each role, a clock that stands still, and records without hashes.

use anyhow::{Context as _, Result, anyhow};
use strongroom_custody::{
    Actor, Answer, Command, CommandContext, Record,
    apply::apply_with_ledger,
    base::{
        clock::{self, ClockReading},
        cluster::ClusterRow,
        context::{CheckedSignature, Signature},
        step::Stop,
    },
    organisation::{genesis::CreateCluster, register::RegisterPrincipal},
    tick::{AdvanceClock, Tick},
};
use strongroom_types::{
    ClusterId, KeyHash, NodeId, RecordSeq, Role, UnixMillis,
    rows::{RowError, Rows, Table, TableId},
    time::DAY_MS,
};

/// March 2026, after the last recording.
const WALL: UnixMillis = UnixMillis(1_772_328_600_000);
/// These two stand in for the ledger's tables of the same numbers.
const RECORD_COUNT: Table<(), u64> = Table::new(150, "record_count");
const RECORDS: TableId = TableId(153);

/// Creates a trial cluster without units.
pub(super) fn create_trial_cluster(rows: &mut dyn Rows) -> Result<()> {
    let mut principals = Vec::new();
    for role in Role::ALL {
        let principal = role.name().parse()?;
        principals.push(RegisterPrincipal { principal, key: role_key_hash(role), roles: vec![role], unit: None });
    }
    let cluster = ClusterRow {
        cluster: ClusterId::new([1; 16]),
        trial: true,
        created_at: WALL,
        policy: "policy".to_owned(),
        policy_digest: [1; 32],
        class: "standard".to_owned(),
        origin: "strongroom.example/bench".to_owned(),
    };
    let profiles = vec![include_str!("../../../../profiles/dev.toml").to_owned()];
    let create =
        CreateCluster { cluster, profiles, units: Vec::new(), devices: Vec::new(), principals, genesis: [1; 32] };
    apply_as_actor(rows, Actor::Node(NodeId(1)), &Box::new(create).into()).map(drop)
}

pub(super) fn apply_as_role(rows: &mut dyn Rows, by: Role, command: Command) -> Result<Answer> {
    apply_as_actor(rows, Actor::Client(role_key_hash(by)), &command)
}

pub(super) fn advance_clock_days(rows: &mut dyn Rows, days: i64) -> Result<()> {
    apply_as_role(rows, Role::Ops, AdvanceClock { by_ms: days * DAY_MS, reason: "bench".to_owned() }.into()).map(drop)
}

pub(super) fn tick(rows: &mut dyn Rows) -> Result<()> {
    let tick = clock::read(&*rows)?.ticks;
    let reading = |node| ClockReading { node: NodeId(node), boot_id: [1; 16], boottime_ms: 0, wall: WALL, tick };
    apply_as_actor(rows, Actor::Node(NodeId(1)), &Tick { readings: (1..=3).map(reading).collect(), voters: 3 }.into())
        .map(drop)
}

pub(super) fn stop_to_error(stop: Stop) -> anyhow::Error {
    match stop {
        Stop::Refused(refusal) => anyhow!(refusal),
        Stop::Rows(error) => anyhow!(error),
    }
}

fn apply_as_actor(rows: &mut dyn Rows, actor: Actor, command: &Command) -> Result<Answer> {
    let next = RECORD_COUNT.read(&*rows, &())?.unwrap_or_default();
    // Custody takes a signature as verified.
    let signature = Signature { public_key: vec![1].into(), value: vec![1].into(), at: WALL, passkey: None };
    let signed = Some(CheckedSignature { key: format!("bench-{next}").parse()?, signature });
    let context = CommandContext { actor, wall: WALL, next_seq: RecordSeq(next), signed };
    let applied = apply_with_ledger(rows, &context, command, read_record)?;
    for (seq, record) in (next..).zip(&applied.records) {
        rows.write(RECORDS, &seq.to_be_bytes(), record.to_bytes());
        RECORD_COUNT.write(rows, &(), &(seq + 1));
    }
    applied.outcome.with_context(|| format!("{:?} was refused", command.act()))
}

fn read_record(rows: &dyn Rows, seq: RecordSeq) -> Result<Option<Record>, RowError> {
    let record = rows.read(RECORDS, &seq.0.to_be_bytes())?.map(|bytes| Record::from_bytes(&bytes));
    record.transpose().map_err(|error| RowError::Store(error.to_string()))
}

fn role_key_hash(role: Role) -> KeyHash {
    KeyHash::new(*blake3::hash(role.name().as_bytes()).as_bytes())
}
