//! The release of items from quarantine.

use strongroom_profile::act::Act;
use strongroom_types::{
    ItemId, Message, Reason, RecordSeq, Refusal, Rule, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::check_required_field,
        step::{RoleStepRow, Stop},
    },
    item::{ITEMS, read_sealed},
    registers::{
        access::require_within_unit,
        decision::Decision,
        two_person,
        validity::{self, Stage},
    },
};

/// First of the two steps that release an item from quarantine.
pub const QUARANTINE_RELEASES: Table<ItemId, RoleStepRow> = Table::new(29, "quarantine_releases");

/// Takes one of the two steps that release an item from quarantine.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReleaseQuarantine {
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub reason: String,
}

/// Takes an item out of quarantine when custodian and unit head have both said why (R-001-5): the first of them is noted,
/// the second, another person, releases it.
pub(crate) fn sign_quarantine_release(
    decision: &mut Decision<'_>,
    command: &ReleaseQuarantine,
) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::QuarantineRelease)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C1)?;
    let mut item = read_sealed(decision.rows, command.item)?;
    require_within_unit(&by, &item.description.unit)?;
    if !item.quarantined {
        let message = msg!("item-not-quarantined", item = command.item);
        refuse!(WrongState, Rule::C1, message, msg!("hint-no-action-needed"));
    }
    let first = first_release_signature(&*decision.rows, command.item)?;
    let offices = (Act::QuarantineRelease.roles(), first.as_ref());
    let step = two_person::check_and_build_next_office_step(
        decision,
        &by,
        offices,
        msg!("quarantine-release-same-person"),
        |_| {
            let spoken = first.as_ref().map_or("", |first| first.role.name());
            let message = msg!("quarantine-release-same-office", role = Message::term(spoken));
            Refusal::new(Reason::ApprovalMissing, Rule::C1, message, msg!("hint-quarantine-needs-both-offices"))
        },
    )?;
    let facts = facts!(ReasonGiven = &command.reason, Role = step.role.name(), Quarantined = first.is_none());
    let seq = decision.append_record(Act::QuarantineRelease, Rule::C1, vec![command.item], facts);
    if first.is_some() {
        item.quarantined = false;
        ITEMS.write(decision.rows, &command.item, &item);
        QUARANTINE_RELEASES.remove(decision.rows, &command.item);
        super::takeover::bind_to_old_case(decision, command.item, &item)?;
    } else {
        QUARANTINE_RELEASES.write(decision.rows, &command.item, &step);
    }
    Ok(seq)
}

/// The releases that are missing before an item leaves quarantine, each with the role that can give it.
pub fn describe_missing_releases(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Vec<Message>, RowError> {
    if !ITEMS.read(rows, &item)?.is_some_and(|row| row.quarantined) {
        return Ok(Vec::new());
    }
    let first = first_release_signature(rows, item)?;
    let missing = two_person::offices_yet_to_sign(Act::QuarantineRelease.roles(), first.as_ref());
    Ok(missing.map(|role| msg!("the-release-by-role", role = Message::term(role))).collect())
}

/// The first office's step, while it counts.
pub(crate) fn first_release_signature(
    rows: &(impl Rows + ?Sized),
    item: ItemId,
) -> Result<Option<RoleStepRow>, RowError> {
    let Some(first) = QUARANTINE_RELEASES.read(rows, &item)? else { return Ok(None) };
    Ok(validity::is_step_still_valid(rows, Stage::Incomplete, &first)?.then_some(first))
}
