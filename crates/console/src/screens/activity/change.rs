//! Opening an activity, and adding to what is known of it.

use strongroom_profile::words::Of;
use strongroom_proto::activity::{
    Activity, AddPhaseRequest, AttachItemRequest, CorrectActivityRequest, Document, ListActivitiesRequest, Officer,
    OpenActivityRequest, Phase, SetMomentRequest, TriggerActivityRequest,
};

use super::{back, form_about, read};
use crate::form::{Choices, Field, Form};
use crate::parts::matter::{self, address_of};
use crate::parts::{self, Tone};
use crate::reply::{Answer, Page, Stop};
use crate::visit::Visit;
use crate::{pick, time};

pub(super) async fn open(v: &Visit) -> Answer {
    let officers = last(v).await?.officers.into_iter().filter(|officer| officer.name == v.me.name).collect();
    let number = number(v, v.now().0);
    Form::new(v.t("登记执法活动", "Open an activity"), "/activities")
        .field(pick::unit(v))
        .fields(fields(v, &Activity { officers, started_unix_ms: v.now().0, ..Default::default() }))
        .field(Field::area("angles", v.t("应有的拍摄角度", "Expected angles")).optional().hint(v.t(
            "专项整治、强制拆除等须多角度拍摄的，每行写一个。",
            "One a line, where an operation must be filmed from several.",
        )))
        .field(Field::text("activity", v.t("活动编号", "Number of the activity")).preset(number).hint(v.t(
            "上传时已经用了某个编号的，请改成那个编号。",
            "If its recordings were uploaded under a number, give that one.",
        )))
        .filled(v)?;
    v.ask(OpenActivityRequest { activity: Some(given(v)?), ..Default::default() }).await?;
    v.done(&address_of("activity", &v.text("activity")))
}

/// The person's newest activity, so that they need not type the number of their certificate again.
pub(super) async fn last(v: &Visit) -> Result<Activity, Stop> {
    let request = ListActivitiesRequest { person: v.me.name.clone(), page_size: 1, ..Default::default() };
    Ok(v.ask(request).await?.reports.pop().and_then(|report| report.activity).unwrap_or_default())
}

pub(super) fn number(v: &Visit, at_ms: i64) -> String {
    format!("{}-{}", time::written(at_ms, "%Y%m%d-%H%M%S"), v.me.name)
}

/// The activity of a form that has its [`fields`], its number and its unit.
pub(super) fn given(v: &Visit) -> Result<Activity, Stop> {
    Ok(Activity {
        activity_id: v.text("activity"),
        unit_id: v.text("unit"),
        kind: v.text("kind"),
        officers: officers_given(v),
        place: v.text("place"),
        started_unix_ms: v.instant("started_at")?,
        matter: v.text("matter"),
        party: v.text("party"),
        angles: v.get("angles").lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect(),
        ..Default::default()
    })
}

/// The times that the written record states, which the recordings must fit (R-000-10).
pub(super) async fn document(v: &Visit) -> Answer {
    let (one, _) = read(v).await?;
    let before = one.document.clone().unwrap_or_default();
    let stated = |name, words, at: Option<i64>| Field::time(name, words).preset(at.map(time::full).unwrap_or_default());
    form_about(v, &one, v.t("登记文书时间", "Enter the document's times"))
        .field(Field::text("name", v.t("文书名称", "Document")).preset(&before.name))
        .field(stated("start", v.t("文书记载的开始时间", "Start that it states"), before.start_unix_ms))
        .field(stated("end", v.t("文书记载的结束时间", "End that it states"), before.end_unix_ms))
        .field(Field::reason(v).preset(if one.document.is_none() {
            v.t("文书已制作", "The document is written")
        } else {
            ""
        }))
        .filled(v)?;
    let (start_unix_ms, end_unix_ms) = (Some(v.instant("start")?), Some(v.instant("end")?));
    let document = Some(Document { name: v.text("name"), start_unix_ms, end_unix_ms });
    let (activity_id, field, reason) = (v.text("id"), "document".to_owned(), v.text("reason"));
    v.ask(CorrectActivityRequest { activity_id, field, document, reason, ..Default::default() }).await?;
    v.done(&back(v))
}

/// Corrects what differs from the form as it was shown, so that a colleague's newer correction stays.
pub(super) async fn correct(v: &Visit) -> Answer {
    let (one, _) = read(v).await?;
    let shown = [
        ("kind", one.kind.clone()),
        ("party", one.party.clone()),
        ("matter", one.matter.clone()),
        ("place", one.place.clone()),
        ("started_at", time::full(one.started_unix_ms)),
        ("officers", officers_text(&one.officers)),
    ];
    form_about(v, &one, v.t("更正执法活动", "Correct the activity"))
        .about(v.t("改动有误的项目即可；更正前后的内容都会保留。", "Change what is wrong. Both values stay visible."))
        .fields(fields(v, &one))
        .fields(shown.iter().map(|(name, value)| Field::hidden(&format!("before.{name}"), value)))
        .field(Field::reason(v))
        .filled(v)?;
    let mut changes = Vec::new();
    for (name, _) in shown {
        let mut request = CorrectActivityRequest {
            activity_id: v.text("id"),
            field: name.to_owned(),
            reason: v.text("reason"),
            ..Default::default()
        };
        let given = match name {
            "started_at" => time::full(*request.started_unix_ms.insert(v.instant(name)?)),
            "officers" => {
                request.officers = officers_given(v);
                officers_text(&request.officers)
            }
            _ => {
                request.value = v.text(name);
                v.text(name)
            }
        };
        changes.extend((given != v.text(&format!("before.{name}"))).then_some(request));
    }
    if changes.is_empty() {
        return Err(v.mistake(v.t("没有改动任何项目", "Nothing was changed")));
    }
    for request in changes {
        v.ask(request).await?;
    }
    v.done(&back(v))
}

pub(super) fn fields(v: &Visit, one: &Activity) -> Vec<Field> {
    let (label, kinds) = (v.t("类型", "Kind"), v.words(Of::Activity));
    let is_listed = kinds.iter().any(|(code, _)| one.kind.is_empty() || *code == one.kind);
    let nobody = ["无特定相对人", "身份不明", "拒不提供"].map(|words| (words.to_owned(), String::new())).into();
    let officers: Vec<_> =
        one.officers.iter().map(|officer| format!("{} {}", officer.name, officer.certificate)).collect();
    vec![
        if is_listed { Field::choice("kind", label, kinds) } else { Field::text("kind", label) }.preset(&one.kind),
        Field::suggest("party", v.t("当事人", "Party"), nobody).preset(&one.party),
        Field::text("matter", v.t("执法事项", "Matter")).optional().preset(&one.matter),
        Field::text("place", v.t("地点", "Place")).preset(&one.place),
        Field::time("started_at", v.t("开始时间", "Began at")).preset(time::full(one.started_unix_ms)),
        Field::area("officers", v.t("执法人员和执法证号", "Officers and their certificates"))
            .preset(officers.join("\n"))
            .hint(v.t(
                "每行一人，姓名后空一格写证号，如“王磊 320681001”。摄录人写在第一行。",
                "One a line: the name, a space, the number. Whoever records comes first.",
            )),
    ]
}

fn officers_given(v: &Visit) -> Vec<Officer> {
    let officer = |line: &str| {
        let (name, certificate) = line.rsplit_once(char::is_whitespace).unwrap_or((line, ""));
        Officer { name: name.trim().to_owned(), certificate: certificate.to_owned() }
    };
    v.get("officers").lines().map(str::trim).filter(|line| !line.is_empty()).map(officer).collect()
}

fn officers_text(officers: &[Officer]) -> String {
    officers.iter().map(|officer| format!("{} {}", officer.name, officer.certificate)).collect::<Vec<_>>().join(",")
}

pub(super) async fn moment(v: &Visit) -> Answer {
    let (one, _) = read(v).await?;
    let exceptions = v.profile(&one.unit_id).await?.ingest.map(|ingest| ingest.exceptions).unwrap_or_default();
    let delays: Choices = exceptions.into_iter().map(|one| (one.code, one.words)).collect();
    let moments =
        matter::choices(v, "moment", &["activity_ended", "matter_ended", "work_day_ended", "returned_to_unit"]);
    form_about(v, &one, v.t("登记时点", "Enter a time"))
        .about(v.t("入库和标注的期限从这些时点起算。", "Deadlines for ingest and labels run from these times."))
        .field(Field::choice("moment", v.t("时点", "What happened"), moments))
        .field(pick::now(v, "at", v.t("时间", "When")))
        .fields((!delays.is_empty()).then(|| {
            Field::choice("delay", v.t("未能及时导出的原因", "Why footage comes late"), delays).optional().hint(v.t(
                "只在登记“返回单位”时填写，经部门负责人确认后顺延期限。",
                "Only with the return to the unit. It counts once the head has confirmed it.",
            ))
        }))
        .field(
            Field::reason(v)
                .optional()
                .hint(v.t("改动已登记的时点时必须填写。", "Needed if this time was entered before.")),
        )
        .filled(v)?;
    let (moment, at_unix_ms, delay, reason) = (v.text("moment"), v.instant("at")?, v.text("delay"), v.text("reason"));
    v.ask(SetMomentRequest { activity_id: v.text("id"), moment, at_unix_ms, delay, reason, ..Default::default() })
        .await?;
    v.done(&back(v))
}

pub(super) async fn phase(v: &Visit) -> Answer {
    let (one, _) = read(v).await?;
    form_about(v, &one, v.t("登记执法环节", "Add a phase"))
        .field(
            Field::text("name", v.t("环节", "Phase"))
                .hint(v.t("如现场检查、询问、送达。", "Such as a search or an interview.")),
        )
        .field(Field::text("place", v.t("地点", "Place")).preset(&one.place))
        .field(Field::time("from", v.t("开始时间", "Began at")).preset(time::full(one.started_unix_ms)))
        .field(Field::time("to", v.t("结束时间", "Ended at")).optional())
        .filled(v)?;
    let phase = Phase {
        name: v.text("name"),
        place: v.text("place"),
        started_unix_ms: v.instant("from")?,
        ended_unix_ms: pick::instant(v, "to")?,
        record_seq: 0,
    };
    v.ask(AddPhaseRequest { activity_id: v.text("id"), phase: Some(phase), ..Default::default() }).await?;
    v.done(&back(v))
}

pub(super) async fn attach(v: &Visit) -> Answer {
    let title = v.t("归入执法活动", "Attach to an activity");
    let items = pick::items(v, title).await?;
    let recent = v.ask(ListActivitiesRequest::default()).await?.reports;
    let recent = recent
        .into_iter()
        .filter_map(|report| report.activity)
        .map(|one| (one.activity_id.clone(), super::title(v, &one)))
        .collect();
    Form::new(title, "/activities")
        .about(parts::items(v, &items))
        .field(Field::suggest("activity", v.t("执法活动", "Activity"), recent))
        .field(Field::text("angle", v.t("拍摄角度", "Angle")).optional())
        .filled(v)?;
    for item in items {
        v.ask(AttachItemRequest {
            activity_id: v.text("activity"),
            item_id: item.item_id,
            angle: v.text("angle"),
            ..Default::default()
        })
        .await?;
    }
    v.done(&address_of("activity", &v.text("activity")))
}

pub(super) async fn detach(v: &Visit) -> Answer {
    let (one, report) = read(v).await?;
    let items = super::recordings(v, &report).await;
    form_about(v, &one, v.t("移出资料", "Take an item out"))
        .about(v.t(
            "资料照常保存，只是不再算作本活动的录像。",
            "The item is kept as before, and no longer counts as a recording of this activity.",
        ))
        .field(Field::choice("item", v.t("资料", "Item"), pick::of_items(&items)))
        .field(Field::reason(v))
        .filled(v)?;
    v.ask(AttachItemRequest {
        activity_id: v.text("id"),
        item_id: v.item_id("item")?,
        detach: true,
        reason: v.text("reason"),
        ..Default::default()
    })
    .await?;
    v.done(&back(v))
}

pub(super) async fn keep(v: &Visit) -> Answer {
    let (one, _) = read(v).await?;
    let title = v.t("长期保存", "Keep without end");
    let Some(stated) = v.profile(&one.unit_id).await?.long_term else {
        return Page::new(title).crumb(back(v), super::title(v, &one)).show(parts::note(
            Tone::Blue,
            v.t(
                "本机关的制度没有规定长期保存的情形；可以延长保存或者暂缓销毁。",
                "The agency's rules name no reason to keep without end. Keep its items longer, or place a hold.",
            ),
        ));
    };
    let triggers = stated.triggers.into_iter().map(|trigger| (trigger.code, trigger.words)).collect();
    form_about(v, &one, title)
        .about(parts::law(v, &stated.source.rule, &stated.source.article))
        .about(v.t(
            "本活动的全部资料，包括以后上传的，都不再有保存期限。",
            "Everything of this activity is kept, also what is uploaded later.",
        ))
        .field(Field::choice("code", v.t("情形", "Circumstance"), triggers))
        .field(Field::area("basis", v.t("依据", "Basis")))
        .filled(v)?;
    v.ask(TriggerActivityRequest {
        activity_id: v.text("id"),
        code: v.text("code"),
        basis: v.text("basis"),
        ..Default::default()
    })
    .await?;
    v.done(&back(v))
}
