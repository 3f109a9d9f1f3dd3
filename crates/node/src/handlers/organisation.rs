//! Changes of units and departures of people: the commands, and their dry runs.

use strongroom_custody::{
    field::{
        device::row::Tie,
        keeper::CustodianTerm,
        notice::{self, NoticeRow},
    },
    organisation::{
        leave::{self, Tasks},
        unit_change::{self, MovedThing, SuccessorAssignment, SuccessorShare, UnitChange, UnitChangeRow},
    },
    registers::access::{self, LEAVES},
    request::mandate::Mandate,
};
use strongroom_proto::organisation::{
    Moved as WireMoved, Share as WireShare, UnitChange as WireChange, moved::What, unit_change::Change as WireKind, *,
};

use super::prelude::*;

service! { organisation_service_server::OrganisationService, caller, asked;
    propose_unit_change(ProposeUnitChangeRequest) records Box::new(ProposeUnitChange {
        change: parse_unit_change(asked.change)?,
        from: convert::parse_optional_instant("from_unix_ms", asked.from_unix_ms)?,
        basis: asked.basis,
    });
    plan_unit_change(PlanUnitChangeRequest) => caller.read_authorized(Act::UnitPlan, parse_unit_change(asked.change)?, plan_unit_change).await?;
    list_unit_changes(ListUnitChangesRequest) => caller.read_authorized(Act::UnitList, asked, list_waiting_unit_changes).await?;
    list_tasks(ListTasksRequest) => {
        // Everybody who works here may read their own tasks.
        let act = if asked.principal_id.is_empty() { Act::UnitList } else { Act::PrincipalTasks };
        caller.read_authorized(act, asked, list_tasks_waiting_for_person).await?
    };
}

fn plan_unit_change(look: &ReadContext<'_>, change: UnitChange) -> Result<PlanUnitChangeResponse, Stop> {
    let shares = unit_change::count_what_moves(look.rows, &change)?;
    Ok(PlanUnitChangeResponse { shares: shares.iter().map(successor_share_to_wire).collect() })
}

fn list_waiting_unit_changes(
    look: &ReadContext<'_>,
    _: ListUnitChangesRequest,
) -> Result<ListUnitChangesResponse, Stop> {
    let waiting = unit_change::all_waiting(look.rows)?;
    Ok(ListUnitChangesResponse { changes: waiting.iter().map(waiting_change_to_wire).collect() })
}

/// Tasks that wait for a person of the caller's unit. If a successor is named, also the reasons why the person cannot
/// leave.
fn list_tasks_waiting_for_person(look: &ReadContext<'_>, asked: ListTasksRequest) -> Result<ListTasksResponse, Stop> {
    let named = convert::parse_optional_text("principal_id", &asked.principal_id)?;
    let rows = look.rows;
    let id = named.unwrap_or_else(|| look.principal.id.clone());
    let to = convert::parse_optional_text("to_principal_id", &asked.to_principal_id)?;
    let on = convert::parse_optional_instant("on_unix_ms", asked.on_unix_ms)?;
    let person =
        access::read_principal(rows, &id)?.ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = id)))?;
    access::check_rights_over_unit_or_agency(&look.principal, person.unit.as_ref())?;
    let noted = LEAVES.read(rows, &id)?;
    let decidable =
        leave::decidable_requests(rows, &person)?.into_iter().map(|request| build_wire_task("decide", &request, ""));
    // A unit's notices are tasks of each of its heads.
    let notices = match person.roles.contains(&Role::UnitHead) {
        true => notice::waiting_notices(rows, person.unit.as_ref())?,
        false => Vec::new(),
    };
    let notices = notices.iter().map(|row| notice_to_task(look, row)).collect::<Result<Vec<_>, _>>()?;
    let leaving = to.map(|to| LeavePrincipal { person: id, on, to, reason: String::new() });
    let against =
        leaving.map(|leaving| leave::preview_refusal(rows, &look.principal.id, &leaving)).transpose()?.flatten();
    let refusal = against.map(|refusal| refusal.message).unwrap_or_default();
    Ok(ListTasksResponse {
        tasks: tasks_to_wire(&leave::open_tasks(rows, &person)?).into_iter().chain(decidable).chain(notices).collect(),
        refusal: refusal.render_english(),
        refusal_typed: typed::message_to_wire(&refusal),
        leaves_unix_ms: noted.as_ref().map(|row| row.on.0),
        successor_id: text_or_empty(noted.as_ref().map(|row| &row.to)),
        left: noted.is_some_and(|row| row.left.is_some()),
        person: person.id.to_string(),
    })
}

fn tasks_to_wire(tasks: &Tasks) -> Vec<Task> {
    let tie = |(device, tie): &(DeviceId, Tie)| Task {
        settle_first: tie.is_outstanding_obligation(),
        ..build_wire_task("device", device, tie.name())
    };
    let first = |task: Task| Task { settle_first: true, ..task };
    let post = |(unit, term): &(UnitId, CustodianTerm)| match term.until {
        Some(until) => build_wire_task("deputy", unit, &until.to_string()),
        None => build_wire_task("custodian", unit, ""),
    };
    let mandate = |(holder, mandate): &(PrincipalId, Mandate)| {
        build_wire_task(
            mandate.kind.name(),
            holder,
            &format!("{} as {} until {}", mandate.seq, mandate.role, mandate.until),
        )
    };
    let mut told: Vec<_> = tasks.devices.iter().map(tie).collect();
    told.extend(tasks.batches.iter().map(|batch| first(build_wire_task("supervise", batch, ""))));
    told.extend(tasks.removals.iter().map(|removal| first(build_wire_task("removal", removal, ""))));
    told.extend(tasks.successor_of.iter().map(|person| first(build_wire_task("successor", person, ""))));
    told.extend(tasks.posts.iter().map(post));
    told.extend(tasks.mandates.iter().map(mandate));
    told.extend(tasks.device_posts.iter().map(|device| build_wire_task("device-custodian", device, "")));
    told
}

/// A notice as a task, with the command that answers it.
fn notice_to_task(look: &ReadContext<'_>, row: &NoticeRow) -> Result<Task, Stop> {
    let seen = || format!("strongroom register acknowledge {} {}", row.unit, row.seq.0);
    let answer = notice::cli_commands_to_answer(look.rows, row)?.into_iter().next().unwrap_or_else(seen);
    let about = [text_or_empty(row.activity.as_ref()), text_or_empty(row.item), text_or_empty(row.device.as_ref())];
    let about = about.into_iter().find(|about| !about.is_empty()).unwrap_or_else(|| row.unit.to_string());
    Ok(build_wire_task(&row.finding, &about, &answer))
}

fn build_wire_task(kind: &str, subject: &impl ToString, details: &str) -> Task {
    Task { kind: kind.to_owned(), subject: subject.to_string(), details: details.to_owned(), settle_first: false }
}

fn parse_unit_change(asked: Option<WireChange>) -> Result<UnitChange, Refusal> {
    let change = convert::require_field("change", asked)?;
    Ok(match convert::require_field("change.change", change.change)? {
        WireKind::Rename(rename) => UnitChange::Rename(parse_unit_id(&rename.unit_id)?, rename.full_name),
        WireKind::Merge(merge) => {
            UnitChange::Merge(parse_unit_ids(&merge.unit_ids)?, parse_unit_id(&merge.successor_id)?)
        }
        WireKind::Split(split) => UnitChange::Split(
            parse_unit_id(&split.unit_id)?,
            parse_unit_ids(&split.successor_ids)?,
            split.moved.into_iter().map(parse_successor_assignment).collect::<Result<_, _>>()?,
        ),
        WireKind::Abolish(abolish) => {
            UnitChange::Abolish(parse_unit_id(&abolish.unit_id)?, parse_unit_id(&abolish.successor_id)?)
        }
    })
}

fn parse_successor_assignment(asked: WireMoved) -> Result<SuccessorAssignment, Refusal> {
    let what = match convert::require_field("moved.what", asked.what)? {
        What::CaseId(case) => MovedThing::Case(convert::parse_text("moved.case_id", &case)?),
        What::DeviceId(device) => MovedThing::Device(convert::parse_text("moved.device_id", &device)?),
        What::PrincipalId(person) => MovedThing::Person(convert::parse_text("moved.principal_id", &person)?),
    };
    Ok(SuccessorAssignment { what, to: parse_unit_id(&asked.unit_id)? })
}

fn parse_unit_id(text: &str) -> Result<UnitId, Refusal> {
    convert::parse_text("unit_id", text)
}

fn parse_unit_ids(texts: &[String]) -> Result<Vec<UnitId>, Refusal> {
    texts.iter().map(|text| parse_unit_id(text)).collect()
}

fn unit_change_to_wire(change: &UnitChange) -> WireChange {
    let kind = match change {
        UnitChange::Rename(unit, name) => {
            WireKind::Rename(Rename { unit_id: unit.to_string(), full_name: name.clone() })
        }
        UnitChange::Merge(units, to) => {
            WireKind::Merge(Merge { unit_ids: to_strings(units), successor_id: to.to_string() })
        }
        UnitChange::Split(unit, to, moved) => WireKind::Split(Split {
            unit_id: unit.to_string(),
            successor_ids: to_strings(to),
            moved: moved.iter().map(successor_assignment_to_wire).collect(),
        }),
        UnitChange::Abolish(unit, to) => {
            WireKind::Abolish(Abolish { unit_id: unit.to_string(), successor_id: to.to_string() })
        }
    };
    WireChange { change: Some(kind) }
}

fn successor_assignment_to_wire(moved: &SuccessorAssignment) -> WireMoved {
    let what = match &moved.what {
        MovedThing::Case(case) => What::CaseId(case.to_string()),
        MovedThing::Device(device) => What::DeviceId(device.to_string()),
        MovedThing::Person(person) => What::PrincipalId(person.to_string()),
    };
    WireMoved { what: Some(what), unit_id: moved.to.to_string() }
}

fn waiting_change_to_wire(row: &UnitChangeRow) -> WaitingUnitChange {
    WaitingUnitChange {
        change: Some(unit_change_to_wire(&row.change)),
        from_unix_ms: row.from.0,
        basis: row.basis.clone(),
        proposed_by: row.proposed_by.to_string(),
        proposed_at_unix_ms: row.proposed_at.0,
        record_seq: row.seq.0,
        approved_by: text_or_empty(row.approval.as_ref().map(|approval| &approval.approver)),
        effective_at_unix_ms: row.effective_at().map(|at| at.0),
    }
}

fn successor_share_to_wire(share: &SuccessorShare) -> WireShare {
    WireShare {
        from_unit_id: share.from.to_string(),
        to_unit_id: share.to.to_string(),
        people_count: share.counts.people,
        device_count: share.counts.devices,
        case_count: share.counts.cases,
        request_count: share.counts.requests,
        notice_count: share.counts.notices,
    }
}
