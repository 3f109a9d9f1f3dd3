//! Rows under heads, and facts beside their names.

use maud::{Html, Output, ToHtml, html};
use strongroom_i18n::cell::{Cell, Columns, Fields};
use strongroom_i18n::pages;

use super::detail::is_only_detail_markup;
use crate::markup;
use crate::page_request::PageRequest;
use crate::{parts, time};

/// The cells of a row, of anything that can be shown: `cells![name, 3, parts::record(v, seq)]`.
macro_rules! cells {
    ($($cell:expr),* $(,)?) => { vec![$(maud::html! { ($cell) }),*] };
}
pub(crate) use cells;

/// A table. It belongs in a box.
#[derive(Default)]
pub(crate) struct Table {
    heads: Vec<String>,
    numbers: Vec<usize>,
    rows: Vec<Vec<Html>>,
    pages: Html,
    /// The sentence of an empty page while the list goes on.
    unfinished: Option<&'static str>,
}

impl Table {
    /// The head over a column of buttons may be empty.
    pub(crate) fn new(heads: &[&str]) -> Self {
        Self { heads: heads.iter().map(|head| (*head).to_owned()).collect(), ..Self::default() }
    }

    /// Typed columns, whose heads are entries of this screen.
    pub(crate) fn from_columns_and_rows<Row>(
        v: &PageRequest,
        screen: &str,
        columns: &Columns<'_, Row>,
        rows: &[Row],
    ) -> Self {
        let heads: Vec<_> = columns.heads.iter().map(|name| pages::column_head(v.lang, screen, name)).collect();
        Self::new(&heads).with_rows(
            rows.iter().map(|row| columns.fields_of_row(row).0.iter().map(|(_, cell)| render_cell(v, cell)).collect()),
        )
    }

    /// The columns with these indexes are set to the right.
    pub(crate) fn right_align_columns(self, columns: &[usize]) -> Self {
        Self { numbers: columns.to_vec(), ..self }
    }

    pub(crate) fn with_rows(mut self, rows: impl IntoIterator<Item = Vec<Html>>) -> Self {
        self.rows.extend(rows);
        self
    }

    /// Links to the next page and the first one, by the token that [`PageRequest::fetch_list_page`] gave.
    pub(crate) fn with_page_links(self, v: &PageRequest, token: &[u8]) -> Self {
        let pages = html! {
            @if v.has_param("page") || !token.is_empty() {
                .buttons.end {
                    @if v.has_param("page") { a.btn href=(v.address_with_param("page", "")) { (v.translate("ui-first-page")) } }
                    @if !token.is_empty() {
                        a.btn rel="next" href=(v.address_with_param("page", &hex::encode(token))) { (v.translate("ui-next-page")) }
                    }
                }
            }
        };
        let unfinished = v.translate("ui-list-unfinished");
        Self { pages, unfinished: (!token.is_empty()).then_some(unfinished), ..self }
    }

    /// The same links, for a list that is no table.
    pub(crate) fn page_links(v: &PageRequest, token: &[u8]) -> Html {
        Self::default().with_page_links(v, token).pages
    }

    /// The table; without rows the sentence `empty`, which says why and what comes next.
    pub(crate) fn into_html(self, empty: &str) -> Html {
        let has_only_details = |column: &usize| {
            let mut filled = self.rows.iter().filter_map(|row| row.get(*column)).filter(|cell| !markup::is_blank(cell));
            filled.next().is_some_and(is_only_detail_markup) && filled.all(is_only_detail_markup)
        };
        let details: Vec<_> = (0..self.heads.len()).filter(has_only_details).collect();
        // A picture has no baseline to share with the other cells.
        let has_cards = self.rows.iter().flatten().any(|cell| markup::text_of(cell).contains(r#"<div class="film">"#));
        let class = |column| {
            if details.contains(&column) { Some("detail") } else { self.numbers.contains(&column).then_some("number") }
        };
        html! {
            @if self.rows.is_empty() { p.empty { (self.unfinished.unwrap_or(empty)) } } @else {
                // On a narrow screen it scrolls sideways, also by keyboard.
                .scroll tabindex="0" { table.carded[has_cards] {
                    thead { tr { @for (column, head) in self.heads.iter().enumerate() {
                        @if head.is_empty() { td class=[class(column)] {} } @else { th scope="col" class=[class(column)] { (head) } }
                    } } }
                    tbody { @for row in &self.rows {
                        tr { @for (column, cell) in row.iter().enumerate() { td class=[class(column)] { (cell) } } }
                    } }
                } }
            }
            (self.pages)
        }
    }
}

/// Names with their values. A fact whose value is empty is left out.
#[derive(Default)]
pub(crate) struct Facts(Vec<(String, Html)>);

impl Facts {
    pub(crate) fn new() -> Self {
        Self::default()
    }

    pub(crate) fn with_fact(mut self, name: &str, value: impl ToHtml) -> Self {
        self.0.push((name.to_owned(), value.to_html()));
        self
    }

    /// Typed fields, whose names are entries of this screen.
    pub(crate) fn from_fields(v: &PageRequest, screen: &str, fields: &Fields) -> Self {
        Self(
            fields
                .0
                .iter()
                .map(|(name, cell)| (pages::column_head(v.lang, screen, name).to_owned(), render_cell(v, cell)))
                .collect(),
        )
    }
}

impl ToHtml for Facts {
    fn append_html_to(&self, output: &mut Output) {
        let told = self.0.iter().filter(|(_, value)| !["", "<bdi></bdi>"].contains(&markup::text_of(value).as_str()));
        output.push(html! { dl.facts { @for (name, value) in told {
            @let class = is_only_detail_markup(value).then_some("detail");
            dt class=[class] { (name) } dd class=[class] { (value) }
        } } });
    }
}

fn render_cell(v: &PageRequest, cell: &Cell) -> Html {
    match cell {
        Cell::Time(at) => time::short_time_html(v, at.0),
        Cell::Record(seq) => parts::ledger_record_link(v, *seq),
        Cell::Size(bytes) => parts::format_size(*bytes).to_html(),
        Cell::Code(set, code) => v.translate_code(set, code).to_html(),
        other => Cell::render(other, v.lang).to_html(),
    }
}
