//! The use cases, one file each: how an original is ingested, proved, read and handed out.
//!
//! The engine knows neither tonic nor openraft: it sees metadata through [`Catalog`] and bytes through
//! `shardstore::ShardStore`. Order of every ingest: *shards durable → metadata committed → receipt.* Each step
//! documents what a crash there leaves behind.
//!
//! [`machine`] combines custody, topology and ledger into the state machine that every replica runs.

mod bag_records;
pub mod cache;
pub mod catalog;
pub mod confined;
pub mod disposal;
pub mod draw;
mod erased;
pub mod faults;
mod first_streams;
pub mod gather;
pub mod genesis;
pub mod health;
pub mod ingest;
pub mod key_ring;
pub mod last_source;
mod late;
pub mod loss;
pub mod machine;
pub mod memory;
pub mod migration;
pub mod moves;
pub mod node_request;
mod orphans;
pub mod packages;
mod permits;
pub mod place;
pub mod policies;
mod puts;
pub mod read;
pub mod readings;
pub mod receipt;
pub mod reencoding;
pub mod registrations;
pub mod removal;
pub mod repair;
mod repaired;
pub mod restore;
pub mod rotation;
pub mod rules;
pub mod scrub;
pub mod shards;
pub mod succession;
pub mod system;
mod turns;
pub mod witnesses;

pub use catalog::{Asked, Catalog, Snapshot};
pub use gather::StoredChunk;
pub use genesis::Genesis;
pub use machine::{Answer, Command, Envelope, Idempotency, Machine, Outcome};
pub use node_request::NodeRequest;
pub use shards::Shards;
pub use system::{Engine, System};
