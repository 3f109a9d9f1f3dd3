//! Golden bytes: these encodings are on disks and are sent between nodes of different versions. Changing one needs a
//! new data version.

use super::*;
use crate::raft::log_id;

fn sample_membership() -> RaftMembership {
    let members = BTreeMap::from([1, 2, 3].map(|node| (node, PeerNode { address: format!("h{node}") })));
    RaftMembership::new(vec![BTreeSet::from([1, 2]), BTreeSet::from([2])], members).unwrap()
}

fn opaque(text: &str) -> Opaque {
    Opaque(Bytes::copy_from_slice(text.as_bytes()))
}

fn assert_golden_round_trip<T: Encode<()> + for<'b> Decode<'b, ()> + std::fmt::Debug>(value: &T, golden: &str) {
    let form = to_bytes(value);
    assert_eq!(hex(&form), golden.replace(' ', ""));
    let read = from_bytes::<T>("a test", &form).unwrap();
    assert_eq!(format!("{read:?}"), format!("{value:?}"));
    let longer = [form.as_slice(), &[0]].concat();
    assert!(from_bytes::<T>("a test", &longer).is_err(), "bytes after the form were taken");
    assert!(from_bytes::<T>("a test", &form[..form.len() - 1]).is_err(), "a cut form was taken");
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn unhex(text: &str) -> Vec<u8> {
    let digits = text.replace(' ', "");
    let byte = |at: usize| u8::from_str_radix(&digits[at..at + 2], 16).unwrap();
    (0..digits.len()).step_by(2).map(byte).collect()
}

#[test]
fn golden_bytes_of_log_ids_and_votes() {
    assert_golden_round_trip(&LogIdRow::from(log_id(4, 2, 300)), "83 04 02 19012c");
    assert_golden_round_trip(&VoteRow::from(Vote::new(4, 2)), "83 04 02 f4");
    assert_golden_round_trip(&VoteRow::from(Vote::new_committed(4, 2)), "83 04 02 f5");
}

/// Logs and guards on disk were written under this order.
#[test]
fn log_ids_and_votes_are_ordered_by_term_and_then_by_node() {
    assert!([log_id(1, 9, 9), log_id(2, 1, 8), log_id(2, 2, 6), log_id(2, 2, 7)].is_sorted_by(|a, b| a < b));
    let votes = [Vote::new_committed(1, 9), Vote::new(2, 1), Vote::new_committed(2, 1), Vote::new(2, 2)];
    assert!(votes.is_sorted_by(|a, b| a < b));
}

#[test]
fn golden_bytes_of_memberships() {
    let members = "83 82 01 626831 82 02 626832 82 03 626833";
    assert_golden_round_trip(&MembershipRow::from(&sample_membership()), &format!("82 82 82 01 02 81 02 {members}"));
    let stored = StoredMembership::new(Some(log_id(1, 2, 3)), sample_membership());
    assert_golden_round_trip(
        &StoredMembershipRow::from(&stored),
        &format!("82 83 01 02 03 82 82 82 01 02 81 02 {members}"),
    );
    assert_golden_round_trip(&StoredMembershipRow::from(&StoredMembership::default()), "82 f6 82 80 80");
}

#[test]
fn golden_bytes_of_entries() {
    let entry = |payload| Entry { log_id: log_id(1, 2, 3), payload };
    assert_golden_round_trip(&EntryRow::from(&entry(Payload::Blank)), "82 83 01 02 03 82 00 80");
    let batch = Payload::Normal(Batch::new(vec![opaque("a"), opaque("")]));
    assert_golden_round_trip(&EntryRow::from(&entry(batch)), "82 83 01 02 03 82 01 81 82 4161 40");
    let members = "83 82 01 626831 82 02 626832 82 03 626833";
    assert_golden_round_trip(
        &EntryRow::from(&entry(Payload::Membership(sample_membership()))),
        &format!("82 83 01 02 03 82 02 81 82 82 82 01 02 81 02 {members}"),
    );
}

#[test]
fn golden_bytes_of_what_the_state_knows_of_itself() {
    let applied = AppliedRow {
        last: Some(log_id(1, 2, 3).into()),
        membership: (&StoredMembership::default()).into(),
        sum: Some(vec![0xab; 2048].into()),
    };
    assert_golden_round_trip(&applied, &format!("84 83 01 02 03 82 f6 82 80 80 f6 590800 {}", "ab".repeat(2048)));
    let older = format!("83 83 01 02 03 82 f6 82 80 80 5840 {}", "ab".repeat(64));
    assert_eq!(from_bytes::<AppliedRow>("a test", &unhex(&older)), Ok(AppliedRow { sum: None, ..applied }));
}

#[test]
fn golden_bytes_of_raft_messages() {
    let append = AppendEntriesRequest::<TypeConfig> {
        vote: Vote::new_committed(4, 2),
        prev_log_id: None,
        entries: vec![Entry { log_id: log_id(4, 2, 0), payload: Payload::Blank }],
        leader_commit: Some(log_id(4, 2, 0)),
    };
    assert_golden_round_trip(&AppendRow::from(&append), "84 83 04 02 f5 f6 81 82 83 04 02 00 82 00 80 83 04 02 00");
    assert_golden_round_trip(&AppendAnswerRow::Success, "82 00 80");
    assert_golden_round_trip(&AppendAnswerRow::Conflict, "82 02 80");
    assert_golden_round_trip(&AppendAnswerRow::HigherVote(Vote::new(4, 2).into()), "82 03 81 83 04 02 f4");
    let ask = VoteRequest::new(Vote::new(4, 2), Some(log_id(1, 2, 3)));
    assert_golden_round_trip(&VoteAskRow::from(&ask), "82 83 04 02 f4 83 01 02 03");
    let answer = VoteResponse { vote: Vote::new(4, 2), vote_granted: true, last_log_id: None };
    assert_golden_round_trip(&VoteAnswerRow::from(answer), "82 83 04 02 f4 f5");
    let header =
        SnapshotHeaderRow { vote: Vote::new_committed(4, 2).into(), manifest: opaque("m"), proof: Some(opaque("p")) };
    assert_golden_round_trip(&header, "83 83 04 02 f5 416d 4170");
    assert_golden_round_trip(&SnapshotAnswerRow { vote: Vote::new(4, 2).into() }, "81 83 04 02 f4");
    assert_golden_round_trip(&OpaquesRow { items: vec![opaque("a"), opaque("bc")] }, "81 82 4161 426263");
}

#[test]
fn golden_bytes_of_a_snapshot_manifest() {
    let manifest = ManifestRow {
        snapshot_id: "s".to_owned(),
        last: Some(log_id(1, 2, 3).into()),
        membership: (&StoredMembership::default()).into(),
        files: vec![FileRow { name: "CURRENT".to_owned(), size_bytes: 16, blake3: [0xcd; 32] }],
        digest: Some([0xab; 32].into()),
    };
    let file = format!("83 6743555252454e54 10 5820 {}", "cd".repeat(32));
    assert_golden_round_trip(
        &manifest,
        &format!("86 6173 83 01 02 03 82 f6 82 80 80 f6 81 {file} 5820 {}", "ab".repeat(32)),
    );
    let older = format!("85 6173 83 01 02 03 82 f6 82 80 80 5840 {} 81 {file}", "ab".repeat(64));
    assert_eq!(from_bytes::<ManifestRow>("a test", &unhex(&older)), Ok(ManifestRow { digest: None, ..manifest }));
}

#[test]
fn a_sealed_file_shows_every_change() {
    let sealed = encode_with_checksum(b"SRTEST01", &7_u64);
    assert_eq!(hex(&sealed[..9]), "535254455354303107");
    assert_eq!(decode_with_checksum::<u64>("a test", b"SRTEST01", &sealed), Ok(7));
    assert!(decode_with_checksum::<u64>("a test", b"SRTEST02", &sealed).is_err());
    for position in 0..sealed.len() {
        let mut changed = sealed.clone();
        changed[position] ^= 1;
        assert!(decode_with_checksum::<u64>("a test", b"SRTEST01", &changed).is_err(), "byte {position}");
        assert!(decode_with_checksum::<u64>("a test", b"SRTEST01", &sealed[..position]).is_err(), "cut at {position}");
    }
}

#[test]
fn memberships_and_entries_come_back_as_they_were() {
    let stored = StoredMembership::new(Some(log_id(1, 2, 3)), sample_membership());
    assert_eq!(StoredMembership::from(StoredMembershipRow::from(&stored)), stored);
    let entry = Entry { log_id: log_id(1, 2, 3), payload: Payload::Normal(Batch::new(vec![opaque("x")])) };
    let read = Entry::from(EntryRow::from(&entry));
    assert_eq!(read.log_id, entry.log_id);
    assert!(matches!(read.payload, Payload::Normal(batch) if batch.commands == [opaque("x")]));
}
