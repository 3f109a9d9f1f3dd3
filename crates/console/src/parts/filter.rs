//! Conditions above a list. They are sent by GET, so that the address can be passed to a colleague.

use maud::{Html, html};
use strongroom_proto::admin::Unit;

use crate::page_request::PageRequest;

pub(crate) fn labelled_input(kind: &str, name: &str, label: &str, value: &str) -> Html {
    html! { label { (label) input type=(kind) name=(name) value=(value); } }
}

/// Each choice is a value and its words.
pub(crate) fn labelled_select(v: &PageRequest, name: &str, label: &str, choices: &[(&str, &str)]) -> Html {
    html! {
        label { (label) select name=(name) {
            @for (value, words) in choices { option value=(value) selected[v.param(name) == *value] { (words) } }
        } }
    }
}

pub(crate) fn unit_select_html(v: &PageRequest) -> Html {
    let mut choices = vec![("", v.translate("ui-all"))];
    choices.extend(units_in_reach(v).into_iter().map(|unit| (unit.unit_id.as_str(), unit.full_name.as_str())));
    labelled_select(v, "unit", v.translate("ui-unit"), &choices)
}

/// The units that the person's rights reach, also those that have ended.
pub(crate) fn units_in_reach(v: &PageRequest) -> Vec<&Unit> {
    let all = &v.known.units;
    let heir = |unit: &&Unit| all.iter().find(|next| unit.successor_ids.first() == Some(&next.unit_id));
    let is_own = |unit| std::iter::successors(Some(unit), heir).take(all.len()).any(|unit| unit.unit_id == v.me.unit);
    all.iter().filter(|unit| v.me.unit.is_empty() || is_own(*unit)).collect()
}
