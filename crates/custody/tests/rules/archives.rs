//! Off-site archives: who decides them, what counts as archived, and what a disposal says of them.

use strongroom_custody::{
    Command, Fact,
    archive::{
        ApproveArchive, ArchiveRegister, ArchiveRow, Head, ProposeArchive, ReadBack, VerifyArchive, WithdrawArchive,
        copies::{COPIES, PACKS, PackExtent, PackRow, QUEUE},
        drills::RecordDrill,
        forks::{DiscardHistory, OtherHistoryHead},
        lanes::{LANES_MAX, ReadBackLane, ReadPacks},
        notes::{ArchiveEvent, NoteArchive},
    },
    disposal::{
        SignDisposal,
        erasure::{self, CloseLost},
    },
    item::loss::ChunkRanges,
    loss::{NoteLoss, WriteOff},
};
use strongroom_profile::act::Act;
use strongroom_types::{ArchiveSettings, BatchId, ChunkIndex, Reason, RecordSeq, Role, UnixMillis, limits};

use crate::{
    disposals,
    fixture::{Cluster, item, small},
};

const DAY_MS: i64 = 24 * 3600 * 1000;

fn settings(place: &str) -> ArchiveSettings {
    ArchiveSettings {
        place: place.to_owned(),
        key_lock_ms: 14 * DAY_MS,
        every_ms: 300_000,
        ..ArchiveSettings::default()
    }
}

fn proposed(name: &str, settings: Option<ArchiveSettings>) -> Command {
    Box::new(ProposeArchive { name: name.to_owned(), settings, reason: "容灾".to_owned() }).into()
}

pub(crate) fn proposal(name: &str, place: &str) -> Command {
    proposed(name, Some(settings(place)))
}

pub(crate) fn note(archive: RecordSeq, note: ArchiveEvent) -> Command {
    Box::new(NoteArchive { archive, note }).into()
}

/// A pack of these items, each with its first chunk and their number.
pub(crate) fn packed(pack: u64, runs: &[(u8, u64, u64)]) -> ArchiveEvent {
    let items = runs.iter().map(|(number, ..)| item(*number)).collect();
    let extents = runs.iter().map(|&(_, first, chunks)| PackExtent { pack: (1, pack), offset_bytes: 0, first, chunks });
    ArchiveEvent::Packed(
        PackRow { id: (1, pack), version: "v".to_owned(), locked_until: UnixMillis(9), items },
        extents.collect(),
    )
}

impl Cluster {
    fn archives(&self) -> ArchiveRegister {
        ArchiveRegister::read(&self.rows).expect("reads")
    }

    pub(crate) fn archive(&self) -> ArchiveRow {
        self.archives().archives.remove(0)
    }

    pub(crate) fn decide_archive(&mut self, proposal: Command) {
        self.done("ops", proposal);
        let proposal = self.archives().proposals[0].seq;
        self.done("security", ApproveArchive { proposal }.into());
    }

    pub(crate) fn with_archive() -> Self {
        let mut cluster = Self::with_items();
        cluster.decide_archive(proposal("offsite", "/mnt/nas"));
        cluster
    }

    fn tell(&mut self, told: ArchiveEvent) {
        self.by_node(note(self.archive().id, told)).expect("a node may");
    }

    fn tell_head(&mut self) {
        let (at, last_copy) = (self.machine_wall(), self.archive().counts.last_copy);
        self.tell(ArchiveEvent::Head(Head { at, records: 1, last_copy, covers: at, locked_until: at.plus_ms(DAY_MS) }));
    }

    /// Archived, waiting and lost.
    fn counted(&self) -> [u64; 3] {
        let row = self.archive();
        [row.archived(), row.waiting(), row.counts.lost]
    }
}

#[test]
fn c3_two_people_decide_an_archive() {
    let mut cluster = Cluster::with_items();
    cluster.refused("security", proposal("offsite", "/mnt/nas"), Reason::RoleNotAllowed);
    cluster.had("both", &[Role::Ops, Role::Security]);
    cluster.done("both", proposal("offsite", "/mnt/nas"));
    let first = cluster.archives().proposals[0].seq;
    cluster.refused("both", ApproveArchive { proposal: first }.into(), Reason::SamePerson);
    // What was looked at is not what would be approved.
    cluster.done("ops", proposal("offsite", "/mnt/other"));
    cluster.refused("security", ApproveArchive { proposal: first }.into(), Reason::NotFound);
    let second = cluster.archives().proposals[0].seq;
    cluster.done("security", WithdrawArchive { proposal: second }.into());
    assert_eq!(cluster.archives(), ArchiveRegister::default());

    cluster.decide_archive(proposal("offsite", "/mnt/nas"));
    cluster.refused("ops", proposal("again", "/mnt/nas"), Reason::AlreadyExists);
    cluster.refused("ops", proposed("unknown", None), Reason::NotFound);
    cluster.refused("ops", note(cluster.archive().id, ArchiveEvent::MetadataDamaged), Reason::RoleNotAllowed);
}

#[test]
fn wrong_settings_are_refused() {
    let mut cluster = Cluster::new();
    let bucket =
        |place: &str| ArchiveSettings { credentials: "/etc/k".to_owned(), region: "r".to_owned(), ..settings(place) };
    for wrong in [
        settings("mnt/nas"),
        settings("/mnt/\u{1b}[31m"),
        settings("https://s3/bucket"),
        bucket("/mnt/nas"),
        bucket("https://key:secret@s3/bucket"),
        ArchiveSettings { every_ms: 7 * DAY_MS, ..settings("/mnt/nas") },
        ArchiveSettings { key_lock_ms: i64::MAX, ..settings("/mnt/nas") },
        ArchiveSettings { bucket_retention_ms: Some(30 * DAY_MS), ..settings("/mnt/nas") },
        ArchiveSettings { bucket_retention_ms: Some(DAY_MS), ..bucket("https://b.s3#city") },
        ArchiveSettings { bytes_per_second: 1, ..settings("/mnt/nas") },
    ] {
        cluster.refused("ops", proposed("offsite", Some(wrong)), Reason::InvalidArgument);
    }
    cluster.refused("ops", proposal("Off Site", "/mnt/nas"), Reason::InvalidArgument);
    cluster.done("ops", proposed("offsite", Some(bucket("https://s3/bucket"))));
}

#[test]
fn g1_an_item_is_archived_only_with_its_chunks_and_a_later_head() {
    let mut cluster = Cluster::with_archive();
    cluster.done("station", Command::SealOriginal(small(6, "U1")));
    cluster.tell_head();
    assert_eq!(cluster.counted(), [0, 6, 0], "items from before and after the approval wait");
    // Chunks that item 3 does not have, and an item that does not exist.
    cluster.tell(packed(1, &[(1, 0, 1), (2, 0, 1), (3, 0, 2), (4, 1, 1), (9, 0, 1)]));
    assert_eq!(cluster.counted(), [0, 6, 0]);
    cluster.tell_head();
    assert_eq!(cluster.counted(), [2, 4, 0]);

    // A repeated note must not empty the pack, which would then be deleted. A slower node's pack is of no use.
    cluster.tell(packed(1, &[(1, 0, 1), (2, 0, 1)]));
    cluster.tell(packed(2, &[(1, 0, 1)]));
    cluster.tell(ArchiveEvent::Deleted(vec![(1, 1), (1, 2)]));
    let packs = PACKS.scan(&cluster.rows, &(), None, 9).expect("reads");
    assert_eq!(packs.into_iter().map(|(_, pack)| pack.items).collect::<Vec<_>>(), [vec![item(1), item(2)]]);
}

#[test]
fn g1_damage_queues_an_item_again_and_what_is_left_stays_until_it_is_copied() {
    let mut cluster = Cluster::with_archive();
    cluster.tell(packed(1, &[(1, 0, 1), (2, 0, 1)]));
    cluster.tell_head();
    let first = |number| (item(number), ChunkRanges::from_iter([ChunkIndex(0)]));
    cluster.by_node(NoteLoss { lost: vec![first(2), first(3)], readable: Vec::new() }.into()).expect("marks");
    assert_eq!(cluster.counted(), [2, 2, 1]);
    cluster.tell(ArchiveEvent::Damaged((1, 1), vec![item(1), item(2), item(4)]));
    assert_eq!(
        (cluster.last_record().act, &cluster.last_record().items),
        (Act::ArchiveDamage, &vec![item(1), item(2)])
    );
    assert_eq!(cluster.counted(), [0, 3, 2]);
    let kept = |cluster: &Cluster| {
        PACKS.read(&cluster.rows, &(cluster.archive().id, (1, 1))).expect("reads").expect("a pack").items
    };
    assert_eq!(kept(&cluster), [item(1), item(2)]);
    cluster.tell(packed(2, &[(1, 0, 1)]));
    assert_eq!(kept(&cluster), [item(2)]);
    cluster.by_node(NoteLoss { lost: Vec::new(), readable: vec![first(2)] }.into()).expect("unmarks");
    assert_eq!(cluster.counted(), [0, 4, 1]);
}

#[test]
fn g1_a_read_back_counts_the_damage_that_another_node_found_meanwhile() {
    let mut cluster = Cluster::with_archive();
    cluster.tell(packed(1, &[(1, 0, 1), (2, 0, 1)]));
    cluster.tell_head();
    cluster.done("ops", Command::VerifyArchive(VerifyArchive { name: "offsite".to_owned() }));
    let begun = cluster.archive().verification.expect("it is open");
    for _ in 0..2 {
        cluster.tell(ArchiveEvent::Damaged((1, 1), vec![item(1), item(2)]));
    }
    cluster.tell(ArchiveEvent::Verified(ReadBack { finished_at: Some(cluster.machine_wall()), ..begun }));
    let archive = cluster.archive();
    assert_eq!(archive.verification.map(|ended| (ended.damaged, ended.finished_at.is_some())), Some((2, true)));
    assert!(archive.damaged_at.is_some());
}

/// A disposal of an archived item that only lacks its signatures.
fn executed() -> Cluster {
    let mut cluster = Cluster::with_archive();
    cluster.tell(packed(1, &[(1, 0, 1)]));
    cluster.tell_head();
    cluster.pass_months(7);
    cluster.done("archivist", disposals::propose(&[1]));
    cluster.pass(limits::DISPOSAL_COOLING_MS + 1);
    for person in ["legal", "head"] {
        cluster.done(person, disposals::approve());
    }
    cluster.done("custodian", disposals::execute());
    let (archive, batch) = (cluster.archive(), BatchId(1));
    assert_eq!(COPIES.read(&cluster.rows, &(archive.id, item(1))).expect("reads"), None);
    assert_eq!(PACKS.read(&cluster.rows, &(archive.id, (1, 1))).expect("reads").expect("it stays").items, []);
    for (keeper, _) in erasure::all_parts(&cluster.rows, batch).expect("reads") {
        for person in ["legal", "head"] {
            cluster.done(person, CloseLost::of(keeper, "burnt".to_owned()).into());
        }
    }
    cluster
}

#[test]
fn c4_no_archive_is_called_clean_while_it_has_another_history_or_lacks_the_decision() {
    let mut cluster = executed();
    let sign = |cluster: &mut Cluster, person| {
        cluster.done(person, SignDisposal { batch: BatchId(1) }.into());
        [Fact::ArchivesErased, Fact::ArchivesHolding, Fact::ArchivesBehind]
            .map(|fact| cluster.last_record().text(fact).is_some())
    };
    assert_eq!(sign(&mut cluster, "inspector"), [false, true, true]);
    let ArchiveRow { unsent, head, .. } = cluster.archive();
    let records = unsent[0].last.0 + 1;
    cluster.tell(ArchiveEvent::Head(Head { records, ..head.expect("a head") }));
    assert_eq!(cluster.archive().unsent, []);
    cluster.tell(ArchiveEvent::Erased(RecordSeq(records)));
    cluster.tell(ArchiveEvent::Forks(
        [("other".to_owned(), OtherHistoryHead { records: 9, at: UnixMillis(1), is_later: true })].into(),
    ));
    let discard = || {
        DiscardHistory {
            archive: "offsite".to_owned(),
            history: "other".to_owned(),
            records: 9,
            reason: "演练".to_owned(),
        }
        .into()
    };
    cluster.done("legal", discard());
    cluster.refused("legal", discard(), Reason::SamePerson);
    cluster.refused("ops", proposed("offsite", None), Reason::WrongState);
    cluster.done("head", discard());
    assert_eq!(sign(&mut cluster, "unit-head"), [false, true, false], "it is given up, and not deleted yet");
}

#[test]
fn g1_the_only_copy_is_neither_removed_nor_written_off_unawares() {
    let mut cluster = Cluster::with_archive();
    cluster.tell(packed(1, &[(1, 0, 1)]));
    cluster.done("ops", proposed("offsite", None));
    let lost = vec![(item(1), ChunkRanges::from_iter([ChunkIndex(0)]))];
    cluster.by_node(NoteLoss { lost, readable: Vec::new() }.into()).expect("marks");
    let approval = ApproveArchive { proposal: cluster.archives().proposals[0].seq };
    cluster.refused("security", approval.clone().into(), Reason::WrongState);
    // Its pack was not found once, as while a folder is being copied.
    let pack =
        COPIES.read(&cluster.rows, &(cluster.archive().id, item(1))).expect("reads").expect("a copy").extents[0].pack;
    cluster.tell(ArchiveEvent::Damaged(pack, vec![item(1)]));
    let write_off = |archived_too| WriteOff { items: vec![item(1)], reason: "火灾".to_owned(), archived_too }.into();
    for person in ["legal", "head"] {
        cluster.refused(person, write_off(false), Reason::WrongState);
        cluster.done(person, write_off(true));
    }
    cluster.done("security", approval.into());
}

#[test]
fn a_drill_counts_by_its_own_time() {
    let mut cluster = Cluster::with_archive();
    cluster.pass(1000);
    let (archive, now, report) =
        (cluster.archive().id, cluster.machine_wall(), strongroom_types::Sha256Digest::new([7; 32]));
    let drill = |ms, has_passed| RecordDrill { archive, at: now.plus_ms(ms), has_passed, checked: 1, report }.into();
    cluster.refused("ops", drill(9 * DAY_MS, true), Reason::InvalidArgument);
    for (ms, has_passed) in [(-1, true), (0, false), (-2, true)] {
        cluster.done("ops", drill(ms, has_passed));
    }
    let drills = cluster.archive().drills;
    assert_eq!((drills.passed_at, drills.failed_at), (Some(now.plus_ms(-1)), Some(now)));
}

#[test]
fn c4_the_signatures_of_a_disposal_say_whether_each_archive_has_the_keys() {
    let mut cluster = executed();
    let (archive, batch) = (cluster.archive(), BatchId(1));
    let sign = |cluster: &mut Cluster, person| {
        cluster.done(person, SignDisposal { batch }.into());
        [Fact::ArchivesErased, Fact::ArchivesHolding].map(|fact| cluster.last_record().text(fact).map(str::to_owned))
    };
    let erasure = archive.erasures[0];
    cluster.tell(ArchiveEvent::Erased(erasure.first));
    assert_eq!(sign(&mut cluster, "inspector"), [None, Some(format!("offsite ({})", erasure.until))]);
    cluster.tell(ArchiveEvent::Erased(RecordSeq(erasure.first.0 + 1)));
    assert_eq!(cluster.last_record().number(Fact::Order), Some(erasure.first.0));
    // A place that was left keeps its keys, whatever the archive does at the next.
    cluster.decide_archive(proposal("offsite", "/mnt/next"));
    let left = cluster.archives().abandoned.into_keys().next();
    assert!(left.is_some());
    assert_eq!(sign(&mut cluster, "unit-head"), [Some("offsite".to_owned()), left]);
}

#[test]
fn a_removed_archive_leaves_no_rows() {
    let mut cluster = Cluster::with_archive();
    cluster.decide_archive(proposed("offsite", None));
    cluster.pass(1000);
    let (left, place) = cluster.archives().abandoned.pop_first().expect("it holds keys");
    assert_eq!(place, "/mnt/nas");
    cluster.decide_archive(proposed(&left, None));
    assert_eq!(cluster.archives(), ArchiveRegister::default());
    assert!(COPIES.scan(&cluster.rows, &(), None, 1).expect("reads").is_empty());
    assert!(QUEUE.scan(&cluster.rows, &(), None, 1).expect("reads").is_empty());
}

#[test]
fn only_a_custodian_says_that_a_disc_was_made() {
    let mut cluster = Cluster::with_items();
    let (name, value) = (strongroom_profile::words::DISC.to_owned(), "光盘 1".to_owned());
    let label = Command::from(strongroom_custody::ingest::label::LabelItem { item: item(1), name, value });
    cluster.refused("recorder", label.clone(), Reason::RoleNotAllowed);
    cluster.done("custodian", label);
}

#[test]
fn g1_a_shared_read_back_counts_each_stretch_once_and_ends_after_its_last_lane() {
    let mut cluster = Cluster::with_archive();
    cluster.tell(ArchiveEvent::ReadBackDue);
    cluster.tell(ArchiveEvent::Divided(3));
    cluster.done("ops", Command::VerifyArchive(VerifyArchive { name: "offsite".to_owned() }));
    for count in [0, LANES_MAX + 1] {
        cluster.by_node(note(cluster.archive().id, ArchiveEvent::Divided(count))).expect_err("no such division");
    }
    [2, 5].into_iter().for_each(|count| cluster.tell(ArchiveEvent::Divided(count)));
    let (seq, half) = (cluster.archive().verification.expect("it is open").seq, Some((1, 2)));
    let first = ReadPacks {
        seq,
        is_routine: false,
        lane: 0,
        after: None,
        reached: ReadBackLane::After(half),
        bytes: 7,
        unread: 1,
    };
    for (stretch, bytes, is_finished) in [
        (ReadPacks { is_routine: true, ..first }, 0, false),
        (ReadPacks { lane: 2, ..first }, 0, false),
        (first, 7, false),
        (first, 7, false),
        (ReadPacks { after: half, reached: ReadBackLane::Done, ..first }, 14, false),
        (ReadPacks { lane: 1, reached: ReadBackLane::Done, ..first }, 21, true),
    ] {
        cluster.tell(ArchiveEvent::Read(stretch));
        let open = cluster.archive().verification.expect("it is open");
        cluster.tell(ArchiveEvent::Verified(ReadBack { finished_at: Some(cluster.machine_wall()), ..open }));
        let now = cluster.archive().verification.expect("it stays");
        assert_eq!((now.bytes, now.unread, now.finished_at.is_some()), (bytes, bytes / 7, is_finished), "{stretch:?}");
    }
    assert_eq!(cluster.archive().lanes, []);
}
