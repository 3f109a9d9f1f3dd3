//! Why a recording stopped, was not made, or came late.

use bytes::Bytes;
use maud::{Markup, html};
use strongroom_profile::{parts::Person, words::Of};
use strongroom_proto::activity::{
    Activity, ActivityReport, AnswerDelayRequest, Exemption, FileStatementRequest, Interruption,
    RecordExemptionRequest, RecordInterruptionRequest, Statement,
};
use strongroom_types::{Reason, Role};

use super::{back, form_about, read, to};
use crate::form::Field;
use crate::parts::matter::{self, table, taken, two_lines};
use crate::parts::{self, Facts, cells};
use crate::reply::{Answer, Stop};
use crate::visit::Visit;
use crate::words::t;
use crate::{pick, time};

/// Interruptions and exemptions with their papers; nothing where there are none.
pub(super) fn listed(v: &Visit, report: &ActivityReport) -> Markup {
    let paper = |id: &[u8], words: &str| html! { @if !id.is_empty() { div { (parts::link(v, &parts::item_address(id), words)) } } };
    let papers = |first: &[u8], filed: &[Statement], seq: u64| {
        html! {
            (paper(first, v.t("书面说明", "statement")))
            @for one in filed { (paper(&one.item_id, v.t("补交的说明", "later statement"))) }
            (parts::button(v, &format!("{}?record={seq}", to(v, "statement")), v.t("补交说明", "File a statement")))
        }
    };
    let interruptions = report.interruptions.iter().map(|one| {
        let length = time::span(v, one.to_unix_ms.saturating_sub(one.from_unix_ms));
        let voice = paper(&one.voice_note_item_id, v.t("语音说明", "voice note"));
        cells![
            two_lines(t!(v, "中断 {length}", "interrupted for {length}"), time::at(v, one.from_unix_ms)),
            two_lines(v.word(Of::Cause, &one.cause), &one.text),
            taken(v, &one.by, one.at_unix_ms, one.record_seq),
            html! { .stack { (voice) (papers(&one.statement_item_id, &one.filed, one.record_seq)) } },
        ]
    });
    let exemptions = report.exemptions.iter().map(|one| {
        cells![
            two_lines(
                v.t("免录", "not recorded"),
                html! { @if !one.consented_by.is_empty() { (t!(v, "{} 同意", "{} agreed", one.consented_by)) } }
            ),
            two_lines(
                v.word(Of::Exemption, &one.cause),
                html! { (one.text) " " (one.legal_basis) " " (matter::findings(v, &one.findings)) }
            ),
            taken(v, &one.by, one.at_unix_ms, one.record_seq),
            html! { .stack { (papers(&one.work_record_item_id, &one.filed, one.record_seq)) } },
        ]
    });
    let table = table(v, "情形|原因|登记|材料", "What|Why|Entered|Papers").rows(interruptions).rows(exemptions);
    html! { @if report.interruptions.len() + report.exemptions.len() > 0 {
        (parts::section(v.t("中断和免录", "Interruptions and exemptions"), table.show("")))
    } }
}

pub(super) async fn interruption(v: &Visit) -> Answer {
    let (one, report) = read(v).await?;
    let stated = v.profile(&one.unit_id).await?.interruption;
    let recordings = super::recordings(v, &report).await;
    let keepers = pick::people(v, &[Role::Custodian], &one.unit_id, &[]).await?;
    let [paper, reported] = paper_fields(v, &one, stated.as_ref().and_then(|stated| stated.report_to.as_ref())).await?;
    let causes: Vec<_> = stated.iter().flat_map(|stated| stated.causes.iter().chain(&stated.gaps)).cloned().collect();
    let voice = [
        Field::choice("voice", v.t("含语音说明的录像", "Recording with the voice note"), pick::of_items(&recordings))
            .optional()
            .hint(v.t(
                "恢复记录时口头说明了原因的，选择那一段。",
                "If the cause was spoken when recording resumed, choose that recording.",
            )),
        Field::number("second", v.t("语音说明从第几秒开始", "Second at which it is spoken")).optional(),
    ];
    let takes_paper = stated.as_ref().is_some_and(|stated| !stated.voice_note && stated.gaps.is_empty());
    let takes_report = takes_paper && stated.as_ref().is_some_and(|stated| stated.report_to.is_some());
    form_about(v, &one, v.t("说明记录中断", "Explain an interruption"))
        .about(
            html! { @if let Some(stated) = &stated { (parts::law(v, &stated.source.rule, &stated.source.article)) } },
        )
        .field(Field::time("from", v.t("中断时间", "Stopped at")))
        .field(Field::time("to", v.t("恢复时间", "Resumed at")))
        .field(pick::code("cause", v.t("原因", "Cause"), &causes))
        .field(Field::area("text", v.t("具体情况", "What happened")))
        .fields(voice.into_iter().filter(|_| stated.as_ref().is_none_or(|stated| stated.voice_note)))
        .fields([
            if takes_paper { paper } else { paper.optional() },
            if takes_report { reported } else { reported.optional() },
        ])
        .fields(
            stated
                .and_then(|stated| stated.kept_by)
                .map(|_| Field::choice("keeper", v.t("书面报告留存人", "Who keeps the report"), keepers).optional()),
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
    let remedy = v.t(
        "请按条文的要求，在下表中补选说明材料和有关人员",
        "Complete the form below with the explanation and the people that the article asks for",
    );
    let request = RecordInterruptionRequest { interruption: Some(interruption), ..Default::default() };
    v.ask(request).await.map_err(|stop| matter::advised(stop, Reason::StatementMissing, remedy))?;
    v.done(&back(v))
}

pub(super) async fn exemption(v: &Visit) -> Answer {
    let (one, _) = read(v).await?;
    let stated = v.profile(&one.unit_id).await?.exemption;
    let papers = paper_fields(v, &one, stated.as_ref().and_then(|stated| stated.report_to.as_ref())).await?;
    let basis = Field::text("basis", v.t("依据", "Legal basis"));
    let takes_basis = stated.iter().flat_map(|stated| &stated.required).any(|field| field.name == "legal_basis");
    let consent = match stated.as_ref().map_or(&[][..], |stated| &stated.consent) {
        // Nobody has to agree, but the call takes an office and a time all the same.
        [] => vec![Field::hidden("office", "on_scene"), Field::hidden("at", time::full(v.now().0))],
        people => vec![
            Field::text("consented_by", v.t("同意人", "Who agreed")).hint(named_by_text(v, people)),
            Field::choice(
                "office",
                v.t("同意人身份", "In which office"),
                matter::choices(v, "office", &["on_scene", "case_unit"]),
            ),
            Field::time("at", v.t("同意时间", "Agreed at")),
        ],
    };
    form_about(v, &one, v.t("登记免录", "Record an exemption"))
        .about(
            html! { @if let Some(stated) = &stated { (parts::law(v, &stated.source.rule, &stated.source.article)) } },
        )
        .field(pick::code("cause", v.t("原因", "Cause"), stated.as_ref().map_or(&[], |stated| &stated.reasons)))
        .field(Field::area("text", v.t("具体情况", "What happened")))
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
    v.ask(RecordExemptionRequest { exemption: Some(exemption), ..Default::default() }).await?;
    v.done(&back(v))
}

pub(super) async fn statement(v: &Visit) -> Answer {
    let (one, report) = read(v).await?;
    let papers = paper_fields(v, &one, None).await?;
    form_about(v, &one, v.t("补交书面说明", "File a statement")).fields(papers).filled(v)?;
    let (number, item_id, reported_to) = (v.parse::<u64>("record")?, v.item_id("paper")?, v.text("reported_to"));
    let exemption = report.exemptions.iter().any(|one| one.record_seq == number);
    v.ask(FileStatementRequest {
        activity_id: v.text("id"),
        exemption,
        number,
        item_id,
        reported_to,
        ..Default::default()
    })
    .await?;
    v.done(&back(v))
}

pub(super) async fn delay(v: &Visit) -> Answer {
    let (one, _) = read(v).await?;
    let number: u64 = v.parse("record")?;
    let given = one.moments.iter().find(|moment| moment.record_seq == number).cloned().unwrap_or_default();
    let facts = Facts::new()
        .fact(v.t("延迟原因", "Reason given"), &given.delay_words)
        .fact(v.t("说明人", "By"), &given.by)
        .fact(v.t("返回单位", "Returned"), time::at(v, given.at_unix_ms));
    form_about(v, &one, v.t("答复延迟原因", "Answer for the delay"))
        .about(facts)
        .field(Field::choice(
            "answer",
            v.t("意见", "Answer"),
            matter::choices(v, "delay.state", &["confirmed", "refused"]),
        ))
        .field(Field::area("reason", v.t("不予确认的理由", "Why it is refused")).optional())
        .filled(v)?;
    let refuse = v.get("answer") != "confirmed";
    let reason = if refuse { v.text("reason") } else { String::new() };
    v.ask(AnswerDelayRequest { activity_id: v.text("id"), number, refuse, reason, ..Default::default() }).await?;
    v.done(&back(v))
}

/// The written statement, among the papers that the unit scanned last, and to whom it was reported.
async fn paper_fields(v: &Visit, one: &Activity, report_to: Option<&Person>) -> Result<[Field; 2], Stop> {
    let papers = pick::papers(v, &one.unit_id).await?;
    let heads = pick::people(v, &[Role::UnitHead, Role::Approver], &one.unit_id, &[]).await?;
    Ok([
        Field::choice("paper", v.t("书面说明", "Written statement"), papers).hint(v.t(
            "先在“上传”中上传扫描件，再在这里选择。",
            "Upload its scan under “Upload” first, and then choose it here.",
        )),
        Field::suggest("reported_to", v.t("已向谁报告", "Reported to"), heads)
            .hint(named_by_text(v, report_to.cloned().as_slice())),
    ])
}

fn named_by_text(v: &Visit, people: &[Person]) -> String {
    let names = v.join(people.iter().map(|person| person.words.clone()));
    if names.is_empty() { names } else { t!(v, "制度规定：{names}。", "The agency's rules name: {names}.") }
}

fn item_or_none(v: &Visit, name: &str) -> Result<Bytes, Stop> {
    if v.has(name) { v.item_id(name) } else { Ok(Bytes::new()) }
}
