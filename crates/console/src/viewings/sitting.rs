//! A sitting: one person goes through a playlist for one reason. It lasts as long as one of its views.
//!
//! It grants nothing. Each film that is opened is a view of its own, which the cluster decides and records.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use strongroom_proto::{activity::ActivityReport, case::Case, catalog::Item, request::Request, request::RequestState};
use strongroom_types::DeviceId;

use crate::url;

/// What is reviewed.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Scope {
    /// With the other recordings of its visit.
    Item(Bytes),
    Visit(String),
    Case(String),
    Request(String),
    /// A draw by its id, or an inspection after a complaint by its record.
    Inspection(String),
    /// A viewing list by its record.
    List(u64),
}

pub(crate) struct Sitting {
    pub(crate) id: String,
    pub(crate) scope: Scope,
    pub(crate) reason: String,
    /// What the executor of a grant has entered for the register.
    pub(crate) registered: BTreeMap<String, String>,
    pub(crate) playlist: Playlist,
}

/// As it was when the sitting began, but for its progress.
#[derive(Default)]
pub(crate) struct Playlist {
    pub(crate) title: String,
    /// In time order.
    pub(crate) films: Vec<Film>,
    /// Items that the cluster did not show.
    pub(crate) left_out: Vec<Item>,
    /// The first item of each part of a long list. The films are one part.
    pub(crate) parts: Vec<Bytes>,
    pub(crate) part_index: usize,
    pub(crate) visits: BTreeMap<String, ActivityReport>,
    /// Each is empty unless it is the scope.
    pub(crate) request: Request,
    pub(crate) case: Case,
    /// The number of a viewing list's case file.
    pub(crate) document: String,
    pub(crate) progress: Mutex<Progress>,
}

#[derive(Default)]
pub(crate) struct Progress {
    pub(crate) opened: BTreeSet<Bytes>,
    /// Whether each item that has a verdict has passed.
    pub(crate) verdicts: BTreeMap<Bytes, bool>,
}

/// An entry of a playlist. It may also be a photo or a paper.
pub(crate) struct Film {
    pub(crate) item: Item,
    /// Empty where it has none that the person may see.
    pub(crate) visit: String,
    /// Corrected for its camera's clock, where its visit knows that.
    pub(crate) from_ms: i64,
    pub(crate) to_ms: i64,
}

impl Scope {
    /// The address at which its review begins. `first` is an item's id, and may be empty.
    pub(crate) fn review_address(&self, first: &[u8]) -> String {
        let (of, id) = match self {
            Self::Item(id) => ("item", hex::encode(id)),
            Self::Visit(id) => ("visit", id.clone()),
            Self::Case(id) => ("case", id.clone()),
            Self::Request(id) => ("request", id.clone()),
            Self::Inspection(id) => ("inspection", id.clone()),
            Self::List(seq) => ("list", seq.to_string()),
        };
        url::with_query(&format!("/review/{of}/{}", url::encode_segment(id)), &[("item", &hex::encode(first))])
    }
}

impl Playlist {
    pub(crate) fn find_film(&self, item_id: &[u8]) -> Option<&Film> {
        self.films.iter().find(|film| film.item.item_id == item_id)
    }

    /// A case's papers and derived items get no verdict.
    pub(crate) fn awaits_verdict(&self, item: &Item) -> bool {
        let takes_one = self.case.case_id.is_empty() || item.device_id != DeviceId::DESK;
        takes_one && !self.lock_progress().verdicts.contains_key(&item.item_id)
    }

    /// Whether opening a film spends a use of a grant.
    pub(crate) fn spends_grant_uses(&self) -> bool {
        self.request.act() == strongroom_proto::request::Act::View && self.request.state() != RequestState::Pending
    }

    pub(crate) fn lock_progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_review_of_a_case_does_not_wait_for_its_papers() {
        let items = ["D1", "D2", DeviceId::DESK].map(|device| Item {
            item_id: device.into(),
            device_id: device.to_owned(),
            ..Item::default()
        });
        let playlist = Playlist { case: Case { case_id: "C-1".to_owned(), ..Case::default() }, ..Playlist::default() };
        playlist.lock_progress().verdicts.insert(items[0].item_id.clone(), false);
        assert_eq!(items.map(|item| playlist.awaits_verdict(&item)), [false, true, false]);
    }
}
