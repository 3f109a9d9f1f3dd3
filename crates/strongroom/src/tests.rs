//! The commands that the last release documented are still taken, and the numbers in its records keep their names.
//!
//! `tests/releases/interface.py` wrote the lists that these tests compare with (`docs/dev/releases.md`).

use std::collections::BTreeSet;
use std::ffi::OsString;

use clap::{Arg, ArgAction, Command, CommandFactory as _};
use strongroom_custody::Fact;
use strongroom_profile::act::Act;
use strongroom_types::Reason;

use crate::arguments::Arguments;
use crate::lang;

const COMMANDS: &str = include_str!("../../../tests/releases/interface/commands.txt");
const BROKEN_COMMANDS: &str = include_str!("../../../tests/releases/interface/broken-commands.txt");
const RECORDS: &str = include_str!("../../../tests/releases/interface/records.txt");

#[test]
fn every_released_command_flag_and_value_is_taken() {
    let lost = missing_released_commands(Arguments::command()).join("\n");
    assert!(lost.is_empty(), "bring these back, or name them in broken-commands.txt if users gain by that:\n{lost}");
}

/// A package's histories hold the names too, and its verifier compares them.
#[test]
fn every_released_act_fact_and_reason_keeps_its_number_and_its_name() {
    let own = current_record_number_lines();
    let lost: Vec<_> = RECORDS.lines().filter(|line| !own.contains(*line)).collect();
    assert!(lost.is_empty(), "stored records hold {lost:?}");
}

#[test]
fn the_changelog_names_each_number_that_the_verifier_of_the_last_release_does_not_know() {
    let changelog = include_str!("../../../CHANGELOG.md");
    let is_told = |line: &str| {
        RECORDS.lines().any(|released| released == line)
            || changelog.contains(&format!("`{}`", split_subject_and_fact(line).1))
    };
    let untold: Vec<_> = current_record_number_lines().into_iter().filter(|line| !is_told(line)).collect();
    assert!(untold.is_empty(), "tell courts and auditors of {untold:?}, as docs/dev/releases.md says");
}

/// The page in a package knows no list. It takes whatever lies above its release's highest number for a later release's.
#[test]
fn new_acts_and_facts_are_numbered_above_the_released_ones_and_the_page_knows_the_highest() {
    let released: BTreeSet<_> = RECORDS.lines().map(str::to_owned).collect();
    let page = String::from_utf8(strongroom_package::page::verifier_files().swap_remove(0).1).expect("text");
    let [act, fact] = ["act ", "fact "].map(|kind| {
        let numbers = |lines: &BTreeSet<String>| -> BTreeSet<u32> {
            lines.iter().filter_map(|line| split_subject_and_fact(line).0.strip_prefix(kind)?.parse().ok()).collect()
        };
        let old = numbers(&released);
        let own = numbers(&current_record_number_lines());
        let highest = old.last().expect("a release lists its numbers");
        assert!(own.difference(&old).all(|new| new > highest), "give a new {kind}a number above {highest}");
        *own.last().expect("there are some")
    });
    let line = format!("const NEWEST = {{ act: {act}, fact: {fact} }};");
    assert!(page.contains(&line), "crates/package/page/ledger.js must say: {line}");
}

#[test]
fn a_flag_that_is_renamed_narrowed_or_newly_required_is_noticed_and_an_alias_counts() {
    let lost = |flag: &str, change: fn(Arg) -> Arg| {
        let change = |submit: Command| submit.mut_arg(flag, change);
        let program =
            Arguments::command().mut_subcommand("request", |request| request.mut_subcommand("submit", change));
        let lost = missing_released_commands(program);
        lost.iter().map(|line| line.trim_start_matches("strongroom request submit: ").to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(lost("reason", |flag| flag.long("why")), ["--reason value"]);
    assert_eq!(lost("reason", |flag| flag.long("why").alias("reason")), [""; 0]);
    assert_eq!(lost("reason", |flag| flag.required(true)), ["--reason was not required"]);
    assert_eq!(lost("act", |flag| flag.value_parser(["view", "copy", "transfer", "provide"])), ["--act takes publish"]);
}

fn split_subject_and_fact(line: &str) -> (&str, &str) {
    line.split_once(": ").expect("a subject and what is said of it")
}

/// As `records.txt` lists them.
fn current_record_number_lines() -> BTreeSet<String> {
    fn record_number_line(kind: &str, part: impl minicbor::Encode<()>, name: &str) -> String {
        let number: u32 = minicbor::decode(&strongroom_types::rows::encode(&part)).expect("a number");
        format!("{kind} {number}: {name}")
    }
    let acts = Act::ALL.iter().map(|act| record_number_line("act", act, act.name()));
    let facts = Fact::ALL.iter().map(|fact| record_number_line("fact", fact, fact.name()));
    acts.chain(facts)
        .chain(Reason::ALL.iter().map(|reason| record_number_line("reason", reason, reason.name())))
        .collect()
}

/// The lines of `commands.txt` that are not true of this program, apart from the intended breaks.
fn missing_released_commands(mut program: Command) -> Vec<String> {
    program.build();
    let mut lost = Vec::new();
    for line in COMMANDS.lines() {
        let (path, said) = split_subject_and_fact(line);
        let Some(command) = path.split(' ').skip(1).try_fold(&program, |command, word| command.find_subcommand(word))
        else {
            lost.push(line.to_owned());
            continue;
        };
        let is_kept = match said.split_once(' ') {
            // The program's own flags are listed once, and stand for those of every command.
            Some((name, fact)) => find_argument(command, name).is_some_and(|argument| {
                (argument_satisfies_fact(argument, fact) || is_word_for_a_code(&program, path, name, fact))
                    && (path.contains(' ') || argument.is_global_set())
            }),
            None => {
                lost.extend(newly_required_arguments(path, command));
                !command.is_subcommand_required_set()
            }
        };
        if !is_kept {
            lost.push(line.to_owned());
        }
    }
    let intended: Vec<_> = BROKEN_COMMANDS.lines().filter(|line| line.starts_with("strongroom")).collect();
    lost.retain(|line| !intended.iter().any(|start| format!("{line} ").starts_with(&format!("{start} "))));
    lost
}

/// The program replaces a Chinese word that clap refuses by its code, and parses again.
fn is_word_for_a_code(program: &Command, path: &str, flag: &str, fact: &str) -> bool {
    let Some(word) = fact.strip_prefix("takes ") else { return false };
    let words: Vec<_> = path.split(' ').chain([flag, word]).map(OsString::from).collect();
    program
        .clone()
        .try_get_matches_from(&words)
        .is_err_and(|error| lang::replace_chinese_word_with_code(&words, &error).is_some())
}

fn newly_required_arguments(path: &str, command: &Command) -> Vec<String> {
    let of_command = COMMANDS.lines().map(split_subject_and_fact).filter(|(of, _)| *of == path);
    let before: Vec<_> =
        of_command.filter_map(|(_, said)| find_argument(command, said.strip_suffix(" required")?)).collect();
    let new = command.get_arguments().filter(|one| one.is_required_set() && !before.contains(one));
    let name = |one: &Arg| one.get_long().map_or_else(|| one.to_string(), |long| format!("--{long}"));
    new.map(|one| format!("{path}: {} was not required", name(one))).collect()
}

/// By `--long`, `-s` or `#position`.
fn find_argument<'a>(command: &'a Command, name: &str) -> Option<&'a Arg> {
    if let Some(position) = name.strip_prefix('#') {
        let index = position.parse::<usize>().expect("a position") - 1;
        let last = || command.get_positionals().last().filter(|last| argument_satisfies_fact(last, "many"));
        return command.get_positionals().nth(index).or_else(last);
    }
    command.get_arguments().find(|one| {
        let longs = one.get_long().into_iter().chain(one.get_all_aliases().unwrap_or_default());
        let shorts = one.get_short().into_iter().chain(one.get_all_short_aliases().unwrap_or_default());
        longs.map(|long| format!("--{long}")).chain(shorts.map(|short| format!("-{short}"))).any(|own| own == name)
    })
}

fn argument_satisfies_fact(argument: &Arg, fact: &str) -> bool {
    let count = argument.get_num_args().expect("the command is built");
    match fact.split_once(' ').unwrap_or((fact, "")) {
        ("required", _) => true,
        ("switch", _) => count.min_values() == 0,
        ("value", _) => count.takes_values(),
        ("many", _) => count.max_values() > 1 || matches!(argument.get_action(), ArgAction::Append),
        ("env", name) => argument.get_env().is_some_and(|own| own == name),
        ("default", value) => argument.get_default_values().iter().any(|own| own == value.trim_matches('"')),
        ("takes", value) => {
            let alone =
                Command::new("strongroom").arg(Arg::new("value").value_parser(argument.get_value_parser().clone()));
            alone.try_get_matches_from(["strongroom", "--", value]).is_ok()
        }
        _ => panic!("no such fact: {fact}"),
    }
}
