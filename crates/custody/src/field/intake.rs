//! Notes how an item stands with its activity when it is sealed or labelled: findings, clock offset, and deadlines.

use strongroom_profile::Profile;
use strongroom_types::{
    ItemId, RecordSeq, UnixMillis,
    rows::{RowError, Rows},
};

use crate::{
    base::step::Stop,
    field::{
        activity::{ACTIVITIES, ITEM_TIMES, backfill, row::ItemTimesRow, times, times_at_seal},
        deadline::{self, Timeliness},
        known,
    },
    item::{Description, ItemRow},
    keeping::shared::{ACTIVITY_ITEMS, ActivityAttachmentRow},
    registers::unit,
    rulebook::in_force::newest_profile,
};

/// The finding of footage that came after its deadline.
pub(crate) const LATE: &str = "LATE_INGEST";

/// Findings that an item gets from its activity when it is sealed.
pub(crate) fn findings_at_seal(
    rows: &(impl Rows + ?Sized),
    about: &Description,
    profile: &Profile,
    sealed_at: UnixMillis,
) -> Result<Vec<String>, RowError> {
    let Some(id) = &about.activity else { return Ok(Vec::new()) };
    let Some(activity) = ACTIVITIES.read(rows, id)? else { return Ok(Vec::new()) };
    if !unit::same(rows, &activity.unit, &about.unit)? {
        return Ok(vec!["ACTIVITY_OF_OTHER_UNIT".to_owned()]);
    }
    let times = times_at_seal(rows, about)?;
    let mut findings = backfill(&activity, times.corrected(about.recorded_start));
    // A deadline that is counted from an assumed end gives no finding: a finding stays for good, and the real end may
    // still be entered.
    let due = deadline::ingest(&deadline::of_profile(profile), &activity, None).filter(|due| !due.assumed);
    if deadline::standing(due.as_ref(), Some(sealed_at), sealed_at) == Timeliness::Late {
        findings.push(LATE.to_owned());
    }
    Ok(findings)
}

/// Lists a sealed item under its activity, and keeps the clock offset of its device.
pub(crate) fn note_seal(rows: &mut dyn Rows, id: ItemId, item: &ItemRow, profile: &Profile) -> Result<(), RowError> {
    if let Some(activity) = &item.description.activity {
        let (at, seq) = (item.sealed_at, item.seq);
        let attached = ActivityAttachmentRow { phase: None, angle: None, by: None, at, seq, detached: None };
        ACTIVITY_ITEMS.write(rows, &(activity.clone(), id), &attached);
        crate::keeping::spellings::note(rows, activity)?;
    }
    let mut times = times_at_seal(rows, &item.description)?;
    let rules = deadline::of_profile(profile);
    if known::untyped(rows, &rules, id, item)?.missing.is_empty() {
        times.labelled_at = Some(item.sealed_at);
        times.labelled_seq = Some(item.seq);
    }
    if times != ItemTimesRow::default() {
        ITEM_TIMES.write(rows, &id, &times);
    }
    Ok(())
}

/// Notes when an item first had every label that it needs. This is final: labels are only ever added.
pub(crate) fn note_label(
    rows: &mut dyn Rows,
    id: ItemId,
    item: &ItemRow,
    at: UnixMillis,
    seq: RecordSeq,
) -> Result<(), Stop> {
    let mut times = times(rows, id)?;
    if times.labelled_at.is_some() {
        return Ok(());
    }
    let (_, profile) = newest_profile(rows, &item.retention.profile)?;
    if known::untyped(rows, &deadline::of_profile(&profile.profile), id, item)?.missing.is_empty() {
        times.labelled_at = Some(at);
        times.labelled_seq = Some(seq);
        ITEM_TIMES.write(rows, &id, &times);
    }
    Ok(())
}
