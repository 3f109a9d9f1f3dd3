//! A case system posts its matters. One that comes again unchanged does nothing, so the same export can be sent every day.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::{
    act::Act,
    words::{self, DISC, DISOWNED, Of, VERDICT},
};
use strongroom_types::{
    Cite, ItemId, Message, PrincipalId, Refusal, Rule, UnixMillis, limits, msg, named,
    rows::{Overlay, Rows},
    time::HOUR_MS,
};

use crate::{
    base::{
        check::check_text_length,
        clock,
        context::CommandContext,
        names,
        record::{Actor, Fact},
        step::Stop,
    },
    field::{
        activity::{
            ACTIVITIES,
            row::{CorrectedField, Moment},
        },
        activity_rules::{self, CorrectActivity, OpenActivity, SetMoment},
        matter::{MATTERS, MATTERS_BY_OFFICER, Matter, MatterRow, SYSTEMS, UNSETTLED},
    },
    item::{DEVICE_TIME_MIN, bytes},
    keeping::case::{self, CASES},
    organisation::cards::{self, CardHolders},
    registers::{
        access::{PrincipalRow, require_within_unit},
        decision::Decision,
        unit::{self, UNITS},
    },
    rulebook::in_force::profile_of_unit,
    search::{self, filing},
    tagging::{
        self, doubts,
        matching::{self, MARGIN_MS, MATTER_MS_MAX},
        people::{self, People},
    },
};

/// The reason of each correction that a system makes to its activity. It is stored.
const CORRECTED: &str = "业务系统更正";
/// A recording that began longer before a matter is not looked at when the matter comes.
const RECORDING_MS_MAX: i64 = 12 * HOUR_MS;
/// One command finds no more recordings than this, counting each once for each matter.
const LOOKED_MAX: usize = 10_000;

/// Enters matters: all of them, or none.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PostMatters {
    #[n(0)]
    pub matters: Vec<Matter>,
    /// The system's word that nothing will follow which overlaps the matters so far.
    #[n(1)]
    pub is_complete: bool,
}

named! {
    /// What posting a matter does.
    pub enum Effect {
        0 New = "new",
        1 Changed = "changed",
        2 Present = "present",
    }
}

/// A matter as posting would leave it.
#[derive(Debug)]
pub struct PlannedPost {
    pub effect: Effect,
    pub row: MatterRow,
    pub opens_case: bool,
    /// The people whose recordings would get the doubt `namesake`.
    pub namesakes: Vec<PrincipalId>,
}

/// Answers how many matters were new or changed.
pub(crate) fn post_matters(decision: &mut Decision<'_>, command: &PostMatters) -> Result<u32, Stop> {
    let system = decision.authorize(Act::MatterPost)?;
    check_matter_list(&command.matters)?;
    if !filing::is_index_complete(&*decision.rows)? {
        return Err(bytes::catching_up_refusal().into());
    }
    let cards = cards::holders_by_card_number(&*decision.rows)?;
    let mut changed = 0;
    let mut touched = Vec::new();
    for (number, matter) in (1_u32..).zip(&command.matters) {
        let entered = decision
            .run_as_external_system(&system, |decision| apply_posted_matter(decision, &system, &cards, matter))?;
        let versions = entered.map_err(|refusal| Refusal {
            message: msg!("matter-refused", number, activity = matter.activity, why = refusal.message),
            ..refusal
        })?;
        changed += u32::from(!versions.is_empty());
        touched.extend(versions);
    }
    let mut systems = SYSTEMS.read(&*decision.rows, &())?.unwrap_or_default();
    let is_completed = command.is_complete && !UNSETTLED.scan(&*decision.rows, &system.id, None, 1)?.is_empty();
    if changed > 0 || is_completed {
        let complete_before = systems.entry(system.id).or_default();
        if is_completed {
            *complete_before = decision.append_record(Act::MatterPost, Rule::B10, Vec::new(), facts!(Complete = true));
        }
        SYSTEMS.write(decision.rows, &(), &systems);
    }
    // Only now, so that a recording meets every matter of this command at once.
    affected_recordings(&*decision.rows, &touched)?
        .into_iter()
        .try_for_each(|item| matching::match_recording(decision, item))?;
    if is_completed {
        tagging::end_matter_wait_and_rematch_items(decision)?;
    }
    Ok(changed)
}

/// What posting each matter would do, after the good ones before it. Nothing is stored.
pub fn dry_run_posting(
    rows: &dyn Rows,
    system: &PrincipalRow,
    wall: UnixMillis,
    matters: &[Matter],
) -> Result<Vec<Result<PlannedPost, Refusal>>, Stop> {
    check_matter_list(matters)?;
    if !matters.is_empty() && !filing::is_index_complete(rows)? {
        return Err(bytes::catching_up_refusal().into());
    }
    let next_seq = strongroom_types::RecordSeq(u64::MAX / 2);
    let mut rows = Overlay::new(rows);
    let context = CommandContext { actor: Actor::Client(system.key), wall, next_seq, signed: None };
    let mut decision = Decision::new_without_subject(&mut rows, &context, Act::MatterPost)?;
    let cards = cards::holders_by_card_number(&*decision.rows)?;
    let mut outcomes = Vec::new();
    for said in matters {
        outcomes.push(decision.run_as_external_system(system, |decision| {
            let versions = apply_posted_matter(decision, system, &cards, said)?;
            affected_recordings(&*decision.rows, &versions)?;
            let effect = match versions.len() {
                0 => Effect::Present,
                1 => Effect::New,
                _ => Effect::Changed,
            };
            let opens_case = decision.records.iter().any(|record| record.act == Act::CaseOpen);
            let activity = names::registered_spelling(&*decision.rows, &ACTIVITIES, &said.activity)?;
            let row = matching::read_matter(&*decision.rows, &activity)?;
            Ok(PlannedPost { effect, row, opens_case, namesakes: Vec::new() })
        })?);
    }
    // A later matter may give a name its second card.
    for planned in outcomes.iter_mut().flatten() {
        planned.namesakes = people::officers_with_possible_namesakes(&*decision.rows, &planned.row)?;
    }
    Ok(outcomes)
}

/// The recordings that these versions of matters have or may get.
fn affected_recordings(rows: &dyn Rows, versions: &[MatterRow]) -> Result<BTreeSet<ItemId>, Stop> {
    let mut items = Vec::new();
    for MatterRow { matter, people, .. } in versions {
        items.extend(matching::items_ever_attached(rows, &matter.activity)?);
        let period = (matter.start.plus_ms(-RECORDING_MS_MAX), matter.end.plus_ms(MARGIN_MS));
        let names: Vec<_> = match people {
            Some(people) => people.iter().map(|(id, _)| id.as_str()).collect(),
            None => matter.officers.iter().map(|officer| officer.name.as_str()).collect(),
        };
        for name in names {
            items.extend(search::items_with_user_name(rows, name, period, limits::ACTIVITY_ITEMS_MAX)?);
            if items.len() > LOOKED_MAX {
                return Err(Refusal::invalid(msg!("matters-touch-too-many", max = LOOKED_MAX)).into());
            }
        }
    }
    Ok(BTreeSet::from_iter(items))
}

fn check_matter_list(matters: &[Matter]) -> Result<(), Refusal> {
    if matters.len() > limits::MATTERS_POSTED_MAX {
        return Err(Refusal::invalid(msg!("matters-too-many", max = limits::MATTERS_POSTED_MAX)));
    }
    let mut seen = BTreeSet::new();
    match matters.iter().find(|matter| !seen.insert(&matter.activity)) {
        Some(matter) => Err(Refusal::invalid(msg!("matter-repeated", activity = matter.activity))),
        None => Ok(()),
    }
}

/// Opens or corrects the activity and opens the case. Returns the matter as it was and as it is, or nothing if they are equal.
fn apply_posted_matter(
    decision: &mut Decision<'_>,
    system: &PrincipalRow,
    cards: &CardHolders,
    said: &Matter,
) -> Result<Vec<MatterRow>, Stop> {
    let (mut matter, people) = normalise_matter(&*decision.rows, system, cards, said)?;
    let before = MATTERS.read(&*decision.rows, &matter.activity)?.filter(|row| row.system == system.id);
    // An export names the officers in any order.
    if let Some(was) = before.as_ref().map(|row| &row.matter.officers)
        && was.len() == matter.officers.len()
        && was.iter().all(|officer| matter.officers.contains(officer))
    {
        matter.officers.clone_from(was);
    }
    if before.as_ref().is_some_and(|row| row.matter == matter) {
        return Ok(Vec::new());
    }
    let mut facts = facts!(Activity = &matter.activity, Unit = &matter.unit, From = matter.start, To = matter.end);
    facts.extend(Fact::Case.pair_with_value_if_some(matter.case.as_ref()));
    let seq = decision.append_record(Act::MatterPost, Rule::B10, Vec::new(), facts);
    match &before {
        None => open_and_end_activity(decision, &matter)?,
        Some(row) => {
            correct_activity(decision, &row.matter, &matter)?;
            UNSETTLED.remove(decision.rows, &(system.id.clone(), row.seq));
            people::adjust_card_counts(decision.rows, row, -1)?;
            officer_index_keys(&*decision.rows, row)?
                .iter()
                .for_each(|key| MATTERS_BY_OFFICER.remove(decision.rows, key));
        }
    }
    let case_opened = match (&before, &matter.case) {
        (Some(row), _) if row.matter.case == matter.case => row.case_opened,
        (_, Some(number)) => Some(case::named::find_or_open(decision, number, &matter.unit, &matter.title)?),
        (_, None) => None,
    };
    if let Some(former) = before.as_ref().filter(|row| row.case_opened != case_opened) {
        let attached = matching::items_ever_attached(&*decision.rows, &matter.activity)?;
        doubts::notify_of_wrong_bindings(decision, former, &attached)?;
    }
    UNSETTLED.write(decision.rows, &(system.id.clone(), seq), &matter.activity);
    let posted_at = clock::read(&*decision.rows)?.t;
    let people = Some(people);
    let row = MatterRow { matter, system: system.id.clone(), seq, posted_at, is_settled: false, case_opened, people };
    for key in officer_index_keys(&*decision.rows, &row)? {
        MATTERS_BY_OFFICER.write(decision.rows, &key, &row.matter.activity);
    }
    people::adjust_card_counts(decision.rows, &row, 1)?;
    MATTERS.write(decision.rows, &row.matter.activity, &row);
    Ok(before.into_iter().chain([row]).collect())
}

/// The matter in codes and registered spellings, with each officer's card.
fn normalise_matter(
    rows: &dyn Rows,
    system: &PrincipalRow,
    cards: &CardHolders,
    said: &Matter,
) -> Result<(Matter, People), Stop> {
    let unit = unit::read_live_or_ended(rows, &names::registered_spelling(rows, &UNITS, &said.unit)?)?.id;
    require_within_unit(system, &unit)?;
    if said.start < DEVICE_TIME_MIN {
        refuse!(
            InvalidArgument,
            Cite::NONE,
            msg!("matter-start-too-early", start = said.start),
            msg!("hint-matter-milliseconds")
        );
    }
    if !(0..=MATTER_MS_MAX).contains(&said.end.ms_since(said.start)) {
        let message = msg!("matter-times-invalid", start = said.start, end = said.end);
        refuse!(InvalidArgument, Cite::NONE, message, msg!("hint-matter-one-visit"));
    }
    if said.labels.len() > limits::LABELS_MAX {
        return Err(Refusal::invalid(msg!("item-too-many-labels", max = limits::LABELS_MAX)).into());
    }
    if said.officers.len() > limits::ACTIVITY_OFFICERS_MAX {
        return Err(Refusal::invalid(msg!("activity-officer-count", max = limits::ACTIVITY_OFFICERS_MAX)).into());
    }
    let profile = profile_of_unit(rows, &unit)?;
    let words = words::profile_words(&profile);
    let mut labels = BTreeMap::new();
    for (name, value) in &said.labels {
        words::check_label_name(name)?;
        check_text_length(Message::text(name), value)?;
        let code = words::stored_label_name(&words, name);
        let is_of_people = code.starts_with(VERDICT) || [DISC, DISOWNED].contains(&code.as_str());
        if is_of_people || labels.insert(code, value.clone()).is_some() {
            return Err(Refusal::invalid(msg!("matter-label-refused", label = Message::quoted(name))).into());
        }
    }
    labels.retain(|_, value| !value.trim().is_empty());
    // Nobody should type again what the matter says.
    for field in profile.labels.iter().flat_map(|labels| &labels.required) {
        let value = match field.name.as_str() {
            "party" => &said.party,
            "place" => &said.place,
            "content" | "inspect_content" if said.title.trim().is_empty() => &said.kind,
            "content" | "inspect_content" => &said.title,
            _ => continue,
        };
        if !value.trim().is_empty() {
            labels.entry(field.name.clone()).or_insert_with(|| value.clone());
        }
    }
    check_text_length(msg!("the-activity-kind"), &said.kind)?;
    let case = said.case.as_ref().map(|number| names::registered_spelling(rows, &CASES, number));
    let (officers, people) = people::resolve_officers(rows, cards, said)?;
    let matter = Matter {
        activity: names::registered_spelling(rows, &ACTIVITIES, &said.activity)?,
        kind: if words::looks_like_code(&said.kind) {
            said.kind.clone()
        } else {
            words::resolve_code(&words, Of::Activity, &said.kind)?
        },
        officers,
        case: case.transpose()?,
        unit,
        labels,
        ..said.clone()
    };
    if people.is_empty() {
        refuse!(NotFound, Cite::NONE, msg!("matter-without-registered-officer"), msg!("hint-matter-officer-names"));
    }
    Ok((matter, people))
}

type OfficerKey = (PrincipalId, UnixMillis, strongroom_types::ActivityId);

/// The matter's keys in [`MATTERS_BY_OFFICER`].
fn officer_index_keys(rows: &dyn Rows, MatterRow { matter, people, .. }: &MatterRow) -> Result<Vec<OfficerKey>, Stop> {
    let key = |id| (id, matter.start, matter.activity.clone());
    Ok(people::people_of_matter(rows, matter, people.as_ref())?.into_iter().map(key).collect())
}

fn open_and_end_activity(decision: &mut Decision<'_>, matter: &Matter) -> Result<(), Stop> {
    let Matter { activity, unit, kind, officers, start: started_at, place, title, party, .. } = matter.clone();
    let document = None;
    let angles = Vec::new();
    let opening =
        OpenActivity { activity, unit, kind, officers, place, started_at, matter: title, party, document, angles };
    activity_rules::open(decision, &opening)?;
    set_activity_end(decision, matter, "")
}

fn set_activity_end(decision: &mut Decision<'_>, matter: &Matter, reason: &str) -> Result<(), Stop> {
    let activity = matter.activity.clone();
    let moment = Moment::ActivityEnded;
    let reason = reason.to_owned();
    activity_rules::set_event_time(decision, &SetMoment { activity, moment, at: matter.end, reason, delay: None })
        .map(drop)
}

/// Corrects only what the system has changed, so that people's corrections of the rest stay.
fn correct_activity(decision: &mut Decision<'_>, was: &Matter, is: &Matter) -> Result<(), Stop> {
    if !unit::is_same_unit(&*decision.rows, &was.unit, &is.unit)? {
        refuse!(
            InvalidArgument,
            Cite::NONE,
            msg!("matter-unit-changed", unit = was.unit),
            msg!("hint-matter-new-number")
        );
    }
    let fields = |matter: &Matter| {
        let Matter { kind, officers, start, place, title, party, .. } = matter.clone();
        use CorrectedField::{Kind, Officers, Party, Place, StartedAt};
        [Kind(kind), Officers(officers), StartedAt(start), Place(place), CorrectedField::Matter(title), Party(party)]
    };
    for (_, to) in fields(was).into_iter().zip(fields(is)).filter(|(was, is)| was != is) {
        activity_rules::correct(
            decision,
            &CorrectActivity { activity: is.activity.clone(), to, reason: CORRECTED.to_owned() },
        )?;
    }
    if was.end != is.end {
        set_activity_end(decision, is, CORRECTED)?;
    }
    Ok(())
}
