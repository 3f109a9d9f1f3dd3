//! Lists for people and spreadsheets: aligned tables, names with their values, and CSV.

use serde_json::Value;
use strongroom_types::{Message, UnixMillis, msg};

use crate::cell::{Columns, Fields};
use crate::{Lang, json, visible, visible_line};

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
    pub fn line(&mut self, line: impl AsRef<str>) {
        self.text.push_str(&visible(line.as_ref()));
        self.text.push('\n');
    }

    /// A line that is a message.
    pub fn print(&mut self, message: Message) {
        self.line(self.lang.render(&message));
    }

    /// Fields of a thing with their values, as [`json::shown`] reads them.
    pub fn thing(&mut self, thing: &Value, facts: &[&'static str]) {
        self.facts(&facts.iter().map(|fact| json::shown(self.lang, thing, fact)).collect::<Vec<_>>());
    }

    /// A table of things that belong to what was shown before, where there are any.
    pub fn things(&mut self, things: &Value, columns: &[&'static str]) {
        if let Some(things) = things.as_array().filter(|things| !things.is_empty()) {
            let (heads, rows) = cells(self.lang, things, columns);
            if !self.text.is_empty() {
                self.line("");
            }
            self.table(&heads, &rows);
        }
    }

    /// Names with their values, aligned. What has no value is left out.
    pub fn facts(&mut self, facts: &[(&'static str, String)]) {
        let shown: Vec<_> = facts
            .iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| (self.lang.word(name).to_owned(), self.lang.value(name, value)))
            .collect();
        self.align_facts(shown);
    }

    /// Heads with their values, aligned. A field without a value is left out.
    pub fn fields(&mut self, fields: Fields) {
        self.align_facts(fields.render(self.lang));
    }

    /// A table. One without rows says so, and a column without any value is left out.
    pub fn list<'r, Row: 'r>(&mut self, rows: impl IntoIterator<Item = &'r Row>, columns: &Columns<'_, Row>) {
        let lang = self.lang;
        let cells = |row| columns.of(row).0.iter().map(|(_, cell)| visible_line(&cell.render(lang))).collect();
        self.align_table(
            columns.heads.iter().map(|head| lang.head(head)).collect(),
            rows.into_iter().map(cells).collect(),
        );
    }

    /// A table that belongs to the text above it, if it has rows.
    pub fn sublist<'r, Row: 'r>(&mut self, rows: impl IntoIterator<Item = &'r Row>, columns: &Columns<'_, Row>) {
        let mut rows = rows.into_iter().peekable();
        if rows.peek().is_some() {
            if !self.text.is_empty() {
                self.line("");
            }
            self.list(rows, columns);
        }
    }

    fn align_facts(&mut self, shown: Vec<(String, String)>) {
        let width = shown.iter().map(|(name, _)| columns(name)).max().unwrap_or(0);
        for (name, value) in shown {
            // A further line of a value must not look like another fact.
            let value = value.replace('\n', &format!("\n{}", " ".repeat(width + 2)));
            self.line(format!("{name}{} {value}", " ".repeat(width - columns(&name) + 1)));
        }
    }

    /// A table under heads; no rows is said in words, and a column without any value is left out.
    pub fn table(&mut self, heads: &[&'static str], rows: &[Vec<String>]) {
        let said = |row: &Vec<String>| {
            heads.iter().zip(row).map(|(head, cell)| visible_line(&self.lang.value(head, cell))).collect()
        };
        let rows: Vec<Vec<String>> = rows.iter().map(said).collect();
        let heads: Vec<String> = heads.iter().map(|head| self.lang.word(head).to_owned()).collect();
        self.align_table(heads, rows);
    }

    fn align_table(&mut self, heads: Vec<String>, rows: Vec<Vec<String>>) {
        if rows.is_empty() {
            self.line(self.lang.render(&msg!("label-table-empty")));
            return;
        }
        // A column in which no row has anything has no place, and no width.
        let width = |column: usize| {
            let cells = || rows.iter().filter_map(|row| row.get(column));
            cells()
                .any(|cell| !cell.is_empty())
                .then(|| cells().chain(heads.get(column)).map(|cell| columns(cell)).max().unwrap_or(0))
        };
        let widths: Vec<Option<usize>> = (0..heads.len()).map(width).collect();
        for row in [&heads].into_iter().chain(&rows) {
            let line: String = row
                .iter()
                .zip(&widths)
                .filter_map(|(cell, width)| Some((cell, (*width)?)))
                .map(|(cell, width)| format!("{cell}{}  ", " ".repeat(width.saturating_sub(columns(cell)))))
                .collect();
            self.line(line.trim_end());
        }
    }
}

/// Heads and cells of a table of things.
pub fn cells(lang: Lang, things: &[Value], columns: &[&'static str]) -> (Vec<&'static str>, Vec<Vec<String>>) {
    let cells = |thing: &Value| columns.iter().map(|column| json::shown(lang, thing, column).1).collect();
    let heads = columns.iter().map(|column| json::shown(lang, &Value::Null, column).0).collect();
    (heads, things.iter().map(cells).collect())
}

/// Terminal columns of a text: wide characters (CJK and full-width forms) take two.
pub fn columns(text: &str) -> usize {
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

/// A list as CSV under these heads: UTF-8 with a byte-order mark.
pub fn csv(lang: Lang, heads: &[&'static str], rows: &[Vec<String>]) -> String {
    // What people read, but that a spreadsheet takes every time for one.
    let cell = |head: &str, cell: &str| {
        lang.value(if UnixMillis::from_rfc_3339(cell).is_some() { "when" } else { head }, cell)
    };
    let said = |row: &Vec<String>| heads.iter().zip(row).map(|(head, text)| cell(head, text)).collect();
    let rows: Vec<Vec<String>> = rows.iter().map(said).collect();
    let heads = heads.iter().map(|head| lang.word(head).to_owned()).collect();
    crate::csv::write([heads].into_iter().chain(rows))
}

/// A list as CSV: UTF-8 with a byte-order mark.
pub fn csv_of<Row>(lang: Lang, rows: &[Row], columns: &Columns<'_, Row>) -> String {
    let heads: Vec<_> = columns.heads.iter().map(|head| lang.head(head)).collect();
    let cells = |row| columns.of(row).0.iter().map(|(_, cell)| cell.render_for_csv(lang)).collect();
    crate::csv::write([heads].into_iter().chain(rows.iter().map(cells)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(lang: Lang) -> Page {
        Page { lang, text: String::new() }
    }

    #[test]
    fn tables_align_in_both_languages() {
        let rows = vec![
            vec!["n1".to_owned(), "健康".to_owned(), "a".to_owned()],
            vec!["node-2".to_owned(), "ok".to_owned(), "b".to_owned()],
        ];
        let mut english = page(Lang::En);
        english.table(&["node", "state", "term"], &rows);
        assert_eq!(english.text, "node    state  term\nn1      健康   a\nnode-2  ok     b\n");
        let mut chinese = page(Lang::Zh);
        chinese.table(&["node", "state", "term"], &rows);
        assert_eq!(chinese.text, "节点    状态  任期\nn1      健康  a\nnode-2  ok    b\n");
    }

    #[test]
    fn facts_without_a_value_are_left_out() {
        let mut shown = page(Lang::En);
        shown.facts(&[("item", "ab".to_owned()), ("findings", String::new()), ("size", "1 B".to_owned())]);
        assert_eq!(shown.text, "item  ab\nsize  1 B\n");
    }

    #[test]
    fn a_column_without_values_is_left_out() {
        let mut shown = page(Lang::En);
        let row = |cells: [&str; 3]| cells.map(str::to_owned).to_vec();
        shown.table(&["node", "state", "term"], &[row(["n1", "", "1"]), row(["n2", "", ""])]);
        assert_eq!(shown.text, "node  term\nn1    1\nn2\n");
    }

    #[test]
    fn a_table_without_rows_says_so() {
        let mut shown = page(Lang::En);
        shown.table(&["item"], &[]);
        assert_eq!(shown.text, "(none)\n");
    }

    #[test]
    fn what_people_typed_neither_steers_the_terminal_nor_passes_for_another_line() {
        let typed = "a\u{1b}[2K\r\u{9b}\u{202e}\nstate  approved".to_owned();
        let mut shown = page(Lang::En);
        shown.facts(&[("title", typed.clone())]);
        shown.table(&["title"], &[vec![typed]]);
        let escaped = r"a\u{1b}[2K\r\u{9b}\u{202e}";
        assert_eq!(
            shown.text,
            format!("title  {escaped}\n       state  approved\ntitle\n{escaped}\\nstate  approved\n")
        );
    }
}
