//! The part of each row that decides how long something is kept, as far as records determine it.
//!
//! The retention digest ([`crate::audit::digest`]) is a digest of these parts. An auditor makes the same from the
//! records alone ([`crate::audit::replay`]), so everything here must be in a record. The handler and the name of a
//! case, for example, decide nothing and are left out. A row that counts whole stands under its own type.
//!
//! A row of table `n` counts under the same number and key.

use strongroom_types::{
    ActivityId, BatchId, CaseId, DeviceId, HoldId, ItemId, Message, ProfileName, RecordSeq, UnitId, UnixMillis, msg,
    rows::{RowError, Rows, Table, TableId, encode},
};

use crate::{
    base::check::{labels_digest, sha256},
    disposal::{self, BatchItemRow, BatchRow, ItemFate},
    item::{
        self, ItemRow, query,
        tombstone::{self, Tombstone},
    },
    keeping::{
        self, KeepingRow,
        case::{self, BindingRow, CaseArchivingRow, CaseRow, CaseState},
        correction::{self, CorrectionRow, Mistake},
        hold::{self, HoldRow, HoldState},
        paper,
        shared::{self, ActivityKeepingRow},
        transfer::{self, TransferRow},
    },
    registers::unit::{self, UnitEnd, UnitRow},
    rulebook::{
        in_force::{self, ProfileRow},
        minimum_retention::{self, Retention, VersionsRow},
    },
};

pub const UNITS: Table<UnitId, KeptUnit> = retype_table_values(&unit::UNITS);

/// Versions of profiles.
pub const PROFILES: Table<(ProfileName, u64), KeptProfile> = retype_table_values(&in_force::PROFILES);

pub const ITEMS: Table<ItemId, KeptItem> = retype_table_values(&item::ITEMS);

/// The keeping of single items: extensions, triggers, restriction and class.
pub const KEEPING: Table<ItemId, KeepingRow> = retype_table_values(&keeping::KEEPING);

pub const CASES: Table<CaseId, KeptCase> = retype_table_values(&case::CASES);

pub const CASE_ITEMS: Table<(CaseId, ItemId), BindingRow> = retype_table_values(&case::CASE_ITEMS);

/// The index by which an item's cases are found.
pub const CASES_BY_ITEM: Table<(ItemId, CaseId), CaseId> = retype_table_values(&case::CASES_BY_ITEM);

pub const HOLDS: Table<HoldId, KeptHold> = retype_table_values(&hold::HOLDS);

/// Items that a hold names.
pub const HOLDS_BY_ITEM: Table<(ItemId, HoldId), HoldId> = retype_table_values(&hold::HOLDS_BY_ITEM);

/// Cases that a hold names.
pub const HOLDS_BY_CASE: Table<(CaseId, HoldId), HoldId> = retype_table_values(&hold::HOLDS_BY_CASE);

/// Activities that a hold covers whole.
pub const HOLDS_BY_ACTIVITY: Table<(ActivityId, HoldId), HoldId> = retype_table_values(&hold::HOLDS_BY_ACTIVITY);

/// The index by which an item's further activities are found.
pub const ACTIVITIES_BY_ITEM: Table<(ItemId, ActivityId), ActivityId> =
    retype_table_values(&shared::ACTIVITIES_BY_ITEM);

/// Footage that a paper is about.
pub const ITEMS_BY_PAPER: Table<(ItemId, ItemId), ItemId> = retype_table_values(&paper::ITEMS_BY_PAPER);

/// Activities that a paper is about.
pub const ACTIVITIES_BY_PAPER: Table<(ItemId, ActivityId), ActivityId> =
    retype_table_values(&paper::ACTIVITIES_BY_PAPER);

/// The long-term triggers of whole activities.
pub const ACTIVITY_KEEPING: Table<ActivityId, ActivityKeepingRow> = retype_table_values(&shared::ACTIVITY_KEEPING);

/// Holds by query that stand.
pub const QUERY_HOLDS: Table<HoldId, HoldId> = retype_table_values(&hold::QUERY_HOLDS);

pub const CORRECTIONS: Table<u64, KeptCorrection> = retype_table_values(&correction::CORRECTIONS);

/// Floors of each profile.
pub const PROFILE_VERSIONS: Table<ProfileName, VersionsRow> = retype_table_values(&minimum_retention::PROFILE_VERSIONS);

pub const DISPOSALS: Table<u64, KeptBatch> = retype_table_values(&disposal::DISPOSALS);

pub const DISPOSAL_ITEMS: Table<(BatchId, ItemId), KeptFate> = retype_table_values(&disposal::DISPOSAL_ITEMS);

/// Items that went.
pub const TOMBSTONES: Table<ItemId, KeptTombstone> = retype_table_values(&tombstone::TOMBSTONES);

/// Items in a batch that is not decided.
pub const DISPOSAL_BY_ITEM: Table<ItemId, BatchId> = retype_table_values(&disposal::DISPOSAL_BY_ITEM);

/// Cases that changed hands.
pub const CASE_TRANSFERS: Table<(CaseId, RecordSeq), KeptTransfer> = retype_table_values(&transfer::CASE_TRANSFERS);

/// Every table that counts, by number.
pub const TABLES: [TableId; 23] = [
    UNITS.id,
    PROFILES.id,
    ITEMS.id,
    KEEPING.id,
    CASES.id,
    CASE_ITEMS.id,
    CASES_BY_ITEM.id,
    HOLDS.id,
    HOLDS_BY_ITEM.id,
    HOLDS_BY_CASE.id,
    QUERY_HOLDS.id,
    CORRECTIONS.id,
    PROFILE_VERSIONS.id,
    DISPOSALS.id,
    DISPOSAL_ITEMS.id,
    TOMBSTONES.id,
    DISPOSAL_BY_ITEM.id,
    CASE_TRANSFERS.id,
    HOLDS_BY_ACTIVITY.id,
    ACTIVITIES_BY_ITEM.id,
    ACTIVITY_KEEPING.id,
    ITEMS_BY_PAPER.id,
    ACTIVITIES_BY_PAPER.id,
];

/// A unit: under which profile items come with it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KeptUnit {
    #[n(0)]
    pub profile: ProfileName,
    #[n(1)]
    pub ended: Option<UnitEnd>,
}

/// A version of a profile.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KeptProfile {
    /// SHA-256 of its text.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub text: [u8; 32],
    /// Record that activated it.
    #[n(1)]
    pub seq: RecordSeq,
}

/// A sealed item: its retention, and what a hold by query asks.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KeptItem {
    /// Retention as it was sealed.
    #[n(0)]
    pub retention: Retention,
    /// Record of the seal.
    #[n(1)]
    pub seq: RecordSeq,
    /// Wall time of the seal.
    #[n(2)]
    pub sealed_at: UnixMillis,
    #[n(3)]
    pub unit: UnitId,
    #[n(4)]
    pub device: DeviceId,
    /// Activity that it was sealed with.
    #[n(5)]
    pub activity: Option<ActivityId>,
    /// Start by the device's clock.
    #[n(6)]
    pub recorded_start: UnixMillis,
    /// End by the device's clock.
    #[n(7)]
    pub recorded_end: UnixMillis,
    /// [`labels_digest`] of the labels that it was sealed with.
    #[cbor(n(8), with = "minicbor::bytes")]
    pub first_labels: [u8; 32],
    /// Labels that it was given later, in the order of their records.
    #[n(9)]
    pub labels: Vec<KeptLabel>,
    /// Whether it is still in quarantine.
    #[n(10)]
    pub quarantined: bool,
    #[n(11)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub refilings: Vec<item::Refiling>,
}

/// A label that was appended.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KeptLabel {
    /// Record that set it.
    #[n(0)]
    pub seq: RecordSeq,
    #[n(1)]
    pub name: String,
    #[n(2)]
    pub value: String,
}

/// A case: how it stands and until when it keeps.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KeptCase {
    /// Record of its opening.
    #[n(0)]
    pub seq: RecordSeq,
    /// Items that were ever bound to it.
    #[n(1)]
    pub items: u64,
    #[n(2)]
    pub state: CaseState,
    /// Every time that its file was archived.
    #[n(3)]
    pub archives: Vec<CaseArchivingRow>,
}

/// A hold: what it covers and whether it stands.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KeptHold {
    /// Authority that asks for it.
    #[n(0)]
    pub authority: String,
    /// Record of its placing.
    #[n(1)]
    pub seq: RecordSeq,
    /// Items that were named one by one.
    #[n(2)]
    pub items: u64,
    #[n(3)]
    pub cases: Vec<CaseId>,
    /// Queries in the words of records ([`query::describe_query`]), each once.
    #[n(4)]
    pub queries: Vec<String>,
    #[n(5)]
    pub state: KeptHoldState,
    /// Activities that it covers whole.
    #[n(6)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub activities: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum KeptHoldState {
    /// It forbids disposal.
    #[n(0)]
    Standing,
    /// One office has asked for its release, by this record.
    #[n(1)]
    Releasing(#[n(0)] RecordSeq),
    /// Released by these two records.
    #[n(2)]
    Released(#[n(0)] RecordSeq, #[n(1)] RecordSeq),
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KeptCorrection {
    /// The mistake that it corrects.
    #[n(0)]
    pub mistake: Mistake,
    /// Record of the proposal.
    #[n(1)]
    pub proposed: RecordSeq,
    /// Record of the approval.
    #[n(2)]
    pub approved: Option<RecordSeq>,
    /// Compliance time from which it is in force.
    #[n(3)]
    pub in_force: Option<UnixMillis>,
    /// Record by which it was withdrawn.
    #[n(4)]
    pub withdrawn: Option<RecordSeq>,
}

/// A batch of disposal.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KeptBatch {
    /// Record of the proposal.
    #[n(0)]
    pub seq: RecordSeq,
    /// Compliance time before which it cannot be approved.
    #[n(1)]
    pub not_before: UnixMillis,
    #[n(2)]
    pub items: u64,
    /// Where it stands, by name.
    #[n(3)]
    pub state: String,
    #[n(4)]
    pub approvals: Vec<RecordSeq>,
    /// Record of its execution.
    #[n(5)]
    pub executed: Option<RecordSeq>,
}

/// The fate of an item of a batch: `listed`, `disposed`, or the reason for which it dropped out.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KeptFate {
    /// As one word.
    #[n(0)]
    pub fate: String,
}

/// An item that went.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KeptTombstone {
    /// In which batch; none where it was removed to a carrier.
    #[n(0)]
    pub batch: Option<BatchId>,
    #[n(1)]
    pub seq: RecordSeq,
}

/// A case that changed hands: the profile that its items came under.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KeptTransfer {
    /// Unit that has it now.
    #[n(0)]
    pub to: UnitId,
    #[n(1)]
    pub profile: ProfileName,
    #[n(2)]
    pub version: u64,
}

/// The part of a stored row that decides retention; none where it says nothing, or its table does not count.
pub fn retention_relevant_bytes(table: TableId, bytes: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
    Ok(match table.0 {
        n if n == UNITS.id.0 => Some(encode(&kept_unit(&unit::UNITS.decode(bytes)?))),
        n if n == PROFILES.id.0 => Some(encode(&kept_profile(&in_force::PROFILES.decode(bytes)?))),
        n if n == ITEMS.id.0 => Some(encode(&kept_item(&item::ITEMS.decode(bytes)?))),
        n if n == CASES.id.0 => Some(encode(&kept_case(&case::CASES.decode(bytes)?))),
        n if n == HOLDS.id.0 => Some(encode(&kept_hold(&hold::HOLDS.decode(bytes)?))),
        n if n == CORRECTIONS.id.0 => kept_correction(correction::CORRECTIONS.decode(bytes)?).map(|kept| encode(&kept)),
        n if n == DISPOSALS.id.0 => Some(encode(&kept_batch(&disposal::DISPOSALS.decode(bytes)?))),
        n if n == DISPOSAL_ITEMS.id.0 => {
            Some(encode(&audited_fate_of_batch_item(&disposal::DISPOSAL_ITEMS.decode(bytes)?)))
        }
        n if n == TOMBSTONES.id.0 => kept_tombstone(&tombstone::TOMBSTONES.decode(bytes)?).map(|kept| encode(&kept)),
        n if n == CASE_TRANSFERS.id.0 => {
            kept_transfer(&transfer::CASE_TRANSFERS.decode(bytes)?).map(|kept| encode(&kept))
        }
        // Auditors of earlier releases know only the newest restriction, and must come to the same digest.
        n if n == KEEPING.id.0 => match KEEPING.decode(bytes)? {
            KeepingRow { restrictions: None, .. } => Some(bytes.to_vec()),
            row => Some(encode(&KeepingRow { restrictions: None, ..row })),
        },
        // These count whole.
        _ if affects_retention(table) => Some(bytes.to_vec()),
        _ => None,
    })
}

/// Whether rows of this table count.
#[must_use]
pub fn affects_retention(table: TableId) -> bool {
    TABLES.contains(&table)
}

/// The name of a table that counts, where people read it.
#[must_use]
pub fn table_name(table: TableId) -> &'static str {
    let names = [
        (UNITS.id, UNITS.name),
        (PROFILES.id, PROFILES.name),
        (ITEMS.id, ITEMS.name),
        (KEEPING.id, KEEPING.name),
        (CASES.id, CASES.name),
        (CASE_ITEMS.id, CASE_ITEMS.name),
        (CASES_BY_ITEM.id, CASES_BY_ITEM.name),
        (HOLDS.id, HOLDS.name),
        (HOLDS_BY_ITEM.id, HOLDS_BY_ITEM.name),
        (HOLDS_BY_CASE.id, HOLDS_BY_CASE.name),
        (QUERY_HOLDS.id, QUERY_HOLDS.name),
        (CORRECTIONS.id, CORRECTIONS.name),
        (PROFILE_VERSIONS.id, PROFILE_VERSIONS.name),
        (DISPOSALS.id, DISPOSALS.name),
        (DISPOSAL_ITEMS.id, DISPOSAL_ITEMS.name),
        (TOMBSTONES.id, TOMBSTONES.name),
        (DISPOSAL_BY_ITEM.id, DISPOSAL_BY_ITEM.name),
        (CASE_TRANSFERS.id, CASE_TRANSFERS.name),
        (HOLDS_BY_ACTIVITY.id, HOLDS_BY_ACTIVITY.name),
        (ACTIVITIES_BY_ITEM.id, ACTIVITIES_BY_ITEM.name),
        (ACTIVITY_KEEPING.id, ACTIVITY_KEEPING.name),
        (ITEMS_BY_PAPER.id, ITEMS_BY_PAPER.name),
        (ACTIVITIES_BY_PAPER.id, ACTIVITIES_BY_PAPER.name),
    ];
    names.into_iter().find(|(id, _)| *id == table).map_or("other", |(_, name)| name)
}

/// A stored key (the table's number, then the key) in words.
#[must_use]
pub fn describe_key(stored: &[u8]) -> String {
    let Some((table, key)) = stored.split_first() else { return String::new() };
    let table = TableId(*table);
    let item = |bytes: &[u8]| ItemId::try_from(bytes).map_or_else(|_| printable_key(bytes), |item| item.to_string());
    let first = key.split_at_checked(16);
    let last = key.len().checked_sub(16).and_then(|at| key.split_at_checked(at));
    let told = match (first, last) {
        (Some((head, rest)), _) if table == ITEMS_BY_PAPER.id => format!("{} {}", item(head), item(rest)),
        (Some((head, rest)), _)
            if [CASES_BY_ITEM.id, HOLDS_BY_ITEM.id, ACTIVITIES_BY_ITEM.id, ACTIVITIES_BY_PAPER.id].contains(&table) =>
        {
            format!("{} {}", item(head), printable_key(rest))
        }
        (_, Some((rest, tail))) if [CASE_ITEMS.id, DISPOSAL_ITEMS.id].contains(&table) => {
            format!("{} {}", printable_key(rest), item(tail))
        }
        _ if [ITEMS.id, KEEPING.id, TOMBSTONES.id, DISPOSAL_BY_ITEM.id].contains(&table) => item(key),
        _ => printable_key(key),
    };
    format!("{} {told}", table_name(table))
}

/// Names as they are, with a space between them; other bytes in hexadecimal.
fn printable_key(bytes: &[u8]) -> String {
    let text = std::str::from_utf8(bytes).ok().filter(|text| !text.chars().any(|c| c.is_control() && c != '\0'));
    match text {
        Some(text) => text.trim_end_matches('\0').replace('\0', " "),
        None => bytes.iter().map(|byte| format!("{byte:02x}")).collect(),
    }
}

/// One row, in words that a person can compare.
#[must_use]
pub fn describe_row(table: TableId, value: &[u8]) -> Message {
    fn describe_decoded_row<V: std::fmt::Debug + for<'b> minicbor::Decode<'b, ()>>(value: &[u8]) -> Message {
        minicbor::decode::<V>(value)
            .map_or_else(|_| msg!("retained-row-undecodable"), |row| Message::text(format_args!("{row:?}")))
    }
    match table.0 {
        n if n == UNITS.id.0 => describe_decoded_row::<KeptUnit>(value),
        n if n == PROFILES.id.0 => describe_decoded_row::<KeptProfile>(value),
        n if n == ITEMS.id.0 => describe_decoded_row::<KeptItem>(value),
        n if n == KEEPING.id.0 => describe_decoded_row::<KeepingRow>(value),
        n if n == CASES.id.0 => describe_decoded_row::<KeptCase>(value),
        n if n == CASE_ITEMS.id.0 => describe_decoded_row::<BindingRow>(value),
        n if n == CASES_BY_ITEM.id.0 => describe_decoded_row::<CaseId>(value),
        n if n == HOLDS.id.0 => describe_decoded_row::<KeptHold>(value),
        n if n == CORRECTIONS.id.0 => describe_decoded_row::<KeptCorrection>(value),
        n if n == PROFILE_VERSIONS.id.0 => describe_decoded_row::<VersionsRow>(value),
        n if n == DISPOSALS.id.0 => describe_decoded_row::<KeptBatch>(value),
        n if n == DISPOSAL_ITEMS.id.0 => describe_decoded_row::<KeptFate>(value),
        n if n == TOMBSTONES.id.0 => describe_decoded_row::<KeptTombstone>(value),
        n if n == DISPOSAL_BY_ITEM.id.0 => describe_decoded_row::<BatchId>(value),
        n if n == CASE_TRANSFERS.id.0 => describe_decoded_row::<KeptTransfer>(value),
        n if [ACTIVITIES_BY_ITEM.id.0, ACTIVITIES_BY_PAPER.id.0].contains(&n) => {
            describe_decoded_row::<ActivityId>(value)
        }
        n if n == ITEMS_BY_PAPER.id.0 => describe_decoded_row::<ItemId>(value),
        n if n == ACTIVITY_KEEPING.id.0 => describe_decoded_row::<ActivityKeepingRow>(value),
        _ => describe_decoded_row::<HoldId>(value),
    }
}

/// A row that counts: its stored key, which is the table's number and the key, and what counts of it.
pub type StoredRow = (Vec<u8>, Vec<u8>);

/// Up to `limit` rows that count, with stored keys (table, then key) behind `after`.
pub fn read_page(rows: &(impl Rows + ?Sized), after: &[u8], limit: usize) -> Result<Vec<StoredRow>, RowError> {
    let mut found = Vec::new();
    let mut tables = TABLES;
    tables.sort_unstable();
    let (first, mut last) = match after.split_first() {
        Some((table, key)) => (TableId(*table), Some(key.to_vec())),
        None => (TableId(0), None),
    };
    for table in tables.into_iter().filter(|table| *table >= first) {
        let mut behind = if table == first { last.take() } else { None };
        while found.len() < limit {
            let from = behind.as_ref().map_or_else(Vec::new, |key| [key.as_slice(), &[0]].concat());
            let stored = rows.scan(table, &from, std::ops::Bound::Unbounded, limit - found.len())?;
            let Some((newest, _)) = stored.last() else { break };
            behind = Some(newest.clone());
            for (key, value) in stored {
                if let Some(kept) = retention_relevant_bytes(table, &value)? {
                    found.push(([&[table.0], key.as_slice()].concat(), kept));
                }
            }
        }
    }
    Ok(found)
}

const fn retype_table_values<K, V, S>(table: &Table<K, S>) -> Table<K, V>
where
    K: strongroom_types::rows::Key,
    V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
{
    Table::new(table.id.0, table.name)
}

fn kept_unit(row: &UnitRow) -> KeptUnit {
    KeptUnit { profile: row.profile.clone(), ended: row.ended.clone() }
}

fn kept_profile(row: &ProfileRow) -> KeptProfile {
    KeptProfile { text: sha256(row.toml.as_bytes()), seq: row.seq }
}

fn kept_item(row: &ItemRow) -> KeptItem {
    let mut labels = Vec::new();
    for (name, values) in &row.labels {
        let later = values.iter().filter(|value| value.seq != row.seq);
        labels.extend(later.map(|value| KeptLabel { seq: value.seq, name: name.clone(), value: value.value.clone() }));
    }
    labels.sort_by_key(|label| label.seq);
    let first = row.labels.iter().filter_map(|(name, values)| {
        let first = values.iter().find(|value| value.seq == row.seq)?;
        Some((name.clone(), first.value.clone()))
    });
    let as_sealed = row.description_as_sealed();
    KeptItem {
        retention: row.retention.clone(),
        seq: row.seq,
        sealed_at: row.sealed_at,
        unit: row.description.unit.clone(),
        device: as_sealed.device,
        activity: row.description.activity.clone(),
        recorded_start: as_sealed.recorded_start,
        recorded_end: as_sealed.recorded_end,
        first_labels: labels_digest(&first.collect()),
        labels,
        quarantined: row.quarantined,
        refilings: row.refilings.clone(),
    }
}

fn kept_case(row: &CaseRow) -> KeptCase {
    KeptCase { seq: row.seq, items: row.items, state: row.state.clone(), archives: row.archives.clone() }
}

fn kept_hold(row: &HoldRow) -> KeptHold {
    let mut queries: Vec<String> = Vec::new();
    for query in row.queries.iter().map(query::describe_query) {
        if !queries.contains(&query) {
            queries.push(query);
        }
    }
    KeptHold {
        authority: row.authority.clone(),
        seq: row.seq,
        items: row.items,
        cases: row.cases.clone(),
        queries,
        state: match &row.state {
            HoldState::Standing => KeptHoldState::Standing,
            HoldState::Releasing(first, _) => KeptHoldState::Releasing(first.seq),
            HoldState::Released(first, second, _) => KeptHoldState::Released(first.seq, second.seq),
        },
        activities: row.activities,
    }
}

/// None for outages: they decide only what the clock is compared with, and keep no item.
fn kept_correction(row: CorrectionRow) -> Option<KeptCorrection> {
    match row.mistake {
        Mistake::Outages(_) => return None,
        Mistake::Extension(..) | Mistake::Trigger(..) | Mistake::Binding(..) | Mistake::Archive(..) => {}
    }
    Some(KeptCorrection {
        mistake: row.mistake,
        proposed: row.proposed.seq,
        approved: row.approved.as_ref().map(|approved| approved.step.seq),
        in_force: row.approved.as_ref().map(|approved| approved.in_force),
        withdrawn: row.withdrawn.map(|step| step.seq),
    })
}

fn kept_batch(row: &BatchRow) -> KeptBatch {
    KeptBatch {
        seq: row.seq,
        not_before: row.not_before,
        items: u64::from(row.items),
        state: row.state.name().to_owned(),
        approvals: row.approvals.iter().map(|step| step.seq).collect(),
        executed: row.execution.as_ref().map(|execution| execution.step.seq),
    }
}

fn audited_fate_of_batch_item(row: &BatchItemRow) -> KeptFate {
    let fate = match &row.fate {
        ItemFate::Listed => "listed",
        ItemFate::Disposed => "disposed",
        ItemFate::Dropped(refusal) => refusal.reason.name(),
    };
    KeptFate { fate: fate.to_owned() }
}

fn kept_tombstone(row: &Tombstone) -> Option<KeptTombstone> {
    match row {
        Tombstone::Disposed(item) => Some(KeptTombstone { batch: Some(item.batch), seq: item.disposed_by }),
        Tombstone::Removed(item) => Some(KeptTombstone { batch: None, seq: item.removed_by }),
        // An upload that was never sealed was never kept.
        Tombstone::Expired(..) => None,
    }
}

fn kept_transfer(row: &TransferRow) -> Option<KeptTransfer> {
    let receipt = row.state.receipt()?;
    Some(KeptTransfer { to: row.to.clone(), profile: receipt.profile.clone(), version: receipt.version })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::REQUESTS;

    #[test]
    fn every_table_that_counts_has_a_name() {
        for table in TABLES {
            assert_ne!(table_name(table), "other", "{table:?}");
        }
        assert_eq!(table_name(REQUESTS.id), "other");
    }
}
