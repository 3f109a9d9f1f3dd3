//! The digests of a ledger that began in data version 1. They leave out three indexes, which count from the record of the
//! migration on.
//!
//! The first records do not say which version wrote them. So from the first row of these indexes on, a second sum goes without
//! them, until a digest shows which of the two was meant.

use strongroom_profile::act::Act;
use strongroom_types::{NodeId, RecordSeq, UnixMillis, rows::TableId};

use crate::{
    audit::{
        digest::RowHashSum,
        retained::{ACTIVITIES_BY_ITEM, ACTIVITIES_BY_PAPER, ITEMS_BY_PAPER},
    },
    base::record::{Fact, Record, RecordedActor},
};

const MIGRATED: &str = "data version 1 to 3";

/// The rules version of the records so far, as far as it is known.
#[derive(Clone, Debug, Default)]
pub(super) enum Version {
    /// Nothing, and the sum is the same in both.
    #[default]
    Either,
    /// Nothing; this would be the sum of version 1.
    Undecided(RowHashSum),
    /// The digest in this record was that of version 1.
    First(RowHashSum, RecordSeq),
    /// Every index counts.
    Later,
}

impl Version {
    /// Follows the change of a row, before `whole` does.
    pub(super) fn apply_row_change(
        &mut self,
        whole: &RowHashSum,
        table: TableId,
        change: impl FnOnce(&mut RowHashSum),
    ) {
        match self {
            Self::Either if is_table_omitted(table) => *self = Self::Undecided(whole.clone()),
            Self::Undecided(sum) | Self::First(sum, _) if !is_table_omitted(table) => change(sum),
            Self::Either | Self::Undecided(_) | Self::First(..) | Self::Later => {}
        }
    }

    /// Follows a record that was not refused.
    pub(super) fn apply_record(&mut self, seq: RecordSeq, record: &Record) {
        if record.act == Act::NodeChange && record.fact_as_text(Fact::State) == Some(MIGRATED) {
            *self = Self::Later;
        } else if let (Act::LedgerDigest, Self::Undecided(sum)) = (record.act, &*self) {
            let is_first = record.fact_as_bytes(Fact::Digest) == Some(&sum.hash.digest());
            *self = if is_first { Self::First(sum.clone(), seq) } else { Self::Later };
        }
    }

    /// The sum that digests are of, where that is not the whole one, and the first record that had it.
    pub(super) const fn version_1_sum_and_seq(&self) -> Option<(&RowHashSum, RecordSeq)> {
        match self {
            Self::First(sum, since) => Some((sum, *since)),
            Self::Either | Self::Undecided(_) | Self::Later => None,
        }
    }
}

/// The record of a migration of the state after the entry `log_index`, which `leader` wrote.
#[must_use]
pub fn build_migration_record(leader: NodeId, wall: UnixMillis, log_index: u64) -> Record {
    let stamp = RecordedActor { principal: None, key: None, node: Some(leader) };
    let facts = facts!(State = MIGRATED, LogIndex = log_index);
    Record { wall, stamp, act: Act::NodeChange, refused: None, rule: String::new(), items: Vec::new(), facts }
}

/// Whether records of version 1 give rows of this table, which that version did not keep.
pub(crate) fn is_table_omitted(table: TableId) -> bool {
    [ACTIVITIES_BY_ITEM.id, ITEMS_BY_PAPER.id, ACTIVITIES_BY_PAPER.id].contains(&table)
}

#[cfg(test)]
mod tests {
    use strongroom_types::{
        ActivityId, ItemId,
        rows::{Key as _, encode},
    };

    use super::*;
    use crate::audit::replay::Replay;

    const NOW: UnixMillis = UnixMillis(0);

    fn record_with_facts<const N: usize>(act: Act, items: Vec<ItemId>, facts: [(Fact, crate::Value); N]) -> Record {
        Record { act, items, facts: facts.into(), ..build_migration_record(NodeId(1), NOW, 0) }
    }

    /// Whether every digest agrees, and the first that needs a migration and has none.
    fn replay_and_check_digests(records: &[&Record]) -> (bool, Option<u64>) {
        let mut replay = Replay::default();
        let follow =
            |(seq, record): (u64, &&Record)| replay.apply_record(RecordSeq(seq), NOW, record).expect("follows");
        let compared: Vec<_> = (0..).zip(records).filter_map(follow).collect();
        (compared.iter().all(|digest| digest.digests_match()), replay.first_unmigrated_digest().map(|seq| seq.0))
    }

    #[test]
    fn a_digest_may_leave_attached_items_out_only_before_a_migration() {
        let item = ItemId::new([1; 16]);
        let activity = "A1".parse::<ActivityId>().expect("a name");
        let attach = record_with_facts(
            Act::ActivityAttach,
            vec![item],
            [(Fact::State, "attached".into()), (Fact::Activity, "A1".into())],
        );
        let digest = |sum: &RowHashSum| {
            let facts = [(Fact::Digest, sum.hash.digest().as_slice().into()), (Fact::Count, sum.rows.into())];
            record_with_facts(Act::LedgerDigest, Vec::new(), facts)
        };
        let mut sum = RowHashSum::default();
        let without = digest(&sum);
        sum.apply_row_change(ACTIVITIES_BY_ITEM.id, &(item, &activity).to_bytes(), None, Some(&encode(&activity)));
        let with = digest(&sum);
        let migration = build_migration_record(NodeId(1), NOW, 7);

        assert_eq!(replay_and_check_digests(&[&attach, &without, &without, &migration, &with]), (true, None));
        assert_eq!(replay_and_check_digests(&[&attach, &with]), (true, None));
        assert_eq!(replay_and_check_digests(&[&attach, &without]), (true, Some(1)));
        assert_eq!(replay_and_check_digests(&[&attach, &migration, &without]), (false, None));
        assert_eq!(replay_and_check_digests(&[&attach, &with, &without, &migration]), (false, None));
        assert_eq!(replay_and_check_digests(&[&attach, &without, &with]), (false, Some(1)));
    }
}
