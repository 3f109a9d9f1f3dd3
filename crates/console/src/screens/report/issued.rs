//! 已发通报: a report as it was sealed, its corrections, and the form that issues either.

use maud::{Html, html};
use strongroom_i18n::figures::{self, FigureChange};
use strongroom_profile::figures::Figure;
use strongroom_proto::report::{Counted, Edition, IssueReportRequest, ShowReportRequest, ShowReportResponse};

use super::columns::{Column, Tally, Whose};
use super::tables::{self, Compared};
use super::{Month, new_report_page, tabs_and_filters_html};
use crate::form::{Field, Form};
use crate::page_request::PageRequest;
use crate::parts::sheet::Sheet;
use crate::parts::{self, Tone, cells, matter};
use crate::reply::{Answer, Reply, Stop};
use crate::time;
use crate::words::t;

pub(super) async fn fetch_report(
    v: &PageRequest,
    month: &Month,
    record_seq: Option<u64>,
) -> Result<ShowReportResponse, Stop> {
    v.call_cluster(ShowReportRequest { month: month.name.clone(), unit_id: v.param_line("unit"), record_seq }).await
}

/// How the present figures differ from an issued report. They may also have units that were merged into the reader's.
pub(super) fn figure_changes_since_issue<'a>(
    report: &'a ShowReportResponse,
    present: &'a [Counted],
) -> Vec<FigureChange<'a>> {
    let mut changes = figures::changes_between(&report.figures, present);
    changes.retain(|change| report.unit_id.is_empty() || change.unit == report.unit_id);
    changes
}

/// The way to issue the report or to correct it. A unit's part of the agency's report is corrected with the whole.
pub(super) fn issue_or_correct_button(
    v: &PageRequest,
    month: &Month,
    report: &ShowReportResponse,
    changes: &[FigureChange<'_>],
) -> Html {
    let words = match &report.edition {
        None if report.month_over => v.translate("report-issue"),
        Some(edition) if Some(edition) == newest_edition(report, &report.unit_id) && !changes.is_empty() => {
            v.translate("report-correct")
        }
        Some(_) | None => return html! {},
    };
    parts::main_button(v, &month.address(v, "/reports/issue"), words)
}

pub(super) async fn show(v: &PageRequest) -> Answer {
    // The month that runs cannot have been issued.
    let month = if v.has_param("month") { Month::from_request(v)? } else { Month::from_request(v)?.previous()? };
    let report = fetch_report(v, &month, v.parse_optional_param("record")?).await?;
    let conditions = tabs_and_filters_html(v, &html! { (month.month_input_html(v)) (tables::group_by_select_html(v)) });
    let Some(edition) = &report.edition else {
        let present = parts::link_if_allowed(v, &month.address(v, "/reports/month"), v.translate("report-see-present"));
        let body = html! { (conditions) .box { p.empty { (v.translate("report-none-issued")) " " (present) } } };
        return new_report_page(v, &month.report_title(v, v.translate("report-issued-reports"))).into_answer(body);
    };
    let title = t!(
        v,
        "report-title-edition",
        title = month.report_title(v, v.translate("report-monthly-report")),
        edition = edition_name(v, edition)
    );
    let before = Tally::for_month(month.previous()?, &report.month_before);
    let now = Tally::for_month(month, &report.figures);
    let month = &now.month;
    let compared = Compared { now: &now, before: &before };
    if v.param("format") == "tsv" && !report.sealed_text.is_empty() {
        let kind = "text/tab-separated-values; charset=utf-8";
        return Ok(Reply::download(&format!("{title}.tsv"), kind, report.sealed_text));
    } else if v.has_param("format") {
        return compared.to_sheet(v, &title).download_reply(v);
    }
    let later = newest_edition(&report, &edition.unit_id).filter(|newest| *newest != edition);
    let present = month.fetch_figures(v, &report.unit_id).await?;
    let since = figure_changes_since_issue(&report, &present);
    new_report_page(v, &title).with_actions(Sheet::download_buttons(v)).with_actions(issue_or_correct_button(v, month, &report, &since)).into_answer(html! {
        (conditions)
        @if let Some(later) = later {
            (parts::callout(Tone::Amber, html! { (t!(v, "report-superseded", date = time::format_date(later.at_unix_ms))) " " (edition_link(v, later)) }))
        }
        (issued_by_note_html(v, &report, edition))
        @if edition.corrects_record_seq.is_some() { section.box {
            h2 { (v.translate("report-what-was-corrected")) }
            p { (parts::user_text_html(&t!(v, "report-corrected-because", reason = edition.reason))) }
            (changes_section(v, month, &figures::changes_between(&report.corrected, &report.figures)))
        } }
        @if later.is_none() && !since.is_empty() { section.box.no-print {
            h2.late { (v.translate("report-changed-since")) small { (v.translate("report-lists-are-present")) } }
            (changes_section(v, month, &since))
        } }
        (compared.all_tables_html(v))
    })
}

pub(super) async fn issue_report(v: &PageRequest) -> Answer {
    let month = Month::from_request(v)?;
    let report = fetch_report(v, &month, None).await?;
    let title = month.report_title(v, v.translate("report-monthly-report"));
    let back = month.address(v, "/reports/month");
    // A form that is sent twice is still the one that was filled, although its report is issued by then.
    let corrects = if v.is_submitted() {
        v.parse_optional_param("corrects")?
    } else {
        newest_edition(&report, &report.unit_id).map(|it| it.record_seq)
    };
    let form = match corrects {
        None => Form::new(v.translate("report-issue"), back)
            .with_introduction(html! { h2 { (title) } p { (v.translate("report-issue-help")) } }),
        Some(seq) => {
            let corrected = fetch_report(v, &month, corrects).await?;
            let present = month.fetch_figures(v, &report.unit_id).await?;
            Form::new(v.translate("report-correct"), back)
                .with_introduction(html! { h2 { (title) } p { (v.translate("report-correct-help")) } })
                .with_introduction(changes_section(v, &month, &figure_changes_since_issue(&corrected, &present)))
                .with_field(Field::hidden("corrects", seq.to_string()))
                .with_field(Field::text("reason", v.translate("report-reason-of-correction")))
        }
    };
    form.show_until_filled(v)?;
    let request = IssueReportRequest {
        month: month.name.clone(),
        unit_id: report.unit_id,
        corrects_record_seq: corrects,
        reason: v.param_line("reason"),
        ..Default::default()
    };
    v.call_and_redirect(request, &month.address(v, "/reports/issued")).await
}

fn newest_edition<'a>(report: &'a ShowReportResponse, unit: &str) -> Option<&'a Edition> {
    report.editions.iter().rfind(|edition| edition.unit_id == unit)
}

fn edition_name(v: &PageRequest, edition: &Edition) -> String {
    match edition.number {
        0 | 1 => v.translate("report-first-edition").to_owned(),
        number => t!(v, "report-correction-number", number = number - 1),
    }
}

fn edition_link(v: &PageRequest, edition: &Edition) -> Html {
    let words = format!("{} {}", edition_name(v, edition), time::format_date(edition.at_unix_ms));
    parts::link_if_allowed(v, &v.address_with_param("record", &edition.record_seq.to_string()), &words)
}

/// Who issued it and when. The digest is always printed, because it is what ties the paper to the ledger.
fn issued_by_note_html(v: &PageRequest, report: &ShowReportResponse, edition: &Edition) -> Html {
    let proof = t!(v, "report-sealed-as", record = edition.record_seq, digest = hex::encode(&edition.sha256));
    parts::callout(
        Tone::Green,
        html! {
            (parts::user_text_html(&t!(v, "report-issued-by", person = edition.by, time = time::format_date_time(edition.at_unix_ms))))
            @if report.sealed_text.is_empty() { " " (v.translate("report-part-of-agency")) }
            @if report.editions.len() > 1 { span.editions.no-print {
                " " (v.translate("report-other-editions"))
                @for other in report.editions.iter().filter(|other| *other != edition) { (edition_link(v, other)) }
            } }
            span.printed.proof { (proof) }
            span.no-print { (parts::detail_only_html(html! { br; span.proof { (proof) " " }
                @if !report.sealed_text.is_empty() { a href=(v.address_with_param("format", "tsv")) { (v.translate("report-download-sealed")) } }
            })) }
        },
    )
}

fn changes_section(v: &PageRequest, month: &Month, changes: &[FigureChange<'_>]) -> Html {
    let row = |change: &FigureChange<'_>| {
        let unit = Whose::for_unit(change.unit);
        let whose = Whose { person: Some(change.person.to_owned()), ..unit.clone() };
        let head = Figure::from_name(change.figure).map_or(change.figure, |figure| Column::Count(figure).heading(v));
        let figure = parts::link_if_allowed(v, &whose.figure_drill_down_address(v, month, change.figure), head);
        cells![unit.display_name(v), parts::user_text_html(&whose.display_name(v)), figure, change.before, change.after]
    };
    matter::table_with_translated_heads(v, "report-change-heads")
        .right_align_columns(&[3, 4])
        .with_rows(changes.iter().map(row))
        .into_html(v.translate("report-no-changes"))
}
