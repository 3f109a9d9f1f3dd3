//! The wall screen: a page on loopback for a browser in kiosk mode. It changes nothing, plays nothing and names no file.

use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State as With};
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use maud::{DOCTYPE, Html, html};
use strongroom_client::Failure;
use strongroom_files::file;
use strongroom_i18n::Lang;
use strongroom_i18n::units::format_short_size;
use strongroom_net::web;
use strongroom_types::{Message, msg};
use tokio::net::TcpListener;

use crate::board::{Status, Tile, TileColour};
use crate::config::Config;
use crate::service::Service;

/// In the state folder: where the page is served, for settings that leave the port open.
const ADDRESS_FILE: &str = "wall";
const TIMEOUT: Duration = Duration::from_secs(30);
const STATUS_BYTES_MAX: u64 = 4 << 20;
const POLICY: &str =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; frame-ancestors 'none'";

/// Where a station with these settings serves its page.
#[must_use]
pub fn find_listen_address(config: &Config) -> SocketAddr {
    let written = || std::fs::read_to_string(config.state.join(ADDRESS_FILE)).ok()?.parse().ok();
    (config.wall.port() == 0).then(written).flatten().unwrap_or(config.wall)
}

/// Asks a station on this machine how it is. It blocks.
pub fn fetch_station_status(config: &Config, lang: Lang) -> Result<Status, Failure> {
    let address = find_listen_address(config);
    let ask = || -> io::Result<Status> {
        let mut stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
        let mut answer = String::new();
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.write_all(
            format!("GET {}/status HTTP/1.0\r\nHost: localhost\r\n\r\n", lang.pick_english_or_chinese("/en", ""))
                .as_bytes(),
        )?;
        stream.take(STATUS_BYTES_MAX).read_to_string(&mut answer)?;
        Ok(serde_json::from_str(answer.split_once("\r\n\r\n").unwrap_or_default().1)?)
    };
    ask().map_err(|error| {
        Failure::failed(msg!("station-not-answering", address, error)).or_hint(msg!("hint-start-station"))
    })
}

pub(crate) async fn listen(config: &Config) -> Result<TcpListener, Failure> {
    let failed = |error: io::Error| Failure::failed(msg!("address-listen-failed", address = config.wall, error));
    let listener = TcpListener::bind(config.wall).await.map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    let path = config.state.join(ADDRESS_FILE);
    if config.wall.port() == 0 {
        file::replace_atomically(&path, address.to_string().as_bytes())
            .map_err(Failure::file_error_mapper("write", &path))?;
    }
    tracing::info!(%address, "the station runs");
    Ok(listener)
}

pub(crate) async fn serve(service: Arc<Service>, listener: TcpListener) -> ! {
    let router = Router::new().fallback(answer_request).with_state(service);
    web::serve_router(listener, router, web::CONNECTION_TIME_MAX).await
}

async fn answer_request(With(service): With<Arc<Service>>, request: Request) -> Response {
    // A page from elsewhere could point its own name at this machine.
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    let is_local =
        host.split(':').next() == Some("localhost") || host.parse::<SocketAddr>().is_ok_and(|at| at.ip().is_loopback());
    if !is_local || request.method() != Method::GET {
        return StatusCode::FORBIDDEN.into_response();
    }
    let path = request.uri().path();
    let (lang, path) = path.strip_prefix("/en").map_or((Lang::Zh, path), |rest| (Lang::En, rest));
    let (kind, body) = match path {
        "" | "/" => ("text/html; charset=utf-8", render_page(&service.status(lang), lang).into_string()),
        "/status" => {
            ("application/json", serde_json::to_string(&service.status(lang)).expect("texts and numbers are JSON"))
        }
        "/wall.js" => ("text/javascript", include_str!("../assets/wall.js").to_owned()),
        "/wall.css" => {
            let columns = service.config.columns.max(1);
            ("text/css", format!(":root {{ --columns: {columns}; }}\n{}", include_str!("../assets/wall.css")))
        }
        _ => return StatusCode::NOT_FOUND.into_response(),
    };
    (
        [(header::CONTENT_TYPE, kind), (header::CACHE_CONTROL, "no-store"), (header::CONTENT_SECURITY_POLICY, POLICY)],
        body,
    )
        .into_response()
}

/// Connection, backlog and room, each with whether somebody should look.
#[must_use]
pub fn describe_header_indicators(status: &Status) -> [(Message, bool); 3] {
    let count = status.backlog_files;
    let size = format_short_size(status.backlog_bytes);
    let room = format_short_size(status.room_bytes);
    [
        match (status.connected, status.revoked) {
            (true, _) => (msg!("wall-connected"), false),
            (false, false) => (msg!("wall-offline"), true),
            (false, true) => (msg!("wall-revoked"), true),
        },
        (if count == 0 { msg!("wall-no-backlog") } else { msg!("wall-backlog", count, size) }, false),
        (
            match status.room_hours.map(|hours| hours / 24) {
                Some(days @ ..=365) => msg!("wall-room-days", room, days),
                Some(_) | None => msg!("wall-room", room),
            },
            status.room_is_short,
        ),
    ]
}

fn render_page(status: &Status, lang: Lang) -> Html {
    let title = lang.render(&msg!("wall-title", unit = status.unit));
    html! {
        (DOCTYPE)
        html lang=(lang.pick_english_or_chinese("en", "zh-CN")) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) }
                link rel="stylesheet" href="/wall.css";
                script type="module" src="/wall.js" {}
            }
            body {
                p #stale role="alert" { (lang.render(&msg!("wall-stale"))) }
                main {
                    header {
                        h1 { (title) }
                        @for (words, is_warning) in describe_header_indicators(status) { span.warning[is_warning] { (lang.render(&words)) } }
                    }
                    ul { @for one in &status.bays { (render_tile(one, lang)) } }
                    @if !status.departed.is_empty() {
                        h2 { (lang.render(&msg!("wall-departed"))) }
                        ul { @for one in &status.departed { (render_tile(one, lang)) } }
                    }
                }
            }
        }
    }
}

fn render_tile(tile: &Tile, lang: Lang) -> Html {
    let (class, sign) = match tile.state {
        TileColour::Idle => ("idle", "○"),
        TileColour::Reading => ("reading", "↓"),
        TileColour::Spooled => ("spooled", "△"),
        TileColour::Sealed => ("sealed", "✓"),
        TileColour::Trouble => ("trouble", "！"),
    };
    let progress = lang.render(&tile.describe_progress());
    html! {
        li class=(class) data-bay=(tile.bay) {
            h2 { b { (tile.bay) } bdi { (tile.officer.as_deref().unwrap_or_default()) } small { (tile.device.as_deref().unwrap_or_default()) } }
            p.state { span aria-hidden="true" { (sign) " " } (lang.render(&tile.describe_state())) }
            @if matches!(tile.state, TileColour::Reading | TileColour::Spooled) { progress max="100" value=(tile.percent) aria-label=(progress) {} }
            @if !progress.is_empty() { p { (progress) } }
            @for advice in tile.blank_footage_warnings() { p.advice { (lang.render(&advice)) } }
            @for told in &tile.troubles { p.why { (lang.render(&msg!("wall-cause-and-remedy", cause = told.cause, remedy = told.remedy))) } }
        }
    }
}
