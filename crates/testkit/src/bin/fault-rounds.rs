//! Plays fault rounds: `fault-rounds BINARY --seed S [--of lines|repairs|healing] (--rounds N | --from A --to B)`.
//! docs/dev/fault-testing.md says what they are. Exits 1 at the first that fails and names the folder that it kept.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "a command line talks to its terminal")]

use std::path::PathBuf;
use std::process::ExitCode;

use strongroom_testkit::{healing, repairs, rounds};

const USAGE: &str = "usage: fault-rounds BINARY --seed SEED [--of rounds|lines|repairs|healing] (--rounds COUNT | --from ROUND --to ROUND)";

struct Wanted {
    binary: PathBuf,
    seed: u64,
    from: u64,
    to: u64,
    kind: Kind,
}

enum Kind {
    Rounds,
    Lines,
    Repairs,
    Healing,
}

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let Some(wanted) = parse_arguments(&words) else {
        eprintln!("{USAGE}");
        return ExitCode::from(2);
    };
    let seed = wanted.seed;
    let range = wanted.from..=wanted.to;
    let told = match wanted.kind {
        Kind::Repairs => {
            let count = range.clone().count();
            repairs::play_voter_replacements(&wanted.binary, seed, range, |number, repair, elapsed| {
                println!("seed {seed} repair {number}: {repair}; {:.0} s", elapsed.as_secs_f32());
            })
            .map(|items| format!("{count} repairs, {items} items acknowledged, 0 lost"))
        }
        Kind::Healing => healing::play_rounds(&wanted.binary, seed, range, |round, report| {
            println!("seed {seed} healing {round}: {report}")
        })
        .map(|summary| summary.to_string()),
        Kind::Lines => rounds::play_network_fault_rounds(&wanted.binary, seed, range, |round, report| {
            println!("seed {seed} lines {round}: {report}")
        })
        .map(|summary| summary.to_string()),
        Kind::Rounds => rounds::play_fault_rounds(&wanted.binary, seed, range, |round, report| {
            println!("seed {seed} round {round}: {report}")
        })
        .map(|summary| summary.to_string()),
    };
    match told {
        Ok(summary) => {
            println!("{summary}");
            ExitCode::SUCCESS
        }
        Err(failed) => {
            eprintln!("seed {seed} round {}: {}", failed.round, failed.why);
            if let Some(folder) = failed.folder {
                eprintln!("kept: {}", folder.display());
            }
            ExitCode::FAILURE
        }
    }
}

fn parse_arguments(words: &[String]) -> Option<Wanted> {
    let (binary, options) = words.split_first().filter(|(binary, _)| !binary.starts_with('-'))?;
    let mut wanted = Wanted { binary: std::path::absolute(binary).ok()?, seed: 1, from: 1, to: 10, kind: Kind::Rounds };
    for pair in options.chunks(2) {
        let [name, value] = pair else { return None };
        if name == "--of" {
            wanted.kind = match value.as_str() {
                "rounds" => Kind::Rounds,
                "lines" => Kind::Lines,
                "repairs" => Kind::Repairs,
                "healing" => Kind::Healing,
                _ => return None,
            };
            continue;
        }
        let value = value.parse().ok()?;
        match name.as_str() {
            "--seed" => wanted.seed = value,
            "--rounds" => (wanted.from, wanted.to) = (1, value),
            "--from" => wanted.from = value,
            "--to" => wanted.to = value,
            _ => return None,
        }
    }
    Some(wanted)
}
