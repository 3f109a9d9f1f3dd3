//! Says why something was not done: what was wrong, the words of the rule, who can help, and the way to ask them.

use http::{Method, StatusCode};
use maud::{Html, html};
use strongroom_client::ClientError;
use strongroom_i18n::{Lang, version_1};
use strongroom_proto::identity::Person;
use strongroom_types::{Cite, ErrorKind, Message, Reason, Refusal, Role, argument, limits};

use crate::markup;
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
pub(crate) async fn error_reply(v: &PageRequest, error: &ClientError) -> Reply {
    let refusal = error.refusal().cloned().unwrap_or_else(|| {
        let reason = if matches!(error, ClientError::Unreachable { .. }) { Reason::NoLeader } else { Reason::Internal };
        Refusal::new(reason, Cite::NONE, argument!(error), Message::none())
    });
    let (status, title) = match refusal.reason.kind() {
        _ if refusal.reason == Reason::NotFound => (StatusCode::NOT_FOUND, v.translate("refused-not-found")),
        ErrorKind::FixYourRequest => (StatusCode::UNPROCESSABLE_ENTITY, v.translate("refused-not-done")),
        ErrorKind::RefusedByPolicy => (StatusCode::FORBIDDEN, v.translate("refused-rules-do-not-allow")),
        ErrorKind::TryAgain => (StatusCode::SERVICE_UNAVAILABLE, v.translate("refused-not-possible-just-now")),
        ErrorKind::WeAreBroken => (StatusCode::BAD_GATEWAY, v.translate("refused-fault-of-system")),
    };
    if v.request.method == Method::PUT {
        return reply::plain_text(status, v.render_message(&refusal.message)).into();
    }
    let page = Page { status, ..Page::new(title) };
    if status.is_server_error() {
        return page.into_reply(outage_page(v, &refusal));
    }
    let is_by_rule = status == StatusCode::FORBIDDEN;
    let (form, offers, change_count) = {
        let mut notes = v.lock_notes();
        (notes.form.take(), std::mem::take(&mut notes.offers), notes.change_count)
    };
    let mut roles = roles_named_in_message(&refusal.remedy);
    // A person who cannot take the offered way is told who can.
    if let Some((address, _)) =
        offers.iter().find(|(address, _)| is_by_rule && roles.is_empty() && !v.may_open(address))
    {
        roles = v.console.find_route_for_address(address).map(Route::roles).unwrap_or_default();
    }
    if is_by_rule && roles.is_empty() && offers.is_empty() {
        roles = default_helper_roles(v, refusal.reason);
    }
    let mut message = v.render_message(&refusal.message);
    let matter = v.lang.join_with_colon(form.as_ref().map_or(title, |form| &form.page.title), &message);
    let helpers =
        fetch_who_can_help_html(v, if is_by_rule || status == StatusCode::NOT_FOUND { &roles } else { &[] }, &matter)
            .await;
    if !refusal.article.is_empty() {
        // It is quoted below.
        for joint in ["; ", "；"] {
            message = message.replace(&format!("{joint}{}", refusal.article), "");
        }
    }
    // Where not even the form came about, the item may be one that the person cannot look up.
    if form.is_some() && refusal.reason != Reason::OutsideUnit {
        v.fetch_items_named_in_text(&refusal.message.render_english()).await;
    }
    let message = parts::replace_ids_with_names(v, &message);
    let remedy = parts::replace_ids_with_names(v, &v.render_message(&refusal.remedy));
    let told = html! {
        section.box.refusal role="alert" {
            h2 { (reason_heading(v, refusal.reason)) }
            p.lines { (message) }
            (parts::rule_quote_html(v, refusal.rule_to_cite(), &refusal.article))
            @if change_count > 0 {
                p.late { (t!(v, "refused-partly-done", change_count)) }
            }
            @if !markup::is_blank(&remedy) {
                h3 { (v.translate("refused-what-can-be-done")) }
                p.lines { (remedy) }
            }
            (helpers)
            .buttons {
                @if is_by_rule { @for (address, words) in &offers { (parts::main_button(v, address, words)) } }
                @if form.is_none() { (back_link(v)) }
            }
            @if is_by_rule { (support_details_html(v, refusal.reason, refusal.record_seq)) }
        }
    };
    match form {
        Some(SentForm { page, .. }) => {
            Reply::Page(Box::new(Page { status, body: html! { (told) (page.body) }, ..page }))
        }
        None => page.into_reply(told),
    }
}

/// The cluster does not answer. What was sent stays in the page with its key, so the button does nothing twice.
fn outage_page(v: &PageRequest, refusal: &Refusal) -> Html {
    html! {
        section.box.refusal role="alert" {
            @if refusal.reason == Reason::NoLeader {
                h2 { (v.translate("refused-cluster-does-not-answer")) }
                p { (v.translate("refused-no-majority")) }
            } @else { h2 { (reason_heading(v, refusal.reason)) } }
            p.dim { (message_html(v, &refusal.message)) }
            @if v.is_submitted() {
                p { (v.translate("refused-outcome-unknown")) }
                form method="post" action=(v.current_address()) {
                    @for (name, value) in &v.input { input type="hidden" name=(name) value=(value); }
                    button.btn.go { (v.translate("refused-send-again")) }
                }
            } @else { .buttons { a.btn.go href=(v.current_address()) { (v.translate("ui-try-again")) } } }
            (support_details_html(v, refusal.reason, refusal.record_seq))
        }
    }
}

/// None of the person's roles has an act of this route.
pub(crate) async fn wrong_role_page(v: &PageRequest, route: &Route) -> Answer {
    let acts = v.join_words(route.acts.iter().map(|act| v.translate_code("act", act.name())));
    let own = v.join_words(v.me.roles.iter().map(|role| v.role_display_name(role.name())));
    let helpers = fetch_who_can_help_html(v, &route.roles(), &t!(v, "refused-please-do-for-me", acts)).await;
    let body = html! {
        p { (t!(v, "refused-role-may-not", own, acts)) }
        (helpers)
        (support_details_html(v, Reason::RoleNotAllowed, 0))
    };
    refusal_page(v, StatusCode::FORBIDDEN, v.translate("refused-not-for-your-role"), body)
}

pub(crate) fn no_such_page(v: &PageRequest) -> Answer {
    let body = html! { p { (v.translate("refused-please-check-address")) } };
    refusal_page(v, StatusCode::NOT_FOUND, v.translate("refused-no-such-page"), body)
}

/// The form is from another site, or from another login.
pub(crate) fn cross_site_form_page(v: &PageRequest) -> Answer {
    refusal_page(
        v,
        StatusCode::FORBIDDEN,
        v.translate("refused-form-does-not-count"),
        html! { p { (v.translate("refused-foreign-form")) } },
    )
}

pub(crate) fn form_too_large_page(v: &PageRequest) -> Answer {
    let body = html! { p { (v.translate("refused-form-too-large")) } };
    refusal_page(v, StatusCode::PAYLOAD_TOO_LARGE, v.translate("refused-form-did-not-arrive"), body)
}

/// The roles that a message of the cluster names.
pub(crate) fn roles_named_in_message(message: &Message) -> Vec<Role> {
    // What rules version 1 stored holds sentences.
    if let Message::Prose(english) = message {
        version_1::recognise_message(english).mentioned_roles()
    } else {
        message.mentioned_roles()
    }
}

/// The names of some people who have one of these roles for a unit.
pub(crate) fn role_holder_names(v: &PageRequest, people: &[Person], roles: &[Role], unit: &str) -> String {
    let holders =
        people.iter().filter(|person| is_person_covering_unit(person, unit) && session::has_any_role(person, roles));
    let mut names = holders.map(|person| person.principal_id.clone());
    let named = v.join_words(names.by_ref().take(NAMED_MAX));
    if names.next().is_some() { t!(v, "refused-named-and-others", named) } else { named }
}

/// Who has these roles, those of the person's own unit first, each with the button that asks them.
async fn fetch_who_can_help_html(v: &PageRequest, roles: &[Role], matter: &str) -> Html {
    if roles.is_empty() || v.me.name.is_empty() {
        return html! {};
    }
    let mut people = v.fetch_people_or_none().await;
    people.retain(|person| person.principal_id != v.me.name && is_person_covering_unit(person, &v.me.unit));
    people.sort_by_key(|person| person.unit_id != v.me.unit);
    let of_role = |role: &Role| {
        let holders = people.iter().filter(|person| session::has_any_role(person, &[*role])).take(NAMED_MAX);
        let names: Vec<_> = holders.map(|person| person.principal_id.clone()).collect();
        (!names.is_empty()).then(|| (v.role_display_name(role.name()), names))
    };
    let helpers: Vec<_> = roles.iter().filter_map(of_role).collect();
    html! { @if !helpers.is_empty() { (help_form_html(v, matter, &helpers)) } }
}

/// A button for each of these people, under the name of their role. `matter` says what was refused.
fn help_form_html(v: &PageRequest, matter: &str, helpers: &[(String, Vec<String>)]) -> Html {
    let buttons = |facts: Facts, (role, names): &(String, Vec<String>)| {
        facts.with_fact(
            role,
            html! { .buttons { @for name in names {
                button.btn name="to" value=(name) { (t!(v, "refused-ask-name", name)) }
            } } },
        )
    };
    html! {
        h3 { (v.translate("refused-who-can-help")) }
        form.stack.helpers method="post" action="/help" {
            (v.form_key_input_html())
            input type="hidden" name="matter" value=(matter.chars().take(PART_CHARS_MAX).collect::<String>());
            input type="hidden" name="about" value=(reopenable_address(v));
            p.small.dim { (v.translate("refused-help-explained")) }
            details {
                summary { (v.translate("refused-add-few-words")) }
                textarea name="words" rows="2" maxlength=(PART_CHARS_MAX) aria-label=(v.translate("refused-note")) {}
            }
            (helpers.iter().fold(Facts::new(), buttons))
        }
    }
}

/// The page that was refused, where it can be opened again.
fn reopenable_address(v: &PageRequest) -> &str {
    let opens = v.console.has_page(v.path()) && v.current_address().len() <= limits::TEXT_BYTES_MAX;
    if opens { v.current_address() } else { "" }
}

/// Whom to ask where a remedy names nobody: the legal office knows the rules, and the head of the unit its daily work.
fn default_helper_roles(v: &PageRequest, reason: Reason) -> Vec<Role> {
    match reason {
        // Only time helps.
        Reason::RetentionActive | Reason::CoolingOff => Vec::new(),
        Reason::ClockUntrusted | Reason::DisposalIncomplete => vec![Role::Ops],
        Reason::PasskeyRefused | Reason::SignElsewhere | Reason::AssentMissing => vec![Role::Security],
        Reason::RoleNotAllowed | Reason::SamePerson | Reason::OutsideUnit => {
            let refused = if v.path() == "/why" { v.param("of") } else { v.path() };
            v.console.find_route_for_address(refused).map(Route::roles).unwrap_or_default()
        }
        _ if v.me.unit.is_empty() => vec![Role::Legal],
        _ => vec![Role::UnitHead, Role::Legal],
    }
}

fn is_person_covering_unit(person: &Person, unit: &str) -> bool {
    unit.is_empty() || person.unit_id.is_empty() || person.unit_id == unit
}

fn refusal_page(v: &PageRequest, status: StatusCode, title: &str, body: Html) -> Answer {
    Page { status, ..Page::new(title) }.into_answer(html! { .box.refusal { (body) .buttons { (back_link(v)) } } })
}

fn back_link(v: &PageRequest) -> Html {
    let before = v.header("referer").strip_prefix(&v.console.site.origin).map_or("/", url::local_address_or_home);
    let address = v.lock_notes().back.clone().unwrap_or_else(|| before.to_owned());
    html! { a.btn href=(address) { (v.translate("ui-back")) } }
}

fn reason_heading(v: &PageRequest, reason: Reason) -> String {
    match v.lang {
        Lang::Zh => v.translate_code("result", reason.name()),
        Lang::En if reason == Reason::InvalidArgument => "Please check what was given".to_owned(),
        Lang::En => words::capitalise(&v.translate_code("result", reason.name())),
    }
}

fn message_html(v: &PageRequest, message: &Message) -> Html {
    html! { span.lines { (v.render_message(message)) } }
}

/// Where the record is not known yet, an auditor finds it by the time and the person's name.
fn support_details_html(v: &PageRequest, reason: Reason, record_seq: u64) -> Html {
    let at = time::format_date_time(v.now().0);
    html! { details.small.dim {
        summary { (v.translate("ui-details")) }
        (t!(v, "refused-read-out", reason, at))
        @if record_seq > 0 { (v.translate("refused-comma")) (parts::ledger_record_link(v, record_seq)) }
    } }
}
