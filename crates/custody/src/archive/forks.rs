//! Histories in an archive that this cluster does not descend from: what a restore left behind, or another restored cluster.
//!
//! They may hold the only keys of footage, and the keys of what is disposed of. So while an archive has one, nothing in it is
//! deleted and no certificate calls it clean. Only legal and the head can give one up.

use std::collections::BTreeMap;

use minicbor::{Decode, Encode};
use strongroom_profile::act::Act;
use strongroom_types::{
    Message, RecordSeq, Refusal, Rule, UnixMillis, msg,
    rows::{RowError, Rows},
};

use super::{ArchiveRegister, ArchiveRow};
use crate::{
    base::{
        check::check_reason,
        step::{RoleStepRow, Stop},
    },
    registers::{decision::Decision, two_person},
};

/// Histories of one archive that the rows name. Further ones follow when these are gone.
pub const FORKS_MAX: usize = 16;

/// The newest state of another history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct OtherHistoryHead {
    #[n(0)]
    pub records: u64,
    #[n(1)]
    pub at: UnixMillis,
    /// It comes of a later restore than this cluster does, so it may have replaced it.
    #[n(2)]
    pub is_later: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Fork {
    #[n(0)]
    pub tip: OtherHistoryHead,
    /// Under giving it up: none, the first office's, or both. They lapse when it goes on.
    #[n(1)]
    pub signatures: Vec<RoleStepRow>,
}

/// Signs that another history may be deleted from an archive.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DiscardHistory {
    #[n(0)]
    pub archive: String,
    #[n(1)]
    pub history: String,
    /// Of its newest state, as the signer saw it.
    #[n(2)]
    pub records: u64,
    #[n(3)]
    pub reason: String,
}

impl Fork {
    #[must_use]
    pub const fn is_discarded(&self) -> bool {
        self.signatures.len() == 2
    }

    /// Whether a state with so many records, of this time, is none that came after this.
    #[must_use]
    pub fn is_tip_at_or_after(&self, records: u64, at: UnixMillis) -> bool {
        (records, at) <= (self.tip.records, self.tip.at)
    }
}

/// The forks after a listing that showed these. One that is no longer there stays until it is given up: it was deleted, or lies at
/// a place that the archive has left, and people have to know that.
#[must_use]
pub fn forks_after_listing(
    known: &BTreeMap<String, Fork>,
    tips: &BTreeMap<String, OtherHistoryHead>,
) -> BTreeMap<String, Fork> {
    let mut forks = known.clone();
    forks.retain(|history, fork| match tips.get(history) {
        Some(tip) => fork.is_tip_at_or_after(tip.records, tip.at),
        None => !fork.is_discarded(),
    });
    for (history, tip) in tips {
        if forks.len() < 2 * FORKS_MAX || known.contains_key(history) {
            forks.entry(history.clone()).or_insert_with(|| Fork { tip: *tip, signatures: Vec::new() });
        }
    }
    forks
}

/// Takes what a listing showed, and answers the histories that are new.
pub(super) fn update_from_listing(archive: &mut ArchiveRow, tips: &BTreeMap<String, OtherHistoryHead>) -> Vec<String> {
    let forks = forks_after_listing(&archive.forks, tips);
    let new = forks.keys().filter(|history| !archive.forks.contains_key(*history)).cloned().collect();
    archive.forks = forks;
    new
}

/// An archive with a history that is not given up.
pub fn find_archive_with_open_fork(rows: &dyn Rows) -> Result<Option<String>, RowError> {
    let mut archives = ArchiveRegister::read(rows)?.archives.into_iter();
    Ok(archives.find(|row| !row.forks.values().all(Fork::is_discarded)).map(|row| row.name))
}

/// A restore voids these signatures, as it does all approvals.
pub(crate) fn void_discard_signatures(rows: &mut dyn Rows) -> Result<(), Stop> {
    let mut register = ArchiveRegister::read(rows)?;
    if register.archives.iter().any(|row| !row.forks.is_empty()) {
        register.archives.iter_mut().flat_map(|row| row.forks.values_mut()).for_each(|fork| fork.signatures.clear());
        register.write(rows);
    }
    Ok(())
}

pub(crate) fn sign_discard(decision: &mut Decision<'_>, command: &DiscardHistory) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(Act::ArchiveDiscard)?;
    check_reason(&command.reason)?;
    let mut register = ArchiveRegister::read(&*decision.rows)?;
    let fork = register.find_by_name(&command.archive)?.forks.get_mut(&command.history);
    let Some(fork) = fork.filter(|fork| fork.tip.records == command.records && !fork.is_discarded()) else {
        return Err(Refusal::not_found(msg!(
            "the-archive-history",
            history = Message::quoted(&command.history).shortened(64)
        ))
        .into());
    };
    let decided = two_person::add_legal_or_head_signature(decision, &by, &mut fork.signatures)?;
    let facts = facts!(
        ..decided,
        Archive = &command.archive,
        History = &command.history,
        Count = command.records,
        ReasonGiven = &command.reason
    );
    register.write(decision.rows);
    Ok(decision.append_record(Act::ArchiveDiscard, Rule::C4, Vec::new(), facts))
}
