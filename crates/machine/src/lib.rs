//! The replicated state machine: [`Machine`] applies a [`Command`] to the rows, identically on every replica.
//!
//! It combines `custody`, `topology` and `ledger`, which do not know each other. Nothing here is async, does I/O, reads
//! a clock or draws a random number: time and randomness arrive in the [`CommandEnvelope`]. Of `shardstore` it uses only the
//! pure check of a restore order, which disks make too. A change to what `apply` writes needs a new version in
//! [`rules`].
//!
//! | job | modules |
//! |---|---|
//! | apply a command | [`machine`] (read it first), [`rules`], [`confined`] |
//! | begin a cluster | [`genesis`], [`restore`], [`migration`] |
//! | verify what nodes sign | [`node_request`], [`registrations`], [`readings`] |
//! | checkpoints | [`policies`], [`witnesses`], [`packages`] |
//! | keys | [`key_ring`], [`rotation`] |
//! | compare manifests with volumes | [`chunk`], `late`, [`repaired`], [`loss`], [`reencoding`] |
//! | find copies in the ledger | [`removal`] |

mod checkpoint;
pub mod chunk;
pub mod confined;
pub mod error;
pub mod genesis;
pub mod keepers;
pub mod key_ring;
mod late;
pub mod loss;
pub mod machine;
mod media;
pub mod migration;
pub mod node_request;
mod outcome;
pub mod packages;
pub mod policies;
pub mod readings;
pub mod reencoding;
pub mod registrations;
pub mod removal;
pub mod repaired;
pub mod restore;
pub mod rotation;
pub mod rules;
mod time;
pub mod witnesses;

pub use chunk::StoredChunk;
pub use genesis::Genesis;
pub use machine::{Command, CommandEnvelope, Idempotency, Machine};
pub use node_request::NodeRequest;
pub use outcome::{Answer, Outcome};
