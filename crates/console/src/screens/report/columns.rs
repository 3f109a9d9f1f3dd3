//! The columns of a monthly report, and the sums that fill them.

use std::collections::BTreeMap;

use strongroom_i18n::{figures, pages};
use strongroom_profile::figures::Figure as F;
use strongroom_proto::report::Counted;

use self::Column::{Count, Coverage, Punctuality};
use super::Month;
use crate::page_request::PageRequest;
use crate::parts::sheet::Cell;
use crate::url::with_query;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Column {
    Count(F),
    Coverage,
    Punctuality,
}

/// The tables of a page. Each is narrow enough for upright A4.
pub(super) const GROUPS: [(&str, &[Column]); 5] = [
    (
        "report-group-recording",
        &[
            Count(F::Activities),
            Count(F::Recorded),
            Count(F::NotRecorded),
            Count(F::NotEnded),
            Count(F::Exempt),
            Count(F::DeviceSealed),
            Coverage,
        ],
    ),
    (
        "report-group-upload",
        &[
            Count(F::OnTime),
            Count(F::Late),
            Count(F::DockedInTime),
            Count(F::NotBroughtIn),
            Count(F::Undated),
            Punctuality,
        ],
    ),
    (
        "report-group-labels",
        &[
            Count(F::LabelledLate),
            Count(F::Unlabelled),
            Count(F::Unassigned),
            Count(F::Interruptions),
            Count(F::Gaps),
            Count(F::CoverageUnknown),
            Count(F::Backfilled),
        ],
    ),
    ("report-group-checks", &[Count(F::Draws), Count(F::Met), Count(F::NotMet), Count(F::Faults), Count(F::Losses)]),
    (
        "report-group-use",
        &[
            Count(F::Requests),
            Count(F::Rejected),
            Count(F::Views),
            Count(F::HandedOut),
            Count(F::Refusals),
            Count(F::Unapproved),
        ],
    ),
];

/// Files begin with these, because people's spreadsheets find them by position.
const FIRST_IN_FILES: [Column; 21] = [
    Count(F::Activities),
    Count(F::Recorded),
    Count(F::Exempt),
    Count(F::DeviceSealed),
    Count(F::NotRecorded),
    Count(F::NotEnded),
    Coverage,
    Count(F::OnTime),
    Count(F::Late),
    Punctuality,
    Count(F::NotBroughtIn),
    Count(F::Unassigned),
    Count(F::Undated),
    Count(F::Interruptions),
    Count(F::Gaps),
    Count(F::LabelledLate),
    Count(F::Unlabelled),
    Count(F::Met),
    Count(F::NotMet),
    Count(F::Faults),
    Count(F::Losses),
];

/// Those that came after 0.3.0, in the order in which they came. Each ends the file together with its month before.
pub(super) const LAST_IN_FILES: [Column; 1] = [Count(F::CoverageUnknown)];

/// A line of a report. None stands for all units, or all people; an empty name for what counts for none.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Whose {
    pub(super) unit: Option<String>,
    pub(super) person: Option<String>,
}

/// One month's counts: of each person, of each unit, and of all.
pub(super) struct Tally {
    pub(super) month: Month,
    pub(super) counts: BTreeMap<Whose, BTreeMap<F, u64>>,
    /// The figures that only a later release has, by the names that its node has sent.
    pub(super) later: BTreeMap<String, BTreeMap<Whose, u64>>,
}

impl Column {
    pub(super) fn all() -> impl Iterator<Item = Self> + Clone {
        GROUPS.into_iter().flat_map(|(_, columns)| columns).copied()
    }

    /// The columns of 0.3.0, which a file has for its month and then for the month before.
    pub(super) fn in_file_order() -> impl Iterator<Item = Self> + Clone {
        let is_between = |column: &Self| !FIRST_IN_FILES.contains(column) && !LAST_IN_FILES.contains(column);
        FIRST_IN_FILES.into_iter().chain(Self::all().filter(is_between))
    }

    pub(super) fn heading(self, v: &PageRequest) -> &'static str {
        v.translate(match self {
            Coverage => "report-coverage",
            Punctuality => "report-share-on-time",
            Count(F::Activities) => "ui-activities",
            Count(F::Recorded) => "report-recorded",
            Count(F::Exempt) => "report-exempt",
            Count(F::DeviceSealed) => "report-device-sealed",
            Count(F::NotRecorded) => "report-not-recorded",
            Count(F::NotEnded) => "report-not-ended",
            Count(F::OnTime) => "report-on-time",
            Count(F::Late) => "report-late",
            Count(F::NotBroughtIn) => "report-overdue",
            Count(F::Unassigned) => "report-without-activity",
            Count(F::Undated) => "report-time-unknown",
            Count(F::Interruptions) => "report-gaps-explained",
            Count(F::Gaps) => "report-gaps-open",
            Count(F::CoverageUnknown) => "report-coverage-unknown",
            Count(F::LabelledLate) => "report-labels-late",
            Count(F::Unlabelled) => "report-labels-overdue",
            Count(F::Met) => "report-spot-checks-met",
            Count(F::NotMet) => "report-spot-checks-not-met",
            Count(F::Faults) => "report-device-faults",
            Count(F::Losses) => "report-devices-lost",
            Count(F::DockedInTime) => "report-docked-in-time",
            Count(F::Backfilled) => "report-backfilled",
            Count(F::Unapproved) => "report-unapproved",
            Count(F::Requests) => "report-requests",
            Count(F::Rejected) => "report-rejected",
            Count(F::Views) => "report-views",
            Count(F::HandedOut) => "report-handed-out",
            Count(F::Refusals) => "report-refusals",
            Count(F::Draws) => "report-draws",
        })
    }

    pub(super) fn explanation_text(self, v: &PageRequest) -> String {
        match self {
            Count(figure) => pages::render_for_browser(v.lang, &figures::describe_figure(figure)),
            Coverage => v.translate("report-coverage-means").to_owned(),
            Punctuality => v.translate("report-share-on-time-means").to_owned(),
        }
    }

    /// Whether it counts something that should not happen.
    pub(super) const fn is_shortcoming(self) -> bool {
        matches!(
            self,
            Count(
                F::NotRecorded
                    | F::Late
                    | F::NotBroughtIn
                    | F::LabelledLate
                    | F::Unlabelled
                    | F::Gaps
                    | F::NotMet
                    | F::Losses
                    | F::Backfilled
                    | F::Unapproved
            )
        )
    }
}

impl Whose {
    pub(super) const ALL: Self = Self { unit: None, person: None };

    pub(super) fn for_unit(unit: &str) -> Self {
        Self { unit: Some(unit.to_owned()), person: None }
    }

    /// Its person's name, or else its unit's.
    pub(super) fn display_name(&self, v: &PageRequest) -> String {
        match (self.unit.as_deref(), self.person.as_deref()) {
            (_, Some("")) => v.translate("report-holder-unknown").to_owned(),
            (_, Some(person)) => person.to_owned(),
            (Some(""), None) => v.translate("report-of-no-unit").to_owned(),
            (Some(unit), None) => v.unit_name(unit),
            (None, None) => v.translate("report-total").to_owned(),
        }
    }

    /// The address of the list behind one of its figures.
    pub(super) fn figure_drill_down_address(&self, v: &PageRequest, month: &Month, figure: &str) -> String {
        let lacks = |name: &Option<String>| if name.as_deref() == Some("") { "yes" } else { "" };
        let query = [
            ("figure", figure),
            ("month", &month.name),
            ("unit", self.unit.as_deref().unwrap_or_else(|| v.param("unit"))),
            ("person", self.person.as_deref().unwrap_or_default()),
            ("no_unit", lacks(&self.unit)),
            ("no_person", lacks(&self.person)),
        ];
        with_query("/reports/counted", &query)
    }
}

impl Tally {
    pub(super) fn for_month(month: Month, counted: &[Counted]) -> Self {
        let mut tally = Self { month, counts: BTreeMap::new(), later: BTreeMap::new() };
        for one in counted {
            let unit = Whose::for_unit(&one.unit_id);
            for whose in [Whose::ALL, Whose { person: Some(one.person.clone()), ..unit.clone() }, unit] {
                let count = match F::from_name(&one.figure) {
                    Some(figure) => tally.counts.entry(whose).or_default().entry(figure).or_default(),
                    None => tally.later.entry(one.figure.clone()).or_default().entry(whose).or_default(),
                };
                *count += figures::count_of_entry(one);
            }
        }
        tally
    }

    pub(super) fn count_for_unknown_figure_name(&self, whose: &Whose, figure: &str) -> u64 {
        self.later.get(figure).and_then(|counts| counts.get(whose)).copied().unwrap_or(0)
    }

    pub(super) fn sum(&self, whose: &Whose, figures: &[F]) -> u64 {
        figures.iter().filter_map(|figure| self.counts.get(whose)?.get(figure)).sum()
    }

    pub(super) fn has_nonzero_count(&self, whose: &Whose, columns: &[Column]) -> bool {
        columns.iter().any(|column| matches!(column, Count(figure) if self.sum(whose, &[*figure]) > 0))
    }

    pub(super) fn cell(&self, whose: &Whose, column: Column) -> Cell {
        let sum = |figures: &[F]| self.sum(whose, figures);
        match column {
            Count(figure) => Cell::Number(sum(&[figure]), None),
            Coverage => Cell::Share(sum(&[F::Recorded]), sum(&[F::Recorded, F::NotRecorded, F::NotEnded])),
            Punctuality => Cell::Share(sum(&[F::OnTime]), sum(&[F::OnTime, F::Late])),
        }
    }

    /// The list that explains a cell, unless it is empty. A share leads to what lowers it.
    pub(super) fn cell_drill_down_address(&self, v: &PageRequest, whose: &Whose, column: Column) -> Option<String> {
        let figures = match column {
            Count(figure) => vec![figure],
            Coverage => vec![F::NotRecorded, F::NotEnded, F::Recorded],
            Punctuality => vec![F::Late, F::OnTime],
        };
        let figure = figures.into_iter().find(|figure| self.sum(whose, &[*figure]) > 0)?;
        Some(whose.figure_drill_down_address(v, &self.month, figure.name()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_figure_of_a_later_release_is_counted_under_its_name() {
        let calendar = strongroom_profile::figures::Month::parse("2026-12").expect("a month");
        let muted =
            Counted { figure: "muted".to_owned(), unit_id: "U1".to_owned(), count: Some(3), ..Counted::default() };
        let tally = Tally::for_month(Month::from_calendar_month(calendar), &[muted]);
        assert_eq!(
            [Whose::ALL, Whose::for_unit("U1"), Whose::for_unit("U2")]
                .map(|it| tally.count_for_unknown_figure_name(&it, "muted")),
            [3, 3, 0]
        );
    }

    #[test]
    fn no_column_is_added_before_those_of_the_month_before() {
        assert_eq!(
            Column::in_file_order().count(),
            30,
            "put a new figure at the end of the file, with its month before"
        );
    }

    #[test]
    fn every_figure_is_on_the_page_and_in_the_file_once() {
        for column in F::ALL.map(Count) {
            let times = |all: Vec<Column>| all.into_iter().filter(|one| *one == column).count();
            let in_file = Column::in_file_order().chain(LAST_IN_FILES).collect();
            assert_eq!([times(Column::all().collect()), times(in_file)], [1, 1], "{column:?}");
        }
    }
}
