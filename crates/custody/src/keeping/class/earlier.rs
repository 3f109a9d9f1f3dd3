//! Under rules versions 1 to 6 an item had one class, which the next replaced. Frozen: the replayed logs depend on it.

use strongroom_profile::act::Act;
use strongroom_types::{Message, RecordSeq, Rule, msg};

use super::ClassifyItem;
use crate::{
    base::{check::check_required_field, step::Stop},
    keeping::{Class, ConfidentialityRow, KEEPING, authorize_and_read_item, protection_in_effect, restriction, twins},
    registers::{access, decision::Decision},
};

/// Sets a class. Only the legal office lowers one.
pub(super) fn classify(decision: &mut Decision<'_>, command: &ClassifyItem) -> Result<RecordSeq, Stop> {
    let (by, _, mut row) = authorize_and_read_item(decision, Act::ItemClassify, command.item)?;
    check_required_field(msg!("the-basis"), &command.basis, Rule::G11)?;
    let before = protection_in_effect(&*decision.rows, command.item)?.class.map_or(Class::Open, |set| set.class);
    if command.class < before && !by.roles.contains(&strongroom_types::Role::Legal) {
        let what = msg!("to-lower-item-class", item = command.item, class = Message::term(before.name()));
        return Err(access::role_refusal(&by, what.clone(), &[strongroom_types::Role::Legal], Rule::G11).into());
    }
    let facts = facts!(Before = before.name(), After = command.class.name(), Basis = &command.basis);
    let seq = decision.append_record(Act::ItemClassify, Rule::G11, vec![command.item], facts);
    if command.class < before && decision.rules.protects_whole_recordings() {
        restriction::check_rights_over_copies(&*decision.rows, &by, command.item)?;
        row.restrictions = Some(restriction::Restrictions { class_lowered: Some(seq), ..row.own_restrictions() });
    }
    row.class = Some(ConfidentialityRow { class: command.class, basis: command.basis.clone(), by: by.id.clone(), seq });
    KEEPING.write(decision.rows, &command.item, &row);
    if command.class == Class::StateSecret {
        twins::spread_secret_to_twins(decision, command.item, &by.id)?;
    }
    Ok(seq)
}
