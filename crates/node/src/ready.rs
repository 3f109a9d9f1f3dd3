//! The readiness probe, `GET /health/ready` on the metrics port. It says why a node does not serve yet.

use std::sync::{Mutex, PoisonError};

use axum::http::StatusCode;
use strongroom_types::msg;

/// Whether a node serves, and if not, why.
#[derive(Debug)]
pub(crate) struct Ready(Mutex<State>);

#[derive(Debug)]
struct State {
    /// `None` while the node serves.
    waits_for: Option<String>,
    /// The cluster's refusal of this node's request to join.
    turned_away: Option<String>,
    /// What this node claims of another node. Unlike a refusal it does not keep the node from calling its peers.
    conflict: Option<String>,
}

impl Default for Ready {
    fn default() -> Self {
        Self(Mutex::new(State {
            waits_for: Some(msg!("node-starting").render_frozen_wording()),
            turned_away: None,
            conflict: None,
        }))
    }
}

impl Ready {
    /// Sets the reason why the node is not ready; `None` when it serves.
    pub(crate) fn set_unready_reason(&self, what: Option<String>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).waits_for = what;
    }

    /// Sets the refusal of this node's request to join; `None` once it has joined.
    pub(crate) fn set_join_refusal(&self, said: Option<String>) {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        state.turned_away = said;
        state.conflict = None;
    }

    /// Sets the cluster's answer that this node's number, disk or key belongs to another node.
    pub(crate) fn set_join_conflict(&self, said: String) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).conflict = Some(said);
    }

    /// Whether the cluster refused to let this node join. No other node answers it then.
    pub(crate) fn is_join_refused(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).turned_away.is_some()
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).waits_for.is_none()
    }

    /// The probe's HTTP status and body.
    pub(crate) fn probe_response(&self) -> (StatusCode, String) {
        let state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match (&state.waits_for, state.conflict.as_ref().or(state.turned_away.as_ref())) {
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
        assert_eq!(ready.probe_response(), (StatusCode::SERVICE_UNAVAILABLE, "it starts\n".to_owned()));
        ready.set_join_refusal(Some("not approved".to_owned()));
        ready.set_unready_reason(Some("no leader".to_owned()));
        assert_eq!(ready.probe_response().1, "not approved\n", "what people can mend comes first");
        ready.set_unready_reason(None);
        assert_eq!(ready.probe_response(), (StatusCode::OK, "ready\n".to_owned()));
    }
}
