//! Gathers the cells of any format into rows, repeats merged cells, and keeps to the limits.

use std::collections::BTreeMap;

use super::{COLUMNS_MAX, Cell, Each, Limits, Row, SHEETS_MAX, Unread, Width};

/// Row and column, from 0.
pub(super) type Position = (u32, u32);

pub(super) struct Grid<'a> {
    pub(super) limits: Limits,
    each: Each<'a>,
    sheet: String,
    index: u32,
    row: Row,
    /// A unit is often written once for all its rows: such cells by column, each with its last row.
    merged: BTreeMap<u32, (u32, Cell)>,
    sheet_count: usize,
    row_count: usize,
    text_bytes: usize,
}

/// What a file says of one cell.
#[derive(Clone, Default)]
pub(super) struct Found {
    pub(super) at: Position,
    pub(super) cell: Option<Cell>,
    pub(super) link: Option<String>,
    /// How many further rows it is merged with.
    pub(super) rows_below: u32,
}

impl<'a> Grid<'a> {
    pub(super) fn new(limits: Limits, each: Each<'a>) -> Self {
        let (sheet, row, merged) = Default::default();
        Self { limits, each, sheet, index: 0, row, merged, sheet_count: 0, row_count: 0, text_bytes: 0 }
    }

    pub(super) fn begin_sheet(&mut self, name: &str) -> Result<(), Unread> {
        self.end_table()?;
        name.clone_into(&mut self.sheet);
        self.sheet_count += 1;
        if self.sheet_count > SHEETS_MAX { Err(self.limits.too_much_content_error()) } else { Ok(()) }
    }

    pub(super) fn put_cell(
        &mut self,
        Found { at: (index, column), cell, link, rows_below }: Found,
    ) -> Result<(), Unread> {
        if index != self.index {
            self.end_row()?;
            self.index = index;
        }
        // What is dropped or overwritten counts too: a file can ask for any number of copies of it.
        self.count_text(cell.as_ref().map_or(0, Cell::text_bytes) + link.as_ref().map_or(0, String::len))?;
        if column >= COLUMNS_MAX {
            return if cell.is_some() { Err(self.limits.too_large_error()) } else { Ok(()) };
        }
        let leads_out = |link: &String| !(link.is_empty() || link.starts_with('#') || link.starts_with("javascript:"));
        self.row.links.extend(link.filter(leads_out).map(|link| (column, link)));
        if let Some(cell) = cell {
            self.merged.extend((rows_below > 0).then(|| (column, (index.saturating_add(rows_below), cell.clone()))));
            self.row.cells.insert(column, cell);
        }
        Ok(())
    }

    /// Of the row that was put last.
    pub(super) const fn set_last_row_width(&mut self, width: Width) {
        self.row.width = width;
    }

    pub(super) fn end_table(&mut self) -> Result<(), Unread> {
        self.end_row().map(|()| self.merged.clear())
    }

    pub(super) fn end_row(&mut self) -> Result<(), Unread> {
        let mut row = std::mem::take(&mut self.row);
        if row.cells.is_empty() {
            return Ok(());
        }
        self.merged.retain(|_, (last, _)| *last >= self.index);
        row.cells.extend(self.merged.iter().map(|(column, (_, cell))| (*column, cell.clone())));
        self.row_count += 1;
        if self.row_count > self.limits.rows {
            return Err(self.limits.too_large_error());
        }
        // The sheet's name is part of each row's place.
        self.count_text(self.merged.values().map(|(_, cell)| cell.text_bytes()).sum::<usize>() + self.sheet.len())?;
        (self.each)(&self.sheet, self.index.saturating_add(1), row);
        Ok(())
    }

    fn count_text(&mut self, bytes: usize) -> Result<(), Unread> {
        self.text_bytes += bytes;
        if self.text_bytes > self.limits.text_bytes { Err(self.limits.too_much_content_error()) } else { Ok(()) }
    }
}

/// For each merged cell of a workbook that is one column wide, [`Found::rows_below`].
pub(super) fn rows_below_by_merged_cell(areas: Vec<calamine::Dimensions>) -> BTreeMap<Position, u32> {
    let narrow = areas.into_iter().filter(|area| area.start.1 == area.end.1);
    narrow.map(|area| (area.start, area.end.0.saturating_sub(area.start.0))).collect()
}
