//! The feed of events: the ledger's records, as far as the caller's role and unit may know of them.
//!
//! A cursor names a record by its position, time, commitment and ledger. A restore may lose that record and give its position to
//! another. The feed then goes on at the restore, so the reader misses nothing of the new history.

use prost::Message as _;
use strongroom_custody::{
    Fact, Record,
    field::activity::ACTIVITIES,
    item,
    keeping::{case, correction, hold::HOLDS, transfer::check_rights_over_item_of_unit},
    organisation::restore::{self, RESTORES},
    registers::equipment::DEVICES,
    request,
};
use strongroom_ledger::tree;
use strongroom_proto::event::*;
use strongroom_types::{Cite, CorrectionId, HoldId, UnitId};

use super::{page, prelude::*, record};

service! { event_service_server::EventService, caller, asked;
    list_events(ListEventsRequest) => {
        caller.read_authorized(if asked.audit { Act::LedgerRecords } else { Act::EventList }, asked, list).await?
    };
}

fn list(look: &ReadContext<'_>, asked: ListEventsRequest) -> Result<ListEventsResponse, Stop> {
    let size = tree::size(look.rows)?;
    let mut next = match (asked.after.as_str(), asked.from_now) {
        ("", false) => 0,
        ("", true) => size,
        (after, false) => first_seq_after_cursor(look.rows, after)?,
        (_, true) => return Err(Refusal::invalid(msg!("feed-cursor-and-from-now")).into()),
    };
    let end = size.min(next + page::ROWS_MAX as u64);
    let wanted = page::effective_page_size(asked.page_size);
    let mut events = Vec::new();
    let mut bytes = 0;
    while next < end && events.len() < wanted && bytes < page::BYTES_MAX / 8 {
        let seq = RecordSeq(next);
        if let Some((_, record)) = record::read(look.rows, seq)?
            && let Some(event) =
                if asked.audit { Some(audit_event(look, seq)?) } else { event_of_record(look, &record)? }
        {
            bytes += event.encoded_len() + record.items.len();
            events.push(Event {
                cursor: cursor_at(look.rows, seq)?,
                at_unix_ms: record.wall.0,
                record_seq: seq.0,
                ..event
            });
        }
        next += 1;
    }
    Ok(ListEventsResponse {
        events,
        cursor: cursor_at(look.rows, RecordSeq(next.saturating_sub(1)))?,
        caught_up: next == size,
    })
}

fn audit_event(look: &ReadContext<'_>, seq: RecordSeq) -> Result<Event, Stop> {
    let record = strongroom_proto::catalog::Record {
        record: Bytes::new(),
        salt: Bytes::new(),
        ..record::read_as_wire_without_hidden_texts(look, seq)?
    };
    Ok(Event { kind: "record".to_owned(), audited: Some(record), ..Event::default() })
}

/// The event of a record, with what the caller may see of it. None if it is no event, or none for this caller.
fn event_of_record(look: &ReadContext<'_>, record: &Record) -> Result<Option<Event>, Stop> {
    let rows = look.rows;
    let who = &look.principal;
    let may = |act: Act| who.roles.iter().any(|role| *role == Role::System || act.roles().contains(role));
    let Some((kind, _, subject)) = event_kind_act_and_subject(record).filter(|(_, shown_by, _)| may(*shown_by)) else {
        return Ok(None);
    };
    // Readers have heard only of a correction that was approved.
    if record.act == Act::CorrectionWithdraw
        && correction::read(rows, convert::parse_text("correction", &subject)?)?.approved.is_none()
    {
        return Ok(None);
    }
    let mut items = record.items.clone();
    if let Ok(id) = subject.parse::<RequestId>()
        && kind == "approved"
    {
        let row = request::read(rows, id)?;
        if !super::request::is_visible(look, &row)? {
            return Ok(None);
        }
        items = row.items;
    }
    let numbers: Vec<CaseId> =
        record.fact_as_text(Fact::Case).unwrap_or_default().lines().filter_map(|line| line.parse().ok()).collect();
    let mut event = Event { kind: kind.to_owned(), subject, ..Event::default() };
    for id in &items {
        if item::unit_of(rows, *id)?.is_some_and(|unit| check_rights_over_item_of_unit(rows, who, *id, &unit).is_ok()) {
            event.item_ids.push((*id).into());
        }
    }
    for number in &numbers {
        if case::CASES
            .read(rows, &case::number::current_number(rows, number)?)?
            .is_some_and(|row| who.covers_unit(&row.unit))
        {
            event.case_ids.push(number.to_string());
        }
    }
    let is_system_of_unit = who.roles.contains(&Role::System) && who.unit.is_some();
    let is_shown = match record.fact_as_text(Fact::Hold).and_then(|name| name.parse::<HoldId>().ok()) {
        Some(id) if is_system_of_unit && hold_query_reaches_unit(look, &id)? => true,
        _ if !items.is_empty() || !numbers.is_empty() => !event.item_ids.is_empty() || !event.case_ids.is_empty(),
        // People read every hold. A system of one unit learns only of those that concern it.
        Some(id) if is_system_of_unit => units_named_by_hold(rows, &id)?.iter().any(|unit| who.covers_unit(unit)),
        _ => true,
    };
    Ok(is_shown.then_some(event))
}

/// Whether a query of a hold concerns the reader's unit. One that points to no unit concerns all.
fn hold_query_reaches_unit(look: &ReadContext<'_>, id: &HoldId) -> Result<bool, Stop> {
    let rows = look.rows;
    for query in HOLDS.read(rows, id)?.into_iter().flat_map(|hold| hold.queries) {
        let mut units = Vec::from_iter(query.unit);
        units.extend(query.device.map(|id| DEVICES.read(rows, &id)).transpose()?.flatten().map(|row| row.unit));
        units.extend(query.activity.map(|id| ACTIVITIES.read(rows, &id)).transpose()?.flatten().map(|row| row.unit));
        if units.is_empty() || units.iter().any(|unit| look.principal.covers_unit(unit)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The units whose items and cases a hold names.
fn units_named_by_hold(rows: &dyn Rows, id: &HoldId) -> Result<Vec<UnitId>, Stop> {
    let Some(hold) = HOLDS.read(rows, id)? else { return Ok(Vec::new()) };
    let mut units = Vec::from_iter(hold.unit);
    for id in &hold.cases {
        units.extend(case::CASES.read(rows, id)?.map(|row| row.unit));
    }
    for id in record::read(rows, hold.seq)?.into_iter().flat_map(|(_, record)| record.items) {
        units.extend(item::unit_of(rows, id)?);
    }
    Ok(units)
}

/// The kind of event, the act of reading such things, and the subject.
fn event_kind_act_and_subject(record: &Record) -> Option<(&'static str, Act, String)> {
    let text = |fact| record.fact_as_text(fact).unwrap_or_default().to_owned();
    let is_grant = record.facts.contains_key(&Fact::ValidUntil) && record.facts.contains_key(&Fact::Request);
    Some(match record.act {
        _ if record.refused.is_some() => return None,
        Act::ItemSeal => ("sealed", Act::ItemShow, String::new()),
        Act::CaseBind if record.fact_as_number(Fact::Count) != Some(0) => ("bound", Act::CaseShow, String::new()),
        Act::CorrectionApprove | Act::CorrectionWithdraw if record.fact_as_text(Fact::Mistake) == Some("binding") => {
            let kind = if record.act == Act::CorrectionApprove { "binding-corrected" } else { "bound" };
            (kind, Act::CorrectionList, CorrectionId(record.fact_as_number(Fact::Correction)?).to_string())
        }
        Act::HoldPlace => ("held", Act::HoldShow, text(Fact::Hold)),
        Act::HoldRelease if record.fact_as_text(Fact::State) == Some("released") => {
            ("released", Act::HoldShow, text(Fact::Hold))
        }
        Act::RequestSubmit | Act::RequestApprove | Act::PaperAttest | Act::OralEnter if is_grant => {
            ("approved", Act::RequestShow, text(Fact::Request))
        }
        Act::ItemLose => ("lost", Act::LossList, String::new()),
        Act::ItemRecover => ("recovered", Act::LossList, String::new()),
        // The record of a series names no item: each of its batches has one of its own.
        Act::DisposalExecute if !record.items.is_empty() => ("disposed", Act::DisposalShow, text(Fact::Batch)),
        Act::SecretExecute => ("removed", Act::DisposalShow, String::new()),
        Act::ClusterRestore => ("restored", Act::EventList, String::new()),
        _ => return None,
    })
}

/// Empty if the ledger has no such record.
fn cursor_at(rows: &dyn Rows, seq: RecordSeq) -> Result<String, RowError> {
    let Some(leaf) = tree::find_leaf(rows, seq)? else { return Ok(String::new()) };
    let wall = record::read(rows, seq)?.map_or(leaf.clock, |(_, record)| record.wall);
    Ok(format!("{}-{:x}-{}{}", seq.0, wall.0, hex::encode(&leaf.commitment.as_bytes()[..8]), ledger_identity(rows)?))
}

/// Tells this ledger from that of another cluster, also after a restore.
fn ledger_identity(rows: &dyn Rows) -> Result<String, RowError> {
    Ok(tree::find_leaf(rows, RecordSeq(0))?
        .map(|first| hex::encode(&first.commitment.as_bytes()[..4]))
        .unwrap_or_default())
}

/// The first record that a reader at this cursor has not seen.
fn first_seq_after_cursor(rows: &dyn Rows, after: &str) -> Result<u64, Stop> {
    let unknown =
        || Refusal::new(Reason::InvalidArgument, Cite::NONE, msg!("feed-cursor-unknown"), msg!("hint-feed-cursor"));
    let [seq, wall, _] = after.splitn(4, '-').collect::<Vec<_>>()[..] else { return Err(unknown().into()) };
    let (seq, wall) = seq.parse().ok().zip(i64::from_str_radix(wall, 16).ok()).ok_or_else(unknown)?;
    if seq < tree::size(rows)? && cursor_at(rows, RecordSeq(seq))? == after {
        return Ok(seq + 1);
    }
    if !after.ends_with(&ledger_identity(rows)?) {
        return Err(unknown().into());
    }
    // The oldest restore since then is where the reader's history and this one part. A restore's record has about the
    // time of its backup, so the signatures say when it was. If their clocks were wrong, the newest restore is taken.
    let mut parted = None;
    let trial_ms = strongroom_custody::base::clock::read(rows)?.trial_ms;
    for (_, row) in RESTORES.scan(rows, &(), None, limits::PAGE_ROWS_MAX)?.iter().filter(|(_, row)| row.seq.0 <= seq) {
        let order = record::read(rows, row.seq)?
            .and_then(|(_, record)| restore::read_restore_order(&record.to_bytes()).ok()?);
        let is_since = order.is_some_and(|it| it.signatures.iter().any(|one| one.at.plus_ms(trial_ms).0 > wall));
        if is_since || parted.is_none() {
            parted = Some(row.seq.0);
        }
    }
    parted.ok_or_else(|| unknown().into())
}
