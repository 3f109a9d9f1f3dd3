//! 单位: the parts of the agency, who keeps their devices, and what becomes of them.

use maud::{Html, html};
use strongroom_profile::act::Act;
use strongroom_proto::admin::{AddUnitRequest, ListProfilesRequest, ListUnitsRequest, ShowUnitRequest, Unit};
use strongroom_proto::device::{ListKeepersRequest, NameKeeperRequest};
use strongroom_proto::organisation::{
    Abolish, ApproveUnitChangeRequest, ListUnitChangesRequest, Merge, PlanUnitChangeRequest, ProposeUnitChangeRequest,
    Rename, UnitChange, WaitingUnitChange, WithdrawUnitChangeRequest, moved::What, unit_change,
};
use strongroom_proto::request;
use strongroom_types::Role;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{
    self, address_by_kind_and_id, step_signer_html, table_with_translated_heads, two_line_cell_html,
};
use crate::parts::{self, Facts, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::words::t;
use crate::{pick, time, url};

routes! {
    Page "/units" [UnitList] list;
    Form "/units/new" [UnitAdd] add;
    Form "/units/{number}/approve" [UnitApprove] (with_number_param "number") approve_change;
    Form "/units/{number}/withdraw" [UnitWithdraw] (with_number_param "number") withdraw_change;
    Page "/unit/{id}" [UnitList] show;
    Form "/unit/{id}/keeper" [KeeperName] (with_object_param "id") appoint_custodian;
    Form "/unit/{id}/rename" [UnitPropose] (with_object_param "id") propose_rename;
    Form "/unit/{id}/end" [UnitPropose] (with_object_param "id", with_fixed_detail "end") propose_merge_or_abolition;
}

pub(super) const TABS: &[(&str, &str)] =
    &[("/units", "ui-units"), ("/people", "ui-people"), ("/mandates", "ui-mandates"), ("/profiles", "ui-rules")];

async fn list(v: &PageRequest) -> Answer {
    let units = v.call_cluster(ListUnitsRequest {}).await?.units;
    let changes = v.call_cluster(ListUnitChangesRequest {}).await?.changes;
    let waiting = changes.iter().map(|one| {
        let to = |verb: &str| format!("/units/{}/{verb}", one.record_seq);
        let state = match one.effective_at_unix_ms {
            Some(at) => parts::tag_html(Tone::Blue, t!(v, "unit-in-effect-on-date", date = time::format_date(at))),
            None => parts::tag_html(
                Tone::Amber,
                t!(v, "unit-waits-for-or", legal = v.role_display_name("legal"), head = v.role_display_name("head")),
            ),
        };
        let buttons = html! { .buttons {
            @if one.effective_at_unix_ms.is_none() { (parts::sign_button(v, &to("approve"), v.translate("ui-approve"))) }
            (parts::secondary_button(v, &to("withdraw"), v.translate("ui-withdraw")))
        } };
        cells![
            two_line_cell_html(describe_change(v, one.change.as_ref()), &one.basis),
            step_signer_html(v, &one.proposed_by, one.proposed_at_unix_ms, one.record_seq),
            state,
            buttons
        ]
    });
    let waiting = table_with_translated_heads(v, "unit-change-heads").with_rows(waiting);
    let rows = units.iter().map(|one| {
        cells![
            parts::link_if_allowed(v, &address_by_kind_and_id("unit", &one.unit_id), &one.full_name),
            one.unit_id,
            parts::link_if_allowed(v, &address_by_kind_and_id("profile", &one.profile), &one.agency),
            ended_tag(v, one)
        ]
    });
    Page::new(v.translate("ui-units")).with_actions(parts::main_button(v, "/units/new", v.translate("unit-register-unit"))).into_answer(
        html! {
            (matter::tab_links_html(v, TABS))
            @if !changes.is_empty() { (parts::section_html(v.translate("unit-changes-that-wait"), waiting.into_html(""))) }
            .box { (table_with_translated_heads(v, "unit-heads").with_rows(rows).into_html(v.translate("unit-no-unit-yet"))) }
        },
    )
}

async fn show(v: &PageRequest) -> Answer {
    let shown = v.call_cluster(ShowUnitRequest { unit_id: v.param_line("id") }).await?;
    let one = shown.unit.unwrap_or_default();
    let is_mine = v.me.unit.is_empty() || v.me.unit == one.unit_id;
    let keepers = if is_mine && v.has_role_for_act(Act::DeviceLedger) {
        custodians_section(v).await?
    } else {
        html! {}
    };
    let button =
        |verb: &str, id| parts::secondary_button(v, &format!("{}/{verb}", unit_page_address(v)), v.translate(id));
    let facts = Facts::new()
        .with_fact(v.translate("unit-short-name"), &one.unit_id)
        .with_fact(v.translate("unit-rules"), parts::link_if_allowed(v, &address_by_kind_and_id("profile", &one.profile), &one.agency))
        .with_fact(v.translate("unit-former-names"), html! { @for name in &shown.former_names { div { (name.full_name) " " (parts::ledger_record_link(v, name.record_seq)) } } })
        .with_fact(v.translate("unit-successor-of"), unit_names(v, &shown.former_unit_ids));
    Page::new(&one.full_name)
        .with_breadcrumb("/units", v.translate("ui-units"))
        .with_html_beside_title(ended_tag(v, &one))
        .with_actions(html! { @if is_mine || one.successor_ids.contains(&v.me.unit) { (super::forms::forms_button(v, "units", &one.unit_id)) } })
        .with_actions(parts::secondary_button(v, &url::with_query("/people", &[("unit", &one.unit_id)]), v.translate("unit-its-people")))
        .with_actions(html! { @if is_mine && one.ended_unix_ms.is_none() {
            (button("keeper", "unit-name-custodian")) (button("rename", "unit-rename")) (button("end", "unit-merge-or-abolish"))
        } })
        .into_answer(html! { .box { (facts) } (keepers) })
}

async fn custodians_section(v: &PageRequest) -> Result<Html, Stop> {
    let terms = v.call_cluster(ListKeepersRequest { unit_id: v.param_line("id") }).await?.terms;
    let rows = terms.iter().map(|term| {
        let office = html! { (v.role_display_name(if term.deputy { "deputy" } else { "custodian" })) " " @if term.current { (parts::tag_html(Tone::Green, v.translate("unit-now"))) } };
        cells![term.principal_id, office, time::format_date(term.from_unix_ms), time::format_last_day(v, term.until_unix_ms), parts::ledger_record_link(v, term.record_seq)]
    });
    let table = table_with_translated_heads(v, "unit-keeper-heads").with_rows(rows);
    Ok(parts::section_html(v.translate("unit-who-keeps-its-devices"), table.into_html(v.translate("unit-no-keeper"))))
}

async fn add(v: &PageRequest) -> Answer {
    let profiles = v.call_cluster(ListProfilesRequest {}).await?.profiles;
    let profiles = profiles.into_iter().map(|one| (one.name, format!("{} {}", one.agency, one.regulation))).collect();
    Form::new(v.translate("unit-register-unit"), "/units")
        .with_field(Field::text("name", v.translate("unit-full-name")))
        .with_field(
            Field::text("unit", v.translate("unit-short-name")).with_hint(v.translate("ui-cannot-changed-later")),
        )
        .with_field(Field::dropdown("profile", v.translate("unit-rules"), profiles))
        .show_until_filled(v)?;
    let unit = Unit {
        unit_id: v.param_line("unit"),
        full_name: v.param_line("name"),
        profile: v.param_line("profile"),
        ..Default::default()
    };
    v.call_and_redirect(AddUnitRequest { unit: Some(unit), ..Default::default() }, "/units").await
}

async fn appoint_custodian(v: &PageRequest) -> Answer {
    let people = pick::allowed_people_choices(v, &[Role::Custodian], v.param("id")).await?;
    form_with_unit_name(v, v.translate("unit-name-custodian"))
        .with_field(Field::dropdown("person", v.translate("unit-who"), people))
        .with_field(pick::first_day_field(v))
        .with_field(
            Field::date("until", v.translate("unit-as-deputy-until"))
                .optional()
                .with_hint(v.translate("unit-stand-in-help")),
        )
        .show_until_filled(v)?;
    let from_unix_ms = pick::parse_first_day(v)?;
    let until_unix_ms = pick::parse_optional_day_end(v, "until")?;
    let request = request!(NameKeeperRequest {
        unit_id: v.param_line("id"),
        principal_id: v.param_line("person"),
        from_unix_ms,
        until_unix_ms
    });
    v.call_and_redirect(request, &unit_page_address(v)).await
}

async fn propose_rename(v: &PageRequest) -> Answer {
    form_with_unit_name(v, v.translate("unit-rename-unit"))
        .with_field(Field::text("name", v.translate("unit-new-full-name")))
        .with_fields(basis_and_date_fields(v))
        .show_until_filled(v)?;
    let change = unit_change::Change::Rename(Rename { unit_id: v.param_line("id"), full_name: v.param_line("name") });
    submit_change_proposal(v, UnitChange { change: Some(change) }).await
}

async fn propose_merge_or_abolition(v: &PageRequest) -> Answer {
    let title = v.translate("unit-merge-or-abolish-unit");
    let others = v.unit_choices().into_iter().filter(|(id, _)| id != v.param("id")).collect();
    form_with_unit_name(v, title)
        .with_introduction(v.translate("unit-change-help"))
        .with_field(Field::dropdown("way", v.translate("unit-how"), v.code_choices("way", &["merge", "abolish"])))
        .with_field(Field::dropdown("successor", v.translate("unit-successor"), others))
        .with_fields(basis_and_date_fields(v))
        .with_button_label(v.translate("unit-count-what-moves"))
        .show_until_filled(v)?;
    let successor_id = v.param_line("successor");
    let change = Some(match v.param("way") {
        "merge" => unit_change::Change::Merge(Merge { unit_ids: vec![v.param_line("id")], successor_id }),
        _ => unit_change::Change::Abolish(Abolish { unit_id: v.param_line("id"), successor_id }),
    });
    if !matter::is_form_confirmed(v) {
        let effects = fetch_change_effects_html(v, Some(UnitChange { change })).await?;
        return matter::confirmation_page(v, title, &unit_page_address(v), effects);
    }
    submit_change_proposal(v, UnitChange { change }).await
}

async fn submit_change_proposal(v: &PageRequest, change: UnitChange) -> Answer {
    let request = request!(ProposeUnitChangeRequest {
        change: Some(change),
        from_unix_ms: pick::parse_first_day(v)?,
        basis: v.param_line("basis")
    });
    v.call_and_redirect(request, "/units").await
}

async fn approve_change(v: &PageRequest) -> Answer {
    let one = fetch_waiting_change(v).await?;
    let facts = Facts::new()
        .with_fact(v.translate("unit-change"), describe_change(v, one.change.as_ref()))
        .with_fact(v.translate("unit-goes-elsewhere"), describe_split_moves(v, one.change.as_ref()))
        .with_fact(v.translate("ui-basis"), &one.basis)
        .with_fact(v.translate("unit-not-before"), time::format_date(one.from_unix_ms));
    let request = ApproveUnitChangeRequest { proposal_record_seq: one.record_seq, ..Default::default() };
    Signing::new(v.translate("unit-approve-change-of-units"), "/units")
        .with_context(facts)
        .submit_and_redirect(v, request)
        .await
}

async fn withdraw_change(v: &PageRequest) -> Answer {
    let one = fetch_waiting_change(v).await.unwrap_or_default();
    Form::new(v.translate("unit-withdraw-change"), "/units")
        .with_introduction(describe_change(v, one.change.as_ref()))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request = WithdrawUnitChangeRequest {
        proposal_record_seq: v.parse_param("number")?,
        reason: v.param_line("reason"),
        ..Default::default()
    };
    v.call_and_redirect(request, "/units").await
}

async fn fetch_waiting_change(v: &PageRequest) -> Result<WaitingUnitChange, Stop> {
    let number: u64 = v.parse_param("number")?;
    let found =
        v.call_cluster(ListUnitChangesRequest {}).await?.changes.into_iter().find(|one| one.record_seq == number);
    found.ok_or_else(|| v.invalid_input_error(v.translate("unit-change-gone")))
}

/// The things that a change would move. The cluster counts this only before the change is proposed.
async fn fetch_change_effects_html(v: &PageRequest, change: Option<UnitChange>) -> Result<Html, Stop> {
    let what = describe_change(v, change.as_ref());
    let shares = v.call_cluster(PlanUnitChangeRequest { change }).await?.shares;
    let rows = shares.iter().map(|one| {
        cells![v.unit_name(&one.to_unit_id), one.people_count, one.device_count, one.case_count, one.request_count]
    });
    let table = table_with_translated_heads(v, "unit-effect-heads").right_align_columns(&[1, 2, 3, 4]).with_rows(rows);
    Ok(html! { p { b { (what) } } (table.into_html(v.translate("unit-nothing-moves"))) })
}

fn describe_change(v: &PageRequest, change: Option<&UnitChange>) -> String {
    match change.and_then(|change| change.change.as_ref()) {
        Some(unit_change::Change::Rename(one)) => {
            t!(v, "unit-is-renamed", unit = v.unit_name(&one.unit_id), full_name = one.full_name)
        }
        Some(unit_change::Change::Merge(one)) => {
            t!(
                v,
                "unit-becomes-part-of",
                units = unit_names(v, &one.unit_ids),
                successor = v.unit_name(&one.successor_id)
            )
        }
        Some(unit_change::Change::Split(one)) => {
            t!(
                v,
                "unit-is-divided-among",
                unit = v.unit_name(&one.unit_id),
                successors = unit_names(v, &one.successor_ids)
            )
        }
        Some(unit_change::Change::Abolish(one)) => {
            t!(
                v,
                "unit-ends-and-succeeds-it",
                unit = v.unit_name(&one.unit_id),
                successor = v.unit_name(&one.successor_id)
            )
        }
        None => String::new(),
    }
}

/// The shares of a split that do not go to the main successor.
fn describe_split_moves(v: &PageRequest, change: Option<&UnitChange>) -> String {
    let Some(UnitChange { change: Some(unit_change::Change::Split(split)) }) = change else { return String::new() };
    v.join_words(split.moved.iter().filter_map(|one| {
        let (What::CaseId(id) | What::DeviceId(id) | What::PrincipalId(id)) = one.what.as_ref()?;
        Some(format!("{id} → {}", v.unit_name(&one.unit_id)))
    }))
}

fn ended_tag(v: &PageRequest, one: &Unit) -> Html {
    html! { @if let Some(at) = one.ended_unix_ms {
        (parts::tag_html(Tone::Plain, t!(v, "unit-ended-on-now", date = time::format_date(at), successors = unit_names(v, &one.successor_ids))))
    } }
}

/// The name of a unit; none stands for the whole agency.
pub(super) fn unit_or_agency_name(v: &PageRequest, unit: &str) -> String {
    if unit.is_empty() { v.translate("unit-whole-agency").to_owned() } else { v.unit_name(unit) }
}

fn unit_names(v: &PageRequest, ids: &[String]) -> String {
    v.join_words(ids.iter().map(|id| v.unit_name(id)))
}

fn basis_and_date_fields(v: &PageRequest) -> [Field; 2] {
    [
        Field::text("basis", v.translate("unit-decision-rests-on")),
        Field::date("from", v.translate("unit-from")).optional().with_hint(v.translate("unit-effective-help")),
    ]
}

fn form_with_unit_name(v: &PageRequest, title: &str) -> Form {
    Form::new(title, unit_page_address(v)).with_introduction(html! { b { (v.unit_name(v.param("id"))) } })
}

fn unit_page_address(v: &PageRequest) -> String {
    address_by_kind_and_id("unit", v.param("id"))
}
