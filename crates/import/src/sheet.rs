//! Reads XLSX and CSV into rows of texts. What a spreadsheet has turned into a date or a rounded number is marked, and never guessed.

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read as _, Seek, SeekFrom};
use std::time::{Duration, Instant};

use calamine::{DataRef, Reader as _, SheetVisible, Xlsx};
use strongroom_i18n::text_file;
use strongroom_types::{Message, msg};

const ROWS_MAX: usize = 10_000;
const COLUMNS_MAX: u32 = 100;
const CELL_BYTES_MAX: usize = 1024;
const UNPACKED_BYTES_MAX: u64 = 64 << 20;
const SHEETS_MAX: usize = 100;
/// Of all cells. Many can name one shared text, or be merged with one.
const TEXT_BYTES_MAX: usize = 32 << 20;
/// A register of 10,000 rows takes a fraction of a second.
const READING_MAX: Duration = Duration::from_secs(20);
/// Spreadsheets keep 15 digits.
const NUMBER_MAX: f64 = 1e15;

/// The cells that are not empty, by column. None is one whose text is lost.
pub(crate) type Cells = BTreeMap<u32, Option<String>>;

#[derive(Default)]
pub(crate) struct Sheet {
    pub(crate) name: String,
    /// The rows that are not empty, by the numbers that people see.
    pub(crate) rows: BTreeMap<u32, Cells>,
    text_bytes: usize,
}

/// Why a file is not read, and the remedy.
#[derive(Debug)]
pub(crate) struct Unread(pub(crate) Message, pub(crate) Option<Message>);

/// A file that cannot be read after its time, which ends whatever the library is doing with it.
struct Timed<'a>(Cursor<&'a [u8]>, Instant);

type Read<T> = Result<T, Box<dyn std::error::Error>>;

/// The sheets that are shown and not empty. Reading stops beyond the limit.
pub(crate) fn read(file: &[u8]) -> Result<Vec<Sheet>, Unread> {
    let mut sheets =
        if file.starts_with(b"PK\x03\x04") { xlsx(file).map_err(unreadable)? } else { vec![separated(file)?] };
    sheets.retain(|sheet| !sheet.rows.is_empty());
    let is_wide = |sheet: &Sheet| sheet.rows.values().any(|cells| cells.contains_key(&COLUMNS_MAX));
    if is_too_much(&sheets) || sheets.iter().any(is_wide) {
        return Err(Unread(msg!("import-too-large", rows = ROWS_MAX, columns = COLUMNS_MAX), None));
    }
    Ok(sheets)
}

fn unreadable(error: impl std::fmt::Display) -> Unread {
    Unread(msg!("import-unreadable", error = error.to_string()), Some(msg!("hint-import-save-as")))
}

fn is_too_much(sheets: &[Sheet]) -> bool {
    sheets.iter().map(|sheet| sheet.rows.len()).sum::<usize>() > ROWS_MAX
        || sheets.iter().map(|sheet| sheet.text_bytes).sum::<usize>() > TEXT_BYTES_MAX
}

impl Sheet {
    fn put(&mut self, row: u32, column: u32, text: Option<&str>) {
        let text = text.filter(|text| text.len() <= 2 * CELL_BYTES_MAX).map(str::trim);
        let text = text.filter(|text| text.len() <= CELL_BYTES_MAX && !is_rounded(text));
        if text != Some("") && !self.is_full() {
            self.text_bytes += 1 + text.map_or(0, str::len);
            self.rows.entry(row).or_default().insert(column.min(COLUMNS_MAX), text.map(str::to_owned));
        }
    }

    fn is_full(&self) -> bool {
        is_too_much(std::slice::from_ref(self))
    }
}

impl io::Read for Timed<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if Instant::now() < self.1 { self.0.read(into) } else { Err(io::ErrorKind::TimedOut.into()) }
    }
}

impl Seek for Timed<'_> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.0.seek(to)
    }
}

/// As in `3.5E+11`.
fn is_rounded(text: &str) -> bool {
    text.contains("E+") && text.parse::<f64>().is_ok()
}

fn xlsx(file: &[u8]) -> Read<Vec<Sheet>> {
    let until = Instant::now() + READING_MAX;
    let (mut zip, mut left) = (zip::ZipArchive::new(Timed(Cursor::new(file), until))?, UNPACKED_BYTES_MAX);
    for index in 0..zip.len() {
        let size_bytes = io::copy(&mut zip.by_index(index)?.take(left + 1), &mut io::sink())?;
        left = left.checked_sub(size_bytes).ok_or("> 64 MiB")?;
    }
    let (mut book, mut sheets) = (Xlsx::new(Timed(Cursor::new(file), until))?, Vec::new());
    let shown = book.sheets_metadata().iter().filter(|sheet| sheet.visible == SheetVisible::Visible);
    let names: Vec<_> = shown.map(|sheet| sheet.name.clone()).collect();
    if names.len() > SHEETS_MAX {
        return Err(format!("> {SHEETS_MAX} sheets").into());
    }
    for name in names {
        let (merged, mut sheet) =
            (book.merge_cells_by_sheet_name(&name)?, Sheet { name: name.clone(), ..Sheet::default() });
        let mut cells = book.worksheet_cells_reader(&name)?;
        while let Some(cell) = cells.next_cell_with_formula_metadata()?.filter(|_| !sheet.is_full()) {
            let whole;
            let text = match &cell.value {
                // Programs that do not calculate store nothing, or 0, as the result of a formula.
                DataRef::Empty | DataRef::Int(0) | DataRef::Float(0.0) if cell.formula.is_some() => None,
                DataRef::Empty => continue,
                DataRef::String(text) => Some(text.as_str()),
                DataRef::SharedString(text) => Some(*text),
                DataRef::Int(number) => {
                    whole = number.to_string();
                    Some(whole.as_str())
                }
                DataRef::Float(number) if number.fract() == 0.0 && number.abs() < NUMBER_MAX => {
                    whole = number.to_string();
                    Some(whole.as_str())
                }
                _ => None,
            };
            sheet.put(cell.pos.0.saturating_add(1), cell.pos.1, text);
        }
        // A unit is often written once for all its rows.
        for area in merged.iter().filter(|area| area.start.0 < area.end.0 && area.start.1 == area.end.1) {
            let (first, column) = (area.start.0 + 1, area.start.1);
            let Some(text) = sheet.rows.get(&first).and_then(|cells| cells.get(&column)).cloned() else { continue };
            let rows: Vec<_> = sheet.rows.range(first..=area.end.0.saturating_add(1)).map(|(row, _)| *row).collect();
            rows.into_iter().for_each(|row| sheet.put(row, column, text.as_deref()));
            if sheet.is_full() {
                break;
            }
        }
        sheets.push(sheet);
        if is_too_much(&sheets) {
            break;
        }
    }
    Ok(sheets)
}

/// CSV, or cells that were copied and pasted.
fn separated(file: &[u8]) -> Result<Sheet, Unread> {
    let text =
        text_file::decode(file).map_err(|_| Unread(msg!("import-other-format"), Some(msg!("hint-import-save-as"))))?;
    let most = |mark: &u8| text.bytes().filter(|byte| byte == mark).count();
    let mark = [b';', b'\t', b','].into_iter().max_by_key(most).unwrap_or(b',');
    let mut reader =
        csv::ReaderBuilder::new().has_headers(false).flexible(true).delimiter(mark).from_reader(text.as_bytes());
    let (mut sheet, mut row, mut record) = (Sheet::default(), 0, csv::StringRecord::new());
    let offset = |position: &csv::Position| usize::try_from(position.byte()).map_err(unreadable);
    while !sheet.is_full() && reader.read_record(&mut record).map_err(unreadable)? {
        let written = &text[record.position().map_or(Ok(0), offset)?..offset(reader.position())?];
        // The reader passes over empty lines, which are rows to people.
        row += 1 + u32::try_from(written.bytes().take_while(|byte| *byte == b'\n').count()).map_err(unreadable)?;
        // It also takes all that follows an open quote for one cell. A row that is too wide is refused anyway.
        let is_closed = |cell: &str| written.contains(&format!("\"{}\"", cell.replace('"', "\"\"")));
        if record
            .iter()
            .take(4 * COLUMNS_MAX as usize)
            .any(|cell| cell.contains(['\n', '\r', char::from(mark)]) && !is_closed(cell))
        {
            return Err(Unread(msg!("import-quote-open", row), None));
        }
        for (column, cell) in (0..).zip(&record) {
            sheet.put(row, column, Some(cell));
        }
    }
    Ok(sheet)
}

#[cfg(test)]
mod tests {
    use rust_xlsxwriter::{ExcelDateTime, Format, Workbook};

    use super::*;

    fn rows(file: &[u8]) -> Vec<String> {
        let sheets = read(file).expect("reads");
        let row = |(number, cells): (&u32, &Cells)| {
            format!(
                "{number}:{}",
                cells.values().map(|cell| cell.as_deref().unwrap_or("?")).collect::<Vec<_>>().join("|")
            )
        };
        sheets.iter().flat_map(|sheet| &sheet.rows).map(row).collect()
    }

    #[test]
    fn a_quote_that_is_not_closed_swallows_no_row() {
        assert_eq!(rows(b"a,\"b,\r\n\"\"c\"\"\"\r\n5\" d,\"e\"f"), ["1:a|b,\n\"c\"", "2:5\" d|ef"]);
        for open in ["a,b\nc,\"d\ne,f\n", "a,b\nc,\"d\ne,\"f\"\n", "a,b\n\"c,d"] {
            assert!(read(open.as_bytes()).is_err_and(|why| why.0.english().contains("row 2")));
        }
    }

    #[test]
    fn a_formula_counts_only_with_its_stored_result() {
        let mut book = Workbook::new();
        let (sheet, formula) = (book.add_worksheet(), || rust_xlsxwriter::Formula::new("=B9"));
        sheet.write(0, 0, formula()).and_then(|sheet| sheet.write(0, 1, formula().set_result("D1"))).expect("writes");
        sheet.write(0, 2, 0).expect("writes");
        assert_eq!(rows(&book.save_to_buffer().expect("saves")), ["1:?|D1|0"]);
    }

    #[test]
    fn a_small_file_cannot_ask_for_much_work_or_memory() {
        let (mut many, mut shared, text) = (Workbook::new(), Workbook::new(), "长".repeat(300));
        (0..=SHEETS_MAX).for_each(|_| _ = many.add_worksheet());
        let sheet = shared.add_worksheet();
        for (row, column) in (0..500).flat_map(|row| (0..90).map(move |column| (row, column))) {
            sheet.write(row, column, &text).expect("writes");
        }
        assert!([many, shared].iter_mut().all(|book| read(&book.save_to_buffer().expect("saves")).is_err()));
    }

    #[test]
    fn rows_keep_their_numbers_and_lost_texts_are_marked() {
        let expected = ["1:台账", "4:a b|3", "5:?|007"];
        assert_eq!(rows("台账,\r\n\r\n,\r\n\"a b\",3\r\n3.5E+11,\"007\t\"".as_bytes()), expected);
        assert_eq!(rows("台账\t\n\n\na b\t3\n3.5E+11\t007".as_bytes()), expected);

        let mut book = Workbook::new();
        let (sheet, day) = (book.add_worksheet(), ExcelDateTime::from_ymd(2026, 1, 3).expect("a day"));
        sheet.merge_range(1, 0, 3, 0, "一中队", &Format::new()).expect("merges");
        sheet.write(1, 1, 1001).and_then(|sheet| sheet.write(2, 1, 3.502e17)).expect("writes");
        sheet.write_with_format(3, 1, &day, &Format::new().set_num_format("m-d")).expect("writes");
        sheet.write(1_048_575, 2, "合计").expect("writes");
        book.add_worksheet().set_hidden(true).write(0, 0, "hidden").expect("writes");
        let file = book.save_to_buffer().expect("saves");
        assert_eq!(rows(&file), ["2:一中队|1001", "3:一中队|?", "4:一中队|?", "1048576:合计"]);
        for bad in [&file[..file.len() / 2], "a\n".repeat(ROWS_MAX + 1).as_bytes()] {
            assert!(read(bad).is_err());
        }
        let old = strongroom_i18n::Lang::Zh.render(&read(b"\xd0\xcf\x11\xe0\0\0").err().expect("is refused").0);
        assert!(old.contains("旧版") && !old.contains(".txt"), "{old}");
    }
}
