//! How seldom a cluster loses footage: `cargo xtask durability`, the table of `docs/operate/durability.md`.
//!
//! A volume is a Markov chain. Its state says, for each district, how many of its shards are missing, and whether the district is gone.
//! Shards go with their disk or node, or with the district; they are rebuilt one after the other, on nodes of other
//! districts for as long as their own is gone. Where more are missing than there is parity, the volume is lost, and a whole
//! one begins: how often that happens in a year is what is looked for.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write as _;

const HOURS_OF_A_YEAR: f64 = 8766.0;

/// What is taken for given. `docs/operate/durability.md` says where each figure comes from.
#[derive(Clone, Copy, Debug)]
pub struct Assumed {
    /// Disks that fail in a year, of one.
    pub disks_lost: f64,
    /// Nodes that are lost with their disks in a year, of one.
    pub nodes_lost: f64,
    /// Districts that are lost with everything in them in a year, of one.
    pub districts_lost: f64,
    /// From a loss until its shards are rebuilt elsewhere.
    pub repair_hours: f64,
    /// From the loss of a district until there are machines in its place.
    pub rebuild_hours: f64,
    /// Whether the other districts have nodes to spare for its shards meanwhile.
    pub spare_nodes: bool,
}

/// The figures of `docs/operate/durability.md`.
pub const USUAL: Assumed = Assumed {
    disks_lost: 0.02,
    nodes_lost: 0.005,
    districts_lost: 0.001,
    repair_hours: 24.0,
    rebuild_hours: 30.0 * 24.0,
    spare_nodes: true,
};

/// One district: how many of its shards are missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Part {
    missing: u32,
    is_gone: bool,
}

type State = Vec<Part>;

/// How many volumes of one are lost in a year, with `data` and `parity` shards spread evenly over the districts.
#[must_use]
pub fn lost_in_a_year(data: u32, parity: u32, districts: u32, assumed: &Assumed) -> f64 {
    let shards = data + parity;
    let sizes: Vec<u32> =
        (0..districts).map(|district| shards / districts + u32::from(district < shards % districts)).collect();
    let whole: State = vec![Part { missing: 0, is_gone: false }; sizes.len()];
    let mut numbers = BTreeMap::from([(whole.clone(), 0_usize)]);
    let (mut waiting, mut rates, mut losses) = (VecDeque::from([whole]), Vec::new(), Vec::new());
    while let Some(state) = waiting.pop_front() {
        let (mut row, mut loss) = (BTreeMap::new(), 0.0);
        for (next, rate) in steps(&state, &sizes, assumed) {
            if next.iter().map(|part| part.missing).sum::<u32>() > parity {
                loss += rate;
                continue;
            }
            let count = numbers.len();
            let number = *numbers.entry(next.clone()).or_insert_with(|| {
                waiting.push_back(next);
                count
            });
            *row.entry(number).or_insert(0.0) += rate;
        }
        // What is lost is replaced by a whole volume.
        *row.entry(0).or_insert(0.0) += loss;
        rates.push(row);
        losses.push(loss);
    }
    shares(&rates).iter().zip(&losses).map(|(share, loss)| share * loss).sum()
}

/// What can happen next, with how often it does in a year.
fn steps(state: &State, sizes: &[u32], assumed: &Assumed) -> Vec<(State, f64)> {
    let mut steps = Vec::new();
    for (at, (size, Part { missing, is_gone })) in sizes.iter().zip(state).enumerate() {
        let mut step = |part, rate| {
            let mut next = state.clone();
            next[at] = part;
            steps.push((next, rate));
        };
        let part = |missing| Part { missing, is_gone: *is_gone };
        if missing < size {
            step(part(missing + 1), f64::from(size - missing) * (assumed.disks_lost + assumed.nodes_lost));
        }
        if *missing > 0 && (!is_gone || assumed.spare_nodes) {
            step(part(missing - 1), HOURS_OF_A_YEAR / assumed.repair_hours);
        }
        if *is_gone {
            step(Part { missing: *missing, is_gone: false }, HOURS_OF_A_YEAR / assumed.rebuild_hours);
        } else {
            steps.push((without(state, sizes, at), assumed.districts_lost));
        }
    }
    steps
}

/// A district goes, with what it had taken over from others that are gone.
fn without(state: &State, sizes: &[u32], at: usize) -> State {
    let standing = state.iter().filter(|part| !part.is_gone).count();
    let standing = u32::try_from(standing).expect("few districts");
    let lost = |(other, (part, size)): (usize, (&Part, &u32))| {
        if other == at {
            return Part { missing: *size, is_gone: true };
        }
        let taken_over = if part.is_gone { (size - part.missing).div_ceil(standing) } else { 0 };
        Part { missing: part.missing + taken_over, ..*part }
    };
    state.iter().zip(sizes).enumerate().map(lost).collect()
}

/// Which share of the time a chain spends in each state. States are taken out one after the other, and nothing is ever subtracted
/// (Grassmann, Taksar and Heyman 1985), so that a share of 10⁻²⁰ is as exact as one of a half.
fn shares(rates: &[BTreeMap<usize, f64>]) -> Vec<f64> {
    let count = rates.len();
    let mut left: Vec<Vec<f64>> =
        rates.iter().map(|row| (0..count).map(|to| row.get(&to).copied().unwrap_or(0.0)).collect()).collect();
    for last in (1..count).rev() {
        let out: f64 = left[last][..last].iter().sum();
        let row = left[last].clone();
        for from in &mut left[..last] {
            from[last] /= out;
            let through = from[last];
            from[..last].iter_mut().zip(&row).for_each(|(rate, next)| *rate += through * next);
        }
    }
    let mut shares = vec![1.0];
    for state in 1..count {
        let share = shares.iter().zip(&left).map(|(share, row)| share * row[state]).sum();
        shares.push(share);
    }
    let all: f64 = shares.iter().sum();
    shares.iter().map(|share| share / all).collect()
}

/// The table, in Markdown.
#[must_use]
pub fn table(assumed: &Assumed) -> String {
    let heads = ["chunks", "districts", "nines", "without spare nodes", "if no district is ever lost"];
    let mut text = format!("| {} |\n|{}\n", heads.join(" | "), "---|".repeat(heads.len()));
    for (data, parity) in [(4, 2), (6, 3), (8, 4)] {
        for districts in [3, 4] {
            let nines = |assumed| -lost_in_a_year(data, parity, districts, &assumed).log10();
            let (usual, tight) = (nines(*assumed), nines(Assumed { spare_nodes: false, ..*assumed }));
            let steady = nines(Assumed { districts_lost: 0.0, ..*assumed });
            let _ = writeln!(text, "| {data}+{parity} | {districts} | {usual:.1} | {tight:.1} | {steady:.1} |");
        }
    }
    text
}

/// A film's chunks go to this many open volumes at most, and it is lost with any of them.
const VOLUMES_OF_A_FILM: f64 = 32.0;
/// The shortest retention, over which the time before an item is archived is spread.
const KEPT_HOURS: f64 = HOURS_OF_A_YEAR / 2.0;

/// How many films of one are lost in a year, at most. Disks fail under single volumes. Districts take all volumes that are spread
/// alike, so that part counts once for each way to spread the shards.
#[must_use]
pub fn films_lost_in_a_year(data: u32, parity: u32, districts: u32, assumed: &Assumed) -> f64 {
    let together = lost_in_a_year(data, parity, districts, &Assumed { disks_lost: 0.0, nodes_lost: 0.0, ..*assumed });
    let ways = (0..(data + parity) % districts).fold(1, |ways, at| ways * (districts - at) / (at + 1));
    together * f64::from(ways) + (lost_in_a_year(data, parity, districts, assumed) - together) * VOLUMES_OF_A_FILM
}

/// The share of the cluster's losses that an archive does not make good: it lags, and `fails` so often when it is needed.
fn unsaved(lag_hours: f64, fails: f64) -> f64 {
    lag_hours / KEPT_HOURS + fails
}

/// The table for films, in Markdown.
#[must_use]
pub fn film_table(assumed: &Assumed) -> String {
    let heads = ["scheme", "districts", "no archive", "lag 10 min", "lag 1 day", "lag 10 min, archive fails 1 in 100"];
    let mut text = format!("| {} |\n|{}\n", heads.join(" | "), "---|".repeat(heads.len()));
    for (data, parity, districts) in [(4, 2, 3), (4, 2, 4), (6, 3, 3), (8, 4, 4)] {
        let lost = films_lost_in_a_year(data, parity, districts, assumed);
        let shares = [1.0, unsaved(1.0 / 6.0, 1e-4), unsaved(24.0, 1e-4), unsaved(1.0 / 6.0, 1e-2)];
        let nines = shares.map(|share| format!("{:.1}", -(lost * share).log10()));
        let _ = writeln!(text, "| {data}+{parity} | {districts} | {} |", nines.join(" | "));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    const ASSUMED: Assumed = Assumed {
        disks_lost: 0.02,
        nodes_lost: 0.0,
        districts_lost: 0.0,
        repair_hours: 24.0,
        rebuild_hours: 720.0,
        spare_nodes: true,
    };

    /// Two copies have a formula: λ² · 2 · time of repair, where repair is fast.
    #[test]
    fn two_copies_are_lost_as_the_formula_says() {
        let lost = lost_in_a_year(1, 1, 2, &ASSUMED);
        let formula = 2.0 * 0.02 * 0.02 * 24.0 / HOURS_OF_A_YEAR;
        assert!((lost / formula - 1.0).abs() < 0.001, "{lost} {formula}");
    }

    #[test]
    fn a_film_is_lost_with_any_of_its_volumes_and_districts_take_them_together() {
        let ratio = |assumed: &Assumed| films_lost_in_a_year(4, 2, 3, assumed) / lost_in_a_year(4, 2, 3, assumed);
        assert!((ratio(&ASSUMED) - VOLUMES_OF_A_FILM).abs() < 1e-6);
        assert!((ratio(&Assumed { disks_lost: 0.0, districts_lost: 0.001, ..ASSUMED }) - 1.0).abs() < 1e-6);
    }

    #[test]
    fn more_parity_faster_repair_and_safer_districts_lose_less() {
        let lost = |data, parity, assumed: &Assumed| lost_in_a_year(data, parity, 3, assumed);
        assert!(
            lost(8, 4, &ASSUMED) < lost(6, 3, &ASSUMED) / 100.0 && lost(6, 3, &ASSUMED) < lost(4, 2, &ASSUMED) / 100.0
        );
        assert!(lost(4, 2, &Assumed { repair_hours: 240.0, ..ASSUMED }) > 50.0 * lost(4, 2, &ASSUMED));
        let burns = Assumed { districts_lost: 0.001, ..ASSUMED };
        assert!(lost(4, 2, &burns) > lost(4, 2, &ASSUMED));
        assert!(lost(4, 2, &Assumed { spare_nodes: false, ..burns }) > 2.0 * lost(4, 2, &burns));
    }
}
