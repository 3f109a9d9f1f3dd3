//! What people enter into the register of a device.

use maud::html;
use strongroom_profile::{act::Act, equipment::DeviceType};
use strongroom_proto::admin::{AddDeviceRequest, Device};
use strongroom_proto::device::{
    AnswerOfferRequest, ConfirmFaultRequest, CorrectEntryRequest, DockDeviceRequest, HandOverDeviceRequest,
    IssueDeviceRequest, NumberDeviceRequest, ReportFaultRequest, ReportLossRequest, RestoreDeviceRequest,
    ReturnDeviceRequest, SendToRepairRequest,
};
use strongroom_proto::secret::SealDeviceRequest;
use strongroom_types::Role;

use super::{back, read};
use crate::form::{Field, Form};
use crate::parts::matter::{address_of, named};
use crate::parts::{self, Tone};
use crate::pick;
use crate::reply::{Answer, Stop};
use crate::visit::Visit;
use crate::words::t;

pub(super) async fn add(v: &Visit) -> Answer {
    let kinds = DeviceType::ALL.map(|one| (one.name().to_owned(), super::kind(v, one.name()))).into();
    Form::new(v.t("登记设备", "Register a device"), "/devices")
        .field(
            Field::text("device", v.t("设备编号", "Register number"))
                .hint(v.t("登记后不能更改。", "It cannot be changed later.")),
        )
        .field(pick::unit(v))
        .field(Field::choice("kind", v.t("种类", "Kind"), kinds).preset(DeviceType::Bwc.name()))
        .field(Field::text("model", v.t("品牌型号", "Brand and model")))
        .field(Field::text("asset", v.t("资产编号", "Asset number")).optional())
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
    v.ask(AddDeviceRequest { device: Some(device), ..Default::default() }).await?;
    v.done(&address_of("device", &v.text("device")))
}

pub(super) async fn issue(v: &Visit) -> Answer {
    giving(v, v.t("发放设备", "Issue the device")).await?.filled(v)?;
    v.ask(IssueDeviceRequest {
        device_id: v.text("id"),
        to: v.text("to"),
        accessories: v.text("accessories"),
        ..Default::default()
    })
    .await?;
    v.done(&back(v))
}

pub(super) async fn hand_over(v: &Visit) -> Answer {
    giving(v, v.t("移交设备", "Hand the device over")).await?.fields([left_on_it(v), content(v)]).filled(v)?;
    let (to, accessories, content, un_ingested) =
        (v.text("to"), v.text("accessories"), v.text("content"), v.optional("left")?);
    v.ask(HandOverDeviceRequest {
        device_id: v.text("id"),
        to,
        accessories,
        content,
        un_ingested,
        ..Default::default()
    })
    .await?;
    v.done(&back(v))
}

pub(super) async fn give_back(v: &Visit) -> Answer {
    let one = read(v).await?;
    form(v, v.t("交回设备", "Return the device"))
        .about(t!(
            v,
            "{}确认收到之前，设备仍记在您名下。",
            "It stays in your name until a {} says that they have it.",
            v.role("custodian")
        ))
        .fields([accessories(v, &one.accessories), left_on_it(v), content(v)])
        .filled(v)?;
    let (accessories, content, un_ingested) = (v.text("accessories"), v.text("content"), v.optional("left")?);
    v.ask(ReturnDeviceRequest { device_id: v.text("id"), accessories, content, un_ingested, ..Default::default() })
        .await?;
    v.done(&back(v))
}

pub(super) async fn accept(v: &Visit) -> Answer {
    v.ask(AnswerOfferRequest { device_id: v.text("id"), ..Default::default() }).await?;
    v.done(&back(v))
}

pub(super) async fn decline(v: &Visit) -> Answer {
    form(v, v.t("终止交接", "End the hand-over")).field(Field::reason(v)).filled(v)?;
    v.ask(AnswerOfferRequest {
        device_id: v.text("id"),
        declined: true,
        reason: v.text("reason"),
        ..Default::default()
    })
    .await?;
    v.done(&back(v))
}

pub(super) async fn fault(v: &Visit) -> Answer {
    let one = read(v).await?;
    let people = pick::people(v, &[Role::UnitHead, Role::Custodian], &one.unit_id, &[]).await?;
    form(v, v.t("报告故障", "Report a fault"))
        .about(v.t(
            "部门负责人确认、设备交回之后送修。",
            "It goes to repair once the head has confirmed it and it is back in the store.",
        ))
        .field(Field::area("fault", v.t("故障情况", "The fault")))
        .field(pick::now(v, "at", v.t("发现时间", "Found at")))
        .field(Field::suggest("reported_to", v.t("已向谁报告", "Reported to"), people))
        .filled(v)?;
    let (found_unix_ms, fault, reported_to) = (v.instant("at")?, v.text("fault"), v.text("reported_to"));
    v.ask(ReportFaultRequest { device_id: v.text("id"), found_unix_ms, fault, reported_to, ..Default::default() })
        .await?;
    v.done(&back(v))
}

pub(super) async fn confirm(v: &Visit) -> Answer {
    v.ask(ConfirmFaultRequest { device_id: v.text("id"), ..Default::default() }).await?;
    v.done(&back(v))
}

pub(super) async fn repair(v: &Visit) -> Answer {
    form(v, v.t("送修", "Send to repair"))
        .field(Field::text("repairer", v.t("维修单位", "Who repairs it")))
        .field(left_on_it(v))
        .field(Field::area("explanation", v.t("录像未能先入库的原因", "Why they are not ingested first")).optional())
        .filled(v)?;
    let (repairer, un_ingested, explanation) = (v.text("repairer"), v.optional("left")?, v.text("explanation"));
    v.ask(SendToRepairRequest { device_id: v.text("id"), repairer, un_ingested, explanation, ..Default::default() })
        .await?;
    v.done(&back(v))
}

pub(super) async fn loss(v: &Visit) -> Answer {
    form(v, v.t("报告遗失", "Report it lost"))
        .about(v.t("部门负责人会收到提示。", "The head of the unit is told."))
        .field(pick::now(v, "at", v.t("发现时间", "Noticed at")))
        .field(Field::area("text", v.t("经过", "How it happened")))
        .filled(v)?;
    v.ask(ReportLossRequest {
        device_id: v.text("id"),
        noticed_unix_ms: v.instant("at")?,
        circumstances: v.text("text"),
        ..Default::default()
    })
    .await?;
    v.done(&back(v))
}

pub(super) async fn seal(v: &Visit) -> Answer {
    let one = read(v).await?;
    let people = pick::people(v, Act::SecretSealDevice.roles(), &one.unit_id, &[]).await?;
    form(v, v.t("涉密封存", "Seal as secret"))
        .about(parts::note(Tone::Amber, v.t(
            "设备中可能有国家秘密时：不要上传，装袋加封。请勿在表中填写涉密内容。只有保密办可以启封。",
            "If it may hold a state secret, do not upload it: seal it in an envelope. Write nothing secret here. Only the secrecy office opens it.",
        )))
        .field(Field::text("envelope", v.t("封条编号", "Number of the seal")))
        .field(Field::choice("found_by", v.t("发现人", "Found by"), people).preset(&v.me.name))
        .field(Field::text("activity", v.t("执法活动编号", "Number of the activity")).optional())
        .field(Field::reason(v))
        .filled(v)?;
    let (envelope, found_by, reason, activity_id) =
        (v.text("envelope"), v.text("found_by"), v.text("reason"), v.text("activity"));
    v.ask(SealDeviceRequest { device_id: v.text("id"), envelope, found_by, reason, activity_id, ..Default::default() })
        .await?;
    v.done(&back(v))
}

pub(super) async fn restore(v: &Visit) -> Answer {
    form(v, v.t("收回入库，恢复使用", "Take back into the store"))
        .field(Field::area("note", v.t("维修、找回或启封的情况", "How it was repaired, found or unsealed")))
        .filled(v)?;
    v.ask(RestoreDeviceRequest { device_id: v.text("id"), note: v.text("note"), ..Default::default() }).await?;
    v.done(&back(v))
}

pub(super) async fn check(v: &Visit) -> Answer {
    let answers =
        vec![("true".to_owned(), v.t("是", "yes").to_owned()), ("false".to_owned(), v.t("否", "no").to_owned())];
    form(v, v.t("登记设备检查", "Record a check"))
        .field(Field::number("offset", v.t("设备时钟快了几秒", "Seconds that its clock is ahead")).hint(v.t(
            "准确填 0，慢了填负数，未校验留空。上次检查以来录制、此后入库的录像按这个数推算时间。",
            "0 if it is right, negative if it is behind, empty if unread. It corrects what was recorded since the last check and is ingested next.",
        )).optional())
        .field(Field::text("against", v.t("校时依据", "Compared with")).preset(v.t("北京时间", "Beijing time")))
        .field(left_on_it(v))
        .field(Field::number("battery", v.t("电量（%）", "Battery, in percent")).optional())
        .field(Field::choice("shows_time", v.t("画面显示时间", "Its picture shows the time"), answers).optional())
        .filled(v)?;
    let offset = v.optional::<i32>("offset")?;
    v.ask(DockDeviceRequest {
        device_id: v.text("id"),
        offset_ms: i64::from(offset.unwrap_or(0)) * 1000,
        clock_unmeasured: offset.is_none(),
        against: v.text("against"),
        battery_percent: v.optional("battery")?,
        un_ingested: v.parse("left")?,
        shows_time: v.optional("shows_time")?,
        ..Default::default()
    })
    .await?;
    v.done(&back(v))
}

pub(super) async fn numbers(v: &Visit) -> Answer {
    let field =
        Field::area("numbers", v.t("识别号", "Its numbers")).optional().preset(read(v).await?.numbers.join("\n"));
    form(v, v.t("登记识别号", "Enter its numbers"))
        .field(field.hint(v.t(
            "每行一个：文件名中的设备号、序列号或存储卡卷标。采集站凭这些编号认出设备；与设备编号相同的不必填写。",
            "One a line: the number in its files' names, its serial number or its card's label. Stations know it by these, and by its register number.",
        )))
        .filled(v)?;
    let numbers = v.get("numbers").lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect();
    v.ask(NumberDeviceRequest { device_id: v.text("id"), numbers, ..Default::default() }).await?;
    v.done(&back(v))
}

pub(super) async fn correct(v: &Visit) -> Answer {
    let entry: u64 = v.parse("entry")?;
    let mut wrong = super::entries(v, entry).await?.into_iter().find(|one| one.number == entry).unwrap_or_default();
    if ["issue", "hand-over", "return"].contains(&wrong.kind.as_str()) {
        // That none were entered may be the mistake.
        wrong.details.entry("accessories".to_owned()).or_default();
    }
    let fields = wrong.details.iter().map(|(name, value)| (name.clone(), super::detail(v, name, value))).collect();
    form(v, &t!(v, "更正台账条目 {entry}", "Correct entry {entry}"))
        .about(v.t("原条目保留，更正另记一条。", "The entry stays, and a further one corrects it."))
        .field(Field::choice("field", v.t("有误的项目", "What is wrong"), fields))
        .field(Field::text("value", v.t("应为", "What is right")))
        .field(Field::reason(v))
        .filled(v)?;
    let (field, value, reason) = (v.text("field"), v.text("value"), v.text("reason"));
    v.ask(CorrectEntryRequest { device_id: v.text("id"), entry, field, value, reason, ..Default::default() }).await?;
    v.done(&back(v))
}

/// The form of the giver's step to a person.
async fn giving(v: &Visit, title: &str) -> Result<Form, Stop> {
    let one = read(v).await?;
    let people = pick::people(v, Act::DeviceAccept.roles(), &one.unit_id, &[&v.me.name]).await?;
    Ok(form(v, title)
        .about(v.t(
            "对方登录并确认收到后，交接才算完成。",
            "It changes hands when the receiver logs in and says that they have it.",
        ))
        .field(Field::choice("to", v.t("交给", "To"), people))
        .field(accessories(v, &one.accessories)))
}

fn form(v: &Visit, title: &str) -> Form {
    Form::new(title, back(v)).about(html! { b { (v.t("设备 ", "Device ")) (named(v, "device", v.get("id"))) } })
}

fn accessories(v: &Visit, usual: &str) -> Field {
    Field::text("accessories", v.t("配件", "Accessories")).optional().preset(usual)
}

fn content(v: &Visit) -> Field {
    Field::text("content", v.t("摄录内容", "What was recorded")).optional()
}

fn left_on_it(v: &Visit) -> Field {
    Field::number("left", v.t("设备中未入库的录像段数", "Recordings on it that are not ingested"))
        .hint(v.t("请查看设备后填写；没有填 0。", "Look at the device; 0 if there are none."))
}
