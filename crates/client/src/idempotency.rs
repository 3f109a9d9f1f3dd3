//! Draws the random keys by which the cluster knows a call that is tried again.

use strongroom_types::IdempotencyKey;

/// A new key for one logical operation.
pub(crate) fn new_idempotency_key() -> IdempotencyKey {
    hex::encode(rand::random::<[u8; 16]>()).parse().expect("32 hexadecimal digits are a name")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_differ() {
        assert_ne!(new_idempotency_key(), new_idempotency_key());
    }
}
