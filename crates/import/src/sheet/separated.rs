//! CSV, or cells that were copied and pasted.

use std::collections::BTreeMap;

use strongroom_types::msg;

use super::grid::{Found, Grid};
use super::{COLUMNS_MAX, Cell, Unread, Width, cell};

pub(super) fn read(text: &str, grid: &mut Grid<'_>) -> Result<(), Unread> {
    // Some exports put a tab beside each cell of a CSV.
    let is_guard = |three: &&[u8]| three[1] == b'\t' && (b",\"".contains(&three[0]) || b",\"".contains(&three[2]));
    let count = |mark: u8| text.bytes().filter(|byte| *byte == mark).count();
    let guards = text.as_bytes().windows(3).filter(is_guard).count().min(count(b','));
    let most = |mark: &u8| count(*mark) - if *mark == b'\t' { guards } else { 0 };
    let mark = b"|;\t,".iter().copied().max_by_key(most).unwrap_or(b',');
    let open =
        || csv::ReaderBuilder::new().has_headers(false).flexible(true).delimiter(mark).from_reader(text.as_bytes());
    let mut reader = open();
    let padded = width_if_trailing_separators(open());
    let mut row = 0;
    let mut record = csv::StringRecord::new();
    let offset = |position: &csv::Position| usize::try_from(position.byte());
    while reader.read_record(&mut record)? {
        let written = &text[record.position().map_or(Ok(0), offset)?..offset(reader.position())?];
        // The reader passes over empty lines, which are rows to people.
        row += 1 + u32::try_from(written.bytes().take_while(|byte| *byte == b'\n').count())?;
        // It also takes all that follows an open quote for one cell. A row that is too wide is refused anyway.
        // Each search goes on where the last one ended, so that a long row is searched once.
        let mut rest = written;
        let mut is_closed = |cell: &str| {
            let quoted = format!("\"{}\"", cell.replace('"', "\"\""));
            rest.split_once(&quoted).map(|(_, behind)| rest = behind).is_some()
        };
        if record
            .iter()
            .take(4 * COLUMNS_MAX as usize)
            .any(|cell| cell.contains(['\n', '\r', char::from(mark)]) && !is_closed(cell))
        {
            return Err(Unread(msg!("import-quote-open", row), None));
        }
        for (column, text) in (0..).zip(&record) {
            let link = Some(text).filter(|text| text.starts_with('=')).and_then(cell::parse_hyperlink);
            let cell = Cell::from_text(link.map_or(text, |(_, words)| words));
            let link = link.map(|(to, _)| to.to_owned());
            grid.put_cell(Found { at: (row - 1, column), cell, link, rows_below: 0 })?;
        }
        // Nobody types a tab into a cell.
        if mark != b'\t' {
            let count = record.len();
            let may_be_split = has_two_filled_cells(&record);
            grid.set_last_row_width(Width { count, is_padded: padded == Some(count) || !may_be_split, may_be_split });
        }
    }
    Ok(())
}

/// The width of most lines, if each of them ends with a separator. Some programs write one after every cell of data.
fn width_if_trailing_separators(reader: csv::Reader<&[u8]>) -> Option<usize> {
    let mut widths = BTreeMap::new();
    let mut total = 0_usize;
    for record in reader.into_records().map_while(Result::ok).filter(has_two_filled_cells) {
        let (count, is_padded) = widths.entry(record.len()).or_insert((0_usize, true));
        *is_padded &= record.iter().next_back().is_some_and(|last| last.trim().is_empty());
        *count += 1;
        total += 1;
    }
    widths.into_iter().find(|(_, (count, is_padded))| *is_padded && *count * 2 > total).map(|(width, _)| width)
}

fn has_two_filled_cells(record: &csv::StringRecord) -> bool {
    record.iter().filter(|cell| !cell.trim().is_empty()).nth(1).is_some()
}
