//! Lists for people and spreadsheets: aligned tables, names with their values, and CSV.

use strongroom_types::{Message, msg};

use crate::cell::{Columns, Fields};
use crate::{Lang, escape_for_terminal, escape_to_one_line};

/// Text for people, in the making.
pub struct Page {
    lang: Lang,
    text: String,
}

impl Page {
    /// The text that `write` makes on an empty page.
    pub fn render(lang: Lang, write: impl FnOnce(&mut Self)) -> String {
        let mut page = Self { lang, text: String::new() };
        write(&mut page);
        page.text
    }

    /// The language of the page.
    pub const fn lang(&self) -> Lang {
        self.lang
    }

    /// A line.
    pub fn write_line(&mut self, line: impl AsRef<str>) {
        self.text.push_str(&escape_for_terminal(line.as_ref()));
        self.text.push('\n');
    }

    /// A line that is a message.
    pub fn write_message(&mut self, message: Message) {
        self.write_line(self.lang.render(&message));
    }

    /// Heads with their values, aligned. A field without a value is left out.
    pub fn write_fields(&mut self, fields: Fields) {
        let shown = fields.render_heads_and_values(self.lang);
        let width = shown.iter().map(|(name, _)| display_width(name)).max().unwrap_or(0);
        for (name, value) in shown {
            // A further line of a value must not look like another fact.
            let value = value.replace('\n', &format!("\n{}", " ".repeat(width + 2)));
            self.write_line(format!("{name}{} {value}", " ".repeat(width - display_width(&name) + 1)));
        }
    }

    /// A table. One without rows says so, and a column without any value is left out.
    pub fn write_table<'r, Row: 'r>(&mut self, rows: impl IntoIterator<Item = &'r Row>, columns: &Columns<'_, Row>) {
        let lang = self.lang;
        let cells =
            |row| columns.fields_of_row(row).0.iter().map(|(_, cell)| escape_to_one_line(&cell.render(lang))).collect();
        self.write_aligned_rows(
            columns.heads.iter().map(|head| lang.column_head(head)).collect(),
            rows.into_iter().map(cells).collect(),
        );
    }

    /// A table that belongs to the text above it, if it has rows.
    pub fn write_table_if_any<'r, Row: 'r>(
        &mut self,
        rows: impl IntoIterator<Item = &'r Row>,
        columns: &Columns<'_, Row>,
    ) {
        let mut rows = rows.into_iter().peekable();
        if rows.peek().is_some() {
            if !self.text.is_empty() {
                self.write_line("");
            }
            self.write_table(rows, columns);
        }
    }

    fn write_aligned_rows(&mut self, heads: Vec<String>, rows: Vec<Vec<String>>) {
        if rows.is_empty() {
            self.write_line(self.lang.render(&msg!("label-table-empty")));
            return;
        }
        // A column in which no row has anything has no place, and no width.
        let width = |column: usize| {
            let cells = || rows.iter().filter_map(|row| row.get(column));
            cells()
                .any(|cell| !cell.is_empty())
                .then(|| cells().chain(heads.get(column)).map(|cell| display_width(cell)).max().unwrap_or(0))
        };
        let widths: Vec<Option<usize>> = (0..heads.len()).map(width).collect();
        for row in [&heads].into_iter().chain(&rows) {
            let line: String = row
                .iter()
                .zip(&widths)
                .filter_map(|(cell, width)| Some((cell, (*width)?)))
                .map(|(cell, width)| format!("{cell}{}  ", " ".repeat(width.saturating_sub(display_width(cell)))))
                .collect();
            self.write_line(line.trim_end());
        }
    }
}

/// Terminal columns of a text: wide characters (CJK and full-width forms) take two.
pub fn display_width(text: &str) -> usize {
    text.chars()
        .map(|c| match u32::from(c) {
            0x1100..=0x115f
            | 0x2e80..=0xa4cf
            | 0xac00..=0xd7a3
            | 0xf900..=0xfaff
            | 0xfe30..=0xfe6f
            | 0xff00..=0xff60
            | 0xffe0..=0xffe6
            | 0x2_0000..=0x3_fffd => 2,
            _ => 1,
        })
        .sum()
}

/// A list as CSV: UTF-8 with a byte-order mark.
pub fn render_csv<Row>(lang: Lang, rows: &[Row], columns: &Columns<'_, Row>) -> String {
    let heads: Vec<_> = columns.heads.iter().map(|head| lang.column_head(head)).collect();
    let cells = |row| columns.fields_of_row(row).0.iter().map(|(_, cell)| cell.render_for_csv(lang)).collect();
    crate::csv::render_rows([heads].into_iter().chain(rows.iter().map(cells)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{columns, fields};

    fn render_table(lang: Lang, rows: &[[&str; 3]]) -> String {
        Page::render(lang, |page| {
            page.write_table(rows, &columns![it: [&str; 3]; node: it[0], state: it[1], term: it[2]])
        })
    }

    #[test]
    fn tables_align_in_both_languages() {
        let rows = [["n1", "健康", "a"], ["node-2", "ok", "b"]];
        assert_eq!(render_table(Lang::En, &rows), "node    state  term\nn1      健康   a\nnode-2  ok     b\n");
        assert_eq!(render_table(Lang::Zh, &rows), "节点    状态  任期\nn1      健康  a\nnode-2  ok    b\n");
    }

    #[test]
    fn facts_without_a_value_are_left_out() {
        let shown = Page::render(Lang::En, |page| page.write_fields(fields![item: "ab", findings: "", size: "1 B"]));
        assert_eq!(shown, "item  ab\nsize  1 B\n");
    }

    #[test]
    fn a_column_without_values_is_left_out() {
        assert_eq!(render_table(Lang::En, &[["n1", "", "1"], ["n2", "", ""]]), "node  term\nn1    1\nn2\n");
    }

    #[test]
    fn a_table_without_rows_says_so() {
        assert_eq!(render_table(Lang::En, &[]), "(none)\n");
    }

    #[test]
    fn what_people_typed_neither_steers_the_terminal_nor_passes_for_another_line() {
        let title = "a\u{1b}[2K\r\u{9b}\u{202e}\nstate  approved";
        let shown = Page::render(Lang::En, |page| {
            page.write_fields(fields![title]);
            page.write_table(&[title], &columns![it: &str; title: it]);
        });
        let escaped = r"a\u{1b}[2K\r\u{9b}\u{202e}";
        assert_eq!(shown, format!("title  {escaped}\n       state  approved\ntitle\n{escaped}\\nstate  approved\n"));
    }
}
