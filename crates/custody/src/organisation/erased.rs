//! Items that a restore has brought back although they had been disposed of or removed. A certificate shows that, or the disks do.
//!
//! They go into quarantine, as footage does that arrives again after its disposal: nobody reads them and no node recovers them. The
//! usual people then dispose of them again, or release them. Nothing is erased on the word of a file.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::act::Act;
use strongroom_types::{BatchId, DiskId, ItemId, RecordSeq, Refusal, RemovalId, Rule, limits, msg, rows::Rows};

use crate::{
    base::{
        record::Fact,
        step::Stop,
        subtable::{Number, Subtable},
    },
    item::{ERASED, ITEMS, ItemRow},
    keeping::restriction,
    registers::{access, decision::Decision, freeze, unanswered},
};

/// The restore after which a disk has named each item. A further disk that names it undoes no release by people.
const SHOWN: Subtable<ItemId, RecordSeq> = Subtable::new(Number::ShownErased, "shown_erased");

/// Stored items of which a disk has a tombstone. Proposed by the disk's node.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReportErased {
    #[n(0)]
    pub disk: DiskId,
    #[n(1)]
    pub items: Vec<ItemId>,
    /// Whether the disk has no more.
    #[n(2)]
    pub is_last: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct QuarantineErased {
    /// Those that are gone, unknown or newer than the restore are passed over.
    #[n(0)]
    pub items: Vec<ItemId>,
    #[n(1)]
    pub shown_by: ErasureEvidence,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum ErasureEvidence {
    /// They remember the permit. Only a node says so.
    #[n(0)]
    Disks,
    #[n(1)]
    Disposal(#[n(0)] BatchId),
    #[n(2)]
    Removal(#[n(0)] RemovalId),
}

/// Answers how many of the items are in quarantine for this now.
pub(crate) fn quarantine_erased_items(decision: &mut Decision<'_>, command: &QuarantineErased) -> Result<u32, Stop> {
    let certificate = match command.shown_by {
        ErasureEvidence::Disks => decision.require_calling_node().map(|_| None)?,
        ErasureEvidence::Disposal(batch) => Some((batch.to_string(), authorize_certificate_check(decision)?)),
        ErasureEvidence::Removal(removal) => Some((removal.to_string(), authorize_certificate_check(decision)?)),
    };
    certificate.iter().try_for_each(|(_, by)| access::require_agency_wide(by))?;
    check_item_count(command.items.len())?;
    let mut found = Vec::new();
    let mut new = Vec::new();
    for id in BTreeSet::from_iter(&command.items) {
        let Some(item) = ITEMS.read(&*decision.rows, id)? else { continue };
        if !freeze::is_before_restore(&*decision.rows, item.seq)? {
            continue;
        }
        found.push(*id);
        if !item.was_erased_before_restore() {
            quarantine_as_erased(decision.rows, *id, item);
            new.push(*id);
        }
    }
    if !new.is_empty() || certificate.is_some() {
        // Not as a batch or a removal: the restored metadata may know another matter by that number.
        let facts = BTreeMap::from_iter(certificate.iter().map(|(name, _)| (Fact::ReasonGiven, name.as_str().into())));
        decision.append_record(Act::ItemQuarantine, Rule::C4, new, facts);
    }
    if let (ErasureEvidence::Removal(_), Some((name, by))) = (command.shown_by, &certificate) {
        for id in &found {
            restriction::restrict_as_suspected_secret(decision, *id, &format!("= {name}"), &by.id)?;
        }
    }
    Ok(u32::try_from(found.len()).expect("at most a page"))
}

/// Takes a disk's answer after a restore, and says how many items that puts into quarantine.
///
/// One disk is enough: the erasure may have reached no other. A node that lies shuts footage away only until two people
/// release it, and the record names that node.
pub(crate) fn quarantine_from_disk_report(decision: &mut Decision<'_>, command: &ReportErased) -> Result<u32, Stop> {
    decision.require_calling_node()?;
    check_item_count(command.items.len())?;
    let freeze = freeze::FREEZE.read(&*decision.rows, &())?;
    let restore = freeze.ok_or_else(|| Refusal::not_found(msg!("the-cluster-restore")))?.restore;
    let mut new = Vec::new();
    for id in BTreeSet::from_iter(&command.items) {
        let Some(item) = ITEMS.read(&*decision.rows, id)?.filter(|item| item.seq < restore) else { continue };
        if SHOWN.read(&*decision.rows, *id)? == Some(restore) {
            continue;
        }
        SHOWN.write(decision.rows, *id, &restore);
        if !item.was_erased_before_restore() {
            quarantine_as_erased(decision.rows, *id, item);
            new.push(*id);
        }
    }
    if command.is_last {
        unanswered::note_disk_answered(decision.rows, command.disk, restore);
    }
    let count = u32::try_from(new.len()).expect("at most a page");
    if count > 0 {
        decision.append_record(Act::ItemQuarantine, Rule::C4, new, facts!(Disk = command.disk.as_bytes().as_slice()));
    }
    Ok(count)
}

/// Whoever restores the cluster may compare certificates too, until the freeze ends. The record names them.
fn authorize_certificate_check(decision: &Decision<'_>) -> Result<access::PrincipalRow, Stop> {
    let is_restoring = freeze::current_freeze(&*decision.rows)?.is_some();
    match decision.authorize(Act::OrphanAdopt) {
        Ok(by) if is_restoring => Ok(by),
        Err(stop @ Stop::Rows(_)) => Err(stop),
        Ok(_) | Err(Stop::Refused(_)) => decision.authorize(Act::ItemQuarantine),
    }
}

fn quarantine_as_erased(rows: &mut dyn Rows, id: ItemId, mut item: ItemRow) {
    item.findings.retain(|finding| finding != ERASED);
    item.findings.push(ERASED.to_owned());
    item.quarantined = true;
    ITEMS.write(rows, &id, &item);
    crate::ingest::quarantine::QUARANTINE_RELEASES.remove(rows, &id);
}

fn check_item_count(count: usize) -> Result<(), Refusal> {
    if count > limits::PAGE_ROWS_MAX {
        return Err(Refusal::invalid(msg!("loss-item-count-invalid", max = limits::PAGE_ROWS_MAX, count)));
    }
    Ok(())
}
