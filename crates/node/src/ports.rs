//! The ports on which a node of either kind listens, and why it stops serving.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use anyhow::Context;
use futures::StreamExt;
use strongroom_net::{
    listen::{self, AcceptLimits, verified_connections},
    tuning::NetTuning,
};
use tokio::{net::TcpListener, sync::watch};
use tokio_util::task::TaskTracker;
use tonic::service::Routes;

use crate::{config::Config, peer, refusals::Refusals};

/// The timeout for draining peers' calls at shutdown.
pub(crate) const PEER_DRAIN: Duration = Duration::from_secs(2);

/// Sockets that are bound already, so that a port may be chosen by the system.
pub struct Listeners {
    pub client: TcpListener,
    pub peer: TcpListener,
    /// For Prometheus.
    pub metrics: Option<TcpListener>,
    /// For monitors of the ledger.
    pub tiles: Option<TcpListener>,
}

impl Listeners {
    /// Binds the configured addresses.
    pub async fn bind(config: &Config) -> anyhow::Result<Self> {
        let metrics = match config.listen.metrics {
            Some(address) => Some(bind(address).await?),
            None => None,
        };
        let tiles = match config.listen.tiles {
            Some(address) => Some(bind(address).await?),
            None => None,
        };
        Ok(Self { client: bind(config.listen.client).await?, peer: bind(config.listen.peer).await?, metrics, tiles })
    }
}

pub(crate) async fn bind(address: SocketAddr) -> anyhow::Result<TcpListener> {
    TcpListener::bind(address).await.with_context(|| format!("could not listen on {address}"))
}

/// A listener and its services.
pub(crate) struct Port {
    pub(crate) listener: TcpListener,
    pub(crate) tls: Arc<rustls::ServerConfig>,
    pub(crate) limits: AcceptLimits,
    pub(crate) tuning: NetTuning,
    pub(crate) routes: Routes,
    /// Serves shard connections; `None` on the client port.
    pub(crate) shards: Option<peer::Shards>,
    pub(crate) refusals: Arc<Refusals>,
}

impl Port {
    pub(crate) async fn serve(self, mut stop: watch::Receiver<bool>) -> Result<(), tonic::transport::Error> {
        let refusals = self.refusals;
        let connections = verified_connections(self.listener, self.tls, self.limits, move |refused| {
            refusals.count_failed_handshake(&refused)
        });
        let carrying = TaskTracker::new();
        let tasks = carrying.clone();
        let with_calls = connections.filter_map(move |connection| {
            let calls = match (connection, &self.shards) {
                (Ok(connection), Some(shards)) if connection.carries_shards() => {
                    tasks.spawn(shards.clone().serve(connection));
                    None
                }
                (connection, _) => Some(connection),
            };
            std::future::ready(calls)
        });
        let stopped = async move {
            let _ = stop.wait_for(|stop| *stop).await;
        };
        let served = listen::serve(self.routes, &self.tuning, with_calls.boxed(), Box::pin(stopped)).await;
        // Shard calls in progress are drained like gRPC calls.
        carrying.close();
        carrying.wait().await;
        served
    }
}

/// Why a node has stopped.
pub(crate) enum Ended {
    Stopped,
    /// It must start again, as its other kind.
    KindChanged,
}
