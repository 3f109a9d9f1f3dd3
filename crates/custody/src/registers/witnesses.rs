//! The register of witnesses 见证方: where each is asked, and what it answered last (`docs/dev/design/ledger.md`).
//!
//! The policy says whose cosignatures count. So adding or removing a witness is a step to another policy, as replacing a voter is.

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{
    RecordSeq, Refusal, Rule, limits, msg, named,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{check_required_field, sha256},
        record::Fact,
        step::Stop,
    },
    registers::decision::Decision,
};

/// By their verifier keys.
const WITNESSES: Table<(), BTreeMap<String, WitnessRow>> = Table::new(140, "witnesses");

named! {
    /// The result of asking a witness.
    pub enum WitnessStatus {
        /// It has not been asked yet.
        0 New = "not-asked",
        1 Cosigns = "cosigns",
        /// It cannot be reached, or its answer is no cosignature with its key.
        2 Silent = "no-answer",
        /// It does not know the keys of the log or of the voters.
        3 Distrusts = "needs-policy",
        /// It has cosigned more records than the ledger has.
        4 RolledBack = "sees-rollback",
        /// It has cosigned other records than the ledger has.
        5 Forked = "sees-fork",
        /// The policy no longer names it.
        6 Gone = "no-longer-asked",
    }
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WitnessRow {
    #[n(0)]
    pub url: String,
    #[n(1)]
    pub standing: WitnessStatus,
    /// Records that it said it had cosigned, when it came to that standing.
    #[n(2)]
    pub seen: u64,
    /// Record of that standing.
    #[n(3)]
    pub seq: RecordSeq,
}

/// Adds a witness, gives it another address, or removes it.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SetWitness {
    /// Its verifier key.
    #[n(0)]
    pub key: String,
    /// Where it is asked; empty to remove it.
    #[n(1)]
    pub url: String,
    #[n(2)]
    pub reason: String,
    /// The next policy, where it is another. The machine fills it in, and the next field too.
    #[n(3)]
    pub policy: Option<String>,
    #[n(4)]
    pub impossible: Option<Refusal>,
}

/// A voter says that a witness answers otherwise than before.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NoteWitness {
    #[n(0)]
    pub key: String,
    #[n(1)]
    pub standing: WitnessStatus,
    /// Records that it says it has cosigned.
    #[n(2)]
    pub seen: u64,
}

/// Every witness, by its verifier key.
pub fn read_all(rows: &(impl Rows + ?Sized)) -> Result<BTreeMap<String, WitnessRow>, RowError> {
    Ok(WITNESSES.read(rows, &())?.unwrap_or_default())
}

/// The name in a verifier key.
#[must_use]
pub fn name_in_verifier_key(key: &str) -> &str {
    key.split('+').next().unwrap_or_default()
}

pub(crate) fn add_or_remove_witness(decision: &mut Decision<'_>, command: &SetWitness) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::WitnessSet)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C3)?;
    if let Some(refusal) = &command.impossible {
        return Err(refusal.clone().into());
    }
    let mut facts = facts!(WitnessKey = &command.key, ReasonGiven = &command.reason);
    // The row of a witness that is removed stays until the next policy is in force.
    if !command.url.is_empty() {
        check_url(&command.url)?;
        let mut witnesses = read_all(&*decision.rows)?;
        let new = WitnessRow { url: String::new(), standing: WitnessStatus::New, seen: 0, seq: decision.next_seq() };
        let row = match witnesses.remove(&command.key) {
            Some(known) if command.policy.is_none() => known,
            _ => new,
        };
        witnesses.insert(command.key.clone(), WitnessRow { url: command.url.clone(), ..row });
        WITNESSES.write(decision.rows, &(), &witnesses);
        facts.insert(Fact::Address, command.url.as_str().into());
    }
    if let Some(policy) = &command.policy {
        facts.insert(Fact::Policy, sha256(policy.as_bytes()).as_slice().into());
        facts.insert(Fact::PolicyText, policy.as_str().into());
    }
    Ok(decision.append_record(Act::WitnessSet, Rule::C3, Vec::new(), facts))
}

pub(crate) fn record_witness_standing(decision: &mut Decision<'_>, command: &NoteWitness) -> Result<RecordSeq, Stop> {
    decision.require_calling_node()?;
    let NoteWitness { key, standing, seen } = command.clone();
    let mut witnesses = read_all(&*decision.rows)?;
    let row = witnesses.remove(&key).ok_or_else(|| Refusal::not_found(msg!("the-named-witness")))?;
    if standing != WitnessStatus::Gone {
        witnesses.insert(key.clone(), WitnessRow { standing, seen, seq: decision.next_seq(), ..row });
    }
    WITNESSES.write(decision.rows, &(), &witnesses);
    let facts = [(Fact::WitnessKey, key.into()), (Fact::State, standing.name().into()), (Fact::Count, seen.into())];
    Ok(decision.append_record(Act::WitnessNote, Rule::C3, Vec::new(), facts.into()))
}

/// Refuses an address that nodes cannot ask, or one with a password: it stands in a record.
pub(crate) fn check_url(url: &str) -> Result<(), Refusal> {
    let rest = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://")).unwrap_or_default();
    let is_plain = rest.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'@');
    if is_plain && (1..=limits::NAME_BYTES_MAX).contains(&rest.len()) {
        return Ok(());
    }
    Err(Refusal::invalid(msg!("witness-address-invalid")))
}
