//! What was written while nodes were away gets the full scheme, and its old shards go only when nothing can need them.

use bytes::Bytes;
use strongroom_custody::{
    Actor, Command,
    ingest::upload,
    item::manifest::{CommittedChunks, ManifestRun},
    registers::backups::{self, BeginBackup, FinishBackup},
    relocation::ReencodeChunks,
    tick::AdvanceClock,
};
use strongroom_engine::{
    Catalog as _, Engine, last_source,
    reencoding::{ReencodingShare, VolumesWithoutLargeChunks},
};
use strongroom_ledger::tree;
use strongroom_machine::reencoding::KEPT_MS;
use strongroom_shardstore::MemoryFault;
use strongroom_topology::{
    self as topology, losses, moves,
    narrow::{self, Stage},
};
use strongroom_types::{
    ChunkIndex, Clock as _, ItemId, NodeId, Reason, Refusal, Role, UnixMillis, VolumeId, limits::CHUNK_BYTES,
};

use crate::{
    cluster::{Cluster, actor_of_role, description, disk_id_of},
    footage,
};

const WORKER: ReencodingShare<'_> = ReencodingShare { takes: &|_| true, has_room: &|_| true, is_busy: &|| false };

/// An engine that takes these nodes for dead.
fn engine_avoiding_nodes(cluster: &Cluster, nodes: &[u64]) -> Engine {
    let engine = cluster.engine();
    for node in nodes {
        engine.health().note_call_failed(NodeId(*node), cluster.clock.boottime_ms());
    }
    engine
}

fn schemes(cluster: &Cluster, item: ItemId) -> Vec<String> {
    let chunks = last_source::load_item_chunks(&cluster.catalog.clone_rows(), item).expect("reads");
    chunks.iter().map(|chunk| chunk.volume.scheme.to_string()).collect()
}

async fn run_reencoding_round(engine: &Engine) -> Result<(), Refusal> {
    engine.close_narrow_volumes(&mut VolumesWithoutLargeChunks::default()).await?;
    // Two nodes that disagree about their shares.
    let (one, other) = tokio::join!(engine.run_reencoding_pass(&WORKER), engine.run_reencoding_pass(&WORKER));
    one.and(other)?;
    engine.retire_and_release_volumes().await?;
    engine.revive_returned_volumes().await
}

async fn commit_reencoding_stage(cluster: &Cluster, stage: Stage) -> Result<(), Refusal> {
    let command = topology::Command::AdvanceReencoding(VolumeId(1), stage);
    cluster.catalog.submit(Actor::Node(NodeId(1)), command.into(), None).await.map(drop)
}

async fn submit_as_ops(cluster: &Cluster, command: impl Into<Command>) {
    cluster.submit(actor_of_role(Role::Ops), command.into()).await.expect("ops may");
}

async fn back_up(cluster: &Cluster) {
    let folder = || "nightly".parse().expect("a name");
    submit_as_ops(cluster, BeginBackup { folder: folder(), place: "nas".to_owned(), keep_ms: 3 * KEPT_MS }).await;
    let begun = backups::list_folders(&cluster.catalog.clone_rows()).expect("reads")[0].begun.seq;
    submit_as_ops(cluster, FinishBackup { folder: folder(), begun, holds_older: false }).await;
}

#[tokio::test(start_paused = true)]
async fn g1_narrow_footage_gets_the_full_scheme_once_the_nodes_are_back() {
    for (away, scheme) in [(&[6][..], "3+2"), (&[3, 6], "2+2"), (&[4, 5, 6], "1+2")] {
        let (cluster, bytes) = (Cluster::new().await, footage(2 * CHUNK_BYTES + 77));
        let (item, ..) = cluster.ingest(&engine_avoiding_nodes(&cluster, away), &bytes).await.expect("ingests");
        assert_eq!(
            run_reencoding_round(&engine_avoiding_nodes(&cluster, away)).await.expect_err("too few nodes").reason,
            Reason::PromiseUnmet
        );
        assert_eq!(schemes(&cluster, item), [scheme, scheme, "1+2"]);
        assert!(
            narrow::bytes_awaiting_reencoding(&cluster.catalog.clone_rows()).expect("reads") >= 2 * CHUNK_BYTES as u64
        );

        let (engine, before) = (cluster.engine(), cluster.catalog.clone_rows());
        run_reencoding_round(&engine).await.expect("re-encodes");
        let rows = cluster.catalog.clone_rows();
        assert_eq!(schemes(&cluster, item), ["4+2", "4+2", "1+2"]);
        assert_eq!(narrow::bytes_awaiting_reencoding(&rows).expect("reads"), 0);
        assert_eq!(tree::head(&rows).expect("reads"), tree::head(&before).expect("reads"), "the race leaves no record");
        run_reencoding_round(&engine).await.expect("has nothing to do");
        assert_eq!(
            losses::abandoned_volumes(&cluster.catalog.clone_rows()).expect("reads").len(),
            1,
            "short chunks stay whole"
        );
        cluster.disks[0].set_fault(disk_id_of(1), MemoryFault::Unreachable);
        cluster.disks[3].set_fault(disk_id_of(4), MemoryFault::Unreachable);
        assert!(cluster.copy_out(&engine, item).await.expect("survives a district") == bytes);
    }
}

#[tokio::test(start_paused = true)]
async fn c4_old_shards_stay_while_a_manifest_or_a_backup_names_them() {
    let cluster = Cluster::new().await;
    let (engine, left) =
        (cluster.engine(), || moves::erasable_vacated_places(&cluster.catalog.clone_rows(), 99).expect("reads").len());
    let (item, ..) =
        cluster.ingest(&engine_avoiding_nodes(&cluster, &[6]), &footage(CHUNK_BYTES)).await.expect("ingests");
    commit_reencoding_stage(&cluster, Stage::Leaving).await.expect("begins");
    commit_reencoding_stage(&cluster, Stage::Retired(UnixMillis(0))).await.expect_err("an item is in it");
    commit_reencoding_stage(&cluster, Stage::Released).await.expect_err("an item is in it");
    let run =
        upload::find_run_of_chunk(&cluster.catalog.clone_rows(), item, ChunkIndex(0)).expect("reads").expect("a run");
    let step = CommittedChunks { runs: vec![ManifestRun { volume: VolumeId(99), ..run }] };
    let nowhere = ReencodeChunks { item, from: VolumeId(1), step, bytes: CHUNK_BYTES as u64 };
    cluster.submit(Actor::Node(NodeId(1)), nowhere.into()).await.expect_err("no such volume");
    engine
        .run_reencoding_pass(&ReencodingShare { has_room: &|_| false, ..WORKER })
        .await
        .expect_err("the disks are full");

    run_reencoding_round(&engine).await.expect("re-encodes");
    commit_reencoding_stage(&cluster, Stage::Released).await.expect_err("reads may be under way");
    for places in [0, 5] {
        submit_as_ops(&cluster, AdvanceClock { by_ms: 2 * KEPT_MS, reason: "a test".to_owned() }).await;
        back_up(&cluster).await;
        run_reencoding_round(&engine).await.expect("looks");
        assert_eq!(left(), places);
    }
}

#[tokio::test(start_paused = true)]
async fn g1_a_chunk_that_was_on_its_way_to_a_retired_volume_does_not_count() {
    let cluster = Cluster::new().await;
    let (slow, station) = (engine_avoiding_nodes(&cluster, &[6]), actor_of_role(Role::Station));
    cluster.ingest(&slow, &footage(CHUNK_BYTES)).await.expect("ingests");
    let opened = slow.open_upload(station.clone(), description(), cluster.fresh_idempotency()).await.expect("opens");
    let mut stream = slow.resume_upload(station, opened.item).await.expect("resumes");
    stream.push(0, Bytes::from(footage(CHUNK_BYTES + 1))).await.expect("pushes");
    tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    run_reencoding_round(&cluster.engine()).await.expect("re-encodes");
    assert!(narrow::is_volume_retired(&cluster.catalog.clone_rows(), VolumeId(1)).expect("reads"));
    assert_eq!(stream.finish().await.expect_err("its shards will be erased").reason, Reason::PromiseUnmet);
}
