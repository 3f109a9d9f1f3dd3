//! Footage that is filed under the wrong unit or camera. The rules are in `custody::field::owner`,
//! `custody::ingest::refiling` and `custody::ingest::camera`.

use strongroom_custody::{
    Answer,
    field::{activity, owner::OwningUnitFinder},
    ingest::refiling,
    item::{self, ITEMS_BY_UNIT},
};
use strongroom_proto::catalog::*;

use super::prelude::*;

pub(super) async fn sign_refiling(caller: Caller, asked: RefileItemsRequest) -> Result<RefileItemsResponse, Stop> {
    let to = convert::parse_text("to_unit_id", &asked.to_unit_id)?;
    let items = asked.item_ids.iter().map(|id| convert::parse_fixed_bytes("item_ids", id)).collect::<Result<_, _>>()?;
    match caller.submit_command(RefileItems { to, items, reason: asked.reason }).await? {
        Answer::Signed(seq, refiled) => Ok(RefileItemsResponse { record_seq: seq.0, refiled }),
        other => Err(unexpected_answer_error(&other)),
    }
}

pub(super) async fn correct_camera(caller: Caller, asked: CorrectCameraRequest) -> Result<CorrectCameraResponse, Stop> {
    let device = convert::parse_text("device_id", &asked.device_id)?;
    let items = asked.item_ids.iter().map(|id| convert::parse_fixed_bytes("item_ids", id)).collect::<Result<_, _>>()?;
    match caller.submit_command(CorrectCamera { device, items, reason: asked.reason }).await? {
        Answer::Signed(seq, corrected) => Ok(CorrectCameraResponse { record_seq: seq.0, corrected }),
        other => Err(unexpected_answer_error(&other)),
    }
}

/// Both units see an entry, so it has nothing that people wrote about the item.
pub(super) fn list_misfiled_items(
    look: &ReadContext<'_>,
    asked: ListMisfiledRequest,
) -> Result<ListMisfiledResponse, Stop> {
    let rows = look.rows;
    let now = look.now()?;
    let owners = OwningUnitFinder::default();
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let (items, next_page_token) = page.fill_from_table(rows, &ITEMS_BY_UNIT, &(), |_, id| {
        let row = item::read_sealed(rows, id)?;
        let is_shown =
            |to: &UnitId| look.principal.covers_unit(to) || look.principal.covers_unit(&row.description.unit);
        let Some(to) = owners.find_right_unit_if_misfiled(rows, id, &row)?.filter(is_shown) else { return Ok(None) };
        Ok(Some(MisfiledItem {
            item_id: id.into(),
            device_id: row.description.device.to_string(),
            recorded_start_unix_ms: activity::item_times(rows, id)?.corrected_time(row.description.recorded_start).0,
            unit_id: row.description.unit.to_string(),
            to_unit_id: to.to_string(),
            signed_by: text_or_empty(refiling::first_signature(rows, id, &to, now)?.map(|first| first.by)),
        }))
    })?;
    Ok(ListMisfiledResponse { items, next_page_token })
}
