//! Why a node does not serve yet, for whoever waits for it: `GET /health/ready` beside the metrics.

use std::sync::{Mutex, PoisonError};

use axum::http::StatusCode;
use strongroom_types::msg;

/// Whether a node serves, and what it waits for.
#[derive(Debug)]
pub(crate) struct Ready(Mutex<State>);

#[derive(Debug)]
struct State {
    /// None where it serves.
    waits_for: Option<String>,
    /// What the cluster said when this node asked to be taken in.
    turned_away: Option<String>,
}

impl Default for Ready {
    fn default() -> Self {
        Self(Mutex::new(State { waits_for: Some(msg!("node-starting").frozen()), turned_away: None }))
    }
}

impl Ready {
    /// Notes what the node waits for; nothing where it serves.
    pub(crate) fn waits_for(&self, what: Option<String>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).waits_for = what;
    }

    /// Notes what was said to this node when it asked to be taken in; nothing once it is.
    pub(crate) fn turned_away(&self, said: Option<String>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).turned_away = said;
    }

    /// Whether the cluster does not know this node: then no other node answers it.
    pub(crate) fn is_turned_away(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).turned_away.is_some()
    }

    /// The answer to whoever asks.
    pub(crate) fn answer(&self) -> (StatusCode, String) {
        let state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match (&state.waits_for, &state.turned_away) {
            (None, _) => (StatusCode::OK, "ready\n".to_owned()),
            (Some(_), Some(said)) => (StatusCode::SERVICE_UNAVAILABLE, format!("{said}\n")),
            (Some(what), None) => (StatusCode::SERVICE_UNAVAILABLE, format!("{what}\n")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_says_what_it_waits_for_until_it_serves() {
        let ready = Ready::default();
        assert_eq!(ready.answer(), (StatusCode::SERVICE_UNAVAILABLE, "it starts\n".to_owned()));
        ready.turned_away(Some("not approved".to_owned()));
        ready.waits_for(Some("no leader".to_owned()));
        assert_eq!(ready.answer().1, "not approved\n", "what people can mend comes first");
        ready.waits_for(None);
        assert_eq!(ready.answer(), (StatusCode::OK, "ready\n".to_owned()));
    }
}
