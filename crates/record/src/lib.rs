//! The ledger's records, and what can be concluded from a record without any row.
//!
//! `custody` writes the records. A disk reads them to decide whether it may erase ([`permit`]) and which voters it
//! trusts ([`policy`], [`restore`]). This crate lies below both, so that no fault in the rules can change how a disk
//! reads a record. Nothing here proves that a record is in the ledger: the caller must check that.

pub mod permit;
pub mod policy;
pub mod reading;
pub mod record;
pub mod restore;
pub mod signature;
pub mod statement;

use sha2::{Digest, Sha256};

pub use reading::PartlyKnownRecord;
pub use record::{Fact, Record};

#[must_use]
pub fn sha256(bytes: &[u8]) -> [u8; 32] {
    Sha256::digest(bytes).into()
}
