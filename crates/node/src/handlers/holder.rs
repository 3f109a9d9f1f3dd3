//! The register of copies. The rules are in `custody::holders`.

use std::collections::BTreeSet;

use strongroom_custody::{
    disposal::removal::{self, RemovalRow},
    field::device::units,
    holders::{
        self, COPIES, CopyOrder, CopyRow, HOLDERS, HolderId, HolderRow, ORDERED, decisions::Verb, parts,
        report::HeldCopy,
    },
    item,
    keeping::{
        may_see_restricted_text,
        standing::{self, AllowedReaders, ItemStatus},
    },
    registers::two_person,
};
use strongroom_proto::holder::{self as wire, *};
use strongroom_types::ItemDigest;
use strongroom_types::states::CopyStanding;

use super::prelude::*;

service! { holder_service_server::HolderService, caller, asked;
    report_copies(ReportCopiesRequest) => {
        caller.submit_command(parse_report_command(asked)?).await?;
        Response {}
    };
    list_own_copies(ListOwnCopiesRequest) => {
        let (copies, next_page_token) = caller.read_authorized(Act::HolderFollow, asked, list_own_copies).await?;
        Response { copies, next_page_token }
    };
    look_up_bytes(LookUpBytesRequest) => {
        caller.read_authorized(Act::HolderFollow, convert::parse_fixed_bytes("blake3", &asked.blake3)?, look_up_copy_status_by_digest).await?
    };
    list_holders(ListHoldersRequest) => caller.read_authorized(Act::HolderList, asked, list).await?;
    list_copies(ListCopiesRequest) => {
        let (copies, next_page_token) = caller.read_authorized(Act::HolderList, asked, list_copies_of_holder).await?;
        Response { copies, next_page_token }
    };
    release_copies(ReleaseCopiesRequest) records parse_order_command(Verb::Release, &asked.holder_id, &asked.copies, asked.reason)?;
    resend_copies(ResendCopiesRequest) records parse_order_command(Verb::Resend, &asked.holder_id, &asked.copies, asked.reason)?;
    erase_copies(EraseCopiesRequest) records parse_order_command(Verb::Erase, &asked.holder_id, &asked.copies, asked.reason)?;
    close_holder(CloseHolderRequest) => {
        let holder: HolderId = asked.holder_id.parse()?;
        let record_seq = caller.commit_for_record_seq(CloseHolder { holder: holder.clone(), reason: asked.reason }).await?;
        Response { record_seq, closed: holders::read(&*caller.rows_without_access_check().await?, &holder)?.is_given_up() }
    };
}

/// The holders of a removal's items and, after its execution, the state of each holder's part.
pub(super) fn holder_states_of_removal(rows: &dyn Rows, row: &RemovalRow) -> Result<Vec<HolderPart>, Stop> {
    let part = |id: &HolderId, state: &str| HolderPart { holder_id: id.to_string(), state: state.to_owned() };
    if let Some(execution) = &row.execution {
        return Ok(parts::holder_states_for_order(rows, execution.step.seq)?
            .iter()
            .map(|(row, state)| part(&row.id, state.name()))
            .collect());
    }
    let mut found = BTreeSet::new();
    for (_, item) in removal::removal_items(rows, row.id)? {
        found.extend(holders::holders_of_bytes(rows, item.original.blake3)?);
    }
    Ok(found.iter().map(|id| part(id, "holds")).collect())
}

fn parse_report_command(asked: ReportCopiesRequest) -> Result<ReportCopies, Refusal> {
    if asked.held.len() + asked.erased.len() > limits::PAGE_ROWS_MAX {
        return Err(Refusal::invalid(msg!("copies-too-many", max = limits::PAGE_ROWS_MAX)));
    }
    let held = |copy: wire::HeldCopy| {
        Ok(HeldCopy {
            blake3: convert::parse_fixed_bytes("held.blake3", &copy.blake3)?,
            size_bytes: copy.size_bytes,
            device: convert::parse_optional_text("held.device_id", &copy.device_id)?,
            is_companion: copy.companion,
            is_suspect: copy.suspect,
            recorded_start: Some(UnixMillis(copy.recorded_start_unix_ms)).filter(|at| at.0 != 0),
        })
    };
    Ok(ReportCopies {
        store: parse_store_id(&asked.store)?,
        erased: parse_digests("erased", &asked.erased)?,
        held: asked.held.into_iter().map(held).collect::<Result<_, Refusal>>()?,
    })
}

fn parse_order_command(verb: Verb, holder: &str, copies: &[Bytes], reason: String) -> Result<OrderCopies, Refusal> {
    Ok(OrderCopies { holder: holder.parse()?, verb, copies: parse_digests("copies", copies)?, reason })
}

fn parse_store_id(bytes: &[u8]) -> Result<[u8; 16], Refusal> {
    bytes.try_into().map_err(|_| Refusal::invalid(msg!("holder-store-invalid")))
}

fn parse_digests(field: &'static str, digests: &[Bytes]) -> Result<Vec<ItemDigest>, Refusal> {
    digests.iter().map(|digest| convert::parse_fixed_bytes(field, digest)).collect()
}

fn list(look: &ReadContext<'_>, asked: ListHoldersRequest) -> Result<ListHoldersResponse, Stop> {
    let shown = |row: HolderRow| Holder {
        holder_id: row.id.to_string(),
        kind: if row.is_console { "console" } else { "station" }.to_owned(),
        unit_id: text_or_empty(row.unit.as_ref()),
        reported_unix_ms: row.reported_at.0,
        copies: row.copies,
        to_erase: row.to_erase,
        closed_by: to_strings(row.closed_by.iter().map(|step| &step.by)),
        closed: row.is_given_up(),
    };
    let (holders, next_page_token) = Page::from_request(asked.page_size, &asked.page_token).fill_from_table(
        look.rows,
        &HOLDERS,
        &(),
        |_, row| Ok(row.check_within_unit(&look.principal).is_ok().then(|| shown(row))),
    )?;
    Ok(ListHoldersResponse { holders, next_page_token })
}

fn list_own_copies(look: &ReadContext<'_>, asked: ListOwnCopiesRequest) -> Result<(Vec<RegisteredCopy>, Bytes), Stop> {
    let store = parse_store_id(&asked.store)?;
    let name = &look.principal.id;
    let found = holders::holders_of_principal(look.rows, name)?.into_iter().find(|row| row.store == store);
    let holder = found.ok_or_else(|| Refusal::not_found(msg!("the-holder", holder = name)))?;
    read_page_of_copies(look, &holder.id, asked.ordered_only, &Page::from_request(asked.page_size, &asked.page_token))
}

fn list_copies_of_holder(
    look: &ReadContext<'_>,
    asked: ListCopiesRequest,
) -> Result<(Vec<RegisteredCopy>, Bytes), Stop> {
    let holder = holders::read(look.rows, &asked.holder_id.parse()?)?;
    holder.check_within_unit(&look.principal)?;
    read_page_of_copies(look, &holder.id, asked.ordered_only, &Page::from_request(asked.page_size, &asked.page_token))
}

fn read_page_of_copies(
    look: &ReadContext<'_>,
    holder: &HolderId,
    is_ordered_only: bool,
    page: &Page,
) -> Result<(Vec<RegisteredCopy>, Bytes), Stop> {
    if !is_ordered_only {
        return page.fill_from_table(look.rows, &COPIES, holder, |_, row| copy_to_wire(look, &row).map(Some));
    }
    page.fill_from_table(look.rows, &ORDERED, holder, |_, blake3| {
        COPIES.read(look.rows, &(holder.clone(), blake3))?.map(|row| copy_to_wire(look, &row)).transpose()
    })
}

fn copy_to_wire(look: &ReadContext<'_>, row: &CopyRow) -> Result<RegisteredCopy, Stop> {
    let LookUpBytesResponse { item_id, standing } = look_up_copy_status_by_digest(look, row.said.blake3)?;
    let order = match row.order {
        None => wire::Order::Unspecified,
        Some(CopyOrder::Erase(_) | CopyOrder::Discard(_)) => wire::Order::Erase,
        Some(CopyOrder::Recover(_)) => wire::Order::Recover,
        Some(CopyOrder::Withhold) => wire::Order::Withhold,
        Some(CopyOrder::Resend) => wire::Order::Resend,
    };
    Ok(RegisteredCopy {
        blake3: row.said.blake3.into(),
        size_bytes: row.said.size_bytes,
        device_id: text_or_empty(row.said.device.as_ref()),
        since_unix_ms: row.since.0,
        item_id,
        standing,
        order: order.into(),
        erasure_signed_by: text_or_empty(
            two_person::valid_first_signature(look.rows, row.erasure_begun.clone(), look.now()?)?.map(|first| first.by),
        ),
        suspect: row.said.is_suspect,
        recorded_start_unix_ms: row.said.recorded_start.map_or(0, |at| at.0),
    })
}

fn look_up_copy_status_by_digest(look: &ReadContext<'_>, blake3: ItemDigest) -> Result<LookUpBytesResponse, Stop> {
    let unsent = LookUpBytesResponse { item_id: Bytes::new(), standing: CopyStanding::Unsent.name().to_owned() };
    let Some((standing, item)) = standing::status_of_bytes(look.rows, blake3)? else { return Ok(unsent) };
    let mut is_own = item::unit_of(look.rows, item)?.is_some_and(|unit| look.principal.covers_unit(&unit));
    // A station keeps copies from every camera, and has to know what has become of them.
    if !is_own
        && look.principal.roles.contains(&Role::Station)
        && let Some(known) = item::trace::read_item_or_trace(look.rows, item)?
    {
        is_own = units::may_ingest_from_camera(look.rows, &look.principal, &known.item.description.device)?;
    }
    let standing = match standing {
        ItemStatus::Removed(_) => CopyStanding::Removed,
        ItemStatus::Disposed(_) | ItemStatus::Stored(_) | ItemStatus::Lost(_) if !is_own => return Ok(unsent),
        ItemStatus::Disposed(_) => CopyStanding::Disposed,
        ItemStatus::Lost(_) => CopyStanding::Lost,
        ItemStatus::Stored(AllowedReaders::Secret(_)) if may_see_restricted_text(&look.principal) => {
            CopyStanding::Secret
        }
        ItemStatus::Stored(AllowedReaders::Secret(_) | AllowedReaders::Restricted | AllowedReaders::None) => {
            CopyStanding::Stored
        }
    };
    Ok(LookUpBytesResponse { item_id: item.into(), standing: standing.name().to_owned() })
}
