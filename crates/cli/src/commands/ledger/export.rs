//! `strongroom ledger export` and `ledger rows`: what an auditor takes home. Both are lines of JSON, so that a file may be
//! longer than memory.
//!
//! ```text
//!  records:  {"checkpoint": note}          then, for each record from 0 on, {"seq", "leaf", "record", "salt"}
//!  rows:     {"ledger_size", "after", "last", "rows": [[key, value], …]}, page by page in order of the keys
//! ```
//! A page of rows is of one moment, and says of which; the next one may be of a later one.

use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::Path;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use strongroom_client::Failure;
use strongroom_i18n::{fields, keys};
use strongroom_proto::ledger::{ListRecordsRequest, ListRetainedRequest};
use strongroom_terminal::session::Globals;
use strongroom_types::msg;
use strongroom_verify::auditor::{Auditor, check_record_matches_leaf};

/// Records and rows that are asked for at once.
const PAGE: u32 = 500;

/// First line of exported records.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct HeadLine {
    /// The signed note.
    pub(super) checkpoint: String,
}

/// One record.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RecordLine {
    pub(super) seq: u64,
    /// In hexadecimal, as all that follows.
    pub(super) leaf: String,
    pub(super) record: String,
    pub(super) salt: String,
}

/// One page of rows.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RowsLine {
    /// Records that the rows are of.
    pub(super) ledger_size: u64,
    /// The page begins behind this key.
    pub(super) after: String,
    /// It ends with this one; absent on the last page.
    pub(super) last: Option<String>,
    /// Keys and values.
    pub(super) rows: Vec<(String, String)>,
}

/// Lines into a file.
struct Lines<'a> {
    path: &'a Path,
    file: BufWriter<File>,
}

impl<'a> Lines<'a> {
    fn create(path: &'a Path) -> Result<Self, Failure> {
        let file = File::create(path).map_err(Failure::file_error_mapper("create", path))?;
        Ok(Self { path, file: BufWriter::new(file) })
    }

    fn write_json_line(&mut self, line: &impl Serialize) -> Result<(), Failure> {
        let text = serde_json::to_string(line).expect("a line has a text form");
        writeln!(self.file, "{text}").map_err(Failure::file_error_mapper("write", self.path))
    }

    fn flush_and_sync(self) -> Result<(), Failure> {
        let failed = Failure::file_error_mapper("write", self.path);
        let file = self.file.into_inner().map_err(std::io::IntoInnerError::into_error);
        file.and_then(|file| file.sync_all()).map_err(failed)
    }
}

/// Exports every record.
pub(super) async fn export_records(globals: &Globals, auditor: &Auditor, to: &Path) -> Result<(), Failure> {
    let (note, verified) = auditor.fetch_verified_checkpoint().await?;
    let mut lines = Lines::create(to)?;
    let checkpoint = String::from_utf8(note).map_err(|_| Failure::failed(msg!("checkpoint-not-text")))?;
    lines.write_json_line(&HeadLine { checkpoint })?;
    let bar = globals.output().new_count_progress_bar("records", verified.head().size);
    let mut next = 0;
    loop {
        let page = auditor.client.ask(ListRecordsRequest { from_seq: next, page_size: PAGE }).await?.records;
        if page.is_empty() {
            break;
        }
        for record in &page {
            check_record_matches_leaf(record)?;
            if record.seq != next {
                return Err(Failure::failed(msg!(
                    "ledger-export-unexpected-record",
                    expected_record = next,
                    record = record.seq
                )));
            }
            next += 1;
            lines.write_json_line(&RecordLine {
                seq: record.seq,
                leaf: hex::encode(&record.leaf),
                record: hex::encode(&record.record),
                salt: hex::encode(&record.salt),
            })?;
        }
        bar.set_position(next);
    }
    bar.finish_and_clear();
    lines.flush_and_sync()?;
    let size = verified.head().size;
    if next < size {
        return Err(Failure::failed(msg!("ledger-export-count-mismatch", expected = size, count = next)));
    }
    let json = keys![to, records: next, checkpoint_size: size].to_json();
    globals
        .output()
        .print_json_or_text(&json, |page| page.write_fields(fields![file: to, records: next, checkpoint: size]))
}

/// Exports the rows that decide retention.
pub(super) async fn export_retention_rows(globals: &Globals, auditor: &Auditor, to: &Path) -> Result<(), Failure> {
    let mut lines = Lines::create(to)?;
    let mut after = Bytes::new();
    let mut count = 0_u64;
    let mut size = 0;
    loop {
        let page = auditor.client.ask(ListRetainedRequest { after: after.clone(), page_size: PAGE }).await?;
        if page.ledger_size < size {
            return Err(Failure::failed(msg!("ledger-export-node-behind")).or_hint(msg!("hint-retry-ledger-export")));
        }
        size = page.ledger_size;
        let last = if page.is_last { None } else { page.rows.last().map(|row| row.key.clone()) };
        lines.write_json_line(&RowsLine {
            ledger_size: size,
            after: hex::encode(&after),
            last: last.as_ref().map(hex::encode),
            rows: page.rows.iter().map(|row| (hex::encode(&row.key), hex::encode(&row.value))).collect(),
        })?;
        count += page.rows.len() as u64;
        match last {
            Some(last) => after = last,
            None => break,
        }
    }
    lines.flush_and_sync()?;
    let json = keys![to, rows: count, ledger_size: size].to_json();
    globals.output().print_json_or_text(&json, |page| page.write_fields(fields![file: to, rows: count, records: size]))
}
