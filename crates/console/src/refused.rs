//! Says why something was not done: what was wrong, the words of the rule, who can help, and the way to ask them.

use http::{Method, StatusCode};
use maud::{Markup, html};
use strongroom_client::ClientError;
use strongroom_i18n::{Lang, version_1};
use strongroom_proto::identity::Person;
use strongroom_types::{Cite, ErrorKind, Message, Reason, Refusal, Role, argument, limits};

use crate::page_request::{PageRequest, SentForm};
use crate::parts::{self, Facts};
use crate::reply::{self, Answer, Page, Reply};
use crate::routing::Route;
use crate::words::{self, t};
use crate::{session, time, url};

/// So many holders of a role are named.
const NAMED_MAX: usize = 6;
/// Of a refusal, and of what the person adds: together they fit into a note.
const PART_CHARS_MAX: usize = limits::TEXT_BYTES_MAX / 9;

/// The answer to a visit that ended with this error.
pub(crate) async fn reply(v: &PageRequest, error: &ClientError) -> Reply {
    let refusal = error.refusal().cloned().unwrap_or_else(|| {
        let reason = if matches!(error, ClientError::Unreachable { .. }) { Reason::NoLeader } else { Reason::Internal };
        Refusal::new(reason, Cite::NONE, argument!(error), Message::none())
    });
    let (status, title) = match refusal.reason.kind() {
        _ if refusal.reason == Reason::NotFound => (StatusCode::NOT_FOUND, v.t("refused-not-found")),
        ErrorKind::FixYourRequest => (StatusCode::UNPROCESSABLE_ENTITY, v.t("refused-not-done")),
        ErrorKind::RefusedByPolicy => (StatusCode::FORBIDDEN, v.t("refused-rules-do-not-allow")),
        ErrorKind::TryAgain => (StatusCode::SERVICE_UNAVAILABLE, v.t("refused-not-possible-just-now")),
        ErrorKind::WeAreBroken => (StatusCode::BAD_GATEWAY, v.t("refused-fault-of-system")),
    };
    if v.request.method == Method::PUT {
        return reply::plain(status, v.render(&refusal.message)).into();
    }
    let page = Page { status, ..Page::new(title) };
    if status.is_server_error() {
        return page.reply(outage(v, &refusal));
    }
    let is_by_rule = status == StatusCode::FORBIDDEN;
    let (form, offers, change_count) = {
        let mut notes = v.notes();
        (notes.form.take(), std::mem::take(&mut notes.offers), notes.change_count)
    };
    let mut roles = roles_of(&refusal.remedy);
    // A person who cannot take the offered way is told who can.
    if let Some((address, _)) =
        offers.iter().find(|(address, _)| is_by_rule && roles.is_empty() && !v.may_open(address))
    {
        roles = v.console.route_of(address).map(Route::roles).unwrap_or_default();
    }
    if is_by_rule && roles.is_empty() && offers.is_empty() {
        roles = usual_helpers(v, refusal.reason);
    }
    let mut message = v.render(&refusal.message);
    let matter = v.lang.pair(form.as_ref().map_or(title, |form| &form.page.title), &message);
    let helpers = helpers(v, if is_by_rule || status == StatusCode::NOT_FOUND { &roles } else { &[] }, &matter).await;
    if !refusal.article.is_empty() {
        // It is quoted below.
        for joint in ["; ", "；"] {
            message = message.replace(&format!("{joint}{}", refusal.article), "");
        }
    }
    // Where not even the form came about, the item may be one that the person cannot look up.
    if form.is_some() && refusal.reason != Reason::OutsideUnit {
        v.items_in(&refusal.message.english()).await;
    }
    let message = parts::with_names(v, &message);
    let remedy = parts::with_names(v, &v.render(&refusal.remedy));
    let told = html! {
        section.box.refusal role="alert" {
            h2 { (heading(v, refusal.reason)) }
            p.lines { (message) }
            (parts::law(v, refusal.fitting_rule(), &refusal.article))
            @if change_count > 0 {
                p.late { (t!(v, "refused-partly-done", change_count)) }
            }
            @if !remedy.is_empty() {
                h3 { (v.t("refused-what-can-be-done")) }
                p.lines { (remedy) }
            }
            (helpers)
            .buttons {
                @if is_by_rule { @for (address, words) in &offers { (parts::main_button(v, address, words)) } }
                @if form.is_none() { (back(v)) }
            }
            @if is_by_rule { (to_read_out(v, refusal.reason, refusal.record_seq)) }
        }
    };
    match form {
        Some(SentForm { page, .. }) => {
            Reply::Page(Box::new(Page { status, body: html! { (told) (page.body) }, ..page }))
        }
        None => page.reply(told),
    }
}

/// The cluster does not answer. What was sent stays in the page with its key, so the button does nothing twice.
fn outage(v: &PageRequest, refusal: &Refusal) -> Markup {
    html! {
        section.box.refusal role="alert" {
            @if refusal.reason == Reason::NoLeader {
                h2 { (v.t("refused-cluster-does-not-answer")) }
                p { (v.t("refused-no-majority")) }
            } @else { h2 { (heading(v, refusal.reason)) } }
            p.dim { (sentence(v, &refusal.message)) }
            @if v.is_sent() {
                p { (v.t("refused-outcome-unknown")) }
                form method="post" action=(v.here()) {
                    @for (name, value) in &v.input { input type="hidden" name=(name) value=(value); }
                    button.btn.go { (v.t("refused-send-again")) }
                }
            } @else { .buttons { a.btn.go href=(v.here()) { (v.t("ui-try-again")) } } }
            (to_read_out(v, refusal.reason, refusal.record_seq))
        }
    }
}

/// None of the person's roles has an act of this route.
pub(crate) async fn other_roles(v: &PageRequest, route: &Route) -> Answer {
    let acts = v.join(route.acts.iter().map(|act| v.value("act", act.name())));
    let own = v.join(v.me.roles.iter().map(|role| v.role(role.name())));
    let helpers = helpers(v, &route.roles(), &t!(v, "refused-please-do-for-me", acts)).await;
    let body = html! {
        p { (t!(v, "refused-role-may-not", own, acts)) }
        (helpers)
        (to_read_out(v, Reason::RoleNotAllowed, 0))
    };
    page(v, StatusCode::FORBIDDEN, v.t("refused-not-for-your-role"), body)
}

pub(crate) fn no_such_page(v: &PageRequest) -> Answer {
    let body = html! { p { (v.t("refused-please-check-address")) } };
    page(v, StatusCode::NOT_FOUND, v.t("refused-no-such-page"), body)
}

/// The form is from another site, or from another login.
pub(crate) fn foreign(v: &PageRequest) -> Answer {
    page(v, StatusCode::FORBIDDEN, v.t("refused-form-does-not-count"), html! { p { (v.t("refused-foreign-form")) } })
}

pub(crate) fn too_large(v: &PageRequest) -> Answer {
    let body = html! { p { (v.t("refused-form-too-large")) } };
    page(v, StatusCode::PAYLOAD_TOO_LARGE, v.t("refused-form-did-not-arrive"), body)
}

/// The roles that a message of the cluster names.
pub(crate) fn roles_of(message: &Message) -> Vec<Role> {
    // A node of rules version 1 sends sentences.
    if let Message::Prose(english) = message { version_1::recognise(english).roles() } else { message.roles() }
}

/// The names of some people who have one of these roles for a unit.
pub(crate) fn holders(v: &PageRequest, people: &[Person], roles: &[Role], unit: &str) -> String {
    let holders = people.iter().filter(|person| reaches(person, unit) && session::holds(person, roles));
    let mut names = holders.map(|person| person.principal_id.clone());
    let named = v.join(names.by_ref().take(NAMED_MAX));
    if names.next().is_some() { t!(v, "refused-named-and-others", named) } else { named }
}

/// Who has these roles, those of the person's own unit first, each with the button that asks them.
async fn helpers(v: &PageRequest, roles: &[Role], matter: &str) -> Markup {
    if roles.is_empty() || v.me.name.is_empty() {
        return html! {};
    }
    let mut people = v.everybody().await;
    people.retain(|person| person.principal_id != v.me.name && reaches(person, &v.me.unit));
    people.sort_by_key(|person| person.unit_id != v.me.unit);
    let of_role = |role: &Role| {
        let holders = people.iter().filter(|person| session::holds(person, &[*role])).take(NAMED_MAX);
        let names: Vec<_> = holders.map(|person| person.principal_id.clone()).collect();
        (!names.is_empty()).then(|| (v.role(role.name()), names))
    };
    let helpers: Vec<_> = roles.iter().filter_map(of_role).collect();
    html! { @if !helpers.is_empty() { (offer_help(v, matter, &helpers)) } }
}

/// A button for each of these people, under the name of their role. `matter` says what was refused.
fn offer_help(v: &PageRequest, matter: &str, helpers: &[(String, Vec<String>)]) -> Markup {
    let buttons = |facts: Facts, (role, names): &(String, Vec<String>)| {
        facts.fact(
            role,
            html! { .buttons { @for name in names {
                button.btn name="to" value=(name) { (t!(v, "refused-ask-name", name)) }
            } } },
        )
    };
    html! {
        h3 { (v.t("refused-who-can-help")) }
        form.stack.helpers method="post" action="/help" {
            (v.key_field())
            input type="hidden" name="matter" value=(matter.chars().take(PART_CHARS_MAX).collect::<String>());
            input type="hidden" name="about" value=(page_of(v));
            p.small.dim { (v.t("refused-help-explained")) }
            details {
                summary { (v.t("refused-add-few-words")) }
                textarea name="words" rows="2" maxlength=(PART_CHARS_MAX) aria-label=(v.t("refused-note")) {}
            }
            (helpers.iter().fold(Facts::new(), buttons))
        }
    }
}

/// The page that was refused, where it can be opened again.
fn page_of(v: &PageRequest) -> &str {
    let opens = v.console.has_page(v.path()) && v.here().len() <= limits::TEXT_BYTES_MAX;
    if opens { v.here() } else { "" }
}

/// Whom to ask where a remedy names nobody: the legal office knows the rules, and the head of the unit its daily work.
fn usual_helpers(v: &PageRequest, reason: Reason) -> Vec<Role> {
    match reason {
        // Only time helps.
        Reason::RetentionActive | Reason::CoolingOff => Vec::new(),
        Reason::ClockUntrusted | Reason::DisposalIncomplete => vec![Role::Ops],
        Reason::PasskeyRefused | Reason::SignElsewhere | Reason::AssentMissing => vec![Role::Security],
        Reason::RoleNotAllowed | Reason::SamePerson | Reason::OutsideUnit => {
            let refused = if v.path() == "/why" { v.get("of") } else { v.path() };
            v.console.route_of(refused).map(Route::roles).unwrap_or_default()
        }
        _ if v.me.unit.is_empty() => vec![Role::Legal],
        _ => vec![Role::UnitHead, Role::Legal],
    }
}

fn reaches(person: &Person, unit: &str) -> bool {
    unit.is_empty() || person.unit_id.is_empty() || person.unit_id == unit
}

fn page(v: &PageRequest, status: StatusCode, title: &str, body: Markup) -> Answer {
    Page { status, ..Page::new(title) }.show(html! { .box.refusal { (body) .buttons { (back(v)) } } })
}

fn back(v: &PageRequest) -> Markup {
    let before = v.header("referer").strip_prefix(&v.console.site.origin).map_or("/", url::local);
    let address = v.notes().back.clone().unwrap_or_else(|| before.to_owned());
    html! { a.btn href=(address) { (v.t("ui-back")) } }
}

fn heading(v: &PageRequest, reason: Reason) -> String {
    match v.lang {
        Lang::Zh => v.value("result", reason.name()),
        Lang::En if reason == Reason::InvalidArgument => "Please check what was given".to_owned(),
        Lang::En => words::capital(&v.value("result", reason.name())),
    }
}

fn sentence(v: &PageRequest, message: &Message) -> Markup {
    html! { span.lines { (v.render(message)) } }
}

/// Where the record is not known yet, an auditor finds it by the time and the person's name.
fn to_read_out(v: &PageRequest, reason: Reason, record_seq: u64) -> Markup {
    let at = time::full(v.now().0);
    html! { details.small.dim {
        summary { (v.t("ui-details")) }
        (t!(v, "refused-read-out", reason, at))
        @if record_seq > 0 { (v.t("refused-comma")) (parts::record(v, record_seq)) }
    } }
}
