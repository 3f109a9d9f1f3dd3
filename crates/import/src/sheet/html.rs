//! A web page under the name of a workbook. Its tables follow each other in one sheet, since the headings often have their own.

use std::collections::BTreeMap;

use html5gum::{DefaultEmitter, StartTag, Token, Tokenizer};
use strongroom_types::msg;

use super::content::Content;
use super::css::Rules;
use super::grid::{Found, Grid};
use super::{COLUMNS_MAX, Unread};

/// The tokenizer gives the content of these as text, and a browser shows none of it.
const UNSEEN: [&[u8]; 6] = [b"script", b"style", b"noscript", b"noembed", b"noframes", b"iframe"];

#[derive(Default)]
struct Page {
    row: u32,
    column: u32,
    is_in_row: bool,
    has_cells: bool,
    /// The cell that is open, and its text so far.
    open: Option<(Found, Content)>,
    /// The last row in which each column is taken by a cell from above.
    taken: BTreeMap<u32, u32>,
    open_tables: usize,
    /// Tables within a cell of data, which are only its text.
    inner_tables: usize,
    is_unseen: bool,
    rules: Rules,
    /// The style sheet that is open.
    style: Option<String>,
    is_row_struck: bool,
}

pub(super) fn read(text: &str, grid: &mut Grid<'_>) -> Result<(), Unread> {
    if read_tables(text, &mut Rules::default(), grid)? { Ok(()) } else { Err(no_table_error()) }
}

pub(super) fn no_table_error() -> Unread {
    Unread(msg!("import-page-without-table"), Some(msg!("hint-import-save-as")))
}

/// Returns whether there was a row. The page adds its own style sheets to the rules.
pub(super) fn read_tables(text: &str, rules: &mut Rules, grid: &mut Grid<'_>) -> Result<bool, Unread> {
    let mut page = Page { rules: std::mem::take(rules), ..Page::default() };
    let mut emitter = DefaultEmitter::default();
    emitter.naively_switch_states(true);
    for token in Tokenizer::new_with_emitter(text, emitter) {
        match token? {
            Token::StartTag(tag) => page.on_start_tag(&tag, grid)?,
            Token::EndTag(tag) => page.on_end_tag(&tag.name, grid)?,
            Token::String(text) if let Some(style) = &mut page.style => style.push_str(&String::from_utf8_lossy(&text)),
            Token::String(text) if !page.is_unseen => {
                // A line break of the source is a space to the reader. Other spaces may be part of a path.
                for (index, line) in String::from_utf8_lossy(&text).replace('\u{a0}', " ").split('\n').enumerate() {
                    page.append_text(if index == 0 { "" } else { " " });
                    page.append_text(if index == 0 { line } else { line.trim_start() });
                }
            }
            _ => {}
        }
    }
    page.end_row(grid)?;
    *rules = page.rules;
    if page.open_tables > 0 { Err(Unread::damaged()) } else { Ok(page.row > 0) }
}

impl Page {
    fn on_start_tag(&mut self, tag: &StartTag<()>, grid: &mut Grid<'_>) -> Result<(), Unread> {
        let attribute = |name: &str| tag.attributes.get(name.as_bytes()).map(|value| String::from_utf8_lossy(value));
        if let Some((_, content)) = &mut self.open {
            content.on_start_tag(tag, &self.rules);
        }
        if tag.name.as_slice() == b"style" && attribute("media").is_none_or(|media| media != "print") {
            self.style = Some(String::new());
        }
        match tag.name.as_slice() {
            name if UNSEEN.contains(&name) => self.is_unseen = true,
            b"br" | b"p" | b"div" | b"li" => self.append_text("\n"),
            b"a" => {
                if let Some((found, _)) = self.open.as_mut().filter(|(found, _)| found.link.is_none()) {
                    found.link = attribute("href").map(|target| target.trim().to_owned());
                }
            }
            // A table that begins a row lays out the page.
            b"table" if self.open.is_some() && self.has_cells => self.inner_tables += 1,
            b"tr" | b"td" | b"th" if self.inner_tables > 0 => self.append_text("\n"),
            b"table" => {
                // A row that only holds this table is none that people would count.
                self.end_cell(grid)?;
                self.is_in_row &= self.has_cells;
                self.taken.clear();
                self.end_row(grid)?;
                self.open_tables += 1;
            }
            // The group before may lack its end tag.
            b"thead" | b"tbody" | b"tfoot" if self.inner_tables == 0 => self.end_row_group(grid)?,
            b"tr" => {
                self.end_row(grid)?;
                (self.is_in_row, self.is_row_struck) = (true, self.rules.may_strike(tag));
            }
            b"td" | b"th" => {
                self.end_cell(grid)?;
                while self.taken.get(&self.column).is_some_and(|last| *last >= self.row) {
                    self.column += 1;
                }
                let span = |name| attribute(name).and_then(|count| count.trim().parse().ok()).unwrap_or(1_u32);
                // A `rowspan` of 0 reaches to the end of its group of rows.
                let rows_below = span("rowspan").checked_sub(1).unwrap_or(u32::MAX);
                let at = (self.row, self.column);
                let width = span("colspan").max(1);
                self.column = self.column.saturating_add(width).min(COLUMNS_MAX);
                self.taken.extend((at.1..self.column).map(|column| (column, at.0.saturating_add(rows_below))));
                let rows_below = if width == 1 { rows_below } else { 0 };
                let content = Content::from_cell_tag(tag, self.is_row_struck || self.rules.may_strike(tag));
                (self.open, self.is_in_row) = (Some((Found { at, rows_below, ..Found::default() }, content)), true);
            }
            _ => {}
        }
        Ok(())
    }

    fn on_end_tag(&mut self, name: &[u8], grid: &mut Grid<'_>) -> Result<(), Unread> {
        if let Some((_, content)) = &mut self.open {
            content.on_end_tag(name);
        }
        if let Some(style) = self.style.take() {
            self.rules.add_style_sheet(&style);
        }
        match name {
            name if UNSEEN.contains(&name) => self.is_unseen = false,
            b"table" if self.inner_tables > 0 => self.inner_tables -= 1,
            _ if self.inner_tables > 0 => {}
            b"td" | b"th" => self.end_cell(grid)?,
            b"tr" => self.end_row(grid)?,
            b"thead" | b"tbody" | b"tfoot" => self.end_row_group(grid)?,
            b"table" => {
                self.end_row_group(grid)?;
                self.open_tables = self.open_tables.saturating_sub(1);
            }
            _ => {}
        }
        Ok(())
    }

    fn append_text(&mut self, more: &str) {
        if let Some((_, content)) = &mut self.open {
            content.append_text(more);
        }
    }

    fn end_cell(&mut self, grid: &mut Grid<'_>) -> Result<(), Unread> {
        let Some((found, content)) = self.open.take() else { return Ok(()) };
        let cell = content.to_cell();
        self.has_cells |= cell.is_some();
        grid.put_cell(Found { cell, ..found })
    }

    /// No merged cell reaches beyond a group of rows.
    fn end_row_group(&mut self, grid: &mut Grid<'_>) -> Result<(), Unread> {
        self.end_row(grid)?;
        self.taken.clear();
        grid.end_table()
    }

    fn end_row(&mut self, grid: &mut Grid<'_>) -> Result<(), Unread> {
        self.end_cell(grid)?;
        self.row += u32::from(self.is_in_row);
        (self.column, self.is_in_row, self.has_cells, self.is_row_struck) = (0, false, false, false);
        Ok(())
    }
}
