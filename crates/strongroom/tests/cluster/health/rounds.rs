//! Rounds of one wrong clock and one bad line. What status, readiness and `ok-to-stop` say is held against what then happens.

use std::thread;
use std::time::Duration;

use strongroom_testkit::{Link, Random, clocks, wait_for};

use super::town::{NODES, Town};

#[test]
fn health_is_true_under_wrong_clocks_and_cut_lines() {
    let town = Town::up();
    let count = std::env::var("HEALTH_ROUNDS").map_or(1, |count| count.parse().expect("a number"));
    (0..count).for_each(|round| play_clock_and_network_fault_round(&town, round));
}

#[expect(clippy::print_stderr, reason = "the test runner shows it beside a failure")]
fn play_clock_and_network_fault_round(town: &Town, round: usize) {
    let mut random = Random::new(round as u64);
    let (cluster, first, wrong) = (&town.cluster, random.next_index(3), *random.choose(&NODES));
    let [one, other, third] = [0, 1, 2].map(|step| NODES[(first + step) % 3]);
    let offsets = [&["+365d"][..], &["+2", "+4", "+6", "+9", "+15", "+30"], &["-3650d"], &["-20m"]][round % 4];
    eprintln!("round {round}: the clock of {wrong} goes {offsets:?}, and the line from {one} to {other} fails");
    town.wait_until_all_healthy();
    for offset in offsets {
        clocks::set_offset(cluster, &[wrong], offset);
        town.assert_ingest_works();
        // A clock drifts over several pings.
        thread::sleep(Duration::from_secs(1));
    }
    for node in NODES {
        wait_for("a word of the clock", || {
            town.status(node).to_string().contains(&format!("the clock of {wrong} is out"))
        });
    }
    wait_for("its alert", || {
        town.would_concern_alert("Concern", "CLOCK_OUT", &NODES)
            && !town.would_concern_alert("Concern", "LINE_CUT", &NODES)
    });

    match round % 3 {
        0 => town.network.set_links_both_ways(&[one], &[other], Link::Reset),
        1 => town.network.set_links_one_way(&[one], &[other], Link::Silent),
        _ => town.network.set_links_both_ways(&[one], &[other], Link::Silent),
    }
    assert!(
        !town.run_through_node(third, &format!("cluster ok-to-stop {third}")).status.success(),
        "the other two cannot work together"
    );
    wait_for("a word of the line", || {
        town.status(third).to_string().contains(&format!("{one} does not reach {other}"))
    });
    wait_for("its alert", || town.would_concern_alert("Concern", "LINE_CUT", &NODES));
    for node in NODES {
        wait_for("true readiness", || {
            town.is_ready(node)
                == cluster.probe_which_commands_succeed(
                    &cluster.write_context_for_addresses(node, &[town.address(node, "client")]),
                    &[&["cluster", "clock"]],
                )[0]
        });
    }
    wait_for("a yes for one end", || {
        town.run_through_node(third, &format!("cluster ok-to-stop {one}")).status.success()
    });
    cluster.run_dev_verb_on_nodes("stop", &[one]);
    town.assert_ingest_works();

    // It may start with the wrong clock.
    town.network.heal();
    cluster.run_dev_verb_on_nodes("start", &[one]);
    town.assert_ingest_works();
    clocks::set_offset(cluster, &[wrong], "+0");
    town.wait_until_all_healthy();
}
