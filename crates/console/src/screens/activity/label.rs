//! The same labels for many items at once.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::words::Of;
use strongroom_proto::catalog::{Item, LabelActivityRequest, LabelItemRequest};

use super::{back, form_about, read};
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts;
use crate::pick;
use crate::reply::{Answer, Stop};
use crate::words::t;

pub(super) async fn of_activity(v: &PageRequest) -> Answer {
    let (one, report) = read(v).await?;
    let items = super::recordings(v, &report).await;
    for (name, value) in labels(v, form_about(v, &one, v.t("activity-label-all")), &items, &one.party)? {
        v.ask(LabelActivityRequest { activity_id: v.text("id"), name, value, ..Default::default() }).await?;
    }
    v.done(&back(v))
}

pub(super) async fn of_items(v: &PageRequest) -> Answer {
    let title = v.t("activity-label-these-items");
    let items = pick::items(v, title).await?;
    let labels = labels(v, Form::new(title, "/items"), &items, "")?;
    for item in items {
        for (name, value) in labels.clone() {
            v.ask(LabelItemRequest { item_id: item.item_id.clone(), name, value, ..Default::default() }).await?;
        }
    }
    v.done("/items")
}

/// Asks for what the items lack or have. The labels come in order of name, so that the same form makes the same calls again.
fn labels(v: &PageRequest, form: Form, items: &[Item], party: &str) -> Result<BTreeMap<String, String>, Stop> {
    let names: BTreeSet<_> =
        items.iter().flat_map(|item| item.labels_missing.iter().chain(item.labels.keys())).collect();
    let fields = names.iter().map(|name| {
        let values: BTreeSet<_> = items.iter().filter_map(|item| item.labels.get(*name)).collect();
        let suggested = values.into_iter().map(|value| (value.clone(), String::new())).collect();
        let field = Field::suggest(&format!("label.{name}"), &v.word(Of::Label, name), suggested);
        match items.iter().filter(|item| item.labels_missing.contains(name)).count() {
            0 => field.optional(),
            count if *name == "party" && count == items.len() && !party.is_empty() => {
                field.required_as("").preset(party)
            }
            count => field.required_as(&t!(v, "activity-items-still-lack", count)),
        }
    });
    form.about(parts::items(v, items))
        .about(v.t("activity-label-help"))
        .fields(fields)
        .field(Field::text("name", v.t("ui-another-label-its-name")).optional())
        .field(Field::text("value", v.t("ui-another-label-its-text")).optional())
        .filled(v)?;
    // Only what the form showed: a link can name any other label.
    let given = names.iter().map(|name| ((*name).clone(), v.text(&format!("label.{name}"))));
    let labels: BTreeMap<_, _> =
        given.chain([(v.text("name"), v.text("value"))]).filter(|(_, value)| !value.is_empty()).collect();
    if labels.is_empty() { Err(v.mistake(v.t("ui-no-new-label"))) } else { Ok(labels) }
}
