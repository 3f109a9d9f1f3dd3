//! Every version of the rules decides a recorded log as it always did: the same rows, the same records, the same ledger.
//!
//! `replay/commands-N.gz` holds commands with the rows that they meet; version N was the newest when they were recorded.
//! `replay/commands-N.rules-V.txt` holds a digest of what each comes to under version V. The ledger's tree is in the
//! rows, so a digest covers its root. Files of a released version never change (`docs/dev/releases.md`).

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
    base::{context::CheckedSignature, rules},
};
use strongroom_ledger::tree;
use strongroom_machine::{CommandEnvelope, Machine, machine};
use strongroom_types::{
    Message, RecordSeq, Refusal,
    message::{english_rendering_count, version_1},
    rows::{MemoryRows, Overlay, Rows, TableId, encode},
};

const NEWEST: u32 = rules::Rules::NEWEST.0;

/// What a step came to.
struct Decided {
    digest: String,
    command: String,
    /// The rules version that the command is declared to need.
    needs: u32,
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

fn decide_under_version(rows: &MemoryRows, step: &Step, version: u32) -> Decided {
    let renderings = english_rendering_count();
    let mut before = Overlay::new(rows);
    if rules::Rules::read(rows).expect("reads").0 < version {
        rules::VERSION.write(&mut before, &(), &version);
    }
    let mut after = Overlay::new(&before);
    let (command, needs, refusal, records, rest) = match step.rules {
        Rules::Machine => {
            let envelope: CommandEnvelope = minicbor::decode(&step.command).expect("a command of a release decodes");
            let refusal = Machine.apply(&mut after, &envelope).expect("is decided").into_result().err();
            let new = tree::size(rows).expect("reads")..tree::size(&after).expect("reads");
            let stored =
                new.map(|seq| tree::read_verified_record(&after, RecordSeq(seq)).expect("reads").expect("is there"));
            let records = stored.map(|stored| Record::from_bytes(&stored.record).expect("a record")).collect();
            let is_nested = matches!(envelope.command, machine::Command::Custody(_) | machine::Command::Topology(_));
            let needs = envelope.command.required_rules_version();
            (variant_name(&envelope.command, 1 + usize::from(is_nested)), needs, refusal, records, Vec::new())
        }
        Rules::Custody => {
            let (actor, wall, next_seq, signed, command): (_, _, _, Option<(_, _)>, _) =
                minicbor::decode(&step.command).expect("a command of a release decodes");
            let signed = signed.map(|(key, signature)| CheckedSignature { key, signature });
            let applied =
                strongroom_custody::apply(&mut after, &CommandContext { actor, wall, next_seq, signed }, &command);
            let strongroom_custody::Applied { outcome, records } = applied.expect("is decided");
            let rest = encode(&(&records, outcome.as_ref().ok()));
            (format!("Custody.{}", variant_name(&command, 1)), command.first_rules().0, outcome.err(), records, rest)
        }
        Rules::Topology => {
            let command = minicbor::decode(&step.command).expect("a command of a release decodes");
            let outcome = strongroom_topology::apply(&mut after, &command).expect("is decided");
            let rest = match &outcome {
                Ok(applied) => encode(&applied.answer),
                Err(refusal) => match rules::Rules(version).message_as_fact(&refusal.message) {
                    strongroom_custody::Value::Text(sentence) => encode(&(refusal.reason, &refusal.rule, sentence)),
                    typed => encode(&(refusal.reason, &refusal.rule, typed)),
                },
            };
            (
                format!("Topology.{}", variant_name(&command, 1)),
                command.min_rules_version(),
                outcome.err(),
                Vec::new(),
                rest,
            )
        }
    };
    assert_eq!(
        english_rendering_count(),
        renderings,
        "{command} reads en.ftl, so rewording would split a cluster: {refusal:?}"
    );
    let changes: Vec<_> = after.into_changes().into_iter().map(|((table, key), row)| (table.0, key, row)).collect();
    let digest = blake3::hash(&[encode(&changes), rest].concat()).to_hex()[..16].to_owned();
    Decided { digest, command, needs, refusal, records, tables: changes.iter().map(|(table, ..)| *table).collect() }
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

fn fixture_path(name: String) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/replay").join(name)
}

/// The log that was recorded at this version, if one was.
fn read_recorded_log(recorded_at: u32) -> Option<Vec<u8>> {
    let (file, mut log) = (fs::File::open(fixture_path(format!("commands-{recorded_at}.gz"))).ok()?, Vec::new());
    GzDecoder::new(file).read_to_end(&mut log).expect("gzip");
    Some(log)
}

/// What the log that was recorded at one version comes to under another; none if there is no such log.
fn replay(recorded_at: u32, version: u32) -> Option<Vec<Decided>> {
    let mut decided = Vec::new();
    for_each_logged_step(&read_recorded_log(recorded_at)?, |rows, step| {
        decided.push(decide_under_version(rows, step, version))
    });
    Some(decided)
}

#[test]
fn every_version_decides_the_recorded_logs_as_it_did() {
    for (recorded_at, version) in (1..=NEWEST).flat_map(|at| (at..=NEWEST).map(move |version| (at, version))) {
        let Some(decided) = replay(recorded_at, version) else { continue };
        let name = format!("commands-{recorded_at}.rules-{version}.txt");
        let expected = fs::read_to_string(fixture_path(name.clone())).unwrap_or_default();
        let differing: Vec<_> = (1..)
            .zip(expected.lines().zip(&decided))
            .filter(|(_, (was, is))| line_without_command_name(was) != line_without_command_name(&is.summary_line()))
            .collect();
        if let Some((line, (was, is))) = differing.first() {
            panic!(
                "{} commands come to something else under rules version {version}, which splits a cluster of mixed builds. \
                 Put the change behind a new version. The first is {name}:{line}\nwas: {was}\nis:  {}\n{:#?}",
                differing.len(),
                is.summary_line(),
                is.records
            );
        }
        assert_eq!(expected.lines().count(), decided.len(), "{name}");
    }
}

#[test]
fn from_version_2_on_records_hold_no_sentences() {
    let decided = replay(1, NEWEST).expect("the first log");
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
fn the_logs_hold_every_command() {
    let logged: BTreeSet<_> =
        (1..=NEWEST).filter_map(|at| replay(at, NEWEST)).flatten().map(|one| one.command).collect();
    let custody = include_str!("../../custody/tests/golden/commands.txt");
    let names = custody.lines().filter_map(|line| line.split([' ', ':']).nth(1));
    let missing: BTreeSet<_> = names.filter(|name| !logged.contains(&format!("Custody.{name}"))).collect();
    assert!(missing.is_empty(), "no log has {missing:?}: a new command needs a new rules version and its log");
}

/// A command that claims too early a version is proposed to replicas that cannot decode it, and they stall.
#[test]
fn a_command_needs_a_later_version_than_every_log_that_lacks_it() {
    let unlogged_in_version_1 = ["KeepCheckpoint", "Topology.NoteAbsentShards"];
    let set_the_version = ["RaiseRules", "Restore", "Create"];
    let mut known: BTreeSet<_> = unlogged_in_version_1.into_iter().chain(set_the_version).map(String::from).collect();
    let mut earlier = 0;
    for (recorded_at, log) in (1..=NEWEST).filter_map(|at| Some((at, replay(at, at)?))) {
        for Decided { command, needs, .. } in &log {
            assert!(*needs <= recorded_at, "version {recorded_at} knew {command}, which is declared to need {needs}");
            assert!(*needs > earlier || known.contains(command), "version {earlier} did not know {command}");
        }
        known.extend(log.into_iter().map(|decided| decided.command));
        earlier = recorded_at;
    }
}

#[test]
fn the_wording_of_version_1_is_frozen() {
    let mut hasher = blake3::Hasher::new();
    for (id, wording) in version_1::WORDINGS.iter() {
        hasher.update(&encode(&(id, &wording.around, &wording.arguments)));
    }
    let why = "version_1.txt changed, which splits a cluster of mixed builds; reword locales/en.ftl instead";
    assert_eq!(hasher.finalize().to_hex()[..16], *"e3693e67ff2ecfa5", "{why}");
}

/// Writes the files of the newest version. With `RECORD_COMMANDS_TO`, it first chooses a log from the notes there.
#[test]
#[ignore = "writes into the checkout; run it for a new rules version"]
fn record_the_newest_version() {
    if let Some(notes) = std::env::var_os("RECORD_COMMANDS_TO") {
        let mut log = GzEncoder::new(Vec::new(), Compression::best());
        log.write_all(&pick_steps_of_new_kinds(Path::new(&notes))).expect("compresses");
        fs::write(fixture_path(format!("commands-{NEWEST}.gz")), log.finish().expect("compresses")).expect("writes");
    }
    for recorded_at in 1..=NEWEST {
        let Some(decided) = replay(recorded_at, NEWEST) else { continue };
        let lines: String = decided.iter().map(|decided| decided.summary_line() + "\n").collect();
        fs::write(fixture_path(format!("commands-{recorded_at}.rules-{NEWEST}.txt")), lines).expect("writes");
    }
}

/// A command with a kind of result: its refusal, the facts of its records, and the tables that it changes.
fn outcome_kind(Decided { command, refusal, records, tables, .. }: Decided) -> impl Ord {
    let ids = refusal.iter().flat_map(|refusal| refusal.message.self_and_nested_parts()).filter_map(Message::id);
    let facts: BTreeSet<_> = records.iter().flat_map(|it| it.facts.keys().map(|fact| (it.act, *fact))).collect();
    (command, ids.map(str::to_owned).collect::<BTreeSet<_>>(), facts, tables)
}

/// One step for each kind that no earlier log has: the one that is smallest with its rows.
fn pick_steps_of_new_kinds(notes: &Path) -> Vec<u8> {
    let mut files: Vec<_> = fs::read_dir(notes).expect("a folder").map(|file| file.expect("a file").path()).collect();
    files.sort();
    let logged: BTreeSet<_> = (1..NEWEST).filter_map(|at| replay(at, NEWEST)).flatten().map(outcome_kind).collect();
    let (mut best, mut position) = (BTreeMap::<_, (usize, usize, MemoryRows, Step)>::new(), 0);
    for file in files {
        for_each_logged_step(&fs::read(file).expect("reads"), |rows, step| {
            position += 1;
            let kind = outcome_kind(decide_under_version(rows, step, NEWEST));
            let size = step.command.len() + rows.iter().map(|(_, _, row)| row.len()).sum::<usize>();
            if !logged.contains(&kind) && best.get(&kind).is_none_or(|(smallest, ..)| size < *smallest) {
                best.insert(kind, (size, position, rows.clone(), step.clone()));
            }
        });
    }
    let mut steps: Vec<_> = best.into_values().collect();
    steps.sort_by_key(|(_, position, ..)| *position);
    let mut previous = MemoryRows::default();
    let encoded = steps.into_iter().map(|(_, _, rows, step)| {
        let step = Step::new(&previous, &rows, step.rules, step.command.into());
        previous = rows;
        encode(&step)
    });
    encoded.flatten().collect()
}
