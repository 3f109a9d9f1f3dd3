//! Lost items and their write-off, the freeze after a restore, and the transfer of a disk.

use std::collections::BTreeMap;

use strongroom_custody::{
    archive::copies,
    item::{
        self, ItemRow,
        loss::{self, LOSSES, LossRow},
    },
    keeping::{self, case, hold, transfer::check_rights_over_item},
    organisation::erased::ErasureEvidence,
    registers::{freeze, unanswered, unit::UNITS},
    retention::ReasonsToKeep,
};
use strongroom_proto::loss::*;
use strongroom_topology::read;
use strongroom_types::HoldId;

use super::prelude::*;

/// The most lost items that a status counts.
pub(crate) const COUNTED_MAX: usize = 20_000;
/// The most byte ranges of one item in an answer.
const RANGES_MAX: usize = 100;

service! { loss_service_server::LossService, caller, asked;
    list_losses(ListLossesRequest) => caller.read_authorized(Act::LossList, asked, list).await?;
    write_off_losses(WriteOffLossesRequest) records WriteOff {
        items: asked.item_ids.iter().map(|item| convert::parse_fixed_bytes("item_ids", item)).collect::<Result<_, _>>()?,
        reason: asked.reason,
        archived_too: asked.archived_too,
    };
    quarantine_erased(QuarantineErasedRequest) => {
        let items = asked.item_ids.iter().map(|item| convert::parse_fixed_bytes("item_ids", item)).collect::<Result<_, _>>()?;
        let shown_by = match asked.matter.starts_with("RMV") {
            true => ErasureEvidence::Removal(convert::parse_text("matter", &asked.matter)?),
            false => ErasureEvidence::Disposal(convert::parse_text("matter", &asked.matter)?),
        };
        match caller.submit_command(QuarantineErased { items, shown_by }).await? {
            Answer::Changed(quarantined) => Response { quarantined },
            other => return Err(unexpected_answer_error(&other)),
        }
    };
    show_freeze(ShowFreezeRequest) => caller.read_authorized(Act::LossList, asked, show_freeze).await?;
    transfer_disk(TransferDiskRequest) => {
        let disk = convert::parse_fixed_bytes("disk_id", &asked.disk_id)?;
        let to = NodeId(asked.node_id);
        let record_seq = caller.commit_for_record_seq(Box::new(TransferDisk { disk, to, reason: asked.reason, impossible: None })).await?;
        let taker = read::node(&*caller.rows_without_access_check().await?, to)?;
        Response { record_seq, transferred: taker.is_some_and(|row| row.disks.iter().any(|own| own.id == disk)) }
    };
}

fn list(look: &ReadContext<'_>, asked: ListLossesRequest) -> Result<ListLossesResponse, Stop> {
    let unit: Option<UnitId> = convert::parse_optional_text("unit_id", &asked.unit_id)?;
    let case: Option<CaseId> = convert::parse_optional_text("case_id", &asked.case_id)?;
    let hold: Option<HoldId> = convert::parse_optional_text("hold_id", &asked.hold_id)?;
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let keepers = ReasonsToKeep::load(look.rows)?;
    let sees_items = look.principal.roles.iter().any(|role| Act::ItemShow.roles().contains(role));
    // Refuse a filter that cannot match for this caller: its empty result would suggest that nothing is lost.
    if !sees_items && (case.is_some() || hold.is_some()) {
        return Err(Refusal::invalid(msg!("loss-filter-needs-catalogue")).into());
    }
    let case = case.map(|case| case::read(look.rows, &case)).transpose()?.map(|row| row.id);
    hold.as_ref().map(|hold| hold::read(look.rows, hold)).transpose()?;
    if let Some(unit) = &unit {
        UNITS.read(look.rows, unit)?.ok_or_else(|| Refusal::not_found(msg!("the-unit", unit)))?;
    }
    let (losses, next_page_token) = page.fill_from_table(look.rows, &LOSSES, &(), |_, row| {
        let item = item::read_sealed(look.rows, row.item)?;
        let is_wanted = (asked.written_off_too || !row.is_written_off())
            && !item.was_erased_before_restore()
            && unit.as_ref().is_none_or(|unit| *unit == item.description.unit)
            && check_rights_over_item(look.rows, &look.principal, row.item, &item).is_ok();
        if !is_wanted {
            return Ok(None);
        }
        let mut loss = loss_to_wire(&row, &item);
        let damaged = copies::archives_with_damaged_copy(look.rows, row.item)?;
        (loss.damaged_in, loss.archived_in) = copies::archives_with_all_chunks(look.rows, row.item)?
            .into_iter()
            .partition(|archive| damaged.contains(archive));
        if sees_items {
            let is_hidden = keeping::protection_in_effect(look.rows, row.item)?.is_text_hidden()
                && !keeping::may_see_restricted_text(&look.principal);
            loss.file_name = if is_hidden { String::new() } else { item.description.file_name.clone() };
            loss.blake3 = item.original.blake3.into();
            loss.case_ids =
                to_strings(case::all_bindings_of_item(look.rows, row.item)?.iter().map(|(case, _)| &case.id));
            loss.hold_ids = super::masking::masked_hold_ids(look, row.item, &keepers.for_item(row.item, &item)?)?;
        }
        // A hold that the reader may not know could be the one that is asked for, so its item is listed.
        let may_be =
            |hold: &HoldId| loss.hold_ids.iter().any(|id| id == hold.as_str() || id == strongroom_proto::UNNAMED_HOLD);
        let fits = case.as_ref().is_none_or(|case| loss.case_ids.contains(&case.to_string()))
            && hold.as_ref().is_none_or(may_be);
        Ok(fits.then_some(loss))
    })?;
    Ok(ListLossesResponse { losses, next_page_token })
}

/// The loss of an item, if any, without the fields that need further rights.
pub(super) fn item_loss(rows: &dyn Rows, id: ItemId, item: &ItemRow) -> Result<Option<Loss>, RowError> {
    Ok(loss::loss_unless_explained_by_erasure(rows, id)?.map(|row| loss_to_wire(&row, item)))
}

/// The ids among `items` that are lost or damaged.
pub(super) fn lost_item_ids_among(rows: &dyn Rows, items: &[ItemId]) -> Result<Vec<Bytes>, RowError> {
    let mut lost = Vec::new();
    // A fast path: nearly always nothing is lost.
    if !LOSSES.scan(rows, &(), None, 1)?.is_empty() {
        for item in items {
            lost.extend(loss::loss_unless_explained_by_erasure(rows, *item)?.map(|row| Bytes::from(row.item)));
        }
    }
    Ok(lost)
}

fn loss_to_wire(row: &LossRow, item: &ItemRow) -> Loss {
    let size_bytes = item.original.size_bytes;
    let lost_bytes = row.chunks.byte_count(size_bytes);
    let range = |(first, end): (u64, u64)| ByteRange { offset_bytes: first, length_bytes: end - first };
    Loss {
        item_id: row.item.into(),
        state: if lost_bytes == size_bytes { "lost" } else { "damaged" }.to_owned(),
        size_bytes,
        lost_bytes,
        ranges: row.chunks.byte_ranges(size_bytes).take(RANGES_MAX).map(range).collect(),
        found_at_unix_ms: row.found_at.0,
        record_seq: row.seq.0,
        written_off: row.is_written_off(),
        signatures: row.signatures.iter().map(role_step!(OfficeSignature)).collect(),
        reason: row.reason.clone(),
        unit_id: item.description.unit.to_string(),
        ..Loss::default()
    }
}

fn show_freeze(look: &ReadContext<'_>, _: ShowFreezeRequest) -> Result<ShowFreezeResponse, Stop> {
    let awaited_node_ids = unanswered::awaited_nodes(look.rows)?.iter().map(|node| node.0).collect();
    Ok(freeze::current_freeze(look.rows)?.map_or_else(ShowFreezeResponse::default, |row| ShowFreezeResponse {
        frozen: true,
        restore_record_seq: row.restore.0,
        state_at_unix_ms: row.state_at.0,
        awaited_node_ids,
        signatures: row.signatures.iter().map(role_step!(OfficeSignature)).collect(),
    }))
}

/// The concerns about losses and a freeze for `cluster status`.
pub(super) fn status_concerns(rows: &dyn Rows) -> Result<Vec<Message>, RowError> {
    let lost = match loss::list_not_written_off(rows, COUNTED_MAX)?.len() {
        0 => None,
        COUNTED_MAX => Some(msg!("items-lost-at-least", count = COUNTED_MAX)),
        count => Some(msg!("items-lost", count)),
    };
    let mut awaited = BTreeMap::<_, Vec<_>>::new();
    for one in unanswered::awaited_disks(rows)? {
        awaited.entry(one.node).or_default().push(one.disk.to_string());
    }
    let awaited =
        awaited.into_iter().map(|(node, disks)| msg!("restore-awaits-disks", node, disks = Joint::Comma.join(disks)));
    let later =
        unanswered::nodes_awaiting_readmission(rows)?.into_iter().map(|node| msg!("restore-awaits-readmission", node));
    Ok(lost
        .into_iter()
        .chain(awaited)
        .chain(later)
        .chain(freeze::current_freeze(rows)?.map(|row| row.frozen_message()))
        .collect())
}
