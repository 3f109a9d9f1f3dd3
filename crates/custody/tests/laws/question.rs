//! What somebody types into the search, and the hold that says the same.

use strongroom_custody::{
    item::{index::Period, query::HoldQuery},
    keeping::hold::HoldScope,
    search::Query,
};

use crate::{
    agency::{CAMERAS, CASES, HOUR, MINUTE, OFFICERS, PARTIES, PLACES, UNITS, VISITS, id},
    draw::Hand,
    footage::File,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Question {
    Query(Box<HoldQuery>),
    Case(strongroom_types::CaseId),
}

impl Question {
    pub(crate) fn draw(hand: &mut Hand<'_>) -> Self {
        if hand.dice.one_in(8) {
            return Self::Case(id(hand.dice.of(&CASES)));
        }
        let mut query = HoldQuery::default();
        (0..hand.dice.of(&[1, 1, 2])).for_each(|_| add_condition(&mut query, hand));
        Self::Query(query.into())
    }

    pub(crate) fn all_of(scope: &HoldScope) -> impl Iterator<Item = Self> {
        let queries = scope.queries.iter().map(|query| Self::Query(query.clone().into()));
        queries.chain(scope.cases.iter().cloned().map(Self::Case))
    }

    pub(crate) fn scope(&self) -> HoldScope {
        let (queries, cases) = match self {
            Self::Query(query) => (vec![(**query).clone()], Vec::new()),
            Self::Case(case) => (Vec::new(), vec![case.clone()]),
        };
        HoldScope { items: Vec::new(), cases, queries, whole_activities: false }
    }

    pub(crate) fn search(&self) -> Query {
        let query = match self {
            Self::Query(query) => query,
            Self::Case(case) => return Query { case: Some(case.clone()), ..Query::default() },
        };
        let label = |name: &str| query.labels.get(name).cloned().unwrap_or_default();
        Query {
            text: query.activity.iter().fold(query.text.clone(), |text, visit| format!("{text} {visit}")),
            officer: label("officer"),
            party: label("party"),
            place: label("place"),
            unit: query.unit.clone(),
            device: query.device.clone(),
            period: Period { from: query.from, to: query.to },
            ..Query::default()
        }
    }
}

fn add_condition(query: &mut HoldQuery, hand: &mut Hand<'_>) {
    let (start, dice) = (hand.start(), &mut hand.dice);
    let mut label = |name: &str, words: &str| query.labels.extend([(name.to_owned(), words.to_owned())]);
    match dice.below(11) {
        0 => label("officer", dice.of(&OFFICERS)),
        1 => label("officer", dice.of(&["zhangsan", "李", "ZF-王五"])),
        2 => label("party", dice.of(&[PARTIES[0], PARTIES[1], "鑫禾", "xinhe"])),
        3 => label("place", dice.of(&[PLACES[0], PLACES[1], "市场", "gate north"])),
        4 => query.unit = Some(id(dice.of(&UNITS))),
        5 => query.device = Some(id(dice.of(&CAMERAS))),
        6 => query.activity = Some(id(dice.of(&VISITS))),
        7 => query.text = dice.of(&["lisi", "鑫禾 南门", "巡查", "C-1", "C-2", "D3", "M-1"]).to_owned(),
        8 => query.text = if dice.one_in(2) { hand.focus.marker() } else { File::Film.named(hand.focus.name()) },
        _ => {
            let from = start.plus_ms(dice.of(&[-2, 0, 2]) * HOUR - 10 * MINUTE);
            (query.from, query.to) = (Some(from), Some(from.plus_ms(HOUR)));
        }
    }
}
