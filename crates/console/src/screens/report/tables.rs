//! A month's figures beside those of the month before: as tables for screen and paper, or as one sheet for a file.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Html, html};
use strongroom_i18n::{figures, pages};

use super::columns::{Column, GROUPS, LAST_IN_FILES, Tally, Whose};
use super::requested_units;
use crate::page_request::PageRequest;
use crate::parts::sheet::{Cell, Sheet};
use crate::parts::{self, filter};
use crate::words::t;

#[derive(Clone, Copy)]
pub(super) struct Compared<'a> {
    pub(super) now: &'a Tally,
    pub(super) before: &'a Tally,
}

pub(super) fn group_by_select_html(v: &PageRequest) -> Html {
    filter::labelled_select(
        v,
        "by",
        v.translate("report-line-for-each"),
        &[("", v.translate("ui-unit")), ("person", v.translate("ui-person"))],
    )
}

/// A figure that leads to its list.
pub(super) fn figure_link_html(v: &PageRequest, tally: &Tally, whose: &Whose, column: Column) -> Html {
    let text =
        Some(tally.cell(whose, column).to_text()).filter(|text| !text.is_empty()).unwrap_or_else(|| "—".to_owned());
    html! { @match tally.cell_drill_down_address(v, whose, column) {
        Some(list) => { a.late[column.is_shortcoming()] href=(list) { (text) } }
        None => { span.dim { (text) } }
    } }
}

pub(super) fn column_meanings_html(v: &PageRequest, columns: &[Column]) -> Html {
    html! { dl.meanings { @for column in columns { div { dt { (column.heading(v)) } dd { (column.explanation_text(v)) } } } } }
}

impl Compared<'_> {
    /// Every table, with what its figures count.
    pub(super) fn all_tables_html(self, v: &PageRequest) -> Html {
        html! {
            @for (title, columns) in GROUPS { (self.table_html(v, v.translate(title), columns)) }
            (self.unknown_figures_html(v))
            section.box.rules {
                h2 { (v.translate("report-how-it-counts")) }
                @for rule in figures::counting_rules() { p.small { (pages::render_for_browser(v.lang, &rule)) } }
            }
        }
    }

    pub(super) fn table_html(self, v: &PageRequest, title: &str, columns: &[Column]) -> Html {
        let is_by_person = v.has_param("by");
        html! { section.box.report {
            h2 { (title) small { (t!(v, "report-month-before-in-brackets", month = self.before.month.name)) } }
            .scroll tabindex="0" { table {
                thead { tr {
                    th scope="col" { (if is_by_person { v.translate("ui-person") } else { v.translate("ui-unit") }) }
                    @for column in columns { th.number scope="col" { (column.heading(v)) } }
                } }
                tbody { @for whose in self.row_subjects(v, columns) {
                    tr.sum[whose.unit.is_none() || (is_by_person && whose.person.is_none())] {
                        th.person[whose.person.is_some()] scope="row" { (parts::user_text_html(&whose.display_name(v))) }
                        @for column in columns { td.number {
                            (figure_link_html(v, self.now, &whose, *column)) " "
                            small.before { "(" (figure_link_html(v, self.before, &whose, *column)) ")" }
                        } }
                    }
                } }
            } }
            (column_meanings_html(v, columns))
        } }
    }

    /// The figures that only a later release has.
    fn unknown_figure_names(&self) -> BTreeSet<&str> {
        self.now.later.keys().chain(self.before.later.keys()).map(String::as_str).collect()
    }

    fn unknown_figures_html(self, v: &PageRequest) -> Html {
        let figures = self.unknown_figure_names();
        html! { @if !figures.is_empty() { section.box.report {
            h2 { (v.translate("report-group-later")) small { (t!(v, "report-month-before-in-brackets", month = self.before.month.name)) } }
            .scroll tabindex="0" { table {
                thead { tr {
                    th scope="col" { (if v.has_param("by") { v.translate("ui-person") } else { v.translate("ui-unit") }) }
                    @for figure in &figures { th.number scope="col" { (figure) } }
                } }
                tbody { @for whose in self.row_subjects(v, &[]) { tr {
                    th.person[whose.person.is_some()] scope="row" { (parts::user_text_html(&whose.display_name(v))) }
                    @for figure in &figures { td.number {
                        (self.now.count_for_unknown_figure_name(&whose, figure)) " "
                        small.before { "(" (self.before.count_for_unknown_figure_name(&whose, figure)) ")" }
                    } }
                } } }
            } }
        } } }
    }

    pub(super) fn to_sheet(self, v: &PageRequest, title: &str) -> Sheet {
        let columns: Vec<_> = Column::in_file_order().collect();
        let earlier: Vec<_> =
            columns.iter().map(|it| t!(v, "report-of-month-before", figure = it.heading(v))).collect();
        let mut heads = vec![if v.has_param("by") { v.translate("ui-person") } else { v.translate("ui-unit") }];
        heads.extend(columns.iter().map(|column| column.heading(v)));
        heads.extend(earlier.iter().map(String::as_str));
        let last_before = LAST_IN_FILES.map(|it| t!(v, "report-of-month-before", figure = it.heading(v)));
        heads
            .extend(LAST_IN_FILES.iter().zip(&last_before).flat_map(|(now, before)| [now.heading(v), before.as_str()]));
        let later = self.unknown_figure_names();
        let later_before: Vec<_> =
            later.iter().map(|figure| t!(v, "report-of-month-before", figure = figure)).collect();
        heads.extend(later.iter().zip(&later_before).flat_map(|(now, before)| [*now, before.as_str()]));
        let mut lines = self.row_subjects(v, &Vec::from_iter(Column::all()));
        // A file has no subtotals, which a formula would add again.
        lines.retain(|whose| whose.unit.is_some() && whose.person.is_some() == v.has_param("by"));
        lines.extend((lines.len() > 1).then_some(Whose::ALL));
        let mut sheet = Sheet::new(title, &heads);
        for whose in lines {
            let unit = Whose { person: None, ..whose.clone() }.display_name(v);
            let row = sheet
                .add_text_row([format!("{unit} {}", whose.person.as_deref().unwrap_or_default()).trim().to_owned()]);
            for tally in [self.now, self.before] {
                row.extend(columns.iter().map(|column| tally.cell(&whose, *column)));
            }
            for column in LAST_IN_FILES {
                row.extend([self.now, self.before].map(|tally| tally.cell(&whose, column)));
            }
            for figure in &later {
                row.extend(
                    [self.now, self.before]
                        .map(|tally| Cell::Number(tally.count_for_unknown_figure_name(&whose, figure), None)),
                );
            }
        }
        sheet
    }

    /// Each unit with its people if they are asked for, and the total of several units.
    fn row_subjects(self, v: &PageRequest, columns: &[Column]) -> Vec<Whose> {
        // That a unit did nothing is worth a line, unless it had ended before.
        let had_ended = |id: &str| {
            let unit = v.known.units.iter().find(|unit| unit.unit_id == id);
            unit.and_then(|unit| unit.ended_unix_ms).is_some_and(|end| end < self.now.month.from)
        };
        let mut lines: BTreeSet<_> =
            requested_units(v).iter().filter(|id| !had_ended(id)).map(|id| Whose::for_unit(id)).collect();
        for tally in [self.now, self.before] {
            let known = tally.counts.keys().filter(|whose| tally.has_nonzero_count(whose, columns));
            let counted = known.chain(tally.later.values().flat_map(BTreeMap::keys));
            lines.extend(counted.filter(|it| it.unit.is_some() && (it.person.is_none() || v.has_param("by"))).cloned());
        }
        let has_total = lines.iter().filter(|whose| whose.person.is_none()).count() > 1;
        let mut lines = Vec::from_iter(lines);
        lines.sort_by_key(|it| (it.unit.as_deref() == Some(""), it.unit.clone(), it.person.as_deref() == Some("")));
        lines.into_iter().chain(has_total.then_some(Whose::ALL)).collect()
    }
}
