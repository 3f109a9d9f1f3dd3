//! Why the index of a disk could not be read or written.

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum IndexError {
    #[error("could not {what} the index: {why}")]
    Store { what: &'static str, why: String },
    /// Nothing was written. The write can be retried when there is space.
    #[error("could not write the index for want of space: {why}")]
    NoSpace { why: String },
    #[error("an index row of kind {kind:?} does not decode")]
    Row { kind: char },
}
