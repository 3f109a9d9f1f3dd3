//! The order in which footage crosses a full line (`docs/operate/lines.md`).

/// What a transfer between nodes is for, the most pressing first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    /// The first chunk of a read: somebody is waiting for a picture.
    FirstChunk,
    /// An original that comes in one call. That call has a timeout, so it must not queue behind films.
    SmallOriginal,
    /// Uploads, reads and read-backs.
    #[default]
    Foreground,
    /// Rebuilding a chunk that has no shard to spare.
    UrgentRepair,
    /// Other repair, moves, re-encoding and the archive. Only this can be limited.
    Background,
}

impl Priority {
    pub const ALL: [Self; 5] =
        [Self::FirstChunk, Self::SmallOriginal, Self::Foreground, Self::UrgentRepair, Self::Background];
}
