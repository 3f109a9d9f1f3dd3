//! The TLS gateways before a console. Only they may name a browser's address.

use std::net::{IpAddr, SocketAddr};

use http::HeaderMap;
use ipnet::IpNet;

#[derive(Clone, Debug, Default)]
pub struct Gateways(Vec<IpNet>);

impl Gateways {
    /// Of addresses, and of networks such as `10.1.2.0/28`. The error is the text that is neither.
    pub fn parse(listed: &[String]) -> Result<Self, &str> {
        let net = |text: &str| text.parse().or_else(|_| text.parse::<IpAddr>().map(IpNet::from)).ok();
        listed.iter().map(|text| net(text).ok_or(text.as_str())).collect::<Result<_, _>>().map(Self)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn contains(&self, address: IpAddr) -> bool {
        self.0.iter().any(|net| net.contains(&address.to_canonical()))
    }

    /// The browser behind `peer`. Each gateway appends to `X-Forwarded-For` whom it heard from. So the list is read from its
    /// end, up to the first address that is no gateway's: what stands before that is the browser's own word.
    pub(crate) fn browser_address(&self, peer: IpAddr, headers: &HeaderMap) -> IpAddr {
        let lines = headers.get_all("x-forwarded-for").into_iter();
        let mut named =
            lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b',')).rev().map(parse_forwarded_address);
        let mut address = peer;
        while self.contains(address)
            && let Some(Some(before)) = named.next()
        {
            address = before;
        }
        address.to_canonical()
    }
}

/// Some gateways add the port.
fn parse_forwarded_address(entry: &[u8]) -> Option<IpAddr> {
    let entry = str::from_utf8(entry).ok()?.trim();
    entry.parse().or_else(|_| entry.parse().map(|both: SocketAddr| both.ip())).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_listed_gateway_names_a_browser() {
        let gateways = Gateways::parse(&["10.0.0.1", "10.9.0.0/16"].map(String::from)).expect("addresses");
        for (peer, lines, browser) in [
            ("10.0.0.2", &["1.1.1.1"][..], "10.0.0.2"),
            ("10.0.0.1", &[], "10.0.0.1"),
            ("::ffff:10.0.0.1", &["1.1.1.1"], "1.1.1.1"),
            ("10.0.0.1", &["6.6.6.6, 1.1.1.1"], "1.1.1.1"),
            ("10.0.0.1", &["6.6.6.6", "1.1.1.1:443, 10.9.3.3"], "1.1.1.1"),
            ("10.0.0.1", &["伪造, [fd00::1]:9"], "fd00::1"),
            ("10.0.0.1", &["6.6.6.6, unknown"], "10.0.0.1"),
        ] {
            let line = |text: &&str| {
                (
                    "x-forwarded-for".parse().expect("a name"),
                    http::HeaderValue::from_bytes(text.as_bytes()).expect("a value"),
                )
            };
            let headers: HeaderMap = lines.iter().map(line).collect();
            assert_eq!(
                gateways.browser_address(peer.parse().expect("an address"), &headers).to_string(),
                browser,
                "{lines:?}"
            );
        }
        assert_eq!(Gateways::parse(&["gateway".to_owned()]).err(), Some("gateway"));
    }
}
