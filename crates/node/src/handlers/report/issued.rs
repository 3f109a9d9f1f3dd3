//! Issued reports. This counts a month; `custody::audit::issued` decides whether it may be issued, and keeps it.

use std::collections::BTreeMap;

use strongroom_custody::audit::{
    figures::FigureEntry,
    issued::{self, FigureLine, ReportEdition},
};
use strongroom_profile::figures::Month;
use strongroom_proto::report::{self as wire, IssueReportRequest, ShowReportRequest, ShowReportResponse};

use super::{
    sums::{Scope, Sums},
    unit::parse_authorized_unit,
    walk::{Among, Period},
};
use crate::handlers::prelude::*;

/// The command, with the figures of the month and of the one before as they stand in one snapshot.
pub(super) fn build_issue_command(look: &ReadContext<'_>, asked: IssueReportRequest) -> Result<IssueReport, Stop> {
    let month = Month::parse(&asked.month)?;
    let unit = requested_or_own_unit(look, &asked.unit_id)?;
    let mut counts = BTreeMap::<_, [u64; 2]>::new();
    for (index, month) in [month, month.previous()?].into_iter().enumerate() {
        for ((unit, person, figure, _), count) in sum_figures_of_month(look, month, unit.as_ref())?.0 {
            counts.entry((unit, person, figure)).or_default()[index] += count;
        }
    }
    let line = |((unit, person, figure), [count, month_before]): (_, [u64; 2])| FigureLine {
        unit,
        person,
        figure,
        count,
        month_before,
    };
    let lines: Vec<_> = counts.into_iter().map(line).collect();
    // A report that is too long must not get as far as the log.
    issued::render_report_tsv(month, &lines)?;
    let corrects = asked.corrects_record_seq.map(RecordSeq);
    Ok(IssueReport { month: month.start(), unit, lines, corrects, reason: asked.reason })
}

pub(super) fn show(look: &ReadContext<'_>, asked: ShowReportRequest) -> Result<ShowReportResponse, Stop> {
    let month = Month::parse(&asked.month)?;
    let unit = requested_or_own_unit(look, &asked.unit_id)?;
    let mut editions = issued::read_editions(look.rows, month)?;
    editions.retain(|edition| edition.unit.is_none() || edition.unit == unit);
    if look.principal.unit.is_some() {
        // The agency's reason can name people and figures of any unit.
        editions.iter_mut().filter(|edition| edition.unit.is_none()).for_each(|edition| edition.reason.clear());
    }
    let listed = ShowReportResponse {
        editions: editions.iter().map(edition_to_wire).collect(),
        unit_id: text_or_empty(unit.as_ref()),
        month_over: issued::is_month_over(month, look.now()?),
        ..ShowReportResponse::default()
    };
    let Some(edition) = editions.iter().rfind(|it| asked.record_seq.is_none_or(|seq| it.seq.0 == seq)) else {
        let Some(record) = asked.record_seq else { return Ok(listed) };
        return Err(Refusal::not_found(msg!("the-report-edition", month = month.name(), record)).into());
    };
    let figures = |lines: &[FigureLine], count: fn(&FigureLine) -> u64| {
        let is_shown =
            |line: &&FigureLine| count(line) > 0 && unit.as_ref().is_none_or(|unit| line.unit == unit.as_str());
        let sum = |it: &FigureLine| ((it.unit.clone(), it.person.clone(), it.figure, String::new()), count(it));
        Sums(lines.iter().filter(is_shown).map(sum).collect()).into_wire_counts()
    };
    let lines = issued::read_figure_lines(look.rows, edition.seq)?;
    let corrected =
        edition.corrects.map(|seq| issued::read_figure_lines(look.rows, seq)).transpose()?.unwrap_or_default();
    Ok(ShowReportResponse {
        edition: Some(edition_to_wire(edition)),
        figures: figures(&lines, |line| line.count),
        month_before: figures(&lines, |line| line.month_before),
        corrected: figures(&corrected, |line| line.count),
        sealed_text: if edition.unit == unit { issued::render_report_tsv(month, &lines)? } else { String::new() },
        ..listed
    })
}

fn requested_or_own_unit(look: &ReadContext<'_>, unit_id: &str) -> Result<Option<UnitId>, Refusal> {
    Ok(parse_authorized_unit(look, unit_id)?.or_else(|| look.principal.unit.clone()))
}

fn sum_figures_of_month(look: &ReadContext<'_>, month: Month, unit: Option<&UnitId>) -> Result<Sums, Stop> {
    let period = Period::new(Some(month.start().0), Some(month.end().0))?;
    let fits = |one: &FigureEntry| unit.is_none() || one.unit.as_ref() == unit;
    let scope = Scope { period: &period, unit, among: Among::All, fits: &fits };
    let mut sums = Sums::default();
    let mut next = sums.add_next_page_of_figures(look, &scope, &[])?;
    while !next.is_empty() {
        next = sums.add_next_page_of_figures(look, &scope, &next)?;
    }
    Ok(sums)
}

fn edition_to_wire(edition: &ReportEdition) -> wire::Edition {
    wire::Edition {
        record_seq: edition.seq.0,
        number: edition.number,
        unit_id: text_or_empty(edition.unit.as_ref()),
        by: edition.by.to_string(),
        at_unix_ms: edition.at.0,
        corrects_record_seq: edition.corrects.map(|seq| seq.0),
        reason: edition.reason.clone(),
        sha256: Bytes::copy_from_slice(edition.digest.as_bytes()),
    }
}
