//! Verification that trusts no node: receipts, packages, certificates and proofs offline, the ledger as an auditor reads it, and
//! the witness.
//!
//! It prints nothing, and needs neither the rules nor a database: the caller passes in the reader of records
//! (`engine::receipt::CustodyRecords`).

pub mod package;
pub mod paths;
pub mod receipts;

mod ledger;

pub mod auditor;
pub mod times;
pub mod witness;
