//! Why a recording stopped, was not made, or came late.

use bytes::Bytes;
use maud::{Html, html};
use strongroom_profile::{parts::NamedOfficial, words::Of};
use strongroom_proto::activity::{
    Activity, ActivityReport, AnswerDelayRequest, Exemption, FileStatementRequest, Interruption,
    RecordExemptionRequest, RecordInterruptionRequest, Statement,
};
use strongroom_proto::request;
use strongroom_types::{Reason, Role};

use super::{action_address, activity_form, activity_page_address, fetch_activity};
use crate::form::Field;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, step_signer_html, table_with_translated_heads, two_line_cell_html};
use crate::parts::{self, Facts, cells};
use crate::reply::{Answer, Stop};
use crate::words::t;
use crate::{pick, time};

/// Interruptions and exemptions with their papers; nothing where there are none.
pub(super) fn explanations_section(v: &PageRequest, report: &ActivityReport) -> Html {
    let paper = |id: &[u8], words: &str| html! { @if !id.is_empty() { div { (parts::link_if_allowed(v, &parts::item_address(id), words)) } } };
    let papers = |first: &[u8], filed: &[Statement], seq: u64| {
        html! {
            (paper(first, v.translate("activity-statement")))
            @for one in filed { (paper(&one.item_id, v.translate("activity-later-statement"))) }
            (parts::secondary_button(v, &format!("{}?record={seq}", action_address(v, "statement")), v.translate("activity-file-statement")))
        }
    };
    let interruptions = report.interruptions.iter().map(|one| {
        let length = time::format_rough_duration(v, one.to_unix_ms.saturating_sub(one.from_unix_ms));
        let voice = paper(&one.voice_note_item_id, v.translate("activity-voice-note"));
        cells![
            two_line_cell_html(
                t!(v, "activity-interrupted-for-length", length),
                time::short_time_html(v, one.from_unix_ms)
            ),
            two_line_cell_html(v.agency_word_for_code(Of::Cause, &one.cause), &one.text),
            step_signer_html(v, &one.by, one.at_unix_ms, one.record_seq),
            html! { .stack { (voice) (papers(&one.statement_item_id, &one.filed, one.record_seq)) } },
        ]
    });
    let exemptions = report.exemptions.iter().map(|one| {
        cells![
            two_line_cell_html(
                v.translate("activity-not-recorded"),
                html! { @if !one.consented_by.is_empty() { (t!(v, "activity-consented-by-agreed", consented_by = one.consented_by)) } }
            ),
            two_line_cell_html(
                v.agency_word_for_code(Of::Exemption, &one.cause),
                html! { (one.text) " " (one.legal_basis) " " (matter::finding_tags(v, &one.findings)) }
            ),
            step_signer_html(v, &one.by, one.at_unix_ms, one.record_seq),
            html! { .stack { (papers(&one.work_record_item_id, &one.filed, one.record_seq)) } },
        ]
    });
    let table =
        table_with_translated_heads(v, "activity-explanation-heads").with_rows(interruptions).with_rows(exemptions);
    html! { @if report.interruptions.len() + report.exemptions.len() > 0 {
        (parts::section_html(v.translate("activity-interruptions-and-exemptions"), table.into_html("")))
    } }
}

pub(super) async fn record_interruption(v: &PageRequest) -> Answer {
    let (one, report) = fetch_activity(v).await?;
    let stated = v.fetch_unit_profile(&one.unit_id).await?.interruption;
    let recordings = super::fetch_recordings(v, &report).await;
    let keepers = pick::people_choices(v, &[Role::Custodian], &one.unit_id, &[]).await?;
    let [paper, reported] = paper_fields(v, &one, stated.as_ref().and_then(|stated| stated.report_to.as_ref())).await?;
    let causes: Vec<_> = stated.iter().flat_map(|stated| stated.causes.iter().chain(&stated.gaps)).cloned().collect();
    let voice = [
        Field::dropdown("voice", v.translate("activity-recording-with-voice-note"), pick::item_choices(v, &recordings))
            .optional()
            .with_hint(v.translate("activity-voice-note-help")),
        Field::number("second", v.translate("activity-second-at-which-spoken")).optional(),
    ];
    let has_one_way = stated.as_ref().is_some_and(|stated| !stated.voice_note && stated.gaps.is_empty());
    let takes_voice_note = stated.as_ref().is_none_or(|stated| stated.voice_note);
    let takes_paper = has_one_way && stated.as_ref().is_some_and(|stated| stated.statement);
    let takes_report = has_one_way && stated.as_ref().is_some_and(|stated| stated.report_to.is_some());
    activity_form(v, &one, v.translate("activity-explain-interruption"))
        .with_introduction(
            html! { @if let Some(stated) = &stated { (parts::rule_quote_html(v, &stated.source.rule, &stated.source.article)) } },
        )
        .with_field(Field::date_time("from", v.translate("activity-stopped-at")))
        .with_field(Field::date_time("to", v.translate("activity-resumed-at")))
        .with_field(pick::code_field("cause", v.translate("ui-cause"), &causes))
        .with_field(Field::text_area("text", v.translate("activity-what-happened")))
        .with_fields(if takes_voice_note { Vec::from(voice) } else { Vec::new() })
        .with_fields([
            if takes_paper { paper } else { paper.optional() },
            if takes_report { reported } else { reported.optional() },
        ])
        .with_fields(
            stated
                .and_then(|stated| stated.kept_by)
                .map(|_| Field::dropdown("keeper", v.translate("activity-who-keeps-report"), keepers).optional()),
        )
        .show_until_filled(v)?;
    let interruption = Interruption {
        activity_id: v.param_line("id"),
        from_unix_ms: v.parse_instant("from")?,
        to_unix_ms: v.parse_instant("to")?,
        cause: v.param_line("cause"),
        text: v.param_line("text"),
        voice_note_item_id: parse_optional_item_id(v, "voice")?,
        voice_note_offset_ms: v.parse_optional_param::<u64>("second")?.unwrap_or(0).saturating_mul(1000),
        statement_item_id: parse_optional_item_id(v, "paper")?,
        reported_to: v.param_line("reported_to"),
        kept_by: v.param_line("keeper"),
        ..Default::default()
    };
    let remedy = v.translate("activity-explanation-incomplete");
    let request = RecordInterruptionRequest { interruption: Some(interruption), ..Default::default() };
    v.call_cluster(request)
        .await
        .map_err(|stop| matter::with_browser_advice(stop, Reason::StatementMissing, remedy))?;
    v.redirect_with_done_notice(&activity_page_address(v))
}

pub(super) async fn record_exemption(v: &PageRequest) -> Answer {
    let (one, _) = fetch_activity(v).await?;
    let stated = v.fetch_unit_profile(&one.unit_id).await?.exemption;
    let papers = paper_fields(v, &one, stated.as_ref().and_then(|stated| stated.report_to.as_ref())).await?;
    let basis = Field::text("basis", v.translate("ui-legal-basis"));
    let takes_basis = stated.iter().flat_map(|stated| &stated.required).any(|field| field.name == "legal_basis");
    let consent = match stated.as_ref().map_or(&[][..], |stated| &stated.consent) {
        // Nobody has to agree, but the call takes an office and a time all the same.
        [] => vec![Field::hidden("office", "on_scene"), Field::hidden("at", time::format_date_time(v.now().0))],
        people => vec![
            Field::text("consented_by", v.translate("activity-who-agreed")).with_hint(named_officials_hint(v, people)),
            Field::dropdown(
                "office",
                v.translate("activity-in-which-office"),
                matter::choices_from_codes(v, "office", &["on_scene", "case_unit"]),
            ),
            Field::date_time("at", v.translate("activity-agreed-at")),
        ],
    };
    activity_form(v, &one, v.translate("activity-record-exemption"))
        .with_introduction(
            html! { @if let Some(stated) = &stated { (parts::rule_quote_html(v, &stated.source.rule, &stated.source.article)) } },
        )
        .with_field(pick::code_field("cause", v.translate("ui-cause"), stated.as_ref().map_or(&[], |stated| &stated.reasons)))
        .with_field(Field::text_area("text", v.translate("activity-what-happened")))
        .with_field(if takes_basis { basis } else { basis.optional() })
        .with_fields(consent)
        .with_fields(papers.map(Field::optional))
        .show_until_filled(v)?;
    let exemption = Exemption {
        activity_id: v.param_line("id"),
        cause: v.param_line("cause"),
        text: v.param_line("text"),
        legal_basis: v.param_line("basis"),
        consented_by: v.param_line("consented_by"),
        consent_office: v.param_line("office"),
        consented_unix_ms: v.parse_instant("at")?,
        work_record_item_id: parse_optional_item_id(v, "paper")?,
        reported_to: v.param_line("reported_to"),
        ..Default::default()
    };
    v.call_and_redirect(
        RecordExemptionRequest { exemption: Some(exemption), ..Default::default() },
        &activity_page_address(v),
    )
    .await
}

pub(super) async fn file_statement(v: &PageRequest) -> Answer {
    let (one, report) = fetch_activity(v).await?;
    let papers = paper_fields(v, &one, None).await?;
    activity_form(v, &one, v.translate("activity-file-statement-title")).with_fields(papers).show_until_filled(v)?;
    let number = v.parse_param::<u64>("record")?;
    let item_id = v.parse_item_id("paper")?;
    let reported_to = v.param_line("reported_to");
    let exemption = report.exemptions.iter().any(|one| one.record_seq == number);
    let request =
        request!(FileStatementRequest { activity_id: v.param_line("id"), exemption, number, item_id, reported_to });
    v.call_and_redirect(request, &activity_page_address(v)).await
}

pub(super) async fn confirm_or_reject_delay(v: &PageRequest) -> Answer {
    let (one, _) = fetch_activity(v).await?;
    let number: u64 = v.parse_param("record")?;
    let given = one.moments.iter().find(|moment| moment.record_seq == number).cloned().unwrap_or_default();
    let facts = Facts::new()
        .with_fact(
            v.translate("activity-reason-given"),
            strongroom_i18n::chinese::reword_catch_all_cause(&given.delay_words),
        )
        .with_fact(v.translate("activity-by"), &given.by)
        .with_fact(v.translate("activity-returned"), time::short_time_html(v, given.at_unix_ms));
    activity_form(v, &one, v.translate("activity-answer-for-delay"))
        .with_introduction(facts)
        .with_field(Field::dropdown(
            "answer",
            v.translate("activity-answer"),
            matter::choices_from_codes(v, "delay.state", &["confirmed", "refused"]),
        ))
        .with_field(Field::text_area("reason", v.translate("activity-why-it-is-refused")).optional())
        .show_until_filled(v)?;
    let refuse = v.param("answer") != "confirmed";
    let reason = if refuse { v.param_line("reason") } else { String::new() };
    let request = AnswerDelayRequest { activity_id: v.param_line("id"), number, refuse, reason, ..Default::default() };
    v.call_and_redirect(request, &activity_page_address(v)).await
}

/// The written statement, among the papers that the unit scanned last, and to whom it was reported.
async fn paper_fields(v: &PageRequest, one: &Activity, report_to: Option<&NamedOfficial>) -> Result<[Field; 2], Stop> {
    let papers = pick::paper_choices(v, &one.unit_id).await?;
    let heads = pick::people_choices(v, &[Role::UnitHead, Role::Approver], &one.unit_id, &[]).await?;
    Ok([
        Field::dropdown("paper", v.translate("activity-written-statement"), papers)
            .with_hint(v.translate("ui-scan-help")),
        Field::text_with_suggestions("reported_to", v.translate("ui-reported-to"), heads)
            .with_hint(named_officials_hint(v, report_to.cloned().as_slice())),
    ])
}

fn named_officials_hint(v: &PageRequest, people: &[NamedOfficial]) -> String {
    let names = v.join_words(people.iter().map(|person| person.words.clone()));
    if names.is_empty() { names } else { t!(v, "activity-agency-rules-name", names) }
}

fn parse_optional_item_id(v: &PageRequest, name: &str) -> Result<Bytes, Stop> {
    if v.has_param(name) { v.parse_item_id(name) } else { Ok(Bytes::new()) }
}
