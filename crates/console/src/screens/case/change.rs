//! Forms that change a case.

use maud::html;
use strongroom_proto::case::{
    AnswerCaseRequest, ArchiveCaseRequest, BindCaseRequest, CloseCaseRequest, OfferCaseRequest, OpenCaseRequest,
    Outcome, RenumberCaseRequest, ReopenCaseRequest,
};
use strongroom_proto::request;

use super::back;
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts;
use crate::parts::effect;
use crate::parts::matter::{address_of, named};
use crate::reply::Answer;
use crate::sign::Signing;
use crate::{pick, url};

pub(super) async fn open(v: &PageRequest) -> Answer {
    let (title, items) = (v.t("case-open-case"), v.items(&v.item_ids()?).await);
    let unit = match items.first().filter(|_| v.me.unit.is_empty()) {
        Some(item) => Field::choice("unit", v.t("ui-unit"), v.units()).preset(&item.unit_id),
        None => pick::unit(v),
    };
    Form::new(title, "/cases")
        .about(html! { @if !items.is_empty() { (pick::chosen(v, &items)) p { (v.t("case-bind-help")) } } })
        .field(Field::text("case", v.t("case-case-number")).focused())
        .field(Field::text("title", v.t("case-what-it-is-about")))
        .field(unit)
        .button(if items.is_empty() { title } else { v.t("case-open-and-bind") })
        .filled(v)?;
    let case_id = v.text("case");
    v.ask(request!(OpenCaseRequest { case_id: case_id.clone(), unit_id: v.text("unit"), title: v.text("title") }))
        .await?;
    if items.is_empty() {
        return v.done(&address_of("case", &case_id));
    }
    // The case is open now, so its form must not come back under a refusal of the items.
    v.notes().form = None;
    v.notes().back = Some(address_of("case", &case_id));
    v.if_refused(&url::address("/cases/bind", &[("case", &case_id)]), v.t("case-opened-choose-again"));
    bind_items(v, title).await
}

pub(super) async fn bind(v: &PageRequest) -> Answer {
    let title = v.t("ui-bind-to-case");
    let items = pick::items(v, title).await?;
    let cases = super::choices(v).await?;
    Form::new(title, "/cases")
        .about(parts::items(v, &items))
        .about(html! {
            (v.t("case-bind-help"))
            (parts::link(v, &with_items(v, "/cases/new"), v.t("case-open-first")))
        })
        .field(Field::suggest("case", v.t("case-case-number"), cases))
        .filled(v)?;
    bind_items(v, title).await
}

async fn bind_items(v: &PageRequest, title: &str) -> Answer {
    let bound =
        v.ask(BindCaseRequest { case_id: v.text("case"), item_ids: v.item_ids()?, ..Default::default() }).await?;
    let case = address_of("case", &v.text("case"));
    if bound.gone_item_ids.is_empty() {
        return v.done(&case);
    }
    let told = |item| v.render(&strongroom_types::msg!("item-left-out-as-gone", item = hex::encode(item)));
    crate::reply::Page::new(title).show(html! { .box {
        @for item in &bound.gone_item_ids { (parts::note(parts::Tone::Amber, told(item))) }
        (parts::main_button(v, &case, v.t("case-others-bound-open-case")))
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
    let outcomes = outcomes.map(|one| (i32::from(one).to_string(), super::outcome(v, one))).into();
    form(v, v.t("case-close-case"))
        .about(v.t("case-close-help"))
        .field(Field::choice("outcome", v.t("case-outcome"), outcomes))
        .field(Field::area("reason", v.t("case-decision-or-reason")))
        .filled(v)?;
    let request = CloseCaseRequest {
        case_id: v.text("id"),
        outcome: v.parse("outcome")?,
        reason: v.text("reason"),
        ..Default::default()
    };
    v.submit(request, &back(v)).await
}

pub(super) async fn archive(v: &PageRequest) -> Answer {
    let title = v.t("case-archive-file");
    form(v, title)
        .about(v.t("case-archive-help"))
        .fields(super::term_fields(v))
        .button(v.t("ui-go-on-to-sign"))
        .filled(v)?;
    let (date_unix_ms, term_months, permanent) = (v.instant("date")?, super::term_months(v)?, v.has("permanent"));
    let request = request!(ArchiveCaseRequest { case_id: v.text("id"), date_unix_ms, term_months, permanent });
    Signing::new(title, back(v)).effect_of(&request).submit(v, request).await
}

pub(super) async fn reopen(v: &PageRequest) -> Answer {
    form(v, v.t("case-reopen-case")).field(Field::reason(v)).filled(v)?;
    let request = ReopenCaseRequest { case_id: v.text("id"), reason: v.text("reason"), ..Default::default() };
    v.submit(request, &back(v)).await
}

pub(super) async fn renumber(v: &PageRequest) -> Answer {
    form(v, v.t("case-correct-number"))
        .field(Field::text("number", v.t("case-right-number")).preset(v.get("id")))
        .field(Field::reason(v))
        .filled(v)?;
    let request =
        request!(RenumberCaseRequest { case_id: v.text("id"), number: v.text("number"), reason: v.text("reason") });
    v.submit(request, &address_of("case", &v.text("number"))).await
}

pub(super) async fn offer(v: &PageRequest) -> Answer {
    let case = v.ask(strongroom_proto::case::ShowCaseRequest { case_id: v.text("id") }).await?.case.unwrap_or_default();
    let others = v.units().into_iter().filter(|(id, _)| *id != case.unit_id).collect();
    form(v, v.t("case-offer-to-another-unit"))
        .about(v.t("case-transfer-help"))
        .field(Field::choice("unit", v.t("case-receiving-unit"), others))
        .field(Field::text("document", v.t("case-number-of-letter")).optional())
        .field(Field::reason(v))
        .filled(v)?;
    let (to_unit_id, reason, document) = (v.text("unit"), v.text("reason"), v.text("document"));
    let request = OfferCaseRequest { case_id: v.text("id"), to_unit_id, reason, document, ..Default::default() };
    effect::submit(v, v.t("case-offer-to-another-unit"), request, &back(v)).await
}

pub(super) async fn take(v: &PageRequest) -> Answer {
    let request =
        AnswerCaseRequest { case_id: v.text("id"), offer_record_seq: v.parse("offer")?, ..Default::default() };
    effect::submit(v, v.t("case-take-it"), request, &back(v)).await
}

pub(super) async fn decline(v: &PageRequest) -> Answer {
    Form::new(v.t("case-end-offer"), "/cases")
        .about(html! { b { (v.get("id")) } })
        .field(Field::reason(v))
        .filled(v)?;
    let (case_id, offer_record_seq, reason) = (v.text("id"), v.parse("offer")?, v.text("reason"));
    let request = AnswerCaseRequest { case_id, offer_record_seq, declined: true, reason, ..Default::default() };
    v.submit(request, "/cases").await
}

fn form(v: &PageRequest, title: &str) -> Form {
    Form::new(title, back(v)).about(html! { b { (named(v, "case", v.get("id"))) } })
}

/// An address to which the chosen items go along.
fn with_items(v: &PageRequest, path: &str) -> String {
    let items = v.all("item");
    url::address(path, &items.iter().map(|id| ("item", id.as_str())).collect::<Vec<_>>())
}
