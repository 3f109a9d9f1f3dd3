//! The bytes of every stored form. A change here is a change of the format: new fields take new numbers.

use std::fmt::Debug;

use strongroom_types::{ChunkIndex, ItemId, PlacementEpoch, RecordSeq, ShardIndex, UnixMillis, rows};

use super::*;
use crate::{
    AbsentShards, DiskSpace, FaultKind, FinishedScrub, Hindrance, NodeOrDisk, NodeReturn, NodeRow, PlanMoves,
    Reachability, ReachabilityNote, RebalanceStep, RepairOutcome, RepairReport, RepairRow, ScrubCounts, ScrubPosition,
    ScrubReport, ScrubRow, Slot, SlotMove, TriedShard, VacatedPlace,
    row::{CLASSES, META, MetaRow, NODES, OPEN_VOLUMES, VOLUMES},
};

fn assert_golden_encoding<T>(value: &T, golden: &str)
where
    T: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()> + PartialEq + Debug,
{
    let bytes = rows::encode(value);
    let text: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(text, golden, "{value:?}");
    assert_eq!(minicbor::decode::<T>(&bytes).expect("decodes"), *value);
}

fn slot() -> Slot {
    Slot { node: NodeId(1), disk: DiskId::new([0xd1; 16]) }
}

fn labels() -> BTreeMap<String, String> {
    BTreeMap::from([("rack".to_owned(), "r7".to_owned())])
}

fn volume_row() -> VolumeRow {
    VolumeRow {
        id: VolumeId(7),
        class: evidence_class_name(),
        scheme: scheme("1+1"),
        slots: vec![slot(), Slot { node: NodeId(2), disk: DiskId::new([0xd2; 16]) }],
        state: VolumeState::Open,
        placement_epoch: PlacementEpoch(3),
        user_bytes: 4096,
        since: Vec::new(),
    }
}

fn class_row() -> ClassRow {
    ClassRow { name: evidence_class_name(), promise: DurabilityPolicy::SurviveDistrict, widest: scheme("4+2") }
}

#[test]
fn rows_have_these_bytes() {
    let node = NodeRow {
        id: NodeId(1),
        district: district(1),
        state: NodeState::Draining,
        client_address: "a:1".to_owned(),
        peer_address: "a:2".to_owned(),
        peer_key: KeyHash::new([0xee; 32]),
        labels: labels(),
        disks: vec![DiskRow { id: DiskId::new([0xd1; 16]), state: DiskState::Failed }],
        voter: true,
        kind: crate::NodeKind::Catalogue,
        cosigner_vkey: "c".to_owned(),
        clock_vkey: "k".to_owned(),
    };
    assert_golden_encoding(
        &node,
        "8b016264310163613a3163613a325820eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee\
         eeeeeeeeeeeeeeeeeeeeeeeea1647261636b627237818250d1d1d1d1d1d1d1d1d1d1d1d1\
         d1d1d1d102f56163616b",
    );
    assert_golden_encoding(&class_row(), "836865766964656e636501820402");
    assert_golden_encoding(
        &volume_row(),
        "87076865766964656e636582010182820150d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d18202\
         50d2d2d2d2d2d2d2d2d2d2d2d2d2d2d2d282008003191000",
    );
    for (why, golden) in [
        (CloseReason::Full, "820181820080"),
        (CloseReason::DeadSlot { slot: ShardIndex(5) }, "82018182018105"),
        (CloseReason::Superseded, "820181820280"),
    ] {
        assert_golden_encoding(&closed_state(why), golden);
    }
    assert_golden_encoding(
        &DiskUseRow { disk: DiskId::new([0xd1; 16]), volumes: 2, closed_bytes: 300 },
        "8350d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d10219012c",
    );
    assert_golden_encoding(&MetaRow { next_volume: VolumeId(8), ..MetaRow::FIRST }, "8108");
    assert_golden_encoding(&MetaRow { next_volume: VolumeId(8), kept_below: Some(VolumeId(7)), span: None }, "820807");
    assert_golden_encoding(&MetaRow { span: Some(3), ..MetaRow::FIRST }, "8301f603");
}

#[test]
fn keys_sort_as_their_ids_and_tables_keep_their_numbers() {
    let mut store = MemoryRows::default();
    CLASSES.write(&mut store, &evidence_class_name(), &class_row());
    VOLUMES.write(&mut store, &VolumeId(7), &volume_row());
    OPEN_VOLUMES.write(&mut store, &(evidence_class_name(), VolumeId(7)), &VolumeId(7));
    let used = DiskUseRow { disk: slot().disk, volumes: 1, closed_bytes: 0 };
    DISK_USE.write(&mut store, &(NodeId(1), slot().disk), &used);
    META.write(&mut store, &(), &MetaRow { next_volume: VolumeId(8), ..MetaRow::FIRST });
    let keys: Vec<String> = store
        .iter()
        .map(|(table, key, _)| format!("{} {}", table.0, key.iter().map(|b| format!("{b:02x}")).collect::<String>()))
        .collect();
    assert_eq!(
        keys,
        [
            "101 65766964656e636500",
            "102 0000000000000007",
            "103 65766964656e6365000000000000000007",
            "104 0000000000000001d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1",
            "105 ",
        ]
    );
    assert_eq!(NODES.id.0, 100);
}

#[test]
fn commands_have_these_bytes() {
    let mut registration = registration(1, 1, 0);
    registration.peer_key = KeyHash::new([0xee; 32]);
    registration.disks = vec![slot().disk];
    registration.labels = labels();
    let update = NodeUpdate {
        node: NodeId(1),
        client_address: "a:1".to_owned(),
        peer_address: "a:2".to_owned(),
        labels: labels(),
        disks: vec![DiskRow { id: slot().disk, state: DiskState::InService }],
    };
    let slot_move = SlotMove { volume: VolumeId(7), slot: ShardIndex(1), planned_epoch: PlacementEpoch(3), to: slot() };
    let left = VacatedPlace { disk: slot().disk, volume: VolumeId(7), slot: ShardIndex(1), epoch: PlacementEpoch(3) };
    let rooms = vec![DiskSpace { disk: slot().disk, free_bytes: 1, total_bytes: 2 }];
    let spread = PlanMoves { rooms, ..PlanMoves::default() };
    for (command, golden) in [
        (
            Command::ReplaceKeys(registration.clone()),
            "82158189016264316d31302e302e302e313a373430306d31302e302e302e313a37343031\
         5820eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeea164\
         7261636b6272378150d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d16e6e312b30312b636f7369\
         676e65726b6e312b30312b636c6f636b",
        ),
        (
            Command::RegisterNode(registration),
            "82008189016264316d31302e302e302e313a373430306d31302e302e302e313a37343031\
         5820eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeea164\
         7261636b6272378150d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d16e6e312b30312b636f7369\
         676e65726b6e312b30312b636c6f636b",
        ),
        (
            Command::UpdateNode(update),
            "820181850163613a3163613a32a1647261636b627237818250d1d1d1d1d1d1d1d1d1d1d1\
         d1d1d1d1d100",
        ),
        (set_state_command(1, NodeState::Removed), "8202820103"),
        (Command::SetVoters { voters: vec![NodeId(1), NodeId(2)] }, "820381820102"),
        (Command::DefineClass(class_row()), "820481836865766964656e636501820402"),
        (ensure_volume_command(&[4, 5]), "8205836865766964656e636582040580"),
        (Command::CloseVolume { volume: VolumeId(7), why: CloseReason::Full }, "82068207820080"),
        (Command::AddVolumeBytes { volume: VolumeId(7), bytes: 4096 }, "82078207191000"),
        (
            Command::PlanMoves(PlanMoves {
                volumes: vec![VolumeId(7)],
                avoid: vec![NodeId(2)],
                avoid_disks: vec![slot().disk],
                ..PlanMoves::default()
            }),
            "820d8183810781028150d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1",
        ),
        (Command::EndMove { volume: VolumeId(7), whole: false }, "820e8107"),
        (Command::EndMove { volume: VolumeId(7), whole: true }, "820e8207f5"),
        (
            Command::NoteReachability(ReachabilityNote {
                part: NodeOrDisk { node: NodeId(1), disk: None },
                says: Reachability::LostIn(5),
                at: UnixMillis(6),
            }),
            "820f818381018202810506",
        ),
        (
            Command::SetDiskState { node: NodeId(1), disk: slot().disk, state: DiskState::Draining },
            "8210830150d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d101",
        ),
        (Command::ForgetLeft { places: Vec::new() }, "82118180"),
        (Command::LeaveOldPlace(left), "82181f818450d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1070103"),
        (
            Command::NoteReturn(NodeReturn { node: NodeId(1), without: vec![slot().disk] }),
            "8218208182018150d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1",
        ),
        (Command::SteerRebalance(RebalanceStep::Begin { at: UnixMillis(6) }), "8218218182008106"),
        (Command::SteerRebalance(RebalanceStep::Rest { until: UnixMillis(6) }), "8218218182018106"),
        (Command::SteerRebalance(RebalanceStep::End), "82182181820280"),
        (Command::RebalanceSlots(spread), "8218228184808080818350d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d10102"),
        (Command::RestoreCluster, "82181b80"),
        (Command::MoveSlot(slot_move), "82088184070103820150d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1"),
    ] {
        assert_golden_encoding(&command, golden);
    }
}

#[test]
fn repairs_and_scrubs_have_these_bytes() {
    let item = ItemId::new([7; 16]);
    let disk = slot().disk;
    let node = NodeId(1);
    let volume = VolumeId(7);
    let at = ShardIndex(1);
    let chunk = ChunkIndex(3);
    let mut repair = RepairRow {
        volume,
        slot: at,
        item,
        chunk,
        node,
        disk,
        kind: FaultKind::Lying,
        reporter: NodeId(5),
        first_seen: UnixMillis(1000),
        hindrance: None,
    };
    // Rows from before anything was repaired are of this form, too.
    assert_golden_encoding(
        &repair,
        "8907015007070707070707070707070707070707030150d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d102051903e8",
    );
    repair.hindrance = Some(Hindrance::TooFewShards);
    assert_golden_encoding(
        &repair,
        "8a07015007070707070707070707070707070707030150d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d102051903e800",
    );

    let tried = |outcome| TriedShard { volume, slot: at, item, chunk, outcome };
    let outcomes = [RepairOutcome::Repaired, RepairOutcome::Hindered(Hindrance::DiskFull)];
    let settled = RepairReport { node, disk, shards: outcomes.map(tried).into() };
    let absent =
        AbsentShards { item, volume, shards: vec![(chunk, at)], reporter: NodeId(2), seen_at: UnixMillis(1000) };
    let counts = ScrubCounts { shards: 9, payload_bytes: 8, missing: 7, corrupt: 6, extra: 5, misplaced: 4 };
    let place = ScrubPosition::Named { volume, after: Some(item) };
    let scrub = ScrubReport {
        node,
        disk,
        place: Some(place),
        counts,
        shards_on_disk: 10,
        asked_for: false,
        order: Some(RecordSeq(3)),
        seen_at: UnixMillis(1000),
    };
    for (command, golden) in [
        (
            Command::SettleRepairs(settled),
            "820a81830150d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d18285070150070707070707070707070707070707070382008085070150070707070707070707070707070707070382028101",
        ),
        (Command::NoteAbsentShards(absent), "820b818550070707070707070707070707070707070781820301021903e8"),
        (
            Command::NoteScrub(scrub),
            "820c81880150d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1820082075007070707070707070707070707070707860908070605040af4031903e8",
        ),
    ] {
        assert_golden_encoding(&command, golden);
    }
    let row = ScrubRow {
        disk,
        node,
        began: UnixMillis(1000),
        seen_at: UnixMillis(2000),
        place,
        counts,
        shards_on_disk: 10,
        asked_for: true,
        order: Some(RecordSeq(3)),
        finished: Some(FinishedScrub { at: UnixMillis(900), counts }),
    };
    assert_golden_encoding(
        &row,
        "8a50d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1011903e81907d0820082075007070707070707070707070707070707860908070605040af5038219038486090807060504",
    );
}

#[test]
fn a_command_from_before_disks_were_avoided_still_reads() {
    let before = [0x82, 0x05, 0x82, 0x68, b'e', b'v', b'i', b'd', b'e', b'n', b'c', b'e', 0x82, 0x04, 0x05];
    assert_eq!(minicbor::decode::<Command>(&before).expect("decodes"), ensure_volume_command(&[4, 5]));
}

#[test]
fn answers_and_events_have_these_bytes() {
    let registered = Event::NodeRegistered {
        node: NodeId(1),
        district: district(1),
        peer_key: KeyHash::new([0xee; 32]),
        cosigner_vkey: "c".to_owned(),
        clock_vkey: "k".to_owned(),
    };
    let disks = vec![DiskRow { id: slot().disk, state: DiskState::Draining }];
    let defined = Event::ClassDefined {
        name: evidence_class_name(),
        promise: DurabilityPolicy::SurviveNode,
        widest: scheme("2+1"),
    };
    for (answer, event, golden) in [
        (
            Answer::Done,
            registered,
            "8282008081820085016264315820eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee\
         eeeeeeeeeeeeeeeeeeee6163616b",
        ),
        (
            Answer::Done,
            Event::NodeUpdated { node: NodeId(1), disks },
            "828200808182018201818250d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d101",
        ),
        (
            Answer::Done,
            Event::NodeStateChanged { node: NodeId(1), from: NodeState::InService, to: NodeState::Drained },
            "8282008081820283010002",
        ),
        (
            Answer::Done,
            Event::VoterSetChanged { from: vec![NodeId(1)], to: vec![NodeId(2), NodeId(3)] },
            "82820080818203828101820203",
        ),
        (Answer::Done, defined, "82820080818204836865766964656e636500820201"),
    ] {
        assert_golden_encoding(&Applied { answer, events: vec![event] }, golden);
    }
    assert_golden_encoding(
        &Answer::Volume(volume_row()),
        "82018187076865766964656e636582010182820150d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1\
         d1820250d2d2d2d2d2d2d2d2d2d2d2d2d2d2d2d282008003191000",
    );
    assert_golden_encoding(
        &Answer::Volumes(vec![volume_row()]),
        "8202818187076865766964656e636582010182820150d1d1d1d1d1d1d1d1d1d1d1d1d1d1\
         d1d1820250d2d2d2d2d2d2d2d2d2d2d2d2d2d2d2d282008003191000",
    );
}
