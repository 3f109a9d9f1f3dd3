//! Fills the registers of devices, cases and people from an agency's spreadsheets. [`matters`] and [`takeover`] read those of
//! its other systems.
//!
//! A plan changes nothing, and says of each row below the headings what would become of it. An import only adds, so it can be run again.

pub mod matters;
mod register;
mod rehearsal;
mod sheet;
mod table;
pub mod takeover;

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt as _, TryStreamExt as _};
use strongroom_client::{Client, ClientError, Failure};
use strongroom_proto::admin::{AddDeviceRequest, ListedPerson, RegisterPeopleRequest, RegisterPrincipalRequest};
use strongroom_proto::case::OpenCaseRequest;
use strongroom_proto::device::IssueDeviceRequest;
use strongroom_proto::plan::step::Call;
use strongroom_types::{Joint, Message, Reason, Refusal, case_number, limits, msg, text::fold_lookalikes};
use tokio::sync::Semaphore;

use register::{Existing, Headings};
pub use register::{Register, UnknownWords};
pub use sheet::{INDEX_PARSER, REGISTER_PARSER};
pub use table::{ColumnChoices, Layout, WordMeanings};

const LOOKUPS_AT_ONCE: usize = 16;
const NOTED_MAX: usize = 20;
/// A call has a time limit. Rows of different calls could only clash by name or card, which `read` has compared.
const REHEARSED_AT_ONCE: usize = 200;
/// A console reads one file at a time, so that files leave it a processor for its pages.
static READING: Semaphore = Semaphore::const_new(1);

pub struct Plan {
    pub rows: Vec<Row>,
    /// Names the columns that are not read, and what else needs a look.
    pub note: Option<Message>,
    pub unknown: UnknownWords,
}

pub struct Row {
    /// Its number as the spreadsheet shows it, after the name of its sheet where there are several.
    pub place: String,
    pub name: String,
    /// Its other cells that are read, and the unit that stands for an empty one.
    pub details: String,
    pub state: State,
    /// The part of a good row that is not entered, and why.
    left_out: Option<Message>,
}

pub enum State {
    New(Entry),
    Entered,
    /// The register, or an earlier row, has it just so.
    Present,
    Bad(Message),
}

#[derive(Clone, PartialEq)]
pub enum Entry {
    /// With its user, who may be empty.
    Device(AddDeviceRequest, String),
    Case(OpenCaseRequest),
    Person(ListedPerson),
}

/// Predicts the outcome of each row. `unit` stands for an empty cell.
pub async fn plan_rows(
    client: &Client,
    register: Register,
    file: Vec<u8>,
    (unit, meanings): (&str, &WordMeanings),
) -> Result<Plan, Failure> {
    let known = Existing::fetch(client, register, unit, meanings).await?;
    let turn = READING.acquire().await.expect("it is never closed");
    let reading = tokio::task::spawn_blocking(move || (parse_file_to_plan(&known, &file), known, drop(turn)));
    let (plan, known, ()) =
        reading.await.map_err(|error| Failure::failed(msg!("import-unreadable", error = error.to_string())))?;
    let Plan { rows, note, unknown } = plan?;
    let lookups: Vec<_> =
        rows.into_iter().map(|row| Box::pin(classify_against_existing(client, &known, row))).collect();
    let mut rows: Vec<_> = futures::stream::iter(lookups).buffered(LOOKUPS_AT_ONCE).try_collect().await?;
    let note = join_messages(note, converted_cases_warning(&rows));
    for some in rows.chunks_mut(REHEARSED_AT_ONCE) {
        Box::pin(rehearse_and_mark_bad_rows(client, some)).await?;
    }
    Ok(Plan { rows, note, unknown })
}

/// Names the first new cases whose numbers need a look.
fn converted_cases_warning(rows: &[Row]) -> Option<Message> {
    let new = rows.iter().filter(|row| matches!(row.state, State::New(Entry::Case(_))));
    let cases: Vec<_> =
        new.map(|row| row.name.as_str()).filter(|name| case_number::may_be_spreadsheet_mangled(name)).collect();
    let cases = &cases[..cases.len().min(NOTED_MAX)];
    (!cases.is_empty()).then(|| msg!("import-case-may-be-converted", cases = Joint::Comma.join(cases.iter().copied())))
}

fn join_messages(one: Option<Message>, other: Option<Message>) -> Option<Message> {
    match (one, other) {
        (Some(one), Some(other)) => Some(Joint::Semicolon.join([one, other])),
        (one, other) => one.or(other),
    }
}

/// Gives each new row the refusal that its calls would meet.
async fn rehearse_and_mark_bad_rows(client: &Client, rows: &mut [Row]) -> Result<(), ClientError> {
    let mut calls = Vec::new();
    for row in &*rows {
        let State::New(entry) = &row.state else { continue };
        calls.push(match entry.clone() {
            Entry::Device(request, _) => Call::AddDevice(request),
            Entry::Case(request) => Call::OpenCase(request),
            Entry::Person(person) => {
                Call::RegisterPeople(RegisterPeopleRequest { people: vec![person], ..Default::default() })
            }
        });
        calls.extend(entry.issue_device_request().map(Call::IssueDevice));
    }
    if calls.is_empty() {
        return Ok(());
    }
    let outcomes = rehearsal::rehearse_calls(client, calls).await?.outcomes;
    let mut problems =
        outcomes.iter().map(|outcome| rehearsal::refusal_from_outcome(outcome).as_ref().map(refusal_text_with_remedy));
    for row in rows {
        let State::New(entry) = &row.state else { continue };
        let problem = problems.next().flatten();
        let issue = entry.issue_device_request();
        row.left_out =
            issue.and_then(|it| Some(msg!("import-device-not-issued", user = it.to, why = problems.next()??)));
        if let Some(problem) = problem {
            row.state = State::Bad(problem);
        }
    }
    Ok(())
}

/// The next new people that one signature registers; none where there are no more.
pub fn next_people_batch<'a>(
    rows: impl IntoIterator<Item = &'a mut Row>,
) -> Option<(RegisterPeopleRequest, Vec<&'a mut Row>)> {
    let person = |row: &'a mut Row| match &row.state {
        State::New(Entry::Person(person)) => Some((person.clone(), row)),
        _ => None,
    };
    let (people, rows): (Vec<_>, _) = rows.into_iter().filter_map(person).take(limits::PEOPLE_LISTED_MAX).unzip();
    (!people.is_empty()).then(|| (RegisterPeopleRequest { people, ..Default::default() }, rows))
}

/// Registers the new people by the list. Those of a list that is refused stay new, for [`Row::submit_if_new`] to name the row.
/// Fails only for a missing signature, or an error that would stop each row too.
pub async fn register_people_in_batches(client: &Client, rows: &mut [Row]) -> Result<(), ClientError> {
    while let Some((request, listed)) = next_people_batch(&mut *rows) {
        match Box::pin(client.sign_and_ask(request)).await {
            Ok(_) => listed.into_iter().for_each(|row| row.state = State::Entered),
            Err(error) if error.is_refused_for(Reason::AssentMissing) => return Err(error),
            Err(error) => return row_problem_or_fatal(error).map(drop),
        }
    }
    Ok(())
}

/// The plan as if the register were empty.
fn parse_file_to_plan(known: &Existing, file: &[u8]) -> Result<Plan, Failure> {
    let sheets = sheet::read_register_sheets(file)?;
    let mut rows = Vec::new();
    let mut first = BTreeMap::new();
    let mut unknown = UnknownWords::new();
    let mut cards = BTreeMap::new();
    let mut has_wide_lines = false;
    let found: Vec<_> =
        sheets.iter().map(|sheet| Headings::find_in_each_row(known.register, sheet)).collect::<Result<_, _>>()?;
    let no_headings = |found: Option<&Result<Headings, Message>>| {
        let lacks = found.and_then(|found| found.as_ref().err()).cloned();
        lacks.unwrap_or_else(|| msg!("import-no-headings", headings = known.register.describe_usual_headings()))
    };
    let headless = |place, found| Row {
        place,
        name: String::new(),
        details: String::new(),
        state: State::Bad(no_headings(found)),
        left_out: None,
    };
    let all: Vec<_> = found.iter().flat_map(BTreeMap::values).flatten().collect();
    if all.is_empty() {
        return Err(Failure::failed(no_headings(found.iter().flat_map(BTreeMap::values).next())));
    }
    for (sheet, found) in sheets.iter().zip(&found) {
        let Some((top, _)) = found.iter().find(|(_, headings)| headings.is_ok()) else {
            rows.push(headless(sheet.name.clone(), found.values().next()));
            continue;
        };
        for (number, cells) in sheet.rows.range(top..).filter(|(number, _)| !matches!(found.get(number), Some(Ok(_)))) {
            let place = if sheets.len() > 1 { format!("{}!{number}", sheet.name) } else { number.to_string() };
            let above = found.range(..=number).next_back();
            let Some((heading_row, Ok(headings))) = above else {
                rows.push(headless(place, above.map(|(_, above)| above)));
                continue;
            };
            let (name, details) = headings.row_name_and_summary(cells, &known.usual_unit);
            let is_split = sheet.widths[number].exceeds(sheet.widths[heading_row]);
            has_wide_lines |= sheet.widths[number].fits_only_with_padding(sheet.widths[heading_row]);
            let values = if is_split { Err(msg!("table-row-too-wide")) } else { headings.read_row_values(cells) };
            let state =
                values.and_then(|values| known.parse_entry(&values, &mut unknown)).map_or_else(State::Bad, |entry| {
                    match first.entry(fold_lookalikes(&name)).or_insert_with(|| (place.clone(), entry.clone())) {
                        (row, _) if *row == place => State::New(entry),
                        // Two people can have one name, office and unit.
                        (row, Entry::Person(_)) => {
                            State::Bad(with_namesake_hint(msg!("import-name-repeats", row = row.as_str()), &name))
                        }
                        (_, earlier) if *earlier == entry => State::Present,
                        (row, _) => State::Bad(msg!("import-row-repeats", row = row.as_str())),
                    }
                });
            let earlier = match &state {
                State::New(Entry::Person(person)) if !person.officer_number.is_empty() => {
                    cards.insert(fold_lookalikes(&person.officer_number), place.clone())
                }
                _ => None,
            };
            let state = earlier.map_or(state, |row| State::Bad(msg!("import-card-repeats", row)));
            rows.push(Row { place, name, details, state, left_out: None });
        }
    }
    let unread: BTreeSet<_> = all.iter().flat_map(|headings| &headings.unread).map(String::as_str).collect();
    let headings = Vec::from_iter(unread).join(", ");
    let note = (!headings.is_empty()).then(|| msg!("import-headings-unread", headings));
    Ok(Plan { rows, unknown, note: join_messages(note, has_wide_lines.then(|| msg!("table-lines-wide"))) })
}

impl Row {
    /// Enters a new row. A refusal makes it a bad one. Fails only with an error that would stop the next row too.
    pub async fn submit_if_new(&mut self, client: &Client) -> Result<(), ClientError> {
        let State::New(entry) = &self.state else { return Ok(()) };
        let entered = match entry.clone() {
            Entry::Device(request, _) => {
                Box::pin(add_and_issue_device(client, request, entry.issue_device_request())).await
            }
            Entry::Case(request) => Box::pin(client.ask(request)).await.map(|_| None),
            Entry::Person(person) => Box::pin(register_person(client, person)).await,
        };
        (self.state, self.left_out) = match entered {
            Ok(left_out) => (State::Entered, left_out),
            Err(error) => (State::Bad(row_problem_or_fatal(error)?), None),
        };
        Ok(())
    }

    /// Why it is not entered, or a part of it.
    #[must_use]
    pub const fn problem(&self) -> Option<&Message> {
        if let State::Bad(problem) = &self.state { Some(problem) } else { self.left_out.as_ref() }
    }
}

impl Entry {
    /// The offer of a device to its user.
    fn issue_device_request(&self) -> Option<IssueDeviceRequest> {
        let Self::Device(AddDeviceRequest { device: Some(device), .. }, user) = self else { return None };
        let device_id = device.device_id.clone();
        let to = user.clone();
        (!to.is_empty()).then(|| IssueDeviceRequest { device_id, to, ..Default::default() })
    }
}

/// Issues it to its user, who still has to accept it. The device counts without that.
async fn add_and_issue_device(
    client: &Client,
    request: AddDeviceRequest,
    issue: Option<IssueDeviceRequest>,
) -> Result<Option<Message>, ClientError> {
    client.ask(request).await?;
    let Some(issue) = issue else { return Ok(None) };
    let user = issue.to.clone();
    match client.ask(issue).await {
        Ok(_) => Ok(None),
        Err(error) => Ok(Some(msg!("import-device-not-issued", user, why = row_problem_or_fatal(error)?))),
    }
}

/// Without the number of the card where the cluster takes no list, as during an upgrade.
async fn register_person(client: &Client, person: ListedPerson) -> Result<Option<Message>, ClientError> {
    let ListedPerson { principal_id, roles, unit_id, officer_number } = person.clone();
    let mut left_out = None;
    if !officer_number.is_empty() {
        match client.sign_and_ask(RegisterPeopleRequest { people: vec![person], ..Default::default() }).await {
            Ok(_) => return Ok(None),
            Err(error)
                if error.is_refused_for(Reason::AssentMissing) || error.is_refused_for(Reason::AlreadyExists) =>
            {
                return Err(error);
            }
            Err(error) => left_out = Some(msg!("import-number-not-entered", why = row_problem_or_fatal(error)?)),
        }
    }
    let request = RegisterPrincipalRequest { principal_id, roles, unit_id, passkey_only: true, ..Default::default() };
    client.sign_and_ask(request).await.map(|_| left_out)
}

impl From<sheet::Unread> for Failure {
    fn from(sheet::Unread(cause, remedy): sheet::Unread) -> Self {
        remedy.into_iter().fold(Self::failed(cause), Self::or_hint)
    }
}

impl State {
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::New(_) => "new",
            Self::Entered => "entered",
            Self::Present => "present",
            Self::Bad(_) => "bad",
        }
    }
}

async fn classify_against_existing(client: &Client, known: &Existing, mut row: Row) -> Result<Row, ClientError> {
    let State::New(entry) = &row.state else { return Ok(row) };
    match known.matches_existing_entry(client, entry).await {
        Ok(None) => {
            let doubt = if let Entry::Case(new) = entry {
                table::numbers::why_case_number_doubtful(&new.case_id)
            } else {
                None
            };
            if let Some(doubt) = doubt {
                row.state = State::Bad(doubt);
            }
        }
        Ok(Some(true)) => {
            row.left_out = known.adds_card_to_cardless_person(entry).then(|| msg!("import-card-not-added"));
            row.state = State::Present;
        }
        Ok(Some(false)) if known.register == Register::People => {
            row.state = State::Bad(with_namesake_hint(msg!("import-row-differs"), &row.name));
        }
        Ok(Some(false)) => row.state = State::Bad(msg!("import-row-differs")),
        Err(error) => row.state = State::Bad(row_problem_or_fatal(error)?),
    }
    Ok(row)
}

fn with_namesake_hint(problem: Message, name: &str) -> Message {
    Joint::Semicolon.join([problem, msg!("hint-import-namesake", name)])
}

fn row_problem_or_fatal(error: ClientError) -> Result<Message, ClientError> {
    let is_of_all = error.is_outage() || error.is_refused_for(Reason::RoleNotAllowed);
    match error.refusal() {
        Some(refusal) if !is_of_all => Ok(refusal_text_with_remedy(refusal)),
        _ => Err(error),
    }
}

fn refusal_text_with_remedy(refusal: &Refusal) -> Message {
    Joint::Semicolon.join([&refusal.message, &refusal.remedy].into_iter().filter(|part| !part.is_empty()))
}
