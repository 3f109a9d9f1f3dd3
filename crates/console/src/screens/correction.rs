//! 更正: two offices take back a mistaken extension, trigger, binding or term. Nothing is edited.

use maud::{Html, ToHtml as _, html};
use strongroom_profile::act::Act;
use strongroom_proto::catalog::{ExplainItemRequest, ListItemRecordsRequest};
use strongroom_proto::correction::{
    ApproveCorrectionRequest, Archive, Binding, Correction, CorrectionState, ListCorrectionsRequest, Mark, Mistake,
    ProposeCorrectionRequest, ShowCorrectionRequest, Step, WithdrawCorrectionRequest, mistake,
};
use strongroom_proto::request;
use strongroom_types::Role;

use crate::form::{Choices, Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{
    self, Steps, address_by_kind_and_id, link_by_id, step_signer_html, table_with_translated_heads, two_line_cell_html,
};
use crate::parts::{self, Facts, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::words::t;
use crate::{pick, time};

routes! {
    Page "/corrections" [CorrectionList] list;
    Form "/corrections/new" [CorrectionPropose] (with_number_param "record") correct_extension_or_trigger;
    Form "/corrections/binding" [CorrectionPropose] (with_object_param "case") correct_binding;
    Form "/corrections/term" [CorrectionPropose] (with_object_param "case", with_number_param "record", with_fixed_detail "term") correct_case_retention_term;
    Page "/corrections/{id}" [CorrectionList] show;
    Form "/corrections/{id}/approve" [CorrectionApprove] (with_object_param "id") approve;
    Form "/corrections/{id}/withdraw" [CorrectionWithdraw] (with_object_param "id") withdraw;
}

async fn list(v: &PageRequest) -> Answer {
    let (corrections, next) = v.fetch_list_page(ListCorrectionsRequest::default()).await?;
    let rows = corrections.iter().map(|one| {
        cells![
            link_by_id(v, "corrections", &one.correction_id),
            two_line_cell_html(effect_html(v, one), &one.reason),
            signer_if_taken_html(v, one.proposed.as_ref()).unwrap_or_default(),
            matter::state_tag(v, "state", one.state_word()),
        ]
    });
    let table = table_with_translated_heads(v, "correction-heads").with_rows(rows).with_page_links(v, &next);
    Page::new(v.translate("ui-corrections"))
        .with_actions(parts::main_button(v, "/corrections/new", v.translate("correction-propose")))
        .into_answer(html! {
            (matter::tab_links_html(v, super::disposal::TABS))
            .box { (table.into_html(v.translate("correction-none"))) }
        })
}

async fn show(v: &PageRequest) -> Answer {
    let (one, facts) = fetch_correction_and_facts(v).await?;
    let proposed = one.proposed.clone().unwrap_or_default();
    let other = if proposed.role == Role::Legal.name() { Role::Head } else { Role::Legal };
    let from = one
        .in_force_unix_ms
        .map_or_else(|| v.translate("correction-7-days-after-approval").to_owned(), time::format_date_time);
    let steps = Steps::default()
        .add_step(v.translate("ui-proposed"), signer_if_taken_html(v, Some(&proposed)), "")
        .add_step(
            v.translate("ui-approved"),
            signer_if_taken_html(v, one.approved.as_ref()),
            &v.role_display_name(other.name()),
        )
        .add_step(v.translate("ui-in-force"), (one.state() == CorrectionState::InForce).then(|| from.to_html()), &from)
        .end_if_withdrawn(v, one.withdrawn.as_ref().map_or("", |step| &step.principal_id), "");
    let waits = one.state() == CorrectionState::Proposed;
    Page::new(t!(v, "correction-correction", correction = one.correction_id))
        .with_breadcrumb("/corrections", v.translate("ui-corrections"))
        .with_html_beside_title(matter::state_tag(v, "state", one.state_word()))
        .with_actions(html! {
            @if waits {
                (parts::sign_button(v, &format!("{}/approve", correction_page_address(v)), v.translate("correction-approve")))
            }
            @if waits || one.state() == CorrectionState::Approved {
                (parts::secondary_button(v, &format!("{}/withdraw", correction_page_address(v)), v.translate("ui-withdraw")))
            }
        })
        .into_answer(html! { (steps.into_html(v)) .box { (facts) } })
}

async fn correct_extension_or_trigger(v: &PageRequest) -> Answer {
    let title = v.translate("correction-propose");
    let items = pick::require_picked_items(v, title).await?;
    let [item] = &items[..] else {
        return Err(v.invalid_input_error(v.translate("correction-correction-about-one-item")));
    };
    let item_id = item.item_id.clone();
    let reasons = v.call_cluster(ExplainItemRequest { item_id: item_id.clone() }).await?.reasons;
    let records = v.call_cluster(ListItemRecordsRequest { item_id: item_id.clone() }).await?.records;
    let is_extension =
        |seq: u64| records.iter().any(|record| record.seq == seq && record.act == Act::ItemExtend.name());
    // A trigger of the activity may be older than the item, and is then not among the item's records.
    let marks =
        reasons.iter().filter(|one| is_extension(one.record_seq) || one.text_en.starts_with("long-term trigger "));
    let marks: Choices = marks
        .map(|one| {
            (
                one.record_seq.to_string(),
                v.replace_trigger_codes(v.lang.pick_english_or_chinese(&one.text_en, &one.text_zh).to_owned()),
            )
        })
        .collect();
    // A form that is sent again finds its own correction waiting, and must still get its answer.
    let marks = if v.is_submitted() { marks } else { crate::may::filter_allowed_details(v, marks).await? };
    if marks.is_empty() {
        return Page::new(title).with_breadcrumb("/corrections", v.translate("ui-corrections")).into_answer(
            html! { .box {
                (parts::item_cards(v, &items))
                p.empty { (v.translate("correction-nothing-to-correct")) }
            } },
        );
    }
    let form = Form::new(title, "/corrections").with_introduction(parts::item_cards(v, &items));
    require_reason_form(
        v,
        form.with_field(Field::dropdown("record", v.translate("correction-what-is-taken-back"), marks)),
    )?;
    let mark = Mark { item_id, record_seq: v.parse_param("record")? };
    let kind =
        if is_extension(mark.record_seq) { mistake::Kind::Extension(mark) } else { mistake::Kind::Trigger(mark) };
    submit_proposal(v, kind).await
}

async fn correct_binding(v: &PageRequest) -> Answer {
    let case_id = v.param_line("case");
    let item_id = v.parse_item_id("item")?;
    let items = v.fetch_items_for_cards(std::slice::from_ref(&item_id)).await;
    let title = t!(v, "correction-take-item-out-case", case_id);
    require_reason_form(
        v,
        Form::new(title, address_by_kind_and_id("case", &case_id)).with_introduction(parts::item_cards(v, &items)),
    )?;
    submit_proposal(v, mistake::Kind::Binding(Binding { case_id, item_id })).await
}

async fn correct_case_retention_term(v: &PageRequest) -> Answer {
    let case_id = v.param_line("case");
    let title = t!(v, "correction-case-term-title", case_id);
    require_reason_form(
        v,
        Form::new(title, address_by_kind_and_id("case", &case_id)).with_fields(super::case::term_fields(v)),
    )?;
    let term_months = super::case::parse_term_months(v)?;
    let record_seq = v.parse_param("record")?;
    let date_unix_ms = v.parse_instant("date")?;
    submit_proposal(
        v,
        mistake::Kind::Archive(Archive {
            case_id,
            record_seq,
            date_unix_ms,
            term_months,
            permanent: v.has_param("permanent"),
        }),
    )
    .await
}

fn require_reason_form(v: &PageRequest, form: Form) -> Result<(), Stop> {
    form.with_introduction(v.translate("correction-propose-help"))
        .with_field(Field::reason_text_area(v))
        .with_button_label(v.translate("correction-propose-submit"))
        .show_until_filled(v)
}

async fn submit_proposal(v: &PageRequest, kind: mistake::Kind) -> Answer {
    let mistake = Some(Mistake { kind: Some(kind) });
    let request = ProposeCorrectionRequest { mistake, reason: v.param_line("reason"), ..Default::default() };
    let proposed = Signing::new(v.translate("correction-propose"), "/corrections")
        .with_effect_preview(&request)
        .require_signature_and_call(v, request)
        .await?;
    v.redirect_with_done_notice(&address_by_kind_and_id(
        "corrections",
        &proposed.correction.unwrap_or_default().correction_id,
    ))
}

async fn approve(v: &PageRequest) -> Answer {
    let (_, facts) = fetch_correction_and_facts(v).await?;
    let request = ApproveCorrectionRequest { correction_id: v.param_line("id"), ..Default::default() };
    Signing::new(t!(v, "correction-approve-correction-id", id = v.param("id")), correction_page_address(v))
        .with_context(facts)
        .with_effect_preview(&request)
        .submit_and_redirect(v, request)
        .await
}

async fn withdraw(v: &PageRequest) -> Answer {
    Form::new(t!(v, "ui-withdraw-id", id = v.param("id")), correction_page_address(v))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request =
        request!(WithdrawCorrectionRequest { correction_id: v.param_line("id"), reason: v.param_line("reason") });
    v.call_and_redirect(request, &correction_page_address(v)).await
}

/// The correction of the address, and what is to be said of it.
async fn fetch_correction_and_facts(v: &PageRequest) -> Result<(Correction, Html), Stop> {
    let one = v
        .call_cluster(ShowCorrectionRequest { correction_id: v.param_line("id") })
        .await?
        .correction
        .unwrap_or_default();
    let ids = match mistake_to_correct(&one) {
        Some(mistake::Kind::Extension(mark) | mistake::Kind::Trigger(mark)) => vec![mark.item_id.clone()],
        Some(mistake::Kind::Binding(binding)) => vec![binding.item_id.clone()],
        Some(mistake::Kind::Archive(_) | mistake::Kind::Outages(_)) | None => Vec::new(),
    };
    let items = v.fetch_items_for_cards(&ids).await;
    let facts = Facts::new()
        .with_fact(v.translate("correction-what-it-does"), effect_html(v, &one))
        .with_fact(
            v.translate("ui-item"),
            html! { @for item in &items {
                // The page of an item that the cluster did not show would be refused.
                @if item.size_bytes > 0 { (parts::item_card(v, item)) } @else { (parts::item_name(v, item)) " " (parts::detail_only_html(hex::encode(&item.item_id))) }
            } },
        )
        .with_fact(v.translate("ui-reason"), &one.reason);
    Ok((one, facts.to_html()))
}

fn effect_html(v: &PageRequest, one: &Correction) -> Html {
    html! { @match mistake_to_correct(one) {
        Some(mistake::Kind::Extension(mark)) => { (v.translate("correction-takes-back-extension-of")) (ledger_record_link(v, mark.record_seq)) }
        Some(mistake::Kind::Trigger(mark)) => { (v.translate("correction-takes-back-trigger-of")) (ledger_record_link(v, mark.record_seq)) }
        Some(mistake::Kind::Binding(binding)) => { (v.translate("correction-takes-item-out-case")) (link_by_id(v, "case", &binding.case_id)) }
        Some(mistake::Kind::Archive(right)) => {
            (link_by_id(v, "case", &right.case_id))
            (t!(v, "correction-is-archived-on-term", date = time::format_date(right.date_unix_ms), term_months = super::case::retention_term_text(v, right.term_months)))
        }
        Some(mistake::Kind::Outages(right)) => { @for outage in &right.outages { div {
            (t!(v, "correction-outage-clock-counts-s", seconds = outage.right_ms / 1000))
            (ledger_record_link(v, outage.record_seq()))
        } } }
        None => {}
    } }
}

/// No detail here: the number is all that says what is corrected.
fn ledger_record_link(v: &PageRequest, seq: u64) -> Html {
    parts::link_if_allowed(v, &format!("/ledger/{seq}"), &t!(v, "ui-record-number", record = parts::format_count(seq)))
}

fn mistake_to_correct(one: &Correction) -> Option<&mistake::Kind> {
    one.mistake.as_ref()?.kind.as_ref()
}

fn signer_if_taken_html(v: &PageRequest, step: Option<&Step>) -> Option<Html> {
    step.map(|step| step_signer_html(v, &step.principal_id, step.taken_at_unix_ms, step.record_seq))
}

fn correction_page_address(v: &PageRequest) -> String {
    address_by_kind_and_id("corrections", v.param("id"))
}
