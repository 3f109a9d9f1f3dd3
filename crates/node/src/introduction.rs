//! A voter proves its vote to a node that is new, or that was unreachable when the voter was given the vote. That node
//! trusts the voters of the genesis file and follows the chain of proofs from there, so it need not trust the voter's
//! claim. Without this, the two could form a quorum and still refuse each other.

use strongroom_custody::organisation::restore;
use strongroom_engine::succession::{self, VoterSuccession};
use strongroom_ledger::{Policy, VerifierKey};
use strongroom_machine::{Genesis, error::internal_refusal};
use strongroom_proto::{
    convert,
    peer::{IntroduceRequest, ProvedVoterChange},
};
use strongroom_topology::{NodeRow, read};
use strongroom_types::{KeyHash, Message, NodeId, Reason, Refusal, Rule, msg, rows::encode};

use crate::{directory::Introduced, node::Node, roster::Roster};

/// Domain separator for the cosigner key's signature, so that it is valid for nothing else.
const DOMAIN: &[u8] = b"strongroom introduction v1\n";

/// This node's introduction; `None` unless it is a voter and the voters have changed since genesis.
pub(crate) fn build_own_introduction(node: &Node) -> Result<Option<IntroduceRequest>, Refusal> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    let row = read::node(&*rows, node.id).map_err(internal_refusal)?;
    let Some(row) = row.filter(|row| row.voter) else { return Ok(None) };
    let node_row_cbor = encode(&row);
    let Some(signature) = node.catalog.sign_as_cosigner(&bytes_to_sign(&node.genesis, &node_row_cbor)) else {
        return Ok(None);
    };
    let changes = succession::policy_changes(&*rows)?;
    if changes.is_empty() {
        return Ok(None);
    }
    let changes = changes.into_iter().map(|change| ProvedVoterChange {
        record: change.record.into(),
        salt: change.salt.to_vec().into(),
        leaf: change.leaf.into(),
        tlog_proof: change.proof,
        next_policy: change.next,
    });
    Ok(Some(IntroduceRequest {
        changes: changes.collect(),
        node_row_cbor: node_row_cbor.into(),
        signature: signature.to_vec().into(),
    }))
}

/// Verifies the introduction of a voter that calls with the certificate of `key`.
pub(crate) fn verify(
    genesis: &Genesis,
    roster: &Roster,
    key: &KeyHash,
    request: IntroduceRequest,
) -> Result<Introduced, Refusal> {
    let refused = |why: String| {
        Refusal::new(
            Reason::RoleNotAllowed,
            Rule::C3,
            msg!("voter-introduction-unproven", reason = why),
            Message::none(),
        )
    };
    let known = roster.changes;
    let changes = request.changes.len();
    if changes < known {
        return Err(refused("there are newer ones".to_owned()));
    }
    let row: NodeRow = minicbor::decode(&request.node_row_cbor).map_err(|error| refused(error.to_string()))?;
    let shown = request.changes.into_iter().map(|change| {
        let salt = convert::parse_fixed_bytes("salt", &change.salt)?;
        let record = change.record.to_vec();
        let leaf = change.leaf.to_vec();
        Ok(VoterSuccession { record, salt, leaf, proof: change.tlog_proof, next: change.next_policy })
    });
    let shown = shown.collect::<Result<Vec<VoterSuccession>, Refusal>>()?;
    let orders = shown.iter().map(|step| restore::read_restore_order(&step.record));
    let orders = orders.collect::<Result<Vec<_>, _>>().map_err(|why| refused(why.render_english()))?;
    let restored = orders.into_iter().flatten().map(|order| order.plan).collect();
    let first = Policy::parse_canonical(&genesis.create.cluster.policy).map_err(internal_refusal)?;
    let policy = succession::verify_to_latest_policy(first, shown).map_err(|error| refused(error.to_string()))?;
    let signed = bytes_to_sign(genesis, &request.node_row_cbor);
    // A voter's key is named after its node, so a voter cannot use its own key to pose as another node.
    let is_own = |cosigner: &VerifierKey| policy.origin().for_voter(row.id).is_ok_and(|name| name == *cosigner.name());
    let is_voter = |cosigner: VerifierKey| {
        is_own(&cosigner)
            && policy.voters().contains(&cosigner)
            && cosigner.verifies_statement(&signed, &request.signature)
    };
    if row.peer_key != *key || !row.cosigner_vkey.parse().is_ok_and(is_voter) {
        return Err(refused(format!("the last policy does not name {}, or this is not its certificate", row.id)));
    }
    if !row.voter || !has_no_identity_conflict(genesis, roster, &row) {
        return Err(refused(format!("{} is another node, or says itself that it does not vote", row.id)));
    }
    Ok(Introduced { row, changes, restored })
}

/// Whether no other known node has `row`'s id or one of its keys. A node's id and keys never change.
fn has_no_identity_conflict(genesis: &Genesis, roster: &Roster, row: &NodeRow) -> bool {
    let known = roster.nodes.iter().map(|node| (node.id, node.peer_key, node.cosigner_vkey.clone()));
    let first = genesis.nodes.iter().map(|node| (node.id, node.peer_key, node.cosigner_vkey.clone()));
    let shown = (row.id, row.peer_key, row.cosigner_vkey.clone());
    let alike = |node: &(NodeId, KeyHash, String)| node.0 == shown.0 || node.1 == shown.1 || node.2 == shown.2;
    let mut alike = known.chain(first).filter(alike).peekable();
    alike.peek().is_none() || alike.any(|node| node == shown)
}

fn bytes_to_sign(genesis: &Genesis, row: &[u8]) -> Vec<u8> {
    [DOMAIN, &genesis.digest(), row].concat()
}

#[cfg(test)]
mod tests {
    use strongroom_ledger::{CosignerKey, KeyName, LogKey, WitnessQuorum};
    use strongroom_types::ClusterId;

    use super::*;
    use crate::{
        directory::row_from_registration,
        jobs::testing::{sample_genesis, sample_registration},
    };

    const NEW: u8 = 4;

    /// A genesis of three nodes, and the key of a fourth that its policy names as well.
    fn genesis_and_later_voter_key() -> (Genesis, CosignerKey) {
        let origin = KeyName::for_cluster("test.local", ClusterId::new([1; 16])).expect("a name");
        let name = origin.for_voter(NodeId(NEW.into())).expect("a name");
        let cosigner = CosignerKey::from_seed(name, [NEW; 32].into()).expect("a key");
        let log = LogKey::from_seed(origin, [50; 32].into()).expect("a key").verifier().clone();
        let policy = Policy::new(log, vec![cosigner.verifier().clone()], Vec::new(), WitnessQuorum::Optional);
        let mut genesis = sample_genesis(3);
        genesis.create.cluster.policy = policy.expect("a policy").to_string();
        (genesis, cosigner)
    }

    #[test]
    fn a_voter_shows_itself_and_no_other_node() {
        let (genesis, cosigner) = genesis_and_later_voter_key();
        let vkey = cosigner.verifier().to_string();
        let own = NodeRow { cosigner_vkey: vkey, ..row_from_registration(&sample_registration(NEW), true) };
        let shown = |row: &NodeRow, key: &KeyHash| {
            let node_row_cbor = encode(row);
            let signature = cosigner.sign_statement(&bytes_to_sign(&genesis, &node_row_cbor)).to_vec();
            let changes = Vec::new();
            let request =
                IntroduceRequest { changes, node_row_cbor: node_row_cbor.into(), signature: signature.into() };
            verify(&genesis, &Roster::default(), key, request)
        };
        let known = row_from_registration(&sample_registration(2), true);
        assert_eq!(shown(&own, &own.peer_key), Ok(Introduced { row: own.clone(), changes: 0, restored: Vec::new() }));
        for (what, row, key) in [
            ("by another's certificate", own.clone(), known.peer_key),
            ("as a node that is known", NodeRow { id: known.id, ..own.clone() }, own.peer_key),
            ("as one that is not known yet", NodeRow { id: NodeId(9), ..own.clone() }, own.peer_key),
            (
                "with the certificate of a node that is known",
                NodeRow { peer_key: known.peer_key, ..own.clone() },
                known.peer_key,
            ),
            (
                "with the key of a node that is known",
                NodeRow { cosigner_vkey: known.cosigner_vkey, ..own.clone() },
                own.peer_key,
            ),
            ("as one without a vote", NodeRow { voter: false, ..own.clone() }, own.peer_key),
        ] {
            assert_eq!(shown(&row, &key).expect_err(what).reason, Reason::RoleNotAllowed, "{what}");
        }
    }

    #[test]
    fn the_signed_bytes_are_fixed() {
        let genesis = sample_genesis(3);
        let expected = [b"strongroom introduction v1\n".as_slice(), &genesis.digest(), b"row"].concat();
        assert_eq!(bytes_to_sign(&genesis, b"row"), expected);
    }
}
