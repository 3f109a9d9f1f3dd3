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

use super::{
    Drafts,
    trial::{Trial, any, open, typed_text, up_to_stand_in},
};
use crate::handlers::{disposal::visible, prelude::*};

/// The last millisecond of the year 9999 in Beijing: no term ends later.
const LATEST: UnixMillis = UnixMillis(253_402_271_999_999);

const CAMERAS_TRIED: usize = 16;

pub(super) const DRAFTS: Drafts = &[
    (Act::ItemExtend, |it| it.each(|item| ExtendItem { item, until: LATEST, reason: typed_text() })),
    (Act::ItemTrigger, |it| {
        let item = it.item()?;
        let (_, row) = newest_profile(it.rows, &item::sealed(it.rows, item)?.retention.profile)?;
        any(triggers(&row.profile), |code| {
            it.decide(TriggerItem { item, code, basis: typed_text(), whole_activity: false })
        })
    }),
    (Act::ItemRestrict, |it| {
        any(RestrictionKind::ALL, |kind| it.each(|item| RestrictItem { item, kind: Some(kind), reason: typed_text() }))
    }),
    (Act::ItemUnrestrict, unrestrict),
    (Act::ItemClassify, |it| {
        any([Class::Open, Class::StateSecret], |class| {
            it.each(|item| ClassifyItem { item, class, basis: typed_text(), lifts: false })
        })
    }),
    (Act::ItemCorrect, |it| {
        let (start, end) = (Some(it.now), Some(it.now));
        it.each(|item| CorrectItem { item, start, end, media_type: None, blanks: None, reason: typed_text() })
    }),
    (Act::ItemCorrectCamera, |it| {
        // Any other camera will do, so only the item is judged.
        let about = item::sealed(it.rows, it.item()?)?.description;
        let cameras = DEVICES.scan(it.rows, &(), None, CAMERAS_TRIED)?.into_iter().map(|(_, row)| row.id);
        any(cameras.chain([about.device]), |device| {
            it.decide(CorrectCamera { device, items: it.items()?, reason: typed_text() })
        })
    }),
    (Act::ItemWithdraw, |it| it.each(|item| WithdrawItem { item, reason: typed_text() })),
    (Act::QuarantineRelease, |it| it.each(|item| ReleaseQuarantine { item, reason: typed_text() })),
    (Act::CaseBind, |it| {
        it.check_unquarantined()?;
        it.decide(BindCase { case: case(it)?, items: it.items()? })
    }),
    (Act::CaseClose, |it| it.decide(CloseCase { case: case(it)?, outcome: Outcome::Concluded, reason: typed_text() })),
    (Act::CaseArchive, |it| {
        it.decide(ArchiveCase { case: case(it)?, date: it.now, term: Some(CaseFileTerm::Permanent) })
    }),
    (Act::CaseReopen, |it| it.decide(ReopenCase { case: case(it)?, reason: typed_text() })),
    (Act::CaseRenumber, |it| it.decide(RenumberCase { case: case(it)?, number: it.unused()?, reason: typed_text() })),
    (Act::CaseOffer, |it| {
        let (row, mut units) = (case::read(it.rows, &case(it)?)?, it.units()?);
        units.sort_by_key(|unit| unit.id == row.unit);
        any(units, |unit| {
            it.decide(OfferCase { case: row.id.clone(), to: unit.id, reason: typed_text(), document: String::new() })
        })
    }),
    (Act::CaseAccept, |it| {
        it.decide(AnswerCase { case: case(it)?, offer: it.record()?, declined: it.is("decline")?.then(typed_text) })
    }),
    (Act::HoldPlace, place_hold),
    (Act::HoldRelease, |it| it.decide(ReleaseHold { hold: it.id()?, reason: typed_text() })),
    (Act::CorrectionPropose, |it| {
        if !it.has_object() {
            let (item, record) = (it.item()?, RecordSeq(it.detail()?));
            let mistakes = [Mistake::Extension(item, record), Mistake::Trigger(item, record)];
            return any(mistakes, |mistake| it.decide(ProposeCorrection { mistake, reason: typed_text() }));
        }
        let mistake = match it.is("term")? {
            true => {
                Mistake::Archive(case(it)?, it.record()?, CaseArchiving { date: it.now, term: CaseFileTerm::Permanent })
            }
            false => Mistake::Binding(case(it)?, it.item()?),
        };
        it.decide(ProposeCorrection { mistake, reason: typed_text() })
    }),
    (Act::CorrectionApprove, |it| it.decide(ApproveCorrection { correction: it.id()? })),
    (Act::CorrectionWithdraw, |it| it.decide(WithdrawCorrection { correction: it.id()?, reason: typed_text() })),
    (Act::DisposalPropose, |it| {
        let items = it.items()?.into_iter().map(|item| ProposedItem { item, basis: String::new() }).collect();
        it.decide(ProposeDisposal { items, basis: typed_text() })
    }),
    (Act::DisposalApprove, |it| it.decide(ApproveDisposal { batch: batch(it)? })),
    (Act::DisposalWithdraw, |it| it.decide(WithdrawDisposal { batch: batch(it)?, reason: typed_text() })),
    (Act::DisposalExecute, |it| {
        let (batch, supervisors) = (batch(it)?, supervisors(it)?);
        let execute = ExecuteDisposal { batch, supervisors, disks: Vec::new(), replicas: Vec::new() };
        up_to_stand_in(it.decide(Box::new(execute)))
    }),
    (Act::DisposalSign, |it| match is_removal(it) {
        true => step(it, RemovalStep::Close),
        false => it.decide(SignDisposal { batch: batch(it)? }),
    }),
    (Act::DisposalReplace, |it| {
        let matter = if is_removal(it) { BatchId(removal(it)?.0) } else { batch(it)? };
        it.anybody(Act::DisposalSign.roles(), |successor| {
            it.decide(ReplacePerson { matter, person: it.detail()?, successor, reason: typed_text() })
        })
    }),
    (Act::DisposalResume, |it| {
        let restore = freeze::in_force(it.rows)?.map_or(RecordSeq(0), |row| row.restore);
        it.decide(ResumeDisposal { restore, reason: typed_text() })
    }),
    (Act::LossWriteOff, |it| it.decide(WriteOff { items: it.items()?, reason: typed_text(), archived_too: false })),
    (Act::SecretPropose, propose_removal),
    (Act::SecretApprove, |it| step(it, RemovalStep::Approve)),
    (Act::SecretWithdraw, |it| step(it, RemovalStep::Withdraw(typed_text()))),
    (Act::SecretCopy, |it| step(it, RemovalStep::DestroyCopy(it.record()?.0, it.now, typed_text()))),
    (Act::SecretExecute, |it| {
        let (removal, supervisors) = (removal(it)?, supervisors(it)?);
        let (disks, replicas, copies) = Default::default();
        up_to_stand_in(it.decide(Box::new(ExecuteRemoval { removal, supervisors, disks, replicas, copies })))
    }),
    (Act::HolderRelease, |it| order(it, Verb::Release)),
    (Act::HolderResend, |it| order(it, Verb::Resend)),
    (Act::HolderClose, |it| it.decide(CloseHolder { holder: holder(it)?, reason: typed_text() })),
];

pub(super) fn case(it: &Trial<'_>) -> Result<CaseId, Stop> {
    it.object(|id| it.within(&case::read(it.rows, id)?.unit))
}

/// The codes of a profile's long-term triggers, and a typed one for a profile without a list.
pub(super) fn triggers(profile: &Profile) -> Vec<String> {
    let listed = profile.long_term.iter().flat_map(|long_term| &long_term.triggers);
    listed.map(|trigger| trigger.code.clone()).chain([typed_text()]).collect()
}

fn unrestrict(it: &Trial<'_>) -> Result<(), Stop> {
    let item = it.item()?;
    let records = keeping::in_effect(it.rows, item)?.restrictions.into_iter().map(|(_, row)| Some(row.seq));
    any(records.chain([None]), |record| match record {
        Some(_) => it.decide(LiftRestriction { item, kind: None, record, reason: typed_text() }),
        // The only way before rules version 6.
        None => it.decide(RestrictItem { item, kind: None, reason: typed_text() }),
    })
}

fn place_hold(it: &Trial<'_>) -> Result<(), Stop> {
    if it.is("widen")? {
        hold::reaches(it.who, &hold::read(it.rows, &it.id()?)?)?;
        return Err(open());
    }
    let scope = match it.has_object() {
        true => HoldScope { cases: vec![case(it)?], ..HoldScope::default() },
        false => HoldScope { items: it.items()?, ..HoldScope::default() },
    };
    let (authority, document, reason) = (typed_text(), typed_text(), typed_text());
    it.decide(Box::new(PlaceHold { hold: it.unused()?, authority, document, reason, scope }))
}

fn batch(it: &Trial<'_>) -> Result<BatchId, Stop> {
    it.object(|id| Ok(visible(it.who, &disposal::read(it.rows, *id)?.units)?))
}

/// The second supervisor does not exist, so the rule stops before it goes through the items.
fn supervisors(it: &Trial<'_>) -> Result<Vec<PrincipalId>, Stop> {
    Ok(it.named()?.into_iter().chain([it.unused()?]).collect())
}

fn is_removal(it: &Trial<'_>) -> bool {
    it.id::<BatchId>().is_err()
}

fn removal(it: &Trial<'_>) -> Result<RemovalId, Stop> {
    it.object(|id| Ok(visible(it.who, &removal::read(it.rows, *id)?.units)?))
}

fn step(it: &Trial<'_>, step: RemovalStep) -> Result<(), Stop> {
    it.decide(StepRemoval { removal: removal(it)?, step })
}

fn propose_removal(it: &Trial<'_>) -> Result<(), Stop> {
    let [organ, receiver, carrier, basis] = std::array::from_fn(|_| typed_text());
    let (items, form) = (it.items()?, RemovalForm { organ, receiver, receiver_key: [0; 32], carrier, basis });
    it.anybody(Act::SecretExecute.roles(), |executor| {
        it.decide(Box::new(ProposeRemoval { items: items.clone(), form: form.clone(), executor, copies: Vec::new() }))
    })
}

fn holder(it: &Trial<'_>) -> Result<HolderId, Stop> {
    it.object(|id| Ok(holders::read(it.rows, id)?.check_reach(it.who)?))
}

fn order(it: &Trial<'_>, verb: Verb) -> Result<(), Stop> {
    it.decide(OrderCopies { holder: holder(it)?, verb, copies: vec![it.detail()?], reason: typed_text() })
}
