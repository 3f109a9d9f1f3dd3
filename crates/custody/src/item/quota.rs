//! Quotas 配额: what each sender and each unit has sent today and has stored, and how much it may.
//!
//! Footage cannot go for months, so one sender must not fill the disks of all. A sender without a daily quota gets a twentieth of
//! the free room a day, and the rest is the reserve of the others. A quota delays an upload, and never touches what is stored.

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{
    Cite, ItemId, Message, PrincipalId, RecordSeq, Refusal, Rule, ToMessage, UnitId, UnixMillis, msg,
    rows::{Key, RowError, Rows, Table},
    time::{CHINA_MS, DAY_MS},
};

use crate::{
    base::{
        check::check_reason,
        record::{Fact, Value},
        step::Stop,
    },
    item::{
        Description, ItemRow,
        index::{self, IndexCoverage},
    },
    registers::{access, decision::Decision, unit},
};

pub const ACCOUNTS: Table<QuotaHolder, QuotaAccountRow> = Table::new(154, "quota_accounts");

/// Quotas for those without a quota of their own.
pub const DEFAULTS: Table<(), DefaultQuotasRow> = Table::new(155, "quota_defaults");

/// The items that the accounts count as stored.
pub const COUNTED: Table<(), IndexCoverage> = Table::new(156, "quota_counted");

/// A sender may take one of so many parts of the free room in a day.
const ROOM_PARTS: u64 = 20;
/// And a full day of a large station, unless that is more than half of the room.
const DAILY_BYTES_MIN: u64 = 100 << 30;
/// And this much in any case, so that full disks are not taken for a quota.
const DAILY_BYTES_LEAST: u64 = 64 << 20;
/// From this share of a quota on, its holder is a concern.
const WARN_PERCENT: u128 = 80;

/// Whose quota it is. Without a name, it is that of each one who has none.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum QuotaHolder {
    #[n(0)]
    Principal(#[n(0)] Option<PrincipalId>),
    #[n(1)]
    Unit(#[n(0)] Option<UnitId>),
}

/// Bytes of originals, without their redundancy. What is absent follows the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Quota {
    #[n(0)]
    pub stored_bytes: Option<u64>,
    /// Between two midnights in Beijing.
    #[n(1)]
    pub daily_bytes: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct QuotaAccountRow {
    #[n(0)]
    pub holder: QuotaHolder,
    #[n(1)]
    pub own: Quota,
    /// Of sealed items.
    #[n(2)]
    pub stored_bytes: u64,
    /// The last day on which it sent anything, counted from 1970.
    #[n(3)]
    day: i64,
    /// Bytes sent on that day, sealed or not.
    #[n(4)]
    day_bytes: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DefaultQuotasRow {
    #[n(0)]
    pub principals: Quota,
    #[n(1)]
    pub units: Quota,
    /// Of all disks, as a node said last.
    #[n(2)]
    pub free_bytes: Option<u64>,
    /// The default daily quota, where the room is too small for the usual one.
    #[n(3)]
    pub tight_daily_bytes: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SetQuota {
    #[n(0)]
    pub holder: QuotaHolder,
    #[n(1)]
    pub quota: Quota,
    #[n(2)]
    pub reason: String,
}

/// Proposed by the leader when the free room has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NoteRoom {
    #[n(0)]
    pub free_bytes: u64,
}

/// An account at one instant, with the quota that holds for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuotaUsage {
    pub account: QuotaAccountRow,
    pub today_bytes: u64,
    pub quota: Quota,
}

/// The data that a sender wants to add.
#[derive(Clone, Copy, Debug)]
pub enum IncomingBytes {
    /// A new original of this length; 0 where it is unknown.
    Announced(u64),
    /// More of an upload that has brought so many bytes.
    After(u64),
}

impl Key for QuotaHolder {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        let (kind, name) = self.kind_and_name();
        bytes.extend([kind.as_bytes(), &[0], name.as_bytes(), &[0]].concat());
    }
}

impl ToMessage for QuotaHolder {
    fn to_message(&self) -> Message {
        match self {
            Self::Principal(_) => Message::text(self.kind_and_name().1),
            Self::Unit(_) => msg!("the-unit", unit = self.kind_and_name().1),
        }
    }
}

impl QuotaHolder {
    /// `principal` or `unit`, and the name or `*`.
    #[must_use]
    pub fn kind_and_name(&self) -> (&'static str, &str) {
        match self {
            Self::Principal(name) => ("principal", name.as_ref().map_or("*", PrincipalId::as_str)),
            Self::Unit(name) => ("unit", name.as_ref().map_or("*", UnitId::as_str)),
        }
    }
}

impl DefaultQuotasRow {
    /// The quota of a holder whose own is `own`.
    #[must_use]
    pub fn effective_quota(&self, holder: &QuotaHolder, own: Quota) -> Quota {
        let (usual, share) = match holder {
            QuotaHolder::Principal(_) => (
                self.principals,
                self.tight_daily_bytes.or_else(|| self.free_bytes.map(|free| DAILY_BYTES_MIN.max(free / ROOM_PARTS))),
            ),
            QuotaHolder::Unit(_) => (self.units, None),
        };
        Quota {
            stored_bytes: own.stored_bytes.or(usual.stored_bytes),
            daily_bytes: own.daily_bytes.or(usual.daily_bytes).or(share),
        }
    }
}

impl QuotaAccountRow {
    fn usage_at(self, defaults: &DefaultQuotasRow, now: UnixMillis) -> QuotaUsage {
        let today_bytes = if self.day == beijing_day_number(now) { self.day_bytes } else { 0 };
        QuotaUsage { quota: defaults.effective_quota(&self.holder, self.own), today_bytes, account: self }
    }
}

impl QuotaUsage {
    /// Says so where most of a quota is used.
    #[must_use]
    pub fn near_limit_warning(&self) -> Option<Message> {
        self.excess_message(WARN_PERCENT, 0)
    }

    /// An original that is longer than the daily quota would never fit, so it comes in over several days.
    fn too_small_for_upload_message(&self, size_bytes: u64) -> Option<Message> {
        let stored = self.quota.stored_bytes.map(|max| max.saturating_sub(self.account.stored_bytes));
        let daily =
            self.quota.daily_bytes.filter(|max| size_bytes <= *max).map(|max| max.saturating_sub(self.today_bytes));
        let left_bytes = stored.into_iter().chain(daily).min().filter(|left| *left < size_bytes)?;
        let left_mib = left_bytes >> 20;
        let size_mib = size_bytes.div_ceil(1 << 20);
        Some(msg!("quota-too-small", holder = self.account.holder.to_message(), left_mib, size_mib))
    }

    fn excess_message(&self, percent_max: u128, unsealed_bytes: u64) -> Option<Message> {
        let reached = |used: u64, max: Option<u64>| {
            let percent = (100 * u128::from(used)).checked_div(u128::from(max?)).unwrap_or(100);
            (percent >= percent_max).then(|| u64::try_from(percent).unwrap_or(u64::MAX))
        };
        let holder = self.account.holder.to_message();
        match reached(self.account.stored_bytes.saturating_add(unsealed_bytes), self.quota.stored_bytes) {
            Some(percent) => Some(msg!("quota-stored-used", holder, percent)),
            None => reached(self.today_bytes, self.quota.daily_bytes)
                .map(|percent| msg!("quota-daily-used", holder, percent)),
        }
    }
}

/// Every account: principals by name, then units.
pub fn all_usages(rows: &dyn Rows, now: UnixMillis) -> Result<Vec<QuotaUsage>, RowError> {
    let defaults = DEFAULTS.read(rows, &())?.unwrap_or_default();
    Ok(ACCOUNTS
        .scan(rows, &(), None, usize::MAX)?
        .into_iter()
        .map(|(_, account)| account.usage_at(&defaults, now))
        .collect())
}

/// Refuses more bytes from a sender who, or whose unit, has no quota left for them (`QUOTA_EXCEEDED`).
pub fn refuse_if_exceeded(
    rows: &dyn Rows,
    (sender, about): (&PrincipalId, &Description),
    coming: IncomingBytes,
    now: UnixMillis,
) -> Result<(), Stop> {
    let defaults = DEFAULTS.read(rows, &())?.unwrap_or_default();
    // A unit whose cameras are over its quota can still file its papers.
    for holder in quota_holders(sender, about).into_iter().take(if about.device.is_desk() { 1 } else { 2 }) {
        let standing = read_account(rows, holder)?.usage_at(&defaults, now);
        let refused = match coming {
            IncomingBytes::Announced(size_bytes) => {
                standing.excess_message(100, 0).or_else(|| standing.too_small_for_upload_message(size_bytes))
            }
            IncomingBytes::After(unsealed_bytes) => standing.excess_message(100, unsealed_bytes),
        };
        if let Some(message) = refused {
            refuse!(QuotaExceeded, Cite::NONE, message, msg!("hint-quota-raise"));
        }
    }
    Ok(())
}

pub(crate) fn set(decision: &mut Decision<'_>, command: &SetQuota) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::QuotaSet)?;
    check_reason(&command.reason)?;
    let SetQuota { holder, quota, reason } = command;
    let defaults = DEFAULTS.read(&*decision.rows, &())?.unwrap_or_default();
    match holder {
        QuotaHolder::Principal(None) => {
            DEFAULTS.write(decision.rows, &(), &DefaultQuotasRow { principals: *quota, ..defaults })
        }
        QuotaHolder::Unit(None) => DEFAULTS.write(decision.rows, &(), &DefaultQuotasRow { units: *quota, ..defaults }),
        QuotaHolder::Principal(Some(name)) => {
            access::read_principal(&*decision.rows, name)?
                .ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = name)))?;
            change_accounts(decision.rows, [holder.clone()], |account| account.own = *quota)?;
        }
        QuotaHolder::Unit(Some(name)) => {
            unit::read_live_or_ended(&*decision.rows, name)?;
            change_accounts(decision.rows, [holder.clone()], |account| account.own = *quota)?;
        }
    }
    let whose = if matches!(holder, QuotaHolder::Unit(_)) { Fact::Unit } else { Fact::Principal };
    let mut facts =
        BTreeMap::from([(whose, Value::from(holder.kind_and_name().1)), (Fact::ReasonGiven, reason.as_str().into())]);
    facts.extend(quota.stored_bytes.map(|bytes| (Fact::StoredBytesMax, bytes.into())));
    facts.extend(quota.daily_bytes.map(|bytes| (Fact::DailyBytesMax, bytes.into())));
    Ok(decision.append_record(Act::QuotaSet, Rule::C5, Vec::new(), facts))
}

/// It leaves no record: the room is no act.
pub(crate) fn store_cluster_free_bytes(decision: &mut Decision<'_>, command: &NoteRoom) -> Result<u32, Stop> {
    decision.require_calling_node()?;
    let defaults = DEFAULTS.read(&*decision.rows, &())?.unwrap_or_default();
    let half = DAILY_BYTES_LEAST.max(command.free_bytes / 2);
    let tight_daily_bytes = (half < DAILY_BYTES_MIN).then_some(half);
    DEFAULTS.write(
        decision.rows,
        &(),
        &DefaultQuotasRow { free_bytes: Some(command.free_bytes), tight_daily_bytes, ..defaults },
    );
    Ok(0)
}

/// Counts bytes that have reached the disks.
pub(crate) fn add_to_daily_bytes(
    decision: &mut Decision<'_>,
    (sender, about): (&PrincipalId, &Description),
    bytes: u64,
) -> Result<(), RowError> {
    let day = beijing_day_number(decision.wall);
    // A takeover must not use up the day of its unit's stations.
    let whose = quota_holders(sender, about).into_iter().take(if about.is_from_old_store() { 1 } else { 2 });
    change_accounts(decision.rows, whose, |account| {
        let before = if account.day == day { account.day_bytes } else { 0 };
        (account.day, account.day_bytes) = (day, before.saturating_add(bytes));
    })
}

pub(crate) fn add_to_stored_bytes(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<(), RowError> {
    if is_item_backfilled(rows, id)? { adjust_stored_bytes(rows, item, u64::saturating_add) } else { Ok(()) }
}

pub(crate) fn subtract_from_stored_bytes(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<(), RowError> {
    if is_item_backfilled(rows, id)? { adjust_stored_bytes(rows, item, u64::saturating_sub) } else { Ok(()) }
}

/// Counts the next page of the items that were sealed under earlier rules. Every tick does.
pub(crate) fn backfill_next_page(rows: &mut dyn Rows) -> Result<(), RowError> {
    index::take_next_backfill_page(rows, &COUNTED, &())?
        .iter()
        .try_for_each(|(_, item)| adjust_stored_bytes(rows, item, u64::saturating_add))
}

/// An item that [`backfill_next_page`] has yet to reach is left to it.
fn is_item_backfilled(rows: &dyn Rows, id: ItemId) -> Result<bool, RowError> {
    Ok(COUNTED.read(rows, &())?.is_some_and(|counted| match counted {
        IndexCoverage::All => true,
        IndexCoverage::Through(last) => id.as_bytes()[..] <= last[..],
    }))
}

fn adjust_stored_bytes(rows: &mut dyn Rows, item: &ItemRow, with: fn(u64, u64) -> u64) -> Result<(), RowError> {
    let whose = quota_holders(&item.sent_by, &item.description);
    change_accounts(rows, whose, |account| account.stored_bytes = with(account.stored_bytes, item.original.size_bytes))
}

fn quota_holders(sender: &PrincipalId, about: &Description) -> [QuotaHolder; 2] {
    [QuotaHolder::Principal(Some(sender.clone())), QuotaHolder::Unit(Some(about.unit.clone()))]
}

fn read_account(rows: &dyn Rows, holder: QuotaHolder) -> Result<QuotaAccountRow, RowError> {
    let stored = ACCOUNTS.read(rows, &holder)?;
    Ok(stored.unwrap_or_else(|| QuotaAccountRow {
        holder,
        own: Quota::default(),
        stored_bytes: 0,
        day: 0,
        day_bytes: 0,
    }))
}

fn change_accounts(
    rows: &mut dyn Rows,
    holders: impl IntoIterator<Item = QuotaHolder>,
    how: impl Fn(&mut QuotaAccountRow),
) -> Result<(), RowError> {
    for holder in holders {
        let mut row = read_account(rows, holder)?;
        how(&mut row);
        ACCOUNTS.write(rows, &row.holder, &row);
    }
    Ok(())
}

const fn beijing_day_number(at: UnixMillis) -> i64 {
    at.plus_ms(CHINA_MS).0.div_euclid(DAY_MS)
}
