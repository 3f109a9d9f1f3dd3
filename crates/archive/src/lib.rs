//! Off-site archives: nodes write them, keep them locked, read them back and recover from them
//! (`docs/dev/design/archive.md`).
//!
//! Rows change only through `custody::archive::notes`, after the target has confirmed. Nothing here is on the path of
//! an upload.

pub mod compare;
mod copy;
pub mod drill;
pub mod history;
mod index;
pub mod layout;
mod locks;
mod metadata;
mod node;
mod part;
mod prune;
mod recover;
mod run;
mod site;
mod stock;
mod stop;
pub mod targets;
mod tree;
mod verify;
pub mod voter;

pub use node::{ArchivingNode, ClusterMember};
pub use run::run_archive_jobs;
