//! Shows a takeover: its figures, and on stderr the first lines of each kind that needs a look.

use strongroom_client::Failure;
use strongroom_i18n::{cell, columns, fields};
use strongroom_import::takeover::{Counts, Line, Outcome, Plan, UnseenPath};
use strongroom_terminal::output::Output;
use strongroom_types::msg;

/// Of each kind, so many lines are shown. `--list` has all.
const SHOWN_MAX: usize = 10;

/// What the run would enter. Rows that open a case get their own share, since only two people can undo a binding.
pub(super) fn print_planned_entries(output: Output, plan: &Plan) {
    let new = || plan.report_lines_with_outcome(|it| it == Outcome::New);
    let opening = new().skip(SHOWN_MAX).filter(|line| line.entry.opens_case == Some(true));
    let noted = new().skip(SHOWN_MAX).filter(|line| line.entry.opens_case.is_none() && line.problem.is_some());
    let lines: Vec<_> = new().take(SHOWN_MAX).chain(opening.take(SHOWN_MAX)).chain(noted.take(SHOWN_MAX)).collect();
    let columns = columns![it: Line;
        row, file: it.entry.file, start: cell::time(it.entry.start), end: cell::time(it.entry.end), unit: it.entry.unit,
        device: it.entry.device, officer: it.entry.officer, case: it.entry.case, opens_case: it.entry.opens_case,
        note: it.problem.as_ref().map(|note| output.lang.render(note)),
    ];
    if !lines.is_empty() {
        output.print_page_to_stderr(|page| page.write_table(&lines, &columns));
    }
    if (lines.len() as u64) < plan.counts().new {
        output.warn(msg!("hint-takeover-list"));
    }
}

pub(super) fn print_unseen_paths(output: Output, plan: &Plan) {
    let lines: Vec<_> = plan.gone_changed_or_empty_paths().take(SHOWN_MAX).collect();
    if !lines.is_empty() {
        output
            .print_page_to_stderr(|page| page.write_table(&lines, &columns![it: UnseenPath; unseen: it.path, problem]));
    }
}

pub(super) fn print_result(output: Output, name: &str, plan: &Plan, more: cell::Fields) -> Result<(), Failure> {
    let first = |outcome: Outcome| plan.report_lines_with_outcome(move |it| it == outcome).take(SHOWN_MAX);
    let lines: Vec<_> =
        [Outcome::Bad, Outcome::Different, Outcome::Missing, Outcome::NotInIndex].into_iter().flat_map(first).collect();
    let columns = columns![it: Line;
        row, path, result: cell::code("taking", it.outcome.name()), problem: it.problem.as_ref().map(|problem| output.lang.render(problem)),
    ];
    if !lines.is_empty() {
        output.print_page_to_stderr(|page| page.write_table(&lines, &columns));
    }
    print_unseen_paths(output, plan);
    let counts @ Counts { different, missing, bad, not_in_index, .. } = plan.counts();
    if plan.has_forgotten {
        output.warn(msg!("takeover-files-forgotten"));
    }
    if counts.empty > 0 {
        output.warn(msg!("takeover-files-empty", count = counts.empty));
    }
    if counts.timed_by_disk > 0 {
        output.warn(msg!("takeover-times-of-disk", count = counts.timed_by_disk));
    }
    let unseen = plan.gone_changed_or_empty_paths().count();
    if (lines.len() as u64) < different + missing + bad + not_in_index || unseen > SHOWN_MAX {
        output.warn(msg!("hint-takeover-list"));
    }
    let figures = fields![counts;
        takeover: name, to_take: counts.new, bytes_to_take: cell::size(counts.new_bytes), taken, taken_but_different: different,
        files_missing: missing, bad_rows: bad, not_in_index, unseen: unseen as u64,
    ];
    output.print_fields(figures.followed_by(more))
}
