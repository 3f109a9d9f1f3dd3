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
    fixture::{Cluster, item_id, small_original_seal},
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

fn propose_settings_command(name: &str, settings: Option<ArchiveSettings>) -> Command {
    Box::new(ProposeArchive { name: name.to_owned(), settings, reason: "容灾".to_owned() }).into()
}

pub(crate) fn propose_place_command(name: &str, place: &str) -> Command {
    propose_settings_command(name, Some(settings(place)))
}

pub(crate) fn note_archive_command(archive: RecordSeq, note: ArchiveEvent) -> Command {
    Box::new(NoteArchive { archive, note }).into()
}

/// A pack of these items, each with its first chunk and their number.
pub(crate) fn pack_event(pack: u64, runs: &[(u8, u64, u64)]) -> ArchiveEvent {
    let items = runs.iter().map(|(number, ..)| item_id(*number)).collect();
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

    pub(crate) fn first_archive(&self) -> ArchiveRow {
        self.archives().archives.remove(0)
    }

    pub(crate) fn propose_and_approve(&mut self, proposal: Command) {
        self.apply_ok("ops", proposal);
        let proposal = self.archives().proposals[0].seq;
        self.apply_ok("security", ApproveArchive { proposal }.into());
    }

    pub(crate) fn with_archive() -> Self {
        let mut cluster = Self::with_items();
        cluster.propose_and_approve(propose_place_command("offsite", "/mnt/nas"));
        cluster
    }

    fn report_event(&mut self, told: ArchiveEvent) {
        self.apply_as_node(note_archive_command(self.first_archive().id, told)).expect("a node may");
    }

    fn report_head(&mut self) {
        let (at, last_copy) = (self.machine_wall(), self.first_archive().counts.last_copy);
        self.report_event(ArchiveEvent::Head(Head {
            at,
            records: 1,
            last_copy,
            covers: at,
            locked_until: at.plus_ms(DAY_MS),
        }));
    }

    /// Archived, waiting and lost.
    fn archived_waiting_lost_counts(&self) -> [u64; 3] {
        let row = self.first_archive();
        [row.archived_count(), row.waiting_count(), row.counts.lost]
    }
}

#[test]
fn c3_two_people_decide_an_archive() {
    let mut cluster = Cluster::with_items();
    cluster.assert_refused("security", propose_place_command("offsite", "/mnt/nas"), Reason::RoleNotAllowed);
    cluster.add_person_with_legacy_roles("both", &[Role::Ops, Role::Security]);
    cluster.apply_ok("both", propose_place_command("offsite", "/mnt/nas"));
    let first = cluster.archives().proposals[0].seq;
    cluster.assert_refused("both", ApproveArchive { proposal: first }.into(), Reason::SamePerson);
    // What was looked at is not what would be approved.
    cluster.apply_ok("ops", propose_place_command("offsite", "/mnt/other"));
    cluster.assert_refused("security", ApproveArchive { proposal: first }.into(), Reason::NotFound);
    let second = cluster.archives().proposals[0].seq;
    cluster.apply_ok("security", WithdrawArchive { proposal: second }.into());
    assert_eq!(cluster.archives(), ArchiveRegister::default());

    cluster.propose_and_approve(propose_place_command("offsite", "/mnt/nas"));
    cluster.assert_refused("ops", propose_place_command("again", "/mnt/nas"), Reason::AlreadyExists);
    cluster.assert_refused("ops", propose_settings_command("unknown", None), Reason::NotFound);
    cluster.assert_refused(
        "ops",
        note_archive_command(cluster.first_archive().id, ArchiveEvent::MetadataDamaged),
        Reason::RoleNotAllowed,
    );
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
        cluster.assert_refused("ops", propose_settings_command("offsite", Some(wrong)), Reason::InvalidArgument);
    }
    cluster.assert_refused("ops", propose_place_command("Off Site", "/mnt/nas"), Reason::InvalidArgument);
    cluster.apply_ok("ops", propose_settings_command("offsite", Some(bucket("https://s3/bucket"))));
}

#[test]
fn g1_an_item_is_archived_only_with_its_chunks_and_a_later_head() {
    let mut cluster = Cluster::with_archive();
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(6, "U1")));
    cluster.report_head();
    assert_eq!(cluster.archived_waiting_lost_counts(), [0, 6, 0], "items from before and after the approval wait");
    // Chunks that item 3 does not have, and an item that does not exist.
    cluster.report_event(pack_event(1, &[(1, 0, 1), (2, 0, 1), (3, 0, 2), (4, 1, 1), (9, 0, 1)]));
    assert_eq!(cluster.archived_waiting_lost_counts(), [0, 6, 0]);
    cluster.report_head();
    assert_eq!(cluster.archived_waiting_lost_counts(), [2, 4, 0]);

    // A repeated note must not empty the pack, which would then be deleted. A slower node's pack is of no use.
    cluster.report_event(pack_event(1, &[(1, 0, 1), (2, 0, 1)]));
    cluster.report_event(pack_event(2, &[(1, 0, 1)]));
    cluster.report_event(ArchiveEvent::Deleted(vec![(1, 1), (1, 2)]));
    let packs = PACKS.scan(&cluster.rows, &(), None, 9).expect("reads");
    assert_eq!(packs.into_iter().map(|(_, pack)| pack.items).collect::<Vec<_>>(), [vec![item_id(1), item_id(2)]]);
}

#[test]
fn g1_damage_queues_an_item_again_and_what_is_left_stays_until_it_is_copied() {
    let mut cluster = Cluster::with_archive();
    cluster.report_event(pack_event(1, &[(1, 0, 1), (2, 0, 1)]));
    cluster.report_head();
    let first = |number| (item_id(number), ChunkRanges::from_iter([ChunkIndex(0)]));
    cluster.apply_as_node(NoteLoss { lost: vec![first(2), first(3)], readable: Vec::new() }.into()).expect("marks");
    assert_eq!(cluster.archived_waiting_lost_counts(), [2, 2, 1]);
    cluster.report_event(ArchiveEvent::Damaged((1, 1), vec![item_id(1), item_id(2), item_id(4)]));
    assert_eq!(
        (cluster.last_record().act, &cluster.last_record().items),
        (Act::ArchiveDamage, &vec![item_id(1), item_id(2)])
    );
    assert_eq!(cluster.archived_waiting_lost_counts(), [0, 3, 2]);
    let kept = |cluster: &Cluster| {
        PACKS.read(&cluster.rows, &(cluster.first_archive().id, (1, 1))).expect("reads").expect("a pack").items
    };
    assert_eq!(kept(&cluster), [item_id(1), item_id(2)]);
    cluster.report_event(pack_event(2, &[(1, 0, 1)]));
    assert_eq!(kept(&cluster), [item_id(2)]);
    cluster.apply_as_node(NoteLoss { lost: Vec::new(), readable: vec![first(2)] }.into()).expect("unmarks");
    assert_eq!(cluster.archived_waiting_lost_counts(), [0, 4, 1]);
}

#[test]
fn g1_a_read_back_counts_the_damage_that_another_node_found_meanwhile() {
    let mut cluster = Cluster::with_archive();
    cluster.report_event(pack_event(1, &[(1, 0, 1), (2, 0, 1)]));
    cluster.report_head();
    cluster.apply_ok("ops", Command::VerifyArchive(VerifyArchive { name: "offsite".to_owned() }));
    let begun = cluster.first_archive().verification.expect("it is open");
    for _ in 0..2 {
        cluster.report_event(ArchiveEvent::Damaged((1, 1), vec![item_id(1), item_id(2)]));
    }
    cluster.report_event(ArchiveEvent::Verified(ReadBack { finished_at: Some(cluster.machine_wall()), ..begun }));
    let archive = cluster.first_archive();
    assert_eq!(archive.verification.map(|ended| (ended.damaged, ended.finished_at.is_some())), Some((2, true)));
    assert!(archive.damaged_at.is_some());
}

/// A disposal of an archived item that only lacks its signatures.
fn cluster_with_executed_disposal() -> Cluster {
    let mut cluster = Cluster::with_archive();
    cluster.report_event(pack_event(1, &[(1, 0, 1)]));
    cluster.report_head();
    cluster.pass_months(7);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1]));
    cluster.pass_time_and_tick(limits::DISPOSAL_COOLING_MS + 1);
    for person in ["legal", "head"] {
        cluster.apply_ok(person, disposals::approve_disposal_command());
    }
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
    let (archive, batch) = (cluster.first_archive(), BatchId(1));
    assert_eq!(COPIES.read(&cluster.rows, &(archive.id, item_id(1))).expect("reads"), None);
    assert_eq!(PACKS.read(&cluster.rows, &(archive.id, (1, 1))).expect("reads").expect("it stays").items, []);
    for (keeper, _) in erasure::read_all_site_rows(&cluster.rows, batch).expect("reads") {
        for person in ["legal", "head"] {
            cluster.apply_ok(person, CloseLost::with_unknown_fate(keeper, "burnt".to_owned()).into());
        }
    }
    cluster
}

#[test]
fn c4_no_archive_is_called_clean_while_it_has_another_history_or_lacks_the_decision() {
    let mut cluster = cluster_with_executed_disposal();
    let sign = |cluster: &mut Cluster, person| {
        cluster.apply_ok(person, SignDisposal { batch: BatchId(1) }.into());
        [Fact::ArchivesErased, Fact::ArchivesHolding, Fact::ArchivesBehind]
            .map(|fact| cluster.last_record().fact_as_text(fact).is_some())
    };
    assert_eq!(sign(&mut cluster, "inspector"), [false, true, true]);
    let ArchiveRow { unsent, head, .. } = cluster.first_archive();
    let records = unsent[0].last.0 + 1;
    cluster.report_event(ArchiveEvent::Head(Head { records, ..head.expect("a head") }));
    assert_eq!(cluster.first_archive().unsent, []);
    cluster.report_event(ArchiveEvent::Erased(RecordSeq(records)));
    cluster.report_event(ArchiveEvent::Forks(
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
    cluster.apply_ok("legal", discard());
    cluster.assert_refused("legal", discard(), Reason::SamePerson);
    cluster.assert_refused("ops", propose_settings_command("offsite", None), Reason::WrongState);
    cluster.apply_ok("head", discard());
    assert_eq!(sign(&mut cluster, "unit-head"), [false, true, false], "it is given up, and not deleted yet");
}

#[test]
fn g1_the_only_copy_is_neither_removed_nor_written_off_unawares() {
    let mut cluster = Cluster::with_archive();
    cluster.report_event(pack_event(1, &[(1, 0, 1)]));
    cluster.apply_ok("ops", propose_settings_command("offsite", None));
    let lost = vec![(item_id(1), ChunkRanges::from_iter([ChunkIndex(0)]))];
    cluster.apply_as_node(NoteLoss { lost, readable: Vec::new() }.into()).expect("marks");
    let approval = ApproveArchive { proposal: cluster.archives().proposals[0].seq };
    cluster.assert_refused("security", approval.clone().into(), Reason::WrongState);
    // Its pack was not found once, as while a folder is being copied.
    let pack =
        COPIES.read(&cluster.rows, &(cluster.first_archive().id, item_id(1))).expect("reads").expect("a copy").extents
            [0]
        .pack;
    cluster.report_event(ArchiveEvent::Damaged(pack, vec![item_id(1)]));
    let write_off = |archived_too| WriteOff { items: vec![item_id(1)], reason: "火灾".to_owned(), archived_too }.into();
    for person in ["legal", "head"] {
        cluster.assert_refused(person, write_off(false), Reason::WrongState);
        cluster.apply_ok(person, write_off(true));
    }
    cluster.apply_ok("security", approval.into());
}

#[test]
fn a_drill_counts_by_its_own_time() {
    let mut cluster = Cluster::with_archive();
    cluster.pass_time_and_tick(1000);
    let (archive, now, report) =
        (cluster.first_archive().id, cluster.machine_wall(), strongroom_types::Sha256Digest::new([7; 32]));
    let drill = |ms, has_passed| RecordDrill { archive, at: now.plus_ms(ms), has_passed, checked: 1, report }.into();
    cluster.assert_refused("ops", drill(9 * DAY_MS, true), Reason::InvalidArgument);
    for (ms, has_passed) in [(-1, true), (0, false), (-2, true)] {
        cluster.apply_ok("ops", drill(ms, has_passed));
    }
    let drills = cluster.first_archive().drills;
    assert_eq!((drills.passed_at, drills.failed_at), (Some(now.plus_ms(-1)), Some(now)));
}

#[test]
fn c4_the_signatures_of_a_disposal_say_whether_each_archive_has_the_keys() {
    let mut cluster = cluster_with_executed_disposal();
    let (archive, batch) = (cluster.first_archive(), BatchId(1));
    let sign = |cluster: &mut Cluster, person| {
        cluster.apply_ok(person, SignDisposal { batch }.into());
        [Fact::ArchivesErased, Fact::ArchivesHolding]
            .map(|fact| cluster.last_record().fact_as_text(fact).map(str::to_owned))
    };
    let erasure = archive.erasures[0];
    cluster.report_event(ArchiveEvent::Erased(erasure.first));
    assert_eq!(sign(&mut cluster, "inspector"), [None, Some(format!("offsite ({})", erasure.until))]);
    cluster.report_event(ArchiveEvent::Erased(RecordSeq(erasure.first.0 + 1)));
    assert_eq!(cluster.last_record().fact_as_number(Fact::Order), Some(erasure.first.0));
    // A place that was left keeps its keys, whatever the archive does at the next.
    cluster.propose_and_approve(propose_place_command("offsite", "/mnt/next"));
    let left = cluster.archives().abandoned.into_keys().next();
    assert!(left.is_some());
    assert_eq!(sign(&mut cluster, "unit-head"), [Some("offsite".to_owned()), left]);
}

#[test]
fn a_removed_archive_leaves_no_rows() {
    let mut cluster = Cluster::with_archive();
    cluster.propose_and_approve(propose_settings_command("offsite", None));
    cluster.pass_time_and_tick(1000);
    let (left, place) = cluster.archives().abandoned.pop_first().expect("it holds keys");
    assert_eq!(place, "/mnt/nas");
    cluster.propose_and_approve(propose_settings_command(&left, None));
    assert_eq!(cluster.archives(), ArchiveRegister::default());
    assert!(COPIES.scan(&cluster.rows, &(), None, 1).expect("reads").is_empty());
    assert!(QUEUE.scan(&cluster.rows, &(), None, 1).expect("reads").is_empty());
}

#[test]
fn only_a_custodian_says_that_a_disc_was_made() {
    let mut cluster = Cluster::with_items();
    let (name, value) = (strongroom_profile::words::DISC.to_owned(), "光盘 1".to_owned());
    let label = Command::from(strongroom_custody::ingest::label::LabelItem { item: item_id(1), name, value });
    cluster.assert_refused("recorder", label.clone(), Reason::RoleNotAllowed);
    cluster.apply_ok("custodian", label);
}

#[test]
fn g1_a_shared_read_back_counts_each_stretch_once_and_ends_after_its_last_lane() {
    let mut cluster = Cluster::with_archive();
    cluster.report_event(ArchiveEvent::ReadBackDue);
    cluster.report_event(ArchiveEvent::Divided(3));
    cluster.apply_ok("ops", Command::VerifyArchive(VerifyArchive { name: "offsite".to_owned() }));
    for count in [0, LANES_MAX + 1] {
        cluster
            .apply_as_node(note_archive_command(cluster.first_archive().id, ArchiveEvent::Divided(count)))
            .expect_err("no such division");
    }
    [2, 5].into_iter().for_each(|count| cluster.report_event(ArchiveEvent::Divided(count)));
    let (seq, half) = (cluster.first_archive().verification.expect("it is open").seq, Some((1, 2)));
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
        cluster.report_event(ArchiveEvent::Read(stretch));
        let open = cluster.first_archive().verification.expect("it is open");
        cluster.report_event(ArchiveEvent::Verified(ReadBack { finished_at: Some(cluster.machine_wall()), ..open }));
        let now = cluster.first_archive().verification.expect("it stays");
        assert_eq!((now.bytes, now.unread, now.finished_at.is_some()), (bytes, bytes / 7, is_finished), "{stretch:?}");
    }
    assert_eq!(cluster.first_archive().lanes, []);
}
