//! Names the caller's address in the records of logins, views, copies and refusals.

use strongroom_custody::{Fact, Record};
use strongroom_profile::act::Act;

use super::CommandEnvelope;

/// No rule keeps a digest of these records, so a fact can be added after the rules have made them.
const NAMED: [Act; 5] = [Act::LoginOpen, Act::LoginSso, Act::ViewBegin, Act::SessionRead, Act::CopyOutBegin];
/// The longest IPv6 address.
const ADDRESS_BYTES_MAX: usize = 45;

pub(super) fn add_caller_address(envelope: &CommandEnvelope, records: &mut [Record]) {
    let source = envelope.idempotency.as_ref().and_then(|call| call.source.as_ref());
    let Some(source) = source.filter(|source| source.len() <= ADDRESS_BYTES_MAX) else { return };
    for record in records.iter_mut().filter(|record| record.refused.is_some() || NAMED.contains(&record.act)) {
        record.facts.entry(Fact::Source).or_insert_with(|| source.into());
    }
}
