//! The process's limit of open files, of which each port may use a part.
//!
//! A database that cannot open a file ends the node. So all ports of a node together get less than half of the limit.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// From this limit on, no port has fewer connections than it is built for.
pub const LIMIT_WANTED: usize = 16_384;

/// Raises the soft limit to the hard one, and returns the limit that holds. A shell's soft limit is 1,024 for the sake of
/// `select`, which we do not call.
pub fn raise_limit() -> usize {
    let hard = getrlimit(Resource::Nofile).maximum;
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: hard, maximum: hard }) {
        tracing::warn!(%error, "could not raise the limit of open files");
    }
    getrlimit(Resource::Nofile).current.and_then(|soft| usize::try_from(soft).ok()).unwrap_or(usize::MAX)
}

/// The raised limit, divided into so many parts.
#[must_use]
pub fn one_part_in(parts: usize) -> usize {
    raise_limit() / parts
}
