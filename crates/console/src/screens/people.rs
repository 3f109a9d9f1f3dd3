//! 人员: who has which office, and what has to be settled when somebody leaves.

use maud::{Html, html};
use strongroom_profile::act::Act;
use strongroom_proto::admin::{ListPrincipalsRequest, Principal, RegisterPrincipalRequest, RevokePrincipalRequest};
use strongroom_proto::device::{ClearPersonRequest, ListTiesRequest};
use strongroom_proto::identity::{ListPeopleRequest, Person};
use strongroom_proto::organisation::{
    LeavePrincipalRequest, ListTasksRequest, ListTasksResponse, StayPrincipalRequest, Task,
};
use strongroom_proto::request;
use strongroom_types::{Reason, Refusal, Role, msg};

use crate::form::{self, Choices, Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{
    self, address_by_kind_and_id, code_in_words, link_by_id, step_signer_html, table_with_translated_heads,
};
use crate::parts::{self, Facts, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::words::t;
use crate::{pick, time, url};

routes! {
    Page "/people" [PrincipalList PrincipalTasks DeviceClearance] list;
    Form "/people/new" [PrincipalRegister] register;
    Page "/person/{id}" [PrincipalTasks DeviceClearance] show;
    Post "/person/{id}/clear" [DeviceClearance] (with_object_param "id") confirm_clearance;
    Form "/person/{id}/leave" [PrincipalLeave] (with_object_param "id") record_departure;
    Form "/person/{id}/stay" [PrincipalLeave] (with_object_param "id", with_fixed_detail "stay") withdraw_departure;
    Form "/person/{id}/revoke" [PrincipalRevoke] (with_object_param "id") revoke_access;
}

async fn list(v: &PageRequest) -> Answer {
    let mut people = fetch_visible_principals(v).await?;
    people.retain(|one| {
        one.principal_id.contains(v.param("q"))
            && ["", one.unit_id.as_str()].contains(&v.param("unit"))
            && (!v.has_param("role") || one.roles.contains(&v.param_line("role")))
    });
    let rows = people.iter().map(|one| {
        let is_mine = v.me.unit.is_empty() || v.me.unit == one.unit_id;
        let name =
            if is_mine { link_by_id(v, "person", &one.principal_id) } else { parts::user_text_html(&one.principal_id) };
        cells![
            name,
            describe_roles(v, one),
            super::unit::unit_or_agency_name(v, &one.unit_id),
            access_ended_tag(v, one)
        ]
    });
    let table = table_with_translated_heads(v, "people-heads").with_rows(rows);
    let filters = vec![
        Field::text("q", v.translate("people-name")),
        Field::dropdown("unit", v.translate("ui-unit"), v.unit_choices()),
        Field::dropdown("role", v.translate("people-office"), role_choices(v, &Role::ALL)),
    ];
    Page::new(v.translate("ui-people"))
        .with_actions(parts::secondary_button(v, "/people/import", v.translate("ui-import-spreadsheet")))
        .with_actions(parts::main_button(v, "/people/new", v.translate("people-register-somebody")))
        .into_answer(html! {
            (matter::tab_links_html(v, super::unit::TABS))
            (form::filter_row(v, filters))
            .box { (table.into_html(v.translate("people-nobody-fits"))) }
        })
}

async fn show(v: &PageRequest) -> Answer {
    let one = fetch_principal(v).await?;
    let mut waiting = ListTasksResponse::default();
    if v.has_role_for_act(Act::PrincipalTasks) {
        waiting = v.call_cluster(ListTasksRequest { principal_id: v.param_line("id"), ..Default::default() }).await?;
    }
    let devices = if v.has_role_for_act(Act::DeviceLedger) {
        devices_section(v).await?
    } else {
        html! {}
    };
    let button =
        |verb: &str, id| parts::secondary_button(v, &format!("{}/{verb}", person_page_address(v)), v.translate(id));
    let facts = Facts::new()
        .with_fact(v.translate("people-offices"), describe_roles(v, &one))
        .with_fact(v.translate("ui-unit"), super::unit::unit_or_agency_name(v, &one.unit_id))
        .with_fact(v.translate("people-leaves-on"), waiting.leaves_unix_ms.map(time::format_date).unwrap_or_default())
        .with_fact(v.translate("people-successor"), &waiting.successor_id);
    Page::new(&one.principal_id)
        .with_breadcrumb("/people", v.translate("ui-people"))
        .with_html_beside_title(access_ended_tag(v, &one))
        .with_actions(html! { @if !one.revoked && v.has_role_for_act(Act::PrincipalRegister) {
            (parts::secondary_button(v, &url::with_query("/keys", &[("person", &one.principal_id)]), v.translate("ui-passkeys")))
            @if waiting.leaves_unix_ms.is_some() { (button("stay", "people-stays-after-all")) } @else { (button("leave", "people-leaves")) }
            (button("revoke", "people-end-access"))
        } })
        .into_answer(html! { .split {
            .stack {
                @if v.has_role_for_act(Act::PrincipalTasks) { (parts::section_html(v.translate("people-what-waits-for-them"), tasks_section(v, &waiting.tasks))) }
                (devices)
            }
            .box { (facts) }
        } })
}

fn tasks_section(v: &PageRequest, tasks: &[Task]) -> Html {
    let rows = tasks.iter().map(|task| {
        let subject = match task.kind.as_str() {
            "device" | "device-custodian" => link_by_id(v, "device", &task.subject),
            "decide" => link_by_id(v, "requests", &task.subject),
            "supervise" => link_by_id(v, "disposals", &task.subject),
            "removal" => link_by_id(v, "removals", &task.subject),
            "custodian" | "deputy" => parts::user_text_html(&v.unit_name(&task.subject)),
            _ => parts::user_text_html(&task.subject),
        };
        let first =
            html! { @if task.settle_first { (parts::tag_html(Tone::Amber, v.translate("people-to-settle-before-leaving"))) } };
        cells![code_in_words(v, "task", &task.kind), subject, first]
    });
    table_with_translated_heads(v, "people-task-heads")
        .with_rows(rows)
        .into_html(v.translate("people-nothing-waits-for-them"))
}

async fn devices_section(v: &PageRequest) -> Result<Html, Stop> {
    let held = v.call_cluster(ListTiesRequest { principal_id: v.param_line("id") }).await?;
    let rows = held
        .ties
        .iter()
        .map(|tie| cells![link_by_id(v, "device", &tie.device_id), code_in_words(v, "state", &tie.kind)]);
    Ok(parts::section_html(
        v.translate("people-devices-and-clearance"),
        html! {
            (table_with_translated_heads(v, "people-device-heads").with_rows(rows).into_html(v.translate("people-nothing-owed")))
            @if let Some(at) = held.cleared_unix_ms { (Facts::new().with_fact(v.translate("people-cleared"), step_signer_html(v, &held.cleared_by, at, held.cleared_record_seq))) }
            .buttons { (parts::post_button(v, &format!("{}/clear", person_page_address(v)), v.translate("people-confirm-nothing-owed"))) }
        },
    ))
}

async fn register(v: &PageRequest) -> Answer {
    let title = v.translate("people-register-somebody");
    let by_certificate = [Role::Legal, Role::Head, Role::Secrecy, Role::Security, Role::Console, Role::System];
    let offered: Vec<_> = Role::ALL.into_iter().filter(|role| !by_certificate.contains(role)).collect();
    let others = v.join_words(by_certificate.map(|role| v.role_display_name(role.name())));
    Form::new(title, "/people")
        .with_field(Field::text("name", v.translate("people-name")).with_hint(v.translate("people-name-help")))
        .with_field(
            Field::multi_select("roles", v.translate("people-offices"), role_choices(v, &offered)).with_hint(t!(
                v,
                "people-only-command-line-registers",
                others
            )),
        )
        .with_field(pick::unit_field(v).optional().with_hint(v.translate("people-unit-help")))
        .with_field(
            Field::text_area("certificate", v.translate("people-their-certificate"))
                .optional()
                .with_hint(v.translate("people-public-key-help")),
        )
        .with_button_label(v.translate("ui-go-on-to-sign"))
        .show_until_filled(v)?;
    let certificate = v.param("certificate").to_owned().into();
    let request = RegisterPrincipalRequest {
        principal_id: v.param_line("name"),
        certificate,
        passkey_only: !v.has_param("certificate"),
        roles: v.param_values("roles"),
        unit_id: v.param_line("unit"),
        ..Default::default()
    };
    Signing::new(title, "/people").require_signature_and_call(v, request).await?;
    v.redirect_with_done_notice(&address_by_kind_and_id("person", &v.param_line("name")))
}

async fn confirm_clearance(v: &PageRequest) -> Answer {
    let request = ClearPersonRequest { principal_id: v.param_line("id"), ..Default::default() };
    v.call_cluster(request).await.map_err(|stop| with_return_devices_advice(v, stop))?;
    v.redirect_with_done_notice(&person_page_address(v))
}

async fn record_departure(v: &PageRequest) -> Answer {
    let one = fetch_principal(v).await?;
    let waiting = v.call_cluster(ListTasksRequest { principal_id: v.param_line("id"), ..Default::default() }).await?;
    let people = pick::allowed_people_choices(v, &Role::ALL, &one.unit_id).await?;
    Form::new(t!(v, "people-id-leaves", id = v.param("id")), person_page_address(v))
        .with_introduction(tasks_section(v, &waiting.tasks))
        .with_field(Field::date("from", v.translate("people-on")).with_hint(v.translate("people-leave-help")))
        .with_field(Field::dropdown("to", v.translate("people-successor"), people))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let on_unix_ms = pick::parse_first_day(v)?;
    let to_principal_id = v.param_line("to");
    let reason = v.param_line("reason");
    v.call_cluster(request!(LeavePrincipalRequest {
        principal_id: v.param_line("id"),
        on_unix_ms,
        to_principal_id,
        reason
    }))
    .await
    .map_err(|stop| with_return_devices_advice(v, stop))?;
    v.redirect_with_done_notice(&person_page_address(v))
}

async fn withdraw_departure(v: &PageRequest) -> Answer {
    Form::new(t!(v, "people-id-stays", id = v.param("id")), person_page_address(v))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request =
        StayPrincipalRequest { principal_id: v.param_line("id"), reason: v.param_line("reason"), ..Default::default() };
    v.call_and_redirect(request, &person_page_address(v)).await
}

async fn revoke_access(v: &PageRequest) -> Answer {
    Form::new(t!(v, "people-end-access-of", id = v.param("id")), person_page_address(v))
        .with_introduction(parts::callout(Tone::Amber, v.translate("people-revoke-help")))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    v.call_and_redirect(
        request!(RevokePrincipalRequest { principal_id: v.param_line("id"), reason: v.param_line("reason") }),
        &person_page_address(v),
    )
    .await
}

fn with_return_devices_advice(v: &PageRequest, stop: Stop) -> Stop {
    matter::with_browser_advice(stop, Reason::DevicesOutstanding, v.translate("people-return-help"))
}

/// People with access. Whoever keeps the register also sees machines, and those whose access has ended.
async fn fetch_visible_principals(v: &PageRequest) -> Result<Vec<Principal>, Stop> {
    if v.has_role_for_act(Act::PrincipalList) {
        return Ok(v.call_cluster(ListPrincipalsRequest {}).await?.principals);
    }
    let people = v.call_cluster(ListPeopleRequest {}).await?.people.into_iter();
    Ok(people
        .map(|Person { principal_id, roles, unit_id }| Principal { principal_id, roles, unit_id, ..Default::default() })
        .collect())
}

async fn fetch_principal(v: &PageRequest) -> Result<Principal, Stop> {
    let found = fetch_visible_principals(v).await?.into_iter().find(|one| one.principal_id == v.param("id"));
    found.ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = v.param("id"))).into())
}

pub(super) fn role_choices(v: &PageRequest, roles: &[Role]) -> Choices {
    roles.iter().map(|role| (role.name().to_owned(), v.role_display_name(role.name()))).collect()
}

fn describe_roles(v: &PageRequest, one: &Principal) -> String {
    v.join_words(one.roles.iter().map(|role| v.role_display_name(role)))
}

fn access_ended_tag(v: &PageRequest, one: &Principal) -> Html {
    html! { @if one.revoked { (parts::tag_html(Tone::Plain, v.translate("people-access-ended"))) } }
}

fn person_page_address(v: &PageRequest) -> String {
    address_by_kind_and_id("person", v.param("id"))
}
