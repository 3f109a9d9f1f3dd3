//! Crash points of a station: `ingest` ends at its n-th change or sync of its own files, which are the state of the upload
//! and the receipt; the last changes are then durable, lost or torn; and the same `ingest` is done again. There must be one item,
//! and a receipt that verifies and outlives a power cut.
//!
//! Where the process alone was gone, a second run may end as well: what it found unsynced, it must not have relied on.
//! All of it is in one process and one folder, so the same point always comes to the same, except in a batch.

use std::collections::BTreeSet;
use std::fmt;
use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::Output;

use serde_json::Value;

use crate::cluster::{Cluster, Shape};
use crate::crashes::{Fate, Slice, Summary, ingest_arguments_for_files};
use crate::data;
use crate::history::History;
use crate::powercut::Loss;
use crate::random::Random;
use crate::rounds::{Failed, copy_request_arguments, panic_text};
use crate::shim::{Rule, Shim};
use crate::wait::wait_for;

/// Holds the folders of the stations.
const STATIONS: &str = "stations";
/// A run that finds a state and a receipt syncs each and its folder: so many more changes than in an undisturbed run.
const MORE_OF_A_SECOND_RUN: u32 = 4;
const SIGKILL: i32 = 9;

/// How an original travels.
#[derive(Clone, Copy, Debug)]
enum Travel {
    /// In one call.
    Whole,
    /// In a stream.
    Streamed,
    /// With others. The first goes alone, and on a busy machine up to seven more do.
    Batched,
}

impl Travel {
    const fn file_count(self) -> u64 {
        match self {
            Self::Whole | Self::Streamed => 1,
            Self::Batched => 12,
        }
    }

    const fn file_size_bytes(self) -> usize {
        match self {
            Self::Whole | Self::Batched => 3000,
            Self::Streamed => (4 << 20) + 500,
        }
    }
}

/// Where a run ends.
#[derive(Clone, Copy, Debug)]
struct End {
    number: u32,
    fate: Fate,
}

/// Where the runs of one original end.
#[derive(Clone, Debug)]
struct Point {
    travel: Travel,
    ends: Vec<End>,
}

impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Station, {:?}", self.travel)?;
        self.ends.iter().try_for_each(|end| write!(f, ", at {} {:?}", end.number, end.fate))
    }
}

/// Plays points of `slice`, telling each; stops at the first that fails.
pub fn play_crash_points(binary: &Path, slice: &Slice, mut tell: impl FnMut(usize, &str)) -> Result<Summary, Failed> {
    let mut dock: Option<Dock> = None;
    let mut summary = Summary::default();
    let points = run_catching_panic(&mut dock, 0, |dock| dock.insert(Dock::new(binary)).discover_crash_points())?;
    summary.points = points.len();
    summary.areas.insert("Station at receipts".to_owned(), points.len());
    for (position, point) in run_catching_panic(&mut dock, slice.from, |_| slice.choose_points(points))? {
        let reached = run_catching_panic(&mut dock, position, |dock| {
            dock.as_mut().expect("made above").play_crash_point(&point, &mut Random::new(slice.seed ^ position as u64))
        })
        .map_err(|failed| Failed { why: format!("{point}: {}", failed.why), ..failed })?;
        summary.played += 1;
        summary.items += usize::try_from(point.travel.file_count()).expect("a few");
        summary.reached += usize::from(reached);
        let reached = if reached { "" } else { ", not reached" };
        tell(position, &format!("{point}{reached}"));
    }
    run_catching_panic(&mut dock, summary.played, |dock| {
        dock.as_mut().expect("made above").assert_copies_survive_cut()
    })?;
    run_catching_panic(&mut dock, summary.played, |dock| dock.as_mut().expect("made above").check_ledger())?;
    Ok(summary)
}

fn run_catching_panic<T>(
    dock: &mut Option<Dock>,
    position: usize,
    act: impl FnOnce(&mut Option<Dock>) -> T,
) -> Result<T, Failed> {
    catch_unwind(AssertUnwindSafe(|| act(dock))).map_err(|panic| Failed {
        round: position as u64,
        why: panic_text(&*panic),
        folder: dock.as_mut().map(|dock| dock.cluster.stop_and_keep_folder()),
    })
}

/// A cluster and its stations.
struct Dock {
    cluster: Cluster,
    shim: Shim,
    history: History,
    stations: u64,
}

/// A station with its originals. Each has a folder of its own, so that no cut reaches into what was before.
struct Station {
    name: String,
    files: Vec<PathBuf>,
}

impl Station {
    fn files_with_receipts(&self) -> Vec<PathBuf> {
        self.files.iter().filter(|file| file.with_extension("receipt").exists()).cloned().collect()
    }

    fn state_folder(&self) -> PathBuf {
        self.files[0].with_file_name("state")
    }
}

impl Dock {
    fn new(binary: &Path) -> Self {
        let cluster = Cluster::start_new(binary, Shape { scheme: "2+1", ..Shape::three_nodes() });
        let stations = cluster.scratch_path(STATIONS);
        fs::create_dir_all(&stations).expect("a folder for the stations");
        let shim = Shim::new(&cluster.scratch_path("shim"), &stations);
        Self { cluster, shim, history: History::default(), stations: 0 }
    }

    /// Every change that an undisturbed run makes, with each fate; and after a run whose process alone was gone, every
    /// change of a second one.
    fn discover_crash_points(&mut self) -> Vec<Point> {
        [Travel::Whole, Travel::Streamed, Travel::Batched]
            .into_iter()
            .flat_map(|travel| enumerate_crash_points(travel, self.count_changes_in_run(travel)))
            .collect()
    }

    fn count_changes_in_run(&mut self, travel: Travel) -> u32 {
        let mut trace = Vec::new();
        // Only an original that goes alone gets a draft of its journal entry.
        wait_for("a run with a batch", || {
            trace = self.trace_undisturbed_ingest(travel);
            let alone: BTreeSet<_> = trace.iter().filter(|path| path.ends_with(".json.new")).collect();
            !matches!(travel, Travel::Batched) || (1..travel.file_count() - 1).contains(&(alone.len() as u64))
        });
        u32::try_from(trace.len()).expect("a run is short")
    }

    /// The path of each change of an undisturbed run.
    fn trace_undisturbed_ingest(&mut self, travel: Travel) -> Vec<String> {
        let station = self.create_station_with_files(travel);
        self.shim.set_rules(&[Rule::Trace]);
        let item = self.ingest_expecting_success(&station);
        self.shim.set_rules(&[]);
        let trace = self.shim.take_trace(&station.name);
        self.assert_receipts_survive_cut(&station, &item);
        trace
    }

    /// Plays one point; whether every run ended where it says.
    fn play_crash_point(&mut self, point: &Point, random: &mut Random) -> bool {
        let station = self.create_station_with_files(point.travel);
        let done = point.ends.iter().find_map(|end| self.ingest_until_crash_point(&station, *end, random));
        let item = done.clone().unwrap_or_else(|| self.ingest_expecting_success(&station));
        self.assert_receipts_survive_cut(&station, &item);
        self.history.assert_catalogue_lists_items(&self.cluster);
        done.is_none()
    }

    /// A run that ends there. One that ends before has ingested the original.
    fn ingest_until_crash_point(&self, station: &Station, end: End, random: &mut Random) -> Option<Value> {
        let path = format!("/{STATIONS}/");
        self.shim.set_rules(&[Rule::Kill { number: end.number, moment: end.fate.kill_moment(), path: &path }]);
        let output = self.run_ingest(station);
        self.shim.set_rules(&[]);
        if output.status.success() {
            return Some(parse_stdout_json(&output));
        }
        assert_eq!(output.status.signal(), Some(SIGKILL), "{}", String::from_utf8_lossy(&output.stderr));
        if let Some(loss) = end.fate.power_cut_loss() {
            self.shim.cut_power(&station.name, loss, random);
        }
        self.history.assert_receipts_verify(&self.cluster, &station.files_with_receipts());
        None
    }

    /// Checks that an acknowledged item is there after a power cut, and that ingesting it again changes nothing.
    fn assert_receipts_survive_cut(&mut self, station: &Station, items: &Value) {
        self.shim.cut_power(&station.name, Loss::All, &mut Random::new(0));
        // Look before the next run, which would fetch a lost receipt again.
        assert_eq!(station.files_with_receipts(), station.files, "a receipt is gone");
        let again = self.ingest_expecting_success(station);
        for (at, file) in station.files.iter().enumerate() {
            self.history.remember_ingested_item(file, &items[at]);
            assert_eq!(again[at]["already_ingested"], true, "the receipt is gone: {again:#}");
            assert_eq!(again[at]["item"], items[at]["item"], "one original, two items");
        }
        self.history.assert_receipts_verify(&self.cluster, &station.files);
        let in_folder = |folder: &Path| {
            let entries = fs::read_dir(folder).expect("lists").map(|it| it.expect("an entry").path());
            entries.collect::<BTreeSet<_>>()
        };
        let left = in_folder(station.files[0].parent().expect("a folder"));
        let wanted = station.files.iter().flat_map(|file| [file.clone(), file.with_extension("receipt")]);
        assert_eq!(left, wanted.chain([station.state_folder()]).collect(), "something was left behind");
        assert_eq!(
            in_folder(&station.state_folder().join("originals")).len(),
            station.files.len(),
            "one original, two memories"
        );
    }

    /// The copies of small items share their syncs. Once the command has ended, they must outlive a power cut.
    fn assert_copies_survive_cut(&mut self) {
        let station = self.create_station_with_files(Travel::Batched);
        let random = &mut Random::new(0);
        self.assert_receipts_survive_cut(&station, &self.ingest_expecting_success(&station));
        let items = self.history.sample_item_ids(&station.files, 0, random);
        let request = self.cluster.run_for_json(&copy_request_arguments(&items))["request"]
            .as_str()
            .expect("a number")
            .to_owned();
        self.cluster.run_expecting_success(&["--as", "approver", "request", "approve", &request]);
        let folder = station.files[0].with_file_name("copies");
        let words =
            ["--as", "archivist", "--output", "json", "copy-out", &request, "--to", folder.to_str().expect("UTF-8")];
        let output = self
            .cluster
            .build_command(&words)
            .envs(self.shim.environment_variables(None))
            .output()
            .expect("the binary runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        self.shim.cut_power(&station.name, Loss::All, random);
        let copied = parse_stdout_json(&output);
        self.history.assert_copies_match(&copied, &items);
        let copies =
            copied["items"].as_array().expect("items").iter().map(|it| it["path"].as_str().expect("a path").into());
        self.history.assert_receipts_verify(&self.cluster, &copies.collect::<Vec<_>>());
    }

    fn create_station_with_files(&mut self, travel: Travel) -> Station {
        self.stations += 1;
        let name = format!("s{}", self.stations);
        let folder = self.cluster.scratch_path(STATIONS).join(&name);
        fs::create_dir(&folder).expect("a folder");
        let files = (0..travel.file_count()).map(|number| {
            let file = folder.join(format!("original-{number}"));
            fs::write(&file, data::seeded_random_bytes(travel.file_size_bytes(), self.stations * 100 + number))
                .expect("writes an original");
            file
        });
        Station { name, files: files.collect() }
    }

    fn run_ingest(&self, station: &Station) -> Output {
        let words = [ingest_arguments_for_files(&station.files), vec!["--output", "json"]].concat();
        let mut command = self.cluster.build_command(&words);
        command.env("STRONGROOM_STATE", station.state_folder()).envs(self.shim.environment_variables(None));
        command.output().expect("the binary runs")
    }

    fn ingest_expecting_success(&self, station: &Station) -> Value {
        let output = self.run_ingest(station);
        assert!(output.status.success(), "{}: {}", station.name, String::from_utf8_lossy(&output.stderr));
        parse_stdout_json(&output)
    }

    fn check_ledger(&mut self) {
        self.history.read_and_check_ledger(&self.cluster);
    }
}

fn parse_stdout_json(output: &Output) -> Value {
    serde_json::from_slice(&output.stdout).expect("JSON on stdout")
}

fn enumerate_crash_points(travel: Travel, changes: u32) -> Vec<Point> {
    let mut points = Vec::new();
    for number in 1..=changes {
        for fate in [Fate::Persisted, Fate::Lost, Fate::Torn] {
            points.push(Point { travel, ends: vec![End { number, fate }] });
        }
        let first = End { number, fate: Fate::Persisted };
        let seconds = match travel {
            Travel::Whole | Travel::Streamed => 1..=changes + MORE_OF_A_SECOND_RUN,
            // All pairs of a batch's changes would crowd out the other points.
            Travel::Batched => number..=number,
        };
        for number in seconds {
            for fate in [Fate::Lost, Fate::Torn] {
                points.push(Point { travel, ends: vec![first, End { number, fate }] });
            }
        }
    }
    points
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_change_is_a_point_with_every_fate_alone_and_before_a_second_run() {
        let told: Vec<_> = enumerate_crash_points(Travel::Whole, 2).iter().map(Point::to_string).collect();
        assert_eq!(told.len(), 2 * 3 + 2 * (2 + MORE_OF_A_SECOND_RUN as usize) * 2, "{told:?}");
        assert!(told.contains(&"Station, Whole, at 2 Torn".to_owned()), "{told:?}");
        assert!(told.contains(&"Station, Whole, at 1 Persisted, at 4 Lost".to_owned()), "{told:?}");
    }
}
