//! The use cases, one file each: how an original is ingested, proved, read and handed out.
//!
//! The engine knows neither tonic nor openraft: it sees metadata through [`Catalog`] and bytes through
//! `shardstore::ShardStore`. Order of every ingest: *shards durable → metadata committed → receipt.* Each step
//! documents what a crash there leaves behind.
//!
//! The commands that it submits are applied by `strongroom_machine`.

pub mod background;
mod bad_shards;
mod bag_records;
pub mod cache;
pub mod catalog;
mod chunk_address;
mod chunk_id;
pub mod disposal;
pub mod draw;
mod erased;
mod fallback;
pub mod faults;
mod first_streams;
pub mod gather;
pub mod health;
pub mod ingest;
pub mod last_source;
pub mod lines;
pub mod loss;
mod loss_checks;
pub mod memory;
pub mod moves;
mod opening;
mod orphans;
pub mod packages;
mod permits;
pub mod place;
mod puts;
pub mod read;
mod read_back;
pub mod read_cache;
pub mod receipt;
pub mod reencoding;
pub mod removal;
pub mod repair;
pub mod scrub;
pub mod shards;
pub mod succession;
pub mod system;
mod turns;
mod unsealed;

pub use catalog::{CallerCommand, Catalog, Snapshot};
pub use shards::ShardStores;
pub use system::{ClockAndRandom, Engine};
