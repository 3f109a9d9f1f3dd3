//! The next morning: an officer's recordings, grouped into visits. One form makes a visit an activity and labels its items.

use std::collections::BTreeSet;

use maud::{Markup, html};
use strongroom_profile::words::{DISOWNED, Of};
use strongroom_proto::activity::{
    Activity, AttachItemRequest, ListVisitsRequest, Officer, OpenActivityRequest, ProposedVisit, SetMomentRequest,
    ShowActivityRequest,
};
use strongroom_proto::catalog::{Item, LabelItemRequest};
use strongroom_proto::request;
use strongroom_proto::search::Hit;
use strongroom_types::Reason;

use super::change;
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::{self, address_of, named, table, two_lines};
use crate::parts::{self, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::words::t;
use crate::{pick, time, url};

const LIST: &str = "/activities/proposed";

pub(super) async fn list(v: &PageRequest) -> Answer {
    let listed = v.ask(ListVisitsRequest {}).await?;
    parts::card::describe_samples(v, &Vec::from_iter(listed.visits.iter().map(|visit| visit.item_ids.as_slice())))
        .await;
    let visits = table(v, "activity-visit-heads");
    Page::new(v.t("activity-recordings-to-confirm")).show(html! {
        (matter::tabs(v, super::TABS))
        .box {
            (visits.numbers(&[1]).rows(listed.visits.iter().map(|visit| row(v, visit))).show(v.t("activity-nothing-to-confirm")))
        }
        @if listed.cut { (parts::note(Tone::Plain, v.lang.render(&strongroom_types::msg!("visits-cut")))) }
    })
}

/// The form that confirms these recordings of a visit.
fn confirm_address(v: &PageRequest, visit: &ProposedVisit, part: &[usize]) -> String {
    let times = |all: &[i64]| part.iter().filter_map(|index| all.get(*index).copied()).collect::<Vec<_>>();
    // A node of an earlier release tells only the times of the whole.
    let start = times(&visit.item_starts_unix_ms).into_iter().min().unwrap_or(visit.start_unix_ms);
    let end = times(&visit.item_ends_unix_ms).into_iter().max().unwrap_or(visit.end_unix_ms);
    let activity = if visit.activity_id.is_empty() { change::number(v, start) } else { visit.activity_id.clone() };
    // A form holds whole seconds, and the activity has to cover its recordings.
    let [started, ended] = [start, end.saturating_add(999)].map(time::full);
    let items: Vec<_> = part.iter().map(|index| hex::encode(&visit.item_ids[*index])).collect();
    let mut query =
        vec![("activity", &*activity), ("unit", &*visit.unit_id), ("started_at", &*started), ("ended_at", &*ended)];
    query.extend(items.iter().map(|item| ("item", item.as_str())));
    url::address("/activities/confirm", &query)
}

/// No activity says yet by how much the camera's clock was off, but the proposal does.
fn note_starts(v: &PageRequest, visits: &[ProposedVisit], items: &[Item]) {
    for (id, start) in visits.iter().flat_map(|visit| visit.item_ids.iter().zip(&visit.item_starts_unix_ms)) {
        if let Some(item) = items.iter().find(|item| item.item_id == *id) {
            v.note_found(Hit { started_unix_ms: *start, ..parts::card::about(v, item) });
        }
    }
}

/// The recordings of the form. Each can be watched or disowned, and a later one can begin another visit.
fn recordings(v: &PageRequest, visits: &[ProposedVisit], items: &[Item]) -> Markup {
    let visit = visits.iter().find(|visit| items.iter().all(|item| visit.item_ids.contains(&item.item_id)));
    let index_of = |item: &Item| visit?.item_ids.iter().position(|id| *id == item.item_id);
    let row = |(at, item): (usize, &Item)| {
        let id = hex::encode(&item.item_id);
        let view = url::address(&format!("/view/{id}"), &[("reason", v.t("activity-confirming-visit"))]);
        let before: Vec<_> = items[..at].iter().filter_map(index_of).collect();
        // The rest of a split is so close to the first part that it is proposed for the same activity.
        let apart = visit.and_then(|visit| match at {
            0 => (visit.activity_id == v.get("activity")).then(|| {
                let all: Vec<_> = items.iter().filter_map(index_of).collect();
                confirm_address(v, &ProposedVisit { activity_id: String::new(), ..visit.clone() }, &all)
            }),
            _ => Some(confirm_address(v, visit, &before)),
        });
        let steps = html! { .buttons {
            @let words = v.t("activity-watch");
            (parts::own_button(v, &view, words, html! { a.btn href=(view) target="_blank" { (words) } }))
            @if let Some(apart) = apart { a.btn href=(apart) { (v.t("activity-another-visit-begins-here")) } }
            (parts::button(v, &url::address("/activities/disown", &[("item", &id)]), v.t("activity-not-mine")))
        } };
        cells![parts::item(v, item), steps]
    };
    table(v, "activity-recording-heads").rows(items.iter().enumerate().map(row)).show("")
}

/// The recording leaves this person's visits, and the unit's head is told. It still counts as one without an activity.
pub(super) async fn disown(v: &PageRequest) -> Answer {
    let title = v.t("activity-not-mine");
    let items = pick::items(v, title).await?;
    Form::new(title, LIST)
        .about(parts::items(v, &items))
        .about(v.t("activity-disown-help"))
        .field(Field::area("reason", v.t("activity-disown-reason-help")))
        .filled(v)?;
    for item in items {
        let (name, value) = (DISOWNED.to_owned(), v.text("reason"));
        v.ask(LabelItemRequest { item_id: item.item_id, name, value, ..Default::default() }).await?;
    }
    v.done(LIST)
}

fn row(v: &PageRequest, visit: &ProposedVisit) -> Vec<Markup> {
    let (start, is_new) = (visit.start_unix_ms, visit.activity_id.is_empty());
    let items: Vec<_> = (0..visit.item_ids.len()).collect();
    let count = html! {
        (t!(v, "activity-count", count = items.len())) " "
        @if visit.marked { (parts::tag(Tone::Amber, v.t("activity-marked-as-important"))) }
    };
    let words = if is_new { v.t("activity-confirm-and-label") } else { v.t("activity-attach-and-label") };
    cells![
        html! { (time::at(v, start)) " – " (time::written(visit.end_unix_ms, "%H:%M")) },
        time::recorded(v, start, visit.end_unix_ms, ""),
        html! { (two_lines(count, v.join(visit.device_ids.clone()))) (parts::card::sample(v, &visit.item_ids)) },
        named(v, "activity", &visit.activity_id),
        parts::main_button(v, &confirm_address(v, visit, &items), words),
    ]
}

/// It makes several calls. Each is left out where it was made, so a form that broke off can be sent again.
pub(super) async fn confirm(v: &PageRequest) -> Answer {
    let title = v.t("activity-confirm-and-label");
    let (items, known) = (pick::items(v, title).await?, known(v).await?);
    let listed = v.ask(ListVisitsRequest {}).await?;
    note_starts(v, &listed.visits, &items);
    let form = Form::new(title, LIST).about(recordings(v, &listed.visits, &items));
    let form = match &known {
        Some(one) => form.about(html! { (v.t("activity-they-go-to")) (parts::link(v, &address_of("activity", &one.activity_id), &super::title(v, one))) }),
        None => form.fields(change::fields(v, &like_the_last(v, listed.officer_number).await?)),
    };
    let needs_end = known.as_ref().is_none_or(|one| one.moments.iter().all(|moment| moment.name != "activity_ended"));
    let missing: BTreeSet<_> = items.iter().flat_map(|item| &item.labels_missing).collect();
    let asked = missing.into_iter().filter(|name| from_activity(name, &Activity::default()).is_none());
    form.fields(needs_end.then(|| Field::time("ended_at", v.t("activity-ended-at"))))
        .fields(asked.map(|name| Field::text(&format!("label.{name}"), &v.word(Of::Label, name))))
        .filled(v)?;

    // Which calls are left differs from one sending to the next, so their keys do not go by their order.
    let (base, activity_id) = (v.call_key(), v.text("activity"));
    let key = |call: &str| format!("{base}-{call}");
    let ended_ms = needs_end.then(|| v.instant("ended_at")).transpose()?;
    let activity = match known {
        Some(one) => one,
        None => {
            let activity = Some(change::given(v)?);
            v.ask(OpenActivityRequest { idempotency_key: key("open"), activity }).await?;
            change::given(v)?
        }
    };
    if let Some(at_unix_ms) = ended_ms {
        let (idempotency_key, moment) = (key("end"), "activity_ended".to_owned());
        v.ask(request!(SetMomentRequest { idempotency_key, activity_id: activity_id.clone(), moment, at_unix_ms }))
            .await?;
    }
    for (index, item) in items.iter().enumerate() {
        label(v, item, &activity, &key(&index.to_string())).await?;
        if !item.activity_ids.contains(&activity_id) {
            let (idempotency_key, item_id) = (key(&index.to_string()), item.item_id.clone());
            v.ask(request!(AttachItemRequest { idempotency_key, activity_id: activity_id.clone(), item_id })).await?;
        }
    }
    v.done(LIST)
}

async fn known(v: &PageRequest) -> Result<Option<Activity>, Stop> {
    match v.ask(ShowActivityRequest { activity_id: v.text("activity") }).await {
        Err(Stop::Failed(error)) if error.is(Reason::NotFound) => Ok(None),
        shown => Ok(shown?.report.and_then(|report| report.activity)),
    }
}

/// Officers mostly go out with the same colleague, for the same kind of work.
async fn like_the_last(v: &PageRequest, certificate: String) -> Result<Activity, Stop> {
    let Activity { kind, mut officers, .. } = change::last(v).await?;
    if officers.is_empty() {
        officers.push(Officer { name: v.me.name.clone(), certificate });
    }
    officers.sort_by_key(|officer| officer.name != v.me.name);
    Ok(Activity { kind, officers, ..Activity::default() })
}

/// Gives an item the labels that it lacks.
async fn label(v: &PageRequest, item: &Item, activity: &Activity, key: &str) -> Result<(), Stop> {
    for name in &item.labels_missing {
        let value = match from_activity(name, activity) {
            Some("") => v.word(Of::Activity, &activity.kind),
            Some(value) => value.to_owned(),
            None => v.text(&format!("label.{name}")),
        };
        let idempotency_key = crate::guard::digest([key, name]);
        v.ask(LabelItemRequest { idempotency_key, item_id: item.item_id.clone(), name: name.clone(), value }).await?;
    }
    Ok(())
}

/// The labels that ask for what an activity says anyway. Where it names no matter, its kind stands in.
fn from_activity<'a>(label: &str, activity: &'a Activity) -> Option<&'a str> {
    match label {
        "party" => Some(&activity.party),
        "place" => Some(&activity.place),
        "content" | "inspect_content" => Some(&activity.matter),
        _ => None,
    }
}
