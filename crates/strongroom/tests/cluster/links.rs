//! Footage in and out over links and hours as people have them: what breaks off goes on where it was.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::Value;
use strongroom_net::tls::{self, CertificateFiles, TlsTime, TrustedAuthority};
use strongroom_testkit::{Cluster, Relay, Shape, Uplink, seeded_random_bytes};

use crate::BINARY;

const MIB: usize = 1 << 20;
/// Nothing here takes longer unless it is broken.
const TIMEOUT: Duration = Duration::from_secs(60);

fn start_cluster() -> Cluster {
    Cluster::start_new(BINARY, Shape { nodes: 3, ..Shape::default() })
}

fn start_relay(cluster: &Cluster, link: Uplink) -> Relay {
    let status = cluster.run_for_json(&["dev", "status", "--dir", &cluster.dir()]);
    let node: SocketAddr = status["nodes"][0]["client"].as_str().expect("an address").parse().expect("an address");
    Relay::start_for_node(node, link)
}

/// Ingests through a relay, and checks that the receipt is of these bytes.
fn ingest(cluster: &Cluster, relay: &Relay, name: &str, content: &[u8]) -> Value {
    let context = cluster.write_context_for_addresses(name, &[relay.address().to_string()]);
    let file = cluster.scratch_path(name);
    fs::write(&file, content).expect("writes");
    let file = file.to_str().expect("UTF-8");
    let times = ["--recorded-start", "2026-03-01T09:30:00+08:00", "--recorded-end", "2026-03-01T09:31:00"];
    let words = [&["ingest", file, "--device", "D1", "--unit", "U1", "--output", "json"], &times[..]].concat();
    let output = cluster.run_with_context(&context, &words);
    assert!(output.status.success(), "{name}: {}", String::from_utf8_lossy(&output.stderr));
    cluster.run_expecting_success(&["verify", file]);
    serde_json::from_slice::<Value>(&output.stdout).expect("JSON")[0].clone()
}

#[test]
fn an_original_gets_through_a_link_that_breaks_again_and_again() {
    let cluster = start_cluster();
    let content = seeded_random_bytes(40 * MIB + 5, 1);
    // What a link of 2 MB/s carries in three seconds: between one chunk and two.
    let link = Uplink { bytes_per_second: 50_000_000, breaks_after_bytes: 6_000_000 };
    let breaks = start_relay(&cluster, link);
    let item = ingest(&cluster, &breaks, "often", &content);
    assert!(breaks.connection_count() > 6, "nothing broke: {breaks:?}");
    let (carried, size) = (breaks.bytes_sent_to_node(), content.len() as u64);
    assert!(carried * 10 <= size * 13, "{carried} bytes were sent for {size}");
    let copy = cluster.request_approve_and_copy_out(item["item"].as_str().expect("an item"), "copy");
    assert!(fs::read(copy).expect("reads") == content);

    // Less than a chunk comes through at a time.
    let breaks = start_relay(&cluster, Uplink { breaks_after_bytes: 1_500_000, ..link });
    ingest(&cluster, &breaks, "sooner", &content[..9 * MIB]);
    assert!(breaks.connection_count() > 6, "nothing broke: {breaks:?}");

    // For stations that are far away, a node lets more be on its way.
    assert_eq!(window_bytes(&cluster, &breaks), 1 << 20);
    let config = cluster.file_path("nodes/n1/node.toml");
    cluster.run_dev_verb_on_nodes("stop", &["n1"]);
    let rest = fs::read_to_string(&config).expect("reads");
    fs::write(&config, format!("upload-window = \"8MiB\"\n{rest}")).expect("writes");
    cluster.run_dev_verb_on_nodes("start", &["n1"]);
    assert_eq!(window_bytes(&cluster, &breaks), 8 << 20);
    ingest(&cluster, &start_relay(&cluster, link), "far", &content[..10 * MIB]);
}

/// What a node lets one stream have on its way, by its HTTP/2 settings.
fn window_bytes(cluster: &Cluster, relay: &Relay) -> u32 {
    const INITIAL_WINDOW_SIZE: [u8; 2] = [0, 4];
    let file = |kind: &str| cluster.file_path(&format!("identities/station.{kind}"));
    let own = CertificateFiles::open(&file("pem"), &file("key")).expect("a certificate and its key");
    let authority = TrustedAuthority::from_file(&cluster.file_path("pki/client-ca.pem")).expect("an authority");
    let config = tls::client_config(own, &authority, TlsTime::system()).expect("a client");
    let client = rustls::ClientConnection::new(config, relay.address().ip().into()).expect("a client");
    let socket = TcpStream::connect(relay.address()).expect("connects");
    socket.set_read_timeout(Some(TIMEOUT)).expect("a deadline");
    let mut stream = rustls::StreamOwned::new(client, socket);
    stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").expect("greets");
    let mut head = [0; 9];
    stream.read_exact(&mut head).expect("a frame");
    let mut settings = vec![0; head[2].into()];
    stream.read_exact(&mut settings).expect("settings");
    let window = settings.chunks(6).find_map(|setting| setting.strip_prefix(&INITIAL_WINDOW_SIZE)).expect("a window");
    u32::from_be_bytes(window.try_into().expect("four bytes"))
}

#[test]
fn a_slow_link_that_carries_steadily_is_not_broken() {
    let cluster = start_cluster();
    // What is under way takes longer than a dead machine of the same site is waited for.
    let slow = start_relay(&cluster, Uplink { bytes_per_second: 130_000, breaks_after_bytes: u64::MAX });
    ingest(&cluster, &slow, "slowly", &seeded_random_bytes(2 * MIB, 2));
    // One for calls, one for footage.
    assert_eq!(slow.connection_count(), 2);
}

/// `strongroom view`, which ends with the value.
struct Player {
    view: Child,
    address: String,
}

impl Player {
    fn open(cluster: &Cluster, item: &str) -> Self {
        let words = ["--as", "legal", "view", item, "--reason", "日常检查"];
        let mut view =
            cluster.build_command(&words).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("starts");
        let mut address = String::new();
        BufReader::new(view.stdout.take().expect("piped")).read_line(&mut address).expect("an address");
        Self { view, address: address.trim().to_owned() }
    }

    /// Asks for bytes as players do: everything from a position on.
    fn request_bytes_from(&self, from: usize) -> BufReader<TcpStream> {
        let (host, path) = self.address.strip_prefix("http://").and_then(|rest| rest.split_once('/')).expect("a URL");
        let mut stream = TcpStream::connect(host).expect("connects");
        stream.set_read_timeout(Some(TIMEOUT)).expect("a deadline");
        write!(stream, "GET /{path} HTTP/1.1\r\nHost: {host}\r\nRange: bytes={from}-\r\n\r\n").expect("asks");
        let mut answer = BufReader::new(stream);
        let mut line = String::new();
        answer.read_line(&mut line).expect("an answer");
        assert!(line.starts_with("HTTP/1.1 206"), "{line}");
        while line != "\r\n" {
            line.clear();
            answer.read_line(&mut line).expect("a header");
        }
        answer
    }

    /// Ends the session as somebody at the keyboard does.
    fn close(mut self) -> bool {
        let told = Command::new("kill").args(["-INT", &self.view.id().to_string()]).status().expect("kill runs");
        told.success() && self.view.wait().expect("its end").success()
    }
}

impl Drop for Player {
    fn drop(&mut self) {
        // It may have ended.
        let _ = self.view.kill();
        let _ = self.view.wait();
    }
}

fn read_exact_bytes(from: &mut impl Read, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    from.read_exact(&mut bytes).expect("the rest");
    bytes
}

#[test]
fn a_player_goes_on_where_it_is_when_its_node_dies_and_when_it_seeks() {
    let cluster = start_cluster();
    let content = seeded_random_bytes(48 * MIB, 3);
    let (_, item) = cluster.ingest_bytes("clip.mp4", &content);
    let player = Player::open(&cluster, item["item"].as_str().expect("an item"));
    let mut playing = player.request_bytes_from(0);
    assert!(read_exact_bytes(&mut playing, MIB) == content[..MIB]);
    // It stands still meanwhile: more is under way than it has taken, and much less than there is.
    let serving = first_node(&cluster);
    cluster.run_dev_verb_on_nodes("kill", &[&serving]);
    assert!(read_exact_bytes(&mut playing, 47 * MIB) == content[MIB..], "it went on elsewhere");
    let mut seeking = player.request_bytes_from(30 * MIB + 7);
    assert!(read_exact_bytes(&mut seeking, 100) == content[30 * MIB + 7..][..100]);
    let mut end = player.request_bytes_from(content.len() - 5);
    assert!(read_exact_bytes(&mut end, 5) == content[content.len() - 5..]);
    // Paused players do not keep the session from being ended.
    assert!(player.close());
}

/// The node that a client asks first.
fn first_node(cluster: &Cluster) -> String {
    let context = fs::read_to_string(cluster.file_path("context.toml")).expect("reads");
    let first = context.lines().find(|line| line.starts_with("endpoints")).and_then(|line| line.split('"').nth(1));
    let status = cluster.run_for_json(&["dev", "status", "--dir", &cluster.dir()]);
    let nodes = status["nodes"].as_array().expect("nodes");
    let node = nodes.iter().find(|node| node["client"].as_str() == first).expect("the first node");
    node["name"].as_str().expect("a name").to_owned()
}
