//! The binary workbooks of Excel 95 to 2003.

use std::io::{Cursor, Read as _};

use calamine::{Reader as _, SheetVisible, Xls, XlsError, XlsOptions};

use super::grid::{self, Found, Grid};
use super::{Cell, Unread, biff, cell};

pub(super) fn read(file: &[u8], grid: &mut Grid<'_>) -> Result<(), Unread> {
    let limits = grid.limits;
    let outline = read_links_formats_and_size(file)?;
    if outline.is_locked {
        return Err(Unread::password_protected());
    }
    if outline.memory_bytes as u64 > limits.unpacked_bytes {
        return Err(limits.too_much_content_error());
    }
    let mut options = XlsOptions::default();
    // The library also keeps the empty cells between the others.
    options.max_cells = limits.text_bytes / 16;
    let mut book = Xls::new_with_options(Cursor::new(file), options).map_err(|error| match error {
        XlsError::CellLimitExceeded { .. } => limits.too_large_error(),
        error => error.into(),
    })?;
    let sheets = book.sheets_metadata().to_vec();
    for (sheet, mut more) in
        sheets.into_iter().zip(outline.sheets).filter(|(it, _)| it.visible == SheetVisible::Visible)
    {
        grid.begin_sheet(&sheet.name)?;
        let merged = grid::rows_below_by_merged_cell(book.merge_cells_by_sheet_name(&sheet.name)?);
        let values = book.worksheet_range(&sheet.name)?;
        let formulas = book.worksheet_formula(&sheet.name)?;
        let (top, left) = values.start().unwrap_or_default();
        for (row, column, value) in values.cells() {
            let at = (top + u32::try_from(row)?, left + u32::try_from(column)?);
            let formula = formulas.get_value(at).map(String::as_str).filter(|formula| !formula.is_empty());
            let cell = Cell::from_workbook(value, formula, more.clocks.contains(&at));
            let cell = cell.map(|cell| {
                cell.mark_if_format_adds_words(more.worded.contains(&at))
                    .mark_unclear_if_struck(more.struck.contains(&at))
            });
            let link = more.links.remove(&at).or_else(|| Some(cell::parse_hyperlink(formula?)?.0.to_owned()));
            grid.put_cell(Found { at, cell, link, rows_below: merged.get(&at).copied().unwrap_or(0) })?;
        }
    }
    Ok(())
}

fn read_links_formats_and_size(file: &[u8]) -> Result<biff::Outline, Unread> {
    let mut parts = cfb::CompoundFile::open(Cursor::new(file)).map_err(|_| Unread::damaged())?;
    // An XLSX with a password is wrapped in the old container.
    if parts.is_stream("EncryptedPackage") {
        return Err(Unread::password_protected());
    }
    let name = ["Workbook", "Book"].into_iter().find(|name| parts.is_stream(name)).ok_or_else(Unread::other_format)?;
    let mut stream = Vec::new();
    let read = parts.open_stream(name)?.take(file.len() as u64).read_to_end(&mut stream);
    read.ok()
        .filter(|bytes| *bytes < file.len())
        .and_then(|_| biff::read_links_formats_and_size(&stream))
        .ok_or_else(Unread::damaged)
}
