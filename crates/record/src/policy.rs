//! Reads from a record which voters are to be trusted after it.

use strongroom_profile::act::Act;
use strongroom_types::{Message, msg};

use crate::{Fact, PartlyKnownRecord};

/// The fingerprint of the next policy, from the record that approved a replacement, changed the log's key or the witnesses, or began the cluster anew.
pub fn require_next_policy_fingerprint(record: &[u8]) -> Result<[u8; 32], Message> {
    let record = PartlyKnownRecord::from_bytes(record)
        .and_then(PartlyKnownRecord::into_known)
        .map_err(Message::english_prose)?;
    if !matches!(record.act, Act::VoterApprove | Act::KeysChange | Act::WitnessSet | Act::ClusterRestore)
        || record.refused.is_some()
    {
        return Err(msg!("record-not-voter-replacement"));
    }
    let digest = record.fact_as_bytes(Fact::Policy).and_then(|bytes| bytes.try_into().ok());
    digest.ok_or_else(|| msg!("record-names-no-policy"))
}
