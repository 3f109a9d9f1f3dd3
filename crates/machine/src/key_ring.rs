//! The key-encryption keys that a voter holds. The rows name the key in force, which unwraps all earlier ones.

use std::sync::{OnceLock, PoisonError, RwLock};

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair as _};
use strongroom_codec::{
    seal::ItemKey,
    wrap::{self, KekId, KeyEncryptionKey, WrappedKey},
};
use strongroom_custody::organisation::rotation::{self, KEYS_IN_FORCE, NewKeys};
use strongroom_types::{ItemId, Reason, Refusal, Rule, limits, msg, rows::Rows};
use zeroize::Zeroizing;

use crate::error::internal_refusal;

/// Keys that are durable on this machine.
#[derive(Default)]
pub struct KeyRing {
    /// The key that the configuration names; unset until the device that wraps it has answered.
    first: OnceLock<KeyEncryptionKey>,
    /// The key that the cluster began with. The genesis files of the first release name none.
    founding: Option<KekId>,
    /// `first`, and the keys from rotations.
    held: RwLock<Vec<(NewKeys, KeyEncryptionKey)>>,
}

impl KeyRing {
    #[must_use]
    pub fn new(first: KeyEncryptionKey) -> Self {
        let ring = Self::default();
        ring.add_configured_key(first);
        ring
    }

    /// Until the first rotation only this key is in force, whichever the configuration names.
    #[must_use]
    pub fn with_founding_key_id(self, founding: Option<KekId>) -> Self {
        Self { founding, ..self }
    }

    /// Adds the key that the configuration names.
    pub fn add_configured_key(&self, kek: KeyEncryptionKey) {
        self.add(self.first.get_or_init(|| kek).clone());
    }

    /// Adds a key that is already durable on disk.
    pub fn add(&self, kek: KeyEncryptionKey) {
        let keys = public_identifiers(&kek);
        if self.find(&keys).is_none() {
            self.held.write().unwrap_or_else(PoisonError::into_inner).push((keys, kek));
        }
    }

    /// Every key here, in force or not.
    #[must_use]
    pub fn held_keys(&self) -> Vec<KeyEncryptionKey> {
        self.held.read().unwrap_or_else(PoisonError::into_inner).iter().map(|(_, kek)| kek.clone()).collect()
    }

    /// The key of a rotation, if this node holds it.
    #[must_use]
    pub fn find(&self, keys: &NewKeys) -> Option<KeyEncryptionKey> {
        let held = self.held.read().unwrap_or_else(PoisonError::into_inner);
        held.iter().find(|(known, _)| known == keys).map(|(_, kek)| kek.clone())
    }

    /// The key that wraps new item keys. It is enough to unwrap every key in these rows. `NO_LEADER` if this node lacks
    /// it, since another voter has it.
    pub fn key_in_force(&self, rows: &dyn Rows) -> Result<KeyEncryptionKey, Refusal> {
        if let Some(keys) = rotation::keys_in_force(rows).map_err(internal_refusal)? {
            return self.find(&keys).ok_or_else(|| missing_key_refusal(&keys));
        }
        let first = self.first.get().ok_or_else(|| {
            Refusal::new(Reason::NoLeader, Rule::C3, msg!("key-awaits-device"), msg!("hint-bring-key-device-back"))
        })?;
        let wanted = self.founding.unwrap_or_else(|| first.id());
        self.held_keys().into_iter().find(|kek| kek.id() == wanted).ok_or_else(|| refusal_for_missing_id(wanted))
    }

    /// The key in force and all earlier ones, newest first.
    pub fn current_and_earlier_keys(&self, rows: &dyn Rows) -> Result<Vec<KeyEncryptionKey>, Refusal> {
        let mut history = vec![self.key_in_force(rows)?];
        for (_, row) in KEYS_IN_FORCE.scan(rows, &(), None, limits::PAGE_ROWS_MAX).map_err(internal_refusal)? {
            let wrapped = minicbor::decode(&row.before).map_err(internal_refusal)?;
            history.extend(history.last().and_then(|kek| wrap::unwrap_kek(kek, &wrapped)));
        }
        Ok(history)
    }

    /// Unwraps an item key, whichever of the cluster's keys wrapped it.
    pub fn unwrap_item_key(&self, rows: &dyn Rows, item: ItemId, wrapped: &WrappedKey) -> Result<ItemKey, Refusal> {
        let history = self.current_and_earlier_keys(rows)?;
        let kek =
            history.iter().find(|kek| kek.id() == wrapped.kek_id()).or_else(|| self.first.get()).unwrap_or(&history[0]);
        wrap::unwrap(kek, item, wrapped).map_err(internal_refusal)
    }
}

/// Seed of the log's key that comes into force with a key-encryption key.
#[must_use]
pub fn log_seed(kek: &KeyEncryptionKey) -> Zeroizing<[u8; 32]> {
    kek.derive_secret("log of the cluster after a rotation")
}

/// The public identifiers that a rotation to this key names: its id, and the log key derived from it.
#[must_use]
pub fn public_identifiers(kek: &KeyEncryptionKey) -> NewKeys {
    let pair = Ed25519KeyPair::from_seed_unchecked(&*log_seed(kek)).expect("any 32 bytes are a seed");
    let log = pair.public_key().as_ref().try_into().expect("an Ed25519 key has 32 bytes");
    NewKeys { kek: *kek.id().as_bytes(), log }
}

/// The refusal for a key that this node lacks.
#[must_use]
pub fn missing_key_refusal(keys: &NewKeys) -> Refusal {
    refusal_for_missing_id(KekId::new(keys.kek))
}

fn refusal_for_missing_id(key: KekId) -> Refusal {
    let message = msg!("key-encryption-key-missing", key);
    let remedy = msg!("hint-recover-key-encryption-key");
    Refusal::new(Reason::NoLeader, Rule::C3, message, remedy)
}

#[cfg(test)]
mod tests {
    use strongroom_types::rows::MemoryRows;

    use super::*;

    #[test]
    fn no_key_wraps_items_but_the_one_that_the_cluster_began_with() {
        let [right, wrong] = [1, 2].map(|byte| KeyEncryptionKey::from_bytes([byte; 32]));
        let ring = KeyRing::new(wrong).with_founding_key_id(Some(right.id()));
        assert!(ring.key_in_force(&MemoryRows::default()).is_err());
        ring.add(right.clone());
        assert_eq!(ring.key_in_force(&MemoryRows::default()).expect("it is held").id(), right.id());
    }
}
