//! Forms for the register of a device.

use maud::html;
use strongroom_profile::{act::Act, equipment::DeviceType};
use strongroom_proto::admin::{AddDeviceRequest, Device};
use strongroom_proto::device::{
    AnswerOfferRequest, ConfirmFaultRequest, CorrectEntryRequest, DeviceState, DockDeviceRequest,
    HandOverDeviceRequest, IssueDeviceRequest, MoveDeviceRequest, NumberDeviceRequest, ReportFaultRequest,
    ReportLossRequest, RestoreDeviceRequest, ReturnDeviceRequest, SendToRepairRequest,
};
use strongroom_proto::request;
use strongroom_proto::secret::SealDeviceRequest;
use strongroom_types::Role;
use strongroom_types::states::DevicePlace;

use super::{device_page_address, fetch_device};
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::{address_by_kind_and_id, link_by_id};
use crate::parts::{self, Tone};
use crate::pick;
use crate::reply::{Answer, Stop};
use crate::words::t;

pub(super) async fn register_device(v: &PageRequest) -> Answer {
    let kinds = DeviceType::ALL.map(|one| (one.name().to_owned(), super::device_type_text(v, one.name()))).into();
    Form::new(v.translate("device-register-device"), "/devices")
        .with_field(
            Field::text("device", v.translate("device-register-number"))
                .with_hint(v.translate("ui-cannot-changed-later")),
        )
        .with_field(pick::unit_field(v))
        .with_field(
            Field::dropdown("kind", v.translate("device-kind"), kinds).with_initial_value(DeviceType::Bwc.name()),
        )
        .with_field(Field::text("model", v.translate("ui-brand-and-model")))
        .with_field(Field::text("asset", v.translate("ui-asset-number")).optional())
        .with_field(accessories_field(v, ""))
        .show_until_filled(v)?;
    let device = Device {
        device_id: v.param_line("device"),
        unit_id: v.param_line("unit"),
        device_type: v.param_line("kind"),
        brand_model: v.param_line("model"),
        asset_no: v.param_line("asset"),
        accessories: v.param_line("accessories"),
        custodian: String::new(),
    };
    let request = AddDeviceRequest { device: Some(device), ..Default::default() };
    v.call_and_redirect(request, &address_by_kind_and_id("device", &v.param_line("device"))).await
}

pub(super) async fn issue_device(v: &PageRequest) -> Answer {
    recipient_choice_form(v, v.translate("device-issue-device")).await?.show_until_filled(v)?;
    let request = request!(IssueDeviceRequest {
        device_id: v.param_line("id"),
        to: v.param_line("to"),
        accessories: v.param_line("accessories")
    });
    v.call_and_redirect(request, &device_page_address(v)).await
}

pub(super) async fn hand_over(v: &PageRequest) -> Answer {
    recipient_choice_form(v, v.translate("device-hand-device-over"))
        .await?
        .with_fields([files_left_field(v), recorded_content_field(v)])
        .show_until_filled(v)?;
    let to = v.param_line("to");
    let accessories = v.param_line("accessories");
    let content = v.param_line("content");
    let un_ingested = v.parse_optional_param("left")?;
    let request = HandOverDeviceRequest {
        device_id: v.param_line("id"),
        to,
        accessories,
        content,
        un_ingested,
        ..Default::default()
    };
    v.call_and_redirect(request, &device_page_address(v)).await
}

pub(super) async fn return_device(v: &PageRequest) -> Answer {
    let one = fetch_device(v).await?;
    device_form(v, v.translate("device-return-device"))
        .with_introduction(t!(v, "device-return-help", custodian = v.role_display_name("custodian")))
        .with_fields([accessories_field(v, &accessories_at_hand(&one)), files_left_field(v), recorded_content_field(v)])
        .show_until_filled(v)?;
    let accessories = v.param_line("accessories");
    let content = v.param_line("content");
    let un_ingested = v.parse_optional_param("left")?;
    let request =
        ReturnDeviceRequest { device_id: v.param_line("id"), accessories, content, un_ingested, ..Default::default() };
    v.call_and_redirect(request, &device_page_address(v)).await
}

pub(super) async fn accept_hand_over(v: &PageRequest) -> Answer {
    v.call_and_redirect(
        AnswerOfferRequest { device_id: v.param_line("id"), ..Default::default() },
        &device_page_address(v),
    )
    .await
}

pub(super) async fn decline_or_withdraw_hand_over(v: &PageRequest) -> Answer {
    device_form(v, v.translate("device-end-hand-over")).with_field(Field::reason_text_area(v)).show_until_filled(v)?;
    let request =
        request!(AnswerOfferRequest { device_id: v.param_line("id"), declined: true, reason: v.param_line("reason") });
    v.call_and_redirect(request, &device_page_address(v)).await
}

pub(super) async fn report_fault(v: &PageRequest) -> Answer {
    let one = fetch_device(v).await?;
    let people = pick::people_choices(v, &[Role::UnitHead, Role::Custodian], &one.unit_id, &[]).await?;
    device_form(v, v.translate("device-report-fault"))
        .with_introduction(v.translate("device-fault-help"))
        .with_field(Field::text_area("fault", v.translate("device-fault")))
        .with_field(pick::time_field_preset_to_now(v, "at", v.translate("device-found-at")))
        .with_field(Field::text_with_suggestions("reported_to", v.translate("ui-reported-to"), people))
        .show_until_filled(v)?;
    let found_unix_ms = v.parse_instant("at")?;
    let fault = v.param_line("fault");
    let reported_to = v.param_line("reported_to");
    let request = request!(ReportFaultRequest { device_id: v.param_line("id"), found_unix_ms, fault, reported_to });
    v.call_and_redirect(request, &device_page_address(v)).await
}

pub(super) async fn confirm_fault(v: &PageRequest) -> Answer {
    v.call_and_redirect(
        ConfirmFaultRequest { device_id: v.param_line("id"), ..Default::default() },
        &device_page_address(v),
    )
    .await
}

pub(super) async fn send_to_repair(v: &PageRequest) -> Answer {
    device_form(v, v.translate("device-send-to-repair"))
        .with_field(Field::text("repairer", v.translate("device-who-repairs-it")))
        .with_field(files_left_field(v))
        .with_field(Field::text_area("explanation", v.translate("device-not-ingested-reason")).optional())
        .show_until_filled(v)?;
    let repairer = v.param_line("repairer");
    let un_ingested = v.parse_optional_param("left")?;
    let explanation = v.param_line("explanation");
    let request =
        SendToRepairRequest { device_id: v.param_line("id"), repairer, un_ingested, explanation, ..Default::default() };
    v.call_and_redirect(request, &device_page_address(v)).await
}

pub(super) async fn report_loss(v: &PageRequest) -> Answer {
    device_form(v, v.translate("device-report-it-lost"))
        .with_introduction(v.translate("device-head-unit-told"))
        .with_field(pick::time_field_preset_to_now(v, "at", v.translate("device-noticed-at")))
        .with_field(Field::text_area("text", v.translate("device-how-it-happened")))
        .show_until_filled(v)?;
    let request = request!(ReportLossRequest {
        device_id: v.param_line("id"),
        noticed_unix_ms: v.parse_instant("at")?,
        circumstances: v.param_line("text")
    });
    v.call_and_redirect(request, &device_page_address(v)).await
}

pub(super) async fn seal_as_secret(v: &PageRequest) -> Answer {
    let one = fetch_device(v).await?;
    let people = pick::people_choices(v, Act::SecretSealDevice.roles(), &one.unit_id, &[]).await?;
    device_form(v, v.translate("device-seal-as-secret"))
        .with_introduction(parts::callout(Tone::Amber, v.translate("device-secret-help")))
        .with_field(Field::text("envelope", v.translate("device-number-of-seal")))
        .with_field(Field::dropdown("found_by", v.translate("device-found-by"), people).with_initial_value(&v.me.name))
        .with_field(Field::text("activity", v.translate("device-number-of-activity")).optional())
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let envelope = v.param_line("envelope");
    let found_by = v.param_line("found_by");
    let reason = v.param_line("reason");
    let activity_id = v.param_line("activity");
    let request =
        request!(SealDeviceRequest { device_id: v.param_line("id"), envelope, found_by, reason, activity_id });
    v.call_and_redirect(request, &device_page_address(v)).await
}

pub(super) async fn take_back_into_store(v: &PageRequest) -> Answer {
    device_form(v, v.translate("device-take-back-into-store"))
        .with_field(Field::text_area("note", v.translate("device-restore-reason")))
        .show_until_filled(v)?;
    let request =
        RestoreDeviceRequest { device_id: v.param_line("id"), note: v.param_line("note"), ..Default::default() };
    v.call_and_redirect(request, &device_page_address(v)).await
}

pub(super) async fn record_docking_check(v: &PageRequest) -> Answer {
    let answers = vec![
        ("true".to_owned(), v.translate("device-yes").to_owned()),
        ("false".to_owned(), v.translate("device-no").to_owned()),
    ];
    device_form(v, v.translate("device-record-check-title"))
        .with_field(
            Field::number("offset", v.translate("device-seconds-clock-ahead"))
                .with_hint(v.translate("device-clock-offset-help"))
                .optional(),
        )
        .with_field(
            Field::text("against", v.translate("device-compared-with"))
                .with_initial_value(v.translate("device-beijing-time")),
        )
        .with_field(files_left_field(v))
        .with_field(Field::text("battery", v.translate("device-battery-in-percent")).optional())
        .with_field(Field::dropdown("shows_time", v.translate("device-its-picture-shows-time"), answers).optional())
        .show_until_filled(v)?;
    let offset = v.parse_optional_param::<i32>("offset")?;
    let request = DockDeviceRequest {
        device_id: v.param_line("id"),
        offset_ms: i64::from(offset.unwrap_or(0)) * 1000,
        clock_unmeasured: offset.is_none(),
        against: v.param_line("against"),
        battery_percent: v.has_param("battery").then(|| v.parse_percent("battery")).transpose()?,
        un_ingested: v.parse_param("left")?,
        shows_time: v.parse_optional_param("shows_time")?,
        ..Default::default()
    };
    v.call_and_redirect(request, &device_page_address(v)).await
}

pub(super) async fn set_numbers(v: &PageRequest) -> Answer {
    let field = Field::text_area("numbers", v.translate("device-its-numbers"))
        .optional()
        .with_initial_value(fetch_device(v).await?.numbers.join("\n"));
    device_form(v, v.translate("device-enter-its-numbers"))
        .with_field(field.with_hint(v.translate("device-numbers-help")))
        .show_until_filled(v)?;
    let numbers =
        v.param("numbers").lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect();
    v.call_and_redirect(
        NumberDeviceRequest { device_id: v.param_line("id"), numbers, ..Default::default() },
        &device_page_address(v),
    )
    .await
}

pub(super) async fn move_to_other_unit(v: &PageRequest) -> Answer {
    let one = fetch_device(v).await?;
    let others = v.unit_choices().into_iter().filter(|(id, _)| *id != one.unit_id).collect();
    device_form(v, v.translate("device-move"))
        .with_field(Field::dropdown("unit", v.translate("case-receiving-unit"), others))
        .with_field(
            Field::date_time("since", v.translate("device-moved-at"))
                .with_hint(v.translate("device-moved-at-help"))
                .optional(),
        )
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let to_unit_id = v.param_line("unit");
    let reason = v.param_line("reason");
    let since_unix_ms = pick::parse_optional_instant(v, "since")?;
    let request =
        MoveDeviceRequest { device_id: v.param_line("id"), to_unit_id, reason, since_unix_ms, ..Default::default() };
    // The custodian of the old unit can no longer open the device's page.
    v.call_and_redirect(request, "/devices").await
}

pub(super) async fn correct_register_entry(v: &PageRequest) -> Answer {
    let entry: u64 = v.parse_param("entry")?;
    let mut wrong =
        super::fetch_register_entries(v, entry).await?.into_iter().find(|one| one.number == entry).unwrap_or_default();
    if ["issue", "hand-over", "return"].contains(&wrong.kind.as_str()) {
        // That none were entered may be the mistake.
        wrong.details.entry("accessories".to_owned()).or_default();
    }
    let fields =
        wrong.details.iter().map(|(name, value)| (name.clone(), super::entry_detail_text(v, name, value))).collect();
    device_form(v, &t!(v, "device-correct-entry", entry))
        .with_introduction(v.translate("device-correct-help"))
        .with_field(Field::dropdown("field", v.translate("device-what-is-wrong"), fields))
        .with_field(Field::text("value", v.translate("device-what-is-right")))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let field = v.param_line("field");
    let value = v.param_line("value");
    let reason = v.param_line("reason");
    let request =
        CorrectEntryRequest { device_id: v.param_line("id"), entry, field, value, reason, ..Default::default() };
    v.call_and_redirect(request, &device_page_address(v)).await
}

/// The form of the giver's step to a person.
async fn recipient_choice_form(v: &PageRequest, title: &str) -> Result<Form, Stop> {
    let one = fetch_device(v).await?;
    let people = pick::allowed_people_choices(v, Act::DeviceAccept.roles(), &one.unit_id).await?;
    Ok(device_form(v, title)
        .with_introduction(v.translate("device-hand-over-help"))
        .with_field(Field::dropdown("to", v.translate("device-to"), people))
        .with_field(accessories_field(v, &accessories_at_hand(&one))))
}

fn device_form(v: &PageRequest, title: &str) -> Form {
    Form::new(title, device_page_address(v))
        .with_introduction(html! { b { (v.translate("device-name-prefix")) (link_by_id(v, "device", v.param("id"))) } })
}

/// A holder can pass on only what they have received. The store has what the device was registered with.
fn accessories_at_hand(one: &DeviceState) -> String {
    if one.place() == Some(DevicePlace::Person) { one.held_accessories.join("、") } else { one.accessories.clone() }
}

fn accessories_field(v: &PageRequest, usual: &str) -> Field {
    Field::text("accessories", v.translate("ui-accessories")).optional().with_initial_value(usual)
}

fn recorded_content_field(v: &PageRequest) -> Field {
    Field::text("content", v.translate("device-what-was-recorded")).optional()
}

fn files_left_field(v: &PageRequest) -> Field {
    Field::number("left", v.translate("device-recordings-on-not-ingested"))
        .with_hint(v.translate("device-files-left-help"))
}
