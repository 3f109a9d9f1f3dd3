//! The rows that data version 1 lacks, made from its other rows and its records.
//!
//! Tables that fill themselves at ticks, or that their readers can do without, are left out (`docs/formats/rows.md`).

use strongroom_profile::act::Act;
use strongroom_types::{
    ActivityId, ItemId, RecordSeq,
    rows::{RowError, Rows},
};

use crate::{
    audit::{digest, replay::Replay, version_1},
    base::record::{Fact, Record},
    field::activity::{
        ACTIVITIES,
        row::{Delay, Moment},
    },
    inspection::draw::{self, DRAWS, DRAWS_BY_ITEM},
    item::{
        ITEMS,
        manifest::{CommittedChunks, MANIFEST, VOLUME_ITEMS},
        recording::{RECORDINGS, content_and_description_digest},
    },
};

/// The fixed reasons for delay of version 1: as records name them, as profiles do, and in words.
const DELAYS: [(&str, &str, &str); 3] = [
    ("continuous_work", "continuous_work", "连续工作"),
    ("elsewhere", "away", "异地执法"),
    ("remote", "remote", "偏远、交通不便地区"),
];

/// Puts the reason for delay that a record gave where it is read today. Nobody has confirmed it yet.
pub fn migrate_delay_reason(rows: &mut dyn Rows, seq: RecordSeq, record: &Record) -> Result<(), RowError> {
    if record.act != Act::ActivityMoment || record.refused.is_some() {
        return Ok(());
    }
    let reason = DELAYS.into_iter().find(|(name, ..)| record.fact_as_text(Fact::Cause) == Some(name));
    let activity = record.fact_as_text(Fact::Activity).and_then(|name| name.parse::<ActivityId>().ok());
    let (Some((_, code, words)), Some(activity)) = (reason, activity) else { return Ok(()) };
    let Some(mut row) = ACTIVITIES.read(rows, &activity)? else { return Ok(()) };
    for value in row.moments.get_mut(&Moment::ReturnedToUnit).into_iter().flatten().filter(|value| value.seq == seq) {
        value.delay = Some(Delay { code: code.to_owned(), words: words.to_owned(), answer: None });
    }
    ACTIVITIES.write(rows, &activity, &row);
    Ok(())
}

/// Adds the indexes that decide retention, as `replay` has them after all records. Answers whether every row that decides
/// retention then is what the records come to.
pub fn add_retention_indexes_and_verify(rows: &mut dyn Rows, replay: &Replay) -> Result<bool, RowError> {
    let mut sum = digest::read_or_recompute_sum(rows)?;
    for (table, key, value) in replay.rows().iter().filter(|(table, ..)| version_1::is_table_omitted(*table)) {
        sum.apply_row_change(table, key, None, Some(value));
        rows.write(table, key, value.to_vec());
    }
    digest::write_sum(rows, &sum)?;
    Ok(digest::recompute_sum_from_all_rows(rows)? == *replay.row_hash_sum())
}

/// Adds the indexes of items by volume, by recording and by draw.
pub fn add_item_indexes(rows: &mut dyn Rows) -> Result<(), RowError> {
    for (item, step) in read_all_manifest_steps(rows)? {
        step.runs.iter().for_each(|run| VOLUME_ITEMS.write(rows, &(run.volume, item), &()));
    }
    for (key, row) in ITEMS.scan(rows, &(), None, usize::MAX)? {
        RECORDINGS.write(
            rows,
            &content_and_description_digest(&row.description, &row.original),
            &parse_leading_item_id(ITEMS.name, &key)?,
        );
    }
    for (_, row) in DRAWS.scan(rows, &(), None, usize::MAX)? {
        draw::drawn_items(rows, &row)?.into_iter().for_each(|item| DRAWS_BY_ITEM.write(rows, &(item, row.id), &row.id));
    }
    Ok(())
}

/// Every step of every manifest.
pub fn read_all_manifest_steps(rows: &dyn Rows) -> Result<Vec<(ItemId, CommittedChunks)>, RowError> {
    let steps = MANIFEST.scan(rows, &(), None, usize::MAX)?;
    steps.into_iter().map(|(key, step)| Ok((parse_leading_item_id(MANIFEST.name, &key)?, step))).collect()
}

fn parse_leading_item_id(table: &'static str, key: &[u8]) -> Result<ItemId, RowError> {
    let id = key.first_chunk().copied().map(ItemId::new);
    id.ok_or_else(|| RowError::Corrupt { table, detail: "a key is too short".to_owned() })
}
