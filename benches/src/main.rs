//! What the path costs: each stage alone, then all of it over a cluster of real processes, in one run on one machine.
//!
//! `make bench`, or `cargo run --release -p strongroom-benches -- [--quick] [--only stages,e2e,seals,custody,holds,repair,catalogue] [--binary FILE]`. The
//! table goes to stdout, talk to stderr; `bench/summary.json` and `bench/cpu.svg` go to the target folder.
//! `docs/reference/performance.md` says how the figures are defined.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "a command line talks to its terminal")]

mod catalogue;
mod client;
mod cluster;
mod custody;
mod facts;
mod package;
mod peer;
mod repair;
mod report;
mod stages;
mod station;
mod sums;
mod sys;

// The client that is measured allocates and copies as the command line does.
#[path = "../../crates/strongroom/src/memory.rs"]
mod memory;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result};
use clap::{Parser, Subcommand, ValueEnum};
use strongroom_types::ErasureScheme;
use tokio::runtime::{Builder, Runtime};

/// Measures the stages and the whole path of Strongroom.
#[derive(Debug, Parser)]
struct Arguments {
    /// Less of everything: to see that it runs, not to compare
    #[arg(long)]
    quick: bool,
    /// These parts only, in one run: `stages,e2e` has the ratios and leaves the large catalogue out
    #[arg(long, value_delimiter = ',', value_name = "PARTS")]
    only: Vec<Part>,
    /// The binary under test, in place of the one beside this one
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
    /// A shell command that does the same work with another system, and prints a line of JSON for each job
    #[arg(long, value_name = "COMMAND")]
    peer: Option<String>,
    /// For `repair`: what the lost node holds; 8192 without. Six times as much is written to the temporary folder
    #[arg(long, value_name = "MIB")]
    node_mib: Option<u32>,
    /// For `catalogue`, `disposal`, `holds` and `films`: how many items; without, ten million, and one million for the last two
    #[arg(long, value_name = "COUNT")]
    items: Option<u64>,
    /// For `catalogue` and `holds`: a folder in which the items are made and stay, so that the next run only measures. `disposal` uses them up
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
    #[command(subcommand)]
    role: Option<Role>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Part {
    Stages,
    E2e,
    /// Small originals alone, over a cluster of their own; nothing is written to the target folder.
    Seals,
    /// Holds and explanations over a large catalogue, on a cluster of its own.
    Custody,
    /// Due items and the longest commands under a thousand holds by query. It needs no cluster.
    Holds,
    /// A lost node's shards are made anew; measures the stages too. Only where it is named: it takes 51 GiB of disk.
    Repair,
    /// Restarts, snapshots, memory and lists with ten million items. Only where it is named.
    Catalogue,
    /// One series disposes of a tenth of that catalogue, while seals go on. Only where it is named.
    Disposal,
    /// The metadata of a million films, kept and disposed of. Only where it is named: it holds all rows in memory.
    Films,
    /// Indexes are filled for 200,000 items, or for `--items`, while seals go on. Only where it is named.
    Upgrade,
    /// A package against a plain read, and its verification against hashing. Only where it is named.
    Package,
    /// Reading the facts of a large film, against its ingest. It needs ffmpeg. Only where it is named.
    Facts,
    /// An ingest station against `ingest`, on a cluster of its own.
    Station,
}

/// What this program does as a process of its own, so that a client's CPU time is apart from the bench's.
#[derive(Debug, Subcommand)]
enum Role {
    #[command(hide = true)]
    Client(client::Job),
}

/// How much is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scale {
    Full,
    Quick,
}

impl Scale {
    fn pick<T>(self, full: T, quick: T) -> T {
        match self {
            Self::Full => full,
            Self::Quick => quick,
        }
    }
}

fn main() -> ExitCode {
    memory::reexec_for_fast_memcpy_on_amd();
    memory::set_mimalloc_purge_delay();
    memory::limit_glibc_arenas();
    memory::disable_huge_pages();
    let arguments = Arguments::parse();
    let done = match arguments.role {
        Some(Role::Client(job)) => client::run_job(job),
        None => measure(&arguments),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            print_progress(&format!("{error:#}"));
            ExitCode::FAILURE
        }
    }
}

fn measure(arguments: &Arguments) -> Result<()> {
    let scale = if arguments.quick { Scale::Quick } else { Scale::Full };
    let own = std::env::current_exe().context("could not find this program")?;
    let beside = own.parent().context("a program lies in a folder")?;
    let binary = arguments.binary.clone().unwrap_or_else(|| beside.join("strongroom"));
    let mut measured = Measured::default();
    let is_asked = |part| arguments.only.is_empty() || arguments.only.contains(&part);
    if arguments.only.contains(&Part::Seals) {
        report::print_seals(&cluster::measure_seals(&binary, scale)?);
    }
    if arguments.only.contains(&Part::Facts) {
        facts::time_media_fact_reading(&binary)?;
    }
    if is_asked(Part::Station) {
        station::measure(&binary, scale)?;
    }
    if matches!(arguments.only[..], [Part::Seals | Part::Facts | Part::Station]) {
        return Ok(());
    }
    if is_asked(Part::Stages) || is_asked(Part::Repair) {
        let stages = measured.stages.insert(stages::measure(scale)?);
        if arguments.only.contains(&Part::Repair) {
            let node_mib = arguments.node_mib.unwrap_or_else(|| scale.pick(8192, 512));
            measured.figures.extend(repair::measure(&binary, scale, node_mib)?.named_figures(stages));
        }
    }
    let count = arguments.items.unwrap_or_else(|| scale.pick(10_000_000, 20_000));
    if arguments.only.contains(&Part::Disposal) {
        measured.figures.extend(catalogue::disposal::measure(&binary, scale, count, arguments.keep.as_deref())?);
    }
    if arguments.only.contains(&Part::Catalogue) {
        measured.figures.extend(catalogue::measure(&binary, scale, count, arguments.keep.as_deref())?);
    }
    if is_asked(Part::Holds) {
        let count = arguments.items.unwrap_or_else(|| scale.pick(1_000_000, 20_000));
        measured.figures.extend(catalogue::holds::measure(count, arguments.keep.as_deref())?);
    }
    if arguments.only.contains(&Part::Upgrade) {
        measured.figures.extend(catalogue::upgrade::measure(&binary, arguments.items.unwrap_or(200_000))?);
    }
    if arguments.only.contains(&Part::Films) {
        let count = arguments.items.unwrap_or_else(|| scale.pick(1_000_000, 20_000));
        measured.figures.extend(catalogue::films::measure(&binary, count)?);
    }
    if arguments.only.contains(&Part::Package) {
        measured.figures.extend(package::measure(&binary, scale)?);
    }
    if is_asked(Part::E2e) {
        measured.whole = Some(cluster::measure(&binary, scale)?);
    }
    if is_asked(Part::Custody) {
        measured.custody = Some(custody::measure(&binary, scale)?);
    }
    if let Some(command) = &arguments.peer {
        measured.peer = peer::measure(command)?;
    }
    let folder = beside.parent().unwrap_or_else(|| Path::new(".")).join("bench");
    report::write_and_print(&folder, &measured)
}

/// What was measured: all parts, or those that were asked for.
#[derive(Clone, Debug, Default)]
struct Measured {
    stages: Option<stages::Stages>,
    whole: Option<cluster::Whole>,
    custody: Option<custody::Custody>,
    /// Of repair and the catalogue, each under its key.
    figures: Vec<(&'static str, f64)>,
    peer: Vec<peer::PeerRun>,
}

fn print_progress(text: &str) {
    eprintln!("bench: {text}");
}

/// The scheme that everything is measured with.
fn erasure_scheme() -> ErasureScheme {
    ErasureScheme::new(4, 2).expect("4+2 is a scheme")
}

/// One worker costs less than two on machines with few cores.
fn single_worker_runtime() -> Result<Runtime> {
    Builder::new_multi_thread().worker_threads(1).enable_all().build().context("could not start a runtime")
}
