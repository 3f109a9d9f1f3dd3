//! Correcting an item's camera 更正记录仪: legal and the head say which camera recorded it, or confirm a disputed one.
//!
//! It takes effect with the second signature, as a refiling does. The item remembers its earlier cameras, officers and
//! times, so their holds and the minimums of their units go on keeping it. It stays in its unit, and may be misfiled there.

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::{
    DeviceId, ItemId, RecordSeq, Refusal, Rule, limits,
    media_facts::Finding,
    msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        check::{check_reason, join_names},
        step::{RoleStepRow, Stop},
        subtable::{Number, Subtable},
    },
    disposal::batches,
    field::{
        activity::{self, ITEM_TIMES, row::ItemTimesRow},
        envelope, naming, strays,
    },
    ingest::statement::CORRECTED,
    item::{ITEMS, ItemRow, derived, read_sealed, trace},
    registers::{
        access::{PrincipalRow, require_within_unit},
        decision::Decision,
        equipment::DEVICES,
        two_person,
    },
    rulebook::in_force::newest_profile,
};

/// First signatures, each with its item and the camera that it names.
pub(crate) const BEGUN: Subtable<ItemId, (ItemId, DeviceId, RoleStepRow)> =
    Subtable::new(Number::CameraCorrectionsBegun, "camera_corrections_begun");

const RULE: Rule = Rule::C1;

/// One of the two signatures.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CorrectCamera {
    #[n(0)]
    pub device: DeviceId,
    #[n(1)]
    pub items: Vec<ItemId>,
    #[n(2)]
    pub reason: String,
}

/// Whether a first signature for an item is stored. It may have lapsed.
pub fn has_first_signature(rows: &dyn Rows, id: ItemId) -> Result<bool, RowError> {
    Ok(BEGUN.read(rows, id)?.is_some())
}

/// Returns the record of the signature, and whether all the items are corrected.
pub(crate) fn sign_camera_correction(
    decision: &mut Decision<'_>,
    command: &CorrectCamera,
) -> Result<(RecordSeq, bool), Stop> {
    let by = decision.authorize(Act::ItemCorrectCamera)?;
    let device = &command.device;
    check_reason(&command.reason)?;
    if !(1..=limits::BATCH_ITEMS_MAX).contains(&command.items.len()) {
        return Err(Refusal::invalid(msg!("camera-correction-item-count", max = limits::BATCH_ITEMS_MAX)).into());
    }
    if !DEVICES.read(&*decision.rows, device)?.is_some_and(|row| row.device_type.is_recording_device()) {
        refuse!(NotFound, RULE, msg!("camera-correction-no-camera", device), msg!("hint-name-registered-camera"));
    }
    let named = command.items.iter().copied().collect::<BTreeSet<_>>();
    let mut decided = Vec::new();
    for &id in &named {
        check_item_correctable(&*decision.rows, &by, id, device)?;
        let first = BEGUN.read(&*decision.rows, id)?.filter(|(_, said, _)| said == device).map(|(.., step)| step);
        let mut signatures = Vec::from_iter(two_person::valid_first_signature(&*decision.rows, first, decision.wall)?);
        two_person::add_legal_or_head_signature(decision, &by, &mut signatures)?;
        if let [first] = &signatures[..] {
            BEGUN.write(decision.rows, id, &(id, device.clone(), first.clone()));
        } else {
            decided.push((id, join_names(&signatures.into_iter().map(|step| step.by).collect::<Vec<_>>())));
        }
    }
    let is_done = decided.len() == named.len();
    let facts = facts!(Device = device, ReasonGiven = &command.reason);
    let seq = decision.append_record(Act::ItemCorrectCamera, RULE, named.into_iter().collect(), facts);
    decided.into_iter().try_for_each(|(id, people)| correct_camera(decision, (id, device), &people))?;
    Ok((seq, is_done))
}

/// Takes back a first signature that its owner has disowned.
pub(crate) fn drop_disowned_signature(rows: &mut dyn Rows, seq: RecordSeq) -> Result<(), Stop> {
    for (id, ..) in BEGUN.values_under_prefix(rows, &())?.into_iter().filter(|(.., step)| step.seq == seq) {
        BEGUN.remove(rows, id);
    }
    Ok(())
}

fn check_item_correctable(rows: &dyn Rows, by: &PrincipalRow, id: ItemId, device: &DeviceId) -> Result<(), Stop> {
    let item = read_sealed(rows, id)?;
    require_within_unit(by, &item.description.unit)?;
    if item.description.device.is_desk() {
        refuse!(WrongState, RULE, msg!("camera-correction-of-desk", item = id), msg!("hint-correct-original-camera"));
    }
    if !changes_or_confirms_camera(&item, device) {
        let message = msg!("camera-correction-changes-nothing", item = id, device);
        refuse!(WrongState, RULE, message, msg!("hint-no-action-needed"));
    }
    check_limit_and_no_open_disposal(rows, (id, &item), device)
}

fn check_limit_and_no_open_disposal(
    rows: &dyn Rows,
    (id, item): (ItemId, &ItemRow),
    device: &DeviceId,
) -> Result<(), Stop> {
    if item.description.device != *device && item.filed_before.len() >= strays::FILINGS_MAX {
        return Err(Refusal::invalid(msg!("item-correction-limit", item = id, max = strays::FILINGS_MAX)).into());
    }
    batches::refuse_if_in_open_batch(rows, id)
}

fn changes_or_confirms_camera(item: &ItemRow, device: &DeviceId) -> bool {
    item.description.device != *device || item.findings.iter().any(|found| found == Finding::DeviceDisputed.name())
}

/// Corrects an item, with the companions that came under the same camera, under one record.
fn correct_camera(decision: &mut Decision<'_>, (named, device): (ItemId, &DeviceId), people: &str) -> Result<(), Stop> {
    let before = read_sealed(&*decision.rows, named)?.description.device;
    let mut members = BTreeSet::from([named]);
    for part in derived::derived_items_and_companions(&*decision.rows, named)? {
        // A doubtful tie may be to another film's companion.
        if let Some(counted) =
            trace::read_item_or_trace(&*decision.rows, part)?.filter(|it| it.item.description.device == before)
            && derived::likeliest_films_or_original(&*decision.rows, part, &counted)?.contains(&named)
        {
            members.insert(part);
        }
    }
    let mut corrected = Vec::new();
    for id in members {
        if let Some(item) = ITEMS.read(&*decision.rows, &id)?.filter(|item| changes_or_confirms_camera(item, device)) {
            check_limit_and_no_open_disposal(&*decision.rows, (id, &item), device)?;
            assign_item_to_camera(decision, (id, item), device)?;
            corrected.push(id);
        }
    }
    if !corrected.is_empty() {
        let facts = facts!(Before = &before, Device = device, DecidedBy = people);
        decision.append_record(Act::ItemRefile, RULE, corrected.clone(), facts);
    }
    for id in corrected {
        let item = read_sealed(&*decision.rows, id)?;
        envelope::restrict_if_camera_sealed(decision, (id, &item), device)?;
    }
    Ok(())
}

fn assign_item_to_camera(
    decision: &mut Decision<'_>,
    (id, mut item): (ItemId, ItemRow),
    device: &DeviceId,
) -> Result<(), Stop> {
    let rows = &mut *decision.rows;
    BEGUN.remove(rows, id);
    strays::stop_auto_refiling_item(rows, id);
    item.findings.retain(|found| found != Finding::DeviceDisputed.name() && found != CORRECTED);
    item.findings.push(CORRECTED.to_owned());
    if item.description.device == *device {
        ITEMS.write(rows, &id, &item);
        return Ok(());
    }
    strays::set_item_camera(rows, (id, &mut item), device)?;
    let times = activity::item_times(rows, id)?.with_shown_values_added_to_history(&item.description);
    let ItemTimesRow { clock, user, .. } = activity::clock_offset_and_officer_at_seal(rows, &item.description)?;
    // A time that cannot be true does not tell who had the camera.
    let user = if times.undated_at.is_none() { user } else { None };
    ITEM_TIMES.write(rows, &id, &ItemTimesRow { clock, user, ..times });
    let (_, profile) = newest_profile(rows, &item.retention.profile)?;
    Ok(naming::assign_name_number(rows, id, &item, &profile.profile)?)
}
