//! What somebody types into the search, and the hold that says the same.

use strongroom_custody::{
    item::{index::Period, query::HoldQuery},
    keeping::hold::HoldScope,
    search::Query,
};

use crate::{
    agency::{CAMERAS, CASES, HOUR, MINUTE, OFFICERS, PARTIES, PLACES, UNITS, VISITS, parse_id},
    draw::Hand,
    footage::File,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Question {
    Query(Box<HoldQuery>),
    Case(strongroom_types::CaseId),
}

impl Question {
    pub(crate) fn pick_random(hand: &mut Hand<'_>) -> Self {
        if hand.dice.one_in(8) {
            return Self::Case(parse_id(hand.dice.pick(&CASES)));
        }
        let mut query = HoldQuery::default();
        (0..hand.dice.pick(&[1, 1, 2])).for_each(|_| add_random_condition(&mut query, hand));
        Self::Query(query.into())
    }

    pub(crate) fn questions_of_hold_scope(scope: &HoldScope) -> impl Iterator<Item = Self> {
        let queries = scope.queries.iter().map(|query| Self::Query(query.clone().into()));
        queries.chain(scope.cases.iter().cloned().map(Self::Case))
    }

    pub(crate) fn to_hold_scope(&self) -> HoldScope {
        let (queries, cases) = match self {
            Self::Query(query) => (vec![(**query).clone()], Vec::new()),
            Self::Case(case) => (Vec::new(), vec![case.clone()]),
        };
        HoldScope { items: Vec::new(), cases, queries, whole_activities: false }
    }

    pub(crate) fn to_search_query(&self) -> Query {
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

fn add_random_condition(query: &mut HoldQuery, hand: &mut Hand<'_>) {
    let (start, dice) = (hand.recording_start(), &mut hand.dice);
    let mut label = |name: &str, words: &str| query.labels.extend([(name.to_owned(), words.to_owned())]);
    match dice.number_below(11) {
        0 => label("officer", dice.pick(&OFFICERS)),
        1 => label("officer", dice.pick(&["zhangsan", "李", "ZF-王五"])),
        2 => label("party", dice.pick(&[PARTIES[0], PARTIES[1], "鑫禾", "xinhe"])),
        3 => label("place", dice.pick(&[PLACES[0], PLACES[1], "市场", "gate north"])),
        4 => query.unit = Some(parse_id(dice.pick(&UNITS))),
        5 => query.device = Some(parse_id(dice.pick(&CAMERAS))),
        6 => query.activity = Some(parse_id(dice.pick(&VISITS))),
        7 => query.text = dice.pick(&["lisi", "鑫禾 南门", "巡查", "C-1", "C-2", "D3", "M-1"]).to_owned(),
        8 => {
            query.text = if dice.one_in(2) {
                hand.focus.marker_word()
            } else {
                File::Film.file_name_for_stem(hand.focus.file_stem())
            }
        }
        _ => {
            let from = start.plus_ms(dice.pick(&[-2, 0, 2]) * HOUR - 10 * MINUTE);
            (query.from, query.to) = (Some(from), Some(from.plus_ms(HOUR)));
        }
    }
}
