//! What goes wrong with a district's line in a fault round. It follows from the seed, and always ends with a healed network.

use std::thread;
use std::time::Duration;

use crate::network::{Link, Network};
use crate::random::Random;

const DISTRICTS: [[&str; 2]; 3] = [["n1", "n4"], ["n2", "n5"], ["n3", "n6"]];
/// How long the buffer of a full line holds each byte.
const QUEUE: Duration = Duration::from_millis(400);

/// A bad spell of one district's line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BadLine {
    district_index: usize,
    outward: Flow,
    inward: Flow,
    kbit_per_second: u64,
    length: Duration,
}

/// The state of one direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flow {
    Open,
    Slow,
    /// Other traffic takes three quarters of the slow line, and keeps its buffer full.
    Full,
    Silent,
}

impl BadLine {
    pub(crate) fn draw_at_random(random: &mut Random) -> Self {
        let both = *random.choose(&[Flow::Slow, Flow::Full]);
        let one = *random.choose(&[Flow::Slow, Flow::Full, Flow::Silent]);
        let (outward, inward) = *random.choose(&[(both, both), (both, both), (one, Flow::Open), (Flow::Open, one)]);
        Self {
            district_index: random.next_index(DISTRICTS.len()),
            outward,
            inward,
            kbit_per_second: *random.choose(&[2_000, 6_000, 20_000]),
            length: Duration::from_secs(8 + random.next_below(20)),
        }
    }

    /// Returns when the spell is over.
    pub(crate) fn degrade_wait_and_heal(self, network: &Network) {
        let inside = DISTRICTS[self.district_index];
        let outside: Vec<&str> = DISTRICTS.into_iter().flatten().filter(|node| !inside.contains(node)).collect();
        let bytes_per_second = self.kbit_per_second * 1000 / 8;
        for (flow, from, to) in [(self.outward, &inside[..], &outside[..]), (self.inward, &outside[..], &inside[..])] {
            match flow {
                Flow::Open => {}
                Flow::Slow => {
                    network.limit_bandwidth(from, to, bytes_per_second);
                }
                Flow::Full => {
                    network.limit_bandwidth(from, to, bytes_per_second / 4);
                    network.set_links_one_way(from, to, Link::Delay(QUEUE));
                }
                Flow::Silent => network.set_links_one_way(from, to, Link::Silent),
            }
        }
        thread::sleep(self.length);
        network.heal();
    }
}
