//! What nodes show clients ends soon, and voters renew it: the authority's key lies in a safe
//! (`docs/dev/design/identity.md`).

use std::path::Path;

use anyhow::Context;
use strongroom_custody::{self as custody, Actor, base::clock, organisation::certificates::NoteCertificate};
use strongroom_engine::{Catalog, catalog::broken};
use strongroom_i18n::text_file;
use strongroom_net::pki::{self, Renewal};
use strongroom_types::{NodeId, Reason, Refusal, UnixMillis, argument, msg};

use crate::node::Node;

/// What it takes to judge certificates for clients, and on voters to make them.
pub(crate) struct Renewing {
    /// The authorities of clients, in PEM.
    pub(crate) clients_pem: Vec<u8>,
    /// None where this node holds no voter's keys.
    voter: Option<Renewal>,
}

impl Renewing {
    pub(crate) fn open(clients: &Path, voter: Option<&Path>) -> anyhow::Result<Self> {
        let read = |path: &Path| {
            text_file::read_pem(path).with_context(|| msg!("path-unreadable", path = path.display()).into_error())
        };
        let load = |path: &Path| {
            let pem = zeroize::Zeroizing::new(read(path)?);
            let renewal = Renewal::load(&String::from_utf8_lossy(&pem));
            renewal.with_context(|| msg!("file-unusable", path = path.display()).into_error())
        };
        Ok(Self { clients_pem: read(clients)?, voter: voter.map(load).transpose()? })
    }

    /// Whether this node renews certificates.
    pub(crate) const fn is_able(&self) -> bool {
        self.voter.is_some()
    }
}

impl Node {
    /// The certificate that follows what a node shows clients now, for its new key. Its record is committed first, and refused for a node that was removed.
    pub(crate) async fn renew(&self, node: NodeId, shown: &str, key: &[u8]) -> Result<String, Refusal> {
        let voter = self.renewing.voter.as_ref().ok_or_else(|| {
            Refusal::new(
                Reason::WrongState,
                "C3",
                msg!("node-not-certificate-issuer", node = self.id),
                msg!("hint-ask-voter-for-renewal"),
            )
        })?;
        let clock = clock::read(&*self.catalog.read().await?).map_err(|error| broken(&error))?;
        // Compliance time is never ahead, whatever the wall clocks show.
        let now = clock.t.plus_ms(-clock.trial_ms)..=self.real_time()?;
        let renewed = voter.renew(shown, key, node, &self.renewing.clients_pem, now);
        let renewed = renewed.map_err(|error| Refusal::invalid(argument!(error)))?;
        let facts = pki::inspect(renewed.as_bytes()).map_err(|error| broken(&error))?;
        let note: custody::Command = NoteCertificate { node, key: facts.key_hash, until: facts.not_after }.into();
        self.catalog.submit(Actor::Node(self.id), note.into(), None).await?;
        Ok(renewed)
    }

    /// What most voters' clocks say: by a clock of its own that is wrong, a node would take a good certificate for one that ends.
    pub(crate) fn real_time(&self) -> Result<UnixMillis, Refusal> {
        self.catalog.check_time()?;
        let clock = self.clock_row()?;
        // Certificates know nothing of time that a trial let pass at once.
        Ok(clock.bounded_wall(self.system.clock.wall()).plus_ms(-clock.trial_ms))
    }

    pub(crate) fn clock_row(&self) -> Result<clock::ClockRow, Refusal> {
        clock::read(&*self.metastore.view().rows()).map_err(|error| broken(&error))
    }
}
