//! Reasons for a later deadline 连续工作、异地执法. An officer who is late gives one of the reasons that the profile
//! lists, together with the return to the unit. The reason counts once the head of the unit has confirmed it, so that
//! people cannot excuse their own lateness (R-000-19, R-002-13).
//!
//! Whatever a text knows, they may also explain in words of their own why they are late. That changes no deadline: it is shown
//! beside the lateness, and the head of the unit answers for having read it.

use strongroom_profile::{Profile, act::Act};
use strongroom_types::{
    ActivityId, Joint, Message, Reason, RecordSeq, Refusal, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{check::require_text, record::Fact, step::Stop},
    field::{
        activity::{
            self, ACTIVITIES,
            row::{Delay, DelayAnswer, Moment, SetMoment},
        },
        notice_list::NoticeRow,
    },
    registers::{access::require_different_person, decision::Decision},
    rulebook::in_force::profile_of_unit,
};

/// Confirms a reason for delay, or refuses it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AnswerDelay {
    #[n(0)]
    pub activity: ActivityId,
    /// Record that gave the reason.
    #[n(1)]
    pub delay: RecordSeq,
    /// Why it is refused; none confirms it.
    #[n(2)]
    pub refused: Option<String>,
}

/// The reason for delay that a return to the unit gives, by its code or its words in the profile, or an explanation. On the
/// first return, `reason` may give it too, because there is no correction that it could be the reason for.
pub(super) fn parse_delay_reason(
    profile: &Profile,
    command: &SetMoment,
    is_first: bool,
) -> Result<Option<Delay>, Refusal> {
    let known: Vec<_> = profile.ingest.iter().flat_map(|ingest| &ingest.exceptions).collect();
    let named = |said: &str| {
        let found = known.iter().find(|one| one.code == said.trim() || one.words == said.trim());
        found.map(|one| Delay { code: one.code.clone(), words: one.words.clone(), answer: None })
    };
    let is_return = command.moment == Moment::ReturnedToUnit;
    let explained = |said: &str| Delay { code: String::new(), words: said.trim().to_owned(), answer: None };
    let said = match &command.delay {
        Some(_) if !is_return => return Err(Refusal::invalid(msg!("delay-reason-needs-return"))),
        Some(said) => said,
        None if is_return && is_first && !command.reason.trim().is_empty() => {
            return Ok(Some(named(&command.reason).unwrap_or_else(|| explained(&command.reason))));
        }
        None if is_return => return Ok(named(&command.reason)),
        None => return Ok(None),
    };
    // Where the text knows no later deadline, nobody can mean one.
    let Some(first) = known.first() else { return Ok(Some(explained(said))) };
    named(said).map(Some).ok_or_else(|| {
        let told: Vec<_> = known.iter().map(|one| format!("{} {}", one.code, one.words)).collect();
        let list = msg!("hint-choose-one-of", choices = Joint::Semicolon.join_terms(told));
        Refusal::new(
            Reason::InvalidArgument,
            &first.source,
            msg!("delay-reason-unknown", profile = profile.name, reason = Message::quoted(said)),
            Joint::Semicolon.join([list, msg!("hint-explain-other-delay")]),
        )
    })
}

pub(crate) fn confirm_or_reject_delay(decision: &mut Decision<'_>, command: &AnswerDelay) -> Result<RecordSeq, Stop> {
    let head = decision.authorize(Act::ActivityDelay)?;
    let mut row = activity::read_if_in_callers_unit(decision, &head, &command.activity)?;
    let profile = profile_of_unit(decision.rows, &row.unit)?;
    let rule = profile.ingest_citation();
    if let Some(why) = &command.refused {
        require_text(msg!("the-delay-refusal-reason"), why, rule)?;
    }
    // A head who changed the list of officers may have been on it before.
    let is_officer = row.officers.iter().any(|officer| officer.name == head.id.as_str())
        || row.corrections.iter().any(|correction| correction.field == "officers" && correction.by == head.id);
    let returns = row.moments.entry(Moment::ReturnedToUnit).or_default();
    let given = returns.iter_mut().find(|value| value.seq == command.delay);
    let Some((by, delay)) = given.and_then(|value| Some((&value.by, value.delay.as_mut()?))) else {
        let what = msg!("the-activity-delay-reason", delay = command.delay, activity = command.activity);
        return Err(Refusal::not_found(what).into());
    };
    let late = if is_officer { &head.id } else { by };
    require_different_person(&head.id, late, msg!("delay-confirm-same-person"))?;
    if let Some(answer) = &delay.answer {
        let message = msg!("delay-already-answered", person = answer.by, time = answer.at);
        refuse!(WrongState, rule, message, msg!("hint-record-another-return"));
    }
    let mut facts = activity::activity_facts(&row.id, &row.unit);
    facts.insert(Fact::Entry, command.delay.0.into());
    facts.insert(Fact::Cause, delay.code_or_words().into());
    facts.insert(Fact::State, if command.refused.is_some() { "refused" } else { "confirmed" }.into());
    facts.extend(Fact::ReasonGiven.pair_with_value_if_some(command.refused.as_ref()));
    let at = decision.wall;
    let seq = decision.next_seq();
    let refused = command.refused.clone();
    delay.answer = Some(DelayAnswer { by: head.id, at, seq, refused });
    ACTIVITIES.write(decision.rows, &row.id, &row);
    Ok(decision.append_record(Act::ActivityDelay, rule, Vec::new(), facts))
}

/// The command that confirms it.
pub(super) fn cli_command_to_confirm(activity: &ActivityId, delay: RecordSeq) -> String {
    format!("strongroom activity confirm-delay {activity} --record {}", delay.0)
}

/// Whether the reason that a notice asks about is still to be answered.
pub(super) fn awaits_answer(rows: &(impl Rows + ?Sized), notice: &NoticeRow) -> Result<bool, RowError> {
    let row = notice.activity.as_ref().map(|activity| ACTIVITIES.read(rows, activity)).transpose()?.flatten();
    let delay = row.as_ref().and_then(|row| {
        row.times_given_for(Moment::ReturnedToUnit).iter().find(|value| value.seq == notice.seq)?.delay.as_ref()
    });
    Ok(delay.is_some_and(|delay| delay.answer.is_none()))
}
