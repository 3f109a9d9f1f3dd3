//! Strays 无主分片: shards that are newer than the metadata with which a cluster began anew (rule C3).
//!
//! ```text
//!  each disk is looked through once ─┬─ a slot that had moved there ── two people ─▶ adopted: the volume names that disk
//!                                    └─ an item that nobody knows ──── two people ─▶ erased, against a permit
//! ```
//! Nothing happens to them otherwise. An unknown item cannot be adopted: its key was in the metadata that is lost.

use strongroom_profile::act::Act;
use strongroom_types::{
    DiskId, EraseList, EraseTarget, ItemId, NodeId, OrphanSlot, PrincipalId, Reason, RecordSeq, Refusal, Rule,
    VolumeId, limits, msg,
    rows::{RowError, Rows, Table, encode},
};

use crate::{
    base::{
        check::{check_required_field, join_names, sha256},
        record::{Fact, Facts},
        step::Stop,
    },
    disposal::erasure,
    ingest::upload::UPLOADS,
    item::{ITEMS, tombstone::TOMBSTONES},
    organisation::restore,
    registers::{access, decision::Decision, freeze, validity},
};

/// A node has one slot of a volume at most.
pub const ORPHAN_SLOTS: Table<(VolumeId, NodeId), OrphanSlot> = Table::new(241, "stray_slots");
pub const ORPHAN_ITEMS: Table<ItemId, ItemId> = Table::new(242, "stray_items");
/// The restore after which each disk was looked through last.
pub const SEARCHED: Table<(NodeId, DiskId), RecordSeq> = Table::new(243, "strays_searched");
/// Who signed first, and the digest of the list that they signed; by act.
pub const FIRST_SIGNED: Table<u64, (PrincipalId, [u8; 32])> = Table::new(244, "strays_first_signed");

/// Slots or items in one command.
pub const ORPHANS_MAX: usize = limits::ERASE_TARGETS_MAX;

/// The orphans that a node found on one of its disks.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NoteOrphans {
    #[n(0)]
    pub disk: DiskId,
    #[n(1)]
    pub slots: Vec<OrphanSlot>,
    #[n(2)]
    pub items: Vec<ItemId>,
    #[n(3)]
    pub is_last: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AdoptOrphans {
    #[n(0)]
    pub slots: Vec<OrphanSlot>,
    #[n(1)]
    pub reason: String,
    /// Why the topology refuses it. `strongroom_machine` fills it in.
    #[n(2)]
    pub impossible: Option<Refusal>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DisposeOrphans {
    #[n(0)]
    pub items: Vec<ItemId>,
    #[n(1)]
    pub reason: String,
}

/// Whether one person has signed a decision of this act, and the second has not.
pub fn awaits_second_signature(rows: &dyn Rows, act: Act) -> Result<bool, RowError> {
    Ok(FIRST_SIGNED.read(rows, &first_signature_key(act))?.is_some())
}

/// Whether a disk still has to be looked through.
pub fn is_disk_search_due(rows: &dyn Rows, node: NodeId, disk: DiskId) -> Result<bool, RowError> {
    Ok(restore::last_restore(rows)?.map(|row| row.seq) > SEARCHED.read(rows, &(node, disk))?)
}

/// Whether the metadata knows an item: as sealed, under way or gone.
pub fn is_item_known(rows: &dyn Rows, item: ItemId) -> Result<bool, RowError> {
    Ok(ITEMS.read(rows, &item)?.is_some()
        || UPLOADS.read(rows, &item)?.is_some()
        || TOMBSTONES.read(rows, &item)?.is_some())
}

/// As many slots as one decision takes. Those of a volume come together.
pub fn slots_for_next_decision(rows: &dyn Rows) -> Result<Vec<OrphanSlot>, RowError> {
    let mut slots: Vec<_> =
        ORPHAN_SLOTS.scan(rows, &(), None, ORPHANS_MAX)?.into_iter().map(|(_, slot)| slot).collect();
    if let Some(last) = slots.get(ORPHANS_MAX - 1).copied() {
        slots.retain(|slot| slot.volume != last.volume);
    }
    Ok(slots)
}

/// As many items as one decision takes. A small original is stored a moment before it is sealed: it may have been noted, and is left out.
pub fn items_for_next_decision(rows: &dyn Rows) -> Result<Vec<ItemId>, RowError> {
    let mut items = Vec::new();
    let mut after = None::<Vec<u8>>;
    loop {
        let page = ORPHAN_ITEMS.scan(rows, &(), after.as_deref(), ORPHANS_MAX - items.len())?;
        if page.is_empty() {
            return Ok(items);
        }
        for (key, item) in page {
            after = Some(key);
            if !is_item_known(rows, item)? {
                items.push(item);
            }
        }
    }
}

pub(crate) fn record_found_orphans(decision: &mut Decision<'_>, command: &NoteOrphans) -> Result<RecordSeq, Stop> {
    let node = decision.require_calling_node()?;
    let NoteOrphans { disk, slots, items, is_last } = command;
    let restored =
        restore::last_restore(&*decision.rows)?.ok_or_else(|| Refusal::not_found(msg!("the-cluster-restore")))?;
    if slots.len().max(items.len()) > ORPHANS_MAX || slots.iter().any(|slot| (slot.node, slot.disk) != (node, *disk)) {
        return Err(Refusal::invalid(msg!("orphan-report-invalid", max = ORPHANS_MAX)).into());
    }
    for slot in slots {
        if ORPHAN_SLOTS.read(&*decision.rows, &(slot.volume, node))?.is_none_or(|known| known.epoch < slot.epoch) {
            ORPHAN_SLOTS.write(decision.rows, &(slot.volume, node), slot);
        }
    }
    items.iter().for_each(|item| ORPHAN_ITEMS.write(decision.rows, item, item));
    if *is_last {
        SEARCHED.write(decision.rows, &(node, *disk), &restored.seq);
    }
    let count = (slots.len() + items.len()) as u64;
    let facts = facts!(Disk = disk.as_bytes().as_slice(), Count = count);
    Ok(decision.append_record(Act::OrphanNote, Rule::C3, Vec::new(), facts))
}

pub(crate) fn sign_adoption(decision: &mut Decision<'_>, command: &AdoptOrphans) -> Result<RecordSeq, Stop> {
    let (is_second, mut facts) = add_signature(decision, Act::OrphanAdopt, &command.slots, &command.reason)?;
    for slot in &command.slots {
        if ORPHAN_SLOTS.read(&*decision.rows, &(slot.volume, slot.node))? != Some(*slot) {
            return Err(not_orphaned_refusal(slot));
        }
    }
    if let Some(refusal) = &command.impossible {
        return Err(refusal.clone().into());
    }
    if is_second {
        command.slots.iter().for_each(|slot| ORPHAN_SLOTS.remove(decision.rows, &(slot.volume, slot.node)));
    }
    facts.insert(Fact::Moved, command.slots.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ").into());
    Ok(decision.append_record(Act::OrphanAdopt, Rule::C3, Vec::new(), facts))
}

pub(crate) fn sign_disposal(decision: &mut Decision<'_>, command: &DisposeOrphans) -> Result<RecordSeq, Stop> {
    let (is_second, mut facts) = add_signature(decision, Act::OrphanDispose, &command.items, &command.reason)?;
    for item in &command.items {
        // Whatever a node has noted: what the metadata knows goes by a disposal alone.
        if ORPHAN_ITEMS.read(&*decision.rows, item)?.is_none() || is_item_known(&*decision.rows, *item)? {
            return Err(not_orphaned_refusal(item));
        }
    }
    freeze::refuse_frozen(&*decision.rows)?;
    // The first signature's record commits to no list, so no disk takes it for a permit.
    if is_second {
        let list = EraseList::new(command.items.iter().copied().map(EraseTarget::Item)).expect("they were counted");
        facts.extend(erasure::erase_list_commitment_facts(decision, Fact::EraseRoot, &list)?);
        let seq = decision.next_seq();
        erasure::write_erase_order(decision.rows, seq, None, list)?;
        command.items.iter().for_each(|item| ORPHAN_ITEMS.remove(decision.rows, item));
    }
    Ok(decision.append_record(Act::OrphanDispose, Rule::C3, command.items.clone(), facts))
}

/// Takes a signature under a list. Answers whether another person has signed the same list before, and the facts for the record.
pub(super) fn add_signature<T: minicbor::Encode<()>>(
    decision: &mut Decision<'_>,
    act: Act,
    list: &[T],
    reason: &str,
) -> Result<(bool, Facts), Stop> {
    let by = decision.authorize(act)?;
    if !(1..=ORPHANS_MAX).contains(&list.len()) {
        return Err(Refusal::invalid(msg!("orphan-decision-count", max = ORPHANS_MAX)).into());
    }
    access::require_agency_wide(&by)?;
    check_required_field(msg!("the-reason"), reason, Rule::C3)?;
    let key = first_signature_key(act);
    let digest = sha256(&encode(&list));
    let mut facts = facts!(ReasonGiven = reason);
    let first = match FIRST_SIGNED.read(&*decision.rows, &key)? {
        Some((first, signed)) if signed == digest && !validity::has_lost_access(&*decision.rows, &first)? => first,
        Some(_) | None => {
            FIRST_SIGNED.write(decision.rows, &key, &(by.id, digest));
            return Ok((false, facts));
        }
    };
    let steps = match act {
        Act::DiskTransfer => msg!("disk-transfer-needs-two-people"),
        _ => msg!("orphan-decision-needs-two-people"),
    };
    access::require_different_person(&by.id, &first, steps)?;
    FIRST_SIGNED.remove(decision.rows, &key);
    facts.insert(Fact::DecidedBy, join_names(&[first, by.id]).into());
    Ok((true, facts))
}

fn first_signature_key(act: Act) -> u64 {
    u64::from(act == Act::OrphanDispose) + 2 * u64::from(act == Act::DiskTransfer)
}

fn not_orphaned_refusal(stray: &dyn std::fmt::Display) -> Stop {
    Refusal::new(
        Reason::WrongState,
        Rule::C3,
        msg!("shard-not-orphaned", shard = stray),
        msg!("hint-list-orphans-again"),
    )
    .into()
}
