//! The context of a command: who calls, when, and what they signed.

use strongroom_types::{IdempotencyKey, RecordSeq, UnixMillis};

use crate::base::record::Actor;

pub use strongroom_record::signature::{PasskeyAssertion, Signature};

/// Caller, time and signature with which a command is decided.
#[derive(Clone, Debug)]
pub struct CommandContext {
    pub actor: Actor,
    /// Wall clock of the node that proposed the command.
    pub wall: UnixMillis,
    /// Ledger position of the first record that this command appends.
    pub next_seq: RecordSeq,
    /// The caller's signature over what they decide, where one came and is theirs.
    pub signed: Option<CheckedSignature>,
}

/// A signature that was found to be the caller's over what they decide. That of a passkey is not checked yet: the rules
/// do that, because it takes their rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckedSignature {
    /// The call's idempotency key, which the text names.
    pub key: IdempotencyKey,
    pub signature: Signature,
}
