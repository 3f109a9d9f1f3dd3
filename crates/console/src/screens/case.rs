//! 案件: a case with its evidence and its list of matters 事项清单, from the opening to the archive.

mod change;
mod review;

use std::collections::BTreeSet;

use bytes::Bytes;
use maud::{Markup, Render as _, html};
use strongroom_profile::acts::{RecipientKind, RequestAct};
use strongroom_profile::fields::RECIPIENT_KIND;
use strongroom_proto::WireEnum as _;
use strongroom_proto::activity::{ActivityReport, ShowActivityRequest};
use strongroom_proto::case::{
    Binding, Case, CaseState, ListCaseItemsRequest, ListCasesRequest, ListTransfersRequest, Outcome, ShowCaseRequest,
    Transfer,
};
use strongroom_proto::catalog::Item;

use super::films::{Film, Films};
use super::player::{self, Scope};
use crate::form::{self, Choices, Field};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, Steps, address_of, named, said, table, taken, two_lines};
use crate::parts::{self, Actions, Facts, Table, Tone, cells};
use crate::reply::{Answer, Page, Stop};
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
/// The cluster lists evidence by id, so only what is on one page can be put in the order of time.
const EVIDENCE_ROWS: u32 = 200;

async fn list(v: &PageRequest) -> Answer {
    let states = [CaseState::Open, CaseState::Closed, CaseState::Archived];
    let (cases, next) = find(v, v.get("q"), v.get("state")).await?;
    let offers = v.ask(ListTransfersRequest::default()).await?.transfers;
    let rows = cases.iter().map(|case| {
        let state = matter::state(v, "case.state", case.state_word());
        cells![named(v, "case", &case.case_id), case.title, v.unit(&case.unit_id), case.items, state, kept(v, case)]
    });
    let table = table(v, "case-heads").numbers(&[3]).rows(rows).next(v, &next);
    let states = states.map(|state| (state.as_str_name().to_owned(), v.value("case.state", state.word()))).into();
    let filters = vec![Field::text("q", v.t("case-number-or-title")), Field::choice("state", v.t("ui-state"), states)];
    let none = v.t(if v.has("q") { "case-none-found" } else { "case-none" });
    Page::new(v.t("ui-cases"))
        .action(parts::button(v, "/cases/import", v.t("ui-import-spreadsheet")))
        .action(parts::main_button(v, "/cases/new", v.t("case-open-case")))
        .show(html! {
            @if !offers.is_empty() { (parts::section(v.t("case-cases-that-are-offered"), transfers(v, &offers))) }
            (form::filters(v, filters))
            .box { (table.show(none)) }
        })
}

async fn find(v: &PageRequest, text: &str, state: &str) -> Result<(Vec<Case>, Bytes), Stop> {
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
pub(super) async fn choices(v: &PageRequest) -> Result<Choices, Stop> {
    let (cases, _) = find(v, "", CaseState::Open.as_str_name()).await?;
    Ok(cases.into_iter().map(|case| (case.case_id, case.title)).collect())
}

async fn show(v: &PageRequest) -> Answer {
    let case = v.ask(ShowCaseRequest { case_id: v.text("id") }).await?.case.unwrap_or_default();
    let moves = v.ask(ListTransfersRequest { case_id: v.text("id") }).await?.transfers;
    let asked = ListCaseItemsRequest { case_id: v.text("id"), page_size: EVIDENCE_ROWS, page_token: v.page_token()? };
    let listed = v.ask(asked).await?;
    let bindings = &listed.bindings;
    let ids: Vec<_> = bindings.iter().filter(|one| one.gone.is_empty()).map(|one| one.item_id.clone()).collect();
    let items = v.entries_or_ids(&ids).await;
    let (reports, unread) = activities(v, &items).await;
    let films = bindings.iter().filter(|one| one.gone.is_empty()).zip(&items).map(|(one, item)| {
        let is_corrected = !one.correction_id.is_empty() || !one.proposed_correction_id.is_empty();
        Film::of(item.clone(), &reports).with(html! { @if is_corrected { (correction(v, one)) } })
    });
    let films = films.collect();
    let films = Films::of(v, films).await?.played_as(Scope::Case(case.case_id.clone()));
    let actions = actions(v, &case, &items).await?;
    Page::new(&case.case_id)
        .crumb("/cases", v.t("ui-cases"))
        .beside(matter::state(v, "case.state", case.state_word()))
        .action(html! { @if films.may_view_any() { (player::watch(v, &Scope::Case(case.case_id.clone()), &[], v.t("player-watch-all"))) } })
        .action(actions)
        .show(html! {
            .split {
                (parts::section(v.t("case-evidence"), html! {
                    @for one in bindings.iter().filter(|one| !one.gone.is_empty()) {
                        (parts::note(Tone::Plain, v.tell(&one.gone, one.gone_typed.as_ref())))
                    }
                    @if !items.is_empty() && !films.may_view_any() { p.small.dim.no-print { (v.t("case-none-to-watch")) } }
                    (films.show(v, if bindings.is_empty() { v.t("case-no-item-bound-yet") } else { "" }))
                    @if !items.is_empty() { details { summary { (v.t("case-who-bound-them")) } (bound(v, bindings, &items)) } }
                    (Table::pages(v, &listed.next_page_token))
                }))
                .stack {
                    .box { (facts(v, &case)) .buttons { (super::forms::button(v, "cases", &case.case_id)) (parts::print_button(v)) } }
                    (steps(v, &case))
                }
            }
            (parts::section(v.t("case-matters-activities-items"), html! {
                (super::activity::listed(v, reports).show(v.t("case-no-activity-list")))
                @if !unread.is_empty() { p.dim { (t!(v, "case-items-unread", unread = v.join(unread))) } }
            }))
            @if !moves.is_empty() { (parts::section(v.t("case-transfers"), transfers(v, &moves))) }
        })
}

async fn actions(v: &PageRequest, case: &Case, items: &[Item]) -> Result<Markup, Stop> {
    let profile = v.profile_of(items).await?;
    let transfer = profile.rule(RequestAct::Transfer, None);
    let goes_to_court =
        transfer.is_ok_and(|rule| rule.recipients.is_empty() || rule.recipients.contains(&RecipientKind::Court));
    let to = |verb: &str| format!("{}/{verb}", back(v));
    let with_case = |path: &str| url::address(path, &[("case", &case.case_id)]);
    let whole = ("whole", case.case_id.as_str());
    let to_court = [whole, ("act", RequestAct::Transfer.name()), (RECIPIENT_KIND, RecipientKind::Court.name())];
    let is_open = case.state() == CaseState::Open;
    let waits_for_archive = case.state() == CaseState::Closed && case.outcome() != Outcome::Mistaken;
    Ok(Actions::new(v)
        .when(waits_for_archive, |it| it.sign(&to("archive"), v.t("case-archive")))
        .when(items.is_empty(), |it| it.next(&with_case("/cases/bind"), v.t("case-bind-items")))
        .when(!items.is_empty(), |it| {
            it.also(&to("review"), v.t("case-list-and-review"))
                .when(goes_to_court, |it| {
                    it.also(&url::address("/requests/new", &to_court), v.t("case-transfer-to-court"))
                })
                .also(&url::address("/requests/new", &[whole]), v.t("case-ask-for-whole-case"))
                .also(&with_case("/cases/bind"), v.t("case-bind-items"))
                .more(&with_case("/items"), v.t("case-choose-among-its-items"))
                .more(&url::address("/transcripts", &[whole]), v.t("ui-search-transcripts"))
        })
        .when(is_open, |it| it.more(&to("close"), v.t("case-close")))
        .when(!is_open, |it| it.more(&to("reopen"), v.t("case-reopen")))
        .more(&with_case("/holds/new"), v.t("ui-place-hold"))
        .more(&to("offer"), v.t("case-offer-to-another-unit"))
        .more(&to("renumber"), v.t("case-correct-number"))
        .show())
}

fn steps(v: &PageRequest, case: &Case) -> Markup {
    let ended = (case.state() != CaseState::Open).then(|| said(v, "outcome", case.outcome_word()).render());
    let archived = case.archives.last().filter(|_| case.state() == CaseState::Archived);
    let either = |one: &str, other: &str| t!(v, "case-first-or-second", first = v.role(one), second = v.role(other));
    let steps = Steps::default()
        .step(v.t("case-opened"), Some(taken(v, &case.opened_by, 0, case.record_seq)), "")
        .step(v.t("case-closed"), ended, &either("unit-head", "legal"));
    if case.outcome() == Outcome::Mistaken {
        return steps.show(v);
    }
    let archived = archived.map(|one| taken(v, &one.by, one.entered_unix_ms, one.record_seq));
    steps.step(v.t("case-step-archived"), archived, &either("legal", "archivist")).show(v)
}

fn facts(v: &PageRequest, case: &Case) -> Facts {
    let mut facts = Facts::new()
        .fact(v.t("case-about"), &case.title)
        .fact(v.t("case-unit"), v.unit(&case.unit_id))
        .fact(v.t("ui-kept-until"), kept(v, case));
    for one in &case.archives {
        let date = time::date(one.date_unix_ms);
        let correct = url::address(
            "/corrections/term",
            &[("case", &case.case_id), ("record", &one.record_seq.to_string()), ("date", &date)],
        );
        facts = facts.fact(
            v.t("case-archived"),
            html! { (date) " · " (term(v, one.term_months)) " " (corrected(v, [&one.correction_id, &one.proposed_correction_id], &correct)) },
        );
    }
    for former in &case.former_numbers {
        facts = facts.fact(
            v.t("case-former-number"),
            two_lines(&former.case_id, html! { (former.reason) " " (parts::record(v, former.record_seq)) }),
        );
    }
    facts
}

/// Who bound each item, with the way to correct that.
fn bound(v: &PageRequest, bindings: &[Binding], items: &[Item]) -> Markup {
    let mut bound: Vec<_> = bindings.iter().filter(|one| one.gone.is_empty()).zip(items).collect();
    bound.sort_by_key(|(_, item)| item.recorded_start_unix_ms);
    let rows = bound
        .into_iter()
        .map(|(one, item)| cells![parts::item_link(v, item), taken(v, &one.by, 0, one.record_seq), correction(v, one)]);
    table(v, "case-item-heads").rows(rows).show("")
}

fn correction(v: &PageRequest, one: &Binding) -> Markup {
    let propose = url::address("/corrections/binding", &[("case", v.get("id")), ("item", &hex::encode(&one.item_id))]);
    corrected(v, [&one.correction_id, &one.proposed_correction_id], &propose)
}

/// The correction of an entry that is in force or the one that is proposed, or else the way to propose one.
fn corrected(v: &PageRequest, corrections: [&str; 2], propose: &str) -> Markup {
    match corrections {
        ["", ""] => parts::if_allowed(v, propose, html! { a.no-print href=(propose) { (v.t("ui-correct")) } }),
        ["", id] => parts::link(v, &address_of("corrections", id), &t!(v, "case-correction-not-in-force", id)),
        [id, _] => parts::link(v, &address_of("corrections", id), &t!(v, "case-see-correction-id", id)),
    }
}

/// The activities in which these items were recorded, the earliest first, and the numbers of those that cannot be read.
async fn activities(v: &PageRequest, items: &[Item]) -> (Vec<ActivityReport>, Vec<String>) {
    let ids: BTreeSet<_> = items.iter().flat_map(|item| item.activity_ids.clone()).collect();
    let (mut reports, mut unread) = (Vec::new(), Vec::new());
    for id in ids {
        match v.ask(ShowActivityRequest { activity_id: id.clone() }).await {
            Ok(shown) => reports.extend(shown.report),
            Err(_) => unread.push(id),
        }
    }
    reports.sort_by_key(|report: &ActivityReport| report.activity.as_ref().map(|one| one.started_unix_ms));
    (reports, unread)
}

fn transfers(v: &PageRequest, transfers: &[Transfer]) -> Markup {
    let rows = transfers.iter().map(|one| {
        let offered = one.offered.clone().unwrap_or_default();
        let to = |verb: &str| format!("{}/{verb}?offer={}", address_of("case", &one.case_id), offered.record_seq);
        let takes = offered.by != v.me.name && v.me.unit != one.from_unit_id;
        let answer = match &one.answered {
            Some(step) => taken(v, &step.by, step.at_unix_ms, step.record_seq),
            None => html! { .buttons {
                @if takes { (parts::post_button(v, &to("take"), v.t("case-take-it"))) }
                (parts::button(v, &to("decline"), if takes { v.t("ui-decline") } else { v.t("case-take-back") }))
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
    table(v, "case-transfer-heads").rows(rows).show("")
}

fn kept(v: &PageRequest, case: &Case) -> String {
    match case.state() {
        CaseState::Archived => time::until(v, case.kept_until_unix_ms),
        CaseState::Open | CaseState::Closed | CaseState::Unspecified => v.t("case-no-end-before-archived").to_owned(),
    }
}

fn outcome(v: &PageRequest, outcome: Outcome) -> String {
    said(v, "outcome", outcome.word())
}

/// The term of a file; no months stand for a permanent one.
pub(super) fn term(v: &PageRequest, months: u32) -> String {
    match (months / 12, months % 12) {
        (0, 0) => v.t("case-term-permanent").to_owned(),
        (years, 0) => t!(v, "case-years", years),
        _ => t!(v, "ui-months", months),
    }
}

pub(super) fn term_fields(v: &PageRequest) -> [Field; 3] {
    [
        Field::date("date", v.t("case-date-of-archiving")).preset(time::date(v.now().0)),
        Field::number("years", v.t("case-term-file-in-years")).optional().hint(v.t("case-years-missing")),
        Field::check("permanent", v.t("case-permanent")),
    ]
}

/// The term that [`term_fields`] hold.
pub(super) fn term_months(v: &PageRequest) -> Result<u32, Stop> {
    match (v.optional::<u32>("years")?, v.has("permanent")) {
        (Some(years @ 1..), false) => Ok(years.saturating_mul(12)),
        (None, true) => Ok(0),
        _ => Err(v.mistake(v.t("case-term-ambiguous"))),
    }
}

fn back(v: &PageRequest) -> String {
    address_of("case", v.get("id"))
}
