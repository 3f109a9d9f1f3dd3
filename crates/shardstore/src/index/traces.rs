//! Where an erased scope has left records, and since when segments are closed. [`crate::freeing`] decides by both.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::PoisonError,
};

use rocksdb::WriteBatch;
use strongroom_types::UnixMillis;

use super::{
    Change, Index, IndexError, decode_cbor_row, encode_cbor, is_wider_scope,
    rows::{
        AGE, COPY, DONE, SHARD, SURVEYED_TRACE, TRACE, decode_copy_row, decode_shard_row, erased_scope_key,
        replace_key_kind, segment_key,
    },
};
use crate::EraseScope;

/// The segments with records of an erased scope. Some of them may have been freed since.
#[derive(Debug, Default, minicbor::Encode, minicbor::Decode)]
pub(crate) struct Trace {
    /// Those with the headers of its erased shards.
    #[n(0)]
    pub(crate) headers: BTreeSet<u64>,
    #[n(1)]
    pub(crate) tombstones: BTreeSet<u64>,
    /// Its tombstone is at least this old. None until the tombstone has left its first segment.
    #[n(2)]
    pub(crate) since: Option<UnixMillis>,
}

impl Index {
    /// The trace of a scope. None while its erasure is under way, or while the survey may find more of its records.
    pub(crate) fn read_trace_if_erasure_done(&self, scope: &EraseScope) -> Result<Option<Trace>, IndexError> {
        let is_done = self.read_erased_scope_row(&erased_scope_key(scope))?.is_some_and(|(_, phase)| phase == DONE);
        let Some((key, mut trace)) = self.read_trace_with_key(scope)? else { return Ok(None) };
        if !is_done {
            return Ok(None);
        }
        if key[0] == SURVEYED_TRACE {
            let Some(survey) = self.read_survey()?.filter(|survey| survey.is_done()) else { return Ok(None) };
            trace.headers.extend(survey.unread);
        }
        Ok(Some(trace))
    }

    /// Notes that the tombstones of these scopes are at least so old, before their segment goes.
    pub(crate) fn record_tombstone_age(&self, scopes: &[EraseScope], since: UnixMillis) -> Result<(), IndexError> {
        let _one_writer = self.totals.lock().unwrap_or_else(PoisonError::into_inner);
        let mut batch = WriteBatch::default();
        for scope in scopes {
            // A wider scope under the same key was erased later.
            let is_widest = self.read_erased_scope_row(&erased_scope_key(scope))?.is_some_and(|(row, _)| row == *scope);
            if let Some((key, mut trace)) = self.read_trace_with_key(scope)?
                && is_widest
            {
                trace.since = Some(trace.since.map_or(since, |known| known.min(since)));
                batch.put(key, encode_cbor(&trace));
            }
        }
        self.write_batch(batch)
    }

    /// The segments that hold a shard or a copy. Reads the whole index.
    pub(crate) fn segments_in_use(&self) -> Result<BTreeSet<u64>, IndexError> {
        let mut used = BTreeSet::new();
        for kind in [SHARD, COPY] {
            self.scan_prefix(vec![kind], vec![kind], |rows| {
                for row in rows {
                    let row = row?;
                    let found =
                        if kind == SHARD { Some(decode_shard_row(row)?) } else { decode_copy_row(&row.0, &row.1) };
                    used.insert(found.ok_or(IndexError::Row { kind: 'o' })?.1.segment);
                }
                Ok(())
            })?;
        }
        Ok(used)
    }

    /// When a closed segment was first asked about. Its records are at least that old.
    pub(crate) fn read_or_set_closed_time(&self, segment: u64, now: UnixMillis) -> Result<UnixMillis, IndexError> {
        let key = replace_key_kind(AGE, segment_key(segment));
        if let Some(since) = self.read_row(&key, |bytes| decode_cbor_row(AGE, bytes))? {
            return Ok(since);
        }
        let mut batch = WriteBatch::default();
        batch.put(key, encode_cbor(&now));
        self.write_batch(batch).map(|()| now)
    }

    /// Drops the rows of a freed segment, and of the scopes whose last tombstone it held.
    pub(crate) fn forget_segment(&self, segment: u64, scopes: &[EraseScope]) -> Result<(), IndexError> {
        let mut batch = WriteBatch::default();
        batch.delete(segment_key(segment));
        batch.delete(replace_key_kind(AGE, segment_key(segment)));
        for scope in scopes {
            batch.delete(erased_scope_key(scope));
            batch.delete(trace_key(scope));
            batch.delete(replace_key_kind(SURVEYED_TRACE, erased_scope_key(scope)));
        }
        self.write_batch(batch)
    }

    /// Adds the tombstones and the erased records of a change to their traces.
    pub(super) fn add_traces_to_batch(&self, change: &Change, batch: &mut WriteBatch) -> Result<(), IndexError> {
        let mut traces = BTreeMap::new();
        for scope in &change.erased {
            // A scope that is known without a trace gets one from the survey: this one would lack the earlier records.
            let known = self.read_erased_scope_row(&erased_scope_key(scope))?;
            let first = || known.is_none().then(|| (trace_key(scope), Trace::default()));
            if let Some((key, trace)) = self.read_trace_with_key(scope)?.or_else(first) {
                let trace = traces.entry(key).or_insert(trace);
                trace.tombstones.insert(change.erased_in);
                if known.is_some_and(|(row, _)| is_wider_scope(scope, &row)) {
                    trace.since = None;
                }
            }
        }
        if let Some((scope, segments)) = &change.punched
            && let Some((key, mut trace)) = self.read_trace_with_key(scope)?
        {
            trace.headers.extend(segments);
            traces.insert(key, trace);
        }
        traces.into_iter().for_each(|(key, trace)| batch.put(key, encode_cbor(&trace)));
        Ok(())
    }

    /// With the key under which it is stored.
    pub(super) fn read_trace_with_key(&self, scope: &EraseScope) -> Result<Option<(Vec<u8>, Trace)>, IndexError> {
        for kind in [TRACE, SURVEYED_TRACE] {
            let key = replace_key_kind(kind, erased_scope_key(scope));
            if let Some(trace) = self.read_row(&key, |bytes| decode_cbor_row(kind, bytes))? {
                return Ok(Some((key, trace)));
            }
        }
        Ok(None)
    }
}

fn trace_key(scope: &EraseScope) -> Vec<u8> {
    replace_key_kind(TRACE, erased_scope_key(scope))
}
