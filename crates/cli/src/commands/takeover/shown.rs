//! Shows a takeover: its figures, and on stderr the first lines of each kind that needs a look.

use strongroom_client::Failure;
use strongroom_i18n::{cell, columns, fields};
use strongroom_import::takeover::{Counts, Line, Plan, UnseenPath};
use strongroom_terminal::output::Output;
use strongroom_types::msg;

/// Of each kind, so many lines are shown. `--list` has all.
const SHOWN_MAX: usize = 10;

/// What the run would enter. Rows that open a case get their own share, since only two people can undo a binding.
pub(super) fn entries(output: Output, plan: &Plan) {
    let new = || plan.lines(|it| it == "new");
    let opening = new().skip(SHOWN_MAX).filter(|line| line.entry.opens_case == Some(true));
    let noted = new().skip(SHOWN_MAX).filter(|line| line.entry.opens_case.is_none() && line.problem.is_some());
    let lines: Vec<_> = new().take(SHOWN_MAX).chain(opening.take(SHOWN_MAX)).chain(noted.take(SHOWN_MAX)).collect();
    let columns = columns![it: Line;
        row, file: it.entry.file, start: cell::time(it.entry.start), end: cell::time(it.entry.end), unit: it.entry.unit,
        device: it.entry.device, officer: it.entry.officer, case: it.entry.case, opens_case: it.entry.opens_case,
        note: it.problem.as_ref().map(|note| output.lang.render(note)),
    ];
    if !lines.is_empty() {
        output.warn_page(|page| page.list(&lines, &columns));
    }
    if (lines.len() as u64) < plan.counts().new {
        output.warn(msg!("hint-takeover-list"));
    }
}

pub(super) fn unseen(output: Output, plan: &Plan) {
    let lines: Vec<_> = plan.unseen().take(SHOWN_MAX).collect();
    if !lines.is_empty() {
        output.warn_page(|page| page.list(&lines, &columns![it: UnseenPath; unseen: it.path, problem]));
    }
}

pub(super) fn result(output: Output, name: &str, plan: &Plan, more: cell::Fields) -> Result<(), Failure> {
    let first = |outcome: &'static str| plan.lines(move |it| it == outcome).take(SHOWN_MAX);
    let lines: Vec<_> = ["bad", "different", "missing", "not-in-index"].into_iter().flat_map(first).collect();
    let columns = columns![it: Line;
        row, path, result: cell::code("taking", it.outcome), problem: it.problem.as_ref().map(|problem| output.lang.render(problem)),
    ];
    if !lines.is_empty() {
        output.warn_page(|page| page.list(&lines, &columns));
    }
    unseen(output, plan);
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
    let unseen = plan.unseen().count();
    if (lines.len() as u64) < different + missing + bad + not_in_index || unseen > SHOWN_MAX {
        output.warn(msg!("hint-takeover-list"));
    }
    let figures = fields![counts;
        takeover: name, to_take: counts.new, bytes_to_take: cell::size(counts.new_bytes), taken, taken_but_different: different,
        files_missing: missing, bad_rows: bad, not_in_index, unseen: unseen as u64,
    ];
    output.fields(figures.and(more))
}
