//! Reads XLSX and CSV into rows of texts. What a spreadsheet has turned into a date or a rounded number is marked, and never guessed.

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read as _};

use calamine::{DataRef, Reader as _, SheetVisible, Xlsx};
use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_types::msg;

const ROWS_MAX: usize = 10_000;
const COLUMNS_MAX: u32 = 100;
const CELL_BYTES_MAX: usize = 1024;
const UNPACKED_BYTES_MAX: u64 = 64 << 20;
/// Spreadsheets keep 15 digits.
const NUMBER_MAX: f64 = 1e15;

/// The cells that are not empty, by column. None is one whose text is lost.
pub(crate) type Cells = BTreeMap<u32, Option<String>>;

#[derive(Default)]
pub(crate) struct Sheet {
    pub(crate) name: String,
    /// The rows that are not empty, by the numbers that people see.
    pub(crate) rows: BTreeMap<u32, Cells>,
}

type Read<T> = Result<T, Box<dyn std::error::Error>>;

/// The sheets that are shown and not empty. Reading stops beyond the limit.
pub(crate) fn read(file: &[u8]) -> Result<Vec<Sheet>, Failure> {
    let mut sheets =
        if file.starts_with(b"PK\x03\x04") { xlsx(file).map_err(unreadable)? } else { vec![separated(file)?] };
    sheets.retain(|sheet| !sheet.rows.is_empty());
    let is_wide = |sheet: &Sheet| sheet.rows.values().any(|cells| cells.contains_key(&COLUMNS_MAX));
    if count(&sheets) > ROWS_MAX || sheets.iter().any(is_wide) {
        return Err(Failure::failed(msg!("import-too-large", rows = ROWS_MAX, columns = COLUMNS_MAX)));
    }
    Ok(sheets)
}

fn unreadable(error: impl std::fmt::Display) -> Failure {
    Failure::failed(msg!("import-unreadable", error = error.to_string())).hint(msg!("hint-import-save-as"))
}

fn count(sheets: &[Sheet]) -> usize {
    sheets.iter().map(|sheet| sheet.rows.len()).sum()
}

impl Sheet {
    fn put(&mut self, row: u32, column: u32, text: Option<&str>) {
        let text = text.map(str::trim).filter(|text| text.len() <= CELL_BYTES_MAX && !is_rounded(text));
        if text != Some("") && self.rows.len() <= ROWS_MAX {
            self.rows.entry(row).or_default().insert(column.min(COLUMNS_MAX), text.map(str::to_owned));
        }
    }
}

/// As in `3.5E+11`.
fn is_rounded(text: &str) -> bool {
    text.contains("E+") && text.parse::<f64>().is_ok()
}

fn xlsx(file: &[u8]) -> Read<Vec<Sheet>> {
    let (mut zip, mut left) = (zip::ZipArchive::new(Cursor::new(file))?, UNPACKED_BYTES_MAX);
    for index in 0..zip.len() {
        let size_bytes = io::copy(&mut zip.by_index(index)?.take(left + 1), &mut io::sink())?;
        left = left.checked_sub(size_bytes).ok_or("> 64 MiB")?;
    }
    let (mut book, mut sheets) = (Xlsx::new(Cursor::new(file))?, Vec::new());
    let shown = book.sheets_metadata().iter().filter(|sheet| sheet.visible == SheetVisible::Visible);
    for name in shown.map(|sheet| sheet.name.clone()).collect::<Vec<_>>() {
        let (merged, mut sheet) =
            (book.merge_cells_by_sheet_name(&name)?, Sheet { name: name.clone(), ..Sheet::default() });
        let mut cells = book.worksheet_cells_reader(&name)?;
        while let Some(cell) = cells.next_cell()? {
            let (row, column) = cell.get_position();
            let text = match cell.get_value() {
                DataRef::Empty => continue,
                DataRef::String(text) => Some(text.clone()),
                DataRef::SharedString(text) => Some((*text).to_owned()),
                DataRef::Int(number) => Some(number.to_string()),
                DataRef::Float(number) if number.fract() == 0.0 && number.abs() < NUMBER_MAX => {
                    Some(number.to_string())
                }
                _ => None,
            };
            sheet.put(row.saturating_add(1), column, text.as_deref());
        }
        // A unit is often written once for all its rows.
        for area in merged.iter().filter(|area| area.start.0 < area.end.0 && area.start.1 == area.end.1).take(ROWS_MAX)
        {
            let (first, column) = (area.start.0 + 1, area.start.1);
            let Some(text) = sheet.rows.get(&first).and_then(|cells| cells.get(&column)).cloned() else { continue };
            for (_, cells) in sheet.rows.range_mut(first..=area.end.0.saturating_add(1)) {
                cells.insert(column, text.clone());
            }
        }
        sheets.push(sheet);
        if count(&sheets) > ROWS_MAX {
            break;
        }
    }
    Ok(sheets)
}

/// CSV, or cells that were copied and pasted.
fn separated(file: &[u8]) -> Result<Sheet, Failure> {
    let text = text_file::decode(file)
        .map_err(|_| Failure::failed(msg!("import-other-format")).hint(msg!("hint-import-save-as")))?;
    let most = |mark: &u8| text.bytes().filter(|byte| byte == mark).count();
    let mark = [b';', b'\t', b','].into_iter().max_by_key(most).unwrap_or(b',');
    let mut reader =
        csv::ReaderBuilder::new().has_headers(false).flexible(true).delimiter(mark).from_reader(text.as_bytes());
    let (mut sheet, mut row, mut record) = (Sheet::default(), 0, csv::StringRecord::new());
    let offset = |position: &csv::Position| usize::try_from(position.byte()).map_err(unreadable);
    while reader.read_record(&mut record).map_err(unreadable)? {
        let written = &text[record.position().map_or(Ok(0), offset)?..offset(reader.position())?];
        // The reader passes over empty lines, which are rows to people.
        row += 1 + u32::try_from(written.bytes().take_while(|byte| *byte == b'\n').count()).map_err(unreadable)?;
        // It also takes all that follows an open quote for one cell.
        let is_closed = |cell: &str| written.contains(&format!("\"{}\"", cell.replace('"', "\"\"")));
        if record.iter().any(|cell| cell.contains(['\n', '\r', char::from(mark)]) && !is_closed(cell)) {
            return Err(Failure::failed(msg!("import-quote-open", row)));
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
            assert!(read(open.as_bytes()).is_err_and(|why| why.told(strongroom_i18n::Lang::En).contains("row 2")));
        }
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
        let old = read(b"\xd0\xcf\x11\xe0\0\0").err().expect("is refused").told(strongroom_i18n::Lang::Zh);
        assert!(old.contains("旧版") && !old.contains(".txt"), "{old}");
    }
}
