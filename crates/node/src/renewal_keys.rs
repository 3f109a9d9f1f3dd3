//! What a node needs to verify server certificates and, as a voter, to issue them.

use std::path::Path;

use anyhow::Context;
use strongroom_i18n::text_file;
use strongroom_net::pki::RenewalAuthority;
use strongroom_types::msg;

/// The material for verifying server certificates and, on voters, for issuing them.
pub(crate) struct Renewing {
    /// The client CAs, in PEM.
    pub(crate) clients_pem: Vec<u8>,
    /// `None` if this node holds no voter's keys.
    pub(crate) voter: Option<RenewalAuthority>,
}

impl Renewing {
    pub(crate) fn load_authorities(clients: &Path, voter: Option<&Path>) -> anyhow::Result<Self> {
        let read = |path: &Path| {
            text_file::read_pem_or_der(path)
                .with_context(|| msg!("path-unreadable", path = path.display()).into_error())
        };
        let load = |path: &Path| {
            let pem = zeroize::Zeroizing::new(read(path)?);
            let renewal = RenewalAuthority::load(&String::from_utf8_lossy(&pem));
            renewal.with_context(|| msg!("file-unusable", path = path.display()).into_error())
        };
        Ok(Self { clients_pem: read(clients)?, voter: voter.map(load).transpose()? })
    }

    /// Whether this node renews certificates.
    pub(crate) const fn may_renew_certificates(&self) -> bool {
        self.voter.is_some()
    }
}
