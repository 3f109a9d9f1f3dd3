//! Requests 申请: their list, and one request with its chain of approvals.

mod decide;
mod history;
mod new;

use maud::{Html, html};
use strongroom_profile::{
    acts::{ActRule, RequestAct},
    fields::PURPOSE,
};
use strongroom_proto::convert::require_field;
use strongroom_proto::identity::Person;
use strongroom_proto::request::{Act, Approval, ListRequestsRequest, Request, RequestState, ShowRequestRequest};
use strongroom_proto::typed;
use strongroom_types::{Message, Role};

use super::player::{self, Scope};
use crate::handler::routes;
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::{self, Actions, Progress, Step, Tone, cells, matter};
use crate::refused::{role_holder_names, roles_named_in_message};
use crate::reply::{Answer, Page, Stop};
use crate::time;
use crate::url::encode_segment;
use crate::words::{self, t};

routes! {
    Page "/requests" [RequestList] list;
    Form "/requests/new" [RequestSubmit] (with_object_param "whole", with_detail_params &["act", "purpose"]) new::submit_request;
    Page "/requests/{request}" [RequestShow] show;
    Form "/requests/{request}/approve" [RequestApprove] (with_object_param "request") decide::approve;
    Form "/requests/{request}/reject" [RequestReject] (with_object_param "request") decide::reject;
    Form "/requests/{request}/withdraw" [RequestWithdraw] (with_object_param "request") decide::withdraw;
    Form "/requests/{request}/revoke" [RequestRevoke] (with_object_param "request") decide::revoke_approval;
    Form "/requests/{request}/paper" [PaperFile] (with_object_param "request") decide::file_paper_approval;
    Form "/requests/{request}/attest" [PaperAttest] (with_object_param "request") decide::attest_paper_approval;
    Form "/requests/{request}/oral" [OralEnter] (with_object_param "request") decide::enter_oral_approval;
    Form "/requests/{request}/confirm" [OralConfirm] (with_object_param "request") decide::confirm_oral_approval;
}

/// The five acts, on the wire and in profiles.
const ACTS: [(Act, RequestAct); 5] = [
    (Act::View, RequestAct::View),
    (Act::Copy, RequestAct::Copy),
    (Act::Transfer, RequestAct::Transfer),
    (Act::Provide, RequestAct::Provide),
    (Act::Publish, RequestAct::Publish),
];

async fn list(v: &PageRequest) -> Answer {
    let which = v.param("which");
    let asked = ListRequestsRequest {
        mine: which == "mine",
        my_turn: which == "my-turn",
        state: if ["pending", "approved"].contains(&which) { which.to_owned() } else { String::new() },
        item_id: v.parse_item_ids()?.pop().unwrap_or_default(),
        unit_id: v.param_line("unit"),
        ..Default::default()
    };
    let (requests, next) = v.fetch_list_page(asked).await?;
    let tabs = [
        ("", v.translate("ui-all")),
        ("my-turn", v.translate("request-my-turn")),
        ("mine", v.translate("request-mine")),
        ("pending", v.translate("request-pending")),
        ("approved", v.translate("request-approved")),
    ];
    let row = |request: &Request| {
        cells![
            html! { span.nowrap { (parts::link_if_allowed(v, &page_address(request), &request.request_id)) } },
            title(v, request),
            request.fields.get("reason").map_or("", String::as_str),
            request.requester,
            time::short_time_html(v, request.submitted_at_unix_ms),
            state_tag(v, request),
        ]
    };
    let table = matter::table_with_translated_heads(v, "request-heads")
        .with_rows(requests.iter().map(row))
        .with_page_links(v, &next);
    Page::new(if v.has_param("item") {
        v.translate("request-requests-for-this-item")
    } else {
        v.translate("ui-requests")
    })
    .with_actions(parts::secondary_button(v, "/lists", v.translate("ui-viewing-lists")))
    .with_actions(parts::main_button(
        v,
        &crate::url::with_query("/requests/new", &[("item", v.param("item"))]),
        v.translate("request-new-request"),
    ))
    .into_answer(html! {
        .tabs { @for (name, words) in tabs {
            a href=(v.address_with_param("which", name)) aria-current=[(name == which).then_some("page")] { (words) }
        } }
        .box { (table.into_html(v.translate("request-no-such-request"))) }
    })
}

/// The person's own requests that were rejected, revoked or left to lapse within this time. They are nobody's task, so
/// their requester would not learn of it otherwise.
pub(super) async fn my_turned_down_requests_section(v: &PageRequest, within_ms: i64) -> Result<Html, Stop> {
    if !v.has_role_for_act(strongroom_profile::act::Act::RequestSubmit) {
        return Ok(html! {});
    }
    let mut requests = v.call_cluster(ListRequestsRequest { mine: true, ..Default::default() }).await?.requests;
    let ended_at =
        |request: &Request| request.steps.last().map_or(request.submitted_at_unix_ms, |step| step.at_unix_ms);
    let states = [RequestState::Rejected, RequestState::Revoked, RequestState::Lapsed];
    requests.retain(|request| states.contains(&request.state()) && v.now().0 - ended_at(request) < within_ms);
    Ok(html! { @if !requests.is_empty() { section {
        h2 { (v.translate("inbox-requests-turned-down")) }
        @for request in &requests { p {
            (parts::link_if_allowed(v, &page_address(request), &format!("{} {}", request.request_id, title(v, request))))
            " " (state_tag(v, request))
            br; span.small.dim { (parts::user_text_html(&who_ended_request_and_why(v, request))) " " (time::short_time_html(v, ended_at(request))) }
        } }
    } } })
}

async fn show(v: &PageRequest) -> Answer {
    let request = fetch_request(v).await?;
    let items = v.fetch_items_for_cards(&request.item_ids).await;
    let unit = items.first().map_or("", |item| &item.unit_id);
    let profile = v.fetch_profile_of_items(&items).await?;
    let rule = requested_act(&request)
        .and_then(|act| profile.act_rule(act, request.fields.get(PURPOSE).map(String::as_str)).ok());
    let mut people = v.fetch_people_or_none().await;
    people.retain(|person| !is_requester_or_approver(&request, &person.principal_id));
    let history = history::history_html(v, &request);
    // Items are viewed one by one, so a grant may have ended for only some.
    let is_granted = [RequestState::Approved, RequestState::Ended].contains(&request.state());
    let unchecked = unviewed_masked_copy_note(v, &request).await?;
    let is_shown =
        request.act() == Act::View && is_granted || request.state() == RequestState::Pending || unchecked.is_some();
    let is_own_and_pending = request.state() == RequestState::Pending && request.requester == v.me.name;
    let twin = if is_own_and_pending { Box::pin(v.client.find_duplicate_request(&request)).await } else { None };
    let handed_out = super::package::handed_out_packages_section(v, &request).await?;
    Page::new(format!("{} {}", request.request_id, title(v, &request)))
        .with_breadcrumb("/requests", v.translate("ui-requests"))
        .with_html_beside_title(state_tag(v, &request))
        .with_actions(action_buttons_html(v, &request, rule))
        .with_actions(super::forms::forms_button(v, "requests", &request.request_id))
        .with_actions(parts::print_button(v))
        .into_answer(html! {
            @if !request.lost_item_ids.is_empty() {
                (parts::callout(parts::Tone::Amber, t!(v, "request-items-lost", count = request.lost_item_ids.len())))
            }
            @if let Some(twin) = &twin { (parts::callout(Tone::Amber, t!(v, "request-same-is-pending", twin = twin.as_str()))) }
            (parts::request_warnings(v, &request))
            @if let Some(why) = &unchecked { (parts::callout(Tone::Amber, why)) }
            (history::resume_download_note(v, &request))
            (parts::steps_box(v, &approval_steps(v, &request, rule, &people, unit)))
            .split.wide {
                .stack {
                    section.box {
                        h2 { (v.translate("request-items")) " " small { (v.translate("request-items-help")) } }
                        (parts::item_cards(v, &items))
                        @if is_shown { (watch_button(v, &request)) }
                    }
                    (handed_out)
                    (parts::section_html(v.translate("ui-history"), history))
                }
                .stack {
                    .box { (parts::request_facts(v, &request)) }
                    @if let Some(rule) = rule {
                        (parts::section_html(v.translate("request-why-this-chain"), html! {
                            (parts::rule_quote_html(v, &rule.source.rule, &rule.source.article))
                            p.small.dim { (v.translate("request-chain-help")) }
                        }))
                    }
                }
            }
        })
}

/// Why the person must watch a masked copy before handing it out, if they must.
async fn unviewed_masked_copy_note(v: &PageRequest, request: &Request) -> Result<Option<Html>, Stop> {
    if request.state() != RequestState::Approved || request.act() == Act::View {
        return Ok(None);
    }
    Ok(match may::fetch_verdict_for_address(v, &format!("/copy/{}", encode_segment(&request.request_id))).await? {
        View::Refused(refusal) if refusal.message.id() == Some("masked-copy-not-viewed") => {
            Some(html! { (v.translate("request-check-masked-copy")) })
        }
        View::Free | View::Under(_) | View::Refused(_) => None,
    })
}

fn approval_steps(
    v: &PageRequest,
    request: &Request,
    rule: Option<&ActRule>,
    people: &[Person],
    unit: &str,
) -> Vec<Step> {
    let step = |progress, title: &str, lines| Step { progress, title: words::capitalise(title), lines };
    let first = parts::ledger_record_link(v, request.steps.first().map_or(0, |step| step.record_seq));
    let lines = cells![request.requester, time::short_time_html(v, request.submitted_at_unix_ms), first];
    let mut steps = vec![step(Progress::Done, v.translate("request-step-submitted"), lines)];
    steps.extend(request.approvals.iter().map(|approval| step_from_approval(v, approval)));
    let needs_unit = rule.is_some_and(|rule| rule.owning_unit);
    let able: Vec<_> = people.iter().filter(|person| !needs_unit || !person.unit_id.is_empty()).cloned().collect();
    let executors = role_holder_names(v, &able, &executor_roles(request), unit);
    let uses = t!(v, "request-of-uses-made", uses = request.uses, uses_max = request.uses_max);
    let handing = v.translate("request-handing-out");
    match request.state() {
        RequestState::Pending => {
            let lapses = t!(v, "request-lapses-on-decide-by", decide_by = time::format_date(request.decide_by_unix_ms));
            steps.extend(missing_steps(request).iter().map(|missing| {
                let mut lines = cells![role_holder_names(v, people, &roles_named_in_message(missing), unit)];
                if rule.is_some_and(|rule| rule.delegation) {
                    lines.extend(cells![v.translate("request-others-need-mandate")]);
                }
                lines.push(html! { span.late { (lapses) } });
                step(Progress::Now, &v.render_message(missing), lines)
            }));
            steps.push(step(Progress::Later, handing, cells![executors, v.role_display_name(&request.executor_role)]));
        }
        RequestState::Approved => {
            let until = t!(
                v,
                "request-good-until-valid-until",
                valid_until = time::format_last_day(v, request.valid_until_unix_ms)
            );
            steps.push(step(
                if request.uses > 0 { Progress::Done } else { Progress::Now },
                handing,
                cells![executors, uses, until],
            ));
        }
        RequestState::Spent if history::is_every_copy_broken_off(request) => {
            steps.push(step(
                Progress::Ended,
                v.translate("request-copy-broken-off"),
                cells![uses, v.translate("request-ask-again")],
            ));
        }
        RequestState::Spent => steps.push(step(Progress::Done, handing, cells![uses])),
        RequestState::Unspecified
        | RequestState::Rejected
        | RequestState::Expired
        | RequestState::Ended
        | RequestState::Withdrawn
        | RequestState::Revoked
        | RequestState::Lapsed => {
            steps.extend((request.uses > 0).then(|| step(Progress::Done, handing, cells![uses])));
            let ended = v.translate_code("state", request.state_word());
            let mut lines = cells![who_ended_request_and_why(v, request)];
            if request.state() == RequestState::Ended {
                lines.extend(cells![v.translate("request-ended-ask-again")]);
            }
            steps.push(step(Progress::Ended, &ended, lines));
        }
    }
    steps
}

/// Who rejected, withdrew or revoked the request, and why.
fn who_ended_request_and_why(v: &PageRequest, request: &Request) -> String {
    match request.rejection.split_once(": ") {
        Some((person, reason)) => v.lang.join_with_colon(person, reason),
        None => request.rejection.clone(),
    }
}

fn step_from_approval(v: &PageRequest, approval: &Approval) -> Step {
    let Approval { witness, mandate_given_by, .. } = approval;
    let how = html! {
        @if approval.said_at_unix_ms.is_some() { (t!(v, "request-said-before-witness", witness)) }
        @else if approval.form_item_id.is_empty() { (v.translate("request-signed")) }
        @else { (parts::link_if_allowed(v, &parts::item_address(&approval.form_item_id), &t!(v, "request-on-paper-attested-by", witness))) }
        " " (parts::ledger_record_link(v, approval.record_seq))
    };
    let mut lines = cells![approval.approver, time::short_time_html(v, approval.approved_at_unix_ms), how];
    if !mandate_given_by.is_empty() {
        lines.extend(cells![t!(v, "request-by-mandate-of", mandate_given_by)]);
    }
    if let Some(by) = confirmation_deadline(approval) {
        lines.push(html! { span.late { (v.translate("request-to-be-confirmed-by")) (time::short_time_html(v, by)) } });
    }
    Step {
        progress: Progress::Done,
        title: t!(v, "request-approved-as-role", role = v.role_display_name(&approval.role)),
        lines,
    }
}

fn action_buttons_html(v: &PageRequest, request: &Request, rule: Option<&ActRule>) -> Html {
    let to = |verb: &str| format!("{}/{verb}", page_address(request));
    let is_pending = request.state() == RequestState::Pending;
    let is_granted = [RequestState::Approved, RequestState::Spent].contains(&request.state());
    let is_handed_out = is_granted && request.act() != Act::View;
    let copy = format!("/copy/{}", encode_segment(&request.request_id));
    let actions = Actions::new(v)
        .add_if(request.approvals.iter().any(|approval| confirmation_deadline(approval).is_some()), |it| {
            it.with_signing_button(&to("confirm"), v.translate("request-confirm-oral-approval"))
        })
        .add_if(is_pending, |it| {
            it.with_signing_button(&to("approve"), v.translate("ui-approve"))
                .with_secondary_button(&to("reject"), v.translate("request-reject"))
                .add_if(request.paper.is_some(), |it| {
                    it.with_signing_button(&to("attest"), v.translate("request-attest-paper"))
                })
                .add_if(rule.is_some_and(|rule| rule.paper), |it| {
                    it.with_secondary_button(&to("paper"), v.translate("request-file-signed-paper"))
                })
                .add_if(rule.is_some_and(|rule| rule.urgent_oral), |it| {
                    it.with_secondary_button(&to("oral"), v.translate("request-enter-oral-approval"))
                })
                .with_secondary_button(&to("withdraw"), v.translate("ui-withdraw"))
        })
        .add_if(is_handed_out, |it| it.with_secondary_button(&copy, v.translate("request-download-or-cut-originals")))
        // A grant that a suspicion has ended comes back when that is lifted.
        .add_if(
            is_granted || request.state() == RequestState::Ended || is_pending && !request.approvals.is_empty(),
            |it| it.with_secondary_button(&to("revoke"), v.translate("request-revoke")),
        );
    html! {
        @if is_handed_out { (super::package::open_or_export_button(v, request, request.state() == RequestState::Approved)) }
        (actions.into_html())
    }
}

fn watch_button(v: &PageRequest, request: &Request) -> Html {
    let scope = Scope::Request(request.request_id.clone());
    let words = v.translate("player-watch-all");
    let watch = player::watch(v, &scope, &[], words);
    html! { .buttons { (parts::custom_button_if_allowed(v, &scope.review_address(&[]), words, watch)) } }
}

async fn fetch_request(v: &PageRequest) -> Result<Request, Stop> {
    Ok(require_field(
        "request",
        v.call_cluster(ShowRequestRequest { request_id: v.param_line("request") }).await?.request,
    )?)
}

fn title(v: &PageRequest, request: &Request) -> String {
    let act = words::capitalise(&v.translate_code("request act", requested_act(request).map_or("", RequestAct::name)));
    match request.item_ids.len() {
        1 => t!(v, "request-act-1-item", act),
        count => t!(v, "request-act-count-items", act, count),
    }
}

fn state_tag(v: &PageRequest, request: &Request) -> Html {
    if request.state() == RequestState::Spent && history::is_every_copy_broken_off(request) {
        return parts::tag_html(Tone::Amber, v.translate("request-copy-broken-off"));
    }
    // For a copy or a transfer, using the approval up is the goal and no failure.
    if request.state() == RequestState::Spent && request.act() != Act::View {
        return parts::tag_html(Tone::Green, v.translate("request-state-handed-out"));
    }
    if request.state() == RequestState::Approved && request.approvals.is_empty() {
        return parts::tag_html(Tone::Green, v.translate("request-state-needs-no-approval"));
    }
    let tones = [(RequestState::Pending, Tone::Amber), (RequestState::Approved, Tone::Green)];
    let tone = tones.into_iter().find(|(state, _)| *state == request.state()).map_or(Tone::Plain, |(_, tone)| tone);
    parts::tag_html(tone, v.translate_code("state", request.state_word()))
}

fn is_requester_or_approver(request: &Request, person: &str) -> bool {
    request.requester == person || request.approvals.iter().any(|approval| approval.approver == person)
}

fn confirmation_deadline(approval: &Approval) -> Option<i64> {
    if approval.confirmed_by.is_empty() { approval.confirm_by_unix_ms } else { None }
}

fn requested_act(request: &Request) -> Option<RequestAct> {
    ACTS.into_iter().find(|(wire, _)| *wire == request.act()).map(|(_, act)| act)
}

fn page_address(request: &Request) -> String {
    format!("/requests/{}", encode_segment(&request.request_id))
}

fn missing_steps(request: &Request) -> Vec<Message> {
    typed::messages_from_wire(&request.missing, &request.missing_typed)
}

fn executor_roles(request: &Request) -> Vec<Role> {
    request.executor_role.split(", ").filter_map(|role| role.parse().ok()).collect()
}
