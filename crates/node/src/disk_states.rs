//! The names of a disk's states, as peers and the status show them.

use strongroom_types::states::DiskHealth;

/// The state name of a disk that did not open, or on which a write failed.
pub(crate) const FAILED: &str = DiskHealth::Failed.name();

pub(crate) const FULL: &str = DiskHealth::Full.name();

/// The state name of a disk that accepts shards.
pub(crate) const IN_SERVICE: &str = DiskHealth::InService.name();

/// The state name of a disk whose index is being rebuilt. It serves no reads meanwhile.
pub(crate) const REBUILDING: &str = DiskHealth::Rebuilding.name();

/// The state name of a disk that was removed from the cluster but is still in its node's configuration.
pub(crate) const REMOVED: &str = DiskHealth::Removed.name();
