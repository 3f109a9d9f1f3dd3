//! Begins a sitting, and opens its films. A view is begun only for what the next page shows, and never ahead of time.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::join_all;
use maud::{Html, ToHtml, html};
use strongroom_profile::act::Act;
use strongroom_proto::access::BeginViewRequest;
use strongroom_proto::convert;
use strongroom_proto::request::{self, ListRequestsRequest, ListViewListsRequest};
use strongroom_types::{Role, SessionId};

use super::seat::{ASKED, SILENCE_MAX, scope_page_address, views_of_sitting};
use super::ways::{self, Ways};
use super::{cameras, playlist};
use crate::form::{Field, Form};
use crate::may::View;
use crate::page_request::PageRequest;
use crate::parts::{self, Tone, matter};
use crate::reply::{Answer, Reply, Stop};
use crate::screens::copy;
use crate::subject::{Subject, Values};
use crate::viewings::sitting::{Film, Playlist, Scope, Sitting};
use crate::viewings::{Purpose, Viewing};
use crate::words::{REGISTER, t};
use crate::{guard, streaming, url};

/// Under a grant, so many views stay open behind the screen, so that going back spends no use.
const KEPT_MAX: usize = 12;

/// Plays at once where the reason is evident, and else asks for one. `first` may be empty.
pub(crate) fn button(v: &PageRequest, scope: &Scope, first: &[u8], words: impl ToHtml) -> Html {
    let address = scope.review_address(first);
    html! { @if v.may_open(&address) {
        form.inline method="post" action=(address) { (v.form_key_input_html()) button.btn.go.watch { (words) } }
    } }
}

/// Of the things that are reviewed, only a request gives a right to view.
pub(super) fn permission_subject_for_address(address: &Values) -> Subject {
    match address.get("of") {
        "item" => Subject::ITEMS.with_items_param("id"),
        "request" => Subject::ITEMS.with_object_param("id"),
        _ => Subject::ITEMS,
    }
}

pub(super) async fn begin_review(v: &PageRequest) -> Answer {
    let mut scope = parse_scope(v)?;
    let given = |name| v.has_param(name).then(|| v.parse_item_id(name)).transpose();
    let mut wanted = given("item")?;
    let part = given("part")?;
    if let (Scope::Item(id), None, None) = (&scope, &wanted, &part) {
        wanted = Some(id.clone());
    }
    if let (Scope::Item(id), true) = (&scope, v.is_submitted() && !v.has_param(ASKED))
        && let Some(list) = find_viewing_list_with_item(v, id).await?
    {
        scope = Scope::List(list);
    }
    let mut running = v.console.viewings.for_person(&v.me.name).into_iter().filter_map(|one| one.sitting.clone());
    let running = running.find(|one| v.is_submitted() && one.id == v.param("sitting") && one.scope == scope);
    if let (Some(sitting), Some(id)) = (&running, &wanted) {
        return switch_to_film(v, sitting, id).await;
    }

    let playlist = playlist::load(v, &scope, wanted.as_ref().or(part.as_ref())).await?;
    // A case's page also shows what a correction has taken out of the case.
    if let (Scope::Case(_), Some(id)) = (&scope, wanted.as_ref().filter(|id| playlist.find_film(id).is_none())) {
        return Ok(Reply::redirect(&Scope::Item(id.clone()).review_address(&[])));
    }
    let ways = Ways::fetch_permissions(v, &playlist).await?;
    let film = wanted.map_or_else(|| first_unfinished_film(&scope, &playlist, &ways), |id| playlist.find_film(&id));
    let film = film.ok_or_else(|| v.invalid_input_error(v.translate("player-not-in-playlist")))?;
    let id = film.item.item_id.clone();
    set_request_button_for_refusal(v, &id);
    match ways.permission_for_film(film) {
        Some(View::Under(other)) if *other != playlist.request.request_id => {
            return Ok(Reply::redirect(&Scope::Request(other.clone()).review_address(&id)));
        }
        Some(View::Refused(refusal)) if !v.is_submitted() => return Err(refusal.as_ref().clone().into()),
        Some(View::Free | View::Under(_) | View::Refused(_)) | None => {}
    }
    let evident = implied_view_reason(v, &scope, &playlist, film);
    let reason = if v.is_submitted() && !v.has_param(ASKED) {
        evident.ok_or_else(|| Stop::Shown(Reply::redirect(v.current_address())))?
    } else {
        let hidden = [Field::hidden(ASKED, "yes"), Field::hidden("play", "yes")];
        v.prepare_cards(std::slice::from_ref(&film.item)).await;
        begin_view_form(v, &scope, &playlist, film, evident)?.with_fields(hidden).show_until_filled(v)?;
        v.param_line("reason")
    };
    switch_to_film(v, &new_sitting(v, scope, playlist, reason), &id).await
}

/// The form for one item, which always asks. With `beside`, the item joins that view as a second camera.
pub(super) async fn begin_single_view(v: &PageRequest) -> Answer {
    let id = v.parse_item_id("item")?;
    let scope = if v.has_param("request") { Scope::Request(v.param_line("request")) } else { Scope::Item(id.clone()) };
    let playlist = playlist::load(v, &scope, Some(&id)).await?;
    let film = playlist.find_film(&id).ok_or_else(|| v.invalid_input_error(v.translate("player-not-in-playlist")))?;
    v.prepare_cards(std::slice::from_ref(&film.item)).await;
    let asked = if v.has_param("request") {
        html! {}
    } else {
        existing_request_note(v, &id).await?
    };
    begin_view_form(v, &scope, &playlist, film, implied_view_reason(v, &scope, &playlist, film))?
        .with_introduction(asked)
        .show_until_filled(v)?;
    set_request_button_for_refusal(v, &id);
    let beside = v.parse_optional_param::<SessionId>("beside")?;
    let session = find_or_begin_view(v, &new_sitting(v, scope, playlist, v.param_line("reason")), &id).await?;
    Ok(Reply::redirect(&match beside {
        Some(first) => format!("/viewing/{first}?with={session}"),
        None => format!("/viewing/{session}"),
    }))
}

/// Opens a film with the cameras and the transcript that the form names, ends the views that leave the screen, and goes there.
pub(super) async fn switch_to_film(v: &PageRequest, sitting: &Arc<Sitting>, id: &Bytes) -> Answer {
    let lead =
        sitting.playlist.find_film(id).ok_or_else(|| v.invalid_input_error(v.translate("player-not-in-playlist")))?;
    let tiles = cameras::build_camera_tiles(v, &sitting.playlist, lead, cameras::chosen_camera_ids(v, lead))?;
    let words = lead.item.derived_item_ids.iter().find(|id| hex::encode(id) == v.param("words"));
    let mut shown = vec![find_or_begin_view(v, sitting, id).await?];
    if tiles.len() > 1 {
        let films: Vec<_> = tiles.iter().filter_map(|tile| tile.film).collect();
        for film in films {
            // A grant can run out between two cameras. The tile then says so.
            if Ways::can_still_open(v, sitting, film).await? {
                match find_or_begin_view(v, sitting, &film.item.item_id).await {
                    Err(Stop::Failed(error)) if error.refusal().is_some() && !error.is_outage() => {}
                    opened => shown.push(opened?),
                }
            }
        }
    }
    if let Some(words) = words {
        shown.push(find_or_begin_view(v, sitting, words).await?);
    }
    let mut left = views_of_sitting(v, sitting);
    left.retain(|one| !shown.contains(&one.session));
    left.sort_by_key(|one| one.record_seq);
    left.truncate(left.len().saturating_sub(if sitting.playlist.spends_grant_uses() { KEPT_MAX } else { 0 }));
    let ends: Vec<_> = left.into_iter().map(|one| v.console.viewings.end_session(one)).collect();
    join_all(ends).await;

    let play = if v.has_param(ASKED) { v.param("play") } else { "yes" };
    let mut query = vec![("at", v.param("at")), ("play", play), ("words", words.map_or("", |_| v.param("words")))];
    if tiles.len() > 1 {
        query.extend(tiles.iter().map(|tile| ("camera", tile.named.item.device_id.as_str())));
    }
    Ok(Reply::redirect(&url::with_query(&format!("/viewing/{}", shown[0]), &query)))
}

async fn find_or_begin_view(v: &PageRequest, sitting: &Arc<Sitting>, item_id: &Bytes) -> Result<SessionId, Stop> {
    if let Some(open) = views_of_sitting(v, sitting).iter().find(|one| one.items[0].item_id == *item_id) {
        return Ok(open.session);
    }
    streaming::check_open_session_limit(v)?;
    let request = &sitting.playlist.request;
    let asked = BeginViewRequest {
        request_id: request.request_id.clone(),
        item_id: item_id.clone(),
        reason: sitting.reason.clone(),
        registered: sitting.registered.clone(),
        ..Default::default()
    };
    let begun = v.call_cluster(asked).await?;
    let session = convert::parse_fixed_bytes("session_id", &begun.session_id)?;
    let viewing = Viewing {
        session,
        purpose: Purpose::View,
        person: v.me.name.clone(),
        login: v.cookie(guard::SESSION).to_owned(),
        client: v.client.clone(),
        request: request.request_id.clone(),
        reason: request.fields.get("reason").unwrap_or(&sitting.reason).clone(),
        began: v.now(),
        record_seq: begun.record_seq,
        items: vec![convert::require_field("item", begun.item)?],
        sent: Default::default(),
        shown: Default::default(),
        searched: Default::default(),
        desk: Default::default(),
        sitting: Some(Arc::clone(sitting)),
    };
    v.console.viewings.add(viewing, v.console.timing.scale_duration(SILENCE_MAX));
    sitting.playlist.lock_progress().opened.insert(item_id.clone());
    Ok(session)
}

fn parse_scope(v: &PageRequest) -> Result<Scope, Stop> {
    Ok(match v.param("of") {
        "item" => Scope::Item(v.parse_item_id("id")?),
        "visit" => Scope::Visit(v.param_line("id")),
        "case" => Scope::Case(v.param_line("id")),
        "request" => Scope::Request(v.param_line("id")),
        "inspection" => Scope::Inspection(v.param_line("id")),
        "list" => Scope::List(v.parse_param("id")?),
        _ => return Err(Stop::Shown(crate::refused::no_such_page(v)?)),
    })
}

/// The person's open viewing list that has this item. Such a list is the reason for a view, wherever that begins.
async fn find_viewing_list_with_item(v: &PageRequest, item_id: &Bytes) -> Result<Option<u64>, Stop> {
    if !v.has_role_for_act(Act::ListShow) {
        return Ok(None);
    }
    let asked = ListViewListsRequest { viewer: v.me.name.clone(), ..Default::default() };
    let lists = Box::pin(v.client.list(asked, usize::MAX)).await?.rows;
    Ok(lists.iter().find(|list| list.open && list.item_ids.contains(item_id)).map(|list| list.record_seq))
}

/// Where the work was left: the first film without a verdict, or the first that is new to the person.
fn first_unfinished_film<'a>(scope: &Scope, playlist: &'a Playlist, ways: &Ways) -> Option<&'a Film> {
    playlist.films.iter().min_by_key(|film| {
        let is_done = match scope {
            Scope::Inspection(_) | Scope::Case(_) => !playlist.awaits_verdict(&film.item),
            Scope::Request(_) | Scope::List(_) => playlist.lock_progress().opened.contains(&film.item.item_id),
            Scope::Item(_) | Scope::Visit(_) => false,
        };
        (!ways.can_open(playlist, film), !ways.permission_for_film(film).is_some_and(View::is_allowed), is_done)
    })
}

/// The reason that the occasion itself gives. A use of a grant is never spent without a question.
fn implied_view_reason(v: &PageRequest, scope: &Scope, playlist: &Playlist, film: &Film) -> Option<String> {
    if ways::is_wholly_lost(&film.item) {
        return None;
    }
    let me = &v.me.name;
    let visit = playlist.visits.get(&film.visit).and_then(|report| report.activity.as_ref());
    let has_sent = film.item.sent_by == *me && v.me.roles.contains(&Role::Recorder);
    let took_part = film.item.recorded_by == *me
        || visit.is_some_and(|visit| visit.officers.iter().any(|officer| officer.name == *me));
    match scope {
        // The reason serves the whole playlist, so it must be true of a partner's film too.
        Scope::Item(_) | Scope::Visit(_) if took_part => Some(t!(REGISTER, "player-reason-own")),
        Scope::Item(_) | Scope::Visit(_) => has_sent.then(|| t!(REGISTER, "player-reason-sent")),
        Scope::Case(case) => v.me.roles.contains(&Role::Legal).then(|| t!(REGISTER, "case-review-of-case", case)),
        Scope::Request(_) => (!playlist.spends_grant_uses()).then(String::new),
        Scope::Inspection(id) => Some(t!(REGISTER, "player-reason-inspection", id)),
        Scope::List(_) => Some(t!(REGISTER, "player-reason-list", document = playlist.document.as_str())),
    }
}

fn begin_view_form(
    v: &PageRequest,
    scope: &Scope,
    playlist: &Playlist,
    film: &Film,
    reason: Option<String>,
) -> Result<Form, Stop> {
    if ways::is_wholly_lost(&film.item) {
        return Err(v.invalid_input_error(v.translate("player-item-lost")));
    }
    // An approver of a request fills in no register: nothing is handed out yet.
    let fields = match (playlist.request.request_id.is_empty(), playlist.spends_grant_uses()) {
        (true, _) => vec![Field::reason_text_area(v).with_initial_value(reason.unwrap_or_default())],
        (false, true) => copy::register_form_fields(v, &playlist.request),
        (false, false) => Vec::new(),
    };
    Ok(Form::new(v.translate("ui-view"), scope_page_address(scope))
        .with_introduction(parts::item_cards(v, std::slice::from_ref(&film.item)))
        .with_introduction(html! {
            p { (v.translate("player-view-help")) }
            @if playlist.films.len() > 1 { p { (t!(v, "player-sitting-help", count = playlist.films.len())) } }
            @if playlist.spends_grant_uses() { p.late { (t!(v, "player-each-spends-use", uses_max = playlist.request.uses_max)) } }
        })
        .with_fields(fields)
        .with_button_label(v.translate("player-begin-viewing")))
}

fn new_sitting(v: &PageRequest, scope: Scope, playlist: Playlist, reason: String) -> Arc<Sitting> {
    let registered = copy::register_values_from_form(v, &playlist.request);
    Arc::new(Sitting { id: guard::random_token(), scope, reason, registered, playlist })
}

fn set_request_button_for_refusal(v: &PageRequest, item_id: &[u8]) {
    v.set_button_for_later_refusal(
        &format!("/requests/new?act=view&item={}", hex::encode(item_id)),
        v.translate("player-ask-to-view-it"),
    );
}

/// A person who asked to view this item already is led to that request, and not told to ask again.
async fn existing_request_note(v: &PageRequest, item_id: &Bytes) -> Result<Html, Stop> {
    let mut open = Vec::new();
    for state in ["approved", "pending"] {
        let item_id = item_id.clone();
        let state = state.to_owned();
        open.extend(
            v.call_cluster(ListRequestsRequest { mine: true, item_id, state, ..Default::default() }).await?.requests,
        );
    }
    let Some(one) = open.into_iter().find(|one| one.act() == request::Act::View) else { return Ok(html! {}) };
    Ok(parts::callout(
        Tone::Blue,
        html! { (v.translate("player-already-asked")) (matter::link_by_id(v, "requests", &one.request_id)) },
    ))
}
