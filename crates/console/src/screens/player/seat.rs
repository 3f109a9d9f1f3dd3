//! What every part of the review screen knows of its sitting: the open views, how long they last, and how a form goes on with it.

use std::sync::Arc;
use std::time::Duration;

use maud::{Html, html};
use strongroom_proto::convert;
use strongroom_types::{ErrorKind, Reason};

use crate::page_request::PageRequest;
use crate::parts::{self, matter};
use crate::reply::Stop;
use crate::streaming;
use crate::viewings::sitting::{Scope, Sitting};
use crate::viewings::{Purpose, Viewing};

/// A page gives a sign of life this often.
pub(super) const HEARTBEAT: Duration = Duration::from_secs(10);
/// In a hidden tab the browser lets it do so only once a minute.
pub(super) const SILENCE_MAX: Duration = Duration::from_secs(90);
/// A page that has gone may only be loading again.
pub(super) const AFTER_LEAVING: Duration = Duration::from_secs(20);
/// The field which says that the person was asked for a reason. A watch button does not have it.
pub(super) const ASKED: &str = "asked";

/// The view that the path names, in its sitting.
pub(super) struct Seat {
    pub(super) viewing: Arc<Viewing>,
    pub(super) sitting: Arc<Sitting>,
}

impl Seat {
    pub(super) fn from_request(v: &PageRequest) -> Result<Self, Stop> {
        let viewing = streaming::require_open_viewing(v, Purpose::View)?;
        let sitting = viewing.sitting.clone().ok_or_else(|| v.invalid_input_error(v.translate("streaming-ended")))?;
        Ok(Self { viewing, sitting })
    }

    pub(super) fn address(&self) -> String {
        format!("/viewing/{}", self.viewing.session)
    }

    pub(super) fn keep_views_open_for_duration(&self, v: &PageRequest, lasts: Duration) {
        views_of_sitting(v, &self.sitting)
            .iter()
            .for_each(|one| v.console.viewings.keep_open_for_duration(one.session, lasts));
    }
}

/// The open views of a sitting.
pub(super) fn views_of_sitting(v: &PageRequest, sitting: &Sitting) -> Vec<Arc<Viewing>> {
    let mut views = v.console.viewings.for_person(&v.me.name);
    views.retain(|one| one.sitting.as_ref().is_some_and(|its| its.id == sitting.id));
    views
}

/// Reads a byte under the view, and ends the view if that is refused: a page shows what was read earlier, too.
pub(super) async fn end_view_if_refused(v: &PageRequest, viewing: &Arc<Viewing>) -> Result<(), Stop> {
    let granted = &viewing.items[0];
    let item = convert::parse_fixed_bytes("item_id", &granted.item_id)?;
    let Err(error) = Box::pin(v.client.range_reader(viewing.session, item, 0..granted.size_bytes.min(1)).next()).await
    else {
        return Ok(());
    };
    let ends = |reason: Reason| reason.kind() == ErrorKind::RefusedByPolicy || reason == Reason::NotFound;
    if error.refusal().is_some_and(|refusal| ends(refusal.reason)) {
        Box::pin(v.console.viewings.end_session(Arc::clone(viewing))).await;
    } else if error.refusal().is_some() && !error.is_outage() {
        // The session has passed. Of lost bytes the player tells.
        return Ok(());
    }
    Err(error.into())
}

/// The page of what is reviewed.
pub(super) fn scope_page_address(scope: &Scope) -> String {
    match scope {
        Scope::Item(id) => parts::item_address(id),
        Scope::Visit(id) => matter::address_by_kind_and_id("activity", id),
        Scope::Case(id) => matter::address_by_kind_and_id("case", id),
        Scope::Request(id) => matter::address_by_kind_and_id("requests", id),
        Scope::Inspection(id) => matter::address_by_kind_and_id("inspections", id),
        Scope::List(_) => "/lists".to_owned(),
    }
}

/// The fields of a form that opens a film. They suffice to begin the sitting again after its last view has ended.
pub(super) fn hidden_sitting_fields(v: &PageRequest, sitting: &Sitting) -> Html {
    html! {
        (v.form_key_input_html())
        @for (name, value) in [("sitting", sitting.id.as_str()), (ASKED, "yes"), ("reason", sitting.reason.as_str())] {
            input type="hidden" name=(name) value=(value);
        }
        @for (name, value) in &sitting.registered { input type="hidden" name={ "field." (name) } value=(value); }
    }
}
