//! Typed client for people and tools: the only way in that this project offers, and one without any power of its own.
//!
//! It promises:
//! - A call is tried at every node in turn until it is answered or patience ends; its idempotency key stays the same, so
//!   that trying again never does a thing twice.
//! - It learns the cluster's nodes from their answers, and asks those of its district first.
//! - A node of an earlier release gets no call, unless the client is made by [`Client::at_any_release`].
//! - [`Client::ingest_file`] ends only with a receipt that was verified against the very bytes that were read. It
//!   resumes after a broken connection, a dead node or its own death, and never sends again what is committed.
//! - [`Client::copy_out`] never leaves a wrong file under a final name, and resumes without spending a second use.

pub mod context;
pub mod error;
pub mod failure;
pub mod report;

mod broken;
mod call;
mod case;
mod certificate;
mod decision;
mod described;
mod disposal;
mod effect;
mod ended_sessions;
mod idempotency;
mod inspection;
mod login;
mod login_token;
mod nodes;
mod signed_call;
mod twin_request;

pub mod reading;

pub mod backup;
pub mod copy_out;
pub mod delete;
pub mod holder;
pub mod ingest;

#[cfg(test)]
mod testing;

pub use call::{Client, ClientSettings, ConfirmSigning, FirstRows};
pub use context::{Context, ContextError, ContextFile, IdentityFiles};
pub use copy_out::{CopiedItem, CopyOutError, CopyOutProgress, CopyOutResult, RemovalHandOverResult};
pub use decision::SignableCall;
pub use disposal::disposable_items;
pub use effect::LooseningCall;
pub use error::{ClientError, ExitKind};
pub use failure::Failure;
pub use ingest::{
    Batches, IngestError, IngestOptions, IngestProgress, IngestedItem, OriginalDetails, ReceiptDestination,
    ReceiptFacts, ReceiptVerifier, SealedDescription, UploadStateFolder,
};
pub use login::{AgreedDecisionText, AskedNode, generate_invitation_code};
pub use login_token::LoginToken;
pub use reading::RangeReader;
pub use signed_call::SignedCall;
