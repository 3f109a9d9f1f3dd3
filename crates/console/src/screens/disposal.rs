//! 到期与销毁: items at their end, and batches from the proposal to the certificate.

mod month;

use bytes::Bytes;
use maud::{Html, html};
use strongroom_profile::act::Act;
use strongroom_proto::catalog::Item;
use strongroom_proto::disposal::{
    ApproveDisposalRequest, CloseLostRequest, Disposal, DisposalItem, DisposalPart, DisposalState,
    ExecuteDisposalRequest, Execution, ListDisposalsRequest, PlanDisposalRequest, ProposeDisposalRequest, ProposedItem,
    ShowDisposalRequest, ShowDisposalResponse, SignDisposalRequest, Staying, Step, WithdrawDisposalRequest,
    close_lost_request,
};
use strongroom_proto::request;
use strongroom_proto::search::ListDueRequest;
use strongroom_types::states::{DisposalFate, ErasureState};
use strongroom_types::{DiskId, Reason, Rule, msg};

use crate::form::{self, Choices, Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{
    self, Steps, address_by_kind_and_id, link_by_id, step_signer_html, table_with_translated_heads, two_line_cell_html,
};
use crate::parts::{self, Actions, Facts, Table, Tone, cells};
use crate::pick::{self, Tick};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::sign::Signing;
use crate::words::t;
use crate::{time, url};

routes! {
    Page "/due" [DisposalList] list_due;
    Page "/disposals" [DisposalList] list;
    Form "/disposals/new" [DisposalPropose] propose;
    Form "/disposals/month" [DisposalPropose] month::propose;
    Page "/disposals/{id}" [DisposalShow] show;
    Form "/disposals/{id}/approve" [DisposalApprove] (with_object_param "id") approve;
    Form "/disposals/{id}/withdraw" [DisposalWithdraw] (with_object_param "id") withdraw;
    Form "/disposals/{id}/execute" [DisposalExecute] (with_object_param "id") execute;
    Form "/disposals/{id}/sign" [DisposalSign] (with_object_param "id") sign_as_supervisor;
    Form "/disposals/{id}/lost" [DisposalCloseLost] (with_object_param "id") close_medium_as_lost;
    Page "/disposals/{id}/certificate" [DisposalShow] download_certificate;
}

pub(super) const TABS: &[(&str, &str)] = &[
    ("/due", "disposal-at-their-end"),
    ("/disposals", "disposal-batches"),
    ("/corrections", "ui-corrections"),
    ("/quarantine", "ui-quarantine"),
    ("/removals", "ui-removals"),
    ("/losses", "ui-losses"),
    ("/holders", "ui-copies"),
];

async fn list_due(v: &PageRequest) -> Answer {
    let within_days = v.parse_optional_param("days")?.unwrap_or(30);
    let asked = ListDueRequest { unit_id: v.param_line("unit"), within_days, ended_first: true, ..Default::default() };
    let (mut due, next) = v.fetch_list_page(asked).await?;
    due.sort_by_key(|one| one.decide_by_unix_ms);
    v.prepare_cards(&Vec::from_iter(due.iter().filter_map(|one| one.item.clone()))).await;
    let proposes = v.has_role_for_act(Act::DisposalPropose) && due.iter().any(|one| one.ended);
    let rows = due.into_iter().map(|one| {
        let item = one.item.unwrap_or_default();
        let address = parts::item_address(&item.item_id);
        let by = time::format_last_day(v, Some(one.decide_by_unix_ms));
        let standing = match one.ended {
            true if one.decide_by_unix_ms < v.now().0 => {
                parts::tag_html(Tone::Amber, t!(v, "disposal-review-was-due-by", by))
            }
            true => parts::tag_html(Tone::Blue, t!(v, "disposal-ended-review-by", by)),
            false => parts::tag_html(Tone::Plain, v.translate("disposal-ends-soon")),
        };
        cells![
            if proposes && one.ended {
                pick::card_with_tick(v, &item, if v.has_param("all") { Tick::On } else { Tick::Off })
            } else {
                parts::item_card(v, &item)
            },
            v.unit_name(&item.unit_id),
            time::describe_retention_end(v, &item),
            html! { a.nowrap href=(address) { (parts::article_html(v, &one.rule)) } },
            html! { (standing) (rectification_tag(v, one.rectify_by_unix_ms)) },
            parts::secondary_button(v, &format!("{address}/extend"), v.translate("ui-keep-longer")),
        ]
    });
    let table = table_with_translated_heads(v, "disposal-due-heads").with_rows(rows).with_page_links(v, &next);
    let all = url::with_query(
        "/due",
        &[("unit", v.param("unit")), ("days", v.param("days")), ("page", v.param("page")), ("all", "yes")],
    );
    let mut spans = vec![("0".to_owned(), v.translate("disposal-has-ended").to_owned())];
    spans.extend([30, 90, 365].map(|days| (days.to_string(), t!(v, "disposal-ends-within-days", days))));
    Page::new(v.translate("disposal-items-at-their-end")).into_answer(html! {
        (matter::tab_links_html(v, TABS))
        (form::filter_row(v, vec![pick::unit_field(v), Field::dropdown("days", v.translate("disposal-retention"), spans).with_initial_value("30")]))
        form.box method="get" action="/disposals/new" {
            (table.into_html(v.translate("disposal-none-at-end")))
            @if proposes { .buttons {
                a.btn href=(all) { (v.translate("disposal-tick-this-page")) }
                button.btn.go { (v.translate("disposal-propose-dispose")) }
                (parts::secondary_button(v, "/disposals/month", v.translate("disposal-propose-month-of-unit")))
            } }
        }
    })
}

async fn list(v: &PageRequest) -> Answer {
    let (batches, next) = v.fetch_list_page(ListDisposalsRequest::default()).await?;
    let rows = batches.iter().map(|batch| {
        cells![
            link_by_id(v, "disposals", &batch.disposal_id),
            two_line_cell_html(&batch.basis, v.join_words(batch.units.iter().map(|unit| v.unit_name(unit)))),
            batch.item_count,
            signer_if_taken_html(v, batch.proposal.as_ref()).unwrap_or_default(),
            matter::state_tag(v, "state", batch.state_word()),
            describe_next_step(v, batch),
        ]
    });
    let table = table_with_translated_heads(v, "disposal-heads")
        .right_align_columns(&[2])
        .with_rows(rows)
        .with_page_links(v, &next);
    Page::new(v.translate("disposal-batches-of-disposal")).into_answer(html! {
        (matter::tab_links_html(v, TABS))
        .box { (table.into_html(v.translate("disposal-none"))) }
    })
}

async fn show(v: &PageRequest) -> Answer {
    let shown = fetch_disposal(v).await?;
    let items = fetch_going_and_staying_items_html(v, &shown).await;
    let batch = shown.disposal.unwrap_or_default();
    let done = batch.execution.clone().unwrap_or_default();
    // Which disks were closed as lost differs from batch to batch.
    let by_batch = html! { (v.translate("disposal-see-each-batch")) };
    let is_withdrawn = batch.state() == DisposalState::Withdrawn;
    let is_erased = done.step.is_some() && !is_erasing(&batch);
    let objections = time::format_time(batch.not_before_unix_ms, "%m-%d %H:%M");
    let signatures = html! { @for one in &done.signatures { (step_signer_html(v, &one.principal, one.at_unix_ms, one.record_seq)) } };
    let steps = Steps::default()
        .add_step(v.translate("ui-proposed"), signer_if_taken_html(v, batch.proposal.as_ref()), "")
        .add_step(
            v.translate("disposal-legal-approves"),
            signer_if_taken_html(v, batch.approvals.first()),
            &t!(v, "disposal-from-objections", objections),
        )
        .add_step(
            v.translate("ui-head-approves"),
            signer_if_taken_html(v, batch.approvals.get(1)),
            &v.role_display_name("head"),
        )
        .add_step(
            v.translate("ui-executed"),
            signer_if_taken_html(v, done.step.as_ref()),
            v.translate("disposal-no-way-back-from"),
        )
        .add_step(
            v.translate("ui-erased"),
            is_erased.then(|| {
                match shown.parts.iter().filter(|part| is_lost_and_unaccounted(part.state(), &part.fate)).count() {
                    0 if batch.batch_count > 0 => by_batch,
                    lost_count => all_erased_or_lost_count_html(v, lost_count),
                }
            }),
            v.translate("disposal-by-cluster"),
        )
        .add_step(
            v.translate("ui-attested"),
            (batch.state() == DisposalState::Closed).then(|| signatures.clone()),
            v.translate("ui-two-supervisors"),
        )
        .end_if_withdrawn(v, if is_withdrawn { &batch.withdrawn_by } else { "" }, &batch.withdrawn_reason);
    let cut_short = match (batch.withdrawn_by.as_str(), &batch.withdrawn_reason) {
        ("", reason) if reason == Reason::ApprovalMissing.name() => {
            v.translate("disposal-kept-approvals-void").to_owned()
        }
        ("", _) if is_withdrawn => v.translate("disposal-kept-still-retained").to_owned(),
        (by, reason) if !by.is_empty() && !is_withdrawn => {
            t!(v, "disposal-withdrew-remaining-batches", by, reason)
        }
        _ => String::new(),
    };
    let facts = Facts::new()
        .with_fact(v.translate("disposal-not-disposed-of"), &cut_short)
        .with_fact(v.translate("ui-basis"), &batch.basis)
        .with_fact(v.translate("ui-units"), v.join_words(batch.units.iter().map(|unit| v.unit_name(unit))))
        .with_fact(
            v.translate("disposal-series"),
            html! { @if !batch.series_id.is_empty() { (link_by_id(v, "disposals", &batch.series_id)) } },
        )
        .with_fact(
            v.translate("disposal-digest-of-list"),
            html! { @if batch.batch_count > 0 { span.mono { (hex::encode(&batch.list_sha256)) } } },
        )
        .with_fact(v.translate("ui-supervisors"), v.join_words(done.supervisors.clone()))
        .with_fact(v.translate("disposal-signed"), signatures);
    let pending = pending_part_choices(v, &shown.parts);
    let next = describe_next_step(v, &batch);
    Page::new(t!(v, "disposal-disposal", disposal = batch.disposal_id))
        .with_breadcrumb("/disposals", v.translate("disposal-batches"))
        .with_html_beside_title(matter::state_tag(v, "state", batch.state_word()))
        .with_actions(action_buttons(v, &batch))
        .with_actions(super::forms::forms_button(v, "disposals", &batch.disposal_id))
        .with_actions(parts::print_button(v))
        .into_answer(html! {
            (steps.into_html(v))
            @if !next.is_empty() { (parts::callout(Tone::Blue, next)) }
            .split {
                (parts::section_html(&t!(v, "disposal-items-item-count", item_count = batch.item_count), items))
                .stack {
                    .box { (facts) }
                    @if !pending.is_empty() {
                        (parts::section_html(v.translate("disposal-not-erased-yet"), html! {
                            @for (_, words) in &pending { p { (words) } }
                            .buttons { (parts::secondary_button(v, &format!("{}/lost", disposal_page_address(v)), v.translate("disposal-close-as-lost"))) }
                        }))
                    }
                    (parts::section_html(v.translate("disposal-why-goes-way"), parts::rule_quote_html(v, Rule::C4.id(), "")))
                }
            }
        })
}

/// Whose turn it is, in a sentence.
fn describe_next_step(v: &PageRequest, batch: &Disposal) -> String {
    let done = batch.execution.clone().unwrap_or_default();
    match batch.state() {
        _ if !batch.ended.is_empty() => v.render_wire_message(&batch.ended, batch.ended_typed.as_ref()),
        _ if batch.batches_waiting > 0 => t!(v, "disposal-batches-waiting", batches_waiting = batch.batches_waiting),
        DisposalState::Closed | DisposalState::Withdrawn | DisposalState::Unspecified => String::new(),
        _ if !batch.series_id.is_empty() => {
            t!(v, "disposal-takes-steps-with-series", series = batch.series_id)
        }
        DisposalState::Proposed if v.now().0 < batch.not_before_unix_ms => t!(
            v,
            "disposal-objection-period",
            not_before = time::format_date(batch.not_before_unix_ms),
            legal = v.role_display_name("legal")
        ),
        DisposalState::Proposed => {
            t!(v, "disposal-waits-for-legal", legal = v.role_display_name("legal"))
        }
        DisposalState::LegalApproved => t!(v, "disposal-waits-for-head", head = v.role_display_name("head")),
        DisposalState::Approved => {
            t!(
                v,
                "disposal-waits-for-executor",
                custodian = v.role_display_name("custodian"),
                archivist = v.role_display_name("archivist")
            )
        }
        DisposalState::Executed if is_erasing(batch) => v.translate("disposal-erasing").to_owned(),
        DisposalState::Executed => {
            t!(v, "disposal-waits-for-signature-of", people = v.join_words(missing_signers(&done)))
        }
    }
}

fn is_erasing(batch: &Disposal) -> bool {
    batch.execution.as_ref().is_some_and(|done| batch.batches_waiting + done.disks_pending + done.replicas_pending > 0)
}

fn missing_signers(done: &Execution) -> Vec<String> {
    done.supervisors.iter().filter(|name| done.signatures.iter().all(|one| one.principal != **name)).cloned().collect()
}

fn action_buttons(v: &PageRequest, batch: &Disposal) -> Html {
    let to = |verb: &str| format!("{}/{verb}", disposal_page_address(v));
    let state = batch.state();
    let awaits_approval = [DisposalState::Proposed, DisposalState::LegalApproved].contains(&state);
    let awaited = batch.execution.as_ref().map(missing_signers).unwrap_or_default();
    Actions::new(v)
        .add_if(awaits_approval, |it| it.with_signing_button(&to("approve"), v.translate("disposal-approve")))
        .add_if(state == DisposalState::Approved, |it| {
            it.with_signing_button(&to("execute"), v.translate("disposal-execute"))
        })
        .add_if(state == DisposalState::Executed, |it| {
            super::replacement::add_replace_buttons(
                v,
                it.with_signing_button(&to("sign"), v.translate("ui-attest")),
                &batch.disposal_id,
                &awaited,
            )
        })
        .add_if(awaits_approval || state == DisposalState::Approved || batch.batches_waiting > 0, |it| {
            it.with_secondary_button(&to("withdraw"), v.translate("ui-withdraw"))
        })
        .add_if(state == DisposalState::Closed && batch.batch_count == 0, |it| {
            it.with_primary_button(&to("certificate"), v.translate("disposal-download-certificate"))
        })
        .into_html()
}

async fn propose(v: &PageRequest) -> Answer {
    let title = v.translate("disposal-propose-disposal");
    let items = pick::require_picked_items(v, title).await?;
    let mut form = Form::new(title, "/due").with_introduction(parts::item_cards(v, &items));
    if !v.is_submitted() {
        let planned =
            v.call_cluster(PlanDisposalRequest { item_ids: v.parse_item_ids()?, ..Default::default() }).await?;
        let open: Vec<_> =
            planned.items.iter().filter_map(|one| Some((one.item_id.clone(), one.rectify_by_unix_ms?))).collect();
        form = form.with_introduction(open_rectifications_note(v, &open).await);
        for one in planned.items {
            if let Some(verdict) = one.verdict.filter(|verdict| !verdict.reason.is_empty()) {
                let why = parts::replace_ids_with_names(
                    v,
                    &v.render_wire_message(&verdict.message, verdict.message_typed.as_ref()),
                );
                form = form.with_introduction(parts::callout(
                    Tone::Amber,
                    two_line_cell_html(
                        why,
                        html! { @if !verdict.rule.is_empty() { (parts::regulation_and_article_html(v, &verdict.rule)) " · " } (v.render_wire_message(&verdict.remedy, verdict.remedy_typed.as_ref())) },
                    ),
                ));
                if one.reasons.len() > 1 {
                    form = form.with_introduction(
                        html! { ul { @for reason in &one.reasons { li { (parts::retention_reason_html(v, reason)) } } } },
                    );
                }
            }
        }
        form = form.with_introduction(fetch_staying_items_section(v, planned.staying.as_ref()).await);
    }
    require_basis_form(v, form)?;
    let items = items.into_iter().map(|item| ProposedItem { item_id: item.item_id, basis: String::new() }).collect();
    let batch = v
        .call_cluster(ProposeDisposalRequest { items, basis: v.param_line("basis"), ..Default::default() })
        .await?
        .disposal;
    v.redirect_with_done_notice(&address_by_kind_and_id("disposals", &batch.unwrap_or_default().disposal_id))
}

fn require_basis_form(v: &PageRequest, form: Form) -> Result<(), Stop> {
    form.with_introduction(v.translate("disposal-propose-help"))
        .with_field(Field::text_area("basis", v.translate("disposal-why-they-may-go")))
        .show_until_filled(v)
}

async fn approve(v: &PageRequest) -> Answer {
    let request = ApproveDisposalRequest { disposal_id: v.param_line("id"), ..Default::default() };
    let shown = fetch_disposal(v).await?;
    let staying = fetch_staying_items_section(v, shown.staying.as_ref()).await;
    let items = fetch_all_items(v, shown).await?;
    let open: Vec<_> = items.iter().filter_map(|one| Some((one.item_id.clone(), one.rectify_by_unix_ms?))).collect();
    Signing::new(t!(v, "disposal-approve-disposal-id", id = v.param("id")), disposal_page_address(v))
        .with_context(restricted_or_classified_items_note(v, &items).await)
        .with_context(open_rectifications_note(v, &open).await)
        .with_context(staying)
        .submit_and_redirect(v, request)
        .await
}

/// The items of a batch, or of all batches of a series.
async fn fetch_all_items(v: &PageRequest, shown: ShowDisposalResponse) -> Result<Vec<DisposalItem>, Stop> {
    let mut items = shown.items;
    for batch in shown.batches {
        items.extend(v.call_cluster(ShowDisposalRequest { disposal_id: batch.disposal_id }).await?.items);
    }
    Ok(items)
}

/// Names these items, each with the date of a rectification that is still open. That keeps no item, so people must know.
async fn open_rectifications_note(v: &PageRequest, open: &[(Bytes, i64)]) -> Html {
    let ids: Vec<_> = open.iter().map(|(id, _)| id.clone()).collect();
    let items = v.fetch_items_for_cards(&ids).await;
    html! { @if !open.is_empty() { (parts::callout(Tone::Amber, html! { div {
        (v.translate("disposal-rectifications-open"))
        @for (item, (_, due)) in items.iter().zip(open) { div { (parts::item_link(v, item)) (rectification_tag(v, Some(*due))) } }
    } })) } }
}

fn rectification_tag(v: &PageRequest, due_ms: Option<i64>) -> Html {
    html! { @if due_ms.is_some() { (parts::tag_html(Tone::Amber, t!(v, "disposal-rectification-open", due = time::format_last_day(v, due_ms)))) } }
}

/// Names the restricted and classified ones.
async fn restricted_or_classified_items_note(v: &PageRequest, all: &[DisposalItem]) -> Html {
    let found: Vec<_> = all.iter().filter(|one| !one.restrictions.is_empty() || !one.classes.is_empty()).collect();
    let items = v.fetch_items_for_cards(&found.iter().map(|one| one.item_id.clone()).collect::<Vec<_>>()).await;
    html! { @if !found.is_empty() { (parts::callout(Tone::Amber, html! { div {
        (v.render_message(&msg!("disposal-has-protected-items", batch = v.param("id"))))
        @for (one, item) in found.iter().zip(&items) {
            div { (parts::item_link(v, item)) (parts::restriction_and_class_tags(v, &one.restrictions, &one.classes)) }
        }
    } })) } }
}

async fn withdraw(v: &PageRequest) -> Answer {
    Form::new(t!(v, "ui-withdraw-id", id = v.param("id")), disposal_page_address(v))
        .with_introduction(v.translate("disposal-withdraw-help"))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    v.call_and_redirect(
        request!(WithdrawDisposalRequest { disposal_id: v.param_line("id"), reason: v.param_line("reason") }),
        &disposal_page_address(v),
    )
    .await
}

async fn execute(v: &PageRequest) -> Answer {
    let shown = fetch_disposal(v).await?;
    let items = fetch_going_and_staying_items_html(v, &shown).await;
    let batch = shown.disposal.unwrap_or_default();
    let title = t!(v, "disposal-execute-disposal-id", id = v.param("id"));
    let form = Form::new(&title, disposal_page_address(v)).with_introduction(&items);
    let supervisors = require_supervisors_form(v, form, &batch.units).await?;
    let request = ExecuteDisposalRequest { disposal_id: v.param_line("id"), supervisors, ..Default::default() };
    Signing::new(title, disposal_page_address(v)).with_context(items).submit_and_redirect(v, request).await
}

/// Asks for the two who supervise an execution.
pub(super) async fn require_supervisors_form(
    v: &PageRequest,
    form: Form,
    units: &[String],
) -> Result<Vec<String>, Stop> {
    let unit = units.first().map_or("", String::as_str);
    let people = pick::allowed_people_choices(v, Act::DisposalSign.roles(), unit).await?;
    form.with_introduction(parts::callout(Tone::Amber, v.translate("disposal-execute-warning")))
        .with_field(Field::dropdown("first", v.translate("disposal-first-supervisor"), people.clone()))
        .with_field(Field::dropdown("second", v.translate("disposal-second-supervisor"), people))
        .with_button_label(v.translate("ui-go-on-to-sign"))
        .show_until_filled(v)?;
    Ok(vec![v.param_line("first"), v.param_line("second")])
}

async fn sign_as_supervisor(v: &PageRequest) -> Answer {
    let request = SignDisposalRequest { disposal_id: v.param_line("id"), ..Default::default() };
    Signing::new(t!(v, "disposal-attest-disposal-id", id = v.param("id")), disposal_page_address(v))
        .submit_and_redirect(v, request)
        .await
}

async fn close_medium_as_lost(v: &PageRequest) -> Answer {
    let shown = fetch_disposal(v).await?;
    let title = v.translate("disposal-close-as-lost");
    Form::new(title, disposal_page_address(v))
        .with_introduction(v.translate("disposal-close-lost-help"))
        .with_field(Field::dropdown(
            "part",
            v.translate("disposal-what-is-lost"),
            pending_part_choices(v, &shown.parts),
        ))
        .with_field(Field::reason_text_area(v))
        .with_button_label(v.translate("ui-go-on-to-sign"))
        .show_until_filled(v)?;
    let lost = match v.param("part").parse::<DiskId>() {
        Ok(disk) => close_lost_request::Lost::DiskId(disk.into()),
        Err(_) => close_lost_request::Lost::ReplicaNodeId(v.parse_param("part")?),
    };
    let request = CloseLostRequest { lost: Some(lost), reason: v.param_line("reason"), ..Default::default() };
    Signing::new(title, disposal_page_address(v)).submit_and_redirect(v, request).await
}

async fn download_certificate(v: &PageRequest) -> Answer {
    let file = v.client.fetch_disposal_certificate(v.param("id")).await?;
    Ok(Reply::download(&format!("{}.certificate", v.param("id")), "application/octet-stream", file))
}

async fn fetch_going_and_staying_items_html(v: &PageRequest, shown: &ShowDisposalResponse) -> Html {
    let going = items_section(v, shown).await;
    let staying = fetch_staying_items_section(v, shown.staying.as_ref()).await;
    html! { (going) (staying) }
}

async fn fetch_staying_items_section(v: &PageRequest, all: Option<&Staying>) -> Html {
    let ids: Vec<_> = all.iter().flat_map(|all| &all.items).map(|one| one.item_id.clone()).collect();
    staying_items_section(v, all, &v.fetch_items_for_cards(&ids).await)
}

/// What stays of the same recordings, activities and cases. An item that is not among `named` gets a card without words.
pub(super) fn staying_items_section(v: &PageRequest, all: Option<&Staying>, named: &[Item]) -> Html {
    let Some((all, summary)) = all.zip(all.and_then(strongroom_i18n::staying::summary)) else { return html! {} };
    let rows = all.items.iter().map(|one| {
        let name = match named.iter().find(|item| item.item_id == one.item_id) {
            Some(item) => parts::item_card(v, item),
            None => parts::item_card_by_id(v, &one.item_id),
        };
        let why = parts::replace_ids_with_names(v, &v.render_wire_message(&one.why, one.why_typed.as_ref()));
        cells![two_line_cell_html(name, why), v.translate_code("shares", &one.tie)]
    });
    let table = Table::new(&[v.translate("disposal-stays"), v.translate("disposal-of-the-same")]).with_rows(rows);
    html! { (parts::callout(Tone::Amber, v.render_message(&summary))) @if !all.items.is_empty() { (table.into_html("")) } }
}

/// The items of a batch with what came of each. Of one that is gone, only the id is left.
async fn items_section(v: &PageRequest, shown: &ShowDisposalResponse) -> Html {
    if !shown.batches.is_empty() {
        let rows = shown.batches.iter().map(|batch| {
            let (disposed, dropped) =
                batch.execution.as_ref().map_or((0, 0), |done| (done.disposed_count, done.dropped_count));
            cells![
                link_by_id(v, "disposals", &batch.disposal_id),
                batch.item_count,
                disposed,
                dropped,
                matter::state_tag(v, "state", batch.state_word())
            ]
        });
        return table_with_translated_heads(v, "disposal-series-heads")
            .right_align_columns(&[1, 2, 3])
            .with_rows(rows)
            .into_html("");
    }
    let ids: Vec<_> = shown
        .items
        .iter()
        .filter(|one| one.fate() != Some(DisposalFate::Disposed))
        .map(|one| one.item_id.clone())
        .collect();
    let items = v.fetch_items_for_cards(&ids).await;
    let common = shown.disposal.as_ref().map(|batch| &batch.basis);
    let is_withdrawn = shown.disposal.as_ref().is_some_and(|batch| batch.state() == DisposalState::Withdrawn);
    let rows = shown.items.iter().map(|one| {
        let item = items.iter().find(|item| item.item_id == one.item_id && item.size_bytes > 0);
        let id = html! { span.mono { (hex::encode(&one.item_id)) } };
        // A name is erased with its item.
        let name = match (item, one.recorded_start_unix_ms) {
            (Some(item), _) => parts::item_card(v, item),
            (None, Some(start)) => html! { (v.device_name(&one.device_id)) " " (time::format_date_time(start)) " " (parts::detail_only_html(id)) },
            (None, None) => parts::item_card_by_id(v, &one.item_id),
        };
        let why = one
            .dropped
            .as_ref()
            .or(one.kept.as_ref())
            .map(|verdict| parts::replace_ids_with_names(v, &v.render_wire_message(&verdict.message, verdict.message_typed.as_ref())))
            .unwrap_or_default();
        cells![
            two_line_cell_html(
                html! { (name) @if item.is_none() { (parts::restriction_and_class_tags(v, &one.restrictions, &one.classes)) } },
                html! { (v.unit_name(&one.unit_id)) " " @if common != Some(&one.basis) { (one.basis) " " } (why) " " (rectification_tag(v, one.rectify_by_unix_ms)) }
            ),
            html! { @if let Some(item) = item { span.nowrap { (time::describe_retention_end(v, item)) } } },
            matter::state_tag(v, "fate", if is_withdrawn { "" } else { &one.fate }),
        ]
    });
    table_with_translated_heads(v, "disposal-item-heads").with_rows(rows).into_html("")
}

/// Whether a part was closed without anybody signing that its medium was wiped or destroyed.
pub(super) fn is_lost_and_unaccounted(state: Option<ErasureState>, fate: &str) -> bool {
    state == Some(ErasureState::Lost)
        && !strongroom_types::MediumFate::from_name(fate).is_some_and(|fate| fate.is_known())
}

/// A part that was closed as lost was never erased, and the supervisors have to know it.
pub(super) fn all_erased_or_lost_count_html(v: &PageRequest, lost_count: usize) -> Html {
    match lost_count {
        0 => html! { (v.translate("disposal-every-disk-and-key")) },
        count => parts::tag_html(Tone::Amber, t!(v, "disposal-except-lost", count)),
    }
}

/// Disks and replicas that have not done their part.
fn pending_part_choices(v: &PageRequest, all: &[DisposalPart]) -> Choices {
    let told = |part: &DisposalPart| match (hex::encode(&part.disk_id), part.node_id) {
        (disk, node) if disk.is_empty() => (node.to_string(), t!(v, "disposal-keys-on-node-n", node)),
        (disk, node) => (disk.clone(), t!(v, "disposal-disk-of-node-n", disk = format!("{disk:.8}"), node)),
    };
    all.iter().filter(|part| part.state() == Some(ErasureState::Pending)).map(told).collect()
}

fn signer_if_taken_html(v: &PageRequest, step: Option<&Step>) -> Option<Html> {
    step.map(|step| step_signer_html(v, &step.principal, step.at_unix_ms, step.record_seq))
}

async fn fetch_disposal(v: &PageRequest) -> Result<ShowDisposalResponse, Stop> {
    v.call_cluster(ShowDisposalRequest { disposal_id: v.param_line("id") }).await
}

fn disposal_page_address(v: &PageRequest) -> String {
    address_by_kind_and_id("disposals", v.param("id"))
}
