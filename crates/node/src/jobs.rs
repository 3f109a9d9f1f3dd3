//! Background jobs. Each is supervised: a job that panics or exits unexpectedly is a bug, and the process aborts rather
//! than continue without it.

mod archives;
mod bootstrap;
pub(crate) mod certificates;
mod compliance;
mod digests;
pub(crate) mod disk_changes;
mod disks;
mod draws;
mod each_disk;
mod erased;
mod erasure;
mod expiry;
mod faults;
mod gauges;
mod incoming_moves;
pub(crate) mod join;
pub(crate) mod key_device;
mod key_erasure;
mod losses;
mod members;
mod orphans;
mod pings;
mod placement;
mod readers;
pub(crate) mod reencoding;
mod repair;
mod rollback;
mod rotation;
mod samples;
mod scrub;
mod series;
pub(crate) mod serving;
pub(crate) mod shedding;
mod sm3;
mod time_stamps;
mod topology;
pub(crate) mod upgrade;
mod wards;
mod witnesses;

use std::{future::Future, sync::Arc};

use futures::future::BoxFuture;
use strongroom_metastore::FatalHook;
use tokio::sync::watch;
use tonic_health::server::HealthReporter;
use tracing::Instrument;

pub(crate) use archives::members as archive_members;
pub(crate) use each_disk::ProofTurns;
pub(crate) use incoming_moves::IncomingMoves;
pub(crate) use pings::unanswered;
pub(crate) use placement::seen;
pub(crate) use readers::give_way;

use crate::{Config, node::Node, site::Site};

/// Starts jobs and tells them to stop.
#[derive(Clone)]
pub(crate) struct Jobs {
    stop: watch::Receiver<bool>,
    on_fatal: FatalHook,
}

impl Jobs {
    pub(crate) fn new(stop: watch::Receiver<bool>, on_fatal: FatalHook) -> Self {
        Self { stop, on_fatal }
    }

    /// The stop signal, for jobs that shut down gracefully by themselves.
    pub(crate) fn stop_signal(&self) -> watch::Receiver<bool> {
        self.stop.clone()
    }

    /// Runs a job that never returns. It is cancelled when the node stops.
    pub(crate) fn spawn(&self, name: &'static str, job: impl Future<Output = ()> + Send + 'static) {
        self.start(name, false, Box::pin(job));
    }

    /// Runs a job that may return.
    pub(crate) fn once(&self, name: &'static str, job: impl Future<Output = ()> + Send + 'static) {
        self.start(name, true, Box::pin(job));
    }

    fn start(&self, name: &'static str, may_end: bool, job: BoxFuture<'static, ()>) {
        let mut stop = self.stop.clone();
        let running = tokio::spawn(
            async move {
                tokio::select! {
                    () = job => true,
                    _ = stop.wait_for(|stop| *stop) => false,
                }
            }
            .instrument(tracing::info_span!("job", name)),
        );
        let (stop, on_fatal) = (self.stop.clone(), Arc::clone(&self.on_fatal));
        tokio::spawn(async move {
            match running.await {
                Ok(ended) if ended && !may_end && !*stop.borrow() => on_fatal(&format!("background job {name} ended")),
                Err(error) if error.is_panic() => on_fatal(&format!("background job {name} panicked")),
                Ok(_) | Err(_) => {}
            }
        });
    }
}

/// Starts all background jobs of a node.
pub(crate) fn start(node: &Arc<Node>, config: &Config, jobs: &Jobs, health: HealthReporter) {
    jobs.once("bootstrap", bootstrap::run(Arc::clone(node), Arc::clone(&jobs.on_fatal)));
    let site = Site::own(node);
    jobs.once("rollback", rollback::run(Arc::clone(&site), Arc::clone(&jobs.on_fatal)));
    for (name, job) in of_disks(&site) {
        jobs.spawn(name, job);
    }
    jobs.spawn("wards", wards::run(Arc::clone(node)));
    jobs.spawn("sweep", erasure::sweep_rows(Arc::clone(node)));
    let has_joined = Arc::default();
    jobs.once("join", join::run(Arc::clone(node), Arc::clone(&has_joined)));
    jobs.spawn("topology", topology::run(Arc::clone(node)));
    jobs.spawn("disk changes", disk_changes::run(Arc::clone(node), config.clone()));
    jobs.spawn("pings", pings::run(Arc::clone(node)));
    jobs.spawn("readers", readers::run(Arc::clone(node)));
    jobs.spawn("members", members::run(Arc::clone(node)));
    jobs.spawn("compliance clock", compliance::run(Arc::clone(node)));
    jobs.spawn("expiry", expiry::run(Arc::clone(node)));
    jobs.spawn("digests", digests::run(Arc::clone(node), Arc::clone(&jobs.on_fatal)));
    jobs.spawn("draws", draws::run(Arc::clone(node)));
    jobs.spawn("witnesses", witnesses::run(Arc::clone(node)));
    jobs.spawn("time-stamps", time_stamps::run(Arc::clone(node)));
    jobs.spawn("sm3", sm3::run(Arc::clone(node)));
    jobs.spawn("faults", faults::run(Arc::clone(node)));
    jobs.spawn("re-encoding", reencoding::run(Arc::clone(node)));
    jobs.spawn("losses", losses::run(Arc::clone(node)));
    jobs.spawn("archives", archives::run(Arc::clone(node)));
    jobs.spawn("series", series::run(Arc::clone(node)));
    jobs.spawn("placement", placement::run(Arc::clone(node)));
    jobs.spawn("key erasure", key_erasure::run(Arc::clone(node), config.meta_dir.with_file_name("rotated")));
    jobs.spawn("key device", key_device::run(Arc::clone(node), config.clone()));
    jobs.spawn("rotation", rotation::run(Arc::clone(node), config.clone()));
    jobs.spawn("upgrade", upgrade::run(Arc::clone(node), has_joined));
    jobs.spawn("gauges", gauges::run(Arc::clone(node)));
    jobs.spawn("samples", samples::run(Arc::clone(node)));
    jobs.spawn("certificates", certificates::run(Arc::clone(node)));
    jobs.spawn("serving", serving::run(Arc::clone(node), health));
    jobs.once("checkpoints", Arc::clone(&node.catalog).publish_checkpoints(jobs.stop_signal()));
}

/// The jobs that keep a node's disks. None of them returns.
fn of_disks(site: &Arc<Site>) -> [(&'static str, BoxFuture<'static, ()>); 7] {
    [
        ("showing checkpoints", Box::pin(rollback::show_checkpoints(Arc::clone(site)))),
        ("repair", Box::pin(repair::run(Arc::clone(site)))),
        ("scrub", Box::pin(scrub::run(Arc::clone(site)))),
        ("erased items", Box::pin(erased::run(Arc::clone(site)))),
        ("orphans", Box::pin(orphans::run(Arc::clone(site)))),
        ("erasure", Box::pin(erasure::run(Arc::clone(site)))),
        ("incoming moves", Box::pin(incoming_moves::run(Arc::clone(site)))),
    ]
}

#[cfg(test)]
pub(crate) mod testing;

#[cfg(test)]
mod tests {
    use std::{sync::Mutex, time::Duration};

    use super::*;

    async fn fatal_of(job: impl FnOnce(&Jobs)) -> Option<String> {
        let (stop, stopped) = watch::channel(false);
        let said = Arc::new(Mutex::new(None));
        let hook = Arc::clone(&said);
        let jobs =
            Jobs::new(stopped, Arc::new(move |why: &str| *hook.lock().expect("unpoisoned") = Some(why.to_owned())));
        job(&jobs);
        tokio::time::sleep(Duration::from_secs(1)).await;
        stop.send_replace(true);
        tokio::time::sleep(Duration::from_secs(1)).await;
        said.lock().expect("unpoisoned").clone()
    }

    #[tokio::test(start_paused = true)]
    async fn a_job_that_ends_or_panics_is_fatal_and_one_that_is_stopped_is_not() {
        assert_eq!(fatal_of(|jobs| jobs.spawn("a", async {})).await.as_deref(), Some("background job a ended"));
        let panics = fatal_of(|jobs| jobs.once("b", async { panic!("on purpose") })).await;
        assert_eq!(panics.as_deref(), Some("background job b panicked"));
        assert_eq!(fatal_of(|jobs| jobs.once("c", async {})).await, None);
        assert_eq!(fatal_of(|jobs| jobs.spawn("d", std::future::pending())).await, None);
    }
}
