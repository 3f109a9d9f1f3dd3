//! Labels of items.

use strongroom_profile::{
    Profile,
    act::Act,
    words::{DISOWNED, VERDICT, check_label_name},
};
use strongroom_types::{ActivityId, Cite, ItemId, Message, PrincipalId, RecordSeq, Refusal, Role, Rule, limits, msg};

use crate::{
    base::{check::check_text_length, record::Facts, step::Stop},
    field::{activity, intake, long_term, naming, notice_list},
    item::{ITEMS, ItemRow, LabelValue, read_sealed, refuse_quarantined},
    keeping::transfer::check_rights_over_item,
    registers::{
        access::{PrincipalRow, role_refusal},
        decision::Decision,
    },
    rulebook::in_force::{self, newest_profile},
};

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LabelItem {
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub name: String,
    #[n(2)]
    pub value: String,
}

/// Most values that one label keeps: a label that changes more often is misused.
const LABEL_VALUES_MAX: usize = 100;

/// Appends a label to every item of an activity at once.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LabelActivity {
    #[n(0)]
    pub activity: ActivityId,
    #[n(1)]
    pub name: String,
    #[n(2)]
    pub value: String,
}

/// Appends a label's new value; the old ones stay and are shown.
pub(crate) fn label_item(decision: &mut Decision<'_>, command: &LabelItem) -> Result<RecordSeq, Stop> {
    let principal = decision.authorize(Act::ItemLabel)?;
    check_label_name(&command.name)?;
    check_role_for_reserved_label(&principal, &command.name)?;
    check_text_length(Message::text(&command.name), &command.value)?;
    let item = read_sealed(decision.rows, command.item)?;
    check_rights_over_item(decision.rows, &principal, command.item, &item)?;
    refuse_quarantined(command.item, &item)?;
    let (_, row) = newest_profile(decision.rows, &item.retention.profile)?;
    if command.name == DISOWNED {
        if *activity::item_times(decision.rows, command.item)?.user.as_ref().unwrap_or(&item.sent_by) != principal.id {
            return Err(Refusal::invalid(msg!("disown-by-holder-only")).into());
        }
        if !command.value.trim().is_empty() {
            notice_list::add_item_notice(decision, (command.item, &item.description), "RECORDING_DISOWNED")?;
        }
    }
    let said = Said { by: principal.id, name: &command.name, value: &command.value };
    append_label_value(decision, command.item, item, &said, &row.profile)?;
    let facts = label_facts(&said);
    Ok(decision.append_record(Act::ItemLabel, row.profile.labels_citation(), vec![command.item], facts))
}

/// One decision for all recordings of an activity, and one record, which stands in the history of each.
pub(crate) fn label_activity(decision: &mut Decision<'_>, command: &LabelActivity) -> Result<RecordSeq, Stop> {
    let principal = decision.authorize(Act::ItemLabel)?;
    check_label_name(&command.name)?;
    check_role_for_reserved_label(&principal, &command.name)?;
    check_text_length(Message::text(&command.name), &command.value)?;
    if command.name == DISOWNED {
        return Err(Refusal::invalid(msg!("disown-by-holder-only")).into());
    }
    let activity = activity::read_if_in_callers_unit(decision, &principal, &command.activity)?;
    let profile = in_force::profile_of_unit(decision.rows, &activity.unit)?;
    let recordings = activity::read_attached_items(decision.rows, &activity)?;
    let mut items = Vec::new();
    for recording in &recordings.recordings {
        items.extend(ITEMS.read(decision.rows, &recording.item)?.map(|_| recording.item));
    }
    if items.is_empty() || !recordings.whole {
        let (message, remedy) = if items.is_empty() {
            (msg!("label-activity-empty", activity = activity.id), msg!("hint-attach-items-to-label"))
        } else {
            (msg!("label-activity-too-many-items", activity = activity.id), msg!("hint-label-items-individually"))
        };
        refuse!(WrongState, profile.labels_citation(), message, remedy);
    }
    let said = Said { by: principal.id, name: &command.name, value: &command.value };
    for id in &items {
        let item = read_sealed(decision.rows, *id)?;
        append_label_value(decision, *id, item, &said, &profile)?;
    }
    let facts = facts!(..label_facts(&said), Activity = activity.id.as_str());
    Ok(decision.append_record(Act::ItemLabel, profile.labels_citation(), items, facts))
}

/// Forms print these labels as the verdict of a case review (R-003-5d), so whoever recorded must not write them.
pub(super) fn check_role_for_reserved_label(by: &PrincipalRow, name: &str) -> Result<(), Refusal> {
    if name.starts_with(VERDICT) && !by.roles.contains(&Role::Legal) {
        return Err(role_refusal(by, msg!("to-enter-verdict"), &[Role::Legal], Cite::from_rule_id("R-003-5d")));
    }
    // This label ends the custodian's task to make the disc.
    let is_disc = name == strongroom_profile::words::DISC;
    if is_disc && !by.roles.contains(&Role::Custodian) {
        return Err(role_refusal(by, msg!("to-enter-disc"), &[Role::Custodian], Rule::C5));
    }
    Ok(())
}

/// A value of a label, and who gives it.
struct Said<'a> {
    by: PrincipalId,
    name: &'a str,
    value: &'a str,
}

fn append_label_value(
    decision: &mut Decision<'_>,
    id: ItemId,
    mut item: ItemRow,
    said: &Said<'_>,
    profile: &Profile,
) -> Result<(), Stop> {
    if !item.labels.contains_key(said.name) && item.labels.len() >= limits::LABELS_MAX {
        return Err(Refusal::invalid(msg!("item-too-many-labels", max = limits::LABELS_MAX)).into());
    }
    let seq = decision.next_seq();
    let values = item.labels.entry(said.name.to_owned()).or_default();
    if values.len() >= LABEL_VALUES_MAX {
        return Err(Refusal::invalid(msg!("label-too-many-values", max = LABEL_VALUES_MAX)).into());
    }
    values.push(LabelValue { value: said.value.to_owned(), by: said.by.clone(), seq });
    ITEMS.write(decision.rows, &id, &item);
    intake::mark_labelled_if_complete(decision.rows, id, &item, decision.wall, seq)?;
    naming::assign_name_number(decision.rows, id, &item, profile)?;
    long_term::raise_item_trigger_questions(decision, (id, &item), &[said.value], profile)
}

fn label_facts(said: &Said<'_>) -> Facts {
    facts!(LabelName = said.name, LabelValue = said.value)
}
