//! How far each disk has been looked through. Its node says so now and then, so that a restart goes on from there and
//! every node can show it.

use strongroom_types::{
    Cite, DiskId, Reason, Refusal, VolumeId, msg,
    rows::{RowError, Rows},
};

use crate::{
    command::{Event, ScrubReport},
    outcome::{Outcome, done_with_events},
    read,
    row::{FinishedScrub, NODES, SCRUBS, ScrubCounts, ScrubPosition, ScrubRow},
};

pub(crate) fn apply_report(rows: &mut dyn Rows, report: &ScrubReport) -> Outcome {
    let node = NODES.read(rows, &report.node)?;
    let has_it = node.is_some_and(|node| node.disks.iter().any(|disk| disk.id == report.disk));
    if !has_it {
        return Err(Refusal::not_found(msg!("the-disk-of-node", disk = report.disk.short(), node = report.node)).into());
    }
    let before = SCRUBS.read(rows, &report.disk)?;
    let row = match (report.place, before) {
        (None, before) => new_pass_row(report, before.and_then(|before| before.finished)),
        (Some(place), Some(before)) if before.place != ScrubPosition::Done => ScrubRow {
            node: report.node,
            seen_at: report.seen_at,
            place,
            counts: report.counts,
            shards_on_disk: report.shards_on_disk,
            finished: if place == ScrubPosition::Done {
                Some(FinishedScrub { at: report.seen_at, counts: report.counts })
            } else {
                before.finished
            },
            ..before
        },
        (Some(ScrubPosition::Done), Some(_)) => return done_with_events(Vec::new()),
        (Some(_), _) => {
            let message = msg!("disk-scrub-not-running", disk = report.disk.short());
            return Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-start-scrub")).into());
        }
    };
    SCRUBS.write(rows, &report.disk, &row);
    done_with_events(if row.place == ScrubPosition::Done { vec![Event::ScrubFinished(row)] } else { Vec::new() })
}

fn new_pass_row(report: &ScrubReport, finished: Option<FinishedScrub>) -> ScrubRow {
    ScrubRow {
        disk: report.disk,
        node: report.node,
        began: report.seen_at,
        seen_at: report.seen_at,
        place: ScrubPosition::Named { volume: VolumeId(0), after: None },
        counts: ScrubCounts::default(),
        shards_on_disk: report.shards_on_disk,
        asked_for: report.asked_for,
        order: report.order,
        finished,
    }
}

/// How far a disk is; none where it was never looked through.
pub fn progress_of_disk(rows: &dyn Rows, disk: DiskId) -> Result<Option<ScrubRow>, RowError> {
    SCRUBS.read(rows, &disk)
}

/// How far every disk is, by disk.
pub fn progress_of_all_disks(rows: &dyn Rows) -> Result<Vec<ScrubRow>, RowError> {
    read::all_rows(&SCRUBS, rows, &())
}
