//! 已发通报: a report as it was sealed, its corrections, and the form that issues either.

use maud::{Markup, html};
use strongroom_i18n::figures::{self, FigureChange};
use strongroom_profile::figures::Figure;
use strongroom_proto::report::{Counted, Edition, IssueReportRequest, ShowReportRequest, ShowReportResponse};
use strongroom_types::Reason;

use super::columns::{Column, Tally, Whose};
use super::tables::{self, Compared};
use super::{Month, conditions, page};
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::sheet::Sheet;
use crate::parts::{self, Tone, cells, matter};
use crate::reply::{Answer, Reply, Stop};
use crate::time;
use crate::words::t;

pub(super) async fn read(v: &PageRequest, month: &Month, record_seq: Option<u64>) -> Result<ShowReportResponse, Stop> {
    match v.ask(ShowReportRequest { month: month.name.clone(), unit_id: v.text("unit"), record_seq }).await {
        // A node of an earlier release has issued none.
        Err(Stop::Failed(error)) if error.is(Reason::NoSuchAct) => Ok(ShowReportResponse::default()),
        shown => shown,
    }
}

/// How the present figures differ from an issued report. They may also have units that were merged into the reader's.
pub(super) fn changes_since<'a>(report: &'a ShowReportResponse, present: &'a [Counted]) -> Vec<FigureChange<'a>> {
    let mut changes = figures::changes(&report.figures, present);
    changes.retain(|change| report.unit_id.is_empty() || change.unit == report.unit_id);
    changes
}

/// The way to issue the report or to correct it. A unit's part of the agency's report is corrected with the whole.
pub(super) fn button(
    v: &PageRequest,
    month: &Month,
    report: &ShowReportResponse,
    changes: &[FigureChange<'_>],
) -> Markup {
    let words = match &report.edition {
        None if report.month_over => v.t("report-issue"),
        Some(edition) if Some(edition) == newest(report, &report.unit_id) && !changes.is_empty() => {
            v.t("report-correct")
        }
        Some(_) | None => return html! {},
    };
    parts::main_button(v, &month.address(v, "/reports/issue"), words)
}

pub(super) async fn show(v: &PageRequest) -> Answer {
    // The month that runs cannot have been issued.
    let month = if v.has("month") { Month::asked(v)? } else { Month::asked(v)?.before()? };
    let report = read(v, &month, v.optional("record")?).await?;
    let conditions = conditions(v, &html! { (month.field(v)) (tables::choice_of_lines(v)) });
    let Some(edition) = &report.edition else {
        let present = parts::link(v, &month.address(v, "/reports/month"), v.t("report-see-present"));
        let body = html! { (conditions) .box { p.empty { (v.t("report-none-issued")) " " (present) } } };
        return page(v, &month.title(v, v.t("report-issued-reports"))).show(body);
    };
    let title =
        t!(v, "report-title-edition", title = month.title(v, v.t("report-monthly-report")), edition = name(v, edition));
    let (before, now) = (Tally::of(month.before()?, &report.month_before), Tally::of(month, &report.figures));
    let (month, compared) = (&now.month, Compared { now: &now, before: &before });
    if v.get("format") == "tsv" && !report.sealed_text.is_empty() {
        let kind = "text/tab-separated-values; charset=utf-8";
        return Ok(Reply::download(&format!("{title}.tsv"), kind, report.sealed_text));
    } else if v.has("format") {
        return compared.sheet(v, &title).download(v);
    }
    let later = newest(&report, &edition.unit_id).filter(|newest| *newest != edition);
    let present = month.count(v, &report.unit_id).await?;
    let since = changes_since(&report, &present);
    page(v, &title).action(Sheet::buttons(v)).action(button(v, month, &report, &since)).show(html! {
        (conditions)
        @if let Some(later) = later {
            (parts::note(Tone::Amber, html! { (t!(v, "report-superseded", date = time::date(later.at_unix_ms))) " " (link(v, later)) }))
        }
        (seal(v, &report, edition))
        @if edition.corrects_record_seq.is_some() { section.box {
            h2 { (v.t("report-what-was-corrected")) }
            p { (parts::typed(&t!(v, "report-corrected-because", reason = edition.reason))) }
            (changed(v, month, &figures::changes(&report.corrected, &report.figures)))
        } }
        @if later.is_none() && !since.is_empty() { section.box.no-print {
            h2.late { (v.t("report-changed-since")) small { (v.t("report-lists-are-present")) } }
            (changed(v, month, &since))
        } }
        (compared.show(v))
    })
}

pub(super) async fn issue(v: &PageRequest) -> Answer {
    let month = Month::asked(v)?;
    let report = read(v, &month, None).await?;
    let (title, back) = (month.title(v, v.t("report-monthly-report")), month.address(v, "/reports/month"));
    // A form that is sent twice is still the one that was filled, although its report is issued by then.
    let corrects =
        if v.is_sent() { v.optional("corrects")? } else { newest(&report, &report.unit_id).map(|it| it.record_seq) };
    let form = match corrects {
        None => Form::new(v.t("report-issue"), back).about(html! { h2 { (title) } p { (v.t("report-issue-help")) } }),
        Some(seq) => {
            let (report, present) = (read(v, &month, corrects).await?, month.count(v, &report.unit_id).await?);
            Form::new(v.t("report-correct"), back)
                .about(html! { h2 { (title) } p { (v.t("report-correct-help")) } })
                .about(changed(v, &month, &changes_since(&report, &present)))
                .field(Field::hidden("corrects", seq.to_string()))
                .field(Field::text("reason", v.t("report-reason-of-correction")))
        }
    };
    form.filled(v)?;
    let request = IssueReportRequest {
        month: month.name.clone(),
        unit_id: report.unit_id,
        corrects_record_seq: corrects,
        reason: v.text("reason"),
        ..Default::default()
    };
    v.submit(request, &month.address(v, "/reports/issued")).await
}

fn newest<'a>(report: &'a ShowReportResponse, unit: &str) -> Option<&'a Edition> {
    report.editions.iter().rfind(|edition| edition.unit_id == unit)
}

fn name(v: &PageRequest, edition: &Edition) -> String {
    match edition.number {
        0 | 1 => v.t("report-first-edition").to_owned(),
        number => t!(v, "report-correction-number", number = number - 1),
    }
}

fn link(v: &PageRequest, edition: &Edition) -> Markup {
    let words = format!("{} {}", name(v, edition), time::date(edition.at_unix_ms));
    parts::link(v, &v.here_with("record", &edition.record_seq.to_string()), &words)
}

/// Who issued it and when. The digest is always printed, because it is what ties the paper to the ledger.
fn seal(v: &PageRequest, report: &ShowReportResponse, edition: &Edition) -> Markup {
    let proof = t!(v, "report-sealed-as", record = edition.record_seq, digest = hex::encode(&edition.sha256));
    parts::note(
        Tone::Green,
        html! {
            (parts::typed(&t!(v, "report-issued-by", person = edition.by, time = time::full(edition.at_unix_ms))))
            @if report.sealed_text.is_empty() { " " (v.t("report-part-of-agency")) }
            @if report.editions.len() > 1 { span.editions.no-print {
                " " (v.t("report-other-editions"))
                @for other in report.editions.iter().filter(|other| *other != edition) { (link(v, other)) }
            } }
            span.printed.proof { (proof) }
            span.no-print { (parts::detail(html! { br; span.proof { (proof) " " }
                @if !report.sealed_text.is_empty() { a href=(v.here_with("format", "tsv")) { (v.t("report-download-sealed")) } }
            })) }
        },
    )
}

fn changed(v: &PageRequest, month: &Month, changes: &[FigureChange<'_>]) -> Markup {
    let row = |change: &FigureChange<'_>| {
        let unit = Whose::of_unit(change.unit);
        let whose = Whose { person: Some(change.person.to_owned()), ..unit.clone() };
        let head = Figure::from_name(change.figure).map_or(change.figure, |figure| Column::Count(figure).head(v));
        let figure = parts::link(v, &whose.list(v, month, change.figure), head);
        cells![unit.name(v), parts::typed(&whose.name(v)), figure, change.before, change.after]
    };
    matter::table(v, "report-change-heads")
        .numbers(&[3, 4])
        .rows(changes.iter().map(row))
        .show(v.t("report-no-changes"))
}
