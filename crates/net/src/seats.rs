//! The connections of one port. Each client has a [share](crate::shares) of them, and is told when that is used up.

use std::hash::Hash;
use std::time::Duration;

use strongroom_types::{Refusal, msg};

use crate::shares::{Place, Shares};

/// A connection that is refused stays open for this long, so that its first request can be told why.
pub const TELLING_TIME: Duration = Duration::from_secs(5);
/// For so many connections that are served, one more may be open to be refused.
const SERVED_PER_REFUSED: usize = 8;

#[derive(Clone, Debug)]
pub struct Seats<C> {
    served: Shares<C>,
    refused: Shares<C>,
}

/// Held for as long as a connection is open.
#[derive(Debug)]
pub struct Seat<C: Copy + Eq + Hash> {
    _place: Place<C>,
    /// If there is one, it is the answer to every request, and the connection ends after [`TELLING_TIME`].
    pub refusal: Option<Refusal>,
}

impl<C: Copy + Eq + Hash> Seats<C> {
    #[must_use]
    pub fn new(connections_max: usize) -> Self {
        Self {
            served: Shares::new(connections_max),
            refused: Shares::new(connections_max.div_ceil(SERVED_PER_REFUSED)),
        }
    }

    /// None where the client has used up even its share of the refusals. The connection is then closed without a word.
    #[must_use]
    pub fn take(&self, client: C) -> Option<Seat<C>> {
        match self.served.take(client) {
            Ok(place) => Some(Seat { _place: place, refusal: None }),
            Err(used) => {
                let place = self.refused.take(client).ok()?;
                Some(Seat { _place: place, refusal: Some(used.to_refusal(msg!("the-connections"))) })
            }
        }
    }

    /// The same for a proxy, which may have all connections.
    #[must_use]
    pub fn take_for_proxy(&self, proxy: C) -> Option<Seat<C>> {
        match self.served.take_for_proxy(proxy) {
            Ok(place) => Some(Seat { _place: place, refusal: None }),
            Err(_) => self.take(proxy),
        }
    }
}
