//! Additions to an item's entry: labels, a longer term, a restriction, a class, a correction.

use maud::html;
use strongroom_profile::words::{DISC, Of};
use strongroom_proto::admin::ListDevicesRequest;
use strongroom_proto::catalog::{
    ClassifyItemRequest, CorrectCameraRequest, CorrectItemRequest, ExtendItemRequest, Item, LabelItemRequest,
    RestrictItemRequest, TriggerItemRequest, UnrestrictItemRequest, WithdrawItemRequest,
};
use strongroom_proto::request;

use super::fetch_item;
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::{self, Tone, effect, item_address};
use crate::reply::{Answer, Page};
use crate::sign::Signing;
use crate::time;
use crate::words::t;

pub(super) async fn extend_retention(v: &PageRequest) -> Answer {
    let item = fetch_item(v).await?;
    let until = time::format_last_day(v, item.kept_until_unix_ms);
    form_with_item_card(v, &item, v.translate("ui-keep-longer"))
        .with_introduction(t!(v, "item-extend-help", until))
        .with_field(Field::date("until", v.translate("item-keep-until")))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let item_id = item.item_id.clone();
    let until_unix_ms = v.parse_day_end("until")?;
    let request = ExtendItemRequest { item_id, until_unix_ms, reason: v.param_line("reason"), ..Default::default() };
    v.call_and_redirect(request, &item_address(&item.item_id)).await
}

pub(super) async fn edit_labels(v: &PageRequest) -> Answer {
    let item = fetch_item(v).await?;
    let missing = item.labels_missing.iter().filter(|name| !item.labels.contains_key(*name));
    let names: Vec<_> = missing.chain(item.labels.keys()).collect();
    let mut form =
        form_with_item_card(v, &item, v.translate("ui-label")).with_introduction(v.translate("item-label-help"));
    for name in &names {
        let before = item.labels.get(*name).cloned().unwrap_or_default();
        let field =
            Field::text(&format!("label.{name}"), &v.agency_word_for_code(Of::Label, name)).with_initial_value(&before);
        let field =
            field.conditionally_required(if before.is_empty() { v.translate("item-label-required") } else { "" });
        // Only what this person changes is sent, so that a colleague's newer label stays.
        form = form.with_field(field).with_field(Field::hidden(&format!("before.{name}"), before));
    }
    let suggested = v.agency_code_choices(Of::Label).into_iter().filter(|(code, _)| !names.contains(&code)).collect();
    form.with_field(
        Field::text_with_suggestions("name", v.translate("ui-another-label-its-name"), suggested).optional(),
    )
    .with_field(Field::text("value", v.translate("ui-another-label-its-text")).optional())
    .with_button_label(v.translate("ui-save-labels"))
    .show_until_filled(v)?;
    let typed = names.iter().map(|name| ((*name).clone(), v.param_line(&format!("label.{name}"))));
    let mut labels: Vec<_> =
        typed.filter(|(name, value)| !value.is_empty() && value != v.param(&format!("before.{name}"))).collect();
    labels.extend((v.has_param("name") || v.has_param("value")).then(|| (v.param_line("name"), v.param_line("value"))));
    if labels.is_empty() {
        return Err(v.invalid_input_error(v.translate("ui-no-new-label")));
    }
    labels.sort();
    for (name, value) in labels {
        v.call_cluster(LabelItemRequest { item_id: item.item_id.clone(), name, value, ..Default::default() }).await?;
    }
    v.redirect_with_done_notice(&item_address(&item.item_id))
}

pub(super) async fn label_with_disc_number(v: &PageRequest) -> Answer {
    let item = fetch_item(v).await?;
    let ask = format!("/requests/new?item={}", hex::encode(&item.item_id));
    form_with_item_card(v, &item, v.translate("item-record-its-disc"))
        .with_introduction(html! {
            (v.translate("item-disc-help"))
            (parts::secondary_button(v, &ask, v.translate("item-ask-for-it")))
        })
        .with_field(Field::text("disc", v.translate("item-number-and-place-disc")))
        .show_until_filled(v)?;
    let item_id = item.item_id.clone();
    let name = DISC.to_owned();
    let request = LabelItemRequest { item_id, name, value: v.param_line("disc"), ..Default::default() };
    v.call_and_redirect(request, &item_address(&item.item_id)).await
}

pub(super) async fn keep_long_term(v: &PageRequest) -> Answer {
    let item = fetch_item(v).await?;
    let triggers = v
        .fetch_profile_of_items(std::slice::from_ref(&item))
        .await?
        .long_term
        .map(|long| long.triggers)
        .unwrap_or_default();
    if triggers.is_empty() {
        let page = Page::new(v.translate("ui-keep-without-end"))
            .with_breadcrumb(item_address(&item.item_id), parts::item_name(v, &item));
        return page.into_answer(parts::callout(Tone::Blue, v.translate("item-no-triggers")));
    }
    let choices = triggers.into_iter().map(|trigger| (trigger.code, trigger.words)).collect();
    form_with_item_card(v, &item, v.translate("ui-keep-without-end"))
        .with_introduction(v.translate("item-keep-help"))
        .with_field(Field::dropdown("code", v.translate("ui-circumstance"), choices))
        .with_field(Field::text_area("basis", v.translate("ui-basis")))
        .with_field(Field::checkbox("only_this", v.translate("item-keep-only-this-item")))
        .show_until_filled(v)?;
    let code = v.param_line("code");
    let basis = v.param_line("basis");
    let only_this = v.has_param("only_this");
    let request = TriggerItemRequest { item_id: item.item_id.clone(), code, basis, only_this, ..Default::default() };
    v.call_and_redirect(request, &item_address(&item.item_id)).await
}

pub(super) async fn restrict(v: &PageRequest) -> Answer {
    let item = fetch_item(v).await?;
    let kinds = v.code_choices("restriction", &["personal-information", "non-duty", "suspected-secret"]);
    let others = v.fetch_items_for_cards(&item.recording_item_ids).await;
    form_with_item_card(v, &item, v.translate("item-restrict"))
        .with_introduction(v.translate("item-restrict-help"))
        .with_introduction(
            html! { @if !others.is_empty() { p { (v.translate("item-restrict-reaches")) } (parts::item_cards(v, &others)) } },
        )
        .with_field(Field::dropdown("kind", v.translate("ui-kind"), kinds))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let kind = v.param_line("kind");
    let reason = v.param_line("reason");
    let request = RestrictItemRequest { item_id: item.item_id.clone(), kind, reason, ..Default::default() };
    v.call_and_redirect(request, &item_address(&item.item_id)).await
}

pub(super) async fn unrestrict(v: &PageRequest) -> Answer {
    let item = fetch_item(v).await?;
    let choices = item.restrictions.iter().map(|one| {
        let record = t!(v, "ui-record-number", record = parts::format_count(one.record_seq));
        let at = one.set_at_unix_ms.map(time::format_date_time).unwrap_or_default();
        let mut words = vec![v.translate_code("restriction", &one.kind), one.set_by.clone(), at, record];
        words.retain(|word| !word.is_empty());
        (one.record_seq.to_string(), words.join(" · "))
    });
    let mut form = form_with_item_card(v, &item, v.translate("item-end-restriction"));
    if !item.restrictions.is_empty() {
        form = form.with_introduction(super::restrictions_html(v, &item)).with_field(Field::dropdown(
            "record",
            v.translate("item-which-restriction"),
            choices.collect(),
        ));
    }
    form.with_field(Field::reason_text_area(v)).show_until_filled(v)?;
    let request = UnrestrictItemRequest {
        restriction_record_seq: v.parse_optional_param("record")?,
        ..request!(UnrestrictItemRequest { item_id: item.item_id.clone(), reason: v.param_line("reason") })
    };
    effect::confirm_effect_and_submit(v, v.translate("item-end-restriction"), request, &item_address(&item.item_id))
        .await
}

pub(super) async fn withdraw_derived_item(v: &PageRequest) -> Answer {
    let item = fetch_item(v).await?;
    let requests = format!("/requests?item={}", hex::encode(&item.item_id));
    form_with_item_card(v, &item, v.translate("item-withdraw"))
        .with_introduction(v.translate("item-withdraw-help"))
        .with_introduction(html! {
            (v.translate("item-tell-receivers"))
            (parts::link_if_allowed(v, &requests, v.translate("item-its-requests")))
        })
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request = request!(WithdrawItemRequest { item_id: item.item_id.clone(), reason: v.param_line("reason") });
    v.call_and_redirect(request, &item_address(&item.item_id)).await
}

pub(super) async fn classify(v: &PageRequest) -> Answer {
    let item = fetch_item(v).await?;
    let classes = v.code_choices("class", &["open", "personal-privacy", "trade-secret", "state-secret"]);
    let lift = Field::checkbox("lift", v.translate("item-lift-class")).with_hint(v.translate("item-lift-class-help"));
    form_with_item_card(v, &item, v.translate("item-classify"))
        .with_introduction(v.translate("item-classify-help"))
        .with_introduction(parts::restriction_and_class_tags(v, [], item.classes.iter().chain([&item.class])))
        .with_field(Field::dropdown("class", v.translate("item-class"), classes).with_initial_value(&item.class))
        .with_fields((!item.classes.is_empty()).then_some(lift))
        .with_field(Field::text_area("basis", v.translate("ui-basis")))
        .show_until_filled(v)?;
    let request = request!(ClassifyItemRequest { item_id: item.item_id.clone(), basis: v.param_line("basis") });
    let request = match v.has_param("lift") {
        true => ClassifyItemRequest { lifted_class: v.param_line("class"), ..request },
        false => ClassifyItemRequest { class: v.param_line("class"), ..request },
    };
    effect::confirm_effect_and_submit(v, v.translate("item-classify"), request, &item_address(&item.item_id)).await
}

pub(super) async fn correct_times_or_type(v: &PageRequest) -> Answer {
    let item = fetch_item(v).await?;
    let example =
        t!(v, "item-now-leave-empty-keep", recorded_start = time::format_date_time(item.recorded_start_unix_ms));
    form_with_item_card(v, &item, v.translate("item-correct-times-or-type"))
        .with_field(Field::text("start", v.translate("ui-start-device-time")).with_hint(example).optional())
        .with_field(
            Field::number("seconds", v.translate("item-length-in-seconds"))
                .with_hint(v.translate("item-length-help"))
                .optional(),
        )
        .with_field(
            Field::dropdown(
                "type",
                v.translate("item-media-type"),
                v.code_choices("media type", &["video", "audio", "photo"]),
            )
            .optional(),
        )
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let start = v.parse_optional_param::<strongroom_types::UnixMillis>("start")?.map(|at| at.0);
    let end = |seconds: u32| start.unwrap_or(item.recorded_start_unix_ms).saturating_add(i64::from(seconds) * 1000);
    let request = CorrectItemRequest {
        item_id: item.item_id.clone(),
        recorded_start_unix_ms: start,
        recorded_end_unix_ms: v.parse_optional_param("seconds")?.map(end),
        media_type: v.param_line("type"),
        reason: v.param_line("reason"),
        ..Default::default()
    };
    v.call_and_redirect(request, &item_address(&item.item_id)).await
}

pub(super) async fn correct_camera(v: &PageRequest) -> Answer {
    let item = fetch_item(v).await?;
    let title = v.translate("item-correct-camera");
    let mut cameras = v.call_cluster(ListDevicesRequest {}).await?.devices;
    cameras.retain(|one| one.device_id != item.device_id);
    cameras.sort_by_key(|one| one.unit_id != item.unit_id);
    let cameras = cameras.into_iter().map(|one| (one.device_id, v.unit_name(&one.unit_id))).collect();
    form_with_item_card(v, &item, title)
        .with_introduction(t!(v, "item-correct-camera-help", device = item.device_id.as_str()))
        .with_field(Field::text_with_suggestions("device", v.translate("item-camera-that-recorded"), cameras))
        .with_field(Field::reason_text_area(v))
        .with_button_label(v.translate("ui-go-on-to-sign"))
        .show_until_filled(v)?;
    let device_id = v.param_line("device");
    let item_ids = vec![item.item_id.clone()];
    let reason = v.param_line("reason");
    let request = CorrectCameraRequest { device_id, item_ids, reason, ..Default::default() };
    Signing::new(title, item_address(&item.item_id)).with_effect_preview(&request).submit_and_redirect(v, request).await
}

fn form_with_item_card(v: &PageRequest, item: &Item, title: &str) -> Form {
    Form::new(title, item_address(&item.item_id)).with_introduction(parts::item_card(v, item))
}
