//! Finds the copies that the ledger shows of the items of a removal 移交涉密载体.

use std::collections::BTreeSet;

use strongroom_custody::{
    Fact, Record,
    base::cluster::newest_first_key,
    disposal::removal::{self as removals, CopyLocation},
    item::{RECORDS_BY_ITEM, recording::Recording},
    keeping::standing::{self, AllowedReaders, ItemStatus},
    registers::backups,
    request::{REQUESTS, register},
};
use strongroom_ledger::tree;
use strongroom_profile::act::Act;
use strongroom_types::{
    DeviceId, ItemId, Message, RecordSeq, RemovalId, RequestId, limits, msg,
    rows::{RowError, Rows},
};

/// The copies of a removal's items that the ledger shows, oldest first: the sending station's spool, copy-outs, and the
/// carriers of other removals. Backups follow, because they hold labels and keys. People must report any other copy.
pub fn find_copies_of_removal_items(rows: &dyn Rows, id: RemovalId) -> Result<Vec<CopyLocation>, RowError> {
    let mut items: BTreeSet<ItemId> = removals::removal_items(rows, id)?.into_iter().map(|(item, _)| item).collect();
    let disposed = disposed_items_of_same_recordings(rows, &items)?;
    items.extend(disposed);
    let mut seqs = BTreeSet::new();
    for item in &items {
        let mut after = None::<Vec<u8>>;
        loop {
            let page = RECORDS_BY_ITEM.scan(rows, item, after.as_deref(), limits::PAGE_ROWS_MAX)?;
            let Some((last, ())) = page.last() else { break };
            after = Some(last.clone());
            for (key, ()) in &page {
                let seq = key.last_chunk().map(|seq| RecordSeq(u64::from_be_bytes(*seq)));
                seqs.insert(seq.ok_or_else(|| corrupt_row_error("a key is too short"))?);
            }
        }
    }
    let mut found = Vec::new();
    let mut places = BTreeSet::new();
    for seq in seqs {
        let Some(record) = read_record(rows, seq)? else { continue };
        if let Some(copy) = copy_shown_by_record(rows, &record, seq, id)?
            && places.insert((copy.place.clone(), copy.keeper.clone()))
        {
            found.push(copy);
        }
    }
    for row in backups::list_folders(rows)? {
        let place = msg!("the-backups-in-place", place = row.said.place).render_frozen_wording();
        found.push(CopyLocation { place, keeper: row.by.to_string(), seq: Some(row.begun.seq) });
    }
    Ok(found)
}

/// The members of these items' recordings that were disposed of. What was handed out of them shows the secret too.
fn disposed_items_of_same_recordings(rows: &dyn Rows, items: &BTreeSet<ItemId>) -> Result<Vec<ItemId>, RowError> {
    let mut found = Vec::new();
    for item in items {
        for member in Recording::load(rows, *item)?.members() {
            let is_disposed = matches!(standing::item_status(rows, member)?, Some(ItemStatus::Disposed(_)));
            if is_disposed && matches!(standing::reader_limit_of_item(rows, member)?, AllowedReaders::Secret(_)) {
                found.push(member);
            }
        }
    }
    Ok(found)
}

/// A record of the ledger; none if it was erased.
pub(crate) fn read_record(rows: &dyn Rows, seq: RecordSeq) -> Result<Option<Record>, RowError> {
    let stored = tree::read_verified_record(rows, seq).map_err(|error| corrupt_row_error(&error.to_string()))?;
    stored
        .map(|stored| Record::from_bytes(&stored.record).map_err(|error| corrupt_row_error(&error.to_string())))
        .transpose()
}

/// The copy that a record shows, if any.
fn copy_shown_by_record(
    rows: &dyn Rows,
    record: &Record,
    seq: RecordSeq,
    own: RemovalId,
) -> Result<Option<CopyLocation>, RowError> {
    if record.refused.is_some() {
        return Ok(None);
    }
    let who = record.stamp.principal.as_ref().map(ToString::to_string).unwrap_or_default();
    let copy = |place: Message, keeper: String| {
        Ok(Some(CopyLocation { place: place.render_frozen_wording(), keeper, seq: Some(seq) }))
    };
    match record.act {
        Act::ItemSeal => {
            let device = record.fact_as_text(Fact::Device).unwrap_or_default();
            if device == DeviceId::DESK {
                return copy(Message::text(strongroom_types::message::FILE_WITHOUT_DEVICE), who);
            }
            // The record does not tell a station's service from `ingest`, which has no spool and leaves its file.
            let place = msg!("the-copy-at-station", station = who, device).render_frozen_wording();
            copy(Message::text(place + strongroom_types::message::OR_UPLOADED_FILE), who)
        }
        Act::CopyOutBegin => {
            let removal = record.fact_as_text(Fact::Removal).and_then(|id| id.parse::<RemovalId>().ok());
            if let Some(other) = removal.filter(|id| *id != own) {
                let text = |fact| record.fact_as_text(fact).unwrap_or_default().to_owned();
                return copy(
                    msg!("the-copy-on-carrier", carrier = text(Fact::Carrier), removal = other),
                    text(Fact::Authority),
                );
            }
            let Some(request) = record.fact_as_text(Fact::Request).and_then(|id| id.parse::<RequestId>().ok()) else {
                return Ok(None);
            };
            let Some(row) = REQUESTS.read(rows, &newest_first_key(request.0))? else { return Ok(None) };
            let named = |names: &[&str]| {
                names.iter().find_map(|name| row.fields.get(*name)).filter(|text| !text.trim().is_empty()).cloned()
            };
            let lines = record.fact_as_text(Fact::Form).unwrap_or_default().lines();
            let registered =
                lines.filter_map(|line| line.split_once('=')).map(|(name, text)| (name.into(), text.into()));
            let receiver = register::receiver_name(&row, &registered.collect());
            let receiver = receiver.filter(|text| !text.trim().is_empty());
            let to = receiver.or_else(|| named(&["receiving_org", "viewer_org", "receiver"]));
            let act = Message::term(row.act.name());
            let place = match named(&["disc_no"]) {
                Some(disc) => msg!("the-copy-on-disc", person = who, request, act, disc),
                None => msg!("the-copy-handed-out", person = who, request, act),
            };
            copy(place, to.unwrap_or_else(|| row.requester.to_string()))
        }
        _ => Ok(None),
    }
}

fn corrupt_row_error(detail: &str) -> RowError {
    RowError::Corrupt { table: RECORDS_BY_ITEM.name, detail: detail.to_owned() }
}
