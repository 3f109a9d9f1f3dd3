//! The only service that returns footage, and only through the engine's tickets.

use std::{sync::Arc, time::Duration};

use futures::{Stream, StreamExt, stream};
use strongroom_custody::{
    field::{activity, naming::ItemNamer},
    item::{ITEMS, ItemRow},
    request::session::{self, SessionRight, preview},
};
use strongroom_engine::{Snapshot, read_cache::ReadCache};
use strongroom_proto::access::*;
use strongroom_types::SessionId;
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use super::prelude::*;
use crate::{
    edge::report_stop_as_status,
    lines, metrics,
    streams::{Answers, with_stall_timeout},
};

/// A reader that takes nothing for this long has gone or is paused; it can resume later.
const READ_STALL: Duration = Duration::from_millis(limits::READ_STALL_MS);

/// The size of a read's first message.
const MESSAGE_BYTES_MIN: usize = 64 << 10;

/// Space in an answer for the protobuf lengths and tags of a thousand receipts.
const FRAMING_BYTES: usize = 16 << 10;

service! { access_service_server::AccessService, caller, asked;
    begin_copy_out(BeginCopyOutRequest) => begin_copy_out(caller, asked).await?;
    list_receipts(ListReceiptsRequest) => list_receipts(caller, asked).await?;
    begin_view(BeginViewRequest) => begin_view(caller, asked).await?;
    begin_preview(BeginPreviewRequest) => begin_preview(caller, asked).await?;
    check_previews(CheckPreviewsRequest) => caller.read_authorized(Act::PreviewCheck, asked, list_unavailable_preview_items).await?;
    end_session(EndSessionRequest) => {
        let session = convert::parse_fixed_bytes("session_id", &asked.session_id)?;
        let record = caller.engine().end_session(caller.actor(), session, asked.complete, caller.idempotency()?).await?;
        Response { record_seq: record.0 }
    };
    {
        type ReadStream = Answers<ReadResponse>;

        async fn read(&self, request: Request<ReadRequest>) -> Result<Response<Self::ReadStream>, Status> {
            self.handle_call(request, stream_footage).await
        }
    }
}

async fn begin_copy_out(caller: Caller, asked: BeginCopyOutRequest) -> Result<BeginCopyOutResponse, Stop> {
    let request = convert::parse_optional_text("request_id", &asked.request_id)?;
    let removal = convert::parse_optional_text("removal_id", &asked.removal_id)?;
    let under = match (request, removal) {
        (Some(request), None) => SessionRight::CopyOut(request),
        (None, Some(removal)) => SessionRight::Removal(removal),
        (Some(_), Some(_)) | (None, None) => {
            return Err(Refusal::invalid(msg!("access-needs-request-or-removal")).into());
        }
    };
    let begun = caller
        .engine()
        .begin_session(caller.actor(), under, asked.registered.into_iter().collect(), caller.idempotency()?)
        .await?;
    let rows = caller.rows_without_access_check().await?;
    let describe = |item: &ItemId| Ok(granted_item_to_wire(*item, read_sealed_item_row(&rows, *item)?));
    let mut items = begun.items.iter().map(describe).collect::<Result<Vec<_>, Stop>>()?;
    if request.is_some() {
        name_and_number_copies(&*rows, &begun.items, &mut items)?;
    }
    let mut answer = BeginCopyOutResponse {
        session_id: begun.session.into(),
        items,
        record_seq: begun.seq.0,
        receipts_left_out: asked.without_receipts,
    };
    // Receipts that do not fit are left out rather than fail the call, because the grant's use is already spent. Each
    // change of voters makes every receipt longer.
    let mut room = limits::MESSAGE_BYTES_MAX.saturating_sub(prost::Message::encoded_len(&answer) + FRAMING_BYTES);
    if !asked.without_receipts {
        for (granted, item) in answer.items.iter_mut().zip(&begun.items) {
            let receipt = receipt_or_empty(&caller, &rows, *item)?;
            let Some(left) = room.checked_sub(receipt.len()) else {
                answer.receipts_left_out = true;
                break;
            };
            (granted.receipt, room) = (receipt, left);
        }
    }
    Ok(answer)
}

async fn list_receipts(caller: Caller, asked: ListReceiptsRequest) -> Result<ListReceiptsResponse, Stop> {
    let session = convert::parse_fixed_bytes("session_id", &asked.session_id)?;
    if asked.item_ids.len() > limits::RECEIPTS_PER_CALL_MAX {
        return Err(Refusal::invalid(msg!("too-many-receipts-asked", max = limits::RECEIPTS_PER_CALL_MAX)).into());
    }
    let items = asked
        .item_ids
        .iter()
        .map(|item| convert::parse_fixed_bytes("item_ids", item))
        .collect::<Result<Vec<ItemId>, _>>()?;
    let may_read = |look: &crate::edge::ReadContext<'_>, ()| {
        let rows = ReadCache::new(look.rows);
        items.iter().try_for_each(|item| session::authorize_read(&rows, &caller.key, session, *item).map(drop))
    };
    caller.read_authorized(Act::SessionRead, (), may_read).await?;
    let rows = caller.rows_without_access_check().await?;
    let receipts = items.iter().map(|item| receipt_or_empty(&caller, &rows, *item)).collect::<Result<Vec<_>, _>>()?;
    let first = receipts.iter().find(|receipt| !receipt.is_empty()).cloned().unwrap_or_default();
    // The first byte is left out, so that no receipt's beginning is empty.
    let alike = |receipt: &Bytes| receipt[1..].iter().rev().zip(first.iter().rev()).take_while(|(a, b)| a == b).count();
    let shared = receipts.iter().filter(|receipt| !receipt.is_empty()).map(alike).min().unwrap_or(0);
    Ok(ListReceiptsResponse {
        beginnings: receipts.iter().map(|receipt| receipt.slice(..receipt.len().saturating_sub(shared))).collect(),
        shared_end: first.slice(first.len() - shared..),
    })
}

async fn begin_view(caller: Caller, asked: BeginViewRequest) -> Result<BeginViewResponse, Stop> {
    let item = convert::parse_fixed_bytes("item_id", &asked.item_id)?;
    let under = match convert::parse_optional_text("request_id", &asked.request_id)? {
        Some(request) => SessionRight::View(request, item),
        None => SessionRight::StandingView(item, asked.reason),
    };
    let begun = caller
        .engine()
        .begin_session(caller.actor(), under, asked.registered.into_iter().collect(), caller.idempotency()?)
        .await?;
    let rows = caller.local_rows()?;
    let item = GrantedItem {
        receipt: receipt_or_empty(&caller, &rows, item)?,
        ..granted_item_to_wire(item, read_sealed_item_row(&rows, item)?)
    };
    Ok(BeginViewResponse { session_id: begun.session.into(), item: Some(item), record_seq: begun.seq.0 })
}

async fn begin_preview(caller: Caller, asked: BeginPreviewRequest) -> Result<BeginPreviewResponse, Stop> {
    let command = BeginPreview { session: SessionId::new(rand::random()), items: parse_item_ids(&asked.item_ids)? };
    preview::check_item_count(&command.items)?;
    let answer = caller.submit_command(command).await?;
    let Answer::SessionBegun(session, seq) = answer else { return Err(unexpected_answer_error(&answer)) };
    let rows = caller.rows_without_access_check().await?;
    let mut items = Vec::new();
    for item in session::SESSIONS.read(&*rows, &session)?.into_iter().flat_map(|row| row.items) {
        items.extend(ITEMS.read(&*rows, &item)?.map(|row| granted_item_to_wire(item, row)));
    }
    Ok(BeginPreviewResponse { session_id: session.into(), items, record_seq: seq.0 })
}

fn list_unavailable_preview_items(
    look: &ReadContext<'_>,
    asked: CheckPreviewsRequest,
) -> Result<CheckPreviewsResponse, Stop> {
    let held = parse_item_ids(&asked.item_ids)?;
    let mut ended_item_ids = Vec::new();
    let mut erased_item_ids = Vec::new();
    preview::check_item_count(&held)?;
    for item in held {
        if preview::is_item_unavailable(look.rows, item)? {
            ended_item_ids.push(item.into());
            erased_item_ids.extend(ITEMS.read(look.rows, &item)?.is_none().then(|| item.into()));
        }
    }
    Ok(CheckPreviewsResponse { ended_item_ids, erased_item_ids })
}

async fn stream_footage(caller: Caller, asked: ReadRequest) -> Result<Answers<ReadResponse>, Stop> {
    let session = convert::parse_fixed_bytes("session_id", &asked.session_id)?;
    let item = convert::parse_fixed_bytes("item_id", &asked.item_id)?;
    let reading = Reading::for_item(Act::SessionRead, item);
    let slot = caller.edge.budget.claim_for_read(caller.key)?;
    let ticket = match caller.engine().issue_ticket(caller.key, session, item).await {
        Ok(ticket) => Arc::new(ticket),
        Err(refusal) => return Err(caller.record_refusal(reading, refusal).await),
    };
    let stall = caller.edge.node.timing.scale_duration(READ_STALL);
    let pieces = caller.engine().read_range(ticket, asked.offset_bytes, asked.length_bytes)?;
    let node = Arc::clone(&caller.edge.node);
    let pieces = pieces.then(move |piece| {
        let caller = caller.clone();
        let _slot = &slot;
        async move {
            match piece {
                Ok(piece) => Ok(piece),
                Err(refusal) => Err(report_stop_as_status(caller.record_refusal(reading, refusal).await)),
            }
        }
    });
    let messages = pieces.flat_map(move |piece| split_into_messages(asked.offset_bytes, piece));
    let is_moving = move |since| {
        asked.with_progress
            && (node.engine.has_fallen_back_since(since)
                || lines::any_peer_line_matches(&node, |line| line.has_transferred_since(since)))
    };
    Ok(Box::pin(with_stall_timeout(with_keep_alives(messages.boxed(), asked.offset_bytes, is_moving), stall)))
}

/// Fills the pauses of a read with empty messages for as long as shards move, so that its client keeps waiting.
fn with_keep_alives(
    messages: Answers<ReadResponse>,
    offset_bytes: u64,
    is_moving: impl Fn(Instant) -> bool + Send,
) -> impl Stream<Item = Result<ReadResponse, Status>> + Send {
    stream::unfold((messages, offset_bytes, is_moving), |(mut messages, offset_bytes, is_moving)| async move {
        let next = loop {
            let since = Instant::now();
            match tokio::time::timeout(lines::REASSURE_EVERY, messages.next()).await {
                Ok(next) => break next?,
                Err(_) if is_moving(since) => break Ok(ReadResponse { offset_bytes, data: Bytes::new() }),
                Err(_) => {}
            }
        };
        let sent_bytes = next.as_ref().map_or(0, |sent| sent.data.len() as u64);
        Some((next, (messages, offset_bytes + sent_bytes, is_moving)))
    })
}

fn read_sealed_item_row(rows: &Snapshot, item: ItemId) -> Result<ItemRow, Stop> {
    Ok(ITEMS.read(&**rows, &item)?.ok_or_else(|| Refusal::not_found(msg!("the-sealed-item", item)))?)
}

/// The receipt of an item; empty while its checkpoint is not cosigned.
fn receipt_or_empty(caller: &Caller, rows: &Snapshot, item: ItemId) -> Result<Bytes, Refusal> {
    match caller.engine().receipt_without_waiting(rows, item) {
        Ok(receipt) => Ok(receipt.into()),
        Err(refusal) if refusal.reason == Reason::ReceiptPending => Ok(Bytes::new()),
        Err(refusal) => Err(refusal),
    }
}

/// An item without its receipt.
pub(super) fn granted_item_to_wire(item: ItemId, row: ItemRow) -> GrantedItem {
    GrantedItem {
        item_id: item.into(),
        file_name: row.description.file_name,
        size_bytes: row.original.size_bytes,
        blake3: row.original.blake3.into(),
        sha256: row.original.sha256.into(),
        device_id: row.description.device.to_string(),
        unit_id: row.description.unit.to_string(),
        recorded_start_unix_ms: row.description.recorded_start.0,
        ..GrantedItem::default()
    }
}

/// Gives copies the names that the regulation requires, and numbers them in the order of recording (R-003-5b,
/// R-003-A2).
pub(super) fn name_and_number_copies(rows: &dyn Rows, ids: &[ItemId], granted: &mut [GrantedItem]) -> Result<(), Stop> {
    let mut names = ItemNamer::default();
    let mut started = Vec::new();
    for (at, (id, granted)) in ids.iter().zip(&mut *granted).enumerate() {
        let Some(row) = ITEMS.read(rows, id)? else { continue };
        granted.display_name = names.name_and_folders(rows, *id, &row)?.display_name.unwrap_or_default();
        // Papers and derived items come last, so that recordings have the numbers of their case's list.
        let start = activity::item_times(rows, *id)?.corrected_time(row.description.recorded_start);
        started.push(((row.description.device.is_desk(), start), at));
    }
    if granted.iter().all(|granted| granted.display_name.is_empty()) {
        return Ok(());
    }
    started.sort_unstable();
    for (order, (_, at)) in (1..).zip(started) {
        granted[at].order = order;
    }
    Ok(())
}

/// Splits a verified piece into messages. Each is as long as everything that the stream sent before it, up to the
/// maximum, so that most bytes that arrive before a link breaks are in whole messages.
fn split_into_messages(
    start: u64,
    piece: Result<(u64, Bytes), Status>,
) -> impl Stream<Item = Result<ReadResponse, Status>> + Send + use<> {
    let messages: Vec<_> = match piece {
        Err(status) => vec![Err(status)],
        Ok((mut offset_bytes, mut bytes)) => {
            metrics::count_bytes_out(bytes.len());
            let mut messages = Vec::new();
            while !bytes.is_empty() {
                let sent = usize::try_from(offset_bytes - start).unwrap_or(usize::MAX);
                let data = bytes.split_to(sent.clamp(MESSAGE_BYTES_MIN, limits::MESSAGE_DATA_BYTES).min(bytes.len()));
                let next = offset_bytes + data.len() as u64;
                messages.push(Ok(ReadResponse { offset_bytes, data }));
                offset_bytes = next;
            }
            messages
        }
    };
    stream::iter(messages)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_read_that_waits_says_so_only_while_shards_move() {
        for (is_moving, expected) in [(true, &[(7, 0), (7, 1), (8, 0), (8, 1)][..]), (false, &[(7, 1), (8, 1)])] {
            let late = stream::iter([7, 8]).then(|offset_bytes| async move {
                tokio::time::sleep(lines::REASSURE_EVERY * 3 / 2).await;
                Ok(ReadResponse { offset_bytes, data: Bytes::from("x") })
            });
            let sent = with_keep_alives(late.boxed(), 7, |_| is_moving).map(|sent| sent.expect("data"));
            assert_eq!(sent.map(|sent| (sent.offset_bytes, sent.data.len())).collect::<Vec<_>>().await, expected);
        }
    }

    #[tokio::test]
    async fn a_piece_is_cut_to_messages_that_follow_each_other_and_grow() {
        let bytes = Bytes::from(vec![7; limits::MESSAGE_DATA_BYTES * 2 + 5]);
        let messages: Vec<_> = split_into_messages(100, Ok((100, bytes))).collect().await;
        let cut: Vec<_> = messages
            .iter()
            .map(|message| message.as_ref().expect("data"))
            .map(|m| (m.offset_bytes - 100, m.data.len()))
            .collect();
        let kib = 1 << 10;
        let grown = [(0, 64), (64, 64), (128, 128), (256, 256), (512, 512), (1024, 1024)];
        let mut expected = grown.map(|(offset, length)| (offset * kib, length << 10)).to_vec();
        expected.push((2048 * kib, 5));
        assert_eq!(cut, expected);
        assert!(split_into_messages(0, Ok((0, Bytes::new()))).collect::<Vec<_>>().await.is_empty());
    }
}
