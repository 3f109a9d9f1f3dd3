//! Opening an activity, and adding to what is known of it.

use strongroom_profile::words::Of;
use strongroom_proto::activity::{
    Activity, AddPhaseRequest, AttachItemRequest, CorrectActivityRequest, Document, ListActivitiesRequest, Officer,
    OpenActivityRequest, Phase, SetMomentRequest, TriggerActivityRequest,
};
use strongroom_proto::request;

use super::{activity_form, activity_page_address, fetch_activity};
use crate::form::{Choices, Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::{self, address_by_kind_and_id};
use crate::parts::{self, Tone};
use crate::reply::{Answer, Page, Stop};
use crate::{pick, time};

pub(super) async fn open_activity(v: &PageRequest) -> Answer {
    let officers =
        fetch_own_newest_activity(v).await?.officers.into_iter().filter(|officer| officer.name == v.me.name).collect();
    let number = default_activity_id(v, v.now().0);
    Form::new(v.translate("activity-open-activity"), "/activities")
        .with_field(pick::unit_field(v))
        .with_fields(activity_fields(v, &Activity { officers, started_unix_ms: v.now().0, ..Default::default() }))
        .with_field(
            Field::text_area("angles", v.translate("activity-angles-field"))
                .optional()
                .with_hint(v.translate("activity-angles-help")),
        )
        .with_field(
            Field::text("activity", v.translate("activity-number-of-activity"))
                .with_initial_value(number)
                .with_hint(v.translate("activity-number-help")),
        )
        .show_until_filled(v)?;
    let request = OpenActivityRequest { activity: Some(activity_from_form(v)?), ..Default::default() };
    v.call_and_redirect(request, &address_by_kind_and_id("activity", &v.param_line("activity"))).await
}

/// The person's newest activity, so that they need not type the number of their certificate again.
pub(super) async fn fetch_own_newest_activity(v: &PageRequest) -> Result<Activity, Stop> {
    let request = ListActivitiesRequest { person: v.me.name.clone(), page_size: 1, ..Default::default() };
    Ok(v.call_cluster(request).await?.reports.pop().and_then(|report| report.activity).unwrap_or_default())
}

pub(super) fn default_activity_id(v: &PageRequest, at_ms: i64) -> String {
    format!("{}-{}", time::format_time(at_ms, "%Y%m%d-%H%M%S"), v.me.name)
}

/// The activity of a form that has its [`activity_fields`], its number and its unit.
pub(super) fn activity_from_form(v: &PageRequest) -> Result<Activity, Stop> {
    Ok(Activity {
        activity_id: v.param_line("activity"),
        unit_id: v.param_line("unit"),
        kind: v.param_line("kind"),
        officers: parse_officers_field(v),
        place: v.param_line("place"),
        started_unix_ms: v.parse_instant("started_at")?,
        matter: v.param_line("matter"),
        party: v.param_line("party"),
        angles: v.param("angles").lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect(),
        ..Default::default()
    })
}

/// The times that the written record states, which the recordings must fit (R-000-10).
pub(super) async fn enter_document_times(v: &PageRequest) -> Answer {
    let (one, _) = fetch_activity(v).await?;
    let before = one.document.clone().unwrap_or_default();
    let stated = |name, words, at: Option<i64>| {
        Field::date_time(name, words).with_initial_value(at.map(time::format_date_time).unwrap_or_default())
    };
    activity_form(v, &one, v.translate("activity-enter-document-times"))
        .with_field(Field::text("name", v.translate("activity-document-field")).with_initial_value(&before.name))
        .with_field(stated("start", v.translate("activity-start-that-it-states"), before.start_unix_ms))
        .with_field(stated("end", v.translate("activity-end-that-it-states"), before.end_unix_ms))
        .with_field(Field::reason_text_area(v).with_initial_value(if one.document.is_none() {
            v.translate("activity-document-is-written")
        } else {
            ""
        }))
        .show_until_filled(v)?;
    let start_unix_ms = Some(v.parse_instant("start")?);
    let end_unix_ms = Some(v.parse_instant("end")?);
    let document = Some(Document { name: v.param_line("name"), start_unix_ms, end_unix_ms });
    let activity_id = v.param_line("id");
    let field = "document".to_owned();
    let reason = v.param_line("reason");
    v.call_and_redirect(
        CorrectActivityRequest { activity_id, field, document, reason, ..Default::default() },
        &activity_page_address(v),
    )
    .await
}

/// Corrects what differs from the form as it was shown, so that a colleague's newer correction stays.
pub(super) async fn correct_activity(v: &PageRequest) -> Answer {
    let (one, _) = fetch_activity(v).await?;
    let shown = [
        ("kind", one.kind.clone()),
        ("party", one.party.clone()),
        ("matter", one.matter.clone()),
        ("place", one.place.clone()),
        ("started_at", time::format_date_time(one.started_unix_ms)),
        ("officers", officers_text(&one.officers)),
    ];
    activity_form(v, &one, v.translate("activity-correct-activity"))
        .with_introduction(v.translate("activity-correct-help"))
        .with_fields(activity_fields(v, &one))
        .with_fields(shown.iter().map(|(name, value)| Field::hidden(&format!("before.{name}"), value)))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let mut changes = Vec::new();
    for (name, _) in shown {
        let mut request = request!(CorrectActivityRequest {
            activity_id: v.param_line("id"),
            field: name.to_owned(),
            reason: v.param_line("reason")
        });
        let given = match name {
            "started_at" => time::format_date_time(*request.started_unix_ms.insert(v.parse_instant(name)?)),
            "officers" => {
                request.officers = parse_officers_field(v);
                officers_text(&request.officers)
            }
            _ => {
                request.value = v.param_line(name);
                v.param_line(name)
            }
        };
        changes.extend((given != v.param_line(&format!("before.{name}"))).then_some(request));
    }
    if changes.is_empty() {
        return Err(v.invalid_input_error(v.translate("activity-nothing-was-changed")));
    }
    for request in changes {
        v.call_cluster(request).await?;
    }
    v.redirect_with_done_notice(&activity_page_address(v))
}

pub(super) fn activity_fields(v: &PageRequest, one: &Activity) -> Vec<Field> {
    let label = v.translate("ui-kind");
    let kinds = v.agency_code_choices(Of::Activity);
    let is_listed = kinds.iter().any(|(code, _)| one.kind.is_empty() || *code == one.kind);
    let nobody = ["无特定相对人", "身份不明", "拒不提供"].map(|words| (words.to_owned(), String::new())).into();
    let officers: Vec<_> =
        one.officers.iter().map(|officer| format!("{} {}", officer.name, officer.certificate)).collect();
    vec![
        if is_listed { Field::dropdown("kind", label, kinds) } else { Field::text("kind", label) }
            .with_initial_value(&one.kind),
        Field::text_with_suggestions("party", v.translate("ui-party"), nobody).with_initial_value(&one.party),
        Field::text("matter", v.translate("ui-matter")).optional().with_initial_value(&one.matter),
        Field::text("place", v.translate("ui-place")).with_initial_value(&one.place),
        Field::date_time("started_at", v.translate("activity-began-at"))
            .with_initial_value(time::format_date_time(one.started_unix_ms)),
        Field::text_area("officers", v.translate("activity-officers-and-their-certificates"))
            .with_initial_value(officers.join("\n"))
            .with_hint(v.translate("activity-officers-help")),
    ]
}

fn parse_officers_field(v: &PageRequest) -> Vec<Officer> {
    let officer = |line: &str| {
        let (name, certificate) = line.rsplit_once(char::is_whitespace).unwrap_or((line, ""));
        Officer { name: name.trim().to_owned(), certificate: certificate.to_owned() }
    };
    v.param("officers").lines().map(str::trim).filter(|line| !line.is_empty()).map(officer).collect()
}

fn officers_text(officers: &[Officer]) -> String {
    officers.iter().map(|officer| format!("{} {}", officer.name, officer.certificate)).collect::<Vec<_>>().join(",")
}

pub(super) async fn record_time_of_event(v: &PageRequest) -> Answer {
    let (one, _) = fetch_activity(v).await?;
    let exceptions =
        v.fetch_unit_profile(&one.unit_id).await?.ingest.map(|ingest| ingest.exceptions).unwrap_or_default();
    let delays: Choices = exceptions.into_iter().map(|one| (one.code, one.words)).collect();
    let moments = matter::choices_from_codes(
        v,
        "moment",
        &["activity_ended", "matter_ended", "work_day_ended", "returned_to_unit"],
    );
    activity_form(v, &one, v.translate("activity-enter-time"))
        .with_introduction(v.translate("activity-moments-help"))
        .with_field(Field::dropdown("moment", v.translate("activity-moment-field"), moments))
        .with_field(pick::time_field_preset_to_now(v, "at", v.translate("ui-when")))
        .with_fields((!delays.is_empty()).then(|| {
            Field::dropdown("delay", v.translate("activity-why-footage-comes-late"), delays)
                .optional()
                .with_hint(v.translate("activity-delay-help"))
        }))
        .with_field(Field::reason_text_area(v).optional().with_hint(v.translate("activity-moment-again-help")))
        .show_until_filled(v)?;
    let moment = v.param_line("moment");
    let at_unix_ms = v.parse_instant("at")?;
    let delay = v.param_line("delay");
    let reason = v.param_line("reason");
    let request = request!(SetMomentRequest { activity_id: v.param_line("id"), moment, at_unix_ms, delay, reason });
    v.call_and_redirect(request, &activity_page_address(v)).await
}

pub(super) async fn add_phase(v: &PageRequest) -> Answer {
    let (one, _) = fetch_activity(v).await?;
    activity_form(v, &one, v.translate("activity-add-phase-title"))
        .with_field(Field::text("name", v.translate("activity-phase")).with_hint(v.translate("activity-phase-help")))
        .with_field(Field::text("place", v.translate("ui-place")).with_initial_value(&one.place))
        .with_field(
            Field::date_time("from", v.translate("activity-began-at"))
                .with_initial_value(time::format_date_time(one.started_unix_ms)),
        )
        .with_field(Field::date_time("to", v.translate("activity-ended-at")).optional())
        .show_until_filled(v)?;
    let phase = Phase {
        name: v.param_line("name"),
        place: v.param_line("place"),
        started_unix_ms: v.parse_instant("from")?,
        ended_unix_ms: pick::parse_optional_instant(v, "to")?,
        record_seq: 0,
    };
    v.call_and_redirect(
        AddPhaseRequest { activity_id: v.param_line("id"), phase: Some(phase), ..Default::default() },
        &activity_page_address(v),
    )
    .await
}

pub(super) async fn attach_items(v: &PageRequest) -> Answer {
    let title = v.translate("ui-attach-to-activity");
    let items = pick::require_picked_items(v, title).await?;
    // An item goes only into an activity of its own unit.
    let unit_id = match items.first() {
        Some(item) if v.me.unit.is_empty() => item.unit_id.clone(),
        _ => String::new(),
    };
    let recent = v.call_cluster(ListActivitiesRequest { unit_id, ..Default::default() }).await?.reports;
    let recent = recent
        .into_iter()
        .filter_map(|report| report.activity)
        .map(|one| (one.activity_id.clone(), super::title(v, &one)))
        .collect();
    Form::new(title, "/activities")
        .with_introduction(parts::item_cards(v, &items))
        .with_field(Field::text_with_suggestions("activity", v.translate("ui-activity"), recent))
        .with_field(Field::text("angle", v.translate("activity-angle")).optional())
        .show_until_filled(v)?;
    for item in items {
        v.call_cluster(request!(AttachItemRequest {
            activity_id: v.param_line("activity"),
            item_id: item.item_id,
            angle: v.param_line("angle")
        }))
        .await?;
    }
    v.redirect_with_done_notice(&address_by_kind_and_id("activity", &v.param_line("activity")))
}

pub(super) async fn detach_items(v: &PageRequest) -> Answer {
    let (one, report) = fetch_activity(v).await?;
    let items = super::fetch_recordings(v, &report).await;
    activity_form(v, &one, v.translate("activity-take-item-out"))
        .with_introduction(v.translate("activity-detach-help"))
        .with_field(Field::dropdown("item", v.translate("ui-item"), pick::item_choices(v, &items)))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request = request!(AttachItemRequest {
        activity_id: v.param_line("id"),
        item_id: v.parse_item_id("item")?,
        detach: true,
        reason: v.param_line("reason")
    });
    v.call_and_redirect(request, &activity_page_address(v)).await
}

pub(super) async fn keep_long_term(v: &PageRequest) -> Answer {
    let (one, _) = fetch_activity(v).await?;
    let title = v.translate("ui-keep-without-end");
    let Some(stated) = v.fetch_unit_profile(&one.unit_id).await?.long_term else {
        return Page::new(title)
            .with_breadcrumb(activity_page_address(v), super::title(v, &one))
            .into_answer(parts::callout(Tone::Blue, v.translate("activity-no-triggers")));
    };
    let triggers = stated.triggers.into_iter().map(|trigger| (trigger.code, trigger.words)).collect();
    activity_form(v, &one, title)
        .with_introduction(parts::rule_quote_html(v, &stated.source.rule, &stated.source.article))
        .with_introduction(v.translate("activity-keep-help"))
        .with_field(Field::dropdown("code", v.translate("ui-circumstance"), triggers))
        .with_field(Field::text_area("basis", v.translate("ui-basis")))
        .show_until_filled(v)?;
    let request = request!(TriggerActivityRequest {
        activity_id: v.param_line("id"),
        code: v.param_line("code"),
        basis: v.param_line("basis")
    });
    v.call_and_redirect(request, &activity_page_address(v)).await
}
