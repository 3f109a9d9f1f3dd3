//! The lists through which a head of the second format names its parts. A new head shares all unchanged lists with the
//! one before.
//!
//! ```text
//!  head ─┬─ list of lists ─┬─ list of parts ── tables
//!        │                 └─ list of parts ── tables
//!        └─ list of parts ── indexes
//! ```
//! The id of an entry decides whether a list ends after it, so adding or removing one entry changes only the lists around
//! it. A list of parts holds no locks, because extending them would change it. Its entry holds the earliest.

use async_trait::async_trait;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde::{Deserialize, Serialize};
use strongroom_codec::backup::BackupKey;
use strongroom_machine::error::internal_refusal;
use strongroom_types::Refusal;

use crate::{
    part::{self, MetadataPart, Pair, SPARE},
    stop::Stop,
    targets::{self, ArchiveReader, Object},
};

/// The average number of entries in a list.
const LIST_ENTRIES: u8 = 32;
const LIST_ENTRIES_MAX: usize = 128;
/// Lists of tables, and lists of indexes, that the head names itself.
const TOP_ENTRIES_MAX: usize = 8;
const READS_AT_ONCE: usize = 4;

/// The lists that a head names itself.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Tree {
    /// [`MetadataPart::rewrites`] of all parts.
    pub(crate) rewrites: u64,
    pub(crate) tables: Vec<Entry>,
    pub(crate) indexes: Vec<Entry>,
}

/// A table, an index or a list.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Entry {
    id: String,
    copies: [Stored; 2],
    /// Only for a list. It covers the tables or indexes in that list too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    locked_until_unix_ms: Option<i64>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Stored {
    name: String,
    version: String,
    size_bytes: u64,
    blake3: String,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum List {
    Parts(Vec<Entry>),
    Lists(Vec<Entry>),
}

#[async_trait]
pub(crate) trait Store: Send {
    /// Returns both copies of the list with this text, and writes those that the archive lacks.
    async fn list(&mut self, text: Vec<u8>) -> Result<Pair, Stop>;
}

/// Stores the lists of these parts, adds them to `lists`, and returns the entries for the head.
///
/// Each part is left with the earliest lock of its list. So a list's locks are extended together, and a writer that
/// starts from this head extends no more of them than this one would.
pub(crate) async fn write_lists(
    store: &mut dyn Store,
    parts: &mut [Pair],
    lists: &mut Vec<MetadataPart>,
) -> Result<Vec<Entry>, Stop> {
    let mut level = Vec::new();
    for range in cut_into_lists(parts, |[part, _]| &part.id) {
        let members = &mut parts[range];
        let list = List::Parts(members.iter().map(|pair| Entry::from_pair(pair, None)).collect());
        level.push(put_list(store, &list, members, lists).await?);
    }
    while level.len() > TOP_ENTRIES_MAX {
        let below = std::mem::take(&mut level);
        for range in cut_into_lists(&below, |entry| &entry.id) {
            level.push(put_list(store, &List::Lists(below[range].to_vec()), &mut [], lists).await?);
        }
    }
    Ok(level)
}

#[derive(Default)]
pub(crate) struct Walked {
    pub(crate) parts: Vec<Pair>,
    /// Those that could not be read too, so that a read-back finds them damaged.
    pub(crate) lists: Vec<MetadataPart>,
    pub(crate) failure: Option<Refusal>,
}

pub(crate) async fn read_lists_recursively(
    target: &dyn ArchiveReader,
    key: &BackupKey,
    mut level: Vec<Entry>,
    rewrites: u64,
) -> Result<Walked, Refusal> {
    let mut walked = Walked::default();
    while !level.is_empty() {
        let one = |entry: Entry| async move {
            let until = entry.locked_until_unix_ms.unwrap_or_default();
            let pair = entry.into_pair(rewrites, until);
            match read_list(target, key, &pair).await {
                Err(refusal)
                    if refusal != part::damaged_refusal(&pair[0].object.name)
                        && !targets::is_permanent_error(&refusal) =>
                {
                    Err(refusal)
                }
                list => Ok((pair, until, list)),
            }
        };
        let reads = stream::iter(std::mem::take(&mut level)).map(one).buffered(READS_AT_ONCE).boxed();
        for (pair, until, list) in reads.try_collect::<Vec<_>>().await? {
            walked.lists.extend(pair);
            match list {
                Ok(List::Parts(parts)) => {
                    walked.parts.extend(parts.into_iter().map(|part| part.into_pair(rewrites, until)))
                }
                Ok(List::Lists(lists)) => level.extend(lists),
                Err(refusal) => walked.failure = Some(refusal),
            }
        }
    }
    Ok(walked)
}

async fn read_list(target: &dyn ArchiveReader, key: &BackupKey, pair: &Pair) -> Result<List, Refusal> {
    let mut failure = part::damaged_refusal(&pair[0].object.name);
    for copy in pair {
        let mut bytes = Vec::new();
        let keep = |range: bytes::BytesMut| {
            bytes.extend_from_slice(&range);
            Ok(())
        };
        match part::read_verified_part(target, copy, keep).await {
            Ok(true) => {
                return serde_json::from_slice(key.decrypt_in_place(&mut bytes).ok_or(failure)?)
                    .map_err(internal_refusal);
            }
            Ok(false) => {}
            Err(refusal) => failure = refusal,
        }
    }
    Err(failure)
}

async fn put_list(
    store: &mut dyn Store,
    list: &List,
    members: &mut [Pair],
    lists: &mut Vec<MetadataPart>,
) -> Result<Entry, Stop> {
    let mut pair = store.list(serde_json::to_vec(list).map_err(internal_refusal)?).await?;
    let until = members.iter().flatten().chain(&pair).map(|part| part.locked_until_unix_ms).fold(i64::MAX, i64::min);
    members.iter_mut().flatten().chain(&mut pair).for_each(|part| part.locked_until_unix_ms = until);
    let entry = Entry::from_pair(&pair, Some(until));
    lists.extend(pair);
    Ok(entry)
}

/// Divides entries into lists. All but the last have at least two, so each level is smaller than the one below.
fn cut_into_lists<T>(entries: &[T], id: fn(&T) -> &String) -> Vec<std::ops::Range<usize>> {
    let mut ranges = Vec::new();
    let mut start = 0;
    for (end, entry) in (1..).zip(entries) {
        let is_marked = blake3::hash(id(entry).as_bytes()).as_bytes()[0].is_multiple_of(LIST_ENTRIES);
        if (is_marked && end - start > 1) || end - start == LIST_ENTRIES_MAX || end == entries.len() {
            ranges.push(start..end);
            start = end;
        }
    }
    ranges
}

impl Entry {
    fn from_pair(pair: &Pair, locked_until_unix_ms: Option<i64>) -> Self {
        let stored = |MetadataPart { object: Object { name, version }, size_bytes, blake3, .. }| Stored {
            name,
            version,
            size_bytes,
            blake3,
        };
        Self { id: pair[0].id.clone(), copies: pair.clone().map(stored), locked_until_unix_ms }
    }

    fn into_pair(self, rewrites: u64, locked_until_unix_ms: i64) -> Pair {
        let [first, spare] = self.copies;
        [(first, ""), (spare, SPARE)].map(|(Stored { name, version, size_bytes, blake3 }, suffix)| MetadataPart {
            id: format!("{}{suffix}", self.id),
            rewrites,
            object: Object { name, version },
            size_bytes,
            blake3,
            locked_until_unix_ms,
        })
    }
}
