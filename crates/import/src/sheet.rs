//! Reads a spreadsheet into rows, by its content and whatever its name: XLSX, XLSB, XLS, ODS, an HTML table, MHTML,
//! Excel 2003 XML or CSV.
//!
//! What a spreadsheet has damaged is marked, and never guessed. A file that is cut short or beyond the limits is refused whole.
//! The parsers are private, and run only in a [`confined`] worker.

mod biff;
mod cell;
mod confined;
mod content;
mod css;
mod grid;
mod html;
mod mhtml;
mod ods;
mod separated;
#[cfg(test)]
mod tests;
mod xls;
mod xlsb;
mod xlsx;
mod xml;

use std::collections::BTreeMap;

use encoding_rs::Encoding;
use minicbor::{Decode, Encode};
use strongroom_host::worker::Parser;
use strongroom_i18n::text_file;
use strongroom_types::{Message, msg};

pub(crate) use cell::Cell;
pub(crate) use confined::for_each_row;
pub use confined::{INDEX_PARSER, REGISTER_PARSER};
use grid::Grid;

const COLUMNS_MAX: u32 = 100;
const SHEETS_MAX: usize = 100;
/// A file names its encoding and its kind within so many bytes.
const HEAD_BYTES: usize = 4096;

/// How large a kind of file may be.
#[derive(Clone, Copy)]
pub(crate) struct Limits {
    rows: usize,
    unpacked_bytes: u64,
    /// Of all cells. Many can name one shared text, or be merged with one.
    text_bytes: usize,
    parser: &'static Parser,
}

impl Limits {
    /// A register of 10,000 rows takes a fraction of a second.
    pub(crate) const REGISTER: Self =
        Self { rows: 10_000, unpacked_bytes: 64 << 20, text_bytes: 32 << 20, parser: &REGISTER_PARSER };
    /// The index of an old store, with as many rows as a sheet can have.
    pub(crate) const INDEX: Self =
        Self { rows: 1 << 20, unpacked_bytes: 2 << 30, text_bytes: 512 << 20, parser: &INDEX_PARSER };
}

/// The cells that are not empty, by column.
pub(crate) type Cells = BTreeMap<u32, Cell>;

#[derive(Default, Encode, Decode)]
pub(crate) struct Row {
    #[n(0)]
    pub(crate) cells: Cells,
    /// The targets of hyperlinks, by column.
    #[n(1)]
    pub(crate) links: BTreeMap<u32, String>,
    #[n(2)]
    pub(crate) width: Width,
}

/// How many cells a line of CSV has, with the empty ones. Other formats cannot split a cell, and leave it at 0.
#[derive(Clone, Copy, Default, Encode, Decode)]
pub(crate) struct Width {
    #[n(0)]
    count: usize,
    /// Whether its separator at the end is only the habit of its file.
    #[n(1)]
    is_padded: bool,
    #[n(2)]
    may_be_split: bool,
}

pub(crate) struct Sheet {
    pub(crate) name: String,
    /// The rows that are not empty, by the numbers that people see.
    pub(crate) rows: BTreeMap<u32, Cells>,
    pub(crate) widths: BTreeMap<u32, Width>,
}

/// Why a file is not read, and the remedy.
#[derive(Debug, Encode, Decode)]
pub(crate) struct Unread(#[n(0)] pub(crate) Message, #[n(1)] pub(crate) Option<Message>);

/// Takes a row with the name of its sheet and its number.
pub(crate) type Each<'a> = &'a mut dyn FnMut(&str, u32, Row);

/// The sheets of a register that are shown and not empty.
pub(crate) fn read_register_sheets(file: &[u8]) -> Result<Vec<Sheet>, Unread> {
    let mut sheets = Vec::<Sheet>::new();
    for_each_row(file, Limits::REGISTER, &mut |name, number, row| {
        if sheets.last().is_none_or(|sheet| sheet.name != name) {
            sheets.push(Sheet { name: name.to_owned(), rows: BTreeMap::new(), widths: BTreeMap::new() });
        }
        let sheet = sheets.last_mut().expect("there is one now");
        sheet.widths.insert(number, row.width);
        sheet.rows.entry(number).or_default().extend(row.cells);
    })?;
    Ok(sheets)
}

/// Runs the parsers on this thread, which only a worker may do.
fn parse_rows(file: &[u8], limits: Limits, each: Each<'_>) -> Result<(), Unread> {
    let mut grid = Grid::new(limits, each);
    detect_format_and_read(file, &mut grid)?;
    grid.end_row()
}

fn detect_format_and_read(file: &[u8], grid: &mut Grid<'_>) -> Result<(), Unread> {
    if file.starts_with(b"PK\x03\x04") {
        return xlsx::read(file, grid);
    }
    if file.starts_with(b"\xd0\xcf\x11\xe0") {
        return xls::read(file, grid);
    }
    let message = file.strip_prefix("\u{feff}".as_bytes()).unwrap_or(file).trim_ascii_start();
    if mhtml::is_mhtml(&lowercase_file_head(message)) {
        return mhtml::read(message, grid);
    }
    let text = decode_text(file)?;
    let head = lowercase_file_head(text.trim_start().as_bytes());
    let has_tags =
        ["<html", "<!doctype", "<table", "<meta", "<style", "<?xml", "</"].iter().any(|tag| head.contains(tag));
    if mhtml::is_mhtml(&head) {
        Err(Unread::other_format())
    } else if !(head.starts_with('<') && has_tags) {
        separated::read(&text, grid)
    } else if head.contains("<workbook") || head.contains("<ss:workbook") {
        xml::read(text.trim_start(), grid)
    } else {
        html::read(&text, grid)
    }
}

/// Templates often declare an encoding that their program does not write, so valid UTF-8 counts before a declaration.
fn decode_text(file: &[u8]) -> Result<String, Unread> {
    let head = lowercase_file_head(file);
    let label = ["charset=", "encoding="]
        .iter()
        .find_map(|word| head.split_once(word))
        .and_then(|(_, rest)| rest.trim_start_matches(['"', '\'']).split(['"', '\'', '>', ' ', ';', '/']).next());
    let declared = label.and_then(|label| Encoding::for_label(label.as_bytes())).filter(|it| it.is_ascii_compatible());
    if let Some(declared) = declared
        && std::str::from_utf8(file).is_err()
        && head.trim_start().starts_with('<')
        && let Some(text) = declared.decode_without_bom_handling_and_without_replacement(file)
    {
        return Ok(text.into_owned());
    }
    text_file::decode(file).map_err(|_| {
        let good_lines = |encoding: &'static Encoding| {
            let is_good = |line: &&[u8]| !line.contains(&0) && !encoding.decode_without_bom_handling(line).1;
            file.split(|byte| *byte == b'\n').take_while(is_good).count()
        };
        match 1 + good_lines(encoding_rs::UTF_8).max(good_lines(encoding_rs::GB18030)) {
            line @ 2.. if !head.starts_with(['%', '{']) => {
                Unread(msg!("import-encoding-broken", line), Some(msg!("hint-import-save-as")))
            }
            // It was never text, or is PDF or RTF.
            _ => Unread::other_format(),
        }
    })
}

fn lowercase_file_head(file: &[u8]) -> String {
    String::from_utf8_lossy(&file[..file.len().min(HEAD_BYTES)]).to_ascii_lowercase()
}

impl Limits {
    fn too_large_error(self) -> Unread {
        Unread(msg!("import-too-large", rows = self.rows, columns = COLUMNS_MAX), None)
    }

    fn too_much_content_error(self) -> Unread {
        Unread(msg!("import-too-much-content", sheets = SHEETS_MAX, mib = self.text_bytes >> 20), None)
    }
}

impl Width {
    /// Whether it fits only if its last separator is a habit. A comma that split a cell would look the same.
    pub(crate) const fn fits_only_with_padding(self, headings: Self) -> bool {
        self.count > headings.count && self.is_padded && self.may_be_split
    }

    pub(crate) const fn exceeds(self, headings: Self) -> bool {
        self.count > headings.count && !self.is_padded
    }
}

impl Unread {
    fn damaged() -> Self {
        Self(msg!("import-file-damaged"), Some(msg!("hint-import-export-again")))
    }

    fn other_format() -> Self {
        Self(msg!("import-other-format"), Some(msg!("hint-import-save-as")))
    }

    fn password_protected() -> Self {
        Self(msg!("import-has-password"), Some(msg!("hint-import-save-as")))
    }
}

impl<E: std::error::Error> From<E> for Unread {
    fn from(error: E) -> Self {
        Self(msg!("import-unreadable", error = error.to_string()), Some(msg!("hint-import-save-as")))
    }
}
