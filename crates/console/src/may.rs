//! Asks the cluster what the person may do. Each address of a form stands for one action: the first act of its route, on
//! the subject that the route declares.

use bytes::Bytes;
use strongroom_profile::act::Act;
use strongroom_proto::permission::{Action, CheckActionsRequest, Verdict};
use strongroom_proto::typed;
use strongroom_types::{Reason, Refusal};

use crate::form::Choices;
use crate::page_request::PageRequest;
use crate::previews::Sight;
use crate::reply::Stop;
use crate::routing::RouteMethod;
use crate::subject::Work;
use crate::viewings::Purpose;
use crate::workshop::Stage;

/// As many as one call takes.
const ACTIONS_MAX: usize = 200;
/// A longer list is offered whole, because each choice costs the cluster a dry run.
const CHOICES_TRIED_MAX: usize = 2000;
/// An open page asks again and again about each of its pictures, and under a request the cluster then reads all its items.
const PICTURES_UNDER_REQUEST_MAX: usize = 48;

/// The verdict on a view, or on any other action.
#[derive(Clone)]
pub(crate) enum View {
    /// It needs no request.
    Free,
    /// It is allowed under this request.
    Under(String),
    Refused(Box<Refusal>),
}

impl View {
    pub(crate) const fn is_allowed_without_request(&self) -> bool {
        matches!(self, Self::Free)
    }

    pub(crate) const fn is_allowed(&self) -> bool {
        !matches!(self, Self::Refused(_))
    }

    fn from_verdict(verdict: Verdict) -> Self {
        match (verdict.allowed, verdict.request_id.is_empty()) {
            (true, true) => Self::Free,
            (true, false) => Self::Under(verdict.request_id),
            (false, _) => Self::Refused(Box::new(Refusal {
                reason: Reason::from_name(&verdict.reason).unwrap_or(Reason::WrongState),
                rule: verdict.rule,
                message: typed::message_from_wire(&verdict.message, verdict.message_typed.as_ref()),
                remedy: typed::message_from_wire(&verdict.remedy, verdict.remedy_typed.as_ref()),
                article: verdict.article,
                record_seq: 0,
            })),
        }
    }
}

/// Whether the person may view each of these items: under this request, or in any way if it is empty.
pub(crate) async fn fetch_view_verdicts(v: &PageRequest, item_ids: &[Bytes], request: &str) -> Result<Vec<View>, Stop> {
    let view = |item: &Bytes| Action {
        act: Act::ViewBegin.name().to_owned(),
        object_id: request.to_owned(),
        item_ids: vec![item.clone()],
        ..Action::default()
    };
    fetch_verdicts(v, item_ids.iter().map(view).collect()).await
}

/// What the cards of these items may show, beside those that the page has already.
pub(crate) async fn fetch_card_visibility(v: &PageRequest, item_ids: &[Bytes]) -> Result<Vec<Sight>, Stop> {
    if !v.has_role_for_act(Act::ViewBegin) {
        return Ok(vec![Sight::Closed; item_ids.len()]);
    }
    let views = fetch_view_verdicts(v, item_ids, "").await?;
    let preview = |item: &Bytes| Action {
        act: Act::SessionRead.name().to_owned(),
        item_ids: vec![item.clone()],
        ..Action::default()
    };
    let requested = item_ids.iter().zip(&views).filter(|(_, view)| matches!(view, View::Under(_)));
    let is_other_picture = |(item, sight): &(&Bytes, &Sight)| {
        matches!(sight, Sight::Under { has_picture: true, .. }) && !item_ids.contains(item)
    };
    let room = PICTURES_UNDER_REQUEST_MAX.saturating_sub(v.lock_notes().sights.iter().filter(is_other_picture).count());
    let previews: Vec<_> = requested.take(room).map(|(item, _)| preview(item)).collect();
    // After a partial verdict, the cluster might still refuse the picture in the person's name.
    let mut pictures =
        fetch_wire_verdicts(v, &previews).await?.into_iter().map(|verdict| verdict.allowed && !verdict.partial);
    let sight = |view| match view {
        View::Free => Sight::Free,
        View::Under(request) => Sight::Under { request, has_picture: pictures.next() == Some(true) },
        View::Refused(_) => Sight::Closed,
    };
    Ok(views.into_iter().map(sight).collect())
}

pub(crate) async fn fetch_verdict_for_address(v: &PageRequest, address: &str) -> Result<View, Stop> {
    Ok(fetch_verdicts(v, Vec::from_iter(action_for_address(v, address))).await?.pop().unwrap_or(View::Free))
}

/// Those of these people whom the form of this page may name.
pub(crate) async fn filter_allowed_people(v: &PageRequest, people: Choices) -> Result<Choices, Stop> {
    filter_allowed_choices(v, people, |action, principal_id| Action { principal_id, ..action }).await
}

/// Those of these details that the action of this page may have.
pub(crate) async fn filter_allowed_details(v: &PageRequest, details: Choices) -> Result<Choices, Stop> {
    filter_allowed_choices(v, details, |action, detail| Action { detail, ..action }).await
}

async fn filter_allowed_choices(
    v: &PageRequest,
    choices: Choices,
    with: fn(Action, String) -> Action,
) -> Result<Choices, Stop> {
    let Some(action) = action_for_address(v, v.current_address()) else { return Ok(choices) };
    if choices.len() > CHOICES_TRIED_MAX {
        return Ok(choices);
    }
    let actions = choices.iter().map(|(code, _)| with(action.clone(), code.clone())).collect();
    let verdicts = fetch_verdicts(v, actions).await?;
    Ok(choices.into_iter().zip(verdicts).filter(|(_, verdict)| verdict.is_allowed()).map(|(one, _)| one).collect())
}

pub(crate) async fn fetch_verdicts(v: &PageRequest, actions: Vec<Action>) -> Result<Vec<View>, Stop> {
    Ok(fetch_wire_verdicts(v, &actions).await?.into_iter().map(View::from_verdict).collect())
}

async fn fetch_wire_verdicts(v: &PageRequest, actions: &[Action]) -> Result<Vec<Verdict>, Stop> {
    let mut verdicts = Vec::new();
    while let Some(actions) = actions.get(verdicts.len()..).and_then(|rest| rest.chunks(ACTIONS_MAX).next()) {
        let answer = v.call_cluster(CheckActionsRequest { actions: actions.to_vec() }).await?;
        if answer.verdicts.is_empty() {
            return Err(v.invalid_input_error(v.translate("may-not-checked")));
        }
        verdicts.extend(answer.verdicts);
    }
    Ok(verdicts)
}

/// The action that an address stands for. None if it only shows something, or goes on with what the cluster has granted.
pub(crate) fn action_for_address(v: &PageRequest, address: &str) -> Option<Action> {
    let route = v.console.find_route_for_address(address)?;
    if !matches!(route.kind, RouteMethod::Form | RouteMethod::Post) || !route.subject.is_checked {
        return None;
    }
    let action = route.subject.to_action(*route.acts.first()?, &route.parse_address_params(address));
    let is_resumed = route.subject.resumes.is_some_and(|work| has_copy_or_export_begun(v, work, &action.object_id));
    (!is_resumed).then_some(action)
}

/// The name under which this address must still be given the request that allows its act.
pub(crate) fn missing_request_param_name(v: &PageRequest, address: &str) -> Option<&'static str> {
    let route = v.console.find_route_for_address(address).filter(|route| route.subject.is_grant)?;
    route.subject.object.filter(|name| route.parse_address_params(address).get(name).is_empty())
}

fn has_copy_or_export_begun(v: &PageRequest, work: Work, request: &str) -> bool {
    let person = &v.me.name;
    let workshop = &v.console.workshop;
    match work {
        Work::Copy => v
            .console
            .viewings
            .for_person(person)
            .iter()
            .any(|one| one.purpose == Purpose::Copy && one.request == request),
        Work::Package => request.parse().is_ok_and(|id| {
            !matches!(workshop.package_stage(&workshop.package_folder_path(person, id)), Stage::NotBegun)
        }),
    }
}
