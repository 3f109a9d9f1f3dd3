//! The figures of lines and of background work, as the command line and the console both show them.

use strongroom_proto::cluster::{LineStatus, Work};
use strongroom_types::msg;

use crate::{
    cell::{self, Cell},
    units::{format_bit_rate, format_short_size},
};

/// One of a line's rates.
pub fn line_rate_cell(bits_per_second: Option<u64>) -> Cell {
    match bits_per_second.map(format_bit_rate) {
        Some(rate) => cell::text(rate),
        None => unknown_cell(),
    }
}

/// A round trip or a remaining time.
pub fn duration_cell(ms: Option<i64>) -> Cell {
    ms.map_or_else(unknown_cell, Cell::Span)
}

/// A line's limit with its hours.
pub fn line_limit_cell(line: &LineStatus) -> Cell {
    let hours = &line.limit_hours;
    match line.limit_bits_per_second.map(format_bit_rate) {
        Some(rate) if hours.is_empty() => cell::text(rate),
        Some(rate) => Cell::Message(msg!("label-limit-in-hours", rate, hours)),
        None => Cell::Empty,
    }
}

pub fn work_name_cell(work: &Work) -> Cell {
    Cell::Parts(vec![cell::code("work_kind", &work.kind), cell::text(&work.archive)])
}

pub fn work_left_cell(work: &Work) -> Cell {
    let shards = work.left_shards.map(|count| Cell::Message(msg!("label-shards-left", count)));
    work.left_bytes.map(Cell::Size).or(shards).unwrap_or_else(unknown_cell)
}

pub fn work_rate_cell(work: &Work) -> Cell {
    let shards = work.shards_per_hour.map(|count| Cell::Message(msg!("label-shards-an-hour", count)));
    work.bytes_per_second
        .map(|bytes| cell::text(format_short_size(bytes) + "/s"))
        .or(shards)
        .unwrap_or_else(unknown_cell)
}

fn unknown_cell() -> Cell {
    Cell::Message(msg!("label-view-unknown"))
}
