//! Additions to an item's entry: labels, a longer term, a restriction, a class, a correction.

use maud::html;
use strongroom_profile::words::{DISC, Of};
use strongroom_proto::admin::ListDevicesRequest;
use strongroom_proto::catalog::{
    ClassifyItemRequest, CorrectCameraRequest, CorrectItemRequest, ExtendItemRequest, Item, LabelItemRequest,
    RestrictItemRequest, TriggerItemRequest, UnrestrictItemRequest, WithdrawItemRequest,
};
use strongroom_proto::request;

use super::entry;
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::{self, Tone, effect, item_address};
use crate::reply::{Answer, Page};
use crate::sign::Signing;
use crate::time;
use crate::words::t;

pub(super) async fn extend(v: &PageRequest) -> Answer {
    let item = entry(v).await?;
    let until = time::until(v, item.kept_until_unix_ms);
    form(v, &item, v.t("ui-keep-longer"))
        .about(t!(v, "item-extend-help", until))
        .field(Field::date("until", v.t("item-keep-until")))
        .field(Field::reason(v))
        .filled(v)?;
    let (item_id, until_unix_ms) = (item.item_id.clone(), v.day_end("until")?);
    let request = ExtendItemRequest { item_id, until_unix_ms, reason: v.text("reason"), ..Default::default() };
    v.submit(request, &item_address(&item.item_id)).await
}

pub(super) async fn label(v: &PageRequest) -> Answer {
    let item = entry(v).await?;
    let missing = item.labels_missing.iter().filter(|name| !item.labels.contains_key(*name));
    let names: Vec<_> = missing.chain(item.labels.keys()).collect();
    let mut form = form(v, &item, v.t("ui-label")).about(v.t("item-label-help"));
    for name in &names {
        let before = item.labels.get(*name).cloned().unwrap_or_default();
        let field = Field::text(&format!("label.{name}"), &v.word(Of::Label, name)).preset(&before);
        let field = field.required_as(if before.is_empty() { v.t("item-label-required") } else { "" });
        // Only what this person changes is sent, so that a colleague's newer label stays.
        form = form.field(field).field(Field::hidden(&format!("before.{name}"), before));
    }
    let suggested = v.words(Of::Label).into_iter().filter(|(code, _)| !names.contains(&code)).collect();
    form.field(Field::suggest("name", v.t("ui-another-label-its-name"), suggested).optional())
        .field(Field::text("value", v.t("ui-another-label-its-text")).optional())
        .button(v.t("ui-save-labels"))
        .filled(v)?;
    let typed = names.iter().map(|name| ((*name).clone(), v.text(&format!("label.{name}"))));
    let mut labels: Vec<_> =
        typed.filter(|(name, value)| !value.is_empty() && value != v.get(&format!("before.{name}"))).collect();
    labels.extend((v.has("name") || v.has("value")).then(|| (v.text("name"), v.text("value"))));
    if labels.is_empty() {
        return Err(v.mistake(v.t("ui-no-new-label")));
    }
    labels.sort();
    for (name, value) in labels {
        v.ask(LabelItemRequest { item_id: item.item_id.clone(), name, value, ..Default::default() }).await?;
    }
    v.done(&item_address(&item.item_id))
}

pub(super) async fn disc(v: &PageRequest) -> Answer {
    let item = entry(v).await?;
    let ask = format!("/requests/new?item={}", hex::encode(&item.item_id));
    form(v, &item, v.t("item-record-its-disc"))
        .about(html! {
            (v.t("item-disc-help"))
            (parts::button(v, &ask, v.t("item-ask-for-it")))
        })
        .field(Field::text("disc", v.t("item-number-and-place-disc")))
        .filled(v)?;
    let (item_id, name) = (item.item_id.clone(), DISC.to_owned());
    let request = LabelItemRequest { item_id, name, value: v.text("disc"), ..Default::default() };
    v.submit(request, &item_address(&item.item_id)).await
}

pub(super) async fn keep(v: &PageRequest) -> Answer {
    let item = entry(v).await?;
    let triggers =
        v.profile_of(std::slice::from_ref(&item)).await?.long_term.map(|long| long.triggers).unwrap_or_default();
    if triggers.is_empty() {
        let page = Page::new(v.t("ui-keep-without-end")).crumb(item_address(&item.item_id), parts::item_name(v, &item));
        return page.show(parts::note(Tone::Blue, v.t("item-no-triggers")));
    }
    let choices = triggers.into_iter().map(|trigger| (trigger.code, trigger.words)).collect();
    form(v, &item, v.t("ui-keep-without-end"))
        .about(v.t("item-keep-help"))
        .field(Field::choice("code", v.t("ui-circumstance"), choices))
        .field(Field::area("basis", v.t("ui-basis")))
        .field(Field::check("only_this", v.t("item-keep-only-this-item")))
        .filled(v)?;
    let (code, basis, only_this) = (v.text("code"), v.text("basis"), v.has("only_this"));
    let request = TriggerItemRequest { item_id: item.item_id.clone(), code, basis, only_this, ..Default::default() };
    v.submit(request, &item_address(&item.item_id)).await
}

pub(super) async fn restrict(v: &PageRequest) -> Answer {
    let item = entry(v).await?;
    let kinds = v.values("restriction", &["personal-information", "non-duty", "suspected-secret"]);
    let others = v.items(&item.recording_item_ids).await;
    form(v, &item, v.t("item-restrict"))
        .about(v.t("item-restrict-help"))
        .about(html! { @if !others.is_empty() { p { (v.t("item-restrict-reaches")) } (parts::items(v, &others)) } })
        .field(Field::choice("kind", v.t("ui-kind"), kinds))
        .field(Field::reason(v))
        .filled(v)?;
    let (kind, reason) = (v.text("kind"), v.text("reason"));
    let request = RestrictItemRequest { item_id: item.item_id.clone(), kind, reason, ..Default::default() };
    v.client.refuse_replacing_restriction(&request).await?;
    v.submit(request, &item_address(&item.item_id)).await
}

pub(super) async fn unrestrict(v: &PageRequest) -> Answer {
    let item = entry(v).await?;
    let choices = item.restrictions.iter().map(|one| {
        let record = t!(v, "ui-record-number", record = parts::count(one.record_seq));
        (one.record_seq.to_string(), format!("{} · {record}", v.value("restriction", &one.kind)))
    });
    let mut form = form(v, &item, v.t("item-end-restriction"));
    if !item.restrictions.is_empty() {
        form = form.about(super::restrictions(v, &item)).field(Field::choice(
            "record",
            v.t("item-which-restriction"),
            choices.collect(),
        ));
    }
    form.field(Field::reason(v)).filled(v)?;
    // An item's only restriction needs no naming, which the rules before version 6 would refuse.
    let is_only = |seq: &u64| matches!(&item.restrictions[..], [one] if one.record_seq == *seq && one.set_on_item_id == item.item_id);
    let request = UnrestrictItemRequest {
        restriction_record_seq: v.optional("record")?.filter(|seq| !is_only(seq)),
        ..request!(UnrestrictItemRequest { item_id: item.item_id.clone(), reason: v.text("reason") })
    };
    effect::submit(v, v.t("item-end-restriction"), request, &item_address(&item.item_id)).await
}

pub(super) async fn withdraw(v: &PageRequest) -> Answer {
    let item = entry(v).await?;
    let requests = format!("/requests?item={}", hex::encode(&item.item_id));
    form(v, &item, v.t("item-withdraw"))
        .about(v.t("item-withdraw-help"))
        .about(html! {
            (v.t("item-tell-receivers"))
            (parts::link(v, &requests, v.t("item-its-requests")))
        })
        .field(Field::reason(v))
        .filled(v)?;
    let request = request!(WithdrawItemRequest { item_id: item.item_id.clone(), reason: v.text("reason") });
    v.submit(request, &item_address(&item.item_id)).await
}

pub(super) async fn classify(v: &PageRequest) -> Answer {
    let item = entry(v).await?;
    let classes = v.values("class", &["open", "personal-privacy", "trade-secret", "state-secret"]);
    let lift = Field::check("lift", v.t("item-lift-class")).hint(v.t("item-lift-class-help"));
    form(v, &item, v.t("item-classify"))
        .about(v.t("item-classify-help"))
        .about(parts::protections(v, [], item.classes.iter().chain([&item.class])))
        .field(Field::choice("class", v.t("item-class"), classes).preset(&item.class))
        .fields((!item.classes.is_empty()).then_some(lift))
        .field(Field::area("basis", v.t("ui-basis")))
        .filled(v)?;
    let request = request!(ClassifyItemRequest { item_id: item.item_id.clone(), basis: v.text("basis") });
    let request = match v.has("lift") {
        true => ClassifyItemRequest { lifted_class: v.text("class"), ..request },
        false => ClassifyItemRequest { class: v.text("class"), ..request },
    };
    v.client.refuse_replacing_class(&request).await?;
    effect::submit(v, v.t("item-classify"), request, &item_address(&item.item_id)).await
}

pub(super) async fn correct(v: &PageRequest) -> Answer {
    let item = entry(v).await?;
    let example = t!(v, "item-now-leave-empty-keep", recorded_start = time::full(item.recorded_start_unix_ms));
    form(v, &item, v.t("item-correct-times-or-type"))
        .field(Field::text("start", v.t("ui-start-device-time")).hint(example).optional())
        .field(Field::number("seconds", v.t("item-length-in-seconds")).hint(v.t("item-length-help")).optional())
        .field(
            Field::choice("type", v.t("item-media-type"), v.values("media type", &["video", "audio", "photo"]))
                .optional(),
        )
        .field(Field::reason(v))
        .filled(v)?;
    let start = v.optional::<strongroom_types::UnixMillis>("start")?.map(|at| at.0);
    let end = |seconds: u32| start.unwrap_or(item.recorded_start_unix_ms).saturating_add(i64::from(seconds) * 1000);
    let request = CorrectItemRequest {
        item_id: item.item_id.clone(),
        recorded_start_unix_ms: start,
        recorded_end_unix_ms: v.optional("seconds")?.map(end),
        media_type: v.text("type"),
        reason: v.text("reason"),
        ..Default::default()
    };
    v.submit(request, &item_address(&item.item_id)).await
}

pub(super) async fn camera(v: &PageRequest) -> Answer {
    let (item, title) = (entry(v).await?, v.t("item-correct-camera"));
    let mut cameras = v.ask(ListDevicesRequest {}).await?.devices;
    cameras.retain(|one| one.device_id != item.device_id);
    cameras.sort_by_key(|one| one.unit_id != item.unit_id);
    let cameras = cameras.into_iter().map(|one| (one.device_id, v.unit(&one.unit_id))).collect();
    form(v, &item, title)
        .about(t!(v, "item-correct-camera-help", device = item.device_id.as_str()))
        .field(Field::suggest("device", v.t("item-camera-that-recorded"), cameras))
        .field(Field::reason(v))
        .button(v.t("ui-go-on-to-sign"))
        .filled(v)?;
    let (device_id, item_ids, reason) = (v.text("device"), vec![item.item_id.clone()], v.text("reason"));
    let request = CorrectCameraRequest { device_id, item_ids, reason, ..Default::default() };
    Signing::new(title, item_address(&item.item_id)).effect_of(&request).submit(v, request).await
}

fn form(v: &PageRequest, item: &Item, title: &str) -> Form {
    Form::new(title, item_address(&item.item_id)).about(parts::item(v, item))
}
