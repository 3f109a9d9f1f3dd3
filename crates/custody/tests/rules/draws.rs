//! Draws for spot checks (C7, R-000-27, R-003-6d, R-004-22): nobody can steer or quietly repeat one, and everybody
//! recomputes the same.

use std::{cell::Cell, ops::Bound};

use strongroom_custody::{
    Actor, Answer, Command, CommandContext, Fact,
    base::cluster::newest_first_key,
    inspection::draw::{
        self, CommitDraw, DRAW_COUNTED, DRAW_COUNTS, RecordDraw, RevealDraw, TARGETS, TargetInspection,
        count::{PopulationCountRow, PopulationWalk},
        row::{DrawRow, DrawState, InspectionRight, SeedSource, TargetedInspectionRow, VoterRow},
        sample,
    },
    item::{ITEMS, ITEMS_BY_UNIT, query::HoldQuery},
    keeping::{RestrictItem, RestrictionKind},
    request::session::{BeginSession, SessionRight},
};
use strongroom_profile::act::Act;
use strongroom_types::{
    DrawCommitment, DrawId, DrawRecordDigest, DrawSeed, DrawShare, ItemId, MediaType, NodeId, PopulationDigest, Reason,
    RecordSeq, Refusal, Role, limits,
    rows::{MemoryRows, RowError, Rows, StoredRow, TableId},
};

use crate::{
    fixture::{
        Cluster, DAY, HOUR, MINUTE, START, create_cluster_command, item_id, key_hash_of, parse_id, session_id,
        small_original_seal,
    },
    golden,
};

const VOTERS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const QIDONG: &str = include_str!("../../../../profiles/qidong-chengguan.toml");
const XIAMEN: &str = include_str!("../../../../profiles/xiamen-chengguan.toml");
const NEIQIU: &str = include_str!("../../../../profiles/neiqiu-weijian.toml");

/// Units Q, X and N under the regulations that speak of inspection; ten sealed items of Q (1 to 10), two of X (11, 12),
/// one of N (13).
pub(crate) fn three_agency_cluster() -> Cluster {
    cluster_with_profiles(&[QIDONG, XIAMEN, NEIQIU])
}

fn cluster_with_profiles(profiles: &[&str]) -> Cluster {
    let mut create = create_cluster_command();
    create.profiles.extend(profiles.iter().map(|toml| (*toml).to_owned()));
    for (unit, profile) in [("Q", "qidong-chengguan"), ("X", "xiamen-chengguan"), ("N", "neiqiu-weijian")] {
        let mut new = create.units[0].clone();
        (new.unit, new.profile) = (parse_id(unit), parse_id(profile));
        create.units.push(new);
    }
    let mut inspector = create.principals[0].clone();
    inspector.principal = parse_id("inspector-q");
    inspector.key = crate::fixture::key_hash_of("inspector-q");
    inspector.roles = vec![Role::Inspector];
    inspector.unit = Some(parse_id("Q"));
    create.principals.push(inspector);
    let mut cluster = Cluster::from(create);
    for (unit, numbers) in [("Q", 1..=10), ("X", 11..=12), ("N", 13..=13)] {
        for number in numbers {
            cluster.apply_ok("station", Command::SealOriginal(small_original_seal(number, unit)));
        }
    }
    cluster
}

fn query_for_unit(unit: &str) -> HoldQuery {
    HoldQuery {
        unit: Some(parse_id(unit)),
        from: Some(START.plus_ms(-DAY)),
        to: Some(START.plus_ms(DAY)),
        ..HoldQuery::default()
    }
}

fn record_draw_command(query: HoldQuery, ratio_percent: impl Into<Option<u32>>, reason: &str) -> Command {
    let (ratio_percent, reason) = (ratio_percent.into(), reason.to_owned());
    Command::RecordDraw(Box::new(RecordDraw { query, ratio_percent, reason, voters: VOTERS.to_vec(), count: None }))
}

/// Asks for a draw until its items are counted.
#[track_caller]
fn count_and_record_draw(cluster: &mut Cluster, name: &str, mut command: Command) -> DrawRow {
    loop {
        match cluster.apply_ok(name, command.clone()) {
            Answer::Counting(number) => command = with_count_to_continue(command, number),
            answer => return expect_draw_row(answer),
        }
    }
}

fn with_count_to_continue(command: Command, number: u64) -> Command {
    let Command::RecordDraw(draw) = command else { panic!("no draw but {command:?}") };
    Command::RecordDraw(Box::new(RecordDraw { count: Some(number), ..*draw }))
}

#[track_caller]
fn expect_draw_row(answer: Answer) -> DrawRow {
    match answer {
        Answer::Draw(row) => *row,
        other => panic!("no draw but {other:?}"),
    }
}

/// A draw of 30 % of the items of Q.
#[track_caller]
pub(crate) fn record_sample_draw(cluster: &mut Cluster) -> DrawRow {
    count_and_record_draw(cluster, "inspector", record_draw_command(query_for_unit("Q"), 30, ""))
}

/// What a voter draws, in a run of this number.
fn share(voter: NodeId, run: u8) -> DrawShare {
    let mut bytes = [run; 32];
    bytes[0] = u8::try_from(voter.0).expect("small");
    DrawShare::new(bytes)
}

fn commit_draw_command(row: &DrawRow, voter: NodeId, share: DrawShare) -> Command {
    Command::CommitDraw(Box::new(CommitDraw {
        draw: row.id,
        commitment: sample::commitment(row.digest, voter, share),
        signature: vec![7; 64].into(),
        vkey: format!("{voter}+key"),
    }))
}

fn reveal_draw_command(row: &DrawRow, share: DrawShare) -> Command {
    Command::RevealDraw(RevealDraw { draw: row.id, share })
}

#[track_caller]
fn apply_as_voter(cluster: &mut Cluster, voter: NodeId, command: Command) -> DrawRow {
    expect_draw_row(
        cluster
            .apply_and_assert_invariants(&Actor::Node(voter), &command)
            .unwrap_or_else(|refusal| panic!("{voter}: {refusal:?}")),
    )
}

#[track_caller]
fn assert_voter_refused(cluster: &mut Cluster, voter: NodeId, command: Command, reason: Reason) -> Refusal {
    let refusal = cluster.apply_and_assert_invariants(&Actor::Node(voter), &command).expect_err("refused");
    assert_eq!((refusal.reason, refusal.rule.as_str()), (reason, "C7"), "{refusal:?}");
    assert!(!refusal.remedy.is_empty(), "{refusal:?}");
    assert_eq!(cluster.last_record().stamp.node, Some(voter), "the refusal is a record in the voter's name");
    refusal
}

/// Every voter commits and reveals.
#[track_caller]
pub(crate) fn commit_and_reveal_all(cluster: &mut Cluster, row: &DrawRow, run: u8) -> DrawRow {
    for voter in VOTERS {
        apply_as_voter(cluster, voter, commit_draw_command(row, voter, share(voter, run)));
    }
    VOTERS
        .map(|voter| apply_as_voter(cluster, voter, reveal_draw_command(row, share(voter, run))))
        .into_iter()
        .next_back()
        .expect("three")
}

fn reread_draw(cluster: &Cluster, row: &DrawRow) -> DrawRow {
    draw::read(&cluster.rows, row.id).expect("is there")
}

fn standing_view_command(number: u8) -> Command {
    let under = SessionRight::StandingView(item_id(number), "抽查".to_owned());
    Command::BeginSession(BeginSession { session: session_id(number), under, registered: Default::default() })
}

#[test]
fn r_000_27_a_draw_is_recorded_before_its_seed_and_everybody_recomputes_the_same_sample() {
    let mut cluster = three_agency_cluster();
    let row = record_sample_draw(&mut cluster);
    assert!(matches!(row.state, DrawState::Committing(_)));
    assert_eq!((row.items, row.sample, row.ratio_percent), (10, 3, 30));
    assert_eq!((row.rule.as_str(), row.role, row.repeats), ("R-000-27", Role::Inspector, None));
    let record = cluster.last_record().clone();
    assert_eq!((record.act, record.rule.as_str()), (Act::DrawRecord, "R-000-27"));
    assert_eq!((record.fact_as_number(Fact::Count), record.fact_as_number(Fact::RatioPercent)), (Some(10), Some(30)));
    assert_eq!(record.fact_as_text(Fact::Voters), Some("n1 n2 n3"));

    let row = commit_and_reveal_all(&mut cluster, &row, 1);
    let DrawState::Completed(seed, seq) = row.state else { panic!("{:?}", row.state) };
    // From the records alone: what was selected from, what was revealed, and nothing else.
    let digest = sample::draw_record_digest(&record.to_bytes());
    let items: Vec<ItemId> = (1..=10).map(item_id).collect();
    let population = sample::population_digest(&items);
    assert_eq!(record.fact_as_bytes(Fact::Population), Some(population.as_bytes().as_slice()));
    let revealed = cluster.records.iter().filter(|record| record.act == Act::DrawReveal);
    let shares: Vec<_> = revealed
        .map(|record| {
            let node: NodeId = record.fact_as_text(Fact::Node).expect("a node").parse().expect("a node");
            (node, DrawShare::try_from(record.fact_as_bytes(Fact::Share).expect("a share")).expect("32 bytes"))
        })
        .collect();
    assert_eq!(sample::combine_seed(digest, &shares), seed);
    let selected = sample::select(seed, &items, 3);
    let end = &cluster.records[usize::try_from(seq.0).expect("few")];
    assert_eq!((end.act, end.fact_as_text(Fact::State), &end.items), (Act::DrawAdvance, Some("completed"), &selected));
    assert_eq!(end.fact_as_bytes(Fact::Seed), Some(seed.as_bytes().as_slice()));
    assert_eq!(draw::drawn_items(&cluster.rows, &row).expect("reads"), selected);
    assert_eq!(draw::read_population(&cluster.rows, row.id).expect("reads"), items);
    assert_eq!(row.record_seqs().len(), 1 + 3 + 1 + 3 + 1, "{:?}", row.record_seqs());
}

#[test]
fn r_000_27_whoever_drew_it_may_view_what_was_drawn_and_nothing_else() {
    let mut cluster = three_agency_cluster();
    let row = record_sample_draw(&mut cluster);
    cluster.assert_refused("inspector", standing_view_command(1), Reason::ApprovalMissing);
    let row = commit_and_reveal_all(&mut cluster, &row, 1);
    let sample = draw::drawn_items(&cluster.rows, &row).expect("reads");
    for number in 1..=10 {
        // It is not another inspector's draw.
        cluster.assert_refused("inspector-q", standing_view_command(number), Reason::ApprovalMissing);
        if sample.contains(&item_id(number)) {
            cluster.apply_ok("inspector", standing_view_command(number));
            assert_eq!(cluster.last_record().rule, "R-000-27");
        } else {
            assert_eq!(
                cluster.assert_refused("inspector", standing_view_command(number), Reason::ApprovalMissing).rule,
                "R-000-27"
            );
        }
    }
}

/// 「局执法协调科会同局办公室、法制科……进行抽查」
#[test]
fn r_000_27_offices_that_inspect_together_see_what_one_of_them_drew() {
    let mut cluster = three_agency_cluster();
    let row = record_sample_draw(&mut cluster);
    let row = commit_and_reveal_all(&mut cluster, &row, 1);
    let sample = draw::drawn_items(&cluster.rows, &row).expect("reads");
    for number in 1..=10 {
        if sample.contains(&item_id(number)) {
            cluster.apply_ok("legal", standing_view_command(number));
            assert_eq!(cluster.last_record().rule, "R-000-27");
        } else {
            cluster.assert_refused("legal", standing_view_command(number), Reason::ApprovalMissing);
        }
    }
    // In Xiamen one office inspects, and the legal one has only what is handed to it.
    let row = count_and_record_draw(&mut cluster, "inspector", record_draw_command(query_for_unit("X"), 100, ""));
    commit_and_reveal_all(&mut cluster, &row, 2);
    cluster.apply_ok("inspector", standing_view_command(11));
    cluster.assert_refused("legal", standing_view_command(12), Reason::ApprovalMissing);
}

#[test]
fn r_000_27_samples_are_drawn_of_recordings_and_of_no_papers() {
    let mut cluster = three_agency_cluster();
    for (number, sender, device) in [(21, "station", "D1"), (22, "custodian", "desk")] {
        let mut paper = small_original_seal(number, "Q");
        paper.open.description.device = parse_id(device);
        paper.open.description.media_type = Some(MediaType::Document);
        cluster.apply_ok(sender, Command::SealOriginal(paper));
    }
    let mut photo = small_original_seal(23, "Q");
    photo.open.description.media_type = Some(MediaType::Photo);
    cluster.apply_ok("station", Command::SealOriginal(photo));
    let row = record_sample_draw(&mut cluster);
    let population = draw::read_population(&cluster.rows, row.id).expect("reads");
    assert_eq!(population, (1..=10).chain([23]).map(item_id).collect::<Vec<_>>());
}

#[test]
fn c7_the_items_are_those_of_the_moment_in_which_the_draw_was_recorded() {
    let mut cluster = three_agency_cluster();
    // Whoever could take an item out by restricting it could steer.
    let restrict = RestrictItem { item: item_id(4), kind: Some(RestrictionKind::NonDuty), reason: "x".to_owned() };
    cluster.apply_ok("custodian", Command::RestrictItem(restrict));
    let mut unregistered = small_original_seal(14, "Q");
    unregistered.open.description.device = parse_id("D-unknown");
    cluster.apply_ok("station", Command::SealOriginal(unregistered));
    let row = record_sample_draw(&mut cluster);
    assert_eq!(row.items, 11, "restricted items and those in quarantine are drawn like others");
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(20, "Q")));
    let row = commit_and_reveal_all(&mut cluster, &row, 1);
    assert_eq!(draw::read_population(&cluster.rows, row.id).expect("reads").len(), 11, "what came later is not in it");
}

#[test]
fn c7_the_same_query_twice_gives_another_sample_and_is_called_a_repetition() {
    let mut cluster = three_agency_cluster();
    let first = record_sample_draw(&mut cluster);
    let again = record_draw_command(query_for_unit("Q"), 30, "");
    let refusal = cluster.assert_refused("inspector", again.clone(), Reason::WrongState);
    assert!(
        refusal.message.render_english().contains("DRAW-1")
            && refusal.remedy.render_english().contains("draw show DRAW-1"),
        "{refusal:?}"
    );
    let first = commit_and_reveal_all(&mut cluster, &first, 1);

    let refusal = cluster.assert_refused("inspector", again, Reason::FieldMissing);
    assert_eq!(refusal.rule, "C7");
    assert!(refusal.message.render_english().contains("DRAW-1 (completed)"), "{refusal:?}");
    let second =
        count_and_record_draw(&mut cluster, "inspector", record_draw_command(query_for_unit("Q"), 30, "第二轮"));
    assert_eq!(second.repeats, Some(first.id));
    let record = cluster.last_record();
    assert_eq!(
        (record.fact_as_text(Fact::Repeats), record.fact_as_text(Fact::Before)),
        (Some("DRAW-1"), Some("completed"))
    );
    // Even if every voter showed the same shares again, the seed would be of another record.
    let second = commit_and_reveal_all(&mut cluster, &second, 1);
    assert_eq!(first.population, second.population);
    let sample = |row: &DrawRow| draw::drawn_items(&cluster.rows, row).expect("reads");
    assert_ne!(sample(&first), sample(&second));

    // Other words for the same items, by somebody else, are a repetition too.
    let other_words = HoldQuery { device: Some(parse_id("D1")), ..query_for_unit("Q") };
    cluster.assert_refused("legal", record_draw_command(other_words.clone(), 30, ""), Reason::FieldMissing);
    let third = count_and_record_draw(&mut cluster, "legal", record_draw_command(other_words, 50, "法制科复查"));
    assert_eq!((third.repeats, third.role), (Some(second.id), Role::Legal));
}

#[test]
fn c7_nothing_is_revealed_before_commitments_stand() {
    let mut cluster = three_agency_cluster();
    let row = record_sample_draw(&mut cluster);
    let [one, two, three] = VOTERS;
    apply_as_voter(&mut cluster, one, commit_draw_command(&row, one, share(one, 1)));
    apply_as_voter(&mut cluster, two, commit_draw_command(&row, two, share(two, 1)));
    let refusal = assert_voter_refused(&mut cluster, one, reveal_draw_command(&row, share(one, 1)), Reason::WrongState);
    assert!(refusal.message.render_english().contains("not every voter has committed yet"), "{refusal:?}");
    let closed = apply_as_voter(&mut cluster, three, commit_draw_command(&row, three, share(three, 1)));
    assert_eq!(closed.state.commitments_closed_seq(), Some(RecordSeq(cluster.records.len() as u64 - 1)));
    assert_eq!(cluster.last_record().fact_as_text(Fact::State), Some("revealing"));
    apply_as_voter(&mut cluster, one, reveal_draw_command(&row, share(one, 1)));
}

#[test]
fn c7_a_voter_commits_once() {
    let mut cluster = three_agency_cluster();
    let row = record_sample_draw(&mut cluster);
    let voter = VOTERS[0];
    apply_as_voter(&mut cluster, voter, commit_draw_command(&row, voter, share(voter, 1)));
    let records = cluster.records.len();
    let again = apply_as_voter(&mut cluster, voter, commit_draw_command(&row, voter, share(voter, 1)));
    assert_eq!((again.voters().len(), cluster.records.len()), (3, records), "said again, it is no event");
    let refusal = assert_voter_refused(
        &mut cluster,
        voter,
        commit_draw_command(&row, voter, share(voter, 2)),
        Reason::AlreadyExists,
    );
    assert!(refusal.message.render_english().contains("n1"), "{refusal:?}");
    assert_eq!(reread_draw(&cluster, &row), again);
}

#[test]
fn c7_a_voter_that_reveals_something_else_is_refused_in_its_own_name() {
    let mut cluster = three_agency_cluster();
    let row = record_sample_draw(&mut cluster);
    for voter in VOTERS {
        apply_as_voter(&mut cluster, voter, commit_draw_command(&row, voter, share(voter, 1)));
    }
    let [one, two, _] = VOTERS;
    let refusal =
        assert_voter_refused(&mut cluster, one, reveal_draw_command(&row, share(one, 2)), Reason::DigestMismatch);
    assert!(refusal.message.render_english().contains("n1"), "{refusal:?}");
    // A share that another voter committed to is not its own.
    assert_voter_refused(&mut cluster, one, reveal_draw_command(&row, share(two, 1)), Reason::DigestMismatch);
    apply_as_voter(&mut cluster, one, reveal_draw_command(&row, share(one, 1)));
    let records = cluster.records.len();
    apply_as_voter(&mut cluster, one, reveal_draw_command(&row, share(one, 1)));
    assert_eq!(cluster.records.len(), records, "said again, it is no event");
    let late =
        assert_voter_refused(&mut cluster, two, commit_draw_command(&row, two, share(two, 2)), Reason::AlreadyExists);
    assert!(late.message.render_english().contains("n2"), "{late:?}");
}

#[test]
fn c7_only_the_voters_of_its_record_take_part() {
    let mut cluster = three_agency_cluster();
    let row = record_sample_draw(&mut cluster);
    let stranger = NodeId(4);
    let refusal = assert_voter_refused(
        &mut cluster,
        stranger,
        commit_draw_command(&row, stranger, share(stranger, 1)),
        Reason::RoleNotAllowed,
    );
    assert!(refusal.remedy.render_english().contains("n1 n2 n3"), "{refusal:?}");
    assert_voter_refused(&mut cluster, stranger, reveal_draw_command(&row, share(stranger, 1)), Reason::RoleNotAllowed);
    // And people never do, whoever they are.
    for name in ["inspector", "head", "ops", "security"] {
        cluster.assert_refused(name, commit_draw_command(&row, VOTERS[0], share(VOTERS[0], 1)), Reason::RoleNotAllowed);
        cluster.assert_refused(name, reveal_draw_command(&row, share(VOTERS[0], 1)), Reason::RoleNotAllowed);
    }
}

#[test]
fn c7_a_voter_that_does_not_reveal_is_named_and_the_draw_is_void_and_its_repetition_says_so() {
    let mut cluster = three_agency_cluster();
    let row = record_sample_draw(&mut cluster);
    for voter in VOTERS {
        apply_as_voter(&mut cluster, voter, commit_draw_command(&row, voter, share(voter, 1)));
    }
    let [one, two, three] = VOTERS;
    apply_as_voter(&mut cluster, one, reveal_draw_command(&row, share(one, 1)));
    apply_as_voter(&mut cluster, three, reveal_draw_command(&row, share(three, 1)));
    assert_eq!(reread_draw(&cluster, &row).awaited_voters(), [two]);
    cluster.pass_time_and_tick(limits::DRAW_REVEAL_MS);
    assert!(matches!(reread_draw(&cluster, &row).state, DrawState::Overdue(..)));
    let told = cluster.records.iter().rfind(|record| record.act == Act::DrawAdvance).expect("a record");
    assert_eq!((told.fact_as_text(Fact::State), told.fact_as_text(Fact::Missing)), (Some("overdue"), Some("n2")));

    // It can still come back within a day.
    let mut mended = cluster.clone();
    let completed = apply_as_voter(&mut mended, two, reveal_draw_command(&row, share(two, 1)));
    assert!(matches!(completed.state, DrawState::Completed(..)));

    cluster.pass_time_and_tick(limits::DRAW_OVERDUE_MS - MINUTE);
    assert!(reread_draw(&cluster, &row).state.is_open());
    cluster.pass_time_and_tick(MINUTE);
    let void = reread_draw(&cluster, &row);
    assert!(matches!(&void.state, DrawState::Void(missing, _) if *missing == [two]), "{:?}", void.state);
    let told = cluster.records.iter().rfind(|record| record.act == Act::DrawAdvance).expect("a record");
    assert_eq!((told.fact_as_text(Fact::State), told.fact_as_text(Fact::Missing)), (Some("void"), Some("n2")));
    assert!(draw::drawn_items(&cluster.rows, &void).expect("reads").is_empty());
    assert_voter_refused(&mut cluster, two, reveal_draw_command(&row, share(two, 1)), Reason::WrongState);
    assert!(draw::list_open(&cluster.rows).expect("reads").is_empty());
    for number in 1..=10 {
        cluster.assert_refused("inspector", standing_view_command(number), Reason::ApprovalMissing);
    }

    cluster.assert_refused("inspector", record_draw_command(query_for_unit("Q"), 30, ""), Reason::FieldMissing);
    let again =
        count_and_record_draw(&mut cluster, "inspector", record_draw_command(query_for_unit("Q"), 30, "n2 未公开份额"));
    assert_eq!(again.repeats, Some(row.id));
    assert_eq!(cluster.last_record().fact_as_text(Fact::Before), Some("void"));
}

#[test]
fn c7_a_majority_is_enough_when_the_time_to_commit_is_over_and_less_is_not() {
    let [one, two, three] = VOTERS;
    let mut cluster = three_agency_cluster();
    let row = record_sample_draw(&mut cluster);
    apply_as_voter(&mut cluster, one, commit_draw_command(&row, one, share(one, 1)));
    let mut few = cluster.clone();
    apply_as_voter(&mut cluster, two, commit_draw_command(&row, two, share(two, 1)));
    cluster.pass_time_and_tick(limits::DRAW_COMMIT_MS - MINUTE);
    assert!(matches!(reread_draw(&cluster, &row).state, DrawState::Committing(_)));
    cluster.pass_time_and_tick(MINUTE);
    assert!(reread_draw(&cluster, &row).state.commitments_closed_seq().is_some());
    let told = cluster.records.iter().rfind(|record| record.act == Act::DrawAdvance).expect("a record");
    assert_eq!((told.fact_as_text(Fact::State), told.fact_as_text(Fact::Missing)), (Some("revealing"), Some("n3")));
    // Too late, and what it never committed to it cannot reveal.
    assert_voter_refused(&mut cluster, three, commit_draw_command(&row, three, share(three, 1)), Reason::WrongState);
    assert_voter_refused(&mut cluster, three, reveal_draw_command(&row, share(three, 1)), Reason::WrongState);
    apply_as_voter(&mut cluster, two, reveal_draw_command(&row, share(two, 1)));
    let row = apply_as_voter(&mut cluster, one, reveal_draw_command(&row, share(one, 1)));
    let DrawState::Completed(seed, _) = row.state else { panic!("{:?}", row.state) };
    assert_eq!(
        seed,
        sample::combine_seed(row.digest, &[(one, share(one, 1)), (two, share(two, 1))]),
        "by voter, not by time"
    );

    few.pass_time_and_tick(limits::DRAW_COMMIT_MS);
    let void = reread_draw(&few, &row);
    assert!(matches!(&void.state, DrawState::Void(missing, _) if *missing == [two, three]), "{:?}", void.state);
}

#[test]
fn r_003_6d_who_draws_and_how_much_is_as_the_profile_says() {
    let mut cluster = three_agency_cluster();
    let refusal =
        cluster.assert_refused("legal", record_draw_command(query_for_unit("X"), 50, ""), Reason::RoleNotAllowed);
    assert_eq!(refusal.rule, "R-003-6d");
    assert!(
        refusal.article.contains("督察部门") && refusal.remedy.render_english().contains("inspector"),
        "{refusal:?}"
    );
    let refusal =
        cluster.assert_refused("inspector", record_draw_command(query_for_unit("X"), None, ""), Reason::FieldMissing);
    assert_eq!(refusal.rule, "R-003-6d");
    assert!(refusal.remedy.render_english().contains("--ratio"), "{refusal:?}");
    for ratio in [0, 101] {
        cluster.assert_refused(
            "inspector",
            record_draw_command(query_for_unit("X"), ratio, ""),
            Reason::InvalidArgument,
        );
    }
    let row = count_and_record_draw(&mut cluster, "inspector", record_draw_command(query_for_unit("X"), 1, ""));
    assert_eq!((row.items, row.sample), (2, 1), "at least one is drawn");

    let said = XIAMEN.replace("by = [\"inspector\"]\nheads", "by = [\"inspector\"]\nratio-percent = 60\nheads");
    assert_ne!(said, XIAMEN);
    let mut cluster = cluster_with_profiles(&[QIDONG, &said, NEIQIU]);
    let refusal =
        cluster.assert_refused("inspector", record_draw_command(query_for_unit("X"), 10, ""), Reason::InvalidArgument);
    assert_eq!(refusal.rule, "R-003-6d");
    assert!(refusal.message.render_english().contains("60 %, not 10 %"), "{refusal:?}");
    let row = count_and_record_draw(&mut cluster, "inspector", record_draw_command(query_for_unit("X"), None, ""));
    assert_eq!((row.ratio_percent, row.sample), (60, 2));
}

#[test]
fn r_004_22_the_legal_office_draws_where_the_text_names_it_and_nobody_where_no_text_does() {
    let mut cluster = three_agency_cluster();
    let refusal =
        cluster.assert_refused("inspector", record_draw_command(query_for_unit("N"), 100, ""), Reason::RoleNotAllowed);
    assert_eq!(refusal.rule, "R-004-22");
    let row = count_and_record_draw(&mut cluster, "legal", record_draw_command(query_for_unit("N"), 100, ""));
    assert_eq!((row.rule.as_str(), row.role, row.sample), ("R-004-22", Role::Legal, 1));
    // The profile `strict` says nothing of inspection.
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(30, "U2")));
    let refusal =
        cluster.assert_refused("inspector", record_draw_command(query_for_unit("U2"), 10, ""), Reason::ActUnspecified);
    assert!(refusal.remedy.render_english().contains("[inspection]"), "{refusal:?}");
}

#[test]
fn c7_a_draw_names_its_period_and_follows_one_regulation() {
    let mut cluster = three_agency_cluster();
    let open_end = HoldQuery { to: None, ..query_for_unit("Q") };
    assert_eq!(
        cluster.assert_refused("inspector", record_draw_command(open_end, 10, ""), Reason::FieldMissing).rule,
        "C7"
    );
    cluster.assert_refused("inspector", record_draw_command(HoldQuery::default(), 10, ""), Reason::InvalidArgument);
    let agency = HoldQuery { unit: None, ..query_for_unit("Q") };
    let refusal =
        cluster.assert_refused("inspector", record_draw_command(agency.clone(), 10, ""), Reason::InvalidArgument);
    assert!(refusal.remedy.render_english().contains("--unit"), "{refusal:?}");
    // Rights are scoped by unit.
    cluster.assert_refused("inspector-q", record_draw_command(agency, 10, ""), Reason::OutsideUnit);
    cluster.assert_refused("inspector-q", record_draw_command(query_for_unit("X"), 10, ""), Reason::OutsideUnit);
    count_and_record_draw(&mut cluster, "inspector-q", record_draw_command(query_for_unit("Q"), 10, ""));
    let before =
        HoldQuery { from: Some(START.plus_ms(-9 * DAY)), to: Some(START.plus_ms(-8 * DAY)), ..query_for_unit("Q") };
    cluster.assert_refused("inspector", record_draw_command(before, 10, ""), Reason::NotFound);
    let nowhere = HoldQuery { unit: Some(parse_id("U99")), ..query_for_unit("Q") };
    cluster.assert_refused("inspector", record_draw_command(nowhere, 10, ""), Reason::NotFound);
}

#[test]
fn c7_what_was_sealed_before_the_period_is_not_of_it_whatever_its_device_says() {
    let mut cluster = three_agency_cluster();
    cluster.pass_time_and_tick(40 * DAY);
    let mut late = small_original_seal(20, "Q");
    late.open.description.recorded_start = cluster.wall.plus_ms(-30 * DAY);
    late.open.description.recorded_end = cluster.wall.plus_ms(-30 * DAY + HOUR);
    cluster.apply_ok("station", Command::SealOriginal(late));
    let mut future = small_original_seal(21, "Q");
    future.open.description.recorded_start = cluster.wall.plus_ms(90 * DAY);
    future.open.description.recorded_end = cluster.wall.plus_ms(91 * DAY);
    cluster.apply_ok("station", Command::SealOriginal(future));
    // Two seals may be out of order by minutes, so the look goes on a little further; what it finds there is no more of it.
    let just_after = HoldQuery {
        from: Some(cluster.wall.plus_ms(MINUTE)),
        to: Some(START.plus_ms(160 * DAY)),
        ..query_for_unit("Q")
    };
    cluster.assert_refused("inspector", record_draw_command(just_after, 10, ""), Reason::NotFound);
    cluster.pass_time_and_tick(40 * DAY);
    let mut prompt = small_original_seal(22, "Q");
    prompt.open.description.recorded_start = cluster.wall.plus_ms(-2 * HOUR);
    prompt.open.description.recorded_end = cluster.wall.plus_ms(-HOUR);
    cluster.apply_ok("station", Command::SealOriginal(prompt));
    let period = |from: i64, to: i64| HoldQuery {
        from: Some(START.plus_ms(from * DAY)),
        to: Some(START.plus_ms(to * DAY)),
        ..query_for_unit("Q")
    };
    let items = |cluster: &mut Cluster, query| {
        let row = count_and_record_draw(cluster, "inspector", record_draw_command(query, 10, ""));
        draw::read_population(&cluster.rows, row.id).expect("reads")
    };
    // Recorded in the period and sealed after it: it is of it. An item of a device of 2026-09 that was sealed before, not.
    assert_eq!(items(&mut cluster, period(5, 30)), [item_id(20)]);
    assert_eq!(items(&mut cluster, period(60, 160)), [item_id(22)]);
}

#[test]
fn c7_a_draw_that_is_too_large_is_told_how_to_be_smaller() {
    let mut cluster = three_agency_cluster();
    add_sealed_item_rows(&mut cluster, limits::DRAW_SAMPLE_MAX);
    let refusal =
        cluster.assert_refused("inspector", record_draw_command(query_for_unit("Q"), 100, ""), Reason::InvalidArgument);
    assert_eq!(refusal.rule, "C7");
    assert!(
        refusal.message.render_english().contains("1010") && refusal.remedy.render_english().contains("--from"),
        "{refusal:?}"
    );
    let row = count_and_record_draw(&mut cluster, "inspector", record_draw_command(query_for_unit("Q"), 50, ""));
    assert_eq!((row.items, row.sample), (1010, 505));
    assert_eq!(draw::read_population(&cluster.rows, row.id).expect("reads").len(), 1010);
}

/// Rows that tell how many of them were read.
struct Counted<'a> {
    rows: &'a mut MemoryRows,
    reads: Cell<usize>,
}

impl Rows for Counted<'_> {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        self.reads.set(self.reads.get() + 1);
        self.rows.read(table, key)
    }

    fn scan(&self, table: TableId, from: &[u8], to: Bound<&[u8]>, limit: usize) -> Result<Vec<StoredRow>, RowError> {
        let found = self.rows.scan(table, from, to, limit)?;
        self.reads.set(self.reads.get() + found.len());
        Ok(found)
    }

    fn write(&mut self, table: TableId, key: &[u8], value: Vec<u8>) {
        self.rows.write(table, key, value);
    }

    fn remove(&mut self, table: TableId, key: &[u8]) {
        self.rows.remove(table, key);
    }
}

/// Seals so many more items of Q by their rows alone.
fn add_sealed_item_rows(cluster: &mut Cluster, count: usize) {
    let like = cluster.item_row(1);
    cluster.replay = None;
    for number in 0..count as u64 {
        let new = ItemId::new((0xffff_0000_u128 + u128::from(number)).to_be_bytes());
        ITEMS.write(&mut cluster.rows, &new, &like);
        ITEMS_BY_UNIT.write(&mut cluster.rows, &(parse_id("Q"), newest_first_key(1_000_000 + number)), &new);
    }
}

#[test]
fn c7_no_command_of_a_draw_looks_at_more_than_a_few_of_its_items() {
    const STEPS: usize = 4;
    let mut cluster = three_agency_cluster();
    add_sealed_item_rows(&mut cluster, STEPS * limits::DRAW_STEP_ITEMS);
    let (mut command, mut steps) = (record_draw_command(query_for_unit("Q"), 10, ""), 0);
    let row = loop {
        let mut rows = Counted { rows: &mut cluster.rows, reads: Cell::new(0) };
        let actor = Actor::Client(key_hash_of("inspector"));
        let context = CommandContext { actor, wall: START, next_seq: RecordSeq(900), signed: None };
        let applied = strongroom_custody::apply(&mut rows, &context, &command).expect("reads");
        let reads = rows.reads.get();
        assert!(reads < 2 * limits::DRAW_STEP_ITEMS + 100, "step {steps} read {reads} rows");
        steps += 1;
        match applied.outcome.expect("granted") {
            Answer::Counting(number) => {
                assert!(applied.records.is_empty(), "counted is not drawn");
                command = with_count_to_continue(command, number);
            }
            answer => break expect_draw_row(answer),
        }
    };
    // Ten were there before.
    assert_eq!((steps, row.items), (STEPS + 1, (STEPS * limits::DRAW_STEP_ITEMS + 10) as u64));
    let population = draw::read_population(&cluster.rows, row.id).expect("reads");
    assert!(population.is_sorted() && population.len() as u64 == row.items);
    assert_eq!(sample::population_digest(&population), row.population);
    assert_eq!(DRAW_COUNTS.scan(&cluster.rows, &(), None, 1).expect("reads"), []);
    assert_eq!(DRAW_COUNTED.scan(&cluster.rows, &(), None, 1).expect("reads"), []);
}

#[test]
fn c7_a_count_is_of_one_inspector_and_one_query_and_is_dropped_when_nobody_goes_on() {
    let mut cluster = three_agency_cluster();
    add_sealed_item_rows(&mut cluster, limits::DRAW_STEP_ITEMS);
    let of_all = HoldQuery { unit: None, ..query_for_unit("Q") };
    let begun = |cluster: &mut Cluster, command| match cluster.apply_ok("inspector", command) {
        Answer::Counting(number) => number,
        other => panic!("no count but {other:?}"),
    };
    let first = begun(&mut cluster, record_draw_command(query_for_unit("Q"), 10, ""));
    // Another's number, or that of another query, begins anew: nothing that was counted there is drawn from here.
    let other = begun(&mut cluster, with_count_to_continue(record_draw_command(of_all, 10, ""), first));
    assert_ne!(first, other);
    match cluster
        .apply_ok("inspector-q", with_count_to_continue(record_draw_command(query_for_unit("Q"), 10, ""), first))
    {
        Answer::Counting(number) => assert!(number != first && number != other),
        other => panic!("no count but {other:?}"),
    }
    // Whoever breaks off one after the other waits, and nobody else does.
    cluster.assert_refused("inspector", record_draw_command(query_for_unit("Q"), 20, ""), Reason::Overloaded);
    cluster.pass_time_and_tick(limits::DRAW_COUNT_MS);
    assert_eq!(DRAW_COUNTS.scan(&cluster.rows, &(), None, 1).expect("reads"), []);
    assert_eq!(DRAW_COUNTED.scan(&cluster.rows, &(), None, 1).expect("reads"), []);
    let row = count_and_record_draw(
        &mut cluster,
        "inspector",
        with_count_to_continue(record_draw_command(query_for_unit("Q"), 10, ""), first),
    );
    assert_eq!(row.items, (limits::DRAW_STEP_ITEMS + 10) as u64);
}

#[test]
fn c7_so_many_draws_are_under_way_and_no_more() {
    let mut cluster = three_agency_cluster();
    let period = |number: usize| HoldQuery {
        to: Some(START.plus_ms(DAY + i64::try_from(number).expect("small"))),
        from: Some(START.plus_ms(-DAY)),
        unit: Some(parse_id("Q")),
        ..HoldQuery::default()
    };
    // Each over other items, or it would wait for the one before.
    for number in 0..limits::DRAWS_OPEN_MAX {
        let count = u8::try_from(number).expect("small");
        cluster.apply_ok("station", Command::SealOriginal(small_original_seal(100 + count, "Q")));
        count_and_record_draw(&mut cluster, "inspector", record_draw_command(period(number), 10, ""));
    }
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(200, "Q")));
    cluster.assert_refused("inspector", record_draw_command(period(99), 10, ""), Reason::Overloaded);
    assert_eq!(draw::list_open(&cluster.rows).expect("reads").len(), limits::DRAWS_OPEN_MAX);
}

#[test]
fn c5_what_a_complaint_names_is_inspected_without_a_draw_and_so_marked() {
    let mut cluster = three_agency_cluster();
    let target = |items: &[u8], complaint: &str| {
        Command::TargetInspection(TargetInspection {
            items: items.iter().map(|number| item_id(*number)).collect(),
            complaint: complaint.to_owned(),
            reason: "投诉执法态度".to_owned(),
        })
    };
    cluster.assert_refused("inspector", target(&[1], " "), Reason::FieldMissing);
    cluster.assert_refused("inspector", target(&[], "12345-7"), Reason::InvalidArgument);
    cluster.assert_refused("inspector", target(&[1, 1], "12345-7"), Reason::InvalidArgument);
    cluster.assert_refused("inspector", target(&[99], "12345-7"), Reason::NotFound);
    cluster.assert_refused("inspector-q", target(&[1, 11], "12345-7"), Reason::OutsideUnit);
    assert_eq!(cluster.assert_refused("legal", target(&[1, 11], "12345-7"), Reason::RoleNotAllowed).rule, "R-003-6d");
    cluster.assert_refused("head", target(&[1], "12345-7"), Reason::RoleNotAllowed);
    cluster.assert_refused("inspector", standing_view_command(2), Reason::ApprovalMissing);

    cluster.apply_ok("inspector", target(&[2, 11], "12345-7"));
    let record = cluster.last_record();
    assert_eq!((record.act, record.rule.as_str()), (Act::InspectionTarget, "R-000-27 R-003-6d"));
    assert_eq!(
        (record.fact_as_text(Fact::Complaint), record.fact_as_text(Fact::Way)),
        (Some("12345-7"), Some("targeted"))
    );
    assert_eq!(record.items, [item_id(2), item_id(11)]);
    cluster.apply_ok("inspector", standing_view_command(2));
    cluster.assert_refused("inspector", standing_view_command(1), Reason::ApprovalMissing);
    let by_another = SessionRight::StandingView(item_id(2), "抽查".to_owned());
    let begin = BeginSession { session: session_id(99), under: by_another, registered: Default::default() };
    cluster.assert_refused("inspector-q", Command::BeginSession(begin), Reason::ApprovalMissing);
    let listed = TARGETS.scan(&cluster.rows, &(), None, 10).expect("reads");
    assert_eq!(listed.iter().map(|(_, row)| row.complaint.as_str()).collect::<Vec<_>>(), ["12345-7"]);
}

#[test]
fn rows_of_draws_are_stored_as_they_always_were() {
    let voter = VoterRow {
        node: NodeId(1),
        committed: Some((DrawCommitment::new([0xc0; 32]), RecordSeq(6))),
        revealed: Some((DrawShare::new([0x5a; 32]), RecordSeq(8))),
    };
    let silent = VoterRow { node: NodeId(2), committed: None, revealed: None };
    let row = |state| DrawRow {
        id: DrawId(2),
        inspector: parse_id("inspector"),
        role: Role::Inspector,
        query: query_for_unit("Q"),
        ratio_percent: 10,
        profile: parse_id("qidong-chengguan"),
        rule: "R-000-27".to_owned(),
        items: 300,
        population: PopulationDigest::new([0xb0; 32]),
        sample: 30,
        repeats: Some(DrawId(1)),
        reason: "复查".to_owned(),
        recorded_at: START,
        seq: RecordSeq(5),
        digest: DrawRecordDigest::new([0xd0; 32]),
        source: SeedSource::Voters(vec![voter.clone(), silent.clone()]),
        state,
        steps: vec![RecordSeq(7)],
    };
    let target = TargetedInspectionRow {
        inspector: parse_id("inspector"),
        items: vec![item_id(1)],
        complaint: "12345-7".to_owned(),
        reason: "投诉".to_owned(),
        recorded_at: START,
        seq: RecordSeq(9),
        unit: Some(parse_id("Q")),
    };
    let count = PopulationCountRow {
        inspector: parse_id("inspector"),
        query: query_for_unit("Q"),
        since: START,
        walk: PopulationWalk {
            unit: Some(parse_id("Q")),
            after: Some(vec![1, 2].into()),
            looked: 2000,
            found: 1500,
            profiles: [(parse_id("qidong-chengguan"), parse_id("Q"))].into(),
        },
        pages: 1,
    };
    golden::assert_matches_file(
        "draws",
        vec![
            golden::round_trip_hex_line("draws committing", &row(DrawState::Committing(START))),
            golden::round_trip_hex_line("draws revealing", &row(DrawState::Revealing(RecordSeq(7), START))),
            golden::round_trip_hex_line("draws overdue", &row(DrawState::Overdue(RecordSeq(7), START))),
            golden::round_trip_hex_line(
                "draws completed",
                &row(DrawState::Completed(DrawSeed::new([0x5e; 32]), RecordSeq(9))),
            ),
            golden::round_trip_hex_line("draws void", &row(DrawState::Void(vec![NodeId(2)], RecordSeq(9)))),
            golden::round_trip_hex_line("draw_counts", &count),
            golden::round_trip_hex_line("inspected draw", &InspectionRight::Draw(DrawId(2))),
            golden::round_trip_hex_line("inspected target", &InspectionRight::Target(RecordSeq(9))),
            golden::round_trip_hex_line("inspection_targets", &target),
            golden::round_trip_hex_line("answer", &Answer::Draw(Box::new(row(DrawState::Committing(START))))),
        ],
    );
}
