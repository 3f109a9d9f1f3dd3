//! Server certificates are short-lived and voters renew them, because the CA's own key is kept offline
//! (`docs/dev/design/identity.md`).

use strongroom_custody::{self as custody, Actor, base::clock, organisation::certificates::NoteCertificate};
use strongroom_engine::Catalog;
use strongroom_machine::{error::internal_refusal, machine::refusal_if_host_name_taken, node_request::Hosts};
use strongroom_net::pki;
use strongroom_topology::{NodeRow, read};
use strongroom_types::{NodeId, Reason, Refusal, Rule, UnixMillis, argument, msg, rows::Rows};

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
        let wall = self.agreed_wall_time()?;
        let (clock, new_host) = {
            let rows = self.catalog.read().await?;
            (clock::read(&*rows).map_err(internal_refusal)?, host_to_add(&*rows, node, shown))
        };
        // A name that is refused must not let the certificate expire for the names that it has.
        let is_due = pki::parse_facts(shown.as_bytes())
            .is_ok_and(|it| it.not_after.ms_since(wall) <= pki::RENEWED_BEFORE_MS)
            || pki::is_dated_ahead(shown, wall);
        let new_host = if is_due { new_host.unwrap_or_default() } else { new_host? };
        // Compliance time is never ahead, whatever the wall clocks show.
        let now = clock.t.plus_ms(-clock.trial_ms)..=wall;
        let renewed =
            voter.renew_server_certificate(shown, key, node, new_host.as_deref(), &self.renewing.clients_pem, now);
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

/// The host at which clients are told to reach a node, if its certificate `shown` lacks it. A storage node serves no
/// client, and is trusted less, so it cannot choose a name.
pub(crate) fn uncertified_host(row: &NodeRow, shown: &str) -> Option<String> {
    if !row.kind.serves_catalogue() {
        return None;
    }
    let certified = pki::hosts_of_certificate(shown.as_bytes()).ok()?;
    Hosts::new(&row.client_address, &row.labels).address_host_missing_from(&certified).map(str::to_owned)
}

/// The name that a node's next certificate gains. It comes from the rows, where the move is on record, and not from the
/// request. With another node's name it could pose as that node.
fn host_to_add(rows: &dyn Rows, node: NodeId, shown: &str) -> Result<Option<String>, Refusal> {
    let row = read::node(rows, node).map_err(internal_refusal)?;
    let Some(host) = row.and_then(|row| uncertified_host(&row, shown)) else { return Ok(None) };
    match refusal_if_host_name_taken(rows, node, &Hosts(vec![host.clone()])).map_err(internal_refusal)? {
        Some(refusal) => Err(Refusal { remedy: msg!("hint-move-to-own-address"), ..refusal }),
        None => Ok(Some(host)),
    }
}
