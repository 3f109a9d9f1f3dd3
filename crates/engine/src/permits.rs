//! The chunks that a node holds in memory at once, shared out among those who send and read.
//!
//! A permit that comes free goes to whoever holds the fewest. So a caller with many streams gets what the others leave, and no more.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use strongroom_types::KeyHash;
use tokio::sync::oneshot;

/// A client's key; none for the cluster's own work.
pub(crate) type Caller = Option<KeyHash>;

pub(crate) struct Permits {
    count: usize,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Callers that hold none are not in it.
    held: HashMap<Caller, usize>,
    /// Oldest first.
    waiting: Vec<(Caller, oneshot::Sender<Permit>)>,
}

/// Room for one chunk, given back when it is dropped.
pub(crate) struct Permit {
    of: Arc<Permits>,
    caller: Caller,
}

impl Permits {
    pub(crate) fn new(count: usize) -> Arc<Self> {
        Arc::new(Self { count, state: Mutex::default() })
    }

    pub(crate) async fn take(self: &Arc<Self>, caller: Caller) -> Permit {
        let (give, given) = oneshot::channel();
        self.lock().waiting.push((caller, give));
        self.give_next();
        given.await.expect("a caller that waits stays in the list")
    }

    pub(crate) fn is_busy(&self) -> bool {
        !self.lock().held.is_empty()
    }

    fn give_next(self: &Arc<Self>) {
        let mut state = self.lock();
        state.waiting.retain(|(_, give)| !give.is_closed());
        let held = |position: &usize| state.held.get(&state.waiting[*position].0);
        let next = (0..state.waiting.len()).min_by_key(held);
        let Some(next) = next.filter(|_| state.held.values().sum::<usize>() < self.count) else { return };
        let (caller, give) = state.waiting.remove(next);
        *state.held.entry(caller).or_default() += 1;
        drop(state);
        // Where the caller has just gone, the permit is dropped here and goes to the next.
        let _ = give.send(Permit { of: Arc::clone(self), caller });
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // Whole after every step.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut state = self.of.lock();
        if let Some(left @ 1..) = state.held.remove(&self.caller).map(|held| held - 1) {
            state.held.insert(self.caller, left);
        }
        drop(state);
        self.of.give_next();
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_free_permit_goes_to_whoever_holds_the_fewest_and_none_is_lost() {
        let (permits, [greedy, other]) = (Permits::new(2), [1, 2].map(|number| Some(KeyHash::new([number; 32]))));
        let [first, second] = [permits.take(greedy).await, permits.take(greedy).await];
        let mut waiting = [greedy, None, other].map(|caller| Box::pin(permits.take(caller)));
        assert!(waiting.iter_mut().all(|one| one.now_or_never().is_none()));
        let [mut again, gone, late] = waiting;
        drop((gone, first));
        let late = late.now_or_never().expect("before the caller who asked first");
        assert!((&mut again).now_or_never().is_none());
        drop(second);
        drop((again.await, late));
        assert!(!permits.is_busy());
    }
}
