//! Counts what a draw selects from, a few items at a time.
//!
//! A draw looks at up to [`limits::DRAW_LOOKED_MAX`] items, and a replica does nothing else while it applies a command.
//! So the caller repeats the command until the draw is recorded. Each command looks at the next
//! [`limits::DRAW_STEP_ITEMS`] items, and the one that reaches the last of them records the draw. The items found so
//! far wait in rows of their own. They leave no record yet: there is no seed, and a count that is not continued is
//! dropped.

use std::collections::BTreeMap;

use minicbor::bytes::ByteVec;
use strongroom_types::{
    ItemId, PrincipalId, ProfileName, Reason, Refusal, Rule, UnitId, UnixMillis, limits, msg,
    rows::{Key, RowError, Rows, Table},
};

use crate::{
    base::{
        clock::{self, WALL_AHEAD_MS_MAX},
        step::Stop,
    },
    inspection::draw::{DRAW_COUNTED, DRAW_COUNTS, RecordDraw},
    item::{ITEMS, ITEMS_BY_UNIT, query::HoldQuery},
    registers::{decision::Decision, unit::UNITS},
};

/// Counts that one inspector may have open. The limit keeps an inspector who breaks off one draw after another from
/// using up [`limits::DRAWS_OPEN_MAX`], which all inspectors share.
const COUNTS_OF_ONE_MAX: usize = 2;

/// A count that goes on.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PopulationCountRow {
    /// The person who draws.
    #[n(0)]
    pub inspector: PrincipalId,
    /// From what.
    #[n(1)]
    pub query: HoldQuery,
    /// Compliance time at which it began.
    #[n(2)]
    pub since: UnixMillis,
    /// How far it is.
    #[n(3)]
    pub walk: PopulationWalk,
    /// Pages of items found until now.
    #[n(4)]
    pub pages: u64,
}

/// A walk over the items that a query can cover: unit by unit, newest first.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PopulationWalk {
    /// The unit whose items come next; none when it is over.
    #[n(0)]
    pub unit: Option<UnitId>,
    /// Byte key of the last of them that was looked at.
    #[n(1)]
    pub after: Option<ByteVec>,
    #[n(2)]
    pub looked: u64,
    /// Items that the query covers.
    #[n(3)]
    pub found: u64,
    /// The profiles that these were sealed under, each with a unit where one was.
    #[n(4)]
    pub profiles: BTreeMap<ProfileName, UnitId>,
}

/// The result of one step of a count.
pub(crate) enum Counted {
    /// The count of this number goes on.
    Partly(u64),
    /// Every item that the query covers, and the profiles that they were sealed under.
    Wholly(Vec<ItemId>, BTreeMap<ProfileName, UnitId>),
}

impl PopulationWalk {
    /// A walk that has not looked at anything.
    /// Refuses with `NOT_FOUND` where the query names a unit that is not there.
    pub fn begin(rows: &(impl Rows + ?Sized), query: &HoldQuery) -> Result<Self, Stop> {
        let unit = match &query.unit {
            Some(unit) if UNITS.read(rows, unit)?.is_none() => {
                return Err(Refusal::not_found(msg!("the-unit", unit)).into());
            }
            Some(unit) => Some(unit.clone()),
            None => unit_after(rows, None)?,
        };
        Ok(Self { unit, after: None, looked: 0, found: 0, profiles: BTreeMap::new() })
    }

    /// Whether everything was looked at.
    #[must_use]
    pub const fn is_finished(&self) -> bool {
        self.unit.is_none()
    }

    /// Looks at the next [`limits::DRAW_STEP_ITEMS`] items, and gives those that the query covers.
    ///
    /// An item that was sealed before the period begins was not recorded in it, whatever its device says: so a unit's
    /// items, newest first, are looked at only back to there. Refuses where a draw would be too large.
    pub fn next_page(&mut self, rows: &(impl Rows + ?Sized), query: &HoldQuery) -> Result<Vec<ItemId>, Stop> {
        let from = query.from.unwrap_or_default();
        let mut items = Vec::new();
        let mut left = limits::DRAW_STEP_ITEMS;
        while left > 0 {
            let Some(unit) = self.unit.clone() else { break };
            let page = ITEMS_BY_UNIT.scan(rows, &unit, self.after.as_ref().map(|key| key.as_slice()), left)?;
            let mut ended = page.len() < left;
            // A unit without items costs a look as well: there can be many.
            left -= page.len().max(1);
            for (key, id) in page {
                self.after = Some(key.into());
                let Some(item) = ITEMS.read(rows, &id)? else { continue };
                // Two seals can be out of order by as much as a proposer's clock may be ahead.
                if item.sealed_at.plus_ms(WALL_AHEAD_MS_MAX) < from {
                    ended = true;
                    break;
                }
                // It was recorded long before its seal, and would fall into the draws of every month since.
                if item.is_left_out_of_reports() {
                    continue;
                }
                self.looked += 1;
                if item.description.is_paper_document()
                    || item.description.is_companion()
                    || item.description.derived.is_some()
                {
                    continue;
                }
                if item.sealed_at >= from && query.covers_item(rows, &item)? {
                    self.found += 1;
                    self.profiles.entry(item.retention.profile).or_insert_with(|| unit.clone());
                    items.push(id);
                }
            }
            if self.looked > limits::DRAW_LOOKED_MAX as u64 || self.found > limits::DRAW_ITEMS_MAX as u64 {
                return Err(too_many_items_refusal(self.found).into());
            }
            if ended {
                self.after = None;
                self.unit = if query.unit.is_some() { None } else { unit_after(rows, Some(&unit))? };
            }
        }
        Ok(items)
    }
}

/// Takes the count that a command goes on with by one step; where it names none that is there, a new one begins.
pub(crate) fn continue_count(
    decision: &mut Decision<'_>,
    inspector: &PrincipalId,
    command: &RecordDraw,
) -> Result<Counted, Stop> {
    let (number, mut row) = match find_count_to_continue(&*decision.rows, inspector, command)? {
        Some(known) => known,
        None => new_count(decision, inspector, &command.query)?,
    };
    let found = row.walk.next_page(&*decision.rows, &command.query)?;
    if !row.walk.is_finished() {
        DRAW_COUNTED.write(decision.rows, &(number, row.pages), &encode_item_ids(&found));
        row.pages += 1;
        DRAW_COUNTS.write(decision.rows, &number, &row);
        return Ok(Counted::Partly(number));
    }
    let mut items = read_item_id_pages(&*decision.rows, &DRAW_COUNTED, &number)?;
    items.extend(found);
    remove_count(decision, number, &row);
    Ok(Counted::Wholly(items, row.walk.profiles))
}

/// Drops counts that were not finished in time.
pub(crate) fn drop_expired_counts(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let t = clock::read(&*decision.rows)?.t;
    for (number, row) in open_counts(&*decision.rows)? {
        if t.ms_since(row.since) >= limits::DRAW_COUNT_MS {
            remove_count(decision, number, &row);
        }
    }
    Ok(())
}

/// Items in one page of a list of ids, 16 bytes each.
pub(crate) fn encode_item_ids(items: &[ItemId]) -> ByteVec {
    items.iter().flat_map(|item| *item.as_bytes()).collect::<Vec<_>>().into()
}

/// The items of every page under this key.
pub(crate) fn read_item_id_pages<K: Key>(
    rows: &(impl Rows + ?Sized),
    table: &Table<(K, u64), ByteVec>,
    key: &K,
) -> Result<Vec<ItemId>, RowError> {
    let mut items = Vec::new();
    let mut after = None::<Vec<u8>>;
    loop {
        let pages = table.scan(rows, key, after.as_deref(), 8)?;
        let Some((last, _)) = pages.last() else { return Ok(items) };
        after = Some(last.clone());
        for (_, page) in pages {
            let (ids, rest) = page.as_chunks::<16>();
            if !rest.is_empty() {
                let detail = "a page of items ends within one".to_owned();
                return Err(RowError::Corrupt { table: table.name, detail });
            }
            items.extend(ids.iter().map(|id| ItemId::new(*id)));
        }
    }
}

fn find_count_to_continue(
    rows: &(impl Rows + ?Sized),
    inspector: &PrincipalId,
    command: &RecordDraw,
) -> Result<Option<(u64, PopulationCountRow)>, RowError> {
    let Some(number) = command.count else { return Ok(None) };
    let row = DRAW_COUNTS.read(rows, &number)?;
    Ok(row.filter(|row| row.inspector == *inspector && row.query == command.query).map(|row| (number, row)))
}

fn new_count(
    decision: &Decision<'_>,
    inspector: &PrincipalId,
    query: &HoldQuery,
) -> Result<(u64, PopulationCountRow), Stop> {
    let standing = open_counts(&*decision.rows)?;
    if standing.iter().filter(|(_, row)| row.inspector == *inspector).count() >= COUNTS_OF_ONE_MAX {
        let message = msg!("draw-counting-inspector-limit", max = COUNTS_OF_ONE_MAX, inspector);
        refuse!(Overloaded, Rule::C7, message, msg!("hint-retry-draw-count-later"));
    }
    if standing.len() >= limits::DRAWS_OPEN_MAX {
        let message = msg!("draw-counting-cluster-limit", count = standing.len());
        refuse!(Overloaded, Rule::C7, message, msg!("hint-retry-draw-count-later"));
    }
    let number = standing.last().map_or(1, |(newest, _)| newest + 1);
    let since = clock::read(&*decision.rows)?.t;
    let walk = PopulationWalk::begin(&*decision.rows, query)?;
    Ok((number, PopulationCountRow { inspector: inspector.clone(), query: query.clone(), since, walk, pages: 0 }))
}

fn open_counts(rows: &(impl Rows + ?Sized)) -> Result<Vec<(u64, PopulationCountRow)>, RowError> {
    let listed = DRAW_COUNTS.scan(rows, &(), None, limits::DRAWS_OPEN_MAX)?;
    let numbered = |(key, row): (Vec<u8>, PopulationCountRow)| match key.as_slice().try_into() {
        Ok(number) => Ok((u64::from_be_bytes(number), row)),
        Err(_) => Err(RowError::Corrupt { table: DRAW_COUNTS.name, detail: "a key is no number".to_owned() }),
    };
    listed.into_iter().map(numbered).collect()
}

fn remove_count(decision: &mut Decision<'_>, number: u64, row: &PopulationCountRow) {
    for page in 0..row.pages {
        DRAW_COUNTED.remove(decision.rows, &(number, page));
    }
    DRAW_COUNTS.remove(decision.rows, &number);
}

fn unit_after(rows: &(impl Rows + ?Sized), unit: Option<&UnitId>) -> Result<Option<UnitId>, RowError> {
    let next = UNITS.scan(rows, &(), unit.map(Key::to_bytes).as_deref(), 1)?;
    Ok(next.into_iter().next().map(|(_, row)| row.id))
}

fn too_many_items_refusal(found: u64) -> Refusal {
    let items = limits::DRAW_ITEMS_MAX;
    let looked = limits::DRAW_LOOKED_MAX;
    Refusal::new(
        Reason::InvalidArgument,
        Rule::C7,
        msg!("draw-population-too-large", max_scanned = looked, max_population = items, count = found),
        msg!("hint-split-draw"),
    )
}
