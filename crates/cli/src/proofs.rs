//! Cosignatures and time-stamps as JSON.

use serde_json::{Value, json};
use strongroom_ledger::VerifiedCheckpoint;
use strongroom_package::stamp::Stamp;

pub(crate) fn cosigned_json(checkpoint: &VerifiedCheckpoint) -> Value {
    let all = checkpoint.cosigned_by().iter();
    all.map(|by| json!({ "name": by.name.as_str(), "time": by.time.to_string(), "voter": by.is_voter })).collect()
}

pub(crate) fn stamp_json(stamp: &Stamp) -> Value {
    json!({ "time": stamp.time.to_string(), "signer": stamp.signer, "trusted": stamp.is_trusted })
}
