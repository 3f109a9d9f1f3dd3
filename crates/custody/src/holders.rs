//! The register of copies 副本登记: which stations and consoles keep which bytes, and what they have to do with them
//! (`docs/dev/design/copies.md`).
//!
//! ```text
//!  a holder reports a copy ─► the standing of its bytes, or two offices, give it an order ─► the holder asks, acts and reports
//! ```
//! A copy is known by its digest, because a station has it before any item does. No rule has to remember the orders:
//! [`crate::apply()`] sees whose standing a command changes, and `follow` brings them in line.

pub mod decisions;
pub mod parts;
pub mod report;

use std::{collections::BTreeSet, fmt, str::FromStr};

use minicbor::{Decode, Encode};
use strongroom_types::{
    ItemDigest, ItemId, Message, PrincipalId, RecordSeq, Refusal, UnitId, UnixMillis, limits, msg,
    rows::{Key, RowError, Rows, Table},
};

use crate::{
    base::{
        check::all_rows,
        scan,
        step::{DisposalStepRow, RoleStepRow, Stop},
    },
    field::station::{STATIONS, StationRow},
    item::{ITEMS, tombstone},
    keeping::{
        standing::{self, AllowedReaders, ItemStatus},
        withdrawal,
    },
    registers::access::{self, PRINCIPALS, PrincipalRow},
};

pub const HOLDERS: Table<HolderId, HolderRow> = Table::new(203, "holders");
pub const COPIES: Table<(HolderId, ItemDigest), CopyRow> = Table::new(204, "held_copies");
/// Those of [`COPIES`] that have an order, or wait for the second office.
pub const ORDERED: Table<(HolderId, ItemDigest), ItemDigest> = Table::new(205, "held_copies_ordered");
const HOLDERS_BY_BYTES: Table<(ItemDigest, HolderId), HolderId> = Table::new(206, "holders_by_bytes");

/// A revoked station that never registered a copy cannot be closed, and is listed for so long.
const REVOKED_LISTED_MS: i64 = 30 * 24 * 3600 * 1000;

/// One folder of one station or console, written `station-3/1`. A new disk has the next number.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct HolderId {
    #[n(0)]
    pub principal: PrincipalId,
    /// From 1.
    #[n(1)]
    pub number: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct HolderRow {
    #[n(0)]
    pub id: HolderId,
    /// The random name that the holder keeps in its folder.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub store: [u8; 16],
    #[n(2)]
    pub is_console: bool,
    /// The unit of its principal; none for one of the whole agency.
    #[n(3)]
    pub unit: Option<UnitId>,
    #[n(4)]
    pub reported_at: UnixMillis,
    #[n(5)]
    pub copies: u64,
    /// Those of them that it has yet to erase.
    #[n(6)]
    pub to_erase: u64,
    /// Who say that it will not report again: nobody, one person or two.
    #[n(7)]
    pub closed_by: Vec<DisposalStepRow>,
    /// The reason that the first of them gave.
    #[n(8)]
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CopyRow {
    #[n(0)]
    pub said: report::HeldCopy,
    #[n(1)]
    pub since: UnixMillis,
    /// The next record at the time that it was reported.
    #[n(2)]
    pub seq: RecordSeq,
    #[n(3)]
    pub order: Option<CopyOrder>,
    /// Whether the secrecy office lets it be sent.
    #[n(4)]
    pub is_released: bool,
    /// The first of the two offices that have it erased.
    #[n(5)]
    pub erasure_begun: Option<RoleStepRow>,
    /// The executions that have found it: its bytes can come again and go again while its holder is away.
    #[n(6)]
    pub executions: Vec<RecordSeq>,
}

/// An order to a holder about a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum CopyOrder {
    /// By this execution of a disposal or a removal. Nothing takes this order back.
    #[n(0)]
    Erase(#[n(0)] RecordSeq),
    /// The same by another record: two offices' decision, or what made a console's item a secret or withdrew it.
    #[n(4)]
    Discard(#[n(0)] RecordSeq),
    /// The cluster has lost the item.
    #[n(1)]
    Recover(#[n(0)] ItemId),
    /// It may be a state secret, so it is not sent.
    #[n(2)]
    Withhold,
    /// Somebody asks that it be checked, and sent if the cluster lacks it.
    #[n(3)]
    Resend,
}

impl HolderRow {
    /// Whether two people have given it up. It is open again if it reports.
    #[must_use]
    pub const fn is_given_up(&self) -> bool {
        self.closed_by.len() >= 2
    }

    /// Refuses somebody whose rights do not reach its unit (`OUTSIDE_UNIT`).
    pub fn check_within_unit(&self, who: &PrincipalRow) -> Result<(), Refusal> {
        self.unit
            .as_ref()
            .map_or_else(|| access::require_agency_wide(who), |unit| access::require_within_unit(who, unit))
    }
}

pub fn read(rows: &(impl Rows + ?Sized), id: &HolderId) -> Result<HolderRow, Stop> {
    HOLDERS.read(rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-holder", holder = id.to_string())).into())
}

/// The folders that a station or console has had, the oldest first.
pub fn holders_of_principal(rows: &(impl Rows + ?Sized), principal: &PrincipalId) -> Result<Vec<HolderRow>, RowError> {
    Ok(HOLDERS.scan(rows, principal, None, limits::PAGE_ROWS_MAX)?.into_iter().map(|(_, row)| row).collect())
}

/// Who keeps these bytes.
pub fn holders_of_bytes(rows: &(impl Rows + ?Sized), blake3: ItemDigest) -> Result<Vec<HolderId>, RowError> {
    scan::values_under_prefix(&HOLDERS_BY_BYTES, rows, &blake3)
}

/// The stations that people must know of: those in service, and revoked ones until two people have closed them.
pub fn list_unclosed_stations(rows: &(impl Rows + ?Sized), now: UnixMillis) -> Result<Vec<StationRow>, Stop> {
    let mut stations = Vec::new();
    for mut row in all_rows(&STATIONS, rows)? {
        row.revoked_at = PRINCIPALS.read(rows, &row.station)?.and_then(|station| station.revoked_at);
        let is_listed = match (row.revoked_at, &holders_of_principal(rows, &row.station)?[..]) {
            (None, _) => true,
            (Some(at), []) => now.ms_since(at) < REVOKED_LISTED_MS,
            (Some(_), folders) => !folders.iter().all(HolderRow::is_given_up),
        };
        stations.extend(is_listed.then_some(row));
    }
    Ok(stations)
}

/// Gives the copies of these items the orders that follow from their standing.
pub(crate) fn update_copy_orders(rows: &mut dyn Rows, items: &BTreeSet<ItemId>) -> Result<(), RowError> {
    let mut done = BTreeSet::new();
    for id in items {
        let original = match ITEMS.read(rows, id)? {
            Some(item) => Some(item.original),
            None => tombstone::read_tombstone(rows, *id)?.and_then(|was| was.size_and_digests()),
        };
        let Some(blake3) = original.map(|original| original.blake3).filter(|blake3| done.insert(*blake3)) else {
            continue;
        };
        for holder in holders_of_bytes(rows, blake3)? {
            if let (Some(mut row), Some(copy)) = (HOLDERS.read(rows, &holder)?, COPIES.read(rows, &(holder, blake3))?) {
                write_or_remove_copy(rows, &mut row, blake3, Some(copy))?;
            }
        }
    }
    Ok(())
}

/// Writes or removes a copy, with the order that it should have and everything that is derived from it.
fn write_or_remove_copy(
    rows: &mut dyn Rows,
    holder: &mut HolderRow,
    blake3: ItemDigest,
    mut new: Option<CopyRow>,
) -> Result<(), RowError> {
    let key = (holder.id.clone(), blake3);
    let old = COPIES.read(rows, &key)?;
    if let Some(copy) = &mut new {
        let standing = match standing::status_of_bytes(rows, blake3)? {
            // Nobody is asked to bring it back: the cluster would not take it.
            Some((ItemStatus::Lost(limit), item))
                if crate::item::ITEMS.read(rows, &item)?.is_some_and(|row| row.was_erased_before_restore()) =>
            {
                Some((ItemStatus::Stored(limit), item))
            }
            standing => standing,
        };
        let mut due = order_due_for_copy(holder, copy, standing);
        if holder.is_console && due.is_none() {
            due = withdrawal::withdrawal_of_bytes(rows, blake3)?
                .filter(|record| *record >= copy.seq)
                .map(CopyOrder::Discard);
        }
        if let Some(CopyOrder::Erase(order)) = due
            && !copy.executions.contains(&order)
        {
            copy.executions.push(order);
        }
        copy.order = prevailing_order(copy.order, due);
    }
    if old == new {
        return Ok(());
    }
    for (copy, sign) in [(&old, -1), (&new, 1)] {
        let Some(copy) = copy else { continue };
        holder.copies = holder.copies.saturating_add_signed(sign);
        if let Some(CopyOrder::Erase(_) | CopyOrder::Discard(_)) = copy.order {
            holder.to_erase = holder.to_erase.saturating_add_signed(sign);
        }
        copy.executions
            .iter()
            .try_for_each(|order| parts::adjust_copies_left_to_erase(rows, *order, &holder.id, sign))?;
    }
    HOLDERS.write(rows, &holder.id, holder);
    if new.as_ref().is_some_and(|copy| copy.order.is_some() || copy.erasure_begun.is_some()) {
        ORDERED.write(rows, &key, &blake3);
    } else if old.is_some() {
        ORDERED.remove(rows, &key);
    }
    if let Some(copy) = &new {
        COPIES.write(rows, &key, copy);
        HOLDERS_BY_BYTES.write(rows, &(blake3, key.0), &holder.id);
    } else {
        COPIES.remove(rows, &key);
        HOLDERS_BY_BYTES.remove(rows, &(blake3, key.0));
    }
    Ok(())
}

fn order_due_for_copy(holder: &HolderRow, copy: &CopyRow, standing: Option<(ItemStatus, ItemId)>) -> Option<CopyOrder> {
    let withheld = |is_suspect: bool| (is_suspect && !copy.is_released).then_some(CopyOrder::Withhold);
    let asked = copy.order.filter(|order| *order == CopyOrder::Resend);
    let unsent = withheld(copy.said.is_suspect).or(asked);
    standing.map_or(unsent, |(standing, item)| match standing {
        ItemStatus::Removed(order) if order >= copy.seq || copy.said.is_digest_enough_to_identify() => {
            Some(CopyOrder::Erase(order))
        }
        ItemStatus::Disposed(order) if order >= copy.seq => Some(CopyOrder::Erase(order)),
        // It has come after the erasure. The cluster takes it, and people decide.
        ItemStatus::Removed(_) | ItemStatus::Disposed(_) => unsent,
        ItemStatus::Stored(limit) | ItemStatus::Lost(limit) if holder.is_console => match limit {
            AllowedReaders::Secret(since) if since >= copy.seq => Some(CopyOrder::Discard(since)),
            AllowedReaders::Secret(_) | AllowedReaders::Restricted | AllowedReaders::None => None,
        },
        ItemStatus::Lost(_) => Some(CopyOrder::Recover(item)),
        ItemStatus::Stored(AllowedReaders::Secret(_)) => Some(CopyOrder::Withhold),
        ItemStatus::Stored(AllowedReaders::None | AllowedReaders::Restricted) => unsent,
    })
}

const fn prevailing_order(given: Option<CopyOrder>, due: Option<CopyOrder>) -> Option<CopyOrder> {
    match (given, due) {
        (Some(CopyOrder::Erase(_)), _) => given,
        // A certificate has to name the holder, and a lost item needs its copy more than any office needs it gone.
        (Some(CopyOrder::Discard(_)), Some(CopyOrder::Erase(_) | CopyOrder::Recover(_))) => due,
        (Some(CopyOrder::Discard(_)), _) => given,
        (Some(CopyOrder::Recover(_) | CopyOrder::Withhold | CopyOrder::Resend) | None, _) => due,
    }
}

impl Key for HolderId {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        (&self.principal, self.number).write_to(bytes);
    }
}

impl fmt::Display for HolderId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // No name holds a slash.
        write!(f, "{}/{}", self.principal, self.number)
    }
}

impl FromStr for HolderId {
    type Err = Refusal;

    fn from_str(text: &str) -> Result<Self, Refusal> {
        let parts = text.split_once('/').and_then(|(name, number)| name.parse().ok().zip(number.parse().ok()));
        parts.map(|(principal, number)| Self { principal, number }).ok_or_else(|| {
            let message = msg!("holder-name-invalid", holder = Message::quoted(text).shortened(100));
            Refusal { remedy: msg!("hint-list-holders"), ..Refusal::invalid(message) }
        })
    }
}
