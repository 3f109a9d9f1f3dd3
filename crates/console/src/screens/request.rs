//! Requests 申请: their list, and one request with its chain of approvals.

mod decide;
mod new;

use maud::{Markup, html};
use strongroom_profile::{
    acts::{ActRule, RequestAct},
    fields::PURPOSE,
};
use strongroom_proto::convert::required;
use strongroom_proto::identity::Person;
use strongroom_proto::request::{Act, Approval, ListRequestsRequest, Request, RequestState, ShowRequestRequest};
use strongroom_proto::typed;
use strongroom_types::{Message, Role};

use super::player::{self, Scope};
use crate::handler::routes;
use crate::may::{self, View};
use crate::page_request::PageRequest;
use crate::parts::{self, Actions, Progress, Step, Table, Tone, cells, matter};
use crate::refused::{holders, roles_of};
use crate::reply::{Answer, Page, Stop};
use crate::time;
use crate::url::segment;
use crate::words::{self, t};

routes! {
    Page "/requests" [RequestList] list;
    Form "/requests/new" [RequestSubmit] new::ask;
    Page "/requests/{request}" [RequestShow] show;
    Form "/requests/{request}/approve" [RequestApprove] decide::approve;
    Form "/requests/{request}/reject" [RequestReject] decide::reject;
    Form "/requests/{request}/withdraw" [RequestWithdraw] decide::withdraw;
    Form "/requests/{request}/revoke" [RequestRevoke] decide::revoke;
    Form "/requests/{request}/paper" [PaperFile] decide::file_paper;
    Form "/requests/{request}/attest" [PaperAttest] decide::attest;
    Form "/requests/{request}/oral" [OralEnter] decide::enter_oral;
    Form "/requests/{request}/confirm" [OralConfirm] decide::confirm;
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
    let which = v.get("which");
    let asked = ListRequestsRequest {
        mine: which == "mine",
        my_turn: which == "my-turn",
        state: if ["pending", "approved"].contains(&which) { which.to_owned() } else { String::new() },
        item_id: v.item_ids()?.pop().unwrap_or_default(),
        unit_id: v.text("unit"),
        ..Default::default()
    };
    let (requests, next) = v.page(asked).await?;
    let tabs = [
        ("", v.t("ui-all")),
        ("my-turn", v.t("request-my-turn")),
        ("mine", v.t("request-mine")),
        ("pending", v.t("request-pending")),
        ("approved", v.t("request-approved")),
    ];
    let row = |request: &Request| {
        cells![
            html! { span.nowrap { (parts::link(v, &address_of(request), &request.request_id)) } },
            title(v, request),
            request.fields.get("reason").map_or("", String::as_str),
            request.requester,
            time::at(v, request.submitted_at_unix_ms),
            state(v, request),
        ]
    };
    let table = matter::table(v, "request-heads").rows(requests.iter().map(row)).next(v, &next);
    Page::new(if v.has("item") { v.t("request-requests-for-this-item") } else { v.t("ui-requests") })
        .action(parts::button(v, "/lists", v.t("ui-viewing-lists")))
        .action(parts::main_button(
            v,
            &crate::url::address("/requests/new", &[("item", v.get("item"))]),
            v.t("request-new-request"),
        ))
        .show(html! {
            .tabs { @for (name, words) in tabs {
                a href=(v.here_with("which", name)) aria-current=[(name == which).then_some("page")] { (words) }
            } }
            .box { (table.show(v.t("request-no-such-request"))) }
        })
}

async fn show(v: &PageRequest) -> Answer {
    let request = entry(v).await?;
    let items = v.items(&request.item_ids).await;
    let unit = items.first().map_or("", |item| &item.unit_id);
    let profile = v.profile_of(&items).await?;
    let rule = act_of(&request).and_then(|act| profile.rule(act, request.fields.get(PURPOSE).map(String::as_str)).ok());
    let mut people = v.everybody().await;
    people.retain(|person| !has_part(&request, &person.principal_id));
    let steps = Table::new(&[v.t("ui-when"), v.t("ui-who"), v.t("ui-what"), v.t("ui-record")]).numbers(&[3]).rows(
        request.steps.iter().rev().map(|step| {
            cells![time::at(v, step.at_unix_ms), step.by, v.value("act", &step.act), parts::record(v, step.record_seq)]
        }),
    );
    // Items are viewed one by one, so a grant may have ended for only some.
    let is_granted = [RequestState::Approved, RequestState::Ended].contains(&request.state());
    let unchecked = unchecked_copy(v, &request).await?;
    let is_shown =
        request.act() == Act::View && is_granted || request.state() == RequestState::Pending || unchecked.is_some();
    let handed_out = super::package::handed_out(v, &request).await?;
    Page::new(format!("{} {}", request.request_id, title(v, &request)))
        .crumb("/requests", v.t("ui-requests"))
        .beside(state(v, &request))
        .action(actions(v, &request, rule))
        .action(super::forms::button(v, "requests", &request.request_id))
        .action(parts::print_button(v))
        .show(html! {
            @if !request.lost_item_ids.is_empty() {
                (parts::note(parts::Tone::Amber, t!(v, "request-items-lost", count = request.lost_item_ids.len())))
            }
            (parts::request_warnings(v, &request))
            @if let Some(why) = &unchecked { (parts::note(Tone::Amber, why)) }
            (parts::chain(v, &chain(v, &request, &people, unit)))
            .split.wide {
                .stack {
                    section.box {
                        h2 { (v.t("request-items")) " " small { (v.t("request-items-help")) } }
                        (parts::items(v, &items))
                        @if is_shown { (watch_button(v, &request)) }
                    }
                    (handed_out)
                    (parts::section(v.t("ui-history"), steps.show("")))
                }
                .stack {
                    .box { (parts::request_facts(v, &request)) }
                    @if let Some(rule) = rule {
                        (parts::section(v.t("request-why-this-chain"), html! {
                            (parts::law(v, &rule.source.rule, &rule.source.article))
                            p.small.dim { (v.t("request-chain-help")) }
                        }))
                    }
                }
            }
        })
}

/// Why the person must watch a masked copy before handing it out, if they must.
async fn unchecked_copy(v: &PageRequest, request: &Request) -> Result<Option<Markup>, Stop> {
    if request.state() != RequestState::Approved || request.act() == Act::View {
        return Ok(None);
    }
    Ok(match may::verdict(v, &format!("/copy/{}", segment(&request.request_id))).await? {
        View::Refused(refusal) if refusal.message.id() == Some("masked-copy-not-viewed") => {
            Some(html! { (v.t("request-check-masked-copy")) })
        }
        View::Free | View::Under(_) | View::Refused(_) => None,
    })
}

fn chain(v: &PageRequest, request: &Request, people: &[Person], unit: &str) -> Vec<Step> {
    let step = |progress, title: &str, lines| Step { progress, title: words::capital(title), lines };
    let first = parts::record(v, request.steps.first().map_or(0, |step| step.record_seq));
    let lines = cells![request.requester, time::at(v, request.submitted_at_unix_ms), first];
    let mut steps = vec![step(Progress::Done, v.t("request-step-submitted"), lines)];
    steps.extend(request.approvals.iter().map(|approval| approved(v, approval)));
    let executors = holders(v, people, &executor_roles(request), unit);
    let uses = t!(v, "request-of-uses-made", uses = request.uses, uses_max = request.uses_max);
    let handing = v.t("request-handing-out");
    match request.state() {
        RequestState::Pending => {
            let lapses = t!(v, "request-lapses-on-decide-by", decide_by = time::date(request.decide_by_unix_ms));
            steps.extend(missing(request).iter().map(|missing| {
                let lines = cells![holders(v, people, &roles_of(missing), unit), html! { span.late { (lapses) } }];
                step(Progress::Now, &v.render(missing), lines)
            }));
            steps.push(step(Progress::Later, handing, cells![executors, v.role(&request.executor_role)]));
        }
        RequestState::Approved => {
            let until =
                t!(v, "request-good-until-valid-until", valid_until = time::until(v, request.valid_until_unix_ms));
            steps.push(step(
                if request.uses > 0 { Progress::Done } else { Progress::Now },
                handing,
                cells![executors, uses, until],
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
            let ended = v.value("state", request.state_word());
            let why = request.rejection.split_once(": ").map(|(person, reason)| v.lang.pair(person, reason));
            steps.push(step(Progress::Ended, &ended, cells![why.as_ref().unwrap_or(&request.rejection)]));
        }
    }
    steps
}

fn approved(v: &PageRequest, approval: &Approval) -> Step {
    let Approval { witness, mandate_given_by, .. } = approval;
    let how = html! {
        @if approval.said_at_unix_ms.is_some() { (t!(v, "request-said-before-witness", witness)) }
        @else if approval.form_item_id.is_empty() { (v.t("request-signed")) }
        @else { (parts::link(v, &parts::item_address(&approval.form_item_id), &t!(v, "request-on-paper-attested-by", witness))) }
        " " (parts::record(v, approval.record_seq))
    };
    let mut lines = cells![approval.approver, time::at(v, approval.approved_at_unix_ms), how];
    if !mandate_given_by.is_empty() {
        lines.extend(cells![t!(v, "request-by-mandate-of", mandate_given_by)]);
    }
    if let Some(by) = confirm_by(approval) {
        lines.push(html! { span.late { (v.t("request-to-be-confirmed-by")) (time::at(v, by)) } });
    }
    Step { progress: Progress::Done, title: t!(v, "request-approved-as-role", role = v.role(&approval.role)), lines }
}

fn actions(v: &PageRequest, request: &Request, rule: Option<&ActRule>) -> Markup {
    let to = |verb: &str| format!("{}/{verb}", address_of(request));
    let is_pending = request.state() == RequestState::Pending;
    let is_granted = [RequestState::Approved, RequestState::Spent].contains(&request.state());
    let is_handed_out = is_granted && request.act() != Act::View;
    let copy = format!("/copy/{}", segment(&request.request_id));
    let actions = Actions::new(v)
        .when(request.approvals.iter().any(|approval| confirm_by(approval).is_some()), |it| {
            it.sign(&to("confirm"), v.t("request-confirm-oral-approval"))
        })
        .when(is_pending, |it| {
            it.sign(&to("approve"), v.t("ui-approve"))
                .also(&to("reject"), v.t("request-reject"))
                .when(request.paper.is_some(), |it| it.sign(&to("attest"), v.t("request-attest-paper")))
                .when(rule.is_some_and(|rule| rule.paper), |it| it.also(&to("paper"), v.t("request-file-signed-paper")))
                .when(rule.is_some_and(|rule| rule.urgent_oral), |it| {
                    it.also(&to("oral"), v.t("request-enter-oral-approval"))
                })
                .also(&to("withdraw"), v.t("ui-withdraw"))
        })
        .when(is_handed_out, |it| it.also(&copy, v.t("request-download-or-cut-originals")))
        // A grant that a suspicion has ended comes back when that is lifted.
        .when(
            is_granted || request.state() == RequestState::Ended || is_pending && !request.approvals.is_empty(),
            |it| it.also(&to("revoke"), v.t("request-revoke")),
        );
    html! {
        @if is_handed_out { (super::package::button(v, request, request.state() == RequestState::Approved)) }
        (actions.show())
    }
}

fn watch_button(v: &PageRequest, request: &Request) -> Markup {
    let (scope, words) = (Scope::Request(request.request_id.clone()), v.t("player-watch-all"));
    let watch = player::watch(v, &scope, &[], words);
    html! { .buttons { (parts::own_button(v, &player::watch_address(&scope, &[]), words, watch)) } }
}

async fn entry(v: &PageRequest) -> Result<Request, Stop> {
    Ok(required("request", v.ask(ShowRequestRequest { request_id: v.text("request") }).await?.request)?)
}

fn title(v: &PageRequest, request: &Request) -> String {
    let act = words::capital(&v.value("request act", act_of(request).map_or("", RequestAct::name)));
    match request.item_ids.len() {
        1 => t!(v, "request-act-1-item", act),
        count => t!(v, "request-act-count-items", act, count),
    }
}

fn state(v: &PageRequest, request: &Request) -> Markup {
    // For a copy or a transfer, using the approval up is the goal and no failure. Whether all arrived is not known here.
    if request.state() == RequestState::Spent && request.act() != Act::View {
        return parts::tag(Tone::Green, v.t("request-state-handed-out"));
    }
    let tones = [(RequestState::Pending, Tone::Amber), (RequestState::Approved, Tone::Green)];
    let tone = tones.into_iter().find(|(state, _)| *state == request.state()).map_or(Tone::Plain, |(_, tone)| tone);
    parts::tag(tone, v.value("state", request.state_word()))
}

fn has_part(request: &Request, person: &str) -> bool {
    request.requester == person || request.approvals.iter().any(|approval| approval.approver == person)
}

fn confirm_by(approval: &Approval) -> Option<i64> {
    approval.confirm_by_unix_ms.filter(|_| approval.confirmed_by.is_empty())
}

fn act_of(request: &Request) -> Option<RequestAct> {
    ACTS.into_iter().find(|(wire, _)| *wire == request.act()).map(|(_, act)| act)
}

fn address_of(request: &Request) -> String {
    format!("/requests/{}", segment(&request.request_id))
}

fn missing(request: &Request) -> Vec<Message> {
    typed::read_all(&request.missing, &request.missing_typed)
}

fn executor_roles(request: &Request) -> Vec<Role> {
    request.executor_role.split(", ").filter_map(|role| role.parse().ok()).collect()
}
