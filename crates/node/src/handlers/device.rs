//! The device register. The rules are in `custody::field::device`, `custody::field::keeper` and
//! `custody::field::clearance`.

use strongroom_custody::{
    Fact,
    audit::provision,
    field::{
        clearance::{self, CLEARANCES},
        device::{
            self as register, DEVICE_ENTRIES, history, numbers,
            row::{
                self, AnswerOffer, DeviceCustodyRow, DeviceEvent, DeviceLocation, DockDevice, Docking, OfferDevice,
                StationDockingReport, Way,
            },
        },
        keeper::{CustodianTerm, KEEPERS},
    },
    registers::{
        access::{PRINCIPALS, require_within_unit},
        equipment::{DEVICES, DeviceRow},
    },
};
use strongroom_proto::device::{KeeperTerm as WireTerm, Provision as WireProvision, Tie as WireTie, *};

use super::prelude::*;

service! { device_service_server::DeviceService, caller, asked;
    issue_device(IssueDeviceRequest) records OfferDevice {
        device: parse_device_id(&asked.device_id)?,
        way: Way::Issue,
        to: convert::parse_optional_text("to", &asked.to)?,
        accessories: asked.accessories,
        content: asked.content,
        un_ingested: None,
    };
    hand_over_device(HandOverDeviceRequest) records OfferDevice {
        device: parse_device_id(&asked.device_id)?,
        way: Way::HandOver,
        to: convert::parse_optional_text("to", &asked.to)?,
        accessories: asked.accessories,
        content: asked.content,
        un_ingested: asked.un_ingested,
    };
    return_device(ReturnDeviceRequest) records OfferDevice {
        device: parse_device_id(&asked.device_id)?,
        way: Way::Return,
        to: None,
        accessories: asked.accessories,
        content: asked.content,
        un_ingested: asked.un_ingested,
    };
    answer_offer(AnswerOfferRequest) records AnswerOffer {
        device: parse_device_id(&asked.device_id)?,
        declined: asked.declined.then_some(asked.reason),
    };
    dock_device(DockDeviceRequest) records DockDevice {
        device: parse_device_id(&asked.device_id)?,
        docking: Docking {
            offset_ms: (!asked.clock_unmeasured).then_some(asked.offset_ms),
            against: if asked.clock_unmeasured { String::new() } else { asked.against },
            at_station: Some(StationDockingReport {
                id: asked.docking_id,
                bay: asked.bay,
                at: convert::parse_optional_instant("station_time_unix_ms", asked.station_time_unix_ms)?,
                via_folder: asked.via_folder.then_some(true),
            })
            .filter(|said| *said != StationDockingReport::default()),
            battery_percent: asked.battery_percent.map(parse_battery_percent).transpose()?,
            free_bytes: asked.free_bytes,
            un_ingested: asked.un_ingested,
            shows_time: asked.shows_time,
        },
    };
    number_device(NumberDeviceRequest) records NumberDevice {
        device: parse_device_id(&asked.device_id)?,
        numbers: asked.numbers.iter().map(|number| convert::parse_text("numbers", number)).collect::<Result<_, _>>()?,
    };
    show_device(ShowDeviceRequest) => caller.read_authorized(Act::DeviceLedger, parse_device_id(&asked.device_id)?, show).await?;
    list_entries(ListEntriesRequest) => caller.read_authorized(Act::DeviceLedger, asked, list_register_entries).await?;
    list_device_states(ListDeviceStatesRequest) => caller.read_authorized(Act::DeviceLedger, asked, list_states).await?;
    list_uncollected(ListUncollectedRequest) => caller.read_authorized(Act::DeviceLedger, asked, list_uncollected_devices).await?;
    list_ties(ListTiesRequest) => {
        caller.read_authorized(Act::DeviceLedger, convert::parse_text("principal_id", &asked.principal_id)?, list_device_ties_of_person).await?
    };
    list_keepers(ListKeepersRequest) => {
        caller.read_authorized(Act::UnitList, convert::parse_text("unit_id", &asked.unit_id)?, list_custodian_terms).await?
    };
    list_provisions(ListProvisionsRequest) => caller.read_authorized(Act::DeviceLedger, asked, list_device_officer_ratios).await?;
}

fn parse_device_id(text: &str) -> Result<DeviceId, Refusal> {
    convert::parse_text("device_id", text)
}

fn parse_battery_percent(number: u32) -> Result<u8, Refusal> {
    u8::try_from(number).map_err(|_| Refusal::invalid(msg!("device-battery-field-invalid")))
}

/// The device, if the caller's unit covers it.
fn read_in_own_unit(look: &ReadContext<'_>, id: &DeviceId) -> Result<DeviceRow, Stop> {
    let row = DEVICES.read(look.rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-device", device = id)))?;
    require_within_unit(&look.principal, &row.unit)?;
    Ok(row)
}

fn show(look: &ReadContext<'_>, id: DeviceId) -> Result<ShowDeviceResponse, Stop> {
    let device = read_in_own_unit(look, &id)?;
    let custody = register::read_custody_row(look.rows, &id)?;
    let under_seal = history::is_under_seal(look.rows, &id, &custody.place)?;
    let held = custody.accessories.iter().filter(|one| one.with.as_str() == custody.place.holder());
    let held_accessories = held.map(|one| one.name.clone()).collect();
    let state = device_state_to_wire(&device, custody);
    Ok(ShowDeviceResponse {
        device: Some(DeviceState {
            numbers: to_strings(numbers::device_numbers(look.rows, &id)?),
            under_seal,
            held_accessories,
            ..state
        }),
    })
}

fn list_register_entries(look: &ReadContext<'_>, asked: ListEntriesRequest) -> Result<ListEntriesResponse, Stop> {
    let id = parse_device_id(&asked.device_id)?;
    read_in_own_unit(look, &id)?;
    let after = match asked.first_number.checked_sub(1) {
        Some(before) if asked.page_token.is_empty() => (id.clone(), before).to_bytes(),
        Some(_) | None => asked.page_token.to_vec(),
    };
    let page = Page::from_request(asked.page_size, &after);
    let (entries, next_page_token) = page.fill_from_table(look.rows, &DEVICE_ENTRIES, &id, |key, entry| {
        let mut told = entry_to_wire(u64::from_be_bytes(key_suffix(&DEVICE_ENTRIES, key)?), &entry);
        if matches!(entry.what, DeviceEvent::UnitMoved(..))
            && let Some(moved) = read_move_from_ledger(look.rows, entry.seq)?
        {
            told.details.insert("reason".to_owned(), moved.reason);
            told.details.extend(moved.backdated_to.map(|time| ("backdated_to".to_owned(), time.to_string())));
        }
        Ok(Some(told))
    })?;
    Ok(ListEntriesResponse { entries, next_page_token })
}

/// A collected device (R-004-16) is in the store, so `uncollected` selects the devices that a person holds.
fn list_states(look: &ReadContext<'_>, asked: ListDeviceStatesRequest) -> Result<ListDeviceStatesResponse, Stop> {
    let unit: Option<UnitId> = convert::parse_optional_text("unit_id", &asked.unit_id)?;
    unit.iter().try_for_each(|unit| require_within_unit(&look.principal, unit))?;
    let words = asked.text.to_lowercase();
    let fits = |row: &DeviceRow| {
        let texts = [row.id.as_str(), &row.brand_model, row.asset.as_ref().map_or("", |asset| &asset.asset_no)];
        look.principal.covers_unit(&row.unit)
            && unit.as_ref().is_none_or(|unit| row.unit == *unit)
            && texts.iter().any(|text| text.to_lowercase().contains(&words))
    };
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let (devices, next_page_token) = page.fill_from_table(look.rows, &DEVICES, &(), |_, row| {
        let custody = fits(&row).then(|| register::read_custody_row(look.rows, &row.id)).transpose()?;
        let custody =
            custody.filter(|custody| !asked.uncollected || matches!(custody.place, DeviceLocation::Person(_)));
        Ok(custody.map(|custody| device_state_to_wire(&row, custody)))
    })?;
    Ok(ListDeviceStatesResponse { devices, next_page_token })
}

/// Reads all pages: this call is not paginated, and its callers expect a complete answer.
fn list_uncollected_devices(
    look: &ReadContext<'_>,
    asked: ListUncollectedRequest,
) -> Result<ListUncollectedResponse, Stop> {
    let mut asked = ListDeviceStatesRequest { unit_id: asked.unit_id, uncollected: true, ..Default::default() };
    let mut devices = Vec::new();
    loop {
        let page = list_states(look, asked.clone())?;
        devices.extend(page.devices);
        if page.next_page_token.is_empty() {
            return Ok(ListUncollectedResponse { devices });
        }
        asked.page_token = page.next_page_token;
    }
}

/// Each unit's devices and officers, beside the ratio that its regulation requires.
fn list_device_officer_ratios(
    look: &ReadContext<'_>,
    asked: ListProvisionsRequest,
) -> Result<ListProvisionsResponse, Stop> {
    let unit: Option<UnitId> = convert::parse_optional_text("unit_id", &asked.unit_id)?;
    unit.iter().try_for_each(|unit| require_within_unit(&look.principal, unit))?;
    let wanted = |of: &UnitId| look.principal.covers_unit(of) && unit.as_ref().is_none_or(|unit| unit == of);
    let told = provision::count_equipment_by_unit(look.rows, wanted)?.into_iter().map(|one| WireProvision {
        unit_id: one.unit.to_string(),
        device_types: one.ratio.kinds.iter().map(|kind| kind.name().to_owned()).collect(),
        devices: one.devices,
        officers: one.officers,
        one_for: one.ratio.officers,
        at_least: one.ratio.each_unit,
        rule: one.ratio.source.rule,
        article: one.ratio.source.article,
    });
    Ok(ListProvisionsResponse { provisions: told.collect() })
}

fn list_device_ties_of_person(look: &ReadContext<'_>, person: PrincipalId) -> Result<ListTiesResponse, Stop> {
    let rows = look.rows;
    let row =
        PRINCIPALS.read(rows, &person)?.ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = person)))?;
    if let Some(unit) = &row.unit
        && look.principal.id != person
    {
        require_within_unit(&look.principal, unit)?;
    }
    let ties = clearance::device_ties_of_person(rows, &person)?;
    let cleared = CLEARANCES.scan(rows, &person, None, 1)?.into_iter().next().map(|(_, row)| row);
    Ok(ListTiesResponse {
        ties: ties
            .into_iter()
            .map(|(device, tie)| WireTie { device_id: device.to_string(), kind: tie.name().to_owned() })
            .collect(),
        cleared_unix_ms: cleared.as_ref().map(|row| row.at.0),
        cleared_by: text_or_empty(cleared.as_ref().map(|row| &row.by)),
        cleared_record_seq: cleared.map_or(0, |row| row.seq.0),
    })
}

fn list_custodian_terms(look: &ReadContext<'_>, unit: UnitId) -> Result<ListKeepersResponse, Stop> {
    let row = KEEPERS.read(look.rows, &unit)?.unwrap_or_default();
    let now = look.now()?;
    let custodian = row.custodian_at(now).map(|term| term.seq);
    let term = |term: &CustodianTerm| custodian_term_to_wire(term, custodian == Some(term.seq), now);
    Ok(ListKeepersResponse { terms: row.terms.iter().map(term).collect() })
}

pub(super) fn device_state_to_wire(device: &DeviceRow, row: DeviceCustodyRow) -> DeviceState {
    let asset = device.asset.clone().unwrap_or_default();
    DeviceState {
        device_id: device.id.to_string(),
        unit_id: device.unit.to_string(),
        device_type: device.device_type.name().to_owned(),
        brand_model: device.brand_model.clone(),
        asset_no: asset.asset_no,
        accessories: asset.accessories,
        custodian: text_or_empty(row.custodian.as_ref()),
        place: row.place.name().to_owned(),
        holder: row.place.holder().to_owned(),
        since_unix_ms: row.since.0,
        offer_way: text_or_empty(row.offer.as_ref().map(|offer| offer.way.name())),
        offer_by: text_or_empty(row.offer.as_ref().map(|offer| &offer.by)),
        offer_to: text_or_empty(row.offer.as_ref().and_then(|offer| offer.to.as_ref())),
        fault_open: row.fault.is_some(),
        fault_confirmed: row.fault.is_some_and(|fault| fault.confirmed),
        clock_offset_ms: row.clock.as_ref().map(|clock| clock.offset_ms),
        clock_measured_unix_ms: row.clock.as_ref().map(|clock| clock.measured_at.0),
        clock_against: text_or_empty(row.clock.map(|clock| clock.against)),
        un_ingested: row.un_ingested,
        entry_count: row.entries,
        numbers: Vec::new(),
        under_seal: false,
        held_accessories: Vec::new(),
        owing: to_strings(&row.owing),
        collected_unix_ms: row.collected.as_ref().map(|collected| collected.at.0),
        collected_by: text_or_empty(row.collected.as_ref().map(|collected| &collected.by)),
    }
}

/// What only the record of a camera's move says.
pub(super) struct RecordedMove {
    pub(super) from: String,
    pub(super) reason: String,
    pub(super) backdated_to: Option<UnixMillis>,
}

/// None where a change of units moved the camera.
pub(super) fn read_move_from_ledger(rows: &dyn Rows, seq: RecordSeq) -> Result<Option<RecordedMove>, RowError> {
    let record = super::record::read(rows, seq)?.map(|(_, record)| record);
    Ok(record.filter(|record| record.act == Act::DeviceMove).map(|record| RecordedMove {
        from: record.fact_as_text(Fact::Unit).unwrap_or_default().to_owned(),
        reason: record.fact_as_text(Fact::ReasonGiven).unwrap_or_default().to_owned(),
        backdated_to: record.fact_as_time(Fact::From),
    }))
}

fn entry_to_wire(number: u64, entry: &row::DeviceEntry) -> DeviceEntry {
    let (kind, details) = event_kind_and_details(&entry.what);
    let details = details.into_iter().filter(|(_, text)| !text.is_empty());
    DeviceEntry {
        number,
        at_unix_ms: entry.at.0,
        by: text_or_empty(entry.by.as_ref()),
        record_seq: entry.seq.0,
        kind: kind.to_owned(),
        place: text_or_empty(entry.moved_to.as_ref().map(DeviceLocation::name)),
        holder: text_or_empty(entry.moved_to.as_ref().map(DeviceLocation::holder)),
        details: details.map(|(name, text)| (name.to_owned(), text)).collect(),
        findings: entry.findings.clone(),
    }
}

/// An entry's kind as one word, and its details for people to read.
fn event_kind_and_details(what: &DeviceEvent) -> (&'static str, Vec<(&'static str, String)>) {
    match what {
        DeviceEvent::Registered => ("registered", vec![]),
        DeviceEvent::Offered(offer, accessories, content) => (
            offer.way.name(),
            vec![
                ("to", text_or_empty(offer.to.as_ref())),
                ("accessories", accessories.clone()),
                ("content", content.clone()),
                ("un_ingested", text_or_empty(offer.un_ingested)),
            ],
        ),
        DeviceEvent::Taken(way) => ("accepted", vec![("way", way.name().to_owned())]),
        DeviceEvent::Declined(why) => ("declined", vec![("reason", why.clone())]),
        DeviceEvent::Lost(at, how) => ("lost", vec![("noticed_at", at.to_string()), ("circumstances", how.clone())]),
        DeviceEvent::Restored(note) => ("restored", vec![("note", note.clone())]),
        DeviceEvent::Fault(at, fault, reported_to) => (
            "fault",
            vec![("found_at", at.to_string()), ("fault", fault.clone()), ("reported_to", reported_to.clone())],
        ),
        DeviceEvent::FaultConfirmed(entry) => ("fault-confirmed", vec![("entry", entry.to_string())]),
        DeviceEvent::Repair(count, why) => {
            ("repair", vec![("un_ingested", count.to_string()), ("explanation", why.clone())])
        }
        DeviceEvent::Docked(docking) => (
            "docked",
            vec![
                ("clock_offset_ms", text_or_empty(docking.offset_ms)),
                ("docking", text_or_empty(docking.at_station.as_ref().map(|said| &said.id))),
                ("bay", text_or_empty(docking.at_station.as_ref().map(|said| &said.bay))),
                ("station_time", text_or_empty(docking.at_station.as_ref().and_then(|said| said.at))),
                ("against", docking.against.clone()),
                ("battery_percent", text_or_empty(docking.battery_percent)),
                ("free_bytes", text_or_empty(docking.free_bytes)),
                ("un_ingested", docking.un_ingested.to_string()),
                ("shows_time", text_or_empty(docking.shows_time)),
            ],
        ),
        DeviceEvent::Corrected(entry, field, value, reason) => (
            "corrected",
            vec![
                ("entry", entry.to_string()),
                ("field", field.clone()),
                ("value", value.clone()),
                ("reason", reason.clone()),
            ],
        ),
        DeviceEvent::DockingFinished(docking, un_ingested, deleted) => (
            "docking-finished",
            vec![
                ("docking", docking.clone()),
                ("un_ingested", un_ingested.to_string()),
                ("deleted", text_or_empty(*deleted)),
            ],
        ),
        DeviceEvent::Numbered(numbers) => ("numbered", vec![("numbers", numbers.join(" / "))]),
        DeviceEvent::Custodian(principal) => ("custodian", vec![("custodian", principal.to_string())]),
        DeviceEvent::Sealed(envelope, found_by, reason) => (
            "sealed-secret",
            vec![("envelope", envelope.clone()), ("found_by", found_by.to_string()), ("reason", reason.clone())],
        ),
        DeviceEvent::UnitMoved(from, to) => ("unit-moved", vec![("from", from.to_string()), ("to", to.to_string())]),
    }
}

fn custodian_term_to_wire(term: &CustodianTerm, custodian: bool, now: UnixMillis) -> WireTerm {
    let runs = |until: UnixMillis| term.from <= now && now < until;
    WireTerm {
        principal_id: term.principal.to_string(),
        deputy: term.until.is_some(),
        from_unix_ms: term.from.0,
        until_unix_ms: term.until.map(|until| until.0),
        current: term.until.map_or(custodian, runs),
        record_seq: term.seq.0,
    }
}
