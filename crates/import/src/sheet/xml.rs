//! The XML workbooks of Excel 2003, which programs fill from a template.

use std::collections::BTreeMap;

use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, escape};

use super::grid::{Found, Grid};
use super::{COLUMNS_MAX, Cell, Unread, cell};

/// The style of all that names none, and the parent of every other.
const DEFAULT_STYLE: &str = "Default";
/// Parents may form a circle.
const PARENTS_MAX: usize = 32;
/// Each cell compares the ids of its style's parents anew. Excel's are a few letters long.
const PARENT_BYTES_MAX: usize = 255;

pub(super) type Xml<'a> = Reader<&'a [u8]>;

/// By their ids.
#[derive(Default)]
struct Styles(BTreeMap<String, Style>);

#[derive(Default)]
struct Style {
    parent: Option<String>,
    format: Option<Format>,
    strikes: Option<bool>,
}

/// What a style makes of a value.
#[derive(Clone, Copy, Default)]
struct Format {
    shows_clock: bool,
    adds_words: bool,
    strikes: bool,
}

pub(super) fn read(text: &str, grid: &mut Grid<'_>) -> Result<(), Unread> {
    let mut xml = new_reader(text);
    let mut style = None::<(String, Style)>;
    let mut styles = Styles::default();
    loop {
        match xml.read_event()? {
            Event::Start(tag) => match tag.local_name().into_inner() {
                "Style" => style = Some((attribute(&tag, "ID").unwrap_or_default(), Style::from_tag(&tag)?)),
                "NumberFormat" if let Some((_, style)) = &mut style => {
                    style.format = Some(Format::from_code(&attribute(&tag, "Format").unwrap_or_default()));
                }
                "Font" if let Some((_, style)) = &mut style => {
                    style.strikes = Some(attribute(&tag, "StrikeThrough").as_deref() == Some("1"));
                }
                "Worksheet" => {
                    let span = xml.read_to_end(tag.name()).map_err(|_| Unread::damaged())?;
                    let content = &text[usize::try_from(span.start)?..usize::try_from(span.end)?];
                    // A sheet says only at its end that it is hidden.
                    if !is_sheet_hidden(content) {
                        grid.begin_sheet(&attribute(&tag, "Name").unwrap_or_default())?;
                        read_sheet(new_reader(content), &styles, grid)?;
                    }
                }
                _ => {}
            },
            Event::End(tag) if tag.local_name().into_inner() == "Style" => styles.0.extend(style.take()),
            Event::End(tag) if tag.local_name().into_inner() == "Workbook" => return Ok(()),
            Event::Eof => return Err(Unread::damaged()),
            _ => {}
        }
    }
}

impl Styles {
    /// The format of a style, which is its parent's unless it has one of its own.
    fn resolve_format(&self, id: &str) -> Format {
        let line = || {
            let line = std::iter::successors(self.0.get(id), |style| self.0.get(style.parent.as_ref()?));
            line.take(PARENTS_MAX).chain(self.0.get(DEFAULT_STYLE))
        };
        let strikes = line().find_map(|style| style.strikes).unwrap_or(false);
        Format { strikes, ..line().find_map(|style| style.format).unwrap_or_default() }
    }
}

impl Style {
    fn from_tag(tag: &BytesStart<'_>) -> Result<Self, Unread> {
        let parent = attribute(tag, "Parent");
        if parent.as_ref().is_some_and(|id| id.len() > PARENT_BYTES_MAX) {
            return Err(Unread::damaged());
        }
        Ok(Self { parent, ..Self::default() })
    }
}

impl Format {
    fn from_code(code: &str) -> Self {
        Self {
            shows_clock: code == "General Date" || (code != "Short Date" && cell::format_shows_time_of_day(None, code)),
            adds_words: cell::format_adds_words(code),
            strikes: false,
        }
    }
}

/// A cell without a style has that of its row, its column or its table, in this order.
fn read_sheet(mut xml: Xml<'_>, styles: &Styles, grid: &mut Grid<'_>) -> Result<(), Unread> {
    // The last row and column that are taken, and the last column that is described, from 1.
    let mut row = 0_u32;
    let mut column = 0_u32;
    let mut described = 0_u32;
    let mut of_table = styles.resolve_format(DEFAULT_STYLE);
    let mut of_row = None;
    let mut of_columns = BTreeMap::new();
    loop {
        let tag = match xml.read_event()? {
            Event::Start(tag) => tag,
            Event::Eof => return Ok(()),
            _ => continue,
        };
        let number = |name| attribute(&tag, name).map_or(Ok(0), |number| number.trim().parse::<u32>());
        let own = attribute(&tag, "StyleID").map(|id| styles.resolve_format(&id));
        match tag.local_name().into_inner() {
            "Table" => of_table = own.unwrap_or(of_table),
            "Column" => {
                let first = number("Index")?.max(described.saturating_add(1));
                described = first.saturating_add(number("Span")?);
                of_columns.extend((first - 1..described.min(COLUMNS_MAX)).filter_map(|index| Some((index, own?))));
            }
            "Row" => {
                row = number("Index")?.max(row.saturating_add(1)).saturating_add(number("Span")?);
                (column, of_row) = (0, own);
            }
            "Cell" => {
                let at = (row.saturating_sub(1), number("Index")?.saturating_sub(1).max(column));
                let across = number("MergeAcross")?;
                column = at.1.saturating_add(across).saturating_add(1);
                let formula = attribute(&tag, "Formula");
                let link =
                    attribute(&tag, "HRef").or_else(|| Some(cell::parse_hyperlink(formula.as_ref()?)?.0.to_owned()));
                let cell = match read_cell_data(&mut xml)? {
                    Some((kind, text, is_struck)) => {
                        let format = own.or(of_row).or_else(|| of_columns.get(&at.1).copied()).unwrap_or(of_table);
                        let has_words = format.adds_words && kind == "Number";
                        let cell = parse_typed_cell(&kind, &text, format.shows_clock);
                        cell.map(|cell| {
                            cell.mark_if_format_adds_words(has_words)
                                .mark_unclear_if_struck(is_struck || format.strikes)
                        })
                    }
                    None => Cell::from_workbook(&calamine::Data::Empty, formula.as_deref(), false),
                };
                grid.put_cell(Found {
                    at,
                    cell,
                    link,
                    rows_below: if across == 0 { number("MergeDown")? } else { 0 },
                })?;
            }
            _ => {}
        }
    }
}

/// Reads to the end of a cell, and returns its type, its text, and whether a part of that is struck out.
fn read_cell_data(xml: &mut Xml<'_>) -> Result<Option<(String, String, bool)>, Unread> {
    let mut kind = None;
    let mut text = String::new();
    let mut is_struck = false;
    loop {
        match xml.read_event()? {
            Event::Start(tag) if ["Comment", "PhoneticText"].contains(&tag.local_name().into_inner()) => {
                xml.read_to_end(tag.name())?;
            }
            Event::Start(tag) if tag.local_name().into_inner() == "Data" => {
                kind = Some(attribute(&tag, "Type").unwrap_or_default())
            }
            Event::Start(tag) if tag.local_name().into_inner() == "S" => is_struck = true,
            Event::Text(part) => text.push_str(&part),
            Event::CData(part) => text.push_str(&part),
            Event::GeneralRef(name) => text.push_str(&unescape(&format!("&{};", &*name))),
            Event::End(tag) if tag.local_name().into_inner() == "Cell" => {
                return Ok(kind.map(|kind| (kind, text, is_struck)));
            }
            Event::Eof => return Err(Unread::damaged()),
            _ => {}
        }
    }
}

fn parse_typed_cell(kind: &str, text: &str, shows_clock: bool) -> Option<Cell> {
    let cell = Cell::from_text(text)?;
    let Cell::Text(text) = &cell else { return Some(cell) };
    Some(match (kind, text.split_once('T')) {
        ("Error" | "Boolean", _) => Cell::Failed,
        // A whole number has all its digits here, however long it is.
        ("Number", _) if text.contains(['.', 'E']) => text.parse().map_or(Cell::Failed, Cell::from_number),
        ("DateTime", Some(("1899-12-31", clock))) => Cell::Time(clock.to_owned()),
        ("DateTime", Some((day, "00:00:00" | "00:00:00.000"))) if !shows_clock => Cell::Time(day.to_owned()),
        ("DateTime", _) => Cell::Time(text.replace('T', " ")),
        _ => cell,
    })
}

/// Of a sheet in XML, or as one of Excel's web pages.
pub(super) fn is_sheet_hidden(sheet: &str) -> bool {
    ["Visible>SheetHidden<", "Visible>SheetVeryHidden<"].iter().any(|mark| sheet.contains(mark))
}

pub(super) fn new_reader(text: &str) -> Xml<'_> {
    let mut xml = Reader::from_str(text);
    // Templates seldom escape the & in a shop's name.
    let config = xml.config_mut();
    (config.expand_empty_elements, config.allow_dangling_amp) = (true, true);
    xml
}

pub(super) fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    let found = tag.attributes().with_checks(false).flatten().find(|it| it.key.local_name().into_inner() == name)?;
    Some(unescape(&found.value))
}

pub(super) fn unescape(text: &str) -> String {
    escape::unescape(text).map_or_else(|_| text.to_owned(), Into::into)
}
