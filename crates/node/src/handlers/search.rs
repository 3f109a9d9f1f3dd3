//! Searches for items. `custody::search` decides which items match and who may see them.

use prost::Message;
use strongroom_custody::{
    base::{clock, names},
    disposal,
    field::naming::ItemNamer,
    ingest::upload::UPLOADS,
    inspection,
    item::{self, index::Period},
    registers::access,
    retention::{self, ReasonsToKeep},
    search::{
        self, PageRequest, Query,
        card::{Field, IndexPosition},
        due,
    },
};
use strongroom_proto::search::*;
use strongroom_types::time::DAY_MS;

use super::{catalog::item_to_wire, page, prelude::*};

service! { search_service_server::SearchService, caller, asked;
    search_items(SearchItemsRequest) => caller.read_authorized(Act::ItemList, asked, find_items).await?;
    count_items(CountItemsRequest) => caller.read_authorized(Act::ItemList, asked, count_items_per_day).await?;
    list_due(ListDueRequest) => caller.read_authorized(Act::ItemList, asked, list_due_items).await?;
    list_uploads(ListUploadsRequest) => caller.read_authorized(Act::ItemList, asked, list_uploads).await?;
    list_look_alikes(ListLookAlikesRequest) => caller.read_authorized(Act::CaseList, asked, list_look_alike_name_groups).await?;
}

/// Begins the token of a page of items that end soon, in a list that has the ended ones first.
const SOON: &[u8] = b"soon";

fn parse_query(asked: SearchItemsRequest) -> Result<Query, Refusal> {
    Ok(Query {
        text: asked.text,
        officer: asked.officer,
        party: asked.party,
        place: asked.place,
        unit: convert::parse_optional_text("unit_id", &asked.unit_id)?,
        period: Period {
            from: convert::parse_optional_instant("from_unix_ms", asked.from_unix_ms)?,
            to: convert::parse_optional_instant("to_unix_ms", asked.to_unix_ms)?,
        },
        device: convert::parse_optional_text("device_id", &asked.device_id)?,
        case: convert::parse_optional_text("case_id", &asked.case_id)?,
        unlabelled: asked.unlabelled,
        quarantined: asked.quarantined,
        mine: asked.mine,
    })
}

fn find_items(look: &ReadContext<'_>, asked: SearchItemsRequest) -> Result<SearchItemsResponse, Stop> {
    let page = parse_page_request(asked.page_size, &asked.page_token)?;
    let query = parse_query(asked)?;
    let mut found = search::find_items(look.rows, &look.principal, &query, page)?;
    let keepers = ReasonsToKeep::load(look.rows)?;
    let mut names = ItemNamer::default();
    let mut hits = Vec::new();
    let mut bytes = 0;
    for search::Hit { card, position, matches } in found.hits {
        if bytes > page::BYTES_MAX {
            found.next = Some(position);
            break;
        }
        let has = |field| card.field_texts(field).next().is_some();
        // A card holds only the beginning of a long text.
        let marked = |text: &str| {
            format!("{text}{}", if text.chars().count() >= limits::CARD_LINE_CHARS_MAX { "…" } else { "" })
        };
        let all = |field| card.field_texts(field).map(marked).collect::<Vec<_>>().join("、");
        let item = item_to_wire(look, &keepers, &mut names, card.item, &item::read_sealed(look.rows, card.item)?)?;
        let derived_item_ids =
            item::derived::items_derived_from(look.rows, card.item)?.into_iter().map(Into::into).collect();
        let hit = Hit {
            item: Some(strongroom_proto::catalog::Item { derived_item_ids, ..item }),
            started_unix_ms: position.timestamp().0,
            officers: to_strings(card.field_texts(if has(Field::Officer) { Field::Officer } else { Field::User })),
            party: all(Field::Party),
            place: all(Field::Place),
            matter: all(Field::Matter),
            case_ids: if has(Field::Case) {
                to_strings(search::cases_of_item(look.rows, card.item)?)
            } else {
                Vec::new()
            },
            matches,
        };
        bytes += hit.encoded_len();
        hits.push(hit);
    }
    Ok(SearchItemsResponse {
        hits,
        next_page_token: encode_page_token(found.next),
        count: found.count,
        count_is_exact: found.count_is_exact,
        indexing: !search::are_indexes_complete(look.rows, &query)?,
    })
}

fn count_items_per_day(look: &ReadContext<'_>, asked: CountItemsRequest) -> Result<CountItemsResponse, Stop> {
    let count = match u16::try_from(asked.days) {
        Ok(0) => 31,
        Ok(count @ ..=366) => count,
        Ok(_) | Err(_) => return Err(Refusal::invalid(msg!("search-too-many-days")).into()),
    };
    let last =
        convert::parse_optional_instant("last_day_unix_ms", asked.last_day_unix_ms)?.map_or_else(|| look.now(), Ok)?;
    let mut days = search::items_per_day(look.rows, &resolve_searched_units(look, &asked.unit_id)?, last, count)?;
    let mut incomplete = false;
    if let Some(matching) = asked.matching {
        let query = parse_query(SearchItemsRequest { unit_id: asked.unit_id, ..matching })?;
        incomplete = !search::recount_days_for_query(look.rows, &look.principal, query, &mut days)?;
    }
    Ok(CountItemsResponse {
        incomplete,
        days: days.into_iter().map(|(day, items)| DayCount { day_unix_ms: day.0, items }).collect(),
    })
}

fn list_look_alike_name_groups(
    look: &ReadContext<'_>,
    _: ListLookAlikesRequest,
) -> Result<ListLookAlikesResponse, Stop> {
    access::require_agency_wide(&look.principal)?;
    let (groups, complete) = names::list_look_alikes(look.rows, limits::PAGE_ROWS_MAX)?;
    let groups = groups.into_iter().map(|(register, names)| LookAlikes { kind: register.name().to_owned(), names });
    Ok(ListLookAlikesResponse { groups: groups.collect(), complete })
}

fn list_uploads(look: &ReadContext<'_>, asked: ListUploadsRequest) -> Result<ListUploadsResponse, Stop> {
    let who = &look.principal;
    let oversees = [Role::Custodian, Role::UnitHead].iter().any(|role| who.roles.contains(role));
    // Uploads expire by the compliance clock, which may be behind the wall clock.
    let kept_ms = limits::UPLOAD_EXPIRY_MS + look.now()?.ms_since(clock::read(look.rows)?.t);
    let page = page::Page::from_request(asked.page_size, &asked.page_token);
    let (uploads, next_page_token) = page.fill_from_table(look.rows, &UPLOADS, &(), |key, row| {
        let about = row.description;
        let is_shown = row.repeats.is_none() && ((oversees && who.covers_unit(&about.unit)) || row.opened_by == who.id);
        Ok(is_shown.then(|| UnfinishedUpload {
            item_id: Bytes::copy_from_slice(key),
            file_name: about.file_name,
            device_id: about.device.to_string(),
            unit_id: about.unit.to_string(),
            activity_id: text_or_empty(about.activity),
            recorded_start_unix_ms: about.recorded_start.0,
            sent_by: row.opened_by.to_string(),
            committed_bytes: row.committed_bytes,
            expires_unix_ms: row.progress_at.plus_ms(kept_ms).0,
        }))
    })?;
    Ok(ListUploadsResponse { uploads, next_page_token })
}

fn list_due_items(look: &ReadContext<'_>, asked: ListDueRequest) -> Result<ListDueResponse, Stop> {
    let now = disposal::require_trusted_now(look.rows)?;
    let units = resolve_searched_units(look, &asked.unit_id)?;
    let by = convert::parse_instant("within_days", now.plus_ms(i64::from(asked.within_days) * DAY_MS).0)?;
    let has_two_parts = asked.ended_first && now < by;
    let soon = if has_two_parts { asked.page_token.strip_prefix(SOON) } else { None };
    let mut page = parse_page_request(asked.page_size, soon.unwrap_or(&asked.page_token))?;
    let mut answer = ListDueResponse::default();
    if soon.is_none() {
        let listed = due::list_expiring_items(look.rows, &units, if has_two_parts { now } else { by }, page)?;
        answer.next_page_token = encode_page_token(append_due_items(look, &asked.rule, listed, &mut answer.items)?);
        if !has_two_parts || !answer.next_page_token.is_empty() {
            return Ok(answer);
        }
        page = PageRequest::new(IndexPosition::default(), page.size.saturating_sub(answer.items.len()));
    }
    let mut next = Some(page.from);
    if page.size > 0 {
        let listed = due::list_expiring_between(look.rows, &units, (Some(now), by), page)?;
        next = append_due_items(look, &asked.rule, listed, &mut answer.items)?;
    }
    answer.next_page_token = next.map(|next| [SOON, &next.to_bytes()].concat().into()).unwrap_or_default();
    Ok(answer)
}

/// Adds as many as fit into one answer, and says where the list goes on.
fn append_due_items(
    look: &ReadContext<'_>,
    only_rule: &str,
    (found, next): (Vec<due::ExpiredItem>, Option<IndexPosition>),
    items: &mut Vec<DueItem>,
) -> Result<Option<IndexPosition>, Stop> {
    let now = disposal::require_trusted_now(look.rows)?;
    let keepers = ReasonsToKeep::load(look.rows)?;
    let mut names = ItemNamer::default();
    let mut bytes: usize = items.iter().map(Message::encoded_len).sum();
    for due in found {
        if bytes > page::BYTES_MAX {
            return Ok(Some(due.position));
        }
        let ended = due.until <= now;
        let decide_by_unix_ms = due.review_deadline().0;
        let rule = retention::explain_reasons(look.rows, &due.item, vec![due.kept])?
            .pop()
            .map(|why| why.rule)
            .unwrap_or_default();
        if only_rule.is_empty() || only_rule == rule {
            let item = item_to_wire(look, &keepers, &mut names, due.id, &due.item)?;
            bytes += item.encoded_len();
            let rectify_by_unix_ms = inspection::earliest_rectification_due(look.rows, due.id)?.map(|by| by.0);
            items.push(DueItem { item: Some(item), rule, ended, decide_by_unix_ms, rectify_by_unix_ms });
        }
    }
    Ok(next)
}

pub(super) fn resolve_searched_units(look: &ReadContext<'_>, unit_id: &str) -> Result<Vec<UnitId>, Stop> {
    search::resolve_units_to_search(
        look.rows,
        &look.principal,
        convert::parse_optional_text("unit_id", unit_id)?.as_ref(),
    )
}

/// A token is a position in time and names no unit, so no token widens what its caller sees.
pub(super) fn parse_page_request(size: u32, token: &[u8]) -> Result<PageRequest, Refusal> {
    let from = IndexPosition::from_key_end(token).unwrap_or_default();
    if !token.is_empty() && from.to_bytes() != token {
        return Err(Refusal::invalid(msg!("page-token-wrong-list")));
    }
    Ok(PageRequest::new(from, page::effective_page_size(size)))
}

pub(super) fn encode_page_token(next: Option<IndexPosition>) -> Bytes {
    next.map(|next| next.to_bytes().into()).unwrap_or_default()
}
