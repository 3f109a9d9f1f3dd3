//! The steps that people take at a request: by their own key, by a signed paper, or by word of mouth.

use maud::{Html, html};
use strongroom_profile::act::Act;
use strongroom_proto::request;
use strongroom_proto::request::{
    ApproveRequestRequest, AttestPaperRequest, ConfirmOralApprovalRequest, EnterOralApprovalRequest, FilePaperRequest,
    RejectRequestRequest, Request, RequestState, RevokeRequestRequest, WithdrawRequestRequest,
};
use strongroom_types::Joint;

use super::{fetch_request, page_address, title};
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::{self, Facts};
use crate::reply::{Answer, Reply};
use crate::screens::player::Scope;
use crate::sign::Signing;
use crate::words::t;
use crate::{pick, time};

pub(super) async fn approve(v: &PageRequest) -> Answer {
    let request = fetch_request(v).await?;
    let back = page_address(&request);
    if !v.is_submitted() && request.state() != RequestState::Pending {
        return Ok(Reply::redirect(&back));
    }
    // A masked copy must be opened first.
    v.set_button_for_later_refusal(
        &Scope::Request(v.param_line("request")).review_address(&[]),
        v.translate("player-watch-all"),
    );
    let executor = v.role_display_name(&request.executor_role);
    let about = Facts::new()
        .with_fact(v.translate("request-step-submitted"), time::short_time_html(v, request.submitted_at_unix_ms))
        .with_fact(
            v.translate("request-approved-by"),
            v.join_words(request.approvals.iter().map(|approval| approval.approver.clone())),
        )
        .with_fact(
            v.translate("request-missing"),
            v.render_message(&Joint::Semicolon.join(super::missing_steps(&request))),
        )
        .with_fact(
            v.translate("request-then"),
            t!(v, "request-hands-it-out-uses", executor, uses_max = request.uses_max),
        )
        .with_fact(
            v.translate("request-if-nobody-decides"),
            t!(v, "request-it-lapses-on", decide_by = time::format_date(request.decide_by_unix_ms)),
        );
    Signing::new(t!(v, "request-approve-title", title = title(v, &request).to_lowercase()), &back)
        .with_context(html! { (parts::request_warnings(v, &request)) (about) })
        .with_context(super::watch_button(v, &request))
        .with_decline_button(parts::secondary_button(v, &format!("{back}/reject"), v.translate("request-reject")))
        .submit_and_redirect(v, request!(ApproveRequestRequest { request_id: v.param_line("request") }))
        .await
}

pub(super) async fn reject(v: &PageRequest) -> Answer {
    let request = fetch_request(v).await?;
    form_with_request_facts(v, &request, v.translate("request-reject-request"))
        .with_field(Field::text_area("reason", v.translate("request-why-rejected")))
        .show_until_filled(v)?;
    let change = request!(RejectRequestRequest { request_id: v.param_line("request"), reason: v.param_line("reason") });
    v.call_and_redirect(change, &page_address(&request)).await
}

pub(super) async fn withdraw(v: &PageRequest) -> Answer {
    let request = fetch_request(v).await?;
    form_with_request_facts(v, &request, v.translate("request-withdraw-request"))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let change =
        request!(WithdrawRequestRequest { request_id: v.param_line("request"), reason: v.param_line("reason") });
    v.call_and_redirect(change, &page_address(&request)).await
}

pub(super) async fn revoke_approval(v: &PageRequest) -> Answer {
    let request = fetch_request(v).await?;
    form_with_request_facts(v, &request, v.translate("request-revoke-approval"))
        .with_introduction(v.translate("request-revoke-help"))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let change = request!(RevokeRequestRequest { request_id: v.param_line("request"), reason: v.param_line("reason") });
    v.call_and_redirect(change, &page_address(&request)).await
}

pub(super) async fn file_paper_approval(v: &PageRequest) -> Answer {
    let request = fetch_request(v).await?;
    let approvers = pick::allowed_people_choices(v, Act::RequestApprove.roles(), "").await?;
    let papers = pick::paper_choices(v, "").await?;
    let hint = v.translate("ui-scan-help");
    form_with_request_facts(v, &request, v.translate("request-file-signed-paper"))
        .with_field(Field::dropdown("scan", v.translate("request-scan"), papers).with_hint(hint))
        .with_field(Field::dropdown("approver", v.translate("request-signed-by"), approvers))
        .show_until_filled(v)?;
    let request_id = v.param_line("request");
    let form_item_id = v.parse_item_id("scan")?;
    let approver = v.param_line("approver");
    v.call_and_redirect(
        FilePaperRequest { request_id, form_item_id, approver, ..Default::default() },
        &page_address(&request),
    )
    .await
}

pub(super) async fn attest_paper_approval(v: &PageRequest) -> Answer {
    let request = fetch_request(v).await?;
    let back = page_address(&request);
    let Some(paper) = &request.paper else { return Ok(Reply::redirect(&back)) };
    let view = format!(
        "/view/{}?request={}",
        hex::encode(&paper.form_item_id),
        crate::url::encode_segment(&request.request_id)
    );
    let scan = parts::link_if_allowed(v, &view, v.translate("request-open-scan"));
    let facts = parts::request_facts(v, &request)
        .with_fact(v.translate("request-signed-by"), &paper.approver)
        .with_fact(v.translate("request-paper"), scan);
    let attest =
        request!(AttestPaperRequest { request_id: v.param_line("request"), paper_record_seq: paper.record_seq });
    Signing::new(v.translate("request-attest-signed-paper"), &back)
        .with_context(title_and_warnings_html(v, &request))
        .with_context(facts)
        .submit_and_redirect(v, attest)
        .await
}

pub(super) async fn enter_oral_approval(v: &PageRequest) -> Answer {
    let request = fetch_request(v).await?;
    let approvers = pick::allowed_people_choices(v, Act::RequestApprove.roles(), "").await?;
    let people = pick::people_choices(v, &strongroom_types::Role::ALL, "", &[&v.me.name, &request.requester]).await?;
    let title = v.translate("request-enter-oral-approval");
    form_with_request_facts(v, &request, title)
        .with_field(Field::dropdown("approver", v.translate("ui-approved-by"), approvers))
        .with_field(Field::dropdown("witness", v.translate("request-heard-by"), people))
        .with_field(
            Field::date_time("said_at", v.translate("request-said-at"))
                .with_initial_value(time::format_date_time(v.now().0)),
        )
        .with_field(Field::text_area("reason", v.translate("request-why-could-not-wait")))
        .show_until_filled(v)?;
    let enter = request!(EnterOralApprovalRequest {
        request_id: v.param_line("request"),
        approver: v.param_line("approver"),
        witness: v.param_line("witness"),
        said_at_unix_ms: v.parse_instant("said_at")?,
        reason: v.param_line("reason")
    });
    Signing::new(title, page_address(&request))
        .with_context(title_and_warnings_html(v, &request))
        .submit_and_redirect(v, enter)
        .await
}

pub(super) async fn confirm_oral_approval(v: &PageRequest) -> Answer {
    let request = fetch_request(v).await?;
    Signing::new(v.translate("request-confirm-oral-approval"), page_address(&request))
        .with_context(title_and_warnings_html(v, &request))
        .with_context(parts::request_facts(v, &request))
        .submit_and_redirect(v, request!(ConfirmOralApprovalRequest { request_id: v.param_line("request") }))
        .await
}

fn form_with_request_facts(v: &PageRequest, request: &Request, title: &str) -> Form {
    Form::new(title, page_address(request))
        .with_introduction(title_and_warnings_html(v, request))
        .with_introduction(parts::request_facts(v, request))
}

fn title_and_warnings_html(v: &PageRequest, request: &Request) -> Html {
    html! {
        b { (parts::link_if_allowed(v, &page_address(request), &format!("{} {}", request.request_id, title(v, request)))) }
        (parts::request_warnings(v, request))
    }
}
