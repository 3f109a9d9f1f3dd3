//! Takes connections, and leads each request through the checks to its screen. Connections, heads and forms have bounds in
//! number, size and time.

mod limits;

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, Once};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use http::{HeaderValue, Method, StatusCode, header, request::Parts};
use http_body_util::BodyExt as _;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use hyper_util::service::TowerToHyperService;
use strongroom_i18n::Lang;
use strongroom_net::seats::{Seat, Seats, TELLING_TIME};
use strongroom_net::shares::Shares;
use strongroom_net::tls::CertificateFiles;
use strongroom_net::{listen, open_files, web};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

use self::limits::Impatient;
use crate::console::Console;
use crate::handler::Handler;
use crate::page_request::PageRequest;
use crate::parts::{self, matter};
use crate::reply::{self, Answer, Reply, Stop};
use crate::routing::{self, Route, RouteMethod};
use crate::session::Me;
use crate::{assets, guard, layout, login, refused, screens};

/// A head has room for an address with a thousand chosen items, twice: it is the referrer too.
const HEAD_BYTES_MAX: usize = 128 << 10;
/// A form has room for the text of a profile.
const FORM_BYTES_MAX: usize = 1 << 20;
const FORM_FIELDS_MAX: usize = 4096;
/// How long a browser may take for the handshake, for a head, and for a form.
const SENDING_TIMEOUT: Duration = Duration::from_secs(30);
/// One address, which may be a whole office behind a router, gets 180.
const CONNECTIONS_MAX: usize = 900;

pub(crate) fn tls_acceptor(certificate: Arc<CertificateFiles>) -> Result<TlsAcceptor, rustls::Error> {
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let config = rustls::ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok(Arc::new(config.with_no_client_auth().with_cert_resolver(certificate)).into())
}

/// Serves for ever. The connections end when this is dropped.
pub(crate) async fn serve(console: &Arc<Console>, listener: TcpListener, tls: Option<TlsAcceptor>) {
    let stranger = Once::new();
    let mut connections = JoinSet::new();
    let seats = Seats::new(CONNECTIONS_MAX.min(open_files::one_part_in(4)));
    let requests = Shares::new(CONNECTIONS_MAX);
    loop {
        tokio::select! {
            Some(_) = connections.join_next() => {}
            (stream, from) = listen::accept_next(&listener) => {
                let seat = match console.gateways.contains(from.ip()) {
                    true => seats.take_for_proxy(from.ip()),
                    // Without its own certificate, it would serve others in the clear.
                    false if console.site.is_secure && tls.is_none() => {
                        stranger.call_once(|| tracing::warn!(%from, "refused: not named by --gateway"));
                        None
                    }
                    false => seats.take(from.ip()),
                };
                let Some(seat) = seat else { continue };
                let (router, time_max) = match &seat.refusal {
                    Some(refusal) => (web::refusing_router(refusal), TELLING_TIME),
                    None => (router(Arc::clone(console), from.ip(), requests.clone()), Duration::MAX),
                };
                connections.spawn(timeout(time_max, serve_connection(router, stream, tls.clone(), seat)));
            }
        }
    }
}

/// Serves one peer. A gateway's connections are shared, so there each browser has a share of the requests under way instead.
fn router(console: Arc<Console>, peer: IpAddr, requests: Shares<IpAddr>) -> Router {
    Router::new().fallback(move |request: Request| async move {
        let browser = console.gateways.browser_address(peer, request.headers());
        let seat = || requests.take(browser);
        let mut response = match console.gateways.contains(peer).then(seat) {
            Some(Err(_)) => reply::plain_text(StatusCode::TOO_MANY_REQUESTS, "请求过多 Too many requests\n".to_owned()),
            seat => Box::pin(respond_to_request(Arc::clone(&console), browser, request)).await.map(|body| {
                // The seat lasts until the body is sent.
                Body::new(body.map_err(move |error| (error, &seat).0))
            }),
        };
        guard::add_security_headers(response.headers_mut());
        response
    })
}

trait Connection: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> Connection for T {}

/// A connection that breaks is the browser's matter, and nothing is told of it.
async fn serve_connection(
    router: Router,
    stream: TcpStream,
    tls: Option<TlsAcceptor>,
    _seat: Seat<IpAddr>,
) -> Option<()> {
    stream.set_nodelay(true).ok()?;
    let stream = Impatient::new(stream);
    let stream: Box<dyn Connection> = match tls {
        Some(tls) => Box::new(timeout(SENDING_TIMEOUT, tls.accept(stream)).await.ok()?.ok()?),
        None => Box::new(stream),
    };
    let mut http = auto::Builder::new(TokioExecutor::new()).http1_only();
    http.http1().timer(TokioTimer::new()).header_read_timeout(SENDING_TIMEOUT).max_buf_size(HEAD_BYTES_MAX);
    http.serve_connection(TokioIo::new(stream), TowerToHyperService::new(router)).await.ok()
}

async fn respond_to_request(console: Arc<Console>, browser: IpAddr, request: Request) -> Response {
    let (request, body) = request.into_parts();
    // A foreign name that points to this machine must not make a foreign page ours.
    if !guard::header_or_empty(&request, "host").eq_ignore_ascii_case(&console.site.host) {
        return reply::plain_text(
            StatusCode::MISDIRECTED_REQUEST,
            format!("请访问 Please open {}\n", console.site.origin),
        );
    }
    if let Some(asset) = assets::asset_response(request.uri.path()) {
        return asset;
    }
    let handler = routing::find(screens::handlers(), &request.method, request.uri.path());
    let mut v = PageRequest {
        client: console.client.for_browser(browser),
        me: Me { now: console.client.now(), ..Me::default() },
        lang: Lang::Zh,
        known: Arc::default(),
        console,
        request,
        input: Vec::new(),
        notes: Mutex::default(),
    };
    if v.cookie(guard::LANG) == "en" {
        v.lang = Lang::En;
    }
    let reply = match check_and_run_handler(&mut v, handler, body).await {
        Ok(reply) | Err(Stop::Shown(reply)) => reply,
        Err(Stop::Failed(error)) => refused::error_reply(&v, &error).await,
    };
    let mut response = match reply {
        Reply::Raw(response) => *response,
        Reply::Page(page) if v.request.method == Method::PUT => reply::plain_text(page.status, page.title),
        Reply::Page(mut page) => {
            parts::resolve_page_offers(&v, &mut page).await;
            layout::render_page_response(&v, &page, v.inbox_count().await + v.finished_transcript_draft_count())
        }
    };
    for cookie in v.lock_notes().cookies.iter().filter_map(|cookie| HeaderValue::from_bytes(cookie.as_bytes()).ok()) {
        response.headers_mut().append(header::SET_COOKIE, cookie);
    }
    response
}

async fn check_and_run_handler(v: &mut PageRequest, handler: Option<&Handler>, body: Body) -> Answer {
    let Some(Handler { route, answer }) = handler else { return refused::no_such_page(v) };
    if v.is_submitted() && !v.is_same_origin() {
        return refused::cross_site_form_page(v);
    }
    let mut form = bytes::Bytes::new();
    if v.request.method == Method::POST {
        match timeout(SENDING_TIMEOUT, axum::body::to_bytes(body, FORM_BYTES_MAX)).await {
            Ok(Ok(sent)) if sent.split(|byte| *byte == b'&').count() <= FORM_FIELDS_MAX => form = sent,
            Ok(_) | Err(_) => return refused::form_too_large_page(v),
        }
    } else {
        v.lock_notes().body = body;
    }
    v.input = parse_request_values(route, &v.request, &form);
    if v.is_submitted() && !v.has_valid_form_key() {
        return refused::cross_site_form_page(v);
    }
    if route.kind != RouteMethod::Public {
        login::authenticate_request(v).await?;
    }
    if !v.may_use_route(route) {
        return refused::wrong_role_page(v, route).await;
    }
    let mut answered = answer(v).await;
    if let (Err(Stop::Shown(Reply::Page(form))), false) = (&mut answered, v.is_submitted()) {
        Box::pin(parts::warn_if_form_would_be_refused(v, form)).await;
    }
    answered
}

/// Everything that was sent. Names that begin with `_` are the frame's own, and a link cannot give them. Nor can it skip a preview.
fn parse_request_values(route: &Route, request: &Parts, form: &[u8]) -> Vec<(String, String)> {
    let pairs = |text: &[u8]| form_urlencoded::parse(text).into_owned().collect::<Vec<_>>();
    let mut query = pairs(request.uri.query().unwrap_or_default().as_bytes());
    query.retain(|(name, _)| !name.starts_with('_') && name != matter::CONFIRMED);
    let mut input = route.parse_path_params(request.uri.path());
    for later in [pairs(form), query] {
        let taken: BTreeSet<_> = input.iter().map(|(name, _)| name.clone()).collect();
        input.extend(later.into_iter().filter(|(name, _)| !taken.contains(name)));
    }
    input
}
