//! The histories of a cluster. Each restore starts a new one. A head's name gives its history and its record count.
//!
//! ```text
//!  first ──●──────●──────●      left behind: it has records that the restored state lacked
//!          └─ 5c1e… ──●──●      descends from the first head only
//! ```
//! Only names are compared, because a head under a later key cannot be decrypted. A forged name can delay deletions,
//! but never cause one.

use std::{collections::BTreeMap, fmt};

use serde::{Deserialize, Serialize};
use strongroom_custody::{
    archive::{ArchiveRow, forks::OtherHistoryHead},
    organisation::restore::RESTORES,
};
use strongroom_ledger::tree;
use strongroom_types::{
    RecordSeq, UnixMillis, limits,
    rows::{RowError, Rows},
};

const TAG_DIGITS: usize = 12;

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HistoryId {
    /// The first Raft term after its restore; 0 for the first history.
    pub term: u64,
    /// Tells two restores of one state apart. Empty for the first history, and in names from release f714812.
    pub tag: String,
}

/// A state of the metadata. States sort from old to new.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StatePosition {
    pub history: HistoryId,
    pub records: u64,
    pub at: UnixMillis,
}

/// The parsed name of a head.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct HeadName {
    pub position: StatePosition,
    /// In hex.
    pub cluster: String,
    pub archive: RecordSeq,
}

/// The histories that a state descends from, its own first, each with the number of records that it shares with them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Lineage(Vec<(HistoryId, u64)>);

impl HistoryId {
    /// Whether `named`, which was parsed from a name and may lack the tag, is this history.
    #[must_use]
    pub fn matches(&self, named: &Self) -> bool {
        self.term == named.term && (named.tag.is_empty() || self.tag == named.tag)
    }

    /// The suffix of the names of its heads and parts.
    pub(crate) fn name_suffix(&self) -> String {
        if self.tag.is_empty() { String::new() } else { format!("-{}", self.tag) }
    }
}

impl fmt::Display for HistoryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.term, self.tag.as_str()) {
            (0, "") => f.write_str("first"),
            (term, "") => write!(f, "term-{term}"),
            (_, tag) => f.write_str(tag),
        }
    }
}

impl StatePosition {
    /// Whether the legal office and the agency's head have discarded its history, up to this state.
    #[must_use]
    pub fn is_discarded_in(&self, archive: &ArchiveRow) -> bool {
        let fork = archive.forks.get(&self.history.to_string());
        fork.is_some_and(|fork| fork.is_discarded() && fork.is_tip_at_or_after(self.records, self.at))
    }
}

impl HeadName {
    /// None for a name that no node writes.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        let is_hex = |text: &str, digits| text.len() == digits && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let words: Vec<_> = name.strip_prefix("heads/")?.split('-').collect();
        let (&[cluster, archive, term, records, at, random], tag) = words.split_first_chunk()?;
        let tag = tag.join("-");
        if !is_hex(cluster, 32) || !is_hex(random, 8) || !(tag.is_empty() || is_hex(&tag, TAG_DIGITS)) || at.len() > 13
        {
            return None;
        }
        let history = HistoryId { term: term.parse().ok()?, tag };
        let position = StatePosition { history, records: records.parse().ok()?, at: UnixMillis(at.parse().ok()?) };
        Some(Self { position, cluster: cluster.to_owned(), archive: RecordSeq(archive.parse().ok()?) })
    }
}

impl Lineage {
    pub fn read(rows: &dyn Rows) -> Result<Self, RowError> {
        let mut histories = Vec::new();
        let mut records = tree::size(rows)?;
        for (_, restore) in RESTORES.scan(rows, &(), None, limits::PAGE_ROWS_MAX)? {
            let tag = blake3::hash(restore.plan.key.as_str().as_bytes()).to_hex()[..TAG_DIGITS].to_owned();
            histories.push((HistoryId { term: restore.plan.next_term, tag }, records));
            records = restore.plan.size;
        }
        histories.push((HistoryId::default(), records));
        Ok(Self(histories))
    }

    #[must_use]
    pub fn own_history(&self) -> HistoryId {
        self.0.first().map(|(history, _)| history.clone()).unwrap_or_default()
    }

    #[must_use]
    pub fn descends_from(&self, state: &StatePosition) -> bool {
        self.0.iter().any(|(history, records)| history.matches(&state.history) && state.records <= *records)
    }

    /// The forks among `states`: for each history, the newest state that this lineage does not descend from.
    pub(crate) fn find_forks(&self, states: impl Iterator<Item = StatePosition>) -> BTreeMap<String, OtherHistoryHead> {
        let mut states: Vec<_> = states.filter(|state| !self.descends_from(state)).collect();
        states.sort();
        let own = self.own_history();
        let tip = |StatePosition { history, records, at }| {
            (history.to_string(), OtherHistoryHead { records, at, is_later: history.term > own.term })
        };
        states.into_iter().map(tip).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_descends_from_what_it_was_restored_of_and_from_no_other_restore_of_that() {
        let own = HistoryId { term: 7, tag: "a".repeat(12) };
        let lineage = Lineage(vec![(own, 90), (HistoryId::default(), 50)]);
        for (name, fork) in [
            ("0-50-1-00000000", None),
            ("0-51-1-00000000", Some(("first", false))),
            ("7-90-1-00000000-aaaaaaaaaaaa", None),
            ("7-60-1-00000000", None),
            ("7-60-1-00000000-bbbbbbbbbbbb", Some(("bbbbbbbbbbbb", false))),
            ("9-10-1-00000000", Some(("term-9", true))),
            ("9-10-1-00000000.partial", None),
        ] {
            let named = HeadName::parse(&format!("heads/{}-3-{name}", "c".repeat(32)));
            let forks = lineage.find_forks(named.into_iter().map(|named| named.position));
            assert_eq!(forks.iter().next().map(|(history, tip)| (history.as_str(), tip.is_later)), fork, "{name}");
        }
    }
}
