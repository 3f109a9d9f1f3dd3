//! The binary workbooks of Excel 2007 and later. Microsoft's MS-XLSB describes the records.
//!
//! calamine reads them too, but it gives neither number formats nor fonts nor links, so a case number could be misread.

use std::collections::BTreeMap;

use calamine::{Data, ExcelDateTime, ExcelDateTimeType};
use quick_xml::events::Event;

use super::biff::{self, Bytes};
use super::grid::{Found, Grid, Position};
use super::{Cell, Unread, cell, xml};

pub(super) const WORKBOOK: &str = "xl/workbook.bin";

const ROW: usize = 0x00;
const BLANK: usize = 0x01;
const RK: usize = 0x02;
const REAL: usize = 0x05;
const TEXT: usize = 0x06;
const SHARED_TEXT: usize = 0x07;
const TEXT_FORMULA: usize = 0x08;
const NUMBER_FORMULA: usize = 0x09;
const ERROR_FORMULA: usize = 0x0b;
/// From this to the last, they are [`BLANK`] to [`SHARED_TEXT`] in the next column.
const SHORT_FIRST: usize = 0x0c;
const SHORT_LAST: usize = 0x12;
const SST_ITEM: usize = 0x13;
const FONT: usize = 0x2b;
const FORMAT: usize = 0x2c;
const XF: usize = 0x2f;
const RICH_TEXT: usize = 0x3e;
const END_SHEET: usize = 0x82;
const END_BOOK: usize = 0x84;
const PROPERTIES: usize = 0x99;
const SHEET: usize = 0x9c;
const MERGE: usize = 0xb0;
const LINK: usize = 0x1ee;
const BEGIN_CELL_XFS: usize = 0x269;

/// Gives a part of the ZIP file by its path.
pub(super) type Parts<'a> = &'a mut dyn FnMut(&str) -> Result<Option<Vec<u8>>, Unread>;

/// What all sheets share.
#[derive(Default)]
struct Book {
    is_1904: bool,
    /// The relationship and the name of each sheet that is shown.
    sheets: Vec<(String, String)>,
    /// Whether each strikes out.
    fonts: Vec<bool>,
    styles: Vec<Style>,
    texts: Vec<Option<Cell>>,
}

#[derive(Clone, Copy, Default)]
struct Style {
    time: Option<ExcelDateTimeType>,
    shows_clock: bool,
    adds_words: bool,
    strikes: bool,
}

/// What a sheet says after its cells.
#[derive(Default)]
struct Areas {
    rows_below: BTreeMap<Position, u32>,
    /// By their relationships.
    links: BTreeMap<Position, String>,
}

pub(super) fn read(parts: Parts<'_>, grid: &mut Grid<'_>) -> Result<(), Unread> {
    let mut book = Book::parse(&parts(WORKBOOK)?.unwrap_or_default()).ok_or_else(Unread::damaged)?;
    book.add_styles(&parts("xl/styles.bin")?.unwrap_or_default()).ok_or_else(Unread::damaged)?;
    book.add_shared_strings(&parts("xl/sharedStrings.bin")?.unwrap_or_default()).ok_or_else(Unread::damaged)?;
    let paths = read_relationships(parts, WORKBOOK)?;
    for (id, name) in &book.sheets {
        let path = paths.get(id).ok_or_else(Unread::damaged)?;
        let path = path.strip_prefix("/xl/").unwrap_or(path);
        if path.starts_with("worksheets/") {
            grid.begin_sheet(name)?;
            let path = format!("xl/{path}");
            let sheet = parts(&path)?.unwrap_or_default();
            let targets = read_relationships(parts, &path)?;
            book.read_sheet(&sheet, &targets, grid)?;
        }
    }
    Ok(())
}

impl Book {
    fn parse(part: &[u8]) -> Option<Self> {
        let mut rest = Bytes(part);
        let mut book = Self::default();
        loop {
            match read_record(&mut rest)? {
                (END_BOOK, _) => return Some(book),
                (PROPERTIES, data) => book.is_1904 = data.0.first()? & 1 != 0,
                (SHEET, mut data) if data.0.starts_with(&[0; 4]) => {
                    book.sheets.push((read_text(data.skip(8)?)?, read_text(&mut data)?));
                }
                _ => {}
            }
        }
    }

    fn add_styles(&mut self, part: &[u8]) -> Option<()> {
        let mut rest = Bytes(part);
        let mut formats = BTreeMap::new();
        let mut are_of_cells = false;
        while !rest.0.is_empty() {
            match read_record(&mut rest)? {
                (FORMAT, mut data) => {
                    let id = data.read_u16()?;
                    formats.insert(id, Style::from_number_format(id, &read_text(&mut data)?));
                }
                (FONT, data) => self.fonts.push(biff::is_font_struck(data)?),
                (BEGIN_CELL_XFS, _) => are_of_cells = true,
                (XF, mut data) if are_of_cells => {
                    let id = data.skip(2)?.read_u16()?;
                    let font = usize::from(data.read_u16()?);
                    let format = formats.get(&id).copied().unwrap_or_else(|| Style::from_number_format(id, ""));
                    self.styles.push(Style { strikes: self.fonts.get(font) == Some(&true), ..format });
                }
                _ => {}
            }
        }
        Some(())
    }

    fn add_shared_strings(&mut self, part: &[u8]) -> Option<()> {
        let mut rest = Bytes(part);
        while !rest.0.is_empty() {
            if let (SST_ITEM, data) = read_record(&mut rest)? {
                let (text, is_struck) = self.read_rich_text(data)?;
                self.texts.push(Cell::from_text(&text).map(|cell| cell.mark_unclear_if_struck(is_struck)));
            }
        }
        Some(())
    }

    /// With whether a run of it is struck out.
    fn read_rich_text(&self, mut data: Bytes<'_>) -> Option<(String, bool)> {
        let has_runs = data.take(1)?[0] & 1 != 0;
        let wide = data.read_length_prefixed(2)?;
        Some((
            biff::decode_utf16(wide),
            has_runs && biff::has_struck_run(data.read_length_prefixed(4)?, wide.len() / 2, &self.fonts),
        ))
    }

    fn read_sheet(&self, part: &[u8], targets: &BTreeMap<String, String>, grid: &mut Grid<'_>) -> Result<(), Unread> {
        let Areas { rows_below, mut links } = Areas::parse(part).ok_or_else(Unread::damaged)?;
        let mut rest = Bytes(part);
        let mut row = 0;
        let mut next = 0_u32;
        while let Some((kind, mut data)) = read_record(&mut rest) {
            let (kind, column) = match kind {
                ROW => {
                    (row, next) = (read_u32(&mut data).ok_or_else(Unread::damaged)?, 0);
                    continue;
                }
                BLANK..=ERROR_FORMULA | RICH_TEXT => (kind, read_u32(&mut data).ok_or_else(Unread::damaged)?),
                SHORT_FIRST..=SHORT_LAST => (kind - SHORT_FIRST + BLANK, next),
                _ => continue,
            };
            next = column.saturating_add(1);
            let at = (row, column);
            let found = self.read_cell(kind, data).ok_or_else(Unread::damaged)?;
            let link = links.remove(&at).and_then(|id| targets.get(&id));
            let rows_below = rows_below.get(&at).copied().unwrap_or(0);
            grid.put_cell(Found { at, cell: found.cell, link: link.cloned().or(found.link), rows_below })?;
        }
        Ok(())
    }

    /// Its value, and the link of its formula.
    fn read_cell(&self, kind: usize, mut data: Bytes<'_>) -> Option<Found> {
        let mut style = self.styles.get(data.read_u32_length()? & 0xff_ffff).copied().unwrap_or_default();
        let value = match kind {
            BLANK => Data::Empty,
            RK => self.number_or_date(decode_rk_number(read_u32(&mut data)?), style),
            REAL | NUMBER_FORMULA => self.number_or_date(f64::from_le_bytes(data.take(8)?.try_into().ok()?), style),
            TEXT | TEXT_FORMULA => Data::String(read_text(&mut data)?),
            RICH_TEXT => {
                let (text, is_struck) = self.read_rich_text(data)?;
                style.strikes |= is_struck;
                Data::String(text)
            }
            SHARED_TEXT => {
                let cell = self
                    .texts
                    .get(data.read_u32_length()?)?
                    .clone()
                    .map(|cell| cell.mark_unclear_if_struck(style.strikes));
                return Some(Found { cell, ..Found::default() });
            }
            _ => return Some(Found { cell: Some(Cell::Failed), ..Found::default() }),
        };
        let formula = match kind {
            TEXT_FORMULA | NUMBER_FORMULA => {
                Some(decode_hyperlink_formula(data.skip(2)?.read_length_prefixed(1)?).unwrap_or_default())
            }
            _ => None,
        };
        let has_words = style.adds_words && matches!(value, Data::Float(_));
        let cell = Cell::from_workbook(&value, formula.as_deref(), style.shows_clock);
        let link = formula.as_deref().and_then(cell::parse_hyperlink).map(|(target, _)| target.to_owned());
        Some(Found {
            cell: cell.map(|cell| cell.mark_if_format_adds_words(has_words).mark_unclear_if_struck(style.strikes)),
            link,
            ..Found::default()
        })
    }

    fn number_or_date(&self, number: f64, style: Style) -> Data {
        style.time.map_or(Data::Float(number), |kind| Data::DateTime(ExcelDateTime::new(number, kind, self.is_1904)))
    }
}

impl Style {
    /// Of a number format, built in or written out.
    fn from_number_format(id: u16, code: &str) -> Self {
        let unquoted = code.split('"').step_by(2).collect::<String>().to_ascii_lowercase();
        let mut escaped = unquoted.split(';').next().unwrap_or_default().split(['\\', '_', '*']);
        let first = escaped.next().unwrap_or_default().chars();
        let marks: String = first.chain(escaped.flat_map(|piece| piece.chars().skip(1))).collect();
        // Brackets hold colours and languages, or the unit in which a duration is counted.
        let pieces = || marks.split(['[', ']']);
        let is_span = id == 46 || pieces().skip(1).step_by(2).any(|it| ["h", "hh", "m", "mm", "s", "ss"].contains(&it));
        let is_time = matches!(id, 14..=22 | 27..=36 | 45 | 47 | 50..=58)
            || pieces().step_by(2).any(|it| it.contains(['y', 'm', 'd', 'h', 's']));
        Self {
            time: if is_span {
                Some(ExcelDateTimeType::TimeDelta)
            } else {
                is_time.then_some(ExcelDateTimeType::DateTime)
            },
            shows_clock: cell::format_shows_time_of_day(Some(id.into()), code),
            adds_words: cell::format_adds_words(code),
            strikes: false,
        }
    }
}

impl Areas {
    /// None for a sheet that is cut short.
    fn parse(part: &[u8]) -> Option<Self> {
        let mut rest = Bytes(part);
        let mut areas = Self::default();
        loop {
            match read_record(&mut rest)? {
                (END_SHEET, _) => return Some(areas),
                (kind @ (MERGE | LINK), mut data) => {
                    let [top, bottom, left, right] = [(); 4].map(|()| read_u32(&mut data));
                    if kind == LINK {
                        areas.links.insert((top?, left?), read_text(&mut data).unwrap_or_default());
                    } else if left == right {
                        areas.rows_below.insert((top?, left?), bottom?.saturating_sub(top?));
                    }
                }
                _ => {}
            }
        }
    }
}

/// The targets of a part's relationships, by their ids.
fn read_relationships(parts: Parts<'_>, path: &str) -> Result<BTreeMap<String, String>, Unread> {
    let (folder, name) = path.rsplit_once('/').unwrap_or_default();
    let text = String::from_utf8(parts(&format!("{folder}/_rels/{name}.rels"))?.unwrap_or_default())?;
    let mut reader = xml::new_reader(&text);
    let mut targets = BTreeMap::new();
    loop {
        match reader.read_event()? {
            Event::Start(tag) => targets.extend(xml::attribute(&tag, "Id").zip(xml::attribute(&tag, "Target"))),
            Event::Eof => return Ok(targets),
            _ => {}
        }
    }
}

/// Writes out a formula that only calls `HYPERLINK` with texts.
fn decode_hyperlink_formula(tokens: &[u8]) -> Option<String> {
    let mut rest = Bytes(tokens);
    let mut texts = Vec::new();
    loop {
        match rest.take(1)? {
            [0x17] => {
                let length = usize::from(rest.read_u16()?);
                texts.push(biff::decode_utf16(rest.take(2 * length)?));
            }
            // A space.
            [0x19] if rest.take(3)?[0] == 0x40 => {}
            [0x22 | 0x42 | 0x62] if matches!(rest.0, [_, 0x67, 0x01]) => {
                return Some(format!("HYPERLINK(\"{}\")", texts.join("\",\"")));
            }
            _ => return None,
        }
    }
}

/// A number in 30 bits: a whole one or the beginning of a float, and perhaps in hundredths.
fn decode_rk_number(bits: u32) -> f64 {
    let number =
        if bits & 2 == 0 { f64::from_bits(u64::from(bits & !3) << 32) } else { f64::from(bits.cast_signed() >> 2) };
    if bits & 1 == 0 { number } else { number / 100.0 }
}

/// Kind and size have seven bits in each of their bytes.
fn read_record<'a>(rest: &mut Bytes<'a>) -> Option<(usize, Bytes<'a>)> {
    let mut packed = || {
        let last = rest.0.iter().take(4).position(|byte| *byte < 0x80)?;
        Some(rest.take(last + 1)?.iter().rev().fold(0, |sum, byte| (sum << 7) | usize::from(byte & 0x7f)))
    };
    let kind = packed()?;
    let size_bytes = packed()?;
    Some((kind, Bytes(rest.take(size_bytes)?)))
}

fn read_u32(data: &mut Bytes<'_>) -> Option<u32> {
    data.take(4)?.try_into().ok().map(u32::from_le_bytes)
}

fn read_text(data: &mut Bytes<'_>) -> Option<String> {
    data.read_length_prefixed(2).map(biff::decode_utf16)
}
