//! The survey of a stopped node, as JSON and as columns.

use strongroom_i18n::cell::{self, Columns, Fields};
use strongroom_i18n::{columns, fields};
use strongroom_node::offline::Survey;

pub(crate) fn json_fields(survey: &Survey) -> Fields {
    fields![survey; node, records: survey.metadata.map(|held| held.records), entry: log_position_text(survey), trouble]
}

pub(crate) fn columns() -> Columns<'static, Survey> {
    columns![it: Survey;
        node, records: it.metadata.map(|held| held.records), log_position: log_position_text(it),
        trouble: cell::code("trouble", &it.trouble),
    ]
}

fn log_position_text(survey: &Survey) -> Option<String> {
    survey.metadata.map(|held| format!("{}-{}", held.end.term, held.end.index))
}
