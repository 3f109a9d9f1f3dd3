//! Where the web consoles are: the host name that passkeys are made for, and the console behind each origin
//! (`docs/dev/design/identity.md`).

use std::{collections::BTreeSet, ops::RangeInclusive};

use strongroom_profile::act::Act;
use strongroom_types::{
    PrincipalId, RecordSeq, Refusal, Role, Rule, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::check_reason,
        cluster::CLUSTER,
        step::{RoleStepRow, Stop},
    },
    registers::{access, decision::Decision, sponsor, two_person},
};

/// The list in force.
const CONSOLES: Table<(), SetConsoles> = Table::new(122, "consoles");

/// A list that one person has signed.
pub const PROPOSED_CONSOLES: Table<(), (RoleStepRow, SetConsoles)> = Table::new(123, "proposed_consoles");

/// The console through which a step was taken, by the step's record. Steps with a certificate have no row.
pub const STEPS_THROUGH: Table<RecordSeq, ConsoleAddress> = Table::new(124, "steps_through");

/// The idle timeout in minutes, if one was set.
const IDLE_TIMEOUT: Table<(), u64> = Table::new(137, "idle_timeout");

const IDLE_MINUTES_DEFAULT: u64 = 30;
const IDLE_MINUTES: RangeInclusive<u64> = 5..=120;

/// The host name of trial clusters, until another is set.
pub const TRIAL_RP_ID: &str = "localhost";

const CONSOLES_MAX: usize = 32;
const HOST_BYTES_MAX: usize = 253;

/// Says where consoles are. The security officer and the head each sign the same list.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SetConsoles {
    /// The host name that passkeys are made for.
    #[n(0)]
    pub rp_id: String,
    /// Each origin once.
    #[n(1)]
    pub consoles: Vec<ConsoleAddress>,
}

/// Sets after how many minutes without a request a console ends a login.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SetIdleTimeout {
    #[n(0)]
    pub minutes: u64,
    #[n(1)]
    pub reason: String,
}

/// An address of a console.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ConsoleAddress {
    /// Whose certificate the console has.
    #[n(0)]
    pub principal: PrincipalId,
    /// As browsers write it.
    #[n(1)]
    pub origin: String,
}

impl ConsoleAddress {
    /// Whether the two share neither certificate nor host name: browsers send cookies to every port of a host, and its TLS
    /// certificate serves them all. On `localhost`, where trials run, another port is enough.
    #[must_use]
    pub fn has_other_host_and_certificate(&self, other: &Self) -> bool {
        let host = parse_origin_host(&self.origin);
        let is_other_host = host == Some(TRIAL_RP_ID) || host != parse_origin_host(&other.origin);
        self.principal != other.principal && self.origin != other.origin && is_other_host
    }
}

/// The list in force; an empty one where none was set.
pub fn current_console_list(rows: &(impl Rows + ?Sized)) -> Result<SetConsoles, RowError> {
    if let Some(set) = CONSOLES.read(rows, &())? {
        return Ok(set);
    }
    let rp_id = if is_trial_cluster(rows)? { TRIAL_RP_ID } else { "" };
    Ok(SetConsoles { rp_id: rp_id.to_owned(), consoles: Vec::new() })
}

/// Whether this origin is that console's. In a trial, a console may also use any port of `localhost` that is not listed.
pub(crate) fn is_listed(rows: &(impl Rows + ?Sized), console: &ConsoleAddress) -> Result<bool, RowError> {
    Ok(match current_console_list(rows)?.consoles.iter().find(|listed| listed.origin == console.origin) {
        Some(listed) => listed == console,
        None => parse_origin_host(&console.origin) == Some(TRIAL_RP_ID) && is_trial_cluster(rows)?,
    })
}

pub(crate) fn sign_console_list(decision: &mut Decision<'_>, command: &SetConsoles) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(Act::ConsoleSet)?;
    check_console_list(decision, command)?;
    let role = by.role_for(Act::ConsoleSet);
    let is_second = match PROPOSED_CONSOLES.read(decision.rows, &())? {
        // One person always signs in the same role, so another role is another person.
        Some((first, proposed)) if proposed == *command && first.role != role => {
            let stands = two_person::is_first_signature_valid(&*decision.rows, &first, decision.wall)?
                && access::read_principal(decision.rows, &first.by)?.is_some_and(|signer| signer.revoked_at.is_none());
            if stands {
                sponsor::refuse_common_sponsor(decision, &first.by, &by.id)?;
            }
            stands
        }
        Some(_) | None => false,
    };
    if is_second {
        PROPOSED_CONSOLES.remove(decision.rows, &());
        CONSOLES.write(decision.rows, &(), command);
    } else {
        let step = decision.new_role_step(&by.id, role);
        PROPOSED_CONSOLES.write(decision.rows, &(), &(step, command.clone()));
    }
    let lines: Vec<_> = command.consoles.iter().map(|one| format!("{} {}", one.origin, one.principal)).collect();
    let facts = facts!(
        RpId = &command.rp_id,
        Console = lines.join("\n"),
        State = if is_second { "approved" } else { "proposed" }
    );
    Ok(decision.append_record(Act::ConsoleSet, Rule::C5, Vec::new(), facts))
}

/// The minutes without a request after which a console ends a login.
pub fn idle_timeout_minutes(rows: &(impl Rows + ?Sized)) -> Result<u64, RowError> {
    Ok(IDLE_TIMEOUT.read(rows, &())?.unwrap_or(IDLE_MINUTES_DEFAULT))
}

pub(crate) fn set_idle_timeout(decision: &mut Decision<'_>, command: &SetIdleTimeout) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::ConsoleIdleTimeout)?;
    if !IDLE_MINUTES.contains(&command.minutes) {
        let (min, max) = IDLE_MINUTES.into_inner();
        return Err(Refusal::invalid(msg!("idle-timeout-out-of-range", min, max)).into());
    }
    check_reason(&command.reason)?;
    let before = idle_timeout_minutes(decision.rows)?;
    IDLE_TIMEOUT.write(decision.rows, &(), &command.minutes);
    let facts = facts!(Before = before, After = command.minutes, ReasonGiven = command.reason.as_str());
    Ok(decision.append_record(Act::ConsoleIdleTimeout, Rule::C5, Vec::new(), facts))
}

/// Takes a console off the list when it gets another certificate. Two people listed the machine, so one cannot put another in its place.
pub(crate) fn remove_from_list(rows: &mut dyn Rows, principal: &PrincipalId) -> Result<(), RowError> {
    let names = |set: &SetConsoles| set.consoles.iter().any(|console| console.principal == *principal);
    if PROPOSED_CONSOLES.read(rows, &())?.is_some_and(|(_, set)| names(&set)) {
        PROPOSED_CONSOLES.remove(rows, &());
    }
    if let Some(mut set) = CONSOLES.read(rows, &())?.filter(names) {
        set.consoles.retain(|console| console.principal != *principal);
        CONSOLES.write(rows, &(), &set);
    }
    Ok(())
}

fn check_console_list(decision: &Decision<'_>, SetConsoles { rp_id, consoles }: &SetConsoles) -> Result<(), Stop> {
    if !is_valid_host_name(rp_id) {
        return Err(Refusal::invalid(msg!("passkey-host-name-invalid")).into());
    }
    let origins: BTreeSet<_> = consoles.iter().map(|console| &console.origin).collect();
    if consoles.len() > CONSOLES_MAX || origins.len() < consoles.len() {
        return Err(Refusal::invalid(msg!("console-address-list-invalid", max = CONSOLES_MAX)).into());
    }
    for ConsoleAddress { principal, origin } in consoles {
        let before = parse_origin_host(origin).and_then(|host| host.strip_suffix(rp_id.as_str()));
        if !before.is_some_and(|before| before.is_empty() || before.ends_with('.')) {
            let message = msg!("console-address-invalid", console = principal, rp_id);
            return Err(Refusal::invalid(message).into());
        }
        if !access::read_active_principal(decision, principal)?.roles.contains(&Role::Console) {
            return Err(Refusal::invalid(msg!("principal-not-console", principal)).into());
        }
    }
    Ok(())
}

/// The host of an origin, where browsers write it in this way and allow passkeys at it.
fn parse_origin_host(origin: &str) -> Option<&str> {
    let (scheme, rest) = origin.split_once("://")?;
    let (host, port) = rest.split_once(':').map_or((rest, None), |(host, port)| (host, Some(port)));
    let usual_port = match scheme {
        "https" => 443,
        "http" if host == TRIAL_RP_ID => 80,
        _ => return None,
    };
    let is_port =
        |port: &str| port.parse::<u16>().is_ok_and(|number| number != usual_port && number.to_string() == port);
    (is_valid_host_name(host) && port.is_none_or(is_port)).then_some(host)
}

fn is_valid_host_name(name: &str) -> bool {
    let is_letter = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    name.len() <= HOST_BYTES_MAX
        && name.split('.').all(|label| !label.is_empty() && label.bytes().all(is_letter))
        && name.bytes().any(|byte| byte.is_ascii_lowercase())
}

fn is_trial_cluster(rows: &(impl Rows + ?Sized)) -> Result<bool, RowError> {
    Ok(CLUSTER.read(rows, &())?.is_some_and(|cluster| cluster.trial))
}
