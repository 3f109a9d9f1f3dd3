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
    rulebook::in_force::{newest_profile, profile_of_unit},
};
use strongroom_profile::figures::Month;

use super::trial::{
    Drafts, Trial, hidden_refusal, placeholder_item_id, placeholder_text, treat_not_found_as_undecided,
    try_until_one_allowed, undecided_refusal,
};
use crate::handlers::prelude::*;

pub(super) const DRAFTS: Drafts = &[
    (Act::ItemLabel, |it| {
        let name = || it.parse_detail().unwrap_or_else(|_| placeholder_text());
        match it.has_object() {
            true => it.dry_run_command(LabelActivity {
                activity: parse_activity_id(it)?,
                name: name(),
                value: placeholder_text(),
            }),
            false => it.try_each_item(|item| LabelItem { item, name: name(), value: placeholder_text() }),
        }
    }),
    (Act::ActivityPhase, |it| {
        let name = placeholder_text();
        let place = placeholder_text();
        it.dry_run_command(AddPhase {
            activity: parse_activity_id(it)?,
            name,
            place,
            started_at: it.now,
            ended_at: None,
        })
    }),
    (Act::ActivityMoment, |it| {
        let row = activity::read(it.rows, &parse_activity_id(it)?)?;
        let at = it.now.max(row.earliest_start);
        try_until_one_allowed(Moment::ALL, |moment| {
            it.dry_run_command(SetMoment {
                activity: row.id.clone(),
                moment,
                at,
                reason: placeholder_text(),
                delay: None,
            })
        })
    }),
    (Act::ActivityCorrect, |it| {
        it.dry_run_command(CorrectActivity {
            activity: parse_activity_id(it)?,
            to: CorrectedField::Place(placeholder_text()),
            reason: placeholder_text(),
        })
    }),
    (Act::ActivityAttach, |it| {
        it.check_items_not_quarantined()?;
        let activity = parse_activity_id(it)?;
        let detach = it.is_detail_equal_to("detach")?.then(placeholder_text);
        it.try_each_item(|item| AttachItem {
            activity: activity.clone(),
            item,
            phase: None,
            angle: None,
            detach: detach.clone(),
        })
    }),
    (Act::ActivityInterruption, |it| {
        let activity = parse_activity_id(it)?;
        let from = it.now.plus_ms(-1);
        let to = it.now;
        let (text, voice_note, statement, reported_to, kept_by, cause) = Default::default();
        let record =
            RecordInterruption { activity, from, to, text, voice_note, statement, reported_to, kept_by, cause };
        it.dry_run_command(Box::new(record))
    }),
    (Act::ActivityExempt, try_record_exemption),
    (Act::ActivityFile, |it| {
        let activity = parse_activity_id(it)?;
        let of = StatementSubject::Interruption;
        let number = it.require_record_seq()?;
        treat_not_found_as_undecided(it.dry_run_command(FileStatement {
            activity,
            of,
            number,
            item: placeholder_item_id(),
            reported_to: placeholder_text(),
        }))
    }),
    (Act::ActivityTrigger, |it| {
        let row = activity::read(it.rows, &parse_activity_id(it)?)?;
        try_until_one_allowed(super::keeping::trigger_codes(&profile_of_unit(it.rows, &row.unit)?), |code| {
            it.dry_run_command(TriggerActivity { activity: row.id.clone(), code, basis: placeholder_text() })
        })
    }),
    (Act::ActivityDelay, |it| {
        it.dry_run_command(AnswerDelay {
            activity: parse_activity_id(it)?,
            delay: it.require_record_seq()?,
            refused: None,
        })
    }),
    (Act::NoticeAcknowledge, |it| {
        it.dry_run_command(AcknowledgeNotice {
            unit: it.parse_public_object_id()?,
            notice: it.require_record_seq()?,
            opinion: placeholder_text(),
        })
    }),
    (Act::DeviceIssue, |it| try_offer_device(it, Way::Issue)),
    (Act::DeviceHandOver, |it| try_offer_device(it, Way::HandOver)),
    (Act::DeviceReturn, |it| try_offer_device(it, Way::Return)),
    (Act::DeviceAccept, |it| {
        it.dry_run_command(AnswerOffer {
            device: parse_device_id(it)?,
            declined: it.is_detail_equal_to("decline")?.then(placeholder_text),
        })
    }),
    (Act::DeviceReportLoss, |it| {
        it.dry_run_command(ReportLoss {
            device: parse_device_id(it)?,
            noticed_at: it.now,
            circumstances: placeholder_text(),
        })
    }),
    (Act::DeviceReportFault, |it| {
        it.dry_run_command(ReportFault {
            device: parse_device_id(it)?,
            found_at: it.now,
            fault: placeholder_text(),
            reported_to: placeholder_text(),
        })
    }),
    (Act::DeviceConfirmFault, |it| it.dry_run_command(ConfirmFault { device: parse_device_id(it)? })),
    (Act::DeviceRepair, |it| {
        let repairer = placeholder_text();
        let explanation = placeholder_text();
        it.dry_run_command(SendToRepair { device: parse_device_id(it)?, repairer, un_ingested: Some(0), explanation })
    }),
    (Act::DeviceRestore, |it| {
        it.dry_run_command(RestoreDevice { device: parse_device_id(it)?, note: placeholder_text() })
    }),
    (Act::DeviceDock, |it| {
        let (offset_ms, against, battery_percent, free_bytes, un_ingested, shows_time, at_station) = Default::default();
        let docking = Docking { offset_ms, against, battery_percent, free_bytes, un_ingested, shows_time, at_station };
        it.dry_run_command(DockDevice { device: parse_device_id(it)?, docking })
    }),
    (Act::DeviceCorrect, |it| {
        let field = placeholder_text();
        let value = placeholder_text();
        let reason = placeholder_text();
        it.dry_run_command(CorrectEntry {
            device: parse_device_id(it)?,
            entry: it.require_record_seq()?.0,
            field,
            value,
            reason,
        })
    }),
    (Act::DeviceNumber, |it| it.dry_run_command(NumberDevice { device: parse_device_id(it)?, numbers: Vec::new() })),
    (Act::DeviceMove, |it| {
        let device = parse_device_id(it)?;
        let own = DEVICES.read(it.rows, &device)?.map(|row| row.unit);
        let mut units = it.all_units()?;
        units.sort_by_key(|unit| Some(&unit.id) == own.as_ref());
        try_until_one_allowed(units, |unit| {
            it.dry_run_command(MoveDevice {
                device: device.clone(),
                to: unit.id,
                reason: placeholder_text(),
                since: None,
            })
        })
    }),
    (Act::SecretSealDevice, |it| {
        let envelope = placeholder_text();
        let found_by = it.who.id.clone();
        let reason = placeholder_text();
        it.dry_run_command(SealDevice { device: parse_device_id(it)?, envelope, found_by, reason, activity: None })
    }),
    (Act::DrawRecord, |it| check_may_inspect_some_unit(it, Act::DrawRecord)),
    (Act::InspectionTarget, |it| match it.require_items() {
        Ok(items) => {
            it.dry_run_command(TargetInspection { items, complaint: placeholder_text(), reason: placeholder_text() })
        }
        Err(_) => check_may_inspect_some_unit(it, Act::InspectionTarget),
    }),
    (Act::InspectionResult, try_record_result),
    (Act::ReportIssue, try_issue_report),
    (Act::InspectionRectify, |it| {
        let of = parse_inspection_id(it)?;
        let item = it.require_single_item()?;
        it.dry_run_command(AnswerRectification { of, item, entry: it.require_record_seq()?, done: placeholder_text() })
    }),
    (Act::ConsequenceEnter, |it| {
        let about = if it.has_object() {
            FaultSubject::Activity(parse_activity_id(it)?)
        } else {
            FaultSubject::Item(it.require_single_item()?)
        };
        let (person, sanction, decided_by, document, reason, corrects) = Default::default();
        it.dry_run_command(Box::new(EnterConsequence {
            about,
            person,
            sanction,
            decided_by,
            document,
            reason,
            corrects,
        }))
    }),
];

fn parse_activity_id(it: &Trial<'_>) -> Result<strongroom_types::ActivityId, Stop> {
    it.parse_id_noting_visibility(|id| it.require_rights_over_unit(&activity::read(it.rows, id)?.unit))
}

fn try_record_exemption(it: &Trial<'_>) -> Result<(), Stop> {
    let row = activity::read(it.rows, &parse_activity_id(it)?)?;
    let reasons = profile_of_unit(it.rows, &row.unit)?.exemption.map(|asked| asked.reasons).unwrap_or_default();
    it.dry_run_command(Box::new(RecordExemption {
        activity: row.id,
        text: placeholder_text(),
        legal_basis: placeholder_text(),
        consented_by: placeholder_text(),
        consent_office: ConsentOffice::OnScene,
        consented_at: it.now,
        work_record: None,
        reported_to: placeholder_text(),
        cause: reasons.first().map_or_else(placeholder_text, |reason| reason.code.clone()),
    }))
}

fn parse_device_id(it: &Trial<'_>) -> Result<DeviceId, Stop> {
    it.parse_id_noting_visibility(|id| {
        it.require_rights_over_unit(&DEVICES.read(it.rows, id)?.ok_or_else(hidden_refusal)?.unit)
    })
}

fn try_offer_device(it: &Trial<'_>, way: Way) -> Result<(), Stop> {
    let (accessories, content) = Default::default();
    it.dry_run_command(OfferDevice {
        device: parse_device_id(it)?,
        way,
        to: it.named_person()?,
        accessories,
        content,
        un_ingested: Some(0),
    })
}

/// Before the items are chosen, only the profiles can be asked who inspects.
fn check_may_inspect_some_unit(it: &Trial<'_>, act: Act) -> Result<(), Stop> {
    try_until_one_allowed(it.own_units()?, |unit| {
        draw::check_may_draw_or_inspect(it.rows, it.who, &unit.profile, act)
    })?;
    Err(undecided_refusal())
}

fn parse_inspection_id(it: &Trial<'_>) -> Result<InspectionId, Stop> {
    let of = it
        .parse_public_object_id()
        .map(|seq| InspectionId::Target(RecordSeq(seq)))
        .or_else(|_| it.parse_public_object_id().map(InspectionId::Draw))?;
    it.parse_id_noting_visibility(|_: &String| {
        // An officer answers a rectification without seeing the inspection.
        access::authorize(it.rows, &it.who.key, Act::InspectionSheet)?;
        Ok(draw::check_unit_or_agency_rights(it.who, inspection::read_subject(it.rows, of)?.unit.as_ref())?)
    })?;
    Ok(of)
}

fn try_record_result(it: &Trial<'_>) -> Result<(), Stop> {
    let of = parse_inspection_id(it)?;
    let item = it.require_single_item()?;
    let (_, row) = newest_profile(it.rows, &item::read_sealed(it.rows, item)?.retention.profile)?;
    let heads = row.profile.inspection.iter().flat_map(|inspection| &inspection.heads);
    it.dry_run_command(Box::new(RecordResult {
        of,
        item,
        heads: heads.map(|head| (head.code.clone(), CriterionResult { met: true, note: String::new() })).collect(),
        problem: String::new(),
        rectification: None,
        report_period: String::new(),
        corrects: it.require_record_seq().ok(),
        reason: placeholder_text(),
    }))
}

/// The month is not counted, so whether an issued report has anything to correct stays open.
fn try_issue_report(it: &Trial<'_>) -> Result<(), Stop> {
    let month = Month::parse(&it.parse_public_object_id::<String>()?)?.start();
    let unit = it.who.unit.clone();
    match it.dry_run_command(IssueReport { month, unit, lines: Vec::new(), corrects: None, reason: String::new() }) {
        Err(Stop::Refused(refusal)) if refusal.reason == Reason::AlreadyExists => Err(undecided_refusal()),
        decided => decided,
    }
}
