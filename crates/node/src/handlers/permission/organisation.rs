//! Drafts of the acts about people, their passkeys and mandates, units and profiles.

use strongroom_custody::{
    organisation::unit_change::UnitChange,
    registers::{
        access::{self, PRINCIPALS},
        passkey,
    },
    request::mandate::{MandateKind, MandateScope},
};
use strongroom_profile::acts::RequestAct;

use super::trial::{
    Drafts, Trial, hidden_refusal, hide_refusal_unless_wrong_state, placeholder_text, try_until_one_allowed,
    undecided_refusal,
};
use crate::handlers::prelude::*;

pub(super) const DRAFTS: Drafts = &[
    (Act::DeviceClearance, |it| it.dry_run_command(ClearPerson { person: parse_person_id(it)? })),
    (Act::PrincipalRevoke, |it| {
        it.dry_run_command(RevokePrincipal { principal: parse_person_id(it)?, reason: placeholder_text() })
    }),
    (Act::PrincipalLeave, |it| match (parse_person_id(it)?, it.is_detail_equal_to("stay")?) {
        (person, true) => it.dry_run_command(StayPrincipal { person, reason: placeholder_text() }),
        (person, false) => it.try_people_until_one_allowed(&Role::ALL, |to| {
            it.dry_run_command(LeavePrincipal { person: person.clone(), on: None, to, reason: placeholder_text() })
        }),
    }),
    (Act::PasskeyInvite, |it| {
        it.dry_run_command(InvitePasskey {
            person: parse_person_id(it)?,
            code: strongroom_types::Sha256Digest::new([0; 32]),
        })
    }),
    (Act::PasskeyConfirm, |it| {
        let person = parse_person_id(it)?;
        let keys = passkey::passkeys_of_person(it.rows, &person)?.into_iter().map(|row| row.key);
        hide_refusal_unless_wrong_state(try_until_one_allowed(keys.chain([KeyHash::new([0; 32])]), |key| {
            it.dry_run_command(ConfirmPasskey { person: person.clone(), key })
        }))
    }),
    (Act::PasskeyRevoke, |it| {
        hide_refusal_unless_wrong_state(
            it.dry_run_command(RevokePasskey { key: it.parse_public_object_id()?, reason: placeholder_text() }),
        )
    }),
    (Act::AssentDisown, |it| {
        it.dry_run_command(DisownDecision { assent: it.require_record_seq()?, reason: placeholder_text() })
    }),
    (Act::MandateAppoint, |it| try_give_mandate(it, MandateKind::Appointment, Role::Head, &[])),
    (Act::MandateDelegate, |it| {
        let offices = it.who.roles.iter().filter(|role| Act::MandateDelegate.roles().contains(role));
        let acts = super::footage::parse_request_acts(&it.action.detail)?;
        try_until_one_allowed(offices, |role| {
            try_until_one_allowed(acts.clone(), |act| try_give_mandate(it, MandateKind::Delegation, *role, &[act]))
        })
    }),
    (Act::MandateConfirm, |it| {
        it.dry_run_command(ConfirmMandate { holder: it.parse_public_object_id()?, mandate: it.require_record_seq()? })
    }),
    (Act::MandateRevoke, |it| {
        it.dry_run_command(RevokeMandate {
            holder: it.parse_public_object_id()?,
            mandate: it.require_record_seq()?,
            reason: placeholder_text(),
        })
    }),
    (Act::KeeperName, |it| {
        it.try_people_until_one_allowed(&[Role::Custodian], |principal| {
            it.dry_run_command(NameKeeper {
                unit: it.parse_public_object_id()?,
                device: None,
                principal,
                from: None,
                until: None,
            })
        })
    }),
    (Act::UnitAdd, require_agency_wide_then_undecided),
    (Act::UnitPropose, |it| {
        let propose =
            |change| it.dry_run_command(Box::new(ProposeUnitChange { change, from: None, basis: placeholder_text() }));
        match it.is_detail_equal_to("end")? {
            true => try_until_one_allowed(it.all_units()?, |successor| {
                propose(UnitChange::Abolish(it.parse_public_object_id()?, successor.id))
            }),
            false => propose(UnitChange::Rename(it.parse_public_object_id()?, it.unused_name()?)),
        }
    }),
    (Act::UnitApprove, |it| it.dry_run_command(ApproveUnitChange { proposal: it.require_record_seq()? })),
    (Act::UnitWithdraw, |it| {
        it.dry_run_command(WithdrawUnitChange { proposal: it.require_record_seq()?, reason: placeholder_text() })
    }),
    (Act::ProfilePropose, |it| match it.has_object() {
        true => try_propose_current_profile(it),
        false => require_agency_wide_then_undecided(it),
    }),
    (Act::ProfileApprove, |it| {
        it.dry_run_command(ApproveProfile { profile: it.parse_public_object_id()?, proposal: it.require_record_seq()? })
    }),
    (Act::ProfileWithdraw, |it| {
        it.dry_run_command(WithdrawProfile { profile: it.parse_public_object_id()?, reason: placeholder_text() })
    }),
];

fn parse_person_id(it: &Trial<'_>) -> Result<PrincipalId, Stop> {
    it.parse_id_noting_visibility(|id| {
        PRINCIPALS
            .read(it.rows, id)?
            .ok_or_else(hidden_refusal)?
            .unit
            .map_or(Ok(()), |unit| it.require_rights_over_unit(&unit))
    })
}

fn require_agency_wide_then_undecided(it: &Trial<'_>) -> Result<(), Stop> {
    access::require_agency_wide(it.who)?;
    Err(undecided_refusal())
}

/// The text in force stands for the new one, so a refusal of the text itself says nothing.
fn try_propose_current_profile(it: &Trial<'_>) -> Result<(), Stop> {
    let (_, row) = strongroom_custody::rulebook::in_force::newest_profile(it.rows, &it.parse_public_object_id()?)?;
    match it.dry_run_command(ProposeProfile { toml: row.toml.clone() }) {
        Err(Stop::Refused(refusal)) if refusal.reason.kind() == strongroom_types::ErrorKind::FixYourRequest => {
            Err(undecided_refusal())
        }
        decided => decided,
    }
}

fn try_give_mandate(it: &Trial<'_>, kind: MandateKind, role: Role, acts: &[RequestAct]) -> Result<(), Stop> {
    let until = it.now.plus_ms(limits::MANDATE_MS_MAX / 2);
    it.try_people_until_one_allowed(Act::RequestApprove.roles(), |holder| {
        let unit = PRINCIPALS.read(it.rows, &holder)?.and_then(|row| row.unit).or_else(|| it.who.unit.clone());
        let scope = MandateScope { acts: acts.to_vec(), unit, profile: None };
        it.dry_run_command(GiveMandate { kind, holder, role, scope, from: None, until, document: placeholder_text() })
    })
}
