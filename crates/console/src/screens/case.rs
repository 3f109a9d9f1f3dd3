//! 案件: a case with its evidence and its list of matters 事项清单, from the opening to the archive.

mod change;
mod review;

use std::collections::BTreeSet;

use bytes::Bytes;
use maud::{Html, ToHtml as _, html};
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
use crate::parts::matter::{
    self, Steps, address_by_kind_and_id, code_in_words, link_by_id, step_signer_html, table_with_translated_heads,
    two_line_cell_html,
};
use crate::parts::{self, Actions, Facts, Table, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::words::t;
use crate::{time, url};

routes! {
    Form "/case/{id}/review" [ItemLabel] review::edit_review_labels;
    Page "/cases" [CaseList] list;
    Form "/cases/new" [CaseOpen] change::open_case;
    Form "/cases/bind" [CaseBind] (with_object_param "case") change::bind_items_to_case;
    Page "/case/{id}" [CaseShow] show;
    Form "/case/{id}/close" [CaseClose] (with_object_param "id") change::close;
    Form "/case/{id}/archive" [CaseArchive] (with_object_param "id") change::archive_case;
    Form "/case/{id}/reopen" [CaseReopen] (with_object_param "id") change::reopen;
    Form "/case/{id}/renumber" [CaseRenumber] (with_object_param "id") change::renumber_case;
    Form "/case/{id}/offer" [CaseOffer] (with_object_param "id") change::offer_transfer;
    Post "/case/{id}/take" [CaseAccept] (with_object_param "id", with_number_param "offer") change::accept_transfer;
    Form "/case/{id}/decline" [CaseAccept] (with_object_param "id", with_number_param "offer", with_fixed_detail "decline") change::decline_or_withdraw_transfer;
}

/// One search reads at most so many pages of the cluster's list, and ends earlier when it has found so many cases.
const LOOKS_MAX: usize = 50;
/// The cluster lists evidence by id, so only what is on one page can be put in the order of time.
const EVIDENCE_ROWS: u32 = 200;

async fn list(v: &PageRequest) -> Answer {
    let states = [CaseState::Open, CaseState::Closed, CaseState::Archived];
    let (cases, next) = search_cases(v, v.param("q"), v.param("state")).await?;
    let offers = v.call_cluster(ListTransfersRequest::default()).await?.transfers;
    let rows = cases.iter().map(|case| {
        let state = matter::state_tag(v, "case.state", case.state_word());
        cells![
            link_by_id(v, "case", &case.case_id),
            case.title,
            v.unit_name(&case.unit_id),
            case.items,
            state,
            retention_text(v, case)
        ]
    });
    let table = table_with_translated_heads(v, "case-heads")
        .right_align_columns(&[3])
        .with_rows(rows)
        .with_page_links(v, &next);
    let states =
        states.map(|state| (state.as_str_name().to_owned(), v.translate_code("case.state", state.word()))).into();
    let filters = vec![
        Field::text("q", v.translate("case-number-or-title")),
        Field::dropdown("state", v.translate("ui-state"), states),
    ];
    let none = v.translate(if v.has_param("q") { "case-none-found" } else { "case-none" });
    Page::new(v.translate("ui-cases"))
        .with_actions(parts::secondary_button(v, "/cases/import", v.translate("ui-import-spreadsheet")))
        .with_actions(parts::main_button(v, "/cases/new", v.translate("case-open-case")))
        .into_answer(html! {
            @if !offers.is_empty() { (parts::section_html(v.translate("case-cases-that-are-offered"), transfers_table(v, &offers))) }
            (form::filter_row(v, filters))
            .box { (table.into_html(none)) }
        })
}

async fn search_cases(v: &PageRequest, text: &str, state: &str) -> Result<(Vec<Case>, Bytes), Stop> {
    let mut found = Vec::new();
    let mut page_token = v.parse_page_token()?;
    for _ in 0..LOOKS_MAX {
        let mut page = v.call_cluster(ListCasesRequest { page_size: 0, page_token }).await?;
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
pub(super) async fn open_case_choices(v: &PageRequest) -> Result<Choices, Stop> {
    let (cases, _) = search_cases(v, "", CaseState::Open.as_str_name()).await?;
    Ok(cases.into_iter().map(|case| (case.case_id, case.title)).collect())
}

async fn show(v: &PageRequest) -> Answer {
    let case = v.call_cluster(ShowCaseRequest { case_id: v.param_line("id") }).await?.case.unwrap_or_default();
    let moves = v.call_cluster(ListTransfersRequest { case_id: v.param_line("id") }).await?.transfers;
    let asked = ListCaseItemsRequest {
        case_id: v.param_line("id"),
        page_size: EVIDENCE_ROWS,
        page_token: v.parse_page_token()?,
    };
    let listed = v.call_cluster(asked).await?;
    let bindings = &listed.bindings;
    let ids: Vec<_> = bindings.iter().filter(|one| one.gone.is_empty()).map(|one| one.item_id.clone()).collect();
    let items = v.fetch_items_best_effort(&ids).await;
    let (reports, unread) = fetch_activity_reports(v, &items).await;
    let films = bindings.iter().filter(|one| one.gone.is_empty()).zip(&items).map(|(one, item)| {
        let is_corrected = !one.correction_id.is_empty() || !one.proposed_correction_id.is_empty();
        Film::from_item(item.clone(), &reports)
            .with_extra_html(html! { @if is_corrected { (binding_correction_link(v, one)) } })
    });
    let films = films.collect();
    let films = Films::from_films(v, films).await?.with_playlist(Scope::Case(case.case_id.clone()));
    let actions = action_buttons(v, &case, &items).await?;
    Page::new(&case.case_id)
        .with_breadcrumb("/cases", v.translate("ui-cases"))
        .with_html_beside_title(matter::state_tag(v, "case.state", case.state_word()))
        .with_actions(html! { @if films.may_view_any() { (player::watch(v, &Scope::Case(case.case_id.clone()), &[], v.translate("player-watch-all"))) } })
        .with_actions(actions)
        .into_answer(html! {
            .split {
                (parts::section_html(v.translate("case-evidence"), html! {
                    @for one in bindings.iter().filter(|one| !one.gone.is_empty()) {
                        (parts::callout(Tone::Plain, v.render_wire_message(&one.gone, one.gone_typed.as_ref())))
                    }
                    @if !items.is_empty() && !films.may_view_any() { p.small.dim.no-print { (v.translate("case-none-to-watch")) } }
                    (films.grouped_html(v, if bindings.is_empty() { v.translate("case-no-item-bound-yet") } else { "" }))
                    @if !items.is_empty() { details { summary { (v.translate("case-who-bound-them")) } (bindings_table(v, bindings, &items)) } }
                    (Table::page_links(v, &listed.next_page_token))
                }))
                .stack {
                    .box { (summary_facts(v, &case)) .buttons { (super::forms::forms_button(v, "cases", &case.case_id)) (parts::print_button(v)) } }
                    (steps_html(v, &case))
                }
            }
            (parts::section_html(v.translate("case-matters-activities-items"), html! {
                (super::activity::activities_table(v, reports).into_html(v.translate("case-no-activity-list")))
                @if !unread.is_empty() { p.dim { (t!(v, "case-items-unread", unread = v.join_words(unread))) } }
            }))
            @if !moves.is_empty() { (parts::section_html(v.translate("case-transfers"), transfers_table(v, &moves))) }
        })
}

async fn action_buttons(v: &PageRequest, case: &Case, items: &[Item]) -> Result<Html, Stop> {
    let profile = v.fetch_profile_of_items(items).await?;
    let transfer = profile.act_rule(RequestAct::Transfer, None);
    let goes_to_court =
        transfer.is_ok_and(|rule| rule.recipients.is_empty() || rule.recipients.contains(&RecipientKind::Court));
    let to = |verb: &str| format!("{}/{verb}", case_page_address(v));
    let with_case = |path: &str| url::with_query(path, &[("case", &case.case_id)]);
    let whole = ("whole", case.case_id.as_str());
    let to_court = [whole, ("act", RequestAct::Transfer.name()), (RECIPIENT_KIND, RecipientKind::Court.name())];
    let is_open = case.state() == CaseState::Open;
    let waits_for_archive = case.state() == CaseState::Closed && case.outcome() != Outcome::Mistaken;
    Ok(Actions::new(v)
        .add_if(waits_for_archive, |it| it.with_signing_button(&to("archive"), v.translate("case-archive")))
        .add_if(items.is_empty(), |it| {
            it.with_primary_button(&with_case("/cases/bind"), v.translate("case-bind-items"))
        })
        .add_if(!items.is_empty(), |it| {
            it.with_secondary_button(&to("review"), v.translate("case-list-and-review"))
                .add_if(goes_to_court, |it| {
                    it.with_secondary_button(
                        &url::with_query("/requests/new", &to_court),
                        v.translate("case-transfer-to-court"),
                    )
                })
                .with_secondary_button(
                    &url::with_query("/requests/new", &[whole]),
                    v.translate("case-ask-for-whole-case"),
                )
                .with_secondary_button(&with_case("/cases/bind"), v.translate("case-bind-items"))
                .with_rarely_used_button(&with_case("/items"), v.translate("case-choose-among-its-items"))
                .with_rarely_used_button(
                    &url::with_query("/transcripts", &[whole]),
                    v.translate("ui-search-transcripts"),
                )
        })
        .add_if(is_open, |it| it.with_rarely_used_button(&to("close"), v.translate("case-close")))
        .add_if(!is_open, |it| it.with_rarely_used_button(&to("reopen"), v.translate("case-reopen")))
        .with_rarely_used_button(&with_case("/holds/new"), v.translate("ui-place-hold"))
        .with_rarely_used_button(&to("offer"), v.translate("case-offer-to-another-unit"))
        .with_rarely_used_button(&to("renumber"), v.translate("case-correct-number"))
        .into_html())
}

fn steps_html(v: &PageRequest, case: &Case) -> Html {
    let ended = (case.state() != CaseState::Open).then(|| code_in_words(v, "outcome", case.outcome_word()).to_html());
    let archived = if case.state() == CaseState::Archived { case.archives.last() } else { None };
    let either = |one: &str, other: &str| {
        t!(v, "case-first-or-second", first = v.role_display_name(one), second = v.role_display_name(other))
    };
    let steps = Steps::default()
        .add_step(v.translate("case-opened"), Some(step_signer_html(v, &case.opened_by, 0, case.record_seq)), "")
        .add_step(v.translate("case-closed"), ended, &either("unit-head", "legal"));
    if case.outcome() == Outcome::Mistaken {
        return steps.into_html(v);
    }
    let archived = archived.map(|one| step_signer_html(v, &one.by, one.entered_unix_ms, one.record_seq));
    steps.add_step(v.translate("case-step-archived"), archived, &either("legal", "archivist")).into_html(v)
}

fn summary_facts(v: &PageRequest, case: &Case) -> Facts {
    let mut facts = Facts::new()
        .with_fact(v.translate("case-about"), &case.title)
        .with_fact(v.translate("case-unit"), v.unit_name(&case.unit_id))
        .with_fact(v.translate("ui-kept-until"), retention_text(v, case));
    for one in &case.archives {
        let date = time::format_date(one.date_unix_ms);
        let correct = url::with_query(
            "/corrections/term",
            &[("case", &case.case_id), ("record", &one.record_seq.to_string()), ("date", &date)],
        );
        facts = facts.with_fact(
            v.translate("case-archived"),
            html! { (date) " · " (retention_term_text(v, one.term_months)) " " (correction_or_propose_link(v, [&one.correction_id, &one.proposed_correction_id], &correct)) },
        );
    }
    for former in &case.former_numbers {
        facts = facts.with_fact(
            v.translate("case-former-number"),
            two_line_cell_html(
                &former.case_id,
                html! { (former.reason) " " (parts::ledger_record_link(v, former.record_seq)) },
            ),
        );
    }
    facts
}

/// Who bound each item, with the way to correct that.
fn bindings_table(v: &PageRequest, bindings: &[Binding], items: &[Item]) -> Html {
    let mut bound: Vec<_> = bindings.iter().filter(|one| one.gone.is_empty()).zip(items).collect();
    bound.sort_by_key(|(_, item)| item.recorded_start_unix_ms);
    let rows = bound.into_iter().map(|(one, item)| {
        cells![
            parts::item_link(v, item),
            step_signer_html(v, &one.by, 0, one.record_seq),
            binding_correction_link(v, one)
        ]
    });
    table_with_translated_heads(v, "case-item-heads").with_rows(rows).into_html("")
}

fn binding_correction_link(v: &PageRequest, one: &Binding) -> Html {
    let propose =
        url::with_query("/corrections/binding", &[("case", v.param("id")), ("item", &hex::encode(&one.item_id))]);
    correction_or_propose_link(v, [&one.correction_id, &one.proposed_correction_id], &propose)
}

/// The correction of an entry that is in force or the one that is proposed, or else the way to propose one.
fn correction_or_propose_link(v: &PageRequest, corrections: [&str; 2], propose: &str) -> Html {
    match corrections {
        ["", ""] => {
            parts::html_if_allowed(v, propose, html! { a.no-print href=(propose) { (v.translate("ui-correct")) } })
        }
        ["", id] => parts::link_if_allowed(
            v,
            &address_by_kind_and_id("corrections", id),
            &t!(v, "case-correction-not-in-force", id),
        ),
        [id, _] => {
            parts::link_if_allowed(v, &address_by_kind_and_id("corrections", id), &t!(v, "case-see-correction-id", id))
        }
    }
}

/// The activities in which these items were recorded, the earliest first, and the numbers of those that cannot be read.
async fn fetch_activity_reports(v: &PageRequest, items: &[Item]) -> (Vec<ActivityReport>, Vec<String>) {
    let ids: BTreeSet<_> = items.iter().flat_map(|item| item.activity_ids.clone()).collect();
    let mut reports = Vec::new();
    let mut unread = Vec::new();
    for id in ids {
        match v.call_cluster(ShowActivityRequest { activity_id: id.clone() }).await {
            Ok(shown) => reports.extend(shown.report),
            Err(_) => unread.push(id),
        }
    }
    reports.sort_by_key(|report: &ActivityReport| report.activity.as_ref().map(|one| one.started_unix_ms));
    (reports, unread)
}

fn transfers_table(v: &PageRequest, transfers: &[Transfer]) -> Html {
    let rows = transfers.iter().map(|one| {
        let offered = one.offered.clone().unwrap_or_default();
        let to = |verb: &str| format!("{}/{verb}?offer={}", address_by_kind_and_id("case", &one.case_id), offered.record_seq);
        let takes = offered.by != v.me.name && v.me.unit != one.from_unit_id;
        let answer = match &one.answered {
            Some(step) => step_signer_html(v, &step.by, step.at_unix_ms, step.record_seq),
            None => html! { .buttons {
                @if takes { (parts::post_button(v, &to("take"), v.translate("case-take-it"))) }
                (parts::secondary_button(v, &to("decline"), if takes { v.translate("ui-decline") } else { v.translate("case-take-back") }))
            } },
        };
        cells![
            two_line_cell_html(&one.case_id, format!("{} {}", one.reason, one.document)),
            format!("{} → {}", v.unit_name(&one.from_unit_id), v.unit_name(&one.to_unit_id)),
            step_signer_html(v, &offered.by, offered.at_unix_ms, offered.record_seq),
            two_line_cell_html(matter::state_tag(v, "state", &one.state), &one.declined_reason),
            answer,
        ]
    });
    table_with_translated_heads(v, "case-transfer-heads").with_rows(rows).into_html("")
}

fn retention_text(v: &PageRequest, case: &Case) -> String {
    match case.state() {
        CaseState::Archived => time::format_last_day(v, case.kept_until_unix_ms),
        CaseState::Open | CaseState::Closed | CaseState::Unspecified => {
            v.translate("case-no-end-before-archived").to_owned()
        }
    }
}

fn outcome_text(v: &PageRequest, outcome: Outcome) -> String {
    code_in_words(v, "outcome", outcome.word())
}

/// The term of a file; no months stand for a permanent one.
pub(super) fn retention_term_text(v: &PageRequest, months: u32) -> String {
    match (months / 12, months % 12) {
        (0, 0) => v.translate("case-term-permanent").to_owned(),
        (years, 0) => t!(v, "case-years", years),
        _ => t!(v, "ui-months", months),
    }
}

pub(super) fn term_fields(v: &PageRequest) -> [Field; 3] {
    [
        Field::date("date", v.translate("case-date-of-archiving")).with_initial_value(time::format_date(v.now().0)),
        Field::number("years", v.translate("case-term-file-in-years"))
            .optional()
            .with_hint(v.translate("case-years-missing")),
        Field::checkbox("permanent", v.translate("case-permanent")),
    ]
}

/// The term that [`term_fields`] hold.
pub(super) fn parse_term_months(v: &PageRequest) -> Result<u32, Stop> {
    match (v.parse_optional_param::<u32>("years")?, v.has_param("permanent")) {
        (Some(years @ 1..), false) => Ok(years.saturating_mul(12)),
        (None, true) => Ok(0),
        _ => Err(v.invalid_input_error(v.translate("case-term-ambiguous"))),
    }
}

fn case_page_address(v: &PageRequest) -> String {
    address_by_kind_and_id("case", v.param("id"))
}
