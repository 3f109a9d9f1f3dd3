//! 移交涉密载体: what may be a state secret leaves for a classified carrier. Its bytes never pass a console: they are handed
//! over, and signed for, with the command line at the machine that has the carrier.

use maud::{Markup, html};
use strongroom_i18n::fields;
use strongroom_net::pki;
use strongroom_profile::act::Act;
use strongroom_proto::request;
use strongroom_proto::secret::{
    ApproveRemovalRequest, CloseRemovalRequest, DestroyCopyRequest, ExecuteRemovalRequest, ListRemovalsRequest,
    ProposeRemovalRequest, Removal, RemovalForm, RemovalStep, ShowRemovalRequest, ShowRemovalResponse, ToldCopy,
    WithdrawRemovalRequest,
};

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, Steps, address_of, named, table, taken, two_lines};
use crate::parts::{self, Actions, Facts, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::sign::Signing;
use crate::words::t;
use crate::{pick, time};

routes! {
    Page "/removals" [DisposalList] list;
    Form "/removals/new" [SecretPropose] propose;
    Page "/removals/{id}" [DisposalShow] show;
    Form "/removals/{id}/approve" [SecretApprove] approve;
    Form "/removals/{id}/withdraw" [SecretWithdraw] withdraw;
    Form "/removals/{id}/execute" [SecretExecute] execute;
    Form "/removals/{id}/copy" [SecretCopy] destroy_copy;
    Form "/removals/{id}/sign" [DisposalSign] sign;
    Page "/removals/{id}/certificate" [DisposalShow] certificate;
}

async fn list(v: &PageRequest) -> Answer {
    let (removals, next) = v.page(ListRemovalsRequest::default()).await?;
    let rows = removals.into_iter().map(|one| {
        let form = one.form.clone().unwrap_or_default();
        cells![
            named(v, "removals", &one.removal_id),
            two_lines(&form.organ, &form.carrier),
            one.item_count,
            step(v, one.proposal.as_ref()).unwrap_or_default(),
            matter::state(v, "state", &one.state),
            missing(v, &one).unwrap_or_default(),
        ]
    });
    let table = table(v, "removal-heads").numbers(&[2]).rows(rows).next(v, &next);
    Page::new(v.t("removal-removals-to-classified-carrier"))
        .action(parts::main_button(v, "/removals/new", v.t("removal-propose")))
        .show(html! {
            (matter::tabs(v, super::disposal::TABS))
            .box { (table.show(v.t("removal-none"))) }
        })
}

async fn show(v: &PageRequest) -> Answer {
    let shown = read(v).await?;
    let one = shown.removal.clone().unwrap_or_default();
    let signatures = html! { @for signed in &one.signatures { (step(v, Some(signed)).unwrap_or_default()) } };
    let steps = Steps::default()
        .step(v.t("ui-proposed"), step(v, one.proposal.as_ref()), "")
        .step(v.t("removal-secrecy-office"), step(v, one.approvals.first()), &v.role("secrecy"))
        .step(v.t("ui-head-approves"), step(v, one.approvals.get(1)), &v.role("head"))
        .step(v.t("removal-signed-for"), step(v, one.signed.as_ref()), &one.executor)
        .step(v.t("ui-executed"), step(v, one.execution.as_ref()), &one.executor)
        .step(v.t("ui-attested"), (one.state == "closed").then_some(signatures), v.t("ui-two-supervisors"))
        .withdrawn(v, &one.withdrawn_by, &one.withdrawn_reason);
    let copies = shown.copies.iter().map(|copy| {
        let state = match (step(v, copy.ticked.as_ref()), copy.copy) {
            (Some(ticked), _) => html! { (copy.note) (ticked) },
            (None, Some(number)) if one.state == "executed" => {
                parts::button(v, &format!("{}/copy?copy={number}", back(v)), v.t("removal-tick-off"))
            }
            (None, _) => html! {},
        };
        cells![v.value("copy.place", &copy.place), copy.keeper, state]
    });
    let copies = table(v, "removal-copy-heads")
        .rows(copies.chain(shown.holders.iter().map(|part| {
            let address = crate::url::address("/holders/copies", &[("holder", &part.holder_id)]);
            cells![
                parts::link(v, &address, &part.holder_id),
                v.t("removal-it-erases-by-itself"),
                matter::said(v, "holder.state", &part.state)
            ]
        })))
        .show(v.t("removal-no-copy-is-known"));
    Page::new(t!(v, "removal-removal", removal = one.removal_id))
        .crumb("/removals", v.t("ui-removals"))
        .beside(matter::state(v, "state", &one.state))
        .action(actions(v, &one))
        .show(html! {
            (steps.show(v))
            @if one.state == "approved" { (parts::note(Tone::Blue, html! {
                (v.t("removal-execute-help"))
                code { "strongroom secret hand-over " (one.removal_id) }
            })) } @else if let Some(next) = missing(v, &one) {
                (parts::note(Tone::Blue, t!(v, "removal-missing-next", next)))
            }
            .split {
                .stack { (parts::section(v.t("ui-items"), listed(v, &shown))) (parts::section(v.t("removal-copies"), copies)) }
                .box { (facts(v, &shown)) }
            }
        })
}

/// The first thing that it waits for.
fn missing(v: &PageRequest, one: &Removal) -> Option<String> {
    match (one.state.as_str(), one.copies_open, one.disks_pending + one.replicas_pending) {
        ("executed", count @ 1.., _) => Some(t!(v, "removal-copies-to-destroy-count", count)),
        ("executed", 0, 1..) => Some(v.t("removal-erasure-on-every-node").to_owned()),
        _ => v.tell_all(&one.missing, &one.missing_typed).into_iter().next(),
    }
}

fn actions(v: &PageRequest, one: &Removal) -> Markup {
    let to = |verb: &str| format!("{}/{verb}", back(v));
    let is = |states: &[&str]| states.contains(&one.state.as_str());
    let unsigned = one.supervisors.iter().filter(|name| one.signatures.iter().all(|step| step.principal != **name));
    let awaited: Vec<_> = unsigned.chain(is(&["approved", "signed"]).then_some(&one.executor)).cloned().collect();
    let actions = Actions::new(v)
        .when(is(&["proposed", "secrecy-approved"]), |it| it.sign(&to("approve"), v.t("removal-approve")))
        .when(is(&["signed"]), |it| it.sign(&to("execute"), v.t("removal-execute")))
        .when(is(&["executed"]), |it| it.sign(&to("sign"), v.t("ui-attest")))
        .when(one.execution.is_none() && !is(&["withdrawn"]), |it| it.also(&to("withdraw"), v.t("ui-withdraw")))
        // The certificate is for those who are shown the form.
        .when(is(&["closed"]) && one.form.is_some(), |it| {
            it.next(&to("certificate"), v.t("removal-download-certificate"))
        });
    super::replacement::offer(v, actions, &one.removal_id, &awaited).show()
}

async fn propose(v: &PageRequest) -> Answer {
    let title = v.t("removal-propose-title");
    let items = pick::items(v, title).await?;
    let executors = pick::people(v, Act::SecretExecute.roles(), "", &[&v.me.name]).await?;
    Form::new(title, "/removals")
        .about(parts::items(v, &items))
        .about(parts::note(Tone::Amber, v.t("removal-no-secrets")))
        .field(Field::text("organ", v.t("removal-receiving-organ")))
        .field(Field::text("receiver", v.t("removal-receiver")))
        .field(Field::area("key", v.t("removal-receiver-public-key")).hint(v.t("removal-receiver-key-help")))
        .field(Field::text("carrier", v.t("removal-number-of-carrier")))
        .field(Field::choice("executor", v.t("removal-executor"), executors))
        .field(Field::area("basis", v.t("ui-basis")))
        .field(Field::area("copies", v.t("removal-copies-outside-cluster")).optional().hint(v.t("removal-copies-help")))
        .filled(v)?;
    let key =
        pki::statement_key_of(v.get("key").as_bytes()).map_err(|_| v.mistake(v.t("removal-receiver-key-invalid")))?;
    let mut copies = Vec::new();
    for line in v.get("copies").lines().filter(|line| !line.trim().is_empty()) {
        let unnamed = || v.mistake(t!(v, "removal-copy-line-incomplete", line));
        let (place, keeper) = line.rsplit_once(['=', '＝']).ok_or_else(unnamed)?;
        copies.push(ToldCopy { place: place.trim().to_owned(), keeper: keeper.trim().to_owned() });
    }
    let form = Some(RemovalForm {
        organ: v.text("organ"),
        receiver: v.text("receiver"),
        receiver_key: key.to_vec().into(),
        carrier: v.text("carrier"),
        basis: v.text("basis"),
    });
    let request =
        request!(ProposeRemovalRequest { item_ids: v.item_ids()?, form, executor: v.text("executor"), copies });
    let removal = v.ask(request).await?.removal.unwrap_or_default();
    v.done(&address_of("removals", &removal.removal_id))
}

async fn approve(v: &PageRequest) -> Answer {
    let shown = read(v).await?;
    let about = html! { (facts(v, &shown)) (listed(v, &shown)) };
    let request = ApproveRemovalRequest { removal_id: v.text("id"), ..Default::default() };
    Signing::new(t!(v, "removal-approve-removal-id", id = v.get("id")), back(v)).about(about).submit(v, request).await
}

async fn withdraw(v: &PageRequest) -> Answer {
    Form::new(t!(v, "ui-withdraw-id", id = v.get("id")), back(v)).field(Field::reason(v)).filled(v)?;
    let request = WithdrawRemovalRequest { removal_id: v.text("id"), reason: v.text("reason"), ..Default::default() };
    v.submit(request, &back(v)).await
}

async fn execute(v: &PageRequest) -> Answer {
    let shown = read(v).await?;
    let about = html! { (facts(v, &shown)) (listed(v, &shown)) };
    let (one, title) = (shown.removal.unwrap_or_default(), t!(v, "removal-execute-removal-id", id = v.get("id")));
    let form = Form::new(&title, back(v)).about(&about);
    let supervisors = super::disposal::supervisors(v, form, &one.units).await?;
    let request = ExecuteRemovalRequest { removal_id: v.text("id"), supervisors, ..Default::default() };
    Signing::new(title, back(v)).about(about).submit(v, request).await
}

async fn destroy_copy(v: &PageRequest) -> Answer {
    let copies = read(v).await?.copies;
    let open = copies
        .iter()
        .filter(|copy| copy.ticked.is_none())
        .filter_map(|copy| Some((copy.copy?.to_string(), v.value("copy.place", &copy.place))))
        .collect();
    Form::new(v.t("removal-tick-copy-off"), back(v))
        .field(Field::choice("copy", v.t("removal-copy"), open))
        .field(pick::now(v, "at", v.t("removal-destroyed-at")))
        .field(Field::area("note", v.t("removal-how")))
        .filled(v)?;
    let (copy, destroyed_unix_ms) = (v.parse("copy")?, v.instant("at")?);
    let request = DestroyCopyRequest {
        removal_id: v.text("id"),
        copy,
        destroyed_unix_ms,
        note: v.text("note"),
        ..Default::default()
    };
    v.submit(request, &back(v)).await
}

async fn sign(v: &PageRequest) -> Answer {
    let request = CloseRemovalRequest { removal_id: v.text("id"), ..Default::default() };
    Signing::new(t!(v, "removal-attest-removal-id", id = v.get("id")), back(v)).submit(v, request).await
}

async fn certificate(v: &PageRequest) -> Answer {
    let file = v.client.removal_certificate(v.get("id")).await?;
    Ok(Reply::download(&format!("{}.certificate", v.get("id")), "application/octet-stream", file))
}

fn facts(v: &PageRequest, shown: &ShowRemovalResponse) -> Facts {
    let one = shown.removal.clone().unwrap_or_default();
    let form = one.form.unwrap_or_default();
    let is_erased = one.execution.is_some() && one.disks_pending + one.replicas_pending == 0;
    let lost = shown.parts.iter().filter(|part| super::disposal::is_unknown(&part.state, &part.fate)).count();
    let fields = fields![form;
        receiving_organ: form.organ, receiver, their_key: form.receiver_key, carrier, basis, executor: one.executor,
        supervisors: v.join(one.supervisors),
    ];
    Facts::of(v, "removal", &fields)
        .fact(v.t("ui-erased"), html! { @if is_erased { (super::disposal::erased(v, lost)) } })
}

/// Items by their ids alone: a name may be a secret too.
fn listed(v: &PageRequest, shown: &ShowRemovalResponse) -> Markup {
    let rows = shown.items.iter().map(|item| {
        let id = parts::link(v, &parts::item_address(&item.item_id), &hex::encode(&item.item_id));
        let follows = html! { @for one in &item.obligations { (two_lines(v.value("follows it", &one.by), time::until(v, one.until_unix_ms))) } };
        cells![two_lines(id, v.unit(&item.unit_id)), parts::size(item.size_bytes), follows]
    });
    let going = table(v, "removal-item-heads").rows(rows).show("");
    html! { (going) (super::disposal::staying(v, shown.staying.as_ref(), &[])) }
}

fn step(v: &PageRequest, step: Option<&RemovalStep>) -> Option<Markup> {
    step.map(|step| taken(v, &step.principal, step.at_unix_ms, step.record_seq))
}

async fn read(v: &PageRequest) -> Result<ShowRemovalResponse, Stop> {
    v.ask(ShowRemovalRequest { removal_id: v.text("id") }).await
}

fn back(v: &PageRequest) -> String {
    address_of("removals", v.get("id"))
}
