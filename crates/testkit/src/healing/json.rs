//! Reads the JSON that the commands print. Another shape is a failure of the test.

use serde_json::Value;

pub(super) fn expect_json_str(value: &Value) -> &str {
    value.as_str().expect("a text")
}

pub(super) fn expect_json_array(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}
