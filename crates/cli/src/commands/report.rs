//! `strongroom report`: what a month comes to. A figure is how many things the cluster lists for it, and `--list` shows them.

use std::collections::{BTreeMap, BTreeSet};

use clap::Subcommand;
use clap::builder::PossibleValuesParser;
use serde_json::{Value, json};
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_profile::figures::Figure;
use strongroom_proto::report::{Counted, ListFiguresRequest};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::or_empty;
use strongroom_types::{UnitId, UnixMillis};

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
        let request = ListFiguresRequest {
            unit_id: or_empty(unit.as_ref()),
            figure: or_empty(list.as_ref()),
            person: or_empty(person),
            from_unix_ms: from.0,
            to_unix_ms: to.0,
            ..Default::default()
        };
        let mut counted = globals.client(Usual::UnitHead)?.list(request, usize::MAX).await?.rows;
        if list.is_some() {
            counted.sort_by_key(|one| (one.at_unix_ms, one.record_seq));
            let columns =
                ["when=at", "unit", "person", "figure", "detail", "activity", "item", "device", "request", "record"];
            return globals.output().things(&counted.iter().map(json::of).collect::<Vec<_>>(), &columns);
        }
        let figures = sums(&counted, unit.as_ref().map(UnitId::as_str), people);
        let columns: &[&'static str] = if people {
            &["unit", "person", "figure", "detail", "count"]
        } else {
            &["unit", "figure", "detail", "count"]
        };
        globals.output().things(&figures, columns)
    }
}

/// How many there are of each, in the order of the figures. That a unit has none of something is a figure as well; of a person
/// only what there is is told.
fn sums(counted: &[Counted], asked: Option<&str>, people: bool) -> Vec<Value> {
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
    let told = |((unit, person, figure, detail), count): (_, u64)| {
        let figure = Option::<Figure>::map(figure, Figure::name);
        json!({ "unit": unit, "person": person, "figure": figure, "detail": detail, "count": count })
    };
    sums.into_iter().map(told).collect()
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
        let count = |sums: &[Value], figure: &str| {
            sums.iter().filter(|sum| sum["figure"] == figure).map(|sum| sum["count"].clone()).collect::<Vec<_>>()
        };
        let units = sums(&counted, None, false);
        assert_eq!((count(&units, "gaps"), count(&units, "late")), (vec![2.into()], vec![0.into()]));
        assert_eq!((units.len(), sums(&[], Some("U2"), false).len()), (Figure::ALL.len(), Figure::ALL.len()));
        let people = sums(&counted, None, true);
        assert_eq!(people.len(), 2, "{people:?}");
        assert_eq!((&people[0]["person"], &people[1]["detail"]), (&"li".into(), &"conduct".into()));
    }
}
