//! A table that is the same on the page, in CSV and in XLSX. What people typed is text in all three, and never a formula.

use maud::{Html, html};
use rust_xlsxwriter::{Format, Workbook, XlsxError};
use strongroom_i18n::cell::{Cell as Typed, Columns};
use strongroom_i18n::pages;
use strongroom_proto::rpc::Paged;

use crate::page_request::PageRequest;
use crate::parts::{self, Table};
use crate::reply::{Answer, Reply, Stop};
use crate::time;
use crate::words::t;

/// A longer sheet is refused. One that was cut would be taken for the whole.
const ROWS_MAX: usize = 10_000;
/// The capacity of a spreadsheet's cell, also where each character counts as two.
const CELL_CHARS_MAX: usize = 16_000;
const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";

pub(crate) struct Sheet {
    pub(crate) title: String,
    heads: Vec<String>,
    pub(crate) rows: Vec<Vec<Cell>>,
}

pub(crate) enum Cell {
    Text(String),
    /// A text, and the address that it leads to on the page.
    Link(String, String),
    /// With the address at which it is explained, if any.
    Number(u64, Option<String>),
    /// A text for the files, and what the page shows in its place.
    Shown(String, Html),
    /// A part of a whole, in percent. Of nothing there is no share.
    Share(u64, u64),
}

impl Cell {
    pub(crate) fn ledger_record_link(seq: u64) -> Self {
        Self::Number(seq, Some(format!("/ledger/{seq}")))
    }

    /// The id of an activity, a device or the like, which leads to its page.
    pub(crate) fn link_by_id(kind: &str, id: &str) -> Self {
        Self::Link(id.to_owned(), parts::matter::address_by_kind_and_id(kind, id))
    }

    fn from_typed_cell(v: &PageRequest, cell: &Typed) -> Self {
        Self::Text(match cell {
            Typed::Record(seq) => return Self::ledger_record_link(*seq),
            Typed::Time(at) => time::format_date_time(at.0),
            Typed::Code(set, code) => v.translate_code(set, code),
            Typed::List(cells) => v.join_words(cells.iter().map(|cell| Self::from_typed_cell(v, cell).to_text())),
            other => other.render(v.lang),
        })
    }

    pub(crate) fn to_text(&self) -> String {
        match self {
            Self::Text(text) | Self::Link(text, _) | Self::Shown(text, _) => single_line(text),
            Self::Number(number, _) => number.to_string(),
            Self::Share(..) => {
                self.share_as_permille().map(|share| format!("{}.{}%", share / 10, share % 10)).unwrap_or_default()
            }
        }
    }

    /// Rounded down: 100 % means all.
    pub(crate) fn share_as_permille(&self) -> Option<u64> {
        let Self::Share(part, whole) = self else { return None };
        (part * 1000).checked_div(*whole)
    }
}

impl Sheet {
    pub(crate) fn new(title: &str, heads: &[&str]) -> Self {
        Self { title: title.to_owned(), heads: heads.iter().map(|head| single_line(head)).collect(), rows: Vec::new() }
    }

    /// Typed columns, whose heads are entries of this screen.
    pub(crate) fn from_columns_and_rows<Row>(
        v: &PageRequest,
        screen: &str,
        title: &str,
        columns: &Columns<'_, Row>,
        rows: &[Row],
    ) -> Self {
        let heads: Vec<_> = columns.heads.iter().map(|name| pages::column_head(v.lang, screen, name)).collect();
        let cells = |row| columns.fields_of_row(row).0.iter().map(|(_, cell)| Cell::from_typed_cell(v, cell)).collect();
        Self { rows: rows.iter().map(cells).collect(), ..Self::new(title, &heads) }
    }

    /// Every row of a list, if a sheet can have so many.
    pub(crate) async fn fetch_all_rows<Q: Paged>(v: &PageRequest, request: Q) -> Result<Vec<Q::Row>, Stop> {
        let listed = Box::pin(v.client.list(request, ROWS_MAX + 1)).await?;
        Self::check_row_count(v, listed.rows.len())?;
        Ok(listed.rows)
    }

    pub(crate) fn check_row_count(v: &PageRequest, row_count: usize) -> Result<(), Stop> {
        if row_count <= ROWS_MAX {
            return Ok(());
        }
        Err(v.invalid_input_error(t!(v, "ui-too-many-rows", rows_max = ROWS_MAX)))
    }

    /// Adds a row, which further cells can be added to.
    pub(crate) fn add_text_row(&mut self, texts: impl IntoIterator<Item = String>) -> &mut Vec<Cell> {
        self.rows.push(texts.into_iter().map(Cell::Text).collect());
        self.rows.last_mut().expect("a row was added just now")
    }

    /// Links to this page as a file.
    pub(crate) fn download_buttons(v: &PageRequest) -> Html {
        html! {
            a.btn href=(v.address_with_param("format", "xlsx")) { (v.translate("ui-export-xlsx")) }
            a.btn href=(v.address_with_param("format", "csv")) { (v.translate("ui-export-csv")) }
        }
    }

    pub(crate) fn to_table(&self, v: &PageRequest) -> Table {
        let shown = |cell: &Cell| match cell {
            Cell::Number(_, Some(address)) if address.starts_with("/ledger/") => {
                parts::detail_only_html(parts::link_if_allowed(v, address, &cell.to_text()))
            }
            Cell::Number(1.., Some(address)) | Cell::Link(_, address) => {
                parts::link_if_allowed(v, address, &cell.to_text())
            }
            Cell::Shown(_, shown) => shown.clone(),
            Cell::Text(_) | Cell::Number(..) | Cell::Share(..) => parts::user_text_html(&cell.to_text()),
        };
        let first = self.rows.first().into_iter().flatten().enumerate();
        let numbers: Vec<_> = first
            .filter(|(_, cell)| matches!(cell, Cell::Number(..) | Cell::Share(..)))
            .map(|(column, _)| column)
            .collect();
        let table =
            Table::new(&self.heads.iter().map(String::as_str).collect::<Vec<_>>()).right_align_columns(&numbers);
        table.with_rows(self.rows.iter().map(|row| row.iter().map(shown).collect()))
    }

    /// The file that the query's `format` names.
    pub(crate) fn download_reply(&self, v: &PageRequest) -> Answer {
        let name = format!("{}.{}", self.title, v.param("format"));
        match v.param("format") {
            "csv" => Ok(Reply::download(&name, "text/csv; charset=utf-8", self.to_csv())),
            "xlsx" => Ok(Reply::download(
                &name,
                XLSX,
                self.to_xlsx().map_err(|error| v.invalid_input_error(error.to_string()))?,
            )),
            _ => Err(v.invalid_input_error(v.translate("ui-export-format-unknown"))),
        }
    }

    fn to_csv(&self) -> String {
        let rows = self.rows.iter().map(|row| row.iter().map(Cell::to_text).collect());
        strongroom_i18n::csv::render_rows([self.heads.clone()].into_iter().chain(rows))
    }

    fn to_xlsx(&self) -> Result<Vec<u8>, XlsxError> {
        const A4: u8 = 9;
        let mut book = Workbook::new();
        let bold = Format::new().set_bold();
        let percent = Format::new().set_num_format("0.0%");
        let sheet = book.add_worksheet().set_paper_size(A4).set_landscape().set_print_fit_to_pages(1, 0);
        sheet.set_freeze_panes(2, 0)?.set_repeat_rows(0, 1)?.write_string_with_format(
            0,
            0,
            single_line(&self.title),
            &bold,
        )?;
        for (column, head) in (0..u16::MAX).zip(&self.heads) {
            let cells = self.rows.iter().filter_map(|row| row.get(usize::from(column)));
            // A Chinese character takes three bytes, and a little more than two places.
            let width = cells.map(|cell| cell.to_text().len()).fold(head.len(), usize::max).clamp(6, 48) + 1;
            sheet.set_column_width(column, width as f64)?.write_string_with_format(1, column, head, &bold)?;
        }
        for (line, row) in (2..).zip(&self.rows) {
            for (column, cell) in (0..u16::MAX).zip(row) {
                match (cell, cell.share_as_permille()) {
                    (_, Some(share)) => {
                        sheet.write_number_with_format(line, column, share as f64 / 1000.0, &percent)?
                    }
                    (Cell::Number(number, _), _) => sheet.write_number(line, column, *number as f64)?,
                    (Cell::Text(_) | Cell::Link(..) | Cell::Shown(..) | Cell::Share(..), None) => {
                        sheet.write_string(line, column, cell.to_text())?
                    }
                };
            }
        }
        book.save_to_buffer()
    }
}

/// On one line, without characters that hide text or that XML cannot hold.
fn single_line(text: &str) -> String {
    let shown = |letter: char| match letter {
        _ if letter.is_ascii_whitespace() => ' ',
        _ if parts::is_hidden_character(letter) || matches!(letter, '\u{fffe}' | '\u{ffff}') => {
            char::REPLACEMENT_CHARACTER
        }
        _ => letter,
    };
    let mut letters = text.chars();
    let mut plain: String = letters.by_ref().take(CELL_CHARS_MAX).map(shown).collect();
    plain.extend(letters.next().map(|_| '…'));
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_text_becomes_a_formula_another_cell_or_another_row() {
        for (typed, expected) in [
            ("=1+1", "'=1+1"),
            ("\t@SUM(A1)", "' @SUM(A1)"),
            ("＋1", "'＋1"),
            ("-2+cmd|' /C calc'!A0", "'-2+cmd|' /C calc'!A0"),
            ("a\",=1\r\n=2", "\"a\"\",=1  =2\""),
            ("\u{202e}\0\u{ffff}", "\u{fffd}\u{fffd}\u{fffd}"),
        ] {
            let mut sheet = Sheet::new(typed, &[typed]);
            sheet.add_text_row([typed.to_owned()]);
            assert_eq!(sheet.to_csv(), format!("\u{feff}{expected}\r\n{expected}\r\n"));
        }
    }

    #[test]
    fn a_text_that_is_too_long_for_a_cell_does_not_stop_the_export() {
        let mut sheet = Sheet::new("a/b", &["a"]);
        sheet.add_text_row(["长".repeat(40_000)]);
        assert!(sheet.to_xlsx().is_ok() && sheet.to_csv().ends_with("长…\r\n"));
    }

    #[test]
    fn only_all_is_a_hundred_percent() {
        assert_eq!(
            [(9999, 10_000), (2, 2), (0, 0)].map(|(part, whole)| Cell::Share(part, whole).to_text()),
            ["99.9%", "100.0%", ""]
        );
    }
}
