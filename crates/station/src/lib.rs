//! The ingest station 采集站: officers dock their cameras and go home.
//!
//! ```text
//!  mounter ─► bay ───┐              ┌─ reading ─► spool ─► sender ─┐
//!   (root)           ├─► docking ───┤                              ├─ link ─► cluster
//!  watched folder ───┘      │       └─ clearing ◄─ receipts ◄──────┘
//!                           └─► board ─► wall screen, status, report
//! ```
//!
//! - Only `dropping` drops a copy for room or age, after the cluster has read it back. `orders` erases what the cluster orders.
//! - Only `clearing` deletes from a camera or a folder. It goes by what was read and confirmed in this docking, and never by
//!   the journal. So a lost journal costs reading and sending again, and nothing else.
//! - Each docking has a thread of its own, so a stalled card blocks only its bay.

pub mod config;
pub mod model;
mod parsed;
pub mod plan;
pub mod usb;

mod bay;
mod blanks;
pub mod board;
mod card;
mod clearing;
mod connection;
mod docking;
mod dropping;
mod folder;
mod journal;
mod link;
mod orders;
mod reading;
mod roster;
mod sender;
mod service;
mod spool;
mod threads;
pub mod wall;

pub mod mounter;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use strongroom_client::Failure;

use crate::config::Config;
use crate::service::Service;
use crate::threads::spawn_detached_thread;

pub use crate::connection::ClusterConnection;

/// Runs a station. It can be ended at any moment, as a power cut would. It needs a runtime with several threads. A
/// cluster that does not answer is no error.
pub async fn run(config: Config, cluster: ClusterConnection) -> Result<Infallible, Failure> {
    let service = Arc::new(Service::open(config, cluster)?);
    let listener = wall::listen(&service.config).await?;
    bay::spawn_bay_watcher(&service);
    folder::spawn_folder_watchers(&service);
    tokio::spawn(Arc::clone(service.link.client().certificate()).reload_periodically(Duration::from_secs(60)));
    tokio::spawn(blanks::keep_checking_new_copies(Arc::clone(&service)));
    tokio::spawn(sender::keep_sending_entries(Arc::clone(&service)));
    tokio::spawn(orders::keep_following_orders(Arc::clone(&service)));
    tokio::spawn(orders::keep_confirming_queued_copies(Arc::clone(&service)));
    let migrating = Arc::clone(&service);
    spawn_detached_thread(move || migrating.spool.encrypt_plaintext_copies());
    tokio::spawn(sender::reconcile_sealed_copies_daily(Arc::clone(&service)));
    tokio::spawn(Arc::clone(&service).keep_syncing_with_cluster());
    wall::serve(service, listener).await
}
