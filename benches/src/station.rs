//! An ingest station against `ingest`, over six nodes: 25 cards at once, ten times the files, and nothing to do.
//!
//! Cards are folders on the disk that also has the spool and the shards. Both programs begin with them out of the page cache.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use strongroom_testkit::dock::{Dock, make_wav_bytes, wav_path_on_card, write_file_with_parents};
use strongroom_testkit::{Cluster, Shape, wait_for};
use strongroom_types::UnixMillis;

use crate::{Scale, print_progress, sys};

const CARDS: u32 = 25;
const IDLE: Duration = Duration::from_secs(20);

struct Bench {
    cluster: Cluster,
    seed: u64,
}

pub(crate) fn measure(binary: &Path, scale: Scale) -> Result<()> {
    let mut bench = Bench { cluster: Cluster::start_new(binary, Shape::default()), seed: 0 };
    // 8,000 bytes are a second.
    let files = scale.pick(2, 1);
    let seconds = scale.pick(4000, 500);
    let mib = f64::from(CARDS * files * seconds) * 8000.0 / f64::from(1 << 20);
    for _ in 0..scale.pick(3, 1) {
        let ingest = bench.time_ingest(files, seconds)?;
        let (sealed, resident, _) = bench.measure_docking(files, seconds, false, Duration::ZERO)?;
        let (cleared, resident_clearing, _) = bench.measure_docking(files, seconds, true, Duration::ZERO)?;
        let share = |took| 100.0 * ingest.div_duration_f64(took);
        print_progress(&format!(
            "station, {CARDS} cards, {mib:.0} MiB: ingest {:.0} MiB/s; sealed at {:.0} % of that, and cleared at {:.0} %; {} MiB of memory",
            mib / ingest.as_secs_f64(),
            share(sealed),
            share(cleared),
            resident.max(resident_clearing) >> 20
        ));
    }
    let few = scale.pick(20, 2);
    let (short, ..) = bench.measure_docking(few, 1, true, Duration::ZERO)?;
    let (long, resident, idle) = bench.measure_docking(10 * few, 1, true, IDLE)?;
    print_progress(&format!(
        "station, {} small files: {short:.1?}; ten times as many take {:.1} times as long, in {} MiB; then it idles at {:.2} % of a core",
        CARDS * few,
        long.div_duration_f64(short),
        resident >> 20,
        100.0 * idle.div_duration_f64(IDLE)
    ));
    Ok(())
}

impl Bench {
    fn time_ingest(&mut self, files: u32, seconds: u32) -> Result<Duration> {
        let (folder, _) = self.create_camera_cards(files, seconds)?;
        let began = Instant::now();
        self.cluster.run_expecting_success(&[
            "ingest",
            "--device",
            "D1",
            "--unit",
            "U1",
            &folder.path().to_string_lossy(),
        ]);
        Ok(began.elapsed())
    }

    /// The time until every bay is green, the station's largest memory, and its CPU time while it then idles.
    fn measure_docking(
        &mut self,
        files: u32,
        seconds: u32,
        clears: bool,
        idle: Duration,
    ) -> Result<(Duration, u64, Duration)> {
        let (_folder, cards) = self.create_camera_cards(files, seconds)?;
        let mut dock = Dock::new(&self.cluster, &self.seed.to_string(), CARDS, "");
        if !clears {
            let settings = dock.path("station.toml");
            std::fs::write(&settings, std::fs::read_to_string(&settings)?.replace("'dcim'", ""))?;
        }
        dock.start();
        wait_for("the station", || dock.status()["connected"] == true);
        let pid = dock.pid().context("the station has ended")?;
        let began = Instant::now();
        (1..).zip(&cards).for_each(|(bay, card)| dock.plug_card(bay, card));
        loop {
            sleep(Duration::from_millis(200));
            let status = dock.status();
            let bays = status["bays"].as_array().context("the station does not answer")?;
            ensure!(bays.iter().all(|bay| bay["state"] != "trouble"), "{status}");
            if bays
                .iter()
                .all(|bay| bay["state"] == "sealed" && bay[if clears { "deleted" } else { "sealed" }] == files)
            {
                break;
            }
        }
        let took = began.elapsed();
        sleep(idle / 4);
        let before = sys::cpu_time_of_pid(pid)?;
        sleep(idle);
        let measured = (took, sys::peak_resident_bytes(pid)?, sys::cpu_time_of_pid(pid)? - before);
        dock.kill();
        std::fs::remove_dir_all(dock.path("state"))?;
        Ok(measured)
    }

    fn create_camera_cards(&mut self, files: u32, seconds: u32) -> Result<(tempfile::TempDir, Vec<PathBuf>)> {
        let folder = tempfile::tempdir()?;
        let (cards, mut paths): (Vec<_>, _) =
            ((0..CARDS).map(|card| folder.path().join(card.to_string())).collect(), Vec::new());
        for (card, counter) in cards.iter().flat_map(|card| (0..files).map(move |counter| (card, counter))) {
            self.seed += 1;
            let start = UnixMillis(1_767_225_600_000 + 1000 * i64::try_from(self.seed)?);
            let path = card.join(wav_path_on_card("D1", start, counter));
            write_file_with_parents(&path, &make_wav_bytes(seconds, self.seed));
            paths.push(path);
        }
        ensure!(Command::new("sync").status()?.success(), "sync failed");
        for path in paths {
            rustix::fs::fadvise(File::open(path)?, 0, None, rustix::fs::Advice::DontNeed)?;
        }
        Ok((folder, cards))
    }
}
