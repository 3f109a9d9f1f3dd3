//! Why a message of another member is refused.

use crate::store_error::StoreError;

/// Why a message is refused.
#[derive(Debug, thiserror::Error)]
pub enum BadMessage {
    /// The term is implausibly far ahead.
    #[error("it speaks of term {said}, and this is term {own}")]
    Term {
        /// This node's term.
        own: u64,
        /// The term in the message.
        said: u64,
    },
    /// A term from before the restore.
    #[error("it belongs to the group from before the restore: run `strongroom node restore` there")]
    Former,
    /// A leader whose vote is not committed, or a candidate whose vote is.
    #[error("it leads without being elected, or asks for a vote that it says to have")]
    Vote,
    /// A candidate that only this node's short log would let win.
    #[error("it would lead without entry {index}, which is committed: start a voter that has it")]
    LacksCommitted { index: u64 },
    /// Entries out of order, or of a later term than their leader's.
    #[error("entry {after} follows on {before}")]
    Order {
        /// The preceding log id, or the leader's vote.
        before: String,
        /// The log id that cannot follow it.
        after: String,
    },
    /// An entry that could never be applied.
    #[error("entry {index} cannot be applied: {why}")]
    Unreadable { index: u64, why: String },
    /// An entry that conflicts with a committed one.
    #[error(
        "its entry {said} is not the one that is committed here: it was elected without what a majority had. Nothing is lost \
         while this node's data is kept: stop that voter and those that follow it, start this node with another voter that has \
         its entries, and let two people replace the voters that have not"
    )]
    Rewritten {
        index: u64,
        /// The log id in the message.
        said: String,
    },
    /// A snapshot that a majority of voters has not signed.
    #[error(
        "its snapshot is not known to hold what the voters have: {why}. Nothing is changed here, and this node waits for a leader \
         that has a signed one: if none comes, find out what that voter is, and have two people replace it"
    )]
    Unsigned {
        /// Why the signatures were refused.
        why: String,
    },
    /// A snapshot whose ledger does not extend this node's.
    #[error(
        "its snapshot, which most voters signed, does not continue the ledger of this node: {why}. Nothing is changed here. One of \
         them was put back in time: compare both with a checkpoint that was kept elsewhere before either is wiped"
    )]
    Forked {
        /// How the ledgers differ.
        why: String,
    },
    /// The log could not be read, or the rows of a snapshot are not those that its manifest names.
    #[error(transparent)]
    Store(#[from] StoreError),
}
