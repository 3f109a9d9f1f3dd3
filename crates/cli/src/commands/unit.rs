//! `strongroom unit`: organisational units and what becomes of them.

use clap::{Args, Subcommand};
use serde_json::Value;
use strongroom_client::{Client, Failure};
use strongroom_i18n::{Lang, json};
use strongroom_proto::organisation::moved::What;
use strongroom_proto::organisation::unit_change::Change;
use strongroom_proto::organisation::{self, Abolish, Merge, Moved, Rename, Split, UnitChange, WaitingUnitChange};
use strongroom_proto::{admin, device};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{done, or_empty, some};
use strongroom_types::{
    CaseId, DeviceId, Joint, Message, PrincipalId, ProfileName, ToMessage, UnitId, UnixMillis, message::MessageError,
    msg,
};

#[derive(Debug, Subcommand)]
pub(crate) enum Unit {
    Add {
        unit: UnitId,
        #[arg(long, value_name = "TEXT")]
        name: String,
        #[arg(long)]
        profile: ProfileName,
    },
    List,
    Show {
        unit: UnitId,
    },
    Rename {
        unit: UnitId,
        #[arg(long, value_name = "TEXT")]
        name: String,
        #[command(flatten)]
        terms: Terms,
    },
    Merge {
        #[arg(required = true)]
        units: Vec<UnitId>,
        #[arg(long)]
        into: UnitId,
        #[command(flatten)]
        terms: Terms,
    },
    Split {
        unit: UnitId,
        #[arg(long, required = true)]
        into: Vec<UnitId>,
        #[arg(long = "case", value_name = "CASE=UNIT", value_parser = pair::<CaseId>)]
        cases: Vec<(CaseId, UnitId)>,
        #[arg(long = "device", value_name = "DEVICE=UNIT", value_parser = pair::<DeviceId>)]
        devices: Vec<(DeviceId, UnitId)>,
        #[arg(long = "person", value_name = "NAME=UNIT", value_parser = pair::<PrincipalId>)]
        people: Vec<(PrincipalId, UnitId)>,
        #[command(flatten)]
        terms: Terms,
    },
    Abolish {
        unit: UnitId,
        #[arg(long)]
        successor: UnitId,
        #[command(flatten)]
        terms: Terms,
    },
    Waiting,
    Approve {
        record: u64,
    },
    Withdraw {
        record: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Custodian {
        unit: UnitId,
        principal: PrincipalId,
        #[arg(long)]
        device: Option<DeviceId>,
        #[arg(long, value_name = "TIME")]
        from: Option<UnixMillis>,
    },
    Deputy {
        unit: UnitId,
        principal: PrincipalId,
        #[arg(long, value_name = "TIME")]
        from: Option<UnixMillis>,
        #[arg(long, value_parser = parse::end, value_name = "TIME")]
        until: UnixMillis,
    },
    Keepers {
        unit: UnitId,
    },
}

/// From when, on what decision, and whether it is only tried.
#[derive(Debug, Args)]
pub(crate) struct Terms {
    #[arg(long, value_name = "TIME")]
    from: Option<UnixMillis>,
    #[arg(long, value_name = "TEXT")]
    basis: String,
    #[arg(long)]
    dry_run: bool,
}

/// `NAME=UNIT`. Numbers of cases may hold any sign, so the last one divides.
fn pair<T: std::str::FromStr<Err: ToMessage>>(text: &str) -> Result<(T, UnitId), MessageError> {
    let (name, unit) = text.rsplit_once('=').ok_or_else(|| msg!("hint-write-name-and-unit"))?;
    let name = name.parse::<T>().map_err(|error| error.to_message())?;
    Ok((name, unit.parse::<UnitId>().map_err(|error| error.to_message())?))
}

impl Unit {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let usual = match &self {
            Self::Add { .. }
            | Self::List
            | Self::Show { .. }
            | Self::Rename { .. }
            | Self::Merge { .. }
            | Self::Split { .. }
            | Self::Abolish { .. }
            | Self::Waiting
            | Self::Withdraw { .. } => Usual::Security,
            Self::Approve { .. } => Usual::Legal,
            Self::Custodian { .. } | Self::Deputy { .. } | Self::Keepers { .. } => Usual::UnitHead,
        };
        let client = globals.client(usual)?;
        match self {
            Self::Add { unit, name, profile } => {
                let added = admin::Unit {
                    unit_id: unit.to_string(),
                    full_name: name,
                    profile: profile.to_string(),
                    ..Default::default()
                };
                let request = admin::AddUnitRequest { unit: Some(added), ..Default::default() };
                done(globals, "unit", unit, client.ask(request).await?.record_seq)
            }
            Self::List => {
                let units = client.ask(admin::ListUnitsRequest {}).await?.units;
                globals.output().things(&units.iter().map(json::of).collect::<Vec<_>>(), &UNIT)
            }
            Self::Show { unit } => {
                let unit = json::of(&client.ask(admin::ShowUnitRequest { unit_id: unit.to_string() }).await?);
                globals.output().show(&unit, |page| {
                    page.thing(&unit, &UNIT);
                    page.thing(&unit, &["former names", "has the powers of=former_units"]);
                })
            }
            Self::Rename { unit, name, terms } => {
                let change = Change::Rename(Rename { unit_id: unit.to_string(), full_name: name });
                propose(globals, &client, change, terms).await
            }
            Self::Merge { units, into, terms } => {
                let change = Change::Merge(Merge { unit_ids: names(&units), successor_id: into.to_string() });
                propose(globals, &client, change, terms).await
            }
            Self::Split { unit, into, cases, devices, people, terms } => {
                let moved = |what, unit: UnitId| Moved { what: Some(what), unit_id: unit.to_string() };
                let cases = cases.into_iter().map(|(case, unit)| moved(What::CaseId(case.to_string()), unit));
                let devices = devices.into_iter().map(|(device, unit)| moved(What::DeviceId(device.to_string()), unit));
                let people = people.into_iter().map(|(name, unit)| moved(What::PrincipalId(name.to_string()), unit));
                let change = Change::Split(Split {
                    unit_id: unit.to_string(),
                    successor_ids: names(&into),
                    moved: cases.chain(devices).chain(people).collect(),
                });
                propose(globals, &client, change, terms).await
            }
            Self::Abolish { unit, successor, terms } => {
                let change =
                    Change::Abolish(Abolish { unit_id: unit.to_string(), successor_id: successor.to_string() });
                propose(globals, &client, change, terms).await
            }
            Self::Waiting => {
                let changes = client.ask(organisation::ListUnitChangesRequest {}).await?.changes;
                let columns = [
                    "record",
                    "what=change",
                    "unit=units",
                    "successor=successors",
                    "facts=details",
                    "why=basis",
                    "proposed by",
                    "approved by",
                    "in force from=effective_at",
                ];
                let output = globals.output();
                let changes: Vec<_> = changes.iter().map(|change| waiting(output.data_lang(), change)).collect();
                output.things(&changes, &columns)
            }
            Self::Approve { record } => {
                let request =
                    organisation::ApproveUnitChangeRequest { proposal_record_seq: record, ..Default::default() };
                done(globals, "proposal", record, client.decide(request).await?.record_seq)
            }
            Self::Withdraw { record, reason } => {
                let request = organisation::WithdrawUnitChangeRequest {
                    proposal_record_seq: record,
                    reason,
                    ..Default::default()
                };
                done(globals, "proposal", record, client.ask(request).await?.record_seq)
            }
            Self::Custodian { unit, principal, device, from } => {
                let request = device::NameKeeperRequest {
                    unit_id: unit.to_string(),
                    device_id: or_empty(device),
                    principal_id: principal.to_string(),
                    from_unix_ms: from.map(|from| from.0),
                    ..device::NameKeeperRequest::default()
                };
                done(globals, "custodian", principal, client.ask(request).await?.record_seq)
            }
            Self::Deputy { unit, principal, from, until } => {
                let request = device::NameKeeperRequest {
                    unit_id: unit.to_string(),
                    principal_id: principal.to_string(),
                    from_unix_ms: from.map(|from| from.0),
                    until_unix_ms: Some(until.0),
                    ..device::NameKeeperRequest::default()
                };
                done(globals, "deputy", principal, client.ask(request).await?.record_seq)
            }
            Self::Keepers { unit } => {
                let terms = client.ask(device::ListKeepersRequest { unit_id: unit.to_string() }).await?.terms;
                let columns = ["name=principal", "office", "good from=from", "good until=until", "current"];
                globals.output().things(&terms.iter().map(keeper).collect::<Vec<_>>(), &columns)
            }
        }
    }
}

fn names(units: &[UnitId]) -> Vec<String> {
    units.iter().map(ToString::to_string).collect()
}

/// Proposes a change, or counts what it would move.
async fn propose(globals: &Globals, client: &Client, change: Change, terms: Terms) -> Result<(), Failure> {
    let needs_approval = !matches!(change, Change::Rename(_));
    let change = UnitChange { change: Some(change) };
    if terms.dry_run {
        let shares = client.ask(organisation::PlanUnitChangeRequest { change: Some(change) }).await?.shares;
        let columns = [
            "unit that ends=from",
            "successor=to",
            "people",
            "devices",
            "open cases=cases",
            "pending requests=requests",
            "open notices=notices",
        ];
        return globals.output().things(&shares.iter().map(json::of).collect::<Vec<_>>(), &columns);
    }
    let request = organisation::ProposeUnitChangeRequest {
        change: Some(change),
        from_unix_ms: terms.from.map(|from| from.0),
        basis: terms.basis,
        ..Default::default()
    };
    let record = client.ask(request).await?.record_seq;
    let output = globals.output();
    if needs_approval {
        output.warn(format!(
            "{} `strongroom unit approve {}`",
            output.render(&msg!("hint-approve-unit-change")),
            record
        ));
    }
    done(globals, "proposal", record, record)
}

const UNIT: [&str; 7] =
    ["unit", "full name=name", "agency", "profile", "good from=from", "good until=until", "successor=successors"];

/// The change as one word, the units that it is about, their successors, and what else there is to say.
fn told(lang: Lang, change: Option<&UnitChange>) -> [String; 4] {
    let moved = |moved: &Moved| {
        let what = match &moved.what {
            Some(What::CaseId(case)) => msg!("the-case", case),
            Some(What::DeviceId(device)) => msg!("the-device", device),
            Some(What::PrincipalId(person)) => msg!("the-person", person),
            None => Message::none(),
        };
        msg!("unit-split-assignment", subject = what, unit = moved.unit_id)
    };
    match change.and_then(|change| change.change.as_ref()) {
        Some(Change::Rename(rename)) => ["rename", &rename.unit_id, "", &rename.full_name].map(str::to_owned),
        Some(Change::Merge(merge)) => {
            ["merge".to_owned(), merge.unit_ids.join(" "), merge.successor_id.clone(), String::new()]
        }
        Some(Change::Split(split)) => [
            "split".to_owned(),
            split.unit_id.clone(),
            split.successor_ids.join(" "),
            lang.render(&Joint::Semicolon.of(split.moved.iter().map(moved))),
        ],
        Some(Change::Abolish(abolish)) => ["abolish", &abolish.unit_id, &abolish.successor_id, ""].map(str::to_owned),
        None => Default::default(),
    }
}

fn waiting(lang: Lang, waiting: &WaitingUnitChange) -> Value {
    let (mut json, [kind, units, successors, details]) = (json::of(waiting), told(lang, waiting.change.as_ref()));
    json["change"] = kind.into();
    json["units"] = units.into();
    json["successors"] = some(&successors).into();
    json["details"] = some(&details).into();
    json
}

fn keeper(term: &device::KeeperTerm) -> Value {
    let mut json = json::of(term);
    json["office"] = if term.deputy { "deputy" } else { "custodian" }.into();
    json
}
