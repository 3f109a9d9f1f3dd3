//! How originals come in.

mod derivation;
pub mod label;
pub mod quarantine;
pub mod refiling;
mod returned;
mod seal;
pub mod statement;
pub mod takeover;
pub mod upload;
