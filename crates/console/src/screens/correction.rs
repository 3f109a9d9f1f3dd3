//! 更正: two offices take back a mistaken extension, trigger, binding or term. Nothing is edited.

use maud::{Markup, Render as _, html};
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
use crate::parts::matter::{self, Steps, address_of, named, table, taken, two_lines};
use crate::parts::{self, Facts, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::words::t;
use crate::{pick, time};

routes! {
    Page "/corrections" [CorrectionList] list;
    Form "/corrections/new" [CorrectionPropose] of_item;
    Form "/corrections/binding" [CorrectionPropose] of_binding;
    Form "/corrections/term" [CorrectionPropose] of_term;
    Page "/corrections/{id}" [CorrectionList] show;
    Form "/corrections/{id}/approve" [CorrectionApprove] approve;
    Form "/corrections/{id}/withdraw" [CorrectionWithdraw] withdraw;
}

async fn list(v: &PageRequest) -> Answer {
    let (corrections, next) = v.page(ListCorrectionsRequest::default()).await?;
    let rows = corrections.iter().map(|one| {
        cells![
            named(v, "corrections", &one.correction_id),
            two_lines(effect(v, one), &one.reason),
            step(v, one.proposed.as_ref()).unwrap_or_default(),
            matter::state(v, "state", one.state_word()),
        ]
    });
    let table = table(v, "correction-heads").rows(rows).next(v, &next);
    Page::new(v.t("ui-corrections")).action(parts::main_button(v, "/corrections/new", v.t("correction-propose"))).show(
        html! {
            (matter::tabs(v, super::disposal::TABS))
            .box { (table.show(v.t("correction-none"))) }
        },
    )
}

async fn show(v: &PageRequest) -> Answer {
    let (one, facts) = read(v).await?;
    let proposed = one.proposed.clone().unwrap_or_default();
    let other = if proposed.role == Role::Legal.name() { Role::Head } else { Role::Legal };
    let from = one.in_force_unix_ms.map_or_else(|| v.t("correction-7-days-after-approval").to_owned(), time::full);
    let steps = Steps::default()
        .step(v.t("ui-proposed"), step(v, Some(&proposed)), "")
        .step(v.t("ui-approved"), step(v, one.approved.as_ref()), &v.role(other.name()))
        .step(v.t("ui-in-force"), (one.state() == CorrectionState::InForce).then(|| from.render()), &from)
        .withdrawn(v, one.withdrawn.as_ref().map_or("", |step| &step.principal_id), "");
    let waits = one.state() == CorrectionState::Proposed;
    Page::new(t!(v, "correction-correction", correction = one.correction_id))
        .crumb("/corrections", v.t("ui-corrections"))
        .beside(matter::state(v, "state", one.state_word()))
        .action(html! {
            @if waits {
                (parts::sign_button(v, &format!("{}/approve", back(v)), v.t("correction-approve")))
            }
            @if waits || one.state() == CorrectionState::Approved {
                (parts::button(v, &format!("{}/withdraw", back(v)), v.t("ui-withdraw")))
            }
        })
        .show(html! { (steps.show(v)) .box { (facts) } })
}

async fn of_item(v: &PageRequest) -> Answer {
    let title = v.t("correction-propose");
    let items = pick::items(v, title).await?;
    let [item] = &items[..] else {
        return Err(v.mistake(v.t("correction-correction-about-one-item")));
    };
    let item_id = item.item_id.clone();
    let reasons = v.ask(ExplainItemRequest { item_id: item_id.clone() }).await?.reasons;
    let records = v.ask(ListItemRecordsRequest { item_id: item_id.clone() }).await?.records;
    let is_extension =
        |seq: u64| records.iter().any(|record| record.seq == seq && record.act == Act::ItemExtend.name());
    // A trigger of the activity may be older than the item, and is then not among the item's records.
    let marks =
        reasons.iter().filter(|one| is_extension(one.record_seq) || one.text_en.starts_with("long-term trigger "));
    let marks: Choices =
        marks.map(|one| (one.record_seq.to_string(), v.lang.pick(&one.text_en, &one.text_zh).to_owned())).collect();
    // A form that is sent again finds its own correction waiting, and must still get its answer.
    let marks = if v.is_sent() { marks } else { crate::may::details(v, marks).await? };
    if marks.is_empty() {
        return Page::new(title).crumb("/corrections", v.t("ui-corrections")).show(html! { .box {
            (parts::items(v, &items))
            p.empty { (v.t("correction-nothing-to-correct")) }
        } });
    }
    let form = Form::new(title, "/corrections").about(parts::items(v, &items));
    filled(v, form.field(Field::choice("record", v.t("correction-what-is-taken-back"), marks)))?;
    let mark = Mark { item_id, record_seq: v.parse("record")? };
    let kind =
        if is_extension(mark.record_seq) { mistake::Kind::Extension(mark) } else { mistake::Kind::Trigger(mark) };
    propose(v, kind).await
}

async fn of_binding(v: &PageRequest) -> Answer {
    let (case_id, item_id) = (v.text("case"), v.item_id("item")?);
    let items = v.items(std::slice::from_ref(&item_id)).await;
    let title = t!(v, "correction-take-item-out-case", case_id);
    filled(v, Form::new(title, address_of("case", &case_id)).about(parts::items(v, &items)))?;
    propose(v, mistake::Kind::Binding(Binding { case_id, item_id })).await
}

async fn of_term(v: &PageRequest) -> Answer {
    let case_id = v.text("case");
    let title = t!(v, "correction-case-term-title", case_id);
    filled(v, Form::new(title, address_of("case", &case_id)).fields(super::case::term_fields(v)))?;
    let term_months = super::case::term_months(v)?;
    let (record_seq, date_unix_ms) = (v.parse("record")?, v.instant("date")?);
    propose(
        v,
        mistake::Kind::Archive(Archive {
            case_id,
            record_seq,
            date_unix_ms,
            term_months,
            permanent: v.has("permanent"),
        }),
    )
    .await
}

fn filled(v: &PageRequest, form: Form) -> Result<(), Stop> {
    form.about(v.t("correction-propose-help"))
        .field(Field::reason(v))
        .button(v.t("correction-propose-submit"))
        .filled(v)
}

async fn propose(v: &PageRequest, kind: mistake::Kind) -> Answer {
    let mistake = Some(Mistake { kind: Some(kind) });
    let request = ProposeCorrectionRequest { mistake, reason: v.text("reason"), ..Default::default() };
    let proposed =
        Signing::new(v.t("correction-propose"), "/corrections").effect_of(&request).decide(v, request).await?;
    v.done(&address_of("corrections", &proposed.correction.unwrap_or_default().correction_id))
}

async fn approve(v: &PageRequest) -> Answer {
    let (_, facts) = read(v).await?;
    let request = ApproveCorrectionRequest { correction_id: v.text("id"), ..Default::default() };
    Signing::new(t!(v, "correction-approve-correction-id", id = v.get("id")), back(v))
        .about(facts)
        .effect_of(&request)
        .submit(v, request)
        .await
}

async fn withdraw(v: &PageRequest) -> Answer {
    Form::new(t!(v, "ui-withdraw-id", id = v.get("id")), back(v)).field(Field::reason(v)).filled(v)?;
    let request = request!(WithdrawCorrectionRequest { correction_id: v.text("id"), reason: v.text("reason") });
    v.submit(request, &back(v)).await
}

/// The correction of the address, and what is to be said of it.
async fn read(v: &PageRequest) -> Result<(Correction, Markup), Stop> {
    let one = v.ask(ShowCorrectionRequest { correction_id: v.text("id") }).await?.correction.unwrap_or_default();
    let ids = match kind(&one) {
        Some(mistake::Kind::Extension(mark) | mistake::Kind::Trigger(mark)) => vec![mark.item_id.clone()],
        Some(mistake::Kind::Binding(binding)) => vec![binding.item_id.clone()],
        Some(mistake::Kind::Archive(_) | mistake::Kind::Outages(_)) | None => Vec::new(),
    };
    let items = v.items(&ids).await;
    let facts = Facts::new()
        .fact(v.t("correction-what-it-does"), effect(v, &one))
        .fact(
            v.t("ui-item"),
            html! { @for item in &items {
                // The page of an item that the cluster did not show would be refused.
                @if item.size_bytes > 0 { (parts::item(v, item)) } @else { (parts::item_name(v, item)) " " (parts::detail(hex::encode(&item.item_id))) }
            } },
        )
        .fact(v.t("ui-reason"), &one.reason);
    Ok((one, facts.render()))
}

fn effect(v: &PageRequest, one: &Correction) -> Markup {
    html! { @match kind(one) {
        Some(mistake::Kind::Extension(mark)) => { (v.t("correction-takes-back-extension-of")) (record(v, mark.record_seq)) }
        Some(mistake::Kind::Trigger(mark)) => { (v.t("correction-takes-back-trigger-of")) (record(v, mark.record_seq)) }
        Some(mistake::Kind::Binding(binding)) => { (v.t("correction-takes-item-out-case")) (named(v, "case", &binding.case_id)) }
        Some(mistake::Kind::Archive(right)) => {
            (named(v, "case", &right.case_id))
            (t!(v, "correction-is-archived-on-term", date = time::date(right.date_unix_ms), term_months = super::case::term(v, right.term_months)))
        }
        Some(mistake::Kind::Outages(right)) => { @for outage in &right.outages { div {
            (t!(v, "correction-outage-clock-counts-s", seconds = outage.right_ms / 1000))
            (record(v, outage.record_seq()))
        } } }
        None => {}
    } }
}

/// No detail here: the number is all that says what is corrected.
fn record(v: &PageRequest, seq: u64) -> Markup {
    parts::link(v, &format!("/ledger/{seq}"), &t!(v, "ui-record-number", record = parts::count(seq)))
}

fn kind(one: &Correction) -> Option<&mistake::Kind> {
    one.mistake.as_ref()?.kind.as_ref()
}

fn step(v: &PageRequest, step: Option<&Step>) -> Option<Markup> {
    step.map(|step| taken(v, &step.principal_id, step.taken_at_unix_ms, step.record_seq))
}

fn back(v: &PageRequest) -> String {
    address_of("corrections", v.get("id"))
}
