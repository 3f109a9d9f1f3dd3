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
use crate::crashes::{Fate, Slice, Summary, ingest_all_words};
use crate::data;
use crate::history::History;
use crate::powercut::Loss;
use crate::random::Random;
use crate::rounds::{Failed, said, submit_words};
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
    const fn count(self) -> u64 {
        match self {
            Self::Whole | Self::Streamed => 1,
            Self::Batched => 12,
        }
    }

    const fn bytes(self) -> usize {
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
pub fn play(binary: &Path, slice: &Slice, mut tell: impl FnMut(usize, &str)) -> Result<Summary, Failed> {
    let mut dock: Option<Dock> = None;
    let mut summary = Summary::default();
    let points = guarded(&mut dock, 0, |dock| dock.insert(Dock::new(binary)).points())?;
    summary.points = points.len();
    summary.areas.insert("Station at receipts".to_owned(), points.len());
    for (position, point) in guarded(&mut dock, slice.from, |_| slice.of(points))? {
        let reached = guarded(&mut dock, position, |dock| {
            dock.as_mut().expect("made above").play(&point, &mut Random::new(slice.seed ^ position as u64))
        })
        .map_err(|failed| Failed { why: format!("{point}: {}", failed.why), ..failed })?;
        summary.played += 1;
        summary.items += usize::try_from(point.travel.count()).expect("a few");
        summary.reached += usize::from(reached);
        let reached = if reached { "" } else { ", not reached" };
        tell(position, &format!("{point}{reached}"));
    }
    guarded(&mut dock, summary.played, |dock| dock.as_mut().expect("made above").check_copy_out())?;
    guarded(&mut dock, summary.played, |dock| dock.as_mut().expect("made above").check_ledger())?;
    Ok(summary)
}

fn guarded<T>(dock: &mut Option<Dock>, position: usize, act: impl FnOnce(&mut Option<Dock>) -> T) -> Result<T, Failed> {
    catch_unwind(AssertUnwindSafe(|| act(dock))).map_err(|panic| Failed {
        round: position as u64,
        why: said(&*panic),
        folder: dock.as_mut().map(|dock| dock.cluster.keep()),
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
    fn with_receipts(&self) -> Vec<PathBuf> {
        self.files.iter().filter(|file| file.with_extension("receipt").exists()).cloned().collect()
    }

    fn state(&self) -> PathBuf {
        self.files[0].with_file_name("state")
    }
}

impl Dock {
    fn new(binary: &Path) -> Self {
        let cluster = Cluster::up(binary, Shape { scheme: "2+1", ..Shape::three() });
        let stations = cluster.path(STATIONS);
        fs::create_dir_all(&stations).expect("a folder for the stations");
        let shim = Shim::new(&cluster.path("shim"), &stations);
        Self { cluster, shim, history: History::default(), stations: 0 }
    }

    /// Every change that an undisturbed run makes, with each fate; and after a run whose process alone was gone, every
    /// change of a second one.
    fn points(&mut self) -> Vec<Point> {
        [Travel::Whole, Travel::Streamed, Travel::Batched]
            .into_iter()
            .flat_map(|travel| points_of(travel, self.changes(travel)))
            .collect()
    }

    fn changes(&mut self, travel: Travel) -> u32 {
        let mut trace = Vec::new();
        // Only an original that goes alone gets a draft of its journal entry.
        wait_for("a run with a batch", || {
            trace = self.trace(travel);
            let alone: BTreeSet<_> = trace.iter().filter(|path| path.ends_with(".json.new")).collect();
            !matches!(travel, Travel::Batched) || (1..travel.count() - 1).contains(&(alone.len() as u64))
        });
        u32::try_from(trace.len()).expect("a run is short")
    }

    /// The path of each change of an undisturbed run.
    fn trace(&mut self, travel: Travel) -> Vec<String> {
        let station = self.station(travel);
        self.shim.set_rules(&[Rule::Trace]);
        let item = self.ingested(&station);
        self.shim.set_rules(&[]);
        let trace = self.shim.take_trace(&station.name);
        self.finish(&station, &item);
        trace
    }

    /// Plays one point; whether every run ended where it says.
    fn play(&mut self, point: &Point, random: &mut Random) -> bool {
        let station = self.station(point.travel);
        let done = point.ends.iter().find_map(|end| self.run_to(&station, *end, random));
        let item = done.clone().unwrap_or_else(|| self.ingested(&station));
        self.finish(&station, &item);
        self.history.check_catalogue(&self.cluster);
        done.is_none()
    }

    /// A run that ends there. One that ends before has ingested the original.
    fn run_to(&self, station: &Station, end: End, random: &mut Random) -> Option<Value> {
        let path = format!("/{STATIONS}/");
        self.shim.set_rules(&[Rule::Kill { number: end.number, moment: end.fate.moment(), path: &path }]);
        let output = self.ingest(station);
        self.shim.set_rules(&[]);
        if output.status.success() {
            return Some(printed(&output));
        }
        assert_eq!(output.status.signal(), Some(SIGKILL), "{}", String::from_utf8_lossy(&output.stderr));
        if let Some(loss) = end.fate.loss() {
            self.shim.cut(&station.name, loss, random);
        }
        self.history.check_receipts(&self.cluster, &station.with_receipts());
        None
    }

    /// Checks that an acknowledged item is there after a power cut, and that ingesting it again changes nothing.
    fn finish(&mut self, station: &Station, items: &Value) {
        self.shim.cut(&station.name, Loss::All, &mut Random::new(0));
        // Look before the next run, which would fetch a lost receipt again.
        assert_eq!(station.with_receipts(), station.files, "a receipt is gone");
        let again = self.ingested(station);
        for (at, file) in station.files.iter().enumerate() {
            self.history.acknowledge(file, &items[at]);
            assert_eq!(again[at]["already_ingested"], true, "the receipt is gone: {again:#}");
            assert_eq!(again[at]["item"], items[at]["item"], "one original, two items");
        }
        self.history.check_receipts(&self.cluster, &station.files);
        let in_folder = |folder: &Path| {
            let entries = fs::read_dir(folder).expect("lists").map(|it| it.expect("an entry").path());
            entries.collect::<BTreeSet<_>>()
        };
        let left = in_folder(station.files[0].parent().expect("a folder"));
        let wanted = station.files.iter().flat_map(|file| [file.clone(), file.with_extension("receipt")]);
        assert_eq!(left, wanted.chain([station.state()]).collect(), "something was left behind");
        assert_eq!(
            in_folder(&station.state().join("originals")).len(),
            station.files.len(),
            "one original, two memories"
        );
    }

    /// The copies of small items share their syncs. Once the command has ended, they must outlive a power cut.
    fn check_copy_out(&mut self) {
        let (station, random) = (self.station(Travel::Batched), &mut Random::new(0));
        self.finish(&station, &self.ingested(&station));
        let items = self.history.some(&station.files, 0, random);
        let request = self.cluster.json(&submit_words(&items))["request"].as_str().expect("a number").to_owned();
        self.cluster.done(&["--as", "approver", "request", "approve", &request]);
        let folder = station.files[0].with_file_name("copies");
        let words =
            ["--as", "archivist", "--output", "json", "copy-out", &request, "--to", folder.to_str().expect("UTF-8")];
        let output = self.cluster.command(&words).envs(self.shim.environment(None)).output().expect("the binary runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        self.shim.cut(&station.name, Loss::All, random);
        let copied = printed(&output);
        self.history.compare_copies(&copied, &items);
        let copies =
            copied["items"].as_array().expect("items").iter().map(|it| it["path"].as_str().expect("a path").into());
        self.history.check_receipts(&self.cluster, &copies.collect::<Vec<_>>());
    }

    fn station(&mut self, travel: Travel) -> Station {
        self.stations += 1;
        let name = format!("s{}", self.stations);
        let folder = self.cluster.path(STATIONS).join(&name);
        fs::create_dir(&folder).expect("a folder");
        let files = (0..travel.count()).map(|number| {
            let file = folder.join(format!("original-{number}"));
            fs::write(&file, data::bytes(travel.bytes(), self.stations * 100 + number)).expect("writes an original");
            file
        });
        Station { name, files: files.collect() }
    }

    fn ingest(&self, station: &Station) -> Output {
        let words = [ingest_all_words(&station.files), vec!["--output", "json"]].concat();
        let mut command = self.cluster.command(&words);
        command.env("STRONGROOM_STATE", station.state()).envs(self.shim.environment(None));
        command.output().expect("the binary runs")
    }

    fn ingested(&self, station: &Station) -> Value {
        let output = self.ingest(station);
        assert!(output.status.success(), "{}: {}", station.name, String::from_utf8_lossy(&output.stderr));
        printed(&output)
    }

    fn check_ledger(&mut self) {
        self.history.check_ledger(&self.cluster);
    }
}

fn printed(output: &Output) -> Value {
    serde_json::from_slice(&output.stdout).expect("JSON on stdout")
}

fn points_of(travel: Travel, changes: u32) -> Vec<Point> {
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
        let told: Vec<_> = points_of(Travel::Whole, 2).iter().map(Point::to_string).collect();
        assert_eq!(told.len(), 2 * 3 + 2 * (2 + MORE_OF_A_SECOND_RUN as usize) * 2, "{told:?}");
        assert!(told.contains(&"Station, Whole, at 2 Torn".to_owned()), "{told:?}");
        assert!(told.contains(&"Station, Whole, at 1 Persisted, at 4 Lost".to_owned()), "{told:?}");
    }
}
