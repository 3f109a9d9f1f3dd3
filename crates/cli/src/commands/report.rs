//! `strongroom report`: what a month comes to. A figure is how many things the cluster lists for it, and `--list` shows them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser};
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
    #[arg(value_parser = parse::parse_month_range, value_name = "MONTH")]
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
    #[arg(long, value_parser = figure_parser(), value_name = "FIGURE")]
    list: Option<Figure>,
}

fn figure_parser() -> impl TypedValueParser<Value = Figure> {
    let names = PossibleValuesParser::new(Figure::ALL.map(Figure::name));
    names.map(|name: String| Figure::from_name(&name).expect("only the names of figures are possible"))
}

#[derive(Debug, Args)]
pub(crate) struct Issue {
    #[command(flatten)]
    which: Which,
    #[arg(long, requires = "reason", value_name = "RECORD", value_parser = parse::parse_record_number)]
    corrects: Option<u64>,
    #[arg(long, requires = "corrects", value_name = "TEXT")]
    reason: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Show {
    #[command(flatten)]
    which: Which,
    #[arg(long, value_name = "RECORD", value_parser = parse::parse_record_number)]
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
    fn parse_month_and_unit(self) -> Result<(Month, String), Failure> {
        Ok((Month::containing(self.month.0)?, shown::to_string_or_empty(self.unit)))
    }
}

impl Count {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (month, unit) = self.which.parse_month_and_unit()?;
        let client = globals.connect_client(UsualRole::UnitHead)?;
        let output = globals.output();
        let person = self.person.unwrap_or_default();
        let request =
            |month| ListFiguresRequest { person: person.clone(), ..figures::monthly_sums_request(month, &unit) };
        if let Some(figure) = self.list {
            let request = ListFiguresRequest { figure: figure.name().to_owned(), summed: false, ..request(month) };
            let mut counted = client.list(request, usize::MAX).await?.rows;
            counted.sort_by_key(|one| (one.at_unix_ms, one.record_seq));
            let columns = columns![it: Counted;
                when: cell::time(it.at_unix_ms), unit: it.unit_id, person, figure: cell::code("figure", &it.figure),
                detail: detail_cell(output.lang, Detail::from_wire(&it.detail), &it.unit_id), activity: it.activity_id, item: it.item_id,
                device: it.device_id, request: it.request_id, record: cell::record_from_wire(it.record_seq),
                due: cell::period_end(it.due_unix_ms),
            ];
            return output.print_rows(&counted, &columns);
        }
        let counted = client.list(request(month), usize::MAX).await?.rows;
        let before = client.list(request(month.previous()?), usize::MAX).await?.rows;
        let sums = count_figures_for_two_months([&counted, &before], shown::none_if_empty(&unit), self.people);
        print_sums(globals, &sums_json(&sums), &sums, self.people, |_| {})
    }
}

impl Issue {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (month, unit_id) = self.which.parse_month_and_unit()?;
        let request = IssueReportRequest {
            month: month.name(),
            unit_id,
            corrects_record_seq: self.corrects,
            reason: self.reason.unwrap_or_default(),
            ..Default::default()
        };
        let issued = globals.connect_client(UsualRole::Inspector)?.ask(request).await?;
        shown::print_change_and_record(globals, "month", month.name(), issued.record_seq)
    }
}

impl Show {
    async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let (month, unit_id) = self.which.parse_month_and_unit()?;
        let client = globals.connect_client(UsualRole::Inspector)?;
        let issued = client.ask(ShowReportRequest { month: month.name(), unit_id, record_seq: self.record }).await?;
        let Some(edition) = &issued.edition else {
            let failure = Failure::failed(msg!("report-not-issued", month = month.name()));
            return Err(failure.or_hint(msg!("hint-issue-report-first")));
        };
        if let Some(path) = self.to {
            if issued.sealed_text.is_empty() {
                return Err(Failure::failed(msg!("report-only-part")).or_hint(msg!("hint-ask-for-whole-report")));
            }
            let check = format!("strongroom ledger prove {}; sha256sum", edition.record_seq);
            return shown::write_new_file_and_report(
                globals,
                ("month", month.name()),
                "file",
                &path,
                issued.sealed_text.as_bytes(),
                &check,
            );
        }
        let present = client.list(figures::monthly_sums_request(month, &issued.unit_id), usize::MAX).await?.rows;
        let corrected =
            edition.corrects_record_seq.map(|_| figures::changes_between(&issued.corrected, &issued.figures));
        let corrected = corrected.unwrap_or_default();
        let since = figures::changes_between(&issued.figures, &present);
        let sums = count_figures_for_two_months(
            [&issued.figures, &issued.month_before],
            shown::none_if_empty(&issued.unit_id),
            self.people,
        );
        let changes =
            columns![it: FigureChange<'_>; unit, person, figure: cell::code("figure", it.figure), before, after];
        let listed = |all: &[FigureChange<'_>]| {
            Value::from_iter(all.iter().map(|it| keys![it; unit, person, figure, before, after].to_json()))
        };
        let json = json!({
            "month": month.name(), "edition": strongroom_i18n::json::message_to_json(edition),
            "editions": Value::from_iter(issued.editions.iter().map(strongroom_i18n::json::message_to_json)),
            "figures": sums_json(&sums), "corrected": listed(&corrected), "changed_since": listed(&since),
        });
        print_sums(globals, &json, &sums, self.people, |page| {
            let editions = columns![it: Edition;
                edition: it.number, unit: it.unit_id, actor: it.by, when: cell::time(it.at_unix_ms), reason,
                record: cell::record_from_wire(it.record_seq), sha256,
            ];
            page.write_table(&issued.editions, &editions);
            let edition = edition.number;
            let parts = [
                (msg!("label-report-corrected", edition), &corrected),
                (msg!("label-report-changed-since", edition), &since),
            ];
            for (title, rows) in parts.into_iter().filter(|(_, rows)| !rows.is_empty()) {
                page.write_line("");
                page.write_message(title);
                page.write_table(rows, &changes);
            }
            page.write_line("");
            page.write_message(msg!("label-report-as-issued", edition));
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

fn sums_json(sums: &[Sum<'_>]) -> Value {
    sums.iter().map(|it| keys![it; unit, person, figure, detail, count, month_before].to_json()).collect()
}

/// Prints the sums. As text they come after `heading`, and before what each figure counts.
fn print_sums(
    globals: &Globals,
    json: &Value,
    sums: &[Sum<'_>],
    people: bool,
    heading: impl FnOnce(&mut Page),
) -> Result<(), Failure> {
    let output = globals.output();
    let figure = |it: &Sum<'_>| cell::code("figure", it.figure);
    let detail = |it: &Sum<'_>| detail_cell(output.lang, Detail::from_wire(it.detail), it.unit);
    let columns: Columns<'_, _> = if people {
        columns![it: Sum<'_>; unit, person, figure: figure(it), detail: detail(it), count, month_before]
    } else {
        columns![it: Sum<'_>; unit, figure: figure(it), detail: detail(it), count, month_before]
    };
    if output.format != Format::Text {
        return output.print_rows_with_json(json, sums, &columns);
    }
    output.print_json_or_text(json, |page| {
        heading(page);
        page.write_table(sums, &columns);
        let shown = Figure::ALL.iter().filter(|figure| sums.iter().any(|sum| sum.figure == figure.name()));
        page.write_table_if_any(
            shown,
            &columns![it: Figure; figure: cell::code("figure", it.name()), meaning: figures::describe_figure(*it)],
        );
        page.write_line("");
        figures::counting_rules().into_iter().for_each(|rule| page.write_message(rule));
    })
}

/// What tells the entries of one figure apart.
#[derive(Debug, PartialEq, Eq)]
enum Detail<'a> {
    Period {
        from: UnixMillis,
        to: UnixMillis,
    },
    Time(UnixMillis),
    /// Heads of an inspection, or one code.
    Codes(Vec<&'a str>),
}

impl<'a> Detail<'a> {
    /// The API has one field of text for all three, and issued reports are sealed with that text.
    fn from_wire(text: &'a str) -> Self {
        if let Some((from, to)) = text.split_once(" – ")
            && let Some(from) = cells::parse_sent_time(from)
            && let Some(to) = cells::parse_sent_time(to)
        {
            return Self::Period { from, to };
        }
        cells::parse_sent_time(text).map_or_else(|| Self::Codes(text.split(',').collect()), Self::Time)
    }
}

fn detail_cell(lang: Lang, detail: Detail<'_>, unit: &str) -> Cell {
    let head = |code| cell::code("detail", cell::agency_word(&[Of::Head], code).in_agency_words("", unit).render(lang));
    match detail {
        Detail::Period { from, to } => {
            let [from, to] = [from, to].map(|time| Cell::Time(time).render(lang));
            Cell::Message(msg!("label-period", from, to))
        }
        Detail::Time(time) => Cell::Time(time),
        Detail::Codes(codes) => cell::list(codes, head),
    }
}

/// How many there are of each in a month and in the one before, in the order of the figures. That a unit has none of
/// something is a figure as well; of a person only what there is is told.
fn count_figures_for_two_months<'a>(months: [&'a [Counted]; 2], asked: Option<&'a str>, people: bool) -> Vec<Sum<'a>> {
    let mut sums = BTreeMap::new();
    let mut there = BTreeSet::new();
    for (index, counted) in months.into_iter().enumerate() {
        for one in counted {
            let unit = one.unit_id.as_str();
            let figure = Figure::from_name(&one.figure);
            let person = if people { one.person.as_str() } else { "" };
            let detail = if figure.is_some_and(Figure::has_period_per_entry) { "" } else { one.detail.as_str() };
            sums.entry((unit, person, figure_sort_key(&one.figure), detail)).or_insert([0_u64; 2])[index] +=
                figures::count_of_entry(one);
            there.insert((unit, one.figure.as_str()));
        }
    }
    if !people {
        let units: BTreeSet<_> = there.iter().map(|(unit, _)| *unit).chain(asked).collect();
        let all = units.iter().flat_map(|unit| Figure::ALL.map(|figure| (*unit, figure.name())));
        sums.extend(
            all.filter(|one| !there.contains(one))
                .map(|(unit, figure)| ((unit, "", figure_sort_key(figure), ""), [0; 2])),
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
fn figure_sort_key(figure: &str) -> (usize, &str) {
    (Figure::ALL.iter().position(|known| known.name() == figure).unwrap_or(usize::MAX), figure)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample_count(figure: &str, detail: &str, person: &str) -> Counted {
        let [unit_id, figure, detail, person] = ["U1", figure, detail, person].map(str::to_owned);
        Counted { unit_id, figure, detail, person, ..Counted::default() }
    }

    #[test]
    fn only_times_as_the_cluster_writes_them_are_times() {
        let [from, to] = [1_772_326_800_000, 1_772_328_000_000].map(UnixMillis);
        assert_eq!(Detail::from_wire(&format!("{from} – {to}")), Detail::Period { from, to });
        assert_eq!(Detail::from_wire(&from.to_string()), Detail::Time(from));
        assert_eq!(Detail::from_wire("9:00 – 9:20"), Detail::Codes(vec!["9:00 – 9:20"]));
        assert_eq!(Detail::from_wire("conduct,dress"), Detail::Codes(vec!["conduct", "dress"]));
    }

    #[test]
    fn figures_of_a_later_release_keep_their_names_and_come_last() {
        let counted = [
            sample_count("muted", "", "li"),
            sample_count("blurred", "", "li"),
            sample_count("muted", "", "li"),
            sample_count("late", "", "li"),
        ];
        let sums: Vec<_> = count_figures_for_two_months([&counted, &[]], None, true)
            .iter()
            .map(|sum| (sum.figure, sum.count))
            .collect();
        assert_eq!(sums, [("late", 1), ("blurred", 1), ("muted", 2)]);
    }

    #[test]
    fn a_unit_without_anything_late_is_told_so_and_a_person_only_what_is_theirs() {
        let counted = [
            sample_count("gaps", "9:00 – 9:20", "li"),
            sample_count("gaps", "9:40 – 9:50", "li"),
            sample_count("met", "conduct", "wang"),
        ];
        let count = |sums: &[Sum<'_>], figure: &str| {
            sums.iter().filter(|sum| sum.figure == figure).map(|sum| sum.count).collect::<Vec<_>>()
        };
        let units = count_figures_for_two_months([&counted, &[]], None, false);
        assert_eq!((count(&units, "gaps"), count(&units, "late")), (vec![2], vec![0]));
        assert_eq!(
            (units.len(), count_figures_for_two_months([&[], &[]], Some("U2"), false).len()),
            (Figure::ALL.len(), Figure::ALL.len())
        );
        let people = count_figures_for_two_months([&counted, &counted[..1]], None, true);
        assert_eq!((people[0].count, people[0].month_before), (2, 1));
        assert_eq!(people.len(), 2, "{people:?}");
        assert_eq!((people[0].person, people[1].detail), ("li", "conduct"));
    }
}
