//! The state that all visits share.

use std::collections::BTreeMap;
use std::sync::Arc;

use http::Method;
use strongroom_client::{Client, ReceiptVerifier};

use crate::guard::Site;
use crate::routing::{self, Route};
use crate::session::Sessions;
use crate::viewings::Viewings;

pub(crate) struct Console {
    pub(crate) site: Site,
    /// The routes of all screens, so that a page can ask where a link leads.
    pub(crate) routes: Vec<&'static Route>,
    /// The cluster in the console's own name.
    pub(crate) client: Client,
    /// The identities that visitors of a trial may take.
    pub(crate) trial_clients: BTreeMap<String, Client>,
    /// Its secret at the OpenID provider.
    pub(crate) sso_secret: Option<zeroize::Zeroizing<String>>,
    pub(crate) gateways: crate::gateway::Gateways,
    pub(crate) sessions: Sessions,
    pub(crate) viewings: Viewings,
    pub(crate) previews: crate::previews::Previews,
    pub(crate) workshop: crate::workshop::Workshop,
    pub(crate) timing: strongroom_types::Timing,
    /// Checks receipts before people get them.
    pub(crate) verify_receipt: Arc<ReceiptVerifier>,
}

impl Console {
    /// Whether a GET of this path has a route.
    pub(crate) fn has_page(&self, path: &str) -> bool {
        self.find_route(&Method::GET, path).is_some()
    }

    /// The route that a link or a button with this address leads to.
    pub(crate) fn find_route_for_address(&self, address: &str) -> Option<&'static Route> {
        let path = address.split(['?', '#']).next()?;
        self.find_route(&Method::GET, path).or_else(|| self.find_route(&Method::POST, path))
    }

    fn find_route(&self, method: &Method, path: &str) -> Option<&'static Route> {
        routing::find(self.routes.iter().copied(), method, path)
    }
}
