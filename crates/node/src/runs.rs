//! Finds two processes that run as one node, such as a machine and its clone.
//!
//! Each process draws a number for its **run**, and names it when it pings, checks in or answers a ping. The run that
//! answers at a node's registered address is that node. Another is told so, and ends.
//!
//! A restart changes the run too. So a caller counts as a second process only if it calls both before and after a ping
//! that another run answers. That takes no clock but this node's own, and no pause of a machine can feign it.

use std::{
    collections::{BTreeMap, VecDeque},
    net::IpAddr,
    sync::{Mutex, MutexGuard, PoisonError},
};

use strongroom_proto::peer::PingSecondProcess;
use strongroom_types::{NodeId, msg};

/// Callers remembered for each node, beside the run that answers.
const CALLERS_MAX: usize = 8;
/// A second process ends at once, but its machine still has the node's keys. So the report outlasts it.
const REPORTED_MS: i64 = 60 * 60 * 1000;

/// One process of a node, from its start to its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RunId(pub(crate) u64);

/// What this node has seen of the other nodes' runs.
#[derive(Default)]
pub(crate) struct Runs(Mutex<BTreeMap<NodeId, Seen>>);

#[derive(Default)]
struct Seen {
    /// The run that answered the newest ping, and when that ping was sent.
    answering: Option<(RunId, i64)>,
    /// Other runs that have called, each with the time of its first call.
    callers: VecDeque<(RunId, i64)>,
    second: Option<SecondProcess>,
}

/// The last call of a process that was told to end.
#[derive(Clone, Copy)]
struct SecondProcess {
    source: IpAddr,
    at_ms: i64,
}

/// A call in a node's name.
#[derive(Clone, Copy)]
pub(crate) struct RunCall {
    pub(crate) node: NodeId,
    pub(crate) run: RunId,
    pub(crate) source: IpAddr,
}

impl Runs {
    /// Records who answered a ping to the node's registered address.
    pub(crate) fn record_answer(&self, node: NodeId, run: RunId, asked_at_ms: i64) {
        let mut nodes = self.lock();
        let seen = nodes.entry(node).or_default();
        if seen.answering.is_none_or(|(_, newest_ms)| newest_ms <= asked_at_ms) {
            seen.answering = Some((run, asked_at_ms));
            seen.callers.retain(|(caller, _)| *caller != run);
        }
    }

    /// The run that answered last at the node's registered address.
    pub(crate) fn answering(&self, node: NodeId) -> Option<RunId> {
        self.lock().get(&node)?.answering.map(|(run, _)| run)
    }

    /// Records a call, and returns whether it comes from a second process.
    pub(crate) fn record_call(&self, call: RunCall, now_ms: i64) -> bool {
        let mut nodes = self.lock();
        let seen = nodes.entry(call.node).or_default();
        let Some((_, asked_at_ms)) = seen.answering.filter(|(run, _)| *run != call.run) else { return false };
        let Some((_, first_ms)) = seen.callers.iter().find(|(run, _)| *run == call.run) else {
            seen.callers.push_front((call.run, now_ms));
            seen.callers.truncate(CALLERS_MAX);
            return false;
        };
        let is_second = *first_ms < asked_at_ms;
        if is_second {
            seen.second = Some(SecondProcess { source: call.source, at_ms: now_ms });
        }
        is_second
    }

    /// The second processes that this node has told to end lately. No other node may have seen them.
    pub(crate) fn recent_second_processes(&self, now_ms: i64) -> Vec<PingSecondProcess> {
        let to_wire = |(node, seen): (&NodeId, &Seen)| {
            let SecondProcess { source, at_ms } = seen.second?;
            let age_ms = now_ms - at_ms;
            (age_ms < REPORTED_MS).then(|| PingSecondProcess { node_id: node.0, address: source.to_string(), age_ms })
        };
        self.lock().iter().filter_map(to_wire).collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Seen>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Ends this process at once, because whatever it signs or votes counts as the other's. systemd does not start a node
/// again that has aborted.
pub(crate) fn abort_as_second_process(node: NodeId, witness: NodeId) -> ! {
    let error = msg!("node-is-second-process", node, witness).render_english();
    tracing::error!(error, remedy = msg!("hint-for-node-runs-twice").render_english(), "the process aborts");
    std::process::abort()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(4);

    fn call_of(run: u64) -> RunCall {
        RunCall { node: NODE, run: RunId(run), source: [10, 0, 0, 9].into() }
    }

    #[test]
    fn a_node_that_restarts_is_no_second_process() {
        let runs = Runs::default();
        runs.record_answer(NODE, RunId(1), 0);
        assert!(!runs.record_call(call_of(2), 1000));
        // The old process's last answer is read late, and so is its last call.
        runs.record_answer(NODE, RunId(1), 900);
        assert!(!runs.record_call(call_of(2), 2000));
        runs.record_answer(NODE, RunId(2), 2500);
        assert!(!runs.record_call(call_of(1), 2600));
        assert!(!runs.record_call(call_of(2), 3000));
        runs.record_answer(NODE, RunId(3), 3500);
        assert!(!runs.record_call(call_of(2), 3600), "nor after a second restart");
        assert_eq!(runs.recent_second_processes(4000), []);
    }

    #[test]
    fn whoever_goes_on_calling_while_another_run_answers_is_a_second_process() {
        let runs = Runs::default();
        runs.record_answer(NODE, RunId(1), 0);
        assert_eq!([2, 3].map(|run| runs.record_call(call_of(run), 1000)), [false, false]);
        runs.record_answer(NODE, RunId(1), 1500);
        assert_eq!([1, 2, 3].map(|run| runs.record_call(call_of(run), 2000)), [false, true, true]);
        let reported = PingSecondProcess { node_id: 4, address: "10.0.0.9".to_owned(), age_ms: 500 };
        assert_eq!(runs.recent_second_processes(2500), [reported]);
        assert_eq!(runs.recent_second_processes(2000 + REPORTED_MS), []);
    }
}
