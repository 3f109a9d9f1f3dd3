//! The effect of each act on the rows that decide retention, as its record gives it.

use strongroom_profile::act::Act;
use strongroom_types::{ActivityId, BatchId, CaseId, HoldId, ItemId, Message, RecordSeq, ToMessage, limits, msg};

use crate::{
    audit::{
        replay::{Replay, Said, parse_fact, parse_profile_version},
        retained::{
            ACTIVITIES_BY_ITEM, ACTIVITIES_BY_PAPER, ACTIVITY_KEEPING, CASE_ITEMS, CASE_TRANSFERS, CASES,
            CASES_BY_ITEM, CORRECTIONS, DISPOSAL_BY_ITEM, DISPOSAL_ITEMS, DISPOSALS, HOLDS, HOLDS_BY_ACTIVITY,
            HOLDS_BY_CASE, HOLDS_BY_ITEM, ITEMS, ITEMS_BY_PAPER, KEEPING, KeptBatch, KeptCase, KeptCorrection,
            KeptFate, KeptHold, KeptHoldState, KeptItem, KeptLabel, KeptProfile, KeptTombstone, KeptTransfer, KeptUnit,
            PROFILE_VERSIONS, PROFILES, QUERY_HOLDS, TOMBSTONES, UNITS,
        },
    },
    base::{check, cluster::newest_first_key, record::Fact},
    disposal::removal,
    item::Refiling,
    keeping::{
        Class, ConfidentialityRow, ExtensionRow, KeepingRow, RestrictionKind, RestrictionRow, TriggerRow,
        case::{BindingRow, CaseArchivingRow, CaseState, Outcome},
        correction::Mistake,
        withdrawal::WithdrawalRow,
    },
    registers::unit::UnitEnd,
    rulebook::minimum_retention::{Retention, VersionRow},
};

type Step = fn(&mut Replay, &Said<'_>) -> Result<(), Message>;

/// The step of each act that changes a row. Every other act changes none.
pub(super) const STEPS: &[(Act, Step)] = &[
    (Act::ItemSeal, seal_item),
    (Act::ItemLabel, label_items),
    (Act::RefilingApply, refile_items),
    (Act::QuarantineRelease, release_quarantine),
    (Act::ItemQuarantine, quarantine_items),
    (Act::ItemExtend, replay_extension),
    (Act::ItemTrigger, replay_trigger),
    (Act::ActivityTrigger, replay_trigger),
    (Act::ActivityAttach, replay_attachment),
    (Act::ActivityInterruption, link_papers_to_activity),
    (Act::ActivityExempt, link_papers_to_activity),
    (Act::ActivityFile, link_papers_to_activity),
    (Act::PaperFile, link_paper_to_items),
    (Act::PackageReceive, link_receipt_scan_to_items),
    (Act::ItemRestrict, set_item_restriction),
    (Act::ItemUnrestrict, set_item_restriction),
    (Act::ItemClassify, classify_item),
    (Act::ItemWithdraw, withdraw_item),
    (Act::CaseOpen, open_case),
    (Act::CaseBind, bind_case),
    (Act::CaseClose, close_case),
    (Act::CaseArchive, archive_case),
    (Act::CaseReopen, reopen_case),
    (Act::CaseRenumber, renumber_case),
    (Act::CaseAccept, accept_case_transfer),
    (Act::HoldPlace, place_hold),
    (Act::HoldRelease, release_hold),
    (Act::HoldKeep, release_hold),
    (Act::CorrectionPropose, propose_correction),
    (Act::CorrectionApprove, approve_correction),
    (Act::CorrectionWithdraw, withdraw_correction),
    (Act::ProfileActivate, activate_profile),
    (Act::UnitAdd, add_unit),
    (Act::UnitChange, change_unit),
    (Act::DisposalPropose, propose_disposal),
    (Act::DisposalApprove, update_batch_state),
    (Act::DisposalVoid, void_disposal_approvals),
    (Act::DisposalWithdraw, withdraw_disposal),
    (Act::DisposalExecute, execute_disposal),
    (Act::DisposalSign, sign_disposal),
    (Act::SecretPropose, propose_removal),
    (Act::SecretWithdraw, withdraw_removal),
    (Act::SecretExecute, execute_removal),
];

fn seal_item(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let (profile, version) = said.require_profile_version()?;
    let first_labels = match said.record.fact_as_bytes(Fact::LabelsDigest) {
        Some(_) => said.require_digest(Fact::LabelsDigest)?,
        None => check::labels_digest(&std::collections::BTreeMap::new()),
    };
    let row = KeptItem {
        retention: Retention {
            start: said.require_time(Fact::RetentionStart)?,
            profile,
            version,
            floor_until: said.record.fact_as_time(Fact::FloorUntil),
        },
        seq: said.seq,
        sealed_at: said.require_time(Fact::SealedAt)?,
        unit: said.require_parsed(Fact::Unit)?,
        device: said.require_parsed(Fact::Device)?,
        activity: said
            .record
            .fact_as_text(Fact::Activity)
            .map(|text| parse_fact(text, Message::term("activity")))
            .transpose()?,
        recorded_start: said.require_time(Fact::RecordedStart)?,
        recorded_end: said.require_time(Fact::RecordedEnd)?,
        first_labels,
        labels: Vec::new(),
        quarantined: said.is_flag_set(Fact::Quarantined),
        refilings: Vec::new(),
    };
    if let Some(from) = said.record.fact_as_bytes(Fact::DerivedFrom) {
        let from = ItemId::try_from(from).map_err(|error| error.to_message())?;
        replay.write_row(&ITEMS_BY_PAPER, &(said.require_single_item()?, from), &from)?;
    }
    let mut form = said.record.fact_as_text(Fact::Form).unwrap_or_default().lines();
    if let Some(film) = form.find_map(|line| line.strip_prefix("companion_of=")) {
        let film: ItemId = parse_fact(film, Message::term("item"))?;
        replay.write_row(&ITEMS_BY_PAPER, &(said.require_single_item()?, film), &film)?;
    }
    replay.write_row(&ITEMS, &said.require_single_item()?, &row)
}

fn label_items(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let name = said.require_text(Fact::LabelName)?.to_owned();
    let value = said.require_text(Fact::LabelValue)?.to_owned();
    for item in &said.record.items {
        let mut row = replay.require_row(&ITEMS, item, msg!("the-item", item))?;
        row.labels.push(KeptLabel { seq: said.seq, name: name.clone(), value: value.clone() });
        replay.write_row(&ITEMS, item, &row)?;
    }
    Ok(())
}

fn refile_items(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    for item in &said.record.items {
        let mut row = replay.require_row(&ITEMS, item, msg!("the-item", item))?;
        let (profile, version) = said.require_profile_version()?;
        let from = std::mem::replace(&mut row.unit, said.require_parsed(Fact::ToUnit)?);
        row.refilings.push(Refiling { from, profile, version, seq: said.seq });
        replay.write_row(&ITEMS, item, &row)?;
    }
    Ok(())
}

fn quarantine_items(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    for item in &said.record.items {
        let mut row = replay.require_row(&ITEMS, item, msg!("the-item", item))?;
        row.quarantined = true;
        replay.write_row(&ITEMS, item, &row)?;
    }
    Ok(())
}

fn release_quarantine(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    // The first of two steps releases nothing.
    if said.is_flag_set(Fact::Quarantined) {
        return Ok(());
    }
    let item = said.require_single_item()?;
    let mut row = replay.require_row(&ITEMS, &item, msg!("the-item", item))?;
    row.quarantined = false;
    replay.write_row(&ITEMS, &item, &row)
}

fn replay_extension(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let item = said.require_single_item()?;
    let mut row = replay.read_keeping_row(item)?;
    row.extensions.push(ExtensionRow {
        until: said.require_time(Fact::Until)?,
        by: said.require_actor()?,
        reason: said.require_text(Fact::ReasonGiven)?.to_owned(),
        seq: said.seq,
        corrected: None,
    });
    replay.write_row(&KEEPING, &item, &row)
}

fn replay_trigger(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let trigger = TriggerRow {
        code: said.require_text(Fact::Trigger)?.to_owned(),
        basis: said.require_text(Fact::Basis)?.to_owned(),
        by: said.require_actor()?,
        seq: said.seq,
        corrected: None,
    };
    let activities = said.parse_list::<ActivityId>(Fact::Activity)?;
    for activity in &activities {
        let mut row = replay.read_row(&ACTIVITY_KEEPING, activity)?.unwrap_or_default();
        row.triggers.push(trigger.clone());
        replay.write_row(&ACTIVITY_KEEPING, activity, &row)?;
    }
    if !activities.is_empty() {
        return Ok(());
    }
    let item = said.require_single_item()?;
    let mut row = replay.read_keeping_row(item)?;
    row.triggers.push(trigger);
    replay.write_row(&KEEPING, &item, &row)
}

/// Only attaching changes a row. An item that is taken out of an activity stays under the activity's triggers and
/// holds.
fn replay_attachment(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    if said.require_text(Fact::State)? != "attached" {
        return Ok(());
    }
    let activity: ActivityId = said.require_parsed(Fact::Activity)?;
    replay.write_row(&ACTIVITIES_BY_ITEM, &(said.require_single_item()?, activity.clone()), &activity)
}

/// A statement or a work record. Behind it may stand the recording that has a voice note on it.
fn link_papers_to_activity(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let spoken = usize::from(said.record.fact_as_number(Fact::VoiceNoteMs).is_some());
    let activity: ActivityId = said.require_parsed(Fact::Activity)?;
    let papers = said.record.items.len().saturating_sub(spoken);
    said.record.items[..papers]
        .iter()
        .try_for_each(|paper| replay.write_row(&ACTIVITIES_BY_PAPER, &(*paper, activity.clone()), &activity))
}

/// A signed form stands behind the items of its request.
fn link_paper_to_items(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let (paper, items) = said.record.items.split_last().ok_or_else(|| msg!("replay-form-missing"))?;
    items.iter().try_for_each(|item| replay.write_row(&ITEMS_BY_PAPER, &(*paper, *item), item))
}

/// So does the scan of a receiver's receipt.
fn link_receipt_scan_to_items(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    if said.record.facts.contains_key(&Fact::Signature) { Ok(()) } else { link_paper_to_items(replay, said) }
}

fn set_item_restriction(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let item = said.require_single_item()?;
    let mut row = replay.read_keeping_row(item)?;
    row.last_restriction = match said.require_text(Fact::After)? {
        "none" => None,
        name => Some(RestrictionRow {
            kind: RestrictionKind::from_name(name)
                .ok_or_else(|| msg!("replay-restriction-unknown", name = Message::quoted(name)))?,
            reason: said.require_text(Fact::ReasonGiven)?.to_owned(),
            by: said.require_actor().or_else(|_| said.require_parsed(Fact::Principal))?,
            seq: said.seq,
        }),
    };
    replay.write_row(&KEEPING, &item, &row)
}

fn classify_item(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let item = said.require_single_item()?;
    let mut row = replay.read_keeping_row(item)?;
    let name = said.require_text(Fact::After)?;
    row.class = Some(ConfidentialityRow {
        class: Class::from_name(name)
            .ok_or_else(|| msg!("replay-secrecy-class-unknown", name = Message::quoted(name)))?,
        basis: said.require_text(Fact::Basis)?.to_owned(),
        by: said.require_actor().or_else(|_| said.require_parsed(Fact::Principal))?,
        seq: said.seq,
    });
    replay.write_row(&KEEPING, &item, &row)
}

fn withdraw_item(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let item = said.require_single_item()?;
    let reason = said.require_text(Fact::ReasonGiven)?.to_owned();
    let withdrawal = Some(WithdrawalRow { reason, by: said.require_actor()?, seq: said.seq });
    let row = KeepingRow { withdrawal, ..replay.read_keeping_row(item)? };
    replay.write_row(&KEEPING, &item, &row)
}

fn open_case(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let row = KeptCase { seq: said.seq, items: 0, state: CaseState::Open(said.seq), archives: Vec::new() };
    replay.write_row(&CASES, &said.require_parsed(Fact::Case)?, &row)
}

fn bind_case(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let case: CaseId = said.require_parsed(Fact::Case)?;
    let mut row = replay.require_case(&case)?;
    for item in &said.record.items {
        let key = (case.clone(), *item);
        let before = replay.read_row(&CASE_ITEMS, &key)?;
        if let Some(binding) = &before
            && !replay.is_correction_in_force(binding.corrected, said.t)?
        {
            continue;
        }
        replay.write_row(
            &CASE_ITEMS,
            &key,
            &BindingRow { by: said.require_actor()?, seq: said.seq, corrected: None },
        )?;
        replay.write_row(&CASES_BY_ITEM, &(*item, case.clone()), &case)?;
        row.items += u64::from(before.is_none());
    }
    replay.write_row(&CASES, &case, &row)
}

fn close_case(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let case = said.require_parsed(Fact::Case)?;
    let mut row = replay.require_case(&case)?;
    let name = said.require_text(Fact::Outcome)?;
    let outcome =
        Outcome::from_name(name).ok_or_else(|| msg!("replay-outcome-unknown", name = Message::quoted(name)))?;
    row.state = CaseState::Closed(outcome, said.seq);
    replay.write_row(&CASES, &case, &row)
}

fn archive_case(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let case = said.require_parsed(Fact::Case)?;
    let mut row = replay.require_case(&case)?;
    row.archives.push(CaseArchivingRow {
        archive: said.require_case_archiving()?,
        // As `ClockRow::term_start_with_tick_margin` has it: no later tick credits time from before.
        entered: said.t.plus_ms(limits::CLOCK_GAP_MS_MAX).max(said.record.wall),
        by: said.require_actor()?,
        seq: said.seq,
        corrected: None,
    });
    row.state = CaseState::Archived;
    replay.write_row(&CASES, &case, &row)
}

fn reopen_case(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let case = said.require_parsed(Fact::Case)?;
    let mut row = replay.require_case(&case)?;
    row.state = CaseState::Open(said.seq);
    replay.write_row(&CASES, &case, &row)
}

fn renumber_case(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let wrong: CaseId = said.require_parsed(Fact::Case)?;
    let right: CaseId = said.require_parsed(Fact::After)?;
    for item in &said.record.items {
        let binding = replay.require_row(&CASE_ITEMS, &(wrong.clone(), *item), "this binding")?;
        replay.remove_row(&CASE_ITEMS, &(wrong.clone(), *item))?;
        replay.write_row(&CASE_ITEMS, &(right.clone(), *item), &binding)?;
        replay.remove_row(&CASES_BY_ITEM, &(*item, wrong.clone()))?;
        replay.write_row(&CASES_BY_ITEM, &(*item, right.clone()), &right)?;
    }
    for hold in said.parse_list::<HoldId>(Fact::Hold)? {
        let mut row = replay.require_row(&HOLDS, &hold, msg!("the-hold", hold))?;
        row.cases.iter_mut().filter(|case| **case == wrong).for_each(|case| *case = right.clone());
        replay.write_row(&HOLDS, &hold, &row)?;
        replay.remove_row(&HOLDS_BY_CASE, &(wrong.clone(), hold.clone()))?;
        replay.write_row(&HOLDS_BY_CASE, &(right.clone(), hold.clone()), &hold)?;
    }
    let row = replay.require_case(&wrong)?;
    replay.remove_row(&CASES, &wrong)?;
    replay.write_row(&CASES, &right, &row)
}

fn accept_case_transfer(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    if said.require_text(Fact::State)? != "taken" {
        return Ok(());
    }
    let (profile, version) = said.require_profile_version()?;
    let row = KeptTransfer { to: said.require_parsed(Fact::ToUnit)?, profile, version };
    replay.write_row(&CASE_TRANSFERS, &(said.require_parsed(Fact::Case)?, said.seq), &row)
}

fn place_hold(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let hold: HoldId = said.require_parsed(Fact::Hold)?;
    let mut row = match replay.read_row(&HOLDS, &hold)? {
        Some(row) => row,
        None => KeptHold {
            authority: said.require_text(Fact::Authority)?.to_owned(),
            seq: said.seq,
            items: 0,
            cases: Vec::new(),
            queries: Vec::new(),
            state: KeptHoldState::Standing,
            activities: 0,
        },
    };
    for activity in said.parse_list::<ActivityId>(Fact::Activity)? {
        let key = (activity, hold.clone());
        row.activities += u64::from(replay.read_row(&HOLDS_BY_ACTIVITY, &key)?.is_none());
        replay.write_row(&HOLDS_BY_ACTIVITY, &key, &hold)?;
    }
    for item in &said.record.items {
        let key = (*item, hold.clone());
        row.items += u64::from(replay.read_row(&HOLDS_BY_ITEM, &key)?.is_none());
        replay.write_row(&HOLDS_BY_ITEM, &key, &hold)?;
    }
    for case in said.parse_list::<CaseId>(Fact::Case)? {
        if !row.cases.contains(&case) {
            replay.write_row(&HOLDS_BY_CASE, &(case.clone(), hold.clone()), &hold)?;
            row.cases.push(case);
        }
    }
    for query in said.parse_list::<String>(Fact::Query)? {
        if !row.queries.contains(&query) {
            replay.write_row(&QUERY_HOLDS, &hold, &hold)?;
            row.queries.push(query);
        }
    }
    replay.write_row(&HOLDS, &hold, &row)
}

fn release_hold(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let hold = said.require_parsed(Fact::Hold)?;
    let mut row = replay.require_row(&HOLDS, &hold, msg!("the-hold", hold))?;
    row.state = match (said.require_text(Fact::State)?, &row.state) {
        ("released", KeptHoldState::Releasing(first)) => KeptHoldState::Released(*first, said.seq),
        ("releasing", KeptHoldState::Standing | KeptHoldState::Releasing(_)) => KeptHoldState::Releasing(said.seq),
        ("standing", KeptHoldState::Releasing(_)) => KeptHoldState::Standing,
        (state, _) => return Err(msg!("replay-hold-transition-invalid", hold, state = Message::term(state))),
    };
    if matches!(row.state, KeptHoldState::Released(..)) {
        replay.remove_row(&QUERY_HOLDS, &hold)?;
    }
    replay.write_row(&HOLDS, &hold, &row)
}

/// A correction of outages says what the clock is compared with, and nothing of any item.
fn is_outage_correction(said: &Said<'_>) -> Result<bool, Message> {
    Ok(said.require_text(Fact::Mistake)? == "outages")
}

fn propose_correction(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    if is_outage_correction(said)? {
        return Ok(());
    }
    let id = said.require_correction_id()?;
    let corrects = || said.require_number(Fact::Corrects).map(RecordSeq);
    let mistake = match said.require_text(Fact::Mistake)? {
        "extension" => Mistake::Extension(said.require_single_item()?, corrects()?),
        "trigger" => Mistake::Trigger(said.require_single_item()?, corrects()?),
        "binding" => Mistake::Binding(said.require_parsed(Fact::Case)?, said.require_single_item()?),
        "archive" => Mistake::Archive(said.require_parsed(Fact::Case)?, corrects()?, said.require_case_archiving()?),
        other => return Err(msg!("replay-correction-kind-unknown", kind = Message::quoted(other))),
    };
    replay.replace_correction_id_on_mistake(&mistake, None, Some(id))?;
    let row = KeptCorrection { mistake, proposed: said.seq, approved: None, in_force: None, withdrawn: None };
    replay.write_row(&CORRECTIONS, &newest_first_key(id.0), &row)
}

fn approve_correction(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    if is_outage_correction(said)? {
        return Ok(());
    }
    let key = newest_first_key(said.require_correction_id()?.0);
    let mut row = replay.require_row(&CORRECTIONS, &key, msg!("the-current-correction"))?;
    row.approved = Some(said.seq);
    row.in_force = Some(said.require_time(Fact::InForce)?);
    replay.write_row(&CORRECTIONS, &key, &row)
}

fn withdraw_correction(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    if is_outage_correction(said)? {
        return Ok(());
    }
    let key = newest_first_key(said.require_correction_id()?.0);
    let mut row = replay.require_row(&CORRECTIONS, &key, msg!("the-current-correction"))?;
    row.withdrawn = Some(said.seq);
    replay.replace_correction_id_on_mistake(&row.mistake, Some(said.require_correction_id()?), None)?;
    replay.write_row(&CORRECTIONS, &key, &row)
}

fn activate_profile(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let (profile, version) = said.require_profile_version()?;
    let months = said.record.fact_as_number(Fact::FloorMonths);
    let floor_months = months.map(u32::try_from).transpose().map_err(Message::english_prose)?;
    let mut versions = replay.read_row(&PROFILE_VERSIONS, &profile)?.unwrap_or_default();
    versions.versions.push(VersionRow { version, since: said.t, seq: said.seq, floor_months });
    replay.write_row(&PROFILE_VERSIONS, &profile, &versions)?;
    let row = KeptProfile { text: said.require_digest(Fact::Digest)?, seq: said.seq };
    replay.write_row(&PROFILES, &(profile, version), &row)
}

fn add_unit(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let row = KeptUnit { profile: said.require_parsed(Fact::Profile)?, ended: None };
    replay.write_row(&UNITS, &said.require_parsed(Fact::Unit)?, &row)
}

fn change_unit(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let successors = said.parse_list(Fact::Successor)?;
    // A new name decides nothing.
    if successors.is_empty() {
        return Ok(());
    }
    let (profile, version) = said.require_profile_version()?;
    let end = UnitEnd { at: said.require_time(Fact::At)?, successors, seq: said.seq, profile, version };
    for unit in said.parse_list(Fact::Unit)? {
        let mut row = replay.require_row(&UNITS, &unit, msg!("the-unit", unit))?;
        row.ended = Some(end.clone());
        replay.write_row(&UNITS, &unit, &row)?;
    }
    for line in said.record.fact_as_text(Fact::Divided).into_iter().flat_map(str::lines) {
        let mut parts = line.splitn(3, '\t');
        let (Some(profile), Some(to), Some(case)) = (parts.next(), parts.next(), parts.next()) else {
            return Err(msg!("replay-transferred-case-invalid", line = Message::quoted(line)));
        };
        let (profile, version) = parse_profile_version(profile)?;
        let row = KeptTransfer { to: parse_fact(to, Message::term("unit"))?, profile, version };
        replay.write_row(&CASE_TRANSFERS, &(parse_fact(case, Message::term("case"))?, said.seq), &row)?;
    }
    Ok(())
}

fn propose_disposal(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let batch: BatchId = said.require_parsed(Fact::Batch)?;
    for item in &said.record.items {
        replay.write_row(&DISPOSAL_ITEMS, &(batch, *item), &KeptFate { fate: "listed".to_owned() })?;
        replay.write_row(&DISPOSAL_BY_ITEM, item, &batch)?;
    }
    let row = KeptBatch {
        seq: said.seq,
        not_before: said.require_time(Fact::NotBefore)?,
        items: said.record.items.len() as u64,
        state: said.require_text(Fact::State)?.to_owned(),
        approvals: Vec::new(),
        executed: None,
    };
    if said.record.facts.contains_key(&Fact::Series) {
        let id: BatchId = said.require_parsed(Fact::Series)?;
        let series = replay.require_row(&DISPOSALS, &newest_first_key(id.0), msg!("the-batch", batch = id))?;
        let grown = KeptBatch { items: series.items.saturating_add(row.items), not_before: row.not_before, ..series };
        replay.write_row(&DISPOSALS, &newest_first_key(id.0), &grown)?;
    }
    replay.write_row(&DISPOSALS, &newest_first_key(batch.0), &row)
}

/// An approval, or a supervisor's signature: only the former leaves more than the state.
fn update_batch_state(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let (key, mut row) = require_named_batch(replay, said)?;
    row.state = said.require_text(Fact::State)?.to_owned();
    if said.record.act == Act::DisposalApprove {
        row.approvals.push(said.seq);
    }
    replay.write_row(&DISPOSALS, &key, &row)
}

/// No row that counts holds the approvals of a removal.
fn void_disposal_approvals(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    if said.record.facts.contains_key(&Fact::Removal) {
        return Ok(());
    }
    let (key, row) = require_named_batch(replay, said)?;
    replay.write_row(
        &DISPOSALS,
        &key,
        &KeptBatch { state: said.require_text(Fact::State)?.to_owned(), approvals: Vec::new(), ..row },
    )
}

fn withdraw_disposal(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    for item in &said.record.items {
        replay.remove_row(&DISPOSAL_BY_ITEM, item)?;
    }
    update_batch_state(replay, said)
}

fn execute_disposal(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let (key, mut row) = require_named_batch(replay, said)?;
    let id: BatchId = said.require_parsed(Fact::Batch)?;
    for item in &said.record.items {
        replay.remove_row(&ITEMS, item)?;
        replay.remove_row(&DISPOSAL_BY_ITEM, item)?;
        replay.write_row(&DISPOSAL_ITEMS, &(id, *item), &KeptFate { fate: "disposed".to_owned() })?;
        replay.write_row(&TOMBSTONES, item, &KeptTombstone { batch: Some(id), seq: said.seq })?;
    }
    row.state = said.require_text(Fact::State)?.to_owned();
    row.executed = Some(said.seq);
    let dropped = said.require_number(Fact::Dropped)?;
    replay.dropping = (dropped > 0).then_some((id, dropped));
    replay.write_row(&DISPOSALS, &key, &row)
}

/// Supervisors close batches and removals by the same act; only a batch has a row here.
fn sign_disposal(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    if said.record.fact_as_text(Fact::Removal).is_some() { Ok(()) } else { update_batch_state(replay, said) }
}

fn propose_removal(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    let number = removal::to_batch_id(said.require_parsed(Fact::Removal)?);
    said.record.items.iter().try_for_each(|item| replay.write_row(&DISPOSAL_BY_ITEM, item, &number))
}

fn withdraw_removal(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    said.record.items.iter().try_for_each(|item| replay.remove_row(&DISPOSAL_BY_ITEM, item))
}

fn execute_removal(replay: &mut Replay, said: &Said<'_>) -> Result<(), Message> {
    for item in &said.record.items {
        replay.remove_row(&ITEMS, item)?;
        replay.remove_row(&DISPOSAL_BY_ITEM, item)?;
        replay.write_row(&TOMBSTONES, item, &KeptTombstone { batch: None, seq: said.seq })?;
    }
    Ok(())
}

fn require_named_batch(replay: &Replay, said: &Said<'_>) -> Result<(u64, KeptBatch), Message> {
    let id: BatchId = said.require_parsed(Fact::Batch)?;
    let key = newest_first_key(id.0);
    let row = replay.require_row(&DISPOSALS, &key, msg!("the-batch", batch = id))?;
    Ok((key, row))
}
