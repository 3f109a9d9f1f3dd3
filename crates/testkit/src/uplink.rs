//! The link between a client and a node, as people have it: slow, and broken again and again.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

const PIECE_BYTES: usize = 16 << 10;

/// What a link is like.
#[derive(Clone, Copy, Debug)]
pub struct Uplink {
    /// What it carries in a second, each way.
    pub bytes_per_second: u64,
    /// A connection breaks when it has carried so much to the node.
    pub breaks_after_bytes: u64,
}

/// A relay between a client and a node. It ends with the value.
#[derive(Debug)]
pub struct Relay {
    _runtime: Runtime,
    at: SocketAddr,
    carried: Arc<AtomicU64>,
    connections: Arc<AtomicU64>,
}

impl Relay {
    /// Listens for clients of the node at `node`.
    ///
    /// # Panics
    /// Where the machine has no port or thread left.
    #[must_use]
    pub fn start_for_node(node: SocketAddr, link: Uplink) -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .expect("a runtime for the relay");
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a port is free");
        let at = listener.local_addr().expect("an address");
        let carried = Arc::new(AtomicU64::new(0));
        let connections = Arc::new(AtomicU64::new(0));
        let count = Arc::clone(&carried);
        let number = Arc::clone(&connections);
        runtime.spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                number.fetch_add(1, Ordering::Relaxed);
                tokio::spawn(relay_connection(client, node, link, Arc::clone(&count)));
            }
        });
        Self { _runtime: runtime, at, carried, connections }
    }

    /// Where clients find the node.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.at
    }

    /// Bytes that came to the node, those of TLS included.
    #[must_use]
    pub fn bytes_sent_to_node(&self) -> u64 {
        self.carried.load(Ordering::Relaxed)
    }

    /// How many connections there were.
    #[must_use]
    pub fn connection_count(&self) -> u64 {
        self.connections.load(Ordering::Relaxed)
    }
}

async fn relay_connection(mut client: TcpStream, node: SocketAddr, link: Uplink, carried: Arc<AtomicU64>) {
    let Ok(mut server) = TcpStream::connect(node).await else { return };
    let _ = (client.set_nodelay(true), server.set_nodelay(true));
    {
        let (from_client, to_client) = client.split();
        let (from_server, to_server) = server.split();
        let there = relay_one_direction(from_client, to_server, link, link.breaks_after_bytes, &carried);
        let nobody_counts = AtomicU64::new(0);
        let back = relay_one_direction(from_server, to_client, link, u64::MAX, &nobody_counts);
        tokio::select! { () = there => (), () = back => () }
    }
    // A link that breaks says no goodbye.
    let _ = (client.set_zero_linger(), server.set_zero_linger());
}

/// Carries one direction until it ends, or has carried `bytes_max`.
async fn relay_one_direction(
    mut from: ReadHalf<'_>,
    mut to: WriteHalf<'_>,
    link: Uplink,
    bytes_max: u64,
    carried: &AtomicU64,
) {
    let mut piece = vec![0; PIECE_BYTES];
    let mut done = 0;
    while done < bytes_max {
        let Ok(length @ 1..) = from.read(&mut piece).await else { return };
        tokio::time::sleep(Duration::from_micros(length as u64 * 1_000_000 / link.bytes_per_second)).await;
        if to.write_all(&piece[..length]).await.is_err() {
            return;
        }
        done += length as u64;
        carried.fetch_add(length as u64, Ordering::Relaxed);
    }
}
