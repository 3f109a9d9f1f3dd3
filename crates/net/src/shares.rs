//! A bounded resource, of which each client gets a share.
//!
//! A client gets another place while four are free for each that it holds. So one client gets a fifth of the places, the
//! next greedy one a fifth of the rest, and a client that holds none gets one for as long as any is free.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use strongroom_types::{Cite, Message, Reason, Refusal, msg};
use tokio::sync::Notify;

const FREE_PER_HELD: usize = 4;

/// The places of one resource, by the client `C` that holds them. Clones count the same places.
#[derive(Clone, Debug)]
pub struct Shares<C>(Arc<Places<C>>);

#[derive(Debug)]
struct Places<C> {
    count_max: usize,
    held: Mutex<Held<C>>,
    freed: Notify,
}

#[derive(Debug)]
struct Held<C> {
    count: usize,
    /// A client that holds nothing has no entry.
    by_client: HashMap<C, usize>,
}

/// One place, given back when this is dropped.
#[derive(Debug)]
pub struct Place<C: Clone + Eq + Hash> {
    of: Shares<C>,
    client: C,
}

/// Why a client got no place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareUsed {
    own: usize,
    all: usize,
    max: usize,
}

impl<C: Clone + Eq + Hash> Shares<C> {
    #[must_use]
    pub fn new(count_max: usize) -> Self {
        let held = Mutex::new(Held { count: 0, by_client: HashMap::new() });
        Self(Arc::new(Places { count_max, held, freed: Notify::new() }))
    }

    /// A place, unless the client has its share.
    pub fn take(&self, client: C) -> Result<Place<C>, ShareUsed> {
        self.take_if_enough_free(client, FREE_PER_HELD)
    }

    /// The same with a share of half, for a resource with so few places that a fifth would not do for one client's work.
    pub fn take_up_to_half(&self, client: C) -> Result<Place<C>, ShareUsed> {
        self.take_if_enough_free(client, 1)
    }

    /// Any free place, for a proxy whose own clients have shares of something else.
    pub fn take_for_proxy(&self, proxy: C) -> Result<Place<C>, ShareUsed> {
        self.take_if_enough_free(proxy, 0)
    }

    /// Waits until the client is within its share. Something else must bound the number of those who wait.
    pub async fn wait_and_take(&self, client: C) -> Place<C> {
        loop {
            // It is made before the attempt, so that it hears of a place that is freed right after.
            let freed = self.0.freed.notified();
            if let Ok(place) = self.take(client.clone()) {
                return place;
            }
            freed.await;
        }
    }

    fn take_if_enough_free(&self, client: C, free_per_held: usize) -> Result<Place<C>, ShareUsed> {
        let mut held = self.lock();
        let own = held.by_client.get(&client).copied().unwrap_or(0);
        if own * free_per_held >= self.0.count_max - held.count {
            return Err(ShareUsed { own, all: held.count, max: self.0.count_max });
        }
        held.count += 1;
        held.by_client.insert(client.clone(), own + 1);
        Ok(Place { of: self.clone(), client })
    }

    fn lock(&self) -> MutexGuard<'_, Held<C>> {
        // Nothing panics between the updates of the two counts.
        self.0.held.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<C: Clone + Eq + Hash> Drop for Place<C> {
    fn drop(&mut self) {
        let mut held = self.of.lock();
        held.count -= 1;
        if let Some(own @ 2..) = held.by_client.remove(&self.client) {
            held.by_client.insert(self.client.clone(), own - 1);
        }
        drop(held);
        self.of.0.freed.notify_waiters();
    }
}

impl ShareUsed {
    /// `resource` names the places, such as "connections".
    #[must_use]
    pub fn to_refusal(self, resource: Message) -> Refusal {
        let Self { own, all, max } = self;
        let message = msg!("share-used-up", resource, own, all, max);
        Refusal::new(Reason::Overloaded, Cite::NONE, message, msg!("hint-close-unused-or-wait"))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    fn take_until_refused(shares: &Shares<u8>, client: u8) -> Vec<Place<u8>> {
        std::iter::from_fn(|| shares.take(client).ok()).collect()
    }

    #[test]
    fn greedy_clients_leave_room_for_others_and_all_stay_within_the_bound() {
        let shares = Shares::new(900);
        let held: Vec<_> = (0..99).map(|client| take_until_refused(&shares, client)).collect();
        let counts: Vec<_> = held.iter().map(Vec::len).collect();
        assert_eq!((counts[0], counts[1], counts.iter().sum()), (180, 144, 900));
        assert!(counts[12] >= 6, "a browser opens six");
        assert_eq!(shares.take(0).err(), Some(ShareUsed { own: 180, all: 900, max: 900 }));
        drop(held);
        assert!(shares.lock().by_client.is_empty(), "nothing is remembered of clients that have gone");
        assert_eq!(take_until_refused(&shares, 0).len(), 180);
    }

    #[test]
    fn a_proxy_gets_all_places_and_no_more() {
        let shares = Shares::new(10);
        let held: Vec<_> = std::iter::from_fn(|| shares.take_for_proxy(1).ok()).collect();
        assert_eq!(held.len(), 10);
    }

    #[test]
    fn a_client_waits_for_its_own_places_and_holds_up_no_other() {
        let shares = Shares::new(10);
        let mut held = take_until_refused(&shares, 1);
        let mut waiting = Box::pin(shares.wait_and_take(1));
        assert!(waiting.as_mut().now_or_never().is_none());
        assert!(shares.wait_and_take(2).now_or_never().is_some());
        assert!(waiting.as_mut().now_or_never().is_none());
        held.pop();
        assert!(waiting.now_or_never().is_some());
    }
}
