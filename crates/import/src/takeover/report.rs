//! What became of every row of the index, and every file without a row.

use std::io::{self, Write};

use strongroom_files::file_name;
use strongroom_i18n::{Lang, cell, cell::Cell, csv};
use strongroom_types::{Message, case_number, media_facts::Source, msg, takeover};

use super::{Claims, Plan, Row, State, Taken, tree::Kind};

/// Rows are written so many at a time.
const WRITTEN_MAX: usize = 1000;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Rows that the next run takes.
    pub new: u64,
    pub new_bytes: u64,
    pub new_cases: u64,
    pub taken: u64,
    /// Taken, although the old digest differs.
    pub different: u64,
    pub missing: u64,
    pub bad: u64,
    pub not_in_index: u64,
    /// Of those that were taken, how many no longer have a row.
    pub without_row: u64,
    /// New or taken rows whose file has no bytes.
    pub empty: u64,
    /// New rows that have no time but that of the file system.
    pub timed_by_disk: u64,
}

/// What became of a [`Line`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Outcome {
    New,
    Taken,
    /// Taken, although the old digest differs.
    Different,
    Missing,
    Bad,
    NotInIndex,
    #[default]
    Unseen,
}

impl Outcome {
    /// Its name in reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Taken => "taken",
            Self::Different => "different",
            Self::Missing => "missing",
            Self::Bad => "bad",
            Self::NotInIndex => "not-in-index",
            Self::Unseen => "unseen",
        }
    }
}

/// A row of the index, or a file without one.
#[derive(Default)]
pub struct Line {
    pub row: String,
    pub path: String,
    pub old_number: String,
    pub outcome: Outcome,
    pub item: String,
    pub problem: Option<Message>,
    /// Empty unless the row is new.
    pub entry: Entry,
}

/// What a row will be entered as.
#[derive(Default)]
pub struct Entry {
    /// As the disk has it.
    pub file: String,
    pub start: Option<i64>,
    pub end: Option<i64>,
    pub unit: String,
    pub device: String,
    pub officer: String,
    pub case: String,
    pub opens_case: Option<bool>,
    pub title: String,
    pub digest: String,
    /// Those of further columns.
    pub labels: String,
}

#[derive(Clone, Copy)]
pub enum Paper {
    Report,
    /// With the columns of an [`Entry`] after those of the report.
    List,
}

impl Plan {
    #[must_use]
    pub fn counts(&self) -> Counts {
        let not_in_index =
            self.tree.files.iter().filter(|file| !file.is_in_index && file.kind != Kind::EmptyFolder).count() as u64;
        let without_row = self.earlier.len() as u64;
        let different = self.earlier.iter().filter(|it| it.is_different).count() as u64;
        let mut counts =
            Counts { not_in_index, without_row, different, taken: without_row - different, ..Counts::default() };
        for row in &self.rows {
            counts.empty += u64::from(self.has_empty_file(row));
            match row.state {
                State::New => {
                    counts.new += 1;
                    counts.new_bytes += self.tree.file_size_bytes(row.file);
                    counts.new_cases += u64::from(row.opens_case);
                    counts.timed_by_disk += u64::from(row.start_source == Source::FileSystem);
                }
                State::Taken(Taken { is_different: false, .. }) => counts.taken += 1,
                State::Taken(Taken { is_different: true, .. }) => counts.different += 1,
                State::Missing => counts.missing += 1,
                State::Bad(_) => counts.bad += 1,
            }
        }
        counts
    }

    /// The lines whose outcome is wanted, in the order of the index; the files without a row come last.
    pub fn report_lines_with_outcome(&self, is_wanted: impl Fn(Outcome) -> bool + Copy) -> impl Iterator<Item = Line> {
        let rows = self.rows.iter().filter_map(move |row| {
            let (outcome, item, problem) = match &row.state {
                State::New => (Outcome::New, None, None),
                State::Taken(taken) => {
                    (if taken.is_different { Outcome::Different } else { Outcome::Taken }, Some(taken.item), None)
                }
                State::Missing => (Outcome::Missing, None, None),
                State::Bad(problem) => (Outcome::Bad, None, Some(&**problem)),
            };
            let claims = is_wanted(outcome).then(|| row.claims())?;
            let old_number = claims.label_value(takeover::NUMBER).to_owned();
            let item = item.map(|id| id.to_string()).unwrap_or_default();
            let problem = problem.cloned().or_else(|| row.describe_file_change()).or_else(|| self.row_warning(row));
            let entry =
                if outcome == Outcome::New { self.row_values_for_report(row, &claims) } else { Entry::default() };
            Some(Line { row: row.place.to_string(), path: claims.path, old_number, outcome, item, problem, entry })
        });
        let earlier = self.earlier.iter().filter_map(move |it| {
            let outcome = if it.is_different { Outcome::Different } else { Outcome::Taken };
            let problem = Some(msg!("takeover-row-gone"));
            is_wanted(outcome).then(|| Line { outcome, item: it.item.to_string(), problem, ..Line::default() })
        });
        let unlisted = (self.unlisted > 0 && is_wanted(Outcome::Unseen)).then(|| {
            let problem = Some(msg!("takeover-items-unlisted", count = self.unlisted));
            Line { outcome: Outcome::Unseen, problem, ..Line::default() }
        });
        let forgotten = (self.has_forgotten && is_wanted(Outcome::Unseen)).then(|| Line {
            outcome: Outcome::Unseen,
            problem: Some(msg!("takeover-files-forgotten")),
            ..Line::default()
        });
        let files = self.tree.files.iter().filter(|file| !file.is_in_index).filter_map(move |file| {
            let outcome = if file.kind == Kind::EmptyFolder { Outcome::Unseen } else { Outcome::NotInIndex };
            let path = is_wanted(outcome).then(|| file_name::display_path(&file.path))?;
            Some(Line { path, outcome, problem: file.kind.problem(), ..Line::default() })
        });
        rows.chain(earlier).chain(unlisted).chain(files).chain(forgotten)
    }

    /// What needs a look in a row that is taken all the same.
    fn row_warning(&self, row: &Row) -> Option<Message> {
        let opened = row.opens_case.then(|| row.claims().label_value(takeover::CASE).to_owned());
        if let Some(cases) = opened.filter(|case| case_number::may_be_spreadsheet_mangled(case)) {
            return Some(msg!("import-case-may-be-converted", cases));
        }
        if self.has_empty_file(row) {
            return Some(msg!("takeover-file-empty"));
        }
        (row.start_source == Source::FileSystem).then(|| msg!("takeover-time-of-disk"))
    }

    fn has_empty_file(&self, row: &Row) -> bool {
        matches!(row.state, State::New | State::Taken(_))
            && row.file.is_some_and(|position| self.tree.files[position].kind == Kind::Plain(0))
    }

    fn row_values_for_report(&self, row: &Row, claims: &Claims) -> Entry {
        let [officer, case, title] =
            [takeover::OFFICER, takeover::CASE, takeover::CASE_TITLE].map(|name| claims.label_value(name).to_owned());
        let labels = claims.labels.iter().filter(|(name, _)| !name.starts_with("old_"));
        Entry {
            file: row.file.map(|position| file_name::display_path(&self.tree.files[position].path)).unwrap_or_default(),
            start: claims.times[0],
            end: claims.times[1],
            unit: claims.unit.clone(),
            device: claims.device.clone(),
            opens_case: row.opens_case.then_some(true),
            digest: claims.digest.clone(),
            labels: labels.map(|(name, text)| format!("{name}={text}")).collect::<Vec<_>>().join("; "),
            officer,
            case,
            title,
        }
    }

    /// Writes every line as CSV.
    pub fn write_csv(&self, paper: Paper, lang: Lang, to: &mut impl Write) -> io::Result<()> {
        let of_report = ["row", "path", "old_number", "result", "item", "problem"];
        let of_entry =
            ["file", "start", "end", "unit", "device", "officer", "case", "opens_case", "title", "digest", "labels"];
        let width = match paper {
            Paper::Report => of_report.len(),
            Paper::List => of_report.len() + of_entry.len(),
        };
        to.write_all(
            csv::render_rows([of_report.into_iter().chain(of_entry).take(width).map(|name| lang.column_head(name))])
                .as_bytes(),
        )?;
        let cells = |Line { row, path, old_number, outcome, item, problem, entry }| {
            let outcome = cell::code("taking", outcome.name()).render(lang);
            let problem = problem.map(|problem| lang.render(&problem));
            let Entry { file, start, end, unit, device, officer, case, opens_case, title, digest, labels } = entry;
            let [start, end, opens_case] = [start.map(cell::time), end.map(cell::time), opens_case.map(Cell::Flag)]
                .map(|cell| cell.map(|cell| cell.render_for_csv(lang)).unwrap_or_default());
            let entry = [file, start, end, unit, device, officer, case, opens_case, title, digest, labels];
            [row, path, old_number, outcome, item, problem.unwrap_or_default()].into_iter().chain(entry).take(width)
        };
        let mut lines = self.report_lines_with_outcome(|_| true).map(cells).peekable();
        while lines.peek().is_some() {
            to.write_all(csv::render_rows(lines.by_ref().take(WRITTEN_MAX)).trim_start_matches('\u{feff}').as_bytes())?;
        }
        Ok(())
    }

    /// The unit of the first row that was taken.
    #[must_use]
    pub fn first_taken_unit(&self) -> Option<String> {
        self.rows.iter().find(|row| matches!(row.state, State::Taken(_))).map(|row| row.claims().unit)
    }
}
