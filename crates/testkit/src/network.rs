//! Faults between the nodes of a cluster: delay, loss, slow lines, silence and resets, for each pair and each direction.
//!
//! Every connection between nodes goes through a relay in this process. Each node's `[peer-addresses]` name a port of the
//! relay for each other node, so that a fault can be between two nodes and affect no others. It needs no root.
//!
//! The promises of TCP still hold: bytes come late or not at all, never changed, swapped or twice. Bytes that are held
//! back by silence pass when the link is open again, as if TCP sent them again.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};

use crate::cluster::Cluster;
use crate::random::Random;

const PIECE_BYTES: usize = 64 << 10;
/// So many pieces may be on their way in one direction of a connection.
const PIECES: usize = 64;
/// Connections take turns on a [`Line`] with so much each.
const TURN_BYTES: usize = 4 << 10;
/// Left to itself, the kernel would acknowledge megabytes that have yet to cross a [`Line`].
const RECEIVE_BUFFER_BYTES: u32 = 64 << 10;
const BACKLOG: u32 = 1024;
/// TCP sends again after this long at least.
const RETRANSMISSION: Duration = Duration::from_millis(200);

/// How one node's bytes get to another.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Link {
    /// At once.
    #[default]
    Open,
    /// Later by so much.
    Delay(Duration),
    /// Of a hundred pieces so many are lost, and come with TCP's next attempt.
    Lossy {
        /// How many of a hundred.
        percent: u64,
    },
    /// No bytes pass until the link is set to another state. Neither side is told.
    Silent,
    /// Connections break, and new ones are refused, whichever of the two opened them: each needs both ways.
    Reset,
    /// As behind a firewall: the same for the sender's own calls, while it still answers those of the receiver.
    Firewalled,
}

/// One direction of a slow line, which all connections over it share.
#[derive(Debug)]
pub struct Line {
    bytes_per_second: u64,
    free_at: Mutex<Instant>,
    carried_bytes: AtomicU64,
}

impl Line {
    /// Bytes that have crossed it, those of TLS included.
    #[must_use]
    pub fn carried_bytes(&self) -> u64 {
        self.carried_bytes.load(Ordering::Relaxed)
    }

    /// Returns when so many bytes have crossed, behind those that wait already.
    async fn wait_to_transmit(&self, bytes: u64) {
        let crossed_at = {
            let mut free_at = self.free_at.lock().expect("nobody panics with the lock");
            *free_at = Instant::now().max(*free_at) + Duration::from_micros(bytes * 1_000_000 / self.bytes_per_second);
            *free_at
        };
        sleep_until(crossed_at).await;
        self.carried_bytes.fetch_add(bytes, Ordering::Relaxed);
    }
}

/// The links that are not open, and those that lead over a slow line, by sender and receiver.
#[derive(Debug, Default)]
struct Links {
    states: BTreeMap<(String, String), Link>,
    lines: BTreeMap<(String, String), Arc<Line>>,
}

/// The network between the nodes of a cluster. Faults end with the value, and so do all connections.
pub struct Network {
    runtime: tokio::runtime::Runtime,
    links: watch::Sender<Links>,
    connections: Arc<AtomicU64>,
}

impl Network {
    /// Starts the nodes of a cluster again so that they reach each other through a network of this process.
    ///
    /// # Panics
    /// As all of it: where the machine does not do what must succeed.
    #[must_use]
    pub fn restart_cluster_behind_relays(cluster: &Cluster) -> Self {
        let dir = cluster.dir();
        let status = cluster.run_for_json(&["dev", "status", "--dir", &dir]);
        cluster.run_expecting_success(&["dev", "down", "--dir", &dir]);
        let text = |value: &serde_json::Value| value.as_str().expect("a text").to_owned();
        let nodes: Vec<(String, String)> = status["nodes"]
            .as_array()
            .expect("nodes")
            .iter()
            .map(|node| (text(&node["name"]), text(&node["peer"])))
            .collect();
        let network = Self::new();
        for (from, _) in &nodes {
            let path = cluster.file_path(&format!("nodes/{from}/node.toml"));
            let mut config = fs::read_to_string(&path).expect("reads a configuration")
                + "
[peer-addresses]
";
            for (to, peer) in nodes.iter().filter(|(to, _)| to != from) {
                config += &format!(
                    "{to} = \"{}\"
",
                    network.start_relay(from, to, peer.parse().expect("an address"))
                );
            }
            fs::write(&path, config).expect("writes a configuration");
        }
        cluster.start_nodes_until_healthy();
        network
    }

    fn new() -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .enable_all()
            .build()
            .expect("a runtime for the relay");
        Self { runtime, links: watch::Sender::new(Links::default()), connections: Arc::default() }
    }

    /// Listens for connections of the node `from` to the node `to`, which is at `behind`. Answers where it listens.
    fn start_relay(&self, from: &str, to: &str, behind: SocketAddr) -> SocketAddr {
        let listener = self.runtime.block_on(async {
            let socket = new_relay_socket();
            socket.bind(SocketAddr::from(([127, 0, 0, 1], 0))).expect("a free port");
            socket.listen(BACKLOG).expect("listens")
        });
        let at = listener.local_addr().expect("an address");
        let from = from.to_owned();
        let to = to.to_owned();
        let links = self.links.clone();
        let connections = Arc::clone(&self.connections);
        self.runtime.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let number = connections.fetch_add(1, Ordering::Relaxed);
                let ways = (Way::new(&links, &from, &to, number), Way::new(&links, &to, &from, number));
                tokio::spawn(relay_connection(stream, behind, ways));
            }
        });
        at
    }

    /// Sets the links that lead from each of these nodes to each of those, one way.
    pub fn set_links_one_way(&self, from: &[&str], to: &[&str], link: Link) {
        self.links.send_modify(|links| {
            links.states.extend(cross_product_of_nodes(from, to).into_iter().map(|pair| (pair, link)))
        });
    }

    /// Leads all that these nodes send to those over one slow line. The state of each link applies too.
    pub fn limit_bandwidth(&self, from: &[&str], to: &[&str], bytes_per_second: u64) -> Arc<Line> {
        let line =
            Arc::new(Line { bytes_per_second, free_at: Mutex::new(Instant::now()), carried_bytes: AtomicU64::new(0) });
        let over_it = cross_product_of_nodes(from, to).into_iter().map(|pair| (pair, Arc::clone(&line)));
        self.links.send_modify(|links| links.lines.extend(over_it));
        line
    }

    /// Sets the links between each of these nodes and each of those, both ways.
    pub fn set_links_both_ways(&self, these: &[&str], those: &[&str], link: Link) {
        self.set_links_one_way(these, those, link);
        self.set_links_one_way(those, these, link);
    }

    /// Opens every link, and lifts every limit.
    pub fn heal(&self) {
        self.links.send_modify(|links| *links = Links::default());
    }

    /// How many connections nodes have made so far.
    #[must_use]
    pub fn connection_count(&self) -> u64 {
        self.connections.load(Ordering::Relaxed)
    }
}

impl std::fmt::Debug for Network {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Network").field("links", &*self.links.borrow()).finish_non_exhaustive()
    }
}

fn cross_product_of_nodes(from: &[&str], to: &[&str]) -> Vec<(String, String)> {
    from.iter().flat_map(|from| to.iter().map(move |to| ((*from).to_owned(), (*to).to_owned()))).collect()
}

fn new_relay_socket() -> TcpSocket {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.set_recv_buffer_size(RECEIVE_BUFFER_BYTES).expect("a buffer");
    socket
}

/// One direction of a connection.
struct Way {
    key: (String, String),
    links: watch::Receiver<Links>,
    random: Random,
}

impl Way {
    fn new(links: &watch::Sender<Links>, from: &str, to: &str, number: u64) -> Self {
        Self { key: (from.to_owned(), to.to_owned()), links: links.subscribe(), random: Random::new(number) }
    }

    fn current_link_state(&self) -> Link {
        self.links.borrow().states.get(&self.key).copied().unwrap_or_default()
    }

    fn bandwidth_limited_line(&self) -> Option<Arc<Line>> {
        self.links.borrow().lines.get(&self.key).cloned()
    }

    /// How much later the next piece comes.
    fn draw_next_delay(&mut self) -> Duration {
        match self.current_link_state() {
            Link::Delay(delay) => delay,
            Link::Lossy { percent } if self.random.next_below(100) < percent => RETRANSMISSION,
            Link::Lossy { .. } | Link::Open | Link::Silent | Link::Reset | Link::Firewalled => Duration::ZERO,
        }
    }

    /// Returns when something may pass.
    async fn wait_until_open(&mut self) {
        let key = self.key.clone();
        // Where the network is gone, so is this task.
        let _ = self.links.wait_for(|links| links.states.get(&key) != Some(&Link::Silent)).await;
    }

    /// Returns when connections of this way break.
    async fn wait_until_broken(mut links: watch::Receiver<Links>, key: (String, String), by: &[Link]) {
        if links.wait_for(|links| links.states.get(&key).is_some_and(|link| by.contains(link))).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// Carries one connection until it ends at both sides, or breaks.
async fn relay_connection(mut client: TcpStream, behind: SocketAddr, (there, back): (Way, Way)) {
    let broken = {
        let there = Way::wait_until_broken(there.links.clone(), there.key.clone(), &[Link::Reset, Link::Firewalled]);
        let back = Way::wait_until_broken(back.links.clone(), back.key.clone(), &[Link::Reset]);
        async move {
            tokio::select! { () = there => (), () = back => () }
        }
    };
    let Ok(mut server) = new_relay_socket().connect(behind).await else {
        reset_on_close(&client);
        return;
    };
    let _ = (client.set_nodelay(true), server.set_nodelay(true));
    let is_broken = {
        let (from_client, to_client) = client.split();
        let (from_server, to_server) = server.split();
        let both = async {
            tokio::join!(
                relay_one_direction(from_client, to_server, there),
                relay_one_direction(from_server, to_client, back)
            )
        };
        tokio::select! { _ = both => false, () = broken => true }
    };
    if is_broken {
        reset_on_close(&client);
        reset_on_close(&server);
    }
}

/// Lets this connection end with a reset when it is closed.
fn reset_on_close(stream: &TcpStream) {
    // One that is closed already needs none.
    let _ = stream.set_zero_linger();
}

/// Carries one direction to its end.
async fn relay_one_direction(mut from: ReadHalf<'_>, mut to: WriteHalf<'_>, way: Way) {
    let (queue, mut due) = mpsc::channel::<(Instant, Vec<u8>)>(PIECES);
    let mut gate = Way { key: way.key.clone(), links: way.links.clone(), random: way.random.clone() };
    let reading = async move {
        let mut way = way;
        let mut last = Instant::now();
        loop {
            if from.peek(&mut [0]).await.is_err() {
                return;
            }
            // The line is looked up only now, because it may have changed while the connection was idle.
            let line = way.bandwidth_limited_line();
            let mut piece = vec![0; if line.is_some() { TURN_BYTES } else { PIECE_BYTES }];
            let Ok(length @ 1..) = from.read(&mut piece).await else { return };
            piece.truncate(length);
            if let Some(line) = line {
                line.wait_to_transmit(length as u64).await;
            }
            last = last.max(Instant::now() + way.draw_next_delay());
            if queue.send((last, piece)).await.is_err() {
                return;
            }
        }
    };
    let writing = async move {
        while let Some((at, piece)) = due.recv().await {
            sleep_until(at).await;
            gate.wait_until_open().await;
            if to.write_all(&piece).await.is_err() {
                return;
            }
        }
        // The end of a stream is silenced like all of it.
        gate.wait_until_open().await;
        let _ = to.shutdown().await;
    };
    tokio::join!(reading, writing);
}

#[cfg(test)]
mod tests {
    use std::io::{self, ErrorKind, Read, Write};
    use std::net;
    use std::thread;

    use super::*;

    const DELAY: Duration = Duration::from_secs(1);
    const TIMEOUT: Duration = Duration::from_secs(10);
    /// What would have come by now, were it to come.
    const LITTLE: Duration = Duration::from_millis(150);

    /// Node `s` answers what it is sent; `a` and `b` call it.
    struct Stage {
        network: Network,
        at: BTreeMap<&'static str, SocketAddr>,
    }

    impl Stage {
        fn new() -> Self {
            let server = net::TcpListener::bind("127.0.0.1:0").expect("listens");
            let behind = server.local_addr().expect("an address");
            thread::spawn(move || {
                for stream in server.incoming().flatten() {
                    thread::spawn(move || echo_until_closed(stream));
                }
            });
            let network = Network::new();
            let at = ["a", "b"].map(|from| (from, network.start_relay(from, "s", behind))).into();
            Self { network, at }
        }

        fn connect(&self, name: &str) -> net::TcpStream {
            self.try_connect(name).expect("connects")
        }

        fn try_connect(&self, name: &str) -> io::Result<net::TcpStream> {
            let stream = net::TcpStream::connect(self.at[name])?;
            stream.set_read_timeout(Some(TIMEOUT)).expect("a deadline");
            Ok(stream)
        }
    }

    fn echo_until_closed(mut stream: net::TcpStream) {
        let mut bytes = [0; 16];
        while let Ok(length @ 1..) = stream.read(&mut bytes) {
            if stream.write_all(&bytes[..length]).is_err() {
                return;
            }
        }
    }

    fn time_round_trip(stream: &mut net::TcpStream) -> Duration {
        let start = std::time::Instant::now();
        stream.write_all(b"word").expect("sends");
        assert_echo_arrives(stream);
        start.elapsed()
    }

    fn assert_echo_arrives(stream: &mut net::TcpStream) {
        let mut bytes = [0; 4];
        stream.read_exact(&mut bytes).expect("an answer");
        assert_eq!(&bytes, b"word");
    }

    fn stays_silent(stream: &net::TcpStream) -> bool {
        stream.set_read_timeout(Some(LITTLE)).expect("a deadline");
        let nothing = stream.peek(&mut [0; 4]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock);
        stream.set_read_timeout(Some(TIMEOUT)).expect("a deadline");
        nothing
    }

    #[test]
    fn a_delay_is_between_two_nodes_and_nobody_else() {
        let stage = Stage::new();
        let mut a = stage.connect("a");
        let mut b = stage.connect("b");
        time_round_trip(&mut a);
        stage.network.set_links_one_way(&["a"], &["s"], Link::Delay(DELAY));
        assert!(time_round_trip(&mut a) >= DELAY);
        assert!(time_round_trip(&mut b) < DELAY);
        stage.network.set_links_both_ways(&["a"], &["s"], Link::Delay(DELAY));
        assert!(time_round_trip(&mut a) >= DELAY * 2);
        stage.network.heal();
        assert!(time_round_trip(&mut a) < DELAY);
        assert_eq!(stage.network.connection_count(), 2);
    }

    #[test]
    fn what_is_delayed_comes_in_one_delay_and_not_piece_after_piece() {
        let stage = Stage::new();
        let mut a = stage.connect("a");
        stage.network.set_links_one_way(&["a"], &["s"], Link::Delay(DELAY));
        let start = std::time::Instant::now();
        for _ in 0..8 {
            a.write_all(b"word").expect("sends");
            thread::sleep(Duration::from_millis(5));
        }
        (0..8).for_each(|_| assert_echo_arrives(&mut a));
        assert!(start.elapsed() < DELAY * 3, "{:?}", start.elapsed());
    }

    #[test]
    fn connections_share_a_slow_line_until_it_is_healed() {
        let stage = Stage::new();
        let mut a = stage.connect("a");
        let mut b = stage.connect("b");
        let line = stage.network.limit_bandwidth(&["a", "b"], &["s"], 8);
        let start = std::time::Instant::now();
        a.write_all(b"word").expect("sends");
        time_round_trip(&mut b);
        assert_echo_arrives(&mut a);
        assert!(start.elapsed() >= Duration::from_secs(1));
        stage.network.heal();
        time_round_trip(&mut a);
        assert_eq!(line.carried_bytes(), 8);
    }

    #[test]
    fn silence_holds_everything_back_until_it_ends() {
        let stage = Stage::new();
        let mut a = stage.connect("a");
        stage.network.set_links_both_ways(&["a"], &["s"], Link::Silent);
        let mut later = stage.connect("a");
        for stream in [&mut a, &mut later] {
            stream.write_all(b"word").expect("sends");
            assert!(stays_silent(stream));
        }
        time_round_trip(&mut stage.connect("b"));
        stage.network.heal();
        assert_echo_arrives(&mut a);
        assert_echo_arrives(&mut later);
    }

    #[test]
    fn silence_may_be_one_way() {
        let stage = Stage::new();
        let mut a = stage.connect("a");
        a.write_all(b"word").expect("sends");
        assert_echo_arrives(&mut a);
        stage.network.set_links_one_way(&["s"], &["a"], Link::Silent);
        a.write_all(b"word").expect("sends");
        assert!(stays_silent(&a));
        // Gives a busy relay time to pass the word on. Nothing tells this side when it has: the way back is silent.
        thread::sleep(DELAY);
        // It was heard and answered: with the other way silent instead, the answer comes, and the next word does not.
        stage.network.heal();
        stage.network.set_links_one_way(&["a"], &["s"], Link::Silent);
        assert_echo_arrives(&mut a);
        a.write_all(b"word").expect("sends");
        assert!(stays_silent(&a));
    }

    #[test]
    fn a_reset_breaks_connections_and_refuses_new_ones() {
        let stage = Stage::new();
        let mut a = stage.connect("a");
        let mut b = stage.connect("b");
        time_round_trip(&mut a);
        stage.network.set_links_one_way(&["a"], &["s"], Link::Reset);
        let broken = a.read(&mut [0; 4]).expect_err("a reset");
        assert_eq!(broken.kind(), ErrorKind::ConnectionReset);
        // The reset comes while it connects or when it reads.
        let refused = stage.try_connect("a").and_then(|mut stream| stream.read(&mut [0; 4]));
        assert!(!matches!(refused, Ok(1..)), "{refused:?}");
        time_round_trip(&mut b);
        stage.network.heal();
        time_round_trip(&mut stage.connect("a"));
    }

    #[test]
    fn a_firewall_stops_calls_of_one_side_and_not_its_answers() {
        let stage = Stage::new();
        let mut a = stage.connect("a");
        stage.network.set_links_one_way(&["s"], &["a"], Link::Firewalled);
        time_round_trip(&mut a);
        time_round_trip(&mut stage.connect("a"));
        stage.network.set_links_one_way(&["a"], &["s"], Link::Firewalled);
        assert_eq!(a.read(&mut [0; 4]).expect_err("a reset").kind(), ErrorKind::ConnectionReset);
    }

    #[test]
    fn what_is_lost_comes_with_the_next_attempt() {
        let stage = Stage::new();
        let mut a = stage.connect("a");
        stage.network.set_links_one_way(&["a"], &["s"], Link::Lossy { percent: 100 });
        assert!(time_round_trip(&mut a) >= RETRANSMISSION);
        stage.network.set_links_one_way(&["a"], &["s"], Link::Lossy { percent: 50 });
        let late = (0..20).map(|_| time_round_trip(&mut a)).filter(|took| *took >= RETRANSMISSION).count();
        assert!((1..20).contains(&late), "{late} of 20 were lost");
    }
}
