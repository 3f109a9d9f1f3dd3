//! Remarks on times that cannot all be true. They fail no verification: bytes and order are proved without any clock.

use strongroom_ledger::CosignedBy;
use strongroom_types::{Message, UnixMillis, msg};

use crate::paths::Found;

/// Voters cosign within seconds of each other.
const APART_MS_MAX: i64 = 60 * 1000;

/// What contradicts itself in the times of something that was found good.
#[must_use]
pub fn remarks(found: &Found) -> Vec<Message> {
    let seals = match found {
        Found::Receipt(verdict) => vec![&verdict.facts],
        Found::Package(report) => report.items.iter().map(|(_, facts)| facts).collect(),
        Found::Certificate(_) | Found::Removal(_) | Found::Sums(_) | Found::Inclusion(..) => Vec::new(),
    };
    // A trial cluster's records can be set ahead on purpose.
    let sealed_at = seals.iter().filter(|facts| !facts.trial).map(|facts| facts.sealed_at).max();
    found.checkpoints().iter().flat_map(|checkpoint| contradictions(checkpoint.cosigned_by(), sealed_at)).collect()
}

fn contradictions(cosigners: &[CosignedBy], sealed_at: Option<UnixMillis>) -> Vec<Message> {
    let mut remarks = Vec::new();
    // A witness may sign much later.
    let voters = || cosigners.iter().filter(|by| by.is_voter).map(|by| by.time);
    if let (Some(first), Some(last)) = (voters().min(), voters().max())
        && last.since_ms(first) > APART_MS_MAX
    {
        remarks.push(msg!("verify-cosigners-apart", first, last));
    }
    if let (Some(sealed_at), Some(first)) = (sealed_at, cosigners.iter().min_by_key(|by| by.time))
        && sealed_at.since_ms(first.time) > APART_MS_MAX
    {
        remarks.push(msg!("verify-cosigned-before-seal", sealed_at, signer = first.name.as_str(), time = first.time));
    }
    remarks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_times_that_cannot_all_be_true_are_remarked_on() {
        let (apart, before) = ("verify-cosigners-apart", "verify-cosigned-before-seal");
        for (sealed, [one, other, witness], expected) in [
            (1000, [999, 1003, 90_000], &[][..]),
            (1000, [50_000, 50_001, 90_000], &[]),
            (1596, [1000, 31_537_000, 90_000], &[apart, before]),
            (1000, [1000, 1000, 100], &[before]),
        ] {
            let by = |(seconds, is_voter): (i64, bool)| CosignedBy {
                name: "n".parse().expect("a name"),
                time: UnixMillis(seconds * 1000),
                is_voter,
            };
            let found = contradictions(
                &[(one, true), (other, true), (witness, false)].map(by),
                Some(UnixMillis(sealed * 1000)),
            );
            assert_eq!(found.iter().filter_map(Message::id).collect::<Vec<_>>(), expected);
        }
    }
}
