//! Sessions of reading that were begun at this console: views, and copies that are being downloaded.
//!
//! This is only what pages need to show them. The cluster checks the session and its reader again for every range that is read.
//! A view ends with its page: the page gives signs of life, and without them the console ends the session. If the console itself
//! stops, its sessions are forgotten here and end in the cluster after a day.

pub(crate) mod drafting;

pub(crate) mod sitting;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::join_all;
use strongroom_client::{Client, ClientError};
use strongroom_film::ffmpeg::{DerivedFile, viewing::ProbedFile};
use strongroom_film::transcript::Transcript;
use strongroom_proto::access::GrantedItem;
use strongroom_proto::catalog::Item;
use strongroom_proto::convert;
use strongroom_types::{ErrorKind, ItemId, SessionId, UnixMillis};
use tokio::time::Instant;

use crate::workshop::Job;
use drafting::Drafting;

const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The open sessions, each with the instant at which it is ended.
#[derive(Default)]
pub(crate) struct Viewings(Mutex<BTreeMap<SessionId, (Arc<Viewing>, Instant)>>);

pub(crate) struct Viewing {
    pub(crate) session: SessionId,
    pub(crate) purpose: Purpose,
    pub(crate) person: String,
    /// The cookie of the login that began it, and the cluster in that name.
    pub(crate) login: String,
    pub(crate) client: Client,
    /// Empty for a standing view.
    pub(crate) request: String,
    pub(crate) reason: String,
    pub(crate) began: UnixMillis,
    pub(crate) record_seq: u64,
    pub(crate) items: Vec<GrantedItem>,
    /// Indexes of the items whose last byte was sent.
    pub(crate) sent: Mutex<BTreeSet<usize>>,
    /// How a view's item is shown, once that is known.
    pub(crate) shown: tokio::sync::OnceCell<Shown>,
    /// The same, once the viewer has had the whole file searched for tracks.
    pub(crate) searched: tokio::sync::OnceCell<Shown>,
    pub(crate) desk: Mutex<Desk>,
    /// A view's sitting.
    pub(crate) sitting: Option<Arc<sitting::Sitting>>,
}

/// The masking desk's state in one copy session.
#[derive(Default)]
pub(crate) struct Desk {
    /// By the item's index.
    pub(crate) probed: BTreeMap<usize, ProbedFile>,
    /// The last work, masked copy and transcript.
    pub(crate) job: Option<Job>,
    pub(crate) draft: Option<Arc<Draft>>,
    pub(crate) written: Option<(ItemId, Transcript)>,
    /// Transcripts that the recogniser drafts or has drafted, by the item's index.
    pub(crate) drafting: BTreeMap<usize, Arc<Drafting>>,
    /// Indexes of the items of which something was made and sealed.
    pub(crate) worked_on: BTreeSet<usize>,
}

/// A masked copy that waits for its maker's review.
pub(crate) struct Draft {
    pub(crate) id: String,
    /// The address and the fields of the form that made it.
    pub(crate) desk: String,
    pub(crate) fields: Vec<(String, String)>,
    pub(crate) original: Item,
    pub(crate) made: DerivedFile,
    /// It is open and has no name, so it is gone with the session, and after a crash.
    pub(crate) file: std::fs::File,
    pub(crate) size_bytes: u64,
    /// The cluster in the name of the login that made it.
    pub(crate) client: Client,
    /// Indexes of the chunks that a player has asked for.
    pub(crate) fetched: Mutex<BTreeSet<u64>>,
}

/// The kind of a viewed item, by its content.
#[derive(Clone)]
pub(crate) enum Shown {
    Media(ProbedFile),
    /// A PDF with so many pages.
    Pages(u32),
    Transcript(Transcript),
}

/// The session of a view is never good for a download.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    View,
    Copy,
}

impl Viewings {
    pub(crate) fn add(&self, viewing: Viewing, lasts: Duration) {
        self.lock().entry(viewing.session).or_insert_with(|| (Arc::new(viewing), Instant::now() + lasts));
    }

    pub(crate) fn for_person(&self, person: &str) -> Vec<Arc<Viewing>> {
        self.lock().values().filter(|(one, _)| one.person == person).map(|(one, _)| Arc::clone(one)).collect()
    }

    /// A person's draft transcripts, each with its session and its item's index.
    pub(crate) fn transcript_drafts_of_person(&self, person: &str) -> Vec<(Arc<Viewing>, usize, Arc<Drafting>)> {
        let of_one = |copy: Arc<Viewing>| {
            let all = copy.lock_editing_state().drafting.clone();
            all.into_iter().map(move |(index, one)| (Arc::clone(&copy), index, one))
        };
        self.for_person(person).into_iter().flat_map(of_one).collect()
    }

    /// Lets a session last this long from now on.
    pub(crate) fn keep_open_for_duration(&self, session: SessionId, lasts: Duration) {
        self.lock().entry(session).and_modify(|(_, end)| *end = Instant::now() + lasts);
    }

    pub(crate) fn forget_session(&self, session: SessionId) {
        self.lock().remove(&session);
    }

    /// Ends the views of a person who logs out. A download can go on after the next login.
    pub(crate) async fn end_views_of_login(&self, login: &str) {
        let all: Vec<_> = self.lock().values().map(|(one, _)| Arc::clone(one)).collect();
        for viewing in all {
            if viewing.login == login && viewing.purpose == Purpose::View {
                self.end_session(viewing).await;
            }
        }
    }

    /// Ends sessions when their time has come, and drops drafts that may no longer be kept. It never returns.
    pub(crate) async fn run_expiry_loop(&self, console: &Client) {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            let now = Instant::now();
            let over: Vec<_> = self
                .lock()
                .values()
                .filter(|(_, end)| *end <= now)
                .map(|(one, _)| self.end_session(Arc::clone(one)))
                .collect();
            join_all(over).await;
            let all: Vec<_> = self.lock().values().map(|(one, _)| Arc::clone(one)).collect();
            let checks: Vec<_> =
                all.iter().map(|one| tokio::time::timeout(POLL_INTERVAL, one.drop_draft_if_refused())).collect();
            join_all(checks).await;
            let checks =
                all.iter().map(|one| tokio::time::timeout(POLL_INTERVAL, one.drop_forbidden_transcripts(console)));
            join_all(checks.collect::<Vec<_>>()).await;
        }
    }

    /// While the cluster does not answer, the session stays and is tried again.
    pub(crate) async fn end_session(&self, viewing: Arc<Viewing>) {
        let complete = viewing.purpose == Purpose::View;
        match viewing.client.stop_readers_and_end_session(viewing.session, complete).await {
            Err(error) if error.refusal().is_none_or(|refusal| refusal.reason.kind() == ErrorKind::TryAgain) => {}
            Ok(()) | Err(_) => self.forget_session(viewing.session),
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<SessionId, (Arc<Viewing>, Instant)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Draft {
    pub(crate) fn lock_fetched_chunk_indexes(&self) -> MutexGuard<'_, BTreeSet<u64>> {
        self.fetched.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Viewing {
    /// Drops the draft once the cluster no longer lets its maker read the original, as when that becomes a secret.
    pub(crate) async fn drop_draft_if_refused(&self) -> Result<(), ClientError> {
        let Some(draft) = self.lock_editing_state().draft.clone() else { return Ok(()) };
        let original = convert::parse_fixed_bytes("item_id", &draft.original.item_id).map_err(ClientError::Refused)?;
        let Err(error) = Box::pin(draft.client.range_reader(self.session, original, 0..1).next()).await else {
            return Ok(());
        };
        self.lock_editing_state().draft.take_if(|kept| kept.id == draft.id && drafting::is_final_refusal(&error));
        Err(error)
    }

    async fn drop_forbidden_transcripts(&self, console: &Client) {
        let all = self.lock_editing_state().drafting.clone();
        for one in all.into_values() {
            if one.must_be_dropped(console).await {
                self.lock_editing_state().drafting.retain(|_, kept| !Arc::ptr_eq(kept, &one));
            }
        }
    }

    /// How many items of a copy were neither downloaded nor worked on at the desk.
    pub(crate) fn unused_item_count(&self) -> usize {
        let worked_on = self.lock_editing_state().worked_on.clone();
        self.items.len() - self.lock_sent_items().union(&worked_on).count()
    }

    pub(crate) fn lock_editing_state(&self) -> MutexGuard<'_, Desk> {
        self.desk.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn lock_sent_items(&self) -> MutexGuard<'_, BTreeSet<usize>> {
        self.sent.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
