//! The figures of a monthly report as the command line and the console show them: what each counts, and what has changed.

use std::collections::BTreeMap;

use strongroom_profile::figures::{Figure, Month};
use strongroom_proto::report::{Counted, ListFiguresRequest};
use strongroom_types::{Message, msg};

/// A figure of one person that differs between two counts of the same month.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FigureChange<'a> {
    pub unit: &'a str,
    pub person: &'a str,
    pub figure: &'a str,
    pub before: u64,
    pub after: u64,
}

/// Asks for a month's sums. An empty unit stands for all that the caller's rights reach.
pub fn monthly_sums_request(month: Month, unit: &str) -> ListFiguresRequest {
    let from_unix_ms = month.start().0;
    let to_unix_ms = month.end().0;
    ListFiguresRequest { unit_id: unit.to_owned(), from_unix_ms, to_unix_ms, summed: true, ..Default::default() }
}

/// How many things an entry stands for. Only a sum has a count.
pub fn count_of_entry(entry: &Counted) -> u64 {
    entry.count.unwrap_or(1)
}

pub fn changes_between<'a>(before: &'a [Counted], after: &'a [Counted]) -> Vec<FigureChange<'a>> {
    let mut counts = BTreeMap::<_, [u64; 2]>::new();
    for (index, entries) in [before, after].into_iter().enumerate() {
        for one in entries {
            let key = (one.unit_id.as_str(), one.person.as_str(), Figure::from_name(&one.figure), one.figure.as_str());
            counts.entry(key).or_default()[index] += count_of_entry(one);
        }
    }
    let changed = counts.into_iter().filter(|(_, [before, after])| before != after);
    changed
        .map(|((unit, person, _, figure), [before, after])| FigureChange { unit, person, figure, before, after })
        .collect()
}

/// What a figure counts.
pub fn describe_figure(figure: Figure) -> Message {
    match figure {
        Figure::Activities => msg!("figure-counts-activities"),
        Figure::Recorded => msg!("figure-counts-recorded"),
        Figure::Exempt => msg!("figure-counts-exempt"),
        Figure::DeviceSealed => msg!("figure-counts-device-sealed"),
        Figure::NotRecorded => msg!("figure-counts-not-recorded"),
        Figure::NotEnded => msg!("figure-counts-not-ended"),
        Figure::OnTime => msg!("figure-counts-on-time"),
        Figure::Late => msg!("figure-counts-late"),
        Figure::NotBroughtIn => msg!("figure-counts-not-brought-in"),
        Figure::LabelledLate => msg!("figure-counts-labelled-late"),
        Figure::Unlabelled => msg!("figure-counts-unlabelled"),
        Figure::Gaps => msg!("figure-counts-gaps"),
        Figure::Requests => msg!("figure-counts-requests"),
        Figure::Rejected => msg!("figure-counts-rejected"),
        Figure::Views => msg!("figure-counts-views"),
        Figure::HandedOut => msg!("figure-counts-handed-out"),
        Figure::Refusals => msg!("figure-counts-refusals"),
        Figure::Faults => msg!("figure-counts-faults"),
        Figure::Losses => msg!("figure-counts-losses"),
        Figure::Draws => msg!("figure-counts-draws"),
        Figure::Met => msg!("figure-counts-met"),
        Figure::NotMet => msg!("figure-counts-not-met"),
        Figure::Unassigned => msg!("figure-counts-unassigned"),
        Figure::Undated => msg!("figure-counts-undated"),
        Figure::Interruptions => msg!("figure-counts-interruptions"),
        Figure::DockedInTime => msg!("figure-counts-docked-in-time"),
        Figure::CoverageUnknown => msg!("figure-counts-coverage-unknown"),
        Figure::Backfilled => msg!("figure-counts-backfilled"),
        Figure::Unapproved => msg!("figure-counts-unapproved"),
    }
}

/// In which month, and for whom, things count.
pub fn counting_rules() -> [Message; 2] {
    [msg!("figures-which-month"), msg!("figures-for-whom")]
}
