//! Registers, figures and trails. `custody::request::uses` defines a register's lines, `custody::audit::figures` the
//! figures, and `custody::audit::trail` the records of a trail.

mod issued;
mod sums;
pub(super) mod unassigned;
mod walk;

use std::collections::BTreeMap;

use strongroom_custody::{
    Fact, Record, Value,
    audit::{
        figures::{self, FigureEntry},
        trail::{self, Trail},
    },
    base::cluster::{RECORDS_INDEXED, newest_first},
    field::activity,
    item,
    keeping::{self, transfer::reaches_item},
    registers::{
        access::{PRINCIPALS, whole_agency, within_unit},
        equipment::DEVICES,
    },
    request::{
        self,
        session::{SESSIONS, SessionRow},
        uses::{self, FilledField, USES},
    },
};
use strongroom_profile::{acts::RequestAct, figures::Figure};
use strongroom_proto::report::{Counted as WireCounted, list_trail_request::Subject, *};
use strongroom_types::SessionId;

use self::sums::{Scope, Sums};
use self::walk::{Among, Period, Place};
use super::{prelude::*, record};

service! { report_service_server::ReportService, caller, asked;
    list_uses(ListUsesRequest) => caller.look(Act::RegisterShow, asked, list_of_uses).await?;
    list_figures(ListFiguresRequest) => caller.look(Act::FiguresShow, asked, counted).await?;
    list_stored(ListStoredRequest) => caller.look(Act::FiguresShow, asked, super::quota::stored).await?;
    list_trail(ListTrailRequest) => caller.look(Act::TrailShow, asked, trail).await?;
    issue_report(IssueReportRequest) records caller.look(Act::ReportIssue, asked, issued::counted).await?;
    show_report(ShowReportRequest) => caller.look(Act::FiguresShow, asked, issued::show).await?;
}

/// This many items in a line cost as much as scanning one more row.
const ITEMS_A_ROW: usize = 5;

/// The requested unit, checked against the caller's rights; `None` selects every unit that those reach.
fn unit_asked(look: &ReadContext<'_>, unit_id: &str) -> Result<Option<UnitId>, Refusal> {
    let unit = convert::optional_parsed("unit_id", unit_id)?;
    unit.iter().try_for_each(|unit| within_unit(&look.principal, unit))?;
    Ok(unit)
}

fn list_of_uses(look: &ReadContext<'_>, asked: ListUsesRequest) -> Result<ListUsesResponse, Stop> {
    let unit = unit_asked(look, &asked.unit_id)?;
    let act = Some(asked.act.as_str()).filter(|act| !act.is_empty());
    let act = act.map(|act| convert::one_of("act", act, RequestAct::from_name, &RequestAct::ALL.map(RequestAct::name)));
    let act = act.transpose()?;
    let period = Period::of(asked.from_unix_ms, asked.to_unix_ms)?;
    let register = Some(&asked.register).filter(|said| !said.is_empty());
    let register = register.map(|said| uses::titled(look.rows, said)).transpose()?.unwrap_or_default();
    let fits = |used: &Use| {
        act.is_none_or(|act| used.act == act.name())
            && (register.is_empty() || [&used.register, &used.title].contains(&&register))
    };
    let show = |seq, begun: &Record| -> Result<Option<Use>, Stop> {
        let items = own_items(look, unit.as_ref(), &begun.items)?;
        if items.is_empty() || !period.holds(begun.wall) {
            return Ok(None);
        }
        Ok(Some(used(look, seq, begun, items)?).filter(fits))
    };
    let place = Place::of(asked.page_size, &asked.page_token)?;
    let from = place.seq().map_or_else(|| period.newest(look.rows), Ok)?;
    let page = Page::of(asked.page_size, &newest_first(from.0.saturating_add(1)).to_bytes());
    let mut next = Some(from);
    let (uses, _) = page.fill(look.rows, &USES, &(), |key, ()| {
        let seq = RecordSeq(newest_first(u64::from_be_bytes(key_end(&USES, key)?)));
        next = seq.0.checked_sub(1).map(RecordSeq);
        let Some((_, begun)) = record::read(look.rows, seq)? else { return Ok(None) };
        page.looked_at(begun.items.len() / ITEMS_A_ROW);
        if period.is_before(begun.wall) {
            page.end();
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
            walk::records(look.rows, &period, from, place.size(), show)?
        }
        Some(next) if !page.is_over() => (uses, Place::at(next)),
        Some(_) | None => (uses, Bytes::new()),
    };
    Ok(ListUsesResponse { uses, next_page_token })
}

/// The items of a session that the caller's rights reach and that belong to the requested unit.
fn own_items(look: &ReadContext<'_>, asked: Option<&UnitId>, items: &[ItemId]) -> Result<Vec<ItemId>, Stop> {
    if asked.is_none() && look.principal.unit.is_none() {
        return Ok(items.to_vec());
    }
    let mut own = Vec::new();
    for id in items {
        let unit = item::unit_of(look.rows, *id)?;
        if unit.is_some_and(|unit| look.principal.covers(&unit) && asked.is_none_or(|asked| *asked == unit)) {
            own.push(*id);
        }
    }
    Ok(own)
}

fn used(look: &ReadContext<'_>, seq: RecordSeq, begun: &Record, items: Vec<ItemId>) -> Result<Use, Stop> {
    let said = |fact| begun.text(fact).unwrap_or_default().to_owned();
    let granted = begun.text(Fact::Request).and_then(|id| id.parse::<RequestId>().ok());
    let granted = granted.map(|id| request::read(look.rows, id)).transpose()?;
    let session = begun.bytes(Fact::Session).and_then(|id| SessionId::try_from(id).ok());
    let session = session.map(|id| SESSIONS.read(look.rows, &id)).transpose()?.flatten();
    let (ended, complete) = end_of(look, session.as_ref())?;
    let mut shown = Use {
        record_seq: seq.0,
        at_unix_ms: begun.wall.0,
        act: RequestAct::View.name().to_owned(),
        item_ids: item_ids(&items),
        by: text(begun.stamp.principal.as_ref()),
        reason: said(Fact::ReasonGiven),
        basis: said(Fact::Basis),
        ended_unix_ms: ended.map(|at| at.0),
        complete,
        ..Use::default()
    };
    let Some(row) = granted else { return Ok(shown) };
    let sees_restricted = keeping::sees_restricted(&look.principal);
    let (registered, entered) = session.map(|session| (session.registered, session.entered)).unwrap_or_default();
    let (by, entered) = (begun.stamp.principal.as_ref(), entered.as_ref());
    let told = uses::RegisteredUse {
        seq,
        at: begun.wall,
        by,
        registered: &registered,
        entered,
        items: &items,
        sees_restricted,
    };
    if let Some(line) = uses::line(look.rows, &row, &told)? {
        let field = |FilledField { name, words, text }| Field { name, words, text };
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

/// When a session was ended, and whether everything had arrived.
fn end_of(look: &ReadContext<'_>, session: Option<&SessionRow>) -> Result<(Option<UnixMillis>, bool), Stop> {
    let Some(seq) = session.and_then(|session| session.ended) else { return Ok((None, false)) };
    let Some((_, ended)) = record::read(look.rows, seq)? else { return Ok((None, false)) };
    Ok((Some(ended.wall), ended.facts.get(&Fact::Complete) == Some(&Value::Flag(true))))
}

fn counted(look: &ReadContext<'_>, asked: ListFiguresRequest) -> Result<ListFiguresResponse, Stop> {
    let unit = unit_asked(look, &asked.unit_id)?;
    let figure = Some(asked.figure.as_str()).filter(|figure| !figure.is_empty());
    let figure =
        figure.map(|figure| convert::one_of("figure", figure, Figure::from_name, &Figure::ALL.map(Figure::name)));
    let figure = figure.transpose()?;
    let period = Period::of(Some(asked.from_unix_ms), Some(asked.to_unix_ms))?;
    let fits = |one: &FigureEntry| {
        is_own(look, one.unit.as_ref())
            && (unit.is_none() || one.unit == unit)
            && figure.is_none_or(|figure| one.figure == figure)
            && (asked.person.is_empty() || one.person == asked.person)
    };
    let among = if asked.field_only { Among::Incidents } else { Among::All };
    if asked.summed {
        let (scope, mut sums) = (Scope { period: &period, unit: unit.as_ref(), among, fits: &fits }, Sums::default());
        let next_page_token = sums.add_page(look, &scope, &asked.page_token)?;
        return Ok(ListFiguresResponse { counted: sums.messages(), next_page_token });
    }
    let show = |found: Vec<FigureEntry>| found.into_iter().filter(fits).map(counted_message).collect::<Vec<_>>();
    let (counted, next_page_token) = walk::both(
        look,
        (&period, unit.as_ref(), among),
        Place::of(asked.page_size, &asked.page_token)?,
        |found| Ok(show(found)),
        |seq, record| Ok(show(figures::of_record(look.rows, seq, record)?)),
    )?;
    Ok(ListFiguresResponse { counted, next_page_token })
}

/// Whether the caller may read this unit's figures. Figures without a unit are for agency-wide callers.
fn is_own(look: &ReadContext<'_>, unit: Option<&UnitId>) -> bool {
    unit.map_or_else(|| look.principal.unit.is_none(), |unit| look.principal.covers(unit))
}

fn counted_message(one: FigureEntry) -> WireCounted {
    WireCounted {
        figure: one.figure.name().to_owned(),
        detail: one.detail,
        unit_id: text(one.unit),
        person: one.person,
        at_unix_ms: one.at.0,
        record_seq: one.seq.0,
        activity_id: text(one.activity),
        item_id: one.item.map(Into::into).unwrap_or_default(),
        device_id: text(one.device),
        request_id: text(one.request),
        count: None,
        due_unix_ms: one.due.map(|due| due.0),
    }
}

fn trail(look: &ReadContext<'_>, asked: ListTrailRequest) -> Result<ListTrailResponse, Stop> {
    let (rows, now) = (look.rows, look.now()?);
    let period = Period::of(asked.from_unix_ms, asked.to_unix_ms)?;
    let place = Place::of(asked.page_size, &asked.page_token)?;
    let (steps, next_page_token) = match convert::required("subject", asked.subject)? {
        Subject::ItemId(id) => {
            let id: ItemId = convert::fixed("item_id", &id)?;
            let unit =
                item::unit_of(rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-sealed-item", item = id)))?;
            reaches_item(rows, &look.principal, id, &unit)?;
            known(look, &trail::of_item(rows, id, now)?, &period, &place)?
        }
        Subject::ActivityId(id) => {
            let row = activity::read(rows, &convert::parsed("activity_id", &id)?)?;
            within_unit(&look.principal, &row.unit)?;
            known(look, &trail::of_activity(rows, &row, now)?, &period, &place)?
        }
        Subject::DeviceId(id) => {
            let row = DEVICES.read(rows, &convert::parsed("device_id", &id)?)?;
            let row = row.ok_or_else(|| Refusal::not_found(msg!("the-device", device = id)))?;
            within_unit(&look.principal, &row.unit)?;
            let is_of = |one: &FigureEntry| one.device.as_ref() == Some(&row.id);
            searched(look, row.id.as_str(), Some(&row.unit), &period, place, is_of)?
        }
        Subject::PrincipalId(id) => {
            let row = PRINCIPALS.read(rows, &convert::parsed("principal_id", &id)?)?;
            let row = row.ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = id)))?;
            let own = |unit| within_unit(&look.principal, unit);
            row.unit.as_ref().map_or_else(|| whole_agency(&look.principal), own)?;
            searched(look, &id, row.unit.as_ref(), &period, place, |one| one.person == id)?
        }
    };
    Ok(ListTrailResponse { steps, next_page_token })
}

/// A page of a trail whose records are known. Open findings come with the first page.
fn known(
    look: &ReadContext<'_>,
    trail: &Trail,
    period: &Period,
    place: &Place,
) -> Result<(Vec<TrailStep>, Bytes), Stop> {
    let from = place.seq();
    let mut steps = match from {
        None => trail.open.iter().filter(|one| period.holds(one.at)).map(open_step).collect(),
        Some(_) => Vec::new(),
    };
    for (looked, seq) in trail.records.range(from.unwrap_or(RecordSeq(0))..).enumerate() {
        if looked >= place.size() {
            return Ok((steps, Place::at(*seq)));
        }
        if let Some((_, record)) = record::read(look.rows, *seq)?.filter(|(_, record)| period.holds(record.wall)) {
            steps.push(step(look, *seq, &record)?);
        }
    }
    Ok((steps, Bytes::new()))
}

/// A page of a trail found by scanning the ledger for records that hold this name and that the caller may read. Another
/// unit may use the same name.
fn searched(
    look: &ReadContext<'_>,
    name: &str,
    unit: Option<&UnitId>,
    period: &Period,
    place: Place,
    is_of: impl Fn(&FigureEntry) -> bool,
) -> Result<(Vec<TrailStep>, Bytes), Stop> {
    let open = |found: Vec<FigureEntry>| {
        found.iter().filter(|one| one.figure.stands_open() && is_of(one)).map(open_step).collect::<Vec<_>>()
    };
    walk::both(
        look,
        (period, unit, Among::All),
        place,
        |found| Ok(open(found)),
        |seq, record| {
            let is_of_it =
                trail::speaks_of(record, name) && is_own(look, figures::unit_of(look.rows, record)?.as_ref());
            Ok(is_of_it.then(|| step(look, seq, record)).transpose()?.into_iter().collect())
        },
    )
}

fn step(look: &ReadContext<'_>, seq: RecordSeq, record: &Record) -> Result<TrailStep, Stop> {
    // Digests and signatures are left out: to check them, people need the record itself.
    let for_people = |(fact, value): (&Fact, &Value)| match value {
        Value::Bytes(_) => None,
        _ if [Fact::AssentKey, Fact::AssentTime].contains(fact) => None,
        value => Some((fact.name().to_owned(), value.to_string())).filter(|(_, text)| !text.is_empty()),
    };
    let mut facts: BTreeMap<_, _> = record.facts.iter().filter_map(for_people).collect();
    facts.extend(record::messages(record).map(|(name, message)| (name, message.english())));
    record::hide_words(look, &record.items, &mut facts)?;
    let mut facts_typed = record::typed_facts(record);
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
        by: text(record.stamp.principal.as_ref()),
        act: record.act.name().to_owned(),
        result: record.refused.map_or("done", |reason| reason.name()).to_owned(),
        rule: record.rule.clone(),
        finding: String::new(),
        facts,
        facts_typed,
    })
}

fn open_step(one: &FigureEntry) -> TrailStep {
    let facts = [
        ("activity", text(one.activity.as_ref())),
        ("device", text(one.device.as_ref())),
        ("items", text(one.item)),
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
