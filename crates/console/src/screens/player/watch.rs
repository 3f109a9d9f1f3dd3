//! Begins a sitting, and opens its films. A view is begun only for what the next page shows, and never ahead of time.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::join_all;
use maud::{Markup, Render, html};
use strongroom_proto::access::BeginViewRequest;
use strongroom_proto::convert;
use strongroom_proto::request::{self, ListRequestsRequest};
use strongroom_types::{Role, SessionId};

use super::playlist::{self, Ways};
use super::{SILENCE_MAX, cameras};
use crate::form::{Field, Form};
use crate::may::View;
use crate::page_request::PageRequest;
use crate::parts::{self, Tone, matter};
use crate::reply::{Answer, Reply, Stop};
use crate::screens::copy;
use crate::viewings::sitting::{Film, Playlist, Scope, Sitting};
use crate::viewings::{Purpose, Viewing};
use crate::words::{REGISTER, t};
use crate::{guard, streaming, url};

/// The field which says that the person was asked for a reason. A watch button does not have it.
const ASKED: &str = "asked";
/// Under a grant, so many views stay open behind the screen, so that going back spends no use.
const KEPT_MAX: usize = 12;

/// Plays at once where the reason is evident, and else asks for one. `first` may be empty.
pub(crate) fn button(v: &PageRequest, scope: &Scope, first: &[u8], words: impl Render) -> Markup {
    let address = address(scope, first);
    html! { @if v.may_open(&address) {
        form.inline method="post" action=(address) { (v.key_field()) button.btn.go.watch { (words) } }
    } }
}

pub(crate) fn address(scope: &Scope, first: &[u8]) -> String {
    let (of, id) = match scope {
        Scope::Item(id) => ("item", hex::encode(id)),
        Scope::Visit(id) => ("visit", id.clone()),
        Scope::Case(id) => ("case", id.clone()),
        Scope::Request(id) => ("request", id.clone()),
        Scope::Inspection(id) => ("inspection", id.clone()),
        Scope::List(seq) => ("list", seq.to_string()),
    };
    url::address(&format!("/review/{of}/{}", url::segment(id)), &[("item", &hex::encode(first))])
}

/// The page of what is reviewed.
pub(super) fn back(scope: &Scope) -> String {
    match scope {
        Scope::Item(id) => parts::item_address(id),
        Scope::Visit(id) => matter::address_of("activity", id),
        Scope::Case(id) => matter::address_of("case", id),
        Scope::Request(id) => matter::address_of("requests", id),
        Scope::Inspection(id) => matter::address_of("inspections", id),
        Scope::List(_) => "/lists".to_owned(),
    }
}

/// The fields of a form that opens a film. They suffice to begin the sitting again after its last view has ended.
pub(super) fn carried(v: &PageRequest, sitting: &Sitting) -> Markup {
    html! {
        (v.key_field())
        @for (name, value) in [("sitting", sitting.id.as_str()), (ASKED, "yes"), ("reason", sitting.reason.as_str())] {
            input type="hidden" name=(name) value=(value);
        }
        @for (name, value) in &sitting.registered { input type="hidden" name={ "field." (name) } value=(value); }
    }
}

pub(super) async fn review(v: &PageRequest) -> Answer {
    let scope = scope(v)?;
    let given = |name| v.has(name).then(|| v.item_id(name)).transpose();
    let (mut wanted, part) = (given("item")?, given("part")?);
    if let (Scope::Item(id), None, None) = (&scope, &wanted, &part) {
        wanted = Some(id.clone());
    }
    let mut running = v.console.viewings.of(&v.me.name).into_iter().filter_map(|one| one.sitting.clone());
    let running = running.find(|one| v.is_sent() && one.id == v.get("sitting") && one.scope == scope);
    if let (Some(sitting), Some(id)) = (&running, &wanted) {
        return go_to(v, sitting, id).await;
    }

    let playlist = playlist::load(v, &scope, wanted.as_ref().or(part.as_ref())).await?;
    // A case's page also shows what a correction has taken out of the case.
    if let (Scope::Case(_), Some(id)) = (&scope, wanted.as_ref().filter(|id| playlist.find(id).is_none())) {
        return Ok(Reply::redirect(&address(&Scope::Item(id.clone()), &[])));
    }
    let ways = Ways::ask(v, &playlist).await?;
    let film = wanted.map_or_else(|| first(&scope, &playlist, &ways), |id| playlist.find(&id));
    let film = film.ok_or_else(|| v.mistake(v.t("player-not-in-playlist")))?;
    let id = film.item.item_id.clone();
    offer_request(v, &id);
    match ways.of(film) {
        Some(View::Under(other)) if *other != playlist.request.request_id => {
            return Ok(Reply::redirect(&address(&Scope::Request(other.clone()), &id)));
        }
        Some(View::Refused(refusal)) if !v.is_sent() => return Err(refusal.as_ref().clone().into()),
        Some(View::Free | View::Under(_) | View::Refused(_)) | None => {}
    }
    let evident = evident_reason(v, &scope, &playlist, film);
    let reason = if v.is_sent() && !v.has(ASKED) {
        evident.ok_or_else(|| Stop::Shown(Reply::redirect(v.here())))?
    } else {
        let hidden = [Field::hidden(ASKED, "yes"), Field::hidden("play", "yes")];
        v.describe(std::slice::from_ref(&film.item)).await;
        form(v, &scope, &playlist, film, evident)?.fields(hidden).filled(v)?;
        v.text("reason")
    };
    go_to(v, &sit(v, scope, playlist, reason), &id).await
}

/// The form for one item, which always asks. With `beside`, the item joins that view as a second camera.
pub(super) async fn view(v: &PageRequest) -> Answer {
    let id = v.item_id("item")?;
    let scope = if v.has("request") { Scope::Request(v.text("request")) } else { Scope::Item(id.clone()) };
    let playlist = playlist::load(v, &scope, Some(&id)).await?;
    let film = playlist.find(&id).ok_or_else(|| v.mistake(v.t("player-not-in-playlist")))?;
    v.describe(std::slice::from_ref(&film.item)).await;
    let asked = if v.has("request") {
        html! {}
    } else {
        already_asked(v, &id).await?
    };
    form(v, &scope, &playlist, film, evident_reason(v, &scope, &playlist, film))?.about(asked).filled(v)?;
    offer_request(v, &id);
    let beside = v.optional::<SessionId>("beside")?;
    let session = open(v, &sit(v, scope, playlist, v.text("reason")), &id).await?;
    Ok(Reply::redirect(&match beside {
        Some(first) => format!("/viewing/{first}?with={session}"),
        None => format!("/viewing/{session}"),
    }))
}

/// Opens a film with the cameras and the transcript that the form names, ends the views that leave the screen, and goes there.
pub(super) async fn go_to(v: &PageRequest, sitting: &Arc<Sitting>, id: &Bytes) -> Answer {
    let lead = sitting.playlist.find(id).ok_or_else(|| v.mistake(v.t("player-not-in-playlist")))?;
    let tiles = cameras::tiles(v, &sitting.playlist, lead, v.all("camera"))?;
    let words = lead.item.derived_item_ids.iter().find(|id| hex::encode(id) == v.get("words"));
    let mut shown = vec![open(v, sitting, id).await?];
    if tiles.len() > 1 {
        let films: Vec<_> = tiles.iter().filter_map(|tile| tile.film).collect();
        for film in films {
            // A grant can run out between two cameras. The tile then says so.
            if Ways::still_opens(v, sitting, film).await? {
                match open(v, sitting, &film.item.item_id).await {
                    Err(Stop::Failed(error)) if error.refusal().is_some() && !error.is_outage() => {}
                    opened => shown.push(opened?),
                }
            }
        }
    }
    if let Some(words) = words {
        shown.push(open(v, sitting, words).await?);
    }
    let mut left = views(v, sitting);
    left.retain(|one| !shown.contains(&one.session));
    left.sort_by_key(|one| one.record_seq);
    left.truncate(left.len().saturating_sub(if sitting.playlist.spends_uses() { KEPT_MAX } else { 0 }));
    let ends: Vec<_> = left.into_iter().map(|one| v.console.viewings.end(one)).collect();
    join_all(ends).await;

    let play = if v.has(ASKED) { v.get("play") } else { "yes" };
    let mut query = vec![("at", v.get("at")), ("play", play), ("words", words.map_or("", |_| v.get("words")))];
    query.extend(tiles.iter().filter(|_| tiles.len() > 1).map(|tile| ("camera", tile.named.item.device_id.as_str())));
    Ok(Reply::redirect(&url::address(&format!("/viewing/{}", shown[0]), &query)))
}

/// The open views of a sitting.
pub(super) fn views(v: &PageRequest, sitting: &Sitting) -> Vec<Arc<Viewing>> {
    let mut views = v.console.viewings.of(&v.me.name);
    views.retain(|one| one.sitting.as_ref().is_some_and(|its| its.id == sitting.id));
    views
}

async fn open(v: &PageRequest, sitting: &Arc<Sitting>, item_id: &Bytes) -> Result<SessionId, Stop> {
    if let Some(open) = views(v, sitting).iter().find(|one| one.items[0].item_id == *item_id) {
        return Ok(open.session);
    }
    streaming::check_room(v)?;
    let request = &sitting.playlist.request;
    let asked = BeginViewRequest {
        request_id: request.request_id.clone(),
        item_id: item_id.clone(),
        reason: sitting.reason.clone(),
        registered: sitting.registered.clone(),
        ..Default::default()
    };
    let begun = v.ask(asked).await?;
    let session = convert::fixed("session_id", &begun.session_id)?;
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
        items: vec![convert::required("item", begun.item)?],
        sent: Default::default(),
        shown: Default::default(),
        searched: Default::default(),
        desk: Default::default(),
        sitting: Some(Arc::clone(sitting)),
    };
    v.console.viewings.add(viewing, v.console.timing.of(SILENCE_MAX));
    sitting.playlist.progress().opened.insert(item_id.clone());
    Ok(session)
}

fn scope(v: &PageRequest) -> Result<Scope, Stop> {
    Ok(match v.get("of") {
        "item" => Scope::Item(v.item_id("id")?),
        "visit" => Scope::Visit(v.text("id")),
        "case" => Scope::Case(v.text("id")),
        "request" => Scope::Request(v.text("id")),
        "inspection" => Scope::Inspection(v.text("id")),
        "list" => Scope::List(v.parse("id")?),
        _ => return Err(Stop::Shown(crate::refused::no_such_page(v)?)),
    })
}

/// Where the work was left: the first film without a verdict, or the first that is new to the person.
fn first<'a>(scope: &Scope, playlist: &'a Playlist, ways: &Ways) -> Option<&'a Film> {
    playlist.films.iter().min_by_key(|film| {
        let is_done = match scope {
            Scope::Inspection(_) | Scope::Case(_) => !playlist.awaits_verdict(&film.item),
            Scope::Request(_) | Scope::List(_) => playlist.progress().opened.contains(&film.item.item_id),
            Scope::Item(_) | Scope::Visit(_) => false,
        };
        (!ways.opens(playlist, film), !ways.of(film).is_some_and(View::is_allowed), is_done)
    })
}

/// The reason that the occasion itself gives. A use of a grant is never spent without a question.
fn evident_reason(v: &PageRequest, scope: &Scope, playlist: &Playlist, film: &Film) -> Option<String> {
    let (me, visit) = (&v.me.name, playlist.visits.get(&film.visit).and_then(|report| report.activity.as_ref()));
    let has_sent = film.item.sent_by == *me && v.me.roles.contains(&Role::Recorder);
    let took_part = film.item.recorded_by == *me
        || visit.is_some_and(|visit| visit.officers.iter().any(|officer| officer.name == *me));
    match scope {
        // The reason serves the whole playlist, so it must be true of a partner's film too.
        Scope::Item(_) | Scope::Visit(_) if took_part => Some(t!(REGISTER, "player-reason-own")),
        Scope::Item(_) | Scope::Visit(_) => has_sent.then(|| t!(REGISTER, "player-reason-sent")),
        Scope::Case(case) => v.me.roles.contains(&Role::Legal).then(|| t!(REGISTER, "case-review-of-case", case)),
        Scope::Request(_) => (!playlist.spends_uses()).then(String::new),
        Scope::Inspection(id) => Some(t!(REGISTER, "player-reason-inspection", id)),
        Scope::List(_) => Some(t!(REGISTER, "player-reason-list", document = playlist.document.as_str())),
    }
    .filter(|_| !playlist::is_lost(&film.item))
}

fn form(
    v: &PageRequest,
    scope: &Scope,
    playlist: &Playlist,
    film: &Film,
    reason: Option<String>,
) -> Result<Form, Stop> {
    if playlist::is_lost(&film.item) {
        return Err(v.mistake(v.t("player-item-lost")));
    }
    // An approver of a request fills in no register: nothing is handed out yet.
    let fields = match (playlist.request.request_id.is_empty(), playlist.spends_uses()) {
        (true, _) => vec![Field::reason(v).preset(reason.unwrap_or_default())],
        (false, true) => copy::register(v, &playlist.request),
        (false, false) => Vec::new(),
    };
    Ok(Form::new(v.t("ui-view"), back(scope))
        .about(parts::items(v, std::slice::from_ref(&film.item)))
        .about(html! {
            p { (v.t("player-view-help")) }
            @if playlist.films.len() > 1 { p { (t!(v, "player-sitting-help", count = playlist.films.len())) } }
            @if playlist.spends_uses() { p.late { (t!(v, "player-each-spends-use", uses_max = playlist.request.uses_max)) } }
        })
        .fields(fields)
        .button(v.t("player-begin-viewing")))
}

fn sit(v: &PageRequest, scope: Scope, playlist: Playlist, reason: String) -> Arc<Sitting> {
    let registered = copy::registered(v, &playlist.request);
    Arc::new(Sitting { id: guard::random(), scope, reason, registered, playlist })
}

fn offer_request(v: &PageRequest, item_id: &[u8]) {
    v.if_refused(&format!("/requests/new?act=view&item={}", hex::encode(item_id)), v.t("player-ask-to-view-it"));
}

/// A person who asked to view this item already is led to that request, and not told to ask again.
async fn already_asked(v: &PageRequest, item_id: &Bytes) -> Result<Markup, Stop> {
    let mut open = Vec::new();
    for state in ["approved", "pending"] {
        let (item_id, state) = (item_id.clone(), state.to_owned());
        open.extend(v.ask(ListRequestsRequest { mine: true, item_id, state, ..Default::default() }).await?.requests);
    }
    let Some(one) = open.into_iter().find(|one| one.act() == request::Act::View) else { return Ok(html! {}) };
    Ok(parts::note(Tone::Blue, html! { (v.t("player-already-asked")) (matter::named(v, "requests", &one.request_id)) }))
}
