//! The names of a line's states, as the status and the metrics show them.

pub(crate) const FULL: &str = "full";

pub(crate) const UNKNOWN: &str = "unknown";

pub(crate) const FREE: &str = "free";
