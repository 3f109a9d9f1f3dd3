//! The fences and the mark of a disk ([`crate::chore`]). The segments do not hold them, so a rebuilt index has neither.

use rocksdb::WriteBatch;
use strongroom_types::RecordSeq;

use super::{
    Index, IndexError, decode_cbor_row, encode_cbor,
    rows::{
        DONE, FENCE, MARK, covering_scope_keys, decode_erased_scope_row, encode_erased_scope_value, erased_scope_key,
        replace_key_kind,
    },
};
use crate::{EraseScope, LastEraseOrder, ShardAddress};

/// Fences that one write lifts.
const LIFT_PAGE: usize = 4096;

impl Index {
    /// Refuses puts in the scopes of an order until [`Self::lift_fences`]. A slot that moved away gets a tombstone instead.
    pub(crate) fn add_fences(&self, order: RecordSeq, scopes: &[EraseScope]) -> Result<(), IndexError> {
        let mut batch = WriteBatch::default();
        for scope in scopes.iter().filter(|scope| !matches!(scope, EraseScope::Slot { .. })) {
            let value = [&order.0.to_be_bytes()[..], &encode_erased_scope_value(scope, DONE)].concat();
            batch.put(replace_key_kind(FENCE, erased_scope_key(scope)), value);
        }
        self.write_batch(batch)
    }

    pub(crate) fn is_fenced(&self, address: &ShardAddress) -> Result<bool, IndexError> {
        let [item, upload, ..] = covering_scope_keys(address);
        Ok([self.read_fenced_scope(item)?, self.read_fenced_scope(upload)?]
            .iter()
            .flatten()
            .any(|scope| scope.covers(address)))
    }

    /// Whether a scope needs no tombstone, because nothing of it is here and nothing can come.
    pub(crate) fn is_fenced_and_empty(&self, scope: &EraseScope) -> Result<bool, IndexError> {
        Ok(self.read_fenced_scope(erased_scope_key(scope))? == Some(*scope) && !self.holds_shards_of(scope)?)
    }

    /// Whether the disk holds anything in these scopes, or lacks the tombstone of a slot that has left it.
    pub(crate) fn has_shards_or_lacks_slot_tombstone(&self, scopes: &[EraseScope]) -> Result<bool, IndexError> {
        for scope in scopes {
            if self.holds_shards_of(scope)?
                || matches!(scope, EraseScope::Slot { .. }) && !self.has_synced_tombstone(scope)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// See [`crate::Chore::Lift`].
    pub(crate) fn lift_fences(&self, through: RecordSeq) -> Result<(), IndexError> {
        let passed = self.last_erase_order()?.map(|mark| mark.order);
        self.scan_prefix(vec![FENCE], vec![FENCE], |rows| {
            let mut batch = WriteBatch::default();
            for row in rows {
                let (key, value) = row?;
                let (order, _) = decode_fence(&key, &value)?;
                if order <= through || Some(order) > passed {
                    batch.delete(key);
                }
                if batch.len() == LIFT_PAGE {
                    self.write_batch(std::mem::take(&mut batch))?;
                }
            }
            self.write_batch(batch)
        })
    }

    pub(crate) fn last_erase_order(&self) -> Result<Option<LastEraseOrder>, IndexError> {
        self.read_row(&[MARK], |bytes| decode_cbor_row(MARK, bytes))
    }

    /// See [`crate::Chore::Pass`].
    pub(crate) fn advance_last_erase_order(
        &self,
        from: Option<LastEraseOrder>,
        to: &LastEraseOrder,
    ) -> Result<(), IndexError> {
        let mut batch = WriteBatch::default();
        if self.last_erase_order()? == from {
            batch.put([MARK], encode_cbor(to));
        }
        self.write_batch(batch)
    }

    fn holds_shards_of(&self, scope: &EraseScope) -> Result<bool, IndexError> {
        Ok(!self.shards_in_scope(scope, 1)?.is_empty() || !self.copies_in_scope(scope, 1)?.is_empty())
    }

    fn read_fenced_scope(&self, erased_key: Vec<u8>) -> Result<Option<EraseScope>, IndexError> {
        let key = replace_key_kind(FENCE, erased_key);
        self.read_row(&key, |value| Ok(decode_fence(&key, value)?.1))
    }
}

fn decode_fence(key: &[u8], value: &[u8]) -> Result<(RecordSeq, EraseScope), IndexError> {
    let read = |(order, rest): (&[u8; 8], &[u8])| {
        Some((RecordSeq(u64::from_be_bytes(*order)), decode_erased_scope_row(key, rest)?.0))
    };
    value.split_first_chunk().and_then(read).ok_or(IndexError::Row { kind: 'f' })
}
