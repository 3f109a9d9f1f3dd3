//! Background jobs. Each is supervised: a job that panics or exits unexpectedly is a bug, and the process aborts rather
//! than continue without it.

mod archives;
mod bootstrap;
pub(crate) mod certificates;
mod compliance;
mod concerns;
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
mod migration;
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

pub(crate) use archives::reachable_catalogue_nodes as archive_members;
pub(crate) use pings::find_silent_nodes_by_ping;
pub(crate) use placement::move_planning_inputs;
pub(crate) use readers::slow_transfers_for_readers;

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
        self.spawn_supervised(name, false, Box::pin(job));
    }

    /// Runs a job that may return.
    pub(crate) fn spawn_finite(&self, name: &'static str, job: impl Future<Output = ()> + Send + 'static) {
        self.spawn_supervised(name, true, Box::pin(job));
    }

    fn spawn_supervised(&self, name: &'static str, may_end: bool, job: BoxFuture<'static, ()>) {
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
        let stop = self.stop.clone();
        let on_fatal = Arc::clone(&self.on_fatal);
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
pub(crate) fn start_all(node: &Arc<Node>, config: &Config, jobs: &Jobs, health: HealthReporter) {
    jobs.spawn_finite("bootstrap", bootstrap::run(Arc::clone(node), Arc::clone(&jobs.on_fatal)));
    let site = Site::for_own_disks(node);
    jobs.spawn_finite("rollback", rollback::rule_out_rollback_or_abort(Arc::clone(&site), Arc::clone(&jobs.on_fatal)));
    for (name, job) in disk_jobs(&site) {
        jobs.spawn(name, job);
    }
    jobs.spawn("wards", wards::keep_running_storage_node_jobs(Arc::clone(node)));
    jobs.spawn("sweep", erasure::keep_sweeping_disposed_rows(Arc::clone(node)));
    jobs.spawn_finite("join", join::run(Arc::clone(node)));
    jobs.spawn("topology", topology::keep_refreshing_node_directory(Arc::clone(node)));
    jobs.spawn("disk changes", disk_changes::keep_applying_and_reporting_disks(Arc::clone(node), config.clone()));
    jobs.spawn("pings", pings::run(Arc::clone(node)));
    jobs.spawn("readers", readers::keep_asking_peers_to_yield_to_reads(Arc::clone(node)));
    jobs.spawn("members", members::keep_reconciling_raft_membership(Arc::clone(node)));
    jobs.spawn("compliance clock", compliance::keep_ticking_compliance_clock(Arc::clone(node)));
    jobs.spawn("expiry", expiry::keep_cleaning_up_unsealed_uploads(Arc::clone(node)));
    jobs.spawn("digests", digests::keep_comparing_state_digests(Arc::clone(node), Arc::clone(&jobs.on_fatal)));
    jobs.spawn("draws", draws::keep_committing_and_revealing_shares(Arc::clone(node)));
    jobs.spawn("witnesses", witnesses::keep_collecting_cosignatures(Arc::clone(node)));
    jobs.spawn("time-stamps", time_stamps::run(Arc::clone(node)));
    jobs.spawn("sm3", sm3::run(Arc::clone(node)));
    jobs.spawn("faults", faults::keep_queueing_bad_shards_for_repair(Arc::clone(node)));
    jobs.spawn("re-encoding", reencoding::run(Arc::clone(node)));
    jobs.spawn("losses", losses::keep_marking_and_recovering_losses(Arc::clone(node)));
    jobs.spawn("archives", archives::run_archiving_jobs(Arc::clone(node)));
    jobs.spawn("series", series::keep_carrying_out_disposal_batches(Arc::clone(node)));
    jobs.spawn("placement", placement::keep_tracking_outages_and_moves(Arc::clone(node)));
    jobs.spawn("key erasure", key_erasure::run(Arc::clone(node), config.meta_dir.with_file_name("rotated")));
    jobs.spawn_finite("migration", migration::delete_leftovers_once_committed(Arc::clone(node), config.clone()));
    jobs.spawn("key device", key_device::keep_unwrapping_keys_with_device(Arc::clone(node), config.clone()));
    jobs.spawn("rotation", rotation::run(Arc::clone(node), config.clone()));
    jobs.spawn("upgrade", upgrade::fill_indexes_and_export_gauges(Arc::clone(node)));
    jobs.spawn("gauges", gauges::run(Arc::clone(node)));
    jobs.spawn("concerns", concerns::keep_exporting_concerns(Arc::clone(node)));
    jobs.spawn("samples", samples::keep_sampling_metrics(Arc::clone(node)));
    jobs.spawn("certificates", certificates::keep_renewing_and_reporting_cas(Arc::clone(node)));
    jobs.spawn("serving", serving::keep_reporting_readiness(Arc::clone(node), health));
    jobs.spawn_finite("checkpoints", Arc::clone(&node.catalog).run_checkpoint_publisher(jobs.stop_signal()));
}

/// The jobs that keep a node's disks. None of them returns.
fn disk_jobs(site: &Arc<Site>) -> [(&'static str, BoxFuture<'static, ()>); 7] {
    [
        ("showing checkpoints", Box::pin(rollback::keep_sending_disks_checkpoints(Arc::clone(site)))),
        ("repair", Box::pin(repair::run(Arc::clone(site)))),
        ("scrub", Box::pin(scrub::run(Arc::clone(site)))),
        ("erased items", Box::pin(erased::report_erased_items_after_restores(Arc::clone(site)))),
        ("orphans", Box::pin(orphans::scan_and_report_periodically(Arc::clone(site)))),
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

    async fn fatal_message_of_job(job: impl FnOnce(&Jobs)) -> Option<String> {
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
        assert_eq!(
            fatal_message_of_job(|jobs| jobs.spawn("a", async {})).await.as_deref(),
            Some("background job a ended")
        );
        let panics = fatal_message_of_job(|jobs| jobs.spawn_finite("b", async { panic!("on purpose") })).await;
        assert_eq!(panics.as_deref(), Some("background job b panicked"));
        assert_eq!(fatal_message_of_job(|jobs| jobs.spawn_finite("c", async {})).await, None);
        assert_eq!(fatal_message_of_job(|jobs| jobs.spawn("d", std::future::pending())).await, None);
    }
}
