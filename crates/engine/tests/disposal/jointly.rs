//! In a large cluster: whom a disposal waits for, how many records it leaves, and what its certificates prove.

use std::collections::BTreeSet;

use strongroom_custody::{
    Fact, Record,
    disposal::{
        erasure::{CloseLost, ErasureSite, ReleaseSlots, SiteErasureState, joint},
        series::{CarryOutSeries, ProposeSeries},
    },
    item::loss::RECOVERED,
};
use strongroom_package::{
    CertificateVerdict, FactsError, Proof, ProofError, Provable, RecordReader, UnknownPartsFinder,
    certificate::CertifiedDisposal, removal::Removal,
};
use strongroom_topology::{CloseReason, NodeKind, NodeState, PlanMoves, SlotMove, moves, narrow::Stage};
use strongroom_types::Unknown;

use super::*;

impl World {
    /// So many nodes of one disk, of which the first three and every fifth keep the catalogue.
    fn with_node_count(count: u8) -> Self {
        Self::founded(|mut genesis| {
            let origin: KeyName = parse_id(&genesis.create.cluster.origin);
            for number in 4..=count {
                let node = NodeId(number.into());
                let vkey = |name, seed: [u8; 32]| {
                    CosignerKey::from_seed(name, seed.into()).expect("a key").verifier().to_string()
                };
                genesis.nodes.push(Registration {
                    id: node,
                    district: parse_id(&format!("d{}", (number - 1) % 10 + 1)),
                    client_address: format!("127.0.0.1:{}", 4000 + node.0),
                    peer_address: format!("127.0.0.1:{}", 5000 + node.0),
                    peer_key: KeyHash::new([number; 32]),
                    disks: vec![disk_id(number)],
                    cosigner_vkey: vkey(origin.for_voter(node).expect("a name"), [number; 32]),
                    clock_vkey: vkey(parse_id("clock"), clock_seed(number)),
                    kind: if number % 5 == 0 { NodeKind::Catalogue } else { NodeKind::Storage },
                    ..genesis.nodes[0].clone()
                });
            }
            genesis.creation_commands().into_iter().map(|(command, _)| command).collect()
        })
    }

    fn apply_topology_command(&mut self, command: topology::Command) {
        topology::apply(&mut self.rows, &command).expect("reads").expect("is possible");
    }

    /// Seals an item in a volume of its own, on exactly these nodes.
    fn seal_on_nodes(&mut self, number: u8, nodes: &[u64]) -> VolumeId {
        let all = topology::read::nodes(&self.rows).expect("reads");
        let avoid = all.iter().map(|node| node.id).filter(|node| !nodes.contains(&node.0)).collect();
        self.apply_topology_command(topology::Command::EnsureVolume {
            class: parse_id("standard"),
            avoid,
            avoid_disks: Vec::new(),
            whole: false,
        });
        let open = topology::read::open_volumes_of_all_classes(&self.rows).expect("reads");
        let mut seal = small_seal_command(number);
        seal.step.runs[0].volume = open[0].id;
        seal.open.description.file_name = format!("MOV{number}.mp4");
        self.apply_as_role(Role::Station, Custody::SealOriginal(seal)).expect("seals");
        for volume in &open {
            self.apply_topology_command(topology::Command::CloseVolume {
                volume: volume.id,
                why: CloseReason::Superseded,
            });
        }
        open[0].id
    }

    /// Executes DSP-1, a series of these batches.
    fn execute_series(&mut self, batches: &[&[u8]]) {
        self.pass_time(200 * DAY);
        for (index, numbers) in batches.iter().enumerate() {
            let items = numbers.iter().map(|number| ProposedItem { item: item(*number), basis: String::new() });
            let batch = ProposeDisposal { items: items.collect(), basis: "到期鉴定".to_owned() };
            self.apply_as_role(Role::Archivist, ProposeSeries { series: (index > 0).then_some(BATCH), batch }.into())
                .expect("proposes");
        }
        self.approve_and_execute();
        for _ in batches {
            let next = CarryOutSeries { series: BATCH, disks: Vec::new(), replicas: Vec::new() };
            self.apply_as_node(1, Custody::from(Box::new(next))).expect("executes a batch");
        }
    }

    fn approve_and_execute(&mut self) {
        self.pass_time(7 * DAY);
        for role in [Role::Legal, Role::Head] {
            self.apply_as_role(role, ApproveDisposal { batch: BATCH }.into()).expect("approves");
        }
        let supervisors = vec![parse_id("inspector"), parse_id("unit-head")];
        let execute = ExecuteDisposal { batch: BATCH, supervisors, disks: Vec::new(), replicas: Vec::new() };
        self.apply_as_role(Role::Custodian, Box::new(execute).into()).expect("executes");
    }

    /// The nodes whose disks a disposal of item 1 would wait for now.
    fn nodes_a_disposal_would_await(&mut self) -> BTreeSet<u64> {
        let before = self.rows.clone();
        self.execute_series(&[&[1]]);
        let parts = erasure::read_all_site_rows(&std::mem::replace(&mut self.rows, before), BATCH).expect("reads");
        parts.iter().filter(|(keeper, _)| matches!(keeper, ErasureSite::Disk(_))).map(|(_, part)| part.node.0).collect()
    }

    fn note_disk_erasure(&mut self, node: u8, order: RecordSeq) {
        let mut note = NoteErasure { order, ..self.signed_erasure_note(node, disk_id(node), 1) };
        note.signature =
            sign_as_node(node, &erasure::disk_receipt_bytes_to_sign(CLUSTER, NodeId(node.into()), &note)).into();
        self.apply_as_node(node, Custody::NoteErasure(Box::new(note))).expect("notes");
    }

    /// Whoever is awaited attests, once.
    fn attest_jointly(&mut self) {
        let through = joint::find_covering_erasure(&self.rows, BATCH).expect("reads").expect("is joint").through;
        for (keeper, part) in erasure::read_all_site_rows(&self.rows, BATCH).expect("reads") {
            let node = u8::try_from(part.node.0).expect("few");
            match keeper {
                _ if part.state != SiteErasureState::Pending => {}
                ErasureSite::Disk(_) => self.note_disk_erasure(node, through),
                ErasureSite::Replica(_) => {
                    _ = self
                        .apply_as_node(node, Custody::from(Box::new(self.signed_key_attestation(node))))
                        .expect("attests")
                }
            }
        }
    }

    fn close_jointly(&mut self) {
        self.attest_jointly();
        for role in [Role::Inspector, Role::UnitHead] {
            self.sign_disposal_as(role).expect("signs");
        }
        self.publish_checkpoint();
    }

    /// Closes a series of two batches, and returns their certificates.
    fn close_and_build_certificates(&mut self) -> [Vec<u8>; 2] {
        self.close_jointly();
        [2, 3].map(|batch| build_certificate(&self.rows, BatchId(batch), None).expect("is certified"))
    }
}

fn verify_certificate(bytes: &[u8], reader: &impl RecordReader<CertifiedDisposal>) -> Option<CertificateVerdict> {
    Certificate::parse_canonical(bytes).expect("reads").verify(reader).ok()
}

#[test]
fn a_series_that_lies_on_all_nodes_leaves_as_many_records_on_a_hundred_as_on_ten() {
    let records = [(10, 5), (100, 23)].map(|(nodes, replicas)| {
        let (mut world, items) = (World::with_node_count(nodes), Vec::from_iter(1..=34));
        for number in &items {
            world.seal_on_nodes(*number, &[0, 1, 2].map(|slot| u64::from((number * 3 + slot) % nodes + 1)));
        }
        let before = tree::size(&world.rows).expect("reads");
        world.execute_series(&[&items[..17], &items[17..]]);
        let verdicts = world
            .close_and_build_certificates()
            .map(|bytes| verify_certificate(&bytes, &CustodyRecordParser).expect("verifies"));
        let told = verdicts.map(|told| (told.disks_erased, told.replicas_clean, told.placed_only, told.attested_in));
        assert_eq!(told, [None, Some(BatchId(2))].map(|elsewhere| (usize::from(nodes), replicas, true, elsewhere)));
        tree::size(&world.rows).expect("reads") - before
    });
    assert_eq!(records[0], records[1]);
}

#[test]
fn a_disk_is_awaited_from_the_start_of_a_move_to_it_until_it_has_erased_what_a_move_left() {
    let mut world = World::with_node_count(10);
    let volume = world.seal_on_nodes(1, &[4, 6, 7]);
    world.seal_on_nodes(2, &[1, 8, 9]);
    assert_eq!(world.nodes_a_disposal_would_await(), [4, 6, 7].into());

    world.apply_topology_command(topology::Command::SetNodeState { node: NodeId(4), state: NodeState::Draining });
    world.apply_topology_command(topology::Command::PlanMoves(PlanMoves {
        volumes: vec![volume],
        ..PlanMoves::default()
    }));
    let planned = moves::move_of_volume(&world.rows, volume).expect("reads").expect("moves");
    let (slot, planned_epoch, to) = (planned.slot, planned.planned_epoch, planned.to);
    let both_ends = BTreeSet::from([4, 6, 7, to.node.0]);
    assert_eq!(world.nodes_a_disposal_would_await(), both_ends, "while it is copied");
    world.apply_topology_command(topology::Command::MoveSlot(SlotMove { volume, slot, planned_epoch, to }));
    assert_eq!(world.nodes_a_disposal_would_await(), both_ends, "when it has moved");
    world.apply_topology_command(topology::Command::EndMove { volume, whole: true });
    assert_eq!(world.nodes_a_disposal_would_await(), both_ends, "when the old place is left");

    let release = recorded_seq(world.apply_as_node(1, Custody::from(ReleaseSlots::default())).expect("releases"));
    assert_eq!(world.nodes_a_disposal_would_await(), both_ends, "when its erasure is ordered");
    world.note_disk_erasure(4, release);
    assert_eq!(world.nodes_a_disposal_would_await(), [6, 7, to.node.0].into());
}

#[test]
fn disks_that_no_manifest_names_are_awaited_after_a_reencoding_or_a_recovery() {
    let mut world = World::with_node_count(10);
    world.seal_on_nodes(1, &[4, 6, 7]);
    let narrow = world.seal_on_nodes(2, &[8, 9]);
    world.apply_topology_command(topology::Command::AdvanceReencoding(narrow, Stage::Leaving));
    world.apply_topology_command(topology::Command::CountReencoded(narrow, 7));
    for stage in [Stage::Retired(START), Stage::Released] {
        world.apply_topology_command(topology::Command::AdvanceReencoding(narrow, stage));
        assert_eq!(world.nodes_a_disposal_would_await(), [4, 6, 7, 8, 9].into(), "{stage:?}");
    }
    let release = recorded_seq(world.apply_as_node(1, Custody::from(ReleaseSlots::default())).expect("releases"));
    world.note_disk_erasure(8, release);
    assert_eq!(world.nodes_a_disposal_would_await(), [4, 6, 7, 9].into());
    RECOVERED.write(&mut world.rows, &item(1), &release);
    assert_eq!(world.nodes_a_disposal_would_await(), (1..=10).collect());
}

/// Reads records as if voters had cosigned them with one text of their forms replaced.
struct Replacing(&'static str, &'static str);

impl UnknownPartsFinder for Replacing {
    fn unknown(&self, record: &[u8]) -> Vec<Unknown> {
        CustodyRecordParser.unknown(record)
    }
}

impl<T: Provable> RecordReader<T> for Replacing
where
    CustodyRecordParser: RecordReader<T>,
{
    fn facts(&self, about: &T, record: &[u8]) -> Result<T::Facts, FactsError> {
        let mut record = Record::from_bytes(record).expect("a record");
        record.facts.entry(Fact::Form).and_modify(|form| *form = form.to_string().replace(self.0, self.1).into());
        RecordReader::facts(&CustodyRecordParser, about, &record.to_bytes())
    }
}

/// The verifiers up to 0.2.0 pass over the lines about an erasure, and count only the records of disks and replicas.
const UP_TO_0_2_0: Replacing = Replacing("erasure.", "unread.");

/// They must neither count nobody, nor say that somebody has not erased.
#[track_caller]
fn assert_old_verifiers_cannot_read<T: Provable>(certificate: &[u8])
where
    Replacing: RecordReader<T>,
{
    match Proof::<T>::parse_canonical(certificate).expect("reads").verify(&UP_TO_0_2_0) {
        Err(ProofError::Record { source, .. }) => assert_eq!(source.0, "the record does not name disk_count"),
        Err(other) => panic!("they allege a fault: {other:?}"),
        Ok(_) => panic!("they accept it, although they cannot count who has erased"),
    }
}

#[test]
fn verifiers_that_cannot_count_a_joint_attestation_decline_a_single_batch_of_a_large_cluster() {
    let mut world = World::with_node_count(100);
    world.seal_on_nodes(1, &[4, 6, 7]);
    world.pass_time(200 * DAY);
    let items = vec![ProposedItem { item: item(1), basis: String::new() }];
    world
        .apply_as_role(Role::Archivist, ProposeDisposal { items, basis: "到期鉴定".to_owned() }.into())
        .expect("proposes");
    world.approve_and_execute();
    world.close_jointly();
    let bytes = build_certificate(&world.rows, BATCH, None).expect("is certified");
    let verdict = verify_certificate(&bytes, &CustodyRecordParser).expect("verifies");
    assert_eq!((verdict.disks_erased, verdict.replicas_clean), (3, 23));
    assert_old_verifiers_cannot_read::<CertifiedDisposal>(&bytes);
}

/// Reads the execution of a joint attestation as release 0.3.0 recorded it: with counts of 0.
struct WithCountsOfZero;

impl UnknownPartsFinder for WithCountsOfZero {
    fn unknown(&self, record: &[u8]) -> Vec<Unknown> {
        CustodyRecordParser.unknown(record)
    }
}

impl RecordReader<CertifiedDisposal> for WithCountsOfZero {
    fn facts(
        &self,
        about: &CertifiedDisposal,
        record: &[u8],
    ) -> Result<<CertifiedDisposal as Provable>::Facts, FactsError> {
        let mut record = Record::from_bytes(record).expect("a record");
        if record.fact_as_text(Fact::Form).is_some_and(|form| form.contains("erasure.scope=joint")) {
            record.facts.extend([(Fact::DiskCount, 0_u64.into()), (Fact::ReplicaCount, 0_u64.into())]);
        }
        RecordReader::facts(&CustodyRecordParser, about, &record.to_bytes())
    }
}

#[test]
fn a_series_whose_execution_has_counts_of_0_is_verified_with_its_true_counts() {
    let mut world = World::with_node_count(10);
    world.seal_on_nodes(1, &[4, 6, 7]);
    world.seal_on_nodes(2, &[7, 8, 9]);
    world.execute_series(&[&[1], &[2]]);
    for bytes in world.close_and_build_certificates() {
        let counts = |verdict: CertificateVerdict| (verdict.disks_erased, verdict.replicas_clean);
        assert_eq!(verify_certificate(&bytes, &WithCountsOfZero).map(counts), Some((5, 5)));
    }
}

#[test]
fn a_joint_certificate_needs_each_record_and_each_signature_and_names_what_was_lost() {
    let mut world = World::with_node_count(10);
    world.seal_on_nodes(1, &[4, 6, 7]);
    world.seal_on_nodes(2, &[7, 8, 9]);
    world.execute_series(&[&[1], &[2]]);
    for role in [Role::Legal, Role::Head] {
        world
            .apply_as_role(role, CloseLost::with_unknown_fate(ErasureSite::Disk(disk_id(7)), "烧毁".to_owned()).into())
            .expect("closes");
    }
    let certificates = world.close_and_build_certificates();
    for bytes in &certificates {
        let verdict = verify_certificate(bytes, &CustodyRecordParser).expect("verifies");
        assert_eq!((verdict.disks_erased, verdict.replicas_clean, verdict.closed.len()), (4, 5, 1));
        let whole: serde_json::Value = serde_json::from_slice(bytes).expect("is JSON");
        for position in 0..whole["records"].as_array().expect("records").len() {
            let mut cut = whole.clone();
            cut["records"].as_array_mut().expect("records").remove(position);
            assert_eq!(
                verify_certificate(&render_certificate_json(&cut), &CustodyRecordParser),
                None,
                "without record {position}"
            );
        }
        assert_old_verifiers_cannot_read::<CertifiedDisposal>(bytes);
    }
    for (true_text, false_text) in [
        (" 1 8000 ", " 2 8000 "),
        (" 900 0 ", " 901 0 "),
        ("disks=4", "disks=5"),
        ("disks=3", "disks=6"),
        ("through=", "through=9"),
    ] {
        assert_eq!(verify_certificate(&certificates[0], &Replacing(true_text, false_text)), None, "{false_text}");
    }
}

#[test]
fn b10_a_removal_in_a_large_cluster_waits_for_its_own_disks_and_is_attested_in_one_record() {
    let mut world = World::with_node_count(100);
    world.seal_on_nodes(1, &[4, 6, 7]);
    prepare_signed_removal(&mut world);
    execute_removal(&mut world);
    world
        .apply_as_role(Role::Custodian, removal_step(RemovalStep::DestroyCopy(0, START, "已清除".to_owned())))
        .expect("ticks off");
    let early =
        world.apply_as_role(Role::Inspector, removal_step(RemovalStep::Close)).expect_err("nobody has attested");
    assert_eq!(early.reason, Reason::DisposalIncomplete);
    let before = tree::size(&world.rows).expect("reads");
    world.attest_jointly();
    for role in [Role::Inspector, Role::UnitHead] {
        world.apply_as_role(role, removal_step(RemovalStep::Close)).expect("signs");
    }
    assert_eq!(tree::size(&world.rows).expect("reads"), before + 2);
    world.publish_checkpoint();
    let bytes = build_removal_certificate(&world.rows, REMOVAL, None).expect("is certified");
    let verdict =
        RemovalCertificate::parse_canonical(&bytes).expect("reads").verify(&CustodyRecordParser).expect("verifies");
    assert_eq!((verdict.disks_erased, verdict.replicas_clean, verdict.closed.len()), (3, 23, 0));
    assert_old_verifiers_cannot_read::<Removal>(&bytes);
}
