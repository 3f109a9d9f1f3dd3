//! Why a recording stopped, was not made, or came late.

use bytes::Bytes;
use maud::{Markup, html};
use strongroom_profile::{parts::NamedOfficial, words::Of};
use strongroom_proto::activity::{
    Activity, ActivityReport, AnswerDelayRequest, Exemption, FileStatementRequest, Interruption,
    RecordExemptionRequest, RecordInterruptionRequest, Statement,
};
use strongroom_proto::request;
use strongroom_types::{Reason, Role};

use super::{back, form_about, read, to};
use crate::form::Field;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, table, taken, two_lines};
use crate::parts::{self, Facts, cells};
use crate::reply::{Answer, Stop};
use crate::words::t;
use crate::{pick, time};

/// Interruptions and exemptions with their papers; nothing where there are none.
pub(super) fn listed(v: &PageRequest, report: &ActivityReport) -> Markup {
    let paper = |id: &[u8], words: &str| html! { @if !id.is_empty() { div { (parts::link(v, &parts::item_address(id), words)) } } };
    let papers = |first: &[u8], filed: &[Statement], seq: u64| {
        html! {
            (paper(first, v.t("activity-statement")))
            @for one in filed { (paper(&one.item_id, v.t("activity-later-statement"))) }
            (parts::button(v, &format!("{}?record={seq}", to(v, "statement")), v.t("activity-file-statement")))
        }
    };
    let interruptions = report.interruptions.iter().map(|one| {
        let length = time::span(v, one.to_unix_ms.saturating_sub(one.from_unix_ms));
        let voice = paper(&one.voice_note_item_id, v.t("activity-voice-note"));
        cells![
            two_lines(t!(v, "activity-interrupted-for-length", length), time::at(v, one.from_unix_ms)),
            two_lines(v.word(Of::Cause, &one.cause), &one.text),
            taken(v, &one.by, one.at_unix_ms, one.record_seq),
            html! { .stack { (voice) (papers(&one.statement_item_id, &one.filed, one.record_seq)) } },
        ]
    });
    let exemptions = report.exemptions.iter().map(|one| {
        cells![
            two_lines(
                v.t("activity-not-recorded"),
                html! { @if !one.consented_by.is_empty() { (t!(v, "activity-consented-by-agreed", consented_by = one.consented_by)) } }
            ),
            two_lines(
                v.word(Of::Exemption, &one.cause),
                html! { (one.text) " " (one.legal_basis) " " (matter::findings(v, &one.findings)) }
            ),
            taken(v, &one.by, one.at_unix_ms, one.record_seq),
            html! { .stack { (papers(&one.work_record_item_id, &one.filed, one.record_seq)) } },
        ]
    });
    let table = table(v, "activity-explanation-heads").rows(interruptions).rows(exemptions);
    html! { @if report.interruptions.len() + report.exemptions.len() > 0 {
        (parts::section(v.t("activity-interruptions-and-exemptions"), table.show("")))
    } }
}

pub(super) async fn interruption(v: &PageRequest) -> Answer {
    let (one, report) = read(v).await?;
    let stated = v.profile(&one.unit_id).await?.interruption;
    let recordings = super::recordings(v, &report).await;
    let keepers = pick::people(v, &[Role::Custodian], &one.unit_id, &[]).await?;
    let [paper, reported] = paper_fields(v, &one, stated.as_ref().and_then(|stated| stated.report_to.as_ref())).await?;
    let causes: Vec<_> = stated.iter().flat_map(|stated| stated.causes.iter().chain(&stated.gaps)).cloned().collect();
    let voice = [
        Field::choice("voice", v.t("activity-recording-with-voice-note"), pick::of_items(v, &recordings))
            .optional()
            .hint(v.t("activity-voice-note-help")),
        Field::number("second", v.t("activity-second-at-which-spoken")).optional(),
    ];
    let takes_paper = stated.as_ref().is_some_and(|stated| !stated.voice_note && stated.gaps.is_empty());
    let takes_report = takes_paper && stated.as_ref().is_some_and(|stated| stated.report_to.is_some());
    form_about(v, &one, v.t("activity-explain-interruption"))
        .about(
            html! { @if let Some(stated) = &stated { (parts::law(v, &stated.source.rule, &stated.source.article)) } },
        )
        .field(Field::time("from", v.t("activity-stopped-at")))
        .field(Field::time("to", v.t("activity-resumed-at")))
        .field(pick::code("cause", v.t("ui-cause"), &causes))
        .field(Field::area("text", v.t("activity-what-happened")))
        .fields(voice.into_iter().filter(|_| stated.as_ref().is_none_or(|stated| stated.voice_note)))
        .fields([
            if takes_paper { paper } else { paper.optional() },
            if takes_report { reported } else { reported.optional() },
        ])
        .fields(
            stated
                .and_then(|stated| stated.kept_by)
                .map(|_| Field::choice("keeper", v.t("activity-who-keeps-report"), keepers).optional()),
        )
        .filled(v)?;
    let interruption = Interruption {
        activity_id: v.text("id"),
        from_unix_ms: v.instant("from")?,
        to_unix_ms: v.instant("to")?,
        cause: v.text("cause"),
        text: v.text("text"),
        voice_note_item_id: item_or_none(v, "voice")?,
        voice_note_offset_ms: v.optional::<u64>("second")?.unwrap_or(0).saturating_mul(1000),
        statement_item_id: item_or_none(v, "paper")?,
        reported_to: v.text("reported_to"),
        kept_by: v.text("keeper"),
        ..Default::default()
    };
    let remedy = v.t("activity-explanation-incomplete");
    let request = RecordInterruptionRequest { interruption: Some(interruption), ..Default::default() };
    v.ask(request).await.map_err(|stop| matter::advised(stop, Reason::StatementMissing, remedy))?;
    v.done(&back(v))
}

pub(super) async fn exemption(v: &PageRequest) -> Answer {
    let (one, _) = read(v).await?;
    let stated = v.profile(&one.unit_id).await?.exemption;
    let papers = paper_fields(v, &one, stated.as_ref().and_then(|stated| stated.report_to.as_ref())).await?;
    let basis = Field::text("basis", v.t("ui-legal-basis"));
    let takes_basis = stated.iter().flat_map(|stated| &stated.required).any(|field| field.name == "legal_basis");
    let consent = match stated.as_ref().map_or(&[][..], |stated| &stated.consent) {
        // Nobody has to agree, but the call takes an office and a time all the same.
        [] => vec![Field::hidden("office", "on_scene"), Field::hidden("at", time::full(v.now().0))],
        people => vec![
            Field::text("consented_by", v.t("activity-who-agreed")).hint(named_by_text(v, people)),
            Field::choice(
                "office",
                v.t("activity-in-which-office"),
                matter::choices(v, "office", &["on_scene", "case_unit"]),
            ),
            Field::time("at", v.t("activity-agreed-at")),
        ],
    };
    form_about(v, &one, v.t("activity-record-exemption"))
        .about(
            html! { @if let Some(stated) = &stated { (parts::law(v, &stated.source.rule, &stated.source.article)) } },
        )
        .field(pick::code("cause", v.t("ui-cause"), stated.as_ref().map_or(&[], |stated| &stated.reasons)))
        .field(Field::area("text", v.t("activity-what-happened")))
        .field(if takes_basis { basis } else { basis.optional() })
        .fields(consent)
        .fields(papers.map(Field::optional))
        .filled(v)?;
    let exemption = Exemption {
        activity_id: v.text("id"),
        cause: v.text("cause"),
        text: v.text("text"),
        legal_basis: v.text("basis"),
        consented_by: v.text("consented_by"),
        consent_office: v.text("office"),
        consented_unix_ms: v.instant("at")?,
        work_record_item_id: item_or_none(v, "paper")?,
        reported_to: v.text("reported_to"),
        ..Default::default()
    };
    v.submit(RecordExemptionRequest { exemption: Some(exemption), ..Default::default() }, &back(v)).await
}

pub(super) async fn statement(v: &PageRequest) -> Answer {
    let (one, report) = read(v).await?;
    let papers = paper_fields(v, &one, None).await?;
    form_about(v, &one, v.t("activity-file-statement-title")).fields(papers).filled(v)?;
    let (number, item_id, reported_to) = (v.parse::<u64>("record")?, v.item_id("paper")?, v.text("reported_to"));
    let exemption = report.exemptions.iter().any(|one| one.record_seq == number);
    let request = request!(FileStatementRequest { activity_id: v.text("id"), exemption, number, item_id, reported_to });
    v.submit(request, &back(v)).await
}

pub(super) async fn delay(v: &PageRequest) -> Answer {
    let (one, _) = read(v).await?;
    let number: u64 = v.parse("record")?;
    let given = one.moments.iter().find(|moment| moment.record_seq == number).cloned().unwrap_or_default();
    let facts = Facts::new()
        .fact(v.t("activity-reason-given"), &given.delay_words)
        .fact(v.t("activity-by"), &given.by)
        .fact(v.t("activity-returned"), time::at(v, given.at_unix_ms));
    form_about(v, &one, v.t("activity-answer-for-delay"))
        .about(facts)
        .field(Field::choice(
            "answer",
            v.t("activity-answer"),
            matter::choices(v, "delay.state", &["confirmed", "refused"]),
        ))
        .field(Field::area("reason", v.t("activity-why-it-is-refused")).optional())
        .filled(v)?;
    let refuse = v.get("answer") != "confirmed";
    let reason = if refuse { v.text("reason") } else { String::new() };
    let request = AnswerDelayRequest { activity_id: v.text("id"), number, refuse, reason, ..Default::default() };
    v.submit(request, &back(v)).await
}

/// The written statement, among the papers that the unit scanned last, and to whom it was reported.
async fn paper_fields(v: &PageRequest, one: &Activity, report_to: Option<&NamedOfficial>) -> Result<[Field; 2], Stop> {
    let papers = pick::papers(v, &one.unit_id).await?;
    let heads = pick::people(v, &[Role::UnitHead, Role::Approver], &one.unit_id, &[]).await?;
    Ok([
        Field::choice("paper", v.t("activity-written-statement"), papers).hint(v.t("ui-scan-help")),
        Field::suggest("reported_to", v.t("ui-reported-to"), heads)
            .hint(named_by_text(v, report_to.cloned().as_slice())),
    ])
}

fn named_by_text(v: &PageRequest, people: &[NamedOfficial]) -> String {
    let names = v.join(people.iter().map(|person| person.words.clone()));
    if names.is_empty() { names } else { t!(v, "activity-agency-rules-name", names) }
}

fn item_or_none(v: &PageRequest, name: &str) -> Result<Bytes, Stop> {
    if v.has(name) { v.item_id(name) } else { Ok(Bytes::new()) }
}
