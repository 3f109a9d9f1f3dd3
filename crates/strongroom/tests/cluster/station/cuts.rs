//! The power fails at a write or sync of a station, and what was not synced is gone.

use std::os::unix::process::ExitStatusExt as _;

use strongroom_testkit::dock::{
    Dock, STATIONS, bay_summary, find_bay_in_status, make_wav_bytes, wav_path_on_card, write_file_with_parents,
};
use strongroom_testkit::shim::{Moment, Rule};
use strongroom_testkit::{Loss, Random, Shim, wait_for};

use super::{items_with_content, start_cluster, start_of_next_second, was_cleared};

/// Each round is a new station under one name, and a cluster takes only 256 of those.
const ROUNDS_PER_CLUSTER: usize = 100;
/// The shim ends a process with this signal.
const SIGKILL: i32 = 9;

/// About every sixth point; `STATION_CUTS=all` cuts before and after each.
#[test]
fn a_power_cut_at_any_write_loses_nothing_doubles_nothing_and_deletes_nothing_early() {
    let is_thorough = std::env::var("STATION_CUTS").is_ok_and(|cuts| cuts == "all");
    let points = u32::try_from(play_rounds(&[(0, Rule::Trace)])[0].points).expect("few");
    assert!(points > 40, "{points}");
    let all = (1..=points)
        .flat_map(|number| [Moment::Before, Moment::After].map(|moment| Rule::Kill { number, moment, path: "/" }));
    let rounds: Vec<_> = (1..).zip(all.step_by(if is_thorough { 1 } else { 11 })).collect();
    // A station's writes vary a little from run to run, so it may finish before one of the last points.
    let cut = rounds.chunks(ROUNDS_PER_CLUSTER).flat_map(play_rounds).filter(|round| round.was_cut).count();
    let told = format!("the power failed in {cut} of {} rounds", rounds.len());
    assert!(cut * 4 > rounds.len() * 3, "{told}");
    eprintln!("{told}");
}

struct Round {
    /// The writes and syncs that were traced.
    points: usize,
    /// The power failed before the station had finished.
    was_cut: bool,
}

/// Plays numbered rounds on a new cluster.
fn play_rounds(rounds: &[(u32, Rule<'_>)]) -> Vec<Round> {
    let cluster = start_cluster();
    std::fs::create_dir(cluster.scratch_path(STATIONS)).expect("a folder");
    let (shim, mut random) =
        (Shim::new(&cluster.scratch_path("shim"), &cluster.scratch_path(STATIONS)), Random::new(7));
    let mut round = |round: u32, rule: Rule<'_>| {
        let name = format!("s{round}");
        let mut dock = Dock::new(&cluster, &name, 1, "");
        // The card is under the shim too, so that its deletions are points.
        let (card, film) = (dock.path("card"), wav_path_on_card("D1", start_of_next_second().plus_ms(-60_000), round));
        let track = format!("$GPRMC,round {round}\n").into_bytes();
        let files =
            [(card.join(&film), make_wav_bytes(2, round.into())), (card.join(&film).with_extension("gps"), track)];
        files.iter().for_each(|(path, bytes)| write_file_with_parents(path, bytes));
        dock.plug_card(1, &card);
        dock.environment = shim.environment_variables(None);
        shim.set_rules(&[rule]);
        dock.start();
        let is_over = |dock: &Dock<'_>| {
            let tile = bay_summary(&find_bay_in_status(&dock.status(), "1"));
            tile.starts_with("sealed") && files.iter().all(|(path, _)| !path.exists())
        };
        let is_finished =
            |dock: &Dock<'_>| dock.path("state/dockings").read_dir().is_ok_and(|mut left| left.next().is_none());
        wait_for("the cut, or the end", || dock.pid().is_none() || (is_over(&dock) && is_finished(&dock)));
        let end = dock.exit_status();
        assert!(end.is_none_or(|end| end.signal() == Some(SIGKILL)), "{rule:?}: the station ended by itself, {end:?}");
        dock.kill();
        let points = shim.take_trace(&name).len();
        shim.set_rules(&[]);
        let gone: Vec<_> = files.iter().filter(|(path, _)| !path.exists()).collect();
        shim.cut_power(&name, [Loss::All, Loss::Some, Loss::Torn][round as usize % 3], &mut random);
        for (path, bytes) in gone {
            let copy = cluster.scratch_path("again");
            write_file_with_parents(&copy, bytes);
            let verified = cluster
                .build_command(&["verify", "--receipts"])
                .args([dock.path("state/receipts"), copy])
                .output()
                .expect("runs");
            assert!(verified.status.success(), "{rule:?}: {} went without a durable receipt", path.display());
            assert!(
                was_cleared(&cluster, &items_with_content(&cluster, bytes)[0]),
                "{rule:?}: it went without a record"
            );
        }
        dock.start();
        // A track whose recording has gone is nothing that the station would delete.
        let is_taken = |dock: &Dock<'_>| {
            let status = dock.status();
            status["backlog_files"] == 0
                && find_bay_in_status(&status, "1")["state"] == "sealed"
                && !files[0].0.exists()
        };
        wait_for(&format!("the clearing after {rule:?}"), || is_taken(&dock));
        assert_eq!(files.each_ref().map(|(_, bytes)| items_with_content(&cluster, bytes).len()), [1, 1], "{rule:?}");
        Round { points, was_cut: end.is_some() }
    };
    rounds.iter().map(|&(number, rule)| round(number, rule)).collect()
}
