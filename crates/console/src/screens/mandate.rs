//! 任命与授权: who decides while a head is away.

use maud::{Html, html};
use strongroom_profile::{act::Act, acts::RequestAct};
use strongroom_proto::mandate::{
    AppointDeputyRequest, ConfirmAppointmentRequest, DelegateRightRequest, ListMandatesRequest, Mandate,
    RevokeMandateRequest, Scope,
};
use strongroom_proto::request;
use strongroom_types::states::MandateState;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, step_signer_html, table_with_translated_heads, two_line_cell_html};
use crate::parts::{self, Table, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::{pick, time, url};

routes! {
    Page "/mandates" [MandateList] list;
    Form "/mandates/delegate" [MandateDelegate] delegate;
    Form "/mandates/appoint" [MandateAppoint] appoint_deputy;
    Form "/mandates/{number}/confirm" [MandateConfirm] (with_object_param "holder", with_number_param "number") confirm_appointment;
    Form "/mandates/{number}/revoke" [MandateRevoke] (with_object_param "holder", with_number_param "number") revoke;
}

const BACK: &str = "/mandates";

async fn list(v: &PageRequest) -> Answer {
    let (mandates, next) = v.fetch_list_page(ListMandatesRequest::default()).await?;
    let rows = mandates.iter().map(|one| {
        let to = |verb: &str| url::with_query(&format!("{BACK}/{}/{verb}", one.record_seq), &[("holder", &one.holder)]);
        let has_ended = matches!(one.state(), Some(MandateState::Over | MandateState::Revoked));
        let mut row = mandate_cells(v, one);
        row.push(html! { .buttons {
            @if one.state() == Some(MandateState::Unconfirmed) {
                (parts::sign_button(v, &to("confirm"), v.translate("mandate-confirm")))
            }
            @if !has_ended { (parts::secondary_button(v, &to("revoke"), v.translate("ui-revoke"))) }
        } });
        row
    });
    Page::new(v.translate("ui-mandates"))
        .with_actions(parts::secondary_button(v, "/mandates/appoint", v.translate("mandate-enter-appointment")))
        .with_actions(parts::secondary_button(v, "/mandates/delegate", v.translate("mandate-lend-my-right-decide")))
        .into_answer(html! {
            (matter::tab_links_html(v, super::unit::TABS))
            .box { (empty_table(v).with_rows(rows).with_page_links(v, &next).into_html(v.translate("mandate-none"))) }
        })
}

async fn delegate(v: &PageRequest) -> Answer {
    let title = v.translate("mandate-lend-my-right-decide");
    let acts =
        crate::may::filter_allowed_details(v, v.code_choices("act", &RequestAct::ALL.map(RequestAct::name))).await?;
    let own: Vec<_> = Act::MandateDelegate.roles().iter().copied().filter(|role| v.me.roles.contains(role)).collect();
    mandate_terms_form(v, title)
        .await?
        .with_field(Field::dropdown(
            "role",
            v.translate("mandate-in-which-office"),
            super::people::role_choices(v, &own),
        ))
        .with_field(Field::multi_select("acts", v.translate("mandate-what-they-may-approve"), acts))
        .with_field(Field::text("document", v.translate("mandate-document-number")).optional())
        .show_until_filled(v)?;
    let AppointDeputyRequest { holder, scope, from_unix_ms, until_unix_ms, document, idempotency_key } =
        appointment_from_form(v, v.param_values("acts"))?;
    let request = DelegateRightRequest {
        role: v.param_line("role"),
        holder,
        scope,
        from_unix_ms,
        until_unix_ms,
        document,
        idempotency_key,
    };
    Signing::new(title, BACK).submit_and_redirect(v, request).await
}

async fn appoint_deputy(v: &PageRequest) -> Answer {
    let title = v.translate("mandate-enter-appointment");
    mandate_terms_form(v, title)
        .await?
        .with_introduction(v.translate("mandate-appointment-help"))
        .with_field(Field::text("document", v.translate("mandate-appointment-number")))
        .show_until_filled(v)?;
    Signing::new(title, BACK).submit_and_redirect(v, appointment_from_form(v, Vec::new())?).await
}

async fn confirm_appointment(v: &PageRequest) -> Answer {
    let about = fetch_mandate_html(v).await?;
    let request = ConfirmAppointmentRequest {
        holder: v.param_line("holder"),
        mandate_record_seq: v.parse_param("number")?,
        ..Default::default()
    };
    Signing::new(v.translate("mandate-confirm-appointment"), BACK)
        .with_context(about)
        .submit_and_redirect(v, request)
        .await
}

async fn revoke(v: &PageRequest) -> Answer {
    let about = fetch_mandate_html(v).await?;
    Form::new(v.translate("mandate-revoke-mandate"), BACK)
        .with_introduction(about)
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request = RevokeMandateRequest {
        holder: v.param_line("holder"),
        mandate_record_seq: v.parse_param("number")?,
        reason: v.param_line("reason"),
        ..Default::default()
    };
    v.call_and_redirect(request, BACK).await
}

async fn mandate_terms_form(v: &PageRequest, title: &str) -> Result<Form, Stop> {
    let people = pick::allowed_people_choices(v, Act::RequestApprove.roles(), &v.me.unit).await?;
    Ok(Form::new(title, BACK)
        .with_field(Field::dropdown("holder", v.translate("mandate-to-whom"), people))
        .with_field(pick::first_day_field(v))
        .with_field(Field::date("until", v.translate("ui-last-day")).with_hint(v.translate("mandate-year-at-most")))
        .with_field(pick::unit_field(v).optional().with_hint(v.translate("ui-none-means-whole-agency")))
        .with_button_label(v.translate("ui-go-on-to-sign")))
}

/// The terms in the form. A delegation says the same as an appointment, and names an office too.
fn appointment_from_form(v: &PageRequest, acts: Vec<String>) -> Result<AppointDeputyRequest, Stop> {
    Ok(request!(AppointDeputyRequest {
        holder: v.param_line("holder"),
        scope: Some(Scope { acts, unit_id: v.param_line("unit"), profile: String::new() }),
        from_unix_ms: pick::parse_first_day(v)?,
        until_unix_ms: v.parse_day_end("until")?,
        document: v.param_line("document")
    }))
}

/// The mandate that the address names.
async fn fetch_mandate_html(v: &PageRequest) -> Result<Html, Stop> {
    let number: u64 = v.parse_param("number")?;
    let mandates =
        v.call_cluster(ListMandatesRequest { holder: v.param_line("holder"), ..Default::default() }).await?.mandates;
    let rows = mandates.iter().filter(|one| one.record_seq == number).map(|one| mandate_cells(v, one));
    Ok(empty_table(v).with_rows(rows).into_html(v.translate("mandate-no-such-mandate")))
}

fn empty_table(v: &PageRequest) -> Table {
    table_with_translated_heads(v, "mandate-heads")
}

fn mandate_cells(v: &PageRequest, one: &Mandate) -> Vec<Html> {
    let scope = one.scope.clone().unwrap_or_default();
    let acts = v.join_words(scope.acts.iter().map(|act| v.translate_code("act", act)));
    cells![
        two_line_cell_html(&one.holder, format!("{} {}", v.translate_code("mandate.kind", &one.kind), one.document)),
        two_line_cell_html(
            v.role_display_name(&one.role),
            format!("{} {} {acts}", super::unit::unit_or_agency_name(v, &scope.unit_id), scope.profile)
        ),
        format!("{} – {}", time::format_date(one.from_unix_ms), time::format_last_day(v, Some(one.until_unix_ms))),
        step_signer_html(v, &one.given_by, 0, one.record_seq),
        two_line_cell_html(matter::state_tag(v, "state", &one.state), &one.revocation),
    ]
}
