//! Asks witnesses and time-stamp authorities as curl would: https under the system's roots or `SSL_CERT_FILE`, through `https_proxy`
//! or `http_proxy`, and with a password from the file that `STRONGROOM_NETRC` names.

use std::{env, net::IpAddr, sync::Arc};

use http::{StatusCode, header};
use reqwest::{Client, ClientBuilder, Url, redirect};
use rustls::{ClientConfig, RootCertStore};
use strongroom_i18n::text_file;
use strongroom_types::{Message, ToMessage};
use zeroize::Zeroizing;

use super::{AnyError, Reply, TIMEOUT, read_whole_body};

const REDIRECTS_MAX: usize = 5;

#[derive(Debug, thiserror::Error, ToMessage)]
pub enum WebError {
    #[message("http-url-invalid", url = _0)]
    Address(String),
    #[message("http-no-response", url, reason = why)]
    NoAnswer { url: String, why: Message },
    #[message("http-password-refused", url = _0)]
    Password(String),
    #[message("http-redirect-refused", url = _0)]
    Redirect(String),
}

/// Posts `body`, and reads the answer. A redirect is posted to again, where browsers would make a GET of it. The answer
/// must come within ten seconds and 64 KiB.
pub async fn post_following_redirects(url: &str, content_type: &str, body: Vec<u8>) -> Result<Reply, WebError> {
    let asked = Url::parse(url).ok().filter(|asked| ["http", "https"].contains(&asked.scheme()));
    let mut asked = asked.ok_or_else(|| WebError::Address(url.to_owned()))?;
    // Messages name the address without a password.
    let mut shown = asked.clone();
    let shown = shown.set_password(None).map_or_else(|()| url.to_owned(), |()| shown.to_string());
    for _ in 0..=REDIRECTS_MAX {
        let answered = Box::pin(post_without_redirects(&asked, content_type, body.clone())).await;
        match answered.map_err(|why| WebError::NoAnswer { url: shown.clone(), why: Message::from_error(&*why) })? {
            (reply, _) if reply.status == StatusCode::UNAUTHORIZED => return Err(WebError::Password(shown)),
            (reply, None) => return Ok(reply),
            (_, Some(next)) if ["https", asked.scheme()].contains(&next.scheme()) => asked = next,
            (_, Some(_)) => break,
        }
    }
    Err(WebError::Redirect(shown))
}

/// The answer, and where it redirects to.
async fn post_without_redirects(
    url: &Url,
    content_type: &str,
    body: Vec<u8>,
) -> Result<(Reply, Option<Url>), AnyError> {
    let host = url.host_str().unwrap_or_default();
    let client = client_builder_for_url(url).await?.timeout(TIMEOUT).build()?;
    let mut request = client.post(url.clone()).header(header::CONTENT_TYPE, content_type).body(body);
    if let Some(path) = env::var_os("STRONGROOM_NETRC") {
        let logins = text_file::read(path).map_err(|error| format!("STRONGROOM_NETRC: {error}"))?;
        if let Some((name, password)) = find_netrc_login(&Zeroizing::new(logins), host) {
            request = request.basic_auth(name, Some(password));
        }
    }
    let (head, body) = http::Response::from(request.send().await.map_err(reqwest::Error::without_url)?).into_parts();
    let text = |name| head.headers.get(name).and_then(|value| value.to_str().ok());
    let next = match text(header::LOCATION) {
        Some(to) if head.status.is_redirection() => Some(url.join(to)?),
        _ => None,
    };
    let content_type = text(header::CONTENT_TYPE).unwrap_or_default().to_owned();
    Ok((Reply { status: head.status.as_u16(), content_type, body: read_whole_body(body).await? }, next))
}

/// The body of an answer with status 200.
pub async fn fetch_body(url: &str) -> Result<Vec<u8>, Message> {
    let answer =
        send_without_redirects(http::Request::get(url).body(Vec::new()).map_err(Message::english_prose)?).await?;
    let status = answer.status();
    (status == StatusCode::OK)
        .then(|| answer.into_body())
        .ok_or_else(|| Message::text(format!("HTTP {}", status.as_u16())))
}

/// Sends a request as it is, and follows no redirect. The answer must come within ten seconds and 64 KiB.
pub async fn send_without_redirects(request: http::Request<Vec<u8>>) -> Result<http::Response<Vec<u8>>, Message> {
    let exchange = async {
        let request = reqwest::Request::try_from(request)?;
        let client = client_builder_for_url(request.url()).await?.timeout(TIMEOUT).build()?;
        let answer = client.execute(request).await.map_err(reqwest::Error::without_url)?;
        let (head, body) = http::Response::from(answer).into_parts();
        Ok::<_, AnyError>(http::Response::from_parts(head, read_whole_body(body).await?.to_vec()))
    };
    Box::pin(exchange).await.map_err(|why| Message::from_error(&*why))
}

/// A client for this address that follows no redirect.
pub async fn client_builder_for_url(url: &Url) -> Result<ClientBuilder, AnyError> {
    let host = url.host_str().unwrap_or_default();
    let mut roots = RootCertStore::empty();
    if url.scheme() == "https" {
        roots.add_parsable_certificates(
            tokio::task::spawn_blocking(rustls_native_certs::load_native_certs).await?.certs,
        );
    }
    let tls = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
    let tls = tls.with_safe_default_protocol_versions()?.with_root_certificates(roots).with_no_client_auth();
    let client = Client::builder().use_preconfigured_tls(tls).redirect(redirect::Policy::none());
    let is_here = host == "localhost" || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    Ok(if is_here { client.no_proxy() } else { client })
}

/// Name and password behind `machine HOST login NAME password SECRET`.
fn find_netrc_login<'a>(netrc: &'a str, host: &str) -> Option<(&'a str, &'a str)> {
    netrc.split_whitespace().collect::<Vec<_>>().windows(6).find_map(|words| match *words {
        ["machine", machine, "login", name, "password", password] if machine.eq_ignore_ascii_case(host) => {
            Some((name, password))
        }
        _ => None,
    })
}
