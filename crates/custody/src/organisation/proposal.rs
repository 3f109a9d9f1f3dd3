//! The life of a profile: proposed by the security officer, approved by a second person, in force a day later.
//!
//! For 24 hours of compliance time after its approval, anybody who may approve a version can still withdraw it. Then a
//! tick of the clock puts it in force. Only one version of a profile waits at a time, so that the approver knows which
//! version it replaces.
//!
//! A new version never shortens the retention of stored items (C1). It may lower the floor only for items that are
//! sealed later, and must say so. It cannot drop a trigger or class that stored items may carry, nor the rule on
//! evidence.

use std::collections::BTreeSet;

use strongroom_profile::{Profile, act::Act};
use strongroom_types::{
    Message, PrincipalId, ProfileName, Reason, RecordSeq, Refusal, Rule, ToMessage, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{check_text_length, missing_field_refusal, sha256},
        clock,
        record::{Fact, Facts},
        step::Stop,
    },
    registers::{decision::Decision, two_person, validity::Step},
    rulebook::{
        in_force::{PROFILES, ProfileRow, newest_profile},
        minimum_retention::{self, PROFILE_VERSIONS, VersionRow, VersionsRow},
    },
};

pub use crate::registers::two_person::ProposalApproval;

/// The waiting version of each profile.
pub const PROPOSALS: Table<ProfileName, ProposalRow> = Table::new(41, "proposals");

/// Approved versions by the compliance time at which they take effect.
pub const PROPOSALS_DUE: Table<(UnixMillis, ProfileName), ()> = Table::new(42, "proposals_due");

/// Proposes a new profile, or a new version of one.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposeProfile {
    /// Text of the profile's file. It also names the profile.
    #[n(0)]
    pub toml: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ApproveProfile {
    #[n(0)]
    pub profile: ProfileName,
    /// Record of the proposal that the approver has read.
    #[n(1)]
    pub proposal: RecordSeq,
}

/// Withdraws a version before it takes effect.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WithdrawProfile {
    #[n(0)]
    pub profile: ProfileName,
    #[n(1)]
    pub reason: String,
}

/// One tick puts at most this many versions in force; the next tick goes on.
const PER_TICK: usize = 16;

/// A version that is not in force yet.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposalRow {
    /// Text of the profile's file, as it was given.
    #[n(0)]
    pub toml: String,
    /// The same text, parsed.
    #[n(1)]
    pub profile: Profile,
    /// Number that the version gets when it takes effect.
    #[n(2)]
    pub version: u64,
    #[n(3)]
    pub proposed_by: PrincipalId,
    #[n(4)]
    pub proposed_at: UnixMillis,
    /// Record of the proposal, by which an approval names it.
    #[n(5)]
    pub seq: RecordSeq,
    #[n(6)]
    pub approval: Option<ProposalApproval>,
}

pub(crate) fn propose_profile(decision: &mut Decision<'_>, command: &ProposeProfile) -> Result<RecordSeq, Stop> {
    let security = decision.authorize_agency_wide(Act::ProfilePropose)?;
    let profile = Profile::from_toml(&command.toml).map_err(|mistakes| Refusal::invalid(mistakes.to_message()))?;
    if let Some(waiting) = PROPOSALS.read(decision.rows, &profile.name)? {
        refuse!(
            WrongState,
            Rule::C1,
            msg!(
                "profile-proposal-pending",
                profile = profile.name,
                version = waiting.version,
                proposer = waiting.proposed_by
            ),
            msg!("hint-withdraw-profile-proposal")
        );
    }
    let version = check_and_number_next_version(decision.rows, &profile)?;
    let seq = decision.next_seq();
    let row = ProposalRow {
        toml: command.toml.clone(),
        profile,
        version,
        proposed_by: security.id,
        proposed_at: decision.wall,
        seq,
        approval: None,
    };
    PROPOSALS.write(decision.rows, &row.profile.name, &row);
    let facts = facts!(..proposal_facts(&row), ProfileText = &row.toml);
    decision.append_record(Act::ProfilePropose, Rule::C1, Vec::new(), facts);
    Ok(seq)
}

pub(crate) fn approve_profile(decision: &mut Decision<'_>, command: &ApproveProfile) -> Result<RecordSeq, Stop> {
    let approver = decision.authorize_agency_wide(Act::ProfileApprove)?;
    let mut row = read_waiting_version(decision.rows, &command.profile)?;
    if row.seq != command.proposal {
        refuse!(
            WrongState,
            Rule::C1,
            msg!(
                "profile-proposal-mismatch",
                profile = row.profile.name,
                current_record = row.seq,
                given_record = command.proposal
            ),
            msg!("hint-reread-profile-proposal")
        );
    }
    if let Some(approval) = &row.approval {
        refuse!(
            WrongState,
            Rule::C1,
            msg!("proposal-already-approved", approver = approval.approver, time = approval.effective_at),
            Message::none()
        );
    }
    let by = (approver, Act::ProfileApprove);
    let same_person = msg!("profile-approve-same-person");
    let approval =
        two_person::build_delayed_approval(decision, by, Step { by: &row.proposed_by, seq: row.seq }, same_person)?;
    let ProposalApproval { role, seq, effective_at, .. } = *row.approval.insert(approval);
    PROPOSALS.write(decision.rows, &row.profile.name, &row);
    PROPOSALS_DUE.write(decision.rows, &(effective_at, row.profile.name.clone()), &());
    let facts = facts!(..proposal_facts(&row), Role = role.name(), EffectiveAt = effective_at);
    decision.append_record(Act::ProfileApprove, Rule::C1, Vec::new(), facts);
    Ok(seq)
}

pub(crate) fn withdraw_profile_proposal(
    decision: &mut Decision<'_>,
    command: &WithdrawProfile,
) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::ProfileWithdraw)?;
    check_text_length(msg!("the-reason"), &command.reason)?;
    if command.reason.trim().is_empty() {
        return Err(missing_field_refusal("reason", Rule::G9).into());
    }
    let row = read_waiting_version(decision.rows, &command.profile)?;
    Ok(remove_and_record_withdrawal(decision, &row, &command.reason))
}

pub(super) fn remove_and_record_withdrawal(decision: &mut Decision<'_>, row: &ProposalRow, reason: &str) -> RecordSeq {
    remove_proposal_rows(decision.rows, row);
    decision.append_record(
        Act::ProfileWithdraw,
        Rule::C1,
        Vec::new(),
        facts!(..proposal_facts(row), ReasonGiven = reason),
    )
}

/// Puts in force what has waited long enough. Runs at every tick of the clock.
pub(crate) fn activate_due_versions(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let now = clock::read(decision.rows)?.t;
    for (key, ()) in PROPOSALS_DUE.scan(decision.rows, &(), None, PER_TICK)? {
        let (due, name) = parse_due_key(&key)?;
        if due > now {
            break;
        }
        let row = PROPOSALS
            .read(decision.rows, &name)?
            .ok_or_else(|| corrupt_row_error(format!("{name} is due and not there")))?;
        remove_proposal_rows(decision.rows, &row);
        activate_version(decision, row.toml, row.profile, row.version)?;
    }
    Ok(())
}

/// Puts a version in force and records it. Genesis puts the first versions in force this way too.
pub(crate) fn activate_version(
    decision: &mut Decision<'_>,
    toml: String,
    profile: Profile,
    version: u64,
) -> Result<RecordSeq, Stop> {
    let name = profile.name.clone();
    let floor_months = profile.floor.as_ref().map(|floor| floor.months);
    let mut facts = facts!(Profile = format!("{name}@{version}"), Digest = sha256(toml.as_bytes()).as_slice());
    if let Some(months) = floor_months {
        facts.insert(Fact::FloorMonths, u64::from(months).into());
    }
    let seq = decision.append_record(Act::ProfileActivate, Rule::C1, Vec::new(), facts);
    let since = clock::read(decision.rows)?.t;
    minimum_retention::append_version(decision.rows, &name, VersionRow { version, since, seq, floor_months })?;
    PROFILES.write(decision.rows, &(name, version), &ProfileRow { toml, profile, seq });
    Ok(seq)
}

/// Number that this version of the profile would get.
/// Refuses with `POLICY_LOOSEN_REFUSED` if stored items would lose anything by it.
pub fn check_and_number_next_version(rows: &(impl Rows + ?Sized), profile: &Profile) -> Result<u64, Stop> {
    let Some(versions) = PROFILE_VERSIONS.read(rows, &profile.name)? else { return Ok(1) };
    let newest =
        versions.newest().ok_or_else(|| corrupt_row_error(format!("{} has no version", profile.name)))?.version;
    if versions.versions.len() >= limits::PROFILE_VERSIONS_MAX {
        return Err(Refusal::invalid(msg!("profile-too-many-versions", max = limits::PROFILE_VERSIONS_MAX)).into());
    }
    refuse_lower_floor(profile, &versions)?;
    let current = PROFILES.read(rows, &(profile.name.clone(), newest))?;
    let current = current.ok_or_else(|| corrupt_row_error(format!("there is no {}@{newest}", profile.name)))?.profile;
    refuse_loosening(profile, &current)?;
    Ok(newest + 1)
}

/// Whether this version differs from the one in force only by a longer minimum retention.
pub(super) fn only_lengthens_retention(rows: &dyn Rows, profile: &Profile) -> Result<bool, Stop> {
    if PROFILE_VERSIONS.read(rows, &profile.name)?.is_none() {
        return Ok(false);
    }
    let (_, row) = newest_profile(rows, &profile.name)?;
    let current = &row.profile;
    let is_longer = current.floor.as_ref().zip(profile.floor.as_ref()).is_some_and(|(was, is)| was.months < is.months);
    Ok(is_longer && Profile { floor: current.floor.clone(), ..profile.clone() } == *current)
}

/// Stored items keep the highest floor that they ever had. So a lower one must say that it is for later items only: its
/// author would else believe that stored items are kept for less time.
fn refuse_lower_floor(profile: &Profile, versions: &VersionsRow) -> Result<(), Refusal> {
    let (Some(floor), Some(highest)) = (&profile.floor, versions.highest_minimum_months()) else { return Ok(()) };
    if floor.months >= highest || floor.future_items_only {
        return Ok(());
    }
    Err(loosening_refusal(
        Rule::G3,
        msg!("profile-minimum-retention-lowered", months = floor.months, stored_months = highest),
        msg!("hint-lower-retention-future-only"),
    ))
}

fn refuse_loosening(profile: &Profile, current: &Profile) -> Result<(), Refusal> {
    let codes = |profile: &Profile| -> BTreeSet<String> {
        profile.long_term.iter().flat_map(|long| &long.triggers).map(|trigger| trigger.code.clone()).collect()
    };
    if let Some(code) = codes(current).difference(&codes(profile)).next() {
        return Err(loosening_refusal(
            Rule::G7,
            msg!("profile-trigger-removed", trigger = code),
            msg!("hint-keep-profile-trigger"),
        ));
    }
    if current.evidence.is_some() && profile.evidence.is_none() {
        return Err(loosening_refusal(
            Rule::G6,
            msg!("profile-evidence-rule-removed"),
            msg!("hint-keep-profile-evidence-rule"),
        ));
    }
    let class_gone = current
        .confidentiality
        .iter()
        .find(|class| profile.confidentiality.iter().all(|other| other.code != class.code));
    match class_gone {
        Some(class) => Err(loosening_refusal(
            Rule::G11,
            msg!("profile-confidentiality-class-removed", class = class.code),
            msg!("hint-keep-confidentiality-class"),
        )),
        None => Ok(()),
    }
}

fn loosening_refusal(rule: Rule, message: Message, remedy: Message) -> Refusal {
    Refusal::new(Reason::PolicyLoosenRefused, rule, message, remedy)
}

/// The version of this profile that waits.
pub fn read_waiting_version(rows: &(impl Rows + ?Sized), profile: &ProfileName) -> Result<ProposalRow, Stop> {
    PROPOSALS
        .read(rows, profile)?
        .ok_or_else(|| Refusal::not_found(msg!("the-pending-profile-version", profile)).into())
}

fn remove_proposal_rows(rows: &mut dyn Rows, row: &ProposalRow) {
    PROPOSALS.remove(rows, &row.profile.name);
    if let Some(approval) = &row.approval {
        PROPOSALS_DUE.remove(rows, &(approval.effective_at, row.profile.name.clone()));
    }
}

/// A key of [`PROPOSALS_DUE`]: the instant in offset binary, the name, and the zero byte that ends it.
fn parse_due_key(key: &[u8]) -> Result<(UnixMillis, ProfileName), RowError> {
    let (due, name) =
        key.split_first_chunk::<8>().ok_or_else(|| corrupt_row_error("a due key is too short".to_owned()))?;
    let name = std::str::from_utf8(name).ok().and_then(|name| name.strip_suffix('\0')?.parse().ok());
    let name = name.ok_or_else(|| corrupt_row_error("a due key names no profile".to_owned()))?;
    Ok((UnixMillis(i64::from_be_bytes(*due) ^ i64::MIN), name))
}

fn corrupt_row_error(detail: String) -> RowError {
    RowError::Corrupt { table: PROPOSALS.name, detail }
}

fn proposal_facts(row: &ProposalRow) -> Facts {
    facts!(Profile = format!("{}@{}", row.profile.name, row.version), Proposal = row.seq.0)
}
