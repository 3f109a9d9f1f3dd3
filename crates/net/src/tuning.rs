//! HTTP/2 settings for footage: small windows and large messages on a LAN, larger windows where round trips are long.
//!
//! Measured: 1 MiB stream windows, 2 MiB connection windows, 1 MiB frames and 1 MiB messages cost
//! the least; larger windows cost more. Over a WAN the window must cover bandwidth × round trip, so it is a setting.

use std::io;
use std::time::Duration;

use socket2::SockRef;
use tokio::net::TcpStream;
use tonic::transport::Server;
use tonic::transport::channel::Endpoint;

/// A connection ends when the other machine acknowledges nothing for this long. Its kernel does that, so it holds for
/// every link that carries anything, and for every process that is merely slow.
pub(crate) const UNACKNOWLEDGED_MAX: Duration = Duration::from_secs(20);
/// The same towards a client. Linux also ends a connection whose receiver has had no room for this long, and a client may
/// leave a download unread for a minute.
pub(crate) const UNACKNOWLEDGED_BY_CLIENT_MAX: Duration = Duration::from_secs(70);
/// The slowest link that is good for one upload: 256 kbit/s.
const SLOWEST_BYTES_PER_SECOND: u64 = 32_000;

/// The largest window that HTTP/2 knows.
const WINDOW_BYTES_MAX: u32 = (1 << 31) - 1;

/// Settings of one kind of connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NetTuning {
    /// Bytes that one stream may have under way.
    pub stream_window_bytes: u32,
    /// Bytes that one connection may have under way.
    pub connection_window_bytes: u32,
    pub frame_bytes_max: u32,
    /// Most streams that one caller may have open at one server.
    pub streams_max: u32,
    /// TCP and TLS must be up within this.
    pub connect_timeout: Duration,
    /// After a failed connect, calls fail at once for this long instead of each waiting for its own attempt.
    pub reconnect_pause: Duration,
    /// A caller pings this often while it hears nothing.
    pub keepalive_interval: Duration,
    /// Whether it also does so without a call under way. A hundred nodes have thousands of idle connections.
    pub pings_while_idle: bool,
    /// A server pings a silent caller this often, with or without a call.
    pub server_keepalive_interval: Duration,
    /// A ping that is not answered within this ends the connection and every call on it.
    pub keepalive_timeout: Duration,
    /// Whether a server also answers HTTP/1.1.
    pub serves_http1: bool,
}

impl NetTuning {
    /// Between machines of one site.
    pub const LAN: Self = Self {
        stream_window_bytes: 1 << 20,
        connection_window_bytes: 2 << 20,
        frame_bytes_max: 1 << 20,
        streams_max: 1024,
        connect_timeout: Duration::from_secs(3),
        reconnect_pause: Duration::from_millis(200),
        keepalive_interval: Duration::from_secs(2),
        pings_while_idle: false,
        server_keepalive_interval: Duration::from_secs(12),
        keepalive_timeout: Duration::from_secs(3),
        serves_http1: false,
    };

    /// Between clients and nodes, over whatever link there is. A ping waits behind everything that is under way, which is as
    /// much as the window of a connection: on a slow link that takes a minute, and the link is not broken.
    pub const CLIENTS: Self = Self {
        connect_timeout: Duration::from_secs(8),
        keepalive_interval: Duration::from_secs(5),
        pings_while_idle: true,
        server_keepalive_interval: Duration::from_secs(5),
        keepalive_timeout: Duration::from_secs(90),
        serves_http1: true,
        ..Self::LAN
    };

    /// The same for a path that has room for `bytes` under way (bandwidth × round trip); windows only grow.
    #[must_use]
    pub fn with_window_for_in_flight_bytes(self, bytes: u32) -> Self {
        let stream = bytes.min(WINDOW_BYTES_MAX / 2).max(self.stream_window_bytes);
        Self { stream_window_bytes: stream, connection_window_bytes: stream * 2, ..self }
    }

    /// The same for a receiver that may leave streams unread. Each keeps its window full, and the rest must still arrive.
    #[must_use]
    pub fn with_room_for_unread_streams(self) -> Self {
        let unread = self.stream_window_bytes.saturating_mul(self.streams_max);
        Self {
            connection_window_bytes: self.connection_window_bytes.saturating_add(unread).min(WINDOW_BYTES_MAX),
            ..self
        }
    }
}

const _: () = {
    let clients = NetTuning::CLIENTS;
    let window_takes_s = clients.connection_window_bytes as u64 / SLOWEST_BYTES_PER_SECOND;
    assert!(window_takes_s < clients.keepalive_timeout.as_secs(), "a ping comes through behind a full window");
};

impl Default for NetTuning {
    fn default() -> Self {
        Self::LAN
    }
}

/// A tonic server with these settings. Message sizes are set in `proto::rpc`, deadlines by each handler.
#[must_use]
pub(crate) fn tune_server(server: Server, tuning: &NetTuning) -> Server {
    server
        .initial_stream_window_size(tuning.stream_window_bytes)
        .initial_connection_window_size(tuning.connection_window_bytes)
        .max_frame_size(tuning.frame_bytes_max)
        .max_concurrent_streams(tuning.streams_max)
        .http2_keepalive_interval(Some(tuning.server_keepalive_interval))
        .http2_keepalive_timeout(Some(tuning.keepalive_timeout))
        .accept_http1(tuning.serves_http1)
}

/// Settings of every socket.
pub(crate) fn tune_socket(stream: &TcpStream, unacknowledged_max: Duration) -> io::Result<()> {
    stream.set_nodelay(true)?;
    SockRef::from(stream).set_tcp_user_timeout(Some(unacknowledged_max))
}

pub(crate) fn tune_endpoint(endpoint: Endpoint, tuning: &NetTuning) -> Endpoint {
    endpoint
        .initial_stream_window_size(tuning.stream_window_bytes)
        .initial_connection_window_size(tuning.connection_window_bytes)
        .max_frame_size(tuning.frame_bytes_max)
        .http2_keep_alive_interval(tuning.keepalive_interval)
        .keep_alive_timeout(tuning.keepalive_timeout)
        .keep_alive_while_idle(tuning.pings_while_idle)
}

/// Bytes that a connection encrypts before sending, so that many records go out in one system call. With rustls' own
/// limit of 64 KiB a GiB takes three times as many calls.
pub(crate) const SEND_BYTES_MAX: usize = 2 << 20;

/// The ALPN id of connections between nodes. It names the rules version, so that nodes with other rules do not connect.
pub(crate) fn peer_protocol(rules_version: u32) -> Vec<u8> {
    format!("strongroom-rules/{rules_version}").into_bytes()
}

/// Ends the ALPN id of a connection that carries shards and no calls.
pub(crate) const SHARDS_SUFFIX: &[u8] = b"+shards";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_of_a_long_path_cover_it_and_stay_within_http2() {
        assert_eq!(NetTuning::CLIENTS.with_window_for_in_flight_bytes(0).stream_window_bytes, 1 << 20);
        assert_eq!(NetTuning::CLIENTS.with_window_for_in_flight_bytes(16 << 20).stream_window_bytes, 16 << 20);
        let widest = NetTuning::CLIENTS.with_window_for_in_flight_bytes(u32::MAX);
        assert!(widest.connection_window_bytes <= WINDOW_BYTES_MAX);
        assert_eq!(widest.connection_window_bytes, widest.stream_window_bytes * 2);
    }
}
