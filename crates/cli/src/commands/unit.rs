//! `strongroom unit`: organisational units and what becomes of them.

use clap::{Args, Subcommand};
use strongroom_client::{Client, Failure};
use strongroom_i18n::cell::{self, Columns};
use strongroom_i18n::{Lang, columns, fields, json};
use strongroom_proto::device::{ListKeepersRequest, NameKeeperRequest};
use strongroom_proto::organisation::moved::What;
use strongroom_proto::organisation::unit_change::Change;
use strongroom_proto::organisation::{
    self, Abolish, ApproveUnitChangeRequest, ListUnitChangesRequest, Merge, Moved, PlanUnitChangeRequest,
    ProposeUnitChangeRequest, Rename, Split, UnitChange, WaitingUnitChange, WithdrawUnitChangeRequest,
};
use strongroom_proto::{admin, device, request};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown::{none_if_empty, print_change_and_record, print_rows_with_custom_json};
use strongroom_types::{
    CaseId, DeviceId, Joint, Message, PrincipalId, ProfileName, ToMessage, UnitId, UnixMillis, message::MessageError,
    msg,
};

use crate::cells;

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
        #[arg(long = "case", value_name = "CASE=UNIT", value_parser = parse_name_and_unit::<CaseId>)]
        cases: Vec<(CaseId, UnitId)>,
        #[arg(long = "device", value_name = "DEVICE=UNIT", value_parser = parse_name_and_unit::<DeviceId>)]
        devices: Vec<(DeviceId, UnitId)>,
        #[arg(long = "person", value_name = "NAME=UNIT", value_parser = parse_name_and_unit::<PrincipalId>)]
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
        #[arg(value_parser = parse::parse_record_number)]
        record: u64,
    },
    Withdraw {
        #[arg(value_parser = parse::parse_record_number)]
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
        #[arg(long, value_parser = parse::parse_period_end, value_name = "TIME")]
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
fn parse_name_and_unit<T: std::str::FromStr<Err: ToMessage>>(text: &str) -> Result<(T, UnitId), MessageError> {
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
            | Self::Withdraw { .. } => UsualRole::Security,
            Self::Approve { .. } => UsualRole::Legal,
            Self::Custodian { .. } | Self::Deputy { .. } | Self::Keepers { .. } => UsualRole::UnitHead,
        };
        let client = globals.connect_client(usual)?;
        match self {
            Self::Add { unit, name, profile } => {
                let added = request!(admin::Unit { unit_id: &unit, full_name: name, profile });
                let request = request!(admin::AddUnitRequest { unit: added });
                print_change_and_record(globals, "unit", unit, client.ask(request).await?.record_seq)
            }
            Self::List => {
                globals.output().print_rows(&client.ask(admin::ListUnitsRequest {}).await?.units, &unit_columns())
            }
            Self::Show { unit } => {
                let shown = client.ask(request!(admin::ShowUnitRequest { unit_id: unit })).await?;
                let name = |it: &admin::FormerName| {
                    cell::signed_step(&it.full_name, "", 0, it.record_seq)
                        .followed_by_named_parts(fields![until: cell::period_end(it.until_unix_ms)])
                };
                globals.output().print_json_or_text(&json::message_to_json(&shown), |page| {
                    page.write_fields(unit_columns().fields_of_row(&shown.unit.unwrap_or_default()));
                    let former_names = cell::list(&shown.former_names, name);
                    page.write_fields(fields![former_names, has_the_powers_of: shown.former_unit_ids]);
                })
            }
            Self::Rename { unit, name, terms } => {
                propose_or_preview_change(
                    globals,
                    &client,
                    Change::Rename(request!(Rename { unit_id: unit, full_name: name })),
                    terms,
                )
                .await
            }
            Self::Merge { units, into, terms } => {
                let change = Change::Merge(request!(Merge { unit_ids: units, successor_id: into }));
                propose_or_preview_change(globals, &client, change, terms).await
            }
            Self::Split { unit, into, cases, devices, people, terms } => {
                let moved = |what, unit: UnitId| Moved { what: Some(what), unit_id: unit.to_string() };
                let cases = cases.into_iter().map(|(case, unit)| moved(What::CaseId(case.to_string()), unit));
                let devices = devices.into_iter().map(|(device, unit)| moved(What::DeviceId(device.to_string()), unit));
                let people = people.into_iter().map(|(name, unit)| moved(What::PrincipalId(name.to_string()), unit));
                let moved: Vec<_> = cases.chain(devices).chain(people).collect();
                let change = Change::Split(request!(Split { unit_id: unit, successor_ids: into, moved }));
                propose_or_preview_change(globals, &client, change, terms).await
            }
            Self::Abolish { unit, successor, terms } => {
                let change = Change::Abolish(request!(Abolish { unit_id: unit, successor_id: successor }));
                propose_or_preview_change(globals, &client, change, terms).await
            }
            Self::Waiting => print_waiting_changes(globals, &client.ask(ListUnitChangesRequest {}).await?.changes),
            Self::Approve { record } => {
                let request = request!(ApproveUnitChangeRequest { proposal_record_seq: record });
                print_change_and_record(globals, "proposal", record, client.sign_and_ask(request).await?.record_seq)
            }
            Self::Withdraw { record, reason } => {
                let request = request!(WithdrawUnitChangeRequest { proposal_record_seq: record, reason });
                print_change_and_record(globals, "proposal", record, client.ask(request).await?.record_seq)
            }
            Self::Custodian { unit, principal, device, from } => {
                let request = request!(NameKeeperRequest {
                    unit_id: &unit,
                    device_id: device,
                    principal_id: &principal,
                    from_unix_ms: from
                });
                print_change_and_record(globals, "custodian", principal, client.ask(request).await?.record_seq)
            }
            Self::Deputy { unit, principal, from, until } => {
                let request = request!(NameKeeperRequest {
                    unit_id: &unit,
                    principal_id: &principal,
                    from_unix_ms: from,
                    until_unix_ms: until.0
                });
                print_change_and_record(globals, "deputy", principal, client.ask(request).await?.record_seq)
            }
            Self::Keepers { unit } => {
                let terms = client.ask(ListKeepersRequest { unit_id: unit.to_string() }).await?.terms;
                let office = |it: &device::KeeperTerm| if it.deputy { "deputy" } else { "custodian" };
                let columns = columns![it: device::KeeperTerm;
                    name: it.principal_id, office: cell::code("role", office(it)),
                    good_from: cell::time(it.from_unix_ms), good_until: cell::period_end(it.until_unix_ms), current,
                ];
                print_rows_with_custom_json(globals, &terms, &columns, |it| {
                    cells::json_with_extra_key(it, "office", office(it))
                })
            }
        }
    }
}

/// Proposes a change, or counts what it would move.
async fn propose_or_preview_change(
    globals: &Globals,
    client: &Client,
    change: Change,
    terms: Terms,
) -> Result<(), Failure> {
    let needs_approval = !matches!(change, Change::Rename(_));
    let change = UnitChange { change: Some(change) };
    if terms.dry_run {
        let shares = client.ask(PlanUnitChangeRequest { change: Some(change) }).await?.shares;
        let columns = columns![it: organisation::Share;
            unit_that_ends: it.from_unit_id, successor: it.to_unit_id, people: it.people_count,
            devices: it.device_count, open_cases: it.case_count, pending_requests: it.request_count,
            open_notices: it.notice_count,
        ];
        return globals.output().print_rows(&shares, &columns);
    }
    let request = request!(ProposeUnitChangeRequest { change, from_unix_ms: terms.from, basis: terms.basis });
    let record = client.ask(request).await?.record_seq;
    let output = globals.output();
    if needs_approval {
        output.warn(format!(
            "{} `strongroom unit approve {record}`",
            output.lang.render(&msg!("hint-approve-unit-change"))
        ));
    }
    print_change_and_record(globals, "proposal", record, record)
}

fn unit_columns() -> Columns<'static, admin::Unit> {
    columns![it: admin::Unit;
        unit: it.unit_id, full_name, agency, profile, good_from: cell::time(it.from_unix_ms),
        good_until: cell::period_end(it.ended_unix_ms), successor: it.successor_ids,
    ]
}

/// A change in one form for all of its kinds.
struct Described {
    kind: &'static str,
    units: String,
    successors: String,
    details: String,
}

fn describe_change(lang: Lang, change: Option<&UnitChange>) -> Described {
    let moved = |moved: &Moved| {
        let what = match &moved.what {
            Some(What::CaseId(case)) => msg!("the-case", case),
            Some(What::DeviceId(device)) => msg!("the-device", device),
            Some(What::PrincipalId(person)) => msg!("the-person", person),
            None => Message::none(),
        };
        msg!("unit-split-assignment", subject = what, unit = moved.unit_id)
    };
    let (kind, units, successors, details) = match change.and_then(|change| change.change.clone()) {
        Some(Change::Rename(rename)) => ("rename", rename.unit_id, String::new(), rename.full_name),
        Some(Change::Merge(merge)) => ("merge", merge.unit_ids.join(" "), merge.successor_id, String::new()),
        Some(Change::Split(split)) => {
            let details = lang.render(&Joint::Semicolon.join(split.moved.iter().map(moved)));
            ("split", split.unit_id, split.successor_ids.join(" "), details)
        }
        Some(Change::Abolish(abolish)) => ("abolish", abolish.unit_id, abolish.successor_id, String::new()),
        None => Default::default(),
    };
    Described { kind, units, successors, details }
}

fn print_waiting_changes(globals: &Globals, changes: &[WaitingUnitChange]) -> Result<(), Failure> {
    let lang = globals.output().data_lang();
    let described: Vec<_> = changes.iter().map(|it| (it, describe_change(lang, it.change.as_ref()))).collect();
    let columns = columns![it: (&WaitingUnitChange, Described);
        record: cell::record_from_wire(it.0.record_seq), what: cell::code("what", it.1.kind), unit: it.1.units,
        successor: it.1.successors, facts: it.1.details, why: it.0.basis, proposed_by: it.0.proposed_by,
        approved_by: it.0.approved_by, in_force_from: cell::time(it.0.effective_at_unix_ms),
    ];
    print_rows_with_custom_json(globals, &described, &columns, |(waiting, change)| {
        let mut json = cells::json_with_extra_key(*waiting, "change", change.kind);
        json["units"] = change.units.as_str().into();
        json["successors"] = none_if_empty(&change.successors).into();
        json["details"] = none_if_empty(&change.details).into();
        json
    })
}
