//! Remarks on times that cannot all be true. They fail no verification: bytes and order are proved without any clock.

use strongroom_ledger::CosignedBy;
use strongroom_types::{ClusterId, Message, RecordSeq, UnixMillis, msg};

use crate::paths::{CheckedPath, VerifiedThing};

/// Voters cosign within seconds of each other.
const APART_MS_MAX: i64 = 60 * 1000;
/// A machine without a time service may be so far out.
const FUTURE_MS_MAX: i64 = 3600 * 1000;

/// For each of `all`, what contradicts its times: itself, another receipt among them, or this machine's clock.
#[must_use]
pub fn time_remarks_per_path(all: &[CheckedPath], now: UnixMillis) -> Vec<Vec<Message>> {
    let found = || all.iter().map(|checked| checked.outcome.as_ref().ok());
    let mut remarks: Vec<_> =
        found().map(|found| found.map(|found| time_remarks_for_thing(found, now)).unwrap_or_default()).collect();
    let seals = found().enumerate().filter_map(|(index, found)| {
        let Some(VerifiedThing::Receipt(verdict)) = found else { return None };
        Some((verdict.facts.cluster, verdict.seq, verdict.facts.sealed_at, index))
    });
    for (index, remark) in find_out_of_order_seals(seals.collect()) {
        remarks[index].push(remark);
    }
    remarks
}

/// Seals that are dated after a later seal of their ledger.
fn find_out_of_order_seals(mut seals: Vec<(ClusterId, RecordSeq, UnixMillis, usize)>) -> Vec<(usize, Message)> {
    seals.sort_unstable();
    let mut remarks = Vec::new();
    for ledger in seals.chunk_by(|one, next| one.0 == next.0) {
        let mut earliest = None::<(UnixMillis, RecordSeq)>;
        for &(_, seq, sealed_at, index) in ledger.iter().rev() {
            if let Some((time, later)) = earliest.filter(|(time, _)| sealed_at.ms_since(*time) > APART_MS_MAX) {
                remarks.push((index, msg!("verify-seals-out-of-order", sealed_at, record = later.0, time)));
            }
            earliest = earliest.into_iter().chain([(sealed_at, seq)]).min();
        }
    }
    remarks
}

fn time_remarks_for_thing(found: &VerifiedThing, now: UnixMillis) -> Vec<Message> {
    let seals = match found {
        VerifiedThing::Receipt(verdict) => vec![&verdict.facts],
        VerifiedThing::Package(report) => report.items.iter().map(|(_, facts)| facts).collect(),
        VerifiedThing::Certificate(_)
        | VerifiedThing::Removal(_)
        | VerifiedThing::Draw(_)
        | VerifiedThing::Unconcluded(_)
        | VerifiedThing::Sums(_)
        | VerifiedThing::Inclusion(..) => Vec::new(),
    };
    // A trial cluster's records can be set ahead on purpose.
    let sealed_at = seals.iter().filter(|facts| !facts.trial).map(|facts| facts.sealed_at).max();
    let checkpoints = found.checkpoints();
    let cosigned = checkpoints.iter().flat_map(|checkpoint| checkpoint.cosigned_by()).map(|by| by.time);
    let future = cosigned.chain(sealed_at).max().filter(|time| time.ms_since(now) > FUTURE_MS_MAX);
    let told =
        checkpoints.iter().flat_map(|checkpoint| find_cosignature_time_conflicts(checkpoint.cosigned_by(), sealed_at));
    told.chain(future.map(|time| msg!("verify-dated-in-future", time, now))).collect()
}

fn find_cosignature_time_conflicts(cosigners: &[CosignedBy], sealed_at: Option<UnixMillis>) -> Vec<Message> {
    let mut remarks = Vec::new();
    // A witness may sign much later.
    let voters = || cosigners.iter().filter(|by| by.is_voter).map(|by| by.time);
    if let (Some(first), Some(last)) = (voters().min(), voters().max())
        && last.ms_since(first) > APART_MS_MAX
    {
        remarks.push(msg!("verify-cosigners-apart", first, last));
    }
    if let (Some(sealed_at), Some(first)) = (sealed_at, cosigners.iter().min_by_key(|by| by.time))
        && sealed_at.ms_since(first.time) > APART_MS_MAX
    {
        remarks.push(msg!("verify-cosigned-before-seal", sealed_at, signer = first.name.as_str(), time = first.time));
    }
    remarks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seal_that_is_dated_after_a_later_one_of_its_ledger_is_remarked_on() {
        let seals = [(1, 7, 9000), (1, 9, 1000), (1, 8, 1030), (2, 1, 9000), (1, 3, 900)].into_iter().enumerate();
        let seals = seals.map(|(index, (cluster, seq, seconds))| {
            (ClusterId::new([cluster; 16]), RecordSeq(seq), UnixMillis(seconds * 1000), index)
        });
        assert_eq!(find_out_of_order_seals(seals.collect()).iter().map(|(index, _)| *index).collect::<Vec<_>>(), [0]);
    }

    #[test]
    fn only_times_that_cannot_all_be_true_are_remarked_on() {
        let apart = "verify-cosigners-apart";
        let before = "verify-cosigned-before-seal";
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
            let found = find_cosignature_time_conflicts(
                &[(one, true), (other, true), (witness, false)].map(by),
                Some(UnixMillis(sealed * 1000)),
            );
            assert_eq!(found.iter().filter_map(Message::id).collect::<Vec<_>>(), expected);
        }
    }
}
