//! A node: configuration, wiring, thin gRPC handlers, background jobs, metrics, shutdown.
//!
//! This crate has no rules of its own. `apply` (custody and topology) authorizes changes, `custody::registers::access`
//! authorizes reads, and the engine moves the bytes. This crate parses requests, passes them on, and answers. It
//! guarantees that every refusal by a rule is recorded, that every loop it starts has an owner which notices its exit,
//! and that a node whose state cannot be trusted aborts instead of answering.
//!
//! ```text
//!  client port ─ unknown-call guard ─ handlers ─ engine ─┬─ shards: own disks, peers over mTLS
//!  peer port ─── who-is-it guard ──── peer handlers ─────┴─ metastore: Raft, rows, keys
//!  jobs: pings · clock ticks · members · checkpoints · expiry · digests · gauges · certificates
//! ```

use strongroom_types::Message;

mod arrivals;
mod home;
mod own_address;
mod ports;
mod proof_turns;
mod run;

pub mod check;
pub mod config;
pub mod disk_entries;
pub mod logging;

mod handlers;
mod peer;
mod tiles;

mod calls;
mod edge;
mod incomplete;
mod node_headers;
mod streams;
mod unknown;

mod disk_states;
mod jobs;
mod member;
mod node;

mod kind;
mod roster;
mod site;
mod steward;
mod storage;
mod wards;

mod agreed_clock;
mod answers;
mod bodies;
mod budget;
mod directory;
mod draw_shares;
mod heartbeats;
mod introduction;
mod keys;
mod line_states;
mod lines;
mod measured;
mod metadata_space;
mod meter;
mod metrics;
mod progress;
mod ready;
mod refusals;
mod renewal;
mod renewal_keys;
mod rotation;
mod runs;
mod samples;
mod views;
mod voter_history;

pub mod clock;
mod descriptors;
mod json_api;
pub mod key_files;
pub mod offline;
pub mod remote_shards;
pub mod version;

pub use agreed_clock::OFFSET_MS_MAX;
pub use check::check_config;
pub use config::{Config, ConfigError, RawConfig};
pub use kind::is_storage_node;
pub use ports::Listeners;
pub use run::{run, run_on_listeners};

/// The message of an error of this crate, with its causes.
#[must_use]
pub fn error_to_message(error: &anyhow::Error) -> Message {
    // A context cannot be downcast as a link of the chain, only through the whole error.
    let context = error.downcast_ref::<strongroom_types::message::MessageError>();
    let is_context = |english: &str| context.filter(|context| context.to_string() == english);
    Message::from_error(error.as_ref()).map_nested_parts(&|part| match &part {
        Message::Prose(english) if let Some(context) = is_context(english) => context.0.clone(),
        _ => part,
    })
}
