//! The workbooks of LibreOffice.
//!
//! calamine reads them too, but it gives neither merged cells nor what a cell shows, and it keeps every repeated cell in memory.

use std::collections::BTreeSet;

use quick_xml::events::{BytesStart, Event};
use strongroom_types::msg;

use super::grid::{Found, Grid};
use super::xml::{Xml, attribute, new_reader, unescape};
use super::{Cell, Unread, cell};

/// The content of the part `mimetype`.
pub(super) const TYPE: &str = "application/vnd.oasis.opendocument.spreadsheet";
/// Elements within a cell that are not its text.
const BESIDE_TEXT: [&str; 6] = ["annotation", "ruby-text", "frame", "custom-shape", "control", "g"];
const LINK_BYTES_MAX: usize = 32 << 10;

/// What a cell shows.
#[derive(Default)]
struct Shown {
    text: String,
    link: Option<String>,
    is_struck: bool,
}

/// What strikes out text.
#[derive(Default)]
struct Strikes {
    styles: BTreeSet<String>,
    /// The columns whose style does, for cells that have none.
    columns: BTreeSet<u32>,
    column_count: u32,
}

/// Reads the part `content.xml`.
pub(super) fn read(content: &str, grid: &mut Grid<'_>) -> Result<(), Unread> {
    let mut xml = new_reader(content);
    let mut style = None;
    let mut hidden = BTreeSet::new();
    let mut index = 0_u32;
    let mut strikes = Strikes::default();
    loop {
        match xml.read_event()? {
            Event::Start(tag) => match tag.local_name().into_inner() {
                "style" => style = attribute(&tag, "name"),
                "table-properties" if attribute(&tag, "display").as_deref() == Some("false") => {
                    hidden.extend(style.take())
                }
                "text-properties" if attribute(&tag, "text-line-through-style").is_some_and(|line| line != "none") => {
                    strikes.styles.extend(style.take())
                }
                "table-column" => strikes.add_columns(&tag)?,
                "table" if attribute(&tag, "style-name").is_some_and(|name| hidden.contains(&name)) => {
                    xml.read_to_end(tag.name())?;
                }
                // A link to another workbook keeps a copy of its cells.
                "dde-links" => _ = xml.read_to_end(tag.name())?,
                "table" => {
                    grid.begin_sheet(&attribute(&tag, "name").unwrap_or_default())?;
                    (index, strikes.columns, strikes.column_count) = (0, BTreeSet::new(), 0);
                }
                "table-row" => {
                    let rows = index..index.saturating_add(count_attribute_or_one(&tag, "number-rows-repeated")?);
                    index = rows.end;
                    let cells = read_row(&mut xml, &strikes)?;
                    // The empty rest of a sheet is one row, repeated a million times.
                    for at in rows.take_while(|_| !cells.is_empty()) {
                        cells
                            .iter()
                            .try_for_each(|found| grid.put_cell(Found { at: (at, found.at.1), ..found.clone() }))?;
                    }
                }
                _ => {}
            },
            Event::End(tag) if tag.local_name().into_inner() == "style" => style = None,
            Event::End(tag) if tag.local_name().into_inner() == "spreadsheet" => return Ok(()),
            Event::Eof => return Err(Unread::damaged()),
            _ => {}
        }
    }
}

impl Strikes {
    /// None where the tag names no style.
    fn is_named_style_struck(&self, tag: &BytesStart<'_>, name: &str) -> Option<bool> {
        attribute(tag, name).map(|style| self.styles.contains(&style))
    }

    fn add_columns(&mut self, tag: &BytesStart<'_>) -> Result<(), Unread> {
        let first = self.column_count;
        self.column_count = first.saturating_add(count_attribute_or_one(tag, "number-columns-repeated")?);
        if self.is_named_style_struck(tag, "default-cell-style-name") == Some(true) {
            self.columns.extend(first..self.column_count.min(super::COLUMNS_MAX));
        }
        Ok(())
    }
}

/// The cells that are not empty. One beyond the last column is enough for the grid to refuse the file.
fn read_row(xml: &mut Xml<'_>, strikes: &Strikes) -> Result<Vec<Found>, Unread> {
    let mut cells = Vec::new();
    let mut column = 0_u32;
    loop {
        match xml.read_event()? {
            Event::Start(tag) => {
                let columns = column..column.saturating_add(count_attribute_or_one(&tag, "number-columns-repeated")?);
                column = columns.end;
                let Shown { text, link, is_struck } = read_shown_text(xml, strikes)?;
                // A merged cell can keep the values that it covers.
                let is_covered = tag.local_name().into_inner() != "table-cell";
                let cell = parse_cell_value(&tag, &text);
                if cell.is_none() || is_covered {
                    continue;
                }
                let formula = attribute(&tag, "formula").unwrap_or_default();
                let link =
                    link.or_else(|| Some(cell::parse_hyperlink(formula.trim_start_matches("of:"))?.0.to_owned()));
                // A repeated cell copies its link, so a small file could fill the memory.
                if link.as_ref().is_some_and(|link| link.len() > LINK_BYTES_MAX) {
                    let cause = msg!("import-link-too-long", max = LINK_BYTES_MAX);
                    return Err(Unread(cause, None));
                }
                let is_narrow = count_attribute_or_one(&tag, "number-columns-spanned")? == 1;
                let rows_below = if is_narrow { count_attribute_or_one(&tag, "number-rows-spanned")? - 1 } else { 0 };
                let found = Found { at: (0, 0), cell, link, rows_below };
                let room = (super::COLUMNS_MAX as usize + 1).saturating_sub(cells.len());
                let own = strikes.is_named_style_struck(&tag, "style-name");
                cells.extend(columns.take(room).map(|column| {
                    let is_struck = is_struck || own.unwrap_or_else(|| strikes.columns.contains(&column));
                    Found {
                        at: (0, column),
                        cell: found.cell.clone().map(|it| it.mark_unclear_if_struck(is_struck)),
                        ..found.clone()
                    }
                }));
            }
            Event::End(_) => return Ok(cells),
            Event::Eof => return Err(Unread::damaged()),
            _ => {}
        }
    }
}

/// Reads to the end of a cell.
fn read_shown_text(xml: &mut Xml<'_>, strikes: &Strikes) -> Result<Shown, Unread> {
    let mut shown = Shown::default();
    let mut depth = 0_usize;
    loop {
        match xml.read_event()? {
            Event::Start(tag) if BESIDE_TEXT.contains(&tag.local_name().into_inner()) => {
                _ = xml.read_to_end(tag.name())?
            }
            Event::Start(tag) => {
                depth += 1;
                match tag.local_name().into_inner() {
                    "p" | "line-break" if !shown.text.is_empty() => shown.text.push('\n'),
                    "tab" => shown.text.push('\t'),
                    "s" if shown.text.len() <= 2 * cell::BYTES_MAX => {
                        shown.text +=
                            &" ".repeat((count_attribute_or_one(&tag, "c")? as usize).min(2 * cell::BYTES_MAX));
                    }
                    "span" => shown.is_struck |= strikes.is_named_style_struck(&tag, "style-name") == Some(true),
                    "a" => shown.link = shown.link.or_else(|| attribute(&tag, "href")),
                    _ => {}
                }
            }
            // Outside a paragraph, text is the indentation of the file.
            Event::Text(part) if depth > 0 => shown.text.push_str(&part),
            Event::CData(part) => shown.text.push_str(&part),
            Event::GeneralRef(name) => shown.text.push_str(&unescape(&format!("&{};", &*name))),
            Event::End(_) if depth == 0 => return Ok(shown),
            Event::End(_) => depth -= 1,
            Event::Eof => return Err(Unread::damaged()),
            _ => {}
        }
    }
}

fn parse_cell_value(tag: &BytesStart<'_>, shown: &str) -> Option<Cell> {
    // LibreOffice calls an error a string, and says the truth in a second attribute of this name.
    if tag
        .attributes()
        .with_checks(false)
        .flatten()
        .any(|it| it.key.local_name().into_inner() == "value-type" && ["error", "boolean"].contains(&&*it.value))
    {
        return Some(Cell::Failed);
    }
    if let Some(number) = attribute(tag, "value") {
        let cell = number.parse().map_or(Cell::Failed, Cell::from_number);
        let plain = shown.replace([',', ' '], "");
        let shows_number = plain.is_empty() || plain.contains("E+") || plain.parse::<f64>().ok() == number.parse().ok();
        return Some(cell.mark_if_format_adds_words(!shows_number));
    }
    if let Some(time) = attribute(tag, "date-value").filter(|time| time.len() <= cell::BYTES_MAX) {
        // Only what the cell shows tells midnight from a day without a time.
        let clock = if time.contains('T') || !shown.contains([':', '时']) { "" } else { " 00:00:00.000" };
        return Some(Cell::Time(time.replace('T', " ") + clock));
    }
    if let Some(span) = attribute(tag, "time-value") {
        return Some(parse_duration_ms(&span).map_or(Cell::Failed, Cell::Span));
    }
    let is_uncalculated = attribute(tag, "formula").is_some() && attribute(tag, "value-type").is_none();
    Cell::from_text(shown).or_else(|| is_uncalculated.then_some(Cell::Failed))
}

/// Of a duration such as `PT08H30M00S`.
fn parse_duration_ms(span: &str) -> Option<i64> {
    let (hours, rest) = span.strip_prefix("PT")?.split_once('H')?;
    let (minutes, seconds) = rest.strip_suffix('S')?.split_once('M')?;
    let [hours, minutes, seconds] = [hours, minutes, seconds].map(|part| part.parse::<f64>().ok());
    Some(Cell::units_to_ms((hours? * 60.0 + minutes?) * 60.0 + seconds?, 1000))
}

/// A count that is 1 unless the tag says more.
fn count_attribute_or_one(tag: &BytesStart<'_>, name: &str) -> Result<u32, Unread> {
    Ok(attribute(tag, name).map_or(Ok(1), |count| count.parse())?.max(1))
}
