//! Accepts ids and digests in hex, as webhooks and the command line give them, where JSON has base64.
//!
//! Hex digits are valid base64, but of one and a half times the field's length. So no valid request changes its meaning.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use prost_reflect::{DynamicMessage, Value};

/// By how their names end, the fields that have one length in bytes.
const FIXED: [(usize, &[&str]); 2] = [
    (16, &["item_id", "item_ids", "session_id", "disk_id", "disk_ids", "cluster_id", "store"]),
    (32, &["sha256", "blake3", "key_hash", "digest", "copies", "erased", "receiver_key", "root"]),
];

pub(super) fn with_hex_ids_decoded(mut message: DynamicMessage) -> DynamicMessage {
    decode_in_message(&mut message);
    message
}

fn decode_in_message(message: &mut DynamicMessage) {
    for (field, value) in message.fields_mut() {
        let fixed = FIXED.iter().find(|(_, names)| names.iter().any(|name| field.name().ends_with(name)));
        decode_in_value(value, fixed.map(|(length, _)| *length));
    }
}

fn decode_in_value(value: &mut Value, length: Option<usize>) {
    match value {
        Value::Message(message) => decode_in_message(message),
        Value::List(values) => values.iter_mut().for_each(|value| decode_in_value(value, length)),
        Value::Bytes(bytes) if length.is_some_and(|length| 2 * bytes.len() == 3 * length) => {
            if let Ok(meant) = hex::decode(BASE64_STANDARD.encode(&*bytes)) {
                *bytes = meant.into();
            }
        }
        _ => {}
    }
}
