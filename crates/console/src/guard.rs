//! What keeps other sites from acting in a person's name: the one origin, cookies, form keys and security headers.

use std::net::Ipv4Addr;

use http::{HeaderMap, HeaderValue, request::Parts};
use sha2::{Digest as _, Sha256};

use crate::visit::Visit;

/// The cookie with the token of a login.
pub(crate) const SESSION: &str = "session";
/// The cookie that has the next page say that something was done.
pub(crate) const DONE: &str = "done";
/// The cookie of the language. Like [`SIZE`] it outlives a login.
pub(crate) const LANG: &str = "lang";
/// The cookie of the size of letters.
pub(crate) const SIZE: &str = "size";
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
    pub(crate) fn of(origin: &str) -> Option<Self> {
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
    fn cookie_name(&self, name: &str) -> String {
        match name {
            LANG | SIZE => name.to_owned(),
            _ if self.is_secure => format!("__Host-{name}-{}", self.port),
            _ => format!("{name}-{}", self.port),
        }
    }
}

/// Adds the security headers that an answer does not have yet.
pub(crate) fn protect(headers: &mut HeaderMap) {
    for (name, value) in HEADERS {
        headers.entry(name).or_insert_with(|| HeaderValue::from_static(value));
    }
}

pub(crate) fn header<'a>(request: &'a Parts, name: &str) -> &'a str {
    request.headers.get(name).and_then(|value| str::from_utf8(value.as_bytes()).ok()).unwrap_or_default()
}

impl Visit {
    /// A cookie of this console; empty where there is none.
    pub(crate) fn cookie(&self, name: &str) -> &str {
        let name = self.console.site.cookie_name(name);
        let mut cookies = self.header("cookie").split(';').filter_map(|cookie| cookie.trim().split_once('='));
        cookies.find(|(known, _)| *known == name).map_or("", |(_, value)| value)
    }

    /// Sets a cookie to a value of letters and digits. An empty value deletes it.
    pub(crate) fn set_cookie(&self, name: &str, value: &str) {
        let site = &self.console.site;
        let age = match name {
            _ if value.is_empty() => "; Max-Age=0",
            LANG | SIZE => "; Max-Age=34560000",
            _ => "",
        };
        let (name, secure) = (site.cookie_name(name), if site.is_secure { "; Secure" } else { "" });
        self.notes().cookies.push(format!("{name}={value}; Path=/; HttpOnly; SameSite=Strict{secure}{age}"));
    }

    /// Whether the browser says that a page of this console sent it.
    pub(crate) fn is_from_here(&self) -> bool {
        self.header("origin") == self.console.site.origin
            && ["", "same-origin"].contains(&self.header("sec-fetch-site"))
    }

    /// The key for the forms of this answer: a random part, and a proof that only the holder of the login's cookie can make.
    pub(crate) fn form_key(&self) -> String {
        self.notes().form_key.get_or_insert_with(|| self.key_of(&random())).clone()
    }

    /// Whether what was sent has a key of this login. Digests are compared, so that the time tells nothing of the right key.
    pub(crate) fn has_form_key(&self) -> bool {
        let sent = if self.has(KEY_FIELD) { self.get(KEY_FIELD) } else { self.header("x-form-key") };
        sent.split_once('-').is_some_and(|(drawn, _)| digest([sent]) == digest([self.key_of(drawn).as_str()]))
    }

    /// The next idempotency key. The same form with the same text gives the same keys.
    pub(crate) fn call_key(&self) -> String {
        let mut notes = self.notes();
        notes.key_count += 1;
        let mut input: Vec<_> = self.input.iter().collect();
        input.sort();
        let sent = input.into_iter().flat_map(|(name, value)| [name.as_str(), value]);
        format!("{}-{}", digest([self.path(), self.header("x-form-key")].into_iter().chain(sent)), notes.key_count)
    }

    fn key_of(&self, drawn: &str) -> String {
        format!("{drawn}-{}", digest(["strongroom form key", self.cookie(SESSION), drawn]))
    }
}

/// 128 random bits in hexadecimal.
pub(crate) fn random() -> String {
    hex::encode(rand::random::<[u8; 16]>())
}

/// The first half of the SHA-256 of these texts, each with its length, in hexadecimal.
pub(crate) fn digest<'a>(texts: impl IntoIterator<Item = &'a str>) -> String {
    let add = |hash: Sha256, text: &str| hash.chain_update((text.len() as u64).to_be_bytes()).chain_update(text);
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
            let told = Site::of(given).map(|site| format!("{} {}", site.origin, site.cookie_name(SESSION)));
            assert_eq!(told.as_deref(), expected, "{given}");
        }
    }
}
