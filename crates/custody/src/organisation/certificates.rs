//! Voters renew the certificates that nodes show clients, each time with a record (rule C3). `strongroom_machine` refuses
//! it for a node that is not registered, or was removed.

use strongroom_profile::act::Act;
use strongroom_types::{KeyHash, NodeId, RecordSeq, Refusal, Rule, UnixMillis, msg, rows::Table};

use crate::{
    base::{record::Fact, step::Stop},
    registers::decision::Decision,
};

/// The authorities that each node reported last. authorities. It decides nothing: operators see by it how far a
/// replacement is.
pub const PEER_AUTHORITIES: Table<NodeId, NoteAuthorities> = Table::new(222, "peer_authorities");
/// Authorities that a node names at most.
pub const AUTHORITIES_MAX: usize = 8;

/// A node says which authorities of nodes it goes by, each by its key.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NoteAuthorities {
    /// Those whose certificates it takes.
    #[n(0)]
    pub trusted: Vec<KeyHash>,
    /// Which of them issued its own.
    #[n(1)]
    pub issuer: Option<KeyHash>,
}

/// A voter renews the certificate that a node shows clients.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NoteCertificate {
    #[n(0)]
    pub node: NodeId,
    /// The key that it is for.
    #[n(1)]
    pub key: KeyHash,
    #[n(2)]
    pub until: UnixMillis,
}

pub(crate) fn record_node_certificate_renewal(
    decision: &mut Decision<'_>,
    command: &NoteCertificate,
) -> Result<RecordSeq, Stop> {
    decision.require_calling_node()?;
    let facts = facts!(Node = command.node.to_string(), Key = command.key.as_bytes().as_slice(), To = command.until);
    Ok(decision.append_record(Act::CertificateRenew, Rule::C3, Vec::new(), facts))
}

pub(crate) fn record_trusted_authorities(
    decision: &mut Decision<'_>,
    command: &NoteAuthorities,
) -> Result<RecordSeq, Stop> {
    let node = decision.require_calling_node()?;
    if command.trusted.len() > AUTHORITIES_MAX {
        return Err(Refusal::invalid(msg!("node-too-many-authorities", max = AUTHORITIES_MAX)).into());
    }
    PEER_AUTHORITIES.write(decision.rows, &node, command);
    let trusted = command.trusted.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
    let mut facts = facts!(Node = node.to_string(), After = trusted);
    facts.extend(command.issuer.map(|issuer| (Fact::Key, issuer.as_bytes().as_slice().into())));
    Ok(decision.append_record(Act::AuthorityChange, Rule::C3, Vec::new(), facts))
}
