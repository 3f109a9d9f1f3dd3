//! Where a decision may be signed (`docs/dev/design/identity.md`).
//!
//! A passkey shows no text, so a console that lies can show one thing and have another signed. It cannot choose the origin
//! that the browser writes into the signature. So the two steps that end retention, change a profile or give somebody a passkey, are taken
//! at two consoles; and what would give the same power by one signature is signed with a certificate.

use strongroom_profile::act::Act;
use strongroom_types::{
    BatchId, CorrectionId, Reason, RecordSeq, Refusal, RemovalId, Role, Rule, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{clock, cluster::newest_first_key, step::Stop},
    disposal::{DISPOSALS, removal::REMOVALS},
    keeping::{
        correction::CORRECTIONS,
        hold::{HOLDS, HoldState},
    },
    organisation::proposal::PROPOSALS,
    registers::{
        access::{PRINCIPALS, PrincipalRow},
        console::{ConsoleAddress, STEPS_THROUGH},
        decision::Decision,
        freeze,
        passkey::PASSKEYS,
    },
};

/// Acts whose console is remembered, because a second step follows.
const FIRST_STEPS: [Act; 7] = [
    Act::DisposalResume,
    Act::ProfilePropose,
    Act::DisposalApprove,
    Act::SecretApprove,
    Act::HoldRelease,
    Act::CorrectionPropose,
    Act::PasskeyInvite,
];

/// Acts that change the machines, open footage to another unit, or erase without a disposal.
const BY_CERTIFICATE: [Act; 18] = [
    Act::RefilingSign,
    Act::SsoAdmit,
    Act::SsoLink,
    Act::SsoConfirm,
    Act::TakeoverBackdate,
    Act::ArchiveDiscard,
    Act::HolderErase,
    Act::DiskTransfer,
    Act::ConsoleSet,
    Act::ConsoleIdleTimeout,
    Act::VoterApprove,
    Act::KeysApprove,
    Act::NodeApprove,
    Act::OrphanAdopt,
    Act::OrphanDispose,
    Act::WitnessSet,
    Act::ArchiveApprove,
    Act::StampAuthority,
];

/// Where a passkey may sign a decision. A certificate always may.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SigningPlace {
    /// At any console.
    Anywhere,
    /// At any but the console of the first step.
    ApartFrom(ConsoleAddress),
    /// At none.
    Nowhere,
}

impl SigningPlace {
    /// Whether a passkey may sign at this console.
    #[must_use]
    pub fn allows_console(&self, console: &ConsoleAddress) -> bool {
        match self {
            Self::Anywhere => true,
            Self::ApartFrom(first) => first.has_other_host_and_certificate(console),
            Self::Nowhere => false,
        }
    }

    /// Refuses what a passkey signed in the wrong place, and remembers the console of a first step.
    pub(crate) fn check_and_note_console(&self, decision: &mut Decision<'_>, act: Act) -> Result<(), Stop> {
        if decision.touch.as_ref().is_some_and(|touch| !self.allows_console(&touch.console)) {
            return Err(self.wrong_place_refusal().into());
        }
        if FIRST_STEPS.contains(&act) {
            decision.note_console();
        }
        Ok(())
    }

    fn wrong_place_refusal(&self) -> Refusal {
        match self {
            Self::ApartFrom(first) => Refusal::new(
                Reason::SignElsewhere,
                Rule::C5,
                msg!("signing-steps-same-console", origin = first.origin),
                msg!("hint-sign-at-another-console"),
            ),
            Self::Anywhere | Self::Nowhere => Refusal::new(
                Reason::SignElsewhere,
                Rule::C5,
                msg!("signing-in-browser-not-allowed"),
                msg!("hint-sign-on-command-line"),
            ),
        }
    }
}

/// Revoking and leaving are final and not signed: a lying console could lock out everybody who can put an end to it.
pub(crate) fn refuse_console_revoking_privileged(decision: &Decision<'_>, whom: &PrincipalRow) -> Result<(), Refusal> {
    let is_guarded = whom.roles.iter().any(|role| role.is_privileged());
    if decision.login.is_some() && is_guarded { Err(SigningPlace::Nowhere.wrong_place_refusal()) } else { Ok(()) }
}

/// Where the assent with this act, subject and roles may be signed now.
pub fn signing_place(rows: &dyn Rows, act: &str, subject: &str, roles: &[String]) -> Result<SigningPlace, RowError> {
    let Some(&act) = Act::ALL.iter().find(|known| known.name() == act) else { return Ok(SigningPlace::Anywhere) };
    let given: Vec<Role> = match act {
        Act::PrincipalRegister => roles.iter().filter_map(|role| role.parse().ok()).collect(),
        Act::PrincipalRotate => {
            parse_subject_and_read(subject, |id| PRINCIPALS.read(rows, &id))?.map(|row| row.roles).unwrap_or_default()
        }
        _ => Vec::new(),
    };
    if BY_CERTIFICATE.contains(&act) || given.iter().any(|role| role.is_privileged()) {
        return Ok(SigningPlace::Nowhere);
    }
    let Some(first) = find_first_step_seq(rows, act, subject)? else { return Ok(SigningPlace::Anywhere) };
    Ok(STEPS_THROUGH.read(rows, &first)?.map_or(SigningPlace::Anywhere, SigningPlace::ApartFrom))
}

/// The record of the step that this one would be the second to.
fn find_first_step_seq(rows: &dyn Rows, act: Act, subject: &str) -> Result<Option<RecordSeq>, RowError> {
    Ok(match act {
        Act::DisposalApprove => {
            parse_subject_and_read(subject, |BatchId(id)| DISPOSALS.read(rows, &newest_first_key(id)))?
                .and_then(|row| row.approvals.first().map(|step| step.seq))
        }
        Act::SecretApprove => {
            parse_subject_and_read(subject, |RemovalId(id)| REMOVALS.read(rows, &newest_first_key(id)))?
                .and_then(|row| row.approvals.first().map(|step| step.seq))
        }
        Act::CorrectionApprove => {
            parse_subject_and_read(subject, |CorrectionId(id)| CORRECTIONS.read(rows, &newest_first_key(id)))?
                .map(|row| row.proposed.seq)
        }
        Act::DisposalResume => freeze::current_freeze(rows)?.and_then(|row| Some(row.signatures.first()?.seq)),
        Act::ProfileApprove => parse_subject_and_read(subject, |name| PROPOSALS.read(rows, &name))?.map(|row| row.seq),
        Act::PasskeyRegister => {
            parse_subject_and_read(subject, |key| PASSKEYS.read(rows, &key))?.map(|row| row.invited)
        }
        Act::HoldRelease => match parse_subject_and_read(subject, |id| HOLDS.read(rows, &id))?.map(|row| row.state) {
            // No command's time is before the clock's, so a step that has lapsed here has lapsed for the hold too.
            Some(HoldState::Releasing(first, _)) => crate::registers::two_person::is_first_signature_valid(
                rows,
                &first,
                clock::read(rows)?.wall_at_last_tick(),
            )?
            .then_some(first.seq),
            Some(HoldState::Standing | HoldState::Released(..)) | None => None,
        },
        _ => None,
    })
}

fn parse_subject_and_read<K: std::str::FromStr, V>(
    subject: &str,
    read: impl FnOnce(K) -> Result<Option<V>, RowError>,
) -> Result<Option<V>, RowError> {
    subject.parse().map_or(Ok(None), read)
}
