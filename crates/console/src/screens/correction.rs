//! 更正: two offices take back a mistaken extension, trigger, binding or term. Nothing is edited.

use maud::{Markup, Render as _, html};
use strongroom_profile::act::Act;
use strongroom_proto::catalog::{ExplainItemRequest, ListItemRecordsRequest};
use strongroom_proto::correction::{
    ApproveCorrectionRequest, Archive, Binding, Correction, CorrectionState, ListCorrectionsRequest, Mark, Mistake,
    ProposeCorrectionRequest, ShowCorrectionRequest, Step, WithdrawCorrectionRequest, mistake,
};
use strongroom_types::Role;

use crate::form::{Choices, Field, Form};
use crate::handler::routes;
use crate::parts::matter::{self, Steps, address_of, named, table, taken, two_lines};
use crate::parts::{self, Facts, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::visit::Visit;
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

async fn list(v: &Visit) -> Answer {
    let (corrections, next) = v.page(ListCorrectionsRequest::default()).await?;
    let rows = corrections.iter().map(|one| {
        cells![
            named(v, "corrections", &one.correction_id),
            two_lines(effect(v, one), &one.reason),
            step(v, one.proposed.as_ref()).unwrap_or_default(),
            matter::state(v, "state", one.state().as_str_name()),
        ]
    });
    let table = table(v, "编号|更正内容|提出|状态", "Number|What it does|Proposed|State").rows(rows).next(v, &next);
    Page::new(v.t("更正", "Corrections"))
        .action(parts::main_button(v, "/corrections/new", v.t("提出更正", "Propose a correction")))
        .show(html! {
            (matter::tabs(v, super::disposal::TABS))
            .box { (table.show(v.t(
                "没有更正。误设的延长保存、长期保存在这里更正；关联错的资料、填错的案卷期限在案件页上更正。",
                "No corrections. A mistaken extension or trigger is corrected here, a mistaken binding or term on the page of its case.",
            ))) }
        })
}

async fn show(v: &Visit) -> Answer {
    let (one, facts) = read(v).await?;
    let proposed = one.proposed.clone().unwrap_or_default();
    let other = if proposed.role == Role::Legal.name() { Role::Head } else { Role::Legal };
    let from =
        one.in_force_unix_ms.map_or_else(|| v.t("批准 7 天后", "7 days after the approval").to_owned(), time::full);
    let steps = Steps::default()
        .step(v.t("提出", "Proposed"), step(v, Some(&proposed)), "")
        .step(v.t("批准", "Approved"), step(v, one.approved.as_ref()), &v.role(other.name()))
        .step(v.t("生效", "In force"), (one.state() == CorrectionState::InForce).then(|| from.render()), &from)
        .withdrawn(v, one.withdrawn.as_ref().map_or("", |step| &step.principal_id), "");
    let waits = one.state() == CorrectionState::Proposed;
    Page::new(t!(v, "更正 {}", "Correction {}", one.correction_id))
        .crumb("/corrections", v.t("更正", "Corrections"))
        .beside(matter::state(v, "state", one.state().as_str_name()))
        .action(html! {
            @if waits && v.me.roles.contains(&other) && proposed.principal_id != v.me.name {
                (parts::sign_button(v, &format!("{}/approve", back(v)), v.t("批准更正", "Approve")))
            }
            @if waits || one.state() == CorrectionState::Approved {
                (parts::button(v, &format!("{}/withdraw", back(v)), v.t("撤回", "Withdraw")))
            }
        })
        .show(html! { (steps.show(v)) .box { (facts) } })
}

async fn of_item(v: &Visit) -> Answer {
    let title = v.t("提出更正", "Propose a correction");
    let items = pick::items(v, title).await?;
    let [item] = &items[..] else {
        return Err(v.mistake(v.t("一次只更正一件资料", "A correction is about one item")));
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
        marks.map(|one| (one.record_seq.to_string(), v.t(&one.text_zh, &one.text_en).to_owned())).collect();
    if marks.is_empty() {
        return Page::new(title).crumb("/corrections", v.t("更正", "Corrections")).show(html! { .box {
            (parts::items(v, &items))
            p.empty { (v.t(
                "这件资料没有可更正的延长保存或长期保存。关联错案件的，请在案件页上更正。",
                "This item has no extension or trigger to correct. A mistaken binding is corrected on the page of its case.",
            )) }
        } });
    }
    let form = Form::new(title, "/corrections").about(parts::items(v, &items));
    filled(v, form.field(Field::choice("record", v.t("要撤销的事项", "What is taken back"), marks)))?;
    let mark = Mark { item_id, record_seq: v.parse("record")? };
    let kind =
        if is_extension(mark.record_seq) { mistake::Kind::Extension(mark) } else { mistake::Kind::Trigger(mark) };
    propose(v, kind).await
}

async fn of_binding(v: &Visit) -> Answer {
    let (case_id, item_id) = (v.text("case"), v.item_id("item")?);
    let items = v.items(std::slice::from_ref(&item_id)).await;
    let title = t!(v, "将资料移出案件 {case_id}", "Take an item out of case {case_id}");
    filled(v, Form::new(title, address_of("case", &case_id)).about(parts::items(v, &items)))?;
    propose(v, mistake::Kind::Binding(Binding { case_id, item_id })).await
}

async fn of_term(v: &Visit) -> Answer {
    let case_id = v.text("case");
    let title = t!(v, "更正案件 {case_id} 的归档日期和期限", "Correct date and term of case {case_id}");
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

fn filled(v: &Visit, form: Form) -> Result<(), Stop> {
    form.about(v.t(
        "法制部门和局主要负责人一方提出、另一方批准，7 天后生效。原记录仍然保留。",
        "Legal or the head proposes, the other approves, and seven days later it is in force. The earlier record stays.",
    ))
    .field(Field::reason(v))
    .button(v.t("提出更正", "Propose the correction"))
    .filled(v)
}

async fn propose(v: &Visit, kind: mistake::Kind) -> Answer {
    let mistake = Some(Mistake { kind: Some(kind) });
    let request = ProposeCorrectionRequest { mistake, reason: v.text("reason"), ..Default::default() };
    let proposed = Signing::new(v.t("提出更正", "Propose a correction"), "/corrections").decide(v, request).await?;
    v.done(&address_of("corrections", &proposed.correction.unwrap_or_default().correction_id))
}

async fn approve(v: &Visit) -> Answer {
    let (_, facts) = read(v).await?;
    let request = ApproveCorrectionRequest { correction_id: v.text("id"), ..Default::default() };
    Signing::new(t!(v, "批准更正 {}", "Approve correction {}", v.get("id")), back(v))
        .about(facts)
        .decide(v, request)
        .await?;
    v.done(&back(v))
}

async fn withdraw(v: &Visit) -> Answer {
    Form::new(t!(v, "撤回 {}", "Withdraw {}", v.get("id")), back(v)).field(Field::reason(v)).filled(v)?;
    v.ask(WithdrawCorrectionRequest { correction_id: v.text("id"), reason: v.text("reason"), ..Default::default() })
        .await?;
    v.done(&back(v))
}

/// The correction of the address, and what is to be said of it.
async fn read(v: &Visit) -> Result<(Correction, Markup), Stop> {
    let one = v.ask(ShowCorrectionRequest { correction_id: v.text("id") }).await?.correction.unwrap_or_default();
    let ids = match kind(&one) {
        Some(mistake::Kind::Extension(mark) | mistake::Kind::Trigger(mark)) => vec![mark.item_id.clone()],
        Some(mistake::Kind::Binding(binding)) => vec![binding.item_id.clone()],
        Some(mistake::Kind::Archive(_) | mistake::Kind::Outages(_)) | None => Vec::new(),
    };
    let items = v.items(&ids).await;
    let facts = Facts::new()
        .fact(v.t("更正内容", "What it does"), effect(v, &one))
        .fact(v.t("资料", "Item"), html! { @for item in &items { (parts::item(v, item)) } })
        .fact(v.t("事由", "Reason"), &one.reason);
    Ok((one, facts.render()))
}

fn effect(v: &Visit, one: &Correction) -> Markup {
    html! { @match kind(one) {
        Some(mistake::Kind::Extension(mark)) => { (v.t("撤销延长保存 ", "Takes back the extension of ")) (parts::record(v, mark.record_seq)) }
        Some(mistake::Kind::Trigger(mark)) => { (v.t("撤销长期保存 ", "Takes back the trigger of ")) (parts::record(v, mark.record_seq)) }
        Some(mistake::Kind::Binding(binding)) => { (v.t("将资料移出案件 ", "Takes an item out of case ")) (named(v, "case", &binding.case_id)) }
        Some(mistake::Kind::Archive(right)) => {
            (named(v, "case", &right.case_id))
            (t!(v, " 改为 {} 归档，保存期限 {}", " is archived on {}, term: {}", time::date(right.date_unix_ms), super::case::term(v, right.term_months)))
        }
        Some(mistake::Kind::Outages(right)) => { @for outage in &right.outages { div {
            (t!(v, "时钟中断改计 {} 秒 ", "An outage of the clock counts {} s ", outage.right_ms / 1000))
            (parts::record(v, outage.record_seq()))
        } } }
        None => {}
    } }
}

fn kind(one: &Correction) -> Option<&mistake::Kind> {
    one.mistake.as_ref()?.kind.as_ref()
}

fn step(v: &Visit, step: Option<&Step>) -> Option<Markup> {
    step.map(|step| taken(v, &step.principal_id, step.taken_at_unix_ms, step.record_seq))
}

fn back(v: &Visit) -> String {
    address_of("corrections", v.get("id"))
}
