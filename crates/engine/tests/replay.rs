//! The rules decide a recorded log as they did: the same rows, the same records, the same ledger. Builds with one rules
//! version run side by side, so they must agree to the byte.
//!
//! `replay/commands.gz` holds commands with the rows that they meet, and `replay/digests.txt` a digest of what each comes
//! to. The ledger's tree is in the rows, so a digest covers its root. `UPDATE_GOLDEN=1` writes the digests again.

#[expect(dead_code, reason = "the other tests write the notes")]
#[path = "../../types/tests/recording/mod.rs"]
mod recording;
mod signed;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{Read as _, Write as _},
    path::{Path, PathBuf},
};

use flate2::{Compression, read::GzDecoder, write::GzEncoder};
use recording::{Rules, Step};
use strongroom_custody::{
    CommandContext, Record,
    base::{context::CheckedSignature, record::message_as_fact, rules},
};
use strongroom_ledger::tree;
use strongroom_machine::{CommandEnvelope, Machine, machine};
use strongroom_types::{
    Message, RecordSeq, Refusal,
    message::{english_rendering_count, version_1},
    rows::{MemoryRows, Overlay, Rows, TableId, encode},
};

/// What a step came to.
struct Decided {
    digest: String,
    command: String,
    refusal: Option<Refusal>,
    records: Vec<Record>,
    tables: BTreeSet<u8>,
}

impl Decided {
    fn summary_line(&self) -> String {
        let result = self.refusal.as_ref().map_or("done", |refusal| refusal.reason.name());
        format!("{} {} {result}", self.digest, self.command)
    }
}

/// A line without the command's name, which is a Rust name and may change.
fn line_without_command_name(line: &str) -> (Option<&str>, Option<&str>) {
    (line.split(' ').next(), line.rsplit(' ').next())
}

/// The name of an enum's variant, and of the one within it.
fn variant_name(command: &impl std::fmt::Debug, depth: usize) -> String {
    let debug = format!("{command:?}");
    debug.split(|letter: char| !letter.is_alphanumeric()).take(depth).collect::<Vec<_>>().join(".")
}

/// None for a command that this program does not have.
fn decide(rows: &MemoryRows, step: &Step) -> Option<Decided> {
    let renderings = english_rendering_count();
    let mut before = Overlay::new(rows);
    rules::VERSION.write(&mut before, &(), &rules::CURRENT);
    let mut after = Overlay::new(&before);
    let (command, refusal, records, rest) = match step.rules {
        Rules::Machine => {
            let envelope: CommandEnvelope = minicbor::decode(&step.command).ok()?;
            let refusal = Machine.apply(&mut after, &envelope).expect("is decided").into_result().err();
            let new = tree::size(rows).expect("reads")..tree::size(&after).expect("reads");
            let stored =
                new.map(|seq| tree::read_verified_record(&after, RecordSeq(seq)).expect("reads").expect("is there"));
            let records = stored.map(|stored| Record::from_bytes(&stored.record).expect("a record")).collect();
            let is_nested = matches!(envelope.command, machine::Command::Custody(_) | machine::Command::Topology(_));
            (variant_name(&envelope.command, 1 + usize::from(is_nested)), refusal, records, Vec::new())
        }
        Rules::Custody => {
            let (actor, wall, next_seq, signed, command): (_, _, _, Option<(_, _)>, _) =
                minicbor::decode(&step.command).ok()?;
            let signed = signed.map(|(key, signature)| CheckedSignature { key, signature });
            let applied =
                strongroom_custody::apply(&mut after, &CommandContext { actor, wall, next_seq, signed }, &command);
            let strongroom_custody::Applied { outcome, records } = applied.expect("is decided");
            let rest = encode(&(&records, outcome.as_ref().ok()));
            (format!("Custody.{}", variant_name(&command, 1)), outcome.err(), records, rest)
        }
        Rules::Topology => {
            let command = minicbor::decode(&step.command).ok()?;
            let outcome = strongroom_topology::apply(&mut after, &command).expect("is decided");
            let rest = match &outcome {
                Ok(applied) => encode(&applied.answer),
                Err(refusal) => encode(&(refusal.reason, &refusal.rule, message_as_fact(&refusal.message))),
            };
            (format!("Topology.{}", variant_name(&command, 1)), outcome.err(), Vec::new(), rest)
        }
    };
    assert_eq!(
        english_rendering_count(),
        renderings,
        "{command} reads en.ftl, so rewording would split a cluster: {refusal:?}"
    );
    let changes: Vec<_> = after.into_changes().into_iter().map(|((table, key), row)| (table.0, key, row)).collect();
    let digest = blake3::hash(&[encode(&changes), rest].concat()).to_hex()[..16].to_owned();
    Some(Decided { digest, command, refusal, records, tables: changes.iter().map(|(table, ..)| *table).collect() })
}

/// Shows each step of a log with the rows that it meets.
fn for_each_logged_step(log: &[u8], mut look: impl FnMut(&MemoryRows, &Step)) {
    let (mut decoder, mut rows) = (minicbor::Decoder::new(log), MemoryRows::default());
    while decoder.position() < log.len() {
        let step: Step = decoder.decode().expect("a step");
        for (table, key, row) in &step.rows {
            match row {
                Some(row) => rows.write(TableId(*table), key, row.to_vec()),
                None => rows.remove(TableId(*table), key),
            }
        }
        look(&rows, &step);
    }
}

fn fixture_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/replay").join(name)
}

fn read_recorded_log() -> Vec<u8> {
    let mut log = Vec::new();
    let file = fs::File::open(fixture_path("commands.gz")).expect("opens");
    GzDecoder::new(file).read_to_end(&mut log).expect("gzip");
    log
}

fn replay() -> Vec<Decided> {
    let mut decided = Vec::new();
    for_each_logged_step(&read_recorded_log(), |rows, step| decided.extend(decide(rows, step)));
    decided
}

#[test]
fn the_recorded_log_is_decided_as_it_was() {
    if let Some(notes) = std::env::var_os("RECORD_COMMANDS_TO") {
        write_log(steps_with_those_of_new_kinds(Path::new(&notes)));
    }
    let decided = replay();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        let lines: String = decided.iter().map(|decided| decided.summary_line() + "\n").collect();
        fs::write(fixture_path("digests.txt"), lines).expect("writes");
    }
    let expected = fs::read_to_string(fixture_path("digests.txt")).expect("reads");
    let differing: Vec<_> = (1..)
        .zip(expected.lines().zip(&decided))
        .filter(|(_, (was, is))| line_without_command_name(was) != line_without_command_name(&is.summary_line()))
        .collect();
    if let Some((line, (was, is))) = differing.first() {
        panic!(
            "{} commands come to something else. If that is meant, and no release has this rules version, run this \
             with UPDATE_GOLDEN=1. The first is digests.txt:{line}\nwas: {was}\nis:  {}\n{:#?}",
            differing.len(),
            is.summary_line(),
            is.records
        );
    }
    assert_eq!(expected.lines().count(), decided.len());
}

#[test]
fn records_hold_no_sentences() {
    let decided = replay();
    let refused = decided.iter().flat_map(|decided| &decided.records).filter(|record| record.refused.is_some());
    let mut ids = BTreeSet::new();
    for record in refused {
        let message = record.fact_as_message(strongroom_custody::Fact::Message).expect("a refusal says why");
        assert!(
            message.has_only_known_phrases()
                && !message.self_and_nested_parts().iter().any(|part| matches!(part, Message::Prose(_))),
            "{record:?}"
        );
        ids.extend(message.id().map(str::to_owned));
    }
    assert!(ids.len() > 300, "only {} kinds of refusal", ids.len());
}

#[test]
fn the_log_holds_every_command() {
    let logged: BTreeSet<_> = replay().into_iter().map(|one| one.command).collect();
    let custody = include_str!("../../custody/tests/golden/commands.txt");
    let names = custody.lines().filter_map(|line| line.split([' ', ':']).nth(1));
    let missing: BTreeSet<_> = names.filter(|name| !logged.contains(&format!("Custody.{name}"))).collect();
    assert!(missing.is_empty(), "the log lacks {missing:?}: run `make regenerate`");
}

#[test]
fn the_wording_of_version_1_is_frozen() {
    let mut hasher = blake3::Hasher::new();
    for (id, wording) in version_1::WORDINGS.iter() {
        hasher.update(&encode(&(id, &wording.around, &wording.arguments)));
    }
    let why = "version_1.txt changed, but stored records have its sentences; reword locales/en.ftl instead";
    assert_eq!(hasher.finalize().to_hex()[..16], *"e3693e67ff2ecfa5", "{why}");
}

/// A command with a kind of result: its refusal, the facts of its records, and the tables that it changes.
fn outcome_kind(Decided { command, refusal, records, tables, .. }: Decided) -> impl Ord {
    let ids = refusal.iter().flat_map(|refusal| refusal.message.self_and_nested_parts()).filter_map(Message::id);
    let facts: BTreeSet<_> = records.iter().flat_map(|it| it.facts.keys().map(|fact| (it.act, *fact))).collect();
    (command, ids.map(str::to_owned).collect::<BTreeSet<_>>(), facts, tables)
}

/// The steps of the log whose commands still exist, and then one of the notes for each kind that the log lacks: the one
/// that is smallest with its rows.
fn steps_with_those_of_new_kinds(notes: &Path) -> Vec<(MemoryRows, Step)> {
    let mut steps = Vec::new();
    let mut logged = BTreeSet::new();
    for_each_logged_step(&read_recorded_log(), |rows, step| {
        if let Some(decided) = decide(rows, step) {
            logged.insert(outcome_kind(decided));
            steps.push((rows.clone(), step.clone()));
        }
    });
    let mut files: Vec<_> = fs::read_dir(notes).expect("a folder").map(|file| file.expect("a file").path()).collect();
    files.sort();
    let (mut best, mut position) = (BTreeMap::<_, (usize, usize, MemoryRows, Step)>::new(), 0);
    for file in files {
        for_each_logged_step(&fs::read(file).expect("reads"), |rows, step| {
            position += 1;
            let kind = outcome_kind(decide(rows, step).expect("a command of this program"));
            let size = step.command.len() + rows.iter().map(|(_, _, row)| row.len()).sum::<usize>();
            if !logged.contains(&kind) && best.get(&kind).is_none_or(|(smallest, ..)| size < *smallest) {
                best.insert(kind, (size, position, rows.clone(), step.clone()));
            }
        });
    }
    let mut new: Vec<_> = best.into_values().collect();
    new.sort_by_key(|(_, position, ..)| *position);
    steps.extend(new.into_iter().map(|(_, _, rows, step)| (rows, step)));
    steps
}

fn write_log(steps: Vec<(MemoryRows, Step)>) {
    let mut log = GzEncoder::new(Vec::new(), Compression::best());
    let mut previous = MemoryRows::default();
    for (rows, step) in steps {
        log.write_all(&encode(&Step::new(&previous, &rows, step.rules, step.command.into()))).expect("compresses");
        previous = rows;
    }
    fs::write(fixture_path("commands.gz"), log.finish().expect("compresses")).expect("writes");
}
