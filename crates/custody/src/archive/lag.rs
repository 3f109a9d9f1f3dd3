//! Decisions that a fire must not undo. They go off-site at once, and are counted until they are there.

use minicbor::{Decode, Encode};
use strongroom_profile::act::Act;
use strongroom_types::{
    RecordSeq, UnixMillis,
    rows::{RowError, Rows},
};

use super::ArchiveRegister;
use crate::base::record::Record;

const URGENT: [Act; 18] = [
    Act::HoldPlace,
    Act::CaseBind,
    Act::CaseReopen,
    Act::ItemExtend,
    Act::ItemTrigger,
    Act::ActivityTrigger,
    Act::ItemRestrict,
    Act::ItemClassify,
    Act::ItemQuarantine,
    Act::ItemWithdraw,
    Act::DisposalExecute,
    Act::SecretExecute,
    Act::PrincipalRevoke,
    Act::PasskeyRevoke,
    Act::SsoRemove,
    Act::SsoUnlink,
    Act::MandateRevoke,
    Act::ArchiveDiscard,
];
/// Entries that are told apart. The newest takes all further decisions.
const UNSENT_MAX: usize = 32;

/// Decisions up to a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct UnarchivedDecisions {
    #[n(0)]
    pub last: RecordSeq,
    #[n(1)]
    pub since: UnixMillis,
    #[n(2)]
    pub count: u64,
}

/// Done after a command. `seq` is the first of its records.
pub(crate) fn count_unarchived_urgent_decision(
    rows: &mut dyn Rows,
    seq: RecordSeq,
    records: &[Record],
) -> Result<(), RowError> {
    let Some(urgent) = records.iter().find(|record| record.refused.is_none() && URGENT.contains(&record.act)) else {
        return Ok(());
    };
    let mut register = ArchiveRegister::read(rows)?;
    for archive in &mut register.archives {
        match archive.unsent.get_mut(UNSENT_MAX - 1) {
            Some(newest) => (newest.last, newest.count) = (seq, newest.count + 1),
            None => archive.unsent.push(UnarchivedDecisions { last: seq, since: urgent.wall, count: 1 }),
        }
    }
    if !register.archives.is_empty() {
        register.write(rows);
    }
    Ok(())
}
