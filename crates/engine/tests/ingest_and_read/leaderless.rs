//! An upload whose cluster has no leader for a moment, or too few nodes for hours.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU64, Ordering},
};

use async_trait::async_trait;
use bytes::Bytes;
use strongroom_codec::{seal::ItemKey, wrap::WrappedKey};
use strongroom_custody::{self as custody, Actor};
use strongroom_engine::{Catalog, Snapshot, ingest::AnnouncedDigests, memory::MemoryCatalog};
use strongroom_machine::{Answer, Command, Idempotency};
use strongroom_types::{
    Cite, ItemId, Message, NodeId, Reason, Refusal, Role, SessionId, UploadEpoch, limits::CHUNK_BYTES,
};

use crate::{
    cluster::{Cluster, actor_of_role, description},
    footage,
};

/// Counts what is committed, and may have no leader for the first progress of an upload.
struct Watched {
    catalog: Arc<MemoryCatalog>,
    has_leader: AtomicBool,
    committed: AtomicU64,
}

impl Watched {
    fn wrap_catalog(cluster: &Cluster, has_leader: bool) -> Arc<Self> {
        let has_leader = AtomicBool::new(has_leader);
        Arc::new(Self { catalog: Arc::clone(&cluster.catalog), has_leader, committed: AtomicU64::new(0) })
    }
}

#[async_trait]
impl Catalog for Watched {
    async fn submit(&self, actor: Actor, command: Command, once: Option<Idempotency>) -> Result<Answer, Refusal> {
        let is_progress = matches!(command, Command::Custody(custody::Command::CommitProgress(_)));
        if is_progress && !self.has_leader.swap(true, Ordering::Relaxed) {
            return Err(Refusal::new(
                Reason::NoLeader,
                Cite::NONE,
                Message::english_prose("there is no leader"),
                Message::english_prose("try again"),
            ));
        }
        self.committed.fetch_add(1, Ordering::Relaxed);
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

#[tokio::test]
async fn after_a_commit_that_failed_nothing_is_committed_in_its_place() {
    let cluster = Cluster::new().await;
    let engine = cluster.engine_with_catalog(Watched::wrap_catalog(&cluster, false));
    let station = actor_of_role(Role::Station);
    let bytes = footage(40 * CHUNK_BYTES + 7);
    let opened = engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    let mut stream = engine.resume_upload(station.clone(), opened.item).await.expect("resumes");
    // Several chunks at once: some are on their way while those before them are committed.
    let mut offset = 0;
    for piece in bytes.chunks(3 * CHUNK_BYTES) {
        if let Err(refused) = stream.push(offset, Bytes::copy_from_slice(piece)).await {
            assert_eq!(refused.reason, Reason::NoLeader);
            break;
        }
        offset += piece.len() as u64;
    }
    assert!(offset < bytes.len() as u64, "a commit failed");
    stream.leave_unfinished().await;

    let mut next = engine.resume_upload(station.clone(), opened.item).await.expect("resumes");
    assert_eq!(next.next_offset(), 0, "nothing is committed");
    next.push(0, bytes.clone().into()).await.expect("takes");
    let end = next.finish().await.expect("finishes");
    assert_eq!(end.blake3.as_bytes(), blake3::hash(&bytes).as_bytes());
    engine
        .seal(station, opened.item, end.size_bytes, AnnouncedDigests::default(), cluster.fresh_idempotency())
        .await
        .expect("seals");
    assert_eq!(cluster.copy_out(&engine, opened.item).await.expect("reads"), bytes);
}

/// A station asks every few seconds, and each stream is a record for good.
#[tokio::test]
async fn waiting_for_nodes_writes_nothing() {
    let cluster = Cluster::new().await;
    let catalog = Watched::wrap_catalog(&cluster, true);
    let engine = cluster.engine_with_catalog(Arc::clone(&catalog) as Arc<dyn Catalog>);
    let station = actor_of_role(Role::Station);
    let opened = engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    let received =
        engine.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    engine.resume_upload(station.clone(), received.item).await.expect("begins").finish().await.expect("all of nothing");
    let away = [1, 2, 4, 5].map(NodeId);
    for node in away {
        engine.health().note_call_failed(node, cluster.system.clock.boottime_ms());
    }
    let (committed, state) = (catalog.committed.load(Ordering::Relaxed), cluster.catalog.clone_rows());
    for _ in 0..3 {
        let refused = engine.resume_upload(station.clone(), opened.item).await.err().expect("one district is left");
        assert_eq!(refused.reason, Reason::PromiseUnmet);
        assert!(refused.remedy.render_english().contains("bring back n1"), "{refused:?}");
    }
    assert_eq!(catalog.committed.load(Ordering::Relaxed), committed, "entries of the log");
    assert!(cluster.catalog.clone_rows() == state, "something was written");

    // What is received needs no room any more.
    assert!(engine.resume_upload(station.clone(), received.item).await.expect("goes on").is_fully_received());
    away.into_iter().for_each(|node| engine.health().note_node_answered(node));
    engine.resume_upload(station, opened.item).await.expect("they are back");
}
