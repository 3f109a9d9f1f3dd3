//! XLSX, cell by cell, and the choice among the formats that are ZIP files too.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Cursor, Read as _, Seek, SeekFrom};

use calamine::{DataRef, Font, Reader as _, SheetType, SheetVisible, Style, Xlsx, XlsxFormulaMetadata};
use quick_xml::events::Event;

use super::grid::{self, Found, Grid, Position};
use super::{Cell, Unread, cell, ods, xlsb, xml};

/// A sheet is read up to six times. A file needs more only if many sheets name one part.
const PASSES_MAX: usize = 8;
/// Reads of small parts reach beyond them.
const READ_BYTES_MIN: usize = 4 << 20;
/// About what the library keeps for a style, without its texts.
const STYLE_BYTES: u64 = 256;

/// A file that can be read only so often, which ends whatever the library is doing with it.
struct Metered<'a> {
    file: Cursor<&'a [u8]>,
    left_bytes: &'a std::cell::Cell<usize>,
}

/// The library copies a target for each hyperlink that names it, and a number format and a font's name for each style. So
/// a small file could fill the memory.
#[derive(Default)]
struct Copies {
    link_count: u64,
    longest_target_bytes: u64,
    style_count: u64,
    longest_format_bytes: u64,
}

/// What a style makes of a cell.
#[derive(Clone, Copy, Default, PartialEq)]
struct Format {
    shows_clock: bool,
    adds_words: bool,
    strikes: bool,
}

/// The texts of which a run is struck out, without their spaces. The library gives no runs.
#[derive(Default)]
struct Runs {
    struck: BTreeSet<String>,
    text: String,
    is_struck: bool,
    is_in_struck_run: bool,
    is_phonetic: bool,
}

pub(super) fn read(file: &[u8], grid: &mut Grid<'_>) -> Result<(), Unread> {
    let left_bytes = std::cell::Cell::new(READ_BYTES_MIN.max(PASSES_MAX * file.len()));
    let read = read_metered(|| Metered { file: Cursor::new(file), left_bytes: &left_bytes }, grid);
    if left_bytes.get() == 0 { Err(grid.limits.too_much_content_error()) } else { read }
}

fn read_metered<'a>(open: impl Fn() -> Metered<'a>, grid: &mut Grid<'_>) -> Result<(), Unread> {
    let limits = grid.limits;
    let mut left = limits.unpacked_bytes;
    let mut zip = zip::ZipArchive::new(open()).map_err(|_| Unread::damaged())?;
    let mut copies = Copies::default();
    let mut runs = Runs::default();
    for index in 0..zip.len() {
        let mut part = zip.by_index(index)?.take(left + 1);
        walk_xml(&mut part, |event| {
            copies.on_xml_event(event);
            runs.on_xml_event(event);
        });
        io::copy(&mut part, &mut io::sink())?;
        left = part.limit().checked_sub(1).ok_or_else(|| limits.too_much_content_error())?;
    }
    let mut text_of = |part: &str| io::read_to_string(zip.by_name(part).ok()?).ok();
    if text_of("mimetype").is_some_and(|kind| kind.starts_with(ods::TYPE)) {
        if text_of("META-INF/manifest.xml").is_some_and(|parts| parts.contains("encryption-data")) {
            return Err(Unread::password_protected());
        }
        return ods::read(&text_of("content.xml").ok_or_else(Unread::damaged)?, grid);
    }
    if zip.by_name(xlsb::WORKBOOK).is_ok() {
        let mut part = |name: &str| -> Result<Option<Vec<u8>>, Unread> {
            let (Some(index), mut bytes) = (zip.index_for_name(name), Vec::new()) else { return Ok(None) };
            zip.by_index(index)?.read_to_end(&mut bytes)?;
            Ok(Some(bytes))
        };
        return xlsb::read(&mut part, grid);
    }
    if ["content.xml", "word/document.xml"].iter().any(|part| zip.by_name(part).is_ok()) {
        return Err(Unread::other_format());
    }
    if copies.largest_bytes() > limits.unpacked_bytes {
        return Err(limits.too_much_content_error());
    }
    let mut book = Xlsx::new(open())?;
    let mut sheets = book.sheets_metadata().to_vec();
    sheets.retain(|sheet| sheet.visible == SheetVisible::Visible && sheet.typ == SheetType::WorkSheet);
    // All sheets share the styles, which the library gives only with a sheet.
    let formats: Vec<_> = match sheets.first() {
        Some(sheet) => book.worksheet_cells_reader(&sheet.name)?.styles().iter().map(Format::from_style).collect(),
        None => Vec::new(),
    };
    for name in sheets.into_iter().map(|sheet| sheet.name) {
        grid.begin_sheet(&name)?;
        let merged = grid::rows_below_by_merged_cell(book.merge_cells_by_sheet_name(&name)?);
        let listed = if copies.link_count == 0 { Vec::new() } else { book.hyperlinks_by_sheet_name(&name)? };
        let mut targets: BTreeMap<_, _> =
            listed.into_iter().filter_map(|it| Some((it.range.start, it.target?))).collect();
        let [midnights, worded, struck] = find_specially_formatted_cells(&mut book, &name, &formats)?;
        let mut reader = book.worksheet_cells_reader(&name)?;
        while let Some(next) = reader.next_cell_with_formula_metadata()? {
            let formula = next.formula.as_ref().map(|formula| match formula {
                XlsxFormulaMetadata::Normal { formula } => formula.as_str(),
                _ => "",
            });
            let cell = match next.value {
                // Many cells may name one long text.
                DataRef::SharedString(text) => Cell::from_text(text),
                value => Cell::from_workbook(&value.into(), formula, midnights.contains(&next.pos)),
            };
            let is_struck = struck.contains(&next.pos) || cell.as_ref().is_some_and(|cell| runs.is_cell_struck(cell));
            let cell = cell.map(|cell| {
                cell.mark_if_format_adds_words(worded.contains(&next.pos)).mark_unclear_if_struck(is_struck)
            });
            let link = targets.remove(&next.pos).or_else(|| Some(cell::parse_hyperlink(formula?)?.0.to_owned()));
            grid.put_cell(Found { at: next.pos, cell, link, rows_below: merged.get(&next.pos).copied().unwrap_or(0) })?;
        }
    }
    Ok(())
}

/// The whole days whose format shows a time of day, the numbers whose format adds words, and the cells that are struck
/// out. The library gives a cell's format or its formula, so this is a pass of its own.
fn find_specially_formatted_cells(
    book: &mut Xlsx<Metered<'_>>,
    sheet: &str,
    formats: &[Format],
) -> Result<[BTreeSet<Position>; 3], Unread> {
    let mut midnights = BTreeSet::new();
    let mut worded = BTreeSet::new();
    let mut struck = BTreeSet::new();
    if formats.iter().any(|format| *format != Format::default()) {
        let mut reader = book.worksheet_cells_reader(sheet)?;
        while let Some((cell, style)) = reader.next_cell_with_style_id()? {
            let format = formats.get(style).copied().unwrap_or_default();
            let is_whole = matches!(cell.get_value(), DataRef::DateTime(time) if time.as_f64().fract() == 0.0);
            let is_number = matches!(cell.get_value(), DataRef::Int(_) | DataRef::Float(_));
            worded.extend((is_number && format.adds_words).then(|| cell.get_position()));
            let is_empty = matches!(cell.get_value(), DataRef::Empty);
            struck.extend((!is_empty && format.strikes).then(|| cell.get_position()));
            midnights.extend((is_whole && format.shows_clock).then(|| cell.get_position()));
        }
    }
    Ok([midnights, worded, struck])
}

/// Stops where the part is no XML, as the library would.
fn walk_xml(part: impl io::Read, mut each: impl FnMut(&Event<'_>)) {
    let mut reader = quick_xml::Reader::from_reader(io::BufReader::new(part));
    let mut buffer = Vec::new();
    let config = reader.config_mut();
    (config.check_end_names, config.allow_unmatched_ends, config.allow_dangling_amp) = (false, true, true);
    loop {
        match reader.read_event_into(&mut buffer) {
            Ok(Event::Eof) | Err(_) => return,
            Ok(event) => each(&event),
        }
        buffer.clear();
    }
}

impl Copies {
    fn on_xml_event(&mut self, event: &Event<'_>) {
        let (Event::Start(tag) | Event::Empty(tag)) = event else { return };
        let tag_bytes = tag.len() as u64;
        match tag.local_name().into_inner() {
            "hyperlink" => self.link_count += 1,
            "Relationship" => self.longest_target_bytes = self.longest_target_bytes.max(tag_bytes),
            "xf" => self.style_count += 1,
            "numFmt" | "name" => self.longest_format_bytes = self.longest_format_bytes.max(tag_bytes),
            _ => {}
        }
    }

    /// An upper estimate of what the links take, or the styles.
    fn largest_bytes(&self) -> u64 {
        let link_bytes = self.link_count.saturating_mul(self.longest_target_bytes);
        link_bytes.max(self.style_count.saturating_mul(STYLE_BYTES + self.longest_format_bytes))
    }
}

impl Format {
    fn from_style(style: &Style) -> Self {
        let format = style.number_format.as_ref();
        Self {
            shows_clock: format.is_some_and(|it| cell::format_shows_time_of_day(it.format_id, &it.format_code)),
            adds_words: format.is_some_and(|it| cell::format_adds_words(&it.format_code)),
            strikes: style.font.as_ref().is_some_and(Font::has_strikethrough),
        }
    }
}

impl Runs {
    /// A text is shared (`si`), or stands in its cell (`is`).
    fn on_xml_event(&mut self, event: &Event<'_>) {
        match event {
            Event::Start(tag) | Event::Empty(tag) => match tag.local_name().into_inner() {
                "si" | "is" => *self = Self { struck: std::mem::take(&mut self.struck), ..Self::default() },
                "strike" => {
                    self.is_in_struck_run = !matches!(xml::attribute(tag, "val").as_deref(), Some("0" | "false"));
                }
                "rPh" => self.is_phonetic = true,
                _ => {}
            },
            Event::End(tag) => match tag.local_name().into_inner() {
                "si" | "is" if self.is_struck => _ = self.struck.insert(std::mem::take(&mut self.text)),
                "r" => self.is_in_struck_run = false,
                _ => {}
            },
            Event::Text(part) => self.append_text(part),
            Event::CData(part) => self.append_text(part),
            Event::GeneralRef(name) => self.append_text(&xml::unescape(&format!("&{};", &**name))),
            _ => {}
        }
    }

    fn append_text(&mut self, more: &str) {
        if !self.is_phonetic && self.text.len() <= cell::BYTES_MAX {
            let before = self.text.len();
            self.text.extend(more.replace("_x000D_", "").split_whitespace());
            self.is_struck |= self.is_in_struck_run && self.text.len() > before;
        }
    }

    fn is_cell_struck(&self, cell: &Cell) -> bool {
        let is_among = |text: &String| self.struck.contains(&text.split_whitespace().collect::<String>());
        !self.struck.is_empty() && cell.as_text().is_some_and(is_among)
    }
}

impl io::Read for Metered<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read(into)?;
        self.left_bytes.update(|left| left.saturating_sub(count));
        if self.left_bytes.get() == 0 { Err(io::ErrorKind::QuotaExceeded.into()) } else { Ok(count) }
    }
}

impl Seek for Metered<'_> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(to)
    }
}
