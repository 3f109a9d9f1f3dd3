//! 到期与销毁: items at their end, and batches from the proposal to the certificate.

mod month;

use maud::{Markup, html};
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
use strongroom_types::{DiskId, Reason, Rule, msg};

use crate::form::{self, Choices, Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, Steps, address_of, named, table, taken, two_lines};
use crate::parts::{self, Actions, Facts, Table, Tone, cells};
use crate::pick::{self, Tick};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::sign::Signing;
use crate::words::t;
use crate::{time, url};

routes! {
    Page "/due" [DisposalList] due;
    Page "/disposals" [DisposalList] list;
    Form "/disposals/new" [DisposalPropose] propose;
    Form "/disposals/month" [DisposalPropose] month::propose;
    Page "/disposals/{id}" [DisposalShow] show;
    Form "/disposals/{id}/approve" [DisposalApprove] approve;
    Form "/disposals/{id}/withdraw" [DisposalWithdraw] withdraw;
    Form "/disposals/{id}/execute" [DisposalExecute] execute;
    Form "/disposals/{id}/sign" [DisposalSign] sign;
    Form "/disposals/{id}/lost" [DisposalCloseLost] close_lost;
    Page "/disposals/{id}/certificate" [DisposalShow] certificate;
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

async fn due(v: &PageRequest) -> Answer {
    let within_days = v.optional("days")?.unwrap_or(30);
    let asked = ListDueRequest { unit_id: v.text("unit"), within_days, ended_first: true, ..Default::default() };
    let (mut due, next) = v.page(asked).await?;
    due.sort_by_key(|one| one.decide_by_unix_ms);
    v.describe(&Vec::from_iter(due.iter().filter_map(|one| one.item.clone()))).await;
    let proposes = v.may(Act::DisposalPropose) && due.iter().any(|one| one.ended);
    let rows = due.into_iter().map(|one| {
        let item = one.item.unwrap_or_default();
        let address = parts::item_address(&item.item_id);
        let by = time::until(v, Some(one.decide_by_unix_ms));
        let standing = match one.ended {
            true if one.decide_by_unix_ms < v.now().0 => {
                parts::tag(Tone::Amber, t!(v, "disposal-review-was-due-by", by))
            }
            true => parts::tag(Tone::Blue, t!(v, "disposal-ended-review-by", by)),
            false => parts::tag(Tone::Plain, v.t("disposal-ends-soon")),
        };
        cells![
            if proposes && one.ended {
                pick::tick(v, &item, if v.has("all") { Tick::On } else { Tick::Off })
            } else {
                parts::item(v, &item)
            },
            v.unit(&item.unit_id),
            time::kept_until(v, &item),
            html! { a.nowrap href=(address) { (parts::article(v, &one.rule)) } },
            standing,
            parts::button(v, &format!("{address}/extend"), v.t("ui-keep-longer")),
        ]
    });
    let table = table(v, "disposal-due-heads").rows(rows).next(v, &next);
    let all = url::address(
        "/due",
        &[("unit", v.get("unit")), ("days", v.get("days")), ("page", v.get("page")), ("all", "yes")],
    );
    let mut spans = vec![("0".to_owned(), v.t("disposal-has-ended").to_owned())];
    spans.extend([30, 90, 365].map(|days| (days.to_string(), t!(v, "disposal-ends-within-days", days))));
    Page::new(v.t("disposal-items-at-their-end")).show(html! {
        (matter::tabs(v, TABS))
        (form::filters(v, vec![pick::unit(v), Field::choice("days", v.t("disposal-retention"), spans).preset("30")]))
        form.box method="get" action="/disposals/new" {
            (table.show(v.t("disposal-none-at-end")))
            @if proposes { .buttons {
                a.btn href=(all) { (v.t("disposal-tick-this-page")) }
                button.btn.go { (v.t("disposal-propose-dispose")) }
                (parts::button(v, "/disposals/month", v.t("disposal-propose-month-of-unit")))
            } }
        }
    })
}

async fn list(v: &PageRequest) -> Answer {
    let (batches, next) = v.page(ListDisposalsRequest::default()).await?;
    let rows = batches.iter().map(|batch| {
        cells![
            named(v, "disposals", &batch.disposal_id),
            two_lines(&batch.basis, v.join(batch.units.iter().map(|unit| v.unit(unit)))),
            batch.item_count,
            step(v, batch.proposal.as_ref()).unwrap_or_default(),
            matter::state(v, "state", batch.state_word()),
            next_step(v, batch),
        ]
    });
    let table = table(v, "disposal-heads").numbers(&[2]).rows(rows).next(v, &next);
    Page::new(v.t("disposal-batches-of-disposal")).show(html! {
        (matter::tabs(v, TABS))
        .box { (table.show(v.t("disposal-none"))) }
    })
}

async fn show(v: &PageRequest) -> Answer {
    let shown = read(v).await?;
    let items = listed(v, &shown).await;
    let batch = shown.disposal.unwrap_or_default();
    let done = batch.execution.clone().unwrap_or_default();
    // Which disks were closed as lost differs from batch to batch.
    let by_batch = html! { (v.t("disposal-see-each-batch")) };
    let is_withdrawn = batch.state() == DisposalState::Withdrawn;
    let is_erased = done.step.is_some() && !is_erasing(&batch);
    let objections = time::written(batch.not_before_unix_ms, "%m-%d %H:%M");
    let signatures =
        html! { @for one in &done.signatures { (taken(v, &one.principal, one.at_unix_ms, one.record_seq)) } };
    let steps = Steps::default()
        .step(v.t("ui-proposed"), step(v, batch.proposal.as_ref()), "")
        .step(
            v.t("disposal-legal-approves"),
            step(v, batch.approvals.first()),
            &t!(v, "disposal-from-objections", objections),
        )
        .step(v.t("ui-head-approves"), step(v, batch.approvals.get(1)), &v.role("head"))
        .step(v.t("ui-executed"), step(v, done.step.as_ref()), v.t("disposal-no-way-back-from"))
        .step(
            v.t("ui-erased"),
            is_erased.then(|| match shown.parts.iter().filter(|part| is_unknown(&part.state, &part.fate)).count() {
                0 if batch.batch_count > 0 => by_batch,
                lost_count => erased(v, lost_count),
            }),
            v.t("disposal-by-cluster"),
        )
        .step(
            v.t("ui-attested"),
            (batch.state() == DisposalState::Closed).then(|| signatures.clone()),
            v.t("ui-two-supervisors"),
        )
        .withdrawn(v, if is_withdrawn { &batch.withdrawn_by } else { "" }, &batch.withdrawn_reason);
    let cut_short = match (batch.withdrawn_by.as_str(), &batch.withdrawn_reason) {
        ("", reason) if reason == Reason::ApprovalMissing.name() => v.t("disposal-kept-approvals-void").to_owned(),
        ("", _) if is_withdrawn => v.t("disposal-kept-still-retained").to_owned(),
        (by, reason) if !by.is_empty() && !is_withdrawn => {
            t!(v, "disposal-withdrew-remaining-batches", by, reason)
        }
        _ => String::new(),
    };
    let facts = Facts::new()
        .fact(v.t("disposal-not-disposed-of"), &cut_short)
        .fact(v.t("ui-basis"), &batch.basis)
        .fact(v.t("ui-units"), v.join(batch.units.iter().map(|unit| v.unit(unit))))
        .fact(
            v.t("disposal-series"),
            html! { @if !batch.series_id.is_empty() { (named(v, "disposals", &batch.series_id)) } },
        )
        .fact(
            v.t("disposal-digest-of-list"),
            html! { @if batch.batch_count > 0 { span.mono { (hex::encode(&batch.list_sha256)) } } },
        )
        .fact(v.t("ui-supervisors"), v.join(done.supervisors.clone()))
        .fact(v.t("disposal-signed"), signatures);
    let (pending, next) = (pending(v, &shown.parts), next_step(v, &batch));
    Page::new(t!(v, "disposal-disposal", disposal = batch.disposal_id))
        .crumb("/disposals", v.t("disposal-batches"))
        .beside(matter::state(v, "state", batch.state_word()))
        .action(actions(v, &batch))
        .action(super::forms::button(v, "disposals", &batch.disposal_id))
        .action(parts::print_button(v))
        .show(html! {
            (steps.show(v))
            @if !next.is_empty() { (parts::note(Tone::Blue, next)) }
            .split {
                (parts::section(&t!(v, "disposal-items-item-count", item_count = batch.item_count), items))
                .stack {
                    .box { (facts) }
                    @if !pending.is_empty() {
                        (parts::section(v.t("disposal-not-erased-yet"), html! {
                            @for (_, words) in &pending { p { (words) } }
                            .buttons { (parts::button(v, &format!("{}/lost", back(v)), v.t("disposal-close-as-lost"))) }
                        }))
                    }
                    (parts::section(v.t("disposal-why-goes-way"), parts::law(v, Rule::C4.id(), "")))
                }
            }
        })
}

/// Whose turn it is, in a sentence.
fn next_step(v: &PageRequest, batch: &Disposal) -> String {
    let done = batch.execution.clone().unwrap_or_default();
    match batch.state() {
        _ if batch.batches_waiting > 0 => t!(v, "disposal-batches-waiting", batches_waiting = batch.batches_waiting),
        DisposalState::Closed | DisposalState::Withdrawn | DisposalState::Unspecified => String::new(),
        _ if !batch.series_id.is_empty() => {
            t!(v, "disposal-takes-steps-with-series", series = batch.series_id)
        }
        DisposalState::Proposed if v.now().0 < batch.not_before_unix_ms => t!(
            v,
            "disposal-objection-period",
            not_before = time::date(batch.not_before_unix_ms),
            legal = v.role("legal")
        ),
        DisposalState::Proposed => {
            t!(v, "disposal-waits-for-legal", legal = v.role("legal"))
        }
        DisposalState::LegalApproved => t!(v, "disposal-waits-for-head", head = v.role("head")),
        DisposalState::Approved => {
            t!(v, "disposal-waits-for-executor", custodian = v.role("custodian"), archivist = v.role("archivist"))
        }
        DisposalState::Executed if is_erasing(batch) => v.t("disposal-erasing").to_owned(),
        DisposalState::Executed => {
            t!(v, "disposal-waits-for-signature-of", people = v.join(unsigned(&done)))
        }
    }
}

fn is_erasing(batch: &Disposal) -> bool {
    batch.execution.as_ref().is_some_and(|done| batch.batches_waiting + done.disks_pending + done.replicas_pending > 0)
}

fn unsigned(done: &Execution) -> Vec<String> {
    done.supervisors.iter().filter(|name| done.signatures.iter().all(|one| one.principal != **name)).cloned().collect()
}

fn actions(v: &PageRequest, batch: &Disposal) -> Markup {
    let to = |verb: &str| format!("{}/{verb}", back(v));
    let state = batch.state();
    let awaits_approval = [DisposalState::Proposed, DisposalState::LegalApproved].contains(&state);
    let awaited = batch.execution.as_ref().map(unsigned).unwrap_or_default();
    Actions::new(v)
        .when(awaits_approval, |it| it.sign(&to("approve"), v.t("disposal-approve")))
        .when(state == DisposalState::Approved, |it| it.sign(&to("execute"), v.t("disposal-execute")))
        .when(state == DisposalState::Executed, |it| {
            super::replacement::offer(v, it.sign(&to("sign"), v.t("ui-attest")), &batch.disposal_id, &awaited)
        })
        .when(awaits_approval || state == DisposalState::Approved || batch.batches_waiting > 0, |it| {
            it.also(&to("withdraw"), v.t("ui-withdraw"))
        })
        .when(state == DisposalState::Closed && batch.batch_count == 0, |it| {
            it.next(&to("certificate"), v.t("disposal-download-certificate"))
        })
        .show()
}

async fn propose(v: &PageRequest) -> Answer {
    let title = v.t("disposal-propose-disposal");
    let items = pick::items(v, title).await?;
    let mut form = Form::new(title, "/due").about(parts::items(v, &items));
    if !v.is_sent() {
        let planned = v.ask(PlanDisposalRequest { item_ids: v.item_ids()?, ..Default::default() }).await?;
        for one in planned.items {
            if let Some(verdict) = one.verdict.filter(|verdict| !verdict.reason.is_empty()) {
                let why = parts::with_names(v, &v.tell(&verdict.message, verdict.message_typed.as_ref()));
                form = form.about(parts::note(
                    Tone::Amber,
                    two_lines(
                        why,
                        html! { @if !verdict.rule.is_empty() { (parts::article(v, &verdict.rule)) " · " } (v.tell(&verdict.remedy, verdict.remedy_typed.as_ref())) },
                    ),
                ));
                if one.reasons.len() > 1 {
                    form =
                        form.about(html! { ul { @for reason in &one.reasons { li { (parts::reason(v, reason)) } } } });
                }
            }
        }
        form = form.about(staying_by_name(v, planned.staying.as_ref()).await);
    }
    with_basis(v, form)?;
    let items = items.into_iter().map(|item| ProposedItem { item_id: item.item_id, basis: String::new() }).collect();
    let batch = v.ask(ProposeDisposalRequest { items, basis: v.text("basis"), ..Default::default() }).await?.disposal;
    v.done(&address_of("disposals", &batch.unwrap_or_default().disposal_id))
}

fn with_basis(v: &PageRequest, form: Form) -> Result<(), Stop> {
    form.about(v.t("disposal-propose-help")).field(Field::area("basis", v.t("disposal-why-they-may-go"))).filled(v)
}

async fn approve(v: &PageRequest) -> Answer {
    let request = ApproveDisposalRequest { disposal_id: v.text("id"), ..Default::default() };
    let shown = read(v).await?;
    let staying = staying_by_name(v, shown.staying.as_ref()).await;
    Signing::new(t!(v, "disposal-approve-disposal-id", id = v.get("id")), back(v))
        .about(protected(v, shown).await?)
        .about(staying)
        .submit(v, request)
        .await
}

/// The restricted and classified items of a batch, or of all batches of a series.
async fn protected(v: &PageRequest, shown: ShowDisposalResponse) -> Result<Markup, Stop> {
    let is_protected = |one: &DisposalItem| !one.restrictions.is_empty() || !one.classes.is_empty();
    let mut found: Vec<_> = shown.items.into_iter().filter(is_protected).collect();
    for batch in shown.batches {
        let listed = v.ask(ShowDisposalRequest { disposal_id: batch.disposal_id }).await?.items;
        found.extend(listed.into_iter().filter(is_protected));
    }
    let items = v.items(&found.iter().map(|one| one.item_id.clone()).collect::<Vec<_>>()).await;
    Ok(html! { @if !found.is_empty() { (parts::note(Tone::Amber, html! { div {
        (v.render(&msg!("disposal-has-protected-items", batch = v.get("id"))))
        @for (one, item) in found.iter().zip(&items) {
            div { (parts::item_link(v, item)) (parts::protections(v, &one.restrictions, &one.classes)) }
        }
    } })) } })
}

async fn withdraw(v: &PageRequest) -> Answer {
    Form::new(t!(v, "ui-withdraw-id", id = v.get("id")), back(v))
        .about(v.t("disposal-withdraw-help"))
        .field(Field::reason(v))
        .filled(v)?;
    v.submit(request!(WithdrawDisposalRequest { disposal_id: v.text("id"), reason: v.text("reason") }), &back(v)).await
}

async fn execute(v: &PageRequest) -> Answer {
    let shown = read(v).await?;
    let items = listed(v, &shown).await;
    let batch = shown.disposal.unwrap_or_default();
    let title = t!(v, "disposal-execute-disposal-id", id = v.get("id"));
    let form = Form::new(&title, back(v)).about(&items);
    let supervisors = supervisors(v, form, &batch.units).await?;
    let request = ExecuteDisposalRequest { disposal_id: v.text("id"), supervisors, ..Default::default() };
    Signing::new(title, back(v)).about(items).submit(v, request).await
}

/// Asks for the two who supervise an execution.
pub(super) async fn supervisors(v: &PageRequest, form: Form, units: &[String]) -> Result<Vec<String>, Stop> {
    let unit = units.first().map_or("", String::as_str);
    let people = pick::allowed(v, Act::DisposalSign.roles(), unit).await?;
    form.about(parts::note(Tone::Amber, v.t("disposal-execute-warning")))
        .field(Field::choice("first", v.t("disposal-first-supervisor"), people.clone()))
        .field(Field::choice("second", v.t("disposal-second-supervisor"), people))
        .button(v.t("ui-go-on-to-sign"))
        .filled(v)?;
    Ok(vec![v.text("first"), v.text("second")])
}

async fn sign(v: &PageRequest) -> Answer {
    let request = SignDisposalRequest { disposal_id: v.text("id"), ..Default::default() };
    Signing::new(t!(v, "disposal-attest-disposal-id", id = v.get("id")), back(v)).submit(v, request).await
}

async fn close_lost(v: &PageRequest) -> Answer {
    let shown = read(v).await?;
    let title = v.t("disposal-close-as-lost");
    Form::new(title, back(v))
        .about(v.t("disposal-close-lost-help"))
        .field(Field::choice("part", v.t("disposal-what-is-lost"), pending(v, &shown.parts)))
        .field(Field::reason(v))
        .button(v.t("ui-go-on-to-sign"))
        .filled(v)?;
    let lost = match v.get("part").parse::<DiskId>() {
        Ok(disk) => close_lost_request::Lost::DiskId(disk.into()),
        Err(_) => close_lost_request::Lost::ReplicaNodeId(v.parse("part")?),
    };
    let request = CloseLostRequest { lost: Some(lost), reason: v.text("reason"), ..Default::default() };
    Signing::new(title, back(v)).submit(v, request).await
}

async fn certificate(v: &PageRequest) -> Answer {
    let file = v.client.disposal_certificate(v.get("id")).await?;
    Ok(Reply::download(&format!("{}.certificate", v.get("id")), "application/octet-stream", file))
}

async fn listed(v: &PageRequest, shown: &ShowDisposalResponse) -> Markup {
    let (going, staying) = (going(v, shown).await, staying_by_name(v, shown.staying.as_ref()).await);
    html! { (going) (staying) }
}

async fn staying_by_name(v: &PageRequest, all: Option<&Staying>) -> Markup {
    let ids: Vec<_> = all.iter().flat_map(|all| &all.items).map(|one| one.item_id.clone()).collect();
    staying(v, all, &v.items(&ids).await)
}

/// What stays of the same recordings, activities and cases. An item that is not among `named` is shown by its id.
pub(super) fn staying(v: &PageRequest, all: Option<&Staying>, named: &[Item]) -> Markup {
    let Some((all, summary)) = all.zip(all.and_then(strongroom_i18n::staying::summary)) else { return html! {} };
    let rows = all.items.iter().map(|one| {
        let name = match named.iter().find(|item| item.item_id == one.item_id) {
            Some(item) => parts::item(v, item),
            None => parts::link(v, &parts::item_address(&one.item_id), &hex::encode(&one.item_id)),
        };
        let why = parts::with_names(v, &v.tell(&one.why, one.why_typed.as_ref()));
        cells![two_lines(name, why), v.value("shares", &one.tie)]
    });
    let table = Table::new(&[v.t("disposal-stays"), v.t("disposal-of-the-same")]).rows(rows);
    html! { (parts::note(Tone::Amber, v.render(&summary))) @if !all.items.is_empty() { (table.show("")) } }
}

/// The items of a batch with what came of each. Of one that is gone, only the id is left.
async fn going(v: &PageRequest, shown: &ShowDisposalResponse) -> Markup {
    if !shown.batches.is_empty() {
        let rows = shown.batches.iter().map(|batch| {
            let (disposed, dropped) =
                batch.execution.as_ref().map_or((0, 0), |done| (done.disposed_count, done.dropped_count));
            cells![
                named(v, "disposals", &batch.disposal_id),
                batch.item_count,
                disposed,
                dropped,
                matter::state(v, "state", batch.state_word())
            ]
        });
        return table(v, "disposal-series-heads").numbers(&[1, 2, 3]).rows(rows).show("");
    }
    let ids: Vec<_> = shown.items.iter().filter(|one| one.fate != "disposed").map(|one| one.item_id.clone()).collect();
    let items = v.items(&ids).await;
    let common = shown.disposal.as_ref().map(|batch| &batch.basis);
    let is_withdrawn = shown.disposal.as_ref().is_some_and(|batch| batch.state() == DisposalState::Withdrawn);
    let rows = shown.items.iter().map(|one| {
        let item = items.iter().find(|item| item.item_id == one.item_id && item.size_bytes > 0);
        let id = html! { span.mono { (hex::encode(&one.item_id)) } };
        // A name is erased with its item.
        let name = match (item, one.recorded_start_unix_ms) {
            (Some(item), _) => parts::item(v, item),
            (None, Some(start)) => html! { (v.device(&one.device_id)) " " (time::full(start)) " " (parts::detail(id)) },
            (None, None) => parts::item_with_id(v, &one.item_id),
        };
        let why = one
            .dropped
            .as_ref()
            .or(one.kept.as_ref())
            .map(|verdict| parts::with_names(v, &v.tell(&verdict.message, verdict.message_typed.as_ref())))
            .unwrap_or_default();
        cells![
            two_lines(
                html! { (name) @if item.is_none() { (parts::protections(v, &one.restrictions, &one.classes)) } },
                html! { (v.unit(&one.unit_id)) " " @if common != Some(&one.basis) { (one.basis) " " } (why) }
            ),
            html! { @if let Some(item) = item { span.nowrap { (time::kept_until(v, item)) } } },
            matter::state(v, "fate", if is_withdrawn { "" } else { &one.fate }),
        ]
    });
    table(v, "disposal-item-heads").rows(rows).show("")
}

/// Whether a part was closed without anybody signing that its medium was wiped or destroyed.
pub(super) fn is_unknown(state: &str, fate: &str) -> bool {
    state == "lost" && !strongroom_types::MediumFate::from_name(fate).is_some_and(|fate| fate.is_known())
}

/// A part that was closed as lost was never erased, and the supervisors have to know it.
pub(super) fn erased(v: &PageRequest, lost_count: usize) -> Markup {
    match lost_count {
        0 => html! { (v.t("disposal-every-disk-and-key")) },
        count => parts::tag(Tone::Amber, t!(v, "disposal-except-lost", count)),
    }
}

/// Disks and replicas that have not done their part.
fn pending(v: &PageRequest, all: &[DisposalPart]) -> Choices {
    let told = |part: &DisposalPart| match (hex::encode(&part.disk_id), part.node_id) {
        (disk, node) if disk.is_empty() => (node.to_string(), t!(v, "disposal-keys-on-node-n", node)),
        (disk, node) => (disk.clone(), t!(v, "disposal-disk-of-node-n", disk = format!("{disk:.8}"), node)),
    };
    all.iter().filter(|part| part.state == "pending").map(told).collect()
}

fn step(v: &PageRequest, step: Option<&Step>) -> Option<Markup> {
    step.map(|step| taken(v, &step.principal, step.at_unix_ms, step.record_seq))
}

async fn read(v: &PageRequest) -> Result<ShowDisposalResponse, Stop> {
    v.ask(ShowDisposalRequest { disposal_id: v.text("id") }).await
}

fn back(v: &PageRequest) -> String {
    address_of("disposals", v.get("id"))
}
