//! The survey gives traces to the scopes that a release before 0.3.0 indexed, so that their tombstones can end too.
//!
//! It reads the headers of each segment once. Its traces have a kind of their own, because 0.3.0 would take a trace that
//! is half done for a whole one.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::PoisonError,
};

use rocksdb::WriteBatch;

use super::{
    Change, Index, IndexError, decode_cbor_row, encode_cbor,
    rows::{
        ERASED, SURVEY, SURVEYED_TRACE, covering_scope_keys, decode_erased_scope_row, erased_scope_key,
        replace_key_kind,
    },
    traces::Trace,
};

/// How far the survey is.
#[derive(Debug, minicbor::Encode, minicbor::Decode)]
pub(crate) struct Survey {
    /// The segment to read next.
    #[n(0)]
    pub(crate) next: u64,
    /// Later segments were written while every scope had a trace. It is 0 if there is nothing to survey.
    #[n(1)]
    last: u64,
    /// Segments that were damaged or missing. They may hold a header of any surveyed scope.
    #[n(2)]
    pub(crate) unread: BTreeSet<u64>,
}

impl Survey {
    pub(crate) const fn is_done(&self) -> bool {
        self.next > self.last
    }
}

impl Index {
    /// None before it has begun.
    pub(crate) fn read_survey(&self) -> Result<Option<Survey>, IndexError> {
        self.read_row(&[SURVEY], |bytes| decode_cbor_row(SURVEY, bytes))
    }

    /// Gives an empty trace to each scope that has none. Reads all erased scopes.
    pub(crate) fn begin_trace_survey(&self, last_segment: u64) -> Result<Survey, IndexError> {
        let _one_writer = self.totals.lock().unwrap_or_else(PoisonError::into_inner);
        let mut batch = WriteBatch::default();
        self.scan_prefix(vec![ERASED], vec![ERASED], |rows| {
            for row in rows {
                let (key, value) = row?;
                let (scope, _) = decode_erased_scope_row(&key, &value).ok_or(IndexError::Row { kind: 'e' })?;
                if self.read_trace_with_key(&scope)?.is_none() {
                    batch.put(replace_key_kind(SURVEYED_TRACE, key.into()), encode_cbor(&Trace::default()));
                }
            }
            Ok(())
        })?;
        let survey = Survey { next: 1, last: if batch.is_empty() { 0 } else { last_segment }, unread: BTreeSet::new() };
        batch.put([SURVEY], encode_cbor(&survey));
        self.write_batch(batch).map(|()| survey)
    }

    /// Adds the records of the next segment to the surveyed traces, and goes on to the one after it.
    pub(crate) fn add_segment_to_survey(&self, survey: &mut Survey, records: &Change) -> Result<(), IndexError> {
        let _one_writer = self.totals.lock().unwrap_or_else(PoisonError::into_inner);
        // For each scope: whether the segment has a header of it, and whether it has a tombstone.
        let mut found = BTreeMap::<Vec<u8>, (bool, bool)>::new();
        for (address, _) in records.shards.iter().chain(&records.copies) {
            for key in covering_scope_keys(address) {
                if self.read_erased_scope_row(&key)?.is_some_and(|(scope, _)| scope.covers(address)) {
                    found.entry(key).or_default().0 = true;
                }
            }
        }
        for scope in &records.erased {
            found.entry(erased_scope_key(scope)).or_default().1 = true;
        }
        let mut batch = WriteBatch::default();
        for (key, (has_header, has_tombstone)) in found {
            let key = replace_key_kind(SURVEYED_TRACE, key);
            if let Some(mut trace) = self.read_row(&key, |bytes| decode_cbor_row::<Trace>(SURVEYED_TRACE, bytes))? {
                trace.headers.extend(has_header.then_some(survey.next));
                trace.tombstones.extend(has_tombstone.then_some(survey.next));
                batch.put(key, encode_cbor(&trace));
            }
        }
        survey.next += 1;
        batch.put([SURVEY], encode_cbor(&*survey));
        self.write_batch(batch)
    }

    /// Leaves these scopes as a release before 0.3.0 indexed them.
    #[cfg(test)]
    pub(crate) fn drop_traces(&self, scopes: &[crate::EraseScope]) -> Result<(), IndexError> {
        let mut batch = WriteBatch::default();
        scopes.iter().for_each(|scope| batch.delete(replace_key_kind(super::rows::TRACE, erased_scope_key(scope))));
        self.write_batch(batch)
    }
}
