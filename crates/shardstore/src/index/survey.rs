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
    Change, ERASED, Index, IndexError, SURVEY, SURVEYED_TRACE, decode, encode,
    rows::{decode_erased, erased_key, erased_keys_of, of_kind},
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
    pub(crate) fn survey(&self) -> Result<Option<Survey>, IndexError> {
        self.read(&[SURVEY], |bytes| decode(SURVEY, bytes))
    }

    /// Gives an empty trace to each scope that has none. Reads all erased scopes.
    pub(crate) fn begin_survey(&self, last_segment: u64) -> Result<Survey, IndexError> {
        let _one_writer = self.totals.lock().unwrap_or_else(PoisonError::into_inner);
        let mut batch = WriteBatch::default();
        self.scan(vec![ERASED], vec![ERASED], |rows| {
            for row in rows {
                let (key, value) = row?;
                let (scope, _) = decode_erased(&key, &value).ok_or(IndexError::Row { kind: 'e' })?;
                if self.trace_row(&scope)?.is_none() {
                    batch.put(of_kind(SURVEYED_TRACE, key.into()), encode(&Trace::default()));
                }
            }
            Ok(())
        })?;
        let survey = Survey { next: 1, last: if batch.is_empty() { 0 } else { last_segment }, unread: BTreeSet::new() };
        batch.put([SURVEY], encode(&survey));
        self.write(batch).map(|()| survey)
    }

    /// Adds the records of the next segment to the surveyed traces, and goes on to the one after it.
    pub(crate) fn note_surveyed(&self, survey: &mut Survey, records: &Change) -> Result<(), IndexError> {
        let _one_writer = self.totals.lock().unwrap_or_else(PoisonError::into_inner);
        // For each scope: whether the segment has a header of it, and whether it has a tombstone.
        let mut found = BTreeMap::<Vec<u8>, (bool, bool)>::new();
        for (address, _) in records.shards.iter().chain(&records.copies) {
            for key in erased_keys_of(address) {
                if self.erased_row(&key)?.is_some_and(|(scope, _)| scope.covers(address)) {
                    found.entry(key).or_default().0 = true;
                }
            }
        }
        for scope in &records.erased {
            found.entry(erased_key(scope)).or_default().1 = true;
        }
        let mut batch = WriteBatch::default();
        for (key, (has_header, has_tombstone)) in found {
            let key = of_kind(SURVEYED_TRACE, key);
            if let Some(mut trace) = self.read(&key, |bytes| decode::<Trace>(SURVEYED_TRACE, bytes))? {
                trace.headers.extend(has_header.then_some(survey.next));
                trace.tombstones.extend(has_tombstone.then_some(survey.next));
                batch.put(key, encode(&trace));
            }
        }
        survey.next += 1;
        batch.put([SURVEY], encode(&*survey));
        self.write(batch)
    }

    /// Leaves these scopes as a release before 0.3.0 indexed them.
    #[cfg(test)]
    pub(crate) fn drop_traces(&self, scopes: &[crate::EraseScope]) -> Result<(), IndexError> {
        let mut batch = WriteBatch::default();
        scopes.iter().for_each(|scope| batch.delete(of_kind(super::TRACE, erased_key(scope))));
        self.write(batch)
    }
}
