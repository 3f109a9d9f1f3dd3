//! Fills the registers of devices, cases and people from an agency's spreadsheets.
//!
//! A plan changes nothing, and says of each row below the headings what would become of it. An import only adds, so it can be run again.

mod register;
mod sheet;

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt as _, TryStreamExt as _};
use strongroom_client::{Client, ClientError, Failure};
use strongroom_proto::admin::{AddDeviceRequest, RegisterPrincipalRequest};
use strongroom_proto::case::OpenCaseRequest;
use strongroom_types::{Joint, Message, msg, text::folded};

pub use register::Register;
use register::{Headings, Known};

const LOOKUPS_AT_ONCE: usize = 16;

pub struct Plan {
    pub rows: Vec<Row>,
    /// Names the columns that are not read.
    pub note: Option<Message>,
}

pub struct Row {
    /// Its number as the spreadsheet shows it, after the name of its sheet where there are several.
    pub place: String,
    pub name: String,
    /// Its other cells that are read, and the unit that stands for an empty one.
    pub details: String,
    pub state: State,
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
    Device(AddDeviceRequest),
    Case(OpenCaseRequest),
    Person(RegisterPrincipalRequest),
}

/// What would become of each row. `unit` stands for an empty cell.
///
/// # Errors
/// Where the file is no spreadsheet with the register's headings, or the cluster does not answer.
pub async fn plan(client: &Client, register: Register, file: &[u8], unit: &str) -> Result<Plan, Failure> {
    let known = Known::read(client, register, unit).await?;
    let Plan { rows, note } = read(&known, file)?;
    let lookups: Vec<_> = rows.into_iter().map(|row| Box::pin(compared(client, &known, row))).collect();
    Ok(Plan { rows: futures::stream::iter(lookups).buffered(LOOKUPS_AT_ONCE).try_collect().await?, note })
}

/// The plan as if the register were empty.
fn read(known: &Known, file: &[u8]) -> Result<Plan, Failure> {
    let (sheets, mut rows, mut first) = (sheet::read(file)?, Vec::new(), BTreeMap::new());
    let found: Vec<_> = sheets.iter().map(|sheet| Headings::find(known.register, sheet)).collect::<Result<_, _>>()?;
    let no_headings = |found: Option<&Result<Headings, Message>>| {
        let lacks = found.and_then(|found| found.as_ref().err()).cloned();
        lacks.unwrap_or_else(|| msg!("import-no-headings", headings = known.register.headings()))
    };
    let headless = |place, found| Row {
        place,
        name: String::new(),
        details: String::new(),
        state: State::Bad(no_headings(found)),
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
            let above = found.range(..=number).next_back().map(|(_, above)| above);
            let Some(Ok(headings)) = above else {
                rows.push(headless(place, above));
                continue;
            };
            let (name, details) = headings.shown(cells, &known.usual_unit);
            let state =
                headings.values(cells).and_then(|values| known.entry(&values)).map_or_else(State::Bad, |entry| {
                    match first.entry(folded(&name)).or_insert_with(|| (place.clone(), entry.clone())) {
                        (row, _) if *row == place => State::New(entry),
                        // Two people can have one name, office and unit.
                        (row, Entry::Person(_)) => {
                            State::Bad(namesake(msg!("import-name-repeats", row = row.as_str()), &name))
                        }
                        (_, earlier) if *earlier == entry => State::Present,
                        (row, _) => State::Bad(msg!("import-row-repeats", row = row.as_str())),
                    }
                });
            rows.push(Row { place, name, details, state });
        }
    }
    let unread: BTreeSet<_> = all.iter().flat_map(|headings| &headings.unread).map(String::as_str).collect();
    let headings = Vec::from_iter(unread).join(", ");
    Ok(Plan { rows, note: (!headings.is_empty()).then(|| msg!("import-headings-unread", headings)) })
}

impl Row {
    /// Enters a new row. A refusal makes it a bad one.
    ///
    /// # Errors
    /// What would stop the next row too.
    pub async fn enter(&mut self, client: &Client) -> Result<(), ClientError> {
        let State::New(entry) = &self.state else { return Ok(()) };
        let entered = match entry.clone() {
            Entry::Device(request) => Box::pin(client.ask(request)).await.map(drop),
            Entry::Case(request) => Box::pin(client.ask(request)).await.map(drop),
            Entry::Person(request) => Box::pin(client.decide(request)).await.map(drop),
        };
        self.state = match entered {
            Ok(()) => State::Entered,
            Err(error) => State::Bad(of_one_row(error)?),
        };
        Ok(())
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

    #[must_use]
    pub const fn problem(&self) -> Option<&Message> {
        if let Self::Bad(problem) = self { Some(problem) } else { None }
    }
}

async fn compared(client: &Client, known: &Known, mut row: Row) -> Result<Row, ClientError> {
    let State::New(entry) = &row.state else { return Ok(row) };
    match known.has_same(client, entry).await {
        Ok(None) => {}
        Ok(Some(true)) => row.state = State::Present,
        Ok(Some(false)) if known.register == Register::People => {
            row.state = State::Bad(namesake(msg!("import-row-differs"), &row.name));
        }
        Ok(Some(false)) => row.state = State::Bad(msg!("import-row-differs")),
        Err(error) => row.state = State::Bad(of_one_row(error)?),
    }
    Ok(row)
}

fn namesake(problem: Message, name: &str) -> Message {
    Joint::Semicolon.of([problem, msg!("hint-import-namesake", name)])
}

fn of_one_row(error: ClientError) -> Result<Message, ClientError> {
    let is_of_all = error.is_outage() || error.is(strongroom_types::Reason::RoleNotAllowed);
    error.refusal().filter(|_| !is_of_all).map(|refusal| refusal.message.clone()).ok_or(error)
}
