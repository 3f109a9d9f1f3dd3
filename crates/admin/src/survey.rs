//! The survey of a stopped node as JSON.

use serde_json::json;
use strongroom_node::offline::Survey;

/// A machine that was looked at.
pub(crate) fn shown(survey: &Survey) -> serde_json::Value {
    json!({
        "node": survey.node.to_string(),
        "records": survey.metadata.map(|held| held.records),
        "entry": survey.metadata.map(|held| format!("{}-{}", held.end.term, held.end.index)),
        "trouble": survey.trouble,
    })
}
