//! Daily work: devices, notices, footage that is missing or lacks labels, inspections, items at their end.

use std::collections::BTreeSet;

use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{DeviceId, DrawId, ItemId, PrincipalId, RecordSeq, Role, limits, rows::Key};

use crate::{
    base::step::Stop,
    disposal,
    field::{
        activity::{
            self, ACTIVITIES_BY_UNIT,
            row::{ActivityRow, DELAY_TO_CONFIRM},
        },
        deadline::Deadline,
        delay::AnswerDelay,
        device::{
            DEVICE_CUSTODY, history,
            row::{AnswerOffer, ConfirmFault, DeviceLocation, RestoreDevice},
        },
        late::{self, RecordingDeadlines},
        notice::{self, AcknowledgeNotice, NOTICES},
        report::{self, PreservationStatus},
    },
    inbox::{
        desk::{self, Desk, LIST_COST_MAX, TYPED},
        entry::Entry,
    },
    inspection::{
        self, AnswerRectification, INSPECTION_RESULTS, InspectionId,
        draw::{DRAWS, TARGETS, row::DrawState},
    },
    organisation::{
        enrolment::{ConfirmPasskey, RegisterPasskey},
        help::HELP_NOTES,
        leave::LEAVES_DUE,
    },
    pending::{ACTIVITIES_MS, Group},
    registers::{
        access,
        equipment::DEVICES,
        passkey::{self, PASSKEYS, PasskeyRow, PasskeyState},
        signature::DISOWNED,
        sponsor::{NEW_MS, SPONSORS},
    },
    request::viewlist::VIEW_LISTS,
    rulebook::in_force,
    search::{self, PageRequest, card::IndexPosition, due},
};

/// No act ends the alarm of a disowned signature. It is shown so long after it was raised, and stays in its own list.
const DISOWNED_MS: i64 = 90 * 24 * 3600 * 1000;

pub(super) fn add_help_note_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&HELP_NOTES, &desk.who.id, |desk, _, row| {
        let kind = if row.is_answer { Kind::ReadAnswer } else { Kind::Help };
        let entry = Entry::new(kind, &row.seq.0).with_initiator(&row.by, row.at, row.seq);
        desk.add_entry(Entry { text: row.text, detail: row.page, ..entry }, Act::HelpClose);
        Ok(())
    })
}

pub(super) fn add_viewing_list_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&VIEW_LISTS, &desk.who.id, |desk, _, row| {
        if row.is_open(desk.now) {
            let entry = Entry::new(Kind::ReviewList, &row.seq.0).with_initiator(&row.given_by, row.at, row.seq);
            desk.add_entry(
                Entry { text: row.document, items: row.items.len() as u64, due: Some(row.until), ..entry },
                Act::ListClose,
            );
        }
        Ok(())
    })
}

pub(super) fn add_device_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let mut uncollected = Vec::new();
    desk.for_each_row(&DEVICE_CUSTODY, &(), |desk, key, row| {
        let Some(device) = desk::parse_name_key::<DeviceId>(key) else { return Ok(()) };
        if let Some(offer) = row.offer {
            let entry = Entry { from: Some(offer.by), since: Some(offer.at), ..Entry::new(Kind::TakeDevice, &device) };
            desk.add_entry_by_dry_run(entry, AnswerOffer { device: device.clone(), declined: None }.into())?;
        } else if let DeviceLocation::Person(holder) = row.place
            && desk.has_role(Role::Custodian)
            && row.since < search::start_of_beijing_day(desk.now)
        {
            uncollected.push((row.since, device.clone(), holder));
        }
        let Some(fault) = row.fault.filter(|fault| !fault.confirmed) else { return Ok(()) };
        desk.add_entry_by_dry_run(
            Entry { from: Some(fault.by), ..Entry::new(Kind::ConfirmFault, &device) },
            ConfirmFault { device }.into(),
        )
    })?;
    // Where officers keep their devices overnight there are many. They must not push out what somebody waits for.
    uncollected.sort();
    for (since, device, holder) in uncollected {
        if desk.may_continue_else_mark_cut()
            && let Some(row) = DEVICES.read(desk.rows, &device)?.filter(|row| desk.who.covers_unit(&row.unit))
            && in_force::shared_profile_of_unit(desk.rows, &row.unit)?.profile.collects_devices_daily()
        {
            let entry = Entry { roles: vec![Role::Custodian], ..Entry::new(Kind::CollectDevice, &device) };
            desk.add_entry(
                Entry { from: Some(holder), unit: Some(row.unit), since: Some(since), ..entry },
                Act::DeviceAccept,
            );
        }
    }
    Ok(())
}

pub(super) fn add_sealed_device_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&DEVICE_CUSTODY, &(), |desk, key, row| {
        let Some(device) = desk::parse_name_key::<DeviceId>(key) else { return Ok(()) };
        if !history::is_under_seal(desk.rows, &device, &row.place)? {
            return Ok(());
        }
        let entry = Entry { since: Some(row.since), ..Entry::new(Kind::OpenSealedDevice, &device) };
        desk.add_entry_by_dry_run(entry, RestoreDevice { device, note: TYPED.to_owned() }.into())
    })
}

pub(super) fn add_notice_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    // The head of the agency may answer every notice, but is told only of those about requests.
    let groups = [(Role::Head, Group::Requests), (Role::UnitHead, Group::All)];
    let groups: Vec<_> = groups.into_iter().filter(|(role, _)| desk.has_role(*role)).collect();
    let units = search::resolve_units_to_search(desk.rows, desk.who, None)?;
    for (group, unit) in groups.iter().flat_map(|(_, group)| units.iter().map(move |unit| (group, unit))) {
        desk.for_each_open_row(&NOTICES, (Some(group.clone()), unit), |desk, _, row| {
            if !notice::awaits_review(desk.rows, &row)? {
                return Ok(());
            }
            let (entry, step) = match row.activity {
                Some(activity) if row.finding == DELAY_TO_CONFIRM => (
                    Entry::new(Kind::ConfirmDelay, &activity),
                    AnswerDelay { activity, delay: row.seq, refused: None }.into(),
                ),
                activity => {
                    let about = [
                        activity.map(|id| id.to_string()),
                        row.device.map(|id| id.to_string()),
                        row.request.map(|id| id.to_string()),
                    ];
                    let text = about.into_iter().flatten().collect::<Vec<_>>().join(" ");
                    let step = AcknowledgeNotice { unit: row.unit.clone(), notice: row.seq, opinion: TYPED.to_owned() };
                    (Entry { text, detail: row.finding, ..Entry::new(Kind::ReadNotice, &row.seq.0) }, step.into())
                }
            };
            desk.add_entry_by_dry_run(
                Entry { unit: Some(row.unit), since: Some(row.at), seq: Some(row.seq), ..entry },
                step,
            )
        })?;
    }
    Ok(())
}

pub(super) fn add_recent_activity_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    if ![Role::Recorder, Role::Custodian, Role::UnitHead].into_iter().any(|role| desk.has_role(role)) {
        return Ok(());
    }
    for unit in search::resolve_units_to_search(desk.rows, desk.who, None)? {
        desk.walk_open_raw_rows(ACTIVITIES_BY_UNIT.id, Some(&Group::All), unit.to_bytes(), &mut |desk, _, id| {
            let row = activity::read(desk.rows, &ACTIVITIES_BY_UNIT.decode(id)?)?;
            let is_recent = is_recent_activity(desk, &row);
            if is_recent {
                add_entries_for_activity(desk, &row)?;
            }
            Ok(is_recent)
        })?;
    }
    Ok(())
}

/// Whether [`add_recent_activity_entries`] tells this person of an activity's overdue labels.
pub(super) fn is_told_of_overdue_labels(desk: &Desk<'_>, row: &ActivityRow) -> bool {
    is_recent_activity(desk, row) && (is_officer_of_activity(desk, row) || desk.has_role(Role::UnitHead))
}

const fn is_recent_activity(desk: &Desk<'_>, row: &ActivityRow) -> bool {
    desk.now.ms_since(row.opened_at) < ACTIVITIES_MS
}

fn is_officer_of_activity(desk: &Desk<'_>, row: &ActivityRow) -> bool {
    row.opened_by == desk.who.id || row.officers.iter().any(|officer| officer.name == desk.who.id.as_str())
}

/// Its officers are told at once. The custodian is told of footage that is overdue, the head of the unit of gaps and overdue labels.
fn add_entries_for_activity(desk: &mut Desk<'_>, row: &ActivityRow) -> Result<(), Stop> {
    let is_own = is_officer_of_activity(desk, row);
    let keeps = desk.has_role(Role::Custodian);
    let leads = desk.has_role(Role::UnitHead);
    if !(is_own || keeps || leads) {
        return Ok(());
    }
    let report = report::build_report(desk.rows, row, desk.now)?;
    let entry = |kind, due: Option<&Deadline>| Entry {
        text: format!("{} {}", row.place, row.matter).trim().to_owned(),
        unit: Some(row.unit.clone()),
        due: due.map(|due| due.earliest),
        ..Entry::new(kind, &row.id).with_initiator(&row.opened_by, row.started_at, row.seq)
    };
    let is_overdue = late::is_footage_overdue(&report);
    if (is_own && report.preservation == PreservationStatus::NoFootage) || (is_overdue && (is_own || keeps)) {
        desk.add_entry(entry(Kind::BringIn, report.ingest_due.as_ref()), Act::ActivityAttach);
    }
    let overdue: BTreeSet<_> = RecordingDeadlines::all_for_activity(row, &report)
        .filter(RecordingDeadlines::has_labels_overdue)
        .map(|it| it.id)
        .collect();
    let items = report.unlabelled_items().filter(|item| is_own || (leads && overdue.contains(&item.id))).count() as u64;
    if items > 0 {
        let is_any_reported = report.unlabelled_items().any(|one| !one.item.is_left_out_of_reports());
        let due = if is_any_reported { report.label_due.as_ref() } else { None };
        desk.add_entry(Entry { items, ..entry(Kind::LabelActivity, due) }, Act::ItemLabel);
    }
    if matches!(report.preservation, PreservationStatus::Gaps(_)) && (is_own || leads) {
        desk.add_entry(entry(Kind::ExplainGaps, None), Act::ActivityInterruption);
    }
    Ok(())
}

pub(super) fn add_expired_items_entry(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let now = match disposal::require_trusted_now(desk.rows) {
        // While the clock is not trusted, nothing can be proposed.
        Err(Stop::Refused(_)) => return Ok(()),
        now => now?,
    };
    let page = PageRequest {
        cost_max: LIST_COST_MAX,
        ..PageRequest::new(IndexPosition::default(), limits::DISPOSAL_ITEMS_MAX)
    };
    let (found, next) =
        due::list_expiring_items(desk.rows, &search::resolve_units_to_search(desk.rows, desk.who, None)?, now, page)?;
    desk.is_cut = next.is_some();
    if let Some(first) = found.iter().min_by_key(|one| one.until) {
        let items = found.len() as u64;
        let since = Some(first.until);
        let due = Some(first.review_deadline());
        desk.add_entry(Entry { items, since, due, ..Entry::new(Kind::Appraise, &"") }, Act::DisposalPropose);
    }
    Ok(())
}

pub(super) fn add_inspection_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let mut own = Vec::new();
    desk.for_each_row(&DRAWS, &(), |desk, _, row| {
        if row.inspector == desk.who.id && matches!(row.state, DrawState::Completed(..)) {
            own.push((row.seq, InspectionId::Draw(row.id), row.recorded_at, row.reason));
        }
        Ok(())
    })?;
    desk.for_each_row(&TARGETS, &(), |desk, _, row| {
        // It keeps its items until they have results, so somebody else must take it over.
        let is_left = access::read_principal(desk.rows, &row.inspector)?.is_some_and(|it| it.revoked_at.is_some());
        if row.inspector == desk.who.id
            || (is_left && access::check_rights_over_unit_or_agency(desk.who, row.unit.as_ref()).is_ok())
        {
            own.push((row.seq, InspectionId::Target(row.seq), row.recorded_at, row.reason));
        }
        Ok(())
    })?;
    own.sort_by_key(|(seq, ..)| *seq);
    while let Some((seq, of, at, text)) = own.pop()
        && desk.may_continue_else_mark_cut()
    {
        let items = inspection::build_sheet(desk.rows, of)?.inspectable_count(desk.rows)? as u64;
        if items > 0 {
            let entry = Entry::new(Kind::EnterResults, &format_inspection_id(of)).with_initiator(&desk.who.id, at, seq);
            desk.add_entry(Entry { text, items, ..entry }, Act::InspectionResult);
        }
    }
    Ok(())
}

pub(super) fn add_rectification_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_open_row(&INSPECTION_RESULTS, (None, &()), |desk, key, row| {
        let (Some(asked), None, Some((of, item))) = (row.rectification, row.answered, parse_inspection_result_key(key))
        else {
            return Ok(());
        };
        let me = &desk.who.id;
        let is_late = desk.now > asked.due;
        let entry = Entry::new(Kind::Rectify, &format_inspection_id(of)).with_initiator(&row.by, row.at, row.seq);
        let entry = Entry {
            text: asked.measure,
            problem: row.problem,
            item: Some(item),
            due: Some(asked.due),
            rule: row.rule,
            ..entry
        };
        if asked.responsible == *me || (is_late && desk.has_role(Role::UnitHead)) {
            desk.add_entry_by_dry_run(
                entry,
                AnswerRectification { of, item, entry: row.seq, done: TYPED.to_owned() }.into(),
            )?;
        } else if is_late && row.by == *me {
            desk.add_entry(
                Entry { kind: Kind::UrgeRectification, from: Some(asked.responsible), ..entry },
                Act::InspectionResult,
            );
        } else {
            desk.add_waiting_entry(entry, Act::InspectionRectify);
        }
        Ok(())
    })
}

pub(super) fn add_leaving_person_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    desk.for_each_row(&LEAVES_DUE, &(), |desk, _, person| {
        if let Some(row) = access::pending_leave(desk.rows, &person)?
            && has_rights_over_person(desk, &person)?
        {
            let entry =
                Entry::new(Kind::PrepareLeave, &person).with_initiator(&row.noted.by, row.noted.at, row.noted.seq);
            desk.add_entry(Entry { text: row.reason, due: Some(row.on), ..entry }, Act::PrincipalLeave);
        }
        Ok(())
    })
}

pub(super) fn add_entries_for_all_passkeys(desk: &mut Desk<'_>) -> Result<(), Stop> {
    if [Role::Security, Role::Head, Role::UnitHead].into_iter().any(|role| desk.has_role(role)) {
        return desk.for_each_row(&PASSKEYS, &(), |desk, _, row| add_entry_for_passkey(desk, row));
    }
    passkey::passkeys_of_person(desk.rows, &desk.who.id)?
        .into_iter()
        .try_for_each(|row| add_entry_for_passkey(desk, row))
}

fn add_entry_for_passkey(desk: &mut Desk<'_>, row: PasskeyRow) -> Result<(), Stop> {
    let entry = |kind| Entry { text: row.name.clone(), ..Entry::new(kind, &row.person) };
    let begun = |kind| entry(kind).with_initiator(&row.person, row.at, row.seq);
    let person = row.person.clone();
    let key = row.key;
    match row.state {
        PasskeyState::Offered => {
            desk.add_entry_by_dry_run(begun(Kind::RegisterPasskey), RegisterPasskey { person, key }.into())?
        }
        PasskeyState::Unconfirmed => {
            let entry = Entry { roles: vec![Role::Head, Role::Security], ..begun(Kind::ConfirmPasskey) };
            desk.add_entry_by_dry_run(entry, ConfirmPasskey { person, key }.into())?;
        }
        PasskeyState::Registered
            if row.copied.is_some() && desk.has_role(Role::Security) && has_rights_over_person(desk, &person)? =>
        {
            desk.add_entry(Entry { seq: row.copied, ..entry(Kind::CheckPasskey) }, Act::PasskeyRegister);
        }
        PasskeyState::Registered | PasskeyState::Revoked => {}
    }
    Ok(())
}

/// New certificates of people who end retention or confirm the keys of others: is there such a person, and is it theirs?
pub(super) fn add_new_certificate_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let Some(role) = key_oversight_role(desk) else { return Ok(()) };
    let is_office = |role: &Role| *role == Role::UnitHead || (role.is_person() && role.is_privileged());
    desk.for_each_row(&SPONSORS, &(), |desk, key, row| {
        if let Some(id) = desk::parse_name_key::<PrincipalId>(key)
            .filter(|id| row.is_recent(desk.now) && ![id, &row.by].contains(&&desk.who.id))
            && let Some(person) = access::read_principal(desk.rows, &id)?
            && person.revoked_at.is_none()
            && person.roles.iter().any(is_office)
            && access::check_rights_over_unit_or_agency(desk.who, person.unit.as_ref()).is_ok()
        {
            let entry = Entry::new(Kind::CheckCertificate, &id).with_initiator(&row.by, row.at, row.seq);
            desk.add_entry(Entry { due: Some(row.at.plus_ms(NEW_MS)), roles: vec![role], ..entry }, Act::AssentList);
        }
        Ok(())
    })
}

/// The role in which somebody watches over the keys of others.
fn key_oversight_role(desk: &Desk<'_>) -> Option<Role> {
    [Role::Head, Role::Security, Role::Auditor].into_iter().find(|role| desk.has_role(*role))
}

pub(super) fn add_disowned_signature_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let Some(role) = key_oversight_role(desk) else { return Ok(()) };
    desk.for_each_row(&DISOWNED, &(), |desk, _, row| {
        if desk.now.ms_since(row.disowned_at.unwrap_or(row.at)) < DISOWNED_MS && has_rights_over_person(desk, &row.by)?
        {
            let entry = Entry::new(Kind::CheckDisowned, &row.by).with_initiator(&row.by, row.at, row.seq);
            // It is overdue from the start, and so stands at the top.
            desk.add_entry(Entry { text: row.subject, due: Some(row.at), roles: vec![role], ..entry }, Act::AssentList);
        }
        Ok(())
    })
}

fn has_rights_over_person(desk: &Desk<'_>, person: &PrincipalId) -> Result<bool, Stop> {
    Ok(access::read_principal(desk.rows, person)?
        .is_some_and(|row| access::check_rights_over_unit_or_agency(desk.who, row.unit.as_ref()).is_ok()))
}

fn format_inspection_id(of: InspectionId) -> String {
    match of {
        InspectionId::Draw(draw) => draw.to_string(),
        InspectionId::Target(seq) => seq.0.to_string(),
    }
}

/// Decodes a key of [`INSPECTION_RESULTS`].
fn parse_inspection_result_key(key: &[u8]) -> Option<(InspectionId, ItemId)> {
    let number = u64::from_be_bytes(*key.get(8..)?.first_chunk()?);
    let both = [InspectionId::Draw(DrawId(number)), InspectionId::Target(RecordSeq(number))];
    let of = both.into_iter().find(|of| key.starts_with(&of.to_bytes()))?;
    Some((of, ItemId::new(*key.get(16..)?.first_chunk()?)))
}
