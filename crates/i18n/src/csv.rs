//! CSV for Excel and WPS: no text becomes a formula, a date or a rounded number.

use crate::escape_for_terminal;

/// Excel shows a longer number as `3.5E+11`.
const DIGITS_MAX: usize = 11;

/// Rows as RFC 4180 has them, in UTF-8. Without the byte order mark, Excel takes it for GBK.
pub fn render_rows<Cell: AsRef<str>>(rows: impl IntoIterator<Item = impl IntoIterator<Item = Cell>>) -> String {
    let mut form = csv::WriterBuilder::new();
    // A cell with the comment character is quoted. LibreOffice would split at a tab that is not.
    form.flexible(true).terminator(csv::Terminator::CRLF).comment(Some(b'\t'));
    let mut writer = form.from_writer(Vec::from("\u{feff}"));
    for row in rows {
        writer.write_record(row.into_iter().map(|cell| escape_formula(cell.as_ref()))).expect("memory takes it");
    }
    String::from_utf8(writer.into_inner().expect("memory takes it")).expect("every cell is text")
}

/// The cells under one of these headings, each with its line. None if the first line has no such heading. A row that lacks the
/// cell gives an empty one, so that nothing is left out in silence.
#[must_use]
pub fn read_column(text: &str, headings: &[String]) -> Option<Vec<(usize, String)>> {
    // Excel saves "Unicode text" with tabs, and CSV with semicolons in some countries.
    b",\t;".iter().copied().find_map(|mark| {
        let mut reader = csv::ReaderBuilder::new().flexible(true).delimiter(mark).from_reader(text.as_bytes());
        let at = reader.headers().ok()?.iter().position(|head| headings.iter().any(|known| known == head.trim()))?;
        let rows = reader.into_records().collect::<Result<Vec<_>, _>>().ok()?;
        let cell = |row: &csv::StringRecord| {
            let line = row.position().and_then(|position| usize::try_from(position.line()).ok()).unwrap_or(0);
            (line, row.get(at).unwrap_or_default().trim().to_owned())
        };
        Some(rows.iter().filter(|row| row.iter().any(|cell| !cell.trim().is_empty())).map(cell).collect())
    })
}

/// An apostrophe keeps a formula from running. A tab at the end, which is not seen, keeps `007` and disc `1/3` as they are.
fn escape_formula(cell: &str) -> String {
    let text = escape_for_terminal(&cell.replace("\r\n", "\n"));
    let has_shape =
        |shape: &str| text.chars().map(|letter| if letter.is_ascii_digit() { '0' } else { letter }).eq(shape.chars());
    if is_plain_number(&text) || has_shape("0000-00-00 00:00:00") {
        text
    } else if text.trim_start().starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']) {
        format!("'{text}")
    } else if text.contains(char::is_numeric)
        && text.chars().all(|letter| letter.is_numeric() || "-/:., eE()年月日".contains(letter))
    {
        text + "\t"
    } else {
        text
    }
}

/// Whether a spreadsheet shows the number just as it is written.
fn is_plain_number(text: &str) -> bool {
    let is_short = text.trim_start_matches('-').len() <= DIGITS_MAX;
    is_short && text.parse::<f64>().is_ok_and(|number| number.is_finite() && number.to_string() == text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_spreadsheet_shows_each_cell_as_it_is_written() {
        for (cell, written) in [
            ("=1+1", "'=1+1"),
            (" ＠SUM(A1)", "' ＠SUM(A1)"),
            ("-inf", "'-inf"),
            ("a\",=1\r\n=2", "\"a\"\",=1\n=2\""),
            ("a\t=1", "\"a\t=1\""),
            ("a\u{1b}", r"a\u{1b}"),
            ("4194304", "4194304"),
            ("-1.5", "-1.5"),
            ("2026-01-05 08:30:00", "2026-01-05 08:30:00"),
            ("", ""),
        ] {
            assert_eq!(render_rows([["a", cell]]), format!("\u{feff}a,{written}\r\n"));
        }
        for text in ["1/3", "007", "1.10", "12e5", "2026-1-5", "(17)", "1月5日", "350203199001011234"] {
            assert_eq!(render_rows([[text]]), format!("\u{feff}\"{text}\t\"\r\n"));
        }
    }
}
