//! Forms that change a case.

use maud::html;
use strongroom_proto::case::{
    AnswerCaseRequest, ArchiveCaseRequest, BindCaseRequest, CloseCaseRequest, OfferCaseRequest, OpenCaseRequest,
    Outcome, RenumberCaseRequest, ReopenCaseRequest,
};
use strongroom_proto::request;

use super::case_page_address;
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts;
use crate::parts::effect;
use crate::parts::matter::{address_by_kind_and_id, link_by_id};
use crate::reply::Answer;
use crate::sign::Signing;
use crate::{pick, url};

pub(super) async fn open_case(v: &PageRequest) -> Answer {
    let title = v.translate("case-open-case");
    let items = v.fetch_items_for_cards(&v.parse_item_ids()?).await;
    let unit = match items.first() {
        Some(item) if v.me.unit.is_empty() => {
            Field::dropdown("unit", v.translate("ui-unit"), v.unit_choices()).with_initial_value(&item.unit_id)
        }
        _ => pick::unit_field(v),
    };
    Form::new(title, "/cases")
        .with_introduction(
            html! { @if !items.is_empty() { (pick::chosen_items_html(v, &items)) p { (v.translate("case-bind-help")) } } },
        )
        .with_field(Field::text("case", v.translate("case-case-number")).focused())
        .with_field(Field::text("title", v.translate("case-what-it-is-about")))
        .with_field(unit)
        .with_button_label(if items.is_empty() { title } else { v.translate("case-open-and-bind") })
        .show_until_filled(v)?;
    let case_id = v.param_line("case");
    v.call_cluster(request!(OpenCaseRequest {
        case_id: case_id.clone(),
        unit_id: v.param_line("unit"),
        title: v.param_line("title")
    }))
    .await?;
    if items.is_empty() {
        return v.redirect_with_done_notice(&address_by_kind_and_id("case", &case_id));
    }
    // The case is open now, so its form must not come back under a refusal of the items.
    v.lock_notes().form = None;
    v.lock_notes().back = Some(address_by_kind_and_id("case", &case_id));
    v.set_button_for_later_refusal(
        &url::with_query("/cases/bind", &[("case", &case_id)]),
        v.translate("case-opened-choose-again"),
    );
    bind_items_and_redirect(v, title).await
}

pub(super) async fn bind_items_to_case(v: &PageRequest) -> Answer {
    let title = v.translate("ui-bind-to-case");
    let items = pick::require_picked_items(v, title).await?;
    let cases = super::open_case_choices(v).await?;
    Form::new(title, "/cases")
        .with_introduction(parts::item_cards(v, &items))
        .with_introduction(html! {
            (v.translate("case-bind-help"))
            (parts::link_if_allowed(v, &address_with_items(v, "/cases/new"), v.translate("case-open-first")))
        })
        .with_field(Field::text_with_suggestions("case", v.translate("case-case-number"), cases))
        .show_until_filled(v)?;
    bind_items_and_redirect(v, title).await
}

async fn bind_items_and_redirect(v: &PageRequest, title: &str) -> Answer {
    let bound = v
        .call_cluster(BindCaseRequest {
            case_id: v.param_line("case"),
            item_ids: v.parse_item_ids()?,
            ..Default::default()
        })
        .await?;
    let case = address_by_kind_and_id("case", &v.param_line("case"));
    if bound.gone_item_ids.is_empty() && bound.withdrawn_correction_ids.is_empty() {
        return v.redirect_with_done_notice(&case);
    }
    let onward = if bound.gone_item_ids.is_empty() {
        v.translate("case-bound-open-case")
    } else {
        v.translate("case-others-bound-open-case")
    };
    let told = |item| v.render_message(&strongroom_types::msg!("item-left-out-as-gone", item = hex::encode(item)));
    let withdrawn =
        |correction: &str| v.render_message(&strongroom_types::msg!("binding-withdrew-correction", correction));
    crate::reply::Page::new(title).into_answer(html! { .box {
        @for item in &bound.gone_item_ids { (parts::callout(parts::Tone::Amber, told(item))) }
        @for correction in &bound.withdrawn_correction_ids { (parts::callout(parts::Tone::Amber, withdrawn(correction))) }
        (parts::main_button(v, &case, onward))
    } })
}

pub(super) async fn close(v: &PageRequest) -> Answer {
    let outcomes = [
        Outcome::Concluded,
        Outcome::NotFiled,
        Outcome::Withdrawn,
        Outcome::NotPunished,
        Outcome::Transferred,
        Outcome::Mistaken,
    ];
    let outcomes = outcomes.map(|one| (i32::from(one).to_string(), super::outcome_text(v, one))).into();
    empty_form_for_case_action(v, v.translate("case-close-case"))
        .with_introduction(v.translate("case-close-help"))
        .with_field(Field::dropdown("outcome", v.translate("case-outcome"), outcomes))
        .with_field(Field::text_area("reason", v.translate("case-decision-or-reason")))
        .show_until_filled(v)?;
    let request = CloseCaseRequest {
        case_id: v.param_line("id"),
        outcome: v.parse_param("outcome")?,
        reason: v.param_line("reason"),
        ..Default::default()
    };
    v.call_and_redirect(request, &case_page_address(v)).await
}

pub(super) async fn archive_case(v: &PageRequest) -> Answer {
    let title = v.translate("case-archive-file");
    empty_form_for_case_action(v, title)
        .with_introduction(v.translate("case-archive-help"))
        .with_fields(super::term_fields(v))
        .with_button_label(v.translate("ui-go-on-to-sign"))
        .show_until_filled(v)?;
    let date_unix_ms = v.parse_instant("date")?;
    let term_months = super::parse_term_months(v)?;
    let permanent = v.has_param("permanent");
    let request = request!(ArchiveCaseRequest { case_id: v.param_line("id"), date_unix_ms, term_months, permanent });
    Signing::new(title, case_page_address(v)).with_effect_preview(&request).submit_and_redirect(v, request).await
}

pub(super) async fn reopen(v: &PageRequest) -> Answer {
    empty_form_for_case_action(v, v.translate("case-reopen-case"))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request =
        ReopenCaseRequest { case_id: v.param_line("id"), reason: v.param_line("reason"), ..Default::default() };
    v.call_and_redirect(request, &case_page_address(v)).await
}

pub(super) async fn renumber_case(v: &PageRequest) -> Answer {
    empty_form_for_case_action(v, v.translate("case-correct-number"))
        .with_field(Field::text("number", v.translate("case-right-number")).with_initial_value(v.param("id")))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request = request!(RenumberCaseRequest {
        case_id: v.param_line("id"),
        number: v.param_line("number"),
        reason: v.param_line("reason")
    });
    v.call_and_redirect(request, &address_by_kind_and_id("case", &v.param_line("number"))).await
}

pub(super) async fn offer_transfer(v: &PageRequest) -> Answer {
    let case = v
        .call_cluster(strongroom_proto::case::ShowCaseRequest { case_id: v.param_line("id") })
        .await?
        .case
        .unwrap_or_default();
    let others = v.unit_choices().into_iter().filter(|(id, _)| *id != case.unit_id).collect();
    empty_form_for_case_action(v, v.translate("case-offer-to-another-unit"))
        .with_introduction(v.translate("case-transfer-help"))
        .with_field(Field::dropdown("unit", v.translate("case-receiving-unit"), others))
        .with_field(Field::text("document", v.translate("case-number-of-letter")).optional())
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let to_unit_id = v.param_line("unit");
    let reason = v.param_line("reason");
    let document = v.param_line("document");
    let request = OfferCaseRequest { case_id: v.param_line("id"), to_unit_id, reason, document, ..Default::default() };
    effect::confirm_effect_and_submit(v, v.translate("case-offer-to-another-unit"), request, &case_page_address(v))
        .await
}

pub(super) async fn accept_transfer(v: &PageRequest) -> Answer {
    let request = AnswerCaseRequest {
        case_id: v.param_line("id"),
        offer_record_seq: v.parse_param("offer")?,
        ..Default::default()
    };
    effect::confirm_effect_and_submit(v, v.translate("case-take-it"), request, &case_page_address(v)).await
}

pub(super) async fn decline_or_withdraw_transfer(v: &PageRequest) -> Answer {
    Form::new(v.translate("case-end-offer"), "/cases")
        .with_introduction(html! { b { (v.param("id")) } })
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let case_id = v.param_line("id");
    let offer_record_seq = v.parse_param("offer")?;
    let reason = v.param_line("reason");
    let request = AnswerCaseRequest { case_id, offer_record_seq, declined: true, reason, ..Default::default() };
    v.call_and_redirect(request, "/cases").await
}

fn empty_form_for_case_action(v: &PageRequest, title: &str) -> Form {
    Form::new(title, case_page_address(v)).with_introduction(html! { b { (link_by_id(v, "case", v.param("id"))) } })
}

/// An address to which the chosen items go along.
fn address_with_items(v: &PageRequest, path: &str) -> String {
    let items = v.param_values("item");
    url::with_query(path, &items.iter().map(|id| ("item", id.as_str())).collect::<Vec<_>>())
}
