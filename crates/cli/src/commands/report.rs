//! `strongroom report`: what a month comes to. A figure is how many things the cluster lists for it, and `--list` shows them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use serde_json::{Value, json};
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell, Columns};
use strongroom_i18n::figures::{self, FigureChange};
use strongroom_i18n::table::Page;
use strongroom_i18n::{Lang, columns, keys};
use strongroom_profile::figures::{Figure, Month};
use strongroom_profile::words::Of;
use strongroom_proto::report::{Counted, Edition, IssueReportRequest, ListFiguresRequest, ShowReportRequest};
use strongroom_terminal::output::Format;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::{parse, shown};
use strongroom_types::{UnitId, UnixMillis, msg};

use crate::cells;

#[derive(Debug, Subcommand)]
pub(crate) enum Report {
    Month(Count),
    Issue(Issue),
    Show(Show),
}

#[derive(Debug, Args)]
struct Which {
    #[arg(value_parser = parse::month, value_name = "MONTH")]
    month: (UnixMillis, UnixMillis),
    #[arg(long)]
    unit: Option<UnitId>,
}

#[derive(Debug, Args)]
pub(crate) struct Count {
    #[command(flatten)]
    which: Which,
    #[arg(long, value_name = "NAME")]
    person: Option<String>,
    #[arg(long, conflicts_with = "list")]
    people: bool,
    #[arg(long, value_parser = PossibleValuesParser::new(Figure::ALL.map(Figure::name)), value_name = "FIGURE")]
    list: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Issue {
    #[command(flatten)]
    which: Which,
    #[arg(long, requires = "reason", value_name = "RECORD")]
    corrects: Option<u64>,
    #[arg(long, requires = "corrects", value_name = "TEXT")]
    reason: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Show {
    #[command(flatten)]
    which: Which,
    #[arg(long, value_name = "RECORD")]
    record: Option<u64>,
    #[arg(long, conflicts_with = "to")]
    people: bool,
    #[arg(long, value_name = "FILE")]
    to: Option<PathBuf>,
}

impl Report {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        match self {
            Self::Month(count) => count.run(globals).await,
            Self::Issue(issue) => issue.run(globals).await,
            Self::Show(show) => show.run(globals).await,
        }
    }
}

impl Which {
    fn parsed(self) -> Result<(Month, String), Failure> {
        Ok((Month::of(self.month.0)?, shown::or_empty(self.unit)))
    }
}

impl Count {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let ((month, unit), client, output) =
            (self.which.parsed()?, globals.client(UsualRole::UnitHead)?, globals.output());
        let person = self.person.unwrap_or_default();
        let request = |month| ListFiguresRequest { person: person.clone(), ..figures::request(month, &unit) };
        if let Some(figure) = self.list {
            let request = ListFiguresRequest { figure, summed: false, ..request(month) };
            let mut counted = client.list(request, usize::MAX).await?.rows;
            counted.sort_by_key(|one| (one.at_unix_ms, one.record_seq));
            let columns = columns![it: Counted;
                when: cell::time(it.at_unix_ms), unit: it.unit_id, person, figure: cell::code("figure", &it.figure),
                detail: detail(output.lang, &it.detail, &it.unit_id), activity: it.activity_id, item: it.item_id,
                device: it.device_id, request: it.request_id, record: cell::record(it.record_seq),
                due: cell::end(it.due_unix_ms),
            ];
            return output.rows(&counted, &columns);
        }
        let counted = client.list(request(month), usize::MAX).await?.rows;
        let before = client.list(request(month.before()?), usize::MAX).await?.rows;
        let sums = sums([&counted, &before], shown::some(&unit), self.people);
        print(globals, &json_of(&sums), (&sums, self.people), |_| {})
    }
}

impl Issue {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let ((month, unit_id), reason) = (self.which.parsed()?, self.reason.unwrap_or_default());
        let (month, corrects_record_seq) = (month.name(), self.corrects);
        let request =
            IssueReportRequest { month: month.clone(), unit_id, corrects_record_seq, reason, ..Default::default() };
        shown::done(globals, "month", month, globals.client(UsualRole::Inspector)?.ask(request).await?.record_seq)
    }
}

impl Show {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let ((month, unit_id), client) = (self.which.parsed()?, globals.client(UsualRole::Inspector)?);
        let issued = client.ask(ShowReportRequest { month: month.name(), unit_id, record_seq: self.record }).await?;
        let Some(edition) = &issued.edition else {
            let failure = Failure::failed(msg!("report-not-issued", month = month.name()));
            return Err(failure.hint(msg!("hint-issue-report-first")));
        };
        if let Some(path) = self.to {
            if issued.sealed_text.is_empty() {
                return Err(Failure::failed(msg!("report-only-part")).hint(msg!("hint-ask-for-whole-report")));
            }
            let check = format!("strongroom ledger prove {}; sha256sum", edition.record_seq);
            return shown::written(
                globals,
                ("month", month.name()),
                "file",
                &path,
                issued.sealed_text.as_bytes(),
                &check,
            );
        }
        let present = client.list(figures::request(month, &issued.unit_id), usize::MAX).await?.rows;
        let corrected = edition.corrects_record_seq.map(|_| figures::changes(&issued.corrected, &issued.figures));
        let (corrected, since) = (corrected.unwrap_or_default(), figures::changes(&issued.figures, &present));
        let sums = sums([&issued.figures, &issued.month_before], shown::some(&issued.unit_id), self.people);
        let changes =
            columns![it: FigureChange<'_>; unit, person, figure: cell::code("figure", it.figure), before, after];
        let listed = |all: &[FigureChange<'_>]| {
            Value::from_iter(all.iter().map(|it| keys![it; unit, person, figure, before, after].json()))
        };
        let json = json!({
            "month": month.name(), "edition": strongroom_i18n::json::of(edition),
            "editions": Value::from_iter(issued.editions.iter().map(strongroom_i18n::json::of)),
            "figures": json_of(&sums), "corrected": listed(&corrected), "changed_since": listed(&since),
        });
        print(globals, &json, (&sums, self.people), |page| {
            let editions = columns![it: Edition;
                edition: it.number, unit: it.unit_id, actor: it.by, when: cell::time(it.at_unix_ms), reason,
                record: cell::record(it.record_seq), sha256,
            ];
            page.list(&issued.editions, &editions);
            let edition = edition.number;
            let parts = [
                (msg!("label-report-corrected", edition), &corrected),
                (msg!("label-report-changed-since", edition), &since),
            ];
            for (title, rows) in parts.into_iter().filter(|(_, rows)| !rows.is_empty()) {
                page.line("");
                page.print(title);
                page.list(rows, &changes);
            }
            page.line("");
            page.print(msg!("label-report-as-issued", edition));
        })
    }
}

#[derive(Debug)]
struct Sum<'a> {
    unit: &'a str,
    person: &'a str,
    figure: &'a str,
    detail: &'a str,
    count: u64,
    month_before: u64,
}

fn json_of(sums: &[Sum<'_>]) -> Value {
    sums.iter().map(|it| keys![it; unit, person, figure, detail, count, month_before].json()).collect()
}

/// Prints the sums. As text they come after `heading`, and before what each figure counts.
fn print(
    globals: &Globals,
    json: &Value,
    (sums, people): (&[Sum<'_>], bool),
    heading: impl FnOnce(&mut Page),
) -> Result<(), Failure> {
    let output = globals.output();
    let figure = |it: &Sum<'_>| cell::code("figure", it.figure);
    let detail = |it: &Sum<'_>| detail(output.lang, it.detail, it.unit);
    let columns: Columns<'_, _> = if people {
        columns![it: Sum<'_>; unit, person, figure: figure(it), detail: detail(it), count, month_before]
    } else {
        columns![it: Sum<'_>; unit, figure: figure(it), detail: detail(it), count, month_before]
    };
    if output.format != Format::Text {
        return output.rows_as(json, sums, &columns);
    }
    output.show(json, |page| {
        heading(page);
        page.list(sums, &columns);
        let shown = Figure::ALL.iter().filter(|figure| sums.iter().any(|sum| sum.figure == figure.name()));
        page.sublist(
            shown,
            &columns![it: Figure; figure: cell::code("figure", it.name()), meaning: figures::meaning(*it)],
        );
        page.line("");
        figures::rules().into_iter().for_each(|rule| page.print(rule));
    })
}

/// The detail of a figure: a period, a time, heads of an inspection, or a code.
fn detail(lang: Lang, text: &str, unit: &str) -> Cell {
    let time = |text| Some(cells::instant(text)?.render(lang));
    if let Some((from, to)) = text.split_once(" – ").and_then(|(from, to)| time(from).zip(time(to))) {
        return Cell::Message(msg!("label-period", from, to));
    }
    let head = |code| cell::code("detail", cell::word(&[Of::Head], code).of_agency("", unit).render(lang));
    cells::instant(text).unwrap_or_else(|| cell::list(text.split(','), head))
}

/// How many there are of each in a month and in the one before, in the order of the figures. That a unit has none of
/// something is a figure as well; of a person only what there is is told.
fn sums<'a>(months: [&'a [Counted]; 2], asked: Option<&'a str>, people: bool) -> Vec<Sum<'a>> {
    let (mut sums, mut there) = (BTreeMap::new(), BTreeSet::new());
    for (index, counted) in months.into_iter().enumerate() {
        for one in counted {
            let (unit, figure) = (one.unit_id.as_str(), Figure::from_name(&one.figure));
            let person = if people { one.person.as_str() } else { "" };
            let detail = if figure.is_some_and(Figure::counts_periods) { "" } else { one.detail.as_str() };
            sums.entry((unit, person, in_order(&one.figure), detail)).or_insert([0_u64; 2])[index] +=
                figures::count(one);
            there.insert((unit, one.figure.as_str()));
        }
    }
    if !people {
        let units: BTreeSet<_> = there.iter().map(|(unit, _)| *unit).chain(asked).collect();
        let all = units.iter().flat_map(|unit| Figure::ALL.map(|figure| (*unit, figure.name())));
        sums.extend(
            all.filter(|one| !there.contains(one)).map(|(unit, figure)| ((unit, "", in_order(figure), ""), [0; 2])),
        );
    }
    let sum = |((unit, person, (_, figure), detail), [count, month_before]): (_, [u64; 2])| Sum {
        unit,
        person,
        figure,
        detail,
        count,
        month_before,
    };
    sums.into_iter().map(sum).collect()
}

/// A figure of a later release comes last, under the name that the node has sent.
fn in_order(figure: &str) -> (usize, &str) {
    (Figure::ALL.iter().position(|known| known.name() == figure).unwrap_or(usize::MAX), figure)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one(figure: &str, detail: &str, person: &str) -> Counted {
        let [unit_id, figure, detail, person] = ["U1", figure, detail, person].map(str::to_owned);
        Counted { unit_id, figure, detail, person, ..Counted::default() }
    }

    #[test]
    fn figures_of_a_later_release_keep_their_names_and_come_last() {
        let counted = [one("muted", "", "li"), one("blurred", "", "li"), one("muted", "", "li"), one("late", "", "li")];
        let sums: Vec<_> = sums([&counted, &[]], None, true).iter().map(|sum| (sum.figure, sum.count)).collect();
        assert_eq!(sums, [("late", 1), ("blurred", 1), ("muted", 2)]);
    }

    #[test]
    fn a_caller_that_names_no_release_gets_only_the_figures_of_the_last_such_release() {
        use strongroom_proto::handshake::{NEWER_FIGURES, Release};

        let is_withheld = |figure: &&Figure| {
            NEWER_FIGURES.iter().any(|(newer, since)| *newer == figure.name() && Release::UNSAID < *since)
        };
        assert_eq!(Figure::ALL.iter().filter(|it| !is_withheld(it)).count(), 28, "add the figure to NEWER_FIGURES");
        assert!(NEWER_FIGURES.iter().all(|(newer, _)| Figure::from_name(newer).is_some()));
    }

    #[test]
    fn a_unit_without_anything_late_is_told_so_and_a_person_only_what_is_theirs() {
        let counted =
            [one("gaps", "9:00 – 9:20", "li"), one("gaps", "9:40 – 9:50", "li"), one("met", "conduct", "wang")];
        let count = |sums: &[Sum<'_>], figure: &str| {
            sums.iter().filter(|sum| sum.figure == figure).map(|sum| sum.count).collect::<Vec<_>>()
        };
        let units = sums([&counted, &[]], None, false);
        assert_eq!((count(&units, "gaps"), count(&units, "late")), (vec![2], vec![0]));
        assert_eq!((units.len(), sums([&[], &[]], Some("U2"), false).len()), (Figure::ALL.len(), Figure::ALL.len()));
        let people = sums([&counted, &counted[..1]], None, true);
        assert_eq!((people[0].count, people[0].month_before), (2, 1));
        assert_eq!(people.len(), 2, "{people:?}");
        assert_eq!((people[0].person, people[1].detail), ("li", "conduct"));
    }
}
