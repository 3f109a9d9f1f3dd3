//! Work that few calls may do at once, so that it leaves processors for the rest. No caller can fill the line for it.

use std::hash::Hash;

use tokio::sync::{Semaphore, SemaphorePermit};

use crate::shares::{Place, Shares};

/// The length of the line, with those whose turn it is. One caller has two of its places, and its further calls wait outside.
const LINE_MAX: usize = 10;

pub struct Turns<C> {
    line: Shares<C>,
    working: Semaphore,
}

impl<C: Clone + Eq + Hash> Turns<C> {
    #[must_use]
    pub fn new(at_once: usize) -> Self {
        Self { line: Shares::new(LINE_MAX), working: Semaphore::new(at_once) }
    }

    /// The turn lasts until the answer is dropped.
    pub async fn wait_for_turn(&self, caller: C) -> (Place<C>, SemaphorePermit<'_>) {
        let place = self.line.wait_and_take(caller).await;
        (place, self.working.acquire().await.expect("it is never closed"))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn a_caller_waits_for_two_calls_of_another_that_has_many() {
        let turns = Turns::new(1);
        let [greedy, other] = ["greedy", "other"];
        let first = turns.wait_for_turn(greedy).now_or_never().expect("nobody works");
        let mut further: Vec<_> = (0..50).map(|_| Box::pin(turns.wait_for_turn(greedy))).collect();
        assert!(further.iter_mut().all(|call| call.now_or_never().is_none()));
        let mut late = Box::pin(turns.wait_for_turn(other));
        assert!(late.as_mut().now_or_never().is_none());
        drop(first);
        assert!(further.remove(0).now_or_never().is_some());
        assert!(late.now_or_never().is_some());
    }
}
