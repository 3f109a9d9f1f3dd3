//! `strongroom report`: what a month comes to. A figure is how many things the cluster lists for it, and `--list` shows them.

use std::collections::{BTreeMap, BTreeSet};

use clap::Subcommand;
use clap::builder::PossibleValuesParser;
use serde_json::Value;
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{Lang, columns, keys};
use strongroom_profile::figures::Figure;
use strongroom_profile::words::Of;
use strongroom_proto::report::{Counted, ListFiguresRequest};
use strongroom_proto::request;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_types::{UnitId, UnixMillis, msg};

use crate::cells;

#[derive(Debug, Subcommand)]
pub(crate) enum Report {
    Month {
        #[arg(value_parser = parse::month, value_name = "MONTH")]
        month: (UnixMillis, UnixMillis),
        #[arg(long)]
        unit: Option<UnitId>,
        #[arg(long, value_name = "NAME")]
        person: Option<String>,
        #[arg(long, conflicts_with = "list")]
        people: bool,
        #[arg(long, value_parser = PossibleValuesParser::new(Figure::ALL.map(Figure::name)), value_name = "FIGURE")]
        list: Option<String>,
    },
}

impl Report {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let Self::Month { month: (from, to), unit, person, people, list } = self;
        let request = request!(ListFiguresRequest {
            unit_id: unit.clone(),
            figure: list.clone(),
            person,
            from_unix_ms: from,
            to_unix_ms: to
        });
        let mut counted = globals.client(Usual::UnitHead)?.list(request, usize::MAX).await?.rows;
        let lang = globals.output().lang;
        if list.is_some() {
            counted.sort_by_key(|one| (one.at_unix_ms, one.record_seq));
            let columns = columns![it: Counted;
                when: cell::time(it.at_unix_ms), unit: it.unit_id, person, figure: cell::code("figure", &it.figure),
                detail: detail(lang, &it.detail, &it.unit_id), activity: it.activity_id, item: it.item_id,
                device: it.device_id, request: it.request_id, record: cell::record(it.record_seq),
            ];
            return globals.output().rows(&counted, &columns);
        }
        let figure = |it: &Sum<'_>| it.figure.map(|figure| cell::code("figure", figure));
        let sums = sums(&counted, unit.as_ref().map(UnitId::as_str), people);
        let columns = if people {
            columns![it: Sum<'_>;
                unit, person, figure: figure(it), detail: detail(lang, it.detail, it.unit), count,
            ]
        } else {
            columns![it: Sum<'_>; unit, figure: figure(it), detail: detail(lang, it.detail, it.unit), count]
        };
        let json: Value = sums.iter().map(|it| keys![it; unit, person, figure, detail, count].json()).collect();
        globals.output().rows_as(&json, &sums, &columns)
    }
}

#[derive(Debug)]
struct Sum<'a> {
    unit: &'a str,
    person: &'a str,
    figure: Option<&'static str>,
    detail: &'a str,
    count: u64,
}

/// The detail of a figure: a period, a time, a head of an inspection, or a code.
fn detail(lang: Lang, text: &str, unit: &str) -> Cell {
    let time = |text| Some(cells::instant(text)?.render(lang));
    if let Some((from, to)) = text.split_once(" – ").and_then(|(from, to)| time(from).zip(time(to))) {
        return Cell::Message(msg!("label-period", from, to));
    }
    let head = || cell::word(&[Of::Head], text).of_agency("", unit).render(lang);
    cells::instant(text).unwrap_or_else(|| cell::code("detail", head()))
}

/// How many there are of each, in the order of the figures. That a unit has none of something is a figure as well; of a person
/// only what there is is told.
fn sums<'a>(counted: &'a [Counted], asked: Option<&'a str>, people: bool) -> Vec<Sum<'a>> {
    let (mut sums, mut there) = (BTreeMap::new(), BTreeSet::new());
    for one in counted {
        let (unit, figure) = (one.unit_id.as_str(), Figure::from_name(&one.figure));
        let person = if people { one.person.as_str() } else { "" };
        // Each gap has a time of its own, which only the list of them tells.
        let detail = if figure == Some(Figure::Gaps) { "" } else { one.detail.as_str() };
        *sums.entry((unit, person, figure, detail)).or_insert(0_u64) += 1;
        there.insert((unit, figure));
    }
    if !people {
        let units: BTreeSet<_> = there.iter().map(|(unit, _)| *unit).chain(asked).collect();
        let all = units.iter().flat_map(|unit| Figure::ALL.map(|figure| (*unit, Some(figure))));
        sums.extend(all.filter(|one| !there.contains(one)).map(|(unit, figure)| ((unit, "", figure, ""), 0)));
    }
    let sum = |((unit, person, figure, detail), count)| Sum {
        unit,
        person,
        figure: Option::map(figure, Figure::name),
        detail,
        count,
    };
    sums.into_iter().map(sum).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one(figure: &str, detail: &str, person: &str) -> Counted {
        let [unit_id, figure, detail, person] = ["U1", figure, detail, person].map(str::to_owned);
        Counted { unit_id, figure, detail, person, ..Counted::default() }
    }

    #[test]
    fn a_unit_without_anything_late_is_told_so_and_a_person_only_what_is_theirs() {
        let counted =
            [one("gaps", "9:00 – 9:20", "li"), one("gaps", "9:40 – 9:50", "li"), one("met", "conduct", "wang")];
        let count = |sums: &[Sum<'_>], figure: &str| {
            sums.iter().filter(|sum| sum.figure == Some(figure)).map(|sum| sum.count).collect::<Vec<_>>()
        };
        let units = sums(&counted, None, false);
        assert_eq!((count(&units, "gaps"), count(&units, "late")), (vec![2], vec![0]));
        assert_eq!((units.len(), sums(&[], Some("U2"), false).len()), (Figure::ALL.len(), Figure::ALL.len()));
        let people = sums(&counted, None, true);
        assert_eq!(people.len(), 2, "{people:?}");
        assert_eq!((people[0].person, people[1].detail), ("li", "conduct"));
    }
}
