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
        sees_restricted,
        standing::{self, AllowedReaders, ItemStatus},
    },
    registers::two_person,
};
use strongroom_proto::holder::{self as wire, *};
use strongroom_types::ItemDigest;

use super::prelude::*;

service! { holder_service_server::HolderService, caller, asked;
    report_copies(ReportCopiesRequest) => {
        caller.submit(report(asked)?).await?;
        Response {}
    };
    list_own_copies(ListOwnCopiesRequest) => {
        let (copies, next_page_token) = caller.look(Act::HolderFollow, asked, own).await?;
        Response { copies, next_page_token }
    };
    look_up_bytes(LookUpBytesRequest) => {
        caller.look(Act::HolderFollow, convert::fixed("blake3", &asked.blake3)?, look_up).await?
    };
    list_holders(ListHoldersRequest) => caller.look(Act::HolderList, asked, list).await?;
    list_copies(ListCopiesRequest) => {
        let (copies, next_page_token) = caller.look(Act::HolderList, asked, of_holder).await?;
        Response { copies, next_page_token }
    };
    release_copies(ReleaseCopiesRequest) records order(Verb::Release, &asked.holder_id, &asked.copies, asked.reason)?;
    resend_copies(ResendCopiesRequest) records order(Verb::Resend, &asked.holder_id, &asked.copies, asked.reason)?;
    erase_copies(EraseCopiesRequest) records order(Verb::Erase, &asked.holder_id, &asked.copies, asked.reason)?;
    close_holder(CloseHolderRequest) => {
        let holder: HolderId = asked.holder_id.parse()?;
        let record_seq = caller.record(CloseHolder { holder: holder.clone(), reason: asked.reason }).await?;
        Response { record_seq, closed: holders::read(&*caller.rows().await?, &holder)?.is_closed() }
    };
}

/// The holders of a removal's items and, after its execution, the state of each holder's part.
pub(super) fn of_removal(rows: &dyn Rows, row: &RemovalRow) -> Result<Vec<HolderPart>, Stop> {
    let part = |id: &HolderId, state: &str| HolderPart { holder_id: id.to_string(), state: state.to_owned() };
    if let Some(execution) = &row.execution {
        return Ok(parts::of(rows, execution.step.seq)?
            .iter()
            .map(|(row, state)| part(&row.id, state.name()))
            .collect());
    }
    let mut found = BTreeSet::new();
    for (_, item) in removal::items(rows, row.id)? {
        found.extend(holders::of_bytes(rows, item.original.blake3)?);
    }
    Ok(found.iter().map(|id| part(id, "holds")).collect())
}

fn report(asked: ReportCopiesRequest) -> Result<ReportCopies, Refusal> {
    if asked.held.len() + asked.erased.len() > limits::PAGE_ROWS_MAX {
        return Err(Refusal::invalid(msg!("copies-too-many", max = limits::PAGE_ROWS_MAX)));
    }
    let held = |copy: wire::HeldCopy| {
        Ok(HeldCopy {
            blake3: convert::fixed("held.blake3", &copy.blake3)?,
            size_bytes: copy.size_bytes,
            device: convert::optional_parsed("held.device_id", &copy.device_id)?,
            is_companion: copy.companion,
            is_suspect: copy.suspect,
            recorded_start: Some(UnixMillis(copy.recorded_start_unix_ms)).filter(|at| at.0 != 0),
        })
    };
    Ok(ReportCopies {
        store: store(&asked.store)?,
        erased: digests("erased", &asked.erased)?,
        held: asked.held.into_iter().map(held).collect::<Result<_, Refusal>>()?,
    })
}

fn order(verb: Verb, holder: &str, copies: &[Bytes], reason: String) -> Result<OrderCopies, Refusal> {
    Ok(OrderCopies { holder: holder.parse()?, verb, copies: digests("copies", copies)?, reason })
}

fn store(bytes: &[u8]) -> Result<[u8; 16], Refusal> {
    bytes.try_into().map_err(|_| Refusal::invalid(msg!("holder-store-invalid")))
}

fn digests(field: &'static str, digests: &[Bytes]) -> Result<Vec<ItemDigest>, Refusal> {
    digests.iter().map(|digest| convert::fixed(field, digest)).collect()
}

fn list(look: &ReadContext<'_>, asked: ListHoldersRequest) -> Result<ListHoldersResponse, Stop> {
    let shown = |row: HolderRow| Holder {
        holder_id: row.id.to_string(),
        kind: if row.is_console { "console" } else { "station" }.to_owned(),
        unit_id: text(row.unit.as_ref()),
        reported_unix_ms: row.reported_at.0,
        copies: row.copies,
        to_erase: row.to_erase,
        closed_by: texts(row.closed_by.iter().map(|step| &step.by)),
        closed: row.is_closed(),
    };
    let (holders, next_page_token) =
        Page::of(asked.page_size, &asked.page_token).fill(look.rows, &HOLDERS, &(), |_, row| {
            Ok(row.check_reach(&look.principal).is_ok().then(|| shown(row)))
        })?;
    Ok(ListHoldersResponse { holders, next_page_token })
}

fn own(look: &ReadContext<'_>, asked: ListOwnCopiesRequest) -> Result<(Vec<RegisteredCopy>, Bytes), Stop> {
    let (store, name) = (store(&asked.store)?, &look.principal.id);
    let found = holders::of_principal(look.rows, name)?.into_iter().find(|row| row.store == store);
    let holder = found.ok_or_else(|| Refusal::not_found(msg!("the-holder", holder = name)))?;
    copies(look, &holder.id, asked.ordered_only, &Page::of(asked.page_size, &asked.page_token))
}

fn of_holder(look: &ReadContext<'_>, asked: ListCopiesRequest) -> Result<(Vec<RegisteredCopy>, Bytes), Stop> {
    let holder = holders::read(look.rows, &asked.holder_id.parse()?)?;
    holder.check_reach(&look.principal)?;
    copies(look, &holder.id, asked.ordered_only, &Page::of(asked.page_size, &asked.page_token))
}

fn copies(
    look: &ReadContext<'_>,
    holder: &HolderId,
    is_ordered_only: bool,
    page: &Page,
) -> Result<(Vec<RegisteredCopy>, Bytes), Stop> {
    if !is_ordered_only {
        return page.fill(look.rows, &COPIES, holder, |_, row| shown(look, &row).map(Some));
    }
    page.fill(look.rows, &ORDERED, holder, |_, blake3| {
        COPIES.read(look.rows, &(holder.clone(), blake3))?.map(|row| shown(look, &row)).transpose()
    })
}

fn shown(look: &ReadContext<'_>, row: &CopyRow) -> Result<RegisteredCopy, Stop> {
    let LookUpBytesResponse { item_id, standing } = look_up(look, row.said.blake3)?;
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
        device_id: text(row.said.device.as_ref()),
        since_unix_ms: row.since.0,
        item_id,
        standing,
        order: order.into(),
        erasure_signed_by: text(
            two_person::counting(look.rows, row.erasure_begun.clone(), look.now()?)?.map(|first| first.by),
        ),
        suspect: row.said.is_suspect,
        recorded_start_unix_ms: row.said.recorded_start.map_or(0, |at| at.0),
    })
}

fn look_up(look: &ReadContext<'_>, blake3: ItemDigest) -> Result<LookUpBytesResponse, Stop> {
    let unsent = LookUpBytesResponse { item_id: Bytes::new(), standing: "unsent".to_owned() };
    let Some((standing, item)) = standing::of_bytes(look.rows, blake3)? else { return Ok(unsent) };
    let mut is_own = item::unit_of(look.rows, item)?.is_some_and(|unit| look.principal.covers(&unit));
    // A station keeps copies from every camera, and has to know what has become of them.
    if !is_own
        && look.principal.roles.contains(&Role::Station)
        && let Some(known) = item::trace::read(look.rows, item)?
    {
        is_own = units::serves(look.rows, &look.principal, &known.item.description.device)?;
    }
    let standing = match standing {
        ItemStatus::Removed(_) => "removed",
        ItemStatus::Disposed(_) | ItemStatus::Stored(_) | ItemStatus::Lost(_) if !is_own => return Ok(unsent),
        ItemStatus::Disposed(_) => "disposed",
        ItemStatus::Lost(_) => "lost",
        ItemStatus::Stored(AllowedReaders::Secret(_)) if sees_restricted(&look.principal) => "secret",
        ItemStatus::Stored(AllowedReaders::Secret(_) | AllowedReaders::Restricted | AllowedReaders::None) => "stored",
    };
    Ok(LookUpBytesResponse { item_id: item.into(), standing: standing.to_owned() })
}
