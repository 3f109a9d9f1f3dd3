//! Keys and their rotations, as operators see them: names and fingerprints, never a secret.

use strongroom_custody::organisation::{
    certificates::PEER_AUTHORITIES,
    rotation::{self, ClusterKeyRotationRow, NewKeys, ROTATIONS},
};
use strongroom_proto::{cluster::*, convert::parse_fixed_bytes};
use strongroom_topology::{NodeState, read};

use super::prelude::*;

const SHOWN_MAX: usize = 100;

pub(super) fn parse_proposal_command(asked: ProposeKeysRequest) -> Result<ProposeKeys, Refusal> {
    let keys = NewKeys {
        kek: parse_fixed_bytes("key_id", &asked.key_id)?,
        log: parse_fixed_bytes("log_key", &asked.log_key)?,
    };
    Ok(ProposeKeys { keys, reason: asked.reason })
}

pub(super) fn show_keys(look: &ReadContext<'_>) -> Result<ShowKeysResponse, Stop> {
    let in_force = rotation::keys_in_force(look.rows)?;
    Ok(ShowKeysResponse {
        key: in_force.map_or_else(|| text_or_empty(look.node.genesis.first_kek_id()), |keys| hex::encode(keys.kek)),
        rotations: ROTATIONS
            .scan(look.rows, &(), None, SHOWN_MAX)?
            .into_iter()
            .map(|(_, row)| rotation_to_wire(row))
            .collect(),
        peer_authorities: peer_authorities_by_node(look)?,
    })
}

fn rotation_to_wire(row: ClusterKeyRotationRow) -> KeyRotation {
    KeyRotation {
        record_seq: row.seq.0,
        key: hex::encode(row.keys.kek),
        fingerprint: row.keys.fingerprint(),
        state: row.state.name().to_owned(),
        reason: row.reason,
        proposed_by: row.proposed_by.to_string(),
        approved_by: text_or_empty(row.approved_by),
        wrapped_anew: row.wrapped_count,
        damaged_keys: row.damaged_count,
    }
}

fn peer_authorities_by_node(look: &ReadContext<'_>) -> Result<Vec<PeerAuthorities>, Stop> {
    let mut all = Vec::new();
    for node in read::nodes(look.rows)?.iter().filter(|node| node.state != NodeState::Removed) {
        let said = PEER_AUTHORITIES.read(look.rows, &node.id)?;
        all.push(PeerAuthorities {
            node: node.id.to_string(),
            trusts: said.iter().flat_map(|said| &said.trusted).map(|key| key.short()).collect(),
            issuer: text_or_empty(said.and_then(|said| said.issuer).map(|key| key.short())),
        });
    }
    Ok(if all.iter().all(|node| node.trusts.is_empty()) { Vec::new() } else { all })
}
