//! Holds. `custody::keeping::hold` decides which items they cover and who releases them. Items are counted here,
//! because the counts are only displayed and decide nothing.

mod coverage;

use std::collections::BTreeSet;

use strongroom_custody::{
    Fact, aliases,
    base::clock,
    disposal::removal,
    item::{self, ITEMS, ITEMS_BY_UNIT, ItemRow, query::HoldQuery, recording::Recording, trace},
    keeping::{
        self,
        case::{self, CASE_ITEMS},
        hold::{self, HOLDS, HoldRow, HoldScope, HoldState},
        shared::{self, ACTIVITY_ITEMS},
    },
    registers::access::PrincipalRow,
    retention::ReasonsToKeep,
    selector::QueryMatcher,
};
use strongroom_engine::Snapshot;
use strongroom_machine::error::internal_refusal;
use strongroom_proto::hold::{HoldState as WireState, *};
use strongroom_types::{HoldId, RemovalId};

use super::{masking, prelude::*, record};

/// The most items scanned to count a query. Further items are still held, but not counted.
const COUNTED_MAX: u64 = 2_000_000;

const ITEMS_SHOWN_MAX: usize = 50;

service! { hold_service_server::HoldService, caller, asked;
    preview_hold(PreviewHoldRequest) => preview(caller, asked).await?;
    place_hold(PlaceHoldRequest) => place_hold(caller, asked).await?;
    release_hold(ReleaseHoldRequest) => release(caller, asked).await?;
    show_hold(ShowHoldRequest) => {
        caller.read_authorized(Act::HoldShow, (parse_hold_id(&asked.hold_id)?, asked), show).await?
    };
    list_holds(ListHoldsRequest) => caller.read_authorized(Act::HoldList, asked, list).await?;
}

async fn preview(caller: Caller, asked: PreviewHoldRequest) -> Result<PreviewHoldResponse, Stop> {
    let scope = parse_scope(asked.scope)?;
    let known = |look: &ReadContext<'_>, scope: &HoldScope| {
        scope.refuse_empty()?;
        if scope.queries.iter().any(|query| query.from.zip(query.to).is_some_and(|(from, to)| from >= to)) {
            return Err(Stop::from(Refusal::invalid(msg!("query-times-reversed"))));
        }
        scope.cases.iter().try_for_each(|id| case::read(look.rows, id).map(drop))?;
        scope
            .queries
            .iter()
            .try_for_each(|query| item::query::check_units_devices_and_words(look.rows, query))
            .map(|()| look.principal.clone())
    };
    let who = caller.read_authorized(Act::HoldPlace, &scope, known).await?;
    let counts = count_items_on_blocking_thread(caller.rows_without_access_check().await?, scope, who).await?;
    Ok(PreviewHoldResponse { counts: Some(counts) })
}

async fn place_hold(caller: Caller, asked: PlaceHoldRequest) -> Result<PlaceHoldResponse, Stop> {
    let scope = parse_scope(asked.scope)?;
    // Count on the rows from before the command: afterwards every item is already held.
    let before = caller.rows_without_access_check().await?;
    let command = PlaceHold {
        hold: parse_hold_id(&asked.hold_id)?,
        authority: asked.authority,
        document: asked.document,
        reason: asked.reason,
        scope: scope.clone(),
    };
    let (hold, record_seq) = commit_step(&caller, Box::new(command)).await?;
    // As the preview counts, so that a hold by words does not tell which restricted items have them.
    let who = strongroom_custody::registers::access::identify_principal(&*before, &caller.key)?;
    Ok(PlaceHoldResponse { hold, counts: Some(count_items_on_blocking_thread(before, scope, who).await?), record_seq })
}

async fn release(caller: Caller, asked: ReleaseHoldRequest) -> Result<ReleaseHoldResponse, Stop> {
    let command = ReleaseHold { hold: parse_hold_id(&asked.hold_id)?, reason: asked.reason };
    let (hold, record_seq) = commit_step(&caller, command).await?;
    Ok(ReleaseHoldResponse { hold, record_seq })
}

/// Commits a command, and returns the hold's state afterwards and the command's record.
async fn commit_step(caller: &Caller, command: impl Into<Command>) -> Result<(Option<Hold>, u64), Stop> {
    match caller.submit_command(command).await? {
        Answer::Hold(row, seq) => {
            let rows = caller.rows_without_access_check().await?;
            let now = clock::read(&*rows)?.clamp_wall_time(caller.edge.node.system.clock.wall());
            let who = strongroom_custody::registers::access::identify_principal(&*rows, &caller.key)?;
            Ok((Some(hold_to_wire(&*rows, &who, &row, now)?), seq.0))
        }
        other => Err(unexpected_answer_error(&other)),
    }
}

fn show(look: &ReadContext<'_>, (id, asked): (HoldId, ShowHoldRequest)) -> Result<ShowHoldResponse, Stop> {
    let removed_items =
        removal::items_removed_under_hold(look.rows, &id)?.into_iter().map(removed_item_to_wire).collect();
    let row = hold::read(look.rows, &id)?;
    let coverage = asked.with_coverage.then(|| coverage::hold_coverage(look, &row)).transpose()?;
    let hold = Hold { removed_items, coverage, ..hold_to_wire(look.rows, &look.principal, &row, look.now()?)? };
    let mut item_ids = Vec::new();
    let placed = record::read(look.rows, RecordSeq(hold.record_seq))?;
    for id in placed.into_iter().flat_map(|(_, record)| record.items).take(ITEMS_SHOWN_MAX) {
        if item::unit_of(look.rows, id)?.is_some_and(|unit| look.principal.covers_unit(&unit)) {
            item_ids.push(id.into());
        }
    }
    Ok(ShowHoldResponse { hold: Some(hold), item_ids })
}

fn list(look: &ReadContext<'_>, asked: ListHoldsRequest) -> Result<ListHoldsResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let now = look.now()?;
    let wanted = |row: &HoldRow| asked.released_too || row.is_in_force();
    let (holds, next_page_token) = page.fill_from_table(look.rows, &HOLDS, &(), |_, row| {
        wanted(&row).then(|| hold_to_wire(look.rows, &look.principal, &row, now)).transpose()
    })?;
    Ok(ListHoldsResponse { holds, next_page_token })
}

fn parse_hold_id(text: &str) -> Result<HoldId, Refusal> {
    convert::parse_text("hold_id", text)
}

/// Counts on a blocking thread: a case may have a hundred thousand items.
async fn count_items_on_blocking_thread(
    rows: Snapshot,
    mut scope: HoldScope,
    who: PrincipalRow,
) -> Result<Counts, Stop> {
    for query in &mut scope.queries {
        aliases::encode_query_labels(&*rows, query)?;
    }
    let gone = keeping::gone::gone_items_with_refusals(&*rows, &scope.items)?;
    let of_gone = keeping::gone::activities_of_gone_scope_items(&*rows, &scope, Some(&who))?;
    scope.items = keeping::gone::scope_items_plus_surviving_members(&*rows, &scope, &who)?;
    scope.items.retain(|item| !gone.contains_key(item));
    let counted = tokio::task::spawn_blocking(move || Count::count_scope(&*rows, (&scope, &of_gone), &who)).await;
    let gone_item_ids = gone.into_keys().map(Into::into).collect();
    Ok(Counts { gone_item_ids, ..counted.map_err(internal_refusal)?? })
}

/// Counts the items of a scope, each once, and how many of them are already held.
struct Count<'a> {
    rows: &'a dyn Rows,
    keepers: ReasonsToKeep<'a, dyn Rows + 'a>,
    /// Only items of this principal's unit are counted.
    who: &'a PrincipalRow,
    seen: BTreeSet<ItemId>,
    counts: Counts,
}

impl<'a> Count<'a> {
    fn count_scope(
        rows: &'a dyn Rows,
        (scope, of_gone): (&HoldScope, &BTreeSet<strongroom_types::ActivityId>),
        who: &'a PrincipalRow,
    ) -> Result<Counts, Stop> {
        let seen = BTreeSet::new();
        let counts = Counts::default();
        let mut count = Self { rows, keepers: ReasonsToKeep::load(rows)?, who, seen, counts };
        for item in &scope.items {
            count.count_item_with_recording(*item)?;
        }
        let mut activities = &hold::activities_of_scope(rows, scope)? | of_gone;
        if scope.whole_activities {
            for item in &scope.items {
                activities.extend(shared::activities_of_recording(rows, *item)?);
            }
        }
        for activity in activities {
            for (key, _) in ACTIVITY_ITEMS.scan(rows, &activity, None, limits::ACTIVITY_ITEMS_MAX)? {
                count.count_item_with_recording(ItemId::new(key_suffix(&ACTIVITY_ITEMS, &key)?))?;
            }
        }
        for case in &scope.cases {
            let mut after = None::<Vec<u8>>;
            loop {
                let page = CASE_ITEMS.scan(rows, case, after.as_deref(), limits::PAGE_ROWS_MAX)?;
                let Some((last, _)) = page.last() else { break };
                after = Some(last.clone());
                for (key, _) in page {
                    count.count_item_with_recording(ItemId::new(key_suffix(&CASE_ITEMS, &key)?))?;
                }
            }
        }
        if !scope.queries.is_empty() {
            count.count_items_matching_queries(&scope.queries)?;
        }
        Ok(count.counts)
    }

    /// Counts an item, which may be gone, with its recording.
    fn count_item_with_recording(&mut self, id: ItemId) -> Result<(), RowError> {
        for member in Recording::load(self.rows, id)?.stored_members() {
            ITEMS.read(self.rows, &member)?.map_or(Ok(()), |row| self.tally_item(member, &row))?;
        }
        Ok(())
    }

    fn count_items_matching_queries(&mut self, queries: &[HoldQuery]) -> Result<(), RowError> {
        let selector = QueryMatcher::new(self.rows, queries.iter().cloned())?;
        let mut after = None::<Vec<u8>>;
        let mut looked = 0_u64;
        loop {
            let page = ITEMS_BY_UNIT.scan(self.rows, &(), after.as_deref(), limits::PAGE_ROWS_MAX)?;
            let Some((last, _)) = page.last() else { return Ok(()) };
            after = Some(last.clone());
            for (_, id) in page {
                if looked == COUNTED_MAX {
                    self.counts.at_least = true;
                    return Ok(());
                }
                looked += 1;
                let Some(row) = ITEMS.read(self.rows, &id)? else { continue };
                let selecting = self.matching_query_indexes(&selector, id, &row)?;
                let is_wordless = |index: &usize| queries[*index].text.is_empty() && queries[*index].labels.is_empty();
                if selecting.iter().any(is_wordless) || (!selecting.is_empty() && !self.are_item_texts_hidden(id)?) {
                    self.count_item_with_recording(id)?;
                }
            }
        }
    }

    /// The indexes of the queries that select an item. If the footage was erased and uploaded again, queries that
    /// select the erased item count too.
    fn matching_query_indexes(
        &self,
        selector: &QueryMatcher,
        id: ItemId,
        row: &ItemRow,
    ) -> Result<Vec<usize>, RowError> {
        let rows = self.rows;
        let of = |id: ItemId, row: &ItemRow| {
            selector.matching_query_indexes(rows, (id, row), &shared::all_activities_of_item(rows, id, row)?)
        };
        let mut found = of(id, row)?;
        if row.has_returned_after_disposal() {
            for (gone, _) in Recording::load(rows, id)?.iter().filter(|(_, member)| !member.is_stored) {
                if let Some(was) = trace::read_item_or_trace(rows, gone)? {
                    found.extend(of(gone, &was.item)?);
                }
            }
        }
        Ok(found)
    }

    /// Whether the item's text and labels are hidden from the caller. A count of matches would let the caller guess
    /// them.
    fn are_item_texts_hidden(&self, id: ItemId) -> Result<bool, RowError> {
        Ok(!keeping::may_see_restricted_text(self.who)
            && keeping::protection_in_effect(self.rows, id)?.is_text_hidden())
    }

    fn tally_item(&mut self, id: ItemId, row: &ItemRow) -> Result<(), RowError> {
        if !self.who.covers_unit(&row.description.unit) || !self.seen.insert(id) {
            return Ok(());
        }
        self.counts.matched += 1;
        if self.keepers.holds_over(id, row)?.is_empty() {
            self.counts.newly_held += 1;
        } else {
            self.counts.already_held += 1;
        }
        Ok(())
    }
}

fn parse_scope(scope: Option<Scope>) -> Result<HoldScope, Refusal> {
    let scope = convert::require_field("scope", scope)?;
    Ok(HoldScope {
        items: scope
            .item_ids
            .iter()
            .map(|id| convert::parse_fixed_bytes("scope.item_ids", id))
            .collect::<Result<_, _>>()?,
        cases: scope.case_ids.iter().map(|id| convert::parse_text("scope.case_ids", id)).collect::<Result<_, _>>()?,
        queries: scope.queries.into_iter().map(parse_query).collect::<Result<_, _>>()?,
        whole_activities: !scope.only_items,
    })
}

pub(super) fn parse_query(query: Query) -> Result<HoldQuery, Refusal> {
    Ok(HoldQuery {
        unit: convert::parse_optional_text("unit_id", &query.unit_id)?,
        device: convert::parse_optional_text("device_id", &query.device_id)?,
        activity: convert::parse_optional_text("activity_id", &query.activity_id)?,
        labels: query.labels,
        text: query.text,
        from: convert::parse_optional_instant("from_unix_ms", query.from_unix_ms)?,
        to: convert::parse_optional_instant("to_unix_ms", query.to_unix_ms)?,
    })
}

pub(super) fn query_to_wire(query: &HoldQuery) -> Query {
    Query {
        unit_id: text_or_empty(query.unit.as_ref()),
        device_id: text_or_empty(query.device.as_ref()),
        activity_id: text_or_empty(query.activity.as_ref()),
        labels: query.labels.clone(),
        text: query.text.clone(),
        from_unix_ms: query.from.map(|from| from.0),
        to_unix_ms: query.to.map(|to| to.0),
    }
}

fn hold_to_wire(rows: &dyn Rows, reader: &PrincipalRow, row: &HoldRow, now: UnixMillis) -> Result<Hold, Stop> {
    let row = &hold::without_lapsed_release_signature(rows, row.clone(), now)?;
    let step = role_step!(Step);
    let (state, steps, reason) = match &row.state {
        HoldState::Standing => (WireState::Standing, vec![], String::new()),
        HoldState::Releasing(first, why) => (WireState::Releasing, vec![step(first)], why.clone()),
        HoldState::Released(first, second, why) => (WireState::Released, vec![step(first), step(second)], why.clone()),
    };
    let missing = hold::describe_missing_releases(row);
    Ok(Hold {
        hold_id: row.id.to_string(),
        authority: row.authority.clone(),
        document: row.document.clone(),
        reason: row.reason.clone(),
        placed_by: row.placed_by.to_string(),
        placed_at_unix_ms: row.placed_at.0,
        record_seq: row.seq.0,
        items: row.items,
        case_ids: to_strings(&row.cases),
        queries: queries_masked_for_reader(rows, reader, row)?,
        state: state.into(),
        release_steps: steps,
        release_reason: reason,
        missing: typed::messages_to_english(&missing),
        missing_typed: typed::messages_to_wire(&missing),
        removed_items: Vec::new(),
        activities: row.activities,
        coverage: None,
    })
}

/// A hold's queries, with the words masked that the reader may not know. Whoever placed it knows those that they gave.
fn queries_masked_for_reader(rows: &dyn Rows, reader: &PrincipalRow, row: &HoldRow) -> Result<Vec<Query>, RowError> {
    if masking::may_read_hold_search_terms(reader) {
        return Ok(row.queries.iter().map(query_to_wire).collect());
    }
    let placing = if row.placed_by == reader.id { record::read(rows, row.seq)? } else { None };
    let own = placing.as_ref().and_then(|(_, record)| record.fact_as_text(Fact::Query)).unwrap_or_default();
    let readable = |query: &HoldQuery| {
        let described = item::query::describe_query(query);
        let is_own = own.lines().any(|line| line == described);
        if is_own { query_to_wire(query) } else { query_to_wire(&masking::with_search_terms_masked(query)) }
    };
    Ok(row.queries.iter().map(readable).collect())
}

fn removed_item_to_wire((item, removal): (ItemId, RemovalId)) -> RemovedItem {
    RemovedItem { item_id: item.into(), removal_id: removal.to_string() }
}
