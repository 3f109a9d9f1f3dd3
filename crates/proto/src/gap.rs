//! What an answer may lack during an upgrade. The node names it in a header, so no answer needs a field for it.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, PoisonError},
};

use strongroom_types::{Message, msg};
use tonic::metadata::MetadataMap;

/// Header of an answer or a refusal that is incomplete: the names of its gaps, with commas between.
pub const HEADER: &str = "strongroom-incomplete";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AnswerGap {
    /// Not all members of recordings are found yet.
    Recordings,
    /// An index lacks older rows.
    OlderEntries,
    /// Not all items can be found by their digest yet.
    Digests,
}

impl AnswerGap {
    const ALL: [Self; 3] = [Self::Recordings, Self::OlderEntries, Self::Digests];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Recordings => "recordings",
            Self::OlderEntries => "older-entries",
            Self::Digests => "digests",
        }
    }

    fn warning(self) -> Message {
        match self {
            Self::Recordings => msg!("incomplete-recordings"),
            Self::OlderEntries => msg!("incomplete-older-entries"),
            Self::Digests => msg!("incomplete-digests"),
        }
    }
}

/// The gaps of the answers to one command or page. Clones share them. `None` is a gap of a later release.
#[derive(Clone, Debug, Default)]
pub struct AnswerGaps(Arc<Mutex<BTreeSet<Option<AnswerGap>>>>);

impl AnswerGaps {
    pub fn add_from_headers(&self, headers: &MetadataMap) {
        let Some(names) = headers.get(HEADER).and_then(|names| names.to_str().ok()) else { return };
        let gaps = names.split(',').map(|name| AnswerGap::ALL.into_iter().find(|gap| gap.name() == name));
        self.0.lock().unwrap_or_else(PoisonError::into_inner).extend(gaps);
    }

    /// One for each gap that was noted.
    #[must_use]
    pub fn warnings(&self) -> Vec<Message> {
        let gaps = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        gaps.iter().map(|gap| gap.map_or_else(|| msg!("incomplete-unknown"), AnswerGap::warning)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_gap_is_told_once_and_an_unknown_one_is_not_passed_over() {
        let gaps = AnswerGaps::default();
        let mut headers = MetadataMap::new();
        gaps.add_from_headers(&headers);
        assert!(gaps.warnings().is_empty());
        for names in ["recordings", "of-a-later-release,recordings"] {
            headers.insert(HEADER, names.parse().expect("ASCII"));
            gaps.add_from_headers(&headers);
        }
        assert_eq!(gaps.warnings(), [msg!("incomplete-unknown"), msg!("incomplete-recordings")]);
    }
}
