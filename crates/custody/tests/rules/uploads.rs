//! From the first byte to the seal, and what is refused on the way.

use strongroom_custody::{
    Actor, Answer, Command, Fact,
    base::cluster::{COUNTERS, CountersRow, newest_first_key},
    ingest::upload::{self, CommitProgress, ExpireUploads, OpenUpload, ResumeUpload, Seal, SealOriginal},
    item::{
        Description, ITEM_KEYS, ITEMS, ITEMS_BY_UNIT,
        manifest::{AbsentShard, CommittedChunks},
    },
};
use strongroom_profile::act::Act;
use strongroom_types::{
    ChunkIndex, ItemDigest, NodeId, Reason, Sha256Digest, ShardIndex, UnixMillis, UploadEpoch, limits,
};

use crate::fixture::{
    Cluster, DAY, GATEWAY, HOUR, START, committed_chunks, description, item_id, open_upload_command, parse_id,
    progress_command, received_original, small_original_seal, unit_id,
};

const CHUNK: u64 = limits::CHUNK_BYTES as u64;

fn cluster_with_open_upload() -> Cluster {
    let mut cluster = Cluster::new();
    cluster.apply_ok("station", Command::OpenUpload(open_upload_command(1, "U1")));
    cluster
}

fn resume_upload_as_station(cluster: &mut Cluster, gateway: NodeId) -> UploadEpoch {
    match cluster.apply_ok("station", Command::ResumeUpload(ResumeUpload { item: item_id(1), gateway })) {
        Answer::UploadResumed(epoch) => epoch,
        other => panic!("{other:?}"),
    }
}

/// The last step: `chunks` of which the last is short by `short` bytes.
fn last_progress_step(first: u64, chunks: usize, short: u64) -> CommitProgress {
    let full = progress_command(1, 0, first, chunks);
    let bytes = full.bytes - short;
    let end = Some(received_original(first * CHUNK + bytes));
    CommitProgress { bytes, sha256_midstate: Vec::new().into(), end, ..full }
}

/// Item 1, received completely: 17 chunks and a few bytes.
fn cluster_with_received_upload() -> Cluster {
    let mut cluster = cluster_with_open_upload();
    cluster.apply_as_node(Command::CommitProgress(progress_command(1, 0, 0, 16))).expect("commits");
    cluster.apply_as_node(Command::CommitProgress(last_progress_step(16, 2, CHUNK - 5))).expect("commits");
    cluster
}

fn seal_of(size_bytes: u64) -> Seal {
    let end = received_original(size_bytes);
    Seal { item: item_id(1), size_bytes, blake3: Some(end.blake3), sha256: Some(end.sha256) }
}

fn counters(cluster: &Cluster) -> CountersRow {
    COUNTERS.read(&cluster.rows, &()).expect("reads").unwrap_or_default()
}

/// AWS digital evidence archive: an object was there, and visible, before its lock was.
#[test]
fn an_item_is_kept_from_the_very_entry_on_in_which_it_appears() {
    for (door, mut cluster, seal) in [
        ("a stream", cluster_with_received_upload(), Command::Seal(seal_of(17 * CHUNK + 5))),
        ("one call", Cluster::new(), Command::SealOriginal(small_original_seal(1, "U1"))),
    ] {
        assert!(ITEMS.read(&cluster.rows, &item_id(1)).expect("reads").is_none(), "{door}: there before its seal");
        cluster.apply_ok("station", seal);
        let refusal = cluster.refusal_to_dispose(1).expect(door);
        assert_eq!((refusal.reason, refusal.rule.as_str()), (Reason::RetentionActive, "R-000-21a"), "{door}");
    }
}

#[test]
fn an_original_goes_from_open_to_sealed_and_its_seal_is_said_again_the_same() {
    let mut cluster = cluster_with_received_upload();
    assert_eq!(counters(&cluster), CountersRow { requests: 0, items: 0, uploads: 1 });
    let size = 17 * CHUNK + 5;
    let first = cluster.apply_ok("station", Command::Seal(seal_of(size)));
    let row = cluster.item_row(1);
    assert_eq!(first, Answer::Sealed(item_id(1), row.seq, START));
    assert_eq!((row.original, row.quarantined, row.findings.len()), (received_original(size), false, 0));
    assert_eq!(cluster.upload_row(1), None);
    assert_eq!(counters(&cluster), CountersRow { requests: 0, items: 1, uploads: 0 });
    let by_unit = ITEMS_BY_UNIT.read(&cluster.rows, &(unit_id("U1"), newest_first_key(row.seq.0))).expect("reads");
    assert_eq!(by_unit, Some(item_id(1)));
    let manifest = upload::read_manifest(&cluster.rows, item_id(1)).expect("reads");
    assert_eq!(manifest.iter().map(CommittedChunks::chunk_count).collect::<Vec<_>>(), [16, 2]);
    let record = cluster.last_record().clone();
    assert_eq!((record.act, record.rule.as_str()), (Act::ItemSeal, "R-000-21a"));
    assert_eq!(record.fact_as_number(Fact::SizeBytes), Some(size));
    assert_eq!(record.fact_as_bytes(Fact::Policy), Some([0xdd; 32].as_slice()));
    assert_eq!(record.fact_as_text(Fact::Profile), Some("dev@1"));
    cluster.pass_time_and_tick(HOUR);
    assert_eq!(cluster.apply_ok("station", Command::Seal(seal_of(size))), first);
    let unsure = Seal { blake3: None, sha256: None, ..seal_of(size) };
    assert_eq!(cluster.apply_ok("station", Command::Seal(unsure)), first);
}

#[test]
fn a_sealed_original_never_becomes_other_bytes() {
    let mut cluster = cluster_with_received_upload();
    let size = 17 * CHUNK + 5;
    cluster.apply_ok("station", Command::Seal(seal_of(size)));
    for other in [
        seal_of(size - 1),
        Seal { blake3: Some(ItemDigest::new([0; 32])), ..seal_of(size) },
        Seal { sha256: Some(Sha256Digest::new([0; 32])), ..seal_of(size) },
    ] {
        assert_eq!(cluster.assert_refused("station", Command::Seal(other), Reason::OriginalImmutable).rule, "G1");
    }
    cluster.assert_refused("station", Command::OpenUpload(open_upload_command(1, "U1")), Reason::OriginalImmutable);
    cluster.assert_refused("station", Command::SealOriginal(small_original_seal(1, "U1")), Reason::OriginalImmutable);
    cluster.assert_node_refused(Command::CommitProgress(progress_command(1, 0, 18, 1)), Reason::NotFound);
    let resume = ResumeUpload { item: item_id(1), gateway: GATEWAY };
    cluster.assert_refused("station", Command::ResumeUpload(resume), Reason::NotFound);
}

#[test]
fn what_was_announced_is_compared_before_the_seal() {
    let mut cluster = cluster_with_received_upload();
    let size = 17 * CHUNK + 5;
    for wrong in [
        seal_of(size + 1),
        Seal { blake3: Some(ItemDigest::new([0; 32])), ..seal_of(size) },
        Seal { sha256: Some(Sha256Digest::new([0; 32])), ..seal_of(size) },
    ] {
        cluster.assert_refused("station", Command::Seal(wrong), Reason::DigestMismatch);
    }
    cluster.apply_ok("station", Command::Seal(Seal { blake3: None, sha256: None, ..seal_of(size) }));
}

#[test]
fn what_is_not_completely_received_is_not_sealed() {
    let mut cluster = cluster_with_open_upload();
    cluster.assert_refused("station", Command::Seal(seal_of(0)), Reason::WrongState);
    cluster.apply_as_node(Command::CommitProgress(progress_command(1, 0, 0, 16))).expect("commits");
    let refusal = cluster.assert_refused("station", Command::Seal(seal_of(16 * CHUNK)), Reason::WrongState);
    assert!(refusal.message.render_english().contains(&(16 * CHUNK).to_string()), "{refusal:?}");
    cluster.assert_refused("station", Command::Seal(Seal { item: item_id(2), ..seal_of(0) }), Reason::NotFound);
}

#[test]
fn only_the_newest_stream_commits() {
    let mut cluster = cluster_with_open_upload();
    cluster.apply_as_node(Command::CommitProgress(progress_command(1, 0, 0, 2))).expect("commits");
    assert_eq!(resume_upload_as_station(&mut cluster, GATEWAY), UploadEpoch(1));
    assert_eq!(resume_upload_as_station(&mut cluster, GATEWAY), UploadEpoch(2));
    assert_eq!(cluster.last_record().fact_as_number(Fact::SizeBytes), Some(2 * CHUNK));
    for old in [0, 1, 3] {
        cluster.assert_node_refused(Command::CommitProgress(progress_command(1, old, 2, 1)), Reason::UploadSuperseded);
        let end = CommitProgress { epoch: UploadEpoch(old), ..last_progress_step(2, 1, 1) };
        cluster.assert_node_refused(Command::CommitProgress(end), Reason::UploadSuperseded);
        assert!(upload::read_upload_if_stream_owns(&cluster.rows, item_id(1), UploadEpoch(old), GATEWAY).is_err());
    }
    assert!(upload::read_upload_if_stream_owns(&cluster.rows, item_id(1), UploadEpoch(2), GATEWAY).is_ok());
    let commit = Command::CommitProgress(progress_command(1, 2, 2, 1));
    let elsewhere = cluster.apply_and_assert_invariants(&Actor::Node(NodeId(2)), &commit).expect_err("another gateway");
    assert_eq!(elsewhere.reason, Reason::UploadSuperseded);
    assert_eq!(cluster.apply_as_node(commit), Ok(Answer::ProgressCommitted(3 * CHUNK)));
    assert_eq!(resume_upload_as_station(&mut cluster, NodeId(2)), UploadEpoch(3));
    cluster.assert_node_refused(Command::CommitProgress(progress_command(1, 3, 3, 1)), Reason::UploadSuperseded);
    let moved = Command::CommitProgress(progress_command(1, 3, 3, 1));
    assert_eq!(
        cluster.apply_and_assert_invariants(&Actor::Node(NodeId(2)), &moved),
        Ok(Answer::ProgressCommitted(4 * CHUNK))
    );
}

#[test]
fn progress_has_no_gaps_and_only_the_last_chunk_is_short() {
    let good = progress_command(1, 0, 0, 2);
    let with = |change: &dyn Fn(&mut CommitProgress)| {
        let mut commit = good.clone();
        change(&mut commit);
        commit
    };
    let cases: &[(&str, CommitProgress, Reason)] = &[
        ("a gap", progress_command(1, 0, 1, 1), Reason::OutOfOrder),
        ("a ragged step in the middle", with(&|c| c.bytes -= 1), Reason::InvalidArgument),
        ("more bytes than chunks", with(&|c| c.bytes += 1), Reason::InvalidArgument),
        ("nothing at all", progress_command(1, 0, 0, 0), Reason::InvalidArgument),
        ("no midstate to go on from", with(&|c| c.sha256_midstate = Vec::new().into()), Reason::InvalidArgument),
        ("17 chunks", progress_command(1, 0, 0, 17), Reason::InvalidArgument),
        ("an end of another length", with(&|c| c.end = Some(received_original(1))), Reason::InvalidArgument),
        ("an end with an empty last chunk", last_progress_step(0, 2, CHUNK), Reason::InvalidArgument),
        ("an end that misses chunks", last_progress_step(0, 2, CHUNK + 1), Reason::InvalidArgument),
        ("a run that starts elsewhere", with(&|c| c.step = committed_chunks(0, 1, 2)), Reason::InvalidArgument),
        ("a run of another stream", with(&|c| c.step = committed_chunks(1, 0, 2)), Reason::InvalidArgument),
        ("an empty run", with(&|c| c.step.runs[0].chunks.clear()), Reason::InvalidArgument),
        ("a gap between runs", with(&|c| c.step.runs.extend(committed_chunks(0, 3, 1).runs)), Reason::InvalidArgument),
        (
            "an absent shard of another step's chunk",
            with(&|c| c.step.runs[0].absent.push(AbsentShard { chunk: ChunkIndex(2), slot: ShardIndex(0) })),
            Reason::InvalidArgument,
        ),
        ("another upload", CommitProgress { item: item_id(9), ..good.clone() }, Reason::NotFound),
        ("as many bytes as can be counted", with(&|c| c.bytes = u64::MAX), Reason::InvalidArgument),
    ];
    for (name, commit, reason) in cases {
        let refusal =
            cluster_with_open_upload().apply_as_node(Command::CommitProgress(commit.clone())).expect_err(name);
        assert_eq!(refusal.reason, *reason, "{name}: {refusal:?}");
    }
    let mut cluster = cluster_with_open_upload();
    cluster.apply_as_node(Command::CommitProgress(good.clone())).expect("commits");
    cluster.assert_node_refused(Command::CommitProgress(good), Reason::OutOfOrder);
}

#[test]
fn an_end_fits_whatever_came_before_it() {
    for (name, steps, size) in [
        ("empty", vec![last_progress_step(0, 0, 0)], 0),
        ("one byte", vec![last_progress_step(0, 1, CHUNK - 1)], 1),
        ("one whole chunk", vec![last_progress_step(0, 1, 0)], CHUNK),
        (
            "a whole step, then only the end",
            vec![progress_command(1, 0, 0, 16), last_progress_step(16, 0, 0)],
            16 * CHUNK,
        ),
        ("two steps", vec![progress_command(1, 0, 0, 3), last_progress_step(3, 2, 1)], 5 * CHUNK - 1),
    ] {
        let mut cluster = cluster_with_open_upload();
        for step in &steps {
            cluster.apply_as_node(Command::CommitProgress(step.clone())).expect(name);
        }
        let after =
            CommitProgress { first: cluster.upload_row(1).expect("open").chunks, ..last_progress_step(0, 0, 0) };
        cluster.assert_node_refused(Command::CommitProgress(after), Reason::OutOfOrder);
        cluster.apply_ok("station", Command::Seal(seal_of(size)));
        assert_eq!(cluster.item_row(1).original.size_bytes, size, "{name}");
    }
}

#[test]
fn g1_a_node_abandons_only_ids_that_nothing_has_and_nothing_gets_them_afterwards() {
    let mut cluster = cluster_with_open_upload();
    let abandon = || {
        Command::from(strongroom_custody::organisation::unsealed::AbandonOriginals {
            items: vec![item_id(1), item_id(2)],
            unit: parse_id("U1"),
        })
    };
    cluster.assert_refused("station", abandon(), Reason::RoleNotAllowed);
    assert_eq!(cluster.apply_as_node(abandon()), Ok(Answer::Expired(1)));
    let record = cluster.last_record();
    assert_eq!((&record.items[..], record.fact_as_number(Fact::EraseCount)), (&[item_id(2)][..], Some(1)));
    assert_eq!(cluster.apply_as_node(abandon()), Ok(Answer::Expired(0)));
    assert!(cluster.upload_row(1).is_some());
    cluster.assert_refused("station", Command::OpenUpload(open_upload_command(2, "U1")), Reason::OriginalImmutable);
}

#[test]
fn an_upload_expires_after_seven_days_without_progress_and_not_before() {
    let mut cluster = cluster_with_open_upload();
    let expire = |cluster: &mut Cluster| cluster.apply_as_node(Command::ExpireUploads(ExpireUploads { limit: 10 }));
    cluster.apply_ok("station", Command::OpenUpload(open_upload_command(2, "U1")));
    cluster.pass_time_and_tick(DAY);
    cluster.apply_as_node(Command::CommitProgress(progress_command(1, 0, 0, 1))).expect("commits");
    cluster.pass_time_and_tick(6 * DAY - 1);
    assert_eq!(expire(&mut cluster), Ok(Answer::Expired(0)));
    cluster.pass_time_and_tick(1);
    assert_eq!(expire(&mut cluster), Ok(Answer::Expired(1)), "item 2 has waited for 7 days");
    assert_eq!((cluster.upload_row(2), cluster.upload_row(1).is_some()), (None, true));
    assert_eq!(cluster.last_record().items, [item_id(2)]);
    // A resumed stream that brings nothing is no progress.
    resume_upload_as_station(&mut cluster, GATEWAY);
    cluster.pass_time_and_tick(DAY - 1);
    assert_eq!(expire(&mut cluster), Ok(Answer::Expired(0)));
    cluster.pass_time_and_tick(1);
    assert_eq!(expire(&mut cluster), Ok(Answer::Expired(1)));
    assert_eq!(cluster.last_record().fact_as_number(Fact::SizeBytes), Some(CHUNK));
    assert_eq!(counters(&cluster).uploads, 0);
    cluster.assert_node_refused(Command::CommitProgress(progress_command(1, 1, 1, 1)), Reason::NotFound);
    // Its key is gone and its chunks are debris: another upload must not stand on them.
    assert!(ITEM_KEYS.read(&cluster.rows, &item_id(1)).expect("reads").is_none());
    cluster.assert_refused("station", Command::OpenUpload(open_upload_command(1, "U1")), Reason::OriginalImmutable);
}

#[test]
fn expiry_follows_the_compliance_clock_and_its_limit() {
    let mut cluster = cluster_with_open_upload();
    cluster.apply_ok("station", Command::OpenUpload(open_upload_command(2, "U1")));
    // Wall clocks that were set ahead expire nothing: T has not moved.
    cluster.wall = cluster.wall.plus_ms(3000 * DAY);
    let context = strongroom_custody::CommandContext {
        actor: Actor::Node(GATEWAY),
        wall: cluster.wall,
        next_seq: strongroom_types::RecordSeq(0),
        signed: None,
    };
    let expire = |limit| Command::ExpireUploads(ExpireUploads { limit });
    let applied = strongroom_custody::apply(&mut cluster.rows, &context, &expire(10)).expect("reads");
    assert_eq!(applied.outcome, Ok(Answer::Expired(0)));
    cluster.wall = START;
    cluster.pass_time_and_tick(8 * DAY);
    assert_eq!(cluster.apply_as_node(expire(0)), Ok(Answer::Expired(0)));
    assert_eq!(cluster.apply_as_node(expire(1)), Ok(Answer::Expired(1)));
    assert_eq!(cluster.apply_as_node(expire(u32::MAX)), Ok(Answer::Expired(1)));
}

#[test]
fn a_small_original_is_sealed_in_one_command() {
    let whole = limits::SMALL_ORIGINAL_BYTES_MAX as u64;
    let of = |chunks, size| SealOriginal {
        open: open_upload_command(1, "U1"),
        step: committed_chunks(0, 0, chunks),
        end: received_original(size),
    };
    for (chunks, size) in [(0, 0), (1, 1), (1, whole)] {
        let mut cluster = Cluster::new();
        let answer = cluster.apply_ok("station", Command::SealOriginal(of(chunks, size)));
        assert_eq!(answer, Answer::Sealed(item_id(1), cluster.item_row(1).seq, START));
        assert_eq!(counters(&cluster), CountersRow { requests: 0, items: 1, uploads: 0 });
        let manifest = upload::read_manifest(&cluster.rows, item_id(1)).expect("reads");
        assert_eq!(manifest.iter().map(CommittedChunks::chunk_count).sum::<u64>(), chunks as u64);
        cluster.assert_refused("station", Command::SealOriginal(of(chunks, size)), Reason::OriginalImmutable);
    }
    let elsewhere = |epoch, first| SealOriginal { step: committed_chunks(epoch, first, 1), ..of(1, 9) };
    for (name, seal) in [
        ("too large", of(1, whole + 1)),
        ("too many bytes without a chunk", of(0, whole + 1)),
        ("a chunk without bytes", of(1, 0)),
        ("two chunks", of(2, 9)),
        ("a chunk of another stream", elsewhere(1, 0)),
        ("a chunk that is not the first", elsewhere(0, 1)),
    ] {
        let refusal = Cluster::new().assert_refused("station", Command::SealOriginal(seal), Reason::InvalidArgument);
        assert!(!refusal.message.is_empty(), "{name}");
    }
}

/// A station died between the seal and its receipt, and came back when its idempotency key was forgotten.
#[test]
fn a_recording_that_comes_again_is_the_item_that_is_there() {
    let mut cluster = cluster_with_received_upload();
    let size = 17 * CHUNK + 5;
    let long = cluster.apply_ok("station", Command::Seal(seal_of(size)));
    let small_one = SealOriginal { open: open_upload_command(2, "U1"), ..small_original_seal(2, "U1") };
    let short = cluster.apply_ok("station", Command::SealOriginal(small_one.clone()));
    let before = counters(&cluster).items;

    let again = SealOriginal { open: open_upload_command(3, "U1"), ..small_one.clone() };
    assert_eq!(cluster.apply_ok("station", Command::SealOriginal(again)), short);
    cluster.apply_ok("station", Command::OpenUpload(open_upload_command(4, "U1")));
    for step in [progress_command(1, 0, 0, 16), last_progress_step(16, 2, CHUNK - 5)] {
        cluster.apply_as_node(Command::CommitProgress(CommitProgress { item: item_id(4), ..step })).expect("commits");
    }
    assert_eq!(cluster.apply_ok("station", Command::Seal(Seal { item: item_id(4), ..seal_of(size) })), long);
    assert_eq!(counters(&cluster).items, before);
    // Whoever did not get the answer gets it again for an hour; then what came of the second upload is erased.
    assert_eq!(cluster.apply_ok("station", Command::Seal(Seal { item: item_id(4), ..seal_of(size) })), long);
    let expire = || Command::ExpireUploads(ExpireUploads { limit: 9 });
    assert_eq!(cluster.apply_as_node(expire()), Ok(Answer::Expired(0)));
    cluster.pass_time_and_tick(HOUR);
    assert_eq!(cluster.apply_as_node(expire()), Ok(Answer::Expired(2)), "that of the small one, too");

    for (number, change) in (20..).zip([
        (|said| said.file_name = "copy.mp4".to_owned()) as fn(&mut Description),
        |said| said.recorded_start = START,
        |said| said.recorded_end = START,
    ]) {
        let mut other = SealOriginal { open: open_upload_command(number, "U1"), ..small_one.clone() };
        change(&mut other.open.description);
        assert_eq!(cluster.apply_ok("station", Command::SealOriginal(other)), short);
    }
    assert_eq!(cluster.item_row(2).statements.len(), 3);

    // The same bytes, said to be of another device or matter, are another item.
    for (number, change) in (5..).zip([
        (|said| said.device = parse_id("D2")) as fn(&mut Description),
        |said| (said.device, said.unit) = (parse_id("D2"), parse_id("U4")),
        |said| drop(said.labels.insert("case".to_owned(), "K17".to_owned())),
        |said| said.activity = Some(parse_id("A-9")),
    ]) {
        let mut other = SealOriginal { open: open_upload_command(number, "U1"), ..small_one.clone() };
        change(&mut other.open.description);
        cluster.apply_ok("station", Command::SealOriginal(other));
        assert_eq!(cluster.item_row(number).original, small_one.end);
    }
}

/// Its item went between two calls of the same seal.
#[test]
fn a_repeated_upload_never_becomes_an_item_of_what_is_gone() {
    let mut cluster = cluster_with_received_upload();
    let size = 17 * CHUNK + 5;
    let seal = |number| Command::Seal(Seal { item: item_id(number), ..seal_of(size) });
    cluster.apply_ok("station", seal(1));
    cluster.apply_ok("station", Command::OpenUpload(open_upload_command(4, "U1")));
    for step in [progress_command(1, 0, 0, 16), last_progress_step(16, 2, CHUNK - 5)] {
        cluster.apply_as_node(Command::CommitProgress(CommitProgress { item: item_id(4), ..step })).expect("commits");
    }
    cluster.apply_ok("station", seal(4));
    cluster.replay = None;
    ITEMS.remove(&mut cluster.rows, &item_id(1));
    cluster.assert_refused("station", seal(4), Reason::NotFound);
    assert_eq!(ITEMS.read(&cluster.rows, &item_id(4)).expect("reads"), None);
}

#[test]
fn footage_of_an_unknown_device_is_kept_in_quarantine() {
    let mut cluster = Cluster::new();
    let mut seal = small_original_seal(1, "U1");
    seal.open.description.device = parse_id("stranger");
    cluster.apply_ok("station", Command::SealOriginal(seal));
    let row = cluster.item_row(1);
    assert_eq!((row.quarantined, row.findings), (true, vec!["UNREGISTERED_DEVICE".to_owned()]));
    let record = cluster.last_record();
    assert_eq!(record.fact_as_text(Fact::Finding), Some("UNREGISTERED_DEVICE"));
    assert_eq!(record.facts.get(&Fact::Quarantined), Some(&true.into()));
}

/// G4: what a device says of the time moves nothing.
/// Axon: retention was counted from a date that people can edit.
#[test]
fn a_recording_from_the_future_is_a_finding_and_changes_no_retention() {
    let mut cluster = Cluster::new();
    for (number, recorded_end, finding) in [
        (1, START, None),
        (2, START.plus_ms(1), Some("CLOCK_FAULT")),
        (3, START.plus_ms(9000 * DAY), Some("CLOCK_FAULT")),
    ] {
        let mut seal = small_original_seal(number, "U1");
        seal.open.description.recorded_end = recorded_end;
        cluster.apply_ok("station", Command::SealOriginal(seal));
        let row = cluster.item_row(number);
        assert_eq!(row.findings.first().map(String::as_str), finding);
        assert_eq!(row.retention.start, RETAINED_FROM, "device time never enters");
    }
}

/// C1: footage is taken as it comes, whatever the device's clock said meanwhile.
#[test]
fn a_recording_is_taken_with_any_times_and_odd_ones_are_findings() {
    let at = |text: &str| text.parse::<UnixMillis>().expect("a time");
    for (start, end, expected) in [
        (START.plus_ms(-HOUR), START, &[][..]),
        (START, START.plus_ms(-HOUR), &["CLOCK_SET_BACK"]),
        (at("1970-01-01T08:00:00"), at("1970-01-01T08:05:00"), &["CLOCK_FAULT"]),
        (at("1980-01-01T00:00:00"), START, &["CLOCK_FAULT"]),
        (at("2000-12-31T23:59:59"), START, &["CLOCK_FAULT"]),
        (at("2001-01-01T00:00:00"), START, &[]),
        (START, at("1980-01-01T00:00:00"), &["CLOCK_FAULT", "CLOCK_SET_BACK"]),
        (at("2099-01-01T00:00:00"), at("2099-01-01T00:05:00"), &["CLOCK_FAULT"]),
        (at("2099-01-01T00:00:00"), START, &["CLOCK_FAULT", "CLOCK_SET_BACK"]),
    ] {
        let mut cluster = Cluster::new();
        let mut seal = small_original_seal(1, "U1");
        (seal.open.description.recorded_start, seal.open.description.recorded_end) = (start, end);
        cluster.apply_ok("station", Command::SealOriginal(seal));
        let row = cluster.item_row(1);
        assert_eq!(row.findings, expected, "{start} to {end}");
        assert_eq!((row.description.recorded_start, row.description.recorded_end), (start, end), "kept as they are");
        let told = (!expected.is_empty()).then(|| expected.join(" "));
        assert_eq!(cluster.last_record().fact_as_text(Fact::Finding), told.as_deref());
    }
}

#[test]
fn a_name_that_is_no_utf_8_is_kept_byte_for_byte_and_is_on_the_ledger() {
    let mut cluster = Cluster::new();
    let mut seal = small_original_seal(1, "U1");
    let gbk = b"\xd6\xb4\xb7\xa8.mp4".to_vec();
    seal.open.description.file_name = "执法.mp4".to_owned();
    seal.open.description.file_name_bytes = Some(gbk.clone().into());
    cluster.apply_ok("station", Command::SealOriginal(seal));
    assert_eq!(cluster.item_row(1).description.file_name_bytes.as_deref(), Some(&gbk));
    let record = cluster.last_record();
    assert_eq!(
        (record.fact_as_text(Fact::FileName), record.fact_as_bytes(Fact::FileNameBytes)),
        (Some("执法.mp4"), Some(&gbk[..]))
    );
}

/// Where retention starts that T and the wall clocks see begin at [`START`]: no later tick credits time from before.
const RETAINED_FROM: UnixMillis = START.plus_ms(limits::CLOCK_GAP_MS_MAX);

/// G4: neither the device nor a person sets when retention starts.
#[test]
fn retention_starts_at_the_later_of_both_clocks_and_lasts_as_the_profile_says() {
    let mut cluster = Cluster::new();
    for (number, name, months) in [(1, "U1", Some(6)), (2, "U2", Some(12)), (3, "U3", None)] {
        cluster.apply_ok("station", Command::SealOriginal(small_original_seal(number, name)));
        let retention = cluster.item_row(number).retention;
        assert_eq!(retention.start, RETAINED_FROM);
        assert_eq!(retention.floor_until, months.map(|months| START.plus_months_rounded_up(months)), "{name}");
    }
    // 2026-03-01T09:30 and six months, rounded up to the next midnight in Beijing.
    assert_eq!(cluster.item_row(1).retention.floor_until, Some(parse_id("2026-09-02T00:00:00+08:00")));
    assert_eq!(cluster.last_record().rule, "G2");
    assert_eq!(cluster.last_record().fact_as_time(Fact::FloorUntil), None);
}

#[test]
fn a_proposers_bad_clock_moves_retention_by_minutes_and_never_back() {
    for (wall, start) in
        [(START.plus_ms(-9000 * DAY), RETAINED_FROM), (UnixMillis(i64::MAX), START.plus_ms(10 * 60_000))]
    {
        let mut cluster = Cluster::new();
        let context = strongroom_custody::CommandContext {
            actor: Actor::Client(crate::fixture::key_hash_of("station")),
            wall,
            next_seq: strongroom_types::RecordSeq(cluster.records.len() as u64),
            signed: None,
        };
        let seal = Command::SealOriginal(small_original_seal(1, "U1"));
        strongroom_custody::apply(&mut cluster.rows, &context, &seal).expect("reads").outcome.expect("seals");
        assert_eq!(cluster.item_row(1).retention.start, start);
    }
}

#[test]
fn a_station_writes_for_its_own_unit_only_unless_the_camera_is_registered() {
    let open = |number, unit| {
        let mut open = open_upload_command(number, unit);
        open.description.device = parse_id("D77");
        open
    };
    let mut cluster = Cluster::new();
    cluster.assert_refused("station-u2", Command::OpenUpload(open(1, "U1")), Reason::OutsideUnit);
    cluster.assert_refused(
        "station-u2",
        SealOriginal { open: open(1, "U1"), ..small_original_seal(1, "U1") }.into(),
        Reason::OutsideUnit,
    );
    cluster.apply_ok("station", Command::OpenUpload(open(1, "U1")));
    let resume = ResumeUpload { item: item_id(1), gateway: GATEWAY };
    cluster.assert_refused("station-u2", Command::ResumeUpload(resume), Reason::OutsideUnit);
    cluster.apply_as_node(Command::CommitProgress(last_progress_step(0, 1, 0))).expect("commits");
    cluster.assert_refused("station-u2", Command::Seal(seal_of(CHUNK)), Reason::OutsideUnit);
    cluster.apply_ok("station", Command::Seal(seal_of(CHUNK)));
    cluster.assert_refused("station-u2", Command::Seal(seal_of(CHUNK)), Reason::OutsideUnit);
    cluster.apply_ok("station-u2", Command::OpenUpload(open(2, "U2")));
}

#[test]
fn a_description_that_cannot_be_is_refused_at_both_doors() {
    let with = |change: &dyn Fn(&mut strongroom_custody::item::Description)| {
        let mut description = description("U1");
        change(&mut description);
        description
    };
    let long = "x".repeat(limits::TEXT_BYTES_MAX + 1);
    let many = (0..=limits::LABELS_MAX).map(|n| (n.to_string(), String::new())).collect();
    let label = |name: &str, text: &str| [(name.to_owned(), text.to_owned())].into();
    for (description, reason) in [
        (with(&|d| d.file_name.clone_from(&long)), Reason::InvalidArgument),
        (with(&|d| d.file_name_bytes = Some(long.clone().into_bytes().into())), Reason::InvalidArgument),
        (with(&|d| d.labels = std::collections::BTreeMap::clone(&many)), Reason::InvalidArgument),
        (with(&|d| d.labels = label("", "x")), Reason::InvalidArgument),
        (with(&|d| d.labels = label("a\nb", "x")), Reason::InvalidArgument),
        (with(&|d| d.labels = label("a", &long)), Reason::InvalidArgument),
        (with(&|d| d.unit = unit_id("U99")), Reason::NotFound),
    ] {
        let open = OpenUpload { description, ..open_upload_command(1, "U1") };
        let seal = SealOriginal { open: open.clone(), ..small_original_seal(1, "U1") };
        Cluster::new().assert_refused("station", Command::OpenUpload(open), reason);
        Cluster::new().assert_refused("station", Command::SealOriginal(seal), reason);
    }
}

#[test]
fn opening_and_resuming_are_on_the_ledger() {
    let mut cluster = cluster_with_open_upload();
    let record = cluster.last_record();
    assert_eq!((record.fact_as_text(Fact::Unit), record.fact_as_text(Fact::Device)), (Some("U1"), Some("D1")));
    resume_upload_as_station(&mut cluster, NodeId(3));
    let record = cluster.last_record();
    assert_eq!((record.fact_as_text(Fact::Node), record.fact_as_number(Fact::Count)), (Some("n3"), Some(1)));
}

#[test]
fn a_small_original_that_lacks_only_its_shards_leaves_no_record_of_a_refusal() {
    let (mut cluster, mut draft) = (Cluster::new(), small_original_seal(1, "U1"));
    draft.step.runs.clear();
    let records = cluster.records.len();
    let refusal = cluster.apply_as("station", draft.into()).expect_err("is not sealed");
    assert_eq!((refusal.reason, cluster.records.len()), (Reason::Overloaded, records));
}
