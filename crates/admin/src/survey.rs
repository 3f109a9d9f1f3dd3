//! The survey of a stopped node, as JSON and as columns.

use strongroom_i18n::cell::{self, Columns, Fields};
use strongroom_i18n::{columns, fields};
use strongroom_node::offline::Survey;

pub(crate) fn keys(survey: &Survey) -> Fields {
    fields![survey; node, records: survey.metadata.map(|held| held.records), entry: entry(survey), trouble]
}

pub(crate) fn columns() -> Columns<'static, Survey> {
    columns![it: Survey;
        node, records: it.metadata.map(|held| held.records), log_position: entry(it),
        trouble: cell::code("trouble", &it.trouble),
    ]
}

fn entry(survey: &Survey) -> Option<String> {
    survey.metadata.map(|held| format!("{}-{}", held.end.term, held.end.index))
}
