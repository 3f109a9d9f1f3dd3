//! Opening an activity, and adding to what is known of it.

use strongroom_profile::words::Of;
use strongroom_proto::activity::{
    Activity, AddPhaseRequest, AttachItemRequest, CorrectActivityRequest, Document, ListActivitiesRequest, Officer,
    OpenActivityRequest, Phase, SetMomentRequest, TriggerActivityRequest,
};
use strongroom_proto::request;

use super::{back, form_about, read};
use crate::form::{Choices, Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::{self, address_of};
use crate::parts::{self, Tone};
use crate::reply::{Answer, Page, Stop};
use crate::{pick, time};

pub(super) async fn open(v: &PageRequest) -> Answer {
    let officers = last(v).await?.officers.into_iter().filter(|officer| officer.name == v.me.name).collect();
    let number = number(v, v.now().0);
    Form::new(v.t("activity-open-activity"), "/activities")
        .field(pick::unit(v))
        .fields(fields(v, &Activity { officers, started_unix_ms: v.now().0, ..Default::default() }))
        .field(Field::area("angles", v.t("activity-angles-field")).optional().hint(v.t("activity-angles-help")))
        .field(
            Field::text("activity", v.t("activity-number-of-activity"))
                .preset(number)
                .hint(v.t("activity-number-help")),
        )
        .filled(v)?;
    let request = OpenActivityRequest { activity: Some(given(v)?), ..Default::default() };
    v.submit(request, &address_of("activity", &v.text("activity"))).await
}

/// The person's newest activity, so that they need not type the number of their certificate again.
pub(super) async fn last(v: &PageRequest) -> Result<Activity, Stop> {
    let request = ListActivitiesRequest { person: v.me.name.clone(), page_size: 1, ..Default::default() };
    Ok(v.ask(request).await?.reports.pop().and_then(|report| report.activity).unwrap_or_default())
}

pub(super) fn number(v: &PageRequest, at_ms: i64) -> String {
    format!("{}-{}", time::written(at_ms, "%Y%m%d-%H%M%S"), v.me.name)
}

/// The activity of a form that has its [`fields`], its number and its unit.
pub(super) fn given(v: &PageRequest) -> Result<Activity, Stop> {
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
pub(super) async fn document(v: &PageRequest) -> Answer {
    let (one, _) = read(v).await?;
    let before = one.document.clone().unwrap_or_default();
    let stated = |name, words, at: Option<i64>| Field::time(name, words).preset(at.map(time::full).unwrap_or_default());
    form_about(v, &one, v.t("activity-enter-document-times"))
        .field(Field::text("name", v.t("activity-document-field")).preset(&before.name))
        .field(stated("start", v.t("activity-start-that-it-states"), before.start_unix_ms))
        .field(stated("end", v.t("activity-end-that-it-states"), before.end_unix_ms))
        .field(Field::reason(v).preset(if one.document.is_none() { v.t("activity-document-is-written") } else { "" }))
        .filled(v)?;
    let (start_unix_ms, end_unix_ms) = (Some(v.instant("start")?), Some(v.instant("end")?));
    let document = Some(Document { name: v.text("name"), start_unix_ms, end_unix_ms });
    let (activity_id, field, reason) = (v.text("id"), "document".to_owned(), v.text("reason"));
    v.submit(CorrectActivityRequest { activity_id, field, document, reason, ..Default::default() }, &back(v)).await
}

/// Corrects what differs from the form as it was shown, so that a colleague's newer correction stays.
pub(super) async fn correct(v: &PageRequest) -> Answer {
    let (one, _) = read(v).await?;
    let shown = [
        ("kind", one.kind.clone()),
        ("party", one.party.clone()),
        ("matter", one.matter.clone()),
        ("place", one.place.clone()),
        ("started_at", time::full(one.started_unix_ms)),
        ("officers", officers_text(&one.officers)),
    ];
    form_about(v, &one, v.t("activity-correct-activity"))
        .about(v.t("activity-correct-help"))
        .fields(fields(v, &one))
        .fields(shown.iter().map(|(name, value)| Field::hidden(&format!("before.{name}"), value)))
        .field(Field::reason(v))
        .filled(v)?;
    let mut changes = Vec::new();
    for (name, _) in shown {
        let mut request = request!(CorrectActivityRequest {
            activity_id: v.text("id"),
            field: name.to_owned(),
            reason: v.text("reason")
        });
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
        return Err(v.mistake(v.t("activity-nothing-was-changed")));
    }
    for request in changes {
        v.ask(request).await?;
    }
    v.done(&back(v))
}

pub(super) fn fields(v: &PageRequest, one: &Activity) -> Vec<Field> {
    let (label, kinds) = (v.t("ui-kind"), v.words(Of::Activity));
    let is_listed = kinds.iter().any(|(code, _)| one.kind.is_empty() || *code == one.kind);
    let nobody = ["无特定相对人", "身份不明", "拒不提供"].map(|words| (words.to_owned(), String::new())).into();
    let officers: Vec<_> =
        one.officers.iter().map(|officer| format!("{} {}", officer.name, officer.certificate)).collect();
    vec![
        if is_listed { Field::choice("kind", label, kinds) } else { Field::text("kind", label) }.preset(&one.kind),
        Field::suggest("party", v.t("ui-party"), nobody).preset(&one.party),
        Field::text("matter", v.t("ui-matter")).optional().preset(&one.matter),
        Field::text("place", v.t("ui-place")).preset(&one.place),
        Field::time("started_at", v.t("activity-began-at")).preset(time::full(one.started_unix_ms)),
        Field::area("officers", v.t("activity-officers-and-their-certificates"))
            .preset(officers.join("\n"))
            .hint(v.t("activity-officers-help")),
    ]
}

fn officers_given(v: &PageRequest) -> Vec<Officer> {
    let officer = |line: &str| {
        let (name, certificate) = line.rsplit_once(char::is_whitespace).unwrap_or((line, ""));
        Officer { name: name.trim().to_owned(), certificate: certificate.to_owned() }
    };
    v.get("officers").lines().map(str::trim).filter(|line| !line.is_empty()).map(officer).collect()
}

fn officers_text(officers: &[Officer]) -> String {
    officers.iter().map(|officer| format!("{} {}", officer.name, officer.certificate)).collect::<Vec<_>>().join(",")
}

pub(super) async fn moment(v: &PageRequest) -> Answer {
    let (one, _) = read(v).await?;
    let exceptions = v.profile(&one.unit_id).await?.ingest.map(|ingest| ingest.exceptions).unwrap_or_default();
    let delays: Choices = exceptions.into_iter().map(|one| (one.code, one.words)).collect();
    let moments =
        matter::choices(v, "moment", &["activity_ended", "matter_ended", "work_day_ended", "returned_to_unit"]);
    form_about(v, &one, v.t("activity-enter-time"))
        .about(v.t("activity-moments-help"))
        .field(Field::choice("moment", v.t("activity-moment-field"), moments))
        .field(pick::now(v, "at", v.t("ui-when")))
        .fields((!delays.is_empty()).then(|| {
            Field::choice("delay", v.t("activity-why-footage-comes-late"), delays)
                .optional()
                .hint(v.t("activity-delay-help"))
        }))
        .field(Field::reason(v).optional().hint(v.t("activity-moment-again-help")))
        .filled(v)?;
    let (moment, at_unix_ms, delay, reason) = (v.text("moment"), v.instant("at")?, v.text("delay"), v.text("reason"));
    let request = request!(SetMomentRequest { activity_id: v.text("id"), moment, at_unix_ms, delay, reason });
    v.submit(request, &back(v)).await
}

pub(super) async fn phase(v: &PageRequest) -> Answer {
    let (one, _) = read(v).await?;
    form_about(v, &one, v.t("activity-add-phase-title"))
        .field(Field::text("name", v.t("activity-phase")).hint(v.t("activity-phase-help")))
        .field(Field::text("place", v.t("ui-place")).preset(&one.place))
        .field(Field::time("from", v.t("activity-began-at")).preset(time::full(one.started_unix_ms)))
        .field(Field::time("to", v.t("activity-ended-at")).optional())
        .filled(v)?;
    let phase = Phase {
        name: v.text("name"),
        place: v.text("place"),
        started_unix_ms: v.instant("from")?,
        ended_unix_ms: pick::instant(v, "to")?,
        record_seq: 0,
    };
    v.submit(AddPhaseRequest { activity_id: v.text("id"), phase: Some(phase), ..Default::default() }, &back(v)).await
}

pub(super) async fn attach(v: &PageRequest) -> Answer {
    let title = v.t("ui-attach-to-activity");
    let items = pick::items(v, title).await?;
    // An item goes only into an activity of its own unit.
    let unit_id = items.first().filter(|_| v.me.unit.is_empty()).map(|item| item.unit_id.clone()).unwrap_or_default();
    let recent = v.ask(ListActivitiesRequest { unit_id, ..Default::default() }).await?.reports;
    let recent = recent
        .into_iter()
        .filter_map(|report| report.activity)
        .map(|one| (one.activity_id.clone(), super::title(v, &one)))
        .collect();
    Form::new(title, "/activities")
        .about(parts::items(v, &items))
        .field(Field::suggest("activity", v.t("ui-activity"), recent))
        .field(Field::text("angle", v.t("activity-angle")).optional())
        .filled(v)?;
    for item in items {
        v.ask(request!(AttachItemRequest {
            activity_id: v.text("activity"),
            item_id: item.item_id,
            angle: v.text("angle")
        }))
        .await?;
    }
    v.done(&address_of("activity", &v.text("activity")))
}

pub(super) async fn detach(v: &PageRequest) -> Answer {
    let (one, report) = read(v).await?;
    let items = super::recordings(v, &report).await;
    form_about(v, &one, v.t("activity-take-item-out"))
        .about(v.t("activity-detach-help"))
        .field(Field::choice("item", v.t("ui-item"), pick::of_items(v, &items)))
        .field(Field::reason(v))
        .filled(v)?;
    let request = request!(AttachItemRequest {
        activity_id: v.text("id"),
        item_id: v.item_id("item")?,
        detach: true,
        reason: v.text("reason")
    });
    v.submit(request, &back(v)).await
}

pub(super) async fn keep(v: &PageRequest) -> Answer {
    let (one, _) = read(v).await?;
    let title = v.t("ui-keep-without-end");
    let Some(stated) = v.profile(&one.unit_id).await?.long_term else {
        return Page::new(title)
            .crumb(back(v), super::title(v, &one))
            .show(parts::note(Tone::Blue, v.t("activity-no-triggers")));
    };
    let triggers = stated.triggers.into_iter().map(|trigger| (trigger.code, trigger.words)).collect();
    form_about(v, &one, title)
        .about(parts::law(v, &stated.source.rule, &stated.source.article))
        .about(v.t("activity-keep-help"))
        .field(Field::choice("code", v.t("ui-circumstance"), triggers))
        .field(Field::area("basis", v.t("ui-basis")))
        .filled(v)?;
    let request =
        request!(TriggerActivityRequest { activity_id: v.text("id"), code: v.text("code"), basis: v.text("basis") });
    v.submit(request, &back(v)).await
}
