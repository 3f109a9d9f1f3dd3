//! Long-term keeping 长期保存 of whole activities, for a complaint that comes before the footage or is about all of it.
//! If a label or a matter says 投诉 and no trigger is set, the head of the unit is asked whether one applies
//! (R-000-21b, R-004-7).

use strongroom_profile::{
    Profile,
    act::Act,
    parts::{Medium, Trigger},
};
use strongroom_types::{
    ActivityId, ItemId, RecordSeq, UnitId, limits,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{clock, cluster::newest_first_key, step::Stop},
    field::{
        activity,
        notice_list::{self, NOTICES, NoticeRow, TriggerQuestion},
    },
    item::ItemRow,
    keeping::{self, TriggerRow, shared},
    registers::decision::Decision,
    rulebook::in_force::profile_of_unit,
};

/// Notices that ask about words said of an activity or its items: under which unit each is.
pub const PROMPTS_OF_ACTIVITY: Table<(ActivityId, RecordSeq), UnitId> = Table::new(39, "prompts_of_activity");

/// The same of items without an activity.
pub const PROMPTS_OF_ITEM: Table<(ItemId, RecordSeq), UnitId> = Table::new(43, "prompts_of_item");

/// Keeps everything of an activity without end, also what is uploaded later.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct TriggerActivity {
    #[n(0)]
    pub activity: ActivityId,
    #[n(1)]
    pub code: String,
    #[n(2)]
    pub basis: String,
}

pub(crate) fn set_activity_trigger(decision: &mut Decision<'_>, command: &TriggerActivity) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::ActivityTrigger)?;
    let row = activity::read_if_in_callers_unit(decision, &who, &command.activity)?;
    let profile = profile_of_unit(decision.rows, &row.unit)?;
    let rule = keeping::check_trigger_and_find_rule(&profile, &command.code, &command.basis)?;
    let code = command.code.clone();
    let basis = command.basis.clone();
    let trigger = TriggerRow { code, basis, by: who.id, seq: decision.next_seq(), corrected: None };
    let mut facts = activity::activity_facts(&row.id, &row.unit);
    facts.extend(keeping::trigger_facts(&trigger));
    shared::set_trigger(decision.rows, &[row.id.clone()].into(), &trigger)?;
    Ok(decision.append_record(Act::ActivityTrigger, &rule, Vec::new(), facts))
}

/// A question to the head of the unit: a label or a matter mentions a long-term trigger that is neither set nor ruled
/// out yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TriggerPrompt {
    pub code: String,
    /// The circumstance in the words of the text.
    pub words: String,
    pub rule: String,
    pub article: String,
    /// The command that sets it.
    pub command: String,
    /// The command that says why it does not apply.
    pub dismissal: String,
    /// The command that asks for a disc, where the text wants one besides; empty elsewhere.
    pub disc: String,
}

/// Asks the head of the unit about a new item, or what was just said of one: for each activity that it is part of, as what keeps
/// one of them keeps no other. The record that is appended next is the cause.
pub(crate) fn raise_item_trigger_questions(
    decision: &mut Decision<'_>,
    (id, item): (ItemId, &ItemRow),
    texts: &[&str],
    profile: &Profile,
) -> Result<(), Stop> {
    let unit = &item.description.unit;
    let activities = shared::all_activities_of_item(decision.rows, id, item)?;
    if activities.is_empty() {
        return raise_trigger_questions(decision, unit, (None, Some(id)), texts, profile);
    }
    activities
        .into_iter()
        .try_for_each(|activity| raise_trigger_questions(decision, unit, (Some(activity), Some(id)), texts, profile))
}

/// Looks for words that a trigger of the profile lists as `prompts`, in what was said of an activity or of an item. Each trigger
/// is asked about once until it is answered.
pub(crate) fn raise_trigger_questions(
    decision: &mut Decision<'_>,
    unit: &UnitId,
    (activity, item): (Option<ActivityId>, Option<ItemId>),
    texts: &[&str],
    profile: &Profile,
) -> Result<(), Stop> {
    let speaks = |word: &String| texts.iter().any(|text| text.contains(word.as_str()));
    let spoken =
        profile.long_term.iter().flat_map(|stated| &stated.triggers).filter(|one| one.prompts.iter().any(speaks));
    let mut question =
        TriggerQuestion { activity, item, triggers: spoken.map(|trigger| trigger.code.clone()).collect() };
    if question.triggers.is_empty() {
        return Ok(());
    }
    let asked = read_waiting_questions(&*decision.rows, question.activity.as_ref(), question.item)?;
    question.triggers.retain(|code| !asked.iter().any(|(_, asked)| asked.triggers.contains(code)));
    question.triggers = triggers_not_yet_set(&*decision.rows, &question)?;
    if question.triggers.is_empty() {
        return Ok(());
    }
    let activity = question.activity.clone();
    let item = question.item;
    let (unit, seq) = notice_list::add_trigger_question(decision, unit, question)?;
    match (activity, item) {
        (Some(activity), _) => PROMPTS_OF_ACTIVITY.write(decision.rows, &(activity, seq), &unit),
        (None, Some(item)) => PROMPTS_OF_ITEM.write(decision.rows, &(item, seq), &unit),
        (None, None) => {}
    }
    Ok(())
}

/// Makes the open questions about an item those of the activity that it has joined, and drops what is asked there already.
/// The item stays kept, since an activity's question keeps everything that was ever part of it.
pub(crate) fn move_questions_to_activity(
    rows: &mut dyn Rows,
    item: ItemId,
    activity: &ActivityId,
) -> Result<(), RowError> {
    for (mut notice, question) in read_waiting_questions(&*rows, None, Some(item))? {
        // The notice of an important mark can carry a question too, and must get an answer of its own.
        let only_asks = notice.finding == notice_list::LONG_TERM_TO_DECIDE && notice.further.is_empty();
        let mut open = triggers_not_yet_set(&*rows, &question)?;
        if !only_asks || open.is_empty() {
            continue;
        }
        // A question that names an item is answered by keeping that item alone, so it cannot stand in for this one.
        for (_, asked) in
            read_waiting_questions(&*rows, Some(activity), None)?.into_iter().filter(|(_, asked)| asked.item.is_none())
        {
            let asked = triggers_not_yet_set(&*rows, &asked)?;
            open.retain(|code| !asked.contains(code));
        }
        let key = (notice.unit.clone(), newest_first_key(notice.seq.0));
        PROMPTS_OF_ITEM.remove(rows, &(item, notice.seq));
        if open.is_empty() {
            NOTICES.remove(rows, &key);
        } else {
            notice.activity = Some(activity.clone());
            notice.item = None;
            notice.triggers = open;
            NOTICES.write(rows, &key, &notice);
            PROMPTS_OF_ACTIVITY.write(rows, &(activity.clone(), notice.seq), &notice.unit);
        }
    }
    Ok(())
}

/// The prompts of an item and its activities that are not answered yet.
pub fn open_prompts_of_item(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
) -> Result<Vec<TriggerPrompt>, Stop> {
    let mut asked = read_waiting_questions(rows, None, Some(id))?;
    for activity in shared::all_activities_of_item(rows, id, item)? {
        asked.extend(read_waiting_questions(rows, Some(&activity), None)?);
    }
    prompts_from_questions(rows, asked)
}

/// The prompts of an activity that are not answered yet.
pub fn open_prompts_of_activity(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityId,
) -> Result<Vec<TriggerPrompt>, Stop> {
    prompts_from_questions(rows, read_waiting_questions(rows, Some(activity), None)?)
}

/// The notices with such prompts, of an activity or of an item alone.
pub(crate) fn notice_seqs_with_open_triggers(
    rows: &(impl Rows + ?Sized),
    activity: Option<&ActivityId>,
    item: Option<ItemId>,
) -> Result<Vec<RecordSeq>, RowError> {
    let mut notices = Vec::new();
    for (notice, question) in read_waiting_questions(rows, activity, item)? {
        notices.extend((!triggers_not_yet_set(rows, &question)?.is_empty()).then_some(notice.seq));
    }
    Ok(notices)
}

/// The questions of a notice that are not answered.
pub fn open_questions(rows: &(impl Rows + ?Sized), notice: &NoticeRow) -> Result<Vec<TriggerPrompt>, Stop> {
    prompts_from_questions(rows, notice.questions().into_iter().map(|question| (notice.clone(), question)).collect())
}

fn prompts_from_questions(
    rows: &(impl Rows + ?Sized),
    asked: Vec<(NoticeRow, TriggerQuestion)>,
) -> Result<Vec<TriggerPrompt>, Stop> {
    let mut prompts = Vec::new();
    for (notice, question) in asked {
        let profile = profile_of_unit(rows, &notice.unit)?;
        let known = profile.long_term.iter().flat_map(|stated| &stated.triggers);
        let open = triggers_not_yet_set(rows, &question)?;
        let about = match (&question.activity, question.item) {
            (Some(activity), _) => format!("activity trigger {activity}"),
            (None, item) => format!("item trigger {}", item.map(|item| item.to_string()).unwrap_or_default()),
        };
        let is_burnt = profile.long_term.as_ref().is_some_and(|stated| stated.media.contains(&Medium::OpticalDisc));
        let disc = match question.item {
            _ if !is_burnt => String::new(),
            Some(item) => format!("strongroom request submit --act copy --item {item} --reason …"),
            None => "strongroom request submit --act copy --item … --reason …".to_owned(),
        };
        let prompt = |trigger: &Trigger| TriggerPrompt {
            code: trigger.code.clone(),
            words: trigger.words.clone(),
            rule: trigger.source.rule.clone(),
            article: trigger.source.article.clone(),
            command: format!("strongroom {about} {} --basis …", trigger.code),
            dismissal: format!("strongroom register acknowledge {} {} --opinion …", notice.unit, notice.seq.0),
            disc: disc.clone(),
        };
        prompts.extend(known.filter(|trigger| open.contains(&trigger.code)).map(prompt));
    }
    Ok(prompts)
}

/// The triggers of a question that keep neither the activity nor the item.
pub(crate) fn triggers_not_yet_set(
    rows: &(impl Rows + ?Sized),
    question: &TriggerQuestion,
) -> Result<Vec<String>, RowError> {
    let t = clock::read(rows)?.t;
    let mut set = match question.item {
        Some(item) => keeping::read(rows, item)?.triggers,
        None => Vec::new(),
    };
    if let Some(activity) = &question.activity {
        set.extend(shared::read(rows, activity)?.triggers);
    }
    let set = keeping::triggers_in_force(rows, &set, t)?;
    Ok(question.triggers.iter().filter(|code| !set.iter().any(|one| one.code == **code)).cloned().collect())
}

/// Prompts of an activity, or of an item alone, that are not answered yet, each with its notice.
fn read_waiting_questions(
    rows: &(impl Rows + ?Sized),
    activity: Option<&ActivityId>,
    item: Option<ItemId>,
) -> Result<Vec<(NoticeRow, TriggerQuestion)>, RowError> {
    let most = limits::PAGE_ROWS_MAX;
    let found = match (activity, item) {
        (Some(activity), _) => PROMPTS_OF_ACTIVITY.scan(rows, activity, None, most)?,
        (None, Some(item)) => PROMPTS_OF_ITEM.scan(rows, &item, None, most)?,
        (None, None) => Vec::new(),
    };
    let is_meant = |question: &TriggerQuestion| match activity {
        Some(_) => question.activity.as_ref() == activity,
        None => question.activity.is_none() && question.item == item,
    };
    let mut waiting = Vec::new();
    for (key, unit) in found {
        let seq = key.last_chunk().map_or(0, |seq| u64::from_be_bytes(*seq));
        let notice = NOTICES.read(rows, &(unit, newest_first_key(seq)))?;
        if let Some(notice) = notice.filter(|notice| notice.seen.is_none()) {
            waiting.extend(notice.questions().into_iter().filter(is_meant).map(|question| (notice.clone(), question)));
        }
    }
    Ok(waiting)
}
