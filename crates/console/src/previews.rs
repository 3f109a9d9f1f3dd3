//! The small pictures of lists. They are footage, so they stay in memory, and only while the cluster allows it.
//!
//! Nothing here says who may see one: `screens::previews` asks the cluster before each answer.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use strongroom_client::{Client, Failure};
use strongroom_film::ffmpeg::preview::ThumbnailBytes;
use strongroom_proto::access::CheckPreviewsRequest;
use strongroom_types::{ItemId, SessionId, Timing, limits};
use tokio::sync::{OnceCell, Semaphore};
use tokio::time::Instant;

/// How often the console, and each open page, asks whether its pictures may stay.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_secs(10);
pub(crate) const MAKERS_MAX: usize = 2;
const PICTURES_MAX: usize = 2000;
const PICTURE_BYTES_MAX: usize = 96 << 10;
const PICTURE_KEPT: Duration = Duration::from_secs(8 * 3600);
/// An item that gave no picture is tried again after this long.
const FAILURE_KEPT: Duration = Duration::from_secs(300);
/// For so long, the record of a preview covers the same item in the further lists of a login. Its session lasts longer.
const PASS_KEPT: Duration = Duration::from_secs(3600);
const PASSES_MAX: usize = 100_000;

static MAKERS: Semaphore = Semaphore::const_new(MAKERS_MAX);

/// A JPEG, once it is made; empty if the item gives none.
type Picture = Arc<OnceCell<Bytes>>;

#[derive(Default)]
pub(crate) struct Previews {
    pictures: Mutex<BTreeMap<ItemId, (Picture, Instant)>>,
    /// By the cookie of a login.
    passes: Mutex<BTreeMap<(String, ItemId), (Pass, Instant)>>,
}

/// What a card may show of an item, as the cluster has just said.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Sight {
    Closed,
    /// The person views it without a request.
    Free,
    /// The person views it under this request. Whoever is to decide on that gets the picture beforehand.
    Under {
        request: String,
        has_picture: bool,
    },
}

/// An item of a recorded preview.
#[derive(Clone, Copy)]
pub(crate) struct Pass {
    pub(crate) session: SessionId,
    pub(crate) item: ItemId,
    pub(crate) size_bytes: u64,
}

impl Previews {
    pub(crate) fn find_pass(&self, login: &str, item: ItemId) -> Option<Pass> {
        lock(&self.passes).get(&(login.to_owned(), item)).map(|(pass, _)| *pass)
    }

    pub(crate) fn add_pass(&self, login: &str, pass: Pass) {
        let mut passes = lock(&self.passes);
        if passes.len() >= PASSES_MAX {
            passes.clear();
        }
        passes.insert((login.to_owned(), pass.item), (pass, Instant::now()));
    }

    pub(crate) fn has_picture(&self, item: ItemId) -> bool {
        lock(&self.pictures).get(&item).is_some_and(|(picture, _)| picture.initialized())
    }

    /// The item's JPEG; empty if it gives none, or cannot be read now.
    pub(crate) async fn cached_or_new_jpeg(&self, client: &Client, pass: Pass) -> Bytes {
        let picture = self.ensure_picture_cache_slot(pass.item);
        picture.get_or_try_init(|| Box::pin(make_picture(client, pass))).await.cloned().unwrap_or_else(|failure| {
            tracing::warn!(item_id = %pass.item, error = failure.message().render_english(), "an item was not read for its preview");
            // The session may have ended, as with a restore.
            lock(&self.passes).retain(|_, (known, _)| (known.session, known.item) != (pass.session, pass.item));
            Bytes::new()
        })
    }

    /// Forgets what is old, and what the cluster no longer allows. It never returns.
    pub(crate) async fn run_expiry_loop(&self, console: &Client, timing: Timing) {
        loop {
            tokio::time::sleep(timing.scale_duration(CHECK_INTERVAL)).await;
            lock(&self.passes).retain(|_, (_, since)| since.elapsed() < PASS_KEPT);
            lock(&self.pictures).retain(|_, (picture, since)| {
                since.elapsed() < if picture.get().is_none_or(Bytes::is_empty) { FAILURE_KEPT } else { PICTURE_KEPT }
            });
            let held: Vec<Bytes> = lock(&self.pictures).keys().map(|item| (*item).into()).collect();
            for some in held.chunks(limits::PREVIEW_ITEMS_MAX) {
                let Ok(checked) = Box::pin(console.ask(CheckPreviewsRequest { item_ids: some.to_vec() })).await else {
                    // A console that is cut off would not hear of an erasure.
                    lock(&self.pictures).clear();
                    break;
                };
                lock(&self.pictures)
                    .retain(|item, _| checked.ended_item_ids.iter().all(|id| id[..] != item.as_bytes()[..]));
            }
        }
    }

    fn ensure_picture_cache_slot(&self, item: ItemId) -> Picture {
        let mut pictures = lock(&self.pictures);
        let picture = Arc::clone(&pictures.entry(item).or_insert_with(|| (Picture::default(), Instant::now())).0);
        if pictures.len() > PICTURES_MAX
            && let Some((&oldest, _)) = pictures.iter().min_by_key(|(_, (_, since))| *since)
        {
            pictures.remove(&oldest);
        }
        picture
    }
}

async fn make_picture(client: &Client, pass: Pass) -> Result<Bytes, Failure> {
    let _turn = MAKERS.acquire().await;
    let excerpt = ThumbnailBytes::fetch_from_cluster(client, pass.session, pass.item, pass.size_bytes).await?;
    Ok(excerpt.render_jpeg().await.ok().filter(|jpeg| jpeg.len() <= PICTURE_BYTES_MAX).unwrap_or_default().into())
}

fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
