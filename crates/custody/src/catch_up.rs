//! Brings what was stored before rules version 5 into that version's tables, page by page. Nothing is disposed of meanwhile.

use std::collections::BTreeSet;

use minicbor::bytes::ByteVec;
use strongroom_types::{
    ItemId, RequestId, limits,
    rows::{Key, RowError, Rows, Table},
};

use crate::{
    archive::copies,
    base::{step::Stop, stored_key},
    field::strays,
    holders::{self, report},
    item::{
        ITEMS, ItemRow,
        bytes::{self, BackfillPosition, CAUGHT_UP},
        tombstone::TOMBSTONES,
    },
    keeping::{asked, restriction, standing},
    registers::decision::Decision,
    request::{
        self, REQUESTS_DUE,
        package::{self, PACKAGE_PLANS},
        viewlist::VIEW_LISTS,
    },
};

/// A plan may have a MiB, and a thousand items.
const PLANS_PER_TICK: usize = 32;

/// Tombstones come first, so that a removed secret is known again as early as possible.
pub(crate) fn backfill_next_page(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let mut at = CAUGHT_UP.read(&*decision.rows, &())?.unwrap_or(BackfillPosition::Tombstones(None));
    if at == BackfillPosition::All {
        return Ok(());
    }
    let mut items = BTreeSet::new();
    if let BackfillPosition::Tombstones(after) = &at {
        let (page, last) = read_page(&*decision.rows, &TOMBSTONES, after.as_ref())?;
        for (key, was) in page {
            let (id, Some(original)) =
                (stored_key::parse_trailing_item_id(TOMBSTONES.name, &key)?, was.size_and_digests())
            else {
                continue;
            };
            bytes::index_by_digests(decision.rows, id, &original);
            items.insert(id);
        }
        holders::update_copy_orders(decision.rows, &std::mem::take(&mut items))?;
        at = last.map_or(BackfillPosition::Requests(None), |last| BackfillPosition::Tombstones(Some(last)));
    }
    if let BackfillPosition::Requests(after) = &at {
        let (page, last) = read_page(&*decision.rows, &REQUESTS_DUE, after.as_ref())?;
        for (key, ()) in page {
            let row = request::read(&*decision.rows, request::parse_due_key(&key)?.1)?;
            request::open::update_requested_items_index(decision.rows, &row, decision.wall)?;
        }
        at = last.map_or(BackfillPosition::Lists(None), |last| BackfillPosition::Requests(Some(last)));
    }
    if let BackfillPosition::Lists(after) = &at {
        let (page, last) = read_page(&*decision.rows, &VIEW_LISTS, after.as_ref())?;
        for (_, list) in page.iter().filter(|(_, list)| list.is_open(decision.wall)) {
            asked::update_viewing_list_index(decision.rows, &list.items, list.seq, Some(list.until));
        }
        at = last.map_or(BackfillPosition::Plans(None), |last| BackfillPosition::Lists(Some(last)));
    }
    if let BackfillPosition::Plans(after) = &at {
        let page =
            PACKAGE_PLANS.scan(&*decision.rows, &(), after.as_ref().map(|key| key.as_slice()), PLANS_PER_TICK)?;
        for (key, _) in &page {
            let corrupt = || RowError::Corrupt { table: PACKAGE_PLANS.name, detail: "a key is no request".to_owned() };
            package::index_or_erase_plan(
                decision.rows,
                RequestId(u64::from_be_bytes(*key.last_chunk().ok_or_else(corrupt)?)),
            )?;
        }
        at = page
            .get(PLANS_PER_TICK - 1)
            .map_or(BackfillPosition::Items(None), |(last, _)| BackfillPosition::Plans(Some(last.clone().into())));
    }
    if let BackfillPosition::Items(after) = &at {
        let (page, last) = read_page(&*decision.rows, &ITEMS, after.as_ref())?;
        let mut held = BTreeSet::new();
        for (key, item) in page {
            let id = stored_key::parse_trailing_item_id(ITEMS.name, &key)?;
            index_item_and_restrict_if_secret(decision, id, &item)?;
            items.insert(id);
            // Few items have a copy at a holder, and following one reads it again.
            held.extend(holders::holders_of_bytes(&*decision.rows, item.original.blake3)?.first().map(|_| id));
        }
        holders::update_copy_orders(decision.rows, &held)?;
        let now = (decision.next_seq(), decision.wall);
        copies::update_archives_after_command(decision.rows, &items, now)?;
        at = last.map_or(BackfillPosition::All, |last| BackfillPosition::Items(Some(last)));
    }
    CAUGHT_UP.write(decision.rows, &(), &at);
    Ok(())
}

/// Earlier rules sealed a removed secret again as an ordinary item.
fn index_item_and_restrict_if_secret(decision: &mut Decision<'_>, id: ItemId, item: &ItemRow) -> Result<(), Stop> {
    let is_telling = bytes::are_enough_to_identify(item.original.size_bytes, item.description.is_companion());
    if is_telling
        && let Some((removed, _)) = standing::find_removed_item_with_bytes(&*decision.rows, item.original.blake3)?
    {
        report::record_secret_sighting(decision, id, &item.sent_by, Some(&item.description.device))?;
        restriction::restrict_as_suspected_secret(decision, id, &format!("= {removed}"), &item.sent_by)?;
    }
    bytes::index_digests_and_link_companion(decision.rows, id, item);
    Ok(strays::index_if_camera_unregistered(decision.rows, id, item)?)
}

type Page<V> = (Vec<(Vec<u8>, V)>, Option<ByteVec>);

/// With its last key, if more may follow.
fn read_page<K: Key, V>(rows: &dyn Rows, table: &Table<K, V>, after: Option<&ByteVec>) -> Result<Page<V>, RowError>
where
    V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
{
    let page = table.scan(rows, &(), after.map(|key| key.as_slice()), limits::PAGE_ROWS_MAX)?;
    let last = page.get(limits::PAGE_ROWS_MAX - 1).map(|(key, _)| key.clone().into());
    Ok((page, last))
}
