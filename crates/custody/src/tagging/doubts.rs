//! A person answers a doubtful match. Their answer is an ordinary attachment, and no later matter overrules it.

use strongroom_profile::act::Act;
use strongroom_types::{ActivityId, ItemId, Joint, RecordSeq, Role, Rule, msg};

use crate::{
    base::{record::Fact, step::Stop},
    field::{
        activity_rules::{self, AttachItem},
        matter::{DECLINED, DOUBTS, Doubt, DoubtRow, Matter, MatterRow},
        notice_list,
    },
    item::read_sealed,
    keeping::{
        case::{self, CASE_ITEMS},
        shared::ACTIVITY_ITEMS,
    },
    registers::{
        access::{PrincipalRow, require_within_unit},
        decision::Decision,
    },
    tagging::matching,
};

/// The notice to a unit's head that a system's binding has turned out wrong. Only a correction by two people ends it.
const BINDING_TO_CORRECT: &str = "BINDING_TO_CORRECT";
/// Why a recording is taken out of a matter. It is stored.
const RULED_OUT: &str = "经确认不属于该事项";

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AnswerDoubts {
    #[n(0)]
    pub items: Vec<ItemId>,
    /// None rules out every matter in question.
    #[n(1)]
    pub activity: Option<ActivityId>,
}

/// Whether a doubt of their own unit is this person's to answer. An officer answers only for their own camera.
#[must_use]
pub fn may_answer(who: &PrincipalRow, doubt: &DoubtRow) -> bool {
    let is_office = |role: &Role| *role != Role::Recorder && Act::MatterAnswer.roles().contains(role);
    doubt.officers.contains(&who.id) || who.roles.iter().any(is_office)
}

pub(crate) fn answer_doubts(decision: &mut Decision<'_>, command: &AnswerDoubts) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::MatterAnswer)?;
    case::check_item_list(&command.items)?;
    let facts = Fact::Activity.pair_with_value_if_some(command.activity.as_ref()).into_iter().collect();
    let seq = decision.append_record(Act::MatterAnswer, Rule::B10, command.items.clone(), facts);
    for &item in &command.items {
        let key = (read_sealed(&*decision.rows, item)?.description.unit, item);
        require_within_unit(&who, &key.0)?;
        let Some(doubt) = DOUBTS.read(&*decision.rows, &key)?.filter(|doubt| may_answer(&who, doubt)) else {
            refuse!(WrongState, Rule::B10, msg!("doubt-not-open", item), msg!("hint-list-doubts"));
        };
        if let Some(activity) = command.activity.as_ref().filter(|activity| !doubt.matters.contains(activity)) {
            let choices = Joint::Comma.join(doubt.matters.iter().map(ActivityId::as_str));
            refuse!(
                InvalidArgument,
                Rule::B10,
                msg!("doubt-other-matter", item, activity),
                msg!("hint-choose-one-of", choices)
            );
        }
        let mut declined = DECLINED.read(&*decision.rows, &item)?.unwrap_or_default();
        for activity in doubt.matters {
            if command.activity.as_ref() == Some(&activity) {
                let row = matching::read_matter(&*decision.rows, &activity)?;
                activity_rules::attach_or_detach_item(
                    decision,
                    &AttachItem { activity, item, phase: None, angle: None, detach: None },
                )?;
                // The system cannot bind it, so the person does, or learns why nobody can.
                if doubt.why == Doubt::Refused {
                    matching::bind_to_matter_case(decision, item, &row)?;
                }
            } else {
                detach_from_activity(decision, item, &activity)?;
                declined.push(activity);
            }
        }
        DECLINED.write(decision.rows, &item, &declined);
        DOUBTS.remove(decision.rows, &key);
    }
    Ok(seq)
}

/// Undoes what a system did, as far as one person can.
fn detach_from_activity(decision: &mut Decision<'_>, item: ItemId, activity: &ActivityId) -> Result<(), Stop> {
    if ACTIVITY_ITEMS.read(&*decision.rows, &(activity.clone(), item))?.is_none_or(|row| row.detached.is_some()) {
        return Ok(());
    }
    let activity = activity.clone();
    let detach = Some(RULED_OUT.to_owned());
    activity_rules::attach_or_detach_item(decision, &AttachItem { activity, item, phase: None, angle: None, detach })
        .map(drop)
}

/// Tells the unit's head if the system has bound any of these to the matter's case, which they no longer belong to.
pub(super) fn notify_of_wrong_bindings(
    decision: &mut Decision<'_>,
    row: &MatterRow,
    items: &[ItemId],
) -> Result<(), Stop> {
    let Some(case) = matching::case_of_matter(&*decision.rows, row)? else { return Ok(()) };
    let mut bound = Vec::new();
    for &item in items {
        let binding = CASE_ITEMS.read(&*decision.rows, &(case.id.clone(), item))?;
        bound.extend(binding.filter(|it| it.by == row.system && it.corrected.is_none()).map(|_| item));
    }
    let Matter { activity, unit, .. } = &row.matter;
    let facts = facts!(Finding = BINDING_TO_CORRECT, Activity = activity, Case = &case.id);
    // Each binding takes a correction of its own.
    for item in bound {
        notice_list::add_case_binding_notice(decision, unit, BINDING_TO_CORRECT, (activity, item, &case.id))?;
        decision.append_record(Act::MatterDoubt, Rule::B10, vec![item], facts.clone());
    }
    Ok(())
}
