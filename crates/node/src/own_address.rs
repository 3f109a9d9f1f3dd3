//! Where a node says that it is. Its registration has the addresses that it was installed with, and `node.toml` those
//! that it has moved to.

use std::net::{IpAddr, SocketAddr};

use strongroom_net::channel::split_host_and_port;
use strongroom_topology::Registration;

use crate::Config;

/// The registration with the addresses that the configuration gives this node.
pub(crate) fn with_configured_addresses(own: Registration, config: &Config) -> Registration {
    let peer_address = config.peer_addresses.get(&config.node).unwrap_or(&own.peer_address).clone();
    let client_address = config
        .client_address
        .clone()
        .or_else(|| client_address_after_move(&own, &peer_address, config.listen.client))
        .unwrap_or_else(|| own.client_address.clone());
    Registration { client_address, peer_address, ..own }
}

/// A machine that was installed with one host for nodes and clients has moved for both, unless it does not listen for
/// clients at the new host.
fn client_address_after_move(own: &Registration, peer_address: &str, listen: SocketAddr) -> Option<String> {
    let host = |address| split_host_and_port(address).ok().map(|(host, _)| host);
    let old_host = host(&own.peer_address)?;
    let new_host = host(peer_address)?;
    if new_host == old_host || host(&own.client_address)? != old_host {
        return None;
    }
    match new_host.parse::<IpAddr>() {
        Ok(ip) if listen.ip().is_unspecified() || listen.ip() == ip => {
            Some(SocketAddr::new(ip, listen.port()).to_string())
        }
        Ok(_) => None,
        Err(_) => Some(format!("{new_host}:{}", listen.port())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::jobs::testing::sample_registration;

    #[test]
    fn clients_are_sent_to_the_new_host_only_if_the_node_listens_for_them_there() {
        let own = sample_registration(1);
        for (peer, listen, expected) in [
            ("10.2.0.1:2", "0.0.0.0:1", Some("10.2.0.1:1")),
            ("10.2.0.1:8", "10.2.0.1:7", Some("10.2.0.1:7")),
            ("[2001:db8::1]:2", "[::]:1", Some("[2001:db8::1]:1")),
            ("n1.example.org:2", "[::]:1", Some("n1.example.org:1")),
            ("10.2.0.1:2", "10.0.0.1:1", None),
            ("10.0.0.1:8", "0.0.0.0:1", None),
        ] {
            let moved = client_address_after_move(&own, peer, listen.parse().expect("an address"));
            assert_eq!(moved.as_deref(), expected, "{peer} {listen}");
        }
    }
}
