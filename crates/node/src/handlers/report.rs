//! Registers, figures and trails. `custody::request::uses` defines a register's lines, `custody::audit::figures` the
//! figures, and `custody::audit::trail` the records of a trail.

mod issued;
mod sums;
pub(super) mod unassigned;
mod unit;
mod walk;

use std::collections::BTreeMap;

use strongroom_custody::{
    Fact, Record, Value,
    audit::{
        figures::{self, FigureEntry},
        trail::{self, Trail},
    },
    base::cluster::{RECORDS_INDEXED, newest_first_key},
    field::activity,
    item,
    keeping::{self, transfer::check_rights_over_item_of_unit},
    registers::{
        access::{PRINCIPALS, require_agency_wide, require_within_unit},
        equipment::DEVICES,
    },
    request::{
        self,
        uses::{self, FilledField, USES},
    },
};
use strongroom_profile::{acts::RequestAct, figures::Figure};
use strongroom_proto::report::{Counted as WireCounted, list_trail_request::Subject, *};

use self::sums::{Scope, Sums};
use self::unit::parse_authorized_unit;
use self::walk::{Among, Period, Place};
use super::{prelude::*, record};

service! { report_service_server::ReportService, caller, asked;
    list_uses(ListUsesRequest) => caller.read_authorized(Act::RegisterShow, asked, list_footage_uses).await?;
    list_figures(ListFiguresRequest) => caller.read_authorized(Act::FiguresShow, asked, list_figures).await?;
    list_stored(ListStoredRequest) => caller.read_authorized(Act::FiguresShow, asked, super::quota::list_stored_bytes_by_unit).await?;
    list_trail(ListTrailRequest) => caller.read_authorized(Act::TrailShow, asked, list_audit_trail).await?;
    issue_report(IssueReportRequest) records caller.read_authorized(Act::ReportIssue, asked, issued::build_issue_command).await?;
    show_report(ShowReportRequest) => caller.read_authorized(Act::FiguresShow, asked, issued::show).await?;
}

/// This many items in a line cost as much as scanning one more row.
const ITEMS_A_ROW: usize = 5;

fn list_footage_uses(look: &ReadContext<'_>, asked: ListUsesRequest) -> Result<ListUsesResponse, Stop> {
    let unit = parse_authorized_unit(look, &asked.unit_id)?;
    let act = Some(asked.act.as_str()).filter(|act| !act.is_empty());
    let act = act.map(|act| {
        convert::parse_choice_by_name("act", act, RequestAct::from_name, &RequestAct::ALL.map(RequestAct::name))
    });
    let act = act.transpose()?;
    let period = Period::new(asked.from_unix_ms, asked.to_unix_ms)?;
    let register = Some(&asked.register).filter(|said| !said.is_empty());
    let register = register.map(|said| uses::find_register_title(look.rows, said)).transpose()?.unwrap_or_default();
    let fits = |used: &Use| {
        act.is_none_or(|act| used.act == act.name())
            && (register.is_empty() || [&used.register, &used.title].contains(&&register))
    };
    let show = |seq, begun: &Record| -> Result<Option<Use>, Stop> {
        let items = items_visible_to_caller(look, unit.as_ref(), &begun.items)?;
        if items.is_empty() || !period.contains(begun.wall) {
            return Ok(None);
        }
        Ok(Some(use_to_wire(look, seq, begun, items)?).filter(fits))
    };
    let place = Place::from_token(asked.page_size, &asked.page_token)?;
    let from = place.resume_seq().map_or_else(|| period.find_last_record_seq(look.rows), Ok)?;
    let page = Page::from_request(asked.page_size, &newest_first_key(from.0.saturating_add(1)).to_bytes());
    let mut next = Some(from);
    let (uses, _) = page.fill_from_table(look.rows, &USES, &(), |key, ()| {
        let seq = RecordSeq(newest_first_key(u64::from_be_bytes(key_suffix(&USES, key)?)));
        next = seq.0.checked_sub(1).map(RecordSeq);
        let Some((_, begun)) = record::read(look.rows, seq)? else { return Ok(None) };
        page.charge_scanned_rows(begun.items.len() / ITEMS_A_ROW);
        if period.begins_well_after(begun.wall) {
            page.end_list();
        }
        show(seq, &begun)
    })?;
    let (uses, next_page_token) = match next {
        Some(next) if next == from && RECORDS_INDEXED.read(look.rows, &())?.is_some() => (uses, Bytes::new()),
        Some(next) if next == from => {
            // Sessions from before the index existed are only in the ledger.
            let is_use = |record: &Record| {
                let is_begun = record.refused.is_none() && [Act::ViewBegin, Act::CopyOutBegin].contains(&record.act);
                is_begun && !record.facts.contains_key(&Fact::Removal)
            };
            let show = |seq, record: &Record| match is_use(record) {
                true => Ok(show(seq, record)?.into_iter().collect()),
                false => Ok(Vec::new()),
            };
            walk::page_of_records(look.rows, &period, from, place.page_size(), show)?
        }
        Some(next) if !page.has_list_ended() => (uses, Place::token_at_record(next)),
        Some(_) | None => (uses, Bytes::new()),
    };
    Ok(ListUsesResponse { uses, next_page_token })
}

/// The items of a session that the caller's rights reach and that belong to the requested unit.
fn items_visible_to_caller(
    look: &ReadContext<'_>,
    asked: Option<&UnitId>,
    items: &[ItemId],
) -> Result<Vec<ItemId>, Stop> {
    if asked.is_none() && look.principal.unit.is_none() {
        return Ok(items.to_vec());
    }
    let mut own = Vec::new();
    for id in items {
        let unit = item::unit_of(look.rows, *id)?;
        if unit.is_some_and(|unit| look.principal.covers_unit(&unit) && asked.is_none_or(|asked| *asked == unit)) {
            own.push(*id);
        }
    }
    Ok(own)
}

fn use_to_wire(look: &ReadContext<'_>, seq: RecordSeq, begun: &Record, items: Vec<ItemId>) -> Result<Use, Stop> {
    let said = |fact| begun.fact_as_text(fact).unwrap_or_default().to_owned();
    let granted = begun.fact_as_text(Fact::Request).and_then(|id| id.parse::<RequestId>().ok());
    let granted = granted.map(|id| request::read(look.rows, id)).transpose()?;
    let session = record::session_begun_by(look.rows, begun)?;
    let end = record::session_end(look.rows, session.as_ref())?;
    let mut shown = Use {
        record_seq: seq.0,
        at_unix_ms: begun.wall.0,
        act: RequestAct::View.name().to_owned(),
        item_ids: item_ids_to_wire(&items),
        by: text_or_empty(begun.stamp.principal.as_ref()),
        reason: said(Fact::ReasonGiven),
        basis: said(Fact::Basis),
        ended_unix_ms: end.map(|end| end.at.0),
        complete: end.is_some_and(|end| end.is_complete),
        ..Use::default()
    };
    let Some(row) = granted else { return Ok(shown) };
    let sees_restricted = keeping::may_see_restricted_text(&look.principal);
    let (registered, entered) = session.map(|session| (session.registered, session.entered)).unwrap_or_default();
    let by = begun.stamp.principal.as_ref();
    let entered = entered.as_ref();
    let told = uses::RegisteredUse {
        seq,
        at: begun.wall,
        by,
        registered: &registered,
        entered,
        items: &items,
        sees_restricted,
    };
    if let Some(line) = uses::build_register_line(look.rows, &row, &told)? {
        let field = |FilledField { name, words, text, typed, typed_for }| Field {
            name,
            words,
            text,
            typed,
            typed_for_item_ids: item_ids_to_wire(&typed_for),
        };
        (shown.register, shown.title) = (line.register, line.title);
        shown.fields = line.fields.into_iter().map(field).collect();
    }
    let approvers = row.approvals.iter().map(|approval| format!("{} ({})", approval.approver, approval.role));
    Ok(Use {
        act: row.act.name().to_owned(),
        request_id: row.id.to_string(),
        requester: row.requester.to_string(),
        approvers: approvers.collect(),
        reason: row.fields.get("reason").cloned().unwrap_or_default(),
        ..shown
    })
}

fn list_figures(look: &ReadContext<'_>, asked: ListFiguresRequest) -> Result<ListFiguresResponse, Stop> {
    let unit = parse_authorized_unit(look, &asked.unit_id)?;
    let figure = Some(asked.figure.as_str()).filter(|figure| !figure.is_empty());
    let figure = figure.map(|figure| {
        convert::parse_choice_by_name("figure", figure, Figure::from_name, &Figure::ALL.map(Figure::name))
    });
    let figure = figure.transpose()?;
    let period = Period::new(Some(asked.from_unix_ms), Some(asked.to_unix_ms))?;
    let fits = |one: &FigureEntry| {
        may_read_unit_figures(look, one.unit.as_ref())
            && (unit.is_none() || one.unit == unit)
            && figure.is_none_or(|figure| one.figure == figure)
            && (asked.person.is_empty() || one.person == asked.person)
    };
    let among = if asked.field_only { Among::Incidents } else { Among::All };
    if asked.summed {
        let scope = Scope { period: &period, unit: unit.as_ref(), among, fits: &fits };
        let mut sums = Sums::default();
        let next_page_token = sums.add_next_page_of_figures(look, &scope, &asked.page_token)?;
        return Ok(ListFiguresResponse { counted: sums.into_wire_counts(), next_page_token });
    }
    let show = |found: Vec<FigureEntry>| found.into_iter().filter(fits).map(figure_entry_to_wire).collect::<Vec<_>>();
    let (counted, next_page_token) = walk::page_of_fieldwork_and_records(
        look,
        (&period, unit.as_ref(), among),
        Place::from_token(asked.page_size, &asked.page_token)?,
        |found| Ok(show(found)),
        |seq, record| Ok(show(figures::figures_of_record(look.rows, seq, record)?)),
    )?;
    Ok(ListFiguresResponse { counted, next_page_token })
}

/// Whether the caller may read this unit's figures. Figures without a unit are for agency-wide callers.
fn may_read_unit_figures(look: &ReadContext<'_>, unit: Option<&UnitId>) -> bool {
    unit.map_or_else(|| look.principal.unit.is_none(), |unit| look.principal.covers_unit(unit))
}

fn figure_entry_to_wire(one: FigureEntry) -> WireCounted {
    WireCounted {
        figure: one.figure.name().to_owned(),
        detail: one.detail,
        unit_id: text_or_empty(one.unit),
        person: one.person,
        at_unix_ms: one.at.0,
        record_seq: one.seq.0,
        activity_id: text_or_empty(one.activity),
        item_id: one.item.map(Into::into).unwrap_or_default(),
        device_id: text_or_empty(one.device),
        request_id: text_or_empty(one.request),
        count: None,
        due_unix_ms: one.due.map(|due| due.0),
    }
}

fn list_audit_trail(look: &ReadContext<'_>, asked: ListTrailRequest) -> Result<ListTrailResponse, Stop> {
    let rows = look.rows;
    let now = look.now()?;
    let period = Period::new(asked.from_unix_ms, asked.to_unix_ms)?;
    let place = Place::from_token(asked.page_size, &asked.page_token)?;
    let (steps, next_page_token) = match convert::require_field("subject", asked.subject)? {
        Subject::ItemId(id) => {
            let id: ItemId = convert::parse_fixed_bytes("item_id", &id)?;
            let unit =
                item::unit_of(rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-sealed-item", item = id)))?;
            check_rights_over_item_of_unit(rows, &look.principal, id, &unit)?;
            trail_page_from_known_records(look, &trail::item_trail(rows, id, now)?, &period, &place)?
        }
        Subject::ActivityId(id) => {
            let row = activity::read(rows, &convert::parse_text("activity_id", &id)?)?;
            require_within_unit(&look.principal, &row.unit)?;
            trail_page_from_known_records(look, &trail::activity_trail(rows, &row, now)?, &period, &place)?
        }
        Subject::DeviceId(id) => {
            let row = DEVICES.read(rows, &convert::parse_text("device_id", &id)?)?;
            let row = row.ok_or_else(|| Refusal::not_found(msg!("the-device", device = id)))?;
            require_within_unit(&look.principal, &row.unit)?;
            let is_of = |one: &FigureEntry| one.device.as_ref() == Some(&row.id);
            trail_page_from_ledger_scan(look, row.id.as_str(), Some(&row.unit), &period, place, is_of)?
        }
        Subject::PrincipalId(id) => {
            let row = PRINCIPALS.read(rows, &convert::parse_text("principal_id", &id)?)?;
            let row = row.ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = id)))?;
            let own = |unit| require_within_unit(&look.principal, unit);
            row.unit.as_ref().map_or_else(|| require_agency_wide(&look.principal), own)?;
            trail_page_from_ledger_scan(look, &id, row.unit.as_ref(), &period, place, |one| one.person == id)?
        }
    };
    Ok(ListTrailResponse { steps, next_page_token })
}

/// A page of a trail whose records are known. Open findings come with the first page.
fn trail_page_from_known_records(
    look: &ReadContext<'_>,
    trail: &Trail,
    period: &Period,
    place: &Place,
) -> Result<(Vec<TrailStep>, Bytes), Stop> {
    let from = place.resume_seq();
    let mut steps = match from {
        None => trail.open.iter().filter(|one| period.contains(one.at)).map(open_finding_to_trail_step).collect(),
        Some(_) => Vec::new(),
    };
    for (looked, seq) in trail.records.range(from.unwrap_or(RecordSeq(0))..).enumerate() {
        if looked >= place.page_size() {
            return Ok((steps, Place::token_at_record(*seq)));
        }
        if let Some((_, record)) = record::read(look.rows, *seq)?.filter(|(_, record)| period.contains(record.wall)) {
            steps.push(record_to_trail_step(look, *seq, &record)?);
        }
    }
    Ok((steps, Bytes::new()))
}

/// A page of a trail found by scanning the ledger for records that hold this name and that the caller may read. Another
/// unit may use the same name.
fn trail_page_from_ledger_scan(
    look: &ReadContext<'_>,
    name: &str,
    unit: Option<&UnitId>,
    period: &Period,
    place: Place,
    is_of: impl Fn(&FigureEntry) -> bool,
) -> Result<(Vec<TrailStep>, Bytes), Stop> {
    let open = |found: Vec<FigureEntry>| {
        found
            .iter()
            .filter(|one| one.figure.is_activity_shortcoming() && is_of(one))
            .map(open_finding_to_trail_step)
            .collect::<Vec<_>>()
    };
    walk::page_of_fieldwork_and_records(
        look,
        (period, unit, Among::All),
        place,
        |found| Ok(open(found)),
        |seq, record| {
            let is_of_it = mentions_name_to_reader(look, record, name)?
                && may_read_unit_figures(look, figures::unit_of_record(look.rows, record)?.as_ref());
            Ok(is_of_it.then(|| record_to_trail_step(look, seq, record)).transpose()?.into_iter().collect())
        },
    )
}

/// A hidden reason is not matched, or a trail would confirm a guess of it.
fn mentions_name_to_reader(look: &ReadContext<'_>, record: &Record, name: &str) -> Result<bool, Stop> {
    if record::hidden_reason_fact(look, record)?.is_some_and(|reason| record.fact_as_text(reason) == Some(name)) {
        return Ok(record.stamp.principal.as_ref().is_some_and(|principal| principal.as_str() == name));
    }
    Ok(trail::record_mentions_name(record, name))
}

fn record_to_trail_step(look: &ReadContext<'_>, seq: RecordSeq, record: &Record) -> Result<TrailStep, Stop> {
    // Digests and signatures are left out: to check them, people need the record itself.
    let for_people = |(fact, value): (&Fact, &Value)| match value {
        Value::Bytes(_) => None,
        _ if [Fact::AssentKey, Fact::AssentTime].contains(fact) => None,
        value => Some((fact.name().to_owned(), value.to_string())).filter(|(_, text)| !text.is_empty()),
    };
    let mut facts: BTreeMap<_, _> = record.facts.iter().filter_map(for_people).collect();
    facts.extend(record::message_facts(record).map(|(name, message)| (name, message.render_english())));
    record::redact_restricted_facts(look, &record.items, &mut facts)?;
    record::redact_restriction_reason(look, record, &mut facts)?;
    record::redact_restricted_fields(look, record, &mut facts)?;
    let mut facts_typed = record::message_facts_to_wire(record);
    record::mask_refusal(look, &mut facts, &mut facts_typed);
    // A form is split into one fact per field.
    if let Some(form) = facts.remove(Fact::Form.name()) {
        let fields = form.lines().filter_map(|line| line.split_once('='));
        facts.extend(fields.map(|(name, text)| (name.to_owned(), text.to_owned())));
    }
    if !record.items.is_empty() {
        facts.insert("items".to_owned(), record.items.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "));
    }
    Ok(TrailStep {
        record_seq: seq.0,
        at_unix_ms: record.wall.0,
        by: text_or_empty(record.stamp.principal.as_ref()),
        act: record.act.name().to_owned(),
        result: record.refused.map_or("done", |reason| reason.name()).to_owned(),
        rule: record.rule.clone(),
        finding: String::new(),
        facts,
        facts_typed,
    })
}

fn open_finding_to_trail_step(one: &FigureEntry) -> TrailStep {
    let facts = [
        ("activity", text_or_empty(one.activity.as_ref())),
        ("device", text_or_empty(one.device.as_ref())),
        ("items", text_or_empty(one.item)),
        ("detail", one.detail.clone()),
    ];
    let facts = facts.into_iter().filter(|(_, text)| !text.is_empty());
    TrailStep {
        record_seq: one.seq.0,
        at_unix_ms: one.at.0,
        by: one.person.clone(),
        finding: one.figure.name().to_owned(),
        facts: facts.map(|(name, text)| (name.to_owned(), text)).collect(),
        ..TrailStep::default()
    }
}
