//! Guards against other sites that act in a person's name: the one origin, cookies, form keys and security headers.

use std::net::Ipv4Addr;

use http::{HeaderMap, HeaderValue, request::Parts};
use sha2::{Digest as _, Sha256};

/// The cookie with the token of a login.
pub(crate) const SESSION: &str = "session";
/// The cookie that says that somebody has logged in with this browser, so that the provider must ask who is there.
pub(crate) const AGAIN: &str = "again";
/// The cookie that says that this browser has a session at a provider that can end it.
pub(crate) const LEAVE: &str = "leave";
/// The cookie that has the next page say that something was done.
pub(crate) const DONE: &str = "done";
/// The cookie of the language. Like [`SIZE`] it outlives a login.
pub(crate) const LANG: &str = "lang";
/// The cookie of the size of letters.
pub(crate) const SIZE: &str = "size";
/// The cookie that shows ids and record numbers, until the browser is closed.
pub(crate) const DETAILS: &str = "details";
/// The field with the form key.
pub(crate) const KEY_FIELD: &str = "_key";

const HEADERS: [(&str, &str); 7] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; media-src 'self' blob:; \
         connect-src 'self'; worker-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'; \
         require-trusted-types-for 'script'",
    ),
    (
        "permissions-policy",
        "publickey-credentials-get=(self), publickey-credentials-create=(self), camera=(), microphone=(), geolocation=()",
    ),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    // With `no-referrer` browsers would send `Origin: null` with our own forms.
    ("referrer-policy", "same-origin"),
    ("x-content-type-options", "nosniff"),
    ("cache-control", "no-store"),
];

/// An origin at which browsers offer passkeys, written as they write it.
pub(crate) struct Site {
    pub(crate) origin: String,
    /// As in the header `Host`.
    pub(crate) host: String,
    pub(crate) is_secure: bool,
    port: u16,
}

impl Site {
    pub(crate) fn from_origin(origin: &str) -> Option<Self> {
        let origin = origin.trim_end_matches('/').to_ascii_lowercase();
        let (scheme, host) = origin.split_once("://")?;
        let is_secure = scheme == "https";
        let usual_port = if is_secure { 443 } else { 80 };
        let (name, port) = match host.split_once(':') {
            Some((name, port)) => (name, port.parse().ok()?),
            None => (host, usual_port),
        };
        let is_name = !name.is_empty()
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-".contains(&byte))
            && name.parse::<Ipv4Addr>().is_err();
        let host = if port == usual_port { name.to_owned() } else { format!("{name}:{port}") };
        let is_good = is_name && (is_secure || (scheme, name) == ("http", "localhost"));
        is_good.then(|| Self { origin: format!("{scheme}://{host}"), host, is_secure, port })
    }

    /// Browsers do not keep cookies apart by port, so the name does.
    pub(crate) fn cookie_name(&self, name: &str) -> String {
        match name {
            LANG | SIZE => name.to_owned(),
            _ if self.is_secure => format!("__Host-{name}-{}", self.port),
            _ => format!("{name}-{}", self.port),
        }
    }
}

/// Adds the security headers that an answer does not have yet.
pub(crate) fn add_security_headers(headers: &mut HeaderMap) {
    for (name, value) in HEADERS {
        headers.entry(name).or_insert_with(|| HeaderValue::from_static(value));
    }
}

pub(crate) fn header_or_empty<'a>(request: &'a Parts, name: &str) -> &'a str {
    request.headers.get(name).and_then(|value| str::from_utf8(value.as_bytes()).ok()).unwrap_or_default()
}

/// 128 random bits in hexadecimal.
pub(crate) fn random_token() -> String {
    hex::encode(rand::random::<[u8; 16]>())
}

/// The first half of the SHA-256 of these texts, each with its length, in hexadecimal.
pub(crate) fn short_hex_digest<T: AsRef<[u8]>>(texts: impl IntoIterator<Item = T>) -> String {
    let add = |hash: Sha256, text: T| hash.chain_update((text.as_ref().len() as u64).to_be_bytes()).chain_update(text);
    hex::encode(&texts.into_iter().fold(Sha256::new(), add).finalize()[..16])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_console_is_only_where_browsers_offer_passkeys() {
        for (given, expected) in [
            ("https://JLZX.example:443/", Some("https://jlzx.example __Host-session-443")),
            ("http://localhost:8080", Some("http://localhost:8080 session-8080")),
            ("http://jlzx.example", None),
            ("https://10.1.2.3", None),
            ("https://jlzx.example/path", None),
            ("https://jlzx.example@evil.example", None),
            ("javascript://localhost", None),
        ] {
            let told = Site::from_origin(given).map(|site| format!("{} {}", site.origin, site.cookie_name(SESSION)));
            assert_eq!(told.as_deref(), expected, "{given}");
        }
    }
}
