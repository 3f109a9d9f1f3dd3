//! Notes how an item stands with its activity when it is sealed or labelled: findings, clock offset, and deadlines.

use strongroom_profile::Profile;
use strongroom_types::{
    ItemId, RecordSeq, UnixMillis,
    rows::{RowError, Rows},
};

use crate::{
    base::step::Stop,
    field::{
        activity::{
            ACTIVITIES, ITEM_TIMES, clock_offset_and_officer_at_seal, item_times, late_recording_finding,
            row::ItemTimesRow,
        },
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
    if !unit::is_same_unit(rows, &activity.unit, &about.unit)? {
        return Ok(vec!["ACTIVITY_OF_OTHER_UNIT".to_owned()]);
    }
    let times = clock_offset_and_officer_at_seal(rows, about)?;
    let mut findings = late_recording_finding(&activity, times.corrected_time(about.recorded_start));
    // A deadline that is counted from an assumed end gives no finding: a finding stays for good, and the real end may
    // still be entered.
    let due = deadline::ingest_deadline(&deadline::from_profile(profile), &activity, None).filter(|due| !due.assumed);
    if deadline::timeliness_at(due.as_ref(), Some(sealed_at), sealed_at) == Timeliness::Late {
        findings.push(LATE.to_owned());
    }
    Ok(findings)
}

/// Lists a sealed item under its activity, and keeps the clock offset of its device.
pub(crate) fn store_attachment_and_times(
    rows: &mut dyn Rows,
    id: ItemId,
    item: &ItemRow,
    profile: &Profile,
) -> Result<(), RowError> {
    if let Some(activity) = &item.description.activity {
        let at = item.sealed_at;
        let seq = item.seq;
        let attached = ActivityAttachmentRow { phase: None, angle: None, by: None, at, seq, detached: None };
        ACTIVITY_ITEMS.write(rows, &(activity.clone(), id), &attached);
        crate::keeping::spellings::store_unopened_spelling(rows, activity)?;
    }
    let mut times = clock_offset_and_officer_at_seal(rows, &item.description)?;
    let rules = deadline::from_profile(profile);
    if known::missing_required_labels(rows, &rules, id, item)?.missing.is_empty() {
        times.labelled_at = Some(item.sealed_at);
        times.labelled_seq = Some(item.seq);
    }
    if times != ItemTimesRow::default() {
        ITEM_TIMES.write(rows, &id, &times);
    }
    Ok(())
}

/// Notes when an item first had every label that it needs. This is final: labels are only ever added.
pub(crate) fn mark_labelled_if_complete(
    rows: &mut dyn Rows,
    id: ItemId,
    item: &ItemRow,
    at: UnixMillis,
    seq: RecordSeq,
) -> Result<(), Stop> {
    let mut times = item_times(rows, id)?;
    if times.labelled_at.is_some() {
        return Ok(());
    }
    let (_, profile) = newest_profile(rows, &item.retention.profile)?;
    if known::missing_required_labels(rows, &deadline::from_profile(&profile.profile), id, item)?.missing.is_empty() {
        times.labelled_at = Some(at);
        times.labelled_seq = Some(seq);
        ITEM_TIMES.write(rows, &id, &times);
    }
    Ok(())
}
