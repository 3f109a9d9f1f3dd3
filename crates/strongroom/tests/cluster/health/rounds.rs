//! Rounds of one wrong clock and one bad line. What status, readiness and `ok-to-stop` say is held against what then happens.

use std::thread;
use std::time::Duration;

use strongroom_testkit::{Link, Random, clocks, wait_for};

use super::town::{NODES, Town};

#[test]
fn health_is_true_under_wrong_clocks_and_cut_lines() {
    let town = Town::up();
    let count = std::env::var("HEALTH_ROUNDS").map_or(1, |count| count.parse().expect("a number"));
    (0..count).for_each(|round| play(&town, round));
}

#[expect(clippy::print_stderr, reason = "the test runner shows it beside a failure")]
fn play(town: &Town, round: usize) {
    let mut random = Random::new(round as u64);
    let (cluster, first, wrong) = (&town.cluster, random.position(3), *random.one_of(&NODES));
    let [one, other, third] = [0, 1, 2].map(|step| NODES[(first + step) % 3]);
    let offsets = [&["+365d"][..], &["+2", "+4", "+6", "+9", "+15", "+30"], &["-3650d"], &["-20m"]][round % 4];
    eprintln!("round {round}: the clock of {wrong} goes {offsets:?}, and the line from {one} to {other} fails");
    town.await_health();
    for offset in offsets {
        clocks::set(cluster, &[wrong], offset);
        town.takes_footage();
        // A clock drifts over several pings.
        thread::sleep(Duration::from_secs(1));
    }
    for node in NODES {
        wait_for("a word of the clock", || {
            town.status(node).to_string().contains(&format!("the clock of {wrong} is out"))
        });
    }
    wait_for("its alert", || town.fires("ClockOut", &NODES) && !town.fires("LineCut", &NODES));

    match round % 3 {
        0 => town.network.between_all(&[one], &[other], Link::Reset),
        1 => town.network.set(&[one], &[other], Link::Silent),
        _ => town.network.between_all(&[one], &[other], Link::Silent),
    }
    assert!(
        !town.through(third, &format!("cluster ok-to-stop {third}")).status.success(),
        "the other two cannot work together"
    );
    wait_for("a word of the line", || {
        town.status(third).to_string().contains(&format!("{one} does not reach {other}"))
    });
    wait_for("its alert", || town.fires("LineCut", &NODES));
    for node in NODES {
        wait_for("true readiness", || {
            town.is_ready(node)
                == cluster.succeed(&cluster.context_at(node, &[town.address(node, "client")]), &[&["cluster", "clock"]])
                    [0]
        });
    }
    wait_for("a yes for one end", || town.through(third, &format!("cluster ok-to-stop {one}")).status.success());
    cluster.on("stop", &[one]);
    town.takes_footage();

    // It may start with the wrong clock.
    town.network.heal();
    cluster.on("start", &[one]);
    town.takes_footage();
    clocks::set(cluster, &[wrong], "+0");
    town.await_health();
}
