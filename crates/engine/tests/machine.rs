//! The replicated machine from the outside: what it answers twice, what it records, and which checkpoints it takes.

#[path = "../../types/tests/absurd/mod.rs"]
mod absurd;
mod people;
#[path = "../../types/tests/recording/mod.rs"]
mod recording;
#[path = "machine/restoring.rs"]
mod restoring;
#[path = "machine/witnessing.rs"]
mod witnessing;

use std::{collections::BTreeMap, fmt::Debug, str::FromStr};

use aws_lc_rs::signature::Ed25519KeyPair;
use people::key_hash_of_role;
use proptest::prelude::*;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_custody::{
    Actor, Fact, Record,
    base::{
        clock::{self, ClockReading},
        cluster::{CLUSTER, COUNTERS, ClusterRow, CountersRow},
        rules::VERSION,
    },
    ingest::{
        label::LabelItem,
        upload::{OpenUpload, SealOriginal},
    },
    inspection::draw::{self, CommitDraw, RecordDraw, RevealDraw, row::DrawRow, sample},
    item::{
        Description, ITEMS, RECORDS_BY_ITEM, ReceivedOriginal,
        manifest::{ChunkEntry, CommittedChunks, ManifestRun},
        query::HoldQuery,
    },
    organisation::{
        admission::{ApproveNode, Candidate, ProposeNode},
        certificates::NoteCertificate,
        genesis::CreateCluster,
        machines::{ChangeMachine, MachineChange},
        plans::{ApplyPlan, PlannedChange, PlannedClass},
        register::{AddDevice, AddUnit, RegisterPrincipal, RevokePrincipal},
    },
    request::{
        ApproveRequest, SubmitRequest,
        session::{BeginSession, SESSIONS, SessionRight},
    },
    rulebook::in_force::PROFILES,
    tick::{AdvanceClock, Tick},
};
use strongroom_engine::receipt::{CustodyRecordParser, proved_record};
use strongroom_ledger::{CosignerKey, KeyName, LogKey, Policy, TreeHead, WitnessQuorum, tree};
use strongroom_machine::{
    Answer, Command, CommandEnvelope, Genesis, Idempotency, Machine, NodeRequest, Outcome,
    genesis::LaterGenesisFields,
    machine::{CHECKPOINT, stored_outcome_for_retry},
    readings, registrations, rules,
};
use strongroom_package::{DrawProof, ProvedRecord, draw::Draw};
use strongroom_profile::{act::Act, acts::RequestAct};
use strongroom_topology::{self as topology, ClassRow, DurabilityPolicy, NodeState, Registration};
use strongroom_types::{
    ChunkDigest, ChunkIndex, ClusterId, CommandDigest, DiskId, DrawId, DrawShare, ItemDigest, ItemId, KeyHash, NodeId,
    PlacementEpoch, Reason, RecordSeq, Refusal, Role, SessionId, Sha256Digest, ShardIndex, SubtreeValue, TreeHash,
    UnixMillis, UploadEpoch, VolumeId, limits,
    rows::{MemoryRows, Overlay, RowError, Rows, StoredRow, TableId, encode},
};

const START: UnixMillis = UnixMillis(1_772_328_600_000);
const DAY: i64 = 24 * 3600 * 1000;

fn parse_id<T: FromStr<Err: Debug>>(text: &str) -> T {
    text.parse().expect("a name")
}

fn actor_of_role(role: Role) -> Actor {
    Actor::Client(key_hash_of_role(role))
}

fn item(number: u8) -> ItemId {
    ItemId::new([number; 16])
}

/// Keys of a log with three voters.
struct Keys {
    log: LogKey,
    voters: Vec<CosignerKey>,
}

impl Keys {
    fn new(first_seed: u8) -> Self {
        let origin = KeyName::for_cluster("test.local", ClusterId::new([9; 16])).expect("a name");
        let voter = |node: u8| {
            let name = origin.for_voter(NodeId(node.into())).expect("a name");
            CosignerKey::from_seed(name, [first_seed + node; 32].into()).expect("a key")
        };
        let voters = (1..=3).map(voter).collect();
        Self { log: LogKey::from_seed(origin, [first_seed; 32].into()).expect("a key"), voters }
    }

    fn policy(&self) -> Policy {
        let voters = self.voters.iter().map(|voter| voter.verifier().clone()).collect();
        Policy::new(self.log.verifier().clone(), voters, Vec::new(), WitnessQuorum::Optional).expect("a policy")
    }

    fn sign_checkpoint(&self, head: TreeHead, cosignatures: usize) -> Vec<u8> {
        let mut signed = self.log.sign(head).expect("signs");
        for voter in &self.voters[..cosignatures] {
            let cosignature = voter.cosign(signed.checkpoint(), START).expect("cosigns");
            signed = signed.with_cosignature(cosignature).expect("joins");
        }
        signed.to_bytes()
    }
}

fn genesis(keys: &Keys) -> Genesis {
    let principal = |role: Role| RegisterPrincipal {
        principal: parse_id(role.name()),
        key: key_hash_of_role(role),
        roles: vec![role],
        unit: None,
    };
    let node = |number: u8| Registration {
        id: NodeId(number.into()),
        district: parse_id(&format!("d{number}")),
        client_address: format!("127.0.0.1:{}", 4000 + u16::from(number)),
        peer_address: format!("127.0.0.1:{}", 5000 + u16::from(number)),
        peer_key: KeyHash::new([number; 32]),
        labels: BTreeMap::new(),
        disks: vec![DiskId::new([number; 16])],
        cosigner_vkey: keys.voters[usize::from(number) - 1].verifier().to_string(),
        clock_vkey: keys.voters[usize::from(number) - 1].verifier().to_string(),
        kind: strongroom_topology::NodeKind::Catalogue,
    };
    let policy = keys.policy();
    Genesis {
        create: CreateCluster {
            cluster: ClusterRow {
                cluster: ClusterId::new([9; 16]),
                trial: true,
                created_at: START,
                policy: policy.to_string(),
                policy_digest: *policy.fingerprint().as_bytes(),
                class: "standard".to_owned(),
                origin: policy.origin().as_str().to_owned(),
            },
            profiles: vec![include_str!("../../../profiles/dev.toml").to_owned()],
            units: vec![AddUnit { unit: parse_id("U1"), full_name: "一中队".to_owned(), profile: parse_id("dev") }],
            devices: Vec::new(),
            principals: Role::ALL.into_iter().map(principal).collect(),
            genesis: [0; 32],
        },
        class: ClassRow {
            name: parse_id("standard"),
            promise: DurabilityPolicy::SurviveDistrict,
            widest: parse_id("2+1"),
        },
        nodes: (1..=3).map(node).collect(),
        voters: (1..=3).map(NodeId).collect(),
        extension: None,
    }
}

fn seal_command(number: u8) -> Command {
    let entry = ChunkEntry { name: ChunkDigest::new([3; 32]), value: SubtreeValue::new([4; 32]) };
    let run = ManifestRun {
        first: ChunkIndex(0),
        epoch: UploadEpoch(0),
        volume: VolumeId(1),
        placement_epoch: PlacementEpoch(0),
        chunks: vec![entry],
        absent: Vec::new(),
    };
    let description = Description {
        device: parse_id("D1"),
        unit: parse_id("U1"),
        file_name: "MOV1.mp4".to_owned(),
        recorded_start: START,
        recorded_end: START,
        activity: None,
        labels: BTreeMap::new(),
        media_type: None,
        device_proof: None,
        derived: None,
        facts: None,
        file_name_bytes: None,
    };
    let end =
        ReceivedOriginal { size_bytes: 9, blake3: ItemDigest::new([number; 32]), sha256: Sha256Digest::new([6; 32]) };
    let open = OpenUpload {
        item: item(number),
        recovers: None,
        size_bytes: None,
        description,
        wrapped_key: vec![1].into(),
        gateway: NodeId(1),
    };
    strongroom_custody::Command::SealOriginal(SealOriginal { open, step: CommittedChunks { runs: vec![run] }, end })
        .into()
}

fn label(number: u8, value: &str) -> Command {
    let label = LabelItem { item: item(number), name: "place".to_owned(), value: value.to_owned() };
    strongroom_custody::Command::LabelItem(label).into()
}

fn idempotency_with_key(key: &str, request: u8) -> Idempotency {
    Idempotency { key: parse_id(key), request: CommandDigest::new([request; 32]), assent: None, source: None }
}

struct Cluster {
    rows: MemoryRows,
    keys: Keys,
    wall: UnixMillis,
    draws: u8,
}

impl Cluster {
    fn empty() -> Self {
        Self { rows: MemoryRows::default(), keys: Keys::new(1), wall: START, draws: 0 }
    }

    fn new() -> Self {
        let mut cluster = Self::empty();
        for (command, idempotency) in genesis(&cluster.keys).creation_commands() {
            cluster.expect_success(&Actor::Node(NodeId(1)), command, Some(idempotency));
        }
        cluster.pass_time(0);
        cluster
    }

    /// With D1 unregistered, items would be in quarantine; this one registers it first.
    fn with_items() -> Self {
        let mut cluster = Self::new();
        let device = AddDevice {
            device: parse_id("D1"),
            unit: parse_id("U1"),
            device_type: strongroom_profile::equipment::DeviceType::Bwc,
            brand_model: "X1".to_owned(),
            asset: None,
        };
        cluster.expect_success(
            &actor_of_role(Role::Custodian),
            strongroom_custody::Command::AddDevice(device).into(),
            None,
        );
        for number in 1..=2 {
            cluster.expect_success(&actor_of_role(Role::Station), seal_command(number), None);
        }
        cluster
    }

    fn envelope(&mut self, actor: &Actor, command: Command, idempotency: Option<Idempotency>) -> CommandEnvelope {
        self.draws = self.draws.wrapping_add(1);
        let fresh = format!("draw-{}-{}", self.wall.0, self.draws);
        let idempotency = people::idempotency_with_signature(&self.rows, actor, &command, idempotency, &fresh);
        CommandEnvelope { command, actor: actor.clone(), wall: self.wall, seed: [self.draws; 32], idempotency }
    }

    /// Applies in the stored form, as a replica does.
    fn apply(&mut self, actor: &Actor, command: Command, idempotency: Option<Idempotency>) -> Outcome {
        let stored = encode(&self.envelope(actor, command, idempotency));
        recording::record_command(&self.rows, recording::Rules::Machine, || stored.clone());
        self.assert_absurd_variants_handled(&stored);
        let outcome = Machine.apply_bytes(&mut self.rows, &stored).expect("reads");
        minicbor::decode(&outcome).expect("an outcome")
    }

    /// Whatever part of a command is absurd, every replica answers it, and the rules do not break off.
    fn assert_absurd_variants_handled(&self, stored: &[u8]) {
        for turn in 0..8 {
            let absurd = absurd::with_absurd_part(stored, u64::from(self.draws) * 8 + turn);
            let Ok(envelope) = minicbor::decode::<CommandEnvelope>(&absurd) else { continue };
            recording::record_command(&self.rows, recording::Rules::Machine, || absurd.clone());
            let told = || format!("{envelope:?}").chars().take(2000).collect::<String>();
            let outcome = Machine.apply(&mut Overlay::new(&self.rows), &envelope);
            let outcome = outcome.unwrap_or_else(|error| panic!("{error} would stop every replica, by {}", told()));
            let broke_off = |refusal: &Refusal| refusal.reason == Reason::Internal;
            assert!(!outcome.into_result().is_err_and(|refusal| broke_off(&refusal)), "{}", told());
        }
    }

    #[track_caller]
    fn expect_success(&mut self, actor: &Actor, command: Command, idempotency: Option<Idempotency>) -> Answer {
        let told = format!("{command:?}");
        self.apply(actor, command, idempotency).into_result().unwrap_or_else(|refusal| panic!("{told}: {refusal:?}"))
    }

    #[track_caller]
    fn expect_refusal(
        &mut self,
        actor: &Actor,
        command: Command,
        idempotency: Option<Idempotency>,
        reason: Reason,
    ) -> Refusal {
        let told = format!("{command:?}");
        let refusal = self.apply(actor, command, idempotency).into_result().expect_err(&told);
        assert_eq!(refusal.reason, reason, "{told}: {refusal:?}");
        refusal
    }

    /// Lets this much time pass, and ticks. More than a tick credits is let pass at once, as a trial can.
    fn pass_time(&mut self, ms: i64) {
        if ms > limits::CLOCK_GAP_MS_MAX {
            let advance = AdvanceClock { by_ms: ms, reason: "a test".to_owned() };
            let command = strongroom_custody::Command::AdvanceClock(advance);
            self.expect_success(&actor_of_role(Role::Ops), command.into(), None);
        } else {
            self.wall = self.wall.plus_ms(ms);
        }
        let signed = (1..=3).map(|node| self.signed_clock_reading(node, node)).collect();
        self.expect_success(&Actor::Node(NodeId(1)), Command::Tick(signed), None);
    }

    /// What a voter reads now, signed with the key of `signer`.
    fn signed_clock_reading(&self, voter: u8, signer: u8) -> minicbor::bytes::ByteVec {
        let reading = ClockReading {
            node: NodeId(voter.into()),
            boot_id: [1; 16],
            boottime_ms: self.wall.ms_since(START),
            wall: self.wall,
            tick: clock::read(&self.rows).expect("reads").ticks,
        };
        let pair = Ed25519KeyPair::from_seed_unchecked(&[1 + signer; 32]).expect("a key");
        readings::sign(&pair, &reading).into()
    }

    fn compliance_time(&self) -> UnixMillis {
        clock::read(&self.rows).expect("reads").t
    }

    fn ledger_size(&self) -> u64 {
        tree::size(&self.rows).expect("reads")
    }

    fn record(&self, seq: RecordSeq) -> Record {
        let stored = tree::read_verified_record(&self.rows, seq).expect("reads").expect("a record");
        Record::from_bytes(&stored.record).expect("canonical")
    }

    fn last_record(&self) -> Record {
        self.record(RecordSeq(self.ledger_size() - 1))
    }

    fn apply_signed_checkpoint(&mut self, note: Vec<u8>) -> Outcome {
        self.apply(&Actor::Node(NodeId(1)), Command::PublishCheckpoint(note.into()), None)
    }

    fn tree_head(&self) -> TreeHead {
        tree::head(&self.rows).expect("reads")
    }
}

/// Rows other than the ledger's and the index of its records.
fn non_ledger_rows(rows: &MemoryRows) -> Vec<(TableId, Vec<u8>, Vec<u8>)> {
    rows.iter()
        .filter(|(table, ..)| !(150..170).contains(&table.0) && *table != RECORDS_BY_ITEM.id)
        .map(|(table, key, value)| (table, key.to_vec(), value.to_vec()))
        .collect()
}

/// The entry is in every log for good: what panics at it would panic again at each start.
#[test]
fn what_the_rules_break_off_at_is_refused_and_recorded_on_every_replica_alike() {
    let mut cluster = Cluster::with_items();
    let counters = COUNTERS.read(&cluster.rows, &()).expect("reads").expect("there are items");
    // No cluster counts so far; the next item is one too many.
    COUNTERS.write(&mut cluster.rows, &(), &CountersRow { items: u64::MAX, ..counters });
    let (before, size) = (non_ledger_rows(&cluster.rows), cluster.ledger_size());
    let envelope = cluster.envelope(&actor_of_role(Role::Station), seal_command(3), None);
    let mut replica = cluster.rows.clone();
    let outcome = Machine.apply(&mut cluster.rows, &envelope).expect("the node goes on");
    assert_eq!(Machine.apply(&mut replica, &envelope).expect("the node goes on"), outcome);
    assert_eq!(replica, cluster.rows);
    assert_eq!(outcome.into_result().expect_err("is refused").reason, Reason::Internal);
    assert_eq!((non_ledger_rows(&cluster.rows), cluster.ledger_size()), (before, size + 1), "nothing but its record");
    let record = cluster.last_record();
    assert_eq!((record.act, record.refused), (Act::ItemSeal, Some(Reason::Internal)));
}

#[test]
fn genesis_said_twice_changes_nothing() {
    let mut cluster = Cluster::new();
    let before = cluster.rows.clone();
    for (command, idempotency) in genesis(&cluster.keys).creation_commands() {
        cluster.expect_success(&Actor::Node(NodeId(2)), command, Some(idempotency));
    }
    assert_eq!(cluster.rows, before);
}

#[test]
fn genesis_said_again_after_its_keys_are_forgotten_changes_nothing_but_the_ledger() {
    let mut cluster = Cluster::new();
    cluster.pass_time(8 * DAY);
    let before = non_ledger_rows(&cluster.rows);
    for (step, (command, _)) in genesis(&cluster.keys).creation_commands().into_iter().enumerate() {
        let refused = cluster.apply(&Actor::Node(NodeId(1)), command, None).into_result().is_err();
        assert_eq!(refused, step == 0, "only the creation is an act that cannot be said twice; step {step}");
    }
    assert_eq!(non_ledger_rows(&cluster.rows), before);
}

#[test]
fn a_new_cluster_has_todays_rules_whatever_its_genesis_file_says() {
    let mut cluster = Cluster::empty();
    let extension = LaterGenesisFields { kek: KeyEncryptionKey::from_bytes([1; 32]).id(), rules: Some(5) };
    let mut genesis = Genesis { extension: Some(encode(&extension).into()), ..genesis(&cluster.keys) };
    let device = |number: &str| AddDevice {
        device: parse_id(number),
        unit: parse_id("U1"),
        device_type: strongroom_profile::equipment::DeviceType::Bwc,
        brand_model: "X1".to_owned(),
        asset: None,
    };
    genesis.create.devices = vec![device("D1"), device("Ｄ1")];
    genesis.check_by_dry_run().expect_err("the file itself has numbers that look alike");
    genesis.create.devices.pop();

    let (by, create) = (Actor::Node(NodeId(1)), genesis.creation_commands().remove(0).0);
    cluster.expect_success(&by, create, None);
    assert_eq!(rules::stored_version(&cluster.rows).expect("reads"), rules::CURRENT);
    let said = cluster.last_record().fact_as_message(Fact::State).expect("a state").render_english();
    assert_eq!(said, format!("rules {} from the start", rules::CURRENT));
    let alike = strongroom_custody::Command::AddDevice(device("Ｄ1"));
    cluster.expect_refusal(&actor_of_role(Role::Custodian), alike.into(), None, Reason::AlreadyExists);
}

#[test]
fn another_genesis_cannot_take_the_place_of_the_first() {
    let mut cluster = Cluster::new();
    let before = non_ledger_rows(&cluster.rows);
    let mut other = genesis(&Keys::new(7));
    other.create.principals.clear();
    let (command, idempotency) = other.creation_commands().remove(0);
    cluster.expect_refusal(&Actor::Node(NodeId(1)), command.clone(), Some(idempotency), Reason::IdempotencyKeyReused);
    cluster.expect_refusal(&Actor::Node(NodeId(1)), command, None, Reason::AlreadyExists);
    assert_eq!(non_ledger_rows(&cluster.rows), before);
}

#[test]
fn a_report_from_before_a_repair_is_dropped() {
    let (mut cluster, by) = (Cluster::new(), Actor::Node(NodeId(1)));
    let (class, avoid, avoid_disks) = (parse_id("standard"), Vec::new(), Vec::new());
    cluster.expect_success(
        &by,
        topology::Command::EnsureVolume { class, avoid, avoid_disks, whole: false }.into(),
        None,
    );
    cluster.expect_success(&actor_of_role(Role::Station), seal_command(1), None);
    let volume = topology::read::volume(&cluster.rows, VolumeId(1)).expect("reads").expect("is open");
    let (place, slot, chunk) = (volume.slots[0], ShardIndex(0), ChunkIndex(0));
    let mut report_and_repair = |repairs_before| {
        let fault = topology::ShardFault {
            item: item(1),
            chunk,
            upload_epoch: UploadEpoch(0),
            volume: volume.id,
            placement_epoch: PlacementEpoch(0),
            slot,
            disk: place.disk,
            kind: topology::FaultKind::Corrupt,
            reporter: NodeId(1),
            seen_at: START,
            repairs_before: Some(repairs_before),
        };
        let size = cluster.ledger_size();
        cluster.expect_success(&by, topology::Command::NoteShardFault(fault).into(), None);
        let (recorded, outcome) = (cluster.ledger_size() - size, topology::RepairOutcome::Repaired);
        let shards = vec![topology::TriedShard { volume: volume.id, slot, item: item(1), chunk, outcome }];
        let report = topology::RepairReport { node: place.node, disk: place.disk, shards };
        cluster.expect_success(&Actor::Node(place.node), topology::Command::SettleRepairs(report).into(), None);
        recorded
    };
    assert_eq!(report_and_repair(0), 1);
    assert_eq!([0, 1].map(report_and_repair), [0, 1], "a late report, and new damage");
}

#[test]
fn sequences_in_rows_are_the_ledgers() {
    let mut cluster = Cluster::with_items();
    for number in 1..=2 {
        let row = ITEMS.read(&cluster.rows, &item(number)).expect("reads").expect("sealed");
        let record = cluster.record(row.seq);
        assert_eq!((record.act, record.items.as_slice()), (Act::ItemSeal, [item(number)].as_slice()));
        assert!(RECORDS_BY_ITEM.read(&cluster.rows, &(item(number), row.seq)).expect("reads").is_some());
    }
    let profile = PROFILES.read(&cluster.rows, &(parse_id("dev"), 1)).expect("reads").expect("is there");
    assert_eq!(cluster.record(profile.seq).act, Act::ProfileActivate);
    cluster.expect_success(&actor_of_role(Role::Legal), label(1, "gate"), None);
    let values = ITEMS.read(&cluster.rows, &item(1)).expect("reads").expect("sealed").labels.remove("place");
    assert_eq!(cluster.record(values.expect("a label")[0].seq).act, Act::ItemLabel);
    let submit = SubmitRequest {
        act: RequestAct::Copy,
        items: vec![item(1), item(2)],
        fields: BTreeMap::from([("reason".to_owned(), "case 5".to_owned())]),
    };
    cluster.expect_success(
        &actor_of_role(Role::Legal),
        strongroom_custody::Command::SubmitRequest(submit).into(),
        None,
    );
    let approve = ApproveRequest { request: parse_id("REQ-1") };
    let answer = cluster.expect_success(
        &actor_of_role(Role::Head),
        strongroom_custody::Command::ApproveRequest(approve).into(),
        None,
    );
    let Answer::Custody(strongroom_custody::Answer::Request(row)) = answer else { panic!("{answer:?}") };
    assert_eq!(cluster.record(row.approvals[0].seq).act, Act::RequestApprove);
    let session = SessionId::new([1; 16]);
    let begin = BeginSession { session, under: SessionRight::CopyOut(row.id), registered: Default::default() };
    cluster.expect_success(
        &actor_of_role(Role::Archivist),
        strongroom_custody::Command::BeginSession(begin).into(),
        None,
    );
    let row = SESSIONS.read(&cluster.rows, &session).expect("reads").expect("begun");
    assert_eq!(cluster.record(row.seq).act, Act::CopyOutBegin);
    for number in 1..=2 {
        let indexed = RECORDS_BY_ITEM.scan(&cluster.rows, &item(number), None, 100).expect("reads");
        let named =
            (0..cluster.ledger_size()).filter(|seq| cluster.record(RecordSeq(*seq)).items.contains(&item(number)));
        assert_eq!(indexed.len(), named.count(), "the index of item {number} is whole");
    }
}

#[test]
fn a_repeated_command_is_answered_the_same_and_done_once() {
    let mut cluster = Cluster::with_items();
    let first =
        cluster.expect_success(&actor_of_role(Role::Legal), label(1, "gate"), Some(idempotency_with_key("k", 1)));
    let after = cluster.rows.clone();
    for _ in 0..2 {
        assert_eq!(
            cluster.expect_success(&actor_of_role(Role::Legal), label(1, "gate"), Some(idempotency_with_key("k", 1))),
            first
        );
        assert_eq!(cluster.rows, after);
    }
    let told = stored_outcome_for_retry(&cluster.rows, &actor_of_role(Role::Legal), &idempotency_with_key("k", 1))
        .expect("reads");
    assert_eq!(told, Some(Outcome::Done(first)));
    assert_eq!(
        stored_outcome_for_retry(&cluster.rows, &actor_of_role(Role::Legal), &idempotency_with_key("other", 1))
            .expect("reads"),
        None
    );
}

#[test]
fn a_key_used_for_another_request_is_refused_and_recorded() {
    let mut cluster = Cluster::with_items();
    cluster.expect_success(&actor_of_role(Role::Legal), label(1, "gate"), Some(idempotency_with_key("k", 1)));
    let (before, size) = (non_ledger_rows(&cluster.rows), cluster.ledger_size());
    cluster.expect_refusal(
        &actor_of_role(Role::Legal),
        label(2, "gate"),
        Some(idempotency_with_key("k", 2)),
        Reason::IdempotencyKeyReused,
    );
    assert_eq!((non_ledger_rows(&cluster.rows), cluster.ledger_size()), (before, size + 1));
    let record = cluster.last_record();
    assert_eq!((record.act, record.refused), (Act::ItemLabel, Some(Reason::IdempotencyKeyReused)));
    assert_eq!((record.items, record.stamp.principal), (vec![item(2)], Some(parse_id("legal"))));
    let told = stored_outcome_for_retry(&cluster.rows, &actor_of_role(Role::Legal), &idempotency_with_key("k", 2))
        .expect("reads")
        .expect("an outcome");
    assert_eq!(told.into_result().expect_err("refused").reason, Reason::IdempotencyKeyReused);
}

#[test]
fn two_people_may_use_the_same_key() {
    let mut cluster = Cluster::with_items();
    let first =
        cluster.expect_success(&actor_of_role(Role::Legal), label(1, "gate"), Some(idempotency_with_key("k", 1)));
    let second =
        cluster.expect_success(&actor_of_role(Role::Recorder), label(1, "bridge"), Some(idempotency_with_key("k", 2)));
    assert_ne!(first, second);
}

#[test]
fn nothing_is_repeated_to_whoever_has_lost_their_access() {
    let mut cluster = Cluster::with_items();
    let legal = actor_of_role(Role::Legal);
    cluster.expect_success(&legal, label(1, "gate"), Some(idempotency_with_key("k", 1)));
    assert!(stored_outcome_for_retry(&cluster.rows, &legal, &idempotency_with_key("k", 1)).expect("reads").is_some());
    let revoke = RevokePrincipal { principal: parse_id("legal"), reason: "left".to_owned() };
    cluster.expect_success(
        &actor_of_role(Role::Security),
        strongroom_custody::Command::RevokePrincipal(revoke).into(),
        None,
    );
    for request in [1, 2] {
        let size = cluster.ledger_size();
        cluster.expect_refusal(
            &legal,
            label(1, "gate"),
            Some(idempotency_with_key("k", request)),
            Reason::PrincipalRevoked,
        );
        assert_eq!((cluster.ledger_size(), cluster.last_record().refused), (size + 1, Some(Reason::PrincipalRevoked)));
        assert_eq!(
            stored_outcome_for_retry(&cluster.rows, &legal, &idempotency_with_key("k", request)).expect("reads"),
            None
        );
    }
}

#[test]
fn a_refusal_is_not_remembered_so_that_it_can_be_mended() {
    let mut cluster = Cluster::with_items();
    let size = cluster.ledger_size();
    cluster.expect_refusal(
        &actor_of_role(Role::Legal),
        label(3, "gate"),
        Some(idempotency_with_key("k", 1)),
        Reason::NotFound,
    );
    cluster.expect_refusal(
        &actor_of_role(Role::Legal),
        label(3, "gate"),
        Some(idempotency_with_key("k", 1)),
        Reason::NotFound,
    );
    assert_eq!(cluster.ledger_size(), size + 2, "each attempt is an event");
    cluster.expect_success(&actor_of_role(Role::Station), seal_command(3), None);
    cluster.expect_success(&actor_of_role(Role::Legal), label(3, "gate"), Some(idempotency_with_key("k", 1)));
}

#[test]
fn an_outcome_is_forgotten_seven_days_of_t_later_and_not_before() {
    let mut cluster = Cluster::with_items();
    let legal = actor_of_role(Role::Legal);
    let told = |cluster: &Cluster| {
        stored_outcome_for_retry(&cluster.rows, &actor_of_role(Role::Legal), &idempotency_with_key("k", 1))
            .expect("reads")
    };
    let first = cluster.expect_success(&legal, label(1, "gate"), Some(idempotency_with_key("k", 1)));
    cluster.pass_time(7 * DAY);
    assert_eq!(told(&cluster), Some(Outcome::Done(first.clone())));
    // Wall clocks alone forget nothing.
    cluster.wall = cluster.wall.plus_ms(1000 * DAY);
    assert_eq!(cluster.expect_success(&legal, label(1, "gate"), Some(idempotency_with_key("k", 1))), first);
    cluster.wall = START.plus_ms(7 * DAY);
    cluster.pass_time(1);
    assert_eq!(told(&cluster), None);
    let again = cluster.expect_success(&legal, label(1, "gate"), Some(idempotency_with_key("k", 1)));
    assert_ne!(again, first);
    assert_eq!(told(&cluster), Some(Outcome::Done(again)));
}

#[test]
fn a_tick_forgets_what_is_due_and_nothing_else_even_when_much_is() {
    let mut cluster = Cluster::with_items();
    for number in 0..600 {
        let command = Command::Topology(topology::Command::DefineClass(sample_storage_class_row("standard")));
        cluster.expect_success(
            &Actor::Node(NodeId(1)),
            command,
            Some(idempotency_with_key(&format!("old {number}"), 1)),
        );
    }
    cluster.pass_time(DAY);
    cluster.expect_success(&actor_of_role(Role::Legal), label(1, "gate"), Some(idempotency_with_key("young", 1)));
    cluster.pass_time(6 * DAY + 1);
    let kept = |cluster: &Cluster| cluster.rows.iter().filter(|(table, ..)| *table == TableId(170)).count();
    // 600 of this test, 6 of genesis, 1 young.
    assert_eq!(kept(&cluster), 107, "500 a tick");
    cluster.pass_time(1);
    assert_eq!(kept(&cluster), 1);
    assert!(
        stored_outcome_for_retry(&cluster.rows, &actor_of_role(Role::Legal), &idempotency_with_key("young", 1))
            .expect("reads")
            .is_some()
    );
}

fn sample_storage_class_row(name: &str) -> ClassRow {
    ClassRow { name: parse_id(name), promise: DurabilityPolicy::SurviveDistrict, widest: parse_id("2+1") }
}

#[test]
fn a_checkpoint_is_taken_where_it_verifies_and_never_goes_back() {
    let mut cluster = Cluster::with_items();
    let old = cluster.keys.sign_checkpoint(cluster.tree_head(), 3);
    let old_size = cluster.ledger_size();
    cluster.expect_success(&actor_of_role(Role::Legal), label(1, "gate"), None);
    let note = cluster.keys.sign_checkpoint(cluster.tree_head(), 2);
    let size = cluster.ledger_size();
    assert_eq!(
        cluster.apply_signed_checkpoint(note.clone()),
        Outcome::Done(Answer::Checkpoint(size)),
        "a majority cosigned"
    );
    let published = cluster.rows.clone();
    assert_eq!(
        cluster.apply_signed_checkpoint(old),
        Outcome::Done(Answer::Checkpoint(size)),
        "older than {size}: {old_size}"
    );
    assert_eq!(cluster.apply_signed_checkpoint(note.clone()), Outcome::Done(Answer::Checkpoint(size)));
    assert_eq!(cluster.rows, published);
    let row = CHECKPOINT.read(&cluster.rows, &()).expect("reads").expect("published");
    assert_eq!((row.size, row.note.to_vec()), (size, note));
}

#[test]
fn a_checkpoint_that_does_not_verify_or_is_of_another_tree_is_refused() {
    let mut cluster = Cluster::with_items();
    let head = cluster.tree_head();
    let mut flipped = cluster.keys.sign_checkpoint(head, 3);
    let last = flipped.len() - 3;
    flipped[last] ^= 1;
    let other_root = TreeHead { root: TreeHash::new([0; 32]), ..head };
    let beyond = TreeHead { size: head.size + 1, ..head };
    for (name, note, reason) in [
        ("nothing", Vec::new(), Reason::InvalidArgument),
        ("no text", vec![0xff; 40], Reason::InvalidArgument),
        ("a flipped bit", flipped, Reason::InvalidArgument),
        ("one cosignature", cluster.keys.sign_checkpoint(head, 1), Reason::InvalidArgument),
        ("other people's keys", Keys::new(7).sign_checkpoint(head, 3), Reason::InvalidArgument),
        ("another root", cluster.keys.sign_checkpoint(other_root, 3), Reason::Corrupt),
        ("a size beyond the tree", cluster.keys.sign_checkpoint(beyond, 3), Reason::Corrupt),
    ] {
        let before = cluster.rows.clone();
        let refusal = cluster.apply_signed_checkpoint(note).into_result().expect_err(name);
        assert_eq!(refusal.reason, reason, "{name}: {refusal:?}");
        assert_eq!(cluster.rows, before, "{name}");
    }
    let mut empty = Cluster::empty();
    let note = empty.keys.sign_checkpoint(head, 3);
    assert_eq!(empty.apply_signed_checkpoint(note).into_result().expect_err("no cluster").reason, Reason::NotFound);
}

#[test]
fn people_neither_publish_checkpoints_nor_change_the_topology() {
    let mut cluster = Cluster::with_items();
    let note = cluster.keys.sign_checkpoint(cluster.tree_head(), 3);
    for role in Role::ALL {
        for (command, act) in [
            (Command::PublishCheckpoint(note.clone().into()), Act::NoSuchCall),
            (topology::Command::DefineClass(sample_storage_class_row("other")).into(), Act::NodeChange),
        ] {
            let (before, size) = (non_ledger_rows(&cluster.rows), cluster.ledger_size());
            cluster.expect_refusal(&actor_of_role(role), command, None, Reason::RoleNotAllowed);
            assert_eq!((non_ledger_rows(&cluster.rows), cluster.ledger_size()), (before, size + 1));
            let record = cluster.last_record();
            assert_eq!((record.act, record.stamp.principal), (act, Some(parse_id(role.name()))));
        }
    }
}

#[test]
fn changes_of_the_topology_are_recorded_and_so_are_their_refusals() {
    let mut cluster = Cluster::new();
    let node = Actor::Node(NodeId(2));
    let size = cluster.ledger_size();
    cluster.expect_success(&node, topology::Command::DefineClass(sample_storage_class_row("other")).into(), None);
    let record = cluster.last_record();
    assert_eq!((cluster.ledger_size(), record.act, record.stamp.node), (size + 1, Act::NodeChange, Some(NodeId(2))));
    let state = record.fact_as_message(Fact::State).expect("a state").render_english();
    assert!(state.contains("class other"), "{record:?}");
    let before = non_ledger_rows(&cluster.rows);
    let voters = topology::Command::SetVoters { voters: vec![NodeId(1), NodeId(2)] };
    let refusal = cluster.apply(&node, voters.into(), None).into_result().expect_err("two voters");
    let record = cluster.last_record();
    assert_eq!((cluster.ledger_size(), record.refused), (size + 2, Some(refusal.reason)));
    assert_eq!(non_ledger_rows(&cluster.rows), before);
    // Who has a node's certificate changes neither who votes nor what other nodes are.
    for command in [
        topology::Command::SetVoters { voters: vec![NodeId(2)] },
        topology::Command::SetVoters { voters: vec![NodeId(1)] },
        topology::Command::SetNodeState { node: NodeId(1), state: NodeState::Drained },
        topology::Command::UpdateNode(topology::NodeUpdate {
            node: NodeId(1),
            client_address: "127.0.0.1:1".to_owned(),
            peer_address: "127.0.0.1:2".to_owned(),
            labels: BTreeMap::new(),
            disks: Vec::new(),
        }),
    ] {
        let (before, size) = (non_ledger_rows(&cluster.rows), cluster.ledger_size());
        cluster.expect_refusal(&node, command.into(), None, Reason::RoleNotAllowed);
        assert_eq!(
            (non_ledger_rows(&cluster.rows), cluster.ledger_size()),
            (before, size + 1),
            "refused, and on the ledger"
        );
    }
    let size = cluster.ledger_size() - 2;
    // Housekeeping of volumes is no event, granted or not.
    let ensure = topology::Command::CloseVolume { volume: VolumeId(99), why: topology::CloseReason::Full };
    let outcome = cluster.apply(&node, ensure.into(), None).into_result();
    assert!(outcome.is_err(), "{outcome:?}");
    assert_eq!(cluster.ledger_size(), size + 2);
}

#[test]
fn a_slot_moves_on_the_word_of_its_new_node_and_operators_alone_say_what_is_lost() {
    let mut cluster = Cluster::with_items();
    let (first, third) = (Actor::Node(NodeId(1)), Actor::Node(NodeId(3)));
    let disk = |cluster: &Cluster, node| {
        topology::read::node(&cluster.rows, NodeId(node)).expect("reads").expect("a node").disks[0].id
    };
    let part = topology::NodeOrDisk { node: NodeId(2), disk: None };
    let lost = topology::ReachabilityNote { part, says: topology::Reachability::LostIn(0), at: START };
    let to = topology::Slot { node: NodeId(3), disk: disk(&cluster, 3) };
    let unplanned =
        topology::SlotMove { volume: VolumeId(1), slot: ShardIndex(0), planned_epoch: PlacementEpoch(0), to };
    let in_service = topology::DiskState::InService;
    for command in [
        topology::Command::NoteReachability(lost),
        topology::Command::SetDiskState { node: NodeId(2), disk: disk(&cluster, 2), state: in_service },
        topology::Command::ForgetLeft { places: Vec::new() },
        topology::Command::MoveSlot(unplanned),
    ] {
        cluster.expect_refusal(&third, command.into(), None, Reason::RoleNotAllowed);
    }

    // Silence is counted by the cluster's own time, whatever a node says of it.
    let silent = topology::ReachabilityNote { says: topology::Reachability::Silent, at: UnixMillis(i64::MAX), ..lost };
    for _ in 0..2 {
        cluster.expect_success(&first, topology::Command::NoteReachability(silent).into(), None);
    }
    assert!(!topology::unreachable::unreachable_nodes_and_disks(&cluster.rows).expect("reads")[0].lost);
    // Nor does time pass for it that a trial cluster lets pass at once.
    cluster.pass_time(DAY);
    cluster.expect_success(&first, topology::Command::NoteReachability(silent).into(), None);
    assert!(!topology::unreachable::unreachable_nodes_and_disks(&cluster.rows).expect("reads")[0].lost);

    let change = ChangeMachine {
        node: NodeId(2),
        disk: None,
        change: MachineChange::LostIn(0),
        reason: "a test".to_owned(),
        impossible: None,
    };
    cluster.expect_success(
        &actor_of_role(Role::Ops),
        strongroom_custody::Command::ChangeMachine(Box::new(change.clone())).into(),
        None,
    );
    assert!(topology::unreachable::unreachable_nodes_and_disks(&cluster.rows).expect("reads")[0].lost);
    assert_eq!(cluster.last_record().act, Act::NodeLost);
    // A voter stays until another has its vote.
    let remove = ChangeMachine { change: MachineChange::Remove, ..change };
    let command = strongroom_custody::Command::ChangeMachine(Box::new(remove));
    cluster.expect_refusal(&actor_of_role(Role::Ops), command.into(), None, Reason::WrongState);
}

#[test]
fn silence_counts_only_outside_an_announced_maintenance() {
    use strongroom_custody::organisation::maintenance::AnnounceMaintenance;

    let announce = |node, from, length_ms| {
        let told = AnnounceMaintenance {
            nodes: vec![NodeId(node)],
            from,
            length_ms,
            reason: "换风扇".to_owned(),
            unknown: None,
        };
        strongroom_custody::Command::from(told).into()
    };
    let counts = |cluster: &mut Cluster, node| {
        let part = topology::NodeOrDisk { node: NodeId(node), disk: None };
        let note = topology::ReachabilityNote { part, says: topology::Reachability::Silent, at: START };
        cluster.expect_success(&Actor::Node(NodeId(1)), topology::Command::NoteReachability(note).into(), None);
        topology::unreachable::unreachable_nodes_and_disks(&cluster.rows)
            .expect("reads")
            .iter()
            .any(|row| row.part == part)
    };
    let (mut cluster, ops) = (Cluster::new(), actor_of_role(Role::Ops));
    cluster.expect_refusal(&ops, announce(99, None, Some(DAY)), None, Reason::NotFound);
    for (from, length_ms) in [(0, 0), (0, 8 * DAY), (-2 * DAY, DAY), (91 * DAY, DAY)] {
        cluster.expect_refusal(
            &ops,
            announce(2, Some(START.plus_ms(from)), Some(length_ms)),
            None,
            Reason::InvalidArgument,
        );
    }
    for (node, from) in [(1, Some(START.plus_ms(DAY))), (2, None), (3, None)] {
        cluster.expect_success(&ops, announce(node, from, Some(DAY)), None);
    }
    assert_eq!([1, 2, 3].map(|node| counts(&mut cluster, node)), [true, false, false]);
    cluster.expect_success(&ops, announce(2, None, None), None);
    assert!(counts(&mut cluster, 2), "it was ended");
    cluster.expect_success(&ops, announce(2, None, Some(DAY)), None);
    assert!(!counts(&mut cluster, 2), "it went off before the announcement");
    cluster.pass_time(2 * DAY);
    assert!(counts(&mut cluster, 3), "it ends by itself");
}

#[test]
fn a_plan_is_carried_out_as_a_whole_while_the_cluster_is_what_it_was_planned_for() {
    let mut cluster = Cluster::new();
    let shape = |cluster: &Cluster| topology::read::summary_lines(&cluster.rows).expect("reads");
    let node =
        |cluster: &Cluster, node| topology::read::node(&cluster.rows, NodeId(node)).expect("reads").expect("a node");
    let class = topology::read::classes(&cluster.rows).expect("reads").remove(0);
    let scheme = format!("9+{}", class.widest.parity_shards());
    let plan = |changes: &[(u64, MachineChange)], planned_for: Vec<String>| {
        let planned =
            |(node, change): &(u64, MachineChange)| PlannedChange { node: NodeId(*node), disk: None, change: *change };
        let class = PlannedClass { name: class.name.to_string(), promise: String::new(), scheme: scheme.clone() };
        let (changes, classes) = (changes.iter().map(planned).collect(), vec![class]);
        let plan = ApplyPlan { changes, classes, planned_for, reason: "a test".to_owned(), impossible: None };
        Command::from(strongroom_custody::Command::ApplyPlan(Box::new(plan)))
    };
    let ops = actor_of_role(Role::Ops);
    let before = shape(&cluster);
    // The second change cannot be: nothing of the plan is done.
    let halfway = plan(&[(3, MachineChange::Drain), (99, MachineChange::Drain)], before.clone());
    cluster.expect_refusal(&ops, halfway, None, Reason::NotFound);
    assert_eq!(shape(&cluster), before);

    let good = plan(&[(3, MachineChange::Drain), (0, MachineChange::Rebalance)], before.clone());
    cluster.expect_success(&ops, good.clone(), None);
    assert_eq!(node(&cluster, 3).state, NodeState::Draining);
    assert_eq!(topology::read::classes(&cluster.rows).expect("reads")[0].widest.to_string(), scheme);
    assert!(topology::rebalance::read_current(&cluster.rows).expect("reads").is_some());
    let refusal = cluster.expect_refusal(&ops, good, None, Reason::WrongState);
    assert!(
        refusal.message.render_english().contains("no longer n3")
            && refusal.message.render_english().contains("now n3"),
        "{refusal:?}"
    );
}

#[test]
fn c3_a_node_is_taken_in_by_two_people_and_by_no_node() {
    let mut cluster = Cluster::new();
    let request = |machine: u8| NodeRequest {
        version: "1".to_owned(),
        district: parse_id("d2"),
        client_address: format!("n{machine}.example.org:7443"),
        peer_address: format!("n{machine}.example.org:7444"),
        disks: vec![DiskId::new([machine; 16])],
        peer_key: vec![machine],
        server_key: vec![machine],
        cosigner_key: [machine; 32],
        clock_key: [machine; 32],
        sealing_key: [machine; 32],
        storage: false,
        names: Vec::new(),
    };
    let nodes = |cluster: &Cluster| topology::read::nodes(&cluster.rows).expect("reads").len();
    let recorded = |answer| match answer {
        Answer::Custody(strongroom_custody::Answer::Recorded(seq)) => seq,
        other => panic!("no record but {other:?}"),
    };
    let propose = |request: Vec<u8>| {
        let propose = ProposeNode { request: request.into(), candidate: Candidate::default(), keys_of: None };
        Command::from(strongroom_custody::Command::ProposeNode(Box::new(propose)))
    };
    let approve = |admission| {
        let approve = ApproveNode { admission, candidate: Candidate::default() };
        Command::from(strongroom_custody::Command::ApproveNode(Box::new(approve)))
    };
    // A node's word is not enough, although it once was.
    let origin = cluster.keys.policy().origin().clone();
    let registration = request(9).to_registration(NodeId(4), &origin).expect("a registration");
    let by_node = topology::Command::RegisterNode(registration.clone()).into();
    let refusal = cluster.expect_refusal(&Actor::Node(NodeId(2)), by_node, None, Reason::RoleNotAllowed);
    assert_eq!(refusal.rule, "C3");

    let first = recorded(cluster.expect_success(&actor_of_role(Role::Ops), propose(request(9).to_bytes()), None));
    let second = recorded(cluster.expect_success(&actor_of_role(Role::Ops), propose(request(8).to_bytes()), None));
    assert_eq!(nodes(&cluster), 3, "a proposal takes nobody in");
    cluster.expect_success(&actor_of_role(Role::Security), approve(first), None);
    let known = topology::read::node(&cluster.rows, NodeId(4)).expect("reads").expect("registered");
    assert_eq!((known.peer_key, &known.cosigner_vkey), (registration.peer_key, &registration.cosigner_vkey));
    cluster.expect_success(&actor_of_role(Role::Security), approve(second), None);
    assert!(topology::read::node(&cluster.rows, NodeId(5)).expect("reads").is_some(), "each has its own number");

    cluster.expect_refusal(&actor_of_role(Role::Ops), propose(request(9).to_bytes()), None, Reason::AlreadyExists);
    cluster.expect_refusal(&actor_of_role(Role::Ops), propose(b"hello".to_vec()), None, Reason::InvalidArgument);
    // The same machine with another key has the same disks.
    let copied = NodeRequest { peer_key: vec![7], ..request(9) };
    cluster.expect_refusal(&actor_of_role(Role::Ops), propose(copied.to_bytes()), None, Reason::AlreadyExists);
    assert_eq!(nodes(&cluster), 5);

    // Its certificate for clients carries its names, so none may be another's. The nodes of a trial are one machine.
    let greedy = NodeRequest { names: vec!["files.example.org".to_owned(), "N9.example.org".to_owned()], ..request(7) };
    cluster.expect_success(&actor_of_role(Role::Ops), propose(greedy.to_bytes()), None);
    let row = CLUSTER.read(&cluster.rows, &()).expect("reads").expect("a cluster");
    CLUSTER.write(&mut cluster.rows, &(), &ClusterRow { trial: false, ..row });
    let greedy = NodeRequest { version: "2".to_owned(), ..greedy };
    let refusal =
        cluster.expect_refusal(&actor_of_role(Role::Ops), propose(greedy.to_bytes()), None, Reason::AlreadyExists);
    assert!(
        refusal.message.render_english().contains("clients reach n4 by the name N9.example.org"),
        "C3: {refusal:?}"
    );
}

#[test]
fn c3_a_certificate_is_renewed_for_a_registered_node_alone() {
    let mut cluster = Cluster::new();
    let renew = |node: u64| {
        let note = NoteCertificate { node: NodeId(node), key: KeyHash::new([7; 32]), until: START.plus_ms(90 * DAY) };
        Command::from(strongroom_custody::Command::from(note))
    };
    cluster.expect_success(&Actor::Node(NodeId(1)), renew(3), None);
    assert_eq!(cluster.last_record().act, Act::CertificateRenew);
    cluster.expect_refusal(&Actor::Node(NodeId(1)), renew(4), None, Reason::NotFound);
    cluster.expect_refusal(&actor_of_role(Role::Security), renew(3), None, Reason::RoleNotAllowed);
}

#[test]
fn only_a_node_itself_says_where_it_is_now() {
    let mut cluster = Cluster::new();
    let known = |cluster: &Cluster| topology::read::node(&cluster.rows, NodeId(2)).expect("reads").expect("a node");
    let registration = genesis(&cluster.keys).nodes[1].clone();
    let says = |signer: u8, of: u8, turn: u64, peer_address: &str| {
        let registration = Registration { peer_address: peer_address.to_owned(), ..registration.clone() };
        let pair = Ed25519KeyPair::from_seed_unchecked(&[1 + signer; 32]).expect("a key");
        let sign = |word: &[u8]| pair.sign(word).as_ref().to_vec();
        Command::NodeSays(
            registrations::sign_update(ClusterId::new([of; 16]), turn, &registration, rules::CURRENT, sign).into(),
        )
    };
    // Whoever passes it on, and whoever says it first, changes nothing about it.
    let by = Actor::Node(NodeId(3));
    cluster.expect_success(&by, says(2, 9, 7, "10.0.0.2:1"), None);
    assert_eq!(known(&cluster).peer_address, "10.0.0.2:1");
    let turn = registrations::last_update_number(&cluster.rows, NodeId(2)).expect("reads");
    assert_eq!((known(&cluster).disks.len(), turn), (1, 7));
    for (command, reason) in [
        (says(3, 9, 8, "10.0.0.3:1"), Reason::RoleNotAllowed),
        (says(2, 8, 8, "10.0.0.3:1"), Reason::RoleNotAllowed),
        (says(2, 9, 7, "10.0.0.3:1"), Reason::WrongState),
        (says(2, 9, 8, "nowhere"), Reason::InvalidArgument),
        (Command::NodeSays(vec![1].into()), Reason::InvalidArgument),
    ] {
        let (before, size) = (non_ledger_rows(&cluster.rows), cluster.ledger_size());
        cluster.expect_refusal(&by, command, None, reason);
        assert_eq!(
            (non_ledger_rows(&cluster.rows), cluster.ledger_size()),
            (before, size + 1),
            "refused, and on the ledger"
        );
    }
    cluster.expect_success(&by, says(2, 9, 8, "10.0.0.2:2"), None);
    assert_eq!(known(&cluster).peer_address, "10.0.0.2:2");
    cluster.expect_refusal(&actor_of_role(Role::Ops), says(2, 9, 9, "10.0.0.2:3"), None, Reason::RoleNotAllowed);
}

#[test]
fn a_node_whose_program_has_other_rules_is_refused() {
    let mut cluster = Cluster::new();
    let registration = genesis(&cluster.keys).nodes[1].clone();
    let pair = Ed25519KeyPair::from_seed_unchecked(&[3; 32]).expect("a key");
    let says = |version| {
        let sign = |word: &[u8]| pair.sign(word).as_ref().to_vec();
        Command::NodeSays(registrations::sign_update(ClusterId::new([9; 16]), 1, &registration, version, sign).into())
    };
    let by = Actor::Node(NodeId(1));
    for version in [rules::CURRENT - 1, rules::CURRENT + 1] {
        cluster.expect_refusal(&by, says(version), None, Reason::WrongState);
    }
    cluster.expect_success(&by, says(rules::CURRENT), None);
}

#[test]
fn rows_of_another_rules_version_stop_the_node_and_stay_as_they_are() {
    for version in [rules::CURRENT - 1, rules::CURRENT + 1] {
        let mut cluster = Cluster::new();
        VERSION.write(&mut cluster.rows, &(), &version);
        let before = cluster.rows.clone();
        let envelope = cluster.envelope(&Actor::Node(NodeId(1)), Command::Tick(Vec::new()), None);
        let told = Machine.apply(&mut cluster.rows, &envelope).expect_err("it stops").to_string();
        assert!(told.contains(&format!("decides by version {version}")), "{told}");
        assert_eq!(cluster.rows, before);
    }
}

#[test]
fn a_refused_command_changes_the_ledger_alone_by_one_record() {
    let mut cluster = Cluster::with_items();
    for (actor, command, reason) in [
        (actor_of_role(Role::Ops), seal_command(5), Reason::RoleNotAllowed),
        (actor_of_role(Role::Station), seal_command(1), Reason::OriginalImmutable),
        (actor_of_role(Role::Legal), label(9, "x"), Reason::NotFound),
        (Actor::Client(KeyHash::new([0x77; 32])), seal_command(5), Reason::UnknownPrincipal),
        (Actor::Node(NodeId(1)), seal_command(5), Reason::RoleNotAllowed),
    ] {
        let (before, size) = (non_ledger_rows(&cluster.rows), cluster.ledger_size());
        cluster.expect_refusal(&actor, command, Some(idempotency_with_key("k", 1)), reason);
        assert_eq!((non_ledger_rows(&cluster.rows), cluster.ledger_size()), (before, size + 1));
        assert_eq!(cluster.last_record().refused, Some(reason));
    }
}

/// Rows of which one table cannot be read.
struct Broken<'a> {
    rows: &'a mut MemoryRows,
    table: TableId,
}

impl Rows for Broken<'_> {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        if table == self.table { Err(RowError::Store("gone".to_owned())) } else { self.rows.read(table, key) }
    }
    fn scan(
        &self,
        table: TableId,
        from: &[u8],
        to: std::ops::Bound<&[u8]>,
        limit: usize,
    ) -> Result<Vec<StoredRow>, RowError> {
        if table == self.table {
            Err(RowError::Store("gone".to_owned()))
        } else {
            self.rows.scan(table, from, to, limit)
        }
    }
    fn write(&mut self, table: TableId, key: &[u8], value: Vec<u8>) {
        self.rows.write(table, key, value);
    }
    fn remove(&mut self, table: TableId, key: &[u8]) {
        self.rows.remove(table, key);
    }
}

#[test]
fn rows_that_cannot_be_read_stop_the_node_instead_of_refusing() {
    let mut cluster = Cluster::with_items();
    let note = cluster.keys.sign_checkpoint(cluster.tree_head(), 3);
    let publish = cluster.envelope(&Actor::Node(NodeId(1)), Command::PublishCheckpoint(note.into()), None);
    let hashes: Vec<_> = (150..170).map(TableId).filter(|id| cluster.rows.iter().any(|(t, ..)| t == *id)).collect();
    let stops = |table: TableId, cluster: &mut Cluster| {
        let mut broken = Broken { rows: &mut cluster.rows, table };
        Machine.apply(&mut broken, &publish).is_err()
    };
    let stopped = hashes.iter().filter(|table| stops(**table, &mut cluster)).count();
    assert!(stopped >= 2, "size and hashes are both needed, {stopped} of {} tables stopped it", hashes.len());
    let label = cluster.envelope(&actor_of_role(Role::Legal), label(1, "x"), None);
    let mut broken = Broken { rows: &mut cluster.rows, table: ITEMS.id };
    assert!(Machine.apply(&mut broken, &label).is_err());
    assert!(Machine.apply_bytes(&mut cluster.rows, &[0xff]).is_err(), "a command that does not decode stops it too");
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn replicas_of_one_log_are_the_same_bytes_with_the_same_root(
        life in prop::collection::vec((0..12_usize, 0..5_u8, 1..5_u8, 0..4_u8), 0..60)
    ) {
        let (mut one, mut other) = (Cluster::new(), Cluster::new());
        for (who, what, number, key) in life {
            let command = match what {
                0 | 1 => seal_command(number),
                2 => label(number, "x"),
                3 => topology::Command::DefineClass(sample_storage_class_row(&format!("c{number}"))).into(),
                _ => Command::PublishCheckpoint(one.keys.sign_checkpoint(one.tree_head(), 3).into()),
            };
            let actor = if what >= 3 { Actor::Node(NodeId(1)) } else { actor_of_role(Role::ALL[who]) };
            let idempotency = (key > 0).then(|| idempotency_with_key(&format!("k{key}"), number));
            let told = one.apply(&actor, command.clone(), idempotency.clone());
            prop_assert_eq!(told, other.apply(&actor, command, idempotency));
        }
        prop_assert_eq!(&one.rows, &other.rows);
        prop_assert_eq!(one.tree_head(), other.tree_head());
    }
}

#[test]
fn c2_a_leader_makes_up_no_reading_and_a_tick_without_signatures_is_refused() {
    let mut cluster = Cluster::new();
    let before = cluster.compliance_time();
    cluster.wall = cluster.wall.plus_ms(1000);
    let (node, unsigned) = (Actor::Node(NodeId(1)), Tick { readings: Vec::new(), voters: 1 });
    let command: Command = strongroom_custody::Command::Tick(unsigned).into();
    cluster.expect_refusal(&node, command, None, Reason::RoleNotAllowed);
    assert_eq!(cluster.last_record().act, Act::ClockTick);
    let own: Vec<_> = (1..=3).map(|voter| cluster.signed_clock_reading(voter, 1)).collect();
    cluster.expect_refusal(&actor_of_role(Role::Ops), Command::Tick(own.clone()), None, Reason::RoleNotAllowed);
    for signed in [
        own,
        vec![cluster.signed_clock_reading(1, 1); 3],
        vec![cluster.signed_clock_reading(1, 1), cluster.signed_clock_reading(9, 1), vec![0xff].into()],
        Vec::new(),
    ] {
        cluster.expect_success(&node, Command::Tick(signed), None);
        assert_eq!(cluster.compliance_time(), before, "one voter is no majority, whatever it says of the others");
    }
    let two = vec![cluster.signed_clock_reading(1, 1), cluster.signed_clock_reading(3, 3)];
    cluster.expect_success(&node, Command::Tick(two.clone()), None);
    assert_eq!(cluster.compliance_time(), before.plus_ms(1000));
    cluster.expect_success(&node, Command::Tick(two), None);
    assert_eq!(cluster.compliance_time(), before.plus_ms(1000), "what counted once counts no more");
}

/// A draw of half of the items of U1. What its proposer says of voters is not looked at.
fn start_sample_draw(cluster: &mut Cluster) -> DrawRow {
    let query = HoldQuery {
        unit: Some(parse_id("U1")),
        from: Some(START.plus_ms(-DAY)),
        to: Some(START.plus_ms(DAY)),
        ..HoldQuery::default()
    };
    let record =
        RecordDraw { query, ratio_percent: Some(50), reason: String::new(), voters: vec![NodeId(9)], count: None };
    let command = strongroom_custody::Command::RecordDraw(Box::new(record));
    draw_row_from_answer(cluster.expect_success(&actor_of_role(Role::Inspector), command.into(), None))
}

fn draw_row_from_answer(answer: Answer) -> DrawRow {
    match answer {
        Answer::Custody(strongroom_custody::Answer::Draw(row)) => *row,
        other => panic!("no draw but {other:?}"),
    }
}

const fn draw_share_of(voter: u8) -> DrawShare {
    DrawShare::new([0x50 + voter; 32])
}

/// The commitment of a voter, signed with the key of `signer`.
fn draw_commitment_command(row: &DrawRow, voter: u8, signer: u8) -> Command {
    let node = NodeId(voter.into());
    let commitment = sample::commitment(row.digest, node, draw_share_of(voter));
    let mut commit = CommitDraw { draw: row.id, commitment, signature: Vec::new().into(), vkey: "a lie".to_owned() };
    let pair = Ed25519KeyPair::from_seed_unchecked(&[1 + signer; 32]).expect("a key");
    let message = draw::commitment_bytes_to_sign(ClusterId::new([9; 16]), node, &commit);
    commit.signature = pair.sign(&message).as_ref().to_vec().into();
    strongroom_custody::Command::CommitDraw(Box::new(commit)).into()
}

#[test]
fn a_commitment_counts_only_with_the_signature_of_its_own_voter() {
    let mut cluster = Cluster::with_items();
    let row = start_sample_draw(&mut cluster);
    assert_eq!(row.voters().iter().map(|voter| voter.node).collect::<Vec<_>>(), [NodeId(1), NodeId(2), NodeId(3)]);
    let one = Actor::Node(NodeId(1));
    // A leader that speaks for another voter has no key of it.
    cluster.expect_refusal(&one, draw_commitment_command(&row, 1, 2), None, Reason::InvalidArgument);
    cluster.expect_refusal(&Actor::Node(NodeId(2)), draw_commitment_command(&row, 1, 1), None, Reason::InvalidArgument);
    cluster.expect_refusal(
        &actor_of_role(Role::Inspector),
        draw_commitment_command(&row, 1, 1),
        None,
        Reason::RoleNotAllowed,
    );
    cluster.expect_success(&one, draw_commitment_command(&row, 1, 1), None);
    let record = cluster.last_record();
    assert_eq!(record.fact_as_text(Fact::SignerKey), Some(cluster.keys.voters[0].verifier().to_string().as_str()));
}

/// R-000-27, C7: the proof is the records, and drawing again from them gives the same sample.
#[test]
fn a_draw_is_drawn_again_from_its_records_and_a_forged_proof_is_found_out() {
    let mut cluster = Cluster::with_items();
    let row = start_sample_draw(&mut cluster);
    let node = |voter: u8| Actor::Node(NodeId(voter.into()));
    let proof = |cluster: &Cluster| strongroom_engine::draw::build_proof(&cluster.rows, row.id);
    for voter in 1..=3 {
        cluster.expect_success(&node(voter), draw_commitment_command(&row, voter, voter), None);
    }
    assert_eq!(proof(&cluster).expect_err("not drawn").reason, Reason::WrongState);
    let reveal =
        |voter| strongroom_custody::Command::RevealDraw(RevealDraw { draw: row.id, share: draw_share_of(voter) });
    for voter in 1..=3 {
        cluster.expect_success(&node(voter), reveal(voter).into(), None);
    }
    assert_eq!(proof(&cluster).expect_err("not cosigned").reason, Reason::ReceiptPending);
    let note = cluster.keys.sign_checkpoint(cluster.tree_head(), 2);
    cluster.apply_signed_checkpoint(note).into_result().expect("publishes");

    let bytes = proof(&cluster).expect("a proof");
    let verdict = DrawProof::parse_canonical(&bytes).expect("reads").verify(&CustodyRecordParser).expect("holds");
    let stands = draw::read(&cluster.rows, row.id).expect("is there");
    assert_eq!(verdict.sample, draw::drawn_items(&cluster.rows, &stands).expect("reads"));
    assert_eq!((verdict.sample.len(), verdict.shares.len(), verdict.steps.len()), (1, 3, 9));
    assert_eq!((verdict.recorded.ratio_percent, verdict.recorded.items), (50, 2));

    let taken =
        |bytes: &[u8]| DrawProof::parse_canonical(bytes).is_ok_and(|proof| proof.verify(&CustodyRecordParser).is_ok());
    assert!(taken(&bytes) && !taken(&[&bytes[..], b"\n"].concat()), "another spelling was taken");
    // Bytes a prime apart, so that every kind of field is met.
    for position in (0..bytes.len()).step_by(13) {
        let mut flipped = bytes.clone();
        flipped[position] ^= 1 << (position % 8);
        assert!(!taken(&flipped), "a flipped bit of byte {position} was taken");
    }
    let checkpoint = CHECKPOINT.read(&cluster.rows, &()).expect("reads").expect("published");
    let evidence = |seq| proved_record(&cluster.rows, seq, checkpoint.size, &checkpoint.note).expect("evidence");
    let records: Vec<_> = stands.record_seqs().into_iter().map(evidence).collect();
    let items = [item(1), item(2)];
    let holds = |draw, items: &[ItemId], records: Vec<ProvedRecord>| {
        DrawProof::issue(Draw { draw, items: items.to_vec() }, records, &CustodyRecordParser).is_ok()
    };
    assert!(holds(row.id, &items, records.clone()));
    for left_out in 0..records.len() {
        let mut fewer = records.clone();
        fewer.remove(left_out);
        assert!(!holds(row.id, &items, fewer), "record {left_out} was not missed");
    }
    for step in 1..records.len() {
        let mut other = records.clone();
        other.swap(step - 1, step);
        assert!(!holds(row.id, &items, other), "record {step} passed in another place");
    }
    assert!(!holds(DrawId(2), &items, records.clone()), "it passed for another draw");
    for other in [vec![item(1)], vec![item(2), item(1)], vec![item(1), item(2), item(3)], vec![item(1), item(3)]] {
        assert!(!holds(row.id, &other, records.clone()), "{other:?} passed for what was selected from");
    }
}
