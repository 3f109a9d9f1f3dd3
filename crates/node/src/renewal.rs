//! Server certificates are short-lived and voters renew them, because the CA's own key is kept offline
//! (`docs/dev/design/identity.md`).

use strongroom_custody::{self as custody, Actor, base::clock, organisation::certificates::NoteCertificate};
use strongroom_engine::Catalog;
use strongroom_machine::error::internal_refusal;
use strongroom_net::pki;
use strongroom_types::{NodeId, Reason, Refusal, Rule, UnixMillis, argument, msg};

use crate::node::Node;

impl Node {
    /// Issues the successor of a node's server certificate `shown`, for its new key. The record is committed before the
    /// certificate is returned, and is refused for a removed node.
    pub(crate) async fn issue_renewed_certificate(
        &self,
        node: NodeId,
        shown: &str,
        key: &[u8],
    ) -> Result<String, Refusal> {
        let voter = self.renewing.voter.as_ref().ok_or_else(|| {
            Refusal::new(
                Reason::WrongState,
                Rule::C3,
                msg!("node-not-certificate-issuer", node = self.id),
                msg!("hint-ask-voter-for-renewal"),
            )
        })?;
        let clock = clock::read(&*self.catalog.read().await?).map_err(internal_refusal)?;
        // Compliance time is never ahead, whatever the wall clocks show.
        let now = clock.t.plus_ms(-clock.trial_ms)..=self.agreed_wall_time()?;
        let renewed = voter.renew_server_certificate(shown, key, node, &self.renewing.clients_pem, now);
        let renewed = renewed.map_err(|error| Refusal::invalid(argument!(error)))?;
        let facts = pki::parse_facts(renewed.as_bytes()).map_err(internal_refusal)?;
        let note: custody::Command = NoteCertificate { node, key: facts.key_hash, until: facts.not_after }.into();
        self.catalog.submit(Actor::Node(self.id), note.into(), None).await?;
        Ok(renewed)
    }

    /// The time according to most voters' clocks. With a wrong local clock, a node would mistake a valid certificate
    /// for an expiring one.
    pub(crate) fn agreed_wall_time(&self) -> Result<UnixMillis, Refusal> {
        self.catalog.check_last_tick_recent()?;
        let clock = self.clock_row()?;
        // Certificates ignore a trial's time skips.
        Ok(clock.clamp_wall_time(self.system.clock.wall()).plus_ms(-clock.trial_ms))
    }

    pub(crate) fn clock_row(&self) -> Result<clock::ClockRow, Refusal> {
        clock::read(&*self.metastore.local_view().rows()).map_err(internal_refusal)
    }
}
