//! A transcript that the recogniser drafts in the background, for one original of a copy session.
//!
//! The draft is footage. It stays in memory, is shown only to somebody who can read its original at that moment, and goes
//! with its session. Nothing of it is sealed before a person has sent it from the form.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use strongroom_client::{Client, ClientError, Failure};
use strongroom_film::ffmpeg::{Offset, TrackChoice, viewing::SessionItem};
use strongroom_film::transcript::Transcript;
use strongroom_i18n::Lang;
use strongroom_proto::access::{CheckPreviewsRequest, GrantedItem};
use strongroom_proto::catalog::Item;
use strongroom_proto::convert;
use strongroom_types::{ErrorKind, Reason, SessionId, msg};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::task::JoinSet;

use crate::workshop::{Job, Scratch};

/// Jobs that run or wait. Each keeps its sound on the console's disk.
static PLACES: Semaphore = Semaphore::const_new(8);
/// A recogniser takes all processors and some GiB of memory.
static RECOGNISERS: Semaphore = Semaphore::const_new(1);

/// What a job needs.
pub(crate) struct Order {
    /// The cluster in the name of the login that began it.
    pub(crate) client: Client,
    pub(crate) session: SessionId,
    pub(crate) granted: GrantedItem,
    pub(crate) original: Item,
    pub(crate) choice: TrackChoice,
    pub(crate) start: Option<Offset>,
    pub(crate) end: Option<Offset>,
    /// The lines that were in the form, which would otherwise be lost with the page.
    pub(crate) typed: String,
    /// Whether a machine had drafted some of those.
    pub(crate) is_typed_by_machine: bool,
}

/// The job ends with this, and its files are erased.
pub(crate) struct Drafting {
    pub(crate) order: Arc<Order>,
    job: Job,
    outcome: Arc<OnceLock<Result<Transcript, Failure>>>,
    has_lost_login: AtomicBool,
    _task: JoinSet<()>,
}

impl Drafting {
    /// The first folder takes the original, and goes with `turn` once the second has its sound.
    pub(crate) fn start(
        order: Order,
        lang: Lang,
        (turn, for_original): (SemaphorePermit<'static>, Scratch),
        for_sound: Scratch,
    ) -> Result<Self, Failure> {
        let place = PLACES.try_acquire().map_err(|_| Failure::failed(msg!("console-busy-drafting")))?;
        let order = Arc::new(order);
        let job = Job::new(lang);
        let outcome = Arc::new(OnceLock::new());
        let asked = Arc::clone(&order);
        let told = job.clone();
        let answer = Arc::clone(&outcome);
        let draft = async move {
            let Order { client, session, granted, original, choice, start, end, .. } = &*asked;
            let source = SessionItem { client, session: *session, granted };
            let unheard = Job::new(lang);
            let film = source.download_film(&unheard, (original, *choice), for_original.path()).await?;
            let speech = film.extract_speech(*start, *end, for_sound.path()).await?;
            drop((film, for_original, turn));
            let _turns = (place, RECOGNISERS.acquire().await);
            speech.recognise(&told).await
        };
        let task = JoinSet::from_iter([async move { drop(answer.set(Box::pin(draft).await)) }]);
        Ok(Self { order, job, outcome, has_lost_login: AtomicBool::new(false), _task: task })
    }

    /// None while it runs.
    pub(crate) fn outcome(&self) -> Option<&Result<Transcript, Failure>> {
        self.outcome.get()
    }

    /// None until the recogniser has its turn.
    pub(crate) fn progress_percent(&self) -> Option<u64> {
        let told = self.job.progress_snapshot();
        (100 * told.done).checked_div(told.total)
    }

    /// Fails unless this reader may read the original now.
    pub(crate) async fn check_may_read_original(&self, reader: &Client) -> Result<(), ClientError> {
        let item = convert::parse_fixed_bytes("item_id", &self.order.granted.item_id).map_err(ClientError::Refused)?;
        Box::pin(reader.range_reader(self.order.session, item, 0..1).next()).await.map(drop)
    }

    /// Whether it must go. The console asks in its own name, because a job outlasts a login.
    pub(crate) async fn must_be_dropped(&self, console: &Client) -> bool {
        let asked = CheckPreviewsRequest { item_ids: vec![self.order.granted.item_id.clone()] };
        match Box::pin(console.ask(asked)).await {
            Ok(answer) if !answer.erased_item_ids.is_empty() => return true,
            Ok(answer) if answer.ended_item_ids.is_empty() => return false,
            Err(error) if error.is_outage() => return false,
            Ok(_) | Err(_) => {}
        }
        // A grant may cover a restricted item, and only its reader can ask whether it still does. After that login has ended,
        // the next one asks before anything is shown.
        if self.has_lost_login.load(Ordering::Relaxed) {
            return false;
        }
        let Err(error) = self.check_may_read_original(&self.order.client).await else { return false };
        self.has_lost_login.store(error.is_refused_for(Reason::LoginEnded), Ordering::Relaxed);
        is_final_refusal(&error) && !error.is_refused_for(Reason::LoginEnded)
    }
}

/// Whether the cluster has refused for good, and has not merely failed to answer.
pub(crate) fn is_final_refusal(error: &ClientError) -> bool {
    error.refusal().is_some_and(|refusal| refusal.reason.kind() != ErrorKind::TryAgain) && !error.is_outage()
}
