//! Serves plain HTTP within bounds: each address has a share of the connections, and a silent connection ends.

use std::{net::IpAddr, time::Duration};

use axum::Router;
use http::{StatusCode, header};
use hyper::server::conn::http1;
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    service::TowerToHyperService,
};
use strongroom_i18n::Lang;
use strongroom_types::Refusal;
use tokio::{
    net::{TcpListener, TcpStream},
    task::JoinSet,
    time::timeout,
};

use crate::{
    listen::accept_next,
    open_files,
    seats::{Seat, Seats, TELLING_TIME},
};

pub(super) const CONNECTIONS_MAX: usize = 128;
const HEAD_BYTES_MAX: usize = 64 << 10;
const HEAD_TIMEOUT: Duration = Duration::from_secs(10);
/// For a server of short answers, this ends a connection whose other side reads nothing.
pub const CONNECTION_TIME_MAX: Duration = Duration::from_secs(300);

/// Serves for ever. A connection ends after `connection_time_max`, or when this is dropped.
pub async fn serve_router(listener: TcpListener, router: Router, connection_time_max: Duration) -> ! {
    let seats = Seats::new(CONNECTIONS_MAX.min(open_files::one_part_in(32)));
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            Some(_) = connections.join_next() => {}
            (stream, from) = accept_next(&listener) => {
                let Some(seat) = seats.take(from.ip()) else { continue };
                let (router, time_max) = match &seat.refusal {
                    Some(refusal) => (refusing_router(refusal), TELLING_TIME),
                    None => (router.clone(), connection_time_max),
                };
                connections.spawn(timeout(time_max, serve_connection(stream, router, seat)));
            }
        }
    }
}

/// Answers a request with 429 and the refusal in both languages, and closes the connection.
pub fn refusing_router(refusal: &Refusal) -> Router {
    let lines = |lang: Lang| format!("{}\n{}\n", lang.render(&refusal.message), lang.render(&refusal.remedy));
    let text = lines(Lang::Zh) + &lines(Lang::En);
    Router::new().fallback((StatusCode::TOO_MANY_REQUESTS, [(header::CONNECTION, "close")], text))
}

async fn serve_connection(stream: TcpStream, router: Router, _seat: Seat<IpAddr>) {
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(HEAD_TIMEOUT).max_buf_size(HEAD_BYTES_MAX);
    // A connection that breaks is the caller's matter.
    let _ = http.serve_connection(TokioIo::new(stream), TowerToHyperService::new(router)).await;
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[tokio::test]
    async fn an_address_beyond_its_share_is_told_why() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(serve_router(listener, Router::new(), CONNECTION_TIME_MAX));
        let mut idle = Vec::new();
        for _ in 0..CONNECTIONS_MAX.div_ceil(5) {
            idle.push(TcpStream::connect(address).await.unwrap());
        }
        let mut one_more = TcpStream::connect(address).await.unwrap();
        one_more.write_all(b"GET / HTTP/1.1\r\nhost: a\r\n\r\n").await.unwrap();
        let mut answer = String::new();
        one_more.read_to_string(&mut answer).await.unwrap();
        assert!(answer.starts_with("HTTP/1.1 429") && answer.contains("share of the connections"), "{answer}");
    }
}
