//! A registered node's updates about itself: its current addresses, labels and new disks
//! (`docs/dev/design/consensus.md`).
//!
//! The node signs them with its registered clock key, and every replica verifies the signature. So the leader, or a
//! relaying node, can withhold an update but cannot change it. Each update has a sequence number (`turn`), and is
//! refused unless that is higher than the node's last.

use minicbor::bytes::ByteVec;
use strongroom_custody::disposal::erasure::{self, ErasureSite};
use strongroom_ledger::VerifierKey;
use strongroom_topology::{self as topology, DiskRow, DiskState, NodeKind, NodeRow, NodeUpdate, Registration};
use strongroom_types::{
    ClusterId, NodeId, Reason, Refusal, Rule, msg,
    rows::{RowError, Rows, Table, encode},
};

use crate::rules;

/// The sequence number of each node's newest update.
pub(crate) const TURNS: Table<NodeId, u64> = Table::new(174, "registration_turns");
/// Prefix of the signed bytes, for domain separation.
const DOMAIN: &[u8] = b"strongroom registration v1\n";

/// A node's update about itself.
#[derive(minicbor::Encode, minicbor::Decode)]
struct Word {
    #[n(0)]
    cluster: ClusterId,
    /// The sequence number, which grows with each update.
    #[n(1)]
    turn: u64,
    #[n(2)]
    registration: Registration,
    /// The rules version of the node's program: [`crate::rules`].
    #[n(3)]
    rules: u32,
}

/// An update with its signature, as it goes over the wire and into the log.
#[derive(minicbor::Encode, minicbor::Decode)]
struct SignedWord {
    /// [`Word`] in stored form.
    #[n(0)]
    word: ByteVec,
    /// By the node's clock key, over [`DOMAIN`] and those bytes.
    #[n(1)]
    signature: ByteVec,
}

/// Encodes and signs an update: the node's current registration and the rules version of its program.
#[must_use]
pub fn sign_update(
    cluster: ClusterId,
    turn: u64,
    registration: &Registration,
    rules: u32,
    sign: impl FnOnce(&[u8]) -> Vec<u8>,
) -> Vec<u8> {
    let word = encode(&Word { cluster, turn, registration: registration.clone(), rules });
    let signature = sign(&bytes_to_sign(&word)).into();
    encode(&SignedWord { word: word.into(), signature })
}

/// The sequence number of a node's newest update; 0 before the first.
pub fn last_update_number(rows: &(impl Rows + ?Sized), node: NodeId) -> Result<u64, RowError> {
    Ok(TURNS.read(rows, &node)?.unwrap_or(0))
}

/// The rules version that an update names. The signature is not checked.
#[must_use]
pub fn claimed_rules_version(signed: &[u8]) -> Option<u32> {
    let signed: SignedWord = minicbor::decode(signed).ok()?;
    Some(minicbor::decode::<Word>(&signed.word).ok()?.rules)
}

/// The kind that a node gets by reporting what it is now; none if its kind stays. A node stays `Shedding` while a
/// disposal awaits its attestation, because nobody asks a storage node for one.
pub fn changed_node_kind_after_report(
    rows: &dyn Rows,
    node: &NodeRow,
    reported: NodeKind,
) -> Result<Option<NodeKind>, RowError> {
    let kind = node.kind.kind_after_report(reported);
    let stays = kind == node.kind
        || !kind.may_hold_item_keys()
            && !erasure::pending_orders_of_site(rows, ErasureSite::Replica(node.id), 1)?.is_empty();
    Ok((!stays).then_some(kind))
}

/// A verified update.
pub(crate) struct Said {
    pub(crate) turn: u64,
    pub(crate) update: NodeUpdate,
    /// The node's kind after this update, if it changes.
    pub(crate) kind: Option<NodeKind>,
}

/// Decodes and verifies a signed update.
pub(crate) fn verify_update(rows: &dyn Rows, signed: &[u8]) -> Result<Result<Said, Refusal>, RowError> {
    let decoded =
        minicbor::decode::<SignedWord>(signed).and_then(|signed| Ok((minicbor::decode::<Word>(&signed.word)?, signed)));
    let (Word { cluster, turn: said, registration, rules }, signed) = match decoded {
        Ok(decoded) => decoded,
        Err(error) => return Ok(Err(Refusal::invalid(msg!("node-registration-malformed", error)))),
    };
    let id = registration.id;
    let Some(row) = topology::read::node(rows, id)? else {
        return Ok(Err(Refusal::not_found(msg!("the-node", node = id))));
    };
    let is_of = strongroom_custody::base::cluster::CLUSTER.read(rows, &())?.is_some_and(|row| row.cluster == cluster);
    let key = row.clock_vkey.parse::<VerifierKey>();
    if !is_of || !key.is_ok_and(|key| key.verifies_statement(&bytes_to_sign(&signed.word), &signed.signature)) {
        let what = msg!("node-update-signature-invalid", node = id);
        return Ok(Err(Refusal::new(Reason::RoleNotAllowed, Rule::C3, what, msg!("hint-start-node-to-register"))));
    }
    let newest = last_update_number(rows, id)?;
    if said <= newest {
        let what = msg!("node-update-outdated", node = id);
        return Ok(Err(Refusal::new(Reason::WrongState, Rule::C3, what, msg!("hint-restart-node-to-register"))));
    }
    if let Err(refusal) = rules::check_program_has_version(rules::CURRENT, rules) {
        return Ok(Err(refusal));
    }
    let kind = changed_node_kind_after_report(rows, &row, registration.kind)?;
    let mut disks = row.disks;
    for disk in registration.disks {
        // A removed disk may still be in the node's configuration.
        if disks.iter().all(|known| known.id != disk) && !topology::read::is_removed_disk(rows, id, disk)? {
            disks.push(DiskRow { id: disk, state: DiskState::InService });
        }
    }
    let client_address = registration.client_address;
    let peer_address = registration.peer_address;
    let update = NodeUpdate { node: id, client_address, peer_address, labels: registration.labels, disks };
    Ok(Ok(Said { turn: said, update, kind }))
}

fn bytes_to_sign(word: &[u8]) -> Vec<u8> {
    [DOMAIN, word].concat()
}
