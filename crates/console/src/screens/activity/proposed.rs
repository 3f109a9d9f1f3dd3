//! The next morning: an officer's recordings, grouped into visits. One form makes a visit an activity and labels its items.

use std::collections::BTreeSet;

use maud::{Html, html};
use strongroom_profile::words::{DISOWNED, Of};
use strongroom_proto::activity::{
    Activity, AttachItemRequest, ListVisitsRequest, Officer, OpenActivityRequest, ProposedVisit, SetMomentRequest,
    ShowActivityRequest,
};
use strongroom_proto::catalog::{Item, LabelItemRequest};
use strongroom_proto::request;
use strongroom_proto::search::Hit;
use strongroom_types::Reason;
use strongroom_types::states;

use super::change;
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::matter::{self, address_by_kind_and_id, link_by_id, table_with_translated_heads, two_line_cell_html};
use crate::parts::{self, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::words::t;
use crate::{pick, time, url};

const LIST: &str = "/activities/proposed";

pub(super) async fn list(v: &PageRequest) -> Answer {
    let listed = v.call_cluster(ListVisitsRequest {}).await?;
    parts::card::prefetch_first_cards(v, &Vec::from_iter(listed.visits.iter().map(|visit| visit.item_ids.as_slice())))
        .await;
    let visits = table_with_translated_heads(v, "activity-visit-heads");
    Page::new(v.translate("activity-recordings-to-confirm")).into_answer(html! {
        (matter::tab_links_html(v, super::TABS))
        .box {
            (visits.right_align_columns(&[1]).with_rows(listed.visits.iter().map(|visit| visit_row(v, visit))).into_html(v.translate("activity-nothing-to-confirm")))
        }
        @if listed.cut { (parts::callout(Tone::Plain, v.lang.render(&strongroom_types::msg!("visits-cut")))) }
    })
}

/// The form that confirms these recordings of a visit.
fn confirm_form_address(v: &PageRequest, visit: &ProposedVisit, part: &[usize]) -> String {
    let times = |all: &[i64]| part.iter().filter_map(|index| all.get(*index).copied()).collect::<Vec<_>>();
    let start = times(&visit.item_starts_unix_ms).into_iter().min().unwrap_or(visit.start_unix_ms);
    let end = times(&visit.item_ends_unix_ms).into_iter().max().unwrap_or(visit.end_unix_ms);
    let activity =
        if visit.activity_id.is_empty() { change::default_activity_id(v, start) } else { visit.activity_id.clone() };
    // A form holds whole seconds, and the activity has to cover its recordings.
    let [started, ended] = [start, end.saturating_add(999)].map(time::format_date_time);
    let items: Vec<_> = part.iter().map(|index| hex::encode(&visit.item_ids[*index])).collect();
    let mut query =
        vec![("activity", &*activity), ("unit", &*visit.unit_id), ("started_at", &*started), ("ended_at", &*ended)];
    query.extend(items.iter().map(|item| ("item", item.as_str())));
    url::with_query("/activities/confirm", &query)
}

/// The same form, for an activity of their own in place of the one that is proposed.
fn own_visit_form_address(v: &PageRequest, visit: &ProposedVisit, part: &[usize]) -> String {
    confirm_form_address(v, &ProposedVisit { activity_id: String::new(), ..visit.clone() }, part)
}

/// No activity says yet by how much the camera's clock was off, but the proposal does.
fn cache_corrected_starts(v: &PageRequest, visits: &[ProposedVisit], items: &[Item]) {
    for (id, start) in visits.iter().flat_map(|visit| visit.item_ids.iter().zip(&visit.item_starts_unix_ms)) {
        if let Some(item) = items.iter().find(|item| item.item_id == *id) {
            v.cache_hit(Hit { started_unix_ms: *start, ..parts::card::cached_hit_or_fallback(v, item) });
        }
    }
}

/// The recordings of the form. Each can be watched or disowned, and a later one can begin another visit.
fn recordings_table(v: &PageRequest, visits: &[ProposedVisit], items: &[Item]) -> Html {
    let visit = visits.iter().find(|visit| items.iter().all(|item| visit.item_ids.contains(&item.item_id)));
    let index_of = |item: &Item| visit?.item_ids.iter().position(|id| *id == item.item_id);
    let row = |(at, item): (usize, &Item)| {
        let id = hex::encode(&item.item_id);
        let view = url::with_query(&format!("/view/{id}"), &[("reason", v.translate("activity-confirming-visit"))]);
        let before: Vec<_> = items[..at].iter().filter_map(index_of).collect();
        // The rest of a split is so close to the first part that it is proposed for the same activity.
        let apart = visit.and_then(|visit| match at {
            0 => (visit.activity_id == v.param("activity")).then(|| {
                let all: Vec<_> = items.iter().filter_map(index_of).collect();
                own_visit_form_address(v, visit, &all)
            }),
            _ => Some(confirm_form_address(v, visit, &before)),
        });
        let steps = html! { .buttons {
            @let words = v.translate("activity-watch");
            (parts::custom_button_if_allowed(v, &view, words, html! { a.btn href=(view) target="_blank" { (words) } }))
            @if let Some(apart) = apart { a.btn href=(apart) { (v.translate("activity-another-visit-begins-here")) } }
            (parts::secondary_button(v, &url::with_query("/activities/disown", &[("item", &id)]), v.translate("activity-not-mine")))
        } };
        cells![parts::item_card(v, item), steps]
    };
    table_with_translated_heads(v, "activity-recording-heads")
        .with_rows(items.iter().enumerate().map(row))
        .into_html("")
}

/// The recording leaves this person's visits, and the unit's head is told. It still counts as one without an activity.
pub(super) async fn disown_recordings(v: &PageRequest) -> Answer {
    let title = v.translate("activity-not-mine");
    let items = pick::require_picked_items(v, title).await?;
    Form::new(title, LIST)
        .with_introduction(parts::item_cards(v, &items))
        .with_introduction(v.translate("activity-disown-help"))
        .with_field(Field::text_area("reason", v.translate("activity-disown-reason-help")))
        .show_until_filled(v)?;
    for item in items {
        let name = DISOWNED.to_owned();
        let value = v.param_line("reason");
        v.call_cluster(LabelItemRequest { item_id: item.item_id, name, value, ..Default::default() }).await?;
    }
    v.redirect_with_done_notice(LIST)
}

fn visit_row(v: &PageRequest, visit: &ProposedVisit) -> Vec<Html> {
    let start = visit.start_unix_ms;
    let is_new = visit.activity_id.is_empty();
    let items: Vec<_> = (0..visit.item_ids.len()).collect();
    let count = html! {
        (t!(v, "activity-count", count = items.len())) " "
        @if visit.marked { (parts::tag_html(Tone::Amber, v.translate("activity-marked-as-important"))) }
    };
    let words =
        if is_new { v.translate("activity-confirm-and-label") } else { v.translate("activity-attach-and-label") };
    cells![
        html! { (time::short_time_html(v, start)) " – " (time::format_time(visit.end_unix_ms, "%H:%M")) },
        time::format_recording_length(v, start, visit.end_unix_ms, ""),
        html! { (two_line_cell_html(count, v.join_words(visit.device_ids.clone()))) (parts::card::first_few_cards_html(v, &visit.item_ids)) },
        link_by_id(v, "activity", &visit.activity_id),
        html! { .buttons {
            (parts::main_button(v, &confirm_form_address(v, visit, &items), words))
            // The next visit of the day is often close enough to be proposed for the one before.
            @if !is_new { (parts::secondary_button(v, &own_visit_form_address(v, visit, &items), v.translate("activity-confirm-as-own-visit"))) }
        } },
    ]
}

/// It makes several calls. Each is left out where it was made, so a form that broke off can be sent again.
pub(super) async fn confirm_visit(v: &PageRequest) -> Answer {
    let title = v.translate("activity-confirm-and-label");
    let items = pick::require_picked_items(v, title).await?;
    let known = fetch_activity_named_in_form(v).await?;
    let listed = v.call_cluster(ListVisitsRequest {}).await?;
    cache_corrected_starts(v, &listed.visits, &items);
    let form = Form::new(title, LIST).with_introduction(recordings_table(v, &listed.visits, &items));
    let form = match &known {
        Some(one) => form.with_introduction(html! { (v.translate("activity-they-go-to")) (parts::link_if_allowed(v, &address_by_kind_and_id("activity", &one.activity_id), &super::title(v, one))) }),
        None => form.with_fields(change::activity_fields(v, &defaults_from_last_activity(v, listed.officer_number).await?)),
    };
    let needs_end = known
        .as_ref()
        .is_none_or(|one| one.moments.iter().all(|moment| moment.name() != Some(states::Moment::ActivityEnded)));
    let missing: BTreeSet<_> = items.iter().flat_map(|item| &item.labels_missing).collect();
    let asked = missing.into_iter().filter(|name| label_value_from_activity(name, &Activity::default()).is_none());
    form.with_fields(needs_end.then(|| Field::date_time("ended_at", v.translate("activity-ended-at"))))
        .with_fields(asked.map(|name| Field::text(&format!("label.{name}"), &v.agency_word_for_code(Of::Label, name))))
        .show_until_filled(v)?;

    // Which calls are left differs from one sending to the next, so their keys do not go by their order.
    let base = v.next_idempotency_key();
    let activity_id = v.param_line("activity");
    let key = |call: &str| format!("{base}-{call}");
    let ended_ms = needs_end.then(|| v.parse_instant("ended_at")).transpose()?;
    let activity = match known {
        // The form was filled before the activity existed, and going on would drop what it says.
        Some(one) if v.has_param("party") && !has_same_facts(&one, &change::activity_from_form(v)?) => {
            return Err(v.invalid_input_error(v.translate("activity-opened-with-other-facts")));
        }
        Some(one) => one,
        None => {
            let activity = change::activity_from_form(v)?;
            // The cluster refuses this too, but only once the activity is open and its facts are fixed.
            if ended_ms.is_some_and(|ended_ms| ended_ms < activity.started_unix_ms) {
                return Err(v.invalid_input_error(v.translate("activity-ends-before-it-begins")));
            }
            v.call_cluster(OpenActivityRequest { idempotency_key: key("open"), activity: Some(activity.clone()) })
                .await?;
            activity
        }
    };
    if let Some(at_unix_ms) = ended_ms {
        let idempotency_key = key("end");
        let moment = "activity_ended".to_owned();
        v.call_cluster(request!(SetMomentRequest {
            idempotency_key,
            activity_id: activity_id.clone(),
            moment,
            at_unix_ms
        }))
        .await?;
    }
    for (index, item) in items.iter().enumerate() {
        add_missing_labels(v, item, &activity, &key(&index.to_string())).await?;
        if !item.activity_ids.contains(&activity_id) {
            let idempotency_key = key(&index.to_string());
            let item_id = item.item_id.clone();
            v.call_cluster(request!(AttachItemRequest { idempotency_key, activity_id: activity_id.clone(), item_id }))
                .await?;
        }
    }
    v.redirect_with_done_notice(LIST)
}

fn has_same_facts(opened: &Activity, typed: &Activity) -> bool {
    opened.kind == typed.kind
        && opened.party == typed.party
        && opened.matter == typed.matter
        && opened.place == typed.place
        && opened.started_unix_ms == typed.started_unix_ms
        && opened.officers == typed.officers
}

async fn fetch_activity_named_in_form(v: &PageRequest) -> Result<Option<Activity>, Stop> {
    match v.call_cluster(ShowActivityRequest { activity_id: v.param_line("activity") }).await {
        Err(Stop::Failed(error)) if error.is_refused_for(Reason::NotFound) => Ok(None),
        shown => Ok(shown?.report.and_then(|report| report.activity)),
    }
}

/// Officers mostly go out with the same colleague, for the same kind of work.
async fn defaults_from_last_activity(v: &PageRequest, certificate: String) -> Result<Activity, Stop> {
    let Activity { kind, mut officers, .. } = change::fetch_own_newest_activity(v).await?;
    if officers.is_empty() {
        officers.push(Officer { name: v.me.name.clone(), certificate });
    }
    officers.sort_by_key(|officer| officer.name != v.me.name);
    Ok(Activity { kind, officers, ..Activity::default() })
}

/// Gives an item the labels that it lacks.
async fn add_missing_labels(v: &PageRequest, item: &Item, activity: &Activity, key: &str) -> Result<(), Stop> {
    for name in &item.labels_missing {
        let value = match label_value_from_activity(name, activity) {
            Some("") => v.agency_word_for_code(Of::Activity, &activity.kind),
            Some(value) => value.to_owned(),
            None => v.param_line(&format!("label.{name}")),
        };
        let idempotency_key = crate::guard::short_hex_digest([key, name]);
        v.call_cluster(LabelItemRequest { idempotency_key, item_id: item.item_id.clone(), name: name.clone(), value })
            .await?;
    }
    Ok(())
}

/// The labels that ask for what an activity says anyway. Where it names no matter, its kind stands in.
fn label_value_from_activity<'a>(label: &str, activity: &'a Activity) -> Option<&'a str> {
    match label {
        "party" => Some(&activity.party),
        "place" => Some(&activity.place),
        "content" | "inspect_content" => Some(&activity.matter),
        _ => None,
    }
}
