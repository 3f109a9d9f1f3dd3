//! 案件: a case with its evidence and its list of matters 事项清单, from the opening to the archive.

mod change;
mod review;

use std::collections::BTreeSet;

use bytes::Bytes;
use maud::{Markup, Render as _, html};
use strongroom_proto::activity::ShowActivityRequest;
use strongroom_proto::case::{
    Binding, Case, CaseState, ListCaseItemsRequest, ListCasesRequest, ListTransfersRequest, Outcome, ShowCaseRequest,
    Transfer,
};
use strongroom_proto::catalog::Item;

use crate::form::{self, Choices, Field};
use crate::handler::routes;
use crate::parts::matter::{self, Steps, address_of, named, said, table, taken, two_lines};
use crate::parts::{self, Facts, Table, cells};
use crate::reply::{Answer, Page, Stop};
use crate::visit::Visit;
use crate::words::t;
use crate::{time, url};

routes! {
    Form "/case/{id}/review" [ItemLabel] review::rows;
    Page "/cases" [CaseList] list;
    Form "/cases/new" [CaseOpen] change::open;
    Form "/cases/bind" [CaseBind] change::bind;
    Page "/case/{id}" [CaseShow] show;
    Form "/case/{id}/close" [CaseClose] change::close;
    Form "/case/{id}/archive" [CaseArchive] change::archive;
    Form "/case/{id}/reopen" [CaseReopen] change::reopen;
    Form "/case/{id}/renumber" [CaseRenumber] change::renumber;
    Form "/case/{id}/offer" [CaseOffer] change::offer;
    Post "/case/{id}/take" [CaseAccept] change::take;
    Form "/case/{id}/decline" [CaseAccept] change::decline;
}

/// One search reads at most so many pages of the cluster's list, and ends earlier when it has found so many cases.
const LOOKS_MAX: usize = 50;

async fn list(v: &Visit) -> Answer {
    let states = [CaseState::Open, CaseState::Closed, CaseState::Archived].map(|state| state.as_str_name());
    let (cases, next) = find(v, v.get("q"), v.get("state")).await?;
    let offers = v.ask(ListTransfersRequest::default()).await?.transfers;
    let rows = cases.iter().map(|case| {
        let state = matter::state(v, "case.state", case.state().as_str_name());
        cells![named(v, "case", &case.case_id), case.title, v.unit(&case.unit_id), case.items, state, kept(v, case)]
    });
    let table = table(v, "案号|案由|办案单位|资料|状态|保存至", "Number|About|Unit|Items|State|Kept until")
        .numbers(&[3])
        .rows(rows)
        .next(v, &next);
    let states = states.map(|state| (state.to_owned(), v.state("case.state", state))).into();
    let filters = vec![
        Field::text("q", v.t("案号或案由", "Number or title")),
        Field::choice("state", v.t("状态", "State"), states),
    ];
    let none = match v.has("q") {
        true => v.t(
            "没有案号或案由含这些字的案件（此处不支持拼音）。",
            "No number or title has these words. Pinyin does not count here.",
        ),
        false => v.t(
            "这里没有案件。建立案件并关联资料后，资料随案卷保存。",
            "No case here. Items that are bound to a case are kept as long as its file.",
        ),
    };
    Page::new(v.t("案件", "Cases")).action(parts::button(v, "/cases/import", v.t("从表格导入", "Import a spreadsheet"))).action(parts::main_button(v, "/cases/new", v.t("建立案件", "Open a case"))).show(html! {
        @if !offers.is_empty() { (parts::section(v.t("待接收的案件", "Cases that are offered"), transfers(v, &offers))) }
        (form::filters(v, filters))
        .box { (table.show(none)) }
    })
}

async fn find(v: &Visit, text: &str, state: &str) -> Result<(Vec<Case>, Bytes), Stop> {
    let (mut found, mut page_token) = (Vec::new(), v.page_token()?);
    for _ in 0..LOOKS_MAX {
        let mut page = v.ask(ListCasesRequest { page_size: 0, page_token }).await?;
        page.cases.retain(|case| {
            (case.case_id.contains(text) || case.title.contains(text))
                && ["", case.state().as_str_name()].contains(&state)
        });
        found.append(&mut page.cases);
        page_token = page.next_page_token;
        if page_token.is_empty() || found.len() >= LOOKS_MAX {
            break;
        }
    }
    Ok((found, page_token))
}

/// Some open cases, to suggest where a number is asked for.
pub(super) async fn choices(v: &Visit) -> Result<Choices, Stop> {
    let (cases, _) = find(v, "", CaseState::Open.as_str_name()).await?;
    Ok(cases.into_iter().map(|case| (case.case_id, case.title)).collect())
}

async fn show(v: &Visit) -> Answer {
    let case = v.ask(ShowCaseRequest { case_id: v.text("id") }).await?.case.unwrap_or_default();
    let moves = v.ask(ListTransfersRequest { case_id: v.text("id") }).await?.transfers;
    let (bindings, next) = v.page(ListCaseItemsRequest { case_id: v.text("id"), ..Default::default() }).await?;
    let ids: Vec<_> = bindings.iter().filter(|one| one.gone.is_empty()).map(|one| one.item_id.clone()).collect();
    let items = v.items(&ids).await;
    let matters = matters(v, &items).await;
    let to = |verb: &str| format!("{}/{verb}", back(v));
    let with_case = |path: &str| url::address(path, &[("case", &case.case_id)]);
    let is_open = case.state() == CaseState::Open;
    let actions = html! {
        @if !bindings.is_empty() { (parts::button(v, &url::address("/requests/new", &[("whole", &case.case_id)]), v.t("申请调取全案", "Ask for the whole case"))) }
        (parts::button(v, &with_case("/cases/bind"), v.t("关联资料", "Bind items")))
        @if is_open { (parts::main_button(v, &to("close"), v.t("结案", "Close"))) }
        @if case.state() == CaseState::Closed && case.outcome() != Outcome::Mistaken { (parts::sign_button(v, &to("archive"), v.t("案卷归档", "Archive"))) }
        (parts::print_button(v))
    };
    let evidence = evidence(v, &bindings, &items).next(v, &next).show(v.t("还没有关联资料。", "No item is bound yet."));
    Page::new(&case.case_id)
        .crumb("/cases", v.t("案件", "Cases"))
        .beside(matter::state(v, "case.state", case.state().as_str_name()))
        .action(actions)
        .action(parts::button(v, &format!("{}/review", back(v)), v.t("逐项填写与案审", "List and review")))
        .action(parts::button(
            v,
            &crate::url::address("/transcripts", &[("whole", &case.case_id)]),
            v.t("检索文字记录", "Search transcripts"),
        ))
        .action(super::forms::button(v, "cases", &case.case_id))
        .show(html! {
            (steps(v, &case))
            .split {
                (parts::section(v.t("证据资料", "Evidence"), evidence))
                .box { (facts(v, &case)) .buttons {
                    (parts::button(v, &with_case("/items"), v.t("勾选资料办理", "Choose among its items")))
                    (parts::button(v, &with_case("/holds/new"), v.t("暂缓销毁", "Place a hold")))
                    (parts::button(v, &to("offer"), v.t("移交其他单位", "Offer to another unit")))
                    (parts::button(v, &to("renumber"), v.t("更正案号", "Correct the number")))
                    @if !is_open { (parts::button(v, &to("reopen"), v.t("重新办理", "Reopen"))) }
                } }
            }
            (matters)
            @if !moves.is_empty() { (parts::section(v.t("案件移交", "Transfers"), transfers(v, &moves))) }
        })
}

fn steps(v: &Visit, case: &Case) -> Markup {
    let ended = (case.state() != CaseState::Open).then(|| outcome(v, case.outcome()).render());
    let archived = case.archives.last().filter(|_| case.state() == CaseState::Archived);
    let either = |one: &str, other: &str| t!(v, "{}或{}", "{} or {}", v.role(one), v.role(other));
    let steps = Steps::default()
        .step(v.t("建立", "Opened"), Some(taken(v, &case.opened_by, 0, case.record_seq)), "")
        .step(v.t("结案", "Closed"), ended, &either("unit-head", "legal"));
    if case.outcome() == Outcome::Mistaken {
        return steps.show(v);
    }
    let archived = archived.map(|one| taken(v, &one.by, one.entered_unix_ms, one.record_seq));
    steps.step(v.t("案卷归档", "Archived"), archived, &either("legal", "archivist")).show(v)
}

fn facts(v: &Visit, case: &Case) -> Facts {
    let mut facts = Facts::new()
        .fact(v.t("案由", "About"), &case.title)
        .fact(v.t("办案单位", "Unit"), v.unit(&case.unit_id))
        .fact(v.t("保存至", "Kept until"), kept(v, case));
    for one in &case.archives {
        let date = time::date(one.date_unix_ms);
        let correct = url::address(
            "/corrections/term",
            &[("case", &case.case_id), ("record", &one.record_seq.to_string()), ("date", &date)],
        );
        facts = facts.fact(
            v.t("归档", "Archived"),
            html! { (date) " · " (term(v, one.term_months)) " " (corrected(v, &one.correction_id, &correct)) },
        );
    }
    for former in &case.former_numbers {
        facts = facts.fact(
            v.t("原案号", "Former number"),
            two_lines(&former.case_id, html! { (former.reason) " " (parts::record(v, former.record_seq)) }),
        );
    }
    facts
}

fn evidence(v: &Visit, bindings: &[Binding], items: &[Item]) -> Table {
    let rows = bindings.iter().map(|one| {
        let (id, bound) = (hex::encode(&one.item_id), taken(v, &one.by, 0, one.record_seq));
        let Some(item) = items.iter().find(|item| item.item_id == one.item_id) else {
            return cells![two_lines(&id, v.tell(&one.gone, one.gone_typed.as_ref())), "", bound, ""];
        };
        let correct = url::address("/corrections/binding", &[("case", v.get("id")), ("item", &id)]);
        let name = two_lines(parts::item(v, item), matter::findings(v, &item.findings));
        cells![name, time::at(v, item.recorded_start_unix_ms), bound, corrected(v, &one.correction_id, &correct)]
    });
    table(v, "资料|录制时间|关联人|", "Item|Recorded|Bound by|").rows(rows)
}

/// The correction of an entry, or the way to propose one.
fn corrected(v: &Visit, correction: &str, propose: &str) -> Markup {
    match correction {
        "" => html! { @if v.may_open(propose) { a.no-print href=(propose) { (v.t("更正", "Correct")) } } },
        id => parts::link(v, &address_of("corrections", id), &t!(v, "见更正 {id}", "see correction {id}")),
    }
}

/// The activities in which these items were recorded. One that cannot be read is named all the same.
async fn matters(v: &Visit, items: &[Item]) -> Markup {
    let ids: BTreeSet<_> = items.iter().flat_map(|item| item.activity_ids.clone()).collect();
    let (mut reports, mut unread) = (Vec::new(), Vec::new());
    for id in ids {
        match v.ask(ShowActivityRequest { activity_id: id.clone() }).await {
            Ok(shown) => reports.extend(shown.report),
            Err(_) => unread.push(id),
        }
    }
    parts::section(
        v.t("事项清单：以上资料的执法活动", "Matters: the activities of these items"),
        html! {
            (super::activity::listed(v, reports).show(v.t("没有可以列出的执法活动。", "There is no activity to list.")))
            @if !unread.is_empty() { p.dim { (t!(v, "尚未登记或无法查看：{}", "Not opened, or not readable: {}", v.join(unread))) } }
        },
    )
}

fn transfers(v: &Visit, transfers: &[Transfer]) -> Markup {
    let rows = transfers.iter().map(|one| {
        let offered = one.offered.clone().unwrap_or_default();
        let to = |verb: &str| format!("{}/{verb}?offer={}", address_of("case", &one.case_id), offered.record_seq);
        let takes = offered.by != v.me.name && v.me.unit != one.from_unit_id;
        let answer = match &one.answered {
            Some(step) => taken(v, &step.by, step.at_unix_ms, step.record_seq),
            None => html! { .buttons {
                @if takes { (parts::post_button(v, &to("take"), v.t("接收", "Take it"))) }
                (parts::button(v, &to("decline"), if takes { v.t("拒收", "Decline") } else { v.t("撤回", "Take back") }))
            } },
        };
        cells![
            two_lines(&one.case_id, format!("{} {}", one.reason, one.document)),
            format!("{} → {}", v.unit(&one.from_unit_id), v.unit(&one.to_unit_id)),
            taken(v, &offered.by, offered.at_unix_ms, offered.record_seq),
            two_lines(matter::state(v, "state", &one.state), &one.declined_reason),
            answer,
        ]
    });
    table(v, "案件|单位|移交人|状态|答复", "Case|Units|Offered|State|Answer").rows(rows).show("")
}

fn kept(v: &Visit, case: &Case) -> String {
    match case.state() {
        CaseState::Archived => time::until(v, case.kept_until_unix_ms),
        CaseState::Open | CaseState::Closed | CaseState::Unspecified => {
            v.t("归档前一律保存", "no end before it is archived").to_owned()
        }
    }
}

fn outcome(v: &Visit, outcome: Outcome) -> String {
    let code = outcome.as_str_name().trim_start_matches("OUTCOME_").to_lowercase().replace('_', "-");
    if outcome == Outcome::Unspecified { String::new() } else { said(v, "outcome", &code) }
}

/// The term of a file; no months stand for a permanent one.
pub(super) fn term(v: &Visit, months: u32) -> String {
    match (months / 12, months % 12) {
        (0, 0) => v.t("永久", "permanent").to_owned(),
        (years, 0) => t!(v, "{years} 年", "{years} years"),
        _ => t!(v, "{months} 个月", "{months} months"),
    }
}

pub(super) fn term_fields(v: &Visit) -> [Field; 3] {
    [
        Field::date("date", v.t("归档日期", "Date of archiving")).preset(time::date(v.now().0)),
        Field::number("years", v.t("案卷保存期限（年）", "Term of the file, in years"))
            .optional()
            .hint(v.t("填写年数，或者勾选“永久”。", "Give the years, or tick “Permanent”.")),
        Field::check("permanent", v.t("永久", "Permanent")),
    ]
}

/// The term that [`term_fields`] hold.
pub(super) fn term_months(v: &Visit) -> Result<u32, Stop> {
    match (v.optional::<u32>("years")?, v.has("permanent")) {
        (Some(years @ 1..), false) => Ok(years.saturating_mul(12)),
        (None, true) => Ok(0),
        _ => Err(v.mistake(v.t("请填写年数或者勾选“永久”，二者选一", "Either give the years or tick “Permanent”"))),
    }
}

fn back(v: &Visit) -> String {
    address_of("case", v.get("id"))
}
