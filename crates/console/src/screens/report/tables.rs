//! A month's figures beside those of the month before: as tables for screen and paper, or as one sheet for a file.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use strongroom_i18n::{figures, pages};

use super::columns::{Column, GROUPS, LAST_IN_FILES, Tally, Whose};
use super::units;
use crate::page_request::PageRequest;
use crate::parts::sheet::{Cell, Sheet};
use crate::parts::{self, filter};
use crate::words::t;

#[derive(Clone, Copy)]
pub(super) struct Compared<'a> {
    pub(super) now: &'a Tally,
    pub(super) before: &'a Tally,
}

pub(super) fn choice_of_lines(v: &PageRequest) -> Markup {
    filter::choice(v, "by", v.t("report-line-for-each"), &[("", v.t("ui-unit")), ("person", v.t("ui-person"))])
}

/// A figure that leads to its list.
pub(super) fn figure(v: &PageRequest, tally: &Tally, whose: &Whose, column: Column) -> Markup {
    let text = Some(tally.cell(whose, column).text()).filter(|text| !text.is_empty()).unwrap_or_else(|| "—".to_owned());
    html! { @match tally.list(v, whose, column) {
        Some(list) => { a.late[column.is_shortcoming()] href=(list) { (text) } }
        None => { span.dim { (text) } }
    } }
}

pub(super) fn meanings(v: &PageRequest, columns: &[Column]) -> Markup {
    html! { dl.meanings { @for column in columns { div { dt { (column.head(v)) } dd { (column.meaning(v)) } } } } }
}

impl Compared<'_> {
    /// Every table, with what its figures count.
    pub(super) fn show(self, v: &PageRequest) -> Markup {
        html! {
            @for (title, columns) in GROUPS { (self.table(v, v.t(title), columns)) }
            (self.table_of_later(v))
            section.box.rules {
                h2 { (v.t("report-how-it-counts")) }
                @for rule in figures::rules() { p.small { (pages::render(v.lang, &rule)) } }
            }
        }
    }

    pub(super) fn table(self, v: &PageRequest, title: &str, columns: &[Column]) -> Markup {
        let is_by_person = v.has("by");
        html! { section.box.report {
            h2 { (title) small { (t!(v, "report-month-before-in-brackets", month = self.before.month.name)) } }
            .scroll tabindex="0" { table {
                thead { tr {
                    th scope="col" { (if is_by_person { v.t("ui-person") } else { v.t("ui-unit") }) }
                    @for column in columns { th.number scope="col" { (column.head(v)) } }
                } }
                tbody { @for whose in self.lines(v, columns) {
                    tr.sum[whose.unit.is_none() || (is_by_person && whose.person.is_none())] {
                        th.person[whose.person.is_some()] scope="row" { (parts::typed(&whose.name(v))) }
                        @for column in columns { td.number {
                            (figure(v, self.now, &whose, *column)) " "
                            small.before { "(" (figure(v, self.before, &whose, *column)) ")" }
                        } }
                    }
                } }
            } }
            (meanings(v, columns))
        } }
    }

    /// The figures that only a later release has.
    fn later(&self) -> BTreeSet<&str> {
        self.now.later.keys().chain(self.before.later.keys()).map(String::as_str).collect()
    }

    fn table_of_later(self, v: &PageRequest) -> Markup {
        let figures = self.later();
        html! { @if !figures.is_empty() { section.box.report {
            h2 { (v.t("report-group-later")) small { (t!(v, "report-month-before-in-brackets", month = self.before.month.name)) } }
            .scroll tabindex="0" { table {
                thead { tr {
                    th scope="col" { (if v.has("by") { v.t("ui-person") } else { v.t("ui-unit") }) }
                    @for figure in &figures { th.number scope="col" { (figure) } }
                } }
                tbody { @for whose in self.lines(v, &[]) { tr {
                    th.person[whose.person.is_some()] scope="row" { (parts::typed(&whose.name(v))) }
                    @for figure in &figures { td.number {
                        (self.now.sum_of_later(&whose, figure)) " "
                        small.before { "(" (self.before.sum_of_later(&whose, figure)) ")" }
                    } }
                } } }
            } }
        } } }
    }

    pub(super) fn sheet(self, v: &PageRequest, title: &str) -> Sheet {
        let columns: Vec<_> = Column::in_files().collect();
        let earlier: Vec<_> = columns.iter().map(|it| t!(v, "report-of-month-before", figure = it.head(v))).collect();
        let mut heads = vec![if v.has("by") { v.t("ui-person") } else { v.t("ui-unit") }];
        heads.extend(columns.iter().map(|column| column.head(v)));
        heads.extend(earlier.iter().map(String::as_str));
        let last_before = LAST_IN_FILES.map(|it| t!(v, "report-of-month-before", figure = it.head(v)));
        heads.extend(LAST_IN_FILES.iter().zip(&last_before).flat_map(|(now, before)| [now.head(v), before.as_str()]));
        let later = self.later();
        let later_before: Vec<_> =
            later.iter().map(|figure| t!(v, "report-of-month-before", figure = figure)).collect();
        heads.extend(later.iter().zip(&later_before).flat_map(|(now, before)| [*now, before.as_str()]));
        let mut lines = self.lines(v, &Vec::from_iter(Column::all()));
        // A file has no subtotals, which a formula would add again.
        lines.retain(|whose| whose.unit.is_some() && whose.person.is_some() == v.has("by"));
        lines.extend((lines.len() > 1).then_some(Whose::ALL));
        let mut sheet = Sheet::new(title, &heads);
        for whose in lines {
            let unit = Whose { person: None, ..whose.clone() }.name(v);
            let row =
                sheet.texts([format!("{unit} {}", whose.person.as_deref().unwrap_or_default()).trim().to_owned()]);
            for tally in [self.now, self.before] {
                row.extend(columns.iter().map(|column| tally.cell(&whose, *column)));
            }
            for column in LAST_IN_FILES {
                row.extend([self.now, self.before].map(|tally| tally.cell(&whose, column)));
            }
            for figure in &later {
                row.extend([self.now, self.before].map(|tally| Cell::Number(tally.sum_of_later(&whose, figure), None)));
            }
        }
        sheet
    }

    /// Each unit with its people if they are asked for, and the total of several units.
    fn lines(self, v: &PageRequest, columns: &[Column]) -> Vec<Whose> {
        // That a unit did nothing is worth a line, unless it had ended before.
        let had_ended = |id: &str| {
            let unit = v.known.units.iter().find(|unit| unit.unit_id == id);
            unit.and_then(|unit| unit.ended_unix_ms).is_some_and(|end| end < self.now.month.from)
        };
        let mut lines: BTreeSet<_> = units(v).iter().filter(|id| !had_ended(id)).map(|id| Whose::of_unit(id)).collect();
        for tally in [self.now, self.before] {
            let known = tally.counts.keys().filter(|whose| tally.has_any(whose, columns));
            let counted = known.chain(tally.later.values().flat_map(BTreeMap::keys));
            lines.extend(counted.filter(|it| it.unit.is_some() && (it.person.is_none() || v.has("by"))).cloned());
        }
        let has_total = lines.iter().filter(|whose| whose.person.is_none()).count() > 1;
        let mut lines = Vec::from_iter(lines);
        lines.sort_by_key(|it| (it.unit.as_deref() == Some(""), it.unit.clone(), it.person.as_deref() == Some("")));
        lines.into_iter().chain(has_total.then_some(Whose::ALL)).collect()
    }
}
