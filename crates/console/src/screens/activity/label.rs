//! The same labels for many items at once.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::words::Of;
use strongroom_proto::catalog::{Item, LabelActivityRequest, LabelItemRequest};

use super::{activity_form, activity_page_address, fetch_activity};
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts;
use crate::pick;
use crate::reply::{Answer, Stop};
use crate::words::t;

pub(super) async fn label_activity_recordings(v: &PageRequest) -> Answer {
    let (one, report) = fetch_activity(v).await?;
    let items = super::fetch_recordings(v, &report).await;
    for (name, value) in require_label_values_from_form(
        v,
        activity_form(v, &one, v.translate("activity-label-all")),
        &items,
        &one.party,
    )? {
        v.call_cluster(LabelActivityRequest { activity_id: v.param_line("id"), name, value, ..Default::default() })
            .await?;
    }
    v.redirect_with_done_notice(&activity_page_address(v))
}

pub(super) async fn label_items(v: &PageRequest) -> Answer {
    let title = v.translate("activity-label-these-items");
    let items = pick::require_picked_items(v, title).await?;
    let labels = require_label_values_from_form(v, Form::new(title, "/items"), &items, "")?;
    for item in items {
        for (name, value) in labels.clone() {
            v.call_cluster(LabelItemRequest { item_id: item.item_id.clone(), name, value, ..Default::default() })
                .await?;
        }
    }
    v.redirect_with_done_notice("/items")
}

/// Asks for what the items lack or have. The labels come in order of name, so that the same form makes the same calls again.
fn require_label_values_from_form(
    v: &PageRequest,
    form: Form,
    items: &[Item],
    party: &str,
) -> Result<BTreeMap<String, String>, Stop> {
    let names: BTreeSet<_> =
        items.iter().flat_map(|item| item.labels_missing.iter().chain(item.labels.keys())).collect();
    let fields = names.iter().map(|name| {
        let values: BTreeSet<_> = items.iter().filter_map(|item| item.labels.get(*name)).collect();
        let suggested = values.into_iter().map(|value| (value.clone(), String::new())).collect();
        let field =
            Field::text_with_suggestions(&format!("label.{name}"), &v.agency_word_for_code(Of::Label, name), suggested);
        match items.iter().filter(|item| item.labels_missing.contains(name)).count() {
            0 => field.optional(),
            count if *name == "party" && count == items.len() && !party.is_empty() => {
                field.conditionally_required("").with_initial_value(party)
            }
            count => field.conditionally_required(&t!(v, "activity-items-still-lack", count)),
        }
    });
    form.with_introduction(parts::item_cards(v, items))
        .with_introduction(v.translate("activity-label-help"))
        .with_fields(fields)
        .with_field(Field::text("name", v.translate("ui-another-label-its-name")).optional())
        .with_field(Field::text("value", v.translate("ui-another-label-its-text")).optional())
        .show_until_filled(v)?;
    // Only what the form showed: a link can name any other label.
    let given = names.iter().map(|name| ((*name).clone(), v.param_line(&format!("label.{name}"))));
    let labels: BTreeMap<_, _> =
        given.chain([(v.param_line("name"), v.param_line("value"))]).filter(|(_, value)| !value.is_empty()).collect();
    if labels.is_empty() { Err(v.invalid_input_error(v.translate("ui-no-new-label"))) } else { Ok(labels) }
}
