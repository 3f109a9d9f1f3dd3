//! Drafts of the acts that keep items or end their keeping: cases, holds, corrections, disposals and removals.

use strongroom_custody::{
    disposal::{
        self, ProposedItem,
        removal::{self, RemovalForm, RemovalStep},
    },
    holders::{self, HolderId, decisions::Verb},
    item,
    keeping::{
        self, Class, RestrictionKind,
        case::{self, CaseArchiving, CaseFileTerm, Outcome},
        correction::Mistake,
        hold::{self, HoldScope},
    },
    registers::{equipment::DEVICES, freeze},
    rulebook::in_force::newest_profile,
};
use strongroom_profile::Profile;
use strongroom_types::{BatchId, RemovalId};

use super::trial::{
    Drafts, Trial, placeholder_text, treat_not_found_as_undecided, try_until_one_allowed, undecided_refusal,
};
use crate::handlers::{disposal::require_visible, prelude::*};

/// The last millisecond of the year 9999 in Beijing: no term ends later.
const LATEST: UnixMillis = UnixMillis(253_402_271_999_999);

const CAMERAS_TRIED: usize = 16;

pub(super) const DRAFTS: Drafts = &[
    (Act::ItemExtend, |it| it.try_each_item(|item| ExtendItem { item, until: LATEST, reason: placeholder_text() })),
    (Act::ItemTrigger, |it| {
        let item = it.require_single_item()?;
        let (_, row) = newest_profile(it.rows, &item::read_sealed(it.rows, item)?.retention.profile)?;
        try_until_one_allowed(trigger_codes(&row.profile), |code| {
            it.dry_run_command(TriggerItem { item, code, basis: placeholder_text(), whole_activity: false })
        })
    }),
    (Act::ItemRestrict, |it| {
        try_until_one_allowed(RestrictionKind::ALL, |kind| {
            it.try_each_item(|item| RestrictItem { item, kind: Some(kind), reason: placeholder_text() })
        })
    }),
    (Act::ItemUnrestrict, try_lift_restriction),
    (Act::ItemClassify, |it| {
        try_until_one_allowed([Class::Open, Class::StateSecret], |class| {
            it.try_each_item(|item| ClassifyItem { item, class, basis: placeholder_text(), lifts: false })
        })
    }),
    (Act::ItemCorrect, |it| {
        let start = Some(it.now);
        let end = Some(it.now);
        it.try_each_item(|item| CorrectItem {
            item,
            start,
            end,
            media_type: None,
            blanks: None,
            reason: placeholder_text(),
        })
    }),
    (Act::ItemCorrectCamera, |it| {
        // Any other camera will do, so only the item is judged.
        let about = item::read_sealed(it.rows, it.require_single_item()?)?.description;
        let cameras = DEVICES.scan(it.rows, &(), None, CAMERAS_TRIED)?.into_iter().map(|(_, row)| row.id);
        try_until_one_allowed(cameras.chain([about.device]), |device| {
            it.dry_run_command(CorrectCamera { device, items: it.require_items()?, reason: placeholder_text() })
        })
    }),
    (Act::ItemWithdraw, |it| it.try_each_item(|item| WithdrawItem { item, reason: placeholder_text() })),
    (Act::QuarantineRelease, |it| it.try_each_item(|item| ReleaseQuarantine { item, reason: placeholder_text() })),
    (Act::CaseBind, |it| {
        it.check_items_not_quarantined()?;
        it.dry_run_command(BindCase { case: parse_case_id(it)?, items: it.require_items()? })
    }),
    (Act::CaseClose, |it| {
        it.dry_run_command(CloseCase {
            case: parse_case_id(it)?,
            outcome: Outcome::Concluded,
            reason: placeholder_text(),
        })
    }),
    (Act::CaseArchive, |it| {
        it.dry_run_command(ArchiveCase { case: parse_case_id(it)?, date: it.now, term: Some(CaseFileTerm::Permanent) })
    }),
    (Act::CaseReopen, |it| it.dry_run_command(ReopenCase { case: parse_case_id(it)?, reason: placeholder_text() })),
    (Act::CaseRenumber, |it| {
        it.dry_run_command(RenumberCase {
            case: parse_case_id(it)?,
            number: it.unused_name()?,
            reason: placeholder_text(),
        })
    }),
    (Act::CaseOffer, |it| {
        let row = case::read(it.rows, &parse_case_id(it)?)?;
        let mut units = it.all_units()?;
        units.sort_by_key(|unit| unit.id == row.unit);
        try_until_one_allowed(units, |unit| {
            it.dry_run_command(OfferCase {
                case: row.id.clone(),
                to: unit.id,
                reason: placeholder_text(),
                document: String::new(),
            })
        })
    }),
    (Act::CaseAccept, |it| {
        it.dry_run_command(AnswerCase {
            case: parse_case_id(it)?,
            offer: it.require_record_seq()?,
            declined: it.is_detail_equal_to("decline")?.then(placeholder_text),
        })
    }),
    (Act::HoldPlace, try_place_hold),
    (Act::HoldRelease, |it| {
        it.dry_run_command(ReleaseHold { hold: it.parse_public_object_id()?, reason: placeholder_text() })
    }),
    (Act::CorrectionPropose, |it| {
        if !it.has_object() {
            let item = it.require_single_item()?;
            let record = RecordSeq(it.parse_detail()?);
            let mistakes = [Mistake::Extension(item, record), Mistake::Trigger(item, record)];
            return try_until_one_allowed(mistakes, |mistake| {
                it.dry_run_command(ProposeCorrection { mistake, reason: placeholder_text() })
            });
        }
        let mistake = match it.is_detail_equal_to("term")? {
            true => Mistake::Archive(
                parse_case_id(it)?,
                it.require_record_seq()?,
                CaseArchiving { date: it.now, term: CaseFileTerm::Permanent },
            ),
            false => Mistake::Binding(parse_case_id(it)?, it.require_single_item()?),
        };
        it.dry_run_command(ProposeCorrection { mistake, reason: placeholder_text() })
    }),
    (Act::CorrectionApprove, |it| it.dry_run_command(ApproveCorrection { correction: it.parse_public_object_id()? })),
    (Act::CorrectionWithdraw, |it| {
        it.dry_run_command(WithdrawCorrection { correction: it.parse_public_object_id()?, reason: placeholder_text() })
    }),
    (Act::DisposalPropose, |it| {
        let items = it.require_items()?.into_iter().map(|item| ProposedItem { item, basis: String::new() }).collect();
        it.dry_run_command(ProposeDisposal { items, basis: placeholder_text() })
    }),
    (Act::DisposalApprove, |it| it.dry_run_command(ApproveDisposal { batch: parse_batch_id(it)? })),
    (Act::DisposalWithdraw, |it| {
        it.dry_run_command(WithdrawDisposal { batch: parse_batch_id(it)?, reason: placeholder_text() })
    }),
    (Act::DisposalExecute, |it| {
        let batch = parse_batch_id(it)?;
        let supervisors = placeholder_supervisors(it)?;
        let execute = ExecuteDisposal { batch, supervisors, disks: Vec::new(), replicas: Vec::new() };
        treat_not_found_as_undecided(it.dry_run_command(Box::new(execute)))
    }),
    (Act::DisposalSign, |it| match is_object_a_removal(it) {
        true => try_removal_step(it, RemovalStep::Close),
        false => it.dry_run_command(SignDisposal { batch: parse_batch_id(it)? }),
    }),
    (Act::DisposalReplace, |it| {
        let matter = if is_object_a_removal(it) { BatchId(parse_removal_id(it)?.0) } else { parse_batch_id(it)? };
        it.try_people_until_one_allowed(Act::DisposalSign.roles(), |successor| {
            it.dry_run_command(ReplacePerson {
                matter,
                person: it.parse_detail()?,
                successor,
                reason: placeholder_text(),
            })
        })
    }),
    (Act::DisposalResume, |it| {
        let restore = freeze::current_freeze(it.rows)?.map_or(RecordSeq(0), |row| row.restore);
        it.dry_run_command(ResumeDisposal { restore, reason: placeholder_text() })
    }),
    (Act::LossWriteOff, |it| {
        it.dry_run_command(WriteOff { items: it.require_items()?, reason: placeholder_text(), archived_too: false })
    }),
    (Act::SecretPropose, try_propose_removal),
    (Act::SecretApprove, |it| try_removal_step(it, RemovalStep::Approve)),
    (Act::SecretWithdraw, |it| try_removal_step(it, RemovalStep::Withdraw(placeholder_text()))),
    (Act::SecretCopy, |it| {
        try_removal_step(it, RemovalStep::DestroyCopy(it.require_record_seq()?.0, it.now, placeholder_text()))
    }),
    (Act::SecretExecute, |it| {
        let removal = parse_removal_id(it)?;
        let supervisors = placeholder_supervisors(it)?;
        let (disks, replicas, copies) = Default::default();
        treat_not_found_as_undecided(it.dry_run_command(Box::new(ExecuteRemoval {
            removal,
            supervisors,
            disks,
            replicas,
            copies,
        })))
    }),
    (Act::HolderRelease, |it| try_order_copies(it, Verb::Release)),
    (Act::HolderResend, |it| try_order_copies(it, Verb::Resend)),
    (Act::HolderClose, |it| {
        it.dry_run_command(CloseHolder { holder: parse_holder_id(it)?, reason: placeholder_text() })
    }),
];

pub(super) fn parse_case_id(it: &Trial<'_>) -> Result<CaseId, Stop> {
    it.parse_id_noting_visibility(|id| it.require_rights_over_unit(&case::read(it.rows, id)?.unit))
}

/// The codes of a profile's long-term triggers, and a typed one for a profile without a list.
pub(super) fn trigger_codes(profile: &Profile) -> Vec<String> {
    let listed = profile.long_term.iter().flat_map(|long_term| &long_term.triggers);
    listed.map(|trigger| trigger.code.clone()).chain([placeholder_text()]).collect()
}

fn try_lift_restriction(it: &Trial<'_>) -> Result<(), Stop> {
    let item = it.require_single_item()?;
    let records = keeping::protection_in_effect(it.rows, item)?.restrictions.into_iter().map(|(_, row)| Some(row.seq));
    try_until_one_allowed(records.chain([None]), |record| match record {
        Some(_) => it.dry_run_command(LiftRestriction { item, kind: None, record, reason: placeholder_text() }),
        // Without a restriction to name, this gives the refusal.
        None => it.dry_run_command(RestrictItem { item, kind: None, reason: placeholder_text() }),
    })
}

fn try_place_hold(it: &Trial<'_>) -> Result<(), Stop> {
    if it.is_detail_equal_to("widen")? {
        hold::check_rights_over_hold(it.who, &hold::read(it.rows, &it.parse_public_object_id()?)?)?;
        return Err(undecided_refusal());
    }
    let scope = match it.has_object() {
        true => HoldScope { cases: vec![parse_case_id(it)?], ..HoldScope::default() },
        false => HoldScope { items: it.require_items()?, ..HoldScope::default() },
    };
    let authority = placeholder_text();
    let document = placeholder_text();
    let reason = placeholder_text();
    it.dry_run_command(Box::new(PlaceHold { hold: it.unused_name()?, authority, document, reason, scope }))
}

fn parse_batch_id(it: &Trial<'_>) -> Result<BatchId, Stop> {
    it.parse_id_noting_visibility(|id| Ok(require_visible(it.who, &disposal::read_batch(it.rows, *id)?.units)?))
}

/// The second supervisor does not exist, so the rule stops before it goes through the items.
fn placeholder_supervisors(it: &Trial<'_>) -> Result<Vec<PrincipalId>, Stop> {
    Ok(it.named_person()?.into_iter().chain([it.unused_name()?]).collect())
}

fn is_object_a_removal(it: &Trial<'_>) -> bool {
    it.parse_public_object_id::<BatchId>().is_err()
}

fn parse_removal_id(it: &Trial<'_>) -> Result<RemovalId, Stop> {
    it.parse_id_noting_visibility(|id| Ok(require_visible(it.who, &removal::read_removal(it.rows, *id)?.units)?))
}

fn try_removal_step(it: &Trial<'_>, step: RemovalStep) -> Result<(), Stop> {
    it.dry_run_command(StepRemoval { removal: parse_removal_id(it)?, step })
}

fn try_propose_removal(it: &Trial<'_>) -> Result<(), Stop> {
    let [organ, receiver, carrier, basis] = std::array::from_fn(|_| placeholder_text());
    let items = it.require_items()?;
    let form = RemovalForm { organ, receiver, receiver_key: [0; 32], carrier, basis };
    it.try_people_until_one_allowed(Act::SecretExecute.roles(), |executor| {
        it.dry_run_command(Box::new(ProposeRemoval {
            items: items.clone(),
            form: form.clone(),
            executor,
            copies: Vec::new(),
        }))
    })
}

fn parse_holder_id(it: &Trial<'_>) -> Result<HolderId, Stop> {
    it.parse_id_noting_visibility(|id| Ok(holders::read(it.rows, id)?.check_within_unit(it.who)?))
}

fn try_order_copies(it: &Trial<'_>, verb: Verb) -> Result<(), Stop> {
    it.dry_run_command(OrderCopies {
        holder: parse_holder_id(it)?,
        verb,
        copies: vec![it.parse_detail()?],
        reason: placeholder_text(),
    })
}
