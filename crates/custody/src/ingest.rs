//! How originals come in.

pub mod camera;
mod derivation;
pub mod label;
pub mod quarantine;
pub mod refiling;
mod returned;
mod seal;
pub mod statement;
pub mod takeover;
pub mod upload;
