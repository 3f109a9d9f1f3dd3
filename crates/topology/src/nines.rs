//! How seldom a volume is lost, in nines: 6 means one in a million each year. It advises people, and `apply` never uses it.
//!
//! A volume is a Markov chain. Its state says, for each district, how many of its shards are missing, and whether the district is gone.
//! Shards go with their disk or node, or with the district; they are rebuilt one after the other, on nodes of other
//! districts for as long as their own is gone. Where more are missing than there is parity, the volume is lost, and a whole
//! one begins: how often that happens in a year is what is looked for.

use std::collections::{BTreeMap, VecDeque};

use strongroom_types::ErasureScheme;

const HOURS_OF_A_YEAR: f64 = 8766.0;
/// Where there are spare nodes, a district that goes beyond so many loses its shards and is replaced at once. That keeps the chain small.
const GONE_MAX: usize = 2;

/// What is taken for given. `docs/operate/durability.md` says where each figure comes from.
#[derive(Clone, Copy, Debug)]
pub struct Assumptions {
    /// Disks that fail in a year, of one.
    pub disks_lost: f64,
    /// Nodes that are lost with their disks in a year, of one.
    pub nodes_lost: f64,
    /// Districts that are lost with everything in them in a year, of one.
    pub districts_lost: f64,
    /// From a loss until its shards are rebuilt elsewhere.
    pub repair_hours: f64,
    /// From the loss of a district until there are machines in its place.
    pub replace_hours: f64,
    /// Whether the other districts have nodes to spare for its shards meanwhile.
    pub spare_nodes: bool,
}

/// The figures of `docs/operate/durability.md`.
pub const USUAL: Assumptions = Assumptions {
    disks_lost: 0.02,
    nodes_lost: 0.005,
    districts_lost: 0.001,
    repair_hours: 24.0,
    replace_hours: 30.0 * 24.0,
    spare_nodes: true,
};

/// The nines of a volume that is spread evenly over `districts`, with the [`USUAL`] failures.
#[must_use]
pub fn volume_nines(scheme: ErasureScheme, districts: usize, repair_hours: f64) -> Option<f64> {
    Assumptions { repair_hours, ..USUAL }.nines(scheme, districts)
}

impl Assumptions {
    /// The nines of a volume. There are none unless each district gets a shard, and a repair takes time and ends.
    #[must_use]
    pub fn nines(&self, scheme: ErasureScheme, districts: usize) -> Option<f64> {
        let is_possible = (1..=scheme.total_shards()).contains(&districts)
            && self.repair_hours > 0.0
            && self.repair_hours.is_finite();
        is_possible.then(|| -yearly_loss_rate(scheme.data_shards(), scheme.parity_shards(), districts, self).log10())
    }
}

/// One district's shards of a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Part {
    shards: usize,
    missing: usize,
    is_gone: bool,
}

/// The parts are sorted, so that states which differ only in the order of the districts are one.
type State = Vec<Part>;

/// How many volumes of one are lost in a year, with `data` and `parity` shards spread evenly over the districts.
fn yearly_loss_rate(data: usize, parity: usize, districts: usize, assumed: &Assumptions) -> f64 {
    let whole: State = (0..districts)
        .map(|at| Part { shards: (data + parity + at) / districts, missing: 0, is_gone: false })
        .collect();
    let mut numbers = BTreeMap::from([(whole.clone(), 0_usize)]);
    let mut waiting = VecDeque::from([whole]);
    let mut rates = Vec::new();
    let mut losses = Vec::new();
    while let Some(state) = waiting.pop_front() {
        let mut row = BTreeMap::new();
        let mut loss = 0.0;
        for (mut next, rate) in next_states_with_rates(&state, assumed) {
            if next.iter().map(|part| part.missing).sum::<usize>() > parity {
                loss += rate;
                continue;
            }
            next.sort_unstable();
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
    stationary_distribution(&rates).iter().zip(&losses).map(|(share, loss)| share * loss).sum()
}

/// What can happen next, with how often it does in a year.
fn next_states_with_rates(state: &State, assumed: &Assumptions) -> Vec<(State, f64)> {
    let mut steps = Vec::new();
    for (at, &part) in state.iter().enumerate() {
        let mut step = |part, rate| {
            let mut next = state.clone();
            next[at] = part;
            steps.push((next, rate));
        };
        let Part { shards, missing, is_gone } = part;
        if missing < shards {
            step(
                Part { missing: missing + 1, ..part },
                (shards - missing) as f64 * (assumed.disks_lost + assumed.nodes_lost),
            );
        }
        if missing > 0 && (!is_gone || assumed.spare_nodes) {
            step(Part { missing: missing - 1, ..part }, HOURS_OF_A_YEAR / assumed.repair_hours);
        }
        if is_gone {
            step(Part { is_gone: false, ..part }, HOURS_OF_A_YEAR / assumed.replace_hours);
        } else {
            steps.push((state_after_district_loss(state, at, assumed), assumed.districts_lost));
        }
    }
    steps
}

/// A district goes, with what it had taken over from others that are gone.
fn state_after_district_loss(state: &State, at: usize, assumed: &Assumptions) -> State {
    let gone = state.iter().filter(|part| part.is_gone).count();
    let mut next = state.clone();
    for part in next.iter_mut().filter(|part| part.is_gone) {
        part.missing += (part.shards - part.missing).div_ceil(state.len() - gone);
    }
    next[at] = Part { missing: state[at].shards, is_gone: gone < GONE_MAX || !assumed.spare_nodes, ..state[at] };
    next
}

/// Which share of the time a chain spends in each state. States are taken out one after the other, and nothing is ever subtracted
/// (Grassmann, Taksar and Heyman 1985), so that a share of 10⁻²⁰ is as exact as one of a half.
fn stationary_distribution(rates: &[BTreeMap<usize, f64>]) -> Vec<f64> {
    let count = rates.len();
    let mut left: Vec<Vec<f64>> =
        rates.iter().map(|row| (0..count).map(|to| row.get(&to).copied().unwrap_or(0.0)).collect()).collect();
    for last in (1..count).rev() {
        let out: f64 = left[last][..last].iter().sum();
        let row = left[last].clone();
        for from in left[..last].iter_mut().filter(|from| from[last] > 0.0) {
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

#[cfg(test)]
mod tests {
    use super::*;

    const ASSUMED: Assumptions = Assumptions {
        disks_lost: 0.02,
        nodes_lost: 0.0,
        districts_lost: 0.0,
        repair_hours: 24.0,
        replace_hours: 720.0,
        spare_nodes: true,
    };

    /// Two copies have a formula: λ² · 2 · time of repair, where repair is fast.
    #[test]
    fn two_copies_are_lost_as_the_formula_says() {
        let lost = yearly_loss_rate(1, 1, 2, &ASSUMED);
        let formula = 2.0 * 0.02 * 0.02 * 24.0 / HOURS_OF_A_YEAR;
        assert!((lost / formula - 1.0).abs() < 0.001, "{lost} {formula}");
    }

    #[test]
    fn the_nines_are_those_of_the_manual() {
        for (scheme, districts, hours, nines) in
            [("4+2", 3, 24.0, 5.7), ("4+2", 4, 64.0, 5.5), ("6+3", 3, 64.0, 5.2), ("8+4", 4, 24.0, 7.0)]
        {
            let found = volume_nines(scheme.parse().unwrap(), districts, hours).unwrap();
            assert!((found - nines).abs() < 0.05, "{scheme} over {districts}: {found}");
        }
    }

    #[test]
    fn an_impossible_volume_has_no_nines() {
        for (districts, hours) in [(0, 24.0), (7, 24.0), (3, 0.0), (3, f64::INFINITY), (3, f64::NAN)] {
            assert_eq!(volume_nines("4+2".parse().unwrap(), districts, hours), None);
        }
    }

    #[test]
    fn more_parity_faster_repair_and_safer_districts_lose_less() {
        let lost = |data, parity, assumed: &Assumptions| yearly_loss_rate(data, parity, 3, assumed);
        assert!(
            lost(8, 4, &ASSUMED) < lost(6, 3, &ASSUMED) / 100.0 && lost(6, 3, &ASSUMED) < lost(4, 2, &ASSUMED) / 100.0
        );
        assert!(lost(4, 2, &Assumptions { repair_hours: 240.0, ..ASSUMED }) > 50.0 * lost(4, 2, &ASSUMED));
        let burns = Assumptions { districts_lost: 0.001, ..ASSUMED };
        assert!(lost(4, 2, &burns) > lost(4, 2, &ASSUMED));
        assert!(lost(4, 2, &Assumptions { spare_nodes: false, ..burns }) > 2.0 * lost(4, 2, &burns));
    }
}
