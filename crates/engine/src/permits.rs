//! Limits the chunks that a node works on at once, and shares the permits fairly among uploaders and readers.
//!
//! A free permit goes to the caller that has had the fewest recently: start-time fair queuing, in which an idle caller
//! keeps a little credit. A permit counts once for each node at which its caller uploads, so using more nodes gains
//! nothing.
//!
//! Fairness applies only while chunks wait for a permit, so the number of [paced](Permits::adaptive) permits shrinks when
//! chunks are slow. That also keeps puts within their timeout, after which a busy node counts as failed and chunks get
//! less redundancy. A node with many permits expects quicker chunks than one with few. So nodes that share the same
//! disks settle on the same number, and none has permits to spare for a greedy caller while stations wait at the others.

use std::{
    collections::{BTreeSet, HashMap},
    ops::RangeInclusive,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use strongroom_types::{KeyHash, limits};
use tokio::sync::oneshot;

/// A new caller may take this many permits before a continuously active caller gets its next.
const CREDIT: u64 = 4;
/// Chunks that take this long, half of a put's timeout, leave one permit. Half the time allows four times as many.
const SLOW: Duration = Duration::from_secs(2);

/// Time on a line counts up to this, which leaves two permits: the line stays busy while a chunk waits for its last shard.
const ON_LINE_MAX: Duration = Duration::from_millis(1400);
/// The most callers that a node tells the others of.
pub(crate) const CALLERS_TOLD_MAX: usize = 64;

/// A client's key; none for the cluster's own work.
pub(crate) type Caller = Option<KeyHash>;

pub(crate) struct Permits {
    counts: RangeInclusive<usize>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    count: usize,
    /// The caller of each permit that is out.
    held: Vec<Caller>,
    /// By tag, the number of other nodes at which a caller is active.
    elsewhere: HashMap<u32, u64>,
    /// The round of each caller's next permit. A caller has one permit in a round.
    rounds: HashMap<Caller, u64>,
    /// The round of callers that are not in `rounds`: [`CREDIT`] before the latest.
    earliest: u64,
    /// Oldest first.
    waiting: Vec<(Caller, oneshot::Sender<Permit>)>,
}

/// Room for one chunk, given back when it is dropped.
pub(crate) struct Permit {
    of: Arc<Permits>,
    caller: Caller,
}

impl Permits {
    pub(crate) fn fixed(count: usize) -> Arc<Self> {
        Self::new(count, count..=count)
    }

    /// Adaptive permits for upload streams. They start with enough for one upload.
    pub(crate) fn adaptive(count_max: usize) -> Arc<Self> {
        Self::new(limits::UPLOAD_CHUNKS_IN_FLIGHT, 1..=count_max)
    }

    fn new(count: usize, counts: RangeInclusive<usize>) -> Arc<Self> {
        Arc::new(Self { counts, state: Mutex::new(State { count, ..State::default() }) })
    }

    pub(crate) async fn acquire(self: &Arc<Self>, caller: Caller) -> Permit {
        let (give, given) = oneshot::channel();
        self.lock().waiting.push((caller, give));
        self.grant_to_waiters();
        given.await.expect("a caller that waits stays in the list")
    }

    /// Adjusts the number of permits by the time that a chunk took from its permit until it was stored.
    pub(crate) fn adjust_pace(self: &Arc<Self>, took: Duration) {
        let mut state = self.lock();
        let allowed = usize::try_from(SLOW.as_millis().pow(2) / took.as_millis().max(1).pow(2)).unwrap_or(usize::MAX);
        let is_too_few = state.count < allowed && !state.waiting.is_empty();
        // Chunks may be slow for another reason than their number. A caller without rivals keeps enough for one upload.
        let has_rivals = state.waiting.windows(2).any(|pair| pair[0].0 != pair[1].0);
        let kept = if has_rivals || took > SLOW { 0 } else { limits::UPLOAD_CHUNKS_IN_FLIGHT };
        let count = state.count + usize::from(is_too_few) - usize::from(state.count > allowed.max(kept));
        state.count = count.clamp(*self.counts.start(), *self.counts.end());
        drop(state);
        self.grant_to_waiters();
    }

    /// Like [`Self::adjust_pace`], for a chunk that spent a part of that time moving over a line.
    pub(crate) fn adjust_pace_over_line(self: &Arc<Self>, took: Duration, on_line: Duration) {
        self.adjust_pace(took.saturating_sub(on_line).max(took.min(ON_LINE_MAX)));
    }

    pub(crate) fn is_busy(&self) -> bool {
        !self.lock().held.is_empty()
    }

    /// The tags of the clients that have a permit or wait for one.
    pub(crate) fn active_caller_tags(&self) -> Vec<u32> {
        let state = self.lock();
        let all = state.held.iter().chain(state.waiting.iter().map(|(caller, _)| caller));
        all.flatten().map(caller_tag).collect::<BTreeSet<_>>().into_iter().take(CALLERS_TOLD_MAX).collect()
    }

    pub(crate) fn set_other_node_counts_by_caller(&self, nodes: HashMap<u32, u64>) {
        self.lock().elsewhere = nodes;
    }

    fn grant_to_waiters(self: &Arc<Self>) {
        // Send without the lock: if the caller has just gone, the permit is dropped here and passes to the next.
        let next = || self.lock().grant_next_permit();
        while let Some((caller, give)) = next() {
            let _ = give.send(Permit { of: Arc::clone(self), caller });
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // The state is consistent after every operation, so a poisoned lock is safe to use.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Takes a free permit, and returns the waiter that gets it.
    fn grant_next_permit(&mut self) -> Option<(Caller, oneshot::Sender<Permit>)> {
        if self.held.len() >= self.count {
            return None;
        }
        self.waiting.retain(|(_, give)| !give.is_closed());
        let rounds = self.waiting.iter().map(|(caller, _)| self.rounds.get(caller).copied().unwrap_or(self.earliest));
        let (round, position) = rounds.zip(0..).min()?;
        let (caller, give) = self.waiting.remove(position);
        self.held.push(caller);
        let elsewhere = caller.and_then(|key| self.elsewhere.get(&caller_tag(&key)).copied()).unwrap_or(0);
        self.rounds.insert(caller, round + 1 + elsewhere);
        self.earliest = self.earliest.max((round + 1).saturating_sub(CREDIT));
        self.rounds.retain(|_, round| *round > self.earliest);
        Some((caller, give))
    }
}

/// Two of a thousand stations share a tag once in 8,000 cities, and then only their share.
fn caller_tag(key: &KeyHash) -> u32 {
    u32::from_be_bytes(*key.as_bytes().first_chunk().expect("a hash has 32 bytes"))
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut state = self.of.lock();
        let position = state.held.iter().position(|caller| *caller == self.caller).expect("a permit is listed");
        state.held.swap_remove(position);
        drop(state);
        self.of.grant_to_waiters();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use futures::FutureExt;
    use tokio::{
        sync::Semaphore,
        task::JoinSet,
        time::{Instant, sleep},
    };

    use super::*;

    fn caller(number: usize) -> Caller {
        Some(KeyHash::new([u8::try_from(number).expect("few"); 32]))
    }

    #[tokio::test]
    async fn a_free_permit_goes_to_whoever_has_had_the_fewest_and_none_is_lost() {
        let permits = Permits::fixed(2);
        let [greedy, other] = [1, 2].map(caller);
        let [first, second] = [permits.acquire(greedy).await, permits.acquire(greedy).await];
        let mut waiting = [greedy, None, other].map(|caller| Box::pin(permits.acquire(caller)));
        assert!(waiting.iter_mut().all(|one| one.now_or_never().is_none()));
        let [mut again, gone, late] = waiting;
        drop((gone, first));
        let late = late.now_or_never().expect("before the caller who asked first");
        assert!((&mut again).now_or_never().is_none());
        drop(second);
        drop((again.await, late));
        assert!(!permits.is_busy());
    }

    #[tokio::test(start_paused = true)]
    async fn slow_chunks_leave_one_permit_and_quick_ones_bring_all_back() {
        let permits = Permits::adaptive(16);
        for (took, count) in [(SLOW / 4, 16), (SLOW * 2, 1), (SLOW, 1), (SLOW / 4, 16), (SLOW, 4)] {
            let store = async || {
                let _permit = permits.acquire(None).await;
                sleep(took).await;
                permits.adjust_pace(took);
            };
            futures::future::join_all((0..40).map(|_| store())).await;
            assert_eq!(permits.lock().count, count, "after chunks of {took:?}");
        }
    }

    #[tokio::test]
    async fn a_station_that_also_uploads_at_another_node_gets_half_as_much_here() {
        let permits = Permits::fixed(1);
        let order = Mutex::new(Vec::new());
        let first = permits.acquire(caller(1)).await;
        permits.set_other_node_counts_by_caller(permits.active_caller_tags().into_iter().map(|tag| (tag, 1)).collect());
        let store = async |station| {
            let _permit = permits.acquire(caller(station)).await;
            order.lock().expect("unpoisoned").push(station);
            tokio::task::yield_now().await;
        };
        tokio::join!(futures::future::join_all([1, 2].repeat(15).into_iter().map(&store)), async { drop(first) });
        assert_eq!(order.lock().expect("unpoisoned")[..18].iter().filter(|station| **station == 1).count(), 6);
    }

    /// The disks store sixteen chunks in a second, so 24 in flight take a second and a half.
    #[tokio::test(start_paused = true)]
    async fn nodes_that_share_their_disks_end_with_equal_rates_however_they_began() {
        let disks = Arc::new(Semaphore::new(1));
        let mut uploads = JoinSet::new();
        let stored: Arc<[_]> = (0..12).map(|_| AtomicU32::new(0)).collect();
        let nodes = (0..12).map(|number| (number, Permits::new(if number == 0 { 13 } else { 1 }, 1..=16)));
        for (station, (number, node)) in nodes.flat_map(|node| vec![node; 20]).enumerate() {
            let stored = Arc::clone(&stored);
            let disks = Arc::clone(&disks);
            uploads.spawn(async move {
                loop {
                    let _permit = node.acquire(caller(station)).await;
                    let began = Instant::now();
                    let _disks = disks.acquire().await;
                    sleep(Duration::from_millis(62)).await;
                    node.adjust_pace(began.elapsed());
                    stored[number].fetch_add(1, Ordering::Relaxed);
                }
            });
        }
        sleep(Duration::from_secs(300)).await;
        let stored: Vec<_> = stored.iter().map(|count| count.load(Ordering::Relaxed)).collect();
        assert!(stored.iter().all(|count| (300..=550).contains(count)), "an equal share is 400: {stored:?}");
    }

    /// The nodes share disks that store ten chunks in a second. Each upload goes to the next node.
    #[tokio::test(start_paused = true)]
    async fn a_station_with_sixteen_times_the_uploads_gets_one_share_of_twelve_nodes() {
        let nodes: Arc<[_]> = (0..12).map(|_| Permits::adaptive(16)).collect();
        let stored: Arc<[_]> = (0..100).map(|_| AtomicU32::new(0)).collect();
        let disks = Arc::new(Semaphore::new(1));
        let mut uploads = JoinSet::new();
        for (first, station) in [0; 15].into_iter().chain(0..100).flat_map(|station| [station; 4]).enumerate() {
            let nodes = Arc::clone(&nodes);
            let stored = Arc::clone(&stored);
            let disks = Arc::clone(&disks);
            uploads.spawn(async move {
                for node in nodes.iter().cycle().skip(first) {
                    let _permit = node.acquire(caller(station)).await;
                    let began = Instant::now();
                    let _disks = disks.acquire().await;
                    sleep(Duration::from_millis(100)).await;
                    node.adjust_pace(began.elapsed());
                    stored[station].fetch_add(1, Ordering::Relaxed);
                }
            });
        }
        sleep(Duration::from_secs(1000)).await;
        let stored: Vec<_> = stored.iter().map(|count| count.load(Ordering::Relaxed)).collect();
        assert!(stored.iter().all(|count| (75..=150).contains(count)), "an equal share is 100: {stored:?}");
    }
}
