//! Drafts of the acts of daily work: labels, activities, devices, inspections and reports.

use strongroom_custody::{
    field::{
        activity::{
            self,
            row::{CorrectedField, Moment},
        },
        device::row::{Docking, Way},
        exemption::ConsentOffice,
        statement::StatementSubject,
    },
    inspection::{self, CriterionResult, InspectionId, consequence::FaultSubject, draw},
    item,
    registers::{access, equipment::DEVICES},
    rulebook::in_force::{newest_profile, profile_of},
};
use strongroom_profile::figures::Month;

use super::{
    Drafts,
    trial::{Trial, any, hidden, no_item, open, typed_text, up_to_stand_in},
};
use crate::handlers::prelude::*;

pub(super) const DRAFTS: Drafts = &[
    (Act::ItemLabel, |it| {
        let name = || it.detail().unwrap_or_else(|_| typed_text());
        match it.has_object() {
            true => it.decide(LabelActivity { activity: activity(it)?, name: name(), value: typed_text() }),
            false => it.each(|item| LabelItem { item, name: name(), value: typed_text() }),
        }
    }),
    (Act::ActivityPhase, |it| {
        let (name, place) = (typed_text(), typed_text());
        it.decide(AddPhase { activity: activity(it)?, name, place, started_at: it.now, ended_at: None })
    }),
    (Act::ActivityMoment, |it| {
        let row = activity::read(it.rows, &activity(it)?)?;
        let at = it.now.max(row.earliest_start);
        any(Moment::ALL, |moment| {
            it.decide(SetMoment { activity: row.id.clone(), moment, at, reason: typed_text(), delay: None })
        })
    }),
    (Act::ActivityCorrect, |it| {
        it.decide(CorrectActivity {
            activity: activity(it)?,
            to: CorrectedField::Place(typed_text()),
            reason: typed_text(),
        })
    }),
    (Act::ActivityAttach, |it| {
        it.check_unquarantined()?;
        let (activity, detach) = (activity(it)?, it.is("detach")?.then(typed_text));
        it.each(|item| AttachItem {
            activity: activity.clone(),
            item,
            phase: None,
            angle: None,
            detach: detach.clone(),
        })
    }),
    (Act::ActivityInterruption, |it| {
        let (activity, from, to) = (activity(it)?, it.now.plus_ms(-1), it.now);
        let (text, voice_note, statement, reported_to, kept_by, cause) = Default::default();
        let record =
            RecordInterruption { activity, from, to, text, voice_note, statement, reported_to, kept_by, cause };
        it.decide(Box::new(record))
    }),
    (Act::ActivityExempt, exempt),
    (Act::ActivityFile, |it| {
        let (activity, of, number) = (activity(it)?, StatementSubject::Interruption, it.record()?);
        up_to_stand_in(it.decide(FileStatement { activity, of, number, item: no_item(), reported_to: typed_text() }))
    }),
    (Act::ActivityTrigger, |it| {
        let row = activity::read(it.rows, &activity(it)?)?;
        any(super::keeping::triggers(&profile_of(it.rows, &row.unit)?), |code| {
            it.decide(TriggerActivity { activity: row.id.clone(), code, basis: typed_text() })
        })
    }),
    (Act::ActivityDelay, |it| it.decide(AnswerDelay { activity: activity(it)?, delay: it.record()?, refused: None })),
    (Act::NoticeAcknowledge, |it| {
        it.decide(AcknowledgeNotice { unit: it.id()?, notice: it.record()?, opinion: typed_text() })
    }),
    (Act::DeviceIssue, |it| offer(it, Way::Issue)),
    (Act::DeviceHandOver, |it| offer(it, Way::HandOver)),
    (Act::DeviceReturn, |it| offer(it, Way::Return)),
    (Act::DeviceAccept, |it| {
        it.decide(AnswerOffer { device: device(it)?, declined: it.is("decline")?.then(typed_text) })
    }),
    (Act::DeviceReportLoss, |it| {
        it.decide(ReportLoss { device: device(it)?, noticed_at: it.now, circumstances: typed_text() })
    }),
    (Act::DeviceReportFault, |it| {
        it.decide(ReportFault { device: device(it)?, found_at: it.now, fault: typed_text(), reported_to: typed_text() })
    }),
    (Act::DeviceConfirmFault, |it| it.decide(ConfirmFault { device: device(it)? })),
    (Act::DeviceRepair, |it| {
        let (repairer, explanation) = (typed_text(), typed_text());
        it.decide(SendToRepair { device: device(it)?, repairer, un_ingested: Some(0), explanation })
    }),
    (Act::DeviceRestore, |it| it.decide(RestoreDevice { device: device(it)?, note: typed_text() })),
    (Act::DeviceDock, |it| {
        let (offset_ms, against, battery_percent, free_bytes, un_ingested, shows_time, at_station) = Default::default();
        let docking = Docking { offset_ms, against, battery_percent, free_bytes, un_ingested, shows_time, at_station };
        it.decide(DockDevice { device: device(it)?, docking })
    }),
    (Act::DeviceCorrect, |it| {
        let (field, value, reason) = (typed_text(), typed_text(), typed_text());
        it.decide(CorrectEntry { device: device(it)?, entry: it.record()?.0, field, value, reason })
    }),
    (Act::DeviceNumber, |it| it.decide(NumberDevice { device: device(it)?, numbers: Vec::new() })),
    (Act::DeviceMove, |it| {
        let device = device(it)?;
        let (own, mut units) = (DEVICES.read(it.rows, &device)?.map(|row| row.unit), it.units()?);
        units.sort_by_key(|unit| Some(&unit.id) == own.as_ref());
        any(units, |unit| {
            it.decide(MoveDevice { device: device.clone(), to: unit.id, reason: typed_text(), since: None })
        })
    }),
    (Act::SecretSealDevice, |it| {
        let (envelope, found_by, reason) = (typed_text(), it.who.id.clone(), typed_text());
        it.decide(SealDevice { device: device(it)?, envelope, found_by, reason, activity: None })
    }),
    (Act::DrawRecord, |it| inspects_any_unit(it, Act::DrawRecord)),
    (Act::InspectionTarget, |it| match it.items() {
        Ok(items) => it.decide(TargetInspection { items, complaint: typed_text(), reason: typed_text() }),
        Err(_) => inspects_any_unit(it, Act::InspectionTarget),
    }),
    (Act::InspectionResult, enter_result),
    (Act::ReportIssue, issue_report),
    (Act::InspectionRectify, |it| {
        let (of, item) = (inspection(it)?, it.item()?);
        it.decide(AnswerRectification { of, item, entry: it.record()?, done: typed_text() })
    }),
    (Act::ConsequenceEnter, |it| {
        let about =
            if it.has_object() { FaultSubject::Activity(activity(it)?) } else { FaultSubject::Item(it.item()?) };
        let (person, sanction, decided_by, document, reason, corrects) = Default::default();
        it.decide(Box::new(EnterConsequence { about, person, sanction, decided_by, document, reason, corrects }))
    }),
];

fn activity(it: &Trial<'_>) -> Result<strongroom_types::ActivityId, Stop> {
    it.object(|id| it.within(&activity::read(it.rows, id)?.unit))
}

fn exempt(it: &Trial<'_>) -> Result<(), Stop> {
    let row = activity::read(it.rows, &activity(it)?)?;
    let reasons = profile_of(it.rows, &row.unit)?.exemption.map(|asked| asked.reasons).unwrap_or_default();
    it.decide(Box::new(RecordExemption {
        activity: row.id,
        text: typed_text(),
        legal_basis: typed_text(),
        consented_by: typed_text(),
        consent_office: ConsentOffice::OnScene,
        consented_at: it.now,
        work_record: None,
        reported_to: typed_text(),
        cause: reasons.first().map_or_else(typed_text, |reason| reason.code.clone()),
    }))
}

fn device(it: &Trial<'_>) -> Result<DeviceId, Stop> {
    it.object(|id| it.within(&DEVICES.read(it.rows, id)?.ok_or_else(hidden)?.unit))
}

fn offer(it: &Trial<'_>, way: Way) -> Result<(), Stop> {
    let (accessories, content) = Default::default();
    it.decide(OfferDevice { device: device(it)?, way, to: it.named()?, accessories, content, un_ingested: Some(0) })
}

/// Before the items are chosen, only the profiles can be asked who inspects.
fn inspects_any_unit(it: &Trial<'_>, act: Act) -> Result<(), Stop> {
    any(it.own_units()?, |unit| draw::check_inspector(it.rows, it.who, &unit.profile, act))?;
    Err(open())
}

fn inspection(it: &Trial<'_>) -> Result<InspectionId, Stop> {
    let of = it.id().map(|seq| InspectionId::Target(RecordSeq(seq))).or_else(|_| it.id().map(InspectionId::Draw))?;
    it.object(|_: &String| {
        // An officer answers a rectification without seeing the inspection.
        access::authorize(it.rows, &it.who.key, Act::InspectionSheet)?;
        Ok(draw::reaches(it.who, inspection::subject(it.rows, of)?.unit.as_ref())?)
    })?;
    Ok(of)
}

fn enter_result(it: &Trial<'_>) -> Result<(), Stop> {
    let (of, item) = (inspection(it)?, it.item()?);
    let (_, row) = newest_profile(it.rows, &item::sealed(it.rows, item)?.retention.profile)?;
    let heads = row.profile.inspection.iter().flat_map(|inspection| &inspection.heads);
    it.decide(Box::new(RecordResult {
        of,
        item,
        heads: heads.map(|head| (head.code.clone(), CriterionResult { met: true, note: String::new() })).collect(),
        problem: String::new(),
        rectification: None,
        report_period: String::new(),
        corrects: it.record().ok(),
        reason: typed_text(),
    }))
}

/// The month is not counted, so whether an issued report has anything to correct stays open.
fn issue_report(it: &Trial<'_>) -> Result<(), Stop> {
    let (month, unit) = (Month::parse(&it.id::<String>()?)?.start(), it.who.unit.clone());
    match it.decide(IssueReport { month, unit, lines: Vec::new(), corrects: None, reason: String::new() }) {
        Err(Stop::Refused(refusal)) if refusal.reason == Reason::AlreadyExists => Err(open()),
        decided => decided,
    }
}
