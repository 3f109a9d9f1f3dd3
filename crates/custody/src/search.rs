//! Finds items among millions, by words, pinyin, unit, time, device and case (`docs/dev/design/applications.md`).
//!
//! Whether an item fits is decided by its [`SearchEntry`] alone. The other tables only say which cards need not be read. A search does a
//! bounded amount of work; when that is spent, it says where to go on.

pub mod card;
pub mod due;
pub mod filing;
mod merge;
pub mod visits;

use std::ops::Bound;

use strongroom_types::{
    CaseId, DeviceId, ItemDigest, ItemId, UnitId, UnixMillis, limits,
    rows::{Key, RowError, Rows, encode},
    time::{CHINA_MS, DAY_MS},
};

use self::{
    card::{Field, IndexPosition, SearchEntry},
    filing::{CARDS, DAYS, POSTINGS, TEXTS, TermDigest},
    merge::Merge,
};
use crate::{
    base::{check::all_rows, clock, meter::Meter, names, step::Stop},
    item::{
        ITEMS, bytes,
        index::Period,
        words::{self, Wanted, id_range_for_prefix},
    },
    keeping::{self, case, correction, transfer::check_rights_over_item_of_unit},
    registers::{
        access::{PrincipalRow, require_within_unit},
        equipment::DEVICES,
        unit::{self, UNITS},
    },
};

/// A search for items that meet every condition.
#[derive(Clone, Debug, Default)]
pub struct Query {
    /// Words, each in any text of the card.
    pub text: String,
    /// Words in an officer's name or certificate number.
    pub officer: String,
    /// Words in the party's name.
    pub party: String,
    /// Words in the place.
    pub place: String,
    /// None for all that the caller's rights reach.
    pub unit: Option<UnitId>,
    /// When the recording began, by corrected time.
    pub period: Period,
    pub device: Option<DeviceId>,
    pub case: Option<CaseId>,
    pub unlabelled: bool,
    pub quarantined: bool,
    /// Recorded or uploaded by the caller.
    pub mine: bool,
}

/// Which page is asked for, and how much work it may take. No limit changes what all pages have together.
#[derive(Clone, Copy, Debug)]
pub struct PageRequest {
    pub from: IndexPosition,
    pub size: usize,
    /// In short rows read in order. Once the page is full, hits are counted until a quarter of it is spent.
    pub cost_max: usize,
    /// So many cards are read sooner than the list of texts.
    pub cards_max: u64,
    /// The cost at which the list of texts is given up.
    pub texts_cost_max: usize,
    /// A word that is in more texts is met soon enough among the cards.
    pub terms_max: usize,
}

/// A page of a search.
#[derive(Debug, Default)]
pub struct ResultPage {
    pub hits: Vec<Hit>,
    /// Where the next page begins.
    pub next: Option<IndexPosition>,
    /// From the first of this page on.
    pub count: u64,
    pub count_is_exact: bool,
}

/// An item that was found.
#[derive(Debug)]
pub struct Hit {
    /// Without the lines that are not the caller's to see.
    pub card: SearchEntry,
    pub position: IndexPosition,
    /// The values that the words stand for here.
    pub matches: Vec<String>,
}

impl PageRequest {
    /// With the limits that nodes use.
    #[must_use]
    pub const fn new(from: IndexPosition, size: usize) -> Self {
        Self { from, size, cost_max: 120_000, cards_max: 20_000, texts_cost_max: 1_000_000, terms_max: 2000 }
    }
}

/// A page of the items that fit, the latest recording first.
/// Refuses with `OUTSIDE_UNIT`, `NOT_FOUND` of a unit, or `INVALID_ARGUMENT` for too many words.
pub fn find_items(rows: &dyn Rows, who: &PrincipalRow, query: &Query, page: PageRequest) -> Result<ResultPage, Stop> {
    let device = query.device.as_ref().map(|device| names::registered_spelling(rows, &DEVICES, device)).transpose()?;
    let case = query.case.as_ref().map(|id| names::registered_spelling(rows, &case::CASES, id)).transpose()?;
    let query = &Query { device, case, ..query.clone() };
    let search = Search {
        who,
        query,
        units: resolve_units_to_search(rows, who, query.unit.as_ref())?,
        words: parse_query_words(rows, query)?,
    };
    let mut at = query.period.to.map_or(page.from, |to| page.from.max(IndexPosition::first_at_instant(to.plus_ms(-1))));
    let mut lists = search.posting_lists(rows, at, page)?;
    let mut cards = Merge::new(CARDS.id);
    search.units.iter().for_each(|unit| cards.add_range(unit, at));
    let rows = &Meter::new(rows);
    let mut found = ResultPage::default();
    loop {
        let next = if lists.is_empty() {
            search.next_card(rows, &mut cards, at)
        } else {
            search.step_posting_intersection(rows, &mut lists, at)
        };
        let within =
            |(position, _): &(IndexPosition, _)| query.period.from.is_none_or(|from| position.timestamp() >= from);
        let Some((position, seen)) = next?.filter(within) else {
            return Ok(ResultPage { count_is_exact: true, ..found });
        };
        if found.next.is_some()
            && start_of_beijing_day(position.timestamp()) < start_of_beijing_day(at.timestamp())
            && let Some(count) =
                search.count_hits_from_day_totals(rows, position.timestamp())?.map(|rest| found.count + rest)
        {
            let max = limits::SEARCH_COUNT_MAX;
            return Ok(ResultPage { count: count.min(max), count_is_exact: count <= max, ..found });
        }
        at = if matches!(seen, Seen::NotYet) { position } else { position.next() };
        if let Seen::Card(unit, card) = seen
            && let Some(card) = search.visible_card_if_matching(rows, &unit, card)?
        {
            if found.count == limits::SEARCH_COUNT_MAX {
                return Ok(found);
            }
            found.count += 1;
            if found.hits.len() < page.size {
                found.hits.push(Hit { matches: search.matched_text_parts(&card), card, position });
            } else {
                found.next.get_or_insert(position);
            }
        }
        if found.next.is_some() && rows.cost() > page.cost_max / 4 {
            return Ok(found);
        }
        if rows.cost() > page.cost_max {
            // `at` may tell when another unit recorded something with these words. The caller's next own card does not.
            let next = match search.follows_case_across_units() {
                true => Some(at),
                false => cards.seek_first_row(rows, at)?.map(|head| head.position),
            };
            return Ok(ResultPage { next, count_is_exact: next.is_none(), ..found });
        }
    }
}

/// Whether the indexes that this search reads have every item. After an upgrade they are filled tick by tick.
pub fn are_indexes_complete(rows: &dyn Rows, query: &Query) -> Result<bool, Stop> {
    let has_digest = parse_query_words(rows, query)?.iter().any(|one| one.word.text().parse::<ItemDigest>().is_ok());
    Ok(filing::is_index_complete(rows)?
        && (!has_digest || bytes::CAUGHT_UP.read(rows, &())? == Some(bytes::BackfillPosition::All)))
}

/// How many items these units have of each of `count` days, the last of which holds `last`. The earliest day comes first.
pub fn items_per_day(
    rows: &dyn Rows,
    units: &[UnitId],
    last: UnixMillis,
    count: u16,
) -> Result<Vec<(UnixMillis, u64)>, RowError> {
    let last = start_of_beijing_day(last);
    let mut days: Vec<_> = (0..count).rev().map(|back| (last.plus_ms(-i64::from(back) * DAY_MS), 0)).collect();
    let first = days.first().map_or(last, |(day, _)| *day);
    for unit in units {
        for (day, items) in read_day_counts(rows, unit, [first, last])? {
            if let Ok(index) = days.binary_search_by_key(&day, |(day, _)| *day) {
                days[index].1 += items;
            }
        }
    }
    Ok(days)
}

/// Puts in place of each count of [`items_per_day`] how many items of that day fit, and answers whether it has counted them all.
pub fn recount_days_for_query(
    rows: &dyn Rows,
    who: &PrincipalRow,
    query: Query,
    days: &mut [(UnixMillis, u64)],
) -> Result<bool, Stop> {
    let period =
        Period { from: days.first().map(|(day, _)| *day), to: days.last().map(|(day, _)| day.plus_ms(DAY_MS)) };
    // The limits on cost and on the count end this page.
    let found =
        find_items(rows, who, &Query { period, ..query }, PageRequest::new(IndexPosition::default(), usize::MAX))?;
    days.iter_mut().for_each(|(_, items)| *items = 0);
    for hit in &found.hits {
        if let Ok(index) = days.binary_search_by_key(&start_of_beijing_day(hit.position.timestamp()), |(day, _)| *day) {
            days[index].1 += 1;
        }
    }
    Ok(found.count_is_exact)
}

/// The unit that is asked for, or else all that somebody's rights reach. Refuses with `NOT_FOUND` or `OUTSIDE_UNIT`.
pub fn resolve_units_to_search(
    rows: &dyn Rows,
    who: &PrincipalRow,
    asked: Option<&UnitId>,
) -> Result<Vec<UnitId>, Stop> {
    match (asked, &who.unit) {
        (Some(asked), _) => {
            require_within_unit(who, asked)?;
            Ok(vec![unit::read_live_or_ended(rows, asked)?.id])
        }
        (None, Some(own)) => Ok([own].into_iter().chain(&who.formers).cloned().collect()),
        (None, None) => Ok(all_rows(&UNITS, rows)?.into_iter().map(|row| row.id).collect()),
    }
}

/// The cases that an item is evidence of now. Its card also has those that it was bound to by mistake.
pub fn cases_of_item(rows: &dyn Rows, item: ItemId) -> Result<Vec<CaseId>, RowError> {
    let mut cases = Vec::new();
    for (case, binding) in case::all_bindings_of_item(rows, item)? {
        if binding.corrected.is_none() || !correction::is_in_force(rows, binding.corrected, clock::read(rows)?.t)? {
            cases.push(case.id);
        }
    }
    Ok(cases)
}

/// Items that began in a period and whose cards have this name, such as that of the camera's holder: the latest `limit`.
pub(crate) fn items_with_user_name(
    rows: &dyn Rows,
    name: &str,
    (from, to): (UnixMillis, UnixMillis),
    limit: usize,
) -> Result<Vec<ItemId>, RowError> {
    let term = TermDigest::for_substring_searchable_text(&words::truncated_search_text(Field::User, name).text);
    let first = (term, IndexPosition::first_at_instant(to)).to_bytes();
    let end = (term, IndexPosition::first_at_instant(from)).to_bytes();
    let mut items = Vec::new();
    for (key, unit) in rows.scan(POSTINGS.id, &first, Bound::Excluded(&end), limit)? {
        let Some(position) = IndexPosition::from_key_end(&key) else { continue };
        items.extend(CARDS.read(rows, &(POSTINGS.decode(&unit)?, position))?.map(|card| card.item));
    }
    Ok(items)
}

/// The items that have this file name, or whose id begins with it; some others too, if the name is long or differs only in case.
/// None if they are more than a page, or not all items are filed yet.
pub fn items_by_file_name_or_id(rows: &dyn Rows, name: &str) -> Result<Option<Vec<ItemId>>, RowError> {
    let max = limits::PAGE_ROWS_MAX;
    let mut items = Vec::new();
    for (key, unit) in POSTINGS.scan(
        rows,
        &TermDigest::for_exact_match_text(&words::truncated_search_text(Field::File, name).text),
        None,
        max,
    )? {
        let Some(position) = IndexPosition::from_key_end(&key) else { continue };
        items.extend(CARDS.read(rows, &(unit, position))?.map(|card| card.item));
    }
    if let Some([first, last]) = id_range_for_prefix(&name.to_ascii_lowercase()) {
        let found = rows.scan(ITEMS.id, first.as_bytes(), Bound::Included(last.as_bytes()), max)?;
        items.extend(found.iter().filter_map(|(key, _)| ItemId::try_from(key.as_slice()).ok()));
    }
    Ok((items.len() < max && filing::is_index_complete(rows)?).then_some(items))
}

/// Midnight in Beijing at which the day of an instant began.
pub(crate) const fn start_of_beijing_day(at: UnixMillis) -> UnixMillis {
    at.plus_ms(-at.plus_ms(CHINA_MS).0.rem_euclid(DAY_MS))
}

struct Search<'a> {
    who: &'a PrincipalRow,
    query: &'a Query,
    units: Vec<UnitId>,
    words: Vec<Wanted>,
}

/// The entry at a position.
enum Seen {
    Card(UnitId, SearchEntry),
    /// An item of a unit that is not searched.
    Other,
    /// Nothing before it is in all lists; whether this is, is not known yet.
    NotYet,
}

impl Search<'_> {
    /// Lists of postings, each of which has every item that fits. None where reading the cards is quicker.
    fn posting_lists(&self, rows: &dyn Rows, at: IndexPosition, page: PageRequest) -> Result<Vec<Merge>, RowError> {
        let list_of = |term: TermDigest| {
            let mut list = Merge::new(POSTINGS.id);
            list.add_range(&term, at);
            list
        };
        let Query { case, device, quarantined, unlabelled, .. } = self.query;
        let terms = [
            case.as_ref().map(|case| TermDigest::for_substring_searchable_text(case.as_str())),
            device.as_ref().map(|device| TermDigest::for_substring_searchable_text(device.as_str())),
            quarantined.then_some(TermDigest::QUARANTINED),
            unlabelled.then_some(TermDigest::UNLABELLED),
        ];
        let mut lists: Vec<_> = terms.into_iter().flatten().map(list_of).collect();
        if self.words.is_empty() || case.is_some() || device.is_some() || self.has_few_cards(rows, at, page)? {
            return Ok(lists);
        }
        let mut open: Vec<_> =
            self.words.iter().map(|one| (one, list_of(TermDigest::for_exact_match_text(&one.word.text())))).collect();
        let rows = &Meter::new(rows);
        let mut after = None::<Vec<u8>>;
        while !open.is_empty() {
            let mut texts = TEXTS.scan(rows, &(), after.as_deref(), limits::PAGE_ROWS_MAX)?;
            for text in texts.iter().filter_map(|(text, ())| str::from_utf8(text).ok()) {
                for (_, list) in open.iter_mut().filter(|(one, _)| one.word.is_in(text)) {
                    list.add_range(&TermDigest::for_substring_searchable_text(text), at);
                }
            }
            open.retain(|(_, list)| list.range_count() <= page.terms_max && rows.cost() <= page.texts_cost_max);
            let Some((last, ())) = texts.pop() else { break };
            after = Some(last);
        }
        open.sort_by_key(|(_, list)| list.range_count());
        let mut range_count = 0;
        for (one, mut list) in open {
            range_count += list.range_count();
            if range_count <= page.terms_max {
                one.add_id_matches(rows, &mut list)?;
                lists.push(list);
            }
        }
        Ok(lists)
    }

    fn has_few_cards(&self, rows: &dyn Rows, at: IndexPosition, page: PageRequest) -> Result<bool, RowError> {
        Ok(self.count_cards_until_day(rows, at.timestamp(), page.cards_max)? <= page.cards_max)
    }

    /// The hits of the day of `last` and of all before it, where every card of those days is one.
    fn count_hits_from_day_totals(&self, rows: &dyn Rows, last: UnixMillis) -> Result<Option<u64>, RowError> {
        let Query { period, device, case, unlabelled, quarantined, mine, .. } = self.query;
        let narrows =
            !self.words.is_empty() || device.is_some() || case.is_some() || *unlabelled || *quarantined || *mine;
        let is_whole_days = period.from.is_none_or(|from| from == start_of_beijing_day(from));
        (!narrows && is_whole_days)
            .then(|| self.count_cards_until_day(rows, last, limits::SEARCH_COUNT_MAX))
            .transpose()
    }

    /// The cards from the period's first day to that of `last`. It stops counting above `max`.
    fn count_cards_until_day(&self, rows: &dyn Rows, last: UnixMillis, max: u64) -> Result<u64, RowError> {
        let first = self.query.period.from.map_or(UnixMillis(i64::MIN), start_of_beijing_day);
        let mut count = 0;
        for unit in &self.units {
            count += read_day_counts(rows, unit, [first, last])?.iter().map(|(_, items)| items).sum::<u64>();
            if count > max {
                break;
            }
        }
        Ok(count)
    }

    fn next_card(
        &self,
        rows: &dyn Rows,
        cards: &mut Merge,
        at: IndexPosition,
    ) -> Result<Option<(IndexPosition, Seen)>, RowError> {
        let Some(head) = cards.seek_first_row(rows, at)? else { return Ok(None) };
        Ok(Some((head.position, Seen::Card(self.units[head.range_index].clone(), CARDS.decode(head.value)?))))
    }

    /// One step towards the next position that all lists have: each skips to where the one before it stands.
    fn step_posting_intersection(
        &self,
        rows: &dyn Rows,
        lists: &mut [Merge],
        at: IndexPosition,
    ) -> Result<Option<(IndexPosition, Seen)>, RowError> {
        let Some((first, others)) = lists.split_first_mut() else { return Ok(None) };
        let Some(head) = first.seek_first_row(rows, at)? else { return Ok(None) };
        let position = head.position;
        let unit = POSTINGS.decode(head.value)?;
        for other in others {
            let there = other.seek_first_row(rows, position)?.map(|head| head.position);
            if there != Some(position) {
                return Ok(there.map(|there| (there, Seen::NotYet)));
            }
        }
        if !self.follows_case_across_units() && !self.units.contains(&unit) {
            return Ok(Some((position, Seen::Other)));
        }
        let card = CARDS.read(rows, &(unit.clone(), position))?;
        Ok(Some((position, card.map_or(Seen::Other, |card| Seen::Card(unit, card)))))
    }

    /// A unit that took a case over reaches its evidence, which other units recorded.
    const fn follows_case_across_units(&self) -> bool {
        self.query.case.is_some() && self.query.unit.is_none()
    }

    /// The card as the caller may see it, if that fits.
    fn visible_card_if_matching(
        &self,
        rows: &dyn Rows,
        unit: &UnitId,
        mut card: SearchEntry,
    ) -> Result<Option<SearchEntry>, RowError> {
        if card.guarded && !keeping::may_see_restricted_text(self.who) {
            card.lines.retain(|line| line.field.is_shown_when_restricted());
        }
        let query = self.query;
        let me = &self.who.id;
        let has = |field, text: &str| card.field_texts(field).any(|own| own == text);
        let fits = query.device.as_ref().is_none_or(|device| has(Field::Device, device.as_str()))
            && query.case.as_ref().is_none_or(|case| has(Field::Case, case.as_str()))
            && (!query.quarantined || card.quarantined)
            && (!query.unlabelled || card.unlabelled)
            && (!query.mine
                || card.sent_by == *me
                || has(Field::User, me.as_str())
                || has(Field::Officer, me.as_str()))
            && self.words.iter().all(|one| one.matches_card(&card));
        if !fits {
            return Ok(None);
        }
        let Some(case) = &query.case else { return Ok(Some(card)) };
        match check_rights_over_item_of_unit(rows, self.who, card.item, unit) {
            Ok(()) => Ok(cases_of_item(rows, card.item)?.contains(case).then_some(card)),
            Err(Stop::Refused(_)) => Ok(None),
            Err(Stop::Rows(error)) => Err(error),
        }
    }

    fn matched_text_parts(&self, card: &SearchEntry) -> Vec<String> {
        let part = |one: &Wanted| {
            one.word.first_matching_substring(&card.lines.iter().find(|line| one.matches_text(line))?.text)
        };
        self.words.iter().filter_map(part).map(str::to_owned).collect()
    }
}

impl Wanted {
    fn matches_card(&self, card: &SearchEntry) -> bool {
        self.matches_id_or_digest(card.item) || card.lines.iter().any(|line| self.matches_text(line))
    }

    fn add_id_matches(&self, rows: &dyn Rows, list: &mut Merge) -> Result<(), RowError> {
        for [first, last] in self.digested.iter().map(|id| [*id; 2]).chain(self.ids) {
            for (key, value) in
                rows.scan(ITEMS.id, first.as_bytes(), Bound::Included(last.as_bytes()), limits::PAGE_ROWS_MAX)?
            {
                let (Ok(id), item) = (ItemId::try_from(key.as_slice()), ITEMS.decode(&value)?) else { continue };
                list.add_row(IndexPosition::read_with_item_times(rows, id, &item)?.0, encode(&item.description.unit));
            }
        }
        Ok(())
    }
}

fn parse_query_words(rows: &dyn Rows, query: &Query) -> Result<Vec<Wanted>, Stop> {
    let typed: [(&str, &'static [Field]); 4] = [
        (&query.text, &Field::ALL),
        (&query.officer, Field::OF_OFFICER),
        (&query.party, &[Field::Party]),
        (&query.place, &[Field::Place]),
    ];
    let mut words = words::parse_search_words(rows, &typed)?;
    words.iter_mut().for_each(|one| one.word.enable_cache());
    Ok(words)
}

/// The days that begin from `first` to `last` and have items.
fn read_day_counts(
    rows: &dyn Rows,
    unit: &UnitId,
    [first, last]: [UnixMillis; 2],
) -> Result<Vec<(UnixMillis, u64)>, RowError> {
    if last < first {
        return Ok(Vec::new());
    }
    let [from, to] = [last, first].map(|day| (unit, IndexPosition::first_at_instant(day)).to_bytes());
    let found = rows.scan(DAYS.id, &from, Bound::Included(&to), 10 * limits::PAGE_ROWS_MAX)?;
    found
        .iter()
        .map(|(key, value)| Ok((IndexPosition::from_key_end(key).unwrap_or_default().timestamp(), DAYS.decode(value)?)))
        .collect()
}
