//! Reports of nodes about an archive. Only new copies, an erasure, damage, another history and the end of a read-back
//! leave a record: the rest is housekeeping.

use std::collections::BTreeMap;

use minicbor::{Decode, Encode};
use strongroom_profile::act::Act;
use strongroom_types::{ItemId, Message, RecordSeq, Refusal, Rule, UnixMillis, limits, msg, rows::encode};

use super::{
    ArchiveJob, ArchiveRegister, ArchiveRow, Head, ReadBack,
    copies::{self, COPIES, CopyRow, PACKS, PackExtent, PackId, PackRow},
    forks::{self, FORKS_MAX, OtherHistoryHead},
    lanes::{self, LANES_MAX, ReadBackLane, ReadPacks},
};
use crate::{
    base::{
        record::{Fact, Value},
        step::Stop,
    },
    registers::decision::Decision,
};

/// A stored trouble, and the version of an object.
const TEXT_BYTES_MAX: usize = 2048;
const TROUBLES_MAX: usize = 32;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NoteArchive {
    #[n(0)]
    pub archive: RecordSeq,
    #[n(1)]
    pub note: ArchiveEvent,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ArchiveEvent {
    /// The archive has confirmed a pack. Each item of the row has one of the extents, in their order.
    #[n(0)]
    Packed(#[n(0)] PackRow, #[n(1)] Vec<PackExtent>),
    #[n(1)]
    Locked(#[n(0)] Vec<(PackId, UnixMillis)>),
    /// Packs without items are deleted.
    #[n(2)]
    Deleted(#[n(0)] Vec<PackId>),
    #[n(3)]
    Head(#[n(0)] Head),
    /// Nothing in the archive holds a key that was taken out before this record.
    #[n(4)]
    Erased(#[n(0)] RecordSeq),
    /// Why this node's work fails; none once it goes on.
    #[n(5)]
    Trouble(#[n(0)] ArchiveJob, #[n(1)] Option<Message>),
    /// Chunks of these items are missing or changed in a pack. The items are queued again.
    #[n(6)]
    Damaged(#[n(0)] PackId, #[n(1)] Vec<ItemId>),
    /// A part of the metadata is missing or changed. The writer replaces it, or all parts if it cannot tell which.
    #[n(7)]
    MetadataDamaged,
    /// How far a read-back is.
    #[n(8)]
    Verified(#[n(0)] ReadBack),
    /// The other histories that a listing shows.
    #[n(9)]
    Forks(#[n(0)] BTreeMap<String, OtherHistoryHead>),
    /// A routine read-back begins, unless one is under way.
    #[n(10)]
    ReadBackDue,
    /// So many copies are about to go into a head. States are told apart by their records, and a pack leaves none.
    #[n(11)]
    Copied(#[n(0)] u64),
    /// The read-back is divided into so many lanes, unless it has some.
    #[n(12)]
    Divided(#[n(0)] u64),
    #[n(13)]
    Read(#[n(0)] ReadPacks),
}

impl ArchiveEvent {
    /// The act of its record, or of its refusal.
    pub(crate) const fn act(&self) -> Act {
        match self {
            Self::Erased(_) => Act::ArchiveErase,
            Self::Damaged(..) | Self::MetadataDamaged => Act::ArchiveDamage,
            Self::Packed(..)
            | Self::Locked(_)
            | Self::Deleted(_)
            | Self::Head(_)
            | Self::Trouble(..)
            | Self::ReadBackDue
            | Self::Divided(_)
            | Self::Read(_)
            | Self::Verified(_) => Act::ArchiveNote,
            Self::Forks(_) => Act::ArchiveFork,
            Self::Copied(_) => Act::ArchiveCopy,
        }
    }

    fn is_within_limits(&self) -> bool {
        let count = match self {
            Self::Packed(pack, extents) if pack.items.len() == extents.len() => {
                return extents.len() <= limits::PAGE_ROWS_MAX && pack.version.len() <= TEXT_BYTES_MAX;
            }
            Self::Packed(..) => return false,
            Self::Trouble(_, why) => return encode(why).len() <= TEXT_BYTES_MAX,
            Self::Locked(packs) => packs.len(),
            Self::Deleted(packs) => packs.len(),
            Self::Damaged(_, items) => items.len(),
            Self::Head(_)
            | Self::Erased(_)
            | Self::MetadataDamaged
            | Self::ReadBackDue
            | Self::Copied(_)
            | Self::Read(_)
            | Self::Verified(_) => 0,
            Self::Divided(count) => return (1..=LANES_MAX).contains(count),
            Self::Forks(tips) => return tips.len() <= FORKS_MAX && encode(tips).len() <= TEXT_BYTES_MAX,
        };
        count <= limits::PAGE_ROWS_MAX
    }
}

/// The content of a note's record: its items, and a fact beside the archive's name.
type Recorded = Option<(Vec<ItemId>, Vec<(Fact, Value)>)>;

pub(crate) fn apply_archive_note(decision: &mut Decision<'_>, command: &NoteArchive) -> Result<u32, Stop> {
    decision.require_calling_node()?;
    if !command.note.is_within_limits() {
        return Err(Refusal::invalid(msg!("archive-note-invalid")).into());
    }
    let mut register = ArchiveRegister::read(&*decision.rows)?;
    let archive = register.find_by_id(command.archive)?;
    if let Some((items, facts)) = apply_event(decision, archive, &command.note)? {
        let facts = BTreeMap::from_iter(facts.into_iter().chain([(Fact::Archive, archive.name.as_str().into())]));
        if command.note.act() == Act::ArchiveDamage {
            archive.damaged_at = Some(decision.wall);
        }
        decision.append_record(command.note.act(), Rule::C4, items, facts);
    }
    register.write(decision.rows);
    Ok(1)
}

fn apply_event(decision: &mut Decision<'_>, archive: &mut ArchiveRow, note: &ArchiveEvent) -> Result<Recorded, Stop> {
    let id = archive.id;
    match note {
        ArchiveEvent::Packed(pack, extents) => store_pack_and_extents(decision, archive, pack, extents)?,
        ArchiveEvent::Locked(packs) => {
            for (pack, until) in packs {
                let Some(row) = PACKS.read(&*decision.rows, &(id, *pack))? else { continue };
                PACKS.write(
                    decision.rows,
                    &(id, *pack),
                    &PackRow { locked_until: row.locked_until.max(*until), ..row },
                );
            }
        }
        ArchiveEvent::Deleted(packs) => {
            for pack in packs {
                if PACKS.read(&*decision.rows, &(id, *pack))?.is_some_and(|row| row.items.is_empty()) {
                    PACKS.remove(decision.rows, &(id, *pack));
                }
            }
        }
        ArchiveEvent::Head(head) => {
            let is_newer = archive.head.is_none_or(|known| known.last_copy <= head.last_copy);
            if is_newer && head.last_copy <= archive.counts.last_copy {
                archive.head = Some(*head);
                archive.unsent.retain(|unsent| unsent.last.0 >= head.records);
            }
        }
        ArchiveEvent::Forks(tips) => {
            let new = forks::update_from_listing(archive, tips);
            return Ok((!new.is_empty()).then(|| (Vec::new(), vec![(Fact::History, new.join(" ").into())])));
        }
        ArchiveEvent::Copied(count) => return Ok(Some((Vec::new(), vec![(Fact::Count, (*count).into())]))),
        ArchiveEvent::ReadBackDue => {
            archive.verification.take_if(|known| known.finished_at.is_some());
            let routine = ReadBack { seq: decision.next_seq(), is_routine: true, ..ReadBack::default() };
            archive.verification.get_or_insert(routine);
        }
        ArchiveEvent::Erased(_) if !archive.forks.is_empty() => {}
        ArchiveEvent::Erased(before) => {
            let mut erased = archive.erasures.iter().map(|erasure| erasure.last).rfind(|last| last < before);
            archive.erasures.retain(|erasure| erasure.last >= *before);
            // The batches of a long series share an entry with whatever was erased between them.
            if let Some(shared) = archive.erasures.first_mut().filter(|erasure| erasure.first < *before) {
                shared.first = *before;
                erased = Some(RecordSeq(before.0 - 1));
            }
            return Ok(erased.map(|order| (Vec::new(), vec![(Fact::Order, order.0.into())])));
        }
        ArchiveEvent::Trouble(work, why) => {
            let key = (decision.require_calling_node()?, *work);
            archive.troubles.remove(&key);
            if let Some(why) = why.clone()
                && archive.troubles.len() < TROUBLES_MAX
            {
                archive.troubles.insert(key, why);
            }
        }
        ArchiveEvent::Damaged(pack, items) => return mark_pack_copies_suspect(decision, archive, *pack, items),
        ArchiveEvent::MetadataDamaged => {
            archive.rewrites += 1;
            return Ok(Some((Vec::new(), Vec::new())));
        }
        ArchiveEvent::Divided(count) => lanes::divide_read_back_into_lanes(archive, *count),
        ArchiveEvent::Read(stretch) => lanes::advance_lane(archive, stretch),
        ArchiveEvent::Verified(_) if archive.lanes.iter().any(|lane| *lane != ReadBackLane::Done) => {}
        ArchiveEvent::Verified(now) => {
            let is_open = |known: &ReadBack| {
                (known.seq, known.is_routine) == (now.seq, now.is_routine) && known.finished_at.is_none()
            };
            let Some(known) = archive.verification.as_mut().filter(|known| is_open(known)) else { return Ok(None) };
            // A node that recovers reads beside the one that stood in for it, and lacks what that one has found.
            let damaged = now.damaged.max(known.damaged);
            let now = ReadBack { finished_at: now.finished_at.map(|_| decision.wall), damaged, ..*now };
            *known = now;
            archive.lanes.clear();
            archive.damaged_at.take_if(|_| now.finished_at.is_some() && now.damaged == 0 && now.unread == 0);
            let mut facts = vec![(Fact::SizeBytes, now.bytes.into()), (Fact::Count, now.damaged.into())];
            facts.extend((now.unread > 0).then(|| (Fact::Dropped, now.unread.into())));
            return Ok(now.finished_at.map(|_| (Vec::new(), facts)));
        }
    }
    Ok(None)
}

/// Takes the extents that continue their items. Another node may have been faster, and an item may be gone.
fn store_pack_and_extents(
    decision: &mut Decision<'_>,
    archive: &mut ArchiveRow,
    pack: &PackRow,
    extents: &[PackExtent],
) -> Result<(), Stop> {
    let key = (archive.id, pack.id);
    if PACKS.read(&*decision.rows, &key)?.is_some() {
        return Ok(());
    }
    let mut items = Vec::new();
    for (item, extent) in pack.items.iter().zip(extents) {
        let Some(mut row) = COPIES.read(&*decision.rows, &(archive.id, *item))? else { continue };
        let fits = extent.first == row.packed_chunk_count()
            && (1..=row.total_chunk_count() - row.packed_chunk_count()).contains(&extent.chunks);
        if fits && extent.pack == pack.id {
            row.extents.push(*extent);
            copies::write_or_remove_copy(decision.rows, archive, *item, Some(row), decision.wall)?;
            items.push(*item);
        }
    }
    PACKS.write(decision.rows, &key, &PackRow { items, ..pack.clone() });
    Ok(())
}

fn mark_pack_copies_suspect(
    decision: &mut Decision<'_>,
    archive: &mut ArchiveRow,
    pack: PackId,
    items: &[ItemId],
) -> Result<Recorded, Stop> {
    let mut found = Vec::new();
    for item in items {
        let known = COPIES.read(&*decision.rows, &(archive.id, *item))?;
        let Some(mut row) = known.filter(|row| row.extents.iter().any(|extent| extent.pack == pack)) else { continue };
        found.push(*item);
        row.suspect.append(&mut row.extents);
        copies::write_or_remove_copy(
            decision.rows,
            archive,
            *item,
            Some(CopyRow { since: decision.wall, ..row }),
            decision.wall,
        )?;
    }
    if let Some(open) = archive.verification.as_mut().filter(|known| known.finished_at.is_none()) {
        // Whichever job has found them, the read-back no longer meets them.
        open.damaged = open.damaged.saturating_add(found.len() as u64);
    }
    Ok((!found.is_empty()).then(|| (found, Vec::new())))
}
