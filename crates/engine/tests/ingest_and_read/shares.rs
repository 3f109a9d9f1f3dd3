//! Senders who compete for metadata that is slow.

use std::{cell::Cell, sync::Arc, time::Duration};

use async_trait::async_trait;
use futures::future::join_all;
use strongroom_codec::{seal::ItemKey, wrap::WrappedKey};
use strongroom_custody::Actor;
use strongroom_engine::{Catalog, Snapshot, memory::MemoryCatalog};
use strongroom_machine::{Answer, Command, Idempotency};
use strongroom_types::{ItemId, Refusal, Role, SessionId, UploadEpoch};
use tokio::sync::Mutex;

use crate::cluster::{Cluster, actor_of_role, description};

/// Commits ten commands a second, in the order in which they come.
struct Busy {
    catalog: Arc<MemoryCatalog>,
    queue: Mutex<()>,
}

#[async_trait]
impl Catalog for Busy {
    async fn submit(&self, actor: Actor, command: Command, once: Option<Idempotency>) -> Result<Answer, Refusal> {
        let _turn = self.queue.lock().await;
        tokio::time::sleep(Duration::from_millis(100)).await;
        self.catalog.submit(actor, command, once).await
    }

    async fn read(&self) -> Result<Snapshot, Refusal> {
        self.catalog.read().await
    }

    fn read_here(&self) -> Result<Snapshot, Refusal> {
        self.catalog.read_here()
    }

    async fn new_item_key(&self, item: ItemId) -> Result<(ItemKey, WrappedKey), Refusal> {
        self.catalog.new_item_key(item).await
    }

    async fn upload_key(&self, item: ItemId, epoch: UploadEpoch) -> Result<ItemKey, Refusal> {
        self.catalog.upload_key(item, epoch).await
    }

    async fn session_key(&self, session: SessionId, item: ItemId) -> Result<ItemKey, Refusal> {
        self.catalog.session_key(session, item).await
    }

    async fn checkpoint_covers(&self, size: u64, wait_ms: u64) -> bool {
        self.catalog.checkpoint_covers(size, wait_ms).await
    }
}

#[tokio::test(start_paused = true)]
async fn a_sender_with_five_times_the_programs_opens_no_more_uploads_than_another() {
    let cluster = Cluster::new().await;
    let engine =
        cluster.engine_with_catalog(Arc::new(Busy { catalog: Arc::clone(&cluster.catalog), queue: Mutex::new(()) }));
    let (greedy, other) = (Cell::new(0), Cell::new(0));
    let programs = [vec![(Role::Station, &greedy); 40], vec![(Role::Custodian, &other); 8]].concat();
    let (cluster, engine) = (&cluster, &engine);
    let sending = join_all(programs.into_iter().map(|(role, opened)| async move {
        for _ in 0..1000 {
            engine.open_upload(actor_of_role(role), description(), cluster.fresh_idempotency()).await.expect("opens");
            opened.set(opened.get() + 1);
        }
    }));
    tokio::time::timeout(Duration::from_secs(20), sending).await.expect_err("they go on");
    assert!([&greedy, &other].iter().all(|opened| (90..=110).contains(&opened.get())), "{greedy:?} {other:?}");
}
