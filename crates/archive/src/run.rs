//! Starts the jobs of each archive that this node serves, partitions their work among nodes, and reports their
//! failures.
//!
//! There is no coordinator. Each node computes its share from the nodes that are reachable and report no failure of
//! that job. If two nodes disagree for a while, some data is written twice, and nothing is lost.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use async_trait::async_trait;
use strongroom_codec::seal::SealedChunk;
use strongroom_custody::archive::{ArchiveJob, ArchiveRegister, ArchiveRow};
use strongroom_engine::last_source::FallbackChunkSource;
use strongroom_machine::StoredChunk;
use strongroom_types::{ArchiveSettings, Message, NodeId, Reason, RecordSeq, Refusal, limits};
use tokio::{
    sync::{Mutex, Semaphore},
    task::JoinSet,
    time::Instant,
};

use crate::{
    copy::Copier,
    layout::Names,
    locks::Locker,
    metadata::Writer,
    node::{ArchivingNode, ClusterMember},
    recover::Recoverer,
    site::{IDLE, Job, Share, Site},
    stop::Stop,
    targets::{
        lazy::LazyTarget,
        silence::{Watch, with_stall_timeout},
    },
    verify::Verifier,
};

/// The limit of the exponential backoff after failures.
const BACKOFF_MAX: Duration = Duration::from_secs(60);

/// A missing leader is usually transient, and the cluster's status shows it. After this long it is reported as this
/// node's failure.
const NO_LEADER_MAX: Duration = Duration::from_secs(180);
/// The read of a chunk from one archive may stand still for this long.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a read may queue behind other reads that stand still.
const TURN_TIMEOUT: Duration = Duration::from_secs(5);

/// The archives that this node serves. They are opened on first use, so a read never waits for the jobs to start.
struct Sites {
    host: Arc<ArchivingNode>,
    opened: Mutex<Arc<Opened>>,
}

#[derive(Default)]
struct Opened {
    wanted: Vec<(RecordSeq, ArchiveSettings)>,
    sites: Vec<Arc<Site>>,
}

/// Reads a chunk from any archive. The reference is weak, because the engine holds this and would never be dropped.
struct Any {
    sites: Weak<Sites>,
    /// Each read holds one of the engine's chunk permits, and a hung archive must leave some for uploads.
    reads: Semaphore,
    watch: Watch,
}

/// Runs the jobs until the future is dropped.
pub async fn run_archive_jobs(host: ArchivingNode) {
    let sites = Arc::new(Sites { host: Arc::new(host), opened: Mutex::default() });
    sites.host.engine.set_fallback_source(Arc::new(Any {
        sites: Arc::downgrade(&sites),
        reads: Semaphore::new(limits::GATEWAY_CHUNKS_IN_FLIGHT / 2),
        watch: Watch::default(),
    }));
    let mut running = Arc::default();
    let mut jobs = JoinSet::new();
    loop {
        let opened = sites.refresh_open_archives().await;
        if !Arc::ptr_eq(&opened, &running) {
            jobs.shutdown().await;
            for site in &opened.sites {
                jobs.spawn(run_job_loop(Arc::clone(site), ArchiveJob::Copy, Box::<Copier>::default()));
                jobs.spawn(run_job_loop(Arc::clone(site), ArchiveJob::Metadata, Box::<Writer>::default()));
                jobs.spawn(run_job_loop(Arc::clone(site), ArchiveJob::Lock, Box::<Locker>::default()));
                jobs.spawn(run_job_loop(Arc::clone(site), ArchiveJob::Verify, Box::<Verifier>::default()));
                jobs.spawn(run_job_loop(Arc::clone(site), ArchiveJob::Recover, Box::<Recoverer>::default()));
            }
            running = opened;
        }
        tokio::time::sleep(IDLE).await;
    }
}

impl Sites {
    /// The archives that the local replica lists now, reopened if they have changed.
    async fn refresh_open_archives(&self) -> Arc<Opened> {
        let host = &self.host;
        let mut opened = self.opened.lock().await;
        let Some(register) = host.catalog.read_here().ok().and_then(|rows| ArchiveRegister::read(&*rows).ok()) else {
            return Arc::clone(&opened);
        };
        let ours = register.archives.into_iter().filter(|row| row.settings.is_reachable_by_node(host.node));
        let wanted: Vec<_> = ours.map(|row| (row.id, row.settings)).collect();
        if wanted != opened.wanted {
            let mut sites = Vec::new();
            for (id, settings) in wanted.clone() {
                let names = Names::new(host.genesis.create.cluster.cluster, id);
                let lazy = Arc::new(LazyTarget::new(Arc::clone(host), settings.clone()));
                let host = Arc::clone(host);
                let damage = std::sync::Mutex::default();
                sites.push(Arc::new(Site { host, id, settings, names, target: Arc::clone(&lazy) as _, lazy, damage }));
            }
            *opened = Arc::new(Opened { wanted, sites });
        }
        Arc::clone(&opened)
    }
}

async fn run_job_loop(site: Arc<Site>, work: ArchiveJob, mut job: Box<dyn Job>) {
    let own = site.host.node;
    let mut backoff = IDLE;
    let mut well_at = Instant::now();
    loop {
        let members = (site.host.members)();
        let row = site.snapshot_and_row().ok().map(|(_, row)| row);
        let row = match row {
            Some(row) if !members.is_empty() => row,
            _ => {
                tokio::time::sleep(IDLE).await;
                continue;
            }
        };
        let outcome = match own_share(&row, work, own, &members) {
            // An idle step would succeed without the target, and the node would get its share back.
            Some(share) => match site.lazy.open().await {
                Ok(_) => job.step(&site, share).await,
                Err(refusal) => Err(refusal.into()),
            },
            None if work == ArchiveJob::Metadata => {
                site.report_or_clear_trouble(ArchiveJob::Prune, None).await.map(|()| IDLE)
            }
            None => Ok(IDLE),
        };
        let pause = match outcome {
            Ok(pause) => {
                (backoff, well_at) = (IDLE, Instant::now());
                // If the report fails, the next step repeats it.
                let _ = site.report_or_clear_trouble(work, None).await;
                pause
            }
            Err(Stop(refusal)) if refusal.reason == Reason::NoLeader && well_at.elapsed() < NO_LEADER_MAX => IDLE,
            Err(stop) => {
                let _ = site.report_or_clear_trouble(work, Some(stop)).await;
                backoff = BACKOFF_MAX.min(backoff * 2);
                backoff / 2
            }
        };
        tokio::time::sleep(pause).await;
    }
}

/// This node's share of a job. A failing node keeps retrying a share, while the others cover its work too.
fn own_share(row: &ArchiveRow, work: ArchiveJob, own: NodeId, members: &[ClusterMember]) -> Option<Share> {
    let is_able = |member: &&ClusterMember| {
        let is_well = member.node == own || !row.troubles.contains_key(&(member.node, work));
        row.settings.is_reachable_by_node(member.node) && is_well && (member.votes || work != ArchiveJob::Metadata)
    };
    let able: Vec<_> = members.iter().filter(is_able).map(|member| member.node).collect();
    let index = able.iter().position(|node| *node == own)? as u64;
    let leads = members.iter().filter(is_able).find(|member| member.votes).is_some_and(|voter| voter.node == own);
    match work {
        // Other jobs wait for the first head, which marks the target as this archive.
        _ if work != ArchiveJob::Metadata && row.head.is_none() => None,
        ArchiveJob::Copy | ArchiveJob::Recover | ArchiveJob::Verify => {
            Some(Share { index, count: able.len() as u64, leads })
        }
        // Always the same node, because another voter's tables are all new.
        ArchiveJob::Metadata | ArchiveJob::Lock | ArchiveJob::Prune => (index == 0).then_some(Share::ALL),
    }
}

#[async_trait]
impl FallbackChunkSource for Any {
    fn moved_at(&self) -> Option<Instant> {
        self.watch.last_progress_at()
    }

    async fn chunk(&self, chunk: &StoredChunk) -> Result<SealedChunk, Refusal> {
        let turn = self.watch.await_while_progressing(TURN_TIMEOUT, self.reads.acquire()).await;
        if let (Some(_turn), Some(sites)) = (turn, self.sites.upgrade()) {
            for site in &sites.refresh_open_archives().await.sites {
                if let Some(Ok(sealed)) =
                    with_stall_timeout(READ_TIMEOUT, self.watch.track_progress_of(site.chunk(chunk))).await
                {
                    return Ok(sealed);
                }
            }
        }
        Err(Refusal::not_found(Message::term("archive")))
    }
}
