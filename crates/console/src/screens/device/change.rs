//! Forms for the register of a device.

use maud::html;
use strongroom_profile::{act::Act, equipment::DeviceType};
use strongroom_proto::admin::{AddDeviceRequest, Device};
use strongroom_proto::device::{
    AnswerOfferRequest, ConfirmFaultRequest, CorrectEntryRequest, DockDeviceRequest, HandOverDeviceRequest,
    IssueDeviceRequest, MoveDeviceRequest, NumberDeviceRequest, ReportFaultRequest, ReportLossRequest,
    RestoreDeviceRequest, ReturnDeviceRequest, SendToRepairRequest,
};
use strongroom_proto::request;
use strongroom_proto::secret::SealDeviceRequest;
use strongroom_types::Role;

use super::{back, read};
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::{address_of, named};
use crate::parts::{self, Tone};
use crate::pick;
use crate::reply::{Answer, Stop};
use crate::words::t;

pub(super) async fn add(v: &PageRequest) -> Answer {
    let kinds = DeviceType::ALL.map(|one| (one.name().to_owned(), super::kind(v, one.name()))).into();
    Form::new(v.t("device-register-device"), "/devices")
        .field(Field::text("device", v.t("device-register-number")).hint(v.t("ui-cannot-changed-later")))
        .field(pick::unit(v))
        .field(Field::choice("kind", v.t("device-kind"), kinds).preset(DeviceType::Bwc.name()))
        .field(Field::text("model", v.t("ui-brand-and-model")))
        .field(Field::text("asset", v.t("ui-asset-number")).optional())
        .field(accessories(v, ""))
        .filled(v)?;
    let device = Device {
        device_id: v.text("device"),
        unit_id: v.text("unit"),
        device_type: v.text("kind"),
        brand_model: v.text("model"),
        asset_no: v.text("asset"),
        accessories: v.text("accessories"),
        custodian: String::new(),
    };
    let request = AddDeviceRequest { device: Some(device), ..Default::default() };
    v.submit(request, &address_of("device", &v.text("device"))).await
}

pub(super) async fn issue(v: &PageRequest) -> Answer {
    giving(v, v.t("device-issue-device")).await?.filled(v)?;
    let request =
        request!(IssueDeviceRequest { device_id: v.text("id"), to: v.text("to"), accessories: v.text("accessories") });
    v.submit(request, &back(v)).await
}

pub(super) async fn hand_over(v: &PageRequest) -> Answer {
    giving(v, v.t("device-hand-device-over")).await?.fields([left_on_it(v), content(v)]).filled(v)?;
    let (to, accessories, content, un_ingested) =
        (v.text("to"), v.text("accessories"), v.text("content"), v.optional("left")?);
    let request =
        HandOverDeviceRequest { device_id: v.text("id"), to, accessories, content, un_ingested, ..Default::default() };
    v.submit(request, &back(v)).await
}

pub(super) async fn give_back(v: &PageRequest) -> Answer {
    let one = read(v).await?;
    form(v, v.t("device-return-device"))
        .about(t!(v, "device-return-help", custodian = v.role("custodian")))
        .fields([accessories(v, &one.accessories), left_on_it(v), content(v)])
        .filled(v)?;
    let (accessories, content, un_ingested) = (v.text("accessories"), v.text("content"), v.optional("left")?);
    let request =
        ReturnDeviceRequest { device_id: v.text("id"), accessories, content, un_ingested, ..Default::default() };
    v.submit(request, &back(v)).await
}

pub(super) async fn accept(v: &PageRequest) -> Answer {
    v.submit(AnswerOfferRequest { device_id: v.text("id"), ..Default::default() }, &back(v)).await
}

pub(super) async fn decline(v: &PageRequest) -> Answer {
    form(v, v.t("device-end-hand-over")).field(Field::reason(v)).filled(v)?;
    let request = request!(AnswerOfferRequest { device_id: v.text("id"), declined: true, reason: v.text("reason") });
    v.submit(request, &back(v)).await
}

pub(super) async fn fault(v: &PageRequest) -> Answer {
    let one = read(v).await?;
    let people = pick::people(v, &[Role::UnitHead, Role::Custodian], &one.unit_id, &[]).await?;
    form(v, v.t("device-report-fault"))
        .about(v.t("device-fault-help"))
        .field(Field::area("fault", v.t("device-fault")))
        .field(pick::now(v, "at", v.t("device-found-at")))
        .field(Field::suggest("reported_to", v.t("ui-reported-to"), people))
        .filled(v)?;
    let (found_unix_ms, fault, reported_to) = (v.instant("at")?, v.text("fault"), v.text("reported_to"));
    let request = request!(ReportFaultRequest { device_id: v.text("id"), found_unix_ms, fault, reported_to });
    v.submit(request, &back(v)).await
}

pub(super) async fn confirm(v: &PageRequest) -> Answer {
    v.submit(ConfirmFaultRequest { device_id: v.text("id"), ..Default::default() }, &back(v)).await
}

pub(super) async fn repair(v: &PageRequest) -> Answer {
    form(v, v.t("device-send-to-repair"))
        .field(Field::text("repairer", v.t("device-who-repairs-it")))
        .field(left_on_it(v))
        .field(Field::area("explanation", v.t("device-not-ingested-reason")).optional())
        .filled(v)?;
    let (repairer, un_ingested, explanation) = (v.text("repairer"), v.optional("left")?, v.text("explanation"));
    let request =
        SendToRepairRequest { device_id: v.text("id"), repairer, un_ingested, explanation, ..Default::default() };
    v.submit(request, &back(v)).await
}

pub(super) async fn loss(v: &PageRequest) -> Answer {
    form(v, v.t("device-report-it-lost"))
        .about(v.t("device-head-unit-told"))
        .field(pick::now(v, "at", v.t("device-noticed-at")))
        .field(Field::area("text", v.t("device-how-it-happened")))
        .filled(v)?;
    let request = request!(ReportLossRequest {
        device_id: v.text("id"),
        noticed_unix_ms: v.instant("at")?,
        circumstances: v.text("text")
    });
    v.submit(request, &back(v)).await
}

pub(super) async fn seal(v: &PageRequest) -> Answer {
    let one = read(v).await?;
    let people = pick::people(v, Act::SecretSealDevice.roles(), &one.unit_id, &[]).await?;
    form(v, v.t("device-seal-as-secret"))
        .about(parts::note(Tone::Amber, v.t("device-secret-help")))
        .field(Field::text("envelope", v.t("device-number-of-seal")))
        .field(Field::choice("found_by", v.t("device-found-by"), people).preset(&v.me.name))
        .field(Field::text("activity", v.t("device-number-of-activity")).optional())
        .field(Field::reason(v))
        .filled(v)?;
    let (envelope, found_by, reason, activity_id) =
        (v.text("envelope"), v.text("found_by"), v.text("reason"), v.text("activity"));
    let request = request!(SealDeviceRequest { device_id: v.text("id"), envelope, found_by, reason, activity_id });
    v.submit(request, &back(v)).await
}

pub(super) async fn restore(v: &PageRequest) -> Answer {
    form(v, v.t("device-take-back-into-store")).field(Field::area("note", v.t("device-restore-reason"))).filled(v)?;
    let request = RestoreDeviceRequest { device_id: v.text("id"), note: v.text("note"), ..Default::default() };
    v.submit(request, &back(v)).await
}

pub(super) async fn check(v: &PageRequest) -> Answer {
    let answers =
        vec![("true".to_owned(), v.t("device-yes").to_owned()), ("false".to_owned(), v.t("device-no").to_owned())];
    form(v, v.t("device-record-check-title"))
        .field(
            Field::number("offset", v.t("device-seconds-clock-ahead")).hint(v.t("device-clock-offset-help")).optional(),
        )
        .field(Field::text("against", v.t("device-compared-with")).preset(v.t("device-beijing-time")))
        .field(left_on_it(v))
        .field(Field::number("battery", v.t("device-battery-in-percent")).optional())
        .field(Field::choice("shows_time", v.t("device-its-picture-shows-time"), answers).optional())
        .filled(v)?;
    let offset = v.optional::<i32>("offset")?;
    let request = DockDeviceRequest {
        device_id: v.text("id"),
        offset_ms: i64::from(offset.unwrap_or(0)) * 1000,
        clock_unmeasured: offset.is_none(),
        against: v.text("against"),
        battery_percent: v.optional("battery")?,
        un_ingested: v.parse("left")?,
        shows_time: v.optional("shows_time")?,
        ..Default::default()
    };
    v.submit(request, &back(v)).await
}

pub(super) async fn numbers(v: &PageRequest) -> Answer {
    let field = Field::area("numbers", v.t("device-its-numbers")).optional().preset(read(v).await?.numbers.join("\n"));
    form(v, v.t("device-enter-its-numbers")).field(field.hint(v.t("device-numbers-help"))).filled(v)?;
    let numbers = v.get("numbers").lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect();
    v.submit(NumberDeviceRequest { device_id: v.text("id"), numbers, ..Default::default() }, &back(v)).await
}

pub(super) async fn give_away(v: &PageRequest) -> Answer {
    let one = read(v).await?;
    let others = v.units().into_iter().filter(|(id, _)| *id != one.unit_id).collect();
    form(v, v.t("device-move"))
        .field(Field::choice("unit", v.t("case-receiving-unit"), others))
        .field(Field::time("since", v.t("device-moved-at")).hint(v.t("device-moved-at-help")).optional())
        .field(Field::reason(v))
        .filled(v)?;
    let (to_unit_id, reason, since_unix_ms) = (v.text("unit"), v.text("reason"), pick::instant(v, "since")?);
    let request =
        MoveDeviceRequest { device_id: v.text("id"), to_unit_id, reason, since_unix_ms, ..Default::default() };
    // The custodian of the old unit can no longer open the device's page.
    v.submit(request, "/devices").await
}

pub(super) async fn correct(v: &PageRequest) -> Answer {
    let entry: u64 = v.parse("entry")?;
    let mut wrong = super::entries(v, entry).await?.into_iter().find(|one| one.number == entry).unwrap_or_default();
    if ["issue", "hand-over", "return"].contains(&wrong.kind.as_str()) {
        // That none were entered may be the mistake.
        wrong.details.entry("accessories".to_owned()).or_default();
    }
    let fields = wrong.details.iter().map(|(name, value)| (name.clone(), super::detail(v, name, value))).collect();
    form(v, &t!(v, "device-correct-entry", entry))
        .about(v.t("device-correct-help"))
        .field(Field::choice("field", v.t("device-what-is-wrong"), fields))
        .field(Field::text("value", v.t("device-what-is-right")))
        .field(Field::reason(v))
        .filled(v)?;
    let (field, value, reason) = (v.text("field"), v.text("value"), v.text("reason"));
    let request = CorrectEntryRequest { device_id: v.text("id"), entry, field, value, reason, ..Default::default() };
    v.submit(request, &back(v)).await
}

/// The form of the giver's step to a person.
async fn giving(v: &PageRequest, title: &str) -> Result<Form, Stop> {
    let one = read(v).await?;
    let people = pick::allowed(v, Act::DeviceAccept.roles(), &one.unit_id).await?;
    Ok(form(v, title)
        .about(v.t("device-hand-over-help"))
        .field(Field::choice("to", v.t("device-to"), people))
        .field(accessories(v, &one.accessories)))
}

fn form(v: &PageRequest, title: &str) -> Form {
    Form::new(title, back(v)).about(html! { b { (v.t("device-name-prefix")) (named(v, "device", v.get("id"))) } })
}

fn accessories(v: &PageRequest, usual: &str) -> Field {
    Field::text("accessories", v.t("ui-accessories")).optional().preset(usual)
}

fn content(v: &PageRequest) -> Field {
    Field::text("content", v.t("device-what-was-recorded")).optional()
}

fn left_on_it(v: &PageRequest) -> Field {
    Field::number("left", v.t("device-recordings-on-not-ingested")).hint(v.t("device-files-left-help"))
}
