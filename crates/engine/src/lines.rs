//! Which nodes are behind a line, and the operators' limits on background work there.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use strongroom_shardstore::TransferProgress;
use strongroom_types::{DistrictName, NodeId, Priority};
use tokio::{sync::watch, time::Instant};

/// A transfer that waits looks at least this often whether the limit has changed.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// A line counts as wanted for this long after a background transfer was paid for.
const WANTED_FOR: Duration = Duration::from_secs(3);

pub struct Lines {
    own: NodeId,
    state: Mutex<State>,
    /// The far node of each shard of a read's first chunk that is on its way here.
    awaited: watch::Sender<Vec<NodeId>>,
}

/// Keeps its node among the [awaited](Lines::wait_for_cross_district_demand) until it is dropped.
pub(crate) struct Awaited<'a>(&'a Lines, NodeId);

#[derive(Default)]
struct State {
    districts: BTreeMap<NodeId, DistrictName>,
    /// In bytes per second.
    limits: BTreeMap<DistrictName, u64>,
    /// When the background transfers that have begun on each line are paid for.
    paid_at: BTreeMap<DistrictName, Instant>,
}

impl Lines {
    pub(crate) fn new(own: NodeId) -> Self {
        Self { own, state: Mutex::default(), awaited: watch::Sender::default() }
    }

    /// The district of every node, this one included.
    pub fn set_districts(&self, districts: BTreeMap<NodeId, DistrictName>) {
        self.lock().districts = districts;
    }

    /// This node's share of each limited line, in bytes per second. It also applies to what is still owed.
    pub fn set_limits(&self, limits: BTreeMap<DistrictName, u64>) {
        let state = &mut *self.lock();
        let now = Instant::now();
        for (line, paid_at) in state.paid_at.iter_mut().filter(|(_, paid_at)| **paid_at > now) {
            let owed_bytes = (*paid_at - now).as_secs_f64() * state.limits.get(line).map_or(0.0, |rate| *rate as f64);
            *paid_at = now + transfer_time(owed_bytes, limits.get(line));
        }
        state.limits = limits;
    }

    /// The lines on which this node has background work.
    #[must_use]
    pub fn lines_with_work(&self) -> BTreeSet<DistrictName> {
        self.lock().paid_at.iter().filter(|(_, at)| at.elapsed() < WANTED_FOR).map(|(line, _)| line.clone()).collect()
    }

    /// Waits until a reader waits for nodes in other districts, and returns those.
    pub async fn wait_for_cross_district_demand(&self) -> Vec<NodeId> {
        self.awaited.subscribe().wait_for(|nodes| !nodes.is_empty()).await.expect("the sender is ours").clone()
    }

    pub(crate) fn track_cross_district_fetch(&self, node: NodeId, priority: Priority) -> Option<Awaited<'_>> {
        (priority == Priority::FirstChunk && self.is_in_other_district(node)).then(|| {
            self.awaited.send_modify(|nodes| nodes.push(node));
            Awaited(self, node)
        })
    }

    /// Whether a node is known to be in another district.
    pub(crate) fn is_in_other_district(&self, node: NodeId) -> bool {
        self.crossed_lines(node).is_some()
    }

    /// Waits until the limits allow a transfer with `node`.
    pub(crate) async fn wait_for_bandwidth(&self, node: NodeId, bytes: usize, transfer: &TransferProgress) {
        let Some(lines) = self.crossed_lines(node) else { return };
        if transfer.priority != Priority::Background {
            return;
        }
        while let Some(free_at) = self.try_charge_transfer(&lines, bytes) {
            let until = free_at.min(Instant::now() + LOOK_EVERY);
            transfer.mark_active_until(until);
            tokio::time::sleep_until(until).await;
        }
    }

    /// Charges both lines, or says until when one is taken.
    fn try_charge_transfer(&self, lines: &[DistrictName; 2], bytes: usize) -> Option<Instant> {
        let state = &mut *self.lock();
        let now = Instant::now();
        let free_at = lines.iter().filter_map(|line| state.paid_at.get(line).copied()).max().filter(|at| *at > now);
        if free_at.is_none() {
            for line in lines {
                state.paid_at.insert(line.clone(), now + transfer_time(bytes as f64, state.limits.get(line)));
            }
        }
        free_at
    }

    fn crossed_lines(&self, node: NodeId) -> Option<[DistrictName; 2]> {
        let state = self.lock();
        let here = state.districts.get(&self.own)?;
        let there = state.districts.get(&node)?;
        (here != there).then(|| [here.clone(), there.clone()])
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // The state is consistent after every operation, so a poisoned lock is safe to use.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Awaited<'_> {
    fn drop(&mut self) {
        self.0.awaited.send_modify(|nodes| {
            nodes.swap_remove(nodes.iter().position(|node| *node == self.1).expect("it was added"));
        });
    }
}

fn transfer_time(bytes: f64, bytes_per_second: Option<&u64>) -> Duration {
    bytes_per_second.map_or(Duration::ZERO, |rate| Duration::from_secs_f64(bytes / (*rate).max(1) as f64))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn district_name(text: &str) -> DistrictName {
        text.parse().expect("a name")
    }

    /// Nodes 1 and 2 are in the east. One line takes 1,000 bytes a second.
    fn lines_with_one_limit(line: &str) -> Lines {
        let lines = Lines::new(NodeId(1));
        lines.set_districts((1..).map(NodeId).zip(["east", "east", "west", "north"].map(district_name)).collect());
        lines.set_limits([(district_name(line), 1000)].into());
        lines
    }

    /// The seconds until the third transfer of 10,000 bytes may begin. None may time out meanwhile.
    async fn seconds_until_third_transfer(lines: &Lines, node: u64, priority: Priority) -> u64 {
        let began = Instant::now();
        for _ in 0..3 {
            let transfer = TransferProgress::begin(priority);
            transfer
                .run_with_idle_timeout(LOOK_EVERY, lines.wait_for_bandwidth(NodeId(node), 10_000, &transfer))
                .await
                .expect("moves");
        }
        began.elapsed().as_secs()
    }

    #[tokio::test(start_paused = true)]
    async fn a_limit_holds_back_only_background_work_that_crosses_its_line() {
        for (line, node, priority, seconds) in [
            ("west", 3, Priority::Background, 20),
            ("east", 4, Priority::Background, 20),
            ("east", 2, Priority::Background, 0),
            ("west", 4, Priority::Background, 0),
            ("west", 3, Priority::UrgentRepair, 0),
            ("west", 3, Priority::Foreground, 0),
        ] {
            assert_eq!(
                seconds_until_third_transfer(&lines_with_one_limit(line), node, priority).await,
                seconds,
                "{line} {node} {priority:?}"
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn lifting_a_limit_frees_what_waits() {
        let lines = lines_with_one_limit("west");
        let lifting = async {
            tokio::time::sleep(Duration::from_secs(2)).await;
            assert!(lines.lines_with_work().contains(&district_name("west")));
            lines.set_limits(BTreeMap::new());
        };
        assert_eq!(tokio::join!(seconds_until_third_transfer(&lines, 3, Priority::Background), lifting).0, 2);
        tokio::time::sleep(WANTED_FOR).await;
        assert!(lines.lines_with_work().is_empty());
    }
}
